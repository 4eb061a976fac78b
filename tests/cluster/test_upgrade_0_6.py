"""Clusters of version 0.6.0 are upgraded under load. The format level stays, so they can go back.
One node gets the options of a distant node while the others are still old."""

import unittest

import nodes
import rolling
import shard_load
import upgrade_steps


class Release(unittest.TestCase):
    RELEASE = "0.6.0"


class MemoryOnly(upgrade_steps.ManualSteps, Release):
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


class Sharded(upgrade_steps.ShardSteps, Release):
    def test_shard_by_shard_under_load(self):
        deployment, a, b = self.start_released_shards()
        load = shard_load.Load(self, deployment)
        for members, is_last in ((a, False), (b, True)):
            for node in members:
                load.wait_for_more(100)
                self.restart(node, members)
            code, output = upgrade_steps.ram("shard", "each", upgrade_steps.address_of(a[0]), "--",
                                             "RAM.RAISE")
            self.assertEqual(code, 0 if is_last else 1, output)
            self.assertEqual("ram 0.6 runs in b" in output, not is_last, output)
        deployment.program = nodes.BINARY
        deployment.add_shard("c", parent="b")
        deployment.split("c")
        load.finish()


if __name__ == "__main__":
    unittest.main(verbosity=2)
