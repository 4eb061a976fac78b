"""The -h HOST and -p PORT of redis-cli. If ram ignored them, it would call the default address, so
this runs in a network of its own."""

import unittest

import netns
import nodes
import test_misuse
from test_misuse import DONE, WRONG_USAGE


class HostAndPortFlags(test_misuse.OneLine):
    COMMANDS = ("status --check", "leave", "evict n2", "transfer", "raise", "recover", "bench",
                "dump --output backup.ram", "load backup.ram", "shard init a", "shard split b",
                "shard status", "shard repair", "shard", "watch key", "serve", "version", "")

    def refusal(self, line):
        code, output, error = nodes.run(*line.split())
        self.assertEqual((code, output), (WRONG_USAGE, ""), line)
        self.assert_one_line(error)
        return error

    def test_every_subcommand_refuses_them_and_names_the_address(self):
        (port,) = nodes.free_ports(1)
        for command in self.COMMANDS:
            for flags, address in ((f"-h localhost -p {port}", f"localhost:{port}"),
                                   (f"-p{port} -hlocalhost", f"localhost:{port}"),
                                   (f"--host=::1 --port {port}", f"[::1]:{port}"),
                                   (f"-p {port}", f"127.0.0.1:{port}"),
                                   ("-h 127.0.0.2", "127.0.0.2:6379")):
                self.assertIn("takes no address" if command == "version" else f" {address}\n",
                              self.refusal(f"{command} {flags}"))

    def test_the_advice_works(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1)
            source = all_nodes.directory / "source"
            source.write_text("INCR loaded\n")
            flags = f"-h 127.0.0.1 -p {node.client_port}"
            for line in (f"status {flags}", f"{flags} status", f"load {flags} {source}"):
                advice = self.refusal(line).split(" write ram ")[1].replace("SOURCE", str(source))
                self.assertEqual(nodes.run(*advice.split())[0], DONE, advice)
            self.assertEqual(node.ask("GET", "loaded"), b"1")

    def test_h_is_help_only_as_the_last_word(self):
        for command in self.COMMANDS:
            asked = nodes.run(*command.split(), "--help")
            self.assertEqual(asked[0], DONE)
            for word in ("-h", "-help"):
                self.assertEqual(nodes.run(*command.split(), word), asked)
        self.assertEqual(nodes.run("status", "-h", "localhost", "--help")[0], DONE)
        for line in ("status -h --check", "-h status"):
            self.assertIn("write ram status --help", self.refusal(line))


if __name__ == "__main__":
    netns.leave_or_skip()
    unittest.main()
