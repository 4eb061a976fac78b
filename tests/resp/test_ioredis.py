"""ioredis and node-redis, the Redis clients of most Node.js programs, unchanged, against three real
nodes.

They are installed below the build directory as package-lock.json says. Where that is not possible
(no Node.js, no npm, no network) the test says SKIPPED and why.
"""

import os
import pathlib
import subprocess
import unittest

import support  # also puts tests/cluster on the path

import npm

SOURCE = pathlib.Path(__file__).resolve().parent / "ioredis"


class Ioredis(unittest.TestCase):
    modules = None

    def test_against_three_nodes(self):
        nodes = self.enterContext(support.nodes.Nodes())
        ports = [str(node.client_port) for node in nodes.cluster(3)]
        for script in ("clients.cjs", "node_redis.cjs"):
            with self.subTest(script):
                done = subprocess.run(["node", str(SOURCE / script), *ports],
                                      env={**os.environ, "NODE_PATH": str(self.modules)},
                                      stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True, timeout=120,
                                      check=False)
                print(done.stdout)
                self.assertEqual(done.returncode, 0)
                self.assertRegex(done.stdout, r"(?m)^\S* ?pass [1-9]")
                self.assertRegex(done.stdout, r"(?m)^\S* ?fail 0$")

    def test_goes_on_elsewhere_when_its_node_dies(self):
        self.each_library("sentinel.cjs", "went on elsewhere")

    def test_sentinel_clients_leave_a_frozen_leader(self):
        # The first Sentinel in the list is the one that a client listens to.
        for leader_first in (False, True):
            with self.subTest(leader_first=leader_first):
                self.each_library("sentinel.cjs", "went on elsewhere", "SIGSTOP", leader_first)

    def test_subscriptions_come_back_when_their_node_dies(self):
        self.each_library("messages.cjs", "heard again elsewhere")

    def test_a_cache_forgets_what_is_written_elsewhere(self):
        nodes = self.enterContext(support.nodes.Nodes())
        ports = [str(node.client_port) for node in nodes.cluster(3)]
        print(support.run("env", f"NODE_PATH={self.modules}", "node", SOURCE / "cache.cjs", *ports))

    def each_library(self, script, in_the_end, signal="SIGKILL", leader_first=True):
        for library in ("ioredis", "node-redis"):
            with self.subTest(library), support.nodes.Nodes() as nodes:
                cluster = nodes.cluster(3)
                leader = support.nodes.leader_of(cluster)
                cluster.sort(key=lambda node: (node is leader) != leader_first)
                ports = [str(node.client_port) for node in cluster]
                done = subprocess.run(["node", str(SOURCE / script), library, *ports],
                                      env={**os.environ, "NODE_PATH": str(self.modules),
                                           "RAM_TEST_SIGNAL": signal},
                                      stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True, timeout=100,
                                      check=False)
                print(done.stdout)
                self.assertEqual(done.returncode, 0)
                self.assertIn(in_the_end, done.stdout)


if __name__ == "__main__":
    Ioredis.modules = npm.install(SOURCE, "ioredis")
    unittest.main(verbosity=2)
