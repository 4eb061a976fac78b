"""Collections that are too large for one transaction are stored, copied and restored atomically."""

import concurrent.futures
import os
import pathlib
import random
import threading
import unittest

from support import encode, nodes, scratch
import resp

# Just above what fits into one transaction.
MEMBERS = int(os.environ.get("RAM_MEMBERS", 180_000))
MIB = 1 << 20


class LargeResults(unittest.TestCase):
    def start(self, size=1, flags=(), place=nodes.Loopback()):
        self.all = self.enterContext(nodes.Nodes()).cluster(size, flags, place)
        self.client = self.connect(self.all[0])
        self.call = self.client.call

    def connect(self, node):
        return self.enterContext(resp.Client(node.client_port, timeout=nodes.PATIENCE))

    def fill_list(self):
        """Long elements reach the limit with the least work."""
        self.element = random.Random(1).randbytes(MIB + 1)
        self.client.call_all([("RPUSH", "l", b"%d" % i + self.element) for i in range(34)])

    def wait_for_memory(self, node, holds):
        nodes.wait_until(lambda: holds(node.status()["memory_bytes"] / MIB), "the expected memory")


class Results(LargeResults):
    def test_a_sorted_set(self):
        self.start()
        self.client.call_all([
            ("ZADD", "z", *(word for i in range(at, at + 1000) for word in (i, f"member:{i:029}")))
            for at in range(0, MEMBERS, 1000)])
        self.call("SET", "d", "old", "EX", 1000)
        self.assertEqual(self.call("ZUNIONSTORE", "d", 1, "z"), MEMBERS)
        payload = self.call("DUMP", "z")
        self.assertEqual(self.call("RESTORE", "r", 0, payload), b"OK")
        for key in "dr":
            self.assertTrue(self.call("DUMP", key) == payload)
            self.assertEqual(self.call("TTL", key), -1)
        self.call("ZADD", "few", -1, "new")
        replies = self.client.call_all([("MULTI",), ("ZUNIONSTORE", "z", 2, "z", "few"),
                                        ("ZPOPMAX", "z"), ("ZCARD", "z"), ("EXEC",)])[-1]
        last = [b"member:%029d" % (MEMBERS - 1), b"%d" % (MEMBERS - 1)]
        self.assertEqual(replies, [MEMBERS + 1, last, MEMBERS])
        self.assertEqual(self.call("ZRANGE", "z", 0, 0), [b"new"])

    def test_ttls_events_and_scripts(self):
        self.start()
        self.fill_list()
        self.call("EXPIRE", "l", 1000)
        self.call("CONFIG", "SET", "notify-keyspace-events", "EA")
        listener = self.connect(self.all[0])
        listener.call("PSUBSCRIBE", "*")
        self.assertEqual(self.call("COPY", "l", "c"), 1)
        self.assertEqual(self.call("PEXPIRETIME", "c"), self.call("PEXPIRETIME", "l"))
        payload = self.call("DUMP", "c")
        with self.assertRaisesRegex(resp.CommandError, "BUSYKEY"):
            self.call("RESTORE", "c", 0, payload)
        self.call("RESTORE", "c", 5_000_000, payload, "REPLACE")
        self.assertGreater(self.call("TTL", "c"), 1000)
        script = "redis.call('COPY', 'c', 'd'); return redis.call('RPOP', 'd')"
        self.assertTrue(self.call("EVAL", script, 0) == b"33" + self.element)
        self.assertEqual(self.call("LLEN", "d"), 33)
        self.assertEqual([listener.reply()[2].split(b":")[1] for _ in range(4)],
                         [b"copy_to", b"restore", b"copy_to", b"rpop"])

    def test_results_that_exceed_a_transaction_only_together(self):
        self.start()
        self.client.call_all([("RPUSH", "l", b"v" * MIB)] * 17)
        replies = self.client.call_all(
            [("MULTI",), ("COPY", "l", "c"), ("COPY", "l", "d"), ("EXEC",)])
        self.assertEqual(replies[-1], [1, 1])
        self.assertEqual([self.call("LLEN", key) for key in "cd"], [17, 17])

    def test_many_results_that_are_smaller_than_a_part(self):
        self.start()
        self.call("RPUSH", "l", *[b"v" * (MIB // 4)] * 4)
        copies = [("COPY", "l", f"c{i}") for i in range(36)]
        self.assertEqual(self.client.call_all([("MULTI",), *copies, ("EXEC",)])[-1], [1] * 36)
        for _, _, key in copies:
            self.assertEqual((self.call("LLEN", key), self.call("TTL", key)), (4, -1))

    def test_a_stream_keeps_its_groups(self):
        self.start()
        self.client.call_all([("XADD", "x", i, "f", b"v" * MIB) for i in range(1, 35)])
        self.call("XGROUP", "CREATE", "x", "g", 0)
        self.call("XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", "x", ">")
        self.call("COPY", "x", "c")
        self.call("RESTORE", "r", 0, self.call("DUMP", "c"))
        self.assertEqual(self.call("XLEN", "r"), 34)
        self.assertEqual(self.call("XPENDING", "r", "g"), self.call("XPENDING", "x", "g"))

    def test_a_busy_source_is_copied_at_one_point_in_time(self):
        self.start(3)
        self.fill_list()
        other = self.connect(self.all[1])
        lengths = []  # of the source and the copy

        def push_until_copied():
            while not lengths or lengths[-1][1] == 0:
                lengths.append(other.call_all(
                    [("MULTI",), ("RPUSH", "l", "x"), ("LLEN", "c"), ("EXEC",)])[-1])
        pusher = threading.Thread(target=push_until_copied, daemon=True)
        pusher.start()
        nodes.wait_until(lambda: lengths, "the first push")
        self.assertEqual(self.call("COPY", "l", "c"), 1)
        pusher.join()
        self.assertEqual(lengths[-1][1], lengths[-1][0] - 1)
        self.assertEqual(len({each["digest"] for each in nodes.wait_equal_digests(self.all)}), 1)

    def test_a_cluster_bootstraps_from_such_a_command(self):
        path = pathlib.Path(self.enterContext(scratch())) / "commands"
        pushes = encode("RPUSH", "l", b"v" * MIB) * 34
        path.write_bytes(encode("SELECT", 0) + pushes + encode("COPY", "l", "c"))
        self.start(flags=("--found-from", str(path)))
        self.assertEqual(self.call("LLEN", "c"), 34)

    def test_a_cluster_bootstraps_from_a_large_restore(self):
        self.start()
        self.client.call_all([
            ("ZADD", "z", *(word for i in range(at, at + 1000) for word in (i, f"m{i}")))
            for at in range(0, 180_000, 1000)])
        path = pathlib.Path(self.enterContext(scratch())) / "commands"
        path.write_bytes(encode("SELECT", 0) + encode("RESTORE", "r", 0, self.call("DUMP", "z")))
        self.start(flags=("--found-from", str(path)))
        self.assertEqual(self.call("ZCARD", "r"), 180_000)

    def test_a_result_that_exceeds_the_memory_limit_leaves_nothing(self):
        self.start(flags=("--max-memory", "50MiB"))
        self.fill_list()
        self.call("SET", "c", "old")
        with self.assertRaisesRegex(resp.NotApplied, "OOM"):
            self.call("COPY", "l", "c", "REPLACE")
        self.assertEqual(self.call("GET", "c"), b"old")
        self.assertEqual(self.call("SET", "room", b"v" * (10 * MIB)), b"OK")

    def fill_memory(self):
        """Adds keys with TTLs, and lowers the limit to 1 MiB above the data."""
        self.client.call_all([("SET", i, b"v" * MIB, "EX", 1000) for i in range(4)])
        data = sum(self.call("MEMORY", "USAGE", key) for key in self.call("KEYS", "*"))
        self.call("CONFIG", "SET", "maxmemory", data + MIB)

    def test_an_overwrite_of_the_same_size_needs_no_room(self):
        for policy, size in ("refuse", 1), ("expire-first", 1), ("evict-oldest", 2):
            with self.subTest(policy):
                self.start(size, ("--when-full", policy))
                self.fill_list()
                self.fill_memory()
                # A node evicts only if it writes.
                other = self.connect(self.all[-1])
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    stored = pool.submit(self.call, "SORT", "l", "ALPHA", "DESC", "STORE", "l")
                    while not stored.done():
                        other.call("INCR", "n")
                self.assertEqual(stored.result(), 34)
                self.assertEqual(self.call("LINDEX", "l", 0)[:1], b"9")
                self.assertEqual(self.call("EXISTS", *range(4)), 4)

    def test_eviction_follows_the_result(self):
        for policy in "expire-first", "evict-oldest":
            with self.subTest(policy):
                self.start(flags=("--when-full", policy))
                self.fill_list()
                self.call("EXPIRE", "l", 500)
                self.fill_memory()
                self.assertEqual(self.call("SORT", "l", "BY", "nosort", "STORE", "c"), 34)
                nodes.wait_until(lambda: not self.call("EXISTS", "l"), "the eviction")
                self.assertEqual(self.call("EXISTS", "c", *range(4)), 5)

    def test_a_refused_result_evicts_nothing(self):
        self.start(flags=("--when-full", "expire-first"))
        self.fill_list()
        self.fill_memory()
        with self.assertRaisesRegex(resp.NotApplied, "OOM"):
            self.call("COPY", "l", "c")
        self.assertEqual(self.call("DBSIZE"), 5)

    def test_unfinished_results_take_no_more_than_the_limit(self):
        self.start(flags=("--when-full", "evict-oldest", "--max-memory", "16MiB"))
        self.call("SET", "v0", b"v" * MIB)
        self.call("RPUSH", "l", *[0] * 34)
        script = "redis.call('SORT', 'l', 'GET', 'v*', 'STORE', 'd') redis.call('DEL', 'd')"
        with self.assertRaisesRegex(resp.NotApplied, "OOM"):
            self.call("EVAL", script, 0)
        self.assertEqual(self.call("EXISTS", "l", "v0"), 2)


class Refused(LargeResults):
    COPIES = [("COPY", "l", f"c{i}") for i in range(10)]
    SCRIPT = "for i = 1, 10 do redis.call('COPY', 'l', i) end"

    def setUp(self):
        self.start(flags=("--max-memory", "32MiB"), place=nodes.Room(nodes.ample_room(32 * MIB)))
        for _ in range(20):
            self.call("RPUSH", "l", *[b"v" * 10_000] * 100)

    def refuse(self, commands):
        """Repeats `commands` until they fail for lack of memory, and not for a timeout."""
        def is_refused():
            with self.assertRaises(resp.NotApplied) as refusal:
                client.call_all(commands)
            return str(refusal.exception).startswith("OOM the results of this transaction")
        with resp.Client(self.all[0].client_port, timeout=nodes.PATIENCE) as client:
            nodes.wait_until(is_refused, "it is refused")

    def test_many_clients_stay_within_the_room(self):
        payload = self.call("DUMP", "l")
        kinds = [[("MULTI",), *commands, ("EXEC",)] for commands in (
            self.COPIES,
            [("SORT", "l", "BY", "nosort", "STORE", key) for _, _, key in self.COPIES],
            [("RESTORE", key, 0, payload) for _, _, key in self.COPIES])]
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(self.refuse, [*kinds, kinds[0], kinds[0], [("EVAL", self.SCRIPT, 0)]]))
        self.assertEqual(self.call("KEYS", "*"), [b"l"])
        peak = self.all[0].memory("VmHWM")
        print(f"the peak is {peak // MIB} MiB")
        if not nodes.sanitizer():
            self.assertLess(peak, nodes.ample_room(32 * MIB))

    def test_a_higher_limit_applies_at_once(self):
        block = [("MULTI",), *self.COPIES[:4], ("EXEC",)]
        self.refuse(block)
        self.call("CONFIG", "SET", "maxmemory", "128mb")
        self.assertEqual(self.client.call_all(block)[-1], [1] * 4)

    def test_temporary_results_may_exceed_the_limit(self):
        block = [("MULTI",), *self.COPIES[:2], ("DEL", "c0", "c1"), ("EXEC",)]
        self.assertEqual(self.client.call_all(block)[-1], [1, 1, 2])

    def test_no_limit_applies_to_a_script_that_allows_oom(self):
        self.call("CONFIG", "SET", "script-timeout", "80s")  # tidy: timing: it copies 80 MB
        self.call("EVAL", "#!lua flags=allow-oom\n" + self.SCRIPT.replace("10", "4"), 0)
        self.assertEqual(self.call("DBSIZE"), 5)


class Faults(LargeResults):
    def test_a_result_beyond_the_limit_is_refused(self):
        self.start()
        self.call("SET", "v0", b"v" * (15 * MIB))
        self.call("RPUSH", "l", *[0] * 20)
        with self.assertRaisesRegex(resp.CommandError, "too large.*268435456 bytes"):
            self.call("SORT", "l", "GET", "v*", "STORE", "d")
        with self.assertRaisesRegex(resp.CommandError, "nothing was applied"):
            self.call("EVAL", "redis.call('SET', 'done', 1) redis.pcall(unpack(ARGV))", 0,
                      "SORT", "l", "GET", "v*", "STORE", "d")
        self.assertEqual(self.call("EXISTS", "d", "done"), 0)

    def test_the_parts_of_a_dead_node_expire(self):
        self.start(3)
        for _ in range(4):
            self.fill_list()
        survivor = self.all[1]
        nodes.wait_equal_digests(self.all)
        before = survivor.status()
        self.client.send("COPY", "l", "c")
        with survivor.connect() as watcher:
            while watcher.map("RAM.STATUS")["revision"] < before["revision"] + 2:
                pass
        self.all[0].kill()
        self.wait_for_memory(survivor, lambda mib: mib < before["memory_bytes"] / MIB + 1)
        self.assertEqual(survivor.ask("KEYS", "*"), [b"l"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
