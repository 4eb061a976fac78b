"""A ram cluster, or Valkey with replicas, with default settings on free loopback ports."""

import contextlib
import os
import pathlib
import tempfile
from typing import Iterator, Sequence

import servers
from servers import nodes
from system import System, told


class Server(System):
    ports: list[int]  # that take requests; the leader is the last
    wait: Sequence[bytes] = ()  # ends a pipeline of writes


@contextlib.contextmanager
def ram(count: int, binary: str = servers.RAM) -> Iterator[Server]:
    with nodes.Nodes() as all_nodes:
        cluster = all_nodes.cluster(count, program=binary)
        server = Server()
        server.ports = [node.client_port for node in servers.followers_first(cluster)]
        server.processes = servers.processes_of(cluster)
        with servers.noting_elections(cluster):
            yield server


class Valkey(Server):
    def __init__(self, program: str, count: int, directory: pathlib.Path) -> None:
        super().__init__()
        ports = nodes.free_ports(count)
        for port in ports:
            self._start(program, "--port", str(port), "--bind", "127.0.0.1",
                        "--dir", str(directory), "--dbfilename", f"{port}.rdb",
                        *(("--replicaof", "127.0.0.1", str(ports[0])) if port != ports[0] else ()),
                        environment=dict(os.environ), log=directory / "valkey.log")
        self.ports = ports[:1]
        self.wait = (b"WAIT", b"%d" % (count - 1), b"0") if count > 1 else ()
        writes = b"SET ready 1\r\nWAIT %d 100\r\nQUIT\r\n" % (count - 1)
        nodes.wait_until(lambda: b":%d" % (count - 1) in told(ports[0], writes), "Valkey is ready")


@contextlib.contextmanager
def valkey(program: str, count: int) -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as directory:
        server = Valkey(program, count, pathlib.Path(directory))
        try:
            yield server
        finally:
            server.stop()
