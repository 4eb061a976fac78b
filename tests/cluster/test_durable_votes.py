"""Votes of nodes with disks: kept voters, clean stops, and slow or hung disks."""

import os
import signal
import unittest
import unittest.mock

import nodes
import resp


def voters_at(node):
    return {member["name"] for member in node.members() if member["role"] == "voter"}


def ask(node, *words):
    """Repeats an idempotent command through elections."""
    def reply():
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return None
    return nodes.wait_until(reply, f"{node.name} answers {words[0]}")[0]


def wait_status(node, field, text):
    nodes.wait_until(lambda: text in node.status().get(field, ""), f"{node.name} says {text}")


class DurableVotes(unittest.TestCase):
    def setUp(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", True))
        self.nodes = self.enterContext(nodes.Nodes())

    def break_syncs(self, variable):
        """For the nodes that start from now on; returns the file that switches the fault on."""
        switch = self.nodes.directory / variable
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, {
            "LD_PRELOAD": os.environ["RAM_BROKEN_SYNC"], variable: str(switch),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}))
        return switch

    def test_five_kept_voters_survive_the_loss_of_any_two(self):
        cluster = self.nodes.cluster(5, ("--keep-voters", "5"))
        for node in cluster[3:]:
            node.kill()
        ask(cluster[2], "SET", "key", "value")
        # Twice the time after which they would lose their votes.
        nodes.wait_until(lambda: min(m["since_ms"] for m in cluster[2].members()
                                     if m["name"] in ("n4", "n5")) > 6000, "they are long gone")
        self.assertEqual(len(voters_at(cluster[2])), 5)
        for node in cluster[:3]:
            node.kill()
        for node in cluster[2:]:
            node.start()
        self.assertEqual(ask(cluster[4].wait_ok(), "GET", "key"), b"value")

    def test_a_blue_green_deploy_keeps_its_quorum(self):
        blue = self.nodes.cluster(3)
        ask(blue[0], "SET", "key", "value")
        green = [self.nodes.add(f"green{i}", *nodes.free_ports(2), [node.peer for node in blue])
                 for i in range(3)]
        for node in green[:2]:
            node.start().wait_ok()
        # The sixth node is a standby, and its first snapshot takes longer than a voter's stop.
        switch = self.break_syncs("DELAY_SYNCS_IF")
        switch.touch()
        self.assertEqual(green[2].start().wait_ok().status()["disk"], "ok")
        switch.unlink()
        green[2].ask("SAVE")  # outlasts the last delayed sync
        for node in blue:
            node.process.terminate()
        self.assertEqual([node.process.wait(nodes.PATIENCE) for node in blue], [0, 0, 0])
        ask(green[0], "SET", "other", "value")
        self.assertEqual(ask(green[2], "GET", "key"), b"value")

    def test_slow_disks_elect_a_leader(self):
        switch = self.break_syncs("DELAY_SYNCS_IF")
        cluster = self.nodes.cluster(3)
        ask(cluster[0], "SET", "key", "value")
        switch.touch()
        nodes.leader_of(cluster).kill()
        for node in cluster:
            if node.runs():
                self.assertEqual(ask(node, "GET", "key"), b"value")

    def test_an_election_on_hung_disks_advises_no_recovery(self):
        switch = self.break_syncs("HANG_SYNCS_IF")
        cluster = self.nodes.cluster(3)
        ask(cluster[0], "SET", "key", "value")
        leader = nodes.leader_of(cluster)
        first, second = [node for node in cluster if node is not leader]
        switch.touch()
        leader.kill()
        wait_status(first, "waiting_for", "check their disks")
        for node in (first, second):
            wait_status(node, "health_codes", "disk-slow")
        switch.unlink()
        self.assertEqual(ask(second, "GET", "key"), b"value")

    def test_a_single_node_reports_its_hung_disk(self):
        switch = self.break_syncs("HANG_SYNCS_IF")
        (node,) = self.nodes.cluster(1)
        switch.touch()
        self.assertRaises(resp.Unknown, node.ask, "SET", "key", "value")
        wait_status(node, "health_reason", "the disk of n1 is slow")
        self.assertEqual(nodes.run("status", "--check", f"127.0.0.1:{node.client_port}")[0], 3)
        nodes.wait_until(lambda: "is slow: a write has waited" in node.log(), "it is logged")
        switch.unlink()
        wait_status(node, "health", "ok")
        self.assertEqual(node.kill(signal.SIGTERM), 0)


if __name__ == "__main__":
    unittest.main()
