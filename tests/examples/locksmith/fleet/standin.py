"""A stand-in for a machine: a directory with a real locksmithd, whose reboot kills the machine's processes and changes its boot id."""
import json
import os
import subprocess

from harness import Cluster, Group, TestCase, free_ports, wait_for

QUICK = {"health-hold": "300ms", "health-interval": "100ms", "check-interval": "200ms", "retry-pause": "200ms", "failure-pause": "1s",
         "warn-time": "0s", "presence-ttl": "3s", "reboot-patience": "10m"}


class Machine:
    def __init__(self, test, name, *flags, group="web"):
        self.test, self.name, self.flags, self.group = test, name, list(flags), group
        self.folder = test.folder / name
        self.steps, self.actions = self.folder / "steps.d", self.folder / "actions.d"
        self.steps.mkdir(parents=True)
        self.actions.mkdir()
        self.boots = 1
        self.metrics_port, = free_ports(1)
        self.environment = {"PATH": f"{test.programs}:{os.environ['PATH']}", "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.folder}/no-bus",
                            "HERE": self.folder}
        (self.folder / "id").write_text(f"id-{name}")
        (self.folder / "boot").write_text("1")

    def spawn(self, what, *command):
        return self.test.others.spawn(f"{what} of {self.name}", ["env", *(f"{name}={value}" for name, value in self.environment.items()), *command])

    def start_daemon(self):
        files = {"machine-id-file": "id", "boot-id-file": "boot", "state-dir": "state", "show-file": "state.json", "sentinel-file": "need",
                 "steps-dir": "steps.d", "actions-dir": "actions.d"}
        settings = {**QUICK, **{flag: self.folder / file for flag, file in files.items()}, "endpoints": self.test.endpoints, "group": self.group,
                    "host": self.name, "metrics": f"127.0.0.1:{self.metrics_port}", "reboot-command": 'touch "$HERE/reboot"',
                    "notify-command": f'echo "$LOCKSMITH_HOST $LOCKSMITH_EVENT" >>"{self.test.folder}/events"'}
        (self.folder / "state.json").unlink(missing_ok=True)
        self.daemon = self.spawn("locksmithd", "locksmithd", *(f"--{flag}={value}" for flag, value in settings.items()), *self.flags)
        return self

    def add_step(self, name, script):
        (self.steps / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.steps / name).chmod(0o755)

    def touch(self, file):
        (self.folder / file).touch()

    def has(self, file):
        return (self.folder / file).exists()

    def state(self):
        self.daemon.check_runs()
        return json.loads((self.folder / "state.json").read_text()) if self.has("state.json") else {}

    def await_state(self, detail="", **fields):
        def found():
            state = self.state()
            return state if detail in state.get("detail", "") and fields.items() <= state.items() else None

        return wait_for(f"{self.name} shows {fields} '{detail}'", found, details=self.state)

    def await_reboot_request(self):
        wait_for(f"{self.name} requests its reboot", lambda: self.has("reboot"), details=self.state)

    def go_down(self):
        self.test.others.kill(self.daemon)
        for file in ("reboot", "need"):
            (self.folder / file).unlink(missing_ok=True)
        self.boots += 1
        (self.folder / "boot").write_text(str(self.boots))

    def reboot(self):
        self.await_reboot_request()
        self.go_down()
        self.start_daemon()


class FleetTest(TestCase):
    members = 1

    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, self.members))
        self.cluster.start()
        self.cluster.await_ready()
        self.others = self.own(Group())
        self.endpoints = self.cluster.endpoints()
        # The default trial takes 15 minutes. Not every test has locksmithctl.
        self.cluster.ctl("put", "/conclave/reboot/web", json.dumps({"version": 1, "slots": 1, "trial": "0s"}))

    def call(self, program, *words, code=0):
        done = subprocess.run([self.cluster.program(program), "--endpoints", self.endpoints, "--timeout", "30s", *map(str, words)],
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertIn(code, (None, done.returncode), done)
        return done

    def locksmithctl(self, *words, group="web", code=0):
        return self.call("locksmithctl", "--group", group, *words, code=code)

    def holders(self, group="web"):
        return [holder["host"] for holder in json.loads(self.locksmithctl("-o", "json", "status", group=group).stdout)["holders"]]

    def events(self):
        file = self.folder / "events"
        return [tuple(line.split()) for line in file.read_text().splitlines()] if file.exists() else []

    def await_event(self, machine, event):
        wait_for(f"{machine.name} notifies of its {event}", lambda: (machine.name, event) in self.events(), details=machine.state)
