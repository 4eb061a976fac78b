"""`ram dump` saves all shards or fails, and `ram load` restores into any number of them."""

import contextlib
import os
import pathlib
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
PATIENT = (*nodes.STEADY, "--request-timeout", "30s")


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
        return self.enterContext(shards.Deployment(1, PATIENT)).start(*names)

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
        self.assertIn("shard b differ", self.ram("dump", "-o", file, at=c))
        with self.assertRaisesRegex(resp.CommandError, "only one shard"):
            a.ask("RAM.DUMP", "START")

        two = self.deploy("x", "y")
        self.ram("load", "--shard", "y", file, at=two["x"][0])
        self.assertEqual(content(two.all), [row for row in content(three.all)
                                            if shards.slot_of(row[1]) >= shards.SLOTS // 2])
        self.ram("load", "--users", file, at=two["y"][0])
        self.assertEqual(content(two.all), content(three.all))
        for node in two.all:
            self.assertEqual(node.ask("FCALL", "one", 0), 1)
            self.assertEqual(node.ask("ACL", "LIST"), a.ask("ACL", "LIST"))

        plain = self.enterContext(nodes.Nodes()).add("p", *nodes.free_ports(2)).start().wait_ok()
        self.ram("load", rdb, at=plain)
        self.assertEqual(content([plain]), in_rdb)
        self.ram("load", file, at=plain)
        self.assertEqual(content([plain]), content(three.all))

        # A shard that is down, and then one that has returned without its data.
        file.unlink()
        b.kill()
        self.assertRegex(self.ram("dump", "-o", file, at=a, code=1), "shard b.*the shard's nodes")
        self.assertIn("shard b", self.ram("load", text, at=a, code=1))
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
        text.write_text(f"INCR {LOW}\nINCR {HIGH}\n")
        b.ask("ACL", "SETUSER", "default", "-incr")
        self.assertIn("to resume", self.ram("load", text, at=a, code=1))
        self.assertEqual((a.ask("GET", LOW), b.ask("GET", HIGH)), (b"2", b"2"))
        b.ask("ACL", "SETUSER", "default", "+incr")
        self.ram("load", text, at=a)
        self.assertEqual((a.ask("GET", LOW), b.ask("GET", HIGH)), (b"2", b"3"))

        text.write_text(f"MSET {{{LOW}}} 1 {{{HIGH}}} 2\nRENAME {LOW} {HIGH}\nDEL {LOW} {HIGH}\n")
        self.assertIn("1 RENAME (its keys are in several", self.ram("load", text, at=a, code=1))
        self.assertEqual([row[1] for row in content(two.all)], [b"{bar}", b"{foo}"])

        b.ask("ACL", "SETUSER", "default", "-ram.shard|report")
        self.assertIn("NOPERM", self.ram("load", text, at=b, code=1))
        b.ask("ACL", "SETUSER", "default", "+@all")
        self.assertIn("no shard z", self.ram("load", "--shard", "z", text, at=a, code=2))
        for flags in ([], ["--follow", "--abort"]):
            self.assertIn("RDB file",
                          self.ram("load", *flags, f"redis://{address_of(b)}", at=a, code=2))
        piped = subprocess.run([nodes.BINARY, "load", "-", address_of(a)], input=b"SET k 1\n",
                               capture_output=True, timeout=300, check=False)
        self.assertIn(b"once for each shard", piped.stderr)

    def test_a_split_during_a_dump_neither_loses_nor_repeats_a_key(self):
        deployment = self.deploy("a", "b")
        deployment.add_shard("c", parent="a")
        deployment.add_shard("d", parent="b")
        with deployment.client() as client:
            for i in range(100):
                client.call("SET", f"key{i}", "x" * 40_000)
        for copy in deployment["c"] + deployment["d"]:
            copy.wait_ok()
        # The full pipe holds the dump in shard a. Small reads keep the node from abandoning it.
        dump = self.enterContext(subprocess.Popen(
            [nodes.BINARY, "dump", address_of(deployment["a"][0])], stdout=subprocess.PIPE))
        text = dump.stdout.read(1)
        for name in ("c", "d"):
            deployment.split(name)
            text += dump.stdout.read(700_000)
        text += dump.stdout.read()
        self.assertEqual(dump.wait(), 0)
        self.assertIn(b"shard a, slots 0-8191", text)
        self.assertIn(b"shard d, slots 12288-16383", text)
        self.assertEqual([text.count(b"\nkey%d\r" % i) for i in range(100)], [1] * 100)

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

    def test_a_load_resumes_in_shards_that_have_split_off_since(self):
        deployment = self.deploy("a", "b")
        [a] = deployment["a"]
        keys = [shards.key_between(first, first + 2048) for first in range(0, shards.SLOTS, 2048)]
        text = deployment.directory / "text"
        text.write_text("".join(f"INCR {key}\n" for key in keys) * 300 + f"DECR {{{keys[0]}}}\n")
        a.ask("ACL", "SETUSER", "default", "-decr")
        self.assertIn("shard a: NOPERM", self.ram("load", text, at=a, code=1))
        self.assertIn(int(a.ask("GET", keys[3])), range(1, 300))
        a.ask("ACL", "SETUSER", "default", "+decr")
        for name in ("c", "d"):
            deployment.add_shard(name, parent="a")
            deployment.split(name)
        self.ram("load", text, at=a)
        with deployment.client() as client:
            self.assertEqual([client.call("GET", key) for key in keys], [b"300"] * len(keys))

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
