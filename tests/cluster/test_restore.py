"""A backup works when it is needed, and a restore takes no revision back."""

import itertools
import pathlib
import re
import subprocess
import time
import unittest

import nodes
import resp
import shards
from shards import address_of

MIB = 1 << 20
JUMP = 1 << 40
PRINTABLE = 10 ** 14  # by Lua
OLD_DUMP = pathlib.Path(__file__).resolve().parent / "dump-3.ram"  # of version 0.4.0
SMALL_CACHE = ("--max-memory", "2MiB", "--when-full", "allkeys-lru")


def answer_of(node, *words):
    """Repeats the command while the node loads, and after an election."""
    def ask():
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return node.is_ok() and None
    return nodes.wait_until(ask, f"{node.name} answers {words}")[0]


def token_at(node, key="lock"):
    return answer_of(node, "RAM.OWN", key, 1)


def revision_of(node, key):
    return answer_of(node, "RAM.GETREV", key)[-1]


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.file = self.nodes.directory / "backup.ram"

    def ram(self, *words, code=0, stdin=b""):
        """Nodes stand for their addresses. Returns all output."""
        done = subprocess.run(
            [nodes.BINARY, *(address_of(word) if isinstance(word, nodes.Node) else str(word)
                             for word in words)],
            input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=nodes.ENVIRONMENT,
            timeout=3 * nodes.PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout.decode()

    def one_node(self, *flags):
        return self.nodes.cluster(1, [str(flag) for flag in flags])[0]

    def restored(self, *flags, file=None):
        node = self.one_node("--found-from", file or self.file, *flags)
        nodes.wait_until(lambda: node.is_ok() and "bootstrapped from" in node.log(), "it is loaded")
        return node


class Revisions(Case):
    def test_tokens_rise_and_no_old_revision_matches(self):
        old = self.one_node()
        seen = []
        for number in range(120):
            old.ask("SET", "key", number)
            seen.append(revision_of(old, "key"))
        self.ram("dump", old, "--output", self.file)
        token = token_at(old)
        for _ in range(2):  # the loader is not always the leader
            cluster = self.nodes.cluster(3, ["--found-from", str(self.file)])
            self.assertGreater(revision_of(cluster[0], "key"), seen[-1] + JUMP)
            self.assertGreater(token_at(cluster[1]), token)
            token = token_at(cluster[2])
            nodes.wait_equal_digests(cluster)
            for node in cluster:
                node.kill()

    def test_the_revision_of_a_dump_counts_and_survives_a_restart(self):
        node = self.restored(file=OLD_DUMP)
        self.assertGreater(token_at(node), 3 * JUMP, "the old cluster may have been recovered")
        token, directory = token_at(node), self.nodes.directory / "data"
        self.ram("dump", node, "--output", self.file)
        node = self.restored("--data-dir", directory)
        node.kill()
        self.assertGreater(token_at(node.start()), token + JUMP)
        node.kill()
        self.ram("dump", "--data-dir", directory, "--output", self.file)
        self.assertTrue(token + 2 * JUMP < token_at(self.restored()) < PRINTABLE)

    def test_shards_rise_after_one_loss_and_after_a_total_loss(self):
        deployment = self.enterContext(shards.Deployment(1)).start("a", "b", "c")
        keys = [deployment.key_in(name) for name in "abc"]
        for node, key in zip(deployment.all, keys):
            node.ask("SET", key, 1)
        for lost, flags in ((deployment.all, ["--all-lost"]), (deployment["b"], []),
                            (deployment.all, ["--all-lost"])):
            self.ram("dump", deployment.all[0], "--output", self.file)
            before = {node: token_at(node, f"{{{key}}}lock")
                      for node, key in zip(deployment.all, keys)}
            for node in lost:
                node.kill()
            for node in lost:
                nodes.wait_until(node.start().status, f"{node.name} listens")
            self.ram("shard", "restore", *flags, self.file, deployment.all[0])
            deployment.wait_ok()
            after = [revision_of(node, key) for node, key in zip(deployment.all, keys)
                     if node in lost]
            self.assertGreater(min(after), max(before.values()) + JUMP // 2)
            self.assertLess(max(after) - min(after), JUMP, "the jumps of shards do not add up")


class Settings(Case):
    def settings(self, node):
        return resp.as_map(answer_of(node, "CONFIG", "GET", "maxmemory-policy",
                                     "notify-keyspace-events"))

    def test_a_restore_brings_back_only_what_config_set_has_stored(self):
        old = self.one_node()
        old.ask("SET", "key", 1)
        self.ram("dump", old, "--output", self.file)
        self.assertEqual(self.settings(self.restored(*SMALL_CACHE))["maxmemory-policy"],
                         "allkeys-lru")
        old.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "notify-keyspace-events", "KEA")
        self.ram("dump", old, "--output", self.file)
        node = self.restored("--max-memory", "1MiB")
        self.assertEqual(self.settings(node), self.settings(old))
        for number in range(30):
            node.ask("SET", number, "x" * 100_000)  # it evicts

        (shard,) = self.enterContext(shards.Deployment(1)).add_shard("a")
        self.ram("shard", "restore", "--all-lost", self.file, shard)
        self.assertEqual(self.settings(shard), self.settings(old))
        other = self.one_node()
        self.ram("load", self.file, other)
        self.assertEqual(self.settings(other)["maxmemory-policy"], "noeviction")


class Losses(Case):
    KEYS = 6_000

    def dump_many_keys(self):
        source = self.one_node()
        commands = [("RPUSH" if number % 10 == 0 else "SET", f"key{number}", "x" * 1_000)
                    for number in range(self.KEYS)]
        with source.connect() as client:
            for at in range(0, self.KEYS, 500):
                client.call_all(commands[at:at + 500])
        self.ram("dump", source, "--output", self.file)

    def assert_evicted(self, said, kept):
        self.assertLess(kept, self.KEYS // 2)
        self.assertIn(f"; {self.KEYS - kept} of its keys were evicted", said)

    def test_each_way_to_load_counts_its_evicted_keys(self):
        self.dump_many_keys()
        cache = self.one_node(*SMALL_CACHE)
        said = self.ram("load", "-", cache, stdin=self.file.read_bytes())
        self.assertIn(f"; {self.KEYS - cache.ask('DBSIZE')} keys were evicted meanwhile", said)

        cache.ask("FLUSHALL")
        cache.ask("MSET", *itertools.chain(*((f"other{number}", 1) for number in range(50))))
        said = self.ram("load", self.file, cache)
        self.assert_evicted(said, len(cache.ask("KEYS", "key*")))
        self.assertIn(f"; {50 - len(cache.ask('KEYS', 'other*'))} other keys were evicted", said)

        cache.ask("ACL", "SETUSER", "default", "-info")
        said = self.ram("load", self.file, cache)
        self.assertIn(f"; {self.KEYS - len(cache.ask('KEYS', 'key*'))} of its keys are missing",
                      said)
        self.assertNotIn("evicted", self.ram("load", self.file, self.one_node()))

        log = self.restored(*SMALL_CACHE).log()
        self.assert_evicted(log, int(re.search(r"bootstrapped from .*: (\d+) keys", log)[1]))

        (shard,) = self.enterContext(shards.Deployment(1, SMALL_CACHE)).add_shard("a")
        said = self.ram("shard", "restore", "--all-lost", self.file, shard)
        self.assertRegex(said, r"restored with \d+ writes; [3-5]\d\d\d of its keys were evicted")

    def test_the_count_waits_for_the_end_of_eviction(self):
        source = self.one_node()
        with source.connect() as client:
            for at in range(0, 3_000, 100):
                client.call_all([("SET", number, "x" * 4_000) for number in range(at, at + 100)])
        self.ram("dump", source, "--output", self.file)
        flags = ["--max-memory", "4MiB", "--when-full", "allkeys-lru"]
        loaded = self.nodes.cluster(3, flags)
        said = self.ram("load", self.file, loaded[0])
        restored = self.nodes.cluster(3, [*flags, "--found-from", str(self.file)])
        logged = nodes.wait_until(lambda: [node.log() for node in restored
                                           if "were evicted" in node.log()], "it is loaded")[0]
        for text, (node, *_) in ((said, loaded), (logged, restored)):
            nodes.wait_until(lambda: node.status()["memory_bytes"] <= 4 * MIB, "eviction has ended")
            counted = int(re.search(r"(\d+) of its keys (were evicted|are missing)", text)[1])
            self.assertAlmostEqual(counted, 3_000 - answer_of(node, "DBSIZE"), delta=2)

    def test_each_way_to_load_counts_its_expired_keys(self):
        past = int(time.time() * 1000) - 1
        commands = (f"SET late 1 PXAT {past + 86_400_000}\nSET string 1 PXAT {past}\n"
                    f"DEL list\nRPUSH list 1\nPEXPIREAT list {past}\n")
        expected = "; 2 of its keys had expired"
        node = self.one_node()
        self.assertIn(expected, self.ram("load", "-", node, stdin=commands.encode()))
        for key, rest in (("gone", ""), ("kept", "HSET kept c 1\n")):
            commands += (f"DEL {key}\nHSET {key} a 1 b 1\n"
                         f"HPEXPIREAT {key} {past} FIELDS 2 a b\n{rest}")
        self.file.write_text("ECHO 'ram dump 2 of 2026-12-21T09:15:03.123Z'\n" + commands +
                             "ECHO 'ram dump whole, keys: 5, commands: 13'\n")
        expected = "; 3 of its keys had expired"
        self.assertIn(expected, self.ram("load", self.file, node))
        self.assertEqual(sorted(node.ask("KEYS", "*")), [b"kept", b"late"])
        self.assertIn(": 2 keys" + expected, self.restored().log())
        (shard,) = self.enterContext(shards.Deployment(1)).add_shard("a")
        self.assertIn(expected, self.ram("shard", "restore", "--all-lost", self.file, shard))


class FullNode(Case):
    def check_dump(self, policy, key_of):
        """The dump takes over three seconds, during which there are 30 writes a second."""
        node = self.one_node("--max-memory", "16MiB", "--when-full", policy)
        with node.connect() as client:
            for number in range(1_800):
                try:
                    client.call("SET", number, "x" * 10_000)
                except resp.NotApplied:
                    break
            self.assertGreater(node.status()["memory_bytes"], 15 * MIB)
            keys = client.call("DBSIZE")
            dump = self.enterContext(subprocess.Popen(
                [nodes.BINARY, "dump", address_of(node)], stdout=subprocess.PIPE,
                env=nodes.ENVIRONMENT))
            self.addCleanup(dump.kill)
            with open(self.file, "wb") as file:
                for number in itertools.count():
                    if not file.write(dump.stdout.read(128 << 10)):
                        break
                    client.call("SET", key_of(number), "y" * 10_000)
                    time.sleep(1 / 30)  # tidy: sleep: the node checks a dump once a second
        self.assertEqual(dump.wait(), 0)
        self.assertEqual(self.restored("--max-memory", "16MiB").ask("DBSIZE"), keys)

    def test_a_cache_that_gets_new_keys(self):
        self.check_dump("allkeys-lru", lambda number: f"new{number}")

    def test_a_node_that_refuses_writes_and_gets_overwrites(self):
        self.check_dump("refuse", lambda number: number)


if __name__ == "__main__":
    unittest.main(verbosity=2)
