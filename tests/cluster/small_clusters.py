"""What the tests of starts, stops and pairs share. Their nodes are memory-only."""

import functools
import os
import signal
import socket
import unittest
import unittest.mock

import netns
import nodes

KEYS_PER_MB = 100
SLOW_LINK = 500_000  # bytes per second


def fill(node, megabytes):
    """Returns the number of keys."""
    value = os.urandom(1_000_000 // KEYS_PER_MB)
    with node.connect() as client:
        for part in range(megabytes):
            client.call_all([("SET", f"{part}:{key}", value) for key in range(KEYS_PER_MB)])
    return megabytes * KEYS_PER_MB


def wait_voters(cluster):
    """Waits until these nodes serve, and each knows them as the only voters."""
    def knows(node):
        return node.is_ok() and {one.name for one in cluster} == {
            member["name"] for member in node.members() if member["role"] == "voter"}
    nodes.wait_until(lambda: all(map(knows, cluster)), "exactly these nodes vote")


def crash_together(cluster):
    for node in cluster:
        node.pause()
    for node in cluster:
        node.kill()


@functools.cache
def _network():
    try:
        return netns.Network(3, seed=1)
    except netns.Unavailable as error:
        raise unittest.SkipTest(str(error)) from error


class ServiceManager:
    """Stands for systemd: starts one node, and hears its notifications."""

    def __init__(self, path):
        self._path = str(path)
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.bind(self._path)

    def close(self):
        self._socket.close()

    def start(self, node):
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, NOTIFY_SOCKET=self._path):
            node.start()

    def until(self, wanted):
        """Waits for that notification, and returns those before it."""
        self._socket.settimeout(nodes.PATIENCE)
        return list(iter(lambda: self._socket.recv(100).decode(), wanted))

    def pending(self):
        self._socket.setblocking(False)
        found = []
        try:
            while True:
                found.append(self._socket.recv(100).decode())
        except BlockingIOError:
            return found


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def add(self, name, join=(), flags=(), place=nodes.Loopback()):
        """`join` has nodes."""
        return self.nodes.add(name, *nodes.free_ports(2), [one.peer for one in join], flags, place)

    def at_ports_of(self, node, join=(), name=None):
        """A node for the addresses of one that has stopped."""
        return self.nodes.add(name or node.name, node.client_port, node.peer_port,
                              [one.peer for one in join])

    def stop(self, node):
        self.assertEqual(node.kill(signal.SIGTERM), 0)

    def start_as_service(self, node):
        manager = ServiceManager(self.nodes.directory / f"{node.name}-{node.client_port}.notify")
        self.addCleanup(manager.close)
        manager.start(node)
        return manager

    def across_a_slow_link(self):
        """Returns a first node and a joiner, which have not started. The joiner's links are slow,
        also to `self.spare_place`."""
        self.network = _network()
        here, there, self.spare_place = self.network.places
        for place in self.network.others(there):
            self.network.pair(place, there, rate=SLOW_LINK)
        first = self.nodes.add_in(here, "n1", ())
        return first, self.nodes.add_in(there, "n2", [first.peer])
