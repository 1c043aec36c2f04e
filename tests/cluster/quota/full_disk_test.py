#!/usr/bin/env python3
"""full_disk_test.py BIN_DIR [TEST...]: the remedies of the alarm disk-full, with users, on file systems that another file has filled."""
import json
import os
import shutil

from harness import Cluster, TestCase, main, wait_for
from volumes import MIB, enter_mount_namespace, mount_volume, resize_volume

SEGMENT = 4 * MIB  # the ballast and the threshold of the alarm are twice as large
VALUE = "v" * MIB


class FullDisk(TestCase):
    def setUp(self):
        super().setUp()
        password = self.folder / "password"
        password.write_text("secret\n")
        self.login = ["--user", "root", "--password-file", password]
        self.cluster = cluster = Cluster(self.programs, 3, ["--preallocate-bytes", SEGMENT, "--root-password-file", password], http_host=None)
        for member in cluster.members:
            member.directory = mount_volume(self, member.name, 500) / "data"
        self.own(cluster)
        cluster.start()
        self.ctl("put", "kept", "1")

    def ctl(self, *words, **how):
        """Repeats the command, which an election may interrupt."""
        return wait_for(f"conclavectl {words}", lambda: [self.cluster.ctl(*self.login, *words, **how)], ignore=AssertionError)[0]

    def statuses(self):
        return json.loads(self.ctl("-w", "json", "status").stdout)

    def await_full(self, count):
        wait_for(f"{count} disks are full", lambda: sum("disk-full" in status["alarms"] for status in self.statuses()) == count,
                 details=self.statuses)

    def fill(self, member):
        with (member.directory.parent / "other").open("w") as other:
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(member.directory).free)

    def test_members_start_without_a_free_byte_and_a_compaction_ends_the_alarm(self):
        for number in range(40):
            self.ctl("put", f"large/{number}", input=VALUE)
        # A start on a low disk cuts the log, which would otherwise end the alarm without any remedy.
        for member in self.cluster.members:
            member.stop()
            resize_volume(member.directory.parent, 300)
        self.cluster.start()
        wait_for("the logs are cut", lambda: all(len(list(member.directory.glob("log/*"))) <= 3 for member in self.cluster.members))
        self.cluster.kill()
        for member in self.cluster.members:
            self.fill(member)
        self.cluster.start()
        self.await_full(3)
        self.assertEqual(self.ctl("get", "kept").stdout, "kept\n1\n")
        wait_for("the refusal names the disk", lambda: "no space" in self.cluster.ctl(*self.login, "put", "more", "1", code=1).stderr)
        deleted = json.loads(self.ctl("-w", "json", "del", "--prefix", "large/").stdout)
        self.ctl("compact", deleted["header"]["revision"])
        wait_for("the space is free", lambda: all(shutil.disk_usage(member.directory).free > 30 * MIB for member in self.cluster.members))
        self.await_full(0)
        for member in self.cluster.members:
            resize_volume(member.directory.parent, 1000)
        self.ctl("put", "more", "1")
        self.assertTrue(all(member.check_runs() for member in self.cluster.members))


if __name__ == "__main__":
    enter_mount_namespace()
    main()
