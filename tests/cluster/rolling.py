"""What the tests of rolling upgrades share."""

import os
import random
import sys
import threading
import time

import clients
import history
import nodes
import released
import resp

LEVEL = 5  # of this version
TOO_OLD = "needs ram 0.6 on all nodes"  # says a node that cannot join at that level
# Enough for a failover on a busy machine. It includes a client's retries at other nodes.
WAIT_SECONDS_MAX = 4
# Between a client's calls. Clients at full speed would take the CPU from the upgrade itself.
PAUSE_SECONDS = 0.01


class PacedRecorder(history.Recorder):
    def _step(self, client):
        super()._step(client)
        self._stopping.wait(PAUSE_SECONDS)


class PacedLoad(clients.Load):
    def __init__(self, cluster, seed):
        super().__init__([], seed)
        self.recorders = [PacedRecorder(number, node, self.history, seed + number)
                          for number, node in enumerate(cluster * 2, start=1)]

    def wait_for_more(self, operations=100):
        super().wait_for_more(operations)


class Waiting(threading.Thread):
    """A client that wants its writes done, by whichever node; remembers its longest wait."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self._cluster = cluster
        self._stopping = threading.Event()
        self.longest = 0.0
        self.written = 0

    def run(self):
        at = 0
        client = None
        while not self._stopping.wait(PAUSE_SECONDS):
            begun = time.monotonic()
            done = False
            while not done and not self._stopping.is_set():
                try:
                    client = client or self._cluster[at % len(self._cluster)].connect()
                    client.call("SET", "waiting", self.written)
                    done = True
                except (resp.NotApplied, resp.Unknown):
                    if client is not None:
                        client.close()
                    client = None
                    at += 1
            if done:
                self.written += 1
                self.longest = max(self.longest, time.monotonic() - begun)
        if client is not None:
            client.close()

    def stop(self):
        self._stopping.set()
        self.join(timeout=nodes.PATIENCE)


class UpgradeChecks(clients.Checks):
    """A test case adds RELEASE, the version that it upgrades from."""

    def setUp(self):
        try:
            self.old = released.binary(self.RELEASE)
        except released.Missing as why:
            self.skipTest(f"the released version cannot be had here: {why}")

    def flags_of(self, name):
        """The options of that node in both versions."""
        return ()

    def start_released(self):
        """Three nodes of the released version."""
        self.seed = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
        print(f"replay: RAM_SEED={self.seed}", file=sys.stderr)
        self.all_nodes = self.enterContext(nodes.Nodes())
        peers = nodes.free_ports(3)
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [self.all_nodes.add(name, *nodes.free_ports(1), peer, join, self.flags_of(name))
                   for name, peer in zip(("n1", "n2", "n3"), peers)]
        for node in cluster:
            node.become(self.old)
            node.start()
        self.assertEqual({node.wait_ok().status()["version"] for node in cluster}, {self.RELEASE})
        return cluster

    def check_clients(self, cluster, load, waiting):
        """Both have stopped."""
        self.check_copies_equal(cluster)
        self.check_nothing_lost(cluster, load)
        self.check_history(load, self.all_nodes.directory)
        print(f"{load.summary()}; of {waiting.written} writes of one client the longest took "
              f"{waiting.longest * 1000:.0f} ms", file=sys.stderr)
        self.assertLess(waiting.longest, WAIT_SECONDS_MAX, "longer than a failover")


def refusal(node, *words):
    """What the node says against it; empty: nothing."""
    try:
        node.ask(*words)
    except (resp.CommandError, resp.NotApplied) as error:
        return str(error)
    return ""


def replace(node, cluster, program=nodes.BINARY):
    """As operators do: stop it, start the new one, wait until it counts again."""
    code = node.kill(nodes.signal.SIGTERM)
    assert code == 0, f"{node.name} exited with {code}"
    node.become(program)
    node.start().wait_ok()
    nodes.wait_until(lambda: len(nodes.leader_of(cluster).members()) == len(cluster) and
                     nodes.leader_of(cluster).status().get("voters") == len(cluster),
                     f"{node.name} has its vote again")
