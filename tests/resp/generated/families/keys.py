"""Commands for keys of any type."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Words, any_order, near

# TTLs are multiples of a day, so that those which differ do so by more than a slow test takes.
DAY = 86_400


def ttl(key: str) -> Command:
    return Command(("TTL", key), near(3600))


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key = draw.key

    def expire() -> Words:
        return ("EXPIRE", key(), DAY * draw.randint(1, 99), *draw.some("NX", "XX"))

    def two_keys() -> tuple[str, str]:
        """Mostly of one family."""
        family = draw.choice(draw.families)
        return key(family), key(family)

    return [
        expire, expire, expire,
        lambda: ttl(key()),
        lambda: ttl(key()),
        lambda: ("PERSIST", key()),
        lambda: draw.one(("PEXPIREAT", key(), 1), ("DEL", key(), key()), ("UNLINK", key())),
        lambda: ("EXISTS", key(), key()),
        lambda: ("TOUCH", key(), key()),
        lambda: ("TYPE", key()),
        lambda: ("DBSIZE",),
        lambda: Command(("KEYS", draw.one("*", "*1")), any_order()),
        lambda: (draw.one("RENAME", "RENAMENX"), *two_keys()),
        lambda: ("COPY", *two_keys(), *draw.maybe("REPLACE")),
        lambda: Command(("COPY", *two_keys(), "DB", 1, "REPLACE"), may_damage=False),
        lambda: Command(("MOVE", key(), 1), may_damage=False),
    ]


def extremes(draw: Draw) -> list[Callable[[], Any]]:
    return [
        lambda: ("PEXPIREAT", draw.key(), draw.one(2 ** 63 - 1, 2 ** 62, 2 ** 53 + 1)),
        lambda: ("PEXPIRE", draw.key(), 2 ** 62),
        lambda: ("COPY", draw.key(), draw.one("", b"\r\n", "k" * 65_535), "REPLACE"),
        lambda: ("COPY", draw.key(), draw.key(), "DB", "named", "REPLACE"),
        lambda: ("PFADD", "counted", *draw.elements(draw.size)),
    ]
