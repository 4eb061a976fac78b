"""An RQ application: `rq_app.py work` or `rq_app.py produce`."""

import datetime
import sys

import redis
import rq
import rq.utils

import ledger


class Worker(rq.SimpleWorker):
    """Does not fork for each job, which would take most of the test's time."""

    @property
    def should_run_maintenance_tasks(self):
        # Maintenance replaces a scheduler that has died. RQ's own interval is ten minutes.
        return (self.last_cleaned_at is None
                or (rq.utils.utcnow() - self.last_cleaned_at).total_seconds() > 3)


def connect():
    nodes = [("127.0.0.1", port) for port in ledger.PORTS]
    if len(nodes) == 1:
        return redis.Redis(*nodes[0])
    return redis.Sentinel(nodes, sentinel_kwargs={"socket_timeout": 3}).master_for("mymaster")


def enqueue(job, delay):
    if delay:
        queue.enqueue_in(datetime.timedelta(seconds=delay), ledger.perform, job, retry=rq.Retry(3))
    else:
        queue.enqueue(ledger.perform, job, retry=rq.Retry(3))


if __name__ == "__main__":
    queue = rq.Queue(connection=connect())
    if sys.argv[1] == "produce":
        ledger.produce(enqueue)
    else:
        worker = Worker([queue], connection=queue.connection, default_worker_ttl=20)
        ledger.record("ready")
        worker.work(with_scheduler=True, logging_level="WARNING")
