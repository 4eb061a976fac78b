"""Runs the manual's Python examples, as they are printed, for test_client_examples.py.

    python_examples.py recipes NAME ADDRESS...      two candidates in the election NAME, a watcher
    python_examples.py sentinel|cluster NAME ADDRESS...   a client that keeps writing the key NAME

RAM_PROTOCOL selects RESP2 or RESP3. RAM_RECONNECTS=1 has the library repeat failed commands. Each
line of output is an event in JSON. node/examples.cjs is the same for Node.
"""

import functools
import json
import os
import pathlib
import re
import sys
import threading
import time
import types

import redis
import redis.backoff
import redis.retry

PAGES = pathlib.Path(__file__).resolve().parents[2] / "docs/programming"
IS_VERSION_4 = redis.VERSION[0] == 4  # which knows only RESP2
PROTOCOL = {} if IS_VERSION_4 else {"protocol": int(os.environ.get("RAM_PROTOCOL", 2))}
OUTPUT = threading.Lock()


def load_recipes():
    options = dict(PROTOCOL)
    if os.environ.get("RAM_RECONNECTS") == "1":
        options |= {"retry": redis.retry.Retry(redis.backoff.ConstantBackoff(0.1), 1),
                    "retry_on_error": [redis.ConnectionError]}
    redis.Redis.from_url = functools.partial(redis.Redis.from_url, **options)
    page = (PAGES / "recipes.md").read_text("utf-8")
    recipes = types.ModuleType("recipes")
    exec("\n".join(re.findall(r"^```python\n(.*?)^```$", page, re.M | re.S)), vars(recipes))
    return recipes


def report(**event):
    with OUTPUT:
        print(json.dumps(event), flush=True)


def stand(recipes, addresses, election, name):
    writers = recipes.clients(addresses)
    writer, checked_after = next(writers), 0

    def work(token):
        nonlocal writer, checked_after
        report(holder=name, token=token, checked_after=checked_after, at=time.monotonic_ns())
        try:
            recipes.set_as_leader(writer, election, token, f"{election}:plan", f"{name} {token}")
            if recipes.set_as_leader(writer, election, token - 1, f"{election}:plan", "stale 0"):
                report(failure="a wrong token was accepted")
        except redis.RedisError:
            writer = next(writers)
        checked_after = time.monotonic_ns()
    recipes.lead(addresses, election, name, work)


def run_recipes(election, addresses):
    recipes = load_recipes()
    for name in ("one", "two"):
        threading.Thread(target=stand, args=(recipes, addresses, election, name),
                         daemon=True).start()
    for change in recipes.follow(addresses, ""):
        report(change=change and [item.decode() for item in change])


def keep_writing(mode, key, addresses):
    """With the line of the table in clients.md."""
    nodes = [(host, int(port)) for host, port in (one.split(":") for one in addresses)]
    if mode == "cluster":
        nodes = [redis.cluster.ClusterNode(*node) for node in nodes]
    names = {"nodes": nodes, "Sentinel": functools.partial(redis.Sentinel, **PROTOCOL),
             "RedisCluster": functools.partial(redis.RedisCluster, **PROTOCOL)}
    sentinel, cluster = re.findall(r"^\| redis-py \| `(.*?)`",
                                   (PAGES / "clients.md").read_text("utf-8"), re.M)
    client = None
    while True:
        try:
            client = client or eval(cluster if mode == "cluster" else sentinel, names)
            written = client.incr(key)
            report(written=written, read=int(client.get(key)))
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            print(repr(error), file=sys.stderr)
            if IS_VERSION_4 and mode == "cluster":  # as the table says
                client = None
        time.sleep(0.1)


if __name__ == "__main__":
    threading.excepthook = lambda failure: report(failure=repr(failure.exc_value))
    if sys.argv[1] == "recipes":
        run_recipes(sys.argv[2], sys.argv[3:])
    else:
        keep_writing(sys.argv[1], sys.argv[2], sys.argv[3:])
