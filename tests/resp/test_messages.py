"""Messages over three nodes: published at any, heard at all, after the data that they speak of; and
subscriptions of redis-py that come back elsewhere when their node dies."""

import threading
import time
import unittest

import redis
import redis.sentinel

from support import Raw, nodes


class Messages(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.all = self.nodes.cluster(3)
        self.clients = [redis.Redis(port=node.client_port, decode_responses=True)
                        for node in self.all]

    def subscribed(self, client, *channels, patterns=()):
        """A subscription that the server has confirmed."""
        listener = client.pubsub(ignore_subscribe_messages=False)
        listener.subscribe(*channels)
        if patterns:
            listener.psubscribe(*patterns)
        for _ in range(len(channels) + len(patterns)):
            self.assertIn("subscribe", listener.get_message(timeout=nodes.PATIENCE)["type"])
        return listener

    def test_heard_everywhere_in_one_order_after_the_data(self):
        count = 600
        heard = [[] for _ in self.all]
        errors = []

        def listen(at):
            reader = Raw(self.all[at].client_port)
            reader.ask("RAM.READS", "stale")  # whatever is there
            try:
                while len(heard[at]) < count:
                    message = listeners[at].get_message(timeout=nodes.PATIENCE)
                    text = message["data"]
                    heard[at].append(text)
                    if reader.ask("GET", f"k{text}") != b"$1\r\nv\r\n":
                        errors.append((at, text))
            except Exception as error:  # told to the test, which fails
                errors.append(error)
            reader.__exit__()

        def publish(at):
            for i in range(count // 3):
                with self.clients[at].pipeline(transaction=i % 2 == 0) as pipeline:
                    pipeline.set(f"k{at}.{i}", "v").publish("news", f"{at}.{i}").execute()

        listeners = [self.subscribed(client, "news") for client in self.clients]
        threads = [threading.Thread(target=work, args=(at,))
                   for at in range(3) for work in (listen, publish)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(errors, [])
        self.assertEqual(len(set(heard[0])), count)
        self.assertEqual(heard[0], heard[1])
        self.assertEqual(heard[0], heard[2])

    def test_counts_are_of_the_whole_cluster(self):
        listeners = [self.subscribed(self.clients[0], "a", "b", patterns=["a*"]),
                     self.subscribed(self.clients[1], "a")]
        for client in self.clients:
            nodes.wait_until(lambda client=client: client.pubsub_numsub("a", "b", "c")
                             == [("a", 2), ("b", 1), ("c", 0)] and client.pubsub_numpat() == 1,
                             "it has heard of all")
            self.assertEqual(sorted(client.pubsub_channels()), ["a", "b"])
            self.assertEqual(client.publish("a", "x"), 3)
            self.assertEqual(client.eval("return redis.call('PUBLISH', 'a', 'x')", 0), 3)
        for listener, times in zip(listeners, (12, 6)):
            for _ in range(times):
                self.assertEqual(listener.get_message(timeout=nodes.PATIENCE)["data"], "x")
        self.all[1].kill()

        def reached():
            try:
                return self.clients[2].publish("a", "x")
            except redis.ResponseError as error:  # if the dead one led, until another does
                self.assertRegex(str(error), "^(CLUSTERDOWN|INDOUBT)")
                return None
        nodes.wait_until(lambda: reached() == 2, "the dead do not count")

    def test_a_subscription_comes_back_at_another_node(self):
        addresses = [("127.0.0.1", node.client_port) for node in self.all]
        sentinel = redis.sentinel.Sentinel(addresses, socket_timeout=3)
        listener = sentinel.master_for("mymaster", decode_responses=True).pubsub(
            ignore_subscribe_messages=True)
        listener.subscribe("news")
        listener.psubscribe("w*")
        killed = nodes.leader_of(self.all)
        others = [client for node, client in zip(self.all, self.clients) if node is not killed]

        def hears(channel):
            """As programs do that want to go on: by asking again."""
            end = time.monotonic() + nodes.PATIENCE
            while time.monotonic() < end:
                try:
                    others[0].publish(channel, "x")
                    message = listener.get_message(timeout=0.1)
                    if message is not None and message["channel"] == channel:
                        return True
                except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError):
                    pass
            return False
        self.assertTrue(hears("news"))
        killed.kill()
        self.assertTrue(hears("weather"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
