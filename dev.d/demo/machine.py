"""A pretend machine: a directory and six processes. Its reboot restarts the processes under a new boot id."""
import json
import pathlib
import signal
import subprocess
import sys
import time
import uuid
from typing import Any

from . import DemoError
from .processes import Process, Processes
from .site import MACHINES, Site

HERE = pathlib.Path(__file__).resolve().parent
STEPS = [HERE.parents[1] / "examples" / step for step in ("scheduler/deploy/10-scheduler", "discovery/deploy/20-discovery")]
HOLD_SECONDS, DRAIN_SECONDS, DOWN_SECONDS, WEB_START_SECONDS, STOP_SECONDS = 2, 2, 1, 1, 30
TRIAL_SECONDS = 5

# Every default of locksmithd that names something of the host is replaced. With a warn-time of 0 it writes to no terminal.
LOCKSMITHD_FILES = {"machine-id-file": "machine-id", "boot-id-file": "boot-id", "state-dir": "locksmith", "sentinel-file": "reboot-required",
                    "steps-dir": "steps.d", "actions-dir": "actions.d"}
LOCKSMITHD_ISOLATION = {"reboot-command": 'touch "$DEMO_MACHINE/reboot-now"', "warn-time": "0s"}
# The rules are the packages' defaults, and only the times are shorter.
LOCKSMITHD_TIMES = {"health-hold": f"{HOLD_SECONDS}s", "health-interval": "300ms", "check-interval": "500ms", "retry-pause": "300ms",
                    "failure-pause": "5s"}
SERVICE = """name = "web"
address = "127.0.0.1"
port = {port}

[[check]]
http = "http://127.0.0.1:{port}/health"
interval = "200ms"
"""


class Machine:
    def __init__(self, name: str, site: Site, processes: Processes) -> None:
        self.name, self.folder, self.web_address = name, site.folder / name, site.address(f"{name}-web")
        self.boots = 0
        self._site, self._processes = site, processes
        self._running: dict[str, Process] = {}
        self._boot_at = 0.0
        for directory in ("steps.d", "actions.d", "services.d", "discovery"):
            (self.folder / directory).mkdir(parents=True)
        for step in STEPS:
            (self.folder / "steps.d" / step.name).symlink_to(step)
        (self.folder / "actions.d/deploy").symlink_to(HERE / "deploy")
        (self.folder / "services.d/web.toml").write_text(SERVICE.format(port=site.port(f"{name}-web")))
        (self.folder / "machine-id").write_text(name)
        (self.folder / "version").write_text("1")

    def install(self, version: str) -> None:
        (self.folder / "version").write_text(version)
        (self.folder / "reboot-required").touch()

    def installed(self) -> str:
        return (self.folder / "version").read_text().strip()

    def is_up(self) -> bool:
        return bool(self._running)

    def status(self) -> dict[str, Any]:
        """locksmithd's status file; empty until the daemon of this boot has written it."""
        file = self.folder / "state.json"
        return json.loads(file.read_bytes()) if file.exists() else {}

    def tick(self) -> None:
        for name, process in self._running.items():
            if process.poll() is not None:
                raise DemoError(f"{name} of {self.name} exited with code {process.returncode}; see {self.name}/{name}.log")
        if self.is_up() and (self.folder / "reboot-now").exists():
            self._shut_down()
        elif not self.is_up() and time.monotonic() >= self._boot_at:
            self._boot()

    def _commands(self) -> dict[str, list[object]]:
        site, name = self._site, self.name
        settings = {**{flag: str(self.folder / file) for flag, file in LOCKSMITHD_FILES.items()}, **LOCKSMITHD_ISOLATION, **LOCKSMITHD_TIMES}
        return {
            "member": ["conclaved", "--name", name, "--data-dir", self.folder / "data", "--preallocate-bytes", "1MiB",
                       *(f"--listen-{use}={site.address(f'{name}-{use}')}" for use in ("client", "peer", "http")),
                       "--members", ",".join(f"{other}={site.address(f'{other}-peer')}" for other in MACHINES),
                       "--cluster-token", site.folder.name],
            "scheduler": ["conclave-scheduler", "scheduler"],
            "scheduler-agent": ["conclave-scheduler", "agent", "--agent", name, "--host", name, "--state", self.folder / "jobs",
                                "--slots", 8, "--cgroup", "none"],
            "discovery-agent": ["conclave-discovery", "agent", "--host", name, "--services", self.folder / "services.d",
                                "--drain-time", DRAIN_SECONDS, "--leave-after", 0],
            "locksmithd": ["locksmithd", "--host", name, "--member", name, *(f"--{flag}={value}" for flag, value in settings.items())],
            "web": [sys.executable, "-I", HERE / "web.py", site.port(f"{name}-web"), WEB_START_SECONDS],
        }

    def _boot(self) -> None:
        self.boots += 1
        (self.folder / "boot-id").write_text(str(uuid.uuid4()))
        for name in self._commands():
            self._start(name)

    def _environment(self) -> dict[str, str]:
        # These point the steps and the agents at each other, instead of at the host's units.
        paths = {"DEMO_MACHINE": "", "LOCKSMITHD_SHOW_FILE": "state.json", "CONCLAVE_SCHEDULER_STATE": "jobs", "CONCLAVE_DISCOVERY_STATE_DIR": "discovery"}
        return self._site.environment() | {variable: str(self.folder / path) for variable, path in paths.items()}

    def _start(self, name: str) -> None:
        self._running[name] = self._processes.start(self._commands()[name], self._environment(), self.folder / f"{name}.log")

    def _shut_down(self) -> None:
        """Sends the signals of the systemd units. The web service stops first, so traffic that was not drained fails."""
        for name, process in reversed(self._running.items()):
            process.send_signal(signal.SIGINT if name.endswith("-agent") else signal.SIGTERM)
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                raise DemoError(f"{name} of {self.name} did not stop within {STOP_SECONDS} s") from None
        self._running = {}
        # A real machine has these in /run, which a reboot empties.
        for file in ("reboot-now", "reboot-required", "state.json"):
            (self.folder / file).unlink(missing_ok=True)
        self._boot_at = time.monotonic() + DOWN_SECONDS
