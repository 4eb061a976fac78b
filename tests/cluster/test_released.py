"""released.py, on a small project in place of ram. Only a missing commit is a reason to skip."""

import concurrent.futures
import pathlib
import tempfile
import unittest
from unittest import mock

import released


class Released(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(released, SOURCE=self.home / "no repository",
                                              CACHE=self.home))

    def build_with(self, script):
        source = self.home / released.COMMITS[released.LAST] / "work" / "source"
        source.mkdir(parents=True, exist_ok=True)
        (source / "script").write_text(script)
        (source / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(x NONE)\n"
            "add_custom_target(ram sh ${PROJECT_SOURCE_DIR}/script)\n")

    def test_without_the_commit_it_is_missing(self):
        self.assertRaises(released.Missing, released.binary)

    def test_a_build_that_fails_leaves_no_program_and_can_be_repeated(self):
        self.build_with("echo half >ram; echo on purpose; exit 1")
        self.assertRaisesRegex(released.Broken, "on purpose", released.binary)
        self.build_with("echo whole >ram")
        self.assertEqual(pathlib.Path(released.binary()).read_text(), "whole\n")

    def test_concurrent_callers_share_one_build(self):
        builds = self.home / "builds"
        self.build_with(f"echo whole >ram; echo one >>'{builds}'")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            callers = [pool.submit(released.binary) for _ in range(3)]
        self.assertEqual({pathlib.Path(each.result()).read_text() for each in callers}, {"whole\n"})
        self.assertEqual(builds.read_text(), "one\n")


if __name__ == "__main__":
    unittest.main()
