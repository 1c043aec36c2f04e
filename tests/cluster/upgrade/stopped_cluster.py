#!/usr/bin/env python3
"""stopped_cluster.py BIN [TEST...]: three killed members of a release, whose logs go beyond their checkpoints, start with the programs in BIN.

The members have their recorded ports, so the test runs in a network of its own. tests/chaos must be on PYTHONPATH for that.
"""
import pathlib
import shutil

import archives
from backup import check_restored
from harness import TestCase, main, wait_for
from hosts import enter_private_network
from record_cluster import BACKUP, BACKUP_FLAGS, KEY, run, scheduler, stored_hashes
from state import LoginCluster, await_backup, await_equal_hashes, change, check_backup_continues, compare, put, read_history, read_state

MACHINE_VERSION = 8
MACHINE_VERSION_MIN = 7  # a newer one waits until every member has said that it knows it


class Cases:
    archive: pathlib.Path

    def setUp(self):
        super().setUp()
        self.cluster = cluster = self.own(LoginCluster(self.programs, flags=[*BACKUP_FLAGS, "--preallocate-bytes", "1MiB"]))
        self.recorded = archives.unpack(self.archive, cluster.directory)
        cluster.start_options, cluster.list_option = {"cwd": cluster.directory}, self.recorded["list_option"]
        for member, ports in zip(cluster.members, self.recorded["ports"], strict=True):
            member.client, member.peer, member.http = ports

    def start(self, *members, version=MACHINE_VERSION):
        """The machine version and the timeline come without a step by the operator."""
        cluster = self.cluster
        cluster.start(*members)

        def upgraded():
            found = {(row.get("cluster_id"), row.get("machine_version"), row.get("timeline_id")) for row in cluster.statuses()}
            return len(found) == 1 and (one := found.pop())[1] == version and one[2] and one

        cluster_id, _, self.timeline = wait_for(f"machine version {version} and a timeline", upgraded, details=cluster.statuses)
        self.assertEqual(cluster_id, self.recorded["cluster_id"])
        self.assertIn(self.recorded["timeline_id"], (0, self.timeline))
        cluster.log_in()

    def read(self, member):
        return read_state(self.cluster, member) | read_history(self.cluster, self.recorded["history"]["old_revision"], member)

    def expect(self, members, expected=None):
        for member in members:
            compare(self.read(member), expected or self.recorded["state"] | self.recorded["history"], self.cluster.names[member])

    def restore(self, source, state, *flags):
        """The restored cluster must not write to the backup of the old one."""
        restored = LoginCluster(self.programs, members=1, parent=self.cluster.directory)
        run(self.cluster, "conclave-restore", "--from", source, *flags, "--to", restored.directory, "--members", restored.member_list())
        check_restored(restored, state, f"restored from {source}", old=self.recorded)

    def test_the_logs_replay_to_the_state_hash_of_the_release(self):
        self.assertEqual(stored_hashes(self.cluster), self.recorded["hashes"])

    def test_all_start_with_their_data_and_continue_their_backup(self):
        cluster, recorded = self.cluster, self.recorded
        self.start(0, 1, 2)
        self.expect(range(3))
        self.assertIn("holder", cluster.ctl("lock", "lock2", "--show").stdout)
        if recorded["has_scheduler"]:
            self.assertIn("report", scheduler(cluster, "list"))
            self.assertRegex(scheduler(cluster, "schedule", "list"), r"leap-day.*0 0 29 2 \*")

        change(cluster, 3)
        newest = read_state(cluster)
        await_equal_hashes(cluster)
        await_backup(cluster, newest["revision"], BACKUP, "--key-file", KEY)
        check_backup_continues(cluster, recorded["first_revision"])
        cluster.kill()
        self.restore(BACKUP, recorded["earlier"], "--key-file", KEY, "--to-revision", recorded["earlier"]["revision"])
        self.restore(BACKUP, newest, "--key-file", KEY)

    def test_two_start_without_the_third_which_follows_later(self):
        self.start(0, 1, version=MACHINE_VERSION_MIN)
        self.expect(range(2))
        put(self.cluster, "without", "n3")
        written = self.read(0)
        self.start(2)
        self.cluster.move_leader(2)
        self.expect([2], written)
        await_equal_hashes(self.cluster)

    def test_a_member_that_loses_its_disk_joins_again_with_members(self):
        cluster = self.cluster
        cluster.list_option = "--members"
        self.start(0, 1, 2)
        cluster.flags += ["--join-user", "root", "--join-password-file", cluster.password_flags("root")[1]]
        lost = cluster.await_leader()
        cluster.kill(lost)
        shutil.rmtree(cluster[lost].directory)
        cluster.start(lost)
        wait_for("all members vote", lambda: cluster.roles() == dict.fromkeys(cluster.names, "voter"), details=cluster.roles)
        self.expect([lost])
        await_equal_hashes(cluster)

    def test_a_surviving_directory_restores_whole(self):
        self.restore("n2", self.recorded["state"])

    def test_the_backup_restores_whole(self):
        self.restore(BACKUP, self.recorded["state"], "--key-file", KEY)


for recording in archives.all_of("cluster"):
    name = recording.name.removesuffix(".tar.xz").title().replace("-", "_").replace(".", "_")
    globals()[name] = type(name, (Cases, TestCase), {"archive": recording})

if __name__ == "__main__":
    enter_private_network()
    main()
