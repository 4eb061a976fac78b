"""Pipelines that a client writes whole before it reads, as redis-py does."""

import os
import unittest

import redis

import light
import nodes
from light import MIB

KEY, VALUE = "k" * 40, b"v" * 1_000
GETS = int(os.environ.get("RAM_PIPELINE_GETS", 300_000))


def pipeline_of(node, count):
    client = redis.Redis(port=node.client_port)
    client.set(KEY, VALUE)
    pipeline = client.pipeline(transaction=False)
    for _ in range(count):
        pipeline.get(KEY)
    return pipeline


class WholePipelines(unittest.TestCase):
    def check_finishes(self, node, count):
        self.assertEqual(pipeline_of(node, count).execute().count(VALUE), count)

    def test_with_default_settings(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        self.check_finishes(node, GETS)

    def test_one_that_does_not_fit_is_closed_and_a_shorter_one_finishes(self):
        limit = 32 * MIB
        bed = self.enterContext(light.Testbed(limit, nodes.least_room(limit)))
        (node,) = bed.cluster(1)
        node.ask("SET", KEY, VALUE)
        with bed.open(node) as client:
            address = "%s:%d" % client.getsockname()
            with self.assertRaises(ConnectionError):
                client.sendall(light.encoded(b"GET", KEY.encode()) * 3_000_000)
        node.wait_logged(f"longer pipeline than fits into memory .* client={address}; "
                         "send shorter pipelines")
        self.check_finishes(node, 100_000)
        light.check_peaks("whole pipelines", {"node": [node]}, limit)


if __name__ == "__main__":
    unittest.main(verbosity=2)
