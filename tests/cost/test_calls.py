#!/usr/bin/env python3
"""Counts the system calls and packets of unhurried requests on three nodes, and fails if a request
takes more than call_budgets.txt allows. Needs root and perf.

The loads and the counting are those of bench/unhurried, so timers and heartbeats are included.
The rows named ask-* are GETs in a second cluster, which has no leases, and a standby too.
A busy machine stretches a window, which then has more of those. But a regression raises the counts
of every window. So the best window counts, and a load is repeated until it fits or time is up.
"""

import contextlib
import itertools
import math
import os
import pathlib
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
BUILD = pathlib.Path(os.environ.get("RAM_BUILD_DIR", ROOT / "build" / "release"))
os.environ.setdefault("RAM_BINARY", str(BUILD / "ram"))
sys.path.insert(0, str(ROOT / "bench"))
import counting  # noqa: E402
import paced  # noqa: E402
import servers  # noqa: E402
from servers import nodes  # noqa: E402

BUDGETS = HERE / "call_budgets.txt"
RATE = 500  # requests a second
WINDOW_REQUESTS = 250
WINDOWS_MIN = 2  # of each load, so that the printed counts are close to the best
SECONDS = 10  # for the loads of a cluster; each gets WINDOWS_MIN even after that
CLUSTERS_MAX = 3
ASKING = ("ask-follower", "ask-leader", "ask-standby")


def read_budgets():
    rows = (line.split() for line in BUDGETS.read_text().splitlines() if not line.startswith("#"))
    return {name: (float(calls), float(packets)) for name, calls, packets in rows}


def fits(name, budget, cluster, clients, requests, deadline):
    calls_max, packets_max = budget
    paced.run(requests, RATE, paced.LEAD_IN)
    calls = packets = math.inf
    windows, is_within = 0, False
    while windows < WINDOWS_MIN or (not is_within and time.monotonic() < deadline):
        counts = counting.count(servers.processes_of(cluster), clients.sockets(),
                                lambda: len(paced.run(requests, RATE, WINDOW_REQUESTS)))
        calls, packets = min(calls, counts.calls), min(packets, counts.packets)
        windows, is_within = windows + 1, calls <= calls_max and packets <= packets_max
    print(f"{name:12} {calls:4.1f} of {calls_max:4.1f} system calls, {packets:5.2f} of "
          f"{packets_max:5.2f} packets, best of {windows}{'' if is_within else ': TOO MANY'}",
          flush=True)
    return is_within


def filled(cluster):
    ports = [node.client_port for node in servers.followers_first(cluster)]
    clients = paced.Clients(waits=False)
    with clients.at(ports):
        clients.fill()
    return clients, ports


def writes_fit(budgets, _all_nodes, cluster):
    clients, ports = filled(cluster)
    deadline = time.monotonic() + SECONDS
    results = []
    for name in (name for name in paced.LOADS if name in budgets):  # their order matters
        with clients.at(ports):
            requests = paced.LOADS[name].requests(clients)
            results.append(fits(name, budgets[name], cluster, clients, requests, deadline))
    return all(results)


def reads_fit(budgets, all_nodes, cluster):
    standby = all_nodes.add("n4", *nodes.free_ports(2), [cluster[0].peer], ["--non-voting"])
    standby.start()
    standby.wait_ok()
    clients, ports = filled(cluster)
    get, found = paced.array(b"GET", paced.key(1)), paced.bulk(paced.value(1))
    deadline = time.monotonic() + SECONDS
    results = []
    for name, port in zip(ASKING, (ports[0], ports[-1], standby.client_port)):
        with clients.at(ports):
            requests = itertools.starmap(clients.connect(port).read, itertools.repeat((get, found)))
            results.append(
                fits(name, budgets[name], [*cluster, standby], clients, requests, deadline))
    return all(results)


def term_of(cluster):
    return nodes.leader_of(cluster).status()["term"]


def cluster_fits(network, flags, all_fit, budgets):
    # After an election, a follower has had clients, and so costs more. Only a new cluster helps.
    for _ in range(CLUSTERS_MAX):
        with network.entered(), nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, flags)
            term = term_of(cluster)
            if all_fit(budgets, all_nodes, cluster):
                return True
            if term_of(cluster) == term:
                break
        print("an election has distorted these counts")
    return False


def main():
    try:
        network = counting.Network()
        counting.check()
    except counting.Unavailable as error:
        print(f"SKIPPED: {error}")
        return
    # The nodes inherit this real-time policy, so busy cores hardly stretch the windows. A lower
    # nice value is not enough.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    budgets = read_budgets()
    assert set(budgets) <= {*paced.LOADS, *ASKING}, f"{BUDGETS.name} names an unknown load"
    if all([cluster_fits(network, (), writes_fit, budgets),
            cluster_fits(network, ("--leases", "off"), reads_fit, budgets)]):
        return
    sys.exit(f"A request takes too many system calls or packets; `strace -f` shows which. If they "
             f"are worth their cost, raise {BUDGETS.name}.")


if __name__ == "__main__":
    main()
