"""What another user of the same machine can get from a node on loopback, and from a dump."""

import contextlib
import ctypes
import errno
import os
import pathlib
import platform
import shutil
import signal
import socket
import struct
import subprocess
import unittest

import netns
import nodes

ROOT, OTHER, NOBODY = 0, 4242, 65534
DIFFERENT_USERS = "belong to different users.*give all nodes the same --cluster-secret-file"
CANNOT_TELL = "cannot tell which user runs it; give all nodes the same --cluster-secret-file"
NOT_LOOPBACK = "10.0.0.9"
LIBC = ctypes.CDLL(None, use_errno=True)


class User(nodes.At):
    """Where a node runs as `user`. With `inside`, it has that id in a user namespace of its own."""

    def __init__(self, user, peer_host="127.0.0.1", inside=None):
        super().__init__(peer_host=peer_host)
        self._user, self._inside = user, inside

    def enter(self):
        set_parent_death_signal, set_dumpable, new_users = 1, 4, 0x1000_0000
        os.setgroups([])
        os.setgid(self._user)
        os.setuid(self._user)
        if self._inside is not None:
            LIBC.prctl(set_dumpable, 1)  # or its files in /proc stay root's
            assert LIBC.unshare(new_users) == 0
            pathlib.Path("/proc/self/uid_map").write_text(f"{self._inside} {self._user} 1")
        LIBC.prctl(set_parent_death_signal, signal.SIGKILL)  # setuid() has cleared it


class WithoutSockDiag(nodes.Loopback):
    """Where socket(AF_NETLINK, ...) fails, as in some sandboxes."""

    def enter(self):
        load_word, jump_if_equal, give = 0x20, 0x15, 0x06
        fail_with, allow = 0x0005_0000, 0x7FFF_0000
        steps = [(load_word, 0, 0, 0),  # the call's number
                 (jump_if_equal, 0, 3, {"x86_64": 41, "aarch64": 198}[platform.machine()]),
                 (load_word, 0, 0, 16),  # its first argument
                 (jump_if_equal, 0, 1, socket.AF_NETLINK),
                 (give, 0, 0, fail_with | errno.EAFNOSUPPORT),
                 (give, 0, 0, allow)]
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
        set_seccomp, mode_filter = 22, 2
        program = struct.pack("HP", len(steps), ctypes.addressof(code))
        assert LIBC.prctl(set_seccomp, mode_filter, program) == 0


@contextlib.contextmanager
def acting_as(user):
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(ROOT)


def count_frames(stream):
    """In what a dialler has sent (docs/formats/frame.md)."""
    at, count = 8, 0
    while at < len(stream):
        at += 12 + struct.unpack_from("<I", stream, at)[0]
        count += 1
    return count


class LocalUsers(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.nodes.directory.chmod(0o777)
        # The checkout may be closed to other users.
        self.binary = shutil.copy(nodes.BINARY, self.nodes.directory)
        os.chmod(self.binary, 0o755)
        self.secret = "--cluster-secret-file", self.file("secret", nodes.SECRET)
        self.password = "--password-file", self.file("password", nodes.PASSWORD)

    def file(self, name, text):
        path = self.nodes.directory / name
        path.write_text(text + "\n")
        os.chown(path, OTHER, OTHER)
        return str(path)

    def start(self, place, *flags, join=None):
        node = self.nodes.add(f"n{len(self.nodes.all) + 1}", *nodes.free_ports(2),
                              [join] if join else (), flags, place)
        node.password = nodes.PASSWORD if "--password-file" in flags else None
        node.become(self.binary)
        return node.start()

    def first(self, place, *flags):
        node = self.start(place, *flags).wait_ok()
        node.ask("SET", "key", "private")
        return node

    def assert_joins(self, node):
        self.assertEqual(node.wait_ok().ask("GET", "key"), b"private")

    def assert_refused(self, node, first, why):
        node.wait_logged(why)
        self.assertNotEqual(node.status().get("state"), "ok")
        self.assertEqual(len(first.members()), 1)

    def test_only_nodes_of_the_same_user_join(self):
        for user, stranger, host, dialled in ((ROOT, OTHER, "127.0.0.1", "127.0.0.1"),
                                              (OTHER, ROOT, "[::1]", "[::1]"),
                                              (NOBODY, OTHER, "127.0.0.2", "[::ffff:127.0.0.2]")):
            with self.subTest(host):
                first = self.first(User(user, host))
                join = f"{dialled}:{first.peer_port}"
                # It has no objection of its own.
                other = self.start(User(stranger, host), "--insecure", join=join)
                self.assert_refused(other, first, "refused by it: .*" + DIFFERENT_USERS)
                first.wait_logged(DIFFERENT_USERS)
                self.assert_joins(self.start(User(user, host), join=join))

    def test_a_node_does_not_join_another_user(self):
        first = self.first(User(OTHER), "--insecure")
        self.assert_refused(self.start(User(ROOT), join=first.peer), first, DIFFERENT_USERS)

    def test_a_secret_or_insecure_lets_different_users_join(self):
        for flags in (self.secret, ("--insecure",)):
            first = self.first(User(ROOT), *flags)
            self.assert_joins(self.start(User(OTHER), *flags, join=first.peer))

    def test_an_optional_secret_is_no_way_in(self):
        first = self.first(User(ROOT), *self.secret, "--cluster-secret-optional")
        self.assert_refused(self.start(User(OTHER), "--insecure", join=first.peer), first,
                            DIFFERENT_USERS)

    def test_another_user_at_the_port_of_a_peer_gets_only_the_hello(self):
        for flags, gets_messages in ((("--insecure",), True), ((), False)):
            with acting_as(OTHER):
                listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
                listener.settimeout(nodes.PATIENCE)
            self.start(User(ROOT), *flags, join=f"127.0.0.1:{listener.getsockname()[1]}")
            with listener.accept()[0] as link, link.makefile("rb") as sent:
                self.assertEqual(count_frames(sent.read()) > 1, gets_messages)

    def test_a_source_address_beyond_loopback_is_checked_too(self):
        first = self.first(User(ROOT))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(nodes.PATIENCE)
            self.start(User(OTHER), join=f"127.0.0.1:{listener.getsockname()[1]}")
            with listener.accept()[0] as link, link.makefile("rb") as sent:
                hello = sent.read()
        with acting_as(OTHER):
            link = self.enterContext(socket.create_connection(
                ("127.0.0.1", first.peer_port), nodes.PATIENCE, (NOT_LOOPBACK, 0)))
        link.sendall(hello)
        with link.makefile("rb") as answer:
            self.assertRegex(answer.read().decode("latin-1"), DIFFERENT_USERS)

    def test_root_of_a_user_namespace_is_the_user_who_made_it(self):
        first = self.first(User(OTHER, inside=ROOT))
        self.assert_refused(self.start(User(ROOT), "--insecure", join=first.peer), first,
                            DIFFERENT_USERS)
        self.assert_joins(self.start(User(OTHER), join=first.peer))

    def test_where_the_system_cannot_tell_a_password_needs_a_secret(self):
        # In the user namespace, every other user has the node's id too.
        for place in (WithoutSockDiag(), User(OTHER, inside=NOBODY)):
            first = self.first(place, *self.password)
            self.assert_refused(self.start(User(ROOT), join=first.peer), first, CANNOT_TELL)
        for flags in ((), (*self.password, *self.secret)):
            first = self.first(WithoutSockDiag(), *flags)
            self.assert_joins(self.start(WithoutSockDiag(), *flags, join=first.peer))

    def test_where_the_system_cannot_tell_a_single_node_still_restarts(self):
        node = self.first(WithoutSockDiag(), *self.password,
                          "--data-dir", str(self.nodes.directory / "data"))
        node.kill()
        self.assert_joins(node.start())

    def test_a_dump_into_another_users_open_file_warns(self):
        address = f"127.0.0.1:{self.first(User(ROOT)).client_port}"
        path = self.nodes.directory / "dump.ram"

        def dump(*flags, **how):
            return subprocess.run([self.binary, "dump", address, *flags], stderr=subprocess.PIPE,
                                  text=True, preexec_fn=User(OTHER).enter, check=True,
                                  env=nodes.ENVIRONMENT, **how).stderr
        with open(path, "wb") as file:
            path.chmod(0o644)
            self.assertRegex(dump(stdout=file), "every user can read.*use --output")
        self.assertIn(b"private", path.read_bytes())
        dump("--output", path)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)


if __name__ == "__main__":
    if os.geteuid() != ROOT:
        print("SKIPPED: nodes of several users need root")
    else:
        netns.leave_or_skip()
        netns.change_here("address", "add", f"{NOT_LOOPBACK}/32", "dev", "lo")
        unittest.main()
