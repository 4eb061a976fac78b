"""The systems that speak the Redis protocol, and start(), which starts any of the systems."""

import os
import pathlib
import signal
import sys
from typing import Any, Iterator, Sequence

import conda
import debian
import servers
from etcd import Etcd
from memcached import Memcached
from servers import nodes
from system import WRITE, Load, Meter, Program, Run, System, told

DOWNLOADS = servers.ROOT / "build" / "compare"
# A primary with two replicas and default settings. With "-io", the primary has I/O threads.
REPLICATED = ("redis7", "redis8", "redis8-io", "valkey9", "valkey9-io")
# These do less than ram, or something else. "single" is Redis 7 without replicas.
OTHERS = ("single", "etcd", "memcached")


class RedisProtocol(System):
    ports: Sequence[int]  # the leader's is the last
    write_options: tuple[str, ...] = ()

    def can(self, load: Load) -> bool:
        return True

    def all_ports(self) -> Sequence[int]:
        """Also those of replicas that take no writes. The present leader's is the last."""
        raise NotImplementedError

    def fill(self, records: int, value_bytes: int) -> None:
        servers.ask(self.ports, "get", "--records", str(records), "--value-bytes",
                    str(value_bytes), "--requests", "1")

    def ask(self, load: Load, seconds: float, records: int) -> Run:
        length = (("--requests", str(load.requests)) if load.requests else
                  ("--duration", f"{round(1000 * seconds)}ms"))
        records = min(records, load.records_max or records)
        meter = Meter(self)
        found = servers.ask(self.ports[-1:] if load.at_leader else self.ports, *load.asks, *length,
                            "--no-fill", "--records", str(records), "--seed", str(load.seed),
                            "--connections", str(load.connections), "--pipeline",
                            str(load.pipeline), *(() if load.only_reads else self.write_options))
        if load.only_reads and found["misses"]:
            sys.exit(f"{self.title}, {load.title}: {found['misses']} reads found no key")
        if found["errors"]:
            sys.exit(f"{self.title}, {load.title}: {found['first_error']}")
        commonest = max(found["latencies"].values(), key=lambda kind: int(kind["count"]))
        return meter.run(found["answers"], found["seconds"], commonest["p50_us"])

    def fill_log(self, records: int) -> None:
        """The warm-up of a server that has run for long. With 100,000 records, ram's log and a
        peer's replication backlog reach their limits, and from then on reuse their memory."""
        self.ask(Load("", WRITE, pipeline=64, at_leader=True, requests=16 * records), 0, records)


class Ram(RedisProtocol):
    def __init__(self, binary: str, all_nodes: Any, size: int = 3,
                 flags: Sequence[str] = ()) -> None:
        super().__init__()
        self.title = servers.ram_title(binary)
        self.cluster = self._start_cluster(binary, all_nodes, size, flags)
        self._find_leader()

    def _start_cluster(self, binary: str, all_nodes: Any, size: int, flags: Sequence[str]) -> Any:
        return all_nodes.cluster(size, flags, program=binary)

    def _find_leader(self) -> None:
        cluster = servers.followers_first(self.cluster)
        self.ports = [node.client_port for node in cluster]
        self.processes = servers.processes_of(cluster)

    def all_ports(self) -> Sequence[int]:
        self._find_leader()
        return self.ports

    def ask(self, load: Load, seconds: float, records: int) -> Run:
        self._find_leader()  # a stall of the machine may have caused an election
        return super().ask(load, seconds, records)


class Redis(RedisProtocol):
    """Redis or Valkey: a primary, and replicas that must have each write."""

    def __init__(self, program: Program, directory: pathlib.Path, replicas: int,
                 io_threads: int = 1) -> None:
        super().__init__()
        self.title = program.title + (f", {io_threads} I/O threads" if io_threads > 1 else "")
        self._program, self._directory, self._replicas = program, directory, 0
        threads = ("--io-threads", str(io_threads)) if io_threads > 1 else ()
        self.ports = [self._start_server(*threads)]
        self._replica_ports: list[int] = []
        # Valkey's I/O threads may go on spinning long after the last request.
        self._spinning = [self.processes[0].pid] if io_threads > 1 else []
        for _ in range(replicas):
            self.add_replica(self.ports[0])

    def all_ports(self) -> Sequence[int]:
        return [*self._replica_ports, *self.ports]

    def pause(self) -> None:
        for pid in self._spinning:
            os.kill(pid, signal.SIGSTOP)

    def resume(self) -> None:
        for pid in self._spinning:
            os.kill(pid, signal.SIGCONT)

    def add_replica(self, primary_port: int) -> None:
        port = self._start_server("--replicaof", "127.0.0.1", str(primary_port))
        self._replica_ports.append(port)
        self._replicas += 1
        self.write_options = ("--wait", str(self._replicas))

    def _start_server(self, *flags: str) -> int:
        port: int = nodes.free_ports(1)[0]
        folder = self._directory / str(port)
        folder.mkdir()
        self._start(self._program.path, "--port", str(port), "--bind", "127.0.0.1",
                    "--dir", str(folder), *flags,
                    environment=self._program.environment, log=folder / "log")
        nodes.wait_until(lambda: told(port, b"PING\r\nQUIT\r\n"), f"{self.title} answers")
        return port

    def wait_ready(self) -> None:
        writes = b"SET ready 1\r\nWAIT %d 100\r\nQUIT\r\n" % self._replicas
        nodes.wait_until(lambda: b":%d" % self._replicas in told(self.ports[0], writes),
                         "the replicas have what is written")


def _start_peer(name: str, directory: pathlib.Path) -> System | None:
    """None if it is not to be had here."""
    if (server := name.removesuffix("-io")) in conda.SERVERS:
        if program := conda.server(server, DOWNLOADS):
            cores = len(os.sched_getaffinity(0))
            return Redis(program, directory, 2, 1 if name == server else min(max(cores, 2), 8))
        print(f"{name} skipped: it needs micromamba", file=sys.stderr)
        return None
    programs = debian.Programs(DOWNLOADS)
    if name == "etcd":
        return Etcd(programs, directory)
    if name == "memcached":
        return Memcached(programs, directory)
    if name == "redis7":
        return Redis(programs.redis(), directory, replicas=2)
    single = Redis(programs.redis(), directory, replicas=0)
    single.title += " without replicas"
    return single


def start(wanted: Sequence[str], binaries: Sequence[str], all_nodes: Any) -> Iterator[System]:
    """Yields each system once it runs; they are ready when the iterator ends. The caller stops
    them. "ram" stands for one cluster of each of the binaries."""
    started: list[System] = []
    for binary in binaries if "ram" in wanted else ():
        ram = Ram(binary, all_nodes)
        ram.name = "ram"
        if len(binaries) > 1:
            ram.title += f" ({binary})"
        yield ram
    for name in REPLICATED + OTHERS:
        if name in wanted and (peer := _start_peer(name, all_nodes.directory)):
            peer.name = name
            started.append(peer)
            yield peer
    for peer in started:
        peer.wait_ready()
