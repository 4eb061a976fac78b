"""Commands whose memory cannot be told from an average, at a full node of the advised size."""

import concurrent.futures
import itertools
import pathlib
import sys
import unittest

import light
import nodes
from light import MIB, encoded

LIMIT = 128 * MIB
ROOM = nodes.least_room(LIMIT)
DOCUMENT = b"d" * 900_000
PONG = b"+PONG\r\n"
NO_ROOM = b"-OOM this command needs more memory than the node has free; nothing was applied"


class FullNode(unittest.TestCase):
    def program(self):
        return nodes.BINARY

    def setUp(self):
        # tidy: timing: on a busy machine, a write with a PING behind it could become overdue
        self.bed = self.enterContext(light.Testbed(LIMIT, ROOM, ["--request-timeout", "60s"]))
        self.node, = self.bed.cluster(1, program=self.program())
        if b"mem_allocator:jemalloc" not in self.node.ask("INFO", "memory"):
            self.skipTest("only jemalloc counts what a thread allocates")

    def tearDown(self):
        peak = self.node.memory("VmHWM")
        print(f"peak: {light.mib(peak)} of {light.mib(ROOM)}", file=sys.stderr)
        self.assertLessEqual(peak, ROOM, "the node has exceeded its room")

    def used(self):
        return self.node.info("memory")["used_memory"]

    def add(self, command, key, element, count=None):
        """Adds the words element(number): `count` times, or until the node is nearly full."""
        def request(batch):
            numbers = range(1_000 * batch, 1_000 * (batch + 1))
            return encoded(command, key, *itertools.chain.from_iterable(map(element, numbers)))
        if count:
            self.bed.write(self.node, request, range(count // 1_000))
            return
        for first in itertools.takewhile(lambda _: self.used() < 115 * MIB, itertools.count(0, 10)):
            self.bed.write(self.node, request, range(first, first + 10))

    def fill(self, up_to=115 * MIB):
        self.bed.write(self.node, light.strings(20_000), range((up_to - self.used()) // 20_500))

    def at_once(self, requests):
        """Sends each on its own connection. Returns the start and the size of their replies."""
        def read(connection):
            start, end, size = b"", b"", 0
            while end != PONG:
                more = connection.recv(MIB)
                self.assertTrue(more, "the node has closed a connection")
                start, end = (start + more[:200])[:200], (end + more[-7:])[-7:]
                size += len(more)
            return start, size
        connections = [self.enterContext(self.bed.open(self.node)) for _ in requests]
        self.node.pause()  # so that it finds them all in one turn
        for connection, request in zip(connections, requests):
            connection.sendall(request + b"PING\r\n")
        self.node.resume()
        with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
            return list(pool.map(read, connections))

    def serve(self, requests, least_bytes):
        for start, size in self.at_once(requests):
            self.assertGreaterEqual(size, least_bytes, start)


class RepliesToWrites(FullNode):
    def fill_with_uneven_hash(self):
        self.add(b"HSET", b"h", lambda number: (b"%d" % number, b"v"), 2_000)
        self.node.ask("HSET", "h", "doc", DOCUMENT)
        self.fill()

    def test_transactions_that_read_the_one_large_field_take_turns(self):
        self.fill_with_uneven_hash()
        self.serve([b"MULTI\r\nHGET h doc\r\nEXPIRE h 999\r\nEXEC\r\n"] * 180, len(DOCUMENT))

    def test_a_pipeline_of_writes_that_return_it_is_sent_in_parts(self):
        self.fill_with_uneven_hash()
        self.serve([b"HGETEX h EX 999 FIELDS 1 doc\r\n" * 300], 300 * len(DOCUMENT))

    def test_groups_that_are_far_behind_take_turns(self):
        entry = encoded(b"XADD", b"s", b"*", b"field", b"v" * 1_000)
        self.bed.write(self.node, lambda _: entry, range(2_000))
        for group in range(180):
            self.node.ask("XGROUP", "CREATE", "s", group, 0)
        self.fill()
        self.serve([b"XREADGROUP GROUP %d c NOACK STREAMS s >\r\n" % group for group in range(180)],
                   2_000_000)


class LongReads(FullNode):
    def fill_with_two(self, command, element):
        for key in b"a", b"b":
            self.add(command, key, lambda number: element(b"%s:%07d" % (key, number)), 100_000)
        self.fill()

    def test_unions_of_sorted_sets_take_turns(self):
        self.fill_with_two(b"ZADD", lambda member: (b"1", member))
        self.serve([b"ZUNION 2 a b\r\n"] * 30, 3_000_000)

    def test_they_do_so_in_transactions_too(self):
        self.fill_with_two(b"ZADD", lambda member: (b"1", member))
        self.serve([b"MULTI\r\nZUNION 2 a b\r\nEXEC\r\n"] * 30, 3_000_000)

    def test_unions_of_sets_take_turns(self):
        self.fill_with_two(b"SADD", lambda member: (member,))
        self.serve([b"SUNION a b\r\n"] * 30, 3_000_000)

    def test_dumps_take_turns(self):
        self.add(b"SADD", b"a", lambda number: (b"member:%07d" % number,), 200_000)
        self.fill()
        self.serve([b"DUMP a\r\n"] * 60, 500_000)


class WithoutCounters:
    """Mixed into a FullNode: its program cannot find jemalloc's counters, as with any other
    allocator."""

    def program(self):
        program = pathlib.Path(nodes.BINARY).read_bytes()
        self.assertIn(b"thread.allocatedp", program)
        copy = self.bed.directory / "ram"
        copy.write_bytes(program.replace(b"thread.allocatedp", b"thread.unknown__p")
                         .replace(b"thread.deallocatedp", b"thread.unknown____p"))
        copy.chmod(0o700)
        return copy


class LongReadsWithoutCounters(WithoutCounters, LongReads):
    pass


class Ceiling(FullNode):
    def refuse(self, request):
        keys = self.node.ask("DBSIZE")
        (reply, _), = self.at_once([request])
        self.assertTrue(reply.startswith(NO_ROOM), reply)
        self.assertEqual(self.node.ask("DBSIZE"), keys)

    def test_a_copy_of_all_the_data_is_refused(self):
        self.add(b"HSET", b"big", lambda number: (b"%d" % number, b"v" * 200))
        self.refuse(b"COPY big other\r\n")

    def test_a_copy_in_one_transaction_is_refused_before_its_commit(self):
        self.add(b"HSET", b"big", lambda number: (b"%d" % number, b"v" * 10_000), 3_000)
        self.fill()
        self.refuse(b"COPY big other\r\n")

    def test_a_stored_union_of_all_the_data_is_refused(self):
        self.add(b"ZADD", b"big", lambda number: (b"%d" % number, b"%040d" % number))
        self.refuse(b"ZUNIONSTORE other 1 big\r\n")

    def test_sorting_millions_of_elements_is_refused(self):
        self.add(b"RPUSH", b"big", lambda _: (b"1",) * 30, 100_000)
        self.fill()
        self.refuse(b"SORT big LIMIT 0 1 STORE other\r\n")

    def test_an_endless_script_is_refused(self):
        self.fill()
        script = (b"redis.call('SET', 'began', 1) local t = {} "
                  b"while true do t[#t + 1] = string.rep('x', 1000) .. #t end")
        self.refuse(encoded(b"EVAL", script, b"0"))

    def test_a_script_is_refused_before_the_commit_of_its_writes(self):
        self.fill()
        script = (b"local t = {} for i = 1, 3000 do t[i] = string.rep('x', 10000) .. i "
                  b"redis.call('SET', 'new' .. i, t[i]) end")
        self.refuse(encoded(b"EVAL", script, b"0"))

    def test_copies_that_fit_take_turns(self):
        self.add(b"RPUSH", b"list", lambda _: (b"v" * 1_000,), 8_000)
        replies = self.at_once([b"COPY list %d\r\n" % number for number in range(12)])
        self.assertEqual({start for start, _ in replies}, {b":1\r\n" + PONG})


class CeilingWithoutCounters(WithoutCounters, Ceiling):
    pass


if __name__ == "__main__":
    unittest.main(verbosity=2)
