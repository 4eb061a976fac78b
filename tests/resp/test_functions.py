"""FUNCTION and FCALL, against three real nodes and redis-server."""

import threading
import unittest

import support
from support import Raw, nodes


def library(name, *lines):
    return "\n".join((f"#!lua name={name}", *lines))


def returning(name, function, body, flags=""):
    return library(name, f"redis.register_function{{function_name='{function}', flags={{{flags}}},"
                         f" callback=function(keys, args) {body} end}}")


REGISTER = "redis.register_function"
LIBRARIES = (
    "", "return 1", "#!lua name=a", "#!lua\nx", "#!lua name=a name=b\nx", "#!lua nome=a\nx",
    "#!py name=a\nx", "#!lua name=a-b\nx", "#!lua name=\nx",
    f"#!LUA  NAME=\"quoted\"\r\n{REGISTER}('f', function() end)",
    *(library("a", line) for line in (
        "", "syntax error", "error('no')", "x = 1", "return math.random()", "return KEYS",
        "redis.call('PING')", "redis.call = 1", "redis.log(redis.LOG_DEBUG, redis.REDIS_VERSION)",
        f"{REGISTER}()", f"{REGISTER}(1, 2, 3)", f"{REGISTER}('f')", f"{REGISTER}('f', 'g')",
        f"{REGISTER}({{}}, function() end)", f"{REGISTER}('a b', function() end)",
        f"{REGISTER}{{}}", f"{REGISTER}{{1}}", f"{REGISTER}{{[true]=1}}",
        f"{REGISTER}{{function_name='f'}}", f"{REGISTER}{{function_name={{}}}}",
        f"{REGISTER}{{callback=1}}", f"{REGISTER}{{description={{}}}}", f"{REGISTER}{{flags=1}}",
        f"{REGISTER}{{flags={{'x'}}}}", f"{REGISTER}{{flags={{{{}}}}}}", f"{REGISTER}{{other=1}}",
        f"{REGISTER}('f', function() end) {REGISTER}('f', function() end)",
        f"{REGISTER}('f', function(keys, args) return {{keys, args}} end)",
        f"local n = 7 {REGISTER}('F', function() return n + math.floor(1.5) end)",
        f"local r = redis {REGISTER}('f', function() r.register_function('g', r.log) end)",
        f"{REGISTER}{{function_name='f', description='text', callback=function() end,"
        " flags={'no-cluster', 'allow-oom', 'no-writes', 'allow-stale'}}")),
    *(returning("a", "f", body, flags) for flags in ("", "'no-writes'") for body in (
        "return redis.call('SET', keys[1], args[1])", "return redis.call('GET', keys[1])",
        "return KEYS", "y = 1", "error('no')", "return redis.error_reply('MY error')",
        "return redis.call('FCALL', 'f', 0)", "return redis.call('FUNCTION', 'FLUSH')",
        "redis.setresp(3) return redis.call('GET', 'absent')", "return cjson.encode(args)")),
)
REQUESTS = (
    "FCALL", "FCALL f", "FCALL g 0", "FCALL g x", "FCALL f x", "FCALL f -1", "FCALL f 2 a",
    "FUNCTION", "FUNCTION LOAD", "FUNCTION LOAD x y", "FUNCTION DELETE A",
    "FUNCTION KILL", "FUNCTION STATS", "FUNCTION LIST LIBRARYNAME A*",
    "FUNCTION LIST LIBRARYNAME b",
    "FUNCTION LIST WITHCODE WITHCODE", "FUNCTION RESTORE x", "FUNCTION RESTORE xxxxxxxxxxxxxxxx",
    "FUNCTION RESTORE x y", "FUNCTION RESTORE x FLUSH z", "COMMAND GETKEYS FCALL f 1 a b",
    "FUNCTION DELETE a", "FCALL f 0", "FUNCTION STATS")


class Functions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.redis = support.RedisServer(cls.enterClassContext(support.scratch()))
        cls.addClassCleanup(cls.redis.stop)
        cls.all_nodes = cls.enterClassContext(nodes.Nodes())
        cls.cluster = cls.all_nodes.cluster(3)

    def setUp(self):
        self.theirs = self.enterContext(Raw(self.redis.port))
        self.raws = [self.enterContext(Raw(node.client_port)) for node in self.cluster]
        self.ours = self.raws[0]
        self.same("FLUSHALL")
        self.same("FUNCTION", "FLUSH")

    def same(self, *words):
        theirs = self.theirs.ask(*words)
        self.assertEqual(self.ours.ask(*words), theirs, words)
        return theirs

    def load(self, source):
        self.assertEqual(self.ours.ask("FUNCTION", "LOAD", "REPLACE", source)[:1], b"$")

    def test_replies_are_those_of_redis(self):
        for version in (2, 3):
            for raw in (self.ours, self.theirs):
                raw.ask("HELLO", version)
            for source in LIBRARIES:
                with self.subTest(source, version=version):
                    self.same("FUNCTION", "FLUSH")
                    if self.same("FUNCTION", "LOAD", source).startswith(b"-"):
                        continue
                    self.same("FUNCTION", "LOAD", source)
                    self.same("FUNCTION", "LIST", "WITHCODE")
                    self.same("FCALL", "f", 1, "key", "argument")
                    self.same("FCALL_RO", "F", 1, "key", "argument")
                    self.same("EVAL", "return {KEYS, math.pi}", 1, "key")
            self.same("FUNCTION", "LOAD", returning("b", "F", "return 1"))
            for line in REQUESTS:
                with self.subTest(line, version=version):
                    self.same(*line.split())

    def test_dumps_are_exchanged_with_redis(self):
        def dump(raw):
            return raw.ask("FUNCTION", "DUMP").split(b"\r\n", 1)[1][:-2]
        for name in "ab":
            self.same("FUNCTION", "LOAD", returning(name, name, f"return '{name * 300}'"))
        for payload in (dump(self.ours), dump(self.theirs)):
            self.same("FUNCTION", "DELETE", "a")
            self.same("FUNCTION", "RESTORE", payload)  # b exists, so a is not loaded either
            self.same("FCALL", "a", 0)
            self.same("FUNCTION", "LOAD", returning("c", "a", "return 'c'"))
            self.same("FUNCTION", "RESTORE", payload, "REPLACE")  # c has the function a
            self.assertEqual(self.same("FUNCTION", "RESTORE", payload, "FLUSH"), b"+OK\r\n")
            self.same("FUNCTION", "RESTORE", payload, "REPLACE")
            self.same("FUNCTION", "RESTORE", payload[:-1] + bytes([payload[-1] ^ 1]))
            for name in "abc":
                self.same("FCALL", name, 0)
                self.same("FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE")

    def test_a_backup_has_the_libraries(self):
        self.load(returning("a", "f", "return 1", "'no-writes'"))
        before = self.ours.ask("FUNCTION", "LIST", "WITHCODE")
        address = f"127.0.0.1:{self.cluster[1].client_port}"
        backup = f"{self.enterContext(support.scratch())}/backup.ram"
        support.run(nodes.BINARY, "dump", address, "--output", backup)
        self.ours.ask("FUNCTION", "FLUSH")
        support.run(nodes.BINARY, "load", backup, address)
        self.assertEqual(self.ours.ask("FUNCTION", "LIST", "WITHCODE"), before)

    def test_multi_and_pipelines_see_their_own_changes(self):
        commands = [("FCALL", "f", 0), ("FUNCTION", "LOAD", returning("a", "f", "return 1")),
                    ("FCALL", "f", 0), ("INCR", "n"), ("FUNCTION", "LIST"),
                    ("FUNCTION", "LOAD", "REPLACE", returning("a", "f", "return 2")),
                    ("FCALL", "f", 0), ("FUNCTION", "DELETE", "a"), ("FCALL", "f", 0)]
        for sent in (commands, [("MULTI",), *commands, ("EXEC",)]):
            for raw in (self.ours, self.theirs):
                raw.send(b"".join(support.encode(*words) for words in sent))
            for words in sent:
                self.assertEqual(self.ours.reply(), self.theirs.reply(), words)

    def test_no_node_runs_old_code_after_a_replacement(self):
        for version in range(30):
            for name, body, flags in (("r", "", "'no-writes'"),
                                      ("w", "redis.call('INCR', 'n')", "")):
                source = returning(name, name, f"{body} return {version}", flags)
                self.raws[version % 3].ask("FUNCTION", "LOAD", "REPLACE", source)
                for raw in self.raws:
                    self.assertEqual(raw.ask("FCALL", name, 0), b":%d\r\n" % version)

    def test_a_running_call_of_old_code_does_not_commit(self):
        self.load(returning("a", "f", "for i = 1, 2e7 do end return redis.call('SET', 'by', 1)"))
        self.ours.send(support.encode("FCALL", "f", 0))
        with Raw(self.cluster[0].client_port) as other:
            nodes.wait_until(lambda: b"duration_ms" in other.ask("FUNCTION", "STATS"), "it runs")
        replies = self.raws[1]
        for words in (("MULTI",), ("SET", "by", "replacement"),
                      ("FUNCTION", "LOAD", "REPLACE",
                       returning("a", "f", "return redis.call('SET', 'by', 2)")), ("EXEC",)):
            replies.ask(*words)
        self.assertEqual(self.ours.reply(), b"+OK\r\n")
        self.assertNotEqual(self.ours.ask("GET", "by"), b"$1\r\n1\r\n")

    def test_kill_applies_nothing(self):
        self.load(returning("a", "f", "redis.call('SET', 'a', 1) while true do end"))
        self.ours.send(support.encode("FCALL", "f", 0, "word"))
        with Raw(self.cluster[0].client_port) as other:
            nodes.wait_until(lambda: b"word" in other.ask("FUNCTION", "STATS"), "it runs")
            self.assertEqual(other.ask("FUNCTION", "KILL"), b"+OK\r\n")
        self.assertRegex(self.ours.reply(), b"^-ERR Script killed.*nothing was applied. script: f")
        self.assertEqual(self.ours.ask("EXISTS", "a"), b":0\r\n")

    def test_concurrent_calls_at_all_nodes_are_serializable(self):
        self.load(returning("a", "f", "return redis.call('SET', 'n', 1 + (redis.call('GET', 'n')"
                                      " or 0))"))

        def call(raw):
            for _ in range(30):
                raw.ask("FCALL", "f", 0)
        threads = [threading.Thread(target=call, args=(raw,)) for raw in self.raws]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(self.ours.ask("GET", "n"), b"$2\r\n90\r\n")

    def test_once_runs_a_function_once(self):
        once = ("RAM.ONCE", "token", "FCALL", "f", 1, "n")
        self.assertEqual(self.ours.ask(*once), b"-ERR Function not found\r\n")
        self.load(returning("a", "f", "return redis.call('INCR', keys[1])"))
        for raw in self.raws:
            self.assertEqual(raw.ask(*once), b":1\r\n")

    def test_a_function_has_the_rights_of_its_caller(self):
        self.same("FUNCTION", "LOAD", returning("a", "f", "return redis.call('SET', args[1], 1)"))
        self.same("ACL", "SETUSER", "caller", "on", ">secret", "~mine*", "+fcall", "+set")
        self.same("AUTH", "caller", "secret")
        for line in ("FCALL f 0 mine", "FCALL f 0 other", "FCALL f 1 other mine", "FCALL_RO f 0",
                     "FUNCTION FLUSH", "FUNCTION DUMP"):
            self.same(*line.split())

    def test_a_restore_stops_at_the_limits_before_it_has_run_all_libraries(self):
        described = (f"{REGISTER}{{function_name='f%d', description=('x'):rep(1e6),"
                     " callback=function() end}")
        sources = [library(f"a{i}", described % i) for i in range(32)] + [library("z", "error()")]
        body = b"".join(b"\xf5\x80" + len(each).to_bytes(4, "big") + each.encode()
                        for each in sources) + b"\x0a\x00"
        crc = 0
        for byte in body:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
        self.assertIn(b"FUNCTION DELETE makes room",
                      self.ours.ask("FUNCTION", "RESTORE", body + crc.to_bytes(8, "little")))

    def test_limits_are_errors_that_change_nothing(self):
        many = f"for i = 1, 6000 do {REGISTER}('%s' .. i, function() end) end"
        self.load(library("a", many % "a"))
        for source, error in ((library("b", many % "b"), b"FUNCTION DELETE makes room"),
                              (library("b", many.replace("6000", "1e9") % "b"), b"exceed 1 MiB"),
                              (returning("b", "b" * 70_000, ""), b"at most 65535 bytes")):
            self.assertIn(error, self.ours.ask("FUNCTION", "LOAD", source))
        self.assertIn(b"libraries_count\r\n:1\r\n", self.ours.ask("FUNCTION", "STATS"))


class FullAndChangingCluster(unittest.TestCase):
    def test_libraries_survive_flushall_full_memory_and_their_node(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, ("--max-memory", "2MiB"))
            grow = "return redis.call('APPEND', 'k', string.rep('v', 1500000))"
            with Raw(cluster[0].client_port) as raw:
                raw.ask("FUNCTION", "LOAD", returning("a", "grow", grow))
                raw.ask("FUNCTION", "LOAD", returning("b", "force", grow, "'allow-oom'"))
                self.assertEqual(raw.ask("FCALL", "grow", 0), b":1500000\r\n")
                self.assertRegex(raw.ask("FCALL", "grow", 0), b"^-OOM")
                self.assertEqual(raw.ask("FCALL", "force", 0), b":3000000\r\n")
                self.assertRegex(raw.ask("FUNCTION", "LOAD", returning("c", "c", "")), b"^-OOM")
                self.assertEqual(raw.ask("FUNCTION", "DELETE", "b"), b"+OK\r\n")
                raw.ask("FLUSHALL")
            cluster[0].kill()
            cluster[0].start()
            nodes.wait_until(cluster[0].is_ok, "the node is back")
            self.assertEqual(cluster[0].ask("FCALL", "grow", 0), 1500000)


if __name__ == "__main__":
    unittest.main()
