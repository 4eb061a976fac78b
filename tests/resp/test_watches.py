"""Clients of redis-py that watch keys at three nodes, and go on elsewhere when theirs dies."""

import queue
import threading
import unittest

import redis

from support import nodes


def follow(ports, key):
    """Yields each change of `key` once, in order, across node failures. None means: read it now."""
    place = []
    while True:
        for port in ports:
            node = redis.Connection(port=port, decode_responses=True)
            try:
                node.send_command("RAM.WATCH", key, "PROGRESS", *place)
                is_new, place = not place, ["AFTER", node.read_response()]
                if is_new:  # the watch has started, so it reports all changes after the read
                    yield None
                while (event := node.read_response())[0] != "ram.end":
                    if event[0] == "ram.progress":
                        place = ["AFTER", event[2]]
                    else:
                        place = ["AFTER", event[2][0]]
                        yield event[2]
            except redis.ResponseError as error:
                if str(error).startswith("GONE"):  # the position is too old
                    place = []
            except redis.ConnectionError:
                pass  # try the next node
            finally:
                node.disconnect()


def soon(changes):
    """The next of them; raises queue.Empty if none comes."""
    told = queue.SimpleQueue()
    threading.Thread(target=lambda: told.put(next(changes)), daemon=True).start()
    return told.get(timeout=nodes.PATIENCE)


class Watches(unittest.TestCase):
    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def test_who_was_away_too_long_reads_anew_and_misses_nothing_after_that(self):
        node, = self.nodes.cluster(1, flags=["--watch-history", "1MiB"])
        client = redis.Redis(port=node.client_port)
        changes = follow([node.client_port], "key")
        self.assertIsNone(soon(changes))
        client.set("key", "first")
        self.assertEqual(soon(changes)[4], "first")
        self.assertEqual(client.client_kill_filter(_type="normal", skipme=True), 1)
        client.set("key", "missed")
        for _ in range(40):
            client.set("other", "x" * 100_000)
        self.assertIsNone(soon(changes))
        client.set("key", "after the read")
        self.assertEqual(soon(changes)[4], "after the read")

    def test_each_pipelined_edit_of_a_large_string_is_delivered_whole(self):
        cluster = self.nodes.cluster(3)
        client = redis.Redis(port=cluster[0].client_port)
        for key, size in (("becomes large", 4_090), ("contiguous", 12_000),
                          ("becomes paged", 16_380), ("paged", 20_000)):
            values = ["." * size]
            watches = [follow([node.client_port], key) for node in cluster[:2]]
            self.assertEqual([soon(changes) for changes in watches], [None, None])
            pipeline = client.pipeline(transaction=False)
            pipeline.set(key, values[0])
            for number in range(150):
                at = number * 4093 % size if number % 5 else len(values[-1])
                pipeline.setrange(key, at, f"{number:04}")
                values.append(f"{values[-1][:at]}{number:04}{values[-1][at + 4:]}")
            pipeline.execute()
            for changes in watches:
                self.assertTrue([soon(changes)[4] for _ in values] == values, key)

    def test_a_key_goes_with_its_owner_and_that_is_told(self):
        one, two, _ = self.nodes.cluster(3)
        changes = follow([two.client_port], "lock")
        self.assertIsNone(soon(changes))
        with one.connect() as owner:
            owner.call("RAM.OWN", "lock", "mine")
        self.assertEqual(soon(changes)[1:], ["put", "0", "lock", "mine"])
        self.assertEqual(soon(changes)[1:], ["owner-gone", "0", "lock"])

    def test_what_scripts_do_at_the_same_time_is_told_one_by_one(self):
        one, two, _ = self.nodes.cluster(3)
        changes = follow([two.client_port], "count")
        self.assertIsNone(soon(changes))

        def count():
            pipeline = redis.Redis(port=one.client_port).pipeline(transaction=False)
            for _ in range(50):
                pipeline.eval("return redis.call('INCR', KEYS[1])", 1, "count")
            pipeline.execute()

        for _ in range(4):
            threading.Thread(target=count, daemon=True).start()
        for value in range(1, 201):
            self.assertEqual(soon(changes)[4], str(value))

    def test_each_change_is_told_once_though_nodes_die(self):
        cluster = self.nodes.cluster(3)
        ports = [node.client_port for node in cluster]
        count = 300
        heard = [[] for _ in ports]
        begun = threading.Barrier(len(ports) + 1)

        def watch(at):
            changes = follow(ports[at:] + ports[:at], "count")
            self.assertIsNone(next(changes))
            self.assertEqual(next(changes)[4], "0")
            begun.wait(nodes.PATIENCE)
            while heard[at][-1:] != [str(count)]:
                heard[at].append(next(changes)[4])

        watchers = [threading.Thread(target=watch, args=(at,), daemon=True)
                    for at in range(len(ports))]
        for watcher in watchers:
            watcher.start()
        client = redis.Redis(port=ports[2])
        doubtful = set()  # perhaps written twice

        def write(number):
            try:
                return client.set("count", number)
            except (redis.ConnectionError, redis.ResponseError):
                doubtful.add(str(number))
                return False

        nodes.wait_until(lambda: write(0) and begun.n_waiting == len(ports), "all watch")
        begun.wait(nodes.PATIENCE)
        for number in range(1, count + 1):
            if number == count // 2:
                cluster[0].kill()
            nodes.wait_until(lambda number=number: write(number), "it is written")
        for watcher in watchers:
            watcher.join(nodes.PATIENCE)
        for numbers in heard:
            once = [number for before, number in zip(["0"] + numbers, numbers)
                    if number != "0" and not (number == before and number in doubtful)]
            self.assertEqual(once, [str(number) for number in range(1, count + 1)])


if __name__ == "__main__":
    unittest.main()
