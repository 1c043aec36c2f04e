#!/usr/bin/env python3
"""What keeps one machine from rebooting, what it runs around its reboot, and how it reports trouble. guards.py BIN_DIRECTORY [TEST...]"""
import json
import os
import subprocess
import time

from harness import main, wait_for
from standin import FleetTest, Machine


class GuardsTest(FleetTest):
    def log_of(self, machine):
        return (machine.folder / "log").read_text().splitlines() if machine.has("log") else []

    def machine_with_steps(self, *flags):
        machine = Machine(self, "a", "--pre-hook", 'echo pre-hook >>"$HERE/log"', "--post-hook", 'echo post-hook >>"$HERE/log"', *flags)
        for name in ("40-late", "20-early"):
            machine.add_step(name, f'case $1 in *drain) echo "{name} $1" >>"$HERE/log";; esac\n'
                                   f'while [ -e "$HERE/hold-{name}-$1" ]; do sleep 0.05; done\n'
                                   f'[ ! -e "$HERE/fail-{name}-$1" ] || {{ echo noise; echo "not $1 now" >&2; exit 1; }}')
        machine.add_step("30-old.dpkg-old", "exit 1")
        (machine.steps / "30-masked").symlink_to("/dev/null")
        machine.touch("need")
        return machine

    def reboot_by_hand(self, *words, group="web"):
        command = [self.cluster.program("locksmithctl_as"), "root", "--endpoints", self.endpoints, "--group", group, "--machine", "id-a", "--boot", "1"]
        return subprocess.run([*command, "reboot", "--reboot-command", "echo REBOOT", *words], capture_output=True, text=True, timeout=120, check=False)

    def close_window(self):
        self.locksmithctl("group", "set", f"windows={time.strftime('%H:%M', time.gmtime(time.time() + 6 * 3600))} 1h")

    def test_steps_and_hooks_are_undone_in_reverse_and_a_step_has_a_say_in_health(self):
        machine = self.machine_with_steps()
        machine.touch("fail-20-early-health")
        machine.start_daemon().reboot()
        machine.await_state("step 20-early exited with code 1: not health now", stage="verifying", blocked_by="health")
        self.assertEqual(self.log_of(machine), ["20-early drain", "40-late drain", "pre-hook", "post-hook", "40-late undrain", "20-early undrain"])
        self.assertEqual(self.holders(), ["a"])
        (machine.folder / "fail-20-early-health").unlink()
        self.await_event(machine, "return")
        self.assertEqual([event for _, event in self.events() if event != "failure"], ["drain", "reboot", "return"])
        self.assertEqual(self.holders(), [])

    def test_a_daemon_that_is_killed_half_way_undoes_every_step(self):
        machine = self.machine_with_steps()
        machine.touch("hold-40-late-drain")
        machine.start_daemon()
        wait_for("the drain is half done", lambda: "40-late drain" in self.log_of(machine))
        self.others.kill(machine.daemon)
        self.locksmithctl("pause")
        machine.start_daemon().await_state(stage="queueing", blocked_by="paused")
        self.assertEqual(self.log_of(machine)[2:], ["post-hook", "40-late undrain", "20-early undrain"])
        self.await_event(machine, "cancel")
        self.assertFalse(machine.has("reboot"))

    def test_a_closed_gate_prevents_the_drain_and_one_that_closes_during_it_prevents_the_reboot(self):
        machine = self.machine_with_steps("--gate-command", '[ ! -e "$HERE/alert" ] || { echo DiskFull fires; exit 1; }')
        machine.touch("alert")
        machine.touch("hold-40-late-drain")
        state = machine.start_daemon().await_state("DiskFull fires", stage="waiting", blocked_by="gate")
        self.assertEqual(state["needed_since_ms"], (machine.folder / "need").stat().st_mtime_ns // 1_000_000)
        self.assertEqual((self.log_of(machine), self.holders()), ([], []))
        (machine.folder / "alert").unlink()
        machine.await_state(stage="draining")
        machine.touch("alert")
        (machine.folder / "hold-40-late-drain").unlink()
        machine.await_state("DiskFull fires", stage="waiting")
        self.assertEqual(self.log_of(machine)[-1], "20-early undrain")
        self.assertFalse(machine.has("reboot"))

    def test_a_freeze_during_the_drain_calls_the_reboot_off(self):
        self.locksmithctl("group", "set", "unhealthy_max=0")
        other = Machine(self, "b", "--health-command", 'test ! -e "$HERE/sick"').start_daemon()
        machine = self.machine_with_steps()
        machine.touch("hold-40-late-drain")
        machine.start_daemon().await_state(stage="draining")
        other.touch("sick")
        wait_for("a freeze", lambda: json.loads(self.locksmithctl("-o", "json", "status").stdout)["state"] == "frozen")
        (machine.folder / "hold-40-late-drain").unlink()
        machine.await_state(stage="queueing", blocked_by="frozen")
        self.assertFalse(machine.has("reboot"))

    def test_a_health_command_that_the_drain_breaks_waits_for_the_undrain_and_the_others_do_not(self):
        machine = Machine(self, "a", "--pre-hook", 'touch "$HERE/noout"', "--post-hook", 'rm -f "$HERE/noout"',
                          "--health-command", '! test -e "$HERE/noout"', "--health-command", '! test -e "$HERE/sick"')
        machine.touch("need")
        machine.start_daemon().await_reboot_request()
        machine.touch("sick")
        machine.reboot()
        machine.await_state("sick", stage="checking", blocked_by="health")
        self.assertTrue(machine.has("noout"))
        (machine.folder / "sick").unlink()
        self.await_event(machine, "return")
        self.assertFalse(machine.has("noout"))

    def test_machines_that_can_never_reboot_need_an_operator(self):
        self.locksmithctl("group", "set", "windows=mon-thu 02:00 3h", group="window")
        cases = {"need": ["--need-command", "needrestartt -b"], "drain": ["--pre-hook", "false"],
                 "window": ["--window-start", "Sat 02:00", "--window-length", "2h"], "reboot": ["--reboot-command", ""], "gate": [],
                 "cluster": ["--member", "mistyped"]}
        machines = {cause: Machine(self, cause, *flags, group=cause) for cause, flags in cases.items()}
        (machines["gate"].steps / "50-forgotten").write_text("#!/bin/sh\n")
        for cause, machine in machines.items():
            if cause != "need":
                machine.touch("need")
            machine.start_daemon()
        for cause, machine in machines.items():
            machine.await_state(blocked_by=cause, needs_person=True)
            self.await_event(machine, "failure")
            wait_for("the check fails", lambda: self.locksmithctl("status", "--check", group=cause, code=None).returncode == 3)
        self.assertIn("there is no group", self.locksmithctl("status", "--check", group="mistyped").stderr)

    def test_a_gate_that_times_out_needs_an_operator(self):
        machine = Machine(self, "slow", "--gate-command", "sleep 60", "--health-timeout", "1s")
        machine.touch("need")
        machine.start_daemon().await_state(blocked_by="gate", needs_person=True)

    def test_the_strategy_reboot_obeys_a_pause(self):
        self.locksmithctl("set-max", "1")
        self.locksmithctl("pause")
        machine = Machine(self, "free", "--strategy", "reboot")
        machine.touch("need")
        machine.start_daemon().await_state(stage="waiting", blocked_by="paused")
        self.assertFalse(machine.has("reboot"))
        self.locksmithctl("resume")
        wait_for("the reboot", lambda: machine.has("reboot"))

    def test_the_spacing_counts_from_the_release_unless_an_old_release_has_set_it(self):
        def is_resting():
            return bool(self.cluster.ctl("get", "/conclave/reboot/web//rest").stdout)

        self.cluster.ctl("put", "/conclave/reboot/web", '{"version": 1, "slots": 1, "spacing": "1h"}')
        machine = Machine(self, "a").start_daemon()
        for expected in (False, True):
            machine.touch("need")
            machine.await_reboot_request()
            self.assertEqual(any("spacing" in warning for warning in machine.state()["warnings"]), not expected)
            self.cluster.ctl("del", "/conclave/reboot/web//rest")  # as if the reboot took longer than the spacing
            machine.reboot()
            machine.await_state(stage="idle", slot=0)
            self.assertEqual(is_resting(), expected)
            self.locksmithctl("group", "set", "spacing=1h")

    def test_a_sentinel_that_an_update_creates_just_after_the_boot_gets_one_more_reboot(self):
        machine = Machine(self, "a")
        for boot in range(3):
            machine.touch("need")
            os.utime(machine.folder / "need", (1000 + boot, 1000 + boot))
            machine.start_daemon()
            if boot < 2:
                machine.await_reboot_request()
                machine.go_down()
        machine.await_state("even after a reboot", needs_person=True)

    def test_a_machine_that_runs_the_whole_cluster_reboots_with_a_warning(self):
        machine = Machine(self, "a")
        machine.touch("need")
        machine.start_daemon().await_reboot_request()
        self.assertIn("warning: this machine runs conclave member n1, and the cluster has no quorum without it", machine.daemon.output())

    def test_a_reboot_by_hand_goes_through_the_daemon_and_its_guards(self):
        machine = self.machine_with_steps()
        (machine.folder / "need").unlink()
        self.close_window()
        machine.start_daemon()
        wait_for("the daemon reports", lambda: "idle" in self.locksmithctl("machines").stdout)
        refused = self.reboot_by_hand()
        self.assertEqual((refused.returncode, refused.stdout), (3, ""), refused)
        self.assertIn("the reboot window is closed", refused.stderr)
        mistyped = self.reboot_by_hand(group="wbe")
        self.assertEqual((mistyped.returncode, mistyped.stdout), (3, ""), mistyped)
        self.assertIn("use --group web", mistyped.stderr)
        machine.await_state(stage="idle", needs_reboot=False)
        self.locksmithctl("group", "set", "windows=none")
        accepted = self.reboot_by_hand("--wait", "1m")
        self.assertEqual(accepted.returncode, 0, accepted)
        self.assertNotIn("REBOOT", accepted.stdout)
        machine.await_reboot_request()
        self.assertEqual(self.log_of(machine), ["20-early drain", "40-late drain", "pre-hook"])

    def test_a_reboot_by_hand_without_a_daemon_keeps_to_the_window_and_warns(self):
        self.close_window()
        refused = self.reboot_by_hand()
        self.assertEqual((refused.returncode, refused.stdout, self.holders()), (3, "", []), refused)
        self.locksmithctl("group", "set", "windows=none")
        accepted = self.reboot_by_hand()
        self.assertIn("REBOOT", accepted.stdout)
        self.assertIn("no drain or gate command runs", accepted.stderr)


if __name__ == "__main__":
    main()
