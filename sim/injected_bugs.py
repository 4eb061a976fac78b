#!/usr/bin/python3
"""Checks that the simulator catches each bug of sim/injected_bugs.txt with the right checker.

A bug's pinned seed runs first. A change of the code can move a bug to other seeds, so they are
searched if that one misses it. A failure by another checker does not count, and neither does a seed
that also fails without the bug.

This needs the mutated build: sim/mutants/mutate.py build.
"""

import argparse
import concurrent.futures
import dataclasses
import os
import pathlib
import re
import subprocess
import sys

TABLE = pathlib.Path(__file__).resolve().with_suffix(".txt")
MUTATE = TABLE.parent / "mutants" / "mutate.py"
MUTATED_SIM = str(TABLE.parent.parent / "build/mutants/build/release/ram-sim")
SEEDS_MAX = {"common": 300, "rare": 5000}
CONTROL_MODES = ("--seconds 10", "--seconds 10 --single-tries", "--seconds 10 --disks",
                 "--shards", "--shards --disks", "--seconds 10 --visits")
CONTROL_SEEDS = range(1, 5)


@dataclasses.dataclass(frozen=True)
class Bug:
    name: str
    kind: str  # a key of SEEDS_MAX
    seed: int
    flags: tuple[str, ...]
    message: str  # a regular expression for what its checker says


def read_table(text: str) -> list[Bug]:
    bugs = []
    for line in text.splitlines():
        if line.startswith("= "):
            message = line[2:]
        elif line and not line.startswith("#"):
            name, kind, seed, *flags = line.split()
            bugs.append(Bug(name, kind, int(seed), tuple(flags), message))
    return bugs


def bugs_that_tests_catch() -> set[str]:
    rows = "".join(path.read_text() for path in MUTATE.parent.glob("caught_by/*.txt"))
    return set(re.findall(r"(?m)^([^#\s]+) +\w+_test ", rows))


def choose(table: list[Bug], names: list[str], caught_by_tests: set[str]) -> list[Bug]:
    """`rare` leaves out the bugs that a test catches too, as a search for their seeds is slow."""
    return [bug for bug in table if bug.name in names
            or (bug.kind in names and not (bug.kind == "rare" and bug.name in caught_by_tests))]


def first_failure(program: str, flags: tuple[str, ...], seeds: range) -> tuple[int, str] | None:
    """The first of `seeds` that fails, and its message."""
    done = subprocess.run([program, "--from", str(seeds.start), "--count", str(len(seeds)), *flags,
                           "--stop-at-first"], capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return None
    failure = re.match(r"ram-sim --seed (\d+).*\n((?: .*\n)+)", done.stdout)
    if done.returncode != 1 or not failure:
        raise RuntimeError(f"{program} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return int(failure[1]), failure[2].strip()


def catch(program: str, bug: Bug) -> tuple[int | None, str]:
    """The seed that catches `bug`, if there is one, and a line for the report."""
    others = ""
    for seeds in range(bug.seed, bug.seed + 1), range(1, SEEDS_MAX[bug.kind] + 1):
        while seeds and (failure := first_failure(program, ("--mistake", bug.name, *bug.flags),
                                                  seeds)):
            seed, message = failure
            first_line = message.splitlines()[0][:160]
            if re.search(bug.message, message):
                if first_failure(program, bug.flags, range(seed, seed + 1)):
                    return None, f"FAILED: seed {seed} also fails without the bug"
                moved = "" if seed == bug.seed else " (not the pinned one: --renew)"
                return seed, f"caught by seed {seed}{moved}: {first_line}"
            others = f"; seed {seed} fails in another way: {first_line}"
            seeds = range(seed + 1, seeds.stop)
    return None, f"FAILED: no seed up to {SEEDS_MAX[bug.kind]} says /{bug.message}/{others}"


def trace_hash(program: str, flags: str) -> str | None:
    """None if the run fails."""
    done = subprocess.run([program, "--no-trace", *flags.split()], capture_output=True, text=True,
                          check=False)
    found = re.search(r"trace hash (\w+)", done.stdout)
    return found[1] if found and done.returncode == 0 else None


def compare(mutated: str, ordinary: str, jobs: int) -> int:
    """Without a bug, both builds must give the same traces. Returns the exit code."""
    def is_same(flags: str) -> bool:
        expected = trace_hash(ordinary, flags)
        return expected is not None and trace_hash(mutated, flags) == expected

    runs = [f"--seed {seed} {mode}" for mode in CONTROL_MODES for seed in CONTROL_SEEDS]
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        differing = [flags for flags, same in zip(runs, pool.map(is_same, runs)) if not same]
    for flags in differing:
        print(f"FAILED: {flags} fails, or has other traces in {mutated} than in {ordinary}")
    print(f"{len(runs) - len(differing)} passed, {len(differing)} failed")
    return 1 if differing else 0


def pin(name: str, seed: int) -> None:
    TABLE.write_text(re.sub(rf"(?m)^({re.escape(name)} +\w+) +\d+",
                            lambda row: f"{row[1]:<34}{seed:>5}", TABLE.read_text()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="BUG", help="a bug, `common` or `rare`")
    parser.add_argument("--sim", default=MUTATED_SIM)
    parser.add_argument("--compare", metavar="SIM",
                        help="instead, compare traces without a bug with the ordinary build's")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--renew", action="store_true", help="pin the seeds that were found")
    args = parser.parse_args()
    if bool(args.names) == bool(args.compare):
        parser.error("name either bugs or --compare")
    if args.sim == MUTATED_SIM and subprocess.call([MUTATE, "built", "ram-sim"]):
        return 2
    if args.compare:
        return compare(args.sim, args.compare, args.jobs)
    table = read_table(TABLE.read_text())
    if unknown := set(args.names) - {bug.name for bug in table} - set(SEEDS_MAX):
        parser.error(f"{TABLE.name} has no bug {', '.join(sorted(unknown))}")
    bugs = choose(table, args.names, bugs_that_tests_catch())
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        results = pool.map(lambda bug: catch(args.sim, bug), bugs)
        for number, (bug, (seed, line)) in enumerate(zip(bugs, results), 1):
            print(f"{number}/{len(bugs)} {bug.name}: {line}", flush=True)
            if seed is None:
                failed += 1
            elif args.renew:
                pin(bug.name, seed)
    print(f"{len(bugs) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
