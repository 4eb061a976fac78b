"""CLIENT TRACKING: next to redis-server, and over three nodes, where a cache must end up right."""

import itertools
import pathlib
import random
import select
import shlex
import signal
import sys
import threading
import time
import unittest

import newer_redis_py
import support
from support import Raw, nodes


EVERYTHING = b">2\r\n$10\r\ninvalidate\r\n_\r\n"
MARKS = itertools.count()


class Cache:
    """A client that keeps what it reads until it is told that it changed."""

    def __init__(self, port, *options):
        self.raw = Raw(port)
        self.raw.ask("HELLO", "3")
        self.raw.ask("CLIENT", "TRACKING", "ON", *options)
        self.kept = {}

    def reply(self):
        """The next one that is no news."""
        while True:
            answer = self.raw.reply()
            if not answer.startswith(b">"):
                return answer
            self.forget(answer)

    def forget(self, news):
        words = news.split(b"\r\n")
        if words[3] == b"_":
            self.kept.clear()
        for key in words[5::2]:
            self.kept.pop(key, None)

    def get(self, key):
        if key not in self.kept:
            self.raw.send(support.encode("GET", key))
            self.kept[key] = self.reply()
        return self.kept[key]

    def catch_up(self):
        self.raw.send(support.encode("PING"))
        self.reply()


class Tracking(unittest.TestCase):
    def test_as_redis_server_answers(self):
        server = support.RedisServer(self.enterContext(support.scratch()))
        self.addCleanup(server.stop)
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        theirs, ours = (self.enterContext(Raw(port)) for port in (server.port, node.client_port))
        for protocol in ("2", "3"):
            for raw in (theirs, ours):
                raw.ask("HELLO", protocol)
            for line in (
                    "TRACKINGINFO", "GETREDIR", "CACHING YES", "TRACKING", "TRACKING x",
                    "TRACKING ON FOO", "TRACKING ON REDIRECT", "TRACKING ON REDIRECT x",
                    "TRACKING ON REDIRECT 99999", "TRACKING ON REDIRECT 0", "TRACKING ON PREFIX a",
                    "TRACKING ON OPTIN OPTOUT", "TRACKING ON BCAST OPTIN",
                    "TRACKING ON BCAST PREFIX a PREFIX ab", "TRACKING OFF", "TRACKING OFF BCAST",
                    "TRACKING ON", "TRACKINGINFO", "GETREDIR", "CACHING YES", "TRACKING ON BCAST",
                    "TRACKING ON OPTIN", "TRACKING ON OPTOUT", "CACHING NO", "CACHING YES",
                    "TRACKINGINFO", "CACHING x", "CACHING", "TRACKING OFF", "TRACKING on optout",
                    "CACHING no", "TRACKINGINFO", "CACHING YES", "TRACKING OFF",
                    "TRACKING ON BCAST PREFIX b PREFIX a NOLOOP", "TRACKINGINFO", "CACHING YES",
                    "TRACKING ON BCAST PREFIX aa", "TRACKING ON BCAST PREFIX c", "TRACKINGINFO",
                    "TRACKING ON", "TRACKING OFF", "TRACKING ON BCAST", "TRACKINGINFO",
                    "TRACKING OFF", "TRACKINGINFO"):
                with self.subTest(f"{protocol}: {line}"):
                    words = ("CLIENT", *line.split(" "))
                    self.assertEqual(ours.ask(*words), theirs.ask(*words))

    def test_what_is_told_is_what_redis_server_tells(self):
        server = support.RedisServer(self.enterContext(support.scratch()))
        self.addCleanup(server.stop)
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        for options in ((), ("NOLOOP",), ("BCAST", "PREFIX", "a"), ("BCAST", "NOLOOP")):
            with self.subTest(options):
                self.assertEqual(self.news(node.client_port, options),
                                 self.news(server.port, options))

    def news(self, port, options):
        """What a client with these options is told while it and another one read and write."""
        reader, writer = (self.enterContext(Raw(port)) for _ in range(2))
        writer.ask("FLUSHALL")
        reader.ask("HELLO", "3")
        reader.ask("CLIENT", "TRACKING", "ON", *options)
        news = []

        def read(*words):
            reader.send(support.encode(*words))
            while (answer := reader.reply()).startswith(b">"):
                news.append(answer)

        def catch_up():
            """What came of anything before is there when this has come."""
            last = EVERYTHING
            while last == EVERYTHING:  # then the mark is forgotten, too
                # A new key, or the late invalidation of an earlier mark could pass for this one.
                mark = b"a mark %d." % next(MARKS)
                read("GET", mark)
                writer.ask("SET", mark, "1")
                last = b""
                while last != EVERYTHING and mark not in last:
                    news.append(last := reader.reply())

        catch_up()
        news.clear()
        for line in ("r GET a", "w SET a 1", "w SET a 2", "r GET a", "r SET a 3", "r MGET a b",
                     "w DEL a", "w SET b 1", "r GET ab", "w APPEND ab x",
                     "r EVAL 'return redis.call(\"GET\", KEYS[1])' 1 a", "w SET a 4",
                     "w XADD s 1 f v", "r XREAD BLOCK 1 STREAMS s 0", "w XADD s 2 f v",
                     "r XREAD BLOCK 1 STREAMS s 0", "w DEL s", "w FLUSHALL"):
            words = shlex.split(line)
            (read if words[0] == "r" else writer.ask)(*words[1:])
            catch_up()
        return [each for each in news if b"a mark" not in each]

    def test_a_refused_command_ends_client_caching_no(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        cache = Cache(node.client_port, "OPTOUT")
        self.enterContext(cache.raw).ask("CLIENT", "CACHING", "NO")
        self.assertRegex(cache.raw.ask("GET"), b"^-ERR")
        cache.get(b"k")
        node.ask("SET", "k", 1)
        cache.catch_up()
        self.assertEqual(cache.kept, {})

    def test_noloop_covers_the_writes_of_scripts(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        script = ("EVAL", "redis.call('GET', 'k') return redis.call('INCR', 'k')", "0")
        for options in ((), ("BCAST",)):
            cache = Cache(node.client_port, "NOLOOP", *options)
            self.enterContext(cache.raw)

            def change(key):
                cache.get(key)
                node.ask("INCR", key)
                nodes.wait_until(lambda: cache.catch_up() or key not in cache.kept, "it is told")

            cache.get(b"k")
            for commands in ([script], [script] * 3, [("MULTI",), script, ("EXEC",)]):
                cache.raw.send(b"".join(support.encode(*words) for words in commands))
                for _ in commands:
                    self.assertFalse(cache.reply().startswith(b"-"))
                change(b"later")
                self.assertIn(b"k", cache.kept, (options, commands))
            change(b"k")

    def test_caches_end_up_right_whichever_node_was_written(self):
        all_nodes = self.enterContext(nodes.Nodes()).cluster(3)
        keys = [b"k%d" % i for i in range(20)]
        caches = [Cache(node.client_port, *options) for node in all_nodes
                  for options in ((), ("NOLOOP",), ("BCAST",))]
        until = time.monotonic() + 5
        errors = []

        def write(node):
            chance = random.Random(node.client_port)
            with Raw(node.client_port) as raw:
                while time.monotonic() < until:
                    raw.ask("INCR", chance.choice(keys))

        def read(cache):
            chance = random.Random(id(cache))
            try:
                while time.monotonic() < until:
                    cache.get(chance.choice(keys))
                    cache.catch_up()
            except Exception as error:  # told to the test, which fails
                errors.append(error)

        threads = [threading.Thread(target=write, args=(node,)) for node in all_nodes]
        threads += [threading.Thread(target=read, args=(cache,)) for cache in caches]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(errors, [])
        with Raw(all_nodes[0].client_port) as raw:
            now = {key: raw.ask("GET", key) for key in keys}

        def is_right(cache):
            cache.catch_up()
            return all(now[key] == value for key, value in cache.kept.items())
        for cache in caches:
            nodes.wait_until(lambda cache=cache: is_right(cache), "it has forgotten what is old")
            cache.raw.__exit__()


class Order(unittest.TestCase):
    """No reply overtakes the invalidation for a write that was acknowledged before its request."""

    ROUNDS = 40
    SCRIPT = ("EVAL", "return redis.call('SET', KEYS[1], 'new')", 1, "k")
    WRITES = ([("SET", "k", "new")], [("FLUSHDB",)], [SCRIPT],
              [("MULTI",), ("SET", "k", "new"), ("EXEC",)])

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3, ("--redis-version", "7.4.0"))

    def rounds(self):
        """Yields a cache that has `k`, a connection to another node, and a write of `k`."""
        for (node, other), options in itertools.product(
                zip(self.cluster, self.cluster[1:] + self.cluster[:1]),
                ((), ("BCAST",), ("OPTIN",))):
            cache = Cache(node.client_port, *options)
            with cache.raw, Raw(other.client_port) as elsewhere:
                for write in itertools.islice(itertools.cycle(self.WRITES), self.ROUNDS):
                    elsewhere.ask("SET", "k", "old")
                    cache.catch_up()
                    if "OPTIN" in options:
                        cache.raw.send(support.encode("CLIENT", "CACHING", "YES"))
                        cache.reply()
                    cache.get(b"k")
                    yield cache, elsewhere, write

    def test_a_write_at_another_node(self):
        requests = itertools.cycle((("PING",), ("GET", "other"), ("NOSUCH",)))
        for cache, elsewhere, write in self.rounds():
            for words in write:
                self.assertFalse(elsewhere.ask(*words).startswith(b"-"))
            cache.raw.send(support.encode(*next(requests)))
            cache.reply()
            self.assertNotIn(b"k", cache.kept, write)

    def test_an_own_write(self):
        for cache, _, write in self.rounds():
            cache.raw.send(b"".join(support.encode(*words) for words in (*write, ("PING",))))
            for _ in write:
                self.assertFalse(cache.reply().startswith(b"-"))
            self.assertEqual(cache.reply(), b"+PONG\r\n")
            self.assertNotIn(b"k", cache.kept, write)

    def test_redirect(self):
        node, other, _ = self.cluster
        writer, target = (self.enterContext(Raw(each.client_port)) for each in (other, node))
        target_id = int(target.ask("CLIENT", "ID")[1:])
        target.ask("SUBSCRIBE", "__redis__:invalidate")
        # With several I/O threads, some of these are on another thread than the target.
        for number in range(3):
            reader = self.enterContext(Raw(node.client_port))
            reader.ask("CLIENT", "TRACKING", "ON", "REDIRECT", target_id)
            for _ in range(self.ROUNDS):
                key = b"redirected %d %d" % (number, next(MARKS))
                reader.ask("GET", key)
                writer.ask("SET", key, 1)
                target.send(support.encode("PING"))
                messages = []
                while b"pong" not in (reply := target.reply()):
                    messages.append(reply)
                self.assertTrue(any(key in each or each.endswith(b"$-1\r\n") for each in messages))

    def test_redis_py_reads_its_own_writes(self):
        if path := newer_redis_py.python_path():
            support.run("env", f"PYTHONPATH={path}", sys.executable, "-B",
                        pathlib.Path(__file__).with_name("redis_py_cache.py"),
                        *(str(node.client_port) for node in self.cluster))


class PendingWrite(unittest.TestCase):
    """A frozen follower holds a write back until its lease ends."""

    def is_held(self):
        return not select.select([self.writer.socket], [], [], 0)[0]

    def hold_write(self, key):
        for node in (*self.awake, self.frozen):
            nodes.wait_until(lambda: node.status()["lease"], "it has a lease")
        self.frozen.process.send_signal(signal.SIGSTOP)
        self.writer.send(support.encode("INCR", key))
        for node in self.awake:
            nodes.wait_until(lambda: (now := node.status())["commit"] > now["applied"] or
                             not self.is_held(), "it has the write")

    def release_write(self):
        self.frozen.process.send_signal(signal.SIGCONT)
        self.assertRegex(self.writer.reply(), b"^:")

    def caches_of(self, node):
        """Each has the key `mine`, and gets its invalidation."""
        caches = [Cache(node.client_port, *options.split())
                  for options in ("", "NOLOOP", "OPTIN", "OPTOUT", "BCAST PREFIX mine")]
        caches[2].raw.ask("CLIENT", "CACHING", "YES")
        for cache in caches:
            self.enterContext(cache.raw)
            cache.get(b"mine")
        # With several I/O threads, some of these sources are on another thread than their target.
        for _ in range(3):
            caches.append(target := Cache(node.client_port))
            self.enterContext(target.raw).ask("CLIENT", "TRACKING", "OFF")
            source = self.enterContext(Raw(node.client_port))
            source.ask("CLIENT", "TRACKING", "ON", "REDIRECT",
                       int(target.raw.ask("CLIENT", "ID")[1:]))
            target.kept[b"mine"] = source.ask("GET", "mine")
        return caches

    def test_only_a_write_of_a_cached_key_delays_a_request(self):
        # tidy: timing: the lease must outlast some requests
        cluster = self.enterContext(nodes.Nodes()).cluster(3, ("--failover-after", "10s"))
        leader = nodes.leader_of(cluster)
        follower, self.frozen = (node for node in cluster if node is not leader)
        self.addCleanup(self.frozen.process.send_signal, signal.SIGCONT)
        self.awake = (leader, follower)
        self.writer = self.enterContext(Raw(leader.client_port))
        caches = self.caches_of(leader) + self.caches_of(follower)

        def all_are_answered_during_a_write():
            self.hold_write("other")
            for cache in caches:
                cache.get(b"miss %d" % next(MARKS))
                cache.catch_up()
                self.assertIn(b"mine", cache.kept)
            was_held = self.is_held()
            self.release_write()
            return was_held
        # On a busy machine the lease may end first. A request that waits fails every attempt.
        nodes.wait_until(all_are_answered_during_a_write, "no request waits for the write")

        self.hold_write("mine")
        for cache in caches:
            cache.raw.send(support.encode("PING"))
        for node in self.awake:
            node.status()  # gives a wrong reply its chance
        self.release_write()
        for cache in caches:
            self.assertEqual(cache.reply(), b"+PONG\r\n")
            self.assertNotIn(b"mine", cache.kept)


class NoQuorum(unittest.TestCase):
    def test_the_cache_is_dropped_before_a_reply(self):
        node, *others = self.enterContext(nodes.Nodes()).cluster(3)
        cache = Cache(node.client_port)
        self.enterContext(cache.raw)
        cache.get(b"k")
        for other in others:
            other.kill()
        with Raw(node.client_port) as raw:
            nodes.wait_until(lambda: raw.ask("GET", "k").startswith(b"-"), "its lease has ended")
        cache.catch_up()
        self.assertEqual(cache.kept, {})
        self.assertRegex(cache.get(b"k"), b"^-CLUSTERDOWN")


if __name__ == "__main__":
    unittest.main(verbosity=2)
