"""The health of a cluster in `ram status`, RAM.STATUS, /metrics and /status.json, and its events,
at leaders and followers."""

import json
import re
import subprocess
import unittest
import unittest.mock

import redis

import support
from support import get, nodes, port_of

OK, FAILED, WRONG_USAGE, DEGRADED, DOWN = range(5)


def status(node, *flags):
    code, output, _ = nodes.run("status", f"127.0.0.1:{node.client_port}", *flags,
                                timeout=2 * nodes.PATIENCE)
    return code, output


def overview(node):
    return json.loads(get(port_of(node), "/status.json")[2])


def events_about(node, member):
    """Oldest first, without the elections and the passing losses that a busy machine may add."""
    kinds = " ".join(
        event["kind"] for event in reversed(overview(node)["events"])
        if event["member"] == member.name and event["kind"].startswith(("member", "quorum")))
    return re.sub("member-lost member-found|quorum-lost quorum-regained", "", kinds).split()


class Health(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def wait_for(self, node, code, line):
        nodes.wait_until(lambda: status(node, "--check") == (code, line + "\n"),
                         f"{node.name} reports {line}")

    def test_from_start_over_a_failover_to_the_loss_of_the_quorum(self):
        cluster = self.nodes.cluster(3, support.FLAGS)
        for node in cluster:
            self.assertEqual(status(node, "--wait"), (OK, "ok\n"))
        dead = nodes.leader_of(cluster)
        survivors = [node for node in cluster if node is not dead]
        dead.kill()
        reason = f"voter {dead.name} is unreachable"

        def check_degraded(node):
            self.wait_for(node, DEGRADED, f"degraded: {reason}")
            self.assertEqual(status(node, "--wait", "--allow-degraded")[0], OK)
            # tidy: timing: the subject is the exit code once the wait is over
            self.assertEqual(status(node, "--wait", "--timeout", "0s")[0], DEGRADED)
            nodes.wait_until(lambda: 'ram_health{health="degraded"} 1\n'
                             in get(port_of(node), "/metrics")[2], "/metrics has it")
            self.assertEqual(node.status()["health_reason"], reason)
            # Probes and plain `ram status` do not fail for another node's sake.
            self.assertEqual(get(port_of(node), "/ready")[::2], (200, "ok\n"))
            code, text = status(node)
            self.assertEqual(code, OK)
            self.assertRegex(text, rf"(?m)^health +degraded: {reason}$")
            report = json.loads(status(node, "--json")[1])["status"]
            self.assertEqual((report["state"], report["health"]), ("ok", "degraded"))
        for node in survivors:
            nodes.without_election(survivors, lambda *_: check_degraded(node))

        second = nodes.leader_of(survivors)
        (last,) = (node for node in survivors if node is not second)
        second.kill()
        nodes.wait_until(lambda: status(last, "--check", "--allow-degraded")[0] == DOWN, "down")
        self.assertEqual(status(last)[0], OK)
        nodes.wait_until(lambda: "quorum-lost" in events_about(last, last), "the event is there")
        self.assertEqual(events_about(last, last), ["member-joined", "quorum-lost"])
        for node in (dead, second):
            self.assertEqual(events_about(last, node), ["member-joined", "member-lost"])

    def test_every_node_knows_of_full_memory_and_of_the_others_pages_and_clients(self):
        cluster = self.nodes.cluster(3, (*support.FLAGS, "--max-memory", "2MiB"))
        leader = nodes.leader_of(cluster)
        writer, other = (node for node in cluster if node is not leader)
        with self.assertRaisesRegex(nodes.resp.NotApplied, "OOM"):
            for i in range(100):
                writer.ask("SET", f"key:{i}", "v" * 300_000)
        for node in cluster:
            self.wait_for(node, DEGRADED, "degraded: memory is full")
        self.assertEqual(status(other, "--wait", "--allow-full")[0], OK)
        other.pause()
        nodes.wait_until(lambda: status(leader, "--check", "--allow-full")[0] == DEGRADED,
                         "full memory does not hide an unreachable voter")
        other.resume()
        writer.ask("FLUSHALL")
        for node in cluster:
            self.wait_for(node, OK, "ok")

        for _ in range(5):
            self.enterContext(writer.connect()).call("PING")

        def members():
            return {member["name"]: member for member in overview(other)["members"]}
        nodes.wait_until(lambda: members()[writer.name]["clients"] == 5, "the clients are counted")
        for node in cluster:
            self.assertEqual(members()[node.name]["http"], f"127.0.0.1:{port_of(node)}")

    def test_wait_outlasts_a_node_that_does_not_listen_yet(self):
        node = self.nodes.add("n1", *nodes.free_ports(2),
                              flags=(*support.FLAGS, "--advertise-http", "[fd00::1]:80"))
        address = f"127.0.0.1:{node.client_port}"
        with subprocess.Popen([nodes.BINARY, "status", address, "--wait"],
                              stdout=subprocess.PIPE, env=nodes.ENVIRONMENT) as waiting:
            self.assertEqual(status(node, "--check")[0], FAILED)
            # tidy: timing: the subject is the exit code once the wait is over
            self.assertEqual(status(node, "--wait", "--timeout", "300ms")[0], FAILED)
            self.assertIsNone(waiting.poll())
            node.start()
            self.assertEqual((waiting.communicate()[0], waiting.returncode), (b"ok\n", OK))
        nodes.wait_until(lambda: node.members()[0]["http"] == "[fd00::1]:80", "it is advertised")

    def test_wait_ends_at_once_if_waiting_cannot_help(self):
        file = self.nodes.directory / "password"
        file.write_text("secret\n", "utf-8")
        file.chmod(0o600)
        node = self.nodes.add("n1", *nodes.free_ports(2), flags=("--password-file", str(file)))
        node.start()
        self.assertEqual(status(node, "--wait", "--password-file", str(file))[0], OK)
        # tidy: timing: the subject is that it does not wait for this long
        self.assertEqual(status(node, "--wait", "--timeout", "1h")[0], FAILED)
        # tidy: timing: the subject is the wrong use of this option
        for flags in (("--timeout", "1s"), ("--allow-degraded",), ("--wait", "--timeout", "soon")):
            self.assertEqual(status(node, *flags)[0], WRONG_USAGE)
        # tidy: timing: the advice in a message
        self.assertIn("--wait --timeout 30s", nodes.run("status", "--wait", "30s")[2])

    def test_named_tables_are_listed(self):
        (node,) = self.nodes.cluster(1, support.FLAGS)
        node.ask("MSET", "a", "1", "b", "2" * 10_000)
        node.ask("RAM.IN", "a:b=c", "SET", "sky", "blue", "EX", "100")
        self.assertRegex(status(node)[1],
                         r"(?m)^tables +0 \(2 keys, [^)]+B\), a:b=c \(1 key, [^)]+B\)$")
        tables = [{"name": "0", "keys": 2, "expires": 0, "bytes": unittest.mock.ANY},
                  {"name": "a:b=c", "keys": 1, "expires": 1, "bytes": unittest.mock.ANY}]
        self.assertEqual(json.loads(status(node, "--json")[1])["tables"], tables)
        self.assertEqual(overview(node)["tables"], tables)
        with redis.Redis(port=node.client_port, host="127.0.0.1") as client:
            self.assertEqual(client.info("keyspace"), {
                "db0": {"keys": 2, "expires": 0, "avg_ttl": 0},
                "table_a%3Ab%3Dc": {"keys": 1, "expires": 1, "avg_ttl": 0}})


if __name__ == "__main__":
    unittest.main()
