"""usage: record_directories.py FOLDER [NAME]...

Records the samples that stored.py describes, with the program in $RAM_BINARY. Those in directories/
are by ram 0.9.0, the last release that can hold a level below 5. Add samples for a new level, but
never record an existing one again. It needs root, for a network namespace."""

import pathlib
import signal
import subprocess
import sys

import netns
import nodes
import shards
import stored
from shards import address_of
from stored import FAR

LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return %d end)"
# Above 16 KiB, where the form of a string depends on the level at which it was written.
LARGE = bytes(range(256)) * 80


def writes_of_level_0(stage):
    yield "SET", f"{stage}:string", b"\0\xff\r\n"
    yield "SET", f"{stage}:large", LARGE
    yield "APPEND", "large", LARGE
    yield "INCRBY", "counter", 7
    yield "MSET", f"{{{stage}}}:a", 1, f"{{{stage}}}:b", 2
    yield "DEL", f"{{{stage}}}:a"
    yield from (("SELECT", "colors"), ("SET", stage, "blue"), ("SELECT", 0))


def writes_of_level_1(stage):
    yield "SET", f"{stage}:ttl", "v", "PXAT", FAR
    yield "ACL", "SETUSER", stage, "on", ">secret", f"~{stage}:*", "+@read"
    yield "SCRIPT", "LOAD", stored.SCRIPT
    yield "EVAL", "return redis.call('INCR', KEYS[1])", 1, "counter"
    yield "RAM.ONCE", "{once}", "INCR", "once"


def writes_of_level_2(stage):
    yield "FUNCTION", "LOAD", LIBRARY % (stage, stage, 1)
    yield "SETRANGE", "large", 17_000, stage
    yield "SETBIT", f"{stage}:bits", 200_000, 1
    yield "PFADD", f"{stage}:hll", *range(100)
    yield "GEOADD", f"{stage}:geo", 13.4, 52.5, "Berlin"
    # A collection of 3 elements is stored inline, and one of 300 as a tree. Each stage also changes
    # the collections of the stages before it.
    for prefix, size in ((f"{stage}:small", 3), ("all", 300)):
        elements = [f"{stage} {number}" for number in range(size)]
        yield "HSET", f"{prefix}:hash", *(word for each in elements for word in (each, "v"))
        yield "SADD", f"{prefix}:set", *elements
        yield "SADD", f"{prefix}:numbers", *range(size)
        yield "ZADD", f"{prefix}:zset", *(word for each in enumerate(elements) for word in each)
        yield "RPUSH", f"{prefix}:list", *elements
        yield "SPOP", f"{prefix}:numbers"
        yield "LREM", f"{prefix}:list", 0, elements[1]
        yield "PEXPIREAT", f"{prefix}:zset", FAR
    stream = f"{stage}:stream"
    yield from (("XADD", stream, number, "field", number) for number in range(1, 6))
    yield "XGROUP", "CREATE", stream, "group", 0
    yield "XREADGROUP", "GROUP", "group", "busy", "COUNT", 3, "STREAMS", stream, ">"
    yield "XDEL", stream, 2
    # Below level 4 this removes 100 entries, and from then on 130.
    yield ("EVAL", "for id = 1, 140 do redis.call('XADD', KEYS[1], id, 'f', ARGV[1]) end",
           1, f"{stage}:trimmed", "x" * 200)
    yield "XTRIM", f"{stage}:trimmed", "MAXLEN", "~", 10


def writes_of_level_3(stage):
    yield "HSETEX", f"{stage}:fields", "PXAT", FAR, "FIELDS", 1, "f", "v"
    yield "HPEXPIREAT", "all:hash", FAR, "FIELDS", 1, f"{stage} 0"
    yield "XDELEX", f"{stage}:stream", "DELREF", "IDS", 1, 1
    yield "CONFIG", "SET", "maxmemory-policy", "volatile-lfu", "notify-keyspace-events", "Kg"


WRITES = writes_of_level_0, writes_of_level_1, writes_of_level_2, writes_of_level_3


def write(node, stage, level):
    """With every feature that the level has."""
    assert node.status()["level"] == level, node.status()
    with node.connect() as client:
        for writes in WRITES[:level + 1]:
            for words in writes(stage):
                client.call(*words)
        if level >= 2 and not node.status().get("shard"):  # shards have no ordered tables
            client.call("RAM.CREATE", f"{stage}:ordered", "ORDERED")
            client.call_all([("RAM.IN", f"{stage}:ordered", "SET", key, stage) for key in "bca"])


def ram(*words):
    code, output, error = nodes.run(*map(str, words), timeout=nodes.PATIENCE)
    assert code == 0, output + error


def note_data(all_nodes, node, level):
    (all_nodes.directory / f"level-{level}.txt").write_text(repr(stored.served(node)), "ascii")
    ram("dump", address_of(node), "--output", all_nodes.directory / f"level-{level}.ram")


def start(cluster, level):
    for node in cluster:
        node.told("--hold-level", str(level)).start()
    return cluster


def wait_for_voters(cluster):
    for node in cluster:
        node.wait_ok()
    nodes.wait_until(lambda: all([each["role"] for each in node.members()] == ["voter"] * 3
                                 for node in cluster), "all nodes vote")
    return cluster


def wait_for_disks(cluster):
    for node in cluster:
        nodes.wait_until(lambda: [each["disk"] for each in node.members()] == ["ok"] * 3,
                         "all nodes use their disks")


def leave_behind(cluster, level):
    """n3 stops. The others have a snapshot that it lacks, and more entries in their logs."""
    *ahead, behind = cluster
    wait_for_disks(cluster)
    write(behind, "before", level)
    nodes.wait_equal_digests(cluster)
    assert behind.kill(signal.SIGTERM) == 0
    write(ahead[0].wait_ok(), "snapshot", level)
    for node in ahead:
        node.ask("SAVE")
    write(ahead[1], "log", level)
    nodes.wait_equal_digests(ahead)


def record_lagging_node(all_nodes, level):
    cluster = wait_for_voters(start(stored.add_nodes(all_nodes, "n"), level))
    leave_behind(cluster, level)
    note_data(all_nodes, cluster[0], level)


def record_no_snapshot(all_nodes, level):
    cluster = wait_for_voters(start(stored.add_nodes(all_nodes, "n"), level))
    write(cluster[0], "log", level)
    nodes.wait_equal_digests(cluster)
    note_data(all_nodes, cluster[0], level)
    assert not list(all_nodes.directory.glob("*/snapshot-*"))


def record_rise(all_nodes, last_level):
    """Below level 3 the nodes are memory-only, so each restart copies the data."""
    cluster = wait_for_voters(start(stored.add_nodes(all_nodes, "n"), 0))
    for level in range(last_level):
        write(cluster[0], f"level{level}", level)
        note_data(all_nodes, cluster[0], level)
        for node in cluster:
            assert node.kill(signal.SIGTERM) == 0
            start([node], level + 1)
            wait_for_voters(cluster)
        ram("raise", address_of(cluster[0]))
        nodes.wait_until(lambda: all(node.status()["level"] == level + 1 for node in cluster),
                         "the level has risen")
    leave_behind(cluster, last_level)
    note_data(all_nodes, cluster[0], last_level)


def record_split(all_nodes, level, has_forked):
    """The parent has logged STOP, and neither GRANT nor CANCEL."""
    def all_are(members, state):
        return all(node.status().get("shard_state") == state for node in members)

    parent, child = stored.add_split(all_nodes)
    for node in start(parent, level):
        node.wait_ok()
    ram("shard", "init", "a", address_of(parent[0]))
    nodes.wait_until(lambda: all_are(parent, "serving"), "a serves")
    write(nodes.leader_of(parent), "snapshot", level)
    start(child, level)
    shards.wait_for_copies(parent[0], "a", len(child))
    leader = nodes.leader_of(parent)
    write(leader, "log", level)
    note_data(all_nodes, leader, level)
    nodes.wait_equal_digests(parent + child)
    for node in child:
        node.pause()
    shards.request_split(leader, "b", len(child))
    nodes.wait_until(lambda: all_are(parent, "stopped"), "a has stopped")
    for node in parent:
        node.pause()
    if has_forked:
        for node in child:
            node.resume()
        nodes.wait_until(lambda: all_are(child, "waiting") and all(node.is_ok() for node in child),
                         "b has forked")


SAMPLES = {"level-3": (record_lagging_node, 3), "level-4": (record_lagging_node, 4),
           "level-5": (record_lagging_node, 5), "no-snapshot": (record_no_snapshot, 3),
           "from-level-0": (record_rise, 3), "split-stopped": (record_split, 4, False),
           "split-forked": (record_split, 3, True)}


def record(folder, name):
    function, *arguments = SAMPLES[name]
    with nodes.Nodes() as all_nodes:
        function(all_nodes, *arguments)
        running = [node for node in all_nodes.all if node.runs()]
        for node in running:  # first, so that none sees another one die
            node.process.send_signal(signal.SIGSTOP)
        for node in running:
            node.kill()
        files = sorted(path.name for path in all_nodes.directory.iterdir() if path.suffix != ".log")
        subprocess.run(["tar", "--create", "--xz", "--sparse", "--hole-detection=raw",
                        "--file", folder / f"{name}.tar.xz", "-C", all_nodes.directory, *files],
                       check=True)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(SAMPLES):
        sys.exit(__doc__)
    netns.leave_or_skip()
    for each in sys.argv[2:] or SAMPLES:
        record(pathlib.Path(sys.argv[1]), each)
