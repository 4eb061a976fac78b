"""What version 0.5.0 has added to data directories and dumps. The two samples never change.

directory-0.5.0.tar.gz is that of a node that was renamed, and has adopted an option. Only its
manifest has the new name, and only its log has the option. A snapshot has zeroed the start of that
log. dump-4-definitions.ram is the dump of two shards that differ in users, functions and settings.

`--write DIRECTORY` makes both. A data directory names its node's address, so the test runs in a
network namespace of its own."""

import pathlib
import re
import sys
import tarfile
import unittest

import netns
import nodes
import resp
import shards
from shards import address_of
from test_golden_directories import keys

HERE = pathlib.Path(__file__).resolve().parent
ARCHIVE, DUMP = "directory-0.5.0.tar.gz", "dump-4-definitions.ram"
LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return %d end)"


def ram(*words):
    code, output, error = nodes.run(*map(str, words), timeout=3 * nodes.PATIENCE)
    assert code == 0, f"ram {words} exited with {code}: {output}{error}"


def durable_node(all_nodes, name):
    return all_nodes.add(name, 6371, 7371, flags=("--data-dir", all_nodes.directory / "data"))


def write_directory(path):
    with nodes.Nodes() as all_nodes:
        node = durable_node(all_nodes, "old").start().wait_ok()
        for stage in ("snapshot", "log"):
            for write, _, _ in keys("a", stage):
                node.ask(*write)
            if stage == "snapshot":
                node.ask("SAVE")
        node.kill()
        node.rename("new").told("--rename", "--adopt-options", "--max-voters", "7").start()
        nodes.wait_until(lambda: node.is_ok() and node.members()[0]["name"] == "new",
                         "the cluster knows the new name")
        node.ask("SET", "renamed", 1)
        node.kill()
        with tarfile.open(path, "w:gz") as archive:
            archive.add(all_nodes.directory / "data", "data")


def write_dump(path):
    with shards.Deployment(size=1) as deployment:
        a, b = deployment.start("a", "b").all
        for node, key, number in ((a, "bar", 1), (b, "foo", 2)):
            node.ask("SET", key, number)
            node.ask("FUNCTION", "LOAD", LIBRARY % ("both", "number", number))
            node.ask("FUNCTION", "LOAD", LIBRARY % (f"of_{key}", key, number))
            node.ask("ACL", "SETUSER", "both", "on", ">secret", f"~{key}", "+get")
            node.ask("ACL", "SETUSER", f"of_{key}")
        b.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "notify-keyspace-events", "Kg")
        ram("dump", address_of(a), "--output", path)


class Golden(unittest.TestCase):
    def test_the_node_resumes_with_its_data_name_and_options(self):
        with nodes.Nodes() as all_nodes, tarfile.open(HERE / ARCHIVE) as archive:
            archive.extractall(all_nodes.directory)
            node = durable_node(all_nodes, "new").start().wait_ok()
            for _, read, reply in (*keys("a", "snapshot"), *keys("a", "log")):
                self.assertEqual(node.ask(*read), reply, read)
            self.assertEqual((node.status()["disk_start"], node.ask("DBSIZE")), ("resumed", 13))
            self.assertEqual([member["name"] for member in node.members()], ["new"])
            self.assertEqual(node.ask("CONFIG", "GET", "max-voters")[1], b"7")

    def test_each_shard_gets_its_definitions_and_dumps_them_alike(self):
        with shards.Deployment(size=1) as deployment:
            [a], [b] = deployment.add_shard("a"), deployment.add_shard("b", parent="a")
            ram("shard", "restore", "--all-lost", HERE / DUMP, address_of(a.wait_ok()))
            deployment.wait_ok()
            for node, key, number, policy, events in ((a, "bar", 1, b"noeviction", b""),
                                                      (b, "foo", 2, b"allkeys-lru", b"gK")):
                self.assertEqual(int(node.ask("GET", key)), number)
                self.assertEqual(node.ask("FCALL", "number", 0), number)
                self.assertEqual({resp.as_map(library)["library_name"]
                                  for library in node.ask("FUNCTION", "LIST")},
                                 {"both", f"of_{key}"})
                self.assertEqual(node.ask("ACL", "USERS"),
                                 [b"both", b"default", f"of_{key}".encode()])
                self.assertIn(f" ~{key} ".encode(), node.ask("ACL", "LIST")[0])
                self.assertEqual(node.ask("CONFIG", "GET", "maxmemory-policy")[1], policy)
                self.assertEqual(node.ask("CONFIG", "GET", "notify-keyspace-events")[1], events)
            again = deployment.directory / DUMP
            ram("dump", address_of(a), "--output", again)
            lines = re.compile(rb"^ram dump (?:sets|lacks|of shard) [^\r]*", re.MULTILINE)
            self.assertEqual(lines.findall(again.read_bytes()),
                             lines.findall((HERE / DUMP).read_bytes()))


if __name__ == "__main__":
    netns.leave_or_skip()
    if sys.argv[1:2] == ["--write"]:
        write_directory(pathlib.Path(sys.argv[2], ARCHIVE))
        write_dump(pathlib.Path(sys.argv[2], DUMP))
    else:
        unittest.main()
