"""Memory-only, durable and sharded clusters of 0.4.0 or later are upgraded under load, by the steps
of docs/operating/maintain.md. They can go back until the level rises, and then refuse the old
version. A test case adds RELEASE and OLD_LEVEL."""

import signal
import subprocess

import nodes
import shard_load
import shards
from rolling import LEVEL, TOO_OLD, UpgradeChecks
from shards import address_of
from upgrading import UpgradeOfEveryType

FAR_AWAY_MS = 4_000_000_000_000


def ram(*words, program=nodes.BINARY):
    """The exit code, and all output."""
    done = subprocess.run([program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env=nodes.ENVIRONMENT,
                          timeout=2 * nodes.PATIENCE, check=False)
    return done.returncode, done.stdout


class ManualSteps(UpgradeChecks):
    def holding(self, node):
        return node.told("--hold-level", str(self.OLD_LEVEL))

    def must(self, *words, program=nodes.BINARY):
        code, output = ram(*words, program=program)
        self.assertEqual(code, 0, output)

    def stop(self, node):
        self.assertEqual(node.kill(signal.SIGTERM), 0, node.log()[-2000:])

    def start(self, node, program=nodes.BINARY):
        node.become(program)
        node.start()
        self.must("status", address_of(node), "--wait", "--allow-full", program=program)
        self.assertEqual(node.status()["version"] == self.RELEASE, program == self.old)

    def restart(self, node, _cluster, program=nodes.BINARY):
        """The next node may stop as soon as `ram status --wait` has succeeded."""
        self.stop(node)
        self.start(node, program)

    def finalize(self, node):
        self.must("raise", address_of(node))

    def check_level_is_held(self, node, holder):
        code, output = ram("raise", address_of(node))
        self.assertEqual(code, 1, output)
        self.assertIn(f"{holder.name} holds level {self.OLD_LEVEL}", output)
        self.assertIn("with the new version and without --hold-level", output)
        self.assertEqual(node.status()["level"], self.OLD_LEVEL)

    def check_old_version_is_refused(self, node):
        self.stop(node)
        node.become(self.old)
        self.wait_for_refusal(node.start())
        self.start(node)

    def wait_for_refusal(self, node):
        reason = f"the cluster {TOO_OLD}; {node.name} runs {self.RELEASE}"
        nodes.wait_until(lambda: reason in node.status().get("waiting_for", ""),
                         "the old version says why it cannot join")
        self.stop(node)


class MemoryOnly(ManualSteps, UpgradeOfEveryType):
    def write_more(self, node, suffix):
        """Uses what level 3 has added."""
        node.ask("HPEXPIREAT", f"hash:{suffix}", FAR_AWAY_MS, "FIELDS", 1, "element 1")
        self.assertEqual(node.ask("XDELEX", f"stream:{suffix}", "DELREF", "IDS", 1, "1-1"), [1])
        node.ask("XADD", "events", "*", "written", suffix)
        for each in self.all_nodes.all:
            self.assertEqual(each.ask("HPEXPIRETIME", f"hash:{suffix}", "FIELDS", 1, "element 1"),
                             [FAR_AWAY_MS])

    def upgrade_and_go_back(self, cluster, load):
        for node in cluster:
            self.replace(self.holding(node), cluster, load)
            self.check_contended_scripts(cluster)
        self.check_level_is_held(cluster[0], holder=cluster[1])
        self.go_back(cluster, load)

    def go_back(self, cluster, load):
        for node in cluster:
            self.replace(node.told(), cluster, load, self.old)

    def check_before_raise(self, node):
        self.assertIn("the upgrade is not finalized", ram("status", address_of(node))[1])

    def check_after_raise(self, cluster):
        self.assertNotIn("not finalized", ram("status", address_of(cluster[0]))[1])

    def check_after_snapshot(self, node):
        self.check_old_version_is_refused(node)
        super().check_after_snapshot(node)


class Durable(MemoryOnly):
    """Its nodes also have a cluster secret, so the two versions must authenticate each other."""

    def flags_of(self, name):
        secret = self.all_nodes.directory / "secret"
        secret.write_text("3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b")
        secret.chmod(0o600)
        return ("--data-dir", self.all_nodes.directory / name, "--cluster-secret-file", secret)

    def fill(self, node):
        """Leaves one node with a snapshot of the old version, and the others with only a log."""
        super().fill(node)
        self.assertEqual(node.ask("SAVE"), b"OK")

    def start(self, node, program=nodes.BINARY):
        """A node that could not read its files would copy the data from the others."""
        super().start(node, program)
        self.assertEqual((node.status()["disk_start"], node.status()["durable"]), ("resumed", 1))

    def go_back(self, cluster, load):
        """The old version must read both the snapshots and the logs of the new one."""
        for node in cluster[1:]:
            self.assertEqual(node.ask("SAVE"), b"OK")
        super().go_back(cluster, load)

    def wait_for_refusal(self, node):
        self.assertNotEqual(node.process.wait(nodes.PATIENCE), 0)
        self.assertIn("was written by a newer version", node.log())

    def check_clients(self, cluster, load, waiting):
        """Every acknowledged write also survives a crash of all nodes."""
        for node in cluster:
            node.kill()
        for node in cluster:
            node.start()
        super().check_clients(cluster, load, waiting)


class DeadOldNode(ManualSteps):
    def test_it_blocks_the_upgrade_until_it_is_evicted_as_advised(self):
        dead, *upgraded = cluster = self.start_released()
        for node in upgraded:
            self.restart(node, cluster)
        dead.kill()
        code, output = ram("raise", address_of(upgraded[0]))
        self.assertEqual(code, 1, output)
        self.assertIn(dead.name, output)
        self.assertIn("remove a member that is gone for good", output)
        self.must("evict", dead.name, address_of(upgraded[0]))
        self.finalize(upgraded[0])
        nodes.wait_until(lambda: all(node.status()["level"] == LEVEL for node in upgraded),
                         f"the cluster is at level {LEVEL}")


class Deployment(shards.Deployment):
    program = nodes.BINARY  # of the nodes that are added

    def add(self, *arguments):
        node = super().add(*arguments)
        node.become(self.program)
        return node


class ShardSteps(ManualSteps):
    def start_released_shards(self):
        """The deployment, and the nodes of its two shards."""
        deployment = self.enterContext(Deployment())
        deployment.program = self.old
        a, b = deployment.add_shard("a"), deployment.add_shard("b", parent="a")
        self.must("shard", "init", "a", "b", address_of(a[0]), program=self.old)
        deployment.wait_ok()
        self.assertEqual({node.status()["version"] for node in a + b}, {self.RELEASE})
        return deployment, a, b


class Sharded(ShardSteps):
    def test_shard_by_shard_under_load(self):
        deployment, a, b = self.start_released_shards()
        load = shard_load.Load(self, deployment)

        def restart(members, program=nodes.BINARY):
            for node in members:
                load.wait_for_more(100)
                self.restart(node, members, program)

        def finalize(members):
            self.finalize(members[0])
            nodes.wait_until(lambda: all(node.status()["level"] == LEVEL for node in members),
                             f"the shard is at level {LEVEL}")

        # One node holds the level of its shard, and the other shard's level rises meanwhile.
        self.holding(b[0])
        restart(b + a)
        self.check_level_is_held(b[1], holder=b[0])
        finalize(a)
        self.check_level_is_held(b[1], holder=b[0])
        self.check_old_version_is_refused(a[0])
        restart([node.told() for node in b], self.old)
        restart(b)
        finalize(b)

        deployment.program = nodes.BINARY
        c = deployment.add_shard("c", parent="b")
        deployment.split("c")
        load.finish()
        self.assertEqual({node.status()["level"] for node in c}, {LEVEL})
