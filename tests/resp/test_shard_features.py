"""What each feature does for its clients when their slot moves to a new shard."""

import concurrent.futures
import json
import threading
import unittest

from support import Raw, encode, nodes, run

import shards

INCREMENT = "return redis.call('INCR', KEYS[1])"
CROSSSLOT = b"-CROSSSLOT Keys in request don't hash to the same slot\r\n"
NON_LOCAL = b"-ERR Script attempted to access a non local key in a cluster node\r\n"
DEPTH = 8

# Each makes the requests that add one to a key. The last reply ends with the new count.
ROUTES = {
    "pipelined": lambda key, _: [("INCR", key)],
    "logged": lambda key, _: [("MULTI",), ("INCR", key), ("EXEC",)],
    "optimistic": lambda key, _: [("INCRBYFLOAT", key, 1)],
    "worker": lambda key, _: [("MULTI",), ("EVAL", INCREMENT, 1, key), ("EXEC",)],
    "script": lambda key, _: [("EVAL", INCREMENT, 1, key)],
    "once": lambda key, number: [("RAM.ONCE", f"{key}:{number}", "INCR", key)],
}


class Split(unittest.TestCase):
    """Each case splits a new shard off the one that the case before it has made."""

    @classmethod
    def setUpClass(cls):
        cls.deployment = cls.enterClassContext(shards.Deployment(size=1)).start("s0")

    def setUp(self):
        number = len(self.deployment.shards)
        self.name, self.first = f"s{number}", 1000 * number
        self.parent, = self.deployment[f"s{number - 1}"]
        self.child, = self.deployment.add_shard(self.name, parent=f"s{number - 1}")
        self.stays = "{%s}" % shards.key_between(self.first - 500, self.first - 1)
        self.moves = "{%s}" % shards.key_between(self.first, self.first + 499)
        self.moved = (f"-MOVED {shards.slot_of(self.moves)} "
                      f"{shards.address_of(self.child)}\r\n").encode()
        self.addCleanup(self.split)

    def split(self):
        self.deployment.split(self.name, "--at", self.first)

    def raw(self, node=None):
        return self.enterContext(Raw((node or self.parent).client_port))

    def test_replies(self):
        client, watching = self.raw(), self.raw()
        self.assertEqual(client.ask("MGET", self.stays, self.moves), CROSSSLOT)
        client.ask("SET", self.moves, "value")
        client.ask("SET", self.stays, "value")
        watching.ask("WATCH", self.moves)
        watching.ask("MULTI")
        undeclared = ("EVAL", "return redis.pcall('GET', ARGV[1])", 1, self.stays, self.moves)
        self.assertEqual(client.ask(*undeclared), b"$5\r\nvalue\r\n")
        self.assertRegex(self.raw(self.child).ask("GET", self.moves), b"^-LOADING")
        nodes.wait_until(lambda: self.child.status()["shard_state"] == "copy", "it is a copy")
        self.assertRegex(self.raw(self.child).ask("GET", self.moves), b"^-LOADING")
        self.assertNotIn(b":%d@" % self.child.client_port, client.ask("CLUSTER", "NODES"))
        self.split()
        self.assertEqual(client.ask("GET", self.moves), self.moved)
        self.assertEqual(watching.ask("EXEC"), self.moved)
        self.assertEqual(client.ask(*undeclared), NON_LOCAL)
        self.assertEqual(self.child.ask("KEYS", "*"), [self.moves.encode()])

        self.deployment.wait_ok()
        answers = {json.dumps(node.ask("CLUSTER", "SLOTS"), default=repr)
                   for node in self.deployment.all}
        self.assertEqual(len(answers), 1)
        for node, key in ((self.parent, self.moves), (self.child, self.stays)):
            self.assertEqual(run("redis-cli", "-c", "-p", str(node.client_port), "GET", key),
                             "value\n")
        self.assertIn("All 16384 slots covered",
                      run("redis-cli", "--cluster", "check", shards.address_of(self.child)))

    def count_up(self, route, is_split):
        """Pipelines writes to a key that moves and one that stays. Returns their counts."""
        counts = {self.moves + route: 0, self.stays + route: 0}
        at_parent, at_child = self.raw(), self.raw(self.child)
        has_moved = False

        def write(client, keys):
            requests = [ROUTES[route](key, counts[key] + keys[:i].count(key))
                        for i, key in enumerate(keys)]
            client.send(b"".join(encode(*words) for request in requests for words in request))
            redirected = []
            for key, request in zip(keys, requests):
                replies = [client.reply() for _ in request]
                if self.moved in replies:
                    redirected.append(key)
                    continue
                self.assertFalse(key in redirected, f"{route}: a write has overtaken another")
                counts[key] += 1
                self.assertRegex(replies[-1], rb"[:\n]%d\r\n$" % counts[key], route)
            return redirected

        while not has_moved:
            was_split = is_split.is_set()
            redirected = write(at_parent, list(counts) * DEPTH)
            self.assertEqual(write(at_child, redirected), [])
            has_moved = bool(redirected)
            self.assertTrue(has_moved or not was_split)
        return counts

    def test_pipelined_writes_of_each_route_apply_once_and_in_order(self):
        nodes.wait_until(lambda: self.child.status()["shard_state"] == "copy", "it is a copy")
        is_split = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(ROUTES)) as pool:
            writers = [pool.submit(self.count_up, route, is_split) for route in ROUTES]
            try:
                for route in ROUTES:
                    nodes.wait_until(lambda: self.parent.ask("GET", self.moves + route), route)
                self.split()
            finally:
                is_split.set()
        with self.deployment.client() as client:
            for writer in writers:
                for key, count in writer.result().items():
                    self.assertEqual(int(client.call("GET", key)), count, key)

    def test_the_child_has_values_ttls_replies_users_and_code(self):
        key, ask = self.moves, self.parent.ask
        ask("SET", key, "value", "EX", 3600)
        ask("SETRANGE", key + "paged", 1_000_000, "end")
        ask("HSETEX", key + "hash", "EX", 3600, "FIELDS", 1, "field", "value")
        ask("ZADD", key + "tree", *(word for i in range(500) for word in (i, f"member{i}")))
        ask("XADD", key + "stream", "*", "field", "value")
        ask("XGROUP", "CREATE", key + "stream", "group", 0)
        ask("XREADGROUP", "GROUP", "group", "reader", "STREAMS", key + "stream", ">")
        ask("ACL", "SETUSER", "shop", "on", ">secret", "+get", "~*")
        ask("FUNCTION", "LOAD",
            "#!lua name=library\nredis.register_function('seven', function() return 7 end)")
        sha = ask("SCRIPT", "LOAD", "return 8")
        requests = [("RAM.GETREV", key), ("PEXPIRETIME", key), ("GETRANGE", key + "paged", -3, -1),
                    ("HPEXPIRETIME", key + "hash", "FIELDS", 1, "field"),
                    ("ZRANGE", key + "tree", 0, -1), ("XPENDING", key + "stream", "group"),
                    ("RAM.ONCE", key + "token", "INCR", key + "count"), ("ACL", "GETUSER", "shop"),
                    ("FCALL", "seven", 1, key), ("EVALSHA", sha, 1, key)]
        before = [ask(*words) for words in requests]
        self.split()
        self.assertEqual([self.child.ask(*words) for words in requests], before)
        self.assertEqual(ask("ACL", "DELUSER", "shop"), 1)
        self.assertEqual(self.child.ask("ACL", "DELUSER", "shop"), 1)

    def test_blocked_clients_are_redirected_or_keep_waiting(self):
        self.parent.ask("XGROUP", "CREATE", self.moves + "s", "group", 0, "MKSTREAM")
        requests = [("BLPOP", self.stays, 0), ("BLPOP", self.moves, 0), ("BZPOPMIN", self.moves, 0),
                    ("XREAD", "BLOCK", 0, "STREAMS", self.moves, "$"),
                    ("XREADGROUP", "GROUP", "group", "reader", "BLOCK", 0, "STREAMS",
                     self.moves + "s", ">")]
        clients = [self.raw() for _ in requests]
        for client, words in zip(clients, requests):
            client.send(encode(*words))
        nodes.wait_until(lambda: b"blocked_clients:5" in self.parent.ask("INFO", "clients"),
                         "all are blocked")
        self.split()
        self.assertEqual([client.reply() for client in clients[1:]], [self.moved] * 4)
        self.parent.ask("RPUSH", self.stays, "job")
        self.assertEqual(clients[0].reply(), encode(self.stays, "job"))

    def test_an_owner_is_closed_and_its_lock_is_freed(self):
        owner, other = self.raw(), self.raw()
        token = int(owner.ask("RAM.OWN", self.moves, "old")[1:])
        owner.ask("RAM.OWN", self.stays + "too", "old")
        other.ask("RAM.OWN", self.stays, "kept")
        self.split()
        self.assertEqual(owner.rest(), b"")
        self.assertEqual(other.ask("GET", self.stays), b"$4\r\nkept\r\n")
        nodes.wait_until(lambda: not self.parent.ask("EXISTS", self.stays + "too"), "its keys end")
        self.assertGreater(nodes.wait_until(
            lambda: self.child.ask("RAM.OWN", self.moves, "new", "NX"), "the lock is free"), token)

    def test_watches_end_and_caches_are_dropped(self):
        watcher, cache = self.raw(), self.raw()
        position = watcher.ask("RAM.WATCH", "", "PREFIX").split()[1]
        cache.ask("HELLO", 3)
        cache.ask("CLIENT", "TRACKING", "ON")
        cache.ask("GET", self.moves)
        self.split()
        self.assertIn(b"ram.end", watcher.reply())
        self.assertEqual(cache.reply(), b">2\r\n$10\r\ninvalidate\r\n_\r\n")
        for node in (self.parent, self.child):
            self.assertRegex(self.raw(node).ask("RAM.WATCH", "", "PREFIX", "AFTER", position),
                             b"^-GONE")

    def test_messages(self):
        self.parent.ask("SET", self.moves, "swept")
        self.parent.ask("CONFIG", "SET", "notify-keyspace-events", "KA")
        events, sharded, near, far = self.raw(), self.raw(), self.raw(), self.raw(self.child)
        events.ask("SUBSCRIBE", "__keyspace@0__:" + self.moves)
        events.ask("SUBSCRIBE", "__keyspace@0__:" + self.stays)
        sharded.ask("SSUBSCRIBE", self.moves)
        sharded.ask("SSUBSCRIBE", self.stays)
        near.ask("SUBSCRIBE", "news")
        self.split()
        self.parent.ask("SET", self.stays, "value")
        self.assertEqual(events.reply(), encode("message", "__keyspace@0__:" + self.stays, "set"))
        self.child.ask("CONFIG", "SET", "notify-keyspace-events", "")

        self.assertEqual(sharded.reply().split()[2:5:2], [b"sunsubscribe", self.moves.encode()])
        self.assertEqual(self.raw().ask("SPUBLISH", self.moves, "text"), self.moved)
        self.assertEqual(self.parent.ask("SPUBLISH", self.stays, "text"), 1)
        self.assertEqual(sharded.reply(), encode("smessage", self.stays, "text"))

        far.ask("SUBSCRIBE", "news")
        for text, node in enumerate((self.parent, self.child, self.parent)):
            self.assertEqual(node.ask("PUBLISH", "news", text), 1)
            self.assertEqual([near.reply(), far.reply()], [encode("message", "news", text)] * 2)


class Memory(unittest.TestCase):
    def test_a_full_shard_splits_and_then_has_room(self):
        deployment = self.enterContext(shards.Deployment(1, ("--max-memory", "8MiB")))
        client = self.enterContext(deployment.start("a").client())
        with self.assertRaisesRegex(nodes.resp.NotApplied, "^OOM"):
            for count in range(1000):
                client.call("SET", f"key{count}", "x" * 30_000)
        deployment.add_shard("b", parent="a")
        deployment.split("b")
        self.assertEqual(sum(node.ask("DBSIZE") for node in deployment.all), count)
        for name in "ab":
            with Raw(deployment[name][0].client_port) as raw:
                key = deployment.key_in(name, "new")
                nodes.wait_until(lambda: raw.ask("SET", key, 1) == b"+OK\r\n", f"{name} has room")


class LargeResults(unittest.TestCase):
    def test_a_staged_result_is_stored_whole_or_redirected(self):
        deployment = self.enterContext(shards.Deployment(1)).start("a")
        client = self.enterContext(deployment.client())
        for batch in range(40):
            client.call("SADD", "{a}all", *(f"{batch}:{i}".ljust(1000) for i in range(1000)))
        deployment.add_shard("b", parent="a")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            split, was_split = pool.submit(deployment.split, "b"), False
            while not was_split:
                was_split = split.done()
                self.assertEqual(client.call("SUNIONSTORE", "{a}copy", "{a}all"), 40_000)
                self.assertEqual(client.call("SCARD", "{a}copy"), 40_000)
                client.call("DEL", "{a}copy")
            split.result()
        self.assertEqual([node.ask("DBSIZE") for node in deployment.all], [0, 1])


if __name__ == "__main__":
    unittest.main()
