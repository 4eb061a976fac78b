"""Redis 7.0, Redis 8 and Valkey 9 start from the files of `ram dump --format rdb`."""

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
        self.assertIn("lacks: 4 TTL of a hash field", self.export(code=1))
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
        self.write("RAM.IN shop SET a 1", "RAM.IN shop RPUSH b 1 2", "RAM.IN 16 SET a 1",
                   "RAM.CREATE 3 ORDERED", "RAM.IN 3 SET a 1", "ACL SETUSER ann", "XADD s 1 f v",
                   "XGROUP CREATE s g 1 ENTRIESREAD 9", "XGROUP CREATECONSUMER s g released",
                   "XNACK s g FAIL IDS 1 1 FORCE")
        said = self.export(code=1)
        for what in ("2 key in the table shop", "1 key in the table 16", "1 key order",
                     "1 release by XNACK", "1 entries-read", "has no users"):
            self.assertIn(what, said)
        self.write("XCLAIM s g released_ 0 1 JUSTID", "XGROUP SETID s g 1 ENTRIESREAD 1")
        self.assert_loaded_by(*self.programs)

    def test_wrong_options(self):
        self.assertIn("valkey9", self.export("--target", "redis6", code=2))
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{self.port}", "--target", "redis8")[0], 2)


if __name__ == "__main__":
    unittest.main()
