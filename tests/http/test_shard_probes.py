"""The probes, metrics and data view of a shard in doubt, of a copy, and after their split."""

import json
import re
import unittest

import support
from support import get, nodes, port_of

import shards


def verdict_of(node):
    status = node.status()
    return status["health"], status["health_codes"]


def check(node, *flags):
    return nodes.run("status", shards.address_of(node), "--check", *flags)[0]


class Shards(unittest.TestCase):
    def expect(self, node, state, slots):
        port = port_of(node)
        ready = (200, "ok\n") if state == "serving" else (503, state + "\n")
        nodes.wait_until(lambda: get(port, "/ready")[::2] == ready, f"/ready is {ready}")
        nodes.wait_until(lambda: get(port, "/health")[0] == 200, "it is alive")
        lines = {f'ram_shard_state{{shard="{node.name[0]}",state="{state}"}} 1',
                 f'ram_shard_slots{{shard="{node.name[0]}"}} {slots}'}
        nodes.wait_until(lambda: lines <= set(get(port, "/metrics")[2].splitlines()), lines)

    def test_only_a_node_with_slots_is_ready(self):
        deployment = self.enterContext(shards.Deployment(1, support.FLAGS))
        parent, = deployment.add_shard("a")
        self.expect(parent, "doubt", 0)
        self.assertEqual(verdict_of(parent.wait_ok()), ("degraded", "shard-new"))
        self.assertEqual(parent.ask("PING"), b"PONG")
        deployment.must("init", "a")
        self.expect(parent, "serving", 16384)
        parent.ask("SET", "a", "moves")
        child, = deployment.add_shard("b", parent="a")
        self.expect(child, "copy", 0)
        nodes.wait_until(lambda: verdict_of(child) == ("ok", "shard-copy"), "it has a note")
        # Its parent's id would raise RamClusterReplaced after the split.
        self.assertIn('ram_cluster=""', get(port_of(child), "/metrics")[2])
        deployment.split("b")
        self.expect(parent, "serving", 8192)
        self.expect(child, "serving", 8192)
        metrics = get(port_of(child), "/metrics")[2]
        self.assertIn(f'ram_cluster="{child.status()["cluster"]}"', metrics)
        self.assertEqual({line.count('shard="b"') for line in metrics.splitlines()
                          if not line.startswith("#")}, {1})
        listed = json.loads(get(port_of(child), "/status.json")[2])["shards"]
        self.assertEqual([{field: shard[field] for field in "name own first last leader".split()}
                          for shard in listed], [
            {"name": "a", "own": 0, "first": 0, "last": 8191, "leader": shards.address_of(parent)},
            {"name": "b", "own": 1, "first": 8192, "last": 16383,
             "leader": shards.address_of(child)}])
        self.assertIn("moves", get(port_of(child), "/data.json?table=0&key=a")[2])
        self.assertIn("does not serve", get(port_of(parent), "/data.json?table=0&key=a")[2])

    def expect_unserved(self, node):
        nodes.wait_until(lambda: "shard-unserved" in verdict_of(node)[1], "it is in doubt")
        self.expect(node, "doubt", 0)
        self.assertEqual(verdict_of(node)[0], "down")
        self.assertIn('ram_health_code{code="shard-unserved",severity="down",'
                      f'shard="{node.name[0]}"}} 1\n', get(port_of(node), "/metrics")[2])
        self.assertIn(b"cluster_state:fail", node.ask("CLUSTER", "INFO"))
        self.assertEqual((check(node), check(node, "--allow-full")), (4, 4))
        # Scripts wait for these, and then repair it.
        self.assertEqual(node.ask("PING"), b"PONG")
        self.assertEqual(check(node, "--allow-degraded"), 0)
        self.assertEqual(check(node, "--allow-degraded", "--fail-on", "shard-unserved"), 4)

    def follow_the_advice(self, deployment, node):
        (words,) = re.findall(r"`ram shard (repair[^`]*)`", node.status()["health_advice"])
        deployment.must(*words.split(), at=node)
        nodes.wait_until(lambda: check(node) == 0, "it is ok")

    def test_a_recovered_shard_is_down_until_its_repair(self):
        deployment = self.enterContext(shards.Deployment(3, support.FLAGS)).start("a")
        survivor, *others = deployment["a"]
        for node in others:
            node.kill()
        nodes.wait_until(lambda: "no-quorum" in verdict_of(survivor)[1], "the quorum is lost")
        nodes.wait_until(lambda: nodes.run("recover", shards.address_of(survivor),
                                           "--others-are-dead")[0] == 0, "it has recovered")
        self.expect_unserved(survivor.wait_ok())
        self.follow_the_advice(deployment, survivor)

    def test_a_shard_that_restarts_empty_is_down_once_another_calls_it(self):
        deployment = self.enterContext(shards.Deployment(1, support.FLAGS)).start("a", "b")
        for name in ("a", "b"):
            (node,) = deployment[name]
            node.kill()
            self.expect_unserved(node.start().wait_ok())
            self.follow_the_advice(deployment, node)
            deployment.wait_ok()


if __name__ == "__main__":
    unittest.main()
