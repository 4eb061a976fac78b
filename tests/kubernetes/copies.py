"""A namespace that is restored under another name."""

import json
import signal
import time

from admin import block, upgrade
from control_plane import sh, wait_until
from procedures import assert_voters, scenario

PODS = "ram-0", "ram-1", "ram-2"


class Backup:
    """What a backup program saves: the objects as they are, and a snapshot of each volume."""

    def __init__(self, admin):
        site = admin.site
        admin.keep_writing(2)
        self.writes = admin.writer.written.copy()
        admin.keep_writing(1)  # a follower's volume may lack the latest writes
        admin.type("kubectl get pvc,secret,configmap,service,pdb,statefulset -o json >objects.json")
        self._objects = json.loads((site.folder / "objects.json").read_text("utf-8"))["items"]
        self._folder = site.folder / "backup"
        self._folder.mkdir()
        for claim in site.all("persistentvolumeclaims"):
            name, uid = claim["metadata"]["name"], claim["metadata"]["uid"]
            container = site.pod(name.removeprefix("data-")).container
            container.send(signal.SIGSTOP)
            sh(f"cp -a '{site.folder}/volumes/{uid}' '{self._folder}/{name}'")
            container.send(signal.SIGCONT)
        admin.settle()
        admin.wait_for_write()

    def create(self, admin, *kinds, named=""):
        """Creates those objects in the admin's namespace, without what a server has assigned."""
        items = []
        for each in self._objects:
            meta = {key: value for key, value in each["metadata"].items()
                    if key in ("name", "labels", "annotations")}
            if each["kind"] not in kinds or named not in ("", meta["name"]):
                continue
            items.append(each | {"metadata": meta})
            if each["kind"] == "PersistentVolumeClaim":
                meta.pop("annotations")
            if "spec" in each:
                items[-1]["spec"] = {key: value for key, value in each["spec"].items()
                                     if key not in ("volumeName", "clusterIP", "clusterIPs")
                                     or value == "None"}
        (admin.site.folder / "restore.json").write_text(
            json.dumps({"apiVersion": "v1", "kind": "List", "items": items}), "utf-8")
        admin.type("kubectl create -f restore.json")

    def restore_volumes(self, admin):
        for saved in self._folder.iterdir():
            self.create(admin, "PersistentVolumeClaim", named=saved.name)
            claim = wait_until(lambda: admin.site.get("persistentvolumeclaims", saved.name),
                               "the claim exists")
            volume = admin.site.folder / "volumes" / claim["metadata"]["uid"]
            wait_until(volume.exists, "the volume exists")
            sh(f"cp -a '{saved}/.' '{volume}'")

    def restore(self, admin):
        self.restore_volumes(admin)
        self.create(admin, "Secret", "Service", "PodDisruptionBudget", "StatefulSet")
        self.create(admin, "ConfigMap", named="ram")


def wait_for_copies(copy):
    def says_copy(pod):
        return "copy" in copy.report(pod).get("status", {}).get("health_codes", "").split(",")
    wait_until(lambda: sum(map(says_copy, copy.site.running())) == 3, "all pods report `copy`", 60)
    assert not any(run.ready_at < time.monotonic() for pod in copy.site.pods.values()
                   for run in pod.runs), "a pod of the copy has been ready"


def switch(admin, state, *names):
    for name in names:
        admin.site.switch(admin.site.pod(name).machine, state)


def wait_until_all_serve(admin):
    wait_until(lambda: sum(pod.is_ready for pod in admin.site.running()) == 3, "all pods serve")


def crash_and_cut_power(admin, when):
    with admin.step(f"a crash of the leader, {when}"):
        admin.type("kubectl exec ram-0 -- ram transfer --to ram-1")
        pod = admin.site.pod("ram-1")
        runs = len(pod.runs)
        pod.run.was_killed = True
        pod.container.send(signal.SIGKILL)
        wait_until(lambda: len(pod.runs) > runs, "the pod restarts")
        wait_until_all_serve(admin)
    with admin.step(f"a power cut, after which a stale pod returns first, {when}", may_stop=True):
        switch(admin, "off", "ram-0")
        admin.keep_writing(3)
        switch(admin, "off", "ram-1", "ram-2")
        switch(admin, "on", "ram-0")
        stale = admin.site.pod("ram-0")
        # With the votes of copies it would be elected, and lose those writes.
        states = []

        def has_stayed_without_quorum():
            states.append(stale.run and admin.status("ram-0").get("state"))
            assert states[-1] != "ok", "one pod of three serves"
            return states.count("no-quorum") >= 15
        wait_until(has_stayed_without_quorum, "ram-0 reports that it has no quorum")
        switch(admin, "on", "ram-1", "ram-2")
        wait_until_all_serve(admin)
    assert_voters(admin, 3)


def restart_copies(admin, copy):
    with admin.step("a power cut of the copy"):
        switch(copy, "off", *PODS)
        switch(copy, "on", *PODS)
        wait_for_copies(copy)
    with admin.step("a power cut of the copy, while a pod of the original is down"):
        admin.type("kubectl exec ram-0 -- ram transfer --to ram-0")
        switch(admin, "off", "ram-2")
        switch(copy, "off", *PODS)
        switch(copy, "on", *PODS)
        wait_for_copies(copy)
        switch(admin, "on", "ram-2")
        wait_until_all_serve(admin)
    assert_voters(admin, 3)


def assert_apart(admin, copy):
    assert copy.status("ram-0")["cluster"] != admin.status("ram-0")["cluster"]
    for name in PODS:
        report = json.dumps(copy.report(copy.site.pod(name)))
        assert f".{copy.site.name}.svc:6379" in report and f".{admin.site.name}.svc" not in report
    assert_writes_apart(admin, copy)


def assert_writes_apart(admin, copy):
    writes = copy.writer.written.copy()
    assert admin.writer.count_missing(writes) == len(writes), "the original has writes of the copy"


def drill(admin, copy, backup):
    with admin.step("make the copy a cluster of its own"):
        copy.follow("drill.ram")
        copy.start_writer(first_key=10**9)
    assert copy.writer.count_missing(backup.writes) == 0, "the drill lacks writes of the backup"
    assert_apart(admin, copy)


@scenario(machines=3)
def copy_durable(admin):
    admin.install()
    admin.follow("--set noBootstrap=true")
    backup, copy = Backup(admin), admin.neighbor("drill")
    with admin.step("restore the namespace under another name"):
        backup.restore(copy)
        wait_for_copies(copy)
    with admin.step("a rollout beside the copy"):
        admin.type("kubectl rollout restart statefulset/ram")
    restart_copies(admin, copy)
    crash_and_cut_power(admin, "beside the copy")
    with admin.step("the copy has started during that outage, and stays apart"):
        wait_until_all_serve(copy)
        copy.start_writer(first_key=2 * 10**9)
        copy.writer.stop()
    assert_writes_apart(admin, copy)
    drill(admin, copy, backup)
    crash_and_cut_power(admin, "beside the drill")
    crash_and_cut_power(copy, "in the drill")
    runs = admin.runs()
    with admin.step("install the copy again, whose release names the original's namespace"), \
            copy.step("the same, in the copy", may_stop=True):
        copy.type(block("copy.yaml").rstrip() + " --set options.data-dir=/data/drill")
    assert admin.runs() == runs
    assert_apart(admin, copy)
    copy.writer.stop()
    copy.type("helm uninstall ram && kubectl wait --for=delete pods --selector app=ram")

    admin.writer.stop()
    admin.type("helm uninstall ram && kubectl wait --for=delete pods --selector app=ram")
    heir = admin.neighbor("heir")
    backup.restore(heir)
    heir.start_writer(first_key=10**9)
    assert heir.writer.count_missing(backup.writes) == 0, "a restore without the original lost data"


@scenario(machines=3)
def copy_memory(admin):
    admin.install("durable=false")
    backup, copy = Backup(admin), admin.neighbor("drill")
    with admin.step("restore the namespace under another name, and roll out beside it"):
        backup.restore(copy)
        copy.start_writer(first_key=10**9)
        admin.type("kubectl rollout restart statefulset/ram")
    assert copy.writer.count_missing(backup.writes) == len(backup.writes)
    assert_apart(admin, copy)


@scenario(machines=1)
def copy_under_helm(admin):
    """The original is gone, and Helm's record in the copy still names its namespace."""
    admin.install("replicas=1")
    backup, copy = Backup(admin), admin.neighbor("heir", machines=1)
    admin.writer.stop()
    admin.type("helm uninstall ram && kubectl wait --for=delete pods --selector app=ram")
    admin.type("kubectl delete secret/ram pvc/data-ram-0")
    backup.restore(copy)
    secret = copy.site.get("secrets", "ram")["data"]
    code, said = copy.attempt(upgrade("noBootstrap=false"))
    assert copy.site.get("secrets", "ram")["data"] == secret, "the password has changed"
    assert code != 0 and "#helm-in-a-copy" in said, said
    copy.follow("copy.yaml")
    copy.type(upgrade("noBootstrap=true"))
    copy.start_writer(first_key=10**9)
    assert copy.site.get("secrets", "ram")["data"] == secret
    assert copy.writer.count_missing(backup.writes) == 0
