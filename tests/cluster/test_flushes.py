"""A flush is logged with its client, and docs/operating/backup.md gets the data back."""

import pathlib
import re
import shutil
import signal
import subprocess
import textwrap
import unittest

import contention
import nodes
import shards

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/backup.md"
VALUE = b"v" * 100_000
KEYS = 200  # over 16 MiB, after whose loss a snapshot is worthwhile


def flush_lines(node):
    return re.findall(r"a flush emptied .*", node.log())


def logged_revision(node):
    (line,) = nodes.wait_until(lambda: flush_lines(node), f"{node.name} logs the flush")
    return int(re.search(r" revision=(\d+)", line)[1])


class Log(unittest.TestCase):
    def setUp(self):
        self.bed = self.enterContext(nodes.Nodes())

    def test_each_route_names_the_client_the_user_and_the_revision(self):
        node, other, _ = self.bed.cluster(3)
        node.ask("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        node.ask("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', "
                                     "function() return redis.call('flushdb') end)")
        flush = "return redis.call('flushall')"
        routes = [
            ("FLUSHALL", [("flushall", "async")]), ("FLUSHDB", [("FLUSHDB",)]),
            ("RAM.DROP", [("RAM.DROP", "0")]),
            ("FLUSHALL", [("MULTI",), ("FLUSHALL",), ("EXEC",)]),
            ("FLUSHDB", [("MULTI",), ("INCRBYFLOAT", "f", 1), ("FLUSHDB",), ("EXEC",)]),
            ("FLUSHDB", [("FCALL", "f", 0)]), ("FLUSHALL", [("EVAL", flush, 0)]),
            ("FLUSHALL", [("CLIENT", "REPLY", "OFF"), ("FLUSHALL",)])]
        node.ask("SCRIPT", "LOAD", flush)
        for count, (command, requests) in enumerate(routes, start=1):
            with self.subTest(requests), node.connect() as client:
                client.call_all([("AUTH", "ann", "secret"), ("CLIENT", "SETNAME", f"job{count}")])
                address = re.search(r" addr=(\S+)", client.call("CLIENT", "INFO").decode())[1]
                revision = client.call("RAM.CAS", "key", 0, "value") + 1
                client.send_all(requests)
                node.wait_logged(re.escape(
                    f"a flush emptied the table '0' (1 key) revision={revision} node=n1 "
                    f"command={command} client={address} name=job{count} user=ann\n"))
                other.wait_logged(rf"\(1 key\) revision={revision} node=n1\n")
                self.assertEqual(len(flush_lines(node)), count)

    def test_a_flush_that_deletes_nothing_is_not_logged_and_blames_nobody(self):
        (node,) = self.bed.cluster(1)
        with node.connect() as innocent, node.connect() as guilty:
            innocent.call_all([("CLIENT", "SETNAME", "innocent"), ("FLUSHALL",), ("WATCH", "key")])
            guilty.call("RAM.IN", "a\nb", "SET", "key", "value")
            guilty.call("SET", "key", "value")
            self.assertIsNone(innocent.call_all([("MULTI",), ("FLUSHALL",), ("EXEC",)])[-1])
            guilty.call_all([("RAM.DROP", "a\nb"), ("FLUSHALL",)])
        node.wait_logged("command=FLUSHALL")
        self.assertEqual(len(flush_lines(node)), 2)
        self.assertIn(r"the table 'a\x0ab' (1 key)", node.log())
        self.assertNotIn("innocent", node.log())

    def test_many_flushes_neither_fill_the_log_nor_hide_a_large_one(self):
        (node,) = self.bed.cluster(1)
        with node.connect() as client:
            client.call_all([("RAM.IN", "users", "SET", i, i) for i in range(50)])
            last = node.status()["revision"]
            client.call_all([("SET", "key", "value"), ("FLUSHDB",)] * 500 + [("FLUSHALL",)])
        node.wait_logged(r"the table 'users' \(50 keys\)")
        self.assertIn(f" revision={last + 2} ", flush_lines(node)[0])
        self.assertEqual(len(flush_lines(node)), 21)


class Undo(unittest.TestCase):
    def setUp(self):
        self.bed = self.enterContext(shards.Deployment(size=1, durable=True))

    def durable(self, size):
        clients, peers = nodes.free_ports(size), nodes.free_ports(size)
        cluster = [self.bed.add(f"n{i + 1}", clients[i], peers[i],
                                [f"127.0.0.1:{port}" for port in peers],
                                ("--data-dir", str(self.bed.directory / f"n{i + 1}"))).start()
                   for i in range(size)]
        return [node.wait_ok() for node in cluster]

    def follow_manual(self, containing, node, **variables):
        """Runs that block as at the machine of `node`, and returns its output."""
        (block,) = (text for text in re.findall(r"(?ms)^ *```sh\n(.*?)^ *```", MANUAL.read_text())
                    if containing in text)
        block = textwrap.dedent(block).replace("/var/lib/ram/n1", f"../{node.name}")
        home = self.bed.directory / f"home-of-{node.name}"
        home.mkdir(exist_ok=True)
        program = pathlib.Path(nodes.BINARY).resolve()
        done = subprocess.run(
            ["bash", "-ec", f'ram() {{ "{program}" "$@"; }}\n{block}'], cwd=home, text=True,
            capture_output=True, check=False, timeout=nodes.PATIENCE,
            env={**nodes.ENVIRONMENT, "RAM_ADDRESS": shards.address_of(node), **variables})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def undo_at(self, node, before_loading=lambda: None):
        revision = logged_revision(node)
        self.assertIn(f"add --before {revision}\n", self.follow_manual("cp -a", node))
        self.follow_manual("--before", node, REVISION=str(revision))
        self.follow_manual("--output after.ram", node)
        before_loading()
        self.follow_manual("ram load before.ram", node)

    def dump(self, directory, *flags):
        output = self.bed.directory / "out.ram"
        output.unlink(missing_ok=True)
        code, _, error = nodes.run("dump", "--data-dir", str(self.bed.directory / directory),
                                   "--output", str(output), *map(str, flags))
        self.assertEqual(output.exists(), code == 0, error)
        return code, output.read_bytes() if code == 0 else error

    def test_the_procedure_after_a_restart_and_with_later_writes(self):
        cluster = self.durable(3)
        with cluster[0].connect() as client:
            client.call_all([("SET", i, VALUE) for i in range(KEYS)])
            for node in cluster:
                node.ask("SAVE")
            client.call_all([("RAM.IN", "jobs", "RPUSH", "queue", "a", "b"),
                             ("SET", "session", "ann", "EX", 3600), ("FLUSHALL",),
                             ("SET", 0, "newer"), ("SET", "later", "yes")])
        restarted = cluster[1]
        logged_revision(restarted)
        restarted.kill(signal.SIGTERM)
        restarted.start().wait_ok()
        self.undo_at(restarted)
        with cluster[2].connect() as client:
            self.assertEqual(client.call("MGET", *range(KEYS), "later"),
                             [b"newer", *[VALUE] * (KEYS - 1), b"yes"])
            self.assertIn(client.call("TTL", "session"), range(3000, 3700))
            client.call("SELECT", "jobs")
            self.assertEqual(client.call("LRANGE", "queue", 0, -1), [b"a", b"b"])

    def test_the_procedure_for_a_dropped_ordered_table(self):
        (node,) = self.durable(1)
        with node.connect() as client:
            client.call_all([("RAM.CREATE", "t", "ORDERED"), ("SELECT", "t"), ("SET", "a", 1),
                             ("RAM.DROP", "t"), ("SET", "b", 2)])
            self.undo_at(node, lambda: client.call("RAM.DROP", "t"))
            self.assertEqual(client.call("RAM.RANGE", "-", "+"), [b"a", b"1", b"b", b"2"])

    def test_one_table_comes_back_through_a_scratch_node(self):
        (node,) = self.durable(1)
        with node.connect() as client:
            client.call_all([("SET", "session", 1), ("SELECT", "jobs"), ("SET", "job", 1),
                             ("FLUSHDB",), ("RAM.IN", 0, "DEL", "session")])
            shutil.copytree(self.bed.directory / "n1", self.bed.directory / "copy")
            self.dump("copy", "--before", logged_revision(node))
            scratch = self.bed.add("d1", *nodes.free_ports(2), flags=(
                "--bootstrap-from", str(self.bed.directory / "out.ram"))).start().wait_ok()
            code, _, error = nodes.run("load", f"redis://{shards.address_of(scratch)}/jobs",
                                       shards.address_of(node))
            self.assertEqual(code, 0, error)
            self.assertEqual(client.call("GET", "job"), b"1")
        self.assertEqual(node.ask("EXISTS", "session"), 0)

    def test_a_write_that_may_not_be_committed_is_pointed_out(self):
        (node,) = self.durable(1)
        for number in range(3):  # each write records that the one before it was committed
            revision = node.ask("RAM.CAS", number, 0, "value")
        node.kill()
        said = [nodes.run("dump", "--data-dir", str(self.bed.directory / "n1"), "--before",
                          str(before), "-o", str(self.bed.directory / "out.ram"))[2]
                for before in (revision, revision + 1)]
        self.assertEqual(said[0], "")
        self.assertIn("do not say whether the last of these writes were committed", said[1])

    def test_the_procedure_with_shards(self):
        self.bed.start("a", "b")
        with self.bed.client() as client:
            for i in range(100):
                client.call("SET", f"key{i}", i)
            for node in self.bed.running():
                node.ask("FLUSHALL")
            for i in range(10):
                client.call("SET", f"key{i}", "newer")
            for node in self.bed.running():
                self.undo_at(node)
            self.assertEqual([client.call("GET", f"key{i}") for i in range(100)],
                             [b"newer"] * 10 + [b"%d" % i for i in range(10, 100)])

    def test_a_copy_that_is_taken_during_writes_is_enough(self):
        (node,) = self.durable(1)
        node.ask("SET", "key", "precious")
        node.ask("FLUSHALL")
        node.ask("SET", "later", "torn" * 1000)
        with contention.writing([node], "INCR", "n"):
            nodes.wait_until(lambda: int(node.ask("GET", "n") or 0) > 50, "it writes")
            shutil.copytree(self.bed.directory / "n1", self.bed.directory / "copy")
        (log,) = (path for path in (self.bed.directory / "copy").glob("log-*")
                  if b"torntorn" in path.read_bytes())
        with open(log, "r+b") as file:  # as if the copy had passed there before the write
            file.seek(file.read().index(b"torntorn") // 4096 * 4096)
            file.write(bytes(4096))
        code, dump = self.dump("copy", "--before", logged_revision(node))
        self.assertEqual(code, 0, dump)
        self.assertIn(b"precious", dump)
        self.assertRegex(self.dump("copy", "--before", logged_revision(node) + 18)[1],
                         "is damaged, and cannot give")

    def test_each_revision_of_writes_that_share_a_commit(self):
        (node,) = self.durable(1)
        script = node.ask("SCRIPT", "LOAD", "return redis.call('set', KEYS[1], ARGV[1])")
        with node.connect() as client:
            first = client.call("RAM.CAS", "key", 0, "value0")
            client.call_all([("SET", "key", f"value{i}") for i in range(1, 4)])
            client.call_all([("EVALSHA", script, 1, "key", f"value{i}") for i in range(4, 8)])
        node.kill()
        for i in range(8):
            self.assertEqual(re.findall(rb"value\d", self.dump("n1", "--before", first + i + 1)[1]),
                             [b"value%d" % i])

    def test_a_save_erases_and_mistakes_are_explained(self):
        (node,) = self.durable(1)
        with node.connect() as client:
            flush = client.call("RAM.CAS", "key", 0, "precious") + 1
            client.call_all([("FLUSHALL",), ("SAVE",), ("SET", "a", 1)])
        node.kill()
        for before, code, text in (
                (flush, 1, f"only from revision {flush} on, so --before must be {flush + 1} or"),
                (flush + 3, 1, f"ends with revision {flush + 1}"), (0, 2, "is not a revision"),
                ("1h", 2, "is not a revision"), ("", 2, "is not a revision")):
            said = self.dump("n1", "--before", before)
            self.assertEqual(said[0], code)
            self.assertIn(text, said[1])
        self.assertEqual(self.dump("n1", "--before", flush + 1)[0], 0)
        self.assertNotIn(b"precious", b"".join(path.read_bytes()
                                               for path in (self.bed.directory / "n1").iterdir()))
        code, _, error = nodes.run("dump", "--before", "2")
        self.assertEqual(code, 2)
        self.assertIn("add --data-dir", error)


if __name__ == "__main__":
    unittest.main()
