"""/metrics as Prometheus' own parser reads it, the dashboard and the alerts that ask for it, the
probes, and what silent and hostile clients can do."""

import json
import os
import pathlib
import re
import socket
import unittest

import prometheus_client.parser
import yaml

import support
from support import get, nodes, port_of

MONITORING = pathlib.Path(os.environ["RAM_SOURCE_DIR"], "monitoring")


def families(port):
    """What a node tells, by name; a name that is there twice is a mistake."""
    status, headers, text = get(port, "/metrics")
    assert status == 200 and headers["Content-Type"].startswith("text/plain; version=0.0.4")
    found = {}
    for family in prometheus_client.parser.text_string_to_metric_families(text):
        assert family.name not in found, family.name
        found[family.name] = family
    return found


def value(port, name, **labels):
    for family in families(port).values():
        for sample in family.samples:
            if sample.name == name and labels.items() <= sample.labels.items():
                return sample.value
    return None


def threads_of(node):
    """How many there are, but for those that tidy up memory: they come when there is something."""
    names = [path.read_text("utf-8")
             for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")]
    return len([name for name in names if not name.startswith("jemalloc")])


class Metrics(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(nodes.Nodes())
        cls.cluster = cls.nodes.cluster(3, support.FLAGS)
        for node in cls.cluster:
            node.ask("SET", "color", "green")
            node.ask("GET", "color")
            nodes.wait_until(lambda: value(port_of(node), "ram_command_duration_seconds_count"),
                             "a command is counted")

    def families_of_the_leader(self):
        def find():
            for node in self.cluster:
                found = families(port_of(node))
                if any(sample.labels["role"] == "leader" and sample.value == 1
                       for sample in found["ram_role"].samples):
                    return found.values()
            return None
        return nodes.wait_until(find, "someone leads")

    def test_are_what_prometheus_reads(self):
        for node in self.cluster:
            for family in families(port_of(node)).values():
                self.assertRegex(family.name, r"^ram_[a-z0-9_]+$")
                self.assertTrue(family.documentation, family.name)
                self.assertIn(family.type, ("counter", "gauge", "histogram"), family.name)
                self.assertTrue(family.samples or "command" in family.name, family.name)

    def test_the_reference_has_every_metric_with_its_labels(self):
        page = (MONITORING.parent / "docs/reference/metrics.md").read_text("utf-8")
        plain, labelled = page.split("## Only in /metrics")
        listed = dict.fromkeys(re.findall(r"^(?:\| )?`(ram_\w+)`(?: \||[,.]$)", plain, re.M), "")
        listed.update(re.findall(r"^\| `(\w+)` \| (?:`(.*?)` )?\|", labelled, re.M))
        served = {family.name + ("_total" if family.type == "counter" else ""):
                  " ".join(family.samples[-1].labels)
                  for family in self.families_of_the_leader()}
        self.assertEqual(served, listed)

    def test_count(self):
        nodes.without_election(self.cluster, self.check_counts)

    def check_counts(self, leader, *_):
        port = port_of(leader)
        name = "ram_command_duration_seconds_count"
        before = value(port, name, command="incr") or 0
        for _ in range(7):
            leader.ask("INCR", "hits")
        nodes.wait_until(lambda: value(port, name, command="incr") == before + 7, "all are counted")
        self.assertEqual(value(port, "ram_role", role="leader"), 1)
        self.assertEqual(value(port, "ram_keys"), 2)
        uptime = int(leader.status()["uptime_ms"]) / 1000
        self.assertAlmostEqual(value(port, "ram_uptime_seconds"), uptime, delta=5)

    def test_dashboard_and_alerts_ask_for_what_is_there(self):
        there = {sample.name for family in self.families_of_the_leader()
                 for sample in family.samples}
        dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text("utf-8"))
        asked = [target["expr"] for panel in dashboard["panels"]
                 for target in panel.get("targets", ())]
        rules = yaml.safe_load((MONITORING / "alerts.yml").read_text("utf-8"))
        asked += [rule["expr"] for group in rules["groups"] for rule in group["rules"]]
        self.assertGreater(len(asked), 20)
        for expression in asked:
            names = re.findall(r"\bram_(?!cluster\b)\w+", expression)  # ram_cluster is a label
            self.assertTrue(names or "up{" in expression, expression)
            self.assertLessEqual(set(names), there, expression)

    def test_the_dashboard_is_as_grafana_documents_it(self):
        dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text("utf-8"))
        self.assertRegex(dashboard["uid"], r"^[a-zA-Z0-9_-]{8,40}$")
        panels = dashboard["panels"]
        self.assertEqual(len({panel["id"] for panel in panels}), len(panels))
        taken = set()
        for panel in panels:
            place = panel["gridPos"]
            self.assertLessEqual(place["x"] + place["w"], 24, panel["title"])
            fields = {(x, y) for x in range(place["x"], place["x"] + place["w"])
                      for y in range(place["y"], place["y"] + place["h"])}
            self.assertFalse(fields & taken, f"{panel['title']} lies on another")
            taken |= fields
            targets = [target["refId"] for target in panel["targets"]]
            self.assertEqual(len(set(targets)), len(targets), panel["title"])
        known = {variable["name"] for variable in dashboard["templating"]["list"]}
        used = set(re.findall(r"\$\{?(\w+)", json.dumps(dashboard)))
        self.assertLessEqual({name for name in used if not name.startswith("__")}, known)


class Web(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def start(self, *flags, join=(), page="127.0.0.1:0"):
        return self.nodes.add("n1", *nodes.free_ports(2), join,
                              ("--http-listen", page, *flags)).start()

    def test_probes(self):
        (nobody,) = nodes.free_ports(1)
        node = self.start(join=[f"127.0.0.1:{nobody}"])
        port = port_of(node)
        self.assertEqual(get(port, "/health")[::2], (200, "joining\n"))
        self.assertEqual(get(port, "/ready")[::2], (503, "joining\n"))
        node.kill()
        port = port_of(self.nodes.add("n2", *nodes.free_ports(2), (), support.FLAGS).start()
                       .wait_ok())
        self.assertEqual(get(port, "/ready", host="probe.example.org")[::2], (200, "ok\n"))

    @unittest.skipUnless(socket.has_ipv6, "there is no IPv6 here")
    def test_probes_come_over_ipv6_too(self):
        node = self.start(page="[::1]:0").wait_ok()
        port = port_of(node, r"\[::1\]")
        self.assertEqual(get(port, "/ready", address="::1")[::2], (200, "ok\n"))
        self.assertEqual(get(port, "/metrics", address="::1")[0], 200)

    def test_strangers(self):
        port = port_of(self.start().wait_ok())
        status, headers, _ = get(port, "/", "POST")
        self.assertEqual((status, headers["Allow"]), (405, "GET, HEAD"))
        self.assertEqual(get(port, "/metrics", host="example.org")[0], 421)
        self.assertEqual(get(port, "/../../etc/passwd")[0], 404)
        self.assertEqual(get(port, "/", "HEAD")[2], "")
        _, headers, _ = get(port, "/status.json")
        for name, wanted in (("X-Content-Type-Options", "nosniff"), ("X-Frame-Options", "DENY"),
                             ("Cross-Origin-Resource-Policy", "same-origin"),
                             ("Cache-Control", "no-store")):
            self.assertEqual(headers[name], wanted)
        self.assertNotIn("Access-Control-Allow-Origin", headers)

    def test_a_silent_or_slow_client_blocks_no_other(self):
        node = self.start().wait_ok()
        port = port_of(node)
        threads = threads_of(node)
        crowd = [socket.create_connection(("127.0.0.1", port)) for _ in range(300)]
        for i, one in enumerate(crowd):
            one.sendall((b"", b"GET / HT", b"POST / HTTP/1.1\r\nContent-Length: 99999\r\n\r\n",
                         b"GET /" + b"a" * 20000)[i % 4])
        self.assertEqual(node.ask("SET", "color", "green"), b"OK")
        last = crowd[-4]
        last.setblocking(False)
        for _ in range(5):
            self.assertEqual(get(port, "/health")[0], 200)
            with self.assertRaises(BlockingIOError):  # it is still there: nobody waited for its end
                last.recv(1)
        self.assertEqual(threads_of(node), threads)
        for one in crowd:
            one.close()

    def test_a_password_is_asked_for_once_there_is_one(self):
        file = self.nodes.directory / "password"
        file.write_text("secret\n", "utf-8")
        file.chmod(0o600)
        port = port_of(self.start("--password-file", str(file)))
        nodes.wait_until(lambda: get(port, "/ready")[0] == 200, "the node serves")
        for path in ("/", "/metrics", "/status.json"):
            status, headers, _ = get(port, path)
            self.assertEqual((status, headers["WWW-Authenticate"].split()[0]), (401, "Basic"))
            self.assertEqual(get(port, path, login="default:wrong")[0], 401)
            self.assertEqual(get(port, path, login="default:secret")[0], 200)

    def test_guesses_of_a_password_are_told_as_those_of_clients_are(self):
        file = self.nodes.directory / "password"
        file.write_text("secret\n", "utf-8")
        file.chmod(0o600)
        node = self.start("--password-file", str(file))
        port = port_of(node)
        nodes.wait_until(lambda: get(port, "/ready")[0] == 200, "the node serves")
        for i in range(20):
            self.assertEqual(get(port, "/metrics", login=f"default:guess{i}")[0], 401)
        with node.connect() as client:
            client.call("AUTH", "secret")

            def listed():
                return [nodes.resp.as_map(entry) for entry in client.call("ACL", "LOG")]
            nodes.wait_until(lambda: [entry["count"] for entry in listed()] == [20], "all 20")
            self.assertEqual(listed()[0]["reason"], "auth")
        self.assertEqual(node.log().count("refused a wrong password"), 1, node.log())

    def test_wrong_addresses(self):
        (port,) = nodes.free_ports(1)
        for address, why in (("nonsense", "HOST:PORT"),
                             (f"127.0.0.1:{port}", "in use")):
            with self.subTest(address), socket.create_server(("127.0.0.1", port)):
                code, _, error = nodes.run(
                    "serve", "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0",
                    "--http-listen", address)
                self.assertIn(code, (1, 2))
                self.assertIn("--http-listen", error)
                self.assertIn(why, error)


if __name__ == "__main__":
    unittest.main(verbosity=2)
