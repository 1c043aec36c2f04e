"""Time every operation through every interface, at a usual size and at ten times that, beside etcd
where it has the operation. Prints the processor time of one call and the peak memory, the worst
row first, and then a summary. A row that comes close to etcd, or grows quickly, gets up to three
rounds.

The interfaces are native, grpc, json, http (the v2 API and the pages) and ctl. Only etcd 3.5 and
older have the v2 API. etcdctl is taken from the directory of etcd.
"""
import argparse
import contextlib
import functools
import os
import pathlib
import re
import shutil
import statistics
import time

os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # children only exec; read when grpc is imported

import grpc  # noqa: E402
from harness import Failure, processes  # noqa: E402

from .. import common, systems  # noqa: E402
from . import catalogue, report  # noqa: E402
from .links import Missing  # noqa: E402
from .meter import Cost, Meter  # noqa: E402
from .rows import LINGER, TIMES, Row  # noqa: E402
from .world import World  # noqa: E402

# A row that comes close to a bound gets more rounds, unless its call is so long that one round measures it well.
CLOSE, CLOSE_ROUNDS, LONG_SECONDS = 0.8, 3, 0.3
Costs = dict[str, Cost]  # by process


def open_world(name: str, times: int, count: int, options: argparse.Namespace, stack: contextlib.ExitStack) -> World:
    members = systems.cluster(name, options, members=count)
    if name == "conclave":
        members.list_option = "--initial-cluster"  # so that rows can add members
        tool = [members.program("conclavectl"), "--timeout", "60s"]
    else:
        if "--enable-v2" in common.run("sh", "-c", '"$0" --help 2>&1', options.etcd):
            members.flags.append("--enable-v2")
        tool = [str(pathlib.Path(shutil.which(options.etcd)).absolute().with_name("etcdctl")), "--command-timeout", "60s"]
    stack.enter_context(members)
    world = World(members, times, [*tool, "--endpoints", members[0].endpoint])
    if count == 1:
        world.fill()
    return world


def measure(row: Row, world: World, is_repeat: bool = False) -> Costs:
    """One round. A repeat always waits for the work that the preparation has left, which may have spoiled the first round."""
    requests = [row.prepare(world) for _ in range(row.calls)]
    link = world.link(row.interface)
    calls = requests if callable(requests[0]) else [functools.partial(link.send, row, request) for request in link.encode(row, requests)]
    time.sleep(LINGER if is_repeat else row.linger)
    meter = Meter(world.members.pids())
    for call in calls:
        call()
    time.sleep(row.linger)
    costs = {"server": meter.cost(row.calls)}
    if row.interface == "ctl":
        costs["tool"] = Cost(world.tool.seconds / row.calls, world.tool.peak_bytes)
    return costs


class Run:
    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.rounds, self.has_etcd = options.rounds, bool(options.etcd)
        self.world = functools.cache(lambda name, times, count: open_world(name, times, count, options, stack))
        self.found: dict[tuple[str, Row, int], list[Costs]] = {}  # several rows may have one peer

    def add_round(self, name: str, row: Row, times: int, number: int) -> None:
        rounds = self.found.setdefault((name, row, times), [])
        if len(rounds) > number:
            return
        world = self.world(name, times if row.members == 1 else 1, row.members)  # larger clusters stay empty
        try:
            rounds.append(measure(row, world, number > 0))
        except (Failure, grpc.RpcError) as error:
            if name != "etcd" or not isinstance(error, Missing):
                raise Failure(f"{row.name}, at {name}: {error}") from error
        finally:
            world.sweep()

    def medians(self, name: str, row: Row | None, process: str) -> list[Cost]:
        sizes = ([costs[process] for costs in self.found.get((name, row, times), [])] for times in TIMES)
        return [Cost(statistics.median(cost.seconds for cost in costs), statistics.median_low(cost.peak_bytes for cost in costs)) for costs in sizes if costs]

    def lines(self, row: Row) -> list[report.Line]:
        cases = [(name, job, times) for times in TIMES for name, job in (("conclave", row), ("etcd", self.has_etcd and row.peer)) if job]
        for number in range(max(self.rounds, CLOSE_ROUNDS)):
            for case in common.order(cases, number):
                self.add_round(*case, number)
            lines = [report.Line(row, process, self.medians("conclave", row, process), self.medians("etcd", row.peer, process))
                     for process in self.found["conclave", row, TIMES[0]][0]]
            if number + 1 >= self.rounds and not any(line.worst > CLOSE and line.ours[-1].seconds < LONG_SECONDS for line in lines):
                break
        return lines


def main() -> None:
    parser = common.command_line("operations", __doc__, "etcd", "programs", "directory", rounds=1)
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="Run only the rows whose name has a match (default: all)")
    parser.add_argument("--list", action="store_true", help="Print the rows' names, and the operations that are left out, and exit")
    options = parser.parse_args()
    rows = [row for row in catalogue.all_rows() if options.only.search(row.name)]
    if not rows:
        parser.error("--only matches no row; --list prints their names")
    if options.list:
        print(*sorted(row.name for row in rows), *(f"{' '.join(name)} is left out: {reason}" for name, reason in catalogue.NOT_TIMED.items()), sep="\n")
        return
    processes.end_on_signals(options.rounds * common.STEP_SECONDS)
    with contextlib.ExitStack() as stack:
        run, lines = Run(options, stack), []
        for number, row in enumerate(rows, 1):
            common.say(f"{number} of {len(rows)}: {row.name}")
            lines += run.lines(row)
    print(report.table(lines), report.summary(lines), sep="\n")


if __name__ == "__main__":
    common.run_main(main)
