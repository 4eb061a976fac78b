"""./test itself, in a scratch repository with stand-ins for its steps: what each command runs and
installs, and how `./test release` resumes and records its pass."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "scripts" / "test"))

import gate_tests  # noqa: E402
from names import Entry  # noqa: E402

GATE = re.findall(r"(?m)^([a-z-]+) +\d+  ", (ROOT / "scripts/test/gate_steps.sh").read_text())

# Each step notes its name, and runs the script of that name in build/, if there is one.
STAND_INS = """
for name in $(compgen -A function step_); do
  eval "$name() { stand_in; }"
done
stand_in() {
  echo "$step" >>build/steps
  run_command bash -c "[[ ! -f build/$step ]] || . build/$step"
  end
}
"""


class Repository(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "scripts/test", self.root / "scripts/test")
        for name in ("test", ".gitignore"):
            shutil.copy(ROOT / name, self.root)
        with open(self.root / "scripts/test/named.sh", "a", encoding="utf-8") as file:
            file.write(STAND_INS)
        self.write("scripts/install_packages", "#!/bin/sh\necho $1 >build/packages\n").chmod(0o755)
        self.write("tests/passes.txt", "")
        self.write("tests/allowed_skips.txt", "")
        self.git("init", "-q")
        self.commit()

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return path

    def git(self, *words):
        return subprocess.check_output(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c",
             "commit.gpgsign=false", *words], cwd=self.root, text=True).strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-qm", "a change", "--allow-empty")

    def start(self, *words):
        self.write("build/steps", "")
        return self.enterContext(subprocess.Popen(["./test", *words], cwd=self.root, text=True,
                                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def steps_of(self, *words, code=0):
        run = self.start(*words)
        self.said = run.communicate(timeout=120)[0]
        self.assertEqual(run.returncode, code, self.said)
        return set((self.root / "build/steps").read_text().split())

    def recorded(self):
        found = re.search(r"(?m)^release +(\w+)$", (self.root / "tests/passes.txt").read_text())
        return found and found[1]


class Commands(Repository):
    def packages(self):
        return (self.root / "build/packages").read_text().strip()

    def test_the_short_commands_install_less_and_say_what_they_leave_out(self):
        for words in ((), ("quick",)):
            self.steps_of(*words)
            self.assertEqual(self.packages(), "core")
            self.assertRegex(self.said, r"(?s)Left to \./test checks: .*\d+ passed, 0 failed\n\Z")
        for words in (("checks",), ("--only", "unit")):
            self.steps_of(*words)
            self.assertEqual(self.packages(), "test")
            self.assertNotIn("Left to", self.said)

    def test_each_step_has_a_command_and_a_line_of_help(self):
        steps = set().union(*(self.steps_of(*words)
                              for words in ((), ("checks",), ("release",))))
        self.steps_of("--help")
        listed = set(re.findall(r"(?m)^  ([a-z][a-z0-9-]+) ", self.said))
        scripts = "".join(path.read_text() for path in (ROOT / "scripts/test").glob("*steps.sh"))
        defined = {name.replace("_", "-") for name in re.findall(r"(?m)^step_(\w+)", scripts)}
        self.assertEqual(listed, defined)
        long = set(re.findall(r"(?m)^  ([a-z0-9-]+) ", self.said.partition("of ./test long, ")[2]))
        self.assertEqual(steps | long, defined)


class Release(Repository):
    def test_a_whole_run_records_its_commit(self):
        self.assertEqual(self.steps_of("release"), set(GATE))
        self.assertEqual(self.recorded(), self.git("rev-parse", "--short=12", "HEAD"))
        self.assertEqual(self.git("status", "--porcelain"), "M tests/passes.txt")
        self.assertEqual(self.steps_of("release"), set())
        self.assertTrue(self.said.endswith(f"\n{len(GATE)} passed, 0 failed\n"), self.said)

    def test_it_needs_a_clean_commit(self):
        for name in ("tests/allowed_skips.txt", "new.cc"):
            self.write(name, "# an edit\n")
            self.assertEqual(self.steps_of("release", code=2), set())
            self.assertIn(name, self.said)
            self.commit()
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.steps_of("release", code=2), set())

    def test_a_failure_or_a_skip_is_no_pass_and_only_that_step_is_repeated(self):
        for script in ("exit 1", "echo 'SKIPPED: needs a moon'", "echo 'SKIPPED IN PART: a moon'"):
            self.write("build/macos", script)
            self.assertIn("macos", self.steps_of("release", code=1))
            self.assertIsNone(self.recorded())
        self.write("build/macos", "")
        self.assertEqual(self.steps_of("release"), {"macos"})
        self.assertIsNotNone(self.recorded())

    def test_it_resumes_after_an_interruption_and_only_on_the_same_commit(self):
        os.mkfifo(self.write("build/steps", "").with_name("begun"))
        self.write("build/gate-tsan", "echo >build/begun; read -r _ <build/begun")
        for is_same_commit in (True, False):
            self.commit()
            run = self.start("release")
            (self.root / "build/begun").read_text()
            run.send_signal(signal.SIGTERM)
            self.assertIn("interrupted", run.communicate(timeout=120)[0])
            if not is_same_commit:
                self.commit()
            waits = (self.root / "build/gate-tsan").rename(self.root / "build/waits")
            self.assertEqual(self.steps_of("release"),
                             set(GATE[GATE.index("gate-tsan") if is_same_commit else 0:]))
            waits.rename(self.root / "build/gate-tsan")

    def test_an_edit_or_a_commit_during_a_step_ends_it(self):
        commit = "git -c user.name=a -c user.email=a@example.org commit -qm b --allow-empty"
        for script in ("touch new.cc", commit):
            self.commit()
            self.write("build/gate-tsan", script)
            self.assertNotIn("macos", self.steps_of("release", code=1))
            self.assertIn("no longer are those of commit", self.said)
            self.assertIsNone(self.recorded())

    def test_one_step_counts_for_the_gate_but_is_not_the_gate(self):
        self.assertEqual(self.steps_of("release", "--only", "macos"), {"macos"})
        self.assertIsNone(self.recorded())
        self.assertEqual(self.steps_of("release", "--only", "lint", code=2), set())
        self.assertEqual(self.steps_of("release"), set(GATE) - {"macos"})

    def test_it_does_not_trust_the_passes_of_long_steps(self):
        self.write("tests/passes.txt", f"machine {self.git('rev-parse', 'HEAD')}\n")
        self.assertIn("machine", self.steps_of("release"))


class Rounds(unittest.TestCase):
    ENTRIES = [
        Entry("a_long", ["env", "RAM_SEEDS=25", "test.py"],
              {"LABELS": ["long"], "FIXTURES_REQUIRED": ["beam"],
               "ENVIRONMENT": ["RAM_CHAOS_ROUNDS=3", "RAM_CROWDS=3-100,2039",
                               "RAM_LIGHT_MIB=128"]}),
        Entry("a_old", [], {"LABELS": ["long"]}),
        Entry("a_short", [], {"LABELS": ["process"]}),
        Entry("setup", [], {"FIXTURES_SETUP": ["beam"]})]

    def test_only_rounds_are_cut_and_never_to_none(self):
        cut, setup = gate_tests.choose(self.ENTRIES, {"a_old": None, "a_.*": 10})
        self.assertEqual((cut.name, setup.name), ("a_long", "setup"))
        self.assertEqual(cut.command, ["env", "RAM_SEEDS=3", "test.py"])
        self.assertEqual(cut.properties["ENVIRONMENT"],
                         ["RAM_CHAOS_ROUNDS=1", "RAM_CROWDS=3-10,2039", "RAM_LIGHT_MIB=128"])

    def test_a_pattern_without_a_long_test_fails(self):
        self.assertRaisesRegex(SystemExit, "a_short", gate_tests.choose, self.ENTRIES,
                               {"a_long": 1, "a_short": 1})


if __name__ == "__main__":
    unittest.main()
