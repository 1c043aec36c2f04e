"""One member, and conclavectl as people and scripts use it."""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
from ports import free_ports  # noqa: E402

PATIENCE = 30  # seconds that anything may take on a loaded machine


def wait_until(holds, what):
    end = time.monotonic() + PATIENCE
    while not (found := holds()):
        assert time.monotonic() < end, f"not in {PATIENCE} s: {what}"
        time.sleep(0.02)  # a condition of another process, which has no event
    return found


class Bench(unittest.TestCase):
    """Each test has a directory of its own; the member is shared by those of a class."""

    bin = pathlib.Path()  # set by main()

    @classmethod
    def setUpClass(cls):
        cls.home = tempfile.TemporaryDirectory(prefix="conclave-ctl-")
        cls.port, peer = free_ports(2)
        with open(f"{cls.home.name}/member.log", "wb") as log:
            cls.member = subprocess.Popen([cls.bin / "conclaved", "--data-dir", f"{cls.home.name}/member", "--listen-client", f"127.0.0.1:{cls.port}",
                                           "--listen-peer", f"127.0.0.1:{peer}"], stdout=log, stderr=log)
        cls.environment = {**os.environ, "CONCLAVECTL_ENDPOINTS": f"127.0.0.1:{cls.port}", "PATH": f"{cls.bin}:{os.environ['PATH']}", "LC_ALL": "C"}
        wait_until(lambda: cls.ctl("put", "ready", "1").returncode == 0, "a member that serves")

    @classmethod
    def tearDownClass(cls):
        with contextlib.suppress(ProcessLookupError):
            cls.member.send_signal(signal.SIGCONT)
        cls.member.terminate()
        cls.member.wait()
        cls.home.cleanup()

    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir=self.home.name)
        self.addCleanup(folder.cleanup)
        self.here = pathlib.Path(folder.name)

    @classmethod
    def ctl(cls, *words, **how):
        how = {"capture_output": True, "timeout": PATIENCE, "env": cls.environment, **how}
        return subprocess.run(["conclavectl", *words], **how)

    def start(self, *words, **how):
        """conclavectl beside the test; ended with it."""
        process = subprocess.Popen(["conclavectl", *words], env=self.environment, cwd=self.here, **how)

        def end():
            if process.poll() is None:
                process.send_signal(signal.SIGCONT)
                process.kill()
            process.wait()
            for stream in (process.stdin, process.stdout, process.stderr):
                if stream:
                    stream.close()

        self.addCleanup(end)
        return process

    def shell(self, script, **how):
        """What a script of the shell does with conclavectl in its path."""
        how = {"capture_output": True, "timeout": PATIENCE, "env": self.environment, "cwd": self.here, **how}
        return subprocess.run(["bash", "-c", script], **how)

    def text(self, name):
        file = self.here / name
        return file.read_text() if file.exists() else ""


def main():
    """THIS BIN_DIR [NAMES OF TESTS]"""
    Bench.bin = pathlib.Path(sys.argv[1]).resolve()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
