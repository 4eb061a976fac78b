"""The same commands to ram and to Redis 7.0, Redis 8 or Valkey 9: the replies must be the same
bytes, unless differences.py lists them.

Commands where ram differs on purpose are not asked here; test_transcripts.py has those.
"""

import os
import random
import re
import shlex
import time
import unittest

import differences
import support
from support import Raw

# A failure names the seed; RAM_SEED replays it.
SEED = int(os.environ.get("RAM_SEED", "1"))

# What tells a time, and its unit in milliseconds. The two are not asked at once, so they may differ
# by what a busy machine takes; times that are given differ by more.
TIMES = {"TTL": 1000, "EXPIRETIME": 1000, "PTTL": 1, "PEXPIRETIME": 1}
SLACK_MS = 60_000


def sealed(body, version):
    """A payload of DUMP: the value, the RDB version, and the CRC-64 of both."""
    body += version.to_bytes(2, "little")
    crc = 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return body + crc.to_bytes(8, "little")


def with_older_payloads(reply):
    """A server dumps with its own version, and ram with 9, so that Redis 6 can restore it."""
    for bulk in re.finditer(rb"\$(\d+)\r\n(?=\x00)", reply):
        payload = reply[bulk.end():bulk.end() + int(bulk[1])]
        version = int.from_bytes(payload[-10:-8], "little")
        if version > 9 and payload == sealed(payload[:-10], version):
            reply = reply.replace(payload, sealed(payload[:-10], 9))
    return reply


# Redis has key specs of the type "unknown" for their patterns and for STORE.
SORT_COMMANDS = {b"sort", b"sort_ro"}


class Differential(unittest.TestCase):
    peer = differences.REDIS_7

    @classmethod
    def setUpClass(cls):
        cls.redis = differences.start_peer(cls)
        nodes = cls.enterClassContext(support.nodes.Nodes())
        (cls.node,) = nodes.cluster(1)

    def setUp(self):
        self.theirs = self.enterContext(Raw(self.redis.port))
        self.ours = self.enterContext(Raw(self.node.client_port))
        self.same("FLUSHALL")

    def same(self, *words):
        self.check(words, self.ours.ask(*words), self.theirs.ask(*words))

    def check(self, words, ours, theirs):
        unit = TIMES.get(str(words[0]).upper())
        if unit and ours.startswith(b":") and theirs.startswith(b":") and int(theirs[1:]) > 0:
            self.assertLess(abs(int(ours[1:]) - int(theirs[1:])) * unit, SLACK_MS,
                            f"{words}, RAM_SEED={SEED}")
        elif ours != theirs and not differences.find(self.peer, words, ours, theirs):
            self.assertEqual(ours, with_older_payloads(theirs), f"{words}, RAM_SEED={SEED}")

    def test_edges(self):
        long = "x" * 200
        for line in (
                "PING", "PING a", "PING a b", "ECHO a", "ECHO", "GET a", "SET a 1", "GET a",
                "SET a 2 NX", "SET b 2 XX", "SET a 3 GET", "SET c 3 GET", "SET a 4 XX GET",
                "SET d 4 XX GET", "SET a 5 NX GET", "SET e 5 NX GET", "SET a 1 NX XX", "SET a 1 q",
                "SETNX a 1", "SETNX f 1", "GETSET a 9", "GETSET g 9", "GETDEL a", "GETDEL a",
                "MSET a 1 b", "MSET a 1 b 2", "MGET a nothing b", "MSETNX a 1 z 2",
                "MSETNX y 1 z 2",
                "MSETNX y 1 z", "STRLEN a", "STRLEN nothing", "APPEND a xyz", "APPEND new xyz",
                "INCR n", "INCR n", "DECR n", "INCRBY n 10", "DECRBY n -10", "INCRBY n 1.0",
                "INCRBY n 99999999999999999999", "INCRBY n 9223372036854775807", "INCR n",
                "SET n 9223372036854775807", "INCR n", "SET n -9223372036854775808", "DECR n",
                "DECRBY n 1", "DECRBY n -9223372036854775808", "SET n 007", "INCR n", "SET n -0",
                "INCR n", "SET n ''", "INCR n", "SET n ' 1'", "INCR n", "SET n +1", "INCR n",
                "SET n 1e3", "INCR n", "DEL a nothing b a", "UNLINK c d", "EXISTS e e nothing",
                "TYPE e", "TYPE nothing", "DBSIZE", "KEYS nothing*", "SCAN x",
                "SCAN 1x", "SCAN 0x1", "SCAN ' 1'", "SCAN '1 '", "SCAN -", "SCAN +-1",
                "SCAN -1 MATCH nothing", "SCAN 18446744073709551615 MATCH nothing",
                "SCAN 18446744073709551616", "SCAN 00 MATCH nothing",
                "SCAN +0 MATCH nothing", "SCAN -0 MATCH nothing", "SCAN '' MATCH nothing",
                "SCAN 0 COUNT 0",
                "SCAN 0 COUNT x", "SCAN 0 MATCH", "SCAN 0 FOO 1", "FLUSHDB", "DBSIZE",
                "FLUSHALL ASYNC", "FLUSHALL SYNC", "FLUSHALL x", "GET", "GET a b", "SET a", "MGET",
                "DEL", "INCR", "SELECT", "NOSUCH", "NOSUCH a b c", f"NOSUCH {long} {long}",
                "CLIENT", "CLIENT GETNAME", "CLIENT SETNAME me", "CLIENT GETNAME",
                "CLIENT SETNAME 'a b'", "CLIENT NO-EVICT ON", "CLIENT NO-EVICT x",
                "CLIENT KILL ID 0", "CLIENT KILL ID -1", "CLIENT LIST ID 0", "CLIENT LIST ID -1",
                "CLIENT LIST ID 00", "COMMAND LIST FILTERBY ACLCAT nosuch",
                "COMMAND LIST FILTERBY MODULE nosuch", "COMMAND LIST FILTERBY FOO a",
                "CLIENT KILL 127.0.0.1:1", "CLIENT KILL ID 99999", "CLIENT KILL ID x",
                "CLIENT KILL FOO", "CLIENT REPLY x", "CLIENT LIST TYPE x", "CLIENT ID a",
                "CONFIG", "CONFIG GET",
                "CONFIG GET databases", "CONFIG GET maxmemory-policy", "CONFIG GET nosuch",
                "CONFIG SET notify-keyspace-events ''", "CONFIG SET nosuch 1",
                "CONFIG SET loglevel notice", "CONFIG SET loglevel x", "CONFIG GET loglevel",
                "CONFIG SET save", "CONFIG SET save '' save ''",  # tidy: peer: both are refused
                "CONFIG GET latency-monitor-threshold", "CONFIG SET latency-monitor-threshold 0",
                "COMMAND GETKEYS", "COMMAND GETKEYS GET", "COMMAND GETKEYS GET a b",
                "COMMAND GETKEYS nosuch a", "COMMAND GETKEYS PING a",
                "COMMAND GETKEYS MSET a 1 b 2", "COMMAND GETKEYS BITOP AND a b c",
                "COMMAND GETKEYS OBJECT ENCODING a", "COMMAND GETKEYS EVAL x 2 a b c",
                "COMMAND GETKEYS EVALSHA x 0 a", "COMMAND GETKEYS EVAL_RO x 9 a",
                "COMMAND GETKEYS EVAL x y a", "COMMAND GETKEYS EVAL x", "MODULE LIST", "MODULE",
                "COMMAND COUNT a", "COMMAND INFO nosuch", "COMMAND DOCS nosuch",
                "COMMAND LIST FOO", "AUTH secret", "AUTH default secret", "AUTH bob secret",
                "AUTH a b c", "HELLO 9", "HELLO x", "HELLO 3 FOO", "HELLO 3 AUTH bob x", "ROLE a",
                "TIME a", "WAIT", "WAIT x 1", "WAIT 0 x", "WAIT 0 -1", "WAIT 0 1", "WAIT -1 0",
                "READONLY a", "RESET", "CLIENT GETNAME"):
            with self.subTest(line):
                for raw in (self.ours, self.theirs):
                    raw.send(line.encode() + b"\r\n")
                self.check(shlex.split(line), self.ours.reply(), self.theirs.reply())

    def test_persistence_settings_are_those_of_a_peer_that_persists_in_the_same_way(self):
        # tidy: peer: the settings are the subject
        for name, value in (("save", ""), ("appendonly", "yes" if support.nodes.DURABLE else "no")):
            default = self.theirs.ask("CONFIG", "GET", name).split(b"\r\n")[4]
            self.addCleanup(self.theirs.ask, "CONFIG", "SET", name, default)
            self.same("CONFIG", "SET", name, value, "timeout", 0)
            self.same("CONFIG", "GET", name)

    def test_each_listed_difference_exists(self):
        for row in (row for row in differences.ALL if self.peer in row.peers):
            with self.subTest(row.example):
                *before, last = map(shlex.split, f"RESET; FLUSHALL; {row.example}".split(";"))
                for words in before:
                    self.same(*words)
                replies = self.ours.ask(*last), self.theirs.ask(*last)
                self.assertNotEqual(*replies)
                self.assertTrue(differences.find(self.peer, last, *replies, among=[row]), replies)

    def test_a_unix_time_is_compared_to_the_millisecond(self):
        at = 1000 * (int(time.time()) + 5000)
        for step in range(100):
            for call in ((), ("EVAL", "return redis.call(unpack(ARGV))", 0)):
                self.same("SET", "k", "v", "PXAT", at)
                self.same(*call, "PEXPIREAT", "k", at + step % 3 - 1, ("GT", "LT")[step % 2])

    def test_ends(self):
        most = 2 ** 63 - 1
        at = int(time.time()) + 5000
        for line in (
                "SET a 1 EX 1000", "TTL a", "PTTL a", "EXPIRETIME a", "PEXPIRETIME a",
                "SET a 2 KEEPTTL", "TTL a", "GET a", "SET a 3", "TTL a", "SET a 1 ex 0",
                "SET a 1 EX -1", "SET a 1 EX x", "SET a 1 EX", "SET a 1 EX ''", "SET a 1 PX 1.5",
                "SET a 1 EX 10 PX 10", "SET a 1 EX 10 EX 2000", "TTL a", "SET a 1 EX 10 KEEPTTL",
                "SET a 1 KEEPTTL EX 10", "SET a 1 KEEPTTL KEEPTTL", "SET a 1 PERSIST",
                f"SET a 1 EX {most}", f"SET a 1 PX {most}", f"SET a 1 PX {most} NX",
                f"SET a 1 EX {most // 1000}", f"SET a 1 EXAT {most // 1000}",
                f"SET a 1 PXAT {most}", "PEXPIRETIME a", "EXPIRETIME a", f"SET a 1 PX {most + 1}",
                "SET a 1 PXAT -1", "SET a 1 EX nx", "SET a 7 NX EX 100 GET",
                "SET n 7 GET NX EX 900", "TTL n", "SET a 8 XX PX 900000 GET", "GET a", "TTL a",
                "SET none 8 XX EX 9 GET",
                "SET a 9 EXAT 1", "EXISTS a", "SET a 9 PXAT 1 GET", f"SET a 9 EXAT {at}", "TTL a",
                "EXPIRETIME a", "PEXPIRETIME a", "SET a 9 EXAT 1 GET", "EXISTS a",
                "SETEX a 0 1", "SETEX a x 1", "SETEX a 1000 5", "GET a", "TTL a", "SETEX a 1000",
                f"SETEX a {most} 1", "PSETEX a 0 1", "PSETEX a 900000 6", "PTTL a", "PSETEX a",
                f"PSETEX a {most} 1", "GETEX a", "TTL a", "GETEX a PERSIST", "TTL a",
                "GETEX a EX 1000", "TTL a", "GETEX a px 900000", "TTL a", f"GETEX a EXAT {at}",
                "TTL a", "GETEX a EX 0", "GETEX a EX x", "GETEX none EX 0", "GETEX none EX x",
                "GETEX none EX 10", "GETEX none", "GETEX none foo", "GETEX a KEEPTTL", "GETEX a NX",
                "GETEX a EX 10 PERSIST", "GETEX a PERSIST EX 10", "GETEX a PERSIST PERSIST",
                "GETEX a EX 5 EX 1000", "TTL a", f"GETEX a EX {most}", "GETEX", "GETEX a EX",
                "GETEX a PXAT 1", "EXISTS a", "SET a 1",
                "EXPIRE a", "EXPIRE a x", "EXPIRE a 10 foo", "EXPIRE a x foo", "EXPIRE a 10 NX XX",
                "EXPIRE a 10 GT NX", "EXPIRE a 10 LT NX", "EXPIRE a 10 GT LT", "EXPIRE a 10 NX foo",
                "EXPIRE a 1000 GT", "TTL a", "EXPIRE a 1000 XX", "EXPIRE a 1000 XX LT", "TTL a",
                "EXPIRE a 1000 LT", "TTL a", "EXPIRE a 2000 LT", "EXPIRE a 2000 NX",
                "EXPIRE a 2000 GT", "TTL a", "EXPIRE a 1500 XX GT", "EXPIRE a 1500 XX LT", "TTL a",
                "EXPIRE a 3000 nx nx", "EXPIRE a 3000 xx", "TTL a", "EXPIRE none 10",
                f"EXPIRE a {most}", f"EXPIRE a -{most + 1}", f"EXPIRE none {most}",
                f"EXPIRE a {most // 1000}", f"PEXPIRE a {most}", f"PEXPIRE none {most} NX",
                f"EXPIREAT a {most}", f"PEXPIREAT a {most}", "PEXPIRETIME a", "TTL a",
                f"PEXPIREAT a {most} GT", f"PEXPIREAT a {most} LT",
                f"EXPIREAT a {at}", f"EXPIREAT a {at} GT", f"EXPIREAT a {at} LT", "EXPIRETIME a",
                f"EXPIREAT a {at + 900} GT", f"PEXPIREAT a {at}000 XX LT", "PEXPIRETIME a",
                "PEXPIRE a 900000", "PTTL a", "INCR a", "APPEND a 1", "TTL a", "GETSET a 1",
                "TTL a", "EXPIRE a 900", "MSET a 2", "TTL a", "PERSIST a", "EXPIRE a 900",
                "PERSIST a", "PERSIST a", "TTL a", "PERSIST none", "PERSIST", "PERSIST a b", "TTL",
                "TTL a b", "TTL none", "PTTL none", "EXPIRETIME none", "PEXPIRETIME none",
                "EXPIRE a 0", "EXISTS a", "SET a 1", "EXPIRE a -1 GT", "EXPIRE a -1 XX",
                "EXPIRE a -1 LT", "EXISTS a", "SET a 1", "EXPIREAT a 1", "DBSIZE", "SET a 1",
                "PEXPIRE a -99999999999999", "DBSIZE", "SET a 1 EX 100", "SETNX a 2", "DEL a",
                "TTL a", "SET a 1", "TTL a"):
            with self.subTest(line):
                self.same(*shlex.split(line))

    def test_parts_and_bits(self):
        long = "x" * 200
        for line in (
                "SET s hello", "GETRANGE s 0 -1", "GETRANGE s 1 2", "GETRANGE s -3 -2",
                "GETRANGE s -2 -3", "GETRANGE s 0 -9", "GETRANGE s 4 2", "GETRANGE s 9 10",
                "GETRANGE none 0 1", "GETRANGE s x 1", "GETRANGE s 0", "SUBSTR s 1 99",
                "GETRANGE s -9223372036854775808 9223372036854775807",
                "SETRANGE s 1 ELL", "GET s", "SETRANGE s 7 x", "GET s", "SETRANGE s -1 x",
                "SETRANGE s x x", "SETRANGE s 100 ''", "SETRANGE none 3 ''", "EXISTS none",
                "SETRANGE new 3 a", "GET new", "SETRANGE s 9223372036854775807 ''",
                "EXPIRE s 900", "SETRANGE s 0 x", "TTL s", "SETBIT s 0 1", "TTL s",
                "INCRBYFLOAT f 10.5", "INCRBYFLOAT f 0.1", "INCRBYFLOAT f -10.6", "GET f",
                "INCRBYFLOAT f 5.0e3", "INCRBYFLOAT f 0x10", "INCRBYFLOAT f +1", "INCRBYFLOAT f .5",
                "INCRBYFLOAT f ' 1'", "INCRBYFLOAT f '1 '", "INCRBYFLOAT f ''", "INCRBYFLOAT f x",
                "INCRBYFLOAT f inf", "INCRBYFLOAT f nan", "INCRBYFLOAT f 1e5000",
                "INCRBYFLOAT f 1e-5000", "INCRBYFLOAT s 1", "SET f 3.0e3", "INCRBYFLOAT f 200",
                "INCRBYFLOAT f 1e300", "INCRBYFLOAT f -1e300", "INCRBYFLOAT f -0.0", "GET f",
                "SETBIT b 7 1", "GET b", "SETBIT b 7 0", "SETBIT b 100 1", "STRLEN b",
                "GETBIT b 100", "GETBIT b 101", "GETBIT b 999", "GETBIT none 1",
                "GETBIT none 4294967295", "BITFIELD_RO none GET u8 4294967000", "SETBIT b 7 2",
                "SETBIT b 7 x", "SETBIT b -1 1", "SETBIT b 7 -1", "SETBIT b x 1", "GETBIT b -1",
                "GETBIT b 4294967296", "GETBIT b '#1'", "SET b foobar", "BITCOUNT b",
                "BITCOUNT b 0 0", "BITCOUNT b 1 1 BYTE", "BITCOUNT b 5 30 BIT", "BITCOUNT b 5 30 x",
                "BITCOUNT b 5", "BITCOUNT b x 1", "BITCOUNT b 0 x", "BITCOUNT b -2 -1",
                "BITCOUNT b -1 -2", "BITCOUNT b -1 -2 bit", "BITCOUNT b 9 10", "BITCOUNT none x",
                "BITCOUNT b -9 -8", "BITCOUNT b 0 -1 BIT", "BITCOUNT b 3 3 BIT",
                "BITCOUNT b 1 2 BIT 3",
                "SET e ''", "BITCOUNT e", "BITPOS e 0", "BITPOS e 1", "BITPOS e 0 0 -1",
                "BITPOS b 1", "BITPOS b 0", "BITPOS b 1 2", "BITPOS b 1 -1", "BITPOS b 1 9",
                "BITPOS b 2", "BITPOS b x", "BITPOS b 1 x", "BITPOS b 1 0 x", "BITPOS b 1 0 1 x",
                "BITPOS b 1 7 15 BIT", "BITPOS b 0 9 10 BIT", "BITPOS b 1 -1 -1 BIT",
                "BITPOS b 1 -99 -98", "BITPOS none 0", "BITPOS none 1", "BITPOS none 1 x",
                "BITPOS b 1 0 1 BIT 2", "BITFIELD all SET i64 0 -1 SET i32 64 -1", "BITPOS all 0",
                "BITPOS all 0 0", "BITPOS all 0 0 -1", "BITPOS all 0 3", "BITPOS all 0 3 20 BIT",
                "BITPOS all 1 3 20 BIT",
                "SET x abc", "SET y ABCDE", "BITOP AND t x y", "GET t", "BITOP or t x y", "GET t",
                "BITOP XOR t x y none", "GET t", "BITOP NOT t x", "GET t", "BITOP NOT t x y",
                "BITOP NAND t x", "BITOP AND t none", "EXISTS t", "SET t 1 EX 900",
                "BITOP AND t x", "TTL t", "BITOP AND x x y", "GET x", "BITOP AND t",
                "SET x " + "abcdefg" * 7, "SET y " + "ZYX" * 6, "SET z " + "0123" * 8,
                "BITOP XOR t y x z", "GET t", "BITOP AND t x z", "GET t", "BITOP OR t z y", "GET t",
                "BITOP NOT t x", "GET t", "BITOP NOT t z", "GET t", "DEL z",
                "BITFIELD w SET u8 0 255 GET u8 0 GET i8 0 GET u4 2 GET u63 0",
                "BITFIELD w INCRBY u8 0 1",
                "BITFIELD w OVERFLOW SAT INCRBY u8 0 300 INCRBY u8 0 -900",
                "BITFIELD w OVERFLOW FAIL INCRBY u8 0 -1 INCRBY u8 0 1",
                "BITFIELD w OVERFLOW FAIL SET u8 0 256 OVERFLOW WRAP INCRBY u8 0 -2",
                "BITFIELD w SET i5 '#3' 15 INCRBY i5 '#3' 1", "BITFIELD w OVERFLOW SAT SET i5 0 99",
                "BITFIELD w OVERFLOW SAT SET u5 0 -1", "BITFIELD w OVERFLOW FAIL SET u5 0 -1",
                "BITFIELD w SET i64 0 9223372036854775807 INCRBY i64 0 1",
                "BITFIELD w OVERFLOW SAT INCRBY i64 0 -1", "BITFIELD w GET u64 0",
                "BITFIELD w GET i65 0",
                "BITFIELD w GET x 0", "BITFIELD w GET u0 0", "BITFIELD w GET u8 -1",
                "BITFIELD w GET u8 x",
                "BITFIELD w GET u8 '#x'", "BITFIELD w GET u8", "BITFIELD w SET u8 0",
                "BITFIELD w SET u8 0 x",
                "BITFIELD w FOO", "BITFIELD w OVERFLOW FOO", "BITFIELD w OVERFLOW", "BITFIELD w",
                "BITFIELD w GET u8 9999", "STRLEN w", "BITFIELD_RO w GET u8 0 GET i8 '#1'",
                "BITFIELD_RO w SET u8 0 1", "BITFIELD_RO none GET u8 0",
                "BITFIELD_RO w OVERFLOW SAT",
                f"SET long {long}", "GETRANGE long 190 -1", "TOUCH long none long", "TOUCH"):
            with self.subTest(line):
                self.same(*shlex.split(line))

    def test_common_text(self):
        for line in (
                "SET a ohmytext", "SET b mynewtext", "LCS a b", "LCS a b LEN", "LCS a b IDX",
                "LCS b a IDX", "LCS a b idx minmatchlen 4 withmatchlen", "LCS a b WITHMATCHLEN",
                "LCS a b IDX LEN", "LCS a b MINMATCHLEN", "LCS a b IDX MINMATCHLEN -3",
                "LCS a b IDX MINMATCHLEN x", "LCS a b FOO", "LCS a none", "LCS a none IDX",
                "LCS none none LEN", "LCS a a IDX", "LCS a", f"SET c {'x' * 11584}", "LCS c c LEN",
                "APPEND c xx", "LCS c c LEN"):
            with self.subTest(line[:100]):
                self.same(*shlex.split(line))

    def test_whole_values(self):
        long = "x" * 200
        self.same("SELECT", "1")
        self.same("SET", "a", "elsewhere")
        self.same("SELECT", "0")
        for line in (
                "RANDOMKEY", "RENAME a b", "RENAMENX a b", "SET a 1 EX 900", "RANDOMKEY",
                "RENAME a a", "RENAMENX a a", "RENAME a b", "EXISTS a", "TTL b", "GET b", "SET a 2",
                "RENAMENX a b", "RENAMENX a c", "GET c", "TTL c", "RENAME c b", "TTL b", "GET b",
                "RENAME a", "COPY b d", "COPY b d", "COPY b d REPLACE", "GET d", "COPY b b",
                "COPY none b", "COPY b d FOO", "COPY b d DB", "COPY b a DB 1",
                "COPY b a DB 1 REPLACE",
                "COPY b b DB 1", "EXPIRE b 900", "COPY b e", "TTL e", "TTL b", "MOVE e 0",
                "MOVE e 1",
                "MOVE e 1", "EXISTS e", "MOVE b 1", "SELECT 1", "GET a", "TTL e", "DBSIZE",
                "SELECT 0",
                "SET n 5", "OBJECT ENCODING n", "SET n 05", "OBJECT ENCODING n", f"SET n {long}",
                "OBJECT ENCODING n", "OBJECT ENCODING none", "OBJECT REFCOUNT n", "OBJECT FREQ n",
                "OBJECT FREQ none", "OBJECT IDLETIME none", "OBJECT ENCODING",
                "MEMORY USAGE none", "MEMORY USAGE n SAMPLES", "MEMORY USAGE n SAMPLES x",
                "MEMORY USAGE n SAMPLES -1", "MEMORY USAGE n FOO 1", "MEMORY PURGE",
                "DUMP none", "SLOWLOG RESET", "SLOWLOG GET", "SLOWLOG GET x", "SLOWLOG GET -2",
                "SLOWLOG LEN",
                "CONFIG GET slowlog-max-len", "CONFIG GET slowlog-log-slower-than",
                "CONFIG SET slowlog-max-len x", "CONFIG SET slowlog-max-len -1",
                "CONFIG SET slowlog-log-slower-than -2", "CONFIG SET slowlog-log-slower-than 20000",
                "LATENCY LATEST", "LATENCY HISTORY command", "LATENCY RESET", "LATENCY RESET a",
                "LATENCY GRAPH command", "LATENCY HISTOGRAM nosuch"):
            with self.subTest(line):
                self.same(*shlex.split(line))

    def test_dump_and_restore(self):
        """The same bytes but for the version, and what either has dumped the other takes."""
        chance = random.Random(SEED)
        values = ["", "0", "-1", "127", "-129", "40000", "2147483648", "007", "x" * 20, "x" * 21,
                  "x" * 64, "ab" * 40_000, b"\x00\xff" * 10, "-2147483648", "1.5",
                  chance.randbytes(100), chance.randbytes(70_000),
                  "".join(chance.choice("abc ") for _ in range(5000)), "y" * 1_500_000]
        for value in values:
            self.same("SET", "k", value)
            ours, theirs = self.ours.ask("DUMP", "k"), self.theirs.ask("DUMP", "k")
            if len(value) <= 1 << 20:
                self.check(("DUMP", value[:50]), ours, theirs)
            payloads = [dump.split(b"\r\n", 1)[1][:-2] for dump in (ours, theirs)]
            self.same("RESTORE", "k", 0, payloads[0])
            self.same("DEL", "k")
            self.same("RESTORE", "k", 900_000, payloads[0])
            self.same("GET", "k")
            self.same("TTL", "k")
            self.same("RESTORE", "k", 0, payloads[1], "REPLACE")
            self.same("GET", "k")
            self.same("TTL", "k")
        payload = payloads[0]
        later = 1000 * (int(time.time()) + 5000)
        self.same("RESTORE", "k", later, payload, "REPLACE", "ABSTTL")
        self.same("TTL", "k")
        self.same("RESTORE", "k", 1, payload, "replace", "absttl")
        self.same("EXISTS", "k")
        for words in ((-1, payload), ("x", payload), (0, payload[:-1]), (0, b""),
                      (0, payload, "FOO"),
                      (0, payload, "IDLETIME"), (0, payload, "IDLETIME", "-1"),
                      (0, payload, "IDLETIME", "x"), (0, payload, "FREQ", "256"),
                      (0, payload, "FREQ", "1", "IDLETIME", "1"), (0,), (0, payload, "FREQ", "1"),
                      (0, payload, "REPLACE", "IDLETIME", "9")):
            self.same("RESTORE", "k", *words)

    def test_restore_reports_an_existing_key_first(self):
        self.same("SET", "k", "v")
        good, short = sealed(b"\x00\x01a", 9), sealed(b"\x00\x3fa", 9)
        for words in ((-1, good), ("x", good), (0, b"bad"), (0, short), (0, b"bad", "FOO")):
            for key in ("k", "absent"):
                restore = ("RESTORE", key, *words)
                for request in (restore, (*restore, "REPLACE"),
                                ("EVAL", "return redis.pcall(unpack(ARGV))", 0, *restore),
                                ("MULTI",), restore, ("INCR", "n"), ("EXEC",)):
                    self.same(*request)

    def test_what_has_ended_is_nowhere(self):
        self.same("SET", "stays", "1")
        for raw in (self.ours, self.theirs):
            raw.ask("SET", "ends", "1", "PX", "1")
            support.nodes.wait_until(lambda raw=raw: raw.ask("GET", "ends") == b"$-1\r\n",
                                     "the key has ended")
        for line in ("EXISTS ends stays", "DBSIZE", "KEYS *", "SCAN 0", "TTL ends", "TYPE ends",
                     "PERSIST ends", "EXPIRE ends 10", "SET ends 2 XX", "SETNX ends 3", "TTL ends"):
            self.same(*line.split())

    def test_random_transactions(self):
        """Of any commands, while another client changes what is watched, or something else."""
        chance = random.Random(SEED)
        shapes = self.shapes(chance)
        others = (self.enterContext(Raw(self.node.client_port)),
                  self.enterContext(Raw(self.redis.port)))

        def command(without=()):
            while True:
                words = chance.choice(shapes)()
                # Times differ by what a busy machine takes; another test has them.
                if words[0] not in (*TIMES, *without):
                    return words
        nulls = 0
        for _ in range(300):
            for _ in range(chance.randrange(3)):
                self.same(*command())
            if chance.random() < 0.7:
                self.same("WATCH", *[f"k{chance.randrange(6)}" for _ in range(3)])
            if chance.random() < 0.2:
                self.same(chance.choice(["UNWATCH", "DISCARD", "EXEC", "PING"]))
            for _ in range(chance.randrange(6)):
                # A cleared table counts as a change of what is not there.
                words = command(without=["FLUSHDB"])
                self.check(words, others[0].ask(*words), others[1].ask(*words))
            batch = [("MULTI",), *[command() for _ in range(chance.randrange(12))], ("EXEC",)]
            if self.peer == differences.VALKEY_9:  # a listed difference would be in EXEC's reply
                batch = [words for words in batch if words[0] != "GETEX"]
            if chance.random() < 0.1:
                # Valkey aborts the transaction for these.
                nested = [] if self.peer == differences.VALKEY_9 else [("WATCH", "k1"), ("MULTI",)]
                batch.insert(-1, chance.choice([("NOSUCH", "a"), ("SET", "k1"), *nested,
                                                ("DISCARD",)]))
            for raw in (self.ours, self.theirs):
                raw.send(b"".join(support.encode(*words) for words in batch))
            for words in batch:
                theirs = self.theirs.reply()
                self.assertEqual(self.ours.reply(), with_older_payloads(theirs),
                                 f"{words} of {batch}, RAM_SEED={SEED}")
            nulls += theirs == b"*-1\r\n"
        self.assertGreater(nulls, 20)
        self.assertLess(nulls, 280)

    def test_time_passes_in_transactions(self):
        self.same("SET", "a", "1")
        for raw in (self.ours, self.theirs):
            raw.send(b"MULTI\r\nEXPIRE a 1000\r\nTTL a\r\nPERSIST a\r\nTTL a\r\nEXPIREAT a 1\r\n"
                     b"EXISTS a\r\nTTL a\r\nSET a 2 EX 100 GET\r\nTTL a\r\nEXEC\r\n")
        for _ in range(11):
            self.assertEqual(self.ours.reply(), self.theirs.reply())

    def test_transactions_without_a_command_that_is_taken(self):
        for line in ("EXEC", "DISCARD", "UNWATCH", "UNWATCH a", "MULTI a", "WATCH", "MULTI",
                     "MULTI", "WATCH a", "EXEC", "EXEC", "MULTI", "DISCARD", "EXEC", "MULTI",
                     "SET a", "EXEC", "GET a", "MULTI", "DISCARD a", "EXEC", "MULTI", "RESET",
                     "EXEC", "PING"):
            with self.subTest(line):
                self.same(*line.split())

    def shared_commands(self):
        """Clients of both servers, and the names of the commands that both have."""
        ours = self.enterContext(support.nodes.resp.Client(self.node.client_port))
        theirs = self.enterContext(support.nodes.resp.Client(self.redis.port))
        names = set(ours.call("COMMAND", "LIST")) & set(theirs.call("COMMAND", "LIST"))
        names.remove(b"cluster")  # it answers unknown subcommands itself
        self.assertGreater(len(names), 150)
        return ours, theirs, sorted(names)

    def test_what_commands_are(self):
        """Arity, flags, keys, categories and key specs."""
        ours, theirs, names = self.shared_commands()

        def described(info):
            compared = (b"write", b"readonly", b"denyoom", b"admin", b"pubsub", b"fast", b"no_auth",
                        b"no_mandatory_keys", b"movablekeys")
            flags = [flag for flag in info[2] if flag in compared]
            specs = [spec[2:] if spec[0] == b"notes" else spec for spec in info[8]]
            return [*info[:2], flags, *info[3:7], specs]

        for mine, redis in zip(ours.call("COMMAND", "INFO", *names),
                               theirs.call("COMMAND", "INFO", *names), strict=True):
            if mine[0] in (b"zrank", b"zrevrank"):
                redis[1] = -3  # WITHSCORE, as in Redis 7.2
            if mine[0] == b"cluster|countkeysinslot":  # it scans the keys
                redis[2], redis[6] = [b"readonly"], [b"@read", *redis[6]]
            with self.subTest(mine[0]):
                if mine[0] in SORT_COMMANDS:
                    self.assertEqual(mine[:2] + mine[3:7], redis[:2] + redis[3:7])
                    continue
                self.assertEqual(described(mine), described(redis))
                # Scripts cannot read or reset the slow log.
                refused = b"noscript" in redis[2] or re.match(rb"slowlog\|[glr]", mine[0])
                # As from Redis 7.2 on, they can call all blocking pops, which do not wait there.
                is_pop = b"@blocking" in redis[6] and b"@write" in redis[6]
                self.assertEqual(b"noscript" in mine[2], bool(refused) and not is_pop)

    def test_key_arguments_name_their_key_spec(self):
        ours, theirs, names = self.shared_commands()

        def spec_indexes(docs):
            fields = dict(zip(docs[::2], docs[1::2]))
            own = {fields[b"key_spec_index"]} if b"key_spec_index" in fields else set()
            return own.union(*map(spec_indexes, fields.get(b"arguments", ())))

        for name in sorted(set(names) - SORT_COMMANDS):
            with self.subTest(name):
                self.assertEqual(spec_indexes(ours.call("COMMAND", "DOCS", name)[1]),
                                 spec_indexes(theirs.call("COMMAND", "DOCS", name)[1]))

    def test_keys_of_requests(self):
        for line in ("SET a b", "SET a b get", "BITFIELD a GET u8 0", "BITFIELD a SET u8 0 1",
                     "EVAL s 2 a b c", "EVAL_RO s 1 a", "EVAL s 0", "EVAL s 5 a", "EVAL s x a",
                     "MSET a 1 b 2", "BITOP AND a b c", "RENAME a b", "COPY a b DB 1", "DEL a b",
                     "LCS a b", "OBJECT ENCODING a", "SPUBLISH a b", "PING a", "GET a b",
                     "nosuch a", "SORT a STORE b", "BLPOP a b 0", "BLMPOP 0 2 a b LEFT"):
            for subcommand in ("GETKEYS", "GETKEYSANDFLAGS"):
                with self.subTest(line):
                    self.same("COMMAND", subcommand, *line.split())

    def test_command_info_in_resp3(self):
        with support.Raw(self.node.client_port) as ours, support.Raw(self.redis.port) as theirs:
            for raw in (ours, theirs):
                raw.ask("HELLO", 3)
            for words in (("INFO", "get", "bitop"), ("GETKEYSANDFLAGS", "RENAME", "a", "b")):
                self.assertEqual(ours.ask("COMMAND", *words), theirs.ask("COMMAND", *words))
            self.assertIn(b"~0\r\n~0\r\n*5\r\n*10\r\n", ours.ask("COMMAND", "INFO", "object"))

    def test_what_is_missing_is_explained(self):
        ours = self.enterContext(support.nodes.resp.Client(self.node.client_port))
        theirs = self.enterContext(support.nodes.resp.Client(self.redis.port))
        names = theirs.call("COMMAND", "LIST")
        known = ours.call("COMMAND", "INFO", *names)
        missing = [name for name, info in zip(names, known, strict=True)
                   if info is None and not re.match(rb"client\|(track|caching|getredir)", name)]
        self.assertLessEqual({b"swapdb", b"client|pause", b"cluster|meet"}, set(missing))
        for name in missing:
            with self.subTest(name):
                reply = self.ours.ask(*name.split(b"|"))
                if name.startswith(b"cluster|"):  # clients compare the whole text with Redis'
                    self.assertEqual(reply, self.theirs.ask("CLUSTER", "SLOTS"))
                else:
                    self.assertRegex(reply, rb"^-ERR .*\(.*\)\r\n$")

    def test_inline_quotes(self):
        for line in (b'ECHO "a b"', b"ECHO 'a b'", b'ECHO "\\x41\\n\\t\\"\\\\"', b"ECHO 'it\\'s'",
                     b'ECHO ""', b'  ECHO   a  ', b'ECHO "\\xzz\\q"', b'ECHO a"b c"',
                     b'\tECHO\ta'):
            for raw in (self.ours, self.theirs):
                raw.send(line + b"\n")
            self.assertEqual(self.ours.reply(), self.theirs.reply(), line)

    def test_patterns(self):
        names = ["a", "b", "ab", "abc", "a*c", "a[b]c", "A", "user:1", "user:22", "-", "]", "^"]
        self.same("MSET", *[word for name in names for word in (name, "v")])
        for pattern in ("*", "a*", "?", "??", "a?c", "[ab]", "[^ab]", "[a-c]*", "[c-a]*", "a\\*c",
                        "a\\[b\\]c", "user:*", "user:?", "[]]", "[\\]]", "[^]", "[", "a[", "a[b",
                        "[a-", "**b**", "", "[a-]", "\\", "*\\", "[^^]", "[A-]*"):
            ours = sorted(self.ours.ask("KEYS", pattern).split(b"\r\n"))
            theirs = sorted(self.theirs.ask("KEYS", pattern).split(b"\r\n"))
            self.assertEqual(ours, theirs, pattern)

    def test_resp3(self):
        for raw in (self.ours, self.theirs):
            self.assertTrue(raw.ask("HELLO", "3").startswith(b"%"))
        for words in (("GET", "a"), ("MGET", "a", "b"), ("SET", "a", "1", "NX"),
                      ("SET", "a", "1", "NX"), ("CONFIG", "GET", "timeout"), ("CLIENT", "GETNAME"),
                      ("CONFIG", "GET", "nosuch"), ("COMMAND", "INFO", "nosuch"),
                      ("COMMAND", "DOCS", "nosuch"), ("GETDEL", "nothing"), ("RESET",),
                      ("GET", "nothing")):
            self.same(*words)

    def test_subscriptions(self):
        said = ["PUBLISH a b", "SPUBLISH a b", "PUBLISH a", "PUBSUB", "PUBSUB CHANNELS",
                "PUBSUB NUMSUB", "PUBSUB NUMSUB x y", "PUBSUB NUMPAT", "PUBSUB SHARDCHANNELS",
                "PUBSUB SHARDNUMSUB a", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE",
                "SUBSCRIBE a", "SUBSCRIBE a", "PSUBSCRIBE b*", "SSUBSCRIBE s", "GET x", "PING",
                "PING y", "UNSUBSCRIBE zz", "UNSUBSCRIBE", "PUNSUBSCRIBE", "PING", "SUNSUBSCRIBE",
                "PING", "MULTI", "SUBSCRIBE m", "EXEC", "RESET", "PING"]
        for version in ("2", "3"):
            for raw in (self.ours, self.theirs):
                raw.ask("HELLO", version)
            for line in said:
                self.same(*line.split())

    @staticmethod
    def shapes(chance):
        """Functions that make a command each, of a few keys."""
        def key():
            return f"k{chance.randrange(6)}"

        def value():
            return chance.choice(["", "1", "-1", "x", "10", "01", "9223372036854775807", " 1", "1 ",
                                  b"\x00\xff\r\n", "y" * 100])
        def far():
            return 1000 * chance.randrange(1, 100_000)

        def when():
            return chance.choice([far, far, lambda: chance.choice(["0", "-1", "x", "", "1.5"])])()
        def place():
            return chance.choice([0, 1, 2, 5, 9, 30, -1, -2, -7, -40])

        def field():
            return (chance.choice("iu") + str(chance.choice([1, 3, 5, 8, 13, 32, 63])),
                    chance.choice(["", "#"]) + str(chance.randrange(12)))

        def fields():
            words = []
            for _ in range(chance.randrange(4)):
                if chance.random() < 0.4:
                    words += ["OVERFLOW", chance.choice(["WRAP", "SAT", "wrap"])]
                words += chance.choice([
                    lambda: ["GET", *field()],
                    lambda: ["SET", *field(), chance.randrange(-300, 300)],
                    lambda: ["INCRBY", *field(), chance.choice([1, -1, 100, -5000, 2 ** 62])]])()
            return words
        start = int(time.time())
        rules = ["NX", "XX", "GT", "LT", "lt", "foo"]
        return [
            lambda: ("SET", key(), value(), chance.choice(["EX", "PX", "px"]), when()),
            lambda: ("SET", key(), value(), *chance.sample(
                ["NX", "XX", "GET", "KEEPTTL", "EX", str(far())], chance.randrange(1, 5))),
            lambda: ("SET", key(), value(), "EXAT", start + far()),
            lambda: ("SETEX", key(), when(), value()), lambda: ("PSETEX", key(), when(), value()),
            lambda: ("GETEX", key(), *chance.choice(
                [(), ("PERSIST",), ("EX", when()), ("PXAT", 1000 * (start + far()))])),
            lambda: ("EXPIRE", key(), when(), *chance.sample(rules, chance.randrange(3))),
            lambda: ("PEXPIRE", key(), 1000 * far(), *chance.sample(rules, chance.randrange(2))),
            lambda: ("EXPIREAT", key(), start + far(), *chance.sample(rules, chance.randrange(2))),
            lambda: ("PEXPIREAT", key(), chance.choice([1, 1000 * (start + far())])),
            lambda: (chance.choice(list(TIMES)), key()),
            lambda: (chance.choice(list(TIMES)), key()), lambda: ("PERSIST", key()),
            lambda: ("GET", key()), lambda: ("SET", key(), value()),
            lambda: ("SET", key(), value(), chance.choice(["NX", "XX", "GET", "nx"])),
            lambda: ("SET", key(), value(), chance.choice(["NX", "XX"]), "GET"),
            lambda: ("SETNX", key(), value()), lambda: ("GETSET", key(), value()),
            lambda: ("GETDEL", key()), lambda: ("MGET", key(), key(), key()),
            lambda: ("MSET", key(), value(), key(), value()),
            lambda: ("MSETNX", key(), value(), key(), value()),
            lambda: ("DEL", key(), key()), lambda: ("UNLINK", key()),
            lambda: ("EXISTS", key(), key()), lambda: ("STRLEN", key()),
            lambda: ("APPEND", key(), value()), lambda: ("INCR", key()), lambda: ("DECR", key()),
            lambda: ("INCRBY", key(), chance.choice(["5", "-5", "x", "9223372036854775807"])),
            lambda: ("DECRBY", key(), chance.choice(["5", "-5", "", "9223372036854775807"])),
            lambda: ("TYPE", key()), lambda: ("DBSIZE",),
            lambda: ("LCS", key(), key(), *chance.choice([(), ("LEN",), ("IDX", "WITHMATCHLEN")])),
            lambda: ("GETRANGE", key(), place(), place()),
            lambda: ("SETRANGE", key(), place(), value()),
            lambda: ("INCRBYFLOAT", key(), chance.choice(["0.1", "-3", "1e10", "x", "2.50"])),
            lambda: ("SETBIT", key(), chance.randrange(100), chance.choice(["0", "1", "1", "2"])),
            lambda: ("GETBIT", key(), chance.randrange(100)),
            lambda: ("BITCOUNT", key(), *chance.choice([
                (), (place(), place()), (place(), place(), chance.choice(["BIT", "BYTE"]))])),
            lambda: ("BITPOS", key(), chance.randrange(2), *chance.choice([
                (), (place(),), (place(), place()), (place(), place(), "BIT")])),
            lambda: ("BITOP", chance.choice(["AND", "OR", "XOR"]), key(), key(), key(), key()),
            lambda: ("BITOP", "NOT", key(), key()), lambda: ("BITFIELD", key(), *fields()),
            lambda: ("RENAME", key(), key()), lambda: ("RENAMENX", key(), key()),
            lambda: ("COPY", key(), key(), *chance.choice(
                [(), ("REPLACE",), ("DB", "1"), ("REPLACE", "DB", "0")])),
            lambda: ("MOVE", key(), chance.choice(["0", "1"])), lambda: ("TOUCH", key(), key()),
            lambda: ("DUMP", key()),
            lambda: ("SELECT", chance.choice(["0", "1"])),
            lambda: ("FLUSHDB",) if chance.random() < 0.1 else ("PING",),
        ]

    def test_random_commands(self):
        chance = random.Random(SEED)
        shapes = self.shapes(chance)
        for _ in range(40):
            batch = [chance.choice(shapes)() for _ in range(chance.randrange(1, 120))]
            for raw in (self.ours, self.theirs):
                raw.send(b"".join(support.encode(*words) for words in batch))
            for words in batch:
                self.check(words, self.ours.reply(), self.theirs.reply())


class Redis8(Differential):
    peer = differences.REDIS_8

    # ram describes its commands as Redis 7.0 does.
    test_what_commands_are = test_key_arguments_name_their_key_spec = None
    test_what_is_missing_is_explained = None

    def test_lag_returns_to_zero_after_entries_were_trimmed_unread(self):
        self.same("XGROUP", "CREATE", "x", "g", 0, "MKSTREAM")
        read = ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">")
        for call in ((), (), ("EVAL", "return redis.call(unpack(ARGV))", 0)):
            for _ in range(5):
                self.same("XADD", "x", "MAXLEN", 2, "1-*", "f", "v")
            self.same(*call, *read)
            self.same("XINFO", "GROUPS", "x")

    def test_the_last_id_stays_above_deleted_entries(self):
        for line in ("XADD x 1-1 a 1", "XADD x 5-0 a 1", "XDEL x 5-0", "XSETID x 2-0",
                     "XSETID x 1-0", "XSETID x 2-0 MAXDELETEDID 1-0", "XSETID x 5-0",
                     "EVAL \"return redis.pcall('XSETID', 'x', '2-0')\" 0"):
            self.same(*shlex.split(line))

    def test_entries_read_is_estimated_for_a_stream_of_redis_5(self):
        for number in (2, 3, 4):
            self.same("XADD", "x", number, "f", "v")
        # The payload ends with the first id, the highest deleted id, a counter, and no groups.
        entries = self.node.ask("DUMP", "x")[1:-16]
        groups = b"".join(b"\x01%d%c\x00\x00\x00" % (last, last) for last in range(6))
        self.same("RESTORE", "old", 0, sealed(b"\x0f" + entries + b"\x06" + groups, 9))
        self.same("XINFO", "GROUPS", "old")
        self.assertEqual([group[9] for group in self.node.ask("XINFO", "GROUPS", "old")],
                         [0, 0, 1, None, 3, None])


class Valkey9(Redis8):
    peer = differences.VALKEY_9

    # Valkey aborts a transaction for a nested MULTI.
    test_transactions_without_a_command_that_is_taken = None


if __name__ == "__main__":
    unittest.main(verbosity=2)
