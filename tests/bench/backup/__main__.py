"""Measure how a snapshot affects concurrent writes, and how long a restore takes, on three local
members.

Puts run at a fixed rate, alternately without and with `snapshot save`. A disk that stalls dominates
their p99; set TMPDIR to use another one. The restore of one data directory is compared with
reading, writing and flushing the snapshot file. Neither finds the file in the page cache.
"""
import argparse
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any


from ..compare import conclave

TIMEOUT_SECONDS = 600
SETTLE_SECONDS = 25  # for merges and freed blocks, which would flatter the ratio


def seconds_of(*command: Any) -> float:
    began = time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS)
    return time.monotonic() - began


def asking(members: Any, program: str, *words: Any) -> list[str]:
    return [members.program(program), "--endpoints", members.endpoints(), *map(str, words)]


def p99_of_puts(members: Any, rate: int, seconds: float) -> float:
    """In milliseconds."""
    command = asking(members, "conclave-bench", "put", "--prefix", "load/", "--keys", 1000, "--rate", rate, "--duration", seconds, "--warm-up", 0.2, "--json")
    report = json.loads(subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT_SECONDS).stdout)
    if report["errors"]:
        raise SystemExit(f"{report['errors']} puts failed")
    return float(report["p99_us"]) / 1000


def fill(members: Any, options: argparse.Namespace) -> None:
    """Without its history, which would make the copy twice as large."""
    seconds_of(*asking(members, "conclave-bench", "fill", "--keys", (options.mib << 20) // options.value_size, "--value-size", options.value_size))
    header = json.loads(subprocess.check_output(asking(members, "conclavectl", "-w", "json", "get", "none"), timeout=TIMEOUT_SECONDS))["header"]
    seconds_of(*asking(members, "conclavectl", "compact", header["revision"]))


def compare_saves(members: Any, copy: pathlib.Path, options: argparse.Namespace) -> None:
    save = asking(members, "conclavectl", "snapshot", "save")
    seconds = seconds_of(*save, copy)
    ratios = []
    print(f"A copy has {copy.stat().st_size >> 20} MiB.\n\n| save | p99 of puts without | with | ratio |\n|---|---|---|---|")
    for number in range(options.rounds):
        os.sync()
        p99_of_puts(members, options.rate, SETTLE_SECONDS)
        without = p99_of_puts(members, options.rate, seconds)
        with ThreadPoolExecutor() as beside:
            saving = beside.submit(seconds_of, *save, f"{copy}{number}")  # a new file: deleting the last one would stall the disk
            during = p99_of_puts(members, options.rate, seconds)
        seconds = saving.result()
        ratios.append(during / without)
        print(f"| {seconds:.0f} s | {without:.1f} ms | {during:.1f} ms | {ratios[-1]:.2f} |", flush=True)
    print(f"\nDuring a save the p99 of puts is {statistics.median(ratios):.2f} times that without.\n")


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
        plain = seconds_of("dd", f"if={uncached(copy)}", f"of={target}", "bs=1M", "conv=fsync", "status=none")
        target.unlink()
        restore = seconds_of(program, "--from", uncached(copy), "--to", target, "--cluster-token", "restored", "--initial-cluster", "one=127.0.0.1:7401")
        shutil.rmtree(target)
        ratios.append(restore / plain)
        print(f"| {plain:.2f} s | {restore:.2f} s | {ratios[-1]:.2f} |", flush=True)
    print(f"\nA restore takes {statistics.median(ratios):.2f} times as long as reading and writing the bytes.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench backup", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mib", type=int, default=1024, help="Total size of the values, in MiB (default: %(default)s)")
    parser.add_argument("--value-size", type=int, default=16384, help="Value size in bytes (default: %(default)s)")
    parser.add_argument("--rate", type=int, default=2000, help="Puts per second; 0 means as fast as 64 clients can (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="Number of saves and of restores (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as name:
        copy = pathlib.Path(name) / "copy"
        with conclave.Conclave(name, options.programs) as members:
            fill(members, options)
            compare_saves(members, copy, options)
        compare_restores(members.program("conclave-restore"), copy, options.rounds)


if __name__ == "__main__":
    main()
