"""Streams on three real nodes: blocking reads, time, large streams, backups and failovers."""

import collections
import contextlib
import threading
import time
import unittest

import resp
from nodes import Nodes, leader_of, run, wait_equal_digests, wait_until


def ids_of(entries):
    return [entry[0] for entry in entries]


def parsed(entry_id):
    return tuple(map(int, entry_id.split(b"-")))


def new_entries(consumer, *options, keys=("s",)):
    return ("XREADGROUP", "GROUP", "g", consumer, *options, "STREAMS", *keys, *">" * len(keys))


def without_seen_times(reply):
    if not isinstance(reply, list):
        return reply
    return [without_seen_times(part) for at, part in enumerate(reply)
            if at == 0 or reply[at - 1] not in (b"seen-time", b"active-time")]


class SharedCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.processes = cls.enterClassContext(Nodes())
        cls.nodes = cls.processes.cluster(3)

    def setUp(self):
        leader = leader_of(self.nodes)
        self.node, self.other = [node for node in self.nodes if node is not leader]
        self.client = self.enterContext(self.other.connect())
        self.call = self.client.call
        self.call("FLUSHALL")
        self.call("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")

    def tearDown(self):
        digests = wait_equal_digests(self.nodes)
        self.assertEqual(digests, digests[:1] * 3)

    def consumers(self, key="s"):
        return {each[1]: resp.as_map(each) for each in self.call("XINFO", "CONSUMERS", key, "g")}

    def fill(self, count, value="v"):
        """The ids are 1-0, 2-0, and so on."""
        self.call("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', 's', i, 'f', ARGV[2]) end", 0,
                  count, value)


class WithoutBlocking(SharedCluster):
    def test_generated_ids_follow_the_clock_and_rise_on_every_path(self):
        add = ("XADD", "s", "MAXLEN", "~", 0, "*", "f", "v")
        script = ("EVAL", "return redis.call(unpack(ARGV))", 0, *add)
        ids = []
        for node in self.nodes * 3:
            with node.connect() as client:
                ids += client.call_all([add, script, add])
                ids += client.call_all([("MULTI",), add, add, ("EXEC",)])[-1]
                ids += client.call_all([("MULTI",), script, add, ("EXEC",)])[-1]
        ids = list(map(parsed, ids))
        self.assertEqual(ids, sorted(set(ids)))
        self.assertAlmostEqual(ids[0][0] / 1000, time.time(), delta=120)

    def test_a_script_commits_the_id_that_it_was_given(self):
        script = "redis.call('SET', 'id', redis.call('XADD', 's', '*', 'f', 'v'))"
        self.call("EVAL", script, 0)
        self.assertEqual(ids_of(self.node.ask("XRANGE", "s", "-", "+")), [self.call("GET", "id")])

    def test_approximate_trimming_removes_hundreds(self):
        self.fill(450)
        for words, removed in ((("MAXLEN", "~", 351), 0), (("MAXLEN", "~", 0, "LIMIT", 99), 0),
                               (("MAXLEN", "~", 350), 100), (("MINID", "~", 299), 100),
                               (("MAXLEN", "~", 0, "LIMIT", 150), 100), (("MAXLEN", "~", 0), 150)):
            self.assertEqual(self.call("XTRIM", "s", *words), removed, words)

    def test_an_entry_is_claimed_only_after_its_idle_time(self):
        self.fill(1)
        claim = ("XAUTOCLAIM", "s", "g", "b", 200, 0, "JUSTID")
        for words in (claim, ("EVAL", "return redis.call(unpack(ARGV))", 0, *claim)):
            self.call("XGROUP", "SETID", "s", "g", 0)
            started = time.monotonic()
            self.call(*new_entries("a"))
            wait_until(lambda: self.node.ask(*words)[1] == [b"1-0"], "it is claimed")
            self.assertGreater(time.monotonic() - started, 0.198)
        wait_until(lambda: self.node.ask("XPENDING", "s", "g", "IDLE", 50, "-", "+", 1), "it idles")

    def test_an_attempt_that_finds_nothing_resets_idle_and_not_inactive(self):
        self.fill(1)
        self.call(*new_entries("a"))
        for words in (new_entries("a"), new_entries("a", "BLOCK", 1),
                      ("XCLAIM", "s", "g", "a", 0, 9), ("XAUTOCLAIM", "s", "g", "a", 0, 9),
                      ("EVAL", "return redis.call(unpack(ARGV))", 0, *new_entries("a"))):
            before = self.consumers()[b"a"]
            wait_until(lambda: self.consumers()[b"a"]["idle"] > 20, "it idles")
            self.call(*words)
            after = self.consumers()[b"a"]
            self.assertGreater(after["inactive"] - after["idle"],
                               before["inactive"] - before["idle"], words)

    def test_long_lists_are_read_in_slices_and_delivered_in_parts(self):
        count = 10_500
        self.fill(count)
        expected = [b"%d-0" % (i + 1) for i in range(count)]
        self.assertEqual(ids_of(self.call("XREVRANGE", "s", "+", "-")), expected[::-1])
        read = self.call("XREAD", "STREAMS", "s", "absent", "s", 0, 0, 5000)
        self.assertEqual([ids_of(entries) for _, entries in read], [expected, expected[5000:]])

        self.assertEqual(ids_of(self.call(*new_entries("a"))[0][1]), expected[:10_000])
        self.assertEqual(ids_of(self.call(*new_entries("b"))[0][1]), expected[10_000:])
        self.assertEqual(ids_of(self.call("XPENDING", "s", "g", "-", "+", 9000)), expected[:9000])
        full = self.client.map("XINFO", "STREAM", "s", "FULL", "COUNT", 0)
        self.assertEqual(len(full["entries"]), count)

        # Most of its rows are removed later, but nothing shows them.
        self.assertEqual(self.call("XGROUP", "DELCONSUMER", "s", "g", "a"), 10_000)
        self.assertEqual(self.call("XPENDING", "s", "g"),
                         [500, b"10001-0", b"10500-0", [[b"b", b"500"]]])
        self.assertEqual(ids_of(self.call("XPENDING", "s", "g", "-", "+", 1)), [b"10001-0"])
        self.assertEqual(self.call("XACK", "s", "g", "9000-0"), 0)
        self.assertEqual(self.call("XCLAIM", "s", "g", "c", 0, "9001-0"), [])

    def test_large_entries_are_delivered_a_few_at_a_time(self):
        self.fill(4, "x" * 3_000_000)
        self.assertEqual([len(self.call(*new_entries("a"))[0][1]) for _ in range(2)], [3, 1])
        with self.assertRaisesRegex(resp.CommandError, "too large to be stored"):
            self.call("XADD", "s", "*", *["x" * 9_000_000] * 2)

    def test_a_full_cluster_can_be_drained(self):
        self.fill(20, "x" * 100_000)
        limit = self.call("CONFIG", "GET", "maxmemory")[1]
        self.call("CONFIG", "SET", "maxmemory", "1mb")
        self.addCleanup(self.other.ask, "CONFIG", "SET", "maxmemory", limit)
        with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
            self.call("XADD", "s", "*", "f", "v")
        self.assertEqual(ids_of(self.call(*new_entries("a", "COUNT", 2))[0][1]), [b"1-0", b"2-0"])
        self.assertEqual(self.call("XAUTOCLAIM", "s", "g", "b", 0, 2, "JUSTID")[1], [b"2-0"])
        with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
            self.call("XCLAIM", "s", "g", "b", 0, "99-0", "FORCE", "JUSTID", "DELETED")
        self.assertEqual(self.call("XACK", "s", "g", 1, 2), 2)
        self.assertEqual(self.call("XDEL", "s", 1), 1)
        self.assertEqual(self.call("XTRIM", "s", "MAXLEN", 0), 19)

    def test_a_name_cannot_hide_a_key_from_the_acl_check(self):
        self.fill(1)
        self.call("XGROUP", "CREATE", "s", "streams", 0)
        self.call("ACL", "SETUSER", "worker", "on", ">secret", "+@all", "~c", "~STREAMS")
        with self.other.connect() as worker:
            worker.call("AUTH", "worker", "secret")
            with self.assertRaisesRegex(resp.CommandError, "ambiguous"):
                worker.call("XREADGROUP", "COUNT", 1, "GROUP", "streams", "c", "STREAMS", "s", ">")
        self.assertTrue(self.call("XREADGROUP", "GROUP", "streams", "streams", "STREAMS", "s", ">"))

    def test_a_name_is_no_longer_than_a_key(self):
        self.assertEqual(self.call("XGROUP", "CREATECONSUMER", "s", "g", "c" * 65_535), 1)
        with self.assertRaisesRegex(resp.CommandError, "^ERR .*name"):
            self.call("XGROUP", "CREATECONSUMER", "s", "g", "c" * 65_536)

    def test_backups_keep_groups_and_pending_entries(self):
        self.fill(300)
        self.client.call_all([
            new_entries("a", "COUNT", 100), new_entries("b", "COUNT", 20),
            ("XGROUP", "CREATECONSUMER", "s", "g", "idle"), ("XGROUP", "CREATE", "s", "late", "$"),
            ("XCLAIM", "s", "g", "b", 0, 7, "RETRYCOUNT", 9, "IDLE", 86_400_000),
            ("XDEL", "s", 50, 300), ("XTRIM", "s", "MINID", 5), ("EXPIRE", "s", 86_400)])

        def contents(key):
            return without_seen_times(self.call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
        expected = contents("s")
        self.call("RESTORE", "restored", 0, self.call("DUMP", "s"))
        self.call("COPY", "s", "copied")
        dump = self.processes.directory / "streams.ram"
        address = f"127.0.0.1:{self.node.client_port}"
        code, _, error = run("dump", address, "--output", str(dump))
        self.assertEqual(code, 0, error)
        self.call("FLUSHALL")
        code, _, error = run("load", str(dump), address)
        self.assertEqual(code, 0, error)
        for key in ("s", "restored", "copied"):
            self.assertEqual(contents(key), expected, key)
        self.assertGreater(self.call("TTL", "s"), 0)


class Blocking(SharedCluster):
    def block(self, *words, before=()):
        """A client of `node` that has sent `words` and found nothing."""
        client = self.enterContext(self.node.connect())
        client.call_all(before)
        number = client.call("CLIENT", "ID")
        client.send(*words)
        wait_until(lambda: b"flags=b" in self.node.ask("CLIENT", "LIST", "ID", number), "blocked")
        # A node answers its writes and read barriers in order.
        self.node.ask("XREAD", "BLOCK", 1, "STREAMS", "absent", "$")
        self.node.ask("DEL", "absent")
        return client

    def test_a_reply_is_bounded_however_often_a_key_is_named(self):
        self.call("XADD", "s", 1, "f", "v" * (4 << 20))
        self.assertEqual(len(self.call("XREAD", "BLOCK", 0, "STREAMS", *"s" * 20, *"0" * 20)), 4)

    def test_a_user_that_loses_its_right_is_told_whether_the_command_was_applied(self):
        for words, write, effect in (
                (new_entries("a", "BLOCK", 0), ("XADD", "s", 1, "f", "v"),
                 lambda: self.call("XPENDING", "s", "g")[0]),
                (("BLMOVE", "q", "to", "LEFT", "LEFT", 0), ("RPUSH", "q", "a"),
                 lambda: self.call("LLEN", "to"))):
            self.call("ACL", "SETUSER", "worker", "reset", "on", ">secret", "~*", "+@all")
            client = self.block(*words, before=[("AUTH", "worker", "secret")])
            self.call("ACL", "SETUSER", "worker", "resetkeys")
            self.call(*write)
            with self.assertRaisesRegex((resp.CommandError, resp.Unknown), "NOPERM") as raised:
                client.reply()
            self.assertEqual(effect(), int(isinstance(raised.exception, resp.Unknown)))

    def test_every_reader_gets_the_entries_after_its_id(self):
        self.fill(2)
        last = self.block("XREAD", "BLOCK", 0, "STREAMS", "absent", "s", "$", "$")
        first = self.block("XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", 2)
        later = self.block("XREAD", "BLOCK", 0, "STREAMS", "s", 4)
        self.client.call_all([("MULTI",), ("XADD", "s", 3, "a", "b"), ("XADD", "s", 4, "c", "d"),
                              ("EXEC",), ("XADD", "other", 1, "e", "f")])
        self.assertEqual(last.reply(), [[b"s", [[b"3-0", [b"a", b"b"]], [b"4-0", [b"c", b"d"]]]]])
        self.assertEqual(ids_of(first.reply()[0][1]), [b"3-0"])
        # Neither a deletion nor another type ends the wait.
        self.client.call_all([("SET", "s", "text"), ("DEL", "s"), ("XADD", "s", 5, "g", "h")])
        self.assertEqual(ids_of(later.reply()[0][1]), [b"5-0"])

    def test_the_shortest_timeout_sees_an_acknowledged_entry(self):
        with self.node.connect() as reader:
            for number in range(1, 20):
                self.call("XADD", "s", number, "f", "v")
                self.assertIsNone(reader.call("XREAD", "BLOCK", 1, "STREAMS", "s", "$"))
                self.call("XADD", "s", f"{number}-1", "f", "v")
                self.assertTrue(reader.call("XREAD", "BLOCK", 1, "STREAMS", "s", number))
                self.assertEqual(len(reader.call(*new_entries("a", "BLOCK", 1))[0][1]), 2)
            self.assertIsNone(reader.call(*new_entries("a", "BLOCK", 1)))

    def test_a_group_serves_its_consumers_in_order_and_other_groups_get_the_same(self):
        self.call("XGROUP", "CREATE", "s", "second", 0)
        consumers = [self.block(*new_entries(name, "COUNT", 1, "BLOCK", 0)) for name in "abc"]
        second = self.block("XREADGROUP", "GROUP", "second", "a", "NOACK", "BLOCK", 0, "STREAMS",
                            "s", ">")
        self.fill(4)
        self.assertEqual([ids_of(each.reply()[0][1]) for each in consumers],
                         [[b"1-0"], [b"2-0"], [b"3-0"]])
        self.assertEqual(len(second.reply()[0][1]), 4)
        self.assertEqual([self.call("XPENDING", "s", name)[0] for name in ("g", "second")], [3, 0])

    def test_consumers_are_listed_while_they_wait_behind_others(self):
        self.call("XGROUP", "CREATE", "r", "g", 0, "MKSTREAM")
        for name in "abc":
            self.block(*new_entries(name, "BLOCK", 0))
        # This one is served from another key.
        self.node.ask("XADD", "r", 1, "f", "v")
        self.assertTrue(self.node.ask(*new_entries("d", "BLOCK", 0, keys="rs")))
        self.assertEqual({name: each["inactive"] for name, each in self.consumers().items()},
                         {b"a": -1, b"b": -1, b"c": -1, b"d": -1})

    def test_plus_waits_for_the_last_entry_of_an_empty_stream(self):
        reader = self.block("XREAD", "BLOCK", 0, "STREAMS", "absent", "s", "+", "+")
        self.fill(3)
        self.assertEqual(reader.reply(), [[b"s", [[b"3-0", [b"f", b"v"]]]]])

    def test_a_key_that_is_named_twice_is_read_twice(self):
        self.fill(3)
        read = self.call(*new_entries("a", "COUNT", 1, "BLOCK", 0, keys="ss"))
        self.assertEqual([ids_of(entries) for _, entries in read], [[b"1-0"], [b"2-0"]])

    def test_a_consumer_is_woken_when_its_group_is_set_back(self):
        self.fill(1)
        self.call("XGROUP", "SETID", "s", "g", "$")
        consumer = self.block(*new_entries("a", "BLOCK", 0))
        self.call("XGROUP", "SETID", "s", "g", 0)
        self.assertEqual(ids_of(consumer.reply()[0][1]), [b"1-0"])

    def test_a_consumer_is_told_when_its_key_or_group_goes(self):
        gone = "^UNBLOCKED the stream key no longer exists"
        for words, error in ((("XGROUP", "DESTROY", "s", "g"), "^NOGROUP the consumer group this"),
                             (("DEL", "s"), gone), (("SET", "s", "text"), gone),
                             (("PEXPIRE", "s", 1), gone), (("RENAME", "s", "t"), gone),
                             (("FLUSHALL",), gone)):
            with self.subTest(words[0]):
                self.client.call_all([("DEL", "s", "r"), *(
                    ("XGROUP", "CREATE", key, "g", 0, "MKSTREAM") for key in "rs")])
                consumers = [self.block(*new_entries(name, "BLOCK", 0, keys="rs")) for name in "ab"]
                self.call(*words)
                for consumer in consumers:
                    with self.assertRaisesRegex(resp.CommandError, error):
                        consumer.reply()

    def test_errors_and_history_reads_do_not_wait(self):
        self.call("SET", "text", "a")
        for words, error in (
                (("XREAD", "BLOCK", 0, "STREAMS", "s", "text", "$", "$"), "^WRONGTYPE"),
                (("XREAD", "BLOCK", 0, "STREAMS", "s", "x"), "Invalid stream ID"),
                (("XREAD", "BLOCK", -1, "STREAMS", "s", "$"), "timeout is negative"),
                (new_entries("a", "BLOCK", 0, keys=("s", "text")), "^WRONGTYPE"),
                (new_entries("a", "BLOCK", 0, keys=("s", "r")), "^NOGROUP No such key 'r'")):
            with self.assertRaisesRegex(resp.CommandError, error):
                self.call(*words)
        self.assertEqual(self.call("XREADGROUP", "GROUP", "g", "a", "BLOCK", 0, "STREAMS", "s", 0),
                         [[b"s", []]])

    def test_nothing_waits_in_multi_or_in_a_script(self):
        for words in (("XREAD", "BLOCK", 0, "STREAMS", "s", "$"), new_entries("a", "BLOCK", 0)):
            self.assertEqual(self.client.call_all([("MULTI",), words, ("EXEC",)])[-1], [None])
            self.assertIsNone(self.call("EVAL", "return redis.call(unpack(ARGV))", 0, *words))


class Failover(unittest.TestCase):
    def test_every_entry_is_delivered_once_or_stays_pending_when_leaders_are_killed(self):
        nodes = self.enterContext(Nodes()).cluster(3)
        nodes[0].ask("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        stop = threading.Event()
        added, received = [], []

        def keep_calling(node, step):
            while not stop.is_set():
                with contextlib.suppress(resp.NotApplied, resp.Unknown, OSError):
                    with node.connect() as client:
                        while not stop.is_set():
                            step(client)
                stop.wait(0.02)

        def consume(client):
            for _, entries in client.call(*new_entries("a", "COUNT", 3, "BLOCK", 50)) or ():
                received.extend(ids_of(entries))
                client.call("XACK", "s", "g", *ids_of(entries))

        def produce(count):
            """One entry after the other, through each node in turn, every other one by a script."""
            add = ("XADD", "s", "*", "f", "v")
            goal = len(added) + count

            def add_one():
                words = ("EVAL", "return redis.call(unpack(ARGV))", 0) * (len(added) % 2) + add
                running = [node for node in nodes if node.runs()]
                with contextlib.suppress(resp.NotApplied, resp.Unknown, OSError):
                    added.append(running[len(added) % len(running)].ask(*words))
                return len(added) == goal
            wait_until(add_one, "the entries are added")

        consumers = [threading.Thread(target=keep_calling, args=(node, consume), daemon=True)
                     for node in nodes * 2]
        self.addCleanup(stop.set)
        for consumer in consumers:
            consumer.start()
        for _ in range(2):
            produce(20)
            leader = leader_of(nodes)
            leader.kill()
            produce(20)
            leader.start()
            wait_until(lambda: all(node.status().get("voters") == 3 and node.is_ok()
                                   for node in nodes), "it votes again")
        produce(20)
        wait_until(lambda: resp.as_map(nodes[0].ask("XINFO", "GROUPS", "s")[0])["lag"] == 0,
                   "all entries are delivered")
        stop.set()
        for consumer in consumers:
            consumer.join()

        self.assertEqual(list(map(parsed, added)), sorted(set(map(parsed, added))))
        self.assertEqual([each for each, n in collections.Counter(received).items() if n > 1], [])
        pending = nodes[0].ask("XAUTOCLAIM", "s", "g", "b", 0, 0, "COUNT", 1000, "JUSTID")[1]
        self.assertEqual(set(added) - set(received) - set(pending), set())
        digests = wait_equal_digests(nodes)
        self.assertEqual(digests, digests[:1] * 3)


if __name__ == "__main__":
    unittest.main()
