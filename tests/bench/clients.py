"""A burst of requests in a web service that is short of processor time, with the Python, Go and JavaScript clients over TLS.

Each request takes a lock of its own, reads a key and writes it. The program also leads an election, which it must not lose.
Needs root, for the control group.
"""
import itertools
import os
import pathlib
import time

from drivers import Driver
from harness import Certificates, Cluster, Group, Process, processes
from stage import driver_command

from . import common
from .memory.cap import ROOT, own_group

LANGUAGES = ("python", "go", "js")
PERIOD_MICROSECONDS = 100_000  # the kernel's default


def make_limit(share: float) -> pathlib.Path:
    is_version_1 = (ROOT / "cpu").is_dir()
    group = (ROOT / "cpu" / own_group("cpu") if is_version_1 else ROOT) / f"conclave-clients-{os.getpid()}"
    group.mkdir()
    (group / ("cpu.cfs_quota_us" if is_version_1 else "cpu.max")).write_text(str(int(share * PERIOD_MICROSECONDS)))
    return group


def accepted(cluster: Cluster) -> float:
    return sum(member.metrics()["conclave_http_connections_total"] for member in cluster.members)


def measure(driver: Driver, cluster: Cluster, ca: str, limit: pathlib.Path, calls: int) -> common.Figures:
    driver.start()
    try:
        endpoints = cluster.endpoints() if driver.is_native else cluster.http_endpoints()
        driver.send("connect", endpoints=endpoints, ttl_ms=10_000, timeout_ms=15_000, owner=driver.name, ca=ca).wait()
        leader = driver.send("campaign", name=driver.name, value="v").wait()
        (limit / "cgroup.procs").write_text(str(driver.pid))
        before, began = accepted(cluster), time.monotonic()
        driver.send("burst", name=driver.name, count=calls, slots=calls).wait(timeout=600)
        rate = calls / (time.monotonic() - began)
        assert leader.send("held")["held"], f"{driver.name} has lost its leadership"
        return {"rate": rate, "connections": accepted(cluster) - before - len(cluster.members)}  # the metrics take one each
    finally:
        driver.finish()


def main() -> None:
    parser = common.command_line("clients", __doc__, rounds=5)
    parser.add_argument("--calls", type=int, default=1000, help="Requests at once (default: %(default)s)")
    parser.add_argument("--share", type=float, default=0.25, help="The program's share of one core (default: %(default)s)")
    options = parser.parse_args()
    processes.end_on_signals(3600)
    build, limit = pathlib.Path("build").resolve(), make_limit(options.share)
    try:
        with Group[Process]() as group:
            files = Certificates(group.directory, "member")
            cluster = Cluster(build / "bin", flags=files.encryption_flags("member"))
            cluster.tls = files.client_context()
            commands, numbers = {name: driver_command(name, build, False) for name in LANGUAGES}, itertools.count()
            with cluster:
                found = common.alternate(LANGUAGES, options.rounds, lambda name: measure(
                    Driver(group, f"{name}-{next(numbers)}", commands[name], name), cluster, files.ca, limit, options.calls))
    finally:
        limit.rmdir()
    rates = {name: common.column(rounds, "rate") for name, rounds in found.items()}
    rows = [[name, common.spread(rates[name]), common.spread(common.ratios(rates[name], rates["python"])),
             f"{max(common.column(found[name], 'connections')):.0f}"] for name in LANGUAGES]
    print(common.table(["client", "requests a second", "times Python's rate", "most new connections"], rows))


if __name__ == "__main__":
    common.run_main(main)
