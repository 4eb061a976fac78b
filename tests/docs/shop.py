"""The application's user of docs/operating/deploy.md, as that page creates it."""

import pathlib
import re

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/deploy.md"
COMMANDS = [line.split() for line in
            re.findall(r"^> (ACL SETUSER shop .*)", PAGE.read_text("utf-8"), re.M)]
USER = "shop"
PASSWORD = next(word[1:] for word in COMMANDS[0] if word.startswith(">"))


def create(node):
    for words in COMMANDS:
        node.ask(*words)


def address_of(node):
    """With the login, as in a URL."""
    return f"{USER}:{PASSWORD}@127.0.0.1:{node.client_port}"
