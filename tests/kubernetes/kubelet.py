"""Stands in for the kubelet, for one pod: starts and restarts its container, runs its probes, its
preStop hook and its grace period, and reports its status."""

import contextlib
import dataclasses
import http.client
import math
import signal
import subprocess
import time

from container import Container
from control_plane import in_background


def timestamp():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


@dataclasses.dataclass
class Run:
    """One run of a container, with the monotonic times at which things happened to it."""
    process: subprocess.Popen
    ready_at: float = math.inf
    doomed_at: float = math.inf  # it was told to stop, or has ended
    signalled_at: float = math.inf
    kill_at: float = math.inf
    ended_at: float = math.inf
    was_killed: bool = False


class Pod:
    def __init__(self, site, pod):
        self._site, self._spec = site, pod["spec"]
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.machine = site.machines[pod["spec"]["nodeName"]]
        self.container = Container(site, pod, site.folder / "pods" / f"{self.name}.{self.uid[:8]}")
        self.runs, self.run, self.is_ready = [], None, False
        self._ready_since = False, timestamp()
        self._url = f"/api/v1/namespaces/{site.name}/pods/{self.name}"
        self._start_at = time.monotonic() + site.start_delay
        self.thread = in_background(self._live)

    def _note(self, text):
        self._site.note(f"{self.name} on {self.machine.name} at {self.container.address} {text}")

    def _object(self):
        pod = self._site.get("pods", self.name)
        return pod if pod and pod["metadata"]["uid"] == self.uid else None

    def _grace(self):
        """None until the pod is deleted."""
        pod = self._object()
        return pod["metadata"].get("deletionGracePeriodSeconds") if pod else 0

    def _live(self):
        is_plugged = True
        while True:
            time.sleep(0.2)
            state = "off" if self._site.is_closed else self.machine.state
            if is_plugged != (state == "on"):
                is_plugged = not is_plugged
                self.container.plug(is_plugged)
            if self.run and (state == "off" or time.monotonic() > self.run.kill_at):
                self.run.was_killed = True
                self.container.send(signal.SIGKILL)
            if self.run and self.run.process.poll() is not None:
                self._note_end()
            if self._site.is_closed and not self.run or state == "on" and self._synchronize():
                break
        self.container.remove()
        self._site.plane.call("DELETE", self._url,
                              {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def _synchronize(self):
        """True once the pod is deleted, and its container has ended."""
        grace = self._grace()
        image = self._site.images.get(self.container.spec["image"])
        if self.run and grace is not None:
            self._stop(self.run, grace)
        elif not self.run and grace is None and image and time.monotonic() > self._start_at:
            with contextlib.suppress(LookupError):
                self._start(image)
        is_over = grace is not None and not self.run
        self._report(is_over)
        return is_over

    def _start(self, image):
        self.run = Run(self.container.start(image))
        self.runs.append(self.run)
        self._site.link_for_exec(self)
        self._note("starts")
        self.is_ready = "readinessProbe" not in self.container.spec
        for kind in {"readinessProbe", "livenessProbe"} & self.container.spec.keys():
            in_background(self._probe, kind, self.run)

    def _note_end(self):
        run, self.run, self.is_ready = self.run, None, False
        run.ended_at = time.monotonic()
        code = run.process.returncode
        self._note(f"exits with {code}")
        if not run.was_killed and (code < 0 or run.doomed_at == math.inf):
            self._site.crashes.append(f"{self.name} has crashed, with {code}")
        run.doomed_at = min(run.doomed_at, run.ended_at)
        crashes = len(self.runs)
        self._start_at = run.ended_at + (1 if crashes == 1 else min(300, 10 * 2 ** (crashes - 2)))

    def _answers(self, probe):
        port = probe["httpGet"]["port"]
        ports = {each["name"]: each["containerPort"]
                 for each in self.container.spec.get("ports", [])}
        connection = http.client.HTTPConnection(self.container.address, ports.get(port, port),
                                                timeout=probe["timeoutSeconds"])
        with contextlib.closing(connection):
            try:
                connection.request("GET", probe["httpGet"]["path"], headers={"Connection": "close"})
                return connection.getresponse().status < 400
            except (OSError, http.client.HTTPException):
                return False

    def _probe(self, kind, run):
        probe, failures = self.container.spec[kind], 0
        due = time.monotonic() + 1 + probe.get("initialDelaySeconds", 0)
        while not time.sleep(max(0, due - time.monotonic())) and self.run is run:
            due = time.monotonic() + probe["periodSeconds"]
            if self.machine.state != "on":  # a real kubelet would still reach its own pods
                continue
            failures = 0 if self._answers(probe) else failures + 1
            if self.run is not run or 0 < failures < probe["failureThreshold"]:
                continue
            if kind == "readinessProbe":
                self.is_ready = not failures
                run.ready_at = min(run.ready_at, math.inf if failures else time.monotonic())
            elif failures:
                self._stop(run, probe.get("terminationGracePeriodSeconds",
                                          self._spec["terminationGracePeriodSeconds"]))

    def _stop(self, run, grace):
        def run_hook_and_signal():
            if hook := self.container.spec.get("lifecycle", {}).get("preStop"):
                time.sleep(min(grace, hook["sleep"]["seconds"]))
            if self.run is run:
                self._note("gets SIGTERM")
                run.signalled_at = time.monotonic()
                self.container.send(signal.SIGTERM)
        run.kill_at = min(run.kill_at, time.monotonic() + max(2, grace))
        if run.doomed_at == math.inf:
            run.doomed_at = time.monotonic()
            self._note(f"must stop within {grace} s")
            in_background(run_hook_and_signal)

    def _report(self, is_over):
        is_ready = bool(self.is_ready and self.run)
        if self._ready_since[0] != is_ready:
            self._ready_since = is_ready, timestamp()
            self._note("is ready" if is_ready else "is not ready")
        phase, state = "Running" if self.runs else "Pending", {"waiting": {}}
        if self.run:
            state = {"running": {}}
        elif is_over:
            code = abs(self.runs[-1].process.returncode) if self.runs else 137
            phase, state = "Failed" if code else "Succeeded", {"terminated": {"exitCode": code}}
        old = (self._object() or {}).get("status")
        if old is None or (old["phase"] == phase and "containerStatuses" in old
                           and old["containerStatuses"][0]["state"].keys() == state.keys()
                           and is_ready == says_ready(old)):
            return
        address = self.container.address
        self._site.plane.call("PATCH", self._url + "/status", {
            "metadata": {"uid": self.uid},
            "status": {
                "phase": phase, "podIP": address, "podIPs": [{"ip": address}],
                "conditions": [{"type": kind, "status": str(is_ready),
                                "lastTransitionTime": self._ready_since[1]}
                               for kind in ("Ready", "ContainersReady")],
                "containerStatuses": [{
                    "name": self.container.spec["name"], "image": self.container.spec["image"],
                    "imageID": "", "ready": is_ready, "restartCount": max(0, len(self.runs) - 1),
                    "state": dict.fromkeys(("waiting", "running", "terminated")) | state}]}})


def says_ready(status):
    return any((each["type"], each["status"]) == ("Ready", "True")
               for each in status.get("conditions", []))
