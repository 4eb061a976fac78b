"""RAM.CHANGES and `ram watch`, on real nodes."""

import contextlib
import json
import os
import pathlib
import queue
import resource
import signal
import subprocess
import threading
import unittest

from support import nodes

import resp  # found through support
import shards


def answered(node, *words):
    """The reply, through any election. A write may be repeated."""
    def attempt():
        with contextlib.suppress(resp.NotApplied, resp.Unknown):
            return [node.ask(*words)]
    return nodes.wait_until(attempt, f"{node.name} answers {words[0]}")[0]


def wait_blocked(node, count):
    nodes.wait_until(lambda: node.info("clients")["blocked_clients"] == count,
                     f"{count} calls are blocked")


def cpu_seconds(node):
    fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class NodesTest(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())


class Changes(NodesTest):
    def read_all(self, cluster, position, *words):
        """The replies up to the first empty one, each from another node."""
        replies = []
        while True:
            node = cluster[len(replies) % len(cluster)]
            position, changes = answered(node, "RAM.CHANGES", *words, "AFTER", position)
            if not changes:
                return replies
            replies.append(changes)

    def test_count_and_size_end_replies_inside_transactions_on_any_node(self):
        cluster = self.nodes.cluster(3)
        start, _ = answered(cluster[0], "RAM.CHANGES", "k", "PREFIX")
        small = [(b"k%d" % i, b"%d" % i) for i in range(2_500)]
        large = [(b"large%d" % i, bytes([i]) * 400_000) for i in range(7)]
        for pairs in (small, large):
            answered(cluster[1], "MSETNX", *(word for pair in pairs for word in pair))
        for words, pairs, sizes in ((("k", "PREFIX"), small, [1_000, 1_000, 500]),
                                    (("k", "PREFIX", "COUNT", 999), small, [999, 999, 502]),
                                    (("large", "PREFIX"), large, [3, 3, 1]),
                                    (("k2499",), small[-1:], [1])):
            replies = self.read_all(cluster, start, *words)
            self.assertEqual([len(changes) for changes in replies], sizes, words)
            self.assertTrue([tuple(change[3:]) for reply in replies for change in reply] == pairs)

    def test_each_edit_of_a_large_string_is_whole(self):
        cluster = self.nodes.cluster(1)
        start, _ = cluster[0].ask("RAM.CHANGES", "text")
        values = [b"." * 20_000 + b"x" * edits for edits in range(20)]
        with cluster[0].connect() as client:
            client.call_all([("SET", "text", values[0]), *[("APPEND", "text", "x")] * 19])
        replies = self.read_all(cluster, start, "text")
        self.assertTrue([change[4] for reply in replies for change in reply] == values)

    def test_a_node_that_is_behind_accepts_a_position_with_stale_reads(self):
        cluster = self.nodes.cluster(3)

        def scenario(leader, behind, _):
            with behind.connect() as client:
                client.call("RAM.READS", "stale")
                behind.pause()
                try:
                    for number in range(20):
                        leader.ask("SET", "key", number)
                    position, _ = leader.ask("RAM.CHANGES", "key")
                    leader.ask("SET", "key", "last")
                    client.send("RAM.CHANGES", "key", "AFTER", position)
                finally:
                    behind.resume()
                self.assertEqual([change[4] for change in client.reply()[1]], [b"last"])
        nodes.without_election(cluster, scenario, or_stall=True)

    def test_a_blocked_call_outlasts_the_history(self):
        node, = self.nodes.cluster(1, flags=["--watch-history", "1MiB"])
        start, _ = node.ask("RAM.CHANGES", "key")
        with node.connect() as waiter, node.connect() as writer, node.connect() as pacer:
            waiter.send("RAM.CHANGES", "key", "AFTER", start, "BLOCK", 0)
            wait_blocked(node, 1)
            for _ in range(20):
                # This keeps the node's watch thread from falling behind so short a history.
                pacer.send("RAM.CHANGES", "other", "BLOCK", 0)
                wait_blocked(node, 2)
                writer.call("SET", "other", "x" * 100_000)
                position, _ = pacer.reply()
            with self.assertRaisesRegex(resp.CommandError, "^GONE .* first watch .* then read"):
                writer.call("RAM.CHANGES", "key", "AFTER", start)
            writer.call("SET", "key", "at last")
            self.assertEqual(waiter.reply(), writer.call("RAM.CHANGES", "key", "AFTER", position))

    def test_a_blocked_call_ends_with_a_position_when_its_node_is_cut_off(self):
        alone, *others = self.nodes.cluster(3)
        with alone.connect() as waiter:
            waiter.send("RAM.CHANGES", "key", "BLOCK", 0)
            wait_blocked(alone, 1)
            for node in others:
                node.pause()
            position, changes = waiter.reply()
            self.assertEqual(changes, [])
            self.assertRaises(resp.NotApplied, waiter.call, "RAM.CHANGES", "key", "AFTER", position)
        for node in others:
            node.resume()
        self.assertEqual(answered(others[0], "RAM.CHANGES", "key", "AFTER", position)[1], [])

    def test_scripts_and_wrappers_refuse_it(self):
        node, = self.nodes.cluster(1)
        for words in (("EVAL", "return redis.call('RAM.CHANGES', 'key')", 0),
                      ("RAM.ONCE", "id", "RAM.CHANGES", "key")):
            self.assertRaises(resp.CommandError, node.ask, *words)

    def test_a_node_without_a_history_says_so(self):
        node, = self.nodes.cluster(1, flags=["--watch-history", "0"])
        node.ask("SET", "key", 1)
        with self.assertRaisesRegex(resp.NotApplied, "--watch-history 0"):
            node.ask("RAM.CHANGES", "key", "BLOCK", 0)


class Crowd(NodesTest):
    CALLS = 10_000

    def test_blocked_calls_cost_nothing_while_other_keys_change(self):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        node, = self.nodes.cluster(1, flags=["--max-clients", str(self.CALLS + 100)])
        writer = self.enterContext(node.connect())

        def cost_of_other_writes():
            before = cpu_seconds(node)
            for number in range(100):
                writer.call_all([("SET", f"other:{number}:{i}", i) for i in range(200)])
            return cpu_seconds(node) - before
        alone = cost_of_other_writes()

        # Half of them wait for a key of their own, and half for one prefix.
        start, _ = writer.call("RAM.CHANGES", "key")
        waiters = [self.enterContext(node.connect()) for _ in range(self.CALLS)]
        own, sharing = waiters[::2], waiters[1::2]
        for number, waiter in enumerate(own):
            waiter.send("RAM.CHANGES", f"own:{number}", "AFTER", start, "BLOCK", 0)
        for waiter in sharing:
            waiter.send("RAM.CHANGES", "shared:", "PREFIX", "AFTER", start, "BLOCK", 3_600_000)
        wait_blocked(node, self.CALLS)
        # One step for each call and change would be 200 million steps.
        self.assertLess(cost_of_other_writes(), 2 * alone + 0.5)

        writer.call("SET", "shared:key", "for all")
        for waiter in sharing:
            self.assertEqual([change[3:] for change in waiter.reply()[1]],
                             [[b"shared:key", b"for all"]])
        wait_blocked(node, len(own))
        writer.call("MSET", *(word for i in range(0, len(own), 2) for word in (f"own:{i}", i)))
        for number in range(0, len(own), 2):
            self.assertEqual([int(change[4]) for change in own[number].reply()[1]], [number])
        for waiter in own[1::2]:
            waiter.close()
        wait_blocked(node, 0)


class Watcher:
    """A `ram watch` that has started."""

    def __init__(self, test, node, key, *flags, host="127.0.0.1"):
        self.process = subprocess.Popen(
            [nodes.BINARY, "watch", key, f"{host}:{node.client_port}", *flags], text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            env=nodes.ENVIRONMENT)
        test.enterContext(self.process)
        test.addCleanup(self.process.kill)
        for line in self.process.stderr:
            if "watching" in line:
                return
        raise AssertionError(f"ram watch has exited with {self.process.wait()}")

    def line(self):
        lines = queue.SimpleQueue()
        threading.Thread(target=lambda: lines.put(self.process.stdout.readline()),
                         daemon=True).start()
        return lines.get(timeout=nodes.PATIENCE)

    def end(self):
        """Its exit code, and its last message."""
        code = self.process.wait(nodes.PATIENCE)
        return code, self.process.stderr.read().rstrip().rpartition("\n")[2]


class WatchCommand(NodesTest):
    def test_it_prints_one_line_for_each_change(self):
        node, = self.nodes.cluster(1)
        text, as_json = Watcher(self, node, "k"), Watcher(self, node, "k", "--prefix", "--json")
        for words in (("SET", "k", "two\nlines\t\x1b[0m"), ("RPUSH", "k2", "x"), ("DEL", "k")):
            node.ask(*words)
        self.assertEqual([text.line(), text.line()],
                         ["put\tk\ttwo\\x0alines\\x09\\x1b[0m\n", "erased\tk\n"])
        changes = [json.loads(as_json.line()) for _ in range(3)]
        position = [change.pop("position") for change in changes][1]
        self.assertEqual(changes, [
            {"cause": "put", "table": "0", "key": "k", "value": "two\nlines\t\x1b[0m"},
            {"cause": "edited", "table": "0", "key": "k2"},
            {"cause": "erased", "table": "0", "key": "k"}])
        self.assertEqual(node.ask("RAM.CHANGES", "k", "AFTER", position)[1][0][1], b"erased")

        text.process.stdout.close()  # as `| head -2` does
        node.ask("SET", "k", 1)
        self.assertEqual(text.end()[0], 0)
        as_json.process.send_signal(signal.SIGINT)
        self.assertEqual(as_json.end()[0], -signal.SIGINT)

    def test_it_watches_a_named_table_also_after_it_has_reconnected(self):
        node, = self.nodes.cluster(1)
        watcher = Watcher(self, node, "sky", "--table", "colors")
        for color in ("blue", "red"):
            with node.connect() as client:
                client.call_all([("SET", "sky", "in table 0"), ("SELECT", "colors"),
                                 ("SET", "sky", color)])
            self.assertEqual(watcher.line(), f"put\tsky\t{color}\n")
            node.ask("CLIENT", "KILL", "TYPE", "normal")
        code, _, error = nodes.run("watch", "sky", shards.address_of(node), "--table", "")
        self.assertEqual(code, 1)
        self.assertIn("table", error)

    def test_different_bytes_print_differently(self):
        node, = self.nodes.cluster(1)
        text, as_json = (Watcher(self, node, "k", "--prefix", *more) for more in ((), ("--json",)))
        for data, shown, suffix, field in ((b"k\xe9", r"k\xe9", "_hex", "6be9"),
                                           ("k\xe9".encode(), "k\xe9", "", "k\xe9"),
                                           (b"k\0", r"k\x00", "", "k\0"),
                                           (rb"k\x00", r"k\\x00", "", r"k\x00")):
            node.ask("SET", data, data)
            self.assertEqual(text.line(), f"put\t{shown}\t{shown}\n")
            self.assertEqual(list(json.loads(as_json.line()).items())[3:],
                             [("key" + suffix, field), ("value" + suffix, field)])

    def test_it_goes_on_through_failovers(self):
        cluster = self.nodes.cluster(3)
        watchers = [Watcher(self, node, "count") for node in cluster]
        printed = 0

        def count_at(node):
            nonlocal printed
            last = [answered(node, "INCR", "count") for _ in range(5)][-1]
            for watcher in watchers:
                self.assertEqual([watcher.line() for _ in range(printed, last)],
                                 [f"put\tcount\t{count + 1}\n" for count in range(printed, last)])
            printed = last

        count_at(cluster[0])
        cluster[0].kill()
        count_at(cluster[1])
        cluster[0].start().wait_ok()
        count_at(cluster[0])
        cluster[1].pause()
        count_at(cluster[2])
        cluster[1].resume()
        cluster[1].wait_ok()
        cluster[2].kill(signal.SIGTERM)
        count_at(cluster[0])

    def test_it_finds_the_only_node_that_has_its_position(self):
        clients, peers = nodes.free_ports(3), nodes.free_ports(3)
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [self.nodes.add(f"n{i}", clients[i], peers[i], join,
                                  ["--watch-history", "64MiB" if i == 2 else "1MiB"]).start()
                   for i in range(3)]
        for node in cluster:
            node.wait_ok()
        watchers = [Watcher(self, node, "key", host=host)
                    for node in cluster[:2] for host in ("127.0.0.1", "localhost")]
        for watcher in watchers:
            watcher.process.send_signal(signal.SIGSTOP)
        for node in cluster:
            wait_blocked(node, 0)
        for _ in range(40):
            answered(cluster[2], "SET", "other", "x" * 100_000)
        answered(cluster[2], "SET", "key", "found")
        for watcher in watchers:
            watcher.process.send_signal(signal.SIGCONT)
            self.assertEqual(watcher.line(), "put\tkey\tfound\n")

    def test_it_reports_a_gap_although_a_node_is_dead(self):
        dead, *others = self.nodes.cluster(3, flags=["--watch-history", "1MiB"])
        watcher = Watcher(self, others[0], "key")
        # A call that blocked only after the stop would return a position from after the writes.
        wait_blocked(others[0], 1)
        watcher.process.send_signal(signal.SIGSTOP)
        wait_blocked(others[0], 0)
        dead.kill()
        for _ in range(40):
            answered(others[0], "SET", "other", "x" * 100_000)
        watcher.process.send_signal(signal.SIGCONT)
        code, message = watcher.end()
        self.assertEqual(code, 1)
        self.assertRegex(message, "changes were missed.*start the watch again, and then read")

    def test_it_says_what_a_user_lacks(self):
        node, = self.nodes.cluster(1)
        password = self.nodes.directory / "password"
        password.touch(0o600)
        password.write_text("secret\n")
        login = ("--user", "app", "--password-file", str(password))
        node.ask("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+ram.changes")
        code, _, error = nodes.run("watch", "app:", shards.address_of(node), *login)
        self.assertEqual(code, 1)
        node.ask("ACL", "SETUSER", "app", *error.partition("the user needs ")[2].split())
        watcher = Watcher(self, node, "app:", "--prefix", *login)
        node.ask("SET", "app:key", 1)
        self.assertEqual(watcher.line(), "put\tapp:key\t1\n")
        code, _, error = nodes.run("watch", "other", shards.address_of(node), *login)
        self.assertEqual(code, 1)
        self.assertIn("NOPERM", error)

        login += ("--table", "colors")
        self.assertIn("select", nodes.run("watch", "app:", shards.address_of(node), *login)[2])
        node.ask("ACL", "SETUSER", "app", "+select")
        Watcher(self, node, "app:", *login)

    def test_it_fails_where_nothing_can_be_watched(self):
        node, = self.nodes.cluster(1, flags=["--watch-history", "0"])
        for address, cause in ((shards.address_of(node), "--watch-history 0"),
                               (f"127.0.0.1:{nodes.free_ports(1)[0]}", "listens")):
            code, output, error = nodes.run("watch", "key", address)
            self.assertEqual((code, output), (1, ""))
            self.assertIn(cause, error)


class Shards(unittest.TestCase):
    def test_a_prefix_is_followed_in_every_shard_until_a_split(self):
        deployment = self.enterContext(shards.Deployment(size=1)).start("a", "b")
        (a,), (b,) = deployment["a"], deployment["b"]
        in_a, in_b = deployment.key_in("a"), deployment.key_in("b")
        with self.assertRaisesRegex(resp.CommandError, "^MOVED "):
            a.ask("RAM.CHANGES", in_b)
        every, one = Watcher(self, a, "key", "--prefix"), Watcher(self, a, in_b)
        for node, key in ((a, in_a), (b, in_b)):
            node.ask("SET", key, 1)
            self.assertEqual(every.line(), f"put\t{key}\t1\n")
        self.assertEqual(one.line(), f"put\t{in_b}\t1\n")

        last = shards.key_between(shards.SLOTS - 100, shards.SLOTS)
        moving = Watcher(self, a, last)
        waiter = self.enterContext(b.connect())
        waiter.send("RAM.CHANGES", last, "BLOCK", 0)
        wait_blocked(b, 4)
        deployment.add_shard("c", parent="b")
        deployment.split("c")
        self.assertRaisesRegex(resp.CommandError, "^MOVED ", waiter.reply)
        for watcher in (every, moving):
            code, message = watcher.end()
            self.assertEqual(code, 1)
            self.assertIn("changes were missed", message)


if __name__ == "__main__":
    unittest.main(verbosity=2)
