"""What the tests of rolling upgrades share."""

import threading
import time

import nodes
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
