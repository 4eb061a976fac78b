"""What generated/families/streams.py cannot compare with Redis, which trims by its own blocks."""

import random
import unittest

import support
from support import nodes


class Deletions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        (cls.node,) = cls.enterClassContext(nodes.Nodes()).cluster(1)

    def setUp(self):
        self.call = self.enterContext(self.node.connect()).call

    def ask(self, line, *more):
        return self.call(*line.split(), *more)

    def fill(self, size):
        self.ask("DEL s")
        self.ask("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', 's', i, 'f', 'v') end", 0, size)

    def ids(self, line):
        return [int(entry[0].split(b"-")[0]) for entry in self.ask(line)]

    def test_trimming_follows_a_model(self):
        for seed in range(30):
            chance = random.Random(seed)
            size = chance.choice((12, 250))
            self.fill(size)
            read = {group: chance.randint(size // 2, size) for group in "gh"[:seed % 3]}
            for group, count in read.items():
                self.ask(f"XGROUP CREATE s {group} 0")
                self.ask(f"XREADGROUP GROUP {group} c COUNT {count} STREAMS s >")
                self.ask(f"XACK s {group}", *chance.sample(range(size), size * 3 // 4))
            self.ask("XDEL s", *chance.sample(range(size), size // 6))
            for policy in ("ACKED", "ACKED", "DELREF"):
                entries = self.ids("XRANGE s - +")
                pending = {group: self.ids(f"XPENDING s {group} - + 999") for group in read}
                length, limit = chance.randint(0, len(entries)), chance.randint(1, size)
                gone = [each for each in entries if policy == "DELREF" or all(
                    each <= read[group] and each not in pending[group] for group in read)]
                gone = gone[:min(len(entries) - length, limit)]
                self.assertEqual(self.ask(f"XTRIM s MAXLEN ~ {length} LIMIT {limit} {policy}"),
                                 len(gone), seed)
                self.assertEqual(self.ids("XRANGE s - +"), sorted({*entries} - {*gone}), seed)
                for group, before in pending.items():
                    self.assertEqual(self.ids(f"XPENDING s {group} - + 999"),
                                     sorted({*before} - {*gone}), seed)

    def test_a_deleted_consumer_holds_no_entry_but_a_released_entry_stays(self):
        self.fill(1_200)  # more than XGROUP DELCONSUMER removes at once
        for line in ("XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >",
                     "XNACK s g FAIL IDS 1 1150", "XGROUP DELCONSUMER s g c"):
            self.ask(line)
        self.assertEqual(self.ask("XPENDING s g"), [1, b"1150-0", b"1150-0", []])
        self.assertEqual(self.ask("XDELEX s ACKED IDS 2 1150 1200"), [2, 1])
        self.assertEqual(self.ask("XTRIM s MAXLEN 0 ACKED"), 1_198)
        self.assertEqual(self.ids("XRANGE s - +"), [1150])

    def test_a_dump_keeps_released_entries(self):
        self.fill(3)
        for line in ("XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 2 STREAMS s >",
                     "XNACK s g FAIL IDS 1 1", "XNACK s g FATAL IDS 1 2", "XDEL s 1"):
            self.ask(line)
        address = f"127.0.0.1:{self.node.client_port}"
        with support.scratch() as folder:
            support.run(nodes.BINARY, "dump", address, "--output", f"{folder}/dump")
            self.ask("DEL s")
            support.run(nodes.BINARY, "load", f"{folder}/dump", address)
        self.assertEqual(self.ask("XPENDING s g - + 9"),
                         [[b"1-0", b"", -1, 1], [b"2-0", b"", -1, 2 ** 63 - 1]])

    def test_full_memory_can_be_drained_but_takes_no_invented_ids(self):
        self.fill(3)
        self.ask("XGROUP CREATE s g 0")
        self.ask("XADD s 4 f", "v" * (4 << 20))
        self.addCleanup(self.ask, "CONFIG SET maxmemory", self.ask("CONFIG GET maxmemory")[1])
        self.ask("CONFIG SET maxmemory 3mb")
        with support.Raw(self.node.client_port) as raw:
            self.assertRegex(raw.ask(*"XNACK s g FAIL IDS 1 9 FORCE DELETED".split()), b"^-OOM")
        self.assertEqual(self.ask("XNACK s g FAIL IDS 1 1 FORCE"), 1)
        self.assertEqual(self.ask("XACKDEL s g IDS 1 1"), [1])
        self.assertEqual(self.ask("XTRIM s MAXLEN 0 DELREF"), 3)

    def test_options_that_ram_lacks_have_a_reason(self):
        with support.Raw(self.node.client_port) as raw:
            for line in ("XADD s IDMP p i * f v", "XADD s IDMPAUTO p * f v",
                         "XREADGROUP GROUP g c BLOCK 0 CLAIM 5 STREAMS s >",
                         "XREAD MAXCOUNT 1 STREAMS s 0", "XREAD BLOCK 0 MAXSIZE 9 STREAMS s 0",
                         "XREADGROUP GROUP g c MAXCOUNT 1 STREAMS s >"):
                self.assertIn(b"is not supported by ram: ", raw.ask(*line.split()))


if __name__ == "__main__":
    unittest.main()
