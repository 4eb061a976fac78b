"""redis-py, ioredis, node-redis and BullMQ keep writing through a split and killed leaders.

The split causes no error, and each write arrives once and in order. After a kill, none is lost.
"""

import concurrent.futures
import threading
import unittest

import redis

import test_ioredis
from support import nodes
from test_redis_cluster import NodeClient, redis_py

import npm
import shards

QUEUE_APPS = test_ioredis.SOURCE.parent.parent / "queues" / "apps"


class RedisPy:
    """The steps of shards.cjs."""

    KEYS = ("{a}redis-py", "{b}redis-py")

    def __init__(self, ports):
        self.ports = ports
        self.client = None
        self.count = 0
        self.may_fail = False
        self.stops = threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.may_fail = False
        self.stops.set()
        self.pool.shutdown()

    def retried(self, call):
        def attempt():
            try:
                self.client = self.client or redis_py(*self.ports)
                return [call(self.client)]
            except (redis.RedisError, redis.exceptions.RedisClusterException, IndexError):
                if not self.may_fail:
                    raise
                self.client = None  # redis-py 4 does not recover by itself
                return None
        return nodes.wait_until(attempt, "redis-py gets an answer")[0]

    def write(self):
        for key in self.KEYS:
            length = self.retried(lambda client: client.rpush(key, self.count))
            assert self.retried(lambda client: client.llen(key)) >= length, "a replica is stale"
        self.count += 1

    def keep_writing(self):
        while not self.stops.wait(0.01):
            self.write()

    def start(self):
        self.write()
        self.stops.clear()
        self.running = self.pool.submit(self.keep_writing)

    def check(self):
        self.stops.set()
        self.running.result()
        self.write()
        for key in self.KEYS:
            stored = [int(one) for one in self.retried(lambda client: client.lrange(key, 0, -1))]
            assert (sorted(set(stored)) if self.may_fail else stored) == list(range(self.count))

    def tolerate(self):
        self.may_fail = True


class Libraries(unittest.TestCase):
    def test_a_split_and_killed_leaders(self):
        deployment = self.enterContext(shards.Deployment()).start("a")
        for copy in deployment.add_shard("b", parent="a"):
            nodes.wait_until(lambda: copy.status().get("shard_state") == "copy", "it is a copy")
        ports = [node.client_port for node in deployment["a"]]
        python = self.enterContext(RedisPy(ports))
        others = [self.enterContext(NodeClient(library, ports[0], modules, "shards.cjs"))
                  for library, modules in self.modules.items()]

        def step(name):
            for client in others:
                client.begin(name.encode())
            getattr(python, name)()
            for client in others:
                client.finish(name.encode())

        step("start")
        deployment.split("b")
        step("check")
        deployment.wait_ok()
        step("tolerate")
        step("start")
        for name in "ba":
            nodes.leader_of(deployment[name]).kill()
        step("check")


if __name__ == "__main__":
    clients = npm.install(test_ioredis.SOURCE, "shard_clients")
    Libraries.modules = {"ioredis": clients, "node-redis": clients,
                         "bullmq": npm.install(QUEUE_APPS, "shard_queues")}
    unittest.main()
