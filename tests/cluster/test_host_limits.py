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
SIZE = r"[\d.]+ [MG]iB"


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

    def log_in_room(self, mebibytes, *flags):
        node, = self.nodes.cluster(1, flags, nodes.Room(mebibytes << 20))
        node.kill(signal.SIGTERM)
        return node.log()

    def test_the_memory_that_the_warning_asks_for_is_enough(self):
        for limit, mebibytes in (64, 154), (512, 781), (16_384, 23_002):
            self.assertEqual(nodes.least_room(limit << 20), mebibytes << 20)
            flags = ("--max-memory", f"{limit}MiB")
            self.assertRegex(
                self.log_in_room(mebibytes - 1, *flags),
                rf"warning --max-memory is {SIZE}, but only {SIZE} of data fit: the process has "
                rf"{SIZE} \(this machine\), and can need {mebibytes} MiB; give it that much or "
                "lower --max-memory, or the kernel may kill it\n")
            self.assertNotRegex(self.log_in_room(mebibytes, *flags), "warning .*memory")

    def test_it_warns_of_a_history_that_does_not_fit_and_gives_no_impossible_advice(self):
        flags = ("--max-memory", "64MiB")
        self.assertRegex(self.log_in_room(154, *flags, "--watch-history", "64MiB"),
                         "warning --watch-history does not fit")
        self.assertNotIn("--watch-history", self.log_in_room(154, *flags))
        self.assertIn("give it that much, or the kernel", self.log_in_room(64))

    def test_it_warns_of_a_limit_that_is_raised_beyond_the_room(self):
        node, = self.nodes.cluster(1, ("--max-memory", "32MiB"), nodes.Room(154 << 20))
        node.ask("CONFIG", "SET", "maxmemory", "200mb")
        nodes.wait_until(lambda: "maxmemory is 200 MiB, but only 64 MiB of data fit" in node.log(),
                         "it warns")

    def test_a_node_with_less_than_ample_room_says_what_fits_and_whether_it_would_drop(self):
        self.assertEqual(nodes.ample_room(64 << 20), 905 << 20)
        flags = ("--max-memory", "64MiB")
        line = (r"info +the memory limit is 64\.0 MiB: the process has %d\.0 MiB \(this machine\), "
                rf"in which up to {SIZE} of data fit")
        self.assertRegex(self.log_in_room(154, *flags),
                         line % 154 + "; it has no room for a second copy, so it drops its old "
                         "data if it must receive a snapshot; \\d+ MiB would be enough for both\n")
        enough = int(re.search(r"(\d+) MiB would be enough", self.log_in_room(154, *flags))[1])
        self.assertIn("no room for a second copy", self.log_in_room(enough - 1, *flags))
        self.assertRegex(self.log_in_room(enough, *flags), line % enough + "\n")
        self.assertRegex(self.log_in_room(904, *flags), line % 904 + "\n")
        self.assertNotIn("the memory limit is", self.log_in_room(905, *flags))

    def test_the_default_limit_is_that_of_older_versions_in_the_same_room(self):
        self.assertRegex(self.log_in_room(2048),
                         r"info +the memory limit is 600\.0 MiB instead of the default 4\.0 GiB: "
                         r"the process has 2\.0 GiB \(this machine\), in which up to 1417 MiB of "
                         "data fit\n")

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
