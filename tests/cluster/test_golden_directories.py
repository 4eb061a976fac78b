"""Nodes start from the data directories in directories-0.4.0.tar.gz, which never changes.

They are those of two shards of one node each, killed after a split. Each has a snapshot from before
the split, so the child's log has the fork record. `--write FILE` makes such an archive.

The directories name their nodes' addresses, so the test runs in a network namespace of its own."""

import hashlib
import pathlib
import sys
import tarfile
import unittest

import netns
import resp
import shards

ARCHIVE = pathlib.Path(__file__).resolve().parent / "directories-0.4.0.tar.gz"
FAR = 4_102_444_800_123
TAGS = {"a": "{bar}", "b": "{foo}"}
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
SCRIPT = b"return 2"


def start(deployment):
    for name, port, more in (("a", 6371, ()), ("b", 6372, ("--split-from", "127.0.0.1:7371"))):
        flags = ("--shard", name, "--data-dir", deployment.directory / name, *more)
        node = deployment.add(name, port, port + 1000, [f"127.0.0.1:{port + 1000}"], flags)
        deployment.shards[name] = [node.start()]
    return deployment.all


def keys(name, stage):
    """For each key: the command that writes it, one that reads it, and the reply."""
    prefix = f"{TAGS[name]}:{stage}:"
    long = b"x" * 2000
    for (write, key, *written), (read, *asked), reply in (
            (("SET", "string", "v", "PXAT", FAR), ("PEXPIRETIME",), FAR),
            (("HSETEX", "hash", "PXAT", FAR, "FIELDS", 1, "f", "v"),
             ("HPEXPIRETIME", "FIELDS", 1, "f"), [FAR]),
            (("SADD", "set", *range(20)), ("SMISMEMBER", 19, 20), [1, 0]),
            (("ZADD", "zset", 2, long, 1, "m"), ("ZRANGE", 0, -1), [b"m", long]),
            (("RPUSH", "list", long, "e"), ("LRANGE", 0, -1), [long, b"e"]),
            (("XADD", "stream", 1, "f", long), ("XRANGE", 1, 1), [[b"1-0", [b"f", long]]]),
            (("XADD", "stream", 2, "f", 7), ("XRANGE", 2, 2), [[b"2-0", [b"f", b"7"]]])):
        yield (write, prefix + key, *written), (read, prefix + key, *asked), reply


def write_archive(path):
    def fill(stage, *owners):
        for name, node in zip(TAGS, owners):
            for write, _, _ in keys(name, stage):
                node.ask(*write)

    with shards.Deployment(size=1) as deployment:
        a, b = start(deployment)
        b.kill()
        deployment.must("init", "a", at=a.wait_ok())
        a.ask("FUNCTION", "LOAD", LIBRARY)
        a.ask("SCRIPT", "LOAD", SCRIPT)
        a.ask("ACL", "SETUSER", "shop", "on", ">password")
        a.ask("CONFIG", "SET", "maxmemory-policy", "volatile-lfu")
        fill("snapshot", a, a)
        a.ask("SAVE")
        a.kill()
        a.start().wait_ok()
        b.start()
        deployment.must("split", "b", "--nodes", 1)
        deployment.wait_ok()
        fill("log", a, b)
        with tarfile.open(path, "w:gz") as archive:
            for node in (a, b):
                node.kill()
                archive.add(deployment.directory / node.name, node.name)


class GoldenDirectories(unittest.TestCase):
    def test_both_shards_resume_with_their_data(self):
        with shards.Deployment(size=1) as deployment, tarfile.open(ARCHIVE) as archive:
            archive.extractall(deployment.directory)
            start(deployment)
            for node, other in zip(deployment.wait_ok().all, "ba"):
                self.assertIn(b"ram_disk_start:resumed", node.ask("INFO", "persistence"))
                for _, read, reply in (*keys(node.name, "snapshot"), *keys(node.name, "log")):
                    self.assertEqual(node.ask(*read), reply, read)
                self.assertEqual(node.ask("DBSIZE"), 12)
                self.assertEqual(node.ask("FCALL", "one", 0), 1)
                self.assertEqual(node.ask("EVALSHA", hashlib.sha1(SCRIPT).hexdigest(), 0), 2)
                self.assertEqual(node.ask("AUTH", "shop", "password"), b"OK")
                self.assertEqual(node.ask("CONFIG", "GET", "maxmemory-policy")[1], b"volatile-lfu")
                self.assertEqual(node.ask("INCR", TAGS[node.name]), 1)
                self.assertRaisesRegex(resp.CommandError, "MOVED", node.ask, "GET", TAGS[other])


if __name__ == "__main__":
    netns.leave_or_skip()
    if sys.argv[1:2] == ["--write"]:
        write_archive(sys.argv[2])
    else:
        unittest.main()
