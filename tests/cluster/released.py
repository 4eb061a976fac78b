"""`ram` as it was released, for tests of upgrades: built from its commit, once, below the user's
cache folder."""

import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

import user_cache  # noqa: E402

COMMITS = {"0.1.0": "aa66af5", "0.2.0": "bba5895", "0.3.0": "bc57f1d4"}
# CI builds the last release; `./test long` sets this for the older ones.
VERSION = os.environ.get("RAM_RELEASED", "0.3.0")
COMMIT = COMMITS[VERSION]
SOURCE = pathlib.Path(os.environ.get("RAM_SOURCE_DIR", "."))
BUILD = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release"))
CACHE = user_cache.FOLDER / "ram-releases"


class Missing(Exception):
    """The commit cannot be had here; says why, in one line."""


class Broken(Exception):
    """The commit is there and does not build: a failure, and no reason to skip a test."""


def _run(*words, **options):
    done = subprocess.run(words, capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, **options)
    if done.returncode != 0:
        last = (done.stdout + done.stderr).splitlines()[-40:]
        raise Broken("\n".join([" ".join(map(str, words)), *last]))


def _git(*words):
    """Whether it went well."""
    try:
        return subprocess.run(["git", "-C", SOURCE, *words], capture_output=True, check=False,
                              stdin=subprocess.DEVNULL).returncode == 0
    except FileNotFoundError as error:
        raise Missing("git is not installed") from error


def _has_commit():
    return _git("cat-file", "-e", f"{COMMIT}^{{commit}}")


def _unpack(target):
    if not _has_commit():  # a shallow clone
        _git("fetch", "--quiet", "--unshallow")
    if not _has_commit():
        raise Missing(f"there is no commit {COMMIT} in {SOURCE}, and it cannot be fetched")
    target.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryFile() as archive:
        subprocess.run(["git", "-C", SOURCE, "archive", COMMIT], stdout=archive, check=True)
        archive.seek(0)
        subprocess.run(["tar", "-x", "-C", target], stdin=archive, check=True)


def binary():
    """The path of the program. Takes minutes when it is not there yet. Raises Missing or Broken."""
    home = CACHE / COMMIT
    program = home / "build" / "ram"
    if program.exists():
        return str(program)
    print(f"building ram of {COMMIT} in {home}", file=sys.stderr)
    source = home / "source"
    if not (source / "CMakeLists.txt").exists():
        _unpack(source)
    # What a compiler cache has of these files is of use wherever they stand.
    environment = {**os.environ, "CCACHE_BASEDIR": str(source), "CCACHE_NOHASHDIR": "1",
                   "CCACHE_SLOPPINESS": "pch_defines,time_macros", "CCACHE_DEPEND": "1"}
    settings = pathlib.Path(__file__).resolve().with_suffix(".cmake")
    # Not optimised: these tests move little data, and the build is shorter.
    flags = ["-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -w", "-DRAM_TESTS=OFF",
             {"0.1.0": f"-DCMAKE_PROJECT_ram_INCLUDE={settings}",
              "0.2.0": "-DRAM_PRECOMPILE=ON",
              "0.3.0": f"-DRAM_DOWNLOAD_DIR={BUILD.resolve().parent / 'downloads'}"}[VERSION]]
    if (BUILD / "third_party" / "libraft" / "lib" / "libraft.a").exists():
        flags.append(f"-DRAM_LIBRAFT_ROOT={(BUILD / 'third_party' / 'libraft').resolve()}")
    _run("cmake", "--fresh", "-S", source, "-B", home / "build", "-G", "Ninja", *flags,
         env=environment)
    _run("cmake", "--build", home / "build", "--target", "ram", "--parallel", str(os.cpu_count()),
         env=environment)
    return str(program)


if __name__ == "__main__":
    try:
        print(binary())
    except Missing as why:
        print(f"SKIPPED: the released version cannot be had here: {why}")
