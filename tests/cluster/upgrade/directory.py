#!/usr/bin/env python3
"""directory.py BIN: the data directory of a killed member of each release opens whole, takes a write, and opens again."""
import pathlib
import sys

import archives
from state import LoginCluster, compare, put, read_history, read_state


def check(programs: str, archive: pathlib.Path) -> None:
    print(archive.name, flush=True)
    has_members_option = "0.1.0" not in archive.name
    cluster = LoginCluster(programs, members=1, list_option="--members" if has_members_option else "--initial-cluster")
    expected = archives.unpack(archive, cluster.directory)

    def read() -> dict[str, object]:
        if expected.get("access_control"):  # 0.1.0 had none
            cluster.log_in()
        return read_state(cluster) | read_history(cluster, expected["old_revision"])

    # The recorded history is older than its retention. It is still there, because a member first compacts a minute after its start.
    with cluster:
        compare(read(), expected, archive.name)
        assert put(cluster, "new", "1") == int(expected["revision"]) + 1
        written = read()
        # The stop adds a checkpoint of this build to the files of the release.
        assert cluster[0].stop() == 0
        cluster.list_option = "--members"
        cluster.start()
        cluster.await_ready()
        compare(read(), written, f"{archive.name}, after a restart")


def main(programs: str) -> None:
    for archive in archives.all_of("directory"):
        check(programs, archive)


if __name__ == "__main__":
    main(*sys.argv[1:])
