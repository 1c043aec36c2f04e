"""What three members of conclave and of etcd cost while no key changes. Needs root and loop devices.

  leases-30, leases-10   1,000 leases of so many seconds, each with a holder of its own
  clients                100 Python clients that wrote once and hold nothing (conclave alone)
  empty                  the disk that an empty member takes, on 256 MiB and on 32 GiB

Flushes and bytes are those of the busiest member's own block device. Daily figures are scaled.
"""
import argparse
import contextlib
import itertools
import json
import pathlib
import re
import shutil
import statistics
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from harness import TIMEOUT, Cluster, Etcd, Failure, encode, processes, wait_for

from .. import common
from ..systems import etcd_version
from .holders import Holders, allow_many_connections
from .volumes import MIB, flushes_and_bytes, make_mounts_private, volume

DAY = 86_400
LARGE_MIB = 32 * 1024
SESSIONS_END_SECONDS = 240
STEADY_SECONDS = 5
# In the name of a backup's segment, the second number begins with 8, or with c if it was merged from others.
NEW_SEGMENT = re.compile(r"log-[0-9a-f]+-8[0-9a-f]+(-anew)?")
# Clients have a process of their own, so that each build is measured with its own library.
CLIENTS = """
import conclave, signal, sys, time
clients = [conclave.Client(sys.argv[1], timeout=60) for _ in range(100)]
for number, client in enumerate(clients):
    client.put(f"once/{number}", "written")
    time.sleep(0.12)  # so that each has its own moment
print("all have written", flush=True)
signal.pause()
"""
Figures = dict[str, str]


class System:
    """`path` is the folder of conclave's programs, or the etcd program."""

    def __init__(self, path: pathlib.Path, options: argparse.Namespace) -> None:
        self.path, self.options, self.is_etcd = path, options, path.is_file()

    @contextlib.contextmanager
    def members(self, mebibytes: int = LARGE_MIB, backup: bool = False) -> Iterator[Any]:
        """The group is not started yet."""
        with contextlib.ExitStack() as stack:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="conclave-bench-", dir=self.options.directory)))
            self.backup = folder / "backup"
            flags = ["--backup-to", self.backup] if backup else []
            group = Etcd(3, program=str(self.path), directory=folder) if self.is_etcd else Cluster(self.path, 3, flags, directory=folder)
            self.addresses = (group.endpoints() if self.is_etcd else group.http_endpoints()).split(",")
            self.volumes = [stack.enter_context(volume(folder / name, mebibytes)) for name in group.nodes]
            yield group

    def await_steady_size(self) -> int:
        """A new member reserves space in the background. Returns the MiB on the fullest volume."""
        seen: dict[tuple[int, ...], float] = {}

        def steady() -> tuple[int, ...] | None:
            sizes = tuple(shutil.disk_usage(folder).used // MIB for folder in self.volumes)
            return sizes if time.monotonic() - seen.setdefault(sizes, time.monotonic()) > STEADY_SECONDS else None

        return max(wait_for("the members stop growing", steady))

    def segments(self) -> dict[str, int]:
        sizes = {}
        for file in self.backup.rglob("log-*"):
            with contextlib.suppress(FileNotFoundError):
                if NEW_SEGMENT.fullmatch(file.name):
                    sizes[file.name] = file.stat().st_size
        return sizes

    def observe(self, group: Any) -> Figures:
        common.run("sync", "--file-system", *self.volumes)
        old, before, began = self.segments(), list(map(flushes_and_bytes, self.volumes)), time.monotonic()
        segments: dict[str, int] = {}
        for _ in range(self.options.seconds):
            time.sleep(1)
            segments |= self.segments()  # before a merge removes them
            for node in group.nodes.values():
                node.check_runs()
        after, seconds = list(map(flushes_and_bytes, self.volumes)), time.monotonic() - began
        flushes, written = (max(end[i] - start[i] for start, end in zip(before, after)) / seconds for i in (0, 1))
        found = {"flushes a second": f"{flushes:.1f}", "GB written a day": f"{written * DAY / 1e9:.2f}"}
        if old:
            uploads = [size for name, size in segments.items() if name not in old]
            found["growth of the backup, GB a day"] = f"{sum(uploads) / seconds * DAY / 1e9:.3f}"
            found["uploads a day"] = f"{len(uploads) / seconds * DAY:,.0f}"
        return found

    def leases(self, ttl: int) -> Figures:
        with self.members(backup=True) as group, group:
            self.await_steady_size()
            with Holders(self.addresses, 1000, ttl) as holders:
                wait_for("the backup has begun", lambda: self.is_etcd or self.segments())
                first, repetitions = len(holders.latencies), holders.repetitions
                found = self.observe(group)
                holders.check()
                latencies = holders.latencies[first:]
                return found | {"median renewal, ms": f"{statistics.median(latencies) * 1e3:,.1f}", "slowest renewal, ms": f"{max(latencies) * 1e3:,.0f}",
                                "repeated renewals": f"{holders.repetitions - repetitions}"}

    def clients(self) -> Figures:
        if self.is_etcd:
            return {}
        library = self.path.parent / "lib/libconclave.so"
        if not library.is_file():
            raise Failure(f"the row clients needs {library}; build it, or name other rows")
        with self.members() as group, group:
            clients = group.spawn("clients", ["env", f"CONCLAVE_LIBRARY={library}", sys.executable, "-c", CLIENTS, group.endpoints()])
            wait_for("all clients have written", lambda: clients.check_runs() and "all have written" in clients.output(), 2 * TIMEOUT)
            began = time.monotonic()
            while (sessions := group[0].metrics()["conclave_sessions"]) and time.monotonic() < began + SESSIONS_END_SECONDS:
                time.sleep(1)
            return {"measured after, s": f"{time.monotonic() - began:.0f}", "sessions left": f"{sessions:.0f}"} | self.observe(group)

    def empty(self) -> Figures:
        found = {}
        for label, mebibytes in (("256 MiB", 256), ("32 GiB", LARGE_MIB)):
            with self.members(mebibytes) as group:
                try:
                    with group:
                        found[f"MiB taken of {label}"] = f"{self.await_steady_size()}"
                        put = json.dumps({"key": encode("key"), "value": encode("value")}).encode()
                        urllib.request.urlopen(f"http://{self.addresses[0]}/v3/kv/put", put, TIMEOUT).close()
                    found[f"a put on {label}"] = "succeeds"
                except (Failure, OSError) as error:
                    common.say(f"  on {label}: {error}")
                    found[f"a put on {label}"] = "fails"
        return found


ROWS: dict[str, Callable[[System], Figures]] = {"leases-30": lambda system: system.leases(30), "leases-10": lambda system: system.leases(10),
                                                "clients": System.clients, "empty": System.empty}


def parse() -> tuple[argparse.Namespace, dict[str, System]]:
    parser = common.command_line("idle", __doc__, "etcd", "directory")
    parser.add_argument("rows", nargs="*", default=list(ROWS), metavar="ROW", help="Rows to measure (default: all)")
    parser.add_argument("--seconds", type=int, default=60, help="Length of each measurement (default: %(default)s)")
    parser.add_argument("--programs", action="append", metavar="DIR",
                        help="Folder of conclaved, with libconclave.so in ../lib; repeat it to compare builds (default: build/bin)")
    options = parser.parse_args()
    if not set(options.rows) <= set(ROWS) or options.seconds < 1:
        parser.error(f"the rows are {', '.join(ROWS)}, and --seconds must be at least 1")
    systems = {}
    for folder in options.programs or ["build/bin"]:
        if not pathlib.Path(folder, "conclaved").is_file():
            parser.error(f"cannot find conclaved in {folder}; set --programs")
        systems[folder if options.programs else "conclave"] = System(pathlib.Path(folder).resolve(), options)
    if options.etcd:
        program = shutil.which(options.etcd) or parser.error(f"cannot find {options.etcd}; set --etcd")
        systems[f"etcd {etcd_version(program)}"] = System(pathlib.Path(program).absolute(), options)
    return options, systems


def main() -> None:
    options, systems = parse()
    make_mounts_private()
    allow_many_connections()
    processes.end_on_signals(len(options.rows) * len(systems) * (options.seconds + 10 * TIMEOUT))
    table: dict[str, Figures] = {}
    for row, name in itertools.product(options.rows, systems):
        for what, figure in ROWS[row](systems[name]).items():
            common.say(f"  {name}: {row}: {what}: {figure}")
            table.setdefault(f"{row}: {what}", {})[name] = figure
    print(common.table(["", *systems], [[what, *(figures.get(name, "") for name in systems)] for what, figures in table.items()]))


if __name__ == "__main__":
    common.run_main(main)
