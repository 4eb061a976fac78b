"""Blocking pops. Each follows a push to its last key, so it never waits."""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Command, Words, equal_scores

USES = ("lists", "sorted_sets")


def commands(draw: Draw) -> list[Callable[[], Any]]:
    def timeout() -> Any:
        return draw.one(0, 1, "0.01", "1e1", 0, 1, -1, "soon", "")

    def end() -> str:
        return draw.one("LEFT", "RIGHT")

    def count() -> Words:
        return draw.maybe("COUNT", draw.count())

    def after_push(family: str, make: Callable[[list[str]], Words]) -> list[Any]:
        keys = [draw.key(family) for _ in range(draw.randint(1, 3))]
        push = ("RPUSH", keys[-1]) if family == "lists" else ("ZADD", keys[-1], draw.randrange(9))
        return [Command((*push, draw.element()), may_damage=False),
                Command(make(keys), equal_scores, may_damage=False, in_scripts=False)]

    return [
        lambda: after_push("lists", lambda keys: (draw.one("BLPOP", "BRPOP"), *keys, timeout())),
        lambda: after_push("lists", lambda keys: (
            "BLMPOP", timeout(), len(keys), *keys, end(), *count())),
        lambda: after_push("lists", lambda keys: (
            "BLMOVE", keys[-1], keys[0], end(), end(), timeout())),
        lambda: after_push("lists", lambda keys: ("BRPOPLPUSH", keys[-1], keys[0], timeout())),
        lambda: after_push("sorted_sets", lambda keys: (
            draw.one("BZPOPMIN", "BZPOPMAX"), *keys, timeout())),
        lambda: after_push("sorted_sets", lambda keys: (
            "BZMPOP", timeout(), len(keys), *keys, draw.one("MIN", "MAX"), *count())),
    ]
