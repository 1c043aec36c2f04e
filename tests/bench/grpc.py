"""Compare conclave and etcd through etcd's own Go client, with three local members of each. Prints a
table of medians.

The members share the CPUs with the load generator, which uses much of them, so the members' CPU
time per put says more than the throughput. The time on the busiest loop thread bounds the rate on a
machine with many CPUs.
"""
import argparse
import json
import pathlib
from typing import Any

from harness import Failure, processes

from . import common, systems
from .compare import loads

KEYS = 10_000
MARGIN_SECONDS = 120
CONNECTIONS = 8
Case = tuple[str, str, int]
# What is measured: its name, the workload of the load program, and how many callers or watchers.
CASES: list[Case] = [
    ("puts, 1 caller", "put", 1), ("puts, 64 callers", "put", 64), ("puts, 256 callers", "put", 256), ("gets, 64 callers", "get", 64),
    ("lease grants, 64 callers", "lease-grant", 64), ("events, 1,000 watchers", "watch", 1000)]
COLUMNS = {"rate": "per second", "p50": "p50, ms", "p99": "p99, ms", "cpu": "members' processor time for one, µs",
           "loop": "of it on the busiest loop", "memory": "largest member, MiB"}


def arguments(workload: str, clients: int, endpoints: str, options: argparse.Namespace) -> list[str]:
    return ["--workload", workload, "--clients", str(clients), "--connections", str(min(clients, CONNECTIONS)), "--keys", str(KEYS),
            "--duration", str(options.seconds), "--warm-up", "1", "--endpoints", endpoints]


def measure(members: Any, load: Any, case: Case, options: argparse.Namespace) -> dict[str, float]:
    name, workload, clients = case
    report = load.run(arguments(workload, clients, members.http_endpoints(), options), members.pids(), options.seconds + MARGIN_SECONDS)
    done = report["events"] or report["operations"]
    if done == 0 or report["errors"] > 0:
        raise Failure(f"{members.name}, {name}: {done} done, {report['errors']} errors: {report['extra']}")
    found = {"rate": done / report["seconds"], "p50": report["p50_us"] / 1000, "p99": report["p99_us"] / 1000,
             "cpu": report["members"]["cpu_seconds"] / done * 1e6, "memory": report["members"]["resident_bytes"] / 2**20}
    if members.name == "conclave":
        found["loop"] = report["members"]["loop_seconds"] / done * 1e6
    common.say(f"    {name:26}{found['rate']:10,.0f}/s  p50 {found['p50']:8.2f} ms  p99 {found['p99']:8.2f} ms  {found['cpu']:8.1f} us")
    return found


def run_system(members: Any, program: str, cases: list[Case], options: argparse.Namespace) -> dict[str, dict[str, float]]:
    with members, loads.LoadProcess([program], serves=False, directory=members.directory) as load:
        return {case[0]: measure(members, load, case, options) for case in cases}


def main() -> None:
    parser = common.command_line("grpc", __doc__, "systems", "etcd", "programs", "directory", "json", rounds=3, seconds=8)
    parser.add_argument("--only", default="", help="Run only the cases whose name starts with this (default: all)")
    options = parser.parse_args()
    program, names = systems.build_etcdload(), [name for name in options.systems.split(",") if name != "etcd" or options.etcd]
    cases = [case for case in CASES if case[0].startswith(options.only)]
    processes.end_on_signals(options.rounds * len(names) * (len(cases) + 1) * (options.seconds + MARGIN_SECONDS))
    found = common.alternate(names, options.rounds, lambda name: run_system(systems.cluster(name, options), program, cases, options))
    rows = [[case, name, *(common.spread(common.column((one[case] for one in found[name]), key)) for key in COLUMNS)]
            for case, _, _ in cases for name in names]
    print(common.table(["case", "system", *COLUMNS.values()], rows, labels=2))
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(found, indent=1), encoding="utf-8")


if __name__ == "__main__":
    common.run_main(main)
