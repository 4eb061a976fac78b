"""The loads of bench/unhurried, and their client. It sends one request at a time, and checks every
reply. On Valkey, each write has its `WAIT 2` in the same packet."""

import contextlib
import dataclasses
import hashlib
import itertools
import socket
import time
from typing import Callable, Iterator, Sequence

from servers import nodes

KEYS = 1_000
SETS_PER_READ = 5
# So many requests precede a turn. TCP acknowledges a new connection's first packets at once.
LEAD_IN = 20
SCRIPT = b"""local old = redis.call('GET', KEYS[1])
redis.call('SET', KEYS[1], ARGV[1])
return old"""
OK = b"+OK\r\n"


class WrongReply(Exception):
    pass


def bulk(word: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(word), word)


def array(*words: bytes) -> bytes:
    return b"*%d\r\n%s" % (len(words), b"".join(map(bulk, words)))


def key(number: int) -> bytes:
    return b"key:%012d" % (number % KEYS)


def value(number: int) -> bytes:
    return b"%0100d" % number


class Connection:
    def __init__(self, port: int, waits: bool) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), nodes.PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # The end of a request that writes, and of its reply.
        self.wait, self.waited = (array(b"WAIT", b"2", b"0"), b":2\r\n") if waits else (b"", b"")

    def expect(self, reply: bytes) -> None:
        received = b""
        while received != reply:
            more = self.socket.recv(len(reply) - len(received))
            received += more
            if not (more and reply.startswith(received)):
                raise WrongReply(f"expected {reply[:200]!r}, and received {received[:200]!r}")

    def read(self, request: bytes, reply: bytes) -> float:
        """Returns the seconds that it took."""
        start = time.perf_counter()
        self.socket.sendall(request)
        self.expect(reply)
        return time.perf_counter() - start

    def write(self, request: bytes, reply: bytes) -> float:
        return self.read(request + self.wait, reply + self.waited)


class Clients:
    """The clients of one system. Write number N gives key(N) the value(N)."""

    def __init__(self, waits: bool) -> None:
        """`waits`: the system is a primary with two replicas, which take no writes."""
        self.waits = waits
        self.number = 0  # of the last write
        self.followers: Sequence[int] = ()
        self.leader = 0
        self._connections: list[Connection] = []

    @contextlib.contextmanager
    def at(self, ports: Sequence[int]) -> Iterator[None]:
        """The leader's port is the last. Connections are closed at the end."""
        *self.followers, self.leader = ports
        try:
            yield
        finally:
            while self._connections:
                self._connections.pop().socket.close()

    def connect(self, port: int) -> Connection:
        self._connections.append(Connection(port, self.waits))
        return self._connections[-1]

    def sockets(self) -> list[socket.socket]:
        return [connection.socket for connection in self._connections]

    def next_number(self) -> int:
        self.number += 1
        return self.number

    def next_set(self) -> bytes:
        number = self.next_number()
        return array(b"SET", key(number), value(number))

    def fill(self) -> None:
        self.connect(self.leader).write(b"".join(self.next_set() for _ in range(KEYS)), OK * KEYS)


# Each step makes one request, and yields its latency in seconds.
Requests = Iterator[float]


def sets_at(clients: Clients, ports: Sequence[int]) -> Requests:
    """At each of `ports` in turn. The client of a replica writes at the primary instead."""
    writers = [clients.connect(clients.leader if clients.waits else port) for port in ports]
    for writer in itertools.cycle(writers):
        yield writer.write(clients.next_set(), OK)


def sets(clients: Clients) -> Requests:
    return sets_at(clients, [clients.leader])


def transactions(clients: Clients) -> Requests:
    writer = clients.connect(clients.leader)
    while True:
        old = clients.number + 1 - KEYS
        yield (writer.read(array(b"WATCH", key(old)) + array(b"GET", key(old)),
                           OK + bulk(value(old))) +
               writer.write(array(b"MULTI") + clients.next_set() + array(b"EXEC"),
                            OK + b"+QUEUED\r\n*1\r\n" + OK))


def pushes(clients: Clients) -> Requests:
    producer, worker = clients.connect(clients.leader), clients.connect(clients.leader)
    # The last turn's worker may still be blocked on its own list.
    name, job = b"list:%d" % time.monotonic_ns(), value(0)
    pop, push = array(b"BLPOP", name, b"0") + worker.wait, array(b"RPUSH", name, job)
    popped = array(name, job) + worker.waited
    worker.socket.sendall(pop)
    while True:
        start = time.perf_counter()
        producer.write(push, b":1\r\n")
        worker.expect(popped)
        latency = time.perf_counter() - start
        worker.socket.sendall(pop)
        yield latency


def scripts(clients: Clients) -> Requests:
    writer = clients.connect(clients.leader)
    digest = hashlib.sha1(SCRIPT).hexdigest().encode()
    writer.read(array(b"SCRIPT", b"LOAD", SCRIPT), bulk(digest))
    while True:
        number = clients.next_number()
        yield writer.write(array(b"EVALSHA", digest, b"1", key(number), value(number)),
                           bulk(value(number - KEYS)))


def publishes(clients: Clients) -> Requests:
    publisher, subscriber = clients.connect(clients.leader), clients.connect(clients.leader)
    channel, text = b"channel:%d" % time.monotonic_ns(), value(0)
    subscriber.read(array(b"SUBSCRIBE", channel),
                    b"*3\r\n" + bulk(b"subscribe") + bulk(channel) + b":1\r\n")
    publish, message = array(b"PUBLISH", channel, text), array(b"message", channel, text)
    while True:
        start = time.perf_counter()
        publisher.write(publish, b":1\r\n")
        subscriber.expect(message)
        yield time.perf_counter() - start


def with_reads(clients: Clients, writes: Requests, ports: Sequence[int]) -> Requests:
    """Adds a GET of the oldest key after every few writes, at each of `ports` in turn."""
    readers = [clients.connect(port) for port in ports]
    for latency in writes:
        reads, rest = divmod(clients.number, SETS_PER_READ)
        if rest == 0:
            old = clients.number + 1 - KEYS
            readers[reads % len(readers)].read(array(b"GET", key(old)), bulk(value(old)))
        yield latency


def sets_beside_reads(clients: Clients) -> Requests:
    return with_reads(clients, sets(clients), clients.followers)


def sets_at_follower(clients: Clients) -> Requests:
    return sets_at(clients, clients.followers[:1])


def sets_and_reads_everywhere(clients: Clients) -> Requests:
    ports = [*clients.followers, clients.leader]
    return with_reads(clients, sets_at(clients, ports), ports)


def fresh_reads(clients: Clients) -> Requests:
    reader = clients.connect(clients.followers[0])
    for _ in sets(clients):
        yield reader.read(array(b"GET", key(clients.number)), bulk(value(clients.number)))


@dataclasses.dataclass(frozen=True)
class Load:
    title: str
    requests: Callable[[Clients], Requests]
    is_paced: bool = True


# A follower costs more for a minute after its last client, and more still if that has waited for a
# write. Loads that share a cluster must therefore run in this order.
LOADS = {
    "set": Load("`SET`", sets),
    "lone": Load("`SET`, back to back", sets, is_paced=False),
    "watch": Load("`WATCH` transaction", transactions),
    "pop": Load("`RPUSH`, `BLPOP`", pushes),
    "script": Load("script", scripts),
    "publish": Load("`PUBLISH`", publishes),
    "read": Load("`SET`, followers read", sets_beside_reads),
    "follower": Load("`SET` at a follower", sets_at_follower),
    "all": Load("`SET`, all nodes read and write", sets_and_reads_everywhere),
    "fresh": Load("`SET`, then `GET` at a follower", fresh_reads),
}


def run(requests: Requests, rate: float, count: int) -> list[float]:
    """The latencies of `count` requests. One that is late is not made up for with a burst."""
    latencies = []
    due = time.perf_counter()
    for _ in range(count):
        if (early := due - time.perf_counter()) > 0:
            time.sleep(early)
        else:
            due -= early
        due += 1 / rate
        latencies.append(next(requests))
    return latencies
