"""The requests with which scripts/lay_out.py profiles the server succeed, and have their effects.
The build ignores error replies, so a request with a typing mistake would silently train nothing."""

import pathlib
import sys
import unittest
from unittest import mock

import nodes

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

import lay_out  # noqa: E402


class Training(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(3)
        self.ports = [node.client_port for node in self.cluster]
        self.errors = []
        self.enterContext(mock.patch.object(lay_out.Client, "on_error", self.errors.append))
        self.deadline = lay_out.Deadline(1000)

    def test_every_request_succeeds(self):
        crowd_rounds = len(lay_out.CROWD_REQUESTS)  # so each client sends each request
        self.enterContext(mock.patch.multiple(lay_out, CROWD_ROUNDS=crowd_rounds,
                                              CROWD_SECONDS_MAX=100))

        def scenario(leader, *_):
            self.errors.clear()
            leader.ask("FLUSHALL")
            for number in range(6):
                self.assertTrue(lay_out.play_round(self.ports[number // 2], number, self.deadline))
            self.assertEqual(self.errors, [])
            # Each job was added, taken and removed.
            self.assertEqual(leader.ask("XLEN", "job:events"), 6)
            self.assertEqual(leader.ask("EXISTS", "job:waiting", "job:active", "job:6"), 0)
            for key in ("record:1", "record:2", "record:3"):
                self.assertEqual(leader.ask("HLEN", key), 10)
            self.assertEqual(lay_out.play_crowd(self.ports, self.deadline), crowd_rounds)
            self.assertEqual(self.errors, [])
        nodes.without_election(self.cluster, scenario, or_stall=True)

    def test_an_error_is_seen_also_inside_a_transaction(self):
        def scenario(*_):
            self.errors.clear()
            with mock.patch.object(lay_out, "REQUESTS", ["MULTI; LPOP ready; EXEC", "PING"]):
                self.assertTrue(lay_out.play_round(self.ports[0], 0, self.deadline))
            self.assertEqual([error.split()[0] for error in self.errors], [b"-WRONGTYPE"])
        nodes.without_election(self.cluster, scenario, or_stall=True)

    def test_a_dead_node_only_ends_the_crowd(self):
        self.cluster[0].kill()
        self.assertEqual(lay_out.play_crowd(self.ports, self.deadline), 0)


if __name__ == "__main__":
    unittest.main()
