"""Every relative link in a Markdown file leads to a file that exists, and to a heading in it. Every
page of the manual is in its index."""

import collections
import os
import pathlib
import re
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_OURS = {"build", "third_party", "node_modules"}


def pages(root):
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if name not in NOT_OURS and name[0] != "."]
        yield from (pathlib.Path(folder, name) for name in files if name.endswith(".md"))


def prose(page):
    """The page without its fenced blocks."""
    return re.sub(r"^ *```.*?^ *```$", "", page.read_text("utf-8"), flags=re.M | re.S)


def anchors(page):
    """The anchors that GitHub makes of the page's headings."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ (.*)$", prose(page), re.M):
        anchor = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def links(page):
    """Each relative link of the page: as written, the file that it names, and its anchor."""
    for link in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", prose(page))):
        if not re.match(r"[a-z]+:", link):
            path, _, anchor = link.partition("#")
            yield link, (page.parent / path if path else page).resolve(), anchor


def broken_links(root):
    return [f"{page.relative_to(root)}: {link}" for page in sorted(pages(root))
            for link, target, anchor in links(page)
            if not target.exists()
            or (anchor and target.suffix == ".md" and anchor not in anchors(target))]


class Links(unittest.TestCase):
    maxDiff = None

    def test_no_link_is_broken(self):
        self.assertEqual(broken_links(ROOT), [])

    def test_the_index_lists_every_page(self):
        index = ROOT / "docs/README.md"
        listed = {target for _, target, _ in links(index)} | {index}
        self.assertEqual([str(page.relative_to(ROOT)) for page in pages(ROOT / "docs")
                          if page not in listed and page.parent not in listed], [])

    def test_a_missing_file_and_a_missing_heading_are_found(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "a.md").write_text(
            "# Use `RAM.OWN`, now\n```sh\n# comment\n[code](none)\n```\n"
            "[good](#use-ramown-now) [web](https://example.org) [two\nlines](none) [b](#comment)\n",
            "utf-8")
        self.assertEqual(broken_links(root), ["a.md: none", "a.md: #comment"])


if __name__ == "__main__":
    unittest.main()
