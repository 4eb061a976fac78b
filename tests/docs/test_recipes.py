"""The Python recipes of docs/programming/recipes.md, taken out of the page and run against real
nodes, as the user of deploy.md. test_client_examples.py runs this with a newer redis-py, and the
lock and the watcher under faults."""

import concurrent.futures
import contextlib
import pathlib
import queue
import signal
import sys
import threading
import unittest

import redis

import python_examples
import shop

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import nodes  # noqa: E402  (found through the line above)


def setUpModule():
    global cluster
    cluster = unittest.enterModuleContext(nodes.Nodes()).cluster(
        3, ("--max-memory", "2MiB", "--when-full", "expire-first"))
    shop.create(cluster[0])


class PlainClients(unittest.TestCase):
    options = {}

    def setUp(self):
        self.recipes = python_examples.load_recipes(**self.options)
        self.addresses = [shop.address_of(node) for node in cluster]
        self.clients = [
            python_examples.plain_client(address, **self.options, **python_examples.PROTOCOL)
            for address in self.addresses]
        for client in self.clients:
            self.addCleanup(client.connection_pool.disconnect)
        cluster[0].ask("FLUSHDB")

    def reply(self, text):
        """`text` as these clients return it."""
        return text if self.options else text.encode()

    def try_lock(self, at):
        return self.recipes.try_lock(self.clients[at], "shop:lock", "one name")

    def register(self, key, endpoint):
        entry = self.recipes.register(self.addresses, key, endpoint)
        next(self.enterContext(contextlib.closing(entry)))
        return entry

    def test_a_lock_has_one_holder_and_passes_on_when_it_is_released(self):
        with self.try_lock(0) as first:
            with self.try_lock(1) as refused:
                self.assertEqual((refused.token, refused.held()), (None, False))
            self.assertTrue(first.held())
            self.assertEqual(self.clients[2].get("shop:lock"), self.reply(first.holder))
        with self.try_lock(1) as second:
            self.assertGreater(second.token, first.token)
            self.assertEqual((first.held(), second.held()), (False, True))

    def test_a_holder_notices_a_flush_and_leaves_its_successor_alone(self):
        with self.try_lock(0) as first:
            cluster[2].ask("FLUSHDB")
            second = self.enterContext(self.try_lock(1))
            self.assertGreater(second.token, first.token)
            nodes.wait_until(lambda: not first.held(), "it notices the loss")
        self.assertEqual(self.clients[2].get("shop:lock"), self.reply(second.holder))

    def test_another_candidate_takes_over_and_the_old_leader_is_fenced_off(self):
        elected = queue.SimpleQueue()

        def stand(name, client):
            resign = threading.Event()

            def work(lock):
                elected.put((name, lock))
                resign.wait(nodes.PATIENCE)
                return "resign"
            candidate = threading.Thread(
                target=self.recipes.lead, args=(client, "shop:leader", name, work), daemon=True)
            candidate.start()
            self.addCleanup(candidate.join, nodes.PATIENCE)
            self.addCleanup(resign.set)
            return resign

        def write(lock, plan):
            return self.recipes.set_as_leader(self.clients[2], lock, "shop:plan", plan)

        resign = {"a": stand("a", self.clients[0]), "b": stand("b", self.clients[1])}
        first, old = elected.get(timeout=nodes.PATIENCE)
        self.assertEqual(self.clients[2].get("shop:leader").split()[0], self.reply(first))
        self.assertTrue(write(old, "first"))
        self.assertTrue(elected.empty())

        resign[first].set()
        second, new = elected.get(timeout=nodes.PATIENCE)
        self.assertNotEqual(second, first)
        self.assertTrue(write(new, "second"))
        self.assertFalse(write(old, "late"))
        self.assertEqual(self.clients[2].get("shop:plan"), self.reply("second"))

    def test_a_candidate_stands_again_after_an_error_and_after_a_refused_write(self):
        client = self.clients[0]
        outcomes = []

        def work(lock):
            if not outcomes:
                outcomes.append("failed")
                raise redis.TimeoutError("as in a failover")
            if outcomes == ["failed"]:
                cluster[1].ask("FLUSHDB")
            outcomes.append(self.recipes.set_as_leader(client, lock, "shop:plan", "x"))
            return "resign" if outcomes[-1] else outcomes[-1]
        with self.assertLogs(level="ERROR"):
            self.recipes.lead(client, "shop:leader", "a", work)
        self.assertEqual((outcomes[:2], outcomes[-1]), (["failed", False], True))

    def test_a_watcher_reports_a_flush_as_a_reason_to_read_again(self):
        changes = self.enterContext(
            contextlib.closing(self.recipes.follow(self.addresses, "shop:flag:")))
        self.assertIsNone(next(changes))
        self.clients[1].set("shop:flag:a", "on")
        cluster[1].ask("FLUSHDB")
        self.clients[1].set("shop:flag:b", "on")
        self.assertEqual([change and change[3] for change in (next(changes) for _ in range(3))],
                         [self.reply("shop:flag:a"), None, self.reply("shop:flag:b")])

    def test_all_nodes_share_one_rate_limit(self):
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            allowed = pool.map(
                lambda i: self.recipes.allow(self.clients[i % 3], "shop:rate", 10, 600_000),
                range(60))
            self.assertEqual(sum(allowed), 10)

    def test_a_rate_limit_window_ends_although_requests_keep_coming(self):
        def allows():
            return self.recipes.allow(self.clients[0], "shop:rate", 1, 500)
        nodes.wait_until(lambda: not allows(), "the limit is reached")
        nodes.wait_until(allows, "the next window begins")

    def test_a_cache_hits_on_other_nodes_and_evicts_when_it_is_full(self):
        def cached(at, key, text, seconds=600):
            return self.recipes.cached(self.clients[at], key, lambda: self.reply(text), seconds)
        self.assertEqual(cached(0, "shop:old", "first"), self.reply("first"))
        self.assertEqual(cached(1, "shop:old", "again"), self.reply("first"))
        for i in range(100):
            cached(i % 3, f"shop:page:{i}", "x" * 50_000, 3_600)
        self.assertEqual(cached(2, "shop:old", "again"), self.reply("again"))

    def test_a_registry_lists_live_instances_only(self):
        def mail():
            return self.recipes.endpoints(self.clients[2], "shop:mail:")
        self.assertEqual(mail(), [])
        one = self.register("shop:mail:one", "10.0.0.7:25")
        self.register("shop:mail:two", "10.0.0.8:25")
        self.register("shop:web:one", "10.0.0.9:80")
        self.assertEqual(mail(), [self.reply("10.0.0.7:25"), self.reply("10.0.0.8:25")])
        one.close()
        nodes.wait_until(lambda: mail() == [self.reply("10.0.0.8:25")],
                         "the instance that has gone is no longer listed")

    def test_the_recipes_go_on_after_a_rolling_restart_and_after_a_flush(self):
        client = self.clients[2]
        entry = self.register("shop:mail:one", "10.0.0.7:25")

        def is_registered():
            next(entry)
            with contextlib.suppress(redis.ConnectionError):  # redis-py 4 does not retry
                return self.recipes.endpoints(client, "shop:mail:") == [self.reply("10.0.0.7:25")]

        def use(text):
            return (self.recipes.allow(client, "shop:rate", 1, 600_000),
                    self.recipes.cached(client, "shop:page", lambda: self.reply(text), 600))

        lock = self.enterContext(self.try_lock(0))
        self.assertEqual(use("first"), (True, self.reply("first")))
        for node in cluster:
            self.assertEqual(node.kill(signal.SIGTERM), 0)
            node.start().wait_ok()
            nodes.wait_until(is_registered, "it has registered again")
        self.assertEqual(use("second"), (False, self.reply("first")))
        self.assertTrue(lock.held())
        self.assertEqual(client.get("shop:lock"), self.reply(lock.holder))

        cluster[0].ask("FLUSHDB")
        nodes.wait_until(is_registered, "it has registered again")
        self.assertEqual(use("third"), (True, self.reply("third")))


class DecodingClients(PlainClients):
    options = {"decode_responses": True}


if __name__ == "__main__":
    unittest.main(verbosity=2)
