"""How a member catches up. With ample room it uses the log, or keeps its old data beside a
snapshot. Without room it drops that data, and never serves, saves or recovers an empty state."""

import concurrent.futures
import contextlib
import signal
import threading
import unittest

import light
import nodes
import resp
from gate import Gate
from light import MIB
from shards import address_of

LIMIT = 64 * MIB
VALUE_BYTES = 10_000


class Case(unittest.TestCase):
    def start(self, limit, disks=False):
        """Three nodes with just the room that loses no capability."""
        self.bed = self.enterContext(light.Testbed(limit, nodes.ample_room(limit), disks=disks))


class FromTheLog(Case):
    def check_catches_up(self, meanwhile):
        self.start(512 * MIB)  # the log takes at most half of it
        cluster = self.bed.cluster(3)
        leader = nodes.leader_of(cluster)
        paused, other = (node for node in cluster if node is not leader)
        data = light.strings(4_000)
        # While all members keep up, the log is short.
        self.bed.write(leader, data, range(2_000))
        nodes.wait_equal_digests(cluster)
        snapshots = light.snapshots_at(paused)
        with paused.connect() as watcher:
            watcher.call("RAM.WATCH", "watched")
            paused.pause()
            for value in (b"first", b"second"):
                self.bed.write(leader, data, (number % 2_000 for number in range(12_500)))
                self.bed.write(leader, lambda _: light.encoded(b"SET", b"watched", value), [0])
                if value == b"first":
                    meanwhile(leader, other)
            paused.resume()
            values = []
            while b"second" not in values:
                event = watcher.reply()
                self.assertEqual(event[0], b"ram.change", event)
                values.append(event[2][4])
        self.assertEqual(values[0], b"first")
        nodes.wait_equal_digests(cluster)
        self.assertEqual(light.snapshots_at(paused), snapshots)

    def test_a_paused_member_keeps_its_watch_through_100_mb(self):
        self.check_catches_up(lambda *_: None)

    def test_also_if_the_leader_changes(self):
        def transfer(leader, other):
            def has_moved():
                nodes.run("transfer", "--to", other.name, address_of(leader))
                return other.status().get("role") == "leader"
            nodes.wait_until(has_moved, f"{other.name} leads")
        self.check_catches_up(transfer)


class Receiving(Case):
    """A full cluster, and a gate before the member that will need a snapshot."""

    def fill(self, place=None, disks=False):
        self.start(LIMIT, disks)
        clients, peers, (hidden,) = nodes.free_ports(3), nodes.free_ports(3), nodes.free_ports(1)
        join = [f"127.0.0.1:{port}" for port in peers]
        self.gate = self.enterContext(Gate(peers[2], hidden))
        self.sources = [self.bed.add(f"n{i + 1}", clients[i], peers[i], join) for i in range(2)]
        self.receiver = self.bed.add("n3", clients[2], hidden, join, ("--advertise", join[2]))
        self.receiver.place = place or self.receiver.place
        self.cluster = [node.start() for node in (*self.sources, self.receiver)]
        for node in self.cluster:
            node.wait_ok()
        self.sources[0].ask("ACL", "SETUSER", "reader", "on", ">right", "~key:*", "+get",
                            "+ram.reads")
        self.bed.fill(self.sources[0], light.strings(VALUE_BYTES))
        nodes.wait_equal_digests(self.cluster)
        self.size = self.sources[0].ask("DBSIZE")
        self.receiver.wait_ok()

    def stale_reads(self):
        """Each with a check of its reply. The writes of these tests change none of them."""
        value, first = b"v" * VALUE_BYTES, light.key(0)
        script = "return redis.call('STRLEN', KEYS[1])"
        return ((("GET", first), lambda reply: reply == value),
                (("MGET", first, light.key(1)), lambda reply: reply == [value, value]),
                (("EXISTS", first), lambda reply: reply == 1),
                (("DBSIZE",), lambda reply: reply == self.size),
                (("RANDOMKEY",), lambda reply: reply is not None),
                (("SCAN", 0, "COUNT", 100), lambda reply: reply[1] != []),
                (("KEYS", first), lambda reply: reply == [first]),
                (("EVAL_RO", script, 1, first), lambda reply: reply == VALUE_BYTES))

    def connect_stale(self):
        client = self.enterContext(self.receiver.connect())
        client.call("RAM.READS", "stale")
        return client

    def read_all(self, client):
        """The commands that have failed with LOADING. The others must see the data."""
        loading = []
        for words, is_right in self.stale_reads():
            try:
                reply = client.call(*words)
                self.assertTrue(is_right(reply), f"{words} has returned {reply!r:.200}")
            except resp.NotApplied as error:
                self.assertRegex(str(error), "^LOADING", words)
                loading.append(words[0])
        return loading

    @contextlib.contextmanager
    def reading(self, read):
        """Repeats `read` in a thread."""
        stopping = threading.Event()

        def repeat():
            while not stopping.wait(0.001):
                read()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            reader = pool.submit(repeat)
            try:
                yield
            finally:
                stopping.set()
            reader.result()

    def dump(self, *words):
        """The exit code and the error output. A dump that succeeds must have all keys."""
        file = self.bed.directory / "dump"
        code, _, error = nodes.run("dump", *words, "--output", str(file), timeout=nodes.PATIENCE)
        if code == 0:
            self.assertEqual(file.read_bytes().count(b"\r\nkey:"), self.size - 1, words)
        return code, error

    def finish(self):
        self.gate.release()
        for node in self.cluster:
            node.wait_ok()
        nodes.wait_equal_digests(self.cluster)
        self.assertEqual(self.read_all(self.connect_stale()), [])


class WithRoom(Receiving):
    def test_stale_reads_go_on_during_a_transfer(self):
        self.fill()
        client, snapshots = self.connect_stale(), light.snapshots_at(self.receiver)
        self.bed.leave_behind(self.receiver, self.sources)
        most = self.gate.passed + LIMIT * 7 // 8
        self.gate.hold_when(lambda: self.gate.passed >= most)
        self.receiver.resume()
        with self.reading(lambda: self.assertEqual(self.read_all(client), [])):
            nodes.wait_until(lambda: self.gate.passed >= most, "most of the snapshot has arrived")
            self.assertEqual(self.dump("--stale", address_of(self.receiver))[0], 0)
            self.assertEqual(light.snapshots_at(self.receiver), snapshots)
            self.finish()
        self.assertGreater(light.snapshots_at(self.receiver), snapshots)
        self.assertNotIn(light.DROPPED, self.receiver.log())


class WithoutRoom(Receiving):
    def leave_behind(self, disks=False):
        self.fill(light.room_for_one_copy(LIMIT), disks)
        self.bed.leave_behind(self.receiver, self.sources)

    def drops(self):
        return self.receiver.log().count(light.DROPPED)

    def hold_after_drop(self, run_receiver):
        """Returns when the receiver has dropped its data, and gets no more of the snapshot."""
        drops, snapshots = self.drops(), light.snapshots_at(self.receiver)
        self.gate.hold_when(lambda: self.drops() > drops)
        run_receiver()
        nodes.wait_until(
            lambda: self.drops() > drops or light.snapshots_at(self.receiver) > snapshots,
            "the receiver drops its data")
        self.assertEqual(light.snapshots_at(self.receiver), snapshots,
                         f"it has installed a snapshot, after {self.drops() - drops} drops; "
                         + light.describe(self.receiver))

    def check_rights(self, reader):
        """`reader` has logged in as that user."""
        for words in (("GET", "large"), ("DBSIZE",)):
            self.assertRaisesRegex(resp.CommandError, "^NOPERM", reader.call, *words)
        # Without a lease, these first confirm the user's rights with a read barrier. That
        # times out if the snapshot is held long, and is refused once the data is dropped.
        unconfirmed = "CLUSTERDOWN no leader confirmed|LOADING this node has dropped"
        refusals = (resp.CommandError, resp.NotApplied)
        for words in (("SET", light.key(0), "v"), ("ACL", "LIST")):
            self.assertRaisesRegex(refusals, f"^(NOPERM|{unconfirmed})", reader.call, *words)
        with resp.Client(self.receiver.client_port) as stranger:
            for user in ("reader", "default", "nobody"):
                self.assertRaisesRegex(resp.CommandError, "^WRONGPASS",
                                       stranger.call, "AUTH", user, "wrong")
            self.assertRaisesRegex(refusals, f"^(NOAUTH|{unconfirmed})",
                                   stranger.call, "ACL", "LIST")
            self.assertEqual(stranger.call("AUTH", "reader", "right"), b"OK")

    def test_reads_see_the_data_or_fail_and_no_user_gains_a_right(self):
        self.fill(light.room_for_one_copy(LIMIT))
        password = self.bed.directory / "password"
        password.write_text("secret")
        self.sources[0].ask("ACL", "SETUSER", "default", "resetpass", ">secret")
        for node in self.cluster:
            node.password = "secret"
        nodes.wait_equal_digests(self.cluster)
        client, busy, reader = (self.connect_stale() for _ in range(3))
        reader.call("AUTH", "reader", "right")
        self.bed.leave_behind(self.receiver, self.sources)

        def read():
            self.read_all(busy)
            self.check_rights(reader)
        with self.reading(read):
            self.hold_after_drop(self.receiver.resume)
            self.assertEqual(self.read_all(client), [words[0] for words, _ in self.stale_reads()])
            code, error = self.dump("--stale", address_of(self.receiver),
                                    "--password-file", str(password))
            self.assertEqual(code, 1)
            self.assertIn("LOADING", error)
            shown = nodes.run("status", address_of(self.receiver),
                              "--password-file", str(password))[1]
            self.assertRegex(shown, "(?m)^note +data-dropped: ")
            self.assertNotRegex(shown, "(?m)^tables ")
            self.assertRaisesRegex((resp.NotApplied, resp.CommandError),
                                   "^LOADING this node has dropped", self.receiver.ask, "PING")
            self.finish()
        self.assertNotIn("data-dropped", self.receiver.status()["health_codes"])
        read()

    def test_a_crash_a_save_and_a_stop_leave_the_data_on_the_disk(self):
        self.leave_behind(disks=True)

        def save():
            # It may fail, or wait for the snapshot.
            with resp.Client(self.receiver.client_port, timeout=3) as client, \
                    contextlib.suppress(resp.NotApplied, resp.CommandError, resp.Unknown):
                client.call("SAVE")
            self.receiver.kill()
        run_receiver = self.receiver.resume
        for what, end in (("a crash", self.receiver.kill), ("SAVE", save),
                          ("a stop", lambda: self.receiver.kill(signal.SIGTERM))):
            self.hold_after_drop(run_receiver)
            end()
            code, error = self.dump("--data-dir", str(self.bed.directory / self.receiver.name))
            self.assertEqual(code, 0, f"after {what}: {error}")
            run_receiver = self.receiver.start
        self.receiver.start()
        self.finish()

    def recover_alone(self):
        """The exit code and output of `ram recover`, after the sources have died."""
        self.hold_after_drop(self.receiver.resume)
        for node in self.sources:
            node.kill()
        nodes.wait_until(lambda: self.receiver.status().get("state") == "no-quorum", "no quorum")

        def recover():
            code, output, error = nodes.run("recover", "--others-are-dead",
                                            address_of(self.receiver), timeout=nodes.PATIENCE)
            # The node is about to load its directory again, starts from it, or has just done so.
            if any(text in error for text in ("run `ram recover` again when it has started",
                                              "this node cannot recover now; it waits for",
                                              "or not for long enough")):
                return None
            return code, output + error
        return nodes.wait_until(recover, "the node no longer asks for another try")

    def test_a_durable_receiver_recovers_its_old_data(self):
        self.leave_behind(disks=True)
        code, output = self.recover_alone()
        self.assertEqual(code, 0, output)
        self.assertEqual(self.receiver.wait_ok().ask("DBSIZE"), self.size)
        self.assertEqual(self.read_all(self.connect_stale()), [])

    def test_a_memory_only_receiver_founds_no_empty_cluster(self):
        self.leave_behind()
        code, output = self.recover_alone()
        self.assertEqual(code, 1, output)
        self.assertFalse(self.receiver.is_ok())
        self.assertRaises(resp.NotApplied, self.connect_stale().call, "DBSIZE")


if __name__ == "__main__":
    unittest.main(verbosity=2)
