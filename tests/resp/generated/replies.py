"""Parsed replies, and the ways in which two of them can agree."""

import collections
import dataclasses
from typing import Any, BinaryIO, Callable, NamedTuple

Words = tuple[Any, ...]


class Reply(NamedTuple):
    """`value` is bytes, None, or a tuple of replies. A map is flat."""

    kind: bytes
    value: Any

    def is_error(self) -> bool:
        return self.kind == b"-"

    def is_aggregate(self) -> bool:
        return isinstance(self.value, tuple)

    def leaves(self) -> list[bytes]:
        """All strings and numbers in it, in order."""
        if self.is_aggregate():
            return [leaf for part in self.value for leaf in part.leaves()]
        return [] if self.value is None else [self.value]

    def shape(self) -> Any:
        """The reply without its strings and numbers."""
        if self.is_aggregate():
            return self.kind, [part.shape() for part in self.value]
        return self.kind, self.value is None

    def head(self) -> bytes:
        """Its first line in RESP."""
        if self.value is None:
            return self.kind + b"-1\r\n"
        is_sized = self.is_aggregate() or self.kind in b"$="
        return self.kind + (b"%d" % len(self.value) if is_sized else self.value) + b"\r\n"

    def without(self, names: tuple[bytes, ...]) -> "Reply":
        """Without these fields and their values, at any depth."""
        if not self.is_aggregate():
            return self
        parts = self.value
        return Reply(self.kind, tuple(part.without(names) for at, part in enumerate(parts)
                                      if parts[at - at % 2].value not in names))

    def __repr__(self) -> str:
        if self.is_aggregate():
            return f"{self.kind.decode()}{len(self.value)}{list(self.value)}"
        return self.kind.decode() + ("nil" if self.value is None else shown(self.value))


def shown(word: Any) -> str:
    text = repr(word if isinstance(word, bytes) else str(word).encode())[2:-1]
    if len(text) > 200:
        return f"{text[:20]}...({len(word)} bytes)"
    return text if text and " " not in text else f'"{text}"'


def read_reply(source: BinaryIO) -> Reply:
    line = source.readline()
    if not line.endswith(b"\r\n"):
        raise EOFError(f"closed, after {line!r}")
    kind, rest = line[:1], line[1:-2]
    if kind == b"_" or (kind in b"$*" and rest == b"-1"):
        return Reply(kind, None)
    if kind in b"$=":
        return Reply(kind, source.read(int(rest) + 2)[:-2])
    if kind in b"*~>%":
        count = int(rest) * (2 if kind == b"%" else 1)
        return Reply(kind, tuple(read_reply(source) for _ in range(count)))
    return Reply(kind, rest)


# Called with ram's reply, Redis' reply, and the reply to `Command.before`. Neither of the first two
# is an error: errors must always be equal.
Compare = Callable[[Reply, Reply, Any], bool]


def equal(ours: Reply, theirs: Reply, _: Any = None) -> bool:
    return ours == theirs


def without_negative_zero(reply: Reply) -> Reply:
    if reply.is_aggregate():
        return Reply(reply.kind, tuple(map(without_negative_zero, reply.value)))
    return Reply(reply.kind, b"0") if reply.value == b"-0" else reply


def equal_scores(ours: Reply, theirs: Reply, _: Any) -> bool:
    """Whether Redis keeps the sign of the score -0 depends on the size of the sorted set."""
    return ours == theirs or without_negative_zero(ours) == without_negative_zero(theirs)


def grouped(items: Any, width: int) -> collections.Counter[Any]:
    return collections.Counter(tuple(items[at:at + width]) for at in range(0, len(items), width))


def any_order(width: int = 1) -> Compare:
    """Equal as multisets, whose items are `width` strings each."""
    def compare(ours: Reply, theirs: Reply, _: Any) -> bool:
        return (ours.shape() == theirs.shape()
                and grouped(ours.leaves(), width) == grouped(theirs.leaves(), width))
    return compare


def whole_scan(width: int = 1) -> Compare:
    """For a scan whose COUNT is so large that it ends in one call."""
    def compare(ours: Reply, theirs: Reply, _: Any) -> bool:
        return (ours.value[0] == theirs.value[0]
                and any_order(width)(ours.value[1], theirs.value[1], None))
    return compare


def picked(distinct: bool, width: int = 1) -> Compare:
    """For random picks: as many as Redis gave, all among what `Command.before` has listed."""
    def compare(ours: Reply, theirs: Reply, before: Reply) -> bool:
        picks = grouped(ours.leaves(), width)
        return (ours.shape() == theirs.shape()
                and picks.keys() <= grouped(before.leaves(), width).keys()
                and not (distinct and any(times > 1 for times in picks.values())))
    return compare


def near(slack: int) -> Compare:
    """For times, since the two servers are not asked at once."""
    def compare(ours: Reply, theirs: Reply, _: Any) -> bool:
        if ours.kind != b":" or min(int(ours.value), int(theirs.value)) < 0:
            return ours == theirs
        return abs(int(ours.value) - int(theirs.value)) <= slack
    return compare


@dataclasses.dataclass(frozen=True)
class Command:
    words: Words
    compare: Compare = equal
    # A read that runs just before it. `compare` gets ram's reply to that.
    before: Words | None = None
    # For a write whose effect is random or depends on the clock. Given ram's reply, which is no
    # error, returns the command that has the same effect on Redis.
    instead: Callable[[Reply], Words] | None = None
    # Whether it may also be sent with a word missing, added or replaced. A command with `before`
    # or `instead` never is.
    may_damage: bool = True
    # Redis 7.0 refuses some commands in scripts that ram and later versions of Redis allow.
    in_scripts: bool = True
