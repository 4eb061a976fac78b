"""HyperLogLogs, against three real nodes and redis-server."""

import random
import unittest

import support
from support import Raw, nodes

HEADER = b"HYLL\x01" + bytes(10) + b"\x80"


def value_at(raw, key):
    return raw.ask("GET", key).split(b"\r\n", 1)[1][:-2]


class HyperLogLogs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.redis = support.RedisServer(cls.enterClassContext(support.scratch()))
        cls.addClassCleanup(cls.redis.stop)
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)

    def setUp(self):
        self.theirs = self.enterContext(Raw(self.redis.port))
        self.ours = self.enterContext(Raw(self.cluster[0].client_port))
        self.same("FLUSHALL")

    def same(self, *words):
        theirs = self.theirs.ask(*words)
        self.assertEqual(self.ours.ask(*words), theirs, words[:4])
        return theirs

    def test_counts_are_equal_and_values_can_be_exchanged(self):
        chance = random.Random(1)
        for count in (0, 1, 1, 5, 100, 1_000, 1_000, 1, 5_000, 40_000, 1, 0):
            self.same("PFADD", "h", *(chance.randbytes(chance.randrange(20)) for _ in range(count)))
            ours, theirs = value_at(self.ours, "h"), value_at(self.theirs, "h")
            self.assertEqual(ours[4], theirs[4], "the encoding")
            if ours[4] == 0:
                self.assertEqual(ours[16:], theirs[16:])
            expected = self.same("PFCOUNT", "h")
            for value in (ours, theirs, value_at(self.theirs, "h")):  # the last has a cached count
                self.same("SET", "copy", value)
                self.assertEqual(self.same("PFCOUNT", "copy"), expected)
                self.same("PFADD", "copy", "a", "b", "c")
                self.same("PFCOUNT", "copy")
            self.same("PFMERGE", "union", "copy", "absent")
            self.same("PFCOUNT", "union", "h")
        nodes.wait_equal_digests(self.cluster)

    def test_a_count_of_many_keys(self):
        keys = range(200)
        for key in keys:
            self.same("PFADD", key, key, key + 1)
        self.same("PFCOUNT", *keys)
        self.same("EVAL", "return redis.call('PFCOUNT', unpack(ARGV))", 0, *keys)
        for words in (("MULTI",), ("PFADD", 0, "x"), ("PFCOUNT", *keys), ("EXEC",)):
            self.same(*words)
        self.same("SET", 150, "text")
        self.same("PFCOUNT", *keys)

    def test_damaged_values_get_the_errors_of_redis(self):
        for value in (b"", b"text", HEADER[:-1], b"HYLL\x02" + HEADER[5:] + b"\x7f\xff",
                      b"HYLL\x00" + HEADER[5:] + bytes(100), HEADER, HEADER + b"\x00",
                      HEADER + b"\x7f\xfe", HEADER + b"\x7f\xff\x80", HEADER + b"\x7f\xff" * 3):
            with self.subTest(value):
                self.same("SET", "h", value)
                self.same("PFCOUNT", "h")
                self.same("PFCOUNT", "absent", "h")
                error = self.same("PFMERGE", "union", "h")
                # Redis notices damaged runs only as far as it reads them.
                self.assertEqual(self.ours.ask("PFADD", "h", "a"), error)
                self.assertEqual(value_at(self.ours, "h"), value)

    def test_only_a_raised_register_is_a_change(self):
        self.same("PFADD", "h", "a")
        self.same("EXPIRE", "h", 1000)
        before = self.ours.ask("RAM.GETREV", "h")
        self.same("PFADD", "h", "a")
        self.same("PFCOUNT", "h")
        self.assertEqual(self.ours.ask("RAM.GETREV", "h"), before)
        self.same("PFADD", "h", "b")
        self.same("PFMERGE", "h", "absent")
        self.assertEqual(self.same("PERSIST", "h"), b":1\r\n")

    def test_pipelines_at_all_nodes_add_to_one_key(self):
        raws = [self.enterContext(Raw(node.client_port)) for node in self.cluster]
        for i, raw in enumerate(raws):
            raw.send(b"".join(support.encode("PFADD", "h", n) for n in range(i, 3_000, 3)))
        for raw in raws:
            self.assertLessEqual({raw.reply() for _ in range(1_000)}, {b":0\r\n", b":1\r\n"})
        self.theirs.ask("PFADD", "h", *range(3_000))
        self.same("PFCOUNT", "h")


if __name__ == "__main__":
    unittest.main()
