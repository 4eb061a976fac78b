"""Nodes that prove to each other that they belong together, and clients that speak TLS."""

import random
import signal
import socket
import ssl
import subprocess
import sys
import unittest

import clients
import nodes

ONE = "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b"
TWO = "77aa01b2a7d44e5f8a6b7c8d9e0f1a2b"


def secret_file(directory, name, *secrets):
    """As somebody saves it who has Windows at home."""
    path = directory / f"{name}.secret"
    fresh = path.with_suffix(".new")
    fresh.write_bytes(b"\xef\xbb\xbf" + "\r\n".join(secrets).encode() + b"\r\n")
    fresh.chmod(0o600)
    fresh.rename(path)
    return str(path)


class Authority:
    """Issues certificates, as docs/operating/secure.md says."""

    KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")

    def __init__(self, directory):
        self.directory = directory
        self.path = str(directory / "ca.pem")
        self._request("authority", "ca")

    def _request(self, name, file, *more):
        subprocess.run(["openssl", "req", "-x509", *self.KEY, "-days", "30", "-subj", f"/CN={name}",
                        "-keyout", self.directory / f"{file}.key",
                        "-out", self.directory / f"{file}.pem", *more],
                       check=True, capture_output=True)

    def issue(self, name, use="serverAuth"):
        """The flags for it."""
        self._request(name, name, "-CA", self.path, "-CAkey", self.directory / "ca.key",
                      "-addext", "basicConstraints=CA:FALSE", "-addext", f"extendedKeyUsage={use}",
                      "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost")
        return ("--tls-cert", str(self.directory / f"{name}.pem"),
                "--tls-key", str(self.directory / f"{name}.key"))


def restart(node, number=signal.SIGTERM):
    node.kill(number)
    node.start().wait_ok()


def wait_for_votes(cluster):
    nodes.wait_until(lambda: nodes.leader_of(cluster).status().get("voters") == len(cluster),
                     "all have their votes")


class Case(clients.Checks, unittest.TestCase):
    def migrate(self, steps):
        """`steps`: for each the flags of a node. The cluster begins without any."""
        with nodes.Nodes() as all_nodes:
            authority = Authority(all_nodes.directory)
            cluster = all_nodes.cluster(3)
            load = clients.Load(cluster, seed=random.randrange(1 << 30))
            load.start()
            for flags_of in steps:
                for node in cluster:
                    load.wait_for_more()
                    self.assertEqual(node.kill(signal.SIGTERM), 0, node.log()[-2000:])
                    node.told(*flags_of(node, authority)).start().wait_ok()
                    wait_for_votes(cluster)
            load.wait_for_more()
            load.stop()
            self.check_copies_equal(cluster)
            self.check_nothing_lost(cluster, load)
            self.check_history(load, all_nodes.directory)
            print(load.summary(), file=sys.stderr)


class Peers(Case):
    def add_cluster(self, all_nodes, size, flags_of):
        ports = nodes.free_ports(2 * size)
        join = [f"127.0.0.1:{port}" for port in ports[size:]]
        cluster = [all_nodes.add(f"n{i + 1}", ports[i], ports[size + i], join) for i in range(size)]
        for node in cluster:
            node.told(*flags_of(node)).start()
        for node in cluster:
            node.wait_ok()
        return cluster

    def test_an_unauthenticated_node_never_joins(self):
        """The node has no --join, and two others, which are to found a cluster, list its port."""
        with nodes.Nodes() as all_nodes:
            client, peer = nodes.free_ports(2)
            alone = all_nodes.add("alone", client, peer)
            alone.told("--cluster-secret-file", secret_file(all_nodes.directory, "alone", ONE))
            alone.start().wait_ok()
            ports = nodes.free_ports(4)
            join = [alone.peer, f"127.0.0.1:{ports[2]}", f"127.0.0.1:{ports[3]}"]
            plain = all_nodes.add("plain", ports[0], ports[2], join).start()
            other = all_nodes.add("other", ports[1], ports[3], join)
            other.told("--cluster-secret-file", secret_file(all_nodes.directory, "other", TWO))
            other.start()
            nodes.wait_until(lambda: "refused by it: this node requires peers" in plain.log(),
                             "who has no secret is told so")
            nodes.wait_until(lambda: "it rejected this node's cluster secret" in
                             other.log(), "who has another secret is told so")
            for stranger, why in ((plain, "this node requires peers to authenticate"),
                                  (other, "it rejected this node's cluster secret")):
                nodes.wait_until(lambda n=stranger, w=why: w in n.status().get("waiting_for", ""),
                                 "its status says so, too")
            self.assertEqual(len(alone.members()), 1)
            for stranger in (plain, other):
                self.assertNotEqual(stranger.status().get("state"), "ok")
                stranger.kill()
            self.assertLessEqual(alone.log().count(" closed: "), 4, alone.log())

    def test_the_secret_is_changed_while_the_cluster_runs(self):
        with nodes.Nodes() as all_nodes:
            def flags_of(node):
                return ("--cluster-secret-file",
                        secret_file(all_nodes.directory, node.name, ONE))
            cluster = self.add_cluster(all_nodes, 3, flags_of)
            load = clients.Load(cluster, seed=1)
            load.start()
            for step, secrets in enumerate(((ONE, TWO), (TWO, ONE), (TWO,)), start=1):
                for node in cluster:
                    secret_file(all_nodes.directory, node.name, *secrets)
                    nodes.wait_until(lambda n=node, s=step: n.log().count("reloaded") == s,
                                     f"{node.name} has read its file again")
                load.wait_for_more()
                restart(cluster[step - 1], signal.SIGKILL)
                wait_for_votes(cluster)
            load.wait_for_more()
            load.stop()
            self.check_copies_equal(cluster)
            self.check_nothing_lost(cluster, load)

    def test_a_running_cluster_is_given_certificates_node_by_node(self):
        def flags_of(node, authority):
            return (*authority.issue(node.name), "--tls-ca", authority.path)
        self.migrate([
            flags_of,
            lambda node, authority: (*flags_of(node, authority), "--cluster-tls", "required")])

    def test_a_running_cluster_is_given_a_secret_node_by_node(self):
        def flags_of(node, authority):
            return ("--cluster-secret-file", secret_file(authority.directory, node.name, ONE))
        self.migrate([
            lambda node, authority: (*flags_of(node, authority), "--cluster-secret-optional"),
            flags_of])


class Clients(unittest.TestCase):
    def setUp(self):
        all_nodes = self.enterContext(nodes.Nodes())
        self.authority = Authority(all_nodes.directory)
        client, peer, self.port = nodes.free_ports(3)
        self.node = all_nodes.add("n1", client, peer)
        self.node.told(*self.authority.issue("n1"), "--tls-ca", self.authority.path,
                       "--tls-listen", f"127.0.0.1:{self.port}")
        self.node.start().wait_ok()

    def connect(self, certificate=None):
        context = ssl.create_default_context(cafile=self.authority.path)
        if certificate:
            context.load_cert_chain(certificate[1], certificate[3])
        plain = socket.create_connection(("127.0.0.1", self.port), timeout=30)
        return context.wrap_socket(plain, server_hostname="127.0.0.1")

    def ask(self, connection, line):
        connection.sendall(line.encode() + b"\r\n")
        return connection.recv(1000).decode()

    def test_talk_with_tls(self):
        with self.connect() as client:
            self.assertEqual(self.ask(client, "SET color green"), "+OK\r\n")
            big = "x" * 3_000_000
            client.sendall(f"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n${len(big)}\r\n{big}\r\n".encode())
            self.assertEqual(client.recv(1000), b"+OK\r\n")
            client.sendall(b"GET big\r\n")
            with client.makefile("rb") as answer:
                self.assertEqual(answer.readline(), b"$3000000\r\n")
                self.assertEqual(answer.read(len(big)).decode(), big)
        self.assertEqual(self.node.ask("GET", "color"), b"green")
        certificate = self.authority.issue("alice", "clientAuth")
        for name in ("default", "alice"):
            with self.connect(certificate) as client:
                self.assertEqual(self.ask(client, "ACL WHOAMI"), f"${len(name)}\r\n{name}\r\n")
            self.node.ask("ACL", "SETUSER", "alice", "on", "+@all")

    def test_sentinel_names_the_port_that_the_client_speaks_to(self):
        with self.connect() as client:
            self.assertEqual(self.ask(client, "SENTINEL get-master-addr-by-name mymaster"),
                             f"*2\r\n$9\r\n127.0.0.1\r\n$5\r\n{self.port}\r\n")
        self.assertEqual(self.node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"),
                         [b"127.0.0.1", str(self.node.client_port).encode()])

    def test_redis_cli_talks_with_tls(self):
        done = subprocess.run(["redis-cli", "-p", str(self.port), "--tls", "--cacert",
                               self.authority.path, "PING"], capture_output=True, text=True,
                              timeout=30, check=False)
        self.assertEqual(done.stdout.strip(), "PONG", done.stderr)

    def test_verbs_talk_with_tls(self):
        address = f"127.0.0.1:{self.port}"
        code, said, trouble = nodes.run("status", address, "--tls-ca", self.authority.path)
        self.assertEqual((code, trouble), (0, ""))
        self.assertIn("n1", said)
        code, _, trouble = nodes.run("status", address)
        self.assertEqual(code, 1)
        self.assertIn("requires TLS", trouble)
        code, _, trouble = nodes.run("status", f"127.0.0.1:{self.node.client_port}", "--tls-ca",
                                     self.authority.path)
        self.assertEqual(code, 1)
        self.assertIn("it does not speak TLS on that port", trouble)
        code, _, trouble = nodes.run("status", address, "--tls-ca", "/none")
        self.assertEqual(code, 2)
        self.assertIn("--tls-ca: /none cannot be read", trouble)

    def test_a_new_certificate_is_shown_without_a_restart(self):
        def serial():
            with self.connect() as client:
                return client.getpeercert()["serialNumber"]
        first = serial()
        self.authority.issue("n1")
        nodes.wait_until(lambda: serial() != first, "the new certificate is shown")

    def test_files_are_read_again_when_it_is_told_to(self):
        self.node.process.send_signal(signal.SIGHUP)
        nodes.wait_until(lambda: "reloaded: " in self.node.log(), "they are read again")
        self.assertTrue(self.node.runs())

    def test_a_port_scan_is_a_line_or_two(self):
        for _ in range(50):
            with socket.create_connection(("127.0.0.1", self.port), timeout=30) as stranger:
                stranger.sendall(b"\x16\x03\x01\x00\x05hello")
                stranger.settimeout(30)
                while stranger.recv(1000):
                    pass
        self.assertLessEqual(self.node.log().count(" closed: "), 2, self.node.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)
