"""What the Helm chart renders, and what it refuses. tests/package/manifests calls this with the
path of the server. The refusals that need a running cluster are in tests/kubernetes."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/chart"
SHARD = "shard=b,splitFrom=first,secretName=first"
PODS = {"matchLabels": {"app": "ram"}}
MACHINE = {"topologyKey": "kubernetes.io/hostname", "labelSelector": PODS}
ZONE = {"topologyKey": "topology.kubernetes.io/zone", "labelSelector": PODS}
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
# Values, and a part of the complaint.
REFUSED = {
    "replicas=-1": "replicas",
    "replicas=65": "replicas",
    "replicas=three": "replicas",
    "replicaCount=3": "replicaCount",
    "durable=no": "durable",
    "image.tag=1": "image",
    "image=ram:": "image",
    "name=Ram": "cannot name a Service",
    "name=1ram": "cannot name a Service",
    "name=ram.cache": "cannot name a Service",
    "maxMemory=512mb": 'maxMemory is "512mb"; write a size in MiB',
    "maxMemory=512": "write a size in MiB",
    "maxMemory=-1GiB": "write a size in MiB",
    "maxMemory=0.5MiB": "at least 1MiB",
    "memory=878Mi": "maxMemory and connections need 879MiB",
    "maxMemory=1GiB,memory=1GiB": "need 1596MiB",
    "memory=1GiB,options.watch-history=1GiB": "options.watch-history need 1903MiB",
    "storage=2Gi": "maxMemory needs 2760MiB",
    "durable=false,storageClass=fast": "no effect with durable=false",
    "connections=0": "connections",
    "cpu=1core": "cpu",
    "cpuLimit=1core": "cpuLimit",
    "cpuLimit=200m": "below the request of 500m",
    "cpu=2,cpuLimit=1.5": "below the request of 2",
    "extraLimits.cpu=1": "use the value cpuLimit",
    "extraLimits.memory=1Gi": "use the value memory",
    "podLabels.app=cache": "podLabels cannot change the label app",
    "commonLabels.app=cache": "commonLabels cannot change the label app",
    "podAnnotations.sidecar.istio.io/inject=false": "podAnnotations",  # its dots need escapes
    "podSecurityContext.enabled=false": "fsGroup empty",
    "podSecurityContext.runAsUser=0": "set podSecurityContext.runAsNonRoot=false",
    "affinity.nodeAfinity.x=1": "nodeAfinity",
    "topologySpreadConstraints[0].maxSkew=1": "topologyKey",
    "service.type=Headless": "type",
    "service.port=1": "port",
    "service.nodePort=30000": "needs the service.type",
    "service.type=NodePort,service.loadBalancerClass=x": "need service.type=LoadBalancer",
    "tlsCaKey=tls.crt": "without tlsSecretName",
    "enabled=false": "condition: ram.enabled",
    "storageClass=-": "storageClass",
    "tolerations[0].kye=x": "kye",
    "options.watch-history=lots": "options.watch-history is",
    "shard=B": "shard",
    "splitFrom=first": "set shard",
    "shard=b,splitFrom=ram": "splitFrom names this release",
    "shard=b,splitFrom=first": "set secretName",
    "podMonitor.enabled=true": "enabled",
    "podMonitor.labels.release=prometheus": "set podMonitor.secretName",
    "options.max-memory=1GiB": "use the value maxMemory",
    "options.join=elsewhere:7379": "use the value replicas",
    "options.when_full=evict": 'cannot have "when_full"',
    "options.listen=0.0.0.0:1": 'cannot have "listen"',
    "options.data-dir=/data/../tmp": "in the volume at /data",
    "durable=false,options.data-dir=/data": "needs durable=true",
    "noBootstrap=true,options.bootstrap-from=/data/backup.ram": "noBootstrap=false",
    "options.leave-timeout=180": "write whole seconds",  # tidy: timing: refused
    "options.leave-timeout=1h": "at most 10m",  # tidy: timing: refused
    "durable=false,options.evict-after=5m": "must be longer than",  # tidy: timing: refused
}
# Options of `ram serve` that the chart neither passes on nor has a value for.
UNAVAILABLE = """config check-config name listen tls-listen http-listen cluster-listen advertise
    advertise-client advertise-http cluster-secret-optional tls-key-password-file tls-ca
    tls-auth-clients cluster-tls https-only insecure check-before-bootstrap no-read-lease
    avoid-leading non-voting rename""".split()


def helm_template(values, chart=CHART):
    """The values are those of --set, or a dictionary for --values."""
    flag = f"--set={values}" if isinstance(values, str) else "--values=-"
    return subprocess.run(["helm", "template", "ram", chart, "--namespace=shop", flag],
                          input=json.dumps(values), capture_output=True, text=True, check=False)


class Release:
    def __init__(self, values, chart=CHART):
        done = helm_template(values, chart)
        assert done.returncode == 0, done.stderr
        self.objects = {(each["kind"], each["metadata"]["name"]): each
                        for each in yaml.safe_load_all(done.stdout)}
        [self.set] = (each["spec"] for each in self.objects.values()
                      if each["kind"] == "StatefulSet")
        self.pod = self.set["template"]["spec"]
        [self.container] = self.pod["containers"]
        self.variables = self.variables_in("shop")

    def variables_in(self, namespace):
        """The options that the container's command gives to `ram serve` in the first pod."""
        [source] = self.container["envFrom"]
        variables = self.objects["ConfigMap", source["configMapRef"]["name"]]["data"].copy()
        fields = {"metadata.name": "ram-0", "metadata.namespace": namespace}
        for each in self.container["env"]:
            variables[each["name"]] = (
                re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], each["value"])
                if "value" in each else fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
        command = [word.replace("exec ram serve", "exec env") for word in self.container["command"]]
        command += self.container.get("args", [])
        said = subprocess.run(command, env=variables, capture_output=True, text=True, check=True)
        return dict(re.findall(r"^(RAM_\w+)=(.*)$", said.stdout, re.M))


class Chart(unittest.TestCase):
    def test_the_manifests_are_current(self):
        subprocess.run([ROOT / "deploy/generate", "--check"], check=True)

    def test_the_manuals_line_for_machines_that_are_never_paused(self):
        page = (ROOT / "docs/operating/virtual-machines.md").read_text("utf-8")
        release = Release(re.search(r"`--set (\S+)`", page)[1])
        self.assertEqual(release.variables["RAM_CLOCK_DEVICE"], "none")

    def test_values_that_cannot_work_are_refused(self):
        for values, complaint in REFUSED.items():
            with self.subTest(values):
                done = helm_template(values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(complaint, done.stderr)

    def test_the_default_is_durable_with_one_pod_on_each_machine(self):
        release = Release("")
        self.assertEqual(release.set["replicas"], 3)
        self.assertEqual(release.variables["RAM_DATA_DIR"], "/data")
        self.assertEqual(release.pod["affinity"], {"podAntiAffinity": {
            REQUIRED: [MACHINE], PREFERRED: [{"weight": 100, "podAffinityTerm": ZONE}]}})
        self.assertEqual(release.variables["RAM_ADVERTISE_CLIENT"], "ram-0.ram.shop.svc:6379")
        for option in ("STAY_WHILE_NEEDED", "REVISIONS_FROM_CLOCK"):
            self.assertEqual(release.variables[f"RAM_{option}"], "true")
        self.assertEqual(sorted(kind for kind, _ in release.objects), [
            "ConfigMap", "PodDisruptionBudget", "Secret", "Service", "Service", "StatefulSet"])

    def test_a_copy_in_another_namespace_has_no_address_of_the_original(self):
        for values in ("", "replicas=64", "durable=false,replicas=1", f"{SHARD},tlsSecretName=tls"):
            release = Release(values)
            self.assertEqual(release.variables_in("drill"),
                             {name: value.replace(".shop.svc:", ".drill.svc:")
                              for name, value in release.variables.items()})
            self.assertNotIn("shop", str(release.variables_in("drill")))
        monitor = Release("podMonitor.secretName=watch").objects["PodMonitor", "ram"]
        self.assertNotIn("shop", str(monitor["spec"]))

    def test_a_patch_may_add_arguments_and_other_addresses_to_join(self):
        release = Release("")
        others = "10.0.0.1:7379,[::1]:7379,old-0.old.shop.svc:7379,ram-0.ram.example.org:7379"
        release.container["env"].append(
            {"name": "RAM_JOIN", "value": f"ram-0.ram.shop.svc:7379,{others}"})
        release.container["args"] = ["RAM_ARGUMENT=a, $b *"]  # `env` stands in for ram
        variables = release.variables_in("drill")
        self.assertEqual(variables["RAM_JOIN"], f"ram-0.ram.drill.svc:7379,{others}")
        self.assertEqual(variables["RAM_ARGUMENT"], "a, $b *")

    def test_every_object_has_the_namespace_and_the_common_labels(self):
        release = Release("podMonitor.secretName=watch,podMonitor.labels.a=b,commonLabels.team=7")
        self.assertEqual(len(release.objects), 7)
        for each in release.objects.values():
            self.assertEqual(each["metadata"]["namespace"], "shop")
            self.assertEqual(each["metadata"]["labels"]["team"], "7")
        self.assertEqual(release.objects["PodMonitor", "ram"]["metadata"]["labels"]["a"], "b")

    def test_labels_change_no_selector_and_no_volume(self):
        release = Release({"commonLabels": {"team": "a", "tier": "a"},
                           "podLabels": {"tier": "no", "cost": 12345678, "app": "ram"},
                           "podAnnotations": {"sidecar.istio.io/inject": False, "gone": None}})
        self.assertEqual(release.set["template"]["metadata"], {
            "labels": {"app": "ram", "team": "a", "tier": "no", "cost": "12345678"},
            "annotations": {"sidecar.istio.io/inject": "false"}})
        for field in ("selector", "volumeClaimTemplates"):
            self.assertEqual(release.set[field], Release("").set[field])

    def test_rules_for_placement_add_to_those_of_the_chart(self):
        nodes = {REQUIRED: {"nodeSelectorTerms": []}}
        other = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "batch"}}}
        spread = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}
        pod = Release({"affinity": {"nodeAffinity": nodes, "podAntiAffinity": {REQUIRED: [other]}},
                       "topologySpreadConstraints": [spread, spread | other],
                       "priorityClassName": "high"}).pod
        self.assertEqual(pod["affinity"]["nodeAffinity"], nodes)
        self.assertEqual(pod["affinity"]["podAntiAffinity"][REQUIRED], [MACHINE, other])
        self.assertEqual(pod["topologySpreadConstraints"],
                         [spread | {"labelSelector": PODS}, spread | other])
        self.assertEqual(pod["priorityClassName"], "high")
        self.assertEqual(Release("onePodPerMachine=false").pod["affinity"]["podAntiAffinity"], {
            PREFERRED: [{"weight": 100, "podAffinityTerm": term} for term in (MACHINE, ZONE)]})

    def test_limits(self):
        release = Release({"cpuLimit": 0.5, "extraLimits": {"example.org/clock": 1}})
        self.assertEqual(release.container["resources"]["limits"],
                         {"memory": "879Mi", "cpu": 0.5, "example.org/clock": 1})

    def test_the_platform_may_choose_or_assign_the_user(self):
        strict = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
        ids = dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"), 999)
        root = {"runAsUser": 0, "runAsNonRoot": False}
        for context, expected in (({}, ids), (dict.fromkeys(ids), {}), (None, {}),
                                  (root, ids | root),
                                  ({"fsGroup": 1000680000}, ids | {"fsGroup": 1000680000})):
            release = Release({"podSecurityContext": context, "cpuLimit": None})
            self.assertEqual(release.pod["securityContext"], strict | expected, context)

    def test_only_the_service_of_the_clients_is_exposed(self):
        spec = {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"]}
        objects = Release({"service": spec | {"annotations": {"internal": True},
                                              "nodePort": 30000}}).objects
        service = objects["Service", "ram-clients"]
        self.assertEqual(service["spec"], service["spec"] | spec)
        self.assertEqual(service["spec"]["ports"][0]["nodePort"], 30000)
        self.assertEqual(service["metadata"]["annotations"], {"internal": "true"})
        self.assertEqual(objects["Service", "ram"], Release("").objects["Service", "ram"])

    def test_a_certificate_needs_no_ca(self):
        for values, key in ("", "ca.crt"), (",tlsCaKey=tls.crt", "tls.crt"):
            release = Release("tlsSecretName=tls,podMonitor.secretName=watch" + values)
            [endpoint] = release.objects["PodMonitor", "ram"]["spec"]["podMetricsEndpoints"]
            self.assertEqual(endpoint["tlsConfig"]["ca"]["secret"]["key"], key)
            self.assertEqual(release.variables["RAM_CA_FILE"], f"/run/tls/{key}")

    def test_a_release_without_pods_keeps_a_join_list(self):
        release = Release("replicas=0")
        self.assertEqual(release.set["replicas"], 0)
        self.assertEqual(release.variables, Release("").variables)

    def test_only_a_durable_pod_that_is_down_may_always_be_evicted(self):
        for values, policy in ("", "AlwaysAllow"), ("durable=false", None):
            budget = Release(values).objects["PodDisruptionBudget", "ram"]["spec"]
            self.assertEqual(budget.get("unhealthyPodEvictionPolicy"), policy)

    def test_a_value_that_only_the_last_release_has_changes_nothing(self):
        """`helm upgrade --reuse-values` passes the defaults of the installed chart."""
        self.assertEqual(Release("secretName=a,defaultsVersion=2").objects,
                         Release("secretName=a").objects)

    def test_as_a_dependency(self):
        parent = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(CHART, parent / "charts/ram")
        page = (ROOT / "docs/operating/kubernetes.md").read_text("utf-8")
        chart, values = re.search(r"# Chart.yaml\n(.*?)---\n(.*?)```", page, re.S).groups()
        (parent / "Chart.yaml").write_text(f"apiVersion: v2\nname: shop\nversion: 1.0.0\n{chart}",
                                           "utf-8")
        (parent / "values.yaml").write_text(values, "utf-8")
        release = Release({"global": {"a": 1}, "ram": {"podSecurityContext": {"runAsUser": ""}}},
                          parent)
        self.assertEqual({name for _, name in release.objects}, {"shop-ram", "shop-ram-clients"})
        self.assertEqual(release.set["selector"], {"matchLabels": {"app": "shop-ram"}})
        self.assertNotIn("runAsUser", release.pod["securityContext"])
        disabled = helm_template("ram.enabled=false", parent)
        self.assertEqual((disabled.returncode, disabled.stdout.strip()), (0, ""))

        (parent / "Chart.yaml").write_text(json.dumps({
            "apiVersion": "v2", "name": "shop", "version": "1.0.0",
            "dependencies": [{"name": "ram", "version": "^1.0.0", "alias": "cache"}]}), "utf-8")
        self.assertEqual(Release("cache.name=shop-ram", parent).variables, release.variables)
        self.assertIn("condition: cache.enabled",
                      helm_template("cache.enabled=false", parent).stderr)

    def test_only_durable_pods_have_a_liveness_probe_by_default(self):
        for values, has_probe in {"": True, "durable=false": False, "livenessProbe=false": False,
                                  "durable=false,livenessProbe=true": True}.items():
            self.assertEqual("livenessProbe" in Release(values).container, has_probe, values)

    def test_the_join_list_follows_the_replicas_and_restarts_no_pod(self):
        one, five = Release("replicas=1"), Release("replicas=5,noBootstrap=true")
        self.assertEqual(one.variables["RAM_JOIN"], "ram-0.ram.shop.svc:7379")
        self.assertEqual(five.variables["RAM_JOIN"].split(","),
                         [f"ram-{number}.ram.shop.svc:7379" for number in range(5)])
        self.assertEqual(five.variables["RAM_NO_BOOTSTRAP"], "true")
        self.assertEqual(one.set["template"], five.set["template"])

    def test_memory_and_storage_follow_the_sizing_rules(self):
        for values, memory, storage in (
                ("", "879Mi", "3Gi"),  # 716.8 + 64 + 97.7
                ("maxMemory=1.5Gi,connections=100", "2216Mi", "8Gi"),  # 2150.4 + 64 + 1
                ("backedUpConnections=1224", "1069Mi", "3Gi"),  # 716.8 + 64 + 200 + 87.7
                ("options.watch-history=1GiB", "1903Mi", "3Gi"),
                ("options.watch-history=0", "879Mi", "3Gi"),
                ("memory=2GiB,storage=2800MiB", "2Gi", "2800Mi")):
            with self.subTest(values):
                release = Release(values)
                resources = release.container["resources"]
                self.assertEqual(resources["limits"], {"memory": memory})
                self.assertEqual(resources["requests"]["memory"], memory)
                [claim] = release.set["volumeClaimTemplates"]
                self.assertEqual(claim["spec"]["resources"]["requests"]["storage"], storage)

    def test_no_more_clients_may_connect_than_there_is_memory_for(self):
        for count in ("100", "50000"):
            self.assertEqual(Release(f"connections={count}").variables["RAM_MAX_CLIENTS"], count)

    def test_the_grace_period_follows_the_time_to_leave(self):
        release = Release("options.leave-timeout=10m")  # tidy: timing: only rendered
        self.assertEqual(release.pod["terminationGracePeriodSeconds"], 625)

    def test_an_empty_option_has_its_default(self):
        self.assertEqual(Release("options.data-dir=,options.bootstrap-from=").variables,
                         Release("").variables)

    def test_names_and_values_stay_text(self):
        release = Release('name=no,secretName=123.0,shard=0,options.master-name=a"b:#')
        self.assertEqual(release.set["selector"], {"matchLabels": {"app": "no"}})
        self.assertEqual(release.pod["volumes"][0]["secret"]["secretName"], "123.0")
        self.assertEqual(release.variables["RAM_SHARD"], "0")
        self.assertEqual(release.variables["RAM_MASTER_NAME"], 'a"b:#')

    def test_the_server_accepts_the_variables(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["sh", "-ec", """umask 077; mkdir ram tls
            openssl rand -hex 32 >ram/secret; openssl rand -hex 32 >ram/password
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ram \\
              -addext 'subjectAltName=DNS:*.ram.shop.svc' -keyout tls/tls.key -out tls/tls.crt"""],
                       cwd=folder, capture_output=True, check=True)
        examples = ["options.{}={}".format(*re.search(r"such as `([\w-]+): (.*?)`", text).groups())
                    for text in ((ROOT / "docs/operating/kubernetes.md").read_text("utf-8"),
                                 (CHART / "values.yaml").read_text("utf-8"))]
        for values in ("", "durable=false,replicas=1", "replicas=64,noBootstrap=true", SHARD,
                       *examples, "connections=100",
                       "tlsSecretName=tls,connections=10001,options.leases=false"):
            variables = {name: re.sub("^/run|^(?=/data)", str(folder), value)
                         for name, value in Release(values).variables.items()}
            done = subprocess.run([SERVER, "serve", "--check-config"], env=variables, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            self.assertEqual(done.returncode, 0, f"{values}: {done.stdout}")
            self.assertNotIn("RAM_", done.stdout)  # an unknown variable

    def test_each_option_of_the_server_is_passed_on_or_left_out_on_purpose(self):
        usage = subprocess.run([SERVER, "serve", "--help"], stdout=subprocess.PIPE, text=True,
                               check=True).stdout
        checks = (CHART / "templates/_checks.tpl").read_text("utf-8")
        own = re.search(r"\$own := dict(.*?)}}", checks, re.S)[1].replace('"', "").split()[::2]
        passed = (CHART / "options.txt").read_text("ascii").split()
        self.assertCountEqual(passed + own + UNAVAILABLE,
                              re.findall(r"^  --([a-z-]+)", usage, re.M))

    def test_the_manual_has_every_value(self):
        page = (ROOT / "docs/operating/kubernetes.md").read_text("utf-8")
        values = yaml.safe_load((CHART / "values.yaml").read_text("utf-8"))
        listed = re.findall(r"`(\w+)`", " ".join(re.findall(r"^\|(.*?)\|", page, re.M)))
        self.assertCountEqual(listed + ["plainManifest"], values)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main()
