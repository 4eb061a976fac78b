"""Times single reads and writes, with the same code for the Redis protocol and for etcd's gRPC.

Requests are sent when they are due, each on an idle connection. So a slow request delays no other,
and does not keep the client from sampling the time in which it is slow."""

import collections
import dataclasses
import functools
import select
import socket
import struct
import sys
import time
from typing import Iterable

import etcd
from servers import nodes

VALUE = b"v" * 100
LOOPBACK = "127.0.0.1"


class Connection:
    """Carries one request at a time."""

    def __init__(self, port: int, host: str = LOOPBACK) -> None:
        self.socket = socket.create_connection((host, port), nodes.PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = b""

    def fileno(self) -> int:
        return self.socket.fileno()

    def send(self, verb: str, key: bytes) -> None:
        """`verb` is "read", "write" or, for Redis, "write and wait"."""
        raise NotImplementedError

    def receive(self) -> bool:
        """Requires that the socket is readable. Returns whether the reply is complete, and exits
        if it is an error, or if a read found no value."""
        data = self.socket.recv(1 << 16)
        if not data:
            sys.exit("a server has closed its connection")
        self._input += data
        return self._take_reply()

    def _take_reply(self) -> bool:
        raise NotImplementedError


class RespConnection(Connection):
    REPLIES = {"read": b"$%d\r\n%s\r\n" % (len(VALUE), VALUE), "write": b"+OK\r\n",
               "write and wait": b"+OK\r\n:2\r\n"}

    def send(self, verb: str, key: bytes) -> None:
        self._expected = self.REPLIES[verb]
        request = b"GET %s\r\n" % key if verb == "read" else b"SET %s %s\r\n" % (key, VALUE)
        self.socket.sendall(request + (b"WAIT 2 0\r\n" if verb == "write and wait" else b""))

    def _take_reply(self) -> bool:
        if not self._expected.startswith(self._input):
            sys.exit(f"unexpected reply: {self._input!r}")
        if self._input != self._expected:
            return False
        self._input = b""
        return True


class GrpcConnection(Connection):
    """As much of HTTP/2 (RFC 9113) as small unary calls need. etcd's reads are linearizable unless
    the request says otherwise."""

    DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8  # frame types
    END_STREAM, ACK, END_HEADERS = 1, 1, 4  # flags

    def __init__(self, port: int, host: str = LOOPBACK) -> None:
        super().__init__(port, host)
        self._stream = -1
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + self._frame(self.SETTINGS, 0, 0) +
                            self._frame(self.WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))

    @staticmethod
    def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
        return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload

    def send(self, verb: str, key: bytes) -> None:
        self._stream += 2
        self._reply = b""
        self._expected = VALUE if verb == "read" else b""
        path = b"/etcdserverpb.KV/" + (b"Range" if verb == "read" else b"Put")
        headers = b"".join(b"\0%c%s%c%s" % (len(name), name, len(value), value) for name, value in (
            (b":method", b"POST"), (b":scheme", b"http"), (b":path", path),
            (b":authority", b"etcd"), (b"content-type", b"application/grpc"), (b"te", b"trailers")))
        message = etcd.call_bytes([key] if verb == "read" else [key, VALUE])
        self.socket.sendall(self._frame(self.HEADERS, self.END_HEADERS, self._stream, headers) +
                            self._frame(self.DATA, self.END_STREAM, self._stream, message))

    def _take_reply(self) -> bool:
        has_ended = False
        while len(self._input) >= (end := 9 + int.from_bytes(self._input[:3], "big")):
            kind, flags, payload = self._input[3], self._input[4], self._input[9:end]
            self._input = self._input[end:]
            if kind in (self.SETTINGS, self.PING) and not flags & self.ACK:
                echo = payload if kind == self.PING else b""
                self.socket.sendall(self._frame(kind, self.ACK, 0, echo))
            elif kind == self.DATA:
                self._reply += payload
            elif kind == self.HEADERS and flags & self.END_STREAM:
                has_ended = True
        # A call that fails has trailers, but no message.
        if has_ended and not (self._reply and self._expected in self._reply):
            sys.exit(f"etcd failed a call, or found no value: {self._reply!r}")
        return has_ended


class Site:
    """The connections of the clients at one place."""

    CONNECTIONS = 24  # more are opened if all are busy

    def __init__(self, protocol: type[Connection], port: int, host: str = LOOPBACK) -> None:
        self._connect = functools.partial(protocol, port, host)
        self.idle = collections.deque(self._connect() for _ in range(self.CONNECTIONS))

    def take(self) -> Connection:
        return self.idle.popleft() if self.idle else self._connect()

    def close(self) -> None:
        for connection in self.idle:
            connection.socket.close()


@dataclasses.dataclass
class Request:
    due: float  # seconds after the start
    site: Site
    verb: str
    key: bytes
    seconds: float = 0  # from its sending to its reply; run() sets it


def run(requests: Iterable[Request]) -> None:
    waiting = collections.deque(sorted(requests, key=lambda request: request.due))
    sent: dict[Connection, tuple[Request, float]] = {}
    start = time.perf_counter()
    while waiting or sent:
        wait = max(start + waiting[0].due - time.perf_counter(), 0) if waiting else nodes.PATIENCE
        readable = select.select(list(sent), [], [], wait)[0]
        now = time.perf_counter()
        if not readable and not waiting:
            sys.exit(f"no reply for {nodes.PATIENCE:.0f} s")
        for connection in readable:
            if connection.receive():
                request, since = sent.pop(connection)
                request.seconds = now - since
                request.site.idle.append(connection)
        if waiting and start + waiting[0].due <= now:
            request = waiting.popleft()
            connection = request.site.take()
            sent[connection] = request, time.perf_counter()
            connection.send(request.verb, request.key)
