"""Real members, backups of them, and clusters that are made of those."""
import os
import re
import subprocess

from harness import TIMEOUT, Cluster, TestCase, wait_for


class Members(Cluster):
    """A cluster whose data directories are `folder`/NAME: new ones, or those that conclave-restore has made."""

    def __init__(self, programs, folder, names=3, token="before", flags=(), environment=None):
        # The tests start clusters on backup locations that fail or hang. With --members they would wait.
        super().__init__(programs, names, flags, "--initial-cluster", directory=folder, environment={**os.environ, **(environment or {})})
        self.folder, self.token = self.directory, token

    def member_flags(self):
        return ["--cluster-token", self.token, *super().member_flags()]

    def serve(self):
        self.start()
        self.await_ready()
        return self

    def keys(self, prefix="", **how):
        """Everything there is of each key, by name."""
        found = self.json("get", prefix, "--prefix", **how).get("kvs", [])
        return {row["key"]: row for row in found}

    def revision(self):
        return self.json("get", "ready")["header"]["revision"]


class BackupTest(TestCase):
    def members(self, folder, **how):
        (self.folder / folder).mkdir(exist_ok=True)
        return self.own(Members(self.programs, self.folder / folder, **how))

    def await_shipped(self, place, revision, *flags, environment=None):
        command = [self.programs / "conclave-restore", "--from", place, *flags]

        def shipped():
            ran = subprocess.run(command, capture_output=True, timeout=120, text=True, env={**os.environ, **(environment or {})})
            found = re.search("state is that of revision ([0-9]+)", ran.stdout)
            return found and int(found[1]) >= revision

        wait_for(f"revision {revision} in the backup", shipped)

    def restore(self, source, cluster, *flags, code=0):
        """Data directories for `cluster` from a backup."""
        command = [self.programs / "conclave-restore", "--from", source, "--to", cluster.folder, "--cluster-token", cluster.token,
                   "--initial-cluster", cluster.member_list(), *map(str, flags)]
        ran = subprocess.run(command, capture_output=True, timeout=5 * TIMEOUT, text=True, env=cluster.environment)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran
