"""No node serves an empty cluster in place of one that has the data, and a node tells systemd that
it is ready only once it has joined."""

import signal
import time
import unittest

import nodes
import resp
import small_clusters
from shards import address_of
from small_clusters import crash_together, fill, wait_voters

EXTENSION = "EXTEND_TIMEOUT_USEC=60000000"


class Case(small_clusters.Case):
    def around_a_first_node(self, size, *flags):
        """The first node has no --join, and the others list only it. It restarts without flags."""
        first = self.add("n1").told(*flags).start().wait_ok().told()
        cluster = [first, *(self.add(f"n{i + 2}", [first], flags).start() for i in range(size - 1))]
        if size > 2:
            wait_voters(cluster)
        self.assertEqual(cluster[-1].wait_ok().ask("SET", "color", "green"), b"OK")
        return cluster

    def asker_of(self, node, askers):
        """Checks that `node` has not bootstrapped in its listening time. Returns the one of
        `askers` that it names."""
        nodes.wait_until(lambda: node.is_ok() or "waits for an operator" in node.log(),
                         f"{node.name} has listened")
        self.assertRaisesRegex(resp.NotApplied, "^LOADING", node.ask, "GET", "color")

        def named():
            line = node.status()["waiting_for"]
            return next((one for one in askers if f"the node {one.name} at {one.peer} has" in line
                         and f"--join {one.peer}," in line), None)
        return nodes.wait_until(named, f"{node.name} names an asker")

    def check_rejoins(self, first, asker):
        self.stop(first)
        self.assertEqual(first.told("--join", asker.peer).start().wait_ok().ask("GET", "color"),
                         b"green")

    def check_restart(self, number, *flags):
        first, *others = self.around_a_first_node(3, *flags)
        first.kill(number)
        self.check_rejoins(first, self.asker_of(first.start(), others))
        wait_voters([first, *others])

    def recover(self, node):
        nodes.wait_until(
            lambda: nodes.run("recover", "--others-are-dead", address_of(node))[0] == 0,
            f"{node.name} recovers")


class Restarts(Case):
    def test_a_first_node_bootstraps_nothing_after_a_stop(self):
        self.check_restart(signal.SIGTERM)

    def test_nor_after_a_crash(self):
        self.check_restart(signal.SIGKILL)

    def test_a_scratch_node_at_a_former_members_address_never_joins(self):
        *cluster, former = self.nodes.cluster(3)
        cluster[0].ask("SET", "color", "green")
        self.stop(former)
        scratch = self.at_ports_of(former, name="scratch").start()
        self.asker_of(scratch, cluster)
        self.assertRaisesRegex(resp.NotApplied, "^LOADING", scratch.ask, "FLUSHALL")
        for node in cluster:
            self.assertEqual({member["name"] for member in node.members()}, {"n1", "n2"})
            self.assertEqual(node.ask("GET", "color"), b"green")

    def test_servers_bootstrap_nothing_beside_a_non_voting_survivor(self):
        servers = self.nodes.cluster(3)
        pod = self.add("pod", servers, ["--non-voting"]).start().wait_ok()
        pod.ask("SET", "color", "green")
        crash_together(servers)
        for node in [node.start() for node in servers]:
            self.asker_of(node, [pod])

        # The remedy of docs/operating/recover.md.
        self.recover(pod)
        self.stop(servers[0])
        servers[0] = self.at_ports_of(servers[0], [*servers, pod]).start()
        wait_voters(servers)
        for node in servers:
            self.assertEqual(node.ask("GET", "color"), b"green")

    def test_a_lone_node_answers_a_command_that_is_sent_as_soon_as_its_port_accepts(self):
        def connect():
            try:
                return node.connect()
            except resp.NotApplied:
                return None
        for flags in ((), ("--data-dir", self.nodes.directory / "data")):
            node = self.add("n1", flags=flags).start()
            with nodes.wait_until(connect, "the port accepts") as client:
                self.assertEqual(client.call("INCR", "count"), 1)


class LateQuestions(Case):
    def test_a_member_that_lists_the_node_by_an_alias_asks_in_time(self):
        for _ in range(3):
            first = self.add("n1").start().wait_ok()
            second = self.nodes.add("n2", *nodes.free_ports(2), [f"localhost:{first.peer_port}"])
            second.start().wait_ok()
            self.stop(first)
            self.asker_of(first.start(), [second])

    def test_a_pause_of_the_fresh_node_is_no_listening_time(self):
        for _ in range(3):
            first, second = self.around_a_first_node(2)
            self.stop(first)
            first.start().wait_listening().pause()
            self.add("later").start().wait_ok()  # so a whole listening time has passed
            first.resume()
            self.asker_of(first, [second])

    def test_a_cluster_that_fails_over_slowly_still_asks_in_time(self):
        for number in (signal.SIGTERM, signal.SIGKILL):
            with self.subTest(number.name):
                # tidy: timing: the subject is that the two sides differ in it
                self.check_restart(number, "--failover-after", "5s")


class WaysOut(Case):
    """Those that the waiting node names. Restarts has the first, which is to join."""

    def check_starts_empty(self, node):
        self.assertEqual(node.wait_ok().ask("DBSIZE"), 0)

    def check_starts_empty_after_a_break(self, node, askers):
        self.stop(node)
        time.sleep(15)  # tidy: sleep: the advice itself; no status shows that the askers gave up
        self.check_starts_empty(node.start())
        self.assertEqual(len({one.status()["cluster"] for one in (node, *askers)}), 2)

    def test_recover_there_and_join(self):
        first, standby = self.around_a_first_node(2)
        first.kill()
        self.asker_of(first.start(), [standby])
        self.recover(standby)
        self.check_rejoins(first, standby)

    def test_stop_the_askers(self):
        first, *others = self.around_a_first_node(3)
        self.stop(first)
        first.start()
        while others:
            asker = self.asker_of(first, others)
            self.stop(asker)
            others.remove(asker)
        self.check_starts_empty(first)

    def test_remove_the_address_from_their_lists(self):
        first, second, third = self.around_a_first_node(3)
        self.stop(first)
        self.asker_of(first.start(), [second, third])
        self.stop(second)
        second = self.at_ports_of(second, [third]).start().wait_ok()
        self.stop(third)
        third = self.at_ports_of(third, [second]).start().wait_ok()
        self.check_starts_empty_after_a_break(first, [second, third])
        self.assertEqual(third.ask("GET", "color"), b"green")

    def test_evict_the_dead_member_that_had_the_address(self):
        cluster = self.nodes.cluster(3)
        dead = self.add("n4", cluster).start()
        wait_voters([*cluster, dead])
        dead.kill()
        scratch = self.at_ports_of(dead, name="scratch").start()
        self.asker_of(scratch, cluster)
        nodes.wait_until(lambda: nodes.run("evict", "n4", address_of(cluster[0]))[0] == 0,
                         "n4 is evicted")
        self.check_starts_empty_after_a_break(scratch, cluster)

    def test_use_another_port(self):
        first, second = self.around_a_first_node(2)
        self.stop(first)
        self.asker_of(first.start(), [second])
        self.stop(first)
        self.check_starts_empty(self.add(first.name).start())
        self.assertEqual(second.ask("GET", "color"), b"green")


class Readiness(Case):
    def test_only_a_node_that_has_met_no_member_is_ready_without_a_cluster(self):
        *cluster, refused, former = self.nodes.cluster(4)
        fill(refused, 4)
        for node in (refused, former):
            self.stop(node)
        scratch = self.at_ports_of(former, name="scratch")
        secret = self.nodes.directory / "secret"
        secret.touch(0o600)
        secret.write_text(nodes.SECRET)
        rejected = self.add("rejected", cluster, ("--cluster-secret-file", secret))
        managers = [self.start_as_service(node)
                    for node in (refused.told("--max-memory", "2MiB"), scratch, rejected)]
        nodes.wait_until(lambda: "no link to" in rejected.status().get("waiting_for", ""),
                         "its handshake fails")
        nodes.wait_until(lambda: "--max-memory" in refused.status().get("waiting_for", ""),
                         "it is refused")
        self.asker_of(scratch, cluster)

        # This one starts last, so its patience ends last.
        early = self.add("early", [self.add("absent")])
        self.assertEqual(self.start_as_service(early).until("READY=1"), [])
        self.assertEqual(early.status()["state"], "joining")
        self.assertEqual([manager.pending() for manager in managers], [[], [], []])
        self.stop(refused)
        self.assertEqual(managers[0].pending(), ["STOPPING=1"])


class SlowJoins(Case):
    def test_a_joiner_extends_its_start_while_it_copies_and_is_then_ready(self):
        first, joiner = self.across_a_slow_link()
        keys = fill(first.start().wait_ok(), 4)  # longer than the patience of 5 s
        before = self.start_as_service(joiner).until("READY=1")
        self.assertEqual(joiner.ask("DBSIZE"), keys)
        self.assertEqual(set(before), {EXTENSION})
        self.assertGreater(len(before), 3)


if __name__ == "__main__":
    unittest.main()
