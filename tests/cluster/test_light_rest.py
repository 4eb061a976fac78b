"""At rest, a node with default options is resident within 1.2 times its data plus 56 MiB."""

import contextlib
import pathlib
import re
import sys
import unittest

import light
import nodes
from light import MIB, mib

HISTORY = 40 * MIB  # what writes of more than 100 bytes may add
KEYS = 1_000


def overwrites(count):
    return (number % KEYS for number in range(count))


def advised_for_huge_pages(node):
    """The kernel fills the holes of these mappings within minutes, also in an idle process."""
    maps = pathlib.Path(f"/proc/{node.process.pid}/smaps").read_text("ascii")
    return sum(int(size) << 10 for size, flags in
               re.findall(r"^Size: +(\d+) kB.*?^VmFlags:(.*?)$", maps, re.M | re.S)
               if "hg" in flags.split())


class AtRest(unittest.TestCase):
    def setUp(self):
        self.bed = self.enterContext(light.Testbed())
        self.cluster = self.bed.cluster(3)
        self.leader = nodes.leader_of(self.cluster)

    def check_rest(self, case, besides=56 * MIB, factor=1.2):
        for node in self.cluster:
            node.wait_ok()
        nodes.wait_equal_digests(self.cluster)
        resident = bound = 0

        def is_within():
            nonlocal resident, bound
            bound = besides + factor * self.leader.info("memory")["used_memory"]
            resident = max(node.memory("VmRSS") for node in self.cluster)
            return nodes.sanitizer() or resident <= bound
        with contextlib.suppress(AssertionError):
            nodes.wait_until(is_within, "", light.REST_SECONDS)
        print(f"\nat rest: {case}: {mib(resident)} of {mib(bound)}", file=sys.stderr)
        if not nodes.sanitizer() and resident > bound:
            self.fail(f"{light.REST_SECONDS} s after {case}, a node has {mib(resident)}, above "
                      f"{mib(bound)}:\n" + "\n".join(map(light.describe, self.cluster)))


class Short(AtRest):
    def test_after_batched_overwrites(self):
        self.bed.write(self.leader, light.strings(100), overwrites(600_000))
        self.check_rest("batched writes of 100 bytes")

    def test_after_large_values_and_after_flushall(self):
        self.bed.write(self.leader, light.strings(300_000), range(400))
        self.check_rest("large values", 56 * MIB + HISTORY, factor=1.3)
        self.leader.ask("FLUSHALL")
        # It counts the old data until that is freed.
        nodes.wait_until(lambda: self.leader.info("memory")["used_memory"] < MIB, "no data is left")
        self.check_rest("large values and FLUSHALL", 56 * MIB + HISTORY)

    def test_large_values_leave_no_advice_for_huge_pages(self):
        self.bed.write(self.leader, light.strings(12_000_000), range(4))
        nodes.wait_equal_digests(self.cluster)
        for node in self.cluster:
            self.assertLess(advised_for_huge_pages(node), 4 * MIB, node.name)

    def test_after_a_paused_member_has_caught_up(self):
        paused = next(node for node in self.cluster if node is not self.leader)
        paused.pause()
        self.bed.write(self.leader, light.strings(100), overwrites(400_000))
        paused.resume()
        self.check_rest("a pause of a member")


class Long(AtRest):
    def test_after_two_million_batched_overwrites(self):
        self.bed.write(self.leader, light.strings(100), overwrites(2_000_000))
        self.check_rest("batched writes of 100 bytes")

    def test_after_tiny_unbatched_writes(self):
        # Enough to fill the watch history.
        self.bed.write(self.leader, light.strings(1), overwrites(300_000), most=1)
        self.check_rest("tiny single writes", 40 * MIB)

    def test_after_a_paused_member_has_received_a_snapshot(self):
        paused = next(node for node in self.cluster if node is not self.leader)
        self.bed.write(self.leader, light.strings(100), range(1_000_000))
        self.bed.leave_behind(paused, [node for node in self.cluster if node is not paused])
        light.resume_with_snapshot(paused)
        self.check_rest("a snapshot", 56 * MIB + HISTORY)


if __name__ == "__main__":
    unittest.main(verbosity=2)
