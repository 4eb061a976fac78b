"""A cluster of version 0.3.0 with every data type, functions and an ordered table is upgraded node
by node, and its dump is loaded. Nothing is lost."""

import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

import nodes
import released
from rolling import FLAGS
from upgrading import LIBRARY, RollingUpgrade

# A collection of 3 elements is stored inline, and one of 300 as a tree.
SIZES = (3, 300)


def writes_of_every_type(suffix, size):
    for number in range(1, size + 1):
        element = f"element {number}"
        yield ("HSET", f"hash:{suffix}", element, number)
        yield ("SADD", f"set:{suffix}", element)
        yield ("ZADD", f"zset:{suffix}", str(number / 4), element)
        yield ("RPUSH", f"list:{suffix}", element, "gap")
        yield ("XADD", f"stream:{suffix}", f"{number}-1", "field", element)
        yield ("RAM.IN", "ordered", "SET", element, number)
    yield ("PFADD", f"hll:{suffix}", *range(size * 10))
    yield ("SETBIT", f"bits:{suffix}", size * 1000, 1)
    yield ("LREM", f"list:{suffix}", 0, "gap")
    yield ("XGROUP", "CREATE", f"stream:{suffix}", "group", 0)
    yield ("XREADGROUP", "GROUP", "group", "busy", "COUNT", 1, "STREAMS", f"stream:{suffix}", ">")
    yield ("XDEL", f"stream:{suffix}", "2-1")
    yield ("EXPIREAT", f"hash:{suffix}", 4_102_444_800)


def writes_that_level_3_changes(suffix):
    """Until the level rises, a new node must apply them as an old one does."""
    stream = f"stream:{suffix}"
    yield ("XTRIM", stream, "MAXLEN", 1)
    for consumer in ("busy", "idle"):
        yield ("XREADGROUP", "GROUP", "group", consumer, "STREAMS", stream, ">")
    yield ("PEXPIREAT", f"hash:{suffix}", 4_102_444_800_001, "GT")
    yield ("COPY", f"zset:{suffix}", f"copy:{suffix}")
    yield from (("MULTI",), *(("PFADD", f"hll:{suffix}", word) for word in "abc"), ("EXEC",))


def write(node, commands):
    with node.connect() as client:
        for words in commands:
            client.call(*words)


def contents(node):
    """What Upgrade.fill() has stored."""
    with node.connect() as client:
        found = [client.call("FCALL", "one", 0), client.call("ACL", "GETUSER", "shop")]
        for size in SIZES:
            pairs = client.call("HGETALL", f"hash:{size}")
            found += [dict(zip(pairs[::2], pairs[1::2])),
                      client.call("EXPIRETIME", f"hash:{size}"),
                      sorted(client.call("SMEMBERS", f"set:{size}")),
                      client.call("ZRANGE", f"zset:{size}", 0, -1, "WITHSCORES"),
                      client.call("LRANGE", f"list:{size}", 0, -1),
                      client.call("XRANGE", f"stream:{size}", "-", "+"),
                      client.call("XPENDING", f"stream:{size}", "group"),
                      client.call("PFCOUNT", f"hll:{size}"),
                      client.call("GET", f"bits:{size}")]
        client.call("SELECT", "ordered")
        return [*found, client.call("RAM.RANGE", "-", "+")]


class Released(unittest.TestCase):
    """Only the lack of the commit is a reason to skip."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.home = pathlib.Path(directory.name)
        elsewhere = mock.patch.multiple(released, SOURCE=self.home / "no repository",
                                        CACHE=self.home)
        elsewhere.start()
        self.addCleanup(elsewhere.stop)

    def test_without_the_commit_it_is_missing(self):
        self.assertRaises(released.Missing, released.binary)

    def test_what_does_not_build_is_a_failure(self):
        source = self.home / released.COMMIT / "source"
        source.mkdir(parents=True)
        (source / "CMakeLists.txt").write_text('project(x NONE)\nmessage(FATAL_ERROR "on purpose")')
        self.assertRaisesRegex(released.Broken, "on purpose", released.binary)


class Upgrade(RollingUpgrade, unittest.TestCase):
    OLD_LEVEL = 2

    def fill(self, node):
        super().fill(node)
        write(node, [("FUNCTION", "LOAD", LIBRARY), ("RAM.CREATE", "ordered", "ORDERED")])
        for size in SIZES:
            write(node, writes_of_every_type(size, size))
        self.stored = contents(node)
        self.assertTrue(all(self.stored))
        self.dump = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "old.ram")
        subprocess.run([released.binary(), "dump", f"127.0.0.1:{node.client_port}", "--output",
                        self.dump], check=True)
        self.check_log_loads_into_old(node)

    def check_log_loads_into_old(self, node):
        """The old version lacks XSETID ... FORCE."""
        text = ""
        for words in map(str.split, ("SELECT 0", "XADD logged 1-1 a 1", "XSETID logged 5-1")):
            text += f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        log = self.dump.with_name("appendonly.aof")
        log.write_bytes(text.encode())
        subprocess.run([nodes.BINARY, "load", log, f"127.0.0.1:{node.client_port}"], check=True)
        self.assertEqual(node.ask("XADD", "logged", "5-*", "a", 2), b"5-2")
        node.ask("DEL", "logged")

    def check_features(self, cluster):
        super().check_features(cluster)
        for node in cluster:
            suffix = f"{node.name}:{self.script_calls}"
            write(node, [*writes_of_every_type(suffix, 3), *writes_that_level_3_changes(suffix)])
            self.assertEqual(contents(node), self.stored)
            # The payload has a stream's groups, consumers and counters, too.
            for key in (f"stream:{suffix}", f"hll:{suffix}", f"list:{suffix}"):
                self.assertEqual(len({each.ask("DUMP", key) for each in cluster}), 1, key)

    def check_before_raise(self, node):
        self.assertEqual(self.consumers_after_empty_read(node), 1)

    def check_after_raise(self, cluster):
        self.assertEqual(self.consumers_after_empty_read(cluster[0]), 2)

    def consumers_after_empty_read(self, node):
        suffix = f"{node.name}:{self.script_calls}"
        return len(node.ask("XINFO", "CONSUMERS", f"stream:{suffix}", "group"))

    def check_after_snapshot(self, node):
        """A new cluster gets the same from the old version's dump."""
        (restored,) = self.enterContext(nodes.Nodes()).cluster(1, FLAGS)
        subprocess.run([nodes.BINARY, "load", "--users", self.dump,
                        f"127.0.0.1:{restored.client_port}"], check=True)
        self.assertEqual(contents(restored), contents(node))


if __name__ == "__main__":
    unittest.main()
