"""What an operator's shell gives to `ram`: its variables, and the former names of flags."""

import contextlib
import os
import pathlib
import subprocess
import unittest
from unittest import mock

import nodes

DONE, FAILED, WRONG_USAGE = 0, 1, 2
DUMP = "ECHO 'ram dump 1 of 2026-12-21T09:15:03.123Z'\nSET a 1\nECHO 'ram dump whole, keys: 1'\n"


def exported(**variables):
    return mock.patch.dict(nodes.ENVIRONMENT, variables)


class Case(unittest.TestCase):
    """Each test runs in a directory of its own."""

    def setUp(self):
        self.enterContext(mock.patch.object(nodes, "BINARY", os.path.abspath(nodes.BINARY)))
        self.nodes = self.enterContext(nodes.Nodes())
        self.enterContext(contextlib.chdir(self.nodes.directory))
        pathlib.Path("dump.ram").write_text(DUMP, "ascii")

    def start(self, *flags):
        return self.nodes.add("n1", *nodes.free_ports(2), (), flags).start().wait_ok()

    def ram(self, line, code=DONE):
        """Returns all output."""
        result, output, error = nodes.run(*line.split())
        self.assertEqual(result, code, output + error)
        return output + error


class Variables(Case):
    def setUp(self):
        super().setUp()
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                       "-subj /CN=n1 -addext subjectAltName=IP:127.0.0.1 -keyout n1.key -out n1.pem"
                       .split(), capture_output=True, check=True)
        self.address = f"127.0.0.1:{nodes.free_ports(1)[0]}"
        self.enterContext(exported(RAM_ADDRESS=self.address, RAM_CA_FILE="n1.pem"))
        self.node = self.start("--tls-listen", self.address, "--tls-cert", "n1.pem",
                               "--tls-key", "n1.key", "--data-dir", "data")
        self.plain = f"127.0.0.1:{self.node.client_port}"

    def test_the_tools_use_them_and_a_server_ignores_them(self):
        self.assertEqual(self.node.ask("CONFIG", "GET", "tls-ca"), [b"tls-ca", b""])
        for line in ("status --check", "load dump.ram", "dump -o copy.ram", "raise",
                     "bench get --requests 5 --records 5 --connections 1"):
            self.ram(line)
        self.assertEqual(self.node.ask("GET", "a"), b"1")
        self.assertIn("n9", self.ram("evict n9", FAILED))
        self.assertIn("not sharded", self.ram("shard status", FAILED))
        self.assertIn("shard a serves", self.ram("shard init a"))
        # Not earlier: a node warns of unknown variables after it has begun to answer.
        self.assertNotIn("RAM_", self.node.log())
        self.node.kill()
        self.ram("dump --data-dir data -o copy.ram")
        self.assertIn(self.address, self.ram("watch a", FAILED))

    def test_what_is_typed_wins_and_an_empty_value_is_unset(self):
        with exported(RAM_ADDRESS="nonsense", RAM_CA_FILE="missing.pem"):
            self.ram(f"status {self.address} --tls-ca n1.pem")
            self.assertIn("RAM_ADDRESS: 'nonsense'",
                          self.ram("status --tls-ca n1.pem", WRONG_USAGE))
        self.ram(f"status {self.plain}", FAILED)
        # RAM_TLS_CA is an option of the server, which a container also sets for its health check.
        with exported(RAM_CA_FILE="", RAM_TLS_CA="n1.pem"):
            self.ram(f"status {self.plain}")

    def test_the_source_of_a_load_does_not_get_the_ca(self):
        self.assertIn("--source-tls-ca", self.ram(f"load rediss://{self.address}", FAILED))
        self.ram(f"load rediss://{self.address} --source-tls-ca n1.pem")
        self.ram(f"load redis://{self.plain}")

    def test_leave_needs_its_address(self):
        self.assertIn("write ram leave HOST:PORT", self.ram("leave", WRONG_USAGE))
        self.assertTrue(self.node.is_ok())
        self.ram(f"leave {self.address}")


class FormerNames(Case):
    def test_both_names_bootstrap_from_each_source(self):
        for name in ("bootstrap-from", "found-from"):
            pathlib.Path("ram.toml").write_text(f"{name} = 'dump.ram'\n", "ascii")
            variable = "RAM_" + name.upper().replace("-", "_")
            for flags, variables in (((f"--{name}", "dump.ram"), {}), ((f"--{name}=dump.ram",), {}),
                                     (("--config", "ram.toml"), {}), ((), {variable: "dump.ram"})):
                with self.subTest(name, flags=flags), exported(**variables):
                    node = self.start(*flags)
                    self.assertEqual(node.ask("GET", "a"), b"1")
                    self.assertEqual(node.ask("CONFIG", "GET", name), [name.encode(), b"dump.ram"])
                    node.kill()

    def test_both_names_together_are_refused(self):
        pathlib.Path("ram.toml").write_text("found-from = 'a'\nbootstrap-from = 'b'\n", "ascii")
        for flags, text in (("--config ram.toml", "line 1: found-from: bootstrap-from sets"),
                            ("--found-from a --bootstrap-from b", "more than once")):
            self.assertIn(text, self.ram(f"serve --check-config {flags}", WRONG_USAGE))

    def test_the_help_has_only_the_present_names(self):
        for command, present, former in (("serve", "--bootstrap-from", "--found-from"),
                                         ("load", "--block-replicas", "--fence-replicas")):
            text = self.ram(f"{command} --help")
            self.assertIn(present, text)
            self.assertNotIn(former, text)


class Advice(Case):
    def test_a_subcommand_of_other_tools_names_its_alternative(self):
        for word, advice in (("start", "ram serve"), ("stop", "SIGTERM"), ("GET", "redis-cli"),
                             ("backup", "ram dump --output FILE"),
                             ("restore", "ram serve --bootstrap-from FILE")):
            self.assertIn(advice, self.ram(f"{word} x", WRONG_USAGE))

    def test_a_name_is_not_taken_for_a_host(self):
        cluster = self.nodes.cluster(3, program=nodes.BINARY)
        self.assertIn("ram status shows under CLIENTS", self.ram("leave n3", WRONG_USAGE))
        with exported(RAM_ADDRESS=f"127.0.0.1:{cluster[0].client_port}"):
            advice = self.ram("transfer n2", WRONG_USAGE).partition("write ram ")[2]
            nodes.wait_until(lambda: nodes.run(*advice.split())[1] == "n2 leads\n", advice)

            for node in cluster[1:]:
                node.kill()
            nodes.wait_until(lambda: "no majority" in cluster[0].status()["waiting_for"],
                             "n1 has lost its quorum")
            # tidy: timing: the subject is what it prints when it gives up
            for line, code in (("status", DONE), ("status --wait --timeout 0s", 4)):
                def report(line=line, code=code):
                    result, output, error = nodes.run(*line.split())
                    return result == code and "no majority" in output + error and output + error
                text = nodes.wait_until(report, f"ram {line} reaches n1")
                self.assertEqual(text.count("no majority of the 3 voters"), 1, text)
                self.assertRegex(text, "(?m)^( +|ram status: )if they do not come back")


if __name__ == "__main__":
    unittest.main()
