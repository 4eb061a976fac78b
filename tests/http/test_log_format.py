"""--log-format json: every line that `ram serve` writes is a JSON object."""

import datetime
import json
import signal
import subprocess
import time
import unittest

from support import nodes


class JsonLog(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def parse(self, output):
        lines = [json.loads(line) for line in output.decode("utf-8").splitlines()]
        self.assertTrue(lines)
        for line in lines:
            self.assertEqual(list(line), ["time", "level", "message"])
            self.assertIn(line["level"], ("debug", "info", "warning", "error"))
            at = datetime.datetime.fromisoformat(line["time"])
            self.assertLess(abs(at.timestamp() - time.time()), 600)
        return lines

    def test_from_start_to_stop_whatever_bytes_a_message_has(self):
        node = self.nodes.add('n"\\\udcff', *nodes.free_ports(2),
                              flags=("--log-format", "json", "--log-level", "debug",
                                     "--http-listen", "127.0.0.1:0")).start()
        nodes.wait_until(lambda: b"this node leads" in node.log_path.read_bytes()
                         and b"(process" in node.log_path.read_bytes(), "the node runs")
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        messages = "\n".join(line["message"] for line in self.parse(node.log_path.read_bytes()))
        self.assertIn('node n"\\\xff (process', messages)
        self.assertIn("stopping", messages)

    def test_errors_in_the_options(self):
        file = self.nodes.directory / "ram.toml"
        file.write_text('max-memory = "much"\nlog-format = "json"\n', "utf-8")
        for arguments, variables in (
                (("--no-such-flag", "--log-format", "json"), {}),
                (("--max-memory", "much", "--log-format=json"), {}),
                (("--log-format", "json", "--password-file", "/no\nsuch\udcff"), {}),
                (("--no-such-flag",), {"RAM_LOG_FORMAT": "json"}),
                ((), {"RAM_MAX_MEMORY": "much", "RAM_LOG_FORMAT": "json"}),
                (("--config", str(file)), {})):
            with self.subTest(ascii(arguments)):
                done = subprocess.run([nodes.BINARY, "serve", *arguments], capture_output=True,
                                      env={**nodes.ENVIRONMENT, **variables}, check=False,
                                      timeout=nodes.PATIENCE)
                self.assertEqual(done.returncode, 2)
                self.assertEqual(self.parse(done.stderr)[-1]["level"], "error")

    def test_the_flag_overrides_the_environment(self):
        done = subprocess.run([nodes.BINARY, "serve", "--log-format", "text", "--no-such-flag"],
                              env={**nodes.ENVIRONMENT, "RAM_LOG_FORMAT": "json"},
                              capture_output=True, check=False, timeout=nodes.PATIENCE)
        self.assertTrue(done.stderr.startswith(b"ram serve: "), done.stderr)


if __name__ == "__main__":
    unittest.main()
