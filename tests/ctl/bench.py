"""One member, and conclavectl as people and scripts use it."""
import os
import subprocess

from harness import TIMEOUT, MemberGroup, TestCase, processes


class Bench(TestCase):
    """Each test has a directory of its own; the member is shared by those of a class."""

    @classmethod
    def setUpClass(cls):
        group = MemberGroup(cls.programs, http_host=None)
        cls.home, cls.member = group.directory, group.add("default")
        cls.enterClassContext(group)
        cls.environment = {**os.environ, "CONCLAVECTL_ENDPOINTS": cls.member.endpoint, "PATH": f"{cls.programs}:{os.environ['PATH']}", "LC_ALL": "C"}
        group.ctl("put", "ready", "1")

    def setUp(self):
        super().setUp()
        self.here = self.folder

    @classmethod
    def ctl(cls, *words, **how):
        how = {"capture_output": True, "timeout": TIMEOUT, "env": cls.environment, **how}
        return subprocess.run(["conclavectl", *words], **how)

    def start(self, *words, **how):
        """conclavectl beside the test. It is killed with the commands that it runs, which would otherwise keep the test's output open."""
        process = processes.start(["conclavectl", *words], **{"env": self.environment, "cwd": self.here, **how})

        def end():
            processes.kill_all([process])
            for stream in (process.stdin, process.stdout, process.stderr):
                if stream:
                    stream.close()

        self.addCleanup(end)
        return process

    def shell(self, script, **how):
        """What a script of the shell does with conclavectl in its path."""
        how = {"capture_output": True, "timeout": TIMEOUT, "env": self.environment, "cwd": self.here, **how}
        return subprocess.run(["bash", "-c", script], **how)

    def text(self, name):
        file = self.here / name
        return file.read_text() if file.exists() else ""
