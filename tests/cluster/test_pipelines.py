"""Pipelined writes, transactions and blocking pops, which share commits, on three real nodes."""

import collections
import concurrent.futures
import contextlib
import threading
import time
import unittest

import resp
from nodes import Nodes, leader_of, wait_equal_digests, wait_until
from test_blocking import BlockingCase, await_first_pops, blocked_clients

ERRORS = (resp.NotApplied, resp.Unknown, resp.CommandError)


def send(client, commands):
    """Sends commands that are separated by commas, and returns their number."""
    requests = [command.split() for command in commands.split(",") if command]
    client.send_all(requests)
    return len(requests)


def pipeline(client, commands):
    """The replies, among which errors are values."""
    replies = []
    for _ in range(send(client, commands)):
        try:
            replies.append(client.reply())
        except ERRORS as error:
            replies.append(error)
    return replies


class SharedCluster(BlockingCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.nodes = stack.enter_context(Nodes()).cluster(3)

    def setUp(self):
        leader = leader_of(self.nodes)
        self.node = next(node for node in self.nodes if node is not leader)
        for node in self.nodes:
            wait_until(lambda: blocked_clients(node) == 0, "earlier clients have gone")
        self.client = self.enterContext(self.node.connect())
        self.client.call("FLUSHALL")

    def waiter(self, *words):
        client = self.block(self.node, *words)
        await_first_pops(self.node)
        return client

    def test_500_requests_take_few_log_entries(self):
        self.client.call("RPUSH", "q", *range(500))
        for commands, last in (("HINCRBYFLOAT h{0} f {0},", b"499"),
                               ("MULTI,ZADD z 1 m{0},ZCARD z,EXEC,", [1, 500]),
                               ("SET k{0} {0} NX GET,", None),
                               ("SET k{0} new IFEQ {0} GET,", b"499"),
                               ("BLPOP q 0,", [b"q", b"499"])):
            with self.subTest(commands):
                before = self.node.status()
                replies = pipeline(self.client, "".join(map(commands.format, range(500))))
                after = self.node.status()
                self.assertEqual(replies[-1], last)
                self.assertGreaterEqual(after["revision"] - before["revision"], 500)
                # The size of an optimistic group depends on time, so a unit test counts those.
                if "FLOAT" not in commands:
                    self.assertLess(after["applied"] - before["applied"], 250)

    def test_a_block_may_read_more_than_the_log_can_return(self):
        commands = "MULTI,SETRANGE k 12000000 x,GET k,GET k,GET k,EXEC,PING"
        self.assertEqual(len(pipeline(self.client, commands)[-2][-1]), 12_000_001)

    def test_a_blocked_client_is_served_between_the_requests(self):
        for commands in ("INCRBYFLOAT f 1,RPUSH q a,LPOP q", "RPUSH p a,RENAME p q,DEL q",
                         "MULTI,RPUSH q a,EXEC,MULTI,LPOP q,EXEC",
                         "RPUSH q a b c,BLPOP q 0,BLPOP q 0"):
            with self.subTest(commands):
                waiter = self.waiter("BLPOP", "q", 0)
                pipeline(self.client, commands)
                self.assertEqual(waiter.reply(), [b"q", b"a"])

    def test_a_push_that_leaves_no_list_does_not_end_a_wait(self):
        waiter = self.waiter("BLPOP", "q", 0)
        for commands in ("MULTI,RPUSH q a,SET q text,EXEC", "RPUSH q b", "DEL q", "RPUSH q c"):
            pipeline(self.client, commands)
        self.assertEqual(waiter.reply(), [b"q", b"c"])

    def test_a_move_that_fails_leaves_its_element_to_the_next_client(self):
        self.client.call("SET", "text", 1)
        first, second, third = (self.waiter("BRPOPLPUSH", "q", to, 0) for to in ("text", "r", "r"))
        self.client.call("LPUSH", "q", "a", "b")
        with self.assertRaisesRegex(resp.CommandError, "^WRONGTYPE"):
            first.reply()
        self.assertEqual([second.reply(), third.reply()], [b"a", b"b"])

    def test_no_pop_overtakes_one_that_waits(self):
        self.client.call("RPUSH", "q", 1, 2, 3)
        send(self.client, "BLPOP q 0,BLPOP q 0,BLPOP empty 0,BLPOP q 0")
        self.assertEqual([self.client.reply()[1] for _ in range(2)], [b"1", b"2"])
        self.assertEqual(self.node.ask("LLEN", "q"), 1)
        self.node.ask("RPUSH", "empty", "a")
        self.assertEqual([self.client.reply()[1] for _ in range(2)], [b"a", b"3"])

    def test_all_pops_of_a_client_that_has_gone_are_pushed_back(self):
        reads = "LRANGE p 0 -1,LRANGE q 0 -1,PEXPIRETIME p,PEXPIRETIME q"
        pipeline(self.client, "RPUSH p a b,EXPIRE p 1000,RPUSH q c d e")
        self.check_four_pops_are_undone("BLPOP p q 0,", reads)

    def test_pops_of_several_elements_are_pushed_back(self):
        pipeline(self.client, "RPUSH l a b c d e f g,ZADD z 1 a 2 b 3 c 4 d 5 e 6 f 7 g")
        pipeline(self.client, "EXPIRE z 1000")
        self.check_four_pops_are_undone("BLMPOP 0 1 l RIGHT COUNT 2,", "LRANGE l 0 -1")
        self.check_four_pops_are_undone("BZMPOP 0 1 z MAX COUNT 2,",
                                        "ZRANGE z 0 -1 WITHSCORES,PEXPIRETIME z")

    def check_four_pops_are_undone(self, pop, reads):
        """The client goes while the leader is frozen, and a failover follows."""
        contents = pipeline(self.client, reads)
        before = self.node.status()["revision"]
        leader = leader_of(self.nodes)
        node, other = (each for each in self.nodes if each is not leader)
        leader.pause()
        other.pause()  # so that no new leader answers the client before it has gone
        try:
            with node.connect() as client:
                send(client, pop * 4)
                wait_until(lambda: blocked_clients(node) == 1, "blocked")
                for _ in range(2):  # each status takes a pass of the node, which sends the pops
                    node.status()
            other.resume()
            wait_until(lambda: blocked_clients(node) == 0, "the client has gone")
        finally:
            other.resume()
            leader.resume()
        with node.connect() as client:
            wait_until(lambda: pipeline(client, "DEL absent") == [0], "the pops are applied")
        wait_until(lambda: pipeline(self.client, reads) == contents, "the elements are back")
        # Four pops and a repair, unless the node has stalled and never sent them.
        self.assertIn(self.node.status()["revision"] - before, (5, 0))

    def test_full_memory_refuses_only_the_requests_that_need_more(self):
        self.client.call("MSET", "large", "x" * 2_000_000, "a", "x" * 1000, "b", 1, "c", 1)
        limit = self.node.ask("CONFIG", "GET", "maxmemory")[1]
        self.node.ask("CONFIG", "SET", "maxmemory", "1mb")
        self.addCleanup(self.node.ask, "CONFIG", "SET", "maxmemory", limit)
        replies = pipeline(self.client, "COPY a d,DEL b,MULTI,SET e 1,EXEC,MULTI,DEL c,EXEC")
        self.assertEqual([str(replies[at])[:3] for at in (0, 1, 4, 7)], ["OOM", "1", "OOM", "[1]"])
        replies = pipeline(self.client, "SET d 1 NX GET,DEL a,SET e 1 IFNE 1 GET,EXISTS d e")
        self.assertEqual([str(reply)[:3] for reply in replies], ["OOM", "1", "OOM", "0"])


Taken = collections.namedtuple("Taken", "number begun ended")


class Failover(unittest.TestCase):
    """Each request takes the next number of a counter or a list, which shows its place in the order
    of all requests."""

    PIPELINES = {"counter": ("INCRBYFLOAT n 1," * 8, "MULTI,INCR n,EXEC," * 8,
                             "MULTI,INCRBYFLOAT n 1,EXEC,INCR n," * 4),
                 "list": ("BLMOVE q done LEFT RIGHT 0," * 8,)}
    ROUNDS = 20

    def take_numbers(self, node, commands, halfway):
        """The numbers, and how many requests have an unknown outcome."""
        taken, unknown = [], 0
        with node.connect() as client:
            for number in range(self.ROUNDS):
                if number == self.ROUNDS // 3:
                    halfway.set()
                begun = time.monotonic()
                for reply in pipeline(client, commands):
                    if isinstance(reply, (resp.Unknown, resp.NotApplied)):
                        unknown += isinstance(reply, resp.Unknown)
                    elif reply not in (b"OK", b"QUEUED"):
                        value = reply[0] if isinstance(reply, list) else reply
                        taken.append(Taken(int(value), begun, time.monotonic()))
        return taken, unknown

    def check_history(self, clients, total):
        for taken, _ in clients:
            self.assertEqual(taken, sorted(taken), "the order of a connection")
        history = sorted(one for taken, _ in clients for one in taken)
        self.assertEqual(len({one.number for one in history}), len(history))
        self.assertIn(total - len(history), range(1 + sum(unknown for _, unknown in clients)))
        latest_begin = 0
        for one in history:
            latest_begin = max(latest_begin, one.begun)
            self.assertLessEqual(latest_begin, one.ended, "the order in real time")

    def test_each_request_is_applied_once_and_in_order(self):
        with Nodes() as all_nodes, concurrent.futures.ThreadPoolExecutor(8) as pool:
            nodes = all_nodes.cluster(3)
            leader = leader_of(nodes)
            leader.ask("RPUSH", "q", *range(2 * 8 * self.ROUNDS))
            survivors = [node for node in nodes if node is not leader]
            halfway = threading.Event()
            running = [[pool.submit(self.take_numbers, node, commands, halfway)
                        for node in survivors for commands in each]
                       for each in self.PIPELINES.values()]
            self.assertTrue(halfway.wait(60))
            leader.kill()
            counted, moved = ([client.result() for client in each] for each in running)
            leader = leader_of(survivors)
            self.check_history(counted, int(leader.ask("GET", "n")))
            self.check_history(moved, leader.ask("LLEN", "done"))
            wait_equal_digests(survivors)


if __name__ == "__main__":
    unittest.main()
