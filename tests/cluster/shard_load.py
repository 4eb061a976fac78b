"""Clients that check the promises of a split, on every node of a deployment."""

import concurrent.futures
import contextlib
import itertools
import random
import sys
import threading
import time

import clients
import history
import nodes
import resp
import shards

# In the last slots, so it moves in every split of the last shard.
MOVING = "{%s}" % shards.key_between(shards.SLOTS - 16, shards.SLOTS - 1)


class Recorder(history.Recorder):
    def _key(self, prefix, count):
        return "{%s}" % super()._key(prefix, count)


class Load(clients.Load):
    def __init__(self, test, deployment):
        super().__init__([], 0)
        self._test, self._deployment = test, deployment
        self.recorders = [Recorder(number, deployment, self.history, random.random())
                          for number in range(1, 5)]
        self._stopping = threading.Event()
        self._numbers = itertools.count()
        self._pushed, self._perhaps_pushed = [], set()
        self._holder, self._token = None, 0
        self._deadlines = {}
        steps = (self._push, self._take_lock, self._watch_ttls)
        pool = test.enterContext(concurrent.futures.ThreadPoolExecutor(len(steps)))
        self._checkers = [pool.submit(self._repeat, step) for step in steps]
        self.start()
        test.addCleanup(self._stopping.set)
        for recorder in self.recorders:
            test.addCleanup(recorder.stop)
        self._wait_for_all()

    def _wait_for_all(self):
        pushed = len(self._pushed)
        self.wait_for_more(300)
        nodes.wait_until(lambda: self.check() or (
            len(self._pushed) > pushed and self._token and self._deadlines), "all clients work")

    def check(self):
        super().check()
        for checker in self._checkers:
            if checker.done():
                checker.result()

    def _repeat(self, step):
        """Stays with one node until that fails or redirects."""
        node = random.choice(self._deployment.all)
        while not self._stopping.wait(0.01):
            try:
                step(node)
            except (resp.NotApplied, resp.Unknown, resp.CommandError) as error:
                if isinstance(error, resp.CommandError) and not str(error).startswith("MOVED "):
                    raise
                node = random.choice(self._deployment.all)

    def _push(self, node):
        """A client resends what was redirected, so no later write of its pipeline may apply."""
        numbers = list(itertools.islice(self._numbers, 20))
        error, moved = None, False
        with node.connect() as client:
            self._perhaps_pushed.update(numbers)
            for number in numbers:
                client.send("RPUSH", MOVING + "list", number)
            for number in numbers:
                try:
                    client.reply()
                    self._test.assertFalse(moved, "a write has overtaken a redirected one")
                    self._pushed.append(number)
                except (resp.NotApplied, resp.CommandError) as refused:
                    error, moved = refused, moved or str(refused).startswith("MOVED ")
                self._perhaps_pushed.remove(number)
        if error:
            raise error

    def _take_lock(self, node):
        """The holder never lets go, so it must have been disconnected when another succeeds."""
        with contextlib.ExitStack() as stack:
            client = stack.enter_context(node.connect())
            token = client.call("RAM.OWN", MOVING + "lock", 1, "NX")
            if token is None:
                return
            self._test.assertGreater(token, self._token)
            if self._holder:
                with self._holder, self._test.assertRaises(resp.Unknown, msg="two hold a lock"):
                    self._holder.call("PING")
            self._holder, self._token = client, token
            stack.pop_all()

    def _watch_ttls(self, node):
        key = f"{MOVING}ttl{next(self._numbers)}"
        deadline = time.monotonic() + 1
        with node.connect() as client:
            client.call("SET", key, 1, "PX", 1000)
            self._deadlines[key] = deadline
            for key, value in zip(list(self._deadlines), client.call("MGET", *self._deadlines)):
                if value is None:
                    self._test.assertGreater(time.monotonic(), self._deadlines.pop(key), key)

    def finish(self):
        """Requires: all nodes run."""
        test, deployment = self._test, self._deployment.wait_ok()
        self._wait_for_all()
        self._stopping.set()
        concurrent.futures.wait(self._checkers)
        self.stop()
        self._holder.close()
        print(self.summary(), file=sys.stderr)
        test.check_history(self, deployment.directory)
        with deployment.client() as client:
            for recorder in self.recorders:
                for key, value in recorder.acknowledged_keys.items():
                    test.assertEqual(client.call("GET", key), b"%d" % value, key)
            stored = list(map(int, client.call("LRANGE", MOVING + "list", 0, -1)))
        test.assertEqual(len(stored), len(set(stored)), "a write was applied twice")
        test.assertTrue([each for each in stored if each not in self._perhaps_pushed]
                        == self._pushed, "pipelined writes were lost, reordered or invented")
        for members in deployment.shards.values():
            test.check_copies_equal(members)
