#!/usr/bin/env python3
"""What interrupts a drain, and what stops a rollout after a reboot. interruptions.py BIN_DIRECTORY [TEST...]"""
import shutil

from harness import main, wait_for
from standin import FleetTest, Machine

SERVICES = """# locksmithd: monitor
case $1 in
  gate) [ ! -e "$HERE/last" ] || { echo web needs this machine; exit 75; } ;;
  drain) touch "$HERE/drained" ;;
  undrain) rm -f "$HERE/drained" ;;
  check | health) [ ! -e "$HERE/sick" ] || { echo web fails; exit 1; } ;;
esac"""


class Interruptions(FleetTest):
    def machine(self, name):
        machine = Machine(self, name)
        machine.add_step("20-services", SERVICES)
        machine.touch("need")
        return machine

    def draining(self, name="a"):
        machine = self.machine(name)
        machine.add_step("30-slow", 'echo $1 >>"$HERE/calls"; [ $1 != drain ] || { echo waiting for backup; sleep 600; }')
        self.await_drain(machine.start_daemon())
        return machine

    def await_drain(self, machine):
        machine.await_state("step 30-slow: waiting for backup", stage="draining")

    def await_undone(self, machine, detail="", **fields):
        machine.await_state(detail, slot=0, **fields)
        self.assertFalse(machine.has("drained") or machine.has("reboot"))

    def test_a_running_step_is_stopped_and_the_drain_undone(self):
        machine = self.draining()
        wait_for("the group sees the step's line", lambda: "waiting for backup" in self.locksmithctl("machines").stdout)
        self.locksmithctl("pause")
        self.await_undone(machine, blocked_by="paused")
        self.locksmithctl("resume")
        self.await_drain(machine)
        machine.touch("last")
        self.await_undone(machine, "web needs this machine", blocked_by="service", needs_person=False)
        (machine.folder / "last").unlink()
        self.await_drain(machine)
        (machine.folder / "need").unlink()
        self.await_undone(machine, stage="idle")
        machine.touch("need")
        self.await_drain(machine)
        self.locksmithctl("group", "set", "slots=0")
        self.locksmithctl("evict", "a", "--force")
        self.await_undone(machine, stage="queueing")
        self.assertNotIn(("a", "failure"), self.events())
        self.assertEqual(set((machine.folder / "calls").read_text().split()), {"gate", "drain", "undrain"})

    def test_a_replaced_cluster_undoes_the_drain_and_stops_reboots_until_a_resume(self):
        machine = self.draining()
        self.cluster.kill()
        for member in self.cluster.members:
            shutil.rmtree(member.directory)
        self.cluster.start()
        self.await_undone(machine, "resume", blocked_by="restore", needs_person=True)
        self.await_event(machine, "failure")
        wait_for("the check fails", lambda: self.locksmithctl("status", "--check", code=None).returncode == 3)
        self.others.kill(machine.daemon)
        self.await_undone(machine.start_daemon(), blocked_by="restore", stage="waiting")
        self.locksmithctl("resume")
        self.await_drain(machine)

    def test_a_rollback_that_forgets_a_slot_pauses_the_group_and_a_restart_does_not(self):
        self.cluster.kill()
        for member in self.cluster.members:
            shutil.copytree(member.directory, f"{member.directory}.image")
        self.cluster.start()
        first = self.draining()
        second = self.machine("b").start_daemon()
        second.await_state("", stage="queueing")
        self.cluster.kill()
        self.cluster.start()
        self.assertNotIn("paused", self.locksmithctl("status").stdout)
        self.cluster.kill()
        for member in self.cluster.members:
            shutil.rmtree(member.directory)
            shutil.move(f"{member.directory}.image", member.directory)
        self.cluster.start()
        for machine in first, second:
            self.await_undone(machine, "rolled back", blocked_by="paused")
        self.others.kill(second.daemon)
        self.locksmithctl("resume")
        self.await_drain(first)

    def test_an_instance_that_fails_after_the_release_stops_the_others_but_not_its_own_fix(self):
        first = self.machine("a").start_daemon()
        first.reboot()
        self.await_event(first, "return")
        second = self.draining("b")
        first.touch("sick")
        self.await_undone(second, stage="queueing")
        self.assertIn("web fails", self.locksmithctl("status", "--check", code=3).stdout)
        self.others.kill(first.daemon)
        first.start_daemon().await_state(regressed=True)
        self.locksmithctl("need-reboot", "a")
        first.await_reboot_request()
        self.assertEqual(self.events().count(("b", "drain")), 1)
        (first.folder / "sick").unlink()
        first.reboot()
        self.await_drain(second)

    def test_a_machine_that_fails_under_traffic_says_so_at_once_and_is_drained_for_its_fix(self):
        self.locksmithctl("set-max", "2")
        first = self.machine("a")
        first.start_daemon().await_reboot_request()
        first.flags = ["--health-hold", "4s", "--failure-pause", "10m"]
        first.reboot()
        first.await_state("healthy for", stage="verifying")
        first.touch("sick")
        first.await_state(stage="verifying", needs_person=True, regressed=True)
        wait_for("the group knows", lambda: "regressed" in self.locksmithctl("machines").stdout)
        self.machine("b").start_daemon().await_state(blocked_by="frozen")
        self.locksmithctl("need-reboot", "a")
        first.await_reboot_request()
        self.assertTrue(first.has("drained"))
        self.assertNotIn(("b", "drain"), self.events())


if __name__ == "__main__":
    main()
