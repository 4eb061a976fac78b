"""A throw-away machine for the manual's commands, made of namespaces.

It has the manual's addresses on loopback, and no other device. It sees only its own processes. It
can write only to memory: every real file system is read-only. When its first process ends, the
kernel removes all of it.
"""

import ctypes
import os
import pathlib
import subprocess

import netns

# Runs the command that follows as the first process of a sandbox, which must call furnish().
PREFIX = ("setpriv", "--pdeathsig", "KILL",
          "unshare", "--net", "--mount", "--pid", "--ipc", "--uts", "--mount-proc", "--kill-child")
_SYS_MOUNT_SETATTR, _AT_FDCWD, _AT_RECURSIVE, _MOUNT_ATTR_RDONLY = 442, -100, 0x8000, 1


def why_unavailable():
    """None if a sandbox can be made here."""
    if os.geteuid() != 0:
        return "namespaces cannot be made: this user is not root"
    done = subprocess.run([*PREFIX, "true"], capture_output=True, text=True, check=False)
    return f"namespaces cannot be made: {done.stderr.strip()}" if done.returncode else None


def furnish(scratch):
    """`scratch` is an empty directory. It, /etc and /var/lib become writable, in memory."""
    if os.getpid() != 1:
        raise RuntimeError("this process is not in a sandbox of its own")
    netns.change_here("link", "set", "lo", "up")
    netns.change_here("address", "add", "10.0.255.1/16", "dev", "lo")  # makes all of them local

    _make_all_mounts_read_only()
    _mount("tmpfs", scratch)
    for folder in map(pathlib.Path, ("/etc", "/var/lib")):
        upper, work = scratch / f"{folder.name}.upper", scratch / f"{folder.name}.work"
        upper.mkdir()
        work.mkdir()
        _mount("overlay", folder, "-o", f"lowerdir={folder},upperdir={upper},workdir={work}")
        if (folder / "ram").exists():  # hides an installed ram
            _mount("tmpfs", folder / "ram")
    _mount("tmpfs", "/dev/shm")
    _mount("tmpfs", "/run")  # hides the sockets of systemd and Docker, which need no write access


def _mount(kind, where, *options):
    subprocess.run(["mount", "--no-mtab", "-t", kind, *options, kind, where], check=True)


def _make_all_mounts_read_only():
    attributes = (ctypes.c_uint64 * 4)(_MOUNT_ATTR_RDONLY)
    if ctypes.CDLL(None, use_errno=True).syscall(
            _SYS_MOUNT_SETATTR, _AT_FDCWD, b"/", _AT_RECURSIVE, attributes,
            ctypes.c_size_t(ctypes.sizeof(attributes))):
        raise OSError(ctypes.get_errno(), "mount_setattr")
