"""Each part of the manual keeps to its budget of words, as `wc -w` counts them."""

import pathlib
import unittest

from test_links import pages

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUDGETS = {
    "README.md": 900,
    "docs/concepts/*.md": 2_750,
    "docs/programming/*.md": 7_150,
    "docs/embedding/*.md": 6_600,
    "docs/operating/*.md": 9_900,
    "docs/reference/*.md": 8_250,  # without the command pages
    "bench/*.md": 2_200,
}
ALL_MARKDOWN = 110_000


def words_in(files):
    return sum(len(file.read_text("utf-8").split()) for file in files)


class Words(unittest.TestCase):
    def test_each_part_keeps_to_its_budget(self):
        for pattern, budget in BUDGETS.items():
            with self.subTest(pattern):
                words = words_in(ROOT.glob(pattern))
                self.assertGreater(words, 0)
                self.assertLessEqual(words, budget)

    def test_all_markdown_together_keeps_to_its_budget(self):
        self.assertLessEqual(words_in(pages(ROOT)), ALL_MARKDOWN)


if __name__ == "__main__":
    unittest.main()
