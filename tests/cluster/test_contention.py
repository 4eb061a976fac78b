"""Optimistic transactions commit whoever else writes, with 10 ms between the nodes."""

import concurrent.futures
import contextlib
import threading
import time
import unittest

import contention
import nodes
import resp

WALK = """local keys = redis.call('KEYS', ARGV[1])
for i = 1, #keys do redis.call('DEL', keys[i]) end
return #keys"""
TAKE = "local hits = redis.call('GET', KEYS[1]) redis.call('DEL', KEYS[1]) return hits"
BUSY = """local hits = redis.call('GET', KEYS[1])
for i = 1, tonumber(ARGV[1]) do end
redis.call('SET', 'seen', hits) return 1"""


@contextlib.contextmanager
def writing(cluster, *words):
    """Repeats a write on every node. Yields the number of writes of each, as they are counted."""
    stop = threading.Event()
    counts = [0] * len(cluster)

    def write(i):
        with cluster[i].connect() as client:
            while not stop.is_set():
                client.call(*words)
                counts[i] += 1

    with concurrent.futures.ThreadPoolExecutor(len(cluster)) as pool:
        writers = [pool.submit(write, i) for i in range(len(cluster))]
        try:
            nodes.wait_until(lambda: all(counts), "all nodes write")
            yield counts
        finally:
            stop.set()
        for writer in writers:
            writer.result()


class Contention(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Long timeouts, so that a busy machine makes no script too long for a reservation.
        cls.cluster = cls.enterClassContext(contention.distant_cluster(
            0.010, flags=("--failover-after", "1500ms", "--request-timeout", "10s")))

    def setUp(self):
        self.cluster[0].ask("FLUSHALL")

    def test_a_script_that_walks_a_table_commits_while_others_write(self):
        self.cluster[0].ask("MSET", *(word for i in range(5000) for word in (f"k{i}", "v")))
        with writing(self.cluster, "SET", "other", "x", "PX", 5):
            for node in self.cluster:
                node.ask("MSET", *(word for i in range(50) for word in (f"p:{i}", "v")))
                self.assertEqual(node.ask("EVAL", WALK, 0, "p:*"), 50)

    def test_a_hot_counter_is_taken_and_no_increment_is_lost(self):
        taken = 0
        with writing(self.cluster, "INCR", "hits") as counts:
            for node in self.cluster:
                with node.connect() as client:
                    taken += int(client.call("EVAL", TAKE, 1, "hits") or 0)
                    client.call("INCRBY", "hits", 0)
                    client.call("RENAME", "hits", "old")
                    taken += int(client.call("GET", "old"))
                    replies = client.call_all([("MULTI",), ("INCRBY", "hits", 0),
                                               ("RENAME", "hits", "old"), ("GET", "old"),
                                               ("EXEC",)])
                    taken += int(replies[-1][2])
        self.assertEqual(taken + int(self.cluster[0].ask("GET", "hits") or 0), sum(counts))

    def test_pipelines_of_scripts_at_all_nodes_lose_no_update(self):
        """Each has enough keys to be guarded by its table, and they begin at the same time."""
        add = "return redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)"
        keys = [f"k{i}" for i in range(16)]

        def add_to_all(node):
            with node.connect() as client:
                # A table that has never been written counts as unchanged at every node.
                client.call("SELECT", "unwritten")
                client.call_all([("EVAL", add, 1, key) for key in keys])

        with concurrent.futures.ThreadPoolExecutor(len(self.cluster)) as pool:
            list(pool.map(add_to_all, self.cluster))
        with self.cluster[0].connect() as client:
            client.call("SELECT", "unwritten")
            self.assertEqual([int(value) for value in client.call("MGET", *keys)], [3] * len(keys))

    def test_every_node_gets_its_share_of_a_hot_script(self):
        scripts = [contention.Load(node, contention.HOT_SCRIPT, 4) for node in self.cluster]
        writers = [contention.Load(node, ("INCR", "id")) for node in self.cluster]
        contention.run(scripts + writers, 2)
        self.assertEqual([error for load in scripts + writers for error in load.errors], [])
        commits = [len(load.latencies) for load in scripts]
        self.assertEqual(int(self.cluster[0].ask("GET", "waiting")), sum(commits))
        self.assertGreaterEqual(min(commits), sum(commits) / 5, commits)

    def test_scripts_go_on_while_the_leadership_moves(self):
        with writing(self.cluster, *contention.HOT_SCRIPT) as counts:
            for node in (*self.cluster[1:], self.cluster[0]):
                goal = [count + 3 for count in counts]
                nodes.wait_until(lambda: all(map(int.__ge__, counts, goal)), "all nodes commit")
                node.ask("RAM.TRANSFER", node.name)
        self.assertEqual(int(self.cluster[0].ask("GET", "waiting")), sum(counts))


class FrozenHolder(unittest.TestCase):
    def test_writes_go_on_when_the_holder_of_a_reservation_freezes(self):
        with nodes.Nodes() as started:
            cluster = started.cluster(3, ("--failover-after", "1500ms", "--request-timeout", "30s"))
            leader = nodes.leader_of(cluster)
            holder = next(node for node in cluster if node is not leader)
            with writing([leader], "INCR", "hits") as counts:
                def freezes_in_a_reservation():
                    before = leader.status()
                    with holder.connect() as client:
                        client.send("EVAL", BUSY, 1, "hits", 1 << 21)
                        end = time.monotonic() + 1
                        while (leader.status()["reservations"] == before["reservations"]
                               and time.monotonic() < end):
                            pass
                        holder.pause()
                        try:
                            goal = counts[0] + 3
                            nodes.wait_until(lambda: counts[0] >= goal, "writes go on")
                            after = leader.status()
                        finally:
                            holder.resume()
                        self.assertEqual(client.reply(), 1)
                    return after["reservations_expired"] > before["reservations_expired"]

                nodes.wait_until(freezes_in_a_reservation, "it was frozen in a reservation")
            self.assertEqual(int(holder.ask("GET", "hits")), counts[0])
            self.assertGreaterEqual(leader.status()["reserved_ms"], 250)
            self.assertIn(b"ram_reservations_expired:", leader.ask("INFO"))


class LongScripts(unittest.TestCase):
    def test_one_commits_and_the_writers_that_wait_for_it_do_not_fail(self):
        with nodes.Nodes() as started:
            cluster = started.cluster(3, ("--failover-after", "2s", "--request-timeout", "1500ms",
                                          "--script-timeout", "60s"))
            leader = nodes.leader_of(cluster)
            holder = next(node for node in cluster if node is not leader)
            began = time.monotonic()
            holder.ask("EVAL_RO", "for i = 1, 2e7 do end", 0)
            rounds = int(2e7 * 1.6 / (time.monotonic() - began))
            add = "return redis.call('INCR', KEYS[1])"
            with (writing(cluster, "INCR", "hits") as plain,
                  writing([leader, leader, holder], "EVAL", add, 1, "hits") as scripted):
                self.assertEqual(holder.ask("EVAL", BUSY, 1, "hits", rounds), 1)
            self.assertEqual(int(holder.ask("GET", "hits")), sum(plain + scripted))

    def test_below_level_3_it_is_told_why_it_cannot(self):
        with nodes.Nodes() as started:
            cluster = started.cluster(1, ("--failover-after", "100ms", "--request-timeout", "1s",
                                          "--hold-level", "2", "--script-timeout", "20s"))
            with writing(cluster, "INCR", "hits"), self.assertRaisesRegex(
                    resp.NotApplied, r"^TRYAGAIN .* at most 33 ms \(a third of --failover-after\)"):
                # Twice as long each time, until it no longer fits.
                for doublings in range(20, 32):
                    cluster[0].ask("EVAL", BUSY, 1, "hits", 1 << doublings)


if __name__ == "__main__":
    unittest.main()
