"""bench/commands has a working case for every data command. Nothing is timed here."""

import contextlib
import pathlib
import sys
import unittest

from support import nodes

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import command_cases  # noqa: E402
from command_client import Client, Shape, WrongReply, check_hits, fill_requests  # noqa: E402


class Cases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        (cls.node,) = cls.enterClassContext(nodes.Nodes()).cluster(1)

    def run_case(self, case, kind):
        shape = Shape(keys=2, elements=10)
        with contextlib.ExitStack() as stack:
            client = Client(self.node.client_port, 1, 0, stack)
            client.in_order(fill_requests(kind, shape))
            for _ in range(2 if case.undo else 1):
                requests = client.prepare(case, shape, range(2))
                for reply in client.in_pipelines(requests, writes=False):
                    check_hits(case, [reply])
                client.undo(case, shape, range(2))
            self.assertEqual(client.in_order([b"PING\r\n"]), [b"+PONG\r\n"])

    def test_no_data_command_is_left_out(self):
        table = command_cases.command_table(self.node.ask("COMMAND"))
        self.assertEqual(command_cases.commands_without_a_case(table), set(),
                         "add a case to bench/command_cases.py")
        table.update({"new": table["get"], "xgroup|new": table["xgroup|create"]})
        self.assertEqual(command_cases.commands_without_a_case(table), {"new", "xgroup|new"})

    def test_every_case_finds_its_data(self):
        for case in command_cases.all_cases():
            with self.subTest(case.command):
                self.run_case(case, case.kind)

    def test_a_case_fails_on_the_wrong_data(self):
        (case,) = (each for each in command_cases.all_cases() if each.command == "GET {k}")
        self.assertRaisesRegex(WrongReply, "WRONGTYPE", self.run_case, case, "list")
        self.assertRaisesRegex(WrongReply, "no data", self.run_case, case, "table")


if __name__ == "__main__":
    unittest.main()
