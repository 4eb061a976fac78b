"""The procedures of docs/operating/kubernetes.md, typed as printed, and accidents around them."""

import base64
import contextlib
import http.client
import signal
import ssl
import time

import yaml

from admin import ROOT, block, upgrade
from control_plane import wait_until
from writer import Client, Refused

SCENARIOS = {}


def scenario(machines=4, dns_seconds=5, kinds=("",)):
    """Registers a function, once for each kind of cluster. The longest come first."""
    def register(function):
        for kind in kinds:
            name = "-".join(filter(None, (function.__name__.replace("_", "-"), kind)))
            arguments = (kind == "durable",) if kind else ()
            SCENARIOS[name] = function, arguments, machines, dns_seconds
        return function
    return register


def install(admin, is_durable):
    if is_durable:
        said = admin.follow("base64 --decode")
        admin.start_writer()
        assert said.endswith(admin.writer.password), said
    else:
        admin.install("durable=false")


def create_secret(admin):
    admin.type(block("deploy/kubernetes-durable.yaml").split("sed ")[0])


def connect(admin, name):
    return contextlib.closing(Client(admin.writer, admin.site.pod(name).container.address))


def assert_voters(admin, count):
    wait_until(lambda: [each["role"] for each in admin.report(admin.site.pod("ram-0"))["members"]]
               == ["voter"] * count, f"the members are {count} voters", 30)


@scenario(kinds=("durable", "memory"))
def rollouts(admin, is_durable):
    site = admin.site
    install(admin, is_durable)
    with admin.step("restart, and change an option"):
        admin.follow("kubectl rollout restart")
    site.start_delay = 6  # so that a loss of quorum would be an outage

    with admin.step("undo in the middle of a rollout"):
        admin.type(upgrade("options.log-level=warning"))
        wait_until(lambda: "deletionTimestamp" in site.get("pods", "ram-1")["metadata"],
                   "the rollout reaches ram-1")
        admin.type("helm rollback ram")

    with admin.step("a mistyped image while a machine is down"):
        machine = site.pod("ram-0").machine
        site.switch(machine, "off")
        admin.type(upgrade("image=ram:mistyped"))
        admin.wait_for_sigterm("ram-2")
        admin.keep_writing(10)
        site.switch(machine, "on")
        wait_until(lambda: site.pod("ram-2").container.spec["image"] == "ram:mistyped",
                   "ram-2 is replaced")
        admin.type("helm rollback ram")
    site.start_delay = 0

    with admin.step("two drains at once"):
        names = [site.pod(name).machine.name for name in ("ram-0", "ram-1")]
        drains = [admin.start(f"kubectl drain {name}") for name in names]
        assert [drain.wait(120) for drain in drains] == [0, 0]
        wait_until(lambda: any(each.get("reason") == "Unschedulable" for pod in site.all("pods")
                               for each in pod["status"].get("conditions", [])),
                   "a pod waits for a machine of its own")
        admin.type(f"kubectl uncordon {' '.join(names)}")


@scenario(machines=5)
def resize_durable(admin):
    site = admin.site
    admin.is_refused("helm install ram deploy/chart --set noBootstrap=true", "never starts")
    admin.install("replicas=1")
    first = admin.runs()["ram-0"]
    with admin.step("grow from one pod to three, and to five"):
        admin.type(upgrade("replicas=3"))
        admin.settle()
        admin.follow("--set noBootstrap=true")
        admin.follow("replicas=5")
        assert_voters(admin, 5)
    admin.is_refused(upgrade("replicas=3"), "replicas must be at least 4")
    admin.is_refused(upgrade("durable=false"), "durable cannot change")
    with admin.step("shrink to three"):
        admin.follow("for n in 4 3")
        assert_voters(admin, 3)
    admin.is_refused(upgrade("replicas=2"), "replicas must be at least 3")
    assert admin.runs()["ram-0"] is first, "scaling has restarted a pod"

    with admin.step("restore a backup", may_stop=True):
        dumped_at = time.monotonic()
        admin.type("kubectl exec ram-0 -- ram dump > backup.ram")
        admin.wait_for_write()
        admin.wait_for_write()
        newer = admin.writer.written[-1:]
        admin.follow("options.data-dir=")
        admin.writer.allow_losses(dumped_at, time.monotonic())
        wait_until(lambda: site.ready_addresses("ram-clients"), "the Service has pods")
        assert admin.writer.count_missing(newer) == 1, "a write after the dump is still there"
    with admin.step("clean up after the restore"):
        admin.follow("-maxdepth 0")
        assert len(admin.type("kubectl exec ram-0 -- ls /data").split()) == 2  # and lost+found
    admin.is_refused("helm upgrade ram deploy/chart --reset-values", "set options.data-dir=/data/")
    runs = admin.runs()
    with admin.step("upgrade with the saved values"):
        admin.type("helm upgrade ram deploy/chart --values values.yaml")
    assert admin.runs() == runs


@scenario(machines=1)
def laptop(admin):
    admin.type("helm install ram deploy/chart")
    wait_until(lambda: len(admin.site.all("persistentvolumeclaims")) == 3, "the volumes exist")
    admin.is_refused(upgrade("replicas=1"), "#on-a-laptop")
    admin.type("helm uninstall ram")
    admin.is_refused("helm install ram deploy/chart --set replicas=1", "has left 3 volumes")
    admin.type("helm install ram deploy/chart")
    admin.follow("image=$image,replicas=1")
    admin.start_writer()
    with admin.step("restart the only pod", may_stop=True):
        admin.type("kubectl rollout restart statefulset/ram")


@scenario(machines=5)
def resize_memory(admin):
    admin.install("durable=false,replicas=1")
    for replicas in (3, 5, 1, 2, 3):
        with admin.step(f"scale to {replicas}"):
            admin.type(upgrade(f"replicas={replicas}"))
    assert_voters(admin, 3)
    with admin.step("restart all pods after shrinking", may_stop=True):
        admin.type("kubectl delete pods --selector app=ram")
        admin.settle()
        admin.writer.allow_losses(0, time.monotonic())


@scenario(machines=5)
def second_cluster(admin):
    create_secret(admin)
    admin.type("kubectl apply -f deploy/kubernetes.yaml")
    admin.start_writer()
    with admin.step("kubectl scale to five"):
        admin.type("kubectl scale statefulset/ram --replicas 5")
    with admin.step("delete all pods of the join list"):
        admin.type("kubectl delete pod ram-0 ram-1 ram-2")
    assert len({admin.status(f"ram-{number}")["cluster"] for number in range(5)}) == 1


@scenario()
def survivor(admin):
    site = admin.site
    admin.install("durable=false")
    with admin.step("recover at the only survivor, during a rollout", may_stop=True):
        lost = [site.pod(name).machine for name in ("ram-0", "ram-1")]
        for machine in lost:
            machine.state = "off"
        for state in ("off", "on"):
            for machine in lost:
                site.switch(machine, state)

        def says_only_copy():
            return "only copy" in site.pod("ram-2").container.execute("ram", "status").stdout
        wait_until(says_only_copy, "the survivor says that it has the only copy", 60)
        admin.type("kubectl rollout restart statefulset/ram")
        admin.wait_for_sigterm("ram-2")
        assert says_only_copy()
        admin.follow("survivor.ram")
        assert b"{foo}" in (site.folder / "survivor.ram").read_bytes()


@scenario()
def lost_machines(admin):
    site = admin.site
    install(admin, is_durable=True)
    with admin.step("replace a machine and its volume"):
        site.switch(site.pod("ram-0").machine, "off")
        wait_until(lambda: "deletionTimestamp" in site.get("pods", "ram-0")["metadata"],
                   "Kubernetes gives up the machine")
        admin.follow("--force")
    with admin.step("a frozen process"):
        frozen = site.pod("ram-1")
        frozen.container.send(signal.SIGSTOP)
        wait_until(lambda: len(frozen.runs) == 2, "the liveness probe restarts it", 180)
    with admin.step("a power cut of all machines", may_stop=True):
        machines = [pod.machine for pod in site.running()]
        for state in ("off", "on"):
            for machine in machines:
                site.switch(machine, state)
        wait_until(lambda: sum(pod.is_ready for pod in site.running()) == 3, "all pods serve")


@scenario(dns_seconds=30)
def slow_dns(admin):
    site = admin.site
    admin.install("maxMemory=32MiB")
    with admin.step("two rollouts, with DNS caches of 30 s"):
        for _ in range(2):
            admin.type("kubectl rollout restart statefulset/ram")
            admin.settle()
    with admin.step("a follower needs a snapshot while the name server is down"):
        admin.type("kubectl exec ram-0 -- ram transfer --to ram-0")
        follower = site.pod("ram-1").container
        site.name_server.send_signal(signal.SIGSTOP)
        follower.send(signal.SIGSTOP)
        with connect(admin, "ram-0") as client:
            for _ in range(2000):  # more than the leader's log holds
                with contextlib.suppress(Refused):
                    client.call("SET", "large", "x" * 50_000)
        logged = len((follower.folder / "log").read_text("utf-8"))
        follower.send(signal.SIGCONT)
        wait_until(lambda: "snapshot" in (follower.folder / "log").read_text("utf-8")[logged:]
                   and admin.status("ram-1").get("health") == "ok", "ram-1 gets a snapshot", 60)
    site.name_server.send_signal(signal.SIGCONT)


@scenario(dns_seconds=30)
def shards(admin):
    admin.install("options.redis-cluster=true")
    with admin.step("become a shard, and split"):
        admin.follow("splitFrom=ram")
    with admin.step("restart the new shard"):
        admin.type("kubectl rollout restart statefulset/ram-b")
    # Other shards and the commands find a pod only by its name, and the rollout can end first.
    site, names = admin.site, [f"ram-b-{number}" for number in range(3)]
    for name in names:
        look_up = ("getent", "ahostsv4", f"{name}.ram-b.{site.name}.svc")
        wait_until(lambda: site.pod(name).container.address
                   in site.pod("ram-0").container.execute(*look_up).stdout.split(),
                   f"the name of {name} has its new address")
    admin.type("kubectl exec ram-0 -- ram shard status")
    assert admin.status("ram-b-0")["shard"] == "b"
    wait_until(lambda: all(status and "shard-silent" not in str(status)
                           for status in map(admin.status, names)), "shard b hears shard a again")


@scenario()
def embedded(admin):
    (admin.site.folder / "app.yaml").write_text(block("kind: Deployment", "embedding/beam.md"),
                                                "utf-8")
    admin.type("""kubectl create secret generic my-app --from-literal=cookie=$(openssl rand -hex 32)
                  kubectl apply -f app.yaml
                  kubectl expose deployment my-app --port 6379
                  kubectl rollout status deployment/my-app""")
    admin.start_writer("my-app", password="none")
    for change in ("rollout restart deployment/my-app", "scale deployment/my-app --replicas 5",
                   "scale deployment/my-app --replicas 3"):
        with admin.step(change.replace("deployment/my-app", "the Deployment")):
            admin.type(f"kubectl {change} && kubectl rollout status deployment/my-app")


def scrape(admin, tls):
    """Asks a pod as the PodMonitor tells Prometheus to."""
    site = admin.site
    monitor = yaml.safe_load(admin.type("kubectl get podmonitor ram --output yaml"))
    [endpoint] = monitor["spec"]["podMetricsEndpoints"]
    pod = site.pod("ram-1").container
    port = {each["name"]: each["containerPort"] for each in pod.spec["ports"]}[endpoint["port"]]
    login = b":".join(base64.b64decode(site.get("secrets", each["name"])["data"][each["key"]])
                      for each in map(endpoint["basicAuth"].get, ("username", "password")))
    assert endpoint["scheme"] == "https"
    connection = http.client.HTTPConnection(pod.address, port, timeout=30)
    with contextlib.closing(connection):
        connection.connect()
        connection.sock = tls.wrap_socket(connection.sock,
                                          server_hostname=endpoint["tlsConfig"]["serverName"])
        connection.request("GET", "/metrics",
                           headers={"Authorization": b"Basic " + base64.b64encode(login)})
        return connection.getresponse().read().decode()


@scenario()
def tls(admin):
    site = admin.site
    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365"
    admin.type(f"""openssl req -x509 {key} -subj /CN=ca -keyout ca.key -out ca.crt
        openssl req -x509 {key} -subj /CN=ram -CA ca.crt -CAkey ca.key \\
          -keyout tls.key -out tls.crt -addext basicConstraints=CA:FALSE \\
          -addext 'subjectAltName=DNS:ram-clients.{site.name}.svc,DNS:*.ram.{site.name}.svc'
        kubectl apply -f '{ROOT}/tests/kubernetes/podmonitors.yaml'""")
    admin.follow("tlsSecretName=ram-tls")
    context = ssl.create_default_context(cafile=site.folder / "ca.crt")
    admin.start_writer(tls=context)
    wait_until(lambda: admin.status("ram-0").get("health") == "ok", "`ram status` works over TLS")
    with connect(admin, "ram-0") as client:
        [user] = (line for line in block("SETUSER watch", "operating/deploy.md").splitlines()
                  if "SETUSER watch" in line)
        client.call(*user.split()[1:])
    admin.follow("podMonitor.secretName")
    assert "ram_keys" in scrape(admin, context)

    admin.is_refused(upgrade("tlsSecretName=ram"), "needs the keys tls.crt")
    admin.is_refused(upgrade("tlsCaKey=root.crt"), "has no key root.crt")
    admin.is_refused(upgrade("secretName=ram-tls"), "needs the keys secret and password")
    admin.is_refused(upgrade("maxMemory=2GiB"), "Helm cannot resize them")
    admin.type(upgrade("maxMemory=64MiB") + " --dry-run=server")
    with admin.step("more memory and larger volumes"):
        admin.follow("--cascade=orphan")
    admin.is_refused("helm rollback ram", "Forbidden")
    admin.is_refused(upgrade("cpu=600m"), "set maxMemory=2048MiB")
    with admin.step("keep the memory after a failed rollback, with a Secret that has no CA"):
        admin.type("kubectl create secret tls no-ca --cert tls.crt --key tls.key")
        admin.type(upgrade("maxMemory=2048MiB,tlsSecretName=no-ca"))
    assert "key: tls.crt" in admin.type("kubectl get podmonitor ram --output yaml")
    admin.type(upgrade("maxMemory=1GiB") + " --dry-run=server")
    assert {admin.status(f"ram-{number}")["memory_bytes_max"] for number in range(3)} == {2 << 30}
