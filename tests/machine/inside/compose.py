"""The image and both Compose files under Docker. The manual's commands run as it prints them."""

import contextlib
import os
import pathlib
import re
import signal

import units
from cgroup import MIB, folder_of, numbers
from client import Client, agree
from shell import expect, sh, wait_until

NODES = ("n1", "n2", "n3")
CONTAINERS = " ".join(f"ram-{node}-1" for node in NODES)


def printed(page, pattern):
    """The one text of a page of the manual that matches."""
    [text] = re.findall(pattern, pathlib.Path("/share", page).read_text("utf-8"), re.M)
    return text


def inspect(template):
    """A field of each node's container."""
    return sh(f"docker inspect --format '{template}' {CONTAINERS}").split()


def processes():
    return [int(each) for each in inspect("{{.State.Pid}}")]


def addresses():
    return inspect("{{.NetworkSettings.Networks.ram_default.IPAddress}}")


@contextlib.contextmanager
def project(files):
    units.stop_all()
    sh("""systemctl start docker
          docker image inspect ram:local || docker load --input /share/image.tar
          cp /share/compose*.yaml .""")
    os.environ["COMPOSE_FILE"] = files
    try:
        yield
        for node, process in zip(NODES, processes()):
            peak = int((folder_of(process) / "memory.peak").read_text("ascii"))
            print(f"peak of {node}: {peak // MIB} MiB")
    except BaseException:
        print(sh("docker compose logs --tail 15"))
        raise
    finally:
        sh("""docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
              docker volume prune --force; docker network prune --force""")


def connect(color):
    """Waits until every node serves this value. Returns a client of each."""
    password = pathlib.Path("/var/lib/docker/volumes/ram_keys/_data/password").read_text("ascii")

    def serving(port):
        client = Client(port, password.strip())
        return client.ask("GET", "color") == color and client.status("state") == "ok" and client
    return [wait_until(lambda: serving(port), f"port {port} serves {color}")
            for port in (6381, 6382, 6383)]


def kill(victims):
    """Not `docker kill`, which also turns the restart policy off."""
    for process in victims:
        os.kill(process, signal.SIGKILL)
    wait_until(lambda: not {0, *victims} & set(processes()), "Docker restarts the containers")


def take_a_free_address():
    sh("docker run --detach --network ram_default --entrypoint sleep ram:local infinity")


@contextlib.contextmanager
def at_new_addresses():
    """Stops all nodes. The block must start them again."""
    before = addresses()
    sh(printed("backup.md", r"`(docker compose stop)`"))
    take_a_free_address()
    yield
    assert set(addresses()) != set(before), "the nodes have kept their addresses"


def write_under_a_cpu_quota(clients):
    sh(f"docker update --cpus 0.2 {CONTAINERS}")
    groups = [folder_of(process) for process in processes()]

    def is_throttled():
        for client in clients:
            client.write(range(2000), 100)
        return all(numbers(group / "cpu.stat")["nr_throttled"] >= 5 for group in groups)
    wait_until(is_throttled, "the quota throttles every node")
    wait_until(lambda: agree(clients), "the nodes agree")


def memory_only():
    with project("compose.yaml"):
        sh("docker compose up --wait")
        expect(connect(None)[0].ask("SET", "color", "green"), "OK")
        clients = connect("green")
        expect(clients[0].info("memory_room"), 1024 * MIB)

        kill([processes()[[client.status("role") for client in clients].index("leader")]])
        connect("green")

        before = addresses()
        sh("docker stop ram-n1-1")
        take_a_free_address()
        sh(printed("deploy.md", r"`(docker compose up --no-deps .*?)`"))
        assert addresses()[0] != before[0], "n1 has kept its address"
        clients = connect("green")

        write_under_a_cpu_quota(clients)
        sh("docker update --memory 800m --memory-swap 800m ram-n1-1")
        wait_until(lambda: clients[0].info("memory_room") == 800 * MIB, "the new room", seconds=5)


def set_environment(variables):
    """Edits the manifest, and applies it."""
    text = pathlib.Path("/share/compose.durable.yaml").read_text("utf-8")
    expect(text.count("{RAM_DATA_DIR: /data}"), 3)
    pathlib.Path("compose.durable.yaml").write_text(
        text.replace("{RAM_DATA_DIR: /data}", f"{{{variables}}}"), "utf-8")
    sh("docker compose up --wait")


def restore():
    """Follows the numbered steps of "In containers"."""
    sh(printed("backup.md", r"^ *(for .* docker compose exec .*)"))
    folder = "RAM_DATA_DIR: " + printed("backup.md", r"a new folder, such as `(.*?)`")
    dump = "RAM_BOOTSTRAP_FROM: " + printed("backup.md", r"`RAM_BOOTSTRAP_FROM=(.*?)`")
    with at_new_addresses():
        set_environment(f"{folder}, {dump}")
    connect("green")
    set_environment(folder)
    for node in NODES:
        sh(f"docker exec ram-{node}-1 find /data -maxdepth 1 -type f -delete")


def durable():
    with project(printed("deploy.md", r"^export COMPOSE_FILE=(\S+)")):
        block = printed("deploy.md", r"^export COMPOSE_FILE=[^`]*")
        sh(block.replace("docker compose build && ", ""))  # the loaded image stands in for that
        client = connect("green")[1]

        sh(printed("backup.md", r"^docker compose exec .* ram dump .*"))
        expect(client.ask("DEL", "color"), 1)
        sh(printed("backup.md", r"^docker compose exec .* ram load .*"))
        expect(client.ask("GET", "color"), "green")

        expect(client.ask("SET", "color", "red"), "OK")
        revision = client.ask("RAM.GETREV", "color")[3]
        restore()
        client = connect("green")[1]
        assert client.ask("RAM.GETREV", "color")[3] > revision, "the revision has gone back"

        expect(client.ask("SET", "color", "blue"), "OK")
        kill(processes())
        connect("blue")

        with at_new_addresses():
            sh("docker compose up --wait")
        connect("blue")
