"""What version 0.6.0 has added to data directories and dumps. The two samples never change.

dump-5.ram has bags of ram_ets, a setting and the revision. directory-0.6.0.tar.gz is that of a node
at level 5 that was bootstrapped from that dump. It has no snapshot, so only the replay of its log
raises the revision again. src/machine/golden has a snapshot of this level.

`--write DIRECTORY` makes both. A data directory names its node's address, so the test runs in a
network namespace of its own."""

import pathlib
import re
import sys
import tarfile
import unittest

import netns
import nodes
from shards import address_of
from test_golden_0_5 import HERE, durable_node, ram
from test_golden_directories import keys

ARCHIVE, DUMP = "directory-0.6.0.tar.gz", "dump-5.ram"
# Erlang's {<<"key">>, 1}, {<<"key">>, 2} and {<<"key">>, 1}. ram_ets_cluster_SUITE reads them too.
ROW = b"".join(b"\x82\0\0\0\0\x0d\x83h\x02m\0\0\0\x03keya%c" % number for number in (1, 2, 1))
BAGS = ("bag", "duplicate_bag")


def revision_in(dump):
    return int(re.search(rb"ram dump at revision (\d+)", dump.read_bytes())[1])


def bootstrapped(node, dump):
    node.told("--bootstrap-from", dump).start()
    nodes.wait_until(lambda: node.is_ok() and "bootstrapped from" in node.log(), "it is loaded")
    return node


def write_dump(path):
    with nodes.Nodes() as all_nodes:
        [node] = all_nodes.cluster(1)
        for bag in BAGS:
            node.ask("RAM.IN", "ram.tables", "SET", bag, f"{bag} 1")
            node.ask("RAM.IN", bag, "SET", "key", ROW)
        node.ask("CONFIG", "SET", "notify-keyspace-events", "Kg")
        # The revision must be above any that loading the dump would reach by itself.
        for _ in range(1000):
            node.ask("INCR", "counter")
        ram("dump", address_of(node), "--output", path)


def write_directory(path, dump):
    with nodes.Nodes() as all_nodes:
        node = bootstrapped(durable_node(all_nodes, "n1"), dump)
        for write, _, _ in keys("a", "log"):
            node.ask(*write)
        node.ask("SET", "revision", node.status()["revision"] + 1)
        node.kill()
        assert not list(all_nodes.directory.glob("data/snapshot-*"))
        with tarfile.open(path, "w:gz") as archive:
            archive.add(all_nodes.directory / "data", "data")


class Golden(unittest.TestCase):
    def check_contents_of_dump(self, node):
        with node.connect() as client:
            for bag in BAGS:
                for table, key, value in (("ram.tables", bag, f"{bag} 1".encode()),
                                          (bag, "key", ROW)):
                    client.call("SELECT", table)
                    self.assertEqual(client.call("GET", key), value)
        self.assertEqual(node.ask("GET", "counter"), b"1000")
        self.assertEqual(node.ask("CONFIG", "GET", "notify-keyspace-events")[1], b"gK")
        self.assertGreater(node.status()["revision"], revision_in(HERE / DUMP))

    def test_the_node_resumes_with_its_data_and_revision(self):
        with nodes.Nodes() as all_nodes, tarfile.open(HERE / ARCHIVE) as archive:
            archive.extractall(all_nodes.directory)
            node = durable_node(all_nodes, "n1").start().wait_ok()
            self.check_contents_of_dump(node)
            for _, read, reply in keys("a", "log"):
                self.assertEqual(node.ask(*read), reply, read)
            self.assertEqual(node.status()["disk_start"], "resumed")
            self.assertEqual(node.status()["revision"], int(node.ask("GET", "revision")))

    def test_a_cluster_starts_from_the_dump_and_dumps_it_alike(self):
        def commands(dump):  # without the time, the revision and the checksum, and in any order
            varying = rb" of \S+Z|\$\d+\r\n(?=ram dump)|(?<=crc64: )\d+|(?<=at revision )\d+"
            return sorted(re.sub(varying, b"", dump.read_bytes()).split(b"\r\n*"))

        with nodes.Nodes() as all_nodes:
            node = bootstrapped(durable_node(all_nodes, "n1"), HERE / DUMP)
            self.check_contents_of_dump(node)
            again = all_nodes.directory / DUMP
            ram("dump", address_of(node), "--output", again)
            self.assertIn(b"ram dump 5 of ", again.read_bytes())
            self.assertEqual(commands(again), commands(HERE / DUMP))


if __name__ == "__main__":
    netns.leave_or_skip()
    if sys.argv[1:2] == ["--write"]:
        write_dump(pathlib.Path(sys.argv[2], DUMP))
        write_directory(pathlib.Path(sys.argv[2], ARCHIVE), pathlib.Path(sys.argv[2], DUMP))
    else:
        unittest.main()
