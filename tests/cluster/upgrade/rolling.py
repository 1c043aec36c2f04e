#!/usr/bin/env python3
"""Three members of one build become members of another, one at a time and under load: once with the leader first, once with it last.
Programs of both builds are served all the time, nothing that was acknowledged is lost, and all members hold the same state.

    rolling.py OLD_BIN NEW_BIN
"""
import base64
import json
import os
import signal
import subprocess
import sys
import threading
import time
import urllib.error

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../server/gateway"))
from cluster import Cluster  # noqa: E402

PATIENCE_SECONDS = 60
STEP_WRITES = 100  # acknowledged by each member between two steps


def text(value: str) -> str:
    """As the gateway wants bytes."""
    return base64.b64encode(value.encode()).decode()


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
                self.cluster.call(self.member, "/v3/kv/put", {"key": text(key), "value": text(value)}, timeout=20)
                self.acknowledged[key] = value
            except urllib.error.HTTPError as error:
                self.refused.append(f"{error.code} {error.read().decode()}")
            except OSError:
                time.sleep(0.05)  # it is away

    def stop(self) -> None:
        self.goes_on = False
        self.thread.join()


def use(build: str, cluster: Cluster, mark: str) -> None:
    """A program of this build finds everything as it should be, whoever serves it."""
    endpoints = ",".join(f"127.0.0.1:{port}" for port in cluster.client_ports)

    def ctl(*words: str, given: str = "") -> str:
        command = [os.path.join(build, "conclavectl"), "--endpoints", endpoints, "--timeout", "20s", *words]
        ran = subprocess.run(command, input=given, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
        assert ran.returncode == 0, f"{' '.join(command)}: {ran.returncode} {ran.stdout} {ran.stderr}"
        return ran.stdout.strip()

    ctl("put", f"use/{mark}", mark)
    assert ctl("get", "--print-value-only", f"use/{mark}") == mark
    ctl("txn", given=f'\nput "use/{mark}/1" "x"\nput "use/{mark}/2" "y"\n\n')
    assert ctl("del", "--prefix", f"use/{mark}/") == "2"
    ctl("lock", "use", "--", "true")
    ctl("queue", "push", "use", "item")
    ctl("queue", "pop", "use", "--", "true")
    ctl("counter", "add", "use", "1")


def wait_for(what: str, holds) -> None:
    until = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        assert time.monotonic() < until, what
        time.sleep(0.1)


def states(cluster: Cluster, build: str) -> list[tuple[int, int]]:
    """What each member holds, and as of which entry."""
    found = []
    for port in cluster.client_ports:
        ran = subprocess.run([os.path.join(build, "conclavectl"), "-w", "json", "--endpoints", f"127.0.0.1:{port}", "hash"],
                             capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True)
        row = json.loads(ran.stdout)[0]
        found.append((row["applied"], row["hash"]))
    return found


def replace(cluster: Cluster, member: int, build: str) -> None:
    cluster.processes[member].send_signal(signal.SIGTERM)
    assert cluster.processes[member].wait(PATIENCE_SECONDS) == 0
    cluster.conclaved = os.path.join(build, "conclaved")
    cluster.start(member)
    cluster.await_ready()


def move_to(cluster: Cluster, member: int) -> None:
    """Members of both builds lead while the other follows."""
    leader = cluster.await_leader()
    if leader == member:
        return
    cluster.call(leader, "/v3/maintenance/transfer-leadership", {"targetID": cluster.status(member)["header"]["member_id"]})
    wait_for("the leadership does not move", lambda: cluster.leader() == member)


def upgrade(old: str, new: str, leader_first: bool) -> None:
    with Cluster(os.path.join(old, "conclaved"), flags=["--snapshot-entries", "500"]) as cluster:
        writers = [Writer(cluster, member) for member in range(3)]
        try:
            leader = cluster.await_leader()
            order = sorted(range(3), key=lambda member: (member == leader) != leader_first)
            for step, member in enumerate(order):
                replace(cluster, member, new)
                for at in (member, order[-1]):
                    move_to(cluster, at)
                    before = [len(writer.acknowledged) for writer in writers]
                    use(old, cluster, f"old{step}{at}")
                    use(new, cluster, f"new{step}{at}")
                    wait_for("nothing is written", lambda: all(
                        len(writer.acknowledged) >= count + STEP_WRITES for writer, count in zip(writers, before)))
                print(f"  n{member + 1} is new: {sum(len(writer.acknowledged) for writer in writers)} writes", flush=True)
                if step + 1 < len(order):
                    move_to(cluster, order[-1] if not leader_first else order[step + 1])
        finally:
            for writer in writers:
                writer.stop()
        wait_for("the members hold different states", lambda: len(set(states(cluster, new))) == 1)
        for writer in writers:
            for key, value in writer.acknowledged.items():
                kvs = cluster.call(writer.member, "/v3/kv/range", {"key": text(key)}).get("kvs", [])
                assert [kv["value"] for kv in kvs] == [text(value)], f"{key} was acknowledged and is not there"
            print(f"  through n{writer.member + 1}: {len(writer.acknowledged)} writes, {len(writer.refused)} refused {writer.refused[:3]}")


def main(arguments: list[str]) -> None:
    old, new = arguments
    for leader_first in (True, False):
        print("the leader first:" if leader_first else "the leader last:", flush=True)
        upgrade(old, new, leader_first)


if __name__ == "__main__":
    main(sys.argv[1:])
