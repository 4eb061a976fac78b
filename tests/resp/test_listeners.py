"""Connections that wait or only listen, across three nodes: when they are told, and when closed."""

import contextlib
import signal
import socket
import threading
import unittest

import redis

from support import Raw, encode, nodes


def listen(test, node, *command):
    """A connection that has sent `command` and read its reply."""
    connection = redis.Connection(port=node.client_port, socket_timeout=nodes.PATIENCE,
                                  decode_responses=True)
    test.addCleanup(connection.disconnect)
    connection.send_command(*command)
    return connection, connection.read_response()


class HealthyCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.all = cls.enterClassContext(nodes.Nodes()).cluster(3, flags=[
            "--client-output-buffer-limit", "pubsub 64mb 0 0"])

    def test_a_lock_is_released_when_its_holder_disconnects_while_blocked(self):
        one, two, _ = self.all
        for timeout, behind in ((0, b""), (60_000, b""), (0, encode("PING", "x" * 1_000_000))):
            with Raw(one.client_port) as holder:
                self.assertRegex(holder.ask("RAM.OWN", "lock", "me", "NX"), rb"^:[1-9]")
                holder.send(encode("WAIT", 5, timeout) + behind)
            nodes.wait_until(lambda: two.ask("GET", "lock") is None, "the lock is released")
        with redis.Redis(port=one.client_port) as client:
            nodes.wait_until(lambda: client.info()["blocked_clients"] == 0, "nobody is blocked")

    def test_a_half_closed_pipeline_gets_all_its_replies(self):
        with Raw(self.all[0].client_port) as raw:
            raw.send(b"SET a 1\r\nWAIT 5 700\r\nGET a\r\nSUBSCRIBE c\r\n")
            raw.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(
                raw.rest(),
                b"+OK\r\n:2\r\n$1\r\n1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")

    def test_a_client_id_means_nothing_at_another_node(self):
        one, two, _ = self.all
        with contextlib.ExitStack() as stack:
            ids = [int(stack.enter_context(Raw(node.client_port)).ask("CLIENT", "ID")[1:])
                   for node in (one, two) for _ in range(30)]
            self.assertEqual(len(set(ids)), 60)
            self.assertLess(max(ids), 10**14)
            self.assertGreater(abs(ids[0] - ids[30]), 10**6, "later ids will not meet either")
            there = stack.enter_context(Raw(two.client_port))
            for foreign in ids[:30]:
                self.assertRegex(there.ask("CLIENT", "TRACKING", "ON", "REDIRECT", foreign),
                                 b"^-ERR The client ID")
                self.assertEqual(there.ask("CLIENT", "KILL", "ID", foreign), b":0\r\n")
                self.assertEqual(there.ask("CLIENT", "LIST", "ID", foreign), b"$0\r\n\r\n")

    def test_publish_counts_what_another_node_has_confirmed(self):
        with Raw(self.all[0].client_port) as here, Raw(self.all[1].client_port) as there:
            kinds = (("", "PUBLISH"), ("P", "PUBLISH"), ("S", "SPUBLISH")) * 5
            for number, (kind, publish) in enumerate(kinds):
                # A new one each time: a subscription may also get a message from just before it.
                channel = f"reply{number}"
                here.ask(kind + "SUBSCRIBE", channel)
                self.assertEqual(there.ask(publish, channel, "x"), b":1\r\n")
                self.assertIn(b"message", here.reply())
                self.assertIn(b"unsubscribe", here.ask(kind + "UNSUBSCRIBE", channel))
                self.assertEqual(there.ask(publish, channel, "x"), b":0\r\n")

    def test_other_keys_never_abort_a_watch_of_absent_keys(self):
        done = threading.Event()

        def churn():
            with Raw(self.all[0].client_port) as raw:
                while not done.is_set():
                    keys = [f"churn:{raw.ask('INCR', 'round')!r}:{i}" for i in range(20)]
                    raw.ask("MSET", *(word for key in keys for word in (key, "v")))
                    raw.ask("DEL", *keys)

        thread = threading.Thread(target=churn)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(done.set)
        with Raw(self.all[1].client_port) as raw:
            for command in (["INCR", "n"], ["SETRANGE", "s", 0, "x"], ["GET", "n"],
                            ["EVAL", "return redis.call('INCR', 'n')", 0]) * 10:
                raw.ask("WATCH", *(f"absent:{i}" for i in range(200)))
                raw.ask("MULTI")
                raw.ask(*command)
                self.assertRegex(raw.ask("EXEC"), rb"^\*1\r\n[:$]")
            self.assertEqual(raw.ask("GET", "n"), b"$2\r\n20\r\n")

    def test_a_watcher_that_does_not_read_for_a_while_misses_nothing(self):
        node = self.all[2]
        with redis.Redis(port=node.client_port) as client:
            name = "client-output-buffer-limit"
            self.assertEqual(client.config_get(name),
                             {name: "normal 0 0 0 slave 0 0 0 pubsub 67108864 0 0"})
            client.config_set(name, "pubsub 256kb 0 0")
            watcher, _ = listen(self, node, "RAM.WATCH", "big:", "PREFIX")
            for i in range(100):
                client.set(f"big:{i}", "x" * 100_000)
        for i in range(100):
            self.assertEqual(watcher.read_response()[2][3], f"big:{i}")


class FailingCluster(unittest.TestCase):
    def setUp(self):
        self.all = self.enterContext(nodes.Nodes()).cluster(3)

    def test_listeners_stay_through_a_failover_and_are_closed_without_a_quorum(self):
        leader = nodes.leader_of(self.all)
        here, other = (node for node in self.all if node is not leader)
        subscriber, _ = listen(self, here, "SUBSCRIBE", "news")
        watcher, _ = listen(self, here, "RAM.WATCH", "key")
        leader.kill()
        nodes.leader_of([here, other])
        with Raw(other.client_port) as raw:
            nodes.wait_until(lambda: raw.ask("SET", "key", "v") == b"+OK\r\n", "writes work")
            self.assertEqual(raw.ask("PUBLISH", "news", "hello"), b":1\r\n")
        self.assertEqual(subscriber.read_response(), ["message", "news", "hello"])
        other.kill()
        events = [watcher.read_response()]
        while events[-1][0] == "ram.change":
            events.append(watcher.read_response())
        self.assertEqual([events[0][0], events[-1][0]], ["ram.change", "ram.end"])
        self.assertIn("cannot reach a quorum", events[-1][1])
        self.assertRaises(redis.ConnectionError, subscriber.read_response)
        with Raw(here.client_port) as late:
            self.assertRegex(late.ask("SUBSCRIBE", "news"), b"^-CLUSTERDOWN ")

    def test_a_quiet_watch_survives_a_rolling_restart(self):
        after = []
        for node in self.all:
            watcher, place = listen(self, node, "RAM.WATCH", "quiet", "PROGRESS", *after)
            node.ask("INCR", "other")
            node.kill(signal.SIGTERM)
            while (event := watcher.read_response())[0] == "ram.progress":
                place = event[2]
            self.assertEqual(event[0], "ram.end")
            after = ["AFTER", place]
            node.start()
            node.wait_ok()
        watcher, _ = listen(self, self.all[0], "RAM.WATCH", "quiet", *after)
        self.all[1].ask("SET", "quiet", "at last")
        self.assertEqual(watcher.read_response()[2][4], "at last")


if __name__ == "__main__":
    unittest.main(verbosity=2)
