"""Every write command, in a deep pipeline and on a large key, succeeds or meets a stated limit.

None causes an election. `Long` also measures the steps of the nodes' threads with step_timer.cc,
whose path is in RAM_STEP_TIMER. RAM_ONLY is a regular expression that selects cases.
"""

import collections
import functools
import os
import re
import threading
import unittest
import unittest.mock

from support import Raw, encode, nodes

# `elements` of `width` bytes are in a key. `depth` commands are in a pipeline; `scans` if each
# searches the key, and `copies` if each handles all of it.
Shape = collections.namedtuple("Shape", "elements width depth scans copies")

# What the key `k` holds, and the commands that are repeated on it. {i} counts the repetitions from
# 1, {e} is the element with that number, and {n} is the number of elements. A case that starts with
# ~ is a scan, and with * a copy. With ! it is a copy that can be one transaction near the limits.
CASES = {
    "string": """
        APPEND k x | SETRANGE k {i} x | SETBIT k {i} 1 | BITFIELD k INCRBY u8 {i} 1
        *BITOP NOT d k | *COPY k d REPLACE | *RESTORE d 0 {dump} REPLACE
        ~GETEX k EX 1000 | ~SET k x NX GET | ~EXPIRE k 1000; PERSIST k | ~RENAME k d; RENAME d k
        ~DELEX k IFDEQ 0123456789abcdef | DELIFEQ k {e} | GETDEL k | GETSET k {e}
        SET k {e} | SETEX k 1000 {e} | PSETEX k 1000000 {e} | SETNX k {e}
        MSET k {e} {i} x | MSETNX k {e} {i} x | MSETEX 2 k {e} {i} x EX 1000
        RAM.CAS k 1 {e} | RAM.OWN {i} {e}""",
    "nothing": """
        INCR k | DECR k | INCRBY k {i} | DECRBY k {i} | INCRBYFLOAT k 0.5 | PFADD k {i}
        INCREX k BYINT {i} EX 1000 ENX
        ~FUNCTION LOAD {library}; FUNCTION DELETE lib | ~FUNCTION LOAD {library}; FUNCTION FLUSH
        ~FUNCTION RESTORE {functions} FLUSH""",
    "hyperloglog": "PFADD k x{i} | ~PFMERGE d k",
    "hash": """
        HSET k x{i} {e} | HMSET k {i} x | HSETNX k x{i} {e} | HDEL k {i} | HGETDEL k FIELDS 1 {i}
        HINCRBY k n 1 | HINCRBYFLOAT k n 0.5 | !COPY k d REPLACE | !RESTORE d 0 {dump} REPLACE
        HEXPIRE k 1000 FIELDS 1 {i}; HPERSIST k FIELDS 1 {i} | HPEXPIRE k 1 FIELDS 1 {i}
        HEXPIREAT k 9999999999 FIELDS 1 {i}; HPEXPIREAT k 1 FIELDS 1 {i}
        HSETEX k PX 1 FIELDS 1 x{i} {e}; HGETEX k EX 1000 FIELDS 1 {i}
        DEL k | UNLINK k | RENAMENX k d; RENAME d k | MOVE k 1
        EXPIRE k 1000 | PEXPIRE k 1 | EXPIREAT k 9999999999 | PEXPIREAT k 9999999999999
        RAM.IN 0 HDEL k {i} | RAM.ONCE {n}-{i} HDEL k {i}""",
    "list": """
        LPUSH k {e} | RPUSH k {e} | LPUSHX k {e} | RPUSHX k {e} | LSET k 1 {e} | LTRIM k 2 -3
        LPOP k | RPOP k 100 | LMPOP 1 k LEFT COUNT 100 | !LPOP k {n}
        RPOPLPUSH k k | LMOVE k d LEFT LEFT; LMOVE d k LEFT LEFT
        BRPOPLPUSH k k 0 | BLMOVE k k LEFT RIGHT 0
        BLPOP k 0; RPUSH k x | BRPOP k 0; LPUSH k x | BLMPOP 0 1 k LEFT COUNT 100; RPUSH k x
        ~LREM k 0 {e} | ~LINSERT k BEFORE absent x
        !SORT k ALPHA STORE d | !COPY k d REPLACE | !RESTORE d 0 {dump} REPLACE""",
    "alternating": "*LREM k 0 a",
    "set": """
        SADD k x{e} | SREM k {e} | SMOVE k d {e} | SPOP k | SPOP k 100 | !SPOP k {n}
        !SUNIONSTORE d k | !SINTERSTORE d k k | !SDIFFSTORE d k absent""",
    "zset": """
        ZADD k {i} x{e} | ZINCRBY k 1000 {e} | ZREM k {e}
        ZPOPMIN k 1000 | ZPOPMAX k | ZMPOP 1 k MIN COUNT 100 | !ZPOPMIN k {n}
        BZPOPMIN k 0; ZADD k 1 {i} | BZPOPMAX k 0; ZADD k -1 {i}
        BZMPOP 0 1 k MIN COUNT 100; ZADD k 1 {i}
        ZREMRANGEBYRANK k 0 999 | ZREMRANGEBYSCORE k 0 {i}000 | ZREMRANGEBYLEX k - [{e}
        !ZUNIONSTORE d 1 k | !ZINTERSTORE d 2 k k | !ZDIFFSTORE d 2 k absent
        GEOADD k 13.{i} 52 {e} | !GEOSEARCHSTORE d k FROMLONLAT -180 -85 BYRADIUS 99 km
        !GEORADIUS k -180 -85 99 km STOREDIST d | !GEORADIUSBYMEMBER k {e} 99 km STORE d
        !ZRANGESTORE d k 0 -1 | !RESTORE d 0 {dump} REPLACE""",
    "stream": """
        XADD k MAXLEN {n} * f {e} | XDEL k {i} | XTRIM k MINID {i}00 | XSETID k {n}-{i}
        XACK k g {i} | XCLAIM k g d 0 {i} | ~XAUTOCLAIM k g d 999999 0 | ~XAUTOCLAIM k g {i} 0 0
        XREADGROUP GROUP g d COUNT 100 STREAMS k > | ~XREADGROUP GROUP g c COUNT 100 STREAMS k 0
        *XGROUP SETID k g 0; XREADGROUP GROUP g {i} STREAMS k >
        XDELEX k DELREF IDS 1 {i} | XACKDEL k g ACKED IDS 1 {i} | XNACK k g FAIL IDS 1 {i}
        XADD k DELREF MAXLEN {n} * f {e} | ~XTRIM k MINID {i}00 DELREF | ~XTRIM k MAXLEN 0 ACKED
        XGROUP DESTROY k g; XGROUP CREATE k g 0
        XGROUP CREATECONSUMER k g {i}; XGROUP DELCONSUMER k g c
        !COPY k d REPLACE | !RESTORE d 0 {dump} REPLACE""",
    "table": """
        RAM.DELRANGE - + LIMIT 1000 | RAM.DROP 0; RAM.CREATE 0 ORDERED | FLUSHDB | FLUSHALL
        ~RAM.IMPORT BEGIN empty; RAM.IMPORT WRITE; RAM.IMPORT END""",
}
LIBRARY = b"#!lua name=lib\nredis.register_function('f', function() return 1 end)"
# The limit of docs/reference/limits.md that a pop of a whole key meets.
STATED_LIMIT = b"-ERR the transaction returns or copies more than"
STATED_LIMIT_BYTES = 32 << 20
STEP_MS_MAX = 100


def all_cases():
    return [(kind, case.strip()) for kind, text in CASES.items()
            for case in re.split(r"[|\n]", text.strip())]


def commands_of(case):
    return [command.split() for command in case.lstrip("~*!").split(";")]


def element(number, shape):
    return b"%07d" % number + b"e" * (shape.width - 7)


@functools.lru_cache(maxsize=1)
def filling(kind, shape):
    """The requests that create `k`."""
    numbers = range(1, shape.elements + 1)
    if kind == "nothing":
        return []
    if kind == "string":
        return [encode("SET", "k", b"s" * min(shape.elements * shape.width, 4 << 20))]
    if kind == "stream":
        read = encode(*"XREADGROUP GROUP g c COUNT".split(), shape.elements // 4, "STREAMS", "k",
                      ">")
        return [*(encode("XADD", "k", i, "f", element(i, shape)) for i in numbers),
                encode("XGROUP", "CREATE", "k", "g", 0), read, read]
    head, words_of = {
        "hyperloglog": ("PFADD k", lambda i: [i]),
        "hash": ("HSET k", lambda i: [i, element(i, shape)]),
        "list": ("RPUSH k", lambda i: [element(i, shape)]),
        "alternating": ("RPUSH k", lambda i: ["ab"[i % 2]]),
        "set": ("SADD k", lambda i: [element(i, shape)]),
        "zset": ("ZADD k", lambda i: [i, element(i, shape)]),
        "table": ("MSET", lambda i: [i, element(i, shape)]),
    }[kind]
    step = max(1, 16_000 // shape.width)
    requests = [encode(*head.split(),
                       *(word for i in numbers[at:at + step] for word in words_of(i)))
                for at in range(0, shape.elements, step)]
    return [encode("RAM.CREATE", 0, "ORDERED")] * (kind == "table") + requests


def errors_of(raw, requests):
    """Sends one pipeline, and counts its error replies."""
    writer = threading.Thread(target=raw.send, args=(b"".join(requests),), daemon=True)
    writer.start()
    replies = (raw.reply() for _ in requests)
    errors = collections.Counter(reply for reply in replies if reply.startswith(b"-"))
    writer.join()
    return errors


class EveryWrite(unittest.TestCase):
    def terms(self):
        return [node.status()["term"] for node in self.all]

    def check_steps(self, name, case):
        """Called after each case."""

    def run_case(self, node, kind, case, shape):
        # The key is filled in the same pipeline, so a node does not know its size in advance.
        requests = [encode("RAM.DROP", 0), encode("FLUSHALL"), *filling(kind, shape)]
        values = {b"{n}": b"%d" % shape.elements, b"{library}": LIBRARY}
        is_too_large = (case == "ZPOPMIN k 1000"
                        and min(1000, shape.elements) * shape.width > STATED_LIMIT_BYTES)
        with Raw(node.client_port) as raw:
            if "RESTORE" in case:
                self.assertEqual(errors_of(raw, requests), {})
                requests = []
                values[b"{dump}"] = node.ask("DUMP", "k")
                values[b"{functions}"] = node.ask("FUNCTION", "DUMP")
            depth = {"~": shape.scans, "*": shape.copies, "!": shape.copies}.get(case[0],
                                                                                 shape.depth)
            commands = [[re.split(rb"({\w+})", word.encode()) for word in command]
                        for command in commands_of(case)]
            for i in range(1, depth + 1):
                values.update({b"{i}": b"%d" % i, b"{e}": element(i, shape)})
                requests += [encode(*(b"".join(values.get(piece, piece) for piece in word)
                                      for word in command)) for command in commands]
            errors = errors_of(raw, requests)
        if case.endswith("{n}") or is_too_large:
            errors = {error: n for error, n in errors.items() if not error.startswith(STATED_LIMIT)}
        self.assertEqual(errors, {})

    def push_and_pop_at_the_memory_limit(self, pairs):
        """There is room for one element, which each pop frees for the next push."""
        node = self.all[0]
        limit = node.ask("CONFIG", "GET", "maxmemory")[1]
        self.addCleanup(node.ask, "CONFIG", "SET", "maxmemory", limit)
        node.ask("FLUSHALL")
        node.ask("SET", "ballast", b"b" * (2 << 20))
        node.ask("CONFIG", "SET", "maxmemory", "3mb")
        with Raw(node.client_port) as raw:
            for number in range(100):
                raw.ask("SET", number, b"f" * 20_000)
            self.assertRegex(raw.ask("SET", "more", b"f" * 20_000), b"^-OOM")
            raw.ask("DEL", 0, 1)
            requests = [encode("RPUSH", "q", b"e" * 32_000), encode("LPOP", "q")] * pairs
            self.assertEqual(errors_of(raw, requests), {})

    def run_all(self, shape):
        for number, (kind, case) in enumerate(all_cases()):
            name = f"{kind} of {shape.elements} x {shape.width} bytes: {case}"
            if not re.search(os.environ.get("RAM_ONLY", ""), name):
                continue

            def run(leader, *followers):
                term = leader.status()["term"]
                self.run_case((leader, *followers)[number % 3], kind, case, shape)
                self.assertEqual(self.terms(), [term] * 3)
            with self.subTest(name):
                nodes.without_election(self.all, run, confirm=True)
            with self.subTest(name):
                self.check_steps(name, case)
        self.assertEqual(len({each["digest"] for each in nodes.wait_equal_digests(self.all)}), 1)


class Short(EveryWrite):
    @classmethod
    def setUpClass(cls):
        cls.all = cls.enterClassContext(nodes.Nodes()).cluster(3)

    def test_no_write_command_is_left_out(self):
        table = [each for command in self.all[0].ask("COMMAND") for each in [command, *command[9]]]
        writes = {command[0].decode() for command in table if b"write" in command[2]}
        covered = {"|".join(command[:words]).lower() for _, case in all_cases()
                   for command in commands_of(case) for words in (1, 2)}
        self.assertIn("lrem", writes)
        self.assertEqual(writes - covered, set())

    def test_many_elements(self):
        self.run_all(Shape(elements=2_100, width=16, depth=100, scans=20, copies=2))

    def test_long_elements(self):
        self.run_all(Shape(elements=8, width=20_000, depth=10, scans=5, copies=2))

    def test_replies_that_share_a_value_count_once_towards_the_output_limit(self):
        node, value, depth = self.all[0], b"v" * (4 << 20), 200  # 1.6 GiB of replies
        node.ask("MSET", "a", value, "b", value, "done", 0)
        with Raw(node.client_port) as raw:
            pair = encode("GETEX", "a", "EX", 1000) + encode("GETEX", "b", "EX", 1000)
            raw.send(pair * depth + encode("SET", "done", 1))
            nodes.wait_until(lambda: node.ask("GET", "done") == b"1", "all writes are applied")
            expected = b"$%d\r\n%s\r\n" % (len(value), value)
            self.assertTrue(all(raw.reply() == expected for _ in range(2 * depth)))
            self.assertEqual(raw.reply(), b"+OK\r\n")
            block = [encode("MULTI"), encode("GETEX", "a", "EX", 1000), encode("EXEC")]
            self.assertEqual(errors_of(raw, block), {})
            nodes.wait_until(lambda: b"ram_unread_bytes:0\r" in node.ask("INFO", "all"),
                             "no reply counts as unread")

    def test_the_limit_of_a_pop_counts_only_the_popped_elements(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        elements = [b"%03d" % i * (33_333 if i < 340 else 1) for i in range(680)]
        for add, first, last in ((("RPUSH", "l"), "LPOP", "RPOP"),
                                 (("ZADD", "z", 0), "ZPOPMIN", "ZPOPMAX")):
            with self.subTest(first), node.connect() as client, Raw(node.client_port) as raw:
                client.call_all([(*add, each) for each in elements])
                key, step = add[1], len(add) - 1
                self.assertRegex(raw.ask(first, key, 336)[:100], STATED_LIMIT)
                self.assertRegex(raw.ask(last, key, 676)[:100], STATED_LIMIT)
                self.assertEqual(client.call(last, key, 340)[::step], elements[:339:-1])
                self.assertTrue(client.call(first, key, 335)[::step] == elements[:335])

    def test_full_memory(self):
        self.push_and_pop_at_the_memory_limit(pairs=50)

    def test_thousands_of_small_edits_fit_into_one_transaction(self):
        adds = [encode("PFADD", "p", *range(i, i + 4)) for i in range(0, 24_000, 4)]
        script = "for i = 1, 24000, 4 do redis.call('PFADD', 'q', i, i + 1, i + 2, i + 3) end"
        with Raw(self.all[0].client_port) as raw:
            requests = [encode("MULTI"), *adds, encode("EXEC"), encode("EVAL", script, 0)]
            self.assertEqual(errors_of(raw, requests), {})

    def test_a_pipeline_searches_a_long_list_that_it_has_just_filled(self):
        node = self.all[0]
        push = ("RPUSH", "k", *["a"] * 270_000, "last")
        with node.connect() as client:
            payload = client.call_all([("DEL", "k"), push, ("DUMP", "k")])[-1]
            for fill, search, reply in (
                    (push, "LINSERT k BEFORE last x", 270_002),
                    (("RAM.IN", 0, *push), "RAM.IN 0 LREM k 0 last", 1),
                    (("RESTORE", "k", 0, payload), "LREM k 1 last", 1)):
                client.call("DEL", "k")
                replies = client.call_all([fill, search.split(), ("RPUSH", "k", "last")])
                self.assertEqual(replies[1], reply)

    def test_short_commands_that_cost_much_do_not_share_one_log_entry(self):
        node = self.all[0]
        for kind, case, shape in (("list", "RPOPLPUSH k k", Shape(1, 1 << 20, 100, 0, 0)),
                                  ("list", "LREM k 0 absent", Shape(30_000, 7, 100, 0, 0)),
                                  ("string", "GETEX k EX 1000", Shape(1, 1 << 20, 100, 0, 0))):
            with self.subTest(case):
                before = node.status()["applied"]
                self.run_case(node, kind, case, shape)
                self.assertGreater(node.status()["applied"] - before, 15)


class Long(EveryWrite):
    def setUp(self):
        timer = {"LD_PRELOAD": os.environ["RAM_STEP_TIMER"]}
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, timer))
        self.all = self.enterContext(nodes.Nodes()).cluster(3)
        self.seen = collections.Counter()
        self.longest = {}

    def tearDown(self):
        for what, (cpu, wall, name) in self.longest.items():
            print(f"longest step {what}: {cpu} ms of CPU, {wall} ms of wall time ({name})")
        self.assertTrue(self.seen.total(), "the timer has seen no step")

    def check_steps(self, name, case):
        nodes.wait_equal_digests(self.all)
        steps = [(0, 0)]
        for node in self.all:
            found = re.findall(r"step: (\d+) (\d+)\n", node.log())
            steps += [(int(cpu), int(wall)) for cpu, wall in found[self.seen[node]:]]
            self.seen[node] = len(found)
        cpu, wall = max(steps)
        print(f"{cpu:4} ms CPU {wall:5} ms wall  {name}", flush=True)
        what = "of one large transaction" if case[0] == "!" else "of a pipeline"
        self.longest[what] = max(self.longest.get(what, ()), (cpu, wall, name))
        if case[0] != "!":
            self.assertLess(cpu, STEP_MS_MAX)

    def test_deep_pipelines(self):
        # First: the replies that RAM.ONCE keeps outlast FLUSHALL, and would fill the memory.
        self.push_and_pop_at_the_memory_limit(pairs=10_000)
        self.all[0].ask("CONFIG", "SET", "maxmemory", 0)
        self.run_all(Shape(elements=100_000, width=16, depth=20_000, scans=2_000, copies=10))

    def test_a_million_elements(self):
        self.run_all(Shape(elements=1_000_000, width=16, depth=2_000, scans=100, copies=2))

    def test_long_elements(self):
        self.run_all(Shape(elements=400, width=100_000, depth=2_000, scans=200, copies=3))


if __name__ == "__main__":
    unittest.main()
