"""Real job queue libraries, unchanged, process jobs on three nodes while leaders are killed.

    test_queues.py bullmq|sidekiq|celery|rq [TEST]...

RAM_JOBS is the number of jobs in each scenario.
"""

import os
import re
import sys
import unittest

import libraries  # also puts tests/cluster on the path
from job_fleet import Fleet

import nodes

JOBS = int(os.environ.get("RAM_JOBS", "10000"))
KILLS = 3

# Celery looks for abandoned jobs every 100 s, and the lock of RQ's scheduler lasts 61 s.
RECOVERY_SECONDS = 240

# No client may see these, whatever happens to its node.
FAULTS = r"\b(ERR|TRYAGAIN|WRONGTYPE|EXECABORT|NOPERM)\b|noeviction|Redis version"
# A client of a node that stays up does not see these either.
OUTAGES = (r"\b(CLUSTERDOWN|NOQUORUM|INDOUBT|LOADING)\b"
           r"|(?i:connection.*(refused|lost|closed|reset)|ECONN)")


class Queues(unittest.TestCase):
    library = None

    def setUp(self):
        self.nodes = nodes.Nodes()
        self.fleet = Fleet(self.library)
        self.addCleanup(self.nodes.__exit__, None)
        self.addCleanup(self.fleet.__exit__, None)
        self.cluster = self.nodes.cluster(3)
        self.each_node = [[node.client_port] for node in self.cluster]

    def run_jobs(self, choose_victim, losses_per_kill):
        try:
            self.enqueue_and_kill(choose_victim)
            self.check_losses(KILLS * losses_per_kill, RECOVERY_SECONDS)
        except AssertionError:
            self.nodes.print_logs()
            self.fleet.print_logs()
            raise
        fleet = self.fleet
        shares = [len(worker.jobs) for worker in fleet.workers]
        print(f"{self.library.title}: {len(fleet.unfinished())} of {JOBS} jobs lost, "
              f"{fleet.repeated()} run again, {fleet.retried()} retried; by worker: {shares}")
        self.assertTrue(all(shares), "every worker has run jobs")
        self.assertGreaterEqual(fleet.retried(), JOBS // 10 - KILLS * losses_per_kill)
        self.check_logs(fleet.producers + fleet.workers, FAULTS)

    def enqueue_and_kill(self, choose_victim):
        """Kills a leader in each round, while jobs are being enqueued, run, delayed and retried."""
        fleet = self.fleet
        for number in range(KILLS):
            victim = choose_victim()
            jobs = range(JOBS * number // KILLS, JOBS * (number + 1) // KILLS)
            fleet.enqueue(jobs)
            fleet.wait_until(lambda: len(fleet.done.intersection(jobs)) >= len(jobs) // 4,
                             "a quarter of the round's jobs are done")
            victim.kill()
            nodes.leader_of(self.cluster)
            victim.start()
            fleet.wait_until(lambda: victim.is_ok() and len(fleet.acknowledged) == jobs.stop,
                             "the node has rejoined, and the round's jobs are acknowledged")
            fleet.wait_until(lambda: victim.status().get("role") in ("leader", "follower"),
                             "the node votes again")

    def check_losses(self, allowed, patience):
        fleet = self.fleet

        def is_drained():
            return (len(fleet.unfinished()) <= allowed
                    and self.cluster[0].ask("EXISTS", self.library.queue,
                                            *self.library.pending) == 0)
        try:
            fleet.wait_until(lambda: not fleet.unfinished() or is_drained(),
                             "the queue is drained", patience)
        except AssertionError as error:
            lost = fleet.unfinished()
            raise AssertionError(f"{len(lost)} acknowledged jobs did not run, and {allowed} may be "
                                 f"lost: {lost[:50]}") from error

    def check_logs(self, processes, pattern):
        for process in processes:
            lines = [line for line in process.log().splitlines() if re.search(pattern, line)]
            self.assertEqual(lines[:5], [], process.name)

    def test_workers_on_every_node(self):
        self.fleet.start(self.each_node, self.each_node)
        self.run_jobs(lambda: nodes.leader_of(self.cluster), self.library.unsafe_connections)

    def test_workers_on_surviving_nodes_lose_nothing(self):
        victim = self.cluster[0]

        def make_leader():
            nodes.wait_until(lambda: nodes.run("transfer", "--to", victim.name,
                                               f"127.0.0.1:{victim.client_port}")[0] == 0,
                             f"{victim.name} leads")
            return victim
        self.fleet.start(self.each_node, self.each_node[1:])
        self.run_jobs(make_leader, losses_per_kill=0)
        self.check_logs(self.fleet.producers[1:] + self.fleet.workers, OUTAGES)

    def test_sentinel_clients_follow_the_leader(self):
        sentinels = [node.client_port for node in self.cluster]
        self.fleet.start([sentinels] * 2, [sentinels] * 2)
        self.run_jobs(lambda: nodes.leader_of(self.cluster), 2 * self.library.unsafe_connections)

    def test_the_check_notices_a_lost_job(self):
        fleet = self.fleet
        fleet.start(self.each_node[:1], [])
        fleet.enqueue([1, 2, 3, 4])
        fleet.wait_until(lambda: len(fleet.acknowledged) == 4, "the jobs are acknowledged")
        self.assertIsNotNone(self.cluster[0].ask("LPOP", self.library.queue))
        fleet.start([], self.each_node[:1])
        self.check_losses(1, nodes.PATIENCE)
        with self.assertRaisesRegex(AssertionError, "^1 acknowledged jobs did not run"):
            self.check_losses(0, patience=0.2)


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in libraries.ALL:
        sys.exit(__doc__)
    Queues.library = libraries.ALL[sys.argv.pop(1)]
    Queues.library.prepare()
    unittest.main(verbosity=2)
