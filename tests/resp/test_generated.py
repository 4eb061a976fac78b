"""Generated command sequences on three nodes of ram and on Redis 7.0, Redis 8 or Valkey 9: every
reply and every keyspace event must agree, alone, pipelined, in MULTI and in scripts, in RESP2 and
RESP3. differences.py lists the exceptions.

There is a test for each module in generated/families, and one for all together. RAM_SEED is the
first seed, and RAM_SEEDS the number of seeds for each test.
"""

import contextlib
import os
import unittest

import differences
from generated.draw import SIZES
from generated.sequences import FAMILIES, Sequence
from generated.servers import Server, Servers
from support import nodes

FIRST_SEED = int(os.environ.get("RAM_SEED", "0"))
SEEDS = int(os.environ.get("RAM_SEEDS", len(SIZES)))
BATCHES = 60


class Generated(unittest.TestCase):
    peer = differences.REDIS_7

    @classmethod
    def setUpClass(cls):
        cls.redis_port = differences.start_peer(cls).port
        cls.processes = cls.enterClassContext(nodes.Nodes())
        cls.cluster = cls.processes.cluster(3)

    @classmethod
    def families(cls):
        """Those that can be compared with this peer."""
        return [name for name, family in FAMILIES.items()
                if cls.peer in getattr(family, "PEERS", (cls.peer,))]

    def check(self, families):
        stack = self.enterContext(contextlib.ExitStack())
        servers = Servers(Server(stack, [node.client_port for node in self.cluster]),
                          Server(stack, [self.redis_port] * 3), self.peer)
        for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
            replay = f"RAM_SEED={seed} RAM_SEEDS=1 {__file__} {self.id().partition('.')[2]}"
            batches = Sequence(seed, families, self.peer).batches(BATCHES)
            # Writes take another path while keyspace notifications are off.
            with_events = seed % 5 != 2
            try:
                if found := servers.difference(batches, with_events):
                    count, text = found
                    self.fail(f"{replay}\n{servers.shortest(batches[:count], with_events, text)}")
            except (OSError, EOFError) as error:
                self.processes.print_logs()
                raise AssertionError(replay) from error
            digests = nodes.wait_equal_digests(self.cluster)
            self.assertEqual(digests, digests[:1] * 3, replay)

    def test_all_families(self):
        self.check(self.families())


class Redis8(Generated):
    peer = differences.REDIS_8


class Valkey9(Generated):
    peer = differences.VALKEY_9


for tests in (Generated, Redis8, Valkey9):
    for name in tests.families():
        setattr(tests, f"test_{name}", lambda self, family=name: self.check([family]))

if __name__ == "__main__":
    unittest.main(verbosity=2)
