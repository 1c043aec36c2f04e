#!/usr/bin/env python3
"""operator_test.py BIN_DIR: what the logins of `conclavectl setup user` can do with locksmith, discovery and the scheduler."""

import base64
import http.client
import json
import re
import shlex
import signal
import ssl
import subprocess

from harness import TIMEOUT, Group, MemberGroup, TestCase, eventually, free_ports, main, wait_for
from harness.cluster import SHORT_ELECTIONS
from harness.processes import Process

UNITS = "c/machines/n1/etc/conclave/tls"
SCHEDULER = "conclave-scheduler"
DISCOVERY = "conclave-discovery"
# One call of each verb that reaches the cluster and ends by itself.
COMMANDS = {
    SCHEDULER: "submit -- true, list, show j, top, logs j, fetch j f, cancel j, retry j, discard j, agents, drain m1, undrain m1, "
    "abandon m1, forget m1, resume, unfreeze, schedule add s --cron @daily -- true, schedule list, schedule pause s",
    DISCOVERY: "ls, top, show web, drain web m1:web, undrain web m1:web, maintenance start m1, maintenance end m1, forget m1, "
    "render --once --template haproxy --tag public",
    "locksmithctl": "status, status --check, groups, machines, history, lock, unlock, evict m1, need-reboot m1, accept m1, forget m1, "
    "run deploy --all, cancel --run, set-max 2, group show, group set slots=2, group remove, pause, resume --all",
}


class Logins(TestCase):
    """One member from `setup`, and a machine m1 that has no member."""

    def setUp(self) -> None:
        super().setUp()
        self.endpoint = "127.0.0.1:1"  # `setup create` connects to nothing
        self.call(None, "conclavectl setup create c n1=127.0.0.1 --backup-to /mnt/unused")
        own = self.folder / UNITS / "conclaved"
        members = self.own(MemberGroup(self.programs, SHORT_ELECTIONS))
        members.tls = ssl.create_default_context(cafile=own / "ca.pem")
        files = {"cert": "member.pem", "key": "member.key", "trusted-ca": "ca.pem", "root-password": "root.password"}
        member = members.add("n1", *(f"--{flag}-file={own / file}" for flag, file in files.items()))
        member.start()
        self.endpoint = member.endpoint
        self.daemons: Group[Process] = self.own(Group())
        self.daemons.start_options["cwd"] = self.folder
        self.daemons.environment["DBUS_SYSTEM_BUS_ADDRESS"] = f"unix:path={self.folder}/no-bus"
        self.daemons.environment["LOCKSMITHD_SHOW_FILE"] = str(self.folder / "shown")
        self.setup("add c n1 --run locksmith,discovery,scheduler")

    def words(self, login: str | None, command: str) -> list[str]:
        """`login` is a user of the setup directory, "root", or a unit of its machine."""
        program, *words = shlex.split(command)
        folder = "c" if login == "root" else f"c/users/{login}"
        if (self.folder / UNITS / str(login)).exists():
            folder = f"{UNITS}/{login}"
            file = self.folder / folder / "connection.toml"
            file.write_text(file.read_text().replace("tls_", ""))  # as systemd would name the files
        connection = ["--connection", folder, "--endpoints", self.endpoint, "--timeout=30s"] if login else []
        return [str(self.programs / program), *connection, *words]

    def call(self, login: str | None, command: str, code: int = 0) -> str:
        environment = {"LOCKSMITHCTL_MACHINE": "desk", "LOCKSMITHCTL_BOOT": "1", "LOCKSMITHCTL_ENVIRONMENT_FILE": "/dev/null"}
        words = self.words(login, command)
        done = subprocess.run(words, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def setup(self, command: str, code: int = 0) -> str:
        file = self.folder / "c/connection.toml"  # `setup` writes the usual port into it
        file.write_text(re.sub(r"(?m)^endpoints = .*$", f'endpoints = "{self.endpoint}"', file.read_text()))
        return self.call("root", f"conclavectl setup {command}", code)

    def denied(self, login: str, *commands: str) -> None:
        for command in commands:
            self.assertIn("permission denied", self.call(login, command, 1), command)

    def spawn(self, login: str, command: str) -> Process:
        return self.daemons.spawn(f"daemon {len(self.daemons.nodes)}", self.words(login, command))

    def await_output(self, login: str, command: str, pattern: str) -> None:
        eventually(f"{command} shows {pattern}", lambda: self.assertRegex(self.call(login, command), pattern))

    def start_locksmith(self, login: str = "locksmithd") -> Process:
        (self.folder / "actions").mkdir()
        (self.folder / "steps").mkdir()
        (self.folder / "actions/deploy").write_text(f'#!/bin/sh\necho "$2" >>"{self.folder}/deployed"\n')
        (self.folder / "actions/deploy").chmod(0o755)
        (self.folder / "id").write_text("id-m1")
        (self.folder / "boot").write_text("1")
        paths = {"machine-id-file": "id", "boot-id-file": "boot", "state-dir": "state", "show-file": "shown", "sentinel-file": "need"}
        paths |= {"steps-dir": "steps", "actions-dir": "actions"}
        flags = " ".join(f"--{flag}={self.folder / path}" for flag, path in paths.items())
        timing = "--health-hold=100ms --health-interval=100ms --check-interval=200ms --retry-pause=200ms --warn-time=0s"
        words = self.words(login, f"locksmithd --host=m1 --reboot-command=false {flags} {timing}")
        return self.daemons.spawn("locksmithd", words)

    def start_discovery(self, login: str = "conclave-discovery-agent") -> Process:
        (self.folder / "services").mkdir()
        for name in "web", "web2":
            (self.folder / f"services/{name}.toml").write_text(f'name = "{name}"\nport = 80\n')
        return self.spawn(login, f"{DISCOVERY} agent --host m1 --address 127.0.0.1 --services services --leave-after 1ms")

    def start_scheduler(self, login: str = "conclave-scheduler", agent: str = "conclave-scheduler-agent") -> list[Process]:
        flags = f"--agent m1 --host m1 --state {self.folder}/jobs --cgroup none"
        return [self.spawn(login, f"{SCHEDULER} scheduler"), self.spawn(agent, f"{SCHEDULER} agent {flags}")]

    def await_fleet(self, login: str) -> None:
        self.await_output(login, "locksmithctl machines", "m1 +idle")
        self.await_output(login, f"{DISCOVERY} ls", r"web +1 [^$]*web2 +1 ")
        self.await_output(login, f"{SCHEDULER} agents", "m1 +ready")

    def test_an_operator_runs_the_fleet_and_nothing_else(self) -> None:
        self.assertIn("It is an operator", self.setup("user c ops --operator"))
        locksmithd, discovery = self.start_locksmith(), self.start_discovery()
        _, agent = self.start_scheduler()
        self.await_fleet("ops")
        commands = {
            "locksmithctl": "group set trial=0s, run deploy --all --arg 1 --wait, cancel --run, status --check, groups, history, "
            "lock, unlock, pause --all, need-reboot m1, cancel m1, resume --all, set-max 2",
            DISCOVERY: "drain web m1:web, show web, undrain web m1:web, maintenance start m1, maintenance end m1",
            SCHEDULER: "submit --wait --id j -- touch f, list, show j, logs j, fetch j f, discard j, drain m1, undrain m1, "
            "schedule add s --cron @yearly -- true, schedule run s, schedule pause s, schedule resume s, schedule remove s",
        }
        for program, verbs in commands.items():
            for verb in verbs.split(", "):
                self.assertNotIn("denied", self.call("ops", f"{program} {verb}"))
        self.assertEqual((self.folder / "deployed").read_text(), "1\n")

        for daemon in locksmithd, discovery, agent:
            daemon.process.send_signal(signal.SIGINT)
            daemon.process.wait(TIMEOUT)
        self.assertIn("removed from the group", self.call("ops", "locksmithctl forget m1"))
        # As an agent that has died leaves them.
        for key in "service-roster/db//m2", "service-machine/m2//db", "service-reboot/m2":
            self.call("root", f"""conclavectl put /conclave/{key} '{{"ids": ["m2:db"]}}'""")
        self.assertIn("forgot", self.call("ops", f"{DISCOVERY} forget m2"))

        reads = (f"get --prefix {prefix}" for prefix in ("shop/", "/conclave/queue/", "/conclave/lock/", "/conclave/setup/"))
        changes = "user add x --no-password", "user grant ops root", "member remove n1", "put /conclave/service/web//x {}"
        self.denied("ops", *(f"conclavectl {command}" for command in (*reads, *changes)))

    def test_a_service_includes_draining_only_that_service(self) -> None:
        self.setup("user c site --service web")
        self.start_discovery()
        self.await_output("site", f"{DISCOVERY} ls", r"web +1 [^$]*web2 +1 ")
        drain = f"{DISCOVERY} drain web m1:web"
        # The role of version 0.6.
        for prefix in "/conclave/drain/", "/conclave/drain/web//":
            self.call("root", f"conclavectl role revoke site --prefix {prefix}")
        self.denied("site", drain)
        self.setup("user c site")
        self.call("site", drain)
        self.assertIn("draining", self.call("site", f"{DISCOVERY} show web"))
        self.call("site", f"{DISCOVERY} undrain web m1:web")
        self.denied("site", f"{DISCOVERY} drain web2 m1:web2", f"{DISCOVERY} maintenance start m1", f"{SCHEDULER} submit -- true")

    def test_actions_can_be_granted_alone_also_in_an_older_cluster(self) -> None:
        self.call("root", "conclavectl role revoke locksmith --prefix /conclave/action/")
        self.assertIn("locksmith may now read", self.setup("user c ci --action-group default"))
        self.setup("user c app --reboot-group default")
        self.call("root", "locksmithctl group set trial=0s")
        self.start_locksmith()
        self.await_output("ci", "locksmithctl machines", "m1 +idle")
        self.denied("app", "locksmithctl run deploy --all")
        self.denied("locksmithd", "locksmithctl run deploy --all")
        self.call("ci", "locksmithctl run deploy --all --arg 1 --wait")
        self.call("app", "locksmithctl pause")
        self.call("ci", "locksmithctl run deploy --all --arg 2")
        self.assertIn("no further machine", self.call("ci", "locksmithctl cancel --run"))
        self.assertIn("deploy", self.call("ci", "locksmithctl status --check"))
        self.assertEqual((self.folder / "deployed").read_text(), "1\n")
        self.denied("ci", "locksmithctl resume", "locksmithctl need-reboot m1", "conclavectl put /conclave/action/default2 {}")
        self.denied("ci", "conclavectl get --prefix /conclave/queue/", f"{SCHEDULER} list")

        self.setup("user c ci --reboot-group default")
        self.call("ci", "locksmithctl resume")
        self.assertNotIn("Users in the cluster", self.setup("user c ci"))

    def test_rights_stay_with_their_user_until_it_moves_into_a_namespace(self) -> None:
        self.setup("user c ops")
        self.assertNotIn("is_operator", (self.folder / "c/cluster.json").read_text())  # version 0.6 can still read it
        self.assertIn("pass --force", self.setup("user c ops --operator", 2))
        self.setup("user c ops --operator --force")
        self.assertIn("no locks or queues to share", self.setup("user c other --with ops", 2))
        self.assertIn("invalid name", self.setup("user c other --action-group a//b", 2))
        self.assertIn("It is an operator", self.setup("user c ops --service web"))
        self.call("ops", f"{SCHEDULER} submit -- true")
        self.setup("user c other --with ops")
        self.denied("other", f"{SCHEDULER} submit -- true")
        self.setup("user c ops --with ops --force")
        self.assertNotIn("/conclave/", self.call("root", "conclavectl user show ops"))

    def test_a_namespace_that_hides_the_fleet_is_an_error(self) -> None:
        self.setup("user c ci")
        self.start_scheduler()
        self.call("ci", "conclavectl put /conclave/scheduler/main//spec/old {}")  # as `submit` of version 0.6 left it
        for program, verbs in COMMANDS.items():
            for verb in verbs.split(", "):
                self.assertIn("the user ci has the namespace ci/", self.call("ci", f"{program} {verb}", 1), verb)
        self.assertEqual(len(self.call("root", "conclavectl get --prefix --keys-only ci/").split()), 1)
        # Rights outside the namespace are out of reach, and the cause is still the namespace.
        self.call("root", "conclavectl role revoke ci --prefix ci/")
        self.call("root", "conclavectl user grant ci scheduler")
        self.assertIn("has the namespace ci/", self.call("ci", f"{SCHEDULER} list", 1))

    def test_a_fleet_can_run_inside_a_namespace(self) -> None:
        self.setup("user c team")
        (self.folder / "template").write_text("rendered")
        self.call("team", "conclavectl put settings/a 1")
        self.assertIn("rendered", self.call("team", f"{DISCOVERY} render --once --template ./template --keys settings/"))
        self.start_locksmith("team")
        discovery, schedulers = self.start_discovery("team"), self.start_scheduler("team", "team")
        for daemon in discovery, *schedulers:
            daemon.await_output("has the namespace team/")
        self.await_fleet("team")
        self.call("team", f"{SCHEDULER} submit --wait -- true")
        self.call("team", f"{DISCOVERY} drain web m1:web")
        for daemon in schedulers:
            daemon.stop()
        self.call("team", f"{SCHEDULER} submit -- true")

        self.call("root", "conclavectl role revoke team --prefix team/")
        for keys in "team//conclave/reboot/default", "--prefix team//conclave/reboot/default//":
            self.call("root", f"conclavectl role grant team read {keys}")
        self.assertIn("m1", self.call("team", "locksmithctl machines"))

    def test_the_schedulers_page_takes_an_operators_role_and_names_a_namespace(self) -> None:
        self.setup("user c ops --operator")
        self.setup("user c team")
        (self.folder / "password").write_text("secret")
        for user, role in ("ann", "ops"), ("bo", "team"):
            self.call("root", f"conclavectl user add {user} --password-file password")
            self.call("root", f"conclavectl user grant {user} {role}")
        self.call("root", "conclavectl user home bo team/")
        (port,) = free_ports(1)
        self.spawn("conclave-scheduler-api", f"{SCHEDULER} api --require-login --listen 127.0.0.1:{port}").await_output("listening")

        def submit(user: str) -> tuple[int, str]:
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)
            self.addCleanup(connection.close)
            headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:secret".encode()).decode()}
            connection.request("POST", "/v1/jobs", json.dumps({"command": ["true"]}), headers | {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read().decode()

        eventually("the API is ready", lambda: self.assertEqual(submit("ann")[0], 201))
        status, text = submit("bo")
        self.assertEqual(status, 403)
        self.assertIn("has the namespace team/", text)
        self.start_scheduler("team", "team")
        wait_for("bo's own scheduler takes jobs", lambda: submit("bo")[0] == 201)


if __name__ == "__main__":
    main()
