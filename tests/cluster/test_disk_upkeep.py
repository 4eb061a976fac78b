"""Real nodes on small volumes, and with files that others delete, replace or damage."""

import functools
import itertools
import os
import re
import resource
import shutil
import signal
import subprocess
import unittest

import mounts
import nodes
import resp
from test_bad_disks import MEGABYTE, Disks, ask, disk_info, wait_info


def volume(mebibytes):
    return functools.partial(mounts.Tmpfs, mebibytes=mebibytes)


def refusal(node, *words):
    try:
        ask(node, *words)
        return None
    except resp.CommandError as error:
        return str(error)


def health_codes(node):
    return node.status().get("health_codes", "")


def damage(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(b"!")


class Upkeep(Disks):
    def files(self, node, pattern="*"):
        return sorted(self.directory(node).glob(pattern))

    def files_with(self, node, text, pattern="*"):
        def has_text(path):
            try:
                return text in path.read_bytes()
            except FileNotFoundError:
                return False
        return [path for path in self.files(node, pattern) if has_text(path)]

    def wait_repaired(self, node):
        nodes.wait_until(lambda: int(disk_info(node, "ram_disk_damaged_files") or 0),
                         f"{node.name} finds the damage")
        node.wait_logged("missing or damaged .* saves everything again")
        wait_info(node, "ram_disk", "ok")
        nodes.wait_until(lambda: "files-damaged" in health_codes(node), "it has a health code")


class SmallVolume(Upkeep):
    def fill(self, node):
        """Writes new keys until that fails; returns them."""
        for count in itertools.count():
            if error := refusal(node, "SET", f"big{count}", MEGABYTE):
                self.assertRegex(error, "^MISCONF .*delete keys")
                return [f"big{number}" for number in range(count)]

    def delete(self, node, *words):
        """A node that is catching up on a full disk refuses deletes too."""
        nodes.wait_until(lambda: not refusal(node, *words), f"{words[0]} passes")

    def wait_cured(self, cluster):
        for node in cluster:
            wait_info(node, "ram_disk", "ok")
        nodes.wait_until(lambda: not refusal(cluster[0], "SET", "cured", 1), "a write succeeds")
        self.write(cluster[0])

    def test_the_log_of_one_key_does_not_fill_it(self):
        node, = self.cluster(1, volume(64))
        node.wait_logged(r"the disk has only 6\d MiB")
        for _ in range(100):
            nodes.wait_until(lambda: not refusal(node, "SET", "one", MEGABYTE), "a write succeeds")

    def test_one_node_warns_and_is_cured_by_deleting_keys(self):
        node, = self.cluster(1, volume(96))
        self.assertNotIn("disk-low", health_codes(node))
        keys = self.fill(node)
        node.wait_logged(r"(?s)may not hold the next snapshot.*is full; free some space, "
                         r"\d+ MiB or more, or delete keys")
        self.assertNotIn("ulimit", node.log())
        self.assertIn("disk-low", health_codes(node))
        nodes.wait_until(lambda: disk_info(node, "ram_disk_free_bytes") ==
                         str(shutil.disk_usage(self.directory(node)).free), "it tells the space")

        # A restart does not prevent the cure.
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        node.start()
        self.assertEqual(ask(node, "DEL", "absent"), 0)
        self.assertEqual(ask(node, "EVAL", "return redis.call('DEL', KEYS[1])", 1, keys.pop()), 1)
        for key in keys:
            self.assertEqual(ask(node, "DEL", key), 1)
        self.wait_cured([node])
        nodes.wait_until(lambda: "disk-low" not in health_codes(node), "the note ends")
        self.assert_resumes([node])

    def test_three_nodes_are_cured_by_flushall(self):
        cluster = self.cluster(3, volume(96))
        self.fill(cluster[0])
        leader = nodes.leader_of(cluster)
        self.delete(next(node for node in cluster if node is not leader), "FLUSHALL")
        self.wait_cured(cluster)
        self.assert_resumes(cluster)


class DeletedData(Upkeep):
    def test_a_save_erases_it(self):
        node, = self.cluster(1)
        for save in ("SAVE", "BGREWRITEAOF"):
            for command in (("SET", "a", "SECRET"), ("DEL", "a"), ("PUBLISH", "channel", "SECRET"),
                            ("HSET", "h", "f", "SECRET", "g", 1), ("HDEL", "h", "f"),
                            ("SET", "b", "SECRET"), ("GETDEL", "b")):
                node.ask(*command)
            self.assertTrue(self.files_with(node, b"SECRET"))
            node.ask(save)
            wait_info(node, "rdb_bgsave_in_progress", "0")
            self.assertEqual(self.files_with(node, b"SECRET"), [])

    def test_damage_in_the_replaced_log_costs_nothing(self):
        node, = self.cluster(1)
        node.ask("SET", "k", "OBSOLETE")
        path, = self.files_with(node, b"OBSOLETE")
        offset = path.read_bytes().find(b"OBSOLETE")
        node.ask("SET", "k", "v")
        node.ask("SAVE")
        self.write(node)
        node.kill()
        damage(path, offset)
        self.assert_resumes([node])

    def test_the_directory_shrinks_with_the_data(self):
        node, = self.cluster(1)
        for number in range(24):
            node.ask("SET", number, MEGABYTE)
        node.ask("SAVE")
        node.ask("DEL", *range(24))
        nodes.wait_until(lambda: not self.files_with(node, MEGABYTE[:400]), "the values are gone")


class LostFiles(Upkeep):
    def test_a_clean_stop_of_three_nodes_saves_deleted_snapshots_again(self):
        cluster = self.cluster(3)
        self.write(cluster[0])
        for node in cluster:
            ask(node, "SAVE")
        for node in cluster:
            for path in self.files(node, "snapshot-*"):
                path.unlink(missing_ok=True)
            node.process.terminate()
        for node in cluster:
            self.assertEqual(node.process.wait(nodes.PATIENCE), 0)
            self.assertIn("a data file is missing or damaged", node.log())
        self.assert_resumes(cluster)

    def test_a_stop_that_cannot_save_them_again_fails(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.outgrow_log(node)
        node.ask("SAVE")
        self.mounts[node].fill()
        self.files(node, "snapshot-*")[0].rename(self.directory(node) / "moved")
        self.assertEqual(node.kill(signal.SIGTERM), 74)
        self.assertIn("could not save its data again", node.log())

    def test_a_segment_that_is_replaced_by_an_older_copy_loses_no_write(self):
        node, = self.cluster(1)
        path, = self.files_with(node, self.write(node))
        copy = shutil.copy(path, self.directory(node) / "copy")
        self.write(node)
        os.rename(copy, path)
        self.write(node)
        self.wait_repaired(node)
        self.assert_resumes([node])

    def test_idle_nodes_find_damaged_and_deleted_files(self):
        cluster = self.cluster(3)
        last = self.write(cluster[0])
        self.assert_complete(cluster)
        for node, pattern in zip(cluster, ("log-*", "snapshot-*", "snapshot-*")):
            if node is not cluster[0]:
                ask(node, "SAVE")
            path, = nodes.wait_until(lambda: self.files_with(node, last, pattern), "it is saved")
            if node is cluster[2]:
                path.unlink()
            else:
                damage(path, path.read_bytes().find(last))
        for node in cluster:
            self.wait_repaired(node)
        self.assert_resumes(cluster)

    def test_a_wiped_directory_stays_empty(self):
        node, = self.cluster(1)
        self.write(node)
        for path in reversed(self.files(node)):
            path.unlink()
        self.assertEqual(node.kill(signal.SIGTERM), 74)
        self.assertEqual(self.files(node), [])


class Permissions(Upkeep):
    def add(self, place=nodes.Loopback()):
        node = self.nodes.add("n1", *nodes.free_ports(2), place=place)
        return node.told("--data-dir", self.directory(node))

    def test_a_directory_stays_locked_without_its_lock_file(self):
        node, = self.cluster(1)
        (self.directory(node) / "lock").unlink()
        second = self.add().start()
        self.assertEqual(second.process.wait(nodes.PATIENCE), 1)
        self.assertIn(f"in use by another process (pid {node.process.pid})", second.log())

    def test_a_directory_that_everyone_may_write_is_reported(self):
        node = self.add()
        self.directory(node).mkdir(parents=True)
        self.directory(node).chmod(0o777)
        advice = node.start().wait_logged("written by everyone.*; (chmod .*) it")[1]
        node.wait_ok().kill()
        subprocess.run([*advice.split(), self.directory(node)], check=True)
        self.assertEqual(node.start().wait_ok().log().count("written by everyone"), 1)

    def test_a_segment_that_may_not_be_written_ends_the_start_with_advice(self):
        node, = self.cluster(1)
        node.kill()
        self.files(node, "log-*")[0].chmod(0o400)
        # Without this capability, the modes apply to root too.
        as_user = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
        ended = subprocess.run([*as_user, *node.process.args], capture_output=True, text=True,
                               timeout=nodes.PATIENCE, env=nodes.ENVIRONMENT)
        self.assertEqual(ended.returncode, 1, ended.stderr)
        self.assertRegex(ended.stderr, "log-1: Permission denied; this user must be able to write")

    def test_a_limit_on_the_size_of_files_is_reported(self):
        class SmallFiles(nodes.Loopback):
            def enter(self):
                resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
        node = self.add(SmallFiles()).start()
        advised = int(node.wait_logged(re.escape("(ulimit -f) to ") + r"(\d+) MiB")[1]) << 20
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (advised, resource.RLIM_INFINITY))
        self.write(node)


if __name__ == "__main__":
    unittest.main(verbosity=2)
