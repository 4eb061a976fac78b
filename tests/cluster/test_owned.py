"""Keys that belong to a connection (RAM.OWN): they go when it does, however it does."""

import signal
import unittest

import nodes
import resp


def wait_gone(node, *keys):
    nodes.wait_until(lambda: node.ask("EXISTS", *keys) == 0, f"{keys} are gone at {node.name}")


def is_closed(client):
    """Whether the other end has closed it, or does so within the client's patience."""
    try:
        client.call("PING")
    except resp.Unknown:
        return True
    return False


class Owned(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.all = nodes.Nodes()
        cls.addClassCleanup(cls.all.__exit__, None, None, None)
        cls.nodes = cls.all.cluster(3)

    def tearDown(self):
        for node in self.nodes:
            if not node.runs():
                node.start()
        for node in self.nodes:
            node.wait_ok()
        wait_gone(self.nodes[0], "lock")  # which the next test takes

    def test_goes_with_its_connection_and_no_other(self):
        one, two, three = self.nodes
        with one.connect() as stays, one.connect() as goes:
            token = goes.call("RAM.OWN", "lock", "goes", "NX")
            stays.call("RAM.OWN", "here", "stays")
            self.assertIsNone(stays.call("RAM.OWN", "lock", "stays", "NX"))
            self.assertEqual(three.ask("GET", "lock"), b"goes")
            goes.close()
            wait_gone(two, "lock")
            self.assertGreater(stays.call("RAM.OWN", "lock", "stays", "NX"), token)
            self.assertEqual(two.ask("GET", "here"), b"stays")

    def test_goes_with_a_node_that_is_killed_or_stopped(self):
        for number in (signal.SIGKILL, signal.SIGTERM):
            one, two, _ = self.nodes
            with one.connect() as owner:
                owner.call("RAM.OWN", "lock", "one")
                one.kill(number)
                if number == signal.SIGTERM:
                    self.assertEqual(two.ask("EXISTS", "lock"), 0, "it was to go before the node")
                wait_gone(two, "lock")
            self.tearDown()

    def test_a_paused_owner_does_not_own(self):
        one, two, _ = self.nodes
        with one.connect() as owner, two.connect() as heir:
            token = owner.call("RAM.OWN", "lock", "one", "NX")
            one.pause()
            try:
                later = nodes.wait_until(lambda: heir.call("RAM.OWN", "lock", "two", "NX"),
                                         "the lock of a node that stands still is free")
            finally:
                one.resume()
            self.assertGreater(later, token)
            self.assertTrue(is_closed(owner))
            self.assertEqual(two.ask("GET", "lock"), b"two")
            one.wait_ok()
            self.assertEqual(one.ask("GET", "lock"), b"two")


if __name__ == "__main__":
    unittest.main()
