"""A node's watchdog reports its crash, and nothing else ends a lease early."""

import contextlib
import os
import resource
import select
import signal
import socket
import unittest

import nodes
import probes
import resp
import watchdogs
from firewall import NOTICE_PREFIX, Firewall

NO_CORE_DUMPS = nodes.Limited(resource.RLIMIT_CORE, 0)


def write(node, value):
    nodes.wait_until(lambda: probes.outcome(node, "SET", "key", value) == b"OK", "it is written")


def wait_leased(node):
    nodes.wait_until(lambda: node.status().get("lease") == 1, f"{node.name} holds a lease")


def others_of(cluster, node):
    return [other for other in cluster if other is not node]


def send_notice(node, notice):
    """Returns the node's answer."""
    with socket.create_connection(("127.0.0.1", node.peer_port), nodes.PATIENCE) as connection:
        connection.sendall(notice)
        connection.shutdown(socket.SHUT_WR)
        return connection.recv(1)


class Watchdog(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def crash_and_restart(self, victim, cluster, number=signal.SIGKILL):
        watchdogs.wait_active(cluster)
        before = {node: watchdogs.reports(node, victim) for node in others_of(cluster, victim)}
        watchdog = os.pidfd_open(watchdogs.of(victim))
        self.addCleanup(os.close, watchdog)
        self.assertEqual(victim.kill(number), -number)
        for node, count in before.items():
            nodes.wait_until(lambda: watchdogs.reports(node, victim) == count + 1, "it is reported")
            write(node, "after a crash")
        self.assertTrue(select.select([watchdog], [], [], nodes.PATIENCE)[0], "the watchdog exits")
        victim.start().wait_ok()
        nodes.wait_until(lambda: all(node.status()["voters"] == 3 for node in cluster)
                         and victim.status()["role"] != "standby", "it has its vote again")

    def assert_not_stale(self, client, value):
        with contextlib.suppress(resp.NotApplied, resp.Unknown):
            self.assertEqual(client.reply(), value)

    def test_crashes_are_reported_also_where_peers_must_authenticate(self):
        secret = self.nodes.directory / "secret"
        secret.write_text(os.urandom(32).hex())
        cluster = self.nodes.cluster(3, ("--cluster-secret-file", str(secret)), NO_CORE_DUMPS)
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGUSR1):
            for node in cluster:
                os.kill(watchdogs.of(node), number)
        self.crash_and_restart(nodes.leader_of(cluster), cluster)
        follower = others_of(cluster, nodes.leader_of(cluster))[0]
        self.crash_and_restart(follower, cluster, signal.SIGABRT)

    def test_a_node_that_runs_on_after_its_notice_reads_nothing_stale_and_aborts(self):
        # tidy: timing: the read proves something only if the lease outlasts the pause and the write
        cluster = self.nodes.cluster(3, ("--failover-after", "2s"), NO_CORE_DUMPS)
        watchdogs.wait_active(cluster)
        leader = nodes.leader_of(cluster)
        victim = others_of(cluster, leader)[0]
        write(victim, "old")
        with victim.connect() as client:
            client.call("PING")
            wait_leased(victim)
            victim.pause()
            watchdogs.announce_crash(victim)
            nodes.wait_until(lambda: watchdogs.reports(leader, victim), "it is reported")
            write(leader, "new")
            client.send("GET", "key")
            victim.resume()
            self.assert_not_stale(client, b"new")
        self.assertEqual(victim.process.wait(nodes.PATIENCE), -signal.SIGABRT)

    def test_resets_and_late_repeated_or_wrong_notices_end_no_lease(self):
        ports = nodes.free_ports(3)
        firewall = self.enterContext(contextlib.closing(Firewall(ports)))
        cluster = [self.nodes.add(f"n{i}", *nodes.free_ports(1), ports[i], firewall.addresses,
                                  ("--advertise", address)).start()
                   for i, address in enumerate(firewall.addresses)]
        victim, *others = cluster
        self.crash_and_restart(victim, cluster)
        watchdogs.wait_active(cluster)
        late = firewall.notices[0]
        self.assertEqual(len(late), 40)
        for leader in (others[0], victim):
            nodes.wait_until(lambda: nodes.run("transfer", "--to", leader.name,
                                               f"127.0.0.1:{leader.client_port}")[0] == 0,
                             f"{leader.name} leads")
            write(victim, "old")
            with victim.connect() as client:
                wait_leased(victim)
                firewall.reject(firewall.addresses[0])
                for node in others:
                    for notice in (late, late, NOTICE_PREFIX + bytes(32), late[:-1]):
                        self.assertEqual(send_notice(node, notice), b"")
                write(others[0], "new")
                client.send("GET", "key")
                firewall.reject("")
                self.assert_not_stale(client, b"new")
        self.assertEqual([watchdogs.reports(node, victim) for node in others], [1, 1])

    def test_a_node_reaps_a_dead_watchdog_warns_once_and_carries_on(self):
        (node,) = self.nodes.cluster(1)
        os.kill(watchdogs.of(node), signal.SIGKILL)
        nodes.wait_until(lambda: "the watchdog process has died" in node.log(), "it warns")
        self.assertEqual(watchdogs.children_of(node.process.pid), [])
        write(node, "value")
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        self.assertEqual(node.log().count("the watchdog process has died"), 1)

    def test_the_watchdog_holds_no_descriptor_and_is_gone_after_a_stop(self):
        (node,) = self.nodes.cluster(1)
        watchdog = watchdogs.of(node)
        self.assertEqual(os.listdir(f"/proc/{watchdog}/fd"), [])
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        self.assertFalse(os.path.exists(f"/proc/{watchdog}"))


if __name__ == "__main__":
    unittest.main()
