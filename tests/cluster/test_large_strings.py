"""Small edits of large strings: what they send, and what watches, dumps and new members see."""

import concurrent.futures
import contextlib
import pathlib
import random
import subprocess
import threading
import unittest

import nodes
import resp

SIZE = 10_000_000


def received_bytes(node):
    """What the process has read from sockets and files. The kernel has no such count of send()."""
    lines = pathlib.Path(f"/proc/{node.process.pid}/io").read_text(encoding="ascii").splitlines()
    return int(dict(line.split(": ") for line in lines)["rchar"])


def with_bits(size, bits):
    value = bytearray(size)
    for bit in bits:
        value[bit // 8] |= 0x80 >> bit % 8
    return bytes(value)


class LargeStrings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(nodes.Nodes())
        cls.cluster = cls.nodes.cluster(3)

    def setUp(self):
        self.leader = nodes.leader_of(self.cluster)
        self.client = self.enterContext(self.leader.connect())
        self.client.call("FLUSHALL")

    def tearDown(self):
        digests = nodes.wait_equal_digests(self.cluster)
        self.assertEqual(digests, digests[:1] * 3)

    def assert_same(self, found, expected):
        """Without a diff of megabytes."""
        self.assertTrue(found == expected, "the values differ")

    def sent_for(self, commands):
        """To all nodes, since any of them may lead. It includes the commands themselves."""
        before = sum(map(received_bytes, self.cluster))
        self.client.call_all(commands)
        nodes.wait_equal_digests(self.cluster)
        return sum(map(received_bytes, self.cluster)) - before

    def test_only_the_edit_is_sent(self):
        self.assertGreater(self.sent_for([("SET", "whole", bytes(100_000))]), 300_000)
        self.client.call("SETBIT", "b", 8 * SIZE - 1, 1)
        script = "redis.call('GETBIT', KEYS[1], ARGV[1]) redis.call('SETBIT', KEYS[1], ARGV[1], 1)"
        edits = {
            "SETBIT": lambda at: [("SETBIT", "b", at, 1)],
            "BITFIELD": lambda at: [("BITFIELD", "b", "INCRBY", "u8", at, 1)],
            "SETRANGE": lambda at: [("SETRANGE", "b", at, "text")],
            "APPEND": lambda at: [("APPEND", "b", "text")],
            "script": lambda at: [("EVAL", script, 1, "b", at + 1)],
            "MULTI": lambda at: [("MULTI",), ("SETBIT", "b", at + 2, 1), ("GETBIT", "b", at),
                                 ("STRLEN", "b"), ("EXEC",)],
        }
        for name, edit in edits.items():
            with self.subTest(name):
                commands = [words for at in range(100) for words in edit(at * 99_991)]
                self.assertLess(self.sent_for(commands) / 100, 2_000)

    def test_every_node_computes_a_large_bitop(self):
        size = 100_003
        values = [random.Random(n).randbytes(n) for n in (30_001, size, 5)]
        self.client.call_all([("SET", "a", values[0]), ("SETRANGE", "b", 0, values[1]),
                              ("SET", "c", values[2]), ("RPUSH", "list", "x")])
        a, b, c = (int.from_bytes(value, "little") for value in values)
        results = {"AND d a b": a & b, "AND d b none": 0, "OR d none c b a": a | b | c,
                   "XOR d a b c": a ^ b ^ c, "XOR d d a": b ^ c, "NOT d b": ~b % 256 ** size,
                   "DIFF d b a c": b & ~(a | c), "DIFF1 d a b c": (b | c) & ~a,
                   "ANDOR d a b c": a & (b | c), "ONE d a b c": (a ^ b ^ c) & ~(a & b & c)}
        watcher = self.enterContext(self.cluster[0].connect())
        watcher.call("RAM.WATCH", "d")
        commands = [("BITOP", *words.split()) for words in results]
        self.assertEqual(self.client.call_all(commands), [size] * len(results))
        for bits in results.values():
            self.assert_same(watcher.reply()[2][4], bits.to_bytes(size, "little"))
        watcher.close()
        with self.assertRaisesRegex(resp.CommandError, "WRONGTYPE"):
            self.client.call("BITOP", "OR", "d", "b", "list")
        self.client.call("EXPIRE", "list", 600)
        self.assertLess(self.sent_for([("BITOP", "OR", "list", "a", "b")] * 20), 10 * size)
        self.assertEqual(self.client.call("TTL", "list"), -1)
        # The two SETRANGEs take nearly all the work that a transaction may do.
        self.client.call_all([("MULTI",), *[("BITOP", "NOT", "b", "b")] * 20,
                              *[("SETRANGE", key, 16_000_000, "x") for key in "xy"], ("EXEC",)])
        self.assertEqual(self.client.call("EXISTS", "x", "y"), 2)
        self.assert_same(self.client.call("GET", "b"), values[1])

    def test_unread_replies_outlive_their_values(self):
        values = [bytes([n]) * 3_000_000 for n in range(4)]
        self.client.call("MSET", *(word for pair in enumerate(values) for word in pair))
        with self.leader.connect() as slow:
            for words in (("MGET", 0, 1), ("GETEX", 2, "EX", 600), ("GETDEL", 3), ("FLUSHALL",)):
                slow.send(*words)
            nodes.wait_until(lambda: self.client.call("DBSIZE") == 0, "the flush")
            self.client.call_all([("SET", "other", b"x" * 3_000_000)] * 4)
            self.assert_same([*slow.reply(), slow.reply(), slow.reply()], values)

    def test_twelve_clients_fill_one_filter(self):
        def run(number):
            bits = random.Random(number).sample(range(8 * SIZE), 120)
            script = "for _, bit in ipairs(ARGV) do redis.call('SETBIT', KEYS[1], bit, 1) end"
            with self.cluster[number % 3].connect() as client:
                for start in range(0, len(bits), 6):
                    some = bits[start:start + 6]
                    sets = [("SETBIT", "b", bit, 1) for bit in some]
                    fields = [word for bit in some for word in ("SET", "u1", bit, 1)]
                    ways = (sets, [("BITFIELD", "b", *fields)], [("EVAL", script, 1, "b", *some)],
                            [("MULTI",), *sets, ("GETBIT", "b", 0), ("EXEC",)])
                    client.call_all(ways[number % 4])
                    self.assertEqual(client.call_all([("GETBIT", "b", bit) for bit in some]),
                                     [1] * 6)
            return bits

        self.client.call("SETBIT", "b", 8 * SIZE - 1, 0)
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            bits = [bit for some in pool.map(run, range(12)) for bit in some]
        self.assert_same(self.client.call("GET", "b"), with_bits(SIZE, bits))

    def test_edits_do_not_push_other_keys_out_of_the_history(self):
        with self.leader.connect() as watcher:
            place = watcher.call("RAM.WATCH", "other")
        self.client.call("SET", "other", "seen")
        self.client.call_all([("SETBIT", "b", 8 * SIZE - 1 - bit, 1) for bit in range(200)])
        with self.leader.connect() as watcher:
            watcher.call("RAM.WATCH", "other", "AFTER", place)
            self.assertEqual(watcher.reply()[2][4], b"seen")

    def test_a_watch_gets_every_version_live_and_after_the_key_is_gone(self):
        live = self.enterContext(self.cluster[0].connect())
        place = live.call("RAM.WATCH", "b")
        chance = random.Random(1)
        commands, versions = [], []
        for ending in (("DEL", "b"), ("RENAME", "b", "c"), ("SET", "b", ""), ("FLUSHALL",)):
            value = bytearray()
            for _ in range(15):
                at = chance.randrange(20_000, 40_000)
                part = chance.randbytes(chance.choice((1, 5000)))
                value.extend(bytes(max(0, at - len(value))))
                value[at:at + len(part)] = part
                commands.append(("SETRANGE", "b", at, part))
                versions.append([bytes(value)])
            commands += [("EXPIRE", "b", 600), ending]
            versions += [versions[-1], [b""] if ending[0] == "SET" else []]
        self.client.call_all(commands)
        late = self.enterContext(self.cluster[1].connect())
        late.call("RAM.WATCH", "b", "AFTER", place)
        for watcher in (live, late):
            for version in versions:
                self.assert_same(watcher.reply()[2][4:], version)

    def test_conditions_dumps_and_a_restarted_node(self):
        value = with_bits(100_000, [5, 799_999])
        self.client.call_all([("SETBIT", "b", 799_999, 1), ("EXPIRE", "b", 600),
                              ("SETBIT", "b", 5, 1)])
        self.client.call("RESTORE", "copy", 0, self.client.call("DUMP", "b"))
        self.assertEqual(self.client.call("DIGEST", "b"), self.client.call("DIGEST", "copy"))
        self.assertEqual(self.client.call("OBJECT", "ENCODING", "b"), b"raw")

        node = next(node for node in self.cluster if node is not self.leader)
        node.kill()
        node.start()
        node.wait_ok()
        self.assertEqual(node.ask("SETBIT", "b", 5, 1), 1)
        self.assert_same(node.ask("GET", "b"), value)
        self.assertGreater(node.ask("TTL", "b"), 0)

        address = f"127.0.0.1:{node.client_port}"
        dump = subprocess.run([nodes.BINARY, "dump", address], capture_output=True, check=True)
        self.assertIn(b"ram dump 3", dump.stdout[:200])
        self.assertEqual(self.client.call("DELIFEQ", "b", value[:-1] + b"x"), 0)
        self.assertEqual(self.client.call("DELIFEQ", "b", value), 1)
        self.client.call("FLUSHALL")
        subprocess.run([nodes.BINARY, "load", "-", address], input=dump.stdout,
                       capture_output=True, check=True)
        self.assert_same(self.client.call("GET", "b"), value)

    def test_the_padding_counts_against_the_memory_limit(self):
        node, = self.enterContext(nodes.Nodes()).cluster(1, ("--max-memory", "16MiB"))
        node.ask("SETBIT", "b", 8 * SIZE - 1, 1)
        for words in (("SETBIT", "c", 8 * SIZE, 1), ("SETRANGE", "c", SIZE, "x")):
            with self.assertRaisesRegex(resp.NotApplied, "OOM"):
                node.ask(*words)
        self.assertEqual(node.ask("SETBIT", "b", 7, 1), 0)
        node.ask("CONFIG", "SET", "maxmemory", "8mb")
        for words in (("SETBIT", "b", 8 * SIZE, 1), ("SETRANGE", "b", SIZE + 4000, "x")):
            with self.assertRaisesRegex(resp.NotApplied, "OOM"):
                node.ask(*words)
        self.assertEqual(node.ask("SETRANGE", "b", SIZE - 1, "x"), SIZE)


class Failover(unittest.TestCase):
    def test_concurrent_bitops_apply_once(self):
        writers, rounds, depth = 3, 12, 4
        count = writers * rounds * depth
        # Of the lowest `count` bits, mask n has only bit n. So the sum shows which were applied.
        sizes = [20_000 + 37 * n for n in range(count)]
        masks = [random.Random(n).getrandbits(8 * size - count) << count | 1 << n
                 for n, size in enumerate(sizes)]
        cluster = self.enterContext(nodes.Nodes()).cluster(3)
        with cluster[0].connect() as loader:
            loader.call_all([("SET", n, masks[n].to_bytes(sizes[n], "little"))
                             for n in range(count)])
        leader = nodes.leader_of(cluster)
        survivors = [node for node in cluster if node is not leader]
        acknowledged, refused = set(), set()

        def run(writer):
            for turn in range(rounds):
                first = (turn * writers + writer) * depth
                numbers = range(first, first + depth)
                is_on_leader = writer == 0 and turn <= rounds // 2
                node = leader if is_on_leader else survivors[writer % 2]
                with node.wait_ok().connect() as client:
                    client.send_all([("BITOP", "XOR", "sum", "sum", n) for n in numbers])
                    if turn == rounds // 2:
                        all_sent.wait()
                    for n in numbers:
                        try:
                            self.assertGreaterEqual(client.reply(), sizes[n])
                            acknowledged.add(n)
                        except resp.NotApplied:
                            refused.add(n)
                        except resp.Unknown:
                            pass

        all_sent = threading.Barrier(writers, leader.kill, nodes.PATIENCE)
        with concurrent.futures.ThreadPoolExecutor(writers) as pool:
            list(pool.map(run, range(writers)))
        leader.start().wait_ok()
        self.assertGreaterEqual(max(acknowledged), count // 2 + writers * depth)
        for node in cluster:
            found = node.ask("GET", "sum")
            applied = {n for n in range(count) if found[n // 8] >> n % 8 & 1}
            self.assertEqual(acknowledged - applied, set())
            self.assertEqual(refused & applied, set())
            expected = 0
            for n in applied:
                expected ^= masks[n]
            self.assertTrue(found == expected.to_bytes(sizes[max(applied)], "little"), node.name)
        nodes.wait_equal_digests(cluster)


class Renames(unittest.TestCase):
    """A RENAME is a short request, whatever the size of its string."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def connect(self, *flags):
        node, = self.nodes.cluster(1, flags)
        if "--found-from" in flags:
            nodes.wait_until(lambda: node.is_ok() and "bootstrapped from" in node.log(),
                             "it has loaded the file")
        return self.enterContext(node.connect())

    def test_a_bootstrap_moves_more_than_fits_into_a_transaction(self):
        commands = [("SELECT", 0), ("SET", 0, bytes(1_000_000))]
        commands += [("RENAME", n, n + 1) for n in range(40)]
        commands += [("MOVE", 40, 1), ("SELECT", 1), ("MOVE", 40, 0), ("SELECT", 0)] * 20
        log = self.nodes.directory / "appendonly.aof"
        log.write_bytes(b"".join(map(resp._encoded, commands)))
        client = self.connect("--found-from", str(log))
        self.assertEqual(client.call_all([("KEYS", "*"), ("STRLEN", 40)]), [[b"40"], 1_000_000])

    def test_a_pipelined_block_reads_more_than_fits_into_a_transaction(self):
        client = self.connect()
        value = bytes(1_000_000)
        client.call("SET", "a", value)
        replies = client.call_all([("RENAME", "a", "b"), ("MULTI",), ("RENAME", "b", "c"),
                                   *[("GET", "c")] * 40, ("EXEC",), ("DEL", "c")])
        self.assertTrue(replies[-2:] == [[b"OK", *[value] * 40], 1], "the replies differ")

    def test_padding_a_key_that_is_being_renamed_counts_against_the_memory_limit(self):
        client = self.connect("--max-memory", "16MiB")
        pad = ("SETRANGE", "a", 2 ** 20 - 1, "x")
        client.call(*pad)
        # The blocks keep each RENAME and the next SETRANGE in separate transactions.
        commands = [words for n in range(40)
                    for words in (("RENAME", "a", n), ("MULTI",), pad, ("EXEC",))]
        client.send_all(commands)
        for _ in commands:
            # After an OOM there is no key to rename.
            with contextlib.suppress(resp.NotApplied, resp.CommandError):
                client.reply()
        self.assertIn(client.call("DBSIZE"), range(12, 18))


if __name__ == "__main__":
    unittest.main()
