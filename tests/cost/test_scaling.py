#!/usr/bin/env python3
"""Checks that commands take no more instructions among ten times as many scripts, users, clients
or patterns."""

import unittest

import test_costs

# A scan of what exists makes the cost grow several times.
GROWTH_MAX = 1.25


class Scaling(unittest.TestCase):
    def test_the_cost_of_a_command_does_not_grow_with_the_count(self):
        costs = test_costs.counted(str(test_costs.BUILD / "tests" / "cost" / "ram-scaling-costs"))
        for path in ("SCRIPT LOAD", "EVAL after NOSCRIPT", "ACL SETUSER", "INFO clients",
                     "CLIENT KILL ID 99999", "PUBSUB NUMPAT"):
            with self.subTest(path):
                few, many = costs[f"{path} 1x"], costs[f"{path} 10x"]
                print(f"{few:9} among 1x, {many:9} among 10x: {path}")
                self.assertLess(many, few * GROWTH_MAX)


if __name__ == "__main__":
    unittest.main()
