"""What the tests of a node's memory share: clusters in small rooms, data that fills them, writes
that go on meanwhile, and the check of their peaks."""

import contextlib
import itertools
import re
import socket
import ssl
import sys
import threading

import nodes
import shards
from test_security import Authority

MIB = 1 << 20
LARGE_BYTES = MIB - 100  # of a value, so that its request and its reply have at most 1 MiB
DROPPED = "dropped its old data"
LOG_BYTES_MAX = 144 * MIB  # or half of --max-memory
IN_FLIGHT_BYTES = 32 * MIB  # more than is sent to a member that does not answer
REST_SECONDS = 15


def encoded(*words):
    """A word may have one %012d, for a number that is filled in later."""
    return b"*%d\r\n" % len(words) + b"".join(
        b"$%d\r\n%s\r\n" % (len(word.replace(b"%012d", bytes(12))), word) for word in words)


def key(number):
    return b"key:%012d" % number


def strings(size):
    """Data is a function from a number to the request that writes it. Repeating that request does
    not grow the data."""
    request = encoded(b"SET", b"key:%012d", b"v" * size)
    return lambda number: request % number


def collections():
    """Hashes, sets, sorted sets, lists and streams, with 20 or 2,000 elements."""
    element, name = b"%012d" + b"e" * 188, b"collection:%012d"
    trimmed = encoded(b"RPUSH", name, element) + encoded(b"LTRIM", name, b"0", b"199")
    requests = (encoded(b"HSET", name, b"%012d", b"v" * 200), encoded(b"SADD", name, element),
                encoded(b"ZADD", name, b"1", element),
                encoded(b"XADD", name, b"MAXLEN", b"200", b"*", b"field", element))

    def request(number):
        kind, place = number % 10, number // 10
        if kind >= 8:
            whose = place // 200 * 10 + kind
            return trimmed % (whose, place, whose)
        length = 200 if kind % 4 == 3 else 20 if kind < 4 else 2_000
        return requests[kind % 4] % (place // length * 10 + kind, place)
    return request


def batches(data, numbers, most=1_000):
    """Lists of numbers whose requests take about 1 MiB together, or less."""
    size, rest = max(1, min(most, MIB // len(data(0)))), iter(numbers)
    while batch := list(itertools.islice(rest, size)):
        yield batch


def exchange(connection, data, numbers):
    """The replies, which must have one line each."""
    connection.sendall(b"".join(map(data, numbers)) + b"PING\r\n")
    replies = b""
    while not replies.endswith(b"+PONG\r\n"):
        if not (more := connection.recv(1 << 16)):
            raise ConnectionResetError("the node has closed the connection")
        replies += more
    return replies.splitlines()[:-1]


def errors_in(replies):
    return {reply.split()[0] for reply in replies if reply.startswith(b"-")}


class Testbed(shards.Deployment):
    """Nodes with that --max-memory, each in a room of that size. Without the two, they have the
    default limit and the whole machine."""

    _PASSING = {b"-TRYAGAIN", b"-CLUSTERDOWN", b"-NOQUORUM", b"-INDOUBT", b"-LOADING"}

    def __init__(self, limit=None, room=None, flags=(), disks=False, tls=False):
        self._place = nodes.Room(room) if room else nodes.Loopback()
        super().__init__()
        self._flags = (*flags, *(("--max-memory", f"{limit // MIB}MiB") if limit else ()))
        self._log_bytes = min(limit // 2, LOG_BYTES_MAX) if limit else LOG_BYTES_MAX
        self._disks = disks
        self._tls = None
        self._tls_ports = {}
        if tls:
            authority = Authority(self.directory)
            self._flags += (*authority.issue("node"), "--tls-ca", authority.path,
                            "--cluster-tls", "required")
            self._tls = ssl.create_default_context(cafile=authority.path)

    def add(self, name, client_port, peer_port, join=(), flags=(), place=None):
        flags = (*flags, *self._flags)
        if self._disks:
            flags += ("--data-dir", str(self.directory / name))
        if self._tls:
            self._tls_ports[name], = nodes.free_ports(1)
            flags += ("--tls-listen", f"127.0.0.1:{self._tls_ports[name]}")
        return super().add(name, client_port, peer_port, join, flags, self._place)

    def ports_of(self, node):
        return {node.client_port, node.peer_port, self._tls_ports.get(node.name, node.client_port)}

    def open(self, node):
        """A socket, with TLS if the nodes have that, and logged in."""
        port = self._tls_ports.get(node.name, node.client_port)
        plain = socket.create_connection(("127.0.0.1", port), nodes.PATIENCE)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        opened = self._tls.wrap_socket(plain, server_hostname="127.0.0.1") if self._tls else plain
        if node.password:
            exchange(opened, lambda _: encoded(b"AUTH", node.password.encode()), [0])
        return opened

    def write(self, node, data, numbers, most=1_000, if_full="fail"):
        """Repeats a batch through elections. `if_full` may also be "stop" or "go on". Returns how
        many numbers it got through."""
        written = 0
        with self.open(node) as connection:
            for batch in batches(data, numbers, most):
                def attempt():
                    replies = exchange(connection, data, batch)
                    return not errors_in(replies) & self._PASSING and replies
                replies = nodes.wait_until(attempt, f"{node.name} takes writes")
                errors = errors_in(replies)
                assert not errors or (errors == {b"-OOM"} and if_full != "fail"), (
                    f"{node.name} has replied {set(replies)}")
                if errors and if_full == "stop":
                    break
                written += len(batch)
        return written

    def fill(self, node, data):
        """Writes the key `large`, and then the data until it is refused. Returns the numbers."""
        self.overwrite_large(node, 1)
        return range(self.write(node, data, itertools.count(), if_full="stop"))

    def overwrite_large(self, node, times):
        request = encoded(b"SET", b"large", b"l" * LARGE_BYTES)
        self.write(node, lambda _: request, range(times))

    def leave_behind(self, member, others):
        """Pauses the member, and writes so much that it will need a snapshot."""
        member.pause()
        self.overwrite_large(nodes.leader_of(others), (self._log_bytes + IN_FLIGHT_BYTES) // MIB)


class Writes(threading.Thread):
    """A context in which one client rewrites the data as fast as the node lets it."""

    def __init__(self, bed, node, data, numbers):
        super().__init__(daemon=True)
        self._open = lambda: bed.open(node)
        self._data, self._batches = data, batches(data, itertools.cycle(numbers))
        self._stopping = threading.Event()
        self._gap = 0  # seconds between two batches
        self._acknowledged = 0
        self._trouble = None

    def __enter__(self):
        self.start()
        self.wait_for_more()
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.wait_for_more()
        finally:
            self._stopping.set()
        if kind is None:
            self.join(nodes.PATIENCE)

    def reduce(self):
        self._gap = min(4 * self._gap or 0.1, 2)

    def wait_for_more(self, writes=1):
        wanted = self._acknowledged + writes
        try:
            nodes.wait_until(lambda: self._acknowledged >= wanted, "writes are acknowledged")
        except AssertionError as error:
            raise AssertionError(f"{error}; the last trouble was {self._trouble!r}") from None

    def run(self):
        while not self._stopping.wait(0.02):
            try:
                with self._open() as connection:
                    while not self._stopping.wait(self._gap):
                        replies = exchange(connection, self._data, next(self._batches))
                        self._acknowledged += sum(reply[:1] != b"-" for reply in replies)
                        self._trouble = errors_in(replies) or self._trouble
            except OSError as error:
                self._trouble = error


def room_for_one_copy(limit):
    """A full node in this room cannot receive much of a snapshot beside its old data."""
    return nodes.Room(limit + 56 * MIB)


def snapshots_at(node):
    """How many it has installed, as a member or to join."""
    log = node.log()
    return log.count("caught up with a snapshot as of") + log.count("received a snapshot as of")


def resume_with_snapshot(node):
    before = snapshots_at(node)
    node.resume()
    try:
        nodes.wait_until(lambda: node.is_ok() and snapshots_at(node) > before,
                         f"{node.name} has installed a snapshot")
    except AssertionError as error:
        raise AssertionError(f"{error}; {node.status()}; its log:\n{node.log()[-5000:]}") from None


def mib(size):
    return f"{size / MIB:.0f} MiB"


def describe(node):
    """Where its memory is, for a failure's message."""
    fields = {}
    with contextlib.suppress(Exception):
        fields = node.info("memory")
    return f"{node.name} is resident with {mib(node.memory('VmRSS'))}; INFO memory: " + ", ".join(
        f"{name} {mib(size)}" for name, size in fields.items()
        if re.fullmatch(r"used_memory(_peak)?|mem(ory)?_\w+|allocator_\w+", name))


def check_peaks(case, roles, limit):
    """Prints the highest peak of each role. `roles` has a list of running nodes for each."""
    bound, failures = nodes.least_room(limit), []
    for role, members in roles.items():
        for node in members:
            assert node.runs(), f"{case}: {node.name} has ended with {node.process.returncode}"
        peaks = {node: node.memory("VmHWM") for node in members}
        print(f"\npeak: {case}, {mib(limit)} of data, {role}: {mib(max(peaks.values()))} "
              f"of {mib(bound)}", file=sys.stderr)
        failures += [f"{case}: {node.name} ({role}) has peaked at {mib(peak)}, above {mib(bound)}. "
                     + describe(node) for node, peak in peaks.items() if peak > bound]
    # A sanitizer has its own allocator, and memory of its own for each page.
    assert nodes.sanitizer() or not failures, "\n".join(failures)
