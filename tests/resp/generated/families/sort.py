"""SORT and SORT_RO."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Words

USES = ("lists", "sets", "sorted_sets", "hashes", "strings")
# Changes no key, but clears `errno` in Redis 7.0. See differences.SORTS_WITH_STALE_ERRNO.
CLEAR_ERRNO = Command(("ZADD", "missing", "XX", "0.5", "member"), may_damage=False)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    def source(*families: str) -> str:
        return f"{draw.one(*families)}{draw.randrange(4)}"

    def options(*more: Words) -> list[Any]:
        limit = ("LIMIT", draw.randint(-2, 6), draw.one(-1, 0, 1, 4, 1000))
        return [word for option in draw.some(("ASC",), ("DESC",), limit, *more) for word in option]

    def store() -> Words:
        return draw.maybe("STORE", draw.key("lists"))

    def numbers() -> list[Words | Command]:
        """The elements 0 to 4 select keys of the other families."""
        key = source("lists")
        elements = [draw.one(0, 1, 2, 3, 4, 10, -2) for _ in range(draw.randint(1, 9))]
        field = draw.one("weight", "missing")
        patterns = (("BY", "strings*"), ("BY", f"hashes*->{field}"), ("BY", "nosort"), ("GET", "#"),
                    ("GET", "strings*"), ("GET", f"hashes*->{field}"), ("GET", "hashes*->"),
                    ("GET", "constant"))
        return [("DEL", key), ("RPUSH", key, *elements),
                ("HSET", source("hashes"), "weight", draw.randint(-3, 3)),
                CLEAR_ERRNO, ("SORT_RO", key, *options(*patterns)),
                CLEAR_ERRNO, ("SORT", key, *options(*patterns), *store())]

    return [
        numbers,
        lambda: [CLEAR_ERRNO,
                 ("SORT", source("lists", "sets", "sorted_sets", "hashes"), *options(), *store())],
        # Without STORE, Redis compares only up to the first zero byte, and by its locale.
        lambda: ("SORT", source("lists", "sets", "sorted_sets"), "ALPHA", *options(), "STORE",
                 draw.key("lists")),
        lambda: ("SORT", source("lists", "sets", "sorted_sets"), "BY", "nosort", *options(),
                 "STORE", draw.key("lists")),
    ]
