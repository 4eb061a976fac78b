"""What people type: taken as it was meant, or one line that says what to write."""

import unittest

import nodes

WRONG_USAGE = 2


class Lines(unittest.TestCase):
    def assert_says(self, arguments, *words):
        code, text, error = nodes.run(*arguments)
        self.assertEqual((code, text), (WRONG_USAGE, ""), arguments)
        self.assertEqual(len(error.splitlines()), 1, error)
        for word in words:
            self.assertIn(word, error)

    def test_every_verb_checks_addresses_as_serve_does(self):
        addresses = {"127.0.0.1:86539": "from 0 to 65535",  # 21003, if ports wrapped round
                     "redis://host:6379": "write host:6379",
                     "http://host:6379/": "write host:6379",
                     "localhost": "write localhost:6379",
                     "localhost:6379,": "write localhost:6379",
                     "localhost：６３７９": "has a fullwidth character; type it again",
                     "“localhost:6379”": "has a typographic quote; type it again",
                     "cache–1:6379": "has a typographic dash; type it again",
                     "a:1,b:2": "more than one address",
                     "127.1:6379": "four numbers",
                     "": "write for example 127.0.0.1:6379"}
        for address, word in addresses.items():
            if address != "a:1,b:2":  # a list, which --listen takes
                self.assert_says(["serve", "--listen", address], "serve: --listen: ", word)
            for verb in (["status"], ["leave"], ["transfer"], ["recover"], ["evict", "n2"]):
                self.assert_says([*verb, address], f"ram {verb[0]}: ", word)

    def test_a_password_is_not_repeated(self):
        _, _, error = nodes.run("status", "redis://user:secret@host:6379/0")
        self.assertIn("write host:6379", error)
        self.assertNotIn("secret", error)

    def test_a_flag_of_another_name_is_found(self):
        self.assert_says(["serve", "--port", "6380"], "--port: ", "write --listen 127.0.0.1:6380")
        self.assert_says(["serve", "--bind=0.0.0.0"], "--bind: ", "write --listen HOST:PORT")
        self.assert_says(["serve", "--maxmemory", "1GB"], "write --max-memory")
        self.assert_says(["serve", "--cluster_listen", "a:1"], "write --cluster-listen")
        self.assert_says(["status", "--port", "6380"], "write ram status 127.0.0.1:6380")
        self.assert_says(["status", "--host", "cache–1"], "--host: ", "a typographic dash")
        self.assert_says(["stauts"], "write ram status")

    def test_values_say_how_they_are_written(self):
        self.assert_says(["serve", "--join", "http://a:1"], "--join: ", "write a:1")
        self.assert_says(["serve", "--join", "a:1,"], "--join: ", "an item of the list is empty")
        self.assert_says(["serve", "--join", "a:1", "b:2"], "'b:2'", "commas")
        self.assert_says(["serve", "--max-memory", "4gig"], "--max-memory: ", "4GiB")
        self.assert_says(["serve", "--clock-drift", "0,2"], "--clock-drift: ", "0.2 or 20%")
        self.assert_says(["serve", "--expect", "9" * 30], "--expect: ", "too large")
        self.assert_says(["serve", "--insecure=perhaps"], "--insecure: ", "true or false")
        self.assert_says(["serve", "--log-level", "loud"], "--log-level: ", "warning")
        self.assert_says(["serve", "--name", "a", "--name", "b"], "--name: ", "once")
        self.assert_says(["serve", "--name"], "--name: ", "missing")
        self.assert_says(["serve", "--name", "--insecure"], "--name: ", "missing")
        self.assert_says(["transfer", "n1", "127.0.0.1:1"], "one word too many", "--to")

    def test_a_stray_word_gets_the_advice_that_fits_it(self):
        self.assert_says(["serve", "ram.toml"], "write --config ram.toml")
        self.assert_says(["serve", "127.0.0.1:6380"], "write --listen or --join")
        self.assert_says(["serve", "--name", "two", "words"], "quotes")
        self.assert_says(["dump", "127.0.0.1:1", "backup.ram"], "write --output backup.ram")
        self.assert_says(["dump", "backup.ram"], "write --output backup.ram")
        self.assert_says(["serve", "--when-full", "allkeys-random"], "no such", "allkeys-lru")
        self.assert_says(["serve", "--maxmemory-policy", "allkeys-random"], "--when-full",
                         "no such")

    def test_flags_of_redis_programs_are_translated(self):
        self.assert_says(["serve", "--maxmemory", "1GB"], "write --max-memory 1gb")
        # tidy: peer: ram gets this option of Redis, and refuses it
        self.assert_says(["serve", "--appendonly", "yes"], "ram dump")
        self.assert_says(["status", "--cacert", "ca.pem"], "write --tls-ca ca.pem")
        self.assert_says(["status", "--tls"], "write --tls-ca FILE")
        self.assert_says(["serve", "--tls"], "write --tls-listen HOST:PORT")
        self.assert_says(["bench", "-t", "get"], "name a workload")
        self.assert_says(["bench", "-p", "6380"], "write ram bench 127.0.0.1:")

    def test_help_is_also_a_subcommand(self):
        self.assertEqual(nodes.run("help"), nodes.run("--help"))
        self.assertEqual(nodes.run("help", "dump"), nodes.run("dump", "--help"))
        self.assert_says(["help", "stauts"], "write ram status")
        self.assertIn("--request-timeout DURATION=1800ms", nodes.run("help", "serve")[1])

    def test_nothing_typed_reaches_the_terminal_raw(self):
        for arguments in (["\x1b[2J"], ["serve", "--\x1b[2J"], ["status", "\x1b[2J"]):
            _, _, error = nodes.run(*arguments)
            self.assertNotIn("\x1b", error)
            self.assertEqual(len(error.splitlines()), 1, error)

    def test_lists_and_units_are_taken_as_people_write_them(self):
        ports = nodes.free_ports(8)
        peers = [f"127.0.0.1:{port}" for port in ports[:3]]
        lists = [["--join", peers[0], "--join", f"{peers[1]},{peers[2]}"],
                 ["--join", " ".join(peers)],
                 ["--join", ", ".join(peers)]]
        # tidy: timing: the subject is how a duration may be written
        units = ["--clock-drift", "20%", "--max-memory", "512 MiB", "--request-timeout", "5 sec",
                 "--leases", "ON"]
        with nodes.Nodes() as all_nodes:
            cluster = [all_nodes.add(f"узел-{i}", ports[3 + i], ports[i], (), [*flags, *units])
                       for i, flags in enumerate(lists)]
            for node in cluster:
                node.start()
            for node in cluster:
                node.wait_ok()
            self.assertEqual({node.status()["cluster"] for node in cluster},
                             {cluster[0].status()["cluster"]})
            _, text, _ = nodes.run("status", f"127.0.0.1:{cluster[0].client_port}")
            self.assertIn("узел-2", text)
            self.assertIn("512.0 MiB", text)


if __name__ == "__main__":
    unittest.main()
