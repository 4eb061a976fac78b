#!/usr/bin/python3
"""Checks that an Erlang test fails under each bug of sim/mutants/beam, with the right message.

Each bug is compiled into a copy of the application, so run beam/build first.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import mutate

CAUGHT_BY = re.compile(r"(?m)^# Caught by: (\S+) (\S+) (.+)$")


@dataclass(frozen=True)
class Bug:
    name: str
    source: str
    mutated: str
    suite: str
    case: str
    message: str  # a regular expression for the test's output


def read_bug(path: Path) -> Bug:
    entries, row = mutate.read_entries([path]), CAUGHT_BY.search(path.read_text())
    if len(entries) != 1 or not row:
        raise mutate.MutationError(f"{path}: expected a line '# Caught by: ...' and one entry")
    (entry,) = entries
    text = (mutate.ROOT / entry.source).read_text()
    found = entry.locate(text)
    new = "\n".join(entry.replace).replace(mutate.FOUND, found.group())
    return Bug(path.stem, entry.source, text[:found.start()] + new + text[found.end():],
               row[1], row[2], row[3])


def all_bugs() -> list[Bug]:
    return [read_bug(path) for path in sorted((mutate.HERE / "beam").glob("*.txt"))]


def compile_module(bug: Bug, app: Path) -> None:
    source = app / Path(bug.source).name
    source.write_text(bug.mutated)
    subprocess.run(["erlc", "-W0", "-I", mutate.ROOT / "beam" / "src", source],
                   cwd=app / "ebin", check=True)


def build_library(bug: Bug, app: Path) -> None:
    files = mutate.mutated_tree([]) | {bug.source: bug.mutated.encode()}
    mutate.copy_tree(mutate.COPY, files)
    if mutate.build(["ram_nif"], os.cpu_count() or 1, files):
        raise mutate.MutationError(f"{bug.name}: the NIF does not compile")
    shutil.copy(mutate.BUILD / "ram_nif.so", app / "priv")


def verdict(bug: Bug, scratch: Path) -> str:
    """Why the bug's test does not catch it. Empty if it does."""
    shutil.copytree(mutate.ROOT / "build" / "beam" / "ram", scratch / "ram")
    (build_library if bug.source.endswith(".cc") else compile_module)(bug, scratch / "ram")
    done = subprocess.run([mutate.ROOT / "beam" / "test" / "run", bug.suite, bug.case],
                          env={**os.environ, "RAM_BEAM_DIR": str(scratch)}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode == 0:
        return "the test passes"
    if not re.search(bug.message, done.stdout):
        return f"the test does not say /{bug.message}/, but:\n{done.stdout[-2000:]}"
    return ""


def main() -> int:
    bugs = all_bugs()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="BUG", help="only these bugs")
    names = parser.parse_args().names
    if unknown := set(names) - {bug.name for bug in bugs}:
        parser.error(f"there is no bug {', '.join(sorted(unknown))}")
    chosen = [bug for bug in bugs if not names or bug.name in names]
    failed = 0
    for bug in chosen:
        with tempfile.TemporaryDirectory() as scratch:
            why = verdict(bug, Path(scratch))
        print(f"{bug.name}, {bug.case}: {f'FAILED: {why}' if why else 'caught'}", flush=True)
        failed += bool(why)
    print(f"{len(chosen) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except mutate.MutationError as error:
        sys.exit(str(error))
