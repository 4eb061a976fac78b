"""Sets."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Reply, Words, any_order, picked, whole_scan

# Redis repeats ram's random SPOP with SREM.
SAME_EVENTS = {b"spop": b"srem"}


def fill(draw: Draw, key: str) -> Words:
    return ("SADD", key, *draw.elements(draw.size))


def contents(key: str) -> Command:
    return Command(("SMEMBERS", key), any_order())


def pop(key: str, *count: int) -> Command:
    def compare(ours: Reply, theirs: Reply, before: Reply) -> bool:
        taken = len(ours.leaves())
        if taken == 0:
            return ours == theirs
        return (taken == int(theirs.value) == min(count[0] if count else 1, len(before.leaves()))
                and ours.kind == (before.kind if count else b"$"))

    def instead(ours: Reply) -> Words:
        return ("SREM", key, *ours.leaves()) if ours.leaves() else ("SPOP", key, *count)

    return Command(("SPOP", key, *count), compare, before=("SMEMBERS", key), instead=instead)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key = draw.key

    def random_members() -> Command:
        name, count = key(), draw.count() * draw.one(1, -1)
        return Command(("SRANDMEMBER", name, *draw.maybe(count)), picked(distinct=count >= 0),
                       before=("SMEMBERS", name))

    def intersection_size() -> Words:
        keys = draw.keys()
        return ("SINTERCARD", len(keys), *keys, *draw.maybe("LIMIT", draw.count()))

    return [
        lambda: ("SADD", key(), *draw.elements()),
        lambda: ("SADD", key(), *draw.elements()),
        lambda: ("SREM", key(), *draw.elements()),
        lambda: ("SCARD", key()),
        lambda: ("SISMEMBER", key(), draw.element()),
        lambda: ("SMISMEMBER", key(), *draw.elements()),
        lambda: contents(key()),
        lambda: ("SMOVE", key(), key(), draw.element()),
        lambda: ("SMOVE", key(), key(), draw.element()),
        lambda: pop(key(), *draw.maybe(draw.count())),
        lambda: Command((draw.one("SPOP", "SRANDMEMBER"), key(),
                         *draw.one(("x",), (1, 1), (-2 ** 63,))), may_damage=False),
        lambda: Command(("SPOP", key(), draw.one(-1, "x", "1.0")), may_damage=False),
        random_members,
        lambda: Command((draw.one("SINTER", "SUNION", "SDIFF"), *draw.keys()), any_order()),
        lambda: Command((draw.one("SINTER", "SUNION", "SDIFF"), *draw.keys()), any_order()),
        lambda: (draw.one("SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), key(), *draw.keys()),
        intersection_size,
        lambda: Command(("SSCAN", key(), 0, *draw.maybe("MATCH", draw.pattern()), "COUNT", 99999),
                        whole_scan(), may_damage=False),
        lambda: Command(("SSCAN", key(), *draw.one(("x",), (0, "COUNT", 0), (0, "MATCH"),
                                                   (0, "TYPE", "set"))), may_damage=False),
    ]
