"""The watchdog processes of a test's nodes."""

import ctypes
import os
import pathlib
import platform
import signal
import struct
from collections.abc import Sequence

import nodes


def children_of(pid: int) -> list[int]:
    path = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    return [int(child) for child in path.read_text(encoding="ascii").split()]


def of(node: nodes.Node) -> int:
    """The process id, once the watchdog has set itself up."""
    (pid,) = children_of(node.process.pid)
    name = pathlib.Path(f"/proc/{pid}/comm")
    nodes.wait_until(lambda: name.read_bytes() == b"ram-watchdog\n", "the watchdog has its name")
    return pid


def kill_without_notice(node: nodes.Node) -> None:
    """As a power loss does."""
    os.kill(of(node), signal.SIGKILL)
    node.kill()


def announce_crash(node: nodes.Node) -> None:
    """Signals the node's watchdog with the node as the sender, as a thread does that crashes."""
    rt_sigqueueinfo = {"x86_64": 129, "aarch64": 138}[platform.machine()]
    si_queue = -1
    info = struct.pack("iii4xiI104x", signal.SIGUSR1, 0, si_queue, node.process.pid, os.getuid())
    assert ctypes.CDLL(None).syscall(rt_sigqueueinfo, of(node), int(signal.SIGUSR1), info) == 0


def wait_active(cluster: Sequence[nodes.Node]) -> None:
    """Until each of these nodes would accept the notice of any other."""
    for node in cluster:
        line = f"the watchdog will report a crash of process {node.process.pid}\n"
        nodes.wait_until(lambda: line in node.log(), f"the watchdog of {node.name} is active")
    commit = max(node.status()["commit"] for node in cluster)
    nodes.wait_until(lambda: all(node.status()["applied"] >= commit for node in cluster),
                     "all nodes have the hashes")


def reports(at: nodes.Node, crashed: nodes.Node) -> int:
    """How many crashes of that name the node has logged."""
    return sum(f" {crashed.name} at " in line and "has crashed" in line
               for line in at.log().splitlines())
