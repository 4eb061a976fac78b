"""The parts of ./test that decide what counts as a pass: skips, injected bugs, earlier passes."""

import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(ROOT / "scripts" / "test"), str(ROOT / "sim")]

import injected_bugs  # noqa: E402
import passes  # noqa: E402
import skips  # noqa: E402

SKIPPING_SUITE = """
import unittest
class Suite(unittest.TestCase):
    def test(self):
        self.skipTest("needs a moon")
unittest.main(verbosity={})
"""


def output_of(program):
    return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True,
                          check=True).stderr


class Skips(unittest.TestCase):
    def test_each_kind_is_found(self):
        gtest = "a_test.cc:35: Skipped\nno large pages\n[  SKIPPED ] 1 test.\n"
        for output, reasons in [(output_of(SKIPPING_SUITE.format(2)), ["needs a moon"]),
                                (output_of(SKIPPING_SUITE.format(1)), ["a skip without a reason"]),
                                (gtest, ["no large pages"]),
                                ("[  SKIPPED ] 2 tests.\n", ["a skip without a reason"]),
                                ("..SKIPPED IN PART: needs root\nOK\n", ["needs root"]),
                                ("Ran 3 tests\n\nOK\n", [])]:
            self.assertEqual(skips.reasons_in(output), reasons, output)

    def test_a_test_that_did_not_run_is_a_skip(self):
        report = '<testsuite><testcase name="a" status="notrun"/></testsuite>'
        self.assertEqual(skips.skips_in_junit(report), ["a: it did not run"])

    def test_only_an_unlisted_skip_fails_and_only_with_no_skips(self):
        listed = next(line for line in skips.ALLOWED.read_text().splitlines()
                      if line and not line.startswith("#"))
        script = """. scripts/test/report.sh; logs=$1 no_skips=$2
                    begin step; skipped=("$3"); end >/dev/null; cat "$logs/step.counts" """
        for no_skips, skip, failures in [("true", "a: needs a moon", "1"), ("true", listed, "0"),
                                         ("false", "a: needs a moon", "0")]:
            with tempfile.TemporaryDirectory() as logs:
                command = ["bash", "-euc", script, "-", logs, no_skips, skip]
                counts = subprocess.check_output(command, cwd=ROOT, text=True)
            self.assertEqual(counts.split()[1], failures, (no_skips, skip))


class InjectedBugs(unittest.TestCase):
    def caught_by(self, with_bug, without_bug=()):
        """The seed that counts, if the simulator fails with these messages by seed."""
        def first_failure(_program, flags, seeds):
            failures = with_bug if "--mistake" in flags else dict(without_bug)
            return next(((seed, failures[seed]) for seed in seeds if seed in failures), None)
        (bug,) = injected_bugs.read_table("= stale read\nbug common 7 --disks\n")
        with mock.patch.object(injected_bugs, "first_failure", first_failure):
            return injected_bugs.catch("ram-sim", bug)[0]

    def test_the_pinned_seed_comes_first(self):
        self.assertEqual(self.caught_by({2: "a stale read", 7: "a stale read"}), 7)

    def test_another_checker_does_not_count(self):
        self.assertIsNone(self.caught_by({7: "died of signal 11"}))
        self.assertEqual(self.caught_by({3: "no leader", 7: "no leader", 9: "a stale read"}), 9)

    def test_a_seed_that_fails_anyway_does_not_count(self):
        self.assertIsNone(self.caught_by({7: "a stale read"}, {7: "a stale read"}))

    def test_a_rare_bug_that_a_test_catches_runs_only_by_its_name(self):
        table = injected_bugs.read_table("= stale\na rare 1\nb rare 1\nc common 1\n")
        for names, chosen in [(["rare"], "b"), (["common"], "c"), (["a", "rare"], "ab")]:
            bugs = injected_bugs.choose(table, names, caught_by_tests={"a", "c"})
            self.assertEqual("".join(bug.name for bug in bugs), chosen)

    def test_both_builds_must_pass_with_the_same_trace(self):
        for mutated, ordinary, code in [("a", "a", 0), ("a", "b", 1), (None, None, 1)]:
            hashes = {"mutated": mutated, "ordinary": ordinary}
            with mock.patch.object(injected_bugs, "trace_hash", lambda sim, _: hashes[sim]), \
                    mock.patch("builtins.print"):
                self.assertEqual(injected_bugs.compare("mutated", "ordinary", 1), code, hashes)


class Passes(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("init", "-q")
        self.commit(passes.RECORD, "model/a.cc", "src/node/b.cc")
        for step in ("models", "clusters"):
            self.assertRegex(passes.record(self.root, step, "HEAD"), "^recorded")

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org",
                        "-c", "commit.gpgsign=false", *arguments], cwd=self.root, check=True)

    def change(self, path):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / path, "a", encoding="utf-8") as file:
            file.write("# more\n")

    def commit(self, *paths):
        for path in paths:
            self.change(path)
        self.git("add", ".")
        self.git("commit", "-qm", "a change")

    def skipped(self):
        return [step for step in ("models", "clusters", "arm64")
                if passes.unchanged(self.root, step)]

    def test_a_step_is_skipped_until_one_of_its_inputs_changes(self):
        self.commit("CHANGELOG.md")
        self.assertEqual(self.skipped(), ["models", "clusters"])
        self.commit("src/node/b.cc")
        self.assertEqual(self.skipped(), ["models"])
        self.commit("model/a.cc")
        self.assertEqual(self.skipped(), [])

    def test_changes_that_are_not_committed_count_and_get_no_record(self):
        for path in ("model/a.cc", "model/new.cc"):
            self.git("checkout", "-q", "model")
            self.change(path)
            self.assertEqual(self.skipped(), [], path)
            self.assertRegex(passes.record(self.root, "models", "HEAD"), "^not recorded")

    def test_a_commit_during_a_step_does_not_count_as_tested(self):
        self.commit("model/a.cc")
        self.assertRegex(passes.record(self.root, "models", "HEAD~"), "^not recorded")

    def test_a_new_version_number_changes_no_input(self):
        def release(version, more=""):
            (self.root / "CMakeLists.txt").write_text(f"project(ram VERSION {version})\n")
            (self.root / "src/version.h").write_text(f'"{version}"; // was 1.2.3\n{more}')
            self.commit()

        release("1.2.3")
        passes.record(self.root, "clusters", "HEAD")
        release("1.3.0")
        self.assertEqual(self.skipped(), ["models", "clusters"])
        release("1.3.0", "// and more\n")
        self.assertEqual(self.skipped(), ["models"])

    def test_a_deleted_file_and_a_new_mode_are_changes(self):
        (self.root / "src/node/b.cc").chmod(0o755)
        self.assertEqual(self.skipped(), ["models"])
        (self.root / "model/a.cc").unlink()
        self.assertEqual(self.skipped(), [])

    def test_a_commit_that_this_clone_lacks_is_no_pass(self):
        (self.root / passes.RECORD).write_text("models 0123456789ab\n")
        self.assertEqual(self.skipped(), [])

    def test_each_input_exists(self):
        for pattern in {each for inputs in passes.INPUTS.values() for each in inputs}:
            self.assertTrue(list(ROOT.glob(pattern.removeprefix(":!"))), pattern)


if __name__ == "__main__":
    unittest.main()
