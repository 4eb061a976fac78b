"""A node that knows the cause of a fault says it, and following its advice cures the fault."""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import threading
import unittest

import nodes
import resp
from shards import address_of
from test_bad_disks import wait_info
from test_disk_upkeep import Upkeep, refusal, volume
from test_mistakes import LRU, MIB, Mistakes, ask, restart, wait_limit, wait_note

SECRET = "the secret of this cluster, which is long enough"
OTHER_SECRET = "the secret of another cluster, which is as long"
ADVICE_FOR_THE_DEAD = r"start (it|them) again|start the missing|no answer from|run .?ram recover"


def wait_advice(node, pattern):
    """Returns the match."""
    return nodes.wait_until(lambda: re.search(pattern, node.status().get("health_advice", "")),
                            f"{node.name} reports {pattern}")


def openssl(*words):
    subprocess.run(["openssl", *words], check=True, capture_output=True)


class Credentials(Mistakes):
    def path(self, name):
        return self.nodes.directory / name

    def save(self, name, text):
        """Replaces the file in one step, since a node may be following it."""
        self.path("new").touch(0o600)
        self.path("new").write_text(text, "utf-8")
        return self.path("new").replace(self.path(name))

    def secrets(self, name, *lines):
        return ("--cluster-secret-file", self.save(name, "\n".join(lines)))

    def issue(self, name, issuer=None, days=300, is_ca=False):
        """Returns the certificate. A second one of a name has the same key."""
        key = self.path(f"{name}.key")
        if not key.exists():
            openssl("genpkey", "-algorithm", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-out", key)
            key.chmod(0o600)
        uses = "basicConstraints=CA:TRUE" if is_ca else "extendedKeyUsage=serverAuth"
        signer = ("-CA", self.path(f"{issuer}.pem"), "-CAkey", self.path(f"{issuer}.key"))
        openssl("req", "-new", "-key", key, "-subj", f"/CN={name}", "-out", self.path("csr"))
        openssl("x509", "-req", "-in", self.path("csr"), "-days", str(days),
                "-extfile", self.save("uses", uses), *(signer if issuer else ("-signkey", key)),
                "-out", self.path("issued"))
        return self.save(f"{name}.pem", self.path("issued").read_text()).read_text()

    def tls(self, name, trusted):
        return ("--tls-cert", self.path(f"{name}.pem"), "--tls-key", self.path(f"{name}.key"),
                "--tls-ca", self.path(trusted), "--cluster-tls", "required")


class Encodings(Credentials):
    def test_a_file_in_utf_16_is_refused_until_it_is_saved_as_utf_8(self):
        certificate = self.issue("node")
        files = {"--config": "max-clients = 77\n", "--password-file": "grüße\n",
                 "--cluster-secret-file": SECRET, "--tls-cert": certificate,
                 "--tls-key": self.path("node.key").read_text()}
        flags = [str(word) for flag, text in files.items()
                 for word in (flag, self.save(flag[2:], text))]
        flags += ["--tls-listen", f"127.0.0.1:{nodes.free_ports(1)[0]}"]
        for flag, text in files.items():
            for encoding in "utf-16", "utf-16-le", "utf-16-be":
                self.path(flag[2:]).write_text(text, encoding)
                code, _, error = nodes.run("serve", "--check-config", *flags)
                self.assertEqual(code, 2, (flag, encoding))
                self.assertRegex(error, re.escape(str(self.path(flag[2:]))) +
                                 " .*UTF-16.*; save it as UTF-8")
            self.save(flag[2:], "\ufeff" + text.replace("\n", "\r\n"))  # as Notepad does
        node = self.nodes.add("n1", *nodes.free_ports(2), flags=flags).start()
        self.assertEqual(self.check(node, self.save("clients", "grüße"))[0], 0)

    def test_a_password_in_latin_1_keeps_its_bytes_and_is_named(self):
        latin, right = self.save("latin", ""), self.save("right", "grüße")
        latin.write_text("grüße", "latin-1")
        advice = " is not valid UTF-8, .*save the file as UTF-8"
        node = self.nodes.add("n1", *nodes.free_ports(2))
        node.told("--password-file", str(latin)).start()
        node.wait_logged("latin line 1" + advice)
        self.assertEqual(self.check(node, latin)[0], 0)
        self.assertIn("WRONGPASS", self.check(node, right)[2])

        restart(node, "--password-file", str(right))
        self.assertRegex(self.check(node, latin)[2], "WRONGPASS.*latin" + advice)
        self.assertEqual(self.check(node, self.save("latin", "grüße"))[0], 0)

    def check(self, node, password_file):
        return nodes.run("status", "--wait", address_of(node),
                         "--password-file", str(password_file))


class Rejections(Credentials):
    def check_nobody_is_called_dead(self, cluster, right, wrong, cause):
        *others, odd = cluster
        restart(odd, *wrong)
        running = "n1, n2 are running, but the handshake with each fails: .*" + cause
        # It first waits for the others without a replica. `ram recover` names them then too.
        nodes.wait_until(lambda: odd.status().get("waiting_for", "").count(others[0].peer) == 2 or
                         odd.status().get("state") == "no-quorum", "a handshake has failed")
        self.assertRegex(nodes.run("recover", address_of(odd))[2], " running, |not in state")

        def error_names_them():
            with self.assertRaises(resp.NotApplied) as raised:
                odd.ask("SET", "key", "value")
            self.assertNotIn("register that; `ram status`", str(raised.exception))
            return " running, " in str(raised.exception)
        nodes.wait_until(error_names_them, "a client learns the cause")
        wait_advice(odd, "no-quorum: [^|]*" + running)
        wait_advice(odd, "voter-unreachable: [^|]*" + running)
        self.assertNotRegex(nodes.run("status", address_of(odd))[1], ADVICE_FOR_THE_DEAD)
        logged = odd.wait_logged("no leader for four election timeouts.*")[0]
        self.assertRegex(logged, running)
        odd.wait_logged("n1 at .* is unreachable; n1 is running")
        self.assertNotRegex(logged, ADVICE_FOR_THE_DEAD)
        with self.assertRaisesRegex(resp.NotApplied, running):
            odd.ask("SET", "key", "value")
        code, _, error = nodes.run("recover", address_of(odd))
        self.assertEqual(code, 1)
        self.assertRegex(error, f"missing: none; .*{running}.* two clusters")
        for node in others:
            found = wait_advice(node, r"voter-unreachable: voter n3 .* n3 is running[^|]*")
            self.assertNotRegex(found[0], ADVICE_FOR_THE_DEAD)
            self.assertIn("begin with n3", found[0])
        self.assertIn("n3 is unreachable; n3 is running",
                      nodes.run("leave", address_of(others[0]))[2])
        restart(odd, *right)
        wait_note(cluster, "voter-unreachable", present=False)

    def test_a_wrong_secret_and_none(self):
        right = self.secrets("right", SECRET)
        cluster = self.cluster(3, *right)
        self.check_nobody_is_called_dead(cluster, right, self.secrets("wrong", OTHER_SECRET),
                                         "cluster secret")
        self.check_nobody_is_called_dead(cluster, right, (), "requires peers to authenticate")

    def test_a_certificate_of_another_ca(self):
        self.save("both.pem", self.issue("ca", is_ca=True) + self.issue("other-ca", is_ca=True))
        self.issue("node", "ca")
        self.issue("stranger", "other-ca")
        right = self.tls("node", "ca.pem")
        cluster = self.cluster(3, *right)
        self.check_nobody_is_called_dead(cluster, right, self.tls("stranger", "both.pem"),
                                         "does not trust the CA")

    def test_a_rotation_that_skips_a_step_breaks_only_one_direction(self):
        right = self.secrets("right", SECRET)
        cluster = self.cluster(3, *right)
        restart(cluster[2], *self.secrets("early", OTHER_SECRET, SECRET))
        for node in cluster[:2]:
            wait_advice(node, "n3 is running, .* it presented no known cluster secret")
        self.secrets("right", SECRET, OTHER_SECRET)
        wait_note(cluster, "voter-unreachable", present=False)

    def test_a_node_that_then_dies_is_dead(self):
        cluster = self.cluster(2, *self.secrets("right", SECRET), common=("--max-voters", "2"))
        restart(cluster[1], *self.secrets("wrong", OTHER_SECRET))
        wait_advice(cluster[1], "no-quorum: .* n1 is running")
        cluster[0].kill()
        wait_advice(cluster[1], "no answer from n1.* run `ram recover`")

    def test_a_rejected_standby_does_not_hide_the_advice_for_dead_voters(self):
        right = self.secrets("right", SECRET)
        first, *dead = self.cluster(3, *right)
        standby = self.nodes.add("n4", *nodes.free_ports(2), [first.peer], ["--non-voting"])
        self.wait_for_disks(standby.told(*right).start().wait_ok(), 4)
        self.wait_for_disks(first, 4)
        restart(standby, *self.secrets("wrong", OTHER_SECRET))
        for node in dead:
            node.kill()
        wait_advice(first, "no answer from n., n.; n4 is running.* start the missing nodes")

    def test_a_forced_recovery_works_and_names_its_price(self):
        right = self.secrets("right", SECRET)
        *others, odd = cluster = self.cluster(3, *right)
        restart(odd, *self.secrets("wrong", OTHER_SECRET))
        wait_advice(odd, "no-quorum: .* n1, n2 are running")
        code, output, _ = nodes.run("recover", address_of(odd), "--others-are-dead")
        self.assertEqual(code, 0)
        self.assertIn("still running, and left out: n1, n2. Two clusters may take writes", output)
        ask(odd, "SET", "key", "lost")
        ask(others[0], "SET", "key", "kept")
        odd.kill(signal.SIGTERM)
        shutil.rmtree(odd.log_path.with_suffix(".data"))
        odd.told(*right).start()
        wait_note(cluster, "voter-unreachable", present=False)
        self.assertEqual(ask(odd, "GET", "key"), b"kept")

    def test_a_node_with_damaged_files_is_not_told_to_recover(self):
        right = self.secrets("right", SECRET)
        odd = self.cluster(3, *right)[2]
        ask(odd, "SAVE")
        odd.kill(signal.SIGTERM)
        for snapshot in odd.log_path.with_suffix(".data").glob("snapshot*"):
            snapshot.unlink()
        odd.told(*self.secrets("wrong", OTHER_SECRET)).start()
        found = wait_advice(odd, "no-quorum: .* are running, but the handshake with each fails.*")
        self.assertNotIn("ram recover", found[0])
        restart(odd, *right).wait_ok()


class Authorities(Credentials):
    def test_an_expired_ca_degrades_the_node_until_it_is_renewed(self):
        unrelated = self.issue("unrelated", days=0, is_ca=True)
        expired = self.issue("root", days=0, is_ca=True)
        middle = self.issue("middle", "root", is_ca=True)
        self.save("node.pem", self.issue("node", "middle") + middle)
        self.save("trusted.pem", unrelated + expired)
        flags = (*self.tls("node", "trusted.pem")[:-2], *self.secrets("secret", SECRET))
        trouble = "depends on the CA /CN=root, which expired on .* add the renewed CA to --tls-ca"

        code, _, error = nodes.run("serve", "--check-config", *flags)
        self.assertEqual(code, 0)
        self.assertRegex(error, trouble)
        node, = self.cluster(1, *flags)
        wait_advice(node, "certificate-expired: the certificate of n1 " + trouble)
        node.wait_logged(trouble)
        before = node.status()
        self.assertEqual((before["health"], before["certificate_expiring"]), ("degraded", 1))

        self.save("trusted.pem", unrelated + expired + self.issue("root", days=100, is_ca=True))
        wait_note([node], "certificate-", present=False)
        days = (node.status()["certificate_until"] - before["certificate_until"]) / 86_400_000
        self.assertEqual(round(days), 100)
        self.assertNotIn("--tls-cert", nodes.run("serve", "--check-config", *flags)[2])


class Limits(Mistakes):
    def test_a_restart_that_undoes_config_set_is_reported(self):
        cluster = self.cluster(3, "--max-memory", "10MiB", common=LRU)
        for node in cluster:
            ask(node, "CONFIG", "SET", "maxmemory", "100mb")
        wait_limit(cluster, 100 * MIB)
        low = cluster[2]

        def give_all_the_low_limit():
            for node in cluster:
                ask(node, "CONFIG", "SET", "maxmemory", "10mb")

        for cure, limit in ((lambda: ask(low, "CONFIG", "SET", "maxmemory", "100mb"), 100),
                            (lambda: restart(low, "--max-memory", "100MiB"), 100),
                            (give_all_the_low_limit, 10)):
            restart(low, "--max-memory", "10MiB")
            for node in cluster:
                wait_advice(node, "options-differ: the memory limit of n3, 10 MiB, .* 100 MiB")
                self.assertEqual(nodes.run("status", "--wait", address_of(node))[0], 0)
            cure()
            wait_note(cluster, "options-differ", present=False)
            wait_limit(cluster, limit * MIB)


class FullDisks(Upkeep):
    KEYS = 3000
    VALUE = b"v" * 10_000

    def filler(self, node):
        return self.directory(node).parent / "filler"

    def fill(self, cluster, full):
        """Another program takes all free space at the nodes of `full`. Returns the advice."""
        for first in range(0, self.KEYS, 100):
            ask(cluster[0], "MSET", *(word for key in range(first, first + 100)
                                      for word in (key, self.VALUE)))
        for node in full:
            ask(node, "SAVE")
            with open(self.filler(node), "wb", buffering=0) as file, contextlib.suppress(OSError):
                while True:
                    file.write(bytes(MIB))
        while not refusal(cluster[0], "MSET", *(0, self.VALUE) * 20):
            pass
        return nodes.wait_until(lambda: refusal(cluster[0], "SET", 0, self.VALUE), "it stays full")

    def free(self, node, mebibytes):
        os.truncate(self.filler(node), self.filler(node).stat().st_size - int(mebibytes) * MIB)

    def wait_cured(self, cluster):
        for node in cluster:
            wait_info(node, "ram_disk", "ok")
        nodes.wait_until(lambda: not refusal(cluster[0], "SET", "cured", 1), "a write succeeds")

    def test_freeing_the_named_space_cures_it(self):
        node, = cluster = self.cluster(1, volume(200))
        error = self.fill(cluster, cluster)
        wait_advice(node, r"disk-full: .* free some space, \d+ MiB or more, .* at most \d MiB")
        self.free(node, re.search(r"^MISCONF .* (\d+) MiB or more", error)[1])
        self.wait_cured(cluster)

    def test_deleting_down_to_the_named_size_cures_it(self):
        node, = cluster = self.cluster(1, volume(200))
        error = self.fill(cluster, cluster)
        left = int(re.search(r"until at most (\d) MiB of the 3\d MiB of data are left", error)[1])
        for first in range(0, self.KEYS, 50):
            if node.status()["memory_bytes"] <= left * MIB:
                break
            nodes.wait_until(lambda: not refusal(node, "DEL", *range(first, first + 50)), "DEL")
        self.assertGreater(ask(node, "DBSIZE"), 0)
        self.wait_cured(cluster)

    def test_a_node_with_room_names_the_space_that_the_others_need(self):
        cluster = self.cluster(3, volume(200))
        error = self.fill(cluster, cluster[1:])
        for node in cluster[1:]:
            self.free(node, re.search(r"up to (\d+) MiB, .* possibly most of them", error)[1])
        self.wait_cured(cluster)


class SlowHandshakes(Credentials):
    DURABLE = False

    def listen(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        return listener, f"127.0.0.1:{listener.getsockname()[1]}"

    def relay(self, source, target, seconds):
        """Begins after `seconds`."""
        def copy():
            with contextlib.suppress(OSError):
                while data := source.recv(65_536):
                    target.sendall(data)
        timer = threading.Timer(seconds, copy)
        timer.daemon = True
        timer.start()

    def test_a_link_may_take_longer_with_a_longer_failover_time(self):
        flags = (*self.secrets("secret", SECRET),
                 "--failover-after", "10s")  # tidy: timing: links must follow it
        first = self.nodes.add("n1", *nodes.free_ports(2), flags=flags).start().wait_listening()
        listener, slow = self.listen()
        second = self.nodes.add("n2", *nodes.free_ports(2), [slow], flags).start()
        listener.settimeout(nodes.PATIENCE)
        near = self.enterContext(listener.accept()[0])
        far = self.enterContext(socket.create_connection(("127.0.0.1", first.peer_port)))
        self.relay(near, far, seconds=11)  # more than a client gets for its TLS handshake
        self.relay(far, near, seconds=0)
        second.wait_logged(rf"link to {slow} \(control\): up")

    def test_a_slow_handshake_is_not_taken_for_a_wrong_address(self):
        _, slow = self.listen()
        join = [slow, f"127.0.0.1:{nodes.free_ports(1)[0]}"]
        node = self.nodes.add("n1", *nodes.free_ports(2), join, ("--advertise", slow)).start()
        waiting = nodes.wait_until(
            lambda: re.search(f".*no link to {slow}.*", node.status().get("waiting_for", "")),
            "the handshake times out")
        self.assertNotIn("another node advertises", waiting[0])


if __name__ == "__main__":
    unittest.main()
