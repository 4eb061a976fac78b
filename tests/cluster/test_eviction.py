"""LRU and LFU eviction, and changing the policy at run time."""

import unittest

import nodes
import resp

FLAGS = ("--max-memory", "2MiB")
VALUE = "v" * 2_000  # about 1,000 fit


def keys(prefix, count):
    return [f"{prefix}:{number}" for number in range(count)]


def write(client, names, *options):
    client.call_all([("SET", name, VALUE, *options) for name in names])


def read(client, names):
    client.call_all([("STRLEN", name) for name in names])


class OneNode(unittest.TestCase):
    def start(self, policy, *flags):
        started = self.enterContext(nodes.Nodes())
        node, = started.cluster(1, (*FLAGS, "--when-full", policy, *flags))
        return self.enterContext(node.connect())

    def test_keys_that_are_read_stay(self):
        for policy in "allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu":
            with self.subTest(policy):
                client = self.start(policy)
                self.assertIn(f"maxmemory_policy:{policy}".encode(), client.call("INFO", "memory"))
                client.call("RAM.OWN", "owned", VALUE)
                hot, cold, lasting = keys("hot", 50), keys("cold", 50), keys("lasting", 50)
                write(client, lasting)
                write(client, hot + cold, "EX", 10_000)
                for turn in range(20):
                    write(client, keys(turn, 100), "EX", 10_000)
                    read(client, hot)
                    client.call("EXISTS", *cold)
                self.assertGreater(client.call("EXISTS", *hot), 45)
                self.assertLess(client.call("EXISTS", *cold), 10)
                self.assertEqual(client.call("EXISTS", *lasting) == 50, "volatile" in policy)
                self.assertEqual(client.call("EXISTS", "owned"), 1)

    def test_lfu_outlasts_a_scan_and_lru_does_not(self):
        for policy in "allkeys-lru", "allkeys-lfu":
            client = self.start(policy)
            popular = keys("popular", 50)
            write(client, popular)
            read(client, popular * 7)
            for turn in range(20):
                write(client, keys(turn, 100))
            self.assertEqual(client.call("EXISTS", *popular) > 25, policy == "allkeys-lfu")

    def test_lru_follows_writes_of_many_keys(self):
        client = self.start("allkeys-lru")
        hot = keys("hot", 50)
        write(client, hot)
        for turn in range(10):
            client.call("MSET", *(word for key in keys(turn, 200) for word in (key, VALUE)))
            client.call("SET", "between", turn)
            read(client, hot)
        self.assertGreater(client.call("EXISTS", *hot), 45)

    def test_a_full_node_takes_a_policy_that_makes_room(self):
        client = self.start("volatile-lru")
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*only keys with a TTL"):
            for key in range(30):
                client.call("SET", key, "v" * 100_000)
        client.call("CONFIG", "SET", "maxmemory-policy", "ALLKEYS-LFU")
        self.assertEqual(client.call("OBJECT", "FREQ", 0), 0)
        client.call("SET", "more", "v" * 200_000)
        client.call("CONFIG", "SET", "when-full", "refuse")
        self.assertEqual(client.map("CONFIG", "GET", "maxmemory-policy", "when-full"),
                         {"maxmemory-policy": "noeviction", "when-full": "refuse"})
        with self.assertRaisesRegex(resp.NotApplied, "^OOM .*Eviction is off"):
            client.call("SET", "yet more", "v" * 400_000)
        with self.assertRaisesRegex(resp.CommandError, "LFU maxmemory policy is not selected"):
            client.call("OBJECT", "FREQ", "more")
        for wrong, why in ("allkeys-random", "allkeys-lru"), ("", "one of the following"):
            with self.assertRaisesRegex(resp.CommandError, why):
                client.call("CONFIG", "SET", "maxmemory-policy", wrong)

    def test_what_counts_as_a_use(self):
        client = self.start("allkeys-lfu")
        client.call("SET", "first", 1)
        reads = ("GET #", "MGET # absent", "MULTI;GET #;EXEC", "MULTI;SET other 1;GET #;EXEC",
                 "EVAL return(redis.call('GET',KEYS[1])) 1 #")
        always = ("TOUCH #", "MULTI;SET other 1;TOUCH #;EXEC", "INCR #")
        never = ("EXISTS #", "TYPE #", "TTL #", "OBJECT ENCODING #", "MEMORY USAGE #", "SCAN 0",
                 "WATCH #;UNWATCH", "MULTI;SET other 1;TYPE #;EXEC",
                 "SELECT 1;SET # 1;GET #;SELECT 0")
        for no_touch in "OFF", "ON":
            client.call("CLIENT", "NO-TOUCH", no_touch)
            for number, lines in enumerate(reads + always + never):
                key = f"{no_touch}{number}"
                client.call("SET", key, 1)
                before = client.call("OBJECT", "FREQ", key)
                # Five uses still show if the counter is halved meanwhile.
                client.call_all([line.split() for line in lines.replace("#", key).split(";")] * 5)
                self.assertEqual(client.call("OBJECT", "FREQ", key) > before,
                                 lines in always or (lines in reads and no_touch == "OFF"),
                                 (lines, no_touch))
        self.assertIsNone(client.call("OBJECT", "FREQ", "absent"))


class ThreeNodes(unittest.TestCase):
    def test_the_policy_and_the_reads_reach_all_nodes(self):
        first, second, third = self.enterContext(nodes.Nodes()).cluster(3, FLAGS)
        first.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
        for node in first, second, third:
            node.ask("SET", "large", "v" * 1_200_000)
            node.ask("SET", "key", 1)
            self.assertEqual(node.ask("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lfu")

        def is_known_to_all():
            second.ask("MGET", *["key"] * 20)
            return all(node.ask("OBJECT", "FREQ", "key") >= 8 for node in (first, third))
        nodes.wait_until(is_known_to_all, "the other nodes count the reads")
        nodes.wait_equal_digests([first, second, third])


if __name__ == "__main__":
    unittest.main()
