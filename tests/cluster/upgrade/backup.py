#!/usr/bin/env python3
"""backup.py BIN: the snapshot files and continuous backups of each release, plain and encrypted, restore whole.

conclave-restore restores both snapshot files, and the plain backup to an earlier revision. `conclaved --restore-from` restores the
encrypted backup to its end. It gets only one source, because it first listens for running members for some seconds.
"""
import pathlib
import subprocess
import sys
import tempfile
import time

import archives
from harness import TIMEOUT
from state import LoginCluster, Reading, compare, put, read_state

REVISION_MARGIN = 1_000_000_000
REVISION_EPOCH = 1_767_225_600  # a recovery counts microseconds from here


def clock_revision() -> int:
    return int((time.time() - REVISION_EPOCH) * 1000) * 1000


def check_restored(cluster: LoginCluster, state: Reading, what: str, by_clock: bool = False) -> None:
    revision, began = int(state["revision"]) + REVISION_MARGIN, clock_revision()
    with cluster:
        cluster.log_in()
        found = read_state(cluster)
        if by_clock:
            assert max(revision, began) <= int(found["revision"]) <= max(revision, clock_revision()), found["revision"]
            revision = int(found["revision"])
        compare(found, {**state, "revision": str(revision)}, what)
        assert put(cluster, "new", "1") == revision + 1


def restore_at_start(programs: str, folder: pathlib.Path, recorded: Reading) -> None:
    key = ["--backup-key-file", folder / recorded["key"]] if recorded["key"] else []
    cluster = LoginCluster(programs, members=1, flags=["--restore-from", folder / recorded["source"], *key], parent=folder)
    check_restored(cluster, recorded["state"], "after --restore-from", by_clock=True)


def restore_with_tool(programs: str, folder: pathlib.Path, recorded: Reading) -> None:
    key = ["--key-file", folder / recorded["key"]] if recorded["key"] else []
    moment = ["--to-revision", recorded["earlier"]["revision"]] if "earlier" in recorded else []
    cluster = LoginCluster(programs, members=1, parent=folder)
    ran = subprocess.run([cluster.program("conclave-restore"), "--from", folder / recorded["source"], *key, *moment,
                          "--to", cluster.directory, "--members", cluster.member_list()], capture_output=True, text=True, timeout=TIMEOUT)
    assert ran.returncode == 0, f"conclave-restore exited with {ran.returncode}: {ran.stderr}"
    check_restored(cluster, recorded.get("earlier", recorded["state"]), "after conclave-restore")


def check(programs: str, archive: pathlib.Path) -> None:
    with tempfile.TemporaryDirectory(prefix="conclave-") as name:
        folder = pathlib.Path(name)
        for recorded in archives.unpack(archive, folder):
            print(f"{recorded['source']} of {archive.name}", flush=True)
            restore = restore_at_start if recorded["source"] == "encrypted-backup" else restore_with_tool
            restore(programs, folder, recorded)


def main(programs: str) -> None:
    for archive in archives.all_of("backup"):
        check(programs, archive)


if __name__ == "__main__":
    main(*sys.argv[1:])
