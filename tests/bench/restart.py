"""Time how soon conclave and etcd are back in service: after a first start, after kill -9, and after the leader has gone silent.

A follower is killed right after the last put, so it has the most log to replay. A silent leader is a stopped process, three
times in a row. conclave's Python client then writes with all endpoints, and etcd gets a put at a follower every 20 ms.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import signal
import statistics
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

import conclave
from harness import Failure, http_get, processes

from . import common, systems
from .common import STEP_SECONDS, Figures

SILENCES, EMPTY_STARTS = 3, 5


def url_of(members: Any, member: Any) -> str:
    return f"http://{dict(zip(members.nodes, members.http_endpoints().split(',')))[member.name]}"


def post(url: str, body: bytes) -> Any:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, body, timeout=3) as response:
        return json.load(response)


def leader_and_follower(members: Any) -> tuple[Any, Any]:
    statuses = {member: post(f"{url_of(members, member)}/v3/maintenance/status", b"{}") for member in members.nodes.values()}
    leader = next(member for member, status in statuses.items() if status.get("leader") == status["header"]["member_id"])
    return leader, next(member for member in statuses if member is not leader)


def seconds_to_read(members: Any, member: Any) -> float:
    """Both health checks are linearizable reads. The harness would poll too seldom for this."""
    began = time.monotonic()
    member.launch()
    while member.check_runs() and time.monotonic() < began + STEP_SECONDS:
        if '"true"' in http_get(f"{url_of(members, member)}/health")[1]:
            return time.monotonic() - began
        time.sleep(0.005)
    raise Failure(f"{member.name} did not serve")


def empty_start(name: str, options: argparse.Namespace) -> Figures:
    def one_start() -> float:
        with systems.cluster(name, options, members=1) as members:
            # Linux's clock of that process, as clock_getcpuclockid() names it. /proc counts only in steps of 10 ms.
            return time.clock_gettime(~members["n1"].pid << 3 | 2)

    return {"start of an empty member, processor time, ms": 1000 * statistics.median(one_start() for _ in range(EMPTY_STARTS))}


def after_kill(label: str, keys: int, size: int, name: str, options: argparse.Namespace) -> Figures:
    with systems.cluster(name, options, ["--quota-bytes", "16GiB"]) as members:
        workload = "fill" if size < 1024 else "kubernetes-fill"
        common.run(systems.ETCDLOAD, "--endpoints", members.http_endpoints(), "--workload", workload, "--keys", keys, "--value-size", size)
        _, follower = leader_and_follower(members)
        members.kill(follower)
        return {f"kill -9 to the first read, {label}, s": seconds_to_read(members, follower),
                f"peak memory meanwhile, {label}, MiB": processes.resident(follower.pid, peak=True) / 2**20}


@contextlib.contextmanager
def writing(members: Any) -> Iterator[Callable[[Any], None]]:
    """Gives a function that returns when the cluster has acknowledged a new write, if need be at the given member."""
    def put_at_etcd(member: Any) -> None:
        # A put that a follower has sent to the silent leader would wait for its whole timeout.
        def put() -> bool:
            with contextlib.suppress(OSError, http.client.HTTPException):
                return bool(post(f"{url_of(members, member)}/v3/kv/put", b'{"key":"aw=="}'))
            return False

        puts: list[concurrent.futures.Future[bool]] = []
        for _ in range(500):
            puts.append(pool.submit(put))
            concurrent.futures.wait(puts[-1:], timeout=0.02)
            if any(one.done() and one.result() for one in puts):
                return
        raise Failure("etcd acknowledged no put")

    if members.name == "etcd":
        with concurrent.futures.ThreadPoolExecutor(500) as pool:
            yield put_at_etcd
    else:
        with conclave.Client(members.endpoints()) as client:
            def put_at_conclave(_: Any) -> None:
                client.put("k", "")

            yield put_at_conclave


def restart_of_all(name: str, options: argparse.Namespace) -> Figures:
    def one_restart() -> float:
        members.kill()
        began = time.monotonic()
        for member in members.nodes.values():
            member.launch()
        while time.monotonic() < began + STEP_SECONDS:
            with contextlib.suppress(OSError, http.client.HTTPException):
                post(f"{url_of(members, members['n1'])}/v3/kv/put", b'{"key":"aw=="}')
                return time.monotonic() - began
            time.sleep(0.005)
        raise Failure(f"{name} acknowledged no put")

    with systems.cluster(name, options) as members:
        return {"kill -9 of all to the first write, little data, s": statistics.median(one_restart() for _ in range(EMPTY_STARTS))}


def silent_leader(heartbeat_ms: int, election_ms: int, name: str, options: argparse.Namespace) -> Figures:
    unit = "" if name == "etcd" else "ms"
    members: Any = systems.cluster(name, options)
    members.flags += ["--heartbeat-interval", f"{heartbeat_ms}{unit}", "--election-timeout", f"{election_ms}{unit}"]
    gaps = []
    with members, writing(members) as write:
        for _ in range(SILENCES):
            # Meanwhile the client moves to the leader.
            leader, follower = leader_and_follower(members)
            end = time.monotonic() + 1.5
            while time.monotonic() < end:
                write(follower)
            os.kill(leader.pid, signal.SIGSTOP)
            try:
                gaps.append(common.seconds_of(write, follower))
            finally:
                os.kill(leader.pid, signal.SIGCONT)
            members.await_ready()
    label = f"gap in writes, election timeout {election_ms} ms"
    return {f"{label}, mean, s": sum(gaps) / len(gaps), f"{label}, longest, s": max(gaps)}


CASES: dict[str, Callable[[str, argparse.Namespace], Figures]] = {
    "empty": empty_start,
    "all": restart_of_all,
    "250MB": functools.partial(after_kill, "250 MB", 25_000, 10_240),
    "1GB": functools.partial(after_kill, "1 GB", 100_000, 10_240),
    "small-keys": functools.partial(after_kill, "1,000,000 small keys", 1_000_000, 256),
    "silent": functools.partial(silent_leader, 100, 1000),
    "silent-150ms": functools.partial(silent_leader, 20, 150),
    "silent-2s": functools.partial(silent_leader, 200, 2000),
}


def main() -> None:
    parser = common.command_line("restart", __doc__, "etcd", "programs", "directory", rounds=1)
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="Run only these cases")
    options = parser.parse_args()
    systems.build_etcdload()
    processes.end_on_signals(options.rounds * len(CASES) * STEP_SECONDS)

    def measure(name: str) -> Figures:
        return {label: figure for case in options.only for label, figure in CASES[case](name, options).items()}

    print(common.comparison("", common.alternate(systems.names(options), options.rounds, measure)))


if __name__ == "__main__":
    common.run_main(main)
