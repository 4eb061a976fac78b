"""No way of reading a key shows it after its TTL, or with a right that was revoked.

The Redis ways are the cases of bench/command_cases.py, which has one for each data command, and the
tables below. A command that COMMAND lists, and that is in none of them, fails the test. Each way is
tried at the leader, at a node with a read lease, and at one without.

C++ and Erlang have no users, so only the TTL applies. Their tables are in every_read.cc and
every_read.escript. Those programs read lines of `write PREFIX` or `ask PREFIX`, use the key
PREFIX + way for each way, and print the ways that have written or seen their key.
"""

import base64
import contextlib
import http.client
import os
import pathlib
import re
import resource
import subprocess
import sys
import unittest

import nodes
import resp
from gate import Gate

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "bench"))

import command_cases  # noqa: E402

SCRIPT = "return(redis.call(unpack(ARGV)))"
LIBRARY = ("#!lua name=lib\nredis.register_function{function_name='f', flags={'no-writes'}, "
           "callback=function(keys, args) return redis.call(unpack(args)) end}")
# The routes of a read {c} of the key {k}. The last reply is the one that counts.
ROUTES = f"""
    MULTI; {{c}}; EXEC | MULTI; {{c}}; SET {{d}} 1; EXEC | MULTI; INCRBYFLOAT {{d}} 1; {{c}}; EXEC
    WATCH {{d}}; MULTI; {{c}}; EXEC | SET {{d}} 1; {{c}} | CLIENT TRACKING ON; {{c}}
    RAM.READS leader; {{c}} | RAM.READS quorum; {{c}}
    EVAL {SCRIPT} 1 {{k}} {{c}} | EVAL {SCRIPT} 0 {{c}} | EVAL_RO {SCRIPT} 1 {{k}} {{c}}
    EVALSHA {{sha}} 1 {{k}} {{c}} | EVALSHA_RO {{sha}} 1 {{k}} {{c}} | FCALL f 1 {{k}} {{c}}
    FCALL_RO f 1 {{k}} {{c}} | MULTI; EVAL {SCRIPT} 1 {{k}} {{c}}; EXEC"""
ROUTED = {"string": "GET {k}", "hash": "HGETALL {k}"}
OWN_COMMANDS = """
    RAM.GETREV {k} | SET {k} x NX | RAM.IN {table} GETDEL {k} | RAM.ONCE {token} GETDEL {k}
    OBJECT FREQ {k} | OBJECT IDLETIME {k}"""
# These name no key, so they may show an expired one (docs/reference/differences.md#expiry).
WITHOUT_A_KEY = """
    RAM.RANGE - + | RAM.COUNT - + | RAM.DUMP START | RAM.CHANGES k 0 | RAM.WATCH k
    MONITOR | SUBSCRIBE c | PSUBSCRIBE c* | SSUBSCRIBE c | AUTH app old | HELLO 2 AUTH app old
    RAM.READS stale; AUTH app old | RAM.READS stale; SUBSCRIBE c | RAM.READS stale; RAM.WATCH k"""
# These read no key and no message. A node without a lease judges them by the users that it knows.
NOT_READS = re.compile(r"ram\.(status|members|digest|tables|unwatch)$|[ps]?unsubscribe$|pubsub\b"
                       r"|s?publish$|cluster\||function\||lolwut$")
# So it does with this, which continues a snapshot that RAM.DUMP START was allowed to take.
CONTINUATIONS = {"ram.dump|next"}
DENIED = re.compile("NOPERM|NOAUTH|WRONGPASS|EXECABORT")


class Error(str):
    pass


class Client(resp.Client):
    """Returns error replies, also within arrays."""

    def _reply(self):
        try:
            return super()._reply()
        except (resp.CommandError, resp.NotApplied) as error:
            return Error(error)


def split(table):
    return re.findall(r"[A-Z][^|\n]*[^|\s]", table)


def keys_with(client, text):
    """The tables and names of the keys that contain `text`."""
    tables = [resp.as_map(row)["name"] for row in client.call("RAM.TABLES")]
    return [(table, key) for table in tables if table != "backlog"
            for key in client.call_all([("SELECT", table), ("KEYS", f"*{text}*")])[-1]]


def other_keys(client):
    rows = map(resp.as_map, client.call("RAM.TABLES"))
    return sum(row["size"] for row in rows if row["name"] != "backlog")


def backlog_at(node):
    with node.connect() as client:
        return client.call_all([("SELECT", "backlog"), ("DBSIZE",)])[-1]


def redis_ways():
    """For each way: the kind of its data, what prepares it, and its commands."""
    for case in command_cases.all_cases():
        command = case.command
        if re.match("B[LRZ]", command):  # or it would wait for ever
            command = re.sub(r" 0\b", " 0.01", command, count=1)
        yield case.kind, case.prepare, command
    for kind, read in ROUTED.items():
        yield from ((kind, "", route.replace("{c}", read)) for route in split(ROUTES))
    yield from (("string", "", commands) for commands in split(OWN_COMMANDS))
    yield from (("table", "", commands) for commands in split(WITHOUT_A_KEY))


class Cluster(unittest.TestCase):
    """One voter, and two standbys behind gates."""

    def setUp(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
        self.bed = self.enterContext(nodes.Nodes())
        self.secret = self.bed.directory / "secret"
        self.secret.touch(0o600)
        self.secret.write_text(nodes.SECRET)
        self.flags = ["--http-listen", "127.0.0.1:0", *self.more_flags()]
        # tidy: timing: a node behind a closed gate must still count as hearing its leader
        (self.leader,) = self.bed.cluster(1, (*self.flags, "--failover-after", "5s"))
        self.leased, self.leased_gate = self.add_standby("leased")

    def more_flags(self):
        return []

    def add_standby(self, name, *flags):
        client, public, hidden = nodes.free_ports(3)
        gate = self.enterContext(Gate(public, hidden))
        node = self.bed.add(name, client, hidden, [self.leader.peer],
                            (*self.flags, "--non-voting", "--advertise", f"127.0.0.1:{public}",
                             *flags))
        return node.start().wait_ok(), gate

    def ask_while_expired(self, servers, write, ask):
        """Calls `write(prefix)`, lets all keys with that prefix expire, and returns `ask(prefix)`.
        The keys stay in memory meanwhile, because the leader has many others to remove first, and
        each round of removals waits for a slow link."""
        for attempt in range(1, 5):
            prefix = f"expired{attempt}:"
            write(prefix)
            with self.leader.connect() as client:
                keys = keys_with(client, prefix)
                self.assertTrue(keys)
                client.call("RAM.IMPORT", "BEGIN", "backlog")  # which pauses its expiry
                client.call("SELECT", "backlog")
                for at in range(0, 40_000 * attempt, 1000):
                    pairs = (word for number in range(at, at + 1000) for word in (number, ""))
                    client.call_all([("MULTI",), ("RAM.IMPORT", "WRITE"),
                                     ("MSETEX", 1000, *pairs, "PX", 1), ("EXEC",)])
                nodes.wait_until(lambda: self.leased.status()["lease"], "the standby has a lease")
                self.leased_gate.limit_when(lambda: True, rate=200_000)
                stored = other_keys(client)
                client.call("RAM.IMPORT", "END")
                client.call_all([("RAM.IN", table, "PEXPIRE", key, 1) for table, key in keys])
                later = max(0, client.call("DBSIZE") - 3000)
                for node in servers:
                    nodes.wait_until(lambda: backlog_at(node) <= later, "the TTLs are over")
                were_stored = other_keys(client) == stored
                answers = ask(prefix)
                has_backlog = client.call("DBSIZE") > 0
                self.leased_gate.release()
                if were_stored and has_backlog:
                    return answers
                nodes.wait_until(lambda: client.call("DBSIZE") == 0, "the backlog is gone")
        raise AssertionError("the keys were always removed before they were read")


class Redis(Cluster):
    def setUp(self):
        super().setUp()
        self.unleased, self.unleased_gate = self.add_standby("unleased", "--no-read-lease")
        self.servers = self.leader, self.leased, self.unleased
        self.leader.ask("FUNCTION", "LOAD", LIBRARY)
        self.sha = self.leader.ask("SCRIPT", "LOAD", SCRIPT).decode()

    def words(self, text, key, table="0"):
        filled = text.format(k=key, d=f"{key}:d", n=4, i=1, u=2, e=command_cases.element(1),
                             dump="x", table=table, token=table + key, sha=self.sha)
        return [command.split() for command in filled.split("; ") if command]

    def write(self, ways, prefix, table):
        commands = [("SELECT", table)]
        for node in self.servers:
            for number, (kind, prepare, _) in enumerate(ways):
                key = f"{prefix}{node.name}{number}"
                if kind != "table":
                    commands += (each.split() for each in command_cases.filling(kind, key, 4))
                commands += self.words(prepare, key)
        with self.leader.connect() as client:
            client.call_all(commands)

    def connect_each(self, stack, ways, first):
        """A connection for each way at each node, which has run `first`."""
        clients = {(node, number): stack.enter_context(Client(node.client_port, nodes.PATIENCE))
                   for node in self.servers for number in range(len(ways))}
        for client in clients.values():
            client.send(*first)
        for client in clients.values():
            self.assertEqual(client.reply(), b"OK")
        return clients

    def send_each(self, clients, ways, prefix, table="0"):
        """Returns a function that waits for the last replies."""
        counts = {}
        for (node, number), client in clients.items():
            commands = self.words(ways[number][2], f"{prefix}{node.name}{number}", table)
            counts[node, number] = len(commands)
            client.send_all(commands)

        def last_reply(client, count):
            replies = []
            with contextlib.suppress(resp.Unknown):  # a client that has lost its login is closed
                while len(replies) < count:
                    replies.append(client.reply())
            return replies[-1]
        return lambda: {(node.name, number, ways[number][2]):
                        last_reply(client, counts[node, number])
                        for (node, number), client in clients.items()}

    def test_no_command_is_left_out(self):
        table = command_cases.command_table(self.leader.ask("COMMAND"))
        used = {name for _, _, text in redis_ways() for words in self.words(text.lower(), "k")
                for name in (words[0], "|".join(words[:2]))}
        reads = {name for name, flags in table.items() if {b"readonly", b"pubsub"} & set(flags)}
        self.assertEqual({name for name in reads - used if not NOT_READS.match(name)},
                         CONTINUATIONS)
        self.assertEqual(command_cases.commands_without_a_case(table), set())

    def test_an_expired_key_is_like_an_absent_one(self):
        # The id of a new entry is the time.
        ways = [way for way in redis_ways()
                if re.search("{[kd]}", way[2]) and not way[2].startswith("XADD")]

        def answers(table, prefix):
            with contextlib.ExitStack() as stack:
                clients = self.connect_each(stack, ways, ("SELECT", table))
                return self.send_each(clients, ways, prefix, table)()
        used_prefix, expired = self.ask_while_expired(
            self.servers, lambda prefix: self.write(ways, prefix, "expired"),
            lambda prefix: (prefix, answers("expired", prefix)))
        absent = answers("absent", used_prefix)
        self.assertEqual({way: reply for way, reply in expired.items() if reply != absent[way]}, {})

        self.write(ways, used_prefix, "live")
        live = answers("live", used_prefix)
        table = command_cases.command_table(self.leader.ask("COMMAND"))
        blind = {way[2] for way, reply in live.items() if reply == absent[way]}
        self.assertEqual({text for text in blind if "GET" in text or
                          b"readonly" in table.get(text.split()[0].lower(), ())}, set(),
                         "these ways would not notice a key")

    def test_a_revoked_right_is_gone_when_the_reply_arrives(self):
        ways = list(redis_ways())
        self.leader.ask("ACL", "SETUSER", "app", "on", ">old", "~*", "&*", "+@all")
        with contextlib.ExitStack() as stack:
            clients = self.connect_each(stack, ways, ("AUTH", "app", "old"))
            newcomer = stack.enter_context(Client(self.unleased.client_port))
            unleased = {way: clients.pop(way) for way in list(clients) if way[0] is self.unleased}
            self.unleased_gate.hold_when(lambda: True)
            self.leader.ask("ACL", "SETUSER", "new", "on", ">secret")
            self.leader.ask("ACL", "SETUSER", "app", "resetpass", ">new", "-@all")
            late_replies = self.send_each(unleased, ways, "key")
            newcomer.send("AUTH", "new", "secret")
            self.unleased.ask("CLIENT", "LIST")  # every I/O thread has had a turn
            self.unleased_gate.release()
            replies = self.send_each(clients, ways, "key")() | late_replies()
            self.assertEqual(newcomer.reply(), b"OK")
        self.assertEqual({way: reply for way, reply in replies.items()
                          if not (isinstance(reply, Error) and DENIED.match(reply))}, {})
        for node in self.servers:
            self.assertEqual([self.web_status(node, login) for login in (b"app:old", b"app:new")],
                             [401, 403])

    def web_status(self, node, login):
        port = int(node.wait_logged(r"probes at http://127\.0\.0\.1:(\d+)")[1])
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as web:
            web.request("GET", "/data.json?table=0&key=k",
                        headers={"Authorization": b"Basic " + base64.b64encode(login)})
            return web.getresponse().status

    def test_the_first_user_can_log_in_at_once(self):
        with Client(self.unleased.client_port) as client:
            # A node without data, or one that has never caught up, asks the leader anyway.
            client.call_all([("SET", "k", "v"), ("AUTH", "first", "secret")])
            self.unleased_gate.hold_when(lambda: True)
            self.leader.ask("ACL", "SETUSER", "first", "on", ">secret")
            client.send("AUTH", "first", "secret")
            self.unleased.ask("CLIENT", "LIST")
            self.unleased_gate.release()
            self.assertEqual(client.reply(), b"OK")

    def test_a_login_works_while_the_node_lags_and_without_a_leader(self):
        self.leader.ask("ACL", "SETUSER", "app", "on", ">old", "&*", "+@all")
        login = [("AUTH", "app", "old"), ("SUBSCRIBE", "c")]
        replies = [b"OK", [b"subscribe", b"c", 1]]
        self.unleased.ask("GET", "k")
        for fault in (lambda: self.unleased_gate.hold_when(lambda: True), self.leader.kill):
            fault()
            with self.unleased.connect() as client:
                self.assertEqual(client.call_all(login), replies)


class Embedded:
    """A mixin. `command` starts the program."""

    def start(self, *flags):
        process = subprocess.Popen([*self.command(), self.leader.peer, *flags], text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   env=self.environment())
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def environment(self):
        return nodes.ENVIRONMENT

    def check_table(self, interface, declaration, table, call, others):
        """Each call that takes a key is in the table, or is one of `others`."""
        declared = set(re.findall(declaration, (HERE.parents[1] / interface).read_text()))
        called = set(re.findall(call, (HERE / table).read_text()))
        self.assertGreater(len(declared & called), 5)
        self.assertEqual(declared - called - set(others.split()), set(), f"add them to {table}")

    def test_an_expired_key_is_absent(self):
        programs = [self.start(), self.start("without-a-lease")]

        def tell(verb, prefix):
            for number, program in enumerate(programs):
                print(verb, f"{prefix}{number}:", file=program.stdin, flush=True)
            lines = [program.stdout.readline() for program in programs]
            self.assertNotIn("", lines, "a program has ended")
            return [line.split() for line in lines]
        ways = tell("write", "live:")
        self.assertGreater(len(ways[0]), 20)
        with self.leader.connect() as client:
            client.call_all([("RAM.IN", table, "EXPIRE", key, 3600)
                             for table, key in keys_with(client, "live:")])
        self.assertEqual(tell("ask", "live:"), ways)
        seen = self.ask_while_expired([self.leader], lambda prefix: tell("write", prefix),
                                      lambda prefix: tell("ask", prefix))
        self.assertEqual(seen, [[], []])


class Cpp(Embedded, Cluster):
    def command(self):
        return [os.environ["RAM_EVERY_READ"]]

    def test_no_call_is_left_out(self):
        # next and previous are ranges, which may list an expired key.
        self.check_table("include/ram/table.h", r" (\w+)\(std::string_view key\b", "every_read.cc",
                         r"table\.(\w+)\(", "put watch next previous")


class Erlang(Embedded, Cluster):
    def more_flags(self):
        return ["--cluster-secret-file", str(self.secret)]

    def command(self):
        return [HERE / "every_read.escript"]

    def test_no_call_is_left_out(self):
        # These return nothing of the key, or take a name, which has no TTL.
        self.check_table("beam/src/ram.erl", r"-spec (\w+)\(key\(\)", "every_read.escript",
                         r"\bram:(\w+)\(", "put delete update watch register_name unregister_name "
                         "whereis_name send with_lock")

    def environment(self):
        built = os.environ.get("RAM_BEAM_DIR", str(HERE.parents[1] / "build/beam"))
        return {**nodes.ENVIRONMENT, "ERL_LIBS": built, "SECRET_FILE": str(self.secret),
                "ERL_CRASH_DUMP_SECONDS": "0"}


if __name__ == "__main__":
    unittest.main()
