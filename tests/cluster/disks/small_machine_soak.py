#!/usr/bin/env python3
"""Three members with default options, each on a small ext4 volume and under a memory limit without swap. Run it by hand, as root.

They serve locks of 10 s, 1,000 leases of 30 s, and overwrites of 2 MB of keys at 1 MB/s. Twice they are filled until they refuse
writes. The first fill is deleted by its prefix. The second is on one lease, which is revoked; a follower is then killed and restarted.

It fails if a member dies, a lock or lease is lost, an acknowledged write is missing, a write is refused outside a fill, or writes
do not resume. The members' logs are kept.
"""
import argparse
import contextlib
import functools
import importlib
import os
import pathlib
import random
import shutil
import sys
import tempfile
import threading
import time
import urllib.error
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

TREE = pathlib.Path(__file__).resolve().parents[3]
sys.path += [str(TREE / folder) for folder in ("tests", "tests/support", "clients/python/src")]

from bench.idle.holders import Holders, allow_many_connections  # noqa: E402
from bench.idle.volumes import MIB, make_mounts_private, volume  # noqa: E402
from bench.memory import cap  # noqa: E402
from harness import TIMEOUT, Cluster, Failure, Member, encode, processes, retry, wait_for  # noqa: E402

FILL_SECONDS, RESUME_SECONDS = 900, 180
CALM_SECONDS = 10  # without an alarm or a refusal; then a fill is over
FILLERS, BATCH = 4, 128
HOT_KEYS, HOT_BYTES = 20, 100_000
SPACE_ALARMS = {"quota", "memory-low", "disk-low", "disk-full"}


def expect(holds: object, otherwise: str) -> None:
    if not holds:
        raise Failure(otherwise)


@contextlib.contextmanager
def memory_group(name: str, limit: int) -> Iterator[pathlib.Path]:
    with contextlib.ExitStack() as stack:
        try:
            group = cap.ROOT / "memory" / cap.own_group("memory") / f"conclave-soak-{os.getpid()}-{name}"
            group.mkdir()
            stack.callback(group.rmdir)
            for file in ("memory.limit_in_bytes", "memory.memsw.limit_in_bytes"):
                (group / file).write_text(str(limit))
        except OSError as error:
            raise Failure(f"cannot limit the memory: {error}. That needs root, and cgroup v1 with swap accounting") from error
        yield group


class Machine:
    """A member with its volume and its cgroup."""

    def __init__(self, member: Member, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.member = member
        self.volume = stack.enter_context(volume(member.directory, options.volume_mib))
        self.group = stack.enter_context(memory_group(member.name, options.memory_mib * MIB))
        self.memory = self.disk = self.peak_memory = self.peak_disk = 0
        self.least_free = options.volume_mib

    def launch(self) -> None:
        self.member.group.start_options["preexec_fn"] = lambda: (self.group / "cgroup.procs").write_text(str(os.getpid()))
        self.member.launch()

    def counter(self, file: str, name: str) -> int:
        words = (self.group / file).read_text().split()
        return int(words[words.index(name) + 1])

    def sample(self) -> None:
        usage = shutil.disk_usage(self.volume)
        self.memory, self.disk = self.counter("memory.stat", "rss") // MIB, usage.used // MIB
        self.peak_memory, self.peak_disk = max(self.peak_memory, self.memory), max(self.peak_disk, self.disk)
        self.least_free = min(self.least_free, usage.free // MIB)

    def check(self) -> None:
        expect(not self.counter("memory.oom_control", "oom_kill"), f"{self.member.name} was killed for lack of memory")
        self.member.check_runs()


class Soak:
    def __init__(self, cluster: Cluster, machines: list[Machine], stack: contextlib.ExitStack) -> None:
        self.cluster, self.machines = cluster, machines
        self.conclave = importlib.import_module("conclave")  # only now, so that it loads the copy of the library
        self.holders = stack.enter_context(Holders(cluster.http_endpoints().split(","), 1000, 30))
        self.pool = stack.enter_context(ThreadPoolExecutor(16))
        self.client, self.writer, *others = (stack.enter_context(self.conclave.Client(cluster.endpoints(), timeout=TIMEOUT)) for _ in range(5))
        self.locks = [client.lock(f"held-{number}", ttl=10).acquire(timeout=TIMEOUT) for number, client in enumerate(others)]
        self.ending = threading.Event()
        stack.callback(self.ending.set)
        self.began = self.refused_at = self.overwritten_at = self.turn_at = time.monotonic()
        self.filling = False
        self.acknowledged: dict[str, bytes] = {}
        self.overwrites = self.turns = self.refusals = self.minutes = 0
        self.slowest_write = 0.0
        self.loads = [self.pool.submit(self.repeat, HOT_BYTES / 1e6, self.overwrite),
                      *(self.pool.submit(self.repeat, 1, functools.partial(self.take_turn, client)) for client in others[:2]),
                      *(self.pool.submit(self.repeat, 0.1, machine.sample) for machine in machines)]

    def say(self, text: str) -> None:
        sizes = [(machine.memory, machine.disk) for machine in self.machines]
        memory, disk = ("/".join(map(str, column)) for column in zip(*sizes))
        print(f"{time.monotonic() - self.began:5.0f} s: {text} (memory {memory}, disk {disk} MiB)", flush=True)

    def progress(self) -> str:
        return (f"{self.overwrites:,} overwrites, {self.turns:,} turns at the lock, {self.refusals:,} refusals, {len(self.holders.latencies):,} renewals; "
                f"slowest write {self.slowest_write:.1f} s, slowest renewal {max(self.holders.latencies):.1f} s")

    def repeat(self, period: float, step: Callable[[], None]) -> None:
        while not self.ending.wait(period - time.monotonic() % period):
            was_filling = self.filling
            try:
                step()
            except self.conclave.NoSpaceError as error:
                expect(was_filling or self.filling, f"a write was refused outside a fill: {error}")
                self.refusals, self.refused_at = self.refusals + 1, time.monotonic()

    def replace(self, client: Any, key: str, value: bytes, guard: object = None) -> None:
        found = client.get(key)
        expect((found.value if found else None) == self.acknowledged.get(key), f"{key} does not have its last acknowledged value")
        began = time.monotonic()
        client.put(key, value, guard=guard)
        self.acknowledged[key], self.slowest_write = value, max(self.slowest_write, time.monotonic() - began)

    def overwrite(self) -> None:
        self.replace(self.writer, f"hot/{self.overwrites % HOT_KEYS}", random.randbytes(HOT_BYTES))
        self.overwrites, self.overwritten_at = self.overwrites + 1, time.monotonic()

    def take_turn(self, client: Any) -> None:
        with client.lock("contended", ttl=10, timeout=TIMEOUT) as held:
            self.replace(client, "turns", b"%d" % self.turns, held)
            self.turns, self.turn_at = self.turns + 1, time.monotonic()

    def check(self) -> bool:
        for part in (*self.machines, self.holders, *self.locks):
            part.check()
        for load in self.loads:
            if load.done():
                load.result()
        if time.monotonic() - self.began >= 60 * (self.minutes + 1):
            self.minutes += 1
            self.say(self.progress())
        return True

    def results(self, what: str, *futures: Future[Any], timeout: float = 2 * TIMEOUT) -> list[Any]:
        wait_for(what, lambda: self.check() and all(future.done() for future in futures), timeout)
        return [future.result() for future in futures]

    def serve_until(self, seconds: float) -> None:
        wait_for("the time passes", lambda: self.check() and time.monotonic() > self.began + seconds, seconds + TIMEOUT)

    def alarms(self) -> set[str]:
        pages = [member.metrics() for member in self.cluster.members]
        return {alarm for alarm in SPACE_ALARMS for page in pages if page[f'conclave_alarm{{alarm="{alarm}"}}']}

    def expect_keys(self, first: str, end: str, count: int) -> None:
        for member in self.cluster.members:
            request = {"key": encode(first), "range_end": encode(end), "count_only": True}
            found = int(self.cluster.call(member, "/v3/kv/range", request, TIMEOUT).get("count", 0))
            expect(found == count, f"{member.name} has {found} keys from {first} to {end}, not {count}")

    def fill(self, number: int, size: int, lease: int) -> int:
        """Returns the number of keys that were accepted. JSON costs this script much less time than the native client would."""
        def accepts(puts: object) -> bool:
            try:
                self.cluster.call(number % 3, "/v3/kv/txn", {"success": puts}, TIMEOUT)
            except urllib.error.HTTPError as error:
                text = error.read().decode()
                expect("space exceeded" in text, f"a write of the fill failed with status {error.code}: {text}")
                return False
            return True

        count = 0
        while not self.ending.is_set():
            puts = [{"request_put": {"key": encode(f"fill/{number}/{key:09}"), "value": encode(random.randbytes(size // 2).hex()), "lease": lease}}
                    for key in range(count, count + BATCH)]
            if not retry("a write of the fill", lambda: accepts(puts), "status 503"):
                break
            count += BATCH
        return count

    def fill_and_delete(self, size: int, second: bool) -> None:
        lease = self.client.lease(30) if second else None
        self.filling = True
        self.say(f"filling with values of {size} bytes")
        fillers = [self.pool.submit(self.fill, number, size, lease.id if lease else 0) for number in range(FILLERS)]
        counts = self.results("the fill is refused", *fillers, timeout=FILL_SECONDS)
        self.say(f"{sum(counts):,} keys accepted; alarms: {sorted(self.alarms())}")
        expect(sum(counts), "the fill's first write was refused")
        for number, count in enumerate(counts):
            self.expect_keys(f"fill/{number}/", f"fill/{number}/{count:09}", count)
        began = time.monotonic()
        self.results("the deletion", self.pool.submit(lease.revoke) if lease else self.pool.submit(self.client.delete, self.conclave.prefix("fill/")))
        self.say(f"{'revoked' if lease else 'deleted'} in {time.monotonic() - began:.1f} s")
        if second:
            follower = self.machines[(self.cluster.await_leader() + 1) % 3]
            follower.check()
            self.cluster.kill(follower.member)
            follower.launch()
            self.results("the restart", self.pool.submit(follower.member.await_caught_up))
            self.say(f"{follower.member.name} was killed, and has caught up")
        self.await_writes()
        self.filling = False
        self.expect_keys("fill/", "fill0", 0)

    def await_writes(self) -> None:
        troubled_at, compacted = time.monotonic(), False

        def resumed() -> bool:
            nonlocal troubled_at, compacted
            if alarms := self.alarms():
                troubled_at = time.monotonic()
            if alarms & {"disk-low", "disk-full"} and not compacted:
                compacted = True
                ran = self.cluster.ctl("compact", self.cluster.json("get", "none")["header"]["revision"], code=None)
                expect(ran.returncode == 0 or "compacted" in ran.stderr, f"the compaction failed: {ran.stderr}")
                self.say(f"compacted because of {sorted(alarms)}")
            return min(self.overwritten_at, self.turn_at) > max(troubled_at, self.refused_at) + CALM_SECONDS

        wait_for("writes resume", lambda: self.check() and resumed(), RESUME_SECONDS, details=lambda: f"alarms: {sorted(self.alarms())}")
        self.say(f"writes have succeeded for {CALM_SECONDS} s")

    def run(self, seconds: float) -> None:
        self.serve_until(0.25 * seconds)
        self.fill_and_delete(100, second=False)
        self.serve_until(0.6 * seconds)
        self.fill_and_delete(40, second=True)
        self.serve_until(seconds)
        self.ending.set()
        self.results("the loads end", *self.loads)
        for key in self.acknowledged:
            self.replace(self.client, key, b"checked")
        for held in self.locks:
            self.client.put("still-held", "yes", guard=held)


def run(options: argparse.Namespace, folder: pathlib.Path) -> None:
    with contextlib.ExitStack() as stack:
        programs = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=folder)))
        for name in ("conclaved", "conclavectl", "../lib/libconclave.so"):  # a build may replace them meanwhile
            shutil.copy(options.programs / name, programs)
        os.environ["CONCLAVE_LIBRARY"] = str(programs / "libconclave.so")
        cluster = Cluster(programs, directory=folder)
        machines = [Machine(member, options, stack) for member in cluster.members]
        stack.callback(cluster.close)
        for machine in machines:
            machine.launch()
        cluster.await_ready()
        soak = Soak(cluster, machines, stack)
        try:
            soak.run(60 * options.minutes)
        finally:
            soak.say(soak.progress())
            for machine in machines:
                print(f"{machine.member.name}: at most {machine.peak_memory} MiB of anonymous memory and {machine.peak_disk} MiB of disk, "
                      f"at least {machine.least_free} MiB free", flush=True)
            for machine in machines:
                machine.check()  # a member's death explains any other error


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=pathlib.Path, metavar="BIN_DIR", help="Folder of conclaved and conclavectl, with libconclave.so in ../lib")
    parser.add_argument("--minutes", type=float, default=60, help="Length of the run, unless the fills take longer (default: %(default)s)")
    parser.add_argument("--volume-mib", type=int, default=512, help="Size of each member's volume (default: %(default)s)")
    parser.add_argument("--memory-mib", type=int, default=256, help="Memory limit of each member (default: %(default)s)")
    options = parser.parse_args()
    make_mounts_private()
    allow_many_connections()
    processes.end_on_signals(60 * options.minutes + 3 * (FILL_SECONDS + RESUME_SECONDS))
    folder = pathlib.Path(tempfile.mkdtemp(prefix="conclave-soak-"))
    print(f"the members' logs are in {folder}", flush=True)
    run(options, folder)
    print("passed")


if __name__ == "__main__":
    try:
        main()
    except (Failure, processes.Interrupted) as failure:
        sys.exit(f"failed: {failure}")
