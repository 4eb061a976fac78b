"""What the tests of rolling restarts and upgrades share."""

import threading
import time

import clients
import history
import nodes
import resp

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


def refusal(node, *words):
    """What the node says against it; empty: nothing."""
    try:
        node.ask(*words)
    except (resp.CommandError, resp.NotApplied) as error:
        return str(error)
    return ""


def replace(node, cluster):
    """As operators do: stop it, start it, wait until it counts again."""
    code = node.kill(nodes.signal.SIGTERM)
    assert code == 0, f"{node.name} exited with {code}"
    node.start().wait_ok()
    nodes.wait_until(lambda: len(nodes.leader_of(cluster).members()) == len(cluster) and
                     nodes.leader_of(cluster).status().get("voters") == len(cluster),
                     f"{node.name} has its vote again")
