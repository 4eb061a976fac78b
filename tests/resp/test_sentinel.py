"""Clients that know Redis' Sentinel go on at another node when theirs dies: redis-py, redis-cli."""

import pathlib
import re
import time
import unittest

import redis
import redis.sentinel

from support import nodes, run
from test_security import Authority


def named_ports(sentinel):
    """Of the master and the replicas. A node that has just stalled is left out."""
    named = [sentinel.discover_master("mymaster"), *sentinel.discover_slaves("mymaster")]
    return sorted(port for _, port in named)


class Sentinel(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.all = self.nodes.cluster(3)
        addresses = [("127.0.0.1", node.client_port) for node in self.all]
        self.sentinel = redis.sentinel.Sentinel(addresses, min_other_sentinels=2, socket_timeout=3)

    def user(self, client):
        """The node that `client` uses."""
        process = client.info("server")["process_id"]
        return next(node for node in self.all if node.process.pid == process)

    def test_redis_py_uses_the_leader(self):
        def check(leader, *_):
            self.assertIs(self.user(self.sentinel.master_for("mymaster")), leader)
        nodes.without_election(self.all, check)

    def test_redis_py_goes_on_elsewhere(self):
        client = self.sentinel.master_for("mymaster")
        self.assertTrue(client.set("before", "1"))
        killed = self.user(client)
        killed.kill()

        def goes_on():
            try:
                return client.set("after", "2")
            except (redis.ConnectionError, redis.TimeoutError):
                return False
        nodes.wait_until(goes_on, "the client found another node")
        self.assertEqual(client.get("before"), b"1")
        self.assertIsNot(self.user(client), killed)

    def test_a_new_subscriber_is_notified_of_the_next_master(self):
        # Jedis asks once, and goes by these messages alone from then on.
        def check(leader, heir, _):
            with heir.connect() as client:
                client.call("SUBSCRIBE", "+switch-master")
                leader.ask("RAM.TRANSFER", heir.name)
                self.assertEqual(client.reply()[2].split()[2], b"%d" % leader.client_port)
        nodes.without_election(self.all, check)

    def subscribe_and(self, fault):
        """Clients that call themselves Jedis and ioredis, and whose master then has `fault`."""
        def subscribe(leader, follower, _):
            clients = [self.enterContext(follower.connect()) for _ in range(2)]
            for client, library in zip(clients, ("jedis", "ioredis")):
                client.call("CLIENT", "SETINFO", "LIB-NAME", library)
                client.call("SUBSCRIBE", "+switch-master")
            self.assertIs(nodes.leader_of(self.all), leader)
            return leader, clients
        leader, clients = nodes.without_election(self.all, subscribe)
        fault(leader)
        return clients

    def test_ioredis_hears_of_a_crash_when_it_has_had_time_to_reconnect(self):
        jedis, ioredis = self.subscribe_and(nodes.Node.kill)
        began = time.monotonic()
        self.assertEqual(jedis.reply(), ioredis.reply())
        self.assertGreater(time.monotonic() - began, 3)

    def test_ioredis_hears_of_a_frozen_leader_at_once(self):
        jedis, ioredis = self.subscribe_and(nodes.Node.pause)
        message = jedis.reply()
        began = time.monotonic()
        self.assertEqual(ioredis.reply(), message)
        self.assertLess(time.monotonic() - began, 3)

    def test_the_user_of_the_manual_hears_of_a_frozen_leader(self):
        manual = pathlib.Path(__file__).parents[2] / "docs/operating/deploy.md"
        for line in re.findall(r"^> (ACL SETUSER shop .*)", manual.read_text(), re.M):
            self.all[0].ask(*line.split())

        def subscribe(leader, follower, _):
            client = self.enterContext(follower.connect())
            client.call("AUTH", "shop", "shop-secret")
            client.call("SENTINEL", "MASTER", "orders")
            client.call("PSUBSCRIBE", "[-+]sdown")
            return leader, client
        leader, client = nodes.without_election(self.all, subscribe)
        leader.pause()
        # A busy node can be reported too.
        down = b"orders 127.0.0.1 %d" % leader.client_port
        while down not in (text := client.reply()[3]):
            self.assertRegex(text, b"mymaster|orders")

    def test_redis_py_leaves_a_frozen_leader(self):
        client = self.sentinel.master_for("mymaster")
        frozen = self.user(client)
        frozen.pause()

        def goes_on():
            try:
                return client.set("after", "2")
            except (redis.ConnectionError, redis.TimeoutError):
                return False
        nodes.wait_until(goes_on, "the client found another node")
        self.assertIsNot(self.user(client), frozen)

    def test_replicas_take_writes_too(self):
        ports = sorted(node.client_port for node in self.all)
        nodes.wait_until(lambda: named_ports(self.sentinel) == ports, "all nodes are named")
        client = self.sentinel.slave_for("mymaster")
        self.assertTrue(client.set("a", "1"))
        self.assertEqual(client.get("a"), b"1")

    def test_a_partitioned_node_redirects_clients(self):
        alone = self.all[0]
        for node in self.all[1:]:
            node.pause()
        nodes.wait_until(lambda: alone.status().get("state") == "no-quorum", "it knows")
        asked = ["redis-cli", "-p", str(alone.client_port), "sentinel"]
        self.assertEqual(run(*asked, "get-master-addr-by-name", "mymaster"), "\n")
        self.assertIn("NOQUORUM", run(*asked, "ckquorum", "mymaster"))
        for node in self.all[1:]:
            node.resume()
        nodes.wait_until(lambda: "127.0.0.1" in run(*asked, "get-master-addr-by-name", "any"),
                         "it names a node again")


class Options(unittest.TestCase):
    def test_the_name_and_the_version_are_those_given(self):
        flags = ("--master-name", "orders", "--redis-version", "7.4.0")
        node, = self.enterContext(nodes.Nodes()).cluster(1, flags)
        sentinel = redis.sentinel.Sentinel([("127.0.0.1", node.client_port)])
        self.assertEqual(sentinel.master_for("orders").info("server")["redis_version"], "7.4.0")
        self.assertIn(b"7.4.0", node.ask("HELLO", 2))

    def test_malformed_values_are_refused(self):
        for flag, value in (("--master-name", "a b"), ("--redis-version", "7.4")):
            code, _, error = nodes.run("serve", flag, value)
            self.assertEqual(code, 2)
            self.assertIn(flag.lstrip("-"), error)


class WithTls(unittest.TestCase):
    """Members know one client address of each other: with TLS, or without."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.authority = Authority(self.nodes.directory)

    def sentinel(self, advertises_tls):
        ports = nodes.free_ports(9)
        clients, peers, self.tls = ports[:3], ports[3:6], ports[6:]
        join = [f"127.0.0.1:{port}" for port in peers]
        for i in range(3):
            address = f"127.0.0.1:{self.tls[i]}"
            flags = (*self.authority.issue(f"n{i}"), "--tls-listen", address,
                     *(("--advertise-client", address) if advertises_tls else ()))
            self.nodes.add(f"n{i}", clients[i], peers[i], join, flags).start()
        for node in self.nodes.all:
            node.wait_ok()
        tls = {"ssl": True, "ssl_ca_certs": self.authority.path, "socket_timeout": 3}
        return redis.sentinel.Sentinel([("127.0.0.1", port) for port in self.tls],
                                       sentinel_kwargs=tls, **tls)

    def test_who_is_told_of_one_node_goes_on_at_the_next(self):
        sentinel = self.sentinel(advertises_tls=False)
        self.assertEqual(sentinel.discover_slaves("mymaster"), [])
        for client in (sentinel.master_for("mymaster"), sentinel.slave_for("mymaster")):
            self.assertTrue(client.set("a", "1"))
        client = sentinel.master_for("mymaster")
        process = client.info("server")["process_id"]
        next(node for node in self.nodes.all if node.process.pid == process).kill()

        def goes_on():
            try:
                return client.set("a", "2")
            except (redis.ConnectionError, redis.TimeoutError):
                return False
        nodes.wait_until(goes_on, "the client found another node")

    def test_a_node_offers_itself_when_another_freezes(self):
        sentinel = self.sentinel(advertises_tls=False)
        leader = nodes.leader_of(self.nodes.all)
        asked = self.nodes.all.index(leader) - 1
        events = sentinel.sentinels[asked].pubsub()
        self.addCleanup(events.close)
        events.subscribe("+switch-master")
        self.assertEqual(events.get_message(timeout=nodes.PATIENCE)["type"], "subscribe")
        leader.pause()
        text = events.get_message(timeout=nodes.PATIENCE)["data"]
        self.assertEqual(text.split()[3:], [b"127.0.0.1", b"%d" % self.tls[asked]])

    def test_status_names_the_flag_by_which_the_leader_is_reached_with_tls(self):
        self.sentinel(advertises_tls=False)

        def trouble():
            leader = nodes.leader_of(self.nodes.all)
            port = self.tls[self.nodes.all.index(leader) - 1]
            _, said, _ = nodes.run("status", f"127.0.0.1:{port}", "--tls-ca", self.authority.path)
            return "TLS" in said and "in time" not in said and said
        self.assertIn("--advertise-client", nodes.wait_until(trouble, "it has tried the leader"))

    def test_all_are_named_where_they_advertise_tls(self):
        sentinel = self.sentinel(advertises_tls=True)
        nodes.wait_until(lambda: named_ports(sentinel) == sorted(self.tls), "all nodes are named")


if __name__ == "__main__":
    unittest.main(verbosity=2)
