"""Runs clang-tidy over many files at once, for scripts/lint.py.

clang-tidy spends most of its time in the standard headers, so the files of a target are joined
into one text. They are copied, not included: some checks look at the main file only. A text that
was clean is remembered by its checksum after preprocessing, as ccache does for the compiler.
"""

import dataclasses
import os
import re
import shutil
import subprocess

import clean_marks
from compile_commands import Target

# Version 14 spends half of its time in the standard headers.
PROGRAM = "clang-tidy-22" if shutil.which("clang-tidy-22") else "clang-tidy"

# Each batch is one job, and is checked again as a whole when one of its files changes.
BATCH_FILES = 32

# Skips the templates that the batch does not use, which are most of the standard library.
FLAGS = ["-fdelayed-template-parsing"]


@dataclasses.dataclass
class Batch:
    target: Target
    paths: list[str]


def nearest_target(path: str, targets: list[Target]) -> Target:
    """For a file that no target builds. Tests are preferred: they have the most include paths."""
    return max(targets, key=lambda target: (
        max(len(os.path.commonpath([path, source])) for source in target.sources),
        target.name.endswith("_test")))


def plan(paths: list[str], targets: list[Target]) -> list[Batch]:
    """Batches that cover `paths`. A header is checked with the source of its name, if that is among
    them."""
    groups: dict[str, Batch] = {}
    for path in paths:
        if path.endswith(".h") and path[:-2] + ".cc" in paths:
            continue
        if target := next((each for each in targets if path in each.sources), None):
            group = target.name
        else:
            target = nearest_target(path, targets)
            group = target.name if path.endswith(".h") else path
        groups.setdefault(group, Batch(target, [])).paths.append(path)
    return [Batch(group.target, group.paths[at:at + BATCH_FILES])
            for group in groups.values() for at in range(0, len(group.paths), BATCH_FILES)]


def join(paths: list[str], root: str) -> tuple[str, list[tuple[str, int]]]:
    """One text of the files, and for each of its lines the file and line that it came from."""
    lines = []
    origins: list[tuple[str, int]] = []
    for path in paths:
        if path.endswith(".h"):
            own = [f'#include "{os.path.join(root, path)}"']
        else:
            with open(os.path.join(root, path), encoding="utf-8") as file:
                own = file.read().split("\n")
        lines += own
        origins += [(path, number) for number in range(1, len(own) + 1)]
    return "\n".join(lines) + "\n", origins


def check(batch: Batch, headers: list[str], root: str, scratch: str, clean: str) -> str:
    """What clang-tidy finds in the batch, and in those of `headers` that it includes. `clean`
    is the folder that remembers clean texts."""
    text, origins = join(batch.paths, root)
    unit = os.path.join(scratch, batch.paths[0].replace("/", "-") + ".cc")
    os.makedirs(scratch, exist_ok=True)
    with open(unit, "w", encoding="utf-8") as file:
        file.write(text)

    # Comments count, as NOLINT is one.
    seen = subprocess.run([batch.target.compiler, *batch.target.flags, "-E", "-C", unit], cwd=root,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=False)
    files = b"".join(set(re.findall(rb'\n# \d+ ("[^"]+")', seen.stdout)))
    included = [each for each in headers if f'{each}"'.encode() in files]
    config = os.path.join(root, ".clang-tidy")
    command = [PROGRAM, "--quiet", f"--config-file={config}",
               f"--header-filter=(^|/)({'|'.join(map(re.escape, included)) or '/'})$",
               unit, "--", *batch.target.flags, *FLAGS]
    if shutil.which(PROGRAM) is None:
        return "clang-tidy is not installed; scripts/install_packages test\n"
    with open(config, "rb") as settings:
        mark = clean_marks.Mark(clean, root, PROGRAM,
                                repr(command).encode() + settings.read() + seen.stdout)
    if seen.returncode == 0 and mark.is_set():
        return ""

    done = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    if done.returncode == 0:
        mark.set(batch.paths)
        return ""
    said = re.sub(re.escape(unit) + r":(\d+)",
                  lambda match: "{}:{}".format(*origins[min(int(match[1]), len(origins)) - 1]),
                  done.stdout)
    said = re.sub(r"(?m)^\d+ warnings? generated\.\n", "", said).replace(root + "/", "")
    return said or f"{batch.paths[0]}: clang-tidy ended with code {done.returncode}\n"
