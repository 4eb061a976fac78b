"""The scripts of bench/ measure: with so little of everything here that it takes seconds."""

import contextlib
import importlib.machinery
import importlib.util
import pathlib
import sys
import tempfile
import types
import unittest
import xml.dom.minidom

import nodes
import resp

BENCH = pathlib.Path(__file__).resolve().parents[2] / "bench"
sys.path.insert(0, str(BENCH))
import compare_tables  # noqa: E402
import peers  # noqa: E402
import servers  # noqa: E402
import workloads  # noqa: E402
from runs import Runs  # noqa: E402
from system import WRITE, Load  # noqa: E402


def script(name):
    loader = importlib.machinery.SourceFileLoader(name, str(BENCH / name))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(name, loader))
    sys.modules[name] = module
    loader.exec_module(module)
    return module


class Measures(unittest.TestCase):
    def test_compare_runs_its_rows_and_leaves_the_collections_as_large_as_they_were(self):
        compare = script("compare")
        compare.WARM_UP_SECONDS = 0.01
        rows = [row for row in workloads.ROWS if row.load.pipeline == 1]
        with nodes.Nodes() as all_nodes:
            ram, = peers.start(["ram"], [nodes.BINARY], all_nodes)
            compare.fill([ram], rows, 100)
            runs = compare.measure([ram], rows, rounds=1, seconds=0.01, records=100)
            with resp.Client(ram.ports[0]) as client:
                client.call("LPOP", "bench:0000000007:list")
            with self.assertRaises(SystemExit):
                workloads.check(ram.ports[0], "list", 100)
        for row in rows:
            self.assertGreater(runs.median(row.figure, row.load.title, ram.title), 0)

    def test_compare_names_the_best_peer_and_leaves_the_warm_up_out(self):
        row, = workloads.select(["get16"])
        runs = Runs("workload", "system")
        systems = []
        for title, figures in {"ram": (9, 1, 2, 3), "a": (1, 5, 5, 1), "b": (9, 4, 4, 4)}.items():
            systems.append(types.SimpleNamespace(title=title))
            for number, cpu_us in enumerate(figures):
                runs.add(number, (row.load.title, title), cpu_us=cpu_us, kernel_share=0.6)
        table = compare_tables.against_best_peer(runs, [row], systems[0], systems[1:])
        self.assertEqual(table.splitlines()[2],
                         "| GET, pipeline 16 | 2 | b | 0.50 (0.25–0.75) | 0.5, met |")
        table = compare_tables.against_best_peer(runs, [row], systems[0], systems[2:], systems[1])
        self.assertTrue(table.endswith("| 0.5, met | 1.25 | 0.30 |\n"), table)

    def test_distance_delays_writes_by_their_round_trips_and_draws_every_figure(self):
        distance = script("distance")
        distance.KEYS[:] = distance.KEYS[:10]
        distance.ROUND_TRIPS_MS = (10,)
        runs = Runs("round_trip_ms", "operation", "system", "site")
        with contextlib.ExitStack() as stack:
            ram = distance.start_ram(stack, 0.010)
            distance.measure(runs, 10, [ram], rounds=1, seconds=0.1)
        for site, round_trips in zip(distance.SITES, (1, 2, 2)):
            self.assertGreater(runs.median("p50_ms", "10", "write", ram.title, site),
                               10 * round_trips)
        self.assertEqual(len(distance.table(runs, [ram.title]).splitlines()), 2 + 3)
        for site in distance.SITES:  # only Redis has this operation
            runs.add(1, ("10", distance.WAITING_WRITE, ram.title, site), p50_ms=1)
        drawn = xml.dom.minidom.parseString(distance.chart(runs, [ram.title] * 3))
        # The page, the legend, and two bars in each row.
        self.assertEqual(len(drawn.getElementsByTagName("rect")), 1 + 2 + 2 * 10)

    def test_io_threads_has_a_row_for_each_load(self):
        io_threads = script("io_threads")
        io_threads.COSTLY_RECORDS = 2
        runs = io_threads.measure(rounds=1, seconds=0.01, records=100)
        self.assertRegex(io_threads.row(runs, io_threads.COSTLY[0])[4], "^1.5, (met|missed)$")
        self.assertEqual(io_threads.row(runs, io_threads.CHEAP[0])[4], "")

    def test_estimate_charges_reads_to_the_io_threads(self):
        estimate = script("estimate")
        with nodes.Nodes() as all_nodes:
            cluster = estimate.start(3, all_nodes, 100)
            reads = estimate.measure_run(cluster, estimate.LOADS[0], 0.2, 100)
            writes = estimate.measure_run(cluster, estimate.LOADS[2], 0.2, 100)
        self.assertGreater(reads["io_us"], reads["leader_us"] + 2 * reads["follower_us"])
        # A value of 100 bytes goes to the client, or to two followers.
        self.assertGreater(reads["leader_bytes"], 100)
        self.assertGreater(writes["leader_bytes"], 200)

    def test_estimate_multiplies_reads_and_bounds_writes_by_the_busiest_thread(self):
        estimate = script("estimate")
        runs = Runs("workload", "nodes")
        for load in estimate.LOADS:
            runs.add(1, (load.title, "9"), io_us=7, leader_us=2, follower_us=1, leader_bytes=1000)
        rows = estimate.estimates(runs, [9]).splitlines()
        self.assertEqual(rows[2], "| GET, pipeline 1 | 18,000,000 (16) |")
        self.assertEqual(rows[4], "| SET, pipeline 1 | 500,000 (4) |")

    def test_growth_has_a_figure_for_each_column(self):
        growth = script("growth")
        figures = growth.measure(growth.Point(nodes=1, keys=100), rounds=1, seconds=1)
        self.assertEqual(len(figures), len(growth.COLUMNS))
        self.assertTrue(all(figure > 0 for figure in figures), figures)

    def test_ways_counts_what_a_request_takes(self):
        ways = script("ways")
        with nodes.Nodes() as all_nodes:
            ram, = peers.start(["ram"], [nodes.BINARY], all_nodes)
            spent = dict(zip(ways.SPENT, ways.spent_on_each(ram, Load("", WRITE, 1), 1, 100)))
        # From the client, and between nodes at least there and back.
        self.assertGreater(spent["reads"], 3)
        self.assertGreater(spent["wake-ups"], 0)
        profile = "cfn=malloc\ncalls=3 0\ncfn=free\ncalls=9 0\ncfn=malloc\ncalls=4 0\n"
        self.assertEqual(ways.calls_in(profile), {"allocations": 7, "copies": 0, "hashes": 0})
        self.assertGreater(spent["TCP segments"], 3)
        self.assertEqual(ways.misses_in("events: Ir D1mr DLmr DLmw\ntotals: 900 80 7 2\n"), 9)

    def test_hollow_nodes_write_to_sockets_as_often_as_a_write_needs(self):
        def counter(name):
            texts = (pathlib.Path(f"/proc/{each.pid}/io").read_text() for each in hollow.processes)
            return sum(int(text.partition(name)[2].split()[0]) for text in texts)

        with nodes.Nodes() as all_nodes:
            hollow, = peers.start(["hollow"], [], all_nodes)
            self.addCleanup(hollow.stop)
            for at_leader, peer_messages in ((False, 7), (True, 4)):
                before = {name: counter(name) for name in ("syscw:", "wchar:")}
                port = hollow.ports[-1 if at_leader else 0]
                servers.ask([port], "set", "--no-fill", "--connections", "1", "--requests", "500")
                calls, size = ((counter(name) - was) / 500 for name, was in before.items())
                # The reply has 5 bytes, a peer message 12, and waking the other thread takes 8.
                wake_ups = (size - 5 - 12 * peer_messages) / 8
                self.assertAlmostEqual(calls, 1 + peer_messages + wake_ups, places=1)
                self.assertLess(wake_ups, 2.05)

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
