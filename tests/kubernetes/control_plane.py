"""Starts etcd and Kubernetes' API server, controllers and scheduler, and talks to the API server.

The caller must be root, in network, mount and process namespaces of its own: this module mounts
over /run, and its processes end with the namespace.
"""

import http.client
import itertools
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import threading
import time
import traceback

ADDRESS = "10.244.0.1"
WATCHED = {"pods": "/api/v1", "secrets": "/api/v1", "configmaps": "/api/v1",
           "persistentvolumeclaims": "/api/v1", "statefulsets": "/apis/apps/v1",
           "endpointslices": "/apis/discovery.k8s.io/v1"}


def sh(script):
    subprocess.run(["sh", "-ec", script], check=True, stdin=subprocess.DEVNULL)


def wait_until(holds, what, patience=120):
    deadline = time.monotonic() + patience
    while not (result := holds()):
        assert time.monotonic() < deadline, f"not within {patience} s: {what}"
        time.sleep(0.2)
    return result


def in_background(function, *arguments):
    """An error there is a fault of the rehearsal itself, and ends it."""
    def run():
        try:
            function(*arguments)
        except Exception:
            traceback.print_exc()
            os._exit(1)
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


class ControlPlane:
    def __init__(self, folder):
        self._folder = folder
        self._token = secrets.token_hex(16)
        self._certificate = folder / "certificates/apiserver.crt"
        self._numbers = itertools.count(256)
        self._local = threading.local()
        folder.mkdir()
        sh(f"""mount -t tmpfs -o mode=755 none /run
               ip link set lo up
               ip link add pods address 02:00:00:00:00:01 type bridge
               ip address add {ADDRESS}/16 dev pods
               ip link set pods up
               openssl ecparam -name prime256v1 -genkey -noout -out '{folder}/accounts.key'""")
        (folder / "tokens.csv").write_text(f"{self._token},test,test,system:masters\n", "ascii")
        self.write_kubeconfig(folder / "kubeconfig", "default")
        self._start_servers()
        self._objects = {kind: {} for kind in WATCHED}
        for kind in WATCHED:
            in_background(self._watch, kind)

    def _start(self, *command):
        with open(self._folder / f"{command[0]}.log", "wb") as log:
            return subprocess.Popen(command, cwd=self._folder, stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log, start_new_session=True)

    def _start_servers(self):
        self._start("etcd", "--data-dir=/run/etcd", "--listen-client-urls=http://127.0.0.1:2379",
                    "--advertise-client-urls=http://127.0.0.1:2379")
        # A silent machine loses its pods after 25 + 10 s, instead of 50 + 300.
        server = self._start(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certificates",
            "--bind-address=127.0.0.1", f"--advertise-address={ADDRESS}",
            "--endpoint-reconciler-type=none", "--token-auth-file=tokens.csv",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
            "--service-account-issuer=https://127.0.0.1",
            "--enable-admission-plugins=PodNodeSelector",
            "--default-unreachable-toleration-seconds=10")

        def is_ready():
            assert server.poll() is None, f"the API server has ended; see {self._folder}"
            try:
                return self._send(self._connect(), "GET", "/readyz").status == 200
            except OSError:
                return False
        wait_until(is_ready, "the API server is ready", 300)
        common = "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"
        self._start("kube-controller-manager", *common, "--node-monitor-grace-period=25s",
                    "--node-eviction-rate=10", "--pvclaimbinder-sync-period=2s",
                    "--kube-api-qps=100", f"--flex-volume-plugin-dir={self._folder}/plugins")
        self._start("kube-scheduler", *common)
        self.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "folders",
                         "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "example.org/folders", "allowVolumeExpansion": True})

    def write_kubeconfig(self, path, namespace):
        server = {"server": "https://127.0.0.1:6443",
                  "certificate-authority": str(self._certificate)}
        pathlib.Path(path).touch(0o600)
        pathlib.Path(path).write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test",
                                                      "namespace": namespace}}],
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self._token}}]}), "utf-8")

    def new_address(self):
        number = next(self._numbers)
        return f"10.244.{number // 250}.{number % 250 + 1}"

    def _connect(self, timeout=60):
        context = ssl.create_default_context(cafile=self._certificate)
        return http.client.HTTPSConnection("127.0.0.1", 6443, context=context, timeout=timeout)

    def _send(self, connection, method, path, body=None):
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        connection.request(method, path, body and json.dumps(body), {
            "Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"})
        return connection.getresponse()

    def call(self, method, path, body=None):
        """The answer. An object that is gone or has been replaced is no error."""
        if time.monotonic() > getattr(self._local, "idle_at", 0):
            self._local.connection = self._connect()
        self._local.idle_at = time.monotonic() + 30  # before the server closes the connection
        response = self._send(self._local.connection, method, path, body)
        answer = json.load(response)
        assert (response.status < 300 or response.status in (404, 409)
                or "metadata.uid" in answer["message"]), answer
        return answer

    def _watch(self, kind):
        def key(item):
            return item["metadata"]["namespace"], item["metadata"]["name"]
        path = f"{WATCHED[kind]}/{kind}"
        while True:
            listed = self.call("GET", path)
            known = self._objects[kind] = {key(item): item for item in listed["items"]}
            query = f"?watch=1&resourceVersion={listed['metadata']['resourceVersion']}"
            for event in map(json.loads, self._send(self._connect(None), "GET", path + query)):
                if event["type"] == "DELETED":
                    del known[key(event["object"])]
                elif event["type"] != "ERROR":
                    known[key(event["object"])] = event["object"]

    def get(self, kind, namespace, name):
        """From a cache, like all(). None if there is no such object."""
        return self._objects[kind].get((namespace, name))

    def all(self, kind, namespace):
        return [item for key, item in self._objects[kind].copy().items() if key[0] == namespace]
