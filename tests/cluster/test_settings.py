"""Where the options of `ram serve` come from, and how they are shown and changed."""

import unittest
from unittest import mock

import nodes
import resp

WRONG_USAGE = 2


class Settings(unittest.TestCase):
    def test_a_flag_wins_over_a_variable_and_that_over_the_file(self):
        with nodes.Nodes() as all_nodes:
            path = all_nodes.directory / "ram.toml"
            # tidy: timing: the subject is where an option comes from
            path.write_text("max-memory = '64MiB'\nwhen-full = 'refuse'\nevict-after = '7m'\n")
            variables = {"RAM_MAX_MEMORY": "128MiB", "RAM_WHEN_FULL": "expire-first",
                         "RAM_CONFIG": str(path), "RAM_OF_OTHERS": "1"}
            with mock.patch.dict(nodes.ENVIRONMENT, variables):
                node, = all_nodes.cluster(1, flags=["--max-memory", "256MiB"])
            options = resp.as_map(node.ask("CONFIG", "GET", "*"))
            self.assertEqual((options["max-memory"], options["when-full"], options["evict-after"]),
                             ("256MiB", "expire-first", "7m"))
            self.assertEqual(node.status()["memory_bytes_max"], 256 << 20)
            self.assertEqual(options["maxmemory-policy"], "volatile-ttl")
            node.wait_logged("RAM_OF_OTHERS")

    def test_what_is_wrong_is_told_with_where_it_stands(self):
        with nodes.Nodes() as all_nodes:
            path = all_nodes.directory / "ram.toml"
            for text, words in (("\nmax_memory = '1GiB'", "line 2: max_memory: there is no such"),
                                ("name = 'two words'", "line 1: name: it contains a space"),
                                ("listen = 'here'", "line 1: listen: "),
                                # tidy: timing: a wrong value, with which no node starts
                                ("evict-after = '1ms'", "line 1: evict-after: out of range; "),
                                ("expect = 3", "line 1: expect: there is no join list")):
                path.write_text(text)
                code, _, error = nodes.run("serve", "--config", str(path))
                self.assertEqual(code, WRONG_USAGE, error)
                self.assertRegex(error, rf"^ram serve: {path}, {words}.*\n$")
            with mock.patch.dict(nodes.ENVIRONMENT, {"RAM_JION": "a:1"}):
                code, _, error = nodes.run("serve")
            self.assertEqual(code, WRONG_USAGE)
            self.assertEqual(error, "ram serve: RAM_JION: there is no such variable; "
                                    "write RAM_JOIN\n")

    def test_a_password_that_everyone_may_read_is_told(self):
        with nodes.Nodes() as all_nodes:
            path = all_nodes.directory / "password"
            path.write_text("secret\n")
            for mode, warned in ((0o640, False), (0o644, True)):
                path.chmod(mode)
                node = all_nodes.add(f"n{mode}", *nodes.free_ports(2),
                                     flags=["--password-file", str(path)]).start()
                nodes.wait_until(lambda node=node: "serves clients" in node.log(), "it is there")
                self.assertEqual(f"--password-file: {path} can be read by everyone" in node.log(),
                                 warned, node.log())

    def test_some_options_change_while_a_node_runs(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1, flags=["--log-level", "error"])
            with node.connect() as first, node.connect() as second:
                nodes.wait_until(lambda: b"connected_clients:2\r" in first.call("INFO", "clients"),
                                 "nobody else is connected")
                self.assertEqual(node.wait_listening().log().count("\n"), 1, "the banner alone")
                first.call("CONFIG", "SET", "log-level", "info", "maxclients", "2")
                with self.assertRaisesRegex(resp.CommandError, "max number of clients"):
                    for _ in range(100):  # some are reserved for this machine
                        self.enterContext(node.connect()).call("SUBSCRIBE", "news")
                nodes.wait_until(lambda: "clients_max=2" in node.log(), "a line of level warning")
                for name, value, why in (("watch-history", "3MiB", "cannot be changed at run"),
                                         ("max-memory", "1kb", "at least 1mb"),
                                         ("request-timeout", "5", "not a duration"),
                                         ("max-clients", "0", "out of range")):
                    with self.assertRaisesRegex(resp.CommandError, f"'{name}'.*{why}"):
                        second.call("CONFIG", "SET", "log-level", "debug", name, value)
                self.assertEqual(first.call("CONFIG", "GET", "log-level"), [b"log-level", b"info"])


if __name__ == "__main__":
    unittest.main()
