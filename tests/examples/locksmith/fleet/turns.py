#!/usr/bin/env python3
"""When a machine with traffic and jobs goes down, and how much of it drains. turns.py BIN_DIRECTORY [TEST...]"""
import json
import subprocess
import time

from harness import TIMEOUT, main, wait_for
from standin import FleetTest
from web_host import WebHost


class WebTest(FleetTest):
    def start(self, *hosts):
        self.others.spawn("scheduler", [self.cluster.program("conclave-scheduler"), "--endpoints", self.endpoints, "scheduler"])
        for host in hosts:
            host.boot()
        for host in hosts:
            host.await_instance("web", "web", "up")
            wait_for(f"{host.name} takes jobs", lambda: host.agent_state() == "ready")
        wait_for("all daemons report", lambda: self.locksmithctl("machines").stdout.split().count("idle") == len(hosts))
        return hosts

    def start_job(self, host):
        """It runs until the machine has the file `end-job`."""
        script = f'cd "{host.folder}"; touch job; timeout 200 sh -c "until [ -e end-job ]; do sleep 0.1; done"'
        self.call("conclave-scheduler", "submit", "--id", "backup", "--label", f"name={host.name}", "--attempts", 1, "--", "sh", "-c", script)
        self.addCleanup(host.touch, "end-job")
        wait_for("the job runs", lambda: host.has("job"))

    def job_phase(self):
        return json.loads(self.call("conclave-scheduler", "--json", "show", "backup").stdout)["jobs"]["backup"]["phase"]

    def end_job(self, host):
        self.assertEqual(self.job_phase(), "running")
        host.touch("end-job")
        wait_for("the job succeeds", lambda: self.job_phase() == "succeeded")


class Operators(WebTest):
    def setUp(self):
        super().setUp()
        self.locksmithctl("set-max", 2)
        self.held, self.other, _ = self.start(*(WebHost(self, number) for number in (1, 2, 3)))

    def on_held_machine(self, *words):
        command = [self.cluster.program("locksmithctl_as"), "root", "--endpoints", self.endpoints, "--group", "web", "--machine", "id-m1", "--boot", "1"]
        done = subprocess.run([*command, *words], capture_output=True, text=True, timeout=2 * TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done)

    def check_only_a_reboot_by_hand_takes_it_down(self, reason):
        held, other = self.held, self.other
        held.touch("need")
        held.await_state(reason, blocked_by="operator")
        wait_for("`machines` shows the reason", lambda: reason in self.locksmithctl("machines").stdout)
        self.locksmithctl("need-reboot", "m1")
        other.touch("need")
        other.reboot()
        self.await_event(other, "return")
        held.await_state(reason, blocked_by="operator")
        self.assertNotIn(("m1", "drain"), self.events())

        self.on_held_machine("reboot", "--reboot-command", "false", "--wait", "1m")
        held.await_reboot_request()
        self.assertTrue(held.has("pre-hook"))
        held.reboot()
        self.await_event(held, "return")
        self.assertEqual(self.holders(), [])

    def test_a_lock_keeps_the_machine_up(self):
        self.on_held_machine("lock", "--reason", "disk swap")
        self.check_only_a_reboot_by_hand_takes_it_down("disk swap")

    def test_a_maintenance_keeps_the_machine_up(self):
        self.call("conclave-discovery", "maintenance", "start", "m1", "--reason", "firmware flash")
        self.held.await_instance("web", "web", "draining")
        self.check_only_a_reboot_by_hand_takes_it_down("firmware flash")


class Drains(WebTest):
    def test_a_wait_for_a_job_ends_with_the_window(self):
        host, other = WebHost(self, 1), WebHost(self, 2)
        host.add_step("15-before-discovery", '[ "$1" != drain ] || touch "$HERE/went-on"')
        self.start(host, other)
        self.start_job(host)
        host.touch("need")
        host.await_state("waiting for jobs to end: backup", stage="draining")
        now = time.gmtime()
        self.locksmithctl("group", "set", f"windows={time.strftime('%H:%M', now)} {now.tm_sec + 3}s")
        host.await_state(stage="waiting", blocked_by="window", slot=0)
        wait_for("it takes jobs again", lambda: host.agent_state() == "ready")
        self.end_job(host)
        host.await_instance("web", "web", "up")
        self.assertEqual([file for file in ("went-on", "pre-hook", "reboot") if host.has(file)], [])

        self.locksmithctl("group", "set", "windows=none")
        host.await_reboot_request()
        self.assertTrue(host.has("went-on") and host.has("pre-hook"))

    def test_the_deploy_of_one_service_leaves_the_other_its_traffic_and_waits_for_no_job(self):
        host, other = WebHost(self, 1), WebHost(self, 2)
        for one in (host, other):
            (one.services / "api.toml").write_text('name = "api"\nport = 81\n')
        (host.actions / "slow").write_text('#!/bin/sh\nuntil [ -e "$HERE/go-on" ]; do sleep 0.1; done\nexec "$HERE/actions.d/deploy" "$@"\n')
        (host.actions / "slow").chmod(0o755)
        self.start(host, other)
        self.start_job(host)
        run = self.others.spawn("run", [self.cluster.program("locksmithctl"), "--endpoints", self.endpoints, "--group", "web",
                                        "run", "slow", "m1", "--arg", "2", "--service", "web", "--wait"])
        host.await_state(stage="acting")
        host.await_instance("web", "web", "draining")
        host.await_instance("api", "api", "up")
        self.assertEqual(host.agent_state(), "ready")
        host.touch("go-on")
        self.assertEqual(run.process.wait(TIMEOUT), 0, run.output())
        host.await_instance("web", "web", "up")
        self.assertEqual([(one.folder / "version").read_text().strip() for one in (host, other)], ["2", "1"])
        self.assertFalse(host.has("pre-hook"))
        self.end_job(host)


class Members(WebTest):
    members = 3

    def queue(self):
        return [waiter["host"] for waiter in json.loads(self.locksmithctl("-o", "json", "status").stdout)["queue"]]

    def test_a_member_keeps_its_place_while_another_reboots(self):
        first, second, plain = self.start(WebHost(self, 1, "--member", "n1"), WebHost(self, 2, "--member", "n2"), WebHost(self, 3, "--member", "none"))
        first.touch("need")
        first.await_reboot_request()
        second.touch("need")
        wait_for("m2 queues", lambda: self.queue() == ["m2"], details=second.state)
        plain.touch("need")
        wait_for("m3 queues behind it", lambda: self.queue() == ["m2", "m3"], details=self.queue)
        first.go_down()
        self.cluster.kill(self.cluster["n1"])
        first.boot().await_state("conclave member n1 has not caught up")
        self.assertEqual(self.queue(), ["m2", "m3"])
        self.cluster["n1"].start()
        second.reboot()
        plain.await_reboot_request()
        self.assertEqual([host for host, event in self.events() if event == "drain"], ["m1", "m2", "m3"])


if __name__ == "__main__":
    main()
