#!/usr/bin/env python3
"""retention.py BIN: history of a month ago stays in a cluster that began after 0.5.0, and goes in an older one or with a given retention.

All clusters run at once, because a member first compacts a minute after its start.
"""
import contextlib
import os
import struct
import subprocess
import sys
import time

import archives
from harness import ETCDCTL, TIMEOUT, require, wait_for
from state import LoginCluster, put

MONTH_SECONDS = 30 * 86_400
COMPACTION_SECONDS = 60


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def write_old_history(cluster: LoginCluster) -> int:
    """Returns the revision of a value that was overwritten a month ago, according to the member's file of times."""
    first, last = put(cluster, "secret", "old"), put(cluster, "secret", "new")
    assert cluster[0].stop() == 0
    note = struct.pack("<QQ", int(time.time() - MONTH_SECONDS) * 1000, last)
    (cluster[0].directory / "TIMES").write_bytes(note + struct.pack("<I", crc32c(note)))
    cluster.start()
    return first


def is_compacted(cluster: LoginCluster, revision: int) -> bool:
    ran = cluster.ctl("get", "secret", "--rev", revision, code=None)
    assert "old" in ran.stdout or "compacted" in ran.stderr, ran
    return ran.returncode != 0


def main(programs: str) -> None:
    require("etcdctl")
    with contextlib.ExitStack() as stack:
        def start(*flags: object) -> LoginCluster:
            return stack.enter_context(LoginCluster(programs, members=1, flags=flags))

        def restore(source: LoginCluster) -> LoginCluster:
            source.ctl("snapshot", "save", source.directory / "snapshot")
            return start("--restore-from", source.directory / "snapshot")

        new, upgraded = start(), LoginCluster(programs, members=1)
        archives.unpack(archives.path_of("directory", "0.5.0"), upgraded.directory)
        stack.enter_context(upgraded).log_in()
        upgraded_and_restored = restore(upgraded)
        upgraded_and_restored.log_in()
        exported = new.directory / "etcd.db"
        subprocess.run(["etcdctl", "--endpoints", new.http_endpoints(), "snapshot", "save", exported], env=os.environ | ETCDCTL,
                       check=True, timeout=TIMEOUT)
        keeping = {"new": new, "restored": restore(new), "imported": start("--restore-from", exported)}
        compacting = {"upgraded": upgraded, "upgraded and restored": upgraded_and_restored, "limited": start("--history-retention", "1h")}

        # Those that keep their history restart first, so their minute is over when the others have compacted.
        revisions = {name: write_old_history(cluster) for name, cluster in (keeping | compacting).items()}
        for name, cluster in compacting.items():
            wait_for(f"the {name} cluster compacts", lambda: is_compacted(cluster, revisions[name]), timeout=COMPACTION_SECONDS + TIMEOUT)
        for name, cluster in keeping.items():
            assert not is_compacted(cluster, revisions[name]), f"the {name} cluster has compacted"


if __name__ == "__main__":
    main(*sys.argv[1:])
