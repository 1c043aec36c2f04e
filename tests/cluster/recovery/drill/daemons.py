"""The three programs during the drill. Each process starts once, and knows only the first members' addresses."""
import pathlib
import shutil
import socket
import struct

import standin
from harness import Group, Process, free_ports, wait_for
from hosts import OWN_ADDRESS
from start_modes import FromSetup


class Daemons:
    def __init__(self, cluster: FromSetup, group: Group[Process], programs: pathlib.Path) -> None:
        self.cluster = cluster
        cluster.ctl("setup", "add", "cluster", f"worker={OWN_ADDRESS}", "--run", "locksmith,discovery,balancer,scheduler")
        # standin.Machine reads these four.
        self.others, self.folder, self.programs, self.endpoints = group, group.directory, programs, cluster.endpoints(cluster.running())
        self.services, self.rendered = self.folder / "services", self.folder / "targets.json"
        self.services.mkdir()
        self.dns_port, = free_ports(1)
        self.rounds = 0
        self._describe_service("web", "10.0.1.200")
        self.worker = standin.Machine(self, "worker", f"--connection={self._connection_file('locksmithd')}", group="default").start_daemon()
        self._start("conclave-discovery-agent", "conclave-discovery", "agent", "--host", "worker", "--services", self.services)
        self._start("conclave-discovery-dns", "conclave-discovery", "dns", "--listen", f"127.0.0.1:{self.dns_port}")
        self._start("conclave-discovery-render", "conclave-discovery", "render", "--template", "prometheus", "--output", self.rendered)
        self._start("conclave-scheduler", "conclave-scheduler", "scheduler")
        self._start("conclave-scheduler-agent", "conclave-scheduler", "agent", "--agent", "worker", "--state", self.folder / "agent")
        self.worker.await_state(stage="idle")
        wait_for("the cluster knows the worker", lambda: "worker" in self._run("locksmithctl", "machines"))

    def check_work(self) -> None:
        """A new service reaches DNS and the rendered file, the first service is registered, and a new job runs."""
        self.rounds += 1
        name, address = f"round{self.rounds}", f"10.0.1.{self.rounds}"
        self._describe_service(name, address)
        wait_for(f"DNS has {name}", lambda: self._all_run() and self._resolves(name, address), ignore=OSError)
        wait_for(f"the rendered file has {name}", lambda: f"{address}:80" in self.rendered.read_text(), ignore=FileNotFoundError)
        wait_for("web is registered", lambda: "web" in self._run("conclave-discovery", "ls"))
        self._run("conclave-scheduler", "submit", "--id", name, "--", "touch", self.folder / name)
        wait_for(f"the job {name} runs", lambda: self._all_run() and (self.folder / name).exists())

    def check_reboot_waits(self) -> None:
        self.worker.touch("need")
        self.worker.await_state(blocked_by="restore")

    def check_reboot_follows_resume(self) -> None:
        assert not self.worker.has("reboot"), "the worker rebooted before `locksmithctl resume`"
        self._run("locksmithctl", "resume", "--all")
        self.worker.await_reboot_request()

    def _connection_file(self, unit: str) -> pathlib.Path:
        folder = shutil.copytree(self.cluster.directory / "cluster/machines/worker/etc/conclave/tls" / unit, self.cluster.directory / unit)
        for file in list(folder.iterdir()):  # systemd's LoadCredential= gives the files these names
            (folder / f"tls_{file.name}").symlink_to(file)
        return folder / "connection.toml"

    def _start(self, unit: str, program: str, *words: object) -> None:
        self.others.spawn(unit, [self.programs / program, "--connection", self._connection_file(unit), *words])

    def _run(self, program: str, *words: object) -> str:
        return self.cluster.run(program, "--timeout", "1m", *words).stdout

    def _all_run(self) -> bool:
        return all(daemon.check_runs() for daemon in self.others.nodes.values())

    def _describe_service(self, name: str, address: str) -> None:
        draft = self.folder / "draft"
        draft.write_text(f'name = "{name}"\naddress = "{address}"\nport = 80\n')
        draft.rename(self.services / f"{name}.toml")

    def _resolves(self, name: str, address: str) -> bool:
        query = struct.pack("!6HB", 1, 0, 1, 0, 0, 0, len(name)) + name.encode() + b"\7service\10conclave\0" + struct.pack("!2H", 1, 1)
        with socket.socket(type=socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(1)
            resolver.sendto(query, ("127.0.0.1", self.dns_port))
            return socket.inet_aton(address) in resolver.recv(512)
