"""Sets and sorted sets on three nodes: what test_generated.py cannot compare with Redis."""

import itertools
import unittest

from support import Raw, nodes

CommandError = nodes.resp.CommandError


def members(numbers):
    return [b"member:%d" % number for number in numbers]


def scored(numbers):
    return [word for number in numbers for word in (number, b"member:%d" % number)]


class Sets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        processes = cls.enterClassContext(nodes.Nodes())
        cls.cluster = processes.cluster(3)
        cls.clients = [cls.enterClassContext(node.connect()) for node in cls.cluster]

    def setUp(self):
        self.call = self.clients[0].call
        self.call("FLUSHALL")

    def tearDown(self):
        digests = nodes.wait_equal_digests(self.cluster)
        self.assertEqual(digests, digests[:1] * 3)

    def scan(self, command, key, between):
        """Asks another node for each page."""
        cursor, found = 0, []
        for pages, client in enumerate(itertools.cycle(self.clients)):
            cursor, page = client.call(command, key, cursor, "COUNT", 40)
            found += page
            if cursor == b"0":
                self.assertGreater(pages, 10)
                return found
            between(pages)

    def test_sscan_moves_between_nodes_while_the_set_changes(self):
        self.call("SADD", "s", *members(range(3000)))

        def change(page):
            self.call("SREM", "s", *members(range(1000 + 20 * page, 1020 + 20 * page)))
            self.call("SADD", "s", *members(range(-10 * page - 10, -10 * page)))
        self.assertLessEqual(set(members(range(1000))), set(self.scan("SSCAN", "s", change)))

    def test_zscan_finds_members_whose_scores_change_and_none_that_were_cut(self):
        self.call("ZADD", "z", *scored(range(5000)))
        self.assertEqual(self.call("ZREMRANGEBYRANK", "z", 1000, -1), 4000)

        def change(page):
            self.call("ZADD", "z", *[word for member in members(range(page % 9, 1000, 9))
                                     for word in (-page, member)])
        self.assertEqual(set(self.scan("ZSCAN", "z", change)[::2]), set(members(range(1000))))

    def test_members_of_a_large_cut_can_be_added_again(self):
        self.call("ZADD", "z", *scored(range(5000)))
        replies = self.clients[0].call_all([
            ("ZREMRANGEBYSCORE", "z", 10, "+inf"), ("ZSCORE", "z", "member:20"),
            ("ZADD", "z", "XX", 1, "member:20"), ("ZREM", "z", "member:21"),
            ("ZINCRBY", "z", 0.5, "member:22"), ("ZADD", "z", 23, "member:23")])
        self.assertEqual(replies, [4990, None, 0, 0, b"0.5", 1])
        for client in self.clients:
            self.assertEqual(client.call("ZMSCORE", "z", *members(range(21, 25))),
                             [None, b"0.5", b"23", None])

    def test_pops_are_random_and_all_nodes_remove_the_same(self):
        firsts = set()
        for client in self.clients * 4:
            self.call("DEL", "s")
            self.call("SADD", "s", *members(range(300)))
            popped = client.call("SPOP", "s", 5)
            firsts.add(popped[0])
            for other in self.clients:
                self.assertEqual(other.call("SMISMEMBER", "s", *popped), [0] * 5)
        self.assertGreater(len(firsts), 5)

    def test_combinations_that_take_many_turns(self):
        low, high = range(9000), range(4000, 13000)
        for key, numbers in (("low", low), ("high", high)):
            self.call("SADD", f"s:{key}", *members(numbers))
            self.call("ZADD", f"z:{key}", *scored(numbers))
        sums = sorted((n * ((n in low) - 3 * (n in high)), b"member:%d" % n) for n in range(13000))
        requests = [("SUNION", "s:low", "s:high"), ("SINTER", "s:low", "s:high"),
                    ("SDIFF", "s:low", "s:high"), ("SINTERCARD", 2, "s:low", "s:high"),
                    ("ZINTERCARD", 2, "z:low", "s:high", "LIMIT", 4999),
                    ("ZUNION", 2, "z:low", "z:high", "WEIGHTS", 1, -3)]
        call_all = self.clients[1].call_all
        transaction = [("MULTI",), ("SET", "a", 1), *requests, ("DEL", "z:low"), ("EXEC",)]
        for name, replies in (("pipelined", call_all(requests)),
                              ("in MULTI", call_all(transaction)[-1][1:-1])):
            with self.subTest(name):
                for reply, numbers in zip(replies, (range(13000), range(4000, 9000), range(4000))):
                    self.assertEqual(sorted(reply), sorted(members(numbers)))
                self.assertEqual(replies[3:], [5000, 4999, [member for _, member in sums]])

    def test_a_union_of_large_sets_is_stored_with_each_member_once(self):
        sets = {"a": range(3000), "b": range(2000, 9000), "c": range(0, 12000, 7), "small": [-1, 5]}
        for key, numbers in sets.items():
            self.call("SADD", key, *members(numbers))
        for keys in ("a", "a a", "c absent b a", "a small", "absent", "b c", "result a"):
            sets["result"] = {number for key in keys.split() for number in sets.get(key, ())}
            self.assertEqual(self.call("SUNIONSTORE", "result", *keys.split()), len(sets["result"]))
            self.assertCountEqual(self.call("SMEMBERS", "result"), members(sets["result"]))

    def test_a_result_beyond_one_transaction_is_stored(self):
        for key in range(5):
            self.call("SADD", key, bytes([key]) * (7 << 20))
        self.call("SADD", "result", "old")
        for words in (("SUNIONSTORE", "result"), ("ZUNIONSTORE", "result", 5)):
            self.assertEqual(self.call(*words, *range(5)), 5)
        self.assertEqual(self.call("ZRANK", "result", bytes([4]) * (7 << 20)), 4)
        self.assertIsNone(self.call("ZSCORE", "result", "old"))

    def test_a_negative_count_is_bounded_by_the_size_of_a_reply(self):
        self.call("SADD", "s", "x" * 100_000)
        self.call("ZADD", "z", 1, "x" * 100_000)
        for words in (("SRANDMEMBER", "s"), ("ZRANDMEMBER", "z")):
            for count in (-1000, -2 ** 61):
                with self.assertRaisesRegex(CommandError, "67108864 bytes"):
                    self.call(*words, count)

    def test_rank_with_score(self):
        self.call("ZADD", "z", 1, "a", 2.5, "b")
        with Raw(self.cluster[0].client_port) as raw:
            self.assertEqual(raw.ask("ZRANK", "z", "b", "WITHSCORE"), b"*2\r\n:1\r\n$3\r\n2.5\r\n")
            self.assertEqual(raw.ask("ZRANK", "z", "c", "WITHSCORE"), b"*-1\r\n")
            self.assertEqual(raw.ask("ZRANK", "z", "b", "WITHSCORES"), b"-ERR syntax error\r\n")
            raw.ask("HELLO", 3)
            self.assertEqual(raw.ask("ZREVRANK", "z", "b", "withscore"), b"*2\r\n:0\r\n,2.5\r\n")

    def test_negative_zero_is_stored_as_zero(self):
        for size in (1, 500):
            self.call("ZADD", size, *scored(range(1, size + 1)), "-0", "zero")
            self.call("ZUNIONSTORE", "copy", 1, size, "WEIGHTS", -1)
            for key in (size, "copy"):
                self.assertEqual(self.call("ZSCORE", key, "zero"), b"0")

    def test_spop_has_its_own_event(self):
        self.call("SADD", "s", "a")
        self.call("CONFIG", "SET", "notify-keyspace-events", "Ks")
        self.addCleanup(self.call, "CONFIG", "SET", "notify-keyspace-events", "")
        with self.cluster[1].connect() as listener:
            listener.call("SUBSCRIBE", "__keyspace@0__:s")
            self.call("SPOP", "s")
            self.assertEqual(listener.reply()[2], b"spop")


class FullMemory(unittest.TestCase):
    def test_sets_can_be_drained(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1, flags=("--max-memory", "64mb"))
        call = self.enterContext(node.connect()).call
        call("SADD", "s", *members(range(300)))
        call("ZADD", "z", *scored(range(300)))
        for size in (1 << 20, 1 << 14, 1 << 8):
            with self.assertRaisesRegex(nodes.resp.NotApplied, "^OOM"):
                for number in itertools.count():
                    call("SET", f"{size}:{number}", "x" * size)
        with self.assertRaisesRegex(nodes.resp.NotApplied, "^OOM"):
            call("SADD", "s", "x" * 100_000)
        self.assertEqual(call("SMOVE", "s", "other", "member:1"), 1)
        self.assertEqual(call("SREM", "s", "member:2"), 1)
        self.assertEqual(len(call("SPOP", "s", 3)), 3)
        self.assertEqual(call("ZREM", "z", "member:2"), 1)
        self.assertEqual(call("ZPOPMIN", "z"), [b"member:0", b"0"])
        self.assertEqual(call("ZREMRANGEBYRANK", "z", 0, 9), 10)


if __name__ == "__main__":
    unittest.main(verbosity=2)
