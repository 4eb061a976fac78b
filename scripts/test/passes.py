#!/usr/bin/python3
"""Records the commit at which the gate and each long step last passed, in tests/passes.txt.

    passes.py record STEP --at COMMIT  STEP, which started at COMMIT, has passed
    passes.py unchanged STEP           prints that commit, if none of STEP's inputs has changed
                                       since; otherwise exits with 1
"""

import argparse
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORD = "tests/passes.txt"
HEADING = "# The commit at which `./test release` and each step of `./test long` last passed.\n"

# The inputs of a step, as git's pathspecs.
BUILD = ["cmake/flags.cmake", "cmake/dependencies.cmake", "cmake/sources.cmake",
         "cmake/platform.cmake"]
PLATFORM = [*BUILD, "tests/platforms/support", "src/base/platform*", "src/base/watchdog*",
            "src/base/large_pages*", "src/base/long_hash*", "src/base/prefetch.h",
            "src/store/slabs*", "src/disk/posix_*", "src/cli/serve/allocator*"]
PLATFORMS = ["arm64", "clang", "debian13", "macos", "musl", "newest-gcc", "old-kernel",
             "page-sizes", "portable"]
INSTALL = ["cmake/install.cmake", "cmake/library.cmake", "cmake/server_library.cmake",
           "cmake/*.in", "cmake/layout.cmake", "scripts/lay_out.py", "packaging"]
STORE = ["src/store", "src/tree", "src/cli/serve/allocator*", "src/cli/serve/purger*"]
# The entries, the checkers, and the sources that the entries change.
BUGS = ["sim", *sorted({source for entries in (ROOT / "sim/mutants").glob("*.txt")
                        for source in re.findall(r"(?m)^@ (\S+)", entries.read_text("utf-8"))})]
INPUTS = {
    **{name: [*PLATFORM, f"tests/platforms/{name}"] for name in PLATFORMS},
    "model": ["model", ":!model/README.md", "cmake/libraft.cmake", "cmake/sources.cmake"],
    "models": ["model", ":!model/README.md"],
    "lint-all": [".clang-tidy", "scripts/clang_tidy.py"],
    "bugs": BUGS,
    "rare-bugs": BUGS,
    "stability": ["src/lease", "src/node/reads", "src/base/timeouts.h",
                  "tests/cluster/test_stability.py"],
    "endurance": [*STORE, "tests/cluster/test_endurance.py"],
    "asan-units": [*STORE, "include/ram/asio.h", "include/ram/co.h"],
    "packages": [*BUILD, *INSTALL, "tests/package", "beam/build", "beam/package", "mix.exs",
                 "rebar.config", "Dockerfile", ".dockerignore", "compose.yaml",
                 "beam/CMakeLists.txt", "beam/package.exs", "beam/test/new_project",
                 "beam/test/newest_otp"],
    "machine": [*BUILD, *INSTALL, "src", "include", "compose.yaml", "compose.durable.yaml",
                "tests/machine", "tests/package/common.sh", "tests/package/images.sh",
                "docs/operating/deploy.md", "docs/operating/backup.md"],
    "kubernetes": [*BUILD, "src", "include", "beam", "deploy", "tests/kubernetes",
                   "tests/package/common.sh", "docs/operating/kubernetes.md",
                   "docs/operating/deploy.md", "docs/embedding/beam.md",
                   "docs/embedding/fleet.md"],
}
INPUTS["arm64"].append("src/value/strings/byte_kernels*")
# The other steps depend on everything. Some of them run the commands of the manual.
EVERYTHING = [".", f":!{RECORD}", ":!CHANGELOG.md", ":!bench/RESULTS.md"]


def git(root: pathlib.Path, *arguments: str) -> str | None:
    """What git prints, or None if it fails."""
    done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True,
                          check=False)
    return None if done.returncode else done.stdout.strip()


def read(root: pathlib.Path) -> dict[str, str]:
    lines = (root / RECORD).read_text("utf-8").splitlines()
    return {step: commit for step, commit in (line.split() for line in lines if line[:1].isalpha())}


def only_changes_version(root: pathlib.Path, commit: str, inputs: list[str]) -> bool:
    """Whether the working tree differs from `commit` in nothing but ram's version number."""
    changed = git(root, "diff", "--unified=0", commit, "--", "CMakeLists.txt") or ""
    versions = re.findall(r"(?m)^[-+]project\(ram VERSION ([\d.]+)", changed)
    paths = git(root, "diff", "--name-only", "--no-renames", "-z", commit, "--", *inputs)
    if paths is None:
        return False

    def without_version(text: bytes) -> bytes:
        for version in versions:
            text = re.sub(rb"(?<![\d.])%s(?!\.?\d)" % re.escape(version).encode(), b"\0", text)
        return text

    def is_same(path: str) -> bool:
        old = subprocess.run(["git", "show", f"{commit}:{path}"], cwd=root, capture_output=True,
                             check=False)
        new = root / path
        # With equal bytes, it is the file's mode that has changed.
        return (old.returncode == 0 and new.is_file() and old.stdout != new.read_bytes()
                and without_version(old.stdout) == without_version(new.read_bytes()))

    return all(map(is_same, filter(None, paths.split("\0"))))


def equals_commit(root: pathlib.Path, step: str, commit: str) -> bool:
    """Whether the inputs of `step` in the working tree are those of `commit`."""
    inputs = INPUTS.get(step, EVERYTHING)
    return (only_changes_version(root, commit, inputs)
            and git(root, "ls-files", "--others", "--exclude-standard", "--", *inputs) == "")


def record(root: pathlib.Path, step: str, started_at: str) -> str:
    commit = git(root, "rev-parse", "--short=12", started_at)
    if commit is None or not equals_commit(root, step, commit):
        return "not recorded, because its inputs differ from the commit at its start"
    passes = read(root) | {step: commit}
    rows = "".join(f"{name:12} {passes[name]}\n" for name in sorted(passes))
    (root / RECORD).write_text(HEADING + rows, "utf-8")
    return f"recorded at {commit} in {RECORD}"


def unchanged(root: pathlib.Path, step: str) -> str | None:
    commit = read(root).get(step)
    return commit if commit is not None and equals_commit(root, step, commit) else None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=("record", "unchanged"))
    parser.add_argument("step")
    parser.add_argument("--at", default="HEAD", metavar="COMMIT")
    arguments = parser.parse_args()
    said = (record(ROOT, arguments.step, arguments.at) if arguments.action == "record"
            else unchanged(ROOT, arguments.step))
    if said is None:
        return 1
    print(said)
    return 0


if __name__ == "__main__":
    sys.exit(main())
