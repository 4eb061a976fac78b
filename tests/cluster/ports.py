"""Loopback ports for tests that run side by side.

A port from bind(0) can be taken by any other process before the node binds it, or while the node
is down. So each test process claims blocks below the kernel's ephemeral range, by keeping the first
port of a block bound until it exits."""

import pathlib
import random
import socket
import threading

FIRST = 10_000
BLOCK = 50

_claims = []
_lock = threading.Lock()


def _bind(port):
    """A socket bound to the port, or None if it is in use."""
    one = socket.socket()
    try:
        one.bind(("127.0.0.1", port))
    except OSError:
        one.close()
        return None
    return one


def _unused_ports():
    ephemeral = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()
    # Where the range was widened, nearly all ports are ephemeral, and collisions stay possible.
    starts = list(range(FIRST, max(int(ephemeral[0]), 2 * FIRST) - BLOCK, BLOCK))
    random.SystemRandom().shuffle(starts)
    for start in starts:
        claim = _bind(start)
        if claim is None:
            continue
        _claims.append(claim)
        for port in range(start + 1, start + BLOCK):
            probe = _bind(port)
            if probe is not None:
                probe.close()
                yield port
    raise RuntimeError("no free port is left")


_ports = _unused_ports()


def take():
    """A port that no other test uses while this process lives."""
    with _lock:
        return next(_ports)
