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
    at_leader: bool = False  # is the first connection, and not at a follower


Figures = tuple[float, float]  # answers a second; microseconds of all servers for each


class System:
    """A column of the table."""

    title = ""
    holds_data = True  # all that it is filled with
    processes: list[servers.Process]

    def __init__(self) -> None:
        self.processes = []

    def can(self, load: Load) -> bool:
        raise NotImplementedError

    def fill(self, records: int, value_bytes: int) -> None:
        raise NotImplementedError

    def ask(self, load: Load, seconds: int, records: int) -> Figures:
        raise NotImplementedError

    def stop(self) -> None:
        for process in self.processes:
            if isinstance(process, subprocess.Popen):
                process.kill()
                process.wait()

    def _start(self, *command: str, environment: dict[str, str], log: pathlib.Path) -> None:
        """Ends with us, however we end."""
        with open(log, "ab") as output:
            self.processes.append(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, env=environment))


class Meter:
    """What answers take, from here on."""

    def __init__(self, system: System) -> None:
        self._system = system
        self._begin = time.monotonic()
        self._before = servers.processor_seconds(system.processes)

    def figures(self, answers: int, seconds: float = 0) -> Figures:
        """`seconds`: of whoever knows better than the clock."""
        spent = servers.processor_seconds(self._system.processes) - self._before
        took = seconds or time.monotonic() - self._begin
        return answers / took, 1e6 * spent / max(answers, 1)


def told(port: int, request: bytes) -> bytes:
    """All that comes until the server closes the connection."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=nodes.PATIENCE) as client:
            client.sendall(request)
            return b"".join(iter(lambda: client.recv(65536), b""))
    except OSError:
        return b""
