#!/usr/bin/python3
"""Checks that a unity build means the same as a plain one.

    scripts/check_unity.py [TARGET]...   all targets of the preset `plain`, or those named
    scripts/check_unity.py --no-tests    all but the test programs
    scripts/check_unity.py --changed     only those with a source that differs from the last release
    scripts/check_unity.py --self-test   a planted finding of each kind

In a unity build a source sees the anonymous namespaces of the sources before it. A name in there
can hide one from a header, or be the better overload, and the compiler says nothing. So this parses
all sources of each target as one unit, and reports each use of another source's private name, and
each name that two sources define. A target that was clean is remembered in ~/.cache/ram-lint, by
its checksum after preprocessing.
"""

import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
import tempfile

import clean_marks
import releases
from compile_commands import PLAIN, PROCESSORS, ROOT, Target, read_targets

REMEDY = "rename it, or give its file a namespace of its own"
# A target's flags are for GCC. Debian 12's Asio does not detect clang's coroutines.
CLANG_FLAGS = ["-w", "-DASIO_HAS_CO_AWAIT"]


def query(sources: list[str]) -> str:
    """clang-query's commands that find the uses in `sources` of what is private to another."""
    def uses(source: str) -> tuple[str, str]:
        here = f'isExpansionInFileMatching("/{source}$")'
        private = (f'namedDecl(isExpansionInFileMatching("[.]cc$"), unless({here}), '
                   'anyOf(hasAncestor(namespaceDecl(isAnonymous())), '
                   'unless(hasExternalFormalLinkage()))).bind("name")')
        return (f"declRefExpr({here}, to({private}))",
                f"typeLoc({here}, loc(qualType(hasDeclaration({private}))))")
    values, types = zip(*map(uses, sources))
    in_source = 'isExpansionInFileMatching("[.]cc$")'
    return (f"match declRefExpr({in_source}, anyOf({', '.join(values)}))\n"
            f"match typeLoc({in_source}, anyOf({', '.join(types)}))\n")


def repeats_alias(use: str, declaration: str, root: str) -> bool:
    """Whether the declaration is an alias that the using file has, too. The compiler accepts that
    only for the same type. Both places are FILE:LINE."""
    def read(place: str) -> str:
        with open(os.path.join(root, place.split(":")[0]), encoding="utf-8") as file:
            return file.read()
    line = read(declaration).split("\n")[int(declaration.split(":")[1]) - 1]
    alias = re.match(r"using \w+ =", line)
    return alias is not None and "\n" + alias[0] in read(use)


def check(target: Target, root: str) -> list[str]:
    with tempfile.TemporaryDirectory() as scratch:
        unit, commands = os.path.join(scratch, "unit.cxx"), os.path.join(scratch, "query")
        with open(unit, "w", encoding="utf-8") as file:
            file.writelines(f'#include "{os.path.join(root, each)}"\n' for each in target.sources)
        with open(commands, "w", encoding="utf-8") as file:
            file.write(query(target.sources))
        done = subprocess.run(["clang-query", "-f", commands, unit, "--", *target.flags,
                               *CLANG_FLAGS],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
    said = done.stdout.replace(root + "/", "")
    findings = [f"{line}; {REMEDY}" for line in said.split("\n") if " error: " in line]
    for match in said.split("\nMatch #")[1:]:
        places = dict(re.findall(r'(?m)^(?=.*note: "(\w+)" binds here)(\S+?:\d+)', match))
        if not repeats_alias(places["root"], places["name"], root):
            findings.append(f"{places['root']}: in a unity build this means the name at "
                            f"{places['name']}; {REMEDY}")
    if len(re.findall(r"(?m)^\d+ match(?:es)?\.$", said)) != 2:
        findings.append(f"{target.name}: clang-query failed:\n{said[-2000:]}")
    return sorted(set(findings))


def check_once(target: Target, root: str, clean: str) -> list[str]:
    """As check(), but skips a target that the folder `clean` remembers."""
    unit = "".join(f'#include "{os.path.join(root, each)}"\n' for each in target.sources)
    seen = subprocess.run([target.compiler, *target.flags, "-E", "-x", "c++", "-"], cwd=root,
                          input=unit.encode(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          check=False)
    mark = clean_marks.Mark(clean, root, "clang-query",
                            repr([target.flags, query(target.sources)]).encode() + seen.stdout)
    if seen.returncode == 0 and mark.is_set():
        return []
    findings = check(target, root)
    if not findings:
        mark.set([target.name])
    return findings


def self_test() -> int:
    """The number of cases that do not come out as they should."""
    header = "#pragma once\nconstexpr int kMax = 1;\nstruct Row {};\n"
    cases = [
        ("names of their own", "constexpr int kOther = 2;", "int b() { return kMax; }", ""),
        ("a hidden constant", "constexpr int kMax = 2;", "int b() { return kMax; }", "b.cc:3"),
        ("a hidden type", "struct Row {};", "int b() { return sizeof(Row); }", "b.cc:3"),
        ("a type hidden by an alias", "\nusing Row = int;", "int b() { return sizeof(Row); }",
         "b.cc:3"),
        ("the same alias in both", "\nusing Id = int;",
         "namespace {\nusing Id = int; } Id b() { return 1; }", ""),
        ("a better overload", "int half(int);", "int half(long); int b() { return half(1); }",
         "b.cc:3"),
        ("a name defined twice", "int x = 1;", "namespace { int x = 2; }", "redefinition"),
    ]
    failures = 0
    # One folder for all cases: a clean one must not hide the finding of a later one.
    with tempfile.TemporaryDirectory() as root:
        for what, first, second, wanted in cases:
            files = {"h.h": header,
                     "a.cc": f'#include "h.h"\nnamespace n {{ namespace {{ {first} }} }}',
                     "b.cc": f'#include "h.h"\nnamespace n {{\n{second}\n}}'}
            for name, text in files.items():
                with open(os.path.join(root, name), "w", encoding="utf-8") as file:
                    file.write(text + "\n")
            target = Target("x", "c++", ["-std=c++20"], ["a.cc", "b.cc"])
            said = "\n".join(check_once(target, root, os.path.join(root, "clean")))
            if (said == "") != (wanted == "") or wanted not in said:
                failures += 1
                print(f"self test: {what}: expected {wanted!r}, got {said!r}")
    print(f"{len(cases) - failures} of {len(cases)} self tests passed")
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("targets", nargs="*")
    parser.add_argument("--no-tests", action="store_true")
    parser.add_argument("--changed", action="store_true")
    parser.add_argument("--self-test", action="store_true")
    args = parser.parse_args()
    if args.self_test:
        return 1 if self_test() else 0
    if not os.path.isfile(PLAIN):
        print("build/plain is not configured; cmake --preset plain")
        return 1
    targets = [each for each in read_targets(PLAIN, ROOT)
               if len(each.sources) > 1 and (not args.targets or each.name in args.targets)]
    if args.no_tests:
        targets = [each for each in targets if "_test" not in each.name]
    if not targets:
        print("no such target has several sources")
        return 1
    if args.changed:
        unchanged = releases.unchanged_files(ROOT)
        targets = [each for each in targets if not unchanged.issuperset(each.sources)]
    targets.sort(key=lambda each: len(each.sources), reverse=True)
    with concurrent.futures.ThreadPoolExecutor(PROCESSORS) as pool:
        results = pool.map(lambda each: check_once(each, ROOT, clean_marks.FOLDER), targets)
        findings = [line for lines in results for line in lines]
    print(*findings, f"{len(targets)} targets, {len(findings)} findings", sep="\n")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
