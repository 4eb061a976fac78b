"""released.py, on a small project in place of ram. Only a missing commit is a reason to skip."""

import concurrent.futures
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

import released

# Stands in for `packaging/deb --output FOLDER BUILD`.
PACK = """#!/bin/sh -e
umask 022
mkdir -p "$2/tree/DEBIAN"
cp "$3/ram" "$2/tree"
printf 'Package: ram\\nVersion: 9.0.0\\nArchitecture: all\\n' >"$2/tree/DEBIAN/control"
dpkg-deb --build "$2/tree" "$2/ram_9.0.0.deb"
"""


class Released(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(released, SOURCE=self.home / "no repository",
                                              CACHE=self.home))

    def build_with(self, script):
        source = self.home / released.COMMIT / "work" / "source"
        source.mkdir(parents=True, exist_ok=True)
        (source / "script").write_text(script)
        (source / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(x NONE)\n"
            "add_custom_target(ram sh ${PROJECT_SOURCE_DIR}/script)\n"
            "add_custom_target(embedded_server touch embedded_server)\n")
        return source

    def test_without_the_commit_it_is_missing(self):
        self.assertRaises(released.Missing, released.binary)

    def test_a_build_that_fails_leaves_no_program_and_can_be_repeated(self):
        self.build_with("echo half >ram; echo on purpose; exit 1")
        self.assertRaisesRegex(released.Broken, "on purpose", released.binary)
        self.build_with("echo whole >ram")
        self.assertEqual(pathlib.Path(released.binary()).read_text(), "whole\n")

    def test_the_package_is_the_releases_own_and_older_than_this_tree(self):
        source = self.build_with("echo released >ram")
        (source / "packaging").mkdir()
        (source / "packaging/deb").write_text(PACK)
        (source / "packaging/deb").chmod(0o755)
        deb = released.package()
        version = subprocess.check_output(["dpkg-deb", "--field", deb, "Version"], text=True)
        subprocess.run(["dpkg", "--compare-versions", version.strip(), "lt", "9.0.0"], check=True)
        subprocess.run(["dpkg-deb", "--extract", deb, self.home / "unpacked"], check=True)
        self.assertEqual((self.home / "unpacked/ram").read_text(), "released\n")

    def test_concurrent_callers_share_one_build(self):
        builds = self.home / "builds"
        self.build_with(f"echo whole >ram; echo one >>'{builds}'")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            callers = [pool.submit(released.binary) for _ in range(3)]
        self.assertTrue(pathlib.Path(released.embedded_server()).exists())
        self.assertEqual({pathlib.Path(each.result()).read_text() for each in callers}, {"whole\n"})
        self.assertEqual(builds.read_text(), "one\n")


if __name__ == "__main__":
    unittest.main()
