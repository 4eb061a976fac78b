"""Installs pinned npm packages below the build directory. Without Node.js or npm, the test prints
SKIPPED and why, and exits. An installation that fails is a failure of the test."""

import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import sys
from typing import NoReturn


def skip(why: str) -> NoReturn:
    # ctest looks for this word at the beginning of a line.
    print(f"SKIPPED: {why}")
    sys.exit(0)


def install(source: pathlib.Path, name: str, newest: bool = False) -> pathlib.Path:
    """The node_modules, in the folder `name`, that has what `source`/package-lock.json names, or
    the `newest` releases of its dependencies."""
    if shutil.which("node") is None:
        skip("Node.js is not installed; scripts/install_packages, as root, installs it")
    home = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release")).resolve() / name
    modules = home / "node_modules"
    lock = (source / "package-lock.json").read_bytes()
    done = home / "installed"  # written last: an interrupted installation is begun again
    home.mkdir(parents=True, exist_ok=True)
    with open(home / "lock", "wb") as one_at_a_time:
        fcntl.flock(one_at_a_time, fcntl.LOCK_EX)
        if not newest and done.exists() and done.read_bytes() == lock:
            return modules
        if shutil.which("npm") is None:
            skip("npm is not installed; scripts/install_packages, as root, installs it")
        for file in ("package.json", "package-lock.json"):
            shutil.copy(source / file, home)
        packages = json.loads((source / "package.json").read_bytes())["dependencies"]
        words = ["install", *(f"{package}@latest" for package in packages)] if newest else ["ci"]
        subprocess.run(["npm", *words, "--ignore-scripts", "--no-audit", "--no-fund"], cwd=home,
                       stdin=subprocess.DEVNULL, timeout=300, check=True)
        done.write_bytes((home / "package-lock.json").read_bytes() if newest else lock)
    return modules
