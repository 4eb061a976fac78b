"""`./run`. Its ports are fixed, so it runs in a network of its own."""

import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import unittest

import netns
import nodes

RUN = pathlib.Path(__file__).resolve().parents[2] / "run"


def cli(port, *words):
    return subprocess.check_output(["redis-cli", "-c", "-p", str(port), *words], text=True,
                                   timeout=nodes.PATIENCE).strip()


class Run(unittest.TestCase):
    def setUp(self):
        """Makes a tree in which installing and building do nothing."""
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, target in (("run", RUN), ("build/release/ram", os.path.abspath(nodes.BINARY)),
                             ("scripts/install_packages", shutil.which("true")),
                             ("bin/cmake", shutil.which("true"))):
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).symlink_to(target)

    def start(self, *flags, until="Ctrl-C stops"):
        """Returns the process and its output, once it has printed `until` or has ended."""
        log = self.tree / "log"
        with log.open("w") as output:
            run = self.enterContext(subprocess.Popen(
                ["./run", *flags], cwd=self.tree, stdout=output,
                stderr=output, stdin=subprocess.DEVNULL,
                env={**nodes.ENVIRONMENT, "PATH": f"{self.tree}/bin:{os.environ['PATH']}"}))
        self.addCleanup(run.terminate)
        nodes.wait_until(lambda: run.poll() is not None or until in log.read_text(),
                         f"./run prints {until}")
        return run, log.read_text()

    def test_two_shards_serve_and_return_with_their_data(self):
        for command, reply in ((("SET", "green"), "OK"), (("GET",), "green")):
            run, output = self.start("--data-dir", "data", "--shards", "2")
            self.assertIn("redis-cli -c -p 6371", output)
            for port, key in ((6371, "foo"), (6376, "bar")):  # each is the other shard's
                nodes.wait_until(lambda: cli(port, command[0], key, *command[1:]) == reply, reply)
            for port, key in ((6371, "bar"), (6376, "foo")):
                nodes.wait_until(lambda: cli(port, "KEYS", "*") == key, f"{port} has only {key}")
            run.terminate()
            self.assertEqual(run.wait(nodes.PATIENCE), 0)
        self.assertIn("use --shards 2", self.start("--data-dir", "data")[1])

    def test_it_is_quiet_and_its_advice_works(self):
        _, output = self.start()
        self.assertNotRegex(output, r"(?m)^n\d \| ")
        leaders = re.findall(r"(?m)^n\d .* leader +(\d+)$", output)
        if leaders:  # unless it has printed its table during an election
            self.assertRegex(output, rf"kill -9 {leaders[0]} +kills the leader")
        script = "\n".join(re.search(pattern, output)[0]
                           for pattern in (r"export PATH=\S+", r"ram status 127\S+"))
        self.assertIn("3 members", subprocess.check_output(
            ["bash", "-c", script], cwd="/", text=True, env=nodes.ENVIRONMENT))

    def test_a_preview_prints_its_own_path_and_the_command_that_starts_it_again(self):
        (self.tree / "build/release").rename(self.tree / "build/preview")
        run, output = self.start("--preview", "--nodes", "1", "--data-dir", "my data")
        script = re.search(r"export PATH=\S+", output)[0] + "; command -v ram"
        self.assertEqual(subprocess.check_output(["bash", "-c", script], text=True),
                         f"{self.tree}/build/preview/ram\n")
        self.assertEqual(cli(6371, "SET", "color", "green"), "OK")
        run.terminate()
        self.assertEqual(run.wait(nodes.PATIENCE), 0)
        _, output = self.start(*shlex.split(re.search(r"again: \./run (.*)", output)[1]))
        self.assertNotRegex(output, r"(?m)^n2 ")
        self.assertEqual(cli(6371, "GET", "color"), "green")

    def test_a_quiet_run_says_why_a_node_has_failed(self):
        (self.tree / "file").touch()
        run, output = self.start("--nodes", "1", "--data-dir", "file")
        self.assertEqual(run.wait(nodes.PATIENCE), 1)
        self.assertRegex(output, r"(?m)^n1 \| .*ram serve: .*file/n1")

    def test_it_names_a_forgotten_node_and_starts_once_that_has_stopped(self):
        with nodes.Nodes() as earlier:
            first = earlier.add("n1", 6371, 7371).start().wait_ok()
            forgotten = earlier.add("n4", 6374, 7374, [first.peer]).start().wait_ok()
            first.kill(signal.SIGTERM)
            _, output = self.start(until="starts by itself")
            self.assertRegex(output, r"n1 waits for .*n4 at 127.0.0.1:7374.*--join.*`ram recover`")
            advice = re.search(r"\((ss .*) names it\)", output)[1]
            self.assertIn(f"pid={forgotten.process.pid},",
                          subprocess.check_output(shlex.split(advice), text=True))
            forgotten.kill(signal.SIGTERM)
        log = self.tree / "log"
        nodes.wait_until(lambda: "Ctrl-C stops" in log.read_text(), "./run is ready")
        self.assertEqual(log.read_text().count("waits for"), 1)

    def test_the_nodes_stop_without_complaints_after_one_was_killed(self):
        run, output = self.start("--verbose")
        log = self.tree / "log"
        nodes.wait_until(lambda: re.search(r"(?m)^n1 \| ", log.read_text()), "n1's log is shown")
        os.kill(int(re.search(r"kill -9 (\d+)", output)[1]), signal.SIGKILL)
        nodes.wait_until(lambda: "to start it again" in log.read_text(), "./run has noticed")
        run.terminate()
        self.assertEqual(run.wait(nodes.PATIENCE), 0)
        after = log.read_text().partition("stopping 2 nodes\n")[2]
        self.assertRegex(after, r"\A(n\d \| .*\n)*stopped\n\Z")
        self.assertNotIn("leaving", after)


if __name__ == "__main__":
    netns.leave_or_skip()
    unittest.main()
