"""What the systemd unit relies on, with this test in systemd's place."""

import configparser
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import unittest
import unittest.mock

import nodes

UNIT = pathlib.Path(__file__).resolve().parents[2] / "packaging/debian/ram.service"
FAILED = 1
NOT_HERE = "192.0.2.1"  # reserved for documentation; only bind() sees it


class Service(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        unit = configparser.ConfigParser(interpolation=None, strict=False)
        unit.read(UNIT)
        self.unit = unit["Service"]

    def listen(self, name):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(nodes.PATIENCE)
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT, NOTIFY_SOCKET=name))
        return manager

    def test_a_node_is_ready_once_it_listens_even_without_its_peers(self):
        self.assertEqual(self.unit["Type"], "notify")
        for name in (str(self.nodes.directory / "notify"), f"@ram-test-{os.getpid()}"):
            manager = self.listen(name)
            client, peer, absent = nodes.free_ports(3)
            node = self.nodes.add("n1", client, peer, [f"127.0.0.1:{absent}"]).start()
            self.assertEqual(manager.recv(100), b"READY=1")
            self.assertEqual(node.status()["state"], "joining")
            self.assertEqual(node.kill(signal.SIGTERM), 0)
            self.assertEqual(manager.recv(100), b"STOPPING=1")

    def test_a_single_node_is_ready_once_it_serves(self):
        manager = self.listen(str(self.nodes.directory / "notify"))
        flags = ("--data-dir", str(self.nodes.directory / "data"))
        node = self.nodes.add("n1", *nodes.free_ports(2), (), flags)
        for start in range(1, 3):
            node.start()
            while manager.recv(100) != b"READY=1":
                pass
            with node.connect() as client:
                self.assertEqual(client.call("INCR", "starts"), start)
                client.call("SETRANGE", "slow to load", 15 << 20, "x")
            self.assertEqual(node.kill(signal.SIGTERM), 0)

    def test_the_unit_is_confined(self):
        subprocess.run(["systemd-analyze", "security", "--offline=true", "--threshold=25", UNIT],
                       check=True, capture_output=True)

    def test_the_template_differs_from_the_unit_only_in_its_paths(self):
        template = configparser.ConfigParser(interpolation=None, strict=False)
        template.read(UNIT.with_stem("ram@"))
        self.assertEqual(dict(template["Service"]), dict(self.unit) | {
            "execstart": "/usr/bin/ram serve --config /etc/ram/%i.toml",
            "statedirectory": "ram/%i", "runtimedirectory": "ram/%i"})

    def logged(self, *flags, is_journal=True):
        """The standard output and error of a run that warns, and ends at once."""
        journal, other = (self.enterContext(end) for end in socket.socketpair())
        named = os.fstat((journal if is_journal else other).fileno())
        environment = nodes.ENVIRONMENT | {"JOURNAL_STREAM": f"{named.st_dev}:{named.st_ino}"}
        client, peer = nodes.free_ports(2)
        with subprocess.Popen([nodes.BINARY, "serve", "--listen", f"127.0.0.1:{client}",
                               "--cluster-listen", f"127.0.0.1:{peer}", *flags],
                              env=environment | {"RAM_UNKNOWN": "1"}, stdout=subprocess.PIPE,
                              stderr=journal, text=True) as node:
            journal.close()
            banner = node.stdout.readline()
            node.terminate()
            with other.makefile() as log:
                return banner, log.read()

    def test_each_line_for_the_journal_begins_with_its_priority(self):
        banner, log = self.logged()
        self.assertRegex(banner, "^ram ")
        self.assertEqual({(line[:3], line.split()[2]) for line in log.splitlines()},
                         {("<6>", "info"), ("<4>", "warning")})
        self.assertRegex(self.logged("--log-format", "json")[1], r'(?m)^<4>{"time":.*"warning"')
        self.assertRegex(self.logged("--no-such-flag")[1], "^<3>ram serve: ")
        self.assertNotRegex(self.logged(is_journal=False)[1], "(?m)^<")

    def test_only_memory_that_asks_for_huge_pages_can_get_them(self):
        node, = self.nodes.cluster(1)
        node.ask("SET", "small", "x" * 100_000)
        if (b"mem_allocator:jemalloc" not in node.ask("INFO", "memory")
                or not os.path.exists("/sys/kernel/mm/transparent_hugepage")):
            return  # sanitizers have their own allocator

        def sizes_with(advice):
            """Of the anonymous mappings that are in use, and can hold a huge page."""
            maps = pathlib.Path(f"/proc/{node.process.pid}/smaps").read_text()
            found = re.findall(r"(?s)rw-p 0+ 00:00 0 *\nSize: +(\d+) kB.*?\nRss: +(\d+) kB"
                               r".*?\nVmFlags:([^\n]*)", maps)
            return [int(size) << 10 for size, resident, flags in found
                    if int(resident) and int(size) >= 4 << 10
                    and {"nh", "hg"} & set(flags.split()) == advice]
        self.assertTrue(sizes_with({"nh"}))
        self.assertEqual(sizes_with(set()), [])
        node.ask("SET", "large", "x" * (8 << 20))
        self.assertEqual(sizes_with({"hg"}), [], "an idle node would grow by that advice")

    def test_reload_rereads_the_files_and_warns_of_a_password_that_is_a_comment(self):
        passwords = self.nodes.directory / "passwords"
        passwords.write_text("#new\nold\n")
        manager = self.listen(str(self.nodes.directory / "notify"))
        node = self.nodes.add("n1", *nodes.free_ports(2), (), ("--password-file", passwords))
        node.start()
        manager.recv(100)
        subprocess.run(shlex.split(self.unit["ExecReload"].replace("$$", "$")), check=True,
                       env={"MAINPID": str(node.process.pid)})
        nodes.wait_until(lambda: "reloaded --password-file" in node.log(), "it has reloaded")
        self.assertEqual(node.log().count("line 1 is ignored, because it begins with #"), 2)

    def test_only_systemd_is_told_to_retry_and_only_for_a_missing_address(self):
        manager = self.listen(str(self.nodes.directory / "notify"))
        busy = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        flags = dict(zip(("--listen", "--cluster-listen", "--http-listen"),
                         (f"127.0.0.1:{port}" for port in nodes.free_ports(3))))

        def exit_code(flag, address, service_pid):
            words = [word for pair in {**flags, flag: address}.items() for word in pair]
            done = subprocess.run(
                ["sh", "-c", f'SYSTEMD_EXEC_PID={service_pid} exec "$@"', "sh", nodes.BINARY,
                 "serve", "--insecure", *words], env=nodes.ENVIRONMENT, capture_output=True,
                text=True, timeout=nodes.PATIENCE, check=False)
            self.assertRegex(done.stderr, f"^ram serve: {flag}: [^\n]*\n$")
            return done.returncode

        self.assertEqual(self.unit["RestartForceExitStatus"], f"{os.EX_IOERR} {os.EX_TEMPFAIL}")
        for flag in flags:
            self.assertEqual(exit_code(flag, f"{NOT_HERE}:7000", "$$"), os.EX_TEMPFAIL)
            # A script that itself runs as a service.
            self.assertEqual(exit_code(flag, f"{NOT_HERE}:7000", "$PPID"), FAILED)
            self.assertEqual(exit_code(flag, f"127.0.0.1:{busy}", "$$"), FAILED)
        manager.setblocking(False)
        self.assertRaises(BlockingIOError, manager.recv, 100)  # none of them was ready


if __name__ == "__main__":
    unittest.main()
