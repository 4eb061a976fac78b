"""Runs the containers of compose.yaml and deploy/kubernetes.yaml as local processes, with their
commands, variables, users, volumes, host names and probes unchanged. tests/package/manifests calls
it with the path of the server."""

import base64
import functools
import http.client
import json
import os
import pathlib
import re
import secrets
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

import containers

ROOT = pathlib.Path(__file__).resolve().parents[2]
DOCKERFILE = (ROOT / "Dockerfile").read_text("utf-8")
IMAGE_USER = tuple(map(int, re.search(r"^USER (\d+):(\d+)$", DOCKERFILE, re.M).groups()))
ENTRYPOINT = json.loads(re.search(r"^ENTRYPOINT (.*)$", DOCKERFILE, re.M)[1])
PATIENCE = 90


def get(container, port, path, password=None, timeout=30):
    """The status code and the body of an HTTP GET; 0 if nobody answers."""
    headers = {}
    if password:
        login = base64.b64encode(f"default:{password}".encode()).decode()
        headers["Authorization"] = f"Basic {login}"
    connection = http.client.HTTPConnection(container.address, port, timeout=timeout)
    try:
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError:
        return 0, ""
    finally:
        connection.close()


def redis(container, port, password, *words):
    environment = {"PATH": os.environ["PATH"], **({"REDISCLI_AUTH": password} if password else {})}
    return subprocess.run(["redis-cli", "-h", container.address, "-p", str(port), *words],
                          env=environment, stdout=subprocess.PIPE, text=True, timeout=30,
                          check=False).stdout.strip()


class Scenario:
    """What both files must do. A subclass has start(number), is_ready(container), and in setUp
    sets password, client_port, http_port and grace. CLIENT is the program in its commands."""

    def type_from_manual(self, page, containing):
        """Runs the page's one line for this client that has this text."""
        text = (ROOT / "docs/operating" / page).read_text("utf-8")
        [line] = (line for line in text.splitlines()
                  if f"{self.CLIENT} exec " in line and containing in line)
        containers.type_on_host(line, self.host_folder)

    @functools.cached_property
    def host_folder(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def data_volume(self, name, owner, mode):
        """A folder to mount at /data."""
        volume = containers.RUN / f"data-{name}"
        if not volume.exists():
            self.make_volume(volume, owner).chmod(mode)
        return str(volume)

    def make_volume(self, path, owner):
        volume = pathlib.Path(path)
        self.assertEqual(volume.parent, containers.RUN)
        volume.mkdir(mode=0o750)
        os.chown(volume, *owner)
        self.addCleanup(shutil.rmtree, volume)
        return volume

    def launch(self, container, command):
        self.addCleanup(container.start(command).kill)
        return container

    def wait_for(self, container, condition, what):
        deadline = time.monotonic() + PATIENCE
        while not condition(container):
            if container.process.poll() is not None or time.monotonic() > deadline:
                self.fail(f"{container.host} is not {what}:\n{container.log()}")
            time.sleep(0.1)

    def ask(self, container, *words):
        return redis(container, self.client_port, self.password, *words)

    def test_scenario(self):
        self.bootstrap_restart_and_crash()

    def bootstrap_restart_and_crash(self):
        nodes = [self.start(0)]
        self.wait_for(nodes[0], lambda node: get(node, self.http_port, "/health")[0] == 200, "up")
        self.assertFalse(self.is_ready(nodes[0]), "one node of three is ready")
        nodes += [self.start(1), self.start(2)]
        for node in nodes:
            self.wait_for(node, self.is_ready, "ready")
        self.assertEqual(self.ask(nodes[0], "SET", "color", "green"), "OK")
        self.assertEqual(self.ask(nodes[2], "GET", "color"), "green")
        self.assertRegex(redis(nodes[1], self.client_port, None, "GET", "color"), "^NOAUTH")

        for node in nodes:
            self.assertEqual(get(node, self.http_port, "/metrics")[0], 401)
            code, metrics = get(node, self.http_port, "/metrics", self.password)
            self.assertEqual(code, 200)
            self.assertIn("ram_state{", metrics)
            self.assertEqual(node.execute(["ram", "status"]), 0)
            self.assertNotRegex(node.log(), "chmod|RAM_")  # an open file; an unknown variable

        self.assertNotEqual(nodes[0].execute(["touch", "/tmp/file"]), 0)
        self.type_from_manual("backup.md", "ram dump")
        self.assertEqual(self.ask(nodes[0], "DEL", "color"), "1")
        self.type_from_manual("backup.md", "ram load")
        self.assertEqual(self.ask(nodes[0], "GET", "color"), "green")

        # Each replacement has a new address under the same name.
        for number in (2, 1, 0):
            self.assertEqual(nodes[number].stop(self.grace), 0, nodes[number].log())
            nodes[number] = self.start(number)
            self.wait_for(nodes[number], self.is_ready, "ready after a restart")
        nodes[1].kill()
        nodes[1] = self.start(1)
        for node in nodes:
            self.wait_for(node, self.is_ready, "ready after a crash")
            self.assertEqual(self.ask(node, "GET", "color"), "green")
        return nodes


class Durable:
    """A subclass has configure(data_dir, variables), which edits its manifest."""

    def start_all(self, when):
        nodes = [self.start(number) for number in range(3)]
        for node in nodes:
            self.wait_for(node, self.is_ready, f"ready after {when}")
            self.wait_for(node, lambda node: self.ask(node, "GET", "color") == "green",
                          f"serving the data after {when}")
        return nodes

    def stop_all(self, nodes):
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            node.process.wait(timeout=PATIENCE)

    def test_scenario(self):
        for node in self.bootstrap_restart_and_crash():
            node.kill()
        self.restore(self.start_all("a crash of all"))

    def restore(self, nodes):
        """The steps of backup.md."""
        def revision():
            return int(self.ask(nodes[0], "RAM.GETREV", "color").splitlines()[3])
        self.assertEqual(self.ask(nodes[0], "SET", "newer", "1"), "OK")
        before = revision()
        self.type_from_manual("backup.md", "cat > /data/backup.ram")
        self.stop_all(nodes)
        self.configure("/data/restored", {"RAM_BOOTSTRAP_FROM": "/data/backup.ram"})
        nodes = self.start_all("a restore")
        self.assertGreater(revision(), before)

        for node in nodes:
            self.assertEqual(
                node.execute(["find", "/data", "-maxdepth", "1", "-type", "f", "-delete"]), 0)
        self.stop_all(nodes)
        self.configure("/data/restored", {})
        nodes = self.start_all("the clean-up")
        self.assertEqual(self.ask(nodes[0], "EXISTS", "newer"), "0")


class Compose(Scenario, unittest.TestCase):
    CLIENT = "docker compose"

    def setUp(self):
        text = (ROOT / "compose.yaml").read_text("utf-8")
        self.assertNotIn("$", re.sub(r"\$\$|#.*", "", text), "no variables are substituted here")
        services = yaml.safe_load(text.replace("$$", "$"))["services"]
        keys = services.pop("keys")
        self.services = list(services.items())
        first = self.services[0][1]
        self.client_port, self.http_port = (int(each.split(":")[-1]) for each in first["ports"])
        self.grace = int(first["stop_grace_period"].removesuffix("s"))
        self.health_check = first["healthcheck"]

        # A new volume takes over the owner of the image's folder.
        [mount] = keys["volumes"]
        path = mount.split(":")[1]
        self.assertIn(f"install -d -o ram -g ram -m 0750 {path} ", DOCKERFILE)
        volume = self.make_volume(path, IMAGE_USER)
        generator = containers.Container(ENGINE, "keys", IMAGE_USER, {})
        self.assertEqual(generator.execute(keys["entrypoint"] + keys["command"]), 0)
        self.password = (volume / "password").read_text("ascii").strip()
        self.assertRegex(self.password, "^[0-9a-f]{64}$")
        # The next `docker compose up` runs it again, and the password must stay.
        self.assertEqual(generator.execute(keys["entrypoint"] + keys["command"]), 0)

    def start(self, number):
        name, service = self.services[number]
        [(_, path, mode)] = (each.split(":") for each in service["volumes"])
        self.assertEqual(mode, "ro")
        container = containers.Container(ENGINE, name, IMAGE_USER, service["environment"], path,
                                         service.get("data", ""))
        return self.launch(container, ENTRYPOINT + shlex.split(service["command"]))

    def is_ready(self, container):
        kind, *command = self.health_check["test"]
        self.assertEqual(kind, "CMD")
        return container.execute(command) == 0


class DurableCompose(Durable, Compose):
    def setUp(self):
        super().setUp()
        more = yaml.safe_load((ROOT / "compose.durable.yaml").read_text("utf-8"))["services"]
        for name, service in self.services:
            [(volume, path)] = (each.split(":") for each in more[name]["volumes"])
            self.assertIn(f"install -d -o ram -g ram -m 0700 {path} ", DOCKERFILE)
            self.assertEqual(path, "/data")
            service["data"] = self.data_volume(volume, IMAGE_USER, 0o700)
            service["environment"] = service["environment"] | more[name]["environment"]
        self.environment = self.services[0][1]["environment"]

    def configure(self, data_dir, variables):
        for _, service in self.services:
            service["environment"] = self.environment | {"RAM_DATA_DIR": data_dir} | variables


class Kubernetes(Scenario, unittest.TestCase):
    CLIENT, FILE = "kubectl", "deploy/kubernetes.yaml"

    def setUp(self):
        objects = list(yaml.safe_load_all((ROOT / self.FILE).read_text("utf-8")))
        [self.set] = (each for each in objects if each["kind"] == "StatefulSet")
        self.assertEqual(self.set["spec"]["replicas"], 3)
        pod = self.set["spec"]["template"]["spec"]
        [self.container] = pod["containers"]
        security = pod["securityContext"]
        self.user = security["runAsUser"], security["runAsGroup"]
        self.assertEqual(self.user, IMAGE_USER)
        self.grace = pod["terminationGracePeriodSeconds"]

        # The ports that the Services lead to.
        self.ports = {each["name"]: each["containerPort"] for each in self.container["ports"]}
        targets = {port["name"]: self.ports[port["targetPort"]] for each in objects
                   if each["kind"] == "Service" for port in each["spec"]["ports"]}
        self.client_port, self.http_port = targets["clients"], targets["http"]

        # The files of a Secret belong to root and to fsGroup.
        [mount, *self.claimed], [source] = self.container["volumeMounts"], pod["volumes"]
        self.assertEqual(mount["name"], source["name"])
        claims = self.set["spec"].get("volumeClaimTemplates", [])
        self.assertEqual([each["name"] for each in self.claimed],
                         [each["metadata"]["name"] for each in claims])
        self.volume = self.make_volume(mount["mountPath"], (0, security["fsGroup"]))
        self.password = secrets.token_hex(32)
        for name, text in (("secret", secrets.token_hex(32)), ("password", self.password)):
            (self.volume / name).write_text(text + "\n", "ascii")
            (self.volume / name).chmod(source["secret"]["defaultMode"])
            os.chown(self.volume / name, 0, security["fsGroup"])

    def start(self, number):
        name = f"{self.set['metadata']['name']}-{number}"
        fields = {"metadata.name": name}
        environment = {each["name"]: each["value"] if "value" in each
                       else fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
                       for each in self.container["env"]}
        command = [re.sub(r"\$\((\w+)\)", lambda variable: environment[variable[1]], word)
                   for word in self.container["command"]]
        data = ""
        for mount in self.claimed:
            self.assertEqual(mount["mountPath"], "/data")
            data = self.data_volume(name, (0, self.user[1]), 0o2775)  # as fsGroup leaves it
        host = f"{name}.{self.set['spec']['serviceName']}"
        return self.launch(containers.Container(ENGINE, host, self.user, environment,
                                                str(self.volume), data), command)

    def is_ready(self, container):
        probe = self.container["readinessProbe"]
        port, path = self.ports[probe["httpGet"]["port"]], probe["httpGet"]["path"]
        return 200 <= get(container, port, path, timeout=probe["timeoutSeconds"])[0] < 400


class DurableKubernetes(Durable, Kubernetes):
    FILE = "deploy/kubernetes-durable.yaml"

    def configure(self, data_dir, variables):
        command = self.container["command"]
        command[command.index("--data-dir") + 1] = data_dir
        self.container["env"] = [
            *(each for each in self.container["env"] if each["name"] != "RAM_BOOTSTRAP_FROM"),
            *({"name": name, "value": value} for name, value in variables.items())]


class ShardedKubernetes(Kubernetes):
    def test_scenario(self):
        self.container["env"].append({"name": "RAM_SHARD", "value": "a"})
        parent = [self.start(number) for number in range(3)]
        self.wait_for(parent[0], lambda node: get(node, self.http_port, "/health")[0] == 200, "up")
        self.assertEqual(parent[0].execute(["ram", "shard", "init", "a", "ram-0.ram:6379"]), 0)
        self.wait_for(parent[0], self.is_ready, "ready")
        self.assertEqual(self.ask(parent[0], "SET", "foo", "green"), "OK")  # in slot 12182

        text = (ROOT / "deploy/kubernetes-shard.yaml").read_text("utf-8")
        service, budget, self.set = yaml.safe_load_all(
            text.replace("SHARD", "b").replace("PARENT", "ram"))
        pod = self.set["spec"]["template"]
        for labels in (service["spec"]["selector"], budget["spec"]["selector"]["matchLabels"],
                       pod["metadata"]["labels"]):
            self.assertEqual(labels, {"app": "ram-b"})
        [self.container] = pod["spec"]["containers"]
        child = [self.start(number) for number in range(3)]
        self.wait_for(child[0], lambda node: get(node, self.http_port, "/health")[0] == 200, "up")
        self.assertFalse(self.is_ready(child[0]), "a copy is ready")
        self.assertEqual(parent[0].execute(["ram", "shard", "split", "b", "ram-0.ram:6379"]), 0)
        for node in child:
            self.wait_for(node, self.is_ready, "ready after the split")
        child[0].kill()
        child[0] = self.start(0)
        self.wait_for(child[0], self.is_ready, "ready after a crash")
        self.assertEqual(self.ask(child[0], "GET", "foo"), "green")
        self.assertRegex(self.ask(parent[0], "GET", "foo"), r"^MOVED 12182 ram-b-\d.ram-b:6379")
        self.type_from_manual("kubernetes.md", "ram dump ram-0.ram")
        self.assertIn(b"green", (self.host_folder / "backup.ram").read_bytes())


if __name__ == "__main__":
    ENGINE = containers.Engine(sys.argv.pop(1))
    unittest.main()
