"""The recipes of docs/programming/recipes.md, taken out of the page and run against real nodes."""

import concurrent.futures
import contextlib
import pathlib
import queue
import re
import sys
import threading
import types
import unittest

import redis

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/cluster"))

import nodes  # noqa: E402  (found through the line above)

PAGE = ROOT / "docs/programming/recipes.md"
recipes = types.ModuleType("recipes")
exec("\n".join(re.findall(r"^```python\n(.*?)^```$", PAGE.read_text("utf-8"), re.M | re.S)),
     vars(recipes))


class Recipes(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3, flags)
        self.ports = [node.client_port for node in self.cluster]
        self.clients = [self.enterContext(redis.Redis(port=port)) for port in self.ports]

    def hold(self, ports, name):
        return self.enterContext(contextlib.closing(recipes.hold(ports, "lock", name)))

    def test_a_lock_has_one_holder_and_passes_on_when_it_is_released(self):
        self.start()
        one, two = self.hold(self.ports, "one"), self.hold(self.ports[1:], "two")
        first = next(one)
        self.assertIsNotNone(first)
        self.assertEqual([next(two), next(one)], [None, first])
        one.close()
        self.assertGreater(nodes.wait_until(lambda: next(two), "the lock is free"), first)

    def test_a_holder_notices_that_another_client_deleted_its_lock(self):
        self.start()
        one, two = self.hold(self.ports, "one"), self.hold(self.ports[1:], "two")
        first = next(one)
        self.clients[2].delete("lock")
        self.assertGreater(next(two), first)
        self.assertEqual([next(one), next(one)], [None, None])

    def test_another_candidate_takes_over_and_the_old_leader_is_fenced_off(self):
        self.start()
        elected = queue.SimpleQueue()

        def stand(name, ports):
            resign = threading.Event()

            def work(token):
                elected.put((name, token))
                resign.wait(nodes.PATIENCE)
                return False
            threading.Thread(target=recipes.lead, args=(ports, name, work, 0.02),
                             daemon=True).start()
            self.addCleanup(resign.set)
            return resign

        resign = {"a": stand("a", self.ports), "b": stand("b", self.ports[1:])}
        client = self.clients[2]
        first, old = elected.get(timeout=nodes.PATIENCE)
        self.assertEqual(client.get("leader"), first.encode())
        self.assertTrue(recipes.set_as_leader(client, old, "plan", "first"))
        self.assertTrue(elected.empty())

        resign[first].set()
        second, new = elected.get(timeout=nodes.PATIENCE)
        self.assertNotEqual(second, first)
        self.assertTrue(recipes.set_as_leader(client, new, "plan", "second"))
        self.assertFalse(recipes.set_as_leader(client, old, "plan", "late"))
        self.assertEqual(client.get("plan"), b"second")

    def test_all_nodes_share_one_rate_limit(self):
        self.start()
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            allowed = pool.map(lambda i: recipes.allow(self.clients[i % 3], "bob", 10, 600_000),
                               range(60))
            self.assertEqual(sum(allowed), 10)

    def test_a_rate_limit_window_ends_although_requests_keep_coming(self):
        self.start()
        client = self.clients[0]
        nodes.wait_until(lambda: not recipes.allow(client, "bob", 1, 500), "the limit is reached")
        nodes.wait_until(lambda: recipes.allow(client, "bob", 1, 500), "the next window begins")

    def test_a_cache_hits_on_other_nodes_and_evicts_when_it_is_full(self):
        self.start("--max-memory", "2MiB", "--when-full", "expire-first")
        self.assertEqual(recipes.cached(self.clients[0], "old", lambda: b"first", 600), b"first")
        self.assertEqual(recipes.cached(self.clients[1], "old", lambda: b"again", 600), b"first")
        for i in range(100):
            recipes.cached(self.clients[i % 3], f"page:{i}", lambda: b"x" * 50_000, 3_600)
        self.assertEqual(recipes.cached(self.clients[2], "old", lambda: b"again", 600), b"again")

    def test_a_registry_lists_live_instances_only(self):
        self.start()
        client = self.clients[2]
        self.assertEqual(recipes.addresses(client, "mail"), [])
        one = recipes.register(self.ports[0], "mail", "one", "10.0.0.7:25")
        for other in (recipes.register(self.ports[1], "mail", "two", "10.0.0.8:25"),
                      recipes.register(self.ports[1], "shop", "one", "10.0.0.9:80")):
            self.addCleanup(other.disconnect)
        self.assertEqual(recipes.addresses(client, "mail"), [b"10.0.0.7:25", b"10.0.0.8:25"])
        one.disconnect()
        nodes.wait_until(lambda: recipes.addresses(client, "mail") == [b"10.0.0.8:25"],
                         "the instance that has gone is no longer listed")


if __name__ == "__main__":
    unittest.main(verbosity=2)
