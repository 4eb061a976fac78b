"""memcached as a system to compare with."""

import os
import pathlib
import re
import subprocess
import time

import debian
from servers import nodes
from system import READ, WRITE, Load, Meter, Run, System, told


class Memcached(System):
    """Asked by memcaslap, for keys of its own."""

    SHARES = {READ: "0 0\n1 1\n", WRITE: "0 1\n1 0\n"}

    def __init__(self, programs: debian.Programs, directory: pathlib.Path) -> None:
        super().__init__()
        self.title = f"memcached {programs.version('memcached')}"
        self._programs, self._plan = programs, directory / "memcaslap.txt"
        self._port = nodes.free_ports(1)[0]
        self._start(programs.path("memcached"), "-l", "127.0.0.1", "-p", str(self._port), "-m",
                    "4096", *(("-u", "nobody") if os.geteuid() == 0 else ()),
                    environment=programs.environment, log=directory / "memcached.log")
        nodes.wait_until(lambda: told(self._port, b"mn\r\nquit\r\n"), "memcached answers")

    def can(self, load: Load) -> bool:
        return load.asks in self.SHARES and load.pipeline == 1

    def fill(self, records: int, value_bytes: int) -> None:
        """memcaslap writes its own keys."""

    def ask(self, load: Load, seconds: float, records: int) -> Run:
        self._plan.write_text(f"key\n16 16 1\nvalue\n100 100 1\ncmd\n{self.SHARES[load.asks]}",
                              encoding="ascii")
        with subprocess.Popen(
                [self._programs.path("memcaslap"), "-s", f"127.0.0.1:{self._port}", "-F",
                 str(self._plan), "-T", "1", "-c", str(load.connections), "-t", "1h", "-w", "1k"],
                env=self._programs.environment, stdout=subprocess.DEVNULL) as client:
            try:
                # Before it reads it writes.
                idle = self._count(load)
                nodes.wait_until(lambda: self._count(load) > idle, "memcaslap asks")
                meter, before = Meter(self), self._count(load)
                time.sleep(seconds)
                return meter.run(self._count(load) - before)
            finally:
                client.kill()

    def _count(self, load: Load) -> int:
        said = told(self._port, b"stats\r\nquit\r\n")
        found = re.search(rb"STAT cmd_%s (\d+)" % load.asks[0].encode(), said)
        return int(found[1]) if found else 0
