"""Put the load of a large Kubernetes cluster on three local members of conclave and of etcd: objects
that are listed in pages while they change, three watches with previous values, and a small write
every 5 ms. Every list and event is checked against a model. Prints a table.

Bytes written are those of the whole disk, so nothing else should write meanwhile.
"""
import argparse
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from typing import Any

from harness import Failure, processes, wait_for

from ..compare import conclave, etcd, programs, sampling

PHASE_SECONDS = 900
UPDATES_BESIDE = 500
Figures = dict[str, float]


def run_phase(members: Any, options: argparse.Namespace, size: int, *words: object) -> Figures:
    endpoints = members.http_endpoints() if members.name == "conclave" else members.endpoints()
    command = [options.load, "--endpoints", endpoints, "--objects", options.objects, "--value-size", size, *words]
    ran = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=PHASE_SECONDS, check=False)
    if ran.returncode != 0:
        raise Failure(f"{members.name}: {ran.stderr.strip()}")
    print(f"  {members.name}", *words, ran.stdout.strip(), file=sys.stderr, flush=True)
    return json.loads(ran.stdout)


def seconds_to_restart(members: Any) -> float:
    members.kill()
    began = time.monotonic()
    members.launch()
    wait_for("a read", lambda: any(node.check_runs() and node.is_healthy() for node in members.nodes.values()), PHASE_SECONDS, OSError)
    return time.monotonic() - began


def measure(members: Any, options: argparse.Namespace, size: int) -> Figures:
    found = {}
    device = sampling.device_of(str(members.directory))
    with members:
        run_phase(members, options, size, "--phase", "fill")
        found["list in pages of 500, s"] = run_phase(members, options, size, "--page", 500)["seconds"]
        for page in (500, 10_000):
            report = run_phase(members, options, size, "--page", page, "--rate", UPDATES_BESIDE)
            found[f"list in pages of {page:,} beside updates, s"] = report["seconds"]
            found[f"p99 of small writes beside pages of {page:,}, ms"] = report["small_write_p99_ms"]
        report = run_phase(members, options, size, "--phase", "update", "--rate", 1000, "--duration", f"{options.seconds}s")
        found["the watches end this far behind 1,000 updates a second, s"] = report["watch_lag_seconds"]
        os.sync()
        before = sampling.written_bytes(device)
        report = run_phase(members, options, size, "--phase", "update", "--duration", f"{options.seconds}s")
        os.sync()
        found["updates a second, as fast as they go"] = report["updates"] / report["seconds"]
        found["bytes a member writes for a byte of value"] = (sampling.written_bytes(device) - before) / 3 / (report["updates"] * size)
        found["p99 of small writes beside them, ms"] = report["small_write_p99_ms"]
        found["the watches end this far behind, s"] = report["watch_lag_seconds"]
        found["list in pages of 500 beside them, s"] = run_phase(members, options, size, "--page", 500, "--rate", -1)["seconds"]
        found["peak memory of the largest member, MiB"] = max(processes.resident(pid, peak=True) for pid in members.pids()) / 2**20
        found["kill -9 of all to the first read, s"] = seconds_to_restart(members)
        members.await_ready()
        run_phase(members, options, size, "--page", 10_000)  # nothing was lost
    return found


def measure_past(members: Any, options: argparse.Namespace, size: int) -> Figures:
    found = {}
    with members:
        run_phase(members, options, size, "--phase", "fill")
        for changes in (50_000, 500_000):
            report = run_phase(members, options, size, "--phase", "past", "--page", 200, "--changes", changes)
            found[f"list in pages of 200 at the revision {changes:,} changes ago, s"] = report["past_seconds"]
            found[f"the same at the present revision, after {changes:,}, s"] = report["seconds"]
    return found


def table(size: int, found: dict[str, Figures]) -> str:
    ours, theirs = found["conclave"], found.get("etcd")
    lines = [f"| objects of {size:,} bytes | conclave | etcd | conclave / etcd |", "|---|---|---|---|"]
    for name, value in ours.items():
        others = f"{theirs[name]:,.2f} | {value / theirs[name]:.2f}" if theirs else " | "
        lines.append(f"| {name} | {value:,.2f} | {others} |")
    return "\n".join(lines)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench kubernetes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, default=100_000, help="Number of objects (default: %(default)s)")
    parser.add_argument("--sizes", default="4096,10240", help="Bytes of an object, comma-separated (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=30, help="Length of the updates at full speed (default: %(default)s)")
    parser.add_argument("--past", action="store_true", help="Instead, list a revision of 50,000 and of 500,000 changes ago")
    parser.add_argument("--etcd", default="etcd", help="The etcd program, or '' for conclave alone (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    parser.add_argument("--directory", default=None, help="Directory for the members' data (default: a temporary one)")
    return parser.parse_args()


def main() -> None:
    options = parse()
    options.load = programs.build_go(os.path.abspath("build/bench"), str(pathlib.Path(__file__).parent / "load"), "kubernetes-load")
    sizes = [int(size) for size in options.sizes.split(",")]
    processes.end_on_signals(len(sizes) * 14 * PHASE_SECONDS)
    if options.etcd:
        print(processes.output_of([options.etcd, "--version"]).partition("\n")[0])
    with tempfile.TemporaryDirectory(prefix="conclave-bench-", dir=options.directory) as directory:
        for size in sizes:
            run, flags = (measure_past, ["--history-bytes", "16GiB"]) if options.past else (measure, [])
            found = {"conclave": run(conclave.Conclave(directory, options.programs, flags, http=True), options, size)}
            if options.etcd:
                found["etcd"] = run(etcd.Etcd(directory, options.etcd), options, size)
            print(table(size, found), end="\n\n", flush=True)


if __name__ == "__main__":
    try:
        main()
    except (Failure, programs.BuildFailed, processes.Interrupted) as failure:
        sys.exit(f"bench kubernetes: {failure}")
