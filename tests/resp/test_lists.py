"""What the comparison with redis-server does not reach: long lists, and the ACL rules of SORT."""

import contextlib
import unittest

from support import Raw, nodes

LONG = 270_000  # more than one transaction may search


class Lists(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.nodes = stack.enter_context(nodes.Nodes()).cluster(2)
        cls.client = stack.enter_context(cls.nodes[0].connect())
        for first in range(0, LONG, 10_000):
            cls.client.call("RPUSH", "long", *(i % 100_000 for i in range(first, first + 10_000)))

    def tearDown(self):
        self.assertEqual(len({one["digest"] for one in nodes.wait_equal_digests(self.nodes)}), 1)

    def test_searches_work_in_a_pipeline_in_multi_and_in_a_script(self):
        commands = [("RPUSH", "long", "last"), ("LINSERT", "long", "BEFORE", "last", "new"),
                    ("LINDEX", "long", -2), ("LREM", "long", 0, "new"), ("LREM", "long", 1, "last")]
        replies = [LONG + 1, LONG + 2, b"new", 1, 1]
        self.assertEqual(self.client.call_all(commands), replies)
        self.assertEqual(self.client.call_all([("MULTI",), *commands, ("EXEC",)])[-1], replies)
        optimistic = [("MULTI",), ("INCRBYFLOAT", "float", 1), *commands, ("EXEC",)]
        self.assertEqual(self.client.call_all(optimistic)[-1], [b"1", *replies])
        self.assertEqual(self.client.call("RAM.ONCE", "search", "LREM", "long", 1, "absent"), 0)
        script = "return redis.call(unpack(ARGV))"
        self.assertEqual([self.client.call("EVAL", script, 0, *one) for one in commands], replies)

    def test_a_transaction_beyond_the_limits_applies_nothing(self):
        too_many = ("LPOP", "long", LONG - 1)
        with Raw(self.nodes[0].client_port) as raw:
            for last in (too_many, ("RAM.ONCE", "pop", *too_many), ("RAM.IN", 0, *too_many)):
                with self.subTest(last[0]):
                    for command in (("MULTI",), ("SET", "done", 1), last):
                        raw.ask(*command)
                    self.assertRegex(raw.ask("EXEC"), rb"^-ERR .* elements")
            script = "redis.call('SET', 'done', 1) redis.pcall(unpack(ARGV))"
            self.assertRegex(raw.ask("EVAL", script, 0, *too_many), rb"^-ERR .*nothing was applied")
        self.assertEqual(self.client.call("EXISTS", "done"), 0)
        self.assertEqual(self.client.call("LLEN", "long"), LONG)

    def test_a_transaction_that_copies_too_many_strings_applies_nothing(self):
        size = 12 << 20
        keys = ("big1", "big2", "big3")
        self.addCleanup(self.client.call, "DEL", *keys)
        with Raw(self.nodes[0].client_port) as raw:
            def refused(*commands):
                for command in (("MULTI",), ("SET", "done", 1), *commands):
                    raw.ask(*command)
                self.assertRegex(raw.ask("EXEC"), rb"^-ERR .*nothing was applied")
                self.assertEqual(self.client.call("EXISTS", "done"), 0)

            refused(*(("SETRANGE", key, size, "x") for key in keys))
            for key in keys:
                raw.ask("SET", key, b"x" * size)
            refused(*(("APPEND", key, "x") for key in keys))
            refused(*(("RENAME", key, "moved") for key in keys))
            script = ("redis.call('SET', 'done', 1) "
                      "for _, key in ipairs(KEYS) do redis.pcall('APPEND', key, 'x') end")
            self.assertRegex(raw.ask("EVAL", script, 3, *keys), rb"^-ERR .*nothing was applied")
            self.assertEqual(self.client.call("EXISTS", "done"), 0)
            # This limit is that of one command.
            script = "return redis.pcall('SET', string.rep('k', 65536), 1).err and 'caught'"
            self.assertEqual(raw.ask("EVAL", script, 0), b"$6\r\ncaught\r\n")

    def test_many_searches_in_a_pipeline_all_succeed(self):
        self.client.call("RPUSH", "medium", *range(100_000))
        self.assertEqual(self.client.call_all([("LREM", "medium", 0, "no")] * 24), [0] * 24)

    def test_long_reads_continue_over_slices(self):
        self.assertEqual(self.client.call("LPOS", "long", 5, "COUNT", 0, "RANK", 2),
                         [100_005, 200_005])
        self.assertEqual(self.client.call("LPOS", "long", 5, "RANK", -2), 100_005)
        self.assertIsNone(self.client.call("LPOS", "long", 5, "RANK", 2, "MAXLEN", 100_005))
        self.assertEqual(self.client.call("LRANGE", "long", 10, 20_009),
                         [b"%d" % i for i in range(10, 20_010)])
        self.assertEqual(self.client.call("SORT_RO", "long", "DESC", "LIMIT", 1, 2),
                         [b"99999", b"99998"])

    def test_a_range_has_elements_of_every_length(self):
        few = [b"x" * length for length in (0, 9, 10, 63, 64, 99, 100, 128)]
        many = [bytes(range(length % 130)) for length in range(400)] + [b"y" * 99] * 100
        for key, elements in (("few", few), ("many", many)):
            self.client.call("RPUSH", key, *elements)
            self.assertEqual(self.client.call("LRANGE", key, 0, -1), elements)
            self.assertEqual(self.client.call("LRANGE", key, 2, -2), elements[2:-1])

    def test_the_largest_element_can_be_moved_and_popped(self):
        largest = b"x" * (16 << 20)
        self.client.call("RPUSH", "from", largest)
        self.assertTrue(self.client.call("LMOVE", "from", "to", "LEFT", "LEFT") == largest)
        self.assertTrue(self.client.call("BLPOP", "to", 0) == [b"to", largest])

    def test_sort_reads_numbers_as_strtod_does(self):
        self.client.call("RPUSH", "numbers", "1e1", "-2.5", "", "2")
        self.assertEqual(self.client.call("SORT", "numbers"), [b"-2.5", b"", b"2", b"1e1"])

    def test_sort_reaches_no_key_that_the_user_may_not(self):
        self.client.call("ACL", "SETUSER", "narrow", "on", ">secret", "~mine*", "+@all")
        self.client.call("RPUSH", "mine", 2, 1)
        with self.nodes[0].connect() as client:
            client.call("AUTH", "narrow", "secret")
            self.assertEqual(client.call("SORT", "mine", "BY", "nosort", "GET", "#"), [b"2", b"1"])
            for options in (("BY", "other*"), ("GET", "other*"), ("STORE", "other"),
                            ("STORE", "mine2", "STORE", "other")):
                with self.subTest(options), self.assertRaises(nodes.resp.CommandError):
                    client.call("SORT", "mine", *options)
        self.assertEqual(self.client.call("EXISTS", "other"), 0)


if __name__ == "__main__":
    unittest.main()
