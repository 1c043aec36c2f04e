#!/usr/bin/env python3
"""The disk of a leader hangs, again and again, in the middle of its writes: it commits on the others' disks, hands over only if
the hang lasts, goes on serving what needs no disk, and when the disk comes back it takes part as before,
whichever of its threads had hung.

    disk_hangs.py CONCLAVED
"""
import base64
import os
import statistics
import sys
import threading
import time

from harness import TIMEOUT, Cluster, wait_for

HANGS = 6
HANGS_MAX = 20  # until a loop hung, not only a log's thread
QUICK = 0.0005  # seconds for a flush: with such a disk a loop flushes by itself, the limit is twice that


def text(number):
    return base64.b64encode(f"k{number}".encode()).decode()


def flush_time(directory):
    """The median of some flushes of a block."""
    times = []
    with open(os.path.join(directory, "probe"), "wb", buffering=0) as file:
        for _ in range(50):
            began = time.monotonic()
            file.write(b"x" * 4096)
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - began)
    return statistics.median(times)


class Puts:
    """Writes through one member or another, and what was acknowledged."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.number = 0
        self.acknowledged = []

    def put(self, i):
        self.number += 1
        try:
            self.cluster.call(i, "/v3/kv/put", {"key": text(self.number), "value": text(self.number)}, timeout=20)
        except OSError as error:  # also what HTTP refuses
            print(f"a put at member {i} failed: {error}", flush=True)
            return False
        self.acknowledged.append(text(self.number))
        return True


def another_leads(cluster):
    """What member 1 says."""
    try:
        return cluster.status(1).get("leader") not in (None, cluster.status(0)["header"]["member_id"])
    except OSError:
        return False  # asked once more


def hang_once(cluster, puts, lasts):
    cluster.move_leader(0)
    term = cluster.status(0)["raftTerm"]
    for _ in range(20):
        puts.put(0)
    disk = cluster[0].disk
    disk.hang()
    stuck = threading.Thread(target=puts.cluster.call, args=(0, "/v3/kv/put", {"key": text("stuck"), "value": ""}, TIMEOUT))
    stuck.start()
    try:
        wait_for("a flush", disk.delayed_threads)
        until = time.monotonic() + 1.5
        while time.monotonic() < until:
            assert puts.put(0) and puts.put(1), "a write failed while the leader's disk hung"
        assert cluster.status(1)["raftTerm"] == term, "a short hang caused an election"
        if lasts:
            wait_for("another leader", lambda: another_leads(cluster))
            cluster[0].await_output("handing over leadership")
        assert puts.put(1), "no write while the disk hangs"
        began = time.monotonic()
        for _ in range(20):
            cluster.call(0, "/v3/kv/range", {"key": text(1), "serializable": True}, timeout=5)
        assert time.monotonic() - began < 5, "the member whose disk hangs serves no reads"
        return disk.delayed_threads()[0]
    finally:
        disk.release()
        stuck.join()


def main(arguments):
    hung = []
    with Cluster(arguments[0], slow_disks=True) as cluster:
        puts = Puts(cluster)
        while len(hung) < HANGS or (set(hung) == {"log"} and len(hung) < HANGS_MAX):
            hung.append(hang_once(cluster, puts, lasts=len(hung) == 1))
            cluster[0].await_caught_up()
            assert puts.put(0), "no write after the disk came back"
        cluster.settle()
        for i in range(3):
            kvs = cluster.call(i, "/v3/kv/range", {"key": "AA==", "range_end": "AA==", "serializable": True})["kvs"]
            lost = set(puts.acknowledged) - {kv["key"] for kv in kvs}
            assert not lost, f"{len(lost)} acknowledged writes are gone"
        assert cluster[0].stop() == 0, "a member whose disk hung before does not stop in order"
        takes = flush_time(cluster.directory)
    print(f"hung: {', '.join(hung)}; a flush takes {takes * 1000:.2f} ms")
    assert takes > QUICK or set(hung) != {"log"}, "no loop flushed by itself: what was to be tested did not happen"


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
