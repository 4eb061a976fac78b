"""Shards find each other again, and say when they do not. Each test follows the printed advice."""

import re
import unittest

import nodes
import shards
from shards import address_of


def advice_of(node, code):
    """The text of that reason; empty if the node does not report it."""
    found = re.search(rf"{code}: ([^|]*)", node.status().get("health_advice", ""))
    return found[1] if found else ""


def wait_for(members, code, words):
    for node in members:
        nodes.wait_until(lambda: words in advice_of(node, code), f"{node.name} says {words!r}")
    return advice_of(members[-1], code)


def wait_without(members, code):
    for node in members:
        nodes.wait_until(lambda: node.is_ok() and not advice_of(node, code),
                         f"{node.name} reports no {code}")


def command_in(advice, verb):
    return re.search(rf"`ram shard ({verb}[^`]*)`", advice)[1].split()


class Contact(unittest.TestCase):
    def deploy(self, *names, size=1, durable=False):
        self.deployment = self.enterContext(shards.Deployment(size, durable=durable))
        return self.deployment.start(*names)

    def move(self, **parents):
        """Restarts these shards on their data directories, at new ports."""
        for node in self.deployment.running():
            node.kill()
        for name, parent in parents.items():
            self.deployment.add_shard(name, parent)

    def wait_until_met(self):
        def ports_at(node):
            try:
                return {one[1] for slots in node.ask("CLUSTER", "SLOTS") for one in slots[2:]}
            except nodes.resp.NotApplied:
                return None
        running = self.deployment.running()
        for node in running:
            nodes.wait_until(lambda: ports_at(node) == {one.client_port for one in running},
                             f"{node.name} lists the new addresses")
        wait_without(running, "shard-silent")

    def test_shards_that_have_all_moved_meet_by_themselves(self):
        self.deploy("a", "b", "c", durable=True)
        self.move(a=None, b="a", c="a")
        self.wait_until_met()

    def test_shards_that_have_moved_without_split_from_are_introduced(self):
        deployment = self.deploy("a", "b", durable=True)
        self.move(a=None, b=None)
        advice = wait_for(deployment.running(), "shard-silent", "is silent")
        words = [address_of(*deployment["a"]) if word == "ITS-ADDRESS" else word
                 for word in command_in(advice, "repair")]
        deployment.must(*words, at=deployment["b"][0])
        self.wait_until_met()

    def test_every_node_reports_a_dead_shard_until_it_serves_again(self):
        deployment = self.deploy("a", "b", size=2)
        for node in deployment["b"]:
            node.kill()
        advice = wait_for(deployment["a"], "shard-silent", "shard b is silent")
        self.assertEqual(deployment.run(*command_in(advice, "status"))[0], 1)
        self.assertIn(b"cluster_slots_pfail:8192", deployment["a"][0].ask("CLUSTER", "INFO"))
        for node in deployment["b"]:
            node.start()
        advice = wait_for(deployment["a"], "shard-silent", "shard b has lost its data")
        self.assertEqual(nodes.run("shard", *command_in(advice, "repair"))[0], 0)
        wait_without(deployment.running(), "shard-silent")

    def test_a_first_shard_that_was_initialized_again_names_its_rival(self):
        deployment = self.deploy("a", "b")
        (a,), (b,) = deployment["a"], deployment["b"]
        a.kill()
        b.pause()
        a.start().wait_ok()
        deployment.must("init", "a", at=a)
        b.resume()
        wait_for([a], "shard-rival", f"shard b at {address_of(b)}")
        self.assertEqual(a.ask("SET", "key", "value"), b"OK")  # a rival stops nothing
        with a.connect() as client:
            client.call("RAM.DUMP", "START", "SHARD", "DEFINITIONS")
            part = nodes.wait_until(lambda: client.call("RAM.DUMP", "NEXT"), "the dump begins")
        for words in (b"maxmemory-policy", b"noeviction", address_of(b).encode()):
            self.assertIn(words, part)
        a.kill()
        a.start().wait_ok()
        deployment.must("repair", "--accept-loss", at=a)
        self.wait_until_met()
        self.assertEqual(advice_of(a, "shard-rival"), "")

    def test_definitions_differ_until_they_are_synced(self):
        deployment = self.deploy("a", "b")
        (a,), (b,) = deployment["a"], deployment["b"]
        a.ask("ACL", "SETUSER", "app", "on", ">one", ">two", "+get")
        b.ask("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)")
        b.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "notify-keyspace-events", "KEA")
        advice = wait_for([b, a], "shard-differs", "differ")
        deployment.must(*command_in(advice, "sync"))
        wait_without([a, b], "shard-differs")


if __name__ == "__main__":
    unittest.main()
