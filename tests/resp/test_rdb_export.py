"""Redis 7.0, Redis 8 and Valkey 9 start from the files of `ram dump --format rdb`."""

import re
import shutil
import unittest

import newer_servers
import redis_files
from redis_files import contents
from support import nodes


class Export(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        processes = cls.enterClassContext(nodes.Nodes())
        (cls.node,) = processes.cluster(1)
        cls.port = cls.node.client_port
        cls.file = processes.directory / "dump.rdb"
        redis7 = processes.directory / "redis-server"
        redis7.symlink_to(shutil.which("redis-check-rdb"))
        cls.programs = {"redis7": str(redis7), **newer_servers.programs()}

    def setUp(self):
        self.write("FLUSHALL", "FUNCTION FLUSH")

    def write(self, *lines):
        for line in lines:
            self.node.ask(*line.split())

    def export(self, *options, code=0):
        self.file.unlink(missing_ok=True)
        got, _, said = nodes.run("dump", f"127.0.0.1:{self.port}", "--format", "rdb", "--output",
                                 str(self.file), *options, timeout=300)
        self.assertEqual(got, code, said)
        return said

    def started(self, name):
        return redis_files.server(self.programs[name], self.file.parent,
                                  # tidy: peer: by default, it does not check the inside of a value
                                  "--sanitize-dump-payload", "yes")

    def assert_loaded_by(self, *names):
        expected = contents(self.port)
        for name in names:
            with self.subTest(name), self.started(name) as port:
                self.assertEqual(contents(port), expected)

    def test_every_type_for_each_target(self):
        redis_files.fill(self.port)
        for name in self.programs:
            self.export("--target", name)
            self.assert_loaded_by(name)

    def test_one_file_for_all_servers(self):
        redis_files.fill(self.port)
        self.assertIn("lacks: 1 stream entry of a size", self.export(code=1))
        self.write(f"XDEL stream {2 ** 63 + 5}")
        self.node.ask("HSET", "several pieces", *(f"{i:0500}" for i in range(3_000)))
        self.assertEqual(self.export(), "")
        self.assert_loaded_by(*self.programs)

    def test_field_ttls_need_a_target_that_has_them(self):
        far = redis_files.FUTURE
        self.node.ask("HSET", "large", *range(5_000))
        self.write("HSET small 0 a 2 b 4998 c", f"PEXPIREAT small {far + 9}")
        for key in ("small", "large"):
            self.write(f"HPEXPIREAT {key} {far} FIELDS 1 0",
                       f"HPEXPIREAT {key} {far - 1} FIELDS 1 4998")
        self.assertIn("lacks: 4 TTLs of hash fields", self.export(code=1))
        for name in newer_servers.programs():
            self.export("--target", name)
            with self.subTest(name), self.started(name) as port, nodes.resp.Client(port) as client:
                self.assertEqual(contents(port), contents(self.port))
                for key in ("small", "large"):
                    self.assertEqual(client.call("HPEXPIRETIME", key, "FIELDS", 3, 0, 2, 4998),
                                     [far, -1, far - 1])
        self.export("--target", "redis7", code=1)
        self.write("HPERSIST small FIELDS 2 0 4998", "HPERSIST large FIELDS 2 0 4998")
        self.assert_loaded_by("redis7")

    def test_no_keys(self):
        self.export()
        self.assert_loaded_by(*self.programs)

    def test_odd_streams(self):
        self.write("XADD low 5 f v", "XDEL low 5", "XSETID low 2 FORCE",
                   "XGROUP CREATE low ahead 99", "XCLAIM low ahead c 0 700 FORCE JUSTID DELETED",
                   f"XADD high {2 ** 64 - 1}-{2 ** 64 - 1} f v",
                   f"XSETID high {2 ** 64 - 1}-{2 ** 64 - 1} ENTRIESADDED {2 ** 63 - 1}")
        self.export()
        self.assert_loaded_by(*self.programs)

    def test_what_is_left_out_is_named_and_counted(self):
        self.addCleanup(self.write, "RAM.DROP 3", "ACL DELUSER ann")
        self.write("RAM.IN shop SET a 1", "RAM.IN shop RPUSH b 1 2", "RAM.IN 016 SET a 1",
                   "RAM.IN 1000000 SET a 1",
                   "RAM.CREATE 3 ORDERED", "RAM.IN 3 SET a 1", "ACL SETUSER ann", "XADD s 1 f v",
                   "XSETID s 1 ENTRIESADDED 9", "XGROUP CREATE s g 1 ENTRIESREAD 9",
                   "XSETID s 1 ENTRIESADDED 1", "XGROUP CREATECONSUMER s g released",
                   "XNACK s g FAIL IDS 1 1 FORCE")
        said = self.export(code=1)
        for what in ("2 keys in the table shop", "1 key in the table 016", "1 key order",
                     "1 key in the table 1000000",
                     "1 release by XNACK", "1 entries-read", "has no users"):
            self.assertIn(what, said)
        self.write("XCLAIM s g released_ 0 1 JUSTID", "XGROUP SETID s g 1 ENTRIESREAD 1")
        self.assert_loaded_by(*self.programs)

    def test_libraries_that_need_the_names_of_valkey(self):
        needs = {"global": "server", "name": "redis.SERVER_NAME", "version": "redis.VALKEY_VERSION",
                 "computed": "redis['VALKEY_' .. 'VERSION_NUM']"}
        loads = {"plain": "redis.REDIS_VERSION -- server", "late": "function() return server end"}
        for name, value in (needs | loads).items():
            self.node.ask("FUNCTION", "LOAD", f"#!lua name={name}\nlocal value = {value}\n"
                          f"redis.register_function('{name}', function() return 1 end)")
        self.write("SET k 1")

        def libraries(port):
            with redis_files.connect(port) as client:
                self.assertEqual(client.execute_command("GET", "k"), b"1")
                return {each[1].decode() for each in client.execute_command("FUNCTION", "LIST")}
        for target in ((), ("--target", "redis7"), ("--target", "redis8")):
            said = self.export(*target, code=1)
            self.assertEqual(set(re.findall(r"function library (\w+)", said)), set(needs))
            for name in self.programs.keys() & (target or self.programs):
                with self.subTest(name), self.started(name) as port:
                    self.assertEqual(libraries(port), set(loads))
        self.export("--target", re.search(r"use --target (\w+)", said)[1])
        if "valkey9" in self.programs:
            with self.started("valkey9") as port:
                self.assertEqual(libraries(port), {*needs, *loads})

    def test_the_tables_of_the_loader_are_in_no_dump(self):
        address, file = f"127.0.0.1:{self.port}", self.file.with_suffix(".ram")
        for line, is_unfinished in (("ram.import SET position done,a:1", False),
                                    ("ram.import SET position following,a:1", True),
                                    ("ram.load SET a 1", True),
                                    ("ram.load.0123456789abcdef.3 RPUSH a 1", True)):
            with self.subTest(line):
                self.write("FLUSHALL", "SET k 1", f"RAM.IN {line}")
                self.assertEqual("unfinished" in self.export(), is_unfinished)
                self.assert_loaded_by("redis7")
                # Several pieces come before the loader's table, and several after it.
                others = {b"0", b"ram.load.of.a.user.with.dots", b"z"}
                for table in others:
                    self.node.ask("RAM.IN", table, "SET", "large", "ram.load" * 100_000)
                code, _, said = nodes.run("dump", address, "--output", str(file))
                self.assertEqual((code, "unfinished" in said), (0, is_unfinished))
                self.write("FLUSHALL")
                self.assertEqual(nodes.run("load", str(file), address)[0], 0)
                self.assertEqual({table[1] for table in self.node.ask("RAM.TABLES")}, others)

    def test_wrong_options(self):
        self.assertIn("valkey9", self.export("--target", "redis6", code=2))
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{self.port}", "--target", "redis8")[0], 2)


if __name__ == "__main__":
    unittest.main()
