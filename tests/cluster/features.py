"""Uses most features at each node of a cluster, so that a test can check them between restarts."""

import contextlib
import threading

import contention
import nodes
import resp
from every_type import LIBRARY, SIZES, contents, write, writes_of_every_type

SCRIPT = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
FAR_AWAY_MS = 4_000_000_000_000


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


def write_pipelined(node, commands):
    """In short pipelines: the old release is not optimised, and each write has a deadline."""
    commands = list(commands)
    with node.connect() as client:
        for at in range(0, len(commands), 500):
            client.call_all(commands[at:at + 500])


class Checks:
    """For test cases. They call fill() once, and own_at() after each start of a node."""

    def fill(self, node):
        self.owners = {}
        self.script_calls = 0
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
        write(node, [("FUNCTION", "LOAD", LIBRARY), ("RAM.CREATE", "ordered", "ORDERED")])
        for size in SIZES:
            write_pipelined(node, writes_of_every_type(size, size))
        self.stored = contents(node)
        self.assertTrue(all(self.stored))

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
        self.check_collections(cluster)

    def check_subscriber_counts(self, cluster):
        def all_count(subscribers):
            return all(node.ask("PUBSUB", "NUMSUB", "news") == [b"news", subscribers] and
                       node.ask("PUBSUB", "NUMPAT") == subscribers for node in cluster)
        with contextlib.ExitStack() as clients:
            for node in cluster:
                client = clients.enter_context(node.connect())
                client.call_all([("SUBSCRIBE", "news"), ("PSUBSCRIBE", f"{node.name}:*")])
            nodes.wait_until(lambda: all_count(len(cluster)), "all nodes count all subscribers")
        nodes.wait_until(lambda: all_count(0), "no node counts those that have gone")

    def check_edits_of_a_large_string(self, cluster):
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
        for node in cluster:
            node.ask("SET", "window", 0, "EX", 600)
            node.ask("EVAL", "redis.call('SET', KEYS[1], 1, 'PX', redis.call('PTTL', KEYS[1]))",
                     1, "window")
            node.ask("RENAME", "window", "renamed")
            self.assertIn(node.ask("TTL", "renamed"), range(500, 602))

    def check_contended_scripts(self, cluster):
        before = int(cluster[0].ask("GET", "hot") or 0)
        loads = [contention.Load(node, ("EVAL", SCRIPT, "1", "hot", "1"), 2) for node in cluster]
        contention.run(loads, 0.3)
        self.assertEqual([error for load in loads for error in load.errors], [])
        self.assertEqual(int(cluster[0].ask("GET", "hot")) - before,
                         sum(len(load.latencies) for load in loads))

    def check_collections(self, cluster):
        for node in cluster:
            suffix = f"{node.name}:{self.script_calls}"
            field = "FIELDS", 1, "element 1"
            write_pipelined(node, writes_of_every_type(suffix, 3))
            node.ask("HPEXPIREAT", f"hash:{suffix}", FAR_AWAY_MS, *field)
            self.assertEqual(node.ask("XDELEX", f"stream:{suffix}", "DELREF", "IDS", 1, "1-1"), [1])
            node.ask("XADD", "events", "*", "written", suffix)
            self.assertEqual(contents(node), self.stored)
            for each in cluster:
                self.assertEqual(each.ask("HPEXPIRETIME", f"hash:{suffix}", *field), [FAR_AWAY_MS])
            # The payload has a stream's groups, consumers and counters, too.
            for key in (f"stream:{suffix}", f"hll:{suffix}", f"list:{suffix}", "events",
                        f"numbers:{suffix}"):
                self.assertEqual(len({each.ask("DUMP", key) for each in cluster}), 1, key)
