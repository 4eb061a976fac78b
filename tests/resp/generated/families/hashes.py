"""Hashes. HGETDEL and HSCAN NOVALUES are newer than the Redis that they would be compared with."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Words, any_order, picked, whole_scan


def pairs(draw: Draw, count: int = 0) -> list[bytes]:
    return [word for field in draw.elements(count) for word in (field, draw.element())]


def fill(draw: Draw, key: str) -> Words:
    return ("HSET", key, *pairs(draw, draw.size))


def contents(key: str) -> Command:
    return Command(("HGETALL", key), any_order(2))


def random_fields(draw: Draw) -> Command:
    key = draw.key()
    if draw.chance(0.3):
        return Command(("HRANDFIELD", key), picked(False), before=("HKEYS", key))
    count = draw.count() * draw.one(1, -1)
    if draw.chance(0.5):
        return Command(("HRANDFIELD", key, count), picked(count > 0), before=("HKEYS", key))
    return Command(("HRANDFIELD", key, count, "WITHVALUES"), picked(count > 0, 2),
                   before=("HGETALL", key))


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key, field = draw.key, draw.element
    return [
        lambda: (draw.one("HSET", "HSET", "HMSET"), key(), *pairs(draw)),
        lambda: ("HSETNX", key(), field(), draw.element()),
        lambda: ("HDEL", key(), *draw.elements()),
        lambda: ("HDEL", key(), *draw.elements(draw.one(3, 5 * draw.size))),
        lambda: (draw.one("HGET", "HEXISTS", "HSTRLEN"), key(), field()),
        lambda: ("HMGET", key(), *draw.elements()),
        lambda: ("HLEN", key()),
        lambda: contents(key()),
        lambda: Command((draw.one("HKEYS", "HVALS"), key()), any_order()),
        lambda: ("HINCRBY", key(), field(), draw.one(1, -7, 0, 2 ** 63 - 1, -2 ** 63)),
        lambda: ("HINCRBYFLOAT", key(), field(), draw.one("0.5", "-3", "1e10", "inf", "nan")),
        lambda: Command(("HSCAN", key(), 0, "COUNT", 4000, *draw.maybe("MATCH", draw.pattern())),
                        whole_scan(2), may_damage=False),
        lambda: random_fields(draw),
        lambda: Command(("HRANDFIELD", key(),
                         *draw.one((-2 ** 63,), (2 ** 62, "WITHVALUES"), (1, "x"))),
                        may_damage=False),
    ]
