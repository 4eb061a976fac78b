"""Small models of the rules that concern single nodes of a shard."""

from typing import Iterator, NamedTuple

from state_search import Rules

# The parent's log. An index stands for the state after that entry.
STOP, GRANT, FINISH, SWEEP = 1, 2, 3, 4


class Reader(NamedTuple):
    stable: int = 0
    applied: int = 0
    has_child_written: bool = False
    began_after_write: bool = False
    steps_done: int = 0
    snapshot: int = 0


class LeasedRead(Rules[Reader]):
    """A thread of a lagging lease holder reads a key that moves to the child."""

    def initial(self) -> Reader:
        return Reader()

    def actions(self, state: Reader) -> Iterator[tuple[str, Reader]]:
        if state.stable < SWEEP:
            yield f"entry {state.stable + 1} is stable", state._replace(stable=state.stable + 1)
        if state.applied < state.stable:
            yield "the node applies an entry", state._replace(applied=state.applied + 1)
        if state.stable >= GRANT:
            yield "the child writes the key", state._replace(has_child_written=True)
        middle = ["range", "snapshot"] if self.bug == "checkfirst" else ["snapshot", "range"]
        step = ["gate", *middle, "answered"][state.steps_done]
        after = state._replace(steps_done=state.steps_done + 1)
        if step == "gate" and (state.applied == state.stable or self.bug == "untouched"):
            yield "the read begins", after._replace(began_after_write=state.has_child_written)
        if step == "snapshot":
            yield "it takes its snapshot", after._replace(snapshot=state.applied)
        if step == "range" and state.applied < (FINISH if self.bug == "dumprange" else GRANT):
            yield "it finds the slot in the range", after

    def violation(self, state: Reader) -> str:
        if state.steps_done == 3 and (state.began_after_write or state.snapshot == SWEEP):
            return "a read is not linearizable"
        return ""


class Connection(NamedTuple):
    phase: str = "serving"
    unanswered: str = "abcd"
    redirected: str = ""
    applied: str = ""


class PipelinedWrites(Rules[Connection]):
    """One connection's writes cross any number of cancelled splits, and one that finishes."""

    def initial(self) -> Connection:
        return Connection()

    def actions(self, state: Connection) -> Iterator[tuple[str, Connection]]:
        for phase in {"serving": ["stopped"], "stopped": ["serving", "granted"]}.get(
                state.phase, []):
            yield f"the parent is {phase}", state._replace(phase=phase)
        write, rest = state.unanswered[:1], state._replace(unanswered=state.unanswered[1:])
        if state.phase == "serving":
            yield f"it applies {write}", rest._replace(applied=state.applied + write)
        elif state.phase == "granted":
            yield f"it redirects {write}", rest._replace(redirected=state.redirected + write)
        elif self.bug == "tryagain":
            yield f"the client retries {write}", rest._replace(unanswered=rest.unanswered + write)
        yield "the child applies a write", state._replace(
            applied=state.applied + state.redirected[:1], redirected=state.redirected[1:])

    def violation(self, state: Connection) -> str:
        return "" if "abcd".startswith(state.applied) else "writes are reordered"

    def is_settled(self, state: Connection) -> bool:
        return state.applied == "abcd"


OWNER_TIMEOUT = 3


class Timers(NamedTuple):
    """Times are the ticks that are left."""

    committed: int = 0
    applied: int = 0
    lease: int = OWNER_TIMEOUT
    renewal: int = 0  # the lease that the open read barrier will give
    barrier: int = 0
    has_child_leader: bool = False
    child_waits: int = OWNER_TIMEOUT


class LockOwner(Rules[Timers]):
    """The child frees a lock whose owner is connected to a node of the parent."""

    def initial(self) -> Timers:
        return Timers()

    def actions(self, state: Timers) -> Iterator[tuple[str, Timers]]:
        yield "a tick passes", state._replace(
            lease=max(state.lease - 1, 0), renewal=max(state.renewal - 1, 0),
            child_waits=max(state.child_waits - state.has_child_leader, 0))
        if state.has_child_leader:
            yield "GRANT", state._replace(committed=GRANT)
        elif state.committed == STOP:
            yield "the child elects a leader", state._replace(has_child_leader=True)
        else:
            yield "STOP", state._replace(committed=STOP)
        if state.applied < state.committed:
            yield "the node applies an entry", state._replace(applied=state.applied + 1)
        yield "it begins a renewal", state._replace(renewal=OWNER_TIMEOUT, barrier=state.committed)
        if 0 < state.lease < state.renewal and state.applied >= state.barrier:
            yield "it ends the renewal", state._replace(lease=state.renewal)

    def violation(self, state: Timers) -> str:
        is_open = state.applied < (GRANT if self.bug == "lateowner" else STOP)
        is_free = state.committed == GRANT and state.child_waits == 0
        return "a lock has two holders" if is_open and state.lease and is_free else ""


class Row(NamedTuple):
    revision: int = 0
    applied: int = 0
    leader: int = 0


class Rows(NamedTuple):
    sent: tuple[Row, ...] = (Row(),)
    in_map: Row = Row()


class MapRow(Rules[Rows]):
    """Another shard's map learns the leader from hints that arrive in any order."""

    def initial(self) -> Rows:
        return Rows()

    def actions(self, state: Rows) -> Iterator[tuple[str, Rows]]:
        fields = 1 if self.bug == "idlerow" else 2
        for row in state.sent:
            if row[:fields] > state.in_map[:fields] and row.leader != state.in_map.leader:
                yield f"{row} is logged", state._replace(in_map=row)

    def faults(self, state: Rows) -> Iterator[tuple[str, Rows]]:
        revision, applied, leader = state.sent[-1]
        if applied < 5:
            for label, row in (("a write", Row(revision + 1, applied + 1, leader)),
                               ("an election", Row(revision, applied + 1, 1 - leader))):
                yield label, state._replace(sent=(*state.sent, row))

    def is_settled(self, state: Rows) -> bool:
        return state.in_map.leader == state.sent[-1].leader


class Copies(NamedTuple):
    parent: str = "serving"
    roles: tuple[str, ...] = ("empty",) * 3

    def turn(self, old: str, new: str, label: str) -> Iterator[tuple[str, "Copies"]]:
        """Nodes are interchangeable, so their roles stay sorted."""
        if old in self.roles:
            roles = [*self.roles, new]
            roles.remove(old)
            yield label, self._replace(roles=tuple(sorted(roles)))


class Founders(Rules[Copies]):
    """Three copies become the child, although they restart, lag, and lose their disks."""

    def initial(self) -> Copies:
        return Copies()

    def actions(self, state: Copies) -> Iterator[tuple[str, Copies]]:
        has_quorum = state.roles.count("member") >= 2
        yield from state.turn("founder", "member", "a founder forks")
        if has_quorum:
            yield from state.turn("empty", "member", "a node joins the child")
        if state.parent == "finished":
            removed = "locked out" if self.bug == "copyfiles" else "empty"
            for role in ["founder"] if self.bug == "straggler" else ["founder", "copy"]:
                yield from state.turn(role, removed, f"the parent removes a {role}")
            return
        yield from state.turn("empty", "copy", "a node joins the parent")
        if state.parent == "stopped":
            yield "CANCEL", state._replace(parent="serving")
            if has_quorum:
                yield "GRANT, START and FINISH", state._replace(parent="finished")
        elif state.roles.count("copy") == 3:
            yield "STOP", Copies("stopped", ("founder",) * 3)
        else:
            yield from state.turn("member", "empty", "a node hears that the split is cancelled")

    def faults(self, state: Copies) -> Iterator[tuple[str, Copies]]:
        yield from state.turn("founder", "diverged" if self.bug == "snapshotfork" else "empty",
                              "a founder gets past STOP by a snapshot")
        yield from state.turn("member", "founder" if self.bug == "nofsync" else "member",
                              "a member restarts from its disk")
        is_spare = state.parent != "finished" or state.roles.count("member") == 3
        for role in ["copy", "founder", *["member"] * is_spare]:
            yield from state.turn(role, "empty", f"a {role} loses its data")

    def violation(self, state: Copies) -> str:
        return "the founders' states differ" if "diverged" in state.roles else ""

    def is_settled(self, state: Copies) -> bool:
        return state == Copies("finished", ("member",) * 3)
