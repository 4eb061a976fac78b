"""etcd as a system to compare with."""

import os
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from typing import Iterable, Sequence

import debian
from servers import netns, nodes
from system import READ, WRITE, Load, Meter, Run, System


class Etcd(System):
    """Three members, their logs in memory. h2load asks them, which sends a call's bytes again and
    again: one key for each member."""

    CALLS = {READ: "Range", WRITE: "Put"}

    def __init__(self, programs: debian.Programs, directory: pathlib.Path,
                 peer_ports: Sequence[int] = (), dialled_ports: Sequence[int] = (),
                 on_disk: bool = False) -> None:
        """The members listen for each other at `peer_ports`, and connect to `dialled_ports`."""
        super().__init__()
        self.title = f"etcd {programs.version('etcd')}"
        self._programs, self._directory = programs, directory
        # The one place for that which every Linux has.
        self._memory = tempfile.TemporaryDirectory(dir="/dev/shm", prefix="ram-compare-")
        ports = nodes.free_ports(3)
        peer_ports = peer_ports or nodes.free_ports(3)
        dialled = [_url(port) for port in dialled_ports or peer_ports]
        for number, port in enumerate(ports):
            self._start(programs.path("etcd"), "--name", f"e{number}", "--log-level", "error",
                        "--data-dir", f"{directory if on_disk else self._memory.name}/e{number}",
                        "--listen-client-urls", _url(port), "--advertise-client-urls", _url(port),
                        "--listen-peer-urls", _url(peer_ports[number]),
                        "--initial-advertise-peer-urls", dialled[number], "--initial-cluster",
                        ",".join(f"e{each}={url}" for each, url in enumerate(dialled)),
                        environment=programs.environment, log=directory / "etcd.log")

        def leads(port: int) -> float:
            return _metric(_url(port), "etcd_server_is_leader")

        nodes.wait_until(lambda: sum(map(leads, ports)) == 1, "the members of etcd have a leader")
        self.ports = sorted(ports, key=leads)  # the leader's is the last
        self.processes = [self.processes[ports.index(port)] for port in self.ports]
        self._urls = [_url(port) for port in self.ports]

    def can(self, load: Load) -> bool:
        # With pipelines, a short run would end with much of its work still queued.
        return load.asks in self.CALLS and load.pipeline == 1

    def fill(self, records: int, value_bytes: int) -> None:
        """Writes what is read; its data is small, whatever the others hold."""
        for number, url in enumerate(self._urls):
            self._call(number, url, Load("", WRITE), value_bytes, "-n", "1").wait()

    def ask(self, load: Load, seconds: float, records: int) -> Run:
        clients = [load.connections // 3 + (number < load.connections % 3) for number in range(3)]
        if load.at_leader:
            clients = [0, 0, load.connections]
        meter, before = Meter(self), self._answered(load)
        running = [self._call(number, url, load, 100, "-c", str(clients[number]),
                              "-D", f"{round(1000 * seconds)}ms")
                   for number, url in enumerate(self._urls) if clients[number]]
        for client in running:
            if client.wait() != 0:
                sys.exit("compare: h2load failed")
        return meter.run(self._answered(load) - before)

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
        body.write_bytes(call_bytes(fields))
        return subprocess.Popen(
            [self._programs.path("h2load"), *options, "-d", str(body), "-H",
             "content-type: application/grpc", "-H", "te: trailers",
             f"{url}/etcdserverpb.KV/{self.CALLS[load.asks]}"],
            env=self._programs.environment, stdout=subprocess.DEVNULL)

    def stop(self) -> None:
        super().stop()
        self._memory.cleanup()


class PlacedEtcd(System):
    """A member in each of three network namespaces, with its log in memory. The leader is one of
    the first two."""

    PORT = 2379

    def __init__(self, programs: debian.Programs, directory: pathlib.Path,
                 places: Sequence[netns.Place]) -> None:
        super().__init__()
        self.title = f"etcd {programs.version('etcd')}"
        self._memory = tempfile.TemporaryDirectory(dir="/dev/shm", prefix="ram-compare-")
        peers = [f"http://{place.peer_host}:2380" for place in places]
        urls = [f"http://{place.client_host}:{self.PORT}" for place in places]

        def start(number: int) -> None:
            self._start("nsenter", f"--net=/proc/{os.getpid()}/fd/{places[number].namespace}",
                        programs.path("etcd"), "--name", f"e{number}", "--log-level", "error",
                        "--data-dir", f"{self._memory.name}/e{number}",
                        "--listen-client-urls", urls[number],
                        "--advertise-client-urls", urls[number],
                        "--listen-peer-urls", peers[number],
                        "--initial-advertise-peer-urls", peers[number], "--initial-cluster",
                        ",".join(f"e{each}={url}" for each, url in enumerate(peers)),
                        environment=programs.environment, log=directory / "etcd.log")

        def wait_for_leader(url: str) -> None:
            nodes.wait_until(lambda: _metric(url, "etcd_server_has_leader"), f"{url} has a leader")

        start(0)
        start(1)
        wait_for_leader(urls[0])
        start(2)
        wait_for_leader(urls[2])
        order = sorted(range(3), key=lambda number: -_metric(urls[number], "etcd_server_is_leader"))
        if order[2] != 2:
            sys.exit("etcd has elected its far member")
        self.hosts = [places[number].client_host for number in order]  # the leader's comes first

    def stop(self) -> None:
        super().stop()
        self._memory.cleanup()


def call_bytes(fields: Iterable[bytes]) -> bytes:
    """A gRPC call whose message has these texts as its fields 1, 2, ..."""
    message = b"".join(bytes([number << 3 | 2, len(text)]) + text  # shorter than 128 bytes
                       for number, text in enumerate(fields, start=1))
    return b"\0" + struct.pack(">I", len(message)) + message


def _url(port: int) -> str:
    return f"http://127.0.0.1:{port}"


def _metric(url: str, name: str) -> float:
    try:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{url}/metrics", timeout=nodes.PATIENCE) as page:
            found = re.search(rf"^{name} (\S+)$", page.read().decode(), re.M)
            return float(found[1]) if found else 0
    except (urllib.error.URLError, OSError):
        return 0
