"""Lists what the headers of include/ram declare for programs.

It reads clang-formatted declarations, and is no C++ parser. It leaves out private members, deleted
functions, the namespace `detail`, and the headers whose names start with that word.
"""

import dataclasses
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOISE = re.compile(r"""//[^\n]*|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'|\[\[.*?\]\]"""
                   r"|^#[^\n]*|\bRAM_EXPORT\b", re.M)
ACCESS = re.compile(r"\s*(public|protected|private):")


@dataclasses.dataclass
class Name:
    header: str
    scope: str  # "Table" or "Node::Call"; empty in the namespace
    name: str
    kind: str  # type, alias, function, constructor, variable or enumerator
    text: str  # the declaration, without its body
    is_template: bool  # itself, or its class

    def __str__(self):
        return f"{self.scope}::{self.name}" if self.scope else self.name


def closing(text, at):
    """The position after the bracket that closes the one at `at`."""
    pair = text[at] + {"(": ")", "{": "}", "<": ">"}[text[at]]
    depth = 0
    for end in range(at, len(text)):
        depth += (text[end] == pair[0]) - (text[end] == pair[1])
        if depth == 0:
            return end + 1
    raise ValueError(f"not closed: {text[at:at + 80]}")


def statements(text):
    """Each statement as the text before its braces or semicolon, and the text in the braces."""
    start = at = 0
    while at < len(text):
        if text[at] == "(":
            at = closing(text, at)
        elif text[at] in "{;":
            end = closing(text, at) if text[at] == "{" else at + 1
            yield " ".join(text[start:at].split()), text[at + 1:end - 1]
            start = at = end
        else:
            at += 1


def without_angles(head):
    head = re.sub(r"\boperator(->|<<)", "operator", head)
    while "<" in head:
        at = head.index("<")
        head = head[:at] + head[closing(head, at):]
    return head


def declared(header, text, scope="", is_public=True, in_template=False):
    for head, body in statements(text):
        while access := ACCESS.match(head):
            is_public, head = access[1] == "public", head[access.end():].strip()
        # After the braces of an initial value, the rest of its expression can follow.
        if not is_public or re.match(r"$|[^\w~]|friend |static_assert|.*= delete$", head):
            continue
        if head.startswith("namespace "):
            if head == "namespace ram":
                yield from declared(header, body)
            continue
        is_template = in_template or head.startswith("template") or "auto" in head.split()
        plain = re.sub(r"^template (requires \S+ )?", "", " ".join(without_angles(head).split()))

        def named(name, kind, within=scope):
            return Name(header, within, name, kind, head, is_template)

        if found := re.match(r"(class|struct|enum class) (\w+)", plain):
            if not body:
                continue
            yield named(found[2], "type")
            inner = str(named(found[2], "type"))
            if found[1] == "enum class":
                yield from (named(each, "enumerator", inner) for each in re.findall(r"k\w+", body))
            else:
                yield from declared(header, body, inner, found[1] == "struct", is_template)
        elif found := re.match(r"using (\w+) =", plain):
            yield named(found[1], "alias")
        elif found := re.search(r"\boperator( [\w:]+|[^\w(]+)(?=\()", head):
            yield named(found[0], "function")
        elif found := re.match(r"[^=(]*?(~?\w+)\(", plain):
            is_special = found[1].lstrip("~") == scope.rpartition("::")[2]
            yield named(found[1], "constructor" if is_special else "function")
        else:
            yield named(re.match(r"[^=]*?(\w+) ?(=|$)", plain)[1], "variable")


def public_names():
    return [name for header in sorted(ROOT.glob("include/ram/*.h"))
            if not header.name.startswith("detail")
            for name in declared(header.name, NOISE.sub("", header.read_text("utf-8")))]
