"""The command table, administrative commands and Lua globals, beside Redis and Valkey."""

import os
import pathlib
import re
import time
import unittest

import newer_servers
import support
from support import Raw, nodes

UNSUPPORTED = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/commands/unsupported.md"
ENCODINGS = ("*listpack*", "*ziplist*", "*intset*", "list-compress-depth", "stream-node-*", "hll-*")


class Admin(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        started = cls.enterClassContext(nodes.Nodes())
        cls.node, = started.cluster(1, ("--redis-cluster",))
        cls.ports = {}
        for name, program in {"redis7": None, **newer_servers.programs()}.items():
            server = support.RedisServer(started.directory, program)
            cls.addClassCleanup(server.stop)
            cls.ports[name] = server.port

    def setUp(self):
        self.raw = self.enterContext(Raw(self.node.client_port))

    def port_of(self, server):
        return self.ports.get(server) or self.skipTest(f"{server} needs micromamba")

    def ask(self, server, *words):
        with nodes.resp.Client(self.port_of(server)) as client:
            return client.call(*words)

    def assert_same(self, server, *words):
        with Raw(self.port_of(server)) as theirs:
            self.assertEqual(self.raw.ask(*words), theirs.ask(*words), words)

    def info(self):
        return dict(re.findall(r"(\w+):(.*)\r", self.node.ask("INFO").decode()))

    def test_every_command_is_implemented_or_listed_with_a_reason(self):
        theirs = {name.lower() for server in self.ports
                  for name in self.ask(server, "COMMAND", "LIST")}
        page = UNSUPPORTED.read_text("utf-8")
        for name in theirs - set(self.node.ask("COMMAND", "LIST")):
            with self.subTest(name):
                words = name.decode().upper().split("|")
                self.assertRegex(self.raw.ask(*words), rb"\(not supported by ram.*\)\r\n$")
                self.assertTrue(f"`{words[0]}`" in page or f"`{' '.join(words)}`" in page)

    def test_commands_of_modules_have_a_reason(self):
        for name in ("JSON.SET", "bf.add", "FT.CREATE", "TS.ADD"):
            self.assertIn(b"there are no modules", self.raw.ask(name, "key"))
        self.assertNotIn(b"modules", self.raw.ask("RAM.NOSUCH"))

    def test_path_hashes_have_a_reason(self):
        self.assertIn(b"there are no path hashes", self.raw.ask("PHGET", "key", "/a", "field"))

    def test_tips_and_routing_flags_are_those_of_redis(self):
        def for_routing(info):
            return info[0], {b"blocking", b"movablekeys"} & set(info[2]), info[7]
        names = set(self.node.ask("COMMAND", "LIST")) & set(self.ask("redis7", "COMMAND", "LIST"))
        for ours, theirs in zip(self.node.ask("COMMAND", "INFO", *names),
                                self.ask("redis7", "COMMAND", "INFO", *names), strict=True):
            self.assertEqual(for_routing(ours), for_routing(theirs))
        self.assert_same("redis7", "COMMAND", "INFO", "del", "blmpop")

    def test_encoding_settings_are_remembered(self):
        def same_settings():
            ours = nodes.resp.as_map(self.node.ask("CONFIG", "GET", *ENCODINGS))
            theirs = nodes.resp.as_map(self.ask("redis8", "CONFIG", "GET", *ENCODINGS))
            self.assertEqual(ours, theirs)
            return ours
        for number, name in enumerate(same_settings()):
            for value in ("x", -1, "1kb", 2 ** 31, number):
                # tidy: peer: the replies to CONFIG SET are compared
                self.assert_same("redis8", "CONFIG", "SET", name, value)
                same_settings()
        # tidy: peer: the replies to CONFIG SET are compared
        self.assert_same("redis8", "CONFIG", "SET", "set-max-intset-entries", 99,
                         "list-compress-depth", "x")
        same_settings()

    def test_client_kill_refuses_wrong_filters(self):
        self.assert_same("redis7", "CLIENT", "KILL", "USER", "nobody")
        for age in ("x", 0, -1, 2 ** 63 - 1):
            self.assert_same("redis8", "CLIENT", "KILL", "MAXAGE", age)

    def test_client_kill_finds_the_clients_of_a_user(self):
        self.node.ask("ACL", "SETUSER", "shop", "off", "nopass")
        self.assertEqual(self.node.ask("CLIENT", "KILL", "USER", "shop"), 0)
        self.node.ask("ACL", "SETUSER", "shop", "on")
        self.assertEqual(self.raw.ask("AUTH", "shop", "any"), b"+OK\r\n")
        self.assertEqual(self.node.ask("CLIENT", "KILL", "USER", "shop"), 1)

    def test_client_kill_maxage_closes_only_older_clients(self):
        client = int(self.raw.ask("CLIENT", "ID")[1:])
        self.assertEqual(self.node.ask("CLIENT", "KILL", "MAXAGE", 3600), 0)
        nodes.wait_until(lambda: b" age=0 " not in self.raw.ask("CLIENT", "INFO"), "it has aged")
        self.assertEqual(self.node.ask("CLIENT", "KILL", "ID", client, "MAXAGE", 1), 1)
        self.assertEqual(self.raw.rest(), b"")

    def test_scripts_have_every_name_that_valkey_has(self):
        for table in ("_G", "server", "os"):
            self.assert_same("valkey9", "EVAL", f"""
                local names = {{}}
                for name in pairs({table}) do
                  if name:sub(1, 2) ~= '__' then names[#names + 1] = name end
                end
                table.sort(names)
                return names""", 0)

    def test_a_library_for_valkey_runs(self):
        self.node.ask("FUNCTION", "LOAD", """#!lua name=library
            local name = server.SERVER_NAME
            server.register_function('greet', function() return server.call('ECHO', name) end)
            server.register_function('spin', function()
              local start = os.clock()
              while os.clock() - start < 0.01 do end
              return server == redis
            end)""")
        self.assertEqual([self.node.ask("FCALL", name, 0) for name in ("greet", "spin")],
                         [b"ram", 1])
        info = self.info()
        self.assertEqual((info["number_of_functions"], info["number_of_libraries"]), ("2", "1"))
        for change in ("server.call = 1", "rawset(server, 'call', 1)", "os.clock = 1"):
            self.assertIn(b"readonly table", self.raw.ask("EVAL", change, 0))

    def test_info_describes_the_machine_and_its_traffic(self):
        system = os.uname()
        info = self.info()
        self.assertEqual(info["os"], f"{system.sysname} {system.release} {system.machine}")
        self.assertAlmostEqual(int(info["server_time_usec"]) / 1e6, time.time(), delta=600)
        self.assertGreater(int(self.info()["total_reads_processed"]),
                           int(info["total_reads_processed"]))

        def shows_the_polling():
            rates = self.info()
            return 0 < float(rates["instantaneous_input_kbps"]) < float(
                rates["instantaneous_output_kbps"])
        nodes.wait_until(shows_the_polling, "INFO shows its own traffic")


if __name__ == "__main__":
    unittest.main(verbosity=2)
