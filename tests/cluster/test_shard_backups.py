"""`ram dump` saves all shards or fails, and `ram load` restores into any number of them."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import unittest

import nodes
import resp
import shards
from shards import address_of

SAMPLE = pathlib.Path(__file__).resolve().parent / "dump-4.ram"
FAR = 4_102_444_800_123
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
LOW, HIGH = "bar", "foo"  # slots 5061 and 12182
EIGHTHS = [shards.key_between(first, first + 2047) for first in range(0, shards.SLOTS, 2048)]


def content(servers):
    """The keys of one node of each shard, with their values and deadlines."""
    found = []
    for node in servers:
        with node.connect() as client:
            for table in [resp.as_map(row)["name"] for row in client.call("RAM.TABLES")]:
                client.call("SELECT", table)
                found += [(table, key, client.call("DUMP", key), client.call("PEXPIRETIME", key))
                          for key in client.call("KEYS", "*")]
    return sorted(found)


class Backups(unittest.TestCase):
    def deploy(self, *names):
        return self.enterContext(shards.Deployment(1)).start(*names)

    def ram(self, *words, at, code=0):
        exit_code, output, error = nodes.run(*map(str, words), address_of(at), timeout=300)
        self.assertEqual(exit_code, code, output + error)
        return output + error

    def start_load(self, directory, *flags, at):
        """Returns the process and its input, once it has found the shards."""
        os.mkfifo(directory / "pipe")
        load = self.enterContext(subprocess.Popen(
            [nodes.BINARY, "load", directory / "pipe", address_of(at), *flags],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(load.kill)
        return load, self.enterContext(open(directory / "pipe", "w", encoding="ascii"))

    def test_a_dump_has_all_shards_and_loads_into_any_number(self):
        three = self.deploy("a", "b", "c")
        a, b, c = three.all
        file, rdb, text = (three.directory / name for name in ("all.ram", "all.rdb", "text"))
        text.write_text("".join(f"SELECT {i % 2}\nSET s{i} {i} PXAT {FAR}\nRPUSH l{i} x {i}\n"
                                for i in range(100)))
        self.ram("load", text, at=b)
        self.ram("dump", "--format", "rdb", "-o", rdb, at=a)
        in_rdb = content(three.all)
        self.assertEqual(len(in_rdb), 200)
        c.ask("RAM.IN", "named", "SET", HIGH, "x" * (1 << 20))
        a.ask("FUNCTION", "LOAD", LIBRARY)
        a.ask("ACL", "SETUSER", "ann", "on", ">secret", "+get", "~*")
        c.ask("FUNCTION", "LOAD", LIBRARY + " -- changed")
        c.ask("ACL", "SETUSER", "ann")
        c.ask("ACL", "SETUSER", "cy", "on", ">secret")
        self.ram("dump", "-o", file, at=c)
        with self.assertRaisesRegex(resp.CommandError, "only one shard"):
            a.ask("RAM.DUMP", "START")

        two = self.deploy("x", "y")
        self.ram("load", "--shard", "y", file, at=two["x"][0])
        self.assertEqual(content(two.all), [row for row in content(three.all)
                                            if shards.slot_of(row[1]) >= shards.SLOTS // 2])
        self.assertIn("library lib of shard c, user ann of shard c, user cy of shard c",
                      self.ram("load", "--users", file, at=two["y"][0], code=1))
        self.assertEqual(content(two.all), content(three.all))
        for node in two.all:
            self.assertEqual(node.ask("FCALL", "one", 0), 1)
            self.assertEqual(node.ask("ACL", "LIST"), a.ask("ACL", "LIST"))

        plain = self.enterContext(nodes.Nodes()).add("p", *nodes.free_ports(2)).start().wait_ok()
        self.ram("load", rdb, at=plain)
        self.assertEqual(content([plain]), in_rdb)
        self.ram("load", file, at=plain, code=1)  # without the library of c
        self.assertEqual(content([plain]), content(three.all))

        # A shard that is down, and then one that has returned without its data.
        file.unlink()
        b.kill()
        self.assertRegex(self.ram("dump", "-o", file, at=a, code=1), "shard b.*the shard's nodes")
        self.assertIn("shard b", self.ram("load", text, at=a, code=1))
        self.assertIn("--from 1", self.ram("load", "--shard", "c", text, at=a, code=1))
        self.ram("load", "--shard", "c", "--from", 1, text, at=a)
        self.ram("load", "--shard", "c", rdb, at=a)
        b.start()
        nodes.wait_until(lambda: b.is_ok() or b.status(), "b listens")
        for node in (a, b):
            self.ram("dump", "-o", file, at=node, code=1)
        self.assertFalse(file.exists())
        self.assertIn("only shard c", self.ram("dump", "--stale", "-o", file, at=c))
        plain.ask("FLUSHALL")
        self.ram("load", file, at=plain)
        self.assertEqual(content([plain]), content([c]))

    def test_commands_are_divided_and_none_is_loaded_twice(self):
        two = self.deploy("a", "b")
        a, b = two.all
        text = two.directory / "text"
        self.ram("load", SAMPLE, at=a)
        varying = re.compile(r"of \S+Z|\$\d+\n(?=ram dump whole)|commands: .*"
                             r"|\*2\n\$4\nECHO\n\$\d+\nram dump (sets setting|at revision) .*\n")
        self.assertEqual(varying.sub("", self.ram("dump", at=b)),
                         varying.sub("", SAMPLE.read_text()))
        text.write_text(f"INCR {LOW}\nINCR {HIGH}\n")
        b.ask("ACL", "SETUSER", "default", "-incr")
        self.assertIn("to resume", self.ram("load", text, at=a, code=1))
        self.assertEqual((a.ask("GET", LOW), b.ask("GET", HIGH)), (b"2", b"2"))
        b.ask("ACL", "SETUSER", "default", "+incr")
        self.assertIn("has an unfinished ram load", self.ram("dump", at=a))
        self.assertIn("resuming at command 2 in shard a", self.ram("load", text, at=a))
        self.assertNotIn("unfinished", self.ram("dump", at=a))
        self.assertEqual((a.ask("GET", LOW), b.ask("GET", HIGH)), (b"2", b"3"))

        text.write_text(f"MSET {{{LOW}}} 1 {{{HIGH}}} 2\nRENAME {LOW} {HIGH}\nDEL {LOW} {HIGH}\n")
        self.assertIn("1 RENAME (its keys are in several", self.ram("load", text, at=a, code=1))
        self.assertEqual([row[1] for row in content(two.all)], [b"{bar}", b"{foo}"])

        for right in ("-ram.shard|report", "-ram.status", "-watch"):
            b.ask("ACL", "SETUSER", "default", right)
            self.assertIn("NOPERM", self.ram("load", text, at=b, code=1))
        b.ask("ACL", "SETUSER", "default", "-acl|list")
        self.assertIn("users of shard b are not in this dump", self.ram("dump", at=a))
        b.ask("ACL", "SETUSER", "default", "+@all")
        self.assertIn("no shard z", self.ram("load", "--shard", "z", text, at=a, code=2))
        self.assertIn("RDB file", self.ram("load", f"redis://{address_of(b)}", at=a, code=2))
        piped = subprocess.run([nodes.BINARY, "load", "-", address_of(a)], input=b"SET k 1\n",
                               capture_output=True, timeout=300, check=False)
        self.assertIn(b"once for each shard", piped.stderr)

    def test_the_dump_of_full_shards_fits_back(self):
        deployment = self.enterContext(shards.Deployment(1, ("--max-memory", "2MiB")))
        a, b = deployment.start("a", "b").all
        for node, tag in ((a, LOW), (b, HIGH)):
            node.ask("FUNCTION", "LOAD", LIBRARY)
            with node.connect() as client, self.assertRaisesRegex(resp.NotApplied, "OOM"):
                for i in range(5000):
                    client.call("SET", f"{{{tag}}}{i}", "x" * (1000 if i < 1500 else 200))
        file, sizes = deployment.directory / "dump", [a.ask("DBSIZE"), b.ask("DBSIZE")]
        self.ram("dump", "-o", file, at=a)
        for node in (a, b):
            node.ask("FLUSHALL")
            node.ask("FUNCTION", "FLUSH")
        (deployment.directory / "text").write_text(f"SETRANGE {LOW} 5000000 x\n")
        self.assertIn("OOM", self.ram("load", deployment.directory / "text", at=a, code=1))
        self.ram("load", file, at=a)
        self.assertEqual([a.ask("DBSIZE"), b.ask("DBSIZE")], sizes)

    def dump_during_splits(self):
        """The dumps of a node and of its copy; None if a stall has made a node abandon one."""
        deployment = self.deploy("a", "b")
        deployment.add_shard("c", parent="a")
        deployment.add_shard("d", parent="b")
        with deployment.client() as client:
            for i in range(100):
                client.call("SET", f"key{i}", "x" * 40_000)
        for copy in deployment["c"] + deployment["d"]:
            copy.wait_ok()
        self.assertIn("only shard b", self.ram("dump", "--stale", at=deployment["d"][0]))
        self.assertIn("keys: 100,", self.ram("dump", at=deployment["d"][0]))
        # The full pipe holds each dump in shard a.
        dumps = [self.enterContext(subprocess.Popen(
            [nodes.BINARY, "dump", address_of(deployment[name][0])], stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)) for name in "ac"]
        for dump in dumps:
            dump.stdout.peek()
        for name in "cd":
            deployment.split(name)
        texts = [dump.stdout.read() for dump in dumps]
        if any(b"its client read nothing" in text for text in texts):
            return None
        for dump, text in zip(dumps, texts):
            self.assertEqual(dump.wait(), 0, text[-300:])
        return texts

    def test_a_split_during_a_dump_neither_loses_nor_repeats_a_key(self):
        for text in nodes.wait_until(self.dump_during_splits, "both dumps end"):
            self.assertIn(b"shard a, slots 0-8191", text)
            self.assertIn(b"shard d, slots 12288-16383", text)
            self.assertEqual([text.count(b"\nkey%d\r" % i) for i in range(100)], [1] * 100)

    def test_a_dump_waits_for_a_quorum(self):
        deployment = self.deploy("a")
        deployment.size = 2
        deployment.durable = True
        first, second = deployment.add_shard("b", parent="a")
        deployment.split("b")
        deployment.wait_ok()
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        for asked in (deployment["a"][0], second):
            for node in (first, second):
                node.kill()
            nodes.wait_until(second.start().status, "it listens")
            dump = pool.submit(self.ram, "dump", at=asked)
            nodes.wait_until(lambda: b"errorstat_" in second.ask("INFO", "errorstats")
                             or dump.done(), "the dump has been refused")
            first.start()
            self.assertIn("shard b, slots", dump.result())

    def test_a_split_stops_a_load(self):
        deployment = self.deploy("a")
        [a], [b] = deployment["a"], deployment.add_shard("b", parent="a")
        load, pipe = self.start_load(deployment.directory, at=a)

        def feed():
            print(f"INCR {LOW}\nINCR {HIGH}\n" * 500, end="", file=pipe, flush=True)
            return a.ask("GET", HIGH)
        nodes.wait_until(feed, "the load has begun")
        deployment.split("b")
        with contextlib.suppress(BrokenPipeError), pipe:
            pipe.write(f"INCR {LOW}\nINCR {HIGH}\n" * 2)
        self.assertIn("have changed during the load", load.stdout.read())
        self.assertNotEqual(load.wait(), 0)
        self.assertIn(int(a.ask("GET", LOW)) - int(b.ask("GET", HIGH)), (0, 1))

    def stop_load(self, text, *flags, at):
        """Writes a file that counts EIGHTHS up to 600, and loads a part of it."""
        table = text.name
        text.write_text(f"SELECT {table}\n" + "".join(f"INCR {key}\n" for key in EIGHTHS) * 600
                        + f"DECR {{{EIGHTHS[0]}}}\n")
        at.ask("ACL", "SETUSER", "default", "-decr")
        self.assertRegex(self.ram("load", *flags, text, at=at, code=1), "NOPERM.* .000 writes")
        at.ask("ACL", "SETUSER", "default", "+decr")

    def test_a_load_resumes_in_shards_that_have_split_off_since(self):
        deployment = self.enterContext(shards.Deployment(1, durable=True))
        [a] = deployment.shards["a"] = deployment.cluster(
            1, ("--data-dir", deployment.directory / "a"))
        texts = [deployment.directory / str(table) for table in range(4)]
        unsharded, whole, child_first, parent_first = texts
        self.stop_load(unsharded, at=a)
        deployment.must("init", "a")
        a.kill()
        a.told("--shard", "a").start().wait_ok()
        deployment.add_shard("b", parent="a")[0].wait_ok()
        with a.connect() as client:  # a copy is no replica
            client.call("SET", "{%s}model" % EIGHTHS[0], 600)
            self.assertEqual(client.call("WAITAOF", 0, 1, 200)[1], 0)
        deployment.split("b")
        self.stop_load(whole, at=a)
        self.stop_load(child_first, at=a)
        self.stop_load(parent_first, "--shard", "a", at=a)
        for name, parent in ("ca", "dc"):
            deployment.add_shard(name, parent)
            deployment.split(name)

        for text in (unsharded, whole):
            self.ram("load", text, at=a)
        for text, (first, *others) in ((child_first, "dacb"), (parent_first, "abcd")):
            self.assertIn("with --shard c", self.ram("load", "--shard", first, text, at=a))
            self.assertIn("--from 1", self.ram("load", text, at=a, code=1))
            for name in others:
                self.ram("load", "--shard", name, text, at=a)
        model = a.ask("DUMP", "{%s}model" % EIGHTHS[0])
        self.assertEqual([row for row in content(deployment.all)
                          if not row[1].startswith(b"{key")],
                         sorted((text.name, key.encode(), model, -1)
                                for text in texts for key in EIGHTHS))

        # A shard that has lost its data inherits nothing.
        text = deployment.directory / "4"
        self.stop_load(text, at=a)
        [lost] = deployment.add_shard("e", parent="a")
        deployment.split("e")
        lost.kill()
        shutil.rmtree(deployment.directory / lost.name)
        deployment.must("repair", "--accept-loss", "--also", address_of(a),
                        at=lost.start().wait_ok())
        self.ram("load", "--shard", "e", text, at=a)
        self.assertEqual(content([lost]), [("4", EIGHTHS[1].encode(), model, -1)])

    def test_a_dead_node_is_skipped_and_a_shard_in_doubt_is_saved_alone(self):
        deployment = self.deploy("a")
        deployment.size = 3
        [a], members = deployment["a"], deployment.add_shard("b", parent="a")
        deployment.split("b")
        file = deployment.wait_ok().directory / "dump"
        a.ask("SET", LOW, 1)
        dead = nodes.leader_of(members)
        survivor, other = (node for node in members if node is not dead)
        load, pipe = self.start_load(deployment.directory, "--shard", "b", at=dead)
        dead.kill()
        with pipe:
            pipe.write(f"INCR {LOW}\nINCR {HIGH}\n")
        self.assertIn("1 writes", load.stdout.read())
        self.assertEqual(load.wait(), 0)
        self.ram("dump", "-o", file, at=a)
        self.assertEqual([a.ask("GETDEL", LOW), survivor.ask("GETDEL", HIGH)], [b"1", b"1"])
        self.ram("load", file, at=a)
        self.assertEqual([a.ask("GET", LOW), survivor.ask("GET", HIGH)], [b"1", b"1"])

        other.kill()
        nodes.wait_until(lambda: nodes.run("recover", "--others-are-dead",
                                           address_of(survivor))[0] == 0, "b recovers")
        nodes.wait_until(lambda: survivor.status().get("shard_state") == "doubt", "b is in doubt")
        for node in (a, survivor):
            self.assertIn("in doubt", self.ram("dump", "-o", file, at=node, code=1))
            self.assertIn("in doubt", self.ram("load", file, at=node, code=1))
        self.assertIn("only shard b", self.ram("dump", "--stale", "-o", file, at=survivor))
        self.assertEqual([key in file.read_text().split() for key in (LOW, HIGH)], [False, True])


if __name__ == "__main__":
    unittest.main()
