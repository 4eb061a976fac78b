"""Runs the shell blocks of README.md and docs/ as they are written. marks.py explains their marks.

    test_manual.py                                everything that is not long
    test_manual.py backup.md --mode durable       one page, or PAGE:LINE for one session
"""

import argparse
import collections
import concurrent.futures
import pathlib
import shutil
import sys
import time

sys.path += [str(pathlib.Path(__file__).resolve().parent.parent / folder)
             for folder in ("cluster", "resp")]

import marks  # noqa: E402
import newer_servers  # noqa: E402
import released  # noqa: E402
import sandbox  # noqa: E402
import session as runner  # noqa: E402

SOURCES = ("redis7", "redis8", "valkey9")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("places", nargs="*", metavar="PAGE[:LINE]")
    parser.add_argument("--mode", choices=marks.MODES, help="only on this kind of cluster")
    parser.add_argument("--source", choices=("none", *SOURCES),
                        help="only sessions with this server at 10.0.0.9, or with none")
    parser.add_argument("--step", help="only sessions that have this step")
    parser.add_argument("--long", action="store_true", help="the long sessions instead")
    parser.add_argument("--jobs", type=int, default=1, help="sessions at a time")
    return parser.parse_args()


def select(sessions, arguments):
    """Each run that the arguments ask for: its session, mode and source."""
    for session in sessions:
        steps = [step[0] for step in session.steps()]
        names = {f"/{name}" for block in session.blocks
                 for name in (block.place, block.place.partition(":")[0])}
        if (session.is_long == arguments.long and arguments.step in (None, *steps)
                and any(name.endswith(f"/{place}") for name in names
                        for place in arguments.places or [name[1:]])):
            yield from ((session, mode, source) for mode in session.modes
                        for source in (SOURCES if "source" in steps else ["none"])
                        if arguments.mode in (None, mode) and arguments.source in (None, source))


def programs_for(session, source):
    """The servers that the session needs. None if this machine lacks a program; that is printed."""
    text = "".join(block.text for block in session.blocks)
    if "celery " in text and not shutil.which("celery"):
        print("SKIPPED IN PART: Celery needs the package celery")
        return None
    if any(step[0] == "released-shards" for step in session.steps()):
        released.binary()  # the sandbox could not write to the cache
    programs = {}
    if source == "redis7":  # Debian's redis-tools has the server, under this name
        programs["redis-server"] = shutil.which("redis-check-rdb")
    elif source != "none":
        programs["redis-server"] = newer_servers.program(source)
    if "valkey-server " in text:
        programs["valkey-server"] = newer_servers.program("valkey9")
    return programs if all(programs.values()) else None


def play(session, mode, source, programs):
    """Runs it, prints a line, and returns its outcome and what is wrong with that."""
    began = time.monotonic()
    outcome = runner.run(session, mode, programs)
    fault = runner.verdict(session, mode, outcome)
    word = "FAILED" if fault else "known failure" if outcome.error else "ok"
    title = f"{session.blocks[0].place} {mode}{'' if source == 'none' else ' from ' + source}"
    lines = [f"{title}: {word} ({time.monotonic() - began:.1f} s)", outcome.printed]
    if fault:
        lines += [outcome.transcript, f"FAILED: {fault}"]
    print("\n".join(filter(None, lines)), flush=True)
    return outcome, fault and f"{title}: {fault}"


def counted(names):
    return ", ".join(f"{name} {count}" for name, count in collections.Counter(names).items())


def print_marks(sessions, not_run):
    blocks = [(session, block) for session in sessions for block in session.blocks]
    print(f"{len(blocks) + len(not_run)} shell blocks; {len(blocks)} run, "
          f"{sum(session.is_long for session, _ in blocks)} of them only with --long")
    print("by mode:", counted(mode for session, _ in blocks for mode in session.modes))
    print("not run:", counted(block.reason for block in not_run))
    for _, block in blocks:
        for mode, (issue, text) in block.failures.items():
            print(f"known failure of issue {issue}: {block.place} {mode}: {text}")


def main():
    arguments = parse_arguments()
    sessions, not_run = (sum(lists, []) for lists in zip(*map(marks.read, marks.pages())))
    print_marks(sessions, not_run)
    runs = list(select(sessions, arguments))
    if not runs:
        sys.exit("no session matches the arguments")
    if why := sandbox.why_unavailable():
        print(f"SKIPPED: {why}")
        return
    runs = [(session, mode, source, programs) for session, mode, source in runs
            if (programs := programs_for(session, source)) is not None]
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(lambda run: play(*run), runs))

    passed = {(block.place, mode) for (session, mode, *_), (outcome, _) in zip(runs, results)
              for block in session.blocks[:outcome.passed]}
    print("blocks that passed in this run:", counted(sorted(mode for _, mode in passed)) or 0)
    if faults := [fault for _, fault in results if fault]:
        sys.exit("\n".join(["", f"{len(faults)} of {len(runs)} sessions failed:", *faults]))


if __name__ == "__main__":
    main()
