"""Sorted sets."""

import functools
from typing import Any, Callable

import differences

from ..draw import Draw
from ..replies import Command, Reply, Words, equal_scores, picked, whole_scan

USES = ("sets",)

ODD_SCORES = ("inf", "-inf", "+inf", "0.1", "1e-7", "1e17", "-1.5e300", "9007199254740993", "0x10",
              "5e-324", "3.0", "123456789012345678")


def score(draw: Draw) -> Any:
    if draw.chance(0.05):
        odd = draw.choice(ODD_SCORES)
        # Valkey refuses it, which would end most sequences early.
        return 16 if odd == "0x10" and draw.peer == differences.VALKEY_9 else odd
    return draw.randint(-4, draw.size // 2 + 4) / 2


def scored(draw: Draw, count: int = 0) -> list[Any]:
    return [word for member in draw.elements(count) for word in (score(draw), member)]


def with_scores_as_numbers(reply: Reply) -> Reply:
    """For ZSCAN, where Redis writes large integers in two ways."""
    cursor, page = reply.value
    parts = [Reply(part.kind, float(part.value)) if at % 2 else part
             for at, part in enumerate(page.value)]
    return Reply(reply.kind, (cursor, Reply(page.kind, tuple(parts))))


def same_scan(ours: Reply, theirs: Reply, _: Any) -> bool:
    return whole_scan(2)(with_scores_as_numbers(ours), with_scores_as_numbers(theirs), None)


def fill(draw: Draw, key: str) -> Words:
    return ("ZADD", key, *scored(draw, draw.size))


def contents(key: str) -> Command:
    return Command(("ZRANGE", key, 0, -1, "WITHSCORES"), equal_scores)


def commands(draw: Draw) -> list[Callable[[], Any]]:
    key = draw.key

    def score_bounds(reverse: bool = False) -> list[str]:
        bounds = [draw.one("-inf", score(draw), score(draw)), draw.one("+inf", score(draw))]
        return [draw.one("", "", "(") + str(bound) for bound in bounds][::-1 if reverse else 1]

    def member_bounds(reverse: bool = False) -> list[bytes]:
        low, high = (draw.one(b"[", b"(") + member for member in sorted(draw.elements(2)))
        bounds = [draw.one(b"-", low, low, low, high, b"+"), draw.one(b"+", high, high, high, b"-")]
        return bounds[::-1 if reverse else 1]

    def limit() -> Words:
        return draw.maybe("LIMIT", draw.one(0, 1, -1, draw.count()), draw.one(-1, draw.count()))

    def scores() -> Words:
        return draw.maybe("WITHSCORES")

    def any_range() -> Words:
        reverse = draw.maybe("REV")
        if draw.chance(0.5):
            return (*score_bounds(bool(reverse)), "BYSCORE", *reverse, *limit())
        return (draw.index(), draw.index(), *reverse, *(limit() if draw.chance(0.1) else ()))

    def by_member() -> list[Any]:
        """Such ranges are defined only while all scores are equal."""
        reverse = draw.maybe("REV")
        bounds = member_bounds(bool(reverse))
        return [Command(("ZUNIONSTORE", "equal", 1, key(), "WEIGHTS", 0), may_damage=False),
                draw.one(("ZRANGEBYLEX", "equal", *member_bounds(), *limit()),
                         ("ZREVRANGEBYLEX", "equal", *member_bounds(True), *limit()),
                         ("ZLEXCOUNT", "equal", *member_bounds()),
                         ("ZREMRANGEBYLEX", "equal", *member_bounds()),
                         ("ZRANGE", "equal", *bounds, "BYLEX", *reverse, *limit()),
                         ("ZRANGESTORE", key(), "equal", *bounds, "BYLEX", *reverse, *limit())),
                contents("equal")]

    def sources() -> Words:
        keys = [key(draw.one("", "", "sets")) for _ in range(draw.randint(1, 3))]
        return (len(keys), *keys)

    def weighted_sources() -> Words:
        words = sources()
        weights = [draw.one(1, 2, -1, 0, 0.5, "inf") for _ in range(words[0])]
        count = () if draw.peer in differences.LACKS_AGGREGATE_COUNT.peers else ("COUNT",)
        return (*words, *draw.maybe("WEIGHTS", *weights),
                *draw.maybe("AGGREGATE", draw.one("SUM", "MIN", "max", *count)))

    def random_members() -> Command:
        name, count, with_scores = key(), draw.count() * draw.one(1, -1), scores()
        return Command(("ZRANDMEMBER", name, *((count, *with_scores) if with_scores
                                               else draw.maybe(count))),
                       picked(distinct=count >= 0, width=1 + len(with_scores)),
                       before=("ZRANGE", name, 0, -1, *with_scores))

    def pop_first() -> Words:
        keys = draw.keys()
        return ("ZMPOP", len(keys), *keys, draw.one("MIN", "MAX"),
                *draw.maybe("COUNT", draw.count()))

    makers: list[Callable[[], Any]] = [
        lambda: ("ZADD", key(), *scored(draw)),
        lambda: ("ZADD", key(), *draw.some("NX", "XX", "GT", "LT", "CH", "INCR"), *scored(draw)),
        lambda: ("ZADD", key(), *draw.some("NX", "XX", "GT", "LT"), "INCR", *scored(draw, 1)),
        lambda: ("ZINCRBY", key(), *scored(draw, 1)),
        lambda: ("ZREM", key(), *draw.elements()),
        lambda: ("ZCARD", key()),
        lambda: ("ZSCORE", key(), draw.element()),
        # With WITHSCORE, they take one argument more than in Redis 7.0.
        lambda: Command((draw.one("ZRANK", "ZREVRANK"), key(), draw.element()), may_damage=False),
        lambda: ("ZMSCORE", key(), *draw.elements()),
        lambda: ("ZCOUNT", key(), *score_bounds()),
        lambda: ("ZRANGE", key(), *any_range(), *scores()),
        lambda: ("ZRANGE", key(), 0, 5, *draw.some("REV", "REV", "BYSCORE", "BYSCORE", "BYLEX")),
        lambda: ("ZREVRANGE", key(), draw.index(), draw.index(), *scores()),
        lambda: ("ZRANGEBYSCORE", key(), *score_bounds(), *scores(), *limit()),
        lambda: ("ZREVRANGEBYSCORE", key(), *score_bounds(True), *limit(), *scores()),
        lambda: ("ZRANGESTORE", key(), key(), *any_range()),
        by_member, by_member,
        lambda: ("ZREMRANGEBYRANK", key(), draw.index(), draw.index()),
        lambda: ("ZREMRANGEBYSCORE", key(), *score_bounds()),
        lambda: (draw.one("ZPOPMIN", "ZPOPMAX"), key(), *draw.maybe(draw.count())),
        pop_first,
        random_members,
        lambda: Command(("ZRANDMEMBER", key(), *draw.one(
            ("x",), (1, 1), (-2 ** 63,), (2 ** 62, "WITHSCORES", 1), (-2 ** 62, "WITHSCORES"))),
            may_damage=False),
        lambda: (draw.one("ZUNION", "ZINTER"), *weighted_sources(), *scores()),
        lambda: (draw.one("ZUNIONSTORE", "ZINTERSTORE"), key(), *weighted_sources()),
        lambda: ("ZDIFF", *sources(), *scores()),
        lambda: ("ZDIFFSTORE", key(), *sources()),
        lambda: ("ZINTERCARD", *sources(), *draw.maybe("LIMIT", draw.count())),
        lambda: Command(("ZSCAN", key(), 0, *draw.maybe("MATCH", draw.pattern()), "COUNT", 99999),
                        same_scan, may_damage=False),
    ]

    def with_score_comparison(make: Callable[[], Any]) -> Any:
        made = make()
        return Command(made, equal_scores) if isinstance(made, tuple) else made

    return [functools.partial(with_score_comparison, make) for make in makers]
