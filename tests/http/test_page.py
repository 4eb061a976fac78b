"""The page, in a headless Chromium: what it says when all is well, when a node dies, when one wants
to join, and when the node that serves it is gone. Pictures of all that are left in the build
directory, in `page`, to be looked at."""

import os
import pathlib
import sys
import unittest

import browser
import support
from support import nodes, port_of

import shards

PICTURES = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release"), "page")
ARROW_LEFT = "\ue012"
TAB = "\ue004"


class Page(unittest.TestCase):
    def setUp(self):
        PICTURES.mkdir(parents=True, exist_ok=True)
        self.nodes = self.enterContext(nodes.Nodes())
        self.browser = self.enterContext(browser.Browser())

    def save(self, name):
        self.browser.save(PICTURES / f"{name}.png")

    def test_a_long_command_fits_on_a_phone(self):
        (node,) = self.nodes.cluster(1, support.FLAGS)
        node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        node.ask("SET", "key", "value")
        page = self.browser
        page.open(f"http://127.0.0.1:{port_of(node)}/")
        page.wait_for("#commands", "get-master-addr-by-name")
        for width in (740, 560, 500, 320, 360):
            page.resize(width, 1500)
            self.assertEqual(page.run("return document.documentElement.scrollWidth"), width)
        self.save("phone-long-command")

    def test_shards(self):
        deployment = self.enterContext(shards.Deployment(1, support.FLAGS))
        page = self.browser
        page.open(f"http://127.0.0.1:{port_of(*deployment.add_shard('a'))}/")
        page.wait_for("#headline", "this shard has no slots yet")
        page.wait_for("#reasons code", "ram shard init")
        deployment.must("init", "a")
        (a,), (b,) = deployment["a"], deployment.add_shard("b", parent="a")
        page.open(f"http://127.0.0.1:{port_of(b)}/")
        page.wait_for("#headline", "Shard b has no slots yet")
        page.wait_for("#reasons", "copy of shard a")
        deployment.split("b")
        page.wait_for("#shards", "8192–16383")
        page.wait_for("#shards tr:first-child", "a1")
        page.wait_for("#shards tr:first-child", a.status()["version"])
        page.wait_for("#shards tr:first-child", "ok")
        self.save("shards")
        link = page.run("return document.querySelector('#shards a').href")
        self.assertEqual(link, f"http://127.0.0.1:{port_of(a)}/")

        # Neither a split nor a redirect is a failure.
        key = deployment.key_in("b")
        self.assertRaisesRegex(nodes.resp.CommandError, "MOVED", a.ask, "GET", key)
        self.assertRaisesRegex(nodes.resp.CommandError, "arguments", a.ask, "STRLEN")
        page.open(link)
        page.wait_for("#commands", "strlen")
        self.assertNotRegex(page.text("#commands"), r"(?m)^get\s")
        self.assertNotIn("b1", page.text("#events"))

        b.kill()
        page.wait_for("#headline", "Shard a serves, but shard b is silent")
        page.wait_for("#shards .bad", "silent")
        self.save("shard-silent")
        page.resize(360, 1500)
        self.assertEqual(page.run("return document.documentElement.scrollWidth"), 360)
        self.save("phone-shard-silent")
        page.resize(1200, 1400)
        b.start().wait_ok()
        page.wait_for("#shards .bad", "down: it serves no keys")
        page.open(f"http://127.0.0.1:{port_of(b)}/")
        page.wait_for("#cluster-title", "Shard b")
        page.wait_for("#shards", "a1")
        page.wait_for("#events", "b1 has caught up")
        self.save("shard-lost")
        self.assertEqual(page.complaints(), [])

    def check_the_titles_of_the_charts(self):
        page = self.browser
        gap = page.run("const [, title] = document.querySelectorAll('.scale');"
                       "return title.getBoundingClientRect().top"
                       " - document.querySelector('#calls').getBoundingClientRect().bottom")
        self.assertGreaterEqual(gap, 8)
        self.assertEqual(page.text("#failed-legend"), "failed")
        style = "return getComputedStyle(document.querySelector(arguments[0]), arguments[1])"
        self.assertEqual(page.run(f"{style}.backgroundColor", "#failed-legend", "::before"),
                         page.run(f"{style}.fill", "#calls .failed"))

    def test_tells_how_things_are(self):
        page = self.browser
        cluster = self.nodes.cluster(3, support.FLAGS)
        leader = nodes.leader_of(cluster)
        follower, last = (node for node in cluster if node is not leader)
        leader.ask("CONFIG", "SET", "slowlog-log-slower-than", "0")
        for i in range(300):
            leader.ask("SET", f"key:{i}", "value")
            leader.ask("GET", f"key:{i}")
        leader.ask("RAM.IN", "<u>colors", "SET", "sky", "blue")
        leader.ask("CONFIG", "SET", "slowlog-max-len", "5")
        leader.ask("GET", "<u>slow")
        leader.ask("CONFIG", "SET", "slowlog-log-slower-than", "-1")
        page.open(f"http://127.0.0.1:{port_of(leader)}/")
        page.wait_for("#headline", "The cluster is healthy")
        page.wait_for("#commands", "get")
        page.wait_for("#cluster-figures", "301")
        page.wait_for("#tables", "<u>colors")
        page.wait_for("#slow", "get <u>slow")
        nodes.wait_until(lambda: page.text("#resources").count(" %") == 3, "all show their CPU")
        nodes.wait_until(lambda: f"{nodes.leader_of(cluster).name} is the leader"
                         in page.text("#detail"), "the page names the leader")
        self.assertEqual(len(page.text("#time-axis").split()), 3)
        self.check_the_titles_of_the_charts()
        self.save("light")
        self.assertEqual(page.complaints(), [])

        # By keyboard alone: to the button, then to the chart, and back in time.
        for key in (TAB, TAB, ARROW_LEFT):
            page.press(key)
        self.assertEqual(page.run("return document.activeElement.id"), "chart")
        self.assertEqual(page.run("return document.activeElement.ariaValueNow"), "-1")

        # On a phone nothing is wider than the screen.
        page.resize(360, 1900)
        self.assertEqual(page.run("return document.documentElement.scrollWidth"), 360)
        self.save("phone")
        page.resize(1200, 1500)
        page.dark(True)

        # What others are called stays text.
        name = "<u>n4"
        last.kill()
        page.wait_for("#headline", f"Degraded: voter {last.name} is unreachable")
        page.wait_for("#detail", "If one more voter fails")
        page.wait_for("#reasons", "start it again")
        # A node that may vote would take over the dead one's vote, and end the degradation.
        self.nodes.add(name, *nodes.free_ports(2), [leader.peer], ["--non-voting"]).start()
        page.wait_for("#nodes", name)
        self.save("dark-one-dead")
        self.assertEqual(page.run("return document.querySelectorAll('u').length"), 0)

        # A follower's page is a link away, and shows the same health.
        links = page.run("return [...document.querySelectorAll('#nodes a')].map((a) => a.href)")
        self.assertCountEqual(links, [f"http://127.0.0.1:{port_of(node)}/"
                                      for node in (follower, last)])
        page.open(f"http://127.0.0.1:{port_of(follower)}/")
        page.wait_for("#headline", f"Degraded: voter {last.name} is unreachable")
        self.save("follower")
        follower.pause()
        page.wait_for("#headline", f"{follower.name} does not answer")
        page.wait_for("#life", "no answer since")
        self.save("gone")
        follower.resume()
        page.wait_for("#life", "live")

        for node in self.nodes.all:
            if node is not follower:
                node.kill()
        page.wait_for("#headline", "Down: no quorum; voters")
        page.wait_for("#reasons code", "ram dump --stale")
        page.wait_for("#reasons", "ram recover")
        self.save("no-quorum")


if __name__ == "__main__":
    if browser.missing():
        print(f"SKIPPED: {browser.missing()}")  # ctest looks for this word
        sys.exit(0)
    unittest.main()
