"""Keeps every run of a benchmark, for its medians and ranges."""

import statistics
from typing import Sequence

from servers import rounded


class Runs:
    """A run belongs to a case, such as a workload and a system, and has named figures."""

    def __init__(self) -> None:
        self._runs: list[tuple[int, tuple[str, ...], dict[str, float]]] = []

    def add(self, round_number: int, case: tuple[str, ...], **figures: float) -> None:
        """Round 0 is the warm-up, which goes into no result."""
        self._runs.append((round_number, case, figures))

    def each(self, figure: str, *case: str) -> list[float]:
        """By round, for all cases that begin with `case`."""
        return [figures[figure] for number, of, figures in self._runs
                if number > 0 and of[:len(case)] == case]

    def median(self, figure: str, *case: str) -> float:
        return statistics.median(self.each(figure, *case))

    def medians(self, *case: str) -> dict[str, float]:
        """Of each figure, over the rounds that have it."""
        found: dict[str, list[float]] = {}
        for number, of, figures in self._runs:
            for name, figure in figures.items() if number > 0 and of == case else ():
                found.setdefault(name, []).append(figure)
        return {name: statistics.median(each) for name, each in found.items()}


def with_range(figures: Sequence[float]) -> str:
    """The median, and in parentheses the lowest and the highest. Empty if there are none."""
    if not figures:
        return ""
    return (f"{rounded(statistics.median(figures))} "
            f"({rounded(min(figures))}–{rounded(max(figures))})")


def ratio(ours: Sequence[float], theirs: Sequence[float]) -> float:
    return statistics.median(ours) / statistics.median(theirs)


def ratio_with_range(ours: Sequence[float], theirs: Sequence[float]) -> str:
    """The ratio of the medians, and in parentheses the lowest and highest ratio within a round."""
    each = [one / other for one, other in zip(ours, theirs)]
    return f"{ratio(ours, theirs):.2f} ({min(each):.2f}–{max(each):.2f})"
