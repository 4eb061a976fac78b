"""A node in a machine that has less memory than it would take, and what it gives back."""

import hashlib
import itertools
import os
import re
import resource
import subprocess
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor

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
            cluster[0].wait_logged(r"the memory limit is 225\.0 MiB instead of [^\n]*\(ulimit -v\)")
            with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
                for first in range(0, 200_000, 100):
                    write(cluster[first % 3], first, 100, 10_000)
            info = memory_info(cluster[0])
            self.assertEqual(info["maxmemory"], 225 * MIB)
            self.assertAlmostEqual(info["used_memory"], 225 * MIB, delta=225 * MIB / 16)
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
            nodes.wait_until(lambda: "on all nodes refused=1\n" in node.log(), "the log has it")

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
            nodes.wait_until(lambda: sum(node.status()["evicted_keys"] for node in cluster) ==
                             6_001 - cluster[0].ask("DBSIZE"), "each eviction is counted once")
            client_port, peer_port = nodes.free_ports(2)
            small = all_nodes.add("small", client_port, peer_port, [cluster[0].peer],
                                  ("--max-memory", "8MiB"))
            small.start()
            nodes.wait_until(
                lambda: "--max-memory of this node" in small.status().get("waiting_for", ""),
                "it says that it has too little memory")

    def test_info_names_the_allocator(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1)
            # jemalloc is a shared library, or else linked in and exported.
            dynamic = subprocess.check_output(
                ["readelf", "--wide", "--dynamic", "--dyn-syms", f"/proc/{node.process.pid}/exe"])
            name = b"jemalloc-" if re.search(rb"libjemalloc|\d mallctl\n", dynamic) else b"libc"
            self.assertIn(b"\r\nmem_allocator:" + name, node.ask("INFO", "memory"))

    def test_what_was_erased_goes_back_to_the_system(self):
        with nodes.Nodes() as all_nodes:
            node, = all_nodes.cluster(1)
            for first in range(0, 500_000, 1_000):
                write(node, first, 1_000, 1_000)
            full = resident(node)
            self.assertGreater(full, 500 * MIB)
            node.ask("FLUSHALL")
            # What stays is the program, a short log, and the watch history.
            nodes.wait_until(lambda: resident(node) < 96 * MIB, "the rest is given back")


def pipeline(node, commands):
    """The replies, with None for each OOM."""
    replies = []
    with node.connect() as client:
        for command in commands:
            client.send(*command)
        for _ in commands:
            try:
                replies.append(client.reply())
            except resp.NotApplied as error:
                assert str(error).startswith("OOM"), error
                replies.append(None)
    return replies


def memory_info(node):
    return node.info("memory")


class FullCluster(unittest.TestCase):
    FLAGS = ("--max-memory", "4MiB")

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Nodes()).cluster(3, cls.FLAGS)
        cls.node = cls.cluster[0]

    def setUp(self):
        self.node.ask("FLUSHALL")
        self.node.ask("SCRIPT", "FLUSH")

    def wait_for_data_below(self, size):
        nodes.wait_until(lambda: memory_info(self.node)["used_memory"] <= size,
                         f"the data takes at most {size} bytes")


class Refusing(FullCluster):
    def fill(self):
        for size in (20_000, 100, 0):
            replies = pipeline(self.node, [("SET", f"{size}:{i}", "v" * size) for i in range(300)])
            self.assertIsNone(replies[-1])

    def assert_oom(self, *command):
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*delete keys"):
            self.node.ask(*command)

    def test_pipelines_at_all_nodes_stop_at_the_limit(self):
        def flood(number):
            commands = [("SET", f"{number}:{i}", "v" * 50_000) for i in range(150)]
            return pipeline(self.cluster[number], commands).count(b"OK")
        with ThreadPoolExecutor(3) as pool:
            stored = 50_000 * sum(pool.map(flood, range(3)))
        self.assertGreater(stored, 3.8 * MIB)
        self.assertLess(stored, 4.25 * MIB)

    def test_writes_that_do_not_grow_the_data_work(self):
        self.fill()
        ask = self.node.ask
        self.assertEqual(ask("RENAME", "20000:0", "a much longer name" * 20), b"OK")
        self.assertEqual(ask("MOVE", "20000:1", 1), 1)
        self.assertEqual(ask("SET", "20000:2", "w" * 20_000, "EX", 1_000), b"OK")
        self.assertIsNone(ask("SET", "20000:2", "w" * 40_000, "NX"))
        self.assert_oom("COPY", "20000:2", "copy")
        self.assert_oom("APPEND", "20000:2", "more")
        clean_up = "redis.call('DEL', KEYS[1]) return redis.call('SET', 'cleaned', 1)"
        self.assertEqual(ask("EVAL", clean_up, 1, "20000:3"), b"OK")
        self.fill()
        block = [("MULTI",), ("SET", "new", "v" * 10_000), ("DEL", "20000:4"), ("EXEC",)]
        self.assertEqual(pipeline(self.node, block)[-1], [b"OK", 1])
        self.fill()
        self.assertEqual(ask("RAM.ONCE", "clean-up", "DEL", "20000:5"), 1)

    def exec_error(self, *commands):
        with self.node.connect() as client:
            for command in (("MULTI",), *commands):
                client.call(*command)
            with self.assertRaises(resp.NotApplied) as refused:
                client.call("EXEC")
        return str(refused.exception)

    def test_extending_a_paged_string_after_renaming_it_is_growth(self):
        self.node.ask("SETRANGE", "paged", MIB, "x")
        self.fill()
        self.assertRegex(
            self.exec_error(("RENAME", "paged", "moved"), ("SETRANGE", "moved", MIB + 999, "x")),
            "^OOM")

    def test_padding_a_string_in_the_place_of_a_renamed_one_is_growth(self):
        self.node.ask("SETRANGE", "paged", 3 * MIB, "x")
        self.assertRegex(
            self.exec_error(("RENAME", "paged", "moved"), ("SETRANGE", "paged", 3 * MIB, "x")),
            "^OOM")

    def test_the_dump_of_a_full_cluster_restores_under_the_same_limit(self):
        self.fill()
        others = self.enterContext(nodes.Nodes())
        dump = str(others.directory / "full.ram")
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{self.node.client_port}", "-o", dump)[0], 0)
        restored, = others.cluster(1, (*self.FLAGS, "--found-from", dump))
        self.assertEqual(restored.ask("DBSIZE"), self.node.ask("DBSIZE"))
        client, peer = nodes.free_ports(2)
        code, _, error = nodes.run("serve", "--listen", f"127.0.0.1:{client}", "--cluster-listen",
                                   f"127.0.0.1:{peer}", "--max-memory", "1MiB",
                                   "--found-from", dump)
        self.assertEqual(code, 1)
        self.assertIn("a larger --max-memory", error)

    def test_such_a_dump_restores_if_its_last_batch_has_only_a_few_keys(self):
        first, second = (self.enterContext(nodes.Nodes()) for _ in range(2))
        full, = first.cluster(1, self.FLAGS)
        # A little more than 4,000 of these fit, and a batch of the bootstrap has 1,000.
        with full.connect() as client, self.assertRaisesRegex(resp.NotApplied, "^OOM"):
            for i in range(5_000):
                client.call("SET", f"k{i}", "v" * 1_000)
        dump = str(first.directory / "full.ram")
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{full.client_port}", "-o", dump)[0], 0)
        restored, = second.cluster(1, (*self.FLAGS, "--found-from", dump))
        self.assertEqual(restored.ask("DBSIZE"), full.ask("DBSIZE"))

    def test_such_a_dump_restores_if_its_hashes_with_field_ttls_take_more_room_afterwards(self):
        first, second = (self.enterContext(nodes.Nodes()) for _ in range(2))
        full, = first.cluster(1, self.FLAGS)
        for key in range(200):
            commands = [("HSETEX", key, "EX", 10_000 + i, "FIELDS", 1, f"f{i}", "v" * 100)
                        for i in range(300)]
            if None in pipeline(full, commands):
                break
        else:
            self.fail("the memory is not full")
        dump = str(first.directory / "full.ram")
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{full.client_port}", "-o", dump)[0], 0)
        restored, = second.cluster(1, (*self.FLAGS, "--found-from", dump))
        lengths = [("HLEN", number) for number in range(key + 1)]
        self.assertEqual(pipeline(restored, lengths), pipeline(full, lengths))

    def test_only_scripts_with_the_flag_may_exceed_the_limit(self):
        self.fill()
        plain = "return redis.call('SET', KEYS[1], ARGV[1])"
        flagged = "#!lua flags=allow-oom\n" + plain
        commands = [("EVAL", script, 1, f"new:{i}", "v" * 1_000)
                    for i, script in enumerate([flagged, plain] * 5)]
        self.assertEqual(pipeline(self.node, commands), [b"OK", None] * 5)
        self.assertEqual(self.node.ask("RAM.ONCE", "flagged", "EVAL", flagged, 1, "k", "v"), b"OK")
        block = [("MULTI",), commands[0], ("SET", "other", "v"), ("EXEC",)]
        self.assertIsNone(pipeline(self.node, block)[-1])

    def test_scripts_from_eval_are_evicted_and_leave_room_for_loads(self):
        for number in range(20):
            source = f"return {number} --" + "x" * 50_000
            sha = hashlib.sha1(source.encode()).hexdigest()
            with self.assertRaisesRegex(resp.CommandError, "^NOSCRIPT"):
                self.node.ask("EVALSHA", sha, 0)
            self.assertEqual(self.node.ask("EVAL", source, 0), number)
        self.assertEqual(self.cluster[1].ask("EVALSHA", sha, 0), 19)
        self.node.ask("SCRIPT", "LOAD", "return 1")
        info = memory_info(self.node)
        self.assertEqual((info["number_of_cached_scripts"], info["ram_scripts_loaded"]), (6, 1))
        self.assertLess(info["used_memory_scripts"], 4 * MIB / 15)

    def test_the_limit_can_be_changed_at_run_time(self):
        for node in self.cluster:
            self.addCleanup(node.ask, "CONFIG", "SET", "maxmemory", "4mb")
        self.fill()
        for node in self.cluster:
            self.assert_oom("SET", "new", "v" * 50_000)
            self.assertEqual(node.ask("CONFIG", "SET", "maxmemory", "0"), b"OK")
        self.assertEqual(self.node.ask("SET", "new", "v" * 50_000), b"OK")
        self.assertEqual(memory_info(self.node)["maxmemory"], 0)
        other = self.cluster[1]
        for name, typed, size in (("maxmemory", "1G", 10**9), ("maxmemory", "1gb", 1 << 30),
                                  ("max-memory", "5MiB", 5 * MIB), ("MAXMEMORY", "2mb", 2 * MIB)):
            other.ask("CONFIG", "SET", name, typed)
            self.assertEqual(other.ask("CONFIG", "GET", "maxmemory")[1], b"%d" % size)
            self.assertEqual(other.status()["memory_bytes_max"], size)
        self.assert_oom("SET", "newer", "v")
        self.assertEqual(self.node.status()["memory_limited_by"], other.status()["name"])
        for wrong in ("", "-1", "1", "mb", "1.5gb", "1 gb", "9" * 20, "17179869184gb"):
            with self.assertRaisesRegex(resp.CommandError, "^ERR CONFIG SET failed"):
                other.ask("CONFIG", "SET", "maxmemory", wrong)
        self.assertEqual(other.status()["memory_bytes_max"], 2 * MIB)


class LoweredLimit(FullCluster):
    def test_it_holds_at_all_nodes_when_the_command_returns(self):
        self.node.ask("SET", "large", "v" * 3 * MIB)
        clients = [self.enterContext(node.connect()) for node in self.cluster]
        for setter, writer in 50 * list(itertools.permutations(clients, 2)):
            # After a write, followers may learn later that the next one is visible.
            setter.call("DEL", "absent")
            setter.call("CONFIG", "SET", "maxmemory", "2mb")
            with self.assertRaisesRegex(resp.NotApplied, "^OOM"):
                writer.call("SET", "new", "v")
            setter.call("CONFIG", "SET", "maxmemory", "4mb")


class ChangedLimit(FullCluster):
    def cache_script(self, size):
        source = f"return '{uuid.uuid4()}' --" + "x" * size
        with self.assertRaisesRegex(resp.CommandError, "^NOSCRIPT"):
            self.node.ask("EVALSHA", hashlib.sha1(source.encode()).hexdigest(), 0)
        self.node.ask("EVAL", source, 0)
        return memory_info(self.node)["used_memory_scripts"]

    def test_the_script_cache_follows_the_lowest_limit_of_all_nodes(self):
        for _ in range(10):
            self.cache_script(20_000)
        self.addCleanup(self.cluster[1].ask, "CONFIG", "SET", "maxmemory", "4mb")
        self.cluster[1].ask("CONFIG", "SET", "maxmemory", "1mb")
        nodes.wait_until(lambda: self.cache_script(20_000) < MIB / 15, "the cache has shrunk")

    def test_oom_names_a_script_cache_that_a_lowered_limit_has_left_too_large(self):
        for node in self.cluster:
            self.addCleanup(node.ask, "CONFIG", "SET", "maxmemory", "4mb")
            node.ask("CONFIG", "SET", "maxmemory", "0")
        nodes.wait_until(lambda: self.cache_script(200_000) > MIB, "the cache has grown")
        self.node.ask("CONFIG", "SET", "maxmemory", "1mb")
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*run SCRIPT FLUSH"):
            self.node.ask("SET", "k", "v")
        self.node.ask("SCRIPT", "FLUSH")
        self.wait_for_data_below(MIB // 2)
        self.assertEqual(self.node.ask("SET", "k", "v"), b"OK")

    def test_config_get_shows_a_limit_whose_client_has_gone(self):
        with nodes.Nodes() as all_nodes:
            cluster = all_nodes.cluster(3, self.FLAGS)
            leader = nodes.leader_of(cluster)
            followers = [node for node in cluster if node is not leader]
            with leader.connect() as setter, leader.connect() as other:
                setter_id = setter.call("CLIENT", "ID")
                for node in followers:
                    node.pause()
                setter.send("CONFIG", "SET", "maxmemory", "2mb")
                nodes.wait_until(lambda: b"cmd=config|set" in other.call("CLIENT", "LIST"),
                                 "the command waits for a quorum")
                self.assertEqual(other.call("CLIENT", "KILL", "ID", setter_id), 1)
            for node in followers:
                node.resume()
            nodes.wait_equal_digests(cluster)
            # An election may have discarded the change.
            nodes.wait_until(lambda: int(leader.ask("CONFIG", "GET", "maxmemory")[1]) ==
                             leader.status()["memory_bytes_max"], "CONFIG GET shows the limit")


class Evicting(FullCluster):
    FLAGS = (*FullCluster.FLAGS, "--when-full", "expire-first")

    def fill(self):
        self.node.ask("SET", "large", "v" * MIB)
        pipeline(self.node, [("SET", i, "v" * 4_000, "EX", 3_600) for i in range(1_000)])
        self.wait_for_data_below(4 * MIB)
        return self.node.ask("DBSIZE")

    def test_writes_that_do_not_grow_the_data_evict_nothing(self):
        keys = self.fill()
        pipeline(self.node, [("SET", 999, "w" * 4_000, "EX", 7_200)] * 1_000)
        pipeline(self.cluster[1], [("SET", 999, "w" * 8_000, "NX")] * 500)
        self.node.ask("RENAME", "large", "LARGE")
        self.assertGreaterEqual(self.node.ask("DBSIZE"), keys - 1)

    def test_kept_replies_have_a_budget_and_are_never_evicted(self):
        keys = self.fill()
        self.node.ask("SET", "doc", "first" * 4_000)
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*RAM.ONCE.* did not run") as refused:
            for token in range(200):
                self.node.ask("RAM.ONCE", token, "GETSET", "doc", f"{token:5}" * 4_000)
        self.assertNotIn("delete", str(refused.exception))
        self.assertEqual(self.node.ask("GET", "doc"), b"%5d" % (token - 1) * 4_000)
        self.assertGreater(self.node.ask("DBSIZE"), keys * 0.6)
        self.node.ask("FLUSHALL")
        self.assertEqual(self.cluster[1].ask("RAM.ONCE", 0, "GETSET", "doc", "    0" * 4_000),
                         b"first" * 4_000)
        info = memory_info(self.node)
        self.assertEqual(info["ram_once_bytes_max"], MIB)
        self.assertAlmostEqual(info["ram_once_bytes"], MIB, delta=50_000)
        self.wait_for_data_below(1.2 * MIB)


class EvictingOldest(FullCluster):
    FLAGS = (*FullCluster.FLAGS, "--when-full", "evict-oldest")
    VALUE = "v" * 4_000

    def count(self, keys):
        return self.node.ask("EXISTS", *keys)

    def test_every_way_of_writing_evicts_old_keys_and_spares_the_rest(self):
        self.assertEqual(self.node.ask("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lrm")
        self.node.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('set', "
                      "function(keys, args) return redis.call('SET', keys[1], args[1]) end)")
        owner = self.enterContext(self.cluster[1].connect())
        owner.call("RAM.OWN", "owned", self.VALUE)
        ways = (lambda key: [("SET", key, self.VALUE)],
                lambda key: [("MULTI",), ("SET", key, self.VALUE), ("EXEC",)],
                lambda key: [("FCALL", "set", 1, key, self.VALUE)])
        for turn in range(15):
            commands = [one for i in range(100) for one in ways[turn % 3](100 * turn + i)]
            self.assertNotIn(None, pipeline(self.cluster[turn // 5], commands))
            self.node.ask("SET", "hot", turn)
        self.wait_for_data_below(4 * MIB)
        self.assertGreater(self.node.ask("DBSIZE"), 800)
        self.assertLess(self.count(range(200)), 50)
        self.assertGreater(self.count(range(1_200, 1_500)), 295)
        self.assertEqual(self.count(["hot", "owned"]), 2)

    def test_a_write_that_can_never_fit_is_refused_and_evicts_nothing(self):
        pipeline(self.node, [("SET", i, self.VALUE) for i in range(100)])
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*Eviction cannot make room"):
            self.node.ask("SET", "large", "v" * 5 * MIB)
        self.assertEqual(self.node.ask("DBSIZE"), 100)

    def test_ephemeral_keys_fill_the_memory_and_stay(self):
        with self.node.connect() as owner:
            with self.assertRaisesRegex(resp.NotApplied, "^OOM .*ephemeral keys"):
                for count in range(100):
                    owner.call("RAM.OWN", count, "v" * 100_000)
            self.assertEqual(self.node.ask("DBSIZE"), count)
            self.assertLess(count, 48)


if __name__ == "__main__":
    unittest.main()
