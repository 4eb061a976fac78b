"""docs/reference/command-line.md has what `ram --help` says. With --write, this renews the page."""

import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/cluster"))

import nodes  # noqa: E402  (found through the line above)

PAGE = ROOT / "docs/reference/command-line.md"
GENERATED = re.compile(r"(?<=Do not edit\. -->\n).*(?=<!-- End of the generated part)", re.S)
# An option or a positional argument, with the lines that continue it.
ENTRY = re.compile(r"^  \S.*\n(?: {4}.*\n)*", re.M)
# The parser's notes on an entry. Wrong usage prints them.
CONSTRAINT = re.compile(r" REQUIRED| (Needs|Excludes):( --\S+)+|:U?INT in \[.*?\]")
LEFT_OUT = ("serve", "bench", "version")


def help_of(words):
    code, text, error = nodes.run(*words, "--help")
    assert code == 0, error
    return text


def section(text, title):
    found = re.search(rf"^{title}:\n((?: .*\n)*)", text, re.M)
    return found[1] if found else ""


def helps(words=()):
    """Each subcommand that has none of its own, with its help."""
    text = help_of(words)
    names = re.findall(r"^  (\S+)", section(text, "Subcommands"), re.M)
    if not names:
        yield " ".join(("ram", *words)), text
    for name in names:
        if name not in LEFT_OUT:
            yield from helps((*words, name))


def shortened(entry, described):
    """The entry without constraints, and without a description that is in `described`."""
    head = re.match(r"  \S+( \S+)*(?=\n {30}\S)|.{30}", entry)[0]
    description = entry[len(head):].strip()
    head = CONSTRAINT.sub("", head).rstrip()
    key = (head.split()[0], description)
    if key in described:
        return "" if key[0] == "address" else head + "\n"
    described.add(key)
    return (head.ljust(30) if len(head) < 30 else head + "\n" + " " * 30) + description + "\n"


def block(text):
    return f"```plaintext\n{text.strip(chr(10))}\n```\n"


def generate():
    """Examples are left out, and what several subcommands share is explained once."""
    texts = dict(helps())
    options = [ENTRY.findall(section(text, "Options")) for text in texts.values()]
    shared = [entry for entry in options[0] if all(entry in each for each in options)]
    footers, described = set(), set()
    parts = ["## Options of all subcommands\n",
             block("".join(shortened(entry, described) for entry in shared))]
    for name, text in texts.items():
        for entry in shared:
            text = text.replace(entry, "")
        text = re.sub(r"^Examples:\n(?: .*\n)*|^(Options|Positionals):\n", "", text, flags=re.M)
        text = text.replace(" [OPTIONS]", "")
        text = ENTRY.sub(lambda entry: shortened(entry[0], described), text)
        # Nested subcommands repeat their parent's closing text.
        paragraphs = [each.strip("\n") for each in text.split("\n\n")]
        kept = [each for each in paragraphs if each and each not in footers]
        footers.update(each for each in kept if not each.startswith(" "))
        parts += [f"## {name}\n", block("\n\n".join(kept))]
    return "\n" + "\n".join(parts) + "\n"


class CommandLine(unittest.TestCase):
    def test_the_page_is_fresh(self):
        self.assertEqual(GENERATED.search(PAGE.read_text("utf-8"))[0], generate(),
                         "renew it: test_command_line.py --write")


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(GENERATED.sub(lambda _: generate(), PAGE.read_text("utf-8")), "utf-8")
    else:
        unittest.main()
