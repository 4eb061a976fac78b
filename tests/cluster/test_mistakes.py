"""One restart with other options, or one command beside a dead voter, does no harm."""

import signal
import unittest
import unittest.mock

import nodes
import resp
import watchdogs
from shards import address_of

MIB = 1 << 20
KEYS = 600
VALUE = b"v" * 10_000
LRU = ("--when-full", "allkeys-lru")


def ask(node, *words):
    """Repeats an idempotent command through elections."""
    def reply():
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return None
    return nodes.wait_until(reply, f"{node.name} answers {words[0]}")[0]


def fill(node):
    for first in range(0, KEYS, 20):
        ask(node, "MSET", *(word for key in range(first, first + 20) for word in (key, VALUE)))


def wait_note(cluster, code, present=True):
    for node in cluster:
        nodes.wait_until(lambda: node.is_ok() and
                         (code in node.status().get("health_codes", "")) == present,
                         f"{node.name} reports {code}: {present}")


def wait_limit(cluster, limit):
    for node in cluster:
        nodes.wait_until(lambda: node.status().get("memory_bytes_max") == limit,
                         f"{node.name} has the limit {limit}")


def restart(node, *flags):
    node.kill(signal.SIGTERM)
    return node.told(*flags).start()


class Mistakes(unittest.TestCase):
    DURABLE = True

    def setUp(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", self.DURABLE))
        self.nodes = self.enterContext(nodes.Nodes())

    def cluster(self, size, *flags, common=()):
        """A restart can replace `flags`."""
        peers = nodes.free_ports(size)
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [self.nodes.add(f"n{i}", *nodes.free_ports(1), peer, join, common).told(*flags)
                   for i, peer in enumerate(peers, start=1)]
        for node in cluster:
            node.start()
        for node in cluster:
            node.wait_ok()
            self.wait_for_disks(node, size)
        return cluster

    def wait_for_disks(self, node, count):
        if self.DURABLE:
            nodes.wait_until(lambda: [m["disk"] for m in node.members()] == ["ok"] * count,
                             f"{node.name} knows all disks")

    def check_nothing_is_evicted(self, cluster, limit):
        for node in cluster:
            ask(node.wait_ok(), "SET", 0, VALUE)
        wait_limit(cluster, limit)
        self.assertEqual([ask(node, "DBSIZE") for node in cluster], [KEYS] * len(cluster))

    def raised_by_config_set(self):
        cluster = self.cluster(3, "--max-memory", "2MiB", common=LRU)
        for node in cluster:
            ask(node, "CONFIG", "SET", "maxmemory", "16mb")
        fill(cluster[0])
        return cluster

    def check_refused(self, node, dead):
        code, text, error = nodes.run("leave", address_of(node))
        self.assertEqual((code, text), (1, ""))
        self.assertIn(f"would lose its quorum, because voter {dead.name} is unreachable", error)
        self.assertEqual(ask(node, "SET", "key", "value"), b"OK")


class MemoryOptions(Mistakes):
    def test_an_unchanged_option_never_undoes_config_set(self):
        cluster = self.raised_by_config_set()
        cluster[2].kill()
        cluster[2].start()
        wait_note(cluster, "limit-too-low")
        self.check_nothing_is_evicted(cluster, 16 * MIB)
        cluster[2].wait_logged("(?i)warn.*--max-memory of n3, 2 MiB, was below")
        for _ in range(2):
            for node in cluster:
                node.kill()
            for node in cluster:
                node.start()
            self.check_nothing_is_evicted(cluster, 16 * MIB)
        for node in cluster:
            restart(node, "--max-memory", "32MiB").wait_ok()
        wait_note(cluster, "limit-too-low", present=False)
        self.check_nothing_is_evicted(cluster, 32 * MIB)

    def test_nor_does_it_in_a_recovery(self):
        survivor, *_ = cluster = self.raised_by_config_set()
        ask(survivor, "SAVE")
        for node in cluster:
            node.kill()
        survivor.start()
        nodes.wait_until(lambda: nodes.run("recover", address_of(survivor),
                                           "--others-are-dead")[0] == 0, "it has recovered")
        self.check_nothing_is_evicted([survivor], 16 * MIB)

    def test_a_rolling_restart_lowers_the_limit_with_its_last_node(self):
        cluster = self.cluster(3, "--max-memory", "16MiB", common=LRU)
        fill(cluster[0])
        for node, limit in zip(cluster, ("3MiB", "4MiB")):
            restart(node, "--max-memory", limit)
            wait_note(cluster, "limit-too-low")
            self.check_nothing_is_evicted(cluster, 16 * MIB)
        restart(cluster[2], "--max-memory", "4MiB")
        wait_limit(cluster, 3 * MIB)
        wait_note(cluster, "limit-too-low", present=False)
        nodes.wait_until(lambda: ask(cluster[0], "DBSIZE") < KEYS * 0.6, "keys are evicted")

    def test_a_node_without_room_waits_for_config_set(self):
        *others, small = cluster = self.cluster(3, "--max-memory", "16MiB", common=LRU)
        fill(small)
        small.place = nodes.Room(nodes.least_room(2 * MIB))
        restart(small, "--max-memory", "2MiB")
        nodes.wait_until(lambda: "`CONFIG SET maxmemory`" in small.status().get("waiting_for", ""),
                         "it advises CONFIG SET")
        self.assertEqual(small.status()["state"], "joining")
        self.check_nothing_is_evicted(others, 16 * MIB)
        ask(others[0], "CONFIG", "SET", "maxmemory", "2mb")
        wait_note(cluster, "limit-too-low", present=False)
        wait_limit(cluster, 2 * MIB)

    def test_different_policies_are_reported_until_they_agree(self):
        cluster = self.cluster(3)
        restart(cluster[2], *LRU)
        wait_note(cluster, "options-differ")
        for node in cluster:
            node.wait_logged("(?i)warn.*differ in --when-full.*allkeys-lru at n3")
        restart(cluster[2])
        wait_note(cluster, "options-differ", present=False)
        restart(cluster[0], *LRU)
        wait_note(cluster, "options-differ")
        nodes.wait_until(lambda: nodes.run("transfer", "--to", "n1",
                                           address_of(cluster[0]))[0] == 0, "n1 leads")
        ask(cluster[1], "CONFIG", "SET", "maxmemory-policy", "noeviction")
        wait_note(cluster, "options-differ", present=False)


class Leaving(Mistakes):
    def check_leaves(self, node, stays):
        code, _, error = nodes.run("leave", address_of(node))
        self.assertEqual((code, error), (0, ""))
        self.assertEqual(ask(stays, "SET", "key", "value"), b"OK")


class Leave(Leaving):
    def test_it_is_refused_until_the_dead_durable_voter_is_evicted(self):
        cluster = self.cluster(3)
        leader = nodes.leader_of(cluster)
        dead, other = (node for node in cluster if node is not leader)
        watchdogs.kill_without_notice(dead)
        self.check_refused(other, dead)
        self.check_refused(leader, dead)
        nodes.wait_until(lambda: nodes.run("evict", dead.name, address_of(other))[0] == 0,
                         "it is evicted")
        self.check_leaves(other, leader)


class LeaveMemoryOnly(Leaving):
    DURABLE = False

    def test_a_standby_takes_the_vote(self):
        cluster = self.cluster(4, "--max-voters", "3")
        voters = {member["name"] for member in cluster[0].members() if member["role"] == "voter"}
        dead, leaver, stays = (node for node in cluster if node.name in voters)
        dead.kill()
        self.check_leaves(leaver, stays)


class Stop(Mistakes):
    def test_a_standby_that_has_restarted_and_dies_costs_no_quorum(self):
        cluster = self.cluster(4, "--max-voters", "3")
        roles = {member["name"]: member["role"] for member in cluster[0].members()}
        (standby,) = (node for node in cluster if roles[node.name] == "standby")
        restart(standby, "--max-voters", "3").wait_ok()
        leader = nodes.leader_of(cluster)
        voter = next(node for node in cluster if node not in (leader, standby))
        watchdogs.kill_without_notice(standby)
        self.assertEqual(voter.kill(signal.SIGTERM), 0)
        self.assertEqual(ask(leader, "SET", "key", "value"), b"OK")


if __name__ == "__main__":
    unittest.main()
