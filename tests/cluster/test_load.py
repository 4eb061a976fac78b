"""`ram load` of a log of commands: the cluster ends up with what redis-server makes of the file."""

import itertools
import pathlib
import random
import shutil
import signal
import subprocess
import time
import unittest

import nodes
import resp
from relay import Relay

PAST = 1_700_000_000_000
FUTURE = 4_102_444_800_000
TABLES = (0, 1, 2)


def encoded(lines):
    """Commands as an append-only file has them."""
    parts = []
    for line in lines:
        words = line.encode().split() if isinstance(line, str) else line
        parts.append(b"*%d\r\n" % len(words))
        parts += [b"$%d\r\n%s\r\n" % (len(word), word) for word in words]
    return b"".join(parts)


def content(client, tables=TABLES):
    """The value and the deadline of every key."""
    found = {}
    for table in tables:
        client.call("SELECT", table)
        for key in client.call("KEYS", "*"):
            found[table, key.decode()] = client.call("GET", key), client.call("PEXPIRETIME", key)
    return found


def random_write(chance, keys):
    """A command that does not fail, whichever keys exist."""
    key, other = (f"k{number}" for number in chance.sample(range(keys), 2))
    seconds = chance.choice((PAST, FUTURE)) // 1000 + chance.randrange(1000) * 1000
    ms = seconds * 1000 + chance.choice((0, 123))
    rule = chance.choice(("", "NX", "XX", "GT", "LT"))
    value = chance.randrange(1, 10)
    return chance.choice((
        [f"SET {key} {value} {chance.choice(('', 'NX', 'XX'))} PXAT {ms}"],
        [f"set {key} {value} exat {seconds}"], [f"SET {key} {value}"],
        [f"SET {key} {value} KEEPTTL"], [f"SETNX {key} {value}"], [f"INCR {key}"],
        [f"SETRANGE {key} 0 {value}"], [f"PEXPIREAT {key} {ms} {rule}"],
        [f"EXPIREAT {key} {seconds} {rule}"], [f"GETEX {key} PXAT {ms}"], [f"PERSIST {key}"],
        [f"DEL {key}"], [f"COPY {key} {other} REPLACE"],
        [f"INCR {key}", f"RENAME {key} {other}"], [f"INCR {key}", f"RENAMENX {key} {other}"],
        ["MULTI", f"INCR {key}", f"PEXPIREAT {key} {ms}", "EXEC"]))


class Load(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.node = self.nodes.add("n1", *nodes.free_ports(2)).start().wait_ok()
        self.address = f"127.0.0.1:{self.node.client_port}"
        self.client = self.enterContext(self.node.connect())
        self.file = self.nodes.directory / "input"
        self.programs = self.nodes.directory / "bin"
        self.programs.mkdir()
        # Debian's redis-tools has the server under another name.
        (self.programs / "redis-server").symlink_to(
            shutil.which("redis-server") or shutil.which("redis-check-rdb"))

    def load(self, data, *flags, piped=False, code=0):
        """Returns what the load wrote to standard output and standard error."""
        self.file.write_bytes(data)
        done = subprocess.run(
            [nodes.BINARY, "load", *flags, "-" if piped else self.file, self.address],
            input=data if piped else b"", capture_output=True, timeout=nodes.PATIENCE, check=False,
            env=nodes.ENVIRONMENT)
        said = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, code, said)
        return said

    def start_redis(self, words, port, **how):
        """Returns a client of the server, once that has loaded its files."""
        server = self.enterContext(subprocess.Popen(
            words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, **how))
        self.addCleanup(server.kill)

        def answers():
            self.assertIsNone(server.poll(), "redis-server has ended")
            try:
                with resp.Client(port) as client:
                    return client.call("DBSIZE") >= 0
            except (resp.NotApplied, resp.Unknown, resp.CommandError):
                return False
        nodes.wait_until(answers, "redis-server answers")
        return self.enterContext(resp.Client(port))

    def read_by_redis(self, data):
        (port,) = nodes.free_ports(1)
        directory = pathlib.Path(self.nodes.directory, str(port))
        directory.mkdir()
        (directory / "appendonly.aof").write_bytes(data)
        return content(self.start_redis(
            [self.programs / "redis-server", "--bind", "127.0.0.1", "--port", str(port),
             "--appendonly", "yes",  # tidy: peer: the append-only file is the server's input
             "--dir", directory], port))

    def interrupt(self, data, exec_number, piped=False):
        """Stops a load at that transaction. Returns the flags that resume it."""
        self.file.write_bytes(data)
        with Relay(self.node) as relay, \
                subprocess.Popen(["cat", self.file], stdout=subprocess.PIPE) as cat, \
                subprocess.Popen([nodes.BINARY, "load", "-" if piped else self.file, relay.address],
                                 stdin=cat.stdout, stdout=subprocess.DEVNULL,
                                 stderr=subprocess.PIPE, text=True) as load:
            try:
                relay.accept()
                relay.hold_exec(exec_number)
                if not piped:
                    return []
                load.send_signal(signal.SIGTERM)
                relay.pass_all()
                said = load.stderr.read()
            finally:
                load.kill()
        self.assertIn("do not expire until the load is finished", said)
        return said.split("ram load ")[-1].split()[:2]

    def test_a_user_who_may_not_change_deadlines_still_loads_ttls(self):
        self.client.call("SET", "kept", "1", "PXAT", FUTURE)
        password = self.nodes.directory / "password"
        password.write_text("pw\n")
        for denied in ("-pexpiretime", "-pexpireat", "-lolwut"):
            self.client.call("ACL", "SETUSER", "loader", "on", ">pw", "~*", "+@all", denied)
            said = self.load(encoded(["SET kept 2 NX EX 60", f"SET s 1 PXAT {FUTURE}"]),
                             "--user", "loader", "--password-file", password)
            self.assertEqual("+pexpiretime +pexpireat" in said, denied != "-lolwut", said)
            self.assertEqual(content(self.client),
                             {(0, "kept"): (b"1", FUTURE), (0, "s"): (b"1", FUTURE)})
            self.client.call("SELECT", 0)
            self.client.call("DEL", "s")

    def test_deadlines_apply_to_the_final_state(self):
        self.client.call("SET", "dumped", "1")
        payload = self.client.call("DUMP", "dumped")
        data = encoded([
            f"SET session alice PXAT {PAST}", f"PEXPIREAT session {FUTURE}",
            f"SET hits 1 PXAT {PAST}", "INCR hits",
            f"SET kept 1 PXAT {PAST}", "APPEND kept 2", "PERSIST kept",
            f"SET gone 1 PXAT {PAST}", "SET gone 2 KEEPTTL",
            f"SET moved 1 PXAT {FUTURE}", "COPY moved copied DB 2", "MOVE moved 1",
            [b"RESTORE", b"restored", b"%d" % PAST, payload, b"ABSTTL"], "PERSIST restored",
            [b"RESTORE", b"lasting", b"0", payload], f"SET far 1 PXAT {2**62}"])
        expected = {(0, "session"): (b"alice", FUTURE), (0, "kept"): (b"12", -1),
                    (1, "moved"): (b"1", FUTURE), (2, "copied"): (b"1", FUTURE),
                    (0, "restored"): (b"1", -1), (0, "lasting"): (b"1", -1),
                    (0, "far"): (b"1", 2**62)}
        self.assertEqual(self.read_by_redis(data), expected)
        for piped in (False, True):
            self.client.call("FLUSHALL")
            self.assertIn("16 writes", self.load(data, piped=piped))
            self.assertEqual(content(self.client), expected)

    def test_random_histories_of_deadlines_end_as_in_redis(self):
        seed = random.randrange(1 << 32)
        chance = random.Random(seed)
        data = encoded(line for _ in range(2_500) for line in random_write(chance, 300))
        expected = self.read_by_redis(data)
        for piped in (False, True):
            self.client.call("FLUSHALL")
            self.load(data, piped=piped)
            self.assertEqual(content(self.client), expected, f"seed {seed}")

    def test_relative_ttls_count_from_their_command(self):
        before = time.time() * 1000
        self.load(b"SET a 1 EX 1000\nSETEX b 1000 1\nPSETEX c 1000000 1\nSET d 1\nEXPIRE d 1000\n"
                  b"RAM.CAS e 0 1 PX 1000000\nEXPIRE a 10 GT\nPEXPIREAT b 5 GT\n"
                  b"SET deleted 1\nEXPIRE deleted 0\n")
        found = content(self.client)
        self.assertEqual(sorted(key for _, key in found), list("abcde"))
        for _, deadline in found.values():
            self.assertTrue(before - 5_000 < deadline - 1_000_000 < time.time() * 1000 + 5_000)

    def test_a_resumed_load_applies_the_deadlines_of_all_its_runs(self):
        # Three transactions of commands, then two of deadlines.
        data = encoded([f"SET k{i} 1 PXAT {PAST}" for i in range(1_500)] +
                       [f"INCR k{i}" for i in range(1_498)] +
                       [f"PEXPIREAT k0 {FUTURE}", f"PEXPIREAT k999 {FUTURE}"])
        for exec_number, piped in ((2, False), (5, False), (1, True), (4, True)):
            with self.subTest(exec_number=exec_number, piped=piped):
                self.client.call("FLUSHALL")
                self.load(data, *self.interrupt(data, exec_number, piped), piped=piped)
                self.assertEqual(content(self.client),
                                 {(0, "k0"): (b"2", FUTURE), (0, "k999"): (b"2", FUTURE)})

    def test_a_pipe_that_is_refused_half_way_leaves_real_deadlines(self):
        for wrong in (b"FLUSHALL\n", b"SET 'a\n"):
            self.client.call("FLUSHALL")
            self.load(b"SET a 1 PXAT %d\n" % FUTURE * 1_001 + wrong, piped=True, code=2)
            self.assertEqual(content(self.client), {(0, "a"): (b"1", FUTURE)})

    def test_keys_that_leave_a_table_outlast_its_flush(self):
        self.client.call("RAM.IN", "1", "SET", "mine", "stays")
        self.load(encoded([
            "SELECT 1", f"SET price 10 PXAT {FUTURE}", "MOVE price 0", "SET a 1", "COPY a b DB 2",
            "FLUSHDB", "SELECT 0", "SET left 1", "MOVE left 1", "COPY price price DB 1", "SELECT 1",
            "FLUSHDB"]))
        self.assertEqual(content(self.client), {
            (0, "price"): (b"10", FUTURE), (1, "mine"): (b"stays", -1), (2, "b"): (b"1", -1)})
        self.assertEqual(len(self.client.call("RAM.TABLES")), 3)

    def test_swapdb_swaps_only_the_keys_of_the_file(self):
        self.client.call("SET", "mine", "stays")
        data = encoded(["SET cfg old", "SELECT 1", "SET cfg new", "SWAPDB 0 1", "FLUSHDB",
                        "MULTI", "SWAPDB 0 2", "DISCARD"])
        self.assertRegex(self.load(data, piped=True, code=2), "SWAPDB.*save it to a file")
        self.load(data)
        self.assertEqual(content(self.client),
                         {(0, "cfg"): (b"new", -1), (0, "mine"): (b"stays", -1)})

    def test_a_flush_hides_neither_users_nor_scripts(self):
        said = self.load(b"ACL SETUSER ann on\nEVAL gone 0\nHSET h a 1\nFLUSHALL\n"
                         b"EVAL anywhere 0\nFLUSHDB\n", "--users", code=1)
        self.assertRegex(said, "not loaded: 1 EVAL [^,]*$")
        self.assertIn(b"ann", self.client.call("ACL", "USERS"))

    def test_random_histories_of_tables_end_as_in_redis(self):
        seed = random.randrange(1 << 32)
        chance = random.Random(seed)
        lines = []
        for step in range(5_000):
            key, (table, other) = f"k{chance.randrange(40)}", chance.sample(TABLES, 2)
            lines.append(f"SELECT {table}")
            lines += chance.choices(
                (random_write(chance, 40), [f"MOVE {key} {other}"], [f"COPY {key} k0 DB {other}"],
                 [f"SWAPDB {table} {other}"], ["FLUSHDB"], ["MULTI", "FLUSHDB", "EXEC"]),
                (200, 40, 10, 5, 1, 1))[0]
            if step == 100:
                lines.append("FLUSHALL")
        data = encoded(lines + ["INCR last"])
        expected = self.read_by_redis(data)
        for is_resumed in (False, True):
            self.client.call("FLUSHALL")
            if is_resumed:
                self.interrupt(data, 2)
            self.load(data)
            self.assertEqual(content(self.client), expected, f"seed {seed}")
            self.assertEqual(len(self.client.call("RAM.TABLES")),
                             len({table for table, _ in expected}), f"seed {seed}")

    def used_memory(self):
        return resp.as_map(self.client.call("RAM.STATUS"))["memory_bytes"]

    def test_a_load_stops_at_the_memory_limit_and_resumes_once_that_is_raised(self):
        limit = 2 << 20
        self.client.call("CONFIG", "SET", "maxmemory", limit)
        data = encoded(f"APPEND k{i} {'v' * 1000}" for i in range(4_000))
        self.assertRegex(self.load(data, code=1), "OOM.*CONFIG SET maxmemory")
        # Its resume position may be above the limit.
        nodes.wait_until(lambda: self.used_memory() <= limit + (16 << 10), "it is within the limit")
        self.assertGreater(self.used_memory(), 0.95 * limit)
        self.client.call("CONFIG", "SET", "maxmemory", 4 * limit)
        code, _, error = nodes.run("load", self.file, self.address)
        self.assertEqual(code, 0, error)
        self.assertEqual(self.client.call("MGET", *(f"k{i}" for i in range(4_000))),
                         [b"v" * 1000] * 4_000)

    def test_the_dump_of_a_full_node_fits_back(self):
        self.client.call("CONFIG", "SET", "maxmemory", 1 << 20)
        for line in ("SET {i} {long}", "SADD {small} {i}0 {i}1 {i}2 {i}3 {i}4",
                     "RPUSH list {i} {i} {i} {i} {i}", "HSET hash {i} {long}",
                     "ZADD sorted {i} {i}{long}", "ZADD {small} {i} {i}", "XADD stream * n {long}"):
            with self.subTest(line):
                commands = (line.format(i=i, small=i // 100, long="v" * 300).split()
                            for i in itertools.count())
                with self.node.connect() as client, self.assertRaisesRegex(resp.NotApplied, "OOM"):
                    while True:
                        client.call_all(list(itertools.islice(commands, 500)))
                self.assertEqual(nodes.run("dump", "-o", self.file, self.address)[0], 0)
                self.client.call("FLUSHALL")
                self.load(self.file.read_bytes())
            self.client.call("FLUSHALL")

    def test_a_typed_file_may_have_indented_comments_and_long_lines(self):
        self.load(b"  # it's a note\r\n\t#\nSET a " + b"v" * 70_000)
        self.assertEqual(self.client.call("STRLEN", "a"), 70_000)

    def test_faults_of_a_typed_file_are_named_by_their_line(self):
        self.assertIn("line 4: ", self.load(b"SET a 1\r\n\r\n# b\nSET name O'Brien\n", code=2))
        self.assertIn("end with \\r alone", self.load(b"# it's\rSET a 1\rSET b 2\r", code=2))
        for piped in (False, True):
            said = self.load(b"SET s text\n\nMULTI\nINCR s\nEXEC\nAUTH secret\nSET big " +
                             b"v" * ((16 << 20) + 1), piped=piped, code=1)
            self.assertIn("line 4, key s: INCR: ERR", said)
            self.assertIn("line 6: AUTH", said)
            self.assertIn("line 7, key big: SET (too large", said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
