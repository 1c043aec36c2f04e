"""Compare conclave and etcd through etcd's own Go client, with three local members of each. Prints a
table of medians.

The members share the CPUs with the load generator, which uses much of them, so the members' CPU
time per put says more than the throughput. The time on the busiest loop thread bounds the rate on a
machine with many CPUs.
"""
import argparse
import json
import os
import pathlib
import statistics
import sys
import tempfile
from typing import Any

from harness import Failure, processes

from ..compare import conclave, etcd, loads, programs

KEYS = 10_000
MARGIN_SECONDS = 120
CONNECTIONS = 8
Case = tuple[str, str, int]
Found = dict[str, list[dict[str, dict[str, float]]]]  # by system, a row a round, by case
# What is measured: its name, the workload of the load program, and how many callers or watchers.
CASES: list[Case] = [
    ("puts, 1 caller", "put", 1), ("puts, 64 callers", "put", 64), ("puts, 256 callers", "put", 256), ("gets, 64 callers", "get", 64),
    ("lease grants, 64 callers", "lease-grant", 64), ("events, 1,000 watchers", "watch", 1000)]


def arguments(workload: str, clients: int, endpoints: str, options: argparse.Namespace) -> list[str]:
    return ["--workload", workload, "--clients", str(clients), "--connections", str(min(clients, CONNECTIONS)), "--keys", str(KEYS),
            "--duration", str(options.seconds), "--warm-up", "1", "--endpoints", endpoints]


def measure(members: Any, load: Any, case: Case, options: argparse.Namespace) -> dict[str, float]:
    name, workload, clients = case
    endpoints = members.http_endpoints() if members.name == "conclave" else members.endpoints()
    report = load.run(arguments(workload, clients, endpoints, options), members.pids(), options.seconds + MARGIN_SECONDS)
    done = report["events"] or report["operations"]
    if done == 0 or report["errors"] > 0:
        raise loads.LoadFailed(f"{members.name}, {name}: {done} done, {report['errors']} errors: {report['extra']}")
    found = {"rate": done / report["seconds"], "p50": report["p50_us"] / 1000, "p99": report["p99_us"] / 1000,
             "cpu": report["members"]["cpu_seconds"] / done * 1e6, "memory": report["members"]["resident_bytes"] / 2**20,
             "loop": report["members"]["loop_seconds"] / done * 1e6}
    print(f"    {name:26}{found['rate']:10,.0f}/s  p50 {found['p50']:8.2f} ms  p99 {found['p99']:8.2f} ms  {found['cpu']:8.1f} us", file=sys.stderr, flush=True)
    return found


def run_system(members: Any, program: str, cases: list[Case], options: argparse.Namespace) -> dict[str, dict[str, float]]:
    print(f"  {members.name}", file=sys.stderr, flush=True)
    with members, loads.LoadProcess([program], serves=False, directory=options.directory) as load:
        return {case[0]: measure(members, load, case, options) for case in cases}


def table(found: Found, cases: list[Case]) -> str:
    """Markdown: for each case what both systems did, in the median over the rounds."""
    lines = ["| | | rate | p50 | p99 | members' processor time of one | of it on the busiest loop | largest member |", "|---|---|---|---|---|---|---|---|"]
    for name, _, _ in cases:
        for system, rounds in found.items():
            value = {key: statistics.median(one[name][key] for one in rounds) for key in rounds[0][name]}
            loop = f"{value['loop']:.1f} us" if system == "conclave" else ""
            lines.append(f"| {name} | {system} | {value['rate']:,.0f}/s | {value['p50']:.2f} ms | {value['p99']:.2f} ms | {value['cpu']:.1f} us | {loop} | {value['memory']:.0f} MiB |")
    return "\n".join(lines)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench grpc", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="Number of rounds (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=8, help="Length of each measurement, in seconds (default: %(default)s)")
    parser.add_argument("--only", default="", help="Run only the cases whose name starts with this (default: all)")
    parser.add_argument("--systems", default="conclave,etcd", help="Systems to measure, comma-separated (default: %(default)s)")
    parser.add_argument("--etcd", default="etcd", help="The etcd program to run (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    parser.add_argument("--directory", default=None, help="Directory for the members' data (default: a temporary one)")
    parser.add_argument("--json", help="Also write every single result to this file")
    return parser.parse_args()


def main() -> None:
    options = parse()
    os.makedirs("build/bench", exist_ok=True)
    program = programs.build_etcdload(os.path.abspath("build/bench"))
    cases = [case for case in CASES if case[0].startswith(options.only)]
    found: Found = {name: [] for name in options.systems.split(",")}
    processes.end_on_signals(options.rounds * len(found) * (len(cases) + 1) * (options.seconds + MARGIN_SECONDS))
    with tempfile.TemporaryDirectory(prefix="conclave-bench-", dir=options.directory) as directory:
        options.directory = directory
        make = {"conclave": lambda: conclave.Conclave(directory, options.programs, http=True), "etcd": lambda: etcd.Etcd(directory, options.etcd)}
        for number in range(options.rounds):
            print(f"round {number + 1}", file=sys.stderr, flush=True)
            for name in list(found)[::1 if number % 2 == 0 else -1]:
                found[name].append(run_system(make[name](), program, cases, options))
    print(table(found, cases))
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(found, indent=1), encoding="utf-8")


if __name__ == "__main__":
    try:
        main()
    except (Failure, loads.LoadFailed, programs.BuildFailed, processes.Interrupted) as failure:
        sys.exit(f"bench grpc: {failure}")
