"""A cluster of version 0.3.0 with every data type, functions and an ordered table is upgraded node
by node, and its dump is loaded. Nothing is lost."""

import random
import subprocess
import unittest

import nodes
from every_type import SIZES, contents, write, writes_of_every_type
from rolling import UpgradeChecks, refusal, replace
from upgrading import LIBRARY, UpgradeOfEveryType, write_pipelined

LOAD_FOR_VALKEY = ("FUNCTION", "LOAD", "REPLACE", LIBRARY.replace("redis.", "server."))


def writes_that_level_3_changes(suffix):
    """Until the level rises, a new node must apply them as an old one does."""
    stream = f"stream:{suffix}"
    yield ("XTRIM", stream, "MAXLEN", 1)
    for consumer in ("busy", "idle"):
        yield ("XREADGROUP", "GROUP", "group", consumer, "STREAMS", stream, ">")
    yield ("PEXPIREAT", f"hash:{suffix}", 4_102_444_800_001, "GT")
    yield ("COPY", f"zset:{suffix}", f"copy:{suffix}")
    yield from (("MULTI",), *(("PFADD", f"hll:{suffix}", word) for word in "abc"), ("EXEC",))
    # "numbers" and "events" keep growing through the upgrade.
    numbers = random.Random(suffix).sample(range(100_000), 20)
    for key in ("numbers", f"numbers:{suffix}"):
        yield from (("SADD", key, *numbers), ("SPOP", key, 2))
    yield ("ZADD", f"zset:{suffix}", *(word for n in numbers for word in (n, f"{n:080}")))
    yield from (("XADD", "events", "*", "a long name of a field", n) for n in numbers)


class Upgrade(UpgradeOfEveryType, unittest.TestCase):
    RELEASE = "0.3.0"
    OLD_LEVEL = 2

    def fill(self, node):
        super().fill(node)
        self.check_log_loads_into_old(node)

    def check_log_loads_into_old(self, node):
        """The old version lacks XSETID ... FORCE."""
        text = ""
        for words in map(str.split, ("SELECT 0", "XADD logged 1-1 a 1", "XSETID logged 5-1")):
            text += f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        log = self.dump.with_name("appendonly.aof")
        log.write_bytes(text.encode())
        subprocess.run([nodes.BINARY, "load", log, f"127.0.0.1:{node.client_port}"], check=True)
        self.assertEqual(node.ask("XADD", "logged", "5-*", "a", 2), b"5-2")
        node.ask("DEL", "logged")

    def write_more(self, node, suffix):
        write(node, writes_that_level_3_changes(suffix))

    def check_before_raise(self, node):
        self.assertEqual(self.consumers_after_empty_read(node), 1)
        self.assertIn("needs ram 0.4 on all nodes", refusal(node, *LOAD_FOR_VALKEY))

    def check_after_raise(self, cluster):
        self.assertEqual(self.consumers_after_empty_read(cluster[0]), 2)
        self.assertEqual(cluster[0].ask(*LOAD_FOR_VALKEY), b"l")

    def consumers_after_empty_read(self, node):
        suffix = f"{node.name}:{self.script_calls}"
        return len(node.ask("XINFO", "CONSUMERS", f"stream:{suffix}", "group"))


class UpgradeToDisks(UpgradeChecks, unittest.TestCase):
    RELEASE = "0.3.0"

    def test_one_rolling_restart_and_a_raise_make_the_cluster_durable(self):
        cluster = self.start_released()
        write(cluster[0], [("FUNCTION", "LOAD", LIBRARY), ("RAM.CREATE", "ordered", "ORDERED"),
                           ("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@all")])
        for size in SIZES:
            write_pipelined(cluster[0], writes_of_every_type(size, size))
        stored = contents(cluster[0])
        for node in cluster:
            directory = self.all_nodes.directory / node.name
            replace(node.told("--data-dir", directory), cluster)
            self.assertEqual((node.status()["disk"], node.status()["durable"]), ("pending", 0))
            self.assertEqual([path.name for path in directory.iterdir()], ["lock"])
            self.assertIn("ram raise", refusal(node, "SAVE"))
        self.assertIn("not durable", cluster[0].status()["health_reason"])
        cluster[0].ask("RAM.RAISE")
        nodes.wait_until(lambda: all(node.status()["durable"] and node.status()["disk"] == "ok"
                                     for node in cluster), "all nodes use their disks")
        cluster[0].ask("SET", "after", "the raise")
        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        for node in cluster:
            self.assertEqual(contents(node.wait_ok()), stored)
            self.assertEqual(node.ask("GET", "after"), b"the raise")


if __name__ == "__main__":
    unittest.main(verbosity=2)
