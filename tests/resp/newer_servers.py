"""Redis 8 and Valkey 9 from conda-forge, installed once below the user's cache folder.

    for name, program in newer_servers.programs().items():
        server = support.RedisServer(directory, program)
"""

import fcntl
import functools
import pathlib
import shutil
import subprocess
import sys

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder)
             for folder in ("bench", "scripts")]

import conda  # noqa: E402
import user_cache  # noqa: E402

FOLDER = user_cache.FOLDER / "ram-servers"


@functools.cache
def program(name: str) -> str | None:
    """The path of "redis8" or "valkey9". If it cannot be installed, says so and returns None."""
    title, _, version = conda.SERVERS[name]
    folder = FOLDER / f"{name}-{version}"
    complete = folder / "installed"  # written last, so an interrupted installation starts again
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists():
            shutil.rmtree(folder, ignore_errors=True)
        try:
            if server := conda.server(name, folder):
                complete.touch()
                return str(server.path)
            reason = "needs micromamba"
        except subprocess.CalledProcessError:
            reason = "could not be installed from conda-forge; is there a network?"
    # The test report looks for these words at the start of a line.
    print(f"\nSKIPPED IN PART: {title} {version} {reason}", flush=True)
    return None


def programs() -> dict[str, str]:
    """The paths of the servers that are available, by name."""
    return {name: path for name in conda.SERVERS if (path := program(name))}
