"""Lists, without the commands that block."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Words


def fill(draw: Draw, key: str) -> Words:
    return ("RPUSH", key, *draw.elements(draw.size))


def contents(key: str) -> Words:
    return ("LRANGE", key, 0, -1)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key, element, index = draw.key, draw.element, draw.index

    def end() -> str:
        return draw.one("LEFT", "RIGHT", "left")

    def counted_keys() -> Words:
        keys = draw.keys()
        return (len(keys), *keys)

    def position_options() -> list[Any]:
        options = draw.some(("RANK", draw.one(1, 2, 3, -1, -2, 0)),
                            ("COUNT", draw.one(0, 1, 2, -1)), ("MAXLEN", draw.count()))
        return [word for option in options for word in option]

    def remove_repeated() -> list[Words]:
        name, repeated = key(), element()
        return [(draw.one("LPUSH", "RPUSH"), name, repeated, repeated, element(), repeated),
                ("LPOS", name, repeated, *position_options()),
                ("LREM", name, draw.randint(-4, 4), repeated)]

    return [
        lambda: (draw.one("LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), key(), *draw.elements()),
        lambda: (draw.one("LPUSH", "RPUSH"), key(), *draw.elements()),
        lambda: (draw.one("LPOP", "RPOP"), key()),
        lambda: (draw.one("LPOP", "RPOP"), key(), draw.count()),
        lambda: ("LMPOP", *counted_keys(), end(), *draw.maybe("COUNT", draw.count())),
        lambda: ("LMOVE", key(), key(), end(), end()),
        lambda: ("RPOPLPUSH", key(), key()),
        lambda: ("LLEN", key()),
        lambda: ("LINDEX", key(), index()),
        lambda: ("LRANGE", key(), index(), index()),
        lambda: ("LPOS", key(), element(), *position_options()),
        lambda: ("LSET", key(), index(), element()),
        lambda: ("LTRIM", key(), *draw.one((index(), index()), (draw.randint(0, 3), -2))),
        lambda: ("LREM", key(), draw.one(0, 1, -1, 2, -2), element()),
        lambda: ("LINSERT", key(), draw.one("BEFORE", "AFTER"), element(), element()),
        remove_repeated,
    ]
