#!/usr/bin/env python3
"""The step 30-kubernetes under locksmithd, with a real API server and kubectl. The test plays the kubelet and the controllers.

    PYTHONPATH=tests/support:tests python3 tests/examples/locksmith/recipes/kubernetes_step.py build/bin [TEST...]
"""
import json

from harness import Cluster, free_ports, wait_for
from kubernetes.standin.control_plane import ControlPlane
from kubernetes.standin.programs import provide_kubernetes
from recipe import RecipeTest, main_isolated

PODS = "/api/v1/namespaces/default/pods"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
# The least that the step needs.
RULES = [{"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "patch"]},
         {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list"]},
         {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
         {"apiGroups": ["apps"], "resources": ["daemonsets"], "verbs": ["get"]}]


class KubernetesStep(RecipeTest):
    step = "30-kubernetes"

    @classmethod
    def setUpClass(cls):
        store = cls.enterClassContext(Cluster(cls.programs, 1))
        cls.plane = ControlPlane("127.0.0.1", *free_ports(1))
        cls.addClassCleanup(cls.plane.close)
        with (cls.plane.directory / "tokens").open("a") as tokens:
            tokens.write("step-token,locksmith,2\n")
        cls.plane.start_api_server(store.http_endpoints(), "--authorization-mode", "RBAC", "--disable-admission-plugins", "ServiceAccount")
        cls.api = cls.plane.api
        cls.api.create("/apis/rbac.authorization.k8s.io/v1/clusterroles", {"metadata": {"name": "locksmith"}, "rules": RULES})
        cls.plane.kubectl("create", "clusterrolebinding", "locksmith", "--clusterrole", "locksmith", "--user", "locksmith")
        cls.config = cls.config_with("step-token")

    @classmethod
    def config_with(cls, token):
        config = json.loads(cls.plane.config.read_text())
        config["users"][0]["user"]["token"] = token
        (cls.plane.directory / token).write_text(json.dumps(config))
        return cls.plane.directory / token

    def node(self, name, *flags, tracked=True, **variables):
        """The API server keeps no managedFields for an object that was created without any field."""
        self.api.create("/api/v1/nodes", {"metadata": {"name": name.lower(), "labels": {"kubernetes.io/os": "linux"} if tracked else {}}})
        machine = self.machine(name, *flags, KUBECONFIG=self.config, **variables)
        self.report(machine, "True")
        return machine

    def report(self, machine, ready):
        self.api.request("PATCH", f"/api/v1/nodes/{machine.name.lower()}/status",
                         {"status": {"nodeInfo": {"bootID": str(machine.boots)}, "conditions": [{"type": "Ready", "status": ready}]}})

    def is_cordoned(self, machine):
        return self.api.get(f"/api/v1/nodes/{machine.name.lower()}")["spec"].get("unschedulable", False)

    def add_pod(self, name, machine, owner="ReplicaSet", **spec):
        owners = [{"apiVersion": "apps/v1", "kind": owner, "name": name, "uid": name, "controller": True}] if owner else []
        self.api.create(PODS, {"metadata": {"name": name, "labels": {"app": name}, "ownerReferences": owners},
                               "spec": {"nodeName": machine.name.lower(), "containers": [{"name": "c", "image": "none"}], **spec}})
        self.api.request("PATCH", f"{PODS}/{name}/status", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})

    def is_evicted(self, pod):
        return "deletionTimestamp" in self.api.get(f"{PODS}/{pod}")["metadata"]

    def add_budget(self, pod):
        self.api.create(BUDGETS, {"metadata": {"name": pod}, "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": pod}}}})
        self.allow_disruptions(pod, 0)

    def allow_disruptions(self, pod, count):
        self.api.request("PATCH", f"{BUDGETS}/{pod}/status", {"status": {
            "observedGeneration": 1, "disruptionsAllowed": count, "currentHealthy": 1 + count, "desiredHealthy": 1, "expectedPods": 2}})

    def test_a_reboot_waits_for_the_budget_and_the_pods_and_then_for_the_node_to_be_ready_in_the_new_boot(self):
        machine = self.node("Web-1", KUBERNETES_NODE="web-1", KUBERNETES_DRAIN_FLAGS="--delete-emptydir-data --grace-period=20")
        self.api.create("/apis/apps/v1/namespaces/default/daemonsets", {"metadata": {"name": "logs"}, "spec": {
            "selector": {"matchLabels": {"app": "logs"}},
            "template": {"metadata": {"labels": {"app": "logs"}}, "spec": {"containers": [{"name": "c", "image": "none"}]}}}})
        self.add_pod("logs", machine, "DaemonSet")
        self.add_pod("shop", machine, volumes=[{"name": "cache", "emptyDir": {}}])
        self.add_budget("shop")
        machine.touch("need")
        machine.start_daemon().daemon.await_output("would violate the pod's disruption budget")
        self.assertEqual((self.is_cordoned(machine), self.is_evicted("shop")), (True, False))
        self.allow_disruptions("shop", 1)
        wait_for("the eviction", lambda: self.is_evicted("shop"))
        self.assertEqual((machine.state()["stage"], machine.has("reboot")), ("draining", False))
        self.api.request("DELETE", f"{PODS}/shop?gracePeriodSeconds=0")
        machine.reboot()
        self.await_detail(machine, "has not reported in this boot", blocked_by="health")  # it is still Ready from the last one
        self.assertEqual((self.is_cordoned(machine), self.is_evicted("logs")), (False, False))
        self.report(machine, "False")
        self.await_detail(machine, "node web-1 is not Ready", blocked_by="health")
        self.assertEqual(self.holders(), ["Web-1"])
        self.report(machine, "True")
        self.await_event(machine, "return")
        self.assertEqual(self.holders(), [])

    def test_a_budget_that_never_allows_the_eviction_calls_the_reboot_off(self):
        machine = self.node("db", "--hook-timeout=30s", "--failure-pause=1h", tracked=False)
        self.add_pod("db", machine)
        self.add_budget("db")
        machine.touch("need")
        self.await_detail(machine.start_daemon(), "disruption budget")
        wait_for("the slot is released", lambda: not self.holders())
        self.assertEqual((self.is_cordoned(machine), self.is_evicted("db"), machine.has("reboot")), (False, False, False))

    def test_an_operators_cordon_outlasts_a_reboot(self):
        machine = self.node("repair")
        self.plane.kubectl("cordon", "repair")
        machine.touch("need")
        machine.start_daemon().reboot()
        self.report(machine, "True")
        self.await_event(machine, "return")
        self.assertTrue(self.is_cordoned(machine))

    def test_undrain_removes_only_its_own_cordon(self):
        machine = self.node("Twice")
        self.run_step(machine, "undrain", KUBECONFIG=machine.folder / "none")
        for action in ("drain", "drain"):
            self.run_step(machine, action)
            self.assertTrue(self.is_cordoned(machine))
        self.run_step(machine, "undrain", 1, KUBECONFIG=self.config_with("expired"))
        for action in ("undrain", "undrain", "later-action"):
            self.run_step(machine, action)
            self.assertFalse(self.is_cordoned(machine))
        self.run_step(machine, "drain")
        self.plane.kubectl("uncordon", "twice")
        self.plane.kubectl("cordon", "twice")
        self.run_step(machine, "undrain")
        self.assertTrue(self.is_cordoned(machine))
        self.assertNotIn("annotations", self.api.get("/api/v1/nodes/twice")["metadata"])

    def test_the_gate_names_what_is_wrong(self):
        machine = self.node("gate", KUBERNETES_NODE="gaet")
        machine.touch("need")
        self.await_detail(machine.start_daemon(), 'nodes "gaet" not found', stage="waiting", blocked_by="gate")
        self.cluster.kill(machine.daemon)
        del machine.environment["KUBERNETES_NODE"]
        self.run_step(machine, "gate")
        self.assertIn("is missing or names no cluster", self.run_step(machine, "gate", 1, KUBECONFIG=machine.folder / "none"))
        self.assertIn("logged in", self.run_step(machine, "gate", 1, KUBECONFIG=self.config_with("expired")))
        self.assertIn("names another machine", self.run_step(machine, "gate", 1, LOCKSMITH_BOOT="other"))
        self.assertIn("--froce", self.run_step(machine, "gate", 1, KUBERNETES_DRAIN_FLAGS="--froce"))
        self.add_pod("bare", machine, owner=None)
        self.assertRegex(self.run_step(machine, "gate", 1), "--force.*default/bare")
        self.run_step(machine, "gate", KUBERNETES_DRAIN_FLAGS="--force")
        self.assertEqual((self.is_cordoned(machine), self.is_evicted("bare")), (False, False))


if __name__ == "__main__":
    provide_kubernetes()
    main_isolated()
