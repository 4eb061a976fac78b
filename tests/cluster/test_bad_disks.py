"""Real nodes on disks that lose power, fill up, fail, or return damaged files."""

import concurrent.futures
import itertools
import os
import re
import resource
import shutil
import signal
import socket
import unittest
import unittest.mock

import mounts
import nodes
import resp

POWER_LOSSES = int(os.environ.get("RAM_POWER_LOSSES", "2"))
MEGABYTE = b"x" * (1 << 20)


def ask(node, *words):
    """Repeats an idempotent command through elections and restarts."""
    def reply():
        node.wait_ok()
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return None
    return nodes.wait_until(reply, f"{node.name} answers {words[0]}")[0]


def disk_info(node, field):
    try:
        return re.search(rf"(?m)^{field}:(\w+)", node.ask("INFO", "persistence").decode())[1]
    except (resp.NotApplied, resp.Unknown):
        return None


def wait_info(node, field, value):
    nodes.wait_until(lambda: disk_info(node, field) == value, f"{node.name} has {field}:{value}")


def wait_durable(cluster):
    def votes(node):
        return node.is_ok() and [m["role"] for m in node.members()] == ["voter"] * len(cluster)
    for node in cluster:
        nodes.wait_until(lambda: votes(node), f"{node.name} knows all as voters")
        wait_info(node, "ram_disk", "ok")
        wait_info(node, "ram_durable", "1")


def kill(cluster):
    for node in cluster:
        node.process.kill()
    for node in cluster:
        node.kill()


def start(cluster):
    for node in cluster:
        node.start()


class Disks(unittest.TestCase):
    def run(self, result=None):
        result = result or self.defaultTestResult()
        wrong = len(result.failures) + len(result.errors)
        self.mounts = {}
        self.written = {}
        with nodes.Nodes() as self.nodes:
            super().run(result)
            if len(result.failures) + len(result.errors) > wrong:
                self.nodes.print_logs()
        return result

    def directory(self, node):
        return self.nodes.directory / node.name / "data"

    def cluster(self, size, mount=None):
        peers = nodes.free_ports(size)
        join = [f"127.0.0.1:{port}" for port in peers]
        cluster = [self.nodes.add(f"n{i + 1}", client, peers[i], join)
                   for i, client in enumerate(nodes.free_ports(size))]
        for node in cluster:
            if mount:
                try:
                    self.mounts[node] = mount(self.directory(node).parent)
                except mounts.Unavailable as error:
                    self.skipTest(str(error))
                self.addCleanup(self.mounts[node].unmount)
            node.told("--data-dir", self.directory(node)).start()
        wait_durable(cluster)
        return cluster

    def break_syncs(self, variable):
        """For the nodes that start from now on; returns the file that switches the fault on."""
        switch = self.nodes.directory / "switch"
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, {
            "LD_PRELOAD": os.environ["RAM_BROKEN_SYNC"], variable: str(switch),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}))
        return switch

    def write(self, node, count=10):
        """Returns the last value."""
        for _ in range(count):
            key, value = f"key{len(self.written)}", b"<value %d>" % len(self.written)
            ask(node, "SET", key, value)
            self.written[key] = value
        return value

    def outgrow_log(self, node):
        """Stores more data than the log could make room for on a full disk."""
        for number in range(16):
            ask(node, "SET", f"large{number}", MEGABYTE)

    def lost_keys(self, node):
        values = ask(node, "MGET", *self.written)
        return [key for key, value in zip(self.written, values) if value != self.written[key]]

    def assert_complete(self, cluster):
        wait_durable(cluster)
        for node in cluster:
            self.assertEqual(self.lost_keys(node), [], node.name)

    def assert_resumes(self, cluster):
        kill(cluster)
        start(cluster)
        self.assert_complete(cluster)
        for node in cluster:
            self.assertEqual(disk_info(node, "ram_disk_start"), "resumed", node.name)


class PowerLoss(Disks):
    def write_until_killed(self, node, prefix):
        for number in itertools.count():
            key, value = f"{prefix}-{number}", b"%d," % number * (1 + number % 7 * 500)
            try:
                node.ask("SET", key, value)
                self.written[key] = value
            except (resp.NotApplied, resp.Unknown):
                if not node.runs():
                    return

    def test_of_all_nodes_under_load_loses_no_acknowledged_write(self):
        cluster = self.cluster(3, mounts.Ext4)
        for loss in range(POWER_LOSSES):
            wanted = len(self.written) + 100
            with concurrent.futures.ThreadPoolExecutor() as pool:
                writers = [pool.submit(self.write_until_killed, node, f"{node.name}-{loss}")
                           for node in cluster]
                try:
                    nodes.wait_until(lambda: len(self.written) >= wanted, "writes succeed")
                    for node in cluster if loss % 2 else ():
                        ask(node, "BGSAVE", "SCHEDULE")
                finally:
                    kill(cluster)
            for writer in writers:
                writer.result()
            for node in cluster:
                self.mounts[node].lose_power()
            self.assert_resumes(cluster)

    def test_loses_writes_only_without_fdatasync(self):
        switch = self.break_syncs("SKIP_SYNCS_IF")
        node, = self.cluster(1, mounts.Ext4)

        def lose_power():
            self.write(node)
            node.kill()
            self.mounts[node].lose_power()
            switch.unlink(missing_ok=True)
            return self.lost_keys(node.start())

        def lose_power_without_syncs():
            switch.touch()
            return lose_power()
        self.assertEqual(lose_power(), [])
        # The kernel may happen to write the pages by itself.
        nodes.wait_until(lose_power_without_syncs, "a write is lost")


class FailingDisk(Disks):
    def test_a_failed_sync_stops_the_node_before_it_acknowledges(self):
        switch = self.break_syncs("FAIL_SYNCS_IF")
        node, = self.cluster(1)
        self.write(node)
        switch.touch()
        with self.assertRaises((resp.NotApplied, resp.Unknown)):
            node.ask("SET", "unsynced", "1")
        self.assertEqual(node.process.wait(nodes.PATIENCE), 74)
        self.assertIn(f"cannot sync {self.directory(node)}/log-1: Input/output error", node.log())
        switch.unlink()
        self.assert_resumes([node])

    def test_no_write_to_a_deleted_directory_is_acknowledged(self):
        node, = self.cluster(1)
        self.write(node)
        shutil.rmtree(self.directory(node))
        self.assertRaises((resp.NotApplied, resp.Unknown), node.ask, "SET", "unsaved", "1")
        self.assertEqual(node.process.wait(nodes.PATIENCE), 74)
        self.assertIn(f"{self.directory(node)}/log-1: No such file", node.log())


class FullDisk(Disks):
    def refusal(self, node, value):
        try:
            ask(node, "SET", "filler", value)
            return None
        except resp.CommandError as error:
            return str(error)

    def test_a_full_majority_refuses_writes_and_serves_reads_until_there_is_room(self):
        cluster = self.cluster(3, mounts.Tmpfs)
        self.write(cluster[0])
        self.outgrow_log(cluster[0])
        for node in cluster:
            self.mounts[node].fill()
        refusal = nodes.wait_until(lambda: self.refusal(cluster[0], MEGABYTE), "a write fails")
        self.assertRegex(refusal, r"^MISCONF .*disk.* n\d")
        for node in (node for node in cluster if node.name in refusal):
            wait_info(node, "ram_disk", "full")
            node.wait_logged("is full; free some space")

        # An election needs no room. A restart leaves too little for the next snapshot.
        leader = nodes.leader_of(cluster)
        leader.kill()
        others = [node for node in cluster if node is not leader]
        nodes.leader_of(others)
        self.assertEqual(self.lost_keys(others[0]), [])
        wait_info(leader.start(), "ram_disk", "full")

        # One full disk of three stops nothing.
        for node in (leader, others[0]):
            self.mounts[node].free()
        nodes.wait_until(lambda: not self.refusal(others[0], MEGABYTE + b"x"), "the data grows")
        self.write(others[0])
        self.mounts[others[1]].free()
        self.assert_complete(cluster)
        self.assert_resumes(cluster)

    def test_a_new_node_is_not_ready_until_its_disk_has_room_for_a_snapshot(self):
        old, = self.cluster(1, mounts.Tmpfs)
        self.outgrow_log(old)
        new = self.nodes.add("n2", *nodes.free_ports(2), [old.peer])
        disk = mounts.Tmpfs(self.directory(new).parent)
        self.addCleanup(disk.unmount)
        (disk.path / "ballast").write_bytes(72 * MEGABYTE)  # leaves room for the log only
        new.told("--data-dir", self.directory(new)).start()
        nodes.wait_until(
            lambda: new.status().get("waiting_for") == "its disk to have room for a snapshot",
            "n2 says that it lacks room")
        self.assertFalse(new.is_ok())
        disk.free()
        new.wait_ok()
        wait_info(new, "ram_disk", "ok")

    def test_transactions_and_scripts_are_refused_and_a_load_waits_for_room(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.outgrow_log(node)
        self.mounts[node].fill()
        nodes.wait_until(lambda: self.refusal(node, MEGABYTE), "a write fails")
        for commands in ([("MULTI",), ("SET", "a", 1), ("EXEC",)],
                         [("EVAL", "redis.call('SET', KEYS[1], 1)", 1, "a")]):
            with node.connect() as client:
                self.assertRaisesRegex(resp.CommandError, "^MISCONF", client.call_all, commands)
        node.ask("CONFIG", "RESETSTAT")
        log = self.nodes.directory / "appendonly.aof"
        log.write_bytes(b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            load = pool.submit(nodes.run, "load", log, f"127.0.0.1:{node.client_port}",
                               timeout=nodes.PATIENCE)
            nodes.wait_until(lambda: b"MISCONF" in node.ask("INFO", "errorstats"), "it is refused")
            self.mounts[node].free()
        self.assertEqual(load.result()[0], 0, load.result())
        self.assertEqual(ask(node, "GET", "a"), b"1")

    def test_a_volume_with_room_for_one_segment_continues_after_a_flush(self):
        node, = self.cluster(1, lambda path: mounts.Tmpfs(path, 24))
        for key in range(240):
            try:
                node.ask("SET", key, MEGABYTE[:100_000])
            except (resp.CommandError, resp.NotApplied, resp.Unknown):
                if disk_info(node, "ram_disk") == "full":
                    break
        wait_info(node, "ram_disk", "full")
        node.ask("FLUSHALL")
        node.ask("SAVE")
        wait_info(node, "ram_disk", "ok")
        self.write(node)
        self.assert_resumes([node])

    def test_a_node_starts_without_a_free_byte(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.write(node)
        node.kill()
        self.mounts[node].fill()
        self.assert_complete([node.start()])
        self.write(node)
        self.assert_resumes([node])

    def test_a_snapshot_without_room_fails_and_leaves_no_file(self):
        node, = self.cluster(1, mounts.Tmpfs)
        self.write(node)
        self.outgrow_log(node)
        self.mounts[node].fill()
        with self.assertRaisesRegex((resp.CommandError, resp.NotApplied), "free some space"):
            node.ask("SAVE")
        wait_info(node, "rdb_last_bgsave_status", "err")
        nodes.wait_until(lambda: not any(self.directory(node).glob("snapshot-*")), "it is deleted")
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        self.mounts[node].free()
        self.assert_resumes([node])


class NoDescriptors(Disks):
    def setUp(self):
        self.node, = self.cluster(1)
        self.client = self.enterContext(self.node.connect())
        self.client.call("SET", "key", 1)
        self.client.call("SAVE")
        self.usual, self.hard = resource.prlimit(self.node.process.pid, resource.RLIMIT_NOFILE)

    def limit(self, count):
        resource.prlimit(self.node.process.pid, resource.RLIMIT_NOFILE, (count, self.hard))

    def test_snapshots_are_saved_while_clients_hold_all_descriptors(self):
        count = max(map(int, os.listdir(f"/proc/{self.node.process.pid}/fd"))) + 1
        self.limit(count)
        for _ in range(count):
            self.enterContext(socket.create_connection(("127.0.0.1", self.node.client_port)))
        self.node.wait_logged("raise the limit")
        for number in range(2, 12):
            self.assertEqual(self.client.call("INCR", "key"), number)
            self.client.call("SAVE")

    def test_without_its_reserve_a_node_waits_as_for_a_full_disk(self):
        self.limit(3)
        self.assertRaisesRegex(resp.CommandError, "no room", self.client.call, "SAVE")
        self.assertEqual(self.client.call("GET", "key"), b"1")
        self.limit(self.usual)
        wait_info(self.node, "ram_disk", "ok")


class FoundFrom(Disks):
    def test_a_crash_at_any_write_or_sync_ends_with_the_whole_dump(self):
        source, = self.nodes.cluster(1)
        for key in "abc":
            source.ask("RPUSH", key, MEGABYTE)
        dump = self.nodes.directory / "backup.ram"
        self.assertEqual(nodes.run("dump", f"127.0.0.1:{source.client_port}", "-o", dump)[0], 0)
        source.kill()
        self.break_syncs("FAIL_SYNCS_IF")
        interrupted_loads = 0
        for count in itertools.count(1):
            node = self.nodes.add(f"crash{count}", *nodes.free_ports(2))
            node.told("--data-dir", self.directory(node), "--found-from", dump)
            with unittest.mock.patch.dict(nodes.ENVIRONMENT, KILL_AT_CALL=str(count)):
                node.start()
            nodes.wait_until(lambda: not node.runs() or node.status().get("state") == "ok",
                             "it is killed, or has loaded the dump")
            has_finished = node.runs()
            self.assertEqual(node.kill(), -signal.SIGKILL)
            interrupted_loads += not has_finished and ", the dump of" in node.log()
            node.start()
            self.assertEqual([ask(node, "LLEN", key) for key in "abc"], [1, 1, 1], count)
            node.kill()
            shutil.rmtree(self.directory(node))
            if has_finished:
                break
        self.assertGreater(interrupted_loads, 1)


class Damage(Disks):
    def flip(self, node, pattern, text):
        """Flips a bit of the first `text` in the node's files; returns that file."""
        for path in sorted(self.directory(node).glob(pattern)):
            if (offset := path.read_bytes().find(text)) >= 0:
                with open(path, "r+b") as file:
                    file.seek(offset)
                    file.write(bytes([text[0] ^ 1]))
                return path
        raise AssertionError(f"{text} is not in {pattern}")

    def recover_as_advised(self, node):
        command = node.wait_logged("run `ram (recover [^`]+)`")[1].split()
        nodes.wait_until(lambda: nodes.run(*command)[0] == 0 or node.is_ok(), f"{command} succeeds")

    def test_one_directory_of_three_is_repaired_in_a_restart_of_all(self):
        cluster = self.cluster(3)
        faults = [("damaged", lambda node: self.flip(node, "log-*", b"ram-log")),
                  ("damaged", lambda node: self.flip(node, "snapshot-*", b"<value")),
                  ("damaged", lambda node: (self.directory(node) / "manifest").unlink()),
                  ("empty", lambda node: shutil.rmtree(self.directory(node)))]
        for node, (found, inflict) in zip(itertools.cycle(cluster), faults):
            self.write(node)
            ask(node, "SAVE")
            kill(cluster)
            inflict(node)
            start(cluster)
            self.assert_complete(cluster)
            self.assertEqual(disk_info(node, "ram_disk_start"), found)
        self.assert_resumes(cluster)

    def test_two_of_three_need_a_recovery(self):
        cluster = self.cluster(3)
        self.write(cluster[0])
        ask(cluster[0], "SAVE")
        kill(cluster)
        self.flip(cluster[1], "manifest", b"n2")
        shutil.rmtree(self.directory(cluster[2]))
        start(cluster)
        for node in cluster[:2]:
            nodes.wait_until(lambda: node.status().get("state") == "no-quorum", "no quorum")
        self.recover_as_advised(cluster[1])
        self.assert_complete(cluster)
        self.assert_resumes(cluster)

    def test_a_single_node_continues_with_its_readable_prefix(self):
        node, = self.cluster(1)
        last = self.write(node)
        node.kill()
        path = self.flip(node, "log-*", last)
        node.start().wait_listening()
        node.wait_logged(re.escape(f"{path} at offset") + ".*The last readable write")
        with self.assertRaises(resp.NotApplied):
            node.ask("GET", "key0")
        self.recover_as_advised(node)
        self.assertEqual(self.lost_keys(node), ["key9"])
        self.assertTrue(path.with_suffix(".damaged").exists())
        del self.written["key9"]
        self.assert_resumes([node])

    def test_a_single_node_without_its_snapshot_is_restored_from_a_backup(self):
        node, = self.cluster(1)
        self.write(node)
        backup = self.nodes.directory / "backup.ram"
        code, _, error = nodes.run("dump", f"127.0.0.1:{node.client_port}", "--output", backup)
        self.assertEqual(code, 0, error)
        ask(node, "SAVE")
        node.kill()
        path = self.flip(node, "snapshot-*", b"<value")
        content = path.read_bytes()
        advice = re.escape(str(path)) + ".*wrong checksum.*EMPTY, run `ram ([^`]+)`"
        node.start().wait_listening()
        code, text, error = nodes.run(*node.wait_logged(advice)[1].split())
        self.assertEqual(code, 0, error)
        self.assertIn("`ram load`", text)
        self.assertEqual(path.with_suffix(".damaged").read_bytes(), content)
        code, _, error = nodes.run("load", backup, f"127.0.0.1:{node.wait_ok().client_port}")
        self.assertEqual(code, 0, error)
        self.assert_complete([node])
        self.assert_resumes([node])


if __name__ == "__main__":
    unittest.main(verbosity=2)
