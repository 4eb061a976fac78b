#!/usr/bin/env python3
"""Has a real server write an RDB file and an append-only file, with every type and encoding.

The files in saved/ come from conda-forge's servers. To write them again:

    micromamba create -y -p /tmp/redis6 -c conda-forge redis-server=6.2.6
    tests/resp/redis_files.py /tmp/redis6/bin/redis-server tests/resp/saved/redis6

redis8 is from redis-server=8.8.0, and valkey9 from valkey-server=9.1.0. Each directory has:

    dump.rdb, rdb.json             a snapshot, and what the server had when it wrote it
    aof or aof/, aof.json          a rewrite of that snapshot with later commands, and their result
    newer.rdb, newer/              the same two, with the things that ram lacks
    payloads.json                  the DUMP of each key of the snapshot's database 0
"""

import contextlib
import hashlib
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import redis

from support import nodes

FUTURE = 4_102_444_800_000
TABLES = (0, 3, 15)
# tidy: peer: the append-only file is the input. With `everysec`, its write can follow the reply.
AOF_OPTIONS = ("--appendonly", "yes", "--appendfsync", "no", "--appendfilename", "my.aof")
LIBRARY = "#!lua name=answers\nredis.register_function('answer', function() return 42 end)"
# Each width of integer and of length that a ziplist or a listpack has.
ELEMENTS: list[Any] = [
    0, 12, 13, 127, 128, -1, -128, -129, 4095, 4096, -4096, -4097, 32767, 32768, -32769,
    2**23 - 1, 2**23, -2**23, 2**31 - 1, 2**31, -2**31 - 1, 2**63 - 1, -2**63, 2**63, "007", "",
    b"\0\xff\r\n", "a" * 63, "b" * 64, "c" * 255, "d" * 4095, "e" * 4096, "f" * 16378, "g" * 16384]
SCORES = ["-inf", "-1.5e300", "-7", "0", "5e-324", "0.1", "3", "9007199254740993", "inf"]


def connect(port: int, table: int = 0) -> Any:
    """A client that returns replies as the server sent them."""
    client = redis.Redis(port=port, db=table, socket_timeout=nodes.PATIENCE)
    client.response_callbacks = {}
    return client


@contextlib.contextmanager
def server(program: str, directory: pathlib.Path, *options: str) -> Iterator[int]:
    """Runs the server, and gives its port once it has loaded its files."""
    (port,) = nodes.free_ports(1)
    words = [program, "--bind", "127.0.0.1", "--port", str(port), "--dir", str(directory), *options]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as process:
        def answers() -> bool:
            assert process.poll() is None, f"{program} has ended"
            with contextlib.suppress(redis.ConnectionError), connect(port) as client:
                return bool(client.execute_command("PING"))
            return False
        try:
            nodes.wait_until(answers, f"{program} answers")
            yield port
        finally:
            process.kill()


def version(client: Any) -> int:
    """The major version of Redis that the server has, or stands for."""
    return int(client.execute_command("INFO", "server").split(b"redis_version:")[1][:1])


def fill_strings(client: Any) -> None:
    run = client.execute_command
    for number, element in enumerate(ELEMENTS):
        run("SET", f"string:{number}", element)
    run("SET", b"\0\xff key", "binary")
    run("SET", 12345, "a number as the key")
    run("SET", "string:ttl", "1", "PXAT", FUTURE)
    run("PFADD", "string:hll", *range(50))


def fill_collections(client: Any) -> None:
    run = client.execute_command
    short = [element for element in ELEMENTS if len(str(element)) <= 64]
    for name, elements in (("packed", short), ("plain", ELEMENTS)):
        run("HSET", f"hash:{name}", *(word for pair in zip(elements, elements[::-1])
                                      for word in pair))
        run("SADD", f"set:{name}", *elements)
        run("ZADD", f"zset:{name}", *(word for pair in zip(SCORES * 9, elements) for word in pair))
        run("RPUSH", f"list:{name}", *elements)
        run("PEXPIREAT", f"list:{name}", FUTURE + 1)
    for bits in (15, 31, 63):
        run("SADD", f"set:int{bits}", 0, 2**bits - 1, -2**bits)
    run("RPUSH", "list:long", *(number % 7 for number in range(2500)))
    run("PEXPIREAT", "hash:packed", FUTURE)


def fill_streams(client: Any) -> None:
    run = client.execute_command
    for number in range(1, 121):
        fields = ("n", number) if number % 10 else ("other", ELEMENTS[number // 10], "x", "y")
        run("XADD", "stream", f"{1000 + number // 3}-{number % 3 * 70000}", *fields)
    run("XADD", "stream", f"{2**63 + 5}-0", *(word for each in ELEMENTS for word in (each, each)))
    for group, start in (("workers", 0), ("idle", "$")):
        run("XGROUP", "CREATE", "stream", group, start)
    for consumer in ("zoe", "ann", "zoe"):
        run("XREADGROUP", "GROUP", "workers", consumer, "COUNT", 3, "STREAMS", "stream", ">")
    run("XGROUP", "CREATECONSUMER", "stream", "workers", "nobody")
    run("XCLAIM", "stream", "workers", "ann", 0, "1001-0", "RETRYCOUNT", 7)
    run("XACK", "stream", "workers", "1001-70000")
    run("XDEL", "stream", "1002-0", "1020-0")  # the first stays pending
    run("XGROUP", "CREATE", "stream:new", "g", "$", "MKSTREAM")
    run("XADD", "stream:emptied", "MAXLEN", 0, "5-5", "a", "b")
    run("PEXPIREAT", "stream:emptied", FUTURE)


def fill(port: int) -> None:
    with connect(port) as client:
        fill_strings(client)
        fill_collections(client)
        fill_streams(client)
        if version(client) >= 7:
            client.execute_command("FUNCTION", "LOAD", LIBRARY)
    for table in TABLES[1:]:
        with connect(port, table) as client:
            client.execute_command("SET", "table", table)
            client.execute_command("SADD", "set:table", table)


def rewrite(client: Any) -> None:
    run = client.execute_command
    run("BGREWRITEAOF")
    nodes.wait_until(lambda: b"aof_rewrite_in_progress:0" in run("INFO", "persistence"),
                     "the rewrite is over")


def change(port: int) -> None:
    """Rewrites the append-only file, and logs commands whose deadlines have passed afterwards."""
    with connect(port) as client:
        run = client.execute_command
        soon = int(time.time() * 1000) + 3000
        for name in ("renewed", "expired", "moved"):
            run("SET", f"string:{name}", 1, "PXAT", soon)
            run("RPUSH", f"list:{name}", "a")
            run("PEXPIREAT", f"list:{name}", soon)
        rewrite(client)
        for name in ("renewed", "expired", "moved"):
            run("INCR", f"string:{name}")
            run("RPUSH", f"list:{name}", "b")
        for kind in ("string", "list"):
            run("RENAME", f"{kind}:moved", f"{kind}:moved-here")
            run("PEXPIREAT", f"{kind}:renewed", FUTURE)
        run("HSET", "hash:logged", "a", 1)
        run("PEXPIREAT", "hash:logged", soon)
        run("HINCRBY", "hash:logged", "a", 1)
        run("PERSIST", "hash:logged")
        assert time.time() * 1000 < soon, "the machine is too busy"
        for line in (
                "SET string:0 new", "DEL string:1", "PFADD string:hll x", "PFCOUNT string:hll",
                "HINCRBYFLOAT hash:logged a 0.5", "HDEL hash:plain 007", "SPOP set:packed 2",
                "SINTERSTORE set:both set:plain set:packed", "ZINCRBY zset:packed 1 new",
                "ZPOPMIN zset:plain", "ZRANGESTORE zset:range zset:packed 0 3",
                "LMOVE list:long list:packed LEFT RIGHT", "BLPOP list:long 1",
                "SORT set:int15 STORE list:sorted", "COPY hash:packed hash:copy DB 3",
                "XADD stream:log MAXLEN ~ 1 * a 1", "XADD stream:log * a 2",
                "XREADGROUP GROUP workers ann COUNT 2 STREAMS stream >",
                "XACK stream workers 1001-0", "XTRIM stream:log MAXLEN 1",
                "COPY stream stream:trimmed", "XTRIM stream:trimmed MAXLEN ~ 5 LIMIT 100",
                "XAUTOCLAIM stream workers zoe 0 1001-140000 COUNT 1", "SCRIPT LOAD return(1)"):
            run(*line.split())
        run("EVAL", "return redis.call('LPUSH', KEYS[1], redis.call('TIME')[1])", 1, "list:script")
        if version(client) >= 7:
            for key in ("stream", "stream:trimmed"):  # Redis 7.0 logs no read count by itself
                run("XGROUP", "SETID", key, "workers", "1003-140000", "ENTRIESREAD", 11)
            run("FUNCTION", "DELETE", "answers")
            run("FUNCTION", "LOAD", LIBRARY.replace("42", "43"))
        run("RESTORE", "zset:restored", FUTURE, run("DUMP", "zset:packed"), "ABSTTL")
        # Only newer servers have these, and ram loads all of their effect.
        for line in ("SET string:0 newer IFEQ new",
                     "MSETEX 2 string:m1 1 string:m2 2 EX 4000000000",
                     "BITOP DIFF string:diff string:0 string:2", "DELIFEQ string:3 127",
                     "DELEX string:4 IFEQ 128", "HSETEX hash:logged FNX FIELDS 2 b 1 c 2",
                     "HGETDEL hash:logged FIELDS 1 b", "XADD stream:log KEEPREF MAXLEN 5 * a 3",
                     "XDELEX stream IDS 1 1030-0", "XACKDEL stream workers IDS 1 1000-70000"):
            with contextlib.suppress(redis.ResponseError):
                run(*line.split())


def add_what_ram_lacks(port: int) -> None:
    with connect(port) as client:
        client.execute_command("FLUSHALL")
        client.execute_command("FUNCTION", "FLUSH")
        rewrite(client)
        for line in ("SET before 1", f"HSETEX packed PXAT {FUTURE} FIELDS 1 a 1", "HSET packed b 2",
                     f"HSET plain a {'x' * 100} b 2 c 3", f"HPEXPIREAT plain {FUTURE} FIELDS 1 a",
                     f"HPEXPIREAT plain {FUTURE + 70000} FIELDS 1 b",
                     "ARSET array 0 x 5 1.5 long-enough-for-a-string", "ARINSERT array y",
                     "VADD vectors VALUES 2 1 2 e", "XADD stream 1-1 a 1",
                     "XADD stream IDMP producer id * a 2", "XGROUP CREATE stream g 0",
                     "XREADGROUP GROUP g c STREAMS stream >", "XNACK stream g FAIL IDS 1 1-1",
                     "SET after 1"):
            with contextlib.suppress(redis.ResponseError):
                client.execute_command(*line.split())


def readable(reply: Any) -> Any:
    """A reply as JSON can hold it, with hashes in place of long parts."""
    if isinstance(reply, bytes):
        return reply.decode("latin-1") if len(reply) < 60 else hashlib.sha1(reply).hexdigest()
    if not isinstance(reply, (list, tuple)):
        return reply
    items = [readable(item) for item in reply]
    return items if len(items) < 20 else [len(items), readable(json.dumps(items).encode())]


def stream_of(client: Any, key: bytes, has_counters: bool) -> Any:
    run = client.execute_command

    def fields(reply: Any, *names: bytes) -> Any:
        return [dict(zip(reply[::2], reply[1::2]))[name] for name in names]
    counters = (b"max-deleted-entry-id", b"entries-added") if has_counters else ()
    groups = []
    for group in run("XINFO", "GROUPS", key):
        pending = run("XPENDING", key, group[1], "-", "+", 10**6)
        groups.append([
            fields(group, b"name", b"last-delivered-id", *[b"entries-read"] * has_counters),
            [consumer[1] for consumer in run("XINFO", "CONSUMERS", key, group[1])],
            [(entry, consumer, count) for entry, consumer, _, count in pending]])
    return [run("XRANGE", key, "-", "+"),
            fields(run("XINFO", "STREAM", key), b"last-generated-id", *counters), groups]


def value_of(client: Any, key: bytes, has_counters: bool = True) -> Any:
    run = client.execute_command
    kind = run("TYPE", key)
    value: Any
    if kind == b"hash":
        flat = run("HGETALL", key)
        value = sorted(zip(flat[::2], flat[1::2]))
    elif kind == b"set":
        value = sorted(run("SMEMBERS", key))
    elif kind == b"zset":
        flat = run("ZRANGE", key, 0, -1, "WITHSCORES")
        value = [(member, repr(float(score))) for member, score in zip(flat[::2], flat[1::2])]
    elif kind == b"list":
        value = run("LRANGE", key, 0, -1)
    elif kind == b"stream":
        value = stream_of(client, key, has_counters)
    else:
        value = run("GET", key)
        if value is not None and value.startswith(b"HYLL"):
            value = value[:8] + value[16:]  # without the cached count
    return readable([kind, value])


def contents(port: int, is_redis_6: bool = False) -> dict[str, Any]:
    """The type, value and deadline of every key, and the functions.

    Redis 6.2 has no functions, no counters of streams, and no command for exact deadlines.
    """
    found = {}
    for table in TABLES:
        with connect(port, table) as client:
            run = client.execute_command
            for key in run("KEYS", "*"):
                deadline = run("TTL", key) > 0 if is_redis_6 else run("PEXPIRETIME", key)
                value = value_of(client, key, has_counters=not is_redis_6)
                found[f"{table} {readable(key)}"] = [value, deadline]
            if not is_redis_6:
                found["functions"] = [readable(library[-1])
                                      for library in run("FUNCTION", "LIST", "WITHCODE")]
    return found


def write_json(path: pathlib.Path, found: dict[str, Any]) -> None:
    lines = (f"{json.dumps(key)}: {json.dumps(found[key])}" for key in sorted(found))
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="ascii")


def write_files(program: str, target: pathlib.Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    # tidy: peer: with this policy, the snapshot has an access frequency before each key
    lfu = ("--maxmemory-policy", "allkeys-lfu")
    with tempfile.TemporaryDirectory() as name, \
            server(program, pathlib.Path(name), *AOF_OPTIONS, *lfu) as port, \
            connect(port) as client:
        work = pathlib.Path(name)
        run = client.execute_command
        is_redis_6 = version(client) < 7

        def keep_aof(to: str) -> None:
            run("PING")  # the server writes its log before it reads another request
            if is_redis_6:
                shutil.copyfile(work / "my.aof", target / to)
            else:
                shutil.copytree(work / "appendonlydir", target / to)
        fill(port)
        run("SAVE")
        shutil.copyfile(work / "dump.rdb", target / "dump.rdb")
        write_json(target / "rdb.json", contents(port, is_redis_6))
        write_json(target / "payloads.json", {
            key.decode(): run("DUMP", key).hex() for key in run("KEYS", "*")
            if key.startswith((b"hash", b"set", b"zset", b"list", b"stream"))})
        change(port)
        keep_aof("aof")  # before the server logs that keys have expired
        nodes.wait_until(lambda: not run("EXISTS", "string:expired"), "the deadlines have passed")
        write_json(target / "aof.json", contents(port, is_redis_6))
        if run("COMMAND", "INFO", "HSETEX") != [None]:
            add_what_ram_lacks(port)
            run("SAVE")
            shutil.copyfile(work / "dump.rdb", target / "newer.rdb")
            keep_aof("newer")


if __name__ == "__main__":
    write_files(sys.argv[1], pathlib.Path(sys.argv[2]))
