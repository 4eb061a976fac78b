"""Three nodes of version 0.2.0 with TTLs, users, loaded scripts, ephemeral keys and watches are
replaced one by one under load. Nothing is lost."""

import os
import pathlib
import random
import sys
import tempfile
import threading
import unittest
from unittest import mock

import clients
import contention
import nodes
import released
import resp
from rolling import FAILOVER_SECONDS, FLAGS, Waiting, refusal, replace

SCRIPT = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
LIBRARY = "#!lua name=l\nredis.register_function('one', function() return 1 end)"
NEWER_STRING_WRITES = (("SET", "shop:a", "1", "IFEQ", "1"), ("PFADD", "visitors", "a"))


class Released(unittest.TestCase):
    """Only the lack of the commit is a reason to skip."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.home = pathlib.Path(directory.name)
        elsewhere = mock.patch.multiple(released, SOURCE=self.home / "no repository",
                                        BUILD=self.home / "release")
        elsewhere.start()
        self.addCleanup(elsewhere.stop)

    def test_without_the_commit_it_is_missing(self):
        self.assertRaises(released.Missing, released.binary)

    def test_what_does_not_build_is_a_failure(self):
        source = self.home / f"released-{released.COMMIT}" / "source"
        source.mkdir(parents=True)
        (source / "CMakeLists.txt").write_text('project(x NONE)\nmessage(FATAL_ERROR "on purpose")')
        self.assertRaisesRegex(released.Broken, "on purpose", released.binary)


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


class Upgrade(clients.Checks, unittest.TestCase):
    def setUp(self):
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

    def check_collections_are_refused(self, node):
        self.assertIn("needs ram", refusal(node, "HSET", "hash", "field", 1))
        self.assertIn("needs ram", refusal(node, "RAM.CREATE", "ordered", "ORDERED"))
        self.assertIn("needs ram", refusal(node, "RAM.DROP", "0"))
        self.assertIn("not ordered", refusal(node, "RAM.RANGE", "-", "+"))
        self.assertIn("needs ram", refusal(node, "XADD", "stream", "*", "field", 1))
        self.assertIn("needs ram", refusal(node, "EVAL", "redis.call('HSET', 'hash', 'f', 1)", 0))
        with node.connect() as client:
            reads = [("TYPE", "shop:a"), ("GET", "shop:a"), ("HGET", "hash", "field")]
            replies = client.call_all([("MULTI",), ("SET", "shop:b", 2), *reads, ("EXEC",)])
            self.assertEqual(replies[-1], [b"OK", b"string", b"1", None])

    def replace(self, node, cluster, load, program=nodes.BINARY):
        load.wait_for_more()
        replace(node, cluster, program)
        # Its ephemeral key went with it; check_features finds those of the others.
        nodes.wait_until(lambda: node.ask("GET", f"owned:{node.name}") is None, "the key is gone")
        self.own_at(node)
        self.check_features(cluster)

    def test_node_by_node_under_load(self):
        try:
            old = released.binary()
        except released.Missing as why:
            print(f"SKIPPED: the released version cannot be had here: {why}")
            return
        seed = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
        print(f"replay: RAM_SEED={seed}", file=sys.stderr)
        all_nodes = self.enterContext(nodes.Nodes())
        cluster = all_nodes.cluster(3, FLAGS, program=old)
        self.assertEqual({node.status()["version"] for node in cluster}, {"0.2.0"})
        self.fill(cluster[0])
        for node in cluster:
            self.own_at(node)
        self.check_features(cluster)
        load, waiting = clients.Load(cluster, seed), Waiting(cluster)
        watcher = Watcher(cluster, "waiting")
        for each in (watcher, load, waiting):
            each.start()

        # While the level has not risen, a node can go back to the old version.
        self.replace(cluster[0], cluster, load)
        self.check_contended_scripts(cluster)
        self.replace(cluster[0], cluster, load, old)
        order = random.Random(seed).sample(cluster, 3)
        for place, node in enumerate(order):
            self.replace(node, cluster, load)
            self.check_collections_are_refused(node)
            for still_old in order[place + 1:]:
                self.assertIn(f"{still_old.name} runs 0.2.0", refusal(node, "RAM.RAISE"))
        self.assertEqual({node.status()["level"] for node in cluster}, {1})
        for words in (("FUNCTION", "LOAD", LIBRARY), *NEWER_STRING_WRITES):
            self.assertIn("needs ram 0.3 on all nodes", refusal(cluster[0], *words))
        self.assertEqual(cluster[0].ask("FUNCTION", "FLUSH"), b"OK")
        self.assertEqual(cluster[0].ask("RAM.RAISE"), b"OK")
        nodes.wait_until(lambda: all(node.status().get("level") == 2 for node in cluster),
                         "all nodes are at level 2")
        self.check_features(cluster)
        self.check_contended_scripts(cluster)
        hashes = {"small hash": b"v", "large hash": b"v" * 2000}
        for key, value in hashes.items():
            self.assertEqual(cluster[0].ask("HSET", key, "field", value), 1)
        for words in (("FUNCTION", "LOAD", LIBRARY), *NEWER_STRING_WRITES):
            self.assertEqual(refusal(cluster[0], *words), "")
        self.assertEqual(cluster[0].ask("RAM.CREATE", "ordered", "ORDERED"), b"OK")
        for key in "ba":
            cluster[0].ask("RAM.IN", "ordered", "SET", key, 1)
        # This node receives what the old version stored in a snapshot of level 2.
        self.replace(order[0], cluster, load)
        self.assertEqual({key: order[0].ask("HGET", key, "field") for key in hashes}, hashes)
        with order[0].connect() as client:
            replies = client.call_all([("SELECT", "ordered"), ("RAM.RANGE", "-", "+", "KEYSONLY")])
            self.assertEqual(replies[-1], [b"a", b"b"])
        self.assertEqual(order[0].ask("FCALL", "one", 0), 1)
        self.assertEqual(order[0].ask("PFCOUNT", "visitors"), 1)
        load.stop()
        waiting.stop()

        cluster[0].ask("SET", "waiting", "last")
        watcher.join(nodes.PATIENCE)
        self.assertIsNone(watcher.failure)
        self.assertFalse(watcher.is_alive())
        self.assertGreater(watcher.resumed, 0)
        missed = set(range(waiting.written)) - {int(value) for value in watcher.values[:-1]}
        self.assertEqual(missed, set(), "the watcher missed these writes")
        self.check_copies_equal(cluster)
        self.check_nothing_lost(cluster, load)
        self.check_history(load, all_nodes.directory)
        print(f"{load.summary()}; of {waiting.written} writes of one client the longest took "
              f"{waiting.longest * 1000:.0f} ms", file=sys.stderr)
        self.assertLess(waiting.longest, 2 * FAILOVER_SECONDS, "longer than a failover")


if __name__ == "__main__":
    unittest.main()
