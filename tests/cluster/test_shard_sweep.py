"""Every subcommand of `ram` and every administrative command, on two shards: while all is well,
beside a dead voter, and while one shard is down. A command that succeeds must have had its effect,
and none may cost a shard its quorum."""

import concurrent.futures
import contextlib
import subprocess
import unittest

import nodes
import resp
import shards
from shards import address_of

LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
BRIEFLY = ("--timeout", "5s")  # tidy: timing: many of these commands must time out
FEW_REQUESTS = ("--requests", 50, "--records", 50, "--connections", 2)
TRANSIENT = (resp.NotApplied, resp.Unknown)


def ask(node, *words):
    """Repeats the command through elections."""
    def attempt():
        with contextlib.suppress(*TRANSIENT):
            return [node.ask(*words)]
    return nodes.wait_until(attempt, f"{node.name} answers {words}")[0]


def setting(name, value):
    return lambda node: ask(node, "CONFIG", "GET", name)[1] == value


# Commands for `ram shard each`, and what each running node shows afterwards.
CHANGES = (
    (("ACL", "SETUSER", "app", "on"), lambda node: b"app" in ask(node, "ACL", "USERS")),
    (("ACL", "DELUSER", "app"), lambda node: b"app" not in ask(node, "ACL", "USERS")),
    (("FUNCTION", "LOAD", "REPLACE", LIBRARY), lambda node: ask(node, "FUNCTION", "LIST")),
    (("FUNCTION", "FLUSH"), lambda node: not ask(node, "FUNCTION", "LIST")),
    (("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"),
     setting("maxmemory-policy", b"allkeys-lru")),
    (("FLUSHALL",), lambda node: ask(node, "DBSIZE") == 0),
)
# These go to every node, so they must fail if one is dead.
CHANGES_OF_NODES = (
    (("CONFIG", "SET", "maxmemory", "100mb"), setting("maxmemory", b"%d" % (100 << 20))),
    (("CONFIG", "SET", "max-clients", "500"), setting("max-clients", b"500")),
    (("SLOWLOG", "RESET"), None),
    (("CLIENT", "KILL", "USER", "default"), None),
    (("CONFIG", "RESETSTAT"), None),
    (("SAVE",), None),
)


class Sweep(unittest.TestCase):
    def setUp(self):
        self.deployment = self.enterContext(shards.Deployment(durable=True)).start("a", "b")
        self.keys = {name: self.deployment.key_in(name) for name in "ab"}
        self.dump = self.deployment.directory / "backup.ram"
        self.serving = "ab"

    def running(self, name):
        return [node for node in self.deployment[name] if node.runs()]

    def values(self):
        return [ask(self.running(name)[0], "GET", self.keys[name]) for name in self.serving]

    def write(self, value):
        """Also shows that the serving shards have their quorum."""
        for name in self.serving:
            ask(self.running(name)[0], "SET", self.keys[name], value)

    def ram(self, *words):
        """Nodes stand for their addresses. Returns the exit code, and all output."""
        words = [address_of(word) if isinstance(word, nodes.Node) else str(word) for word in words]
        code, output, error = nodes.run(*words, timeout=3 * nodes.PATIENCE)
        print(f"ram {' '.join(words)!r}: {code}\n{output}{error}", flush=True)
        return code, output + error

    def succeeds(self, *words):
        """An election may make an attempt fail, so this repeats it."""
        def attempt():
            code, output = self.ram(*words)
            return code == 0 and [output]
        return nodes.wait_until(attempt, f"ram {words} succeeds")[0]

    def fails(self, *words, says="."):
        code, output = self.ram(*words)
        self.assertNotEqual(code, 0, output)
        self.assertRegex(output, says)

    def all_fail(self, *commands, says="."):
        """Side by side, because each waits for the missing shard."""
        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            list(pool.map(lambda words: self.fails(*words, says=says), commands))

    def each(self):
        return "shard", "each", *BRIEFLY, self.running("a")[0], "--"

    def change_all(self, changes):
        for words, shows in changes:
            self.write("1")
            self.succeeds(*self.each(), *words)
            for node in self.deployment.running() if shows else ():
                nodes.wait_until(lambda: shows(node), f"{node.name} shows {words}")

    def refuse_what_stops_nodes(self):
        running = self.deployment.running()
        for words in (("SHUTDOWN",), ("shutdown", "NOSAVE"), ("RAM.LEAVE",),
                      ("RAM.RECOVER", "OTHERS-ARE-DEAD"), ("RAM.EVICT", self.running("a")[0].name)):
            self.fails(*self.each(), *words)
        self.assertEqual(self.deployment.running(), running)
        self.write("2")

    def use_tools_of_a_shard(self, name):
        first, second = self.running(name)[:2]
        for words in (("status",), ("raise",), ("shard", "slots")):
            self.succeeds(*words, first)
        self.succeeds("transfer", "--to", second.name, first)
        self.fails("evict", second.name, first)
        self.fails("recover", first)
        self.fails("recover", "--others-are-dead", first)
        stranger = "b1" if name == "a" else "a1"
        self.fails("transfer", "--to", stranger, first, says=stranger)
        self.fails("evict", stranger, first, says=stranger)
        self.write("3")

    def use_tools_of_all_shards(self):
        at = self.running("a")[0]
        self.write("saved")
        self.succeeds("dump", at, "--output", self.dump)
        self.write("lost")
        self.succeeds("load", self.dump, at)
        self.assertEqual(self.values(), [b"saved"] * 2)
        self.write("newer")
        self.ram("shard", "restore", *BRIEFLY, self.dump, at)
        self.assertEqual(self.values(), [b"newer"] * 2)
        ask(at, "ACL", "SETUSER", "synced")
        self.succeeds("shard", "sync", "a", at)
        self.assertIn(b"synced", ask(self.running("b")[0], "ACL", "USERS"))
        self.succeeds("shard", "init", "a", "b", at)
        self.succeeds("shard", "repair", at)
        self.fails("shard", "split", "c", *BRIEFLY, at)
        self.succeeds("shard", "status", at)
        self.succeeds(*self.each(), "RAM.RAISE")
        self.succeeds(*self.each(), "RAM.TRANSFER")
        self.succeeds("bench", "set", at, *FEW_REQUESTS)
        self.watch_both_shards(at)

    def watch_both_shards(self, at):
        log = self.deployment.directory / "watch.log"
        with log.open("w") as output, subprocess.Popen(
                [nodes.BINARY, "watch", "key", "--prefix", address_of(at)], stdout=output,
                env=nodes.ENVIRONMENT) as watch:
            def has_seen_both():
                self.write("watched")
                return all(f"\t{key}\t" in log.read_text() for key in self.keys.values())
            try:
                nodes.wait_until(has_seen_both, "the watch shows both shards")
            finally:
                watch.terminate()

    def test_all_is_well(self):
        self.change_all(CHANGES + CHANGES_OF_NODES)
        self.refuse_what_stops_nodes()
        self.use_tools_of_a_shard("b")
        self.use_tools_of_all_shards()
        self.succeeds("leave", self.deployment["b"][0])
        self.deployment["b"][0].process.wait(nodes.PATIENCE)
        self.write("4")

    def test_one_voter_is_dead(self):
        dead = nodes.leader_of(self.deployment["b"])
        dead.kill()
        first, second = self.running("b")
        nodes.wait_until(lambda: all("voter-unreachable" in node.status()["health_codes"]
                                     for node in (first, second)), "both miss it")
        self.fails("status", "--check", first, says=dead.name)
        self.change_all(CHANGES)
        for words, _ in CHANGES_OF_NODES:
            self.fails(*self.each(), *words, says="not confirmed: (a, )?b;")
        self.refuse_what_stops_nodes()
        self.use_tools_of_a_shard("b")
        self.use_tools_of_all_shards()
        self.fails("transfer", "--to", dead.name, first)
        for node in (first, second):
            self.fails("leave", node)
            with self.assertRaises((resp.CommandError, *TRANSIENT)):
                node.ask("RAM.LEAVE")
        self.write("4")
        self.succeeds("evict", dead.name, first)
        self.change_all(CHANGES_OF_NODES)

    def assert_all_tools_miss_shard_b(self):
        at = self.running("a")[0]
        second_dump = self.dump.with_name("second.ram")
        self.all_fail(
            *((*self.each(), *words) for words, _ in CHANGES + CHANGES_OF_NODES
              if words[0] != "CLIENT"),  # that would disconnect the others
            (*self.each(), "RAM.RAISE"), says="not confirmed: (a, )?b;")
        self.all_fail(
            ("shard", "sync", "a", *BRIEFLY, at), ("shard", "sync", "b", *BRIEFLY, at),
            ("shard", "restore", *BRIEFLY, self.dump, at), ("load", self.dump, at),
            ("shard", "init", "a", "b", *BRIEFLY, at), ("dump", at, "--output", second_dump),
            says="shard b")
        self.assertFalse(second_dump.exists())
        self.all_fail(("shard", "status", at), ("bench", "set", at, *FEW_REQUESTS))
        self.succeeds("load", self.dump, "--shard", "a", at)
        self.assertEqual(self.values(), [b"saved"])
        self.use_tools_of_a_shard("a")

    def take_down_shard_b(self, count):
        self.write("saved")
        self.succeeds("dump", self.running("a")[0], "--output", self.dump)
        for node in self.deployment["b"][:count]:
            node.kill()
        self.serving = "a"

    def assert_shard_b_returns(self):
        for node in self.deployment["b"]:
            if not node.runs():
                node.start()
        self.deployment.wait_ok()
        self.serving = "b"
        self.assertEqual(self.values(), [b"saved"])

    def test_one_shard_has_no_quorum(self):
        self.take_down_shard_b(2)
        survivor, = self.running("b")
        nodes.wait_until(lambda: survivor.status()["state"] == "no-quorum", "no quorum")
        self.assert_all_tools_miss_shard_b()
        self.all_fail(*((*words, survivor) for words in (
            ("status", "--check"), ("transfer",), ("raise",), ("evict", "b1"), ("recover",),
            ("shard", "repair", *BRIEFLY))))
        self.assert_shard_b_returns()

    def test_one_shard_is_dead(self):
        self.take_down_shard_b(3)
        self.assert_all_tools_miss_shard_b()
        self.assert_shard_b_returns()


if __name__ == "__main__":
    unittest.main()
