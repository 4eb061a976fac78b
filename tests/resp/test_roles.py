"""--redis-roles: INFO, ROLE, HELLO, CLUSTER and SENTINEL agree on the master and its replicas."""

import re
import unittest

from support import Raw, encode, nodes, wait_while_leading

FLAGS = ("--redis-cluster", "--redis-roles", "leader")


def masters_named_by(node):
    """The client port of the master according to each command."""
    info = dict(re.findall(r"(\w+):(.*)\r", node.ask("INFO", "replication").decode()))
    role = node.ask("ROLE")
    sentinel = node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return {node.client_port if info["role"] == "master" else int(info["master_port"]),
            node.client_port if role[0] == b"master" else role[2],
            node.ask("CLUSTER", "SLOTS")[0][2][1], sentinel and int(sentinel[1])}


def replicas_named_by(node):
    """The client ports of its replicas, according to INFO and to ROLE."""
    info = node.ask("INFO", "replication")
    ports = re.findall(rb"slave\d:ip=127.0.0.1,port=(\d+),state=online,offset=\d+,lag=", info)
    assert b"connected_slaves:%d\r" % len(ports) in info
    role = node.ask("ROLE")
    listed = role[2] if role[0] == b"master" else ()
    return [set(map(int, ports)), {int(port) for _, port, _ in listed}]


def hello_role(node):
    return nodes.resp.as_map(node.ask("HELLO", 2))["role"]


def agree_on(master, cluster):
    others = {node.client_port for node in cluster if node is not master}
    try:
        return all(masters_named_by(node) == {master.client_port}
                   and replicas_named_by(node) == [others if node is master else set()] * 2
                   and hello_role(node) == ("master" if node is master else "replica")
                   for node in cluster)
    except nodes.resp.NotApplied:
        return False


def agreed_leader(cluster):
    def find():
        leader = nodes.leader_of(cluster)
        return leader if agree_on(leader, cluster) else None
    return nodes.wait_until(find, "all replies name the leader and its replicas")


class Roles(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def leader_and_follower(self):
        """With one voter, a busy machine cannot move the leadership."""
        flags = (*FLAGS, "--max-voters", "1")
        leader = self.nodes.add("n1", *nodes.free_ports(2), flags=flags).start().wait_ok()
        follower = self.nodes.add("n2", *nodes.free_ports(2), [leader.peer], flags).start()
        self.assertIs(agreed_leader([leader, follower.wait_ok()]), leader)
        return leader, follower

    def test_by_default_every_node_is_a_master(self):
        for node in self.nodes.cluster(2, ("--redis-cluster",)):
            self.assertEqual((node.ask("ROLE")[::2], hello_role(node)), ([b"master", []], "master"))
            self.assertIn(b"role:master\r\nconnected_slaves:0\r\n", node.ask("INFO"))

    def test_the_roles_follow_a_failover(self):
        cluster = self.nodes.cluster(3, FLAGS)
        leader = agreed_leader(cluster)
        nodes.wait_until(lambda: all(node.status()["voters"] == 3 for node in cluster), "all vote")
        leader.kill()
        agreed_leader([node for node in cluster if node is not leader])

    def test_a_leader_without_a_client_port_has_one_substitute(self):
        cluster = self.nodes.cluster(2, FLAGS)
        hidden = self.nodes.add("hidden", 0, *nodes.free_ports(1), [cluster[0].peer], FLAGS).start()
        nodes.wait_until(lambda: cluster[0].status()["voters"] == 3, "it votes")
        wait_while_leading(hidden.name, cluster,
                           lambda: any(agree_on(node, cluster) for node in cluster), "both agree")

    def test_a_replica_takes_writes_scripts_and_pipelines(self):
        _, follower = self.leader_and_follower()
        self.assertIn(b"master_link_status:up",
                      follower.ask("EVAL", "return redis.call('info', 'replication')", 0))
        with Raw(follower.client_port) as raw:
            lines = ("GET a", "HELLO 3", "GET a", "MULTI", "SET b 1", "HELLO 3", "EXEC")
            raw.send(b"".join(encode(*line.split()) for line in lines))
            before, hello, after, *_, executed = [raw.reply() for _ in lines]
        self.assertEqual((before, hello[:4], after), (b"$-1\r\n", b"%8\r\n", b"_\r\n"))
        self.assertEqual(executed, b"*2\r\n+OK\r\n" + hello)

    def test_cluster_replicas_and_links(self):
        leader, follower = self.leader_and_follower()
        master, replica = (node.ask("CLUSTER", "MYID") for node in (leader, follower))
        for node, other in ((leader, replica), (follower, master)):
            for name in ("REPLICAS", "SLAVES"):
                line, = node.ask("CLUSTER", name, master)
                self.assertRegex(line, rb"^%b \S+ \S*slave %b .* connected$" % (replica, master))
            links = map(nodes.resp.as_map, node.ask("CLUSTER", "LINKS"))
            self.assertEqual([(link["direction"], link["node"].encode()) for link in links],
                             [("to", other), ("from", other)])
        with Raw(leader.client_port) as raw:
            self.assertEqual(raw.ask("CLUSTER", "REPLICAS", replica),
                             b"-ERR The specified node is not a master\r\n")
            self.assertEqual(raw.ask("CLUSTER", "REPLICAS", "x"), b"-ERR Unknown node x\r\n")


if __name__ == "__main__":
    unittest.main()
