"""Three nodes, with the library in the first argument preloaded, free memory in every way that the
store has: a table directory of 1 MiB and a bit, large bucket arrays, and slabs."""

import signal
import sys

import nodes

TABLES = 40_000  # the directory of 1 MiB + 4 KiB is replaced at about 32,769
KEYS = 100_000
BATCH = 1_000


def main():
    nodes.ENVIRONMENT["LD_PRELOAD"] = sys.argv[1]
    with nodes.Nodes() as all_nodes:
        cluster = all_nodes.cluster(3)
        with cluster[0].connect() as client:
            for first in range(0, TABLES, BATCH):
                client.call_all([("RAM.IN", f"table{number}", "SET", "key", number)
                                 for number in range(first, first + BATCH)])
            for first in range(0, KEYS, BATCH):
                client.call("MSET", *(word for number in range(first, first + BATCH)
                                      for word in (f"key{number}", "v" * 200)))
            # The tables stay, so their slabs are next to those that are given back.
            client.call("FLUSHDB")
        for node in cluster:
            with node.connect() as client:
                for number in range(0, TABLES, 97):
                    client.call("SELECT", f"table{number}")
                    assert client.call("GET", "key") == b"%d" % number
        cluster[0].ask("FLUSHALL")
        for node in cluster:
            assert "page_size: simulating" in node.log(), "the library had no effect"
        # A node that stops frees all that is left.
        for node in cluster:
            assert node.kill(signal.SIGTERM) == 0, f"{node.name} did not stop cleanly"
    print(f"{TABLES} tables and {KEYS} keys were written and dropped")


if __name__ == "__main__":
    main()
