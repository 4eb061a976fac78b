"""The rules of scripts/tidy.py for tests: they run ram and its peers with the default settings.

A test that needs a timing option of ram, or any option of a peer, gives the reason on that line or
in the comment above it:

    flags = ("--evict-after", "1s")  # tidy: timing: the default of 5 minutes is too long to wait
    options = ("--appendonly", "yes")  # tidy: peer: the append-only file is the test's input
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

FOLDERS = ("tests/", "beam/test/")

TIMING = r"(failover|evict)[-_]after|(request|script|owner|leave)[-_]timeout"
# A list of all options of Redis would go out of date, so this has their families.
PEER = (r"repl-[a-z-]+|replica-[a-z-]+|replicaof|min-replicas-[a-z-]+|save|appendonly|appendfsync"
        r"|(auto-)?aof-[a-z-]+|rdb[a-z-]*(compression|checksum)|[a-z-]+-max-[a-z]+-[a-z]+"
        r"|list-compress-depth|hll-sparse-max-bytes|enable-[a-z]+-(command|configs)|protected-mode"
        r"|cluster-enabled|databases|requirepass|masterauth|aclfile|rename-command|hz|tls-port"
        r"|dual-channel-[a-z-]+|lazyfree-[a-z-]+|activerehashing|sanitize-dump-payload")


class Rule(NamedTuple):
    name: str
    pattern: re.Pattern[str]
    remedy: str


RULES = [
    Rule("timing",
         re.compile(rf"""["'\s]--({TIMING}|max-lag|timeout)(["']|=|\s+["']?[\d$])"""  # a flag
                    rf"|\b(?i:RAM_({TIMING}))\b"  # an environment variable
                    rf"|\b({TIMING})\s*(=>|=(?!=))"  # C++, Erlang maps, TOML
                    rf"|\{{({TIMING}),|\b({TIMING}): *\d"),  # Erlang and Elixir settings
         "use the default, or give the reason: `tidy: timing: why`"),
    Rule("peer", re.compile(rf"""["'\s]--({PEER})\b|(?i:"SET"), "({PEER})"|config_set\("({PEER})"""
                            rf"|(?i:config set) ({PEER})\b|\bRedisServer\(.*\boptions="),
         "start the peer with its defaults, or give the reason: `tidy: peer: why`"),
]


def findings(path: str, text: str) -> Iterator[tuple[int, str, Rule]]:
    """The number and the matching text of each line that changes a default, with its rule."""
    if not path.startswith(FOLDERS):
        return
    for number, line in enumerate(text.split("\n"), 1):
        if line.lstrip().startswith(("#", "//", "%")):
            continue
        for rule in RULES:
            if match := rule.pattern.search(line):
                yield number, match.group(0).strip("\"' ,"), rule
