"""The Redis or Valkey at 10.0.0.9, its data and its writer: the steps of migrate-from-redis.md."""

import concurrent.futures
import itertools
import os
import random
import shutil
import threading
import time

import marks
import nodes
import resp
from deployment import Server
from scenes import step

PAGE = marks.ROOT / "docs/operating/migrate-from-redis.md"
KEYS = int(os.environ.get("RAM_MIGRATION_KEYS", "2000"))
FUTURE = 4_000_000_000_000  # in ms since 1970
BATCH = 2000
PAUSE_MIN_MS = 1000  # a dump ignores a shorter pause of cluster time, so its clock may lag as much
MASTERS = [Server(f"10.0.0.9:{port}") for port in (7000, 7001, 7002)]
# How to read a key, by the word before its colon. Any other key is a string.
READS = {b"hash": ("HGETALL",), b"list": ("LRANGE", 0, -1), b"set": ("SMEMBERS",),
         b"zset": ("ZRANGE", 0, -1, "WITHSCORES"), b"stream": ("XRANGE", "-", "+")}


def creation_of(number):
    """The command that creates the key of that number. Every other key is a string."""
    match number % 10:
        case 0: return "HSET", f"hash:{number}", "name", f"user {number}", "visits", number
        case 1: return "RPUSH", f"list:{number}", "a", number, "c"
        case 2: return "SADD", f"set:{number}", "a", number
        case 3: return "ZADD", f"zset:{number}", number, "a", -0.5, "b"
        case 4: return "XADD", f"stream:{number}", f"{number}-1", "field", number
        case 5: return "SET", f"session:{number}", number, "PXAT", FUTURE + number
    return "SET", f"string:{number}", f"value {number} " * 5


def in_batches(client, commands):
    commands = iter(commands)
    while batch := list(itertools.islice(commands, BATCH)):
        yield from client.call_all(batch)


def contents(server):
    """For each key, a hash of its value, and its expiry."""
    def reads(key):
        command, *arguments = READS.get(key.partition(b":")[0], ("GET",))
        return (command, key, *arguments), ("PEXPIRETIME", key)

    found, keys, cursor = {}, [], None
    with server.connect() as client:
        while cursor != b"0":
            cursor, page = client.call("SCAN", cursor or 0, "COUNT", BATCH)
            keys += page
        replies = in_batches(client, (command for key in keys for command in reads(key)))
        for key, value, expiry in zip(keys, replies, replies):
            if key.startswith(b"hash:"):
                value = sorted(zip(value[::2], value[1::2]))
            elif key.startswith(b"set:"):
                value.sort()
            found[key] = hash(repr(value)), expiry
    return found


class Source:
    def __init__(self, scene):
        self._scene = scene
        self._server = Server("10.0.0.9:6379")
        self._acknowledged = []
        self._writer = None

    def _fill(self, numbers):
        with self._server.connect() as client:
            for _ in in_batches(client, map(creation_of, numbers)):
                pass

    @step
    def source(self, kind="standalone"):
        """A server with its address, open to other machines, and otherwise its defaults."""
        # tidy: peer: without this or a password, it serves only 127.0.0.1
        command = "redis-server --bind 10.0.0.9 --protected-mode no"
        if kind == "cluster":
            self._start_cluster(command)
            return
        self._scene.terminal.start(f"sh -c 'mkdir source && cd source && exec {command}'")
        nodes.wait_until(self._server.answers, "the source answers")
        self._fill(range(KEYS))

    @step
    def flush_source(self):
        self._server.ask("FLUSHALL")

    @step
    def source_files(self):
        """Copies of dump.rdb and appendonlydir, each with one half of the source's keys."""
        here, first, second = self._scene.directory(), range(KEYS // 2), range(KEYS // 2, KEYS)
        self.flush_source()
        self._fill(first)
        self._server.ask("SAVE")
        shutil.copy(here / "source/dump.rdb", here)
        self.flush_source()
        self._server.ask("CONFIG", "SET", "appendonly", "yes")  # tidy: peer: the block's input
        nodes.wait_until(lambda: b"aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"
                         in self._server.ask("INFO", "persistence"), "the AOF is written")
        self._fill(second)
        self._server.ask("CONFIG", "SET", "appendonly", "no")  # tidy: peer: completes the file
        shutil.copytree(here / "source/appendonlydir", here / "appendonlydir")
        self._fill(first)

    # ---- a Redis Cluster ----

    def _start_cluster(self, command):
        terminal = self._scene.terminal
        for master in MASTERS:
            port = master.address[-4:]
            # tidy: peer: cluster mode is the subject; in the sandbox, peers see another address
            options = f"--port {port} --cluster-enabled yes --cluster-announce-ip 10.0.0.9"
            terminal.start(f"sh -c 'mkdir {port} && cd {port} && exec {command} {options}'")
            nodes.wait_until(master.answers, "the master answers")
        terminal.run("env -u REDISCLI_AUTH redis-cli --cluster-yes --cluster create "
                     + " ".join(master.address for master in MASTERS))
        for master in MASTERS:
            nodes.wait_until(lambda: b"cluster_state:ok" in master.ask("CLUSTER", "INFO"),
                             "the Redis Cluster is up")
            self._fill_master(master, range(KEYS // 2))

    def _fill_master(self, master, numbers):
        with master.connect() as client:
            for number in numbers:
                try:
                    client.call(*creation_of(number))
                except resp.CommandError as error:
                    if not str(error).startswith("MOVED"):
                        raise

    @step
    def three_shards(self):
        """The nodes of a, b and c run. The last two copy a."""
        names = [f"{letter}{number}" for letter in "nbc" for number in (1, 2, 3)]
        self._scene._launch(names)
        self._scene._wait_for(names, serving=False)

    @step
    def other_masters_follow(self):
        terminal = self._scene.terminal
        jobs = [terminal.start(f"ram load --follow redis://{MASTERS[i].address} 10.0.{i}.1:6379")
                for i in (1, 2)]
        for job in jobs:
            terminal.wait_for_output(job, r"\blag \d")
        for master in MASTERS:
            self._fill_master(master, range(KEYS // 2, KEYS))

    @step
    def cluster_migrated(self):
        """Each loader has ended, and each shard has the keys of its master."""
        for job in [job for job in self._scene.terminal.jobs if "--follow" in job.command]:
            self._scene.terminal.wait_for_end(job)
        by_address = {node.address: node for node in self._scene.deployment.nodes()}
        found = [contents(by_address[f"127.0.{i}.1:6379"]) for i in range(3)]
        if found != [contents(master) for master in MASTERS] or sum(map(len, found)) != KEYS:
            raise AssertionError("the shards do not have the keys of the masters")

    # ---- writes during a live migration ----

    @step
    def writes(self):
        """A client writes to the source until the cut-over blocks it."""
        self._writer = concurrent.futures.Future()

        def write():
            try:
                self._write()
            except Exception as error:  # the session's thread judges it
                self._writer.set_result(error)
        threading.Thread(target=write, daemon=True).start()

    def _write(self):
        draw, pace = random.Random(1), threading.Event()
        with self._server.connect() as client:
            for number in itertools.count():
                client.call("RPUSH", "list:acknowledged", number)
                self._acknowledged.append(b"%d" % number)
                old = 10 * draw.randrange(KEYS // 10)
                client.call(*draw.choice([("HINCRBY", f"hash:{old}", "visits", 1),
                                          ("LPOP", f"list:{old + 1}"),
                                          ("APPEND", f"session:{old + 5}", "+"),
                                          ("DEL", f"string:{old + 6}"),
                                          ("SET", f"new:{number}", number)]))
                pace.wait(0.004)  # up to 500 writes a second

    def _wait_for_a_write(self):
        count = len(self._acknowledged)
        nodes.wait_until(lambda: len(self._acknowledged) > count or self._writer.done(),
                         "the source acknowledges a write")
        if self._writer.done():
            raise AssertionError(f"the source refuses writes: {self._writer.result()!r}")

    @step
    def following(self):
        """The page's loader runs."""
        self._scene.type(marks.fenced(PAGE, "--follow redis://10.0.0.9:6379").strip())
        self.follows()

    @step
    def follows(self):
        """A new write of the source becomes readable in ram."""
        self._wait_for_a_write()
        count = len(self._acknowledged)
        nodes.wait_until(lambda: self._scene.deployment.call("LLEN", "list:acknowledged") >= count,
                         "ram has the source's latest write")

    @step
    def both_take_writes(self):
        self._wait_for_a_write()
        self._scene.deployment.call("SET", "after", "1")

    @step
    def migrated(self):
        """The source refuses writes. ram has each acknowledged write once, and takes writes."""
        refusal = self._writer.result(nodes.PATIENCE)
        if not isinstance(refusal, resp.CommandError) or not str(refusal).startswith("NOREPLICAS"):
            raise AssertionError(f"the writer ended with {refusal!r}, not with NOREPLICAS")
        found = self._scene.deployment.call("LRANGE", "list:acknowledged", 0, -1)
        if found != self._acknowledged:
            raise AssertionError(f"ram has {len(found)} writes, which are not the "
                                 f"{len(self._acknowledged)} that were acknowledged")
        self.same_data()
        print(f"{self._server.ask('DBSIZE'):,} keys are equal; {len(found):,} checked writes")
        self._scene.deployment.call("SET", "after", "1")

    @step
    def dumped_back(self):
        """As `same_data`. But an election or a stall pauses cluster time, and a dump then has later
        expiry times (docs/formats/dump.md)."""
        self.same_data(is_from_dump=True)

    def _is_extended_by_a_pause(self, key, requested, dumped):
        """PTTL counts in cluster time, so it shows when the key will really expire."""
        left = self._scene.deployment.call("PTTL", key)
        return requested + PAUSE_MIN_MS < dumped <= 1000 * time.time() + left + PAUSE_MIN_MS

    @step
    def same_data(self, is_from_dump=False):
        """ram has the keys of the source, and besides them only its seeds."""
        expected, found = contents(self._server), {}
        for cluster in self._scene.deployment.clusters():
            found |= contents(cluster[0])
        for seed in self._scene.deployment.seeds:
            del found[seed.encode()]
        if len(expected) < 0.9 * KEYS:
            raise AssertionError(f"the source has only {len(expected)} keys")
        for key, (value, expiry) in found.items():
            _, dumped = expected.get(key, (value, expiry))
            if (is_from_dump and 0 < expiry < dumped
                    and self._is_extended_by_a_pause(key, expiry, dumped)):
                found[key] = value, dumped
        if found != expected:
            different = sorted({key for key, _ in found.items() ^ expected.items()})
            raise AssertionError(f"{len(different)} keys differ, such as {different[:5]}")
