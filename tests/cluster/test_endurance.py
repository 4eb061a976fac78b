"""A default durable cluster stays within the memory that `ram serve` asks for, and leaks nothing.

Each round writes strings of drifting sizes and collections of every type, with TTLs. It also has
scripts, refused large transactions, reconnecting clients and a dump. In every other round a node
is dead. The first node is never killed, so that a leak adds up.

Without --minutes it runs a few rounds at full speed. That is too short for memory and disk use to
level off, so of those it checks only the bounds.

Each node is told that its machine has just that memory, and its peak is watched. If RAM_CGROUP
names a memory cgroup that is delegated to you, a group below it also enforces the cap. The
refused transactions are then left out, because their unfinished results come on top of it.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import subprocess
import time
import unittest

import nodes
import resp

MIB = 1 << 20
SHORT_ROUNDS = 6
LEVELLING_ROUNDS = 72  # in a third of them, each node has every role
SURVIVING_ROUNDS = 10  # of the strings that a round does not delete
CPU_SHARE = 0.2  # of one core, for the nodes and clients of a long run together
# How much a figure's p10 may grow after the warm-up: a factor, and an amount beside it. A leak
# raises it, and the peaks of large transactions do not. Threads start with their first job.
GROWTH = {"resident MiB": (1.15, 32), "disk MiB": (1.25, 64),
          "descriptors": (1, 16), "threads": (1, 18)}
SCRIPT = """for i = 1, 100 do
  redis.call('SET', 'scripted:' .. i, string.rep('s', ARGV[1]), 'PX', 5000)
end return %d"""


def strings(number, total_bytes):
    """Batches that leave one key of twenty, so that sparse memory of many sizes would remain."""
    size = 10_000 if number % 7 == 6 else 1_000 + 100 * (number % 11)
    keys = [f"{number % SURVIVING_ROUNDS}:{each}" for each in range(total_bytes // 1_000)]
    value = b"v" * size
    for at in range(0, len(keys), 5_000):
        yield [("DEL", *keys[at:at + 5_000:20])]
    del keys[total_bytes // size:]
    step = 20 * (MIB // (20 * (size + 30)))  # a request has at most 1 MiB
    batches = [keys[at:at + step] for at in range(0, len(keys), step)]
    for batch in batches:
        yield [("MSET", *(word for key in batch for word in (key, value)))]
    for batch in batches:
        yield [("DEL", *(key for at, key in enumerate(batch) if at % 20)),
               *(("EXPIRE", key, 1_000) for key in batch[::40])]


def collections_of_every_type(number):
    padding = "e" * (10 + 37 * (number % 9))
    for size in 5, 50, 500:
        name = f"{size}:{number % 4}"
        elements = [f"{each}{padding}" for each in range(size)]
        pairs = [word for pair in enumerate(elements) for word in pair]
        keys = [kind + name for kind in ("hash", "set", "zset", "list", "stream", "hll", "bits")]
        hash_key, set_key, zset, list_key, stream, hll, bits = keys
        yield [("MULTI",), ("DEL", *keys), ("HSET", hash_key, *pairs),
               ("HPEXPIRE", hash_key, 2_000, "FIELDS", 2, 0, 1), ("SADD", set_key, *elements),
               ("ZADD", zset, *pairs), ("RPUSH", list_key, *elements), ("PFADD", hll, *elements),
               *(("XADD", stream, "*", "field", element) for element in elements),
               ("XGROUP", "CREATE", stream, "group", 0),
               ("XREADGROUP", "GROUP", "group", "worker", "COUNT", 3, "STREAMS", stream, ">"),
               ("SETBIT", bits, 1_000 * size, 1), ("LPOP", list_key, size // 2),
               ("RAM.IN", "ordered", "SET", name, padding),
               *(("EXPIRE", key, 30) for key in keys), ("EXEC",)]


class Run:
    def __init__(self, all_nodes, limit, place):
        self.limit = limit
        self.directory = all_nodes.directory
        ports = nodes.free_ports(6)
        join = [f"127.0.0.1:{port}" for port in ports[3:]]
        self.cluster = [
            all_nodes.add(f"n{at + 1}", ports[at], ports[3 + at], join,
                          ("--data-dir", str(self.directory / f"n{at + 1}"),
                           "--max-memory", f"{limit // MIB}MiB"), place).start()
            for at in range(3)]
        self.dead = None
        self.events = collections.Counter()
        self.peaks = collections.Counter()  # resident bytes, by node
        self.samples = collections.defaultdict(list)  # by node and figure; one for each round

    def alive(self):
        return [node for node in self.cluster if node is not self.dead]

    def until(self, holds, what):
        """Repeats `holds` through elections and stalls. A node that has died fails the test."""
        def attempt():
            for node in self.alive():
                assert node.runs(), f"{node.name} has ended with {node.process.returncode}"
            try:
                return holds()
            except (resp.NotApplied, resp.Unknown) as error:
                self.events[f"retries after {str(error).split()[0]}"] += 1
                return False
        nodes.wait_until(attempt, what, patience=3 * nodes.PATIENCE)

    def write(self, batches):
        """Each batch has a connection of its own, and can be repeated."""
        for node, commands in zip(itertools.cycle(self.alive()), batches):
            def send(node=node, commands=commands):
                with node.connect() as client:
                    return client.call_all(commands)
            self.until(send, f"{node.name} takes {commands[0][0]}")

    def prepare(self):
        # For the refused transactions: a quarter of the limit, in elements of 10 kB.
        count = self.limit // 4 // 10_000
        self.write([[("DEL", "large")]])
        for pushed in range(0, count, 100):
            self.write([[("RPUSH", "large", *[b"v" * 10_000] * 100),
                         ("LTRIM", "large", 0, pushed + 99)]])
        with contextlib.suppress(resp.CommandError):  # a retry may find the table
            self.write([[("RAM.CREATE", "ordered", "ORDERED")]])

    def refuse_large_transactions(self, node):
        def is_refused(commands):
            try:
                with node.connect() as client:
                    client.call_all(commands)
            except resp.NotApplied as error:
                if str(error).startswith("OOM"):
                    return True
                raise
            except resp.CommandError as error:
                if "(script-timeout)" in str(error):
                    return True
                raise
            raise AssertionError("a transaction has stored three times the limit")
        block = [("MULTI",), *(("COPY", "large", f"copy:{each}") for each in range(12)), ("EXEC",)]
        script = [("EVAL", "for i = 1, 12 do redis.call('COPY', 'large', 'copy:' .. i) end", 0)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda commands: self.until(lambda: is_refused(commands), "a refusal"),
                          (block, block, script)))
        self.events["refused transactions"] += 3

    def wait_for_the_room(self):
        """After unfinished results, which come on top of it. The peaks then start anew."""
        for node in self.cluster:
            peak = node.memory("VmHWM")
            assert peak < nodes.ample_room(self.limit), f"{node.name} took {peak // MIB} MiB"
            self.until(lambda node=node: node.memory("VmRSS") < 1.2 * self.limit + 56 * MIB,
                       f"{node.name} is back at the size of a full node at rest")
            pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")

    def abandon_connections(self):
        for node, words in itertools.product(self.alive(), (
                ("BLPOP", "nothing", 0), ("SUBSCRIBE", "news"), ("WATCH", "large"), ("MULTI",),
                ("RAM.WATCH", "large"), ("LRANGE", "large", 0, 99))):
            for _ in range(4):
                with contextlib.suppress(resp.NotApplied, resp.Unknown), node.connect() as client:
                    client.send(*words)
            self.until(lambda node=node: node.ask("PING"), f"{node.name} answers")

    def dump(self, node):
        def has_dumped():
            with contextlib.suppress(subprocess.TimeoutExpired):
                return nodes.run("dump", f"127.0.0.1:{node.client_port}", "--output",
                                 str(self.directory / "dump"), timeout=nodes.PATIENCE)[0] == 0
        self.until(has_dumped, f"a dump of {node.name}")
        self.events["dumps"] += 1

    def round(self, number, pace):
        if number % 2 == 1:
            self.dead = self.cluster[1 + number // 2 % 2]
            self.dead.kill()
            self.events["killed nodes"] += 1
        node = self.alive()[number // 2 % len(self.alive())]
        # The larger rounds overrun the log, so the dead node then needs a snapshot.
        for _ in range(3 if number % 8 == 3 else 1):
            self.write(strings(number, self.limit // 4))
            pace()
        self.write(collections_of_every_type(number))
        self.write([("EVAL", SCRIPT % (10 * number + each), 0, 50 * each)] for each in range(10))
        self.abandon_connections()
        if dead := self.dead:
            self.dead = None
            dead.start()
        self.dump(node)
        for each in self.cluster:
            self.until(each.is_ok, f"{each.name} is ok")
            self.peaks[each.name] = max(self.peaks[each.name], each.memory("VmHWM"))
        pace()
        if not os.environ.get("RAM_CGROUP"):
            self.refuse_large_transactions(node)
            self.wait_for_the_room()
        pace()
        for each in self.cluster:
            self.sample(each, number)

    def sample(self, node, number):
        process = pathlib.Path(f"/proc/{node.process.pid}")
        disk = 0
        for path in (self.directory / node.name).iterdir():
            with contextlib.suppress(FileNotFoundError):
                disk += 512 * path.stat().st_blocks
        for figure, value in (("resident MiB", node.memory("VmRSS") // MIB),
                              ("disk MiB", disk // MIB),
                              ("descriptors", len(os.listdir(process / "fd"))),
                              ("threads", len(os.listdir(process / "task")))):
            self.samples[node.name, figure].append(value)

    def cpu_seconds(self):
        """Of this process, its children that have ended, and the nodes."""
        ticks = 0
        for node in self.alive():
            stat = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text("ascii")
            ticks += sum(map(int, stat.rpartition(")")[2].split()[11:13]))
        return sum(os.times()[:4]) + ticks / os.sysconf("SC_CLK_TCK")


def failures_of(run, cap, has_levelled):
    """Prints the figures. The first third of the rounds is the warm-up."""
    print("p10 in each third of the rounds, and the highest sample:")
    for (name, figure), values in sorted(run.samples.items(), key=lambda item: item[0][::-1]):
        third = len(values) // 3
        first, middle, last = (sorted(part)[len(part) // 10]
                               for part in (values[:third], values[third:-third], values[-third:]))
        print(f"  {figure:12} {name} {first:7} {middle:7} {last:7} {max(values):7}")
        if figure == "disk MiB" and max(values) > 5 * run.limit // MIB + 200:  # as the manual says
            yield f"the directory of {name} took {max(values)} MiB"
        factor, amount = GROWTH[figure]
        if (has_levelled or not figure.endswith("MiB")) and last > factor * middle + amount:
            yield f"{figure} of {name} grew from {middle} to {last} after the warm-up"
    for name, peak in run.peaks.items():
        print(f"peak of {name}: {peak // MIB} MiB of {cap // MIB}")
        if peak >= cap:
            yield f"{name} has reached the cap"


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=0, help="run this long, at a low load")
    options = parser.parse_args()
    limit = (128 if options.minutes else 48) * MIB
    cap = nodes.least_room(limit)
    began = time.monotonic()
    with nodes.Nodes() as all_nodes:
        run = Run(all_nodes, limit, nodes.Room(cap))

        def pace():
            if options.minutes:
                time.sleep(max(0, began + run.cpu_seconds() / CPU_SHARE - time.monotonic()))
        run.prepare()
        rounds = 0
        least = LEVELLING_ROUNDS if options.minutes >= 60 else SHORT_ROUNDS
        while rounds < least or time.monotonic() < began + 60 * options.minutes:
            run.round(rounds, pace)
            rounds += 1
            if options.minutes and rounds % 10 == 0:
                print(f"round {rounds}, n1:", {figure: run.samples["n1", figure][-1]
                                               for figure in GROWTH}, flush=True)
        run.until(lambda: nodes.wait_equal_digests(run.cluster), "equal digests")
        print(f"--max-memory {limit // MIB}MiB: {rounds} rounds in {time.monotonic() - began:.0f} "
              f"s and {run.cpu_seconds():.0f} s of CPU; {dict(run.events)}")
        failures = list(failures_of(run, cap, has_levelled=rounds >= LEVELLING_ROUNDS))
        if rounds < LEVELLING_ROUNDS:
            print("too few rounds to check that memory and disk use are flat")
        assert not failures, "; ".join(failures)


if __name__ == "__main__":
    try:
        main()
    except unittest.SkipTest as why:
        print(f"SKIPPED: {why}")
