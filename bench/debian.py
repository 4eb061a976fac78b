"""Programs out of Debian's packages, unpacked into a folder of ours: nothing is installed, so no
daemon starts."""

import os
import pathlib
import re
import subprocess
import sys

from system import Program

PACKAGES = ("redis-server", "redis-tools", "etcd-server", "memcached", "libmemcached-tools",
            "nghttp2-client")


def _apt(*arguments: str, folder: pathlib.Path) -> str:
    try:
        done = subprocess.run(["apt-get", *arguments], cwd=folder, capture_output=True, text=True,
                              check=False, env={**os.environ, "LC_ALL": "C"})
    except FileNotFoundError:
        sys.exit("compare: there is no apt-get here; the others come from Debian's packages")
    if done.returncode != 0:
        sys.exit(f"compare: {done.stderr.strip()}\nafter `apt-get update` as root it may work")
    return done.stdout


class Programs:
    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder
        done = folder / "unpacked"
        if not done.exists():
            packages = folder / "packages"
            packages.mkdir(parents=True, exist_ok=True)
            # What it would install besides: the libraries that are missing here.
            plan = _apt("--simulate", "install", "--no-install-recommends", *PACKAGES,
                        folder=packages)
            needed = set(re.findall(r"^Inst (\S+)", plan, re.M)) | set(PACKAGES)
            print(f"getting {' '.join(sorted(needed))}", file=sys.stderr)
            _apt("download", *sorted(needed), folder=packages)
            for package in packages.glob("*.deb"):
                subprocess.run(["dpkg", "-x", str(package), str(folder)], check=True)
            done.touch()
        libraries = [str(path) for path in folder.glob("usr/lib/*-linux-gnu*")]
        self.environment = {**os.environ, "LD_LIBRARY_PATH": ":".join(libraries)}

    def path(self, name: str) -> str:
        return str(self._folder / "usr" / "bin" / name)

    def version(self, name: str) -> str:
        said = subprocess.run([self.path(name), "--version"], env=self.environment, check=True,
                              capture_output=True, text=True).stdout
        found = re.search(r"\d+\.\d+\.\d+", said)
        return found[0] if found else ""

    def redis(self) -> Program:
        return Program(f"Redis {self.version('redis-server')}", self.path("redis-server"),
                       self.environment)
