"""Seeded command sequences for test_generated.py and test_round_trip.py.

Each module in families/ is one family of commands, and is found by its file. It defines:

    commands(draw)      a list of functions; each makes one command, or a list of commands
    fill(draw, key)     the commands that give an absent key a value of about `draw.size` elements
    contents(key)       a command that reads the whole value

A family without a type of its own defines only `commands`. Optional are:

    USES                names of other families whose keys its commands read
    SAME_EVENTS         keyspace events that count as another one, {b"spop": b"srem"}
    PEERS               the servers that it can be compared with, if not all
    extremes(draw)      like `commands`, for states at the limits; only for round trips

A command is a tuple of words if the replies must be equal, and otherwise a `Command`. Commands must
not block, and TTLs must be long or already over.
"""
