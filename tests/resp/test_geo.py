"""What generated/families/geo.py does not reach: large searches, odd scores and ACLs."""

import random
import unittest

import differences
import support
from support import nodes

EVERYWHERE = "FROMLONLAT 10 50 BYRADIUS 900 km"


class Geo(unittest.TestCase):
    peer = differences.VALKEY_9

    @classmethod
    def setUpClass(cls):
        cls.valkey = differences.start_peer(cls)
        (cls.node,) = cls.enterClassContext(nodes.Nodes()).cluster(1)

    def setUp(self):
        self.ours = self.enterContext(support.Raw(self.node.client_port))
        self.theirs = self.enterContext(support.Raw(self.valkey.port))
        self.same("FLUSHALL")

    def same(self, line, *more):
        ours, theirs = (raw.ask(*line.split(), *more) for raw in (self.ours, self.theirs))
        self.assertTrue(ours == theirs, f"{line}: {ours[:200]} != {theirs[:200]}")
        self.assertNotEqual(ours[:1], b"-", ours[:200])
        return ours

    def test_searches_of_several_slices(self):
        chance = random.Random(1)
        self.same("GEOADD g", *(word for i in range(9_000)
                                for word in (chance.uniform(8, 12), chance.uniform(48, 52), i)))
        for options in ("", "ASC WITHDIST", "DESC COUNT 3", "COUNT 5000 ANY ASC"):
            self.same(f"GEOSEARCH g {EVERYWHERE} {options}")
        self.same("GEORADIUS g 10 50 900 km DESC")
        self.same("EVAL", "return redis.call('GEOSEARCH', 'g', unpack(ARGV))", 0,
                  *EVERYWHERE.split())
        self.assertEqual(self.same(f"GEOSEARCHSTORE g g {EVERYWHERE} COUNT 8000"), b":8000\r\n")
        for line in ("ZRANGE g 0 -1 WITHSCORES", "MULTI", "GEOADD g 10 50 new",
                     f"GEOSEARCH g {EVERYWHERE} ASC", "DEL g", "EXEC"):
            self.same(line)

    def test_corners_and_scores_of_zadd(self):
        self.same("GEOADD g 180 85.05112878 a -180 -85.05112878 b 1 1 c 1 1 d 1 1 e")
        self.same("ZADD g 1.5 f 1e18 g")
        for line in ("GEOPOS g a b f g", "GEOHASH g a b f g", "GEODIST g a b", "GEOPOS g",
                     "GEORADIUSBYMEMBER g c 0 m", "GEORADIUSBYMEMBER g a inf m WITHHASH",
                     "GEOSEARCH g FROMMEMBER b BYBOX inf inf m", "ZSCAN g 0 NOSCORES MATCH a"):
            self.same(line)
        self.node.ask("ZADD", "g", "-inf", "x", "inf", "y", -1, "z")
        for longitude, latitude in self.node.ask("GEOPOS", "g", "x", "y", "z"):
            self.same("GEOADD valid", longitude, latitude, "m")

    def test_every_destination_needs_its_acl_right(self):
        self.same("GEOADD g 1 1 a")
        self.node.ask(*"ACL SETUSER u on nopass +@geo %R~g %W~mine %W~STORE*".split())
        self.ours.ask("AUTH", "u", "")
        for options, reply in (("STORE mine", b":1"), ("STORE other", b"-NOPERM"),
                               ("STORE mine STOREDIST other", b"-NOPERM"),
                               ("STORE mine STORE other", b"-ERR"),
                               ("STORE STOREDIST STOREDIST other", b"-ERR")):
            self.assertRegex(self.ours.ask(*f"GEORADIUS g 1 1 1 km {options}".split()), reply)
        self.assertEqual(self.node.ask("EXISTS", "other"), 0)

    def test_polygons_are_refused_with_a_reason(self):
        self.assertIn(b"use BYBOX", self.ours.ask(*"GEOSEARCH g BYPOLYGON 3 0 0 1 1 0 1".split()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
