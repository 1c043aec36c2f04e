"""The members whose flushes are recorded, and those that start after a cut."""
import base64
import json
import os
import random
import shutil
import subprocess
import urllib.request

from disk import Demand, Recorder
from harness import TIMEOUT, Failure, http_get, processes, retry, wait_for
from harness.refusals import ELECTION

THREE = ("n1", "n2", "n3")


def encode(data):
    return base64.b64encode(data).decode()


class Cluster:
    """Members on the loopback address, with their data in `directory`/data and their logs beside it."""

    def __init__(self, options, directory, names=THREE, flags=()):
        self.options, self.directory, self.names, self.flags = options, directory, names, flags
        self.data = directory / "data"
        self.processes = {}

    def address(self, name, kind):
        return f"127.0.0.1:{self.options.ports[3 * THREE.index(name) + ('client', 'peer', 'http').index(kind)]}"

    def start(self, name, environment=None):
        command = [self.options.bin / "conclaved", "--name", name, "--data-dir", self.data / name,
                   "--members", ",".join(f"{n}={self.address(n, 'peer')}" for n in self.names),
                   *(f"--listen-{kind}={self.address(name, kind)}" for kind in ("client", "peer", "http")),
                   "--preallocate-bytes", "1MiB", "--snapshot-entries", "100", *self.flags]
        if (self.data / "share").exists():
            command += ["--backup-to", self.data / "share/backup"]
        with open(self.directory / f"{name}.log", "ab") as log:
            self.processes[name] = processes.start(command, stdout=log, stderr=log, env=environment)

    def kill(self, *names):
        for name in names:
            process = self.processes.pop(name)
            process.kill()
            process.wait()

    def close(self):
        self.kill(*self.processes)

    def log(self, name):
        return (self.directory / f"{name}.log").read_text(errors="replace")

    def demand_running(self):
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise Failure(f"{name} exited with {process.returncode}: {self.log(name).splitlines()[-1:]}")

    def ctl(self, *arguments, code=0):
        self.demand_running()
        endpoints = ",".join(self.address(name, "client") for name in self.processes)
        ran = subprocess.run([self.options.bin / "conclavectl", "--endpoints", endpoints, "--timeout", "30s", *arguments],
                             stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT)
        if code not in (None, ran.returncode):
            raise Failure(f"conclavectl {arguments} exited with {ran.returncode}: {ran.stdout}{ran.stderr}")

    def recover(self):
        self.ctl("recover", "--yes")

    def await_caught_up(self, name):
        url = f"http://{self.address(name, 'http')}/readyz/linearizable_read"
        wait_for(f"{name} catches up", lambda: self.demand_running() or http_get(url)[0] == 200, details=lambda: http_get(url))

    def call(self, name, method, **request):
        """Asks this very member; conclavectl would go on to another. The recorder stops members, which may cause an election."""
        def attempt():
            with urllib.request.urlopen(f"http://{self.address(name, 'http')}/v3/kv/{method}", json.dumps(request).encode(), TIMEOUT) as response:
                return json.load(response)

        self.await_caught_up(name)
        return retry(f"{method} at {name}", attempt, ELECTION)

    def read_all(self, name):
        answer = self.call(name, "range", key=encode(b"k/"), range_end=encode(b"k0"))
        return {base64.b64decode(row["key"]): base64.b64decode(row["value"]) for row in answer.get("kvs", [])}


class Stage(Cluster):
    """The cluster in which a story is recorded."""

    def __init__(self, options, directory, library):
        super().__init__(options, directory)
        self.data.mkdir(parents=True)
        self.recorder = Recorder(self.data, directory / "socket", options.ignore)
        self.environment = os.environ | {"LD_PRELOAD": str(library), "POWER_CUT_SOCKET": str(directory / "socket")}
        self.chance = random.Random(options.seed)
        self.revision = 0

    def up(self, *names):
        with self.recorder.lock:
            for name in names:
                self.start(name, self.environment)
                self.recorder.members[self.processes[name].pid] = name

    def kill(self, *names):
        with self.recorder.lock:
            super().kill(*names)

    def new_volume(self, *names):
        """Gives each an empty directory that is on the disk."""
        recorder = self.recorder
        with recorder.lock:
            for name in names:
                shutil.rmtree(self.data / name, ignore_errors=True)
                (self.data / name).mkdir()
                recorder.scan_member(name)
            recorder.flushed[recorder.root_inode] = recorder.written[recorder.root_inode]

    def found(self, *names):
        self.names = names
        self.new_volume(*names)
        self.up(*names)
        self.ctl("health")

    def expect(self, *arguments, **more):
        with self.recorder.lock:
            self.recorder.demand = Demand(*arguments, **more)
            self.recorder.mark("(no flush)")

    def backed_up(self):
        status = subprocess.run([self.options.bin / "conclavectl", "--endpoints", self.address("n1", "client"), "-w", "json", "backup", "status"],
                                capture_output=True, timeout=TIMEOUT).stdout
        return int(json.loads(status or "{}").get("last_revision") or 0)

    def await_log(self, name, text):
        wait_for(f"'{text}' in the log of {name}", lambda: text in self.log(name))

    def write(self, count):
        """Creates, changes and deletes keys, with values on both sides of the 1 KiB from which they have their own files."""
        allowed = self.recorder.allowed
        for _ in range(count):
            key = b"k/%03d" % self.chance.randrange(150)
            value = self.chance.randbytes(self.chance.choice((0, 20, 20, 20, 700, 700, 3000, 30000))) or None
            method, request = ("put", {"value": encode(value)}) if value else ("deleterange", {})
            allowed[key] = (*allowed.get(key, (None,)), value)
            self.revision = self.call("n1", method, key=encode(key), **request)["header"]["revision"]
            allowed[key] = (value,)

    def damage(self, name, pattern, offsets):
        path = min((self.data / name).glob(pattern))
        self.recorder.damage(path, [offset for offset in offsets if offset < path.stat().st_size])
