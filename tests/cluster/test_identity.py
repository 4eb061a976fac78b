"""An operator's mistakes with data directories, lists and names, and the advice that ram gives.
src/node/core_identity_test.cc has the edge cases."""

import re
import shutil
import signal
import unittest

import nodes
import resp
from test_disk_recovery import ask, recover, wait_no_quorum


def codes(node):
    return (node.status().get("health_codes") or "").split(",")


def wait_code(node, code):
    nodes.wait_until(lambda: code in codes(node), f"{node.name} reports {code}")


def ram(verb, node, *flags):
    return nodes.run(verb, f"127.0.0.1:{node.client_port}", *flags, timeout=nodes.PATIENCE)


def start(*cluster):
    for node in cluster:
        node.start()
    for node in cluster:
        node.wait_ok()


def stop(*cluster):
    for node in cluster:
        node.process.send_signal(signal.SIGTERM)
    for node in cluster:
        node.process.wait(nodes.PATIENCE)


def join(cluster):
    return "--join", ",".join(node.peer for node in cluster)


def wait_names(node, *names):
    nodes.wait_until(lambda: sorted(member["name"] for member in node.members()) == sorted(names),
                     f"the members are {names}")


def wait_durable(cluster):
    """Until every node is a voter that can resume."""
    def is_durable(node):
        return node.status().get("voters") == len(cluster) and all(
            member["disk"] == "ok" for member in node.members())
    nodes.wait_until(lambda: all(map(is_durable, cluster)), "all voters have disks")


class WithDirectories(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def directory(self, node):
        return self.nodes.directory / f"data-{node.client_port}"

    def add(self, name):
        ports = nodes.free_ports(2)
        directory = self.nodes.directory / f"data-{ports[0]}"
        return self.nodes.add(name, *ports, flags=("--data-dir", str(directory)))

    def three(self, names=("n1", "n2", "n3")):
        """A running cluster in which `k` is `old`."""
        cluster = [self.add(name) for name in names]
        start(*(node.told(*join(cluster)) for node in cluster))
        ask(cluster[0], "SET", "k", "old")
        return cluster

    def copy_of(self, node):
        """A node on other ports, without a list, on a copy that is taken during a restart."""
        copy = self.add(node.name)
        stop(node)
        shutil.copytree(self.directory(node), self.directory(copy))
        start(node)
        return copy


class Copies(WithDirectories):
    def test_a_backup_that_is_recovered_elsewhere_takes_over_nothing(self):
        cluster = self.three()
        backup = self.copy_of(cluster[0])
        ask(cluster[0], "SET", "k", "new")
        cluster_id = cluster[0].status()["cluster"]
        stop(*cluster)
        wait_no_quorum(backup.start())
        self.assertEqual(recover(backup, "--others-are-dead")[0], 0)
        ask(backup, "SET", "k", "of the backup")

        # Without a quorum, a node would join a real recovery.
        wait_code(cluster[1].start(), "other-cluster")
        start(cluster[0], cluster[2])
        for node in cluster:
            self.assertEqual(ask(node.wait_ok(), "GET", "k"), b"new")
            self.assertEqual(node.status()["cluster"], cluster_id)

    def test_a_real_recovery_counts_under_a_dns_name(self):
        first, *others = self.three()
        moved = self.copy_of(first)
        stop(first, *others)
        wait_no_quorum(moved.start())
        self.assertEqual(recover(moved, "--others-are-dead")[0], 0)
        ask(moved, "SET", "k", "recovered")
        start(others[0].told("--join", f"localhost:{moved.peer_port}"))
        self.assertEqual(ask(others[0], "GET", "k"), b"recovered")

    def test_a_copy_stays_out_and_can_be_read(self):
        first, _, original = cluster = self.three()
        copy = self.copy_of(original)
        ask(first, "SET", "k", "new")
        wait_code(copy.start(), "copy")
        self.assertIn(f"{self.directory(copy)} is a copy of n3, which runs at {original.peer}; ",
                      ram("status", copy)[1])
        original.kill()
        wait_code(first, "voter-unreachable")
        start(original)
        self.assertEqual({member["address"] for member in first.members()},
                         {node.peer for node in cluster})
        self.assertEqual(copy.status()["state"], "joining")

        self.assertEqual(copy.kill(signal.SIGTERM), 0)
        dump = self.nodes.directory / "copy.ram"
        code, _, error = nodes.run("dump", "--data-dir", self.directory(copy), "-o", dump)
        self.assertEqual(code, 0, error)
        self.assertIn(b"old", dump.read_bytes())

        # The advice for the case that the refused node is the original.
        stop(original)
        start(copy)
        self.assertEqual(ask(copy, "GET", "k"), b"new")


class Clusters(WithDirectories):
    def test_of_three_clusters_behind_one_list_at_most_one_serves(self):
        cluster = [self.add(name) for name in ("n1", "n2", "n3")]
        start(*cluster)
        for node in cluster:
            ask(node, "SET", "k", node.name)
        stop(*cluster)
        first, *others = [node.told(*join(cluster)) for node in cluster]
        start(first)
        for node in others:
            node.start()
        for node in others:
            wait_code(node, "wrong-cluster")
            self.assertEqual(ram("status", node, "--check")[0], 4)
            self.assertRaisesRegex(resp.NotApplied, "^LOADING .*leads to another cluster",
                                   node.ask, "SET", "k", "x")
            self.assertIn("`ram dump --data-dir`", node.status()["health_advice"])
        wait_code(first, "other-cluster")
        self.assertEqual(ram("status", first, "--check")[0], 0)

        code, _, error = ram("leave", others[0])
        self.assertEqual(code, 1)
        self.assertIn("waits for an operator", error)
        stop(*others)
        for node in others:
            self.directory(node).rename(self.directory(node).with_suffix(".old"))
        start(*others)
        for node in cluster:
            self.assertEqual(ask(node, "GET", "k"), b"n1")

    def test_a_first_node_without_a_list_is_told_the_one_that_it_needs(self):
        first, *others = cluster = [self.add(name) for name in ("n1", "n2", "n3")]
        start(first)
        ask(first, "SET", "k", "old")
        start(*(node.told("--join", first.peer) for node in others))
        wait_durable(cluster)
        stop(first)
        start(first)
        self.assertIn("no-join", codes(first))
        advised = first.wait_logged(r"start it with --join (\S+)")[1]

        first.kill()
        shutil.rmtree(self.directory(first))
        first.start()
        first.wait_logged("waits for an operator")
        self.assertEqual(first.status()["cluster"], "")
        stop(first)
        start(first.told("--join", advised))
        self.assertEqual(ask(first, "GET", "k"), b"old")
        self.assertNotIn("no-join", codes(first))

    def test_missing_volumes_are_logged_or_refused(self):
        cluster = self.three()
        for node in cluster:
            node.wait_logged(re.escape(f"{self.directory(node)} did not exist"))
        stop(*cluster)
        for node in cluster:
            self.directory(node).rename(self.directory(node).with_suffix(".volume"))
            node.told(*join(cluster), "--no-bootstrap").start()
        for node in cluster:
            node.wait_listening().wait_logged("waiting: .*--no-bootstrap")
            self.assertEqual(node.status()["state"], "joining")
        stop(*cluster)
        for node in cluster:
            self.directory(node).rename(self.directory(node).with_suffix(".empty"))
            self.directory(node).with_suffix(".volume").rename(self.directory(node))
        start(*cluster)
        self.assertEqual(ask(cluster[2], "GET", "k"), b"old")

    def test_no_bootstrap_without_a_directory_is_a_warning(self):
        node = self.nodes.add("n1", *nodes.free_ports(2), flags=("--no-bootstrap",)).start()
        nodes.wait_until(lambda: "--no-bootstrap is set without --data-dir" in node.log(),
                         "it warns")

    def test_a_durable_minority_is_told_to_start_the_others(self):
        first, *others = cluster = self.three()
        wait_durable(cluster)
        for node in others:
            node.kill()
        wait_code(first, "no-quorum")
        wait_code(first, "voter-unreachable")
        text = ram("status", first)[1]
        self.assertRegex(text, "(?m)^reason +no-quorum: ")
        self.assertRegex(text, "(?m)^reason +voter-unreachable: .* with the same --data-dir")
        start(*others)
        self.assertEqual(ask(first, "GET", "k"), b"old")

    def test_a_majority_waits_for_a_silent_address_but_not_for_one_that_refuses(self):
        first, second, third = cluster = self.three()
        gave_up = f"starting without an answer from .*{third.peer}"
        stop(*cluster)
        start(first, second)
        self.assertNotRegex(first.log(), gave_up)

        start(third)
        third.pause()
        stop(first, second)
        start(first, second)
        nodes.wait_until(lambda: re.search(gave_up, first.log() + second.log()), "one gives up")


class Names(WithDirectories):
    def test_two_nodes_trade_names(self):
        first, second, third = cluster = self.three()
        members = {member["address"]: member["id"] for member in third.members()}
        stop(first)
        self.assertEqual(first.rename("n2").start().process.wait(nodes.PATIENCE), 1)
        self.assertIn("--rename", first.log())
        start(first.told(*join(cluster), "--rename"))
        wait_code(third, "same-name")
        stop(second)
        start(second.rename("n1").told(*join(cluster), "--rename"))
        wait_names(third, "n1", "n2", "n3")
        self.assertNotIn("same-name", codes(third))

        stop(*cluster)
        start(*(node.told(*join(cluster)) for node in cluster))
        self.assertEqual([node.status()["name"] for node in cluster], ["n2", "n1", "n3"])
        self.assertEqual({member["address"]: member["id"] for member in third.members()}, members)
        self.assertEqual(ask(first, "GET", "k"), b"old")

    def test_a_default_name_yields_to_a_name(self):
        node = self.add("n1")
        start(node.rename(None))
        ask(node, "SET", "k", "old")
        ask(node, "SAVE")
        for _ in range(2):
            stop(node)
            start(node.rename("n1"))
            wait_names(node, "n1")
            self.assertEqual(ask(node, "GET", "k"), b"old")

    def test_a_default_name_does_not_block_the_owner_of_that_address(self):
        first, second, third = cluster = [self.add(name) for name in ("n1", "n2", "n3")]
        start(*(node.rename(None).told(*join(cluster)) for node in cluster))
        ask(first, "SET", "k", "old")
        stop(*cluster)
        shutil.rmtree(self.directory(second))
        self.directory(first).rename(self.directory(second))
        start(second, third)
        start(first)
        self.assertEqual(first.status()["name"], f"{first.peer}-2")
        self.assertEqual(ask(first, "GET", "k"), b"old")


if __name__ == "__main__":
    unittest.main()
