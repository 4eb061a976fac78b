"""Users, their rights and their passwords: real nodes, and redis-server's opinion."""

import hashlib
import os
import random
import signal
import subprocess
import unittest

import support
from support import Raw, nodes

NOPERM = b"-NOPERM this user has no permissions to run the 'get' command\r\n"
OK = b"+OK\r\n"
NOAUTH = b"-NOAUTH Authentication required.\r\n"
LOADING = b"-LOADING this node is loading or saving its data\r\n"

# A failure names the seed; RAM_SEED replays it.
SEED = int(os.environ.get("RAM_SEED", "1"))

RULES = ("on", "off", "reset", "nopass", "resetpass", ">x", "<x", "#abc", "~*", "~a*", "%R~b*",
         "%W~c*", "%RW~d*", "%R~c*", "~b*", "resetkeys", "&*", "&n", "resetchannels", "+@all",
         "-@all", "+@read", "-@read", "+@write", "-@write", "+@string", "-@string", "+@fast",
         "-@slow", "+@keyspace", "-@dangerous", "+@connection", "+get", "-get", "+GET", "+set",
         "-set", "+client", "-client", "+client|id", "-client|list", "+select|0", "-select",
         "+nope", "-@nope", "+client|nope", "foo", "~a b", "(+get ~x*)", "(+@write %W~y*)",
         "clearselectors", "+config|get", "allkeys", "nocommands", "allcommands")
COMMANDS = ("get a1", "get b1", "get x1", "set b1 v", "set c1 v", "set c1 v get", "set y1 v",
            "mget a1 b1", "mset a1 1 c1 2", "del c1", "del b1", "incr d1", "incr c1", "append c1 x",
            "exists zz", "exists c1", "strlen c1", "type c1", "ttl c1", "expire c1 1", "getdel b1",
            "getex b1", "select 0", "select 1", "client id", "client list", "ping", "dbsize",
            "keys a*", "scan 0", "flushall", "config get x", "auth x", "echo a", "get", "nope")


class AsRedis(unittest.TestCase):
    def test_the_same_rules_allow_the_same(self):
        redis = support.RedisServer(self.enterContext(support.scratch()))
        self.addCleanup(redis.stop)
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        theirs, ours = self.enterContext(Raw(redis.port)), self.enterContext(Raw(node.client_port))

        def same(*words):
            self.assertEqual(ours.ask(*words), theirs.ask(*words), f"{said}, RAM_SEED={SEED}")
        chance = random.Random(SEED)
        for _ in range(60):
            said = ["reset"]
            same("ACL", "SETUSER", "bob", "reset")
            for _ in range(chance.randrange(1, 9)):
                said.append(chance.choice(RULES))
                same("ACL", "SETUSER", "bob", said[-1])
            for command in COMMANDS:
                same("ACL", "DRYRUN", "bob", *command.split())

    def test_rules_may_name_every_command_of_redis(self):
        redis = support.RedisServer(self.enterContext(support.scratch()))
        self.addCleanup(redis.stop)
        (node,) = self.enterContext(nodes.Nodes()).cluster(1)
        names = self.enterContext(nodes.resp.Client(redis.port)).call("COMMAND", "LIST")
        ours = self.enterContext(Raw(node.client_port))
        for name in (*names, b"hexpire", b"client|capa", b"commandlog|get"):
            for sign in (b"+", b"-"):
                self.assertEqual(ours.ask("ACL", "SETUSER", "bob", "reset", sign + name), OK, name)
        ours.ask("ACL", "SETUSER", "bob", "reset", "+client|pause", "+config", "-client|unpause")
        self.assertIn(b"no permissions", ours.ask("ACL", "DRYRUN", "bob", "CLIENT", "LIST"))
        self.assertEqual(ours.ask("ACL", "DRYRUN", "bob", "CONFIG", "GET", "x"), OK)


class ThreeNodes(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def log_in(self, node, *words):
        client = self.enterContext(Raw(node.client_port))
        self.assertEqual(client.ask("AUTH", *words), b"+OK\r\n")
        return client

    def test_a_right_is_gone_everywhere_when_the_answer_comes(self):
        everywhere = self.nodes.cluster(3)
        admins = [self.enterContext(Raw(node.client_port)) for node in everywhere]
        ok = b"+OK\r\n"
        self.assertEqual(admins[0].ask("ACL", "SETUSER", "bob", "on", ">pw", "~*", "+@all"), ok)
        bobs = [self.log_in(node, "bob", "pw") for node in everywhere]
        for i in range(300):
            admin = admins[i % 3]
            self.assertEqual(admin.ask("ACL", "SETUSER", "bob", "-get"), ok)
            self.assertEqual([bob.ask("GET", "k") for bob in bobs], 3 * [NOPERM], i)
            self.assertEqual(admin.ask("ACL", "SETUSER", "bob", "+get"), ok)
            self.assertEqual([bob.ask("GET", "k") for bob in bobs], 3 * [b"$-1\r\n"], i)
        self.assertEqual(admins[1].ask("ACL", "DELUSER", "bob"), b":1\r\n")
        self.assertEqual([bob.ask("GET", "k") for bob in bobs], 3 * [NOAUTH])
        self.assertEqual([bob.rest() for bob in bobs], 3 * [b""])  # closed

    def test_a_joining_node_gets_the_users(self):
        first, *_ = self.nodes.cluster(3)
        with Raw(first.client_port) as admin:
            admin.ask("ACL", "SETUSER", "bob", "on", ">pw", "~*", "+@all")
            admin.ask("FLUSHALL")
        late = self.nodes.add("late", *nodes.free_ports(2), [first.peer]).start().wait_ok()
        self.log_in(late, "bob", "pw")
        nodes.wait_equal_digests([first, late])

    def test_who_does_not_know_the_users_yet_gives_no_rights_away(self):
        file = self.nodes.directory / "password"
        file.write_text("pw\n")
        ports = nodes.free_ports(4)
        join = [f"127.0.0.1:{port}" for port in ports[2:]]
        node, other = (self.nodes.add(f"n{i}", ports[i], ports[2 + i], join,
                                      ("--password-file", str(file))) for i in range(2))
        node.start()
        nodes.wait_until(lambda: "clients at" in node.log(), "it listens")
        with Raw(node.client_port) as stranger:
            # A durable node listens before it has read its directory, which may hold users.
            nodes.wait_until(lambda: (reply := stranger.ask("RAM.LEAVE")) == NOAUTH
                             or self.assertEqual(reply, LOADING), "it has read its directory")
        client = self.log_in(node, "pw")
        change = ("CONFIG", "SET", "max-clients", "77")
        for words in (change, ("RAM.LEAVE",), ("RAM.RECOVER",), ("CLIENT", "KILL", "ID", "9")):
            self.assertTrue(client.ask(*words).startswith(b"-LOADING "), words)
        code, text, _ = nodes.run("status", f"127.0.0.1:{node.client_port}", "--json",
                                  "--password-file", str(file))
        self.assertIn('"state": "joining"', text, code)
        other.start()  # a cluster that nobody has written to
        nodes.wait_until(lambda: client.ask(*change) == b"+OK\r\n", "it knows that all is allowed")


class PasswordFile(unittest.TestCase):
    def setUp(self):
        all_nodes = self.enterContext(nodes.Nodes())
        self.file = all_nodes.directory / "password"
        self.file.write_bytes(b"\xef\xbb\xbfone\r\n")
        flags = ("--password-file", str(self.file))
        self.node = all_nodes.add("n1", *nodes.free_ports(2), flags=flags).start()
        nodes.wait_until(lambda: self.verb("status", "--check")[0] == 0, "the node is ok")

    def verb(self, name, *flags, **environment):
        """`ram NAME`, which has the password from the file unless it is told otherwise."""
        environment = environment or {"RAM_PASSWORD_FILE": str(self.file)}
        done = subprocess.run([nodes.BINARY, name, f"127.0.0.1:{self.node.client_port}", *flags],
                              env={"PATH": os.environ["PATH"], **environment}, text=True,
                              capture_output=True, timeout=nodes.PATIENCE, check=False)
        return done.returncode, done.stdout, done.stderr

    def takes(self, password):
        with Raw(self.node.client_port) as client:
            return client.ask("AUTH", password) == b"+OK\r\n"

    def test_it_can_be_changed_while_clients_run(self):
        with Raw(self.node.client_port) as stranger, Raw(self.node.client_port) as client:
            self.assertEqual(stranger.ask("GET", "k"), NOAUTH)
            self.assertEqual(client.ask("AUTH", "one"), b"+OK\r\n")
            self.file.write_text("two\none\n")
            nodes.wait_until(lambda: self.takes("two"), "the new password")
            self.assertTrue(self.takes("one"))
            self.file.write_text("two\n")
            nodes.wait_until(lambda: not self.takes("one"), "the old one is refused")
            self.assertEqual(client.ask("GET", "k"), b"$-1\r\n")
            self.file.write_text("")
            self.node.process.send_signal(signal.SIGHUP)
            nodes.wait_until(lambda: "the previous passwords stay valid" in self.node.log(),
                             "the log says what is wrong")
            self.assertTrue(self.takes("two"))

    def test_verbs_say_who_asks(self):
        self.assertEqual(self.verb("status", REDISCLI_AUTH="one")[0], 0)
        code, _, error = self.verb("status", HOME="/")
        self.assertEqual(code, 1)
        self.assertIn("requires a password (NOAUTH); pass it with --password-file FILE", error)
        code, _, error = self.verb("leave", REDISCLI_AUTH="guess")
        self.assertEqual((code, "WRONGPASS" in error), (1, True), error)
        with Raw(self.node.client_port) as client:
            client.ask("AUTH", "one")
            client.ask("ACL", "SETUSER", "bob", "on", ">two", "+@all", "~*")
        code, _, error = self.verb("status", RAM_USER="bob", REDISCLI_AUTH="two")
        self.assertEqual(code, 0, error)
        self.assertEqual(self.verb("leave")[0], 0)


class OneNode(unittest.TestCase):
    """The base of tests that need a node and an administrator's connection to it."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.node, self.admin = self.start()

    def start(self, password=None, flags=()):
        """A new cluster of one, and a connection as `default`. `password` goes into a file."""
        ports = nodes.free_ports(2)
        if password:
            file = self.nodes.directory / f"password-{ports[0]}"
            file.write_text(password)
            flags = (*flags, "--password-file", str(file))
        node = self.nodes.add("n1", *ports, flags=flags).start()
        nodes.wait_until(lambda: "clients at" in node.log(), "it listens")
        if "--found-from" in flags:  # loading `default` ends its connections
            nodes.wait_until(lambda: "bootstrapped from" in node.log(), "it has the dump")
        admin = self.enterContext(Raw(node.client_port))
        if password:
            self.assertEqual(admin.ask("AUTH", password), OK)
        nodes.wait_until(lambda: admin.ask("DBSIZE").startswith(b":"), "it serves")
        return node, admin

    def user(self, name, rules):
        """Creates a user whose password is `pw`; returns a connection of it."""
        self.assertEqual(self.admin.ask("ACL", "SETUSER", name, "on", ">pw", *rules.split()), OK)
        client = self.enterContext(Raw(self.node.client_port))
        self.assertEqual(client.ask("AUTH", name, "pw"), OK)
        return client

    def ram(self, *words, at=None, password=None):
        """Runs a subcommand of `ram` against a node."""
        address = f"127.0.0.1:{(at or self.node).client_port}"
        environment = {"REDISCLI_AUTH": password} if password else {}
        return subprocess.run([nodes.BINARY, *words, address], env=environment, check=False,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=nodes.PATIENCE)

    def assert_refused(self, reply, beginning):
        self.assertEqual(reply[:len(beginning)], beginning, reply)


class RightsToDump(OneNode):
    def setUp(self):
        super().setUp()
        self.admin.ask("SET", "color", "green")

    def dump_as(self, rules):
        self.user("backup", f"reset on >pw {rules}")
        return self.ram("dump", "--user", "backup", password="pw")

    def test_a_dump_needs_its_command_and_read_access_to_all_keys(self):
        for rules in ("~* +@read", "%R~c* +ram.dump", "%W~* +ram.dump", "%R~* db=0 +ram.dump"):
            done = self.dump_as(rules)
            self.assertEqual((done.returncode, done.stdout), (1, b""), rules)
            self.assertIn(b"NOPERM", done.stderr)

    def test_users_are_dumped_only_for_a_user_who_may_list_them(self):
        done = self.dump_as("%R~* +ram.dump")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"green", done.stdout)
        self.assertNotIn(b"#", done.stdout)
        self.assertIn(b"grant it +acl|list", done.stderr)
        file = self.nodes.directory / "keys.ram"
        file.write_bytes(done.stdout)
        node, restored = self.start(flags=("--found-from", str(file)))
        self.assertIn("without the cluster's users", node.log())
        self.assertEqual(restored.ask("GET", "color"), b"$5\r\ngreen\r\n")

        done = self.dump_as("%R~* +ram.dump +acl|list")
        self.assertEqual((done.returncode, done.stderr), (0, b""))
        self.assertIn(b"\n#", done.stdout)

    def test_a_dump_ends_when_its_reader_may_no_longer_list_the_users(self):
        client = self.user("backup", "%R~* +ram.dump +acl|list")
        self.assertEqual(client.ask("RAM.DUMP", "START"), OK)
        self.admin.ask("ACL", "SETUSER", "backup", "-acl")
        self.assert_refused(client.ask("RAM.DUMP", "NEXT"), b"-ERR the dump was given up")


class UsersOfADump(OneNode):
    """The source's `default` has its password from a file, and rules of its own."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.node, self.admin = self.start("old")
        self.admin.ask("SET", "a", "1")
        self.assertEqual(self.admin.ask("ACL", "SETUSER", "default", "-flushall"), OK)
        self.user("reader", "~* +get")
        self.file = self.nodes.directory / "backup.ram"
        self.file.write_bytes(self.ram("dump", password="old").stdout)

    def assert_asks_for(self, port, password):
        with Raw(port) as client:
            self.assertEqual(client.ask("GET", "a"), NOAUTH)
            self.assertEqual(client.ask("AUTH", password), OK)
            self.assertEqual(client.ask("GET", "a"), b"$1\r\n1\r\n")

    def test_redis_keeps_its_users(self):
        redis = support.RedisServer(self.nodes.directory)
        self.addCleanup(redis.stop)
        theirs = self.enterContext(Raw(redis.port))
        # tidy: peer: the dump must leave this password alone
        theirs.ask("CONFIG", "SET", "requirepass", "secret")
        before = theirs.ask("ACL", "LIST")
        subprocess.run(["redis-cli", "-p", str(redis.port), "-a", "secret", "--pipe"], check=False,
                       input=self.file.read_bytes(), capture_output=True, timeout=nodes.PATIENCE)
        self.assert_asks_for(redis.port, "secret")
        self.assertEqual(theirs.ask("ACL", "LIST"), before)

    def test_a_load_leaves_the_target_its_password(self):
        released = self.nodes.directory / "released.ram"
        released.write_text("SET a 1\nACL SETUSER default reset on nopass ~* &* +@all -flushall\n"
                            "ACL SETUSER reader reset on >pw ~* +get\n")
        for file in (self.file, released):
            stored, admin = self.start()
            admin.ask("ACL", "SETUSER", "default", ">own", "(+flushall)")
            for target in (stored, self.start("own")[0]):
                done = self.ram("load", "--users", file, at=target, password="own")
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assert_asks_for(target.client_port, "own")
                with Raw(target.client_port) as client:
                    self.assert_refused(client.ask("AUTH", "old"), b"-WRONGPASS")
                    client.ask("AUTH", "own")
                    self.assert_refused(client.ask("FLUSHALL"), b"-NOPERM")
                    self.assertEqual(client.ask("AUTH", "reader", "pw"), OK)

    def dump_of_version_0_2(self):
        """What that version wrote for this source."""
        file = self.nodes.directory / "released.ram"
        file.write_text('ECHO "ram dump 1 of 2026-12-21T09:15:03.123Z"\nSET a 1\n'
                        "ACL SETUSER default reset on nopass ~* &* +@all -flushall\n"
                        'ECHO "ram dump whole, keys: 1"\n')
        return file

    def test_an_old_dump_does_not_switch_on_a_default_without_a_password(self):
        for closed in ("off", "-@all"):
            target, admin = self.start()
            admin.ask("ACL", "SETUSER", "root", "on", ">pw", "~*", "&*", "+@all")
            admin.ask("ACL", "SETUSER", "default", closed)
            done = self.ram("load", "--users", "--user", "root", self.dump_of_version_0_2(),
                            at=target, password="pw")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(b"it needs one now", done.stderr)
            with Raw(target.client_port) as client:
                self.assertEqual(client.ask("GET", "a"), NOAUTH)

    def test_an_old_dump_is_not_restored_without_a_password_silently(self):
        doubt = "does not show whether 'default' needed a password"
        file = self.dump_of_version_0_2()
        done = self.ram("load", "--users", file, at=self.start()[0])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(doubt, done.stderr.decode())
        self.assertNotIn(doubt, self.ram("load", file, at=self.start()[0]).stderr.decode())
        node, _ = self.start(flags=("--found-from", str(file)))
        nodes.wait_until(lambda: doubt in node.log(), "the log warns of it")

    def test_stored_passwords_replace_those_of_the_target(self):
        self.admin.ask("ACL", "SETUSER", "default", ">stored")
        self.file.write_bytes(self.ram("dump", password="old").stdout)
        target, admin = self.start("own")
        admin.ask("ACL", "SETUSER", "default", ">replaced")
        done = self.ram("load", "--users", self.file, at=target, password="own")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_asks_for(target.client_port, "stored")
        self.assert_refused(admin.ask("AUTH", "replaced"), b"-WRONGPASS")

    def test_a_target_without_a_password_does_not_stay_open_in_silence(self):
        target, admin = self.start()
        done = self.ram("load", "--users", self.file, at=target)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"user default: ERR nobody would be left", done.stderr)
        admin.ask("ACL", "SETUSER", "root", "on", ">pw", "~*", "+@all")  # as the error advises
        self.assertEqual(self.ram("load", "--users", self.file, at=target).returncode, 0)
        self.assertEqual(admin.ask("GET", "a"), NOAUTH)

    def test_a_new_cluster_needs_a_password_file_and_obeys_only_its_own(self):
        flags = ("--found-from", str(self.file))
        node, admin = self.start("new", flags)
        self.assert_asks_for(node.client_port, "new")
        self.assert_refused(admin.ask("AUTH", "old"), b"-WRONGPASS")
        node = self.nodes.add("n1", *nodes.free_ports(2), flags=flags).start()
        nodes.wait_until(lambda: "bootstrapped from" in node.log() and "clients at" in node.log(),
                         "it has the dump")
        with Raw(node.client_port) as stranger:
            self.assertEqual(stranger.ask("GET", "a"), NOAUTH)


class RevokingThePasswordOfTheFile(OneNode):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        self.node, self.admin = self.start("old")

    def change(self, rules):
        return self.admin.ask("ACL", "SETUSER", "default", *rules.split())

    def test_it_is_refused_with_advice_that_works(self):
        root = self.user("root", "~* +@all")
        for stored in ("on", ">old"):
            self.assertEqual(self.change(stored), OK)
            before = self.admin.ask("ACL", "LIST")
            for rules in ("resetpass >new", "RESET", "reset on >new ~* +@all", "nopass resetpass",
                          ">new <old", "!" + hashlib.sha256(b"old").hexdigest()):
                self.assertRegex(self.change(rules), rb"^-ERR .*--password-file", rules)
                self.assertEqual(self.admin.ask("ACL", "LIST"), before)
        self.assertEqual(self.change("off"), OK)
        self.assert_refused(root.ask("AUTH", "default", "old"), b"-WRONGPASS")

    def test_other_changes_of_passwords_work(self):
        line = self.admin.ask("ACL", "LIST").decode().split("user default ")[1]
        for rules in (f"reset {line}", "reset on nopass ~* +@all", ">a <a", ">a", "nopass"):
            self.assertEqual(self.change(rules), OK, rules)
        self.assert_refused(self.admin.ask("AUTH", "a"), b"-WRONGPASS")
        self.assertEqual(self.admin.ask("ACL", "SETUSER", "bob", ">old", "resetpass"), OK)


class TokensOfOnce(OneNode):
    def test_a_stored_reply_is_only_for_its_user(self):
        self.admin.ask("SET", "hr:pay", "9000")
        shop = self.user("shop", "~shop:* +@all")
        words = ("RAM.ONCE", "t", "EVAL", "return redis.call('get', 'hr:pay')", 0)
        self.assertEqual(self.admin.ask(*words), b"$4\r\n9000\r\n")
        self.assert_refused(shop.ask(*words), b"-ERR The user executing the script can't access")
        self.assertEqual(self.admin.ask(*words), b"$4\r\n9000\r\n")

    def test_each_user_counts_once_however_it_retries(self):
        def alone(client, words):
            return client.ask(*words)

        def in_multi(client, words):
            client.ask("MULTI")
            client.ask(*words)
            return client.ask("EXEC").removeprefix(b"*1\r\n")

        def in_script(client, words):
            return client.ask("EVAL", "return redis.call(unpack(ARGV))", 0, *words)

        def beside_script(client, words):
            client.ask("MULTI")
            client.ask("EVAL", "return 0", 0)
            client.ask(*words)
            return client.ask("EXEC").removeprefix(b"*2\r\n:0\r\n")

        clients = (self.user("ann", "~* +@all"), self.admin, self.user("bob", "~* +@all"))
        ways = (alone, in_multi, in_script, beside_script)
        for first in ways:
            words = ("RAM.ONCE", first.__name__, "INCR", first.__name__)
            for way in (first, *ways):
                self.assertEqual([way(client, words) for client in clients],
                                 [b":1\r\n", b":2\r\n", b":3\r\n"], (first, way))

    def test_scripts_of_a_pipeline_keep_their_user_when_they_run_one_by_one(self):
        ann = self.user("ann", "~* +@all")
        once = ("RAM.ONCE", "t", "INCR", "n")
        self.assertEqual(ann.ask(*once), b":1\r\n")
        # The second script exceeds a limit, so the two cannot share a transaction.
        ann.send(support.encode("EVAL", "return redis.call(unpack(ARGV))", 0, *once) +
                 support.encode("EVAL", "return string.rep('x', 2^30)", 0))
        self.assertEqual(ann.reply(), b":1\r\n")
        self.assertEqual(ann.reply()[:1], b"-")

    def test_no_token_reaches_the_rows_of_others(self):
        self.assert_refused(self.admin.ask("RAM.ONCE", b"\0ram.once\0r", "INCR", "a"),
                            b"-ERR this token is reserved")


class ChannelsOfTheServer(OneNode):
    def test_no_client_publishes_on_them(self):
        listener = self.enterContext(Raw(self.node.client_port))
        listener.ask("PSUBSCRIBE", "*")
        refusal = b"ERR only the server publishes"
        for channel in ("+switch-master", "switch-master", "-sdown", "__redis__:invalidate",
                        "__keyspace@0__:a", "__keyevent@0__:expired"):
            words = ("PUBLISH", channel, "forged")
            self.assertIn(refusal, self.admin.ask(*words))
            self.assertIn(refusal, self.admin.ask("RAM.ONCE", "t", *words))
            self.assertIn(refusal, self.admin.ask("EVAL", "redis.call(unpack(ARGV))", 0, *words))
            for command in (("MULTI",), ("SET", "a", "1"), words):
                self.admin.ask(*command)
            self.assertIn(refusal, self.admin.ask("EXEC"))
        self.assertEqual(self.admin.ask("PUBLISH", "+49170", "hello"), b":1\r\n")
        self.assertEqual(listener.reply(), support.encode("pmessage", "*", "+49170", "hello"))


class SecondTables(OneNode):
    def test_move_and_copy_need_the_tables_that_they_name(self):
        jobs = self.user("jobs", "~* db=jobs,0 +@all")
        jobs.ask("SET", "j", "1")
        for line in ("MOVE j other", "COPY j k DB other", "COPY j k DB jobs DB other",
                     "COPY j k REPLACE db other", "COPY j k DB DB", "RAM.ONCE t MOVE j other"):
            self.assert_refused(jobs.ask(*line.split()), b"-NOPERM")
            self.assertIn(b"can't access this table",
                          jobs.ask("EVAL", "redis.call(unpack(ARGV))", 0, *line.split()))
        for line in ("COPY j k DB 0", "COPY j k REPLACE DB jobs", "MOVE j jobs"):
            self.assertEqual(jobs.ask(*line.split()), b":1\r\n", line)
        outsider = self.user("outsider", "~* db=jobs +@all")  # it is still in table 0
        self.assert_refused(outsider.ask("MOVE", "k", "jobs"), b"-NOPERM")


class ProbingForAClusterOfRedis(OneNode):
    def test_it_needs_no_dangerous_rights(self):
        client = self.user("app", "+@all -@dangerous")
        for subcommand in ("SLOTS", "INFO"):
            self.assertIn(b"cluster support disabled", client.ask("CLUSTER", subcommand))


class AclFiles(OneNode):
    def test_the_acl_file_of_redis_is_loaded(self):
        file = self.nodes.directory / "users.acl"
        file.write_text("user default off\nuser root on >pw ~* &* +@all -module|load\n\n"
                        "user app on sanitize-payload >example ~app:* +@read (~b +set)\n")
        self.user("app", "~* +@all")
        before = self.admin.ask("ACL", "LIST")
        self.assertIn(b"users skipped without --users: 3", self.ram("load", file).stdout)
        self.assertEqual(self.admin.ask("ACL", "LIST"), before)
        done = self.ram("load", "--users", file)
        self.assertEqual(done.returncode, 0, done.stderr)
        with Raw(self.node.client_port) as app:
            self.assertEqual(app.ask("GET", "app:1"), NOAUTH)
            self.assertEqual(app.ask("AUTH", "app", "example"), OK)
            self.assertEqual(app.ask("GET", "app:1"), b"$-1\r\n")
            self.assertEqual(app.ask("SET", "b", "1"), OK)
            self.assert_refused(app.ask("SET", "app:1", "1"), b"-NOPERM")


if __name__ == "__main__":
    unittest.main()
