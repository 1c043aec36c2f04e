"""One member of etcd itself (Debian's etcd-server), for tests that compare with it or move data."""
import os
import pathlib
import shutil
import subprocess
import sys
import time
import urllib.request
from types import TracebackType

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from ports import free_ports  # noqa: E402

PATIENCE = 60


def installed() -> bool:
    return shutil.which("etcd") is not None and shutil.which("etcdctl") is not None


class Etcd:
    """Begins with the file of a snapshot if there is one."""

    def __init__(self, directory: str, snapshot: str = "") -> None:
        self.data = os.path.join(directory, "etcd")
        self.snapshot = snapshot
        client, peer = free_ports(2)
        self.endpoint = f"127.0.0.1:{client}"
        self.peer_url = f"http://127.0.0.1:{peer}"
        self.pid = 0

    def __enter__(self) -> "Etcd":
        itself = ["--name", "e", "--initial-cluster", f"e={self.peer_url}", "--initial-advertise-peer-urls", self.peer_url, "--data-dir", self.data]
        if self.snapshot:
            subprocess.run(["etcdctl", "snapshot", "restore", self.snapshot, *itself], env={**os.environ, "ETCDCTL_API": "3"}, check=True,
                           capture_output=True, timeout=PATIENCE)
        url = f"http://{self.endpoint}"
        self.process = subprocess.Popen(["etcd", *itself, "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", self.peer_url,
                                         "--logger", "zap", "--log-level", "error"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.pid = self.process.pid
        until = time.monotonic() + PATIENCE
        while not self.healthy():
            assert self.process.poll() is None and time.monotonic() < until, "etcd does not start"
            time.sleep(0.05)
        return self

    def healthy(self) -> bool:
        try:
            with urllib.request.urlopen(f"http://{self.endpoint}/health", timeout=2) as answer:
                return b'"true"' in answer.read()
        except OSError:
            return False

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.data, ignore_errors=True)
