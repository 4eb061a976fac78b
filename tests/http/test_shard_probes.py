"""The probes, metrics and data view of a shard in doubt, of a copy, and after their split."""

import json
import unittest

import support
from support import get, nodes, port_of

import shards


class Shards(unittest.TestCase):
    def expect(self, node, state, slots):
        port = port_of(node)
        ready = (200, "ok\n") if state == "serving" else (503, state + "\n")
        nodes.wait_until(lambda: get(port, "/ready")[::2] == ready, f"/ready is {ready}")
        nodes.wait_until(lambda: get(port, "/health")[0] == 200, "it is alive")
        lines = {f'ram_shard_state{{shard="{node.name[0]}",state="{state}"}} 1',
                 f"ram_shard_slots {slots}"}
        nodes.wait_until(lambda: lines <= set(get(port, "/metrics")[2].splitlines()), lines)

    def test_only_a_node_with_slots_is_ready(self):
        deployment = self.enterContext(shards.Deployment(1, support.FLAGS))
        parent, = deployment.add_shard("a")
        self.expect(parent, "doubt", 0)
        self.assertEqual(parent.wait_ok().status()["health"], "degraded")
        deployment.must("init", "a")
        self.expect(parent, "serving", 16384)
        parent.ask("SET", "a", "moves")
        child, = deployment.add_shard("b", parent="a")
        self.expect(child, "copy", 0)
        deployment.split("b")
        self.expect(parent, "serving", 8192)
        self.expect(child, "serving", 8192)
        self.assertEqual(json.loads(get(port_of(child), "/status.json")[2])["shards"], [
            {"name": "a", "own": 0, "first": 0, "last": 8191, "leader": shards.address_of(parent)},
            {"name": "b", "own": 1, "first": 8192, "last": 16383,
             "leader": shards.address_of(child)}])
        self.assertIn("moves", get(port_of(child), "/data.json?table=0&key=a")[2])
        self.assertIn("does not serve", get(port_of(parent), "/data.json?table=0&key=a")[2])


if __name__ == "__main__":
    unittest.main()
