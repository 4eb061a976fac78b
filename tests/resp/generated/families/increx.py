"""INCREX."""

from typing import Any, Callable

import differences

from ..draw import Draw
from .keys import DAY, ttl

PEERS = (differences.REDIS_8,)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    one = draw.one

    def number() -> Any:
        return one(0, 1, 5, -3, 10, -10, 100, one(2 ** 63 - 1, -2 ** 63, "0.5", "inf", "x"))

    def increx() -> list[Any]:
        key = draw.key("strings")
        options = [*draw.some(("BYINT", number()), ("BYFLOAT", number()), ("SATURATE",)),
                   *draw.some(("LBOUND", number()), ("UBOUND", number()), ("SATURATE",)),
                   *draw.some(("EX", one(DAY, 2 * DAY, 0)), ("ENX",), ("PERSIST",))]
        draw.shuffle(options)
        return [("INCREX", key, *(word for option in options for word in option)), ("GET", key),
                ttl(key)]

    return [*[increx] * 6, lambda: ("SET", draw.key("strings"), number())]
