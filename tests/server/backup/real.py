"""Real members, backups of them, and clusters that are made of those."""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from ports import free_ports  # noqa: E402

PATIENCE = 60  # seconds that anything may take on a loaded machine


def wait_until(holds, what):
    end = time.monotonic() + PATIENCE
    while not (found := holds()):
        assert time.monotonic() < end, f"not in {PATIENCE} s: {what}"
        time.sleep(0.02)  # a condition of another process, which has no event
    return found


class Members:
    """A cluster whose data directories are `folder`/NAME: new ones, or those that conclave-restore has made."""

    def __init__(self, programs, folder, names=("n1", "n2", "n3"), token="before", flags=(), environment=None):
        self.programs, self.folder, self.names, self.token, self.flags = programs, pathlib.Path(folder), list(names), token, list(flags)
        self.environment = {**os.environ, **(environment or {})}
        count = len(self.names)
        ports = free_ports(3 * count)
        self.client_ports = dict(zip(self.names, ports))
        self.peer_ports = dict(zip(self.names, ports[count:]))
        self.http_ports = dict(zip(self.names, ports[2 * count:]))
        self.processes = {}

    @property
    def initial_cluster(self):
        return ",".join(f"{name}=127.0.0.1:{self.peer_ports[name]}" for name in self.names)

    @property
    def endpoints(self):
        return ",".join(f"127.0.0.1:{port}" for port in self.client_ports.values())

    def start(self, *names):
        for name in names or self.names:
            command = [self.programs / "conclaved", "--name", name, "--data-dir", self.folder / name, "--cluster-token", self.token,
                       "--listen-client", f"127.0.0.1:{self.client_ports[name]}", "--listen-peer", f"127.0.0.1:{self.peer_ports[name]}",
                       "--listen-http", f"127.0.0.1:{self.http_ports[name]}",
                       "--initial-cluster", self.initial_cluster, *self.flags]
            with open(self.folder / f"{name}.log", "ab") as log:
                self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=self.environment)
        return self

    def kill(self, *names):
        for name in names or list(self.processes):
            process = self.processes.pop(name)
            process.send_signal(signal.SIGKILL)
            process.wait()

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def ctl(self, *words, endpoints=None, code=0, **how):
        how = {"capture_output": True, "timeout": 2 * PATIENCE, "text": True, **how}
        ran = subprocess.run([self.programs / "conclavectl", "--endpoints", endpoints or self.endpoints, "--timeout", "20s", *map(str, words)], **how)
        assert code is None or ran.returncode == code, f"{words} ended with {ran.returncode}: {ran.stderr}"
        return ran

    def json(self, *words, **how):
        return json.loads(self.ctl("-w", "json", *words, **how).stdout)

    def serve(self):
        """Starts all and waits until they serve."""
        self.start()
        wait_until(lambda: self.ctl("get", "ready", code=None).returncode == 0, "a cluster that serves")
        return self

    def keys(self, prefix="", **how):
        """Everything there is of each key, by name."""
        found = self.json("get", prefix, "--prefix", **how).get("kvs", [])
        return {row["key"]: row for row in found}

    def revision(self):
        return self.json("get", "ready")["header"]["revision"]


class BackupTest(unittest.TestCase):
    programs = pathlib.Path()  # set by main()

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="conclave-backup-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def members(self, folder, **how):
        (self.folder / folder).mkdir(exist_ok=True)
        cluster = Members(self.programs, self.folder / folder, **how)
        self.addCleanup(cluster.kill)
        return cluster

    def await_shipped(self, place, revision, *flags, environment=None):
        command = [self.programs / "conclave-restore", "--from", place, *flags]

        def shipped():
            ran = subprocess.run(command, capture_output=True, timeout=120, text=True, env={**os.environ, **(environment or {})})
            found = re.search("state is that of revision ([0-9]+)", ran.stdout)
            return found and int(found[1]) >= revision

        wait_until(shipped, f"revision {revision} in the backup")

    def restore(self, source, cluster, *flags, code=0):
        """Data directories for `cluster` from a backup."""
        command = [self.programs / "conclave-restore", "--from", source, "--to", cluster.folder, "--cluster-token", cluster.token,
                   "--initial-cluster", cluster.initial_cluster, *map(str, flags)]
        ran = subprocess.run(command, capture_output=True, timeout=5 * PATIENCE, text=True, env=cluster.environment)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran


def main():
    """THIS BIN_DIR [NAMES OF TESTS]"""
    BackupTest.programs = pathlib.Path(sys.argv[1]).resolve()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
