"""Watches the memory of nodes as the kernel counts it, and prints the peaks."""

import os
import pathlib
import signal

from shell import sh

MIB = 1 << 20
SAMPLE_SECONDS = 0.05


def numbers(path):
    """The fields of a file such as memory.stat. Those of /proc/PID/status are in KiB."""
    with open(path, encoding="ascii") as file:
        rows = [line.split() for line in file]
    return {row[0].rstrip(":"): int(row[1]) for row in rows if row[1:] and row[1].isdigit()}


def folder_of(process):
    path = pathlib.Path(f"/proc/{process}/cgroup").read_text("ascii").strip().removeprefix("0::")
    return pathlib.Path(f"/sys/fs/cgroup{path}")


def pinned(stat):
    """What the kernel cannot drop at once to make room, of a cgroup with this memory.stat."""
    return (stat["anon"] + stat["sock"] + stat["kernel"] - stat["slab_reclaimable"]
            + stat["file_dirty"] + stat["file_writeback"])


def uncache_program():
    """A cgroup pays for the file pages that it reads first, so let the next node read its code."""
    sh("sync /usr/bin/ram; dd if=/usr/bin/ram iflag=nocache count=0")


class Group:
    """The cgroup of a running node."""

    def __init__(self, node):
        self.node = node
        self.process = int(node.show("MainPID"))
        self.folder = folder_of(self.process)
        self.code = numbers(f"/proc/{self.process}/status")["RssFile"] << 10
        self.peak = self.pinned_peak = self.sockets_peak = self.reread = 0
        self.left_least = float("inf")
        self.refaults_before = None

    def number(self, name):
        """None stands for `max`."""
        text = (self.folder / name).read_text("ascii").strip()
        return None if text == "max" else int(text)

    def stat(self):
        return numbers(self.folder / "memory.stat")

    def needs(self):
        return pinned(self.stat()) + self.code

    def require_resident_code(self):
        """For a node without a disk, whose only files are its program and libraries."""
        self.refaults_before = self.stat()["workingset_refault_file"]

    def sample(self):
        assert os.path.exists(f"/proc/{self.process}/exe"), (
            f"{self.node.name} has ended:\n{sh('dmesg | tail -n 3')}")
        stat, limit = self.stat(), self.number("memory.max")
        self.peak = self.number("memory.peak")
        self.pinned_peak = max(self.pinned_peak, pinned(stat))
        self.sockets_peak = max(self.sockets_peak, stat["sock"])
        left = limit - pinned(stat) if limit else numbers("/proc/meminfo")["MemAvailable"] << 10
        self.left_least = min(self.left_least, left)
        assert left >= self.code, (
            f"{self.node.name} has no room left for its {self.code // MIB} MiB of code: {stat}")
        if self.refaults_before is not None:
            self.reread = (stat["workingset_refault_file"] - self.refaults_before) * 4096
            assert self.reread < MIB, f"the kernel has evicted the code of {self.node.name}"

    def __str__(self):
        return (f"peak of {self.node.name}: {self.peak // MIB} MiB; {self.pinned_peak // MIB} not "
                f"reclaimable, {self.sockets_peak // MIB} in sockets; "
                f"{self.left_least // MIB} left for {self.code // MIB} of code")


class Watch:
    """Samples the nodes during a `with` block. It runs in a signal handler, so that a failure also
    interrupts a client that waits for a frozen node."""

    def __init__(self, *nodes):
        self.groups = [Group(node) for node in nodes]

    def sample(self, *_):
        for group in self.groups:
            group.sample()
        signal.setitimer(signal.ITIMER_REAL, SAMPLE_SECONDS)

    def __enter__(self):
        signal.signal(signal.SIGALRM, self.sample)
        self.sample()
        return self.groups

    def __exit__(self, failure, *_):
        signal.signal(signal.SIGALRM, signal.SIG_IGN)
        try:
            if not failure:
                self.sample()
        finally:
            print(*self.groups, sep="\n")
            if failure:  # a node that thrashes would slow the next case
                sh("systemctl kill --signal KILL 'ram*.service'; systemctl stop 'ram*.service'")
