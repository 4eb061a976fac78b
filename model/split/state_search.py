"""A breadth-first search over all states of a model."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Generic, Iterator, TypeVar

State = TypeVar("State")


class Rules(ABC, Generic[State]):
    """States are hashable values. `bug` names the rule to break, or is empty."""

    bug = ""

    @abstractmethod
    def initial(self) -> State:
        """The state that the search starts from."""

    @abstractmethod
    def actions(self, state: State) -> Iterator[tuple[str, State]]:
        """What nodes, clients and the operator can do next."""

    def faults(self, state: State) -> Iterator[tuple[str, State]]:
        """What can go wrong next. Progress must not depend on these steps."""
        return iter(())

    def violation(self, state: State) -> str:
        return ""

    def is_settled(self, state: State) -> bool:
        """Actions alone must be able to lead from every state to such a one."""
        return True


@dataclass
class Verdict:
    states: int
    violation: str = ""
    trace: list[str] = field(default_factory=list)  # a shortest one


def search(rules: Rules[State]) -> Verdict:
    queue = [rules.initial()]
    reached_by: dict[State, tuple[State, str]] = {}
    sources: dict[State, list[State]] = {queue[0]: []}

    def failure(state: State, violation: str) -> Verdict:
        trace: list[str] = []
        while state in reached_by:
            state, label = reached_by[state]
            trace.insert(0, label)
        return Verdict(len(queue), violation, trace)

    def visit(source: State, label: str, target: State) -> list[State]:
        known = sources.get(target)
        if known is None:
            known = sources[target] = []
            reached_by[target] = source, label
            queue.append(target)
        return known

    for state in queue:
        if violation := rules.violation(state):
            return failure(state, violation)
        for label, target in rules.actions(state):
            visit(state, label, target).append(state)
        for label, target in rules.faults(state):
            visit(state, label, target)

    can_settle = [state for state in queue if rules.is_settled(state)]
    while can_settle:
        can_settle += sources.pop(can_settle.pop(), [])
    if sources:
        return failure(next(iter(sources)), "it can never settle")
    return Verdict(len(queue))
