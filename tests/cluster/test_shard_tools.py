"""The commands that treat shards as one deployment: each, sync, restore, and repair."""

import hashlib
import shutil
import subprocess
import unittest

import nodes
import resp
import shards
from shards import address_of

LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return %d end)"
KEYS = [f"key{number}" for number in range(40)]


def users_at(node):
    return {user.decode() for user in node.ask("ACL", "USERS")}


def definitions_at(node):
    return (node.ask("ACL", "LIST"), node.ask("FUNCTION", "LIST", "WITHCODE"),
            resp.as_map(node.ask("CONFIG", "GET", "maxmemory-policy", "notify-keyspace-events")))


class Case(unittest.TestCase):
    def deploy(self, *names, flags=(), durable=False):
        self.deployment = self.enterContext(shards.Deployment(1, flags, durable))
        self.dump = self.deployment.directory / "backup.ram"
        return self.deployment.start(*names).all if names else None

    def ram(self, *words, code=0, text="", **environment):
        """Nodes stand for their addresses. Returns all output."""
        done = subprocess.run(
            [nodes.BINARY, *(address_of(word) if isinstance(word, nodes.Node) else str(word)
                             for word in words)],
            input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env=nodes.ENVIRONMENT | environment, timeout=3 * nodes.PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def write(self, value):
        with self.deployment.client() as client:
            for key in KEYS:
                client.call("SET", key, value)

    def read(self):
        """The values of KEYS, by shard."""
        rows = self.deployment.wait_ok().status()
        with self.deployment.client() as client:
            return {name: {client.call("GET", key) for key in KEYS
                           if row["first"] <= shards.slot_of(key) <= row["last"]}
                    for name, row in rows.items()}

    def lose(self, *lost):
        for node in lost:
            node.kill()
            shutil.rmtree(self.deployment.directory / node.name, ignore_errors=True)
        for node in lost:
            nodes.wait_until(node.start().status, f"{node.name} listens")


class Definitions(Case):
    def test_each_sync_status_and_dumps(self):
        a, b = self.deploy("a", "b")
        each = ("shard", "each", a, "--")
        self.assertEqual(self.ram("shard", "each", "-x", b, "--", "ACL", "SETUSER", "app", "on",
                                  text=">pw"), "a: OK\nb: OK\n")
        self.assertEqual(b.ask("AUTH", "app", "pw"), b"OK")
        for word in ("[x,y]", "--user", "status"):
            self.assertEqual(self.ram(*each, "ECHO", word), f"a: {word}\nb: {word}\n")
        self.assertIn("not confirmed: a;", self.ram(*each, "GET", "foo", code=1))
        for wrong in (("PING",), ("--bogus", "--", "PING"), ("--",)):
            self.ram("shard", "each", a, *wrong, code=2)
        self.assertIn("all shards have refused", self.ram(*each, "NOSUCH", code=1))
        self.assertIn("address is missing", self.ram("shard", "each", "--", "ACL", "LIST", code=2))
        self.assertIn("input is empty", self.ram("shard", "each", "-x", a, "--", "ECHO", code=2))

        a.ask("FUNCTION", "LOAD", LIBRARY % ("one", "f", 1))
        a.ask("ACL", "SETUSER", "old")
        b.ask("FUNCTION", "LOAD", LIBRARY % ("two", "f", 2))
        b.ask("ACL", "SETUSER", "app", "+get", "(~x +set)")
        b.ask("ACL", "SETUSER", "new")
        b.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "notify-keyspace-events", "KA")
        status = self.ram("shard", "status", a)
        for text in ("app (changed), new (extra), old (missing)", "one (missing), two (extra)",
                     "maxmemory-policy ('allkeys-lru', not 'noeviction')", "ram shard sync NAME"):
            self.assertIn(text, status)
        self.ram(*each, "ACL", "SETUSER", "viewer", "on", "nopass", "+ram.shard|report",
                 "+acl|list")
        self.assertIn("app (changed), new (extra), old (missing)",
                      self.ram("shard", "status", a, "--user", "viewer"))
        self.ram(*each, "ACL", "DELUSER", "viewer")
        self.assertRegex(status, rf"b1 +b +{address_of(b)} +leader +{b.status()['version']} +ok")

        before = [definitions_at(node) for node in (a, b)]
        self.assertEqual(self.ram("dump", a, "-o", self.dump), "")
        self.assertIn("library two", self.ram("dump", a, "--format", "rdb", "-o",
                                              self.dump.with_suffix(".rdb"), code=1))
        self.assertIn("there is no shard z", self.ram("shard", "sync", "z", a, code=1))
        self.assertIn("b: deleted user new", self.ram("shard", "sync", "a", b))
        self.assertEqual(definitions_at(b), before[0])
        self.assertEqual(self.ram("shard", "sync", "a", b), "b: nothing differs\n")
        self.assertNotIn("differ", self.ram("shard", "status", a))

        self.ram(*each, "FUNCTION", "FLUSH")
        self.ram(*each, "ACL", "DELUSER", "app", "old")
        self.ram("load", "--users", self.dump, a)
        self.assertEqual([definitions_at(node)[:2] for node in (a, b)],
                         [found[:2] for found in before])
        [plain] = self.enterContext(nodes.Nodes()).cluster(1)
        self.assertIn("library two of shard b, user app of shard b, user new of shard b",
                      self.ram("load", "--users", self.dump, plain, code=1))

        a.ask("ACL", "SETUSER", "root", "on", "nopass", "+@all")
        a.ask("ACL", "SETUSER", "default", "-acl|setuser")
        self.assertIn("lock this command out", self.ram("shard", "sync", "a", a, code=1))
        self.assertNotIn("root", users_at(b))
        b.kill()
        self.assertIn("not confirmed: b;", self.ram(*each, "ACL", "DELUSER", "app", code=1))
        self.assertNotIn("app", users_at(a))

    def test_a_lost_shard_takes_the_users_of_the_survivors(self):
        self.deploy()
        directory = self.deployment.directory
        files = {name: directory / name for name in ("node", "admin", "both")}
        for name, text in (("node", "of-file"), ("admin", "secret"), ("both", "secret\nof-file")):
            files[name].write_text(text)
        self.deployment.flags = ("--password-file", files["node"])
        a, b, c = (self.deployment.add_shard(name, parent, password="of-file")[0]
                   for name, parent in (("a", None), ("b", "a"), ("c", "a")))
        default, admin, both = (("--password-file", file) for file in files.values())
        self.ram("shard", "init", "a", "b", "c", a, "--nodes", 1, *default)
        for words in (("admin", "on", ">secret", "~*", "+@all"), ("app", "on", ">app"), ("kept",)):
            self.ram("shard", "each", *default, a, "--", "ACL", "SETUSER", *words)
        self.ram("dump", a, "-o", self.dump, *default)
        self.ram("shard", "status", a, "--user", "admin", *admin, RAM_PASSWORD_FILE=files["node"])
        for node in (a, c):
            node.ask("FUNCTION", "LOAD", LIBRARY % ("one", "f", 1))
            node.ask("CONFIG", "SET", "notify-keyspace-events", "KA")
        a.ask("ACL", "SETUSER", "default", "-@all")
        self.lose(b)

        repair = ("shard", "repair", "--accept-loss", b)
        for flags in ((), ("--without", "a")):
            refusal = self.ram(*repair, *default, *flags, code=1)
            self.assertIn("shard a runs", refusal)
            self.assertNotIn("--without", refusal)
        repair += ("--user", "admin")
        self.assertIn("another line of --password-file", self.ram(*repair, *admin, code=1))
        self.assertIn("differ in user default", self.ram(*repair, *both, code=1))
        login = ("--user", "admin", *both)
        self.assertIn("not confirmed: b;", self.ram("shard", "sync", "a", a, *login, code=1))
        self.lose(b)
        with a.connect() as client:
            client.call("AUTH", "admin", "secret")
            client.call("ACL", "DELUSER", "app")  # a revocation that has not reached c
        self.assertIn("user app differs", self.ram(*repair, *both))
        self.assertIn("were skipped", self.ram("load", "--users", "--shard", "b", self.dump, b,
                                               "--user", "admin", *admin))
        with b.connect() as client:
            self.assertRaisesRegex(resp.CommandError, "NOPERM", client.call, "SUBSCRIBE", "x")
            client.call("AUTH", "admin", "secret")
            self.assertEqual(client.call("ACL", "USERS"), [b"admin", b"default", b"kept"])
            self.assertEqual(client.call("FCALL", "f", 0), 1)
            self.assertEqual(client.call("CONFIG", "GET", "notify-keyspace-events")[1], b"AK")
            self.assertNotIn(hashlib.sha256(b"of-file").hexdigest().encode(),
                             client.call("RAM.SHARD", "DEFAULTRULES"))


class Restores(Case):
    def test_some_shards_and_then_all_are_restored(self):
        a, b = self.deploy("a", "b")
        [c] = self.deployment.add_shard("c", parent="b")
        self.deployment.split("c")
        self.write(1)
        self.ram("shard", "each", a, "--", "ACL", "SETUSER", "app")
        b.ask("FUNCTION", "LOAD", LIBRARY % ("two", "f", 2))
        b.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        dumped = [definitions_at(node) for node in (a, b, c)]
        self.ram("dump", c, "-o", self.dump)
        partial = self.dump.with_name("partial.ram")
        self.ram("dump", "--stale", c, "-o", partial)
        self.write(2)
        self.ram("shard", "each", a, "--", "ACL", "DELUSER", "app")

        restore = ("shard", "restore", self.dump)
        self.lose(a, b)  # b has no cluster until a has its map again
        self.assertIn("without --all-lost", self.ram(*restore, "--all-lost", c, code=1))
        self.assertIn("dump lacks", self.ram("shard", "restore", partial, c, code=1))
        self.assertRegex(self.ram(*restore, c),
                         "a .* restored.*\n.*b .* restored.*\n.*c .* left alone")
        self.assertEqual(self.read(), {"a": {b"1"}, "b": {b"1"}, "c": {b"2"}})
        self.assertEqual([users_at(node) for node in (a, b)], [{"default"}] * 2)

        self.lose(a, b, c)
        self.assertIn("with --all-lost", self.ram(*restore, a, code=1))
        self.assertIn("does not exist", self.ram(*restore, "--all-lost", a, "--user", "x", code=1))
        said = self.ram(*restore, "--all-lost", a)
        self.assertEqual(said.count("was restored"), 3)
        self.assertIn("passwords are now those of the dump", said)
        self.assertEqual(self.read(), {name: {b"1"} for name in "abc"})
        self.assertEqual([definitions_at(node) for node in (a, b, c)], dumped)
        self.write(3)
        self.assertEqual(self.ram(*restore, "--all-lost", a).count("left alone"), 3)
        self.assertEqual(self.ram("dump", a, "-o", partial), "")  # no load is unfinished

        self.lose(c)
        self.assertIn("--without z has changed nothing for shard c",
                      self.ram(*restore, "--no-keys", "--without", "z", a))
        self.assertIn("--without has changed nothing", self.ram(*restore, "--without", "z", a))
        self.assertEqual(self.read(), {"a": {b"3"}, "b": {b"3"}, "c": {None}})
        advice = ("load", str(self.dump), address_of(a), "--shard", "c")
        self.assertIn(" ".join(advice), self.ram(*restore, a))
        self.ram(*advice)
        self.assertEqual(self.read(), {"a": {b"3"}, "b": {b"3"}, "c": {b"1"}})

    def test_a_restore_resumes_and_leaves_other_keys_alone(self):
        a, b = self.deploy("a", "b")
        with b.connect() as client:
            for number in range(40):
                client.call("SET", f"{{foo}}{number}", "x" * 100_000)
        self.ram("dump", a, "-o", self.dump)
        other = self.dump.with_name("other.ram")
        self.ram("dump", a, "-o", other)
        b.told("--max-memory", "2MiB")
        self.lose(b)
        a.ask("ACL", "SETUSER", "keyless", "on", "nopass", "+@all")
        self.assertIn("all keys", self.ram("shard", "restore", self.dump, a, "--user", "keyless",
                                           code=1))
        self.assertRegex(self.ram("shard", "restore", self.dump, a, code=1), "OOM.*to resume")
        self.assertRaisesRegex(resp.NotApplied, "CLUSTERDOWN", b.ask, "GET", "{foo}0")
        self.assertIn("left alone", self.ram("shard", "restore", other, a, code=1))
        b.ask("CONFIG", "SET", "maxmemory", "64mb")
        self.assertIn("resuming", self.ram("shard", "restore", self.dump, a))
        self.assertEqual(b.ask("DBSIZE"), 40)
        other.write_bytes(other.read_bytes()[:-200])
        self.assertIn("nothing was restored", self.ram("shard", "restore", other, a, code=2))
        self.lose(a, b)  # b has its low memory limit again
        self.assertIn("run ram shard restore", self.ram("load", self.dump, a.wait_ok(), code=1))
        self.assertIn("has restored these shards: a\n",
                      self.ram("shard", "restore", "--all-lost", self.dump, a, code=1))

    def test_a_repair_deletes_the_position_of_an_unfinished_restore(self):
        a, b = self.deploy("a", "b")
        self.lose(b)
        with b.wait_ok().connect() as client:
            client.call("RAM.SHARD", "RESTORE")
            client.call("SELECT", "ram.load")
            client.call("MULTI")
            client.call("SET", "restore-{foo}", "1")  # in a slot of b, so that no sweep takes it
            self.assertEqual(client.call("EXEC"), [b"OK"])
        self.assertIn("--without z has changed nothing for shard b",
                      self.ram("shard", "repair", "--accept-loss", "--without", "z", b))
        self.assertNotIn("unfinished", self.ram("dump", a, "-o", self.dump))

    def test_a_lost_parent_is_repaired_although_its_child_is_lost_too(self):
        self.deploy(durable=True)
        file = self.deployment.directory / "password"
        file.write_text("secret")
        login = ("--password-file", file)
        a, b, c = (self.deployment.add_shard(name, parent, login, password="secret")[0]
                   for name, parent in (("a", None), ("b", "a"), ("c", "b")))
        self.ram("shard", "init", "a", "b", a, "--nodes", 1, *login)
        self.ram("shard", "split", "c", b, "--nodes", 1, *login)
        self.ram("shard", "each", *login, a, "--", "ACL", "SETUSER", "admin", "on", ">secret",
                 "+@all")
        login += ("--user", "admin")
        self.lose(a, b)
        nodes.wait_until(lambda: "repair or restore that first" in self.ram(
            "shard", "status", c, *login, code=1), "status says what b waits for")
        for node in (a, b):
            self.ram("shard", "repair", "--accept-loss", node, *login)
        self.ram("shard", "status", c, *login)


class Contacts(Case):
    def test_also_introduces_shards_and_unused_options_are_named(self):
        a, b = self.deploy("a", "b", durable=True)
        self.assertIn("keeps its slots", self.ram("shard", "repair", "--without", "b", a))
        self.assertIn("changed nothing", self.ram("shard", "repair", "--without", "z", a))
        self.assertIn("changed nothing", self.ram("shard", "repair", "--accept-loss", a))
        self.ram("shard", "repair", "--also", a, a, code=1)
        a.kill()
        b.kill()
        # The --split-from of b is out of date too, so the shards cannot meet by themselves.
        flags = {"a": (), "b": ("--split-from", a.peer)}
        a, b = (self.deployment.add(f"{name}1", *nodes.free_ports(2), flags=(
            "--shard", name, "--data-dir", self.deployment.directory / f"{name}1",
            *flags[name])).start().wait_ok() for name in "ab")
        self.assertIn(f"ram shard repair {address_of(a)} --also",
                      self.ram("shard", "status", a, code=1))
        self.ram("shard", "repair", a, "--also", b)
        for node in (a, b):
            self.ram("shard", "status", node)

    def test_a_rival_fails_status_and_dump_until_it_is_repaired(self):
        a, b = self.deploy("a", "b")
        b.pause()
        self.lose(a)
        self.ram("shard", "init", "a", a)
        a.ask("SET", "foo", "at-a")
        b.resume()
        nodes.wait_until(lambda: "shard-rival" in a.status()["health_codes"], "b has called")
        self.assertIn(f"shard b at {address_of(b)}", self.ram("shard", "status", a, code=1))
        self.assertIn("the dump is written", self.ram("dump", a, "-o", self.dump, code=1))
        self.assertIn("deployment", self.ram("shard", "repair", "--accept-loss", "--also", b, a,
                                             code=1))
        self.assertIn(b"at-a", self.dump.read_bytes())
        self.lose(a)
        self.ram("shard", "repair", "--accept-loss", a)
        self.ram("shard", "status", a)

    def test_a_split_tries_its_copies_first(self):
        self.deploy()
        [a] = self.deployment.add_shard("a", flags=("--when-full", "allkeys-lru"))
        self.ram("shard", "init", "a", a)
        [b] = self.deployment.add_shard("b", parent="a")
        b.kill()
        b.told("--advertise-client", f"127.0.0.1:{nodes.free_ports(1)[0]}").start()
        split = ("shard", "split", "b", "--nodes", 1, a)
        self.assertIn("--advertise-client", self.ram(*split, code=1))
        self.assertEqual(self.deployment.status()["a"]["last"], shards.SLOTS - 1)
        b.kill()
        b.told().start()
        self.assertIn(f"run ram shard sync a {address_of(a)}", self.ram(*split))
        self.ram("shard", "sync", "a", a)
        self.assertEqual(b.ask("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lru")


if __name__ == "__main__":
    unittest.main()
