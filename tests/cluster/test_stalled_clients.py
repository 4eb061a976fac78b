"""A full node and its sockets stay within the room while clients do not read."""

import concurrent.futures
import contextlib
import pathlib
import sys
import unittest

import light
import nodes
from light import MIB, encoded, key

LIMIT = 128 * MIB
ROOM = nodes.least_room(LIMIT)
RESERVE = 8 * MIB  # for what else the kernel counts
CROWD = 200
VALUE_BYTES = 20_000
REPLY = b"$%d\r\n%s\r\n" % (VALUE_BYTES, b"v" * VALUE_BYTES)
LISTENING = "0A"


def gets(count):
    return b"".join(encoded(b"GET", key(number % 1_000)) for number in range(count))


def receive(client, size):
    with client.makefile("rb") as replies:
        return replies.read(size)


class FullNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.bed = cls.enterClassContext(light.Testbed(LIMIT, ROOM))
        (cls.node,) = cls.bed.cluster(1)
        cls.data = staticmethod(light.strings(VALUE_BYTES))
        cls.bed.fill(cls.node, cls.data)

    def setUp(self):
        nodes.wait_until(lambda: self.node.info("clients")["connected_clients"] == 1
                         and self.socket_bytes() < MIB, "the earlier clients have gone")

    def connect(self, count):
        return [self.enterContext(self.bed.open(self.node)) for _ in range(count)]

    def socket_bytes(self):
        """Both queues of the node's ends, also of those that it has closed."""
        rows = (line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines())
        return sum(int(queue, 16) for row in rows for queue in row[4].split(":")
                   if row[1].endswith(f":{self.node.client_port:04X}") and row[3] != LISTENING)

    def check_serves_within_room(self):
        """The writes give the node time to answer all that it can."""
        self.bed.write(self.node, self.data, range(2_000), most=10, if_full="go on")
        sockets, resident = self.socket_bytes(), self.node.memory("VmRSS")
        print(f"sockets: {light.mib(sockets)}, resident: {light.mib(resident)}", file=sys.stderr)
        if not nodes.sanitizer():
            self.assertLess(sockets + resident, ROOM - RESERVE, light.describe(self.node))
            self.assertLess(self.node.memory("VmHWM"), ROOM - RESERVE)

    def test_subscribers(self):
        for client in self.connect(CROWD):
            client.sendall(encoded(b"SUBSCRIBE", b"news"))
        nodes.wait_until(lambda: self.node.ask("PUBSUB", "NUMSUB", "news")[1] == CROWD,
                         "all have subscribed")
        message = encoded(b"PUBLISH", b"news", b"m" * 16_000)
        self.bed.write(self.node, lambda _: message, range(300), most=5)
        self.check_serves_within_room()
        self.assertEqual(self.node.ask("PUBSUB", "NUMSUB", "news")[1], CROWD)

    def test_pipelines_that_are_read_late(self):
        crowd = self.connect(CROWD)
        for client in crowd:
            client.sendall(gets(150))
        self.check_serves_within_room()
        for client in crowd:
            self.assertTrue(receive(client, 150 * len(REPLY)) == 150 * REPLY, "replies are lost")

    def test_endless_pipelines(self):
        crowd, requests = self.connect(CROWD), memoryview(gets(30_000))
        offsets = dict.fromkeys(crowd, 0)
        for client in crowd:
            client.setblocking(False)
        for _ in range(4):
            for client in crowd:
                with contextlib.suppress(BlockingIOError, ConnectionError):
                    offsets[client] += client.send(requests[offsets[client] % len(requests):])
            self.node.ask("PING")
        self.check_serves_within_room()

    def write_whole_and_then_read(self, client, replies):
        """The requests behind the reads are far more than any buffer holds."""
        request = encoded(b"SET", key(5_000), b"v" * VALUE_BYTES)
        client.sendall(gets(replies) + request * (50 * MIB // VALUE_BYTES))
        self.assertTrue(receive(client, replies * len(REPLY)) == replies * REPLY)

    def test_a_pipeline_that_is_written_whole_has_the_kernels_buffer(self):
        self.write_whole_and_then_read(*self.connect(1), 5 * MIB // VALUE_BYTES)

    def test_such_a_pipeline_completes_beside_stalled_clients(self):
        for client in self.connect(CROWD):
            client.sendall(gets(150))
        self.check_serves_within_room()
        self.write_whole_and_then_read(*self.connect(1), 3 * MIB // VALUE_BYTES)

    def test_several_such_pipelines_complete(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(self.write_whole_and_then_read, self.connect(4),
                          [3 * MIB // VALUE_BYTES] * 4))


if __name__ == "__main__":
    unittest.main()
