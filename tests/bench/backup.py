"""Measure how a snapshot affects concurrent writes, and how long a restore takes, on three local
members.

Puts run at a fixed rate, alternately without and with `snapshot save`. A disk that stalls dominates
their p99; set TMPDIR to use another one. The restore of one data directory is compared with
reading, writing and flushing the snapshot file. Neither finds the file in the page cache.
"""
import argparse
import os
import pathlib
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor

from . import common, systems
from .common import run, seconds_of

SETTLE_SECONDS = 25  # for merges and freed blocks, which would flatter the ratio


def p99_of_puts(members: systems.Conclave, rate: int, seconds: float) -> float:
    """In milliseconds."""
    return members.load("put", "--prefix", "load/", "--keys", 1000, "--rate", rate, "--duration", seconds, "--warm-up", 0.2)["p99_us"] / 1000


def fill(members: systems.Conclave, options: argparse.Namespace) -> None:
    """Without its history, which would make the copy twice as large."""
    members.load("fill", "--keys", (options.mib << 20) // options.value_size, "--value-size", options.value_size)
    members.ctl("compact", members.json("get", "none")["header"]["revision"])


def compare_saves(members: systems.Conclave, copy: pathlib.Path, options: argparse.Namespace) -> None:
    save = [members.program("conclavectl"), "--endpoints", members.endpoints(), "snapshot", "save"]
    seconds = seconds_of(run, *save, copy)
    ratios = []
    print(f"A copy has {copy.stat().st_size >> 20} MiB.\n\n| save | p99 of puts without | with | ratio |\n|---|---|---|---|")
    for number in range(options.rounds):
        os.sync()
        p99_of_puts(members, options.rate, SETTLE_SECONDS)
        without = p99_of_puts(members, options.rate, seconds)
        with ThreadPoolExecutor() as beside:
            saving = beside.submit(seconds_of, run, *save, f"{copy}{number}")  # a new file: deleting the last one would stall the disk
            during = p99_of_puts(members, options.rate, seconds)
        seconds = saving.result()
        ratios.append(during / without)
        print(f"| {seconds:.0f} s | {without:.1f} ms | {during:.1f} ms | {ratios[-1]:.2f} |", flush=True)
    print(f"\nDuring a save the p99 of puts is {common.spread(ratios)} times that without.\n")


def uncached(path: pathlib.Path) -> pathlib.Path:
    os.sync()
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return path


def compare_restores(program: str, copy: pathlib.Path, rounds: int) -> None:
    ratios = []
    target = copy.with_name("restored")
    print("| the bytes | restore | ratio |\n|---|---|---|")
    for _ in range(rounds):
        plain = seconds_of(run, "dd", f"if={uncached(copy)}", f"of={target}", "bs=1M", "conv=fsync", "status=none")
        target.unlink()
        restore = seconds_of(run, program, "--from", uncached(copy), "--to", target, "--cluster-token", "restored", "--initial-cluster", "one=127.0.0.1:7401")
        shutil.rmtree(target)
        ratios.append(restore / plain)
        print(f"| {plain:.2f} s | {restore:.2f} s | {ratios[-1]:.2f} |", flush=True)
    print(f"\nA restore takes {common.spread(ratios)} times as long as reading and writing the bytes.")


def main() -> None:
    parser = common.command_line("backup", __doc__, "programs", rounds=5)
    parser.add_argument("--mib", type=int, default=1024, help="Total size of the values, in MiB (default: %(default)s)")
    parser.add_argument("--value-size", type=int, default=16384, help="Value size in bytes (default: %(default)s)")
    parser.add_argument("--rate", type=int, default=2000, help="Puts per second; 0 means as fast as 64 clients can (default: %(default)s)")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as name:
        copy = pathlib.Path(name) / "copy"
        with systems.Conclave(name, options.programs) as members:
            fill(members, options)
            compare_saves(members, copy, options)
        compare_restores(members.program("conclave-restore"), copy, options.rounds)


if __name__ == "__main__":
    common.run_main(main)
