"""conclave and etcd in three zones of a cloud, with TLS and a password login. Needs root.

A flush takes 3 ms, and a round trip between members 1 ms. Clients are at no distance.
A row's name has the load, the client (native, grpc), and the members that the client is given (leader, follower, all).

  put xN, get xN   N callers that each wait for their response; gets are linearizable
  put 500/s        puts at fixed times, measured from when each was due
  lock held N ms   four contenders; from the start of a release until the next holder knows
  queue            from the start of a push until a waiting worker has the item
  new process      from its start until it holds a free lock; also the log entries written meanwhile

The floor is one commit, which is a flush and a round trip as measured in the same run.
A get's floor has no flush, and a follower's has one round trip more.
The processor time is that of all members for one request. It includes the login, so compare runs of several seconds.
"""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys

from harness.golang import TREE

from .. import common
from ..failures.__main__ import SYSTEMS, absolute
from ..failures.testbed import run_isolated
from ..failures.tools import build_late_packets
from ..systems import build_etcdload
from .rows import ROWS, Round, Row, table
from .world import World


def command_line() -> argparse.ArgumentParser:
    parser = common.command_line("cloud", __doc__, "systems", rounds=1, seconds=2)
    parser.add_argument("--only", default="", metavar="REGEX", help="Measure only the rows whose names match, such as 'put x64 .* leader'")
    parser.add_argument("--etcd", type=absolute, default=shutil.which("etcd"), metavar="PATH", help="The etcd program (default: the one on PATH)")
    parser.add_argument("--programs", type=absolute, action="append", metavar="DIR",
                        help="Folder of conclaved, conclavectl and conclave-slow-disk; repeat it to compare builds (default: build/bin)")
    parser.add_argument("--work", type=absolute, default=TREE / "build/bench-cloud", metavar="DIR", help="Folder for logs (default: build/bench-cloud)")
    parser.add_argument("--inside", choices=SYSTEMS, help=argparse.SUPPRESS)
    parser.add_argument("--bin", type=absolute, default=TREE / "build/bin", help=argparse.SUPPRESS)
    return parser


def rows_of(options: argparse.Namespace, system: str) -> list[Row]:
    return [row for row in ROWS if row.runs_on(system) and re.search(options.only, row.name)]


def run_inside(options: argparse.Namespace) -> None:
    if os.getpid() != 1:
        sys.exit("--inside changes the network and the mounts, so it needs namespaces of its own")
    logs = options.work / f"last-{options.inside}-logs"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir()
    print(json.dumps(World(options, logs).measure(rows_of(options, options.inside))), flush=True)
    os._exit(0)  # The kernel ends all other processes of the namespace.


def run_cluster(options: argparse.Namespace, name: str, flags: list[str]) -> Round:
    try:
        return json.loads(run_isolated("bench.cloud", [*sys.argv[1:], *flags], 60 + len(ROWS) * (options.seconds + 3)).stdout)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        sys.exit(f"{name} did not finish; its logs are in {options.work}\n{(error.stderr or b'').decode()[-2000:] or error}")


def clusters_of(parser: argparse.ArgumentParser, options: argparse.Namespace) -> dict[str, list[str]]:
    """The flags for each name in the table."""
    if not set(options.systems.split(",")) <= set(SYSTEMS):
        parser.error(f"--systems takes {' and '.join(SYSTEMS)}")
    try:
        systems = [system for system in options.systems.split(",") if rows_of(options, system)]
    except re.error as error:
        parser.error(f"--only is not a regular expression: {error}")
    if not systems:
        parser.error("--only matches no row of these systems; the rows are:\n" + "\n".join(row.name for row in ROWS))
    clusters = {}
    folders = (options.programs or [TREE / "build/bin"]) if "conclave" in systems else []
    for folder in folders:
        for program in ("conclaved", "conclavectl", "conclave-slow-disk"):
            if not (folder / program).is_file():
                parser.error(f"cannot find {program} in {folder}; copy it there, or set --programs")
        clusters[str(folder) if len(folders) > 1 else "conclave"] = ["--inside=conclave", f"--bin={folder}"]
    if "etcd" in systems:
        if not (options.etcd and options.etcd.is_file()):
            parser.error("cannot find the etcd program; set --etcd, or leave etcd out with --systems")
        clusters["etcd"] = ["--inside=etcd"]
    return clusters


def main() -> None:
    parser = command_line()
    options = parser.parse_args()
    if options.inside:
        run_inside(options)
    if not 0.2 <= options.seconds <= 120:
        parser.error("--seconds must be 0.2 to 120")
    clusters = clusters_of(parser, options)
    if os.geteuid() != 0:
        parser.error("the benchmark creates namespaces and mounts; run it as root")
    options.work.mkdir(parents=True, exist_ok=True)
    build_etcdload()
    build_late_packets()
    print(table(common.alternate(list(clusters), options.rounds, lambda name: run_cluster(options, name, clusters[name]))))


if __name__ == "__main__":
    common.run_main(main)
