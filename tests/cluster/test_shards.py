"""`ram shard`, and one split under load. test_shard_faults.py has the faults."""

import os
import subprocess
import unittest

import clients
import nodes
import resp
import shard_load
import shards


class Shards(clients.Checks, unittest.TestCase):
    def assert_fails(self, outcome, code, text):
        self.assertEqual(outcome[0], code, outcome)
        self.assertIn(text, outcome[2])

    def test_a_split_under_load_keeps_its_promises(self):
        deployment = self.enterContext(shards.Deployment()).start("a")
        load = shard_load.Load(self, deployment)
        deployment.add_shard("b", parent="a")
        self.assertEqual(deployment.split("b"),
                         "shard a serves slots 0-8191\nshard b serves slots 8192-16383\n")
        load.finish()

        frozen = nodes.leader_of(deployment["b"])
        frozen.pause()
        # tidy: timing: with this, a command that waited for the frozen node would never end
        row = deployment.status("--timeout", "1h")["b"]
        self.assertEqual(row["state"], "serving")
        self.assertNotEqual(row["leader"], frozen.name)

    def test_init_split_status_and_repair(self):
        deployment = self.enterContext(shards.Deployment(1)).start("a", "b", "c")
        [b], [c] = deployment["b"], deployment["c"]
        keys = [f"key{number}" for number in range(100)]
        with deployment.client() as client:
            for key in keys:
                client.call("SET", key, 1)
        for words, text in (("init b a c", "is a node of shard a"), ("init a b", "exists already"),
                            ("split a", "name the new shard"), ("split d --at 5461", "0-5460")):
            self.assert_fails(deployment.run(*words.split()), 1, text)
        # tidy: timing: the subject is the message of a timeout, whose default is an hour
        hasty = ("split", "d", "--timeout", "1ms")
        advice = ("start nodes with --shard d", "ram leave", "--nodes")
        nodes.wait_until(lambda: all(map(deployment.run(*hasty)[2].count, advice)),
                         "split says what it waits for")
        deployment.add_shard("d", parent="b")
        self.assertEqual(deployment.split("d", "--at", 7000), deployment.split("d"))
        deployment.wait_ok().must("init", "a", "b", "c")
        deployment.must("split", "d", at=deployment["d"][0])
        deployment.must("repair")
        deployment.must("status")

        c.ask("ACL", "SETUSER", "ada")
        rows = deployment.status(at=c)
        self.assertEqual([(row["first"], row["last"], row["leader"]) for row in rows.values()],
                         [(0, 5460, "a1"), (5461, 6999, "b1"), (7000, 10921, "d1"),
                          (10922, 16383, "c1")])
        for name, row in rows.items():
            self.assertEqual(row["keys"], sum(row["first"] <= shards.slot_of(key) <= row["last"]
                                              for key in keys))
            self.assertEqual("users differ" in str(row["warnings"]), name == "c")

        key = deployment.key_in("b")
        token = b.ask("RAM.OWN", key, 1)
        b.pause()
        self.assertIn("b: no answer", deployment.run("status")[1])
        b.kill()
        self.assert_fails(deployment.run("status"), 1, "slots 5461-6999 could not be checked")
        self.assertEqual(deployment.status()["b"]["state"], "unreachable")
        self.assertNotIn("ram serve", deployment.run("status")[1])
        b.start()
        nodes.wait_until(lambda: deployment.status()["b"]["state"] == "doubt", "b is in doubt")
        self.assertRaisesRegex(resp.NotApplied, "not served", b.ask, "GET", key)
        self.assert_fails(deployment.run("status"), 1, "slots 5461-6999 are not served")
        self.assertRegex(nodes.run("status", shards.address_of(b))[1], "shard +b, doubt")
        repair = ("repair", "--also", shards.address_of(c))
        self.assert_fails(deployment.run(*repair, at=b), 1, "add --accept-loss")
        self.assertEqual(deployment.must(*repair, "--accept-loss", at=b),
                         "shard b serves slots 5461-6999\n")
        self.assertGreater(b.ask("RAM.OWN", key, 1), token)
        deployment.must("status")

    def test_with_a_password_a_secret_and_tls(self):
        deployment = self.enterContext(nodes.Nodes())
        secret, cert, key = (deployment.directory / name for name in ("secret", "cert", "key"))
        secret.write_text(os.urandom(32).hex())
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=x",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert],
                       check=True, capture_output=True)
        parent, addresses = [], []
        for name in "ab":
            client, peer, tls = nodes.free_ports(3)
            addresses.append(f"127.0.0.1:{tls}")
            node = deployment.add(name, client, peer, flags=(
                "--shard", name, *parent, "--password-file", secret, "--cluster-secret-file",
                secret, "--tls-cert", cert, "--tls-key", key, "--tls-listen", addresses[-1],
                "--advertise-client", addresses[-1])).start()
            nodes.wait_until(lambda: "serves clients" in node.log(), "it listens")
            parent = ["--split-from", node.peer]
        init = ("shard", "init", "a", "b", addresses[0], "--nodes", "1")
        login = ("--tls-ca", cert, "--password-file", secret)
        self.assertIn("--tls-ca", nodes.run(*init)[2])
        self.assertIn("--password-file", nodes.run(*init, *login[:2])[2])

        def ram(*words):
            code, _, error = nodes.run(*words, *login, timeout=3 * nodes.PATIENCE)
            self.assertEqual(code, 0, error)

        def cli(*words):
            return subprocess.check_output(
                ["redis-cli", "-c", "--tls", "--cacert", cert, "-p", str(tls), *words], text=True,
                env={**os.environ, "REDISCLI_AUTH": secret.read_text()}).strip()
        ram(*init)
        ram("shard", "status", addresses[1])
        keys, dump = ("foo", "bar"), deployment.directory / "dump"  # one key for each shard
        self.assertEqual([cli("SET", name, name) for name in keys], ["OK", "OK"])
        ram("dump", "-o", dump, addresses[1])
        self.assertEqual([cli("DEL", name) for name in keys], ["1", "1"])
        ram("load", dump, addresses[0])
        self.assertEqual(tuple(cli("GET", name) for name in keys), keys)

    def test_misuse_is_explained(self):
        deployment = self.enterContext(shards.Deployment())
        [node] = deployment.cluster(1)
        node.ask("RAM.CREATE", "events", "ORDERED")
        for words, code, text in (
                ("status", 1, "not sharded"), ("repair", 1, "not sharded"),
                ("split b", 1, "ram shard init"), ("init a", 1, "ordered"),
                ("merge", 2, "not a subcommand"), ("init a a", 2, "twice"), ("init A", 2, "a-z"),
                ("split b --at 0", 2, "--at"), ("split b --timeout soon", 2, "not a duration"),
                ("status --jsn", 2, "write --json (ram shard status --help")):
            self.assert_fails(deployment.run(*words.split()), code, text)
        self.assertRaisesRegex(resp.CommandError, "malformed", node.ask, "RAM.SHARD", "REQUEST", 1)
        for words, text in (("--shard A", "a-z"), (f"--split-from {node.peer}", "add --shard"),
                            ("--shard a --found-from x", "ram load"),
                            ("--shard a --split-from 127.0.0.1", "split-from: ")):
            self.assert_fails(nodes.run("serve", "--listen", "127.0.0.1:0", "--cluster-listen",
                                        "127.0.0.1:0", *words.split()), 2, text)


if __name__ == "__main__":
    unittest.main()
