"""HTTPS and plain HTTP on the port of --http-listen, at a node with a certificate."""

import contextlib
import http.client
import signal
import socket
import ssl
import subprocess
import unittest

import support
from support import get, nodes, port_of

import netns

LOGIN = {"Authorization": "Basic ZGVmYXVsdDpzZWNyZXQ="}  # default:secret
NOT_LOOPBACK = "10.0.0.9"


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.certificate = self.nodes.directory / "certificate.pem"
        self.key = self.nodes.directory / "key.pem"
        subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-out", self.key],
                       check=True, capture_output=True)
        self.issue_certificate()

    def issue_certificate(self):
        new = self.certificate.with_suffix(".new")
        subprocess.run(["openssl", "req", "-x509", "-key", self.key, "-subj", "/CN=node", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-out", new],
                       check=True, capture_output=True)
        new.replace(self.certificate)

    def start(self, *flags):
        self.node = self.nodes.add("n1", *nodes.free_ports(2), flags=(
            *support.FLAGS, "--tls-cert", str(self.certificate), "--tls-key", str(self.key),
            *flags))
        self.port = port_of(self.node.start().wait_ok())
        self.node.ask("ACL", "SETUSER", "default", "resetpass", ">secret")

    def trusting(self):
        return ssl.create_default_context(cafile=self.certificate)

    def get_with_tls(self, path, headers=LOGIN):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.trusting(),
                                                 timeout=nodes.PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()

    def connect(self):
        return self.enterContext(socket.create_connection(("127.0.0.1", self.port), nodes.PATIENCE))

    def get_plain(self, source, path, headers):
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", self.port, nodes.PATIENCE, (source, 0))) as connection:
            connection.request("GET", path, headers=headers)
            answer = connection.getresponse()
            return answer.status, dict(answer.getheaders()), answer.read().decode()


class Https(Case):
    def test_one_port_speaks_both(self):
        self.start()
        self.assertEqual(self.get_with_tls("/ready", {}), (200, "ok\n"))
        self.assertEqual(self.get_with_tls("/", {})[0], 401)
        self.assertTrue(self.get_with_tls("/")[1].rstrip().endswith("</html>"))
        self.assertEqual(get(self.port, "/ready")[::2], (200, "ok\n"))
        self.assertIn("\nram_info{", get(self.port, "/metrics", login="default:secret")[2])

        # A probe that closes its side after the request is answered.
        probe = self.connect()
        probe.sendall(b"GET /health HTTP/1.0\r\n\r\n")
        probe.shutdown(socket.SHUT_WR)
        self.assertTrue(probe.makefile("rb").read().endswith(b"\r\n\r\nok\n"))

        self.issue_certificate()
        self.node.process.send_signal(signal.SIGHUP)

        def shows_the_new_one():
            with self.connect() as plain:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                with context.wrap_socket(plain) as sealed:
                    return sealed.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
                        self.certificate.read_text("ascii"))
        nodes.wait_until(shows_the_new_one, "the certificate is renewed")

    def test_idle_and_broken_clients_keep_nobody_out(self):
        self.start()
        for first_bytes in (b"", b"\x16", b"\x16\x03\x01\x00\x05hello", b"GET /") * 25:
            self.connect().sendall(first_bytes)
        self.assertEqual(self.get_with_tls("/health"), (200, "ok\n"))
        self.assertEqual(get(self.port, "/health")[0], 200)
        self.assertEqual(self.node.kill(signal.SIGTERM), 0)

    def test_a_proxy_on_this_machine_needs_no_tls(self):
        self.start()
        headers = {**LOGIN, "X-Forwarded-For": NOT_LOOPBACK}
        self.assertEqual(self.get_plain("127.0.0.1", "/metrics", headers)[0], 200)

    def test_https_only_needs_a_certificate(self):
        code, _, error = nodes.run("serve", "--listen", "127.0.0.1:0", "--cluster-listen",
                                   "127.0.0.1:0", *support.FLAGS, "--https-only")
        self.assertEqual(code, 2)
        self.assertIn("--tls-cert", error)


class OtherMachines(Case):
    """The test has a network of its own, with an address that is not on loopback."""

    @classmethod
    def setUpClass(cls):
        try:
            netns.isolate(NOT_LOOPBACK)
        except netns.Unavailable as error:
            raise unittest.SkipTest(str(error)) from error

    def test_they_are_asked_for_no_login_in_the_clear(self):
        self.start()
        self.assertEqual(self.get_with_tls("/metrics")[0], 200)
        for path in ("/health", "/ready"):
            self.assertEqual(self.get_plain(NOT_LOOPBACK, path, {})[0], 200)
        for headers in ({}, LOGIN, {**LOGIN, "X-Forwarded-For": "127.0.0.1"}):
            code, answered, body = self.get_plain(NOT_LOOPBACK, "/", headers)
            self.assertEqual(code, 403)
            self.assertNotIn("WWW-Authenticate", answered)
            self.assertRegex(body, "use https://.*--https-only=false")
        with contextlib.closing(http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=nodes.PATIENCE, source_address=(NOT_LOOPBACK, 0),
                context=self.trusting())) as connection:
            connection.request("GET", "/", headers=LOGIN)
            self.assertEqual(connection.getresponse().status, 200)

    def test_the_option_can_be_turned_off(self):
        self.start("--https-only=false")
        self.assertEqual(self.get_plain(NOT_LOOPBACK, "/", {})[0], 401)
        self.assertEqual(self.get_plain(NOT_LOOPBACK, "/metrics", LOGIN)[0], 200)


if __name__ == "__main__":
    unittest.main()
