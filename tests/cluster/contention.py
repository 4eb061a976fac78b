"""Load on contended keys, and clusters with a delay between their nodes."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import multiprocessing
import select
import selectors
import socket
import threading
import time
from collections.abc import Iterator, Sequence

import nodes

# Like the scripts of a job queue: it reads and writes a few keys that all clients share.
QUEUE_SCRIPT = """local id = redis.call('INCR', KEYS[1])
redis.call('SET', KEYS[2], (redis.call('GET', KEYS[2]) or 0) + 1)
redis.call('SET', 'job:' .. id % 100, ARGV[1])
return id"""
HOT_SCRIPT = ("EVAL", QUEUE_SCRIPT, "2", "id", "waiting", "payload")


def _forward(targets: dict[socket.socket, int], delay: float) -> None:
    """Connects what each listener accepts to its port, and delays both directions."""
    partners: dict[socket.socket, socket.socket] = {}
    due: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    while True:
        wait = max(due[0][0] - time.monotonic(), 0) if due else None
        # Unlike epoll, select waits for fractions of a millisecond.
        for ready in select.select([*targets, *partners], [], [], wait)[0]:
            if ready in targets:
                near = ready.accept()[0]
                try:
                    far = socket.create_connection(("127.0.0.1", targets[ready]))
                except OSError:
                    near.close()
                    continue
                for end in (near, far):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                partners.update({near: far, far: near})
                continue
            if ready not in partners:
                continue
            data = b""
            with contextlib.suppress(OSError):
                data = ready.recv(1 << 16)
            due.append((time.monotonic() + delay, partners[ready], data))
            if not data:
                del partners[partners.pop(ready)]
                ready.close()
        while due and due[0][0] <= time.monotonic():
            _, to, data = due.popleft()
            with contextlib.suppress(OSError):
                if data:
                    to.sendall(data)
                else:
                    to.close()


@contextlib.contextmanager
def delayed(ports: Sequence[int], round_trip: float) -> Iterator[list[int]]:
    """For each loopback port, one that reaches it with `round_trip` seconds added."""
    if round_trip == 0:
        yield list(ports)
        return
    with contextlib.ExitStack() as stack:
        targets = {stack.enter_context(socket.create_server(("127.0.0.1", 0))): port
                   for port in ports}
        proxy = multiprocessing.get_context("fork").Process(
            target=_forward, args=(targets, round_trip / 2), daemon=True)
        proxy.start()
        stack.callback(proxy.join)
        stack.callback(proxy.kill)
        yield [listener.getsockname()[1] for listener in targets]


@contextlib.contextmanager
def distant_cluster(round_trip: float, program: str = nodes.BINARY) -> Iterator[list[nodes.Node]]:
    """Three nodes on loopback, `round_trip` seconds apart. The leader comes first."""
    with contextlib.ExitStack() as stack:
        ports = nodes.free_ports(6)
        clients, peers = ports[:3], ports[3:]
        dialled = stack.enter_context(delayed(peers, round_trip))
        started = stack.enter_context(nodes.Nodes())
        join = [f"127.0.0.1:{port}" for port in dialled]
        for i, address in enumerate(join):
            node = started.add(f"n{i + 1}", clients[i], peers[i], join, ("--advertise", address))
            node.become(program)
            node.start()
        for node in started.all:
            node.wait_ok()
        leader = nodes.leader_of(started.all)
        yield sorted(started.all, key=lambda node: node is not leader)


@contextlib.contextmanager
def writing(cluster: Sequence[nodes.Node], *words: str | int) -> Iterator[list[int]]:
    """Repeats a write on every node. Yields the number of writes of each, as they are counted."""
    stop = threading.Event()
    counts = [0] * len(cluster)

    def write(i: int) -> None:
        with cluster[i].connect() as client:
            while not stop.is_set():
                client.call(*words)
                counts[i] += 1

    with concurrent.futures.ThreadPoolExecutor(len(cluster)) as pool:
        writers = [pool.submit(write, i) for i in range(len(cluster))]
        try:
            nodes.wait_until(lambda: all(counts), "all nodes write")
            yield counts
        finally:
            stop.set()
        for writer in writers:
            writer.result()


@dataclasses.dataclass
class Load:
    """Clients of one node that repeat one command, whose reply is a single line."""
    node: nodes.Node
    words: Sequence[str]
    clients: int = 1
    latencies: list[float] = dataclasses.field(default_factory=list)  # of the successes
    errors: list[str] = dataclasses.field(default_factory=list)

    def request(self) -> bytes:
        words = [word.encode() for word in self.words]
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def run(loads: Sequence[Load], seconds: float) -> None:
    """Runs all loads for that long, and waits for their last replies."""
    with contextlib.ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        sent: dict[socket.socket, float] = {}
        for load in loads:
            for _ in range(load.clients):
                client = stack.enter_context(
                    socket.create_connection(("127.0.0.1", load.node.client_port), nodes.PATIENCE))
                replies = stack.enter_context(client.makefile("rb"))
                selector.register(client, selectors.EVENT_READ,
                                  (client, replies, load, load.request()))
                sent[client] = time.monotonic()
                client.sendall(load.request())
        end = time.monotonic() + seconds
        while selector.get_map():
            events = selector.select(nodes.PATIENCE)
            assert events, "no reply"
            for key, _ in events:
                client, replies, load, request = key.data
                reply = replies.readline()
                assert reply, "a node has closed its connection"
                now = time.monotonic()
                if reply.startswith(b"-"):
                    load.errors.append(reply[1:].decode().strip())
                else:
                    load.latencies.append(now - sent[client])
                if now < end:
                    sent[client] = now
                    client.sendall(request)
                else:
                    selector.unregister(client)
