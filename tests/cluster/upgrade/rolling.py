#!/usr/bin/env python3
"""Three members of one build become members of another, one at a time and under load: once with the leader first, once with it last.
Programs of both builds are served all the time, nothing that was acknowledged is lost, and all members hold the same state.

    rolling.py OLD_BIN NEW_BIN --members|--initial-cluster
"""
import pathlib
import sys
import threading
import time
import urllib.error

from harness import Cluster, decode, encode, wait_for
from state import await_equal_hashes

STEP_WRITES = 100  # acknowledged by each member between two steps


class Writer:
    """Puts keys of its own through one member, which may be away for a while, until it is stopped."""

    def __init__(self, cluster: Cluster, member: int) -> None:
        self.cluster, self.member = cluster, member
        self.acknowledged: dict[str, str] = {}
        self.refused: list[str] = []
        self.goes_on = True
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self) -> None:
        number = 0
        while self.goes_on:
            number += 1
            key, value = f"load/{self.member}/{number:06}", "v" * (1 + number % 3000)
            try:
                self.cluster.call(self.member, "/v3/kv/put", {"key": encode(key), "value": encode(value)}, timeout=20)
                self.acknowledged[key] = value
            except urllib.error.HTTPError as error:
                self.refused.append(f"{error.code} {error.read().decode()}")
            except OSError:
                time.sleep(0.05)  # it is away

    def stop(self) -> None:
        self.goes_on = False
        self.thread.join()

    def stored(self) -> dict[str, str]:
        """This writer's keys, as its member has them."""
        found: dict[str, str] = {}
        while True:
            after = max(found, default=f"load/{self.member}/") + "\0"
            page = self.cluster.call(self.member, "/v3/kv/range", {"key": encode(after), "range_end": encode(f"load/{self.member}0"), "limit": 500})
            found |= {decode(kv["key"]): decode(kv["value"]) for kv in page.get("kvs", [])}
            if not page.get("more"):
                return found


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


def upgrade(old: str, new: str, list_option: str, leader_first: bool) -> None:
    with Cluster(old, flags=["--snapshot-entries", "500"], list_option=list_option) as cluster:
        writers = [Writer(cluster, member) for member in range(3)]
        try:
            leader = cluster.await_leader()
            order = sorted(range(3), key=lambda member: (member == leader) != leader_first)
            for step, member in enumerate(order):
                replace(cluster, member, new)
                for at in (member, order[-1]):
                    cluster.move_leader(at)
                    before = [len(writer.acknowledged) for writer in writers]
                    use(old, cluster, f"old{step}{at}")
                    use(new, cluster, f"new{step}{at}")
                    wait_for("writes through every member", lambda: all(
                        len(writer.acknowledged) >= count + STEP_WRITES for writer, count in zip(writers, before)))
                print(f"  n{member + 1} is new: {sum(len(writer.acknowledged) for writer in writers)} writes", flush=True)
                if step + 1 < len(order):
                    cluster.move_leader(order[-1] if not leader_first else order[step + 1])
        finally:
            for writer in writers:
                writer.stop()
        await_equal_hashes(cluster)
        for writer in writers:
            stored = writer.stored()
            for key, value in writer.acknowledged.items():
                assert stored.get(key) == value, f"{key} was acknowledged and is not there"
            print(f"  through n{writer.member + 1}: {len(writer.acknowledged)} writes, {len(writer.refused)} refused {writer.refused[:3]}")


def main(arguments: list[str]) -> None:
    old, new, list_option = arguments
    for leader_first in (True, False):
        print("the leader first:" if leader_first else "the leader last:", flush=True)
        upgrade(old, new, list_option, leader_first)


if __name__ == "__main__":
    main(sys.argv[1:])
