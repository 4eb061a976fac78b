"""Which shard serves a slot: splits, hints, recoveries and repairs.

A shard is one atomic log. Two abstractions keep the state finite without counters:

- A shard has no values. It has the set of slots whose last acknowledged write it holds.
- The row `self` has no revision. Whatever is conditional on that revision is stored with the
  shard, may take effect at any time, and is dropped when the row is rewritten.

Sets of slots and of shards are bit masks. A shard's number is its split id.
"""

from dataclasses import dataclass
from functools import cache
from typing import Iterator, NamedTuple

from state_search import Rules

STARTED = ("serving", "stopped", "granted")


class Row(NamedTuple):
    number: int
    first: int
    epoch: int = 0
    slots: int = 0  # left out in epoch 0, where they supersede nothing

    def supersedes(self, other: "Row") -> bool:
        return (self.epoch > other.epoch and self.number != other.number
                and self.slots & other.first != 0)


Map = frozenset[Row]


class Repair(NamedTuple):
    """One run of `ram shard repair`."""

    asked: int
    found: Map  # the started shards, and those of their maps
    emptied: int = 0  # the shards whose members have all answered that they have no data


class Shard(NamedTuple):
    phase: str  # one of STARTED, or: forking, waiting, gone
    slots: int
    current: int
    parent: int = -1
    child: int = 0  # of the open split
    known: Map = frozenset()  # the other shards
    epoch: int = 0
    in_doubt: bool = False
    held: int = 0  # the slots that it served until a hint put it in doubt
    grants: int = 0  # the children whose GRANT is proposed
    answers: frozenset[str] = frozenset()
    repairs: frozenset[Repair] = frozenset()


class Deployment(NamedTuple):
    shards: tuple[Shard, ...]
    hints: frozenset[Map] = frozenset()  # all that could ever be sent
    survivors: frozenset[tuple[int, Shard]] = frozenset()  # nodes that are cut off
    cut_offs: int = 0
    has_lied: bool = False
    has_lost_child: bool = False
    epoch: int = 0  # the operator's clock

    def update(self, number: int, shard: Shard) -> "Deployment":
        return self._replace(shards=(*self.shards[:number], shard, *self.shards[number + 1:]))

    def mark(self, slots: int, is_current: bool) -> "Deployment":
        """Sets whether `slots` are current, in all shards and survivors."""
        def marked(shard: Shard) -> Shard:
            current = shard.current | slots if is_current else shard.current & ~slots
            return shard._replace(current=0 if shard.phase == "gone" else current & shard.slots)

        return self._replace(shards=tuple(map(marked, self.shards)), survivors=frozenset(
            (number, marked(survivor)) for number, survivor in self.survivors))


Steps = Iterator[tuple[str, Deployment]]


def bits(mask: int) -> list[int]:
    return [number for number in range(mask.bit_length()) if mask >> number & 1]


def first_slot(shard: Shard) -> int:
    return shard.slots & -shard.slots


def owned(state: Deployment, shard: Shard) -> int:
    if shard.phase == "granted":
        return shard.slots & first_slot(state.shards[shard.child]) - 1
    return shard.slots if shard.phase in STARTED else 0


def served(state: Deployment, shard: Shard) -> int:
    return 0 if shard.in_doubt else owned(state, shard)


def own_row(number: int, shard: Shard) -> Row:
    return Row(number, first_slot(shard), shard.epoch, shard.slots if shard.epoch else 0)


@cache
def merged(rows: Map) -> Map:
    """The newest row of each shard, unless it is superseded. In one epoch, a range only shrinks."""
    newest = {row.number: row for row in sorted(rows, key=lambda row: (row.epoch, -row.slots))}
    return frozenset(row for row in newest.values()
                     if not any(other.supersedes(row) for other in newest.values()))


@cache
def without(rows: Map, number: int) -> Map:
    return frozenset(row for row in rows if row.number != number)


def has(rows: Map, number: int) -> bool:
    return without(rows, number) != rows


def narrowed(shard: Shard, known: Map) -> Shard:
    """Takes the map `known`, ends the range at its next shard, and sweeps."""
    slots = shard.slots
    for row in known:
        if row.first > first_slot(shard):
            slots &= row.first - 1
    return shard._replace(slots=slots, current=shard.current & slots, known=known)


def gone(shard: Shard) -> Shard:
    return Shard("gone", shard.slots, 0, shard.parent)


def publish(state: Deployment, number: int, shard: Shard) -> Deployment:
    """Updates a shard. Its hint may arrive anywhere, at any later time, or never."""
    if shard.phase in STARTED and (shard.known or shard.epoch) and not shard.in_doubt:
        state = state._replace(hints=state.hints | {shard.known | {own_row(number, shard)}})
    return state.update(number, shard)


@dataclass
class SlotHandover(Rules[Deployment]):
    slots: int
    splits: int  # cancelled ones count
    recoveries: int = 0
    repairs_at_once: int = 1
    may_lie: bool = False  # the operator declares a running child dead
    may_lose_child: bool = False  # a granted child loses all its nodes
    may_move: bool = False  # the old addresses of a running shard have nodes without data

    def initial(self) -> Deployment:
        everything = (1 << self.slots) - 1
        return Deployment((Shard("serving", everything, everything),))

    def rewrite(self, state: Deployment, number: int, shard: Shard) -> Deployment:
        """Logs a new row `self`."""
        return publish(state, number, shard._replace(
            child=shard.child if shard.phase in ("stopped", "granted") else 0,
            grants=shard.grants if self.bug == "lategrant" else 0,
            answers=shard.answers if self.bug == "oldgrant" else frozenset(),
            repairs=shard.repairs if self.bug == "laterepair" else frozenset()))

    def actions(self, state: Deployment) -> Steps:
        for number, shard in enumerate(state.shards):
            if shard.in_doubt or shard.repairs:
                yield from self.repair(state, number, shard)
            if shard.in_doubt:
                continue
            if shard.phase == "forking":
                yield f"{number} elects a leader", state.update(
                    number, shard._replace(phase="waiting"))
            elif shard.phase == "waiting":
                yield from self.ask_parent(state, number, shard)
            elif shard.phase == "gone" and has(state.shards[shard.parent].known, number):
                # Only a repair with --accept-loss lets it serve, so its data counts as current.
                yield f"{number} returns empty", state.update(number, shard._replace(
                    phase="waiting", in_doubt=True)).mark(shard.slots, True)
            elif shard.phase in STARTED:
                yield from self.write(state, number, shard)
                yield from self.split(state, number, shard)
                yield from self.exchange_hints(state, number, shard)

    def write(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if shard.phase == "stopped" and self.bug != "stopexpires":
            return
        for slot in bits(shard.slots if self.bug == "frontcheck" else served(state, shard)):
            yield f"{number} changes slot {slot}", state.mark(1 << slot, False).update(
                number, shard)

    def split(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if shard.phase == "serving" and len(state.shards) <= self.splits:
            for slot in bits(shard.slots)[1:]:
                upper = shard.slots >> slot << slot
                new = len(state.shards)
                child = Shard("forking", upper, shard.current & upper, number,
                              known=shard.known | {own_row(number, shard)}, epoch=shard.epoch)
                kept = shard.current & ~upper if self.bug == "earlysweep" else shard.current
                yield f"STOP at {number}: {new} gets the slots from {slot}", self.rewrite(
                    state._replace(shards=(*state.shards, child)), number,
                    shard._replace(phase="stopped", child=new, current=kept))
        may_cancel = {"stopped": self.bug != "nocancel", "granted": self.bug == "latecancel"}
        if may_cancel.get(shard.phase):
            yield f"CANCEL at {number}", self.rewrite(
                state, number, shard._replace(phase="serving"))
        is_child_gone = state.has_lost_child and state.shards[shard.child].phase == "gone"
        if shard.phase == "granted" and is_child_gone:
            yield f"the operator puts {number} in doubt", self.rewrite(
                state, number, shard._replace(in_doubt=True))
        for new in bits(shard.grants):
            yield f"GRANT of {new} at {number}", self.rewrite(
                state, number, shard._replace(phase="granted", child=new, grants=0))

    def ask_parent(self, state: Deployment, number: int, shard: Shard) -> Steps:
        parent = state.shards[shard.parent]
        is_open = parent.child == number or (self.bug == "anychild" and parent.child != 0)
        if not parent.in_doubt and is_open and parent.phase == "stopped":
            yield f"{shard.parent} hears that {number} is ready", state.update(
                shard.parent, parent._replace(grants=parent.grants | 1 << parent.child))
        elif not parent.in_doubt and parent.phase != "waiting":
            answer = "granted" if is_open or has(parent.known, number) else "cancelled"
            yield f"{shard.parent} answers {number}: {answer}", state.update(
                number, shard._replace(answers=shard.answers | {answer}))
        if "granted" in shard.answers or self.bug == "nogrant":
            yield f"START at {number}", self.rewrite(state, number, shard._replace(phase="serving"))
        if "cancelled" in shard.answers or self.bug == "hearsay":
            yield f"{number} discards its data", state.update(number, gone(shard))

    def exchange_hints(self, state: Deployment, number: int, shard: Shard) -> Steps:
        own = own_row(number, shard)
        for rows in {merged(hint | shard.known | {own}) for hint in state.hints}:
            known = without(rows, number)
            if known == shard.known:
                continue
            claimed = shard.slots if self.bug == "grandchild" else owned(state, shard)
            granted = shard.child if shard.phase == "granted" else -1
            outside = frozenset(row for row in known if not row.first & shard.slots)
            if own not in rows or any(row.first & claimed for row in without(known, granted)):
                if self.bug != "deaf":
                    yield f"a hint puts {number} in doubt", self.rewrite(
                        state, number,
                        shard._replace(in_doubt=True, held=owned(state, shard), known=outside))
            elif has(known, granted):
                yield f"FINISH at {number}", self.rewrite(
                    state, number, narrowed(shard, known)._replace(phase="serving"))
            else:
                yield f"{number} learns of {sorted(outside - shard.known)}", publish(
                    state, number, shard._replace(known=outside))

    def repair(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if shard.in_doubt and len(shard.repairs) < self.repairs_at_once:
            yield f"a repair of {number} begins", state.update(
                number, shard._replace(repairs=shard.repairs | {Repair(1 << number, shard.known)}))
        for run in shard.repairs:
            rest = shard._replace(repairs=shard.repairs - {run})
            unasked = bits((1 << len(state.shards)) - 1 & ~run.asked)
            # Only the row of a started shard keeps its slots, wherever it may run.
            if not unasked and (all(has(run.found, other) for other in bits(run.emptied))
                                or self.bug == "emptychild"):
                yield self.end_repair(state, number, rest, run.found)
            elif not unasked:
                yield f"the repair of {number} is refused", state.update(number, rest)
            for other in unasked[:1]:
                if self.may_move and state.shards[other].phase != "gone":
                    further = Repair(run.asked | 1 << other, run.found, run.emptied | 1 << other)
                    yield f"the repair of {number} finds no data at {other}", state.update(
                        number, rest._replace(repairs=rest.repairs | {further}))
                for label, after, found in self.question(state, number, other):
                    further = Repair(run.asked | 1 << other, merged(run.found | found), run.emptied)
                    yield f"the repair of {number} {label} {other}", after.update(
                        number, rest._replace(repairs=rest.repairs | {further}))

    def end_repair(self, state: Deployment, number: int, shard: Shard,
                   found: Map) -> tuple[str, Deployment]:
        rows = merged(found | {own_row(number, shard)})
        if shard.held and not has(rows, number):
            return f"{number} is superseded, and restarted empty", state.update(number, gone(shard))
        serves = number == 0 or has(found, number) or (
            self.bug == "ghoststart" and shard.phase in STARTED)
        shard = narrowed(shard, without(rows, number))
        # Until some repair has another shard in its range, epochs would only add states.
        matters = state.epoch or sum(first_slot(one) & shard.slots != 0 for one in state.shards) > 1
        if serves and matters and self.bug != "noepoch":
            state = state._replace(epoch=state.epoch + 1)
            shard = shard._replace(epoch=state.epoch)
        return f"REPAIR at {number}", self.rewrite(state, number, shard._replace(
            phase="serving" if serves else "waiting", in_doubt=False,
            held=shard.held & ~shard.slots))

    def question(self, state: Deployment, repaired: int,
                 number: int) -> Iterator[tuple[str, Deployment, Map]]:
        """What a repair does with another shard, and which started shards it finds there."""
        other = state.shards[number]
        is_child = other.parent == repaired
        if number == state.shards[repaired].parent and other.in_doubt and self.bug != "childfirst":
            return
        if is_child and self.may_lie and not state.has_lied:
            yield "goes on without", state._replace(has_lied=True), frozenset()
        found = other.known
        if other.phase in STARTED:
            if other.phase == "granted" and other.child == repaired:
                found |= {own_row(repaired, state.shards[repaired])}
            # A recovered shard's START may never have committed. Only its parent accepts that.
            if is_child or not other.in_doubt:
                found |= {own_row(number, other)}
            yield "asks", state, found
        elif self.bug != "nofence" and (is_child or self.bug != "fencechildren"):
            # A grandchild, too: its parent may have forgotten that it ever started.
            yield "fences", self.rewrite(state, number, other), frozenset()
        else:
            yield "passes", state, frozenset()

    def faults(self, state: Deployment) -> Steps:
        for number, shard in enumerate(state.shards):
            if shard.phase == "forking":
                yield f"the founders of {number} die", state.update(number, gone(shard))
            elif shard.phase != "gone" and state.cut_offs < self.recoveries:
                yield from self.cut_off(state, number, shard)
            if self.may_lie and shard.phase == "granted" and not state.has_lied:
                yield f"the operator puts {number} in doubt", self.rewrite(
                    state._replace(cut_offs=1), number, shard._replace(in_doubt=True))
            if self.may_lose_child and shard.phase == "granted" and not state.has_lost_child:
                child = state.shards[shard.child]
                yield f"{shard.child} loses all its nodes", state._replace(
                    has_lost_child=True).update(shard.child, gone(child)).mark(child.slots, True)
        for number, survivor in state.survivors:
            if state.shards[number].phase != "gone":
                yield f"{number} is recovered from that node", self.recover(state, number, survivor)

    def cut_off(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if any(number == other for other, _ in state.survivors):
            return
        # A leader's log can end with a GRANT or a START that never commits.
        tail = ["granted"] if shard.grants else ["serving"] if "granted" in shard.answers else []
        for phase in [shard.phase, *tail]:
            survivor = Shard(phase, shard.slots, shard.current, shard.parent, shard.child,
                             shard.known, shard.epoch, in_doubt=self.bug != "nodoubt")
            yield f"a node of {number} is cut off, {phase} by its log", state._replace(
                survivors=state.survivors | {(number, survivor)}, cut_offs=state.cut_offs + 1)

    def recover(self, state: Deployment, number: int, survivor: Shard) -> Deployment:
        """Writes may be lost, except in the slots that only another shard owns."""
        lost = state.shards[number]
        disputed = lost.slots if lost.phase in STARTED else 0
        safe = 0
        for other, shard in enumerate(state.shards):
            safe |= owned(state, shard) & ~(disputed if other <= number else owned(state, lost))
        state = state._replace(survivors=state.survivors - {(number, survivor)})
        return state.update(number, survivor).mark(~safe, True)

    def violation(self, state: Deployment) -> str:
        if any(shard.held and not shard.in_doubt for shard in state.shards):
            return "a repair has taken slots from the shard that served them last"
        if state.has_lied:
            return ""  # It must still settle.
        taken = 0
        for number, shard in enumerate(state.shards):
            slots = served(state, shard)
            if slots & taken:
                return "two shards serve a slot"
            taken |= slots
            if slots & ~shard.current:
                return f"{number} serves a slot without its last write"
            if shard.in_doubt and not state.cut_offs and not state.has_lost_child:
                return f"{number} is in doubt without a disaster"
        return ""

    def is_settled(self, state: Deployment) -> bool:
        running = [shard for shard in state.shards if shard.phase != "gone"]
        slots = sorted(slot for shard in running for slot in bits(served(state, shard)))
        rows = frozenset(own_row(number, shard) for number, shard in enumerate(state.shards)
                         if shard.phase != "gone")
        return (slots == list(range(self.slots))
                and all(shard.phase == "serving" for shard in running)
                and all(state.shards[row.number].known == rows - {row} for row in rows))
