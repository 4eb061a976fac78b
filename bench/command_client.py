"""Turns the cases of command_cases.py into requests, sends them, and checks the replies."""

import contextlib
import dataclasses
import functools
import itertools
import re
import socket
from typing import Sequence

from command_cases import Case, element, filling
from servers import nodes

PIPELINE = 16
SMALL_ELEMENTS_MAX = 1000
_STRIDE = 38_197  # a prime, so that its multiples reach every element once
_ARRAY = re.compile(rb"\n\*(\d+)")
_MISS = re.compile(rb"(\*1\r\n)?(:0|:-1|:-2|\$-1|\$0\r\n|\*-1|\*0|\+none)\r\n")


class WrongReply(Exception):
    pass


def encode(command: str, dump: bytes = b"") -> bytes:
    words = [dump if word == b"{dump}" else word for word in command.encode().split()]
    return b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%s\r\n" % (len(w), w) for w in words])


@dataclasses.dataclass(frozen=True)
class Shape:
    """Requests go to the keys in turn."""
    keys: int
    elements: int  # in each key

    def keys_of(self, kind: str) -> int:
        return 1 if kind == "table" else self.keys


@functools.lru_cache(maxsize=2)
def fill_requests(kind: str, shape: Shape) -> list[bytes]:
    commands = ["FLUSHALL SYNC"]
    for key in range(shape.keys_of(kind)):
        if key and shape.elements > SMALL_ELEMENTS_MAX:
            commands.append(f"COPY k0 k{key}")
        else:
            commands += filling(kind, f"k{key}", shape.elements)
    return list(map(encode, commands))


@functools.lru_cache(maxsize=4)
def requests(command: str, shape: Shape, numbers: range, dump: bytes = b"") -> list[bytes]:
    """`numbers` count the requests since the keys were filled."""
    encoded = []
    for number in numbers if command else ():
        earlier, key = divmod(number, shape.keys)
        i = (shape.elements // 2 + earlier * _STRIDE) % shape.elements + 1
        encoded.append(encode(command.format(k=f"k{key}", d=f"d{number}", n=shape.elements, i=i,
                                             e=element(i), u=earlier + 2, dump="{dump}"), dump))
    return encoded


def check_hits(case: Case, replies: Sequence[bytes]) -> None:
    if not case.replies_zero and all(map(_MISS.fullmatch, replies)):
        raise WrongReply(f"the command found no data: {replies[0]!r}")


class _Connection:
    def __init__(self, port: int, stack: contextlib.ExitStack) -> None:
        self.socket = stack.enter_context(
            socket.create_connection(("127.0.0.1", port), timeout=nodes.PATIENCE))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = stack.enter_context(self.socket.makefile("rb"))

    def reply(self) -> bytes:
        """Counts the lines of an array, because parsing it would take far longer than the server
        does. So a string in an array must be one line that does not start with * or $."""
        line = self._input.readline()
        if line.startswith((b":", b"+", b"-", b"$-")):
            return line
        if line.startswith(b"$"):
            return line + self._input.read(int(line[1:]) + 2)
        parts = [line]
        while parts[-1]:
            text = b"\n" + parts[-1]
            lines = sum(map(int, _ARRAY.findall(text))) + text.count(b"\n$") - text.count(b"\n$-")
            if lines == 0:
                return b"".join(parts)
            parts.append(b"".join(itertools.islice(self._input, lines)))
        raise EOFError("the server closed the connection")


class Client:
    """Its connections close with `stack`. Writes wait for `replicas`."""

    def __init__(self, port: int, connections: int, replicas: int,
                 stack: contextlib.ExitStack) -> None:
        self._connections = [_Connection(port, stack) for _ in range(connections)]
        self._wait = [encode(f"WAIT {replicas} 0")] if replicas else []

    def in_order(self, encoded: Sequence[bytes]) -> list[bytes]:
        return self._send(encoded, self._connections[:1], 2000, self._wait)

    def in_pipelines(self, encoded: Sequence[bytes], writes: bool) -> list[bytes]:
        return self._send(encoded, self._connections, PIPELINE, self._wait if writes else [])

    def prepare(self, case: Case, shape: Shape, numbers: range) -> list[bytes]:
        """Returns the requests to measure."""
        if case.undo and len(numbers) > shape.keys:  # each pipeline goes back and forth on one key
            pairs = zip(*(requests(each, shape, range(shape.keys))
                          for each in (case.command, case.undo)))
            return [request for pair in pairs for request in pair * (PIPELINE // 2)]
        self.in_order(requests(case.prepare, shape, numbers))
        dump = b""
        if "{dump}" in case.command:
            dump = self.in_order([encode("DUMP k0")])[0].partition(b"\r\n")[2][:-2]
        return requests(case.command, shape, numbers, dump)

    def undo(self, case: Case, shape: Shape, numbers: range) -> None:
        for command in case.undo.split(", ") if len(numbers) <= shape.keys else ():
            self.in_order(requests(command, shape, numbers))

    @staticmethod
    def _send(encoded: Sequence[bytes], connections: Sequence[_Connection], depth: int,
              wait: Sequence[bytes]) -> list[bytes]:
        pipelines = (encoded[at:at + depth] for at in range(0, len(encoded), depth))
        replies: list[bytes] = []
        while wave := list(zip(connections, pipelines)):
            for connection, pipeline in wave:
                connection.socket.sendall(b"".join([*pipeline, *wait]))
            for connection, pipeline in wave:
                replies += [connection.reply() for _ in pipeline]
                if wait:
                    connection.reply()
        for reply in replies:
            if reply.startswith(b"-"):
                raise WrongReply(reply.decode().strip())
        return replies
