"""Three nodes with TLS, a password, the page and a dump: the commands that README.md links to, as
they stand in the manual but for their ports."""

import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import tempfile
import unittest

from support import get, nodes

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/secure.md"
# All but the last digit of a port, which is the number of the node.
TENS = re.compile(r"(?<=127\.0\.0\.1:)\d{3}(?=\d|\$n)|(?<=-p )\d{3}(?=\d)")


def free_tens():
    """Such digits, of ports that the kernel gives to nobody who asks for any."""
    for tens in random.sample(range(1_100, 3_200), 100):
        try:
            for last in (1, 2, 3):
                socket.create_server(("127.0.0.1", 10 * tens + last)).close()
        except OSError:
            continue
        yield str(tens)


class Readme(unittest.TestCase):
    def test_three_nodes_with_tls_a_password_the_page_and_a_dump(self):
        section = PAGE.read_text("utf-8").split("\n## Try it on one machine\n")[1]
        section = section.split("\n## ")[0]
        ports = dict(zip(set(TENS.findall(section)), free_tens()))
        section = TENS.sub(lambda found: ports[found[0]], section)
        commands = "".join(re.findall(r"^```sh\n(.*?)^```", section, re.DOTALL | re.MULTILINE))
        page = int(re.findall(r"http://127\.0\.0\.1:(\d+)", section)[0])
        stop = re.findall(r"`(kill [^`]*)`", section)[0]

        place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (place / "build/release").mkdir(parents=True)
        (place / "build/release/ram").symlink_to(pathlib.Path(nodes.BINARY).resolve())
        said = place / "said"
        with open(said, "wb") as output:
            shell = self.enterContext(subprocess.Popen(
                ["bash", "-ec", f"{commands}echo typed\nread -r\n{stop}\nwait"], cwd=place,
                env={**nodes.ENVIRONMENT, "TMPDIR": str(place)}, stdin=subprocess.PIPE,
                stdout=output, stderr=output, start_new_session=True))
        self.addCleanup(self.end, shell, place)
        nodes.wait_until(lambda: "typed" in said.read_text() or shell.poll() is not None,
                         "all is typed")
        self.assertTrue(said.read_text().endswith("OK\ngreen\ntyped\n"), said.read_text())

        (directory,) = place.glob("tmp.*")
        self.assertIn(b"ram dump whole, keys: 1", (directory / "backup.ram").read_bytes())
        password = (directory / "password").read_text().strip()
        self.assertEqual(get(page, "/")[0], 401)
        self.assertEqual(get(page, "/", login=f"default:{password}")[0], 200)
        shell.communicate(b"\n", timeout=nodes.PATIENCE)
        self.assertEqual(shell.returncode, 0, said.read_text())

    @staticmethod
    def end(shell, place):
        if shell.poll() == 0:
            return
        for log in place.glob("tmp.*/*.log"):
            print(log.read_text(errors="replace"))
        try:
            os.killpg(shell.pid, signal.SIGKILL)  # its own group, with its nodes
        except ProcessLookupError:
            pass


if __name__ == "__main__":
    unittest.main()
