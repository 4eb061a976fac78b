"""RAM_BINARY is a portable build, and the argument an ordinary one. A cluster has leases only if
the ordinary node bootstraps it, and the portable node never holds one."""

import sys

import nodes
from three_nodes import expect


def check(first_program, second_program, reason_of_first):
    with nodes.Nodes() as all_nodes:
        first, = all_nodes.cluster(1, program=first_program)
        second = all_nodes.add("n2", *nodes.free_ports(2), join=[first.peer])
        second.become(second_program)
        second.start().wait_ok()
        for writer, reader in ((first, second), (second, first)):
            expect(writer, ("SET", "writer", writer.name), b"OK")
            expect(reader, ("GET", "writer"), writer.name.encode())
        for node, reason in ((first, reason_of_first), (second, "off")):
            nodes.wait_until(lambda: node.status().get("lease_reason") == reason,
                             f"{node.name} has the lease_reason {reason!r}")
        assert "ignoring --leases" not in second.log(), second.log()


if __name__ == "__main__":
    check(sys.argv[1], nodes.BINARY, "")
    check(nodes.BINARY, sys.argv[1], "off")
    print("a portable node holds no lease, and bootstraps a cluster without them")
