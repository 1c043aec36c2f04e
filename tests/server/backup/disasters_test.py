#!/usr/bin/env python3
"""disasters_test.py BIN_DIR: a member, a majority, and everything is lost."""
import shutil
import subprocess

from harness import main, wait_for
from real import BackupTest


class DisastersTest(BackupTest):
    def look(self, directory):
        return subprocess.run([self.programs / "conclave-restore", "--from", directory], capture_output=True, timeout=120, text=True)

    def test_the_last_of_three_becomes_a_cluster_and_loses_nothing_it_has(self):
        old = self.members("old").serve()
        for number in range(20):
            old.ctl("put", f"k{number}", number)
        before = old.keys()
        # One member is stopped while the others serve: they are the cluster.
        old.kill("n1")
        survivor = old.folder / "n1"
        refused = self.look(survivor)
        self.assertEqual(refused.returncode, 1, refused.stdout)
        self.assertIn("quorum", refused.stderr)
        # With n1 the one that is left would still be a majority.
        old.kill("n2")
        self.assertIn("start it again", self.look(survivor).stderr)
        old.start("n1")
        # A member may apply entries before it has written them. This write, which changes no key, needs them on the disk of n1.
        old.ctl("lease", "grant", "600")
        wait_for("all keys at n1", lambda: old.keys(endpoints=old["n1"].endpoint) == before)
        old.kill()
        for name in ("n2", "n3"):
            shutil.rmtree(old.folder / name)
        looked = self.look(survivor)
        self.assertEqual(looked.returncode, 0, looked.stderr)
        for name in old.names:
            self.assertIn(name, looked.stdout)

        new = self.members("new", token="after")
        self.restore(survivor, new)
        new.serve()
        self.assertEqual(new.keys(), before)
        # The directory it was made of is as good as before.
        self.assertEqual(self.look(survivor).returncode, 0)


if __name__ == "__main__":
    main()
