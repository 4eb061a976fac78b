"""The samples in directories/, which never change, and how to read all that a node serves.

record_directories.py has made each NAME.tar.xz. It holds the data directories of n1 to n3, and for
a split also those of b1 to b3. `level-N.txt` is what the cluster served when it left that level or
was killed, and `level-N.ram` is its dump at that time.

The three .tar.gz files have one node for each cluster, and were written by the releases in their
names.

A directory names the addresses of all members, and a node dials them. So start nodes on a sample
only after netns.leave_or_skip()."""

import ast
import hashlib
import pathlib
import tarfile

import resp

SAMPLES = pathlib.Path(__file__).resolve().parent / "directories"
FAR = 4_102_444_800_123
SCRIPT = b"return 2"
SETTINGS = "maxmemory-policy", "notify-keyspace-events"
# The shards of directories-0.4.0.tar.gz, and a hash tag of each.
TAGS = {"a": "{bar}", "b": "{foo}"}


def unpack(name, folder):
    with tarfile.open(SAMPLES / name) as archive:
        archive.extractall(folder)


def recorded(folder, level):
    """What served() returned for the sample in `folder`."""
    return ast.literal_eval((folder / f"level-{level}.txt").read_text("ascii"))


def add_nodes(all_nodes, letter, *flags):
    """n1 to n3 or b1 to b3, at the addresses that their directories name. None is started."""
    first = {"n": 6371, "b": 6381}[letter]
    ports = {f"{letter}{number + 1}": first + number for number in range(3)}
    join = [f"127.0.0.1:{port + 1000}" for port in ports.values()]
    return [all_nodes.add(name, port, port + 1000, join,
                          ("--data-dir", all_nodes.directory / name, *flags))
            for name, port in ports.items()]


def add_split(all_nodes):
    """The nodes of the parent, which is shard a, and those of its child b."""
    parent = add_nodes(all_nodes, "n", "--shard", "a")
    return parent, add_nodes(all_nodes, "b", "--shard", "b",
                             "--split-from", ",".join(node.peer for node in parent))


def _hash(client, key):
    flat = client.call("HGETALL", key)
    fields = flat[::2]
    deadlines = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    return sorted(zip(fields, flat[1::2], deadlines))


def _stream(client, key):
    about = resp.as_map(client.call("XINFO", "STREAM", key))
    groups = [resp.as_map(group) for group in client.call("XINFO", "GROUPS", key)]
    for group in groups:
        group["pending"] = [(entry, consumer, deliveries) for entry, consumer, _idle, deliveries
                            in client.call("XPENDING", key, group["name"], "-", "+", 1000)]
    counters = "last-generated-id", "max-deleted-entry-id", "entries-added"
    return client.call("XRANGE", key, "-", "+"), [about[name] for name in counters], groups


_READERS = {b"string": lambda client, key: client.call("GET", key),
            b"set": lambda client, key: sorted(client.call("SMEMBERS", key)),
            b"zset": lambda client, key: client.call("ZRANGE", key, 0, -1, "WITHSCORES"),
            b"list": lambda client, key: client.call("LRANGE", key, 0, -1),
            b"hash": _hash, b"stream": _stream}


def served(node):
    """All of the node's data, by kind. Each value is a dictionary."""
    found = {"keys": {}, "revisions": {}, "ordered": {}}
    with node.connect() as client:
        for table in map(resp.as_map, client.call("RAM.TABLES")):
            name = table["name"]
            client.call("SELECT", name)
            if table.get("ordered"):
                found["ordered"][name] = client.call("RAM.RANGE", "-", "+", "KEYSONLY")
            for key in client.call("KEYS", "*"):
                kind = client.call("TYPE", key)
                found["keys"][name, key] = (kind, client.call("PEXPIRETIME", key),
                                            _READERS[kind](client, key))
                if kind == b"string":
                    found["revisions"][name, key] = client.call("RAM.GETREV", key)[-1]
        sha = hashlib.sha1(SCRIPT).hexdigest()
        libraries = map(resp.as_map, client.call("FUNCTION", "LIST", "WITHCODE"))
        return found | {
            "users": dict(line.split(b" ", 2)[1:] for line in client.call("ACL", "LIST")),
            "libraries": {each["library_name"]: each["library_code"] for each in libraries},
            "scripts": {sha: client.call("SCRIPT", "EXISTS", sha)[0]},
            "settings": {name: client.call("CONFIG", "GET", name)[1] for name in SETTINGS}}


def check_served(test, found, expected, kinds=None):
    """Compares two results of served(), one entry at a time, so that a failure stays readable."""
    for kind in kinds or expected:
        test.assertEqual(found[kind].keys(), expected[kind].keys(), kind)
        for name, value in expected[kind].items():
            test.assertEqual(found[kind][name], value, (kind, name))


def keys(shard, stage):
    """The keys of the .tar.gz samples. For each: the command that writes it, one that reads it, and
    the reply. `stage` says which file has them: "snapshot" or "log"."""
    prefix = f"{TAGS[shard]}:{stage}:"
    long = b"x" * 2000
    for (write, key, *written), (read, *asked), reply in (
            (("SET", "string", "v", "PXAT", FAR), ("PEXPIRETIME",), FAR),
            (("HSETEX", "hash", "PXAT", FAR, "FIELDS", 1, "f", "v"),
             ("HPEXPIRETIME", "FIELDS", 1, "f"), [FAR]),
            (("SADD", "set", *range(20)), ("SMISMEMBER", 19, 20), [1, 0]),
            (("ZADD", "zset", 2, long, 1, "m"), ("ZRANGE", 0, -1), [b"m", long]),
            (("RPUSH", "list", long, "e"), ("LRANGE", 0, -1), [long, b"e"]),
            (("XADD", "stream", 1, "f", long), ("XRANGE", 1, 1), [[b"1-0", [b"f", long]]]),
            (("XADD", "stream", 2, "f", 7), ("XRANGE", 2, 2), [[b"2-0", [b"f", b"7"]]])):
        yield (write, prefix + key, *written), (read, prefix + key, *asked), reply
