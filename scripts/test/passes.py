#!/usr/bin/python3
"""Records the commit at which each step of `./test long` last passed, in tests/passes.txt.

    passes.py record STEP --at COMMIT  STEP, which started at COMMIT, has passed
    passes.py unchanged STEP           prints that commit, if none of STEP's inputs has changed
                                       since; otherwise exits with 1
"""

import argparse
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORD = "tests/passes.txt"
HEADING = "# The commit at which each step of `./test long` last passed. ./test writes this file.\n"

# The inputs of a step, as git's pathspecs.
BUILD = ["CMakeLists.txt", "CMakePresets.json", "cmake", ":!cmake/tsan_suppressions.txt",
         "scripts/install_packages"]
PLATFORM = [*BUILD, "tests/platforms", "src/base/platform*", "src/base/watchdog*",
            "src/base/large_pages*", "src/base/long_hash*", "src/base/prefetch.h",
            "src/store/slabs*", "src/disk/posix_*", "src/cli/serve/allocator*"]
INPUTS = {
    "model": ["model", ":!model/README.md", "cmake/libraft.cmake", "cmake/sources.cmake"],
    "models": ["model", ":!model/README.md"],
    "packages": [*BUILD, "packaging", "tests/package", "include", "beam/build", "beam/package",
                 "mix.exs", "rebar.config", "scripts/lay_out.py", "Dockerfile", ".dockerignore",
                 "compose.yaml", "beam/CMakeLists.txt", "beam/package.exs", "beam/test/new_project",
                 "beam/test/newest_otp"],
    "machine": [*BUILD, "src", "include", "packaging", "scripts/lay_out.py",
                "compose.yaml", "compose.durable.yaml", "tests/machine", "tests/package/common.sh",
                "tests/package/images.sh", "docs/operating/deploy.md", "docs/operating/backup.md"],
    "kubernetes": [*BUILD, "src", "include", "beam", "deploy", "tests/kubernetes",
                   "tests/package/common.sh", "docs/operating/kubernetes.md",
                   "docs/operating/deploy.md", "docs/embedding/beam.md"],
    "arm64": [*PLATFORM, "src/value/strings/byte_kernels*"],
    **dict.fromkeys(["newest-gcc", "musl", "page-sizes", "old-kernel", "portable"], PLATFORM),
}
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


def equals_commit(root: pathlib.Path, step: str, commit: str) -> bool:
    """Whether the inputs of `step` in the working tree are those of `commit`."""
    inputs = INPUTS.get(step, EVERYTHING)
    return (git(root, "diff", "--quiet", commit, "--", *inputs) is not None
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
