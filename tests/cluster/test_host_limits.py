"""A node on a host that refuses it threads, or whose OpenSSL has no algorithms."""

import pathlib
import resource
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
