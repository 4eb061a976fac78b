"""One `bash -eo pipefail`, into which the manual's commands are typed one at a time.

A command must exit with 0. The comment at the end of a command can change or add a check:

    redis-cli get color          # "green" is the last line of its output
    ram recover 10.0.0.1:6379    # exits 1
"""

import itertools
import os
import re
import shlex
import subprocess

import nodes

COMMENT = re.compile(r"(?:^|\s)# (.*)")
EXPECTED_OUTPUT = re.compile(r'^"([^"]*)"')
EXPECTED_CODE = re.compile(r"\bexits (\d+)")


def commands_of(text):
    """Splits a block into complete commands, each with its comment."""
    commands, lines = [], []
    for line in text.splitlines():
        lines.append(line)
        if line.endswith("\\") or not COMMENT.sub("", line).strip():
            continue
        command = "\n".join(lines)
        if subprocess.run(["bash", "-nc", command], capture_output=True, check=False).returncode:
            continue
        commands.append(command.strip())
        lines = []
    if "".join(lines).strip():
        raise AssertionError(f"the block ends without a complete command: {lines}")
    for command in commands:
        for comment in COMMENT.findall(command.rpartition("\n")[0]):
            if EXPECTED_OUTPUT.search(comment) or EXPECTED_CODE.search(comment):
                raise AssertionError(f"this check must be at the end of a command: # {comment}")
    return commands


def comment_of(command):
    found = COMMENT.search(command.splitlines()[-1])
    return found[1] if found else ""


class Job:
    """A command that runs in the background, as if in another terminal."""

    def __init__(self, command, pid, log):
        self.command, self.pid, self._log = command, pid, log

    def output(self):
        return self._log.read_text(errors="replace")

    def runs(self):
        return os.path.exists(f"/proc/{self.pid}")

    def check_runs(self):
        if not self.runs():
            raise AssertionError(f"`{self.command}` has ended:\n{self.output()}")


class Terminal:
    def __init__(self, folder, cwd, environment, patience=nodes.PATIENCE):
        """`folder` gets the output of each command."""
        self.jobs = []  # those that must still run
        self.patience = patience
        self._folder, self._numbers, self._typed = folder, itertools.count(), []
        self._shell = subprocess.Popen(["bash", "-eo", "pipefail"], stdin=subprocess.PIPE,
                                       cwd=cwd, env=environment, text=True)

    def close(self):
        """Kills the jobs and waits for them, so that their CPU time counts as this process's."""
        self._shell.communicate("".join(f"kill -9 {job.pid}; wait {job.pid} 2>/dev/null || true\n"
                                        for job in self.jobs))

    def run(self, command):
        """Runs a command, checks it, and returns its standard output."""
        comment = comment_of(command)
        expected = int(found[1]) if (found := EXPECTED_CODE.search(comment)) else 0
        out, err, code = self._files_for(command)
        # `||` turns off `set -e` inside the command, so only one that should fail gets it.
        result = self._type(f"{{ {command}\n}} </dev/null >>{out} 2>>{err}"
                            f"{f' && echo 0 >{code} ||' if expected else ';'} echo $? >{code}",
                            command, code)
        output = out.read_text(errors="replace") if out.exists() else ""
        said = output + (err.read_text(errors="replace") if err.exists() else "")
        if result != expected:
            raise AssertionError(f"`{command}` exited with {result}, not {expected}:\n{said}")
        if (found := EXPECTED_OUTPUT.search(comment)) and output.splitlines()[-1:] != [found[1]]:
            raise AssertionError(f"`{command}` printed something else:\n{said}")
        return output

    def converse(self, text, password):
        """Runs `$ redis-cli ...` with the `> COMMAND` lines below it. `--askpass` gets `password`.
        `redis-cli -e` ignores errors in this form, so this looks for them."""
        first, *lines = text.splitlines()
        if not first.startswith("$ redis-cli") or not all(line[:2] == "> " for line in lines):
            raise AssertionError("expected `$ redis-cli ...`, and then only `> COMMAND` lines")
        typed = [password] * ("--askpass" in first) + [line[2:] for line in lines]
        output = self.run(f"printf '%s\\n' {shlex.join(typed)} | {first[2:]} --no-raw 2>&1")
        if re.search(r"\(error\)|AUTH failed|Could not connect|Invalid argument", output):
            raise AssertionError(f"`{first}` got an error:\n{output}")

    def start(self, command):
        """Runs one program in the background."""
        out, _, pid = self._files_for(command)
        out.touch()
        job = Job(command, self._type(f"{{ exec {command}\n}} </dev/null >>{out} 2>&1 &\n"
                                      f"echo $! >{pid}", command, pid), out)
        self.jobs.append(job)
        return job

    def wait_for_output(self, job, pattern):
        nodes.wait_until(lambda: re.search(pattern, job.output(), re.M) or job.check_runs(),
                         f"`{job.command}` prints {pattern}", self.patience)

    def wait_for_end(self, job):
        nodes.wait_until(lambda: not job.runs(), f"`{job.command}` ends")
        self.jobs.remove(job)

    def outputs(self):
        """Each command so far, with what it has printed."""
        return [(command, "".join(file.read_text(errors="replace") for file in files
                                  if file.exists())) for command, *files in self._typed]

    def _files_for(self, command):
        number = next(self._numbers)
        out, err, result = (self._folder / f"{number}.{kind}" for kind in ("out", "err", "result"))
        self._typed.append((command, out, err))
        return out, err, result

    def _type(self, text, command, result):
        """The number that `text` writes to the file `result`, or the shell's exit code."""
        print(text, file=self._shell.stdin, flush=True)
        nodes.wait_until(lambda: result.exists() and result.read_text()
                         or self._shell.poll() is not None, f"`{command}` ends", self.patience)
        if result.exists():
            return int(result.read_text())
        return self._shell.returncode or "the shell's exit"
