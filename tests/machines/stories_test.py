"""Rolling reboots of three machines under load, with TLS, users, and no script of the user's."""
import collections
import json
import socket

from fleet.case import MEMBER_SETTINGS, identity, member_settings, member_tls
from fleet.guest import BOOT_SECONDS, slow_wait
from fleet.packages import TREE
from fleet.recorder import COMMAND as REPORT
from fleet.web_fleet import KEYS, WebFleet
from harness import Failure, Load, http_get

# Jobs overlap, so that a reboot has to wait for some.
JOB = f"{REPORT} started $CONCLAVE_JOB; sleep 40; {REPORT} ended $CONCLAVE_JOB"
JOB_PAUSE_SECONDS = 10
PROMETHEUS = "127.0.0.1:9090"


class Fleet(WebFleet):
    """Each guest also runs a member. Requests, writes and jobs flow."""

    guest_count = 3
    maxDiff = None  # a run is too slow to repeat for the rest of the failures

    def setUp(self):
        super().setUp()
        self.start_load()

    def start_cluster(self):
        for guest in self.guests:
            self.certificates.issue(guest.name, f"IP:{guest.address}")
        self.on_all(self.start_member)

    def start_member(self, guest):
        guest.write(identity(self.certificates, guest.name, f"{KEYS}/conclaved"), 0o600)
        members = ",".join(f"{one.name}={one.address}:7401" for one in self.guests)
        guest.write({MEMBER_SETTINGS: member_settings(guest, {"members": members, "client-cert-auth": True, **member_tls(), **member_tls("peer-")})})
        guest.run("systemctl enable --now conclaved")

    def write(self, number):
        self.call("conclavectl", "put", f"load/{number}", number)
        return f"load/{number}"

    def submit(self, number):
        self.call("conclave-scheduler", "submit", "--id", f"job{number}", "--attempts", 1, "--", "bash", "-c", JOB)
        return f"job{number}"

    def members_down(self, _):
        def is_down(guest):
            with socket.socket() as probe:
                probe.settimeout(10)
                return probe.connect_ex((guest.address, 7400)) != 0

        # A probe takes seconds, in which one member can return and another go down. So the first ones are asked again.
        down = [guest for guest in self.guests if is_down(guest)]
        return [guest.name for guest in down if len(down) == 1 or is_down(guest)]

    def start_load(self):
        self.loads = [Load(self.request, 0.2), Load(self.write, 2), Load(self.submit, JOB_PAUSE_SECONDS), Load(self.members_down, 3)]
        self.requests, self.writes, self.jobs, self.outages = self.loads
        for load in self.loads:
            self.addCleanup(load.stop)
        slow_wait("jobs run", lambda: len(self.recorder.reports("started")) >= 3)

    def check_that_nobody_noticed(self):
        for load in self.loads:
            load.stop()
        self.assertEqual([failure for load in self.loads for failure in load.failures], [])
        self.assertEqual(max(map(len, self.outages.values())), 1, "exactly one member is down at a time")
        self.assertEqual(set(self.call("conclavectl", "get", "load/", "--prefix", "--keys-only").split()), set(self.writes.values()))
        for name in self.jobs.values():
            slow_wait(f"{name} ends", lambda: self.job(name)["phase"] in ("succeeded", "dead"), ignore=Failure, details=lambda: self.job(name))
            self.assertEqual(self.job(name)["phase"], "succeeded", self.job(name))
        for kind in ("started", "ended"):
            self.assertEqual(collections.Counter(self.recorder.texts(kind)), collections.Counter(self.jobs.values()), f"each job has {kind} once")
        # HAProxy's retries would hide a missing drain.
        for reboot in (report for report in self.recorder.reports("event") if report.text == "reboot"):
            self.assertNotIn(reboot.host, [host for time, host in self.requests.results if reboot.time - 5 < time < reboot.time + 10])
        print(f"{len(self.requests.results)} requests, {len(self.writes.results)} writes and {len(self.jobs.results)} jobs, without a failure", flush=True)


class RollingReboot(Fleet):
    def test_story_1_all_reboot_one_at_a_time(self):
        self.set_short_trial()
        self.on_all(lambda guest: guest.run("touch /run/reboot-required"))
        for guest in self.guests:
            self.await_event(guest, "return")
        self.await_release()
        order = [host for host, event in self.events() if event == "reboot"]
        self.assertEqual(self.events(), [(host, event) for host in order for event in ("drain", "reboot", "return")])
        self.assertEqual(sorted(order), sorted(self.boots))
        since = len(self.requests.results)
        slow_wait("every machine serves again", lambda: set(self.requests.values()[since:]) == set(self.boots))
        for guest in self.guests:
            self.assertNotEqual(guest.boot_id(), self.boots[guest.name])
            self.assertEqual(guest.system_state(), "running")
        self.check_that_nobody_noticed()


class BrokenMember(Fleet):
    def start_prometheus(self):
        """With the shipped rules as they are, so the alert takes its five minutes. JSON is YAML."""
        config = self.outside.directory / "prometheus.yml"
        config.write_text(json.dumps({
            "global": {"scrape_interval": "20s", "scrape_timeout": "20s", "evaluation_interval": "10s"},
            "rule_files": [str(TREE / "deploy/prometheus/locksmith.rules.yml")],
            "scrape_configs": [{"job_name": "locksmith", "honor_labels": True,
                                "static_configs": [{"targets": [f"{guest.address}:7431" for guest in self.guests]}]}]}))
        self.outside.spawn("prometheus", ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={self.folder}/tsdb", f"--web.listen-address={PROMETHEUS}"])

    def alerts(self):
        status, body = http_get(f"http://{PROMETHEUS}/api/v1/alerts")
        alerts = json.loads(body)["data"]["alerts"] if status == 200 else []
        return [(alert["labels"]["alertname"], alert["labels"].get("host"), alert["labels"].get("cause"), alert["state"]) for alert in alerts]

    def test_story_2_the_rollout_stops_at_a_member_that_cannot_start(self):
        broken, *others = self.guests
        self.start_prometheus()
        self.set_short_trial()
        broken.run(f"""echo 'bakup-to = "/mnt/x"' >>{MEMBER_SETTINGS}; touch /run/reboot-required""")
        self.await_event(broken, "drain")
        for guest in others:
            guest.run("touch /run/reboot-required")
        broken.await_boot(self.boots[broken.name])
        self.assertEqual((broken.system_state(), broken.state_of("conclaved")), ("degraded", "failed"))
        slow_wait("an alert names the machine", lambda: ("LocksmithRolloutStopped", broken.name, "cluster", "firing") in self.alerts(), BOOT_SECONDS,
                  details=lambda: (self.alerts(), self.locksmith("machines")))
        self.assertEqual([holder["host"] for holder in self.locksmith("status")["holders"]], [broken.name])
        self.assertEqual({host for host, event in self.events() if event in ("drain", "reboot")}, {broken.name})
        self.assertEqual([guest.boot_id() for guest in others], [self.boots[guest.name] for guest in others])

        broken.run(f"sed -i /bakup-to/d {MEMBER_SETTINGS}; systemctl start conclaved")
        slow_wait("the rollout goes on", lambda: any((guest.name, "drain") in self.events() for guest in others), details=lambda: self.locksmith("machines"))
        self.locksmith("pause")
        self.await_release()
        self.check_that_nobody_noticed()
