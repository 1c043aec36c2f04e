"""The fleet's machines. Their daemons are real; a reboot only kills them and changes the file with the boot id."""
import os
import pathlib
import time
from collections.abc import Iterator

from deployment import Deployment
from harness import Group, Process
from harness.golang import TREE
from hosts import FLEET_ADDRESSES, Host

DNS_PORT = 5353
DOWN_SECONDS = 2
EVENTS = "fleet.log"  # in the group's directory; machines and jobs append their lines, so it shows the true order
FIRST_STEP, LAST_STEP = "05-first", "90-last"  # a drain runs the steps in order, and its end in reverse
# A rollout takes minutes instead of an hour. The drain time, the TTLs and the timeouts keep their defaults.
QUICK = {"health-hold": "1s", "health-interval": "1s", "check-interval": "2s", "failure-pause": "5s", "warn-time": "0s"}


class FleetHost:
    """A host with daemons. `commands` has their command lines, by the name of their systemd unit."""

    def __init__(self, name: str, group: Group[Process], programs: pathlib.Path, cluster: Deployment) -> None:
        self.name, self.host, self.folder, self._group, self._cluster = name, Host(name, FLEET_ADDRESSES[name]), group.directory / name, group, cluster
        self.folder.mkdir()
        self.environment: dict[str, object] = {"PATH": f"{programs}:{os.environ['PATH']}"}
        self.commands: dict[str, list[object]] = {}
        self.daemons: list[Process] = []

    def boot(self) -> None:
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        for unit, (program, *words) in self.commands.items():
            command = self.host.wrap("env", *variables, program, "--connection", self._cluster.connection_of(self.name, unit), *words)
            self.daemons.append(self._group.spawn(f"{self.name}-{unit}", command))

    def kill(self) -> None:
        for daemon in self.daemons:
            self._group.kill(daemon)
        self.daemons = []

    def restart(self) -> None:
        if self.runs():
            self.kill()
            self.boot()

    def runs(self) -> bool:
        return bool(self.daemons)

    def pause(self) -> None:
        for daemon in self.daemons:
            daemon.pause()

    def resume(self) -> None:
        for daemon in self.daemons:
            daemon.resume()

    def tend(self) -> None:
        """Does what the hardware would. Only the main thread may start processes, so it calls this regularly."""


class Front(FleetHost):
    """Runs the scheduler, and tells the users where the service is."""

    def __init__(self, group: Group[Process], programs: pathlib.Path, cluster: Deployment) -> None:
        super().__init__("front", group, programs, cluster)
        self.rendered = self.folder / "targets.json"
        self.commands = {"conclave-scheduler": ["conclave-scheduler", "scheduler"],
                         "conclave-discovery-dns": ["conclave-discovery", "dns", "--listen", f"{self.host.address}:{DNS_PORT}"],
                         "conclave-discovery-render": ["conclave-discovery", "render", "--template", "prometheus", "--output", self.rendered]}


class Worker(FleetHost):
    """Has an instance of the service `web`, runs jobs, and reboots when locksmithd says so."""

    def __init__(self, name: str, group: Group[Process], programs: pathlib.Path, cluster: Deployment) -> None:
        super().__init__(name, group, programs, cluster)
        self.sentinel, self._request, self._boots, self._boot_at = self.folder / "reboot-required", self.folder / "reboot", 1, 0.0
        self.environment |= {"CONCLAVE_DISCOVERY_STATE_DIR": self.folder / "discovery", "CONCLAVE_SCHEDULER_STATE": self.folder / "jobs",
                             "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.folder}/no-bus", "HERE": self.folder}
        self._install()
        self.commands = {
            "conclave-discovery-agent": ["conclave-discovery", "agent", "--host", name,
                                         "--address", self.host.address, "--services", self.folder / "services"],
            "conclave-scheduler-agent": ["conclave-scheduler", "agent", "--agent", name, "--host", name,
                                         "--state", self.folder / "jobs", "--slots", 2, "--cgroup", "none"],
            "locksmithd": ["locksmithd", *self._locksmith_flags()]}

    def needs_reboot(self) -> bool:
        return self.sentinel.exists()

    def tend(self) -> None:
        if not self.runs():
            if time.monotonic() > self._boot_at:
                self.boot()
        elif self._request.exists():
            self.kill()
            self._request.unlink()
            self.sentinel.unlink(missing_ok=True)
            self._boots, self._boot_at = self._boots + 1, time.monotonic() + DOWN_SECONDS
            (self.folder / "boot").write_text(str(self._boots))

    def _install(self) -> None:
        for folder in "steps", "actions", "services", "discovery":
            (self.folder / folder).mkdir()
        for file, text in {"id": self.name, "boot": "1", "services/web.toml": 'name = "web"\nport = 80\n'}.items():
            (self.folder / file).write_text(text)
        for step in "scheduler/deploy/10-scheduler", "discovery/deploy/20-discovery":
            (self.folder / "steps" / pathlib.Path(step).name).symlink_to(TREE / "examples" / step)
        for step in FIRST_STEP, LAST_STEP:
            script = self.folder / "steps" / step
            script.write_text(f'#!/bin/sh\ncase $1 in drain | undrain) echo "{self.name} $1 {step}" >>"$HERE/../{EVENTS}" ;; esac\n')
            script.chmod(0o755)

    def _locksmith_flags(self) -> Iterator[str]:
        files = {"machine-id-file": "id", "boot-id-file": "boot", "state-dir": "state", "show-file": "state.json", "steps-dir": "steps", "actions-dir": "actions"}
        settings = {**QUICK, **{flag: self.folder / file for flag, file in files.items()}, "sentinel-file": self.sentinel, "host": self.name,
                    "reboot-command": f'echo "{self.name} reboot" >>"$HERE/../{EVENTS}"; touch "$HERE/reboot"'}
        return (f"--{flag}={value}" for flag, value in settings.items())
