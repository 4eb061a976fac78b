"""What the tests of rolling upgrades share."""

import os
import random
import sys
import threading
import time

import clients
import nodes
import released
import resp

LEVEL = 3  # of this version
FAILOVER_SECONDS = 2
FLAGS = ("--failover-after", f"{FAILOVER_SECONDS}s", "--request-timeout", "20s")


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
        while not self._stopping.is_set():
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
    def start_released(self):
        """Three nodes of the released version, or None if that cannot be built here."""
        try:
            self.old = released.binary()
        except released.Missing as why:
            print(f"SKIPPED: the released version cannot be had here: {why}")
            return None
        self.seed = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
        print(f"replay: RAM_SEED={self.seed}", file=sys.stderr)
        self.all_nodes = self.enterContext(nodes.Nodes())
        cluster = self.all_nodes.cluster(3, FLAGS, program=self.old)
        self.assertEqual({node.status()["version"] for node in cluster}, {released.VERSION})
        return cluster

    def check_clients(self, cluster, load, waiting):
        """Both have stopped."""
        self.check_copies_equal(cluster)
        self.check_nothing_lost(cluster, load)
        self.check_history(load, self.all_nodes.directory)
        print(f"{load.summary()}; of {waiting.written} writes of one client the longest took "
              f"{waiting.longest * 1000:.0f} ms", file=sys.stderr)
        self.assertLess(waiting.longest, 2 * FAILOVER_SECONDS, "longer than a failover")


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
