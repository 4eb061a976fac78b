"""The rolling upgrade from 0.2.0 or later: three nodes with TTLs, users, loaded scripts, ephemeral
keys and watches are replaced one by one under load. Each release's test adds its own data."""

import contextlib
import pathlib
import random
import subprocess
import tempfile
import threading

import contention
import nodes
import resp
import watchdogs
from every_type import SIZES, contents, write, writes_of_every_type
from rolling import LEVEL, PacedLoad, UpgradeChecks, Waiting, refusal, replace

SCRIPT = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
LIBRARY = "#!lua name=l\nredis.register_function('one', function() return 1 end)"


class Watcher(threading.Thread):
    """Collects the values of one key, and resumes at another node when its own stops."""

    def __init__(self, cluster, key):
        super().__init__(daemon=True)
        self._cluster = cluster
        self._key = key
        self._client = cluster[0].connect()
        self._position = self._client.call("RAM.WATCH", key)
        self.values = []
        self.resumed = 0
        self.failure = None

    def run(self):
        try:
            while self.values[-1:] != [b"last"]:
                self._read_event()
        except Exception as error:
            self.failure = error
        self._client.close()

    def _read_event(self):
        try:
            event = self._client.reply()
        except resp.Unknown:
            event = [b"closed"]
        if event[0] == b"ram.change":
            self._position = event[2][0]
            self.values.append(event[2][4])
            return
        self._client.close()
        nodes.wait_until(lambda: any(map(self._resume_at, self._cluster)), "the watch is resumed")
        self.resumed += 1

    def _resume_at(self, node):
        try:
            self._client = node.connect()
            self._client.call("RAM.WATCH", self._key, "AFTER", self._position)
        except (resp.NotApplied, resp.Unknown, resp.CommandError):
            self._client.close()
            return False
        return True


class RollingUpgrade(UpgradeChecks):
    """A test case adds OLD_LEVEL, check_before_raise(node), check_after_raise(cluster) and
    check_after_snapshot(node)."""

    def setUp(self):
        super().setUp()
        self.owners = {}
        self.script_calls = 0

    def fill(self, node):
        node.ask("SET", "ttl:long", "v", "EX", 3600)
        node.ask("SET", "ttl:absolute", "v", "EXAT", 4_102_444_800)
        with node.connect() as client:
            client.call("SELECT", "colors")
            client.call("SET", "sky", "blue", "EX", 3600)
        node.ask("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@all")
        node.ask("SET", "shop:a", "1")
        self.sha = node.ask("SCRIPT", "LOAD", SCRIPT)
        self.assertEqual(node.ask("RAM.ONCE", "token", "INCR", "once"), 1)
        self.deadline = node.ask("PEXPIRETIME", "ttl:long")

    def own_at(self, node):
        self.owners[node.name] = client = self.enterContext(node.connect())
        self.assertIsInstance(client.call("RAM.OWN", f"owned:{node.name}", "me", "NX"), int)

    def check_features(self, cluster):
        for node in cluster:
            self.assertEqual(node.ask("PEXPIRETIME", "ttl:long"), self.deadline)
            self.assertIn(node.ask("TTL", "ttl:long"), range(3000, 3601))
            self.assertEqual(node.ask("EXPIRETIME", "ttl:absolute"), 4_102_444_800)
            self.script_calls += 1
            self.assertEqual(node.ask("EVALSHA", self.sha, 1, "calls", 1), self.script_calls)
            self.assertEqual(node.ask("RAM.ONCE", "token", "INCR", "once"), 1)
            with node.connect() as client:
                client.call("SELECT", "colors")
                self.assertIn(client.call("TTL", "sky"), range(3000, 3601))
            with node.connect() as client:
                client.call("AUTH", "shop", "secret")
                self.assertEqual(client.call("GET", "shop:a"), b"1")
                self.assertRaisesRegex(resp.CommandError, "NOPERM", client.call, "GET", "calls")
            self.assertEqual(self.owners[node.name].call("GET", f"owned:{node.name}"), b"me")
            node.ask("SET", f"ttl:short:{node.name}", "v", "PX", 50)
        short = [f"ttl:short:{node.name}" for node in cluster]
        nodes.wait_until(lambda: all(node.ask("EXISTS", *short) == 0 for node in cluster),
                         "keys expire")
        self.check_scripted_ttl(cluster)
        self.check_edits_of_a_large_string(cluster)
        self.check_subscriber_counts(cluster)

    def check_subscriber_counts(self, cluster):
        """They travel in buckets below level 4."""
        def all_count(subscribers, patterns):
            return all(node.ask("PUBSUB", "NUMSUB", "news") == [b"news", subscribers] and
                       node.ask("PUBSUB", "NUMPAT") == patterns for node in cluster)
        with contextlib.ExitStack() as clients:
            for node in cluster:
                client = clients.enter_context(node.connect())
                client.call_all([("SUBSCRIBE", "news"), ("PSUBSCRIBE", f"{node.name}:*")])
            nodes.wait_until(lambda: all_count(3, 3), "all nodes count all subscribers")
        nodes.wait_until(lambda: all_count(0, 0), "no node counts those that have gone")

    def check_edits_of_a_large_string(self, cluster):
        """They send the whole value below level 2. It keeps growing, in both forms."""
        for node in cluster:
            size = max(node.ask("STRLEN", "bitmap"), 20_000)
            self.assertEqual(node.ask("SETBIT", "bitmap", 8 * size + 7, 1), 0)
            self.assertEqual(node.ask("BITFIELD", "bitmap", "INCRBY", "u8", f"#{size}", 64), [65])
            self.assertEqual(node.ask("APPEND", "bitmap", "xc"), size + 3)
            with node.connect() as client:
                replies = client.call_all([("MULTI",), ("SETRANGE", "bitmap", size + 1, "b"),
                                           ("GETRANGE", "bitmap", size, -1), ("EXEC",)])
            self.assertEqual(replies[-1], [size + 3, b"Abc"])

    def check_scripted_ttl(self, cluster):
        """Features whose records differ between the levels work at each node of a mixed cluster."""
        for node in cluster:
            node.ask("SET", "window", 0, "EX", 600)
            node.ask("EVAL", "redis.call('SET', KEYS[1], 1, 'PX', redis.call('PTTL', KEYS[1]))",
                     1, "window")
            node.ask("RENAME", "window", "renamed")
            self.assertIn(node.ask("TTL", "renamed"), range(500, 602))

    def check_contended_scripts(self, cluster):
        """They take turns below level 2, and reservations from then on."""
        before = int(cluster[0].ask("GET", "hot") or 0)
        loads = [contention.Load(node, ("EVAL", SCRIPT, "1", "hot", "1"), 2) for node in cluster]
        contention.run(loads, 0.3)
        self.assertEqual([error for load in loads for error in load.errors], [])
        self.assertEqual(int(cluster[0].ask("GET", "hot")) - before,
                         sum(len(load.latencies) for load in loads))

    def restart(self, node, cluster, program):
        replace(node, cluster, program)

    def finalize(self, node):
        self.assertEqual(node.ask("RAM.RAISE"), b"OK")

    def upgrade_and_go_back(self, cluster, load):
        """While the level has not risen, a node can go back to the old version."""
        self.replace(cluster[0], cluster, load)
        self.check_contended_scripts(cluster)
        self.replace(cluster[0], cluster, load, self.old)

    def replace(self, node, cluster, load, program=nodes.BINARY):
        load.wait_for_more()
        self.restart(node, cluster, program)
        # Its ephemeral key went with it; check_features finds those of the others.
        nodes.wait_until(lambda: node.ask("GET", f"owned:{node.name}") is None, "the key is gone")
        self.own_at(node)
        self.check_features(cluster)

    def test_node_by_node_under_load(self):
        cluster = self.start_released()
        self.fill(cluster[0])
        for node in cluster:
            self.own_at(node)
        self.check_features(cluster)
        load, waiting = PacedLoad(cluster, self.seed), Waiting(cluster)
        watcher = Watcher(cluster, "waiting")
        for each in (watcher, load, waiting):
            each.start()

        self.upgrade_and_go_back(cluster, load)
        order = random.Random(self.seed).sample(cluster, 3)
        for place, node in enumerate(order):
            self.replace(node, cluster, load)
            self.check_before_raise(node)
            for still_old in order[place + 1:]:
                self.assertIn(f"{still_old.name} runs {self.RELEASE}",
                              refusal(node, "RAM.RAISE"))
        self.assertEqual({node.status()["level"] for node in cluster}, {self.OLD_LEVEL})
        self.finalize(cluster[0])
        nodes.wait_until(lambda: all(node.status().get("level") == LEVEL for node in cluster),
                         f"all nodes are at level {LEVEL}")
        self.check_features(cluster)
        self.check_contended_scripts(cluster)
        self.check_after_raise(cluster)
        # This node receives what the old version stored in a snapshot of the new level.
        self.replace(order[0], cluster, load)
        self.check_after_snapshot(order[0])
        load.stop()
        waiting.stop()

        cluster[0].ask("SET", "waiting", "last")
        watcher.join(nodes.PATIENCE)
        self.assertIsNone(watcher.failure)
        self.assertFalse(watcher.is_alive())
        self.assertGreater(watcher.resumed, 0)
        missed = set(range(waiting.written)) - {int(value) for value in watcher.values[:-1]}
        self.assertEqual(missed, set(), "the watcher missed these writes")
        self.check_clients(cluster, load, waiting)
        self.check_crash_is_reported(order[1], cluster)

    def check_crash_is_reported(self, victim, cluster):
        """`victim` joined at the old level. Below level 3, its description had no hash then."""
        watchdogs.wait_active(cluster)
        before = {node: watchdogs.reports(node, victim) for node in cluster if node is not victim}
        victim.kill()
        nodes.wait_until(lambda: all(watchdogs.reports(node, victim) == count + 1
                                     for node, count in before.items()), "the crash is reported")


def write_pipelined(node, commands):
    """In short pipelines: the old release is not optimised, and each write has a deadline."""
    commands = list(commands)
    with node.connect() as client:
        for at in range(0, len(commands), 500):
            client.call_all(commands[at:at + 500])


class UpgradeOfEveryType(RollingUpgrade):
    """From 0.3.0 on: adds every data type, functions, an ordered table, and a dump. A test case
    also adds write_more(node, suffix), for the keys with that suffix and for `events`."""

    def fill(self, node):
        super().fill(node)
        write(node, [("FUNCTION", "LOAD", LIBRARY), ("RAM.CREATE", "ordered", "ORDERED")])
        for size in SIZES:
            write_pipelined(node, writes_of_every_type(size, size))
        self.stored = contents(node)
        self.assertTrue(all(self.stored))
        self.dump = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "old.ram")
        subprocess.run([self.old, "dump", f"127.0.0.1:{node.client_port}", "--output", self.dump],
                       check=True)

    def check_features(self, cluster):
        super().check_features(cluster)
        for node in cluster:
            suffix = f"{node.name}:{self.script_calls}"
            write_pipelined(node, writes_of_every_type(suffix, 3))
            self.write_more(node, suffix)
            self.assertEqual(contents(node), self.stored)
            # The payload has a stream's groups, consumers and counters, too.
            for key in (f"stream:{suffix}", f"hll:{suffix}", f"list:{suffix}", "events",
                        f"numbers:{suffix}"):
                self.assertEqual(len({each.ask("DUMP", key) for each in cluster}), 1, key)

    def check_after_snapshot(self, node):
        """A new cluster gets the same from the old version's dump."""
        (restored,) = self.enterContext(nodes.Nodes()).cluster(1)
        subprocess.run([nodes.BINARY, "load", "--users", self.dump,
                        f"127.0.0.1:{restored.client_port}"], check=True)
        self.assertEqual(contents(restored), contents(node))
