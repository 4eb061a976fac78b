"""`ram shard balance`, with three shards on three machines."""

import collections
import concurrent.futures
import contextlib
import itertools
import re
import threading
import unittest

import nodes
import resp
import shards

MOVE = re.compile(r"^shard \w: moved the leader from \w1 \(127\.0\.0\.1\) to \w\d \(.*\)$", re.M)


class Machines(shards.Deployment):
    """The node NAME2 serves clients at 127.0.0.2, and so on."""

    avoiding = ()  # the numbers of the machines whose nodes have --avoid-leading

    def add(self, name, client_port, peer_port, join=(), flags=(), place=None):
        if int(name[1:]) in self.avoiding:
            flags = [*flags, "--avoid-leading"]
        return super().add(name, client_port, peer_port, join, flags,
                           nodes.At(client_host=f"127.0.0.{name[1:]}"))


class Balance(unittest.TestCase):
    def deploy(self, avoiding=()):
        self.deployment = self.enterContext(Machines())
        self.deployment.avoiding = avoiding
        self.deployment.start("a", "b", "c")
        self.lead_on_first_machine()

    def lead_on_first_machine(self):
        def leads(node):
            with contextlib.suppress(resp.NotApplied, resp.Unknown, resp.CommandError):
                node.ask("RAM.TRANSFER", node.name)
            return node.status().get("role") == "leader"
        for first, *_ in self.deployment.shards.values():
            nodes.wait_until(lambda: leads(first), f"{first.name} leads")

    def terms(self):
        return sum(nodes.leader_of(shard).status()["term"]
                   for shard in self.deployment.shards.values())

    def leaders(self):
        """How many each machine has."""
        counts = collections.Counter(nodes.leader_of(shard).name[1:]
                                     for shard in self.deployment.shards.values())
        return [counts[machine] for machine in "123"]

    def balance(self, moves, leaders):
        """Returns its output and its notes. It is repeated if other elections have interfered."""
        for _ in range(4):
            terms = self.terms()
            code, output, notes = self.deployment.run("balance")
            self.assertEqual(code, 0, output + notes)
            found = len(MOVE.findall(output)), self.leaders()
            if found == (moves, leaders) or self.terms() - terms <= found[0]:
                break
            self.lead_on_first_machine()
            if not moves:
                self.deployment.must("balance")
        self.assertEqual(found, (moves, leaders), output)
        return output, notes

    def balance_briefly(self):
        return self.deployment.run("balance", "--timeout", "1s")  # tidy: timing: it must give up

    def write(self, shard, stopping, acknowledged):
        tag = self.deployment.key_in(shard)
        for number in itertools.count():
            if stopping.wait(0.005):
                return
            with contextlib.suppress(resp.NotApplied, resp.Unknown):
                self.deployment[shard][0].ask("SADD", tag, number)
                acknowledged.append(b"%d" % number)

    def test_it_spreads_the_leaders_under_writes_and_then_moves_none(self):
        self.deploy()
        stopping, acknowledged = threading.Event(), {name: [] for name in "abc"}
        with concurrent.futures.ThreadPoolExecutor(3) as pool, contextlib.ExitStack() as stack:
            stack.callback(stopping.set)
            writers = [pool.submit(self.write, name, stopping, numbers)
                       for name, numbers in acknowledged.items()]
            nodes.wait_until(lambda: all(acknowledged.values()), "all shards take writes")
            self.balance(moves=2, leaders=[1, 1, 1])
            self.assertEqual(
                self.balance(moves=0, leaders=[1, 1, 1])[0],
                "the leaders are balanced: 1 on 127.0.0.1, 1 on 127.0.0.2, 1 on 127.0.0.3\n")
        for writer, (name, numbers) in zip(writers, acknowledged.items()):
            writer.result()
            stored = self.deployment[name][0].ask("SMEMBERS", self.deployment.key_in(name))
            self.assertLessEqual(set(numbers), set(stored))

        self.lead_on_first_machine()
        for shard in self.deployment.shards.values():
            shard[1].kill()
        for shard in self.deployment.shards.values():
            nodes.wait_until(lambda: any(member["state"] == "silent"
                                         for member in nodes.leader_of(shard).members()),
                             "the dead voter is noticed")
        code, output, error = self.balance_briefly()
        self.assertEqual(code, 1, output)
        self.assertRegex(error, r"voter \w2 cannot lead: it is silent")
        for shard in self.deployment.shards.values():
            shard[1].start()
        self.assertIn(" 1 on 127.0.0.2,", self.deployment.must("balance"))

    def test_it_spares_nodes_that_avoid_leading_and_fails_if_it_cannot_finish(self):
        self.deploy(avoiding=[2])
        self.assertIn("127.0.0.2 cannot lead", self.balance(moves=1, leaders=[2, 0, 1])[1])

        self.lead_on_first_machine()
        password = self.deployment.directory / "password"
        password.write_text("secret\n")
        for first, *_ in self.deployment.shards.values():
            first.ask("ACL", "SETUSER", "viewer", "on", ">secret", "+@all", "-ram.transfer")
        code, output, error = self.deployment.run("balance", "--user", "viewer",
                                                  "--password-file", password)
        self.assertEqual((code, output), (1, ""), error)
        self.assertIn("ram.transfer", error.lower())

        for node in self.deployment["c"]:
            node.kill()
        code, output, error = self.balance_briefly()
        self.assertEqual((code, output), (1, ""), error)
        self.assertIn("shard c", error)


if __name__ == "__main__":
    unittest.main()
