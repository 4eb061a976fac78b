"""Nodes that a controller stops and starts: --stay-while-needed, a survivor with the last copy of
the data, --check-before-bootstrap, and revisions that continue from the clock."""

import datetime
import re
import shutil
import signal
import time
import unittest
import unittest.mock

import nodes
import shards
from test_durable_votes import ask, wait_status

PATIENT = ("--leave-timeout", "3m")  # tidy: timing: as in the manifests for Kubernetes


def address_of(node):
    return f"127.0.0.1:{node.client_port}"


def status_text(node):
    return " ".join(nodes.run("status", address_of(node))[1].split())


def stop_together(group):
    for node in group:
        node.process.send_signal(signal.SIGTERM)
    return [node.process.wait(nodes.PATIENCE) for node in group]


class StayWhileNeeded(unittest.TestCase):
    def setUp(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", True))
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, RAM_STAY_WHILE_NEEDED="true"))
        self.nodes = self.enterContext(nodes.Nodes())

    def test_a_rollout_beside_a_dead_voter_keeps_the_quorum(self):
        dead, stopping, remaining = cluster = self.nodes.cluster(3, PATIENT)
        dead.kill()
        stopping.process.send_signal(signal.SIGTERM)
        stopping.wait_logged("keeps voting, up to --leave-timeout, and waits for n1 to be up")
        self.assertNotIn("direct link", stopping.log())
        # During an election, it waits for n3 too.
        nodes.wait_until(lambda: "n1 to be up" in status_text(stopping), "it names the dead voter")
        wait_status(stopping, "health_advice", "start the missing voters again")
        self.assertNotIn("ram evict", stopping.status()["health_advice"])
        # Without the option, it would have exited within two seconds.
        until = stopping.status()["uptime_ms"] + 3000
        nodes.wait_until(lambda: ask(remaining, "SET", "key", "value") and
                         stopping.status()["uptime_ms"] > until, "it has stayed")
        dump = self.nodes.directory / "dump"
        code, _, error = nodes.run("dump", address_of(stopping), "--output", str(dump))
        self.assertEqual(code, 0, error)

        dead.start()
        self.assertEqual(stopping.process.wait(nodes.PATIENCE), 0)
        self.assertEqual(ask(dead.wait_ok(), "GET", "key"), b"value")
        stopping.start().wait_ok()
        # PATIENCE is shorter than their timeout.
        self.assertEqual(stop_together(cluster), [0, 0, 0])

    def test_it_logs_again_when_it_waits_for_other_voters(self):
        dead, stopping, remaining = self.nodes.cluster(3, PATIENT)
        dead.kill()
        stopping.process.send_signal(signal.SIGTERM)
        stopping.wait_logged("waits for n1 to be up")
        # These lines are at least two seconds apart.
        until = stopping.status()["uptime_ms"] + 2000
        nodes.wait_until(lambda: stopping.status()["uptime_ms"] > until, "it may log again")
        remaining.pause()
        stopping.wait_logged("(?s)waits for n1 to be up.*waits for (n1, n3|n3, n1) to be up")

    def test_of_five_voters_it_may_go_once_the_dead_ones_are_evicted(self):
        *dead, stopping, remaining, _ = self.nodes.cluster(5, PATIENT)
        for node in dead:
            node.kill()
        stopping.process.send_signal(signal.SIGTERM)
        stopping.wait_logged("keeps voting")
        wait_status(stopping, "health_advice", "ram evict")
        for node in dead:
            nodes.wait_until(lambda: nodes.run("evict", node.name, address_of(remaining))[0] == 0,
                             f"{node.name} is evicted")
        self.assertEqual(stopping.process.wait(nodes.PATIENCE), 0)
        ask(remaining, "SET", "key", "value")

    def test_at_the_timeout_it_exits_with_0_and_keeps_its_data(self):
        dead, stopping, remaining = self.nodes.cluster(3)
        dead.kill()
        ask(remaining, "SET", "key", "value")
        self.assertEqual(stopping.kill(signal.SIGTERM), 0)
        self.assertIn("--leave-timeout is over", stopping.log())
        remaining.kill()
        for node in (dead, stopping):
            node.start()
        self.assertEqual(ask(dead.wait_ok(), "GET", "key"), b"value")


class LastCopy(unittest.TestCase):
    def setUp(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", False))
        self.nodes = self.enterContext(nodes.Nodes())

    def lose_two(self, flags):
        *lost, survivor = self.nodes.cluster(3, flags)
        ask(survivor, "SET", "key", "value")
        for node in lost:
            node.kill()
        wait_status(survivor, "waiting_for", "may have the only copy of the data")
        return lost, survivor

    def test_its_advice_saves_the_data_after_a_restart_was_ordered(self):
        lost, survivor = self.lose_two(PATIENT)
        for node in lost:
            node.start()
        wait_status(survivor, "waiting_for", "has the only copy of the data, so do not restart it")
        survivor.wait_logged("n1, n2 restarted empty, so waiting cannot help")
        survivor.process.send_signal(signal.SIGTERM)
        survivor.wait_logged("only copy of the data, and loses it at")
        text = status_text(survivor)
        self.assertIn("save it now with `ram dump --stale`; then run `ram recover`", text)
        self.assertNotIn("check the network", text)
        self.assertIn("save it now", nodes.run("status", address_of(survivor), "--check")[2])

        code, dump, error = nodes.run("dump", address_of(survivor), "--stale")
        self.assertEqual(code, 0, error)
        self.assertIn("value", dump)
        code, text, error = nodes.run("recover", address_of(survivor), "--others-are-dead")
        self.assertEqual(code, 0, error)
        self.assertEqual(survivor.process.wait(nodes.PATIENCE), 0)
        for node in (*lost, survivor.start()):
            self.assertEqual(ask(node.wait_ok(), "GET", "key"), b"value")

    def test_it_says_so_if_nobody_takes_the_data_in_time(self):
        _, survivor = self.lose_two(("--leave-timeout", "8s"))  # tidy: timing: time to recover
        survivor.process.send_signal(signal.SIGTERM)
        wait_status(survivor, "state", "leaving")
        self.assertIn(b"stays until another node has the data",
                      survivor.ask("RAM.RECOVER", "OTHERS-ARE-DEAD"))
        wait_status(survivor, "role", "leader")
        self.assertEqual(survivor.status()["health"], "down")  # it refuses writes
        self.assertIn("only copy of the data", survivor.status()["health_advice"])
        code, dump, error = nodes.run("dump", address_of(survivor))
        self.assertEqual(code, 0, error)
        self.assertIn("value", dump)
        self.assertEqual(survivor.process.wait(nodes.PATIENCE), 1)
        self.assertIn("stopped with the only copy of the data", survivor.log())

    def test_it_says_that_its_copy_is_gone_if_nobody_recovers(self):
        _, survivor = self.lose_two(())
        self.assertEqual(survivor.kill(signal.SIGTERM), 1)
        self.assertIn("this node's copy of the data is gone", survivor.log())

    def test_a_standby_of_durable_voters_reports_neither_a_loss_nor_a_vote(self):
        (server,) = self.nodes.cluster(1, ("--data-dir", str(self.nodes.directory / "data")))
        flags = ("--non-voting", "--leave-timeout", "1s")  # tidy: timing: nobody can remove it
        early, late = (self.nodes.add(name, *nodes.free_ports(2), [server.peer], flags)
                       .start().wait_ok() for name in ("early", "late"))
        nodes.wait_until(lambda: late.status()["durable"], "the cluster is durable")
        for pod in (early, late):  # so that each knows that its admission is committed
            ask(pod, "SET", "key", "value")
        server.kill()
        early.kill(signal.SIGTERM)
        wait_status(late, "state", "no-quorum")
        late.kill(signal.SIGTERM)
        for pod in (early, late):
            self.assertRegex(pod.log(), "stopped without having left: .* it has no vote")
            self.assertNotRegex(pod.log(), "data is gone|restore a dump|count it as a voter")


class CheckBeforeBootstrap(unittest.TestCase):
    def test_a_fresh_node_waits_for_a_frozen_member(self):
        with nodes.Nodes() as machines:
            member, = machines.cluster(1)
            identity = member.status()["cluster"]
            member.pause()
            fresh = machines.add("n2", *nodes.free_ports(2), flags=(
                "--check-before-bootstrap", f"localhost:{member.peer_port}")).start()
            nodes.wait_until(lambda: fresh.status().get("uptime_ms", 0) > 7000,
                             "its wait for a dead address is over")
            self.assertEqual(fresh.status()["cluster"], "")
            wait_status(fresh, "waiting_for", "may be a frozen member")
            member.resume()
            self.assertEqual(fresh.wait_ok().status()["cluster"], identity)


class RevisionsFromClock(unittest.TestCase):
    def setUp(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", False))
        self.nodes = self.enterContext(nodes.Nodes())

    def take_lock(self, node):
        ask(node, "DEL", "lock")
        return node.ask("RAM.CAS", "lock", "0", "holder", "EX", "30")

    def test_tokens_keep_rising_across_a_restart_of_all_nodes(self):
        cluster = self.nodes.cluster(3)
        for i in range(100):
            ask(cluster[0], "SET", "key", str(i))
        before = self.take_lock(cluster[1])
        self.assertEqual(len(str(before)), len(str(int(time.time() - 1_577_836_800) * 50_000)))
        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        self.assertIsNone(ask(cluster[2].wait_ok(), "GET", "key"))
        self.assertGreater(self.take_lock(cluster[2]), before)

    def assert_warns_of_254_days(self, text):
        day, = re.findall(r"tokens fall if all nodes restart empty before (\S+);", text)
        ahead = datetime.date.fromisoformat(day) - datetime.datetime.now(datetime.UTC).date()
        self.assertIn(ahead.days, (254, 255, 256))

    def test_a_recovery_says_until_when_a_restart_lowers_the_tokens(self):
        *lost, survivor = self.nodes.cluster(3)
        self.take_lock(survivor)
        for node in lost:
            node.kill()
        wait_status(survivor, "state", "no-quorum")
        code, text, error = nodes.run("recover", address_of(survivor), "--others-are-dead")
        self.assertEqual(code, 0, error)
        self.assert_warns_of_254_days(" ".join(text.split()))

    def test_without_the_option_they_start_at_1(self):
        node, = self.nodes.cluster(1, ("--revisions-from-clock=false",))
        self.assertEqual(node.ask("RAM.CAS", "lock", "0", "holder"), 1)

    def check_older_volumes(self, node, directory):
        """The copy is older than a token, which must never be handed out again."""
        copy = directory.with_name("copy")
        ask(node, "SET", "key", "old")
        node.kill(signal.SIGTERM)
        shutil.copytree(directory, copy)
        node.start().wait_ok()
        for _ in range(10):
            token = self.take_lock(node)
        node.kill()
        shutil.rmtree(directory)
        copy.rename(directory)
        self.assertEqual(ask(node.start().wait_ok(), "GET", "key"), b"old")
        self.assertGreater(self.take_lock(node), token)
        self.assertLess(int(node.info("persistence")["rdb_changes_since_last_save"]), 10)

    def test_tokens_keep_rising_after_a_restored_volume(self):
        directory = self.nodes.directory / "data"
        self.check_older_volumes(*self.nodes.cluster(1, ("--data-dir", str(directory))), directory)

    def test_tokens_keep_rising_after_a_restored_volume_of_a_shard(self):
        deployment = self.enterContext(shards.Deployment(1, durable=True)).start("a")
        self.check_older_volumes(*deployment["a"], deployment.directory / "a1")

    def test_a_restore_waits_for_a_leader_that_has_no_dump(self):
        old, = self.nodes.cluster(1)
        old.ask("SET", "key", "value")
        dump = self.nodes.directory / "dump"
        self.assertEqual(nodes.run("dump", address_of(old), "--output", str(dump))[0], 0)
        peers = nodes.free_ports(3)
        leader, *others = (
            self.nodes.add(f"new{peer}", *nodes.free_ports(1), peer,
                           [f"127.0.0.1:{port}" for port in peers]) for peer in peers)
        leader.start()
        for node in others:
            node.told("--avoid-leading", "--bootstrap-from", str(dump)).start()
        others[0].wait_logged("is waiting for nodes that have no dump")
        leader.kill()
        leader.told("--bootstrap-from", str(dump)).start()
        self.assertEqual(ask(others[0].wait_ok(), "GET", "key"), b"value")

    def test_a_dump_is_still_loaded(self):
        node, = self.nodes.cluster(1)
        token = self.take_lock(node)
        node.ask("SET", "key", "value")
        dump = self.nodes.directory / "dump"
        self.assertEqual(nodes.run("dump", address_of(node), "--output", str(dump))[0], 0)
        node.kill()
        node.told("--bootstrap-from", str(dump)).start().wait_ok()
        self.assertEqual(ask(node, "GET", "key"), b"value")
        self.assertGreater(self.take_lock(node), token)
        node.wait_logged("fencing tokens fall")
        self.assert_warns_of_254_days(node.log())


if __name__ == "__main__":
    unittest.main()
