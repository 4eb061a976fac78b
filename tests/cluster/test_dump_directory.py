"""`ram dump --data-dir` reads a stopped node's files, also after damage."""

import re
import shutil
import subprocess
import unittest

import mounts
import nodes
import stored
from test_shard_backups import FAR, LIBRARY, content


def commands(dump):
    """The lines of a dump, without its time and its checksum, in no order."""
    return sorted(line for line in dump.split(b"\r\n")[5:-3])


class DirectoryTest(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.directory = self.nodes.directory / "data"
        self.file = self.nodes.directory / "dump.ram"

    def start(self, name, *flags):
        return self.nodes.add(name, *nodes.free_ports(2), flags=flags).start().wait_ok()

    def durable(self):
        return self.start("durable", "--data-dir", str(self.directory))

    def ram(self, *words, code=0):
        exit_code, output, error = nodes.run(*map(str, words), timeout=120)
        self.assertEqual(exit_code, code, output + error)
        return output + error

    def dump(self, *flags, code=0):
        return self.ram("dump", "--data-dir", self.directory, "--output", self.file, *flags,
                        code=code)

    def restored(self, *flags):
        node = self.start("restored")
        self.ram("load", self.file, f"127.0.0.1:{node.client_port}", *flags)
        return node

    def files(self):
        return {path.name: (path.stat().st_mtime_ns, path.stat().st_size)
                for path in (self.directory, *self.directory.iterdir())}

    def flip(self, pattern, text):
        path, = [path for path in self.directory.glob(pattern) if text in path.read_bytes()]
        with open(path, "r+b") as file:
            file.seek(file.read().index(text))
            file.write(bytes([text[0] ^ 1]))
        return path


class Intact(DirectoryTest):
    def test_it_has_all_that_was_acknowledged_and_needs_no_login(self):
        node = self.durable()
        with node.connect() as client:
            client.call("FUNCTION", "LOAD", LIBRARY)
            client.call("RAM.CREATE", "sorted", "ORDERED")
            for stage in ("snapshot", "log"):
                for write, _, _ in stored.keys("a", stage):
                    client.call(*write)
                client.call("RAM.IN", "sorted", "SET", stage, "x" * 600_000, "PXAT", FAR)
                client.call("EVAL", "redis.call('incr', KEYS[1])", 1, "counter")
                if stage == "snapshot":
                    client.call("SAVE")
            expected = content([node])
            client.call("ACL", "SETUSER", "admin", "on", ">forgotten", "~*", "+@all")
            client.call("ACL", "SETUSER", "default", "off")
        node.kill()
        before = self.files()
        self.assertEqual(self.dump(), "")
        self.assertEqual(self.files(), before)
        self.assertIn(b"$7\r\ndefault\r\n$5\r\nreset\r\n$3\r\noff", self.file.read_bytes())
        restored = self.restored()
        self.assertEqual(content([restored]), expected)
        self.assertEqual(restored.ask("FCALL", "one", 0), 1)

        piped = subprocess.run([nodes.BINARY, "dump", "--data-dir", self.directory], check=True,
                               capture_output=True, env=nodes.ENVIRONMENT, timeout=120)
        self.assertEqual(piped.stdout, self.file.read_bytes())
        said = self.dump("--format", "rdb", "--target", "valkey9", code=1)
        self.assertIn("lacks: 2 keys in the table sorted", said)
        self.assertTrue(self.file.read_bytes().startswith(b"VALKEY"))

    def test_a_directory_in_use_is_refused_and_the_variable_is_ignored(self):
        node = self.durable()
        node.ask("SET", "key", "value")
        self.assertIn("is in use; stop its node", self.dump(code=1))
        (self.directory / "lock").unlink()
        self.assertIn("is in use; stop its node", self.dump(code=1))
        self.assertFalse(self.file.exists())
        container = {**nodes.ENVIRONMENT, "RAM_DATA_DIR": str(self.directory)}
        subprocess.run([nodes.BINARY, "dump", f"127.0.0.1:{node.client_port}", "-o", self.file],
                       env=container, timeout=120, check=True)
        online = self.file.read_bytes()
        node.kill()
        subprocess.run([nodes.BINARY, "dump", "--data-dir", self.directory, "-o", self.file],
                       env={**container, "RAM_PASSWORD_FILE": "/missing"}, timeout=120, check=True)
        self.assertEqual(commands(self.file.read_bytes()), commands(online))

    def test_mistakes_are_explained(self):
        self.assertIn("No such file or directory; name the --data-dir", self.dump(code=1))
        self.assertFalse(self.directory.exists())
        self.directory.mkdir()
        self.assertIn("has no data; name the --data-dir", self.dump(code=1))
        self.assertIn("has no data in files named *.damaged", self.dump("--damaged", code=1))
        self.assertIn("remove the address", self.dump("127.0.0.1:1", code=2))
        self.assertIn("remove the address", self.dump("--user", "me", code=2))
        self.assertIn("add --data-dir", self.ram("dump", "--damaged", code=2))
        self.assertIn(f"write --data-dir {self.directory}",
                      self.ram("dump", self.directory, code=2))
        self.assertEqual([path.name for path in self.nodes.directory.rglob("*")], ["data"])

    def test_the_shards_of_version_0_4_give_a_dump_each(self):
        stored.unpack("directories-0.4.0.tar.gz", self.nodes.directory)
        node = self.start("restored")
        for count, name in enumerate("ab", 1):
            self.directory = self.nodes.directory / name
            self.assertIn(f"this dump has only shard {name}, slots", self.dump())
            self.ram("load", self.file, f"127.0.0.1:{node.client_port}")
            for _, read, reply in (*stored.keys(name, "snapshot"), *stored.keys(name, "log")):
                self.assertEqual(node.ask(*read), reply, read)
            self.assertEqual(node.ask("DBSIZE"), 12 * count)


class Volumes(DirectoryTest):
    def test_a_full_and_read_only_volume(self):
        try:
            volume = mounts.Tmpfs(self.nodes.directory / "volume")
        except mounts.Unavailable as error:
            self.skipTest(str(error))
        self.addCleanup(volume.unmount)
        self.directory = volume.path / "data"
        node = self.durable()
        node.ask("SET", "key", "value")
        node.kill()
        volume.fill()
        subprocess.run(["mount", "-o", "remount,ro", volume.path], check=True)
        self.dump()
        self.assertEqual(self.restored().ask("GET", "key"), b"value")


class Damaged(DirectoryTest):
    def test_a_flipped_bit_in_the_snapshot_costs_one_piece(self):
        node = self.durable()
        values = {b"key%d" % i: b"<%d>" % i + b"x" * 4000 for i in range(500)}
        node.ask("MSET", *(word for pair in values.items() for word in pair))
        node.ask("SAVE")
        node.ask("SET", "later", "value")
        node.kill()
        snapshot, = self.directory.glob("snapshot-*")
        self.flip("snapshot-*", re.findall(rb"<\d+>", snapshot.read_bytes())[300])
        said = self.dump(code=1)
        self.assertIn(f"{snapshot} is damaged at offset", said)
        missing = int(re.search(r"up to (\d+) keys of the snapshot are missing", said)[1])
        restored = self.restored()
        found = dict(zip(values, restored.ask("MGET", *values)))
        self.assertEqual(list(found.values()).count(None), missing)
        self.assertLess(missing, 70)
        self.assertTrue(all(value in (None, values[key]) for key, value in found.items()))
        self.assertEqual(restored.ask("GET", "later"), b"value")

    def test_writes_after_damage_in_the_log_are_saved_also_from_the_kept_files(self):
        node = self.durable()
        for words in (("RPUSH", "list", "first"), ("RPUSH", "list", "unlucky"),
                      ("RPUSH", "list", "last"), ("SET", "later", "value")):
            node.ask(*words)
        node.kill()
        log = self.flip("log-*", b"unlucky")
        said = self.dump(code=1)
        self.assertIn(f"{log} is damaged at offset", said)
        self.assertIn("the key 'list' of table 0 lacks writes", said)
        restored = self.restored()
        self.assertEqual(restored.ask("LRANGE", "list", 0, -1), [b"first"])
        self.assertEqual(restored.ask("GET", "later"), b"value")

        expected = self.file.read_bytes()
        node.start()
        nodes.wait_until(lambda: node.status().get("state") == "no-quorum", "no quorum")
        self.ram("recover", f"127.0.0.1:{node.client_port}", "--others-are-dead")
        self.assertIn("copy *.damaged to another directory", self.dump("--damaged", code=1))
        copy = self.nodes.directory / "copy"
        copy.mkdir()
        for path in self.directory.glob("*.damaged"):
            shutil.copy(path, copy)
        self.directory = copy
        self.assertIn("add --damaged", self.dump(code=1))
        self.assertIn(f"{log.name}.damaged is damaged", self.dump("--damaged", code=1))
        self.assertEqual(self.file.read_bytes(), expected)

    def test_files_of_another_member_are_named_and_can_be_read_alone(self):
        stored.unpack("directories-0.4.0.tar.gz", self.nodes.directory)
        node = self.durable()
        node.ask("SET", "key", "value")
        node.kill()
        own = [path.rename(f"{path}.damaged") for path in self.directory.glob("log-*")]
        (self.nodes.directory / "a/snapshot-1").rename(self.directory / "snapshot-1.damaged")
        self.assertIn("log-1.damaged was not read", self.dump("--damaged", code=1))
        self.directory = self.nodes.directory / "alone"
        self.directory.mkdir()
        for path in own:
            shutil.copy(path, self.directory)
        self.dump("--damaged")
        self.assertEqual(self.restored().ask("GET", "key"), b"value")


if __name__ == "__main__":
    unittest.main()
