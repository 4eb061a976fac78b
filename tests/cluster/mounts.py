"""Small file systems that can fill up or lose power.

They are mounted in a private mount namespace, so the kernel removes them, and frees their loop
devices, however the test ends.
"""

import ctypes
import errno
import functools
import os
import pathlib
import subprocess

_CLONE_NEWNS = 0x00020000


class Unavailable(Exception):
    """A file system cannot be made or mounted here; says why."""


def _run(*words: object) -> None:
    try:
        subprocess.run([str(word) for word in words], stdin=subprocess.DEVNULL, text=True,
                       capture_output=True, check=True)
    except FileNotFoundError as error:
        raise Unavailable(f"there is no `{words[0]}`") from error
    except subprocess.CalledProcessError as error:
        raise Unavailable(error.stderr.strip()) from error


@functools.cache
def _enter_namespace() -> None:
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS) != 0:
        raise Unavailable(f"a mount namespace cannot be made: {os.strerror(ctypes.get_errno())}")
    _run("mount", "--make-rprivate", "/")


class Mount:
    def __init__(self, path: pathlib.Path) -> None:
        _enter_namespace()
        path.mkdir()
        self.path = path

    def unmount(self) -> None:
        _run("umount", "--lazy", self.path)


class Tmpfs(Mount):
    def __init__(self, path: pathlib.Path, mebibytes: int = 96) -> None:
        super().__init__(path)
        _run("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", path)

    def fill(self) -> None:
        with open(self.path / "ballast", "ab", buffering=0) as ballast:
            try:
                while True:
                    ballast.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self) -> None:
        (self.path / "ballast").unlink()


class Ext4(Mount):
    def __init__(self, path: pathlib.Path) -> None:
        super().__init__(path)
        self._image = path.with_suffix(".ext4")
        _run("mkfs.ext4", "-q", "-b", "4096", "-J", "size=4", self._image, "512M")
        self._mount()

    def _mount(self) -> None:
        _run("mount", "-o", "loop,commit=600,noinit_itable", self._image, self.path)

    def lose_power(self) -> None:
        """Keeps only what has reached the device. Requires: no process writes any more."""
        copy = self._image.with_suffix(".copy")
        copied_at = None
        # A copy during background writeback would be a state that the device never had.
        while copied_at != (changed_at := self._image.stat().st_mtime_ns):
            copied_at = changed_at
            _run("cp", "--sparse=always", self._image, copy)
        self.unmount()
        copy.replace(self._image)
        self._mount()
