"""Time how fast three local members of conclave and of etcd are whole again: after the loss of a disk,
through a snapshot, and after kill -9. Transfers run idle and beside 500 updates a second. Prints a
table, with the time to copy and flush as many bytes as the floor.

--seconds is the length of the updates without a transfer. etcdctl and etcdutl are taken from the directory of --etcd.
"""
import argparse
import contextlib
import functools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from harness import Failure, processes, wait_for

from .. import common, systems
from ..common import STEP_SECONDS, Figures, run, seconds_of
from ..kubernetes import load_command
from . import scale

UPDATES_BESIDE = 500


class Trial:
    """One cluster. Its clients use the two members that stay up."""

    def __init__(self, members: Any, options: argparse.Namespace, directory: pathlib.Path) -> None:
        self.members, self.options, self.directory = members, options, directory
        self.is_etcd = members.name == "etcd"
        self.found: Figures = {}
        addresses = members.http_endpoints().split(",")
        self.addresses = dict(zip(members.nodes, addresses))
        statuses = {name: self.status(name) for name in members.nodes}
        self.leader = next(name for name, status in statuses.items() if status["leader"] == status["header"]["member_id"])
        self.victim = members[next(name for name in members.nodes if name != self.leader)]
        endpoints = ",".join(address for name, address in self.addresses.items() if name != self.victim.name)
        self.load = functools.partial(load_command, endpoints, options.objects, options.size)

    def etcdctl(self, name: str, *words: object) -> str:
        return run(self.options.tools / "etcdctl", "--endpoints", self.addresses[name], *words)

    def status(self, name: str) -> Any:
        return json.loads(self.etcdctl(name, "-w", "json", "endpoint", "status"))[0]["Status"]

    def note(self, name: str, figure: float) -> None:
        self.found[name] = figure
        common.say(f"  {self.members.name}: {name}: {figure:.2f}")

    @contextlib.contextmanager
    def updates(self, what: str) -> Iterator[None]:
        load = processes.start([*self.load("beside"), "--rate", UPDATES_BESIDE], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        try:
            assert load.stdout is not None
            load.stdout.readline()
            yield
            report = load.communicate(timeout=STEP_SECONDS)[0]
        finally:
            processes.kill_all([load])
        if load.returncode != 0:
            raise Failure(f"{self.members.name}: the updates beside {what} failed")
        self.note(f"p99 of small writes beside {what}, ms", json.loads(report)["small_write_p99_ms"])

    def lose_disk(self) -> None:
        member_id = self.status(self.victim.name)["header"]["member_id"]
        self.members.kill(self.victim)
        shutil.rmtree(self.members.directory / self.victim.name)
        if self.is_etcd:
            for words in (["remove", f"{member_id:x}"], ["add", self.victim.name, "--peer-urls", self.victim.peer_url]):
                wait_for("etcd changes its members", lambda: self.etcdctl(self.leader, "member", *words), ignore=Failure)
            self.members.flags += ["--initial-cluster-state", "existing"]

    def catch_up(self) -> None:
        """After a snapshot, etcd 3.7.0 serves only once another entry has come. So both systems get a small write every 100 ms."""
        put = urllib.request.Request(f"http://{self.addresses[self.leader]}/v3/kv/put", b'{"key": "dGljaw=="}', {"Content-Type": "application/json"})
        serves = threading.Event()

        def write() -> None:
            while not serves.wait(0.1):
                with contextlib.suppress(OSError):
                    urllib.request.urlopen(put, timeout=1).close()

        threading.Thread(target=write, daemon=True).start()
        try:
            systems.seconds_to_first_read(self.victim)
        finally:
            serves.set()

    def transfer(self, what: str, prepare: Callable[[], object], work: Callable[[], object]) -> None:
        for busy in (False, True):
            prepare()
            os.sync()
            with self.updates(what) if busy else contextlib.nullcontext():
                self.note(f"{what}{', beside updates' if busy else ''}, s", seconds_of(work))
        # A disk's latency drifts, and checkpoints come and go, so each transfer has an idle value of its own.
        with self.updates(f"the updates alone, after {what}"):
            time.sleep(self.options.seconds)

    def restore(self, what: str, snapshot: pathlib.Path) -> None:
        target = self.directory / "restored"
        tool = self.options.tools / ("etcdutl" if (self.options.tools / "etcdutl").exists() else "etcdctl")
        command = [tool, "snapshot", "restore", snapshot] if self.is_etcd else [self.members.program("conclave-restore"), "--from", snapshot]
        os.sync()
        self.note(what, seconds_of(lambda: run(*command, "--data-dir", target)))
        shutil.rmtree(target)

    def measure(self) -> Figures:
        run(*self.load("fill"))
        term = self.status(self.leader)["raftTerm"]
        self.transfer("an empty member's catch-up", self.lose_disk, self.catch_up)
        exported, own = self.directory / f"{self.members.name}.db", self.directory / "own.snapshot"
        self.transfer("etcdctl snapshot save", lambda: exported.unlink(missing_ok=True), lambda: self.etcdctl(self.leader, "snapshot", "save", exported))
        if not self.is_etcd:
            save = [self.members.program("conclavectl"), "--endpoints", self.members[self.leader].endpoint, "snapshot", "save", own]
            self.transfer("conclavectl snapshot save", lambda: own.unlink(missing_ok=True), lambda: run(*save))
        self.note("elections during the transfers", self.status(self.leader)["raftTerm"] - term)
        for node in self.members.nodes.values():
            sys.stderr.writelines(line for line in node.log().splitlines(True) if "handing over leadership" in line)
        self.restore("restore of its own snapshot, s", exported if self.is_etcd else own)
        if not self.is_etcd:
            self.restore("import of a file in etcd's format, s", exported)
        for what, nodes in (("one", [self.victim]), ("all", list(self.members.nodes.values()))):
            self.members.kill(*nodes)
            self.note(f"kill -9 of {what} to the first read, s", systems.seconds_to_first_read(*nodes))
        self.members.await_ready()
        run(*self.load("list"), "--page", 10_000)  # nothing was lost
        return self.found


def measure(name: str, options: argparse.Namespace) -> Figures:
    with tempfile.TemporaryDirectory(prefix="conclave-bench-", dir=options.directory) as directory:
        with systems.cluster(name, options, ["--quota-bytes", "16GiB"]) as members:
            found = Trial(members, options, pathlib.Path(directory)).measure()
        os.sync()
        if name == "conclave":
            return found | {"copy and flush as many bytes, s": seconds_of(run, "dd", f"if={directory}/own.snapshot", f"of={directory}/copy", "bs=4M", "conv=fsync")}
    # conclave has two ways to save and to restore, and both are compared with etcd's one.
    found["import of a file in etcd's format, s"] = found["restore of its own snapshot, s"]
    return found | {what.replace("etcdctl", "conclavectl"): figure for what, figure in found.items()}


def parse() -> argparse.Namespace:
    parser = common.command_line("recovery", __doc__, "etcd", "programs", "directory", rounds=1, seconds=20)
    parser.add_argument("--objects", type=int, default=100_000, help="Number of values (default: %(default)s)")
    parser.add_argument("--size", type=int, default=10_240, help="Bytes of a value (default: %(default)s)")
    parser.add_argument("--scale", action="store_true", help="Instead, compare conclave with itself at ten times as many values")
    options = parser.parse_args()
    program = shutil.which(options.etcd or "etcdctl")
    if program is None:
        parser.error(f"cannot find {options.etcd or 'etcdctl'}")
    options.tools = pathlib.Path(program).parent
    return options


def main() -> None:
    options = parse()
    systems.build_etcdload()
    processes.end_on_signals(options.rounds * 24 * STEP_SECONDS)
    if options.scale:
        return print(scale.table(options))
    if options.etcd:
        print("etcd", systems.etcd_version(options.etcd))
    print(common.comparison("", common.alternate(systems.names(options), options.rounds, lambda name: measure(name, options))))


if __name__ == "__main__":
    common.run_main(main)
