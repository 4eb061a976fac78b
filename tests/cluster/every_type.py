"""Data of every type, for tests of upgrades and restarts."""

# A collection of 3 elements is stored inline, and one of 300 as a tree.
SIZES = (3, 300)
LIBRARY = "#!lua name=l\nredis.register_function('one', function() return 1 end)"


def writes_of_every_type(suffix, size):
    for number in range(1, size + 1):
        element = f"element {number}"
        yield ("HSET", f"hash:{suffix}", element, number)
        yield ("SADD", f"set:{suffix}", element)
        yield ("SADD", f"numbers:{suffix}", -number)
        yield ("ZADD", f"zset:{suffix}", str(number / 4), element)
        yield ("RPUSH", f"list:{suffix}", element, "gap")
        yield ("XADD", f"stream:{suffix}", f"{number}-1", "field", element)
        yield ("RAM.IN", "ordered", "SET", element, number)
    yield ("PFADD", f"hll:{suffix}", *range(size * 10))
    yield ("SETBIT", f"bits:{suffix}", size * 1000, 1)
    yield ("LREM", f"list:{suffix}", 0, "gap")
    yield ("XGROUP", "CREATE", f"stream:{suffix}", "group", 0)
    yield ("XREADGROUP", "GROUP", "group", "busy", "COUNT", 1, "STREAMS", f"stream:{suffix}", ">")
    yield ("XDEL", f"stream:{suffix}", "2-1")
    yield ("EXPIREAT", f"hash:{suffix}", 4_102_444_800)


def write(node, commands):
    with node.connect() as client:
        for words in commands:
            client.call(*words)


def contents(node):
    """What was written for SIZES, the user `shop`, and the result of the function `one`."""
    with node.connect() as client:
        found = [client.call("FCALL", "one", 0), client.call("ACL", "GETUSER", "shop")]
        for size in SIZES:
            pairs = client.call("HGETALL", f"hash:{size}")
            found += [dict(zip(pairs[::2], pairs[1::2])),
                      client.call("EXPIRETIME", f"hash:{size}"),
                      sorted(client.call("SMEMBERS", f"set:{size}")),
                      sorted(client.call("SMEMBERS", f"numbers:{size}")),
                      client.call("ZRANGE", f"zset:{size}", 0, -1, "WITHSCORES"),
                      client.call("LRANGE", f"list:{size}", 0, -1),
                      client.call("XRANGE", f"stream:{size}", "-", "+"),
                      client.call("XPENDING", f"stream:{size}", "group"),
                      client.call("PFCOUNT", f"hll:{size}"),
                      client.call("GET", f"bits:{size}")]
        client.call("SELECT", "ordered")
        return [*found, client.call("RAM.RANGE", "-", "+")]
