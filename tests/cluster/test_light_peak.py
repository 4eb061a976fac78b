"""A full node that has 1.4 times --max-memory plus 64 MiB stays within that, whatever it does.

Each class is a kind of cluster, and each test something that it goes through. RAM_LIGHT_MIB is the
limit. The output has a line with the peak of each role:

    RAM_LIGHT_MIB=128 test_light_peak.py Strings.test_snapshot Durable 2>&1 | grep ^peak
"""

import contextlib
import itertools
import os
import select
import subprocess
import unittest

import light
import nodes
import resp
from light import MIB
from shards import address_of

LIMIT = int(os.environ.get("RAM_LIGHT_MIB", "64")) * MIB


class Case(unittest.TestCase):
    OPTIONS = {}  # of the testbed

    def make_data(self):
        return light.strings(100)

    def setUp(self):
        self.bed = self.enterContext(light.Testbed(LIMIT, nodes.least_room(LIMIT), **self.OPTIONS))
        self.data = self.make_data()

    def fill(self, cluster=None):
        self.cluster = cluster or self.bed.cluster(3)
        self.leader = nodes.leader_of(self.cluster)
        self.follower = next(node for node in self.cluster if node is not self.leader)
        self.others = [node for node in self.cluster if node is not self.follower]
        self.numbers = self.write_all()
        self.assertGreater(self.leader.info("memory")["used_memory"], LIMIT - 2 * MIB)

    def write_all(self):
        return self.bed.fill(self.leader, self.data)

    def writes(self):
        return light.Writes(self.bed, self.leader, self.data, self.numbers)

    def check_peaks(self, **roles):
        light.check_peaks(self.id().partition(".")[2], roles, LIMIT)

    def check_copies_and_peaks(self, **roles):
        for node in self.cluster:
            node.wait_ok()
        nodes.wait_equal_digests(self.cluster)
        self.check_peaks(**roles)

    def dump(self, after_each_mib=lambda: None):
        """The exit code, the size and the error output."""
        size = 0
        with subprocess.Popen([nodes.BINARY, "dump", address_of(self.follower)],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env=nodes.ENVIRONMENT) as dump:
            try:
                while part := dump.stdout.read(MIB):
                    size += len(part)
                    after_each_mib()
                return dump.wait(nodes.PATIENCE), size, dump.stderr.read()
            finally:
                dump.kill()

    def check_dumps(self):
        """Writes at full speed may make a dump fail. Writes of a sixteenth of its size must not."""
        self.fill()
        with self.writes():
            self.dump()
        numbers, owed = itertools.cycle(self.numbers), 0

        def write_a_sixteenth():
            nonlocal owed
            count, owed = divmod(owed + MIB // 16, len(self.data(0)))
            self.bed.write(self.leader, self.data, itertools.islice(numbers, count),
                           if_full="go on")
        self.follower.wait_ok()
        nodes.wait_equal_digests(self.cluster)
        code, size, error = self.dump(write_a_sixteenth)
        self.assertEqual(code, 0, f"{error}\n{light.describe(self.follower)}")
        self.assertGreater(size, LIMIT // 2)
        self.check_copies_and_peaks(dumped=[self.follower], others=self.others)


class Full:
    def test_snapshot(self):
        self.fill()
        self.bed.leave_behind(self.follower, self.others)
        with self.writes():
            light.resume_with_snapshot(self.follower)
        self.check_copies_and_peaks(receiver=[self.follower], source=self.others)

    def test_return_of_a_removed_member(self):
        self.fill()
        self.follower.pause()
        nodes.wait_until(
            lambda: nodes.run("evict", self.follower.name, address_of(self.leader))[0] == 0,
            "the paused member is removed")
        with self.writes():
            light.resume_with_snapshot(self.follower)
        self.check_copies_and_peaks(receiver=[self.follower], source=self.others)

    def test_save_and_restart(self):
        self.fill()
        with self.writes():
            if self.OPTIONS.get("disks"):
                for node in self.cluster:
                    with resp.Client(node.client_port, nodes.PATIENCE) as client:
                        self.assertEqual(client.call("SAVE"), b"OK")
                self.check_peaks(save=self.cluster)
            self.follower.kill()
            self.follower.start().wait_ok()
        self.check_copies_and_peaks(restarted=[self.follower], others=self.others)

    def test_dump(self):
        self.check_dumps()

    def test_split(self):
        self.fill(self.bed.start("a")["a"])
        with self.writes() as writes:
            children = self.bed.add_shard("b", parent="a")

            def has_split():
                """Follows the command's advice. Writers wait only briefly for the copies."""
                brief = ("--timeout", "5s")  # tidy: timing: to read what it waits for
                code, _, error = self.bed.run("split", "b", *brief, at=self.leader)
                if "waits for fewer writes" in error:
                    writes.reduce()
                self.assertTrue(code == 0 or "timed out after 5s" in error, error)
                return code == 0
            nodes.wait_until(has_split, "the shard has split")
            self.bed.wait_ok()
        self.assertGreater(children[0].ask("DBSIZE"), 0)
        self.check_copies_and_peaks(split=self.cluster, new_shard=children)

    def test_unread_replies(self):
        self.fill()
        with contextlib.ExitStack() as crowd:
            for _, node in itertools.product(range(2 * LIMIT // MIB), (self.leader, self.follower)):
                client = crowd.enter_context(self.bed.open(node))
                client.sendall(b"GET large\r\n" * 16)
                replied = select.poll()
                replied.register(client, select.POLLIN)
                self.assertTrue(replied.poll(1_000 * nodes.PATIENCE), f"{node.name} is silent")
                if node is self.follower:  # so that the replies do not share one value
                    self.bed.overwrite_large(self.leader, 1)
            self.bed.write(self.leader, self.data, self.numbers[::8], if_full="go on")
        self.check_copies_and_peaks(unread=self.cluster)


class Strings(Full, Case):
    pass


class Durable(Full, Case):
    OPTIONS = {"disks": True}


class Tls(Full, Case):
    OPTIONS = {"tls": True}


class Large(Full, Case):
    def make_data(self):
        return light.strings(light.LARGE_BYTES)


class Collections(Full, Case):
    def make_data(self):
        return light.collections()


class Everything(Collections):
    OPTIONS = {"disks": True, "tls": True}


class Cache(Case):
    OPTIONS = {"flags": ("--when-full", "evict-oldest")}
    SIZES = (1_000, 12_000, 400, 16_400, 70_000, 3_000, light.LARGE_BYTES, 600)

    def make_data(self):
        return light.strings(1_000)

    def write_all(self):
        """Later writes are of other keys, so each evicts one."""
        count = LIMIT // 1_000
        self.bed.write(self.leader, self.data, range(count))
        return range(count, 4 * count)

    def test_dump(self):
        self.check_dumps()

    def test_changing_sizes(self):
        self.fill()
        # Each size replaces about all of the data, in an order that leaves holes everywhere.
        numbers = (number * 7_919 % (LIMIT // 500) for number in itertools.count())
        for size in self.SIZES:
            self.bed.write(self.leader, light.strings(size),
                           itertools.islice(numbers, LIMIT * 7 // 8 // size))
        self.assertGreater(sum(node.status()["evicted_keys"] for node in self.cluster), 0)
        self.check_copies_and_peaks(cache=self.cluster)


class DurableCache(Cache):
    OPTIONS = {**Cache.OPTIONS, "disks": True}


if __name__ == "__main__":
    unittest.main(verbosity=2)
