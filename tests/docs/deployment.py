"""The nodes that run in a sandbox, whoever started them, and the checks that end every session."""

import contextlib
import pathlib
import tomllib

import nodes
import resp

UNANSWERED = (resp.NotApplied, resp.Unknown, resp.CommandError)
SEEDS = {"color": b"green", **{f"seed:{number}": b"%d" % number for number in range(20)}}


def flag(words, name, default=None):
    return words[words.index(name) + 1] if name in words else default


def on_loopback(address):
    """Where the node with TLS at that address listens without it. The checks poll there, because a
    handshake for each of their connections would take the nodes' CPU time."""
    return "127." + address.removeprefix("10.") if address.startswith("10.") else address


class Server:
    """Anything that speaks the Redis protocol. It uses the first of `logins` that works."""

    def __init__(self, address, logins=()):
        self.address, self._logins = address, logins

    def connect(self):
        host, _, port = self.address.partition(":")
        client = resp.Client(int(port), nodes.PATIENCE, host)
        for login in self._logins:
            with contextlib.suppress(*UNANSWERED):
                client.call("AUTH", *login)
                break
        return client

    def ask(self, *words):
        with self.connect() as client:
            return client.call(*words)

    def status(self):
        """Empty while it does not answer."""
        try:
            return resp.as_map(self.ask("RAM.STATUS"))
        except UNANSWERED:
            return {}

    def answers(self):
        try:
            return self.ask("PING") == b"PONG"
        except UNANSWERED:
            return False


class Deployment:
    def __init__(self):
        self.logins = []  # (user, password), to try before the password of a node's own file
        self.seeds = {}

    def node_of(self, pid):
        """The node in that process, or None."""
        process = pathlib.Path(f"/proc/{pid}")
        try:
            words = (process / "cmdline").read_text().split("\0")
            if words[1:2] != ["serve"]:
                return None
            if file := flag(words, "--config"):
                for key, value in tomllib.loads((process / "cwd" / file).read_text()).items():
                    words += [f"--{key}", value]
            logins = list(self.logins)
            if file := flag(words, "--password-file"):
                logins.append(("default", (process / "cwd" / file).read_text().strip()))
        except (FileNotFoundError, ProcessLookupError):
            return None
        return Server(flag(words, "--listen", "127.0.0.1:6379"), logins)

    def nodes(self):
        found = (self.node_of(process.name) for process in pathlib.Path("/proc").glob("[0-9]*"))
        return list({node.address: node for node in found if node}.values())

    def clusters(self):
        """The nodes of each shard, or of the one cluster."""
        by_shard = {}
        for node in self.nodes():
            by_shard.setdefault(node.status().get("shard"), []).append(node)
        return list(by_shard.values())

    def call(self, *words):
        """Follows redirects, and repeats the command after a failover: it must be idempotent."""
        by_address = {node.address: node for node in self.nodes()}
        node, replies = by_address[min(by_address)], []

        def is_answered():
            nonlocal node
            try:
                replies.append(node.ask(*words))
            except resp.CommandError as error:
                if not str(error).startswith("MOVED "):
                    raise
                node = by_address[on_loopback(str(error).split()[2])]
            except (resp.NotApplied, resp.Unknown):
                pass
            return replies
        return nodes.wait_until(is_answered, f"{words} is answered")[0]

    def seed(self):
        self.seeds = SEEDS
        for key, value in SEEDS.items():
            self.call("SET", key, value)

    def wait_healthy(self):
        for node in self.nodes():
            nodes.wait_until(lambda: node.status().get("health") == "ok" and node.answers(),
                             f"the health at {node.address} is ok")

    def check(self, mode):
        """All nodes are healthy and of that mode, their digests agree, and the seeds remain."""
        self.wait_healthy()
        for node in self.nodes():
            status = node.status()
            found = ("sharded" if status.get("shard") else
                     "durable" if status["durable"] else "memory")
            if found != mode:
                raise AssertionError(f"the node at {node.address} is {found}, not {mode}")
        for cluster in self.clusters():
            if len({node.status().get("cluster") for node in cluster}) != 1:
                raise AssertionError("the nodes are not one cluster")
            nodes.wait_equal_digests(cluster)
        if lost := [key for key, value in self.seeds.items() if self.call("GET", key) != value]:
            raise AssertionError(f"these keys are lost or changed: {lost}")
