"""Three nodes of version 0.1.0, under load, are replaced one after the other by this one:
nothing acknowledged is lost, nobody waits for long, and then what is new can be used."""

import random
import unittest

import clients
import nodes
from rolling import LEVEL, TOO_OLD, UpgradeChecks, Waiting, refusal, replace


class Upgrade(UpgradeChecks, unittest.TestCase):
    RELEASE = "0.1.0"

    def check_held_back(self, node, by):
        """`node` is new: it says who is not, and goes on with what all understand."""
        named = sorted(f"{one.name} runs 0.1.0" for one in by)
        for who in (node.status()["level_waits_for"],
                    refusal(node, "RAM.RAISE").removeprefix("ERR nothing to raise: "),
                    refusal(node, "SET", "new", "1", "PX", 60_000)
                    .removeprefix("ERR needs ram 0.2 on all nodes; ")):
            self.assertEqual(sorted(who.split(", ")), named)
        self.assertIsNone(node.ask("GET", "new"))

    def test_node_by_node_under_load(self):
        cluster = self.start_released()
        load = clients.Load(cluster, self.seed)
        waiting = Waiting(cluster)
        load.start()
        waiting.start()
        load.wait_for_more()

        # One is tried out, and taken back: the way back is open.
        replace(cluster[0], cluster)
        self.check_held_back(cluster[0], by=cluster[1:])
        load.wait_for_more()
        replace(cluster[0], cluster, self.old)

        order = random.Random(self.seed).sample(cluster, 3)
        for place, node in enumerate(order):
            load.wait_for_more()
            replace(node, cluster)
            if place < 2:
                self.check_held_back(node, by=order[place + 1:])
        load.wait_for_more()
        self.check_features_follow(cluster, self.all_nodes, self.old)
        load.wait_for_more()
        load.stop()
        waiting.stop()
        self.check_clients(cluster, load, waiting)

    def check_features_follow(self, cluster, all_nodes, old):
        self.assertEqual({node.status()["level"] for node in cluster}, {0})
        self.assertEqual(cluster[0].ask("RAM.RAISE"), b"OK")
        nodes.wait_until(lambda: all(node.status().get("level") == LEVEL for node in cluster),
                         "all nodes use what is new")
        self.assertEqual(cluster[0].ask("SET", "new", "1", "PX", 60_000), b"OK")
        self.assertIn(cluster[1].ask("PTTL", "new"), range(1, 60_001))
        # One that comes too late is told so, and nobody else is troubled.
        client, peer = nodes.free_ports(2)
        late = all_nodes.add("late", client, peer, [node.peer for node in cluster])
        late.become(old)
        late.start()
        nodes.wait_until(lambda: f"{TOO_OLD}; late runs 0.1.0" in
                         late.status().get("waiting_for", ""), "the old one knows why it waits")
        self.assertTrue(late.runs())
        late.kill()


if __name__ == "__main__":
    unittest.main(verbosity=2)
