"""Reads the compile commands of the preset `plain`, for the tools that are built on clang."""

import dataclasses
import json
import os
import re
import shlex

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PLAIN = os.path.join(ROOT, "build", "plain", "compile_commands.json")
PROCESSORS = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or os.cpu_count() or 1)


@dataclasses.dataclass
class Target:
    """Sources that have the same flags, and can be compiled as one unit."""

    name: str
    compiler: str
    flags: list[str]
    sources: list[str]  # relative to the root


def read_targets(commands: str, root: str) -> list[Target]:
    """The targets that have C++ sources in the tree. Their flags are without warnings and loop
    options, some of which only GCC knows."""
    with open(commands, encoding="utf-8") as file:
        entries = json.load(file)
    targets: dict[str, Target] = {}
    for entry in entries:
        source = os.path.relpath(os.path.realpath(os.path.join(entry["directory"], entry["file"])),
                                 os.path.realpath(root))
        if source.startswith("build/") or not source.endswith(".cc"):
            continue
        words = shlex.split(entry["command"])
        output = words.index("-o")
        name = re.sub(r".*CMakeFiles/(.*?)\.dir/.*", r"\1", words[output + 1])
        flags = [word for word in words[1:output] if not word.startswith(("-W", "-fpeel-"))]
        targets.setdefault(name, Target(name, words[0], flags, [])).sources.append(source)
    return list(targets.values())
