"""Runs one session of a page in one mode, in a sandbox of its own."""

import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

import marks  # noqa: E402
import migration  # noqa: E402
import nodes  # noqa: E402
import sandbox  # noqa: E402
import scenes  # noqa: E402
import sharding  # noqa: E402
import terminal  # noqa: E402

ATTEMPTS = 3
DISTURBANCE = re.compile("this node leads, term|this node did not run for")
CAUSES_ELECTIONS = re.compile(r"\b(kill|run|serve|recover|transfer)\b"
                              r"|\bshard (init|split|repair|restore)\b")


@dataclasses.dataclass
class Outcome:
    passed: int = 0  # the number of blocks; `error` is that of the next
    error: str = ""
    was_disturbed: bool = False  # during the failed block, which does not cause any
    transcript: str = ""
    printed: str = ""


def run(session, mode, programs):
    """`programs` has the paths of other servers, by the name to type.

    With the default timeouts a stall of the machine causes an election or a degraded health, in
    which `ram status` may rightly fail. Only then is a failed session repeated."""
    repeats = ""
    for _ in range(ATTEMPTS):
        with tempfile.TemporaryDirectory(prefix="ram-manual-") as scratch:
            task = [str(session.page), session.blocks[0].place, mode, programs, scratch]
            done = subprocess.run([*sandbox.PREFIX, sys.executable, "-B", __file__,
                                   json.dumps(task)], stdin=subprocess.DEVNULL, check=False,
                                  capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"the sandbox has failed:\n{done.stdout}{done.stderr}")
        printed, _, last = done.stdout.rstrip().rpartition("\n")
        outcome = Outcome(**json.loads(last) | {"printed": repeats + printed})
        if not outcome.was_disturbed:
            break
        repeats += f"repeated, after an election or a stall during: {outcome.error}\n"
    return outcome


def verdict(session, mode, outcome):
    """What is wrong with the outcome, given the known failures; or None."""
    for block in session.blocks[:outcome.passed]:
        if mode in block.failures:
            return (f"{block.place} passes, but is marked as a failure of issue "
                    f"{block.failures[mode][0]}; remove that from its mark")
    if not outcome.error:
        return None
    block = session.blocks[outcome.passed]
    if mode in block.failures and block.failures[mode][1] in outcome.error:
        return None
    return f"{block.place}: {outcome.error}"


# ---- inside the sandbox ----

def _open_terminal(scratch, programs):
    for name in ("bin", "home", "tmp", "output"):
        (scratch / name).mkdir()
    for name, path in {"ram": os.path.abspath(nodes.BINARY), **programs}.items():
        (scratch / "bin" / name).symlink_to(path)
    # An error reply fails the command. This is a program, because deploy.md defines a function.
    redis_cli = scratch / "bin/redis-cli"
    redis_cli.write_text(f'#!/bin/sh\nexec {shutil.which("redis-cli")} -e "$@"\n')
    redis_cli.chmod(0o755)
    # The user's own variables, such as REDISCLI_AUTH, stay outside.
    environment = {name: value for name, value in nodes.ENVIRONMENT.items()
                   if name.startswith("RAM_") or name.endswith("SAN_OPTIONS")}
    environment |= {"PATH": f"{scratch}/bin:/usr/bin:/bin", "HOME": str(scratch / "home"),
                    "TMPDIR": str(scratch / "tmp"), "LANG": "C.UTF-8", "PYTHONUNBUFFERED": "1"}
    return terminal.Terminal(scratch / "output", scratch / "home", environment,
                             nodes.PATIENCE + migration.KEYS / 2000)


def _type(block, scene):
    if block.text.startswith("$ "):
        logins = scene.deployment.logins
        scene.terminal.converse(block.text, logins[0][1] if logins else "")
    else:
        for command in terminal.commands_of(block.text):
            scene.type(command)


def _count_disturbances(scene):
    return sum(len(DISTURBANCE.findall(output)) for _, output in scene.terminal.outputs())


def _play(session, scene, outcome):
    steps = scenes.steps_of(scene, migration.Source(scene))
    for block in session.blocks:
        for name, *arguments in block.before:
            steps[name](*arguments)
        before = _count_disturbances(scene)
        try:
            _type(block, scene)
        except AssertionError:
            if not CAUSES_ELECTIONS.search(block.text) and scene.mode not in block.failures:
                outcome.was_disturbed = nodes.soon(lambda: _count_disturbances(scene) > before > 0)
            raise
        for name, *arguments in block.after:
            steps[name](*arguments)
        if block is session.blocks[-1]:
            scene.deployment.check(scene.mode)
            for job in scene.terminal.jobs:
                job.check_runs()
            if any(nodes.SANITIZER_REPORT.search(text) for _, text in scene.terminal.outputs()):
                raise AssertionError("a sanitizer has reported an error")
        outcome.passed += 1


def _main(page, place, mode, programs, scratch):
    scratch = pathlib.Path(scratch)
    (session,) = (each for each in marks.read(pathlib.Path(page))[0]
                  if each.blocks[0].place == place)
    sandbox.furnish(scratch)
    scene = sharding.Scene(_open_terminal(scratch, programs), mode, scratch / "bin")
    outcome = Outcome()
    try:
        _play(session, scene, outcome)
        scene.terminal.close()
    except Exception as error:  # reported with the transcript
        outcome.error = str(error) if isinstance(error, AssertionError) else traceback.format_exc()
        outcome.transcript = "".join(f"$ {command}\n{output[-4000:]}"
                                     for command, output in scene.terminal.outputs())
    print(json.dumps(dataclasses.asdict(outcome)))


if __name__ == "__main__":
    _main(*json.loads(sys.argv[1]))
