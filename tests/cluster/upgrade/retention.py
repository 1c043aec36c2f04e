#!/usr/bin/env python3
"""retention.py BIN: deleted values go. History expires after seven days, which count from the upgrade; an older cluster keeps its hour, and
a given retention holds. After a compaction, no file of any member has the values.

All clusters run at once, because a member first compacts a minute after its start.
"""
import contextlib
import os
import struct
import subprocess
import sys
import time

import archives
from harness import ETCDCTL, TIMEOUT, Member, encode, require, wait_for
from state import LoginCluster, put

DAY_SECONDS = 86_400
COMPACTION_SECONDS = 60
OLD = "<the old value>"
SMALL_LOG = ("--preallocate-bytes", "1MiB")  # so that the search is quick


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def note(days_ago: int, *more: int) -> bytes:
    numbers = b"".join(struct.pack("<Q", number) for number in (int(time.time() - days_ago * DAY_SECONDS) * 1000, *more))
    return numbers + struct.pack("<I", crc32c(numbers))


def write_old_history(cluster: LoginCluster, days: int, upgraded_now: bool) -> int:
    """Returns the revision of a value that the last write overwrote so many days ago, according to the member's file of times."""
    first, last = put(cluster, "secret", OLD), put(cluster, "secret", "new")
    assert cluster[0].stop() == 0
    (cluster[0].directory / "TIMES").write_bytes(note(days, last))
    upgraded = cluster[0].directory / "db/UPGRADED"
    if upgraded_now:
        upgraded.unlink(missing_ok=True)  # as 0.6.0 leaves a directory
    else:
        upgraded.write_bytes(note(days))
    cluster.start()
    return first


def is_compacted(cluster: LoginCluster, revision: int) -> bool:
    ran = cluster.ctl("get", "secret", "--rev", revision, code=None)
    assert OLD in ran.stdout or "compacted" in ran.stderr, ran
    return ran.returncode != 0


def files_with(member: Member, text: str) -> list[str]:
    """A file that is renamed during the search may still have the text, so it counts."""
    found = []
    for path in member.directory.rglob("*"):
        try:
            if not path.is_dir() and text.encode() in path.read_bytes():
                found.append(str(path.relative_to(member.directory)))
        except FileNotFoundError:
            found.append(path.name)
    return found


def await_purge(member: Member, text: str) -> None:
    wait_for(f"{text} leaves {member.directory}", lambda: not files_with(member, text), details=lambda: files_with(member, text))


def check_purge(cluster: LoginCluster) -> None:
    """Deleted values lie beside live ones in every kind of file, and the compaction ends within a row of history."""
    for number in range(2000):  # so that newer runs are too small for an ordinary merge with the oldest
        put(cluster, f"kept/{number}", "k" * (3000 if number % 100 == 0 else 500))
        if number == 1000:
            put(cluster, "secret/small", "<secret>")
            put(cluster, "secret/large", "<secret>" * 500)
    cluster.settle()
    cluster.stop()  # writes the state
    cluster.start()
    cluster.call(0, "/v3/kv/deleterange", {"key": encode("secret/"), "range_end": encode("secret0"), "prev_kv": True})
    revisions = [put(cluster, "later", f"<later {number}>") for number in range(3)]
    cluster.settle()
    cluster.stop()
    cluster.start()
    for member in cluster.members:
        assert {os.path.dirname(name) for name in files_with(member, "<secret>")} == {"log", "db/history", "db/values", "db/runs"}

    # A member that is away during the purge gets the log when it returns.
    away = cluster[2]
    cluster.move_leader(0)
    assert away.stop() == 0
    cluster.ctl("compact", revisions[0], endpoints=cluster[0].endpoint)
    for member in cluster.running():
        wait_for("only the log has the values", lambda: {os.path.dirname(name) for name in files_with(member, "<secret>")} == {"log"},
                 details=lambda: files_with(member, "<secret>"))
    cluster.start(away)
    for member in cluster.members:
        await_purge(member, "<secret>")
        assert "snapshot installed" not in member.log()

    cluster.kill(*cluster.members)
    for member in cluster.members:
        cluster.ctl("check", member.directory)
    cluster.start()
    for member in cluster.members:
        for number, revision in enumerate(revisions):
            assert f"<later {number}>" in cluster.ctl("get", "later", "--rev", revision, endpoints=member.endpoint).stdout
        assert cluster.call(member, "/v3/kv/range", {"key": encode("kept/1900")})["kvs"][0]["value"] == encode("k" * 3000)


def main(programs: str) -> None:
    require("etcdctl")
    with contextlib.ExitStack() as stack:
        def start(*flags: object, members: int = 1) -> LoginCluster:
            return stack.enter_context(LoginCluster(programs, members=members, flags=(*SMALL_LOG, *flags)))

        def restore(source: LoginCluster) -> LoginCluster:
            source.ctl("snapshot", "save", source.directory / "snapshot")
            return start("--restore-from", source.directory / "snapshot")

        new, older = start(), LoginCluster(programs, members=1)
        archives.unpack(archives.path_of("directory", "0.5.0"), older.directory)
        stack.enter_context(older).log_in()
        older_restored = restore(older)
        older_restored.log_in()
        exported = new.directory / "etcd.db"
        subprocess.run(["etcdctl", "--endpoints", new.http_endpoints(), "snapshot", "save", exported], env=os.environ | ETCDCTL,
                       check=True, timeout=TIMEOUT)
        # The cluster, the age of its history in days, and whether this program is new to it.
        keeping = {"new": (new, 6, False), "restored": (restore(new), 6, False), "imported": (start("--restore-from", exported), 6, False),
                   "just upgraded": (start(), 30, True), "unlimited": (start("--history-retention", "365d"), 30, False)}
        compacting = {"idle": (start(), 8, False), "older": (older, 1, True), "older and restored": (older_restored, 1, True),
                      "limited": (start("--history-retention", "1h"), 1, True)}

        # Those that keep their history restart first, so their minute is over when the others have compacted.
        revisions = {name: write_old_history(*case) for name, case in (keeping | compacting).items()}
        check_purge(start(members=3))
        for name, (cluster, *_) in compacting.items():
            wait_for(f"the {name} cluster compacts", lambda: is_compacted(cluster, revisions[name]), timeout=COMPACTION_SECONDS + TIMEOUT)
            await_purge(cluster[0], OLD)
        for name, (cluster, *_) in keeping.items():
            assert not is_compacted(cluster, revisions[name]), f"the {name} cluster has compacted"


if __name__ == "__main__":
    main(*sys.argv[1:])
