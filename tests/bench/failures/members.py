"""A member of conclave or etcd on a host of its own. Both systems keep their default timing."""
import contextlib
import http.client
import json
import pathlib
import ssl
import subprocess
from typing import Any

from harness import processes

from .disks import MemoryDisk
from .network import address

NATIVE_PORT, PEER_PORT, API_PORT = 29500, 29501, 29502


def conclave_flags(host: int, hosts: range) -> list[str]:
    native, peer, api = (f"{address(host)}:{port}" for port in (NATIVE_PORT, PEER_PORT, API_PORT))
    return ["--listen-client", native, "--listen-peer", peer, "--listen-http", api,
            "--members", ",".join(f"n{other}={address(other)}:{PEER_PORT}" for other in hosts)]


def etcd_flags(host: int, hosts: range, scheme: str) -> list[str]:
    peer, api = (f"{scheme}://{address(host)}:{port}" for port in (PEER_PORT, API_PORT))
    return ["--listen-client-urls", api, "--advertise-client-urls", api, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", ",".join(f"n{other}={scheme}://{address(other)}:{PEER_PORT}" for other in hosts)]


class Member:
    def __init__(self, host: int, command: list[str], disk: MemoryDisk, logs: pathlib.Path, tls: ssl.SSLContext | None) -> None:
        self.host, self.disk, self.name = host, disk, f"n{host}"
        self.api, self.native = f"{address(host)}:{API_PORT}", f"{address(host)}:{NATIVE_PORT}"
        self._command = [*command, "--name", self.name, "--data-dir", disk.path / "data"]
        self.headers: dict[str, str] = {}
        self._tls = tls
        self._log = logs / f"{self.name}.log"

    def start(self) -> None:
        with self._log.open("a") as log:
            self.process = processes.start(self._command, stdout=log, stderr=subprocess.STDOUT)

    def request(self, path: str, body: str | None = None) -> tuple[int, str]:
        """The HTTP status, which is 0 without a response, and the body."""
        connection = http.client.HTTPSConnection(self.api, timeout=3, context=self._tls) if self._tls else http.client.HTTPConnection(self.api, timeout=3)
        try:
            with contextlib.closing(connection):
                connection.request("POST" if body else "GET", path, body, self.headers)
                response = connection.getresponse()
                return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""

    def takes_writes(self) -> bool:
        return self.request("/v3/kv/put", '{"key":"cg=="}')[0] == 200

    def leads(self) -> bool:
        status = self._status()
        return status.get("leader", 0) == status["header"].get("member_id")

    def term(self) -> int:
        return int(self._status().get("raftTerm", 0))

    def log_index(self) -> int:
        return int(self._status()["raftIndex"])

    def revision(self) -> int:
        return int(self._status()["header"].get("revision", 0))

    def _status(self) -> dict[str, Any]:
        code, text = self.request("/v3/maintenance/status", "{}")
        return json.loads(text) if code == 200 else {"header": {}}
