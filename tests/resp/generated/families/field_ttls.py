"""TTLs on hash fields. Redis and Valkey word their errors differently, so none is provoked here."""

from typing import Any, Callable

import differences

from ..draw import Draw
from ..replies import Command, Reply, Words
from . import hashes

PEERS = differences.NEWER
USES = ("hashes",)

FUTURE = 4_000_000_000
DAY = 86_400


def fields(draw: Draw, count: int = 0) -> Words:
    names = draw.elements(count)
    return ("FIELDS", len(names), *names)


def pairs(draw: Draw) -> Words:
    words = hashes.pairs(draw)
    return ("FIELDS", len(words) // 2, *words)


def about_equal(unit: int) -> Callable[..., bool]:
    def compare(ours: Reply, theirs: Reply, _: Any) -> bool:
        both = zip(map(int, ours.leaves()), map(int, theirs.leaves()), strict=True)
        return all(a == b or (min(a, b) > 0 and abs(a - b) < 600 * unit) for a, b in both)
    return compare


def commands(draw: Draw) -> list[Callable[[], Any]]:
    def command(name: str, *words: Any, **options: Any) -> Command:
        return Command((name, draw.key("hashes"), *words), may_damage=False, **options)

    def deadline() -> int:
        # Valkey has other events for a time in the past.
        is_past = draw.chance(0.1) and draw.peer != differences.VALKEY_9
        return 1 if is_past else FUTURE + DAY * draw.randrange(4)

    def ttl() -> int:
        return DAY * draw.randint(1, 9)

    def expiry(other: str) -> Any:
        return draw.one((), (other,), ("EX", ttl()), ("PX", 1000 * ttl()), ("EXAT", deadline()),
                        ("PXAT", 1000 * deadline()))

    def one_of(*options: str) -> Words:
        return draw.maybe(draw.one(*options))

    rules = ("NX", "XX", "GT", "LT")
    of_key = ("NX", "XX") if draw.peer == differences.VALKEY_9 else ()
    return [
        lambda: command("HEXPIREAT", deadline(), *one_of(*rules), *fields(draw, draw.size)),
        lambda: command("HPEXPIREAT", 1000 * deadline(), *one_of(*rules), *fields(draw)),
        lambda: command("HEXPIRE", ttl(), *one_of("NX", "XX"), *fields(draw)),
        lambda: command("HPEXPIRE", 1000 * ttl(), *one_of("NX", "XX"), *fields(draw)),
        lambda: command("HPERSIST", *fields(draw)),
        lambda: command("HGETEX", *expiry("PERSIST"), *fields(draw)),
        lambda: command("HSETEX", *one_of("FNX", "FXX", *of_key), *expiry("KEEPTTL"), *pairs(draw)),
        lambda: command("HGETDEL", *fields(draw)),
        lambda: command(draw.one("HTTL", "HEXPIRETIME"), *fields(draw, draw.size),
                        compare=about_equal(1)),
        lambda: command(draw.one("HPTTL", "HPEXPIRETIME"), *fields(draw, draw.size),
                        compare=about_equal(1000)),
    ]
