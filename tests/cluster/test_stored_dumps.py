"""Dumps of every version load. The samples never change: dump-*.ram, and those that stored.py
describes."""

import pathlib
import re
import unittest

import nodes
import resp
import shards
import stored
from shards import address_of

HERE = pathlib.Path(__file__).resolve().parent
# Erlang's {<<"key">>, 1}, {<<"key">>, 2} and {<<"key">>, 1}. ram_ets_cluster_SUITE reads them too.
ROW = b"".join(b"\x82\0\0\0\0\x0d\x83h\x02m\0\0\0\x03keya%c" % number for number in (1, 2, 1))


def check_dump_5(test, node):
    """dump-5.ram is by 0.6.0. It has bags of ram_ets, a setting and the revision."""
    with node.connect() as client:
        for bag in ("bag", "duplicate_bag"):
            for table, key, value in (("ram.tables", bag, f"{bag} 1".encode()), (bag, "key", ROW)):
                client.call("SELECT", table)
                test.assertEqual(client.call("GET", key), value)
    test.assertEqual(node.ask("GET", "counter"), b"1000")
    test.assertEqual(node.ask("CONFIG", "GET", "notify-keyspace-events")[1], b"gK")
    revision = re.search(rb"ram dump at revision (\d+)", (HERE / "dump-5.ram").read_bytes())[1]
    test.assertGreater(node.status()["revision"], int(revision))


class Dumps(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(shards.Deployment(size=1))

    def ram(self, *words):
        code, output, error = nodes.run(*map(str, words), timeout=3 * nodes.PATIENCE)
        self.assertEqual(code, 0, output + error)

    def check_recorded(self, sample, level, version):
        folder = self.nodes.directory / sample
        stored.unpack(f"{sample}.tar.xz", folder)
        dump = folder / f"level-{level}.ram"
        self.assertIn(b"ram dump %d of " % version, dump.read_bytes())
        [node] = self.nodes.cluster(1)
        self.ram("load", "--users", dump, address_of(node))
        stored.check_served(self, stored.served(node), stored.recorded(folder, level),
                            ("keys", "ordered", "users", "libraries"))

    def test_version_1(self):
        self.check_recorded("from-level-0", level=1, version=1)

    def test_version_2(self):
        self.check_recorded("from-level-0", level=2, version=2)

    def test_version_3(self):
        self.check_recorded("from-level-0", level=3, version=3)

    def test_version_3_with_settings_and_a_revision(self):
        self.check_recorded("level-5", level=5, version=3)

    def test_version_4(self):
        self.check_recorded("split-forked", level=3, version=4)

    def test_version_4_gives_each_shard_its_definitions_and_is_dumped_alike(self):
        """The dump is by 0.5.0. Its two shards differ in users, functions and settings."""
        dump, deployment = HERE / "dump-4-definitions.ram", self.nodes
        [a], [b] = deployment.add_shard("a"), deployment.add_shard("b", parent="a")
        self.ram("shard", "restore", "--all-lost", dump, address_of(a.wait_ok()))
        deployment.wait_ok()
        for node, key, number, policy, events in ((a, "bar", 1, b"noeviction", b""),
                                                  (b, "foo", 2, b"allkeys-lru", b"gK")):
            self.assertEqual(int(node.ask("GET", key)), number)
            self.assertEqual(node.ask("FCALL", "number", 0), number)
            self.assertEqual({resp.as_map(library)["library_name"]
                              for library in node.ask("FUNCTION", "LIST")}, {"both", f"of_{key}"})
            self.assertEqual(node.ask("ACL", "USERS"), [b"both", b"default", f"of_{key}".encode()])
            self.assertIn(f" ~{key} ".encode(), node.ask("ACL", "LIST")[0])
            self.assertEqual(node.ask("CONFIG", "GET", "maxmemory-policy")[1], policy)
            self.assertEqual(node.ask("CONFIG", "GET", "notify-keyspace-events")[1], events)
        again = deployment.directory / "again.ram"
        self.ram("dump", address_of(a), "--output", again)
        lines = re.compile(rb"^ram dump (?:sets|lacks|of shard) [^\r]*", re.MULTILINE)
        self.assertEqual(lines.findall(again.read_bytes()), lines.findall(dump.read_bytes()))

    def test_version_5_starts_a_cluster_and_is_dumped_alike(self):
        def commands(dump):  # without the time, the revision and the checksum, and in any order
            varying = rb" of \S+Z|\$\d+\r\n(?=ram dump)|(?<=crc64: )\d+|(?<=at revision )\d+"
            return sorted(re.sub(varying, b"", dump.read_bytes()).split(b"\r\n*"))

        [node] = self.nodes.cluster(1, ("--bootstrap-from", HERE / "dump-5.ram"))
        node.wait_logged("bootstrapped from")
        check_dump_5(self, node)
        again = self.nodes.directory / "again.ram"
        self.ram("dump", address_of(node), "--output", again)
        self.assertIn(b"ram dump 5 of ", again.read_bytes())
        self.assertEqual(commands(again), commands(HERE / "dump-5.ram"))


if __name__ == "__main__":
    unittest.main()
