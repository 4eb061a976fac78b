"""What systemd learns from a node: the priorities of its log, and a crash report."""

import re

import units
from shell import expect, sh, wait_until

DATA_DIR = "/var/lib/ram/n1/data"  # a node warns if it has to create its directory
WARNING = "so the cluster is new and empty"


def journal():
    units.use_package()
    node = units.Node(1, data_dir=DATA_DIR)
    units.systemctl("start", node)
    node.connect()
    wait_until(lambda: WARNING in node.journal(), "the warning is in the journal")
    warnings = node.journal("--priority warning..warning").splitlines()
    notes = node.journal("--priority info..info").splitlines()
    assert any(WARNING in line for line in warnings), f"the journal's warnings are {warnings}"
    assert notes and not any(WARNING in line for line in notes), notes

    # The same start, with the log in a file.
    units.stop_all()
    units.Node(1, data_dir=DATA_DIR)
    sh("systemd-run --unit ram-to-file --property Type=notify --property StateDirectory=ram/n1 "
       "--property StandardError=truncate:/run/ram.log ram serve --config /etc/ram/n1.toml")
    in_file = wait_until(lambda: sh(f"grep '{WARNING}' /run/ram.log || true"), "the warning")
    in_journal = next(line for line in warnings if WARNING in line)
    expect(re.sub(r"\d", "0", in_journal), re.sub(r"\d", "0", in_file))
    units.stop_all()


def crash():
    units.use_package()
    node = units.Node(1, durable=True)
    units.systemctl("start", node)
    expect(node.connect().ask("SET", "color", "green"), "OK")
    process = node.show("MainPID")
    units.systemctl("kill --signal ABRT", node)
    wait_until(lambda: node.show("MainPID") not in (process, "0"), "systemd restarts the node")
    expect(node.connect().ask("GET", "color"), "green")

    report = wait_until(lambda: sh(f"coredumpctl info {process} || true"), "a crash report")
    assert re.search(r"#\d+ +0x\w+ \S*run_serve", report), f"no function names:\n{report}"
    units.stop_all()
