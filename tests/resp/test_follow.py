"""Live migration from real servers: `ram load --follow`, `--cut-over`, `--abort`, import mode."""

import concurrent.futures
import itertools
import pathlib
import random
import re
import shlex
import subprocess
import threading
import unittest

import redis

import newer_servers
import redis_files
import support
from redis_files import FUTURE, TABLES
from relay import Relay
from support import nodes

# a and b are among a few numbers, and n is new each time. Servers skip the commands that they lack.
# Valkey does not replicate a consumer that an empty XREADGROUP has created.
WRITES = """
    SET s{a} {n}; SET s{a} {n} PXAT {future}; APPEND s{a} 1; INCR n{a}; INCRBYFLOAT f{a} 0.25;
    SETRANGE s{a} {b} x; SETBIT s{a} {b} 1; BITOP XOR s{a} s{a} s{b}; MSET s{a} 1 s{b} 2;
    BITFIELD s{a} INCRBY u4 {b} 3; GETDEL s{a}; GETEX s{a} EX 99999; PFADD p{a} {n};
    SET brief{a} 1 PX 1{b}; INCR brief{a}; PEXPIRE brief{a} 1{b}; PERSIST brief{a};
    HSET h{a} {b} {n}; HINCRBY h{a} {b} 2; HINCRBYFLOAT h{a} f 0.5; HDEL h{a} {b};
    HEXPIRE h{a} 99999 FIELDS 1 {b}; HPERSIST h{a} FIELDS 1 {b}; HGETEX h{a} EX 99999 FIELDS 1 {b};
    HSETEX h{a} PXAT {future} FIELDS 1 {b} 1; HSETEX h{a} PX 1{b} FIELDS 1 brief 1;
    RPUSH l{a} {n} {b}; LPOP l{a}; LMOVE l{a} l{b} LEFT RIGHT; LREM l{a} 1 {b}; LTRIM l{a} 0 20;
    SORT l{a} STORE l{b}; SADD e{a} {n} {b}; SPOP e{a} 2; SUNIONSTORE e{a} e{a} e{b};
    SMOVE e{a} e{b} {b}; ZADD z{a} {b} {n}; ZINCRBY z{a} 0.1 {b}; ZPOPMIN z{a};
    ZUNIONSTORE z{a} 2 z{a} z{b} AGGREGATE MAX; GEOADD g{a} 13.{n} 52.{b} {n};
    GEOSEARCHSTORE near g{a} FROMLONLAT 13 52 BYRADIUS 50 km;
    XADD x{a} MAXLEN ~ 50 * n {n}; XGROUP CREATE x{a} g 0 MKSTREAM; XTRIM x{a} MAXLEN 2 ACKED;
    XGROUP CREATECONSUMER x{a} g c{b} & XREADGROUP GROUP g c{b} COUNT 2 STREAMS x{a} >;
    XGROUP DELCONSUMER x{a} g c{b};
    RENAME h{a} h{b}; COPY z{a} z{b} DB 3 REPLACE; MOVE l{a} 15; UNLINK e{a}; EXPIRE l{a} 99999 NX;
    PUBLISH news {n}; EVAL redis.call('RPUSH',KEYS[1],redis.call('TIME')[2]) 1 l{a}""".split(";")


def run(port, line, table=0):
    with redis_files.connect(port, table) as client:
        return client.execute_command(*line.split())


def info(port):
    with redis.Redis(port=port) as client:
        return client.info()


def position(port):
    """The fields of the stored position: state, source, replication id, offset, ..."""
    return (run(port, "GET position", "ram.import") or b"none,,,0").decode().split(",")


def min_replicas(port):
    return int(run(port, "CONFIG GET min-replicas-to-write")[1])


def contents(port, has_field_ttls):
    """Without the read counts of consumer groups, which Redis 7.0 does not replicate."""
    found = {"functions": [library[-1] for library in run(port, "FUNCTION LIST WITHCODE")]}
    for table in TABLES:
        with redis_files.connect(port, table) as client:
            ask = client.execute_command
            for key in ask("KEYS", "*"):
                value = redis_files.value_of(client, key, has_counters=False)
                found[table, key] = [value, ask("PEXPIRETIME", key)]
                if has_field_ttls and value[0] == "hash" and (fields := sorted(ask("HKEYS", key))):
                    found[table, key] += ask("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    return found


def write_until_fenced(port, stop):
    """Returns how many of its increments of `acknowledged` the source has acknowledged."""
    draw = random.Random(1)
    with support.Raw(port) as raw:
        for done in itertools.count():
            raw.ask("SELECT", draw.choice(TABLES))
            for line in draw.sample(WRITES, 6):
                for command in line.format(a=draw.randrange(2), b=draw.randrange(3), n=done,
                                           future=FUTURE + done).split("&"):
                    raw.ask(*command.split())
            for line in ("MULTI", "SELECT 0", "INCR acknowledged", "INCR twin", "EXEC"):
                reply = raw.ask(*line.split())
            if reply.startswith(b"-") or stop.wait(0.005):  # the wait only limits the rate
                return done


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.directory = pathlib.Path(self.enterContext(support.scratch()))
        self.servers = {}

    def start_ram(self, size=1, *flags):
        self.cluster = self.nodes.cluster(size, flags)
        self.use(nodes.leader_of(self.cluster))

    def use(self, node):
        self.node, self.port = node, node.client_port
        self.address = f"127.0.0.1:{self.port}"

    def start_server(self, *options, name=None, port=None):
        """With the `port` of an earlier server, it restarts that one."""
        program = name and newer_servers.required(name)
        port = port or nodes.free_ports(1)[0]
        if port in self.servers:
            self.servers[port].stop()
        directory = self.directory / str(port)
        directory.mkdir(exist_ok=True)
        (directory / "redis-server").unlink(missing_ok=True)  # the link of an earlier start
        server = support.RedisServer(directory, program, port=port,
                                     options=map(str, options))  # tidy: peer: see the callers
        self.addCleanup(server.stop)
        self.servers[port] = server
        return port

    def start_replica(self, *options):
        # tidy: peer: the source needs a real replica
        replica = self.start_server("--replicaof", "127.0.0.1", self.source, *options)
        nodes.wait_until(lambda: info(replica)["master_link_status"] == "up", "it has synced")
        return replica

    def start_source(self, *options, name=None):
        self.source = self.start_server(*options, name=name)
        self.url = f"redis://127.0.0.1:{self.source}"

    def load(self, *flags, code=0):
        ended, output, error = nodes.run("load", *map(str, flags), self.url, self.address,
                                         timeout=200)
        self.assertEqual(ended, code, output + error)
        return output + error

    def follow(self, *flags, address=None):
        self.log = self.directory / "log"
        with self.log.open("ab") as log:
            self.loader = self.enterContext(subprocess.Popen(
                [nodes.BINARY, "load", "--follow", *flags, self.url, address or self.address],
                stdout=log, stderr=log))
        self.addCleanup(self.loader.kill)

    def run_advice(self, text, flag, code=0):
        """Runs the last `ram load FLAG ...` that `text` prints."""
        command = re.findall(rf"ram load {flag} .*?redis\S+ [\d.]+:\d+", text)[-1]
        ended, output, error = nodes.run(*shlex.split(command)[1:-1], self.address, timeout=200)
        self.assertEqual(ended, code, output + error)
        return output + error

    def flush_as_advised(self, text):
        for table in re.search(r"FLUSHDB in ram's tables? (\d+(, \d+)*)", text)[1].split(", "):
            run(self.port, "FLUSHDB", table)

    def configure_as_advised(self, text):
        advice = re.findall(r"on [\d.]+:(\d+) run (CONFIG SET \S+ \d+ \S+ \d+)", text)
        self.assertTrue(advice, text)
        for port, command in advice:
            run(int(port), command)

    def kill_loader(self):
        self.loader.kill()
        self.loader.wait()

    def wait_for(self, holds, what):
        def check():
            self.assertIsNone(self.loader.poll(), self.log.read_text())
            return holds()
        nodes.wait_until(check, what, 120)

    def catch_up(self):
        self.wait_for(lambda: any(loader["state"] == "online" for loader in self.loaders()),
                      "the snapshot is sent")
        run(self.source, "PUBLISH advances offset")
        state = info(self.source)
        self.wait_for(lambda: self.has_committed(state), "the loader has caught up")

    def has_committed(self, state):
        try:
            _, _, history, offset, *_ = position(self.port)
        except redis.ResponseError:  # during an election
            return False
        return history == str(state["master_replid"]) and int(offset) >= state["master_repl_offset"]

    def loaders(self):
        return [value for value in info(self.source).values()
                if isinstance(value, dict) and value.get("port") == 0]

    def assert_refuses(self, port, error, *lines):
        with support.Raw(port) as raw:
            replies = [raw.ask(*line.split()) for line in lines]
        self.assertTrue(replies[-1].startswith(b"-" + error), (lines, replies))


class UnderWrites(Case):
    def let_writes_pass(self):
        def count():
            return int(run(self.source, "GET acknowledged") or 0)
        wanted = count() + 50
        nodes.wait_until(lambda: count() >= wanted, "the writer goes on", 120)

    def migrate(self, name, size, *options):
        self.start_ram(size)
        self.start_source(*options, name=name)
        redis_files.fill(self.source)
        stop = threading.Event()
        writer = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(
            write_until_fenced, self.source, stop)
        self.addCleanup(stop.set)
        self.let_writes_pass()
        for _ in range(2):
            self.follow()
            self.catch_up()
            self.kill_loader()
            self.let_writes_pass()
        self.use(nodes.leader_of(self.cluster))
        self.follow()
        self.catch_up()
        if size > 1:
            self.node.kill()
            self.use(nodes.leader_of([node for node in self.cluster if node.runs()]))
        run(self.source, "CLIENT KILL TYPE replica")
        self.let_writes_pass()
        self.catch_up()
        self.assertIn("waiting for the source's snapshot", self.log.read_text())
        self.wait_for(lambda: " ms, " in self.log.read_text(), "it shows its lag")
        self.assertIn("the cut-over is complete", self.load("--cut-over"))
        self.assertEqual(self.loader.wait(120), 0)
        self.assertIn("the cut-over is complete", self.log.read_text())
        self.assertEqual(run(self.port, "MGET acknowledged twin"), [b"%d" % writer.result(120)] * 2)
        self.assertEqual(info(self.source)["sync_full"], 1)

        differences = {}

        def are_equal():  # once the brief TTLs have ended on both sides
            theirs, ours = (contents(port, bool(name)) for port in (self.source, self.port))
            differences.clear()
            differences.update({key: (theirs.get(key), ours.get(key)) for key in {*theirs, *ours}
                                if theirs.get(key) != ours.get(key)})
            return not differences
        try:
            nodes.wait_until(are_equal, "all keys are equal")
        finally:
            self.assertFalse(differences)
        self.assertEqual(run(self.port, "SET open 1"), b"OK")

    def test_valkey_9_with_the_loader_and_the_leader_killed(self):
        self.migrate("valkey9", 3)

    def test_redis_8(self):
        self.migrate("redis8", 1)

    def test_redis_7_with_a_snapshot_on_disk(self):
        # tidy: peer: a snapshot on disk is framed differently
        self.migrate(None, 1, "--repl-diskless-sync", "no")


class WithSource(Case):
    def setUp(self):
        super().setUp()
        self.start_ram()
        self.start_source()
        run(self.source, "SET k 1")

    def change_replication_id(self):
        run(self.source, f"REPLICAOF 127.0.0.1 {nodes.free_ports(1)[0]}")
        run(self.source, "REPLICAOF NO ONE")

    def kill_cut_over_after_its_fence(self):
        with Relay(self.node) as relay:
            self.follow("--cut-over", address=relay.address)
            relay.accept()
            relay.hold_exec()
            while min_replicas(self.source) != 1000:
                relay.hold_exec()
            self.kill_loader()


class CutOver(WithSource):
    def test_the_printed_command_undoes_a_cut_over_that_was_killed_at_its_last_step(self):
        replica = self.start_replica()
        # tidy: peer: the abort must restore each server's own settings
        run(replica, "CONFIG SET min-replicas-to-write 2")
        # tidy: peer: the same
        run(self.source, "CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 0")
        self.kill_cut_over_after_its_fence()
        self.assertEqual(min_replicas(replica), 1000)
        self.assert_refuses(self.source, b"NOREPLICAS", "SET k 2")
        self.assert_refuses(self.port, b"READONLY", "SET k 2")
        self.assertIn("the copy is complete", self.run_advice(self.log.read_text(), "--abort"))
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [1, 2])
        for port in (self.source, self.port):
            self.assertEqual(run(port, "INCR k"), 2)
        self.assertIn("no migration to abort", self.load("--abort"))

    def test_tables_with_other_keys_are_never_touched(self):
        run(self.port, "SET own 1", 5)
        self.follow()
        self.catch_up()
        run(self.source, "SET k 1", 3)
        run(self.source, "FLUSHALL")
        self.catch_up()
        self.assertEqual([run(self.port, "DBSIZE", table) for table in (0, 3, 5)], [0, 0, 1])
        run(self.source, "SET own 2", 5)
        self.assertEqual(self.loader.wait(120), 1)
        self.assertIn("table 5 has keys", self.log.read_text())
        self.assertEqual(run(self.port, "GET own", 5), b"1")

    def test_what_ram_cannot_take_stops_it_before_the_fence(self):
        self.follow()
        self.catch_up()
        run(self.source, f"SET {'k' * 70_000} 1")
        self.assertEqual(self.loader.wait(120), 1)
        self.assertIn("not loaded: 1 SET", self.load("--cut-over", code=1))
        run(self.source, "INCR k")
        self.assertIn("not loaded: 1 SET", self.load("--cut-over", "--partial"))
        self.assertIn("not loaded: 1 SET", self.load("--cut-over"))
        self.assertEqual(run(self.port, "GET k"), b"2")

    def test_a_copy_that_lacks_keys_is_not_cut_over(self):
        self.follow()
        self.catch_up()
        with self.node.connect() as client:
            client.call_all([["MULTI"], ["RAM.IMPORT", "WRITE"], ["DEL", "k"], ["EXEC"]])
        self.assertIn("has 1 keys, but its copy has 0", self.load("--cut-over", code=1))
        self.assertEqual(run(self.source, "INCR k"), 2)

    def test_with_tls_and_a_user_that_may_not_configure(self):
        key, certificate, password = (self.directory / name for name in ("key", "cert", "password"))
        support.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=redis", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
        password.write_text("secret\n")
        (port,) = nodes.free_ports(1)
        # tidy: peer: TLS is the subject
        self.start_source("--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key,
                          "--tls-auth-clients", "no")
        for line in ("SET k 1", "ACL SETUSER mover on >secret +psync +replconf +info",
                     "ACL SETUSER default off"):
            run(self.source, line)
        self.url = f"rediss://mover@127.0.0.1:{port}"
        flags = ("--cut-over", "--source-tls-ca", certificate)
        self.assertIn("--source-password-file", self.load(*flags, code=2))
        flags += ("--source-password-file", password)
        self.assertIn("add --writers-stopped", self.load(*flags, code=1))
        self.load(*flags, "--writers-stopped")
        self.assertEqual(run(self.port, "INCR k"), 2)


class Resuming(WithSource):
    def test_a_new_snapshot_lifts_the_fence(self):
        self.kill_cut_over_after_its_fence()
        for _ in range(2):
            self.change_replication_id()
        self.follow("--cut-over")
        nodes.wait_until(lambda: "source is unblocked" in self.log.read_text(), "it lifts it")
        self.assertEqual(self.loader.wait(120), 0)
        self.assertEqual(run(self.port, "INCR k"), 2)

    def test_starts_over_after_swapdb_and_after_the_backlog_is_lost(self):
        self.follow()
        self.catch_up()
        run(self.source, "SWAPDB 0 3")
        self.wait_for(lambda: run(self.port, "GET k", 3), "it has a new snapshot")
        self.assertEqual(run(self.port, "DBSIZE"), 0)
        self.catch_up()
        self.kill_loader()
        for _ in range(2):  # it remembers the last two
            self.change_replication_id()
        run(self.source, "RENAME k new", 3)
        self.assertIn("starting over", self.load("--cut-over"))
        self.assertEqual(run(self.port, "KEYS *", 3), [b"new"])

    def test_resumes_at_a_promoted_replica_and_at_no_other_server(self):
        replica = self.start_replica()
        self.follow()
        self.catch_up()
        self.kill_loader()
        run(self.source, "INCR k")
        nodes.wait_until(lambda: run(replica, "GET k") == b"2", "the replica has it")
        self.start_source()
        self.assertIn("is importing from", self.load("--follow", code=2))
        self.url = f"redis://127.0.0.1:{replica}"
        self.assertIn("follow its master", self.load("--follow", code=2))
        run(replica, "REPLICAOF NO ONE")
        self.assertIn("resuming at offset", self.load("--cut-over"))
        self.assertEqual(run(self.port, "GET k"), b"2")

    def kill_loader_within_a_large_transaction(self):
        # tidy: peer: the manual's first step, so that the loader can resume after 20 MiB of writes
        run(self.source, "CONFIG SET repl-backlog-size 256mb")
        self.follow()
        self.catch_up()
        self.kill_loader()
        script = ("for i = 1, ARGV[1] do redis.call('INCR', 'k') "
                  "redis.call('SET', 'v', ('x'):rep(ARGV[2])) end")
        with redis.Redis(port=self.source) as client:
            client.eval(script, 0, 1499, 1)
            client.eval(script, 0, 20, 2**20)
        seen = set()
        with Relay(self.node) as relay:
            self.follow(address=relay.address)
            relay.accept()
            relay.hold_exec()
            while (count := int(run(self.port, "GET k"))) <= 1500:
                seen.add(count)
                relay.hold_exec()
            self.kill_loader()
        self.assertEqual(seen, {1, 1500})
        self.assertLess(count, 1520)

    def test_a_transaction_is_split_only_if_too_large_and_resumes_exactly(self):
        self.kill_loader_within_a_large_transaction()
        self.assertIn("resuming at offset", self.load("--cut-over"))
        self.assertEqual(run(self.port, "GET k"), b"1520")

    def test_a_split_transaction_is_not_resumed_in_another_history(self):
        self.kill_loader_within_a_large_transaction()
        self.change_replication_id()
        self.assertIn("may lack the transaction", self.load("--cut-over"))
        self.assertEqual(run(self.port, "GET k"), b"1520")


class ImportMode(Case):
    def write(self, *lines):
        with self.node.connect() as client:
            return client.call_all(
                [line.split() for line in ("MULTI", "RAM.IMPORT WRITE", *lines, "EXEC")])[-1][1:]

    def test_every_route_of_a_write_is_refused(self):
        self.start_ram()
        run(self.port, "RAM.IMPORT BEGIN 0")
        self.write("SET k 1", "RPUSH l a")
        for lines in ("SET k 2", "DEL k", "INCRBYFLOAT k 1", "BLPOP l 0", "FLUSHDB", "FLUSHALL",
                      "EVAL redis.call('INCR','k') 0", "RAM.ONCE token INCR k", "RAM.DROP 0",
                      "MOVE k 1", "MULTI;RAM.IN 1 SET other 1;INCR k;EXEC",
                      "RAM.IMPORT WRITE;SET k 2"):
            self.assert_refuses(self.port, b"READONLY", *lines.split(";"))
        self.assertEqual(run(self.port, "INCR other", 1), 1)
        self.assertEqual(run(self.port, "PUBLISH news 1"), 0)
        run(self.port, "RAM.IMPORT END")
        self.assertEqual(run(self.port, "INCR k"), 2)

    def test_a_failed_command_fails_the_whole_import_transaction(self):
        self.start_ram()
        run(self.port, "RAM.IMPORT BEGIN 0")
        for line, error in ("LPUSH k 1", b"WRONGTYPE"), ("SET k 1 PX x", b"ERR value"):
            self.assert_refuses(self.port, error, "MULTI", "RAM.IMPORT WRITE", "INCR k", line,
                                "EXEC")
        self.assertEqual(self.write("INCR k", "SET k 5 NX"), [1, None])

    def test_nothing_expires_until_it_ends(self):
        self.start_ram()
        run(self.port, "RAM.IMPORT BEGIN 0")
        self.write("SET k 1 PXAT 5", "SET renewed 1 PXAT 5", "HSETEX h PXAT 5 FIELDS 2 a 1 b 1")
        self.write("INCRBYFLOAT f 1", "PEXPIREAT f 5")
        run(self.port, "SET witness 1 PX 20", 1)
        nodes.wait_until(lambda: run(self.port, "DBSIZE", 1) == 0, "a later deadline has passed")
        self.assertEqual(run(self.port, "PEXPIRETIME k"), 5)
        self.assertEqual(run(self.port, "HLEN h"), 2)
        self.assertEqual(self.write("INCRBYFLOAT f 1", "PERSIST renewed", "HPERSIST h FIELDS 1 a"),
                         [b"2", 1, [1]])
        run(self.port, "RAM.IMPORT END")
        nodes.wait_until(lambda: run(self.port, "DBSIZE") == 2, "the others have expired")
        self.assertEqual((run(self.port, "GET renewed"), run(self.port, "HKEYS h")), (b"1", [b"a"]))

    def test_a_full_cache_stops_the_loader_and_evicts_nothing(self):
        self.start_source()
        for number in range(60):
            run(self.source, f"SETRANGE {number} 400000 x")
            run(self.source, f"EXPIRE {number} 99999")
        self.start_ram(1, "--max-memory", "16MiB", "--when-full", "expire-first")
        self.assertIn("import mode", self.load("--cut-over", code=1).split("OOM")[1])
        self.assertEqual(info(self.port)["evicted_keys"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
