"""Copies that only the members or their own join list can give away, and honest restarts that must
not be taken for them (docs/internals/identity.md). Each machine has a network namespace.

The classes whose names end in `Long` are part of `./test long`."""

import shutil
import signal
import sys
import unittest

import netns
import nodes
import resp
import test_names
from test_durable_votes import ask
from test_identity import codes, start, stop, wait_code

HOSTS = NETWORK = None  # set at the start
NUMBERS = 1, 2, 3
# A client library learns from these where to connect.
DISCOVERY = (("GET", "key"), ("SET", "probe", "value"), ("INFO",), ("ROLE",),
             ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), ("SENTINEL", "MASTERS"),
             ("SENTINEL", "REPLICAS", "mymaster"), ("SENTINEL", "SENTINELS", "mymaster"),
             ("CLUSTER", "SLOTS"), ("CLUSTER", "SHARDS"), ("CLUSTER", "NODES"))


def place_of(machine):
    return NETWORK.places[machine - 1]


def host_of(number):
    return f"n{number}.ram.test"


def number_of(node):
    return int(node.name[1:])


def addresses(*machines):
    return [f"{place_of(machine).peer_host}:7379" for machine in machines]


def reply_of(node, *words):
    try:
        return node.ask(*words)
    except (resp.NotApplied, resp.Unknown, resp.CommandError) as error:
        return error


def let_run(node, seconds):
    until = node.wait_listening().status()["uptime_ms"] + 1000 * seconds
    nodes.wait_until(lambda: node.status().get("uptime_ms", 0) > until, f"{node.name} has run")


class DebianMachine:
    """A place whose /etc/hosts maps its own name to 127.0.1.1, as Debian's installer sets it up."""

    peer_host = "0.0.0.0"

    def __init__(self, machine, number, hosts):
        self._place, self._number, self._hosts = place_of(machine), number, hosts
        self.client_host = self._place.client_host
        self.publish(NUMBERS)

    def publish(self, numbers):
        """Of the other names, only these resolve, each to the machine of the same number."""
        hosts = {number: place_of(number).peer_host for number in numbers}
        hosts[self._number] = "127.0.1.1"
        self._hosts.write_text("".join(f"{ip} {host_of(number)}\n" for number, ip in hosts.items()))

    def enter(self):
        self._place.enter()
        test_names.replace_hosts(self._hosts)


class Case(unittest.TestCase):
    """Production is n1 to n3 on the machines 1 to 3. The machines 4 to 6 are spare."""

    FLAGS = ("--redis-cluster",)

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())

    def node_in(self, place, number, directory, join):
        path = self.nodes.directory / directory
        node = self.nodes.add_in(place, f"n{number}", join, ("--data-dir", str(path), *self.FLAGS))
        node.log_path = self.nodes.directory / f"{directory}-{len(self.nodes.all)}.log"
        return node

    def node(self, number, machine, directory, join=None):
        """It advertises its IP address."""
        join = addresses(*NUMBERS) if join is None else join
        return self.node_in(place_of(machine), number, directory, join)

    def start_production(self):
        """Returns its nodes, the leader first. Its key is `old`."""
        cluster = [self.node(number, number, f"data{number}") for number in NUMBERS]
        start(*cluster)
        ask(cluster[0], "SET", "key", "old")
        for node in cluster:
            ask(node, "GET", "key")
            ask(node, "SAVE")
        leader = nodes.leader_of(cluster)
        return sorted(cluster, key=lambda node: node is not leader)

    def copy_directory(self, node):
        """Returns the name of the copy."""
        copy = f"copy{number_of(node)}"
        node.pause()
        shutil.copytree(self.nodes.directory / f"data{number_of(node)}",
                        self.nodes.directory / copy)
        node.resume()
        return copy

    def move(self, node, machine, join=None, stop_by=signal.SIGKILL):
        """Stops `node`, and returns its successor, which is not started yet."""
        node.kill(stop_by)
        return self.node(number_of(node), machine, f"data{number_of(node)}", join)

    def recover(self, node):
        code, _, error = nodes.run(
            "recover", "--others-are-dead", f"{node.place.client_host}:6379",
            "--password-file", str(self.nodes.directory / "password-file"))
        self.assertEqual(code, 0, error)

    def assert_value(self, cluster, value):
        for node in cluster:
            self.assertEqual(ask(node.wait_ok(), "GET", "key"), value, node.name)

    def assert_sends_no_client_to(self, production, copy):
        for words in DISCOVERY:
            reply = repr(reply_of(copy, *words))
            for node in production:
                self.assertNotIn(node.place.client_host, reply, words)

    def assert_resumed(self, *cluster):
        for node in cluster:
            self.assertNotRegex(node.log(), "is a copy|joins as a new member")
            self.assertEqual(node.status()["disk_start"], "resumed")


class OnDebian(Case):
    def node(self, number, machine, directory, join=None):
        """It advertises its name, which leads to the original everywhere but on its own machine."""
        place = DebianMachine(machine, number, self.nodes.directory / f"hosts{machine}")
        join = [f"{host_of(one)}:7379" for one in NUMBERS] if join is None else join
        return self.node_in(place, number, directory, join).told(
            "--advertise", f"{host_of(number)}:7379")

    def start_clone(self, original):
        clone = self.node(number_of(original), 4, self.copy_directory(original)).start()
        wait_code(clone, "copy")
        return clone


class Clone(OnDebian):
    def test_it_stays_out_and_the_drill_makes_it_a_cluster_of_its_own(self):
        leader, _, original = production = self.start_production()
        clone = self.start_clone(original)
        self.assert_sends_no_client_to(production, clone)
        stop(original)
        ask(leader, "SET", "key", "new")
        let_run(clone, 1)
        self.assertIn("copy", codes(clone))
        self.assertIsInstance(reply_of(clone, "SET", "key", "of the clone"), resp.NotApplied)
        start(original)

        self.recover(clone)
        self.assert_value([clone], b"old")
        stop(clone)
        clone = self.node_in(place_of(4), number_of(clone), f"copy{number_of(clone)}", ())
        start(clone)
        ask(clone, "SET", "key", "drill")
        self.assert_sends_no_client_to(production, clone)
        self.assert_value(production, b"new")
        self.assert_resumed(original)


class CloneLong(OnDebian):
    def check_crash_and_power_cut(self, writer, original, crashed):
        clone = self.start_clone(original)
        crashed.kill()
        for count in range(30):
            ask(writer, "SET", f"write{count}", count)
        for node in (writer, original):
            node.kill()
        # The two that lack the writes are a majority, and have time for a restart and an election.
        let_run(crashed.start(), 8)
        clone.kill()
        let_run(clone.start(), 8)
        self.assertEqual(crashed.status()["state"], "no-quorum")
        self.assertIn("copy", codes(clone))
        start(writer, original)
        for node in (writer, original, crashed):
            values = ask(node.wait_ok(), "MGET", *(f"write{count}" for count in range(30)))
            self.assertEqual(values, [b"%d" % count for count in range(30)])
        self.assertIn("copy", codes(clone))

    def test_a_followers_clone_loses_no_write_in_a_crash_and_a_power_cut(self):
        leader, crashed, original = self.start_production()
        self.check_crash_and_power_cut(leader, original, crashed)

    def test_the_leaders_clone_loses_no_write_in_a_crash_and_a_power_cut(self):
        original, writer, crashed = self.start_production()
        self.check_crash_and_power_cut(writer, original, crashed)

    def test_a_member_that_returns_at_once_is_no_clone_while_dns_is_stale_or_fails(self):
        node, *others = self.start_production()
        for turn, (machine, published) in enumerate(((number_of(node), NUMBERS), (4, NUMBERS),
                                                     (4, ()))):
            node = self.move(node, machine)
            for one in (node, *others):
                one.place.publish(published)
            node.start()
            ask(others[0], "SET", "key", turn)
            self.assert_value([node], b"%d" % turn)
            self.assert_resumed(node)


class WithVolumes(Case):
    def restore_volumes(self, production):
        """Returns the copies, not yet started, on spare machines with a list of their own."""
        copies = [self.node(number_of(node), 3 + number_of(node), self.copy_directory(node),
                            addresses(4, 5, 6)) for node in production]
        ask(production[0], "SET", "key", "new")
        return copies

    def start_as_copies(self, copies):
        for copy in copies:
            copy.start()
        for copy in copies:
            wait_code(copy, "copy")


class RestoredVolumes(WithVolumes):
    def test_they_take_no_seat_of_an_original_that_is_down(self):
        leader, _, down = production = self.start_production()
        copies = self.restore_volumes(production)
        down.kill()
        self.start_as_copies(copies)
        for copy in copies:
            self.assertIsInstance(reply_of(copy, "FLUSHALL"), resp.NotApplied)
            self.assert_sends_no_client_to(production, copy)
        self.assertEqual({member["address"] for member in leader.members()},
                         set(addresses(*NUMBERS)))
        start(down)
        self.assert_value(production, b"new")
        self.assert_resumed(down)


class RestoredVolumesLong(WithVolumes):
    def check_both_serve(self, production, copies):
        self.assert_value(copies, b"old")
        ask(copies[-1], "FLUSHALL")
        start(*(node for node in production if not node.runs()))
        let_run(production[-1], 6)  # for the members' periodic questions
        self.assert_value(production, b"new")
        self.assert_value(copies, None)
        for copy in copies:
            self.assert_sends_no_client_to(production, copy)

    def test_the_drill_makes_them_a_cluster_of_their_own(self):
        production = self.start_production()
        copies = self.restore_volumes(production)
        production[-1].kill()
        self.start_as_copies(copies)
        self.recover(copies[0])
        self.check_both_serve(production, copies)

    def test_they_stay_apart_if_all_originals_are_down_at_first(self):
        production = self.start_production()
        copies = self.restore_volumes(production)
        for node in production:
            node.kill()
        start(*copies)
        self.check_both_serve(production, copies)

    def test_they_give_no_quorum_to_the_last_original(self):
        survivor, *down = production = self.start_production()
        copies = self.restore_volumes(production)
        for node in down:
            node.kill()
        wait_code(survivor, "no-quorum")
        start(*copies)
        self.assertEqual(survivor.status()["state"], "no-quorum")
        self.check_both_serve(production, copies)


class Moves(Case):
    def test_a_node_with_a_list_of_its_own_gets_in_by_the_join_that_it_names(self):
        leader, _, node = self.start_production()
        node = self.move(node, 4, addresses(4, 5, 6)).start()
        ask(leader, "SET", "key", "new")
        wait_code(node, "copy")
        join = node.wait_logged(r"restart it with --join ([\d.:,]*\d)")[1]
        self.assertIn(f"--join {join}", repr(node.status()))
        node = self.move(node, 4, join.split(","), signal.SIGTERM).start()
        self.assert_value([node], b"new")
        self.assert_resumed(node)


class MovesLong(Case):
    def test_a_node_gets_in_with_any_list_that_names_or_leads_to_its_cluster(self):
        *others, node = self.start_production()
        HOSTS.write((one.place.peer_host, "all.ram.test") for one in others)
        for turn, (machine, join) in enumerate((
                (4, addresses(*NUMBERS)), (5, []), (6, addresses(6)), (4, addresses(6, 5)),
                (5, [others[1].peer]), (6, ["all.ram.test:7379"]))):
            node = self.move(node, machine, join).start()
            ask(others[0], "SET", "key", turn)
            self.assert_value([node], b"%d" % turn)
            self.assert_resumed(node)
            ask(node, "SAVE")  # so that its directory has this address

    def test_all_move_at_once_with_a_new_list(self):
        cluster = self.start_production()
        identity = cluster[0].status()["cluster"]
        for machines, stop_by in (((4, 5, 6), signal.SIGKILL), ((2, 3, 1), signal.SIGTERM)):
            cluster = [self.move(node, machine, addresses(*machines), stop_by)
                       for node, machine in zip(cluster, machines)]
            start(*cluster)
            self.assert_value(cluster, b"old")
            self.assert_resumed(*cluster)
            self.assertEqual(cluster[0].status()["cluster"], identity)

    def test_all_move_one_by_one_with_the_new_list(self):
        """The first has no member on that list, so it keeps an old address there."""
        cluster = self.start_production()
        for turn in range(3):
            join = addresses(4, 5, 6) + ([cluster[1].peer] if turn == 0 else [])
            cluster[turn] = self.move(cluster[turn], 4 + turn, join, signal.SIGTERM).start()
            ask(cluster[turn].wait_ok(), "SET", "key", turn)
            self.assert_value(cluster, b"%d" % turn)
        self.assert_resumed(*cluster)

    def test_all_move_at_once_behind_a_name_that_resolves_late(self):
        HOSTS.write([])
        cluster = [self.move(node, 4 + index, ["all.ram.test:7379"])
                   for index, node in enumerate(self.start_production())]
        for node in cluster:
            node.start()
        let_run(cluster[-1], 6)
        HOSTS.write((node.place.peer_host, "all.ram.test") for node in cluster)
        self.assert_value(cluster, b"old")
        self.assert_resumed(*cluster)


if __name__ == "__main__":
    NETWORK = netns.network_or_skip(6, seed=1)
    try:
        HOSTS = test_names.Hosts()
    except test_names.Unavailable as why:
        print(f"SKIPPED: {why}")
        sys.exit(0)
    unittest.main()
