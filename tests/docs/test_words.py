"""The README, each release in the changelog, and all Markdown keep to their budgets of words, as
`wc -w` counts them."""

import pathlib
import unittest

from test_links import pages

ROOT = pathlib.Path(__file__).resolve().parents[2]
README = 900
RELEASE = 500
ALL_MARKDOWN = 115_000


def words_in(files):
    return sum(len(file.read_text("utf-8").split()) for file in files)


class Words(unittest.TestCase):
    def test_the_readme_keeps_to_its_budget(self):
        self.assertLessEqual(words_in([ROOT / "README.md"]), README)

    def test_each_release_in_the_changelog_keeps_to_its_budget(self):
        _, *releases = (ROOT / "CHANGELOG.md").read_text("utf-8").split("\n## ")
        self.assertTrue(releases)
        for release in releases:
            with self.subTest(release.split()[0]):
                self.assertLessEqual(len(release.split()), RELEASE)

    def test_all_markdown_together_keeps_to_its_budget(self):
        self.assertLessEqual(words_in(pages(ROOT)), ALL_MARKDOWN)


if __name__ == "__main__":
    unittest.main()
