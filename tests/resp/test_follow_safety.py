"""The steps around a live migration: its states, its effects on the source, the fences of the
source's replicas, and the advice of each message."""

import pathlib
import random
import re
import shlex
import signal
import unittest

import redis

import support
from interceptor import Interceptor, Trap
from support import nodes
from test_follow import Case, WithSource, info, min_replicas, position, run

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/migrate-from-redis.md"


class EffectsOnTheSource(Case):
    def assert_failover_finds_no_target(self):
        run(self.source, "FAILOVER TIMEOUT 100")
        nodes.wait_until(lambda: info(self.source)["master_failover_state"] != "waiting-for-sync",
                         "the failover has chosen or timed out")
        self.assertEqual(info(self.source)["role"], "master")

    def check(self, name):
        self.start_ram()
        # tidy: peer: with a PING, the offset of the idle source would not stay 0
        self.start_source("--repl-ping-replica-period", 3600, "--repl-timeout", 7200,
                          "--shutdown-timeout", 3600, name=name)  # tidy: peer: no wait may end it
        self.follow()
        self.wait_for(self.loaders, "the loader is attached")
        self.assert_failover_finds_no_target()
        self.wait_for(lambda: position(self.port)[2], "the copy is complete")
        self.assert_failover_finds_no_target()
        with support.Raw(self.source) as raw:
            raw.ask("SET", "paid", 1)
            self.catch_up()
            self.assertEqual(raw.ask("WAIT", 1, 200), b":0\r\n")
        self.assert_failover_finds_no_target()

        run(self.source, "INCR paid")
        self.servers[self.source].process.terminate()
        self.servers[self.source].process.wait(nodes.PATIENCE)
        self.assertEqual(run(self.port, "GET paid"), b"2")
        self.start_server(name=name, port=self.source)
        self.catch_up()
        self.assertEqual(info(self.source)["sync_full"], 0)

    def test_redis_7_does_not_count_the_loader_for_failover_wait_or_shutdown(self):
        self.check(None)

    def test_redis_8(self):
        self.check("redis8")

    def test_valkey_9(self):
        self.check("valkey9")

    def test_a_source_that_refuses_psync_can_be_copied_as_advised(self):
        self.start_ram()
        self.start_source()
        for line in ("SET k 1", "ACL SETUSER default -psync"):
            run(self.source, line)
        self.assertIn("copy without --follow", self.load("--follow", code=1))
        self.assertEqual(position(self.port)[0], "none")
        self.load()
        self.assertEqual(run(self.port, "INCR k"), 2)


class States(WithSource):
    def test_done_is_done_until_a_new_migration_is_asked_for(self):
        self.load("--cut-over")
        run(self.port, "DEL k")
        for flag in ("--follow", "--cut-over"):
            self.assertIn("done earlier, and nothing was copied", self.load(flag))
        self.assertEqual(run(self.port, "INCR other"), 1)
        self.assertEqual(run(self.port, "GET k"), None)

        run(self.port, "RAM.IMPORT BEGIN 7")
        advice = self.load("--abort", code=1)
        self.assertEqual(run(self.port, "DEL k", 7), 0)
        self.assert_refuses(self.source, b"NOREPLICAS", "SET k 2")
        self.configure_as_advised(advice)
        self.assertIn("run FLUSHALL and FUNCTION FLUSH on the source", advice)
        run(self.source, "FLUSHALL")
        support.run("sh", "-c", f"{shlex.quote(nodes.BINARY)} dump {self.address} | "
                                f"redis-cli -p {self.source} --pipe")
        self.assertEqual(run(self.source, "KEYS *"), [b"other"])

        self.assertIn("the source is not blocked", self.load("--follow"))
        advice = self.load("--cut-over", code=1)
        self.assertIn("run RAM.DROP ram.import", advice)
        run(self.port, "RAM.DROP ram.import")
        self.assertIn("table 0 has keys", self.load("--cut-over", code=1))
        run(self.port, "FLUSHDB")
        self.assertIn("after a pause", self.load("--cut-over"))

        self.servers[self.source].stop()
        self.assertIn("done earlier", self.load("--follow"))
        self.start_source()
        self.assertIn("has completed a migration from", self.load("--follow", code=1))

    def test_a_rehearsal_is_repeated_as_advised(self):
        run(self.source, "SET k 1", 3)
        self.assertIn("and its replicas", self.load("--cut-over"))
        advice = self.load("--follow")
        self.assertRegex(advice, "CONFIG SET.*ram's tables 0, 3, which deletes.*RAM.DROP")
        self.configure_as_advised(advice)
        self.flush_as_advised(advice)
        run(self.port, re.search(r"RAM.DROP \S+", advice)[0])
        run(self.source, "INCR k")
        self.load("--cut-over")
        self.assertEqual(run(self.port, "INCR k"), 3)

    def fail_over_to(self, replica):
        run(self.source, "FAILOVER")
        nodes.wait_until(lambda: info(replica)["role"] == "master" and
                         info(self.source).get("master_link_status") == "up", "they have swapped")
        run(replica, "INCR k")

    def test_abort_after_a_failover_names_the_master_that_has_later_writes(self):
        replica = self.start_replica()
        self.follow()
        self.catch_up()
        self.kill_loader()
        self.fail_over_to(replica)
        advice = self.load("--abort")
        self.assertRegex(advice, "lacks every later write. The source is now a replica of "
                                 f"127.0.0.1:{replica}.*lose those writes")
        self.flush_as_advised(advice)
        self.url = f"redis://127.0.0.1:{replica}"
        self.load("--cut-over")
        self.assertEqual(run(self.port, "GET k"), b"2")

    def test_the_printed_command_resumes_after_a_failover(self):
        replica = self.start_replica()
        flags = ("--block-replicas", f"127.0.0.1:{replica}")
        self.follow(*flags)
        self.catch_up()
        self.fail_over_to(replica)
        self.assertEqual(self.loader.wait(120), 1)
        self.assertIn(f"To resume: ram load --follow redis://127.0.0.1:{replica} {self.address};",
                      self.log.read_text())
        told = self.run_advice(self.load("--cut-over", *flags, code=2), "--cut-over")
        self.assertIn(f"also block the former master 127.0.0.1:{self.source}", told)
        self.assertEqual(min_replicas(self.source), 1000)
        self.assertEqual(run(self.port, "INCR k"), 3)

    def test_follow_does_not_replace_a_cut_over_that_is_fencing(self):
        self.kill_cut_over_after_its_fence()
        advice = self.load("--follow", code=1)
        self.assertEqual(position(self.port)[0], "fencing")
        self.run_advice(advice, "--cut-over")
        self.assertEqual(run(self.port, "INCR k"), 2)

    def test_each_verb_reports_a_fence_that_it_does_not_know(self):
        self.load("--cut-over")
        run(self.port, "FLUSHALL")
        self.assertIn("the source refuses writes", self.load("--cut-over"))
        run(self.port, "FLUSHALL")
        self.follow()
        self.wait_for(lambda: position(self.port)[0] == "following", "it has begun")
        self.assertIn("the source refuses writes", self.log.read_text())
        advice = self.load("--abort", code=1)
        self.assertEqual(self.loader.wait(120), 1)
        run(self.source, re.search(r"CONFIG SET \S+ \d+", advice)[0])
        self.assertEqual(run(self.source, "INCR k"), 2)

    def test_the_fence_in_a_position_of_version_0_4_is_lifted(self):
        replica = self.start_replica()
        for port in (self.source, replica):
            run(port, "CONFIG SET min-replicas-to-write 1000")  # tidy: peer: the fence of 0.4
        old = f"following,127.0.0.1:{self.source},{info(self.source)['master_replid']},0,0,0,1,10,0"
        with self.node.connect() as client:
            client.call_all([["MULTI"], ["RAM.IMPORT", "BEGIN", "ram.import", "0"],
                             ["RAM.IMPORT", "WRITE"], ["SELECT", "ram.import"],
                             ["SET", "position", f"{old} 0123456789abcdef"], ["EXEC"]])
        self.run_advice(self.load("--follow", code=1), "--abort")
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [1, 1])

    def test_abort_ends_import_mode_without_a_position_or_a_source(self):
        run(self.port, "RAM.IMPORT BEGIN 7")
        self.servers[self.source].stop()
        self.assertIn("no table is in import mode now", self.load("--abort"))
        self.assertEqual(run(self.port, "INCR k", 7), 1)

    def test_abort_works_when_memory_is_full(self):
        self.follow()
        self.catch_up()
        self.kill_loader()
        run(self.port, "SETRANGE large 4000000 x", 1)
        run(self.port, "CONFIG SET maxmemory 1mb")  # tidy: peer: this is ram's limit
        self.assert_refuses(self.port, b"OOM", "SELECT 1", "SET k 1")
        self.flush_as_advised(self.load("--abort"))
        self.assertEqual(position(self.port)[0], "none")

    def test_the_rights_of_the_manual_are_enough_and_the_message_names_them(self):
        words = shlex.split(re.search(r"^redis-cli .*?(ACL SETUSER loader [^#]*)",
                                      MANUAL.read_text().replace("\\\n", ""), re.MULTILINE)[1])
        rights = " ".join(words[words.index("~*"):])
        password = self.directory / "password"
        password.touch(0o600)
        password.write_text("secret\n")
        flags = ("--user", "loader", "--password-file", password)
        run(self.port, f"ACL SETUSER loader on >secret {rights} -multi")
        self.assertIn(rights, self.load("--follow", *flags, code=2))
        run(self.port, "ACL SETUSER loader +multi")
        self.follow(*flags)
        self.catch_up()
        with redis.Redis(port=self.source) as client:
            client.execute_command(
                "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)")
        for line in ("FLUSHALL", "XADD x * a 1", "XGROUP CREATE x g 0", "SET k 1 EX 9999",
                     "MOVE k 3"):
            run(self.source, line)
        self.catch_up()
        self.flush_as_advised(self.load("--abort", *flags))
        self.load("--cut-over", *flags)
        self.assertEqual(run(self.port, "INCR k", 3), 2)


class Copy(WithSource):
    def lose_the_sources_data(self):
        run(self.source, "MSET a 1 b 1")
        self.follow()
        self.catch_up()
        self.start_server(port=self.source)
        run(self.source, "SET new 1")
        self.assertEqual(self.loader.wait(120), 1)
        advice = self.load("--cut-over", code=1)
        self.assertRegex(advice, "the source has 1 keys .* the copy has 3 keys")
        self.assertRegex(self.run_advice(advice, "--abort"), r"complete up to offset \d+")
        self.assertEqual(run(self.port, "INCR k"), 2)
        return advice

    def test_a_source_that_restarts_empty_replaces_the_copy_only_when_asked(self):
        self.flush_as_advised(self.lose_the_sources_data())
        self.load("--cut-over")
        self.assertEqual(run(self.port, "KEYS *"), [b"new"])

    def test_a_source_that_is_still_loading_is_not_taken_for_empty(self):
        # tidy: peer: the restart must serve INFO while it loads
        slow = ("--key-load-delay", 20_000, "--loading-process-events-interval-bytes", 1024)
        draw = random.Random(1)
        for number in range(200):
            run(self.source, f"SET {number} {draw.randbytes(600).hex()}")
        self.follow()
        self.catch_up()
        self.servers[self.source].process.terminate()
        self.servers[self.source].process.wait(nodes.PATIENCE)
        self.start_server(*slow, port=self.source)
        self.catch_up()
        self.assertEqual(run(self.port, "DBSIZE"), 201)

    def test_a_damaged_key_that_the_source_has_dropped_is_cleared_as_advised(self):
        self.follow()
        self.catch_up()
        with redis.Redis(port=self.source) as client:
            client.pipeline().rpush("jobs", b"x" * (17 << 20)).lpop("jobs").execute()
        self.assertEqual(self.loader.wait(120), 1)
        self.assertIn("SET and DEL one that is gone", self.log.read_text())
        for line in ("SET jobs 1", "DEL jobs"):
            run(self.source, line)
        self.assertNotIn("not loaded", self.load("--cut-over"))

    def test_the_copy_of_a_dead_source_can_be_kept(self):
        self.follow()
        self.catch_up()
        self.servers[self.source].stop()
        advice = self.load("--cut-over", "--writers-stopped", code=1)
        self.assertRegex(self.run_advice(advice, "--abort"), "cannot be asked.*To keep the copy")
        self.assertEqual(self.loader.wait(120), 1)
        self.assertEqual(run(self.port, "INCR k"), 2)

    def test_abort_says_that_the_source_is_ahead_and_what_was_not_loaded(self):
        self.follow("--partial")
        self.catch_up()
        run(self.source, "SETBIT seen 200000000 1")
        self.wait_for(lambda: "key 'seen'" in self.log.read_text(), "it names the key")
        self.loader.terminate()
        self.loader.wait(120)
        self.assertEqual(self.log.read_text().count("key 'seen'"), 1)
        run(self.source, "INCR k")
        told = self.load("--abort")
        self.assertIn("ram load: 1 key was not loaded: ", told)
        self.assertNotIn("complete", told)
        self.assertRegex(told, "lacks every later write. The source is ahead.*lose those writes")

    def test_a_cut_over_needs_no_backlog_for_the_lag_of_the_running_loader(self):
        self.follow()
        self.catch_up()
        first = self.loader
        first.send_signal(signal.SIGSTOP)
        for _ in range(30):
            run(self.source, f"APPEND large {'x' * 100_000}")
        self.assertGreater(info(self.source)["repl_backlog_first_byte_offset"],
                           int(position(self.port)[3]) + 1)
        self.follow("--cut-over")
        self.wait_for(lambda: len(self.loaders()) == 2, "the cut-over has a link")
        run(self.source, "INCR k")
        first.send_signal(signal.SIGCONT)
        self.assertEqual([loader.wait(120) for loader in (self.loader, first)], [0, 0])
        self.assertEqual(info(self.source)["sync_full"], 1)
        self.assertEqual((run(self.port, "STRLEN large"), run(self.port, "GET k")),
                         (3_000_000, b"2"))

    def test_writers_stopped_is_refused_while_a_client_writes(self):
        with Interceptor("source", self.source, lambda: run(self.source, "INCR k")) as proxy:
            self.url = f"redis://{proxy.address}"
            self.assertIn("the source still takes writes",
                          self.load("--cut-over", "--writers-stopped", code=1))
        self.assertEqual(position(self.port)[0], "following")
        self.assert_refuses(self.port, b"READONLY", "SET k 2")
        self.url = f"redis://127.0.0.1:{self.source}"
        run(self.source, "SET brief 1 PX 500")  # its expiry is no write
        self.load("--cut-over", "--writers-stopped")
        self.assertEqual(run(self.port, "GET k"), run(self.source, "GET k"))


class Replicas(WithSource):
    def test_the_choice_of_replicas_is_remembered(self):
        replica = self.start_replica()
        self.follow("--fence-replicas", "none")  # the former name of --block-replicas
        self.catch_up()
        self.assertIn(f"will not block 127.0.0.1:{replica}", self.load("--cut-over"))
        self.assertNotIn(b"cmdstat_config", run(replica, "INFO commandstats"))

    def test_a_replica_may_have_another_name_but_the_source_is_no_replica(self):
        replica = self.start_replica()
        flags = ("--cut-over", "--block-replicas")
        self.assertIn("the source itself", self.load(*flags, f"localhost:{self.source}", code=1))
        self.assertNotIn("will not block", self.load(*flags, f"localhost:{replica}"))
        self.assertEqual(min_replicas(replica), 1000)

    def test_a_frozen_replica_fails_the_cut_over_and_a_dead_one_is_named(self):
        replica = self.start_replica()
        self.follow()
        self.catch_up()
        process = self.servers[replica].process
        self.addCleanup(process.kill)
        process.send_signal(signal.SIGSTOP)
        self.assertIn(f"{replica} cannot be blocked", self.load("--cut-over", code=1))
        process.kill()
        self.wait_for(lambda: info(self.source)["connected_slaves"] == 1, "the source has noticed")
        self.assertIn(f"127.0.0.1:{replica} has disconnected", self.load("--cut-over"))

    def test_an_unreachable_replica_is_named_early_and_can_be_left_out(self):
        (closed,) = nodes.free_ports(1)
        good = self.start_replica()
        hidden = self.start_replica("--replica-announce-port", closed)  # tidy: peer: as behind NAT
        self.follow()
        self.catch_up()
        self.assertIn(f"logging in to the replica 127.0.0.1:{good}", self.log.read_text())
        self.assertIn(f"127.0.0.1:{closed} cannot be blocked", self.log.read_text())
        self.assertIn("--block-replicas none", self.load("--cut-over", code=1))
        stranger = self.start_server()
        self.assertIn("does not replicate the source",
                      self.load("--cut-over", "--block-replicas", f"127.0.0.1:{stranger}", code=1))
        self.catch_up()
        told = self.load("--cut-over", "--block-replicas", f"127.0.0.1:{hidden}")
        self.assertIn(f"will not block 1 of 127.0.0.1:{good}, ", told)
        self.assertEqual([min_replicas(port) for port in (self.source, hidden, good, stranger)],
                         [1000, 1000, 0, 0])

    def test_a_failed_cut_over_gives_each_server_its_own_settings_back(self):
        replica = self.start_replica()
        run(replica, "CONFIG SET min-replicas-to-write 2")  # tidy: peer: it must come back
        run(self.source, "ACL SETUSER default -config|set")
        self.assertIn("add --writers-stopped", self.load("--cut-over", code=1))
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [0, 2])
        self.assertEqual(position(self.port)[0], "following")
        run(self.source, "ACL SETUSER default +config")

        with Interceptor("source", self.source) as proxy:
            self.url = f"redis://{proxy.address}"
            proxy.trap = Trap(["source: CONFIG SET"], lambda: self.loader.terminate())
            self.follow("--cut-over")
            self.assertEqual(self.loader.wait(120), -signal.SIGTERM)
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [0, 2])

    def test_without_ram_a_cut_over_keeps_its_fences_and_says_how_to_lift_them(self):
        replica = self.start_replica()

        def lose_ram():
            self.node.kill()
            self.loader.terminate()
        with Interceptor("ram", self.port) as proxy:
            proxy.trap = Trap(["ram: .* SET position done"], lose_ram)
            self.follow("--cut-over", address=proxy.address)
            self.assertEqual(self.loader.wait(120), -signal.SIGTERM)
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [1000, 1000])
        self.configure_as_advised(self.log.read_text().splitlines()[-1])
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [0, 0])

    def test_the_password_of_a_local_source_goes_only_to_named_hosts(self):
        # tidy: peer: this address reaches loopback, but does not look like it
        replica = self.start_replica("--replica-announce-ip", "0.0.0.0")
        password = self.directory / "password"
        password.write_text("secret\n")
        run(self.source, "ACL SETUSER mover on >secret +psync +replconf +info +config")
        self.url = f"redis://mover@127.0.0.1:{self.source}"
        flags = ("--cut-over", "--source-password-file", password)
        self.assertIn("only if --block-replicas names it", self.load(*flags, code=1))
        self.assertEqual(run(replica, "ACL LOG"), [])
        flags += ("--block-replicas", f"0.0.0.0:{replica}")
        self.assertIn(f"0.0.0.0:{replica} cannot be blocked", self.load(*flags, code=1))
        self.assertNotEqual(run(replica, "ACL LOG"), [])
        self.assertIn("will not block", self.load(*flags[:-1], "none"))
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [1000, 0])

    def test_a_position_that_a_client_has_written_makes_the_loader_log_in_nowhere(self):
        other = self.start_server()
        planted = f"following,x,,0,0,0,,,fence=127.0.0.1:{other}/run/0/10 0"
        self.node.ask("RAM.IN", "ram.import", "SET", "position", planted)
        self.load("--abort")
        planted = f"following,127.0.0.1:{self.source},,0,0,0,,,replicas=127.0.0.1:{other} 0"
        self.node.ask("RAM.IN", "ram.import", "SET", "position", planted)
        self.load("--cut-over")
        self.assertNotIn(b"cmdstat_config", run(other, "INFO commandstats"))

    def test_a_master_whose_address_has_passed_to_its_replica_is_not_taken_for_lifted(self):
        replica = self.start_replica()
        with Interceptor("source", self.source) as proxy:
            self.url = f"redis://{proxy.address}"
            self.kill_cut_over_after_its_fence()
            run(replica, "REPLICAOF NO ONE")
            proxy.server_port = replica
            self.assertIn("has passed to another server", self.load("--abort", code=1))
        self.assertEqual([min_replicas(port) for port in (self.source, replica)], [1000, 0])

    def test_the_option_is_checked(self):
        for flags in (("--follow", "--block-replicas", "host"), ("--block-replicas", "none"),
                      ("--follow", "--block-replicas", "127.0.0.1:1,")):
            self.assertIn("--block-replicas", self.load(*flags, code=2))
        for value, why in (("none,127.0.0.1:1", "not both"),
                           (f"127.0.0.1:{self.source}", "names the source")):
            self.assertIn(why, self.load("--follow", "--block-replicas", value, code=2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
