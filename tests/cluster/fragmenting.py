"""Patterns of writes and deletes that leave a few survivors all over a node's memory.

In each round, a pattern writes values of one size, and then removes 19 of every 20. The next round
has another size, and so cannot use the holes. test_compaction.py and bench/compaction run them.
"""

import dataclasses
import itertools
from typing import Any, Callable, Iterable, Sequence

MIB = 1 << 20
LOG_BYTES = 144 * MIB
HISTORY_BYTES = 64 * MIB
SURVIVOR_ONE_IN = 20

Words = Sequence[Any]


@dataclasses.dataclass(frozen=True)
class Pattern:
    sizes: Sequence[int]
    add: Callable[[int, int], Words]  # by the size and the number of the value
    remove: Callable[[int, int], Words]
    setup: Sequence[Words] = ()


def key(size: int, number: int) -> str:
    return f"{size}:{number}"


def value(size: int, number: int) -> str:
    return key(size, number).ljust(size, "v")


def strings(sizes: Sequence[int], setup: Sequence[Words] = ()) -> Pattern:
    return Pattern(sizes, lambda s, n: ("SET", key(s, n), value(s, n)), delete, setup)


def delete(size: int, number: int) -> Words:
    return "DEL", key(size, number)


def group(size: int, number: int) -> str:
    """One of 20 keys that grow side by side."""
    return key(size, number % SURVIVOR_ONE_IN)


def delete_group(size: int, number: int) -> Words:
    return "DEL", group(size, number)


DRIFT = range(1_000, 2_000, 100)
PATTERNS = {
    "strings": strings(DRIFT),
    "short-strings": strings(range(20, 320, 30)),
    "medium-strings": strings((2_100, 3_100, 4_200, 6_200, 10_300, 13_200)),
    "long-strings": strings((16_400, 33_000, 70_000, 300_000)),
    "ordered-table": strings(range(100, 600, 100),
                             [("RAM.CREATE", "sorted", "ORDERED"), ("SELECT", "sorted")]),
    "ttls": Pattern(range(100, 600, 100), lambda s, n: ("SET", key(s, n), value(s, n), "EX", 9_999),
                    lambda s, n: ("PEXPIRE", key(s, n), 1)),
    "small-lists": Pattern(DRIFT, lambda s, n: ("RPUSH", key(s, n), *["v" * 50] * (s // 50)),
                           delete),
    "small-streams": Pattern(DRIFT, lambda s, n: ("XADD", key(s, n), "*", "f", value(s, n)),
                             delete),
    "hash": Pattern(DRIFT, lambda s, n: ("HSET", "hash", key(s, n), value(s, n)),
                    lambda s, n: ("HDEL", "hash", key(s, n))),
    "set": Pattern(range(50, 300, 50), lambda s, n: ("SADD", "set", value(s, n)),
                   lambda s, n: ("SREM", "set", value(s, n))),
    "sorted-set": Pattern(DRIFT, lambda s, n: ("ZADD", "zset", n, value(s, n)),
                          lambda s, n: ("ZREM", "zset", value(s, n))),
    "lists": Pattern((200, 600, 3_000, 9_000), lambda s, n: ("RPUSH", group(s, n), value(s, n)),
                     delete_group),
    # Twenty strings get a page each in turn.
    "paged-strings": Pattern(
        (4_096,), lambda s, n: ("APPEND", key(s, n // 20_000 * 20 + n % 20), value(s, n)),
        lambda s, n: delete(s, n // 20_000 * 20 + n % 20)),
}


def call_all(client: Any, commands: Iterable[Words], size: int) -> None:
    rest = iter(commands)
    while batch := list(itertools.islice(rest, min(1_000, MIB // size + 1))):
        client.call_all(batch)


def fragment(node: Any, pattern: Pattern, total_bytes: int) -> None:
    with node.connect() as client:
        for words in pattern.setup:
            client.call(*words)
        for size in pattern.sizes:
            numbers = range(total_bytes // len(pattern.sizes) // (size + 40))
            call_all(client, (pattern.add(size, n) for n in numbers), size)
            call_all(client, (pattern.remove(size, n) for n in numbers if n % SURVIVOR_ONE_IN), 1)


def figures(node: Any) -> dict[str, int]:
    lines = node.ask("INFO", "memory", "stats").decode().splitlines()
    return {name: int(number) for name, _, number in (line.partition(":") for line in lines)
            if number.isdigit()}


def bound(node: Any, besides: int) -> int:
    """For the resident memory. `besides`: the empty node, the log and the watch history."""
    return besides + figures(node)["used_memory"] * 3 // 2 + 32 * MIB
