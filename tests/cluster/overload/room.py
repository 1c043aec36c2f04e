#!/usr/bin/env python3
"""What real members do when the quota or their memory runs out, as people meet it: with conclavectl, which starts anew each time, and over HTTP.

    room.py BIN quota|memory
"""
import json
import subprocess
import sys
import time
import urllib.error

from harness import Cluster, encode, wait_for

SETTLED_SECONDS = 4  # the allocator gives free pages back after one, which rightly ends an alarm
AT_ONCE_SECONDS = 4  # conclavectl gives up after 5
QUOTA_BYTES = 1 << 20
KEY_BYTES = 96  # of each key, beside its name and value


class Place:
    """Members and conclavectl."""

    def __init__(self, programs: str, members: int, flags: list[str]) -> None:
        self.cluster = Cluster(programs, members, flags)

    def run(self, *words: str, value: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return self.cluster.ctl("--timeout", "5s", *words, input=value, text=False, code=None)

    def works(self, *words: str, value: bytes = b"") -> str:
        done = self.run(*words, value=value)
        assert done.returncode == 0, f"{words}: {done.returncode} {done.stderr.decode()}"
        return done.stdout.decode()

    def has_no_room(self, *words: str, value: bytes = b"") -> None:
        began = time.monotonic()
        done = self.run(*words, value=value)
        took = time.monotonic() - began
        text = done.stderr.decode()
        assert done.returncode == 1 and "no space" in text and "definite" in text, f"{words}: {done.returncode} {text}"
        assert took < AT_ONCE_SECONDS, f"{words}: told after {took:.1f} s"

    def status(self) -> list[dict[str, object]]:
        return json.loads(self.works("-w", "json", "status"))

    def alarms(self) -> set[str]:
        return {alarm for member in self.status() for alarm in member["alarms"]}

    def await_alarms(self, wanted: set[str]) -> None:
        # Memory is given back when what was in it is on the disk, after a minute.
        wait_for(f"the alarms {wanted}", lambda: self.alarms() == wanted, 90, details=self.alarms)

    def http_put(self, key: str) -> int:
        try:
            self.cluster.call(0, "/v3/kv/put", {"key": encode(key), "value": "eA=="})
        except urllib.error.HTTPError as error:
            assert b"database space exceeded" in error.read()
            return error.code
        return 200


def what_adds_is_refused(place: Place) -> None:
    place.has_no_room("put", "more", "1")
    place.has_no_room("lock", "x", "--", "true")
    place.has_no_room("lock", "x", "--wait", "30s", "--", "true")
    place.has_no_room("queue", "push", "q", "item")
    place.has_no_room("lease", "grant", "10s")
    assert place.http_put("more") == 429


def quota(programs: str) -> None:
    for members in (1, 3):
        place = Place(programs, members, ["--quota-bytes", str(QUOTA_BYTES)])
        with place.cluster:
            place.works("put", "a", value=b"a" * 1_000_000)
            place.has_no_room("put", "b", value=b"b" * 1_000_000)
            place.await_alarms({"quota"})
            place.cluster.settle()
            left = QUOTA_BYTES - int(place.status()[0]["data_bytes"])
            place.works("put", "rest", value=b"r" * (left - KEY_BYTES - len("rest")))
            place.cluster.settle()
            assert all(member["data_bytes"] == QUOTA_BYTES for member in place.status())
            what_adds_is_refused(place)
            place.works("get", "rest", "--count-only")
            place.works("compact", "2")
            place.works("put", "rest", "shorter")
            place.works("del", "a")
            place.works("lock", "x", "--", "true")
            place.works("put", "b", value=b"b" * 900_000)
            wait_for("the alarm ends", lambda: not place.alarms(), 10)


def stays_full(place: Place) -> bool:
    """Asks with small puts: large ones take memory even when they are refused."""
    until = time.monotonic() + SETTLED_SECONDS
    while place.run("put", "small", "1").returncode != 0:
        if time.monotonic() > until:
            return True
    return False


def memory(programs: str) -> None:
    place = Place(programs, 3, ["--memory-max", "100MiB"])
    with place.cluster:
        count = 0
        for _ in range(100):
            while place.run("put", f"many/{count}", value=b"v" * 1_500_000).returncode == 0:
                count += 1
                assert count < 100, "nobody minds"
            if stays_full(place):
                break
        place.await_alarms({"memory-low"})
        wait_for("/health fails", lambda: any(member.get("/health")[0] == 503 for member in place.cluster.members))
        what_adds_is_refused(place)
        assert place.works("get", "many/", "--prefix", "--count-only").strip() == str(count)
        place.works("del", "many/", "--prefix")
        place.await_alarms(set())
        place.works("put", "more", "1")


if __name__ == "__main__":
    {"quota": quota, "memory": memory}[sys.argv[2]](sys.argv[1])
