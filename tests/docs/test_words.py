"""Each part of the manual keeps to its budget of words, as `wc -w` counts them."""

import pathlib
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUDGETS = {
    "README.md": 900,
    "docs/concepts/*.md": 2_750,
    "docs/programming/*.md": 7_150,
    "docs/embedding/*.md": 6_600,
    "docs/operating/*.md": 9_900,
    "docs/reference/*.md": 11_500,  # without the command pages
}


class Words(unittest.TestCase):
    def test_each_part_keeps_to_its_budget(self):
        for pattern, budget in BUDGETS.items():
            with self.subTest(pattern):
                words = sum(len(page.read_text("utf-8").split()) for page in ROOT.glob(pattern))
                self.assertGreater(words, 0)
                self.assertLessEqual(words, budget)


if __name__ == "__main__":
    unittest.main()
