"""The cluster of one run, and the faults that it can suffer.

Hosts go by their role when the run began: L leads, F, G, H and I follow, and C has the clients. "FG" means both F and G.
"""
import argparse
import dataclasses
import os
import pathlib
import ssl
import subprocess
import sys
import time
from collections.abc import Callable

from harness import wait_for
from harness.certificates import Certificates
from harness.disk import ALL_FILES, hanging

from .clients import GoClients
from .disks import MemoryDisk
from .members import Member, conclave_flags, etcd_flags
from .network import CLIENTS, Links, Network, address
from .tools import LATE_PACKETS

CLOUD_FLUSH_MS = 5


def run_isolated(module: str, arguments: list[str], timeout: float) -> subprocess.CompletedProcess[bytes]:
    """Runs a Python module as the first process of new namespaces, which is where a Testbed can be made."""
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc", sys.executable, "-m", module, *arguments]
    # Proxies and the settings of either system must not reach the run.
    environment = {key: value for key, value in os.environ.items() if key in ("PATH", "CONCLAVE_LIBRARY") or key.startswith("PYTHON")}
    return subprocess.run(command, capture_output=True, env=environment, timeout=timeout, check=True)


@dataclasses.dataclass(frozen=True)
class Needs:
    members: int = 3
    slow_disks: bool = False  # costs processor time, so most scenarios do without
    much_data: bool = False
    early_snapshots: bool = False
    tls: bool = False  # with clients and between members; ca.pem is beside the logs


class Testbed:
    def __init__(self, options: argparse.Namespace, needs: Needs, logs: pathlib.Path) -> None:
        self.options, self.needs, self.logs = options, needs, logs
        self.is_conclave = options.inside == "conclave"
        hosts = range(1, needs.members + 1)
        self.network = Network(hosts, LATE_PACKETS)
        tls, tls_flags = self._issue_certificates(hosts) if needs.tls else (None, [])
        members = []
        for host in hosts:
            disk = MemoryDisk(options.bin, options.work / "disks" / str(host))
            command = self.network.on(host, *self._command(host, hosts), *tls_flags)
            members.append(Member(host, disk.wrap(*command) if needs.slow_disks else command, disk, logs, tls))
            members[-1].start()
        wait_for(f"all members take writes; see {logs}", lambda: all(member.takes_writes() for member in members))
        leader = wait_for("a leader", lambda: next(filter(Member.leads, members), None))
        self.endpoints = ",".join(member.native for member in members)
        self.members = dict(zip("LFGHI", sorted(members, key=lambda member: member is not leader)))
        self.roles = "".join(self.members)
        self.go = GoClients({role: member.api for role, member in self.members.items()}, logs)

    def _issue_certificates(self, hosts: range) -> tuple[ssl.SSLContext, list[str]]:
        certificates = Certificates(self.logs)
        certificates.issue("member", ",".join(f"IP:{address(host)}" for host in hosts))
        # With an authority for clients, etcd would demand a certificate of each.
        return certificates.client_context(), certificates.encryption_flags("member")

    def _command(self, host: int, hosts: range) -> list[str]:
        if not self.is_conclave:
            flags = etcd_flags(host, hosts, "https" if self.needs.tls else "http")
            return [str(self.options.etcd), *flags, *(["--snapshot-count", "1000"] if self.needs.early_snapshots else [])]
        command = [str(self.options.bin / "conclaved"), *conclave_flags(host, hosts)]
        if self.needs.early_snapshots:
            command += ["--snapshot-entries", "1000"]
        if not self.needs.much_data:
            command += ["--preallocate-bytes", "4MiB"]  # starts sooner
        return command

    def leader(self) -> str | None:
        return next((role for role, member in self.members.items() if member.leads()), None)

    def term(self) -> int:
        return max(member.term() for member in self.members.values())

    def hosts(self, roles: str) -> list[int]:
        return [CLIENTS if role == "C" else self.members[role].host for role in roles]

    def links(self, sources: str, targets: str) -> Links:
        return {(source, target) for source in self.hosts(sources) for target in self.hosts(targets) if source != target}

    def both_ways(self, some: str, others: str) -> Links:
        return self.links(some, others) | self.links(others, some)

    def drop(self, sources: str, targets: str, match: str = "") -> None:
        self.network.drop(self.links(sources, targets), match)

    def cut(self, some: str, others: str, match: str = "") -> None:
        self.network.drop(self.both_ways(some, others), match)

    def kill(self, role: str) -> None:
        self.members[role].process.kill()

    def set_flush_time(self, roles: str, ms: int) -> None:
        for role in roles:
            self.members[role].disk.delay(ms / 1e3)

    def stall(self, roles: str, ms: int) -> None:
        with hanging(*(self.members[role].disk for role in roles), files=ALL_FILES):
            time.sleep(ms / 1e3)

    def spread_out(self, round_trip_ms: int, flush_ms: int = CLOUD_FLUSH_MS) -> None:
        """Gives healthy members the distances and disks of a cloud."""
        self.set_flush_time(self.roles, flush_ms)
        self.network.delay(self.links(self.roles, self.roles), round_trip_ms / 2)

    def alternate(self, fail: Callable[[], None], failed_ms: int, mend: Callable[[], None], mended_ms: int) -> None:
        end = time.monotonic() + self.options.seconds
        while time.monotonic() + failed_ms / 1e3 < end:
            fail()
            time.sleep(failed_ms / 1e3)
            mend()
            time.sleep(mended_ms / 1e3)

    def heal(self) -> None:
        """Killed members stay down, and throttled links stay narrow."""
        self.network.stop_dropping()
        self.network.set_late(set())
        self.set_flush_time(self.roles, 0)
        self.go.stop("flood", "list")
