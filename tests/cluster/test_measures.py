"""The scripts of bench/ measure: with so little of everything here that it takes seconds."""

import importlib.machinery
import importlib.util
import pathlib
import sys
import tempfile
import unittest
import xml.dom.minidom

import nodes

BENCH = pathlib.Path(__file__).resolve().parents[2] / "bench"
sys.path.insert(0, str(BENCH))
import peers  # noqa: E402
import servers  # noqa: E402
from system import READ, WRITE, Load  # noqa: E402


def script(name):
    loader = importlib.machinery.SourceFileLoader(name, str(BENCH / name))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(name, loader))
    sys.modules[name] = module
    loader.exec_module(module)
    return module


class Measures(unittest.TestCase):
    def test_compare_has_a_row_for_each_load_and_draws_it(self):
        compare = script("compare")
        compare.LOADS = [Load("GET", READ), Load("SET", WRITE, pipeline=16)]
        compare.ASKED_FOR = 100
        with nodes.Nodes() as all_nodes:
            ram, = peers.start(["ram"], [nodes.BINARY], all_nodes, BENCH)
            figures = compare.measure([ram], rounds=1, seconds=1)
        table = compare.table([ram.title], figures, {ram.title: 12.3}).splitlines()
        self.assertRegex(ram.title, r"^ram \d+\.\d+\.\d+$")
        self.assertRegex(table[2], r"^\| GET \| [\d,]+ · [\d.]+ µs \|$")
        self.assertRegex(table[3], r"^\| SET \| [\d,]+ · [\d.]+ µs \|$")
        drawn = xml.dom.minidom.parseString(compare.drawing([ram.title], figures))
        self.assertEqual(len(drawn.getElementsByTagName("rect")), 3)  # the page, too

    def test_growth_has_a_figure_for_each_column(self):
        growth = script("growth")
        figures = growth.measure(growth.Point(nodes=1, keys=100), rounds=1, seconds=1)
        self.assertEqual(len(figures), len(growth.COLUMNS))
        self.assertTrue(all(figure > 0 for figure in figures), figures)

    def test_ways_counts_what_a_request_takes(self):
        ways = script("ways")
        with nodes.Nodes() as all_nodes:
            ram, = peers.start(["ram"], [nodes.BINARY], all_nodes, BENCH)
            spent = dict(zip(ways.SPENT, ways.spent_on_each(ram, Load("", WRITE, 1), 1, 100)))
        # To the client, and between nodes at least there and back.
        self.assertGreater(spent["writes"], 3)
        self.assertGreater(spent["wake-ups"], 0)
        profile = "cfn=malloc\ncalls=3 0\ncfn=free\ncalls=9 0\ncfn=malloc\ncalls=4 0\n"
        self.assertEqual(ways.calls_in(profile), {"allocations": 7, "copies": 0, "hashes": 0})
        self.assertGreater(spent["TCP segments"], 3)
        self.assertEqual(ways.misses_in("events: Ir D1mr DLmr DLmw\ntotals: 900 80 7 2\n"), 9)

    def test_hollow_nodes_write_to_sockets_as_often_as_a_write_needs(self):
        ways = script("ways")
        with nodes.Nodes() as all_nodes:
            hollow, = peers.start(["hollow"], [], all_nodes, BENCH)
            self.addCleanup(hollow.stop)
            for at_leader, needed in ((False, 8), (True, 7)):
                before = ways.spent_by_all(hollow)
                port = hollow.ports[-1 if at_leader else 0]
                servers.ask([port], "set", "--no-fill", "--connections", "1", "--requests", "500")
                at = ways.SPENT.index("writes")
                writes = (ways.spent_by_all(hollow)[at] - before[at]) / 500
                self.assertAlmostEqual(writes, needed, places=1)

    def test_tables_go_to_their_place_in_a_page(self):
        with tempfile.TemporaryDirectory() as directory:
            page = pathlib.Path(directory) / "page.md"
            page.write_text("before\n<!-- a -->\nold\n<!-- end of a -->\nafter\n")
            servers.write_between(page, "a", "new\n")
            self.assertEqual(page.read_text(),
                             "before\n<!-- a -->\n\nnew\n\n<!-- end of a -->\nafter\n")
            with self.assertRaises(SystemExit):
                servers.write_between(page, "b", "new\n")

    def test_figures_have_three_digits(self):
        shown = [servers.rounded(each) for each in (0.12345, 7.126, 99.96, 123.4, 124_567)]
        self.assertEqual(shown, ["0.123", "7.13", "100", "123", "125,000"])


if __name__ == "__main__":
    unittest.main()
