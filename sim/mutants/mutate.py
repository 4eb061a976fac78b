#!/usr/bin/env python3
"""Adds the injected bugs of sim/mutants/*.txt to a copy of the sources (README.md beside this).

  mutate.py check [FILE]...    checks that each entry matches exactly once
  mutate.py list               prints the names of the bugs
  mutate.py show SOURCE        prints a source with its entries applied
  mutate.py copy DIRECTORY     makes DIRECTORY a mutated copy of this tree
  mutate.py build [TARGET]...  makes that copy in build/mutants, and builds ram-sim and the targets
  mutate.py built TARGET...    checks that they were built from the present sources and entries
"""

import argparse
import hashlib
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
BUG = re.compile(r'injected::bug\("([^"]+)"\)')
TOKEN = re.compile(r"\w+|\S")
FOUND = "$0"
COPY = ROOT / "build" / "mutants"
BUILD = COPY / "build" / "release"
# Where ram-sim learns which bugs its build has.
NAMES_SOURCE, NAMES_LIST = "sim/mistakes.cc", "kBugsOfSources = {"
# The options of build/release that the copy needs too, if only to share the compiler cache.
SHARED_OPTIONS = re.compile(r"(?m)^(?:RAM_WERROR|RAM_LAYOUT|RAM_\w+_SOURCE|RAM_LIBRAFT_ROOT):.*")


class MutationError(Exception):
    pass


@dataclass
class Entry:
    place: str
    source: str
    find: list[str] = field(default_factory=list)
    replace: list[str] = field(default_factory=list)

    def locate(self, text: str) -> re.Match[str]:
        """The one match in `text`. Layout does not count, so that clang-format breaks no entry."""
        tokens = TOKEN.findall("\n".join(self.find))
        if not tokens or not self.replace:
            raise MutationError(f"{self.place}: an entry needs a - line and a + line")
        pattern = r"\s*".join(rf"\b{t}\b" if re.match(r"\w", t) else re.escape(t) for t in tokens)
        matches = list(re.finditer(pattern, text))
        if len(matches) != 1:
            raise MutationError(
                f"{self.place}: matches {len(matches)} times in {self.source}, not once")
        return matches[0]


def read_entries(files: list[Path]) -> list[Entry]:
    entries: list[Entry] = []
    for path in files:
        source, previous = "", ""
        for number, line in enumerate(path.read_text().splitlines(), 1):
            place = f"{path}:{number}"
            mark, text = line[:1], line[2:]
            if mark == "@":
                source = text.strip()
            elif mark == "-" and source:
                if previous != "-":
                    entries.append(Entry(place, source))
                entries[-1].find.append(text)
            elif mark == "+" and previous in ("-", "+"):
                entries[-1].replace.append(text)
            elif mark not in ("#", ""):
                raise MutationError(f"{place}: expected '@ SOURCE', '- FIND', then '+ REPLACE'")
            previous = mark
    return entries


def all_entries() -> list[Entry]:
    return read_entries(sorted(HERE.glob("*.txt")))


def bug_names(entries: list[Entry]) -> list[str]:
    return sorted({name for entry in entries for name in BUG.findall("\n".join(entry.replace))})


def names_entry(entries: list[Entry]) -> Entry:
    names = [f'"{name}",' for name in bug_names(entries)]
    return Entry(__file__, NAMES_SOURCE, [NAMES_LIST], [FOUND, *names])


def mutate(source: str, entries: list[Entry], root: Path = ROOT) -> str:
    """The text of `source` with its entries. All are matched against the unchanged text."""
    own = [entry for entry in entries if entry.source == source]
    if not (root / source).is_file():
        raise MutationError(f"{own[0].place if own else source}: there is no file {source}")
    text = (root / source).read_text()
    pieces = [f'#include "{"../" * source.count("/")}sim/mutants/injected.h"\n']
    end = 0
    for match, entry in sorted(((e.locate(text), e) for e in own), key=lambda pair: pair[0].span()):
        if match.start() < end:
            raise MutationError(f"{entry.place}: overlaps another entry; merge the two")
        pieces += [text[end:match.start()], "\n".join(entry.replace).replace(FOUND, match.group())]
        end = match.end()
    return "".join(pieces) + text[end:]


def problems(entries: list[Entry], root: Path = ROOT) -> list[str]:
    found = []
    for source in sorted({entry.source for entry in entries}):
        own = [entry for entry in entries if entry.source == source]
        alone = [problem(source, [entry], root) for entry in own]
        found += [text for text in alone if text] or [problem(source, own, root)]
    return [text for text in found if text]


def problem(source: str, entries: list[Entry], root: Path) -> str:
    if not source.endswith(".cc"):
        return f"{entries[0].place}: change a .cc file; {source} would recompile all its users"
    try:
        mutate(source, entries, root)
    except MutationError as bad:
        return str(bad)
    return ""


def tree_files(root: Path) -> list[str]:
    """The files that git knows or would add. Without git, all but those of builds."""
    if (root / ".git").exists():
        names = subprocess.run(["git", "ls-files", "-coz", "--exclude-standard"], cwd=root,
                               check=True, capture_output=True, text=True).stdout.split("\0")
    else:
        names = [str(path.relative_to(root)) for top in root.iterdir() if top.name != "build"
                 for path in (top, *top.rglob("*"))]
    return sorted({name for name in names if (root / name).is_file()})


def mutated_tree(entries: list[Entry], root: Path = ROOT) -> dict[str, bytes]:
    mutated = {entry.source for entry in entries}
    return {name: mutate(name, entries, root).encode() if name in mutated
            else (root / name).read_bytes() for name in tree_files(root)}


def copy_tree(target: Path, files: dict[str, bytes], root: Path = ROOT) -> None:
    """Writes only the files that differ, so that the next build of the copy is incremental."""
    listing = target / ".copied"
    if listing.is_file():
        for name in set(listing.read_text().splitlines()) - set(files):
            (target / name).unlink(missing_ok=True)
    elif target.is_dir() and any(target.iterdir()):
        raise MutationError(f"{target} has other files than a copy; name an empty directory")
    target.mkdir(parents=True, exist_ok=True)
    listing.write_text("\n".join(files))
    for name, content in files.items():
        copy = target / name
        if not copy.is_file() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
        copy.chmod((root / name).stat().st_mode)


def digest(files: dict[str, bytes]) -> str:
    """Of the C++ alone, so that a new seed or row needs no build."""
    code = [(name, content) for name, content in files.items() if name.endswith((".h", ".cc"))]
    return hashlib.sha256(repr(code).encode()).hexdigest()


def build(targets: list[str], jobs: int, files: dict[str, bytes]) -> int:
    """Builds inside the copy. With the same relative paths, ccache has all unchanged objects."""
    cache = ROOT / "build" / "release" / "CMakeCache.txt"
    options = SHARED_OPTIONS.findall(cache.read_text()) if cache.is_file() else []
    options += [f"RAM_DOWNLOAD_DIR={ROOT / 'build' / 'downloads'}"]
    configure = ["cmake", "--preset", "release", *(f"-D{option}" for option in options)]
    make = ["cmake", "--build", "--preset", "release", f"-j{jobs}", "--target", *targets]
    if subprocess.call(configure, cwd=COPY) or subprocess.call(make, cwd=COPY):
        return 1
    for target in targets:
        (BUILD / f"{target}.built").write_text(digest(files))
    return 0


def require_built(targets: list[str], files: dict[str, bytes], directory: Path = BUILD) -> None:
    for stamp in (directory / f"{target}.built" for target in targets):
        if not stamp.is_file() or stamp.read_text() != digest(files):
            raise MutationError(f"the mutated {stamp.stem} is missing or out of date; run "
                                f"sim/mutants/mutate.py build {' '.join(targets)}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("check").add_argument("files", nargs="*", type=Path)
    commands.add_parser("list")
    commands.add_parser("show").add_argument("source")
    commands.add_parser("copy").add_argument("directory", type=Path)
    builder = commands.add_parser("build")
    builder.add_argument("targets", nargs="*")
    builder.add_argument("--jobs", type=int, default=os.cpu_count())
    builder.set_defaults(directory=COPY)
    commands.add_parser("built").add_argument("targets", nargs="+")
    args = parser.parse_args()
    entries = read_entries(args.files) if getattr(args, "files", None) else all_entries()
    if args.command == "list":
        print("\n".join(bug_names(entries)))
        return 0
    if args.command == "show":
        print(mutate(args.source, entries), end="")
        return 0
    if found := problems(entries):
        print("\n".join(found), file=sys.stderr)
        return 1
    if args.command == "check":
        print(f"{len(entries)} entries inject {len(bug_names(entries))} bugs")
        return 0
    files = mutated_tree([*entries, names_entry(entries)])
    if args.command == "built":
        require_built(args.targets, files)
        return 0
    copy_tree(args.directory, files)
    return build(["ram-sim", *args.targets], args.jobs, files) if args.command == "build" else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except MutationError as error:
        sys.exit(str(error))
