#!/usr/bin/env python3
"""Renders the chart without a cluster: the sizes that it derives, the values that it refuses, and what a change would restart.

    templates_test.py BIN_DIR [TEST...]
"""
import json
import pathlib
import re
import shutil
import subprocess
import tomllib

import yaml

from harness import TIMEOUT, TestCase, main, require
from standin.programs import provide_kubernetes

TREE = pathlib.Path(__file__).resolve().parents[2]
CHART = TREE / "deploy/helm/conclave"
# Generating certificates takes most of the time of a rendering.
OWN_SECRETS = {"tls": {"existingSecret": "tls"}, "auth": {"existingSecret": "root"}}
BACKUP = {"to": "s3://b/p", "endpoint": "https://s3.test", "region": "r", "credentialsSecret": "c", "keySecret": "k", "caSecret": "a"}


def helm(*words, values=None):
    return subprocess.run(["helm", *words], input=json.dumps(values), capture_output=True, text=True, timeout=TIMEOUT)


def template(values, chart=CHART):
    return helm("template", "conclave", chart, "--namespace", "ns", "--kube-version", "1.34.0", "--values", "-", values={**OWN_SECRETS, **values})


def render(chart=CHART, **values):
    """The resources, by "KIND/NAME"."""
    done = template(values, chart)
    assert done.returncode == 0, done.stderr
    return {f"{found['kind']}/{found['metadata']['name']}": found for found in yaml.load_all(done.stdout, yaml.CSafeLoader) if found}


def container(resources, name="conclave"):
    return resources[f"StatefulSet/{name}"]["spec"]["template"]["spec"]["containers"][0]


def variables(resources):
    return {entry["name"]: entry.get("value") for entry in container(resources)["env"]} | resources["ConfigMap/conclave"]["data"]


class Templates(TestCase):
    def test_helm_finds_no_fault(self):
        done = helm("lint", "--strict", "--kube-version", "1.34.0", CHART)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)

    def test_with_own_secrets_each_rendering_is_the_same_and_all_pods_select_their_nodes(self):
        values = {"fleetLock": {"enabled": True, "tlsSecret": "client", "passwordSecret": "own"}, "nodeSelector": {"kubernetes.io/arch": "arm64"}}
        resources = render(**values)
        self.assertEqual(render(**values), resources)
        pods = {name: found["spec"].get("template", found)["spec"] for name, found in resources.items()
                if found["kind"] in ("StatefulSet", "Deployment", "Job", "Pod")}
        self.assertIn("own", [volume["secret"]["secretName"] for volume in pods["Deployment/conclave-fleetlock"]["volumes"]])
        for name, pod in pods.items():
            self.assertEqual(pod["nodeSelector"], values["nodeSelector"], name)

    def test_quota_and_history_follow_from_the_smaller_of_volume_and_memory(self):
        for size, memory, quota, history in [("16Gi", "2Gi", 896, 1388), ("4Gi", "64Gi", 91, 91), ("4096Mi", "384Mi", 64, 91), ("0.5Ti", "1.5Gi", 640, 55000),
                                             ("20G", "2000M", 825, 1671), ("2e10", 2_000_000_000, 825, 1671), ("20000000k", "2000000000000m", 825, 1671),
                                             ("80Gi", "16Gi", 8064, 8305), ("1E", "1Pi", 1 << 20, 1 << 20)]:
            with self.subTest(size=size, memory=memory):
                found = variables(render(volume={"size": size}, memory=memory))
                self.assertEqual((found["CONCLAVED_QUOTA_BYTES"], found["CONCLAVED_HISTORY_BYTES"]), (f"{quota}MiB", f"{history}MiB"))

    def test_a_backup_can_be_turned_off(self):
        done = template({"settings": {"backup-to": "off"}})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r'backup-to = \\?"off')

    def test_values_that_cannot_work_are_refused_with_the_reason(self):
        for values, reason in [
                ({"members": 4}, "even number"), ({"members": 0}, "members"), ({"members": 1, "spares": 1}, "at least 3 members"),
                ({"volume": {"size": "4G"}}, "at least 4Gi"), ({"memory": "2000m"}, "at least 384Mi"), ({"memory": "2GB"}, "not a Kubernetes quantity"),
                ({"fullnameOverride": "x" * 45}, "45 characters"), ({"fullnameOverride": "1.a"}, "cannot name a Service"),
                ({"replicaCount": 3}, "replicaCount"), ({"backup": {"bucket": "b"}}, "bucket"), ({"replaceAfter": "soon"}, "replaceAfter"),
                ({"zones": ["a", "b", "c"], "leaderZone": "d"}, "not among the zones"),
                ({"tls": {"existingSecret": "s", "certManager": {"issuerRef": {"name": "i"}}}}, "choose one"),
                ({"tls": {"existingSecret": "s", "enabled": False}}, "would not be used"),
                ({"backup": {"keySecret": "k"}}, "set backup.to"), ({"backup": {"to": "/data/backup"}}, "shared volume"),
                ({"restoreFrom": "s3://b/p", "auth": {}}, "set auth.existingSecret"), ({"recovery": {"from": "conclave-3"}}, "not a pod of this release"),
                ({"backup": {"to": "s3://b/p"}, "settings": {"backup-to": "off"}}, "settings.backup-to"),
                ({"service": {"type": "LoadBalancer"}}, "ipBlock"), ({"cpuLimit": "0.1"}, "below the request"),
                ({"fleetLock": {"enabled": True}}, "fleetLock.tlsSecret"),
                ({"options": {"initial-cluster": "a=b:1"}}, "options.initial-cluster"), ({"settings": {"voters": 3}}, "settings.voters")]:
            with self.subTest(values=values):
                done = template(values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr)

    def test_scaling_settings_and_a_restore_restart_no_pod(self):
        before = render(spares=1, replicas=1)
        after = render(members=5, spares=2, replicas=3, leaderZone="a", replaceAfter="1m", settings={"history-retention": "2h"},
                       restoreFrom="s3://b/p")
        for name in ("conclave", "conclave-spare", "conclave-replica"):
            self.assertEqual(*({**found[f"StatefulSet/{name}"]["spec"], "replicas": 0} for found in (before, after)))

    def test_the_hook_declares_exactly_the_pods(self):
        found = render(spares=1, replicas=2, leaderZone="a", settings={"quota-bytes": 100_000_000})
        self.assertEqual(tomllib.loads(found["ConfigMap/conclave-declare"]["data"]["cluster.toml"]), {
            "members": ["conclave-0", "conclave-1", "conclave-2"], "spare-members": ["conclave-spare-0"], "spares": 1, "replace-after": "10m",
            "replica-members": ["conclave-replica-0", "conclave-replica-1"], "leader-zone": "a", "quota-bytes": 100_000_000})
        self.assertEqual([container(found, f"conclave-{role}")["args"] for role in ("spare", "replica")], [["--standby"], ["--replica"]])

    def test_every_variable_is_an_option_of_conclaved(self):
        found = variables(render(backup=BACKUP, restoreFrom="s3://b/p", recovery={"from": "conclave-0"}, recoverAfter="10m"))
        flags = {"--" + name.removeprefix("CONCLAVED_").lower().replace("_", "-") for name in found if name.startswith("CONCLAVED_")}
        known = re.findall(r"^  (--[a-z-]+)", subprocess.check_output([self.programs / "conclaved", "--help"], text=True), re.MULTILINE)
        self.assertIn("--recover-from", flags)
        self.assertEqual(flags - set(known), set())

    def test_recovery_without_an_operator_is_off_unless_it_is_set(self):
        self.assertNotIn("CONCLAVED_RECOVER_AFTER", variables(render()))
        self.assertIn({"name": "CONCLAVED_RECOVER_AFTER", "value": "10m"}, container(render(recoverAfter="10m"))["env"])
        self.assertIn("recoverAfter", template({"recoverAfter": "soon"}).stderr)

    def test_options_become_flags(self):
        found = render(options={"snapshot-entries": 1_000_000, "never-lead": True, "realtime": False, "log-format": "json"})
        self.assertEqual(container(found)["args"], ["--log-format=json", "--never-lead", "--snapshot-entries=1000000"])

    def test_the_defaults_have_mutual_tls_and_access_control_and_keep_their_secrets(self):
        found = render(tls={}, auth={})
        self.assertLessEqual({"CONCLAVED_CLIENT_CERT_AUTH", "CONCLAVED_PEER_CERT_FILE", "CONCLAVED_ROOT_PASSWORD_FILE"}, variables(found).keys())
        policies = {name: secret["metadata"]["annotations"]["helm.sh/resource-policy"] for name, secret in found.items() if secret["kind"] == "Secret"}
        self.assertEqual(policies, {f"Secret/conclave-{name}": "keep" for name in ("ca", "tls", "client-tls", "root")})

    def test_a_release_that_demands_nothing_of_clients_has_no_ca_for_them_and_passes_its_test(self):
        for tls, auth, is_open in (({"enabled": False}, False, True), ({"clientCertAuth": False}, False, True),
                                   ({"clientCertAuth": False}, True, False), ({}, False, False)):
            secret = {} if "enabled" in tls else OWN_SECRETS["tls"]
            found = render(tls={**secret, **tls}, auth=OWN_SECRETS["auth"] if auth else {"enabled": False})
            self.assertEqual("CONCLAVED_TRUSTED_CA_FILE" not in variables(found), is_open)
            self.assertEqual("--accept=open-access" in found["Pod/conclave-test"]["spec"]["containers"][0]["args"], is_open)

    def test_nothing_is_random_with_secrets_from_elsewhere(self):
        issued = {"tls": {"certManager": {"issuerRef": {"name": "ca"}}}}
        self.assertEqual(render(), render())
        found = render(**issued)
        self.assertEqual(found, render(**issued))
        volumes = found["StatefulSet/conclave"]["spec"]["template"]["spec"]["volumes"]
        self.assertIn(found["Certificate/conclave"]["spec"]["secretName"], [volume["secret"]["secretName"] for volume in volumes])

    def test_two_clusters_of_one_release_select_only_their_own_pods(self):
        shutil.copytree(CHART, self.folder / "charts/conclave")
        dependencies = [{"name": "conclave", "version": "*", "alias": alias} for alias in "ab"]
        (self.folder / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": dependencies}))
        self.assertIn("its own fullnameOverride", template({"a": OWN_SECRETS, "b": OWN_SECRETS}, self.folder).stderr)
        values = {**OWN_SECRETS, "spares": 1, "replicas": 1, "monitoring": {"prometheus": {"enabled": True}}, "fleetLock": {"enabled": True, "tlsSecret": "s"}}
        found = render(self.folder, **{name: {**values, "fullnameOverride": name} for name in "ab"})
        selectors = {name: one["spec"][key] for name, one in found.items() for key in ("selector", "podSelector") if key in one.get("spec", {})}
        self.assertEqual(len(selectors), 24)
        for name, selector in selectors.items():
            self.assertEqual(selector.get("matchLabels", selector)["conclave/cluster"], name.partition("/")[2][0])

    def test_members_and_spares_share_one_budget(self):
        found = render(members=5, spares=2, replicas=3)
        budgets = [one["spec"] for one in found.values() if one["kind"] == "PodDisruptionBudget"]
        self.assertEqual([(one["minAvailable"], one["selector"]["matchExpressions"][0]["values"]) for one in budgets], [(6, ["member", "spare"]), (2, ["replica"])])

    def test_long_names_give_a_token_that_conclaved_takes_and_short_ones_keep_theirs(self):
        self.assertEqual(variables(render())["CONCLAVED_CLUSTER_TOKEN"], "conclave.ns")
        tokens = set()
        for last in "12":
            done = helm("template", "r" * 35, CHART, "-n", "n" * 62 + last, "--kube-version", "1.34.0", "--values", "-", values=OWN_SECRETS)
            tokens |= set(re.findall(r'CLUSTER_TOKEN, value: "(.*)"', done.stdout))
        self.assertEqual(len(tokens), 2)
        subprocess.run([self.programs / "conclaved", "--formats", "--cluster-token", min(tokens)], check=True, stdout=subprocess.DEVNULL)

    def test_a_resource_quota_a_mesh_and_cert_manager_get_what_they_need(self):
        found = render(cpuLimit=2, hook={"podLabels": {"sidecar": "no"}}, fleetLock={"enabled": True}, tls={"certManager": {"issuerRef": {"name": "ca"}}})
        pods = {name: one["spec"].get("template", one) for name, one in found.items() if one["kind"] in ("Pod", "Job", "Deployment", "StatefulSet")}
        self.assertEqual({one["resources"]["limits"]["cpu"] for pod in pods.values() for key in ("containers", "initContainers") for one in pod["spec"].get(key, [])}, {2})
        self.assertEqual({name for name, pod in pods.items() if "sidecar" in pod["metadata"]["labels"]}, {"Job/conclave-declare", "Job/conclave-verify", "Pod/conclave-test"})
        self.assertEqual([port["appProtocol"] for port in found["Service/conclave"]["spec"]["ports"]], ["tcp", "https"])
        self.assertEqual(found["Certificate/conclave-client"]["spec"]["secretName"], "conclave-client-tls")

    def test_alerts_fire_for_pods_that_are_gone_by_the_voters_of_now(self):
        require("promtool")
        (self.folder / "rules.yml").write_text(yaml.safe_dump(render(members=5, spares=1, monitoring={"prometheus": {"enabled": True}})["PrometheusRule/conclave"]["spec"]))
        missing, at_risk, tests = "ConclaveMemberMissing", "ConclaveMajorityAtRisk", []
        for voting, learning, alerts in [(5, 1, []), (5, 0, [missing]), (4, 0, [missing]), (3, 1, [missing, at_risk]), (0, 0, [at_risk])]:
            series = [{"series": f'{metric}job="ns/conclave",instance="{number}"}}', "values": f"{value}x20"}
                      for number, role in enumerate(["follower"] * voting + ["learner"] * learning)
                      for metric, value in (("up{", 1), (f'conclave_raft_role{{role="{role}",', 1), ('conclave_zone_members{role="voter",', 5))]
            tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [{
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "10m",
                "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts]}]})
        (self.folder / "test.yml").write_text(json.dumps({"rule_files": ["rules.yml"], "tests": tests}))
        subprocess.run(["promtool", "test", "rules", "test.yml"], cwd=self.folder, check=True)

    def test_empty_lists_in_the_network_policy_admit_nobody_else(self):
        rules = render(networkPolicy={"clients": [], "metrics": []})["NetworkPolicy/conclave"]["spec"]["ingress"]
        admitted = {port["port"]: [peer["podSelector"]["matchLabels"]["app.kubernetes.io/name"] for peer in rule["from"]] for rule in rules for port in rule["ports"]}
        self.assertEqual(admitted, {7401: ["conclave"], 7400: ["conclave", "conclavectl"], 2379: ["conclave", "conclavectl"]})

    def test_a_packaged_chart_has_the_dashboard_and_alerts_that_see_only_its_own_cluster(self):
        require("promtool")
        self.assertEqual(helm("package", CHART, "--destination", self.folder).returncode, 0)
        found = render(next(self.folder.glob("*.tgz")), monitoring={"prometheus": {"enabled": True}, "dashboard": {"enabled": True}})
        self.assertEqual(found["ConfigMap/conclave-dashboard"]["data"]["conclave.json"], (TREE / "deploy/grafana/conclave.json").read_text())
        rules = found["PrometheusRule/conclave"]["spec"]
        expressions = [rule["expr"] for group in rules["groups"] for rule in group["rules"]]
        self.assertEqual(len(expressions), (TREE / "deploy/prometheus/conclave.rules.yml").read_text().count(" expr:"))
        for expression in expressions:
            self.assertIn('{job="ns/conclave"', expression)
            self.assertNotRegex(expression, r'\b(up|(conclave|process|etcd)_\w+)\b(?!\{job="ns/conclave")')
        (self.folder / "rules.yml").write_text(yaml.safe_dump(rules))
        subprocess.run(["promtool", "check", "rules", self.folder / "rules.yml"], check=True, stdout=subprocess.DEVNULL)


if __name__ == "__main__":
    provide_kubernetes()
    main()
