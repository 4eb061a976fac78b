"""`ram dump` and `ram load`: what comes back is what there was, as of one moment."""

import contextlib
import os
import pathlib
import random
import re
import shlex
import signal
import socket
import subprocess
import threading
import time
import unittest

import nodes
import resp
from relay import Relay

HERE = pathlib.Path(__file__).resolve().parent
# Its end, in 2100, has not come when this is read.
FAR = 4_102_444_800_123


def content(node):
    """Every key of every table, with its value and its end."""
    found = {}
    with node.connect() as client:
        names = [resp.as_map(table)["name"] for table in client.call("RAM.TABLES")]
        for name in names:
            client.call("SELECT", name)
            for key in client.call("KEYS", "*"):
                found[name, key] = client.call("GET", key), client.call("PEXPIRETIME", key)
    return found


class Dump(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.file = self.nodes.directory / "dump.ram"

    def ram(self, *words, code=0):
        """Runs `ram`; returns what it wrote."""
        exit_code, output, error = nodes.run(*map(str, words), timeout=300)
        self.assertEqual(exit_code, code, output + error)
        return output + error

    def dump(self, node):
        with open(self.file, "wb") as file:
            subprocess.run([nodes.BINARY, "dump", f"127.0.0.1:{node.client_port}"], stdout=file,
                           stdin=subprocess.DEVNULL, timeout=300, check=True)

    def load(self, node, *flags, file=None, code=0):
        return self.ram("load", *flags, file or self.file, f"127.0.0.1:{node.client_port}",
                        code=code)

    def one_node(self, name="alone"):
        return self.nodes.add(name, *nodes.free_ports(2)).start().wait_ok()

    def test_nothing_is_lost(self):
        source = self.nodes.cluster(3)
        seed = random.randrange(1 << 32)
        chance = random.Random(seed)
        tables = ["0", "7", "15", "16", "00", "colors", "a b", "\r\n*3", "é"]
        with source[0].connect() as client:
            for i in range(3_000):
                key = bytes(chance.randrange(256) for _ in range(chance.choice((0, 1, 3, 30))))
                size = chance.choice((0, 1, 10, 200) if i % 500 else (1 << 20, 5 << 20))
                words = ["SET", key, chance.randbytes(size)]
                if chance.random() < 0.3:
                    words += ["PXAT", FAR + chance.randrange(1_000_000)]
                client.call("SELECT", chance.choice(tables))
                client.call(*words)
        self.dump(source[1])
        target = self.one_node()
        target.ask("SET", "was here", "before")
        self.assertIn("writes of", self.load(target))
        expected = content(source[2])
        expected["0", b"was here"] = b"before", -1
        self.assertTrue(content(target) == expected, f"seed {seed}")

    def test_it_is_one_moment_while_others_write(self):
        source = self.nodes.cluster(3)
        with source[0].connect() as client:
            client.call_all([("SET", f"k{i}", "v" * 100) for i in range(50_000)])
        ended = threading.Event()
        rounds = [0]

        def write():
            # Both, in tables of their own, have the same number at any moment.
            with source[2].connect() as client:
                while not ended.is_set():
                    rounds[0] += 1
                    client.call("MSET", *[word for i in range(100)
                                          for word in (f"pair{i}", rounds[0])])
        writer = threading.Thread(target=write)
        writer.start()
        nodes.wait_until(lambda: rounds[0] > 2, "the writer is at work")
        try:
            self.dump(source[0])
        finally:
            ended.set()
            writer.join()
        target = self.one_node()
        self.load(target)
        with target.connect() as client:
            self.assertEqual(len(set(client.call("MGET", *(f"pair{i}" for i in range(100))))), 1)
            self.assertEqual(client.call("DBSIZE"), 50_100)

    def test_a_cut_dump_is_not_taken_unless_asked_for(self):
        source = self.one_node("source")
        target = self.one_node("target")
        with source.connect() as client:
            client.call_all([("SET", f"k{i}", i) for i in range(1_000)])
        self.dump(source)
        whole = self.file.read_bytes()
        cut = self.nodes.directory / "cut.ram"
        between_commands = whole.index(b"*3\r\n", len(whole) // 2)
        for size in (between_commands, between_commands + 9):
            cut.write_bytes(whole[:size])
            self.assertIn("this dump is truncated", self.load(target, file=cut, code=2))
            self.assertEqual(target.ask("DBSIZE"), 0)
            self.assertIn("is truncated", self.load(target, "--partial", file=cut, code=1))
            self.assertGreater(target.ask("DBSIZE"), 400)
            # Of a stream nobody knows before its end.
            piped = subprocess.run([nodes.BINARY, "load", "-", f"127.0.0.1:{target.client_port}"],
                                   input=whole[:size], capture_output=True, timeout=300)
            self.assertEqual(piped.returncode, 1)
            self.assertIn(b"this dump is incomplete", piped.stderr)
            target.ask("FLUSHALL")
        # The head and SELECT are commands, too.
        self.load(target, "--from", 903)
        self.assertEqual(target.ask("DBSIZE"), 100)

    def begin(self, words, **how):
        """A load, which the test waits for."""
        load = self.enterContext(subprocess.Popen(
            words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            **{"stdin": subprocess.DEVNULL, **how}))
        self.addCleanup(load.kill)
        return load

    def pipe(self, node, text, code=0):
        """What a load of `text` from standard input says."""
        done = subprocess.run([nodes.BINARY, "load", "-", f"127.0.0.1:{node.client_port}"],
                              input=text, text=True, capture_output=True, timeout=300, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr

    def pipe_of(self, file):
        """Its bytes, which can be read only once."""
        cat = self.enterContext(subprocess.Popen(["cat", file], stdout=subprocess.PIPE))
        return cat.stdout

    def kill_half_way(self, node, source, **how):
        """A load that has written some thousand commands."""
        relay = self.enterContext(Relay(node))
        load = self.begin([nodes.BINARY, "load", source, relay.address], **how)
        relay.accept()
        relay.hold_exec(3)
        load.kill()
        load.wait()

    def test_a_file_as_standard_input_is_a_file(self):
        node = self.one_node()
        words = [nodes.BINARY, "load", "-", f"127.0.0.1:{node.client_port}"]
        self.file.write_bytes(b"INCR n\n" * 5_000)
        with open(self.file, "rb") as first, open(self.file, "rb") as second:
            self.kill_half_way(node, "-", stdin=first)
            self.assertEqual(self.begin(words, stdin=second).wait(), 0)
        self.assertEqual(node.ask("GET", "n"), b"5000")
        self.file.write_bytes(b"ECHO 'ram dump 1 of 2026'\nSET a 1\n")
        with open(self.file, "rb") as cut:
            self.assertEqual(self.begin(words, stdin=cut).wait(), 2)
        self.assertEqual(node.ask("EXISTS", "a"), 0)

    def test_a_load_that_goes_on_misses_what_was_erased_meanwhile(self):
        node = self.one_node()
        self.file.write_text("ECHO 'ram dump 1 of 2026'\nSET over 1 PXAT 1\n" +
                             "".join(f"SET k{i} 1\n" for i in range(5_000)) +
                             "ECHO 'ram dump whole, keys: 5001'\n", encoding="ascii")
        self.kill_half_way(node, self.file)
        node.ask("FLUSHDB")
        self.assertIn("lacks at least 1999 of its keys", self.load(node, code=1))
        self.load(node)
        self.assertEqual(node.ask("DBSIZE"), 5_000)
        node.ask("FLUSHDB")
        self.kill_half_way(node, self.file)
        self.assertIn("resuming", self.load(node))  # a key whose time is up is not missed

    def test_two_dumps_in_one_file_are_called_so(self):
        self.file.write_bytes((HERE / "dump-1.ram").read_bytes() * 2)
        self.assertIn("a second dump begins", self.load(self.one_node(), code=2))

    def test_a_load_that_is_killed_goes_on_and_counts_nothing_twice(self):
        node = self.one_node()
        relay = self.enterContext(Relay(node))
        count = 20_000
        file = self.nodes.directory / "it's mine"
        file.write_bytes(b"INCR n\n" * count)
        words = [nodes.BINARY, "load", "--users", file, relay.address]

        def apply_unheard():
            before = node.ask("GET", "n")
            relay.release()
            nodes.wait_until(lambda: node.ask("GET", "n") != before, "its last EXEC is applied")

        load = self.begin(words)
        relay.accept()
        relay.hold_exec(2)
        load.kill()
        load.wait()
        apply_unheard()
        for number in (signal.SIGTERM, signal.SIGINT):
            reached = int(node.ask("GET", "n"))
            load = self.begin(words)
            relay.accept()
            relay.hold_exec()
            load.send_signal(number)
            relay.pass_all()
            said = load.stderr.read()
            self.assertEqual(load.wait(), -number, said)
            words = self.typed(said)
            self.assertIn("--users", words)
            self.assertTrue(reached < int(node.ask("GET", "n")) < count)

        load = self.begin(words)
        for is_applied in (True, False, False, True):  # it does not learn which
            relay.accept()
            relay.hold_exec(2)
            relay.cut()
            if is_applied:
                apply_unheard()
        relay.accept()
        relay.pass_all()
        self.assertIn("resuming at command", load.stderr.read())
        self.assertEqual(load.wait(), 0)
        self.assertEqual(int(node.ask("GET", "n")), count)
        self.assertEqual(len(node.ask("RAM.TABLES")), 1)  # the place is forgotten

    def test_a_load_that_goes_on_names_what_was_not_taken_before(self):
        self.file.write_text("ARSET g 1 a\nSET s text\nINCR s\n" +
                             ("INCR n\n" * 700 + "LOLWUT\n") * 10, encoding="ascii")
        for source, number in ((self.file, signal.SIGKILL), ("-", signal.SIGTERM)):
            with self.subTest(source=source):
                first, second = (self.pipe_of(self.file) for _ in range(2))
                node = self.one_node(number.name)
                relay = self.enterContext(Relay(node))
                words = [nodes.BINARY, "load", source, relay.address]
                load = self.begin(words, stdin=first)
                relay.accept()
                relay.hold_exec(4)
                load.send_signal(number)
                if number == signal.SIGTERM:
                    relay.pass_all()
                    words = self.typed(load.stderr.read())
                load.wait()
                load = self.begin(words, stdin=second)
                relay.accept()
                relay.pass_all()
                self.assertRegex(load.stderr.read(),
                                 r"not loaded: 1 ARSET [^,]*, 1 INCR: ERR [^,]*, 10 LOLWUT.*$")
                self.assertEqual(load.wait(), 1)
                self.assertEqual(node.ask("GET", "n"), b"7000")

    def test_a_dump_from_a_pipe_is_checked_too(self):
        node = self.one_node()
        self.assertIn("from a newer ram (format 6)",
                      self.pipe(node, "ECHO 'ram dump 6 of 2027'\nSET a 1\n", code=2))
        self.assertEqual(node.ask("RAM.TABLES"), [])
        dump = "ECHO 'ram dump 1 of 2026'\nSET a 1\nECHO 'ram dump whole, keys: %d'\n"
        self.assertIn("says that it has 2 keys, and has 1", self.pipe(node, dump % 2, code=1))
        self.pipe(node, dump % 1)

    def test_a_transaction_counts_only_with_its_exec(self):
        text = ("MULTI\nSET a 1\nINCR a\nEXEC\nMULTI\nSET b 1\nSELECT 2\nDISCARD\nSET c 1\n"
                "MULTI\n" + "SET d 1\n" * 2_000)
        self.file.write_text(text, encoding="ascii")
        node = self.one_node()
        for load in (lambda: self.load(node, code=1), lambda: self.pipe(node, text, code=1)):
            self.assertIn("not loaded: 1 truncated transaction at the end\n", load())
            self.assertEqual(content(node), {("0", b"a"): (b"2", -1), ("0", b"c"): (b"1", -1)})
            node.ask("FLUSHALL")
        large = "MULTI\n" + f"SET a {'v' * 60_000}\n" * 1_200 + "EXEC\n"
        self.assertIn("save it to a file", self.pipe(node, large, code=2))
        self.assertEqual(node.ask("DBSIZE"), 0)

    def typed(self, said):
        """What `said` tells to type, as a shell reads it."""
        told = re.search("to resume: ram (.*)\n$", said)
        self.assertIsNotNone(told, said)
        return [nodes.BINARY, *shlex.split(told[1])]

    def test_what_has_nothing_to_load_is_no_success(self):
        node = self.one_node()
        self.file.write_bytes(b"\n")
        self.assertIn("it contains no commands", self.load(node, code=2))
        self.assertIn("it contains no commands", self.load(node, file="-", code=2))
        self.file.write_bytes(b"SET a 1\n")
        self.assertIn("its last command is number 1", self.load(node, "--from", 2, code=2))
        self.assertEqual(node.ask("RAM.TABLES"), [])

    def test_what_is_no_node_is_not_waited_for(self):
        node = self.one_node()
        self.file.write_bytes(b"SET a 1\n")
        code, _, error = nodes.run("load", str(self.file), node.peer)
        self.assertEqual(code, 1, error)
        self.assertIn("client address (--listen)", error)

    def test_the_file_has_its_name_only_when_it_is_whole(self):
        node = self.one_node()
        node.ask("SET", "a", "1")
        address = f"127.0.0.1:{node.client_port}"
        self.ram("dump", address, "--output", self.file)
        self.assertIn(b"ram dump whole, keys: 1", self.file.read_bytes())
        before = self.file.read_bytes()
        node.kill()
        self.ram("dump", address, "--output", self.file, code=1)
        self.assertEqual(self.file.read_bytes(), before)
        self.assertEqual(list(self.nodes.directory.glob("*.part")), [])

    def test_a_directory_is_no_output(self):
        said = self.ram("dump", f"127.0.0.1:{self.one_node().client_port}", "--output",
                        self.nodes.directory, code=1)
        self.assertIn("is a directory; name a file in it", said)

    def test_a_dump_that_is_stopped_leaves_no_part(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(nodes.PATIENCE)
        dump = self.begin([nodes.BINARY, "dump", f"127.0.0.1:{listener.getsockname()[1]}",
                           "--output", self.file], env=nodes.ENVIRONMENT)
        with listener.accept()[0] as node, node.makefile("rb") as asked:
            self.assertIn(b"START\r\n", asked)  # reads up to that line
            node.sendall(b"+OK\r\n")
            self.assertIn(b"NEXT\r\n", asked)
            dump.terminate()
            node.sendall(b"$4\r\nsome\r\n")
            self.assertEqual(dump.wait(nodes.PATIENCE), -signal.SIGTERM)
        self.assertEqual(list(self.nodes.directory.glob("dump.ram*")), [])

    def test_a_node_without_a_state_has_no_dump(self):
        node, other = self.founders(2)
        node.start()
        nodes.wait_until(node.status, "it answers")
        self.file.write_text("the backup", encoding="ascii")
        words = ("dump", "--stale", f"127.0.0.1:{node.client_port}", "--output", self.file)
        self.assertIn("LOADING", self.ram(*words, code=1))
        self.assertEqual(self.file.read_text(encoding="ascii"), "the backup")
        other.start()
        node.wait_ok()
        self.ram(*words)  # an empty cluster has one
        self.assertIn(b"ram dump whole, keys: 0", self.file.read_bytes())

    def test_a_dump_that_is_refused_leaves_no_file(self):
        node = self.one_node()
        with node.connect() as other:
            other.call("RAM.DUMP", "START")
            said = self.ram("dump", f"127.0.0.1:{node.client_port}", "--output", self.file, code=1)
        self.assertIn("another client is running a dump", said)
        self.assertEqual(list(self.nodes.directory.glob("dump.ram*")), [])

    def test_two_dumps_to_one_name_do_not_mix(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(nodes.PATIENCE)
        slow = self.begin([nodes.BINARY, "dump", f"127.0.0.1:{listener.getsockname()[1]}",
                           "--output", self.file], env=nodes.ENVIRONMENT)
        with listener.accept()[0] as node, node.makefile("rb") as asked:
            self.assertIn(b"START\r\n", asked)  # reads up to that line
            node.sendall(b"+OK\r\n")
            self.assertIn(b"NEXT\r\n", asked)
            self.ram("dump", f"127.0.0.1:{self.one_node().client_port}", "--output", self.file)
            quick = self.file.read_bytes()
            node.sendall(b"$4\r\nslow\r\n")
            self.assertIn(b"NEXT\r\n", asked)
            self.assertEqual(self.file.read_bytes(), quick)
            node.sendall(b"$-1\r\n")
            self.assertEqual(slow.wait(nodes.PATIENCE), 0)
        self.assertEqual(self.file.read_bytes(), b"slow")

    def test_a_dump_is_private_whatever_was_left_beside_it(self):
        address = f"127.0.0.1:{self.one_node().client_port}"
        other = self.nodes.directory / "other"
        other.write_text("not a dump", encoding="ascii")
        other.chmod(0o644)
        for link in (pathlib.Path.symlink_to, pathlib.Path.hardlink_to):
            part = self.file.with_name(self.file.name + ".part")
            part.unlink(missing_ok=True)
            link(part, other)
            self.ram("dump", address, "--output", self.file)
            self.assertEqual(self.file.lstat().st_mode, 0o100600)
            self.assertEqual(other.read_text(encoding="ascii"), "not a dump")

    def test_a_redirected_dump_is_hidden_from_other_users(self):
        node = self.one_node()
        self.file.touch()
        for before, after in ((0o644, 0o600), (0o666, 0o600), (0o640, 0o640)):
            self.file.chmod(before)
            self.dump(node)
            self.assertEqual(self.file.stat().st_mode & 0o777, after)

    def dump_of_size(self, node, size, *flags, code=0):
        """What a job says that overwrites one file, when the data has about `size` bytes."""
        node.ask("SET", "k", random.randbytes(size))
        return self.ram("dump", f"127.0.0.1:{node.client_port}", "--output", self.file, *flags,
                        code=code)

    def test_a_job_that_overwrites_one_file_keeps_the_backup_of_a_lost_cluster(self):
        kept = self.file.with_name("dump.ram.kept")
        for form in ("ram", "rdb"):
            lost, new = self.one_node("lost"), self.one_node("new")
            for size in (10_000, 15_000, 8_000):
                self.assertEqual(self.dump_of_size(lost, size, "--format", form), "")
            self.assertFalse(kept.exists())
            self.assertIn(f"kept as {kept}", self.dump_of_size(new, 0, "--format", form))
            self.assertLess(self.file.stat().st_size, 1_000)
            self.assertEqual(self.dump_of_size(new, 0, "--format", form), "")
            self.load(new, file=kept)
            self.assertEqual(new.ask("GET", "k"), lost.ask("GET", "k"))
            kept.unlink()

    def test_a_kept_dump_gives_way_to_a_larger_one_or_after_a_week(self):
        node = self.one_node()
        kept = self.file.with_name("dump.ram.kept")
        for days, size, thousands_kept in ((0, 20_000, 50), (6, 20_000, 50), (8, 20_000, 20),
                                           (0, 70_000, 70)):
            kept.unlink(missing_ok=True)
            self.file.unlink(missing_ok=True)
            kept.write_bytes(b"x" * 50_000)
            os.utime(kept, (time.time() - days * 86_400,) * 2)
            self.dump_of_size(node, size)
            self.assertIn(str(kept), self.dump_of_size(node, 0))
            self.assertEqual(kept.stat().st_size // 1_000, thousands_kept)
            self.assertLess(self.file.stat().st_size, 1_000)

    def test_a_backup_that_cannot_be_kept_is_not_replaced(self):
        node = self.one_node()
        self.dump_of_size(node, 20_000)
        before = self.file.read_bytes()
        self.file.with_name("dump.ram.kept").mkdir()
        self.assertIn("move it away", self.dump_of_size(node, 0, code=1))
        self.assertEqual(self.file.read_bytes(), before)
        self.file.rename(self.file.with_name("moved"))
        self.dump_of_size(node, 0)

    def test_the_first_format_is_read_for_ever(self):
        target = self.one_node()
        self.load(target, file=HERE / "dump-1.ram")
        self.assertEqual(content(target), {
            ("0", b"a"): (b"1", -1),
            ("0", b"\x00\xff\r\n"): (b"", FAR),
            ("15", b"b"): (b"2", -1),
            ("16", b"c"): (b"3", -1),
            ("colors", b"sky"): (b"blue", FAR),
        })

    def test_who_loads_is_not_shut_out_before_all_users_are_there(self):
        lines = ["ACL SETUSER default reset off nopass ~* &* +@all",
                 "ACL SETUSER root reset on >pw ~* &* +@all",
                 "ACL SETUSER ann reset on >pw ~* +@read", "SET a 1"]
        for name, order in (("first", lines), ("last", lines[::-1])):
            node = self.one_node(name)
            self.file.write_text("".join(f"{line}\n" for line in order), encoding="ascii")
            self.load(node, "--users")
            with node.connect() as client:
                self.assertRaises(resp.CommandError, client.call, "GET", "a")
            with node.connect() as client:
                client.call("AUTH", "root", "pw")
                self.assertEqual(client.call("ACL", "USERS"), [b"ann", b"default", b"root"])
                self.assertEqual(len(client.call("RAM.TABLES")), 1)  # the place is forgotten
        node = self.one_node("alone")
        self.file.write_text(f"{lines[0]}\nSET a 1\n", encoding="ascii")
        self.assertIn("not loaded: 1 user default: ERR nobody would be left",
                      self.load(node, "--users", code=1))
        self.assertEqual(node.ask("GET", "a"), b"1")

    def founders(self, count, *flags):
        ports = nodes.free_ports(2 * count)
        join = [f"127.0.0.1:{port}" for port in ports[count:]]
        return [self.nodes.add(f"f{i}", ports[i], ports[count + i], join, flags)
                for i in range(count)]

    def test_a_planned_stop_of_everything_loses_nothing(self):
        before = self.founders(3)
        for node in before:
            node.start()
        for node in before:
            node.wait_ok()
        with before[0].connect() as client:
            client.call_all([("SET", f"k{i}", f"v{i}") for i in range(30_000)])
            client.call("RAM.IN", "colors", "SET", "sky", "blue", "PXAT", FAR)
            client.call("ACL", "SETUSER", "alice", "on", ">secret", "~a*", "+get", "(+set ~b*)")
        expected = content(before[1])
        self.dump(before[1])
        for node in before:
            node.kill(nodes.signal.SIGTERM)

        after = self.founders(3, "--found-from", str(self.file))
        answers = []
        for node in after:
            node.start()
        for node in after:
            def answer(node=node):
                try:
                    return node.ask("DBSIZE") + 1
                except (resp.NotApplied, resp.Unknown):
                    return 0
            answers.append(nodes.wait_until(answer, f"{node.name} answers") - 1)
        # The first answer of each was of all of it.
        self.assertEqual(answers, [30_000] * 3)
        self.assertTrue(content(after[2]) == expected)
        for node in after:
            with node.connect() as client:
                client.call("AUTH", "alice", "secret")
                client.call("GET", "a")
                client.call("SET", "b", "1")
                self.assertRaises(resp.CommandError, client.call, "SET", "a", "1")
        after[0].ask("DEL", "b")

        # Started again with the same flag, it takes nothing back.
        after[0].ask("SET", "k0", "newer")
        after[1].ask("DEL", "k1")
        for node in after:
            node.kill()
            node.start().wait_ok()
        self.assertEqual(after[1].ask("GET", "k0"), b"newer")
        self.assertEqual(after[0].ask("DBSIZE"), 29_999)

    def test_the_manuals_planned_stop_leaves_all_rights_as_they_were(self):
        manual = (HERE.parents[1] / "docs/operating/backup.md").read_text("utf-8")
        section = manual.split("\n## Stop and start the whole cluster\n")[1].split("\n## ")[0]
        stop, _, go_on = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
        password = self.nodes.directory / "password"
        password.write_text("of all\n", encoding="ascii")

        def log_in(node, *words):
            client = self.enterContext(node.connect())
            client.call("AUTH", *words)
            return client

        def type_at(node, commands):
            commands = (f"export RAM_ADDRESS=127.0.0.1:{node.client_port}\n"
                        f'redis-cli() {{ command redis-cli -p {node.client_port} "$@"; }}\n'
                        + commands.replace("sleep 5", ":"))
            path = f"{pathlib.Path(nodes.BINARY).resolve().parent}:{os.environ['PATH']}"
            subprocess.run(["bash", "-ec", commands], cwd=self.nodes.directory, check=True,
                           env={"PATH": path, "REDISCLI_AUTH": "of all"}, timeout=300,
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

        (before,) = self.founders(1, "--password-file", str(password))
        before.start()
        nodes.wait_until(lambda: "bootstrapped" in before.log(), "it is a cluster")
        nodes.wait_until(lambda: "clients at" in before.log(), "it listens")
        admin = log_in(before, "of all")
        admin.call("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@read")
        admin.call("ACL", "SETUSER", "shop*", "on", ">pw", "(+set ~shop:*)")
        admin.call("ACL", "SETUSER", "former", "off", ">pw", "~*", "+@all")
        users = admin.call("ACL", "LIST")
        shop = log_in(before, "shop*", "pw")
        shop.call("SET", "shop:1", "kept")
        type_at(before, stop)
        for client in (shop, admin):
            self.assertRaisesRegex(resp.CommandError, "NOAUTH", client.call, "SET", "shop:1", "no")
        before.kill(signal.SIGTERM)

        (after,) = self.founders(1, "--password-file", str(password),
                                 "--found-from", str(self.nodes.directory / "backup.ram"))
        after.start()
        nodes.wait_until(lambda: "bootstrapped from" in after.log(), "it has the dump")
        type_at(after, go_on)
        admin = log_in(after, "of all")
        self.assertEqual(admin.call("ACL", "LIST"), users)
        self.assertEqual(admin.call("GET", "shop:1"), b"kept")

    def test_another_founder_begins_again_when_the_first_dies_half_way(self):
        value = "v" * 1_000
        sets = [f"SET k{i} {value}\n" for i in range(20_000)]
        whole = ("ECHO 'ram dump 1 of 2026-12-21T09:15:03.123Z'\n" + "".join(sets) +
                 f"ECHO 'ram dump whole, keys: {len(sets)}'\n").encode()
        self.file.write_bytes(whole)
        after = self.founders(3, "--found-from", str(self.file))
        for node in after:
            node.start()
            nodes.wait_until(lambda node=node: "clients at" in node.log(), "it has checked it")
            if node is after[0]:
                node.pause()  # nothing is founded without it
        # Who loads first finds a pipe in its place, with half of it.
        aside = self.file.rename(self.file.with_suffix(".aside"))
        os.mkfifo(self.file)
        after[0].resume()

        def open_pipe():
            with contextlib.suppress(OSError):
                return os.open(self.file, os.O_WRONLY | os.O_NONBLOCK)
            return None
        with open(nodes.wait_until(open_pipe, "somebody loads"), "wb", buffering=0) as pipe:
            killed = nodes.wait_until(
                lambda: [node for node in after if "the dump of 2026" in node.log()], "it logs")[0]
            aside.rename(self.file)
            os.set_blocking(pipe.fileno(), True)
            with contextlib.suppress(BrokenPipeError):  # it was taken for dead before its time
                pipe.write(whole[:len(whole) // 2])
            killed.kill()
        left = [node for node in after if node is not killed]
        nodes.wait_until(lambda: any("bootstrapped from" in node.log() for node in left),
                         "another has loaded it")
        for node in left:
            node.wait_ok()
            self.assertEqual(node.ask("DBSIZE"), len(sets))
        killed.start().wait_ok()
        self.assertEqual(killed.ask("DBSIZE"), len(sets))

    def test_founders_without_the_flag_are_named_and_say_so(self):
        self.file.write_text("ECHO 'ram dump 1 of 2026-12-21T09:15:03.123Z'\nSET a 1\n"
                             "ECHO 'ram dump whole, keys: 1'\n", encoding="ascii")
        first, *others = self.founders(3)
        first.told("--found-from", str(self.file))
        for node in (first, *others):
            node.start()
        nodes.wait_until(lambda: re.search("no dump: f[12], f[12]; start each of them",
                                           first.log()), "it names both")
        for node in others:
            node.wait_listening()
            # It may wait for a leader first, if that was who left last.
            nodes.wait_until(lambda node=node: "--bootstrap-from" in node.status()["waiting_for"],
                             "its status says so")
            nodes.wait_until(lambda node=node: "waiting for this node to be started with "
                             "--bootstrap-from" in node.log(), "its log says so")
            node.kill(signal.SIGTERM)
            node.told("--found-from", str(self.file)).start()
        for node in (first, *others):
            node.wait_ok()
            self.assertEqual(node.ask("GET", "a"), b"1")

    def test_a_cut_dump_founds_nothing(self):
        self.file.write_text("ECHO 'ram dump 1 of 2026-12-21T09:15:03.123Z'\nSET a 1\n",
                             encoding="ascii")
        ports = nodes.free_ports(3)
        for join in ((), ("--join", f"127.0.0.1:{ports[1]},127.0.0.1:{ports[2]}")):
            told = self.ram("serve", "--listen", f"127.0.0.1:{ports[0]}", "--cluster-listen",
                            f"127.0.0.1:{ports[1]}", *join, "--found-from", self.file, code=2)
            self.assertIn("this dump is truncated", told)

    def test_a_dump_that_changes_meanwhile_founds_nothing(self):
        def write(file, day, said, there):
            file.write_text(f"ECHO 'ram dump 1 of 2026-12-{day}T09:15:03.123Z'\n" +
                            "".join(f"SET k{i} 1\n" for i in range(there)) +
                            (f"ECHO 'ram dump whole, keys: {said}'\n" if said == there else ""),
                            encoding="ascii")
        older = self.nodes.directory / "older.ram"
        write(older, 20, 1, 1)
        write(self.file, 21, 9, 9)
        first, second = self.founders(2)
        first.told("--found-from", str(self.file)).start()
        nodes.wait_until(lambda: "clients at" in first.log(), "it has checked the dump")
        write(self.file, 21, 9, 5)
        second.told("--found-from", str(older)).start()
        self.assertEqual(first.process.wait(timeout=nodes.PATIENCE), 1)
        self.assertIn("the file changed since", first.log())

    def test_ends_are_kept_by_the_wall_clock(self):
        source = self.one_node("source")
        target = self.one_node("target")
        soon = int(time.time() * 1000) + 3_000
        source.ask("SET", "soon", "1", "PXAT", soon)
        source.ask("SET", "gone", "1", "PX", 50)
        self.dump(source)
        nodes.wait_until(lambda: source.ask("EXISTS", "gone") == 0, "its time is up")
        self.load(target)
        nodes.wait_until(lambda: target.ask("EXISTS", "gone") == 0, "there as well")
        self.assertIn(target.ask("PEXPIRETIME", "soon"), (soon, -2))
        nodes.wait_until(lambda: target.ask("EXISTS", "soon") == 0, "its time is up")
        self.assertGreaterEqual(time.time() * 1000, soon)


if __name__ == "__main__":
    unittest.main(verbosity=2)
