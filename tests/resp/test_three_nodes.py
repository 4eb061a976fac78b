"""Three nodes: any of them takes any command, and says plainly when it cannot."""

import signal
import threading
import unittest

import redis

from support import Raw, encode, nodes


class ThreeNodes(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.all = self.nodes.cluster(3)

    def raw(self, node):
        return self.enterContext(Raw(node.client_port))

    def test_a_write_is_read_everywhere_at_once(self):
        raws = [self.raw(node) for node in self.all]
        for i in range(300):
            self.assertEqual(raws[i % 3].ask("SET", "k", i), b"+OK\r\n")
            for raw in raws:
                self.assertEqual(raw.ask("GET", "k"), b"$%d\r\n%d\r\n" % (len(str(i)), i))

    def test_a_pipeline_of_reads_sees_every_acknowledged_write(self):
        raws = [self.raw(node) for node in self.all]
        keys = [f"k{i}" for i in range(150)]
        reads = b"".join(encode("GET", key) for key in keys)
        values = [b"$-1\r\n"] * len(keys)
        for i in range(len(keys)):
            self.assertEqual(raws[i % 3].ask("SET", keys[i], i), b"+OK\r\n")
            values[i] = b"$%d\r\n%d\r\n" % (len(str(i)), i)
            for raw in raws:
                raw.send(reads)
            for raw in raws:
                self.assertEqual([raw.reply() for _ in keys], values)

    def test_pipelines_through_all_nodes_count_every_increment(self):
        count = 3_000
        errors = []

        def add(node):
            try:
                with Raw(node.client_port) as raw:
                    writer = threading.Thread(target=raw.send, args=(encode("INCR", "n") * count,))
                    writer.start()
                    last = 0
                    for _ in range(count):
                        reply = raw.reply()
                        number = int(reply[1:-2])
                        if reply[:1] != b":" or number <= last:
                            errors.append((last, reply))
                        last = number
                    writer.join()
            except Exception as error:  # told to the test, which fails
                errors.append(error)
        threads = [threading.Thread(target=add, args=(node,)) for node in self.all]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(errors, [])
        for node in self.all:
            number = b"%d" % (3 * count)
            self.assertEqual(self.raw(node).ask("GET", "n"),
                             b"$%d\r\n%s\r\n" % (len(number), number))
        nodes.wait_equal_digests(self.all)

    def test_attempts_at_all_nodes_lose_nothing(self):
        """What is worked out at a node, and runs again when others came between."""
        count = 60
        errors = []
        self.assertEqual(self.raw(self.all[0]).ask("SET", "here", "1"), b"+OK\r\n")

        def work(node):
            try:
                with Raw(node.client_port) as raw:
                    for i in range(count):
                        names = ("here", "there") if i % 2 else ("there", "here")
                        replies = (raw.ask("INCRBYFLOAT", "sum", "0.5"), raw.ask("RENAME", *names),
                                   raw.ask("EXISTS", "here", "there"))
                        if replies[0][:1] != b"$" or replies[2] != b":1\r\n" or replies[1] not in (
                                b"+OK\r\n", b"-ERR no such key\r\n"):
                            errors.append(replies)
            except Exception as error:  # told to the test, which fails
                errors.append(error)
        threads = [threading.Thread(target=work, args=(node,)) for node in 2 * self.all]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(errors, [])
        self.assertEqual(self.raw(self.all[0]).ask("GET", "sum"), b"$3\r\n180\r\n")
        nodes.wait_equal_digests(self.all)

    def test_members_and_copies(self):
        nodes.without_election(self.all, self.check_members_and_copies)

    def check_members_and_copies(self, *_):
        for node in self.all:
            members = node.members()
            self.assertEqual(sorted(member["name"] for member in members), ["n1", "n2", "n3"])
            self.assertEqual([member["leader"] for member in members].count(1), 1)
            self.assertEqual({member["role"] for member in members}, {"voter"})
        raw = self.raw(self.all[0])
        self.assertEqual(raw.ask("SET", "a", "1"), b"+OK\r\n")
        self.assertEqual(raw.ask("WAIT", 2, 30_000), b":2\r\n")
        # Never more than there are; the timeout ends it.
        self.assertEqual(raw.ask("WAIT", 5, 100), b":2\r\n")
        roles = sorted(node.status()["role"] for node in self.all)
        self.assertEqual(roles, ["follower", "follower", "leader"])

    def test_without_a_majority(self):
        alive = self.all[0]
        raw = self.raw(alive)
        self.assertEqual(raw.ask("SET", "a", "1"), b"+OK\r\n")
        for node in self.all[1:]:
            node.process.send_signal(signal.SIGSTOP)
        nodes.wait_until(lambda: alive.status().get("state") == "no-quorum",
                         "the last node knows that it is alone")
        for words in (("SET", "a", "2"), ("GET", "a"), ("DBSIZE",), ("KEYS", "*"), ("INCR", "n"),
                      ("SET", "a", "1", "NX", "GET"), ("MGET", "a", "b"), ("SCAN", 0),
                      ("FLUSHALL",)):
            reply = raw.ask(*words)
            self.assertTrue(reply.startswith(b"-CLUSTERDOWN "), (words, reply))
        # So do balancers and monitors hear.
        self.assertTrue(raw.ask("PING").startswith(b"-CLUSTERDOWN "))
        self.assertEqual(raw.ask("ROLE").split(b"\r\n")[2], b"slave")
        info = raw.ask("INFO")
        for line in (b"role:slave", b"master_link_status:down", b"loading:0"):
            self.assertIn(b"\r\n" + line + b"\r\n", info)
        # What needs no majority goes on.
        with redis.Redis(port=alive.client_port, client_name="tests") as client:
            self.assertEqual(client.client_getname(), "tests")
        self.assertEqual(raw.ask("RAM.READS", "stale"), b"+OK\r\n")
        self.assertEqual(raw.ask("PING"), b"+PONG\r\n")
        self.assertEqual(raw.ask("GET", "a"), b"$1\r\n1\r\n")
        self.assertEqual(raw.ask("DBSIZE"), b":1\r\n")
        self.assertEqual(raw.ask("RAM.READS", "quorum"), b"+OK\r\n")
        # A majority is back: so is everything.
        self.all[1].process.send_signal(signal.SIGCONT)
        alive.wait_ok()
        nodes.wait_until(lambda: raw.ask("GET", "a") == b"$1\r\n1\r\n", "the value is read")
        self.assertEqual(raw.ask("SET", "a", "2"), b"+OK\r\n")

    def test_a_node_that_waits_for_others_says_so(self):
        client, peer, nobody = nodes.free_ports(3)
        lonely = self.nodes.add("lonely", client, peer, [f"127.0.0.1:{nobody}"]).start()

        def answers():
            try:
                with Raw(client) as raw:
                    return raw.ask("PING").startswith(b"-LOADING ")
            except OSError:
                return False
        nodes.wait_until(answers, "it says that it joins")
        raw = self.raw(lonely)
        for words in (("SET", "a", "1"), ("GET", "a"), ("AUTH", "shop", "secret"),
                      ("HELLO", "3", "AUTH", "shop", "secret")):
            reply = raw.ask(*words)
            self.assertTrue(reply.startswith(b"-LOADING "), (words, reply))
        self.assertIn(b"loading:1", raw.ask("INFO"))
        self.assertIn(b"role:slave", raw.ask("INFO", "replication"))
        self.assertEqual(lonely.status()["state"], "joining")


if __name__ == "__main__":
    unittest.main(verbosity=2)
