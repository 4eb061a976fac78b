"""--check-config, lists of addresses, and the options that are fixed at bootstrap."""

import signal
import socket
import unittest
import unittest.mock
import urllib.request

import nodes
import resp

FAILED = 1
WRONG_USAGE = 2
FIXED = ("failover-after", "owner-timeout", "max-voters", "leases", "clock-drift")


def fixed_options(node):
    found = resp.as_map(node.ask("CONFIG", "GET", *FIXED))
    return [found[name] for name in FIXED]


def codes(node):
    return node.status()["health_codes"].split(",")


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def data_dir(self, name):
        return "--data-dir", str(self.nodes.directory / name)


class CheckConfig(Case):
    def test_it_accepts_the_options_of_a_running_node_and_leaves_that_alone(self):
        node = self.nodes.add("n1", *nodes.free_ports(2), (), self.data_dir("n1")).start().wait_ok()
        node.ask("SET", "k", "v")
        before = node.status()["id"]
        self.assertEqual(nodes.run(*node.process.args[1:], "--check-config")[:2],
                         (0, "the configuration is valid\n"))
        self.assertEqual((node.ask("GET", "k"), node.status()["id"]), (b"v", before))

        code, _, error = nodes.run("serve", "--name", "n2", *self.data_dir("n1"), "--check-config")
        self.assertEqual(code, FAILED)
        self.assertIn("belongs to the node n1", error)

    def test_it_creates_nothing(self):
        self.assertEqual(nodes.run("serve", *self.data_dir("new"), "--check-config")[0], 0)
        self.assertFalse((self.nodes.directory / "new").exists())

    def test_its_advice_keeps_the_safeguards_of_a_redis_conf(self):
        file = self.nodes.directory / "redis.conf"
        for line, advice in (("appendonly yes", "set data-dir"),
                             ('rename-command FLUSHALL ""', "ACL SETUSER, as in -flushall")):
            file.write_text(line + "\n")
            self.assertIn(advice, nodes.run("serve", "--config", str(file), "--check-config")[2])
        node = self.nodes.add("n1", *nodes.free_ports(2), (), self.data_dir("n1")).start().wait_ok()
        node.ask("ACL", "SETUSER", "default", "-flushall")
        with self.assertRaisesRegex(resp.CommandError, "NOPERM"):
            node.ask("FLUSHALL")

    def test_it_finds_what_a_start_would(self):
        file = self.nodes.directory / "file"
        file.write_text("max_memory = '1GiB'\n")
        missing = str(self.nodes.directory / "missing")
        client, peer = (f"127.0.0.1:{port}" for port in nodes.free_ports(2))
        for flags in (("--config", str(file)), ("--password-file", missing),
                      ("--cluster-secret-file", missing), ("--tls-cert", str(file)),
                      ("--found-from", missing), ("--data-dir", str(file)),
                      ("--join", "127.0.0.1"), ("--expect", "3"), ("--keep-voters", "6"),
                      ("--http-listen", client), ("--rename",), ("--adopt-options",),
                      ("--http-listen", "192.0.2.1:8080")):  # only bind() sees that address
            with self.subTest(flags):
                words = ("serve", "--listen", client, "--cluster-listen", peer, *flags)
                code, output, error = nodes.run(*words, "--check-config")
                self.assertIn(code, (FAILED, WRONG_USAGE))
                self.assertEqual(output, "")
                started = nodes.run(*words)
                self.assertEqual((code, error.splitlines()[-1]),
                                 (started[0], started[2].splitlines()[-1]))


class Variables(Case):
    def test_a_wrong_name_does_not_leave_a_node_without_its_disk_or_password(self):
        directory, password, file = (self.nodes.directory / name
                                     for name in ("data", "password", "ram.toml"))
        password.write_text("secret\n")
        for name, option, value in (("RAM_DATA_DIRECTORY", "data-dir", directory),
                                    ("RAM_DIR", "data-dir", directory),
                                    ("RAM_PASSWORD_PATH", "password-file", password)):
            variable = "RAM_" + option.upper().replace("-", "_")
            with self.subTest(name), unittest.mock.patch.dict(nodes.ENVIRONMENT, {name: value}):
                code, _, error = nodes.run("serve", "--listen", "127.0.0.1:0",
                                           "--cluster-listen", "127.0.0.1:0")
                self.assertEqual(code, WRONG_USAGE)
                self.assertRegex(error, f"{name}: there is no such variable.*write {variable}")
                # Once the option is set, the variable must be another program's.
                file.write_text(f"{option} = '{value}'\n")
                self.assertEqual(nodes.run("serve", "--config", file, "--check-config")[0], 0)
                nodes.ENVIRONMENT[variable] = nodes.ENVIRONMENT.pop(name)
                self.assertEqual(nodes.run("serve", "--check-config")[0], 0)

    def test_those_of_programs_and_of_kubernetes_stop_no_node(self):
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, RAM_URL="redis://a", RAM_NAMESPACE="a",
                                      RAM_DATABASE="a", RAM_DATA_SERVICE_HOST="10.0.0.7",
                                      RAM_DATA_PORT="tcp://10.0.0.7:6379"):
            self.assertEqual(nodes.run("serve", "--check-config")[0], 0)


class Addresses(Case):
    def test_a_listener_takes_a_list_or_a_second_flag(self):
        client, peer, second, third, page, other_page = nodes.free_ports(6)
        flags = ("--listen", f"127.0.0.1:{second}, 127.0.0.2:{third}",
                 "--http-listen", f"127.0.0.1:{page},127.0.0.1:{other_page}")
        self.nodes.add("n1", client, peer, (), flags).start().wait_ok()
        for host, port in (("127.0.0.1", client), ("127.0.0.1", second), ("127.0.0.2", third)):
            with resp.Client(port, host=host) as connection:
                self.assertIn(f"laddr={host}:{port} ".encode(), connection.call("CLIENT", "INFO"))
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for port in (page, other_page):
            nodes.wait_until(lambda port=port: listens(port), "the page listens")
            with direct.open(f"http://127.0.0.1:{port}/health") as answer:
                self.assertEqual(answer.status, 200)

    def test_a_file_has_the_list_as_an_array(self):
        file = self.nodes.directory / "ram.toml"
        file.write_text('listen = ["[::]:7000", "127.0.0.1:7000"]\n')
        code, _, error = nodes.run("serve", "--config", str(file), "--check-config")
        self.assertEqual(code, WRONG_USAGE)
        self.assertIn("127.0.0.1:7000 is taken by --listen ([::]:7000); list only one", error)


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class FixedOptions(Case):
    def test_a_durable_cluster_changes_them_as_the_manual_says(self):
        ports = nodes.free_ports(6)
        join = [f"127.0.0.1:{port}" for port in ports[3:]]
        last, *others = cluster = [
            self.nodes.add(f"n{i}", ports[i], ports[3 + i], join, self.data_dir(f"n{i}")).start()
            for i in range(3)]
        for node in cluster:
            node.wait_ok()
        last.ask("SET", "k", "v")
        before = last.status()
        old = fixed_options(last)
        # tidy: timing: the subject is changing it
        wanted = ("--failover-after", "800ms", "--max-voters", "7")

        others[0].kill(signal.SIGTERM)
        others[0].told(*wanted, "--adopt-options").start().wait_ok()
        self.assertEqual(fixed_options(others[0]), old)
        self.assertIn("options-ignored", codes(others[0]))
        self.assertNotIn("options-ignored", codes(last))

        for node in others:
            self.assertEqual(nodes.run("leave", f"127.0.0.1:{node.client_port}")[0], 0)
            self.assertEqual(node.process.wait(nodes.PATIENCE), 0)
        last.kill(signal.SIGTERM)
        last.told(*wanted, "--adopt-options").start().wait_ok()
        others[0].told(*wanted).start().wait_ok()
        others[1].start().wait_ok()
        for restarts in (False, True):
            if restarts:
                for node in cluster:
                    node.kill()
                for node in cluster:
                    node.told().start()
            for node in cluster:
                node.wait_ok()
                self.assertEqual(fixed_options(node), ["800ms", old[1], "7", *old[3:]])
                self.assertNotIn("options-ignored", codes(node))
                self.assertEqual(node.status()["cluster"], before["cluster"])
                self.assertGreaterEqual(node.status()["revision"], before["revision"])

    def test_an_unused_dump_is_a_note_and_its_advice_restores_the_dump(self):
        node = self.nodes.add("n1", *nodes.free_ports(2), (), self.data_dir("n1")).start().wait_ok()
        dump = str(self.nodes.directory / "backup.ram")
        node.ask("SET", "k", "old")
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{node.client_port}", "--output", dump)[0], 0)
        node.ask("SET", "k", "new")
        node.kill(signal.SIGTERM)
        node.told("--found-from", dump).start().wait_ok()
        nodes.wait_until(lambda: "options-ignored" in codes(node), "the note")
        self.assertEqual((node.status()["health"], node.ask("GET", "k")), ("ok", b"new"))

        node.kill(signal.SIGTERM)
        (self.nodes.directory / "n1").rename(self.nodes.directory / "aside")
        node.start().wait_ok()
        self.assertEqual(node.ask("GET", "k"), b"old")
        self.assertNotIn("options-ignored", codes(node))


if __name__ == "__main__":
    unittest.main()
