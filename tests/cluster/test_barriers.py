"""At a node without a read lease, no command takes more than one read barrier, and a plain write
takes none.

The data commands are the cases of bench/command_cases.py. Any other command runs without arguments,
or with those of ARGUMENTS. One that needs arguments, and has none here, fails the test.
RAM_PRINT_BARRIERS=1 prints all counts.

tests/api/barriers_test.cc and beam/test/ram_barriers_SUITE.erl do the same for C++ and Erlang.
"""

import itertools
import os
import re
import unittest

import nodes
from gate import Gate
from test_every_read import SCRIPT, Client, Error, command_cases, split

LIBRARY = ("#!lua name=lib\nlocal function run(keys, args) return redis.call(unpack(args)) end\n"
           "redis.register_function('f', run)\n"
           "redis.register_function{function_name='ro', flags={'no-writes'}, callback=run}")
# {k} is a string. Only the last command of each is counted.
ARGUMENTS = """
    ACL DELUSER gone | ACL DRYRUN default GET k | ACL GETUSER default | ACL SETUSER {user} on
    AUTH default x | HELLO 2 AUTH default x | CLIENT CACHING yes | CLIENT KILL USER nobody
    CLIENT NO-EVICT on | CLIENT NO-TOUCH on | CLIENT REPLY on | CLIENT SETINFO lib-name x
    CLIENT SETNAME x | CLIENT TRACKING off | CLIENT UNBLOCK 999999 | CLUSTER COUNTKEYSINSLOT 1
    CLUSTER KEYSLOT k | CLUSTER REPLICAS x | CLUSTER SLAVES x | CLUSTER SLOT-STATS SLOTSRANGE 0 1
    COMMAND GETKEYS GET k | COMMAND GETKEYSANDFLAGS GET k | COMMAND DOCS GET | COMMAND INFO GET
    CONFIG GET maxmemory | CONFIG SET maxmemory-policy noeviction | ECHO x | LATENCY GRAPH x
    LATENCY HISTORY x | FUNCTION DELETE none | FUNCTION LOAD x | FUNCTION RESTORE x
    EVAL return(1) 0 | EVAL_RO return(1) 0 | EVALSHA {sha} 0 GET {k} | EVALSHA_RO {sha} 0 GET {k}
    FCALL f 0 GET {k} | FCALL_RO ro 0 GET {k} | EVALSHA 0123 0 | FCALL none 0
    SCRIPT DEBUG no | SCRIPT EXISTS {sha} | SCRIPT LOAD return(2) | OBJECT FREQ {k}
    OBJECT IDLETIME {k} | PUBLISH c x | SPUBLISH c x | SUBSCRIBE c | PSUBSCRIBE c* | SSUBSCRIBE c
    RAM.CAS {k} 1 x | RAM.CHANGES {k} 0 | RAM.CREATE {d} ORDERED | RAM.DROP {d} | RAM.GETREV {k}
    RAM.CREATE {d} ORDERED; SELECT {d}; RAM.RANGE - +
    RAM.CREATE {d} ORDERED; SELECT {d}; RAM.COUNT - +
    RAM.CREATE {d} ORDERED; SELECT {d}; RAM.DELRANGE - + | RAM.DUMP START; RAM.DUMP NEXT
    RAM.EVICT nobody | RAM.IMPORT BEGIN | RAM.IN 0 SET {k} x | RAM.ONCE {d} SET {k} x
    RAM.OWN {d} x | RAM.OWN {d} x; PING | RAM.SHARD REQUEST x | RAM.WATCH {k} | RAM.UNWATCH {k}
    RAM.READS quorum; GET {k} | RAM.READS quorum; EVALSHA {sha} 0 GET {k} | SELECT 1 | WATCH {k}
    SENTINEL CKQUORUM x | SENTINEL GET-MASTER-ADDR-BY-NAME x | SENTINEL MASTER x
    SENTINEL REPLICAS x | SENTINEL SENTINELS x | SENTINEL SLAVES x | WAIT 0 0 | WAITAOF 0 0 0
    MULTI; GET {k} | MULTI; GET {k}; EXEC | MULTI; SET {k} x; EXEC | WATCH {k}; MULTI; EXEC
    WATCH {k}; MULTI; GET {k}; EXEC | WATCH {k}; MULTI; SET {k} x; EXEC
    WATCH {k}; SET {k} y; MULTI; SET {k} x; EXEC | MULTI; EVALSHA {sha} 0 GET {k}; EXEC
    MULTI; ACL USERS; EXEC | SET {k} x NX | SET {k} x EX never | SORT {d} | INCRBYFLOAT {k} 1"""
# These would stop a node, or change the cluster.
NOT_RUN = {"shutdown", "ram.leave", "ram.recover", "ram.transfer"}
# These writes are not plain. They read first, or may wait, so they check the user beforehand.
READ_FIRST = set("""
    bitop copy georadius georadiusbymember geosearchstore hincrbyfloat incrbyfloat increx pfmerge
    sdiffstore sinterstore sort sunionstore zdiffstore zinterstore zrangestore zunionstore
    blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin""".split())
PLAIN = re.compile(r"S?PUBLISH|RAM\.(CAS|CREATE \S+ ORDERED$|DROP|OWN \S+ x$)|SET \S+ x NX")
ROUTES = {"MULTI": "MULTI; {c}; EXEC", "WATCH": "WATCH {d}; MULTI; {c}; EXEC",
          "EVAL": f"EVAL {SCRIPT} 0 {{c}}", "EVALSHA": "EVALSHA {sha} 0 {c}",
          "FCALL": "FCALL f 0 {c}"}
TRACKING = ("CLIENT", "TRACKING", "ON")
LOGIN = ("AUTH", "app", "secret")


class Barriers(unittest.TestCase):
    """One voter, and a standby without a lease behind a gate."""

    @classmethod
    def setUpClass(cls):
        bed = cls.enterClassContext(nodes.Nodes())
        # tidy: timing: a node behind a closed gate must still count as hearing its leader
        (leader,) = bed.cluster(1, ("--failover-after", "5s"))
        client, public, hidden = nodes.free_ports(3)
        cls.gate = cls.enterClassContext(Gate(public, hidden))
        flags = "--non-voting", "--no-read-lease", "--advertise", f"127.0.0.1:{public}"
        cls.node = bed.add("asking", client, hidden, [leader.peer], flags).start().wait_ok()
        cls.admin = cls.enterClassContext(Client(leader.client_port))
        cls.counter = cls.enterClassContext(Client(client))
        cls.table = command_cases.command_table(cls.admin.call("COMMAND"))
        cls.numbers = itertools.count()

    def setUp(self):
        self.admin.call("ACL", "DELUSER", "app")
        self.load_scripts()
        self.counter.call("GET", "k")  # so that the node knows of that

    def load_scripts(self):
        self.admin.call("FUNCTION", "LOAD", "REPLACE", LIBRARY)
        self.sha = self.admin.call("SCRIPT", "LOAD", SCRIPT).decode()

    def add_user(self):
        self.admin.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-save")
        self.counter.call("GET", "k")

    def asked(self):
        return self.counter.map("RAM.STATUS")["reads_asked"]

    def commands(self, text, key):
        filled = text.format(k=key, d=f"{key}:d", n=4, i=1, u=2, e=command_cases.element(1),
                             dump="{dump}", sha=self.sha, user="app")
        return [[self.admin.call("DUMP", key) if word == "{dump}" else word
                 for word in command.split()] for command in filled.split("; ") if command]

    def count_once(self, first, kind, prepare, text):
        """The barriers of the last command of `text`."""
        key = f"key{next(self.numbers)}"
        filling = [each.split() for each in command_cases.filling(kind, key, 4)]
        self.admin.call_all(filling + self.commands(prepare, key))
        *earlier, last = self.commands(text, key)
        with Client(self.node.client_port) as client:
            client.call_all([*first, *earlier])
            before = self.asked()
            client.call(*last)
            return self.asked() - before

    def count(self, limit, *case):
        """A node also asks for its own purposes, about once a second. So this tries again."""
        for _ in range(3):
            count = self.count_once(*case)
            if count <= limit:
                break
        if os.environ.get("RAM_PRINT_BARRIERS"):
            print(count, *(words[0] for words in case[0]), "|", case[-1])
        return count

    def name_of(self, text):
        words = text.split("; ")[-1].lower().split()
        return "|".join(words[:2]) if "|".join(words[:2]) in self.table else words[0]

    def other_commands(self):
        rows = [row for each in self.admin.call("COMMAND") for row in (each[9] or [each])]
        bare = [row[0].decode() for row in rows if abs(row[1]) == row[0].count(b"|") + 1]
        texts = split(ARGUMENTS)
        named = {self.name_of(text) for text in texts} | NOT_RUN
        named |= {case.name(self.table) for case in command_cases.all_cases()}
        self.assertEqual({row[0].decode() for row in rows} - set(bare) - named, set(),
                         "add these to ARGUMENTS")
        return texts + [name.upper().replace("|", " ") for name in bare if name not in NOT_RUN]

    def check_every_command(self, *first, has_users=False):
        over = {}

        def check(limit, kind, prepare, text):
            if (count := self.count(limit, first, kind, prepare, text)) > limit:
                over[text] = count
        for case in command_cases.all_cases():
            name = case.name(self.table)
            is_plain = b"write" in self.table[name] and not (first and name in READ_FIRST)
            check(0 if is_plain else 1, case.kind, case.prepare, case.command)
        for text in self.other_commands():
            if has_users or not text.startswith("ACL SETUSER"):
                check(0 if PLAIN.match(text) else 1, "string", "", text)
            if re.match("(SCRIPT|FUNCTION) FLUSH|RAM.IMPORT", text):
                self.admin.call("RAM.IMPORT", "END")
                self.load_scripts()
        self.assertEqual(over, {})

    def test_the_status_counts_each_barrier(self):
        for reads in (1, 5):
            def counts_exactly():
                before = self.asked()
                for _ in range(reads):
                    self.counter.call("GET", "k")
                after = self.asked()
                self.assertGreaterEqual(after - before, reads)
                return after - before == reads
            nodes.wait_until(counts_exactly, "each GET counts once")

    def test_every_command(self):
        self.check_every_command()

    def test_every_command_of_a_user(self):
        self.add_user()
        self.check_every_command(LOGIN, has_users=True)

    def test_every_command_of_a_caching_client(self):
        self.check_every_command(TRACKING)

    def test_every_command_of_a_caching_default_user(self):
        self.add_user()
        self.check_every_command(TRACKING, has_users=True)

    def test_every_data_command_in_transactions_and_scripts(self):
        """The routes take turns, so each gets a fifth of the commands, and all kinds of them."""
        self.add_user()
        clients = itertools.cycle([(LOGIN,), (LOGIN, TRACKING)])
        counts = {}
        for case, route in zip(command_cases.all_cases(), itertools.cycle(ROUTES.values())):
            text = route.replace("{c}", case.command)
            counts[text] = self.count(1, next(clients), case.kind, case.prepare, text)
        self.assertEqual({text: count for text, count in counts.items() if count > 1}, {})

    def while_behind(self, client, change, *requests):
        """The replies to requests that reach the node after `change`, and before it knows that."""
        self.gate.hold_when(lambda: True)
        change()
        client.send_all(requests)
        self.node.ask("CLIENT", "LIST")  # every I/O thread has had a turn
        self.gate.release()
        return [client.reply() for _ in requests]

    def test_a_key_past_its_ttl(self):
        self.add_user()

        def count(first, words):
            with Client(self.node.client_port) as client:
                client.call_all([*first, ("SET", "k", "1", "PX", 30)])
                before = self.asked()
                (reply,) = self.while_behind(
                    client, lambda: nodes.wait_until(lambda: not self.admin.call("EXISTS", "k"),
                                                     "the key has expired"), words)
                self.assertIn(reply, (None, [None], b"2"))
                return self.asked() - before
        for text in ("GET k", "MGET k", "GETDEL k", "INCRBYFLOAT k 2", "EVALSHA {sha} 1 k GET k"):
            with self.subTest(text):
                (words,) = self.commands(text, "k")
                self.assertTrue(any(count([LOGIN], words) <= 1 for _ in range(3)))

    def test_writes_meet_a_change_of_their_user(self):
        self.add_user()
        with Client(self.node.client_port) as client:
            client.call(*LOGIN)
            pushes = [("RPUSH", key, number) for number in range(200) for key in ("mine", "lost")]
            replies = self.while_behind(
                client, lambda: self.admin.call("ACL", "SETUSER", "app", "resetkeys", "~mine"),
                *pushes)
            self.assertEqual(replies[::2], list(range(1, 201)))
            self.assertEqual({reply[:6] for reply in replies[1::2]}, {"NOPERM"})
            self.assertEqual(self.admin.call("LRANGE", "mine", 0, -1),
                             [b"%d" % number for number in range(200)])
            self.assertEqual(self.admin.call("EXISTS", "lost"), 0)
            self.assertEqual(self.while_behind(
                client, lambda: self.admin.call("ACL", "SETUSER", "app", "~lost"),
                ("SET", "lost", 1)), [b"OK"])

    def test_a_script_is_gone_when_its_flush_is_acknowledged(self):
        for first in ([], [TRACKING], [LOGIN]):
            if first == [LOGIN]:
                self.add_user()
            for call in ("EVALSHA {sha} 0 GET k", "EVALSHA {sha} 0 SET k 1", "FCALL f 0 GET k"):
                with self.subTest(call, first=first), Client(self.node.client_port) as client:
                    (words,) = self.commands(call, "k")
                    client.call_all(first)
                    (loaded,) = self.while_behind(client, self.load_scripts, words)
                    self.assertNotIsInstance(loaded, Error)
                    (flushed,) = self.while_behind(
                        client, lambda: self.admin.call_all([("SCRIPT", "FLUSH"),
                                                             ("FUNCTION", "FLUSH")]), words)
                    self.assertRegex(flushed, "^NOSCRIPT|Function not found")

    def test_one_barrier_still_brings_the_latest_value(self):
        self.add_user()
        for number, text in enumerate(["GET k", "EVALSHA {sha} 0 GET k", "FCALL_RO ro 0 GET k",
                                       "MULTI; GET k; EXEC"] * 2):
            with self.subTest(text), Client(self.node.client_port) as client:
                client.call_all([LOGIN, TRACKING][:1 + number // 4])
                reply = self.while_behind(client, lambda: self.admin.call("SET", "k", number),
                                          *self.commands(text, "k"))[-1]
                self.assertIn(reply, (b"%d" % number, [b"%d" % number]))


if __name__ == "__main__":
    unittest.main()
