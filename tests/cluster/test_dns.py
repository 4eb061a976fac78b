"""Nodes that know each other by name, as pods do, while DNS fails or is stale. Each has a network
namespace, because the address from which it connects matters."""

import random
import signal
import subprocess
import sys
import unittest

import netns
import nodes
import shards
import test_names
from test_durable_votes import ask

SERVICE = "all.ram.test"
HOSTS = NETWORK = None  # set at the start


def name_of(number):
    return f"n{number}.ram.test"


def publish(pods):
    """`pods` has the place of each number. The Service's name stands for all of them."""
    HOSTS.write((place.peer_host, name) for number, place in pods.items()
                for name in (name_of(number), SERVICE))


class Pods(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.places = dict(enumerate(NETWORK.places, start=1))

    def pod(self, number, *flags, place=None):
        return self.nodes.add_in(place or self.places[number], f"n{number}",
                                 [f"{name_of(i)}:7379" for i in (1, 2, 3)],
                                 ("--advertise", f"{name_of(number)}:7379", *flags))

    def durable_pod(self, number, place=None):
        return self.pod(number, "--data-dir", str(self.nodes.directory / f"data{number}"),
                        place=place)

    def start(self, pods):
        for pod in pods:
            pod.start()
        return [pod.wait_ok() for pod in pods]

    def wait_says(self, pod, text):
        nodes.wait_until(lambda: text in pod.status().get("waiting_for", ""),
                         f"{pod.name} says {text}")


class WithoutDns(Pods):
    def test_a_follower_gets_its_snapshot_while_no_name_resolves(self):
        publish(self.places)
        cluster = self.start([self.pod(i, "--max-memory", "32MiB") for i in (1, 2, 3)])
        leader = nodes.leader_of(cluster)
        follower = next(pod for pod in cluster if pod is not leader)
        publish({})
        follower.pause()
        for _ in range(100):
            ask(leader, "SET", "key", "x" * 500_000)
        ask(leader, "SET", "key", "last")
        follower.resume()
        follower.wait_logged("caught up with a snapshot")
        self.assertEqual(ask(follower.wait_ok(), "GET", "key"), b"last")

        self.wait_says(leader, f"{name_of(follower.name[1:])}:7379")
        self.wait_says(leader, "cannot resolve")
        leader.wait_logged(f"cannot resolve {name_of(follower.name[1:])}")
        publish(self.places)
        nodes.wait_until(lambda: leader.status()["waiting_for"] == "", "the names resolve again")

    def test_a_stale_answer_does_not_keep_members_apart(self):
        publish(self.places)
        first, second, third = self.start([self.durable_pod(i) for i in (1, 2, 3)])
        # The name of n3 leads to an address that nobody has, and then that of n2 to n3.
        self.assertEqual(third.kill(signal.SIGTERM), 0)
        third = self.durable_pod(3, self.places[4]).start().wait_ok()
        self.assertEqual(second.kill(signal.SIGTERM), 0)
        publish({1: self.places[1], 2: self.places[4], 3: self.places[4]})
        second = self.durable_pod(2, self.places[5]).start().wait_ok()
        first.kill()
        ask(second, "SET", "key", "value")
        self.assertEqual(ask(third, "GET", "key"), b"value")

    def test_a_member_restarts_at_once_without_dns_or_at_a_new_address(self):
        publish(self.places)
        *_, third = self.start([self.durable_pod(i) for i in (1, 2, 3)])
        for place, published in ((3, {}), (4, self.places)):
            publish(published)
            self.assertEqual(third.kill(signal.SIGTERM), 0)
            third = self.durable_pod(3, self.places[place]).start().wait_ok()
            self.assertNotIn("starting without an answer", third.log())

    def test_a_member_that_once_moved_restarts_in_place_without_dns(self):
        publish(self.places)
        first, second, third = self.start([self.durable_pod(i) for i in (1, 2, 3)])
        self.assertEqual(third.kill(signal.SIGTERM), 0)
        third = self.durable_pod(3, self.places[4]).start().wait_ok()
        for peer in (first, second):
            peer.wait_logged(rf"(?s){name_of(3)}:7379 \(control\): down.*"
                             rf"{name_of(3)}:7379 \(control\): up")
        # DNS has never told the others of the new address.
        publish({})
        for stop in (signal.SIGTERM, signal.SIGKILL):
            third.kill(stop)
            ask(first, "SET", "key", stop.name)
            self.assertEqual(ask(third.start().wait_ok(), "GET", "key"), stop.name.encode())

    def test_members_permute_their_addresses_while_dns_is_stale(self):
        publish(self.places)
        pods = dict(enumerate(self.start([self.durable_pod(i) for i in (1, 2, 3)]), start=1))
        chance = random.Random(1)
        for turn in range(6):
            # The name of n1 stays right, so that the others can find somebody.
            for number in (2, 3):
                pods[number].kill()
            for number, place in zip((2, 3), chance.sample((2, 3, 4), 2)):
                pods[number] = self.durable_pod(number, self.places[place]).start()
            for pod in pods.values():
                ask(pod.wait_ok(), "SET", pod.name, turn)
            for pod in pods.values():
                self.assertEqual(ask(pod, "MGET", "n1", "n2", "n3"), [b"%d" % turn] * 3)

    def test_a_listed_name_is_reported_only_while_it_matters(self):
        publish({i: self.places[i] for i in (1, 2)})
        first = self.pod(1).start()
        self.pod(2).start()
        self.wait_says(first, f"cannot resolve {name_of(3)}")
        self.assertIn("cannot resolve", first.status()["health_advice"])
        publish(self.places)
        third = self.pod(3).start().wait_ok()
        # n1 looks up its join list only periodically, so n3 can come and go between two lookups.
        first.wait_logged(f"{name_of(3)}:7379 resolves now")
        self.assertEqual(third.kill(signal.SIGTERM), 0)
        publish({i: self.places[i] for i in (1, 2)})
        first.wait_logged(f"(?s){name_of(3)}:7379 resolves now.*(?<!\\): )cannot resolve n3")
        self.assertNotIn("DNS", first.status()["waiting_for"])


class NewShard(unittest.TestCase):
    def test_a_split_waits_for_the_name_of_a_new_copy(self):
        publish({})
        deployment = self.enterContext(shards.Deployment(1)).start("a")
        [copy] = deployment.add_shard("b", parent="a")
        copy.kill()
        copy.told("--advertise-client", f"{name_of(2)}:{copy.client_port}").start()
        split = ("shard", "split", "b", "--nodes", "1", shards.address_of(deployment["a"][0]))
        code, _, said = nodes.run(*split, "--timeout", "8s")  # tidy: timing: to see it wait
        self.assertEqual(code, 1)
        self.assertRegex(said, f"timed out after 8s: .*cannot resolve {name_of(2)}")
        with subprocess.Popen([nodes.BINARY, *split], stderr=subprocess.PIPE, text=True,
                              stdout=subprocess.DEVNULL, env=nodes.ENVIRONMENT) as command:
            self.assertIn("waiting: ", command.stderr.readline())
            HOSTS.write([("127.0.0.1", name_of(2))])
            self.assertEqual(command.wait(nodes.PATIENCE), 0)


class CheckBeforeBootstrap(Pods):
    def pod(self, number, *flags, place=None):
        return super().pod(number, "--check-before-bootstrap", f"{SERVICE}:7379", *flags)

    def test_listed_pods_that_are_deleted_together_join_the_others(self):
        publish(self.places)
        cluster = self.start([self.pod(i) for i in (1, 2, 3, 4, 5)])
        ask(cluster[0], "SET", "key", "value")
        identity = cluster[0].status()["cluster"]
        for pod in cluster[:3]:
            pod.process.send_signal(signal.SIGTERM)
        for pod in cluster[:3]:
            self.assertEqual(pod.process.wait(nodes.PATIENCE), 0)
        for pod in self.start(cluster[:3]):
            self.assertEqual(pod.status()["cluster"], identity)
            self.assertEqual(ask(pod, "GET", "key"), b"value")

    def test_a_member_that_cannot_answer_prevents_a_bootstrap(self):
        # The member knows no names, so only its handshake shows that it runs.
        member = self.nodes.add_in(self.places[4], "n4", ()).start().wait_ok()
        HOSTS.write([(self.places[4].peer_host, SERVICE)])
        fresh = self.nodes.add_in(self.places[1], "n1", (), (
            "--advertise", f"{name_of(1)}:7379", "--check-before-bootstrap", f"{SERVICE}:7379"))
        fresh.start()
        nodes.wait_until(lambda: fresh.status().get("uptime_ms", 0) > 7000, "its wait is over")
        self.assertEqual(fresh.status()["cluster"], "")
        self.wait_says(fresh, "which may be a member of a cluster")
        publish({1: self.places[1], 4: self.places[4]})
        self.assertEqual(fresh.wait_ok().status()["cluster"], member.status()["cluster"])

    def test_a_name_that_never_resolves_only_delays_the_bootstrap(self):
        HOSTS.write((self.places[i].peer_host, name_of(i)) for i in (1, 2, 3))
        cluster = self.start([self.pod(i) for i in (1, 2, 3)])
        self.assertIn("bootstraps without --check-before-bootstrap",
                      "".join(pod.log() for pod in cluster))


if __name__ == "__main__":
    NETWORK = netns.network_or_skip(5, seed=1)
    try:
        HOSTS = test_names.Hosts()
    except test_names.Unavailable as why:
        print(f"SKIPPED: {why}")
        sys.exit(0)
    unittest.main()
