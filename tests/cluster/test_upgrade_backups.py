"""This version loads the dumps that released binaries write, and opens their shards' directories.

The rolling upgrades from 0.3.0 and later load the dumps of unsharded clusters (upgrading.py).
Version 0.1.0 has no dumps."""

import shutil
import subprocess
import unittest

import nodes
import released
import shards
from shards import address_of
from test_golden_directories import FAR, LIBRARY, keys

USER = ("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@all")


class Backups(unittest.TestCase):
    def binary(self, version):
        try:
            return released.binary(version)
        except released.Missing as why:
            raise unittest.SkipTest(f"the released version cannot be had here: {why}")

    def must(self, program, *words):
        done = subprocess.run([program, *map(str, words)], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env=nodes.ENVIRONMENT, timeout=3 * nodes.PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def loaded(self, dump):
        """A new node with that dump."""
        [node] = self.enterContext(nodes.Nodes()).cluster(1)
        self.must(nodes.BINARY, "load", "--users", dump, address_of(node))
        return node

    def check_user(self, node):
        with node.connect() as client:
            client.call("AUTH", "shop", "secret")
            self.assertEqual(client.call("ACL", "WHOAMI"), b"shop")

    def test_a_dump_of_0_2(self):
        old, all_nodes = self.binary("0.2.0"), self.enterContext(nodes.Nodes())
        [source] = all_nodes.cluster(1, program=old)
        tables, value = ("0", "3", "colors"), bytes(range(256)) * 300
        with source.connect() as client:
            client.call(*USER)
            for table in tables:
                client.call("SELECT", table)
                client.call("SET", "large", value)
                client.call("SET", "ttl", table, "PXAT", FAR)
        dump = all_nodes.directory / "old.ram"
        self.must(old, "dump", address_of(source), "--output", dump)
        self.assertIn(b"ram dump 1 of ", dump.read_bytes())

        node = self.loaded(dump)
        self.check_user(node)
        with node.connect() as client:
            for table in tables:
                client.call("SELECT", table)
                self.assertEqual(client.call("MGET", "large", "ttl"), [value, table.encode()])
                self.assertEqual(client.call("PEXPIRETIME", "ttl"), FAR)
                self.assertEqual(client.call("DBSIZE"), 2)

    def check_shard(self, node, name):
        for _, read, reply in (*keys(name, "snapshot"), *keys(name, "log")):
            self.assertEqual(node.ask(*read), reply, read)
        self.assertEqual(node.ask("FCALL", "one", 0), 1)
        self.check_user(node)

    def test_the_dump_and_the_directories_of_shards_of_0_4(self):
        old = self.binary("0.4.0")
        deployment = self.enterContext(shards.Deployment(size=1, durable=True))
        owners = {name: deployment.add_shard(name, parent, program=old)[0]
                  for name, parent in (("a", None), ("b", "a"))}
        first = address_of(owners["a"])
        self.must(old, "shard", "init", "a", "b", "--nodes", 1, first)
        deployment.wait_ok()
        for name, node in owners.items():
            node.ask(*USER)
            node.ask("FUNCTION", "LOAD", LIBRARY)
            for stage in ("snapshot", "log"):
                for write, _, _ in keys(name, stage):
                    node.ask(*write)
                if stage == "snapshot":
                    node.ask("SAVE")
        dump = deployment.directory / "old.ram"
        self.must(old, "dump", first, "--output", dump)
        self.assertIn(b"ram dump 4 of ", dump.read_bytes())

        def check_deployment():
            deployment.wait_ok()
            for name, node in owners.items():
                self.check_shard(node, name)
                self.assertEqual(node.ask("DBSIZE"), 12)

        for node in owners.values():
            node.kill()
            node.become(nodes.BINARY)
            node.start()
        check_deployment()

        for node in owners.values():
            node.kill()
            shutil.rmtree(deployment.directory / node.name)
        for node in owners.values():
            nodes.wait_until(node.start().status, f"{node.name} listens")
        self.must(nodes.BINARY, "shard", "restore", "--all-lost", dump, first)
        check_deployment()

        unsharded = self.loaded(dump)
        for name in owners:
            self.check_shard(unsharded, name)


if __name__ == "__main__":
    unittest.main(verbosity=2)
