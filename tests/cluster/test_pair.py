"""Two memory-only voters: one continues by itself only once the other is proved dead."""

import os
import random
import signal
import sys
import time
import unittest

import clients
import nodes
import released
import small_clusters
from probes import Figures
from shards import address_of
from small_clusters import wait_voters

ROUNDS = int(os.environ.get("RAM_PAIR_ROUNDS", "1"))
SEED = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
HEALED = "this node has every acknowledged write, and continues"
JUMP = 1 << 40  # of the revisions, in `ram recover`


def with_role(pair, role):
    """Returns the node with that role, and the other."""
    leader = nodes.leader_of(pair)
    return sorted(pair, key=lambda node: (node is leader) != (role == "leader"))


class Case(clients.Checks, small_clusters.Case):
    def pair(self, role):
        pair = self.nodes.cluster(2)
        wait_voters(pair)
        for node in pair:
            node.ask("SET", "color", "green")
        return with_role(pair, role)

    def check_stays_down(self, survivor):
        """It knows of the restart, and has had the time for a heal."""
        nodes.wait_until(lambda: HEALED in survivor.log()
                         or "restarted-empty" in survivor.status()["health_codes"],
                         f"{survivor.name} has the note")
        self.assertFalse(nodes.soon(survivor.is_ok))
        self.assertNotIn(HEALED, survivor.log())


class Heals(Case):
    def test_crashes_of_either_lose_no_write_and_make_no_revision_jump(self):
        print(f"replay: RAM_SEED={SEED}", file=sys.stderr)
        pair = self.pair("leader")
        load = clients.Load(pair, SEED)
        self.addCleanup(load.stop)
        load.start()
        for role in ("leader", "follower") * ROUNDS:
            load.wait_for_more(200)
            victim, survivor = with_role(pair, role)
            before = survivor.status()["revision"]
            victim.kill()
            victim.start()
            wait_voters(pair)
            self.assertIn(victim.status()["revision"] - before, range(JUMP // 2))
        load.wait_for_more(200)
        self.stop_and_check(load, pair, self.nodes.directory, Figures("pair"))

    def test_ttls_count_the_outage(self):
        pair = self.pair("leader")
        for role in ("leader", "follower"):
            victim, survivor = with_role(pair, role)
            began = time.monotonic()
            survivor.ask("SET", "session", 1, "EX", 600)
            was_set = time.monotonic()
            victim.kill()
            nodes.wait_until(lambda: survivor.status()["state"] == "no-quorum", "it has no quorum")
            victim.start()
            wait_voters(pair)
            least = time.monotonic() - was_set
            counted = 600 - survivor.ask("PTTL", "session") / 1000
            self.assertLess(counted, time.monotonic() - began + 0.01, "it will expire early")
            self.assertGreater(counted, least - 0.6, "the outage took at least 0.9 s")

    def test_a_clean_restart_gives_the_vote_back(self):
        pair = self.pair("leader")
        for role in ("leader", "follower"):
            node, other = with_role(pair, role)
            self.stop(node)
            wait_voters([other])
            wait_voters([node.start(), other])
            self.assertEqual(node.ask("GET", "color"), b"green")


class JustAfterACrash(Case):
    def test_a_stop_of_the_follower_keeps_the_data(self):
        leader, follower = self.pair("leader")
        leader.kill()
        follower.process.send_signal(signal.SIGTERM)
        leader.start()
        self.assertEqual(follower.process.wait(nodes.PATIENCE), 0)
        self.assertEqual(leader.wait_ok().ask("GET", "color"), b"green")

    def test_a_joiner_does_not_prevent_the_heal(self):
        for flags in ((), ("--non-voting",)):
            with self.subTest(flags):
                follower, leader = pair = self.pair("follower")
                follower.kill()
                joiner = self.add("n3", pair, flags).start()
                nodes.wait_until(lambda: leader.status()["state"] == "no-quorum",
                                 "the quorum is lost")
                for node in (follower.start(), joiner):
                    self.assertEqual(node.wait_ok().ask("GET", "color"), b"green")


class NoProof(Case):
    def test_a_restart_at_another_ip_address_needs_a_recovery(self):
        for role in ("leader", "follower"):
            with self.subTest(role):
                dead, survivor = self.pair(role)
                dead.kill()
                moved = self.nodes.add(dead.name, dead.client_port, dead.peer_port, [survivor.peer],
                                       place=nodes.At(peer_host="127.0.0.2")).start()
                self.check_stays_down(survivor)
                code, _, error = nodes.run("recover", "--others-are-dead", address_of(survivor))
                self.assertEqual((code, error), (0, ""))
                self.assertEqual(moved.wait_ok().ask("GET", "color"), b"green")
                self.assertNotIn("restarted-empty", survivor.status()["health_codes"])

    def test_a_namesake_beside_a_frozen_voter_heals_nothing(self):
        for role in ("leader", "follower"):
            with self.subTest(role):
                frozen, other = self.pair(role)
                identity = other.status()["cluster"]
                frozen.pause()
                namesake = self.add(frozen.name, [other]).start()
                self.check_stays_down(other)
                namesake.kill()
                frozen.resume()
                wait_voters([frozen, other])
                self.assertEqual(frozen.ask("INCR", "count"), 1)
                self.assertEqual((other.ask("GET", "count"), other.status()["cluster"]),
                                 (b"1", identity))

    def test_a_voter_that_stays_away_is_not_evicted(self):
        away, survivor = self.pair("follower")
        identity = away.status()["id"]
        away.pause()

        def has_lost_quorum():
            self.assertEqual(nodes.run("evict", away.name, address_of(survivor))[0], 1)
            return survivor.status()["state"] == "no-quorum"
        nodes.wait_until(has_lost_quorum, "the quorum is lost")
        self.assertIn("run `ram recover`", nodes.run("status", address_of(survivor))[1])
        self.assertNotIn("restarted-empty", survivor.status()["health_codes"])
        away.resume()
        wait_voters([away, survivor])
        self.assertEqual(away.status()["id"], identity)


class WithTheRelease(Case):
    """0.9.0 may remove the other voter of two by itself, so its partner can lack writes."""

    def test_a_pair_with_a_voter_of_0_9_0_does_not_heal(self):
        try:
            program = released.binary()
        except released.Missing as why:
            self.skipTest(f"the released version cannot be had here: {why}")
        peers = nodes.free_ports(2)
        old, new = pair = [
            self.nodes.add(name, *nodes.free_ports(1), peer, [f"127.0.0.1:{one}" for one in peers])
            for name, peer in zip(("old", "new"), peers)]
        old.become(program)
        wait_voters([node.start() for node in pair])
        new.ask("SET", "color", "green")
        # As the leader, the new node could replace the old one without a heal.
        self.assertEqual(nodes.run("transfer", "--to", "old", address_of(new))[0], 0)
        old.kill()
        old.become(nodes.BINARY)
        old.start()
        self.check_stays_down(new)


if __name__ == "__main__":
    unittest.main()
