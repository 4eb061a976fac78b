"""`ram bench`: what it asks, and what it says of the answers."""

import json
import subprocess
import threading
import unittest

import nodes
import shards

FAILED, WRONG_USAGE = 1, 2


class Bench(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = nodes.Nodes()
        cls.all = cls.nodes.cluster(3)
        cls.node = cls.all[0]
        cls.addresses = [f"127.0.0.1:{node.client_port}" for node in cls.all]

    @classmethod
    def tearDownClass(cls):
        cls.nodes.__exit__(None)

    def bench(self, *arguments):
        code, out, error = nodes.run("bench", *arguments, "--json", timeout=nodes.PATIENCE)
        self.assertEqual((code, error), (0, ""))
        return json.loads(out)

    def test_it_asks_for_as_much_as_it_was_told(self):
        self.node.ask("FLUSHALL")
        found = self.bench("ycsb-f", *self.addresses, "--requests", "5000", "--records", "300",
                           "--connections", "7", "--threads", "2", "--pipeline", "3")
        self.assertEqual((found["answers"], found["errors"]), (5000, 0))
        changed = found["latencies"]["read-modify-write"]["count"]
        self.assertEqual(found["latencies"]["read"]["count"], 5000 - changed)
        self.assertTrue(2200 < changed < 2800, changed)
        self.assertGreater(found["resident_bytes"], 3 << 20)
        keys = self.node.ask("KEYS", "bench:*")
        self.assertEqual(len(keys), 300)
        self.assertEqual([len(value) for value in self.node.ask("HVALS", keys[0])], [100] * 10)

    def test_a_run_that_ends_before_its_threads_start_fills_each_pipeline_once(self):
        found = self.bench("get", self.addresses[0], "--duration", "1ns", "--records", "10",
                           "--connections", "4", "--threads", "2", "--pipeline", "3")
        self.assertEqual(found["answers"], 12)

    def test_records_that_come_meanwhile_are_there(self):
        self.node.ask("FLUSHALL")
        found = self.bench("ycsb-d", self.addresses[1], "--requests", "4000", "--records", "1000")
        self.assertEqual(self.node.ask("DBSIZE"), 1000 + found["latencies"]["insert"]["count"])
        self.assertTrue(100 < found["latencies"]["insert"]["count"] < 300)

    def test_reads_that_find_nothing_are_counted(self):
        get = ("get", self.addresses[0], "--records", "50", "--requests", "200")
        self.node.ask("FLUSHALL")
        self.assertEqual(self.bench(*get, "--no-fill")["misses"], 200)
        self.assertIn("200 reads found no record", nodes.run("bench", *get, "--no-fill")[1])
        self.assertEqual(self.bench(*get)["misses"], 0)
        self.assertEqual(self.bench("ycsb-c", *get[1:], "--no-fill")["misses"], 200)
        self.assertEqual(self.bench("ycsb-c", *get[1:])["misses"], 0)

    def test_ranges_are_read(self):
        reads = self.node.calls(b"hgetall")
        found = self.bench("ycsb-e", self.addresses[0], "--requests", "1000", "--records", "2000")
        scans = found["latencies"]["scan"]["count"]
        self.assertEqual(found["errors"], 0)
        self.assertTrue(900 < scans < 990)
        self.assertEqual(self.node.calls(b"ram.range"), scans)
        self.assertAlmostEqual((self.node.calls(b"hgetall") - reads) / scans, 50, delta=8)

    def test_a_pause_is_seen_by_all_who_would_have_come_meanwhile(self):
        rate, seconds = 1000, 4
        found = {}

        def measure():
            found.update(self.bench("get", self.addresses[0], "--records", "10", "--rate",
                                    str(rate), "--duration", f"{seconds}s"))

        before = self.node.calls(b"get")
        thread = threading.Thread(target=measure)
        thread.start()
        # The keys exist before the measurement starts, so only a GET shows that it has.
        nodes.wait_until(lambda: self.node.calls(b"get") > before, "it measures")
        self.node.pause()
        # What is measured is this very pause.
        threading.Event().wait(1)
        self.node.resume()
        thread.join()
        # Half of a second's requests waited for more than half of it: one in eight of all.
        self.assertGreater(found["latencies"]["read"]["p90_us"], 400_000)

    def test_writes_wait_for_replicas(self):
        before = self.node.calls(b"wait")
        found = self.bench("ycsb-f", self.addresses[0], "--requests", "400", "--records", "10",
                           "--connections", "1", "--pipeline", "4", "--wait", "2")
        self.assertEqual((found["answers"], found["errors"]), (400, 0))
        changed = found["latencies"]["read-modify-write"]["count"]
        # One for each write at most, and one for four at least.
        waits = self.node.calls(b"wait") - before
        self.assertTrue(changed / 4 <= waits <= changed, (changed, waits))

    def test_any_command_can_be_asked(self):
        found = self.bench("--command", "INCR 'a {key}'", "--records", "5", "--requests", "100",
                           self.addresses[0])
        self.assertEqual(found["latencies"]["command"]["count"], 100)
        counted = [int(self.node.ask("GET", f"a bench:000000000{i}")) for i in range(5)]
        self.assertEqual(sum(counted), 100)

    def test_what_is_wrong_is_said(self):
        for code, arguments, line in (
                (WRONG_USAGE, ("ycsb",), "there is no workload 'ycsb'"),
                (WRONG_USAGE, ("get", "--duration", "x"), "--duration: 'x' is not a duration"),
                (WRONG_USAGE, ("--command", "GET 'a"), "is not a command"),
                (WRONG_USAGE, ("--command", "", self.addresses[0]), "is not a command"),
                (WRONG_USAGE, ("get", self.addresses[0], "--rate", "nan"), "--rate: "),
                (WRONG_USAGE, ("get", self.addresses[0], "--requests", "0"), "--requests"),
                (FAILED, ("--command", "NOSUCH {key}", self.addresses[0], "--requests", "9"),
                 "all replies were errors: ERR "),
                (FAILED, ("get", f"127.0.0.1:{nodes.free_ports(1)[0]}"), "nobody listens at")):
            got = nodes.run("bench", *arguments)
            self.assertEqual((got[0], got[1]), (code, ""), arguments)
            self.assertIn(line, got[2])
            self.assertEqual(got[2].count("\n"), 1)

    def test_it_takes_the_flags_of_redis_benchmark_and_any_order(self):
        found = self.bench(self.addresses[0], "GET", "-c", "5", "-n", "10", "-P", "2", "-r", "3",
                           "-d", "7")
        self.assertEqual([found[name] for name in ("workload", "connections", "answers",
                                                   "pipeline")], ["get", 5, 10, 2])
        self.assertEqual(self.node.ask("STRLEN", "bench:0000000002"), 7)

    def test_likely_mistakes_cause_a_warning(self):
        code, _, error = nodes.run("bench", self.addresses[0], "-n", "5", "--duration", "1h",
                                   "--command", "MGET {kye} {key} {user}:1")
        self.assertEqual(code, 0)
        self.assertEqual(error.splitlines(), [
            "ram bench: --duration is ignored, because --requests is given",
            "ram bench: --command: {kye} is sent as it is; did you mean {key}?"])

    def test_more_connections_than_the_server_takes_is_said(self):
        with nodes.Nodes() as others:
            node, = others.cluster(1, ("--max-clients", "5"))
            code, _, error = nodes.run("bench", "get", f"127.0.0.1:{node.client_port}", "-c", "20")
        self.assertEqual(code, FAILED)
        # An idle connection from the node's machine is replaced, and any other is refused.
        self.assertRegex(error, "(has|have) reached its client limit")

    def test_more_connections_than_files_is_said(self):
        done = subprocess.run(["prlimit", "--nofile=100:100", nodes.BINARY, "bench", "get",
                               self.addresses[0], "--connections", "200"], capture_output=True,
                              text=True, check=False, env=nodes.ENVIRONMENT)
        self.assertEqual((done.returncode, done.stdout), (FAILED, ""))
        self.assertRegex(done.stderr, r"^ram bench: 200 connections need \d+ open files, .* 100;")

    def test_a_server_that_ends_is_named(self):
        with nodes.Nodes() as others:
            node, = others.cluster(1)
            address = f"127.0.0.1:{node.client_port}"
            with subprocess.Popen([nodes.BINARY, "bench", "get", address, "--duration", "1h"],
                                  stdin=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  stdout=subprocess.DEVNULL, text=True,
                                  env=nodes.ENVIRONMENT) as run:
                nodes.wait_until(lambda: node.ask("EXISTS", "bench:0000099999"), "it asks")
                node.kill()
                self.assertIn(f"{address} closed a connection", run.communicate()[1])
                self.assertEqual(run.returncode, FAILED)


class Shards(unittest.TestCase):
    bench = Bench.bench

    def test_each_request_goes_to_the_shard_of_its_key(self):
        deployment = self.enterContext(shards.Deployment(size=1)).start("a", "b", "c")
        a, _, c = map(shards.address_of, deployment.all)
        sizes = ("-n", "600", "-r", "90", "-c", "3", "--threads", "2", "--pipeline", "4")
        for words in (("mixed", a), ("ycsb-f", c, a), ("ycsb-d", c),
                      ("--command", "INCR {key}:{random}", a),
                      ("--command", "MSET {{key}}a 1 {{key}}b {value}", a),
                      ("--command", "EVAL 'return 1' 1 x{random}", a), ("--command", "PING", a),
                      ("--command", "RAM.ONCE {{key}}{random} INCR {{key}}n", a)):
            with self.subTest(words):
                found = self.bench(*words, *sizes)
                self.assertEqual([found[name] for name in ("answers", "errors", "shards")],
                                 [600, 0, 3])
        for node in deployment.all:
            self.assertGreater(node.ask("DBSIZE"), 100)
        # The shards share a connection's pipeline.
        self.assertEqual(self.bench("get", a, "--duration", "1ns", *sizes[2:])["answers"], 12)
        code, _, error = nodes.run("bench", "ycsb-e", a)
        self.assertEqual(code, WRONG_USAGE)
        self.assertIn("choose another workload", error)


if __name__ == "__main__":
    unittest.main()
