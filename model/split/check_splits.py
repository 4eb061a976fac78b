#!/usr/bin/env python3
"""Checks the rules of shard splits in every state of their models.

usage: check_splits.py quick      the small state spaces, and all injected bugs
       check_splits.py long       the large state spaces
       check_splits.py NAME...    state spaces or bugs, with counterexamples
"""

import copy
import gc
import sys
from typing import Any

from lost_shards import LostShards
from node_rules import Founders, LeasedRead, LockOwner, MapRow, PipelinedWrites
from slot_handover import SlotHandover
from state_search import Rules, search

# Each state space, and the injected bugs that it must catch.
QUICK: dict[str, tuple[Rules[Any], str]] = {
    "retries": (SlotHandover(slots=2, splits=3),
                "frontcheck stopexpires nogrant anychild lategrant latecancel nocancel hearsay "
                "earlysweep"),
    "three-shards": (SlotHandover(slots=3, splits=2), "grandchild"),
    "recovery": (SlotHandover(slots=2, splits=2, recoveries=1), "nodoubt nofence oldgrant"),
    "two-recoveries": (SlotHandover(slots=2, splits=1, recoveries=2, repairs_at_once=2),
                       "laterepair ghoststart childfirst"),
    "three-repaired": (SlotHandover(slots=3, splits=2, recoveries=1), ""),
    "false-death": (SlotHandover(slots=2, splits=1, may_lie=True), "deaf"),
    "lost-child": (SlotHandover(slots=2, splits=2, may_lose_child=True), "noepoch"),
    "moved": (SlotHandover(slots=2, splits=1, recoveries=2, may_move=True), "emptychild"),
    "restores": (LostShards(shards=3, losses=2),
                 "waitempty waitbare norows dumpusers anyuser keepuser othercluster"),
    "two-restores": (LostShards(shards=2, losses=2, runs_at_once=2), "latebatch lateusers"),
    "reads": (LeasedRead(), "untouched checkfirst dumprange"),
    "pipeline": (PipelinedWrites(), "tryagain"),
    "locks": (LockOwner(), "lateowner"),
    "map": (MapRow(), "idlerow"),
    "founders": (Founders(), "snapshotfork nofsync straggler copyfiles"),
}
LONG: dict[str, tuple[Rules[Any], str]] = {
    "four-shards": (SlotHandover(slots=4, splits=3), ""),
    "three-repaired-twice": (SlotHandover(slots=3, splits=2, recoveries=2), "fencechildren"),
    "three-lost-child": (SlotHandover(slots=3, splits=3, may_lose_child=True), ""),
    "lost-and-repaired": (SlotHandover(slots=3, splits=2, recoveries=1, may_lose_child=True), ""),
    "three-moved": (SlotHandover(slots=3, splits=2, recoveries=1, may_move=True), ""),
    "retries-repaired": (SlotHandover(slots=2, splits=2, recoveries=2), ""),
}
# Each violation, and the injected bugs that must cause it.
VIOLATIONS = {
    "two shards serve a slot": "nogrant latecancel nodoubt nofence oldgrant laterepair ghoststart "
                               "childfirst noepoch fencechildren emptychild",
    "serves a slot without its last write": "frontcheck stopexpires anychild lategrant earlysweep "
                                            "othercluster",
    "it can never settle": "nocancel hearsay deaf idlerow nofsync straggler copyfiles waitempty "
                           "waitbare norows",
    "a restore overwrites a client's write": "latebatch",
    "a deleted user is back": "dumpusers anyuser keepuser lateusers",
    "is in doubt without a disaster": "grandchild",
    "a read is not linearizable": "untouched checkfirst dumprange",
    "writes are reordered": "tryagain",
    "a lock has two holders": "lateowner",
    "the founders' states differ": "snapshotfork",
}
VIOLATION_OF = {bug: violation for violation, bugs in VIOLATIONS.items() for bug in bugs.split()}


def checks_of(spaces: dict[str, tuple[Rules[Any], str]]) -> dict[str, Rules[Any]]:
    checks = {}
    for name, (rules, bugs) in spaces.items():
        checks[name] = rules
        for bug in bugs.split():
            checks[bug] = copy.copy(rules)
            checks[bug].bug = bug
    return checks


def main(arguments: list[str]) -> int:
    checks = checks_of(QUICK | LONG)
    group = {"quick": QUICK, "long": LONG}.get(" ".join(arguments))
    names = list(checks_of(group)) if group else arguments
    if not names or not checks.keys() >= set(names):
        print(f"{__doc__}\nnames: {' '.join(checks)}", file=sys.stderr)
        return 2
    gc.disable()  # States have no cycles.
    failed = 0
    for name in names:
        verdict = search(checks[name])
        bug, found = checks[name].bug, verdict.violation
        is_expected = VIOLATION_OF[bug] in found if bug else not found
        failed += not is_expected
        result = "FAILED" if not is_expected else "caught" if verdict.violation else "ok"
        print(f"{name:16} {result}: {verdict.violation or 'no violation'}, "
              f"{verdict.states} states", flush=True)
        for label in verdict.trace if not group or not is_expected else []:
            print(f"  {label}")
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
