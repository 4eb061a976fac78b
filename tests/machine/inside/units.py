"""Nodes that run as the package's systemd units."""

import os
import pathlib

from client import Client
from shell import sh, wait_until

INSTALL = "apt-get install -y /share/packages/ram_*.deb redis-tools"


def stop_all():
    """Removes the nodes, settings and data of earlier cases."""
    sh("""systemctl stop 'ram*.service'
          rm -rf /etc/systemd/system/*.wants/ram@* /run/systemd/system.control/ram*
          rm -rf /etc/ram/n?.toml /var/lib/ram""")


def use_package():
    """Leaves the package installed, with no node running."""
    if not os.path.exists("/usr/bin/ram"):
        sh(INSTALL)
    stop_all()


class Node:
    """The unit ram@nNUMBER. The settings are those of its file, with `_` for `-`."""

    def __init__(self, number, durable=False, **settings):
        self.name, self.port = f"n{number}", 6380 + number
        self.unit = f"ram@{self.name}.service"
        settings |= {"name": self.name, "listen": f"127.0.0.1:{self.port}",
                     "cluster_listen": f"127.0.0.1:{7380 + number}"}
        if durable:
            settings["data_dir"] = f"/var/lib/ram/{self.name}"
        pathlib.Path(f"/etc/ram/{self.name}.toml").write_text(
            "".join(f"{name.replace('_', '-')} = {value!r}\n" for name, value in settings.items()))

    def show(self, name):
        return sh(f"systemctl show --property {name} --value {self.unit}")

    def limit_memory(self, mebibytes):
        sh(f"systemctl set-property --runtime {self.unit} MemoryMax={mebibytes}M")

    def journal(self, options=""):
        """What the running process has logged."""
        return sh(f"journalctl --sync; journalctl --quiet --output cat {options} "
                  f"_SYSTEMD_INVOCATION_ID={self.show('InvocationID')}")

    def connect(self):
        return connect(self.port)


def connect(port):
    """Waits until the node serves."""
    def serving():
        client = Client(port)
        return client.status("state") == "ok" and client
    return wait_until(serving, f"the node on port {port} is ok")


def three_nodes(**settings):
    join = [f"127.0.0.1:{7380 + number}" for number in (1, 2, 3)]
    return [Node(number, durable=True, join=join, **settings) for number in (1, 2, 3)]


def systemctl(verb, *nodes):
    sh(f"systemctl {verb} {' '.join(node.unit for node in nodes)}")
