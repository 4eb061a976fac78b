"""Every relative link in a Markdown file leads to a file that exists, and to a heading in it. Every
page of the manual is in its index. Every page that a message, a help text or an alert names
exists too."""

import collections
import os
import pathlib
import re
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_OURS = {"build", "third_party", "node_modules"}
SHIPPED = ("src", "include", "beam/src", "beam/lib", "beam/c_src", "monitoring", "deploy",
           "packaging", "examples", "cmake")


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


def leads_somewhere(target, anchor):
    return target.exists() and (not anchor or target.suffix != ".md" or anchor in anchors(target))


def broken_links(root):
    return [f"{page.relative_to(root)}: {link}" for page in sorted(pages(root))
            for link, target, anchor in links(page) if not leads_somewhere(target, anchor)]


def broken_citations(root):
    """The broken paths of pages in sources, alerts and packaging."""
    return [f"{file.relative_to(root)}: {found[0]}"
            for folder in SHIPPED for file in sorted((root / folder).rglob("*")) if file.is_file()
            for found in re.finditer(r"\b(docs/[\w/-]+\.md)(?:#([\w-]+))?",
                                     file.read_text("utf-8", errors="replace"))
            if not leads_somewhere(root / found[1], found[2])]


class Links(unittest.TestCase):
    maxDiff = None

    def test_no_link_is_broken(self):
        self.assertEqual(broken_links(ROOT), [])

    def test_messages_help_texts_and_alerts_name_pages_that_exist(self):
        self.assertEqual(broken_citations(ROOT), [])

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

    def test_a_missing_heading_in_a_message_is_found(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("docs", "src"):
            (root / folder).mkdir()
        page = pathlib.PurePath("docs", "a.md")
        (root / page).write_text("# Here\n", "utf-8")
        (root / "src/a.cc").write_text(f'"see {page}#here, {page}#gone."', "utf-8")
        self.assertEqual(broken_citations(root), [f"src/a.cc: {page}#gone"])


if __name__ == "__main__":
    unittest.main()
