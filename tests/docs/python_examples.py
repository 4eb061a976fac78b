"""Runs the manual's Python examples, as they are printed, for test_client_examples.py.

    python_examples.py MODE NAME USER:PASSWORD@HOST:PORT...

MODE is one of:

    recipes             a watcher, and two candidates in each of the elections NAME:sentinel and
                        NAME:plain, which are named after their clients
    candidate           a candidate in the election NAME, with a short TTL, at the first node
    replies             takes the lock NAME while replies are lost or late
    sentinel, cluster   a client that keeps writing the key NAME

RAM_PROTOCOL selects RESP2 or RESP3, except for plain clients. RAM_RECONNECTS=1 has the library
repeat a watcher's failed commands. Each line of output is an event in JSON. node/examples.cjs is
the same for Node.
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
import urllib.parse

import redis
import redis.backoff
import redis.retry

PAGES = pathlib.Path(__file__).resolve().parents[2] / "docs/programming"
IS_VERSION_4 = redis.VERSION[0] == 4  # which knows only RESP2
PROTOCOL = {}
if "RAM_PROTOCOL" in os.environ and not IS_VERSION_4:
    PROTOCOL["protocol"] = int(os.environ["RAM_PROTOCOL"])
OUTPUT = threading.Lock()


def load_recipes(**options):
    """`options` are for the connections that the recipes open themselves."""
    options |= PROTOCOL
    if os.environ.get("RAM_RECONNECTS") == "1":
        options |= {"retry": redis.retry.Retry(redis.backoff.ConstantBackoff(0.1), 1),
                    "retry_on_error": [redis.ConnectionError]}
    page = (PAGES / "recipes.md").read_text("utf-8")
    recipes = types.ModuleType("recipes")
    exec("\n".join(re.findall(r"^```python\n(.*?)^```$", page, re.M | re.S)), vars(recipes))
    from_url = functools.partial(redis.Redis.from_url, **options)
    recipes.redis = types.SimpleNamespace(Redis=types.SimpleNamespace(from_url=from_url),
                                          RedisError=redis.RedisError)
    return recipes


def report(**event):
    with OUTPUT:
        print(json.dumps(event), flush=True)


def plain_client(address, **options):
    url = urllib.parse.urlsplit(f"redis://{address}")
    return redis.Redis(url.hostname, url.port, username=url.username, password=url.password,
                       **options)


def client_of_the_table(mode, addresses, **options):
    """With the line of the table in clients.md, and the login."""
    urls = [urllib.parse.urlsplit(f"redis://{address}") for address in addresses]
    login = {"username": urls[0].username, "password": urls[0].password}
    options |= login | PROTOCOL

    def sentinel(nodes, sentinel_kwargs, **printed):
        return redis.Sentinel(nodes, sentinel_kwargs=sentinel_kwargs | login, **printed, **options)

    nodes = [(url.hostname, url.port) for url in urls]
    if mode == "cluster":
        nodes = [redis.cluster.ClusterNode(*node) for node in nodes]
    names = {"nodes": nodes, "Sentinel": sentinel,
             "RedisCluster": functools.partial(redis.RedisCluster, **options)}
    lines = re.findall(r"^\| redis-py \| `(.*?)`", (PAGES / "clients.md").read_text("utf-8"), re.M)
    return eval(lines[mode == "cluster"], names)


def report_if_held(lock):
    checked_after = time.monotonic_ns()
    if lock.held():
        report(election=lock.key, token=lock.token, checked_after=checked_after,
               at=time.monotonic_ns())


def stand(recipes, client, election):
    def work(lock):
        report_if_held(lock)
        recipes.set_as_leader(client, lock, f"{election}:plan", lock.holder)
        other = types.SimpleNamespace(key=election, holder="another")
        if recipes.set_as_leader(client, other, f"{election}:plan", other.holder):
            report(failure="a write without the lock was accepted")
        time.sleep(0.2)
    recipes.lead(client, election, "candidate", work)


def run_recipes(name, addresses):
    decodes = PROTOCOL.get("protocol") == 3
    recipes = load_recipes(decode_responses=decodes)
    for address, options in zip(addresses * 2, ({}, {"decode_responses": True})):
        for kind, client in (("sentinel", client_of_the_table("sentinel", addresses, **options)),
                             ("plain", plain_client(address, **options))):
            threading.Thread(target=stand, args=(recipes, client, f"{name}:{kind}"),
                             daemon=True).start()
    for change in recipes.follow(addresses, "shop:"):
        report(change=change and [item if decodes else item.decode() for item in change])


def run_candidate(name, addresses):
    load_recipes().lead(plain_client(addresses[0]), name, "candidate", report_if_held, seconds=3)


def lose_replies(key, addresses):
    recipes, client = load_recipes(), plain_client(addresses[0])

    def after_each_reply(then):
        def execute_command(*words):
            reply = client.execute_command(*words)
            then(words[0])
            return reply
        return types.SimpleNamespace(execute_command=execute_command)

    def lose_acquisition(command):
        if command == "RAM.CAS":
            raise redis.TimeoutError()
    with recipes.try_lock(after_each_reply(lose_acquisition), key, "me") as lock:
        assert client.exists(key) and not lock.token and not lock.held()
    assert not client.exists(key)

    renewals = threading.Semaphore(0)

    def lose_renewals(command):
        if command == "SET":
            renewals.release()
            raise redis.exceptions.RedisClusterException()
    with recipes.try_lock(after_each_reply(lose_renewals), key, "me") as lock:
        assert renewals.acquire() and renewals.acquire() and lock.held()
    assert not lock.held()

    def delay_until_expiry(command):
        while command != "DELEX" and client.exists(key):
            time.sleep(0.05)
    with recipes.try_lock(after_each_reply(delay_until_expiry), key, "me", seconds=0.5) as lock:
        assert not lock.held() and lock.token
    report(passed=True)
    threading.Event().wait()


def keep_writing(mode, key, addresses):
    client = None
    while True:
        try:
            client = client or client_of_the_table(mode, addresses)
            written = client.incr(key)
            report(written=written, read=int(client.get(key)))
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            print(repr(error), file=sys.stderr)
            if IS_VERSION_4 and mode == "cluster":  # as the table says
                client = None
        time.sleep(0.1)


if __name__ == "__main__":
    threading.excepthook = lambda failure: report(failure=repr(failure.exc_value))
    modes = {"recipes": run_recipes, "candidate": run_candidate, "replies": lose_replies}
    run = modes.get(sys.argv[1], functools.partial(keep_writing, sys.argv[1]))
    run(sys.argv[2], sys.argv[3:])
