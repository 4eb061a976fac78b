"""The arguments that Lua numbers become, compared with Redis 8 and Valkey 9."""

import math
import os
import random
import re
import struct
import unittest

import newer_servers
import support
from support import Raw, nodes

# Each argument has the 8 bytes of a number, so no parser has a part in it.
ECHO_ALL = """
local echoes = {}
for i, bytes in ipairs(ARGV) do echoes[i] = redis.call('ECHO', (struct.unpack('<d', bytes))) end
return table.concat(echoes, ' ')"""
EDGES = (0.0, 0.1, 1e17, 2.0**53 + 2, 2.0**62, 2.0**62 + 1024, 2.0**63, 5e18, 5e-324,
         1.7976931348623157e308, 12345.678901, 12345.6789012, math.inf, math.nan)


def numbers(seed):
    draw = random.Random(seed)
    found = list(EDGES)
    # Where the notation changes depends on the number of digits, and on the exponent.
    for digits in range(1, 18):
        for exponent in range(-26, 27):
            found.append(float(f"{draw.randrange(10 ** (digits - 1), 10 ** digits)}e{exponent}"))
    for _ in range(1000):
        found.append(float(draw.getrandbits(draw.randint(1, 64))))
        found.append(draw.randrange(10 ** 6) / 10 ** draw.randint(1, 9))
        found.append(struct.unpack("<d", draw.randbytes(8))[0])
    return found + [-number for number in found]


def echoes(port, sent):
    with Raw(port) as raw:
        reply = raw.ask("EVAL", ECHO_ALL, 0, *(struct.pack("<d", number) for number in sent))
    return reply.decode().split()[1:]


def digits_of(text):
    return re.sub(r"e.*|\D", "", text).strip("0")


class ScriptNumbers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node, = cls.enterClassContext(nodes.Nodes()).cluster(1)

    def compare_with(self, name):
        server = support.RedisServer(self.enterContext(support.scratch()),
                                     newer_servers.required(name))
        self.addCleanup(server.stop)
        sent = numbers(int(os.environ.get("RAM_SEED", "1")))
        other_digits = 0
        for number, ours, theirs in zip(sent, echoes(self.node.client_port, sent),
                                        echoes(server.port, sent), strict=True):
            if ours == theirs:
                continue
            # Unlike Python, they sometimes miss the shortest or the nearest digits.
            shown = f"{number!r}: {ours} instead of {theirs}"
            self.assertFalse(abs(number) <= 2 ** 62 and number.is_integer(), shown)
            self.assertNotEqual(digits_of(theirs), digits_of(repr(number)), shown)
            self.assertEqual(digits_of(ours), digits_of(repr(number)), shown)
            self.assertEqual(float(ours), number, shown)
            other_digits += 1
        self.assertLess(other_digits, len(sent) / 100)

    def test_redis(self):
        self.compare_with("redis8")

    def test_valkey(self):
        self.compare_with("valkey9")

    def test_whole_numbers_are_integers(self):
        negate = "return redis.call('HINCRBY', 'h', 'n', -tonumber(ARGV[1]))"
        self.assertEqual(self.node.ask("EVAL", negate, 0, 0), 0)
        self.assertEqual(self.node.ask("EVAL", negate, 0, "1e17"), -10 ** 17)


if __name__ == "__main__":
    unittest.main(verbosity=2)
