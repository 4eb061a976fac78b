"""The job queue libraries: how each application in apps/ starts, and where it keeps its jobs."""

import dataclasses
import importlib.util
import pathlib
import shutil
import sys
from typing import Callable, Sequence

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

import npm  # noqa: E402

APPS = pathlib.Path(__file__).resolve().parent / "apps"


@dataclasses.dataclass(frozen=True)
class Library:
    title: str
    producer: Sequence[str]
    worker: Sequence[str]
    # Returns the environment that the programs need. Prints SKIPPED and exits if they cannot run.
    prepare: Callable[[], dict[str, str]]
    # The list of jobs that are ready to run.
    queue: str
    # The other keys that exist only while a job is unfinished.
    pending: Sequence[str]
    # The connections of one worker process that pop a job without keeping a copy of it.
    unsafe_connections: int
    # A worker exits when it loses its connection, and relies on a supervisor.
    exits: bool = False


def require(is_installed: object, package: str) -> dict[str, str]:
    if not is_installed:
        npm.skip(f"{package} is not installed; run scripts/install_packages --also {package}")
    return {"PYTHONPATH": str(APPS), "PYTHONDONTWRITEBYTECODE": "1"}


BULLMQ = Library(
    "BullMQ",
    producer=("node", f"{APPS}/bullmq_app.cjs", "produce"),
    worker=("node", f"{APPS}/bullmq_app.cjs", "work"),
    prepare=lambda: {"NODE_PATH": str(npm.install(APPS, "bullmq"))},
    queue="bull:jobs:wait", pending=("bull:jobs:active", "bull:jobs:delayed"),
    unsafe_connections=0)

SIDEKIQ = Library(
    "Sidekiq",
    producer=("ruby", f"{APPS}/sidekiq_app.rb"),
    worker=("sidekiq", "-r", f"{APPS}/sidekiq_app.rb", "-C", f"{APPS}/sidekiq.yml"),
    prepare=lambda: require(shutil.which("sidekiq"), "ruby-sidekiq"),
    queue="queue:default", pending=("schedule", "retry"),
    # Five threads in BRPOP, and the scheduler, which pops a due job and then pushes it.
    unsafe_connections=5 + 1)

CELERY = Library(
    "Celery",
    producer=(sys.executable, f"{APPS}/celery_app.py"),
    worker=(sys.executable, "-m", "celery", "--quiet", "-A", "celery_app", "worker",
            "--concurrency", "2", "--without-heartbeat", "--without-gossip", "--without-mingle"),
    prepare=lambda: require(importlib.util.find_spec("celery"), "python3-celery"),
    queue="celery", pending=("unacked",),
    unsafe_connections=1)

RQ = Library(
    "RQ",
    producer=(sys.executable, f"{APPS}/rq_app.py", "produce"),
    worker=(sys.executable, f"{APPS}/rq_app.py", "work"),
    prepare=lambda: require(importlib.util.find_spec("rq"), "python3-rq"),
    queue="rq:queue:default", pending=("rq:scheduled:default",),
    unsafe_connections=1, exits=True)

ALL = {library.title.lower(): library for library in (BULLMQ, SIDEKIQ, CELERY, RQ)}
