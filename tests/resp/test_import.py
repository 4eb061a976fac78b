"""`ram load` and --found-from read the files of Redis and Valkey, and end up with the same data.

Debian's Redis 7.0 writes its files during the test. The others are in saved/: see redis_files.py.
"""

import bz2
import io
import json
import lzma
import os
import pathlib
import shutil
import struct
import subprocess
import tarfile
import tempfile
import unittest

import redis

import newer_servers
import redis_files
import support
from redis_files import FUTURE, connect, contents
from support import nodes
from relay import Relay

SAVED = pathlib.Path(__file__).resolve().parent / "saved"
PAST = 1_700_000_000_000


def length(number):
    return b"\x80" + struct.pack(">I", number)


def string(text):
    return length(len(text)) + text


def rdb(*items):
    """A file as a server with `rdbchecksum no` writes it."""
    return b"".join((b"REDIS0012", *items, b"\xff", bytes(8)))


def sealed(data):
    """A payload of DUMP."""
    data += b"\x0c\0"
    checksum = 0
    for byte in data:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ (0x95ac9329ac4bc9b5 if checksum & 1 else 0)
    return data + struct.pack("<Q", checksum)


def expiring(deadline, key):
    return b"\xfc" + struct.pack("<q", deadline) + b"\0" + string(key) + string(b"1")


class Import(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(nodes.Nodes())
        cls.node = cls.nodes.add("n1", *nodes.free_ports(2)).start().wait_ok()
        cls.address = f"127.0.0.1:{cls.node.client_port}"
        cls.redis_7 = shutil.which("redis-server") or cls.nodes.directory / "redis-server"
        if not os.path.exists(cls.redis_7):
            os.symlink(shutil.which("redis-check-rdb"), cls.redis_7)
        redis_files.write_files(cls.redis_7, cls.nodes.directory / "redis7")
        cls.servers = [*sorted(SAVED.iterdir()), cls.nodes.directory / "redis7"]

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=self.nodes.directory))
        self.run_in_ram = self.enterContext(connect(self.node.client_port)).execute_command
        self.clear()

    def clear(self):
        self.run_in_ram("FLUSHALL")
        self.run_in_ram("FUNCTION", "FLUSH")

    def load(self, *words, code=0, piped=b""):
        done = subprocess.run([nodes.BINARY, "load", *words, self.address], input=piped,
                              capture_output=True, timeout=100, check=False, env=nodes.ENVIRONMENT)
        said = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, code, said)
        return said

    def write(self, data, name="input"):
        (self.directory / name).write_bytes(data)
        return self.directory / name

    def assert_has(self, expected, node=None):
        found = contents((node or self.node).client_port, expected.parent.name == "redis6")
        wanted = json.loads(expected.read_text(encoding="ascii"))
        self.assertEqual(found, wanted)

    def test_loads_the_snapshot_of_every_server(self):
        for server in self.servers:
            with self.subTest(server.name):
                self.clear()
                self.load(server / "dump.rdb")
                self.assert_has(server / "rdb.json")

    def test_loads_the_append_only_file_of_every_server(self):
        for server in self.servers:
            with self.subTest(server.name):
                self.clear()
                self.load(server / "aof")
                self.assert_has(server / "aof.json")

    def test_a_snapshot_replaces_keys_of_any_type_and_leaves_the_others(self):
        self.run_in_ram("MSET", "list:packed", "a string", "mine", "stays")
        for _ in range(2):
            self.load("-", piped=(SAVED / "redis8" / "dump.rdb").read_bytes())
        self.assertEqual(self.run_in_ram("GETDEL", "mine"), b"stays")
        self.assert_has(SAVED / "redis8" / "rdb.json")

    def test_names_and_counts_what_ram_lacks(self):
        producer = "1 deduplication id of XADD IDMP"
        for source, named in (
                ("valkey9/newer.rdb", []), ("valkey9/newer", []),
                ("redis8/newer.rdb", [producer, "1 of type array",
                                      "1 of type vectorset (ram has no modules)"]),
                ("redis8/newer", [producer, "1 ARSET", "1 VADD"])):
            with self.subTest(source):
                self.clear()
                said = self.load(SAVED / source, code=1 if named else 0)
                for what in named:
                    self.assertIn(what, said)
                self.assertEqual(self.run_in_ram("MGET", "before", "after"), [b"1", b"1"])
                self.assertEqual(self.run_in_ram("HMGET", "packed", "a", "b"), [b"1", b"2"])
                self.assertEqual(self.run_in_ram("HLEN", "plain"), 3)
                self.assertEqual(self.run_in_ram("HPEXPIRETIME", "plain", "FIELDS", 2, "a", "c"),
                                 [FUTURE, -1])

    def test_loads_a_stream_of_redis_8_6(self):
        # Type 26, from its DUMP: two entries, one pending, and an id of XADD IDMP.
        stream = bytes.fromhex(
            "0110000000000000000100000000000000002e2e0000000f0002010001010181610200010201000100"
            "01010104010201f46bfdecb2a201000009000102010401ff0281000001a2b2ecfd6c00010000000201"
            "016701000101000000000000000100000000000000005cfdecb2a2010000010101635cfdecb2a20100"
            "005cfdecb2a2010000010000000000000001000000000000000040644064010870726f647563657201"
            "02696481000001a2b2ecfd6c000100")
        file = self.write(rdb(b"\x1a", string(b"s"), stream, expiring(FUTURE, b"after")))
        self.assertIn("1 deduplication id of XADD IDMP", self.load(file, code=1))
        run = self.run_in_ram
        self.assertEqual(
            [run("XRANGE", "s", "-", "+"), run("XPENDING", "s", "g"), run("GET", "after")],
            [[[b"1-0", [b"a", b"1"]], [b"1798298205548-0", [b"a", b"2"]]],
             [1, b"1-0", b"1-0", [[b"c", b"1"]]], b"1"])

    def test_a_field_that_has_expired_is_not_loaded_from_a_snapshot(self):
        fields = (length(later) + string(name) + string(b"1") for later, name in
                  ((1, b"expired"), (0, b"lasting")))
        self.load(self.write(rdb(b"\x18", string(b"h"), struct.pack("<q", PAST), b"\2", *fields)))
        self.assertEqual(self.run_in_ram("HKEYS", "h"), [b"lasting"])

    @unittest.skipIf(nodes.sanitizer(), "a sanitizer needs memory of its own")
    def test_a_huge_key_needs_no_more_memory_than_a_small_one(self):
        def peak_kib(fields):
            file = self.directory / "dump.rdb"
            with open(file, "wb") as out:
                out.write(b"REDIS0012\4" + string(b"h") + length(fields))
                out.writelines(string(b"%d" % (i % 10)) + string(b"v" * 20_000)
                               for i in range(fields))
                out.write(b"\0" + string(b"too large") + string(bytes(fields * 10_000)))
                out.write(b"\xff" + bytes(8))
            # A child inherits the peak of its parent, so ask the kernel while the load runs.
            with Relay(self.node) as relay, subprocess.Popen(
                    [nodes.BINARY, "load", file, relay.address], stdout=subprocess.DEVNULL) as load:
                try:
                    relay.accept()
                    relay.hold_exec(2)
                    status = pathlib.Path(f"/proc/{load.pid}/status").read_text(encoding="ascii")
                finally:
                    load.kill()
            return int(status.split("VmHWM:")[1].split()[0])
        self.assertLess(peak_kib(2_000), peak_kib(200) + 12_000)

    def test_commands_that_are_too_much_for_one_transaction_are_split(self):
        self.load(self.write(support.encode("SETRANGE", "a", 12 << 20, "x") + b"".join(
            support.encode("COPY", "a", name) for name in "bcd") + support.encode("INCR", "n")))
        self.assertEqual(self.run_in_ram("STRLEN", "d"), (12 << 20) + 1)
        self.assertEqual(self.run_in_ram("GET", "n"), b"1")

    def start_redis_7(self, *files):
        for file in files:
            shutil.copy(file, self.directory)
        return self.enterContext(redis_files.server(self.redis_7, self.directory))

    def test_copies_every_type_from_a_running_redis(self):
        port = self.start_redis_7(self.servers[-1] / "dump.rdb")
        self.run_in_ram("SET", "list:long", "a string")
        self.load(f"redis://127.0.0.1:{port}")
        self.assert_has(self.servers[-1] / "rdb.json")

    def test_loads_what_redis_cli_writes_to_standard_output(self):
        port = self.start_redis_7(self.servers[-1] / "dump.rdb")
        data = subprocess.run(["redis-cli", "-p", str(port), "--rdb", "-"], capture_output=True,
                              timeout=60, check=True).stdout
        self.assertRegex(data[-40:], b"[0-9a-f]{40}")
        self.load(self.write(data))
        self.clear()
        self.load("-", piped=data)
        self.assert_has(self.servers[-1] / "rdb.json")
        self.assertIn("damaged", self.load("-", piped=data + support.encode("PING"), code=2))

    def test_a_logged_command_may_have_more_elements_than_a_transaction(self):
        pairs = [number // 2 for number in range(2 * 175_000)]
        self.load(self.write(support.encode("ZADD", "z", 7, 174_999) +
                             support.encode("ZADD", "z", "NX", *pairs)))
        self.assertEqual(self.run_in_ram("ZCARD", "z"), 175_000)
        self.assertEqual(self.run_in_ram("ZMSCORE", "z", 4_000, 174_999), [b"4000", b"7"])

    def test_restores_the_payloads_of_every_server(self):
        for server in self.servers:
            wanted = json.loads((server / "rdb.json").read_text(encoding="ascii"))
            payloads = json.loads((server / "payloads.json").read_text(encoding="ascii"))
            with self.subTest(server.name), connect(self.node.client_port) as client:
                for key, payload in payloads.items():
                    self.run_in_ram("RESTORE", "k", 0, bytes.fromhex(payload), "REPLACE")
                    self.assertEqual(redis_files.value_of(client, "k", server.name != "redis6"),
                                     wanted[f"0 {key}"][0], key)

    def test_redis_and_valkey_restore_the_payloads_of_ram(self):
        self.load(self.servers[-1] / "dump.rdb")
        self.run_in_ram("HSET", "hash:large", *(f"{i:060}" for i in range(20_000)))
        for program in (*newer_servers.programs().values(), self.redis_7):
            if program == self.redis_7:  # it encodes one size differently: docs/formats/rdb.md
                self.assertEqual(self.run_in_ram("XDEL", "stream", f"{2**63 + 5}-0"), 1)
            with self.subTest(program), redis_files.server(program, self.directory) as port, \
                    connect(port) as theirs, connect(self.node.client_port) as ours:
                # tidy: peer: by default, it does not check the inside of a payload
                theirs.execute_command("CONFIG", "SET", "sanitize-dump-payload", "yes")
                for key in self.run_in_ram("KEYS", "*"):
                    theirs.execute_command("RESTORE", key, 0, self.run_in_ram("DUMP", key))
                    self.assertEqual(redis_files.value_of(theirs, key),
                                     redis_files.value_of(ours, key), key)

    def test_dump_and_restore_in_transactions_and_scripts(self):
        run = self.run_in_ram
        for fields in (2, 20_000):
            run("DEL", "h", "copy")
            run("HSET", "h", *range(fields))
            payload = run("DUMP", "h")
            self.assertEqual(run("EVAL", "return redis.call('DUMP', KEYS[1])", 1, "h"), payload)
            with connect(self.node.client_port).pipeline() as multi:
                multi.execute_command("DUMP", "h")
                multi.execute_command("RESTORE", "copy", FUTURE, payload, "ABSTTL")
                multi.execute_command("RESTORE", "h", 0, payload)
                multi.execute_command("RESTORE", "h", PAST, payload, "ABSTTL", "REPLACE")
                dumped, restored, busy, expired = multi.execute(raise_on_error=False)
            self.assertEqual((dumped, restored, expired), (payload, b"OK", b"OK"))
            self.assertIn("BUSYKEY", str(busy))
            self.assertEqual([run("HLEN", "copy"), run("PEXPIRETIME", "copy"), run("EXISTS", "h")],
                             [fields // 2, FUTURE, 0])

    def test_restore_is_one_keyspace_event(self):
        self.run_in_ram("HSET", "h", *range(5_000))
        self.run_in_ram("CONFIG", "SET", "notify-keyspace-events", "KA")
        self.addCleanup(self.run_in_ram, "CONFIG", "SET", "notify-keyspace-events", "")
        with support.Raw(self.node.client_port) as listener:
            listener.ask("SUBSCRIBE", "__keyspace@0__:h")
            self.run_in_ram("RESTORE", "h", 100_000, self.run_in_ram("DUMP", "h"), "REPLACE")
            self.run_in_ram("PERSIST", "h")
            self.assertEqual([listener.reply().split()[-1] for _ in range(2)],
                             [b"restore", b"persist"])

    def test_restore_changes_nothing_if_it_cannot_restore_everything(self):
        self.run_in_ram("SET", "k", "stays")
        field = string(b"f") + string(b"v")
        for data, why in ((b"\4\0", "Bad data format"), (b"\4\2" + field, "Bad data format"),
                          (b"\x18" + struct.pack("<q", FUTURE) + b"\2\1" + field, "Bad data"),
                          (b"\x1c\0\0", "of type array")):
            with self.assertRaisesRegex(redis.ResponseError, why):
                self.run_in_ram("RESTORE", "k", 0, sealed(data), "REPLACE")
            self.assertEqual(self.run_in_ram("GET", "k"), b"stays")

    def directory_of(self, base, *logs):
        parts = self.directory / "it's a backup"
        parts.mkdir()
        names = ["a b.1.base.rdb"] + [f"a b.{i + 1}.incr.aof" for i in range(len(logs))]
        for name, data in zip(names, (base, *logs)):
            (parts / name).write_bytes(data)
        (parts / "a b.manifest").write_text("".join(
            f'file "{name}" seq 1 type {"b" if "base" in name else "i"}\n' for name in names))
        return parts

    def test_any_part_of_a_directory_stands_for_all_of_it(self):
        parts = self.directory_of(
            rdb(expiring(PAST, b"a"), expiring(PAST, b"gone"), b"\xfe\3", expiring(FUTURE, b"b")),
            support.encode("INCR", "a") + support.encode("SELECT", 3) + support.encode("INCR", "b"),
            b"#TS:1766308003\r\n" + support.encode("PEXPIREAT", "a", FUTURE))
        before = {path: path.read_bytes() for path in parts.iterdir()}
        for source in (parts, f"{parts}/", *before):
            with self.subTest(source):
                self.clear()
                self.load(source)
                nodes.wait_until(lambda: not self.run_in_ram("EXISTS", "gone"), "it has expired")
                self.assertEqual(contents(self.node.client_port), {
                    "0 a": [["string", "2"], FUTURE], "3 b": [["string", "2"], FUTURE],
                    "functions": []})
        self.assertEqual({path: path.read_bytes() for path in parts.iterdir()}, before)

    def test_a_damaged_file_is_refused_before_anything_is_written(self):
        whole = (SAVED / "valkey9" / "dump.rdb").read_bytes()
        command = support.encode("SET", "a", "1")
        for data, cause in (
                (whole[:-1], "truncated"), (whole[:len(whole) // 2], "truncated"),
                (whole[:7], "truncated"), (b"", "truncated"), (b"X" + whole[1:], "damaged"),
                (whole.replace(b"binary", b"binarx"), "checksum does not match"),
                (rdb(expiring(FUTURE, b"a"), b"\x63"), "the type 99 is unknown"),
                (whole + command + bytes(50), f"byte {len(whole + command)}: the file is damaged"),
                (whole + command + command[:-3], "--partial"),
                (whole + support.encode("MULTI") + command, "--partial")):
            with self.subTest(cause=cause, size=len(data)):
                self.assertIn(cause, self.load(self.write(data, "dump.rdb"), code=2))
                if data.startswith(b"VALKEY"):
                    self.assertIn(cause, self.load("-", piped=data, code=2))
                self.assertEqual(self.run_in_ram("RAM.TABLES"), [])

    def test_the_advice_for_a_damaged_end_saves_the_rest(self):
        intact = rdb(expiring(FUTURE, b"a")) + support.encode("INCR", "a")
        for damage in (bytes(50), b"*2\r\n$4\r\nINCR" + bytes(50)):
            said = self.load(self.write(intact + damage), code=2)
            self.assertTrue(said.endswith(f"truncate -s {len(intact)}\n"), said)
        self.load(self.write(intact))
        self.assertEqual(self.run_in_ram("GET", "a"), b"2")

    def test_a_compressed_file_or_an_archive_is_recognized(self):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            tar.add(self.write(rdb()), "dump.rdb")
        for data, advice in ((lzma.compress(rdb(), preset=0), "with unxz"),
                             (bz2.compress(rdb()), "with bunzip2"),
                             (archive.getvalue(), "if it is an archive, unpack it")):
            self.assertIn(advice, self.load(self.write(data), code=2))
            self.assertIn(advice, self.load("-", piped=data, code=2))

    def test_another_directory_is_answered_with_what_to_load(self):
        parts = self.directory_of(rdb(expiring(FUTURE, b"a")), support.encode("INCR", "a"))
        self.assertIn(f"such as {self.write(rdb(), 'dump.rdb')} or {parts}\n",
                      self.load(self.directory, code=2))
        (parts / "._a b.manifest").write_bytes(b"attributes that macOS has copied")
        self.load(parts)
        (parts / "a b.manifest").unlink()
        self.assertIn("with cat", self.load(parts, code=2))
        self.load(self.write(b"".join(path.read_bytes() for path in sorted(parts.glob("a b.*")))))
        self.assertEqual(self.run_in_ram("GET", "a"), b"2")

    def test_a_directory_needs_all_its_parts(self):
        command = support.encode("INCR", "a")
        parts = self.directory_of(rdb(expiring(FUTURE, b"a")), command + command[:-3], command)
        self.assertIn("a b.1.incr.aof: it is truncated, and is not the last part",
                      self.load("--partial", parts, code=2))
        (parts / "a b.1.incr.aof").rename(parts / "a b.0.incr.aof")
        self.assertIn("a b.1.incr.aof: it cannot be read", self.load(parts, code=2))
        self.assertIn("does not list it", self.load(parts / "a b.0.incr.aof", code=2))
        self.assertEqual(self.run_in_ram("RAM.TABLES"), [])
        (parts / "a b.1.incr.aof").write_bytes(b"")
        (parts / "a b.2.incr.aof").write_bytes(command + command[:-3])
        self.assertIn("1 truncated command at the end", self.load("--partial", parts, code=1))
        self.assertEqual(self.run_in_ram("GET", "a"), b"2")

    def test_a_manifest_that_is_cut_at_the_end_of_a_line_is_refused(self):
        command = support.encode("INCR", "a")
        parts = self.directory_of(rdb(expiring(FUTURE, b"a")), command, command)
        manifest = parts / "a b.manifest"
        lines = manifest.read_text().splitlines(keepends=True)
        for kept in (1, 2):
            manifest.write_text("".join(lines[:kept]))
            self.assertIn(f"does not list a b.{kept}.incr.aof", self.load(parts, code=2))
        self.assertEqual(self.run_in_ram("RAM.TABLES"), [])
        (parts / "a b.2.incr.aof").write_bytes(b"")  # as after a crash
        (parts / "other.3.incr.aof").write_bytes(command)
        self.load(parts)
        self.assertEqual(self.run_in_ram("GET", "a"), b"2")
        manifest.write_text(lines[0] + lines[1].replace("type i", "type h"))
        self.load(parts)
        self.assertEqual(self.run_in_ram("GET", "a"), b"1")

    def test_a_file_of_an_empty_server_is_no_error(self):
        self.assertIn("0 writes", self.load(self.write(rdb())))

    def test_a_resumed_load_sets_the_deadlines_of_more_keys_than_it_keeps_in_memory(self):
        keys = [b"%0600d" % number for number in range(4_000)]
        file = self.write(rdb(*(expiring(PAST, key) for key in keys)) +
                          support.encode("RENAME", keys[0], "moved") +
                          support.encode("PEXPIREAT", keys[1], FUTURE))
        with Relay(self.node) as relay, subprocess.Popen(
                [nodes.BINARY, "load", file, relay.address], stdout=subprocess.DEVNULL) as load:
            try:
                relay.accept()
                relay.hold_exec(3)
            finally:
                load.kill()
        self.assertIn("resuming", self.load(file))
        nodes.wait_until(lambda: self.run_in_ram("DBSIZE") == 1, "the others have expired")
        self.assertEqual(self.run_in_ram("PEXPIRETIME", keys[1]), FUTURE)

    def found_from(self, path, count=1):
        ports = nodes.free_ports(2 * count)
        join = [f"127.0.0.1:{port}" for port in ports[count:]]
        cluster = self.enterContext(nodes.Nodes())
        return [cluster.add(f"f{i}", ports[i], ports[count + i], join, ("--found-from", str(path)))
                for i in range(count)]

    def test_a_cluster_bootstraps_from_a_log_with_flushes_and_old_deadlines(self):
        log = b"".join(support.encode(*line.split()) for line in (
            "INCR a", "RENAME a b", f"PEXPIREAT b {FUTURE}", "SELECT 3", "SET c 1", "SET d 1",
            "MOVE c 0", "FLUSHDB", "MULTI", "SETRANGE e 1 x", "APPEND e y", "EXEC"))
        parts = self.directory_of(rdb(expiring(PAST, b"a"), expiring(PAST, b"gone")), log)
        founders = [node.start() for node in self.found_from(parts, 3)]
        for node in founders:
            nodes.wait_until(lambda node=node: "bootstrapped from" in node.log(), "it is loaded")
            node.wait_ok()
        self.assertIn(f"{parts}, an append-only file", "".join(node.log() for node in founders))
        nodes.wait_until(lambda: not founders[0].ask("EXISTS", "gone"), "it has expired")
        self.assertEqual(contents(founders[0].client_port), {
            "0 b": [["string", "2"], FUTURE], "0 c": [["string", "1"], -1],
            "3 e": [["string", "\0xy"], -1], "functions": []})

    def assert_bootstraps(self, path, expected):
        (node,) = self.found_from(path)
        node.start()
        nodes.wait_until(lambda: "bootstrapped from" in node.log(), "it is loaded")
        self.assert_has(expected, node.wait_ok())

    def test_a_cluster_bootstraps_from_the_files_of_a_server(self):
        for file, expected in (("redis6/aof", "redis6/aof.json"), ("redis8/aof", "redis8/aof.json"),
                               ("valkey9/dump.rdb", "valkey9/rdb.json")):
            with self.subTest(file):
                self.assert_bootstraps(SAVED / file, SAVED / expected)

    def dump(self, *flags):
        file = self.directory / "backup.ram"
        code, _, said = nodes.run("dump", self.address, "--output", str(file), *flags)
        self.assertEqual(code, 0, said)
        return file

    def test_a_dump_of_every_type_is_restored_in_every_way(self):
        expected = self.servers[-1] / "rdb.json"
        self.load(self.servers[-1] / "dump.rdb")
        self.run_in_ram("ACL", "SETUSER", "backup", "on", ">secret", "%R~*", "+ram.dump")
        self.addCleanup(self.run_in_ram, "ACL", "DELUSER", "backup")
        file = self.dump("--user", "backup", "--password-file", str(self.write(b"secret\n")))
        self.assertIn(b"ram dump 3 of", file.read_bytes()[:50])
        self.assert_bootstraps(file, expected)
        self.run_in_ram("RPUSH", "list:long", "replaced by the load")
        self.load(file)
        self.assert_has(expected)

        port = self.start_redis_7()
        piped = subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=file.read_bytes(),
                               capture_output=True, timeout=60, check=False)
        self.assertIn(b"errors: 1,", piped.stdout)  # the pending entry that was deleted
        self.run_in_ram("XACK", "stream", "workers", "1002-0")
        self.assertEqual(contents(port), contents(self.node.client_port))

    def test_a_dump_without_one_part_of_a_collection_is_refused(self):
        self.run_in_ram("RPUSH", "l", *["a"] * 1000, "b")
        whole = self.dump().read_bytes()
        self.clear()
        part = whole.replace(support.encode("RPUSH", "l", "b"), b"")
        self.assertIn("something was removed", self.load(self.write(part), code=2))
        self.assertEqual(self.run_in_ram("RAM.TABLES"), [])

    def test_the_second_dump_format_stays_readable(self):
        golden = SAVED.parent.parent / "cluster" / "dump-2.ram"
        run = self.run_in_ram
        self.addCleanup(run, "ACL", "DELUSER", "reader")
        for table in ("sorted", "vacant"):
            self.addCleanup(run, "RAM.DROP", table)
        self.load("--users", golden)
        with self.node.connect() as client:
            for table, rows in (("sorted", [b"a", b"1", b"b", b"2"]), ("vacant", [])):
                client.call("SELECT", table)
                self.assertEqual(client.call("RAM.RANGE", "-", "+"), rows)
        self.assertEqual([run("TYPE", "empty"), run("XLEN", "empty"),
                          run("ACL", "DRYRUN", "reader", "GET", "string")], [b"stream", 0, b"OK"])
        self.assertEqual(
            [run("GET", "string"), run("HGETALL", "hash"), run("PEXPIRETIME", "hash"),
             run("SMEMBERS", "set"), run("ZRANGE", "zset", 0, -1, "WITHSCORES"),
             run("XRANGE", "stream", "-", "+"), run("XPENDING", "stream", "g"),
             run("FCALL", "answer", 0), run("RAM.IN", "queues", "LPOP", "list", 5)],
            [b"1", [b"f", b"v"], FUTURE, [b"m"], [b"a", b"1.5", b"b", b"inf"],
             [[b"2-0", [b"f", b"w"]]], [2, b"1-0", b"2-0", [[b"c", b"2"]]], 42, [b"x", b"y"]])

    def test_a_dump_can_be_piped_into_a_node(self):
        self.run_in_ram("RAM.IN", "queues", "RPUSH", "list", "x")
        support.run("sh", "-c", f"redis-cli -p {self.node.client_port} --pipe < {self.dump()}")
        self.assertEqual(self.run_in_ram("RAM.IN", "queues", "LPOP", "list", 5), [b"x"])

    def test_no_cluster_bootstraps_from_a_file_that_ram_cannot_load_completely(self):
        for file, cause in ((SAVED / "redis8" / "newer.rdb", "1 of type array"),
                            (self.write(rdb(expiring(FUTURE, b"a"))[:-1]), "it is truncated")):
            (node,) = self.found_from(file)
            self.assertEqual(node.start().process.wait(timeout=nodes.PATIENCE), 2)
            self.assertIn(cause, node.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)
