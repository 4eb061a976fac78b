"""INFO and the metrics show a node's room, and what holds memory in it."""

import contextlib
import re
import unittest
import urllib.request

import light
import nodes
from light import MIB

LIMIT = 512 * MIB
ROOM = nodes.ample_room(LIMIT)
METRICS = {"memory_room": "ram_memory_room_bytes", "mem_data": "ram_memory_data_bytes",
           "mem_replication_backlog": "ram_memory_log_bytes",
           "mem_watch_history": "ram_memory_history_bytes",
           "mem_unread_replies": "ram_unread_bytes"}


class Holders(unittest.TestCase):
    def setUp(self):
        self.bed = self.enterContext(light.Testbed(LIMIT, ROOM))
        peers, (self.http_port,) = nodes.free_ports(3), nodes.free_ports(1)
        join = [f"127.0.0.1:{port}" for port in peers]
        self.cluster = [self.bed.add(f"n{number}", *nodes.free_ports(1), port, join)
                        for number, port in enumerate(peers, start=1)]
        self.node = self.cluster[0].told("--http-listen", f"127.0.0.1:{self.http_port}")
        for node in self.cluster:
            node.start()
        for node in self.cluster:
            node.wait_ok()
        self.node.wait_listening()

    def metric(self, name):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.http_port}/metrics",
                         timeout=nodes.PATIENCE) as page:
            found = re.search(rf"(?m)^{name}(?:{{.*}})? (\S+)$", page.read().decode())
        self.assertTrue(found, f"there is no metric {name}")
        return float(found[1])

    def wait_for(self, field, least, most):
        """Until both INFO and the metrics have it in that range."""
        self.assertIn(field, list(self.node.info("memory")))

        def both():
            return self.node.info("memory")[field], self.metric(METRICS[field])
        try:
            nodes.wait_until(lambda: all(least <= size <= most for size in both()), "",
                             2 * light.REST_SECONDS)
        except AssertionError:
            self.fail(f"{field} and its metric are {both()}, not from {least} to {most}; "
                      + light.describe(self.node))

    def test_the_room_the_data_and_the_history(self):
        self.wait_for("memory_room", ROOM, ROOM)
        self.wait_for("mem_watch_history", 0, MIB)
        self.bed.write(self.node, light.strings(100), range(100_000))
        used = self.node.info("memory")["used_memory"]
        self.wait_for("mem_data", 100_000 * 116, 1.2 * used + 8 * MIB)
        self.wait_for("mem_watch_history", 100_000 * 100, 100_000 * 200)

    def test_the_log_for_a_paused_member_is_no_fragmentation(self):
        self.cluster[2].pause()
        self.bed.write(self.node, light.strings(400), (number % 100 for number in range(160_000)))
        self.wait_for("mem_replication_backlog", 160_000 * 400, light.LOG_BYTES_MAX)
        if not nodes.sanitizer():
            info = self.node.info("memory")
            held = sum(info[field] for field in
                       ("used_memory", "mem_replication_backlog", "mem_watch_history"))
            self.assertLess(info["mem_fragmentation_bytes"],
                            info["used_memory_rss"] - held + 4 * MIB, light.describe(self.node))
        self.cluster[2].resume()
        nodes.wait_equal_digests(self.cluster)
        self.wait_for("mem_replication_backlog", 0, 8 * MIB)

    def test_unread_replies(self):
        self.bed.overwrite_large(self.node, 1)
        self.wait_for("mem_unread_replies", 0, MIB // 2)
        with contextlib.ExitStack() as crowd:
            for _ in range(16):
                crowd.enter_context(self.bed.open(self.node)).sendall(b"GET large\r\n" * 32)
            # They ask for 512 MiB. The windows allow 256, and each has a grant for one reply.
            self.wait_for("mem_unread_replies", 2 * MIB, (256 + 16 * 3) * MIB)
        self.wait_for("mem_unread_replies", 0, MIB // 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
