"""What operators are given. The systemd unit of the package is one that systemd understands, and
brings back whom it should. The lines that the manual tells them to paste work. Pods start with the
command line of deploy/kubernetes.yaml, its probe says which are ready, and its rolling update never
takes the majority."""

import http.client
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import unittest

import yaml

import netns
import nodes

ROOT = pathlib.Path(os.environ["RAM_SOURCE_DIR"])
PAGES = [page.read_text("utf-8") for page in sorted(ROOT.glob("docs/operating/*.md"))]
BINARY = str(pathlib.Path(nodes.BINARY).resolve())
# The page's time-outs are an operator's; here they pass so much faster.
HASTE = 12
SEED = 1
KEY = "0123456789abcdef" * 4  # in both files that the pods have


def lines_of_manual(pattern):
    """The matches of `pattern`, on the one page that has any."""
    found = [lines for page in PAGES if (lines := re.findall(pattern, page, re.M))]
    assert len(found) == 1, f"{len(found)} pages of the manual have {pattern}"
    return found[0]


def seconds(duration):
    number, unit = re.fullmatch(r"(\d+)(ms|s|m|h)?", str(duration)).groups()
    return int(number) * {"ms": 0.001, "s": 1, None: 1, "m": 60, "h": 3600}[unit]


def flag(words, name, default):
    return words[words.index(name) + 1] if name in words else default


class Shell(unittest.TestCase):
    def test_clients_find_the_password_also_while_it_is_changed(self):
        line, = lines_of_manual(r"^export .*REDISCLI_AUTH=.*/etc/ram/password.*$")
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "password").write_text("# of clients\nnew\nold\n", "utf-8")
            done = subprocess.run(["sh", "-c", line.replace("/etc/ram", directory) +
                                   '; printf %s "$REDISCLI_AUTH"'], stdout=subprocess.PIPE,
                                  check=True)
        self.assertEqual(done.stdout, b"new")


class Users(unittest.TestCase):
    """The page's own users, typed from the first line to the last."""

    def test_they_are_made_and_whoever_watches_goes_on(self):
        with nodes.Nodes() as all_nodes:
            def file_of(name, password):
                file = all_nodes.directory / name
                file.write_text(password + "\n", "ascii")
                return str(file)
            default = "--password-file", file_of("default", KEY)
            node = all_nodes.add("n1", *nodes.free_ports(2), (), default).start()
            address = f"127.0.0.1:{node.client_port}"

            def is_ok(*who):
                return '"state": "ok"' in nodes.run("status", address, "--json", *who)[1]
            nodes.wait_until(lambda: is_ok(*default), "the node is ok")
            with node.connect() as client:
                client.call("AUTH", KEY)
                for line in lines_of_manual(r"^> (ACL SETUSER .*)$"):
                    self.assertEqual(client.call(*line.split()), b"OK", line)
            self.assertTrue(is_ok(*default))
            with node.connect() as shop:
                shop.call("AUTH", "shop", "shop-secret")
                self.assertEqual(shop.call("SENTINEL", "get-master-addr-by-name", "mymaster"),
                                 [b"127.0.0.1", str(node.client_port).encode()])
                shop.call("SET", "shop:1", "1")
            with node.connect() as client:
                client.call("AUTH", KEY)
                client.call("ACL", "SETUSER", "root", "on", ">root-secret", "+@all")
                client.call("AUTH", "root", "root-secret")
                line, = lines_of_manual(r"`(ACL SETUSER default off)`")
                self.assertEqual(client.call(*line.split()), b"OK")
            self.assertFalse(is_ok(*default))
            self.assertTrue(is_ok("--user", "watch", "--password-file",
                                  file_of("watch", "watch-secret")))


class Unit(unittest.TestCase):
    """The systemd unit."""

    def setUp(self):
        self.text = (ROOT / "packaging/debian/ram.service").read_text("utf-8")
        self.settings = dict(re.findall(r"^(\w+)=(.*)$", self.text, re.M))

    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd-analyze is not here")
    def test_systemd_understands_every_line(self):
        with tempfile.TemporaryDirectory() as directory:
            unit = pathlib.Path(directory, "ram.service")
            unit.write_text(self.text.replace("/usr/bin/ram", BINARY), "utf-8")
            done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual((done.returncode, done.stdout), (0, ""))

    def comes_back(self, code):
        """Does systemd start it again after this exit code, or signal when below zero? As
        systemd.service(5) has it, for the settings that the page uses."""
        self.assertEqual(self.settings["StartLimitIntervalSec"], "0")  # however often
        self.assertEqual(self.settings["Restart"], "on-abnormal")
        clean = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGPIPE)
        return code < 0 and -code not in clean

    def test_who_crashed_comes_back_and_who_was_told_to_leave_does_not(self):
        with nodes.Nodes() as all_nodes:
            last, *others = all_nodes.cluster(3)
            for node, number in zip(others, (signal.SIGKILL, signal.SIGABRT)):
                self.assertTrue(self.comes_back(node.kill(number)), number)
            # It cannot leave, as the majority is gone; it ends all the same, and stays down.
            self.assertNotEqual(nodes.run("leave", f"127.0.0.1:{last.client_port}")[0], 0)
            self.assertFalse(self.comes_back(last.process.wait(timeout=nodes.PATIENCE)))
            alone = all_nodes.add("alone", *nodes.free_ports(2)).start().wait_ok()
            self.assertFalse(self.comes_back(alone.kill(signal.SIGTERM)))

    def test_it_may_take_as_long_to_stop_as_to_leave(self):
        words = shlex.split(re.search(r"^ExecStart=((?:.*\\\n)*.*)$", self.text, re.M)[1])
        leave = seconds(flag(words, "--leave-timeout", "5s"))  # tidy: timing: only read
        self.assertGreater(seconds(self.settings["TimeoutStopSec"]), leave)


class Pod(nodes.Node):
    """A node with the command line of the StatefulSet's container, for the pod of that number."""

    def __init__(self, number, container, directory):
        place = NETWORK.places[number]
        super().__init__(f"ram-{number}", 6379, 7379, (), directory, place=place)
        words = [word.replace("$(POD)", self.name) for word in container["command"]]
        # tidy: timing: the manifest's wait for an eviction is too long; all its times shrink alike
        for name, usual in (("--leave-timeout", "5s"), ("--evict-after", "5m")):
            words += [] if name in words else [name, usual]
            at = words.index(name) + 1
            words[at] = f"{seconds(words[at]) * 1000 / HASTE:.0f}ms"
        # What the name server of Kubernetes would answer.
        self._command = [re.sub(r"ram-(\d)\.ram\b", lambda pod: NETWORK.places[int(pod[1])]
                                .peer_host, word) for word in words]
        self._command[0] = BINARY
        self.password = KEY
        self._probe = container["readinessProbe"]
        self._ports = {each["name"]: each["containerPort"] for each in container["ports"]}
        # The volume with the keys.
        [mount] = container["volumeMounts"]
        for name in ("secret", "password"):
            pathlib.Path(directory, name).write_text(KEY + "\n", "ascii")

        def mounted(word):
            return word.replace(mount["mountPath"], str(directory))
        self._command = [mounted(word) for word in self._command]
        variables = {each["name"]: mounted(each["value"])
                     for each in container["env"] if "value" in each}
        del variables["RAM_CHECK_BEFORE_BOOTSTRAP"]  # needs a name server; see tests/kubernetes
        self._command[:0] = ["env", *(f"{name}={value}" for name, value in variables.items())]

    def is_ready(self):
        """What the readiness probe says, asked from outside the pod as the kubelet asks it."""
        get = self._probe["httpGet"]
        connection = http.client.HTTPConnection(self.place.client_host, self._ports[get["port"]],
                                                timeout=self._probe.get("timeoutSeconds", 1))
        try:
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        except OSError:
            return False
        finally:
            connection.close()

    def wait_ready(self):
        nodes.wait_until(self.is_ready, f"{self.name} is ready")


class StatefulSet(unittest.TestCase):
    """The manifests, and what Kubernetes makes of them."""

    def setUp(self):
        self.manifests = list(yaml.safe_load_all((ROOT / "deploy/kubernetes.yaml").read_bytes()))
        self.set = next(each["spec"] for each in self.manifests if each["kind"] == "StatefulSet")
        self.pod = self.set["template"]["spec"]
        self.container = self.pod["containers"][0]

    def start_pods(self, all_nodes):
        """All at once, as podManagementPolicy: Parallel does."""
        self.assertEqual(self.set["podManagementPolicy"], "Parallel")
        pods = [Pod(number, self.container, all_nodes.directory)
                for number in range(self.set["replicas"])]
        all_nodes.all += pods
        for pod in pods:
            pod.start()
        for pod in pods:
            pod.wait_ready()
        return pods

    def update(self, pod):
        """Kubernetes replaces a pod: SIGTERM, the time of grace, a new one, until it is ready."""
        grace = self.pod.get("terminationGracePeriodSeconds", 30) / HASTE
        pod.process.send_signal(signal.SIGTERM)
        self.assertEqual(pod.process.wait(timeout=grace), 0, "it ended without having left")
        pod.start().wait_ready()

    def test_rolling_update(self):
        with nodes.Nodes() as all_nodes:
            pods = self.start_pods(all_nodes)
            self.assertEqual(pods[0].ask("SET", "color", "green"), b"OK")
            for pod in reversed(pods):
                self.update(pod)
            for pod in pods:
                self.assertEqual(pod.ask("GET", "color"), b"green")

    def test_rolling_update_while_a_pod_is_down(self):
        """An update with Parallel begins at the highest pod, whatever the state of the others."""
        with nodes.Nodes() as all_nodes:
            pods = self.start_pods(all_nodes)
            self.assertEqual(pods[0].ask("SET", "color", "green"), b"OK")
            pods[0].kill()
            self.assertFalse(pods[0].is_ready())
            for pod in reversed(pods[1:]):
                self.update(pod)
            pods[0].start().wait_ready()
            for pod in pods:
                self.assertEqual(pod.ask("GET", "color"), b"green")

    def test_a_pod_has_the_time_to_leave(self):
        words = self.container["command"]
        leave = seconds(flag(words, "--leave-timeout", "5s"))  # tidy: timing: only read
        # A member that is down is evicted first: until then nobody else can leave three.
        evict = seconds(flag(words, "--evict-after", "5m"))  # tidy: timing: only read
        self.assertGreater(leave, 2 * evict)
        # Proxies learn late that a pod is terminating, so it must serve for a while longer.
        delay = self.container["lifecycle"]["preStop"]["sleep"]["seconds"]
        self.assertGreaterEqual(delay, 5)
        self.assertGreater(self.pod["terminationGracePeriodSeconds"], delay + leave)

    def test_clients_and_peers_find_the_right_pods(self):
        services = {each["metadata"]["name"]: each["spec"] for each in self.manifests
                    if each["kind"] == "Service"}
        peers = services.pop(self.set["serviceName"])
        self.assertEqual((peers["clusterIP"], peers["publishNotReadyAddresses"]), ("None", True))
        [clients] = services.values()
        self.assertNotIn("publishNotReadyAddresses", clients)
        labels = self.set["template"]["metadata"]["labels"]
        for each in self.manifests:
            selector = each["spec"]["selector"]
            self.assertEqual(selector.get("matchLabels", selector), labels)


if __name__ == "__main__":
    NETWORK = netns.network_or_skip(3, SEED)
    unittest.main(verbosity=2)
