"""What bench/compare knows of a load and of the servers that carry it, whichever they are."""

import dataclasses
import pathlib
import socket
import subprocess
import time

import servers
from servers import nodes

READ: tuple[str, ...] = ("get",)  # these two are what all can be asked
WRITE: tuple[str, ...] = ("set",)


@dataclasses.dataclass(frozen=True)
class Load:
    title: str
    asks: tuple[str, ...]  # of `ram bench`: a workload, or a command
    connections: int = 50
    pipeline: int = 1
    at_leader: bool = False  # all connections; otherwise they are spread, beginning at a follower
    only_reads: bool = False  # then Redis' client need not wait for the replicas
    seed: int = 1
    requests: int = 0  # if given, the run ends after this many, however long they take
    records_max: int = 0  # if given, it picks among at most this many keys


Figures = tuple[float, float]  # answers a second; microseconds of all servers for each


@dataclasses.dataclass(frozen=True)
class Run:
    """One load on one system."""
    requests: int
    rate: float  # per second
    cpu_us: float  # per request, summed over all servers
    p50_us: float = 0  # 0 if the client does not report it
    kernel_share: float = 0  # of cpu_us


@dataclasses.dataclass(frozen=True)
class Program:
    """A server that is not ours."""
    title: str
    path: str
    environment: dict[str, str]


class System:
    """A column of the table."""

    title = ""
    name = ""  # on the command line
    processes: list[servers.Process]

    def __init__(self) -> None:
        self.processes = []

    def can(self, load: Load) -> bool:
        raise NotImplementedError

    def fill(self, records: int, value_bytes: int) -> None:
        raise NotImplementedError

    def ask(self, load: Load, seconds: float, records: int) -> Run:
        raise NotImplementedError

    def wait_ready(self) -> None:
        """Separate from the constructor, so that several systems can start up at once."""

    def pause(self) -> None:
        """Until resume(), for a system that uses the CPU without requests."""

    def resume(self) -> None:
        """Ends pause()."""

    def stop(self) -> None:
        for process in self.processes:
            if isinstance(process, subprocess.Popen):
                process.kill()
                process.wait()

    def _start(self, *command: str, environment: dict[str, str], log: pathlib.Path) -> None:
        """Ends with us, however we end."""
        with open(log, "ab") as output:
            self.processes.append(subprocess.Popen(
                [*servers.ENDS_WITH_US, *command], stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, env=environment))


class Meter:
    """What answers take, from here on."""

    def __init__(self, system: System) -> None:
        self._system = system
        self._begin = time.monotonic()
        self._before = servers.processor_seconds(system.processes)
        self._sampled = servers.sampled_seconds(system.processes)

    def figures(self, answers: int, seconds: float = 0) -> Figures:
        """`seconds`: of whoever knows better than the clock."""
        spent = servers.processor_seconds(self._system.processes) - self._before
        took = seconds or time.monotonic() - self._begin
        return answers / took, 1e6 * spent / max(answers, 1)

    def run(self, answers: int, seconds: float = 0, p50_us: float = 0) -> Run:
        return Run(answers, *self.figures(answers, seconds), p50_us, self.kernel_share())

    def kernel_share(self) -> float:
        total, user = (after - before for before, after
                       in zip(self._sampled, servers.sampled_seconds(self._system.processes)))
        return 1 - user / total if total else 0

    def cores(self) -> float:
        """How many cores the servers have kept busy, on average."""
        spent = servers.processor_seconds(self._system.processes) - self._before
        return spent / (time.monotonic() - self._begin)


def told(port: int, request: bytes) -> bytes:
    """All that comes until the server closes the connection."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=nodes.PATIENCE) as client:
            client.sendall(request)
            return b"".join(iter(lambda: client.recv(65536), b""))
    except OSError:
        return b""
