"""Measure a member's memory use, and its memory and time for a restart after kill -9.

One member runs under a memory limit, with keys of 24 bytes and values of 256. It is killed a few
seconds after the last put, so it replays the log since its last checkpoint. CPU time is shown
beside the start time, because other load changes it less.
"""
import argparse
import pathlib
import subprocess
import time
from dataclasses import dataclass

from harness import Member, MemberGroup, processor_seconds, resident, wait_for

from . import cap

MIB = 1 << 20
START_SECONDS = 300.0
SETTLE_SECONDS = 90.0


@dataclass
class Figures:
    keys: int
    filling: int = 0       # bytes: the most while the keys came
    running: int = 0       # after that, when nothing changed any more
    starting: int = 0      # the most until the first read was answered
    started: int = 0       # after the start, as `running`
    seconds: float = 0.0   # from the begin of the process to that read
    processor: float = 0.0  # seconds of it until then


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


def fill(load: pathlib.Path, endpoint: str, keys: int) -> None:
    command = [str(load), "fill", "--endpoints", endpoint, "--keys", str(keys), "--value-size", "256"]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=60 + keys / 2000, check=False)
    if ran.returncode != 0:
        raise SystemExit(f"conclave-bench: {ran.stderr}")


def measure(options: argparse.Namespace, keys: int) -> tuple[Figures, str]:
    figures = Figures(keys)
    limit = 512 * MIB + 2048 * keys
    with cap.capped(limit) as (before, bound), MemberGroup(options.programs, ["--quota-bytes", "64GiB"], parent=options.directory) as group:
        group.start_options.update(start_new_session=True, preexec_fn=before)
        member = group.add("default")
        start(member)
        fill(options.load, member.endpoint, keys)
        figures.filling = resident(member.pid, peak=True)
        figures.running = settled_memory(member.pid)
        group.kill()
        figures.seconds = start(member)
        figures.processor = processor_seconds(member.pid)
        figures.starting = resident(member.pid, peak=True)
        figures.started = settled_memory(member.pid)
    return figures, bound


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench memory", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--large", action="store_true", help="Also measure 10,000,000 keys; needs some minutes, 5 GiB of memory and 20 GiB of disk")
    parser.add_argument("--keys", type=int, nargs="+", help="Numbers of keys to measure")
    parser.add_argument("--directory", help="Directory for the data (default: a temporary one)")
    parser.add_argument("--programs", type=pathlib.Path, default=pathlib.Path("build/bin"), help="Directory of conclaved (default: %(default)s)")
    parser.add_argument("--load", type=pathlib.Path, default=pathlib.Path("build/bin/conclave-bench"), help="The load generator (default: %(default)s)")
    options = parser.parse_args()
    bound = ""
    print("| keys | MiB while they come | MiB running | MiB while starting | MiB after it | seconds to start | of a processor |")
    print("|-----:|--------------------:|------------:|-------------------:|-------------:|-----------------:|---------------:|")
    for keys in options.keys or [100_000, 1_000_000] + [10_000_000] * options.large:
        figures, bound = measure(options, keys)
        print(f"| {keys:,} | {figures.filling // MIB:,} | {figures.running // MIB:,} | {figures.starting // MIB:,} "
              f"| {figures.started // MIB:,} | {figures.seconds:.1f} | {figures.processor:.1f} |", flush=True)
    print(f"\nMemory was bounded by: {bound}")


if __name__ == "__main__":
    main()
