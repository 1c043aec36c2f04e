"""Time how fast three local members of conclave and of etcd are whole again: after the loss of a disk,
through a snapshot, and after kill -9. Transfers run idle and beside 500 updates a second. Prints a
table, with the time to copy and flush as many bytes as the floor.

etcdctl and etcdutl are taken from the directory of --etcd.
"""
import argparse
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from harness import Failure, processes, wait_for

from ..compare import conclave, etcd, programs
from . import scale
from .timing import PHASE_SECONDS, Figures, run, seconds_of

UPDATES_BESIDE = 500
QUIET_SECONDS = 20


class Trial:
    """One cluster. Its clients use the two members that stay up."""

    def __init__(self, members: Any, options: argparse.Namespace, directory: pathlib.Path) -> None:
        self.members, self.options, self.directory = members, options, directory
        self.is_etcd = members.name == "etcd"
        self.found: Figures = {}
        addresses = (members.endpoints() if self.is_etcd else members.http_endpoints()).split(",")
        self.addresses = dict(zip(members.nodes, addresses))
        statuses = {name: self.status(name) for name in members.nodes}
        self.leader = next(name for name, status in statuses.items() if status["leader"] == status["header"]["member_id"])
        self.victim = members[next(name for name in members.nodes if name != self.leader)]
        endpoints = ",".join(address for name, address in self.addresses.items() if name != self.victim.name)
        self.load = [options.load, "--endpoints", endpoints, "--objects", options.objects, "--value-size", options.size]

    def etcdctl(self, name: str, *words: object) -> str:
        return run(self.options.tools / "etcdctl", "--endpoints", self.addresses[name], *words)

    def status(self, name: str) -> Any:
        return json.loads(self.etcdctl(name, "-w", "json", "endpoint", "status"))[0]["Status"]

    def note(self, name: str, figure: float) -> None:
        self.found[name] = figure
        print(f"  {self.members.name}: {name}: {figure:.2f}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def updates(self, what: str) -> Iterator[None]:
        load = processes.start([*self.load, "--phase", "beside", "--rate", UPDATES_BESIDE], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        try:
            assert load.stdout is not None
            load.stdout.readline()
            yield
            report = load.communicate(timeout=PHASE_SECONDS)[0]
        finally:
            processes.kill_all([load])
        if load.returncode != 0:
            raise Failure(f"{self.members.name}: the updates beside {what} failed")
        self.note(f"p99 of small writes beside {what}, ms", json.loads(report)["small_write_p99_ms"])

    def start_and_read(self, *nodes: Any) -> None:
        self.members.launch(*nodes)
        wait_for("a read", lambda: any(node.check_runs() and node.is_healthy() for node in nodes), PHASE_SECONDS, OSError)

    def lose_disk(self) -> None:
        member_id = self.status(self.victim.name)["header"]["member_id"]
        self.members.kill(self.victim)
        shutil.rmtree(self.members.directory / self.victim.name)
        if self.is_etcd:
            for words in (["remove", f"{member_id:x}"], ["add", self.victim.name, "--peer-urls", self.victim.peer_url]):
                wait_for("etcd changes its members", lambda: self.etcdctl(self.leader, "member", *words), ignore=Failure)
            self.members.flags += ["--initial-cluster-state", "existing"]

    def transfer(self, what: str, prepare: Callable[[], object], work: Callable[[], object]) -> None:
        for busy in (False, True):
            prepare()
            os.sync()
            with self.updates(what) if busy else contextlib.nullcontext():
                self.note(f"{what}{', beside updates' if busy else ''}, s", seconds_of(work))
        # A disk's latency drifts, and checkpoints come and go, so each transfer has an idle value of its own.
        with self.updates(f"the updates alone, after {what}"):
            time.sleep(QUIET_SECONDS)

    def restore(self, what: str, snapshot: pathlib.Path) -> None:
        target = self.directory / "restored"
        tool = self.options.tools / ("etcdutl" if (self.options.tools / "etcdutl").exists() else "etcdctl")
        command = [tool, "snapshot", "restore", snapshot] if self.is_etcd else [self.members.program("conclave-restore"), "--from", snapshot]
        os.sync()
        self.note(what, seconds_of(lambda: run(*command, "--data-dir", target)))
        shutil.rmtree(target)

    def measure(self) -> Figures:
        run(*self.load, "--phase", "fill")
        term = self.status(self.leader)["raftTerm"]
        self.transfer("an empty member's catch-up", self.lose_disk, lambda: self.start_and_read(self.victim))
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
            self.note(f"kill -9 of {what} to the first read, s", seconds_of(lambda: self.start_and_read(*nodes)))
        self.members.await_ready()
        run(*self.load, "--page", 10_000)  # nothing was lost
        return self.found


def table(ours: Figures, theirs: Figures) -> str:
    lines = ["| | conclave | etcd | conclave / etcd |", "|---|---:|---:|---:|"]
    for name, value in ours.items():
        other = theirs.get("restore of its own snapshot, s" if name.startswith("import") else name.replace("conclavectl", "etcdctl"))
        lines.append(f"| {name} | {value:,.1f} | {'' if other is None else f'{other:,.1f}'} | {f'{value / other:.2f}' if other else ''} |")
    return "\n".join(lines)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench recovery", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, default=100_000, help="Number of values (default: %(default)s)")
    parser.add_argument("--size", type=int, default=10_240, help="Bytes of a value (default: %(default)s)")
    parser.add_argument("--scale", action="store_true", help="Instead, compare conclave with itself at ten times as many values")
    parser.add_argument("--etcd", default="etcd", help="The etcd program, or '' for conclave alone (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    parser.add_argument("--directory", default=None, help="Directory for the members' data (default: a temporary one)")
    options = parser.parse_args()
    program = shutil.which(options.etcd or "etcdctl")
    if program is None:
        parser.error(f"cannot find {options.etcd or 'etcdctl'}")
    options.tools = pathlib.Path(program).parent
    return options


def main() -> None:
    options = parse()
    options.load = programs.build_go(os.path.abspath("build/bench"), str(pathlib.Path(__file__).parent.parent / "kubernetes/load"), "kubernetes-load")
    processes.end_on_signals(24 * PHASE_SECONDS)
    if options.scale:
        return print(scale.table(options))
    with tempfile.TemporaryDirectory(prefix="conclave-bench-", dir=options.directory) as name:
        directory, theirs = pathlib.Path(name), {}
        with conclave.Conclave(name, options.programs, ["--quota-bytes", "16GiB"], http=True) as cluster:
            ours = Trial(cluster, options, directory).measure()
        os.sync()
        ours["copy and flush as many bytes, s"] = seconds_of(lambda: run("dd", f"if={name}/own.snapshot", f"of={name}/copy", "bs=4M", "conv=fsync"))
        if options.etcd:
            print(run(options.etcd, "--version").partition("\n")[0])
            with etcd.Etcd(name, options.etcd) as peer:
                theirs = Trial(peer, options, directory).measure()
        print(table(ours, theirs))


if __name__ == "__main__":
    try:
        main()
    except (Failure, programs.BuildFailed, processes.Interrupted) as failure:
        sys.exit(f"bench recovery: {failure}")
