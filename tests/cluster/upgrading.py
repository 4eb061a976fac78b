"""What the tests with the last release share. They take the steps of docs/operating/maintain.md."""

import os
import random
import signal
import subprocess
import sys
import unittest

import clients
import nodes
import released
import rolling
from shards import address_of


class Case(clients.Checks, unittest.TestCase):
    """`self.old` is the program of the last release."""

    def setUp(self):
        try:
            self.old = released.binary()
        except released.Missing as why:
            self.skipTest(f"the released version cannot be had here: {why}")
        self.seed = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
        print(f"replay: RAM_SEED={self.seed}", file=sys.stderr)
        self.nodes = self.enterContext(nodes.Nodes())

    def must(self, *words, program=nodes.BINARY):
        done = subprocess.run([program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, env=nodes.ENVIRONMENT,
                              timeout=2 * nodes.PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def add_three(self, is_durable):
        peers = nodes.free_ports(3)
        join = [f"127.0.0.1:{port}" for port in peers]
        return [self.nodes.add(name, *nodes.free_ports(1), peer, join,
                               ("--data-dir", self.nodes.directory / name) if is_durable else ())
                for name, peer in zip(("n1", "n2", "n3"), peers)]

    def start_released(self, cluster, *flags):
        for node in cluster:
            node.become(self.old)
            node.told(*flags).start()
        for node in cluster:
            self.assertEqual(node.wait_ok().status()["version"], released.VERSION)
        return cluster

    def start_load(self, cluster):
        load = rolling.PacedLoad(cluster, self.seed)
        for recorder in load.recorders:
            self.addCleanup(recorder.stop)
        load.start()
        load.wait_for_more()
        return load

    def check_load(self, load, cluster):
        load.wait_for_more()
        load.stop()
        self.check_copies_equal(cluster)
        self.check_nothing_lost(cluster, load)
        self.check_history(load, self.nodes.directory)
        print(load.summary(), file=sys.stderr)

    def stop(self, node):
        self.assertEqual(node.kill(signal.SIGTERM), 0, node.log()[-2000:])

    def start(self, node, program):
        """The next node may stop as soon as this returns."""
        node.become(program)
        node.start()
        self.must("status", address_of(node), "--wait", "--allow-full", "--fail-on", "few-voters",
                  program=self.old if program == self.old else nodes.BINARY)

    def restart(self, node, program=nodes.BINARY):
        self.stop(node)
        self.start(node, program)
