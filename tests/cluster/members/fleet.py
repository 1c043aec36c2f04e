"""Real members that come, go and move, and a load that keeps account of what was acknowledged."""
import base64
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from ports import free_ports  # noqa: E402

PATIENCE_SECONDS = 60
LOG_LINES = 25  # of each member, shown after a failure


def wait_for(what: str, holds: Callable[[], object], patience: float = PATIENCE_SECONDS) -> None:
    until = time.monotonic() + patience
    while not holds():
        assert time.monotonic() < until, f"not within {patience} s: {what}"
        time.sleep(0.1)


class Node:
    """One member: where it is, and its process."""

    def __init__(self, fleet: "Fleet", name: str, flags: list[str]) -> None:
        self.fleet, self.name, self.flags = fleet, name, flags
        self.directory = os.path.join(fleet.directory, name)
        self.process: subprocess.Popen[bytes] | None = None
        self.is_named = True  # by its own flag
        self.move()

    def move(self) -> None:
        """To other ports, from its next start on."""
        self.client, self.peer, self.http = free_ports(3)

    def command(self) -> list[str]:
        listen = [f"--listen-{what}=127.0.0.1:{port}" for what, port in (("client", self.client), ("peer", self.peer), ("http", self.http))]
        name = ["--name", self.name] if self.is_named else []
        return [os.path.join(self.fleet.programs, "conclaved"), *name, "--data-dir", self.directory, *listen, *self.fleet.flags, *self.flags]

    def start(self) -> None:
        with open(self.directory + ".log", "ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                            env={**os.environ, **self.fleet.environment})

    def stop(self, how: signal.Signals = signal.SIGTERM) -> int:
        assert self.process is not None
        self.process.send_signal(how)
        return self.process.wait(PATIENCE_SECONDS)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def log(self) -> str:
        if self.process is None:
            return ""
        with open(self.directory + ".log", encoding="utf-8", errors="replace") as log:
            return log.read()


class Fleet:
    """All members of a cluster. Leaving it ends each by its pid."""

    def __init__(self, programs: str) -> None:
        self.programs = programs
        self.directory = tempfile.mkdtemp(prefix="conclave-members-")
        self.nodes: dict[str, Node] = {}
        self.environment: dict[str, str] = {}  # of its members, beside our own
        self.flags: list[str] = []  # of every member

    def __enter__(self) -> "Fleet":
        return self

    def __exit__(self, failed: object, *_: object) -> None:
        for node in self.nodes.values():
            if failed:
                print(f"--- the log of {node.name}\n" + "\n".join(node.log().splitlines()[-LOG_LINES:]))
            if node.runs():
                node.stop(signal.SIGKILL)
        shutil.rmtree(self.directory, ignore_errors=True)

    def add(self, name: str, *flags: str) -> Node:
        self.nodes[name] = Node(self, name, list(flags))
        return self.nodes[name]

    def join(self, name: str, *flags: str) -> Node:
        """A new member that knows one endpoint of the cluster and nothing else."""
        node = self.add(name, "--join", self.endpoints(), *flags)
        node.start()
        return node

    def endpoints(self) -> str:
        return ",".join(f"127.0.0.1:{node.client}" for node in self.nodes.values() if node.runs())

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [os.path.join(self.programs, "conclavectl"), "--timeout", "20s", *words]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False,
                              env={**os.environ, "CONCLAVECTL_ENDPOINTS": self.endpoints()})

    def ctl(self, *words: str) -> str:
        ran = self.run(*words)
        assert ran.returncode == 0, f"{words}: {ran.returncode} {ran.stdout} {ran.stderr}"
        return ran.stdout

    def members(self) -> dict[str, str]:
        """Which kind each member is of: voter, learner or spare."""
        members = json.loads(self.ctl("-w", "json", "member", "list"))["members"]
        return {member["name"]: "voter" if not member["isLearner"] else "spare" if member["standby"] else "learner" for member in members}

    def await_members(self, **kinds: str) -> None:
        wait_for(f"members {kinds}, there are {self.members()}", lambda: self.members() == kinds)

    def status(self) -> list[dict[str, object]]:
        return json.loads(self.run("-w", "json", "status").stdout)

    def leader(self) -> Node | None:
        for status in self.status():
            if status["role"] == "leader":
                return self.nodes[str(status["name"])]
        return None

    def await_leader(self) -> Node:
        wait_for("a leader", lambda: self.leader() is not None)
        leader = self.leader()
        assert leader is not None
        return leader

    def apply(self, **settings: object) -> str:
        path = os.path.join(self.directory, "cluster.toml")
        with open(path, "w", encoding="ascii") as file:
            for key, value in settings.items():
                file.write(f"{key.replace('_', '-')} = {json.dumps(value)}\n")
        return self.ctl("cluster", "apply", path)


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

    @staticmethod
    def call(node: Node, path: str, body: dict[str, object]) -> dict[str, object]:
        request = urllib.request.Request(f"http://127.0.0.1:{node.http}{path}", json.dumps(body).encode(), method="POST")
        with urllib.request.urlopen(request, timeout=20) as answer:
            return json.load(answer)

    def write(self, writer: int) -> None:
        number = 0
        while self.goes_on:
            for node in [node for node in list(self.fleet.nodes.values()) if node.runs()]:
                key, value = f"load/{writer}/{number:06}", f"{number * number}"
                try:
                    self.call(node, "/v3/kv/put", {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(value.encode()).decode()})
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
        found = self.fleet.ctl("-w", "json", "get", "--prefix", "load/")
        there = {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv["value"]).decode() for kv in json.loads(found).get("kvs", [])}
        lost = [key for key, value in self.acknowledged.items() if there.get(key) != value]
        assert not lost, f"{len(lost)} of {len(self.acknowledged)} acknowledged writes are lost: {lost[:5]}"
        print(f"  {len(self.acknowledged)} writes are there; the longest pause was {self.longest:.1f} s")
