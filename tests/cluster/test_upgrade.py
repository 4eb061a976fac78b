"""Clusters of the last release are upgraded node by node, under a load whose history is checked.
The format level stays, so they can also go back, and each version reads the other's snapshots, logs
and dumps."""

import os
import random
import sys
import unittest

import features
import nodes
import released
import rolling
import shard_load
import shards
import upgrading
import watchdogs
from every_type import contents
from shards import address_of
from test_durable_votes import ask

EMBEDDED = os.environ.get("RAM_EMBEDDED", "build/release/tests/cluster/embedded_server")
# Enough for a failover on a busy machine. It includes a client's retries at other nodes.
WAIT_SECONDS_MAX = 4


class MemoryOnly(features.Checks, upgrading.Case):
    """Three servers, and a C++ program that embeds a member."""

    IS_DURABLE = False

    def start_program(self, program):
        """It writes a key through the C++ interface."""
        self.servers[0].ask("DEL", self.app.name)
        self.start(self.app, program)
        nodes.wait_until(lambda: self.servers[0].ask("GET", self.app.name) == b"from C++",
                         "the program has written its key")

    def replace(self, node, program):
        self.load.wait_for_more()
        self.stop(node)
        if node is self.app:
            self.start_program(program)
        else:
            self.start_server(node, program)
        # Its ephemeral key went with it; check_features finds those of the others.
        nodes.wait_until(lambda: node.ask("GET", f"owned:{node.name}") is None, "the key is gone")
        self.own_at(node)
        self.check_features(self.cluster)

    def start_server(self, node, program):
        self.start(node, program)

    def replace_servers(self, program):
        for node in self.random.sample(self.servers, 3):
            self.replace(node, program)
            self.check_contended_scripts(self.cluster)

    def check_dump(self, writer, reader):
        """Requires that the servers run the program `writer`."""
        dump = self.nodes.directory / "dump.ram"
        self.must("dump", address_of(self.servers[0]), "--output", dump, program=writer)
        with nodes.Nodes() as others:
            [restored] = others.cluster(1, program=reader)
            self.must("load", "--users", dump, address_of(restored), program=reader)
            self.assertEqual(contents(restored), self.stored)

    def check_watcher(self, watcher, waiting):
        self.servers[0].ask("SET", "waiting", "last")
        watcher.join(nodes.PATIENCE)
        self.assertIsNone(watcher.failure)
        self.assertFalse(watcher.is_alive())
        self.assertGreater(watcher.resumed, 0)
        missed = set(range(waiting.written)) - {int(value) for value in watcher.values[:-1]}
        self.assertEqual(missed, set(), "the watcher missed these writes")

    def check_crash_is_reported(self, victim, *others):
        watchdogs.wait_active(self.servers)
        before = {node: watchdogs.reports(node, victim) for node in others}
        victim.kill()
        nodes.wait_until(lambda: all(watchdogs.reports(node, victim) == count + 1
                                     for node, count in before.items()), "the crash is reported")

    def test_node_by_node_under_load(self):
        self.random = random.Random(self.seed)
        self.servers = self.start_released(self.add_three(self.IS_DURABLE))
        self.app = self.nodes.add("app", *nodes.free_ports(2), [node.peer for node in self.servers])
        self.cluster = [*self.servers, self.app]
        self.start_program(released.embedded_server())
        self.fill(self.servers[0])
        for node in self.cluster:
            self.own_at(node)
        self.check_dump(writer=self.old, reader=nodes.BINARY)
        waiting, watcher = rolling.Waiting(self.cluster), features.Watcher(self.cluster, "waiting")
        self.addCleanup(waiting.stop)
        watcher.start()
        waiting.start()
        self.load = self.start_load(self.cluster)

        for program in (nodes.BINARY, self.old, nodes.BINARY):
            self.replace_servers(program)
        self.check_dump(writer=nodes.BINARY, reader=self.old)
        # Programs are often upgraded long after the servers.
        for program in (released.embedded_server(), EMBEDDED):
            self.replace(self.app, program)
        self.must("raise", address_of(self.servers[0]))

        waiting.stop()
        self.check_watcher(watcher, waiting)
        print(f"of {waiting.written} writes of one client, the longest took "
              f"{waiting.longest * 1000:.0f} ms", file=sys.stderr)
        self.assertLess(waiting.longest, WAIT_SECONDS_MAX, "longer than a failover")
        self.check_load(self.load, self.cluster)
        self.check_crash_is_reported(*self.servers)


class Durable(MemoryOnly):
    IS_DURABLE = True

    def replace_servers(self, program):
        """Each version reads a snapshot of the other at n1, and only its log at n3."""
        for node in self.servers[:2]:
            self.assertEqual(node.ask("SAVE"), b"OK")
        super().replace_servers(program)

    def start_server(self, node, program):
        """A node that could not read its files would copy the data from the others."""
        super().start_server(node, program)
        self.assertEqual((node.status()["disk_start"], node.status()["durable"]), ("resumed", 1))

    def check_load(self, load, cluster):
        """Every acknowledged write also survives a crash of all nodes."""
        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        super().check_load(load, cluster)


class Moved(upgrading.Case):
    def test_each_node_crashes_and_returns_upgraded_at_a_new_address(self):
        cluster = self.start_released(self.add_three(is_durable=True))
        for turn, old in enumerate(cluster):
            ask(old, "SAVE")
            old.kill()
            others = [node for node in cluster if node is not old]
            ask(others[0], "SET", "key", turn)
            cluster[turn] = new = self.nodes.add(
                old.name, *nodes.free_ports(2), [node.peer for node in others],
                ("--data-dir", self.nodes.directory / old.name))
            self.start(new, nodes.BINARY)
            self.assertEqual(ask(new, "GET", "key"), b"%d" % turn)
            self.assertEqual(new.status()["disk_start"], "resumed")


class Sharded(upgrading.Case):
    def test_shard_by_shard_under_load_and_then_a_split(self):
        """The nodes have a cluster secret, so the two versions must authenticate each other."""
        secret = self.nodes.directory / "secret"
        secret.touch(0o600)
        secret.write_text(nodes.SECRET)
        deployment = self.enterContext(
            shards.Deployment(flags=("--cluster-secret-file", secret), durable=True))
        a = deployment.add_shard("a", program=self.old)
        b = deployment.add_shard("b", parent="a", program=self.old)
        self.must("shard", "init", "a", "b", address_of(a[0]), program=self.old)
        load = shard_load.Load(self, deployment.wait_ok())
        for node in a + b:
            load.wait_for_more(100)
            self.restart(node)
        self.must("shard", "each", address_of(a[0]), "--", "RAM.RAISE")
        deployment.add_shard("c", parent="b")
        deployment.split("c")
        load.finish()


if __name__ == "__main__":
    unittest.main(verbosity=2)
