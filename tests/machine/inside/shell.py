"""Commands and waiting, in the guest."""

import subprocess
import time


def sh(script):
    """Runs a bash script, and returns its standard output."""
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", script], capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, f"{script}\nexit {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def wait_until(condition, what, seconds=30):
    """Returns the condition's first true value. A failed connection counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if value := condition():
                return value
        except ConnectionError:
            pass
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(0.1)


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r:.200}, got {actual!r:.200}"
