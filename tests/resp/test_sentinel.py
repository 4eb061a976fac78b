"""Clients that know Redis' Sentinel go on at another node when theirs dies: redis-py, redis-cli."""

import pathlib
import re
import unittest

import redis
import redis.sentinel

from support import nodes, run
from test_security import Authority


class Sentinel(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.all = self.nodes.cluster(3, nodes.STEADY)
        addresses = [("127.0.0.1", node.client_port) for node in self.all]
        self.sentinel = redis.sentinel.Sentinel(addresses, min_other_sentinels=2, socket_timeout=3)

    def user(self, client):
        """The node that `client` uses."""
        process = client.info("server")["process_id"]
        return next(node for node in self.all if node.process.pid == process)

    def test_redis_py_goes_on_elsewhere(self):
        client = self.sentinel.master_for("mymaster")
        self.assertTrue(client.set("before", "1"))
        killed = self.user(client)
        self.assertEqual(killed, nodes.leader_of(self.all))
        killed.kill()

        def goes_on():
            try:
                return client.set("after", "2")
            except (redis.ConnectionError, redis.TimeoutError):
                return False
        nodes.wait_until(goes_on, "the client found another node")
        self.assertEqual(client.get("before"), b"1")
        self.assertIsNot(self.user(client), killed)

    def test_who_has_just_subscribed_hears_of_the_next_master(self):
        # Jedis asks once, and goes by these messages alone from then on.
        leader = nodes.leader_of(self.all)
        heir = next(node for node in self.all if node is not leader)
        with heir.connect() as client:
            client.call("SUBSCRIBE", "+switch-master")
            leader.ask("RAM.TRANSFER", heir.name)
            self.assertEqual(client.reply()[2].split()[2], b"%d" % leader.client_port)

    def test_the_user_of_the_manual_hears_of_a_frozen_leader(self):
        manual = pathlib.Path(__file__).parents[2] / "docs/operating/deploy.md"
        leader = nodes.leader_of(self.all)
        for line in re.findall(r"^> (ACL SETUSER shop .*)", manual.read_text(), re.M):
            leader.ask(*line.split())
        with next(node for node in self.all if node is not leader).connect() as client:
            client.call("AUTH", "shop", "shop-secret")
            client.call("SENTINEL", "MASTER", "orders")
            client.call("PSUBSCRIBE", "[-+]sdown")
            leader.pause()
            while (text := client.reply()[3]).split()[-3:-2] != [b"orders"]:
                self.assertIn(b"mymaster", text)
            self.assertIn(b" 127.0.0.1 %d" % leader.client_port, text)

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
        replicas = self.sentinel.discover_slaves("mymaster")
        master = self.sentinel.discover_master("mymaster")
        ports = sorted(port for _, port in [master, *replicas])
        self.assertEqual(ports, sorted(node.client_port for node in self.all))
        client = self.sentinel.slave_for("mymaster")
        self.assertTrue(client.set("a", "1"))
        self.assertEqual(client.get("a"), b"1")

    def test_who_is_cut_off_sends_clients_on(self):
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
            flags = (*self.authority.issue(f"n{i}"), "--tls-listen", address, *nodes.STEADY,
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
        told = [sentinel.discover_master("mymaster"), *sentinel.discover_slaves("mymaster")]
        self.assertEqual(sorted(port for _, port in told), sorted(self.tls))


if __name__ == "__main__":
    unittest.main(verbosity=2)
