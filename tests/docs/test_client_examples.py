"""The manual's client examples, on each library and protocol, as the user of deploy.md, while
nodes are restarted, killed and frozen.

The libraries are the installed redis-py, and pinned releases of redis-py, ioredis and node-redis.
With RAM_NEWEST=1, those three are the newest that their registries have. With RAM_RECONNECTS=1, the
watchers' clients reconnect and resend by themselves.
"""

import collections
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from unittest import mock

import redis

import shop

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
        self.name = f"shop:{library.name}"  # also of its keys
        self._events = []
        self._errors = tempfile.TemporaryFile("w+")
        addresses = [shop.address_of(node) for node in cluster]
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

    def tokens(self, election):
        return sorted({event["token"] for event in self.events("token")
                       if event["election"] == f"{self.name}:{election}"})

    def wait_until(self, holds, what):
        try:
            nodes.wait_until(lambda: holds(self), f"{self.name} {what}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.errors()[-3000:]}") from None


class ExamplesTest(unittest.TestCase):
    def start_cluster(self, size=3, flags=()):
        libraries()
        self.cluster = self.enterContext(nodes.Nodes()).cluster(size, flags)
        shop.create(self.cluster[0])

    def run_each(self, mode, cluster, each=None):
        return [self.enterContext(contextlib.closing(Program(library, mode, cluster)))
                for library in each or libraries()]

    def start(self, mode, size=3, flags=()):
        self.start_cluster(size, flags)
        self.programs = self.run_each(mode, self.cluster)

    def wait_until_all(self, holds, what):
        for program in self.programs:
            program.wait_until(holds, what)


def ask_until_answered(node, *words):
    def answered():
        with contextlib.suppress(resp.NotApplied, resp.Unknown):
            return [node.ask(*words)]
    return nodes.wait_until(answered, f"{node.name} answers {words}")[0]


def with_default_options():
    """One of each library, for the modes that use only plain clients."""
    return [library for library in libraries() if library.protocol == 2]


class Recipes(ExamplesTest):
    """Each library has two elections of its own, and a watcher of all keys."""

    ELECTIONS = ("sentinel", "plain")

    def count_until_all_go_on(self, node, elections):
        """Counts, until each watcher has seen a later count, and after it a renewal and a write
        of each of its leaders."""
        first = ask_until_answered(node, "INCR", "shop:count")

        def has_gone_on(program):
            changes = [change[3:] for change in program.changes() if change]
            if ["shop:count", str(first)] not in changes:
                return False
            later = changes[changes.index(["shop:count", str(first)]):]
            written = {key for key, *value in later if value}
            return all(f"{program.name}:{election}{suffix}" in written
                       for election in elections for suffix in ("", ":plan"))
        for program in self.programs:
            while not nodes.soon(functools.partial(has_gone_on, program)):
                count = ask_until_answered(node, "INCR", "shop:count")
                self.assertLess(count - first, nodes.PATIENCE / 2,
                                f"{program.name} is stuck:\n{program.errors()[-3000:]}")

    def assert_locks_were_kept(self, node, elections):
        self.count_until_all_go_on(node, elections)
        for program in self.programs:
            for election in elections:
                self.assertEqual(len(program.tokens(election)), 1,
                                 f"{program.name}:{election}\n{program.errors()[-3000:]}")

    def make_leader(self, node):
        def leads():
            with contextlib.suppress(resp.NotApplied, resp.Unknown, resp.CommandError):
                node.ask("RAM.TRANSFER", node.name)
            return nodes.leader_of(self.cluster) is node
        nodes.wait_until(leads, f"{node.name} leads")

    def test_locks_are_kept_and_no_change_is_missed_while_nodes_restart_and_fail(self):
        with mock.patch.object(nodes, "DURABLE", True):
            self.start("recipes")
        self.wait_until_all(Program.changes, "watches")
        first, second, third = self.cluster
        self.assert_locks_were_kept(third, self.ELECTIONS)
        protocols = collections.Counter(
            word for node in self.cluster for word in node.ask("CLIENT", "LIST").split())
        self.assertGreaterEqual(protocols[b"resp=3"],
                                sum(library.protocol == 3 for library in libraries()))

        for node in self.cluster:
            self.assertEqual(node.kill(signal.SIGTERM), 0)
            node.start().wait_ok()
            self.assert_locks_were_kept(node, self.ELECTIONS)

        # The watchers are at the first node again, and each fault sends them to the next. A plain
        # client cannot move.
        self.make_leader(first)
        first.kill()
        self.assert_locks_were_kept(third, ["sentinel"])
        first.start().wait_ok()
        self.make_leader(second)
        self.assert_locks_were_kept(first, ["sentinel"])
        second.pause()
        self.assert_locks_were_kept(third, ["sentinel"])
        second.resume()
        second.wait_ok()
        for node in self.cluster:
            node.ask("CLIENT", "KILL", "TYPE", "normal")
        self.assert_locks_were_kept(third, ["sentinel"])

        last = ask_until_answered(third, "INCR", "shop:count")
        self.wait_until_all(lambda program: ["shop:count", str(last)] in
                            [change[3:] for change in program.changes()[1:]], "has all changes")
        streams = [self.checked_changes(program, last) for program in self.programs]
        for program, changes in zip(self.programs, streams):
            self.assertTrue(changes == streams[0], f"{program.name} has other changes")

    def checked_changes(self, program, last):
        """Its changes from the first count to the last."""
        start, *changes = program.changes()
        self.assertIsNone(start)
        self.assertNotIn(None, changes, f"{program.name} has missed changes")
        counts = [at for at, change in enumerate(changes) if change[3] == "shop:count"]
        self.assertEqual([int(changes[at][4]) for at in counts], list(range(1, last + 1)))
        return changes[counts[0]:counts[-1]]

    def test_after_a_flush_watchers_read_again_and_leaders_are_fenced_off(self):
        self.start("recipes", size=1)
        node, = self.cluster
        self.wait_until_all(Program.changes, "watches")
        self.assert_locks_were_kept(node, self.ELECTIONS)
        flushed_after = node.ask("RAM.GETREV", "shop:count")[3]
        node.ask("FLUSHDB")
        self.wait_until_all(lambda program: program.changes().count(None) == 2, "reports the flush")
        self.wait_until_all(lambda program: all(program.tokens(election)[-1] > flushed_after
                                                for election in self.ELECTIONS), "has new leaders")
        self.count_until_all_go_on(node, self.ELECTIONS)
        for program in self.programs:
            changes = program.changes()
            # In the order of all writes, only the current holder writes the plan.
            holders = {}
            for _, _, _, key, *value in changes[changes.index(None, 1) + 1:]:
                holders[key] = value
                if key.endswith(":plan"):
                    self.assertEqual(value, holders.get(key.removesuffix(":plan")), key)

    def test_a_holder_whose_renewal_hangs_stops_before_another_begins(self):
        self.start_cluster()
        first, second, _ = self.cluster
        cut_off = self.run_each("candidate", [first], with_default_options())
        for program in cut_off:
            program.wait_until(lambda one: one.events("token"), "holds the lock")
        first.pause()
        for old, new in zip(cut_off, self.run_each("candidate", [second], with_default_options())):
            new.wait_until(lambda one: len(one.events("token")) >= 5, "takes over")
            last, successor = old.events("token")[-1], new.events("token")[0]
            self.assertLess(last["checked_after"], successor["at"], old.name)
            self.assertLess(last["token"], successor["token"], old.name)
        first.resume()

    def test_a_lost_or_late_reply_neither_leaks_nor_prolongs_a_lock(self):
        self.start_cluster(size=1)
        self.programs = self.run_each("replies", self.cluster, with_default_options())
        self.wait_until_all(lambda program: program.events("passed"), "passes")

    def test_redlock_works_with_one_client_and_not_with_one_for_each_node(self):
        self.start_cluster()
        ioredis = [library for library in libraries() if library.name.startswith("ioredis")]
        self.programs = self.run_each("redlock", self.cluster, ioredis[:1])
        self.wait_until_all(lambda program: program.events("passed"), "passes")

    def test_a_watcher_reports_a_gap_and_goes_on(self):
        self.start("recipes", size=1)
        node, = self.cluster
        self.wait_until_all(Program.changes, "watches")
        node.kill()
        node.start().wait_ok()  # as another cluster
        shop.create(node)
        self.wait_until_all(lambda program: program.changes().count(None) == 2, "reports the gap")
        node.ask("SET", "shop:after", "the gap")
        self.wait_until_all(lambda program: ["put", "0", "shop:after", "the gap"] in
                            [change[1:] for change in program.changes() if change], "goes on")


class OtherRecipes(unittest.TestCase):
    def test_the_newer_redis_py_with_its_default_protocol_and_with_resp3(self):
        for library in libraries():
            if library.command == PYTHON and library.settings:
                environment = library.environment()
                if library.protocol == 2:
                    del environment["RAM_PROTOCOL"]
                with self.subTest(library.name):
                    subprocess.run([sys.executable, "-B", HERE / "test_recipes.py"],
                                   env=environment, check=True, timeout=300)


class Failover(ExamplesTest):
    """The tables of docs/programming/clients.md."""

    def kill_the_leader(self):
        self.wait_until_all(lambda program: program.events("written"), "writes")
        leader = nodes.leader_of(self.cluster)
        leader.kill()
        self.assert_all_go_on_without(leader)

    def assert_all_go_on_without(self, leader):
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

    def test_sentinel_when_the_leader_freezes_after_the_followers_have_restarted(self):
        """ioredis renews a lost subscription only after a minute, so it misses +switch-master."""
        with mock.patch.object(nodes, "DURABLE", True):
            self.start("sentinel")
        self.wait_until_all(lambda program: program.events("written"), "writes")
        leader = nodes.leader_of(self.cluster)
        for node in self.cluster:
            if node is not leader:
                self.assertEqual(node.kill(signal.SIGTERM), 0)
                node.start().wait_ok()
        leader.pause()
        self.assert_all_go_on_without(leader)
        leader.resume()

    def test_cluster_mode(self):
        self.start_cluster(flags=["--redis-cluster"])
        page = (HERE.parents[1] / "docs/programming/clients.md").read_text("utf-8")
        self.cluster[0].ask(*re.search(r"`(ACL SETUSER shop .*?)`", page)[1].split())
        self.programs = self.run_each("cluster", self.cluster)
        self.kill_the_leader()


if __name__ == "__main__":
    unittest.main(verbosity=2)
