"""Client libraries with their default retries, through short losses of quorum: no reply makes one
repeat a write, and each still leaves a node that is cut off.

Each client is a process whose loops increment new keys, so a value above 1 is a duplicate. After
each line of input, it waits until all its loops have succeeded again. It then prints a JSON object
with the seconds that took, and the count of each outcome so far."""

import collections
import json
import os
import pathlib
import select
import subprocess
import sys
import time
import unittest

from support import encode, nodes  # also puts tests/cluster on the path

import netns
import newer_redis_py
import npm

HERE = pathlib.Path(__file__).resolve().parent
OUTAGE_SECONDS = (1, 1.5, 2, 2.5, 3, 3.5)
COMMON = ("redis-py sentinel", "redis-py cluster", "ioredis sentinel", "repeater named",
          "repeater unnamed")
# The modes with a hyphen follow further advice of clients.md.
CLIENTS = (*COMMON, "redis-py plain", "ioredis plain", "ioredis cluster", "ioredis sentinel-once")
MOVING = (*COMMON, "ioredis cluster-reconnect")
# It closes its connection when the leader changes, and sends the unanswered commands again.
RESENDS_BY_ITSELF = "ioredis sentinel"


class Case(unittest.TestCase):
    def start_clients(self, names, cluster):
        """Those that know only one node get the leader."""
        if not REDIS_PY:
            self.skipTest("needs a newer redis-py")
        leader = nodes.leader_of(cluster)
        addresses = [f"{node.place.client_host}:{node.client_port}"
                     for node in sorted(cluster, key=lambda node: node is not leader)]
        environment = {**os.environ, "NODE_PATH": str(MODULES), "PYTHONPATH": str(REDIS_PY)}
        if leader.password:
            environment["RAM_TEST_PASSWORD"] = leader.password
        self.clients = {}
        for name in names:
            program = (["node", HERE / "ioredis/outages.cjs"] if name.startswith("ioredis")
                       else [sys.executable, "-B", HERE / "outage_client.py"])
            self.clients[name] = self.enterContext(subprocess.Popen(
                [*program, *name.split(), *addresses], env=environment, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, bufsize=0))
            self.addCleanup(self.clients[name].kill)
        self.wait_served()

    def wait_served(self):
        for client in self.clients.values():
            client.stdin.write(b"\n")
        reports = {}
        for name, client in self.clients.items():
            ready, _, _ = select.select([client.stdout], [], [], nodes.PATIENCE)
            self.assertTrue(ready, f"{name} is not served")
            reports[name] = json.loads(client.stdout.readline())
        return reports


def count_duplicates(node):
    duplicates = collections.Counter()
    with node.connect() as client:
        keys = client.call("KEYS", "*")
        for first in range(0, len(keys), 1_000):
            some = keys[first:first + 1_000]
            duplicates.update(key.decode().partition("/")[0]
                              for key, value in zip(some, client.call("MGET", *some))
                              if int(value) > 1)
    return duplicates


class LossOfQuorum(Case):
    def setUp(self):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3, ["--redis-cluster"])

    def followers(self):
        leader = nodes.leader_of(self.cluster)
        return [node for node in self.cluster if node is not leader]

    def test_no_increment_is_applied_twice(self):
        self.start_clients(CLIENTS, self.cluster)
        for seconds in OUTAGE_SECONDS * int(os.environ.get("RAM_ROUNDS", "2")):
            frozen = self.followers()
            for node in frozen:
                node.pause()
            time.sleep(seconds)  # the length of the outage
            for node in frozen:
                node.resume()
            for node in self.cluster:
                node.wait_ok()
            reports = self.wait_served()
        for client in self.clients.values():
            client.kill()
        duplicates = count_duplicates(nodes.leader_of(self.cluster))
        for name, report in reports.items():
            del report["seconds"]
            print(f"{name:22} {duplicates[name]:3} duplicates; {report}", file=sys.stderr)
        del duplicates[RESENDS_BY_ITSELF]
        self.assertEqual(duplicates, {})
        self.assertTrue(any("NOQUORUM" in report for report in reports.values()),
                        "no pipeline was at risk")
        for name, report in reports.items():
            self.assertFalse(name.startswith("ioredis") and "NOQUORUM" in report, name)

    def test_a_pipe_that_starts_without_a_quorum_goes_on_with_one(self):
        frozen = self.followers()
        (node,) = set(self.cluster) - set(frozen)
        for each in frozen:
            each.pause()
        nodes.wait_until(lambda: node.status().get("state") == "no-quorum", "the quorum is lost")
        pipe = self.enterContext(subprocess.Popen(
            ["redis-cli", "-p", str(node.client_port), "--pipe"], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0))
        self.addCleanup(pipe.kill)
        # redis-cli reads 16 KiB at a time, and those end within a request.
        early = encode("SET", "early", "x" * 1_000) * 17
        pipe.stdin.write(early)
        nodes.wait_until(lambda: node.info("stats")["total_error_replies"] >= 15, "writes fail")
        for each in frozen:
            each.resume()
        node.wait_ok()
        output, _ = pipe.communicate(encode("INCR", "late") * 10_000, nodes.PATIENCE)
        self.assertEqual(node.ask("GET", "late"), b"10000", output)


class CutOff(Case):
    def test_clients_leave_a_leader_that_is_cut_off(self):
        network = netns.network_or_skip(3, seed=1)
        self.addCleanup(network.close)
        cluster = self.enterContext(nodes.Nodes()).cluster_in(network.places, ["--redis-cluster"])
        for _ in range(int(os.environ.get("RAM_ROUNDS", "2"))):
            with self.subTest():
                self.start_clients(MOVING, cluster)
                network.isolate(nodes.leader_of(cluster).place)
                seconds = {name: round(report["seconds"], 1)
                           for name, report in self.wait_served().items()}
                print("served again after", seconds, file=sys.stderr)
                # One that has to wait for its timeouts takes longer.
                self.assertLess(max(seconds.values()), 7)
            for client in self.clients.values():
                client.kill()
            network.heal()
            for node in cluster:
                node.wait_ok()


if __name__ == "__main__":
    MODULES = npm.install(HERE / "ioredis", "ioredis")
    REDIS_PY = newer_redis_py.python_path()
    unittest.main(verbosity=2)
