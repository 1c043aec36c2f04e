#!/usr/bin/env python3
"""access_test.py BIN_DIR [NAMES OF TESTS]: members that differ in their backup key, or in their access to the backup."""
import json
import shutil
import subprocess

from harness import TIMEOUT, Cluster, main, wait_for
from real import BackupTest


class AccessTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.place, self.key, self.new_key = self.folder / "1", self.folder / "backup.key", self.folder / "backup-2.key"
        self.key.write_text("1" * 64)
        self.new_key.write_text("2" * 64)
        self.cluster = self.own(Cluster(self.programs, 3, ["--preallocate-bytes", "1MiB"]))
        for member in self.cluster:
            member.flags = ["--backup-to", self.place, "--backup-key-file", self.key]
        self.cluster.start()
        self.cluster.await_ready()

    def ctl(self, *words):
        return self.cluster.json(*words)

    def put(self, value):
        return int(self.ctl("put", "k", value)["header"]["revision"])

    def await_problem(self, text, **how):
        def problems():
            return json.loads(self.cluster.ctl("--timeout", "10s", "-w", "json", "doctor", code=None, **how).stdout or "{}").get("problems", [])

        return wait_for(f"the doctor says '{text}'", lambda: [problem for problem in problems() if text in problem], details=problems)[0]

    def test_a_read_only_share_a_new_key_and_a_wrong_key(self):
        """One cluster serves all three, because starting members takes most of the time."""
        self.check_the_doctor_finds_a_follower_that_cannot_write()
        self.check_a_new_key_keeps_the_old_restore_points()
        self.check_the_member_with_the_wrong_key_is_named_after_a_total_loss()

    def check_the_doctor_finds_a_follower_that_cannot_write(self):
        self.ctl("doctor")
        follower = self.cluster[(self.cluster.await_leader() + 1) % 3]
        self.assertEqual(follower.stop(), 0)
        command = follower.command()
        follower.command = lambda: ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c",
                                    'mount --bind -o ro "$0" "$0" && exec "$@"', self.place, *command, "--never-lead"]
        follower.start()
        del follower.command
        self.assertIn("Read-only file system", self.await_problem(f"{follower.name} could not write the backup"))
        wait_for("the checks leave no file", lambda: not list(self.place.glob("write-check-*")))

    def check_a_new_key_keeps_the_old_restore_points(self):
        """The steps of docs/operate/backup.md, "A new backup key"."""
        new_place = self.folder / "2"
        before = self.put("before")
        self.await_shipped(self.place, before, "--key-file", self.key)
        for member in self.cluster:
            self.assertEqual(member.stop(), 0)
            member.flags = ["--backup-to", new_place, "--backup-key-file", self.new_key]
            member.start()
            self.cluster.await_ready()
            self.put(member.name)
        self.ctl("doctor")
        after = self.put("after")
        self.await_shipped(new_place, after, "--key-file", self.new_key)
        subprocess.run([self.programs / "conclave-restore", "--from", self.place, "--key-file", self.key, "--to-revision", str(before),
                        "--prefix", "k", "--apply", "--endpoints", self.cluster.endpoints()], stdout=subprocess.DEVNULL, timeout=TIMEOUT, check=True)
        self.assertEqual(self.cluster.ctl("get", "k", "--print-value-only").stdout, "before\n")

    def check_the_member_with_the_wrong_key_is_named_after_a_total_loss(self):
        self.cluster.kill()
        for member in self.cluster:
            shutil.rmtree(member.directory)
            member.flags[-1] = self.new_key if member.name == "n3" else self.key
        self.cluster.launch()
        self.await_problem(f"n1 cannot read the backup with its key file {self.key}", endpoints=self.cluster["n1"].endpoint)


if __name__ == "__main__":
    main()
