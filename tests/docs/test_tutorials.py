"""Types the tutorials into real redis-cli and iex processes, and compares the replies that they
show. The class Elixir needs an epmd of its own, so `beam/test/run tutorial` runs it."""

import contextlib
import dataclasses
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

import marks  # noqa: E402
import nodes  # noqa: E402

TUTORIALS = marks.ROOT / "docs/tutorials"
ATTEMPTS = 4
PROMPT = re.compile(r"(127\.0\.0\.1:\d+|iex\(\S+\)|\.\.\.\(\S+\))> (.*)")
# What differs in each run: a watch's position, a revision, a pid and a reference.
VARYING = re.compile(r"\d+@[0-9a-f]{1,8}|\b\d{14}\b|#(?:PID|Reference)<[\d.]+>")
# A stalled machine can cause these. It cannot excuse any other reply.
UNAVAILABLE = re.compile(r"CLUSTERDOWN|INDOUBT|LOADING|Server closed the connection"
                         r"|:timeout|:unavailable|no process|time out")


class Unavailable(AssertionError):
    pass


@dataclasses.dataclass
class Exchange:
    heading: str
    prompt: str
    typed: str
    shown: str = ""


def exchanges(page):
    """Each command of the page that follows a prompt, with the reply below it."""
    found, heading, is_transcript = [], "", False
    for line in page.read_text("utf-8").splitlines():
        if line.startswith("## "):
            heading = line[3:]
        elif line.startswith("```"):
            is_transcript = False
        elif (prompt := PROMPT.fullmatch(line)) and line.startswith("..."):
            found[-1].typed += "\n" + prompt[2]
        elif prompt:
            found.append(Exchange(heading, prompt[1], prompt[2]))
            is_transcript = True
        elif is_transcript:
            found[-1].shown += line + "\n"
    return found


class Reader:
    """Follows a page, and puts their own positions in place of the page's."""

    def __init__(self):
        self._own = {}

    def adapt(self, text):
        return VARYING.sub(lambda shown: self._own.get(shown[0], shown[0]), text)

    def compare(self, exchange, reply):
        for shown, own in zip(VARYING.findall(exchange.shown), VARYING.findall(reply)):
            self._own.setdefault(shown, own)
        if VARYING.sub("?", reply).strip() != VARYING.sub("?", exchange.shown).strip():
            kind = Unavailable if UNAVAILABLE.search(reply) else AssertionError
            raise kind(f"{exchange.prompt}> {exchange.typed}\n"
                       f"the page shows:\n{exchange.shown}the reply is:\n{reply}")


class Console(contextlib.AbstractContextManager):
    """An interactive program, in a process group of its own."""

    def __init__(self, command, **options):
        self._output = tempfile.TemporaryFile()
        self._seen = 0
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=self._output,
                                         text=True, process_group=0, **options)

    def __exit__(self, *_):
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.communicate()
        self._output.close()

    def type(self, text):
        print(text, file=self._process.stdin, flush=True)

    def end_with(self, signal_number):
        """Returns the exit code."""
        self._process.send_signal(signal_number)
        return self._process.wait(nodes.PATIENCE)

    def read_until(self, pattern):
        """What it prints before the pattern, or before it exits."""
        def read():
            has_ended = self._process.poll() is not None
            unseen = os.pread(self._output.fileno(), 1 << 20, self._seen)
            return re.match(rb"(?s)(.*?)(?:%s)" % (rb"\Z" if has_ended else pattern), unseen)
        found = nodes.wait_until(read, f"{self._process.args[0]} prints {pattern}")
        self._seen += found.end()
        return found[1].decode()


def follow(tutorial):
    """Runs `tutorial(stack)`, and again from the start if its cluster was unavailable."""
    for attempts_left in reversed(range(ATTEMPTS)):
        try:
            with contextlib.ExitStack() as stack:
                return tutorial(stack)
        except Unavailable as error:
            if not attempts_left:
                raise
            print(f"repeated after: {error}", file=sys.stderr)


class RedisCli(unittest.TestCase):
    def test_the_replies_are_those_on_the_page(self):
        follow(self.tutorial)

    def tutorial(self, stack):
        cluster = stack.enter_context(nodes.Nodes()).cluster(3)
        for node in cluster:
            nodes.wait_until(lambda: [each["role"] for each in node.members()] == ["voter"] * 3,
                             "all three vote")
        node_at = {f"127.0.0.1:{6371 + i}": node for i, node in enumerate(cluster)}
        reader, consoles, killed = Reader(), {}, None
        for exchange in exchanges(TUTORIALS / "redis-cli.md"):
            if exchange.heading == "Kill the leader" and not killed:
                killed = nodes.leader_of(cluster)
                killed.kill()
            node = node_at[exchange.prompt]
            if node is killed:  # the page says to continue at either survivor
                node = next(each for each in cluster if each.runs())
            if node not in consoles:
                consoles[node] = stack.enter_context(Console(
                    ["redis-cli", "--no-raw", "-p", str(node.client_port)],
                    stderr=subprocess.STDOUT))
            if exchange.typed == "QUIT":
                consoles[node].type("QUIT")
                reader.compare(exchange, consoles.pop(node).read_until(rb"(?!)"))
                self.wait_until_the_lock_is_free(node)
                continue
            consoles[node].type(f"{reader.adapt(exchange.typed)}\nECHO end-of-reply")
            reply = consoles[node].read_until(rb'"end-of-reply"\n')
            # redis-cli prints the duration of a slow command.
            reader.compare(exchange, re.sub(r"(?m)^\([\d.]+s\)\n", "", reply))
        self.assertIsNotNone(killed)

    def wait_until_the_lock_is_free(self, node):
        with node.connect() as client:
            client.call("RAM.READS", "stale")  # also answers during an election
            nodes.wait_until(lambda: not client.call("EXISTS", "lock:report"), "the lock is free")


class Elixir(unittest.TestCase):
    NEXT_PROMPT = rb"iex\(\S+\)\d+> "

    def test_the_replies_are_those_on_the_page(self):
        follow(self.tutorial)

    def tutorial(self, stack):
        page = TUTORIALS / "elixir.md"
        environment = os.environ | {
            "HOME": stack.enter_context(tempfile.TemporaryDirectory()),  # for the cookie
            "ERL_FLAGS": "-logger console [{device,standard_error}]"}  # a warning is no reply
        reader, consoles = Reader(), {}
        for line in marks.fenced(page, "iex --name").splitlines():
            command = shlex.split(line)
            console = stack.enter_context(Console(command, cwd=marks.ROOT, env=environment))
            console.read_until(self.NEXT_PROMPT)
            consoles[f"iex({command[2]})"] = console
        transcript = exchanges(page)
        self.assertEqual({exchange.prompt for exchange in transcript}, set(consoles))
        for exchange in transcript:
            consoles[exchange.prompt].type(exchange.typed)
            reply = consoles[exchange.prompt].read_until(self.NEXT_PROMPT)
            reader.compare(exchange, re.sub(r"\.\.\.\(\S+\)\d+> ", "", reply))


class Comparison(unittest.TestCase):
    def test_another_value_fails_and_is_not_repeated(self):
        with self.assertRaises(AssertionError) as raised:
            Reader().compare(Exchange("", "", "GET color", '"blue"\n'), '"green"\n')
        self.assertNotIsInstance(raised.exception, Unavailable)

    def test_the_reader_types_their_own_position(self):
        reader = Reader()
        reader.compare(Exchange("", "", "", "1@00000000\n"), "7@0123abcd\n")
        self.assertEqual(reader.adapt("AFTER 1@00000000"), "AFTER 7@0123abcd")


if __name__ == "__main__":
    unittest.main()
