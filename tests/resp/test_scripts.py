"""Scripts as client libraries and people use them, against three real nodes and redis-server."""

import hashlib
import json
import os
import random
import resource
import select
import threading
import unittest

import redis

import support
from support import Raw

SEED = int(os.environ.get("RAM_SEED", "1"))

# Takes a token of a bucket that is filled anew when it has ended.
BUCKET = """
local tokens = tonumber(redis.call('GET', KEYS[1]) or ARGV[1])
if tokens == 0 then return 0 end
redis.call('SET', KEYS[1], tokens - 1, 'PX', ARGV[2])
return 1
"""

FOR_EVER = "redis.call('SET', 'a', 1) while true do end"

# What both servers are asked for. All lines of one are of one connection, and in order.
SAME = (
    "return 1", "return {1, {2, 'x'}, true, false}", "return {err = 'MY error'}",
    "return redis.status_reply('fine')", "return", "return 3.99", "x = 1", "return x",
    "return redis.call('set', 'a', 'b')", "return redis.call('get', 'a')",
    "return redis.call('get', 'nothing')", "return redis.call('incr', 'a')",
    "return redis.pcall('incr', 'a')", "return redis.call('nosuch')", "return redis.call('get')",
    "return redis.call('set', 'n', 5, 'EX', 100)",
    "local left = redis.call('ttl', 'n') return left > 50 and left <= 100",
    "return redis.call('incrby', 'n', 2.0)", "return redis.call('mget', 'a', 'n', 'nothing')",
    "return redis.call('type', 'a')", "return redis.call('type', 'a').ok",
    "redis.call('set', 'half', 1) error('and then')", "return redis.call('get', 'half')",
    "redis.setresp(3) return redis.call('get', 'nothing')", "return redis.call('multi')",
    "return redis.call('watch', 'a')", "return redis.call('eval', 'return 1', 0)",
    "return redis.call('subscribe', 'a')", "return redis.call('unwatch')",
    "return redis.call('save')", "return redis.call('client', 'id')",
    "return redis.call('config', 'get', 'save')", "return redis.call('ping')",
    "return redis.call('ping', 'a')", "return redis.call('ping', 'a', 'b')",
    "return redis.call('publish', 'a', 'b')", "return redis.call('pubsub', 'numsub', 'c')",
    "return redis.call('pubsub', 'channels')", "return redis.call('info', 'cluster')",
    "return redis.call('command', 'getkeys', 'get', 'a')", "return redis.call('role')",
    "redis.call('incr', 'once') redis.call('info') return redis.call('get', 'once')",
    "return redis.call('echo', 0.5)", "return redis.call('select', 1)",
    "redis.call('select', 1) redis.call('set', 'there', 1) return redis.call('dbsize')",
    "return redis.call('exists', 'there')", "return #redis.call('time')",
    "return redis.sha1hex('a')", "return tostring(redis.call('keys', 'nothing*')[1])",
    "return redis.call('dbsize')", "return {KEYS[1], ARGV[1]}", "syntax error",
    "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)", "#!lua\nreturn 1", "#!py\nreturn 1",
    "return redis.call('flushall')", "return {redis.call('exists', 'a')}",
)


class Scripts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(support.scratch())
        cls.redis = support.RedisServer(directory)
        cls.addClassCleanup(cls.redis.stop)
        nodes = cls.enterClassContext(support.nodes.Nodes())
        cls.nodes = nodes.cluster(3)

    def setUp(self):
        self.theirs = self.enterContext(Raw(self.redis.port))
        self.raws = [self.enterContext(Raw(node.client_port)) for node in self.nodes]
        self.ours = self.raws[0]
        self.clients = [redis.Redis(port=node.client_port) for node in self.nodes]
        for client in self.clients:
            self.addCleanup(client.close)
        for words in (("FLUSHALL",), ("SCRIPT", "FLUSH")):
            self.same(*words)

    def same(self, *words):
        theirs = self.theirs.ask(*words)
        self.assertEqual(self.ours.ask(*words), theirs, f"{words}, RAM_SEED={SEED}")
        return theirs

    def test_answers_are_those_of_redis(self):
        for version in ("2", "3"):
            for raw in (self.ours, self.theirs):
                raw.ask("HELLO", version)
            for source in SAME:
                with self.subTest(source, version=version):
                    self.same("EVAL", source, "1", "key", "argument")
                    self.same("EVAL_RO", source, "0")
        for line in ("EVAL", "EVAL x", "EVAL x x", "EVAL x 1", "EVAL x -1", "EVALSHA x 0",
                     "EVALSHA ffffffffffffffffffffffffffffffffffffffff 0", "SCRIPT", "SCRIPT LOAD",
                     "SCRIPT EXISTS", "SCRIPT EXISTS x", "SCRIPT FLUSH x", "SCRIPT KILL",
                     "FUNCTION LIST", "FUNCTION LIST x", "FUNCTION LIST WITHCODE LIBRARYNAME",
                     "FUNCTION FLUSH", "FUNCTION FLUSH x", "FUNCTION STATS", "FUNCTION DUMP",
                     "SCRIPT DEBUG", "SCRIPT DEBUG NO", "SCRIPT DEBUG x"):
            with self.subTest(line):
                self.same(*line.split())

    def test_random_commands_in_scripts(self):
        """Several in one script, each answer and what is there afterwards."""
        chance = random.Random(SEED)

        def key():
            return f"k{chance.randrange(6)}"
        shapes = (
            lambda: ["GET", key()], lambda: ["SET", key(), str(chance.randrange(-9, 99))],
            lambda: ["SET", key(), "x", chance.choice(["NX", "XX", "GET", "EX"])],
            lambda: ["INCRBY", key(), str(chance.randrange(9))], lambda: ["DEL", key(), key()],
            lambda: ["MGET", key(), key()], lambda: ["MSET", key(), "1", key(), "y"],
            lambda: ["APPEND", key(), "z"], lambda: ["EXISTS", key(), key()],
            lambda: ["GETDEL", key()], lambda: ["STRLEN", key()], lambda: ["DBSIZE"],
            lambda: ["SETNX", key(), "7"], lambda: ["MSETNX", key(), "7", key(), "8"],
            lambda: ["PERSIST", key()], lambda: ["NOSUCH", key()], lambda: ["GET"],
            lambda: ["TYPE", key()])
        source = """local said = {}
            for i, words in ipairs(ARGV) do
              said[i] = redis.pcall(unpack(cjson.decode(words))) or 'nothing'
            end
            return said"""
        for _ in range(300):
            commands = [json.dumps(chance.choice(shapes)()) for _ in range(chance.randrange(1, 9))]
            self.same("EVAL", source, "0", *commands)
        for i in range(6):
            self.same("GET", f"k{i}")

    def test_scripts_stand_in_transactions(self):
        for words in (("MULTI",), ("SET", "a", "1"), ("EVAL", BUCKET, "1", "b", "5", "100000"),
                      ("EVAL", "return redis.call('incr', KEYS[1])", "1", "a"), ("GET", "a"),
                      ("PING",), ("EVAL", "return redis.call('incr', 'b') + nil", "0"),
                      ("GET", "b"), ("EXEC",), ("GET", "b")):
            self.same(*words)
        others = self.raws[1], self.enterContext(Raw(self.redis.port))
        for raw, other in zip((self.ours, self.theirs), others):
            raw.ask("WATCH", "a")
            other.ask("SET", "a", "9")
        for words in (("MULTI",), ("EVAL", "return redis.call('set', 'a', 'never')", "0"),
                      ("EXEC",), ("GET", "a")):
            self.same(*words)

    def test_a_script_that_is_sent_again_runs_once(self):
        words = ("EVAL", "return {redis.call('INCRBY', KEYS[1], ARGV[1]), 'x'}", 1, "once", 5)
        for client in (*self.clients, *self.clients):
            self.assertEqual(client.execute_command("RAM.ONCE", "token", *words), [5, b"x"])
        named = ("EVALSHA", hashlib.sha1(words[1].encode()).hexdigest().upper(), *words[2:])
        self.assertEqual(client.execute_command("RAM.ONCE", "token", *named), [5, b"x"])
        # Also if it failed half-way: what it did stays.
        words = ("EVAL", "redis.call('INCR', KEYS[1]) return redis.call('INCR')", 1, "once")
        for client in self.clients:
            with self.assertRaises(redis.exceptions.ResponseError):
                client.execute_command("RAM.ONCE", "another", *words)
        self.assertEqual(self.clients[0].get("once"), b"6")

    def test_scripts_in_a_pipeline(self):
        """Between other commands, more than go together, some of them wrong."""
        chance = random.Random(SEED)
        choices = (("EVAL", "return redis.call('INCR', KEYS[1])", "1", "n"), ("INCR", "n"),
                   ("EVAL", BUCKET, "1", "b", "50", "600000"), ("GET", "b"), ("PING",),
                   ("EVAL", "return nothing", "0"), ("EVAL", "return 1"), ("NOSUCH",),
                   ("EVALSHA", "0" * 40, "0"), ("SET", "n", "5"))
        for _ in range(20):
            batch = [words for _ in range(30)
                     for words in [chance.choice(choices)] * chance.choice([1, 1, 2, 70])]
            for raw in (self.ours, self.theirs):
                raw.send(b"".join(support.encode(*words) for words in batch))
            for words in batch:
                theirs = self.theirs.reply()
                self.assertEqual(self.ours.reply(), theirs, f"{words}, RAM_SEED={SEED}")

    def test_loaded_scripts_are_known_everywhere(self):
        source = "return redis.call('INCR', KEYS[1])"
        sha = self.clients[0].script_load(source)
        for client in self.clients:
            self.assertEqual(client.script_exists(sha, "0" * 40), [True, False])
            self.assertGreater(client.evalsha(sha, 1, "n"), 0)
        self.clients[1].script_flush()
        for client in self.clients:
            self.assertEqual(client.script_exists(sha), [False])
            with self.assertRaises(redis.exceptions.NoScriptError):
                client.evalsha(sha, 1, "n")
        # It was asked for by its name: so it comes to stay.
        self.assertEqual(self.clients[2].eval(source, 1, "n"), 4)
        for client in self.clients:
            self.assertGreater(client.evalsha(sha, 1, "n"), 4)

    def test_redis_py(self):
        """Its locks and registered scripts, at whichever node."""
        first, second, third = self.clients
        with first.lock("lock", timeout=60) as lock:
            self.assertFalse(second.lock("lock", timeout=60).acquire(blocking=False))
            self.assertTrue(lock.extend(100))
            self.assertGreater(third.ttl("lock"), 100)
            self.assertTrue(lock.reacquire())
            self.assertLessEqual(second.ttl("lock"), 60)
        self.assertFalse(third.exists("lock"))
        stolen = second.lock("lock", timeout=60)
        self.assertTrue(stolen.acquire())
        first.set("lock", "another's")
        with self.assertRaises(redis.exceptions.LockNotOwnedError):
            stolen.release()
        take = first.register_script(BUCKET)
        self.assertEqual([take(keys=["b"], args=[2, 60_000], client=client)
                          for client in (*self.clients, first)], [1, 1, 0, 0])
        pipe = third.pipeline()
        take(keys=["c"], args=[1, 60_000], client=pipe)
        take(keys=["c"], args=[1, 60_000], client=pipe)
        self.assertEqual(pipe.execute(), [1, 0])

    def test_a_bucket_gives_what_it_has(self):
        """Twenty clients at each node, one key."""
        tokens, asked = 700, 25
        given = []

        def take(port):
            with Raw(port) as raw:
                for _ in range(asked):
                    reply = raw.ask("EVAL", BUCKET, "1", "bucket", tokens, "600000")
                    given.append(reply)
        threads = [threading.Thread(target=take, args=(node.client_port,))
                   for node in self.nodes for _ in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(len(given), 3 * 20 * asked)
        self.assertEqual({reply: given.count(reply) for reply in set(given)},
                         {b":1\r\n": tokens, b":0\r\n": len(given) - tokens})

    def test_nobody_waits_for_a_long_one(self):
        """Neither other scripts, nor transactions while all threads for long ones are taken."""
        slow = [self.enterContext(Raw(self.nodes[0].client_port)) for _ in range(4)]
        for raw in slow:
            raw.send(support.encode("EVAL", FOR_EVER, "0"))
        for _ in range(100):
            self.assertEqual(self.ours.ask("EVAL", "return redis.call('EXISTS', 'a')", "0"),
                             b":0\r\n")
        pipe = self.clients[0].pipeline()
        for _ in range(5_000):
            pipe.setrange("b", 0, "x")
        self.assertEqual(pipe.dbsize().execute()[-1], 1)

        def answered():
            return select.select([raw.socket for raw in slow], [], [], 0)[0]
        self.assertEqual(answered(), [])
        support.nodes.wait_until(
            lambda: self.ours.ask("SCRIPT", "KILL") != b"+OK\r\n" and len(answered()) == len(slow),
            "the scripts are ended")
        for raw in slow:
            self.assertRegex(raw.reply(), rb"^-ERR Script killed by user with SCRIPT KILL")
        self.assertEqual(self.ours.ask("EXISTS", "a"), b":0\r\n")

    @unittest.skipIf(support.nodes.sanitizer(), "a sanitizer has longer timeouts")
    def test_the_default_time_limit_is_that_of_redis(self):
        self.assertIn(b"\n5000\r", self.ours.ask("CONFIG", "GET", "lua-time-limit"))

    def test_a_script_ends_at_its_limits(self):
        with support.nodes.Nodes() as nodes, Raw(nodes.cluster(1)[0].client_port) as hasty:
            # tidy: timing: the subject is how these two settings limit a script
            for name, value, limit in (("request-timeout", "9s", b"9s"),
                                       ("script-timeout", "200ms", b"200ms"),
                                       ("request-timeout", "8s", b"200ms")):
                self.assertEqual(hasty.ask("CONFIG", "SET", name, value), b"+OK\r\n")
                self.assertIn(limit, hasty.ask("CONFIG", "GET", "script-timeout"))
            self.assertRegex(hasty.ask("EVAL", FOR_EVER, "0"),
                             rb"^-ERR the script took longer than 200 ms, its limit "
                             rb"\(script-timeout\); nothing was applied")
            self.assertEqual(hasty.ask("EXISTS", "a"), b":0\r\n")
        self.assertRegex(self.ours.ask("EVAL", "return string.rep('x', 1e9)", "0"),
                         rb"^-ERR the script needed more than \d+ MiB of memory, its limit")

    def test_scripts_have_the_rights_of_their_user(self):
        self.assertEqual(self.ours.ask("ACL", "SETUSER", "bob", "on", ">pw", "~b*", "+@all",
                                       "-del"), b"+OK\r\n")
        bob = self.raws[1]
        self.assertEqual(bob.ask("AUTH", "bob", "pw"), b"+OK\r\n")
        self.assertEqual(bob.ask("EVAL", "return redis.call('set', 'b1', 1)", "0"), b"+OK\r\n")
        for source, why in (("return redis.call('get', 'a')", b"access at least one of the keys"),
                            ("return redis.call('del', 'b1')", b"run this command or subcommand")):
            self.assertTrue(bob.ask("EVAL", source, "0").startswith(
                b"-ERR The user executing the script can't " + why))
        self.assertIn(b"lua", bob.ask("ACL", "LOG"))

    def test_long_keys_are_listed_in_the_order_of_redis(self):
        self.same("EVAL", "local t = {} for i = 1, 20 do "
                  "t['00000000-0000-0000-0000-0000000000' .. (10 + i)] = i end "
                  "return cjson.encode(t)", "0")


@unittest.skipIf(support.nodes.sanitizer(), "a sanitizer needs memory of its own")
class SmallProcess(unittest.TestCase):
    def test_deep_recursion_does_not_depend_on_the_stack_limit(self):
        nodes = self.enterContext(support.nodes.Nodes())
        node, = nodes.cluster(1, place=support.nodes.Limited(resource.RLIMIT_STACK, 512 << 10))
        raw = self.enterContext(Raw(node.client_port))
        raw.send(support.encode("EVAL", "local t = {} t[1] = t return t", "0") +
                 support.encode("QUIT"))
        self.assertTrue(raw.rest().endswith(b"-ERR reached lua stack limit\r\n+OK\r\n"))
        self.assertEqual(node.ask("PING"), b"PONG")

    def test_a_failed_allocation_ends_the_script(self):
        nodes = self.enterContext(support.nodes.Nodes())
        node, = nodes.cluster(1)
        raw = self.enterContext(Raw(node.client_port))
        # Starts the threads for fast and for slow scripts.
        raw.ask("EVAL", "for i = 1, 3e6 do end", "0")
        with open(f"/proc/{node.process.pid}/statm") as statm:
            mapped = int(statm.read().split()[0]) * resource.getpagesize()
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (mapped + (40 << 20),) * 2)
        reply = raw.ask("EVAL", "redis.call('set', 'a', 1) pcall(string.rep, 'x', 1e8) return 1",
                        "0")
        self.assertIn(b"memory", reply)
        self.assertIsNone(node.ask("GET", "a"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
