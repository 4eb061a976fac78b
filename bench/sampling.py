"""Samples ram's processes with `perf record`, and sorts the samples into the parts of a node."""

import bisect
import collections
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from typing import Iterator, Sequence

import servers

# A sample belongs to the first part whose pattern is found in its "function (file)".
_PATTERNS = {
    "kernel": r"\(\[(kernel|unknown)",
    "libraries": r"\.so[.\d]*\)$|\(\[vdso",
    "scripts": r"ram::script::|\(lua\)$",
    "protocol": r"ram::resp::",
    "store": r"ram::(machine|store|tree|value|changes)::",
    "replication": r"ram::(node|consensus|lease|net)::|^_Z.*3ram4node|\(raft\)$",
    "other": "",
}
PARTS = tuple(_PATTERNS)


def part_of(function: str) -> str:
    return next(part for part, pattern in _PATTERNS.items() if re.search(pattern, function))


def _c_libraries() -> dict[str, str]:
    """The library of each function of Lua and libraft, whose names have no namespace."""
    libraries = {}
    for name in ("lua", "raft"):
        for archive in pathlib.Path(servers.RAM).parent.rglob(f"lib*{name}*.a"):
            symbols = subprocess.check_output(["nm", "--demangle", archive], text=True)
            libraries.update(dict.fromkeys(re.findall(r" [Tt] ([\w.]+)[(\n]", symbols), name))
    return libraries


class Profile:
    def __init__(self) -> None:
        self._windows: list[tuple[float, float, str]] = []
        # By the title of a window and by function. Filled when the recording ends.
        self.samples: dict[str, collections.Counter[str]] = {}

    @contextlib.contextmanager
    def window(self, title: str) -> Iterator[None]:
        """Only samples within a window count. Windows with the same title are added up."""
        start = time.monotonic()
        yield
        self._windows.append((start, time.monotonic(), title))

    @contextlib.contextmanager
    def record(self, processes: Sequence[servers.Process]) -> Iterator[None]:
        with tempfile.TemporaryDirectory() as directory:
            data = f"{directory}/perf.data"
            # perf starts the shell once it records, and ends with the shell's input.
            with subprocess.Popen(
                    ["perf", "record", "--no-buildid", "--event", "cpu-clock:uk", "--freq", "2000",
                     "--clockid", "monotonic", "--output", data,
                     "--pid", ",".join(str(process.pid) for process in processes),
                     "--", "sh", "-c", "echo; cat"],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
                if not (perf.stdout and perf.stdout.readline()):
                    sys.exit("perf cannot sample the nodes and the kernel; run this as root")
                yield
            self._count(subprocess.check_output(
                ["perf", "script", "--input", data, "--fields", "time,ip,sym,dso"], text=True))

    def _count(self, script: str) -> None:
        libraries = _c_libraries()
        for when, function, file in re.findall(r"([\d.]+): +\w+ (.*) \((.*)\)", script):
            begun = bisect.bisect(self._windows, float(when), key=lambda window: window[0])
            if begun and float(when) < self._windows[begun - 1][1]:
                counts = self.samples.setdefault(self._windows[begun - 1][2], collections.Counter())
                is_ours = file.startswith("/") and ".so" not in file
                function = re.sub(r"\.cold(\.\d+)?$", "", function)  # split off by GCC or BOLT
                counts[f"{function} ({libraries.get(function, file) if is_ours else file})"] += 1
