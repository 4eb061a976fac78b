"""Shards whose nodes move, die or are new. shards.md has the move of twelve, as a long test."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import threading
import unittest

import nodes
import resp
import shards
from shards import address_of


class Moves(unittest.TestCase):
    def deploy(self, size, *flags):
        self.deployment = self.enterContext(shards.Deployment(size, flags))
        return self.deployment.start("a", "b")

    def ram(self, *words, code=0):
        """Nodes stand for their addresses. Returns all output."""
        exit_code, output, error = nodes.run(
            *(address_of(word) if isinstance(word, nodes.Node) else str(word) for word in words),
            timeout=3 * nodes.PATIENCE)
        self.assertEqual(exit_code, code, output + error)
        return output + error

    def move(self, name, old, new=None):
        """Replaces the node `old` of that shard, as shards.md says. Returns the new one."""
        members = self.deployment[name]
        new = new or self.deployment.add(f"{old.name}x", *nodes.free_ports(2),
                                         [node.peer for node in members], ["--shard", name])
        self.ram("status", new.start(), "--wait")
        self.ram("leave", old)
        old.process.wait(nodes.PATIENCE)
        members[members.index(old)] = new
        return new

    def write_until(self, stopping, acknowledged):
        for number in itertools.count():
            if stopping.wait(0.01):
                return
            with contextlib.suppress(resp.NotApplied, resp.Unknown), \
                    shards.Client(self.deployment["a"][2].client_port) as client:
                client.call("SET", number, number)
                acknowledged.append(number)

    def test_nodes_move_to_another_machine_and_back_under_writes(self):
        deployment = self.deploy(3)
        stopping, acknowledged = threading.Event(), []
        writer = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(
            self.write_until, stopping, acknowledged)
        self.addCleanup(stopping.set)
        for name in "ab":
            old = deployment[name][0]
            self.move(name, self.move(name, old), old)
            count = len(acknowledged)
            nodes.wait_until(lambda: len(acknowledged) > count + 20 or writer.done(), "more writes")
        stopping.set()
        writer.result()
        with deployment.wait_ok().client() as client:
            self.assertEqual([number for number in acknowledged
                              if client.call("GET", number) != b"%d" % number], [])
        self.assertEqual([len(row["nodes"]) for row in deployment.status().values()], [3, 3])

    def test_a_lost_shard_is_restored_after_its_parent_has_moved(self):
        deployment = self.deploy(1)
        (b,), key, file = deployment["b"], deployment.key_in("b"), deployment.directory / "dump"
        b.ask("SET", key, "kept")
        a = self.move("a", deployment["a"][0])
        self.ram("dump", a, "--output", file)
        b.kill()
        b.start()
        self.assertIn("restored with 1 writes", self.ram("shard", "restore", file, a))
        self.assertEqual(b.ask("GET", key), b"kept")

        # After a total loss nobody calls b, and the advice names the cure.
        for node in (a, b):
            node.kill()
        a = deployment.add_shard("a")[0]
        nodes.wait_until(b.start().status, "b listens")
        restore = ("shard", "restore", "--all-lost", file, a)
        briefly = (*restore, "--timeout", "1s")  # tidy: timing: it would wait for an hour
        nodes.wait_until(lambda: "--split-from that leads to a running shard" in self.ram(
            *briefly, code=1), "the restore waits for b")
        b.kill()
        (b,) = deployment.add_shard("b", "a")
        self.ram(*restore)
        self.assertEqual(b.ask("GET", key), b"kept")

    def test_each_reaches_every_node_or_fails(self):
        deployment = self.deploy(3, "--max-memory", "64MiB")
        each = ("shard", "each", deployment["a"][0], "--")
        said = self.ram(*each, "config", "set", "MaxMemory", "200mb")
        self.assertIn("goes to every node", said)
        for node in deployment.all:
            self.assertIn(f"{node.name[0]}: {address_of(node)}: OK\n", said)
            nodes.wait_until(lambda: node.status()["memory_bytes_max"] == 200 << 20, "it has risen")
        self.assertEqual(self.ram(*each, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru"),
                         "a: OK\nb: OK\n")

        self.ram(*each, "ACL", "SETUSER", "app", "on", "nopass", "+ping")
        clients = [self.enterContext(node.connect()) for node in deployment.all]
        for client in clients:
            client.call("AUTH", "app", "any")
        self.ram(*each, "CLIENT", "KILL", "USER", "app")
        for client in clients:
            self.assertRaises(resp.Unknown, client.call, "PING")

        dead = deployment["b"][2]
        dead.kill()
        said = self.ram(*each, "CONFIG", "SET", "maxmemory", "300mb", code=1)
        self.assertIn(f"b: {address_of(dead)}: (error)", said)
        self.assertIn("these shards have not confirmed: b;", said)
        for command in ("ram.leave", "SHUTDOWN"):
            self.assertIn("nothing was sent", self.ram(*each, command, code=2))
        self.ram(*each, "ACL", "DELUSER", "app")
        self.assertEqual(len(deployment.running()), 5)
        self.ram("shard", "sync", "a", deployment["a"][0])
        for node in deployment.running():
            self.assertEqual(node.ask("ACL", "USERS"), [b"default"])
        rows = deployment.status()["b"]["nodes"]
        self.assertEqual([row["name"] for row in rows if row["health"] == "unreachable"], ["b3"])

    def test_each_fails_if_two_nodes_advertise_one_address(self):
        deployment = self.deploy(1)
        (a,) = deployment["a"]
        deployment.add("twin", *nodes.free_ports(2), [a.peer],
                       ["--shard", "a", "--advertise-client", address_of(a)]).start().wait_ok()
        nodes.wait_until(lambda: len(deployment.status()["a"]["nodes"]) == 2, "it is a member")
        self.assertIn("a: (error) a node has no client address of its own",
                      self.ram("shard", "each", a, "--", "CONFIG", "RESETSTAT", code=1))

    def test_init_waits_for_a_node_that_is_starting(self):
        machine = self.enterContext(nodes.Nodes())
        node = machine.add("a1", *nodes.free_ports(2), (), ["--shard", "a"])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            init = pool.submit(self.ram, "shard", "init", "a", node)
            self.assertFalse(nodes.soon(init.done))
            node.start()
            self.assertIn("serves slots 0-16383", init.result())

    def test_a_new_shard_is_not_called_in_doubt(self):
        (node,) = self.enterContext(shards.Deployment(1)).add_shard("a")
        said = nodes.run("status", address_of(node.wait_ok()))[1]
        self.assertIn("ram shard init", said)
        self.assertNotIn("doubt", said + nodes.run("shard", "status", address_of(node))[1])

    def test_the_monitoring_user_of_the_manual_sees_all_shards(self):
        deployment = self.deploy(1)
        manual = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/deploy.md"
        (user,) = (line for line in manual.read_text().splitlines() if "SETUSER watch" in line)
        self.ram("shard", "each", deployment["a"][0], "--", *user.split()[1:])
        password = deployment.directory / "password"
        password.write_text("watch-secret\n")
        password.chmod(0o600)
        rows = deployment.status("--user", "watch", "--password-file", password)
        self.assertEqual([(row["state"], len(row["nodes"])) for row in rows.values()],
                         [("serving", 1)] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
