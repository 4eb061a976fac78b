"""The limits of docs/reference/limits.md: a refusal that Redis would not give names its limit."""

import re
import unittest

import newer_servers
import support
from support import nodes

MIB = 1 << 20
VALUE = 16 * MIB
BITS = 8 * VALUE
REDIS_BITS = 8 * 512 * MIB
NAME = "n" * 65_536
TABLES = 65_536
BIT_LIMIT = ("ERR bit offset is not an integer or out of range: a value may have at most 16 MiB "
             f"({BITS} bits)")
VALUE_LIMIT = f"ERR string exceeds maximum allowed size ({VALUE} bytes)"
TRANSACTION = 32 * MIB - 4096


def script(source, *arguments):
    return ("EVAL", source, 0, *arguments)


def text_of_size(size):
    """A Lua expression."""
    return f"string.rep('x', {size})"


def library(functions):
    return ("FUNCTION", "LOAD", f"#!lua name=l\n{functions}")


FULL = ("SETRANGE", "full", VALUE - 1, "x")
CALL = "return redis.call(unpack(ARGV))"

# Commands, of which the last is refused, and what its error must contain.
REFUSALS = [
    ([("SETBIT", "k", BITS, 1)], BIT_LIMIT),
    ([("SETBIT", "k", REDIS_BITS - 1, 0)], BIT_LIMIT),
    ([script(CALL, "SETBIT", "k", BITS, 1)], BIT_LIMIT),
    ([("MULTI",), ("SETBIT", "k", BITS, 1), ("EXEC",)], BIT_LIMIT),
    ([("BITFIELD", "k", "SET", "u1", BITS, 1)], BIT_LIMIT),
    ([("BITFIELD", "k", "GET", "u8", 0, "INCRBY", "u8", BITS - 7, 1)], BIT_LIMIT),
    ([("BITFIELD", "k", "SET", "u8", f"#{VALUE}", 1)], BIT_LIMIT),
    ([("SETRANGE", "k", VALUE, "x")], VALUE_LIMIT),
    ([FULL, ("APPEND", "full", "x")], VALUE_LIMIT),
    ([script(f"redis.call('SET', 'k', {text_of_size(VALUE + 1)})")], f"a value {VALUE}"),
    ([script(f"redis.call('HSET', 'k', {text_of_size(VALUE + 1)}, 'v')")], f"a value {VALUE}"),
    ([script(f"redis.call('RPUSH', 'k', {text_of_size(VALUE + 1)})")], f"a value {VALUE}"),
    ([script(f"redis.call('XADD', 'k', '*', 'f', {text_of_size(VALUE)})")], f"most {VALUE} bytes"),
    ([("SET", NAME, "v")], "at most 65535 bytes"),
    ([("MGET", "k", NAME)], "at most 65535 bytes"),
    ([script("redis.call('SET', ARGV[1], 'v')", NAME)], "a key 65535"),
    ([("RAM.OWN", NAME[1:], "v")], "65533"),
    ([("RAM.ONCE", NAME, "INCR", "k")], "at most 65535 bytes"),
    ([("SET", "k", NAME), *[("RAM.ONCE", "token", "GETDEL", "k")] * 2], "at most 65536 bytes"),
    ([("SELECT", NAME[:256])], "255"),
    ([("RAM.IN", NAME[:256], "SET", "k", "v")], "255"),
    ([("RAM.CREATE", NAME[:256], "ORDERED")], "255"),
    ([("SET", "k", "v"), ("MOVE", "k", NAME[:256])], "255"),
    ([("SET", "k", "v"), ("COPY", "k", "c", "DB", NAME[:256])], "255"),
    ([("XGROUP", "CREATE", "k", NAME, 0, "MKSTREAM")], "at most 65535 bytes"),
    ([("XREADGROUP", "GROUP", "g", NAME, "STREAMS", "k", ">")], "at most 65535 bytes"),
    ([FULL, ("MGET", *["full"] * 5)], f"larger than {64 * MIB} bytes"),
    ([("SADD", "k", NAME), ("SRANDMEMBER", "k", -2_000)], f"larger than {64 * MIB} bytes"),
    ([("SADD", "k", "m"), ("SRANDMEMBER", "k", -10**9)], f"larger than {64 * MIB} bytes"),
    ([("HSET", "k", "f", "v"), ("HRANDFIELD", "k", -10**9)], f"larger than {64 * MIB} bytes"),
    ([("ZADD", "k", 1, "m"), ("ZRANDMEMBER", "k", -10**9)], f"larger than {64 * MIB} bytes"),
    ([*[("RPUSH", "k", "x" * 11 * MIB)] * 3, ("LPOP", "k", 3)], f"more than {TRANSACTION} bytes"),
    ([("ZADD", "k", *[word for i in range(175_000) for word in (0, i)])], "more than 1048576"),
    ([("BLPOP", *range(10_001), 1)], "at most 10000"),
    ([("XREAD", "BLOCK", 1_000, "STREAMS", *range(10_001), *"$" * 10_001)], "at most 10000"),
    ([("RAM.CREATE", "o", "ORDERED"), ("SELECT", "o"),
      ("MSET", *[word for i in range(10_001) for word in (i, i)]), ("RAM.DELRANGE", "-", "+")],
     "more than 10000"),
    ([script(f"local x = {text_of_size(12 * MIB)} for i = 1, 3 do redis.call('SET', i, x) end")],
     f"{TRANSACTION} bytes"),
    ([script(f"return #{text_of_size(129 * MIB)}")], "128 MiB"),
    ([script("string.find(string.rep('x', 5001), string.rep('x?', 5001))")], "at most 5000 levels"),
    ([library(f"redis.register_function('{NAME}', function() end)")], "at most 65535 bytes"),
    ([library(f"redis.register_function('{NAME * 17}', function() end)")], "1 MiB"),
    ([("PUBLISH", NAME, "m")], "65535"),
    ([("SUBSCRIBE", NAME)], "65535"),
    ([("PSUBSCRIBE", NAME[:257])], "256"),
    ([("RAM.WATCH", NAME)], "65535"),
    ([("CLIENT", "SETNAME", NAME[:256])], "255 bytes"),
    ([("CLIENT", "SETINFO", "LIB-NAME", NAME[:256])], "255 bytes"),
    ([("ACL", "SETUSER", NAME[:256])], "at most 255 bytes"),
    ([("ACL", "SETUSER", "u", *[f"~{i}" for i in range(1_025)])], "at most 1024 rules"),
    ([("ACL", "SETUSER", "u", "~" + NAME)], "65536"),
    ([("CONFIG", "SET", "notify-keyspace-events", "K" * 257)], "at most 256 bytes"),
]

# The start of a request, after which the connection closes.
PROTOCOL_REFUSALS = [
    (b"*2147483648\r\n", "invalid multibulk length: at most 1048576 arguments"),
    (b"*2\r\n$4\r\nECHO\r\n$%d\r\n" % (512 * MIB + 1),
     f"invalid bulk length: at most {VALUE} bytes"),
]

WAYS_TO_TRIM = {
    "MAXLEN": lambda _, fields: [("XADD", "s", "MAXLEN", "~", 5, "*", *fields)],
    "MINID": lambda n, fields: [("XADD", "s", "MINID", "~", max(n - 4, 0), n, *fields)],
    "XTRIM": lambda _, fields: [("MULTI",), ("XADD", "s", "*", *fields),
                                ("XTRIM", "s", "MAXLEN", "~", 5, "LIMIT", 100), ("EXEC",)],
    "script": lambda _, fields: [script(CALL, "XADD", "s", "MAXLEN", "~", 5, "*", *fields)]}


class OneNode(unittest.TestCase):
    def setUp(self):
        self.started = self.enterContext(nodes.Nodes())
        self.node, = self.started.cluster(1)
        self.raw = self.enterContext(support.Raw(self.node.client_port))

    def start_redis(self, program=None):
        redis = support.RedisServer(self.started.directory, program)
        self.addCleanup(redis.stop)
        return self.enterContext(support.Raw(redis.port))


class Refusals(OneNode):
    def test_each_names_its_limit(self):
        for commands, limit in REFUSALS:
            with self.subTest(str(commands[-1])[:80]), support.Raw(self.node.client_port) as raw:
                raw.ask("FLUSHALL")
                *_, last = (raw.ask(*command) for command in commands)
                self.assertRegex(last[:500].decode(), rf"(?m)^-(?=ERR ).*{re.escape(limit)}")

    def test_each_protocol_error_names_its_limit(self):
        for request, limit in PROTOCOL_REFUSALS:
            with self.subTest(request), support.Raw(self.node.client_port) as raw:
                raw.send(request)
                self.assertEqual(raw.rest().decode(), f"-ERR Protocol error: {limit}\r\n")

    def test_an_oversized_request_is_skipped_and_the_pipeline_goes_on(self):
        def set_head(size):
            return b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % size

        peak = self.node.memory("VmHWM")
        for head, piece, count, limit in (
                (set_head(512 * MIB), b"x" * MIB, 512, b"a value is at most %d" % VALUE),
                (b"*4\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$1\r\n0\r\n$%d\r\n" % (64 * MIB), b"x" * MIB,
                 64, b"a request is at most %d" % (64 * MIB)),
                (b"*1048577\r\n$3\r\nDEL", b"\r\n$1\r\nk" * 1024, 1024, b"at most 1048576 arg")):
            self.raw.send(support.encode("SET", "k", "old") + head)
            for _ in range(count):
                self.raw.send(piece)
            self.raw.send(b"\r\n" + support.encode("GET", "k"))
            self.assertEqual(self.raw.reply(), b"+OK\r\n")
            self.assertRegex(self.raw.reply(), b"^-ERR .*" + limit)
            self.assertEqual(self.raw.reply(), b"$3\r\nold\r\n")
        if not nodes.sanitizer():
            self.assertLess(self.node.memory("VmHWM"), peak + 32 * MIB)

    def test_a_payload_of_redis_is_refused_with_the_limit_that_it_exceeds(self):
        redis = self.start_redis()
        long = "x" * (VALUE + 1)
        for command, limit in ((("SET", "k", long), VALUE), (("RPUSH", "k", long), VALUE),
                               (("XADD", "k", "*", "f", long), VALUE),
                               (("XADD", "k", "*", *[long[:9 * MIB]] * 2), VALUE),
                               (("XGROUP", "CREATE", "k", NAME, 0, "MKSTREAM"), 65_535)):
            with self.subTest(command[0]):
                redis.ask("DEL", "k")
                redis.ask(*command)
                payload = redis.ask("DUMP", "k").split(b"\r\n", 1)[1][:-2]
                self.assertRegex(self.raw.ask("RESTORE", "k", 0, payload), b"^-ERR .*%d" % limit)

    def test_what_redis_refuses_too_has_its_text_and_the_last_bit_can_be_set(self):
        redis = self.start_redis()
        for command in (("SETBIT", "k", REDIS_BITS, 1), ("SETBIT", "k", -1, 1),
                        ("SETBIT", "k", "x", 1), ("SETBIT", "k", BITS, 2),
                        ("GETBIT", "k", REDIS_BITS), ("GETBIT", "k", REDIS_BITS - 1),
                        ("BITFIELD", "k", "SET", "u8", REDIS_BITS, 1),
                        ("BITFIELD", "k", "SET", "u8", BITS, 1, "GET", "u64", 0),
                        ("BITFIELD_RO", "k", "SET", "u8", BITS, 1),
                        ("SETBIT", "k", BITS - 1, 1),
                        ("BITFIELD", "k", "SET", "u8", BITS - 8, 1),
                        ("MSET", "a", "x" * 11_586, "b", "x" * 11_585), ("LCS", "a", "b")):
            self.assertEqual(self.raw.ask(*command), redis.ask(*command), command[:1])

    def test_lcs_compares_all_that_is_within_its_limit(self):
        self.raw.ask("MSET", "a", "x" * 11_585, "b", "x" * 8_192, "c", "x" * 16_384)
        self.assertEqual(self.raw.ask("LCS", "a", "a", "LEN"), b":11585\r\n")
        self.assertEqual(self.raw.ask("LCS", "b", "c", "LEN"), b":8192\r\n")
        redis = self.start_redis()
        for each in self.raw, redis:
            each.ask("MSET", "long", "a0b1c2d3e4f5" + "-" * 2 * MIB + "g6h7i8j", "short",
                     "0a1b23cde45fg67hi8j")
        for words in ("LCS", "long", "short", "IDX"), ("LCS", "short", "long"):
            self.assertEqual(self.raw.ask(*words), redis.ask(*words))


class ApproximateTrimming(OneNode):
    @staticmethod
    def longest(raw, size, add):
        """The highest length of a stream while `add(number, fields)` adds 130 entries."""
        raw.ask("DEL", "s")
        lengths = []
        for number in range(1, 131):
            for command in add(number, ("frame", "x" * size)):
                raw.ask(*command)
            lengths.append(int(raw.ask("XLEN", "s")[1:]))
        return max(lengths)

    def test_a_stream_gets_as_long_as_in_valkey(self):
        valkey = self.start_redis(newer_servers.required("valkey9"))
        for size in 10, 200, 5_000, 100_000:
            expected = self.longest(valkey, size, WAYS_TO_TRIM["MAXLEN"])
            for name, add in WAYS_TO_TRIM.items():
                self.assertEqual(self.longest(self.raw, size, add), expected, (name, size))

    def test_the_entries_that_would_stay_decide_and_a_limit_holds(self):
        for wrap in tuple, lambda words: script(CALL, *words):
            self.raw.ask("DEL", "s")
            for number in range(1, 151):
                self.raw.ask("XADD", "s", number, "f", "x" * (5_000 if 110 < number < 121 else 1))
            for words, removed in ((("MAXLEN", "~", 40), 100), (("MINID", "~", 111), 0),
                                   (("MINID", "~", 112), 11), (("MAXLEN", "~", 0, "LIMIT", 3), 3),
                                   (("MINID", "~", 150, "LIMIT", 6), 6), (("MAXLEN", "~", 1), 0)):
                self.assertEqual(self.raw.ask(*wrap(("XTRIM", "s", *words))), b":%d\r\n" % removed)
            self.assertEqual(self.raw.ask("XLEN", "s"), b":30\r\n")


class Tables(OneNode):
    def test_at_the_limit_ram_still_has_its_own_tables_and_a_dump_restores_whole(self):
        with self.node.connect() as client:
            for first in range(0, TABLES, 1_024):
                client.call_all([("RAM.IN", table, "SET", "k", "v")
                                 for table in range(first, first + 1_024)])
            for command in (("ACL", "SETUSER", "u"), ("SCRIPT", "LOAD", "return 1"),
                            ("RAM.ONCE", "token", "SET", "k", "w"), ("RAM.OWN", "own", "v"),
                            ("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"),
                            ("RAM.CREATE", "ordered", "ORDERED")):
                client.call(*command)
        self.assertIn(b"-ERR the cluster has 65536 tables",
                      self.raw.ask("RAM.IN", "one more", "SET", "k", "v"))
        dump = str(self.started.directory / "all.ram")
        support.run(nodes.BINARY, "dump", f"127.0.0.1:{self.node.client_port}", "-o", dump)
        with nodes.Nodes() as others:
            other, = others.cluster(1)
            support.run(nodes.BINARY, "load", dump, f"127.0.0.1:{other.client_port}", "--users")
            restored = {nodes.resp.as_map(table)["name"] for table in other.ask("RAM.TABLES")}
        self.assertFalse(set(map(str, range(TABLES))) - restored)


if __name__ == "__main__":
    unittest.main(verbosity=2)
