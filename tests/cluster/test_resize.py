"""A node follows the memory limit of its control group."""

import ctypes
import os
import pathlib
import re
import unittest

import light
import nodes
from light import MIB

LIMIT = 64 * MIB
SMALL, LARGE = nodes.least_room(LIMIT), 3 << 30
WARNING = "the kernel may kill it"


class ControlGroup(nodes.Room):
    """Where `folder` takes the place of /sys/fs/cgroup, in both of its versions."""

    def __init__(self, folder, limit):
        super().__init__(64 << 30)
        self._folder = folder
        (folder / "memory").mkdir(parents=True)
        self.resize(limit)

    def resize(self, limit):
        for name, text in (("memory.max", limit),
                           ("memory/memory.stat", f"hierarchical_memory_limit {limit}")):
            (self._folder / "new").write_text(f"{text}\n")
            (self._folder / "new").replace(self._folder / name)

    def enter(self):
        self._replace_meminfo()
        self._must(self._LIBC.mount(os.fsencode(self._folder), b"/sys/fs/cgroup", None,
                                    ctypes.c_ulong(self._BIND), None))


class Resize(unittest.TestCase):
    def start(self, room, *flags):
        self.bed = self.enterContext(light.Testbed())
        self.group = ControlGroup(pathlib.Path(self.bed.directory, "cgroup"), room)
        self.node = self.bed.add("n1", *nodes.free_ports(2), flags=flags)
        self.node.place = self.group
        self.node.start().wait_ok()

    def resize(self, room):
        self.group.resize(room)
        nodes.wait_until(lambda: self.node.info("memory")["memory_room"] == room,
                         f"the room is {light.mib(room)}")

    def memory(self, field):
        return self.node.info("memory")[field]

    def rewrite_keys(self):
        self.bed.write(self.node, light.strings(4_000), list(range(1_000)) * 8)

    def test_the_shares_shrink_and_grow(self):
        self.start(LARGE, "--max-memory", str(LIMIT))
        self.rewrite_keys()
        self.assertGreater(self.memory("mem_watch_history"), 16 * MIB)
        self.resize(SMALL)
        nodes.wait_until(lambda: self.memory("mem_watch_history") < 10 * MIB, "the history shrinks")
        with self.bed.open(self.node) as client:
            client.sendall(light.encoded(b"GET", light.key(0)) * 20_000)
            nodes.wait_until(lambda: self.memory("mem_unread_replies") > 0, "replies are unread")
            self.rewrite_keys()
            self.assertLess(self.memory("mem_unread_replies"), 8 * MIB)
        self.resize(LARGE)
        self.rewrite_keys()
        self.assertGreater(self.memory("mem_watch_history"), 16 * MIB)
        self.assertEqual(self.node.ask("CONFIG", "SET", "maxmemory", "1gb"), b"OK")
        self.resize(LARGE + MIB)  # the node has then judged its new limit too
        self.assertNotIn(WARNING, self.node.log())

    def test_a_limit_that_no_longer_fits_is_kept_with_a_warning(self):
        self.start(4 * LIMIT, "--when-full", "evict-oldest")
        self.assertEqual(self.memory("maxmemory"), LIMIT)
        self.bed.write(self.node, light.strings(4_000), range(10_000))
        self.resize(100 * MIB)
        advice = self.node.wait_logged(
            r"warning --max-memory is 64 MiB, but only (\d+) MiB of data fit.* give it (\d+) MiB")
        self.rewrite_keys()
        self.assertEqual((self.memory("maxmemory"), self.node.ask("DBSIZE")), (LIMIT, 10_000))

        self.resize(int(advice[2]) * MIB)
        self.assertEqual(len(re.findall(WARNING, self.node.log())), 1)
        self.node.ask("CONFIG", "SET", "maxmemory", int(advice[1]) * MIB)
        self.resize(100 * MIB)
        self.assertEqual(len(re.findall(WARNING, self.node.log())), 1)

    def test_it_advises_no_lower_limit_if_none_would_fit(self):
        self.start(4 * LIMIT)
        self.resize(60 * MIB)
        self.node.wait_logged(r"only 0 MiB of data fit.* give it \d+ MiB, or " + WARNING)


if __name__ == "__main__":
    unittest.main()
