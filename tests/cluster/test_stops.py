"""A clean stop costs a memory-only cluster neither its quorum nor the last copy of its data."""

import signal
import time
import unittest

import nodes
import small_clusters
from shards import address_of
from small_clusters import fill, wait_voters

LEAVE_TIMEOUT = 5  # the default, in seconds
WAITS = "warning.*has the last copy of the data, so it waits for n2"
DISCARDS = "discards the last copy"


class Case(small_clusters.Case):
    def check_shrinks(self, stop, leader_at):
        """`leader_at`: the leader's place among the dead node, the stopped one and the third."""
        cluster = self.nodes.cluster(3)
        leader = nodes.leader_of(cluster)
        leader.ask("INCR", "count")
        cluster.remove(leader)
        cluster.insert(leader_at, leader)
        dead, stopped, third = cluster
        dead.kill()
        stop(stopped)
        wait_voters([third])
        self.assertEqual(third.ask("INCR", "count"), 2)
        self.assertRegex(stopped.log() + third.log(), "warning.*the cluster shrinks to one voter")
        wait_voters([dead.start(), stopped.start(), third])


class BesideADeadVoter(Case):
    def test_a_stop_leaves_the_third_node_serving(self):
        for leader_at in range(3):
            with self.subTest(leader_at=leader_at):
                self.check_shrinks(self.stop, leader_at)


class LeaveBesideADeadVoter(Case):
    def leave(self, node):
        code, _, error = nodes.run("leave", address_of(node))
        self.assertEqual((code, error), (0, ""))
        self.assertEqual(node.process.wait(nodes.PATIENCE), 0)

    def test_ram_leave_leaves_the_third_node_serving(self):
        for leader_at in range(3):
            with self.subTest(leader_at=leader_at):
                self.check_shrinks(self.leave, leader_at)


class LastCopy(Case):
    def test_only_the_node_that_discards_the_last_copy_of_a_key_warns(self):
        *others, last = self.nodes.cluster(3)
        empty = self.add("empty").start()
        durable = self.add("durable", flags=("--data-dir", self.nodes.directory / "data")).start()
        for node in (last, durable):
            node.wait_ok().ask("MSET", "color", "green", "shape", "round")
        for node in (*others, empty.wait_ok(), durable):
            self.stop(node)
            self.assertNotIn(DISCARDS, node.log())
        self.stop(last)
        self.assertRegex(last.log(), f"warning.*{DISCARDS} of 2 keys.*--data-dir")


class HastyRollout(Case):
    def test_restarts_that_wait_for_no_join_keep_the_data(self):
        cluster = self.nodes.cluster(3)
        keys = fill(cluster[0], 150)
        identity = cluster[0].status()["cluster"]
        for _ in range(3):
            for node in cluster:
                self.stop(node)
                node.start().wait_listening()
            wait_voters(cluster)
            for node in cluster:
                self.assertEqual((node.ask("DBSIZE"), node.status()["cluster"]), (keys, identity))


class SlowSuccessor(Case):
    def begin_copy(self, *flags, from_non_voter=False):
        """The copy takes about twice --leave-timeout."""
        self.last, self.joiner = self.across_a_slow_link()
        self.manager = self.start_as_service(self.last.told(*flags))
        self.manager.until("READY=1")
        self.keys = fill(self.last, 5)
        source = self.last
        if from_non_voter:
            source = self.nodes.add_in(self.spare_place, "pod", [source.peer], ["--non-voting"])
            source.start().wait_ok()
        self.joiner.start()
        nodes.wait_until(
            lambda: f"member at {source.peer}" in self.joiner.status().get("waiting_for", ""),
            "the copy has begun")

    def test_the_last_node_waits_beyond_its_timeout_and_tells_systemd(self):
        self.begin_copy()
        began = time.monotonic()
        self.last.process.send_signal(signal.SIGTERM)
        self.manager.until("STOPPING=1")
        heard = []

        def has_exited():
            heard.extend(self.manager.pending())
            return not self.last.runs()
        nodes.wait_until(has_exited, "the last node exits")
        self.assertGreater(time.monotonic() - began, LEAVE_TIMEOUT)
        self.assertEqual(self.last.process.returncode, 0)
        self.assertEqual(self.joiner.wait_ok().ask("DBSIZE"), self.keys)
        self.assertRegex(self.last.log(), WAITS)
        self.assertNotIn(DISCARDS, self.last.log())
        self.assertEqual(set(heard), {"EXTEND_TIMEOUT_USEC=15000000"})
        self.assertGreater(len(heard), 3)

    def test_it_also_waits_for_a_copy_from_a_non_voting_member(self):
        self.begin_copy(from_non_voter=True)
        self.stop(self.last)
        wait_voters([self.joiner])
        self.assertEqual(self.joiner.ask("DBSIZE"), self.keys)

    def test_it_gives_up_when_the_copy_stands_still(self):
        self.begin_copy()
        self.last.process.send_signal(signal.SIGTERM)
        self.last.wait_logged(WAITS)
        self.network.isolate(self.joiner.place)
        self.last.process.wait(nodes.PATIENCE)
        self.assertRegex(self.last.log(), f"stopped with the only copy|{DISCARDS}")

    def test_without_a_timeout_it_stops_at_once(self):
        self.begin_copy("--leave-timeout", "0")  # tidy: timing: the subject
        began = time.monotonic()
        self.stop(self.last)
        self.assertLess(time.monotonic() - began, LEAVE_TIMEOUT)
        self.assertIn(f"{DISCARDS} of {self.keys} keys", self.last.log())


if __name__ == "__main__":
    unittest.main()
