"""The programs of examples/, each as a cluster of three processes, also through kill -9."""

import ctypes
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from nodes import PATIENCE, free_ports, wait_until  # noqa: E402

EXAMPLES = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release")) / "examples"


def die_with_parent():
    pr_set_pdeathsig = 1
    ctypes.CDLL(None).prctl(pr_set_pdeathsig, signal.SIGKILL)


class Process:
    def __init__(self, test, example, address, peers):
        self.address = address
        self.file = tempfile.NamedTemporaryFile()
        self.child = subprocess.Popen([EXAMPLES / f"example_{example}", address, *peers],
                                      stdout=self.file, preexec_fn=die_with_parent)
        test.addCleanup(self.file.close)
        test.addCleanup(self.kill)

    def find(self, pattern):
        """The matches of `pattern` with whole lines of the output so far."""
        return re.findall(f"(?m)^{pattern}\n", pathlib.Path(self.file.name).read_text("utf-8"))

    def last(self, pattern):
        return (self.find(pattern) or [None])[-1]

    def kill(self):
        self.child.kill()
        self.child.wait()


class Examples(unittest.TestCase):
    def start(self, example):
        self.peers = [f"127.0.0.1:{port}" for port in free_ports(3)]
        return [Process(self, example, address, self.peers) for address in self.peers]

    def test_a_holder_that_is_killed_frees_the_lock_and_no_deposit_is_lost(self):
        everyone = self.start("lock")
        victim, *others = everyone

        def balances():
            return [int(each) for process in everyone for each in process.find(r"balance (\d+)")]

        wait_until(lambda: len(balances()) >= 2, "deposits")
        wait_until(lambda: (victim.last("(.*)") or "").startswith("locked"), "it holds the lock")
        victim.kill()
        before = len(balances())
        wait_until(lambda: len(balances()) >= before + 3, "deposits after the kill")
        for process in others:
            process.kill()
        deposits = sorted((int(token), int(balance)) for process in everyone for token, balance
                          in process.find(r"locked with token (\d+)\nbalance (\d+)"))
        self.assertEqual([balance for _, balance in deposits], sorted(set(balances())))

    def test_a_leader_that_is_paused_or_killed_is_replaced(self):
        everyone = self.start("leader")

        def elected(among):
            def agreed():
                named = {process.last("the leader is (.*)") for process in among}
                return next((process for process in among if named == {process.address}
                             and process.last("(leading|lost) .*") == "leading"), None)
            leader = wait_until(agreed, "all name the same leader")
            token = int(leader.last(r"leading with token (\d+)"))
            return leader, token, [process for process in everyone if process is not leader]

        paused, first_token, others = elected(everyone)
        losses = len(paused.find("lost the leadership"))
        paused.child.send_signal(signal.SIGSTOP)
        _, second_token, _ = elected(others)
        self.assertGreater(second_token, first_token)
        paused.child.send_signal(signal.SIGCONT)
        wait_until(lambda: len(paused.find("lost the leadership")) > losses, "it is told")

        killed, second_token, others = elected(everyone)
        killed.kill()
        _, third_token, _ = elected(others)
        self.assertGreater(third_token, second_token)

    def test_the_registry_follows_a_kill_and_a_restart(self):
        def all_list_each_other(processes):
            line = "".join(sorted(f" mail/{each.address}={each.child.pid}" for each in processes))
            wait_until(lambda: all(each.last("instances:(.*)") == line for each in processes), line)

        victim, *others = self.start("registry")
        all_list_each_other([victim, *others])
        victim.kill()
        all_list_each_other(others)
        restarted = Process(self, "registry", victim.address, self.peers)
        all_list_each_other([restarted, *others])
        restarted.child.send_signal(signal.SIGINT)
        self.assertEqual(restarted.child.wait(PATIENCE), 0)
        all_list_each_other(others)

    def test_processes_that_book_at_once_agree_on_the_seats(self):
        everyone = self.start("seats")
        self.assertEqual([process.child.wait(PATIENCE) for process in everyone], [0, 0, 0])
        seats = {tuple(process.find(r"(\w+ sits in .*)")) for process in everyone}
        self.assertEqual([len(lines) for lines in seats], [5])

    def test_no_step_of_a_rollout_is_lost(self):
        everyone = self.start("feature_flags")
        self.assertEqual([process.child.wait(PATIENCE) for process in everyone], [0, 0, 0])
        percents = [int(process.last(r"new-checkout is on for (\d+) .*")) for process in everyone]
        self.assertEqual(sorted(percents), [50, 100, 100])


if __name__ == "__main__":
    unittest.main()
