"""A burst of requests in a web service that is short of processor time, with the Python, Go and JavaScript clients over TLS.

Each request takes a lock of its own, reads a key and writes it. The program also leads an election, which it must not lose.
Needs root, for the control group.
"""
import argparse
import os
import pathlib
import statistics
import time

from drivers import Driver
from harness import Certificates, Cluster, Group, Process, processes
from stage import driver_command

from ..memory.cap import ROOT, own_group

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


def measure(driver: Driver, cluster: Cluster, ca: str, limit: pathlib.Path, calls: int) -> tuple[float, float]:
    """Requests a second, and new HTTP connections."""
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
        return rate, accepted(cluster) - before - len(cluster.members)  # the metrics take one each
    finally:
        driver.finish()


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench clients", description=__doc__)
    parser.add_argument("--calls", type=int, default=1000, help="Requests at once (default: %(default)s)")
    parser.add_argument("--share", type=float, default=0.25, help="The program's share of one core (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="Number of rounds, each with new programs (default: %(default)s)")
    options = parser.parse_args()
    processes.end_on_signals(3600)
    build, limit = pathlib.Path("build").resolve(), make_limit(options.share)
    try:
        with Group[Process]() as group:
            files = Certificates(group.directory, "member")
            cluster = Cluster(build / "bin", flags=files.member_flags("member"))
            cluster.tls = files.client_context()
            with cluster:
                rounds = [{name: measure(Driver(group, f"{name}-{number}", driver_command(name, build, False), name), cluster, files.ca, limit, options.calls)
                           for name in LANGUAGES} for number in range(options.rounds)]
    finally:
        limit.rmdir()
    print("| client | requests a second | of Python's rate | most new connections |\n|---|---:|---:|---:|")
    for name in LANGUAGES:
        ratios = [one[name][0] / one["python"][0] for one in rounds]
        print(f"| {name} | {statistics.median(one[name][0] for one in rounds):,.0f} "
              f"| {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) | {max(one[name][1] for one in rounds):.0f} |")


if __name__ == "__main__":
    main()
