"""Who has a vote: a newcomer replaces a dead voter, and a non-voting node never gets one."""

import signal
import unittest

import nodes

GIB = 1 << 30


def join(all_nodes, cluster, name, *flags):
    client_port, peer_port = nodes.free_ports(2)
    peers = [node.peer for node in cluster]
    return all_nodes.add(name, client_port, peer_port, peers, flags).start().wait_ok()


def voters_at(node):
    return {member["name"] for member in node.members() if member["role"] == "voter"}


class Votes(unittest.TestCase):
    def test_a_newcomer_takes_over_the_vote_of_a_dead_node(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3)
            first = nodes.leader_of(cluster)
            second, third = [node for node in cluster if node is not first]
            first.kill()
            newcomer = join(all_nodes, cluster, "n4")
            alive = {second.name, third.name, newcomer.name}
            nodes.wait_until(lambda: voters_at(third) == alive == voters_at(newcomer),
                             "the vote has moved")
            self.assertEqual(len(third.members()), 4)
            nodes.wait_until(lambda: third.status()["health"] == "ok", "the health is ok")
            second.kill()
            nodes.wait_until(lambda: third.status()["health"] == "degraded", "it is degraded")
            nodes.leader_of([third, newcomer])
            self.assertEqual(newcomer.ask("INCR", "count"), 1)

    def test_a_voter_can_leave_right_after_two_of_five_have_died(self):
        with nodes.Nodes() as all_nodes:
            stays, _, leaves, *dead = all_nodes.cluster(5)
            for node in dead:
                node.kill()
            self.assertEqual(leaves.kill(signal.SIGTERM), 0)
            leaves.start().wait_ok()
            nodes.wait_until(lambda: voters_at(stays) == {"n1", "n2", "n3"}, "the living vote")

    def test_non_voting_nodes_cost_neither_the_quorum_nor_memory(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, ("--max-memory", "8GiB"))
            guests = [join(all_nodes, cluster, "guest1", "--non-voting")]
            for node in cluster + guests:
                self.assertEqual(node.status()["memory_bytes_max"], 8 * GIB)
            guests += [join(all_nodes, cluster, "guest2", "--non-voting", "--max-memory", "4GiB")]
            leader = nodes.leader_of(cluster)
            self.assertEqual(leader.status()["memory_bytes_max"], 4 * GIB)
            self.assertEqual(guests[0].ask("INCR", "count"), 1)
            code, _, error = nodes.run("transfer", "--to", "guest1",
                                       f"127.0.0.1:{leader.client_port}")
            self.assertNotEqual(code, 0)
            self.assertIn("guest1 is non-voting", error)
            self.assertEqual(voters_at(leader), {"n1", "n2", "n3"})
            for node in [*guests, next(node for node in cluster if node is not leader)]:
                node.kill()
            self.assertEqual(leader.ask("INCR", "count"), 2)

    def test_the_last_voter_warns_when_it_leaves_non_voting_nodes_behind(self):
        with nodes.Nodes() as all_nodes:
            (voter,) = all_nodes.cluster(1)
            guest = join(all_nodes, [voter], "guest", "--non-voting")
            self.assertEqual(guest.ask("INCR", "count"), 1)
            self.assertEqual(voter.kill(signal.SIGTERM), 0)
            self.assertIn("only non-voting nodes remain", voter.log())
            nodes.wait_until(lambda: nodes.run("recover", "--others-are-dead",
                                               f"127.0.0.1:{guest.client_port}")[0] == 0,
                             "the advice works")
            self.assertEqual(guest.wait_ok().ask("INCR", "count"), 2)

    def test_a_joining_node_warns_only_of_cluster_options_that_it_has_set(self):
        with nodes.Nodes() as all_nodes:
            # tidy: timing: the subject is which node's value of this option holds
            (first,) = all_nodes.cluster(1, ("--failover-after", "300ms", "--max-voters", "3"))
            plain, stubborn = (
                all_nodes.add(name, *nodes.free_ports(2), [first.peer], flags).start().wait_ok()
                # tidy: timing: the value that is ignored
                for name, flags in (("plain", ()), ("stubborn", ("--failover-after", "3s"))))
            nodes.wait_until(lambda: "using the cluster's --failover-after, --max-voters instead"
                             in plain.log(), "it names what it adopts")
            self.assertNotIn("bootstrapped with", plain.log())
            nodes.wait_until(lambda: "ignoring --failover-after: the cluster was bootstrapped with"
                             in stubborn.log(), "it warns")

    def test_a_non_voting_node_needs_a_cluster_to_join(self):
        code, _, error = nodes.run("serve", "--non-voting", "--listen", "127.0.0.1:0",
                                   "--cluster-listen", "127.0.0.1:0")
        self.assertEqual(code, 2)
        self.assertIn("cannot bootstrap a cluster", error)


if __name__ == "__main__":
    unittest.main()
