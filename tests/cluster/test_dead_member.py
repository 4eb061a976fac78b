"""The leader removes a dead member after the default --evict-after. The test mostly waits."""

import time
import unittest

import nodes

EVICT_SECONDS = 300


class DeadMember(unittest.TestCase):
    def test_it_is_removed_after_five_minutes_and_can_join_again(self):
        with nodes.Nodes() as all_nodes:
            dead, *others = cluster = all_nodes.cluster(3)
            dead.ask("SET", "color", "green")
            died = time.monotonic()
            dead.kill()
            nodes.wait_until(lambda: all(len(node.members()) == 2 for node in others),
                             "it is removed", patience=EVICT_SECONDS + nodes.PATIENCE)
            # The time counts from its last heartbeat.
            self.assertGreater(time.monotonic() - died, EVICT_SECONDS - 2)
            self.assertEqual(others[0].ask("APPEND", "color", "ish"), 8)

            self.assertEqual(dead.start().wait_ok().ask("GET", "color"), b"greenish")
            nodes.wait_until(lambda: all(node.status().get("voters") == 3 for node in cluster),
                             "all three vote")


if __name__ == "__main__":
    unittest.main()
