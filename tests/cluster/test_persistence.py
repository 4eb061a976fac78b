"""`ram serve --data-dir` on healthy disks: restarts, commands, status, and turning it on and off.
`kill -9` keeps the page cache, so nothing here shows that a sync is missing."""

import os
import pathlib
import shutil
import signal
import socket
import stat
import time
import unittest
import urllib.request

import every_type
import nodes
import resp
import watchdogs
from rolling import refusal, replace

FAR = 4_102_444_800


def info(node, section="persistence"):
    lines = node.ask("INFO", section).decode().splitlines()
    return dict(line.split(":", 1) for line in lines[1:])


def start(cluster):
    for node in cluster:
        node.start()
    return [node.wait_ok() for node in cluster]


def stop(cluster, number=signal.SIGKILL):
    """Returns the exit codes."""
    for node in cluster:
        node.process.send_signal(number)
    return [node.process.wait(nodes.PATIENCE) for node in cluster]


def ram(verb, node):
    return nodes.run(verb, f"127.0.0.1:{node.client_port}", timeout=nodes.PATIENCE)


class WithDisks(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def directory(self, node):
        return self.nodes.directory / "data" / node.name

    def files(self, node):
        return {path.name.partition("-")[0] for path in self.directory(node).iterdir()}

    def add(self, *names, flags=()):
        """Nodes that join each other, on new ports, not yet started."""
        peers = nodes.free_ports(len(names))
        join = [f"127.0.0.1:{port}" for port in peers] if len(names) > 1 else []
        added = [self.nodes.add(name, *nodes.free_ports(1), port, join, flags)
                 for name, port in zip(names, peers)]
        return [node.told("--data-dir", self.directory(node)) for node in added]


class SingleNode(WithDisks):
    def test_the_data_survives_every_way_to_stop(self):
        node, = start(self.add("n1"))
        self.assertEqual(info(node)["ram_disk_start"], "empty")
        member = node.status()["id"]

        def shut_down(*options):
            self.assertRaisesRegex(resp.Unknown, "closed", node.ask, "SHUTDOWN", *options)
            return node.process.wait(nodes.PATIENCE)

        ways = [lambda: node.kill(signal.SIGINT), lambda: node.kill(signal.SIGTERM),
                lambda: node.kill() + signal.SIGKILL, lambda: shut_down("NOSAVE"),
                lambda: ram("leave", node)[0] or node.process.wait(nodes.PATIENCE),
                lambda: shut_down("SAVE")]
        for count, way in enumerate(ways, start=1):
            node.ask("INCR", "runs")
            self.assertEqual(way(), 0, count)
            node.start().wait_ok()
            self.assertEqual(int(node.ask("GET", "runs")), count)
            self.assertEqual(info(node)["ram_disk_start"], "resumed")
            self.assertEqual(node.status()["id"], member)
        self.assertEqual(self.files(node), {"lock", "manifest", "log", "snapshot"})
        paths = [self.directory(node), *self.directory(node).iterdir()]
        self.assertEqual([stat.S_IMODE(path.stat().st_mode) for path in paths],
                         [0o700] + [0o600] * (len(paths) - 1))

    def test_a_memory_limit_that_was_set_at_run_time_ends_with_the_process(self):
        node, = self.add("n1", flags=("--max-memory", str(256 << 20)))
        for _ in range(2):
            node.start().wait_ok()
            self.assertEqual(int(info(node, "memory")["maxmemory"]), 256 << 20)
            node.ask("CONFIG", "SET", "maxmemory", 128 << 20)
            self.assertEqual(int(info(node, "memory")["maxmemory"]), 128 << 20)
            node.kill()

    def test_an_unusable_directory_is_refused_with_the_reason(self):
        node, = start(self.add("n1"))

        def assert_refused(directory, reason):
            code, _, error = nodes.run("serve", "--name", "n2", "--listen", "127.0.0.1:0",
                                       "--cluster-listen", "127.0.0.1:0", "--data-dir", directory)
            self.assertEqual(code, 1, error)
            self.assertIn(f"{directory}{reason}", error)

        assert_refused(self.directory(node), " is in use by another process")
        node.kill()
        assert_refused(self.directory(node), " belongs to the node n1")
        assert_refused(node.log_path / "data", ": Not a directory")
        assert_refused("~/data", " starts with ~")

    def test_the_log_says_that_a_file_of_redis_is_not_loaded(self):
        node, = self.add("n1")
        self.directory(node).mkdir(parents=True)
        (self.directory(node) / "dump.rdb").touch()
        node.told("--data-dir", self.directory(node)).start().wait_ok()
        node.wait_logged("does not load .*dump.rdb")

    def test_the_watchdog_holds_no_file_of_the_directory(self):
        node, = self.add("n1")
        config = self.nodes.directory / "ram.toml"
        config.write_text(f'data-dir = "{self.directory(node)}"\ncount-downtime = true\n')
        node.told("--config", config).start().wait_ok()
        lock = str(self.directory(node).resolve() / "lock")

        def open_files(pid):
            return [os.path.realpath(link) for link in pathlib.Path(f"/proc/{pid}/fd").iterdir()]

        node.pause()
        self.assertIn(lock, open_files(node.process.pid))
        self.assertNotIn(lock, open_files(watchdogs.of(node)))

    def test_stored_users_apply_from_the_first_connection_after_a_restart(self):
        node, = start(self.add("n1"))
        node.ask("ACL", "SETUSER", "admin", "on", ">secret", "~*", "+@all")
        node.ask("ACL", "SETUSER", "default", "-@admin")
        node.kill(signal.SIGTERM)
        # It waits for the silent address before it uses its data.
        silent = f"127.0.0.1:{nodes.free_ports(1)[0]}"
        node.told("--data-dir", self.directory(node), "--join", silent).start()
        nodes.wait_until(node.status, "it listens")

        def is_ready_after_refusals():
            is_ready = node.is_ok()
            for line in "RAM.LEAVE", "SHUTDOWN", "RAM.RECOVER", "CONFIG SET maxclients 9":
                with self.assertRaisesRegex((resp.NotApplied, resp.CommandError), "LOADING|NOPERM"):
                    node.ask(*line.split())
            return is_ready
        nodes.wait_until(is_ready_after_refusals, "it has resumed")

    def test_a_node_with_an_empty_directory_can_be_shut_down_before_it_joins(self):
        node = self.add("n1", "n2")[0].start()
        nodes.wait_until(lambda: node.status().get("disk_start") == "empty", "it has loaded")
        self.assertRaisesRegex(resp.Unknown, "closed", node.ask, "SHUTDOWN")
        self.assertEqual(node.process.wait(nodes.PATIENCE), 0)

    def test_the_last_step_of_a_restart_replays_a_bounded_amount_of_work(self):
        """Only the writes of that step enter the history of watches."""
        node, = start(self.add("n1"))
        node.ask("RPUSH", "list", *range(20_000))
        early = node.ask("RAM.WATCH", "key")
        with node.connect() as client:
            client.call_all([("LINSERT", "list", "AFTER", 19_999, "x")] * 300)
        late = node.ask("RAM.WATCH", "key")
        node.ask("SET", "key", 1)
        self.assertEqual(node.ask("RAM.WATCH", "key", "AFTER", early), early)
        node.kill(signal.SIGTERM)
        self.assertEqual(node.start().wait_ok().ask("RAM.WATCH", "key", "AFTER", late), late)
        self.assertIn("GONE", refusal(node, "RAM.WATCH", "key", "AFTER", early))

    def test_an_outage_shortens_ttls_only_with_count_downtime(self):
        pausing, counting = both = start(self.add("a") + self.add("b", flags=["--count-downtime"]))
        began = time.monotonic()
        for node in both:
            node.ask("SET", "long", 1, "EX", 3600)
        counting.ask("SET", "short", 1, "EX", 10)
        stop(both)
        time.sleep(10.5)  # the outage; ten seconds or less never count
        start([counting, pausing])
        self.assertIsNone(counting.ask("GET", "short"))
        self.assertIn(counting.ask("TTL", "long"), range(3000, 3591))
        self.assertGreater(pausing.ask("TTL", "long") + time.monotonic() - began, 3609)
        nodes.wait_until(lambda: "--count-downtime" in pausing.log(), "the log names the option")


class Commands(WithDisks):
    def setUp(self):
        super().setUp()
        self.page = f"127.0.0.1:{nodes.free_ports(1)[0]}"
        self.node, = start(self.add("n1", flags=("--http-listen", self.page)))
        self.node.wait_listening()

    def wait_saved(self):
        nodes.wait_until(lambda: info(self.node)["rdb_bgsave_in_progress"] == "0", "it is saved")
        self.assertEqual(info(self.node)["rdb_last_bgsave_status"], "ok")
        self.assertEqual(info(self.node)["rdb_changes_since_last_save"], "0")

    def test_each_command_saves_a_snapshot(self):
        for command, reply in (("SAVE", b"OK"), ("BGSAVE", b"Background saving started"),
                               ("BGREWRITEAOF", b"Background append only file rewriting started")):
            self.node.ask("INCR", "key")
            self.assertEqual(info(self.node)["rdb_changes_since_last_save"], "1")
            began = int(time.time())
            self.assertEqual(self.node.ask(command), reply)
            self.wait_saved()
            self.assertGreaterEqual(self.node.ask("LASTSAVE"), began)
            self.assertEqual(int(info(self.node)["rdb_last_save_time"]), self.node.ask("LASTSAVE"))
        self.assertEqual(self.node.ask("SAVE"), b"OK")  # with nothing new

    def test_in_transactions_and_scripts(self):
        with self.node.connect() as client:
            replies = client.call_all([("MULTI",), ("SET", "a", 1), ("BGSAVE",),
                                       ("WAITAOF", 1, 1, 0), ("EXEC",)])
            self.assertEqual(replies[-1], [b"OK", b"Background saving scheduled", [1, 0]])
            self.wait_saved()
            for command in ("SAVE", "SHUTDOWN"):
                client.call("MULTI")
                self.assertRaisesRegex(resp.CommandError, "not allowed", client.call, command)
                self.assertRaisesRegex(resp.CommandError, "EXECABORT", client.call, "EXEC")
        script = "EVAL", "return redis.call(unpack(ARGV))", 0
        self.assertEqual(self.node.ask(*script, "LASTSAVE"), self.node.ask("LASTSAVE"))
        for line in ("SAVE", "BGSAVE", "BGREWRITEAOF", "SHUTDOWN", "WAITAOF 1 0 0"):
            self.assertIn("not allowed from script", refusal(self.node, *script, *line.split()))

    def test_only_waitaof_needs_no_admin_rights(self):
        self.node.ask("ACL", "SETUSER", "app", "on", ">secret", "+@all", "-@admin")
        with self.node.connect() as client:
            client.call("AUTH", "app", "secret")
            for command in ("SAVE", "BGSAVE", "BGREWRITEAOF", "LASTSAVE", "SHUTDOWN"):
                self.assertRaisesRegex(resp.CommandError, "NOPERM", client.call, command)
            self.assertEqual(client.call("WAITAOF", 1, 0, 0), [1, 0])

    def test_clients_may_disconnect_while_they_wait(self):
        self.node.ask("SET", "key", "v" * 1_000_000)
        with socket.create_connection(("127.0.0.1", self.node.client_port)) as hasty:
            hasty.sendall(b"SAVE\r\n")
        nodes.wait_until(lambda: info(self.node)["rdb_changes_since_last_save"] == "0", "saved")
        with self.node.connect() as client:
            self.assertEqual(client.call("WAITAOF", 0, 1, 1), [1, 0])
            client.send("WAITAOF", 1, 1, 0)
            nodes.wait_until(lambda: info(self.node, "clients")["blocked_clients"] == "1", "waits")
        nodes.wait_until(lambda: info(self.node, "clients")["blocked_clients"] == "0", "it is gone")
        self.assertEqual(self.node.kill(signal.SIGTERM), 0)

    def test_config_info_and_metrics(self):
        self.node.ask("SET", "key", 1)
        for name, value in (("appendonly", "yes"), ("appendfsync", "always"),
                            ("dir", str(self.directory(self.node)))):
            self.assertEqual(resp.as_map(self.node.ask("CONFIG", "GET", name)), {name: value})
            self.assertIn("--data-dir", refusal(self.node, "CONFIG", "SET", name, "no"))
        self.assertIn("restart", refusal(self.node, "CONFIG", "SET", "data-dir", "other"))
        fields = info(self.node)
        self.assertEqual(fields, fields | {"ram_durable": "1", "ram_disk": "ok", "loading": "0",
                                           "aof_enabled": "1", "aof_last_write_status": "ok"})
        self.assertGreater(int(fields["ram_disk_bytes"]), 0)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.page}/metrics", timeout=nodes.PATIENCE) as page:
            lines = page.read().decode().splitlines()
        samples = dict(line.split() for line in lines if line.startswith("ram_d"))
        self.assertEqual(samples["ram_durable"], "1")
        self.assertEqual(samples['ram_disk_state{state="ok"}'], "1")
        buckets = [int(count) for name, count in samples.items() if "_seconds_bucket" in name]
        self.assertEqual(buckets, sorted(buckets))
        self.assertGreater(buckets[-2], 0)
        self.assertEqual(buckets[-1], int(samples["ram_disk_syncs_total"]))


class Cluster(WithDisks):
    def add_three(self):
        return self.add("n1", "n2", "n3")

    def fill(self, node):
        with node.connect() as client:
            client.call_all([
                ("FUNCTION", "LOAD", every_type.LIBRARY), ("RAM.CREATE", "ordered", "ORDERED"),
                ("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@all"),
                *(words for size in every_type.SIZES
                  for words in every_type.writes_of_every_type(size, size)),
                ("GEOADD", "places", 13.4, 52.5, "Berlin"), ("SET", "large", "xyz" * 1_000_000),
                ("SET", "ttl", 1, "EX", 3600), ("SET", "expired", 1, "PX", 1),
                ("HSET", "fields", "ends", 1, "stays", 2, "expired", 3),
                ("HEXPIREAT", "fields", FAR, "FIELDS", 1, "ends"),
                ("HPEXPIRE", "fields", 1, "FIELDS", 1, "expired"),
                ("RAM.ONCE", "token", "INCR", "once")])
        self.sha = node.ask("SCRIPT", "LOAD", "return 7")
        nodes.wait_until(lambda: node.ask("HLEN", "fields") == 2 and not node.ask("GET", "expired"),
                         "they have expired")
        self.stored = every_type.contents(node)
        self.assertTrue(all(self.stored))

    def check(self, node):
        self.assertEqual(info(node)["ram_disk_start"], "resumed")
        self.assertEqual(every_type.contents(node), self.stored)
        self.assertIn(node.ask("TTL", "ttl"), range(3000, 3601))
        with node.connect() as client:
            self.assertEqual(client.call_all([
                ("GEOSEARCH", "places", "FROMLONLAT", 13, 52, "BYRADIUS", 99, "km"),
                ("GETRANGE", "large", 2_999_996, -1), ("GET", "expired"),
                ("HEXPIRETIME", "fields", "FIELDS", 3, "ends", "stays", "expired"),
                ("RAM.ONCE", "token", "INCR", "once"), ("EVALSHA", self.sha, 0),
                ("AUTH", "shop", "secret")]),
                [[b"Berlin"], b"zxyz", None, [FAR, -1, -2], 1, 7, b"OK"])

    def test_everything_returns_from_the_log_and_from_a_snapshot_at_new_addresses(self):
        cluster = start(self.add_three())
        self.fill(cluster[0])
        token = self.enterContext(cluster[1].connect()).call("RAM.OWN", "lock", "me", "NX")
        stop(cluster)
        for node in start(cluster):
            self.assertNotIn("snapshot", self.files(node))
            self.check(node)
            node.ask("SAVE")
            self.assertIn("snapshot", self.files(node))
        cluster[0].ask("SET", "after", "the snapshot")
        stop(cluster)

        moved = start(self.add_three())
        for node in moved:
            self.check(node)
            self.assertEqual(node.ask("GET", "after"), b"the snapshot")
        self.assertEqual({member["address"] for member in moved[0].members()},
                         {node.peer for node in moved})
        self.assertGreater(nodes.wait_until(lambda: moved[0].ask("RAM.OWN", "lock", "you", "NX"),
                                            "the lock is free"), token)
        self.assertEqual(len({each["digest"] for each in nodes.wait_equal_digests(moved)}), 1)

    def test_sigterm_keeps_a_member_and_needs_no_quorum(self):
        first, second, third = cluster = start(self.add_three())
        with first.connect() as client:
            client.call("SET", "key", 1)
            self.assertEqual(client.call("WAITAOF", 1, 2, 0), [1, 2])
        self.assertRegex(ram("status", first)[1], r"(?s)the cluster is durable.*DISK(\n.* ok){3}")
        self.assertEqual(stop([third], signal.SIGTERM), [0])
        second.ask("INCR", "key")
        self.assertEqual([member["role"] for member in second.members()], ["voter"] * 3)
        for node in (second, first):
            self.assertEqual(stop([node], signal.SIGTERM), [0])

        nodes.wait_until(third.start().status, "it answers")

        def refuses_until_it_misses_the_quorum():
            for words in ("PING",), ("GET", "key"):
                self.assertRegex(refusal(third, *words), "^(LOADING|CLUSTERDOWN)", words)
            return third.status()["state"] == "no-quorum"
        nodes.wait_until(refuses_until_it_misses_the_quorum, "no quorum")
        start([first, second])
        self.assertEqual(third.wait_ok().ask("GET", "key"), b"2")
        self.assertEqual(stop(cluster, signal.SIGINT), [0, 0, 0])

    def test_a_node_without_its_data_answers_loading_also_to_logins_and_stale_reads(self):
        first, second = self.add("n1", "n2")
        nodes.wait_until(first.start().status, "it answers")
        client = self.enterContext(first.connect())
        client.call("RAM.READS", "stale")
        for line in ("GET key", "SET key 1", "SAVE", "BGSAVE", "AUTH shop secret", "AUTH secret",
                     "HELLO 2 AUTH shop secret"):
            with self.subTest(line):
                self.assertRaisesRegex(resp.NotApplied, "^LOADING", client.call, *line.split())
        second.start()
        self.assertRegex(refusal(first.wait_ok(), "AUTH", "shop", "secret"), "^WRONGPASS")
        self.assertIsNone(client.call("GET", "key"))

    def test_a_node_on_an_old_copy_of_its_directory_joins_as_a_new_member(self):
        node = start(self.add_three())[0]
        member = node.status()["id"]
        node.kill()
        old = shutil.copytree(self.directory(node), self.nodes.directory / "old")
        node.start().wait_ok().ask("SET", "key", "newer")
        node.kill()
        node.told("--data-dir", old).start().wait_ok()
        self.assertNotEqual(node.status()["id"], member)
        self.assertEqual(node.ask("GET", "key"), b"newer")

    def test_it_is_turned_on_and_off_node_by_node(self):
        cluster = start([node.told() for node in self.add_three()])

        def wait_for_disks(count):
            def agrees(node):
                status = node.status()
                disks = [each["disk"] for each in node.members() if each["role"] == "voter"]
                return (sorted(disks) == ["off"] * (3 - count) + ["ok"] * count and
                        status["durable"] == (count >= 2) and
                        ("not durable" in status["health_reason"]) == (count == 1))
            nodes.wait_until(lambda: all(map(agrees, cluster)), f"{count} of 3 voters have disks")
            code, text, _ = nodes.run("status", f"127.0.0.1:{cluster[0].client_port}", "--wait",
                                      "--allow-full", timeout=2 * nodes.PATIENCE)
            self.assertEqual(code, 0, text)

        for count, node in enumerate(cluster, start=1):
            node.ask("INCR", "steps")
            replace(node.told("--data-dir", self.directory(node)), cluster)
            wait_for_disks(count)
        stop(cluster)
        for count, node in zip((2, 1, 0), start(cluster)):
            node.ask("INCR", "steps")
            self.assertEqual(ram("leave", node)[0], 0)
            self.assertEqual(node.process.wait(nodes.PATIENCE), 0)
            self.assertEqual(self.files(node), {"lock"})
            node.told().start().wait_ok()
            wait_for_disks(count)
        self.assertEqual(cluster[0].ask("GET", "steps"), b"6")


if __name__ == "__main__":
    unittest.main()
