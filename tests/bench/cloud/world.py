"""One cluster in three zones, and the loads on it."""
import argparse
import json
import os
import pathlib
import socket
import statistics
import subprocess
import sys
import time
import timeit
from typing import Any

from harness import TIMEOUT, Failure, processes, wait_for
from harness.golang import TREE
from harness.web import encode

from ..failures.members import API_PORT
from ..failures.network import address
from ..failures.testbed import Needs, Testbed
from ..systems import ETCDLOAD
from .rows import FLOORS, ROLES, Figures, Round, Row

# Only a program that the disk has started feels its delay.
TIME_FLUSHES = """import os, sys, timeit
with open(sys.argv[1], "wb", buffering=0) as probe:
    print(timeit.repeat(lambda: (probe.write(bytes(300)), os.fdatasync(probe)), number=1, repeat=100))"""
FLUSH_MS, ROUND_TRIP_MS = 3, 1
WARM_UP_SECONDS = 0.3
PASSWORD = "three zones of a cloud"
LOGIN = ["--cacert", "ca.pem", "--user", "bench", "--password-file", "password"]
LOAD_ENVIRONMENT = {"GOMAXPROCS": "1", "GOGC": "400", "PATH": os.defpath}  # leaves more processor time to the members


def percentiles(times_ms: list[float]) -> Figures:
    return {"p50": statistics.median(times_ms), "p99": sorted(times_ms)[len(times_ms) * 99 // 100]}


class World:
    def __init__(self, options: argparse.Namespace, logs: pathlib.Path) -> None:
        self._options = options
        self._bed = Testbed(options, Needs(slow_disks=True, much_data=True, tls=True), logs)
        self._leader = self._bed.members["L"]
        self._require_login()
        self._bed.spread_out(ROUND_TRIP_MS, FLUSH_MS)

    def measure(self, rows: list[Row]) -> Round:
        loads = {"put": self._requests, "get": self._requests, "lock": self._handovers, "queue": self._handovers, "first-lock": self._first_lock}
        term = self._leader.term()
        results = {FLOORS: self._floors()} | {row.name: loads[row.load](row) for row in rows}
        if not self._leader.leads() or self._leader.term() != term:
            raise Failure("the leader changed; the machine may be too busy")
        return results

    def _auth(self, path: str, **fields: object) -> dict[str, Any]:
        status, text = self._leader.request(f"/v3/auth/{path}", json.dumps(fields))
        if status != 200:
            raise Failure(f"/v3/auth/{path} failed with status {status}: {text}")
        return json.loads(text)

    def _require_login(self) -> None:
        """The loads do not run as root, whose permissions need no check."""
        (self._bed.logs / "password").touch(0o600)
        (self._bed.logs / "password").write_text(PASSWORD)
        # A new cluster of conclave has access control once its members have agreed on a version.
        wait_for("a role is added", lambda: self._auth("role/add", name="bench"), ignore=Failure)
        self._auth("role/grant", name="bench", perm={"permType": "READWRITE", "key": encode("\0"), "range_end": encode("\0")})
        for user in "root", "bench":
            self._auth("user/add", name=user, password=PASSWORD)
            self._auth("user/grant", user=user, role=user)
        self._auth("enable")
        if self._leader.takes_writes():
            raise Failure("the cluster takes writes without a login")
        self._leader.headers["Authorization"] = self._auth("authenticate", name="root", password=PASSWORD)["token"]

    def _floors(self) -> Figures:
        """The milliseconds that a flush and a round trip really take."""
        def round_trip() -> None:
            with socket.socket() as connection:
                connection.connect_ex((address(self._leader.host), API_PORT + 1))  # a closed port

        bed = self._bed
        between_members = bed.links(bed.roles, bed.roles)
        bed.network.set_late(between_members | bed.both_ways("C", "L"))
        disk = self._leader.disk
        flushes = json.loads(subprocess.check_output(disk.wrap(sys.executable, "-c", TIME_FLUSHES, str(disk.path / "probe")), timeout=TIMEOUT))
        floors = {"flush": statistics.median(flushes) * 1e3, "round_trip": statistics.median(timeit.repeat(round_trip, number=1, repeat=100)) * 1e3}
        bed.network.set_late(between_members)
        return floors

    def _endpoints(self, row: Row) -> str:
        members = [self._bed.members[role] for role in ROLES[row.at]]
        return ",".join(member.native if row.client == "native" else member.api for member in members)

    def _output(self, command: list[str]) -> bytes:
        self._leader.term()  # etcd forgets a token that is not used for five minutes
        return subprocess.check_output(command, cwd=self._bed.logs, env=LOAD_ENVIRONMENT, timeout=self._options.seconds + 30)

    def _requests(self, row: Row) -> Figures:
        command = [str(ETCDLOAD), "--connections", "1"]
        if row.client == "native":
            command = [str(TREE / "build/bin/conclave-bench"), *(["--no-follow-leader"] if row.at == "follower" else [])]
        flags = f"--workload {row.load} --clients {row.callers} --rate {row.rate} --keys 1000 --duration {self._options.seconds} --warm-up {WARM_UP_SECONDS} --json"
        before = self._processor_seconds()
        report = json.loads(self._output([*command, *LOGIN, "--endpoints", self._endpoints(row), *flags.split()]))
        if report["errors"] or not report["operations"]:
            raise Failure(f"{row.name} failed: {report}")
        requests = report["ops_per_second"] * (self._options.seconds + WARM_UP_SECONDS)
        return {"rate": report["ops_per_second"], "p50": report["p50_us"] / 1e3, "p99": report["p99_us"] / 1e3,
                "processor": (self._processor_seconds() - before) / requests * 1e6}

    def _processor_seconds(self) -> float:
        return sum(processes.processor_seconds(member.process.pid) for member in self._bed.members.values())

    def _recipe_command(self, row: Row) -> list[str]:
        name, seconds = row.name.replace(" ", "-"), self._options.seconds
        if row.client == "native":
            return [str(TREE / "build/bin/conclave-handover-bench"), row.load, self._endpoints(row), name, str(round(seconds * 1e3)), str(row.pause_ms)]
        flags = f"--workload served-{row.load} --prefix {name} --duration {seconds} --pause {row.pause_ms}ms --etcd-lock={not self._bed.is_conclave}"
        return [str(ETCDLOAD), *LOGIN, "--endpoints", self._endpoints(row), *flags.split()]

    def _handovers(self, row: Row) -> Figures:
        """The first handover is the warm-up."""
        return percentiles([float(line) for line in self._output(self._recipe_command(row)).split()[1:]])

    def _first_lock(self, row: Row) -> Figures:
        command = self._recipe_command(row)
        times, entries, end = [], [], time.monotonic() + self._options.seconds
        while time.monotonic() < end:
            index, start = self._leader.log_index(), time.monotonic()
            with subprocess.Popen(command, cwd=self._bed.logs, env=LOAD_ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
                held = process.stdout and process.stdout.readline() == b"held\n"
                times.append((time.monotonic() - start) * 1e3)
                entries.append(self._leader.log_index() - index)
            if not held or process.returncode:
                raise Failure(f"{row.name} did not hold and release the lock; its exit code is {process.returncode}")
        return percentiles(times) | {"entries": statistics.median(entries)}
