"""Seeded command sequences for test_generated.py.

Each module in families/ is one family of commands, and is found by its file. It defines:

    commands(draw)      a list of functions; each makes one command, or a list of commands
    fill(draw, key)     the commands that give an absent key a value of about `draw.size` elements
    contents(key)       a command that reads the whole value

A family without a type of its own defines only `commands`. Optional are:

    USES                names of other families whose keys its commands read
    SAME_EVENTS         keyspace events that count as another one, {b"spop": b"srem"}

A command is a tuple of words if the replies must be equal, and otherwise a `Command`. Commands must
not block, and TTLs must be long or already over.
"""
