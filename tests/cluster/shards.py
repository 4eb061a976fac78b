"""Sharded deployments of real nodes, and a client that follows their redirects."""

import binascii
import contextlib
import itertools
import json
import random
import struct

import nodes
import resp

SLOTS = 16384


def slot_of(key):
    key = key if isinstance(key, bytes) else key.encode()
    tag, closed, _ = key.partition(b"{")[2].partition(b"}")
    return binascii.crc_hqx(tag if tag and closed else key, 0) % SLOTS


def key_between(first, last, prefix="key"):
    return next(key for key in (f"{prefix}{i}" for i in itertools.count())
                if first <= slot_of(key) <= last)


def address_of(node):
    return f"127.0.0.1:{node.client_port}"


def request_split(leader, name, founders):
    """Sends the request of `ram shard split`, which would first wait for frozen copies. Requests
    and reports both begin with a version, the cluster id, and the revision of `self`."""
    head = leader.ask("RAM.SHARD", "REPORT")[:25]
    no_change, split = bytes(10), struct.pack(f"<B{len(name) + 1}p", 1, name.encode())
    return leader.ask("RAM.SHARD", "REQUEST",
                      head + no_change + split + struct.pack("<HB", SLOTS // 2, founders))


def wait_for_copies(node, parent, count):
    """Waits until so many nodes have copied the shard `parent`, of which `node` is a member."""
    def are_ready():
        rows = json.loads(nodes.run("shard", "status", "--json", address_of(node))[1])["shards"]
        return [copy["waiting_for"] for row in rows if row["name"] == parent
                for copy in row["copies"]] == [""] * count
    nodes.wait_until(are_ready, "the copies are ready")


class Client:
    """Follows MOVED, and retries nothing else. `route` may replace the port of a redirect."""

    def __init__(self, port, route=lambda port: port):
        self._first, self._route = port, route
        self._port_of = {}
        self._connections = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for connection in self._connections.values():
            connection.close()

    def call(self, *words):
        key = words[1:2]  # only a guess, which saves redirects
        for _ in range(16):
            port = self._port_of.get(key, self._first)
            if port not in self._connections:
                self._connections[port] = resp.Client(port)
            try:
                return self._connections[port].call(*words)
            except resp.CommandError as error:
                if not str(error).startswith("MOVED "):
                    raise
                self._port_of[key] = self._route(int(str(error).rpartition(":")[2]))
        raise AssertionError(f"the redirects of {words} loop")


class Deployment(nodes.Nodes):
    """Use it as a context. `deployment["a"]` is the list of the nodes of shard a.

        deployment = self.enterContext(shards.Deployment(size=1)).start("a", "b")
        deployment.add_shard("c", parent="b")
        deployment.split("c")
    """

    def __init__(self, size=3, flags=(), durable=False):
        super().__init__()
        self.size, self.flags, self.durable = size, flags, durable
        self.shards = {}
        self._parents = {}

    def __getitem__(self, name):
        return self.shards[name]

    def start(self, *names):
        """Returns once these shards share the slots evenly."""
        self.add_shard(names[0])
        for name in names[1:]:
            self.add_shard(name, parent=names[0])
        self.must("init", *names, "--nodes", self.size)
        return self.wait_ok()

    def add_shard(self, name, parent=None, flags=(), program=None, password=None):
        """Starts the nodes NAME1, NAME2, ..., and returns them once they listen."""
        clients, peers = nodes.free_ports(self.size), nodes.free_ports(self.size)
        flags = ["--shard", name, *self.flags, *flags]
        if parent:
            flags += ["--split-from", ",".join(node.peer for node in self[parent])]
        self._parents[name] = parent
        self.shards[name] = []
        for number, (client, peer) in enumerate(zip(clients, peers), start=1):
            disk = ["--data-dir", str(self.directory / f"{name}{number}")] if self.durable else []
            self[name].append(self.add(f"{name}{number}", client, peer,
                                       [f"127.0.0.1:{port}" for port in peers], flags + disk))
            self[name][-1].password = password
            if program:
                self[name][-1].become(program)
            self[name][-1].start()
        for node in self[name]:
            nodes.wait_until(lambda: node.is_ok() or node.status(), f"{node.name} listens")
        return self[name]

    def split(self, name, *flags):
        at = next(node for node in self[self._parents[name]] if node.runs())
        return self.must("split", name, "--nodes", self.size, *flags, at=at)

    def running(self):
        return [node for node in self.all if node.runs()]

    def wait_ok(self):
        """Waits until each running node serves, and knows all shards."""
        def is_ready(node):
            with contextlib.suppress(resp.NotApplied):
                return (node.is_ok() and node.status().get("shard_state") == "serving"
                        and len(node.ask("CLUSTER", "SLOTS")) == len(self.shards))
        for node in self.running():
            nodes.wait_until(lambda: is_ready(node), f"{node.name} serves, and knows all shards")
        return self

    def run(self, *words, at=None):
        """`ram shard WORDS` at a node: the exit code, standard output and standard error."""
        return nodes.run("shard", *map(str, words), address_of(at or self.running()[0]),
                         timeout=3 * nodes.PATIENCE)

    def must(self, *words, at=None):
        code, output, error = self.run(*words, at=at)
        if code != 0:
            self.print_logs()
            raise AssertionError(f"ram shard {words} exited with {code}: {output}{error}")
        return output

    def status(self, *flags, at=None):
        """The rows of `ram shard status --json`, by name."""
        _, output, error = self.run("status", "--json", *flags, at=at)
        if not output:
            raise AssertionError(error)
        return {row["name"]: row for row in json.loads(output)["shards"]}

    def key_in(self, name, prefix="key"):
        row = self.status()[name]
        return key_between(row["first"], row["last"], prefix)

    def client(self):
        return Client(self.running()[0].client_port)

    def connect(self):
        """A client that starts at any node, and follows a redirect to any node of that shard."""
        def route(port):
            return random.choice(next(members for members in list(self.shards.values())
                                      if port in [n.client_port for n in members])).client_port
        return Client(random.choice(self.all).client_port, route)
