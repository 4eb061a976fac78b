"""The transcripts of docs/programming get the replies that they show, and the first example of
clients.md connects with TLS as the user of deploy.md.

A transcript is a `text` block of `> COMMAND` lines, each followed by its reply as redis-cli prints
it. All transcripts of a page share one connection to a new node.
"""

import contextlib
import io
import pathlib
import re
import shlex
import sys
import unittest

import marks
import shop

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import nodes  # noqa: E402  (found through the line above)
from test_security import Authority  # noqa: E402

PAGES = marks.ROOT / "docs/programming"
# Watch positions, stream ids and revisions differ in each run.
OPAQUE = re.compile(r"\d+@[0-9a-f]+|\d{13}-\d+|\b\d{14}\b")


def exchanges(page):
    """Each command of the page's transcripts, with its reply."""
    blocks = re.findall(r"^```text\n(> .*?)^```$", page.read_text("utf-8"), re.M | re.S)
    return re.findall(r"^> (.*)\n((?:[^>].*\n)*)", "".join(blocks), re.M)


def lines_of(reply):
    """The reply as redis-cli prints it. The client returns a status as it does a string."""
    if reply is None:
        return ["(nil)"]
    if isinstance(reply, int):
        return [f"(integer) {reply}"]
    if isinstance(reply, bytes):
        return ["OK" if reply == b"OK" else f'"{reply.decode()}"']
    return [("   " if row else f"{number}) ") + line for number, item in enumerate(reply, 1)
            for row, line in enumerate(lines_of(item))] or ["(empty array)"]


class Transcripts(unittest.TestCase):
    def play(self, page):
        actual = {}  # by the opaque value that the page shows

        def translated(text):
            return OPAQUE.sub(lambda found: actual.get(found[0], found[0]), text)

        with nodes.Nodes() as all_nodes, all_nodes.cluster(1)[0].connect() as client:
            for command, shown in exchanges(page):
                reply = client.call(*shlex.split(translated(command)))
                printed = "".join(f"{line}\n" for line in lines_of(reply))
                actual = dict(zip(OPAQUE.findall(shown), OPAQUE.findall(printed))) | actual
                self.assertEqual(printed, translated(shown), command)

    def test_each_command_gets_the_reply_that_the_page_shows(self):
        pages = [page for page in sorted(PAGES.glob("*.md")) if exchanges(page)]
        self.assertGreaterEqual(len(pages), 5)
        for page in pages:
            with self.subTest(page.name):
                self.play(page)

    def test_the_first_client_connects_with_tls_and_a_password(self):
        all_nodes = self.enterContext(nodes.Nodes())
        authority = Authority(all_nodes.directory)
        plain, peer, tls = nodes.free_ports(3)
        node = all_nodes.add("n1", plain, peer)
        node.told(*authority.issue("n1"), "--tls-listen", f"127.0.0.1:{tls}",
                  "--advertise-client", f"127.0.0.1:{tls}")
        node.start().wait_ok()
        shop.create(node)

        example = marks.fenced(PAGES / "clients.md", "import Sentinel")
        example = re.sub(r'"10\.0\.0\.\d", 6379', f'"127.0.0.1", {tls}', example)
        names = {}
        with contextlib.redirect_stdout(io.StringIO()) as output:
            exec(example.replace("/etc/ram/ca.pem", authority.path), names)
        self.assertEqual(output.getvalue().strip(), example.rpartition("# ")[2].strip())

        # The user may also run MULTI and EXEC.
        transaction = names["client"].pipeline(transaction=True)
        self.assertEqual(transaction.incr("shop:orders").get("shop:orders").execute(), [1, b"1"])
        # And follow the advice for an outage.
        self.assertEqual(names["client"].execute_command("RAM.READS", "stale"), b"OK")


if __name__ == "__main__":
    unittest.main()
