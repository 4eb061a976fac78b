"""Blocking pops on three real nodes: order, disconnects, rights, full memory and failovers."""

import collections
import contextlib
import re
import signal
import socket
import ssl
import struct
import threading
import time
import unittest

import resp
from contention import writing
from nodes import Node, Nodes, free_ports, leader_of, wait_until
from test_security import Authority


def blocked_clients(node):
    return sum("flags=b" in line for line in node.ask("CLIENT", "LIST").decode().splitlines())


def await_first_pops(node):
    """The clients that `node` shows as blocked have then found their keys empty."""
    # A first pop follows theirs through the log. Behind other waiters of a key, a pop would only
    # wait for a read barrier, which can overtake them.
    node.ask("BLPOP", "nobody waits for this", 0.001)
    node.ask("XREAD", "BLOCK", 1, "STREAMS", "nobody waits for this", "$")


def counted_script(command):
    """An EVAL that runs `command`, and returns how many such scripts have run."""
    source = "redis.call(unpack(ARGV)) redis.call('SELECT', 1) return redis.call('INCR', 'runs')"
    return ["EVAL", source, 0, *command.split()]


class BlockingCase(unittest.TestCase):
    def block(self, node, *words, before=()):
        """A client that has sent `words`, and that `node` shows as blocked."""
        client = node.connect()
        self.addCleanup(client.close)
        client.call_all(before)
        client.id = client.call("CLIENT", "ID")
        client.send(*words)
        wait_until(lambda: b"flags=b" in node.ask("CLIENT", "LIST", "ID", client.id), "blocked")
        return client


class SharedCluster(BlockingCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.nodes = stack.enter_context(Nodes()).cluster(3, ("--watch-history", "0"))

    def setUp(self):
        leader = leader_of(self.nodes)
        self.node, self.other = [node for node in self.nodes if node is not leader]
        self.leader = leader
        for node in self.nodes:
            wait_until(lambda: blocked_clients(node) == 0, "earlier clients have gone")
        self.other.ask("FLUSHALL")

    def test_clients_of_a_node_are_served_in_order_of_arrival(self):
        clients = [self.block(self.node, "BLPOP", "unused", "q", 0) for _ in range(5)]
        self.assertIn(b"blocked_clients:5\r\n", self.node.ask("INFO", "clients"))
        self.other.ask("RPUSH", "q", 0, 1, 2)
        self.other.ask("RPUSH", "q", 3, 4, 5)
        self.assertEqual([client.reply() for client in clients],
                         [[b"q", b"%d" % i] for i in range(5)])
        self.assertEqual(self.node.ask("LRANGE", "q", 0, -1), [b"5"])

    def test_a_wait_is_not_latency_whether_it_times_out_or_is_served(self):
        self.other.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        self.other.ask("CONFIG", "RESETSTAT")
        self.node.ask("CONFIG", "RESETSTAT")
        served = [self.block(self.node, *line.split()) for line in (
            "BLPOP q 0", "BLMOVE q r LEFT LEFT 0", "BZPOPMIN z 0", "XREAD BLOCK 0 STREAMS s $",
            "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")]
        timed_out = [self.block(self.other, *line.split()) for line in (
            "BRPOP none 2", "XREADGROUP GROUP g d BLOCK 2000 STREAMS s >", "WAIT 5 2000")]
        for client in served + timed_out:
            client.send("GET", "behind")
        self.assertEqual([client.reply() for client in timed_out], [None, None, 2])
        for line in ("RPUSH q a b", "ZADD z 1 a", "XADD s * f v"):
            self.leader.ask(*line.split())
        for client in served:
            self.assertIsNotNone(client.reply())
        for client in served + timed_out:
            self.assertIsNone(client.reply())
        for node, count in ((self.node, 6), (self.other, 4)):
            figures = re.findall(r"cmdstat_(b\w+|xread\w*|wait|get):.*usec_per_call=([\d.]+)",
                                 node.ask("INFO", "commandstats").decode())
            self.assertEqual(len(figures), count, figures)
            for command, microseconds in figures:
                self.assertLess(float(microseconds), 1.5e6, command)

    def test_each_node_keeps_its_order_while_the_nodes_compete(self):
        clients = [[self.block(node, "BLPOP", "q", 0) for _ in range(20)] for node in self.nodes]
        with self.leader.connect() as producer:
            for number in range(60):
                producer.call("RPUSH", "q", number)
        served = [[int(client.reply()[1]) for client in of_node] for of_node in clients]
        self.assertEqual(served, [sorted(of_node) for of_node in served])
        self.assertEqual(sorted(sum(served, [])), list(range(60)))

    def test_every_command_is_woken_by_its_kind(self):
        push, add = ("RPUSH", "q", "a", "b"), ("ZADD", "q", 1, "a", 2, "b")
        for words, write, reply in (
                (("BRPOP", "q", 0), push, [b"q", b"b"]),
                (("BLMOVE", "q", "to", "LEFT", "LEFT", 0), push, b"a"),
                (("BRPOPLPUSH", "q", "q", 0), push, b"b"),
                (("BLMPOP", 0, 2, "p", "q", "RIGHT", "COUNT", 5), push, [b"q", [b"b", b"a"]]),
                (("BZPOPMIN", "p", "q", 0), add, [b"q", b"a", b"1"]),
                (("BZPOPMAX", "q", 0), add, [b"q", b"b", b"2"]),
                (("BZMPOP", 0, 1, "q", "MAX"), add, [b"q", [[b"b", b"2"]]])):
            with self.subTest(words[0]):
                self.other.ask("DEL", "q")
                client = self.block(self.node, *words)
                self.other.ask(*write)
                self.assertEqual(client.reply(), reply)

    def test_clients_are_served_before_the_next_write_of_their_node(self):
        add = "XADD q * f v"
        for wait, writes in (
                ("BLPOP q 0", "LPUSH q a, LTRIM q 0 0"),
                ("BLPOP p q 0", "RPUSH q a, LPOP q"),
                ("BRPOP q 0", "RPUSH q a, FLUSHALL"),
                ("BRPOP q 0", "RPUSH q a, FLUSHDB"),
                ("BRPOP q 0", "RPUSH p a, RENAME p q, PEXPIRE q 0"),
                ("BRPOPLPUSH q r 0", "RPUSH q a, SET q text, DEL q"),
                ("BZPOPMIN q 0", "ZADD q 0 0"),
                ("XREAD BLOCK 0 STREAMS q $", f"{add}, DEL q"),
                ("XREAD BLOCK 0 STREAMS q $", f"{add}, XTRIM q MINID {2**60}"),
                ("XREADGROUP GROUP g c BLOCK 0 STREAMS q >", "XADD q MAXLEN 1 * f v")):
            for node in (self.node, self.leader):
                with self.subTest(writes), node.connect() as producer:
                    producer.call("FLUSHALL")
                    if "GROUP" in wait:
                        producer.call("XGROUP", "CREATE", "q", "g", "$", "MKSTREAM")
                    clients = [self.block(node, *wait.split()) for _ in range(3)]
                    await_first_pops(node)
                    producer.call_all([write.split() for write in writes.split(",")] * 3)
                    for client in clients:
                        self.assertTrue(client.reply())

    def test_clients_are_served_between_pipelined_scripts(self):
        add = "XADD q * f v"
        for wait, writes in (
                ("BZPOPMIN q 0", "ZADD q 0 0"),
                ("BLPOP q 0", "LPUSH q a, DEL q"),
                ("BLPOP q 0", "LPUSH q a, LTRIM q 0 0"),
                ("BLPOP p q 0", "RPUSH q a, LPOP q"),
                ("BRPOP q 0", "RPUSH q a, FLUSHDB"),
                ("XREAD BLOCK 0 STREAMS q $", f"{add}, DEL q"),
                ("XREADGROUP GROUP g c BLOCK 0 STREAMS q >", "XADD q MAXLEN 1 * f v")):
            for node in (self.node, self.leader):
                with self.subTest(writes), node.connect() as producer:
                    producer.call("FLUSHALL")
                    if "GROUP" in wait:
                        producer.call("XGROUP", "CREATE", "q", "g", "$", "MKSTREAM")
                    clients = [self.block(node, *wait.split()) for _ in range(3)]
                    await_first_pops(node)
                    scripts = [counted_script(write) for write in writes.split(",")] * 5
                    self.assertEqual(producer.call_all(scripts), list(range(1, len(scripts) + 1)))
                    for client in clients:
                        self.assertTrue(client.reply())

    def test_clients_are_served_between_the_scripts_of_several_connections(self):
        clients = [self.block(self.node, "BZPOPMIN", "q", 0) for _ in range(8)]
        await_first_pops(self.node)
        with contextlib.ExitStack() as stack:
            producers = [stack.enter_context(self.node.connect()) for _ in clients]
            for producer in producers:
                producer.send(*counted_script("ZADD q 0 0"))
            self.assertCountEqual([producer.reply() for producer in producers], range(1, 9))
        for client in clients:
            self.assertEqual(client.reply(), [b"q", b"0", b"0"])

    def test_clients_are_served_between_scripts_that_keep_conflicting(self):
        def reservations():
            return sum(node.status()["reservations"] for node in self.nodes)

        def serves_in_reservations(wait, writes):
            self.node.ask("DEL", "q")
            clients = [self.block(self.node, wait, "q", 0) for _ in range(4)]
            await_first_pops(self.node)
            before = reservations()
            with self.node.connect() as first, self.node.connect() as second:
                second.send(*counted_script("GET other"))  # so that they are tried separately
                first.call_all([counted_script(write) for write in writes] * len(clients))
                second.reply()
            for client in clients:
                self.assertTrue(client.reply())
            return reservations() > before

        with writing(self.nodes * 2, "RAM.IN", 1, "INCR", "runs"):
            for case in ("BZPOPMIN", ["ZADD q 0 0"]), ("BLPOP", ["LPUSH q a", "DEL q"]):
                wait_until(lambda: serves_in_reservations(*case), "a reservation")

    def test_a_key_of_another_kind_fails_only_a_new_client(self):
        client = self.block(self.node, "BLPOP", "q", "r", 0)
        await_first_pops(self.node)
        self.other.ask("SET", "q", "text")
        with self.assertRaisesRegex(resp.CommandError, "WRONGTYPE"):
            self.node.ask("BLPOP", "q", 0)
        self.other.ask("RPUSH", "made", "a")
        self.other.ask("RENAME", "made", "r")
        self.assertEqual(client.reply(), [b"r", b"a"])

    def test_the_shortest_timeout_sees_an_acknowledged_push(self):
        with self.node.connect() as worker, self.other.connect() as producer:
            self.assertIsNone(worker.call("BLPOP", "q", 0.001))
            for number in range(50):
                producer.call("RPUSH", "q", number)
                self.assertEqual(worker.call("BLPOP", "q", 0.001), [b"q", b"%d" % number])

    def test_nothing_waits_in_multi_or_in_a_script(self):
        with self.node.connect() as client:
            replies = client.call_all([("MULTI",), ("BLPOP", "q", 0), ("RPUSH", "q", "a"),
                                       ("BLPOP", "q", 0), ("EXEC",)])
            self.assertEqual(replies[-1], [None, 1, [b"q", b"a"]])
            self.assertIsNone(client.call("EVAL", "return redis.call('BLPOP', 'q', 0)", 0))

    def test_commands_behind_a_blocked_one_wait_for_it(self):
        client = self.block(self.node, "BLPOP", "q", 0)
        client.send("SET", "later", 1)
        self.assertIsNone(self.node.ask("GET", "later"))
        self.other.ask("RPUSH", "q", "a")
        self.assertEqual([client.reply(), client.reply()], [[b"q", b"a"], b"OK"])

    def test_client_unblock(self):
        for words, timed_out in ((("BLPOP", "q", 0), None), (("WAIT", 5, 0), 2)):
            client = self.block(self.node, *words)
            self.assertEqual(self.node.ask("CLIENT", "UNBLOCK", client.id, "ERROR"), 1)
            with self.assertRaisesRegex(resp.CommandError, "^UNBLOCKED"):
                client.reply()
            self.assertEqual(self.node.ask("CLIENT", "UNBLOCK", client.id), 0)
            client = self.block(self.node, *words)
            self.assertEqual(self.node.ask("CLIENT", "UNBLOCK", client.id), 1)
            self.assertIn(client.reply(), (timed_out, 0, 1))

    def test_a_disconnect_ends_the_wait_and_frees_the_locks(self):
        self.block(self.node, "BLPOP", "q", 9, before=[("RAM.OWN", "lock", "me")]).close()
        wait_until(lambda: self.other.ask("EXISTS", "lock") == 0, "the lock is free", patience=8)
        self.other.ask("RPUSH", "q", "a")
        self.assertEqual(self.node.ask("BLPOP", "q", 0.001), [b"q", b"a"])

    def test_a_client_that_closes_its_sending_side_gets_no_error(self):
        for command in (b"BLPOP q 0", b"BRPOPLPUSH q r 5", b"BZPOPMIN q 5",
                        b"XREAD BLOCK 0 STREAMS q $"):
            address = ("127.0.0.1", self.node.client_port)
            with self.subTest(command), socket.create_connection(address, timeout=30) as client:
                client.sendall(command + b"\r\n")
                wait_until(lambda: blocked_clients(self.node) == 1, "blocked")
                client.shutdown(socket.SHUT_WR)
                self.assertEqual(client.recv(100), b"")
                wait_until(lambda: blocked_clients(self.node) == 0, "the client has gone")

    def test_a_user_that_loses_its_right_gets_no_element(self):
        self.other.ask("ACL", "SETUSER", "worker", "reset", "on", ">secret", "~q", "+@all")
        client = self.block(self.node, "BLPOP", "q", 0, before=[("AUTH", "worker", "secret")])
        self.other.ask("ACL", "SETUSER", "worker", "resetkeys")
        self.other.ask("RPUSH", "q", "a")
        with self.assertRaisesRegex(resp.CommandError, "^NOPERM"):
            client.reply()
        self.assertEqual(self.other.ask("BLPOP", "q", 60), [b"q", b"a"])

    def test_a_full_cluster_can_be_drained(self):
        self.other.ask("RPUSH", "q", *[b"%d" % i * 100_000 for i in range(20)])
        limit = self.node.ask("CONFIG", "GET", "maxmemory")[1]
        self.node.ask("CONFIG", "SET", "maxmemory", "1mb")
        self.addCleanup(self.node.ask, "CONFIG", "SET", "maxmemory", limit)
        with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
            self.node.ask("RPUSH", "q", "more")
        job = self.node.ask("BLMOVE", "q", "working", "LEFT", "LEFT", 0)
        self.assertEqual(self.node.ask("LREM", "working", 1, job), 1)
        self.assertIsNotNone(self.node.ask("LMOVE", "q", "working", "LEFT", "LEFT"))
        self.assertIsNotNone(self.node.ask("BLPOP", "q", 0))


class DepartedWorkers(unittest.TestCase):
    """Clients close, reset or half-close their connections while the cluster delays their pops."""

    # Each runs on keys of its own: the list K with a, b and c, and the sorted set Z with the same.
    # They are followed by their replies, without the lengths, and by what they leave in K, Z and T.
    POPS = (("BLPOP none K 0", "*2 K a", "bc abc "),
            ("BRPOP K 5", "*2 K c", "ab abc "),
            ("BLMPOP 0 1 K LEFT COUNT 3", "*2 K *3 a b c", " abc "),
            ("BZPOPMIN Z 0", "*3 Z a 1", "abc bc "),
            ("BZPOPMAX Z 0", "*3 Z c 3", "abc ab "),
            ("BZMPOP 0 1 Z MIN COUNT 2", "*2 Z *2 *2 a 1 *2 b 2", "abc c "),
            ("BLMOVE K T LEFT LEFT 0", "a", "bc abc a"),
            ("BRPOPLPUSH K T 0", "c", "ab abc c"),
            ("BLPOP K 0,BLPOP K 0", "*2 K a *2 K b", "c abc "),
            ("BLPOP K 0,BRPOP K 0,BZPOPMIN Z 0", "*2 K a *2 K c *3 Z a 1", "b bc "))
    EXPIRE_TIME = 2**42
    NO_QUORUM_SECONDS = 2
    round = 0

    def start(self, tls=False, durable=False):
        nodes = self.enterContext(Nodes())
        ports = free_ports(9)
        join = [f"127.0.0.1:{port}" for port in ports[3:6]]
        self.tls = None
        if tls:
            authority = Authority(nodes.directory)
            self.tls = ssl.create_default_context(cafile=authority.path)
        for i in range(3):
            flags = ("--data-dir", str(nodes.directory / f"data{i}")) if durable else ()
            if tls:
                flags += (*authority.issue(f"n{i}"), "--tls-listen", f"127.0.0.1:{ports[6 + i]}")
            node = nodes.add(f"n{i}", ports[i], ports[3 + i], join, flags).start()
            node.worker_port = ports[6 + i] if tls else ports[i]
        self.nodes = [node.wait_ok() for node in nodes.all]

    def connect(self, node):
        client = socket.create_connection(("127.0.0.1", node.worker_port), timeout=30)
        if self.tls:
            client = self.tls.wrap_socket(client, server_hostname="localhost")
        self.addCleanup(client.close)
        # Unread input, such as a session ticket of TLS, would turn a close into a reset.
        client.sendall(b"PING\r\n")
        self.assertEqual(client.recv(100), b"+PONG\r\n")
        return client

    @staticmethod
    def leave(client, how):
        if how == "half-close":
            socket.socket.shutdown(client, socket.SHUT_WR)  # SSLSocket's own would end TLS
            return
        if how == "reset":
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()

    @staticmethod
    def contents(client, prefix):
        replies = client.call_all([("LRANGE", f"{prefix}K", 0, -1), ("ZRANGE", f"{prefix}Z", 0, -1),
                                   ("LRANGE", f"{prefix}T", 0, -1)])
        return b" ".join(b"".join(reply) for reply in replies).decode()

    def check(self, fault, freeze, then):
        """The leader is frozen for `freeze` seconds, and `then` happens to it. Returns False if
        the machine was so slow that the node lost its quorum meanwhile, which fails the pops."""
        leader = leader_of(self.nodes)
        node, other = (each for each in self.nodes if each is not leader)
        self.round += 1
        workers = [(f"{how}{self.round}-{number}:", how, *pop, self.connect(node))
                   for how in ("close", "reset", "half-close")
                   for number, pop in enumerate(self.POPS)]
        admin = self.enterContext(node.connect())
        admin.call("FLUSHALL")
        for prefix, *_ in workers:
            admin.call_all([("RPUSH", f"{prefix}K", *"abc"),
                            ("PEXPIREAT", f"{prefix}K", self.EXPIRE_TIME),
                            ("ZADD", f"{prefix}Z", 1, "a", 2, "b", 3, "c")])
        leader.pause()
        other.pause()  # so that no new leader answers before the workers have left
        frozen_at = time.monotonic()
        for prefix, _, pops, *_, client in workers:
            for_worker = [[prefix + word if word in "KZT" else word for word in pop.split()]
                          for pop in pops.split(",")]
            client.sendall(b"".join(map(resp._encoded, for_worker)))
        wait_until(lambda: blocked_clients(node) == len(workers), "the pops have arrived")
        for _ in range(2):  # each status takes a pass of the node, which sends the pops
            node.status()
        for _, how, *_, client in workers:
            self.leave(client, how)
        time.sleep(max(0, frozen_at + freeze - time.monotonic()))  # its length is the fault
        then(leader)
        other.resume()

        for prefix, how, pops, replies, _, client in workers:
            if how == "half-close":
                lines = client.makefile("rb").read().decode().replace(prefix, "").split()
                if ({"-INDOUBT", "-CLUSTERDOWN", "-NOQUORUM"} & set(lines)
                        and time.monotonic() > frozen_at + self.NO_QUORUM_SECONDS):
                    return False
                self.assertEqual(" ".join(line for line in lines if line[0] != "$"), replies,
                                 f"{pops} and {fault}")
        wait_until(lambda: blocked_clients(node) == 0, "the pops are answered")
        for prefix, how, pops, _, left, _ in workers:
            # A move is never undone: its element is safe in the other list.
            expected = left if how == "half-close" or " T " in pops else "abc abc "
            wait_until(lambda: self.contents(admin, prefix) == expected,
                       f"{pops}, a {how} and {fault} leave {expected!r}", patience=20)
            if not expected.startswith(" "):
                self.assertEqual(admin.call("PEXPIRETIME", f"{prefix}K"), self.EXPIRE_TIME)
        return True

    def check_all_faults(self):
        for name, freeze, then in (("a short freeze", 0.1, Node.resume),
                                   ("a failover", 0, lambda leader: None),
                                   ("a long freeze", 0.7, Node.resume),
                                   ("a crash", 0, Node.kill)):
            self.assertTrue(any(self.heal() and self.check(name, freeze, then) for _ in range(3)),
                            f"{name} has cost the quorum three times")

    def heal(self):
        for node in self.nodes:
            if node.runs():
                node.resume()
            else:
                node.start()
        return wait_until(lambda: all(node.is_ok() for node in self.nodes), "all nodes are ok")

    def test_memory_only_nodes(self):
        self.start()
        self.check_all_faults()

    def test_durable_nodes_with_tls(self):
        self.start(tls=True, durable=True)
        self.check_all_faults()


class Failures(BlockingCase):
    def test_no_job_is_lost_or_doubled_when_the_leader_is_killed(self):
        with Nodes() as all_nodes:
            nodes = all_nodes.cluster(3)
            leader = leader_of(nodes)
            survivors = [node for node in nodes if node is not leader]
            received, errors = [], []

            def work(node):
                with node.connect() as client:
                    while True:
                        try:
                            popped = client.call("BLPOP", "jobs", "stop", 0.05)
                        except (resp.NotApplied, resp.Unknown) as error:
                            errors.append(error)
                            if str(error).startswith("connection"):
                                return
                            continue
                        if popped and popped[0] == b"stop":
                            return
                        received.extend(popped[1:] if popped else ())

            workers = [threading.Thread(target=work, args=(node,), daemon=True)
                       for node in survivors * 3]
            for worker in workers:
                worker.start()
            idle = self.block(survivors[0], "BLPOP", "idle", 0)
            acknowledged = set()
            with survivors[1].connect() as producer:
                for batch in range(40):
                    jobs = [b"%d.%d" % (batch, i) for i in range(10)]
                    with contextlib.suppress(resp.NotApplied, resp.Unknown):
                        producer.call("RPUSH", "jobs", *jobs)
                        acknowledged.update(jobs)
                    if batch == 20:
                        leader.kill()
                wait_until(lambda: acknowledged <= set(received), "all jobs are done")
                producer.call("RPUSH", "stop", *range(len(workers)))
                producer.call("RPUSH", "idle", "a")
            for worker in workers:
                worker.join()
            self.assertEqual([job for job, n in collections.Counter(received).items() if n > 1], [])
            if not errors:  # a very busy machine can take long enough to report no quorum
                self.assertEqual(idle.reply(), [b"idle", b"a"])

    def test_clients_are_disconnected_when_their_node_stops(self):
        with Nodes() as all_nodes:
            # The last node has no cluster to leave.
            for node in all_nodes.cluster(3):
                clients = [self.block(node, "BLPOP", "q", 0),
                           self.block(node, "XREAD", "BLOCK", 0, "STREAMS", "s", "$")]
                node.kill(signal.SIGTERM)
                for client in clients:
                    with self.assertRaisesRegex(resp.Unknown, "closed"):
                        client.reply()

    def test_clients_are_told_when_their_node_has_no_quorum(self):
        with Nodes() as all_nodes:
            node, *others = all_nodes.cluster(3)
            client = self.block(node, "BLPOP", "q", 0)
            await_first_pops(node)
            for other in others:
                other.kill()
            with self.assertRaisesRegex(resp.NotApplied, "^CLUSTERDOWN"):
                client.reply()


if __name__ == "__main__":
    unittest.main()
