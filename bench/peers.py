"""The servers that bench/compare sets beside each other: how each is started, filled and asked."""

import os
import pathlib
import re
import socket
import struct
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from typing import Any, Iterable, Iterator, Sequence

import debian
import servers
from servers import nodes
from system import READ, WRITE, Figures, Load, Meter, System, told


# ---- what speaks Redis' protocol ----

class RedisProtocol(System):
    ports: Sequence[int]  # the leader's is the last
    options: tuple[str, ...] = ()

    def can(self, load: Load) -> bool:
        return True

    def fill(self, records: int, value_bytes: int) -> None:
        servers.ask(self.ports, "get", "--records", str(records), "--value-bytes",
                    str(value_bytes), "--requests", "1")

    def ask(self, load: Load, seconds: int, records: int) -> Figures:
        meter = Meter(self)
        ports = self.ports[::-1] if load.at_leader else self.ports
        found = servers.ask(ports, *load.asks, "--no-fill", "--records", str(records),
                            "--duration", f"{seconds}s", "--connections", str(load.connections),
                            "--pipeline", str(load.pipeline), *self.options)
        return meter.figures(found["answers"] - found["errors"], found["seconds"])


class Ram(RedisProtocol):
    """Three nodes; clients are spread over all of them."""

    def __init__(self, binary: str, all_nodes: Any, is_one_of_some: bool) -> None:
        super().__init__()
        version = subprocess.run([binary, "version"], capture_output=True, text=True, check=True)
        self.title = "ram " + (re.findall(r"\d+\.\d+\.\d+", version.stdout) or ["?"])[0]
        if is_one_of_some:
            self.title += f" ({binary})"
        cluster = servers.followers_first(all_nodes.cluster(3, program=binary))
        self.ports = [node.client_port for node in cluster]
        self.processes = servers.processes_of(cluster)


class Hollow(RedisProtocol):
    """Three that send what ram's nodes send, and do nothing else: hollow.cc."""

    PROGRAM = pathlib.Path(servers.RAM).parent / "bench" / "bench_hollow"
    title = "three no-op nodes"
    holds_data = False

    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__()
        *self.ports, for_followers = nodes.free_ports(4)
        for place in (2, 1, 0):
            log = directory / f"hollow-{place}.log"
            self._start(str(self.PROGRAM), str(place), str(self.ports[place]), str(for_followers),
                        environment={"PATH": os.environ["PATH"]}, log=log)
            nodes.wait_until(lambda log=log: b"listening" in log.read_bytes(), "it listens")

    def can(self, load: Load) -> bool:
        return load.asks[0] != "--command"

    def fill(self, records: int, value_bytes: int) -> None:
        for port in self.ports:
            servers.ask([port], "set", "--value-bytes", str(value_bytes), "--requests", "1",
                        "--no-fill")


class Redis(RedisProtocol):
    """Alone, or the first of some, whose replicas are to have each write."""

    def __init__(self, programs: debian.Programs, directory: pathlib.Path, replicas: int) -> None:
        super().__init__()
        self.title = f"redis-server {programs.version('redis-server')}"
        ports = nodes.free_ports(1 + replicas)
        for port in ports:
            folder = directory / str(port)
            folder.mkdir()
            self._start(programs.path("redis-server"), "--port", str(port), "--bind", "127.0.0.1",
                        "--save", "", "--dir", str(folder), "--repl-diskless-sync-delay", "0",
                        *(("--replicaof", "127.0.0.1", str(ports[0])) if port != ports[0] else ()),
                        environment=programs.environment, log=directory / "redis.log")
        for port in ports:
            nodes.wait_until(lambda port=port: told(port, b"PING\r\nQUIT\r\n"),
                             "redis-server answers")
        self.ports = ports[:1]
        if replicas:
            self.title += f", {replicas} replicas"
            self.options = ("--wait", str(replicas))
            writes = b"SET ready 1\r\nWAIT %d 100\r\nQUIT\r\n" % replicas
            nodes.wait_until(lambda: b":%d" % replicas in told(ports[0], writes),
                             "the replicas have what is written")


# ---- etcd ----

class Etcd(System):
    """Three members, their logs in memory. h2load asks them, which sends a call's bytes again and
    again: one key for each member."""

    CALLS = {READ: "Range", WRITE: "Put"}
    holds_data = False  # a million would take it minutes

    def __init__(self, programs: debian.Programs, directory: pathlib.Path) -> None:
        super().__init__()
        self.title = f"etcd {programs.version('etcd')}"
        self._programs, self._directory = programs, directory
        # The one place for that which every Linux has.
        self._memory = tempfile.TemporaryDirectory(dir="/dev/shm", prefix="ram-compare-")
        ports = nodes.free_ports(6)
        members = [(f"e{port}", f"http://127.0.0.1:{port}", f"http://127.0.0.1:{peer}")
                   for port, peer in zip(ports[:3], ports[3:])]
        for name, client, peer in members:
            self._start(programs.path("etcd"), "--name", name, "--log-level", "error",
                        "--data-dir", f"{self._memory.name}/{name}",
                        "--listen-client-urls", client, "--advertise-client-urls", client,
                        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                        "--initial-cluster", ",".join(f"{one}={at}" for one, _, at in members),
                        environment=programs.environment, log=directory / "etcd.log")
        urls = [client for _, client, _ in members]
        nodes.wait_until(lambda: sum(_metric(url, "etcd_server_is_leader") for url in urls) == 1,
                         "the members of etcd have a leader")
        self._urls = sorted(urls, key=lambda url: _metric(url, "etcd_server_is_leader"))

    def can(self, load: Load) -> bool:
        return load.asks in self.CALLS

    def fill(self, records: int, value_bytes: int) -> None:
        """Writes what is read; its data is small, whatever the others hold."""
        for number, url in enumerate(self._urls):
            self._call(number, url, Load("", WRITE), value_bytes, "-n", "1").wait()

    def ask(self, load: Load, seconds: int, records: int) -> Figures:
        clients = [load.connections // 3 + (number < load.connections % 3) for number in range(3)]
        if load.at_leader:
            clients.reverse()
        meter, before = Meter(self), self._answered(load)
        running = [self._call(number, url, load, 100, "-c", str(clients[number]),
                              "-m", str(load.pipeline), "-D", str(seconds))
                   for number, url in enumerate(self._urls) if clients[number]]
        for client in running:
            if client.wait() != 0:
                sys.exit("compare: h2load failed")
        return meter.figures(self._answered(load) - before)

    def _answered(self, load: Load) -> int:
        """By the members' own count: to h2load an error is an answer, too."""
        name = rf'grpc_server_handled_total\{{grpc_code="OK",grpc_method="{self.CALLS[load.asks]}"'
        return int(sum(_metric(url, name + r"[^}]*\}") for url in self._urls))

    def _call(self, number: int, url: str, load: Load, value_bytes: int,
              *options: str) -> "subprocess.Popen[bytes]":
        fields = [b"bench:%010d" % number]
        if load.asks == WRITE:
            fields.append(b"v" * value_bytes)
        body = self._directory / f"call-{number}"
        body.write_bytes(_call_bytes(fields))
        return subprocess.Popen(
            [self._programs.path("h2load"), *options, "-d", str(body), "-H",
             "content-type: application/grpc", "-H", "te: trailers",
             f"{url}/etcdserverpb.KV/{self.CALLS[load.asks]}"],
            env=self._programs.environment, stdout=subprocess.DEVNULL)

    def stop(self) -> None:
        super().stop()
        self._memory.cleanup()


def _call_bytes(fields: Iterable[bytes]) -> bytes:
    """A gRPC call whose message has these texts as its fields 1, 2, ..."""
    message = b"".join(bytes([number << 3 | 2, len(text)]) + text  # shorter than 128 bytes
                       for number, text in enumerate(fields, start=1))
    return b"\0" + struct.pack(">I", len(message)) + message


def _metric(url: str, name: str) -> float:
    try:
        with urllib.request.urlopen(f"{url}/metrics", timeout=nodes.PATIENCE) as page:
            found = re.search(rf"^{name} (\S+)$", page.read().decode(), re.M)
            return float(found[1]) if found else 0
    except (urllib.error.URLError, OSError):
        return 0


# ---- memcached ----

class Memcached(System):
    """Asked by memcaslap, for keys of its own."""

    SHARES = {READ: "0 0\n1 1\n", WRITE: "0 1\n1 0\n"}

    def __init__(self, programs: debian.Programs, directory: pathlib.Path) -> None:
        super().__init__()
        self.title = f"memcached {programs.version('memcached')}"
        self._programs, self._plan = programs, directory / "memcaslap.txt"
        self._port = nodes.free_ports(1)[0]
        self._start(programs.path("memcached"), "-l", "127.0.0.1", "-p", str(self._port), "-m",
                    "4096", *(("-u", "nobody") if os.geteuid() == 0 else ()),
                    environment=programs.environment, log=directory / "memcached.log")
        nodes.wait_until(lambda: told(self._port, b"mn\r\nquit\r\n"), "memcached answers")

    def can(self, load: Load) -> bool:
        return load.asks in self.SHARES and load.pipeline == 1

    def fill(self, records: int, value_bytes: int) -> None:
        value = b"v" * value_bytes
        with socket.create_connection(("127.0.0.1", self._port)) as client:
            for first in range(0, records, 1000):
                client.sendall(b"".join(b"set bench:%010d 0 0 %d noreply\r\n%s\r\n" %
                                        (record, value_bytes, value)
                                        for record in range(first, min(first + 1000, records))))
            client.sendall(b"mn\r\n")
            client.recv(100)

    def ask(self, load: Load, seconds: int, records: int) -> Figures:
        self._plan.write_text(f"key\n16 16 1\nvalue\n100 100 1\ncmd\n{self.SHARES[load.asks]}",
                              encoding="ascii")
        with subprocess.Popen(
                [self._programs.path("memcaslap"), "-s", f"127.0.0.1:{self._port}", "-F",
                 str(self._plan), "-T", "1", "-c", str(load.connections), "-t", "1h", "-w", "1k"],
                env=self._programs.environment, stdout=subprocess.DEVNULL) as client:
            try:
                # Before it reads it writes.
                idle = self._count(load)
                nodes.wait_until(lambda: self._count(load) > idle, "memcaslap asks")
                meter, before = Meter(self), self._count(load)
                time.sleep(seconds)
                return meter.figures(self._count(load) - before)
            finally:
                client.kill()

    def _count(self, load: Load) -> int:
        said = told(self._port, b"stats\r\nquit\r\n")
        found = re.search(rb"STAT cmd_%s (\d+)" % load.asks[0].encode(), said)
        return int(found[1]) if found else 0


def start(wanted: Sequence[str], binaries: Sequence[str], all_nodes: Any,
          folder: pathlib.Path) -> Iterator[System]:
    """In the order of the table; `folder` is for the programs that are not ours."""
    directory = pathlib.Path(all_nodes.directory)
    if "ram" in wanted:
        for binary in binaries:
            yield Ram(binary, all_nodes, is_one_of_some=len(binaries) > 1)
    if "hollow" in wanted and Hollow.PROGRAM.exists():
        yield Hollow(directory)
    elif "hollow" in wanted:
        print(f"no-op nodes skipped: ./test --only build makes {Hollow.PROGRAM}", file=sys.stderr)
    if set(wanted) <= {"ram", "hollow"}:
        return
    programs = debian.Programs(folder)
    if "replicas" in wanted:
        yield Redis(programs, directory, replicas=2)
    if "redis" in wanted:
        yield Redis(programs, directory, replicas=0)
    if "etcd" in wanted:
        yield Etcd(programs, directory)
    if "memcached" in wanted:
        yield Memcached(programs, directory)
