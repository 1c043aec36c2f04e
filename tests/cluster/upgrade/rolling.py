#!/usr/bin/env python3
"""Three members of one build become members of another, one at a time and under load: once with the leader first, once with it last.
The first of them also goes back once. Programs of both builds are served all the time, nothing that was acknowledged is lost, all members
hold the same state, and the leaders of both builds keep one backup.

    rolling.py OLD_BIN NEW_BIN
"""
import pathlib
import sys

from harness import Cluster, Writer, wait_for
from state import await_backup, await_equal_hashes, check_backup_continues, put

STEP_WRITES = 100  # acknowledged by each member between two steps


def use(build: str, cluster: Cluster, mark: str) -> None:
    """A program of this build finds everything as it should be, whoever serves it."""
    def ctl(*words: str, given: str = "") -> str:
        return cluster.ctl(*words, input=given).stdout.strip()

    cluster.programs = pathlib.Path(build)
    ctl("put", f"use/{mark}", mark)
    assert ctl("get", "--print-value-only", f"use/{mark}") == mark
    ctl("txn", given=f'\nput "use/{mark}/1" "x"\nput "use/{mark}/2" "y"\n\n')
    assert ctl("del", "--prefix", f"use/{mark}/") == "2"
    ctl("lock", "use", "--", "true")
    ctl("queue", "push", "use", "item")
    ctl("queue", "pop", "use", "--", "true")
    ctl("counter", "add", "use", "1")


def replace(cluster: Cluster, member: int, build: str) -> None:
    assert cluster[member].stop() == 0
    cluster[member].programs = pathlib.Path(build)
    cluster.start(member)
    cluster.await_ready()


def upgrade(old: str, new: str, leader_first: bool) -> None:
    cluster = Cluster(old, flags=["--snapshot-entries", "500"])
    backup = cluster.directory / "backup"
    cluster.flags += ["--backup-to", backup]
    with cluster:
        wait_for("the first snapshot of the backup", lambda: any(backup.glob("copy-*")))
        first = put(cluster, "first", "x")
        with Writer(cluster, choose=lambda thread, number: (f"load/{thread}/{number:06}", "v" * (1 + number % 3000))) as writer:
            leader = cluster.await_leader()
            order = sorted(range(3), key=lambda member: (member == leader) != leader_first)
            for step, member in enumerate(order):
                for build in (new, old, new) if step == 0 else (new,):
                    replace(cluster, member, build)
                    writer.await_writes(STEP_WRITES, through=cluster.members)
                for at in (member, order[-1]):
                    cluster.move_leader(at)
                    use(old, cluster, f"old{step}{at}")
                    use(new, cluster, f"new{step}{at}")
                    writer.await_writes(STEP_WRITES, through=cluster.members)
                print(f"  n{member + 1} is new: {len(writer.writes)} writes", flush=True)
                if step + 1 < len(order):
                    cluster.move_leader(order[-1] if not leader_first else order[step + 1])
        await_equal_hashes(cluster)
        writer.check()
        check_backup_continues(cluster, first)
        last = put(cluster, "last", "x")
        await_backup(cluster, last, backup)


def main(old: str, new: str) -> None:
    for leader_first in (True, False):
        print("the leader first:" if leader_first else "the leader last:", flush=True)
        upgrade(old, new, leader_first)


if __name__ == "__main__":
    main(*sys.argv[1:])
