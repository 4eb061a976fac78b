"""A Celery application. `celery -A` loads it as a worker; run by itself, it is a producer."""

import celery
import celery.signals

import ledger

SCHEME = "redis" if len(ledger.PORTS) == 1 else "sentinel"

app = celery.Celery("celery_app")
app.conf.update(
    broker_url=";".join(f"{SCHEME}://127.0.0.1:{port}" for port in ledger.PORTS),
    # The short times bring back sooner a job whose worker lost its connection.
    broker_transport_options={"master_name": "mymaster", "socket_timeout": 10,
                              "visibility_timeout": 10, "unacked_mutex_expire": 10},
    # Celery drops a job if it gives up on publishing the job's retry.
    task_publish_retry_policy={"max_retries": None},
    task_acks_late=True)
task = app.task(name="perform", autoretry_for=(RuntimeError,), default_retry_delay=1)(
    ledger.perform)


@celery.signals.worker_ready.connect
def on_ready(**_):
    ledger.record("ready")


if __name__ == "__main__":
    ledger.produce(lambda job, delay: task.apply_async((job,), countdown=delay or None))
