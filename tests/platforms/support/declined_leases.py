"""RAM_BINARY is a portable build, and the argument an ordinary one. The portable node neither holds
nor grants a lease, even if it is told that its machine is never paused."""

import sys

import nodes
from three_nodes import expect


def check(first_program, second_program, reasons):
    never_paused = ("--clock-device", "none")
    with nodes.Nodes() as all_nodes:
        first, = all_nodes.cluster(1, never_paused, program=first_program)
        second = all_nodes.add("n2", *nodes.free_ports(2), [first.peer], never_paused)
        second.become(second_program)
        second.start().wait_ok()
        for writer, reader in ((first, second), (second, first)):
            expect(writer, ("SET", "writer", writer.name), b"OK")
            expect(reader, ("GET", "writer"), writer.name.encode())
        for node, reason in zip((first, second), reasons):
            nodes.wait_until(lambda: node.status().get("lease_reason") == reason,
                             f"{node.name} has the lease_reason {reason!r}")
        assert "ignoring --leases" not in second.log(), second.log()


if __name__ == "__main__":
    check(sys.argv[1], nodes.BINARY, ("", "clock"))
    check(nodes.BINARY, sys.argv[1], ("clock", "leader-has-none"))
    print("a portable node neither holds nor grants a lease")
