#!/usr/bin/env python3
"""A seeded walk through the chart: random values, then random upgrades, drains, rollbacks and lost pods under a steady writer.

    walk_test.py BIN_DIR [SEED...]      default: 1 2 3
"""
import collections
import contextlib
import json
import random
import re
import subprocess
import sys

from chart_test import ELECTION_TIMEOUT_SECONDS, QUICK, ChartTest, main
from harness import Failure
from release import CHART, NAME, Release, umbrella_chart
from standin.commands import run
from standin.nodes import ZONES

STEPS = 4
# An election takes up to two timeouts, and the client needs less than one more to leave a member that is silent.
PAUSE_SECONDS_MAX = 3 * ELECTION_TIMEOUT_SECONDS
NEIGHBOUR = {f".two.{key}": value for key, value in {**QUICK, "fullnameOverride": "two", "members": 1, "tls.enabled": False, "auth.enabled": False}.items()}
SETS = (("", "members", "zones", "members"), ("-spare", "spares", "spareZones", "spare-members"), ("-replica", "replicas", "replicaZones", "replica-members"))


class Walk(ChartTest):
    values = None

    def __init__(self, seed):
        super().__init__()
        self.seed, self.draw = seed, random.Random(seed)

    def id(self):
        return f"seed {self.seed}"

    __str__ = id

    def draw_values(self):
        draw = self.draw
        return {"members": draw.choice([1, 3, 3, 3, 5]), "spares": draw.choice([0, 1]), "replicas": draw.choice([0, 0, 1]),
                "zones": list(ZONES[:draw.randint(1, 4)]), "spareZones": draw.choice([[], ["zone-c"], ["zone-d"]]),
                "tls.enabled": draw.random() < 0.5, "auth.enabled": draw.random() < 0.5, "image.tag": f"build{draw.randrange(1000)}",
                "settings.history-retention": f"{draw.randint(2, 23)}h"}

    def runTest(self):
        name, is_subchart = self.draw.choice([NAME, "feature-flags-of-the-checkout-in-production1"]), self.draw.random() < 0.3
        chart, alias = (umbrella_chart(self.cluster.directory), "one") if is_subchart else (CHART, "")
        self.release = Release(self.cluster, self.programs, name, chart, alias)
        self.release.uninstall()
        self.wanted = {**QUICK, **self.draw_values(), "fullnameOverride": name, "hook.timeoutSeconds": 90}
        self.wanted["spares"] *= self.wanted["members"] > 1
        self.report(f"install{' as a subchart' * is_subchart}: { {key: value for key, value in self.wanted.items() if QUICK.get(key) != value} }")
        self.release.install({**self.wanted, **(NEIGHBOUR if is_subchart else {})})
        self.revisions = {1: self.wanted}
        self.check_values_hold()
        if self.wanted["auth.enabled"]:
            self.release.add_users()
        for _ in range(STEPS):
            steps = [self.upgrade, self.upgrade, self.drain, self.lose_pod, self.restart_and_drain] + [self.roll_back] * 3 * (len(self.revisions) > 1)
            pods = self.release.pods()
            with self.history() as history:
                self.draw.choice(steps)()
            self.assertEqual(history.lost_writes(), [])
            # Nothing can serve while the only member restarts.
            if self.wanted["members"] > 1 or pods[f"{name}-0"]["metadata"]["uid"] in self.uids():
                self.assertEqual([call for call in history.failed_calls if call.startswith("a write")], [])
                self.assertLess(history.longest_pause(), PAUSE_SECONDS_MAX)

    def pod_names(self, suffix, count):
        return [f"{self.release.name}{suffix}-{number}" for number in range(self.wanted[count])]

    def all_pods(self):
        return {pod for suffix, count, *_ in SETS for pod in self.pod_names(suffix, count)}

    def check_values_hold(self):
        """Without waiting: Helm's success must mean this."""
        self.assertEqual(self.release.ready_pods(), self.all_pods())
        self.assertEqual((set(self.release.members()), len(self.release.voters())), (self.all_pods(), self.wanted["members"]))
        pods, settings = self.release.pods(), json.loads(self.release.ctl("cluster", "show", "-w", "json"))["settings"]
        self.assertEqual({pods[pod]["spec"]["containers"][0]["image"].partition(":")[2] for pod in self.all_pods()}, {self.wanted["image.tag"]})
        self.assertEqual(settings["history-retention"], self.wanted["settings.history-retention"])
        for suffix, count, zones, declared in SETS:
            self.assertEqual(settings[declared] or [], self.pod_names(suffix, count))
            by_zone = collections.Counter(map(self.release.zone_of, self.pod_names(suffix, count)))
            counts = [by_zone[zone] for zone in self.wanted.get(zones) or self.wanted["zones"]]
            self.assertTrue(sum(counts) == self.wanted[count] and max(counts) - min(counts) <= 1, by_zone)
        self.assertEqual(self.release.attempt("get", "key", user=None, password_file=None).returncode != 0, self.wanted["auth.enabled"])
        if self.wanted["tls.enabled"]:
            self.assertTrue(self.release.certificate(f"{self.release.name}-0", 7400))

    def await_recovery(self, gone):
        self.cluster.wait("all pods are back", lambda: not self.uids() & gone and self.release.ready_pods() == self.all_pods(), 240)
        self.check_values_hold()

    def apply(self, wanted, command):
        before = self.release.fingerprint()
        try:
            command()
        except Failure as failure:
            reason = re.search(r"nothing was changed: .*|execution error .*", str(failure))
            self.assertTrue(reason, failure)
            self.report(f"refused: {reason[0][:200]}")
            self.assertEqual(self.release.fingerprint(), before)
        else:
            self.wanted = self.revisions[json.loads(run("helm", "history", NAME, "-o", "json"))[-1]["revision"]] = wanted
        self.check_values_hold()
        self.cluster.wait("removed pods are gone", lambda: self.release.pods().keys() == self.all_pods())

    def upgrade(self):
        chances = {"tls.enabled": 0.1, "auth.enabled": 0.1, "zones": 0.2, "spareZones": 0.2}
        change = {key: value for key, value in self.draw_values().items() if self.draw.random() < chances.get(key, 0.5) and value != self.wanted[key]}
        self.report(f"upgrade: {change}")
        self.apply({**self.wanted, **change}, lambda: self.release.upgrade({**self.wanted, **change}))

    def roll_back(self):
        revision = self.draw.choice(list(self.revisions)[:-1])
        self.report(f"rollback to revision {revision}")
        self.apply(self.revisions[revision], lambda: self.release.helm("rollback", NAME, revision))

    def drain(self, gone=frozenset()):
        """Two nodes at once, as a provider's upgrade of nodes does."""
        pods = [self.release.pods()[pod] for pod in self.draw.sample(sorted(self.all_pods()), min(2, len(self.all_pods())))]
        self.report(f"drain of the nodes of {[pod['metadata']['name'] for pod in pods]}")
        nodes = {pod["spec"]["nodeName"] for pod in pods}
        with contextlib.ExitStack() as stack:
            stack.callback(self.cluster.kubectl, "uncordon", *nodes)
            if gone:
                self.cluster.kubectl("rollout", "restart", "statefulset", "--selector", f"conclave/cluster={self.release.name}")
            drains = [stack.enter_context(subprocess.Popen(["kubectl", "drain", node, "--timeout=240s"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
                      for node in nodes]
            for drain in drains:
                output = drain.communicate()[0]
                self.assertEqual(drain.returncode, 0, output)
        self.await_recovery(gone | {pod["metadata"]["uid"] for pod in pods})

    def restart_and_drain(self):
        self.report("rollout restart, and at the same time:")
        self.drain(self.uids())

    def lose_pod(self):
        pod, with_volume = self.draw.choice(sorted(self.all_pods())), self.draw.random() < 0.5 and self.wanted["members"] > 1
        self.report(f"loss of {pod}{' and its volume' * with_volume}")
        gone = {self.release.pods()[pod]["metadata"]["uid"]}
        if with_volume:
            self.release.destroy(pod)
        else:
            self.cluster.kubectl("delete", "pod", pod, "--grace-period=0", "--force")
        self.await_recovery(gone)


if __name__ == "__main__":
    sys.exit(main(lambda seeds: [Walk(int(seed)) for seed in seeds or (1, 2, 3)]))
