#!/usr/bin/env python3
"""backup.py BIN: the snapshot files and continuous backups of each release, plain and encrypted, restore whole.

conclave-restore restores both snapshot files, and the plain backup to earlier revisions. `conclaved --restore-from` restores the
encrypted backup to its end. It first listens for running members for some seconds, so it gets a snapshot file only of the oldest release.
"""
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import archives
from harness import TIMEOUT
from state import LoginCluster, Reading, check_sessions, compare, is_compacted, put, read_state

OLDEST = archives.path_of("backup", archives.SECOND_BUILD)  # its snapshots lack the cluster settings
REVISION_MARGIN = 1_000_000_000
REVISION_EPOCH = 1_767_225_600  # a restore counts microseconds from here


def clock_revision() -> int:
    return int((time.time() - REVISION_EPOCH) * 1000) * 1000


def check_restored(cluster: LoginCluster, state: Reading, what: str, old: Reading | None = None) -> None:
    """`old` is the recording of the cluster that was lost, if there is one."""
    revision, began = int(state["revision"]) + REVISION_MARGIN, clock_revision()
    with cluster:
        if old:
            check_sessions(cluster[0], old["sessions_end"])
        cluster.log_in()
        found = read_state(cluster)
        # The backup may show later revisions, above which the cluster begins too.
        assert max(revision, began) <= int(found["revision"]) <= clock_revision() + 2 * REVISION_MARGIN, found["revision"]
        revision = int(found["revision"])
        compare(found, {**state, "revision": str(revision)}, what)
        assert cluster.statuses()[0]["timeline_id"] not in (0, old["timeline_id"] if old else 0)
        assert not re.search("^backup-to", cluster.ctl("cluster", "show").stdout, re.M)
        assert is_compacted(cluster, int(state["revision"]))
        assert put(cluster, "new", "1") == revision + 1


def restore_at_start(programs: str, folder: pathlib.Path, recorded: Reading) -> None:
    key = ["--backup-key-file", folder / recorded["key"]] if recorded["key"] else []
    cluster = LoginCluster(programs, members=1, flags=["--restore-from", folder / recorded["source"], *key], parent=folder)
    check_restored(cluster, recorded["state"], "after --restore-from")


def restore_with_tool(programs: str, folder: pathlib.Path, recorded: Reading, part: str) -> None:
    """Restores the moment that `recorded[part]` describes."""
    key = ["--key-file", folder / recorded["key"]] if recorded["key"] else []
    moment = ["--to-revision", recorded[part]["revision"]] if part != "state" else []
    cluster = LoginCluster(programs, members=1, parent=folder)
    ran = subprocess.run([cluster.program("conclave-restore"), "--from", folder / recorded["source"], *key, *moment,
                          "--to", cluster.directory, "--members", cluster.member_list()], capture_output=True, text=True, timeout=TIMEOUT)
    assert ran.returncode == 0, f"conclave-restore exited with {ran.returncode}: {ran.stderr}"
    assert ("not in this backup" in ran.stdout) == (not recorded[part]["settings"]), ran.stdout
    check_restored(cluster, recorded[part], "after conclave-restore")


def check(programs: str, archive: pathlib.Path) -> None:
    with tempfile.TemporaryDirectory(prefix="conclave-") as name:
        folder = pathlib.Path(name)
        for recorded in archives.unpack(archive, folder):
            print(f"{recorded['source']} of {archive.name}", flush=True)
            source = recorded["source"]
            if archive == OLDEST:
                recorded["state" if source.endswith(".snapshot") else "first"]["settings"] = []
            if source == "encrypted-backup" or (archive, source) == (OLDEST, "plain.snapshot"):
                restore_at_start(programs, folder, recorded)
            # "first" has only the backup's snapshot, and "earlier" also a part of its log.
            for part in {"encrypted-backup": (), "plain-backup": ("first", "earlier")}.get(source, ("state",)):
                if part in recorded:
                    restore_with_tool(programs, folder, recorded, part)


def main(programs: str) -> None:
    for archive in archives.all_of("backup"):
        check(programs, archive)


if __name__ == "__main__":
    main(*sys.argv[1:])
