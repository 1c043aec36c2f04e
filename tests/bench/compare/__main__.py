"""Runs conclave, etcd and ZooKeeper side by side on this machine and prints one table.

    ./dev bench --quick            under five minutes
    ./dev bench                    everything
    ./dev bench --report           only the table and chart of existing results
    ./dev bench --cases recover --rounds 20 --keys 1000    twenty elections of each system
"""
import os
import subprocess
import sys

from harness import Failure, processes

from .. import common
from ..common import say
from . import chart, floors, longer, machine, plan as plans, programs, results, table
from .rounds import Round

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))


def parse(arguments):
    parser = common.command_line("", __doc__, "programs", "etcd", systems=",".join(plans.SYSTEMS))
    parser.add_argument("--quick", action="store_true", help="Run fewer workloads, with fewer keys and shorter measurements")
    parser.add_argument("--cases", help="Cases to run, comma-separated: " + ", ".join(case.name for case in plans.FULL) + ", recover")
    parser.add_argument("--rounds", type=int, help="Number of rounds")
    parser.add_argument("--keys", type=int, help="Number of keys to write before the first workload")
    parser.add_argument("--seconds", type=float, help="Length of each measurement, in seconds")
    parser.add_argument("--warm-up", type=float, help="Length of the warm-up before each measurement, in seconds")
    parser.add_argument("--long", help="Long-running measurements, comma-separated, or none: " + ", ".join(longer.MEASURES))
    parser.add_argument("--append", action="store_true", help="Add to the existing results")
    parser.add_argument("--report", action="store_true", help="Only print the table and chart of the existing results")
    parser.add_argument("--build", default=os.path.join(ROOT, "build", "bench"),
                        help="Directory in which the other load generators are built (default: build/bench)")
    parser.add_argument("--data", help="Directory for the members' data, on the disk to measure (default: below --build)")
    parser.add_argument("--out", help="Directory for results.json, table.md and chart.svg (default: below --build)")
    options = parser.parse_args(arguments)
    options.data = options.data or os.path.join(options.build, "data")
    options.out = options.out or os.path.join(options.build, "results")
    return options


def chosen_plan(options):
    plan = plans.quick() if options.quick else plans.full()
    if options.cases is not None:
        plan = plans.choose(plan, [name for name in options.cases.split(",") if name])
    return plans.override(plan, rounds=options.rounds, keys=options.keys, seconds=options.seconds, warm_up=options.warm_up)


def long_names(options, plan):
    if options.long is None:
        return list(longer.MEASURES) if plan.long_measures and options.cases is None else []
    names = [name for name in options.long.split(",") if name and name != "none"]
    unknown = [name for name in names if name not in longer.MEASURES]
    if unknown:
        raise ValueError(f"unknown measurement: {', '.join(unknown)}")
    return names


def measure(options, plan, found):
    names = [name for name in options.systems.split(",") if name in plans.SYSTEMS and (name != "etcd" or options.etcd)]
    systems = programs.prepare(names, options.build, {"conclave": options.programs, "etcd": options.etcd})
    os.makedirs(options.data, exist_ok=True)
    found.setdefault("machine", machine.describe(options.data))
    found.setdefault("versions", {}).update({name: system.version() for name, system in systems.items()})
    chain = os.path.join(options.programs, "conclave-least-chain")
    first = len(found["rounds"])
    for number in range(first, first + (plan.rounds if plan.cases or plan.recover else 0)):
        least = floors.measure(options.data, plan.floor_seconds, chain) if plan.cases else {}  # an election has no floor
        found["rounds"].append(Round(plan, systems, options.data, say).run(number, least))
        results.save(options.out, found)
    for name in long_names(options, plan):
        found["longer"] += longer.run(name, plan, systems, options.data, say)
        results.save(options.out, found)


def report(options, found):
    text = table.render(found)
    results.write(options.out, "table.md", text)
    results.write(options.out, "chart.svg", chart.render(found))
    print(text)
    say(f"results.json, table.md and chart.svg are in {os.path.relpath(options.out)}")


def main(arguments):
    options = parse(arguments)
    try:
        plan = chosen_plan(options)
        long_names(options, plan)
        found = results.load(options.out) if options.append or options.report else results.empty()
        if not options.report:
            processes.end_on_signals(plan.bound_seconds)
            measure(options, plan, found)
        report(options, found)
    except (OSError, ValueError, subprocess.SubprocessError, Failure) as failure:
        say(f"compare: {failure}")
        return 2
    except processes.Interrupted as interrupted:
        say(f"compare: stopped: {interrupted}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
