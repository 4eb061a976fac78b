"""More connections than a process may have files, at both of its ports: who is served already is
served on, signals are heard, and when the crowd has gone nothing is left of it."""

import resource
import selectors
import signal
import socket
import threading
import unittest

import nodes
import resp

FEW_FILES = nodes.Limited(resource.RLIMIT_NOFILE, 256)
CROWD = 400


class Idlers(threading.Thread):
    """A crowd at each of some ports that says nothing, and comes back when it is turned away. To be
    used as a context."""

    def __init__(self, *ports):
        super().__init__(daemon=True)
        self._leaving = threading.Event()
        self._selector = selectors.DefaultSelector()
        for _ in range(CROWD):
            for port in ports:
                self._come(port)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self._leaving.set()
        self.join()

    def run(self):
        while not self._leaving.is_set():
            for key, _ in self._selector.select(timeout=0.05):
                if not self._is_there(key.fileobj):
                    self._go(key.fileobj)
                    self._come(key.data)
        for key in list(self._selector.get_map().values()):
            self._go(key.fileobj)
        self._selector.close()

    def _come(self, port):
        one = socket.socket()
        one.setblocking(False)
        one.connect_ex(("127.0.0.1", port))
        self._selector.register(one, selectors.EVENT_READ, port)

    def _go(self, one):
        self._selector.unregister(one)
        one.close()

    @staticmethod
    def _is_there(one):
        try:
            return one.recv(4096) != b""
        except BlockingIOError:
            return True
        except OSError:
            return False


class Crowd(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))

    def test_others_go_on_beside_an_idle_crowd_at_both_ports(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, place=FEW_FILES)
            leader = nodes.leader_of(cluster)
            killed, other = (node for node in cluster if node is not leader)
            with leader.connect() as early:
                with Idlers(leader.client_port, leader.peer_port):
                    for i in range(100):
                        self.assertEqual(early.call("PING"), b"PONG")
                        self.assertEqual(early.call("SET", "a", str(i)), b"OK")
                    self.assertEqual(other.ask("GET", "a"), b"99")
                    # A peer finds its way through the crowd.
                    killed.kill()
                    killed.start().wait_ok()
                self.assertEqual(early.call("PING"), b"PONG")
            nodes.wait_until(lambda: self.is_served(leader), "a new client is served again")
            self.assertLess(len(leader.log().splitlines()), 100)

    def test_a_signal_is_heard_beside_an_idle_crowd(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1, place=FEW_FILES)
            with Idlers(node.client_port, node.peer_port):
                self.assertEqual(node.kill(signal.SIGTERM), 0)

    @staticmethod
    def is_served(node):
        try:
            return node.ask("PING") == b"PONG"
        except (resp.CommandError, resp.NotApplied, resp.Unknown):
            return False


if __name__ == "__main__":
    unittest.main()
