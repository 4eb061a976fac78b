"""The unit's sandbox and a container let a node open the devices of virtual-machines.md.

The emulator has no such device. A file stands in for the page of vmclock, and device nodes of the
right classes show what the sandbox permits.
"""

import contextlib
import pathlib
import struct

import compose
import units
from shell import expect, sh

VMCLOCK = pathlib.Path("/dev/vmclock0")
HOST_CLOCK = pathlib.Path("/dev/ptp_kvm")
PAGE = struct.pack("<4sIH", b"VCLK", 4096, 1).ljust(4096, b"\0")
DROP_INS = pathlib.Path("/run/systemd/system/ram@n1.service.d")


@contextlib.contextmanager
def stand_ins():
    try:
        yield
    finally:
        units.stop_all()
        sh(f"rm -rf {VMCLOCK} {HOST_CLOCK} /dev/ptp0 {DROP_INS}; systemctl daemon-reload")


def make_misc_device(mode):
    """Any user can open this misc device, if its file and the sandbox allow it."""
    sh(f"modprobe fuse; rm -f {VMCLOCK}; mknod --mode {mode} {VMCLOCK} c 10 229")


def guard_of(node):
    units.systemctl("restart", node)
    return node.connect().status("clock_guard")


def opening(node, device):
    """What a process in the unit's sandbox gets when it opens the device: "opened", or an error."""
    DROP_INS.mkdir(parents=True, exist_ok=True)
    (DROP_INS / "open.conf").write_text(
        f"[Service]\nExecStartPre=/bin/sh -c '(: <{device} && echo opened) >/run/ram/n1/said 2>&1;"
        " true'\n", "ascii")
    sh("systemctl daemon-reload")
    units.systemctl("restart", node)
    return sh("cat /run/ram/n1/said").rpartition(": ")[2]


def in_the_unit():
    units.use_package()
    node = units.Node(1)
    with stand_ins():
        began = sh("date +%s.%6N")
        assert "share this machine" in guard_of(node)
        complaints = sh(f"journalctl --since @{began} --quiet _PID=1 --priority warning")
        expect(complaints, "")

        VMCLOCK.touch(0o600)  # as the kernel makes it
        VMCLOCK.write_bytes(PAGE)
        expect(opening(node, VMCLOCK), "opened")

        make_misc_device("600")
        expect(opening(node, VMCLOCK), "opened")
        assert opening(node, "/dev/fuse") != "opened"

        # No driver has this number, so a permitted open gets as far as "No such device".
        sh(f"""modprobe ptp
               mknod --mode 600 /dev/ptp0 c "$(awk '$2 == "ptp" {{print $1}}' /proc/devices)" 0
               ln -s ptp0 {HOST_CLOCK}""")
        expect(opening(node, HOST_CLOCK), "No such device or address")
        assert opening(node, "/dev/ptp0").startswith("No such file")


def in_a_container():
    with stand_ins(), compose.project("compose.yaml"):
        make_misc_device("444")
        line = compose.printed("virtual-machines.md", r"`(devices: .*?)`")
        text = pathlib.Path("compose.yaml").read_text("utf-8")
        pathlib.Path("compose.yaml").write_text(
            text.replace("x-node: &node\n", f"x-node: &node\n  {line}\n"), "utf-8")
        sh("docker compose up --wait")
        sh(f"docker compose exec -T n1 sh -c ': <{VMCLOCK}'")
