"""--redis-cluster: clients of Redis Cluster find all nodes, spread their reads, and fail over."""

import functools
import logging
import os
import pathlib
import re
import select
import signal
import subprocess
import unittest

import redis
import redis.cluster
import redis.crc

import test_ioredis
from support import Raw, nodes, run, wait_while_leading
from test_security import Authority

import npm

FLAG = ("--redis-cluster",)
READS = 90  # as in cluster.cjs
HOST = "127.0.0.1"
logging.getLogger("redis.cluster").disabled = True  # it logs a traceback for each retry


def slots(node):
    """The client ports in CLUSTER SLOTS, the master's first. None: the node does not serve."""
    try:
        (first, last, *listed), = node.ask("CLUSTER", "SLOTS")
    except nodes.resp.NotApplied:
        return None
    assert (first, last) == (0, 16383)
    return [port for _, port, _ in listed]


def lines(node):
    """The fields of CLUSTER NODES, by client port."""
    rows = [line.split() for line in node.ask("CLUSTER", "NODES").decode().splitlines()]
    return {int(re.search(r":(\d+)@", row[1])[1]): row for row in rows}


def term_of(cluster):
    return max(node.status()["term"] for node in cluster)


def blocked_clients(node):
    return int(re.search(rb"blocked_clients:(\d+)", node.ask("INFO", "clients"))[1])


def ports_in_order(master, replicas):
    return [master.client_port, *sorted((node.client_port for node in replicas), key=str)]


def wait_listed(asked, master, replicas):
    wanted = ports_in_order(master, replicas)
    for node in asked:
        nodes.wait_until(lambda node=node: slots(node) == wanted, f"{node.name} lists {wanted}")


def settled(cluster):
    """The leader and the followers, once all nodes list them."""
    def find():
        leader = nodes.leader_of(cluster)
        followers = [node for node in cluster if node is not leader]
        wanted = ports_in_order(leader, followers)
        return all(slots(node) == wanted for node in cluster) and (leader, followers)
    return nodes.wait_until(find, "all nodes list the leader and its followers")


def redis_py(*ports, **options):
    seeds = [redis.cluster.ClusterNode(HOST, port) for port in ports]
    return redis.cluster.RedisCluster(startup_nodes=seeds, read_from_replicas=True, **options)


class NodeClient:
    """cluster.cjs, with one library."""

    def __init__(self, library, port, modules, script="cluster.cjs"):
        self.library = library
        self.process = subprocess.Popen(
            ["node", str(test_ioredis.SOURCE / script), library, str(port)],
            env={**os.environ, "NODE_PATH": str(modules)},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def begin(self, step):
        self.process.stdin.write(step + b"\n")

    def finish(self, step):
        ready, _, _ = select.select([self.process.stdout], [], [], nodes.PATIENCE)
        if not ready or self.process.stdout.readline() != step + b"\n":
            raise AssertionError(f"{self.library} did not finish {step}")


def under_one_leader(test):
    """For a case of `Protocol` that an election would spoil."""
    @functools.wraps(test)
    def repeatable(self):
        def scenario(*_):
            self.setUp()
            test(self)
        nodes.without_election(self.all, scenario)
    return repeatable


class Protocol(unittest.TestCase):
    """These cases share three nodes."""

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(nodes.Nodes())
        cls.all = cls.nodes.cluster(3, FLAG)

    def setUp(self):
        self.leader, self.followers = settled(self.all)
        self.follower = self.followers[0]

    @under_one_leader
    def test_all_nodes_give_the_same_slots(self):
        answers = [node.ask("CLUSTER", "SLOTS") for node in self.all]
        self.assertEqual(answers, [answers[0]] * 3)
        for node in self.all:
            own = node.ask("CLUSTER", "MYID")
            self.assertRegex(own, rb"^[0-9a-f]{40}$")
            self.assertIn([HOST.encode(), node.client_port, own], answers[0][0])

    @under_one_leader
    def test_nodes_and_shards_agree_with_the_slots(self):
        listed = lines(self.follower)
        master = self.leader.ask("CLUSTER", "MYID").decode()
        row = listed[self.leader.client_port]
        self.assertEqual(row[:4] + row[7:], [
            master, f"{HOST}:{self.leader.client_port}@{self.leader.peer_port}", "master", "-",
            "connected", "0-16383"])
        self.assertEqual([listed[node.client_port][2:4] for node in self.followers],
                         [["myself,slave", master], ["slave", master]])
        shard, = map(nodes.resp.as_map, self.follower.ask("CLUSTER", "SHARDS"))
        self.assertEqual(shard["slots"], [0, 16383])
        self.assertEqual([(node["port"], node["role"], node["health"])
                          for node in map(nodes.resp.as_map, shard["nodes"])],
                         list(zip(slots(self.leader), ("master", "replica", "replica"),
                                  ["online"] * 3)))

    @under_one_leader
    def test_the_mode_is_cluster(self):
        self.assertIn(b"cluster_state:ok\r\n", self.follower.ask("CLUSTER", "INFO"))
        info = self.follower.ask("INFO")
        self.assertIn(b"redis_mode:cluster\r\n", info)
        self.assertIn(b"cluster_enabled:1\r\n", info)
        self.assertEqual(nodes.resp.as_map(self.follower.ask("HELLO", 2))["mode"], "cluster")

    def test_key_slots_are_those_of_clients(self):
        for key in (b"", b"123456789", b"{a}b", b"{}a", b"a{{b}}", b"}a{", b"{a", b"a{}{b}",
                    b"{a}{b}", b"\xff\x00\x80"):
            self.assertEqual(self.follower.ask("CLUSTER", "KEYSLOT", key), redis.crc.key_slot(key))

    @under_one_leader
    def test_a_replica_refuses_nothing(self):
        with Raw(self.follower.client_port) as raw:
            for line in ("READONLY", "SELECT 5", "MSET a 1 b 2", "RENAME a c", "MULTI"):
                self.assertEqual(raw.ask(*line.split()), b"+OK\r\n", line)
            raw.ask("CLUSTER", "SLOTS")
            raw.ask("PUBSUB", "NUMPAT")
            self.assertRegex(raw.ask("EXEC"), rb"(?s)^\*2\r\n\*1\r\n\*5\r\n:0\r\n.*\r\n:0\r\n$")
            self.assertIn(b"unknown subcommand 'MEET'", raw.ask("CLUSTER", "MEET", HOST, 1))
        self.assertEqual(self.follower.ask("EVAL", "return redis.call('cluster', 'slots')", 0),
                         self.leader.ask("CLUSTER", "SLOTS"))

    def test_subscribers_are_counted_at_one_node_each(self):
        for node in (self.leader, self.follower, self.follower):
            subscriber = self.enterContext(node.connect())
            for command in ("SUBSCRIBE", "SSUBSCRIBE", "PSUBSCRIBE"):
                subscriber.call(command, f"{command[:2]}-room")
        asked = (self.leader, *self.followers)
        for words, expected in (
                (("NUMSUB", "SU-room"), [[b"SU-room", count] for count in (1, 2, 0)]),
                (("SHARDNUMSUB", "SS-room"), [[b"SS-room", count] for count in (1, 2, 0)]),
                (("CHANNELS",), [[b"SU-room"], [b"SU-room"], []]),
                (("CHANNELS", "x*"), [[], [], []]),
                (("SHARDCHANNELS", "*room"), [[b"SS-room"], [b"SS-room"], []]),
                (("NUMPAT",), [1, 1, 0])):
            self.assertEqual([node.ask("PUBSUB", *words) for node in asked], expected, words)
        script = "return redis.call('pubsub', 'numsub', 'SU-room')[2]"
        self.assertEqual(self.follower.ask("EVAL", script, 0), 2)
        self.assertEqual(self.followers[1].ask("SPUBLISH", "SS-room", "text"), 3)

    def test_redis_py_routes_scripts_and_idempotent_writes(self):
        client = redis_py(self.follower.client_port)
        self.addCleanup(client.close)
        client.flushall()
        for _ in range(2):
            self.assertEqual(client.execute_command("RAM.ONCE", "{n}token", "INCR", "n"), 1)
        self.assertEqual(client.eval("return redis.call('incr', KEYS[1])", 1, "n"), 2)
        self.assertEqual(client.pipeline().set("a", 1).rpush("b", 2).execute(), [True, 1])
        self.assertEqual((client.dbsize(), sorted(client.scan_iter())), (3, [b"a", b"b", b"n"]))
        self.assertEqual(client.blpop("b"), (b"b", b"2"))
        self.assertEqual(self.leader.ask("COMMAND", "INFO", "spublish")[0][3:6], [1, 1, 1])

    def test_the_user_of_the_manual_can_connect(self):
        manual = pathlib.Path(__file__).parents[2] / "docs/programming/clients.md"
        rights, = re.findall(r"`ACL SETUSER shop (.*?)`", manual.read_text())
        self.leader.ask("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@read", "+@write",
                        "+@connection", "-@dangerous", *rights.split())
        client = redis_py(self.leader.client_port, username="shop", password="secret")
        self.addCleanup(client.close)
        client.set("shop:a", 1)
        self.assertEqual([client.get("shop:a") for _ in range(3)], [b"1"] * 3)
        self.assertRaises(redis.exceptions.NoPermissionError, client.execute_command,
                          "RAM.ONCE", "shop:token", "SET", "other", 1)

    @under_one_leader
    def test_redis_cli(self):
        port = str(self.follower.client_port)
        self.assertEqual(run("redis-cli", "-c", "-p", port, text="set cli 1\nget cli\n"), "OK\n1\n")
        report = run("redis-cli", "--cluster", "check", f"{HOST}:{port}")
        self.assertIn("All 16384 slots covered", report)
        self.assertIn("2 additional replica(s)", report)


class Members(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def test_without_the_flag_every_subcommand_has_the_error_of_redis(self):
        node, = self.nodes.cluster(1)
        with Raw(node.client_port) as raw:
            for line in ("SLOTS", "info", "HELP", "KEYSLOT a", "MEET a 1"):
                self.assertEqual(raw.ask("CLUSTER", *line.split()),
                                 b"-ERR This instance has cluster support disabled\r\n")
        self.assertIn(b"cluster_enabled:0", node.ask("INFO"))
        self.assertEqual(node.ask("COMMAND", "INFO", "ram.once")[0][3:6], [0, 0, 0])

    def test_a_standby_is_listed_from_joining_until_leaving(self):
        flags = (*FLAG, "--max-voters", "1")
        ports = nodes.free_ports(4)
        first = self.nodes.add("n1", *ports[:2], flags=flags)
        standby = self.nodes.add("n2", *ports[2:], [first.peer], flags).start()
        nodes.wait_until(standby.status, "n2 answers")
        with Raw(standby.client_port) as raw:
            self.assertRegex(raw.ask("CLUSTER", "SLOTS"), rb"^-LOADING")
            self.assertIn(b"cluster_state:fail", raw.ask("CLUSTER", "INFO"))
        first.start().wait_ok()
        standby.wait_ok()
        wait_listed([first, standby], first, [standby])
        self.assertEqual(first.status()["voters"], 1)
        standby.kill(signal.SIGTERM)
        wait_listed([first], first, [])

    def during_a_handover(self, check):
        """Calls `check(leader, other)` while the leader stops but cannot hand over, because the
        other node is paused. Returns that node once the leader has ended and is back."""
        # tidy: timing: the test acts within one handover, which this stretches from 225 ms
        cluster = self.nodes.cluster(2, (*FLAG, "--failover-after", "5s"))
        nodes.wait_until(lambda: cluster[0].status()["voters"] == 2, "both vote")
        leader, (other,) = settled(cluster)
        other.pause()
        leader.process.terminate()
        nodes.wait_until(lambda: leader.status()["state"] == "leaving", "it leaves")
        check(leader, other)
        other.resume()
        self.assertEqual(leader.process.wait(nodes.PATIENCE), 0)
        leader.start().wait_ok()
        return other.wait_ok()

    def test_a_leaving_leader_redirects_commands_with_keys(self):
        def check(leader, other):
            moved = b"-MOVED %d %b:%d\r\n" % (redis.crc.key_slot(b"a"), HOST.encode(),
                                              other.client_port)
            with Raw(leader.client_port) as raw:
                for line in ("GET a", "MSET a 1 b 2", "EVAL return 1 a", "BLPOP a 0",
                             "SPUBLISH a m", "RAM.ONCE {a}token INCR a"):
                    self.assertEqual(raw.ask(*line.split()), moved, line)
                self.assertEqual(slots(leader), [other.client_port])
                self.assertEqual([raw.ask(*line.split()) for line in ("ECHO a", "MULTI", "INCR a")],
                                 [b"$1\r\na\r\n", b"+OK\r\n", moved])
                self.assertRegex(raw.ask("EXEC"), b"^-EXECABORT")
        self.assertEqual(self.during_a_handover(check).ask("DBSIZE"), 0)

    def test_ram_load_waits_for_a_leaving_node_to_come_back(self):
        loads = []

        def start_load(leader, _):
            load = self.enterContext(subprocess.Popen(
                [nodes.BINARY, "load", "-", f"{HOST}:{leader.client_port}"], stdin=subprocess.PIPE,
                env=nodes.ENVIRONMENT))
            self.addCleanup(load.kill)
            loads.append(load)
            load.stdin.write(b"INCR a\nINCR b\n")
            load.stdin.close()
            nodes.wait_until(lambda: b"errorstat_MOVED" in leader.ask("INFO", "errorstats"),
                             "the load is redirected")
        other = self.during_a_handover(start_load)
        self.assertEqual(loads[-1].wait(nodes.PATIENCE), 0)
        self.assertEqual(other.ask("MGET", "a", "b"), [b"1", b"1"])

    def test_a_node_without_a_quorum_sends_clients_on(self):
        alone, other = self.nodes.cluster(2, FLAG)
        single, = self.nodes.cluster(1, FLAG)
        nodes.wait_until(lambda: alone.status()["voters"] == 2, "both vote")
        other.pause()
        nodes.wait_until(lambda: alone.status().get("state") == "no-quorum", "it knows")
        self.assertIn(b"cluster_state:fail", alone.ask("CLUSTER", "INFO"))
        with redis_py(alone.client_port, single.client_port) as client:
            self.assertEqual([node.port for node in client.get_nodes()], [single.client_port])

    def test_a_leader_that_advertises_no_client_port_is_not_listed(self):
        # As for an embedded ram::Node, the other members learn of no address for its clients.
        cluster = self.nodes.cluster(2, FLAG)
        hidden = self.nodes.add("hidden", 0, *nodes.free_ports(1), [cluster[0].peer], FLAG).start()
        nodes.wait_until(lambda: cluster[0].status()["voters"] == 3, "it votes")
        master, replica = sorted(cluster, key=lambda node: str(node.client_port))
        wanted = ports_in_order(master, [replica])
        wait_while_leading(hidden.name, cluster,
                           lambda: all(slots(node) == wanted for node in cluster),
                           f"both list {wanted}")

    def test_clients_learn_of_the_addresses_that_speak_their_protocol(self):
        authority = Authority(self.nodes.directory)
        ports = nodes.free_ports(6)
        join = [f"{HOST}:{port}" for port in ports[2:4]]
        for i, port in enumerate(ports[4:]):
            flags = (*FLAG, *authority.issue(f"n{i}"), "--tls-listen", f"{HOST}:{port}",
                     "--advertise-client", f"{HOST}:{port}")
            self.nodes.add(f"n{i}", ports[i], ports[2 + i], join, flags).start()
        for node in self.nodes.all:
            self.assertEqual(slots(node.wait_ok()), [node.client_port])

        def reads_at_both():
            with redis_py(ports[4], ssl=True, ssl_ca_certs=authority.path) as client:
                self.assertEqual([client.get("a") for _ in range(4)], [None] * 4)
                self.assertLessEqual({node.port for node in client.get_nodes()}, set(ports[4:]))
            return all(node.calls(b"get") for node in self.nodes.all)
        nodes.wait_until(reads_at_both, "both nodes answer reads over TLS")


class Faults(unittest.TestCase):
    """Three libraries at once, each of which is given the address of one follower."""

    @classmethod
    def setUpClass(cls):
        cls.modules = npm.install(test_ioredis.SOURCE, cls.__name__)

    def setUp(self):
        self.all = self.enterContext(nodes.Nodes()).cluster(3, FLAG)
        _, self.followers = settled(self.all)
        port = self.followers[0].client_port
        self.scripts = [self.enterContext(NodeClient(library, port, self.modules))
                        for library in ("ioredis", "node-redis")]
        self.connect(self.all)
        self.writes = 0

    def connect(self, serving):
        self.term = term_of(serving)
        seed = next(node for node in self.followers if node in serving)
        self.client = self.enterContext(redis_py(seed.client_port, socket_timeout=1))

    def leader(self):
        return nodes.leader_of(self.all)

    def follower(self):
        """The clients' seed, unless an election has made it the leader."""
        leader = self.leader()
        return next(node for node in self.followers if node is not leader)

    def step(self, name, meanwhile=lambda: None):
        for script in self.scripts:
            script.begin(name)
        meanwhile()
        for script in self.scripts:
            script.finish(name)

    def read_with_redis_py(self, serving):
        self.writes += 1
        try:
            self.client.set("key", self.writes)
            for _ in range(READS):
                self.assertEqual(int(self.client.get("key")), self.writes)
        except (redis.ConnectionError, redis.TimeoutError):
            return False
        except (redis.exceptions.RedisClusterException, IndexError):
            if redis.VERSION[0] > 4 or term_of(serving) == self.term:
                raise
            self.connect(serving)  # as the manual says: it cannot follow a new master
            return False
        return True

    def assert_reads_are_spread(self, serving):
        def counts():
            return {(node.name, command): node.calls(command) for node in serving
                    for command in (b"get", b"strlen", b"getrange")}

        def are_spread():
            before = counts()
            self.step(b"read", lambda: nodes.wait_until(lambda: self.read_with_redis_py(serving),
                                                        "redis-py reads"))
            reads = {place: count - before[place] for place, count in counts().items()}
            print(reads)
            return min(reads.values()) >= READS // 6
        # A client may still have the list that it got during an election.
        nodes.wait_until(are_spread, "every node answers a share of each library's reads")

    def go_on_after(self, choose_victim, fault):
        self.assert_reads_are_spread(self.all)
        for name in (b"pipeline", b"subscribe", b"hear"):
            self.step(name)
        for script in self.scripts:
            script.begin(b"pop")
        nodes.wait_until(lambda: sum(map(blocked_clients, self.all)) == 2, "both wait")
        victim = choose_victim()
        fault(victim)
        others = [node for node in self.all if node is not victim]
        settled(others)
        for script in self.scripts:
            others[0].ask("RPUSH", script.library, "job", "job")
            script.finish(b"pop")
        self.assert_reads_are_spread(others)
        self.step(b"hear")
        row = lines(others[0])[victim.client_port]
        self.assertEqual((row[2], row[7]), ("slave,fail", "disconnected"))

    def go_on_after_leaving(self, choose_victim):
        self.assert_reads_are_spread(self.all)
        self.step(b"work")
        victim = choose_victim()
        victim.kill(signal.SIGTERM)
        self.assert_reads_are_spread([node for node in self.all if node is not victim])
        self.step(b"rest")


class LeaderFaults(Faults):
    def test_the_leader_dies(self):
        self.go_on_after(self.leader, nodes.Node.kill)

    def test_the_leader_leaves(self):
        self.go_on_after_leaving(self.leader)


class SlowFaults(Faults):
    def test_a_follower_leaves(self):
        self.go_on_after_leaving(self.follower)

    def test_the_leader_freezes(self):
        self.go_on_after(self.leader, nodes.Node.pause)

    def test_a_follower_dies(self):
        self.go_on_after(self.follower, nodes.Node.kill)

    def test_a_follower_freezes(self):
        self.go_on_after(self.follower, nodes.Node.pause)


if __name__ == "__main__":
    unittest.main(verbosity=2)
