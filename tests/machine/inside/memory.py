"""The promises of docs/operating/plan.md, under the kernel's memory limit."""

import os
import signal
import time

import units
from cgroup import MIB, Watch, numbers, uncache_program
from client import Client, agree, encode, key, sets
from shell import expect, sh, wait_until

SIZE = 20_000
STALLED_CLIENTS = 200
PROGRAM_SHARE = 32 * MIB  # docs/internals/memory.md
DOES_NOT_FIT = "or the kernel may kill it"


def advised_room(limit):
    return -(-limit * 14 // 10) + 64


def use_package():
    units.use_package()
    assert "[always]" in sh("cat /sys/kernel/mm/transparent_hugepage/enabled")


def start(nodes, room):
    """Returns a client of each node."""
    for node in nodes:
        node.limit_memory(room)
    uncache_program()
    units.systemctl("start", *nodes)
    return [node.connect() for node in nodes]


def start_cache(limit, room):
    use_package()
    node = units.Node(1, max_memory=f"{limit}MiB", when_full="allkeys-lru")
    return node, *start([node], room)


def fill_cache(client):
    """Writes more than fits. Returns the keys' numbers."""
    keys = range(client.info("maxmemory") // SIZE + 100)
    client.write(keys, SIZE)
    assert client.ask("DBSIZE") < len(keys), "nothing was evicted"
    return keys


def expect_service(node, keys):
    """A new client writes and reads these keys, for at least a second."""
    client = Client(node.port)
    for number in keys[-100:]:
        client.write([number], SIZE)
        expect(client.ask("GET", key(number)), "v" * SIZE)
        time.sleep(0.01)  # paces the load


def stall_readers(node, count, keys):
    readers = [Client(node.port) for _ in range(count)]
    pipeline = b"".join(encode("GET", key(number)) for number in keys)
    for reader in readers:
        reader.send(pipeline)
    return readers


def stalled_subscribers():
    node, client = start_cache(128, advised_room(128))
    with Watch(node) as [group]:
        keys = fill_cache(client)
        group.require_resident_code()
        subscribers = [Client(node.port) for _ in range(STALLED_CLIENTS)]
        for subscriber in subscribers:
            subscriber.ask("SUBSCRIBE", "news")
        receivers = [client.ask("PUBLISH", "news", b"m" * 16_000) for _ in range(300)]
        expect(receivers[0], STALLED_CLIENTS)
        expect_service(node, keys)


def stalled_readers():
    node, client = start_cache(128, advised_room(128))
    with Watch(node) as [group]:
        keys = fill_cache(client)
        group.require_resident_code()
        readers = stall_readers(node, STALLED_CLIENTS, keys[-300:])
        expect_service(node, keys)
        del readers


def at_rest():
    node, client = start_cache(512, 3072)
    with Watch(node) as [group]:
        def resident(field="Rss"):
            return numbers(f"/proc/{group.process}/smaps_rollup")[field] << 10

        empty = resident()
        pipeline = sets(range(2000), 100)
        for _ in range(100):
            expect(client.refusals(pipeline, 2000), [])
        promised = 1.2 * client.info("used_memory") + 56 * MIB
        try:
            wait_until(lambda: resident() <= promised, f"it rests in {promised // MIB:.0f} MiB")
        finally:
            print(f"resident: {empty // MIB} MiB empty; {resident() // MIB} MiB after 200,000 "
                  f"writes, {resident('AnonHugePages') // MIB} of them in huge pages")
        assert empty <= PROGRAM_SHARE, "the empty node exceeds the program's share"
        assert resident("AnonHugePages") == 0, "the node has huge pages that it did not ask for"

        # Huge pages are what makes a large value fast, so ram must still get those it asks for.
        client.write([0], 16 * MIB)
        assert resident("AnonHugePages") >= 14 * MIB, "a value of 16 MiB is on small pages"


def resize_to(node, client, room):
    node.limit_memory(room)
    wait_until(lambda: client.info("memory_room") == room * MIB, f"a room of {room} MiB", seconds=5)


def resize():
    node, client = start_cache(128, 3072)
    with Watch(node) as [group]:
        keys = range(105 * MIB // SIZE)
        client.write(keys, SIZE)
        resize_to(node, client, advised_room(128))
        group.require_resident_code()
        readers = stall_readers(node, 8, keys[-1200:])
        expect_service(node, keys)
        del readers
        assert DOES_NOT_FIT not in node.journal()

        resize_to(node, client, advised_room(128) - 10)
        wait_until(lambda: DOES_NOT_FIT in node.journal("--priority warning"), "a warning", 5)
        expect(client.info("maxmemory"), 128 * MIB)
        expect(client.ask("DBSIZE"), len(keys))

        resize_to(node, client, 3072)
        expect(client.ask("CONFIG", "SET", "maxmemory", "1gb"), "OK")
        wait_until(lambda: client.info("maxmemory") == 1024 * MIB, "the new limit")
        expect(node.journal().count(DOES_NOT_FIT), 1)


def dump(port):
    sh(f"ram dump 127.0.0.1:{port} --output /var/tmp/dump.ram; rm /var/tmp/dump.ram")


def cluster(first_room=advised_room(32)):
    """A durable cache: full, through a snapshot transfer under writes, a dump and a restart."""
    use_package()
    nodes = units.three_nodes(max_memory="32MiB", when_full="allkeys-lru")
    clients = start(nodes, first_room)
    for node, client in zip(nodes, clients):
        resize_to(node, client, advised_room(32))
    with Watch(*nodes) as groups:
        keys = fill_cache(clients[0])
        roles = [client.status("role") for client in clients]
        leader, receiver = clients[roles.index("leader")], groups[roles.index("follower")]
        print(f"{receiver.node.name} receives the snapshot")
        os.kill(receiver.process, signal.SIGSTOP)
        leader.write(keys[:len(keys) // 2], SIZE)
        os.kill(receiver.process, signal.SIGCONT)
        leader.write(keys[-len(keys) // 4:], SIZE)
        wait_until(lambda: agree(clients), "the nodes agree")
        assert "caught up with a snapshot" in receiver.node.journal()
        dump(receiver.node.port)
        size = leader.ask("DBSIZE")

    units.systemctl("stop", *nodes)
    print("after a restart")
    clients = start(nodes, advised_room(32))
    with Watch(*nodes):
        expect([client.ask("DBSIZE") for client in clients], [size] * 3)
        expect_service(nodes[0], keys)
    expect([node.show("NRestarts") for node in nodes], ["0"] * 3)
    units.stop_all()


def shrunk_cluster():
    """The same, for nodes that have started with enough room for all their usual bounds."""
    cluster(first_room=1024)


def small_machine():
    """No cgroup limit and no --max-memory: the node has the whole machine."""
    units.use_package()
    node = units.Node(1, durable=True)
    units.systemctl("start", node)
    client = node.connect()
    room, limit = client.info("memory_room"), client.info("maxmemory")
    print(f"the room is {room // MIB} MiB, and the default limit {limit // MIB} MiB")
    expect(room, numbers("/proc/meminfo")["MemTotal"] << 10)
    with Watch(node):
        for first in range(0, limit // 900, 200):
            if refused := client.refusals(sets(range(first, first + 200), 900), 200):
                break
        assert refused and refused[0].startswith(b"-OOM"), refused[:1]
        assert client.info("used_memory") > 0.9 * limit
        size = client.ask("DBSIZE")
        expect(client.ask("SAVE"), "OK")
        dump(node.port)
    units.systemctl("restart", node)
    print("after a restart")
    client = node.connect()
    with Watch(node):
        expect(client.ask("DBSIZE"), size)
        expect(client.ask("GET", key(0)), "v" * 900)
    expect(numbers("/proc/vmstat")["oom_kill"], 0)
