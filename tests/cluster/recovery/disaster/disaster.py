#!/usr/bin/env python3
"""Strikes real clusters with disasters, reacts rightly or wrongly, and checks the rule of rule.py after each attempt.

A round's seed decides its disaster, reaction, configuration and data. It does not decide who leads or where the files of the backup
begin and end, so a failure may need several runs to show again.
"""
import argparse
import collections
import contextlib
import io
import itertools
import multiprocessing
import pathlib
import random
import signal
import sys
import time
import traceback

import disasters as d
import reactions as r
from deployment import Deployment
from round import INITIAL_CLUSTER, MEMBERS, Round

REACTIONS = {
    d.all_disks: [r.second_try, r.different_moments, r.old_configuration, r.wrong_key, r.restore_backup, r.restore_from_backup,
                  r.restore_snapshot, r.restore_from_snapshot, r.restore_to_revision, r.restore_to_time, r.use_initial_cluster,
                  r.keep_the_old_location, r.wrong_moment, r.different_sources, r.restore_from_on_some],
    d.majority: [r.use_initial_cluster, r.restore_survivor, r.old_configuration, r.restore_from_backup, r.restore_from_beside_a_survivor,
                 r.restore_beside_a_survivor],
    d.one_disk: [r.start_without_admission, r.restore_only_the_lost_member, r.replace_member, r.start_with_initial_cluster,
                 r.restore_a_running_member, r.needless_restore_from],
    d.damaged_backup: [r.restore_damaged_backup, r.restore_from_damaged_backup],
    d.local_backups: [r.restore_from_each_local_backup, r.restore_stale_backup, r.restore_each_local_backup, r.restore_backup],
    d.backup_deleted_then_all_disks: [r.restore_from_backup, r.restore_backup],
    d.power_failure: [r.needless_restore_from, r.restore_over_the_data, r.start_again],
}
# Consecutive seeds go through all cases, and the disasters take turns: the first few seeds meet each of them.
CASES = [(disaster, reaction) for row in itertools.zip_longest(*REACTIONS.values()) for disaster, reaction in zip(REACTIONS, row) if reaction]
Result = collections.namedtuple("Result", "seed disaster reaction setup outcomes seconds failure")


def play(programs, seed):
    rng = random.Random(seed)
    disaster, reaction = CASES[seed % len(CASES)]
    count, tls = rng.choice([3, 3, 3, 3, 3, 5]), rng.random() < 0.2
    option, encrypted = rng.choice([MEMBERS, MEMBERS, INITIAL_CLUSTER]), rng.random() < 0.4 or reaction is r.wrong_key
    setup = " ".join([f"{count} {option}", *["tls"] * tls, *["encrypted"] * encrypted])
    began, report, outcomes = time.monotonic(), io.StringIO(), []
    with contextlib.redirect_stdout(report):
        site = Deployment(programs, count, tls)
        try:
            with site:
                game = Round(site, rng, option, encrypted, local_backups=disaster is d.local_backups)
                outcomes = game.outcomes
                game.live()
                disaster(game)
                reaction(game)
        except Exception:
            print("--- what was done", *site.journal, "--- the failure", traceback.format_exc(), sep="\n")
            outcomes.append("FAILED")
    return Result(seed, disaster.__name__, reaction.__name__, setup, outcomes, time.monotonic() - began, report.getvalue())


def play_task(task):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # an interrupted run ends its members and removes their directories
    return play(*task)


def print_tally(title, names):
    print(f"{title}:")
    for name, count in sorted(collections.Counter(names).items()):
        print(f"{count:6}  {name}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path, help="folder with conclaved, conclavectl, conclave-restore and conclave-scheduler")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the first round; the others count on (default: random)")
    parser.add_argument("--rounds", type=int, default=len(CASES), help="default: %(default)s, one for each disaster and reaction")
    parser.add_argument("--jobs", type=int, default=1, help="rounds that run at the same time")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.jobs < 1:
        parser.error("--rounds and --jobs must be at least 1")
    programs, results = arguments.programs.resolve(), []
    # A process for each round, because ports stay reserved until their process ends.
    with multiprocessing.Pool(arguments.jobs, maxtasksperchild=1) as pool:
        for result in pool.imap_unordered(play_task, [(programs, arguments.seed + number) for number in range(arguments.rounds)]):
            results.append(result)
            print(f"{result.failure}seed {result.seed}: {result.disaster}, {result.reaction} ({result.setup}): "
                  f"{' > '.join(result.outcomes)} ({result.seconds:.1f} s)", flush=True)
    print_tally("disasters", [result.disaster for result in results])
    print_tally("reactions", [result.reaction for result in results])
    print_tally("outcomes", [outcome for result in results for outcome in result.outcomes])
    failed = sorted(result.seed for result in results if result.failure)
    for seed in failed:
        print(f"FAILED; repeat with: {sys.argv[0]} {programs} --seed {seed} --rounds 1")
    print(f"{len(results) - len(failed)} of {len(results)} rounds passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
