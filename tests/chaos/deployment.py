"""A cluster as its operator sees it, whichever way it was started: its machines, and the commands that reach it."""
import abc
import json
import os
import pathlib
import re
import ssl
import subprocess
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

from harness import TIMEOUT, CommandFailed, Group, wait_for
from machines import Machine
from script import Site

COMMAND_SECONDS = 2 * TIMEOUT  # a recovery beside silent members waits for 45 s
SHORT_HISTORY_SECONDS = 15


class Deployment(Group[Machine], abc.ABC):
    native_port, peer_port, etcd_port = 7400, 7401, 7402

    def __init__(self, site: Site, programs: pathlib.Path, tools: pathlib.Path, directory: pathlib.Path | None = None) -> None:
        super().__init__(directory, environment={"PATH": f"{programs}:{os.environ['PATH']}"})
        self.site, self.programs, self._tools = site, programs, tools
        self.members: list[Machine] = []  # the machines that the operator counts as members
        self.backup = self.directory / "backup/1" if site.backup == "on" else None
        (self.directory / "backup").mkdir()
        self.backup_flags: list[object] = []  # what conclave-restore needs to read the backup
        self.accepted_risks = [] if self.backup else ["no-backup"]
        if site.tls == "off" and site.users == "off":
            self.accepted_risks.append("open-access")
        self.connection = self.directory / "connection.toml"  # the operator's
        self.application = self.directory / "shop"  # the folder with the application's connection file
        self.login: dict[str, str] = {}  # the application's ca, cert and key, or user and password
        self.trace: Callable[[str], object] = str  # gets each command, and its output

    @abc.abstractmethod
    def found(self) -> None:
        """Makes a cluster of `members`, and the application's login."""

    @abc.abstractmethod
    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        """Carries out a step of the doctor on this machine, which it does not boot."""

    @abc.abstractmethod
    def add(self, machine: Machine) -> None:
        """Makes a new machine, which is already among `members`, join the running cluster."""

    @abc.abstractmethod
    def prepare_restore(self, gone: list[Machine]) -> None:
        """Gives all of `members`, which are down and may be new, the options of a new cluster."""

    @abc.abstractmethod
    def distribute(self) -> None:
        """Brings the connection files and the members' settings up to date with `members`."""

    @abc.abstractmethod
    def renew(self) -> None:
        """Gives the members and the application new certificates."""

    @abc.abstractmethod
    def move_backup(self, location: pathlib.Path) -> None:
        """The members need a restart afterwards."""

    def retire(self, machine: Machine) -> None:
        """Follows the removal of this member."""

    def connection_of(self, host: str, unit: str) -> pathlib.Path:
        """The connection file of this systemd unit on a machine of the fleet. `distribute` keeps it up to date."""
        return self.application / "connection.toml"

    def new_machine(self) -> Machine:
        machine = Machine(self, self.programs, self._tools, self.site.memory == "256")
        if self.site.start == "kubeadm":
            machine.options["as-etcd"] = ""
        elif self.site.history == "short":  # an operator's retention, and the progress notifications with it, scaled down to a run
            machine.options |= {"history-retention": f"{SHORT_HISTORY_SECONDS}s", "watch-progress-notify-interval": "1s"}
        return machine

    def close(self, failed: bool = False) -> None:
        for machine in self.nodes.values():
            subprocess.run(["umount", "--lazy", machine.volume], check=True)
        super().close(failed)

    def run(self, *words: object, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        command = [str(word) for word in words]
        operator = {"CONCLAVE_CONNECTION": str(self.connection)} if self.connection.exists() else {}
        self.trace(f"$ {' '.join(command)}")
        ran = subprocess.run(["timeout", "--verbose", "--kill-after=5", str(COMMAND_SECONDS), *command], cwd=self.directory,
                             env={**os.environ, **self.environment, **operator}, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.trace(f"exit code {ran.returncode}\n{ran.stdout}{ran.stderr}")
        if code not in (None, ran.returncode):
            raise CommandFailed(f"`{' '.join(command)}` exited with {ran.returncode}: {ran.stderr or ran.stdout}".replace(f"{self.directory}/", ""))
        return ran

    def ctl(self, *words: object, at: list[Machine] | None = None, timeout: str = "30s", code: int | None = 0) -> str:
        return self.run("conclavectl", "--timeout", timeout, *(["--endpoints", self.endpoints(at)] if at else []), *words, code=code).stdout

    def endpoints(self, machines: Iterable[Machine], native: bool = True) -> str:
        return ",".join(f"{machine.address}:{self.native_port if native else self.etcd_port}" for machine in machines)

    def member_list(self, scheme: str = "") -> str:
        return ",".join(f"{machine.name}={scheme}{machine.address}:{self.peer_port}" for machine in self.members)

    def tls(self) -> ssl.SSLContext | None:
        if "ca" not in self.login:
            return None
        context = ssl.create_default_context(cafile=self.login["ca"])
        context.load_cert_chain(self.login["cert"], self.login["key"])
        return context

    def call(self, machine: Machine, path: str, **request: object) -> Any:
        """Sends a JSON request of etcd's API, with the application's certificate."""
        url = f"https://{machine.address}:{self.etcd_port}/v3/{path}"
        with urllib.request.urlopen(url, json.dumps(request).encode(), TIMEOUT, context=self.tls()) as response:
            return json.load(response)

    def doctor(self, *flags: str) -> Any:
        ran = self.run("conclavectl", "-w", "json", *flags, "doctor", *(f"--accept={risk}" for risk in self.accepted_risks), code=None)
        return json.loads(ran.stdout) if ran.stdout else {"healthy": False, "next": None, "next_on": [], "if_lost": [], "problems": [ran.stderr]}

    def take_steps(self, steps: list[dict[str, str]], machine: Machine) -> None:
        """Takes the doctor's steps for a new or emptied machine word for word, and boots it."""
        for step in json.loads(json.dumps(steps).replace("NEW_NAME", machine.name).replace("NEW_HOST", machine.address)):
            if step["on"]:
                self.set_up(machine, step)
            else:
                self.run("sh", "-c", step["command"])
        machine.boot()

    def restorable(self, source: object) -> int:
        """The revision that a restore would give."""
        return int(re.findall(r"state is that of revision (\d+)", self.run("conclave-restore", "--from", source, *self.backup_flags).stdout)[0])

    def voters(self, at: list[Machine]) -> set[Machine]:
        return {self[member["name"]] for member in json.loads(self.ctl("-w", "json", "member", "list", at=at))["members"] if not member["isLearner"]}

    def await_voting(self, machines: list[Machine]) -> None:
        for machine in machines:  # much cheaper to poll than a command that logs in
            wait_for(f"{machine.name} is ready", lambda: machine.check_runs() and machine.is_healthy(), ignore=OSError)
        wait_for(f"{', '.join(machine.name for machine in machines)} vote", lambda: self.voters(machines) >= set(machines))
