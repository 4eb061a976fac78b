"""The tables of bench/compare."""

from typing import Sequence

import peers
from runs import Runs, ratio, ratio_with_range, with_range
from servers import rounded, table
from system import System
from workloads import Row

TITLE_SUFFIXES = {"cpu_us": "", "p50_us": ": p50"}


def against_best_peer(runs: Runs, rows: Sequence[Row], ram: System,
                      replicated: Sequence[System]) -> str:
    lines = []
    for row in rows:
        ours = runs.each(row.figure, row.load.title, ram.title)
        best = min((peer.title for peer in replicated),
                   key=lambda title: runs.median(row.figure, row.load.title, title))
        theirs = runs.each(row.figure, row.load.title, best)
        each = [one / other for one, other in zip(ours, theirs)]
        lines.append([row.load.title + TITLE_SUFFIXES[row.figure],
                      rounded(runs.median(row.figure, row.load.title, ram.title)), best,
                      f"{ratio(ours, theirs):.2f}", f"{min(each):.2f}", f"{max(each):.2f}"])
    return table(["workload", "ram, µs", "best peer", "ratio", "lowest", "highest"], lines)


def against_first_build(runs: Runs, rows: Sequence[Row], rams: Sequence[System]) -> str:
    first, *others = rams
    return table([f"ratio to {first.title}", *(other.title for other in others)],
                 [[row.load.title + TITLE_SUFFIXES[row.figure],
                   *(ratio_with_range(runs.each(row.figure, row.load.title, other.title),
                                      runs.each(row.figure, row.load.title, first.title))
                     for other in others)] for row in rows])


def every_system(runs: Runs, rows: Sequence[Row], systems: Sequence[System]) -> str:
    """Leaves out the rows that only the first system has."""
    def cell(row: Row, system: System) -> str:
        case = row.load.title, system.title
        if not runs.each("rate", *case):
            return ""
        return f"{rounded(runs.median('rate', *case))} · {with_range(runs.each('cpu_us', *case))}"

    lines = []
    for row in rows:
        lines.append([row.load.title, *(cell(row, system) for system in systems)])
        if row.figure == "p50_us":
            latencies = [runs.each("p50_us", row.load.title, system.title) for system in systems]
            lines.append([f"{row.load.title}: p50 µs",
                          *(with_range(each) if any(each) else "" for each in latencies)])
    return table(["", *(system.title for system in systems)],
                 [line for line in lines if len(systems) == 1 or any(line[2:])])


def script_cost(runs: Runs, rows: Sequence[Row], systems: Sequence[System]) -> str:
    """Empty unless both EVAL and SET were measured."""
    titles = {row.name: row.load.title for row in rows}
    lines = [[f"pipeline {depth}",
              *(ratio_with_range(runs.each("cpu_us", titles[f"eval{depth}"], system.title),
                                 runs.each("cpu_us", titles[f"set{depth}"], system.title))
                for system in systems)]
             for depth in (1, 16) if {f"eval{depth}", f"set{depth}"} <= titles.keys()]
    head = ["CPU time of EVAL ÷ SET", *(system.title for system in systems)]
    return table(head, lines) if lines else ""


def sections(runs: Runs, rows: Sequence[Row], systems: Sequence[System],
             resident_bytes: dict[str, float]) -> list[str]:
    """The summary for RESULTS.md, and then the details."""
    rams, replicated, others = ([system for system in systems if system.name in names]
                                for names in (("ram",), peers.REPLICATED, peers.OTHERS))
    equals = rams + replicated
    memory = [f"{rounded(resident_bytes[system.title] / 1e6)} MB" for system in equals]
    return [
        "\n".join(against_best_peer(runs, rows, ram, replicated) for ram in rams if replicated),
        against_first_build(runs, rows, rams) if len(rams) > 1 else "",
        script_cost(runs, rows, equals),
        (every_system(runs, rows, equals) +
         f"| memory per server, at the end | {' | '.join(memory)} |\n"),
        every_system(runs, rows, rams[-1:] + others) if others else ""]
