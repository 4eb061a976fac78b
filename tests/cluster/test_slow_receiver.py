"""A member receives a snapshot over a slow link, in a small room. It answers, but acknowledges
nothing. `NonVoter` measures the writes, so it needs a quiet machine."""

import concurrent.futures
import contextlib
import re
import threading
import time
import unittest

import light
import nodes
from gate import Gate
from light import MIB
from shards import address_of

LIMIT = 32 * MIB
VALUE_BYTES = 4_000
KEYS = 7_000
SLOW_LINK = 2_000_000  # bytes per second


class Case(unittest.TestCase):
    def begin_transfer(self, size=3, flags=(), disks=False, rate=SLOW_LINK):
        """Returns when the last node has dropped its data, and receives a snapshot slowly."""
        self.bed = self.enterContext(light.Testbed(LIMIT, LIMIT + 56 * MIB, disks=disks))
        clients, peers = nodes.free_ports(size), nodes.free_ports(size)
        hidden, = nodes.free_ports(1)
        addresses = [f"127.0.0.1:{port}" for port in peers]
        self.gate = self.enterContext(Gate(peers[-1], hidden))
        self.others = [self.bed.add(f"n{i + 1}", clients[i], peers[i], addresses[:3])
                       for i in range(size - 1)]
        self.receiver = self.bed.add(f"n{size}", clients[-1], hidden, addresses[:3],
                                     ("--advertise", addresses[-1], *flags))
        for node in [node.start() for node in (*self.others, self.receiver)]:
            node.wait_ok()
        self.bed.write(self.others[0], light.strings(VALUE_BYTES), range(KEYS))
        nodes.wait_equal_digests([*self.others, self.receiver])
        self.receiver.pause()
        self.bed.write(nodes.leader_of(self.others), light.strings(VALUE_BYTES), range(KEYS))
        self.gate.limit_when(lambda: light.DROPPED in self.receiver.log(), rate)
        self.receiver.resume()
        self.receiver.wait_logged(light.DROPPED)

    def state_of_receiver(self, at):
        return next(one["state"] for one in at.members() if one["name"] == self.receiver.name)


class Voter(Case):
    RATE = SLOW_LINK // 4  # so that the transfer outlasts the checks

    def test_a_leave_is_refused_until_the_snapshot_has_arrived(self):
        self.begin_transfer(rate=self.RATE)
        for node in self.others:
            nodes.wait_until(lambda node=node: self.state_of_receiver(node) == "catching-up",
                             f"{node.name} shows the transfer")
            self.assertEqual(node.status()["failures_survived"], 0)
        leader = nodes.leader_of(self.others)
        healthy, = (node for node in self.others if node is not leader)
        code, _, error = nodes.run("leave", address_of(healthy))
        self.assertEqual(code, 1)
        self.assertIn("would lose its quorum, because voter n3 is receiving a snapshot", error)
        self.bed.write(leader, light.strings(10), [0])
        self.assertIn("data-dropped", self.receiver.status()["health_codes"])

        self.gate.release()
        nodes.wait_until(lambda: self.state_of_receiver(healthy) == "up", "n3 is up")
        code, _, error = nodes.run("leave", address_of(healthy))
        self.assertEqual((code, error), (0, ""))
        self.bed.write(self.receiver, light.strings(10), [0])

    def test_an_election_waits_for_a_snapshot_from_another_source(self):
        self.begin_transfer(disks=True, rate=self.RATE)
        address = nodes.wait_until(
            lambda: re.search(r"member at (\S+): ", self.receiver.status()["waiting_for"]),
            "the receiver names its source")[1]
        source, healthy = sorted(self.others, key=lambda node: node.peer != address)
        nodes.wait_until(
            lambda: nodes.run("transfer", "--to", source.name, address_of(source))[0] == 0,
            "the source leads")
        source.kill()
        advice = "n3 cannot vote until it has its snapshot; wait"
        for node in (healthy, self.receiver):
            nodes.wait_until(lambda node=node: advice in node.status()["waiting_for"],
                             f"{node.name} says why there is no leader")
            shown = nodes.run("status", address_of(node))[1]
            self.assertIn("n3 cannot vote until it has its snapshot", " ".join(shown.split()))
        self.assertIn("refused, including stale reads", shown)
        self.assertEqual(self.state_of_receiver(healthy), "catching-up")

        self.gate.release()
        self.assertEqual(self.receiver.wait_ok().ask("DBSIZE"), KEYS)
        self.assertEqual(self.receiver.log().count(light.DROPPED), 1,
                         "it has loaded its directory again")


class NonVoter(Case):
    BATCH = 75  # each GAP, which makes three times what the slow link carries
    GAP = 0.05

    @contextlib.contextmanager
    def steady_writes(self):
        """Yields a list that gets an element for each batch that is written."""
        stopping, batches = threading.Event(), []

        def write():
            with self.bed.open(self.others[0]) as connection:
                due = time.monotonic()
                while not stopping.wait(max(0, due - time.monotonic())):
                    due = max(due + self.GAP, time.monotonic())
                    replies = light.exchange(connection, light.strings(VALUE_BYTES),
                                             range(self.BATCH))
                    if not light.errors_in(replies):
                        batches.append(time.monotonic())
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield batches
            finally:
                stopping.set()
            writer.result()

    def test_writers_wait_only_for_a_link_that_is_fast_enough(self):
        self.begin_transfer(size=4, flags=("--non-voting",))
        with self.steady_writes() as batches:
            nodes.wait_until(
                lambda: "give it a faster link" in self.receiver.status()["waiting_for"],
                "the receiver is told")
            first, offered = len(batches), 400
            nodes.wait_until(lambda: len(batches) > first + offered, "the writes go on")
            share = offered * self.GAP / (batches[first + offered] - batches[first])
            print(f"the writers get {share:.0%} of what they offer")
            self.assertGreater(share, 0.5)
            self.assertFalse(self.receiver.status()["lease"])

            self.gate.release()
            nodes.wait_until(lambda: self.receiver.status()["lease"], "the receiver keeps up")
        nodes.wait_equal_digests([*self.others, self.receiver])


if __name__ == "__main__":
    unittest.main(verbosity=2)
