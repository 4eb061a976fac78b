"""The geo commands, also at the antimeridian and near the poles.

With COUNT, Redis returns members at equal distances in no defined order. So positions are random,
and the keys are hidden from the other families, whose scores often are equal.
"""

from typing import Any, Callable

from ..draw import Draw
from ..replies import Words

LATITUDE_MAX = 85.05112878
PLACES = ((13.4, 52.5), (0, 0), (180, -17), (-180, 66), (40, 84.9), (-179.9, -85), (-70, -80))
UNITS = {"m": 1, "KM": 1000, "ft": 0.3048, "mi": 1609.34}


def commands(draw: Draw) -> list[Callable[[], Any]]:
    one, maybe = draw.one, draw.maybe

    def key() -> str:
        return one(*["places"] * 12, "found", "found", "nowhere")

    def point() -> Words:
        spread = one(0.01, 0.3, 5, 60)
        longitude, latitude = (each + draw.uniform(-spread, spread) for each in one(*PLACES))
        latitude = max(-LATITUDE_MAX, min(latitude, LATITUDE_MAX))
        if abs(latitude) < LATITUDE_MAX and draw.chance(0.05):
            return one(180, -180), latitude
        return (longitude + 180) % 360 - 180, latitude

    def lengths(count: int) -> Words:
        unit = one(*UNITS)
        return (*(0 if draw.chance(0.03) else 10 ** draw.uniform(2, 7.7) / UNITS[unit]
                  for _ in range(count)), unit)

    def flat(options: list[Words]) -> list[Any]:
        return [word for option in options for word in option]

    def selection() -> list[Any]:
        return flat(draw.some(("ASC",), ("DESC",), ("COUNT", draw.count(), *maybe("ANY"))))

    def details() -> list[Any]:
        return draw.some("WITHDIST", "WITHHASH", "WITHCOORD")

    def area() -> list[Any]:
        parts = [("FROMLONLAT", *point()), ("FROMMEMBER", draw.element()),
                 ("BYRADIUS", *lengths(1)), ("BYBOX", *lengths(2))]
        return flat(draw.some(*parts) if draw.chance(0.1) else [one(*parts[:2]), one(*parts[2:])])

    def radius(suffix: str = "") -> Words:
        return (*one((f"GEORADIUS{suffix}", key(), *point()),
                     (f"GEORADIUSBYMEMBER{suffix}", key(), draw.element())),
                *lengths(1), *selection())

    def add(name: str, count: int, *options: str) -> Words:
        return ("GEOADD", name, *options,
                *flat([(*point(), member) for member in draw.elements(count)]))

    def scores(name: str) -> Words:
        return ("ZRANGE", name, 0, -1, "WITHSCORES")

    def on_string() -> list[Words]:
        name, _, *rest = one(radius(), radius("_RO"), add("", 1), ("GEOPOS", "", "a"))
        return [("SET", "text", 1), (name, "text", *rest)]

    return [
        lambda: [add("places", min(draw.size, 300)), scores("places")],
        lambda: add(one("places", "found"), 0, *draw.some("NX", "XX", "CH")),
        lambda: ("GEOADD", "places", *one((180.001, 0), (0, -85.06), ("inf", 0)), "outside"),
        lambda: (one("GEOPOS", "GEOHASH"), key(), *draw.elements()),
        lambda: ("GEODIST", key(), *draw.elements(2), *maybe(one(*UNITS))),
        *[lambda: ("GEOSEARCH", key(), *area(), *selection(), *details())] * 4,
        lambda: (*radius(one("", "_RO")), *details()),
        lambda: [(*radius(one("", "", "_RO")), "STORE", "found", *maybe(*details())),
                 scores("found")],
        lambda: [(*radius(), "STOREDIST", "distances"), scores("distances")],
        lambda: [("GEOSEARCHSTORE", "found", key(), *area(), *selection()), scores("found")],
        lambda: [("GEOSEARCHSTORE", "distances", key(), *area(), *selection(), "STOREDIST"),
                 scores("distances")],
        on_string,
    ]
