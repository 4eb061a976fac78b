"""--io-threads: clients that are served by different threads see one server.

The other tests of this directory run with one and with three threads. These place their clients on
chosen threads.
"""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import signal
import socket
import ssl
import sys
import unittest
import unittest.mock
import urllib.request

import support
from support import nodes

import resp  # found through support
from test_security import Authority

THREADS = 3
# For claims that a race would break only now and then.
ROUNDS = 100
SEED = int(os.environ.get("RAM_SEED", random.randrange(1 << 30)))


def fields(line):
    return dict(field.split("=", 1) for field in line.decode().split())


def info(client, section="everything"):
    lines = client.call("INFO", section).decode().split("\r\n")
    return dict(line.split(":", 1) for line in lines if ":" in line)


def all_clients(client):
    return [fields(line) for line in client.call("CLIENT", "LIST").splitlines()]


def write_calls(task):
    return (task / "io").read_text().split("syscw:")[1].split()[0]


class Threaded(unittest.TestCase):
    """Each test has a node with three threads, and a client on each: a, b and c."""

    def start(self, *flags):
        (self.node,) = self.enterContext(nodes.Nodes()).cluster(
            1, ("--io-threads", str(THREADS), *flags))
        clients = [self.on(thread) for thread in range(THREADS)]
        self.wait_for_info(clients[0], "connected_clients", THREADS)
        return clients

    def connect(self):
        client = self.enterContext(self.node.connect())
        about = fields(client.call("CLIENT", "INFO"))
        client.id, client.thread = about["id"], int(about["io-thread"])
        return client

    def on(self, thread):
        with contextlib.ExitStack() as others:
            while (client := self.connect()).thread != thread:
                others.push(client)
            return client

    def wait_for_info(self, client, field, value):
        nodes.wait_until(lambda: info(client)[field] == str(value), f"{field} is {value}")

    def assert_closed(self, client):
        with self.assertRaisesRegex(resp.Unknown, "closed|Reset"):
            client.reply()


class Visits(unittest.TestCase):
    """An I/O thread sends a lone write itself, and does not wake the node's thread."""

    @staticmethod
    def threads(node, prefix):
        tasks = pathlib.Path(f"/proc/{node.process.pid}/task")
        return [task for task in tasks.iterdir() if (task / "comm").read_text().startswith(prefix)]

    def sends_without_waking(self, node, client, commands):
        """An I/O thread calls write() only to wake a thread, because short replies use send()."""
        def wake_ups():
            return [write_calls(task) for task in self.threads(node, "ram-io-")]

        (owner,) = self.threads(node, "ram-node")
        for _ in range(10):
            nodes.wait_until(lambda: "(sleeping)" in (owner / "status").read_text(), "it sleeps")
            before = wake_ups()
            for command in commands:
                client.call(*command)
            if wake_ups() != before:
                return False
        return True

    def test_each_route_at_the_leader_and_at_followers(self):
        routes = ([("SET", "key", "value")], [("PUBLISH", "news", "text")],
                  [("RPUSH", "list", "element")], [("INCRBYFLOAT", "number", "0.5")],
                  [("MULTI",), ("INCR", "a"), ("INCR", "b"), ("EXEC",)])
        cluster = self.enterContext(nodes.Nodes()).cluster(3, ("--io-threads", str(THREADS)))
        for node in cluster:
            client = self.enterContext(node.connect())
            for commands in routes:
                nodes.wait_until(lambda: self.sends_without_waking(node, client, commands),
                                 f"ten of {commands} in a row leave the node's thread asleep")

    def test_with_tls_between_the_nodes_and_data_directories(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", True))
        all_nodes = self.enterContext(nodes.Nodes())
        authority = Authority(all_nodes.directory)
        tls = (*authority.issue("node"), "--tls-ca", authority.path, "--cluster-tls", "required")
        for node in all_nodes.cluster(3, ("--io-threads", str(THREADS), *tls)):
            client = self.enterContext(node.connect())
            nodes.wait_until(lambda: self.sends_without_waking(node, client, [("INCR", "a")]),
                             f"ten writes in a row leave the thread of {node.name} asleep")


class Replies(Threaded):
    """The node's thread sends a lone reply itself, and does not wake the I/O thread."""

    def replies_without_waking(self, request):
        (task,) = Visits.threads(self.node, "ram-node")
        before = write_calls(task)
        for _ in range(10):
            request()
        return write_calls(task) == before

    def start_cluster(self):
        cluster = self.enterContext(nodes.Nodes()).cluster(3, ("--io-threads", str(THREADS)))
        self.node = cluster[0]
        return cluster

    def test_writes_and_messages_at_the_leader_and_at_followers(self):
        self.enterContext(unittest.mock.patch.object(nodes, "DURABLE", False))  # a log is written
        for self.node in self.start_cluster():
            writer, subscriber = self.on(0), self.on(1)
            subscriber.call("SUBSCRIBE", self.node.name)

            def publish():
                writer.call("PUBLISH", self.node.name, "text")
                self.assertEqual(subscriber.reply()[2], b"text")

            for request in (lambda: writer.call("SET", "key", "value"), publish):
                nodes.wait_until(lambda: self.replies_without_waking(request),
                                 "ten replies in a row leave the I/O threads asleep")

    def test_a_subscriber_that_a_message_takes_over_its_limit_is_closed(self):
        self.start_cluster()
        writer = self.connect()
        writer.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1 0 0")
        for number in range(20):
            subscriber = self.connect()
            subscriber.call("SUBSCRIBE", number)
            writer.call("PUBLISH", number, "text")
            with self.assertRaisesRegex(resp.Unknown, "closed|Reset"):
                self.assertEqual(subscriber.reply()[2], b"text")  # it may still arrive
                subscriber.reply()
        self.wait_for_info(writer, "connected_clients", 1)


class Option(unittest.TestCase):
    def setUp(self):
        self.enterContext(unittest.mock.patch.dict(nodes.ENVIRONMENT))
        nodes.ENVIRONMENT.pop("RAM_IO_THREADS", None)
        self.nodes = self.enterContext(nodes.Nodes())

    def threads_with(self, *flags, place=nodes.Loopback()):
        (node,) = self.nodes.cluster(1, flags, place)
        with node.connect() as client:
            name, count = client.call("CONFIG", "GET", "io-threads")
            self.assertEqual(info(client)["io_threads"], count.decode())
            self.assertEqual(info(client)["io_threads_active"], "0" if count == b"1" else "1")
            self.assertEqual(client.call("CONFIG", "SET", name, count), b"OK")
            with self.assertRaisesRegex(resp.CommandError, "--io-threads"):
                client.call("CONFIG", "SET", name, 9)
        self.assertEqual(node.kill(signal.SIGTERM), 0)
        return int(count)

    def test_comes_from_the_flag_the_environment_or_the_file(self):
        config = self.nodes.directory / "ram.toml"
        config.write_text("io-threads = 4\n")
        self.assertEqual(self.threads_with("--config", str(config)), 4)
        nodes.ENVIRONMENT["RAM_IO_THREADS"] = "2"
        self.assertEqual(self.threads_with(), 2)
        self.assertEqual(self.threads_with("--io-threads", "64"), 64)

    def test_is_one_on_one_cpu(self):
        class OneCpu(nodes.Loopback):
            def enter(self):
                os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
        self.assertEqual(self.threads_with(place=OneCpu()), 1)

    def test_a_wrong_number_is_refused(self):
        for wrong in ("0", "65", "-1", "many", "1.5"):
            code, _, error = nodes.run("serve", f"--io-threads={wrong}")
            self.assertEqual(code, 2, wrong)
            self.assertIn("io-threads", error)
        self.assertIn("leave the option out", nodes.run("serve", "--io-threads", "auto")[2])
        self.assertIn("write a switch alone", nodes.run("serve", "--redis-cluster", "yes")[2])


class Names(Threaded):
    def test_no_thread_inherits_the_name_of_another(self):
        for client in self.start():
            client.call("EVAL", "return redis.call('INCR', 'n')", 0)
            client.call("EVAL_RO", "return 1", 0)
            client.call("RAM.WATCH", "k")

        def names(prefix):
            tasks = pathlib.Path(f"/proc/{self.node.process.pid}/task")
            found = (path.read_text("utf-8").strip() for path in tasks.glob("*/comm"))
            return sorted(name for name in found if name.startswith(prefix))

        # A thread names itself when it first runs.
        expected = [f"ram-io-{number}" for number in range(THREADS)]
        nodes.wait_until(lambda: names("ram-io") == expected, "each I/O thread is listed once")
        nodes.wait_until(lambda: names("ram-node") == ["ram-node"], "one thread is the node's")
        nodes.wait_until(lambda: names("ram-watch") == ["ram-watch"], "one thread serves watches")
        self.assertTrue(names("ram-lua"))


class Connections(Threaded):
    def spread(self, client):
        return sorted(collections.Counter(
            each["io-thread"] for each in all_clients(client)).values())

    def test_are_spread_evenly_also_after_many_have_closed(self):
        a, _, _ = self.start()
        crowd = [self.connect() for _ in range(30)]
        self.assertEqual(self.spread(a), [11, 11, 11])
        for client in crowd:
            if client.thread == 1:
                self.assertEqual(a.call("CLIENT", "KILL", "ID", client.id), 1)
        self.assertEqual([self.connect().thread for _ in range(10)], [1] * 10)

    def test_maxclients_is_one_limit_and_applies_once_it_is_set(self):
        a, b, c = self.start()
        reserved = 8
        for setter, more in ((c, 1), (b, 0)) * (ROUNDS // 5):
            setter.call("CONFIG", "SET", "maxclients", THREADS + more)
            with contextlib.ExitStack() as crowd:
                # An idle connection keeps its reserved place if it owns a key.
                for number in range(more + reserved):
                    crowd.enter_context(self.node.connect()).call("RAM.OWN", number, "v")
                with self.node.connect() as refused:
                    with self.assertRaisesRegex(resp.CommandError, "max number of clients"):
                        refused.reply()
            self.wait_for_info(a, "connected_clients", THREADS)
        self.assertEqual(info(a)["rejected_connections"], str(2 * (ROUNDS // 5)))

    def test_list_and_kill_reach_all_threads(self):
        a, b, c = self.start()
        self.assertEqual([(each["id"], int(each["io-thread"])) for each in all_clients(b)],
                         sorted((each.id, each.thread) for each in (a, b, c)))
        c.call("SUBSCRIBE", "news")
        self.assertEqual(b.call("CLIENT", "KILL", "TYPE", "pubsub"), 1)
        self.assertEqual(b.call("PUBLISH", "news", "x"), 0)
        self.assertEqual(b.call("CLIENT", "KILL", "TYPE", "normal"), 1)
        self.assertEqual([each["id"] for each in all_clients(b)], [b.id])
        self.assert_closed(a)
        self.assert_closed(c)

    def test_tls_clients_are_spread_and_get_a_renewed_certificate(self):
        directory = self.enterContext(support.scratch())
        path = f"{directory}/node.pem"

        def renew():
            support.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=n1", "-days", "90",
                        "-keyout", f"{path}.key", "-out", f"{path}.crt")
            with open(f"{path}.crt") as certificate, open(f"{path}.key") as key:
                text = certificate.read()
                with open(f"{path}.new", "w") as both:
                    both.write(text + key.read())
            os.rename(f"{path}.new", path)
            return ssl.PEM_cert_to_DER_cert(text)

        def visit():
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            sealed = self.enterContext(context.wrap_socket(
                socket.create_connection(("127.0.0.1", port), timeout=nodes.PATIENCE)))
            sealed.sendall(b"CLIENT INFO\r\n")
            line = sealed.recv(4096).split(b"\r\n")[1]
            return int(fields(line)["io-thread"]), sealed.getpeercert(binary_form=True)

        (port,) = nodes.free_ports(1)
        first = renew()
        self.start("--tls-listen", f"127.0.0.1:{port}", "--tls-cert", path)
        self.assertEqual({visit() for _ in range(THREADS)}, {(i, first) for i in range(THREADS)})
        second = renew()
        self.node.process.send_signal(signal.SIGHUP)
        nodes.wait_until(lambda: visit()[1] == second, "the new certificate is shown")
        self.assertEqual({visit() for _ in range(THREADS)}, {(i, second) for i in range(THREADS)})

    def test_a_stopping_node_ends_the_clients_of_all_threads(self):
        clients = self.start()
        for client in clients:
            client.send("BLPOP", "queue", 0)
        self.wait_for_info(self.connect(), "blocked_clients", THREADS)
        self.assertEqual(self.node.kill(signal.SIGTERM), 0)
        for client in clients:
            self.assert_closed(client)


class Commands(Threaded):
    def test_blocked_clients_are_served_in_order_and_can_be_unblocked(self):
        a, _, _ = self.start()
        waiters = [self.on(thread) for thread in (2, 0, 1, 1, 0, 2, 1)]
        for count, waiter in enumerate(waiters, start=1):
            waiter.send("BLPOP", "queue", 0)
            self.wait_for_info(a, "blocked_clients", count)
        self.assertEqual(a.call("CLIENT", "UNBLOCK", waiters[2].id), 1)
        self.assertIsNone(waiters.pop(2).reply())
        a.call("RPUSH", "queue", *range(len(waiters)))
        self.assertEqual([int(waiter.reply()[1]) for waiter in waiters], list(range(len(waiters))))

    def check_subscriptions(self, *flags):
        a, b, c = self.start(*flags)
        for client in (b, c):
            client.call("SUBSCRIBE", "news")
            client.call("PSUBSCRIBE", "other*")
        self.assertEqual(a.call("PUBSUB", "NUMSUB", "news"), [b"news", 2])
        self.assertEqual(a.call("PUBSUB", "CHANNELS"), [b"news"])
        self.assertEqual(a.call("PUBSUB", "NUMPAT"), 1)
        self.assertEqual([info(a)[f"pubsub_{kind}"] for kind in ("channels", "patterns")],
                         ["1", "1"])
        for number in range(ROUNDS):
            self.assertEqual(a.call("PUBLISH", "news", number), 2)
            b.send("UNSUBSCRIBE", "news")  # must not overtake the message
            for client in (b, c):
                self.assertEqual(client.reply(), [b"message", b"news", b"%d" % number])
            b.reply()
            self.assertEqual(a.call("PUBSUB", "NUMSUB", "news"), [b"news", 1])
            b.call("SUBSCRIBE", "news")
        a.call("CLIENT", "KILL", "TYPE", "pubsub")
        self.assertEqual(info(a)["pubsub_channels"], "0")

    def test_subscriptions_are_counted_once(self):
        self.check_subscriptions()

    def test_subscriptions_are_counted_once_for_cluster_clients(self):
        self.check_subscriptions("--redis-cluster")

    def test_key_events_and_watches_reach_other_threads(self):
        a, b, c = self.start()
        a.call("CONFIG", "SET", "notify-keyspace-events", "K$m")
        b.call("SUBSCRIBE", "__keyspace@0__:k")
        c.call("RAM.WATCH", "k")
        a.call("GET", "k")
        a.call("SET", "k", "new")
        self.assertEqual([b.reply()[2], b.reply()[2]], [b"keymiss", b"set"])
        self.assertEqual(c.reply()[2][-1], b"new")

    def test_invalidations_are_redirected_to_another_thread(self):
        a, b, c = self.start()
        b.call("SUBSCRIBE", "__redis__:invalidate")
        a.call("CLIENT", "TRACKING", "ON", "REDIRECT", b.id)
        for number in range(ROUNDS):
            a.call("GET", f"k{number}")
            c.call("SET", f"k{number}", 1)
            self.assertEqual(b.reply()[2], [b"k%d" % number])
        a.call("CLIENT", "TRACKING", "OFF")
        a.call("CLIENT", "TRACKING", "ON", "REDIRECT", b.id, "BCAST", "PREFIX", "p", "NOLOOP")
        a.call("SET", "p-own", 1)
        c.call("SET", "p-other", 1)
        self.assertEqual(b.reply()[2], [b"p-other"])

    def test_the_tracking_table_has_one_limit(self):
        clients = self.start()
        clients[0].call("CONFIG", "SET", "tracking-table-max-keys", 30)
        for client in clients:
            client.call("CLIENT", "TRACKING", "ON")
            client.call("MGET", *(f"{client.thread}-{i}" for i in range(30)))
            self.wait_for_info(client, "tracking_total_keys", 30)

    def test_changed_rights_and_settings_apply_everywhere_once_answered(self):
        a, b, c = self.start()
        a.call("ACL", "SETUSER", "u", "on", ">secret", "~*", "&*", "+@all")
        for client in (b, c):
            client.call("AUTH", "u", "secret")
        for number in range(1, ROUNDS):
            a.call("ACL", "SETUSER", "u", "-get")
            with self.assertRaisesRegex(resp.CommandError, "NOPERM"):
                b.call("GET", "k")
            a.call("ACL", "SETUSER", "u", "+get")
            self.assertIsNone(c.call("GET", "k"))
            b.call("CONFIG", "SET", "slowlog-max-len", number)
            self.assertEqual(int(c.call("CONFIG", "GET", "slowlog-max-len")[1]), number)
        self.assertEqual(resp.as_map(a.call("ACL", "LOG")[0])["count"], ROUNDS - 1)
        c.call("SUBSCRIBE", "news")
        a.call("ACL", "DELUSER", "u")
        self.assertEqual(a.call("PUBLISH", "news", "secret"), 0)
        self.assert_closed(c)

    def test_a_subscriber_that_does_not_read_is_closed_by_a_limit_from_another_thread(self):
        a, b, c = self.start()
        b.call("SUBSCRIBE", "news")
        c.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 100kb 0 0")
        nodes.wait_until(lambda: a.call("PUBLISH", "news", "x" * 500_000) == 0, "it is closed")
        self.assertEqual(info(c)["client_output_buffer_limit_disconnections"], "1")

    def test_scripts_dumps_and_ephemeral_keys_belong_to_the_whole_node(self):
        a, b, c = self.start()
        name = a.call("SCRIPT", "LOAD", "return redis.call('INFO', 'clients')")
        self.assertIn(b"connected_clients:3\r\n", b.call("EVALSHA", name, 0))

        def kill_script():
            with contextlib.suppress(resp.CommandError):
                return c.call("SCRIPT", "KILL")
        b.send("EVAL", "while true do end", 0)
        nodes.wait_until(kill_script, "the script is killed")
        with self.assertRaisesRegex(resp.CommandError, "killed"):
            b.reply()

        a.call("RAM.DUMP", "START")
        with self.assertRaisesRegex(resp.NotApplied, "another client"):
            b.call("RAM.DUMP", "START")

        self.assertIsNotNone(b.call("RAM.OWN", "lock", "b", "NX"))
        self.assertIsNone(c.call("RAM.OWN", "lock", "c", "NX"))
        a.call("CLIENT", "KILL", "ID", b.id)
        nodes.wait_until(lambda: c.call("RAM.OWN", "lock", "c", "NX"), "the lock is free")


class Statistics(Threaded):
    def test_are_sums_over_all_threads(self):
        (port,) = nodes.free_ports(1)

        def page(path):
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://127.0.0.1:{port}{path}", timeout=nodes.PATIENCE) as answer:
                return answer.read().decode()

        clients = self.start("--http-listen", f"127.0.0.1:{port}", "--max-memory", "1MiB")
        a, b, c = clients
        a.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 1000)
        for client in clients:
            for _ in range(10):
                client.call("GET", "k")
            with self.assertRaisesRegex(resp.NotApplied, "OOM"):
                client.call("SET", "k", "x" * (2 << 20))
        found = info(b)
        self.assertEqual((found["keyspace_misses"], found["ram_writes_refused"]), ("30", "3"))
        self.assertTrue(found["cmdstat_get"].startswith("calls=30,"))
        self.assertEqual(sum(entry[3][0].lower() == b"get"
                             for entry in c.call("SLOWLOG", "GET", -1)), 30)
        self.node.wait_listening()
        metrics = page("/metrics")
        for line in ("ram_io_threads 3", "ram_clients 3", "ram_keyspace_misses_total 30",
                     "ram_writes_refused_total 3",
                     'ram_command_duration_seconds_count{command="get"} 30'):
            self.assertIn(f"\n{line}\n", metrics)
        nodes.wait_until(lambda: "refused writes" in self.node.log(), "the warning")
        c.call("CONFIG", "RESETSTAT")
        self.assertEqual(info(a)["keyspace_misses"], "0")


class Stress(Threaded):
    """Seeded clients on all threads. Afterwards each promise is checked against what they saw."""

    WORKERS = 6
    STEPS = 400
    KEYS = [b"k%d" % i for i in range(8)]

    def work(self, number, client):
        draw = random.Random(SEED + number)
        seen = collections.defaultdict(list)
        for step in range(self.STEPS):
            token, key = f"{number}-{step}", draw.choice(self.KEYS)
            action = draw.randrange(10)
            if action < 2:
                # In one pipeline, so the read follows the write.
                count, read = client.call_all([("INCR", "count"), ("GET", "count")])
                self.assertGreaterEqual(int(read), count)
                seen["counts"].append(count)
            elif action == 2:
                seen["counts"].append(
                    client.call("EVAL", "return redis.call('INCR', KEYS[1])", 1, "count"))
            elif action == 3:
                client.call("RPUSH", "queue", token)
                seen["pushed"].append(token.encode())
                seen["popped"].append(client.call("BLPOP", "queue", 0)[1])
            elif action == 4:
                self.assertEqual(client.call("PUBLISH", "news", token), self.WORKERS)
                seen["published"].append(token.encode())
            elif action == 5:
                client.call("MSET", key, token, key + b"-twin", token)
            elif action < 8:
                value, twin = client.call("MGET", key, key + b"-twin")
                self.assertEqual(value, twin)
            elif action == 8:
                client.call(*draw.choice([
                    ("INFO", "everything"), ("CLIENT", "LIST"), ("CONFIG", "RESETSTAT"),
                    ("CONFIG", "SET", "tracking-table-max-keys", draw.randrange(4, 40)),
                    ("ACL", "SETUSER", f"u{number}", "on", f">{token}"), ("SLOWLOG", "GET"),
                    ("LATENCY", "HISTOGRAM"), ("SENTINEL", "MASTER", token)]))
            else:
                with self.node.connect() as visitor:
                    visitor.call("SUBSCRIBE", "other")
        return seen

    def test_promises_hold(self):
        a, _, _ = self.start()
        pairs = [self.tracking_pair(number) for number in range(self.WORKERS)]
        with concurrent.futures.ThreadPoolExecutor(self.WORKERS) as pool:
            results = list(pool.map(self.work, range(self.WORKERS), [each for each, _ in pairs]))

        def every(kind):
            return sorted(item for seen in results for item in seen[kind])
        self.assertEqual(every("counts"), list(range(1, int(a.call("GET", "count")) + 1)))
        self.assertEqual(every("popped"), every("pushed"))
        a.call("PUBLISH", "news", "end")
        orders = [self.messages_until_end(listener) for _, listener in pairs]
        self.assertEqual(sorted(orders[0]), every("published"))
        for order, seen in zip(orders, results):
            self.assertEqual(order, orders[0])
            self.assertEqual([each for each in order if each in seen["published"]],
                             seen["published"])

    def test_a_cache_ends_up_with_the_last_value(self):
        """A lost invalidation leaves a reader waiting for ever."""
        last = 300
        writer, _, _ = self.start()
        writer.call("SET", "count", 0)

        def follow(client, listener):
            while int(client.call("GET", "count")) != last:
                self.assertEqual(listener.reply()[2], [b"count"])

        pairs = [self.tracking_pair(number) for number in range(THREADS)]
        with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
            readers = [pool.submit(follow, *pair) for pair in pairs]
            for _ in range(last):
                writer.call("INCR", "count")
            for reader in readers:
                reader.result()

    def tracking_pair(self, number):
        """A client, and on another thread the one that gets its invalidations and all messages."""
        client, listener = self.on(number % THREADS), self.on((number + 1) % THREADS)
        listener.call("SUBSCRIBE", "news")
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        client.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.id)
        return client, listener

    @staticmethod
    def messages_until_end(listener):
        messages = []
        while (message := listener.reply())[2] != b"end":
            if message[1] == b"news":
                messages.append(message[2])
        return messages


if __name__ == "__main__":
    print(f"replay: RAM_SEED={SEED}", file=sys.stderr)
    unittest.main()
