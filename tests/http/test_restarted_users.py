"""A node that restarts without a quorum undoes no revocation, at the Redis port or on the page."""

import unittest

from support import FLAGS, get, nodes, port_of

import resp

KEY = "/data.json?table=0&key=secret"


def succeeds(client, words):
    """False during an election."""
    try:
        client.call(*words)
    except (resp.NotApplied, resp.Unknown):
        return False
    return True


class RestartedUsers(unittest.TestCase):
    def test_the_last_changes_of_users_survive_a_crash_of_all_nodes(self):
        with nodes.Nodes() as place:
            peers = nodes.free_ports(3)
            cluster = [place.add(f"n{port}", *nodes.free_ports(1), port,
                                 [f"127.0.0.1:{peer}" for peer in peers],
                                 (*FLAGS, "--data-dir", str(place.directory / str(port)))).start()
                       for port in peers]
            for node in cluster:
                node.wait_ok()
            with node.connect() as client:
                for words in (("SET", "secret", "hidden"),
                              ("ACL", "SETUSER", "admin", "on", ">new", "~*", "+@all"),
                              ("AUTH", "admin", "new"), ("ACL", "SETUSER", "default", "off"),
                              ("WAITAOF", 1, 0, 0)):  # the other two are enough to commit
                    nodes.wait_until(lambda: succeeds(client, words), f"{words[0]} succeeds")
            for each in cluster:
                each.kill()
            port = port_of(node.start())

            def shows_data():
                status, _, body = get(port, KEY)
                self.assertIn(status, (401, 503), body)
                return "hidden" in get(port, KEY, login="admin:new")[2]
            nodes.wait_until(shows_data, "the page shows stale data to the administrator")
            with node.connect() as client:
                self.assertRaisesRegex(resp.CommandError, "NOAUTH", client.call,
                                       "CONFIG", "SET", "slowlog-max-len", 5)
                client.call("AUTH", "admin", "new")
                client.call("RAM.READS", "stale")
                self.assertEqual(client.call("GET", "secret"), b"hidden")


if __name__ == "__main__":
    unittest.main()
