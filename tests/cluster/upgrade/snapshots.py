#!/usr/bin/env python3
"""snapshots.py OLD_BIN NEW_BIN OLD_VERSION: a leader of each build sends Raft snapshots to a member of the other build.

The member first lags behind the leader's log, and then loses its disk and joins again with --members.
"""
import pathlib
import re
import shutil
import sys

from harness import Member, processes, wait_for
from state import LoginCluster, await_equal_hashes, change, compare, fill, put, read_history, read_state

# Both senders run one build, so an election between them does not change which build sends the snapshot.
SENDERS, RECEIVER = (0, 1), 2
# A member keeps 10,000 entries or 128 MiB of log for slow followers. The bytes are quicker to exceed.
PADDING_WRITES, PADDING_BYTES = 95, 1_500_000


def first_index(member: Member) -> float:
    metrics = member.metrics()
    return metrics["conclave_raft_last_index"] + 1 - metrics["conclave_raft_log_entries"]


def compact_logs(cluster: LoginCluster) -> None:
    """Writes until no sender has the entry that the stopped receiver needs next."""
    needed = max(cluster[sender].metrics()["conclave_raft_last_index"] for sender in SENDERS) + 1

    # The condition is false, so these writes fill the log but not the state.
    for _ in range(PADDING_WRITES):
        cluster.ctl("put", "large", "--if-absent", input="x" * PADDING_BYTES, endpoints=cluster[SENDERS[0]].endpoint, code=3)

    def compacted() -> bool:
        for _ in range(10):  # towards the next checkpoint, which cuts the log
            put(cluster, "filler", "x")
        return all(first_index(cluster[sender]) > needed for sender in SENDERS)

    wait_for(f"the senders drop entry {needed:.0f}", compacted, ignore=OSError)


def start_and_await_snapshot(cluster: LoginCluster) -> None:
    """The logs of both sides must name the same snapshot."""
    receiver = cluster[RECEIVER]
    offsets = {sender: cluster[sender].log_file.stat().st_size for sender in SENDERS}

    def transferred() -> set[str]:
        receiver.check_runs()
        sent = re.findall(r"sending a snapshot.* index=(\d+)", "".join(cluster[sender].log(offset) for sender, offset in offsets.items()))
        return set(sent) & set(re.findall(r"snapshot installed.* index=(\d+)", receiver.output()))

    receiver.start()
    indexes = wait_for(f"{receiver.name} installs a snapshot that the leader has sent", transferred)
    cluster.await_ready()
    assert receiver.metrics()["conclave_raft_snapshots_installed_total"] >= 1
    print(f"    sent and installed the snapshot of entry {', '.join(indexes)}", flush=True)


def check_catches_up(cluster: LoginCluster, oldest: int) -> None:
    """The receiver gets the whole state, votes, keeps the state through a crash, and serves it as the leader."""
    expected = read_state(cluster) | read_history(cluster, oldest)
    start_and_await_snapshot(cluster)
    wait_for("all members vote", lambda: cluster.roles() == dict.fromkeys(cluster.names, "voter"), details=cluster.roles)
    await_equal_hashes(cluster)
    cluster.kill(RECEIVER)
    cluster.start(RECEIVER)
    cluster.await_ready()
    cluster.move_leader(RECEIVER)
    compare(read_state(cluster, RECEIVER) | read_history(cluster, oldest, RECEIVER), expected, "after the snapshot")
    cluster.move_leader(SENDERS[0])


def check(old: str, new: str, upgraded: tuple[int, ...]) -> None:
    with LoginCluster(old, flags=["--snapshot-entries", 100]) as cluster:
        oldest = fill(cluster)
        put(cluster, "chunks", "c" * 600_000)  # a snapshot then takes several messages
        cluster.flags += ["--join-user", "root", "--join-password-file", cluster.password_flags("root")[1]]
        for member in upgraded:
            assert cluster[member].stop() == 0
            cluster[member].programs = pathlib.Path(new)
            cluster.start(member)
            cluster.await_ready()
        cluster.move_leader(SENDERS[0])

        print("  to a lagging member", flush=True)
        cluster.kill(RECEIVER)
        change(cluster, 2)
        compact_logs(cluster)
        check_catches_up(cluster, oldest)

        print("  to a wiped member", flush=True)
        cluster.kill(RECEIVER)
        shutil.rmtree(cluster[RECEIVER].directory)
        change(cluster, 3)
        check_catches_up(cluster, oldest)


def main(old: str, new: str, old_version: str) -> None:
    # changelog.py trusts the version that CMakeLists.txt gives for the commit.
    shown = processes.output_of([f"{old}/conclaved", "--version"])
    assert old_version in shown.split(), f"{old}/conclaved is not of the release {old_version}: {shown}"
    print("from the release to this build:", flush=True)
    check(old, new, upgraded=(RECEIVER,))
    print("from this build to the release:", flush=True)
    check(old, new, upgraded=SENDERS)


if __name__ == "__main__":
    main(*sys.argv[1:])
