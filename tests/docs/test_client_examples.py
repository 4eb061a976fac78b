"""The manual's client examples, on each library and protocol, while nodes are killed and frozen.

The libraries are the installed redis-py, and pinned releases of redis-py, ioredis and node-redis.
With RAM_NEWEST=1, those three are the newest that their registries have. With RAM_RECONNECTS=1, the
recipes' clients reconnect and resend by themselves.
"""

import collections
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest

import redis

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "cluster"), str(HERE.parent / "resp")]

import newer_redis_py  # noqa: E402  (found through the line above)
import nodes  # noqa: E402
import npm  # noqa: E402
import resp  # noqa: E402

NEWEST = os.environ.get("RAM_NEWEST") == "1"
PYTHON = (sys.executable, "-B", str(HERE / "python_examples.py"))
NODE = ("node", str(HERE / "node/examples.cjs"))


@dataclasses.dataclass(frozen=True)
class Library:
    name: str
    protocol: int
    command: tuple[str, ...]
    settings: dict[str, str]

    def environment(self):
        return {**os.environ, **self.settings, "RAM_PROTOCOL": str(self.protocol)}


@functools.cache
def libraries():
    modules = npm.install(HERE / "node", "manual_newest" if NEWEST else "manual", NEWEST)
    found = [(f"redis-py-{redis.__version__}-installed", PYTHON, {})]
    if path := newer_redis_py.python_path(NEWEST):
        version = next(path.glob("redis-*.dist-info")).stem.removeprefix("redis-")
        found.append((f"redis-py-{version}", PYTHON, {"PYTHONPATH": str(path)}))
    for name, package in (("ioredis", "ioredis"), ("node-redis", "redis")):
        version = json.loads((modules / package / "package.json").read_bytes())["version"]
        found.append((f"{name}-{version}", NODE, {"NODE_PATH": str(modules), "RAM_LIBRARY": name}))
    each = [Library(f"{name}-resp{protocol}", protocol, command, settings)
            for name, command, settings in found
            for protocol in ((2,) if name.startswith("redis-py-4.") else (2, 3))]
    print("libraries:", *(library.name for library in each), flush=True)
    return each


class Program:
    """python_examples.py or examples.cjs, and the events that it has reported."""

    def __init__(self, library, mode, cluster):
        self.name = library.name
        self._events = []
        self._errors = tempfile.TemporaryFile("w+")
        addresses = [f"127.0.0.1:{node.client_port}" for node in cluster]
        self._process = subprocess.Popen(
            [*library.command, mode, self.name, *addresses], env=library.environment(),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self._errors, text=True)
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            self._events.append(json.loads(line))

    def close(self):
        self._process.kill()
        self._process.wait()
        self._reader.join()
        self._process.stdout.close()
        self._errors.close()

    def errors(self):
        return os.pread(self._errors.fileno(), 1 << 20, 0).decode(errors="replace")

    def events(self, having):
        failures = [event["failure"] for event in self._events if "failure" in event]
        if failures or self._process.poll() is not None:
            raise AssertionError(f"{self.name} has failed: {failures}\n{self.errors()[-3000:]}")
        return [event for event in self._events if having in event]

    def changes(self):
        return [event["change"] for event in self.events("change")]

    def wait_until(self, holds, what):
        try:
            nodes.wait_until(lambda: holds(self), f"{self.name} {what}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.errors()[-3000:]}") from None


class ExamplesTest(unittest.TestCase):
    def start(self, mode, size=3, flags=()):
        each = libraries()
        self.cluster = self.enterContext(nodes.Nodes()).cluster(size, flags)
        self.programs = [
            self.enterContext(contextlib.closing(Program(library, mode, self.cluster)))
            for library in each]

    def wait_until_all(self, holds, what):
        for program in self.programs:
            program.wait_until(holds, what)


def ask_until_answered(node, *words):
    def answered():
        with contextlib.suppress(resp.NotApplied, resp.Unknown):
            return [node.ask(*words)]
    return nodes.wait_until(answered, f"{node.name} answers {words}")[0]


class Recipes(ExamplesTest):
    """Each library has an election of its own with two candidates, and a watcher of all keys."""

    def count_until_all_go_on(self, node):
        """Counts, until each leader has written and each watcher has seen a later count."""
        first = ask_until_answered(node, "INCR", "count")

        def has_gone_on(program):
            changes = [change[3:] for change in program.changes()[1:]]
            if ["count", str(first)] not in changes:
                return False
            later = changes[changes.index(["count", str(first)]):]
            return any(change[0] == f"{program.name}:plan" for change in later)
        for program in self.programs:
            while not nodes.soon(functools.partial(has_gone_on, program)):
                count = ask_until_answered(node, "INCR", "count")
                self.assertLess(count - first, nodes.PATIENCE / 2,
                                f"{program.name} is stuck:\n{program.errors()[-3000:]}")

    def test_no_two_leaders_and_no_missed_change_while_nodes_fail(self):
        self.start("recipes")
        self.wait_until_all(Program.changes, "watches")
        self.wait_until_all(lambda program: program.events("holder"), "has a leader")
        first, second, third = self.cluster
        self.count_until_all_go_on(third)
        protocols = collections.Counter(
            word for node in self.cluster for word in node.ask("CLIENT", "LIST").split())
        self.assertGreaterEqual(protocols[b"resp=3"],
                                sum(library.protocol == 3 for library in libraries()))

        # All clients start at the first node, and each fault sends them to the next.
        first.kill()
        self.count_until_all_go_on(third)
        first.start().wait_ok()
        self.count_until_all_go_on(first)
        second.pause()
        self.count_until_all_go_on(third)
        second.resume()
        second.wait_ok()
        # The libraries notice neither of these by themselves.
        for node in self.cluster:
            node.ask("CLIENT", "KILL", "TYPE", "normal")
        self.count_until_all_go_on(third)
        ask_until_answered(third, "DEL", *(program.name for program in self.programs))
        self.count_until_all_go_on(third)

        last = ask_until_answered(third, "INCR", "count")
        self.wait_until_all(lambda program: ["count", str(last)] in
                            [change[3:] for change in program.changes()[1:]], "has all changes")
        streams = [self.checked_changes(program, last) for program in self.programs]
        for program, changes in zip(self.programs, streams):
            self.assertTrue(changes == streams[0], f"{program.name} has other changes")
            self.check_holders(program)
            self.check_fencing(program.name, changes)

    def checked_changes(self, program, last):
        """Its changes from the first count to the last."""
        start, *changes = program.changes()
        self.assertIsNone(start)
        self.assertNotIn(None, changes, f"{program.name} has missed changes")
        counts = [at for at, change in enumerate(changes) if change[3] == "count"]
        self.assertEqual([int(changes[at][4]) for at in counts], list(range(1, last + 1)))
        return changes[counts[0]:counts[-1]]

    def check_holders(self, program):
        """No check of a token succeeds if it began after a higher token was held."""
        works = program.events("holder")
        first_held = {}
        for work in works:
            holder, _ = first_held.setdefault(work["token"], (work["holder"], work["at"]))
            self.assertEqual(work["holder"], holder, "two holders have one token")
        self.assertGreaterEqual(len(first_held), 3, f"{program.name} had too few elections")
        for work in works:
            for token, (_, at) in first_held.items():
                self.assertFalse(token > work["token"] and at < work["checked_after"],
                                 f"{program.name}: {work} was valid beside the token {token}")

    def check_fencing(self, election, changes):
        """In the order of all writes, only the current holder writes the plan."""
        holder, is_known = None, False
        for position, _, _, key, *value in changes:
            if key == election:
                revision = position.partition("@")[0].partition("-")[0]
                holder, is_known = value and f"{value[0]} {revision}", True
            elif key == f"{election}:plan" and is_known:
                self.assertEqual(value, [holder], election)

    def test_a_watcher_reports_a_gap_and_goes_on(self):
        self.start("recipes", size=1)
        node, = self.cluster
        self.wait_until_all(Program.changes, "watches")
        node.kill()
        node.start().wait_ok()  # as another cluster
        self.wait_until_all(lambda program: program.changes().count(None) == 2, "reports the gap")
        node.ask("SET", "after", "the gap")
        self.wait_until_all(lambda program: ["put", "0", "after", "the gap"] in
                            [change[1:] for change in program.changes() if change], "goes on")


class OtherRecipes(unittest.TestCase):
    def test_each_redis_py(self):
        for library in libraries():
            if library.command == PYTHON and (library.settings or library.protocol == 3):
                with self.subTest(library.name):
                    subprocess.run([sys.executable, "-B", HERE / "test_recipes.py"],
                                   env=library.environment(), check=True, timeout=300)


class Failover(ExamplesTest):
    """The tables of docs/programming/clients.md."""

    def kill_the_leader(self):
        self.wait_until_all(lambda program: program.events("written"), "writes")
        leader = nodes.leader_of(self.cluster)
        leader.kill()
        other = next(node for node in self.cluster if node is not leader)
        for program in self.programs:
            before = int(ask_until_answered(other, "GET", program.name))
            program.wait_until(lambda one: one.events("written")[-1]["written"] > before + 1,
                               "writes at another node")
            for event in program.events("written"):
                self.assertGreaterEqual(event["read"], event["written"])

    def test_sentinel(self):
        self.start("sentinel")
        self.kill_the_leader()

    def test_cluster_mode(self):
        self.start("cluster", flags=["--redis-cluster"])
        self.kill_the_leader()


if __name__ == "__main__":
    unittest.main(verbosity=2)
