"""The memory limit bounds a node's subscriptions, and all nodes count 300,000 of them."""

import contextlib
import unittest

from support import nodes
import resp  # found through support

BATCH = 5_000


def reply_unless_refused(call, *words):
    with contextlib.suppress(resp.CommandError, resp.NotApplied, resp.Unknown):
        return call(*words)
    return None


class ManySubscriptions(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3, ["--max-memory", "64MiB"])
        self.client = self.enterContext(self.cluster[0].connect())
        self.subscriptions = 0

    def subscribe(self, command, template, numbers):
        for first in numbers[::BATCH]:
            names = [template % number for number in range(first, first + BATCH)]
            self.client.send(command, *names)
            for _ in names:
                self.subscriptions = self.client.reply()[2]

    def all_count(self, subscribers, patterns):
        return all(node.ask("PUBSUB", "NUMSUB", "room:0", "room:199999")[1::2] == subscribers and
                   node.ask("PUBSUB", "NUMPAT") == patterns for node in self.cluster)

    def raise_memory_limit(self, node):
        command = ("CONFIG", "SET", "maxmemory", "2gb")
        nodes.wait_until(lambda: reply_unless_refused(node.ask, *command), "the limit is raised")

    def test_they_fit_after_the_advice_of_the_error(self):
        with self.assertRaisesRegex(resp.CommandError, "^ERR .* raise --max-memory on all nodes"):
            self.subscribe("SUBSCRIBE", "room:%d", range(200_000))
        self.assertGreater(self.subscriptions, 120_000)
        for node in self.cluster:
            self.raise_memory_limit(node)
        nodes.wait_until(lambda: reply_unless_refused(self.client.call, "SUBSCRIBE", "room:199999"),
                         "there is room")
        self.subscribe("SUBSCRIBE", "room:%d", range(120_000, 200_000))
        self.subscribe("PSUBSCRIBE", "user:%d:*", range(100_000))
        self.assertEqual(self.subscriptions, 300_000)

        nodes.wait_until(lambda: self.all_count([1, 1], 100_000), "all nodes count them")
        publish = (self.cluster[1].ask, "PUBLISH", "user:99999:a", "x")
        nodes.wait_until(lambda: reply_unless_refused(*publish) == 1, "PUBLISH counts a pattern")
        self.assertEqual(self.client.reply(), [b"pmessage", b"user:99999:*", b"user:99999:a", b"x"])
        self.client.close()
        nodes.wait_until(lambda: self.all_count([0, 0], 0), "no node counts them any more")


if __name__ == "__main__":
    unittest.main(verbosity=2)
