"""The data view: what /data.json shows to whom, and the page in a headless Chromium. Screenshots
are left in the build directory, in `page`."""

import http.client
import json
import os
import pathlib
import unittest
import urllib.parse

import browser
import support
from support import get, nodes, port_of

PICTURES = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release"), "page")
MARKUP = b"<img src=x onerror=alert(1)><u>&amp;"
ODD_KEY = b"odd \x00\xff+%41&=#?\xc3\xa9\xe2\x80\xae"
FILL_A_TABLE = """redis.call('SELECT', '<u>many')
for i = 0, 999 do redis.call('SET', string.format('k:%03d', i), 'v') end"""
LONG = bytes(range(256)) * 150


def decoded(text):
    return urllib.parse.unquote_to_bytes(text)


class WithData(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(nodes.Nodes())
        (cls.node,) = cls.nodes.cluster(1, support.FLAGS)
        cls.port = port_of(cls.node)
        for command in (("SET", "greeting", "grüß dich", "EX", "7200"), ("SET", ODD_KEY, LONG),
                        ("SET", MARKUP, MARKUP), ("SET", "secret:plan", "hidden"),
                        ("HSET", "user:1", "name", "Ada", MARKUP, "x" * 20000),
                        ("SADD", "tags", "red", "green"),
                        ("ZADD", "scores", "1.5", "a", "inf", "b"),
                        ("RPUSH", "jobs", *(f"job {i}" for i in range(250))),
                        ("XADD", "events", "1-1", "what", "start", "who", "Ada"),
                        ("XGROUP", "CREATE", "events", "readers", "0"),
                        ("EVAL", FILL_A_TABLE, "0")):
            cls.node.ask(*command)


class Json(WithData):
    def get(self, login=None, **query):
        status, _, body = get(self.port, "/data.json?" + urllib.parse.urlencode(query), login=login)
        return status, json.loads(body) if status == 200 else body

    def keys(self, **query):
        found, cursor = set(), "0"
        while cursor:
            page = self.get(cursor=cursor, **query)[1]
            self.assertLess(len(page["keys"]), 300)
            found |= {decoded(key["key"]) for key in page["keys"]}
            cursor = decoded(page.get("cursor", ""))
        return found

    def rows(self, key, **query):
        page = self.get(table="0", key=key, **query)[1]
        return [[decoded(cell["text"]) for cell in row] for row in page["rows"]]

    def test_lists_tables_and_keys_by_prefix(self):
        self.assertEqual([(decoded(table["name"]), table["keys"], table["expires"])
                          for table in self.get()[1]["tables"]],
                         [(b"0", 9, 1), (b"<u>many", 1000, 0)])  # by memory
        self.assertEqual(len(self.keys(table="<u>many")), 1000)
        self.assertEqual(self.keys(table="<u>many", prefix="k:12"),
                         {b"k:12%d" % i for i in range(10)})
        self.assertEqual(self.keys(table="0", prefix=ODD_KEY[:6]), {ODD_KEY})
        self.assertEqual(self.keys(table="0", prefix="*"), set())

    def test_lists_an_ordered_table_by_range(self):
        keys = [b"k\xff&%03d" % i for i in range(250)]
        self.node.ask("RAM.CREATE", "sorted", "ORDERED")
        self.addCleanup(self.node.ask, "RAM.DROP", "sorted")
        self.assertEqual([table for table in self.get()[1]["tables"] if "ordered" in table],
                         [{"name": "sorted", "keys": 0, "expires": 0, "bytes": 0, "ordered": 1}])
        with self.node.connect() as client:
            client.call("SELECT", "sorted")
            client.call("MSET", *(word for key in (b"a", *keys, b"z") for word in (key, "v")))
        first = self.get(table="sorted", prefix="k")[1]["keys"]
        self.assertEqual([decoded(key["key"]) for key in first], keys[:100])
        self.assertEqual(self.keys(table="sorted", prefix="k"), set(keys))

    def test_shows_every_type(self):
        greeting = self.get(table="0", key="greeting")[1]
        self.assertEqual((greeting["type"], decoded(greeting["text"]).decode()),
                         ("string", "grüß dich"))
        self.assertTrue(0 < greeting["ttl_ms"] <= 7_200_000)
        self.assertCountEqual(self.rows("user:1"), [[b"name", b"Ada"], [MARKUP, b"x" * 512]])
        self.assertCountEqual(self.rows("tags"), [[b"red"], [b"green"]])
        self.assertEqual(self.rows("scores"), [[b"1.5", b"a"], [b"inf", b"b"]])
        self.assertEqual(self.rows("events"), [[b"1-1", b"what: start\nwho: Ada"]])

    def test_large_values_come_in_pages(self):
        pages = [self.get(table="0", key=ODD_KEY, **{"from": at})[1] for at in (0, 16384, 32768)]
        self.assertEqual(b"".join(decoded(page["text"]) for page in pages), LONG)
        self.assertEqual(self.rows("jobs", **{"from": 200}),
                         [[b"%d" % i, b"job %d" % i] for i in range(200, 250)])
        for key in ("jobs", "events", "greeting"):
            self.assertEqual(self.get(table="0", key=key, **{"from": 2**64 - 1})[1]["count"], 0)
        rank = self.rows("user:1").index([MARKUP, b"x" * 512])
        self.assertEqual(self.get(table="0", key="user:1", element=rank)[1]["total"], 20000)

    def test_bad_requests_are_refused(self):
        for status, query in ((404, {"key": "absent"}), (404, {"key": "jobs", "element": 250}),
                              (404, {"key": "greeting", "element": 0}), (400, {"cursor": "-1"}),
                              (400, {"key": "jobs", "from": "1x"})):
            self.assertEqual(self.get(table="0", **query)[0], status, query)
        for length in range(250, 260):  # the names of system tables are just too long for clients
            status, body = self.get(table=b"users".ljust(length, b"\0"))
            self.assertTrue(status == 400 or body["keys"] == [], length)

    def test_obeys_the_acl(self):
        self.node.ask("ACL", "SETUSER", "ann", "on", ">pw", "+info", "+scan", "+get", "+lrange",
                      "~greeting", "~jobs", "~tags", "%W~secret:*")
        self.node.ask("ACL", "SETUSER", "bob", "on", ">pw", "+info", "~*")
        self.assertEqual(self.keys(login="ann:pw", table="0"), {b"greeting", b"jobs"})
        self.assertNotIn("ttl_ms", self.get("ann:pw", table="0", key="greeting")[1])
        for key in ("secret:plan", "secret:absent", "tags"):
            self.assertEqual(self.get("ann:pw", table="0", key=key),
                             (403, "this user may not read this key\n"))
        self.assertEqual(self.get("bob:pw", table="0")[0], 403)
        self.assertEqual(self.get("bob:pw", table="0", key="greeting")[0], 403)
        self.node.ask("ACL", "DELUSER", "ann")
        self.assertEqual(self.get("ann:pw", table="0", key="greeting")[0], 401)

    def test_every_answer_warns_without_a_quorum(self):
        with nodes.Nodes() as others:
            survivor, other = others.cluster(2, support.FLAGS)
            survivor.ask("SET", "k", "v")
            other.kill()
            nodes.wait_until(lambda: not survivor.is_ok(), "the quorum is lost")
            port = port_of(survivor)
            for query in ("table=0&key=k", "table=0", ""):
                nodes.wait_until(lambda query=query: '"warning":"stale"' in
                                 get(port, "/data.json?" + query)[2], "it warns")
            self.assertIn("out of date", get(port, "/data.json?table=0&key=absent")[2])

    def test_a_proxy_on_this_machine_needs_the_option(self):
        def status(port, headers):
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=nodes.PATIENCE)
            self.addCleanup(connection.close)
            connection.request("GET", "/data.json?table=0", headers=headers)
            return connection.getresponse().status

        with nodes.Nodes() as others:
            (other,) = others.cluster(1, (*support.FLAGS, "--http-data"))
            for headers in ({"Host": "192.0.2.1"}, {"X-Forwarded-For": "192.0.2.1"},
                            {"Forwarded": "for=192.0.2.1"}):
                self.assertEqual(status(self.port, headers), 403)
                self.assertEqual(status(port_of(other), headers), 200)


@unittest.skipIf(browser.missing(), "needs Chromium")
class Page(WithData):
    def click(self, text):
        self.page.run("[...document.querySelectorAll('a, button')]"
                      ".find((each) => each.textContent.startsWith(arguments[0])).click()", text)

    def look(self, text, picture):
        self.page.wait_for("#content", text)
        self.assertEqual(self.page.run("return document.querySelectorAll('img, u').length"), 0)
        self.page.save(PICTURES / f"data-{picture}.png")

    def test_leads_from_tables_to_values(self):
        PICTURES.mkdir(parents=True, exist_ok=True)
        page = self.page = self.enterContext(browser.Browser(height=700))
        page.open(f"http://127.0.0.1:{self.port}/")
        self.node.ask("RAM.CREATE", "sorted", "ORDERED")
        self.node.ask("RAM.IN", "sorted", "SET", "key", "value")
        self.click("Browse the data")
        self.look("<u>many", "tables")
        self.assertEqual(page.run("return [...document.querySelectorAll('td:first-child')]"
                                  ".map((cell) => cell.innerText)"),
                         ["0", "<u>many", "sorted (ordered)"])
        self.click("<u>many")
        page.wait_for("#summary", "so far")
        page.run("prefix.value = 'k:12'; prefix.form.requestSubmit()")
        page.wait_for("#summary", "10 keys.")

        for key, text, picture in (("user:1", "Ada", "hash"), ("events", "who: Ada", "stream"),
                                   ("<img", MARKUP.decode(), "markup"),
                                   ("odd \\x00\\xff+%41&=#?é\\xe2\\x80\\xae", "Bytes 1", "bytes"),
                                   ("jobs", "job 99", "list")):
            page.run("location.hash = 'table=0'")
            self.look("9 keys.", "keys")
            self.click(key)
            self.look(text, picture)
        self.click("Last")
        page.wait_for("#content", "Elements 201 to 250 of 250")
        self.assertEqual(page.complaints(), [])

        page.run("location.hash = 'table=0'")
        page.resize(360, 800)
        page.dark(True)
        self.look("9 keys.", "phone")
        self.assertEqual(page.run("return document.documentElement.scrollWidth"), 360)
        page.run("location.hash = 'table=0&key=absent'")
        page.wait_for("#notice", "There is no such key.")


if __name__ == "__main__":
    unittest.main(verbosity=2)
