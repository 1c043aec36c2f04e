"""The two ways in which the drill's cluster is made and grown, and the operator's commands."""
import abc
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import urllib.request
from typing import Any

from harness import TIMEOUT, Certificates, CommandFailed, Group, retry, wait_for
from harness.etcd import kubeadm_arguments
from machines import OWN_ADDRESS, Machine


class Deployment(Group[Machine], abc.ABC):
    native_port: int
    etcd_port: int
    accepted_risks: tuple[str, ...] = ()
    login: dict[str, str]  # an application's files ca, cert and key; set by `found`
    native_login: dict[str, str] = {}  # what a native client needs beside them

    def __init__(self, programs: pathlib.Path) -> None:
        super().__init__(environment={"PATH": f"{programs}:{os.environ['PATH']}"})
        self.operator: dict[str, str] = {}  # the variables in the operator's shell

    @abc.abstractmethod
    def found(self, machines: list[Machine]) -> None:
        """Makes a healthy cluster."""

    @abc.abstractmethod
    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        """Carries out the doctor's step for a new machine, and boots the machine."""

    @abc.abstractmethod
    def connection_file(self, unit: str) -> pathlib.Path:
        """For the program with this systemd unit."""

    def await_backup(self, revision: int) -> None:
        """Returns when the backup, if there is one, has this revision."""

    def run(self, *words: object, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        ran = subprocess.run([str(word) for word in words], cwd=self.directory, env={**os.environ, **self.environment, **self.operator},
                             stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * TIMEOUT, check=False)
        if code not in (None, ran.returncode):
            raise CommandFailed(f"{words} exited with {ran.returncode}: {ran.stdout}{ran.stderr}")
        return ran

    def ctl(self, *words: object, at: list[Machine] | None = None) -> str:
        return self.run("conclavectl", "--timeout", "1m", *(["--endpoints", self.endpoints(at)] if at else []), *words).stdout

    def endpoints(self, machines: list[Machine], native: bool = True) -> str:
        return ",".join(f"{machine.address}:{self.native_port if native else self.etcd_port}" for machine in machines)

    def call(self, machine: Machine, path: str, **request: object) -> Any:
        """Sends a JSON request of etcd's API, as the application."""
        tls = ssl.create_default_context(cafile=self.login["ca"])
        tls.load_cert_chain(self.login["cert"], self.login["key"])
        url = f"https://{machine.address}:{self.etcd_port}/v3/{path}"
        with urllib.request.urlopen(url, json.dumps(request).encode(), TIMEOUT, context=tls) as response:
            return json.load(response)

    def doctor(self) -> Any:
        ran = self.run("conclavectl", "-w", "json", "doctor", *(f"--accept={risk}" for risk in self.accepted_risks), code=None)
        return json.loads(ran.stdout) if ran.stdout else {"healthy": False, "next": None, "problems": [ran.stderr]}

    def follow_the_doctor(self) -> Any:
        """Runs the doctor's next command word for word, unless all running machines are a healthy cluster. Returns the report."""
        def decided() -> Any:
            seen = self.doctor()
            return (seen["next"] or seen["healthy"] and len(seen["members"]) == len(self.running())) and seen

        report = wait_for("the doctor's advice", decided, details=self.doctor)
        if report["next"]:
            assert not report["next_on"], f"the doctor relies on a machine that is dead or already runs: {report}"
            self.run("sh", "-c", report["next"])
        return report

    def add_as_advised(self, machine: Machine) -> None:
        """Takes the doctor's steps for a machine that is lost for good."""
        steps = wait_for("the doctor's steps for a new machine", lambda: self.doctor().get("if_lost"), details=self.doctor)
        for step in json.loads(json.dumps(steps).replace("NEW_NAME", machine.name).replace("NEW_HOST", machine.address)):
            if step["on"]:
                self.set_up(machine, step)
            else:
                self.run("sh", "-c", step["command"])
        self.await_all_voting()

    def await_all_voting(self) -> None:
        def voters() -> set[str]:
            members = json.loads(self.ctl("-w", "json", "member", "list", at=machines))["members"]
            return {member["name"] for member in members if not member["isLearner"]}

        machines = self.running()
        for machine in machines:  # the log is much cheaper to poll than a command that logs in
            machine.await_output("conclaved ready")
        wait_for("the running members are the voters", lambda: voters() == {machine.name for machine in machines}, details=voters)

    def await_healthy(self) -> None:
        self.await_all_voting()
        wait_for("the doctor finds the cluster healthy", lambda: self.doctor()["healthy"], details=self.doctor)


class FromSetup(Deployment):
    """Follows docs/start/production.md: TLS, users and an encrypted backup."""

    native_port, etcd_port = 7400, 7402
    accepted_risks = ("old-bundles",)  # the drill installs only on the new machines
    native_login = {"user": "shop"}  # because the user has a namespace

    def found(self, machines: list[Machine]) -> None:
        self.ctl("setup", "create", "cluster", *(f"{machine.name}={machine.address}" for machine in machines), "--backup-to", self.directory / "backup")
        self.operator["CONCLAVE_CONNECTION"] = str(self.directory / "cluster/connection.toml")
        for machine in machines:
            self.set_up(machine, {"command": f"conclavectl setup install cluster/machines/{machine.name}"})
        self.await_healthy()
        self.ctl("setup", "add", "cluster", f"worker={OWN_ADDRESS}", "--run", "locksmith,discovery,balancer,scheduler")
        self.ctl("setup", "user", "cluster", "shop")
        shop = self.directory / "cluster/users/shop"
        self.login = {"ca": f"{shop}/ca.pem", "cert": f"{shop}/client.pem", "key": f"{shop}/client.key"}

    def await_backup(self, revision: int) -> None:
        def restorable() -> int:
            ran = self.run("conclave-restore", "--from", "backup", "--key-file", "cluster/backup.key", code=None)
            return max(map(int, re.findall(r"state is that of revision (\d+)", ran.stdout)), default=0)

        wait_for(f"the backup has revision {revision}", lambda: restorable() >= revision)

    def connection_file(self, unit: str) -> pathlib.Path:
        folder = self.directory / unit
        shutil.copytree(self.directory / "cluster/machines/worker/etc/conclave/tls" / unit, folder)
        for file in list(folder.iterdir()):  # systemd's LoadCredential= gives the files these names
            (folder / f"tls_{file.name}").symlink_to(file)
        return folder / "connection.toml"

    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        """The machine's files are below its own directory, so the paths in its settings are changed, and nothing else."""
        self.run("sh", "-c", step["command"] + ' --root "$0"', machine.root)
        settings = (machine.root / "etc/conclave/conclaved.toml").read_text()
        settings = settings.replace('"/run/credentials/conclaved.service/tls_', '"/etc/conclave/tls/conclaved/')
        for path in "/etc/conclave/", "/var/lib/conclave/":
            settings = settings.replace(f'"{path}', f'"{machine.root}{path}')
        (machine.root / "conclaved.toml").write_text(settings)
        (machine.root / "var/lib/conclave").mkdir(parents=True)
        machine.program = ["conclaved", "--config", machine.root / "conclaved.toml"]
        machine.boot()


class FromKubeadm(Deployment):
    """Members have only the arguments of kubeadm's manifest. The first three join one by one as learners, as with `kubeadm join`."""

    native_port = etcd_port = 2379
    accepted_risks = ("no-backup",)

    def found(self, machines: list[Machine]) -> None:
        client = "kube-apiserver-etcd-client"
        self.pki = Certificates(self.directory, client)
        self.login = {"ca": self.pki.ca, "cert": self.pki.certificate(client), "key": self.pki.key(client)}
        self.connection = self.directory / "connection.toml"
        self.connection.write_text(f'endpoints = "{self.endpoints(machines)}"\ncacert = "ca.pem"\ncert = "{client}.pem"\nkey = "{client}.key"\n')
        self.operator["CONCLAVE_CONNECTION"] = str(self.connection)
        first, *others = machines
        self.set_up(first, {"flags": f"--initial-cluster={first.name}=https://{first.address}:2380"})
        first.await_output("ready to serve client requests")
        for machine in others:
            added = self.call(first, "cluster/member/add", peerURLs=[f"https://{machine.address}:2380"], isLearner=True)
            peers = ",".join(f"{one.get('name', machine.name)}={one['peerURLs'][0]}" for one in added["members"])
            self.set_up(machine, {"flags": f"--initial-cluster={peers} --initial-cluster-state=existing"})
            machine.await_output("ready to serve client requests")
            retry(f"the promotion of {machine.name}", lambda: self.call(first, "cluster/member/promote", ID=added["member"]["ID"]), "in sync with leader")
        self.await_healthy()

    def connection_file(self, unit: str) -> pathlib.Path:
        return self.connection

    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        self.pki.issue(machine.name, f"DNS:{machine.name},DNS:localhost,IP:{machine.address},IP:127.0.0.1")
        arguments = [*kubeadm_arguments(machine.name, machine.address, self.directory), *step["flags"].split()]
        last_of_each = {argument.partition("=")[0]: argument for argument in arguments}
        machine.program = ["conclaved", "--as-etcd", *last_of_each.values()]
        machine.boot()
