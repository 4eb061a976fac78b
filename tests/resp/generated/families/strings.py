"""Strings and bitmaps. In the tests of other families, these commands meet keys of other types."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Words
from .keys import DAY


def fill(draw: Draw, key: str) -> Words:
    return ("SET", key, draw.element())


def contents(key: str) -> Words:
    return ("GET", key)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    value = draw.element

    def key() -> str:
        return draw.key(draw.choice(draw.families))

    def own_key() -> str:
        """For commands that replace a value of any type."""
        return key() if draw.chance(0.2) else draw.key()

    def place() -> int:
        return draw.randint(-12, 12)

    return [
        lambda: ("GET", key()),
        lambda: ("SET", own_key(), value(), *draw.some("NX", "XX", "GET", "KEEPTTL")),
        lambda: ("SET", key(), value(), "GET", *draw.some("NX", "XX")),
        lambda: ("SET", own_key(), value(), "EX", DAY, *draw.maybe("GET")),
        lambda: ("SETNX", key(), value()),
        lambda: ("GETSET", key(), value()),
        lambda: ("GETDEL", key()),
        lambda: ("GETEX", key(), *draw.one((), ("PERSIST",), ("EX", 2 * DAY))),
        lambda: ("MGET", key(), key(), key()),
        lambda: ("MSET", own_key(), value(), own_key(), value()),
        lambda: ("MSETNX", key(), value(), key(), value()),
        lambda: ("STRLEN", key()),
        lambda: ("APPEND", key(), value()),
        lambda: (draw.one("INCR", "DECR"), key()),
        lambda: ("INCRBY", key(), draw.one(5, -5, 2 ** 63 - 1)),
        lambda: ("INCRBYFLOAT", key(), draw.one("0.5", "-3", "1e10")),
        lambda: ("GETRANGE", key(), place(), place()),
        lambda: ("SETRANGE", key(), place(), value()),
        lambda: ("SETBIT", key(), draw.randrange(100), draw.randrange(2)),
        lambda: ("GETBIT", key(), draw.randrange(100)),
        lambda: ("BITCOUNT", key(), *draw.maybe(place(), place())),
        lambda: ("BITPOS", key(), draw.randrange(2), *draw.maybe(place())),
        lambda: ("BITOP", draw.one("AND", "OR", "XOR"), own_key(), key(), key()),
        lambda: ("BITFIELD", key(), *draw.one(("GET", "u8", 3), ("INCRBY", "i5", 9, 7))),
        lambda: ("LCS", key(), key(), "LEN") if not draw.has_long_elements else ("GET", key()),
    ]
