"""The resident memory of a node follows its data, whatever was written and deleted before."""

import unittest

import fragmenting
import nodes
from fragmenting import HISTORY_BYTES, MIB, PATTERNS, bound, figures, fragment


class Compacting(unittest.TestCase):
    def start(self, *flags):
        self.node, = self.enterContext(nodes.Nodes()).cluster(1, flags)
        self.empty = self.node.memory("VmRSS")

    def wait_for_the_bound(self, besides):
        # A sanitizer has its own allocator, and memory of its own for each page.
        if nodes.sanitizer() is None:
            nodes.wait_until(
                lambda: self.node.memory("VmRSS") <= bound(self.node, self.empty + besides),
                "the resident memory is within its bound")


class Short(Compacting):
    def test_memory_follows_values_whose_sizes_drift(self):
        self.start("--max-memory", "128MiB", "--watch-history", "0")
        for name in ("strings", "medium-strings", "hash", "lists"):
            fragment(self.node, PATTERNS[name], 60 * MIB)
        digest = self.node.ask("RAM.DIGEST")
        self.wait_for_the_bound(0)
        self.assertEqual(self.node.ask("RAM.DIGEST"), digest)
        self.assertEqual(self.node.ask("GET", "1000:20").decode(), fragmenting.value(1_000, 20))

    def test_memory_purge_compacts_what_is_too_little_to_start_a_pass(self):
        self.start()
        self.assertEqual(self.node.ask("CONFIG", "SET", "activedefrag", "yes"), b"OK")
        fragment(self.node, fragmenting.strings([1_000]), 3 * MIB)
        has_slabs = nodes.sanitizer() != "address"
        if has_slabs:
            nodes.wait_until(lambda: figures(self.node)["allocator_frag_bytes"] > 2 * MIB,
                             "INFO shows the fragmentation")
        self.assertEqual(figures(self.node)["active_defrag_hits"], 0)

        def is_compact():
            self.assertEqual(self.node.ask("MEMORY", "PURGE"), b"OK")
            nodes.wait_until(lambda: figures(self.node)["active_defrag_running"] == 0,
                             "the pass has ended")
            return figures(self.node)["allocator_frag_bytes"] < MIB // 2
        # The first pass may come before the last deleted values are freed.
        nodes.wait_until(is_compact, "the memory is compact")
        self.assertEqual(figures(self.node)["active_defrag_hits"] > 0, has_slabs)


class Long(Compacting):
    def test_memory_follows_every_pattern(self):
        for name, pattern in PATTERNS.items():
            with self.subTest(name):
                self.start()
                fragment(self.node, pattern, 600 * MIB)
                self.wait_for_the_bound(HISTORY_BYTES)
                self.doCleanups()


if __name__ == "__main__":
    unittest.main()
