"""Generated crowds (crowds.py) at nodes of the advised size.

RAM_CROWDS names the seeds, as `7,9` or `1-100`. RAM_CROWD_MIB is the nodes' --max-memory.
RAM_CROWD_COMMANDS limits EveryCommand to some, as `zunion,copy`."""

import contextlib
import dataclasses
import itertools
import multiprocessing
import os
import pathlib
import random
import sys
import time
import unittest

import crowds
import drawn_commands
import light
import nodes
from light import MIB

LIMIT = int(os.environ.get("RAM_CROWD_MIB", 128)) * MIB
ROOM = nodes.least_room(LIMIT)
LISTENING = "0A"
FILLER_BYTES = 20_000


def setUpModule():
    global TABLE
    bed = unittest.enterModuleContext(light.Testbed())
    TABLE = drawn_commands.CommandTable(unittest.enterModuleContext(bed.open(*bed.cluster(1))))


def seeds(default):
    for part in os.environ.get("RAM_CROWDS", default).split(","):
        first, _, last = part.partition("-")
        yield from range(int(first), int(last or first) + 1)


@dataclasses.dataclass
class Setting:
    is_full: bool = True
    has_tls: bool = False
    io_threads: int = 0  # 0: the default
    has_disk: bool = False
    role: str = "single"

    @classmethod
    def of(cls, seed):
        chance = random.Random(f"setting {seed}")
        role = chance.choice(["single"] * 16 + ["follower"] * 3 + ["sender of a snapshot"])
        return cls(is_full=chance.random() < 0.7 or role == "sender of a snapshot",
                   has_tls=chance.random() < 0.2, io_threads=4 * (chance.random() < 0.25),
                   has_disk=chance.random() < 0.15, role=role)

    def __str__(self):
        words = ["full" if self.is_full else "empty", self.role, "TLS" * self.has_tls,
                 "4 I/O threads" * bool(self.io_threads), "disk" * self.has_disk]
        return ", ".join(filter(None, words))


def socket_bytes(ports):
    """Both queues of the sockets at these local ports, also of closed ones."""
    ends = tuple(f":{port:04X}" for port in ports)
    rows = (line.split(None, 5) for line in pathlib.Path("/proc/net/tcp").read_text().splitlines())
    return sum(int(queue, 16) for row in rows if row[1].endswith(ends) and row[3] != LISTENING
               for queue in row[4].split(":"))


@contextlib.contextmanager
def peak_of(node, ports):
    """Samples the process plus its sockets, in a process that the crowd's loop cannot delay."""
    peak = multiprocessing.Value("q", 0, lock=False)

    def sample():
        while True:
            sockets = socket_bytes(ports)
            peak.value = max(peak.value, sockets + node.memory("VmRSS"), node.memory("VmHWM"))
            time.sleep(0.05)  # paces the samples

    sampler = multiprocessing.get_context("fork").Process(target=sample)
    sampler.start()
    try:
        yield peak
    finally:
        sampler.kill()
        sampler.join()
        # A short crowd can end between two samples.
        peak.value = max(peak.value, node.memory("VmHWM") if node.runs() else 0)


def fill(bed, node):
    request = light.encoded(b"SET", b"key:%012d", b"f" * FILLER_BYTES, b"EX", b"3600")
    bed.write(node, lambda number: request % number, range(LIMIT // FILLER_BYTES))


class Election(Exception):
    """Commands may fail during an election, which a stall of the machine can cause."""


def room_for(crowd, setting):
    """The sizing rule. On an empty node, a large heap must fit into the memory for the data."""
    return ROOM + crowd.further_room(setting.has_tls) + crowd.room_for_heaps() * setting.is_full


def play(crowd, setting):
    """Returns the peak of the node's memory, and the slowest command of another client."""
    flags = ["--when-full", "volatile-lru"]
    if setting.io_threads:
        flags += ["--io-threads", str(setting.io_threads)]
    room = room_for(crowd, setting)
    with light.Testbed(LIMIT, room, flags, disks=setting.has_disk, tls=setting.has_tls) as bed:
        cluster = bed.cluster(1 if setting.role == "single" else 3)
        leader = nodes.leader_of(cluster)
        others = [node for node in cluster if node is not leader]
        node = others[0] if setting.role == "follower" else leader
        crowds.prepare(crowd, lambda: bed.open(leader))
        if setting.is_full:
            fill(bed, leader)
        receiver = others[1] if setting.role == "sender of a snapshot" else None
        if receiver:
            bed.leave_behind(receiver, [leader, others[0]])
        term = node.status().get("term")
        with peak_of(node, bed.ports_of(node)) as peak:
            try:
                slowest = crowds.run(crowd, lambda: bed.open(node),
                                     on_start=receiver.resume if receiver else lambda: None)
            except crowds.Failure as failure:
                if others and node.status().get("term") != term:
                    raise Election(failure) from None
                raise crowds.Failure(f"{failure}; the peak was {light.mib(peak.value)}") from None
        if receiver:
            nodes.wait_until(lambda: receiver.is_ok() and light.snapshots_at(receiver),
                             "the receiver has its snapshot")
        nodes.wait_until(lambda: node.info("clients")["connected_clients"] == 1, "all have gone")
        assert node.info("clients").get("clients_waiting_for_memory", 0) == 0
        return peak.value, slowest


class Case(unittest.TestCase):
    def check(self, name, crowd, setting):
        print(f"\n{name} ({setting}): {crowd.description}", file=sys.stderr)
        began = time.monotonic()
        for repeats_left in (2, 1, 0):
            try:
                peak, slowest = play(crowd, setting)
                break
            except Election as election:
                self.assertTrue(repeats_left, election)
                print(f"repeated after an election: {election}", file=sys.stderr)
        room = room_for(crowd, setting)
        print(f"{name}: peak {light.mib(peak)} of {light.mib(room)}, slowest small command "
              f"{slowest:.2f} s, {time.monotonic() - began:.0f} s", file=sys.stderr)
        # A sanitizer has its own allocator, and is many times slower.
        if not nodes.sanitizer():
            self.assertLessEqual(peak, room)
            self.assertLess(slowest, crowds.PROBE_SECONDS_MAX)


class Generated(Case):
    def test_seeds(self):
        # Seed 20 has TLS senders that the node pauses often, and subscribers that do not read.
        for seed in seeds("1,2,20"):
            with self.subTest(f"RAM_CROWDS={seed}"):
                self.check(f"seed {seed}", crowds.generate(seed), Setting.of(seed))


class Drawn(Case):
    def test_every_command_has_a_request_that_the_server_accepts(self):
        self.assertLessEqual({"zunion", "hgetex", "xinfo|stream", "eval"}, set(TABLE.names))
        for name in TABLE.names:
            TABLE.draw(random.Random(name), name)

    def test_seeds(self):
        for seed in seeds("4,12"):
            with self.subTest(f"RAM_CROWDS={seed}"):
                self.check(f"seed {seed}", crowds.generate(seed, TABLE), Setting.of(seed))


class EveryCommand(Case):
    def test_a_crowd_of_each_command(self):
        names = os.environ.get("RAM_CROWD_COMMANDS", ",".join(TABLE.names)).split(",")
        for seed, name in itertools.product(seeds("1"), names):
            with self.subTest(f"RAM_CROWDS={seed} RAM_CROWD_COMMANDS={name}"):
                self.check(f"{name} {seed}", crowds.of_one_command(seed, TABLE, name), Setting())


class Reported(Case):
    def test_writers_that_warm_a_full_cache(self):
        self.check("writers", crowds.pipelining_writers(100), Setting())

    def test_subscribers_that_share_short_messages(self):
        self.check("subscribers", crowds.flooded_subscribers(1_000, 4, 5_000), Setting())

    def test_readers_of_one_large_value(self):
        crowd = crowds.Crowd("150 readers of 1 MB", [crowds.gets(1_000_000, 1)] * 150, seconds=0.5)
        self.check("readers", crowd, Setting(is_full=False))


class Parked(Case):
    def check_parked(self, *arguments, **options):
        self.check("parked", crowds.only_parked(crowds.Parked(*arguments, **options)), Setting())

    def test_workers_that_block_behind_a_write(self):
        self.check_parked("BRPOP", 4_000, 10, 28_000, is_advised=False)

    def test_more_awaited_keys_than_fit(self):
        for kind in ("BRPOP", "XREAD"):
            self.check_parked(kind, 1_000, 300, is_advised=False)

    def test_more_watched_keys_than_fit(self):
        self.check_parked("WATCH", 200, 2_000, is_advised=False)

    def test_each_kind_in_the_advised_room(self):
        for kind in sorted(set(crowds.PARKED_KINDS)):
            with self.subTest(kind):
                has_one_key = kind in ("RAM.CHANGES", "WAIT")
                self.check_parked(kind, *((4_000, 1) if has_one_key else (1_000, 300)), 28_000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
