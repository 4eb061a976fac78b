"""TLS with the files that CAs deliver, with client certificates, and with revocation lists. The CA
and the node's certificate are made by the commands of the manual."""

import contextlib
import pathlib
import re
import socket
import ssl
import subprocess
import unittest
import unittest.mock

import nodes

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating"
FAILED, WRONG_USAGE = 1, 2


def commands_of_manual(containing):
    pages = (MANUAL / "deploy.md").read_text() + (MANUAL / "secure.md").read_text()
    blocks = re.findall(r"```sh\n(.*?)```", pages, re.DOTALL)
    block, = (block for block in blocks if containing in block)
    return block.replace("10.0.0.", "127.0.0.")


class Tls(unittest.TestCase):
    """Each test runs in a directory of its own, so files go by their names alone."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.enterContext(contextlib.chdir(self.nodes.directory))
        for subject in ("/CN=ram-ca", "/CN=n$n", "/CN=alice"):
            self.shell(commands_of_manual(subject))

    def shell(self, commands):
        done = subprocess.run(["sh", "-ec", commands], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def start(self, *flags):
        client, peer, self.port = nodes.free_ports(3)
        self.address = f"127.0.0.1:{self.port}"
        node = self.nodes.add("n1", client, peer, (), ("--tls-listen", self.address, *flags))
        return node.start().wait_ok()

    def ping(self, client=None, newest=ssl.TLSVersion.TLSv1_3):
        """Whether the node serves this client, who verifies as Python 3.13 does."""
        context = ssl.create_default_context(cafile="ca.pem")
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        context.maximum_version = newest
        if client:
            context.load_cert_chain(f"{client}.pem", f"{client}.key")
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=30) as plain:
                with context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                    connection.sendall(b"PING\r\n")
                    return connection.recv(100) == b"+PONG\r\n"
        except (ssl.SSLError, ConnectionError):
            return False

    def test_the_certificates_of_the_manual_pass_strict_verification(self):
        self.shell("openssl verify -x509_strict -purpose sslserver -CAfile ca.pem n1.pem\n"
                   "openssl verify -x509_strict -purpose sslclient -CAfile ca.pem alice.pem")

    def test_files_are_taken_as_cas_deliver_them(self):
        self.shell("""
            echo '#pass word' > pw
            cat ca.pem n1.pem > reversed.pem
            for name in n1 ca; do openssl x509 -in $name.pem -outform DER -out $name.der; done
            openssl pkey -in n1.key -outform DER -out key.der
            openssl pkey -in n1.key -aes256 -passout file:pw -out locked.key
            openssl pkcs8 -topk8 -in n1.key -passout file:pw -outform DER -out locked.der
            openssl crl2pkcs7 -nocrl -certfile reversed.pem -out chain.p7b
            openssl crl2pkcs7 -nocrl -certfile ca.pem -outform DER -out ca.p7c
            openssl x509 -in ca.pem -trustout -addtrust anyExtendedKeyUsage -out ca.trust
            export="openssl pkcs12 -export -in n1.pem -inkey n1.key -certfile ca.pem"
            $export -passout file:pw -out locked.p12
            $export -passout pass: -out open.p12""")
        password = ("--tls-key-password-file", "pw")
        for certificate, authority, *more in (
                ("reversed.pem", "ca.trust", "--tls-key", "n1.key"),
                ("n1.der", "ca.der", "--tls-key", "key.der"),
                ("chain.p7b", "ca.p7c", "--tls-key", "locked.key", *password),
                ("n1.pem", "ca.pem", "--tls-key", "locked.der", *password),
                ("locked.p12", "ca.pem", *password),
                ("open.p12", "ca.pem")):
            with self.subTest(certificate):
                node = self.start("--tls-cert", certificate, "--tls-ca", authority, *more)
                self.assertTrue(self.ping("alice"))
                self.assertEqual(nodes.run("status", self.address, "--tls-ca", authority)[0], 0)
                node.kill()

    def test_a_bad_file_is_named_before_the_node_starts(self):
        self.shell("""
            echo right > pw; echo wrong > other; chmod 600 pw other
            openssl pkey -in n1.key -aes256 -passout file:pw -out locked.key
            openssl pkcs12 -export -in n1.pem -inkey n1.key -passout file:pw -out locked.p12""")
        client, peer, port = (f"127.0.0.1:{port}" for port in nodes.free_ports(3))
        wrong = ("--tls-key-password-file", "other")
        for flags, line in (
                (("n1.key",), "--tls-cert: n1.key contains no certificate"),
                (("n1.pem",), "pass it with --tls-key"),
                (("n1.pem", "--tls-key", "ca.key"), "--tls-key: ca.key has a key that matches no"),
                (("n1.pem", "--tls-key", "locked.key"), "with --tls-key-password-file FILE"),
                (("n1.pem", "--tls-key", "locked.key", *wrong), "locked.key cannot be decrypted"),
                (("locked.p12",), "--tls-cert: locked.p12 is encrypted"),
                (("locked.p12", *wrong), "locked.p12 cannot be decrypted"),
                (("n1.pem", "--tls-auth-clients", "yes"), "add --tls-listen and --tls-ca")):
            code, _, error = nodes.run("serve", "--listen", client, "--cluster-listen", peer,
                                       "--tls-listen", port, "--tls-cert", *flags)
            self.assertEqual((code, error.count("\n")), (WRONG_USAGE, 1), error)
            self.assertIn(line, error)

    def test_client_certificates_can_be_required(self):
        node = self.start("--tls-cert", "n1.pem", "--tls-key", "n1.key", "--tls-ca", "ca.pem",
                          "--tls-auth-clients", "required")
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            self.assertFalse(self.ping(None, version))
            self.assertTrue(self.ping("alice", version))
        node.wait_logged("it presented no certificate")

        node.ask("SET", "a", "1")
        plain = f"127.0.0.1:{node.client_port}"
        for words, prefix in ((("status", self.address), "--tls-"),
                              (("dump", self.address, "-o", "backup.ram"), "--tls-"),
                              (("load", "backup.ram", self.address), "--tls-"),
                              (("bench", self.address, "-n1", "-r1", "-c1"), "--tls-"),
                              (("load", f"rediss://{self.address}/0", plain), "--source-tls-")):
            trusting = (*words, f"{prefix}ca", "ca.pem")
            code, _, error = nodes.run(*trusting)
            self.assertEqual(code, FAILED, error)
            self.assertIn(f"with {prefix}cert FILE and {prefix}key FILE", error)
            code, _, error = nodes.run(*trusting, f"{prefix}cert", "alice.pem",
                                       f"{prefix}key", "alice.key")
            self.assertEqual(code, 0, error)

    def test_a_subcommand_without_tls_is_told_its_own_flag(self):
        self.start("--tls-cert", "n1.pem", "--tls-key", "n1.key")
        for words in (("status",), ("bench",), ("dump", "-o", "backup.ram")):
            code, _, error = nodes.run(*words, self.address)
            self.assertEqual(code, FAILED)
            self.assertIn("requires TLS; pass its CA with --tls-ca FILE", error)
        _, _, error = nodes.run("load", f"redis://{self.address}", self.address)
        self.assertIn("with rediss://", error)

    def test_a_revoked_certificate_is_refused(self):
        self.shell(commands_of_manual("/CN=alice").replace("alice", "bob") + "cp ca.pem trust.pem")
        node = self.start("--tls-cert", "n1.pem", "--tls-key", "n1.key", "--tls-ca", "trust.pem")
        self.assertTrue(self.ping("alice"))
        # Even a list that has expired counts, and locks nobody else out.
        self.shell(commands_of_manual("-gencrl").replace(
            "-gencrl", "-gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z"))
        nodes.wait_until(lambda: not self.ping("alice"), "alice is refused")
        self.assertTrue(self.ping("bob"))
        node.wait_logged("certificate revoked")

        self.shell(commands_of_manual("-gencrl").replace("alice", "n1"))
        self.assertIn("certificate revoked",
                      nodes.run("status", self.address, "--tls-ca", "trust.pem")[2])

    def test_a_stricter_minimum_version_of_the_system_holds(self):
        pathlib.Path("openssl.cnf").write_text(
            "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = policy\n"
            "[policy]\nMinProtocol = TLSv1.3\n")
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, OPENSSL_CONF="openssl.cnf"):
            self.start("--tls-cert", "n1.pem", "--tls-key", "n1.key")
        self.assertTrue(self.ping())
        self.assertFalse(self.ping(newest=ssl.TLSVersion.TLSv1_2))


if __name__ == "__main__":
    nodes.BINARY = str(pathlib.Path(nodes.BINARY).resolve())
    unittest.main()
