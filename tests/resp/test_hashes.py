"""Hashes on a cluster: what a comparison with one redis-server cannot show."""

import collections
import threading
import unittest

from support import nodes

import resp  # found through support


def fill(client, key, count, value="v"):
    for first in range(0, count, 1000):
        fields = range(first, min(first + 1000, count))
        client.call("HSET", key, *(word for field in fields for word in (field, value)))


class Hashes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)

    def setUp(self):
        self.clients = [self.enterContext(node.connect()) for node in self.cluster]
        self.client = self.clients[0]
        self.client.call("FLUSHALL")

    def tearDown(self):
        nodes.wait_equal_digests(self.cluster)

    def refused(self, why, *words):
        self.assertRaisesRegex(resp.CommandError, why, self.client.call, *words)

    def transaction(self, client, *commands):
        return client.call_all([("MULTI",), *commands, ("EXEC",)])[-1]

    def test_hgetdel(self):
        self.client.call("HSET", "h", "a", 1, "b", 2)
        self.assertEqual(self.client.call("HGETDEL", "h", "FIELDS", 4, "x", "a", "a", "y"),
                         [None, b"1", None, None])
        self.refused("FIELDS is missing", "HGETDEL", "h", "FIELD", 1, "b")
        self.refused("positive integer", "HGETDEL", "h", "FIELDS", 0, "b")
        self.refused("must match", "HGETDEL", "h", "FIELDS", 2, "b")
        self.assertEqual(self.client.call("HGETDEL", "h", "fields", 1, "b"), [b"2"])
        self.assertEqual(self.client.call("EXISTS", "h"), 0)
        self.assertEqual(self.client.call("HGETDEL", "h", "FIELDS", 1, "b"), [None])

    def test_a_cursor_is_valid_on_every_node_while_the_hash_changes(self):
        fill(self.client, "h", 3000)
        seen, cursor, calls = set(), b"0", 0
        while calls == 0 or cursor != b"0":
            client = self.clients[calls % 3]
            cursor, fields = client.call("HSCAN", "h", cursor, "COUNT", 100, "NOVALUES")
            seen.update(fields)
            client.call("HSET", "h", f"new:{calls}", "v")
            client.call("HDEL", "h", 2999 - calls)
            calls += 1
        self.assertGreater(calls, 20)
        self.assertLessEqual({b"%d" % field for field in range(3000 - calls)}, seen)
        self.assertNotIn(b"v", seen)

    def test_a_scan_returns_large_values_a_few_at_a_time(self):
        for field in range(4):
            self.client.call("HSET", "h", field, "x" * (1 << 20))
        cursor, words = self.client.call("HSCAN", "h", 0)
        self.assertEqual(len(words), 2)
        self.assertNotEqual(cursor, b"0")

    def test_long_replies_come_from_one_snapshot(self):
        fill(self.client, "h", 10_000, 0)
        done = threading.Event()

        def write():
            value = 0
            while not done.is_set():
                value += 1
                self.clients[1].call("HSET", "h", *(w for f in range(50) for w in (f, value)))

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)
        for _ in range(3):
            alone = self.client.call("HGETALL", "h")
            logged = self.transaction(self.client, ("HGETALL", "h"), ("INCR", "n"))[0]
            for reply in (alone, logged):
                fields = dict(zip(reply[::2], reply[1::2]))
                self.assertEqual(len(fields), 10_000)
                self.assertEqual(len({fields[b"%d" % field] for field in range(50)}), 1)
        done.set()

    def test_reads_in_a_multi_see_each_step_of_a_large_hash(self):
        for client in self.clients:
            fill(client, "h", 6000)
            replies = self.transaction(
                client, ("HLEN", "h"), ("HSET", "h", "new", 1), ("HVALS", "h"),
                ("HINCRBY", "h", "new", 1), ("HGET", "h", "new"), ("TYPE", "h"), ("DEL", "h"),
                ("HLEN", "h"))
            self.assertEqual(collections.Counter(replies.pop(2)), {b"v": 6000, b"1": 1})
            self.assertEqual(replies, [6000, 1, 2, b"2", b"hash", 1, 0])

    def test_multis_from_all_nodes_read_their_own_increments(self):
        fill(self.client, "h", 1000)
        results = []

        def count(client):
            for _ in range(30):
                results.append(self.transaction(client, ("HINCRBY", "h", "n", 1),
                                                ("HGET", "h", "n")))

        threads = [threading.Thread(target=count, args=(client,)) for client in self.clients]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(sorted(results), [[n, b"%d" % n] for n in range(1, 91)])

    def test_random_fields_are_distinct_across_slices_and_evenly_spread(self):
        fill(self.client, "large", 6000)
        self.assertEqual(len(set(self.client.call("HRANDFIELD", "large", 5999))), 5999)
        fill(self.client, "small", 3)
        picks = self.client.call_all([("HRANDFIELD", "small", 2)] * 1200)
        counts = collections.Counter(map(tuple, picks))
        self.assertEqual(len(counts), 6)
        self.assertGreater(min(counts.values()), 100)  # 200 are expected; 7 standard deviations

    def test_a_reply_beyond_the_limit_is_refused(self):
        self.client.call("HSET", "h", "f", "x" * (1 << 20))
        self.refused("larger than 67108864 bytes", "HRANDFIELD", "h", -2 ** 40, "WITHVALUES")

    def test_rename_and_move_take_a_hash_that_is_larger_than_a_transaction(self):
        for field in range(3):
            self.client.call("HSET", "h", field, "x" * (12 << 20))
        self.client.call("EXPIRE", "h", 1000)
        self.assertEqual(self.client.call("RENAME", "h", "g"), b"OK")
        self.assertEqual(self.client.call("MOVE", "g", "other"), 1)
        self.assertEqual(self.client.call("DBSIZE"), 0)
        for client in self.clients:
            client.call("SELECT", "other")
            self.assertEqual(client.call("HSTRLEN", "g", 2), 12 << 20)
            self.assertIn(client.call("TTL", "g"), range(900, 1001))
        self.assertGreater(self.client.call("MEMORY", "USAGE", "g"), 36 << 20)

    def test_a_copy_is_independent_of_its_source(self):
        fill(self.client, "h", 5000)
        self.assertEqual(self.client.call("COPY", "h", "copy"), 1)
        self.client.call("HDEL", "h", 0)
        self.assertEqual([self.clients[1].call("HLEN", key) for key in ("h", "copy")], [4999, 5000])

    def test_a_hash_expires_and_starts_anew(self):
        fill(self.client, "h", 1000)
        self.client.call("PEXPIRE", "h", 1)
        nodes.wait_until(lambda: self.clients[1].call("HLEN", "h") == 0, "it expires")
        self.assertEqual(self.client.call("HSET", "h", 0, "v"), 1)
        self.assertEqual(self.client.call("TTL", "h"), -1)

    def test_watch_sees_an_edit_from_another_node(self):
        fill(self.client, "h", 1000)
        for edit, expected in ((("HDEL", "h", "absent"), [1]), (("HDEL", "h", 0), None)):
            self.client.call("WATCH", "h")
            self.clients[1].call(*edit)
            self.assertEqual(self.transaction(self.client, ("INCR", "n")), expected)

    def test_a_watch_hears_edited_without_a_value(self):
        self.client.call("RAM.WATCH", "h")
        fill(self.clients[1], "h", 1000)
        self.clients[1].call("DEL", "h")
        self.assertEqual([self.client.reply()[2][1:] for _ in range(2)],
                         [[b"edited", b"0", b"h"], [b"erased", b"0", b"h"]])

    def test_an_edit_invalidates_a_cached_hash(self):
        listener = self.enterContext(self.cluster[0].connect())
        self.client.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        for read in (("HGET", "h", "f"), ("HGETALL", "h")):
            self.client.call(*read)
            self.clients[1].call("HINCRBY", "h", "f", 1)
            self.assertEqual(listener.reply(), [b"message", b"__redis__:invalidate", [b"h"]])

    def test_ram_commands(self):
        for client in self.clients:
            self.assertEqual(client.call("RAM.ONCE", "hash token", "HINCRBY", "h", "f", 5), 5)
        self.refused("WRONGTYPE", "RAM.ONCE", "float token", "INCRBYFLOAT", "h", 1)
        self.refused("WRONGTYPE", "RAM.GETREV", "h")
        self.assertIsNone(self.client.call("RAM.OWN", "h", "me", "NX"))
        self.assertIsNone(self.client.call("RAM.CAS", "h", 0, "text"))
        self.assertEqual(self.client.call("RAM.IN", "other", "HSET", "h", "f", 1), 1)
        self.assertEqual(self.client.call("OBJECT", "ENCODING", "h"), b"listpack")
        self.client.call("SET", "text", 1)
        self.assertEqual(self.client.call("SCAN", 0, "TYPE", "hash"), [b"0", [b"h"]])

    def test_acl_categories_and_key_rights(self):
        self.client.call("ACL", "SETUSER", "reader", "on", "nopass", "%R~h*", "+@hash")
        self.client.call("AUTH", "reader", "x")
        self.assertEqual(self.client.call("HGETALL", "h"), [])
        self.refused("NOPERM", "HSET", "h", "f", 1)
        self.refused("NOPERM", "HGET", "other", "f")
        self.refused("NOPERM", "GET", "h")


class FullMemory(unittest.TestCase):
    def setUp(self):
        node, = self.enterContext(nodes.Nodes()).cluster(1, ["--max-memory", "4MiB"])
        self.client = self.enterContext(node.connect())

    def until_full(self, command):
        """Returns how many of the commands were admitted."""
        for count in range(100):
            try:
                self.client.call(*command(count))
            except (resp.CommandError, resp.NotApplied) as error:
                self.assertIn("OOM", str(error))
                return count
        self.fail("the memory limit was never reached")

    def test_a_full_node_can_be_drained(self):
        value = "x" * 100_000
        count = self.until_full(lambda field: ("HSET", "h", field, value))
        self.assertIn(count, range(25, 45))
        self.assertEqual(self.client.call("RENAME", "h", "g"), b"OK")
        self.assertEqual(self.client.call("HDEL", "g", *range(10)), 10)
        self.assertEqual(self.client.call("HSET", "g", "again", value), 1)

    def test_a_condition_on_a_key_that_an_edit_creates_or_empties_hides_no_growth(self):
        self.client.call("RPUSH", "source", *range(200))
        self.client.call("RPUSH", "single", 1)
        large = "x" * (5 << 20)
        for edit, put in ((("RPOPLPUSH", "source", "new"), ("SET", "new", large, "XX")),
                          (("LPOP", "single"), ("SET", "single", large, "NX"))):
            for command in (("MULTI",), edit, put):
                self.client.call(*command)
            self.assertRaisesRegex(resp.NotApplied, "OOM", self.client.call, "EXEC")

    def test_a_renamed_value_does_not_count_as_freed(self):
        script = "redis.call('RENAME', 'a', ARGV[1]) redis.call('SET', 'a', ARGV[2])"
        value = "x" * 200_000
        self.client.call("SET", "a", value)
        self.assertLess(self.until_full(lambda key: ("EVAL", script, 0, key, value)), 25)


if __name__ == "__main__":
    unittest.main()
