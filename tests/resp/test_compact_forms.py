"""Packed sets, large inline sorted sets, long members and packed stream entries, beside Redis."""

import subprocess
import unittest

from support import RedisServer, nodes, scratch

import resp  # found through support

SETS = {"ids": range(10_000, 10_500), "thirds": range(9_700, 10_900, 3),
        "widest": range(-2**63, 2**63, 2**55)}
# The last of each is just large enough to be stored apart from its key.
SORTED_SETS = {"board": [f"user:{n}" for n in range(100)],
               "jobs": [f"{n:j<400}" for n in range(1500)],
               "fullest": [f"{n:m<37}" for n in range(89)]}
ENTRIES = 1000
KEYS = (*SETS, *SORTED_SETS, "events")


def writes():
    for key, members in SETS.items():
        yield ("SADD", key, *members)
    for key, members in SORTED_SETS.items():
        yield ("ZADD", key, *(word for n, each in enumerate(members) for word in (n % 50, each)))
    for n in range(1, ENTRIES + 1):
        more = ("reason", "late") if n % 10 == 0 else ()
        yield ("XADD", "events", f"{1_700_000_000_000 + n}-0", "sensor_id", n, "temperature",
               n % 40 - 5, "humidity", n % 100, "status", "ok", "region", "eu", *more)


def contents(client):
    return ([sorted(client.call("SMEMBERS", key)) for key in SETS],
            [client.call("ZREVRANGE", key, 0, -1, "WITHSCORES") for key in SORTED_SETS],
            client.call("XRANGE", "events", "-", "+"))


def in_transaction(client, *commands):
    """The write makes it one that goes through the log."""
    return client.call_all([("MULTI",), ("INCR", "writes"), *commands, ("EXEC",)])[-1][1:]


class CompactForms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = cls.enterClassContext(scratch())
        cls.redis_server = RedisServer(cls.directory)
        cls.addClassCleanup(cls.redis_server.stop)
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)

    def setUp(self):
        self.ram = self.enterContext(self.cluster[0].connect())
        self.redis = self.enterContext(resp.Client(self.redis_server.port))
        for client in (self.ram, self.redis):
            client.call_all([("FLUSHALL",), *writes()])

    def tearDown(self):
        self.assertTrue(contents(self.ram) == contents(self.redis))
        digests = nodes.wait_equal_digests(self.cluster)
        self.assertEqual(len({each["digest"] for each in digests}), 1)

    def check_same(self, *commands):
        for words in map(str.split, commands):
            self.assertEqual(self.ram.call(*words), self.redis.call(*words), words)

    def check_sizes(self):
        for key, most in (("ids", 1100), ("board", 1700), ("jobs", 1500 * 520),
                          ("events", ENTRIES * 33)):
            self.assertLess(self.ram.call("MEMORY", "USAGE", key), most, key)

    def test_reads_of_sets_alone_in_transactions_and_in_scripts(self):
        for words in map(str.split, (
                "SUNION ids thirds widest", "SINTER ids thirds", "SDIFF ids thirds",
                "SRANDMEMBER widest 600", "SMISMEMBER ids 10000 010000 x 10499 10500",
                "ZUNION 3 ids thirds board WITHSCORES", "SORT ids DESC LIMIT 3 9",
                "SUNION" + " ids thirds" * 20 + " widest")):
            expected = sorted(self.redis.call(*words))
            for reply in (self.ram.call(*words), *in_transaction(self.ram, words),
                          self.ram.call("EVAL", "return redis.call(unpack(ARGV))", 0, *words)):
                self.assertEqual(sorted(reply), expected, words)
        picked = {self.ram.call("SRANDMEMBER", "ids"), *self.ram.call("SRANDMEMBER", "ids", -50)}
        self.assertLessEqual(set(map(int, picked)), set(SETS["ids"]))
        self.check_same("SSCAN ids 0 MATCH *7", "OBJECT ENCODING ids")

    def test_edits_of_sets(self):
        popped = self.ram.call("EVAL", "redis.call('SADD', 'ids', 7); "
                                       "return redis.call('SPOP', 'ids', 99)", 1, "ids")
        self.redis.call_all([("SADD", "ids", 7), ("SREM", "ids", *popped)])
        self.check_same("SMOVE widest ids 0", "SMOVE ids ids 0", "SINTERSTORE thirds ids thirds",
                        "SADD thirds word", "SADD widest 1 2")

    def test_edits_of_sorted_sets(self):
        self.check_same("ZINCRBY board 70 user:3", "ZPOPMAX board 2", "ZRANK board user:77",
                        "ZADD fullest 1 more", "ZPOPMIN jobs", "ZPOPMAX jobs 3",
                        "ZREMRANGEBYRANK jobs 100 1300", f"ZADD jobs 9 {20:j<400} 8 {1:j<400}",
                        "ZUNIONSTORE board 2 board jobs")

    def test_a_long_transaction_may_read_a_full_inline_sorted_set_again_and_again(self):
        self.assertEqual(in_transaction(self.ram, *[("ZCARD", "fullest")] * 9000), [89] * 9000)

    def test_streams(self):
        self.check_same(
            "XTRIM events MAXLEN 500", "XREAD COUNT 30 STREAMS events events 0 1700000000900",
            "XREVRANGE events + - COUNT 12", "XGROUP CREATE events g 0",
            "XREADGROUP GROUP g a COUNT 25 STREAMS events >", "XDEL events 1700000000503-0",
            "XREADGROUP GROUP g a STREAMS events 0", "XAUTOCLAIM events g b 0 0",
            "XCLAIM events g a 0 1700000000510-0", "XTRIM events MAXLEN 0", "XLEN events",
            "XADD events 1800000000000-0 status ok")

    def test_copies_payloads_and_dumps_stay_compact(self):
        self.check_sizes()
        for key in KEYS:
            self.check_same(f"EXPIRE {key} 9000", f"COPY {key} copy", f"RENAME copy {key}")
        self.check_sizes()
        for key in KEYS:
            self.ram.call("RESTORE", key, 0, self.ram.call("DUMP", key), "REPLACE")
        self.check_sizes()
        address, dump = f"127.0.0.1:{self.cluster[0].client_port}", f"{self.directory}/dump.ram"
        subprocess.run([nodes.BINARY, "dump", address, "--output", dump], check=True)
        self.ram.call("FLUSHALL")
        subprocess.run([nodes.BINARY, "load", dump, address], check=True)
        self.check_sizes()

    def test_a_restarted_node_gets_them_in_a_snapshot(self):
        self.check_same("EXPIRE widest 9000")
        node = self.cluster[2]
        node.kill(nodes.signal.SIGTERM)
        node.start().wait_ok()
        with node.connect() as client:
            self.assertTrue(contents(client) == contents(self.redis))


if __name__ == "__main__":
    unittest.main()
