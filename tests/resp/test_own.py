"""Keys that redis-py owns: one program at a time has a lock, and the next when its node dies."""

import inspect
import pathlib
import unittest

import redis

from support import nodes

ROOT = pathlib.Path(__file__).parents[2]


# As docs/guarantees.md has it.
def hold(ports, key, name):
    """Whether `key` is ours, each time anew: its fencing token, or None."""
    while True:
        for port in ports:
            # Not a pool's: the key goes with it. And who waits for long may have lost it.
            node = redis.Connection(port=port, socket_timeout=2)
            token = None
            try:
                while True:
                    node.send_command(*(["PING"] if token else ["RAM.OWN", key, name, "NX"]))
                    answer = node.read_response()
                    token = token or answer
                    yield token
            except redis.RedisError:
                pass  # the next one
            finally:
                node.disconnect()
            yield None


class Own(unittest.TestCase):
    def test_the_manual_has_this_example(self):
        manual = (ROOT / "docs/guarantees.md").read_text(encoding="utf-8")
        self.assertIn(inspect.getsource(hold), manual)

    def test_one_at_a_time_holds_a_lock(self):
        cluster = self.enterContext(nodes.Nodes()).cluster(3)
        ports = [node.client_port for node in cluster]
        one, two = hold(ports, "lock", "one"), hold(ports[1:], "lock", "two")
        first = next(one)
        self.assertEqual([next(two), next(one), next(two)], [None, first, None])
        cluster[0].kill()
        self.assertIsNone(next(one))
        second = nodes.wait_until(lambda: next(two), "the lock of a dead node's client is free")
        self.assertGreater(second, first)
        self.assertIsNone(next(one))
        two.close()
        third = nodes.wait_until(lambda: next(one), "who goes gives it back")
        self.assertGreater(third, second)

    def test_the_keys_of_a_user_who_is_no_more_go(self):
        here, there, _ = self.enterContext(nodes.Nodes()).cluster(3)
        there.ask("ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all")
        owner = redis.Connection(port=here.client_port, username="shop", password="secret")
        self.addCleanup(owner.disconnect)
        owner.send_command("RAM.OWN", "lock", "shop")
        self.assertGreater(owner.read_response(), 0)
        there.ask("ACL", "DELUSER", "shop")
        nodes.wait_until(lambda: there.ask("GET", "lock") is None, "its keys go")


if __name__ == "__main__":
    unittest.main(verbosity=2)
