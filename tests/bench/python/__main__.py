"""Compare the puts per second of conclave's Python package with python3-etcd3 on etcd and kazoo on
ZooKeeper, with three local members of each. Prints a table of medians, and the ratios with their aims.

Every put has 256 bytes and is flushed by a majority. Each system has one client, which is connected to
the leader. The other two clients have no asyncio API, so conclave's tasks are compared with their threads.
"""
import argparse
import json
import pathlib
import statistics
import subprocess
import sys
from typing import Any

from harness import Failure, processes
from harness.checks import require, require_modules

from .. import common, systems
from ..compare.zookeeper import ZooKeeper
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
    common.say(f"  {members.name:10}", *(f" {case}: {rate:,.0f}/s" for case, rate in rates.items()))
    return rates


def table(found: Found) -> str:
    """Markdown. A rate is the median over the rounds, and a ratio the median of the ratios within rounds."""
    peers, rows = {peer: client for peer, client in PEERS.items() if peer in found}, []
    for case, peer_case, aim in CASES:
        ours, theirs = common.column(found["conclave"], case), [common.column(found[peer], peer_case) for peer in peers]
        ratios = [common.ratios(ours, rates) for rates in theirs]
        is_met = all(statistics.median(of_peer) >= aim for of_peer in ratios)
        rows.append([case, *map(common.spread, [ours, *theirs, *ratios]), f"{aim}: {'met' if is_met else 'missed'}"])
    return common.table(["callers", "conclave puts/s", *peers.values(), *(f"times {client}" for client in peers.values()), "aim"], rows)


def main() -> None:
    parser = common.command_line("python", __doc__, "etcd", "programs", "directory", "json", rounds=3, seconds=4)
    parser.add_argument("--warm-up", type=common.positive(float), default=10, help="Seconds of load on each new cluster before it is measured (default: %(default)s)")
    options = parser.parse_args()
    require("java", str(pathlib.Path(options.programs, "conclaved").absolute()))
    require_modules(etcd3="python3-etcd3", kazoo="python3-kazoo")
    names = [*systems.names(options), "zookeeper"]
    processes.end_on_signals(options.rounds * len(names) * (time_limit(options) + MARGIN_SECONDS))
    found = common.alternate(names, options.rounds, lambda name: run_system(
        ZooKeeper(options.directory) if name == "zookeeper" else systems.cluster(name, options, http=False), options))
    print(table(found))
    print(f"Python {sys.version.split()[0]}, etcd {systems.etcd_version(options.etcd)}, ZooKeeper {ZooKeeper.version()}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(found, indent=1), encoding="utf-8")


if __name__ == "__main__":
    common.run_main(main)
