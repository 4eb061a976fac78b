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
# backup.md and the rules on this page have the closing paragraphs of these subcommands.
WITHOUT_EPILOGUE = ("ram dump", "ram load")
# A subcommand that a page of docs/operating explains gets only its usage, and a link to that page.
EXPLAINED = {
    "ram leave": "maintain.md#add-or-remove-a-node",
    "ram evict": "maintain.md#replace-a-node",
    "ram transfer": "maintain.md#add-or-remove-a-node",
    "ram raise": "maintain.md#upgrade",
    "ram recover": "recover.md#loss-of-quorum",
    "ram shard init": "shards.md#set-up",
    "ram shard split": "shards.md#split-a-shard",
    "ram shard status": "shards.md",
    "ram shard slots": "shards.md#split-a-shard",
    "ram shard each": "shards.md#users-functions-and-settings",
    "ram shard sync": "shards.md#users-functions-and-settings",
    "ram shard repair": "shards.md#repair-a-shard-in-doubt",
    "ram shard restore": "shards.md#back-up-and-restore",
}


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


def head_and_description(entry):
    """The head has no constraints."""
    head = re.match(r"  \S+( \S+)*(?=\n {30}\S)|.{30}", entry)[0]
    return CONSTRAINT.sub("", head).rstrip(), entry[len(head):].strip()


def shortened(entry, described):
    """The entry without constraints, and without a description that is in `described`."""
    head, description = head_and_description(entry)
    key = (head.split()[0], description)
    if key in described:
        return "" if key[0] == "address" else head + "\n"
    described.add(key)
    return (head.ljust(30) if len(head) < 30 else head + "\n" + " " * 30) + description + "\n"


def block(text):
    return f"```plaintext\n{text.strip(chr(10))}\n```\n"


def row(text, page):
    usage = re.search(r"^Usage: (.*)", text, re.M)[1].replace(" [OPTIONS]", "")
    options = ", ".join(f"`{head_and_description(entry)[0].strip()}`"
                        for entry in ENTRY.findall(section(text, "Options")))
    return f"| `{usage}` | {options} | [{text.splitlines()[0]}](../operating/{page}) |\n"


def generate():
    """Examples are left out, and what several subcommands share is explained once."""
    texts = dict(helps())
    options = [ENTRY.findall(section(text, "Options")) for text in texts.values()]
    shared = [entry for entry in options[0] if all(entry in each for each in options)]
    described = set()
    rows = ["| usage | options | purpose |\n|---|---|---|\n"]
    parts = ["## Options of all subcommands\n",
             block("".join(shortened(entry, described) for entry in shared))]
    for name, text in texts.items():
        for entry in shared:
            text = text.replace(entry, "")
        if name in EXPLAINED:
            rows.append(row(text, EXPLAINED[name]))
            continue
        text = re.sub(r"^Examples:\n(?: .*\n)*|^(Options|Positionals):\n", "", text, flags=re.M)
        text = text.replace(" [OPTIONS]", "")
        text = ENTRY.sub(lambda entry: shortened(entry[0], described), text)
        paragraphs = [each.strip("\n") for each in text.split("\n\n")]
        if name in WITHOUT_EPILOGUE:
            paragraphs[1:] = [each for each in paragraphs[1:] if each.startswith(" ")]
        parts += [f"## {name}\n", block("\n\n".join(filter(None, paragraphs)))]
    parts += ["## Members and shards\n", "".join(rows)]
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
