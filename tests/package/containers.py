"""Stand-ins for containers: local processes, each in a network namespace of its own on one bridge,
with a numeric user, no capabilities, a read-only root and /tmp, volumes under /run and at /data,
and names in /etc/hosts.

The caller must be root, in network and mount namespaces of its own: this module mounts over /run
and /etc/hosts.
"""

import pathlib
import shlex
import shutil
import subprocess

RUN = pathlib.Path("/run")
IMAGE = RUN / "image"
# Run in the container's own mount namespace. $1 is a volume to be read-only, and $2 the one for
# /data. Either may be empty.
ENTER = f"""set -e
[ -z "$1" ] || mount --bind -o ro "$1" "$1"
mount --bind -o ro {IMAGE} {IMAGE}
for folder in dev etc proc run sys usr; do mount --rbind /$folder {IMAGE}/$folder; done
[ -z "$2" ] || mount --bind "$2" {IMAGE}/data
shift 2
exec chroot {IMAGE} "$@"
"""
# `kubectl exec` and `docker compose exec`, which connect pipes. Without -i, kubectl gives no input.
CLIENTS = f"""
kubectl() {{
  [ "$1" = exec ]
  if [ "$2" = -i ]; then shift 2; else shift; local closed=/dev/null; fi
  [ "$2" = -- ]
  cat $closed | {RUN}/exec/"$1".* "${{@:3}}" | cat
}}
docker() {{
  [ "$1 $2 $3" = "compose exec -T" ]
  cat | {RUN}/exec/"$4" "${{@:5}}" | cat
}}
"""


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def type_on_host(line, folder):
    """Runs a line of the manual that executes commands in containers. Raises if it fails."""
    subprocess.run(["bash", "-eo", "pipefail", "-c", CLIENTS + line], cwd=folder,
                   stdin=subprocess.DEVNULL, timeout=60, check=True)


class Engine:
    """The bridge and the name service. The image consists of the given server."""

    def __init__(self, binary):
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", RUN], check=True)
        (RUN / "bin").mkdir(mode=0o755)
        shutil.copy(binary, RUN / "bin/ram")
        (RUN / "bin/ram").chmod(0o755)
        for folder in ("data", "dev", "etc", "proc", "run", "sys", "tmp", "usr"):
            (IMAGE / folder).mkdir(parents=True)
        (IMAGE / "tmp").chmod(0o1777)
        for link in ("bin", "lib", "lib64", "sbin"):
            (IMAGE / link).symlink_to(f"usr/{link}")
        (RUN / "exec").mkdir()
        self._addresses = {"localhost": "127.0.0.1"}
        self._count = 0
        self._write_hosts()
        subprocess.run(["mount", "--bind", RUN / "hosts", "/etc/hosts"], check=True)
        ip("link", "add", "containers", "type", "bridge")
        ip("address", "add", "10.3.0.254/24", "dev", "containers")
        ip("link", "set", "containers", "up")

    def _write_hosts(self):
        # The name of a headless Service, as `ram` in ram-0.ram, stands for all its pods.
        lines = [f"{address} {name} {name.partition('.')[2]}\n"
                 for name, address in self._addresses.items()]
        (RUN / "hosts").write_text("".join(lines), "ascii")
        (RUN / "hosts").chmod(0o644)

    def connect(self, host):
        """Makes a network namespace with a new address, for which the name `host` then stands."""
        self._count += 1
        namespace, address = f"container{self._count}", f"10.3.0.{self._count}"
        ip("netns", "add", namespace)
        ip("link", "add", namespace, "type", "veth", "peer", "name", "eth0", "netns", namespace)
        ip("link", "set", namespace, "master", "containers", "up")
        ip("-n", namespace, "address", "add", f"{address}/24", "dev", "eth0")
        ip("-n", namespace, "link", "set", "eth0", "up")
        ip("-n", namespace, "link", "set", "lo", "up")
        self._addresses[host] = address
        self._write_hosts()
        return namespace, address


class Container:
    """One container. `user` is (uid, gid)."""

    def __init__(self, engine, host, user, environment, read_only_volume="", data_volume=""):
        namespace, self.address = engine.connect(host)
        self.host = host
        self._prefix = [
            "ip", "netns", "exec", namespace,
            "sh", "-c", ENTER, "sh", read_only_volume, data_volume,
            "setpriv", f"--reuid={user[0]}", f"--regid={user[1]}", "--clear-groups",
            "--no-new-privs", "--bounding-set=-all",
            "env", "-i", f"PATH={RUN}/bin:/usr/bin:/bin",
            *(f"{name}={value}" for name, value in environment.items())]
        entry = RUN / "exec" / host
        entry.write_text(f'#!/bin/sh\nexec {shlex.join(self._prefix)} "$@"\n', "ascii")
        entry.chmod(0o700)
        self._log = RUN / f"{namespace}.log"
        self.process = None

    def start(self, command):
        with open(self._log, "ab") as log:
            self.process = subprocess.Popen([*self._prefix, *command], cwd="/",
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def execute(self, command, timeout=30):
        """Runs another command in it, as `docker exec` does; returns the exit code."""
        return subprocess.run([*self._prefix, *command], cwd="/", stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              timeout=timeout, check=False).returncode

    def stop(self, grace):
        """Sends SIGTERM; returns the exit code, or raises after `grace` seconds."""
        self.process.terminate()
        return self.process.wait(timeout=grace)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        return self._log.read_text(errors="replace")
