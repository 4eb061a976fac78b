"""The rows of bench/compare, and the data that they work on."""

import dataclasses
import socket
import sys
import zlib
from typing import Iterable, Iterator

from servers import resp
from system import READ, WRITE, Load

ELEMENTS = 10  # in each collection
LARGE_WRITE = ("--command", "SET {key}:4k {value}", "--value-bytes", "4096")


@dataclasses.dataclass(frozen=True)
class Row:
    name: str  # on the command line
    load: Load
    data: str = ""  # the key of COLLECTIONS that it needs
    figure: str = "cpu_us"  # the field of Run that is compared
    # The name of a row whose requests this one undoes: it gets the same keys in the same order.
    undoes: str = ""

    def seed(self, round_number: int) -> int:
        """Differs from run to run, or many a ZADD would set the score that its member has."""
        return zlib.crc32(f"{self.undoes or self.name} {round_number}".encode())


def _element(kind: str, number: int) -> str:
    return f"{kind}:{number}".ljust(16, "-")


# The command that creates one collection, and its arguments after the key.
COLLECTIONS = {
    "hash": ["HSET", *(_element(kind, i) for i in range(ELEMENTS) for kind in ("field", "value"))],
    "zset": ["ZADD", *(word for i in range(ELEMENTS)
                       for word in (str(i * 10 ** 10 // ELEMENTS), _element("member", i)))],
    "list": ["RPUSH", *(_element("item", i) for i in range(ELEMENTS))],
}
# The command, its data, and whether it only reads. Each write changes its key.
COMMANDS = (
    (f"HGET {{key}}:hash {_element('field', 5)}", "hash", True),
    (f"HSET {{key}}:hash {_element('field', 5)} value:{{random}}", "hash", False),
    ("HGETALL {key}:hash", "hash", True),
    (f"ZADD {{key}}:zset {{random}} {_element('member', 5)}", "zset", False),
    ("ZRANGE {key}:zset 0 -1", "zset", True),
    ("LPUSH {key}:list item:-{random}", "list", False),
    ("LPOP {key}:list", "list", False),
    ("EVAL \"return redis.call('INCR', KEYS[1])\" 1 {key}:counter", "", False),
)


def _row(command: str, asks: tuple[str, ...], pipeline: int, only_reads: bool,
         data: str = "") -> Row:
    load = Load(f"{command}, pipeline {pipeline}", asks, pipeline=pipeline, at_leader=True,
                only_reads=only_reads)
    name = f"{command.lower()}{pipeline}"
    return Row(name, load, data, undoes=f"lpush{pipeline}" if command == "LPOP" else "")


ROWS = [*(_row("GET", READ, pipeline, True) for pipeline in (1, 16, 64)),
        *(_row("SET", WRITE, pipeline, False) for pipeline in (1, 16, 64)),
        *(Row(f"set4k{pipeline}", Load(f"SET of 4 KiB, pipeline {pipeline}", LARGE_WRITE,
                                       pipeline=pipeline, at_leader=True, records_max=2_000))
          for pipeline in (1, 16)),
        Row("lone", Load("SET, one client", WRITE, connections=1, at_leader=True),
            figure="p50_us"),
        *(_row(command.split()[0], ("--command", command), pipeline, only_reads, data)
          for pipeline in (1, 16) for command, data, only_reads in COMMANDS)]


def select(names: Iterable[str]) -> list[Row]:
    """A row and the row that undoes it are chosen together."""
    wanted = set(names)
    for row in ROWS:
        if row.undoes and wanted & {row.name, row.undoes}:
            wanted |= {row.name, row.undoes}
    return [row for row in ROWS if row.name in wanted]


def _keys(kind: str, records: int) -> Iterator[list[str]]:
    """As `ram bench` writes them, in batches."""
    for first in range(0, records, 1000):
        yield [f"bench:{number:010}:{kind}" for number in range(first, min(first + 1000, records))]


def fill(port: int, kind: str, records: int) -> None:
    command, *arguments = COLLECTIONS[kind]
    # Encoded once: Python would otherwise be slower than the servers.
    head = f"*{2 + len(arguments)}\r\n${len(command)}\r\n{command}\r\n"
    tail = "".join(f"${len(word)}\r\n{word}\r\n" for word in arguments)
    with socket.create_connection(("127.0.0.1", port)) as client, client.makefile("rb") as replies:
        for keys in _keys(kind, records):
            batch = "".join(f"{head}${len(key)}\r\n{key}\r\n{tail}" for key in keys)
            client.sendall(batch.encode())
            for key in keys:
                if (reply := replies.readline()) != b":%d\r\n" % ELEMENTS:
                    sys.exit(f"{command} {key}: the reply is {reply!r}")


def check(port: int, kind: str, records: int) -> None:
    """Exits unless the first collections still have their size. A write that missed its element
    would have added one, and pops that did not match the pushes would have changed the lists."""
    length = {"hash": "HLEN", "zset": "ZCARD", "list": "LLEN"}[kind]
    with resp.Client(port) as client:
        sizes = set(client.call_all([(length, key) for key in next(_keys(kind, records))]))
    if sizes != {ELEMENTS}:
        sys.exit(f"each {kind} should have {ELEMENTS} elements, but their sizes are {sizes}")
