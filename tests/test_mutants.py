"""The injected bugs of sim/mutants: their entries and rows fit the tree, and their tools work."""

import pathlib
import re
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(ROOT / "sim"), str(ROOT / "sim" / "mutants")]

import check_beam  # noqa: E402
import check_rows  # noqa: E402
import injected_bugs  # noqa: E402
import mutate  # noqa: E402


class ThisTree(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.entries = mutate.all_entries()
        cls.of_sources = set(mutate.bug_names(cls.entries))
        cls.of_simulator = {name for path in (ROOT / "sim").rglob("*.cc")
                            for name in mutate.BUG.findall(path.read_text())}
        cls.rows = check_rows.all_rows()
        cls.seeded = {bug.name for bug in injected_bugs.read_table(injected_bugs.TABLE.read_text())}

    def test_each_entry_matches_once(self):
        found = mutate.problems([*self.entries, mutate.names_entry(self.entries)])
        self.assertFalse(found, "\n".join(["see sim/mutants/README.md", *found]))

    def test_each_erlang_bug_matches_once_and_names_a_case(self):
        bugs = check_beam.all_bugs()
        self.assertTrue(bugs)
        for bug in bugs:
            self.assertIn(f"\n{bug.case}(", (ROOT / "beam/test" / f"{bug.suite}.erl").read_text())

    def test_each_row_names_a_bug(self):
        named = self.seeded | {row.bug for row in self.rows}
        self.assertEqual(named - self.of_sources - self.of_simulator, set())

    def test_each_bug_has_a_row(self):
        named = self.seeded | {row.bug for row in self.rows}
        self.assertEqual((self.of_sources | self.of_simulator) - named, set())

    def test_a_bug_that_is_caught_has_no_excuse(self):
        excused = {row.bug for row in self.rows if row.program == check_rows.NO_PROGRAM}
        tested = {row.bug for row in self.rows if row.program != check_rows.NO_PROGRAM}
        self.assertEqual(excused & (tested | self.seeded), set())

    def test_the_ordinary_simulator_accepts_only_the_bugs_that_need_no_entry(self):
        lists = re.findall(r"kBugsOf\w*Clients = \{(.*?)\}",
                           (ROOT / mutate.NAMES_SOURCE).read_text(), re.S)
        self.assertEqual(set(re.findall(r'"(.+?)"', "".join(lists))),
                         self.of_simulator - self.of_sources)


class Entries(unittest.TestCase):
    SOURCE = "int f(int a, int ab) {\n  if (a >\n      ab) return a;\n  return ab + 1;\n}\n"

    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.scratch / "tree"
        (self.root / "src").mkdir(parents=True)
        (self.root / "src" / "f.cc").write_text(self.SOURCE)

    def read(self, text):
        (self.scratch / "bugs.txt").write_text("@ src/f.cc\n" + text)
        return mutate.read_entries([self.scratch / "bugs.txt"])

    def problem(self, text):
        (problem,) = mutate.problems(self.read(text), self.root)
        return problem

    def test_layout_is_ignored(self):
        entries = self.read('- if(a\n- > ab)\n+ if (injected::bug("x")) return 0;\n+ $0\n')
        self.assertEqual(mutate.bug_names(entries), ["x"])
        self.assertEqual(mutate.mutate("src/f.cc", entries, self.root),
                         '#include "../sim/mutants/injected.h"\n' +
                         self.SOURCE.replace("if (", 'if (injected::bug("x")) return 0;\nif ('))

    def test_a_word_matches_only_as_a_whole(self):
        self.assertEqual(mutate.problems(self.read("- return a\n+ return 0\n"), self.root), [])

    def test_no_match(self):
        self.assertIn("bugs.txt:2: matches 0 times", self.problem("- a < ab\n+ true\n"))

    def test_two_matches(self):
        self.assertIn("matches 2 times", self.problem("- return\n+ return -\n"))

    def test_overlap(self):
        self.assertIn("overlaps", self.problem("- return ab\n+ return 0\n\n- ab + 1\n+ 2\n"))

    def test_no_replacement(self):
        self.assertIn("needs a - line and a + line", self.problem("- ab + 1\n"))

    def test_no_source(self):
        self.assertIn("there is no file src/g.cc", self.problem("@ src/g.cc\n- a\n+ b\n"))

    def test_a_header(self):
        self.assertIn("change a .cc file", self.problem("@ src/f.h\n- a\n+ b\n"))

    def test_a_stray_line(self):
        with self.assertRaisesRegex(mutate.MutationError, "bugs.txt:2: expected"):
            self.read("+ a\n")

    def test_a_copy_follows_the_tree_and_keeps_its_build(self):
        copy, entries = self.root / "build" / "mutants", self.read("- ab + 1\n+ 7\n")
        (self.root / "old.h").write_text("")
        mutate.copy_tree(copy, mutate.mutated_tree(entries, self.root), self.root)
        self.assertIn("return 7;", (copy / "src" / "f.cc").read_text())
        written = (copy / "src" / "f.cc").stat().st_mtime_ns
        (copy / "f.o").write_text("")
        (self.root / "old.h").rename(self.root / "new.h")
        mutate.copy_tree(copy, mutate.mutated_tree(entries, self.root), self.root)
        self.assertEqual({path.name for path in copy.iterdir()}, {".copied", "f.o", "new.h", "src"})
        self.assertEqual((copy / "src" / "f.cc").stat().st_mtime_ns, written)

    def test_a_copy_overwrites_no_other_directory(self):
        with self.assertRaisesRegex(mutate.MutationError, "other files"):
            mutate.copy_tree(self.root, {"src/f.cc": b""}, self.root)
        self.assertEqual((self.root / "src" / "f.cc").read_text(), self.SOURCE)

    def test_a_build_is_out_of_date_when_its_code_has_changed(self):
        files = {"f.cc": b"1", "rows.txt": b"1"}
        (self.scratch / "a_test.built").write_text(mutate.digest(files))
        mutate.require_built(["a_test"], {**files, "rows.txt": b"2"}, self.scratch)
        for targets, now in [(["a_test"], {**files, "f.cc": b"2"}), (["a_test", "b_test"], files)]:
            with self.assertRaisesRegex(mutate.MutationError, "mutate.py build a_test"):
                mutate.require_built(targets, now, self.scratch)


class Rows(unittest.TestCase):
    def verdict(self, exit_code, said, tests="1 test", without_bug=0):
        (row,) = check_rows.read_rows("# A comment.\nbug  a_test  Suite.Stale  [Ss]tale|too old\n")
        output = (f"Note: Google Test filter = Suite.Stale\n[==========] Running {tests} from 1 "
                  f"test suite.\n[ RUN      ] Suite.Stale\n{said}\n[  FAILED  ] Suite.Stale\n")
        runs = {"bug": (exit_code, output), "": (without_bug, "")}
        with mock.patch.object(check_rows, "run_test", lambda _program, _test, bug: runs[bug]):
            return check_rows.verdict(row, ROOT / "a_test")

    def test_a_failure_with_the_message_counts(self):
        self.assertEqual(self.verdict(1, "the value is too old"), "")

    def test_a_test_that_passes_does_not_count(self):
        self.assertEqual(self.verdict(0, "too old"), "the test passes")

    def test_another_failure_does_not_count_whatever_the_name_of_the_test(self):
        self.assertIn("does not say", self.verdict(1, "never came to be"))

    def test_a_test_that_fails_anyway_does_not_count(self):
        self.assertIn("also fails without the bug", self.verdict(1, "too old", without_bug=1))

    def test_the_test_must_exist(self):
        self.assertIn("no such test", self.verdict(0, "", tests="0 tests"))

    def test_a_row_needs_a_message(self):
        with self.assertRaises(ValueError):
            check_rows.read_rows("bug  a_test  Suite.Stale\n")


if __name__ == "__main__":
    unittest.main()
