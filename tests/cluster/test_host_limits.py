"""A node on a host that limits its threads, files or memory, or whose OpenSSL has no algorithms."""

import contextlib
import pathlib
import re
import resource
import signal
import socket
import unittest
import unittest.mock

import nodes
import resp

LIBRARY = "#!lua name=one\nredis.register_function('one', function() return 1 end)"


class HostLimits(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def assert_start_fails(self, advice, flags=(), place=nodes.Loopback()):
        node = self.nodes.add("n1", *nodes.free_ports(2), flags=flags, place=place).start()
        self.assertEqual(node.process.wait(nodes.PATIENCE), 1, node.log())
        self.assertIn(advice, node.log())

    def test_a_start_without_threads_names_the_limit(self):
        # The limit on threads does not bind root, but no thread can have a stack of this size.
        self.assert_start_fails("raise the limit on threads",
                                place=nodes.Limited(resource.RLIMIT_STACK, 1 << 60))

    def test_a_script_that_gets_no_thread_fails_until_the_limit_is_raised(self):
        (node,) = self.nodes.cluster(1)
        pid = node.process.pid
        with node.connect() as client:
            client.call("SET", "key", "value")
            pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text("ascii").split()[0])
            # Half of what a thread's stack takes.
            tight = pages * resource.getpagesize() + (4 << 20)
            usual = resource.prlimit(pid, resource.RLIMIT_AS)
            resource.prlimit(pid, resource.RLIMIT_AS, (tight, usual[1]))
            for command in (("EVAL", "return 1", 0), ("FUNCTION", "LOAD", LIBRARY)):
                with self.assertRaisesRegex(resp.NotApplied, "TRYAGAIN cannot start the thread"):
                    client.call(*command)
            self.assertEqual(client.call("GET", "key"), b"value")
            resource.prlimit(pid, resource.RLIMIT_AS, usual)
            self.assertEqual(client.call("EVAL", "return 1", 0), 1)
            self.assertEqual(client.call("FUNCTION", "LOAD", LIBRARY), b"one")

    def test_clients_are_bounded_only_by_the_limit_on_open_files(self):
        usual = resource.getrlimit(resource.RLIMIT_NOFILE)
        files = min(usual[1], 20_000)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, usual)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, usual[1]))
        clients = files - 1_000
        node, = self.nodes.cluster(1, place=nodes.Limited(resource.RLIMIT_NOFILE, files, soft=256))
        with node.connect() as client, contextlib.ExitStack() as crowd:
            with self.assertRaisesRegex(resp.CommandError, r"accepts only \d+ clients") as refusal:
                client.call("CONFIG", "SET", "maxclients", files)
            self.assertGreater(int(re.search(r"only (\d+)", str(refusal.exception))[1]), clients)
            client.call("CONFIG", "SET", "maxclients", clients + 1)
            for number in range(clients):
                # One address has too few ports to find a free one quickly.
                each = crowd.enter_context(socket.create_connection(
                    ("127.0.0.1", node.client_port), nodes.PATIENCE,
                    source_address=(f"127.0.1.{1 + number % 200}", 0)))
                each.sendall(b"PING\r\n")
                if number % 100 == 0 or number == clients - 1:
                    self.assertEqual(each.recv(100), b"+PONG\r\n")
            self.assertIn(b"connected_clients:%d\r" % (clients + 1), client.call("INFO", "clients"))
            node.kill()  # first, so that no port of the crowd stays in TIME_WAIT
        node.told("--max-clients", str(clients)).start().wait_ok()
        self.assertEqual(node.ask("CONFIG", "GET", "maxclients")[1], b"%d" % clients)

    def test_the_memory_that_the_warning_asks_for_is_enough(self):
        for limit, mebibytes in ("64MiB", 905), ("512MiB", 1861), ("16GiB", 34_512):
            self.assertEqual(nodes.memory_bound(limit), mebibytes << 20)
        for mebibytes, warns in (904, True), (905, False):
            node, = self.nodes.cluster(1, ("--max-memory", "64MiB"),
                                       nodes.Limited(resource.RLIMIT_DATA, mebibytes << 20))
            node.kill(signal.SIGTERM)
            self.assertEqual("can need 905 MiB" in node.log(), warns, node.log())

    def test_a_start_without_sha_256_names_the_configuration_of_openssl(self):
        configuration = self.nodes.directory / "openssl.cnf"
        text = "openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\n"
        configuration.write_text(text + "default_properties = provider=missing\n")
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, OPENSSL_CONF=str(configuration)):
            self.assert_start_fails("OPENSSL_CONF")
            configuration.write_text(text + "default_properties = provider=default\n")
            self.nodes.cluster(1)


if __name__ == "__main__":
    unittest.main()
