"""The HAProxy section of the manual, with Debian's HAProxy in front of real nodes."""

import csv
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import unittest

import support
from support import nodes, port_of

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/programming/clients.md"
HAPROXY = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")


class Haproxy(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.cluster = self.nodes.cluster(3, support.FLAGS)
        (self.port,) = nodes.free_ports(1)
        section = re.findall(r"## HAProxy\n.*?```text\n(.*?)```", PAGE.read_text("utf-8"),
                             re.DOTALL)[0].replace("10.0.0.9:6379", f"127.0.0.1:{self.port}")
        for number, node in enumerate(self.cluster, start=1):
            section = section.replace(f"10.0.0.{number}:6379 port 8080",
                                      f"127.0.0.1:{node.client_port} port {port_of(node)}")
        self.assertNotIn("10.0.0.", section)
        self.statistics = self.nodes.directory / "statistics"
        settings = self.nodes.directory / "haproxy.cfg"
        settings.write_text(f"global\n maxconn 100\n stats socket {self.statistics}\n{section}")
        proxy = self.enterContext(subprocess.Popen([HAPROXY, "-db", "-q", "-f", settings]))
        self.addCleanup(proxy.kill)

    def servers(self):
        """The state of each, and the HTTP status of its last check."""
        with socket.socket(socket.AF_UNIX) as connection:
            if connection.connect_ex(str(self.statistics)) != 0:
                return {}
            connection.sendall(b"show stat\n")
            return {row["svname"]: (row["status"], row["check_code"])
                    for row in csv.DictReader(connection.makefile())
                    if row["svname"].startswith("n")}

    def write(self):
        try:
            with nodes.resp.Client(self.port) as client:
                return client.call("SET", "color", "green") == b"OK"
        except (nodes.resp.NotApplied, nodes.resp.Unknown):
            return False

    def test_clients_reach_only_nodes_that_serve(self):
        nodes.wait_until(lambda: list(self.servers().values()) == [("UP", "200")] * 3, "all are up")
        nodes.wait_until(self.write, "a write passes")
        self.cluster[2].kill()
        nodes.wait_until(lambda: self.servers()["n3"][0] == "DOWN", "the dead node is out")
        nodes.wait_until(self.write, "a write passes")
        self.cluster[1].kill()
        nodes.wait_until(lambda: self.servers()["n1"] == ("DOWN", "503"), "the last node is out")


if __name__ == "__main__":
    if HAPROXY is None:
        print("SKIPPED: haproxy is not installed; scripts/install_packages, as root, installs it")
        sys.exit(0)
    unittest.main()
