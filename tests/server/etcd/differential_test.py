#!/usr/bin/python3
"""Sends the same requests of every method of etcd's v3 API to etcd and to conclave, and compares responses, errors and watch events.

    differential_test.py BIN_DIRECTORY [--seeds COUNT] [--first-seed SEED] [--only WORD]

The reference is etcd 3.5.30. With an older `etcd` on PATH, the requests that it handles differently are left out and listed.
A difference fails the test unless differential/accepted.py explains it, with a phrase from the table in docs/reference/etcd-differences.md.
"""
import argparse
import random
import sys

from harness import Cluster, Etcd, require, require_modules

require("etcd", "protoc")
require_modules(grpc="python3-grpcio")
from differential import accepted, api, auth, keys, leases, maintenance, members, queues, watches  # noqa: E402
from differential.pair import Diverged, Pair, Report  # noqa: E402

ATTEMPTS = 4
# The last two options make passwords cheap, and let members be added in the first five seconds.
ETCD_FLAGS = ["--unsafe-no-fsync", "--bcrypt-cost", "4", "--strict-reconfig-check=false"]


def run_scenarios(programs, etcd_members, scenarios, report):
    """An election on a busy machine leaves the outcome of a write unknown. The run is then repeated on new servers."""
    for _ in range(ATTEMPTS):
        attempt = Report()
        with Etcd(etcd_members, ETCD_FLAGS) as etcd, Cluster(programs) as cluster, Pair(etcd, cluster, attempt) as pair:
            try:
                for scenario, seed in scenarios:
                    run_scenario(pair, scenario, seed)
                return report.add(attempt)
            except api.Disturbed as why:
                print(f"starting again, after {pair.scenario} met: {why}", flush=True)
            except Exception:
                print(*attempt.differences, sep="\n", flush=True)  # one of them may be the cause
                raise
    sys.exit(f"the servers were unavailable in each of {ATTEMPTS} attempts")


def run_scenario(pair, scenario, seed):
    pair.begin(f"{scenario.__name__} (seed {seed})", random.Random(f"{scenario.__name__} {seed}"))
    try:
        scenario(pair)
    except Diverged:
        pass  # the report has the difference, and all later responses would differ too


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs")
    parser.add_argument("--seeds", type=int, default=1, help="how often the random scenarios run")
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--only", default="", help="run only the scenarios with this word in their name")
    options = parser.parse_args()

    def plan(scenarios, seeds):
        return [(scenario, options.first_seed + i) for i in range(seeds) for scenario in scenarios if options.only in scenario.__name__]

    fixed = [keys.fresh_store, keys.key_edges, keys.size_limits, keys.range_streams, leases.lease_edges, watches.watch_edges, watches.watch_progress,
             queues.queue_edges, maintenance.maintenance_edges, auth.account_edges, auth.access_edges]
    seeded = [keys.random_keys, watches.random_watches, queues.random_locks, queues.random_elections, auth.random_access]
    report = Report()
    for etcd_members, scenarios in [(1, plan(fixed, 1) + plan(seeded, options.seeds)), (3, plan([members.member_changes], 1))]:
        if scenarios:
            run_scenarios(options.programs, etcd_members, scenarios, report)

    failures = report.differences + [f"docs/reference/etcd-differences.md has no row with: {phrase}" for phrase in accepted.undocumented()]
    if not report.compared:
        failures.append(f"no scenario has '{options.only}' in its name")
    if not options.only:
        failures += [f"{method} was never compared" for method in api.METHODS if method not in report.compared and method not in report.left_out]
    if not options.only and not report.left_out:
        failures += [f"this accepted difference was not seen: {phrase}" for phrase, _ in accepted.RULES if phrase not in report.accepted]
    for what in sorted(report.left_out):
        print(f"skipped: {what}, in which etcd {report.version} differs; put etcd 3.5.30 on PATH")
    print(f"etcd {report.version}: {sum(report.compared.values())} comparisons of {len(report.compared)} methods, "
          f"{len(report.accepted)} kinds of accepted difference, {len(failures)} failures")
    if failures:
        sys.exit("\n".join(failures))


if __name__ == "__main__":
    main()
