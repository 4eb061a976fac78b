"""Half-alive nodes: real processes in network namespaces, with the default times.

`Always` waits only for outcomes. `Measured` needs a quiet machine, is part of `./test long`, and
prints its figures.
"""

import contextlib
import os
import signal
import threading
import time
import unittest

import netns
import nodes
import resp

NETWORK = None
MTU = 1400
SLOW_RATE = 1.25e6  # 10 Mbit/s
LARGE = "x" * 200_000
FAILURES = (resp.NotApplied, resp.Unknown)


def succeeds(node, *words):
    try:
        node.ask(*words)
        return True
    except FAILURES:
        return False


def seconds_until(holds, what):
    began = time.monotonic()
    nodes.wait_until(holds, what)
    return time.monotonic() - began


def wait_for_write(node):
    return seconds_until(lambda: succeeds(node, "INCR", "n"), f"a write at {node.name}")


def member(at, node):
    return next((one for one in at.members() if one["name"] == node.name), {})


def wait_for_reason(at, words):
    nodes.wait_until(lambda: words in at.status()["health_reason"], f"{at.name} says: {words}")


@contextlib.contextmanager
def repeating(step):
    """Calls `step` again and again, on another thread."""
    stop = threading.Event()
    errors = []

    def repeat():
        try:
            while not stop.is_set():
                step()
        except Exception as error:
            errors.append(error)
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    if errors:
        raise errors[0]


def cpu_quota(node, stopped):
    def period():
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(stopped)
        node.resume()
        time.sleep(0.01)
    return repeating(period)


@contextlib.contextmanager
def writing(node):
    """Yields the list of the writes' durations. No write may fail."""
    durations = []
    with node.connect() as client:
        def write():
            began = time.monotonic()
            client.call("INCR", "n")
            durations.append(time.monotonic() - began)
            time.sleep(0.002)
        with repeating(write):
            yield durations


def share_of_pauses(node, seconds=4):
    with writing(node) as durations:
        time.sleep(seconds)
    return sum(duration for duration in durations if duration > 0.05) / seconds


@contextlib.contextmanager
def cluster(*flags, size=3):
    """Yields the Nodes, the leader and the followers."""
    NETWORK.heal()
    with nodes.Nodes() as group:
        voters = group.cluster_in(NETWORK.places[:size], ("--max-voters", str(size), *flags))
        nodes.wait_until(lambda: all(node.status()["level"] >= 3 for node in voters), "level 3")
        leader = nodes.leader_of(voters)
        yield group, leader, *(node for node in voters if node is not leader)


def fourth(group, *flags):
    join = [node.peer for node in group.all]
    return group.add_in(NETWORK.places[3], "n4", join, flags).start()


def leased(node):
    nodes.wait_until(lambda: node.status().get("lease"), f"{node.name} has a lease")
    return node


def paths_to(node, **how):
    for place in NETWORK.others(node.place):
        NETWORK.path(place, node.place, **how)


def wait_until_replaced(at, victim, standby):
    return seconds_until(lambda: (member(at, victim).get("role"), member(at, standby).get("role"))
                         == ("standby", "voter"), "the standby has the vote")


def cross_slow_links(sender, receivers, writer, size, **how):
    """Writes `size` bytes at `sender`, whose paths to `receivers` are as `how` says. Returns how
    long the writes at `writer` then pause, and the most copies that one of those paths carries."""
    NETWORK.heal()
    key = os.urandom(8).hex()
    for node in (sender, *receivers):
        wait_for_write(node)
    for node in receivers:
        NETWORK.path(sender.place, node.place, **how)
    began = time.monotonic()
    succeeds(sender, "SET", key, "x" * size)  # it may outlast the request timeout
    wait_for_write(writer)
    pause = time.monotonic() - began
    for node in receivers:
        wait_for_write(node)  # which waits behind any copy
        assert node.ask("STRLEN", key) == size
    carried = max(NETWORK.bytes_carried(sender.place, node.place) for node in receivers)
    return pause, carried / size


class Always(unittest.TestCase):
    def test_a_leader_whose_entries_do_not_arrive_is_replaced(self):
        with cluster() as (_, leader, follower, other):
            for node in (follower, other):
                NETWORK.path(leader.place, node.place, mtu=MTU)
            with leader.connect() as client:
                client.send("SET", "large", LARGE)
                nodes.leader_of([follower, other])
                wait_for_write(follower)

    def test_a_voter_without_entries_is_named(self):
        with cluster() as (_, leader, victim, other):
            paths_to(victim, mtu=MTU)

            def is_named():
                if victim.status()["role"] == "leader":
                    with contextlib.suppress(resp.CommandError):
                        succeeds(victim, "RAM.TRANSFER")
                succeeds(leader, "SET", "large", LARGE)
                return f"voter {victim.name} receives no log" in other.status()["health_reason"]
            nodes.wait_until(is_named, "the health names the voter")


class Measured(unittest.TestCase):
    def below(self, bound, what, figure):
        print(f"{self.id().split('.test_')[-1]}: {what}: {figure:.3f}", flush=True)
        self.assertLess(figure, bound, what)

    def test_mtu_mismatch_at_the_leader(self):
        with cluster() as (_, leader, follower, other):
            for node in (follower, other):
                NETWORK.path(leader.place, node.place, mtu=MTU)
            with writing(follower) as durations:
                succeeds(leader, "SET", "large", LARGE)
            self.below(1, "longest write, s", max(durations))

    def test_a_leader_that_receives_no_large_packets(self):
        with cluster() as (_, leader, follower, _):
            paths_to(leader, mtu=MTU)
            began = time.monotonic()
            follower.ask("SET", "large", LARGE)
            self.below(1.5, "write, s", time.monotonic() - began)
            leader.wait_logged("receives no large packets")

    def test_a_long_transaction(self):
        with cluster() as (_, leader, follower, _):
            for _ in range(20):
                leader.ask("RPUSH", "list", *["element"] * 10_000)
            term = leader.status()["term"]
            for node in (leader, follower):
                searches, seconds = 2, 0
                while seconds < 0.7:
                    searches += searches // 2
                    with node.connect() as client:
                        client.call("MULTI")
                        for _ in range(searches):
                            client.call("LREM", "list", 0, "missing")
                        client.call("INCR", "n")
                        began = time.monotonic()
                        client.call("EXEC")
                        seconds = time.monotonic() - began
                    wait_for_write(follower)
                self.below(1, f"elections after {searches} searches in {seconds:.2f} s",
                           follower.status()["term"] - term)

    def test_a_large_value_on_slow_links(self):
        with cluster() as (_, leader, follower, _):
            term = leader.status()["term"]
            NETWORK.every_path(rate=2e6)
            # The transfer takes longer than the request timeout.
            with contextlib.suppress(resp.Unknown):
                leader.ask("SET", "large", "x" * (4 << 20))
            wait_for_write(follower)
            self.assertEqual(follower.ask("STRLEN", "large"), 4 << 20)
            self.assertEqual(follower.status()["term"], term)

    def test_a_large_entry_crosses_a_slow_link_once(self):
        def scenario(leader, *followers):
            _, copies = cross_slow_links(leader, followers, followers[0], 300_000, rate=125e3)
            self.assertLess(copies, 1.8)
        with cluster() as (_, *voters):
            nodes.without_election(voters, scenario)

    def test_a_leader_on_a_very_slow_link(self):
        for size, rate in ((50_000, 62_500), (200_000, 62_500), (1_000_000, 125_000)):
            with cluster() as (_, leader, *followers):
                pause, _ = cross_slow_links(leader, followers, followers[0], size, rate=rate)
                # Headers and heartbeats take their share of the link.
                self.below(1.4 * size / rate + 1, f"pause for {size} bytes, s", pause)

    def test_large_values_while_heartbeats_are_lost(self):
        """A full queue loses the leader's small packets, while its entry keeps arriving. Some
        elections remain, because the loss outlasts the entry until the write is answered."""
        with cluster() as (_, *voters):
            def settled_term():
                NETWORK.every_path(rate=SLOW_RATE)
                for node in voters:
                    wait_for_write(node)
                return max(node.status()["term"] for node in voters)

            elections = 0
            term = settled_term()
            for _ in range(30):
                leader = nodes.leader_of(voters)
                for place in NETWORK.others(leader.place):
                    NETWORK.path(leader.place, place, rate=SLOW_RATE, small_lost=0.5)
                succeeds(leader, "SET", "large", "x" * 1_000_000)
                before, term = term, settled_term()
                elections += term != before
            self.below(4, "writes with an election, of 30", elections)

    def test_idle_links_outlast_lost_probes(self):
        with cluster() as (_, _, follower, other):
            follower.wait_logged(rf"link to {other.peer} \(control\): up")
            time.sleep(1.5)  # the link has to be idle
            before = len(follower.log())
            NETWORK.path(follower.place, other.place, lost=1)
            nodes.wait_until(lambda: NETWORK.count(follower.place, other.place)[1] >= 4,
                             "probes and their answers are lost")
            NETWORK.heal()
            nodes.wait_until(lambda: NETWORK.count(follower.place, other.place)[0] >= 2,
                             "probes arrive again")
            self.assertNotIn("down", follower.log()[before:])

    def test_mtu_mismatch_at_a_voter(self):
        with cluster() as (group, leader, victim, other):
            standby = leased(fourth(group))
            paths_to(victim, mtu=MTU)
            leader.ask("SET", "large", LARGE)
            self.below(5, "vote moved, s", wait_until_replaced(standby, victim, standby))
            self.assertEqual(victim.status()["health"], "down")
            other.kill()
            wait_for_write(leader)

    def test_a_deaf_voter(self):
        with cluster() as (group, leader, victim, other):
            standby = leased(fourth(group))
            with victim.connect() as owner, victim.connect() as writer:
                owner.call("RAM.OWN", "lock", "me", "NX")
                # Its own connections must still get their TCP acknowledgements.
                paths_to(victim, closed=victim.peer_port)
                writer.send("SET", "k", "v")
                vote = wait_until_replaced(standby, victim, standby)
                lock = seconds_until(lambda: not leader.ask("EXISTS", "lock"), "the lock ends")
            self.below(5, "vote moved, s", vote)
            self.below(7, "lock ended, s", vote + lock)
            other.kill()
            wait_for_write(leader)

    def test_a_throttled_member(self):
        with cluster() as (group, leader, follower, _):
            with cpu_quota(leased(fourth(group, "--non-voting")), 0.09):
                with writing(leader):
                    wait_for_reason(follower, "n4 has slowed writes")
                self.below(0.2, "share of pauses", share_of_pauses(leader))

    def test_a_member_with_packet_loss(self):
        with cluster() as (_, leader, victim, _):
            paths_to(victim, lost=0.1)
            self.below(0.2, "share of pauses", share_of_pauses(leader, 10))

    def test_a_starved_leader(self):
        for stopped in (0.09, 0.4):
            with cluster() as (_, leader, follower, other), cpu_quota(leader, stopped):
                with writing(follower):
                    self.below(8, "new leader, s",
                               seconds_until(lambda: nodes.leader_of([follower, other]), "elected"))
                self.below(0.3, "share of pauses", share_of_pauses(follower))

    def test_a_joiner_on_a_slow_link(self):
        with cluster("--max-memory", "128MiB") as (group, leader, follower, _):
            value = "x" * (2 << 20)
            for key in range(5):
                leader.ask("SET", key, value)
            for place in NETWORK.places[:3]:
                NETWORK.path(place, NETWORK.places[3], rate=2e6)
            with repeating(lambda: leader.ask("SET", 0, value)), writing(follower) as durations:
                joiner = fourth(group, "--non-voting")
                nodes.wait_until(
                    lambda: "slower than the writes" in joiner.status().get("waiting_for", ""),
                    "the joiner is told")
            self.below(1.2, "longest write, s", max(durations))
            NETWORK.heal()
            leased(joiner)

    def test_a_value_that_is_lost_behind_a_relay(self):
        with cluster() as (_, leader, far, relay):
            NETWORK.pair(leader.place, far.place, lost=1)
            for source, target in ((leader, far), (far, leader)):
                wait_for_write(far)
                leased(far)
                NETWORK.path(relay.place, target.place, damaged=100)
                began = time.monotonic()
                source.ask("SET", source.name, os.urandom(4 << 20))
                self.assertEqual(far.ask("STRLEN", source.name), 4 << 20)
                self.below(3, "written and read, s", time.monotonic() - began)
                target.wait_logged("bad record mac")

    def test_a_planned_stop_beside_a_dead_member(self):
        with cluster() as (group, leader, follower, _):
            dead = leased(fourth(group, "--non-voting"))
            dead.pause()
            nodes.wait_until(lambda: member(follower, dead)["state"] == "silent", "it is missed")
            with writing(follower) as durations:
                nodes.wait_until(lambda: len(durations) > 100, "some writes")
                leader.kill(signal.SIGTERM)
            self.below(0.15, "longest write, s", max(durations))

    def test_a_crash_loop(self):
        with cluster() as (group, leader, _, _):
            crasher = leased(fourth(group, "--non-voting"))
            with writing(leader) as durations:
                for _ in range(10):
                    NETWORK.mute(crasher.place)  # so that no crash notice arrives
                    crasher.kill()
                    nodes.wait_until(lambda: member(leader, crasher)["state"] == "silent", "missed")
                    NETWORK.heal()
                    crasher.start().wait_ok()
                    time.sleep(0.2)
            self.below(5, "pauses in ten crashes", sum(duration > 0.15 for duration in durations))

    def test_a_deaf_leader(self):
        with cluster() as (_, leader, follower, _):
            paths_to(leader, closed=leader.peer_port)
            self.below(0.9, "write pause, s", wait_for_write(follower))

    def test_votes_are_not_relayed(self):
        """The limit that docs/concepts/failure-modes.md states, and its end when a path is back."""
        with cluster(size=5) as (_, leader, hub, *spokes):
            NETWORK.isolate(hub.place)
            leader.ask("SET", "k", "v")
            for one, other in zip(spokes, spokes[1:] + spokes[:1]):
                NETWORK.pair(one.place, other.place, lost=1)
            leader.kill()
            for node in spokes:
                NETWORK.pair(hub.place, node.place)
            nodes.wait_until(lambda: spokes[0].status()["state"] == "no-quorum", "no leader")
            NETWORK.pair(spokes[0].place, spokes[1].place)
            wait_for_write(hub)
            self.assertEqual(hub.ask("GET", "k"), b"v")


if __name__ == "__main__":
    NETWORK = netns.network_or_skip(5, seed=1)
    try:
        unittest.main()
    finally:
        NETWORK.close()
