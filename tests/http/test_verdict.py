"""Health codes of real nodes: `--fail-on`, the advice that they give, and the manual's table."""

import json
import pathlib
import re
import signal
import unittest

import support
from support import get, nodes, port_of

OK, FAILED, WRONG_USAGE, DEGRADED, DOWN = range(5)
DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs/operating"
BUSY_MACHINE = ("many-elections", "slow-network", "writes-delayed")


def status(node, *flags):
    return nodes.run("status", *flags, f"127.0.0.1:{node.client_port}", timeout=2 * nodes.PATIENCE)


def wait_for_codes(node, codes):
    """Returns the advice that comes with them."""
    def advice():
        now = node.status()
        if "health_codes" not in now:
            return False
        found = [code for code in now["health_codes"].split(",") if code not in BUSY_MACHINE]
        return ",".join(found) == codes and [now["health_advice"]]
    return nodes.wait_until(advice, f"{node.name} has the codes {codes!r}")[0]


class Verdict(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def test_the_gate_of_a_rolling_restart_stays_shut_while_a_node_is_missing(self):
        gate = re.findall(r"ram status \S+ --wait (.*few-voters)",
                          (DOCS / "maintain.md").read_text("utf-8"))[0].split()
        first, *_, last = self.nodes.cluster(3, support.FLAGS)
        nodes.wait_until(lambda: first.status()["failures_survived"] == 1, "one may fail")
        last.kill(signal.SIGTERM)
        self.assertIn("start the missing nodes", wait_for_codes(first, "few-voters"))
        self.assertEqual(first.status()["failures_survived"], 0)
        self.assertEqual(status(first, "--wait"), (OK, "ok\n", ""))
        self.assertEqual(status(first, "--wait", "--fail-on", "disk-low,copy"), (OK, "ok\n", ""))
        for flags in (gate, ("--allow-degraded", "--fail-on", "no-join,few-voters")):
            code, output, _ = status(first, "--check", *flags)
            self.assertEqual(code, DEGRADED)
            self.assertIn("\nfew-voters: there ", output)
        self.assertRegex(status(first)[1], r"(?m)^note +few-voters: .*; start the missing nodes")
        self.assertEqual(first.ask("PING"), b"PONG")
        nodes.wait_until(lambda: 'ram_health_code{code="few-voters",severity="note"} 1\n'
                         in get(port_of(first), "/metrics")[2], "/metrics has it")
        self.assertEqual(get(port_of(first), "/ready")[0], 200)

        self.assertEqual(status(last.start(), "--wait", *gate)[0], OK)
        wait_for_codes(first, "")

    def test_an_unreachable_voter_is_evicted_as_advised(self):
        first, _, last = self.nodes.cluster(3)
        last.kill()
        self.assertIn("`ram evict NAME`", wait_for_codes(first, "voter-unreachable"))
        self.assertIn("`ram evict NAME`", status(first, "--check")[2])
        nodes.wait_until(lambda: nodes.run("evict", "n3", f"127.0.0.1:{first.client_port}")[0] == OK
                         or first.status()["members"] == 2, "it is evicted")
        wait_for_codes(first, "few-voters")

    def test_a_cluster_becomes_durable_as_advised(self):
        cluster = self.nodes.cluster(3, support.FLAGS)
        for node in cluster:
            node.kill(signal.SIGTERM)
            node.told("--data-dir", str(self.nodes.directory / node.name)).start()
            self.assertEqual(status(node, "--wait", "--allow-full", "--fail-on", "few-voters")[0],
                             OK)
            if node is cluster[0]:
                self.assertIn("--data-dir", wait_for_codes(node, "not-durable"))
        wait_for_codes(cluster[0], "")

        def all_report_their_resources(node):
            members = json.loads(get(port_of(node), "/status.json")[2])["members"]
            return all(member["resident_bytes"] > 1 << 20 and member["cpu_percent"] >= 0
                       and member["disk_bytes"] > 0 and member["disk_free_bytes"] > 0
                       for member in members)
        for node in cluster:
            nodes.wait_until(lambda: all_report_their_resources(node), "all report resources")

    def test_the_memory_limit_is_raised_as_advised(self):
        (node,) = self.nodes.cluster(1, ("--max-memory", "2MiB"))
        with self.assertRaisesRegex(nodes.resp.NotApplied, "OOM"):
            for i in range(100):
                node.ask("SET", f"key:{i}", "v" * 30_000)
        self.assertIn("`CONFIG SET maxmemory`", wait_for_codes(node, "memory-full"))
        self.assertEqual(status(node, "--check", "--allow-full", "--fail-on", "memory-full")[0],
                         DEGRADED)
        node.ask("CONFIG", "SET", "maxmemory", "20mb")
        wait_for_codes(node, "")

    def test_the_manual_and_fail_on_know_the_same_codes_as_the_node(self):
        (node,) = self.nodes.cluster(1, support.FLAGS)
        codes = re.findall(r'ram_health_code{code="(.*)",severity="(.*)"} 0',
                           get(port_of(node), "/metrics")[2])
        table = re.findall(r"(?m)^\| `([a-z-]+)` \| (down|degraded|note) \|",
                           (DOCS / "monitor.md").read_text("utf-8"))
        self.assertCountEqual(table, codes)
        every_code = ",".join(code for code, _ in codes)
        self.assertEqual(status(node, "--wait", "--fail-on", every_code)[0], OK)
        for wrong in ("few_voters", "copy,nonsense", "", ","):
            self.assertEqual(status(node, "--check", "--fail-on", wrong)[0], WRONG_USAGE, wrong)
        self.assertEqual(status(node, "--fail-on", "copy")[0], WRONG_USAGE)

    def test_slow_commands_follow_the_viewers_acl(self):
        (node,) = self.nodes.cluster(1, support.FLAGS)
        for name, rules in (("plain", "~* +info"), ("some", "~app:* +info +slowlog"),
                            ("all", "~* +info +slowlog")):
            node.ask("ACL", "SETUSER", name, "on", ">secret", *rules.split())
        node.ask("CONFIG", "SET", "slowlog-log-slower-than", "0")
        node.ask("SET", "private", "value")
        node.ask("OBJECT", "ENCODING", "private")

        def slow(user, host=None):
            shown = json.loads(get(port_of(node), "/status.json", host=host,
                                   login=f"{user}:secret")[2])
            return "slow" in shown and {entry["command"] for entry in shown["slow"]}
        nodes.wait_until(lambda: "object encoding private" in slow("all"), "the keys are shown")
        self.assertIs(slow("plain"), False)
        for shown in (slow("some"), slow("all", host="ram.example.org")):
            self.assertLessEqual({"set", "object encoding"}, shown)
            self.assertNotIn("private", str(shown))


if __name__ == "__main__":
    unittest.main()
