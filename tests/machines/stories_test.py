"""Rolling reboots of three machines under load, with TLS, users, and no script of the user's."""
import collections
import contextlib
import json
import os
import signal
import socket
import urllib.request

from fleet.case import MEMBER_SETTINGS, TTL_SECONDS, MachineTest, identity, locksmith_settings, member_settings, member_tls, toml
from fleet.guest import BOOT_SECONDS, slow_wait
from fleet.load import Load
from fleet.packages import TREE
from fleet.recorder import COMMAND as REPORT
from harness import Certificates, Failure, Group, http_get

# The smallest roles of docs/operate/access.md. Each program logs in with a certificate of its own.
ROLES = {
    "locksmithd": ["/conclave/reboot/", "/conclave/gone/conclave/reboot/"],
    "conclave-scheduler-agent": ["/conclave/scheduler/main/", "/conclave/scheduler-run/main/", "/conclave/gone/conclave/scheduler/main/"],
    "conclave-discovery-agent": ["/conclave/service", "/conclave/gone/conclave/service", "/conclave/drain/"],
}
KEYS = "/etc/conclave/tls"
# Jobs take longer than discovery's drain, so that a reboot has to wait for them.
JOB = f"{REPORT} started $CONCLAVE_JOB; sleep 40; {REPORT} ended $CONCLAVE_JOB"
JOB_PAUSE_SECONDS = 10
PROMETHEUS = "127.0.0.1:9090"


class Fleet(MachineTest):
    """Each guest runs a member, locksmithd, both agents and a web server. The scheduler, the balancer and the load run outside."""

    guest_count = 3
    maxDiff = None  # a run is too slow to repeat for the rest of the failures

    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.folder, "root", *ROLES)
        for guest in self.guests:
            self.certificates.issue(guest.name, f"IP:{guest.address}")
        self.log_in(self.certificates, "root")
        (self.group.directory / self._testMethodName).mkdir()
        self.outside = self.own(Group(self.group.directory / self._testMethodName))
        self.on_all(self.start_member)
        self.await_writable()
        self.enable_access_control()
        self.on_all(self.start_programs)
        self.start_balancer()
        self.outside.spawn("scheduler", self.command("conclave-scheduler", "scheduler", "--ttl", TTL_SECONDS, "--agent-ttl", TTL_SECONDS))
        for guest in self.guests:
            self.await_machine(guest, present=True, healthy=True)
        self.boots = {guest.name: guest.boot_id() for guest in self.guests}
        self.start_load()

    def start_member(self, guest):
        guest.write(identity(self.certificates, guest.name, f"{KEYS}/conclaved"), 0o600)
        members = ",".join(f"{one.name}={one.address}:7401" for one in self.guests)
        guest.write({MEMBER_SETTINGS: member_settings(guest, {"members": members, "client-cert-auth": True, **member_tls(), **member_tls("peer-")})})
        guest.run("systemctl enable --now conclaved")

    def enable_access_control(self):
        (self.folder / "password").write_text("secret\n")
        for user, prefixes in {"root": [], **ROLES}.items():
            self.call("conclavectl", "user", "add", user, *(["--no-password"] if prefixes else ["--password-file", self.folder / "password"]))
            if prefixes:
                self.call("conclavectl", "role", "add", user)
            for prefix in prefixes:
                self.call("conclavectl", "role", "grant", user, "readwrite", "--prefix", prefix)
            self.call("conclavectl", "user", "grant", user, user)
        self.call("conclavectl", "auth", "enable")

    def start_programs(self, guest):
        guest.write({path: data for unit in ROLES for path, data in identity(self.certificates, unit, f"{KEYS}/{unit}").items()}, 0o600)
        common = f"CONCLAVE_ENDPOINTS={self.endpoints}\nGLOBAL_FLAGS=--timeout 30s --cacert tls_ca.pem --cert tls_own.pem --key tls_own.key\n"
        own = f"{KEYS}/locksmithd"
        guest.write({
            "/etc/default/locksmithd": locksmith_settings(ENDPOINTS=self.endpoints, METRICS="0.0.0.0:7431", CA_FILE=f"{own}/ca.pem",
                                                          CERT_FILE=f"{own}/own.pem", KEY_FILE=f"{own}/own.key"),
            "/etc/default/conclave-scheduler": f"{common}AGENT_FLAGS=--ttl {TTL_SECONDS} --slots 4\n",
            "/etc/default/conclave-discovery": f"{common}AGENT_FLAGS=--address {guest.address} --ttl {TTL_SECONDS}\n",
            "/etc/conclave/services.d/web.toml": toml({"name": "web", "port": 80, "tags": ["public"]}) + "[[check]]\n"
            + toml({"http": "http://127.0.0.1/", "interval": 5, "timeout": 30}),
            "/var/www/html/index.html": guest.name})
        guest.run(f"systemctl enable --now nginx {' '.join(ROLES)}")

    def start_balancer(self):
        folder = self.outside.directory
        self.addCleanup(self.stop_balancer)
        reload = f'cd "{folder}" && haproxy -D -f "$FILE" -p haproxy.pid -sf $(cat haproxy.pid 2>/dev/null)'
        self.outside.spawn("render", self.command("conclave-discovery", "render", "--template", "haproxy", "--tag", "public",
                                                  "--output", folder / "haproxy.cfg", "--reload", reload))
        served = set()
        slow_wait("every machine serves", lambda: served.add(self.request(0)) or served == {guest.name for guest in self.guests}, ignore=OSError,
                  details=lambda: self.call("conclave-discovery", "show", "web"))

    def stop_balancer(self):
        self.outside.kill("render")
        with contextlib.suppress(FileNotFoundError):
            os.kill(int((self.outside.directory / "haproxy.pid").read_text()), signal.SIGKILL)

    def request(self, _):
        """Returns the name of the machine that has served it."""
        with urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:8080/", headers={"Host": "web"}), timeout=60) as response:
            return response.read().decode()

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

    def events(self):
        return [(report.host, report.text) for report in self.recorder.reports("event")]

    def await_event(self, guest, event):
        slow_wait(f"{guest.name} notifies of its {event}", lambda: (guest.name, event) in self.events(), 3 * BOOT_SECONDS,
                  details=lambda: (self.events(), self.locksmith("machines")))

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
        self.call("locksmithctl", "--environment-file", "/dev/null", "--group", "fleet", "pause")
        self.await_release()
        self.check_that_nobody_noticed()
