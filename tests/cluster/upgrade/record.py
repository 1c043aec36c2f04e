#!/usr/bin/env python3
"""record.py BIN: records a release's data directory, backups, stopped cluster and peer messages in testdata. Run it once for each release.

BIN has the release's conclaved, conclavectl, conclave-restore and conclave-scheduler.
"""
import pathlib
import re
import secrets
import sys

import archives
from harness import processes
from record_cluster import record_cluster, record_messages
from state import LoginCluster, await_backup, change, fill, read_history, read_state

KEY = "backup.key"


def record_backups(cluster: LoginCluster, step: int, encrypted: bool) -> list[dict[str, object]]:
    """Makes a continuous backup over two steps, and a snapshot file between them. Returns what each must restore.

    The restart puts every kind of state into a checkpoint and into the backup's snapshot. The steps put every kind into both logs.
    """
    name = "encrypted" if encrypted else "plain"
    backup, snapshot, key = f"{name}-backup", f"{name}.snapshot", KEY if encrypted else None
    key_flags = ["--key-file", KEY] if encrypted else []

    def backed_up_state() -> dict[str, object]:
        state = read_state(cluster)
        await_backup(cluster, state["revision"], backup, *key_flags)
        return state

    assert cluster[0].stop() == 0
    # The log stores the location, which must be absolute. This form keeps the temporary folder's name out of the archives.
    cluster.start_options = {"cwd": cluster.directory}
    cluster.flags = ["--backup-to", f"/proc/self/cwd/{backup}", *(["--backup-key-file", f"/proc/self/cwd/{KEY}"] if encrypted else [])]
    cluster.start()
    cluster.await_ready()
    first = backed_up_state()
    change(cluster, step)
    cluster.ctl("snapshot", "save", snapshot, *key_flags, cwd=cluster.directory)
    saved = backed_up_state()
    change(cluster, step + 1)
    return [{"source": snapshot, "key": key, "state": saved},
            {"source": backup, "key": key, "state": backed_up_state(), "earlier": saved, "first": first}]


def record(programs: str, directory: pathlib.Path, backup: pathlib.Path, may_checkpoint: bool = False) -> None:
    # One member, because a member of several would connect to the recorded ports of the others.
    with LoginCluster(programs, members=1) as cluster:
        (cluster.directory / KEY).write_text(secrets.token_hex(32) + "\n")
        oldest = fill(cluster)
        sources = record_backups(cluster, 2, encrypted=False) + record_backups(cluster, 4, encrypted=True)
        expected = read_state(cluster) | read_history(cluster, oldest)
        checkpoints = cluster[0].metrics()["conclave_checkpoints_total"]
        assert may_checkpoint or checkpoints == 0, "a checkpoint has left too little log to replay; record on an idle machine"
        cluster.kill()  # a graceful stop would leave no log after the last checkpoint
        archives.pack(directory, cluster.directory, cluster.names, expected)
        archives.pack(backup, cluster.directory, [KEY, *(str(one["source"]) for one in sources)], sources)


def main(programs: str) -> None:
    version = re.findall(r"\d+\.\d+\.\d+", processes.output_of([f"{programs}/conclaved", "--version"]))[0]
    directory, backup = archives.path_of("directory", version), archives.path_of("backup", version)
    assert not directory.exists() and not backup.exists(), f"{version} is already recorded in {archives.TESTDATA}"
    record(programs, directory, backup)
    record_cluster(programs, archives.path_of("cluster", version))
    record_messages(programs, archives.TESTDATA / f"messages-{version}.txt")


if __name__ == "__main__":
    main(*sys.argv[1:])
