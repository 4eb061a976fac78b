"""Counts the system calls, packets and sleeps of servers. Needs root and perf.

Counting system calls slows them down, so take no times meanwhile."""

import contextlib
import ctypes
import dataclasses
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
from typing import Callable, Iterator, Sequence

import servers
import netns  # type: ignore[import]  # servers has put it on the path

_SYSTEM_CALLS = "raw_syscalls:sys_enter"
_SEGMENTS_OUT = struct.Struct("136xI")  # tcpi_segs_out, in Linux's struct tcp_info


class Unavailable(Exception):
    """Says why nothing can be counted here."""


@dataclasses.dataclass(frozen=True)
class Counts:
    """Of all servers together, for one request. Heartbeats and timers are included."""
    calls: float
    packets: float  # that the servers send, bare acknowledgements included
    sleeps: float  # voluntary context switches


def _enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, 0) != 0:
        raise OSError(ctypes.get_errno(), "setns")


class Network:
    """A network namespace with only a loopback device, so that all its packets are those of one
    system. Servers and sockets stay in the network in which they were made."""

    def __init__(self) -> None:
        if os.geteuid() != 0:
            raise Unavailable("this user is not root")
        with open("/proc/thread-self/ns/net", "rb") as home:
            try:
                netns.isolate()
            except netns.Unavailable as error:
                raise Unavailable(str(error)) from error
            self._namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            _enter(home.fileno())

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        with open("/proc/thread-self/ns/net", "rb") as home:
            _enter(self._namespace)
            try:
                yield
            finally:
                _enter(home.fileno())


def _perf(*arguments: str) -> list[str]:
    return ["perf", "stat", "--field-separator", ",", "--event", _SYSTEM_CALLS, *arguments]


def check() -> None:
    """Raises Unavailable unless system calls can be counted."""
    if shutil.which("perf") is None:
        raise Unavailable("perf is missing; type scripts/install_packages build --also linux-perf")
    done = subprocess.run(_perf("true"), capture_output=True, text=True, check=False)
    if _calls_in(done.stderr) is None:
        raise Unavailable(f"perf cannot count {_SYSTEM_CALLS}: {' '.join(done.stderr.split())}")


def _calls_in(report: str) -> int | None:
    found = re.search(rf"^(\d+),,{_SYSTEM_CALLS}", report, re.MULTILINE)
    return int(found[1]) if found else None


def _server_packets(clients: Sequence[socket.socket]) -> int:
    snmp = pathlib.Path("/proc/thread-self/net/snmp").read_text("ascii")
    names, values = (line.split() for line in snmp.splitlines() if line.startswith("Tcp:"))
    infos = (client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _SEGMENTS_OUT.size)
             for client in clients)
    of_clients: int = sum(_SEGMENTS_OUT.unpack(info)[0] for info in infos)
    return int(values[names.index("OutSegs")]) - of_clients


def _sleeps(processes: Sequence[servers.Process]) -> int:
    total = 0
    for process in processes:
        for status in pathlib.Path(f"/proc/{process.pid}/task").glob("*/status"):
            with contextlib.suppress(OSError):  # the thread may have ended
                total += int(re.findall(r"\nvoluntary_ctxt_switches:\s*(\d+)",
                                        status.read_text("utf-8"))[0])
    return total


def count(processes: Sequence[servers.Process], clients: Sequence[socket.socket],
          load: Callable[[], int]) -> Counts:
    """`load` returns how many requests it has made, all of them through `clients`. This thread
    must be in the Network of the servers."""
    pids = ",".join(str(process.pid) for process in processes)
    # perf starts the shell once it counts, and ends with the shell's input.
    with subprocess.Popen(_perf("--pid", pids, "--", "sh", "-c", "echo; read _"), text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as perf:
        assert perf.stdout
        perf.stdout.readline()
        packets, sleeps = _server_packets(clients), _sleeps(processes)
        requests = load()
        packets, sleeps = _server_packets(clients) - packets, _sleeps(processes) - sleeps
        report = perf.communicate("\n")[1]
    if (calls := _calls_in(report)) is None:
        raise Unavailable(f"perf has counted nothing: {report.strip()}")
    return Counts(calls / requests, packets / requests, sleeps / requests)
