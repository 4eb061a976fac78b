"""Nodes start from the data directories that releases have written (stored.py). They rise to level
5 or higher by themselves, and serve the same data."""

import hashlib
import unittest

import netns
import nodes
import resp
import shards
import stored
from shards import address_of
from test_stored_dumps import check_dump_5

RECOVERY_JUMP = 1 << 40


def start(cluster):
    for node in cluster:
        node.start()
    return cluster


def wait_risen(cluster):
    for node in cluster:
        nodes.wait_until(lambda: node.is_ok() and node.status().get("level", 0) >= 5,
                         f"{node.name} serves at level 5 or higher")
    return cluster


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(shards.Deployment())

    def unpack(self, name):
        stored.unpack(name, self.nodes.directory)

    def resume(self, cluster):
        """A node that could not read its files would copy the data from the others."""
        for node in wait_risen(start(cluster)):
            self.assertEqual(node.status()["disk_start"], "resumed", node.name)
        return cluster

    def recover(self, node):
        node.start()
        nodes.wait_until(lambda: node.status().get("state") == "no-quorum", "it has no quorum")
        code, output, error = nodes.run("recover", "--others-are-dead", address_of(node))
        self.assertEqual(code, 0, output + error)
        wait_risen([node])

    def check_revisions_after_recovery(self, node):
        """The last writes, which the node did not know to be committed, come after the jump."""
        for key, revision in stored.served(node)["revisions"].items():
            self.assertIn(revision - self.expected["revisions"][key], (0, RECOVERY_JUMP), key)
            self.expected["revisions"][key] = revision


class Cluster:
    """A test case adds the NAME and LEVEL of its sample."""

    IS_N3_BEHIND = True

    def setUp(self):
        super().setUp()
        self.unpack(f"{self.NAME}.tar.xz")
        self.expected = stored.recorded(self.nodes.directory, self.LEVEL)
        self.cluster = stored.add_nodes(self.nodes, "n")

    def check_data(self, cluster):
        for node in cluster:
            stored.check_served(self, stored.served(node), self.expected)
        nodes.wait_equal_digests(cluster)

    def check_data_and_write(self, cluster):
        """Afterwards, the write is a part of the expected data."""
        self.check_data(cluster)
        node = cluster[-1]
        self.assertEqual(node.ask("EVALSHA", hashlib.sha1(stored.SCRIPT).hexdigest(), 0), 2)
        self.assertEqual(node.ask("FCALL", "log", 0), 1)
        self.assertEqual(node.ask("AUTH", "log", "secret"), b"OK")
        self.assertEqual(node.ask("RAM.ONCE", "{once}", "INCR", "once"), 1)
        key = "0", b"large"
        kind, deadline, value = self.expected["keys"][key]
        self.assertEqual(node.ask("APPEND", "large", "more"), len(value) + 4)
        revision = node.ask("RAM.GETREV", "large")[-1]
        self.assertGreater(revision, max(self.expected["revisions"].values()))
        self.expected["keys"][key] = kind, deadline, value + b"more"
        self.expected["revisions"][key] = revision

    def check_restart(self, cluster):
        """The files now have entries of two levels."""
        for node in cluster:
            node.kill()
        self.check_data(self.resume(cluster))

    def check_two_and_then(self, late):
        self.check_data_and_write(self.resume([node for node in self.cluster if node is not late]))
        self.resume([late])
        self.check_data(self.cluster)
        if self.IS_N3_BEHIND:
            self.cluster[2].wait_logged("caught up with a snapshot")

    def test_all_nodes(self):
        self.check_data_and_write(self.resume(self.cluster))
        self.check_restart(self.cluster)

    def test_two_nodes_and_later_n3(self):
        self.check_two_and_then(self.cluster[2])

    def test_two_nodes_and_later_n2(self):
        """Where n3 is behind, there is no quorum until it has a snapshot of the old level."""
        self.check_two_and_then(self.cluster[1])

    def test_one_node_and_a_recovery(self):
        self.recover(self.cluster[0])
        self.check_revisions_after_recovery(self.cluster[0])
        self.check_data_and_write(self.cluster[:1])
        self.check_restart(self.cluster[:1])


class Level3(Cluster, Case):
    NAME, LEVEL = "level-3", 3


class Level4(Cluster, Case):
    NAME, LEVEL = "level-4", 4


class Level5(Cluster, Case):
    NAME, LEVEL = "level-5", 5


class NoSnapshot(Cluster, Case):
    NAME, LEVEL = "no-snapshot", 3
    IS_N3_BEHIND = False


class FromLevel0(Cluster, Case):
    NAME, LEVEL = "from-level-0", 3


class Split:
    """The split either goes on or is cancelled, depending on which shard has a leader first. In
    both cases `ram shard split` completes it."""

    def setUp(self):
        super().setUp()
        self.unpack(f"{self.NAME}.tar.xz")
        self.expected = stored.recorded(self.nodes.directory, self.LEVEL)
        self.parent, self.child = stored.add_split(self.nodes)

    def split(self, parent, child):
        self.nodes.shards = {"a": parent, "b": child}
        start(child)
        self.resume(parent)
        self.nodes.must("split", "b", "--nodes", len(child), at=parent[0])

    def check_data_and_write(self):
        deployment = self.nodes.wait_ok()
        rows = deployment.status()
        for name, members in deployment.shards.items():
            slots = range(rows[name]["first"], rows[name]["last"] + 1)
            own = {kind: {key: value for key, value in self.expected[kind].items()
                          if shards.slot_of(key[1]) in slots} for kind in ("keys", "revisions")}
            self.assertTrue(own["keys"])
            leader = nodes.leader_of(wait_risen(members))
            nodes.wait_until(lambda: sum(resp.as_map(table)["size"] for table in leader.ask(
                "RAM.TABLES")) <= len(own["keys"]), f"{name} has removed the other shard's keys")
            stored.check_served(self, stored.served(leader), self.expected | own)
            key = deployment.key_in(name)
            self.assertEqual([leader.ask("INCR", key), leader.ask("DEL", key)], [1, 1])
            nodes.wait_equal_digests(members)

    def test_all_nodes(self):
        self.split(self.parent, self.child)
        self.check_data_and_write()

    def test_two_nodes_of_each_shard_and_later_the_third(self):
        self.split(self.parent[:2], self.child[:2])
        self.check_data_and_write()
        start([self.parent[2], self.child[2]])
        self.nodes.shards = {"a": self.parent, "b": self.child}
        self.check_data_and_write()

    def test_one_node_and_a_recovery(self):
        self.recover(self.parent[0])
        self.nodes.shards = {"a": self.parent[:1]}
        self.nodes.must("repair", "--without", "b")
        self.check_revisions_after_recovery(self.nodes.wait_ok()["a"][0])
        self.check_data_and_write()


class SplitStopped(Split, Case):
    NAME, LEVEL = "split-stopped", 4


class SplitForked(Split, Case):
    NAME, LEVEL = "split-forked", 3


class SingleNodes(Case):
    def add(self, name, folder, port=6371, flags=()):
        return self.nodes.add(name, port, port + 1000, [f"127.0.0.1:{port + 1000}"],
                              ("--data-dir", self.nodes.directory / folder, *flags))

    def check_keys(self, node, shard, *stages):
        for stage in stages:
            for _, read, reply in stored.keys(shard, stage):
                self.assertEqual(node.ask(*read), reply, read)

    def test_two_shards_of_0_4(self):
        """They were killed after a split. Each has a snapshot from before it, so the child's log
        has the fork record."""
        self.unpack("directories-0.4.0.tar.gz")
        a = self.add("a", "a", 6371, ("--shard", "a"))
        b = self.add("b", "b", 6372, ("--shard", "b", "--split-from", a.peer))
        self.nodes.shards = {"a": [a], "b": [b]}
        self.resume([a, b])
        for node, other in zip(self.nodes.wait_ok().all, "ba"):
            self.check_keys(node, node.name, "snapshot", "log")
            self.assertEqual(node.ask("DBSIZE"), 12)
            self.assertEqual(node.ask("FCALL", "one", 0), 1)
            self.assertEqual(node.ask("EVALSHA", hashlib.sha1(stored.SCRIPT).hexdigest(), 0), 2)
            self.assertEqual(node.ask("AUTH", "shop", "password"), b"OK")
            self.assertEqual(node.ask("CONFIG", "GET", "maxmemory-policy")[1], b"volatile-lfu")
            self.assertEqual(node.ask("INCR", stored.TAGS[node.name]), 1)
            self.assertRaisesRegex(resp.CommandError, "MOVED", node.ask, "GET", stored.TAGS[other])

    def test_a_renamed_node_of_0_5(self):
        """Only its manifest has the new name, and only its log has an option that it has adopted. A
        snapshot has zeroed the start of that log."""
        self.unpack("directory-0.5.0.tar.gz")
        [node] = self.resume([self.add("new", "data")])
        self.check_keys(node, "a", "snapshot", "log")
        self.assertEqual(node.ask("DBSIZE"), 13)
        self.assertEqual([member["name"] for member in node.members()], ["new"])
        self.assertEqual(node.ask("CONFIG", "GET", "max-voters")[1], b"7")
        self.assertEqual(node.ask("INCR", "renamed"), 2)

    def test_a_node_of_0_6_that_was_bootstrapped_from_a_dump(self):
        """It has no snapshot, so only the replay of its log raises the revision again."""
        self.unpack("directory-0.6.0.tar.gz")
        # The clock's floor would hide that.
        [node] = self.resume([self.add("n1", "data").told("--revisions-from-clock=false")])
        check_dump_5(self, node)
        self.check_keys(node, "a", "log")
        self.assertEqual(node.status()["revision"], int(node.ask("GET", "revision")))
        self.assertEqual(node.ask("INCR", "counter"), 1001)


if __name__ == "__main__":
    netns.leave_or_skip()
    unittest.main(verbosity=2)
