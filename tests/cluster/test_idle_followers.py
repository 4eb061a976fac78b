"""A follower without clients gets one message for a write, and a follower in use gets two."""

import pathlib
import time
import unittest

import nodes

WRITES = 100
# Between writes. With less, the next write would carry the stable index to any follower.
GAP_SECONDS = 0.008


def socket_reads(node):
    """Each message from the leader takes one read(), and a node without clients has few others."""
    counts = pathlib.Path(f"/proc/{node.process.pid}/io").read_text("ascii")
    return int(counts.split("syscr:")[1].split()[0])


class IdleFollowers(unittest.TestCase):
    def test_a_read_ends_idleness_and_probes_do_not(self):
        def scenario(leader, used, probed):
            used.ask("GET", "count")
            for probe in "PING", "INFO", "RAM.STATUS":
                probed.ask(probe)
            with leader.connect() as writer, probed.connect() as reader:
                used_before, probed_before = socket_reads(used), socket_reads(probed)
                for _ in range(WRITES):
                    time.sleep(GAP_SECONDS)
                    writer.call("INCR", "count")
                at_used = socket_reads(used) - used_before
                at_probed = socket_reads(probed) - probed_before
                print(f"{WRITES} writes: {at_used} reads in use, {at_probed} probed", flush=True)

                # The leader holds back the stable index of the last write of a burst.
                counts = [writer.call("INCR", "count") for _ in range(10)]
                nodes.require_count(int(reader.call("GET", "count")), counts[-1])
            return WRITES <= at_probed < at_used - WRITES // 2

        # A stall can blur the counts. A node stays in use for a minute, so each try has new nodes.
        def only_the_probed_follower_is_idle():
            with nodes.Nodes() as all_nodes:
                return nodes.without_election(all_nodes.cluster(3), scenario)
        nodes.wait_until(only_the_probed_follower_is_idle, "only the probed follower is idle")


if __name__ == "__main__":
    unittest.main(verbosity=2)
