"""A live migration whose source Sentinel replaces, and what a migration says that it leaves behind.
test_follow_interrupted.py has a failover at each step."""

import contextlib
import re
import shlex
import socket
import subprocess
import unittest

import redis

import support
from support import nodes
from test_follow import Case, WithSource, info, min_replicas, position, run


def fill(port, first, end):
    run(port, "MSET " + " ".join(f"key{number} 1" for number in range(first, end)))


class Sentinel(WithSource):
    def setUp(self):
        super().setUp()
        self.replica = self.start_replica()
        (self.sentinel_port,) = nodes.free_ports(1)
        file = self.directory / "sentinel.conf"
        file.write_text(f"bind 127.0.0.1\nport {self.sentinel_port}\ndir {self.directory}\n"
                        f"sentinel monitor mymaster 127.0.0.1 {self.source} 1\n")
        self.sentinel = self.enterContext(subprocess.Popen(
            [self.servers[self.source].process.args[0], file, "--sentinel"],
            stdout=subprocess.DEVNULL))
        self.addCleanup(self.sentinel.kill)
        fill(self.source, 0, 500)
        nodes.wait_until(lambda: not info(self.source)["rdb_bgsave_in_progress"], "it can save")
        run(self.source, "SAVE")
        fill(self.source, 500, 700)
        nodes.wait_until(lambda: run(self.replica, "DBSIZE") == 701, "the replica has all keys")
        nodes.wait_until(lambda: self.ask_sentinel("REPLICAS"), "Sentinel knows the replica")

    def ask_sentinel(self, subcommand):
        with contextlib.suppress(redis.RedisError):
            return run(self.sentinel_port, f"SENTINEL {subcommand} mymaster")

    def fail_over(self, demotes=False):
        """Sentinel demotes the old master some seconds later, unless it is stopped before."""
        def is_promoted():
            # Sentinel closes all client connections of the replica that it promotes.
            with contextlib.suppress(redis.ConnectionError):
                return info(self.replica)["role"] == "master"
        nodes.wait_until(lambda: self.ask_sentinel("FAILOVER"), "the failover begins")
        nodes.wait_until(is_promoted, "it has promoted one")
        if not demotes:
            self.sentinel.kill()
        run(self.replica, "SET after 1")

    def assert_names_new_master(self, text):
        self.assertRegex(text.splitlines()[-1],
                         rf"To resume: ram load --\S+ .*redis://127.0.0.1:{self.replica} ")
        self.assertEqual(position(self.port)[0], "following")
        self.assertGreaterEqual(run(self.port, "DBSIZE"), 701)

    def finish_as_advised(self, text):
        self.assert_names_new_master(text)
        told = self.run_advice(text, "--cut-over")
        self.assertEqual((run(self.port, "DBSIZE"), run(self.port, "INCR after")), (702, 2))
        return told

    def test_no_cut_over_at_a_master_that_was_replaced(self):
        self.follow()
        self.catch_up()
        self.fail_over()
        self.assert_names_new_master(self.load("--cut-over", "--writers-stopped", code=1))
        advice = self.load("--cut-over", code=1)
        self.assertEqual([min_replicas(port) for port in (self.source, self.replica)], [0, 0])
        self.assertIn(f"also block the former master 127.0.0.1:{self.source}",
                      self.finish_as_advised(advice))
        self.assertEqual([min_replicas(port) for port in (self.source, self.replica)], [1000, 1000])
        self.assertEqual(self.loader.wait(120), 0)
        self.assertIn(f"its source was 127.0.0.1:{self.replica}", self.log.read_text())
        self.assertNotIn("not blocked", self.log.read_text())
        # tidy: peer: lifts the fence, as an operator might
        run(self.source, "CONFIG SET min-replicas-to-write 0")
        self.assertIn("former master still takes writes", self.load("--follow", code=1))

    def test_a_master_that_returns_from_its_rdb_file_does_not_replace_the_copy(self):
        self.follow()
        self.catch_up()
        self.servers[self.source].stop()
        self.fail_over()
        self.assertEqual(self.loader.wait(120), 1)
        self.assert_names_new_master(self.log.read_text())
        self.assert_names_new_master(self.load("--cut-over", code=1))
        self.start_server(port=self.source)
        self.assertEqual(run(self.source, "DBSIZE"), 501)
        self.assert_names_new_master(self.load("--follow", code=1))
        advice = self.load("--cut-over", code=1)
        self.assertIn("may have lost writes when it restarted",
                      self.load("--follow", "--block-replicas", "none", code=1))
        self.finish_as_advised(advice)

    def test_it_resumes_after_sentinel_has_demoted_the_master(self):
        self.follow()
        self.catch_up()
        self.fail_over(demotes=True)
        self.assertEqual(self.loader.wait(120), 1)
        self.assert_names_new_master(self.log.read_text())
        self.finish_as_advised(self.load("--cut-over", code=2))


class Replicas(WithSource):
    def test_a_replica_that_attaches_later_and_a_second_failover_are_noticed(self):
        self.follow()
        self.catch_up()
        replica = self.start_replica()
        self.wait_for(lambda: f"seen=127.0.0.1:{replica}" in " ".join(position(self.port)),
                      "the loader has seen it")
        nodes.wait_until(lambda: run(replica, "GET k"), "the replica has the data")
        for _ in range(2):
            run(replica, f"REPLICAOF 127.0.0.1 {nodes.free_ports(1)[0]}")
            run(replica, "REPLICAOF NO ONE")
        run(replica, "INCR k")
        self.assertIn("starting over", self.run_advice(self.load("--cut-over", code=1),
                                                       "--cut-over"))
        self.assertEqual(run(self.port, "INCR k"), 3)

    def follow_the_promoted(self, replica, *flags):
        """The old master has a write that the new one lacks. Returns the old one's port."""
        self.follow(*flags)
        self.catch_up()
        nodes.wait_until(lambda: run(replica, "GET k"), "the replica has the data")
        run(replica, "REPLICAOF NO ONE")
        run(self.source, "SET lost 1")
        self.catch_up()
        self.kill_loader()
        former, self.source, self.url = self.source, replica, f"redis://127.0.0.1:{replica}"
        self.follow()
        self.wait_for(lambda: "that the new master lacks" in self.log.read_text(), "it starts over")
        self.catch_up()
        self.assertIsNone(run(self.port, "GET lost"))
        return former

    def test_a_later_loader_fences_the_former_master_although_no_list_names_it(self):
        replica = self.start_replica()
        former = self.follow_the_promoted(replica, "--block-replicas", f"127.0.0.1:{replica}")
        self.load("--cut-over")
        self.assertEqual(min_replicas(former), 1000)

    def test_a_former_master_that_is_gone_is_named(self):
        former = self.follow_the_promoted(self.start_replica())
        self.servers[former].stop()
        self.assertIn(f"will not block the former master 127.0.0.1:{former}",
                      self.load("--cut-over"))

    def test_a_disconnected_replica_is_fenced_and_a_detached_one_can_be_left_out(self):
        cut_off, detached = self.start_replica(), self.start_replica()
        self.follow()
        self.catch_up()
        run(cut_off, f"REPLICAOF 127.0.0.1 {nodes.free_ports(1)[0]}")
        run(detached, "REPLICAOF NO ONE")
        self.assertIn("name only the other replicas with --block-replicas",
                      self.load("--cut-over", code=1))
        self.servers[detached].stop()
        self.assertIn(f"{detached} has disconnected", self.load("--cut-over"))
        self.assertEqual(min_replicas(cut_off), 1000)

    def test_a_former_replica_that_hangs_is_not_asked_between_the_lag_check_and_the_fence(self):
        replica = self.start_replica()
        self.follow()
        self.catch_up()
        self.kill_loader()
        self.servers[replica].stop()
        nodes.wait_until(lambda: info(self.source)["connected_slaves"] == 0, "both are gone")
        frozen = self.enterContext(socket.create_server(("127.0.0.1", replica)))
        frozen.settimeout(nodes.PATIENCE)
        self.follow("--cut-over")
        for _ in ("at its start", "once it has caught up"):
            self.enterContext(frozen.accept()[0])
        run(self.source, "INCR k")
        self.assertEqual(self.loader.wait(120), 0)
        self.assertIn(f"{replica} has disconnected", self.log.read_text())
        self.assertEqual(run(self.port, "GET k"), b"2")
        frozen.setblocking(False)
        self.assertRaises(BlockingIOError, frozen.accept)

    def test_a_replica_that_was_detached_on_purpose_is_left_out_as_advised(self):
        replica = self.start_replica()
        self.follow()
        self.catch_up()
        run(replica, "REPLICAOF NO ONE")
        self.assertIn("--block-replicas, or none", self.load("--cut-over", code=1))
        self.load("--cut-over", "--block-replicas", "none")
        self.assertEqual((run(self.port, "INCR k"), run(replica, "INCR k")), (2, 2))


class LeftBehind(WithSource):
    def test_settings_and_users_are_named_until_they_are_copied_as_advised(self):
        settings = {"maxmemory-policy": "allkeys-lru", "notify-keyspace-events": "Ex",
                    "timeout": 300}
        for name, value in settings.items():
            run(self.source, f"CONFIG SET {name} {value}")  # tidy: peer: they must be named
        run(self.source, "ACL SETUSER shop on >secret ~cart:* +@read")
        self.follow()
        self.catch_up()
        told = self.log.read_text()
        self.assertEqual(re.findall(r"setting (\S+) .* not carried over", told), list(settings))
        self.assertIn("users are not carried over: shop;", told)
        for command in re.findall(r"run in ram: (.*)", told):
            self.node.ask(*shlex.split(command))
        file = self.directory / "users"
        file.write_text(support.run("redis-cli", "-p", str(self.source), "ACL", "LIST"))
        command = re.search(r"as FILE, and run (.*)", told)[1].replace("FILE", str(file))
        self.assertEqual(nodes.run(*shlex.split(command)[1:])[0], 0)
        self.assertEqual(re.findall(r"(\S+) \S+ \S+ not carried over", self.load("--cut-over")),
                         ["timeout"])
        with redis.Redis(port=self.port, username="shop", password="secret") as client:
            self.assertIsNone(client.get("cart:1"))

    def is_stalled(self):
        return "migration-stalled" in self.node.status()["health_codes"]

    def test_status_shows_that_the_loader_or_the_source_is_gone(self):
        self.follow()
        self.catch_up()
        self.kill_loader()
        nodes.wait_until(self.is_stalled, "the node misses the loader")
        code, text, _ = nodes.run("status", self.address)
        self.assertEqual(code, 0)
        self.assertRegex(text, r"last contact \d+ s ago.*ram load --follow.*new master")
        self.assertNotIn("RAM.IMPORT END", text)
        self.follow()
        self.wait_for(lambda: not self.is_stalled(), "the loader is back")
        self.servers[self.source].stop()
        self.wait_for(self.is_stalled, "the node misses the source")
        self.load("--abort")
        self.assertEqual(self.loader.wait(120), 1)
        nodes.wait_until(lambda: not self.is_stalled(), "the migration has ended")


class Advice(Case):
    def setUp(self):
        super().setUp()
        self.start_ram()

    def test_a_managed_source_is_copied_as_advised(self):
        # tidy: peer: as a managed service does
        self.start_source("--rename-command", "REPLCONF", "", "--rename-command", "CONFIG", "")
        run(self.source, "SET k 1")
        for flag in ("--follow", "--cut-over"):
            advice = self.load(flag, code=1)
            self.assertNotIn("--writers-stopped", advice)
        command = re.search(r"without --follow: ram (.*?)\. ", advice)[1]
        self.assertEqual(nodes.run(*shlex.split(command))[0], 0)
        self.assertEqual(run(self.port, "INCR k"), 2)

    def test_the_names_of_a_certificate_are_printed(self):
        key, certificate = self.directory / "key", self.directory / "cert"
        support.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=redis", "-addext",
                    "subjectAltName=DNS:localhost,IP:::1", "-keyout", key, "-out", certificate)
        (port,) = nodes.free_ports(1)
        # tidy: peer: TLS is the subject
        self.start_source("--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key,
                          "--tls-auth-clients", "no")
        self.url = f"rediss://127.0.0.1:{port}"
        for flags in ((), ("--follow",)):
            advice = self.load(*flags, "--source-tls-ca", certificate, code=1)
            self.assertIn("(it is for localhost, ::1); use a host that the certificate", advice)
            self.assertNotIn("tls-ca", advice)
        self.url = f"rediss://localhost:{port}"
        self.load("--source-tls-ca", certificate)

    def test_options_and_unknown_databases_in_a_url(self):
        self.start_source()
        plain = self.url
        for suffix, why in (("/0?ssl_cert_reqs=none", "takes no options"),
                            ("?db=0&password=secret", "takes no options"),
                            ("/0?", "takes no options"), ("/zero", "has no database 'zero'"),
                            ("/99", "has no database '99'")):
            self.url = plain + suffix
            advice = self.load(code=2)
            self.assertIn(why, advice)
            self.assertNotRegex(advice, "resume|secret")
        self.url = plain + "/0"
        self.load()


if __name__ == "__main__":
    unittest.main(verbosity=2)
