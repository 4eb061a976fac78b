"""Splits under faults, repairs, and the way from one cluster to shards."""

import concurrent.futures
import itertools
import os
import random
import re
import shutil
import signal
import time
import unittest

import clients
import nodes
import resp
import shards
from shard_load import MOVING, Load
from shards import address_of

ROUNDS = int(os.environ.get("RAM_SHARD_ROUNDS", 1))


def state_of(node):
    return node.status().get("shard_state")


def each(members, *actions):
    for action in actions:
        for node in members:
            getattr(node, action)()


class Case(clients.Checks, unittest.TestCase):
    def deploy(self, *names, size=3, durable=False):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.deployment = self.enterContext(shards.Deployment(size, durable=durable))
        return self.deployment.start(*names) if names else self.deployment

    def wait_for_copies(self, parent):
        shards.wait_for_copies(self.deployment.running()[0], parent, self.deployment.size)

    def stop_parent(self):
        """Returns the copies for b, frozen, once a has logged STOP. It tries again if a has
        noticed their silence first."""
        deployment = self.deployment
        copies = deployment.shards.get("b") or deployment.add_shard("b", parent="a")

        def is_stopped():
            each(copies, "resume")
            self.wait_for_copies("a")
            each(copies, "pause")
            try:
                return shards.request_split(nodes.leader_of(deployment["a"]), "b", len(copies))
            except (resp.NotApplied, resp.Unknown, resp.CommandError):
                return deployment.status()["a"]["state"] == "stopped"
        nodes.wait_until(is_stopped, "a is stopped")
        return copies

    def grant(self, durable=False):
        """Deploys a with the key MOVING, and returns the only nodes of a and b. The child is
        frozen before it hears of its grant.

        a replies to the request before it tells b that STOP is committed. If a is frozen in
        between, b cannot fork, and a cancels. The next attempt has new nodes: a cancelled b
        discards its data and joins again, and a may briefly still count the old b as ready."""
        def has_forked_or_missed(node, commit):
            status = node.status()
            states = status.get("shard_state"), status.get("state")
            return states == ("waiting", "ok") or (states == ("copy", "no-quorum")
                                                   and status["commit"] < commit)

        def attempt():
            self.doCleanups()
            [a] = self.deploy("a", size=1, durable=durable)["a"]
            self.call("SET", MOVING, 1)
            [b] = self.stop_parent()
            commit = a.status()["commit"]
            a.pause()
            b.resume()
            nodes.wait_until(lambda: has_forked_or_missed(b, commit), "b has forked or missed STOP")
            b.pause()
            a.resume()
            nodes.wait_until(lambda: state_of(a) in ("granted", "serving"), "a has decided")
            return state_of(a) == "granted" and (a, b)
        return nodes.wait_until(attempt, "a has granted")

    def wait_healthy(self, members):
        """Once `ram status --wait` succeeds, the manual lets any one node stop: all must vote."""
        for node in members:
            code, output, _ = nodes.run("status", "--wait", address_of(node),
                                        timeout=nodes.PATIENCE)
            self.assertEqual(code, 0, output)
        ids = {node.status()["id"] for node in members}
        rows = nodes.leader_of(members).members()
        self.assertEqual({row["id"] for row in rows if row["role"] == "voter"}, ids, rows)

    def refusal(self, *words, at):
        code, output, error = self.deployment.run(*words, at=at)
        self.assertEqual(code, 1, output + error)
        return error

    def call(self, *words):
        with self.deployment.client() as client:
            return client.call(*words)


class Splits(Case):
    def test_a_split_whose_founders_are_frozen_cancels_itself(self):
        deployment = self.deploy("a")
        load = Load(self, deployment)
        copies = self.stop_parent()
        self.assertEqual(self.call("SET", MOVING, 1), b"OK")
        self.assertIn("cancelled", deployment.must("status"))
        # tidy: timing: the subject is the message of a timeout, whose default is an hour
        nodes.wait_until(lambda: "b1" in self.refusal("split", "b", "--timeout", "1ms", at=None),
                         "split names the copy that it waits for")
        each(copies, "resume")
        deployment.split("b")
        load.finish()

    def test_the_leader_of_a_stopped_parent_is_killed(self):
        deployment = self.deploy("a")
        load = Load(self, deployment)
        copies = self.stop_parent()
        leader = nodes.leader_of(deployment["a"])
        leader.kill()
        each(copies, "resume")
        deployment.split("b")
        leader.start()
        load.finish()

    def split_with(self, fault, durable=False):
        """Splits twice, and calls `fault` at a random point soon after each STOP."""
        for _ in range(ROUNDS):
            deployment = self.deploy("a", durable=durable)
            load = Load(self, deployment)
            for parent, child in ("ab", "bc"):
                copies = deployment.add_shard(child, parent)
                self.wait_for_copies(parent)
                split = self.pool.submit(deployment.split, child)
                with copies[0].connect() as client:
                    while client.map("RAM.STATUS")["shard_state"] == "copy" and not split.done():
                        pass
                time.sleep(random.choice((0, 0, 0.002, 0.01, 0.05)))
                fault(deployment[parent], copies, split)
                split.result()
                deployment.wait_ok()
                for members in deployment.shards.values():
                    self.wait_healthy(members)
            load.finish()
            self.doCleanups()

    def test_both_leaders_are_killed(self):
        self.split_with(lambda parent, child, _: each([child[0], nodes.leader_of(parent)], "kill",
                                                      "start"))

    def test_a_node_of_each_side_is_frozen(self):
        def freeze(parent, child, split):
            frozen = [random.choice(child), nodes.leader_of(parent)]
            each(frozen, "pause")
            nodes.leader_of([node for node in parent if node not in frozen])
            concurrent.futures.wait([split], timeout=2)  # it cannot end if it was cancelled
            each(frozen, "resume")
        self.split_with(freeze)

    def test_all_nodes_restart_from_disk(self):
        self.split_with(lambda *_: each(self.deployment.all, "pause", "kill", "start"), True)

    def test_a_granted_split_finishes_after_a_restart_from_disk(self):
        each(self.grant(durable=True), "kill", "start")
        self.deployment.wait_ok().must("status")
        self.assertEqual(self.deployment["b"][0].ask("GET", MOVING), b"1")

    def test_a_busy_list_of_100_mb_moves(self):
        deployment = self.deploy("a")
        values = (b"%01000d" % number for number in itertools.count())
        with deployment.client() as client:
            for _ in range(200):
                client.call("RPUSH", MOVING, *itertools.islice(values, 500))
            deployment.add_shard("b", parent="a")
            split = self.pool.submit(deployment.split, "b")
            expected = itertools.count()

            def pop(count):
                self.assertEqual(list(map(int, client.call("LPOP", MOVING, count))),
                                 list(itertools.islice(expected, count)))
            while not split.done():
                client.call("RPUSH", MOVING, *itertools.islice(values, 10))
                pop(10)
            split.result()
            self.check_copies_equal(deployment["b"])
            self.assertEqual(deployment.status()["a"]["keys"], 0)
            self.assertEqual(client.call("LLEN", MOVING), 100_000)
            for _ in range(200):
                pop(500)


class Repairs(Case):
    def recover(self, node):
        self.assertIn("ram shard repair", nodes.wait_until(
            lambda: nodes.run("recover", "--others-are-dead", address_of(node))[1], "it recovers"))
        nodes.wait_until(lambda: state_of(node) == "doubt", f"{node.name} is in doubt")
        self.assertRaises(resp.NotApplied, node.ask, "GET", MOVING)

    def forget_split(self):
        """Returns a node of a that was down during the split, after killing the other two."""
        deployment = self.deploy("a", durable=True)
        survivor, *others = deployment["a"]
        survivor.ask("SET", MOVING, "old")
        survivor.kill(signal.SIGTERM)
        deployment.add_shard("b", parent="a")
        deployment.split("b")
        self.call("SET", MOVING, "new")
        each(others, "kill")
        return survivor

    def test_a_recovered_parent_hears_of_a_split_that_it_missed(self):
        a = self.forget_split()
        self.recover(a.start())
        self.assertIn("ram shard repair", self.refusal("split", "c", at=a))
        for output in self.pool.map(lambda _: self.deployment.must("repair", at=a), range(2)):
            self.assertEqual(output, "shard a serves slots 0-8191\n")
        self.assertEqual(self.call("GET", MOVING), b"new")
        nodes.wait_until(lambda: a.ask("DBSIZE") == 0, "the old value is deleted")
        each(self.deployment["a"][1:], "start")
        self.deployment.wait_ok().must("status")

    def test_a_forgotten_child_gives_its_keys_back(self):
        a = self.forget_split()
        deployment = self.deployment
        child, dump = deployment["b"], deployment.directory / "dump"
        each(child, "kill")
        self.recover(a.start())
        self.assertEqual(deployment.must("repair", at=a), "shard a serves slots 0-16383\n")
        each(child, "start")
        nodes.wait_until(lambda: state_of(child[0]) == "doubt", "b has heard of the repair")
        self.assertIn("ram dump --stale", self.refusal("repair", at=child[0]))
        self.assertEqual(a.ask("GET", MOVING), b"old")
        self.assertEqual(nodes.run("dump", "--stale", "-o", dump, address_of(child[0]))[0], 0)
        self.assertEqual(nodes.run("load", dump, address_of(a))[0], 0)
        for node in child:
            node.kill()
            shutil.rmtree(deployment.directory / node.name)
        each(child, "start")
        deployment.split("b")
        self.assertEqual(self.call("GET", MOVING), b"new")

    def test_parent_and_child_are_both_recovered(self):
        a = self.forget_split()
        b, *others = self.deployment["b"]
        self.assertEqual(b.ask("GET", MOVING), b"new")
        each(others, "kill")
        self.recover(b)
        self.assertIn("--without a", self.refusal("repair", at=b))
        self.assertIn("--also", self.refusal("repair", "--without", "a", at=b))
        self.recover(a.start())
        self.assertIn("in doubt too", self.refusal("repair", at=b))
        self.deployment.must("repair", "--also", address_of(b), at=a)
        self.deployment.must("repair", at=b)
        self.assertEqual(self.call("GET", MOVING), b"new")
        each(others + self.deployment["a"][1:], "start")
        self.deployment.wait_ok().must("status")

    def test_a_parent_takes_its_slots_back_from_a_dead_child(self):
        a, b = self.grant()
        deployment = self.deployment
        b.kill()
        advice = re.search("run ram (shard repair .*)", deployment.run("status")[1])[1]
        self.assertEqual(nodes.run(*advice.split())[1], "shard a serves slots 0-16383\n")
        self.assertEqual(a.ask("GET", MOVING), b"1")
        b.start()
        deployment.split("b")
        self.assertEqual(b.ask("GET", MOVING), b"1")

    def test_lost_shards_are_restored_from_a_backup(self):
        deployment = self.deploy("a", "b")
        keys = {name: deployment.key_in(name) for name in "ab"}
        for key in keys.values():
            self.call("SET", key, 1)
        dump = str(deployment.directory / "backup.ram")
        self.assertEqual(nodes.run("dump", address_of(deployment["b"][1]), "--output", dump)[0], 0)
        for name, key in keys.items():
            each(deployment[name], "kill", "start", "wait_ok")
            node = deployment[name][0]
            self.assertIn("repair", self.refusal("init", name, at=node))
            self.assertIn("--accept-loss", self.refusal("repair", at=node))
            deployment.must("repair", "--accept-loss", at=node)
            deployment.wait_ok()
            self.assertIsNone(self.call("GET", key))
            code, _, error = nodes.run("load", dump, address_of(node), "--shard", name, "--users")
            self.assertEqual(code, 0, error)
            self.assertEqual(self.call("GET", key), b"1")


class Setups(Case):
    def test_a_running_cluster_becomes_the_first_shard(self):
        deployment = self.deploy()
        cluster = deployment.shards["a"] = deployment.cluster(3)

        def restart(members, *flags):
            for node in members:
                self.assertEqual(node.kill(signal.SIGTERM), 0)
                node.told(*flags).start()
                self.wait_healthy(cluster)
        load = Load(self, deployment)
        restart(cluster, "--redis-cluster")
        deployment.must("init", "a")
        restart(cluster, "--shard", "a")
        restart(cluster[:1])
        self.assertEqual(cluster[0].ask("MSET", "x", 1, "y", 2), b"OK")
        self.assertIn("--shard", self.refusal("split", "b", at=cluster[1]))
        restart(cluster[:1], "--shard", "a")
        deployment.add_shard("b", parent="a")
        deployment.split("b")
        load.finish()
        cluster[0].kill(signal.SIGTERM)
        cluster[0].told().start()
        nodes.wait_until(lambda: "--shard" in cluster[0].status().get("waiting_for", ""),
                         "a node without the flag is refused")


if __name__ == "__main__":
    unittest.main(verbosity=2)
