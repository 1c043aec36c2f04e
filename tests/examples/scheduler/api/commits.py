#!/usr/bin/env python3
"""commits.py BIN_DIR: cancelling an array takes a few commits, however many of its jobs run or wait."""
import sys

from harness import wait_for
from park import Park

RUNNING, WAITING = 40, 160


def main(programs):
    with Park(programs, slots=RUNNING, slow_disks=True) as park:
        member = park.cluster[0]
        park.post("/v1/jobs", {"id": "array", "command": ["sleep", "600"], "count": RUNNING + WAITING})
        wait_for("all slots are in use", lambda: park.get("/v1/jobs?job=array&phase=running")["total"] == RUNNING)
        member.disk.delay(0.2)  # so that writes which are sent together share a flush
        before = member.metrics()["conclave_disk_flush_seconds_count"]
        park.verb("cancel", "array")
        flushes = member.metrics()["conclave_disk_flush_seconds_count"] - before
        member.disk.release()
        print(f"{flushes:.0f} flushes")
        assert 0 < flushes < RUNNING
        wait_for("all jobs are cancelled", lambda: park.get("/v1/jobs?job=array&phase=cancelled")["total"] == RUNNING + WAITING)


if __name__ == "__main__":
    main(sys.argv[1])
