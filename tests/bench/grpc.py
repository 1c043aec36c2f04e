"""Compare conclave and etcd through etcd's own Go client, with three local members of each. Prints a
table of medians.

The members share the CPUs with the load generator, which uses much of them, so the members' CPU
time per put says more than the throughput. The time on the busiest loop thread bounds the rate on a
machine with many CPUs.

Two cases have one new member each. In `resume`, quiet prefix watches resume after a restart, behind
many changes of other keys. In `fan-out`, each watcher of one key has its own connection.
"""
import argparse
import json
import pathlib
import resource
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
           "loop": "of it on the busiest loop", "memory": "largest member, MiB", "load": "load's processor time for one, µs"}
RESUMING_CLIENTS = 20
FAN_OUT_CONNECTIONS = 2000


def arguments(workload: str, clients: int, endpoints: str, options: argparse.Namespace) -> list[str]:
    connections = 1 if workload == "fan-out" else min(clients, CONNECTIONS)  # its watchers open their own
    return ["--workload", workload, "--clients", str(clients), "--connections", str(connections), "--keys", str(KEYS),
            "--duration", str(options.seconds), "--warm-up", "1", "--endpoints", endpoints]


def measure(members: Any, load: Any, case: Case, options: argparse.Namespace) -> dict[str, float]:
    name, workload, clients = case
    report = load.run(arguments(workload, clients, members.http_endpoints(), options), members.pids(), options.seconds + MARGIN_SECONDS)
    done = report["events"] or report["operations"]
    if done == 0 or report["errors"] > 0:
        raise Failure(f"{members.name}, {name}: {done} done, {report['errors']} errors: {report['extra']}")
    found = {"rate": done / report["seconds"], "p50": report["p50_us"] / 1000, "p99": report["p99_us"] / 1000,
             "cpu": report["members"]["cpu_seconds"] / done * 1e6, "memory": report["members"]["resident_bytes"] / 2**20,
             "load": report["load"]["cpu_seconds"] / done * 1e6}
    if members.name == "conclave":
        found["loop"] = report["members"]["loop_seconds"] / done * 1e6
    common.say(f"    {name:26}{found['rate']:10,.0f}/s  p50 {found['p50']:8.2f} ms  p99 {found['p99']:8.2f} ms  {found['cpu']:8.1f} us")
    return found


def peak_mib(members: Any) -> float:
    return processes.resident(members[0].pid, peak=True) / 2**20


def measure_resume(members: Any, program: str, options: argparse.Namespace) -> common.Figures:
    load = [program, "--endpoints", members.http_endpoints(), "--keys", KEYS, "--workload"]
    common.run(*load, "resume-fill", "--changes", options.changes, "--batch", options.batch, "--clients", max(8, 256 // options.batch))
    members.stop()
    members.start()
    members.await_ready()
    start = processes.processor_seconds(members[0].pid)
    seconds = common.seconds_of(common.run, *load, "resume", "--clients", options.watches, "--connections", RESUMING_CLIENTS)
    total = processes.processor_seconds(members[0].pid)
    return {"member's processor time for the watches, s": total - start, "the same with its start, s": total,
            "until the last event, s": seconds, "peak memory, MiB": peak_mib(members)}


def measure_fan_out(members: Any, program: str, options: argparse.Namespace) -> common.Figures:
    with loads.LoadProcess([program], serves=False, directory=members.directory) as load:
        found = measure(members, load, ("fan-out", "fan-out", FAN_OUT_CONNECTIONS), options)
    return {"events a second": found["rate"], "member's processor time for one, µs": found["cpu"], COLUMNS["load"]: found["load"],
            "p50, ms": found["p50"], "p99, ms": found["p99"], "peak memory, MiB": peak_mib(members)}


def chosen_cases(options: argparse.Namespace) -> list[Case]:
    return [case for case in CASES if case[0].startswith(tuple(options.only))]


def chosen_single_member_cases(options: argparse.Namespace) -> dict[str, Any]:
    cases = {f"resume {options.watches:,} watches behind {options.changes:,} changes": measure_resume,
             f"fan-out to {FAN_OUT_CONNECTIONS:,} connections": measure_fan_out}
    return {title: run for title, run in cases.items() if title.startswith(tuple(options.only))}


def run_system(name: str, program: str, options: argparse.Namespace) -> dict[str, common.Figures]:
    found = {}
    if cases := chosen_cases(options):
        with systems.cluster(name, options) as members, loads.LoadProcess([program], serves=False, directory=members.directory) as load:
            found = {case[0]: measure(members, load, case, options) for case in cases}
    for title, run in chosen_single_member_cases(options).items():
        with systems.cluster(name, options, members=1) as members:
            found[title] = run(members, program, options)
    return found


def main() -> None:
    parser = common.command_line("grpc", __doc__, "systems", "etcd", "programs", "directory", "json", rounds=3, seconds=8)
    parser.add_argument("--only", nargs="+", default=[""], help="Run only the cases whose name starts with one of these (default: all)")
    parser.add_argument("--watches", type=common.positive(int), default=200, help="Number of watches that resume (default: %(default)s)")
    parser.add_argument("--changes", type=common.positive(int), default=60_000, help="Number of changes behind which they resume (default: %(default)s)")
    parser.add_argument("--batch", type=common.positive(int), default=1, help="Changes in each revision, at most 128 (default: %(default)s)")
    options = parser.parse_args()
    cases, titles = chosen_cases(options), chosen_single_member_cases(options)
    if not cases and not titles:
        parser.error("--only matches no case")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    program, names = systems.build_etcdload(), [name for name in options.systems.split(",") if name != "etcd" or options.etcd]
    processes.end_on_signals(options.rounds * len(names) * ((len(cases) + 1) * (options.seconds + MARGIN_SECONDS) + 2 * len(titles) * common.STEP_SECONDS))
    found = common.alternate(names, options.rounds, lambda name: run_system(name, program, options))
    rows = [[case, name, *(common.spread(common.column((one[case] for one in found[name]), key)) for key in COLUMNS)]
            for case, _, _ in cases for name in names]
    if rows:
        print(common.table(["case", "system", *COLUMNS.values()], rows, labels=2))
    for title in titles:
        print(common.comparison(title, {name: [one[title] for one in found[name]] for name in names}))
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(found, indent=1), encoding="utf-8")


if __name__ == "__main__":
    common.run_main(main)
