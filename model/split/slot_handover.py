"""Which shard serves a slot: splits, hints, recoveries and repairs.

A shard is one atomic log. Two abstractions keep the state finite without counters:

- A shard has no values. It has the set of slots whose last acknowledged write it holds.
- The row `self` has no revision. Whatever is conditional on that revision is stored with the
  shard, may take effect at any time, and is dropped when the row is rewritten.

Sets of slots and of shards are bit masks. A shard's number is its split id.
"""

from dataclasses import dataclass
from typing import Iterator, NamedTuple

from state_search import Rules

STARTED = ("serving", "stopped", "granted")


class Repair(NamedTuple):
    """One run of `ram shard repair`."""

    asked: int
    found: int  # the started shards, and those of their maps
    has_rival: bool = False  # another shard serves the first slot


class Shard(NamedTuple):
    phase: str  # one of STARTED, or: forking, waiting, gone
    slots: int
    current: int
    parent: int = -1
    child: int = 0  # of the open split
    known: int = 0  # the map
    in_doubt: bool = False
    grants: int = 0  # the children whose GRANT is proposed
    answers: frozenset[str] = frozenset()
    repairs: frozenset[Repair] = frozenset()


class Deployment(NamedTuple):
    shards: tuple[Shard, ...]
    hints: frozenset[int] = frozenset()  # all that were ever sent
    survivors: frozenset[tuple[int, Shard]] = frozenset()  # nodes that are cut off
    cut_offs: int = 0
    has_lied: bool = False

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


def narrowed(state: Deployment, shard: Shard, others: int) -> Shard:
    """Adds `others` to the map, ends the range at the first of them, and sweeps."""
    slots = shard.slots
    for number in bits(others):
        if first_slot(state.shards[number]) > first_slot(shard):
            slots &= first_slot(state.shards[number]) - 1
    return shard._replace(slots=slots, current=shard.current & slots, known=shard.known | others)


def recorded(state: Deployment) -> int:
    """The shards that are in some started shard's map."""
    known = 0
    for shard in state.shards:
        if shard.phase in STARTED:
            known |= shard.known
    return known


def live_hints(state: Deployment) -> frozenset[int]:
    """An assumption: if recoveries erase every record that a shard has started, its hints do not
    stay in the network until the next split."""
    return frozenset(hint for hint in state.hints if not hint & ~recorded(state))


@dataclass
class SlotHandover(Rules[Deployment]):
    slots: int
    splits: int  # cancelled ones count
    recoveries: int = 0
    repairs_at_once: int = 1
    may_lie: bool = False  # the operator declares a running child dead

    def initial(self) -> Deployment:
        everything = (1 << self.slots) - 1
        return Deployment((Shard("serving", everything, everything, known=1),))

    def rewrite(self, state: Deployment, number: int, shard: Shard) -> Deployment:
        """Logs a new row `self`."""
        return state.update(number, shard._replace(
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
            elif shard.phase == "gone" and recorded(state) >> number & 1:
                # Only a repair with --accept-loss lets it serve, so its data counts as current.
                yield f"{number} returns empty", state.update(number, shard._replace(
                    phase="waiting", in_doubt=True, known=1 << number)).mark(shard.slots, True)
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
                              known=shard.known | 1 << new)
                kept = shard.current & ~upper if self.bug == "earlysweep" else shard.current
                yield f"STOP at {number}: {new} gets the slots from {slot}", self.rewrite(
                    state._replace(shards=(*state.shards, child), hints=live_hints(state)), number,
                    shard._replace(phase="stopped", child=new, current=kept))
        may_cancel = {"stopped": self.bug != "nocancel", "granted": self.bug == "latecancel"}
        if may_cancel.get(shard.phase):
            yield f"CANCEL at {number}", self.rewrite(
                state, number, shard._replace(phase="serving"))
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
            answer = "granted" if is_open or parent.known >> number & 1 else "cancelled"
            yield f"{shard.parent} answers {number}: {answer}", state.update(
                number, shard._replace(answers=shard.answers | {answer}))
        if "granted" in shard.answers or self.bug == "nogrant":
            yield f"START at {number}", self.rewrite(state, number, shard._replace(phase="serving"))
        if "cancelled" in shard.answers or self.bug == "hearsay":
            yield f"{number} discards its data", state.update(
                number, Shard("gone", shard.slots, 0, shard.parent))

    def exchange_hints(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if shard.known != 1:
            yield f"{number} sends a hint", state._replace(hints=state.hints | {shard.known})
        for hint in state.hints:
            news = hint & ~shard.known
            if not news:
                continue
            granted = news & 1 << shard.child if shard.phase == "granted" else 0
            is_claimed = any(first_slot(state.shards[other]) & shard.slots
                             for other in bits(news & ~granted))
            if granted and not (is_claimed and self.bug == "grandchild"):
                yield f"FINISH at {number}", self.rewrite(
                    state, number, narrowed(state, shard, granted)._replace(phase="serving"))
            elif not is_claimed:
                yield f"{number} learns of {bits(news)}", state.update(
                    number, shard._replace(known=shard.known | news))
            elif self.bug != "deaf":
                # If parent and child have both forgotten a START, a third shard can bring it back.
                # The writes that the parent has taken for those slots meanwhile are lost.
                lost = shard.slots & ~narrowed(state, shard, news).slots
                yield f"a hint puts {number} in doubt", self.rewrite(
                    state, number, shard._replace(in_doubt=True)).mark(
                        lost if state.cut_offs > 1 else 0, True)

    def repair(self, state: Deployment, number: int, shard: Shard) -> Steps:
        if shard.in_doubt and len(shard.repairs) < self.repairs_at_once:
            yield f"a repair of {number} begins", state.update(
                number, shard._replace(repairs=shard.repairs | {Repair(1 << number, 0)}))
        for run in shard.repairs:
            rest = shard._replace(repairs=shard.repairs - {run})
            unasked = bits((1 << len(state.shards)) - 1 & ~run.asked)
            if not unasked:
                serves = number == 0 or run.found >> number & 1 or (
                    self.bug == "ghoststart" and shard.phase in STARTED)
                repaired = narrowed(state, rest, run.found)._replace(
                    phase="serving" if serves else "waiting", in_doubt=False)
                if serves and run.has_rival and self.bug not in ("norival", "ghoststart"):
                    yield f"the repair of {number} refuses", state.update(number, rest)
                else:
                    yield f"REPAIR at {number}", self.rewrite(state, number, repaired)
            for other in unasked[:1]:
                is_rival = served(state, state.shards[other]) & first_slot(shard) != 0
                for label, after, found in self.question(state, number, other):
                    further = Repair(run.asked | 1 << other, run.found | found,
                                     run.has_rival or is_rival)
                    yield f"the repair of {number} {label} {other}", after.update(
                        number, rest._replace(repairs=rest.repairs | {further}))

    def question(self, state: Deployment, repaired: int,
                 number: int) -> Iterator[tuple[str, Deployment, int]]:
        """What a repair does with another shard, and which started shards it finds there."""
        other = state.shards[number]
        is_child = other.parent == repaired
        if number == state.shards[repaired].parent and other.in_doubt and self.bug != "childfirst":
            return
        if is_child and self.may_lie and not state.has_lied:
            yield "goes on without", state._replace(has_lied=True), 0
        if other.phase in STARTED:
            has_granted = other.phase == "granted" and other.child == repaired
            # A recovered shard's START may never have committed. Only its parent accepts that.
            unsure = (other.in_doubt and not is_child) << number
            yield "asks", state, other.known & ~unsure | has_granted << repaired
        elif self.bug != "nofence" and (is_child or self.bug != "fencechildren"):
            # A grandchild, too: its parent may have forgotten that it ever started.
            yield "fences", self.rewrite(state, number, other), 0
        else:
            yield "passes", state, 0

    def faults(self, state: Deployment) -> Steps:
        for number, shard in enumerate(state.shards):
            if shard.phase == "forking":
                yield f"the founders of {number} die", state.update(
                    number, Shard("gone", shard.slots, 0, shard.parent))
            elif shard.phase != "gone" and state.cut_offs < self.recoveries:
                yield from self.cut_off(state, number, shard)
            if self.may_lie and shard.phase == "granted" and not state.has_lied:
                yield f"the operator puts {number} in doubt", self.rewrite(
                    state._replace(cut_offs=1), number, shard._replace(in_doubt=True))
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
                             shard.known, in_doubt=self.bug != "nodoubt")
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
            if shard.in_doubt and not state.cut_offs:
                return f"{number} is in doubt without a disaster"
        return ""

    def is_settled(self, state: Deployment) -> bool:
        running = [shard for shard in state.shards if shard.phase != "gone"]
        slots = sorted(slot for shard in running for slot in bits(served(state, shard)))
        return (slots == list(range(self.slots))
                and all(shard.phase == "serving" for shard in running)
                and len({shard.known for shard in running}) == 1)
