"""A rollout cannot take a service down: a bad update, a pause, and the last healthy instance."""
import json
import subprocess
import time

from fleet.case import SLOW_MEMBER, toml
from fleet.guest import COMMAND_SECONDS, slow_wait
from fleet.network import HOST_ADDRESS
from fleet.packages import released_packages
from fleet.recorder import COMMAND as REPORT
from fleet.web_fleet import PAGE, ROLES, WebFleet
from harness import Load

BREAK_WEB, REPAIR_WEB = f"mv {PAGE} {PAGE}.gone", f"mv {PAGE}.gone {PAGE}"
# From the next boot on, web fails ten seconds after its first request from the test. Until then it passes its checks.
UPDATE_UNIT = "/etc/systemd/system/bad-update.service"
UPDATE = f"""[Service]
ExecStart=/bin/bash -c 'tail -n0 -F /var/log/nginx/access.log | grep -q Python-urllib; sleep 10; {BREAK_WEB}; {REPORT} broken'
[Install]
WantedBy=multi-user.target
"""
SERVICE_FILE = "/etc/conclave/services.d/web.toml"
REMOVING_UPDATE = f"""[Unit]
Before=conclave-discovery-agent.service
[Service]
Type=oneshot
ExecStart=/bin/mv {SERVICE_FILE} /root
[Install]
WantedBy=multi-user.target
"""
# A user's step that runs after the packaged ones and keeps the machine drained, so that no test races with a reboot.
STEP_FILE = "/etc/locksmith/steps.d/50-flush"
STEP = f'#!/bin/sh\n[ "$1" = drain ] || exit 0\n{REPORT} flushing\nexec sleep 3000\n'
JOB = f"{REPORT} started; until [ -e /run/end-job ]; do sleep 3; done"
# With room for the emulation. A drain that nothing interrupts lasts for the hook timeout of ten minutes.
UNDO_SECONDS = 30
REQUEST_PAUSE_SECONDS = 0.2
# They take at least 40 s, which is longer than the health hold and than discovery's drain time.
MANY_REQUESTS = 200


class RolloutTest(WebFleet):
    """Only timeouts and TTLs differ from the packages' defaults. The member runs outside, which saves guests."""

    locksmith_overrides = {"CHECK_INTERVAL": None, "HEALTH_HOLD": None}

    def setUp(self):
        super().setUp()
        self.other = self.guests[1]
        self.requests = Load(self.request, REQUEST_PAUSE_SECONDS)
        self.addCleanup(self.requests.stop)

    def start_cluster(self):
        self.endpoints = f"{HOST_ADDRESS}:7400"
        self.certificates.issue("member", f"IP:{HOST_ADDRESS}")
        settings = self.folder / "conclaved.toml"
        settings.write_text(toml({
            "name": "member", "data-dir": str(self.folder / "data"), "listen-client": self.endpoints, "listen-peer": f"{HOST_ADDRESS}:7401",
            "client-cert-auth": True, **SLOW_MEMBER,
            **{side + key: str(file) for side in ("", "peer-") for key, file in (
                ("cert-file", self.certificates.certificate("member")), ("key-file", self.certificates.key("member")),
                ("trusted-ca-file", self.certificates.ca))}}))
        self.outside.spawn("member", [self.programs / "conclaved", "--config", settings])

    def locksmithctl(self, *words):
        return self.call("locksmithctl", "--environment-file", "/dev/null", "--group", "fleet", *words)

    def need_reboot(self, guest):
        guest.run("touch /run/reboot-required; systemctl reload locksmithd")  # the reload saves up to a minute

    def servers(self, count=10):
        """Waits for `count` more responses, and returns the machines that have sent the last ten."""
        end = len(self.requests.results) + count
        slow_wait(f"{count} requests succeed", lambda: len(self.requests.results) >= end, details=lambda: self.requests.failures[-3:])
        return set(self.requests.values()[-10:])

    def check_rollout_stops_at_g1(self, cause="of web"):
        def check():
            return subprocess.run(self.command("locksmithctl", "--environment-file", "/dev/null", "--group", "fleet", "status", "--check"),
                                  capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False)

        slow_wait("`status --check` fails", lambda: check().returncode == 3, 120, details=lambda: (check(), self.locksmith("machines")))
        self.assertEqual(self.servers(MANY_REQUESTS), set(self.boots) - {"g1"})
        status = check()
        machines = self.locksmithctl("machines")
        print(status.stderr + machines, flush=True)
        self.assertEqual(status.returncode, 3)
        self.assertIn("g1", status.stderr)
        self.assertRegex(machines, rf"\bg1\b.*{cause}")
        for guest in self.guests[1:]:
            self.assertNotIn((guest.name, "drain"), self.events())
            self.assertEqual(guest.boot_id(), self.boots[guest.name])


class Rollout(RolloutTest):
    guest_count = 2

    def start_cluster(self):
        super().start_cluster()
        self.addCleanup(self.on_all, self.reset)  # while the member still runs, because the agents deregister

    def reset(self, guest):
        guest.run(f"systemctl stop {' '.join(ROLES)}\n"
                  "rm -rf /var/lib/{locksmith,conclave-scheduler,conclave-discovery-agent}/* /run/locksmith/* /run/reboot-required /run/end-job "
                  f"{STEP_FILE} {UPDATE_UNIT} /etc/systemd/system/*.wants/bad-update.service")

    def await_agent(self, guest, **fields):
        def agent():
            rows = json.loads(self.call("conclave-scheduler", "--json", "agents"))["agents"]
            return next(({"needs_reboot": False, **row} for row in rows if row["agent"] == guest.name), {})

        slow_wait(f"the scheduler's agent on {guest.name} has {fields}", lambda: fields.items() <= agent().items(), details=agent)

    def await_drained(self):
        slow_wait("the last step runs", lambda: self.recorder.reports("flushing"), details=lambda: self.locksmith("machines"))
        self.assertEqual(self.servers(), {"g2"})

    def check_traffic_returns(self, cause):
        began = time.monotonic()
        served = slow_wait("g1 serves again", lambda: [at for at, host in list(self.requests.results) if at > began and host == "g1"],
                           UNDO_SECONDS, details=lambda: self.locksmith("machines"))
        print(f"g1 served again {served[0] - began:.1f} s after {cause}", flush=True)
        self.await_release()
        self.assertEqual(self.guest.attempt("pgrep -fx 'sleep 3000'").code, 1, "the step was killed")

    def test_a_bad_update_stops_at_the_first_machine(self):
        self.set_short_trial()
        self.on_all(lambda guest: guest.write({UPDATE_UNIT: UPDATE}))
        self.on_all(lambda guest: guest.run("systemctl enable --no-reload bad-update"))
        self.need_reboot(self.guest)
        self.await_event(self.guest, "drain")
        self.need_reboot(self.other)
        self.await_agent(self.guest, state="rebooting")
        self.assertEqual(self.requests.failures, [])
        self.guest.await_boot(self.boots["g1"])
        slow_wait("web fails under traffic", lambda: self.recorder.reports("broken"), details=lambda: self.locksmith("machines"))
        self.check_rollout_stops_at_g1()
        # The service's minimum alone would also hold g2 back.
        self.assertEqual([holder["host"] for holder in self.locksmith("status")["holders"]], ["g1"])

        # An instance that fails after the slot was released stops the rollout too.
        self.locksmith("pause")
        self.guest.run(REPAIR_WEB)
        self.await_release()
        self.guest.run(BREAK_WEB)
        self.await_machine(self.guest, regressed=True)
        self.locksmith("resume")
        self.check_rollout_stops_at_g1()
        self.assertEqual(self.locksmith("status")["state"], "frozen")

        self.other.write({STEP_FILE: STEP}, 0o755)
        self.guest.run(REPAIR_WEB)
        self.await_event(self.other, "drain")

    def test_a_pause_undoes_a_drain(self):
        self.guest.write({STEP_FILE: STEP}, 0o755)
        self.call("conclave-scheduler", "submit", "--id", "backup", "--label", "host=g1", "--attempts", 1, "--", "bash", "-c", JOB)
        slow_wait("the job starts", lambda: self.recorder.reports("started"), details=lambda: self.job("backup"))
        self.need_reboot(self.guest)
        self.await_machine(self.guest, state="draining", detail="step 10-scheduler: waiting for jobs to end: backup")
        self.assertEqual(self.servers(MANY_REQUESTS), {"g1", "g2"})

        self.locksmith("pause")
        paused = time.monotonic()
        self.await_release()
        self.assertLess(time.monotonic() - paused, UNDO_SECONDS)
        # The agent runs as its own user, and its role cannot read the reboot group.
        self.await_agent(self.guest, state="ready", needs_reboot=True)
        self.await_agent(self.other, state="ready", needs_reboot=False)
        self.assertEqual(self.job("backup")["phase"], "running")

        self.locksmith("resume")
        self.guest.run("touch /run/end-job")
        self.await_drained()
        self.locksmith("pause")
        self.check_traffic_returns("the pause")
        self.assertEqual((self.job("backup")["phase"], len(self.recorder.reports("started"))), ("succeeded", 1))
        self.assertEqual(self.guest.boot_id(), self.boots["g1"])
        self.assertEqual(self.requests.failures, [])
        print(f"{len(self.requests.results)} requests, without a failure", flush=True)

    def test_the_last_healthy_instance_is_not_taken(self):
        def check_blocked():
            self.await_machine(self.guest, blocked_by="service")
            self.assertRegex(next(row["detail"] for row in self.locksmith("machines")["machines"] if row["host"] == "g1"), "service web .*g2:web")
            failures = list(self.requests.failures)
            self.assertEqual(self.servers(MANY_REQUESTS), {"g1"})
            self.assertEqual(self.requests.failures, failures)
            self.assertEqual(self.locksmith("status")["holders"], [])

        self.guest.write({STEP_FILE: STEP}, 0o755)
        self.other.run(BREAK_WEB)
        slow_wait("the balancer drops g2", lambda: {self.request(number) for number in range(20)} == {"g1"}, ignore=OSError)
        self.need_reboot(self.guest)
        check_blocked()
        self.assertNotIn(("g1", "drain"), self.events())

        self.other.run(REPAIR_WEB)
        self.await_drained()
        self.other.run(BREAK_WEB)
        self.check_traffic_returns("g2 began to fail")
        check_blocked()
        self.assertEqual(self.guest.boot_id(), self.boots["g1"])


class MixedReleases(RolloutTest):
    """g1 and g2 are upgraded, and g3 keeps the packages of the last release. With three machines, the service's minimum holds nobody back."""

    guest_count = 3
    locksmith_overrides = {**RolloutTest.locksmith_overrides, "FAILURE_PAUSE": "1m"}

    @classmethod
    def packages(cls):
        return released_packages()

    def setUp(self):
        for guest in self.guests[:2]:
            self.install(guest, self.new_packages)
        super().setUp()

    def test_a_vanished_service_and_a_dying_machine_stop_the_rollout(self):
        """One reboot serves both failures, because a boot is the slowest part."""
        first, new, old = self.guests
        first.write({UPDATE_UNIT: REMOVING_UPDATE})
        first.run("systemctl enable --no-reload bad-update")
        self.need_reboot(first)
        self.await_event(first, "drain")
        for guest in (new, old):
            guest.write({STEP_FILE: STEP}, 0o755)
            self.need_reboot(guest)
        first.await_boot(self.boots["g1"])
        self.await_machine(first, regressed=True)
        self.check_frozen("instance of web is missing")
        self.assertEqual(self.requests.failures, [])

        self.locksmith("pause")
        first.run(f"mv /root/web.toml {SERVICE_FILE}")
        self.await_release()
        self.crash(first)
        self.locksmith("resume")
        self.await_machine(new, blocked_by="trial")  # the default one, because g3 could not read a policy with another
        self.check_frozen("stopped reporting")
        self.await_event(new, "failure")

        self.locksmithctl("accept", "g1")
        for count in (1, 2):
            reports = slow_wait("the next machine drains", lambda: self.recorder.reports("flushing")[count - 1:], details=self.events)
            self.withdraw_need(self.group[reports[0].host])
        self.assertCountEqual([report.host for report in self.recorder.reports("flushing")], ["g2", "g3"])

    def check_frozen(self, cause):
        for guest in self.guests[1:]:
            self.await_machine(guest, blocked_by="frozen")
        self.check_rollout_stops_at_g1(cause)

    def withdraw_need(self, guest):
        guest.run("rm /run/reboot-required; systemctl reload locksmithd")
        self.await_machine(guest, state="idle")

    def crash(self, guest):
        guest.run("(sleep 3; echo c >/proc/sysrq-trigger) &>/dev/null &")  # after the response has left
        guest.await_output("Kernel panic")
        self.group.kill(guest)  # a kernel spins after its panic
