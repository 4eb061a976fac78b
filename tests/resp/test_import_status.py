"""Who may control import mode, and how nodes show it and the state of a migration."""

import json
import re
import unittest
import urllib.request

import support
from support import nodes


class Rights(unittest.TestCase):
    def test_an_ordinary_writer_cannot_control_or_bypass_import_mode(self):
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        node.ask("ACL", "SETUSER", "app", "on", ">p", "~*", "+@read", "+@write", "+@transaction",
                 "+@scripting", "+@connection", "+ram.once")
        node.ask("SET", "mine", 1)
        node.ask("RAM.IMPORT", "BEGIN", 1, "ram.import")
        write = "RAM.IN 1 SET k 1"
        for lines, error in (
                ("RAM.IMPORT BEGIN 2", b"NOPERM"), ("RAM.IMPORT END", b"NOPERM"),
                (f"MULTI; RAM.IMPORT WRITE; {write}; EXEC", b"EXECABORT"),
                (f"MULTI; RAM.IN 1 RAM.IMPORT WRITE; {write}; EXEC", b"EXECABORT"),
                (f"MULTI; RAM.ONCE id RAM.IMPORT WRITE; {write}; EXEC", b"EXECABORT"),
                (f"MULTI; EVAL redis.pcall('RAM.IMPORT','WRITE') 0; {write}; EXEC", b"READONLY"),
                (f"MULTI; {write}; EXEC", b"READONLY"), ("MOVE mine 1", b"READONLY"),
                ("RAM.IN ram.import SET position done", b"READONLY")):
            with self.subTest(lines), support.Raw(node.client_port) as raw:
                self.assertEqual(raw.ask("AUTH", "app", "p"), b"+OK\r\n")
                self.assertIn(error, [raw.ask(*line.split()) for line in lines.split(";")][-1])
                self.assertEqual([table[1] for table in node.ask("RAM.TABLES")], [b"0"])
                self.assertEqual(node.status()["import_table_names"], "1, ram.import")
        node.ask("ACL", "SETUSER", "app", "+ram.import")
        with support.Raw(node.client_port) as raw:
            raw.ask("AUTH", "app", "p")
            self.assertEqual(raw.ask("RAM.IMPORT", "END"), b"+OK\r\n")


class Visibility(unittest.TestCase):
    def start(self, size):
        self.cluster = self.enterContext(nodes.Nodes()).cluster(
            size, ("--http-listen", "127.0.0.1:0"))
        return self.cluster[0]

    def ask(self, *words):
        """Repeats the command after an election."""
        def succeeds():
            try:
                with self.cluster[0].connect() as client:
                    replies = client.call_all([["MULTI"], ["RAM.IMPORT", "WRITE"], words, ["EXEC"]])
                return isinstance(replies[-1], list)
            except (nodes.resp.NotApplied, nodes.resp.Unknown):
                return False
        nodes.wait_until(succeeds, words)

    def store(self, position):
        self.ask("RAM.IN", "ram.import", "SET", "position", position)

    def status(self, node, *flags):
        return nodes.run("status", f"127.0.0.1:{node.client_port}", *flags)[1]

    def expect(self, state, source, count, names, logged):
        fields = {"migration": state, "migration_source": source, "import_tables": count,
                  "import_table_names": names}
        samples = {f"ram_import_tables {count}", *(
            f'ram_migration_state{{state="{each}"}} {int(each == state)}'
            for each in ("following", "fencing", "done"))}
        samples.add(f"ram_import_info{{tables={json.dumps(names)}}} {int(count > 0)}")
        for node in self.cluster:
            nodes.wait_until(lambda: logged in node.log(), f"{node.name} logs {logged}")
            nodes.wait_until(lambda: fields.items() <= node.status().items(), fields)
            self.assertLessEqual(fields.items(),
                                 json.loads(self.status(node, "--json"))["status"].items())
            self.assertLessEqual({f"ram_{name}:{value}" for name, value in fields.items()},
                                 set(node.ask("INFO").decode().split("\r\n")))
            text = self.status(node)
            self.assertEqual(re.findall(r"^migration +(.*)", text, re.M),
                             [f"{state}, from {source}"] if state else [])
            self.assertEqual(re.findall(r"^import .*refuse writes: ([^;\n]*)", text, re.M),
                             [names] if count else [])
            url = node.wait_logged(r"probes at (http://[\d.:]+)")[1] + "/metrics"
            nodes.wait_until(lambda: samples <= self.lines_of(url), samples)

    def lines_of(self, url):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as page:
            return set(page.read().decode().splitlines())

    def test_every_node_shows_each_state(self):
        node = self.start(3)
        self.expect("", "", 0, "", logged="")
        self.assertNotRegex(node.log(), "migration|import mode")
        self.ask("RAM.IMPORT", "BEGIN", 20, 3)
        for state in ("following", "fencing"):
            self.store(f"{state},10.0.0.9:6379,id,7")
            self.expect(state, "10.0.0.9:6379", 2, "3, 20", f"10.0.0.9:6379 is {state}")
            self.assertNotIn("RAM.IMPORT END", self.status(node))
        node.wait_logged("these tables refuse writes: 3, 20")
        self.ask("RAM.IMPORT", "END")
        self.store("done,10.0.0.9:6379,id,7")
        self.expect("done", "10.0.0.9:6379", 0, "", "import mode has ended")

    def test_odd_contents_and_import_mode_without_a_migration(self):
        node = self.start(1)
        self.store("final,a\nb")
        self.expect("done", r"a\x0ab", 0, "", r"from a\x0ab is done")
        self.store("anything else")
        self.expect("", "", 0, "", "was deleted")
        node.ask("RAM.DROP", "ram.import")
        node.ask("RAM.IN", "ram.import", "RPUSH", "position", "following")
        self.ask("RAM.IMPORT", "BEGIN", "\n", ",", *range(1, 29))
        names = ", ".join([r"\x0a", r"\x2c", *map(str, range(1, 19))]) + " and 10 more"
        self.expect("", "", 30, names, names)
        node.ask(*re.search("end it with (.*)", self.status(node))[1].split())
        self.expect("", "", 0, "", "import mode has ended")


if __name__ == "__main__":
    unittest.main()
