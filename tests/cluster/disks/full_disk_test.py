#!/usr/bin/env python3
"""full_disk_test.py BIN_DIR [TEST...]: the remedies of the alarm disk-full, with users, on file systems that another file has filled."""
import json
import os
import shutil
import subprocess

from harness import TIMEOUT, Cluster, TestCase, encode, http_get, main, retry, wait_for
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
        return self.cluster.ctl(*self.login, *words, **how)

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
            resize_volume(member.directory.parent, shutil.disk_usage(member.directory).used // MIB + 16)
        self.cluster.start()
        wait_for("the logs are cut", lambda: all(len(list(member.directory.glob("log/*"))) <= 3 for member in self.cluster.members))
        self.cluster.kill()
        for member in self.cluster.members:
            self.fill(member)
        self.cluster.start()
        self.await_full(3)
        wait_for("only /health fails", lambda: [http_get(self.cluster[0].probe_url() + path)[0] for path in ("/health", "/readyz")] == [503, 200])
        self.assertEqual(self.ctl("get", "kept").stdout, "kept\n1\n")
        wait_for("the refusal names the disk", lambda: "no space" in self.cluster.ctl(*self.login, "put", "more", "1", code=1).stderr)
        deleted = json.loads(self.ctl("-w", "json", "del", "--prefix", "large/").stdout)
        self.ctl("compact", deleted["header"]["revision"])
        wait_for("the space is free", lambda: all(shutil.disk_usage(member.directory).free > 30 * MIB for member in self.cluster.members))
        self.await_full(0)
        for member in self.cluster.members:
            resize_volume(member.directory.parent, 1000)
        retry("a put", lambda: self.ctl("put", "more", "1"), "no space")  # until the members have measured their volumes
        self.assertTrue(all(member.check_runs() for member in self.cluster.members))

    def test_a_read_names_the_disks_when_the_reserves_are_gone(self):
        self.cluster.kill()
        for member in self.cluster.members:
            (member.directory / "BALLAST").unlink(missing_ok=True)
            for spare in member.directory.glob("log/spare*"):
                spare.unlink()
            resize_volume(member.directory.parent, shutil.disk_usage(member.directory).used // MIB + 3)
        self.cluster.launch()

        def error():
            ran = self.cluster.ctl(*self.login, "--timeout", "5s", "get", "kept", code=None)
            if ran.returncode == 0:  # a follower took the leader's first entry before it had looked at its disk
                self.cluster.kill()
                self.cluster.launch()
            return ran.stderr

        wait_for("the error names the disk", lambda: "its disk is full" in error(), details=error)
        for member in self.cluster.members:
            resize_volume(member.directory.parent, 1000)
        self.assertEqual(self.ctl("get", "kept").stdout, "kept\n1\n")


class SuddenlyFullDisk(TestCase):
    """The keys that wait for the next checkpoint need more space than the reserve has."""

    def setUp(self):
        super().setUp()
        self.cluster = cluster = Cluster(self.programs, 1, ["--preallocate-bytes", SEGMENT])
        self.member = member = cluster[0]
        member.directory = mount_volume(self, member.name, 1000) / "data"
        self.own(cluster)
        cluster.start()
        cluster.await_ready()
        cluster.ctl("put", "kept", "1")
        self.keys = 0
        # A periodic checkpoint may come between the load and the full disk.
        wait_for("a checkpoint is postponed", self.load_and_fill, details=member.output)

    def load_and_fill(self):
        member, value = self.member, encode("v" * 900)
        resize_volume(member.directory.parent, 1000)
        retry("a put", lambda: self.cluster.ctl("put", "kept", "1"), "no space")
        for _ in range(160):
            puts = [{"request_put": {"key": encode(f"o/{self.keys + number}"), "value": value}} for number in range(128)]
            self.cluster.call(0, "/v3/kv/txn", {"success": puts}, TIMEOUT)
            self.keys += len(puts)
        wait_for("the disk is full", lambda: not resize_volume(member.directory.parent, shutil.disk_usage(member.directory).used // MIB + 7),
                 ignore=subprocess.CalledProcessError)
        before = member.metrics()["conclave_checkpoints_total"]
        wait_for("a checkpoint is tried", lambda: member.metrics()["conclave_checkpoints_total"] > before, details=member.output)
        return "no disk space for a checkpoint" in member.output()

    def count(self):
        return int(self.cluster.ctl("get", "--prefix", "o/", "--count-only").stdout)

    def unused_bytes(self):
        """The member takes its ballast back out of the freed space."""
        return (self.member.directory / "BALLAST").stat().st_size + shutil.disk_usage(self.member.directory).free

    def check_remedy(self):
        self.assertEqual(self.count(), self.keys)
        self.cluster.ctl("compact", self.cluster.json("del", "--prefix", "o/")["header"]["revision"])
        wait_for("the space is free", lambda: self.unused_bytes() > 20 * MIB, details=self.member.output, ignore=FileNotFoundError)
        self.assertTrue(self.member.check_runs())
        self.cluster.kill()
        self.cluster.start()
        self.assertEqual((self.count(), self.cluster.ctl("get", "kept").stdout), (0, "kept\n1\n"))

    def test_the_member_goes_on_and_a_compaction_frees_the_space(self):
        self.check_remedy()

    def test_a_stop_without_a_checkpoint_loses_nothing(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.start()
        self.check_remedy()


if __name__ == "__main__":
    enter_mount_namespace()
    main()
