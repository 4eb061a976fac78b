"""The packets and log entries that a transaction costs, on three real nodes."""

import socket
import struct
import unittest

from support import nodes

ROUNDS = 100
DATA_SEGS_IN_OFFSET = 152  # of tcpi_data_segs_in, in Linux's struct tcp_info


def packets_received(client):
    info = client._socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 256)
    return struct.unpack_from("I", info, DATA_SEGS_IN_OFFSET)[0]


class Costs(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3)

    def test_a_block_is_answered_in_one_packet(self):
        def scenario(_leader, node, _other):
            for watches in (False, True):
                with node.connect() as client:
                    packets = 0
                    for _ in range(ROUNDS):
                        if watches:
                            client.call("WATCH", "unchanged")
                        before = packets_received(client)
                        replies = client.call_all([["MULTI"], ["SET", "a", 1], ["EXEC"]])
                        packets += packets_received(client) - before
                        self.assertEqual(replies, [b"OK", b"QUEUED", [b"OK"]])
                    # The kernel also counts retransmissions.
                    self.assertLess(packets, ROUNDS * 1.2)
        nodes.without_election(self.cluster, scenario, or_stall=True)

    def test_an_exec_that_has_lost_adds_no_log_entry(self):
        def entries_of_lost_execs(node):
            with node.connect() as client, node.connect() as rival:
                before = client.map("RAM.STATUS")["applied"]
                for _ in range(ROUNDS):
                    client.call("WATCH", "k")
                    rival.call("INCR", "k")
                    client.call("GET", "k")  # waits until this node has applied the conflict
                    replies = client.call_all([["MULTI"], ["SET", "k", 1], ["EXEC"]])
                    self.assertEqual(replies, [b"OK", b"QUEUED", None])
                return client.map("RAM.STATUS")["applied"] - before

        # Nodes write entries too, and an EXEC is logged while the node has no read lease. A busy
        # machine can cost it the lease without an election, so one good run is enough.
        def scenario(_leader, node, _other):
            nodes.wait_until(lambda: entries_of_lost_execs(node) < ROUNDS * 1.5,
                             "only the rival's writes are logged")
        nodes.without_election(self.cluster, scenario, or_stall=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)
