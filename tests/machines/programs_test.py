"""The units of locksmith, the scheduler and discovery, beside a cluster of one member."""
import json

from fleet.case import MEMBER_SETTINGS, PACKAGES, TTL_SECONDS, MachineTest, locksmith_settings, member_settings, toml
from fleet.guest import slow_wait
from fleet.image import DEBIAN_13
from fleet.recorder import COMMAND as REPORT
from harness import Group

UNITS = "conclaved locksmithd conclave-scheduler-agent conclave-discovery-agent"
LOCKSMITH = "/etc/default/locksmithd"
# Its cleanup takes time, and reaches the test only while the machine has its network.
JOB = f'trap "sleep 3; {REPORT} cleaned $CONCLAVE_JOB; exit 1" TERM; {REPORT} started $CONCLAVE_JOB; sleep 3000 & wait'


class OnEachRelease:
    """The member, and the tests that depend on the version of systemd."""

    def setUp(self):
        super().setUp()
        self.guest.run(f"systemctl disable --now {UNITS}; systemctl reset-failed; rm -rf /var/lib/conclave/data /var/lib/locksmith /run/reboot-required")
        self.guest.write({MEMBER_SETTINGS: member_settings(self.guest), LOCKSMITH: locksmith_settings(),
                          "/etc/default/conclave-scheduler": f"AGENT_FLAGS=--ttl {TTL_SECONDS}\n",
                          "/etc/default/conclave-discovery": f"AGENT_FLAGS=--address {self.guest.address} --ttl {TTL_SECONDS}\n"})
        self.guest.run("systemctl enable --now conclaved")
        self.await_writable()

    def start_locksmith(self, **settings):
        self.guest.write({LOCKSMITH: locksmith_settings(**settings)})
        self.guest.run("systemctl enable --now locksmithd")
        self.await_machine(self.guest, present=True)

    def test_a_job_above_its_memory_limit_is_killed_despite_swap(self):
        def run(name, limit_mib, used_mib, meanwhile):
            # dd has filled its buffer when its first byte arrives, and keeps it while the pipe is open. Linux 6.12 would drop pages of zeros.
            job = f"{REPORT} group $(</proc/self/cgroup); yes | dd iflag=fullblock bs={used_mib}M count=1 | {{ head -c1; {meanwhile}; }}"
            self.call("conclave-scheduler", "submit", "--id", name, "--attempts", 1, "--memory-mib", limit_mib, "--", "bash", "-c", job)
            slow_wait("the job ends", lambda: self.job(name)["phase"] in ("succeeded", "dead"), details=lambda: self.job(name))
            return self.job(name)

        def check_killed(name, limit_mib, used_mib):
            job = run(name, limit_mib, used_mib, "sleep 30")
            self.assertEqual([one.get("reason") for one in job["runs"].values()], [f"the run exceeded its {limit_mib} MiB of memory"], job)

        self.guest.run("fallocate -l 512M /swap; chmod 600 /swap; mkswap /swap; swapon /swap; systemctl start conclave-scheduler-agent")
        self.addCleanup(self.guest.run, "systemctl stop conclave-scheduler-agent; systemctl revert conclave-scheduler-agent; swapoff /swap; rm /swap")
        self.own(Group(self.folder)).spawn("scheduler", self.command("conclave-scheduler", "scheduler", "--agent-ttl", TTL_SECONDS))
        self.assertEqual(run("small", 64, 16, "sleep 3")["phase"], "succeeded")
        self.assertEqual("/run-" in self.recorder.texts("group")[0], self.releases == [DEBIAN_13])
        check_killed("large", 16, 64)

        # As on a machine that is short of memory, the kernel now swaps a job out before it reaches its own limit.
        self.guest.run("systemctl set-property --runtime conclave-scheduler-agent MemoryMax=64M")
        self.assertEqual(run("unlimited", 0, 160, f"{REPORT} swapped $(grep VmSwap /proc/$(pidof dd)/status)")["phase"], "succeeded")
        swapped_mib = int(self.recorder.texts("swapped")[0].split()[1]) // 1024
        print(f"a job without a limit had {swapped_mib} MiB in swap", flush=True)
        self.assertGreater(swapped_mib, 64)
        check_killed("swapped", 96, 160)

    def test_a_reload_of_locksmithd_checks_at_once_and_applies_no_settings(self):
        # Within the hour, only a reload makes the daemon run the command again.
        settings = {"CHECK_INTERVAL": "1h", "NEED_COMMAND": f"test -e /run/needed || ! {REPORT} checked"}
        self.start_locksmith(**settings)
        self.locksmith("pause")
        slow_wait("the first check ends", lambda: self.recorder.reports("checked"))
        self.guest.run("touch /run/needed")
        pid = self.guest.run("systemctl show --value -p MainPID locksmithd")
        self.await_machine(self.guest, reboot_needed=False)
        self.guest.run("systemctl reload locksmithd")
        self.await_machine(self.guest, reboot_needed=True)

        self.guest.write({LOCKSMITH: locksmith_settings(**{**settings, "NEED_COMMAND": f"! {REPORT} new"})})
        self.assertNotEqual(self.guest.attempt("rm /run/needed; systemctl reload locksmithd").code, 0)
        self.guest.await_success("journalctl -u locksmithd | grep 'takes effect only with: systemctl restart locksmithd'")
        self.await_machine(self.guest, reboot_needed=False)
        self.assertEqual(self.recorder.reports("new"), [])
        self.assertCountEqual(self.guest.run("systemctl show --value -p MainPID -p ActiveState locksmithd").split(), [pid, "active"])
        self.assertEqual(self.guest.system_state(), "running")
        self.guest.run("systemctl restart locksmithd; systemctl reload locksmithd")
        slow_wait("the new settings are in use", lambda: self.recorder.reports("new"))


class ProgramsOnDebian13(OnEachRelease, MachineTest):
    """Its systemd lets the agent give each job a control group."""

    releases = [DEBIAN_13]


class Programs(OnEachRelease, MachineTest):
    def test_hooks_mount_and_unmount_for_the_whole_machine(self):
        self.guest.run("mkdir -p /srv/old /srv/data; mount -t tmpfs old /srv/old")
        self.start_locksmith(PRE_HOOK=f"umount /srv/old && touch $HOME/drained && {REPORT} mounts $(grep -c /srv/old /proc/1/mounts)",
                             POST_HOOK="mount -t tmpfs data /srv/data")
        boot = self.guest.boot_id()
        self.guest.run("touch /run/reboot-required")
        self.guest.await_boot(boot)
        self.await_release()
        self.assertEqual(self.recorder.texts("mounts"), ["0"])
        self.guest.run("grep /srv/data /proc/1/mounts; test -e /root/drained")

    def test_a_stop_or_a_reboot_ends_jobs_in_order(self):
        self.own(Group(self.folder)).spawn("scheduler", self.command("conclave-scheduler", "scheduler", "--agent-ttl", TTL_SECONDS))
        self.guest.run("systemctl enable conclave-scheduler-agent")
        for name, end in (("stop", lambda: self.guest.run("systemctl stop conclave-scheduler-agent")), ("reboot", self.guest.reboot)):
            self.guest.run("systemctl start conclave-scheduler-agent")
            self.call("conclave-scheduler", "submit", "--id", name, "--attempts", 1, "--grace", "30s", "--", "bash", "-c", JOB)
            slow_wait("the job starts", lambda: name in self.recorder.texts("started"))
            self.guest.run("systemctl restart conclave-scheduler-agent; pgrep -x sleep -u conclave-agent")
            self.assertNotIn(name, self.recorder.texts("cleaned"))
            end()
            self.assertIn(name, self.recorder.texts("cleaned"))
            self.await_writable()
            slow_wait("the job is dead", lambda: self.job(name)["phase"] == "dead", details=lambda: self.job(name))
            # Only the agent's own report has the exit code; the end of its lease would give none.
            self.assertEqual([(run["reason"], run.get("exit_code")) for run in self.job(name)["runs"].values()], [("the agent is shutting down", 1)])
        self.assertEqual(self.recorder.texts("started"), ["stop", "reboot"])

    def test_only_a_purge_forgets_that_a_unit_was_enabled(self):
        def states():
            return self.guest.attempt("set +e; systemctl is-enabled locksmithd locksmith-fleetlock; systemctl is-active locksmithd locksmith-fleetlock").output.split()

        self.start_locksmith()
        self.guest.run(f"dpkg -r conclave-locksmith; if pidof locksmithd; then exit 1; fi; dpkg -i {PACKAGES}/conclave-locksmith_*.deb")
        self.assertEqual(states(), ["enabled", "disabled", "active", "inactive"])
        self.guest.run(f"dpkg -P conclave-locksmith; dpkg -i {PACKAGES}/conclave-locksmith_*.deb")
        self.assertEqual(states(), ["disabled", "disabled", "inactive", "inactive"])

    def test_a_crash_of_locksmithd_shows_as_trouble(self):
        self.start_locksmith()
        self.guest.run("systemctl kill --signal=KILL locksmithd")
        self.guest.await_success("systemctl is-failed locksmithd-crashed && systemctl is-active locksmithd")

    def test_a_crash_of_a_sandboxed_unit_shows_as_trouble(self):
        self.guest.run("systemctl start conclave-discovery-agent; systemctl kill --signal=KILL conclave-discovery-agent")
        self.guest.await_success("systemctl is-failed conclave-discovery-agent-crashed && systemctl is-active conclave-discovery-agent")

    def test_an_inhibited_machine_is_not_drained(self):
        self.guest.run("systemd-run --unit=updater systemd-inhibit --what=shutdown --who=updater sleep 3000")
        self.addCleanup(self.guest.run, "systemctl stop locksmithd updater")
        self.guest.await_success("systemd-inhibit --list | grep updater")
        self.start_locksmith(PRE_HOOK=f"{REPORT} hook")
        self.guest.run("touch /run/reboot-required")
        self.await_machine(self.guest, blocked_by="inhibitor")
        status = self.locksmith("status")
        self.assertEqual((status["holders"], status["queue"], self.locksmith("history")["history"]), ([], [], []))
        self.assertEqual(self.recorder.texts("hook") + self.recorder.texts("event"), [])

    def test_a_machine_without_dbus_needs_an_operator(self):
        self.assertIn("dbus", self.guest.run("dpkg-query --show --showformat='${Depends}' conclave-locksmith"))
        self.guest.write({LOCKSMITH: locksmith_settings() + "DBUS_SYSTEM_BUS_ADDRESS=unix:path=/run/no-bus\n"})
        self.guest.run("systemctl start locksmithd; touch /run/reboot-required")
        self.await_machine(self.guest, needs_person=True, blocked_by="reboot")

    def test_locksmithctl_uses_the_daemons_settings(self):
        self.guest.write({MEMBER_SETTINGS: member_settings(self.guest, {"listen-client": f"{self.guest.address}:7400"})})
        self.guest.run("systemctl restart conclaved")
        self.start_locksmith(ENDPOINTS=self.endpoints)
        status = json.loads(self.guest.run("locksmithctl -o json status"))
        self.assertEqual((status["group"], status["machines"]), ("fleet", 1))

    def test_discovery_reads_private_files_and_heartbeats_in_tmp(self):
        service = toml({"name": "private", "port": 80}) + "[[check]]\n" + toml({"heartbeat": "/tmp/alive", "within": 3000})
        self.guest.write({"/etc/conclave/services.d/private.toml": service, "/tmp/alive": ""}, 0o600)
        self.addCleanup(self.guest.run, "rm /etc/conclave/services.d/private.toml")
        self.guest.run("systemctl start conclave-discovery-agent")
        slow_wait("the service gets traffic", lambda: f"{self.guest.address}:80" in self.call("conclave-discovery", "render", "--template", "haproxy", "--tag", "*"),
                  details=lambda: self.call("conclave-discovery", "show", "private"))
