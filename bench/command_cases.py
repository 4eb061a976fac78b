"""The arguments and the data with which bench/commands runs each data command."""

import dataclasses
import functools
import re
from typing import Any, Iterator

# By the kind of data, the cases that run on it. In "A; B", A prepares and only B is measured. In
# "B < C, D", C and D undo B afterwards, so that the key needs no refill.
#
#   {k}  the key                 {i}  the number of an element that no earlier request has used
#   {d}  an absent key           {e}  that element
#   {n}  its number of elements  {u}  2, 3, 4 ... in the order of the requests to this key
#   {dump}  the key's DUMP
#
# With "two ...", the key {k}+ shares half of its elements with {k}. A case can start with marks:
#
#   !  It works only once on a key.
#   ?  Correct servers can differ in their replies.
#   0  It replies 0, which otherwise means that a case has missed its data.
_CASES = {
    "string": """
        GET {k} | MGET {k} {k} | STRLEN {k} | GETRANGE {k} {i} {i} | SUBSTR {k} 0 15 | DIGEST {k}
        GETBIT {k} 1 | BITCOUNT {k} | BITFIELD_RO {k} GET u8 {i} | SET {d} ss; LCS {k} {d} LEN
        APPEND {k} {e} | SETRANGE {k} {i} x | BITFIELD {k} INCRBY u8 {i} 1
        BITOP XOR {d} {k} {k} | GETEX {k} EX 1000 | !GETDEL {k} | !GETSET {k} {e}
        !SET {k} {e} | !SETEX {k} 1000 {e} | !PSETEX {k} 1000000 {e} | !DELEX {k} IFNE x""",
    "zeros": "BITPOS {k} 1 | 0SETBIT {k} {i} 1",
    "table": """
        DBSIZE | ?RANDOMKEY | ?SCAN 0 | KEYS *5 | !FLUSHDB | !FLUSHALL
        SETNX {d} {e} | MSET {d} {e} {d}+ {e} | MSETNX {d} {e} {d}+ {e}
        MSETEX 2 {d} {e} {d}+ {e} EX 1000 | SET {d} {e}; DELIFEQ {d} {e}
        SET {d} 9; INCR {d} | SET {d} 9; DECR {d} | SET {d} 9; INCRBY {d} 2
        SET {d} 9; DECRBY {d} 2 | SET {d} 9; INCRBYFLOAT {d} 0.5
        SET {d} 9; INCREX {d} BYINT 2 EX 1000""",
    "two hyperloglogs": """
        PFCOUNT {k} | PFCOUNT {k} {k}+ | 0PFADD {k} x{e} | PFMERGE {d} {k} {k}+""",
    "hash": """
        HGET {k} {e} | HMGET {k} {e} x | HEXISTS {k} {e} | HSTRLEN {k} {e} | HLEN {k}
        HGETALL {k} | HKEYS {k} | HVALS {k} | ?HRANDFIELD {k} | ?HSCAN {k} 0
        EXISTS {k} | TYPE {k} | TOUCH {k} | ?DUMP {k} | ?MEMORY USAGE {k}
        ?OBJECT ENCODING {k} | OBJECT REFCOUNT {k}
        HSET {k} x{e} {i} | HMSET {k} {e} x | HSETNX {k} x{e} {i} | HDEL {k} {e}
        HINCRBY {k} {e} 1 | HINCRBYFLOAT {k} {e} 0.5 | HGETDEL {k} FIELDS 1 {e}
        HEXPIRE {k} 1000 FIELDS 1 {e} | HPEXPIRE {k} 1000000 FIELDS 1 {e}
        HEXPIREAT {k} 9999999999 FIELDS 1 {e} | HPEXPIREAT {k} 9999999999000 FIELDS 1 {e}
        HSETEX {k} EX 1000 FIELDS 1 {e} x | HGETEX {k} EX 1000 FIELDS 1 {e}
        COPY {k} {d} | RESTORE {d} 0 {dump} | !DEL {k} | !UNLINK {k}""",
    "hash with TTLs": """
        ?HTTL {k} FIELDS 1 {e} | ?HPTTL {k} FIELDS 1 {e} | HEXPIRETIME {k} FIELDS 1 {e}
        HPEXPIRETIME {k} FIELDS 1 {e} | HPERSIST {k} FIELDS 1 {e}""",
    "list": """
        LLEN {k} | LINDEX {k} -{i} | LPOS {k} {e} | LRANGE {k} 0 -1 | SORT_RO {k} ALPHA
        LPUSH {k} {e} | RPUSH {k} {e} | LPUSHX {k} {e} | RPUSHX {k} {e} | LSET {k} -{i} {e}
        LPOP {k} | RPOP {k} | LMPOP 1 {k} LEFT | BLPOP {k} 0 | BRPOP {k} 0 | BLMPOP 0 1 {k} LEFT
        RPOPLPUSH {k} {d} | LMOVE {k} {d} LEFT RIGHT
        BRPOPLPUSH {k} {d} 0 | BLMOVE {k} {d} LEFT RIGHT 0
        LTRIM {k} 1 -1 | LREM {k} 1 {e} | LINSERT {k} BEFORE {e} x | SORT {k} ALPHA STORE {d}
        EXPIRE {k} 1000 | PEXPIRE {k} 1000000 | EXPIREAT {k} 9999999999
        PEXPIREAT {k} 9999999999000 | !RENAME {k} {d} < RENAME {d} {k}
        !RENAMENX {k} {d} < RENAMENX {d} {k} | !MOVE {k} 1 < SELECT 1, MOVE {k} 0, SELECT 0""",
    "list with a TTL": """
        ?TTL {k} | ?PTTL {k} | EXPIRETIME {k} | PEXPIRETIME {k}
        !PERSIST {k} < EXPIREAT {k} 9999999999""",
    "set": """
        SCARD {k} | SISMEMBER {k} {e} | SMISMEMBER {k} {e} x | SMEMBERS {k} | ?SRANDMEMBER {k}
        ?SSCAN {k} 0 | SADD {k} x{e} | SREM {k} {e} | SMOVE {k} {d} {e} | ?SPOP {k}""",
    "two sets": """
        SUNION {k} {k}+ | SINTER {k} {k}+ | SDIFF {k} {k}+ | SINTERCARD 2 {k} {k}+
        SUNIONSTORE {d} {k} {k}+ | SINTERSTORE {d} {k} {k}+ | SDIFFSTORE {d} {k} {k}+""",
    "sorted set": """
        ZCARD {k} | ZSCORE {k} {e} | ZMSCORE {k} {e} x | ZRANK {k} {e} | ZREVRANK {k} {e}
        ZCOUNT {k} {i} +inf | ZRANGE {k} 0 -1 WITHSCORES | ZREVRANGE {k} 0 9
        ZRANGEBYSCORE {k} {i} +inf LIMIT 0 10 | ZREVRANGEBYSCORE {k} {i} -inf LIMIT 0 10
        ?ZRANDMEMBER {k} | ?ZSCAN {k} 0 | ZADD {k} {i} x{e} | ZINCRBY {k} 1000 {e} | ZREM {k} {e}
        ZPOPMIN {k} | ZPOPMAX {k} | ZMPOP 1 {k} MIN | BZPOPMIN {k} 0 | BZPOPMAX {k} 0
        BZMPOP 0 1 {k} MIN | ZREMRANGEBYRANK {k} {u} {u} | ZREMRANGEBYSCORE {k} {i} {i}
        ZRANGESTORE {d} {k} 0 -1""",
    "equal scores": """
        ZLEXCOUNT {k} [{e} + | ZRANGEBYLEX {k} [{e} + LIMIT 0 10
        ZREVRANGEBYLEX {k} [{e} - LIMIT 0 10 | ZREMRANGEBYLEX {k} [{e} [{e}""",
    "two sorted sets": """
        ZUNION 2 {k} {k}+ | ZINTER 2 {k} {k}+ | ZDIFF 2 {k} {k}+ | ZINTERCARD 2 {k} {k}+
        ZUNIONSTORE {d} 2 {k} {k}+ | ZINTERSTORE {d} 2 {k} {k}+ | ZDIFFSTORE {d} 2 {k} {k}+""",
    "places": """
        ?GEOPOS {k} {e} | GEOHASH {k} {e} | GEODIST {k} {e} element:00000001
        GEOSEARCH {k} FROMMEMBER {e} BYRADIUS 1 km ASC | GEORADIUS_RO {k} 13 52 1 km
        GEORADIUSBYMEMBER_RO {k} {e} 1 km | GEOADD {k} 13.{i} 52 x{e}
        GEOSEARCHSTORE {d} {k} FROMMEMBER {e} BYRADIUS 1 km | GEORADIUS {k} 13 52 1 km STORE {d}
        GEORADIUSBYMEMBER {k} {e} 1 km STORE {d}""",
    "stream": """
        XLEN {k} | XRANGE {k} {i} + COUNT 10 | XREVRANGE {k} {i} - COUNT 10
        XREAD COUNT 10 STREAMS {k} {u} | XPENDING {k} g | ?XINFO STREAM {k} | XINFO GROUPS {k}
        ?XINFO CONSUMERS {k} g | ?XADD {k} * f {e} | XDEL {k} {i} | XDELEX {k} IDS 1 {i}
        XTRIM {k} MINID {u} | XSETID {k} {n}-1 | XREADGROUP GROUP g c COUNT 1 STREAMS {k} >
        XACK {k} g {u} | XACKDEL {k} g IDS 1 {u} | XNACK {k} g FAIL IDS 1 {u}
        XCLAIM {k} g d 0 {u} | XAUTOCLAIM {k} g d 0 {u} COUNT 1 | XGROUP SETID {k} g {i}
        XGROUP CREATE {k} {e} 0 | XGROUP CREATE {k} {e} 0; XGROUP DESTROY {k} {e}
        XGROUP CREATECONSUMER {k} g {e} | XCLAIM {k} g {e} 0 {u}; XGROUP DELCONSUMER {k} g {e}""",
}
# ram's own commands have no peer, and scripts are in bench/transactions. OBJECT IDLETIME always
# fails, and OBJECT FREQ needs an eviction policy, which would change the cost of other commands.
# The CLUSTER commands need cluster mode, in which the cases with several keys would be refused.
_NOT_MEASURED = re.compile(r"ram\.|cluster\||function\||eval|fcall|object\|(freq|idletime)")

CommandTable = dict[str, list[bytes]]  # the flags of each command, and of each "command|subcommand"


@dataclasses.dataclass(frozen=True)
class Case:
    kind: str
    prepare: str  # or empty
    command: str
    undo: str  # or empty
    once: bool
    replies_vary: bool
    replies_zero: bool

    def label(self) -> str:
        return self.command.replace("{", "").replace("}", "")

    def undoes_itself(self) -> bool:
        return self.undo.split()[:1] == self.command.split()[:1]

    def name(self, table: CommandTable) -> str:
        words = self.command.lower().split()
        subcommand = "|".join(words[:2])
        return subcommand if subcommand in table else words[0]


def all_cases() -> Iterator[Case]:
    for kind, text in _CASES.items():
        for marks, commands in re.findall(r"([!?0]*)([A-Z][^|\n]*)", text):
            prepare, _, command = commands.strip().rpartition("; ")
            command, _, undo = command.partition(" < ")
            yield Case(kind, prepare, command, undo, "!" in marks, "?" in marks, "0" in marks)


def command_table(reply: Any) -> CommandTable:
    """From the reply to COMMAND."""
    return {row[0].decode(): row[2] for command in reply for row in (command, *command[9])}


def commands_without_a_case(table: CommandTable) -> set[str]:
    data = {name for name, flags in table.items()
            if {b"readonly", b"write"} & set(flags) and not _NOT_MEASURED.match(name)}
    return data - {case.name(table) for case in all_cases()}


def element(number: int) -> str:
    return f"element:{number:08}"


# The command that adds elements, and its arguments for each.
_ADD = {
    "table": ("MSET", "{e} {i}"),
    "hyperloglog": ("PFADD {k}", "{e}"),
    "hash": ("HSET {k}", "{e} {i}"),
    "hash with TTLs": ("HSETEX {k} EXAT 9999999999 FIELDS {count}", "{e} {i}"),
    "list": ("RPUSH {k}", "{e}"),
    "set": ("SADD {k}", "{e}"),
    "sorted set": ("ZADD {k}", "{i} {e}"),
    "equal scores": ("ZADD {k}", "0 {e}"),
    "places": ("GEOADD {k}", "{longitude:.3f} {latitude:.3f} {e}"),
}


@functools.lru_cache(maxsize=2)
def _arguments(pattern: str, numbers: range) -> str:
    return " ".join(pattern.format(i=i, e=element(i), longitude=13 + i % 300 / 250,
                                   latitude=52 + i // 300 / 250) for i in numbers)


def filling(kind: str, key: str, elements: int, first: int = 1) -> Iterator[str]:
    """The commands that create the data. A string has ten bytes for each element. Half of a
    stream's entries are pending for the consumer c of the group g."""
    numbers = range(first, first + elements)
    if kind.startswith("two "):
        kind = kind.removeprefix("two ").removesuffix("s")
        yield from filling(kind, key, elements)
        yield from filling(kind, key + "+", elements, 1 + elements // 2)
    elif kind == "string":
        yield f"SET {key} {'s' * 10 * elements}"
    elif kind == "zeros":
        yield f"SETBIT {key} {80 * elements - 1} 1"
    elif kind == "list with a TTL":
        yield from filling("list", key, elements)
        yield f"EXPIREAT {key} 9999999999"
    elif kind == "stream":
        yield from (f"XADD {key} {i} f {element(i)}" for i in numbers)
        yield f"XGROUP CREATE {key} g 0"
        for left in range(elements // 2, 0, -500):
            yield f"XREADGROUP GROUP g c COUNT {min(left, 500)} STREAMS {key} >"
    else:
        command, pattern = _ADD[kind]
        for at in range(0, elements, 500):
            some = numbers[at:at + 500]
            yield f"{command.format(k=key, count=len(some))} {_arguments(pattern, some)}"
