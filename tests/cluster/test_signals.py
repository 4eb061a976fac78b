"""What a process does when it is signalled: by an operator, by programs that signal twice, by a
terminal that closes, and as the first process of a container."""

import os
import signal
import subprocess
import time
import unittest

import nodes
from watchdogs import children_of


class Terminal(nodes.Loopback):
    """Nodes started here have a terminal of their own."""

    def __init__(self, hang_up=signal.SIG_DFL):
        self._ours, self._theirs = os.openpty()
        self._name = os.ttyname(self._theirs)
        self._hang_up = hang_up

    def enter(self):
        os.setsid()
        os.open(self._name, os.O_RDWR)  # the first that a session opens is its terminal
        signal.signal(signal.SIGHUP, self._hang_up)

    def close(self):
        os.close(self._theirs)
        os.close(self._ours)


class Session(nodes.Loopback):
    """Nodes started here have no terminal, as under systemd."""

    def enter(self):
        os.setsid()


class FirstProcess(nodes.Node):
    """A node that is process 1, as in a container."""

    def start(self, error=None):
        self._command = ["unshare", "--pid", "--fork", "--kill-child", *self._command]
        return super().start(error)

    @property
    def inner(self):
        """Its process id out here."""
        return nodes.wait_until(lambda: children_of(self.process.pid), "it runs")[0]


def may_be_first():
    done = subprocess.run(["unshare", "--pid", "--fork", "true"], capture_output=True, check=False)
    return done.returncode == 0


class Signals(unittest.TestCase):
    def add(self, all_nodes, flags=(), place=nodes.Loopback(), kind=nodes.Node):
        """A node that founds a cluster alone."""
        client, peer = nodes.free_ports(2)
        node = kind("n1", client, peer, (), all_nodes.directory, flags, place)
        all_nodes.all.append(node)
        return node.start().wait_ok()

    def test_two_at_once_are_one_wish(self):
        with nodes.Nodes() as all_nodes:
            last, *others = all_nodes.cluster(3)
            last.process.send_signal(signal.SIGTERM)
            last.process.send_signal(signal.SIGINT)
            self.assertEqual(last.process.wait(timeout=nodes.PATIENCE), 0)
            self.assertEqual(len(others[0].members()), 2)

    def cluster_without_majority(self, all_nodes):
        last, *others = all_nodes.cluster(3)
        for node in others:
            node.kill()
        return last

    def test_another_one_later_ends_it_at_once(self):
        with nodes.Nodes() as all_nodes:
            last = self.cluster_without_majority(all_nodes)
            since = time.monotonic()

            def ends():
                last.process.send_signal(signal.SIGTERM)
                return not last.runs()
            nodes.wait_until(ends, "it ends")
            self.assertGreaterEqual(time.monotonic() - since, 1)
            self.assertEqual(last.process.returncode, -signal.SIGTERM)
            self.assertIn("asked again, so exiting at once signal=SIGTERM", last.log())

    def test_the_first_one_after_a_command_to_leave_is_the_same_wish(self):
        with nodes.Nodes() as all_nodes:
            last = self.cluster_without_majority(all_nodes)
            with last.connect() as client:
                client.send("RAM.LEAVE")
                last.wait_logged("stopping command=RAM.LEAVE")
                last.process.send_signal(signal.SIGTERM)
                # By itself, after its time-out.
                self.assertEqual(last.process.wait(timeout=nodes.PATIENCE), 1)

    def test_a_terminal_that_closes_stops_it(self):
        with nodes.Nodes() as all_nodes:
            terminal = Terminal()
            node = self.add(all_nodes, place=terminal)
            terminal.close()
            self.assertEqual(node.process.wait(timeout=nodes.PATIENCE), 0)
            self.assertIn("stopping signal=SIGHUP", node.log())

    def test_while_its_terminal_is_there_a_hang_up_ends_nothing(self):
        with nodes.Nodes() as all_nodes:
            terminal = Terminal()
            node = self.add(all_nodes, place=terminal)
            node.process.send_signal(signal.SIGHUP)
            node.wait_logged("ignored signal=SIGHUP")
            self.assertTrue(node.is_ok())
            terminal.close()
            self.assertEqual(node.process.wait(timeout=nodes.PATIENCE), 0)

    def test_without_a_terminal_a_hang_up_is_logged(self):
        with nodes.Nodes() as all_nodes:
            node = self.add(all_nodes, place=Session())
            node.process.send_signal(signal.SIGHUP)
            node.wait_logged("signal=SIGHUP")
            self.assertTrue(node.is_ok())
            self.assertEqual(node.kill(signal.SIGTERM), 0)

    def test_under_nohup_it_outlives_its_terminal(self):
        with nodes.Nodes() as all_nodes:
            terminal = Terminal(hang_up=signal.SIG_IGN)
            node = self.add(all_nodes, place=terminal)
            terminal.close()
            node.wait_logged("signal=SIGHUP")
            self.assertTrue(node.is_ok())
            self.assertEqual(node.kill(signal.SIGTERM), 0)

    @unittest.skipUnless(may_be_first(), "no process namespace can be made here")
    def test_the_first_process_of_a_container_ends_when_asked_again(self):
        with nodes.Nodes() as all_nodes:
            others = all_nodes.cluster(2)
            client, peer = nodes.free_ports(2)
            node = FirstProcess("n3", client, peer, [others[0].peer], all_nodes.directory)
            all_nodes.all.append(node)
            node.start().wait_ok()
            for other in others:
                other.kill()
            inner = node.inner

            def ends():
                if node.runs():
                    os.kill(inner, signal.SIGTERM)
                return not node.runs()
            nodes.wait_until(ends, "it ends")
            self.assertIn("asked again, so exiting at once", node.log())

    @unittest.skipUnless(may_be_first(), "no process namespace can be made here")
    def test_the_first_process_of_a_container_leaves_no_zombies(self):
        with nodes.Nodes() as all_nodes:
            node = self.add(all_nodes, kind=FirstProcess)
            watchdog = children_of(node.inner)
            reader, writer = os.pipe()
            # Its shell is gone before it ends, as that of a probe that took too long.
            subprocess.run(["nsenter", "--target", str(node.inner), "--pid", "sh", "-c",
                            f"cat <&{reader} &"], pass_fds=[reader], check=True,
                           stdout=subprocess.DEVNULL)
            os.close(reader)
            nodes.wait_until(lambda: children_of(node.inner) != watchdog, "it has an orphan")
            os.close(writer)
            nodes.wait_until(lambda: children_of(node.inner) == watchdog, "it is gone")


if __name__ == "__main__":
    unittest.main(verbosity=2)
