"""Interrupts each step of `--follow`, `--cut-over` and `--abort` with each fault, and then acts as
the messages advise. In the end only ram takes writes, and it has each acknowledged write that the
source still had. `Sample` has a few of the cases of the other classes."""

import concurrent.futures
import contextlib
import re
import subprocess
import threading
import unittest

import redis

from interceptor import Interceptor, Trap
from support import nodes
from test_follow import Case, info, min_replicas, position, run

# The requests that lead to each step, as patterns for a Trap.
STEPS = {
    "follow": {
        "first_commit": ["ram: .* SET position following"],
        "psync": ["source: PSYNC"],
        "import_mode": ["ram: .* RAM.IMPORT BEGIN"],
        "snapshot": ["ram: .* filler"],
        "stream": ["ram: .* filler", "ram: .* SET position following", "ram: .* RPUSH log"],
    },
    "cut_over": {
        "psync": ["source: PSYNC"],
        "take_over": ["ram: .* APPEND"],
        "first_commit": ["ram: .* SET position following"],
        "fencing": ["ram: .* SET position fencing"],
        "fence_replica": ["replica: CONFIG SET"],
        "fence_source": ["source: CONFIG SET"],
        "last_sample": ["source: CONFIG SET", "source: INFO"],
        "check_fence": ["source: CONFIG SET", "source: CONFIG GET"],
        "done": ["ram: .* SET position done"],
    },
    "abort": {
        "take_over": ["ram: .* APPEND"],
        "lift_source": ["source: CONFIG SET"],
        "lift_replica": ["replica: CONFIG SET"],
        "end": ["ram: .* RAM.IMPORT END"],
        "delete": ["ram: DEL position"],
    },
}
FAULTS = ("kill_loader", "restart_source", "restart_source_empty", "fail_over", "kill_leader")
# The old master answers, and does not know that it was replaced. The operator does not know either.
SILENT_FAILOVERS = ("replace_master", "replace_master_that_returns")
# These also strike after ram has applied the request, so that its outcome is in doubt.
LATE_FAULTS = ("kill_loader", "kill_leader")
# tidy: peer: a hundred cases would each wait up to three times for five seconds
NO_DELAY = ("--repl-diskless-sync-delay", 0)


class Interrupted(Case):
    def setUp(self):
        super().setUp()
        self.acknowledged, self.is_writing, self.lock = [], False, threading.RLock()
        self.loaders_started = []
        self.has_lost_source = False
        self.proxies = {name: self.enterContext(Interceptor(name, on_request=self.write))
                        for name in ("ram", "source", "replica")}
        self.start_source(*NO_DELAY)
        # tidy: peer: the loader must reach the replica through its proxy
        self.replica = self.start_replica("--replica-announce-port", self.proxies["replica"].port,
                                          *NO_DELAY)
        self.proxies["source"].server_port = self.source
        self.proxies["replica"].server_port = self.replica
        self.url = f"redis://{self.proxies['source'].address}"
        run(self.source, "MSET filler 1 a 1 b 1 c 1")

    def write(self):
        """Before each request of a loader, a client tries to write to the source."""
        with self.lock, contextlib.suppress(redis.RedisError):
            if self.is_writing:
                number = len(self.acknowledged)
                run(self.source, f"RPUSH log {number}")
                self.acknowledged.append(b"%d" % number)

    def start(self, flag, address=None):
        self.log = self.directory / f"log{len(self.loaders_started)}"
        with self.log.open("wb") as log:
            self.loader = self.enterContext(subprocess.Popen(
                [nodes.BINARY, "load", flag, self.url, address or self.address],
                stdout=log, stderr=log))
        self.addCleanup(self.loader.kill)
        self.loaders_started.append(self.loader)

    def interrupt(self, flag, patterns, fault, is_late=False):
        """Returns once the fault has struck."""
        outcome = concurrent.futures.Future()

        def action():
            with self.lock:
                self.is_writing = False
                try:
                    outcome.set_result(getattr(self, fault)())
                except Exception as error:  # the test's thread raises it
                    outcome.set_exception(error)
            return fault == "kill_loader"
        trap = Trap(patterns, action, is_late)
        for proxy in self.proxies.values():
            proxy.trap = trap
        self.proxies["ram"].server_port = self.port
        with self.lock:
            self.start(flag, self.proxies["ram"].address)
        nodes.wait_until(lambda: self.loader.poll() is not None or trap.has_sprung.is_set(),
                         "the loader reaches the step")
        with self.lock:
            self.assertTrue(outcome.done(), self.log.read_text())
        outcome.result()

    # ---- faults ----

    def restart_source(self):
        nodes.wait_until(lambda: not info(self.source)["rdb_bgsave_in_progress"], "it can save")
        run(self.source, "SAVE")
        self.start_server(*NO_DELAY, port=self.source)

    def restart_source_empty(self):
        self.servers[self.source].stop()
        (self.directory / str(self.source) / "dump.rdb").unlink(missing_ok=True)
        self.start_server(*NO_DELAY, port=self.source)
        self.acknowledged.clear()

    def fail_over(self):
        self.servers[self.source].stop()
        run(self.replica, "REPLICAOF NO ONE")
        self.source, self.replica = self.replica, None
        self.url = f"redis://{self.proxies['replica'].address}"
        self.has_lost_source = True
        self.acknowledged = run(self.source, "LRANGE log 0 -1")

    def replace_master(self):
        run(self.replica, "REPLICAOF NO ONE")
        self.source, self.replica = self.replica, None
        self.acknowledged = run(self.source, "LRANGE log 0 -1")
        self.is_writing = True
        self.write()

    def replace_master_that_returns(self):
        old = self.source
        self.servers[old].stop()
        self.replace_master()
        self.start_server(*NO_DELAY, port=old)

    def kill_leader(self):
        nodes.leader_of(self.cluster).kill()
        self.use(nodes.leader_of(self.cluster))

    # ---- the operator ----

    def wait_until_settled(self, is_following=False):
        """Returns the output of the loader, if it has failed."""
        def is_settled():
            text = self.log.read_text()
            return self.loader.poll() is not None or (is_following and " ms, " in text) or (
                self.has_lost_source and "connecting again" in text)
        nodes.wait_until(is_settled, "the loader ends, follows, or has lost its source")
        return self.log.read_text() if self.loader.poll() in (1, 2) else ""

    def command(self, flag):
        code, output, error = nodes.run("load", flag, self.url, self.address, timeout=200)
        return code, output + error

    def follow_advice(self, text):
        """Returns whether the migration has ended with the source stopped."""
        last = text.splitlines()[-1]
        if "keep the copy: stop the source" in last:
            self.assertIn("the copy is complete", self.run_advice(last, "--abort"))
            self.assertEqual(run(self.port, "EXISTS filler a b c"), 4)
        elif other := re.search(r"run --cut-over or --abort with (\S+)", last):
            code, output, error = nodes.run("load", "--abort", other[1], self.address, timeout=200)
            self.assertEqual(code, 0, error)
            self.flush_as_advised(output)
            return False
        elif master := re.search(r"To resume: ram load \S+ (redis\S+)", last):
            self.url = master[1]
            return False
        elif "To stay on ram, stop" not in last:
            self.assertRegex(last, "run this command again|After a failover")
            return False
        self.servers[self.source].stop()
        return True

    def complete(self, failure=""):
        """Repeats --cut-over until the migration has ended, and checks the result."""
        for _ in range(5):
            if failure and self.follow_advice(failure):
                break
            # A restart lifts the fence, and only the operator can keep writers away then.
            self.is_writing = position(self.port)[0] != "done" and run(self.source, "DBSIZE") > 0
            code, failure = self.command("--cut-over")
            if code == 0:
                self.assert_refuses(self.source, b"NOREPLICAS", "RPUSH log late")
                break
        else:
            self.fail(failure)
        self.is_writing = False
        found = run(self.port, "LRANGE log 0 -1")
        # ram may also have writes that the source has lost.
        self.assertEqual(found[:len(self.acknowledged)], self.acknowledged)
        self.assertEqual(found, [b"%d" % number for number in range(len(found))])
        self.assertEqual(run(self.port, "SET open 1"), b"OK")
        for loader in self.loaders_started:
            loader.wait(120)

    # ---- the verbs ----

    def check_follow(self, *interruption):
        self.is_writing = True
        self.interrupt("--follow", *interruption)
        if self.loader.poll() == -9 or self.has_lost_source:
            self.start("--follow")
        self.complete(self.wait_until_settled(is_following=True))

    def check_cut_over(self, *interruption):
        self.start("--follow")
        self.catch_up()
        self.is_writing = True
        self.interrupt("--cut-over", *interruption)
        self.complete(self.wait_until_settled())

    def check_abort(self, *interruption):
        self.is_writing = True
        self.interrupt("--cut-over", STEPS["cut_over"]["done"], "kill_loader")
        self.interrupt("--abort", *interruption)
        self.wait_until_settled()
        code, text = self.command("--abort")
        if code != 0:
            self.assertIsNone(self.replica, text)
            self.assertIn("unless the server is gone", text)
        self.assertEqual(position(self.port)[0], "none")
        for port in filter(None, (self.source, self.replica)):
            self.assertEqual(min_replicas(port), 0)
        run(self.source, "SET filler 2")
        run(self.port, "FLUSHDB")
        self.complete()


def add_case(suite, verb, step, fault, is_late=False):
    def test(self):
        self.start_ram(3 if fault == "kill_leader" else 1)
        if fault in ("fail_over", *SILENT_FAILOVERS):
            nodes.wait_until(lambda: run(self.replica, "GET filler"), "the replica gets the stream")
        getattr(self, f"check_{verb}")(STEPS[verb][step], fault, is_late)
    setattr(suite, f"test_{verb}_{fault}_{'after' if is_late else 'before'}_{step}", test)


def add_all_cases(suite, verb):
    for step, patterns in STEPS[verb].items():
        for fault in FAULTS + (() if verb == "abort" else SILENT_FAILOVERS):
            add_case(suite, verb, step, fault)
        for fault in LATE_FAULTS if patterns[-1].startswith("ram") else ():
            add_case(suite, verb, step, fault, is_late=True)


class Sample(Interrupted):
    pass


class Follow(Interrupted):
    pass


class CutOver(Interrupted):
    pass


class Abort(Interrupted):
    pass


add_case(Sample, "follow", "snapshot", "fail_over")
add_case(Sample, "follow", "stream", "restart_source_empty")
add_case(Sample, "cut_over", "fence_source", "kill_loader")
add_case(Sample, "cut_over", "fence_replica", "replace_master")
add_case(Sample, "cut_over", "last_sample", "fail_over")
add_case(Sample, "cut_over", "check_fence", "restart_source")
add_case(Sample, "cut_over", "done", "restart_source")
add_case(Sample, "cut_over", "done", "kill_leader", is_late=True)
add_case(Sample, "abort", "lift_replica", "kill_loader")
add_case(Sample, "abort", "take_over", "fail_over")
add_all_cases(Follow, "follow")
add_all_cases(CutOver, "cut_over")
add_all_cases(Abort, "abort")

if __name__ == "__main__":
    unittest.main(verbosity=2)
