"""Addresses as people write them: each in its own way, and some that nobody can dial."""

import unittest

import nodes


class Addresses(unittest.TestCase):
    def test_founders_may_write_one_address_in_different_ways(self):
        ports = nodes.free_ports(4)
        clients, peers = ports[:2], ports[2:]
        lists = ([f"LOCALHOST:{peers[0]}", f"localhost:{peers[1]}"],
                 [f"localhost:{peers[0]}", f"LocalHost:{peers[1]}"])
        with nodes.Nodes() as all_nodes:
            cluster = [all_nodes.add(f"n{i}", clients[i], peers[i], lists[i],
                                     place=nodes.At(peer_host=host)).start()
                       for i, host in enumerate(("localhost", "LOCALHOST"))]
            for node in cluster:
                self.assertEqual(len(node.wait_ok().members()), 2)

    def test_others_are_told_a_client_address_that_can_be_dialled(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(2, ("--insecure",), nodes.At(client_host="0.0.0.0"))
            told = {member["client"] for member in cluster[0].members()}
            self.assertEqual(told, {f"127.0.0.1:{node.client_port}" for node in cluster})


if __name__ == "__main__":
    unittest.main()
