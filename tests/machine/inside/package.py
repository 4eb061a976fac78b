"""The life of the Debian package under systemd: install, upgrade, reboot and purge."""

import os

import units
from shell import expect, sh

BEGAN = "/var/tmp/package-case-began"  # in the guest; it outlasts the reboot
MAIN_PID = "systemctl show --property MainPID --value ram"


def install_and_upgrade():
    units.stop_all()
    sh("dpkg --purge ram; apt-get install -y /share/older.deb redis-tools")
    sh(f"date +%s.%6N >{BEGAN}")
    expect(sh("redis-cli set color red"), "OK")  # the package has started the service
    expect(sh(f"ps -o user= -p $({MAIN_PID})"), "ram")
    sh("sed -i 's/^#data-dir/data-dir/' /etc/ram/ram.toml; systemctl restart ram")
    expect(units.connect(6379).ask("SET", "color", "green"), "OK")

    process, settings = sh(MAIN_PID), sh("cat /etc/ram/ram.toml")
    sh(f"{units.INSTALL} -o Dpkg::Options::=--force-confold")
    expect(sh(MAIN_PID), process)  # the operator restarts the nodes, one at a time
    expect(os.readlink(f"/proc/{process}/exe"), "/usr/bin/ram (deleted)")
    expect(sh("cat /etc/ram/ram.toml"), settings)
    expect(sh("redis-cli get color"), "green")
    sh("systemctl restart ram")
    expect(os.readlink(f"/proc/{sh(MAIN_PID)}/exe"), "/usr/bin/ram")
    expect(units.connect(6379).ask("GET", "color"), "green")

    nodes = units.three_nodes()
    units.systemctl("enable --now", *nodes)
    expect(nodes[0].connect().ask("SET", "color", "blue"), "OK")

    # The older package may lack the template, so its instances need an upgrade of their own.
    processes = [node.show("MainPID") for node in nodes]
    sh(f"{units.INSTALL} --reinstall")
    expect([node.show("MainPID") for node in nodes], processes)
    expect(os.readlink(f"/proc/{processes[0]}/exe"), "/usr/bin/ram (deleted)")


def check_reboot_and_purge():
    expect(units.connect(6379).ask("GET", "color"), "green")
    for port in (6381, 6382, 6383):
        expect(units.connect(port).ask("GET", "color"), "blue")
    expect(sh("systemctl --failed --no-legend"), "")
    complaints = sh(f"journalctl --since @$(cat {BEGAN}) --quiet --output cat --unit 'ram*' _PID=1 "
                    "--priority warning")
    expect(complaints, "")  # systemd saw no node fail, or time out at the shutdown

    files = sh("dpkg --listfiles ram").splitlines()
    sh("apt-get purge -y ram")
    expect([path for path in files if os.path.isfile(path)], [])
    expect(sh("pgrep --list-full --uid ram || true"), "")
    expect(sh("find /etc/systemd/system -name 'ram*'"), "")
    assert os.listdir("/var/lib/ram"), "the purge has deleted the data"
