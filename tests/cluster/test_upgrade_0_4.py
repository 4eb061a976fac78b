"""Clusters of version 0.4.0 are upgraded under load."""

import unittest

import upgrade_steps


class Release(unittest.TestCase):
    RELEASE = "0.4.0"
    OLD_LEVEL = 3


class MemoryOnly(upgrade_steps.MemoryOnly, Release):
    pass


class Durable(upgrade_steps.Durable, Release):
    pass


class DeadOldNode(upgrade_steps.DeadOldNode, Release):
    pass


class Sharded(upgrade_steps.Sharded, Release):
    pass


if __name__ == "__main__":
    unittest.main(verbosity=2)
