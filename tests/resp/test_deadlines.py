"""Deadlines of keys on three nodes: TTLs that scripts write back, and keys that are overdue."""

import concurrent.futures
import time
import unittest

from support import nodes

READ_TTL = "local t = redis.call('PTTL', KEYS[1]) if t <= 0 then return 0 end "
WRITE_BACKS = [READ_TTL + write + " return t" for write in (
    "redis.call('SET', KEYS[1], 1, 'PX', t)",
    "redis.call('PSETEX', KEYS[1], t, 1)",
    "redis.call('SET', KEYS[1], 1) redis.call('PEXPIRE', KEYS[1], t)",
    "redis.call('GETEX', KEYS[1], 'PX', t)",
    "redis.call('RESTORE', KEYS[1], t, redis.call('DUMP', KEYS[1]), 'REPLACE')",
    "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], 1, 'PX', t)",
)]


class Deadlines(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)
        cls.leader = nodes.leader_of(cls.cluster)
        cls.follower = next(node for node in cls.cluster if node is not cls.leader)

    def connect(self, node):
        client = node.connect()
        self.addCleanup(client.close)
        return client

    def test_a_ttl_that_is_written_back_keeps_its_deadline(self):
        for node in (self.leader, self.follower):
            client = self.connect(node)
            client.call("SET", "kept", 0, "EX", 3600)
            deadline = client.call("PEXPIRETIME", "kept")
            for script in WRITE_BACKS:
                for _ in range(5):
                    self.assertGreater(client.call("EVAL", script, 1, "kept"), 0)
                    client.call("MULTI")
                    client.call("EVAL", script, 1, "kept")
                    client.call("EXEC")
                self.assertEqual(client.call("PEXPIRETIME", "kept"), deadline, script)

    def test_a_key_expires_while_many_clients_write_its_ttl_back(self):
        def update(node):
            client = self.connect(node)
            while client.call("EVAL", WRITE_BACKS[0], 1, "busy") > 0:
                self.assertIn(client.call("PEXPIRETIME", "busy"), (deadline, -2))

        self.leader.ask("SET", "busy", 0, "PX", 700)
        deadline = self.leader.ask("PEXPIRETIME", "busy")
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(update, list(self.cluster) * 2))

    def test_a_new_ttl_that_equals_the_one_read_is_not_over_early(self):
        client = self.connect(self.follower)
        for _ in range(5):
            client.call("SET", "renewed", 0, "PX", 150)
            client.call("PING")
            begun = time.monotonic()
            ttl = client.call("EVAL", WRITE_BACKS[0], 1, "renewed")
            while self.leader.ask("EXISTS", "renewed"):
                pass
            self.assertGreaterEqual(time.monotonic() - begun, ttl / 1000)

    def test_commands_do_not_see_a_key_that_waits_behind_a_backlog(self):
        self.check_backlog(self.follower)

    def test_nor_do_they_after_the_check_of_a_user_has_asked_the_leader(self):
        cluster = self.enterContext(nodes.Nodes()).cluster(3, ("--no-read-lease",))
        leader = nodes.leader_of(cluster)
        leader.ask("ACL", "SETUSER", "app", "on")
        self.check_backlog(next(node for node in cluster if node is not leader))

    def check_backlog(self, node):
        client = self.connect(node)
        absent = [
            (("GET", "a"), None),
            (("MGET", "clock", "b"), [b"0", None]),
            (("PTTL", "c"), -2),
            (("SET", "d", "mine", "NX"), b"OK"),
            (("INCR", "e"), 1),
            (("EVAL", "return redis.call('EXISTS', 'f')", 0), 0),
            (("EVAL_RO", "return redis.call('EXISTS', KEYS[1])", 1, "g"), 0),
            (("SETRANGE", "h", 0, ""), 0),
            (("COPY", "i", "copy"), 0),
        ]
        # One transaction, so that all TTLs count from one time.
        client.call("EVAL", """
            for i = 1, 30000 do redis.call('SET', i, 0, 'PX', 1) end
            for _, key in ipairs(ARGV) do redis.call('SET', key, 7, 'PX', 2) end
            redis.call('SET', 'clock', 0, 'PX', 100000)""", 0, *"abcdefghijk")
        nodes.wait_until(lambda: client.call("PTTL", "clock") < 99_990, "their deadline passes")
        self.assertEqual(client.call_all([("GET", "clock")] * 70 + [("GET", "k")]),
                         [b"0"] * 70 + [None])
        for words, expected in absent:
            self.assertEqual(client.call(*words), expected, words)
        client.call("MULTI")
        client.call("GET", "j")
        self.assertEqual(client.call("EXEC"), [None])


if __name__ == "__main__":
    unittest.main(verbosity=2)
