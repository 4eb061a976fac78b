"""A node in a machine that has less memory than it would take, and what it gives back."""

import os
import resource
import subprocess
import unittest

import nodes
import resp

MIB = 1 << 20


def resident(node):
    with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def write(node, first, count, size):
    with node.connect() as client:
        words = [word for number in range(first, first + count)
                 for word in (f"key:{number}", "v" * size)]
        return client.call("MSET", *words)


class Memory(unittest.TestCase):
    def test_where_there_is_little_writes_are_refused_and_nobody_dies(self):
        with nodes.Nodes() as all_nodes:
            small = nodes.Limited(resource.RLIMIT_AS, 900 * MIB)
            cluster = all_nodes.cluster(3, place=small)
            self.assertRegex(cluster[0].log(),
                             r"the memory limit is 225\.0 MiB instead of [^\n]*\(ulimit -v\)")
            with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
                for first in range(0, 200_000, 100):
                    write(cluster[first % 3], first, 100, 10_000)
            # Until the log is full, too.
            cluster[0].ask("FLUSHALL")
            for first in range(0, 15_000, 100):
                write(cluster[first % 3], first, 100, 10_000)
            for node in cluster:
                self.assertTrue(node.is_ok())

    def test_writes_that_find_no_room_are_told(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1, ("--max-memory", "2MiB"))
            self.assertEqual(node.status()["writes_refused"], 0)
            with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
                for first in range(100):
                    write(node, first, 1, 100_000)
            self.assertEqual(node.status()["writes_refused"], 1)
            nodes.wait_until(lambda: "--max-memory refused=1\n" in node.log(), "the log has it")

    def test_where_there_is_too_little_to_start_it_says_so(self):
        done = subprocess.run([nodes.BINARY, "serve"], capture_output=True, text=True, timeout=30,
                              preexec_fn=nodes.Limited(resource.RLIMIT_AS, 60 * MIB).enter)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr, r"^ram serve: .* raise ulimit -v\n$")

    def test_who_asks_for_more_than_there_is_gets_it_with_a_warning(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1, ("--max-memory", "1000TiB"))
            nodes.wait_until(
                lambda: "warning --max-memory is 1000.0 TiB, but only " in node.log(),
                "it is warned of")
            self.assertEqual(node.status()["memory_bytes_max"], 1000 << 40)

    def test_the_least_of_them_is_the_limit_of_all_and_caches_make_room(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, ("--when-full", "expire-first", "--max-memory", "24MiB"))
            cluster[0].ask("SET", "stays", "x" * 10_000)
            clients = [node.connect() for node in cluster]
            for number in range(6_000):
                clients[number % 3].call("SET", f"key:{number}", "v" * 10_000, "EX", 1_000 + number)
            for client in clients:
                client.close()
            self.assertIsNone(cluster[1].ask("GET", "key:0"))
            self.assertEqual(cluster[1].ask("GET", "key:5999"), b"v" * 10_000)
            self.assertEqual(cluster[2].ask("STRLEN", "stays"), 10_000)
            gone = 6_001 - cluster[0].ask("DBSIZE")
            self.assertEqual(sum(node.status()["evicted_keys"] for node in cluster), gone)
            client_port, peer_port = nodes.free_ports(2)
            small = all_nodes.add("small", client_port, peer_port, [cluster[0].peer],
                                  ("--max-memory", "8MiB"))
            small.start()
            nodes.wait_until(
                lambda: "--max-memory of this node" in small.status().get("waiting_for", ""),
                "it says that it has too little memory")

    def test_info_names_who_hands_out_memory(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1)
            with open(f"/proc/{node.process.pid}/maps", encoding="utf-8") as file:
                name = b"jemalloc-" if "libjemalloc" in file.read() else b"libc"
            self.assertIn(b"\r\nmem_allocator:" + name, node.ask("INFO", "memory"))

    def test_what_was_erased_goes_back_to_the_system(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1)
            for first in range(0, 500_000, 1_000):
                write(node, first, 1_000, 1_000)
            full = resident(node)
            self.assertGreater(full, 600 * MIB)
            node.ask("FLUSHALL")
            # What stays is the log, of 144 MiB.
            nodes.wait_until(lambda: resident(node) < 288 * MIB, "the rest is given back")


if __name__ == "__main__":
    unittest.main()
