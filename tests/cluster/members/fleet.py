"""Real members that come, go and move, and a load that keeps account of what was acknowledged."""
import json
import os
import subprocess
import threading
import time
import urllib.error

from harness import Member, MemberGroup, decode, encode, wait_for


class Fleet(MemberGroup):
    """Members that come and go. Clients know only those that run."""

    def client_addresses(self) -> list[str]:
        return [node.endpoint for node in self.running()]

    def join(self, name: str, *flags: str) -> Member:
        """A new member that knows the endpoints of the cluster and nothing else."""
        node = self.add(name, "--join", self.endpoints(), *flags)
        node.start()
        return node

    def run(self, *words: object) -> subprocess.CompletedProcess[str]:
        return self.ctl(*words, code=None)

    def await_members(self, **roles: str) -> None:
        """Every member has this view, so that it does not matter which one responds next."""
        for node in self.running():
            wait_for(f"{node.name} lists {roles}", lambda: self.roles(endpoints=node.endpoint) == roles, ignore=AssertionError, details=self.roles)

    def await_leader(self) -> Member:
        return wait_for("a leader", lambda: next((self[status["name"]] for status in self.statuses() if status["role"] == "leader"), None))

    def apply(self, **settings: object) -> str:
        path = os.path.join(self.directory, "cluster.toml")
        with open(path, "w", encoding="ascii") as file:
            for key, value in settings.items():
                file.write(f"{key.replace('_', '-')} = {json.dumps(value)}\n")
        return self.ctl("cluster", "apply", path).stdout


class Load:
    """Puts keys through whatever member is there. A put may be repeated: its key has one value."""

    def __init__(self, fleet: Fleet, writers: int = 3) -> None:
        self.fleet = fleet
        self.acknowledged: dict[str, str] = {}
        self.longest = 0.0  # time without an acknowledged put of anybody
        self.last = time.monotonic()
        self.refused: list[str] = []  # what members answered instead of carrying it out
        self.goes_on = True
        self.threads = [threading.Thread(target=self.write, args=(writer,)) for writer in range(writers)]

    def __enter__(self) -> "Load":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.goes_on = False
        for thread in self.threads:
            thread.join()

    def write(self, writer: int) -> None:
        number = 0
        while self.goes_on:
            for node in self.fleet.running():
                key, value = f"load/{writer}/{number:06}", f"{number * number}"
                try:
                    self.fleet.call(node, "/v3/kv/put", {"key": encode(key), "value": encode(value)}, timeout=20)
                except urllib.error.HTTPError as error:
                    self.refused.append(f"{node.name}: {error.code} {error.read().decode()}")
                    continue
                except OSError:
                    time.sleep(0.01)
                    continue  # the next member gets the same key
                now = time.monotonic()
                self.longest, self.last = max(self.longest, now - self.last), now
                self.acknowledged[key] = value
                number += 1

    def await_writes(self, count: int = 50) -> None:
        enough = len(self.acknowledged) + count
        wait_for("writes go on", lambda: len(self.acknowledged) >= enough)

    def check(self) -> None:
        """Everything that was acknowledged is there, whoever is asked."""
        there = {decode(kv["key"]): decode(kv["value"]) for kv in self.fleet.json("get", "--prefix", "load/").get("kvs", [])}
        lost = [key for key, value in self.acknowledged.items() if there.get(key) != value]
        assert not lost, f"{len(lost)} of {len(self.acknowledged)} acknowledged writes are lost: {lost[:5]}"
        print(f"  {len(self.acknowledged)} writes are there; the longest pause was {self.longest:.1f} s")
