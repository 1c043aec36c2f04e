#!/usr/bin/env python3
"""The daemons as their systemd units run them: readiness, reloads, and the agent's privileges.

    units.py BIN_DIRECTORY [TEST...]
"""
import os
import pathlib
import re
import shutil
import socket
import subprocess

from harness import Cluster, TestCase, main, require, wait_for
from live import World

DEPLOY = pathlib.Path(__file__).resolve().parents[4] / "examples/discovery/deploy"
SERVICE = 'name = "web"\naddress = "127.0.0.9"\nport = 81\n'


def setting(role, name):
    return " ".join(re.findall(rf"^{name}=(.*)$", (DEPLOY / f"conclave-discovery-{role}.service").read_text(), re.M))


class UnitsTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.world = self.own(World(self.cluster))
        self.services, self.template, self.output, self.settings = (self.folder / name for name in ("services", "template", "output", "default"))
        self.services.mkdir()
        self.template.write_text("first")
        self.settings.write_text("")
        self.world.command += ["--environment-file", self.settings]
        self.flags = {"agent": ["--services", self.services], "dns": ["--listen", f"127.0.0.1:{self.world.dns_port}"],
                      "render": ["--template", self.template, "--output", self.output, "--check", '! grep -q bad "$FILE"']}
        self.systemd = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.systemd.close)
        self.systemd.bind(str(self.folder / "notify"))
        self.world.environment = {"NOTIFY_SOCKET": str(self.folder / "notify"), "CONCLAVE_DISCOVERY_STATE_DIR": str(self.folder / "state")}

    def start(self, role):
        self.world.start_verb(role, role, *self.flags[role])
        self.systemd.settimeout(60)
        self.assertEqual(self.systemd.recv(100), b"READY=1")

    def reload(self, role, error=""):
        command = [self.cluster.program("conclave-discovery"), *setting(role, "ExecReload").split()[1:]]
        done = subprocess.run(command, env=self.world.environment, capture_output=True, text=True, timeout=100, check=False)
        self.assertEqual(done.returncode, 1 if error else 0, done)
        self.assertIn(error, done.stderr)

    def test_a_daemon_is_ready_without_the_cluster_but_not_with_invalid_settings(self):
        for role, flags in self.flags.items():
            self.world.start_verb(role, role, *flags, "--metrics", "nowhere")
            self.assertEqual(str(self.world[role].process.wait(60)), setting(role, "RestartPreventExitStatus"))
            self.systemd.setblocking(False)
            self.assertRaises(BlockingIOError, self.systemd.recv, 100)
            self.assertEqual(setting(role, "Type"), "notify")
            self.start(role)
        self.assertLessEqual({"network.target", "conclaved.service"}, set(setting("agent", "After").split()))
        self.world.start_verb("second", "agent", *self.flags["agent"])
        self.world["second"].await_output("another agent listens")
        (self.services / "web.toml").write_text("name = 5")
        self.reload("agent", "web.toml: name")

    def test_a_reload_takes_the_new_files_or_fails(self):
        self.reload("agent", "no agent listens")
        self.cluster.start()
        self.cluster.await_ready()
        self.start("agent")
        self.start("render")
        # The agent gets no event for the target of a link.
        target = self.folder / "target"
        (self.services / "web.toml").symlink_to(target)
        for text, error in ((SERVICE + "wieght = 2", "web.toml: wieght: unknown key"), (SERVICE, "")):
            target.write_text(text)
            self.reload("agent", error)
        wait_for("the file is written", self.output.exists)
        for text, error in (("second", ""), ("{{#open}}", "invalid template"), ("bad", "--check failed")):
            self.template.write_text(text)
            self.reload("render", error)
            self.assertEqual(self.output.read_text(), "second")
        self.settings.write_text("AGENT_FLAGS=--ttl 20s\n")
        self.reload("agent", "takes effect only with `systemctl restart conclave-discovery-agent`")

    def test_the_agent_sees_a_heartbeat_in_the_machines_tmp(self):
        root = re.search(r"CONCLAVE_DISCOVERY_HOST_ROOT=(\S+)", setting("agent", "Environment"))[1]
        self.assertEqual(setting("agent", "BindReadOnlyPaths").split(), [f"-{path}:{root}{path}" for path in ("/tmp", "/var/tmp")])
        heartbeat = f"/tmp/{self.folder.name}.alive"
        (self.folder / "host/tmp").mkdir(parents=True)
        (self.folder / f"host{heartbeat}").touch()
        (self.services / "web.toml").write_text(f'{SERVICE}[check]\nheartbeat = "{heartbeat}"\nwithin = "1h"\n')
        self.world.environment["CONCLAVE_DISCOVERY_HOST_ROOT"] = str(self.folder / "host")
        self.cluster.start()
        self.start("agent")
        self.world["agent"].await_output(": healthy")

    def test_a_heartbeat_from_the_future_does_not_keep_a_service_healthy(self):
        heartbeat = self.folder / "alive"
        subprocess.run(["touch", "--date", "tomorrow", heartbeat], check=True)
        (self.services / "web.toml").write_text(f'{SERVICE}[check]\nheartbeat = "{heartbeat}"\nwithin = 0.3\ninterval = 0.05\n')
        self.cluster.start()
        self.start("agent")
        self.world["agent"].await_output("not touched for")

    def test_the_agent_reads_a_private_service_file_and_its_check_commands_cannot(self):
        require("setpriv")
        capability = setting("agent", "AmbientCapabilities").removeprefix("CAP_").lower()
        as_unit = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--no-new-privs", "--pdeathsig=keep",
                   f"--inh-caps=+{capability}", f"--ambient-caps=+{capability}"]
        if os.geteuid() != 0 or subprocess.run([*as_unit, "true"], capture_output=True, timeout=60, check=False).returncode != 0:
            # An ordinary user has the capability in a namespace of its own, and is shut out of its own files by mode 0.
            as_unit = ["unshare", "--user", "--map-user=65534", "--map-group=65534", "--keep-caps", "setpriv", "--no-new-privs",
                       f"--ambient-caps=-all,+{capability}"]
            if subprocess.run([*as_unit, "true"], capture_output=True, timeout=60, check=False).returncode != 0:
                self.skipTest("this system grants neither CAP_DAC_READ_SEARCH nor a user namespace")
        self.folder.chmod(0o755)
        file = self.services / "web.toml"
        file.write_text(f'{SERVICE}[check]\ncommand = ["{shutil.which("cat")}", "{file}"]\n')
        file.chmod(0)
        self.cluster.start()
        self.world.environment = {"LC_ALL": "C"}
        agent = self.world.spawn("agent", [*as_unit, *self.world.command, "agent", *self.flags["agent"]])
        wait_for("the check has a result", lambda: agent.check_runs() and "healthy" in agent.output())
        self.assertRegex(agent.output(), "unhealthy: command .*Permission denied")


if __name__ == "__main__":
    main()
