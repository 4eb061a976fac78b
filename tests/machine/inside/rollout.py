"""Memory-only units keep their data through `systemctl restart` and `systemctl stop`."""

import pathlib
import subprocess
import time

import units
from client import Client, key
from shell import expect, sh, wait_until

SIZE = 10_000
KEYS_PER_MB = 100
STOP_TIMEOUT = 15  # of the unit, in seconds
SHORT_START_TIMEOUT = 10
ROLLOUT = 'for n in n1 n2 n3; do systemctl restart ram@$n || exit; echo $n; done'


def fill(node, megabytes):
    keys = range(megabytes * KEYS_PER_MB)
    node.connect().write(keys, SIZE)
    return keys


def expect_data(node, keys):
    """Does not wait, because a unit that has started must serve."""
    client = Client(node.port)
    expect(client.ask("DBSIZE"), len(keys))
    expect(client.ask("GET", key(keys[-1])), "v" * SIZE)


def configure(max_memory):
    join = [f"127.0.0.1:{7380 + number}" for number in (1, 2, 3)]
    return [units.Node(number, join=join, max_memory=max_memory) for number in (1, 2, 3)]


def three_units():
    units.use_package()
    nodes = configure("256MiB")
    units.systemctl("start", *nodes)
    keys = fill(nodes[0], 150)
    cluster = nodes[0].connect().status("cluster")

    expect(sh(ROLLOUT).split(), ["n1", "n2", "n3"])
    for node in reversed(nodes):
        expect_data(node, keys)
        expect(node.connect().status("cluster"), cluster)
        expect(node.show("NRestarts"), "0")
    print("a rolling restart has kept 150 MB")

    first, *others = configure("64MiB")
    processes = [node.show("MainPID") for node in others]
    rollout = subprocess.run(["bash", "-c", ROLLOUT], capture_output=True, text=True, check=False)
    expect((rollout.returncode, rollout.stdout), (1, ""))
    assert "timeout" in rollout.stderr, rollout.stderr
    expect([node.show("MainPID") for node in others], processes)
    for node in others:
        expect_data(node, keys)
    print("too small a --max-memory has stopped the rollout at its first node")

    # systemd starts the node again after the timeout, so the operator can still ask it.
    wait_until(lambda: first.show("NRestarts") == "1"
               and "--max-memory" in Client(first.port).status("waiting_for"), "it says why")
    configure("256MiB")
    units.systemctl("restart", first)
    expect_data(first, keys)
    units.stop_all()


def last_copy():
    """The copy outlasts systemd's timeouts for the stop, and for the successor's start."""
    units.use_package()
    last = units.Node(1)
    successor = units.Node(2, join=["127.0.0.1:7381"])
    drop_ins = pathlib.Path(f"/run/systemd/system.control/{successor.unit}.d")
    drop_ins.mkdir(parents=True)
    (drop_ins / "short.conf").write_text(f"[Service]\nTimeoutStartSec={SHORT_START_TIMEOUT}\n")
    sh("systemctl daemon-reload")
    units.systemctl("start", last)
    keys = fill(last, 30)
    expect(last.show("TimeoutStopUSec"), f"{STOP_TIMEOUT}s")

    sh("tc qdisc add dev lo root tbf rate 8mbit burst 128k latency 50ms")
    try:
        units.systemctl("start --no-block", successor)
        wait_until(lambda: "member at" in Client(successor.port).status("waiting_for"), "the copy")
        expect(successor.show("ActiveState"), "activating")
        began = time.monotonic()
        units.systemctl("stop", last)
        seconds = time.monotonic() - began
        print(f"the stop took {seconds:.0f} s")
        assert seconds > STOP_TIMEOUT
        expect(last.show("Result"), "success")
        wait_until(lambda: successor.show("ActiveState") == "active", "the successor has started")
        expect(successor.show("NRestarts"), "0")
        expect(successor.connect().ask("SET", key(0), "new"), "OK")
        expect_data(successor, keys)
    finally:
        sh("tc qdisc del dev lo root")
        units.stop_all()
        sh("systemctl daemon-reload")
