"""Partial and slow failures: conclave beside etcd. Needs root.

  SCENARIO...        run these, such as `isolated stall-all:8000`; each takes about 30 s on each system
  all                run the standard set
  list               describe the scenarios
  table              print the last --rounds runs of each fault as Markdown; "Go" and "native" are clients of conclave
  around -- COMMAND  run a command with slow flushes, and with no network but a slow 127.0.0.0/8 and an unchanged ::1

Each run has its own namespaces: a host for each member, one for the clients, and a router between them.
L is the member that led when the fault began, and F, G, H and I followed.

Clients (requests time out after 5 s, and leases last 5 to 10 s):
  L, F, G      etcd's Go client at that member alone: 10 writes and 10 reads a second, a watch and 6 leases
  api          those together; the table shows their gap
  any          12 Go clients that know all members, with a lease each; the table shows their leases
  rotating     6 leases, renewed each second at the next member; lost only when the cluster says so
  native       conclave's Python client, which knows all members: the same rates, a watch and 20 leases
  many         the Go client with many leases; it replaces `any` in the table
  greedy       the Go client that floods

Figures:
  gap          the longest time without an acknowledged write during the fault, in s; up to 0.2 means none
  back         the time from the end of the fault to the next acknowledged write, in s
  write, read  the share that failed, and p50/p99 of the rest in ms
  lost         leases that their client reported as lost
  watch_wrong  events that a watch repeated, or had not delivered when the run ended
  elections    how far the Raft term rose
  noise        how late this program's timer was at worst, in ms; distrust a run with several hundred
  readyz, health, doctor, alarms: HTTP statuses, exit codes and alarms after two thirds of the fault
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

from harness.golang import TREE

from .. import common
from ..systems import build_etcdload
from . import around, report, scenarios
from .report import SYSTEMS
from .testbed import Testbed, run_isolated
from .tools import build_late_packets

RESULTS = "results.jsonl"
SPARE_SECONDS = 400  # that a run may take beyond its fault


def absolute(text: str) -> pathlib.Path:
    return pathlib.Path(text).absolute()


def command_line() -> argparse.ArgumentParser:
    parser = common.command_line("failures", __doc__, rounds=1)
    parser.add_argument("words", nargs="*", default=["list"], metavar="SCENARIO", help="Scenarios, or one of the words above (default: list)")
    parser.add_argument("--bin", "--programs", type=absolute, default=TREE / "build/bin", metavar="DIR", help="Folder of conclave's programs (default: build/bin)")
    parser.add_argument("--etcd", type=absolute, default=shutil.which("etcd"), metavar="PATH", help="The etcd program (default: the one on PATH)")
    parser.add_argument("--only", choices=SYSTEMS, help="Run only this system")
    parser.add_argument("--work", type=absolute, default=TREE / "build/bench-failures", metavar="DIR",
                        help=f"Folder for logs and {RESULTS} (default: build/bench-failures)")
    parser.add_argument("--seconds", type=int, default=18, metavar="N", help="Duration of a fault (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="Runs at the same time (default: %(default)s)")
    parser.add_argument("--flush-ms", type=float, default=5, metavar="MS", help="For `around`: time added to a flush (default: %(default)s)")
    parser.add_argument("--rtt-ms", type=float, default=2, metavar="MS", help="For `around`: time added to a round trip (default: %(default)s)")
    parser.add_argument("--inside", choices=SYSTEMS, help=argparse.SUPPRESS)
    return parser


def run_inside(options: argparse.Namespace) -> None:
    if os.getpid() != 1:
        sys.exit("--inside changes the network and the mounts, so it needs namespaces of its own")
    name = options.words[0]
    scenario, numbers = scenarios.parse(name)
    logs = options.work / f"{name}-{options.inside}-{time.strftime('%m%d-%H%M%S')}-{os.urandom(2).hex()}"
    logs.mkdir()
    figures = scenario.measure(Testbed(options, scenario.needs, logs), *numbers)
    print(json.dumps({"scenario": name, "system": options.inside, **figures, "logs": logs.name}), flush=True)
    os._exit(0)  # The kernel ends all other processes of the namespace.


def run_in_namespaces(options: argparse.Namespace, name: str, system: str) -> bool:
    arguments = [name, f"--inside={system}", *(f"--{option}={getattr(options, option)}" for option in ("bin", "etcd", "work", "seconds"))]
    try:
        ran = run_isolated("bench.failures", arguments, options.seconds + SPARE_SECONDS)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        common.say(f"{name} on {system} did not finish:\n{(error.stderr or b'').decode()[-2000:] or error}")
        return False
    with (options.work / RESULTS).open("ab") as results:
        results.write(ran.stdout)
    print(report.describe(json.loads(ran.stdout)), flush=True)
    return True


def run_scenarios(parser: argparse.ArgumentParser, options: argparse.Namespace) -> int:
    names = scenarios.ALL if options.words == ["all"] else options.words
    systems = [options.only] if options.only else SYSTEMS
    try:
        for name in names:
            scenarios.parse(name)
    except ValueError as error:
        parser.error(str(error))
    if min(options.jobs, options.seconds) < 1:
        parser.error("--jobs and --seconds must be at least 1")
    for system, program, option in ("conclave", options.bin / "conclaved", "--bin"), ("etcd", options.etcd, "--etcd"):
        if system in systems and not (program and program.is_file()):
            parser.error(f"cannot find {program or system}; set {option}, or leave {system} out with --only")
    if os.geteuid() != 0:
        parser.error("the scenarios create namespaces and mounts; run them as root")
    build_etcdload()
    build_late_packets()
    runs = [(name, system) for number in range(options.rounds) for name in names for system in common.order(systems, number)]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        finished = list(pool.map(lambda run: run_in_namespaces(options, *run), runs))
    return 0 if all(finished) else 1


def main() -> int:
    parser = command_line()
    separator = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options, command = parser.parse_intermixed_args(sys.argv[1:separator]), sys.argv[separator + 1:]
    if (options.words == ["around"]) != bool(command):
        parser.error("write a command as: around -- COMMAND")
    if options.inside:
        run_inside(options)
    elif options.words == ["list"]:
        print("\n".join(f"{scenario.usage:36}{scenario.about}" for scenario in scenarios.SCENARIOS))
    elif options.words == ["table"]:
        if not (options.work / RESULTS).exists():
            parser.error(f"{options.work} has no results; run a scenario first")
        print(report.table([json.loads(line) for line in (options.work / RESULTS).read_text().splitlines()], options.rounds))
    else:
        options.work.mkdir(parents=True, exist_ok=True)
        return around.run(options, command) if command else run_scenarios(parser, options)
    return 0


if __name__ == "__main__":
    common.run_main(main)
