"""Shards that lose all their data, and `ram shard restore`.

Each shard is the parent of the next, and has two keys. The dump has both, and a user. Ranges are
left to slot_handover.py.
"""

from dataclasses import dataclass
from typing import Iterator, NamedTuple

from state_search import Rules

KEYS = 2


class Run(NamedTuple):
    """One restore of one shard. It may stall, or be killed, after any step."""

    has_user: bool  # by its sources
    steps: int = 0  # the definitions, each key, and then REPAIR


class Shard(NamedTuple):
    phase: str  # serving; empty: a cluster without `self`; outside: its nodes have no cluster
    keys: tuple[str, ...] = ("",) * KEYS  # each is absent, "dump" or "client"
    has_user: bool = False
    is_revoked: bool = False  # it must not serve with the user
    row: str = "members"  # in the other maps; or "bare", without members; or "none"
    runs: frozenset[Run] = frozenset()


class Deployment(NamedTuple):
    shards: tuple[Shard, ...]
    losses: int = 0
    has_overwritten: bool = False

    def update(self, number: int, shard: Shard) -> "Deployment":
        return self._replace(shards=(*self.shards[:number], shard, *self.shards[number + 1:]))

    def serving(self) -> list[Shard]:
        return [shard for shard in self.shards if shard.phase == "serving"]


Steps = Iterator[tuple[str, Deployment]]


def with_key(shard: Shard, key: int, value: str) -> Shard:
    return shard._replace(keys=(*shard.keys[:key], value, *shard.keys[key + 1:]))


@dataclass
class LostShards(Rules[Deployment]):
    shards: int
    losses: int  # each takes any set of shards
    runs_at_once: int = 1  # for each shard

    def initial(self) -> Deployment:
        return Deployment((Shard("serving", ("dump",) * KEYS, has_user=True),) * self.shards)

    def actions(self, state: Deployment) -> Steps:
        for number, shard in enumerate(state.shards):
            is_known = state.shards[number - 1].phase == "serving" and shard.row != "none"
            if shard.phase == "outside" and (number == 0 or is_known):
                yield f"{number} bootstraps", state.update(number, shard._replace(phase="empty"))
            if shard.phase == "empty" and len(shard.runs) < self.runs_at_once:
                yield from self.begin(state, number, shard)
            for run in shard.runs:
                rest = shard._replace(runs=shard.runs - {run})
                yield f"a restore of {number} ends", state.update(number, rest)
                yield from self.proceed(state, number, rest, run)

    def begin(self, state: Deployment, number: int, shard: Shard) -> Steps:
        outside = {other.row for other in state.shards if other.phase == "outside"}
        sources = [other.has_user for other in state.serving()]
        awaited = {"waitempty": "members", "waitbare": "bare"}.get(self.bug)
        if (sources and awaited in outside) or (not sources and number != 0):
            return
        takes_dump = not sources or shard.row == "bare"
        if not takes_dump and not all(sources) and not shard.runs:
            shard = shard._replace(is_revoked=True)
        has_user = any(sources) if self.bug == "anyuser" else all(sources)
        run = Run(has_user or takes_dump or self.bug == "dumpusers")
        yield f"a restore of {number} begins", state.update(
            number, shard._replace(runs=shard.runs | {run}))

    def proceed(self, state: Deployment, number: int, shard: Shard, run: Run) -> Steps:
        """Each step expects that the shard has no `self`."""
        is_empty = shard.phase == "empty"
        further = shard._replace(runs=shard.runs | {run._replace(steps=run.steps + 1)})
        if run.steps == 0 and (is_empty or self.bug == "lateusers"):
            has_user = run.has_user or (self.bug == "keepuser" and shard.has_user)
            yield f"{number} gets its definitions", state.update(
                number, further._replace(has_user=has_user))
        elif 0 < run.steps <= KEYS and (is_empty or self.bug == "latebatch"):
            key = run.steps - 1
            yield f"{number} gets key {key}", state.update(number, with_key(
                further, key, "dump"))._replace(has_overwritten=shard.keys[key] == "client")
        elif run.steps > KEYS and is_empty:
            if not state.serving():
                row = "none" if self.bug == "norows" else "bare"
                state = state._replace(shards=tuple(
                    other._replace(row=row) for other in state.shards))
            yield f"REPAIR at {number}", state.update(
                number, shard._replace(phase="serving", row="members"))

    def faults(self, state: Deployment) -> Steps:
        for number, shard in enumerate(state.shards):
            if shard.phase != "serving":
                continue
            if shard.runs:
                yield f"a client writes at {number}", state.update(
                    number, with_key(shard, KEYS - 1, "client"))
            yield f"the user is deleted at {number}", state.update(
                number, shard._replace(has_user=False))
        if self.is_settled(state) and not any(shard.has_user for shard in state.shards):
            yield "ram shard each confirms the deletion", state._replace(
                shards=tuple(shard._replace(is_revoked=True) for shard in state.shards))
        for lost in range(1, 1 << self.shards if state.losses < self.losses else 0):
            yield f"the shards {lost:b} lose their data", self.lose(state, lost)

    def lose(self, state: Deployment, lost: int) -> Deployment:
        """A restore notices that its cluster is gone, and starts over."""
        is_total = all(lost >> number & 1 or shard.phase != "serving"
                       for number, shard in enumerate(state.shards))
        shards = []
        for number, shard in enumerate(state.shards):
            if lost >> number & 1 or is_total:
                runs = shard.runs if self.bug == "othercluster" else frozenset()
                shard = Shard("outside", row=shard.row, runs=runs)
            # The survivor that has deleted the user may be among the lost.
            shards.append(shard._replace(is_revoked=shard.is_revoked and shard.phase == "serving"))
        return state._replace(shards=tuple(shards), losses=state.losses + 1)

    def violation(self, state: Deployment) -> str:
        if state.has_overwritten:
            return "a restore overwrites a client's write"
        if any(shard.has_user and shard.is_revoked for shard in state.serving()):
            return "a deleted user is back"
        if any("" in shard.keys for shard in state.serving()):
            return "a shard serves a slot without its last write"
        return ""

    def is_settled(self, state: Deployment) -> bool:
        return len(state.serving()) == self.shards
