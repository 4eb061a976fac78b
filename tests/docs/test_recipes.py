"""The Python recipes of docs/programming/recipes.md, taken out of the page and run against real
nodes. test_client_examples.py runs this with each redis-py, and all recipes under faults."""

import concurrent.futures
import contextlib
import pathlib
import queue
import sys
import threading
import unittest

import redis

import python_examples

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import nodes  # noqa: E402  (found through the line above)

recipes = python_examples.load_recipes()


class Recipes(unittest.TestCase):
    def start(self, *flags):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3, flags)
        self.addresses = [f"127.0.0.1:{node.client_port}" for node in self.cluster]
        self.clients = [redis.Redis.from_url(f"redis://{address}") for address in self.addresses]
        for client in self.clients:
            self.addCleanup(client.connection_pool.disconnect)

    def hold(self, addresses, name):
        return self.enterContext(contextlib.closing(recipes.hold(addresses, "lock", name)))

    def test_a_lock_has_one_holder_and_passes_on_when_it_is_released(self):
        self.start()
        one, two = self.hold(self.addresses, "one"), self.hold(self.addresses[1:], "two")
        first = nodes.wait_until(one.__next__, "it holds the lock")
        self.assertEqual([next(two), next(one)], [None, first])
        one.close()
        self.assertGreater(nodes.wait_until(lambda: next(two), "the lock is free"), first)

    def test_a_holder_notices_that_another_client_deleted_its_lock(self):
        self.start()
        one, two = self.hold(self.addresses, "one"), self.hold(self.addresses[1:], "two")
        first = nodes.wait_until(one.__next__, "it holds the lock")
        self.clients[2].delete("lock")
        self.assertGreater(nodes.wait_until(two.__next__, "the other holds it"), first)
        self.assertEqual([next(one), next(one)], [None, None])

    def test_another_candidate_takes_over_and_the_old_leader_is_fenced_off(self):
        self.start()
        elected = queue.SimpleQueue()

        def stand(name, addresses):
            resign = threading.Event()

            def work(token):
                elected.put((name, token))
                resign.wait(nodes.PATIENCE)
                return False
            threading.Thread(target=recipes.lead, args=(addresses, "leader", name, work),
                             daemon=True).start()
            self.addCleanup(resign.set)
            return resign

        resign = {"a": stand("a", self.addresses), "b": stand("b", self.addresses[1:])}
        client = self.clients[2]
        first, old = elected.get(timeout=nodes.PATIENCE)
        self.assertEqual(client.get("leader"), first.encode())
        self.assertTrue(recipes.set_as_leader(client, "leader", old, "plan", "first"))
        self.assertTrue(elected.empty())

        resign[first].set()
        second, new = elected.get(timeout=nodes.PATIENCE)
        self.assertNotEqual(second, first)
        self.assertTrue(recipes.set_as_leader(client, "leader", new, "plan", "second"))
        self.assertFalse(recipes.set_as_leader(client, "leader", old, "plan", "late"))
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
        self.assertEqual(recipes.endpoints(client, "mail"), [])
        entries = [recipes.register(self.addresses, *entry)
                   for entry in (("mail", "one", "10.0.0.7:25"), ("mail", "two", "10.0.0.8:25"),
                                 ("shop", "one", "10.0.0.9:80"))]
        for entry in entries:
            self.addCleanup(entry.close)
            nodes.wait_until(entry.__next__, "it is registered")
        self.assertEqual(recipes.endpoints(client, "mail"), [b"10.0.0.7:25", b"10.0.0.8:25"])
        entries[0].close()
        nodes.wait_until(lambda: recipes.endpoints(client, "mail") == [b"10.0.0.8:25"],
                         "the instance that has gone is no longer listed")
        client.delete("service:mail:two")
        nodes.wait_until(lambda: next(entries[1]), "it has registered again")
        self.assertEqual(recipes.endpoints(client, "mail"), [b"10.0.0.8:25"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
