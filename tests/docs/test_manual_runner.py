"""The runner of test_manual.py notices what it should: on small pages that are wrong on purpose.

`Marks` and `Commands` need neither root nor ram.
"""

import os
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

import marks  # noqa: E402
import migration  # noqa: E402
import sandbox  # noqa: E402
import scenes  # noqa: E402
import session  # noqa: E402
import sharding  # noqa: E402
import terminal  # noqa: E402


def block(mark, text="true"):
    return f"<!-- test: {mark} -->\n```sh\n{text}\n```\n"


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def read(self, text):
        page = self.folder / "page.md"
        page.write_text(text, "utf-8")
        return marks.read(page)


class Marks(WithFolder):
    def refuses(self, text, complaint):
        with self.subTest(text), self.assertRaisesRegex(marks.BadMark, complaint):
            self.read(text)

    def test_every_block_of_the_manual_has_a_mark_whose_steps_exist(self):
        named = {step[0] for page in marks.pages() for each in marks.read(page)[0]
                 for step in each.steps()}
        self.assertLessEqual({"running", "migrated"}, named)
        self.assertLessEqual(named, set(scenes.steps_of(sharding.Scene, migration.Source)))

    def test_an_unmarked_block_fails_in_every_form(self):
        for text in ("```sh\nls\n```", "```bash\nls\n```", "```console\n$ ls\n```",
                     "   ```sh\n   ls\n   ```", "~~~sh\nls\n~~~", "```\n$ redis-cli\n```",
                     "```text\nram status\n```"):
            self.refuses(f"Text.\n\n{text}\n", "page.md:3: the shell block has no mark")
        self.assertEqual(self.read("```text\nGET a\n```\n```python\nram = 1\n```\n"), ([], []))

    def test_a_reason_must_be_allowed_and_fit_the_block(self):
        self.refuses(block("no, too slow"), "the only reasons are")
        self.refuses(block("no, systemd", "ram status"), "no command needs")
        _, (excused,) = self.read(block("no, systemd", "systemctl restart ram"))
        self.assertEqual(excused.reason, "systemd")

    def test_a_page_must_tell_its_reader_of_an_omitted_mode(self):
        mark = 'running; memory durable; says "Not with shards; never"'
        self.refuses(block("running; memory durable"), "must say that it omits sharded")
        self.refuses(block(mark), "the page does not say")
        (found,), _ = self.read("Not with\nshards; never.\n\n" + block(mark))
        self.assertEqual(found.modes, ["memory", "durable"])

    def test_a_malformed_mark_fails(self):
        self.refuses(block("then"), "needs a session above")
        self.refuses(block("runing; memory"), "the scenes are")
        self.refuses(block("running; memory disk"), "name some of the modes")
        self.refuses(block("empty; memory durable"), "has one mode")
        self.refuses(block("empty; memory; afterwards seed"), "unknown field")
        self.refuses(block('empty; memory; issue 1 fails durable with "x"'), "does not run in")
        self.refuses("<!-- test: empty; memory -->\nText.\n", "no shell block follows")

    def test_a_known_failure_must_fail_in_its_block_and_with_its_text(self):
        (found,), _ = self.read(block("running; memory durable sharded")
                                + block('then; issue 61 fails sharded with "MOVED"'))

        def verdict(mode, passed, error=""):
            return session.verdict(found, mode, session.Outcome(passed, error))
        self.assertIsNone(verdict("sharded", 1, "MOVED 1 there"))
        self.assertIsNone(verdict("memory", 2))
        self.assertRegex(verdict("sharded", 2), "page.md:6 passes, but .* issue 61")
        self.assertEqual(verdict("sharded", 1, "NOAUTH"), "page.md:6: NOAUTH")
        self.assertEqual(verdict("sharded", 0, "MOVED"), "page.md:2: MOVED")
        self.assertEqual(verdict("memory", 1, "MOVED"), "page.md:6: MOVED")


class Commands(WithFolder):
    def type(self, text):
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        shell = terminal.Terminal(folder, folder, {"PATH": os.environ["PATH"]})
        try:
            return [shell.run(command) for command in terminal.commands_of(text)]
        finally:
            shell.close()

    def fails(self, text, complaint):
        with self.subTest(text), self.assertRaisesRegex(AssertionError, complaint):
            self.type(text)

    def test_commands_span_lines_and_share_their_shell(self):
        self.assertEqual(self.type("# first\na=1\nfor b in 2 3; do\n  echo $a$b\ndone\n\n"
                                   "echo 'x\ny' \\\n  z   # why\n"), ["", "12\n13\n", "x\ny z\n"])
        self.fails("echo 'open", "without a complete command")

    def test_the_output_must_be_as_the_comment_says(self):
        self.assertEqual(self.type('echo green   # "green", of course'), ["green\n"])
        self.fails('echo red   # "green"', "printed something else")
        self.fails('echo evergreen   # "green"', "printed something else")
        self.fails('for a in 1; do\n  echo red   # "green"\ndone', "must be at the end")

    def test_the_exit_code_must_be_zero_or_as_the_comment_says(self):
        self.assertEqual(self.type("false   # exits 1\necho on"), ["", "on\n"])
        self.fails("true   # exits 1", "exited with 0, not 1")
        self.fails("(exit 2)   # exits 1", "exited with 2, not 1")
        for text in ("false", "false | cat", "false && true", "for a in 1; do false; true; done"):
            self.fails(text, "exited with 1, not 0")
        self.fails("exit 0", "the shell's exit")


class Sandbox(WithFolder):
    def fault(self, text, mode="memory"):
        (found,), _ = self.read(text)
        return session.verdict(found, mode, session.run(found, mode, {}))

    def test_a_block_reaches_nothing_of_the_real_machine(self):
        self.assertIsNone(self.fault(block("empty; memory", f"""
            findmnt -no SOURCE /etc              # "overlay"
            findmnt -no SOURCE /var/lib          # "overlay"
            stat -fc %T ~                        # "tmpfs"
            ls -A /run | grep -vcx mount         # exits 1
            test -w /usr                         # exits 1
            touch {self.folder}/new              # exits 1
            ip -o link | wc -l                   # "1"
            ip route show default | wc -l        # "0"
            grep -c session.py /proc/1/cmdline   # "1"
            """)))

    def test_an_error_reply_fails(self):
        node = block("empty; memory", "ram serve")
        self.assertRegex(self.fault(node + block("then", "redis-cli get")), "page.md:6: .*\nERR")
        self.assertRegex(self.fault(node + block("then", "$ redis-cli\n> GET\n> PING")),
                         "page.md:6: .* got an error")

    def test_a_lost_key_a_dead_node_and_a_wrong_mode_fail(self):
        node = block("empty; memory; after seed", "ram serve")
        self.assertRegex(self.fault(node + block("then", "redis-cli del color")),
                         r"lost or changed: \['color'\]")
        self.assertRegex(self.fault(block("empty; memory", "ram serve\nkill -9 $!\nwait")),
                         "`ram serve` has ended")
        self.assertRegex(self.fault(block("empty; durable", "ram serve"), "durable"),
                         "is memory, not durable")


if __name__ == "__main__":
    if "Sandbox" in sys.argv and (why := sandbox.why_unavailable()):
        print(f"SKIPPED: {why}")
    else:
        unittest.main(verbosity=2)
