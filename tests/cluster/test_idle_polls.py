"""In a durable cluster, writes that change nothing cost no sync, and get the usual replies."""

import unittest

import nodes
import resp
from test_bad_disks import Disks, ask, disk_info

ROUNDS = 20
POLLS = [
    ("LPOP absent", None), ("RPOP absent 2", None), ("LMPOP 2 absent other LEFT", None),
    ("LMOVE absent list LEFT RIGHT", None), ("RPOPLPUSH absent other", None),
    ("SPOP absent", None), ("ZPOPMIN absent", []), ("ZMPOP 1 absent MAX", None),
    ("DEL absent other", 0), ("UNLINK absent", 0), ("GETDEL absent", None),
    ("ZREMRANGEBYSCORE absent 0 1", 0), ("ZREM absent a", 0), ("SREM absent a", 0),
    ("HDEL absent a", 0), ("LREM absent 0 a", 0),
    ("SET string w NX", None), ("SET string w NX PX 30000", None), ("SETNX string w", 0),
    ("SET lock w NX PX 30000", None),
    ("BRPOP absent other 0.001", None), ("BLPOP absent 0.001", None),
    ("BLMOVE absent list LEFT RIGHT 0.001", None), ("BZPOPMIN absent 0.001", None),
]


def syncs(node):
    return int(disk_info(node, "ram_disk_syncs"))


class Polls(Disks):
    def test_polls_cost_no_sync(self):
        cluster = self.cluster(3)
        ask(cluster[0], "SET", "string", "v")
        ask(cluster[0], "SET", "lock", "v", "EX", 3600)
        ask(cluster[0], "RPUSH", "list", "a")

        def scenario(leader, follower, _):
            for node in leader, follower:
                with node.connect() as client:
                    for poll, reply in POLLS:
                        before = syncs(leader)
                        for _ in range(ROUNDS):
                            self.assertEqual(client.call(*poll.split()), reply, poll)
                        # The last syncs of the start may come late.
                        self.assertLess(syncs(leader) - before, ROUNDS // 2, f"{node.name}: {poll}")
                    before = syncs(leader)
                    for _ in range(ROUNDS):
                        self.assertEqual(client.call_all([("RPOP", "absent")] * 500), [None] * 500)
                    self.assertLess(syncs(leader) - before, ROUNDS // 2)
                    self.assertEqual(client.call("WAIT", 2, 0), 2)
                    self.assertEqual(client.call("WAITAOF", 1, 2, 0), [1, 2])
        nodes.without_election(cluster, scenario, or_stall=True)

    def test_a_poll_sees_earlier_writes(self):
        def scenario(leader, follower, other):
            leader.ask("DEL", "jobs")
            with follower.connect() as worker, other.connect() as producer:
                for _ in range(100):
                    producer.call("LPUSH", "jobs", "a")
                    self.assertEqual(worker.call("RPOP", "jobs"), b"a")
                    self.assertEqual(
                        worker.call_all([("RPOP", "jobs"), ("LPUSH", "jobs", "b"),
                                         ("RPOP", "jobs"), ("RPOP", "jobs"), ("LLEN", "jobs")]),
                        [None, 1, b"b", None, 0])
                    worker.send("BRPOP", "jobs", 0)
                    producer.call("LPUSH", "jobs", "c")
                    self.assertEqual(worker.reply(), [b"jobs", b"c"])
        nodes.without_election(self.cluster(3), scenario)

    def test_what_keeps_its_commit(self):
        node, = self.cluster(1)
        with node.connect() as client:
            client.call("SET", "string", "v")
            with self.assertRaisesRegex(resp.CommandError, "WRONGTYPE"):
                client.call("RPOP", "string")

            self.assertIsNone(client.call("RAM.ONCE", "token", "RPOP", "jobs"))
            client.call("LPUSH", "jobs", "a")
            self.assertIsNone(client.call("RAM.ONCE", "token", "RPOP", "jobs"))

            client.call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
            client.call("XREADGROUP", "GROUP", "group", "worker", "STREAMS", "stream", ">")
            self.assertEqual(len(client.call("XINFO", "CONSUMERS", "stream", "group")), 1)

            # The lock always has under a second left. If it expires, taking it is a commit too.
            before = client.map("RAM.STATUS")["applied"]
            replies = [client.call("SET", "lock", "a", "NX", "PX", 500) for _ in range(ROUNDS)]
            self.assertIn(None, replies)
            self.assertGreaterEqual(client.map("RAM.STATUS")["applied"] - before, ROUNDS)

    def test_a_lost_exec_reports_full_memory_at_once(self):
        # The EXEC is so small that it would surely fit if the node were empty.
        value = b"x" * (64 << 10)
        node, = self.cluster(1)
        with node.connect() as client, node.connect() as other:
            other.call("CONFIG", "SET", "maxmemory", "16mb")
            client.call("WATCH", "0")
            with self.assertRaisesRegex(resp.NotApplied, "OOM"):
                for key in range(512):
                    other.call("SET", key, value)
            client.call_all([("MULTI",), ("SET", "more", value * 2)])
            with self.assertRaisesRegex(resp.NotApplied, "OOM"):
                client.call("EXEC")


if __name__ == "__main__":
    unittest.main(verbosity=2)
