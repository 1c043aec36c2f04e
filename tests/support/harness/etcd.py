"""etcd itself, for tests and benchmarks that compare conclave with it or move data."""
import subprocess
from collections.abc import Iterable
from typing import Any

from .checks import TIMEOUT, require
from .ports import free_ports
from .processes import Folder, Group, Process
from .web import http_get

# The environment of etcdctl. Its own limits of 2 s and 5 s are too short for a busy machine; it refuses the same flags beside these.
ETCDCTL = {"ETCDCTL_API": "3", "ETCDCTL_DIAL_TIMEOUT": "30s", "ETCDCTL_COMMAND_TIMEOUT": "30s"}


def kubeadm_arguments(name: str, host: str, folder: Folder, ports: Iterable[int] = (2379, 2380, 2381)) -> list[str]:
    """etcd's arguments in the manifest of kubeadm 1.34, without --initial-cluster. `folder` has the files of `Certificates` for `name`."""
    client, peer, metrics = ports
    return f"""
        --advertise-client-urls=https://{host}:{client} --cert-file={folder}/{name}.pem --client-cert-auth=true --data-dir={folder}/{name}
        --feature-gates=InitialCorruptCheck=true --initial-advertise-peer-urls=https://{host}:{peer} --key-file={folder}/{name}.key
        --listen-client-urls=https://127.0.0.1:{client},https://{host}:{client} --listen-metrics-urls=http://127.0.0.1:{metrics}
        --listen-peer-urls=https://{host}:{peer} --name={name} --peer-cert-file={folder}/{name}.pem --peer-client-cert-auth=true
        --peer-key-file={folder}/{name}.key --peer-trusted-ca-file={folder}/ca.pem --snapshot-count=10000 --trusted-ca-file={folder}/ca.pem
        --watch-progress-notify-interval=5s""".split()


class EtcdMember(Process):
    group: "Etcd"

    def __init__(self, group: "Etcd", name: str) -> None:
        super().__init__(group, name)
        self.endpoint, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.peer_url = f"http://{peer}"

    def identity(self) -> list[str]:
        """The flags that etcd and `etcdctl snapshot restore` share."""
        members = ",".join(f"{member.name}={member.peer_url}" for member in self.group.nodes.values())
        return ["--name", self.name, "--data-dir", str(self.group.directory / self.name), "--initial-cluster", members,
                "--initial-advertise-peer-urls", self.peer_url]

    def command(self) -> list[object]:
        url = f"http://{self.endpoint}"
        return [self.group.program, *self.identity(), "--listen-client-urls", url, "--advertise-client-urls", url,
                "--listen-peer-urls", self.peer_url, "--logger", "zap", "--log-level", "error", *self.group.flags]

    def is_healthy(self) -> bool:
        """etcd's health check is a linearizable read."""
        return '"true"' in http_get(f"http://{self.endpoint}/health")[1]


class Etcd(Group[EtcdMember]):
    """Starts empty, or from the file `snapshot`."""

    def __init__(self, members: int = 1, flags: Iterable[object] = (), snapshot: str = "", program: str = "etcd", **group: Any) -> None:
        require(program)
        super().__init__(**group)
        self.program, self.flags = program, list(flags)
        for member in [EtcdMember(self, f"n{i + 1}") for i in range(members)]:
            if snapshot:
                subprocess.run(["env", "ETCDCTL_API=3", "etcdctl", "snapshot", "restore", snapshot, *member.identity()],
                               check=True, capture_output=True, timeout=TIMEOUT)

    def client_addresses(self) -> list[str]:
        return [member.endpoint for member in self.nodes.values()]

    def endpoints(self) -> str:
        return ",".join(self.client_addresses())
