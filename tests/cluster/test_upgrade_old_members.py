"""This version meets members below level 5, which cannot be upgraded directly. The last release
stands for them, with --hold-level, so these tests need a release that can hold level 4."""

import hashlib
import re
import unittest

import netns
import nodes
import released
import resp
import upgrading
from shards import address_of

HELD = "--hold-level", "4"


class Case(upgrading.Case):
    def files_of(self, node):
        return {path.name: hashlib.sha1(path.read_bytes()).hexdigest()
                for path in self.nodes.directory.glob(f"{node.name}/*")}

    def start_new(self, node):
        node.become(nodes.BINARY)
        return node.told().start()

    def check_stops_with_advice(self, node):
        self.assertEqual(node.process.wait(nodes.PATIENCE), 1)
        node.wait_logged(rf"{re.escape(released.VERSION)}.*`ram raise`")

    def check_serves_nothing(self, node):
        nodes.wait_until(node.status, f"{node.name} listens")
        self.assertFalse(nodes.soon(node.is_ok))
        for words in (("GET", "key"), ("SET", "key", "value")):
            self.assertRaisesRegex(resp.NotApplied, "^LOADING", node.ask, *words)

    def check_level(self, cluster, level):
        self.assertEqual([node.status()["level"] for node in cluster], [level] * len(cluster))


class RunningMembers(Case):
    def check_turned_away(self, node, is_durable):
        files = self.files_of(node)
        self.assertEqual(bool(files), is_durable)
        self.check_stops_with_advice(self.start_new(node))
        self.assertEqual(self.files_of(node), files)

    def check_waits_for_the_raise(self, node, others):
        """The others support level 5, but their cluster has not risen."""
        term = nodes.leader_of(others).status()["term"]
        others[0].ask("ACL", "SETUSER", "operator", "on", ">secret", "+@all", "~*")
        try:
            self.check_serves_nothing(self.start_new(node))
        except AssertionError:
            # After a stall, the new node may have been elected. It then raises the level itself.
            if node.status().get("term", term) == term or node.status()["level"] < 5:
                raise
        nodes.wait_until(
            lambda: node.is_ok() or "`ram raise`" in node.status().get("waiting_for", ""),
            "it says what to do")
        nodes.wait_until(lambda: node.is_ok() or "this node answers LOADING" in node.log(),
                         "its log says so too")
        self.assertEqual(node.ask("AUTH", "operator", "secret"), b"OK")
        self.assertRaisesRegex(resp.CommandError, "^WRONGPASS", node.ask, "AUTH", "operator", "x")
        if (self.nodes.directory / node.name).exists():
            with node.connect() as client:
                client.call("RAM.READS", "stale")
                try:
                    client.call("GET", "key")
                    self.assertEqual(node.status()["level"], 5)
                except resp.NotApplied as refusal:
                    self.assertRegex(str(refusal), "^LOADING")
        self.must("raise", address_of(node))
        self.must("status", "--wait", "--fail-on", "few-voters", address_of(node))

    def follow_the_advice(self, level, is_durable):
        held = "--hold-level", str(level)
        *others, node = cluster = self.start_released(self.add_three(is_durable), *held)
        load = self.start_load(cluster)
        self.stop(node)
        self.check_turned_away(node, is_durable)
        self.start(node.told(*held), self.old)
        if is_durable:
            self.assertEqual(node.status()["disk_start"], "resumed")
        for each in cluster:
            self.restart(each.told(), self.old)
        self.check_level(cluster, level)

        self.stop(node)
        self.check_waits_for_the_raise(node, others)
        for each in others:
            load.wait_for_more()
            self.restart(each)
        self.check_level(cluster, 5)
        self.check_load(load, cluster)

    def test_durable_at_level_3(self):
        self.follow_the_advice(3, is_durable=True)

    def test_durable_at_level_4(self):
        self.follow_the_advice(4, is_durable=True)

    def test_memory_only_at_level_4(self):
        self.follow_the_advice(4, is_durable=False)


class Newcomers(Case):
    def test_an_old_joiner_is_refused(self):
        cluster = self.nodes.cluster(3)
        late = self.nodes.add("late", *nodes.free_ports(2), [node.peer for node in cluster], HELD)
        late.become(self.old)
        late.start()
        nodes.wait_until(lambda: "the cluster needs ram" in late.status().get("waiting_for", ""),
                         "it says why it cannot join")
        self.assertEqual([member["name"] for member in nodes.leader_of(cluster).members()
                          if member["role"] != "joining" and member["name"] == "late"], [])
        self.assertEqual(cluster[0].ask("SET", "key", "value"), b"OK")

    def test_an_old_founder_is_named_and_no_cluster_starts_with_it(self):
        *new, old = cluster = self.add_three(is_durable=False)
        old.become(self.old)
        for node in (*new, old.told(*HELD)):
            node.start()
        for node in new:
            node.wait_logged("support format level 5; n3 holds level 4")
        self.assertFalse(nodes.soon(lambda: any(node.is_ok() for node in cluster)))
        old.kill()
        old.told().start()
        self.check_level([node.wait_ok() for node in cluster], 5)

    def test_this_version_holds_no_level_below_5(self):
        node = self.nodes.add("n1", *nodes.free_ports(2))
        self.assertEqual(node.told(*HELD).start().process.wait(nodes.PATIENCE), 2)
        self.assertRegex(node.log(), "hold-level.* 5")
        self.check_level([node.told("--hold-level", "5").start().wait_ok()], 5)


class Frozen(Case):
    """A new node starts while it cannot see that an old member still runs."""

    def add_cluster(self):
        return self.add_three(is_durable=True)

    def hide(self, *members):
        for node in members:
            node.pause()

    def reveal(self, *members):
        for node in members:
            node.resume()

    def setUp(self):
        super().setUp()
        self.cluster = self.start_released(self.add_cluster(), *HELD)
        self.load = self.start_load(self.cluster)
        leader = nodes.leader_of(self.cluster)
        self.leader, *self.followers = sorted(self.cluster, key=lambda node: node is not leader)

    def check_one_new_node(self, node, *hidden):
        self.hide(*hidden)
        self.check_serves_nothing(self.start_new(node))
        self.reveal(*hidden)
        self.check_stops_with_advice(node)
        self.start_released([each for each in self.cluster if not each.runs()], *HELD)
        self.check_level(self.cluster, 4)
        self.check_load(self.load, self.cluster)

    def test_one_new_node_beside_two_hidden_members(self):
        node, other = self.followers
        self.stop(node)
        self.load.wait_for_more()
        self.check_one_new_node(node, self.leader, other)

    def test_one_new_node_beside_a_hidden_member_and_a_dead_one(self):
        node, other = self.followers
        self.stop(node)
        self.load.wait_for_more()
        other.kill()
        self.check_one_new_node(node, self.leader)

    def test_two_new_nodes_beside_a_hidden_leader(self):
        """The first one lacks writes that the other two have acknowledged."""
        first, second = self.followers
        self.stop(first)
        self.load.wait_for_more()
        self.hide(self.leader)
        second.kill()
        self.check_serves_nothing(self.start_new(first))
        self.start_new(second)
        self.check_level([node.wait_ok() for node in self.followers], 5)
        self.load.wait_for_more()
        self.reveal(self.leader)
        # A release that lacks level 5 stops at the raise. One that only holds a level can apply it.
        nodes.wait_until(lambda: not self.leader.runs() or self.leader.status().get("level") == 5,
                         "the old member has met the raise")
        self.load.wait_for_more()
        self.leader.kill()
        self.assertEqual(self.start_new(self.leader).wait_ok().status()["disk_start"], "resumed")
        self.check_load(self.load, self.cluster)


class Partitioned(Frozen):
    """The hidden members still reach each other, and their clients."""

    @classmethod
    def setUpClass(cls):
        try:
            cls.network = netns.Network(3, seed=1)
        except netns.Unavailable as why:
            raise unittest.SkipTest(str(why))
        cls.addClassCleanup(cls.network.close)

    def add_cluster(self):
        self.addCleanup(self.network.heal)
        join = [f"{place.peer_host}:7379" for place in self.network.places]
        return [self.nodes.add_in(place, name, join, ("--data-dir", self.nodes.directory / name))
                for name, place in zip(("n1", "n2", "n3"), self.network.places)]

    def hide(self, *members):
        for node in members:
            for other in set(self.cluster) - set(members):
                self.network.pair(node.place, other.place, lost=1)

    def reveal(self, *_):
        self.network.heal()


if __name__ == "__main__":
    unittest.main(verbosity=2)
