"""Strings around and above 16 KiB, which are stored in pages of 4 KiB once they are edited."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Words
from .keys import DAY

PAGE = 4096
SIZES = (0, 4 * PAGE - 1, 4 * PAGE, 4 * PAGE + 1, 5 * PAGE, 6 * PAGE + 100)


def filling(draw: Draw, size: int) -> bytes:
    return draw.one(draw.randbytes(size), bytes(size), b"\xff" * size)


def fill(draw: Draw, key: str) -> Words:
    value = filling(draw, draw.choice(SIZES))
    return draw.one(("SET", key, value), ("APPEND", key, value))


def contents(key: str) -> Words:
    return ("GET", key)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key, one, maybe = draw.key, draw.one, draw.maybe

    def byte() -> int:
        """Mostly near the end of a page."""
        return max(0, PAGE * draw.randrange(8) + one(draw.randint(-9, 9), draw.randrange(PAGE)))

    def bit() -> int:
        return 8 * byte() + draw.randrange(8)

    def part() -> bytes:
        return filling(draw, one(0, 1, 1, 20, 300, PAGE, 2 * PAGE + 5))

    def span() -> Words:
        return one((byte(), byte()), (-byte(), -1), (bit(), bit(), "BIT"), (bit(), -1, "BIT"))

    def field() -> Words:
        return (one("u1", "u8", "i5", "u63", "i64"), bit())

    def operation() -> Words:
        number = one(0, 1, -1, 200, 2 ** 62)
        return one(("GET", *field()), ("SET", *field(), number), ("INCRBY", *field(), number),
                   ("OVERFLOW", one("WRAP", "SAT", "FAIL")))

    def add_to_no_hyperloglog() -> list[Command]:
        """APPEND creates the key, so PFADD never creates a HyperLogLog that other commands could
        damage. See differences.MISSES_DAMAGED_TAIL."""
        name = key()
        return [Command(("APPEND", name, ""), may_damage=False),
                Command(("PFADD", name, "a"), may_damage=False)]

    return [
        lambda: ("SETBIT", key(), bit(), draw.randrange(2)),
        lambda: ("SETBIT", key(), bit(), draw.randrange(2)),
        lambda: ("SETRANGE", key(), byte(), part()),
        lambda: ("APPEND", key(), part()),
        lambda: ("BITFIELD", key(), *(word for _ in range(one(1, 2, 6)) for word in operation())),
        lambda: ("BITFIELD_RO", key(), "GET", *field(), "GET", *field()),
        lambda: ("GETBIT", key(), bit()),
        lambda: ("GETRANGE", key(), *one((byte(), byte()), (-byte(), -1))),
        lambda: ("BITCOUNT", key(), *maybe(*span())),
        lambda: ("BITPOS", key(), draw.randrange(2), *one((), (byte(),), span())),
        lambda: ("STRLEN", key()),
        lambda: one(("GET", key()), ("MGET", key(), key()), ("GETEX", key(), "EX", DAY)),
        lambda: one(("BITOP", one("AND", "OR", "XOR"), key(), key(), key()),
                    ("GETSET", key(), part()), ("GETDEL", key()), ("INCR", key()),
                    ("INCRBYFLOAT", key(), 1), add_to_no_hyperloglog()),
        lambda: one(("RENAME", key(), key()), ("COPY", key(), key(), "REPLACE")),
    ]
