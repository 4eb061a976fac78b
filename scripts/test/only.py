#!/usr/bin/python3
"""Prepares `./test --only NAME` for the names of suites and tests.

    only.py targets BUILD NAME...        prints the programs that these tests need, and lists the
                                         sources that are being edited (cmake/edited_sources.cmake)
    only.py write BUILD FOLDER NAME...   after that build: writes just these tests into FOLDER, for
                                         ctest

Exits with 2 if a name means no test, or several.
"""

import json
import pathlib
import subprocess
import sys

import names
from names import Entry

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Compiled one by one, more sources take longer than their batches.
EDITED_SOURCES_MAX = 8


def read_entries(build: pathlib.Path) -> list[Entry]:
    listing = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1"], check=True,
                             capture_output=True, text=True).stdout
    return [Entry(test["name"], test.get("command", []),
                  {each["name"]: each["value"] for each in test["properties"]})
            for test in json.loads(listing[listing.index("{"):])["tests"]]


def without_layout(entry: Entry, build: pathlib.Path) -> Entry:
    """The entry with the server that is only linked (src/cli/CMakeLists.txt)."""
    server, linked = str(build / "ram"), str(build / "linked" / "ram")
    swaps = {server: linked, f"RAM_BINARY={server}": f"RAM_BINARY={linked}"}
    properties = {name: [swaps.get(each, each) for each in value]
                  for name, value in entry.properties.items()
                  if name in ("ENVIRONMENT", "REQUIRED_FILES")}
    return Entry(entry.name, entry.command, entry.properties | properties)


def with_fixtures(chosen: list[Entry], entries: list[Entry]) -> list[Entry]:
    fixtures = {each for run in chosen for each in run.properties.get("FIXTURES_REQUIRED", [])}
    return chosen + [entry for entry in entries
                     if fixtures.intersection(entry.properties.get("FIXTURES_SETUP", []))]


def select(wanted: list[str], root: pathlib.Path, build: pathlib.Path) -> list[Entry]:
    """The tests with these names, and the setup that they require."""
    entries = read_entries(build)
    chosen = [run for name in wanted for run in names.resolve(name, entries, root, build)]
    chosen = with_fixtures(chosen, entries)
    return [run if run.has_label("cost") else without_layout(run, build)
            for run in {run.name: run for run in chosen}.values()]


def edited_sources(root: pathlib.Path, listed: list[str]) -> list[str]:
    """The newest of the sources that are listed or differ from HEAD. A commit removes none, since
    that would compile its batch again."""
    changed = [subprocess.run(["git", *command, "--", "*.cc"], cwd=root, capture_output=True,
                              text=True, check=False).stdout
               for command in (["diff", "--name-only", "HEAD"],
                               ["ls-files", "--others", "--exclude-standard"])]
    paths = [path for path in {*listed, *"".join(changed).splitlines()} if (root / path).is_file()]
    paths.sort(key=lambda path: ((root / path).stat().st_mtime, path))
    return sorted(paths[-EDITED_SOURCES_MAX:])


def targets_of(runs: list[Entry], build: pathlib.Path) -> list[str]:
    return sorted({str(pathlib.Path(file).relative_to(build)) for run in runs
                   for file in run.properties.get("REQUIRED_FILES", [])})


def prepare_build(runs: list[Entry], root: pathlib.Path, build: pathlib.Path) -> list[str]:
    """Updates the list of edited sources, and returns the targets to build."""
    targets = targets_of(runs, build)
    file = build / "edited_sources.txt"
    if targets and file.exists():
        listed = file.read_text("utf-8").splitlines()
        edited = [] if any(run.has_label("cost") for run in runs) else edited_sources(root, listed)
        # Each write makes CMake configure again.
        if edited != listed:
            file.write_text("".join(f"{path}\n" for path in edited), "utf-8")
    return targets


def as_cmake(run: Entry) -> str:
    def quoted(value: object) -> str:
        text = ";".join(value) if isinstance(value, list) else str(value)
        return f"[==[{text}]==]"

    # A selection that has become empty must not pass.
    nothing_ran = {"FAIL_REGULAR_EXPRESSION": [" 0 tests from 0 test suites", "\nRan 0 tests"]}
    properties = " ".join(f"{name} {quoted(value)}"
                          for name, value in (nothing_ran | run.properties).items())
    return (f"add_test({' '.join(map(quoted, [run.name, *run.command]))})\n"
            f"set_tests_properties({quoted(run.name)} PROPERTIES {properties})\n")


def write(runs: list[Entry], folder: pathlib.Path) -> None:
    for run in runs:
        if run.name.endswith(".not_built"):
            raise names.BadName(f"{run.name.split('.')[0]}_test lacks that test, or does not "
                                "start. Add a new file to the CMakeLists.txt of its folder, which "
                                "also says if only some presets build a file")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "CTestTestfile.cmake").write_text("".join(map(as_cmake, runs)), "utf-8")


def main(arguments: list[str]) -> int:
    try:
        match arguments:
            case ["targets", directory, *wanted]:
                build = ROOT / directory
                print(*prepare_build(select(wanted, ROOT, build), ROOT, build))
            case ["write", directory, folder, *wanted]:
                write(select(wanted, ROOT, ROOT / directory), pathlib.Path(folder))
            case _:
                print(__doc__, file=sys.stderr)
                return 2
    except names.BadName as error:
        print(f"test: {error}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
