"""Three shards beside a real Valkey Cluster of three masters: migrations, and equal replies."""

import collections
import concurrent.futures
import itertools
import json
import pathlib
import re
import threading
import unittest

import newer_servers
import redis_files
import support
import test_follow
from support import Raw, nodes
from test_follow import run

import shards

NAMES = ("a", "b", "c")
RANGES = ((0, 5460), (5461, 10922), (10923, 16383))  # as valkey-cli assigns them
TAGS = ["{%s}" % shards.key_between(*each) for each in RANGES]
LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"
RIGHTS = ("~* +@read +@write +@transaction +select +ram.import +ram.members +ram.status "
          "+ram.tables +cluster|nodes +ram.shard|crossslot")


def keys_between(first, last):
    return (key for key in (f"key{i}" for i in itertools.count())
            if first <= shards.slot_of(key) <= last)


def contents(port):
    with redis_files.connect(port, 0) as client:
        ask = client.execute_command
        return {key: (redis_files.value_of(client, key, has_counters=False),
                      ask("PEXPIRETIME", key)) for key in ask("KEYS", "*")}


class Case(test_follow.Case):
    size = 1
    keeps_valkey_timing = False

    def setUp(self):
        super().setUp()
        self.cli = str(pathlib.Path(newer_servers.required("valkey9")).with_name("valkey-cli"))
        self.masters = [self.start_cluster_node() for _ in NAMES]
        support.run(self.cli, "--cluster", "create", "--cluster-yes",
                    *(f"127.0.0.1:{port}" for port in self.masters))
        self.deployment = self.enterContext(shards.Deployment(self.size)).start("a")
        for name, (first, _) in (("c", RANGES[2]), ("b", RANGES[1])):
            self.deployment.add_shard(name, parent="a")
            self.deployment.split(name, "--at", first)
        self.deployment.wait_ok()
        for port in self.masters:
            nodes.wait_until(lambda: b"cluster_state:ok" in self.ask(port, "CLUSTER", "INFO"),
                             "the Valkey Cluster is up")

    def start_cluster_node(self):
        # tidy: peer: cluster mode is the subject, and the default bus port may be taken
        return self.start_server("--cluster-enabled", "yes",
                                 "--cluster-port", nodes.free_ports(1)[0], name="valkey9")

    def ask(self, port, *words):
        with Raw(port) as raw:
            return raw.ask(*words)

    def shorten(self, port, setting, value):
        if not self.keeps_valkey_timing:
            # tidy: peer: saves up to 20 s; the long form of the test keeps the defaults
            self.assertEqual(self.ask(port, "CONFIG", "SET", setting, value), b"+OK\r\n")

    def pair(self, master, shard=None):
        """The next commands are about that master, and its shard or another."""
        self.source = self.masters[master]
        self.url = f"redis://127.0.0.1:{self.source}"
        self.use(next(node for node in self.deployment[shard or NAMES[master]] if node.runs()))

    def call(self, *words):
        """At the shard. It is repeated after an election, so it must be idempotent."""
        def answer():
            try:
                return [self.node.ask(*words)]
            except (nodes.resp.NotApplied, nodes.resp.Unknown):
                return None
        return nodes.wait_until(answer, f"{words[0]} is answered")[0]

    def start_loader(self, *flags):
        self.follow(*flags)
        return self.loader

    def wait_for_end(self, loader, code):
        self.assertEqual(loader.wait(nodes.PATIENCE), code, self.log.read_text())
        return self.log.read_text()


class UnderWrites(Case):
    def write_until_fenced(self, master, acknowledged, stop):
        """Appends each acknowledged number to the list, and returns the first error."""
        keys = list(itertools.islice(keys_between(*RANGES[master]), 300))
        tag = TAGS[master]
        with Raw(self.masters[master]) as raw:
            for number in itertools.count():
                key = keys[number % len(keys)]
                for words in (("INCR", key), ("HSET", f"{{{key}}}hash", number % 7, number),
                              ("PEXPIRE", key, 10 ** 9), ("DEL", keys[number * 7 % len(keys)]),
                              ("MULTI",), ("RPUSH", f"{tag}log", number), ("INCR", f"{tag}count")):
                    raw.ask(*words)
                reply = raw.ask("EXEC")
                if reply.startswith(b"-"):
                    return raw.ask("SET", key, "late")
                acknowledged.append(b"%d" % number)
                if stop.wait(0.02):  # the wait only limits the rate
                    return b""

    def let_writes_arrive(self, master, acknowledged):
        self.pair(master)
        wanted = len(acknowledged) + 20
        try:
            nodes.wait_until(lambda: self.call("LLEN", f"{TAGS[master]}log") >= wanted,
                             "new writes of the master are in its shard")
        except AssertionError as error:
            self.fail(f"{error}; the loaders say:\n{self.log.read_text()}")

    def disturb(self):
        """For a subclass, while all loaders run."""

    def test_three_masters_move_into_three_shards(self):
        password = self.directory / "password"
        password.touch(0o600)
        password.write_text("secret\n")
        flags = ("--user", "loader", "--password-file", str(password))
        stop, acknowledged = threading.Event(), [[], [], []]
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(3))
        self.addCleanup(stop.set)
        writers, loaders = [], []
        for master in range(3):
            self.pair(master)
            self.ask(self.source, "FUNCTION", "LOAD", LIBRARY)
            self.call("ACL", "SETUSER", "loader", "on", ">secret", *RIGHTS.split())
            writers.append(pool.submit(self.write_until_fenced, master, acknowledged[master], stop))
            loaders.append(self.start_loader(*flags))
        for master in range(3):
            self.let_writes_arrive(master, acknowledged[master])
            self.assertIn("following", nodes.run("status", self.address)[1])
            with self.assertRaisesRegex(nodes.resp.CommandError, "^READONLY"):
                self.call("SET", TAGS[master], 1)

        loaders[2].kill()
        loaders[2].wait()
        loaders[2] = self.start_loader(*flags)
        # Until it has connected, the loader knows only the address that it was given.
        self.let_writes_arrive(2, acknowledged[2])
        self.disturb()
        for master in range(3):
            self.let_writes_arrive(master, acknowledged[master])
            self.assertIn("when all masters are cut over", self.load("--cut-over", *flags))
            self.wait_for_end(loaders[master], 0)
            self.assertRegex(writers[master].result(nodes.PATIENCE), b"^-NOREPLICAS")
            self.assertEqual(self.call("LRANGE", f"{TAGS[master]}log", 0, -1), acknowledged[master])
            self.assertEqual(int(self.call("GET", f"{TAGS[master]}count")),
                             len(acknowledged[master]))
            self.assertEqual(*nodes.without_election(
                self.deployment[NAMES[master]],
                lambda *_: (contents(self.port), contents(self.source))))
            self.assertEqual(self.call("FCALL", "one", 0), 1)
            self.assertEqual(self.call("SET", TAGS[master], 1), b"OK")
        self.assertIn("done earlier", self.load("--cut-over", *flags))
        self.go_back()

    def go_back(self):
        """The last master takes the data of its shard, as --abort advises."""
        self.use(nodes.leader_of([node for node in self.deployment["c"] if node.runs()]))
        self.call("ACL", "DELUSER", "loader")  # Redis refuses the users of a dump
        advice = self.load("--abort", code=1)
        self.configure_as_advised(advice)
        file = self.directory / "shard.ram"
        code, _, error = nodes.run("dump", "--stale", self.address, "-o", str(file))
        self.assertEqual(code, 0, error)
        for line in ("FLUSHALL", "FUNCTION FLUSH"):
            run(self.source, line)
        support.run("sh", "-c", f"{self.cli} -p {self.source} --pipe < {file}")
        self.assertEqual(*nodes.without_election(
            self.deployment["c"], lambda *_: (contents(self.port), contents(self.source))))
        self.assertEqual(run(self.source, "FCALL one 0"), 1)
        self.assertIn("ram dump --stale", advice)


class Failovers(UnderWrites):
    size = 3

    def disturb(self):
        nodes.leader_of(self.deployment["c"]).kill()


class Refusals(Case):
    def test_the_slots_must_be_equal_and_stay_so(self):
        ranges = [f"127.0.0.1:{port} has {first}-{last}"
                  for port, (first, last) in zip(self.masters, RANGES)]
        self.pair(0, "b")
        refusals = [self.load(verb, code=2) for verb in ("--follow", "--cut-over")]
        self.start_ram()
        refusals.append(self.load("--follow", code=2))
        for refusal, expected in itertools.product(refusals, ranges):
            self.assertIn(expected, refusal)
        self.pair(0)
        self.start_source()
        self.assertIn("load the source's RDB file", self.load("--follow", code=2))
        for node in (*self.cluster, *self.deployment.all):
            self.assertEqual(node.ask("RAM.TABLES"), [])

        # Shard c splits while its loader waits for the snapshot.
        self.pair(2)
        self.ask(self.source, "SET", shards.key_between(16000, 16383), 1)
        delay = ("CONFIG", "SET", "repl-diskless-sync-delay")  # tidy: peer: orders the steps
        self.ask(self.source, *delay, 1000)
        self.follow()
        self.wait_for(lambda: "waiting for the source's" in self.log.read_text(), "it waits")
        self.deployment.add_shard("d", parent="c")
        self.deployment.split("d", "--at", 16000)
        self.ask(self.source, *delay, 0)
        output = self.wait_for_end(self.loader, 1)
        self.assertIn("the slots of shard c have changed", output)
        self.run_advice(output, "--abort")
        self.assertEqual(self.call("SET", TAGS[2], 1), b"OK")

        # A slot moves from the first master to the second.
        loaders = []
        for master in (0, 1):
            self.pair(master)
            self.shorten(self.source, delay[-1], 0)
            self.ask(self.source, "SET", TAGS[master], "copied")
            loaders.append(self.start_loader())
            self.wait_for(lambda: self.call("GET", TAGS[master]) == b"copied", "it follows")
        self.deployment.add_shard("e", parent="b")
        self.assertIn("import mode",
                      self.deployment.run("split", "e", "--nodes", 1, at=self.node)[2])
        giver, taker = (run(port, "CLUSTER MYID") for port in self.masters[:2])
        self.ask(self.masters[1], "CLUSTER", "SETSLOT", 5460, "IMPORTING", giver)
        self.assertIn("is moving a slot", self.wait_for_end(loaders[1], 1))
        self.assertIn("is moving a slot", self.load("--cut-over", code=2))
        for port in self.masters[1::-1]:
            self.ask(port, "CLUSTER", "SETSLOT", 5460, "NODE", taker)
        self.assertIn("has slots 0-5459, but the target has 0-5460",
                      self.wait_for_end(loaders[0], 1))
        for master in (0, 1):
            self.pair(master)
            self.run_advice(self.load("--cut-over", code=2), "--abort")
            self.assertEqual(self.ask(self.source, "SET", TAGS[master], 1), b"+OK\r\n")
            self.assertEqual(self.call("SET", TAGS[master], 1), b"OK")

    def test_a_master_that_may_have_been_replaced_is_not_cut_over(self):
        self.pair(0)
        self.ask(self.source, "SET", TAGS[0], "copied")
        for port in self.masters[1:]:
            self.servers[port].stop()
        for setting in (("cluster-node-timeout", 100), ("repl-diskless-sync-delay", 0)):
            self.shorten(self.source, *setting)  # tidy: peer: saves 20 s
        nodes.wait_until(lambda: b"cluster_state:fail" in self.ask(self.source, "CLUSTER", "INFO"),
                         "the master is in a minority")
        self.assertIn("cannot reach a majority", self.load("--cut-over", code=1))
        with self.assertRaisesRegex(nodes.resp.CommandError, "^READONLY"):
            self.call("SET", TAGS[0], 1)
        self.load("--cut-over", "--partial")
        self.assertEqual(self.call("GET", TAGS[0]), b"copied")


class BesideValkey(Case):
    """The differences that remain are those of docs/reference/differences.md."""

    def compare(self, ours, theirs, lines):
        for line in lines.split(";"):
            self.assertEqual(ours.ask(*line.split()), theirs.ask(*line.split()), line)

    def check_replies(self):
        ours, theirs = (self.enterContext(Raw(port)) for port in (self.port, self.source))
        x, y = itertools.islice(keys_between(*RANGES[0]), 2)
        self.compare(ours, theirs, f"""
            ASKING; ASKING x; WATCH {x} {y}; UNWATCH; WATCH {x}; MULTI; SET {y} 1; EXEC;
            WATCH {x}; SET {x} 1; MULTI; SET {y} 2; EXEC; MULTI; GET {x}; GET {y}; EXEC;
            RPUSH {{{x}}}list 1; SORT {{{x}}}list BY {{{x}}}*;
            MULTI; CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2; CLUSTER COUNTKEYSINSLOT 7; EXEC""")
        for argument in (shards.slot_of(x), 0, 16383, 16384, -1, "x", ""):
            self.compare(ours, theirs, f"CLUSTER COUNTKEYSINSLOT {argument}")
        for _ in range(2):
            for arguments in """SLOTSRANGE 0 16383; slotsrange 5459 5462; SLOTSRANGE 9000 9001;
                    SLOTSRANGE 5 4; SLOTSRANGE x 4; SLOTSRANGE 0 16384; SLOTSRANGE 4; ORDERBY;
                    ORDERBY key-count; ORDERBY KEY-COUNT ASC LIMIT 9; ORDERBY key-count LIMIT 0;
                    ORDERBY key-count DESC ASC; ORDERBY key-count LIMIT 1 LIMIT 2; ORDERBY cpu-usec;
                    ORDERBY key-count LIMIT""".split(";"):
                self.compare(ours, theirs, f"CLUSTER SLOT-STATS {arguments}")
            for client in (ours, theirs):
                client.ask("HELLO", 3)

        for words in (("EVAL", f"#!lua\nreturn redis.call('GET', '{y}')", 1, x),
                      ("EVAL", "#!lua flags=no-cluster\nreturn 1", 0),
                      ("SORT", f"{{{x}}}list", "BY", f"{{{y}}}*")):
            self.assertRegex(theirs.ask(*words), b"^-ERR")
            self.assertNotRegex(ours.ask(*words), b"^-")
        self.assertIn(b"pattern of SORT", ours.ask("SORT", f"{{{x}}}list", "GET", f"{TAGS[1]}*"))

    def check_the_view_of_slots(self):
        """Its advice holds, with a large slot, and a table that takes several turns to scan."""
        for table, keys in ((1, (f"{TAGS[0]}{i}" for i in range(500))),
                            (2, itertools.islice(keys_between(*RANGES[0]), 9000))):
            with self.node.connect() as client:
                client.call("SELECT", table)
                client.call_all([("SET", key, 1) for key in keys])
        in_one = [key for key in run(self.port, "KEYS *", 2)
                  if shards.slot_of(key) == shards.slot_of(TAGS[0])]
        self.assertEqual(run(self.port, f"CLUSTER COUNTKEYSINSLOT {shards.slot_of(TAGS[0])}", 2),
                         len(in_one))
        slots = collections.Counter(
            shards.slot_of(key) for table in range(3) for key in run(self.port, "KEYS *", table))
        choices, largest = self.deployment.must("slots", at=self.node).split("largest")
        rows = [(int(at), int(keys)) for at, keys in re.findall(r"(\d+) +(\d+) +\d+ %", choices)]
        self.assertIn(f"{slots.total()} keys in slots 0-5460", choices)
        self.assertEqual(len(rows), 7)
        for at, keys in rows:
            self.assertEqual(keys, sum(count for slot, count in slots.items() if slot >= at))
        self.assertRegex(largest, r"share\n +%d +%d " % slots.most_common(1)[0])

    def check_bench_and_backup(self):
        for port in (self.port, self.source):
            code, output, error = nodes.run("bench", "set", f"127.0.0.1:{port}", "-n", "300",
                                            "-r", "90", "-c", "2", "--json")
            self.assertEqual((code, error), (0, ""))
            self.assertEqual([json.loads(output)[name] for name in ("shards", "errors")], [3, 0])
        self.url = str(self.directory / "backup")
        backup = pathlib.Path(self.url)
        backup.mkdir()
        for port in self.masters:
            self.ask(port, "FUNCTION", "LOAD", LIBRARY)
            self.shorten(port, "repl-diskless-sync-delay", 0)  # tidy: peer: saves 15 s
        support.run(self.cli, "--cluster", "backup", f"127.0.0.1:{self.source}", self.url)
        files = sorted(backup.glob("*.rdb"))
        (backup / "valkey-node-127.0.0.1-1-of-an-earlier-backup.rdb").write_text("stale")
        for node in self.deployment.all:
            node.ask("FLUSHALL")
        self.load()
        for name, port in zip(NAMES, self.masters):
            self.assertEqual(contents(self.deployment[name][0].client_port), contents(port))
        files[1].unlink()
        self.assertIn("has 0 RDB files of the master", self.load(code=2))

    def check_ids_epochs_and_a_silent_shard(self):
        def epochs(node):
            lines = node.ask("CLUSTER", "NODES").decode().splitlines()
            return [line.split()[6] for line in lines]
        terms = [str(self.deployment[name][0].status()["term"]) for name in NAMES]
        for node in self.deployment.all:
            nodes.wait_until(lambda: epochs(node) == terms, f"{node.name} knows all epochs")
        ids = {node.ask("CLUSTER", "MYSHARDID") for node in self.deployment.all}
        self.assertEqual([len(each) for each in ids], [40] * 3)

        slots = self.node.ask("CLUSTER", "SLOTS")
        silent, = self.deployment["b"]
        silent.kill()
        expected = b"ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:10922\r\n" \
                   b"cluster_slots_pfail:5462\r\n"
        nodes.wait_until(lambda: expected in self.node.ask("CLUSTER", "INFO"), "b is silent")
        self.assertRegex(self.node.ask("CLUSTER", "NODES"),
                         rb":%d@\d+ master,fail\? .* 5461-10922\n" % silent.client_port)
        self.assertEqual(self.node.ask("CLUSTER", "SLOTS"), slots)
        self.assertEqual(nodes.run("bench", "get", self.address)[0], 1)

    def test_replies_and_tools(self):
        self.pair(0)
        self.check_replies()
        self.check_the_view_of_slots()
        self.check_bench_and_backup()
        self.check_ids_epochs_and_a_silent_shard()


class RefusalsWithDefaults(Refusals):
    keeps_valkey_timing = True


class BesideValkeyWithDefaults(BesideValkey):
    keeps_valkey_timing = True


if __name__ == "__main__":
    unittest.main(verbosity=2)
