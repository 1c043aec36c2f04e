"""Measure a member's memory use, and its memory and time for a restart after kill -9.

One member runs under a memory limit, with keys of 24 bytes and values of 256. It is killed a few
seconds after the last put, so it replays the log since its last checkpoint. CPU time is shown
beside the start time, because other load changes it less.
"""
import argparse
import pathlib
import time

from harness import Member, MemberGroup, processor_seconds, resident, wait_for

from .. import common
from . import cap

MIB = 1 << 20
START_SECONDS = 300.0
SETTLE_SECONDS = 90.0


def start(member: Member) -> float:
    """Returns the seconds from the start of the process to the first response to a linearizable read."""
    began = time.monotonic()
    member.launch()
    wait_for("the first read", lambda: member.check_runs() and member.group.call(member, "/v3/kv/range", {"key": "YQ=="}, START_SECONDS),
             START_SECONDS, ignore=OSError)
    return time.monotonic() - began


def settled_memory(pid: int) -> int:
    """When it has not changed by a hundredth for some seconds."""
    end = time.monotonic() + SETTLE_SECONDS
    last, same_since = resident(pid), time.monotonic()
    while time.monotonic() < min(end, same_since + 5):
        time.sleep(0.5)
        now = resident(pid)
        if abs(now - last) > last // 100:
            last, same_since = now, time.monotonic()
    return resident(pid)


def measure(options: argparse.Namespace, keys: int) -> common.Figures:
    limit = 512 * MIB + 2048 * keys
    with cap.capped(limit) as (before, bound), MemberGroup(options.programs, ["--quota-bytes", "64GiB"], parent=options.directory) as group:
        group.start_options.update(start_new_session=True, preexec_fn=before)
        member = group.add("default")
        start(member)
        common.say(f"  memory is bounded by: {bound}")
        common.run(options.load, "fill", "--endpoints", member.endpoint, "--keys", keys, "--value-size", 256, timeout=60 + keys / 2000)
        found = {"peak MiB while filling": resident(member.pid, peak=True) / MIB, "MiB when idle": settled_memory(member.pid) / MIB}
        group.kill()
        times = {"restart, elapsed seconds": start(member), "restart, processor seconds": processor_seconds(member.pid)}
        return found | {"peak MiB during restart": resident(member.pid, peak=True) / MIB, "MiB after restart": settled_memory(member.pid) / MIB} | times


def main() -> None:
    parser = common.command_line("memory", __doc__, "programs", "directory", rounds=1)
    parser.add_argument("--large", action="store_true", help="Also measure 10,000,000 keys; needs some minutes, 5 GiB of memory and 20 GiB of disk")
    parser.add_argument("--keys", type=int, nargs="+", help="Numbers of keys to measure")
    parser.add_argument("--load", type=pathlib.Path, default=pathlib.Path("build/bin/conclave-bench"), help="The load generator (default: %(default)s)")
    options = parser.parse_args()
    sizes = options.keys or [100_000, 1_000_000] + [10_000_000] * options.large
    found = common.alternate(sizes, options.rounds, lambda keys: measure(options, keys))
    titles = list(found[sizes[0]][0])
    print(common.table(["keys", *titles], [[f"{keys:,}", *(common.spread(common.column(found[keys], title)) for title in titles)] for keys in sizes]))


if __name__ == "__main__":
    common.run_main(main)
