"""Two nodes side by side and a third far away, with --no-read-lease and --avoid-leading: real
processes in network namespaces. The simulator's DistantNode plays cover the rules in detail."""

import os
import random
import signal
import sys
import time
import unittest

import clients
import contention
import history
import netns
import nodes
import rolling
import shards

NETWORK = None
ROUND_TRIP_MS = 60
FAR_OPTIONS = ("--no-read-lease", "--avoid-leading")


class MultiRecorder(rolling.PacedRecorder):
    """Reads its pairs, and half of its other keys, in a MULTI."""

    def _multi(self, client, *keys):
        begun = time.monotonic_ns()
        values = client.call_all([("MULTI",), *(("GET", key) for key in keys), ("EXEC",)])[-1]
        ended = time.monotonic_ns()
        self._history.note([history.get_line(key, begun, ended, value)
                            for key, value in zip(keys, values)], known=True)
        return values

    def _read(self, client, key):
        if self._random.random() < 0.5:
            self._multi(client, key)
        else:
            super()._read(client, key)

    def _read_pair(self, client, key):
        values = self._multi(client, f"{key}a", f"{key}b")
        if values[0] != values[1]:
            self._history.torn.append((key, values))


class DistantNode(clients.Checks, unittest.TestCase):
    def start(self, far_options=FAR_OPTIONS):
        """Returns the near nodes, and then the far one."""
        self.all_nodes = self.enterContext(nodes.Nodes())
        join = [f"{place.peer_host}:7379" for place in NETWORK.places]
        cluster = [self.all_nodes.add_in(place, f"n{place.number}", join)
                   for place in NETWORK.places]
        cluster[2].told(*far_options)
        for node in cluster:
            node.start()
        for node in cluster:
            node.wait_ok()
        return cluster

    def ram(self, node, *words):
        return nodes.run(*words, f"{node.place.client_host}:{node.client_port}",
                         "--password-file", str(self.all_nodes.directory / "password-file"))

    def check_writes_need_no_far_node(self, cluster):
        """A write that waited for the far node would be there when its reply arrives."""
        *near, far = cluster
        nodes.leader_of(near)
        with far.connect() as stale:
            stale.call("RAM.READS", "stale")
            for node in near:
                with node.connect() as client:
                    nodes.wait_until(
                        lambda: client.call("INCR", "n") > int(stale.call("GET", "n") or 0),
                        f"a write at {node.name} is acknowledged before it is at the far node")
        self.assertEqual(nodes.leader_of(near).status()["delayed_by"], "")
        self.assertEqual(far.status()["lease"], 0)

    def test_the_status_names_the_option_and_following_it_helps(self):
        *near, far = cluster = self.start(far_options=())
        far.ask("RAM.TRANSFER", near[0].name)
        with contention.writing(near, "INCR", "n"):
            said = nodes.wait_until(
                lambda: "--no-read-lease" in (text := self.ram(nodes.leader_of(near), "status")[1])
                and text, "ram status names the option")
        self.assertRegex(said, rf"waited for {far.name} .* takes 6\d ms.* may lack the newest")
        far.kill(signal.SIGTERM)
        far.told(*FAR_OPTIONS).start().wait_ok()
        self.check_writes_need_no_far_node(cluster)
        nodes.wait_until(lambda: "because of --no-read-lease" in self.ram(far, "status")[1],
                         "the far node names its option")
        said = self.ram(nodes.leader_of(near), "status")[1]
        self.assertNotIn(f"waited for {far.name}", said)
        self.assertIn(f"{far.name} avoids leading", said)
        code, _, error = self.ram(near[0], "transfer", "--to", far.name)
        self.assertEqual((code, "--avoid-leading" in error), (1, True), error)

    def test_reads_and_ephemeral_keys_under_steady_writes(self):
        *near, far = cluster = self.start()
        nodes.leader_of(near)

        def scenario(_leader, follower):
            with far.connect() as owner, follower.connect() as reader:
                owner.call("RAM.OWN", "lock", "far")
                nodes.wait_until(lambda: follower.status()["lease"], "a near lease")
                before = follower.status()
                until = time.monotonic() + 6  # longer than the owner timeout
                with contention.writing(near, "INCR", "other"):
                    while time.monotonic() < until:
                        self.assertEqual(reader.call_all([("MULTI",), ("GET", "lock"), ("EXEC",)]),
                                         [b"OK", b"QUEUED", [b"far"]])
                        self.assertEqual(owner.call("GET", "lock"), b"far")
                after = follower.status()
            # A lease can lapse on a busy machine. With the store's barrier, most reads would wait.
            waits = sum(after[name] - before[name] for name in ("reads_waited", "reads_asked"))
            self.assertLess(waits, 10)

        nodes.without_election(near, scenario, or_stall=True)
        self.check_writes_need_no_far_node(cluster)

    def test_histories_with_kills_and_pauses_are_linearizable(self):
        seed = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))
        print(f"replay: RAM_SEED={seed}", file=sys.stderr)
        *near, far = cluster = self.start()
        load = rolling.PacedLoad([], seed)
        load.recorders = [MultiRecorder(number, node, load.history, seed + number)
                          for number, node in enumerate(cluster * 3, start=1)]
        load.start()
        for victim in (lambda: nodes.leader_of(near), lambda: far,
                       lambda: near[near[0] is nodes.leader_of(near)]):
            load.wait_for_more(400)
            node = victim()
            node.pause()
            load.wait_for_more()
            node.resume()
            load.wait_for_more()
            node = victim().wait_ok()
            node.kill()
            load.wait_for_more()
            node.start().wait_ok()
            nodes.wait_until(lambda: nodes.leader_of(near).status().get("failures_survived"),
                             "a near node leads three voters")
        load.stop()
        self.check_copies_equal(cluster)
        self.check_nothing_lost(cluster, load)
        self.check_history(load, self.all_nodes.directory)


class AvoidingShards(shards.Deployment):
    """Only the last node of each shard is willing to lead."""

    def add(self, name, client_port, peer_port, join, flags):
        return super().add(name, client_port, peer_port, join,
                           flags if name.endswith("3") else [*flags, *FAR_OPTIONS])


class Split(unittest.TestCase):
    def test_the_options_hold_in_a_new_shard(self):
        deployment = self.enterContext(AvoidingShards()).start("a", "b")
        for name in ("a", "b"):
            *avoiding, willing = deployment[name]
            nodes.leader_of([willing])
            for node in avoiding:
                nodes.wait_until(lambda: node.status()["lease_reason"] == "not-asked",
                                 f"{node.name} takes no lease")


if __name__ == "__main__":
    NETWORK = netns.network_or_skip(3, seed=1)
    try:
        for near_place in NETWORK.places[:2]:
            NETWORK.pair(near_place, NETWORK.places[2], delay=f"{ROUND_TRIP_MS / 2},0")
        unittest.main(verbosity=2)
    finally:
        NETWORK.close()
