"""Put the load of a large Kubernetes cluster on three local members of conclave and of etcd: objects
that are listed in pages while they change, three watches with previous values, and a small write
every 5 ms. Every list and event is checked against a model. Prints a table.

Bytes written are those of the whole disk, so nothing else should write meanwhile.
"""
import argparse
import json
import os
from typing import Any

from harness import processes

from . import common, systems
from .common import Figures
from .compare import sampling

UPDATES_BESIDE = 500


def load_command(endpoints: str, objects: int, size: int, phase: str) -> list[object]:
    return [systems.ETCDLOAD, "--endpoints", endpoints, "--keys", objects, "--value-size", size, "--workload", f"kubernetes-{phase}"]


def run_phase(members: Any, options: argparse.Namespace, size: int, phase: str, *words: object) -> Figures:
    output = common.run(*load_command(members.http_endpoints(), options.objects, size, phase), *words)
    common.say(f"  {phase}", *words, output.strip())
    return json.loads(output or "{}")


def measure(members: Any, options: argparse.Namespace, size: int) -> Figures:
    found = {}
    device = sampling.device_of(str(members.directory))
    with members:
        run_phase(members, options, size, "fill")
        found["list in pages of 500, s"] = run_phase(members, options, size, "list", "--page", 500)["seconds"]
        for page in (500, 10_000):
            report = run_phase(members, options, size, "list", "--page", page, "--rate", UPDATES_BESIDE)
            found[f"list in pages of {page:,} beside updates, s"] = report["seconds"]
            found[f"p99 of small writes beside pages of {page:,}, ms"] = report["small_write_p99_ms"]
        report = run_phase(members, options, size, "update", "--rate", 1000, "--duration", options.seconds)
        found["the watches end this far behind 1,000 updates a second, s"] = report["watch_lag_seconds"]
        os.sync()
        before = sampling.written_bytes(device)
        report = run_phase(members, options, size, "update", "--duration", options.seconds)
        os.sync()
        found["updates a second, as fast as they go"] = report["updates"] / report["seconds"]
        found["bytes a member writes for a byte of value"] = (sampling.written_bytes(device) - before) / 3 / (report["updates"] * size)
        found["p99 of small writes beside them, ms"] = report["small_write_p99_ms"]
        found["the watches end this far behind, s"] = report["watch_lag_seconds"]
        found["list in pages of 500 beside them, s"] = run_phase(members, options, size, "list", "--page", 500, "--rate", -1)["seconds"]
        found["peak memory of the largest member, MiB"] = max(processes.resident(pid, peak=True) for pid in members.pids()) / 2**20
        members.kill()
        found["kill -9 of all to the first read, s"] = systems.seconds_to_first_read(*members.nodes.values())
        members.await_ready()
        run_phase(members, options, size, "list", "--page", 10_000)  # nothing was lost
    return found


def measure_past(members: Any, options: argparse.Namespace, size: int) -> Figures:
    found = {}
    with members:
        run_phase(members, options, size, "fill")
        for changes in (50_000, 500_000):
            report = run_phase(members, options, size, "past", "--page", 200, "--changes", changes)
            found[f"list in pages of 200 at the revision {changes:,} changes ago, s"] = report["past_seconds"]
            found[f"the same at the present revision, after {changes:,}, s"] = report["seconds"]
    return found


def main() -> None:
    parser = common.command_line("kubernetes", __doc__, "etcd", "programs", "directory", rounds=1)
    parser.add_argument("--objects", type=int, default=100_000, help="Number of objects (default: %(default)s)")
    parser.add_argument("--sizes", default="4096,10240", help="Bytes of an object, comma-separated (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=30, help="Length of the updates at full speed (default: %(default)s)")
    parser.add_argument("--past", action="store_true", help="Instead, list a revision of 50,000 and of 500,000 changes ago")
    options = parser.parse_args()
    systems.build_etcdload()
    sizes = [int(size) for size in options.sizes.split(",")]
    processes.end_on_signals(options.rounds * len(sizes) * 14 * common.STEP_SECONDS)
    if options.etcd:
        print("etcd", systems.etcd_version(options.etcd))
    run, flags = (measure_past, ["--history-bytes", "16GiB"]) if options.past else (measure, [])
    for size in sizes:
        found = common.alternate(systems.names(options), options.rounds, lambda name: run(systems.cluster(name, options, flags), options, size))
        print(common.comparison(f"objects of {size:,} bytes", found), flush=True)


if __name__ == "__main__":
    common.run_main(main)
