"""The build of `./run --preview`: it says what it is, refuses what it is too slow for, and serves
the quick start and the tutorial. `./test --only preview` builds it, and runs this."""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PREVIEW = ROOT / "build/preview"
OPTIMISED = os.environ.get("RAM_OPTIMISED_BINARY", ROOT / "build/release/ram")
os.environ["RAM_BINARY"] = str(PREVIEW / "ram")
sys.path += [str(ROOT / "tests" / folder) for folder in ("cluster", "http")]

import browser  # noqa: E402
import marks  # noqa: E402
import nodes  # noqa: E402
import sandbox  # noqa: E402
import session  # noqa: E402
import support  # noqa: E402
from test_tutorials import RedisCli  # noqa: E402, F401

LABEL = "unoptimised build"


def run(*words, code=0):
    done = subprocess.run(words, cwd=ROOT, env=nodes.ENVIRONMENT, text=True, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=nodes.PATIENCE)
    assert done.returncode == code, f"{words} exits with {done.returncode}:\n{done.stdout}"
    return done.stdout


class WithNode(unittest.TestCase):
    def start(self, program=nodes.BINARY):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1, support.FLAGS, program=str(program))
        return node, f"127.0.0.1:{node.client_port}"


class Labels(WithNode):
    def test_only_a_preview_has_them(self):
        for program, is_preview in ((nodes.BINARY, True), (OPTIMISED, False)):
            node, address = self.start(program)
            texts = {"--version": run(program, "--version"), "version": run(program, "version"),
                     "banner": node.wait_logged(r".*serves clients on")[0],
                     "INFO": str(node.ask("INFO", "server")),
                     # The label is the node's, whichever program asks.
                     "status": run(nodes.BINARY, "status", address),
                     "optimised status": run(OPTIMISED, "status", address)}
            for name, text in texts.items():
                self.assertEqual(LABEL in text, is_preview, f"{name}: {text}")

    def test_the_member_description_and_the_health_are_as_usual(self):
        node, address = self.start()
        self.assertNotIn("unoptimised", str(node.members()))
        status = json.loads(run(nodes.BINARY, "status", address, "--json"))
        self.assertIn('"health_codes": ""', json.dumps(status))

    @unittest.skipIf(browser.missing(), "needs Chromium")
    def test_the_web_page_has_one(self):
        node, _ = self.start()
        page = self.enterContext(browser.Browser())
        page.open(f"http://127.0.0.1:{support.port_of(node)}/")
        page.wait_for("header", LABEL)


class Refusals(WithNode):
    def test_it_listens_only_on_loopback(self):
        for flag, address in (("--listen", "0.0.0.0:6379"), ("--listen", "127.0.0.1:6379,[::]:80"),
                              ("--cluster-listen", "0.0.0.0:7379"), ("--tls-listen", "[::]:6380"),
                              ("--http-listen", "0.0.0.0:8379")):
            said = run(nodes.BINARY, "serve", "--check-config", "--insecure", flag, address, code=2)
            self.assertRegex(said, f"{flag}: .* is not on loopback.*{LABEL}")
        run(nodes.BINARY, "serve", "--check-config", "--listen", "localhost:6379")
        run(OPTIMISED, "serve", "--check-config", "--insecure", "--listen", "0.0.0.0:6379")

    def test_ram_bench_measures_neither_it_nor_with_it(self):
        (_, preview), (_, optimised) = self.start(), self.start(OPTIMISED)
        bench = ("bench", "get", "--requests", "10", "--records", "10")
        self.assertIn(f"{preview} is an {LABEL}", run(OPTIMISED, *bench, preview, code=1))
        self.assertIn(f"program is an {LABEL}", run(nodes.BINARY, *bench, optimised, code=1))
        run(OPTIMISED, *bench, optimised)

    def test_it_is_neither_installed_nor_packed(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        install = ("cmake", "--install", PREVIEW, "--prefix", folder)
        for words in (install, (*install, "--component", "server"),
                      *((f"packaging/{script}", "--output", folder, PREVIEW)
                        for script in ("deb", "tarball", "release"))):
            self.assertIn(LABEL, " ".join(run(*words, code=1).split()))
        self.assertEqual(os.listdir(folder), [])


@unittest.skipIf(sandbox.why_unavailable(), "needs namespaces, and so root")
class Pages(unittest.TestCase):
    def follow(self, name):
        """Runs the page's shell blocks as a reader of the preview types them."""
        page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "page.md")
        text = re.sub(r"(?m)^\./run\b", "./run --preview", (ROOT / name).read_text("utf-8"))
        page.write_text(text.replace("build/release", "build/preview"), "utf-8")
        (blocks,), _ = marks.read(page)
        outcome = session.run(blocks, *blocks.modes, {})
        self.assertEqual(outcome.error, "", outcome.transcript)

    def test_the_quick_start(self):
        self.follow("README.md")

    def test_the_tutorial(self):
        self.follow("docs/tutorials/redis-cli.md")


if __name__ == "__main__":
    unittest.main()
