"""Compare the puts per second of conclave's Python package with python3-etcd3 on etcd and kazoo on
ZooKeeper, with three local members of each. Prints a table of medians, and the ratios with their aims.

Every put has 256 bytes and is flushed by a majority. Each system has one client, which is connected to
the leader. The other two clients have no asyncio API, so conclave's tasks are compared with their threads.
"""
import argparse
import json
import math
import pathlib
import statistics
import subprocess
import sys
from typing import Any

from harness import Failure, processes
from harness.checks import require, require_modules

from ..compare import conclave, etcd, zookeeper
from . import load

MARGIN_SECONDS = 180
PEERS = {"etcd": "python3-etcd3", "zookeeper": "kazoo"}
# Each case of conclave, the case of the peers that it is compared with, and the ratio that it aims at.
CASES = [("1 thread", "1 thread", 3), ("1 task", "1 thread", 3),
         (f"{load.MANY} threads", f"{load.MANY} threads", 10), (f"{load.MANY} tasks", f"{load.MANY} threads", 10)]
Found = dict[str, list[dict[str, float]]]  # by system, a row a round, by case


def time_limit(options: argparse.Namespace) -> float:
    """Of one system in one round."""
    return float(options.warm_up + len(CASES) * options.seconds + MARGIN_SECONDS)


def run_system(members: Any, options: argparse.Namespace) -> dict[str, float]:
    with members:
        command = [sys.executable, "-m", load.__name__, members.name, ",".join(members.client_addresses()), options.seconds, options.warm_up]
        process = processes.start(command, stdout=subprocess.PIPE, start_new_session=True)
        try:
            output, _ = process.communicate(timeout=time_limit(options))
        except subprocess.TimeoutExpired:
            raise Failure(f"the load on {members.name} did not end in {time_limit(options):g} s") from None
        finally:
            processes.kill_all([process])
        if process.returncode != 0:
            raise Failure(f"the load on {members.name} failed with exit code {process.returncode}")
    rates: dict[str, float] = json.loads(output)
    if not all(rates.values()):
        raise Failure(f"{members.name} completed no put in one of the cases; try more --seconds: {rates}")
    print(f"  {members.name:10}", *(f"{case}: {rate:,.0f}/s" for case, rate in rates.items()), sep="  ", file=sys.stderr, flush=True)
    return rates


def table(found: Found) -> str:
    """Markdown. A rate is the median over the rounds, and a ratio the median of the ratios within rounds."""
    names = PEERS.values()
    rows = [["callers", "conclave puts/s", *(f"{name} puts/s" for name in names), *(f"x {name}" for name in names), "aim"]]
    rows.append(["---", *["---:"] * (len(rows[0]) - 2), "---"])
    for case, peer_case, aim in CASES:
        ours = [rates[case] for rates in found["conclave"]]
        theirs = [[rates[peer_case] for rates in found[peer]] for peer in PEERS]
        ratios = [statistics.median(our / their for our, their in zip(ours, peer)) for peer in theirs]
        # Ratios are rounded down, so that a miss never shows the number of its aim.
        rows.append([case, *(f"{statistics.median(rates):,.0f}" for rates in [ours, *theirs]),
                     *(f"{math.floor(ratio * 10) / 10:.1f}" for ratio in ratios), f"{aim}: {'met' if min(ratios) >= aim else 'missed'}"])
    return "\n".join("| " + " | ".join(row) + " |" for row in rows)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench python", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="Number of rounds (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=4, help="Length of each measurement, in seconds (default: %(default)s)")
    parser.add_argument("--warm-up", type=float, default=10, help="Seconds of load on each new cluster before it is measured (default: %(default)s)")
    parser.add_argument("--etcd", default="etcd", help="The etcd program to run (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    parser.add_argument("--directory", default=None, help="Directory for the members' data (default: a temporary one)")
    parser.add_argument("--json", help="Also write every single result to this file")
    options = parser.parse_args()
    if not (options.rounds > 0 and 0 < options.seconds < math.inf and 0 < options.warm_up < math.inf):
        parser.error("--rounds, --seconds and --warm-up must be positive numbers")
    if options.directory and not pathlib.Path(options.directory).is_dir():
        parser.error(f"--directory: {options.directory} is not a directory")
    return options


def main() -> None:
    options = parse()
    require(options.etcd, "java", str(pathlib.Path(options.programs, "conclaved").absolute()))
    require_modules(etcd3="python3-etcd3", kazoo="python3-kazoo")
    make = {"conclave": lambda: conclave.Conclave(options.directory, options.programs),
            "etcd": lambda: etcd.Etcd(options.directory, options.etcd), "zookeeper": lambda: zookeeper.ZooKeeper(options.directory)}
    found: Found = {name: [] for name in make}
    processes.end_on_signals(options.rounds * len(found) * (time_limit(options) + MARGIN_SECONDS))
    for number in range(options.rounds):
        print(f"round {number + 1}", file=sys.stderr, flush=True)
        for name in list(found)[::1 if number % 2 == 0 else -1]:
            found[name].append(run_system(make[name](), options))
    print(table(found))
    etcd_version = processes.output_of([options.etcd, "--version"]).split()[2]
    print(f"\nPython {sys.version.split()[0]}, etcd {etcd_version}, ZooKeeper {zookeeper.ZooKeeper.version()}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(found, indent=1), encoding="utf-8")


if __name__ == "__main__":
    try:
        main()
    except (Failure, processes.Interrupted) as failure:
        sys.exit(f"bench python: {failure}")
