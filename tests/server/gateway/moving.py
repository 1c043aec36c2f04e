#!/usr/bin/env python3
"""Data moves between etcd and conclave with etcd's own tools: mirrors both ways while the source is in use, and a snapshot from which an etcd goes on.

    moving.py CONCLAVED
"""
import base64
import json
import os
import subprocess
import sys
from typing import Any

from harness import ETCDCTL, Cluster, Etcd, require, wait_for

PATIENCE = 60
KEYS = 3000


def ctl(endpoint: str, *arguments: str, text: str | None = None) -> str:
    done = subprocess.run(["etcdctl", "--endpoints", endpoint, *arguments], env={**os.environ, **ETCDCTL}, input=text, capture_output=True, text=True,
                          timeout=PATIENCE, check=False)
    assert done.returncode == 0, (arguments, done.stderr)
    return done.stdout


def everything(endpoint: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(ctl(endpoint, "get", "", "--prefix", "--consistency", "l", "-w", "json"))
    return found


def pairs(endpoint: str) -> list[tuple[str, str]]:
    return [(kv["key"], kv.get("value", "")) for kv in everything(endpoint).get("kvs", [])]


def fill(endpoint: str, prefix: str) -> None:
    """Keys of all sizes: some of them need more than one page of a file."""
    for begin in range(0, KEYS, 100):
        puts = "".join(f"put {prefix}/{i:06} {'x' * (i % 97 if i % 500 else 9000)}v\n" for i in range(begin, begin + 100))
        ctl(endpoint, "txn", text="\n" + puts + "\n\n")


def mirror(source: str, target: str) -> None:
    """What is there, and what comes while it runs."""
    process = subprocess.Popen(["etcdctl", "--endpoints", source, "make-mirror", target], env={**os.environ, **ETCDCTL}, stdin=subprocess.DEVNULL,
                               stdout=subprocess.DEVNULL)
    try:
        ctl(source, "put", "late", source)
        ctl(source, "del", "gone")
        wait_for("the mirror catches up", lambda: pairs(source) == pairs(target))
    finally:
        process.kill()
        process.wait()


def check_snapshot(endpoint: str, directory: str) -> None:
    """An etcd that begins with it has the same keys, revisions and leases, and counts on."""
    lease = ctl(endpoint, "lease", "grant", "3000").split()[1]
    ctl(endpoint, "put", "leased", "v", f"--lease={lease}")
    ctl(endpoint, "del", "late")
    path = os.path.join(directory, "snapshot")
    ctl(endpoint, "snapshot", "save", path)
    before = everything(endpoint)
    status = json.loads(ctl(endpoint, "snapshot", "status", path, "-w", "json"))
    assert status["revision"] == before["header"]["revision"], (status, before["header"])
    assert status["totalKey"] >= before["count"] and status["totalSize"] == os.path.getsize(path) - 32, status
    with Etcd(snapshot=path) as restored:
        after = everything(restored.endpoints())
        assert after["kvs"] == before["kvs"], "other keys than before"
        assert after["header"]["revision"] >= before["header"]["revision"]
        kept = json.loads(ctl(restored.endpoints(), "lease", "timetolive", lease, "--keys", "-w", "json"))
        assert kept["granted-ttl"] == 3000 and [base64.b64decode(key) for key in kept["keys"]] == [b"leased"], kept
        ctl(restored.endpoints(), "put", "next", "v")
        assert everything(restored.endpoints())["header"]["revision"] == after["header"]["revision"] + 1


def main(arguments: list[str]) -> int:
    require("etcd", "etcdctl")
    with Cluster(arguments[0]) as cluster:
        member = f"127.0.0.1:{cluster.http_ports[0]}"
        with Etcd() as etcd:
            fill(etcd.endpoints(), "in")
            ctl(etcd.endpoints(), "put", "gone", "soon")
            mirror(etcd.endpoints(), member)
            fill(member, "out")
        with Etcd() as etcd:
            mirror(member, etcd.endpoints())
        check_snapshot(member, str(cluster.directory))
    print("mirrored both ways, and restored from a snapshot")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
