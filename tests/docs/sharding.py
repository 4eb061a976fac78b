"""The steps of shards.md, and a client that writes during its procedures."""

import base64
import configparser
import contextlib
import http.client
import itertools
import pathlib
import random
import signal
import ssl
import threading

import marks
import nodes
import released
import resp
import scenes
import shards
from deployment import UNANSWERED, Server, on_loopback
from scenes import step

# The slots of the two shards of the scene `running`, by the first letter of their nodes.
HALVES = {"n": range(shards.SLOTS // 2), "b": range(shards.SLOTS // 2, shards.SLOTS)}
SHARED_SETTINGS = """\
cluster-secret-file = "/etc/ram/secret"
password-file = "/etc/ram/password"
max-memory = "64MiB"
"""


def _key(number):
    return f"written:{number}"


class Writer(threading.Thread):
    """Writes each key once, on a new connection, and follows redirects."""

    def __init__(self, login, numbers):
        super().__init__(daemon=True)
        self.login, self.addresses = login, []
        self.number, self._numbers = 0, numbers  # all lower ones have been answered
        self.acknowledged, self.refusals = [], []
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(0.02):
            self.number = next(self._numbers)
            self._write(random.choice(self.addresses))

    def _write(self, address, redirects=3):
        try:
            with Server(on_loopback(address)).connect() as client:
                client.call("AUTH", *self.login)
                client.call("SET", _key(self.number), self.number)
            self.acknowledged.append(self.number)
        except resp.CommandError as error:
            if not str(error).startswith("MOVED "):
                self.refusals.append(str(error))
            elif redirects:
                self._write(str(error).split()[2], redirects - 1)
        except UNANSWERED:
            pass


class Scene(scenes.Scene):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self._writer, self._login, self._numbers = None, None, itertools.count(1)
        self._acknowledged, self._dumped, self._lost = [], 0, set()

    def _password(self, file):
        return self.terminal.run(f"cat {file}").strip()

    def _wait_for_writes(self):
        """Until keys in all quarters of the slots have been written at the nodes that run now."""
        self._writer.addresses = [node.address for node in self.deployment.nodes()]
        first = self._writer.number + 1
        nodes.wait_until(lambda: len({shards.slot_of(_key(number)) * 4 // shards.SLOTS
                                      for number in self._writer.acknowledged
                                      if number >= first}) == 4, "the client writes everywhere")

    # ---- the client ----

    @step
    def write(self):
        login = self._login or ("default", self._password("$RAM_PASSWORD_FILE"))
        self._writer = Writer(login, self._numbers)
        self._writer.addresses = [node.address for node in self.deployment.nodes()]
        self._writer.start()
        self._wait_for_writes()

    @step
    def has_all_writes(self, refused=""):
        """Stops the client. Unless it may have been `refused`, it has got no permanent error."""
        self._wait_for_writes()
        self._writer.stopping.set()
        self._writer.join()
        if self._writer.refusals and not refused:
            raise AssertionError(f"the client was refused: {set(self._writer.refusals)}")
        self._acknowledged += self._writer.acknowledged
        if lost := [number for number in self._acknowledged if number not in self._lost
                    and self.deployment.call("GET", _key(number)) != b"%d" % number]:
            raise AssertionError(f"these acknowledged writes are lost: {lost}")

    @step
    def app_user(self, file):
        """The client logs in as `app`, with a password that this writes to `file`."""
        self.terminal.run(f"openssl rand -hex 32 > {file}")
        self._login = ("app", self._password(file))
        for cluster in self.deployment.clusters():
            def is_created():
                try:
                    return cluster[0].ask("ACL", "SETUSER", "app", "on", f">{self._login[1]}",
                                          "~*", "+set")
                except (resp.NotApplied, resp.Unknown):
                    return False
            nodes.wait_until(is_created, "the user exists")

    @step
    def use_password(self, file):
        self._login = self._writer.login = ("app", self._password(file))
        self._wait_for_writes()

    @step
    def refuses(self, file):
        password = self._password(file)
        for node in self.deployment.nodes():
            def is_refused():
                try:
                    Server(node.address).ask("AUTH", "app", password)
                except UNANSWERED as error:
                    return str(error).startswith("WRONGPASS")
                raise AssertionError(f"{node.address} accepts the password of {file}")
            nodes.wait_until(is_refused, f"{node.address} answers")

    # ---- the nodes ----

    @step
    def one_cluster(self):
        """The scene `running`, without shards yet."""
        self.mode = "memory"
        self.running()

    @step
    def shared_machines(self):
        """The block starts its nodes itself, and one command waits for many of them."""
        self.terminal.patience = 10 * nodes.PATIENCE
        for name in ("n1", "n2", "n3", "n4"):
            self._certify(name)
        pathlib.Path("/etc/ram/shared.toml").write_text(SHARED_SETTINGS)
        unit = configparser.ConfigParser(interpolation=None, strict=False)
        unit.read(marks.ROOT / "packaging/debian/ram@.service")
        start = (f'mkdir -p /var/lib/{unit["Service"]["StateDirectory"]}; '
                 + unit["Service"]["ExecStart"].removeprefix("/usr/bin/"))
        start = start.replace("%i", "${3#ram@}")
        # All machines are this one, and it has no systemd.
        self.terminal.run('ssh() { eval "${*:2}"; }')
        self.terminal.run(f"systemctl() {{ if [[ $1 == enable ]]; then {start} & fi; }}")

    @step
    def has_metrics(self):
        """Each node has, at its own address, what Prometheus asks for."""
        context = ssl.create_default_context(cafile="/etc/ram/ca.pem")
        login = base64.b64encode(f"default:{self._password('$RAM_PASSWORD_FILE')}".encode())
        for node in self.deployment.nodes():
            address = node.address.replace("127.", "10.").replace(":64", ":84")
            with contextlib.closing(http.client.HTTPSConnection(address, context=context)) as web:
                web.request("GET", "/metrics", headers={"Authorization": b"Basic " + login})
                if b"ram_shard_slots" not in web.getresponse().read():
                    raise AssertionError(f"{address} has no metrics")

    @step
    def has_nodes(self, *counts):
        """On the machines 10.0.0.1, 10.0.0.2 and so on. All of them answer."""
        def found():
            hosts = [node.address.partition(":")[0] for node in self.deployment.nodes()
                     if node.status()]
            return tuple(str(hosts.count(f"127.0.0.{m + 1}")) for m in range(len(counts)))
        nodes.wait_until(lambda: found() == counts, f"the machines have {counts} nodes")
        if self._writer:
            self._wait_for_writes()

    @step
    def restart_all(self, *flags):
        for name in list(self._jobs):
            self.restart(name, *flags)
            self.terminal.run(f"ram status {self._host(name)}:6379 --wait --allow-full")

    @step
    def restart_as_shard(self):
        self.mode = "sharded"
        self.restart_all()

    def _install(self, program):
        (self.programs / "ram").unlink()
        (self.programs / "ram").symlink_to(program)

    @step
    def released_shards(self):
        """The scene `running` with the last release. The new version is then installed."""
        new = (self.programs / "ram").readlink()
        self._install(released.binary())
        self.running()
        self._install(new)

    @step
    def upgrade(self):
        for name in ("b1", "n1", "b2", "b3", "n2", "n3"):
            nodes.wait_until(lambda: released.VERSION in self.terminal.run(
                f"ram shard status {self._host(name)}:6379 || true"), "status shows an old node")
            self.restart(name)
            self.terminal.run(f"ram status {self._host(name)}:6379 --wait --allow-full")

    @step
    def before_dump(self):
        self._dumped = self._writer.number

    @step
    def lose(self, *letters):
        """These shards restart empty. Only their writes since the dump may be missing later."""
        self._wait_for_writes()
        names = [name for name in self._jobs if name[0] in letters]
        self._signal(names, signal.SIGKILL)
        self._lost |= {number for number in range(self._dumped, self._writer.number + 1)
                       if any(shards.slot_of(_key(number)) in HALVES[each] for each in letters)}
        self._writer.login = ("default", self._password("$RAM_PASSWORD_FILE"))
        self._launch(names)
        self._wait_for(names, serving=False)
        self._writer.refusals.clear()  # an empty shard has no user `app`
