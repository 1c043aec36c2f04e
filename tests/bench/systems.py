"""Local members of conclave or etcd with their defaults, and the Go program that puts load on both."""
import argparse
import json
import pathlib
import time
from collections.abc import Iterable
from typing import Any

import harness
from harness.golang import TREE, build_go_program

from .common import STEP_SECONDS, run

ETCDLOAD = TREE / "build/bench/etcdload"
ETCD_QUOTA_BYTES = 8 << 30  # the default of 2 GiB is less than the large workloads write


class Conclave(harness.Cluster):
    name = "conclave"

    def __init__(self, directory: str | None, programs: str, flags: Iterable[object] = (), http: bool = False, members: int = 3) -> None:
        super().__init__(programs, members, flags, http_host="127.0.0.1" if http else None, parent=directory)
        self.start_options["start_new_session"] = True

    def start(self, *which: int | str | harness.Member) -> None:
        """Waiting here would add a metrics port, which is no default."""
        self.launch(*which)

    def load(self, workload: str, *words: object) -> dict[str, Any]:
        """The report of conclave-bench. No request may fail."""
        report = json.loads(run(self.program("conclave-bench"), workload, "--endpoints", self.endpoints(), "--json", *words))
        if report["errors"]:
            raise harness.Failure(f"{report['errors']} requests of the workload {workload} failed")
        return report


class Etcd(harness.Etcd):
    name = "etcd"

    def __init__(self, directory: str | None, program: str, members: int = 3) -> None:
        super().__init__(members, ["--quota-backend-bytes", ETCD_QUOTA_BYTES], program=program, parent=directory)
        self.start_options["start_new_session"] = True

    def http_endpoints(self) -> str:
        return self.endpoints()


def names(options: argparse.Namespace) -> list[str]:
    return ["conclave", "etcd"] if options.etcd else ["conclave"]


def cluster(name: str, options: argparse.Namespace, conclave_flags: Iterable[object] = (), http: bool = True, members: int = 3) -> Conclave | Etcd:
    """`with` starts the members."""
    if name not in names(options):
        raise harness.Failure(f"cannot measure {name}; check --systems and --etcd")
    return Etcd(options.directory, options.etcd, members) if name == "etcd" else Conclave(options.directory, options.programs, conclave_flags, http, members)


def seconds_to_first_read(*members: Any) -> float:
    """Starts these stopped members, and waits until any of them serves."""
    began = time.monotonic()
    for member in members:
        member.launch()
    harness.wait_for("a read", lambda: any(member.check_runs() and member.is_healthy() for member in members), STEP_SECONDS, OSError)
    return time.monotonic() - began


def etcd_version(program: str) -> str:
    words = harness.processes.output_of([program, "--version"]).split()
    return words[2] if len(words) > 2 else "unknown"


def build_etcdload(program: pathlib.Path = ETCDLOAD) -> str:
    return str(build_go_program("tests/bench/etcdload", program.absolute()))
