#!/usr/bin/env python3
"""The chart in a stand-in cluster (standin/__init__.py), while clients check their history (history.py).

    chart_test.py BIN_DIR [NUMBER or WORD...]      the tests with one of these numbers, or words in their or their classes' names; default: all
"""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest

from harness import Certificates, Failure
from history import History
from release import BY_CERTIFICATE, CHART, CLIENT_PORT, NAME, PEER_PORT, PODS, Release, released_chart
from standin import bucket, isolation, programs
from standin.cluster import StandIn

ELECTION_TIMEOUT_SECONDS = 1  # conclaved's default
NAME_DELAY_SECONDS = 20
SMALL = {"volume.size": "4Gi", "memory": "384Mi", "cpu": "10m", "options.preallocate-bytes": "1MiB", "zones": ["zone-a", "zone-b", "zone-c"]}
QUICK = {**SMALL, "minReadySeconds": 0, "preStopSeconds": 1}
SPARE = {"spares": 1, "spareZones": ["zone-d"], "replaceAfter": "15s"}  # longer than the 10 s after which the alarm is raised


def voters(count):
    return {f"{NAME}-{number}" for number in range(count)}


class ChartTest(unittest.TestCase):
    """The tests of a class share one release, which each but the last leaves with three members."""

    cluster: StandIn
    programs: pathlib.Path
    values = QUICK
    name_delay = 0

    @classmethod
    def setUpClass(cls):
        cls.release = Release(cls.cluster, cls.programs)
        cls.release.uninstall()
        cls.cluster.delay_names(cls.name_delay)
        cls.prepare()
        if cls.values is None:
            return
        try:
            began = time.monotonic()
            cls.release.install(cls.values)
            cls.install_seconds, cls.ready_at_install = time.monotonic() - began, cls.release.ready_pods()
            assert cls.install_seconds > cls.name_delay, "the members found each other before their names were due"
            cls.release.add_users()
        except Exception:
            print(cls.cluster.describe(), flush=True)
            raise

    @classmethod
    def prepare(cls):
        """Makes what `values` refer to."""

    def run(self, result=None):
        began, earlier = time.monotonic(), len(result.failures) + len(result.errors)
        self.has_failed = lambda: len(result.failures) + len(result.errors) > earlier
        print(f"{self.id().rpartition('.')[2]}", flush=True)
        super().run(result)
        for _, trace in [pair for pair in result.failures + result.errors if pair[0] is self]:
            self.report(trace)
        self.report(f"{'FAILED' if self.has_failed() else 'passed'} in {time.monotonic() - began:.0f} s")

    def tearDown(self):
        if self.has_failed():
            print(self.cluster.describe(), flush=True)

    def report(self, text):
        print(f"    {text}", flush=True)

    @contextlib.contextmanager
    def history(self, restores=False):
        """The clients are served before and after the block."""
        history = History(self.release.login, restores)
        history.start()
        try:
            self.await_service(history)
            yield history
            self.await_service(history)
        finally:
            history.stop()
            for call in history.failed_calls[:5]:
                self.report(f"failed: {call}")
        self.report(history.summary())

    @contextlib.contextmanager
    def no_call_fails(self):
        with self.history() as history:
            yield
        self.assertEqual(history.lost_writes(), [])
        self.assertEqual(history.failed_calls, [])

    def await_service(self, history):
        now = time.monotonic()
        self.cluster.wait("the clients are served", lambda: history.served_since(now))

    def await_whole(self, count=3, learners=(), timeout=60):
        """The declared members, and no others, have ready pods, are in the cluster in their roles, and serve reads."""
        everybody = voters(count) | set(learners)

        def is_whole():
            if not self.release.pods().keys() == self.release.ready_pods() == everybody:
                return False
            roles = {name: member["isLearner"] for name, member in self.release.members().items()}
            return roles == {name: name in learners for name in everybody} and self.release.attempt("health", timeout="2s").returncode == 0

        self.cluster.wait(f"the cluster consists of {sorted(everybody)}", is_whole, timeout, details=lambda: self.release.attempt("status", "--cluster"))

    def await_certificate(self):
        """Returns the certificate of the members' Secret, once all of them present it to clients and to each other."""
        wanted = ssl.PEM_cert_to_DER_cert(self.release.secret("tls")["tls.crt"].decode())
        self.cluster.wait("all members present the certificate",
                          lambda: all(self.release.certificate(pod, port) == wanted for pod in voters(3) for port in (CLIENT_PORT, PEER_PORT)))
        return wanted

    def assert_access_is_controlled(self):
        for settings, error in ((BY_CERTIFICATE, "permission denied"), ({"user": self.release.login.user}, "unauthenticated")):  # with root's password
            refused = self.release.attempt("get", "key", **settings)
            self.assertEqual((refused.returncode, refused.stdout), (1, ""))
            self.assertIn(error, refused.stderr)

    def uids(self, kind="pods"):
        return {item["metadata"]["uid"] for item in (self.release.pods() if kind == "pods" else self.cluster.items(kind)).values()}

    def lose_zone(self, zone):
        """Returns when the zone's pods are silent."""
        addresses = [pod["status"]["podIP"] for name, pod in self.release.pods().items() if self.release.zone_of(name) == zone]
        self.addCleanup(self.cluster.set_zone_lost, zone, False)
        self.cluster.set_zone_lost(zone, True)

        def is_silent(address):
            try:
                socket.create_connection((address, CLIENT_PORT), 0.5).close()
            except TimeoutError:
                return True

        self.cluster.wait(f"{zone} is silent", lambda: all(map(is_silent, addresses)))

    def lead_from(self, pod):
        self.cluster.wait(f"{pod} leads", lambda: self.release.status(pod).get("role") == "leader" or self.release.attempt("move-leader", pod) and None)

    # The scenarios that run both with prompt and with late names.

    def upgrade_image(self, **values):
        old = self.uids()
        with self.no_call_fails():
            self.release.upgrade({"image.tag": "next", **values}, "--wait")
            self.await_whole()
            self.assertEqual(self.uids() & old, set())
            self.assertEqual({pod["spec"]["containers"][0]["image"].partition(":")[2] for pod in self.release.pods().values()}, {"next"})

    def change_certificates(self):
        old, pods = self.await_certificate(), self.uids()
        with self.no_call_fails():
            self.release.upgrade({"tls.generated.serial": 2}, "--wait")
            self.assertNotEqual(self.await_certificate(), old)
            self.release.fetch_credentials()
        self.assertEqual(self.uids(), pods)

    def scale(self):
        pods = self.uids()
        with self.no_call_fails():
            self.resize(5)
            volumes = self.uids("persistentvolumeclaims")
            self.lead_from(f"{NAME}-4")
            self.resize(3)
            self.resize(5)
            self.assertEqual(self.uids("persistentvolumeclaims"), volumes)
        self.assertLess(pods, self.uids())

    def resize(self, count):
        began = time.monotonic()
        self.release.upgrade({"members": count}, "--wait")
        self.await_whole(count)
        self.report(f"{count} members after {time.monotonic() - began:.0f} s")

    def replace_pod_and_volume(self):
        with self.history() as history:
            pod, volumes = self.release.leader(), self.uids("persistentvolumeclaims")
            began = time.monotonic()
            self.release.destroy(pod)
            self.await_whole()
            seconds = time.monotonic() - began
        self.report(f"whole after {seconds:.0f} s")
        self.assertLess(seconds, 60)
        self.assertEqual(len(self.uids("persistentvolumeclaims") - volumes), 1)
        self.assertEqual(history.lost_writes(), [])

    def lose_the_leaders_zone(self):
        spare = f"{NAME}-spare-0"
        self.await_whole(learners=[spare])
        with self.history() as history:
            leader = self.release.leader()
            zone, others = self.release.zone_of(leader), voters(3) - {leader}

            def alarms():
                return [self.release.status(pod).get("alarms", ["no response"]) for pod in others]

            self.cluster.wait("there is no alarm", lambda: alarms() == [[], []], details=alarms)
            began = time.monotonic()
            self.lose_zone(zone)
            self.cluster.wait("the alarm is raised", lambda: any("zone-at-risk" in one for one in alarms()))
            raised = time.monotonic() - began
            self.cluster.wait("the spare votes", lambda: self.release.voters() == others | {spare}, 120)
            self.cluster.wait("the alarm has cleared", lambda: all(set(one) <= {"spare-missing"} for one in alarms()), details=alarms)
            self.report(f"alarm from {raised:.0f} s to {time.monotonic() - began:.0f} s")
            self.await_service(history)
            pause = history.longest_pause()
            began = time.monotonic()
            self.cluster.set_zone_lost(zone, False)
            self.await_whole(learners=[spare], timeout=120)
            self.report(f"writes paused for {pause:.2f} s; {leader} votes again {time.monotonic() - began:.0f} s after its zone returned")
            self.cluster.wait("there is no alarm", lambda: alarms() == [[], []], details=alarms)
        self.assertEqual(history.lost_writes(), [])
        self.assertLess(pause, 2 * ELECTION_TIMEOUT_SECONDS)


class Everyday(ChartTest):
    values = {**SMALL, "preStopSeconds": 1}  # the default minReadySeconds must not delay the installation

    def test_1_three_members_in_three_zones_are_ready_within_30_seconds(self):
        self.report(f"helm install --wait took {self.install_seconds:.1f} s")
        self.assertLess(self.install_seconds, 30)
        self.assertEqual(self.ready_at_install, voters(3))
        zones = {pod: self.release.zone_of(pod) for pod in voters(3)}
        self.assertEqual(len(set(zones.values())), 3)
        self.cluster.wait("the members show their zones", lambda: {name: member["zone"] for name, member in self.release.members().items()} == zones)
        self.cluster.wait("a pod shows them", lambda: set(zones.values()) <= set(self.release.execute(f"{NAME}-0", "status", "--cluster").stdout.split()))
        self.release.helm("test", NAME)

    def test_1_clients_need_a_certificate_and_a_user(self):
        self.assertEqual(self.release.attempt("put", "key", "value").returncode, 0)

        def refusal():
            refused = self.release.attempt("get", "key", cert=None, key=None, timeout="1s")
            self.assertEqual((refused.returncode, refused.stdout), (1, ""))
            return refused.stderr

        # On a busy machine the timeout can come before the member's reason.
        self.cluster.wait("the refusal names the certificate", lambda: "certificate" in refusal(), details=refusal)
        self.assert_access_is_controlled()

    def test_1_the_namespace_enforces_the_restricted_policy(self):
        with self.assertRaisesRegex(Failure, 'violates PodSecurity "restricted'):
            self.cluster.kubectl("run", "unrestricted", "--image", "conclave")

    def test_2_no_call_fails_in_a_rolling_upgrade(self):
        self.upgrade_image(minReadySeconds=0)

    def test_2_no_call_fails_when_the_certificates_change(self):
        self.change_certificates()

    def test_3_a_pod_that_loses_its_volume_is_back_within_a_minute(self):
        self.replace_pod_and_volume()

    def test_2_no_call_fails_when_members_are_added_and_removed(self):
        self.scale()


class OwnCertificates(ChartTest):
    values = {**QUICK, "tls.existingSecret": f"{NAME}-tls"}

    @classmethod
    def prepare(cls):
        hosts = ",".join(f"DNS:{name}.default.svc.cluster.local" for name in (f"*.{NAME}-peers", f"{NAME}-peers", NAME))
        cls.old, cls.new = (Certificates(tempfile.mkdtemp(dir=cls.cluster.directory), f"{NAME}-client") for _ in range(2))
        for authority in (cls.old, cls.new):
            authority.issue(f"{NAME}-member", hosts)
        cls.update([cls.old], cls.old)

    @classmethod
    def update(cls, trusted, issuer):
        for secret, name in (("tls", f"{NAME}-member"), ("client-tls", f"{NAME}-client")):
            files = {"ca.crt": [authority.ca for authority in trusted], "tls.crt": [issuer.certificate(name)], "tls.key": [issuer.key(name)]}
            cls.release.set_secret(secret, {key: "".join(pathlib.Path(path).read_text() for path in paths) for key, paths in files.items()})

    def await_acceptance(self, issuer, accepted):
        client = {"cert": issuer.certificate(f"{NAME}-client"), "key": issuer.key(f"{NAME}-client"), "timeout": "1s", **BY_CERTIFICATE}
        for pod in voters(3):
            self.cluster.wait(f"{pod} has read its Secret", lambda: (self.release.attempt("status", **client, **self.release.endpoint(pod)).returncode == 0) == accepted)

    def test_2_no_call_fails_when_the_authority_changes(self):
        with self.no_call_fails():
            self.update([self.old, self.new], self.old)
            self.release.fetch_credentials()
            self.await_acceptance(self.new, True)
            self.update([self.old, self.new], self.new)
            self.release.fetch_credentials()
            self.await_certificate()
            self.update([self.new], self.new)
            self.release.fetch_credentials()
            self.await_acceptance(self.old, False)
            self.cluster.kubectl("delete", "pod", self.release.leader())  # so that the members make new connections
            self.await_whole()

    def test_2_no_call_fails_when_spares_and_replicas_come_and_go(self):
        learners = [f"{NAME}-spare-0", f"{NAME}-replica-0", f"{NAME}-replica-1"]
        with self.no_call_fails():
            for _ in range(2):  # the second time on the volumes of the first
                self.release.upgrade({"spares": 1, "replicas": 2}, "--wait")
                self.await_whole(learners=learners)
                self.release.upgrade({"spares": 0, "replicas": 0}, "--wait")
                self.await_whole()


class Refusals(ChartTest):
    values = {**QUICK, "zones": ["zone-a"]}

    def test_what_cannot_be_applied_is_refused_before_anything_changes(self):
        self.release.set_secret("wrong", {"password": "not root's"})
        before = self.release.fingerprint()
        for values, reason in [({"auth.existingSecret": f"{NAME}-wrong"}, "unauthenticated"), ({"auth.enabled": False}, "auth disable"),
                               ({"tls.existingSecret": "typo"}, "Secret typo does not exist"), ({"tls.enabled": False}, "uninstall"),
                               ({"zones": SMALL["zones"]}, "even spread"), ({"zones": []}, "even spread"), ({"zones": ["zone-b"]}, "not among"),
                               ({"tls.existingSecret": f"{NAME}-client-tls"}, "not valid for"), ({"spares": 1, "spareZones": ["x"]}, "no node"),
                               ({"options.log-levle": "info"}, "unknown option"), ({"settings.history-retention": "soon"}, "not a duration"),
                               ({"fullnameOverride": "other"}, "name cannot change"), ({"members": 1, "hook.enabled": False}, "hook.enabled=true")]:
            with self.subTest(values), self.assertRaisesRegex(Failure, reason):
                self.release.upgrade(values)
            self.assertEqual(self.release.fingerprint(), before)

    def test_an_allowed_empty_zone_is_accepted(self):
        values = {"spares": 1, "spareZones": ["zone-d", "autoscaled"]}
        with self.assertRaisesRegex(Failure, "zone autoscaled.*allowEmptyZones"):
            self.release.upgrade(values)
        self.release.upgrade({**values, "allowEmptyZones": True})
        self.await_whole(learners=[f"{NAME}-spare-0"])
        self.release.upgrade({"spares": 0, "spareZones": [], "allowEmptyZones": False})
        self.await_whole()

    def test_a_failed_revision_leaves_no_spare_behind(self):
        zone = ["--selector", "topology.kubernetes.io/zone=zone-d"]
        self.cluster.kubectl("cordon", *zone)
        self.addCleanup(self.cluster.kubectl, "uncordon", *zone)
        with self.assertRaisesRegex(Failure, "spare-0 is not ready"):
            self.release.upgrade({**SPARE, "hook.timeoutSeconds": 10})
        self.release.upgrade({})
        self.await_whole()

    def test_members_move_to_other_zones_as_the_manual_says(self):
        with self.history() as history:
            self.release.upgrade({"zones": SMALL["zones"], "zoneSpread": "preferred"})
            for pod in (f"{NAME}-1", f"{NAME}-2"):
                self.cluster.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
                self.cluster.kubectl("delete", "pod", pod)
                self.await_whole()
            self.release.upgrade({"zoneSpread": "required"})
        self.assertEqual(sorted(map(self.release.zone_of, voters(3))), SMALL["zones"])
        self.assertEqual(history.lost_writes(), [])

    def test_nothing_restarts_or_leaves_while_a_member_is_down(self):
        before = self.uids()
        self.lose_zone(zone := self.release.zone_of(f"{NAME}-0"))
        self.cluster.kubectl("delete", "pod", "--selector", "app.kubernetes.io/component=updater", "--grace-period=0", "--force")
        self.cluster.kubectl("rollout", "restart", "statefulset", NAME)
        self.cluster.wait("the pod is not ready", lambda: len(self.release.ready_pods()) == 2)
        for values in ({"members": 1}, {"image.tag": "next"}):
            with self.assertRaisesRegex(Failure, f"{NAME}-0 is down"):
                self.release.upgrade(values)
        self.assertEqual(self.uids(), before)
        self.cluster.set_zone_lost(zone, False)
        self.cluster.wait("all pods have restarted", lambda: not self.uids() & before, 120)
        self.await_whole()


class FromTheLastRelease(ChartTest):
    values = {**QUICK, "zones": ["zone-a", "zone-b"], "spares": 1, "spareZones": ["zone-c"], "image.tag": "released"}

    @classmethod
    def prepare(cls):
        cls.release.chart = released_chart(cls.cluster.directory)
        print(f"the programs of the last release: {os.environ.get('RELEASED_PROGRAMS', 'RELEASED_PROGRAMS is not set, so those of this build stand in')}")

    def test_9_a_release_whose_spare_votes_upgrades_in_place(self):
        self.cluster.wait("the spare votes", lambda: f"{NAME}-spare-0" in self.release.voters())
        pods, volumes = self.uids(), self.uids("persistentvolumeclaims")
        self.release.chart = CHART
        with self.no_call_fails():
            self.release.upgrade({})  # this chart's hooks run the released image
            self.release.upgrade({"image.tag": ""})
            self.assertEqual((len(self.release.ready_pods()), self.uids() & pods, self.uids("persistentvolumeclaims")), (4, set(), volumes))
            self.release.helm("test", NAME)

    def test_9_a_voting_member_and_the_voting_spare_are_not_evicted_together(self):
        member = min(self.release.voters())
        with self.no_call_fails():
            self.cluster.kubectl("cordon", "--selector", "topology.kubernetes.io/zone=zone-c")
            self.addCleanup(self.cluster.kubectl, "uncordon", "--selector", "topology.kubernetes.io/zone=zone-c")
            self.cluster.kubectl("drain", self.release.pods()[f"{NAME}-spare-0"]["spec"]["nodeName"])
            with self.assertRaisesRegex(Failure, "disruption budget"):
                self.cluster.kubectl("drain", self.release.pods()[member]["spec"]["nodeName"], "--dry-run=server", "--timeout=3s")


class FirstInstalls(ChartTest):
    values = None
    single = {**QUICK, "members": 1, "tls.enabled": False, "auth.enabled": False}

    def setUp(self):
        self.release.uninstall()

    def test_the_upgrade_that_repairs_a_failed_install_applies_the_settings(self):
        with self.assertRaises(Failure):
            self.release.install({**self.single, "members": 3, "replaceAfter": "never", "image.repository": "typo"}, "--timeout=5s")
        self.release.upgrade({"image.repository": "conclave"})
        self.release.fetch_credentials()
        self.assertIn('replace-after = "never"', self.release.ctl("cluster", "show"))

    def test_9_a_release_before_0_6_0_is_refused(self):
        self.release.install(self.single)
        self.cluster.kubectl("label", "statefulset", NAME, "--overwrite", "app.kubernetes.io/version=0.5.0")
        with self.assertRaisesRegex(Failure, "upgrade to chart 0.6.0 first"):
            self.release.upgrade({})

    def test_access_control_is_not_reported_as_on_before_it_is(self):
        self.release.install(self.single)
        self.release.set_secret("root", {"password": "secret"})
        wanted = {"auth.enabled": True, "auth.existingSecret": f"{NAME}-root"}
        for values in ({"auth.enabled": True}, wanted):
            with self.assertRaisesRegex(Failure, "turn it on first"):
                self.release.upgrade(values)
        for words in ("user add root --password-file /dev/stdin", "user grant root root", "auth enable"):
            self.cluster.kubectl("exec", "-i", f"{NAME}-0", "--", "conclavectl", *words.split(), stdin="secret")
        self.release.upgrade(wanted)
        self.assertIn("unauthenticated", self.release.attempt("get", "key").stderr)

    def test_a_snapshot_goes_out_and_in_with_kubectl(self):
        inside, outside = "/data/saved.snapshot", self.cluster.directory / "saved.snapshot"
        self.release.install(self.single)
        self.release.ctl("put", "key", "kept")
        self.cluster.kubectl("exec", f"{NAME}-0", "--", "conclavectl", "snapshot", "save", inside)
        self.cluster.kubectl("cp", f"{NAME}-0:{inside}", outside)
        self.cluster.kubectl("exec", f"{NAME}-0", "--", "rm", inside)
        self.release.uninstall()
        self.release.install({**self.single, "members": 3, "restoreFrom": inside}, "--no-hooks", "--wait=hookOnly")
        self.cluster.wait("the first pod runs", lambda: self.release.pods().get(f"{NAME}-0", {}).get("status", {}).get("phase") == "Running")
        self.cluster.kubectl("cp", outside, f"{NAME}-0:{inside}")
        self.await_whole()
        self.release.upgrade({"restoreFrom": ""})
        self.assertEqual(self.release.ctl("get", "key", "--print-value-only").strip(), "kept")


class FleetLock(ChartTest):
    values = {**QUICK, "fleetLock.enabled": True}

    def call(self, verb, machine, group="default"):
        with contextlib.closing(http.client.HTTPConnection(f"{NAME}-fleetlock.default.svc.cluster.local", 7430, timeout=60)) as connection:
            connection.request("POST", f"/v1/{verb}", json.dumps({"client_params": {"id": machine, "group": group}}), {"fleet-lock-protocol": "true"})
            return connection.getresponse().status

    def test_nodes_reboot_in_turn_and_only_while_all_members_serve(self):
        self.assertEqual([self.call("pre-reboot", *who) for who in (["a"], ["b"], ["c", "workers"])], [200, 423, 423])
        self.assertIn("FleetLock from", self.cluster.kubectl("exec", f"{NAME}-0", "--", "locksmithctl", "status"))
        zone = ["--selector", f"topology.kubernetes.io/zone={self.release.zone_of(f'{NAME}-1')}"]
        self.cluster.kubectl("cordon", *zone)
        self.addCleanup(self.cluster.kubectl, "uncordon", *zone)
        self.cluster.kubectl("delete", "pod", f"{NAME}-1")
        self.assertEqual(self.call("steady-state", "a"), 423)
        self.cluster.kubectl("uncordon", *zone)
        self.await_whole()
        self.assertEqual([self.call("steady-state", "a"), self.call("pre-reboot", "b")], [200, 200])


class LostZone(ChartTest):
    values = {**QUICK, **SPARE}

    def test_4_writes_go_on_without_the_leaders_zone_and_a_spare_clears_the_alarm(self):
        self.lose_the_leaders_zone()


class LostMajority(ChartTest):
    def test_5_nothing_is_served_until_the_cluster_is_recovered_from_the_survivor(self):
        cut_off, destroyed, survivor = sorted(voters(3))
        zone = self.release.zone_of(cut_off)
        with self.history(restores=True) as history:
            self.lose_zone(zone)
            self.await_service(history)  # from here on the survivor has every acknowledged write, since a majority needs it
            self.release.destroy(destroyed)
            self.cluster.wait("the empty pod runs", lambda: self.release.pods().get(destroyed, {}).get("status", {}).get("phase") == "Running")
            lost = time.monotonic()
            self.cluster.wait("no pod is ready", lambda: not self.release.ready_pods())
            for pod in (survivor, destroyed):
                for words in (["get", "--prefix", ""], ["put", "key", "value"]):
                    refused = self.release.attempt(*words, timeout="2s", **self.release.endpoint(pod))
                    self.assertEqual((refused.returncode, refused.stdout), (1, ""))
            status = self.release.execute(survivor, "status")
            self.report(f"status says:\n{status.stdout}{status.stderr}")
            self.assertRegex(status.stdout, rf"(?s){survivor} .*no leader: .*quorum")
            self.assertLess(max(history.writes[-1].acknowledged, history.reads[-1]), lost)

            began = time.monotonic()
            self.release.upgrade({"recovery.from": survivor, "recovery.id": "1"}, "--no-hooks")
            self.cluster.kubectl("delete", "pod", survivor)
            self.cluster.wait("the clients are served", lambda: history.served_since(began), 120)
            self.report(f"served again {time.monotonic() - began:.0f} s after the documented step")
            self.cluster.wait("the empty pod has joined", lambda: self.release.voters() == {survivor, destroyed})
            self.cluster.set_zone_lost(zone, False)
            self.await_whole(timeout=120)
        self.assertEqual(history.lost_writes(), [])


class LostCluster(ChartTest):
    location = f"s3://{bucket.BUCKET}/{NAME}"
    values = {**QUICK, "backup.to": location, "backup.endpoint": bucket.ENDPOINT, "backup.credentialsSecret": bucket.SECRET}

    @classmethod
    def prepare(cls):
        bucket.start_bucket(cls.cluster)

    def test_6_everything_is_restored_from_the_bucket_up_to_the_last_second(self):
        users = self.release.ctl("user", "list")
        with self.history(restores=True) as history:
            self.cluster.wait("the backup is healthy", lambda: self.release.attempt("backup", "status").returncode == 0)
            self.cluster.wait("some seconds of writes", lambda: history.writes[-1].sent > history.writes[0].sent + 5)
            self.release.destroy(*voters(3))
            self.cluster.wait("empty pods refuse to start a new cluster", lambda: all(self.location in self.log_of(pod) for pod in voters(3)))
            self.assertEqual(self.release.ready_pods(), set())
            before = list(history.writes)

            began = time.monotonic()
            self.release.upgrade({"restoreFrom": self.location}, "--no-hooks")
            self.cluster.kubectl("delete", "pod", "--selector", PODS)
            self.await_whole(timeout=120)
            self.report(f"whole {time.monotonic() - began:.0f} s after the documented step")
        lost = history.lost_writes()
        self.assertEqual(lost, before[len(before) - len(lost):])
        seconds = before[-1].acknowledged - lost[0].acknowledged if lost else 0
        self.report(f"lost the last {len(lost)} writes, of {seconds:.2f} s")
        self.assertLess(seconds, 1)
        self.assertEqual(self.release.ctl("user", "list"), users)
        self.assert_access_is_controlled()
        self.cluster.wait("the backup goes on", lambda: self.release.attempt("backup", "status").returncode == 0)
        with self.assertRaisesRegex(Failure, "would bring back an old state"):
            self.release.upgrade({"backup.to": ""})

    def log_of(self, pod):
        return subprocess.run(["kubectl", "logs", pod], capture_output=True, text=True, timeout=60, check=False).stdout


class Doctor(ChartTest):
    values = {**LostCluster.values, "backup.to": f"s3://{bucket.BUCKET}/doctor", "fleetLock.enabled": True}

    @classmethod
    def prepare(cls):
        bucket.start_bucket(cls.cluster)

    def await_doctor(self, pod, text):
        def says():
            ran = self.release.execute(pod, "doctor")
            return ran.stdout + ran.stderr

        self.cluster.wait(f"the doctor says {text!r}", lambda: text in (said := says()) and "did not respond" not in said, 120, details=says)

    def test_8_the_doctor_and_recover_work_in_a_pod(self):
        pods = sorted(voters(3))
        for lost in (pods[:2], pods):
            self.release.ctl("put", "last", str(len(lost)))
            self.await_doctor(pods[0], "Healthy")
            self.release.destroy(*lost)
            self.await_doctor(pods[0], "recover\nThat loses")
            uids = self.uids()
            recovered = self.release.execute(pods[0], "recover", "--yes")
            self.assertEqual(recovered.returncode, 0, recovered)
            self.await_whole(timeout=120)
            self.assertEqual(self.release.ctl("get", "last", "--print-value-only").strip(), str(len(lost)))
            self.assertEqual(self.uids(), uids)
        self.await_doctor(pods[0], "Healthy")
        self.assert_access_is_controlled()
        self.release.upgrade({"options.log-format": "json"})  # the updater and FleetLock have followed
        self.assertEqual(FleetLock.call(self, "pre-reboot", "a"), 200)

    def test_a_misspelt_bucket_is_refused(self):
        with self.assertRaisesRegex(Failure, "nothing was changed.*NoSuchBucket"):
            self.release.upgrade({"backup.to": "s3://typo/doctor"})


class LateNames(ChartTest):
    """With the chart's own pauses, which are there for this."""

    values = SMALL
    name_delay = NAME_DELAY_SECONDS

    def test_7_rolling_upgrade(self):
        self.upgrade_image()

    def test_7_certificates(self):
        self.change_certificates()

    def test_7_lost_volume(self):
        self.replace_pod_and_volume()

    def test_7_members_are_added_and_removed(self):
        self.scale()


class LostZoneWithLateNames(ChartTest):
    values = {**SMALL, **SPARE}
    name_delay = NAME_DELAY_SECONDS

    def test_7_lost_zone(self):
        self.lose_the_leaders_zone()


def select(words):
    """In the order of this file."""
    tests = [kind(name) for kind in ChartTest.__subclasses__() for name in vars(kind) if name.startswith("test_")]

    def matches(test, word):
        return (f"test_{word}_" if word.isdigit() else word) in test.id()

    if unknown := [word for word in words if not any(matches(test, word) for test in tests)]:
        sys.exit("\n  ".join([f"no test matches {', '.join(unknown)}; the tests are:", *(test._testMethodName for test in tests)]))
    return [test for test in tests if not words or any(matches(test, word) for word in words)]


def main(select_tests=select):
    if len(sys.argv) < 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(sys.modules["__main__"].__doc__)
    tests = select_tests(sys.argv[2:])
    if not isolation.is_inside():
        isolation.require_namespaces()
        programs.provide_kubernetes()
        if any(isinstance(test, (LostCluster, Doctor)) for test in tests):
            programs.provide_minio()
        return isolation.rerun_inside()
    began, ChartTest.programs = time.monotonic(), pathlib.Path(sys.argv[1]).resolve()
    with StandIn(ChartTest.programs) as ChartTest.cluster:
        print(f"the stand-in cluster is ready after {time.monotonic() - began:.0f} s", flush=True)
        result = unittest.TextTestRunner(sys.stdout, verbosity=0).run(unittest.TestSuite(tests))
        ChartTest.cluster.check_runs()
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
