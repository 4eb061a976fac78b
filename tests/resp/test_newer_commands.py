"""String commands that are newer than Redis 7.0.

The expected replies are those of Redis 8.8, and of Valkey 9.1 for DELIFEQ. They are checked
against those servers too.
"""

import unittest

import newer_servers
import support
from support import Raw, nodes

DIGEST_OF_1 = "65cd25028f98f158"
SYNTAX = "-ERR syntax error"
NIL = "$-1"

# Each starts with no keys. A reply is given without its line breaks and lengths.
OF_BOTH = (
    [("SET a 1 IFEQ 1", NIL), ("SET a 1 IFEQ 1 GET", NIL), ("SET a 1 EX 100", "+OK"),
     ("SET a 2 IFEQ 2", NIL), ("SET a 2 IFEQ 1 KEEPTTL", "+OK"), ("SET a 3 IFEQ 1 GET", "2"),
     ("PERSIST a", ":1"), ("SET a 3 GET EX 100 IFEQ 2", "2"), ("GET a", "3"), ("PERSIST a", ":1"),
     ("SET a 1 XX IFEQ 3", SYNTAX), ("SET a 1 IFEQ", SYNTAX)],
    [("HSET h f v", ":1"), ("SET h 1 IFEQ 1", "-WRONGTYPE"), ("SET h 1 IFEQ 1 GET", "-WRONGTYPE"),
     ("MSETEX 1 h 1 XX", ":1"), ("GET h", "1")],
    [("MSETEX 2 a 1 b 2 EX 100", ":1"), ("MSETEX 2 a 3 c 3 NX", ":0"),
     ("MSETEX 2 a 3 c 3 XX", ":0"), ("MGET a b c", f"*3 1 2 {NIL}"),
     ("MSETEX 2 a 4 b 4 XX KEEPTTL", ":1"), ("PERSIST a", ":1"), ("MSETEX 1 b 5", ":1"),
     ("PERSIST b", ":0"), ("MSETEX 2 c 1 c 2 NX", ":1"), ("GET c", "2"),
     ("MSETEX 1 c 1 PXAT 1", ":1"), ("EXISTS c", ":0"), ("MSETEX 1 a 1 NX XX", SYNTAX),
     ("MSETEX 1 a 1 GET", SYNTAX), ("MSETEX 1 a 1 EX 5 KEEPTTL", SYNTAX),
     ("MSETEX 1 a 1 EX 0", "-ERR invalid expire time in 'msetex' command"),
     ("MSETEX 0 a 1", "-ERR invalid numkeys value"), ("MSETEX x a 1", "-ERR invalid numkeys value"),
     ("COMMAND GETKEYS MSETEX 2 a 1 b 2 NX", "*2 a b")],
)
OF_REDIS = (
    [("SET a 1 IFNE 1", "+OK"), ("SET a 2 IFNE 1", NIL), ("DIGEST a", DIGEST_OF_1),
     ("DIGEST b", NIL), (f"SET a 2 IFDNE {DIGEST_OF_1}", NIL),
     (f"SET b 2 IFDEQ {DIGEST_OF_1}", NIL),
     (f"SET a 2 IFDEQ {DIGEST_OF_1.upper()}", "+OK"), (f"SET a 1 IFDNE {DIGEST_OF_1} GET", "2"),
     ("SET a 1 IFDEQ x", "-ERR must be exactly 16"), ("SET a 1 IFEQ 9 IFNE 3", SYNTAX),
     ("SET a 5 IFEQ 9 IFEQ 1", "+OK")],
    [("MSET a 1 b 1 c 1 d 1", "+OK"), ("DELEX a IFEQ 2", ":0"), ("DELEX a IFNE 1", ":0"),
     ("DELEX a IFEQ 1", ":1"), ("DELEX a IFNE 1", ":0"), ("DELEX b IFNE 2", ":1"),
     (f"DELEX c IFDNE {DIGEST_OF_1}", ":0"), (f"DELEX c IFDEQ {DIGEST_OF_1}", ":1"),
     ("DELEX d x", "-ERR wrong number"), ("DELEX d x y", "-ERR Invalid condition"),
     ("DELEX d", ":1"), ("HSET h f v", ":1"), ("DIGEST h", "-WRONGTYPE"), ("DELEX h", ":1"),
     ("MSETEX 2 a 1 b", "-ERR wrong number of key-value pairs"),
     ("COMMAND GETKEYSANDFLAGS SET a 1 IFEQ 1", "*1 *2 a *2 +RW +update"),
     ("COMMAND GETKEYSANDFLAGS DELEX a", "*1 *2 a *2 +RM +delete")],
    [("MSET x wq y 1 z 333", "+OK"), ("BITOP DIFF d x y z", ":3"), ("GET d", "D@\0"),
     ("BITOP DIFF1 d x y z", ":3"), ("GET d", "\0\x023"), ("BITOP ANDOR d x y z", ":3"),
     ("GET d", "31\0"), ("BITOP ONE d x y z absent", ":3"), ("GET d", "DB3"),
     ("BITOP ONE d absent", ":0"), ("EXISTS d", ":0"),
     ("BITOP diff1 d x", "-ERR BITOP DIFF1 must be called with at least two source keys.")],
)
OF_VALKEY = (
    [("DELIFEQ a 1", ":0"), ("SET a 1", "+OK"), ("DELIFEQ a 2", ":0"), ("DELIFEQ a 1", ":1"),
     ("HSET h f v", ":1"), ("DELIFEQ h 1", "-WRONGTYPE"), ("SET a 1 IFEQ 3 NX", SYNTAX)],
)


def plain(reply):
    lines = reply.decode().split("\r\n")[:-1]
    return " ".join(line for line in lines if line == NIL or not line.startswith("$"))


def alone(raw, words):
    return raw.ask(*words)


def in_multi(raw, words):
    raw.ask("MULTI")
    raw.ask(*words)
    return raw.ask("EXEC").removeprefix(b"*1\r\n")


def in_script(raw, words):
    if words[0] == "COMMAND":
        return raw.ask(*words)
    return raw.ask("EVAL", "return redis.pcall(unpack(ARGV))", 0, *words)


class NewerCommands(unittest.TestCase):
    def check(self, port, transcripts):
        with Raw(port) as raw:
            for way in (alone, in_multi, in_script):
                for transcript in transcripts:
                    raw.ask("FLUSHALL")
                    for line, expected in transcript:
                        reply = plain(way(raw, line.split()))
                        shown = reply[:len(expected)] if expected.startswith("-") else reply
                        self.assertEqual(shown, expected, f"{line} ({way.__name__}): {reply}")

    def check_peer(self, name, transcripts):
        program = newer_servers.required(name)
        server = support.RedisServer(self.enterContext(support.scratch()), program)
        self.addCleanup(server.stop)
        self.check(server.port, transcripts)

    def test_ram(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3)
            self.check(cluster[0].client_port, OF_BOTH + OF_REDIS + OF_VALKEY)
            # Of simultaneous attempts to replace one value, exactly one succeeds.
            raws = [self.enterContext(Raw(node.client_port)) for node in cluster]
            raws[0].ask("SET", "n", 0)
            for raw in raws:
                raw.send(b"".join(support.encode("SET", "n", n + 1, "IFEQ", n) for n in range(200)))
            replies = [raw.reply() for raw in raws for _ in range(200)]
            self.assertEqual(replies.count(b"+OK\r\n"), 200)
            nodes.wait_equal_digests(cluster)

    def test_redis(self):
        self.check_peer("redis8", OF_BOTH + OF_REDIS)

    def test_valkey(self):
        self.check_peer("valkey9", OF_BOTH + OF_VALKEY)


if __name__ == "__main__":
    unittest.main(verbosity=2)
