#!/usr/bin/python3
"""Runs clang-tidy, flake8 and mypy over the files that are new: a line per finding.

    scripts/lint.py                all new files that git knows or would add
    scripts/lint.py --changed      the same, but clang-tidy only where a file differs from the last
                                   release
    scripts/lint.py PATH...        these files, new or not
    scripts/lint.py --list         only says which files are new
    scripts/lint.py --self-test    what counts as new, and a planted finding of each kind

New is what was added since the commit BASE below; a file that was moved, or split out of another,
is not. Older files have findings that nobody has looked into, and a change of a line is no reason
to. clang-tidy takes its checks from .clang-tidy and its command lines from build/plain; what it
found clean is remembered in ~/.cache/ram-lint.
"""

import argparse
import concurrent.futures
import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from typing import Callable, Iterable

import clang_tidy
import clean_marks
import releases
from compile_commands import PLAIN, PROCESSORS, ROOT, read_targets

BASE = "aa66af550c549ed25bf06963dd2636de678a2883"

CXX = (".h", ".cc")
FLAKE8 = ["flake8", "--max-line-length=100"]
MYPY = ["mypy", "--scripts-are-modules", "--strict", "--no-error-summary"]

# A file of which this much stood in one piece or another of the old tree was moved or split off.
OLD_SHARE = 0.5
# So many lines in a row are no chance.
RUN = 3


def is_python(path: str, text: str) -> bool:
    return path.endswith(".py") or re.match(r"#!.*\bpython", text) is not None


def is_test(path: str) -> bool:
    name = path.rsplit("/", 1)[-1]
    return (path.startswith("tests/") or name.startswith("test_")
            or name.endswith(("_test.py", "_test.cc")))


# ---- what is new ----

def telling_lines(text: str) -> list[str]:
    """The lines that say something of their own: no comments, includes or lone braces."""
    lines = (line.strip() for line in text.split("\n"))
    return [line for line in lines if len(re.findall(r"\w+", line)) >= 3
            and not re.match(r"//|#|namespace\b|import\b|from\b", line)]


def runs(lines: list[str]) -> list[tuple[str, ...]]:
    return [tuple(lines[at:at + RUN]) for at in range(max(1, len(lines) - RUN + 1))]


def place_in_layer(path: str) -> str:
    """The path without the folders inside its layer: src/resp/push/fifo.h is src/resp/fifo.h."""
    parts = path.split("/")
    return "/".join([*parts[:2], parts[-1]]) if parts[0] == "src" and len(parts) > 3 else path


def new_files(tree: dict[str, str], old_tree: dict[str, str]) -> list[str]:
    """The paths of `tree` that are neither in `old_tree` nor made of what is."""
    old_runs = {run for text in old_tree.values() for run in runs(telling_lines(text))}
    found = []
    for path, text in sorted(tree.items()):
        if path in old_tree or place_in_layer(path) in old_tree:
            continue
        lines = telling_lines(text)
        stood: set[int] = set()
        for at, run in enumerate(runs(lines)):
            if lines and run in old_runs:
                stood.update(range(at, at + len(run)))
        if not lines or len(stood) < OLD_SHARE * len(lines):
            found.append(path)
    return found


def git(*arguments: str, data: bytes | None = None) -> bytes | None:
    """What git prints, or None when it fails."""
    done = subprocess.run(["git", "-C", ROOT, *arguments], input=data, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, check=False)
    return done.stdout if done.returncode == 0 else None


def has_base() -> bool:
    """Is BASE here? A shallow clone gets that one commit from where it came from."""
    if git("cat-file", "-e", BASE + "^{commit}") is not None:
        return True
    for remote in (git("remote") or b"").decode().split():
        if git("fetch", "--quiet", "--no-tags", "--depth=1", remote, BASE) is not None:
            return True
    return False


def read_base() -> dict[str, str]:
    """The code of BASE: text by path."""
    ids = {}
    for entry in (git("ls-tree", "-r", "-z", BASE) or b"").decode().split("\0"):
        if entry:
            about, path = entry.split("\t", 1)
            ids[path] = about.split()[2]
    out = git("cat-file", "--batch", data="".join(f"{each}\n" for each in ids.values()).encode())
    tree = {}
    at = 0
    for path in ids:
        head_end = (out or b"").index(b"\n", at)
        size = int((out or b"")[at:head_end].split()[2])
        content = (out or b"")[head_end + 1:head_end + 1 + size]
        at = head_end + 1 + size + 1
        tree[path] = content.decode("utf-8", "replace")
    return tree


def read_files(paths: Iterable[str]) -> dict[str, str]:
    """C++ and Python among `paths`, which are relative to the root: text by path."""
    tree = {}
    for path in paths:
        full = os.path.join(ROOT, path)
        if not path or not os.path.isfile(full):
            continue
        with open(full, encoding="utf-8", errors="replace") as file:
            text = file.read()
        if path.endswith(CXX) or is_python(path, text):
            tree[path] = text
    return tree


# ---- the linters ----

def complaint(command: list[str], directory: str) -> str:
    """What the command says when it is not content."""
    try:
        done = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
    except FileNotFoundError:
        return f"{command[0]} is not installed; scripts/install_packages test\n"
    if done.returncode == 0:
        return ""
    return done.stdout.replace(directory + "/", "") or f"{shlex.join(command)}: failed\n"


def lint(tree: dict[str, str], root: str, commands: str, scratch: str, clean: str) -> str:
    """What is found in the files of `tree`, which lie in `root`."""
    cxx = [path for path in tree if path.endswith(CXX)]
    python = [path for path in tree if path not in cxx]
    typed = [path for path in python if not is_test(path)]
    jobs: list[Callable[[], str]] = []
    if typed:
        mypy = [*MYPY, "--cache-dir", os.path.join(scratch, "mypy"), *typed]
        jobs.append(lambda: complaint(mypy, root))
    if python:
        jobs.append(lambda: complaint([*FLAKE8, *python], root))
    if cxx:
        if not os.path.isfile(commands):
            return "build/plain is not configured; cmake --preset plain\n"
        headers = [path for path in cxx if path.endswith(".h")]
        batches = clang_tidy.plan(cxx, read_targets(commands, root))
        # Long ones first: then no processor is idle at the end.
        batches.sort(key=lambda batch: sum(len(tree[path]) for path in batch.paths), reverse=True)
        for batch in batches:
            jobs.append(functools.partial(clang_tidy.check, batch, headers, root, scratch, clean))
    with concurrent.futures.ThreadPoolExecutor(PROCESSORS) as pool:
        return "".join([done.result() for done in [pool.submit(job) for job in jobs]])


# ---- self test ----

def body(name: str, count: int) -> str:
    return "".join(f"int {name}{n}() {{ return {n}; }}\n" for n in range(count))


def self_test() -> int:
    """The number of cases that do not come out as they should."""
    old = {"a.cc": body("a", 30), "b.h": "#pragma once\n" + body("b", 6),
           "src/l/c.cc": body("c", 6)}
    news = [
        ("an old file that was edited", "a.cc", body("x", 30), False),
        ("an old file, edited, in a folder of its layer", "src/l/f/c.cc", body("x", 30), False),
        ("a new file", "n.cc", body("n", 30), True),
        ("a moved file, edited a little", "m.cc", body("a", 25) + body("n", 5), False),
        ("a part of an old file", "p.cc", "#include <x>\n" + body("a", 10), False),
        ("a new file with a few old lines", "f.cc", body("a", 5) + body("n", 20), True),
        ("an old line here and there", "h.cc",
         "".join(body("a", 30).splitlines(True)[n] + body("n", 20).splitlines(True)[n]
                 for n in range(20)), True),
        ("a file of comments", "c.h", "// None.\n", True),
    ]
    good = "// Fine.\nint one() { return 1; }\n"
    findings = [
        ("clean C++", {"x.cc": good}, ""),
        ("C++ with a finding", {"x.cc": good + "int* none() { return 0; }\n"}, "use-nullptr"),
        ("a finding in the second file of a batch",
         {"a.cc": good, "b.cc": "\nint* none() { return 0; }\n"}, "b.cc:2:22: error: use nullptr"),
        ("a finding of a check that sees the main file only",
         {"a.cc": good, "b.cc": "namespace n { struct S; }\nusing n::S;\n"}, "unused-using-decls"),
        ("a finding in a template",
         {"a.cc": "template <class T> int* none() { return 0; }\nint* p = none<int>();\n"},
         "use-nullptr"),
        ("a header with a finding",
         {"old/o.cc": good, "x.h": "#pragma once\ninline int* none() { return 0; }\n"},
         "use-nullptr"),
        ("a header with a finding, beside its source",
         {"a/x.h": "#pragma once\ninline int* none() { return 0; }\n",
          "a/x.cc": '#include "a/x.h"\n'}, "use-nullptr"),
        ("clean C++ with a finding in an old header",
         {"old/o.h": "#pragma once\ninline int* none() { return 0; }\n",
          "x.cc": '#include "old/o.h"\n'}, ""),
        ("C++ that does not compile", {"tests/x.cc": "int f() { return g; }\n"}, "undeclared"),
        ("clean Python", {"x.py": "def one() -> int:\n    return 1\n"}, ""),
        ("Python with an unused import", {"tests/test_x.py": "import os\n"}, "F401"),
        ("Python without types", {"x.py": "def one():\n    return 1\n"}, "no-untyped-def"),
        ("a test without types", {"tests/test_x.py": "def one():\n    return 1\n"}, ""),
    ]
    failures = 0
    for what, path, text, expected in news:
        if (path in new_files({path: text}, old)) != expected:
            failures += 1
            print(f"self test: {what}: expected {'new' if expected else 'old'}")
    for what, tree, wanted in findings:
        with tempfile.TemporaryDirectory() as root:
            for path, text in tree.items():
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                    file.write(text)
            with open(os.path.join(root, ".clang-tidy"), "w", encoding="utf-8") as file:
                file.write("Checks: '-*,modernize-use-nullptr,misc-unused-using-decls'\n"
                           "WarningsAsErrors: '*'\n")
            commands = os.path.join(root, "commands.json")
            with open(commands, "w", encoding="utf-8") as file:
                json.dump([{"directory": root, "file": path,
                            "command": f"c++ -std=c++20 -I{root} -Wlogical-op -o x.o -c {path}"}
                           for path in tree], file)
            new = {path: text for path, text in tree.items() if not path.startswith("old/")}
            scratch = os.path.join(root, "scratch")
            clean = os.path.join(root, "clean")
            said = [lint(new, root, commands, scratch, clean) for _ in range(2)]
            remembered = os.path.isdir(clean)
        if (remembered != (wanted == "" and "x.cc" in tree)
                or any((each == "") != (wanted == "") or wanted not in each for each in said)):
            failures += 1
            print(f"self test: {what}: expected {wanted!r}, got {said}")
    count = len(news) + len(findings)
    print(f"{count - failures} of {count} self tests passed")
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*")
    parser.add_argument("--changed", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--self-test", action="store_true")
    args = parser.parse_args()
    if args.self_test:
        return 1 if self_test() else 0
    if args.paths:
        tree = read_files(os.path.relpath(path, ROOT) for path in args.paths)
        new = list(tree)
    else:
        names = git("ls-files", "-z", "-co", "--exclude-standard")
        if names is None:
            print("SKIPPED: this is no git checkout, so nothing says which files are new")
            return 0
        if not has_base():
            print(f"{BASE[:7]}, since which files are new, is not in this shallow clone, and "
                  "cannot be fetched; git fetch --unshallow")
            return 1
        tree = read_files(names.decode().split("\0"))
        new = new_files(tree, read_base())
    if args.changed:
        unchanged = releases.unchanged_files(ROOT)
        new = [path for path in new if not (path.endswith(CXX) and path in unchanged)]
    if args.list:
        print("\n".join(new))
        return 0
    said = lint({path: tree[path] for path in new}, ROOT, PLAIN,
                os.path.join(ROOT, "build", "lint"), clean_marks.FOLDER)
    print(said, end="")
    print(f"{len(new)} files" + (", with findings" if said else ""))
    return 1 if said else 0


if __name__ == "__main__":
    sys.exit(main())
