"""Measurements over long links, without the steady load."""
import itertools
import json
import os
import socket
import statistics
import subprocess
import time
import timeit
from collections.abc import Callable

from harness import Failure, wait_for

from .figures import Figures
from .members import API_PORT
from .network import address
from .testbed import Testbed


def catch_up(bed: Testbed, round_trip_ms: int, mbit: int, megabytes: int) -> Figures:
    """Times a follower that comes back, and counts the bytes that are sent to it."""
    follower, count = bed.members["F"], 13000 if bed.needs.early_snapshots else 1000
    bed.kill("F")
    bed.go.run("fill", "L", count, megabytes * 10**6 // count)
    time.sleep(4)  # for the others to cut their logs
    goal = wait_for("the leader's revision", bed.members["L"].revision)
    bed.network.delay(bed.both_ways("F", "LG"), round_trip_ms / 2)
    bed.network.throttle([follower.host], mbit)
    start = time.monotonic()
    follower.start()
    wait_for("the follower catches up", lambda: follower.revision() >= goal, 180)
    return {"seconds": round(time.monotonic() - start, 1), "mb_sent": round(bed.network.bytes_sent_to(follower.host) / 1e6)}


def median_ms(step: Callable[[], object]) -> float:
    return round(statistics.median(timeit.repeat(step, number=1, repeat=200)) * 1e3, 2)


def floors(bed: Testbed) -> Figures:
    """The time that a flush and a round trip really take."""
    leader, between_members = bed.members["L"], bed.links(bed.roles, bed.roles)

    def flush() -> None:
        probe.write(bytes(300))
        os.fdatasync(probe)

    def connect_to_closed_port() -> None:
        with socket.socket() as connection:
            connection.connect_ex((address(leader.host), API_PORT + 1))

    bed.network.set_late(between_members | bed.both_ways("C", "L"))
    with (leader.disk.path / "probe").open("wb", buffering=0) as probe:
        figures = {"flush_ms": median_ms(flush), "round_trip_ms": median_ms(connect_to_closed_port)}
    bed.network.set_late(between_members)
    return figures


def native_speed(bed: Testbed, mode: str, callers: int) -> Figures:
    flags = f"--endpoints {bed.endpoints} --clients {callers} --keys 1000 --duration 3 --warm-up 0.5 --json"
    report = json.loads(subprocess.check_output([bed.options.bin / "conclave-bench", mode, *flags.split()]))
    return {"rate": round(report["ops_per_second"]), **{rank: round(report[f"{rank}_us"] / 1e3, 2) for rank in ("p50", "p99")}}


def speed(bed: Testbed, flush_ms: int, round_trip_ms: int) -> Figures:
    """Callers that each wait for their response, at no distance from the members."""
    bed.spread_out(round_trip_ms, flush_ms)
    time.sleep(3)  # for the members to finish starting
    figures, clients = floors(bed), {}
    for mode, callers in itertools.product(("put", "get"), (1, 4, 64)):
        for role in "LF":
            clients[f"{mode} x{callers} at {role}"] = json.loads(bed.go.run(mode, role, callers, 256))
        if bed.is_conclave:
            clients[f"{mode} x{callers} native"] = native_speed(bed, mode, callers)
    if bed.leader() != "L":
        raise Failure("the leader changed; the machine may be too busy")
    return {**figures, "clients": clients}
