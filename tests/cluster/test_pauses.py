"""Nodes in virtual machines whose clocks stand still (guests.py). Each node has a network
namespace."""

import contextlib
import json
import threading
import unittest
import unittest.mock

import guests
import netns
import nodes
import resp
from guests import ASKS, HOST_FAILS, has_lease, wait_for_leases, write_until_acknowledged

KVM = {"host_clock": "KVM virtual PTP"}
VMCLOCK = {"vmclock": True, "source": "tsc"}
network = None


class GuestTest(guests.Case):
    def setUp(self):
        super().setUp()
        self.addCleanup(network.heal)

    def add(self, number, voters, flags):
        join = [f"{place.peer_host}:7379" for place in network.places[:voters]]
        return self.nodes.add_in(network.places[number], f"n{number + 1}", join, flags)

    def start(self, flags=(), voters=3, standbys=0, slew_percent=0, **platform):
        cluster = []
        for number in range(voters + standbys):
            role = ("--non-voting",) if number >= voters else ()
            guest = self.guest(**platform)
            guest.set("clocks", guests.HOST_SLEW_PERCENT, slew_percent)
            cluster.append(guest.start(self.add(number, voters, (*flags, *role))))
        return [node.wait_ok() for node in cluster]


class StaleReads(GuestTest):
    def prepare(self, cluster):
        """Returns the leader and the other nodes, once all have the old value, and the guarded ones
        a lease."""
        write_until_acknowledged(cluster[0], "old")
        wait_for_leases([node for node in cluster if ASKS not in node.status()["clock_guard"]])
        leader = nodes.leader_of(cluster)
        return leader, [node for node in cluster if node is not leader]

    def is_stale_after_a_pause(self, cluster, pauses_leader):
        leader, others = self.prepare(cluster)
        node, other = (leader, others[0]) if pauses_leader else (others[0], leader)
        with node.connect() as client:
            with node.guest.paused(node):
                network.isolate(node.place)
                if pauses_leader:
                    other = nodes.leader_of(others)
                write_until_acknowledged(other, "new")
                client.send_all([("GET", "key"), ("MGET", "key", "other")])
            nodes.wait_until(lambda: not has_lease(node), "the old lease ends")
            network.heal()
            values = []
            for _ in range(2):
                with contextlib.suppress(resp.NotApplied):
                    values.append(client.reply())
        return b"old" in values or [b"old", None] in values

    def is_standby_leased_by_a_deposed_leader(self, cluster):
        leader, (one, other, standby) = self.prepare(cluster)
        with leader.guest.paused(leader):
            for voter in (one, other):
                network.pair(voter.place, leader.place, lost=1)
                network.pair(voter.place, standby.place, lost=1)
            write_until_acknowledged(nodes.leader_of([one, other]), "new")
        seen = []

        def has_ended():
            seen.append(has_lease(standby))
            return not has_lease(leader)
        nodes.wait_until(has_ended, "the old leader's lease ends")
        network.heal()
        return any(seen)

    def assert_never_stale(self, cluster):
        self.assertFalse(self.is_stale_after_a_pause(cluster, pauses_leader=False))
        self.assertFalse(self.is_stale_after_a_pause(cluster, pauses_leader=True))
        self.assertFalse(self.is_standby_leased_by_a_deposed_leader(cluster))
        self.assertIn("was paused or migrated", "".join(node.log() for node in cluster))
        self.assertNotIn(ASKS, cluster[0].log())

    def test_without_a_device_or_a_setting_no_read_is_stale(self):
        cluster = self.start(vmclock=True)
        self.assertFalse(self.is_stale_after_a_pause(cluster, pauses_leader=False))
        self.assertFalse(self.is_stale_after_a_pause(cluster, pauses_leader=True))
        self.assertEqual([node.status()["reads_local"] for node in cluster], [0, 0, 0])

    def test_a_cluster_that_grows_to_other_machines_gives_no_stale_read(self):
        cluster = [self.guest().start(self.add(0, 1, ())).wait_ok()]
        wait_for_leases(cluster)
        for number in (1, 2):
            cluster.append(self.guest().start(self.add(number, 1, ())).wait_ok())
        nodes.wait_until(lambda: cluster[0].status()["voters"] == 3, "all vote")
        self.assertFalse(self.is_stale_after_a_pause(cluster, pauses_leader=True))

    def test_vmclock_is_used_by_default(self):
        cluster = self.start(standbys=1, **VMCLOCK)
        self.assertEqual(cluster[0].status()["clock_guard"], "/dev/vmclock0")
        self.assert_never_stale(cluster)

    def test_the_hosts_clock_is_used_by_default_and_shows_a_pause_although_it_slews(self):
        cluster = self.start(standbys=1, slew_percent=8, **KVM)
        self.assertEqual(cluster[0].status()["clock_guard"], "/dev/ptp_kvm")
        self.prepare(cluster)
        nodes.wait_until(lambda: cluster[0].status()["uptime_ms"] > 1000, "many checks have run")
        self.assertNotIn("paused or migrated", cluster[0].log())
        self.assert_never_stale(cluster)

    def test_these_pauses_cause_stale_reads_if_the_operator_has_ruled_them_out(self):
        cluster = self.start(("--clock-device", "none"), standbys=1, vmclock=True)
        nodes.wait_until(lambda: self.is_stale_after_a_pause(cluster, pauses_leader=False),
                         "a read is stale")
        nodes.wait_until(lambda: self.is_standby_leased_by_a_deposed_leader(cluster),
                         "a standby has a stale lease")

    def test_the_leader_names_a_member_whose_clock_stood_still(self):
        cluster = self.start(("--clock-device", "none"))
        self.assertEqual([node.status()["clock_stalls"] for node in cluster], [0, 0, 0])
        for pauses_leader in (False, True):
            leader, others = self.prepare(cluster)
            node = leader if pauses_leader else others[0]
            with node.guest.paused(node):
                witness = nodes.leader_of([each for each in cluster if each is not node])
                write_until_acknowledged(witness, "new")
            witness.wait_logged(rf"the clock of {node.name} stood still for about \d+ ms, by this")
        password_file = str(self.nodes.directory / "password-file")
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, RAM_PASSWORD_FILE=password_file):
            address = f"{witness.place.client_host}:6379"
            self.assertRegex(nodes.run("status", address)[1],
                             r"\nclock +device: none; .*; a member's clock stood still \d+ time")
            status = json.loads(nodes.run("status", address, "--json")[1])["status"]
        self.assertRegex(status["clock_guard"], "^none; --clock-device none says")
        self.assertNotIn(ASKS, witness.log())


class BadDevices(GuestTest):
    def test_flapping_devices_do_not_make_writes_wait_for_a_dead_member(self):
        cluster = self.start(**VMCLOCK)
        wait_for_leases(cluster)
        leader = nodes.leader_of(cluster)
        dead = next(node for node in cluster if node is not leader)
        is_over = threading.Event()

        def flap():
            while not is_over.wait(0.002):
                for node in cluster:
                    node.guest.migrate()
        flapper = threading.Thread(target=flap)
        flapper.start()
        self.addCleanup(flapper.join)
        self.addCleanup(is_over.set)
        leader.wait_logged("was paused or migrated")
        network.isolate(dead.place)
        write_until_acknowledged(leader, "value")
        leader.wait_logged("is unreliable")
        self.assertEqual(leader.ask("GET", "key"), b"value")

    def test_a_leader_whose_device_fails_hands_over(self):
        cluster = self.start(**KVM)
        old = nodes.leader_of(cluster)
        others = [node for node in cluster if node is not old]
        old.guest.set("clocks", HOST_FAILS, 1)
        old.wait_logged("the clock device /dev/ptp_kvm is unreliable")
        nodes.wait_until(lambda: all(map(has_lease, others)) and old.status()["role"] != "leader",
                         "the others have leases under a new leader")
        write_until_acknowledged(others[0], "value")
        self.assertEqual(old.ask("GET", "key"), b"value")
        status = old.status()
        self.assertEqual(status["lease_reason"], "clock")
        self.assertIn("/dev/ptp_kvm is unreliable", status["clock_guard"])

    def test_a_failed_device_does_not_prevent_a_transfer(self):
        cluster = self.start(**KVM)
        for node in cluster:
            node.guest.set("clocks", HOST_FAILS, 1)
        for node in cluster:
            node.wait_logged("is unreliable")
        password_file = str(self.nodes.directory / "password-file")
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, RAM_PASSWORD_FILE=password_file):
            code, _, error = nodes.run("transfer", f"{cluster[0].place.client_host}:6379")
        self.assertEqual(code, 0, error)

    def test_a_node_does_not_start_without_the_device_that_it_was_given(self):
        guest = self.guest(**KVM)

        def refusal(device):
            with guest.entered():
                code, _, error = nodes.run("serve", "--clock-device", device)
            self.assertNotEqual(code, 0)
            return error
        self.assertIn('cannot open "/dev/ptp7" (No such file', refusal("/dev/ptp7"))
        self.assertIn("give auto, none, or the path", refusal("off"))
        self.assertIn("is not a vmclock device", refusal("/dev/zero"))
        guest.set("clocks", HOST_FAILS, 1)
        self.assertIn("cannot read the host's clock", refusal("/dev/ptp_kvm"))
        guest.write("sys/dev/char/0:0/clock_name", b"hyperv\n")
        self.assertIn('is the clock "hyperv"', refusal("/dev/ptp_kvm"))

    def test_the_environment_and_the_file_name_a_device_too(self):
        page = self.guest(vmclock=True).root / "dev/vmclock0"
        config = self.nodes.directory / "ram.toml"
        config.write_text(f'clock-device = "{page}"\n')
        (from_file,) = self.nodes.cluster(1, ("--config", str(config)))
        with unittest.mock.patch.dict(nodes.ENVIRONMENT, RAM_CLOCK_DEVICE=str(page)):
            (from_environment,) = self.nodes.cluster(1)
        for node in (from_file, from_environment):
            self.assertEqual(node.status()["clock_guard"], str(page))


if __name__ == "__main__":
    network = netns.network_or_skip(4, seed=1)
    with contextlib.closing(network):
        unittest.main()
