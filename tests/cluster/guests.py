"""Virtual machines for nodes. Files and virtual_machine.cc stand in for the hypervisor: each guest
has its own boot id, clock, /sys and devices."""

import contextlib
import os
import struct
import time
import unittest
import unittest.mock
import uuid

import nodes
import resp

ASKS = "reads ask the leader"
MISSED_NS, HOST_SLEW_PERCENT, HOST_FAILS = 0, 8, 16  # offsets in the file `clocks`
MARKER = 16  # in vmclock's page
CLOCK_SOURCE = "sys/devices/system/clocksource/clocksource0/current_clocksource"
BOOT_ID = "proc/sys/kernel/random/boot_id"
X86_GUEST = "processor\t: 0\nflags\t\t: fpu vme hypervisor lahf_lm\nbugs\t\t:\n"
X86_METAL = X86_GUEST.replace("hypervisor", "vmx")
ARM64 = "processor\t: 0\nFeatures\t: fp asimd evtstrm\n"


class Guest:
    """By default, a KVM guest without a device. `host_clock` is the name of a PTP clock."""

    def __init__(self, root, *, vmclock=False, host_clock=None, source="kvm-clock", cpu=X86_GUEST,
                 vendor="QEMU", product="Standard PC", files=()):
        self.root = root
        self.missed_ns = self.migrations = 0
        self.write("clocks", bytes(24))
        for path, text in {BOOT_ID: f"{uuid.uuid4()}\n", CLOCK_SOURCE: f"{source}\n",
                           "sys/class/dmi/id/sys_vendor": f"{vendor}\n",
                           "sys/class/dmi/id/product_name": f"{product}\n",
                           "proc/cpuinfo": cpu, **dict(files)}.items():
            self.write(path, text.encode())
        if vmclock:
            self.write("dev/vmclock0", b"VCLK".ljust(4096, b"\0"))
        if host_clock:
            self.add_host_clock(host_clock)

    def add_host_clock(self, name="KVM virtual PTP", device="ptp_kvm"):
        for path in ("sys/dev/char/0:0/clock_name", "sys/class/ptp/ptp3/clock_name"):
            self.write(path, f"{name}\n".encode())
        if device:
            self.write(f"dev/{device}", b"")

    def write(self, path, data):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_bytes(data)

    def set(self, path, offset, number):
        with open(self.root / path, "r+b", buffering=0) as file:
            os.pwrite(file.fileno(), struct.pack("q", number), offset)

    def migrate(self):
        self.migrations += 1
        if (self.root / "dev/vmclock0").exists():
            self.set("dev/vmclock0", MARKER, self.migrations)

    def miss(self, nanoseconds):
        """Sets the guest's clocks back."""
        self.missed_ns += nanoseconds
        self.set("clocks", MISSED_NS, self.missed_ns)

    def entered(self):
        return unittest.mock.patch.dict(nodes.ENVIRONMENT, {
            "LD_PRELOAD": os.environ["RAM_VIRTUAL_MACHINE"], "GUEST_ROOT": str(self.root),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"})

    def start(self, node):
        node.guest = self
        with self.entered():
            return node.start()

    @contextlib.contextmanager
    def paused(self, *residents):
        for node in residents:
            node.pause()
        since = time.monotonic_ns()
        try:
            yield
        finally:
            self.migrate()
            self.miss(time.monotonic_ns() - since)
            for node in residents:
                node.resume()


class Case(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def guest(self, **platform):
        return Guest(self.nodes.directory / f"guest-{uuid.uuid4()}", **platform)

    def cluster_on(self, guests, flags=()):
        """Starts a node in each guest, on loopback."""
        peers = nodes.free_ports(len(guests))
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [guest.start(self.nodes.add(f"n{i}", *nodes.free_ports(1), peer, join, flags))
                   for i, (guest, peer) in enumerate(zip(guests, peers), start=1)]
        return [node.wait_ok() for node in cluster]


def has_lease(node):
    return node.status().get("lease") == 1


def wait_for_leases(cluster):
    nodes.wait_until(lambda: all(map(has_lease, cluster)), "all have leases")


def let_run(node, milliseconds):
    until = node.status()["uptime_ms"] + milliseconds
    nodes.wait_until(lambda: node.status()["uptime_ms"] > until, "the node has run for a while")


def write_until_acknowledged(node, value):
    def is_written():
        with contextlib.suppress(resp.NotApplied, resp.Unknown):
            return node.ask("SET", "key", value)
        return False
    nodes.wait_until(is_written, "a write is acknowledged")
