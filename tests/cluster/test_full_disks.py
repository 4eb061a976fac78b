"""TTLs and deletes on full disks, and what else may be in a data directory or go wrong with it."""

import concurrent.futures
import ctypes
import os
import re
import shutil
import unittest
import unittest.mock
import urllib.request

import mounts
import nodes
import resp
from test_bad_disks import MEGABYTE, ask, disk_info, kill, start, wait_info
from test_disk_upkeep import Upkeep, refusal, volume

PR_CAPBSET_DROP = 24


class FullVolume(Upkeep):
    def fill_up(self, cluster):
        """Another program takes every free byte. Then one key is written until that fails."""
        for node in cluster:
            self.mounts[node].fill()
        error = nodes.wait_until(lambda: refusal(cluster[0], "SET", "last", MEGABYTE),
                                 "a write fails")
        self.assertRegex(error, "^MISCONF .*delete keys")

    def assert_cured_by(self, cluster, *command):
        nodes.wait_until(lambda: not refusal(cluster[0], *command), f"{command[0]} passes")
        for node in cluster:
            wait_info(node, "ram_disk", "ok")
        nodes.wait_until(lambda: not refusal(cluster[0], "SET", "cured", 1), "a write succeeds")
        self.write(cluster[0])
        self.assert_resumes(cluster)

    def shorten_ttls(self, node, keys, gap_ms):
        """That stores nothing, so it works on a full disk."""
        with node.connect() as client:
            client.call_all([("MULTI",),
                             *(("PEXPIRE", key, 200 + gap_ms * number)
                               for number, key in enumerate(keys)), ("EXEC",)])


class Expiry(FullVolume):
    def test_expiring_keys_leave_room_for_small_deletes(self):
        cluster = self.cluster(3, mounts.Tmpfs)
        keys = [f"session{number}" for number in range(6000)]
        ask(cluster[0], "MSET", *(word for key in keys for word in (key, "user")))
        self.outgrow_log(cluster[0])
        ask(cluster[0], "SET", "small", 1)
        self.fill_up(cluster)
        self.shorten_ttls(cluster[0], keys, gap_ms=1)
        for node in cluster:
            nodes.wait_until(lambda: ask(node, "DBSIZE") < 20, "all are removed")
            self.assertIsNone(ask(node, "GET", keys[-1]))
            self.assertLess(int(disk_info(node, "ram_disk_syncs")), 500)
        self.assertEqual(ask(cluster[1], "DEL", "small"), 1)
        self.assert_cured_by(cluster, "FLUSHALL")

    def expire_without_room(self, ttl):
        """A node whose keys have expired after its last room went. None: `ttl` was too short."""
        node, = self.cluster(1, mounts.Tmpfs)
        ask(node, "RAM.CREATE", 0, "ORDERED")
        small = [f"small{number}" for number in range(5000)]
        ask(node, "MSET", "lasting", 1, *(word for key in small for word in (key, "")))
        self.outgrow_log(node)
        ask(node, "SET", "string", "expired", "EX", ttl)
        ask(node, "HSETEX", "hash", "EX", ttl, "FIELDS", 1, "field", "expired")
        ask(node, "SET", "clock", 1, "EX", 1000)
        self.fill_up([node])
        with node.connect() as client, self.assertRaisesRegex(resp.CommandError, "^MISCONF"):
            for key in small:
                client.call("DEL", key)
        if ask(node, "TTL", "clock") < 1002 - ttl:
            self.doCleanups()
            self.setUp()
            return None
        nodes.wait_until(lambda: ask(node, "TTL", "clock") < 999 - ttl, "the deadlines have passed")
        return node

    def test_no_command_returns_a_key_whose_removal_has_no_room(self):
        node = self.expire_without_room(15) or self.expire_without_room(60)
        for command in (("GET", "string"), ("MGET", "lasting", "string"), ("TTL", "string"),
                        ("HGET", "hash", "field"), ("HGETALL", "hash"), ("GETDEL", "string"),
                        ("EVAL", "return redis.call('GET', KEYS[1])", 1, "string")):
            self.assertRegex(refusal(node, *command) or "", "^MISCONF .*delete keys", command)
        with node.connect() as client, self.assertRaisesRegex(resp.CommandError, "^MISCONF"):
            client.call_all([("MULTI",), ("GET", "string"), ("EXEC",)])
        self.assertEqual(ask(node, "GET", "lasting"), b"1")
        self.assertEqual(ask(node, "KEYS", "st*"), [])
        self.assertEqual(ask(node, "EVAL", "return redis.call('KEYS', 'st*')", 0), [])
        self.assertEqual(ask(node, "RAM.RANGE", "[st", "+"), [])
        # A large delete takes the removal of its expired key along.
        self.assertEqual(ask(node, "DEL", "string", "large0", "large1"), 2)
        self.assertIsNone(ask(node, "GET", "string"))
        self.assert_cured_by([node], "DEL", "last", *(f"large{n}" for n in range(2, 16)))
        self.assertEqual(ask(node, "HGETALL", "hash"), [])


class Locks(FullVolume):
    def test_that_of_a_closed_connection_is_removed(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.outgrow_log(node)
        with node.connect() as owner:
            owner.call("RAM.OWN", "lock", "me")
            self.fill_up([node])
            with self.assertRaisesRegex(resp.CommandError, "^MISCONF"):
                for _ in range(2000):
                    owner.call("EXPIRE", "large0", 1000)  # frees nothing
        nodes.wait_until(lambda: ask(node, "GET", "lock") is None, "the lock is removed")


class Deletes(FullVolume):
    def test_they_cure_a_disk_without_a_free_byte(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.outgrow_log(node)
        self.fill_up([node])
        self.assert_cured_by([node], "DEL", *(f"large{number}" for number in range(1, 16)))

    def test_a_small_snapshot_needs_no_free_byte(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.write(node)
        self.mounts[node].fill()
        self.assertEqual(node.ask("SAVE"), b"OK")
        self.assert_resumes([node])

    def test_writes_in_flight_leave_room_for_them(self):
        cluster = self.cluster(3, volume(96))

        def flood(node):
            with node.connect() as client:
                try:
                    client.call_all([("SET", f"{node.name}-{number}", MEGABYTE[:200_000])
                                     for number in range(250)])
                except (resp.CommandError, resp.NotApplied, resp.Unknown):
                    pass
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(flood, cluster))
        self.assert_cured_by(cluster, "FLUSHALL")


class Files(Upkeep):
    def test_those_of_others_stay_whatever_their_names(self):
        class ModesApply(nodes.Loopback):
            def enter(self):
                for capability in (1, 2):  # CAP_DAC_*; an ordinary user has none to drop
                    ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, capability, 0, 0, 0)
        node = self.nodes.add("n1", *nodes.free_ports(2), place=ModesApply())
        self.write(node.told("--data-dir", self.directory(node)).start())
        directory = self.directory(node)
        for name in ("snapshot-20261230", "snapshot-1"):
            code, _, error = nodes.run("dump", f"127.0.0.1:{node.client_port}", "--output",
                                       directory / name)
            self.assertEqual(code, 0, error)
        (directory / "log-3").write_text("a note")
        shutil.copy(directory / "log-1", directory / "log-20261230")
        (directory / "snapshot-2026").mkdir()
        (directory / "snapshot-2025").symlink_to("nowhere")
        before = {name: (directory / name).read_bytes()
                  for name in ("snapshot-20261230", "snapshot-1", "log-3", "log-20261230")}
        (directory / "snapshot-20261230").chmod(0o400)
        (directory / "log-3").chmod(0)
        for _ in range(2):
            ask(node, "SAVE")
            self.assert_resumes([node])
        (directory / "log-3").chmod(0o600)
        self.assertTrue(all((directory / name).read_bytes() == before[name] for name in before))
        self.assertTrue((directory / "snapshot-3").exists())

    def test_an_intact_one_may_get_another_inode_number(self):
        node, = self.cluster(1)
        self.write(node)
        ask(node, "SAVE")
        path, = self.files(node, "snapshot-*")
        os.rename(shutil.copy(path, self.directory(node) / "copy"), path)
        ask(node, "SAVE")  # which checks the files first
        self.assertEqual(disk_info(node, "ram_disk_damaged_files"), "0")


class Histograms(Upkeep):
    def test_the_last_finite_bucket_of_each_has_all_events(self):
        node = self.nodes.add("n1", *nodes.free_ports(2))
        http, = nodes.free_ports(1)
        node.told("--data-dir", self.directory(node), "--http-listen", f"127.0.0.1:{http}").start()
        self.outgrow_log(node.wait_listening())
        self.outgrow_log(node)
        with urllib.request.urlopen(f"http://127.0.0.1:{http}/metrics") as page:
            text = page.read().decode()
        histograms = {}
        for name, count in re.findall(r'(?m)^(\w+_bucket\S*)le="[^"]+"} (\d+)$', text):
            histograms.setdefault(name, []).append(int(count))
        self.assertIn("ram_disk_sync_duration_seconds_bucket{", histograms)
        for name, counts in histograms.items():
            self.assertEqual(counts[-2], counts[-1], name)


class WrongClock(Upkeep):
    def test_one_that_was_ahead_is_forgotten(self):
        step = self.nodes.directory / "step"
        step.touch()
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, {
            "LD_PRELOAD": os.environ["RAM_STEPPED_CLOCK"], "STEP_CLOCK_BY": str(step),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}))
        node = self.nodes.add("n1", *nodes.free_ports(2))
        os.truncate(step, 365 * 86_400_000)
        self.write(node.told("--data-dir", self.directory(node), "--count-downtime").start())
        kill([node])
        os.truncate(step, 0)
        start([node])
        ask(node, "SET", "session", 1, "EX", 1000)
        ask(node, "SAVE")
        kill([node])

        dump = self.nodes.directory / "backup.ram"
        code, _, error = nodes.run("dump", "--data-dir", self.directory(node), "--output", dump)
        self.assertEqual(code, 0, error)
        other = self.nodes.add("n2", *nodes.free_ports(2)).told("--found-from", dump).start()
        self.assertIn(ask(other, "TTL", "session"), range(500, 1001))
        kill([other])

        os.truncate(step, 2_000_000)
        start([node])
        self.assertIsNone(ask(node, "GET", "session"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
