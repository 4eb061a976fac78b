"""`ram status`, /metrics, the web page and the commands of monitor.md name an incident's cause."""

import json
import os
import pathlib
import re
import signal
import subprocess
import unittest
import unittest.mock

import browser
from support import FLAGS, get, nodes, port_of

import contention  # found through support

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/monitor.md"
SLOW = """local hits, began = redis.call('GET', KEYS[1]), os.clock()
while os.clock() - began < 0.3 do end
return redis.call('SET', KEYS[1], (hits or 0) + 1)"""


def status(node, *flags):
    return nodes.run("status", f"127.0.0.1:{node.client_port}", *flags)[1]


def samples(node, name, login=None):
    """By the value of their first label."""
    text = get(port_of(node), "/metrics", login=login)[2]
    found = re.findall(rf'(?m)^{name}(?:{{\w+="((?:[^"\\]|\\.)*)".*}})? (\S+)$', text)
    assert len(dict(found)) == len(found), found
    return {label: float(value) for label, value in found}


class Incidents(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def page_of(self, node):
        page = self.enterContext(browser.Browser())
        page.open(f"http://127.0.0.1:{port_of(node)}/")
        return page

    def follow_manual(self, containing, node):
        (block,) = (text for text in re.findall(r"(?ms)^```sh\n(.*?)^```", MANUAL.read_text())
                    if containing in text)
        shell = f'redis-cli() {{ command redis-cli -p {node.client_port} "$@"; }}\n{block}'
        return subprocess.run(["bash", "-ec", shell], capture_output=True, text=True, check=True,
                              cwd=self.nodes.directory, timeout=nodes.PATIENCE).stdout

    def test_one_key_of_one_table_fills_the_memory(self):
        (node,) = self.nodes.cluster(1, FLAGS)
        with node.connect() as client:
            client.call_all([("RAM.IN", f"small{table}", "SET", key, 1)
                             for table in range(120) for key in "abc"])
            client.call_all([("RAM.IN", "jobs", "RPUSH", "queue", "v" * 10_000)] * 500)
            client.call_all([("RAM.IN", "jobs", "SET", "a small\none", 1),
                             ("RAM.IN", b"\xff", "SET", "k", "v" * 9000),
                             ("RAM.IN", r"\xff", "SET", "k", "v" * 9000)])
        self.assertRegex(status(node), r"\ntables +jobs \(2 keys, [45]\.?\d* MiB\), ")
        largest = json.loads(status(node, "--json"))["tables"][0]
        self.assertEqual((largest["name"], largest["keys"]), ("jobs", 2))
        self.assertIn(largest["bytes"], range(5_000_000, node.status()["memory_bytes"]))
        self.assertIn(b"memory_of_jobs:bytes=%d," % largest["bytes"], node.ask("INFO"))
        self.assertEqual(samples(node, "ram_table_bytes")["jobs"], largest["bytes"])
        self.assertEqual(len(samples(node, "ram_table_keys")), 19)  # two names look alike
        node.ask("ACL", "SETUSER", "guest", "on", ">secret", "+info", "db=small0")
        self.assertEqual(list(samples(node, "ram_table_bytes", "guest:secret")), ["small0"])
        page = self.page_of(node)
        page.wait_for("#tables tr", "jobs")
        self.assertIn("MiB", page.text("#tables tr"))
        self.assertRegex(self.follow_manual("memory usage", node),
                         r'^5\d{6} "queue"\n\d+ "a small\\none"\n$')

    def test_the_reservations_of_one_node_delay_all_writes(self):
        cluster = self.nodes.cluster(3, FLAGS)
        self.assertNotIn("reservations", status(cluster[0]))

        def scenario(leader, holder, other):
            with contention.writing([leader], "INCR", "hot"):
                while leader.status()["recently_reserved_ms"] < 1000:
                    self.assertEqual(leader.status()["role"], "leader")
                    holder.ask("EVAL", SLOW, 1, "hot")
            for node in cluster:
                self.assertRegex(status(node), r"\nwrites +held back by reservations for .* of the "
                                               f"last minute, mostly from {holder.name}; SLOWLOG")
            self.assertEqual(json.loads(status(other, "--json"))["status"]["reserved_by"],
                             holder.name)
            self.assertIn([b"eval", b"hot", b"... (2 more arguments)"],
                          [entry[3] for entry in holder.ask("SLOWLOG", "GET", 128)])

            def held():
                seconds = samples(leader, "ram_member_recently_reserved_seconds")
                return seconds[holder.name] >= 1 and seconds[other.name] == 0
            nodes.wait_until(held, "the metrics name the holder")
            self.page_of(leader).wait_for("#reasons", f"mostly from {holder.name}")
        nodes.without_election(cluster, scenario)

    def test_a_node_distrusts_its_clock(self):
        step = self.nodes.directory / "step"
        step.touch()
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, {
                "LD_PRELOAD": os.environ["RAM_STEPPED_CLOCK"], "STEP_CLOCK_BY": str(step),
                "STEP_SLEWED_CLOCKS": "1",
                "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}):
            (node,) = self.nodes.cluster(1, FLAGS)
        self.assertEqual(samples(node, "ram_clock_distrusted"), {"": 0})

        def is_noticed():
            os.truncate(step, step.stat().st_size + 20)
            return node.status()["clock_distrusted"]
        nodes.wait_until(is_noticed, "the node distrusts its clock")
        self.assertRegex(status(node), r"\nhealth +ok\nclock +this node distrusts .* restart")
        nodes.wait_until(lambda: samples(node, "ram_clock_distrusted")[""], "the metrics say so")
        self.page_of(node).wait_for("#reasons", "distrusts its clock")
        with node.connect() as client:
            with self.assertRaisesRegex(nodes.resp.CommandError, "clock has misbehaved.* restart"):
                client.call("RAM.OWN", "lock", "me")
            self.assertEqual(client.call("SET", "key", "value"), b"OK")
        node.kill(signal.SIGTERM)
        self.assertGreater(node.start().wait_ok().ask("RAM.OWN", "lock", "me"), 0)
        self.assertNotIn("distrusts", status(node))

    def test_client_list_shows_the_busy_client(self):
        (node,) = self.nodes.cluster(1, FLAGS)
        with node.connect() as busy, node.connect() as idle:
            idle.call("CLIENT", "SETNAME", "idle")
            busy.call("CLIENT", "SETNAME", "busy")
            for requests in ([("GET", "k")], [("SET", "k", 1)], [("INCRBYFLOAT", "f", 1)],
                             [("MULTI",), ("INCRBYFLOAT", "f", 1), ("EXEC",)],
                             [("MULTI",), ("INCR", "k"), ("EXEC",)], [("EVAL", "return 1", 0)]):
                busy.call_all(requests * 10)
            lines = self.follow_manual("tot-cmds", node).splitlines()
        self.assertRegex(lines[0], r"^101 .* name=busy ")
        self.assertIn(b"used_memory_lua:", node.ask("INFO"))

    def test_the_manual_has_the_rows_of_a_real_status(self):
        def shape(text):
            """Without the figures, and the names that a machine or an election chooses."""
            text = re.sub(r"(?m)(^clock +device: none; not needed).*", r"\1", text)
            lines = (re.sub(r"[0-9a-f]{32}|\d[\d.:]* ?(ms|s|[KMGT]?i?B)?\b", "#", line).split()
                     for line in text.split("\n\n")[0].splitlines())
            return [*lines, text.split("\n\n")[1].splitlines()[0].split()]
        (printed,) = re.findall(r"(?ms)^```plaintext\n(node .*?)^```", MANUAL.read_text())
        with unittest.mock.patch.object(nodes, "DURABLE", True):
            cluster = self.nodes.cluster(3, FLAGS)
        cluster[0].ask("RAM.IN", "jobs", "RPUSH", "queue", "v" * 1_000_000)
        for key in "ab":
            cluster[0].ask("RAM.IN", "sessions", "SET", key, 1)
        nodes.wait_until(lambda: shape(printed) in (shape(status(node)) for node in cluster),
                         f"a follower prints what the manual does:\n{status(cluster[0])}")


if __name__ == "__main__":
    unittest.main()
