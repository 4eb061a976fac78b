"""Optimistic transactions commit whoever else writes, with 10 ms between the nodes."""

import concurrent.futures
import time
import unittest

import contention
import nodes
import resp
from contention import writing
from rolling import refusal

WALK = """local keys = redis.call('KEYS', ARGV[1])
for i = 1, #keys do redis.call('DEL', keys[i]) end
return #keys"""
TAKE = "local hits = redis.call('GET', KEYS[1]) redis.call('DEL', KEYS[1]) return hits"
BUSY = """local hits = redis.call('GET', KEYS[1])
for i = 1, tonumber(ARGV[1]) do end
redis.call('SET', 'seen', hits) return 1"""
SLOW = """local hits, began = redis.call('GET', KEYS[1]), os.clock()
while os.clock() - began < tonumber(ARGV[1]) do end
redis.call('SET', 'seen', hits) return 1"""


class Contention(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(contention.distant_cluster(0.010))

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
        nodes.without_election(self.cluster, self.check_shares, or_stall=True)

    def check_shares(self, leader, *_):
        leader.ask("FLUSHALL")
        scripts = [contention.Load(node, contention.HOT_SCRIPT, 4) for node in self.cluster]
        writers = [contention.Load(node, ("INCR", "id")) for node in self.cluster]
        contention.run(scripts + writers, 2)
        self.assertEqual([error for load in scripts + writers for error in load.errors], [])
        commits = [len(load.latencies) for load in scripts]
        nodes.require_count(int(self.cluster[0].ask("GET", "waiting")), sum(commits))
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
            nodes.without_election(started.cluster(3), self.check_frozen_holder)

    def check_frozen_holder(self, leader, holder, _):
        leader.ask("DEL", "hits")
        with writing([leader], "INCR", "hits") as counts:
            def freezes_in_a_reservation():
                before = leader.status()
                self.assertEqual(before["role"], "leader")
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
        nodes.require_count(int(holder.ask("GET", "hits")), counts[0])
        # The shortest reservation lasts a sixth of --failover-after.
        self.assertGreaterEqual(leader.status()["reserved_ms"], 500 // 6)
        self.assertIn(b"ram_reservations_expired:", leader.ask("INFO"))


class LongScripts(unittest.TestCase):
    def test_one_commits_and_the_writers_that_wait_for_it_do_not_fail(self):
        with nodes.Nodes() as started:
            nodes.without_election(started.cluster(3), self.check_long_script, or_stall=True)

    def check_long_script(self, leader, holder, other):
        leader.ask("DEL", "hits")
        add = "return redis.call('INCR', KEYS[1])"
        with (writing([leader, holder, other], "INCR", "hits") as plain,
              writing([leader, leader, holder], "EVAL", add, 1, "hits") as scripted):
            # Longer than the writers' request timeout of 1.8 s.
            self.assertEqual(holder.ask("EVAL", SLOW, 1, "hits", 2), 1)
        nodes.require_count(int(holder.ask("GET", "hits")), sum(plain + scripted))

    def test_keys_that_it_reads_or_finds_absent_need_not_fit_into_a_transaction(self):
        source = """local long = string.rep('k', 60000)
        for i = 1, 600 do redis.call(ARGV[1], long .. i) end
        return redis.call('INCR', 'hits')"""
        with nodes.Nodes() as started:
            (node,) = started.cluster(1)
            self.assertEqual(node.ask("EVAL", source, 0, "GET"), 1)
            with writing([node], "INCR", "hits") as counts:
                node.ask("EVAL", source, 0, "DEL")
            with self.assertRaisesRegex(resp.CommandError, "exceeds the size limit"):
                node.ask("EVAL", source, 0, "INCR")
            self.assertEqual(int(node.ask("GET", "hits")), 2 + counts[0])

    def test_scripts_that_only_read_do_not_wait_for_its_reservation(self):
        endless_if_reserved = """redis.call('SET', 'seen', redis.call('GET', 'hot') or '')
        local began = os.clock()
        while os.clock() - began < 0.02 or not redis.call('INFO'):find('ram_reservations:0') do
        end"""
        script = ("EVAL", "return redis.call(ARGV[1], KEYS[1])", 1)
        # tidy: timing: the test acts within one short reservation, which this stretches from
        # 83 ms to 10 s. The waiting writer must not time out meanwhile.
        flags = ("--failover-after", "60s", "--request-timeout", "60s")
        (node,) = self.enterContext(nodes.Nodes()).cluster(1, flags)
        node.ask(*script, "one", "INCR")
        writer, overdue = (self.enterContext(node.connect()) for _ in range(2))

        def reserve():
            with self.assertRaisesRegex(resp.CommandError, "killed"):
                while True:
                    node.ask("EVAL", endless_if_reserved, 0)

        with (concurrent.futures.ThreadPoolExecutor() as pool,
              writing([node], "SET", "hot", 1, "PX", 300)):
            holder = pool.submit(reserve)
            nodes.wait_until(lambda: node.status()["reservations"], "the reservation")
            writer.send(*script, "other", "INCR")
            self.assertEqual(node.ask(*script, "one", "GET"), b"1")
            expired_at = time.monotonic() + 0.3
            while time.monotonic() < expired_at:
                self.assertEqual(node.ask("EVAL", f"return 1 -- {time.monotonic()}", 0), 1)
            overdue.send("EVAL_RO", "return redis.call('EXISTS', 'hot')", 0)
            for _ in range(3):
                self.assertEqual(node.ask(*script, "one", "GET"), b"1")
            written = node.ask("GET", "other")
            nodes.wait_until(lambda: not refusal(node, "SCRIPT", "KILL"), "the script is killed")
            holder.result()
        self.assertIsNone(written, "the readers have waited until the reservation ended")
        self.assertEqual(writer.reply(), 1)
        self.assertIn(overdue.reply(), (0, 1))


if __name__ == "__main__":
    unittest.main()
