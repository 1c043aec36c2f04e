#!/usr/bin/env python3
"""A good update finishes in a noisy fleet without an operator, and a crash loop still stops a bad one. noise.py BIN_DIRECTORY [TEST...]

FLEET_SIZE sets the number of machines.
"""
import os
import time

from harness import main, wait_for
from standin import FleetTest, Machine
from updates import Host

SIZE = int(os.environ.get("FLEET_SIZE", 4))
# It counts its runs, and fails once in as many runs as the file `period` says.
PROBE = 'cd "$HERE"; read period <period; echo >>runs; [ $(($(wc -l <runs) % period)) != 0 ] || { echo lost probe; exit 1; }'
NEVER = 1_000_000
# The hold has six runs, as with the defaults.
TIMING = ["--health-interval=300ms", "--health-hold=1800ms", "--check-interval=2s", "--retry-pause=300ms", "--failure-pause=10m", "--presence-ttl=30s"]


class NoisyFleet(FleetTest):
    def setUp(self):
        super().setUp()
        self.locksmithctl("group", "set", "trial=3s")
        self.hosts = [Host(self, number) for number in (1, 2)]
        self.machines = self.hosts + [Machine(self, f"m{number}") for number in range(3, SIZE + 1)]
        for host in self.hosts:
            host.add_instance("web", "blue", 80)
        for number, machine in enumerate(self.machines):
            machine.flags = [*TIMING, "--health-command", PROBE]
            (machine.folder / "runs").write_text("\n" * (37 * number))
            self.fail_every(NEVER, machine)
            machine.boot() if machine in self.hosts else machine.start_daemon()
        for host in self.hosts:
            host.await_instance("web", "blue", "up")

    def fail_every(self, runs, machine):
        (machine.folder / "draft").write_text(f"{runs}\n")
        (machine.folder / "draft").rename(machine.folder / "period")

    def roll_out(self, before_boot=lambda machine: None):
        began, waiting = time.monotonic(), list(self.machines)
        returns = sum(event == "return" for _, event in self.events())
        for machine in waiting:
            machine.touch("need")
        while waiting:
            machine = wait_for("the next reboot", lambda: next((one for one in waiting if one.has("reboot")), None), details=lambda: self.locksmithctl("status").stdout)
            waiting.remove(machine)
            before_boot(machine)
            machine.reboot()
        wait_for("all are back", lambda: sum(event == "return" for _, event in self.events()) == returns + SIZE)
        for machine in self.machines:
            machine.await_state(stage="idle", needs_reboot=False)
        return time.monotonic() - began

    def test_a_good_update_finishes(self):
        def change(machine):
            machine.flags[-1] = f"true; {PROBE}"
            if machine in self.hosts:  # the other one is on probation
                other, = set(self.hosts) - {machine}
                (other.services / "blue.toml").rename(other.services / "green.toml")

        quiet = self.roll_out()
        for machine in self.machines:
            self.fail_every(100, machine)
        noisy = self.roll_out(change)
        print(f"{SIZE} machines: {quiet:.0f} s quiet, {noisy:.0f} s with noise")
        self.assertEqual({event for _, event in self.events()}, {"drain", "reboot", "return"})
        self.locksmithctl("status", "--check")

    def test_a_crash_loop_stops_the_rollout_at_the_first_machine(self):
        first, *others = self.machines
        first.touch("need")
        first.reboot()
        self.await_event(first, "return")
        self.fail_every(2, first)
        self.await_event(first, "failure")
        for machine in others:
            machine.touch("need")
        for machine in others:
            machine.await_state("lost probe", blocked_by="frozen")
        self.assertEqual({name for name, event in self.events() if event == "reboot"}, {first.name})
        self.fail_every(NEVER, first)
        self.locksmithctl("accept", "--all")
        wait_for("the rollout goes on", lambda: any(machine.has("reboot") for machine in others))


if __name__ == "__main__":
    main()
