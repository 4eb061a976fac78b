#!/usr/bin/env python3
"""Compares the work estimate of every operation with the instructions that it takes to apply."""

import unittest

import test_costs

# An estimate that is too low makes the nodes pause.
UNDER_MAX = 3
# One that is too high only makes records smaller. It has to assume the worst data, and it counts
# bytes, of which one instruction copies many.
OVER_MAX = 16
# These cost less here than they can: nobody subscribes, and elements differ in their first bytes.
CHEAP_HERE = ("publish", "list insert, long", "list remove, long")
# Each case is a record of its own, in a store that has yet to allocate its buffers.
RECORD_INSTRUCTIONS = 10_000


class Estimates(unittest.TestCase):
    def test_every_estimate_is_close_to_the_instruction_count(self):
        costs = test_costs.counted(str(test_costs.BUILD / "tests" / "cost" / "ram-estimate-costs"))
        self.assertTrue(costs)
        for name, instructions in sorted(costs.items()):
            path, estimate = name.split(" = ")
            print(f"{instructions:9} instructions, estimated {estimate:>9}: {path}")
            with self.subTest(path):
                self.assertLess(instructions, UNDER_MAX * int(estimate) + RECORD_INSTRUCTIONS)
                if not path.startswith(CHEAP_HERE):
                    self.assertLess(int(estimate), OVER_MAX * (instructions + RECORD_INSTRUCTIONS))


if __name__ == "__main__":
    unittest.main()
