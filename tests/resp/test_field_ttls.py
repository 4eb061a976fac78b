"""TTLs on hash fields: expiry, transactions, and every way into and out of a cluster.

generated/families/field_ttls.py compares the replies and events with Redis and Valkey.
"""

import unittest

import differences
import newer_servers
import support
from redis_files import AOF_OPTIONS
from support import Raw, encode, nodes

FUTURE = 4_000_000_000_000


def fields(*names):
    return ("FIELDS", len(names), *names)


def pairs(names, value="v"):
    return ("FIELDS", len(names), *(word for name in names for word in (name, value)))


def hashes_of(client):
    """The value and deadline of every field, by key and field."""
    found = {}
    for key in client.call("KEYS", "*"):
        flat = client.call("HGETALL", key)
        deadlines = client.call("HPEXPIRETIME", key, *fields(*flat[::2]))
        found.update({(key, name): rest for name, *rest in zip(flat[::2], flat[1::2], deadlines)})
    return found


def run_lines(client, text):
    return client.call_all([line.split() for line in text.split(";")])


class Expiry(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3)
        leader = nodes.leader_of(cls.cluster)
        cls.node = next(node for node in cls.cluster if node is not leader)

    def setUp(self):
        self.client = self.enterContext(self.node.connect())
        self.call = self.client.call
        self.call("FLUSHALL")

    def ask(self, text):
        return run_lines(self.client, text)[-1]

    def make_backlog(self, names):
        """Returns as soon as these fields of "h" are due."""
        self.client.call_all([("MULTI",), ("HSETEX", "h", "PX", 1, *pairs(names)),
                              ("SET", "clock", 1, "PX", 1), ("EXEC",)])
        while self.call("EXISTS", "clock"):
            pass
        self.call("SET", "the node now knows that time", 1)

    def test_fields_expire_without_a_command_and_the_last_takes_the_key(self):
        self.call("CONFIG", "SET", "notify-keyspace-events", "KA")
        self.addCleanup(self.call, "CONFIG", "SET", "notify-keyspace-events", "")
        listener = self.enterContext(self.node.connect())
        listener.call("SUBSCRIBE", "__keyspace@0__:h")
        for line, events in (("HSET h a 1; HSETEX h PX 1 FIELDS 1 b 2",
                              b"hset hset hexpire hexpired"),
                             ("HPEXPIRE h 1 FIELDS 1 a", b"hexpire hexpired del")):
            self.ask(line)
            self.assertEqual([listener.reply()[2] for _ in events.split()], events.split())
        self.assertEqual(self.call("DBSIZE"), 0)
        digests = nodes.wait_equal_digests(self.cluster)
        self.assertEqual(digests, digests[:1] * 3)

    def test_no_command_sees_a_field_of_a_backlog(self):
        names = range(12_000)
        self.call("HSET", "h", *pairs(names)[2:])
        last = self.call("HKEYS", "h")[-1].decode()  # the leader removes it last
        for line, expected in (
                (f"HGET h {last}", None), (f"HTTL h FIELDS 1 {last}", [-2]),
                (f"HSETNX h {last} x", 1), (f"HPERSIST h FIELDS 1 {last}", [-2]),
                (f"HINCRBYFLOAT h {last} 1", b"1"), ("HLEN h", 0), ("EXISTS h other", 0),
                ("MULTI; SET s 1; HLEN h; EXEC", [b"OK", 0]),
                ("EVAL return(redis.call('HLEN','h')) 0", 0)):
            with self.subTest(line):
                self.make_backlog(names)
                self.assertEqual(self.ask(line), expected)

    def test_a_backlog_is_neither_renamed_nor_in_the_way_of_a_rename(self):
        for line, expected in (("MOVE h 2", 0), ("RENAMENX s h", 1), ("SELECT 1; MOVE h 0", 1)):
            with self.subTest(line):
                self.ask("FLUSHALL; SELECT 1; SET h v; SELECT 0; SET s v")
                self.make_backlog(range(12_000))
                self.assertEqual(self.ask(line), expected)

    def test_a_ttl_that_a_script_writes_back_keeps_its_deadline(self):
        deadline = self.ask("HSETEX h EX 3600 FIELDS 1 f v; HPEXPIRETIME h FIELDS 1 f")
        for write in ("'HPEXPIRE', 'h', t, 'FIELDS', 1, 'f'",
                      "'HSETEX', 'h', 'PX', t, 'FIELDS', 1, 'f', 'v'"):
            self.call("EVAL", "local t = redis.call('HPTTL', 'h', 'FIELDS', 1, 'f')[1] "
                      f"for i = 1, 500000 do end redis.call({write})", 0)
            self.assertEqual(self.ask("HPEXPIRETIME h FIELDS 1 f"), deadline)

    def test_a_copy_in_the_same_transaction_gets_the_same_deadline(self):
        self.ask("MULTI; HSETEX h EX 3600 FIELDS 1 f v; COPY h copy; EXEC")
        found = hashes_of(self.client)
        self.assertEqual(found[b"h", b"f"], found[b"copy", b"f"])

    def test_bad_arguments_change_nothing(self):
        self.ask("HSET h f v")
        raw = self.enterContext(Raw(self.node.client_port))
        for line in ("HEXPIRE h -1 FIELDS 1 f", "HEXPIRE h x FIELDS 1 f", "HEXPIRE h 0 FIELDS 2 f",
                     "HEXPIRE h 0 FIELDS 0 f", "HEXPIRE h 0 FIELDS 1 f g", "HEXPIRE h 0 NX NX NX",
                     "HEXPIRE h 0 NX GT FIELDS 1 f", f"HPEXPIRE h {2 ** 63 - 1} FIELDS 1 f",
                     "HGETEX h EX 0 PERSIST FIELDS 1 f", "HGETEX h FIELDS 1 f EX",
                     "HSETEX h FNX FXX FIELDS 1 f x", "HSETEX h NX XX FIELDS 1 f x",
                     "HSETEX h EX 1 KEEPTTL FIELDS 1 f x", f"HSETEX h FIELDS {2 ** 63 - 1} f x",
                     "HTTL h FIELDS -1 f", "HPERSIST h FIELD 1 f"):
            self.assertRegex(raw.ask(*line.split()), rb"^-ERR (?!unknown)", line)
        self.assertEqual(hashes_of(self.client), {(b"h", b"f"): [b"v", -1]})


class OneNode(unittest.TestCase):
    def start(self, *flags):
        self.processes = self.enterContext(nodes.Nodes())
        (self.node,) = self.processes.cluster(1, flags)
        if "--found-from" in flags:
            nodes.wait_until(lambda: self.node.is_ok() and "bootstrapped from" in self.node.log(),
                             "it has loaded the file")
        self.client = self.enterContext(self.node.connect())

    def ram(self, *arguments):
        code, _, error = nodes.run(*map(str, arguments), f"127.0.0.1:{self.node.client_port}",
                                   timeout=300)
        self.assertEqual(code, 0, error)

    def load(self, source):
        self.client.call("FLUSHALL")
        self.ram("load", source)
        return hashes_of(self.client)

    def file(self, data):
        path = self.processes.directory / "input"
        path.write_bytes(data)
        return path


class Alone(OneNode):
    def test_a_hash_is_not_evicted_for_the_ttl_of_a_field(self):
        self.start("--max-memory", "2MiB", "--when-full", "expire-first")
        self.client.call("HSETEX", "h", "EX", 1000, *pairs("f"))
        for number in range(100):
            self.client.call("SET", number, b"x" * 50_000, "EX", 9000)
        self.assertEqual(run_lines(self.client, "EXISTS 0; EXISTS h"), [0, 1])

    def test_no_field_expires_before_the_end_of_a_log(self):
        self.start()
        payload = run_lines(self.client, "MULTI; HSETEX h PX 1 FIELDS 2 f v dead v; DUMP h; EXEC")
        payload = payload[-1][1]
        nodes.wait_until(lambda: not self.client.call("EXISTS", "h"), "its deadlines have passed")
        log = self.file(b"".join(encode(*words) for words in (
            ("SELECT", 0),
            ("HSETEX", "h", "PXAT", 5, *pairs(["dead", "kept", "renewed", "PX"], 1)),
            ("HINCRBY", "h", "dead", 1), ("HINCRBY", "h", "kept", 1),
            ("HPERSIST", "h", *fields("kept")), ("HPEXPIREAT", "h", FUTURE, *fields("renewed")),
            ("RENAME", "h", "moved"), ("HSETEX", "large", *pairs(range(4100)), "PXAT", 5),
            ("SET", "string", 1, "PXAT", 5), ("RESTORE", "restored", 0, payload),
            ("HPEXPIREAT", "restored", FUTURE, *fields("f")))))
        expected = {(b"moved", b"kept"): [b"2", -1], (b"moved", b"renewed"): [b"1", FUTURE],
                    (b"restored", b"f"): [b"v", FUTURE]}
        self.assertEqual(self.load(log), expected)
        self.start("--found-from", str(log))
        self.assertEqual(hashes_of(self.client), expected)

    def test_restores_more_expired_fields_than_fit_into_a_transaction(self):
        self.start()
        count = 180_000
        self.client.call("HSETEX", "h", "PXAT", FUTURE, *pairs(["kept"]))
        _, payload = self.client.call_all([
            ("MULTI",), ("HSETEX", "h", "PX", 1, *pairs(range(count))), ("DUMP", "h"),
            ("EXEC",)])[-1]
        nodes.wait_until(lambda: self.client.call("HLEN", "h") == 1, "the others have expired")
        self.client.call("RESTORE", "h", 0, payload, "REPLACE")
        nodes.wait_until(lambda: self.client.call("HLEN", "h") == 1, "they have expired again")
        self.assertEqual(hashes_of(self.client), {(b"h", b"kept"): [b"v", FUTURE]})

    def test_loads_the_types_of_the_release_candidates_of_redis_7_4(self):
        self.start()
        plain = b"\x16\x01h\x02\x81" + FUTURE.to_bytes(8, "big") + b"\x01a\x01v\x00\x01b\x01v"
        packed = (b"\x17\x01p\x17\x17\0\0\0\x03\0\x81a\x02\x81v\x02\xf4"
                  + FUTURE.to_bytes(8, "little") + b"\x09\xff")
        self.assertEqual(self.load(self.file(b"REDIS0012" + plain + packed + b"\xff" + bytes(8))),
                         {(b"h", b"a"): [b"v", FUTURE], (b"h", b"b"): [b"v", -1],
                          (b"p", b"a"): [b"v", FUTURE]})


class Valkey9(OneNode):
    peer = differences.VALKEY_9

    def setUp(self):
        program = newer_servers.required(self.peer)
        self.start()
        # tidy: peer: its append-only file is one of the inputs
        self.server = support.RedisServer(self.processes.directory, program, options=AOF_OPTIONS)
        self.addCleanup(self.server.stop)
        self.source = self.enterContext(nodes.resp.Client(self.server.port))
        for key, size in (("small", 6), ("large", 1200)):
            self.source.call_all([
                ("HSETEX", key, "FNX", "EX", 9000, *pairs(range(size), 1)),
                *(("HPEXPIREAT", key, FUTURE + i, *fields(i)) for i in range(0, size, 3)),
                ("HGETEX", key, "PERSIST", *fields(1)), ("HINCRBYFLOAT", key, 2, 0.5),
                ("HSET", key, 4, "x"), ("HEXPIRE", key, 0, *fields(5))])
        self.expected = hashes_of(self.source)

    def restore_all(self, source, target):
        for key in source.call("KEYS", "*"):
            target.call("RESTORE", key, 0, source.call("DUMP", key), "REPLACE")
        self.assertEqual(hashes_of(target), self.expected)

    def test_every_import_and_export_keeps_the_deadlines(self):
        folder = self.processes.directory
        self.source.call("SAVE")
        self.restore_all(self.source, self.client)
        for source in (folder / "dump.rdb", folder / "appendonlydir",
                       f"redis://127.0.0.1:{self.server.port}"):
            self.assertEqual(self.load(source), self.expected, source)
        self.restore_all(self.client, self.client)
        if self.peer == differences.REDIS_8:
            self.restore_all(self.client, self.source)
        self.ram("dump", "--output", folder / "dump.ram")
        found = self.load(folder / "dump.ram")
        self.assertEqual(found.keys(), self.expected.keys())
        for place, (value, deadline) in self.expected.items():
            self.assertEqual(found[place][0], value)
            # A dump adds the time for which cluster time has paused.
            self.assertIn(found[place][1] - deadline, range(60_000))


class Redis8(Valkey9):
    peer = differences.REDIS_8


if __name__ == "__main__":
    unittest.main(verbosity=2)
