"""Real BullMQ removes a large backlog on three nodes with default options, while a producer runs.

RAM_JOBS is the size of the backlog.
"""

import os
import subprocess
import unittest

import libraries  # also puts tests/cluster on the path

import nodes

JOBS = os.environ.get("RAM_JOBS", "100000")


class Cleanup(unittest.TestCase):
    def test_remove_on_complete_clean_and_drain(self):
        def clean_up(leader, *followers):
            leader.ask("FLUSHALL")
            term = leader.status()["term"]
            ports = [str(node.client_port) for node in followers]
            subprocess.run(["node", libraries.APPS / "bullmq_cleanup.cjs", JOBS, *ports],
                           check=True, timeout=1200)
            self.assertEqual(leader.status()["term"], term)
        with nodes.Nodes() as started:
            nodes.without_election(started.cluster(3), clean_up, confirm=True)


if __name__ == "__main__":
    os.environ.update(libraries.BULLMQ.prepare())
    unittest.main(verbosity=2)
