"""Keys that redis-py owns: when they go, and when their owner is told."""

import unittest

import redis

from support import nodes

import resp  # found through support


class Own(unittest.TestCase):
    def test_the_keys_of_a_deleted_user_are_removed(self):
        here, there, _ = self.enterContext(nodes.Nodes()).cluster(3)
        there.ask("ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all")
        owner = redis.Connection(port=here.client_port, username="shop", password="secret")
        self.addCleanup(owner.disconnect)
        owner.send_command("RAM.OWN", "lock", "shop")
        self.assertGreater(owner.read_response(), 0)
        there.ask("ACL", "DELUSER", "shop")
        nodes.wait_until(lambda: there.ask("GET", "lock") is None, "its keys go")


class LostKeys(unittest.TestCase):
    CHANGES = [
        [("DEL", "lock")],
        [("FLUSHDB",)],
        [("SET", "lock", "other")],
        [("PEXPIRE", "lock", 60_000)],
        [("RENAME", "lock", "elsewhere")],
        [("SET", "source", 1), ("RENAME", "source", "lock")],
        [("MULTI",), ("DEL", "lock"), ("EXEC",)],
        [("EVAL", "redis.call('DEL', KEYS[1])", 1, "lock")],
        [("EVAL", "return 1", 0), ("EVAL", "redis.call('APPEND', 'lock', 'x')", 0)],
        [("RAM.OWN", "lock", "other")],
    ]

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)

    def test_an_owner_is_closed_when_another_client_changes_its_key(self):
        for here, there in ((0, 0), (0, 1), (1, 2)):
            for change in self.CHANGES:
                with self.subTest(here=here, there=there, change=change), \
                        self.cluster[here].connect() as owner, \
                        self.cluster[there].connect() as other:
                    owner.call_all([("RAM.OWN", "lock", "me"), ("RAM.OWN", "second", "me")])
                    self.assertIsNone(other.call("RAM.OWN", "lock", "other", "NX"))
                    self.assertEqual(owner.call("PING"), b"PONG")
                    other.call_all(change)
                    self.assertRaises((resp.Unknown, resp.NotApplied), owner.call, "PING")
                    self.assertEqual(other.call("PING"), b"PONG")
                    nodes.wait_until(lambda: not other.call("EXISTS", "second"), "its keys go")

    def test_its_own_writes_close_nothing(self):
        with self.cluster[0].connect() as owner:
            for change in self.CHANGES:
                owner.call_all([("RAM.OWN", "lock", "me"), *change])
                self.assertEqual(owner.call("PING"), b"PONG", change)


if __name__ == "__main__":
    unittest.main(verbosity=2)
