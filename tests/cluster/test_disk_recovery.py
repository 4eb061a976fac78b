"""`ram recover` and `--found-from` on nodes with a data directory."""

import unittest

import nodes
import resp


class DiskTest(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def add(self, *names):
        """Nodes that join each other, not yet started."""
        peers = nodes.free_ports(len(names))
        join = [f"127.0.0.1:{port}" for port in peers] if len(names) > 1 else []
        return [self.nodes.add(name, nodes.free_ports(1)[0], port, join,
                               ("--data-dir", str(self.nodes.directory / name)))
                for name, port in zip(names, peers)]

    def files(self, node, pattern):
        return sorted((self.nodes.directory / node.name).glob(pattern))

    def damage(self, node, text):
        """Flips a bit where the log has `text`."""
        path, = [log for log in self.files(node, "log-*") if text in log.read_bytes()]
        with open(path, "r+b") as log:
            log.seek(log.read().index(text))
            log.write(bytes([text[0] ^ 1]))
        return path


def ask(node, *words):
    """Repeats the command through an election."""
    def attempt():
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return None
    return nodes.wait_until(attempt, f"{node.name} answers {words[0]}")[0]


def wait_no_quorum(node):
    nodes.wait_until(lambda: node.status().get("state") == "no-quorum", "no quorum")


def recover(node, *flags):
    code, text, error = nodes.run("recover", f"127.0.0.1:{node.client_port}", *flags)
    return code, text + error


class Recover(DiskTest):
    def test_a_damaged_single_node_logs_the_command_that_recovers_it(self):
        node, = self.add("n1")
        node.start().wait_ok()
        ask(node, "SET", "key", "readable")
        ask(node, "SET", "key", "unlucky" * 3)
        node.kill()
        path = self.damage(node, b"unlucky")
        wait_no_quorum(node.start())
        with self.assertRaises(resp.NotApplied):
            node.ask("GET", "key")
        command = node.wait_logged(path.name + r".*last readable write is of 2.*`ram (.*)`")[1]
        self.assertIn("later writes are lost", recover(node)[1])
        self.assertEqual(nodes.run(*command.split())[0], 0)
        self.assertTrue(self.files(node, path.name + "*.damaged"))
        node.kill()
        self.assertEqual(ask(node.start().wait_ok(), "GET", "key"), b"readable")

    def test_a_node_with_an_unreadable_snapshot_does_not_start_empty(self):
        node, = self.add("n1")
        ask(node.start().wait_ok(), "SET", "key", "value")
        ask(node, "SAVE")
        node.kill()
        snapshot = self.files(node, "snapshot-*")[-1]
        intact = snapshot.read_bytes()
        snapshot.write_bytes(intact[:len(intact) // 2])
        wait_no_quorum(node.start())
        code, text = recover(node)
        self.assertEqual(code, 1)
        self.assertRegex(text, snapshot.name + ".*restore a backup")
        node.kill()
        snapshot.write_bytes(intact)
        self.assertEqual(ask(node.start().wait_ok(), "GET", "key"), b"value")

    def test_missing_members_join_the_recovered_node_when_they_return(self):
        survivor, *missing = cluster = [node.start() for node in self.add("n1", "n2", "n3")]
        for node in cluster:
            ask(node.wait_ok(), "SET", "key", "old")
        for node in missing:
            node.kill()
        wait_no_quorum(survivor)
        self.assertIn("start n2, n3 instead", recover(survivor)[1])
        code, text = recover(survivor, "--others-are-dead")
        self.assertEqual(code, 0, text)
        self.assertIn("(n2, n3) that is not running now needs an empty data directory", text)
        ask(survivor.wait_ok(), "SET", "key", "new")
        for node in missing:
            self.assertEqual(ask(node.start().wait_ok(), "GET", "key"), b"new")

    def test_a_write_that_a_recovery_lost_can_be_read_from_the_kept_files(self):
        survivor, ahead, third = cluster = [node.start() for node in self.add("n1", "n2", "n3")]
        for node in cluster:
            ask(node.wait_ok(), "SET", "key", "old")
        survivor.kill()
        ask(ahead, "SET", "key", "only copy")
        ask(ahead, "SAVE")
        ahead.kill()
        third.kill()
        wait_no_quorum(survivor.start())
        self.assertEqual(recover(survivor, "--others-are-dead")[0], 0)
        ahead.start().wait_logged("are kept as")
        self.assertFalse(self.files(survivor, "*.damaged"))
        survivor.kill()
        ahead.kill()

        dump = self.nodes.directory / "lost.ram"
        code, _, error = nodes.run("dump", "--data-dir", self.nodes.directory / ahead.name,
                                   "--damaged", "-o", dump)
        self.assertEqual(code, 0, error)
        self.assertIn(b"only copy", dump.read_bytes())

    def test_a_directory_does_not_join_an_unrelated_cluster(self):
        ours, theirs = self.add("n1") + self.add("n2")
        for node in ours, theirs:
            ask(node.start().wait_ok(), "SET", "key", node.name)
        ours.kill()
        ours.told("--join", theirs.peer).start().wait_listening()
        ours.wait_logged(f"--join leads elsewhere: .*{theirs.status()['cluster']}")
        self.assertEqual(ours.status()["state"], "joining")
        ours.kill()
        self.assertEqual(ask(ours.told().start().wait_ok(), "GET", "key"), b"n1")


class FoundFrom(DiskTest):
    KEYS = 60

    def setUp(self):
        super().setUp()
        source, = self.nodes.cluster(1)
        for number in range(self.KEYS):
            source.ask("SET", f"key{number}", "v" * 100_000)
        self.dump = self.nodes.directory / "backup.ram"
        code, _, error = nodes.run("dump", f"127.0.0.1:{source.client_port}", "-o", str(self.dump))
        self.assertEqual(code, 0, error)
        source.kill()
        self.flags = "--found-from", str(self.dump)

    def test_a_directory_with_data_ignores_the_file(self):
        node, = self.add("n1")
        ask(node.told(*self.flags).start().wait_ok(), "DEL", "key0")
        for change in self.dump.touch, lambda: self.dump.write_text("no dump"), self.dump.unlink:
            node.kill()
            change()
            self.assertEqual(ask(node.start().wait_ok(), "DBSIZE"), self.KEYS - 1)

    def test_an_unfinished_load_is_not_served_and_is_repeated(self):
        node, = self.add("n1")
        node.told(*self.flags, "--max-memory", "2MiB").start()
        self.assertEqual(node.process.wait(nodes.PATIENCE), 1)
        node.told().start()
        nodes.wait_until(lambda: "--bootstrap-from" in node.status().get("waiting_for", ""),
                         "it asks for the dump")
        with self.assertRaises(resp.NotApplied):
            node.ask("GET", "key0")
        node.kill()
        self.assertEqual(ask(node.told(*self.flags).start().wait_ok(), "DBSIZE"), self.KEYS)

    def test_a_load_survives_the_crash_of_all_nodes(self):
        cluster = [node.told(*self.flags).start() for node in self.add("n1", "n2", "n3")]
        nodes.wait_until(lambda: any(", the dump of" in node.log() for node in cluster), "a load")
        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        for node in cluster:
            self.assertEqual(ask(node.wait_ok(), "DBSIZE"), self.KEYS)


if __name__ == "__main__":
    unittest.main()
