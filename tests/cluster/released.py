"""The last release in scripts/releases.py, for tests of upgrades. It is built from its commit,
once, below the user's cache folder. `released.py` builds its programs ahead of the tests, and
`released.py --package` builds its Debian package."""

import collections
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "scripts"))

import user_cache  # noqa: E402
from releases import COMMITS  # noqa: E402

VERSION, COMMIT = list(COMMITS.items())[-1]
PROGRAMS = "ram", "embedded_server"
SOURCE = pathlib.Path(os.environ.get("RAM_SOURCE_DIR", ROOT))
BUILD = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release"))
CACHE = user_cache.FOLDER / "ram-releases"


class Missing(Exception):
    """The commit cannot be had here; says why, in one line."""


class Broken(Exception):
    """The commit is there and does not build: a failure, and no reason to skip a test."""


def _run(words, lock):
    """Shows the output as it comes. The command keeps `lock` even if this process is killed."""
    last = collections.deque([], 40)
    # The program is kept, so its objects would only fill the compiler cache.
    environment = {**os.environ, "CCACHE_DISABLE": "1"}
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.STDOUT, env=environment,
                          pass_fds=[lock.fileno()]) as command:
        for line in command.stdout:
            print(line, end="", file=sys.stderr, flush=True)
            last.append(line)
    if command.returncode != 0:
        raise Broken(" ".join(map(str, words)) + "\n" + "".join(last))


def _git(*words):
    """Whether it went well."""
    try:
        return subprocess.run(["git", "-C", SOURCE, *words], capture_output=True, check=False,
                              stdin=subprocess.DEVNULL).returncode == 0
    except FileNotFoundError as error:
        raise Missing("git is not installed") from error


def _has(commit):
    return _git("cat-file", "-e", f"{commit}^{{commit}}")


def _unpack(commit, target):
    if not _has(commit):  # a shallow clone
        _git("fetch", "--quiet", "--unshallow")
    if not _has(commit):
        raise Missing(f"there is no commit {commit} in {SOURCE}, and it cannot be fetched")
    partial = target.with_suffix(".partial")
    partial.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryFile() as archive:
        subprocess.run(["git", "-C", SOURCE, "archive", commit], stdout=archive, check=True)
        archive.seek(0)
        subprocess.run(["tar", "-x", "-C", partial], stdin=archive, check=True)
    partial.rename(target)


def _build(work, lock):
    """Returns the programs. Continues where an interrupted build has stopped."""
    source = work / "source"
    if not source.exists():
        _unpack(COMMIT, source)
    settings = pathlib.Path(__file__).resolve().with_suffix(".cmake")
    # Not optimised: these tests move little data, and the build is shorter.
    flags = ["-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -w", "-DCMAKE_C_FLAGS_DEBUG=",
             "-DRAM_TESTS=OFF", f"-DCMAKE_PROJECT_ram_INCLUDE={settings}",
             f"-DRAM_DOWNLOAD_DIR={BUILD.resolve().parent / 'downloads'}"]
    _run(["cmake", "--fresh", "-S", source, "-B", work / "build", "-G", "Ninja", *flags], lock)
    _run(["cmake", "--build", work / "build", "--target", *PROGRAMS, "--parallel",
          str(os.cpu_count())], lock)
    return [work / "build" / name for name in PROGRAMS]


def _pack(work, lock):
    """With the release's own units, settings and maintainer scripts."""
    build = _build(work, lock)[0].parent
    _run([work / "source/packaging/deb", "--output", work / "packages", build], lock)
    (deb,) = (work / "packages").glob("ram_*.deb")
    # Until the next release, this tree has the same number, and apt would see no upgrade.
    tree = work / "package"
    shutil.rmtree(tree, ignore_errors=True)
    _run(["dpkg-deb", "--raw-extract", deb, tree], lock)
    _run(["sed", "-i", "/^Version:/s/$/~released/", tree / "DEBIAN/control"], lock)
    _run(["dpkg-deb", "-Znone", "--build", tree, work / "ram.deb"], lock)
    return [work / "ram.deb"]


def _cached(name, make):
    """`make` returns files, one of which has that name."""
    home = CACHE / COMMIT
    product = home / name
    if product.exists():
        return str(product)
    home.mkdir(parents=True, exist_ok=True)
    with open(home / "lock", "wb") as lock:
        print(f"building ram {VERSION} in {home}", file=sys.stderr, flush=True)
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not product.exists():
            for file in make(home / "work", lock):
                file.rename(home / file.name)
            shutil.rmtree(home / "work")
    return str(product)


def binary():
    """The path of `ram`. Takes minutes when it is not there yet. Raises Missing or Broken."""
    return _cached("ram", _build)


def embedded_server():
    """The same for the release's embedded_server.cc, linked with the release's library."""
    return _cached("embedded_server", _build)


def package():
    """The same for the Debian package."""
    return _cached("ram.deb", _pack)


if __name__ == "__main__":
    if sys.argv[1:] not in ([], ["--package"]):
        sys.exit(__doc__)
    try:
        print(package() if sys.argv[1:] else f"{embedded_server()}\n{binary()}")
    except Missing as why:
        print(f"SKIPPED: the released version cannot be had here: {why}")
    except Broken as why:
        sys.exit(f"the released version does not build: {str(why).splitlines()[0]}")
