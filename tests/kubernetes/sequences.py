"""Seeded random sequences of rollouts, undos, drains, scaling and lost machines. An action does not
wait for the one before it. The seed fixes the actions and the gaps between them, but not the timing
of the controllers.

No write may be lost while a majority of the current voters keeps its data. A durable cluster loses
a volume only while all its voters are up, so it may never lose a write. A memory-only pod's copy
ends with its process. Such a cluster may lose writes only if a power cut takes half of its voters,
or if all pods with a copy are told to stop together.

The controllers alone may cause no outage. One may begin only with the loss of a machine, or when
all pods that serve have been told to stop.
"""

import math
import random
import time

from admin import OUTAGE_SECONDS, time_of_day, upgrade
from control_plane import wait_until

MACHINES = 6
ACTIONS = 10
GAPS = 0, 1, 3, 6, 10, 15  # seconds


class Sequence:
    def __init__(self, admin, seed):
        self._admin, self._site = admin, admin.site
        self._is_durable = seed % 2 == 1
        self._random = random.Random(seed)
        self._drains = []
        self._machines_lost_at = []
        self._losses = []  # the cause of each allowed loss, and the times of its writes

    def _replicas(self):
        return self._site.get("statefulsets", "ram")["spec"]["replicas"]

    def _helm(self, command, allowed=()):
        code, said = self._admin.attempt(f"{command} --force-conflicts")
        assert code == 0 or any(text in said for text in allowed), said
        return code == 0

    def _upgrade(self, values):
        """The chart may refuse to shrink, while the pod before is still stopping."""
        return self._helm(upgrade(values), allowed=["shrinks by one pod at a time"])

    def _machine_of(self, number):
        return self._site.pod(f"ram-{number % 3}").machine

    def _lose(self, machine, state):
        self._machines_lost_at.append(time.monotonic())
        self._site.switch(machine, state)
        if state == "off" and not self._is_durable:
            self._recover_if_majority_is_lost()

    def _lost(self):
        return [machine for machine in self._site.machines.values() if machine.state != "on"]

    # ---- The actions. Each takes a random number. ----

    def restart(self, _):
        # kubectl refuses a second restart within a second.
        self._admin.attempt("kubectl rollout restart statefulset/ram")

    def change_option(self, number):
        self._upgrade(f"image=ram:local,options.master-name=m{number}")

    def mistype_image(self, _):
        self._upgrade("image=ram:mistyped")

    def undo(self, number):
        if number % 2:
            self._admin.attempt("kubectl rollout undo statefulset/ram")
        else:
            self._helm("helm rollback ram", allowed=["no 0 version"])

    def drain(self, number):
        machine = self._machine_of(number)
        self._drains.append(self._admin.start(f"exec kubectl drain {machine.name}"))

    def scale(self, number):
        now = self._replicas()
        least = max(3, now - 1) if self._is_durable else 3
        sizes = [size for size in range(least, 6) if size != now]
        size = sizes[number % len(sizes)]
        if number % 5:
            self._upgrade(f"replicas={size}")
        else:
            self._admin.type(f"kubectl scale statefulset/ram --replicas {size}")

    def lose_machine(self, number):
        if len(self._lost()) >= (2 if self._is_durable else 1):
            self.repair(number)
        self._lose(self._machine_of(number), "off" if number % 4 else "cut")

    def replace_machine(self, number):
        """As the manual says, with its volume if the others have all writes."""
        pod = self._site.pod(f"ram-{number % 3}")
        is_whole = self._is_durable and self._is_whole()
        self.repair(number)
        self._lose(pod.machine, "off")
        if self._site.pod(pod.name) is pod:
            self._admin.type(f"kubectl cordon {pod.machine.name}\n"
                             + is_whole * f"kubectl delete pvc data-{pod.name} --wait=false\n"
                             + f"kubectl delete pod {pod.name} --force --ignore-not-found")

    def repair(self, _):
        for machine in self._lost():
            self._site.switch(machine, "on")
        while self._drains:
            self._drains[-1].kill()
            self._drains.pop().wait()
        self._admin.type(f"kubectl uncordon --selector site={self._site.name}")

    # ---- What may be lost. ----

    def _is_whole(self):
        report = self._admin.report(self._site.pod("ram-0"))
        voters = [each for each in report.get("members", []) if each["role"] == "voter"]
        return (not self._lost() and len(voters) >= 3 and report["status"]["health"] == "ok"
                and all(each["state"] == "up" and each["disk"] for each in voters))

    def _recover_if_majority_is_lost(self):
        """Called after a power cut of one machine, while all others are connected."""
        cut_at = time.monotonic()
        reports = {pod.name: report for pod in self._site.running()
                   if (report := self._admin.report(pod)) and report["members"]}
        alive = {report["status"]["id"] for report in reports.values()}

        def lacks_majority(report):
            voters = {each["id"] for each in report["members"] if each["role"] == "voter"}
            return 2 * len(voters & alive) <= len(voters)
        if not reports or not all(map(lacks_majority, reports.values())):
            return
        survivor = min(reports)
        wait_until(lambda: self._admin.attempt(
            f"kubectl exec {survivor} -- ram recover --others-are-dead")[0] == 0, "ram recover", 60)
        self._losses.append(("a power cut took half of the voters, and `ram recover` followed",
                             cut_at - 1, time.monotonic()))

    def _stops_of_all_copies(self):
        """The times at which the last pod ended, after all pods with a copy were told to stop."""
        runs = [run for pod in self._site.pods.values() for run in pod.runs
                if run.ready_at < math.inf]
        return [last.ended_at for last in runs if last.ended_at < math.inf
                and not any(run.ready_at < last.ended_at < run.ended_at for run in runs)
                and not any(run.ready_at < last.doomed_at < run.doomed_at for run in runs)]

    def _explain_outage(self, seconds, at):
        serving = [run for pod in self._site.pods.values() for run in pod.runs
                   if run.ready_at < at < run.doomed_at and pod.machine.was_on(at)]
        if any(abs(lost_at - at) < 2 for lost_at in self._machines_lost_at):
            return f"an outage of {seconds:.0f} s: a machine was lost while another pod was down"
        assert not serving, f"an outage of {seconds:.0f} s began at {time_of_day(at)}"
        return f"an outage of {seconds:.0f} s: all pods that served were told to stop"

    def run(self):
        admin = self._admin
        admin.install(f"durable={str(self._is_durable).lower()}")
        actions = [self.restart, self.change_option, self.mistype_image, self.undo, self.undo,
                   self.drain, self.drain, self.scale, self.scale, self.scale, self.lose_machine,
                   self.lose_machine, self.replace_machine, self.repair, self.repair]
        plan = [(self._random.choice(actions), self._random.randrange(1000),
                 self._random.choice(GAPS)) for _ in range(ACTIONS)]
        began_at = time.monotonic()
        with admin.step(", ".join(action.__name__ for action, _, _ in plan), may_stop=True):
            for action, number, gap in plan:
                self._site.note(f"-- {action.__name__}")
                action(number)
                time.sleep(gap)
            self.repair(0)
            wait_until(lambda: self._upgrade(f"image=ram:local,replicas={self._replicas()}"),
                       "the chart accepts the present size")
            admin.settle(patience=240)
            if not self._is_durable:
                self._losses += [("all pods with a copy were stopped together", 0, at)
                                 for at in self._stops_of_all_copies()]
            for cause, start, end in self._losses:
                writes = [write for write in admin.writer.written if start <= write[0] <= end]
                admin.findings.append(f"{cause}; {admin.writer.count_missing(writes)} writes lost")
                admin.writer.allow_losses(start, end)
        admin.findings += [self._explain_outage(*pause) for pause in admin.writer.pauses(began_at)
                           if pause[0] >= OUTAGE_SECONDS]
        clusters = {admin.status(pod.name)["cluster"] for pod in self._site.running()}
        assert len(clusters) == 1, f"the pods are in {len(clusters)} clusters"


def play(admin, seed):
    Sequence(admin, seed).run()
