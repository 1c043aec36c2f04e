#!/usr/bin/env python3
"""A directory that a released build wrote opens whole: keys, leases, history, and the log after the last checkpoint.

    directory.py check CONCLAVED ARCHIVE...
    directory.py record BIN ARCHIVE         # with the programs of a release, once
"""
import json
import os
import sys
import tarfile
import tempfile

from harness import Cluster, encode

ALL = {"key": "AA==", "range_end": "AA=="}
MADE_AGAIN = ("BALLAST", "spare")  # large, and without content
EXPECTED = "expected.json"


class Alone(Cluster):
    """One member whose cluster has the same number wherever it listens: a directory belongs to one cluster."""

    def __init__(self, conclaved: str, flags: tuple[str, ...] = ()) -> None:
        super().__init__(conclaved, members=1, flags=flags)

    def member_flags(self) -> list[object]:
        return ["--advertise-peer", "127.0.0.1:7401", "--initial-cluster", "n1=127.0.0.1:7401", *self.flags]


def seen(cluster: Cluster, old_revision: int) -> dict[str, object]:
    """What a client can find out about the state."""
    now = cluster.call(0, "/v3/kv/range", ALL)
    then = cluster.call(0, "/v3/kv/range", {**ALL, "revision": old_revision})
    leases = [lease["ID"] for lease in cluster.call(0, "/v3/lease/leases").get("leases", [])]
    granted = {lease: cluster.call(0, "/v3/lease/timetolive", {"ID": lease, "keys": True}) for lease in leases}
    return {"revision": now["header"]["revision"], "kvs": now["kvs"], "old_revision": old_revision, "then": then["kvs"],
            "leases": {lease: [row["grantedTTL"], row.get("keys", [])] for lease, row in granted.items() if int(row["grantedTTL"]) > 60}}


def write(cluster: Cluster) -> None:
    def put(key: str, value: str, lease: int = 0) -> None:
        cluster.call(0, "/v3/kv/put", {"key": encode(key), "value": encode(value), "lease": str(lease)})

    for number in range(200):
        put(f"k{number % 120:03}", "v" * (number * number % 4000))
    for lease in (101, 102):
        cluster.call(0, "/v3/lease/grant", {"TTL": "86000", "ID": str(lease)})
        put(f"leased/{lease}", "x", lease)
    cluster.call(0, "/v3/kv/deleterange", {"key": encode("k00"), "range_end": encode("k01")})
    cluster.call(0, "/v3/kv/compaction", {"revision": "50"})
    # Of a session, which remembers no more than the revision of so large an outcome, and of smaller ones all.
    puts = "".join(f'put "many/{number}" "v{number}"\n' for number in range(60))
    for given in (puts, 'put "one" "1"\n'):
        cluster.ctl("txn", input=f"\n{given}\n")


def record(binaries: str, archive: str) -> None:
    with Alone(binaries, ("--snapshot-entries", "100")) as cluster:
        write(cluster)
        expected = seen(cluster, 150)
        cluster.kill(0)
        with tempfile.NamedTemporaryFile("w", encoding="ascii") as file, tarfile.open(archive, "w:xz") as tar:
            json.dump(expected, file)
            file.flush()
            tar.add(file.name, EXPECTED)
            tar.add(os.path.join(cluster.directory, cluster.names[0]), cluster.names[0],
                    filter=lambda member: None if os.path.basename(member.name) in MADE_AGAIN else member)


def check(conclaved: str, archive: str) -> None:
    cluster = Alone(conclaved)
    with tarfile.open(archive) as tar:
        tar.extractall(cluster.directory)
    with open(os.path.join(cluster.directory, EXPECTED), encoding="ascii") as file:
        expected = json.load(file)
    with cluster:
        found = seen(cluster, expected["old_revision"])
        for what, value in expected.items():
            assert found[what] == value, f"{what} of {os.path.basename(archive)}: {found[what]} instead of {value}"
        cluster.call(0, "/v3/kv/put", {"key": encode("new"), "value": encode("1")})
        assert int(cluster.call(0, "/v3/kv/range", ALL)["header"]["revision"]) == int(expected["revision"]) + 1


def main(arguments: list[str]) -> None:
    verb, program, *archives = arguments
    assert archives, "no archive was given"
    for archive in archives:
        (record if verb == "record" else check)(program, archive)


if __name__ == "__main__":
    main(sys.argv[1:])
