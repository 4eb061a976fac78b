"""A Debian guest under QEMU's software emulation, with one CPU and no network device.

While the guest is busy, its clock counts instructions, one for each nanosecond. So neither the
emulation nor a loaded host looks like a stall, and ram keeps its default timeouts. A busy second of
the guest takes about 15 s of the host's CPU.
"""

import subprocess
import threading

# The guest's own deadlines are much shorter. This one ends a guest that hangs.
HOST_SECONDS_MAX = 1800
# The last four save time, and do not change how the kernel treats a process.
KERNEL_ARGUMENTS = ("root=/dev/vda ro console=ttyS0 quiet "
                    "mitigations=off tsc=reliable cryptomgr.notests init_on_alloc=0")


class Failed(Exception):
    pass


class Guest:
    """Boots the files that make_guest wrote to `image`. Its disk and console log are in `work`, and
    it sees `work`/share as /share."""

    def __init__(self, image, work):
        self.image, self.work = image, work
        self.qemu = None
        self.mebibytes = None
        # QEMU holds the addresses of an overlay's new blocks in memory until the guest flushes. So
        # a power cut loses those blocks, as it loses a disk's write cache.
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b",
                        image / "root.img", work / "disk.qcow2"], check=True)

    def boot(self, mebibytes):
        self.mebibytes = mebibytes
        self.qemu = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", "-nodefaults", "-no-reboot",
             "-accel", "tcg,tb-size=512", "-icount", "shift=0", "-m", str(mebibytes),
             "-nic", "none", "-display", "none", "-device", "virtio-rng-pci",
             "-kernel", self.image / "kernel", "-initrd", self.image / "initrd",
             "-append", KERNEL_ARGUMENTS, "-drive", "file=disk.qcow2,if=virtio",
             "-virtfs", "local,path=share,mount_tag=share,security_model=none,readonly=on",
             "-chardev", "file,id=console,path=console.log,append=on",
             "-serial", "chardev:console", "-serial", "stdio"],
            cwd=self.work, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            errors="replace")
        if "agent: ready" not in self.lines():
            raise Failed(f"the guest did not boot; see {self.work}/console.log")

    def is_running(self):
        return self.qemu is not None and self.qemu.poll() is None

    def lines(self):
        """Yields the agent's output until the guest is off."""
        watchdog = threading.Timer(HOST_SECONDS_MAX, self.qemu.kill)
        watchdog.daemon = True
        watchdog.start()
        try:
            while (line := self.qemu.stdout.readline()).endswith("\n"):
                yield line.rstrip()
            self.qemu.wait()
        finally:
            watchdog.cancel()

    def start(self, command):
        """Starts a shell command of one line, as root."""
        print(command, file=self.qemu.stdin, flush=True)

    def run(self, command):
        """Runs the command, and prints its output."""
        self.start(command)
        for line in self.lines():
            if line == "agent: exit 0":
                return
            if line.startswith("agent: exit"):
                raise Failed(f"`{command}` failed")
            print(f"  {line}", flush=True)
        raise Failed(f"the guest stopped or hung; see {self.work}/console.log")

    def shut_down(self):
        self.start("systemctl reboot")  # -no-reboot makes QEMU exit instead
        list(self.lines())
        if self.qemu.returncode != 0:
            raise Failed(f"the guest did not shut down; see {self.work}/console.log")

    def cut_power(self):
        if self.is_running():
            self.qemu.kill()
            self.qemu.wait()
