"""After a live migration and more writes, the steps of "Back to Redis" in the manual give a server
that has all the data."""

import re
import shutil
import subprocess
import unittest

import redis_files
from redis_files import FUTURE
from support import nodes
from test_follow import Case, run

# tidy: peer: a table above 15 is a subject of the test
MANY_DATABASES = ("--databases", 64)
HIGH_TABLE = 20


def contents(port, tables):
    found = {"functions": sorted(each[-1] for each in run(port, "FUNCTION LIST WITHCODE"))}
    for table in tables:
        with redis_files.connect(port, table) as client:
            ask = client.execute_command
            for key in ask("KEYS", "*"):
                found[table, key] = [redis_files.value_of(client, key), ask("PEXPIRETIME", key)]
    return found


class WayBack(Case):
    maxDiff = None

    def dump(self, *flags):
        code, _, said = nodes.run("dump", self.address, *map(str, flags), timeout=200)
        self.assertEqual(code, 0, said)
        return said

    def assert_source_is_current(self, tables, has_field_ttls):
        self.assertEqual(contents(self.source, tables), contents(self.port, tables))
        if has_field_ttls:
            self.assertEqual(run(self.source, "HPEXPIRETIME h FIELDS 2 a b"), [FUTURE, -1])
        self.assertEqual(run(self.source, "FCALL later 0"), 7)
        self.assertEqual(run(self.source, "SET writable 1"), b"OK")

    def go_back(self, target):
        name = None if target == "redis7" else target
        self.start_ram()
        self.start_source(*MANY_DATABASES, name=name)
        redis_files.fill(self.source)
        run(self.source, "RPUSH old a b", HIGH_TABLE)
        run(self.source, "SAVE")
        self.load("--cut-over")

        for line in ("DEL string:1", "INCR string:0", "HSET h a 1 b 2", f"PEXPIREAT h {FUTURE + 5}",
                     "RPOP list:long 9", "XREADGROUP GROUP workers new COUNT 2 STREAMS stream >",
                     "FUNCTION DELETE answers",
                     *[f"HPEXPIREAT h {FUTURE} FIELDS 1 a"] * (name is not None)):
            run(self.port, line)
        for line in ("LPOP old", "XADD s 1 f v", "XGROUP CREATE s g 0", f"SET k 1 PXAT {FUTURE}"):
            run(self.port, line, HIGH_TABLE)
        self.node.ask("FUNCTION", "LOAD",
                      "#!lua name=later\nredis.register_function('later', function() return 7 end)")
        self.assert_refuses(self.source, b"NOREPLICAS", "SET k 1")
        self.restart_from_rdb_file(target, name)
        self.pipe_into_running_server(name)

    def restart_from_rdb_file(self, target, name):
        file = self.directory / "dump.rdb"
        said = self.dump("--format", "rdb", "--target", target, "--output", file)
        advice = re.search(r"start it with (\S+) (\d+)", said).groups()
        self.servers[self.source].stop()
        shutil.copy(file, self.directory / str(self.source))
        self.start_server(*advice, name=name, port=self.source)
        self.assert_source_is_current((*redis_files.TABLES, HIGH_TABLE), name is not None)

    def pipe_into_running_server(self, name):
        """Without what the manual says that Redis refuses in this way."""
        run(self.source, "CONFIG SET min-replicas-to-write 1000")  # tidy: peer: the fence again
        for line in (f"RAM.DROP {HIGH_TABLE}", "XACK stream workers 1002-0", "DEL string:2"):
            run(self.port, line)
        file = self.directory / "backup.ram"
        self.dump("--output", file)
        # tidy: peer: lifts the fence
        for line in ("CONFIG SET min-replicas-to-write 0", "FLUSHALL", "FUNCTION FLUSH"):
            run(self.source, line)
        with file.open("rb") as commands:
            piped = subprocess.run(["redis-cli", "-p", str(self.source), "--pipe"], stdin=commands,
                                   capture_output=True, timeout=200, check=False)
        self.assertEqual(piped.returncode, 0, piped)
        self.assert_source_is_current(redis_files.TABLES, name is not None)

    def test_redis_7(self):
        self.go_back("redis7")

    def test_redis_8(self):
        self.go_back("redis8")

    def test_valkey_9(self):
        self.go_back("valkey9")


if __name__ == "__main__":
    unittest.main(verbosity=2)
