"""Redis 8 and Valkey 9 from conda-forge, installed once below the user's cache folder.

    for name, program in newer_servers.programs().items():
        server = support.RedisServer(directory, program)
"""

import fcntl
import functools
import pathlib
import shutil
import sys
import unittest

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder)
             for folder in ("bench", "scripts")]

import conda  # noqa: E402
import user_cache  # noqa: E402

FOLDER = user_cache.FOLDER / "ram-servers"


@functools.cache
def program(name: str) -> str | None:
    """The path of "redis8" or "valkey9". Without micromamba, says so and returns None. A failed
    installation raises."""
    _, _, version = conda.SERVERS[name]
    folder = FOLDER / f"{name}-{version}"
    complete = folder / "installed"  # written last, so an interrupted installation starts again
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists():
            shutil.rmtree(folder, ignore_errors=True)
        if server := conda.server(name, folder):
            complete.touch()
            return str(server.path)
    # The test report looks for these words at the start of a line. It prints equal reasons once.
    print(f"\nSKIPPED IN PART: {name} needs micromamba", flush=True)
    return None


def required(name: str) -> str:
    """The same, for a test that is skipped without micromamba."""
    if path := program(name):
        return path
    raise unittest.SkipTest(f"{name} needs micromamba")


def programs() -> dict[str, str]:
    """The paths of Redis 8 and Valkey 9, by name. Empty without micromamba."""
    return {name: path for name in conda.SERVERS if (path := program(name))}
