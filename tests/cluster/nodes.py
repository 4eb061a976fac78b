"""Real `ram` processes, for tests: on loopback, or in places of a network of the test's own
(netns.py). Every process started here ends with the test."""

import atexit
import ctypes
import functools
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import ports
import resp

BINARY = os.environ.get("RAM_BINARY", "build/release/ram")


@functools.cache
def sanitizer():
    """What the binary was built with: "address", "thread" or None."""
    program = pathlib.Path(BINARY).read_bytes() if os.path.exists(BINARY) else b""
    marks = {"address": b"__asan_init", "thread": b"__tsan_init"}
    return next((name for name, mark in marks.items() if mark in program), None)


# Of what is started here: without RAM_ variables, which would be options of `ram serve`. The
# exception lets any test run with several I/O threads.
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith("RAM_") or name == "RAM_IO_THREADS"}
if sanitizer():
    # tidy: timing: sanitized code is 5 to 15 times slower. No other file adds slack for that.
    ENVIRONMENT |= {"RAM_FAILOVER_AFTER": "2s", "RAM_REQUEST_TIMEOUT": "30s"}

# Lets any test run on durable nodes: each node without a data directory gets one.
DURABLE = os.environ.get("RAM_DURABLE") == "1"

SANITIZER_REPORT = re.compile(r"(WARNING|ERROR): \w+Sanitizer|: runtime error: ")

# Before a test gives up on a busy machine.
PATIENCE = 90.0

# Of the nodes in network namespaces.
PASSWORD = "test-password"
SECRET = "0123456789abcdef" * 4


def wait_until(holds, what, patience=PATIENCE):
    """Polls until `holds()` is true; returns its value."""
    end = time.monotonic() + patience
    while True:
        value = holds()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"after {patience:.0f} s still not: {what}")
        time.sleep(0.02)


def soon(holds):
    """Whether `holds()` becomes true within two seconds, which is time enough for an election."""
    try:
        return bool(wait_until(holds, "", patience=2))
    except AssertionError:
        return False


def free_ports(count):
    return [ports.take() for _ in range(count)]


def _end_with_parent():
    pr_set_pdeathsig = 1
    ctypes.CDLL(None).prctl(pr_set_pdeathsig, signal.SIGKILL)


def _wait_until_log_is_written(pid):
    """Until the process has written the log lines that it has queued. Its log thread is runnable
    from when a line is queued until the queue is empty."""
    def name_and_state(thread):
        try:
            name, _, rest = (thread / "stat").read_bytes().partition(b"(")[2].rpartition(b") ")
        except (FileNotFoundError, ProcessLookupError):  # the thread has ended
            return b"", b"X"
        return name, rest[:1]

    threads = list(pathlib.Path(f"/proc/{pid}/task").iterdir())
    named = [thread for thread in threads if name_and_state(thread)[0] == b"ram-log"]
    # A thread names itself when it first runs. Until then, the log thread may be any of them.
    for thread in named or threads:
        wait_until(lambda: name_and_state(thread)[1] not in (b"R", b"D"), "the log is written")


def run(*arguments, timeout=30):
    """A `ram` command that ends by itself: its exit code, standard output and standard error."""
    done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=timeout,
                          check=False, stdin=subprocess.DEVNULL, env=ENVIRONMENT)
    return done.returncode, done.stdout, done.stderr


class Loopback:
    """Where a node runs: the host's own network."""

    client_host = peer_host = "127.0.0.1"

    def enter(self):
        pass


class At(Loopback):
    """Where a node listens at these hosts of its own machine."""

    def __init__(self, client_host=Loopback.client_host, peer_host=Loopback.peer_host):
        self.client_host, self.peer_host = client_host, peer_host


class Limited(Loopback):
    """Where a process may have so much of a resource (`resource.RLIMIT_...`), as under ulimit."""

    def __init__(self, which, most, soft=None):
        self._limit = which, (soft or most, most)

    def enter(self):
        resource.setrlimit(*self._limit)


class Room(Loopback):
    """Where each process has `size` bytes of memory: a /proc/meminfo of its own says so. Skips the
    test if there can be no mount namespace.

    Nothing enforces that, unless RAM_CGROUP names the directory of a memory cgroup that is
    delegated to the tests. Each process then gets a group with that limit below it."""

    _NEW_MOUNTS, _NEW_USERS = 0x0002_0000, 0x1000_0000
    _BIND, _RECURSIVE, _PRIVATE = 0x1000, 0x4000, 0x4_0000
    _LIBC = ctypes.CDLL(None, use_errno=True)

    def __init__(self, size):
        self.size = size
        self._meminfo = tempfile.NamedTemporaryFile("w", prefix="ram-meminfo-")
        atexit.register(self._meminfo.close)
        self._meminfo.write(f"MemTotal: {size >> 10} kB\n")
        self._meminfo.flush()
        try:
            subprocess.run(["true"], preexec_fn=self._replace_meminfo, check=True)
        except subprocess.SubprocessError as error:
            raise unittest.SkipTest("a process cannot have its own /proc/meminfo") from error
        self._groups = None  # the start of their paths
        if parent := os.environ.get("RAM_CGROUP"):
            self._groups = pathlib.Path(parent, pathlib.Path(self._meminfo.name).name)
            atexit.register(self._remove_groups)

    def enter(self):
        if self._groups:
            self._enter_group()
        self._replace_meminfo()

    def _must(self, result):
        if result != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))

    def _replace_meminfo(self):
        user, group = os.geteuid(), os.getegid()
        if self._LIBC.unshare(self._NEW_MOUNTS) != 0:
            self._must(self._LIBC.unshare(self._NEW_USERS | self._NEW_MOUNTS))
            for name, text in (("setgroups", "deny"), ("uid_map", f"{user} {user} 1"),
                               ("gid_map", f"{group} {group} 1")):
                pathlib.Path("/proc/self", name).write_text(text)
        for source, target, flags in ((None, b"/", self._RECURSIVE | self._PRIVATE),
                                      (self._meminfo.name.encode(), b"/proc/meminfo", self._BIND)):
            self._must(self._LIBC.mount(source, target, None, ctypes.c_ulong(flags), None))

    def _enter_group(self):
        group = pathlib.Path(f"{self._groups}-{os.getpid()}")
        group.mkdir()
        is_second_version = (group / "memory.max").exists()
        limit = "memory.max" if is_second_version else "memory.limit_in_bytes"
        (group / limit).write_text(str(self.size))
        (group / "cgroup.procs").write_text(str(os.getpid()))

    def _remove_groups(self):
        for group in self._groups.parent.glob(f"{self._groups.name}-*"):
            wait_until(lambda: not (group / "cgroup.procs").read_text(), f"{group} is empty")
            group.rmdir()


def least_room(max_memory):
    """The bytes that `ram serve` asks for with that --max-memory, in whole MiB."""
    return (64 + -(-7 * max_memory // (5 << 20))) << 20


def ample_room(max_memory):
    """The bytes that also hold a full log and a second copy of the data, in whole MiB."""
    rest = 2 * max_memory + (720 << 20)
    return -(-(rest + min(1 << 30, (rest - 1) // 15)) // (1 << 20)) << 20


class Node:
    """One `ram serve`; its output goes to a file, over restarts."""

    def __init__(self, name, client_port, peer_port, join, directory, flags=(), place=Loopback()):
        self.name = name
        self.client_port = client_port
        self.peer_port = peer_port
        self.place = place
        self.password = None  # with which connect() logs in
        self.log_path = pathlib.Path(directory) / f"{name}-{client_port}.log"
        self._command = [BINARY, "serve", "--name", name,
                         "--listen", f"{place.client_host}:{client_port}",
                         "--cluster-listen", self.peer, *flags]
        if DURABLE and "--data-dir" not in flags:
            self._command += ["--data-dir", str(self.log_path.with_suffix(".data"))]
        if join:
            self._command += ["--join", ",".join(join)]
        self._told_always = len(self._command)
        self._log_size_at_start = 0
        self.process = None

    def become(self, program):
        """What runs there from its next start on."""
        self._command[0] = str(program)

    def rename(self, name):
        """Its --name from its next start on; None: it has none."""
        without = self._command[2] != "--name"
        flags = ["--name", name] if name else []
        self._command[2:2 if without else 4] = flags
        self._told_always += len(flags) - (0 if without else 2)
        self.name = name or self.peer
        return self

    def told(self, *flags):
        """What it is told, besides what it was made with, from its next start on."""
        self._command[self._told_always:] = flags
        return self

    @property
    def peer(self):
        return f"{self.place.peer_host}:{self.peer_port}"

    def start(self, error=None):
        """`error`: a descriptor for its standard error."""
        def prepare():
            _end_with_parent()
            self.place.enter()
        with open(self.log_path, "ab") as log:
            self._log_size_at_start = log.tell()
            self.process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log if error is None else error,
                                            preexec_fn=prepare, env=ENVIRONMENT)
        return self

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def kill(self, number=signal.SIGKILL):
        """Ends it; returns its exit code."""
        if self.runs():
            self.process.send_signal(number)
        try:
            return self.process.wait(timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise

    def pause(self):
        """Returns once none of its threads runs any more; its sockets stay."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def memory(self, field):
        """The bytes of `field` in /proc/PID/status: VmRSS now, or VmHWM at its peak."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text("ascii")
        return int(re.search(rf"{field}:\s*(\d+) kB", status)[1]) << 10

    def info(self, *sections):
        """The whole numbers of INFO."""
        lines = self.ask("INFO", *sections).decode().splitlines()
        return {name: int(value) for name, _, value in (line.partition(":") for line in lines)
                if value.removeprefix("-").isdigit()}

    def log(self):
        """The output of all its runs, once the lines that it has queued are written. A line can
        also be queued after the reply that goes with it, so expect one with wait_logged()."""
        if self.runs():
            _wait_until_log_is_written(self.process.pid)
        return self.log_path.read_text(errors="replace")

    def wait_logged(self, pattern):
        """Waits until its output since the last start matches `pattern`; returns the match."""
        def find():
            output = self.log_path.read_bytes()[self._log_size_at_start:]
            return re.search(pattern, output.decode(errors="replace"))
        return wait_until(find, f"{self.name} logs {pattern}")

    def wait_listening(self):
        """Waits for the banner of `ram serve`, after which all its ports listen. A node logs before
        its client port listens, and answers there before its HTTP port does."""
        self.wait_logged("serves clients on")
        return self

    def connect(self):
        slack = {"timeout": PATIENCE} if sanitizer() else {}
        client = resp.Client(self.client_port, host=self.place.client_host, **slack)
        if self.password:
            try:
                client.call("AUTH", self.password)
            except Exception:
                client.close()
                raise
        return client

    def ask(self, *words):
        with self.connect() as client:
            return client.call(*words)

    def status(self):
        """Empty while it does not answer."""
        try:
            return resp.as_map(self.ask("RAM.STATUS"))
        except (resp.NotApplied, resp.Unknown, resp.CommandError):
            return {}

    def members(self):
        return [resp.as_map(member) for member in self.ask("RAM.MEMBERS")]

    def is_ok(self):
        if not self.runs():
            raise AssertionError(f"{self.name} ended with {self.process.returncode}:\n{self.log()}")
        return self.status().get("state") == "ok"

    def calls(self, command):
        """How often it has run `command`."""
        line = self.ask("INFO", "commandstats").partition(b"cmdstat_%s:calls=" % command)
        return int(line[2].partition(b",")[0] or 0)

    def wait_ok(self):
        wait_until(self.is_ok, f"{self.name} is ok")
        return self


class Nodes:
    """The nodes of one test. Use as a context: whatever happens, all processes end."""

    def __init__(self):
        self._directory = tempfile.TemporaryDirectory(prefix="ram-test-")
        self.all = []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for node in self.all:
            if node.runs():
                node.process.kill()
                node.process.wait()
        reported = any(node.log_path.exists() and SANITIZER_REPORT.search(node.log())
                       for node in self.all)
        if kind is not None or reported:
            self.print_logs()
        self._directory.cleanup()
        if reported:
            raise AssertionError("a sanitizer has reported an error in a node")

    def print_logs(self):
        for node in self.all:
            if node.log_path.exists():
                print(f"---- {node.log_path.name}\n{node.log()[-20000:]}", file=sys.stderr)

    @property
    def directory(self):
        return pathlib.Path(self._directory.name)

    def add(self, name, client_port, peer_port, join=(), flags=(), place=Loopback()):
        node = Node(name, client_port, peer_port, join, self._directory.name, flags, place)
        self.all.append(node)
        return node

    def cluster(self, size, flags=(), place=Loopback(), program=BINARY):
        """Starts nodes n1, n2, ... that found a cluster; returns when all are ok."""
        ports = free_ports(2 * size)
        clients, peers = ports[:size], ports[size:]
        join = [f"127.0.0.1:{port}" for port in peers]
        nodes = [self.add(f"n{i + 1}", clients[i], peers[i], join, flags, place)
                 for i in range(size)]
        for node in nodes:
            node.become(program)
            node.start()
        for node in nodes:
            node.wait_ok()
        return nodes

    def add_in(self, place, name, join, flags=()):
        """A node in a place of its own. It listens beyond loopback, so it has a password and a
        cluster secret, as the manual says."""
        files = []
        for option, text in (("password-file", PASSWORD), ("cluster-secret-file", SECRET)):
            path = self.directory / option
            if not path.exists():
                path.touch(0o600)
                path.write_text(text + "\n")
            files += [f"--{option}", str(path)]
        node = self.add(name, 6379, 7379, join, (*flags, *files), place)
        node.password = PASSWORD
        return node

    def cluster_in(self, places, flags=()):
        """Like cluster(), with a node in each of `places`."""
        join = [f"{place.peer_host}:7379" for place in places]
        nodes = [self.add_in(place, f"n{i}", join, flags)
                 for i, place in enumerate(places, start=1)]
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_ok()
        return nodes


def leader_of(nodes):
    """The node that says it leads, as soon as one does."""
    def find():
        for node in nodes:
            if node.runs() and node.status().get("role") == "leader":
                return node
        return None
    return wait_until(find, "someone leads")


class Inconsistent(AssertionError):
    """A write was lost or doubled. No election excuses that."""


def require_count(actual, acknowledged):
    if actual != acknowledged:
        raise Inconsistent(f"{acknowledged} writes were acknowledged, and {actual} applied")


def without_election(cluster, scenario, *, or_stall=False, confirm=False):
    """Returns `scenario(leader, *followers)`, whose checks hold only while that leader stays.

    A stall of 225 ms causes an election, so a scenario that fails is repeated, at most four times,
    if the term has changed meanwhile. It must be repeatable, and leave no node paused.

    `or_stall`: it is also repeated if a node has logged a stall. `confirm`: after a repeat it must
    pass twice, because it checks that it causes no election itself."""
    def leadership():
        status = leader_of(cluster).status()
        return status.get("role") == "leader" and (status["name"], status["term"])

    def stalls():
        return sum(node.log().count("this node did not run for") for node in cluster)

    def was_disturbed():
        return (any(node.status().get("term", 0) > term for node in cluster if node.runs())
                or (or_stall and stalls() > stalls_before))

    repeats = passes = 0
    while True:
        name, term = wait_until(leadership, "someone leads")
        stalls_before = stalls()
        try:
            result = scenario(*sorted(cluster, key=lambda node: node.name != name))
        except Exception as error:
            # The election may not have begun yet.
            if isinstance(error, Inconsistent) or repeats == 4 or not soon(was_disturbed):
                raise
            repeats, passes = repeats + 1, 0
            print(f"repeated after an election: {error!r:.300}", file=sys.stderr)
            continue
        passes += 1
        if passes == 2 or not (confirm and repeats):
            return result


def wait_equal_digests(nodes):
    """Waits until all have applied as much, and checks that their states are then equal. Returns
    their digests, one map each."""
    def same():
        digests = [resp.as_map(node.ask("RAM.DIGEST")) for node in nodes]
        return digests if len({digest["applied"] for digest in digests}) == 1 else None
    digests = wait_until(same, "all nodes have applied as much")
    if len({digest["digest"] for digest in digests}) != 1:
        raise AssertionError(f"the nodes' states differ at the same log entry: {digests}")
    return digests
