"""`ram status` asks about one node, and that node answers: whatever its leader, name servers and
the machine's other addresses do."""

import contextlib
import ctypes
import json
import socket
import subprocess
import tempfile
import time
import unittest

import netns
import nodes

# What Kubernetes gives a probe unless told otherwise.
PROBE_SECONDS = 1.0
_CLONE_NEWNS = 0x00020000


@contextlib.contextmanager
def silent_listener():
    """Takes connections, and says nothing."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@contextlib.contextmanager
def silent_name_server():
    """The only one that this process, and what it starts, will ever ask."""
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS) != 0:
        raise unittest.SkipTest("a namespace of mounts cannot be made")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server, \
            tempfile.NamedTemporaryFile("w") as configuration:
        server.bind(("127.0.0.1", 53))
        configuration.write("nameserver 127.0.0.1\n")
        configuration.flush()
        subprocess.run(["mount", "--bind", configuration.name, "/etc/resolv.conf"], check=True)
        try:
            yield server
        finally:
            subprocess.run(["umount", "/etc/resolv.conf"], check=True)


class Probe(unittest.TestCase):
    def check_follower(self, all_nodes, client_address):
        """Its leader says that clients reach it at `client_address`."""
        cluster = all_nodes.cluster(3, ("--advertise-client", client_address))
        nodes.without_election(cluster, lambda _, node, __: self.assert_answers_at_once(node))

    def assert_answers_at_once(self, node):
        """A busy machine may be slow once, but not each time."""
        def quick():
            start = time.monotonic()
            code, text, _ = nodes.run("status", f"127.0.0.1:{node.client_port}", "--json")
            seconds = time.monotonic() - start
            report = json.loads(text)
            self.assertEqual((code, report["status"]["state"]), (0, "ok"))
            self.assertEqual(report["members_from"], node.name)
            self.assertEqual(len(report["members"]), 3)
            self.assertIn("could not be asked", report["trouble"])
            return seconds < PROBE_SECONDS / 2
        self.assertTrue(any(quick() for _ in range(10)))

    def test_a_leader_that_does_not_answer_is_not_waited_for(self):
        with silent_listener() as address, nodes.Nodes() as all_nodes:
            self.check_follower(all_nodes, address)

    def test_name_servers_that_do_not_answer_are_not_waited_for(self):
        with silent_name_server() as server, nodes.Nodes() as all_nodes:
            self.check_follower(all_nodes, "leader.example:6379")
            server.setblocking(False)
            self.assertIn(b"leader", server.recv(512))  # it was asked


class OneFamily(unittest.TestCase):
    """Machines whose addresses, but for loopback, are all IPv6, or all IPv4."""

    def test_loopback_is_found_all_the_same(self):
        for family, prefix in (("-6", "fd00::1/128"), ("-4", "192.0.2.1/32")):
            netns.change_here(family, "address", "add", prefix, "dev", "lo")
            for host in ("127.0.0.1", "[::1]", "localhost"):
                with self.subTest(family=family, host=host), nodes.Nodes() as all_nodes:
                    client, peer = nodes.free_ports(2)
                    node = all_nodes.add("n1", client, peer, place=nodes.At(host))
                    self.assert_status(node, f"{host}:{client}")
            netns.change_here(family, "address", "del", prefix, "dev", "lo")

    def assert_status(self, node, address):
        node.start()
        nodes.wait_until(lambda: "clients at" in node.log(), "it listens")
        code, text, error = nodes.run("status", address)
        self.assertEqual((code, error), (0, ""))
        self.assertIn("n1", text)


if __name__ == "__main__":
    netns.leave_or_skip()
    unittest.main(verbosity=2)
