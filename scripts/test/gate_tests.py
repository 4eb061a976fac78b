#!/usr/bin/python3
"""Chooses the long tests of `./test release`, and cuts their rounds.

    gate_tests.py targets PART BUILD         prints the programs that the tests of PART need
    gate_tests.py write PART BUILD FOLDER    after that build: writes them into FOLDER, for ctest
"""

import pathlib
import re
import sys

import only
from names import Entry

# For each part: a pattern for the names of long tests, and what their rounds are divided by. The
# first pattern that matches counts, and None leaves the test to `./test long`.
PARTS: dict[str, dict[str, int | None]] = {
    "clusters": {
        # These mostly wait, and have no rounds to cut.
        r"cluster_(compaction_long|dead_member|light_rest_long|idle_disk_long)": None,
        r"cluster_big_state": 1,
        r"cluster_light_peak_long": 1,
        r"cluster_.*": 4,
    },
    "protocol": {
        r"resp_(every_write|memory_pressure)_long": 1,
        r"queues_.*": 1,
        r"beam_.*_(SUITE|long)": 1,
        r"resp_(generated.*|round_trip)_long": 10,
        r"resp_ioredis_failovers_long": 10,
    },
}
# The variables that say how often or how long a test repeats. RAM_CROWDS has a range of seeds,
# and then single ones that have failed before.
ROUNDS = re.compile(r"(RAM_(?:\w+_ROUNDS|\w+_SECONDS|SEEDS|FAILOVERS|SPLIT_KILLS|HAND_OFFS)="
                    r"|RAM_CROWDS=\d+-)(\d+)([,\d]*)")


def with_fewer_rounds(entry: Entry, divisor: int) -> Entry:
    def cut(words: list[str]) -> list[str]:
        return [f"{found[1]}{-(-int(found[2]) // divisor)}{found[3]}"
                if (found := ROUNDS.fullmatch(word)) else word for word in words]

    environment = cut(entry.properties.get("ENVIRONMENT", []))
    return Entry(entry.name, cut(entry.command), entry.properties | {"ENVIRONMENT": environment})


def choose(entries: list[Entry], divisors: dict[str, int | None]) -> list[Entry]:
    """Exits if a pattern matches nothing, so that a renamed test cannot leave the gate unseen."""
    chosen = []
    unused = set(divisors)
    for entry in entries:
        pattern = next((each for each in divisors if re.fullmatch(each, entry.name)), None)
        if pattern is None or not entry.has_label("long"):
            continue
        unused.discard(pattern)
        if divisor := divisors[pattern]:
            chosen.append(with_fewer_rounds(entry, divisor))
    if unused:
        sys.exit(f"gate_tests.py: no long test matches {' or '.join(sorted(unused))}")
    return only.with_fixtures(chosen, entries)


def main(arguments: list[str]) -> int:
    match arguments:
        case ["targets", part, build] if part in PARTS:
            chosen = choose(only.read_entries(only.ROOT / build), PARTS[part])
            print(*only.targets_of(chosen, only.ROOT / build))
            return 0
        case ["write", part, build, folder] if part in PARTS:
            only.write(choose(only.read_entries(only.ROOT / build), PARTS[part]),
                       pathlib.Path(folder))
            return 0
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
