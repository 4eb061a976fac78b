"""Loops over pipelines that each increment a new key, with a library's default retries. Run by
test_outages.py, which describes its input and output:

    outage_client.py redis-py|repeater MODE HOST:PORT...
"""

import collections
import itertools
import json
import os
import sys
import threading
import time

import support  # noqa: F401 (it puts tests/cluster on the path)

import resp

LOOPS = 12
PAUSE_SECONDS = 0.02
TIMEOUT = 7
PASSWORD = os.environ.get("RAM_TEST_PASSWORD")
SCRIPT = "return redis.call('GET', KEYS[1])"


def pipelines(key):
    other = f"{{{key}}}:absent"
    return ([("GET", other), ("INCR", key)],
            [("EVAL", SCRIPT, 1, other), ("INCR", key)],
            [("INCR", key), ("GET", key)],
            [("GET", key), ("INCR", key)],
            [("INCR", key)])


def redis_py(mode, addresses):
    """Returns a function that runs a pipeline. The setups are those of clients.md."""
    import redis
    options = {"password": PASSWORD, "socket_timeout": TIMEOUT}
    if mode == "plain":
        client = redis.Redis(*addresses[0], **options)
    elif mode == "sentinel":
        asking = {"password": PASSWORD, "socket_timeout": 1, "retry": None}
        client = redis.Sentinel(addresses, sentinel_kwargs=asking, **options).master_for("mymaster")
    else:
        client = redis.RedisCluster(
            startup_nodes=[redis.cluster.ClusterNode(*address) for address in addresses], **options)

    def send(commands):
        if len(commands) == 1:  # in cluster mode, no pipeline refreshes the map of nodes
            client.execute_command(*commands[0])
            return
        pipeline = client.pipeline(transaction=False)
        for words in commands:
            pipeline.execute_command(*words)
        pipeline.execute()

    def run(commands):
        try:
            send(commands)
        except redis.exceptions.ClusterDownError:
            if mode == "sentinel":  # only a new connection asks the Sentinels again
                client.connection_pool.disconnect(inuse_connections=False)
            raise
    return run


def repeater(mode, addresses):
    """Like go-redis, it sends a whole pipeline up to three more times if its first reply is one of
    three errors. It moves to the next node only after the last of those. Old releases of go-redis
    name no library."""
    local = threading.local()

    def connect():
        host, port = next(local.addresses)
        local.client = resp.Client(port, TIMEOUT, host)
        if PASSWORD:
            local.client.call("AUTH", PASSWORD)
        if mode == "named":
            local.client.call("CLIENT", "SETINFO", "LIB-NAME", "go-redis")

    def error_or_none():
        try:
            local.client.reply()
        except (resp.NotApplied, resp.Unknown, resp.CommandError) as error:
            return error
        return None

    def run(commands):
        if not hasattr(local, "client"):
            local.addresses = itertools.cycle(addresses)
            connect()
        for pause in (0, 0.016, 0.032, 0.064):
            time.sleep(pause)
            local.client.send_all(commands)
            errors = [error_or_none() for _ in commands]
            if not str(errors[0]).startswith(("CLUSTERDOWN", "LOADING", "TRYAGAIN")):
                break
        else:
            local.client.close()
            connect()
        for error in filter(None, errors):
            raise error
    return run


def main():
    library, mode, *words = sys.argv[1:]
    addresses = [(host, int(port)) for host, port in (word.split(":") for word in words)]
    run = {"redis-py": redis_py, "repeater": repeater}[library](mode, addresses)
    outcomes = collections.Counter()
    served_from = [0.0] * LOOPS  # when each loop began its last pipeline that succeeded
    changed = threading.Condition()

    def loop(number):
        for turn in itertools.count():
            began, outcome = time.monotonic(), "ok"
            shapes = pipelines(f"{library} {mode}/{number}/{turn}")
            try:
                run(shapes[number % len(shapes)])
            except Exception as error:
                codes = [code for code in ("NOQUORUM", "INDOUBT", "CLUSTERDOWN")
                         if code in f"{error} {type(error).__name__.upper()}"]
                outcome = codes[0] if codes else type(error).__name__
            with changed:
                outcomes[outcome] += 1
                if outcome == "ok":
                    served_from[number] = began
                    changed.notify()
            time.sleep(PAUSE_SECONDS)

    for number in range(LOOPS):
        threading.Thread(target=loop, args=(number,), daemon=True).start()
    for _ in sys.stdin:
        asked = time.monotonic()
        with changed:
            changed.wait_for(lambda: min(served_from) >= asked)
            print(json.dumps({"seconds": time.monotonic() - asked, **outcomes}), flush=True)


if __name__ == "__main__":
    main()
