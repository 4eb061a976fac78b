"""Clusters of version 0.6.0 are upgraded under load. The format level stays, so they can go back.
One node gets the options of a distant node while the others are still old."""

import unittest

import nodes
import rolling
import upgrade_steps


class MemoryOnly(upgrade_steps.ManualSteps, unittest.TestCase):
    RELEASE = "0.6.0"

    def start(self, node, program=nodes.BINARY):
        node.become(program)
        node.start()
        self.must("status", upgrade_steps.address_of(node), "--wait", program=program)
        self.assertEqual("avoids_leading" in node.members()[0], program != self.old)

    def test_node_by_node_under_load_and_back(self):
        far, *near = cluster = self.start_released()
        load, waiting = rolling.PacedLoad(cluster, self.seed), rolling.Waiting(cluster)
        load.start()
        waiting.start()

        def restart(node, program=nodes.BINARY):
            load.wait_for_more()
            self.restart(node, cluster, program)

        def is_marked_at(node):
            return [one["name"] for one in node.members() if one["avoids_leading"]] == [far.name]

        # The limit makes its description as long as a voter's can be.
        restart(far.told("--no-read-lease", "--avoid-leading", "--max-memory", str(1 << 60)))
        # The old members keep the marks, as a part of the version.
        for node in near:
            self.assertIn("+r+a", next(one["version"] for one in node.members()
                                       if one["name"] == far.name))
        # An old leader may hand over to it, and must get the leadership back.
        for node in near:
            restart(node, self.old)
            nodes.leader_of(near)
        for node in near:
            restart(node)
            nodes.wait_until(lambda: is_marked_at(node), f"{node.name} reads the marks")
        nodes.leader_of(near)
        for node in cluster:
            restart(node.told(), self.old)
        load.stop()
        waiting.stop()
        self.check_clients(cluster, load, waiting)


class Durable(MemoryOnly):
    def flags_of(self, name):
        return "--data-dir", self.all_nodes.directory / name

    def start(self, node, program=nodes.BINARY):
        """A node that could not read its files would copy the data from the others."""
        super().start(node, program)
        self.assertEqual(node.status()["disk_start"], "resumed")


if __name__ == "__main__":
    unittest.main(verbosity=2)
