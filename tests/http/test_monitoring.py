"""The dashboard and the alerts before a real Prometheus that scrapes three nodes: all that they ask
has an answer, and the alerts are raised when they should be."""

import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

import yaml

from support import get, nodes, port_of

MONITORING = pathlib.Path(os.environ["RAM_SOURCE_DIR"], "monitoring")
UNPACKED = pathlib.Path(os.environ["RAM_BUILD_DIR"], "prometheus").resolve()

# What Grafana puts in the place of its variables, for all nodes and a scrape each second.
VARIABLES = {"$job": ".*", "$shard": ".*", "$instance": ".*", "$__rate_interval": "4s"}


def filled_in(expression):
    for name, value in VARIABLES.items():
        expression = expression.replace(name, value)
    return expression


def panels():
    """By title."""
    dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text("utf-8"))
    return {panel["title"]: panel for panel in dashboard["panels"]}


def query_of(title, target=0):
    return filled_in(panels()[title]["targets"][target]["expr"])


def unpack_prometheus():
    """Debian's package, if installed, would start a server of its own. conda-forge's lacks
    promtool. The package lists are private too: those of the machine may be old or absent."""
    UNPACKED.mkdir(parents=True, exist_ok=True)
    with open(UNPACKED / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if (UNPACKED / "complete").exists():
            return
        with tempfile.TemporaryDirectory() as folder:
            apt = ["apt-get", "-qq", "-o", f"Dir::State::Lists={folder}", "-o",
                   f"Dir::Cache={folder}", "-o", "Acquire::Retries=3"]
            subprocess.run([*apt, "update"], check=True)
            subprocess.run([*apt, "download", "prometheus"], cwd=folder, check=True)
            subprocess.run(["dpkg", "-x", *pathlib.Path(folder).glob("*.deb"), UNPACKED],
                           check=True)
        (UNPACKED / "complete").touch()


def series(name, values, job="ram", **labels):
    """An input of promtool, with a sample each minute."""
    pairs = ",".join(f'{key}="{value}"' for key, value in {"job": job, **labels}.items())
    return {"series": f"{name}{{{pairs}}}", "values": values}


class Rules(unittest.TestCase):
    def assert_fires(self, inputs, **severities):
        """After five minutes of `inputs`, exactly these alerts fire."""
        expected = [{"labels": f'{{alertname="{name}",severity="{severity}"}}', "value": 1}
                    for name, severity in severities.items()]
        self.assert_results(inputs, 'max by (alertname, severity) (ALERTS{alertstate="firing"})',
                            expected)

    def assert_results(self, inputs, expression, expected, after="5m"):
        test = {"interval": "1m", "input_series": inputs, "promql_expr_test": [
            {"expr": expression, "eval_time": after, "exp_samples": expected}]}
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(MONITORING / "alerts.yml")], "evaluation_interval": "15s",
                       "tests": [test]}, file)
            file.flush()
            done = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True,
                                  text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_majority_is_lost_when_no_node_has_one(self):
        def states(*each):
            return [series("ram_state", f"1x1 {int(state == its)}x4" if state == "ok"
                           else f"0x1 {int(state == its)}x4", instance=instance, state=state)
                    for instance, its in enumerate(each) for state in ("ok", "no-quorum")]
        self.assert_fires(states("ok", "ok", "no-quorum"))
        self.assert_fires(states(*["no-quorum"] * 3), RamNoMajority="critical")

    def test_the_loss_of_all_nodes_is_critical(self):
        def nodes_that_are(*each):
            return [series("up", values, instance=i) for i, values in enumerate(each)]
        self.assert_fires(nodes_that_are("1x5", "1 0x4", "1 0x4"), RamNodeDown="warning")
        self.assert_fires(nodes_that_are(*["1 0x4"] * 3), RamNodeDown="warning",
                          RamClusterDown="critical")
        no_longer_discovered = [series(name, "1 1 stale") for name in ("up", "ram_info")]
        self.assert_fires(no_longer_discovered, RamClusterDown="critical")

    def test_a_new_cluster_in_the_place_of_the_old_one_is_critical(self):
        def restarted_into(cluster):
            return [series("up", "1x5"), series("ram_info", "1 1 stale", id=1, ram_cluster="a"),
                    series("ram_info", "_ _ 1 stale", id=2, ram_cluster=""),
                    series("ram_info", "_ _ _ 1 1 1", id=2, ram_cluster=cluster)]
        self.assert_fires(restarted_into("a"))
        self.assert_fires(restarted_into("b"), RamClusterReplaced="critical")

    def test_a_new_cluster_counts_when_it_is_first_scraped_hours_later(self):
        for cluster, after, fires in ("b", "130m", 1), ("a", "130m", 0), ("b", "160m", 0):
            inputs = [series("up", "1 1 0x119 1x60"),
                      series("ram_info", "1 1 stale", id=1, ram_cluster="a"),
                      series("ram_info", "_x122 1x60", id=2, ram_cluster=cluster)]
            self.assert_results(inputs, 'count(ALERTS{alertname="RamClusterReplaced"})',
                                [{"labels": "{}", "value": 1}] * fires, after)

    def test_a_target_label_does_not_hide_a_new_cluster(self):
        def restarted_into(cluster):
            return [series("ram_info", values, id=i, cluster="prod", exported_cluster=its,
                           ram_cluster=its)
                    for i, (values, its) in enumerate((("1 1 stale", "a"), ("_ _ 1 stale", ""),
                                                       ("_ _ _ 1 1 1", cluster)))]
        self.assert_fires([series("up", "1x5"), *restarted_into("a")])
        self.assert_fires([series("up", "1x5"), *restarted_into("b")],
                          RamClusterReplaced="critical")

    def test_only_jobs_of_ram_count(self):
        down = {"RamNodeDown": "warning", "RamClusterDown": "critical"}
        self.assert_fires([series("up", "0x5", job) for job in ("telegram-bot", "ramp")])
        self.assert_fires([series("up", "0x5", "monitoring/ram-prod")], **down)
        self.assert_fires([series("up", "1 0x4", "cache"), series("ram_info", "1 stale", "cache")],
                          **down)

    def test_a_single_node_is_no_emergency_unless_it_is_the_last_one(self):
        def cluster(targets, *voters):
            return [*(series("up", "1x5", instance=i) for i in range(targets)),
                    *(series("ram_member_up", f"{up}x5", ram_role="voter", member=i)
                      for i, up in enumerate(voters))]
        self.assert_fires(cluster(1, 1))
        self.assert_fires(cluster(3, 1, 1, 1))
        self.assert_fires(cluster(3, 1), RamNoneMayFail="critical")
        self.assert_fires(cluster(1, 1, 1, 0), RamNoneMayFail="critical")

    def test_a_degraded_cluster_alerts_by_its_reason(self):
        def node(ok, unreachable, full=0):
            return [series("ram_state", f"0 {ok}x4" if ok else "1 1 0x3", instance=1, state="ok"),
                    series("ram_unreachable_voters", f"{unreachable}x5", instance=1),
                    series("ram_memory_full", f"{full}x5", instance=1)]
        self.assert_fires(node(1, 0))
        self.assert_fires(node(1, 1), RamVoterUnreachable="warning")
        # A node that is cut off says nothing about the others.
        self.assert_fires([*node(0, 2), series("ram_state", "1x5", instance=2, state="ok")])
        self.assert_fires(node(0, 0), RamNoNodeServes="critical")
        self.assert_fires(node(1, 0, full=1), RamMemoryFull="critical")
        self.assert_fires([series("ram_impairments", "1 0x4")])
        self.assert_fires([series("ram_impairments", "1x5")], RamMemberImpaired="warning")

    def test_disks_alert_only_where_they_were_asked_for(self):
        def cluster(durable, *disks):
            return [series("ram_durable", f"{durable}x5"),
                    *(series("ram_disk_state", f"{int(disk == state)}x5", instance=n, state=state)
                      for n, disk in enumerate(disks) for state in ("off", "full"))]
        self.assert_fires(cluster(0, "off", "off", "off"))
        self.assert_fires(cluster(1, "ok", "ok", "off"))
        self.assert_fires(cluster(0, "ok", "off", "off"), RamNotDurable="warning")
        self.assert_fires(cluster(1, "ok", "ok", "full"), RamDiskFull="critical")

    def test_reservations_and_a_distrusted_clock_alert(self):
        self.assert_fires([series("ram_reserved_seconds_total", "0+1x5"),
                           series("ram_clock_distrusted", "0x5")])
        self.assert_fires([series("ram_reserved_seconds_total", "0+20x5")],
                          RamReservationsDelayWrites="warning")
        self.assert_fires([series("ram_clock_distrusted", "0 1x4")], RamClockDistrusted="warning")

    def test_health_codes_alert(self):
        def reported(code, values="1x5"):
            return [series("ram_health_code", values, instance=1, code=code, severity="note")]
        for severity, codes in (("critical", "copy wrong-cluster shard-unserved other-cluster "
                                             "shard-silent shard-rival"),
                                ("warning", "disk-slow few-voters disk-low no-join same-name "
                                            "options-ignored shard-new shard-differs reload-failed "
                                            "limit-too-low migration-stalled")):
            for code in codes.split():
                name = "Ram" + code.title().replace("-", "")
                self.assert_fires(reported(code), **{name: severity})
        self.assert_fires(reported("other-cluster", "0 1x4"))
        self.assert_fires(reported("shard-silent") + reported("no-quorum"))
        self.assert_fires([*reported("shard-unserved"),
                           series("ram_impairments", "1x5", instance=1)],
                          RamShardUnserved="critical")
        self.assert_fires([series("ram_disk_damaged_files_total", "0 0 1x3")],
                          RamFilesDamaged="warning")

    def test_shards_of_one_job_are_judged_apart(self):
        def shard(name, state):
            labels = {"shard": name, "instance": name}
            return [series("up", "1x5", **labels),
                    series("ram_info", "1x5", ram_cluster=name, **labels),
                    *(series("ram_state", f"{int(its == 'ok')} {int(its == state)}x4", state=its,
                             **labels) for its in ("ok", "no-quorum"))]
        self.assert_fires(shard("a", "ok") + shard("b", "ok"))
        self.assert_fires(shard("a", "ok") + shard("b", "no-quorum"), RamNoMajority="critical")
        vanished = [series(name, "1 1 stale", shard="b") for name in ("up", "ram_info")]
        self.assert_fires(shard("a", "ok") + vanished, RamClusterDown="critical")

    def test_shards_need_no_label_on_their_targets(self):
        def shard(name, *up, voters=None, slots=8192, job="ram"):
            """`up` has the values of each target. A dead node's other series end."""
            def of_node(metric, value, i, **labels):
                values = f"{value}x5" if up[i] == "1x5" else f"{value} stale"
                return series(metric, values, job, instance=f"{name}{i}", shard=name, **labels)
            return [*(one for i, values in enumerate(up) for one in (
                        series("up", values, job, instance=f"{name}{i}"),
                        of_node("ram_info", 1, i, ram_cluster=name),
                        of_node("ram_shard_slots", slots, i))),
                    *(of_node("ram_member_up", int(values == "1x5"), 0, ram_role="voter", member=i)
                      for i, values in enumerate(up[:voters]))]
        lives, dies, vanishes = "1x5", "1 0x4", "1 stale"
        a = shard("a", lives, lives, lives)
        down = {"RamNodeDown": "warning"}
        self.assert_fires(a + shard("b", lives, lives, lives))
        self.assert_fires(shard("a", lives) + shard("b", lives))
        self.assert_fires(a + shard("b", lives, lives, dies), RamNoneMayFail="critical", **down)
        self.assert_fires(a + shard("b", dies, dies, dies), RamClusterDown="critical", **down)
        self.assert_fires(a + shard("b", vanishes, vanishes), RamClusterDown="critical")
        self.assert_fires(a + shard("b", vanishes, slots=0))  # a copy that never split
        for job in ("ram", "ram-b"):
            self.assert_fires(a + shard("b", lives, lives, lives, voters=1, job=job),
                              RamNoneMayFail="critical")

    def test_a_cluster_that_becomes_a_shard_raises_nothing(self):
        self.assert_fires([series("up", "1x5", instance=1), *(
            series(name, values, instance=1, ram_cluster="a", **shard)
            for name in ("ram_info", "ram_shard_slots")
            for values, shard in (("1 1 stale", {}), ("_ _ 1x3", {"shard": "a"})))])

    def test_the_dashboard_adds_up_the_shards(self):
        dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text("utf-8"))
        asked = {panel["title"]: filled_in(panel["targets"][0]["expr"])
                 for panel in dashboard["panels"]}
        inputs = [
            *(series("ram_keys", f"{keys}x5", instance=node, shard=node[0])
              for node, keys in (("a1", 10), ("a2", 10), ("b1", 7), ("c1", 10))),
            series("ram_health_code", "1x5", instance="c1", shard="c", code="shard-copy"),
            *(series("ram_member_up", f"{int(node != 'b3')}x5", instance=node[0], shard=node[0],
                     member=node, ram_role="voter") for node in "a1 a2 a3 b1 b2 b3".split())]
        self.assert_results(inputs, asked["Keys"], [{"labels": "{}", "value": 17}])
        self.assert_results(inputs, asked["Voters that can fail"], [{"labels": "{}", "value": 0}])

    def test_memory_alerts_only_if_writes_will_be_refused(self):
        full = [series("ram_memory_bytes", "95x5", instance=1),
                series("ram_memory_max_bytes", "100x5", instance=1)]

        def reports(is_low, is_full):
            return [*full, series("ram_health_code", is_low, instance=1, code="memory-low"),
                    series("ram_memory_full", is_full, instance=1)]
        self.assert_fires(reports("0x5", "0x5"))
        self.assert_fires(reports("1x5", "0x5"), RamMemoryNearlyFull="warning")
        self.assert_fires(reports("0 1 0 1 0 1", "1 0 1 0 1 0"), RamMemoryNearlyFull="warning")

    def test_waiting_writes_alert_only_beside_the_leaders_note(self):
        def expect(fires, seconds, members, note):
            """Writes wait that many seconds of each minute for each member."""
            inputs = [series("ram_delayed_seconds_total", f"0+{seconds * members}x12", instance=1),
                      *(series("ram_member_delayed_seconds_total", f"0+{seconds}x12", instance=1,
                               member=member) for member in range(members)),
                      series("ram_health_code", f"{note}x12", instance=1, code="writes-delayed")]
            self.assert_results(inputs, 'count(ALERTS{alertstate="firing"})',
                                [{"labels": "{}", "value": 1}] if fires else [], after="12m")
        expect(True, seconds=10, members=1, note=1)
        expect(False, seconds=10, members=3, note=0)  # a busy, healthy fleet
        expect(True, seconds=2, members=7, note=1)
        expect(False, seconds=0, members=7, note=1)  # the note outlasts its cause

    def test_only_unplanned_elections_alert(self):
        term = series("ram_term", "1+1x5")
        self.assert_fires([term, series("ram_unplanned_elections_total", "0 1 2 3 3 3")])
        self.assert_fires([term, series("ram_unplanned_elections_total", "0 1 2 3 4 4")],
                          RamManyElections="warning")

    def test_the_dashboard_says_down_only_if_no_node_of_a_shard_serves(self):
        def expect(value, **shards):
            inputs = [series("ram_health", f"{int(its == health)}x5", instance=f"{shard}{i}",
                             shard=shard, health=health)
                      for shard, each in shards.items() for i, its in enumerate(each.split())
                      for health in ("ok", "degraded", "down")]
            self.assert_results(inputs, query_of("Health"), [{"labels": "{}", "value": value}])
        expect(0, a="ok ok ok")
        expect(1, a="ok ok down")
        expect(2, a="ok ok ok", b="down down")

    def test_a_single_value_is_the_current_one_or_else_red(self):
        single = [panel for panel in panels().values() if panel["type"] in ("stat", "gauge")]
        self.assertEqual(len(single), 6)
        for panel in single:
            self.assertTrue(all(target["instant"] for target in panel["targets"]), panel["title"])
            self.assertIn({"match": "null", "result": {"text": "no data", "color": "red"}},
                          [one["options"] for one in panel["fieldConfig"]["defaults"]["mappings"]])

    def test_a_certificate_expires_soon_when_its_node_says_so(self):
        week = series("ram_certificate_until_timestamp_seconds", f"{7 * 86400}x5")
        self.assert_fires([week, series("ram_certificate_expiring", "0x5")])
        self.assert_fires([week, series("ram_certificate_expiring", "1x5")],
                          RamCertificateEnds="warning")


class Monitoring(unittest.TestCase):
    """Prometheus logs in as a user of its own, as in the manual."""

    def setUp(self):
        self.nodes = self.enterContext(nodes.Nodes())
        place = self.nodes.directory
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "10", "-subj", "/CN=node",
                        "-keyout", place / "key.pem", "-out", place / "certificate.pem"],
                       check=True, capture_output=True)
        flags = ("--tls-cert", str(place / "certificate.pem"),
                 "--tls-key", str(place / "key.pem"), "--max-memory", "4MiB",
                 "--when-full", "allkeys-lru")
        peers = nodes.free_ports(3)
        self.cluster = [
            self.nodes.add(f"n{i}", *nodes.free_ports(1), peer,
                           [f"127.0.0.1:{port}" for port in peers],
                           (*flags, "--data-dir", str(place / f"n{i}"), "--http-listen",
                            f"127.0.0.1:{nodes.free_ports(1)[0]}")).start()
            for i, peer in enumerate(peers, start=1)]
        for node in self.cluster:
            node.wait_ok()
        self.must("ACL", "SETUSER", "watch", "on", ">secret", "+info")
        login = {"username": "watch", "password": "secret"}
        settings = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(MONITORING / "alerts.yml")],
            "scrape_configs": [{"job_name": "ram", "basic_auth": login, "static_configs": [
                {"targets": [f"127.0.0.1:{port_of(node)}" for node in self.cluster],
                 # These clash with ram's own labels.
                 "labels": dict.fromkeys(("cluster", "role", "state", "health"), "other")}]}]}
        (place / "prometheus.yml").write_text(json.dumps(settings), "utf-8")
        (self.port,) = nodes.free_ports(1)
        with open(place / "prometheus.log", "wb") as log:
            server = subprocess.Popen(
                ["prometheus", f"--config.file={place}/prometheus.yml",
                 f"--storage.tsdb.path={place}/prometheus",
                 f"--web.listen-address=127.0.0.1:{self.port}"], stdout=log, stderr=log)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        nodes.wait_until(self.is_there, "Prometheus is ready")

    def must(self, *words):
        def succeeds():
            try:
                return self.cluster[0].ask(*words) == b"OK"
            except (nodes.resp.NotApplied, nodes.resp.Unknown):
                return False
        nodes.wait_until(succeeds, f"{words[0]} succeeds")

    def shown(self, title, target=0):
        return [number for _, number in self.ask(query_of(title, target))]

    def is_there(self):
        try:
            return get(self.port, "/-/ready")[0] == 200
        except OSError:
            return False

    def ask(self, expression):
        """What it finds: labels and a number each."""
        query = urllib.parse.urlencode({"query": expression})
        answer = json.loads(get(self.port, f"/api/v1/query?{query}")[2])
        self.assertEqual(answer["status"], "success", f"{expression}: {answer.get('error')}")
        return [(one["metric"], float(one["value"][1])) for one in answer["data"]["result"]]

    def work(self):
        """Commands of every kind: taken, failed and refused."""
        with self.cluster[0].connect() as client:
            for words in (("SET", "color", "green"), ("GET", "color"), ("INCR", "color"), ("GET",)):
                try:
                    client.call(*words)
                except nodes.resp.CommandError:
                    pass

    def wait_for_numbers(self, expression):
        def has_some():
            self.work()
            return any(number == number for _, number in self.ask(expression))  # not NaN
        nodes.wait_until(has_some, f"there is something for {expression}")

    def alerts(self):
        return {labels["alertname"] for labels, _ in self.ask("ALERTS")}

    def alerts_of_a_busy_machine(self):
        is_busy = bool(self.ask("increase(ram_unplanned_elections_total[15m]) > 1"))
        return {"RamManyElections"} if is_busy else set()

    def wait_for_quiet(self):
        nodes.wait_until(lambda: self.shown("Health") == [0] and self.shown("Serving nodes") == [3]
                         and not self.alerts() - self.alerts_of_a_busy_machine(),
                         "all is well, and there is no alert")

    def test_a_cache_that_is_full_and_restarted_twice_and_then_dies(self):
        for i in range(60):
            self.must("SET", f"key:{i}", "v" * 100_000)
        gauge = "Data memory, of the limit"
        nodes.wait_until(lambda: sum(share > 0.9 for share in self.shown(gauge)) == 3, "it is full")
        self.assertEqual(self.shown(gauge, 1), [])
        self.wait_for_quiet()

        # The worst order: each restart moves the leadership.
        for _ in range(6):
            leader = nodes.leader_of(self.cluster)
            leader.kill(signal.SIGTERM)
            nodes.wait_until(lambda: self.shown("Serving nodes") == [2]
                             and self.shown("Health") == [1], "the dashboard says degraded")
            leader.start().wait_ok()
            self.wait_for_quiet()
        self.assertGreater(self.ask("max(changes(ram_term[15m]))")[0][1], 3)

        for node in self.cluster:
            node.kill()
        single = [(title, target) for title, panel in panels().items()
                  for target, asked in enumerate(panel["targets"]) if asked.get("instant")]
        nodes.wait_until(lambda: not any(self.shown(*one) for one in single)
                         and "RamClusterDown" in self.alerts(), "the cluster is gone")

        # Without its data, a node does not know the user.
        node = self.cluster[0]
        shutil.rmtree(self.nodes.directory / node.name)
        node.start()
        nodes.wait_until(lambda: self.shown("Health") == [2] and self.shown("Serving nodes") == [0]
                         and {"RamNodeNotServing", "RamNoNodeServes"} <= self.alerts(),
                         "the empty node is seen")
        self.assertEqual(self.ask("sum(up)")[0][1], 1)

        # The new, empty cluster serves, and refuses every scrape.
        for node in self.cluster[1:]:
            shutil.rmtree(self.nodes.directory / node.name)
            node.start()
        nodes.wait_until(lambda: get(self.port, "/api/v1/targets")[2].count("status 401") == 3
                         and "RamClusterDown" in self.alerts(), "all scrapes are refused")
        [advice] = (alert["annotations"]["description"]
                    for alert in json.loads(get(self.port, "/api/v1/alerts")[2])["data"]["alerts"]
                    if alert["labels"]["alertname"] == "RamClusterDown")
        self.assertRegex(advice, "With 401, .* restarted empty.* create Prometheus' user again")
        self.must("ACL", "SETUSER", "watch", "on", ">secret", "+info")
        nodes.wait_until(lambda: self.alerts() & {"RamClusterDown", "RamClusterReplaced"}
                         == {"RamClusterReplaced"}, "the alert names the new cluster")

    def test_all_that_is_asked_has_an_answer(self):
        dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text("utf-8"))
        for panel in dashboard["panels"]:
            for target in panel["targets"]:
                expression = filled_in(target["expr"])
                self.assertNotIn("$", expression)
                if "ram_health_code" in expression:  # a healthy node reports none
                    expression = expression.removesuffix(" > 0")
                if "memory-low" in expression:
                    expression = expression.replace(" unless ", " and ")
                self.wait_for_numbers(expression)
        rules = yaml.safe_load((MONITORING / "alerts.yml").read_text("utf-8"))
        for rule in rules["groups"][0]["rules"]:
            # Without the bound at its end, which holds for nothing while all is well.
            asked, bounds = re.subn(r" (==|<|>) [^(){}]+$", "", rule["expr"])
            self.assertEqual(bounds, 1, rule["expr"])
            needs_note = "memory-low" in asked or "writes-delayed" in asked
            self.wait_for_numbers(asked.replace(" == 1", " == 0") if needs_note else asked)

        # What was so while the nodes started is pending until the rules are looked at again.
        nodes.wait_until(lambda: not self.alerts() - self.alerts_of_a_busy_machine(),
                         "there is no alert")
        self.cluster[-1].kill()
        nodes.wait_until(lambda: {"RamNodeDown", "RamNoneMayFail"} <= self.alerts(),
                         "a dead node is noticed")
        place = self.nodes.directory
        subprocess.run(["openssl", "x509", "-in", place / "certificate.pem", "-signkey",
                        place / "key.pem", "-days", "0", "-out", place / "expired.pem"],
                       check=True, capture_output=True)
        (place / "expired.pem").replace(place / "certificate.pem")
        nodes.wait_until(lambda: "RamCertificateEnds" in self.alerts(), "its expiry is noticed")


if __name__ == "__main__":
    if not (shutil.which("prometheus") and shutil.which("promtool")):
        if not shutil.which("apt-get"):
            print("SKIPPED: Prometheus is not installed, and there is no apt-get")
            sys.exit(0)
        unpack_prometheus()
        os.environ["PATH"] = f"{UNPACKED}/usr/bin:{os.environ['PATH']}"
    unittest.main()
