"""Whatever an alert or `ram status` warns of has a health code, and its advice helps."""

import json
import pathlib
import re
import signal
import socket
import subprocess
import unittest

import yaml

import support
from support import get, nodes, port_of

import netns  # found through support
import resp

ROOT = pathlib.Path(__file__).resolve().parents[2]
OK, FAILED, WRONG_USAGE, DEGRADED, DOWN = range(5)

# No node can report these: none answers, or none remembers the earlier cluster.
ALERTS_WITHOUT_A_WITNESS = {"RamClusterDown", "RamClusterReplaced"}
# Released probes know every health code, so these have a row of `ram status` instead.
ALERTS_WITHOUT_A_CODE = {"RamReservationsDelayWrites", "RamClockDistrusted"}
# Each row of `ram status` either states facts, or can warn of what these codes report.
FACTS = "node health clock state shard cluster after data tables members"
WARNINGS = {
    "migration": "migration-stalled", "import": "import-mode", "level": "upgrade-pending",
    "memory": "memory-low memory-full", "disk": "disk-full not-durable",
    "reads": "member-impaired", "writes": "member-impaired writes-delayed",
    "note": "writes-delayed",
    "tls-cert": "certificate-expiring certificate-expired", "joining": "joining",
    "waiting": "joining no-quorum leaving no-spare-voter slow-network"}


def status(node, *flags):
    return nodes.run("status", *flags, f"127.0.0.1:{node.client_port}", timeout=2 * nodes.PATIENCE)


def codes_of(node):
    return node.status().get("health_codes", "").split(",")


def wait_for_code(node, code):
    """Returns its text."""
    found = nodes.wait_until(
        lambda: re.search(rf"{code}: ([^|]*)", node.status().get("health_advice", "")),
        f"{node.name} reports {code}")
    return found[1]


def wait_for_end_of(node, code):
    nodes.wait_until(lambda: code not in node.status().get("health_codes", code), f"{code} ends")


def openssl(*words):
    subprocess.run(["openssl", *words], check=True, capture_output=True)


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def secret_file(self, name, text):
        path = self.nodes.directory / name
        path.touch(0o600)
        path.write_text(text + "\n", "utf-8")
        return path

    def node_with_password(self, *flags):
        self.password = self.secret_file("password", "secret")
        node = self.nodes.add("n1", *nodes.free_ports(2),
                              flags=("--password-file", str(self.password), *flags))
        node.password = "secret"
        return node.start().wait_ok()


class Lists(Case):
    def known_codes(self):
        (node,) = self.nodes.cluster(1, support.FLAGS)
        metrics = get(port_of(node), "/metrics")[2]
        return set(re.findall(r'ram_health_code{code="([^"]*)"', metrics))

    def test_each_alert_names_its_health_codes(self):
        known = self.known_codes()
        rules = yaml.safe_load((ROOT / "monitoring/alerts.yml").read_text("utf-8"))
        for rule in (rule for group in rules["groups"] for rule in group["rules"]):
            if rule["alert"] not in ALERTS_WITHOUT_A_WITNESS | ALERTS_WITHOUT_A_CODE:
                named = rule["annotations"].get("health_codes", "").split(",")
                self.assertLessEqual(set(named), known, rule["alert"])

    def test_each_row_of_ram_status_is_a_fact_or_has_health_codes(self):
        source = (ROOT / "src/cli/admin/status_report.cc").read_text("utf-8")
        self.assertEqual(set(re.findall(r'\brow\(\s*"([^"]+)"', source)),
                         {*FACTS.split(), *WARNINGS})
        self.assertLessEqual(set(" ".join(WARNINGS.values()).split()), self.known_codes())

    def test_no_field_of_the_page_comes_twice(self):
        def unique(pairs):
            self.assertCountEqual([name for name, _ in pairs], dict(pairs))
            return dict(pairs)
        (node,) = self.nodes.cluster(1, support.FLAGS)
        shown = json.loads(get(port_of(node), "/status.json")[2], object_pairs_hook=unique)
        self.assertIn("expired_fields", shown["status"])


class Files(Case):
    def make_certificate(self, days):
        """Keeps the key."""
        place = self.nodes.directory
        if not (place / "key.pem").exists():
            self.make_key("key.pem")
        openssl("req", "-new", "-key", place / "key.pem", "-subj", "/CN=n1", "-out", place / "csr")
        openssl("x509", "-req", "-in", place / "csr", "-signkey", place / "key.pem",
                "-days", str(days), "-out", place / "new.pem")
        (place / "new.pem").replace(place / "certificate.pem")
        return ("--tls-cert", str(place / "certificate.pem"), "--tls-key", str(place / "key.pem"))

    def make_key(self, name):
        openssl("genpkey", "-algorithm", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-out", self.nodes.directory / name)

    def test_an_expired_certificate_degrades_the_node_until_it_is_replaced(self):
        (node,) = self.nodes.cluster(1, (*support.FLAGS, *self.make_certificate(0)))
        code, output, advice = status(node, "--check")
        self.assertEqual(code, DEGRADED)
        self.assertIn("degraded: the certificate of n1 expired on ", output)
        self.assertIn("certificate-expired: ", advice)
        self.assertEqual(get(port_of(node), "/ready")[0], 200)
        for flag in ("--allow-degraded", "--allow-full"):
            self.assertEqual(status(node, "--check", flag)[0], OK)
        self.make_certificate(10)
        self.assertEqual(status(node, "--wait")[0], OK)
        self.assertEqual(codes_of(node), [""])

    def test_a_certificate_in_its_last_tenth_is_a_note(self):
        flags = self.make_certificate(10)
        place = self.nodes.directory
        (place / "index").touch()
        (place / "ca.cnf").write_text(
            f"[ca]\ndefault_ca=own\n[own]\ndatabase={place}/index\nnew_certs_dir={place}\n"
            "rand_serial=yes\ndefault_md=sha256\npolicy=any\n[any]\ncommonName=supplied\n", "utf-8")
        openssl("ca", "-batch", "-config", place / "ca.cnf", "-selfsign", "-keyfile",
                place / "key.pem", "-in", place / "csr", "-startdate", "20200101000000Z",
                "-days", "5", "-notext", "-out", place / "certificate.pem")
        (node,) = self.nodes.cluster(1, flags)
        self.assertIn("expires within 5 days", wait_for_code(node, "certificate-expiring"))
        self.assertEqual(status(node, "--check"), (OK, "ok\n", ""))

    def test_a_file_that_cannot_be_reloaded_is_a_note_until_it_is_corrected(self):
        secret = self.secret_file("cluster-secret", "a secret of the cluster, and long enough")
        node = self.node_with_password(*self.make_certificate(10), "--cluster-secret-file", secret)
        self.make_key("other.pem")
        place = self.nodes.directory
        for file, wrong, option in (
                (place / "key.pem", (place / "other.pem").read_bytes(), "--tls-"),
                (self.password, b"", "--password-file"), (secret, b"", "--cluster-secret-file")):
            right = file.read_bytes()
            file.write_bytes(wrong)
            self.assertIn(option, wait_for_code(node, "reload-failed"))
            self.assertEqual(node.status()["health"], "ok")
            file.write_bytes(right)
            wait_for_end_of(node, "reload-failed")


class ClientLimit(Case):
    def leak(self, node, count):
        for _ in range(count):
            self.enterContext(node.connect()).call("PING")

    def test_an_operator_gets_in_and_follows_the_advice(self):
        node = self.node_with_password("--max-clients", "20")
        login = ("--password-file", str(self.password))
        self.leak(node, 20)
        self.assertIn("`CLIENT KILL`", wait_for_code(node, "clients-refused"))
        self.assertEqual(status(node, "--check", *login), (OK, "ok\n", ""))
        self.assertIn("NOAUTH", status(node)[2])
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{node.client_port}", *login, "--output",
                                   str(self.nodes.directory / "dump"))[0], OK)
        self.assertGreaterEqual(node.ask("CLIENT", "KILL", "TYPE", "normal"), 20)
        wait_for_end_of(node, "clients-refused")

    def test_a_burst_does_not_replace_a_connection_whose_request_is_unread(self):
        node, = self.nodes.cluster(1, ("--max-clients", "1"))
        self.leak(node, 1)
        node.pause()
        burst = [self.enterContext(socket.create_connection(("127.0.0.1", node.client_port)))
                 for _ in range(12)]
        for client in burst:
            client.sendall(b"PING\r\n")
        node.resume()
        self.assertEqual(burst[0].recv(100), b"+PONG\r\n")

    def test_a_leak_on_this_machine_does_not_keep_the_reserved_connections(self):
        node = self.node_with_password("--max-clients", "20")
        first = self.enterContext(node.connect())
        for _ in range(5):
            self.leak(node, 40)
            self.assertEqual(status(node, "--check", "--password-file", str(self.password))[0], OK)
        self.assertIn("`CONFIG SET maxclients`", wait_for_code(node, "clients-refused"))
        self.assertNotIn(b"rejected_connections:0", first.call("INFO", "stats"))
        first.call("CONFIG", "SET", "maxclients", 100)
        self.assertNotIn("clients-refused", codes_of(node))


class OtherMachine(Case):
    """This process stays in its network namespace, which has a loopback device too."""

    OWN, OTHER = "10.3.0.1", "10.3.0.2"

    def test_the_reserve_is_only_for_the_address_of_the_node_itself(self):
        try:
            netns.isolate(self.OWN, self.OTHER)
        except netns.Unavailable as error:
            self.skipTest(str(error))
        node = self.nodes.add("n1", *nodes.free_ports(2), place=nodes.At(self.OWN),
                              flags=("--max-clients", "1", "--insecure")).start().wait_ok()
        client = self.enterContext(node.connect())
        nodes.wait_until(lambda: b"connected_clients:1\r" in client.call("INFO", "clients"),
                         "nobody else is connected")
        with socket.create_connection((self.OWN, node.client_port), nodes.PATIENCE,
                                      source_address=(self.OTHER, 0)) as stranger:
            self.assertEqual(stranger.recv(100), b"-ERR max number of clients reached\r\n")
        self.assertEqual(node.ask("PING"), b"PONG")


class Notes(Case):
    def test_memory_is_low_only_if_eviction_cannot_help(self):
        (node,) = self.nodes.cluster(1, ("--max-memory", "4MiB"))
        count = 0
        while node.status()["memory_bytes"] < 0.93 * (4 << 20):
            node.ask("SET", f"key:{count}", "v" * 50_000)
            count += 1
        self.assertIn("`CONFIG SET maxmemory`", wait_for_code(node, "memory-low"))
        node.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        wait_for_end_of(node, "memory-low")
        with node.connect() as client:  # import mode turns eviction off
            client.call_all([["MULTI"], ["RAM.IMPORT", "BEGIN", "1"], ["EXEC"]])
            wait_for_code(node, "memory-low")
            client.call("RAM.IMPORT", "END")
        wait_for_end_of(node, "memory-low")
        node.ask("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        wait_for_code(node, "memory-low")
        for number in range(count):
            node.ask("EXPIRE", f"key:{number}", 1000)
        wait_for_end_of(node, "memory-low")
        node.ask("CONFIG", "SET", "maxmemory-policy", "noeviction")
        wait_for_code(node, "memory-low")
        node.ask("CONFIG", "SET", "maxmemory", "8mb")
        wait_for_end_of(node, "memory-low")

    def test_two_nodes_get_a_third_and_a_dead_standby_is_evicted(self):
        first, _ = cluster = self.nodes.cluster(2, ("--max-voters", "3"))
        wait_for_code(first, "no-spare-voter")
        for name in ("n3", "n4"):
            cluster.append(self.nodes.add(name, *nodes.free_ports(2), [first.peer],
                                          ("--max-voters", "3")).start().wait_ok())
            wait_for_end_of(first, "no-spare-voter")
        cluster[-1].kill()
        self.assertIn("standby n4 is unreachable", wait_for_code(first, "standby-unreachable"))
        nodes.wait_until(lambda: nodes.run("evict", "n4", f"127.0.0.1:{first.client_port}")[0] == OK
                         or first.status()["members"] == 3, "it is evicted")
        wait_for_end_of(first, "standby-unreachable")

    def test_the_limit_of_a_dead_standby_is_removed_as_advised(self):
        (server,) = self.nodes.cluster(1)
        pod = self.nodes.add("pod", *nodes.free_ports(2), [server.peer],
                             ("--non-voting", "--no-read-lease", "--max-memory", "4MiB"))
        pod.start().wait_ok().kill()
        self.assertIn("standby pod", wait_for_code(server, "standby-unreachable"))

        def write():
            try:
                with server.connect() as client:
                    return client.call("SET", "key", "v" * (5 << 20)).decode()
            except (resp.NotApplied, resp.CommandError) as error:
                return str(error)
        nodes.wait_until(lambda: "`ram evict pod`" in write(), "the error has the cure")
        self.assertEqual(nodes.run("evict", "pod", f"127.0.0.1:{server.client_port}")[0], OK)
        nodes.wait_until(lambda: write() == "OK", "the write fits")

    def test_import_mode_ends_as_advised(self):
        (node,) = self.nodes.cluster(1)
        with node.connect() as client:
            client.call_all([["MULTI"], ["RAM.IMPORT", "BEGIN", "0"], ["EXEC"]])
            self.assertIn("`RAM.IMPORT END`", wait_for_code(node, "import-mode"))
            client.call("RAM.IMPORT", "END")
        self.assertNotIn("import-mode", codes_of(node))

    def test_a_transfer_is_planned_and_a_crash_or_a_stall_is_not(self):
        cluster = self.nodes.cluster(3)

        def wait_for_voters():
            for node in cluster:
                status(node, "--wait", "--fail-on", "few-voters")

        def counted(disturb, repair):
            """What the followers count for one change of the leader."""
            def attempt():
                wait_for_voters()
                leader = nodes.leader_of(cluster)
                others = [node for node in cluster if node is not leader]
                before = [node.status() for node in others]
                disturb(leader)
                nodes.wait_until(lambda: all(
                    node.status()["leader"] not in ("", leader.name) for node in others),
                    "another node leads")
                after = [node.status() for node in others]
                repair(leader)
                # A busy machine adds elections of its own.
                return all(new["term"] == old["term"] + 1 for old, new in zip(before, after)) and [
                    new["unplanned_elections"] - old["unplanned_elections"]
                    for old, new in zip(before, after)]
            return nodes.wait_until(attempt, "there is exactly one election", 4 * nodes.PATIENCE)
        nodes.wait_until(
            lambda: counted(lambda node: node.kill(signal.SIGTERM), nodes.Node.start) == [0, 0],
            "a stop transfers the leadership in time")
        self.assertEqual(counted(nodes.Node.kill, nodes.Node.start), [1, 1])
        self.assertEqual(counted(nodes.Node.pause, nodes.Node.resume), [1, 1])
        while max(node.status()["unplanned_elections"] for node in cluster) < 4:
            counted(nodes.Node.pause, nodes.Node.resume)
        self.assertTrue(any("many-elections" in codes_of(node) for node in cluster))


class WithoutLogin(Case):
    def test_only_a_node_that_is_not_ready_shows_its_health_and_nothing_else(self):
        password = self.secret_file("password", "secret")
        flags = (*support.FLAGS, "--password-file", str(password))
        ports = nodes.free_ports(4)
        join = [f"127.0.0.1:{port}" for port in ports[2:]]
        first, second = (self.nodes.add(f"n{i}", ports[i], ports[i + 2], join, flags)
                         for i in range(2))
        port = port_of(first.start())
        for login in (None, "watch:unknown"):
            code, _, body = get(port, "/metrics", login=login)
            self.assertEqual(code, 200)
            self.assertIn('ram_health_code{code="joining",severity="down"} 1\n', body)
            self.assertEqual(set(re.findall(r"(?m)^\w+", body)),
                             {"ram_state", "ram_health", "ram_health_code"})
            for path in ("/", "/status.json", "/data.json"):
                self.assertEqual(get(port, path, login=login)[0], 401)
        self.assertIn("\nram_info{", get(port, "/metrics", login="default:secret")[2])
        second.start()
        nodes.wait_until(lambda: get(port, "/metrics")[0] == 401, "a ready node needs the login")


if __name__ == "__main__":
    unittest.main()
