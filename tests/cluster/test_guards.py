"""Which nodes hold read leases with default settings, and what the others say and advise
(docs/operating/virtual-machines.md). test_pauses.py pauses them."""

import re
import shutil
import signal
import unittest

import guests
import nodes
from guests import ARM64, ASKS, BOOT_ID, X86_GUEST, X86_METAL, has_lease, wait_for_leases
from shards import address_of

KVM, VMWARE = "KVM virtual PTP", "ptp_vmw"
AZURE = {"vendor": "Microsoft Corporation", "product": "Virtual Machine"}
GOOGLE = {"vendor": "Google", "product": "Google Compute Engine"}
METAL = {"cpu": X86_METAL, "vendor": "Dell Inc.", "product": "PowerEdge R650"}
GUARDED = [
    (METAL, "none; not needed on bare metal"),
    ({"vendor": "Amazon EC2"}, "none; not needed on Amazon EC2"),
    ({"vendor": "Amazon EC2", "cpu": ARM64, "vmclock": True}, "/dev/vmclock0"),
    ({"vmclock": True, "source": "tsc"}, "/dev/vmclock0"),
    ({"vmclock": True, "source": "tsc", "host_clock": KVM}, "/dev/vmclock0"),
    ({"vmclock": True, "host_clock": KVM}, "/dev/ptp_kvm and /dev/vmclock0"),
    ({**GOOGLE, "host_clock": KVM}, "/dev/ptp_kvm"),
    ({"vendor": "VMware, Inc.", "host_clock": VMWARE, "files": {"dev/ptp3": ""}}, "/dev/ptp3"),
]
UNGUARDED = [
    ({}, "modprobe ptp_kvm"),
    ({"vmclock": True}, "modprobe ptp_kvm"),
    ({"vmclock": True, "source": "tsc-early"}, "modprobe ptp_kvm"),
    (GOOGLE, "modprobe ptp_kvm"),
    ({"vendor": "Xen", "product": "HVM domU"}, "--clock-device none"),
    ({"vendor": "VMware, Inc."}, "Precision Clock"),
    ({**AZURE, "host_clock": "hyperv"}, "Azure and Hyper-V have no device"),
    # Missing evidence is no bare metal.
    ({"cpu": ARM64, "vendor": "Hetzner", "product": "vServer"}, "is bare metal, or"),
    ({**METAL, "cpu": ""}, "is bare metal, or"),
    ({**METAL, "cpu": X86_GUEST.partition(" hypervisor")[0]}, "is bare metal, or"),
    ({**METAL, "vendor": "QEMU"}, "modprobe ptp_kvm"),
    ({**METAL, **AZURE}, "Azure and Hyper-V have no device"),
    ({**METAL, "files": {"sys/class/dmi/id/chassis_vendor": "QEMU\n"}}, "modprobe ptp_kvm"),
    ({**METAL, "files": {"sys/hypervisor/type": "xen\n"}}, "modprobe ptp_kvm"),
]


def status_rows(node):
    code, output, error = nodes.run("status", address_of(node))
    assert code == 0, output + error
    return output


class Platforms(guests.Case):
    def alone_on(self, platform, flags=()):
        """Without a boot id, so that one kernel is no guard."""
        guest = self.guest(**platform)
        guest.write(BOOT_ID, b"")
        return self.cluster_on([guest], flags)[0]

    def test_these_are_guarded(self):
        for platform, guard in GUARDED:
            with self.subTest(platform):
                node = self.alone_on(platform)
                wait_for_leases([node])
                self.assertEqual(node.status()["clock_guard"], guard)
                node.kill()

    def test_these_ask_and_name_their_cure(self):
        for platform, cure in UNGUARDED:
            with self.subTest(platform):
                node = self.alone_on(platform)
                self.assertIsNone(node.ask("GET", "key"))
                status = node.status()
                self.assertEqual([status[name] for name in ("lease", "lease_reason", "health")],
                                 [0, "clock", "ok"])
                self.assertEqual((status["reads_local"], status["reads_asked"] > 0), (0, True))
                self.assertRegex(status["clock_guard"], f"^none found, so {ASKS}.*{cure}")
                node.kill()

    def test_the_machine_of_the_unguarded_suites_is_unguarded(self):
        guest = self.guest()
        shutil.rmtree(guest.root)
        self.assertEqual(self.cluster_on([guest])[0].status()["lease_reason"], "clock")

    def test_vmclock_guards_only_while_the_clock_source_is_tsc(self):
        node = self.alone_on({"vmclock": True, "source": "tsc"})
        wait_for_leases([node])
        node.guest.write(guests.CLOCK_SOURCE, b"kvm-clock\n")
        node.wait_logged(f"{ASKS}.*modprobe ptp_kvm")
        self.assertFalse(has_lease(node))
        node.guest.write(guests.CLOCK_SOURCE, b"tsc\n")
        node.wait_logged("reads are local again")

    def test_nothing_is_logged_if_the_user_has_chosen_to_ask(self):
        chosen = [self.alone_on({}, flags)
                  for flags in (("--reads", "quorum"), ("--leases", "off"), ("--no-read-lease",))]
        self.alone_on({}).wait_logged(ASKS)
        for node in chosen:
            self.assertNotIn(ASKS, node.log())


class Cures(guests.Case):
    def restart(self, node, *flags):
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        node.guest.start(node.told(*flags)).wait_ok()

    def test_each_cure_of_the_log_line_makes_reads_local(self):
        first, second, third = cluster = self.cluster_on([self.guest() for _ in range(3)])
        for node in cluster:
            node.wait_logged(ASKS)
            self.assertEqual(node.status()["health"], "ok")
        (line,) = re.findall(f"{ASKS}.*", first.log())
        self.assertIn(line.partition("because ")[2], " ".join(status_rows(first).split()))
        self.assertRegex(status_rows(first), r"\nreads +through the leader, because this node can")

        self.restart(first, *re.search(r"(--clock-device) (\w+)", line).groups())
        wait_for_leases([first])
        self.assertEqual(first.status()["role"], "leader")

        # The driver is loaded, but its device is not readable yet.
        self.assertIn("`modprobe ptp_kvm`", line)
        second.guest.add_host_clock(device=None)
        self.restart(second)
        self.assertIn("let this process read /dev/ptp3", second.status()["clock_guard"])
        second.guest.add_host_clock(device="ptp3")
        self.restart(second)

        third.guest.add_host_clock(device=re.search(r"read /dev/(\w+)", line)[1])
        self.restart(third)
        wait_for_leases(cluster)

    def test_a_guarded_standby_names_its_unguarded_leader(self):
        voters = self.cluster_on([self.guest(), self.guest()])
        standby = self.nodes.add("app", *nodes.free_ports(2), [voters[0].peer], ("--non-voting",))
        self.guest(**METAL).start(standby).wait_ok()
        standby.wait_logged(f"{ASKS}, because the leader cannot rely on its clock")
        self.assertRegex(status_rows(standby), r"\nreads +through the leader, because the leader")
        self.assertIn("--clock-device none", status_rows(nodes.leader_of(voters)))
        self.assertEqual(standby.status()["health"], "ok")


class OneKernel(guests.Case):
    def test_a_cluster_asks_only_while_it_has_a_member_elsewhere(self):
        cluster = self.cluster_on([self.guest()] * 3)
        wait_for_leases(cluster)
        self.assertEqual(cluster[0].status()["clock_guard"],
                         "none; not needed while all members share this machine")
        guests.let_run(cluster[0], 1200)
        self.assertNotIn(ASKS, cluster[0].log())

        other = self.nodes.add("other", *nodes.free_ports(2), [cluster[0].peer], ("--non-voting",))
        self.guest().start(other).wait_ok()
        for node in cluster:
            node.wait_logged(f"{ASKS}.* but other runs elsewhere")
            self.assertEqual((has_lease(node), node.status()["health"]), (False, "ok"))
        self.assertEqual(other.kill(signal.SIGTERM), 0)
        wait_for_leases(cluster)
        self.assertNotIn("hands over", "".join(node.log() for node in cluster))

    def test_clones_of_a_memory_snapshot_are_not_one_kernel(self):
        clones = [self.guest(files={BOOT_ID: "the same\n"}) for _ in range(3)]
        for number, clone in enumerate(clones):
            clone.miss(number * 1_000_000_000)
        cluster = self.cluster_on(clones)
        nodes.leader_of(cluster).wait_logged(ASKS)
        for node in cluster:
            node.wait_logged(ASKS)
            node.ask("GET", "key")
            self.assertEqual(node.status()["reads_local"], 0)


class MixedClusters(guests.Case):
    def transfer(self, cluster, node):
        code, output, error = nodes.run("transfer", "--to", node.name, address_of(cluster[0]))
        self.assertEqual(code, 0, error)
        return output + error

    def test_the_guarded_voter_leads_and_health_stays_ok(self):
        *_, guarded = cluster = self.cluster_on([self.guest(), self.guest(), self.guest(**METAL)])
        wait_for_leases([guarded])

        def stays(*_):
            wait_for_leases([guarded])
            term = guarded.status()["term"]
            guests.let_run(guarded, 5000)  # a voter without a lease is reported after 4 s
            self.assertEqual((guarded.status()["role"], guarded.status()["term"]), ("leader", term))
            self.assertEqual([node.status()["health"] for node in cluster], ["ok"] * 3)
        nodes.without_election(cluster, stays)

    def test_a_transfer_to_an_unguarded_voter_warns_that_it_may_yield(self):
        unguarded, *guarded = cluster = self.cluster_on(
            [self.guest(), self.guest(**METAL), self.guest(**METAL)])
        wait_for_leases(guarded)
        old = nodes.leader_of(cluster)
        (other,) = [node for node in guarded if node is not old]
        nodes.wait_until(lambda: sum(member["lease"] for member in unguarded.members()) == 2,
                         "the leader has reported both leases")
        self.assertIn("may hand leadership on", self.transfer(cluster, unguarded))
        unguarded.wait_logged(f"can grant no read leases, and hands over to {other.name}")
        wait_for_leases(guarded)
        self.assertNotIn("may hand", self.transfer(cluster, old))

    def test_a_plain_transfer_restores_local_reads(self):
        unguarded, _, guarded = cluster = self.cluster_on(
            [self.guest(), self.guest(), self.guest(**METAL)])
        wait_for_leases([guarded])
        self.transfer(cluster, unguarded)
        guarded.wait_logged(f"{ASKS}, because the leader")
        self.assertEqual(nodes.run("transfer", address_of(unguarded))[0], 0)
        wait_for_leases([guarded])


if __name__ == "__main__":
    unittest.main()
