"""Files that were damaged, converted or mistyped are refused with the cause, or load correctly."""

import pathlib
import random
import re
import subprocess
import tempfile
import unittest

import newer_servers
import redis_files
from redis_files import connect, contents
from support import encode, nodes
from relay import Relay
from test_import import rdb, sealed, string

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "cluster"
MARK = b"\xef\xbb\xbf"


def with_line_ends(data, end):
    return re.sub(rb"\r?\n", end, data)


class OneNode(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.node = self.start("n1")

    def start(self, name, *flags):
        return self.nodes.add(name, *nodes.free_ports(2), flags=flags).start().wait_ok()

    def write(self, data, name="input"):
        (self.nodes.directory / name).write_bytes(data)
        return self.nodes.directory / name

    def ram(self, *words, code=0, piped=b""):
        done = subprocess.run([nodes.BINARY, *words, f"127.0.0.1:{self.node.client_port}"],
                              input=piped, capture_output=True, timeout=100, check=False,
                              env=nodes.ENVIRONMENT)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout if code == 0 else done.stderr.decode()

    def assert_refused(self, data, cause, *flags):
        said = self.ram("load", *flags, self.write(data) if isinstance(data, bytes) else data,
                        code=2)
        self.assertIn(cause, said)
        self.assertNotIn("secret", said.lower())
        self.assertEqual(self.node.ask("RAM.TABLES"), [])
        self.assertEqual(self.node.ask("ACL", "USERS"), [b"default"])

    def assert_no_bootstrap(self, data, cause):
        node = self.nodes.add("founder", *nodes.free_ports(2),
                              flags=("--found-from", str(self.write(data))))
        self.assertEqual(node.start().process.wait(timeout=nodes.PATIENCE), 2)
        self.assertIn(cause, node.log())


class Dumps(OneNode):
    def dump_of(self, value):
        self.node.ask("SET", "k", value)
        dump = self.ram("dump")
        self.node.ask("FLUSHALL")
        return dump

    def test_a_loaded_dump_is_written_again_with_its_revision(self):
        def commands(data):  # the head has the time, and the order of keys is arbitrary
            return sorted(re.sub(rb" of \S+Z|\$\d+\r\n(?=ram dump)|(?<=crc64: )\d+", b"", data)
                          .split(b"\r\n*"))

        def without_revision(data):  # as in the golden dumps
            data, found = re.subn(rb"\*2\r\n\$4\r\nECHO\r\n\$\d+\r\nram dump at revision \d+\r\n",
                                  b"", data)
            self.assertEqual(found, 1)
            return re.sub(rb"(?<=commands: )\d+", lambda count: b"%d" % (int(count[0]) - 1), data)

        self.ram("load", "--users", GOLDEN / "dump-3.ram")
        dump = self.ram("dump")
        self.assertEqual(commands(without_revision(dump)),
                         commands((GOLDEN / "dump-3.ram").read_bytes()))
        checksum = 0
        for byte in dump[:dump.rindex(b"*2")]:
            checksum ^= byte
            for _ in range(8):
                checksum = checksum >> 1 ^ (0x95ac9329ac4bc9b5 if checksum & 1 else 0)
        self.assertTrue(dump.endswith(b", crc64: %d\r\n" % checksum))

        self.node = self.start("additions")
        self.ram("load", GOLDEN / "dump-3-additions.ram")
        self.assertEqual(commands(without_revision(self.ram("dump"))),
                         commands((GOLDEN / "dump-3-additions.ram").read_bytes()))

    def test_a_changed_value_is_loaded_only_on_request(self):
        changed = self.dump_of("green").replace(b"green", b"greem")
        self.assert_refused(changed, "checksum does not match")
        self.assert_no_bootstrap(changed, "checksum does not match")
        self.assertIn("checksum", self.ram("load", "--partial", self.write(changed), code=1))
        self.assertEqual(self.node.ask("GET", "k"), b"greem")
        self.assertIn("checksum", self.ram("load", "-", piped=changed, code=1))

    def test_a_changed_size_is_refused_without_a_checksum_too(self):
        def dump_of(value):
            return (encode("ECHO", "ram dump 1 of 2026-12-21T09:15:03.123Z") + encode("SELECT", 0) +
                    encode("SET", "k", value) + encode("ECHO", "ram dump whole, keys: 1"))

        for data in (with_line_ends(dump_of("hello\n"), b"\r\n"),
                     with_line_ends(dump_of("two\nlines\n"), b"\r\n"),
                     dump_of("green").replace(b"green", b"blue"),
                     dump_of("Zürich").decode().encode("cp1252")):
            self.assert_refused(data, "declared size")
            self.assertIn("declared size", self.ram("load", "-", piped=data, code=2))
            self.assertIsNone(self.node.ask("GET", "k"))
            self.node.ask("FLUSHALL")

    def test_a_refusal_names_the_damage(self):
        dump = self.dump_of("green")
        for data, cause in (
                (dump + b"Connection to host closed.\n", "text follows the end of the dump"),
                (b"nohup: ignoring input\n" + dump[:dump.rindex(b"*2")], "dump is truncated"),
                (b"Password: " + dump, "outside any command"),
                (dump[dump.index(b"*", 1):], "lost its beginning"),
                (with_line_ends(dump, b"\r"), "converted to \\r;"),
                (with_line_ends(dump, b"\r\r\n"), "converted to \\r\\r\\n"),
                (with_line_ends(dump, b" \r\n"), "*2 is followed by a space"),
                (dump.replace(b"\r\n", b"\n", 1), "and others with \\n")):
            with self.subTest(cause):
                self.assert_refused(data, cause)
        self.assert_no_bootstrap(with_line_ends(dump, b"\r"), "line ends were converted")

    def test_changes_that_leave_the_data_intact_are_accepted(self):
        dump = self.dump_of("green")
        for data in (with_line_ends(dump, b"\n"), MARK + dump + b"\n",
                     b"SET a 1\n" + dump + b"SET b 1\n"):
            self.ram("load", self.write(data))
            self.assertEqual(self.node.ask("GETDEL", "k"), b"green")


class TypedFiles(OneNode):
    def test_a_refusal_names_the_cause(self):
        for data, cause in (
                (b'RPUSH l "a b"\rSET x 1\r', "\\r alone"), (b"SET a it's\rSET b 1\r", "\\r alone"),
                (b"SET\xc2\xa0k v\n", "no-break space"), (b"SET\xa0k v\n", "no-break space"),
                (b"\x1b[32mSET k v\n", "escape code"), (b"PING\n\x1b[0mSET k v\n", "escape code"),
                ("SET k v\n".encode("utf-16-le"), "UTF-16"),
                ("SET k v\n".encode("utf-16-be"), "UTF-16"),
                (b'SET j {"a":1}\n', 'contains " between single'), (b'SET b "x\ny"', "line break"),
                (b'SET "a" it\'s\n', "contains ' between double")):
            with self.subTest(data):
                self.assert_refused(data, cause)
        said = self.ram("load", self.write(b"SET k\xc2\xa0v\n  >secret\n"), code=1)
        self.assertIn("no-break space", said)
        self.assertNotIn("SECRET", said)

    def test_joined_files_load_and_values_keep_every_character(self):
        self.ram("load", self.write(MARK + b'SET a "\\"\r"\n' + MARK + b"SET b 1\xc2\xa0m\n"))
        self.assertEqual(self.node.ask("MGET", "a", "b"), [b'"\r', b"1\xc2\xa0m"])

    def test_an_acl_file_has_no_quoting(self):
        passwords = (b"pa'ss'", b'"quoted"', b"it's", b'pa"ss', b'"\\n"')
        data = b"".join(MARK + b"user u%d on >%s ~a:'b' ~o'brien:* +get\r\n" % pair
                        for pair in enumerate(passwords))
        self.assertIn("add --users", self.ram("load", self.write(data), code=1))
        self.ram("load", "--users", self.write(data))
        for number, password in enumerate(passwords):
            with self.node.connect() as client:
                client.call("AUTH", f"u{number}", password)
                self.assertIsNone(client.call("GET", "a:'b'"))
        listed = self.node.ask("ACL", "LIST")
        self.node.ask("ACL", "DELUSER", "u0")
        self.ram("load", "--users", "-", piped=b"\n".join(listed))
        self.assertEqual(self.node.ask("ACL", "LIST"), listed)

    def test_an_invalid_acl_file_changes_no_user(self):
        first = b"user a on >secret ~* +@all\n"
        for data, cause in (
                (first + b"  -flushall -config\n", "line 2: it does not begin with 'user'"),
                (first + b"  >secret\n", "line 2"), (first + b"reset\n", "line 2"),
                (b"usr b on >secret\n" + first, "line 1"), (first * 2, "line 2: an earlier line"),
                (first + b"user b on +gett\n", "line 2: word 4: Unknown command"),
                (first + b"user b on >my secret\n", "line 2: word 5"),
                (first + b"user b on (+get\n", "line 2: Unmatched parenthesis"),
                (first + b"user b on # the app\n", "a comment needs a line of its own"),
                (first + b"user %s on\n" % (b"b" * 256), "line 2: the user's name"),
                (first.replace(b" ", b"\xc2\xa0"), "no-break space"),
                (first.replace(b" ~", b"\xc2\xa0~"), "no-break space"),
                (b"user a on >it's\ruser b on\r", "\\r alone"),
                (b"ACL SETUSER a on +@all\n -flushall\n", "line 2: it begins with a rule")):
            with self.subTest(data):
                self.assertIn(cause, self.ram("load", "--users", "-", piped=data, code=2))
                self.assert_refused(data, cause, "--users")


def stream_commands(chance):
    """Commands of which only some ids apply, with their options in every order."""
    yield from (f"XGROUP CREATE s {group} 0 MKSTREAM" for group in "gh")
    for last in range(1, 150):
        def ids(last=last):
            some = [f"{max(last - chance.randrange(6), 0)}{chance.choice(('', '-0', '-1'))}"
                    for _ in range(chance.randint(1, 4))]
            return f"IDS {len(some)} {' '.join(some)}"
        group = chance.choice("gh")
        yield f"XADD s {chance.choice(('', 'KEEPREF', 'ACKED', 'DELREF'))} " \
              f"{last}-{chance.randrange(2)} a 1"
        yield chance.choice((
            f"XREADGROUP GROUP {group} c STREAMS s >", "XREADGROUP GROUP g c STREAMS s >",
            f"XACKDEL s {group} {ids()}", f"XACKDEL s {group} {ids()} KEEPREF",
            f"XACKDEL s {group} {ids()} {ids()}", f"XDELEX s {ids()} KEEPREF {ids()}",
            f"XACKDEL s {group} ACKED {ids()}", f"XACKDEL s {group} DELREF {ids()}",
            f"XNACK s {group} SILENT {ids()}", f"XTRIM s MINID {last // 2} ACKED",
            f"XTRIM s MAXLEN ~ {last // 2} LIMIT 500 DELREF"))


class ServerFiles(OneNode):
    def log_of(self, name, lines):
        """The append-only directory of that server after the commands, and the server's data."""
        program = newer_servers.required(name)
        directory = pathlib.Path(tempfile.mkdtemp(dir=self.nodes.directory))
        with redis_files.server(program, directory, *redis_files.AOF_OPTIONS) as port, \
                connect(port) as client:
            for line in lines:
                client.execute_command(*line.split())
            return directory / "appendonlydir", contents(port)

    def test_stream_deletions_apply_to_the_same_ids_as_in_redis(self):
        log, expected = self.log_of("redis8", stream_commands(random.Random(1)))
        self.ram("load", log)
        self.assertEqual(contents(self.node.client_port), expected)
        founder = self.start("founder", "--found-from", str(log))
        nodes.wait_until(lambda: "bootstrapped from" in founder.log(), "it is loaded")
        self.assertEqual(contents(founder.wait_ok().client_port), expected)

    def test_geo_commands_end_as_in_the_server(self):
        log, expected = self.log_of("valkey9", (
            "GEOADD g 13.4 52.5 a 13.5 52.5 b 2.3 48.9 c", "GEORADIUS g 13 52 99 km STORE near",
            "GEORADIUSBYMEMBER g a 9 km STOREDIST km",
            "GEOSEARCHSTORE far g FROMMEMBER a BYBOX 3000 3000 km DESC COUNT 1"))
        self.ram("load", log)
        self.assertEqual(contents(self.node.client_port), expected)

    def test_other_translations_end_as_the_server(self):
        for name in ("redis8", "valkey9"):
            log, expected = self.log_of(name, (
                "HSET h a 1 b 2 FIELDS 3", "HSETEX h FNX FIELDS 2 a 5 c 6",
                "HSETEX h FXX FIELDS 2 a 5 c 6", "HSETEX h FXX FIELDS 2 FIELDS 1 a EX",
                "HSETEX h PXAT 5 FIELDS 2 b 5 d 6", "HPEXPIREAT h 5 XX FIELDS 2 a c",
                "HINCRBYFLOAT h f 1.5", "HGETDEL h FIELDS 2 f x", "XADD s 1-1 a 1",
                "XTRIM s LIMIT 100 MAXLEN ~ 0", "XADD s LIMIT 100 MINID ~ 9 2-1 a 1",
                "XADD s LIMIT 100 NOMKSTREAM MAXLEN ~ 5 3-1 a 1"))
            self.node.ask("FLUSHALL")
            self.ram("load", log)
            self.assertEqual(contents(self.node.client_port), expected, name)

    def test_a_duplicate_that_redis_has_rejected_is_not_added(self):
        log, expected = self.log_of("redis8", (
            "XADD s IDMP p i * a 1", "XADD s IDMP p i MAXLEN 0 * a 2",
            *["XADD s IDMPAUTO p * a 3"] * 2, "XADD s * a 4"))
        self.assertIn("2 deduplication id", self.ram("load", log, code=1))
        self.assertEqual(contents(self.node.client_port), expected)

    def test_a_directory_that_came_from_redis_6_is_loaded_whole_or_not_at_all(self):
        names = [b"a.aof", *(b"a.aof.%d.incr.aof" % number for number in (1, 2, 3))]
        base, *_ = [self.write(encode("INCR", "n"), name.decode()) for name in names]
        lines = [b"file %s seq 1 type %s" % (name, b"i" if b"incr" in name else b"b")
                 for name in names]
        for kept, missing in (((0,), 1), ((0, 1), 2), ((0, 1, 3), 2), ((1, 2, 3), 0)):
            manifest = self.write(b"\n".join(lines[i] for i in kept), "a.aof.manifest")
            for source in (manifest, base):
                self.assert_refused(source, f"does not list {names[missing].decode()},")
        for end in (b"\n", b"\r"):
            self.write(end.join(lines), "a.aof.manifest")
            self.ram("load", base)
            self.assertEqual(self.node.ask("GETDEL", "n"), b"4")

    def test_a_stream_with_a_wrong_length_is_named_and_loaded_on_request(self):
        self.node.ask("XADD", "s", "7-7", "a", "1")
        payload = self.node.ask("DUMP", "s")[:-10].replace(b"\1\7\7\7\7", b"\3\7\7\7\7")
        self.node.ask("DEL", "s")
        data = rdb(payload[:1], string(b"s"), payload[1:], b"\0", string(b"k"), string(b"v"))
        self.assert_refused(data, "wrong stored length in the stream 's'")
        self.assert_refused(data[:30], "in the key 's'")
        self.assert_no_bootstrap(data, "the stream 's'")
        self.assertIn("the stream 's'", self.ram("load", "--partial", self.write(data), code=1))
        self.assertEqual([self.node.ask("XLEN", "s"), self.node.ask("GET", "k")], [1, b"v"])
        with self.assertRaisesRegex(nodes.resp.CommandError, "Bad data format"):
            self.node.ask("RESTORE", "copy", 0, sealed(payload))

    def test_a_pipe_that_ends_early_is_blamed_on_the_command_before_it(self):
        for data in (b"", rdb()[:-3]):
            self.assertRegex(self.ram("load", "-", piped=data, code=2), "before the pipe.*SAVE")

    def test_the_advice_for_a_lost_node_is_another_member(self):
        with Relay(self.node) as relay:
            load = self.enterContext(subprocess.Popen(
                [nodes.BINARY, "load", self.write(b"INCR n\n"), relay.address],
                stderr=subprocess.PIPE, text=True))
            self.addCleanup(load.kill)
            relay.accept()
            relay.hold_exec()
        said = load.stderr.readline()
        self.assertIn("resume the load at another member", said)
        self.assertNotIn("start a node", said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
