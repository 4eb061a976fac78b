"""The operator's tools against a cluster of programs that embed ram::Server."""

import json
import os
import signal
import subprocess
import unittest
import unittest.mock
import urllib.request

import nodes
import resp

PROGRAM = os.environ.get("RAM_EMBEDDED", "build/release/tests/cluster/embedded_server")
EXAMPLE = os.environ.get("RAM_BUILD_DIR", "build/release") + "/examples/example_leader"


def address(node):
    return f"127.0.0.1:{node.client_port}"


class Embedded(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def start(self, name, peer_port, join=(), flags=()):
        node = self.nodes.add(name, *nodes.free_ports(1), peer_port, join, flags)
        node.become(PROGRAM)
        return node.start()

    def succeed(self, *arguments):
        code, output, error = nodes.run(*arguments)
        self.assertEqual(code, 0, output + error)
        return output

    def test_the_tools_work_on_a_cluster_of_programs(self):
        names = ["a", "b", "c"]
        peers, pages = nodes.free_ports(3), nodes.free_ports(3)
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [self.start(name, peer, join, ["--http-listen", f"127.0.0.1:{page}"])
                   for name, peer, page in zip(names, peers, pages)]
        for node in cluster:
            node.wait_ok()
        nodes.wait_until(lambda: cluster[0].ask("DBSIZE") == 3, "each program wrote its key")
        leader = nodes.leader_of(cluster)
        follower = next(node for node in cluster if node is not leader)

        with self.subTest("ram status"):
            self.succeed("status", "--wait", address(follower))
            report = json.loads(self.succeed("status", "--json", address(follower)))
            self.assertEqual({member["name"]: member["client"] for member in report["members"]},
                             {node.name: address(node) for node in cluster})

        with self.subTest("ram dump restores into ram serve"):
            dump = str(self.nodes.directory / "dump")
            self.succeed("dump", address(follower), "--output", dump)
            restored = self.nodes.add("restored", *nodes.free_ports(2),
                                      flags=["--found-from", dump]).start().wait_ok()
            self.assertEqual(restored.ask("MGET", *names), [b"from C++"] * 3)

        with self.subTest("scripts"):
            self.assertEqual(follower.ask("EVAL", "return redis.call('GET', 'a')", 0), b"from C++")

        cluster[0].wait_logged("probes at")
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for path, text in {"/": b"<html", "/metrics": b"\nram_", "/ready": b""}.items():
            with self.subTest(path), browser.open(f"http://127.0.0.1:{pages[0]}{path}") as answer:
                self.assertIn(text, answer.read())

        with self.subTest("a client cannot stop the program"):
            code, _, error = nodes.run("leave", address(follower))
            self.assertEqual(code, 1)
            self.assertIn("stopped by the program", error)
            self.assertTrue(follower.is_ok())

        with self.subTest("the program leaves the cluster when it stops its server"):
            self.assertEqual(leader.kill(signal.SIGTERM), 0, leader.log())
            nodes.wait_until(lambda: len(follower.members()) == 2, "it is no member")

    def test_the_password_file_is_required_and_followed(self):
        passwords = self.nodes.directory / "passwords"
        passwords.touch(0o600)
        passwords.write_text("first-password\n")
        node = self.start("a", *nodes.free_ports(1), flags=["--password-file", str(passwords)])

        def accepts(password):
            try:
                return bool(node.ask("AUTH", password))
            except (resp.NotApplied, resp.CommandError):
                return False

        nodes.wait_until(lambda: accepts("first-password"), "the password is accepted")
        with self.assertRaisesRegex(resp.CommandError, "NOAUTH"):
            node.ask("GET", "a")
        passwords.write_text("second-password\n")
        nodes.wait_until(lambda: accepts("second-password"), "the new password is accepted")
        self.assertFalse(accepts("first-password"))

    def compile_locale_with_decimal_comma(self):
        """Returns the variables that select it."""
        folder = self.nodes.directory
        (folder / "source").write_text(
            'LC_NUMERIC\ndecimal_point ","\nthousands_sep ""\ngrouping -1\nEND LC_NUMERIC\n')
        (folder / "charmap").write_text("<code_set_name> ASCII\n<escape_char> /\n"
                                        "CHARMAP\n<U0000>..<U007F> /x00\nEND CHARMAP\n")
        # It warns of the missing categories, and exits with 1.
        subprocess.run(["localedef", "-c", "-f", "./charmap", "-i", "./source", "./comma"],
                       cwd=folder, capture_output=True, check=False)
        variables = {"LOCPATH": str(folder), "LC_ALL": "comma"}
        self.assertEqual(subprocess.check_output(["/usr/bin/printf", "%.1f", "1"], env=variables),
                         b"1,0")
        return variables

    def test_numbers_do_not_depend_on_the_programs_locale(self):
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, self.compile_locale_with_decimal_comma()):
            node = self.start("a", *nodes.free_ports(1)).wait_ok()
        with self.subTest("commands"):
            self.assertEqual(node.ask("INCRBYFLOAT", "n", "1.5"), b"1.5")
        with self.subTest("scripts"):
            script = "return cjson.encode({cjson.decode('0.25') + tonumber('1.25'), 2})"
            self.assertEqual(node.ask("EVAL", script, 0), b"[1.5,2]")

    def test_shard_init_warns_of_a_member_that_a_program_embeds(self):
        (server,) = self.nodes.cluster(1)
        (port,) = nodes.free_ports(1)
        peer = f"127.0.0.1:{port}"
        program = self.enterContext(subprocess.Popen([EXAMPLE, peer, server.peer],
                                                     stdout=subprocess.DEVNULL))
        self.addCleanup(program.kill)
        nodes.wait_until(lambda: server.status()["members"] == 2, "the program has joined")
        code, _, error = nodes.run("shard", "init", "a", address(server))
        self.assertEqual(code, 0, error)
        self.assertRegex(error, f"{peer} .*A program cannot embed a node of a shard")
        self.assertIn("restart node by node with --redis-cluster", error)
        self.assertIn("restart it with --redis-cluster",
                      nodes.run("shard", "slots", address(server))[2])

    def test_the_peer_port_says_how_a_program_gets_a_client_port(self):
        node = self.start("a", *nodes.free_ports(1)).wait_ok()
        code, _, error = nodes.run("status", node.peer)
        self.assertNotEqual(code, 0)
        self.assertIn("ram::Server", error)


if __name__ == "__main__":
    unittest.main()
