#!/usr/bin/python3
"""Finds the tests that were skipped, for ./test. Prints a line `TEST: why` for each.

    skips.py output TEST FILE    in the output of one test
    skips.py junit FILE          in ctest's report
    skips.py unlisted            of the lines on standard input, those that tests/allowed_skips.txt
                                 does not list; exits with 1 if there is one
"""

import fnmatch
import pathlib
import re
import sys
import xml.etree.ElementTree

ALLOWED = pathlib.Path(__file__).resolve().parents[2] / "tests" / "allowed_skips.txt"

# For each test framework: how it prints the reason for a skip, and how it prints their number.
FRAMEWORKS = [
    (r"\.\.\. skipped ['\"](.*)['\"]$|^skipped ['\"](.*)['\"]$", r"^(?:OK|FAILED) .*skipped=(\d+)"),
    (r": Skipped\n(.*)$", r"^\[  SKIPPED \] (\d+) test"),
]


def reasons_in(output: str) -> list[str]:
    """Why all or a part of a test was skipped. Each reason stands once."""
    reasons = re.findall(r"\bSKIPPED(?: IN PART)?: (.*)$", output, re.M)
    for reason, number in FRAMEWORKS:
        given = [match[match.lastindex or 0] for match in re.finditer(reason, output, re.M)]
        reasons += given
        if len(given) < sum(map(int, re.findall(number, output, re.M))):
            reasons.append("a skip without a reason")
    return list(dict.fromkeys(reasons))


def skips_in_junit(report: str) -> list[str]:
    skips = []
    # ctest copies control characters, which XML does not allow.
    text = re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f]", "", report)
    for case in xml.etree.ElementTree.fromstring(text).iter("testcase"):
        reasons = reasons_in(case.findtext("system-out") or "")
        if not reasons and case.get("status") not in ("run", "fail"):
            reasons = ["it did not run"]
        skips += [f"{case.get('name')}: {reason}" for reason in reasons]
    return skips


def unlisted(skips: list[str], allowed: str) -> list[str]:
    patterns = [line for line in allowed.splitlines() if line and not line.startswith("#")]
    return [skip for skip in skips
            if not any(fnmatch.fnmatchcase(skip, pattern) for pattern in patterns)]


def read(path: str) -> str:
    return pathlib.Path(path).read_text(errors="replace")


def main(arguments: list[str]) -> int:
    match arguments:
        case ["output", test, path]:
            lines = [f"{test}: {reason}" for reason in reasons_in(read(path))]
        case ["junit", path]:
            lines = skips_in_junit(read(path))
        case ["unlisted"]:
            lines = unlisted(sys.stdin.read().splitlines(), ALLOWED.read_text())
            for line in lines:
                print(f"skipped, and not in tests/allowed_skips.txt: {line}")
            return 1 if lines else 0
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    for line in lines:
        print(line)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
