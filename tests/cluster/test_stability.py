"""Counts the changes of leader and the local reads of a healthy cluster of three with default
settings, on a busy machine or over slow links. Fails if a command fails, or a limit is missed."""

import argparse
import contextlib
import json
import os
import subprocess
import sys

import contention
import nodes

ENDS_WITH_US = ("setpriv", "--pdeathsig", "KILL")


def start(stack, *command):
    process = stack.enter_context(subprocess.Popen([*ENDS_WITH_US, *command],
                                                   stdout=subprocess.PIPE, env=nodes.ENVIRONMENT))
    stack.callback(process.kill)
    return process


def counters(cluster):
    statuses = [node.status() for node in cluster]
    return {"leader_changes": sum(node.log().count("this node leads") for node in cluster),
            **{name: sum(status[name] for status in statuses)
               for name in ("reads_local", "reads_waited", "reads_asked", "reads_refused")}}


def measure(options):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contention.distant_cluster(options.round_trip_ms / 1000))
        nodes.wait_until(lambda: all(node.status()["lease"] for node in cluster)
                         and "this node leads" in cluster[0].log(), "all nodes have a lease")
        before = counters(cluster)
        for _ in range(options.busy_loops):
            start(stack, "sh", "-c", "while :; do :; done")
        common = (*(f"127.0.0.1:{node.client_port}" for node in cluster), "--no-fill", "--json",
                  "--duration", f"{options.seconds}s")
        write_rate = ("--rate", str(options.write_rate)) if options.write_rate else ()
        # Reads come at a fixed rate, so that a time without leases counts in full.
        loads = [start(stack, nodes.BINARY, "bench", "set", *common, "-P", "16", *write_rate),
                 start(stack, nodes.BINARY, "bench", "get", *common, "-c", "150", "--rate", "300")]
        writes, reads = (json.loads(load.communicate()[0]) for load in loads)
        found = {name: count - before[name] for name, count in counters(cluster).items()}
    # Compared with the clients' reads, because reads_local also counts a node's internal ones.
    not_local = found["reads_asked"] + found["reads_refused"]
    return {**found, "local_percent": round(100 - 100 * not_local / reads["answers"], 3),
            "writes": writes["answers"], "errors": writes["errors"] + reads["errors"]}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=3000)
    parser.add_argument("--cores", type=int, default=2, help="that all processes share")
    parser.add_argument("--busy-loops", type=int, default=8)
    parser.add_argument("--write-rate", type=int, default=0, help="per second; 0: unlimited")
    parser.add_argument("--round-trip-ms", type=float, default=0)
    parser.add_argument("--max-leader-changes", type=int, default=1)
    parser.add_argument("--min-local-percent", type=float, default=99)
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:options.cores])
    found = measure(options)
    print(json.dumps(found))
    if found["errors"]:
        sys.exit("commands failed")
    if found["leader_changes"] > options.max_leader_changes:
        sys.exit("the leader changed too often")
    if found["local_percent"] < options.min_local_percent:
        sys.exit("too few reads were local")


if __name__ == "__main__":
    main()
