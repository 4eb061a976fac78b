"""A cluster of version 0.2.0 is upgraded node by node. Collections wait for the new level."""

import unittest

from rolling import refusal
from upgrading import LIBRARY, RollingUpgrade

NEWER_WRITES = (("FUNCTION", "LOAD", LIBRARY), ("SET", "shop:a", "1", "IFEQ", "1"),
                ("PFADD", "visitors", "a"))
HASHES = {"small hash": b"v", "large hash": b"v" * 2000}


class Upgrade(RollingUpgrade, unittest.TestCase):
    RELEASE = "0.2.0"
    OLD_LEVEL = 1

    def check_before_raise(self, node):
        self.assertIn("needs ram", refusal(node, "HSET", "hash", "field", 1))
        self.assertIn("needs ram", refusal(node, "RAM.CREATE", "ordered", "ORDERED"))
        self.assertIn("needs ram", refusal(node, "RAM.DROP", "0"))
        self.assertIn("not ordered", refusal(node, "RAM.RANGE", "-", "+"))
        self.assertIn("needs ram", refusal(node, "XADD", "stream", "*", "field", 1))
        self.assertIn("needs ram", refusal(node, "EVAL", "redis.call('HSET', 'hash', 'f', 1)", 0))
        with node.connect() as client:
            reads = [("TYPE", "shop:a"), ("GET", "shop:a"), ("HGET", "hash", "field")]
            replies = client.call_all([("MULTI",), ("SET", "shop:b", 2), *reads, ("EXEC",)])
            self.assertEqual(replies[-1], [b"OK", b"string", b"1", None])
        for words in NEWER_WRITES:
            self.assertIn("needs ram 0.3 on all nodes", refusal(node, *words))
        self.assertEqual(node.ask("FUNCTION", "FLUSH"), b"OK")

    def check_after_raise(self, cluster):
        for key, value in HASHES.items():
            self.assertEqual(cluster[0].ask("HSET", key, "field", value), 1)
        for words in NEWER_WRITES:
            self.assertEqual(refusal(cluster[0], *words), "")
        self.assertEqual(cluster[0].ask("RAM.CREATE", "ordered", "ORDERED"), b"OK")
        for key in "ba":
            cluster[0].ask("RAM.IN", "ordered", "SET", key, 1)

    def check_after_snapshot(self, node):
        self.assertEqual({key: node.ask("HGET", key, "field") for key in HASHES}, HASHES)
        with node.connect() as client:
            replies = client.call_all([("SELECT", "ordered"), ("RAM.RANGE", "-", "+", "KEYSONLY")])
            self.assertEqual(replies[-1], [b"a", b"b"])
        self.assertEqual(node.ask("FCALL", "one", 0), 1)
        self.assertEqual(node.ask("PFCOUNT", "visitors"), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
