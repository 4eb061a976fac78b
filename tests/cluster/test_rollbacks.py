"""Volumes that are rolled back or restored, and the advice that ram gives.
sim/plays/two_histories_test.cc has the edge cases."""

import shutil
import unittest

import nodes
import resp
from test_disk_recovery import ask, recover, wait_no_quorum
from test_identity import WithDirectories, codes, start, stop, wait_code, wait_durable


class Rollbacks(WithDirectories):
    def back_up(self, node):
        """As a snapshot of its volume would."""
        node.pause()
        shutil.copytree(self.directory(node), self.directory(node).with_suffix(".backup"))
        node.resume()

    def restore(self, node):
        self.empty(node)
        shutil.copytree(self.directory(node).with_suffix(".backup"), self.directory(node))

    def empty(self, node):
        node.kill()
        shutil.rmtree(self.directory(node))

    def write(self, cluster, value):
        """Twice, because a directory notes a commit only with its next entry."""
        for _ in range(2):
            ask(cluster[0], "SET", "k", value)
            nodes.wait_equal_digests(cluster)

    def two_rolled_back(self, restarts=False):
        """Returns n1 and n2, where `k` is `old` again, and n3, where it is `lost`, and which
        has been stopped and dumped as advised."""
        *others, witness = cluster = self.three()
        wait_durable(cluster)
        for node in others:
            self.back_up(node)
        if restarts:
            stop(*cluster)
            start(*cluster)
        self.write(cluster, "lost")
        witness.kill()
        for node in others:
            self.restore(node)
        start(*others)
        self.assertEqual(ask(others[0], "GET", "k"), b"old")
        wait_code(witness.start(), "wrong-cluster")

        witness.wait_logged("the leader n[12] lacks writes that this node has committed")
        status = witness.status()
        self.assertEqual(status["health"], "down")
        self.assertRaises(resp.NotApplied, witness.ask, "GET", "k")
        for command in ("`ram dump --data-dir`", "`ram recover --others-are-dead`"):
            self.assertIn(command, status["health_advice"])
        stop(witness)
        dump = self.nodes.directory / "witness.ram"
        code, _, error = nodes.run("dump", "--data-dir", self.directory(witness), "-o", dump)
        self.assertEqual(code, 0, error)
        self.assertIn(b"lost", dump.read_bytes())
        return others, witness

    def test_the_operator_keeps_the_data_of_the_leader(self):
        others, witness = self.two_rolled_back()
        ask(others[0], "SET", "k", "new")

        self.empty(witness)
        start(witness)
        self.assertEqual(ask(witness, "GET", "k"), b"new")
        wait_durable([*others, witness])

    def test_the_operator_keeps_the_data_of_the_node(self):
        others, witness = self.two_rolled_back()
        for node in others:
            self.empty(node)
        wait_no_quorum(witness.start())
        nodes.wait_until(lambda: recover(witness, "--others-are-dead")[0] == 0, "it recovers")
        start(*others)
        for node in (*others, witness):
            self.assertEqual(ask(node, "GET", "k"), b"lost")
            self.assertNotIn("wrong-cluster", codes(node))

    def test_the_majority_keeps_its_quorum_if_the_lost_history_has_a_restart(self):
        others, witness = self.two_rolled_back(restarts=True)
        ask(others[0], "SET", "k", "new")
        self.empty(witness)
        start(witness)
        self.assertEqual(ask(witness, "GET", "k"), b"new")

    def test_volumes_from_different_moments_keep_a_quorum(self):
        cluster = self.three()
        wait_durable(cluster)
        for node in cluster:
            self.write(cluster, node.name)
            self.back_up(node)
        for node in cluster:
            node.kill()
        for node in cluster:
            self.restore(node)

        # The two oldest elect a leader without the newest.
        oldest, middle, newest = cluster
        start(oldest, middle)
        wait_code(newest.start(), "wrong-cluster")
        self.assertEqual(ask(oldest, "GET", "k"), b"n2")
        ask(oldest, "SET", "k", "new")

        # The manual's order: the newest takes part in the first election.
        for node in cluster:
            node.kill()
        for node in cluster:
            self.restore(node)
        start(newest, oldest)
        start(middle)
        for node in cluster:
            self.assertEqual(ask(node, "GET", "k"), b"n3")


if __name__ == "__main__":
    unittest.main()
