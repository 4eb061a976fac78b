"""ioredis and node-redis, the Redis clients of most Node.js programs, unchanged, against three real
nodes.

They are installed below the build directory as package-lock.json says. Without Node.js or npm, the
test says SKIPPED. RAM_FAILOVERS is the number of failovers in a row.
"""

import contextlib
import os
import pathlib
import random
import select
import signal
import socket
import subprocess
import time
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

    def each_library(self, script, in_the_end, signal_name="SIGKILL", leader_first=True):
        for library in ("ioredis", "node-redis"):
            with self.subTest(library), support.nodes.Nodes() as nodes:
                cluster = nodes.cluster(3)
                leader = support.nodes.leader_of(cluster)
                cluster.sort(key=lambda node: (node is leader) != leader_first)
                ports = [str(node.client_port) for node in cluster]
                done = subprocess.run(["node", str(SOURCE / script), library, *ports],
                                      env={**os.environ, "NODE_PATH": str(self.modules),
                                           "RAM_TEST_SIGNAL": signal_name},
                                      stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True, timeout=100,
                                      check=False)
                print(done.stdout)
                self.assertEqual(done.returncode, 0)
                self.assertIn(in_the_end, done.stdout)


class Failovers(unittest.TestCase):
    """ioredis gives up for good if +switch-master arrives while it asks the Sentinels."""

    def setUp(self):
        self.cluster = self.enterContext(support.nodes.Nodes()).cluster(3)

    def start_clients(self, count, ports):
        self.clients = self.enterContext(subprocess.Popen(
            ["node", str(SOURCE / "failovers.cjs"), str(count), *map(str, ports)],
            env={**os.environ, "NODE_PATH": str(Ioredis.modules)}, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(self.clients.kill)
        self.check_clients_write("at the start")

    def check_clients_write(self, when):
        with contextlib.suppress(BrokenPipeError):  # its output says why
            self.clients.stdin.write(b"\n")
        ready, _, _ = select.select([self.clients.stdout], [], [], support.PATIENCE)
        self.assertTrue(ready, f"a client hangs {when}")
        self.assertEqual(self.clients.stdout.readline(), b"written\n", when)

    def check_a_slow_reconnect_after(self, number):
        """The second Sentinel never answers, so the client asks for two seconds."""
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        leader = support.nodes.leader_of(self.cluster)
        others = [node for node in self.cluster if node is not leader]
        self.start_clients(1, [leader.client_port, silent.getsockname()[1],
                               *(node.client_port for node in others)])
        support.nodes.wait_until(
            lambda: all(b" sub=1 " in node.ask("CLIENT", "LIST") for node in others), "subscribed")
        leader.kill(number)
        self.check_clients_write("after the failover")

    def test_a_slow_reconnect_after_a_crash(self):
        self.check_a_slow_reconnect_after(signal.SIGKILL)

    def test_a_slow_reconnect_after_a_stop(self):
        self.check_a_slow_reconnect_after(signal.SIGTERM)

    def test_failovers_in_a_row(self):
        chance = random.Random(1)

        def crash(leader):
            leader.kill()

        def stop(leader):
            leader.kill(signal.SIGTERM)

        def crash_and_restart(leader):
            leader.kill()
            leader.start()

        def hand_over_and_crash(leader):
            heir = chance.choice([node for node in self.cluster if node is not leader])
            with contextlib.suppress(support.nodes.resp.NotApplied, support.nodes.resp.Unknown):
                leader.ask("RAM.TRANSFER", heir.name)
            leader.kill()

        def freeze_and_crash(leader):
            leader.pause()
            time.sleep(chance.uniform(0, 2))  # the length of the freeze is the fault
            leader.kill()

        def is_whole():
            members = support.nodes.leader_of(self.cluster).members()
            return [(one["state"], one["role"]) for one in members] == [("up", "voter")] * 3

        faults = [freeze_and_crash] + [crash, stop, crash_and_restart, hand_over_and_crash] * 5
        self.start_clients(10, [node.client_port for node in self.cluster])
        for number in range(int(os.environ.get("RAM_FAILOVERS", 5))):
            fault = faults[number % len(faults)]
            leader = support.nodes.leader_of(self.cluster)
            fault(leader)
            self.check_clients_write(f"after failover {number + 1}, {fault.__name__}")
            if not leader.runs():
                leader.start()
            leader.wait_ok()
            support.nodes.wait_until(is_whole, "all three nodes vote")


if __name__ == "__main__":
    Ioredis.modules = npm.install(SOURCE, "ioredis")
    unittest.main(verbosity=2)
