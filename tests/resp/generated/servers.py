"""Runs batches on ram and on Redis, and finds the first difference."""

import contextlib
import dataclasses
import time
from typing import Any

import differences
import support

from .peers import comparable
from .replies import Command, Reply, Words, equal, read_reply, shown
from .sequences import FAMILIES, Batch

# ARGV is the protocol, and then for each command the number of its words and those words.
# RESP3's null is nil in Lua, which would end the list.
SCRIPT = """
redis.setresp(tonumber(ARGV[1]))
local replies, at = {}, 2
while at <= #ARGV do
  local last = at + ARGV[at]
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  replies[#replies + 1] = reply == nil and {ok = 'null'} or reply
  at = last + 1
end
return replies
"""
LAST_EVENT = b"no more events"
SHRINK_SECONDS = 20


class Server:
    """Connections to each node, in each protocol, and one that receives keyspace events."""

    def __init__(self, stack: contextlib.ExitStack, ports: list[int]) -> None:
        self.connections = {}
        for node, port in enumerate(ports):
            for protocol in (2, 3):
                raw = stack.enter_context(support.Raw(port))
                raw.ask("HELLO", protocol)
                self.connections[node, protocol] = raw
        self.control = self.connections[0, 2]
        self.listener = stack.enter_context(support.Raw(ports[-1]))
        self.listener.ask("PSUBSCRIBE", "__keyevent@*")
        self.listener.ask("SUBSCRIBE", LAST_EVENT)

    def reset(self, with_events: bool) -> None:
        self.control.ask("FLUSHALL")
        # Without `new`, which Redis also sends when RENAME or COPY replace a key.
        # tidy: peer: the events are compared too
        self.control.ask("CONFIG", "SET", "notify-keyspace-events", "EA" if with_events else "")
        self.events()

    def events(self) -> list[tuple[bytes, bytes]]:
        """The names and keys of the events since the last call."""
        same = {name: other for family in FAMILIES.values()
                for name, other in getattr(family, "SAME_EVENTS", {}).items()}
        self.control.ask("PUBLISH", LAST_EVENT, "")
        events = []
        while True:
            *_, channel, key = read_reply(self.listener.input).leaves()
            if channel == LAST_EVENT:
                return events
            name = channel.partition(b":")[2]
            events.append((same.get(name, name), key))

    def run(self, batch: Batch, requests: list[Words]) -> list[Reply]:
        """A reply for each request. If a whole transaction fails, each gets its error."""
        raw = self.connections[batch.node, batch.protocol]

        def ask(*pipeline: Words) -> list[Reply]:
            raw.send(b"".join(support.encode(*words) for words in pipeline))
            return [read_reply(raw.input) for _ in pipeline]

        if batch.mode == "alone":
            return [ask(words)[0] for words in requests]
        if batch.mode == "pipeline":
            return ask(*requests)
        if batch.mode == "multi":
            _, *queued, whole = ask(("MULTI",), *requests, ("EXEC",))
        else:
            arguments = [word for words in requests for word in (len(words), *words)]
            protocol = 2 if batch.mode == "script" else 3
            (whole,) = ask(("EVAL", SCRIPT, 0, protocol, *arguments))
            queued = [whole] * len(requests)
        if whole.is_aggregate():
            return [Reply(b"_", None) if reply == (b"+", b"null") else reply
                    for reply in whole.value]
        return [reply if reply.is_error() else whole for reply in queued]


def clipped(value: Any) -> str:
    text = repr(value)
    return text if len(text) < 1500 else f"{text[:1000]} ... {text[-400:]}"


class Diverged(Exception):
    """After a listed difference, the servers may have different data."""


class Servers:
    def __init__(self, ours: Server, theirs: Server, peer: str) -> None:
        self.ours, self.theirs, self.peer = ours, theirs, peer

    def difference(self, batches: list[Batch], with_events: bool) -> tuple[int, str] | None:
        """Starts from no keys. Returns how many batches it took to differ, and how they did."""
        self.ours.reset(with_events)
        self.theirs.reset(with_events)
        for number, batch in enumerate(batches, start=1):
            try:
                found = self.reply_difference(batch) or (with_events and self.event_difference())
            except Diverged:
                # Go on from the keys that the first batch has made.
                for server in (self.ours, self.theirs):
                    server.reset(with_events)
                    if number > 1:
                        server.run(batches[0], [command.words for command in batches[0].commands])
                        server.events()
                continue
            if found:
                return number, found
        return None

    def reply_difference(self, batch: Batch) -> str | None:
        commands: list[Command] = []
        for command in batch.commands:
            if command.before:
                commands.append(Command(command.before, lambda *_: True))
            commands.append(command)
        ours = self.ours.run(batch, [command.words for command in commands])
        # Valkey 9.1 can leave the rest of a long pipeline unparsed after a command has blocked.
        if self.peer == differences.VALKEY_9 and batch.mode == "pipeline":
            batch = dataclasses.replace(batch, mode="alone")
        theirs = self.theirs.run(batch, [
            command.instead(reply) if command.instead and not reply.is_error() else command.words
            for command, reply in zip(commands, ours, strict=True)])
        for at, (command, mine, redis) in enumerate(zip(commands, ours, theirs, strict=True)):
            mine, redis = (comparable(self.peer, batch.mode, command.words, reply)
                           for reply in (mine, redis))
            compare = equal if mine.is_error() or redis.is_error() else command.compare
            before = (comparable(self.peer, batch.mode, command.before, ours[at - 1])
                      if command.before else None)
            if compare(mine, redis, before):
                continue
            listed = differences.find(self.peer, command.words, mine.head(), redis.head())
            if listed and listed.diverges:
                raise Diverged
            if not listed:
                return (f"{' '.join(map(shown, command.words[:40]))}\n"
                        f"  ram:   {clipped(mine)}\n  Redis: {clipped(redis)}")
        return None

    def event_difference(self) -> str | None:
        ours, theirs = self.ours.events(), self.theirs.events()
        if self.peer == differences.VALKEY_9:  # its name for a TTL that is set in the past
            theirs = [(b"del" if name == b"expired" else name, key) for name, key in theirs]
        if ours == theirs:
            return None
        return f"keyspace events\n  ram:   {clipped(ours)}\n  Redis: {clipped(theirs)}"

    def shortest(self, batches: list[Batch], with_events: bool, found: str) -> str:
        """Leaves out commands for as long as the rest still differs, and describes that rest."""
        places = [(number, at) for number, batch in enumerate(batches)
                  for at in range(len(batch.commands))]

        def only(kept: list[tuple[int, int]]) -> list[Batch]:
            return [dataclasses.replace(batches[number], commands=tuple(
                batches[number].commands[at] for other, at in kept if other == number))
                for number in sorted({number for number, _ in kept})]

        deadline = time.monotonic() + SHRINK_SECONDS
        step = len(places)
        while step > 1:
            step = (step + 1) // 2
            start = 0
            while start < len(places) and time.monotonic() < deadline:
                fewer = places[:start] + places[start + step:]
                if again := self.difference(only(fewer), with_events):
                    places, found = fewer, again[1]
                else:
                    start += step
        return "\n".join([*map(str, only(places)[-20:]), "# the difference:", found])
