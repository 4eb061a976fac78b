"""Three nodes of RAM_BINARY: what is written at one is read at the others, also after the leader
was killed and after it has come back."""

import nodes
import resp


def retry(node, *words):
    """The reply to an idempotent command, which an election may refuse or interrupt."""
    def reply():
        try:
            return [node.ask(*words)]
        except (resp.NotApplied, resp.Unknown):
            return None
    return nodes.wait_until(reply, f"{node.name} answers {words[0]}")[0]


def expect(node, words, wanted):
    got = retry(node, *words)
    assert got == wanted, f"{node.name}: {words} gave {got!r}, not {wanted!r}"


def main():
    with nodes.Nodes() as all_nodes:
        cluster = all_nodes.cluster(3)
        expect(cluster[0], ("SET", "color", "green"), b"OK")
        expect(cluster[2], ("GET", "color"), b"green")
        # Lua's errors are C++ exceptions, which depend on the compiler and its runtime.
        script = "pcall(error, 'caught') return redis.call('GET', KEYS[1])"
        expect(cluster[1], ("EVAL", script, 1, "color"), b"green")

        leader = nodes.leader_of(cluster)
        leader.kill()
        one, other = (node for node in cluster if node is not leader)
        expect(one, ("GET", "color"), b"green")
        expect(one, ("SET", "color", "blue"), b"OK")
        expect(other, ("GET", "color"), b"blue")

        leader.start().wait_ok()
        expect(leader, ("GET", "color"), b"blue")
        digests = nodes.wait_equal_digests(cluster)
        assert digests[0] == digests[1] == digests[2], digests
    print("three nodes replicated, failed over and took the old leader back")


if __name__ == "__main__":
    main()
