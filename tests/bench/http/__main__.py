"""Measure how waiting HTTP clients affect clients of the binary protocol, on three local members. Puts
run at a fixed rate, alternately without and with 1,000 long polls and 200 streams that watch a
changing key.

Each round gives the ratio of the puts' p99 with and without the HTTP clients; the result is the
median.

All processes share one machine's CPUs. To measure the members rather than the kernel's scheduler,
the members and the binary clients run with real-time priority, and the HTTP clients get the
remaining CPU time. --shared turns this off.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys

from harness import Failure, processes, processor_seconds, resident

from .. import common, systems

HERE = pathlib.Path(__file__).resolve().parent


def as_from_elsewhere():
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))


def put(members, options):
    command = [members.program("conclave-bench"), "put", "--endpoints", members.endpoints(), "--clients", str(options.clients),
               "--rate", str(options.put_rate), "--duration", str(options.seconds), "--warm-up", "1", "--keys", "1000", "--prefix", "puts/", "--json"]
    before = sum(map(processor_seconds, members.pids()))
    output = common.run(*command, timeout=options.seconds + 30, preexec_fn=None if options.shared else as_from_elsewhere)
    return {**json.loads(output), "members_cpu": (sum(map(processor_seconds, members.pids())) - before) / (options.seconds + 1)}


@contextlib.contextmanager
def crowd(members, options, told):
    leader = members.await_leader()
    where = {"leader": [leader], "follower": [(leader + 1) % 3], "all": range(3)}[options.at]
    command = [sys.executable, str(HERE / "waiters.py"), "--endpoints", ",".join(f"127.0.0.1:{members[i].http}" for i in where), "--polls", str(options.polls),
               "--v2-streams", str(options.streams // 2), "--v3-streams", str(options.streams - options.streams // 2), "--rate",
               str(options.rate), "--duration", str(options.seconds + 2)] + ([] if options.shared else ["--idle"])
    process = processes.start(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True)
    try:
        if process.stdout.readline() != "ready\n":
            raise Failure(f"waiters: {process.stderr.read()}")
        yield
        out, why = process.communicate(timeout=60)
        if process.returncode != 0:
            raise Failure(f"waiters: {out} {why}")
        told.update(json.loads(out))
    finally:
        processes.kill_all([process])


def run_round(members, options):
    alone = put(members, options)
    told = {}
    with crowd(members, options, told):
        beside = put(members, options)
        told["resident"] = sum(map(resident, members.pids()))
    return alone, beside, told


def may_take_priority():
    probe = subprocess.run([sys.executable, "-c", "import os; os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))"], stderr=subprocess.DEVNULL, check=False)
    if probe.returncode != 0:
        raise Failure("no real-time priority for this user: run it as root, raise `ulimit -r`, or measure with --shared")


def millis(outcome, percentile):
    return outcome[percentile + "_us"] / 1000


def main():
    parser = common.command_line("http", __doc__, "programs", rounds=5, seconds=5)
    parser.add_argument("--polls", type=int, default=1000, help="Number of v2 long polls (default: %(default)s)")
    parser.add_argument("--streams", type=int, default=200, help="Number of watch streams, half v2 and half v3 (default: %(default)s)")
    parser.add_argument("--rate", type=float, default=10, help="Writes per second to the watched key (default: %(default)s)")
    parser.add_argument("--clients", type=int, default=16, help="Number of clients of the binary protocol (default: %(default)s)")
    parser.add_argument("--put-rate", type=float, default=1000, help="Puts per second to unwatched keys; 0 means unlimited (default: %(default)s)")
    parser.add_argument("--at", choices=("leader", "follower", "all"), default="all",
                        help="Members that the HTTP clients connect to (default: %(default)s)")
    parser.add_argument("--shared", action="store_true", help="Run all processes with the same priority")
    options = parser.parse_args()
    processes.end_on_signals(options.rounds * (2 * options.seconds + 30) + 60)
    if not options.shared:
        may_take_priority()
    ratios = []
    with systems.Conclave(None, options.programs, [] if options.shared else ["--realtime"], http=True) as members:
        put(members, options)
        print(f"{options.polls} long polls and {options.streams} streams at {options.at}, {options.rate:g} writes/s that concern all of them; "
              f"{options.clients} binary clients, {options.put_rate:g} puts/s\n")
        print("| round | p50 without, with | p99 without, with | ratio of p99 | members' cpu | changes heard (missed) | heard after p50, p99 | members' memory |")
        print("|---|---|---|---|---|---|---|---|")
        for number in range(options.rounds):
            alone, beside, told = run_round(members, options)
            ratios.append(millis(beside, 'p99') / millis(alone, 'p99'))
            print(f"| {number + 1} | {millis(alone, 'p50'):.2f}, {millis(beside, 'p50'):.2f} ms | {millis(alone, 'p99'):.2f}, {millis(beside, 'p99'):.2f} ms | "
                  f"{ratios[-1]:.2f} | {alone['members_cpu']:.2f}, {beside['members_cpu']:.2f} | {told['heard']} ({told['missed']}) | "
                  f"{told['p50_ms']:.0f}, {told['p99_ms']:.0f} ms | {told['resident'] >> 20} MiB |", flush=True)
    print(f"\nmedian of the ratios: {common.spread(ratios)}")


if __name__ == "__main__":
    common.run_main(main)
