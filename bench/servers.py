"""What the scripts of this directory share: servers on loopback, the processor time that they take,
and `ram bench`, which asks them."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import textwrap
import time
from typing import Any, Iterable, Iterator, Protocol, Sequence

ROOT = pathlib.Path(__file__).resolve().parents[1]
RESULTS = ROOT / "bench" / "RESULTS.md"
FIGURES = ROOT / "bench" / "figures.json"  # for bench/charts
# As for the tests: another build is named by the variable.
RAM = os.environ.setdefault("RAM_BINARY", str(ROOT / "build" / "release" / "ram"))
sys.path.insert(0, str(ROOT / "tests" / "cluster"))
import contention as contention  # type: ignore[import]  # noqa: E402, F401
import netns as netns  # type: ignore[import]  # noqa: E402, F401
import nodes as nodes  # type: ignore[import]  # noqa: E402
import resp as resp  # type: ignore[import]  # noqa: E402, F401

TICKS = os.sysconf("SC_CLK_TCK")
PAGE = os.sysconf("SC_PAGE_SIZE")
ENDS_WITH_US = ("setpriv", "--pdeathsig", "KILL")  # a prefix for a command


class Process(Protocol):
    @property
    def pid(self) -> int: ...


def check_binary(binary: str = RAM, target: str = "") -> None:
    if not os.access(binary, os.X_OK):
        # ./run configures the build without the tests, and so without these targets.
        command = ("scripts/install_packages && cmake --preset release && "
                   f"cmake --build --preset release --target {target}")
        sys.exit(f"{binary} is missing; type {command if target else './run build'}")


def ram_title(binary: str = RAM) -> str:
    said = subprocess.run([binary, "version"], capture_output=True, text=True, check=True).stdout
    version = re.search(r"\d+\.\d+\.\d+", said)
    return f"ram {version[0] if version else '?'}"


def ram_titles(binaries: Sequence[str]) -> list[str]:
    """They differ, even for the same binary."""
    if len(binaries) == 1:
        return [ram_title(binaries[0])]
    return [f"{number}: {binary}" for number, binary in enumerate(binaries, start=1)]


# ---- what servers take ----

def processor_seconds(processes: Iterable[Process]) -> float:
    """From each process's CPU clock, which counts nanoseconds where /proc/PID/stat counts ticks."""
    # Python lacks clock_getcpuclockid(3); this is the number that it returns on Linux.
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


def _is_running(process: Process) -> bool:
    for thread in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(OSError):  # the thread may have ended
            if b") R " in (thread / "stat").read_bytes():
                return True
    return False


def processor_seconds_when_idle(processes: Sequence[Process]) -> float:
    """Waits until all their threads sleep."""
    while any(map(_is_running, processes)):
        time.sleep(0.001)
    return processor_seconds(processes)


def sampled_seconds(processes: Sequence[Process]) -> tuple[float, float]:
    """All CPU time, and the part in user space, as the kernel samples them with each tick."""
    total, user = (sum(time.clock_gettime(~process.pid << 3 | clock) for process in processes)
                   for clock in (0, 1))
    return total, user


def resident_bytes(process: Process) -> int:
    statm = pathlib.Path(f"/proc/{process.pid}/statm").read_text(encoding="ascii")
    return int(statm.split()[1]) * PAGE


def processes_of(cluster: Iterable[Any]) -> list[Process]:
    return [node.process for node in cluster]


def followers_first(cluster: Sequence[Any]) -> list[Any]:
    """Who asks one node of three finds a follower more often than not."""
    leader = nodes.leader_of(cluster)
    return [node for node in cluster if node is not leader] + [leader]


@contextlib.contextmanager
def noting_elections(cluster: Sequence[Any]) -> Iterator[None]:
    """With ram's defaults, a stall of the machine causes an election. Clients that were meant for
    the leader are then at a follower."""
    def term() -> int:
        return int(nodes.leader_of(cluster).status()["term"])

    before = term()
    yield
    if term() != before:
        print("warning: ram had an election, which distorts these figures; repeat the run on an "
              "idle machine", file=sys.stderr)


# ---- who asks them ----

def ask(ports: Iterable[int], *arguments: str) -> dict[str, Any]:
    """What `ram bench` says of these servers, in its words for programs."""
    addresses = [f"127.0.0.1:{port}" for port in ports]
    # The workload comes first, unless a command is asked.
    workload = [] if arguments[0].startswith("--") else [arguments[0]]
    done = subprocess.run([RAM, "bench", *workload, *addresses, *arguments[len(workload):],
                           "--json"], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stderr.strip() or f"ram bench ended with {done.returncode}")
    found: dict[str, Any] = json.loads(done.stdout)
    if found["errors"] > 0.01 * found["answers"]:
        sys.exit(f"ram bench {' '.join(arguments)}: {found['errors']} of {found['answers']} "
                 f"answers were errors: {found['first_error']}")
    return found


# ---- the machine ----

@contextlib.contextmanager
def awake_cores() -> Iterator[None]:
    """Keeps each core out of its sleep states, with a process that runs when nobody else wants to:
    so that waking one is not what is measured."""
    # Without the yield, Linux sometimes keeps a server waiting behind it until the next tick.
    spin = "import os\nwhile True: os.sched_yield()"
    idlers = [subprocess.Popen([*ENDS_WITH_US, "chrt", "--idle", "0", "taskset", "-c", str(core),
                                sys.executable, "-c", spin])
              for core in sorted(os.sched_getaffinity(0))]
    try:
        yield
    finally:
        for idler in idlers:
            idler.kill()
            idler.wait()


class Machine:
    """As text: which one it is, and what kept it busy beside us, since this was made."""

    def __init__(self) -> None:
        self._load = os.getloadavg()[0]
        self._before = self._spent()

    @staticmethod
    def _spent() -> list[int]:
        with open("/proc/stat", encoding="ascii") as stat:
            return [int(word) for word in stat.readline().split()[1:]]

    @staticmethod
    def _name() -> str:
        about = pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8")
        model = re.search(r"model name\s*: (.+)", about)
        return f"{model[1] if model else os.uname().machine}, {len(os.sched_getaffinity(0))} CPUs"

    def __str__(self) -> str:
        spent = [after - before for before, after in zip(self._before, self._spent())]
        stolen = spent[7] / max(1, sum(spent))
        return (f"{self._name()}; load average {self._load:.1f} at the start, "
                f"{stolen:.0%} steal time")

    def report(self, name: str, figures: str, method: str, only_print: bool,
               charted: dict[str, Any] | None = None) -> None:
        """Prints the figures with their version and method, and puts them into RESULTS.md.
        `charted` has the same figures as numbers, and goes into figures.json."""
        text = f"{figures}\n{textwrap.fill(f'({ram_title()}; {self._name()}. {method})', 120)}\n"
        print(text, flush=True)
        print(self, file=sys.stderr)
        if only_print:
            print(f"{RESULTS.name} is unchanged; only a full run without --print writes to it",
                  file=sys.stderr)
        else:
            write_between(RESULTS, name, text)
            if charted:
                write_figures(name, charted)
                print("bench/charts draws the new figures", file=sys.stderr)


# ---- what is said of it ----

def rounded(number: float) -> str:
    """To three digits: more would be noise."""
    if number >= 100:
        digits = len(str(round(number))) - 3
        return f"{round(number / 10 ** digits) * 10 ** digits:,}"
    return f"{number:.3g}"


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *rows))


def write_between(page: pathlib.Path, name: str, text: str) -> None:
    """Puts `text` in the place of what stands between the marks of that name."""
    begin, end = f"<!-- {name} -->\n", f"<!-- end of {name} -->\n"
    old = page.read_text(encoding="utf-8")
    before, begins, rest = old.partition(begin)
    _, ends, after = rest.partition(end)
    if not (begins and ends):
        sys.exit(f"{page} has no marks of {name}")
    page.write_text(f"{before}{begin}\n{text.strip()}\n\n{end}{after}", encoding="utf-8")


def write_figures(name: str, figures: dict[str, Any]) -> None:
    """Replaces one benchmark's part of figures.json. Numbers are rounded as in the tables."""
    parts = json.loads(FIGURES.read_text(encoding="utf-8"))
    parts[name] = json.loads(json.dumps(figures), parse_float=lambda text: json.loads(
        rounded(float(text)).replace(",", "")))
    # An object without inner objects is a row of a table, and gets one line.
    text = re.sub(r"{[^{}]*}", lambda row: json.dumps(json.loads(row[0]), ensure_ascii=False),
                  json.dumps(parts, indent=1, ensure_ascii=False))
    FIGURES.write_text(text + "\n", encoding="utf-8")
