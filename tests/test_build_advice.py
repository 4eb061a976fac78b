"""Following the advice that packaging/release and beam/build print cures the failure. The server,
BOLT, the scripts that pack and Debian's package tools are stand-ins here."""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[1]

PROJECT = f"""\
cmake_minimum_required(VERSION 3.22)
project(ram VERSION 1.2.3 LANGUAGES C)
# The machine's own BOLT must not be found.
set(CMAKE_FIND_USE_CMAKE_SYSTEM_PATH OFF)
set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
set(CMAKE_PROGRAM_PATH "${{PROJECT_SOURCE_DIR}}/tools")
set(RAM_LAYOUT ON)
include("{ROOT}/cmake/layout.cmake")
add_executable(ram main.c)
ram_lay_out(ram)
"""

# Installing a package records it in $HOME/installed, and provides its program.
APT = """\
[ "$1" = install ] || exit 0
for package; do
  case $package in
    elixir) echo erlang-base >>"$HOME/installed"; program=erl ;;
    g++) program=c++ ;;
    ninja-build) program=ninja ;;
    cmake | pkg-config) program=$package ;;
    *) program= ;;
  esac
  echo "$package" >>"$HOME/installed"
  [ -z "$program" ] || cp "$HOME/program" "$HOME/bin/$program"
done"""


class Case(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.environment = {"HOME": str(self.home), "PATH": os.environ["PATH"]}

    def script(self, name, body):
        path = self.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def shell(self, line, code=0):
        done = subprocess.run(line, shell=True, cwd=self.home, env=self.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120, check=False)
        self.assertIn(done.returncode, code if isinstance(code, tuple) else (code,), done.stdout)
        return done.stdout

    def advice(self, pattern, said):
        self.assertRegex(said, pattern)
        return re.search(pattern, said).groups()


class Release(Case):
    def setUp(self):
        super().setUp()
        for name in ("source", "deb", "tarball"):
            self.script(f"packaging/{name}", f'touch "$2/{name}"')
        for name in ("release", "common.sh"):
            shutil.copy(ROOT / "packaging" / name, self.home / "packaging")
        for name in ("scripts", "tools"):
            (self.home / name).mkdir()
        (self.home / "tools/python3").symlink_to(sys.executable)
        (self.home / "scripts/lay_out.py").write_text(
            "import subprocess, sys\nsubprocess.run(sys.argv[1:], check=True)\n")
        (self.home / "CMakeLists.txt").write_text(PROJECT)
        (self.home / "main.c").write_text("int main(void) { return 0; }\n")
        self.shell("cmake -B built -G Ninja -DCMAKE_BUILD_TYPE=Release")
        self.assertIn("layout: keeping the plain binary", self.shell("cmake --build built"))
        (self.home / "built/ram-plain").touch()  # says nothing about the server beside it
        self.refusal = self.shell("packaging/release built", code=1)

    def check_release(self, prefix=""):
        self.shell(f"{prefix} packaging/release built")
        self.assertIn("tarball", (self.home / "build/packages/SHA256SUMS").read_text())

    def test_with_bolt_installed_and_a_new_link(self):
        file, command = self.advice(r"remove (\S+), run '(.*)' and build again", self.refusal)
        self.script("tools/llvm-bolt-19", 'objcopy --add-section .note.bolt_info="$0" "$1"')
        self.shell(f"rm {file} && {command} && cmake --build built")
        self.assertFalse((self.home / "built/ram-plain").exists())
        self.check_release()

    def test_without_a_layout(self):
        self.check_release(*self.advice(r"or set (\S+)", self.refusal))

    def test_after_a_single_test_has_compiled_edited_sources(self):
        shutil.copy(ROOT / "run", self.home)
        self.script("scripts/install_packages", "")
        self.script("bin/cmake", "")
        (self.home / "build").mkdir(exist_ok=True)
        (self.home / "build/release").symlink_to(self.home / "built")
        (self.home / "built/edited_sources.txt").write_text("main.c\n")
        [command] = self.advice("may lack; run (.*)", self.shell("packaging/release built", code=1))
        self.shell(f"PATH=$HOME/bin:$PATH {command}")
        self.check_release("RAM_LAYOUT=OFF")

    def test_when_the_release_compiles_ram_itself(self):
        self.script("packaging/deb", "mkdir -p build/deb/ram-1.2.3/build/debian\n"
                                     "cp built/ram build/deb/ram-1.2.3/build/debian")
        [command] = self.advice(r"build/deb/log says why. Fix that, and run (\S+) again",
                                self.shell("packaging/release", code=1))
        self.shell("objcopy --add-section .note.bolt_info=main.c built/ram")
        self.shell(command)


class Beam(Case):
    def setUp(self):
        super().setUp()
        self.script("bin/apt-get", APT)
        self.script("bin/apt", APT)
        self.script("bin/sudo", 'exec "$@"')
        self.script("bin/dpkg-query", 'sed "s/$/ installed/" "$HOME/installed"')
        self.script("program", 'echo "${0##*/} $*" >>"$HOME/calls"; [ "${0##*/}" != cmake ]')
        for tool in ("bash cat cp cut dirname find flock grep mkdir mktemp rm sed sha256sum sort "
                     "tail tee uname xargs").split():
            (self.home / "bin" / tool).symlink_to(shutil.which(tool))
        (self.home / "installed").touch()
        self.environment.update(PATH=str(self.home / "bin"), CMAKE_BUILD_PARALLEL_LEVEL="1")

    def build(self):
        """It fails at the latest when it calls the stand-in for CMake."""
        return self.shell(f"'{ROOT}/beam/build' --nif priv", code=1)

    def follow_and_check(self, *commands):
        for command in commands:
            said = self.shell(command, code=0 if os.geteuid() == 0 else (0, 1))
            for remedy in re.findall("remedy: (.*)", said):  # for a user who is not root
                self.shell(remedy)
        self.assertIn("compiling the native library", self.build())
        self.assertIn("cmake -S", (self.home / "calls").read_text())
        self.assertLessEqual({"erlang-dev", "erlang-crypto", "libuv1-dev", "libssl-dev"},
                             set((self.home / "installed").read_text().split()))

    def test_without_erlang(self):
        self.follow_and_check(*self.advice("on Debian, run (.*), and then (.*)", self.build()))

    def test_without_a_compiler(self):
        self.shell("apt install elixir")
        self.follow_and_check(*self.advice("on Debian, run (.*)", self.build()))


if __name__ == "__main__":
    # Other machines have no layout, so the release does not ask for one.
    unittest.main(defaultTest=None if platform.machine() == "x86_64" else "Beam")
