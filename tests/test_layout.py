"""scripts/lay_out.py keeps the plain binary, with a note, whatever goes wrong. BOLT and the server
are stand-ins here; the tests with real processes run the real result."""

import contextlib
import io
import os
import pathlib
import select
import sys
import tempfile
import unittest
from unittest import mock

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "scripts"))

import lay_out  # noqa: E402

COPIES = '/bin/cp "$1" "$3"'


class Fallback(unittest.TestCase):
    def check(self, note, bolt=COPIES, server="exit 0", seconds=60, memory=8 << 30):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = {folder / name: f"#!/bin/sh\n{body}\n" for name, body in
                    (("llvm-bolt", bolt), ("ram", server)) if body}
        for path, text in programs.items():
            path.write_text(text)
            path.chmod(0o755)
        (folder / "ram-plain").touch()  # from an earlier link
        words = ["", str(folder / "llvm-bolt"), str(folder / "ram"), f"--seconds={seconds}"]
        with (mock.patch.object(sys, "argv", words),
              mock.patch.object(lay_out, "memory_bytes", return_value=memory),
              contextlib.redirect_stdout(io.StringIO()) as said):
            lay_out.main()
        self.assertRegex(said.getvalue(), f"^layout: keeping the plain binary.*{note}")
        self.assertEqual({path: path.read_text() for path in folder.iterdir()}, programs)

    def test_the_tool_is_missing(self):
        self.check("No such file", bolt=None)

    def test_the_tool_is_killed(self):
        self.check("llvm-bolt exited with -9", bolt="kill -KILL $$")

    def test_the_tool_is_slow(self):
        self.check("not finished", bolt="exec /bin/sleep 60", seconds=0.2)

    def test_memory_is_short(self):
        self.assertGreater(lay_out.memory_bytes(), 0)
        self.check("MiB of memory", memory=2 << 30)

    def test_a_node_exits_and_has_inherited_no_options(self):
        with mock.patch.dict(os.environ, RAM_NAME="4"):
            self.check("a node exited with 3", server="exit ${RAM_NAME:-3}")

    def test_the_nodes_never_answer(self):
        self.check("not finished", server="exec /bin/sleep 60", seconds=0.5)


def elf_with(offset, segments):
    elf = bytearray(8192)
    elf[lay_out.E_PHOFF] = offset.to_bytes(8, "little")
    elf[lay_out.E_PHNUM] = len(segments).to_bytes(2, "little")
    table = b"".join(lay_out.SEGMENT.pack(*each) for each in segments)
    elf[offset:offset + len(table)] = table
    return bytes(elf)


def segment(kind, offset, size):
    return lay_out.Segment(kind, 4, offset, offset, offset, size, size, 8)


class ProgramHeaders(unittest.TestCase):
    KEPT = [segment(lay_out.PT_LOAD, 0, 1000), segment(lay_out.PT_NOTE, 932, 68),
            segment(lay_out.PT_GNU_PROPERTY, 900, 32)]
    REPEATED = segment(lay_out.PT_NOTE, 900, 32)
    ADDED = segment(lay_out.PT_LOAD, 4096, 4096)

    def moved_back(self, segments):
        plain = elf_with(64, [segment(lay_out.PT_PHDR, 64, 56 * (len(segments) + 1)), *segments])
        rewritten = elf_with(4096, [segment(lay_out.PT_PHDR, 4096, 56 * (len(segments) + 2)),
                                    *segments, self.ADDED])
        return lay_out.header_table(lay_out.with_headers_in_place(rewritten, plain))

    def test_they_return_to_the_first_page_without_the_repeated_note(self):
        self.assertEqual(self.moved_back([self.REPEATED, *self.KEPT]),
                         (64, [segment(lay_out.PT_PHDR, 64, 5 * 56), *self.KEPT, self.ADDED]))

    def test_they_never_overwrite_what_follows_them(self):
        self.assertRaisesRegex(lay_out.GaveUp, "no room", self.moved_back, self.KEPT)


class StuckProfileWriter(unittest.TestCase):
    def test_it_is_ended_and_the_training_is_to_be_repeated(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkfifo(folder / "alive")
        alive = os.open(folder / "alive", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, alive)
        server = folder / "instrumented"
        server.write_text("#!/bin/sh\nexec 3>../alive\n/bin/sleep 60 &\n: >started\nwait\n")
        server.chmod(0o755)

        def have_started(*_):
            return len(list(folder.glob("n?/started"))) == 3

        with (mock.patch.object(lay_out, "play_round", have_started),
              mock.patch.object(lay_out, "PROFILE_SECONDS_MAX", 0.2)):
            self.assertEqual(lay_out.train(server, lay_out.Deadline(60)), [])
        # The pipe ends when the last process that holds it does.
        self.assertTrue(select.select([alive], [], [], 30)[0], "a process is left running")


if __name__ == "__main__":
    unittest.main()
