"""An idle durable node leaves its disk alone, even if a key has a distant TTL."""

import pathlib
import re
import signal
import time
import unittest

import nodes
from test_bad_disks import MEGABYTE, Disks, ask, disk_info, wait_info


def bytes_read(node):
    counters = pathlib.Path(f"/proc/{node.process.pid}/io").read_text()
    return int(re.search(r"rchar: (\d+)", counters)[1])


class Idle(Disks):
    def idle_node(self):
        node, = self.cluster(1)
        node.ask("SET", "key", MEGABYTE, "EX", 86400)
        node.ask("SAVE")
        wait_info(node, "rdb_bgsave_in_progress", "0")
        return node

    def assert_quiet(self, node, seconds):
        syncs, read = disk_info(node, "ram_disk_syncs"), bytes_read(node)
        self.assertGreater(int(syncs), 0)
        time.sleep(seconds)  # nothing is to happen
        self.assertEqual(disk_info(node, "ram_disk_syncs"), syncs)
        self.assertLess(bytes_read(node) - read, len(MEGABYTE) // 4)


class Stamps(Idle):
    def test_it_does_not_sync_but_a_stop_saves_the_time(self):
        node = self.idle_node()

        def is_quiet():
            syncs = int(disk_info(node, "ram_disk_syncs"))
            time.sleep(4)  # twice the interval for a near deadline
            return 0 < syncs == int(disk_info(node, "ram_disk_syncs"))
        # The last syncs of the start and the save may come late.
        nodes.wait_until(is_quiet, "it does not sync for 4 s")
        left = node.ask("PTTL", "key")
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        node.start()
        self.assertLess(ask(node, "PTTL", "key"), left + 2000)


class Scrubs(Idle):
    def test_it_rereads_a_new_snapshot_only_once(self):
        node = self.idle_node()
        read = bytes_read(node)
        nodes.wait_until(lambda: bytes_read(node) - read >= len(MEGABYTE), "it rereads the file")
        self.assert_quiet(node, 20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
