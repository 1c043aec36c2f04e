#!/usr/bin/env python3
"""who_serves_test.py BIN_DIR [TEST...]: the table "Who serves" of docs/concepts/timelines.md, on real members."""
import shutil
import subprocess

from harness import TIMEOUT, MemberGroup, TestCase, main, wait_for
from harness.cluster import Member
from start_modes_test import EtcdMember

CLOSED = "keeps its data but does not serve it"


class Site(TestCase):
    kind = Member

    def setUp(self):
        super().setUp()
        self.group = self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"]))
        self.members = self.n1, self.n2, self.n3 = [self.kind(self.group, name) for name in ("n1", "n2", "n3")]
        self.backup = self.folder / "backup"

    def put(self, value, member):
        member.await_caught_up()
        return int(self.group.json("put", "k", value, endpoints=member.endpoint)["header"]["revision"])

    def doctor(self):
        return self.group.json("doctor", "--accept", "no-backup", code=None)

    def await_healthy(self, value):
        wait_for("the doctor is content", lambda: self.doctor()["healthy"], ignore=ValueError, details=self.doctor)
        for member in self.group.running():
            self.assertEqual(self.group.ctl("get", "k", "--print-value-only", endpoints=member.endpoint).stdout.strip(), value)

    def await_waiting(self, reason, *members):
        for member in members:
            wait_for(f"{member.name} says why it waits", lambda: reason in member.get("/readyz")[1], ignore=OSError)
            self.assertEqual(member.get("/readyz")[0], 503)

    def wipe(self, member):
        self.group.kill(member)
        shutil.rmtree(member.directory)


class Listed(Site):
    def start(self, members, *flags):
        for member in members:
            member.flags = ["--members", self.group.member_list(members), *flags]
        self.group.start(*members)

    def save_snapshot(self):
        self.group.ctl("snapshot", "save", self.folder / "snapshot")
        return self.folder / "snapshot"

    def test_old_machines_wait_after_a_restore_and_the_doctor_keeps_it(self):
        self.start(self.members)
        self.put("saved", self.n2)
        snapshot = self.save_snapshot()
        for member in self.n2, self.n3:
            self.put("later", member)
        self.group.kill()
        self.wipe(self.n1)
        self.start([self.n1, self.group.add("n4"), self.group.add("n5")], "--restore-from", snapshot)
        self.put("new", self.n1)
        self.group.launch(self.n2, self.n3)
        self.await_waiting(CLOSED, self.n2, self.n3)
        self.assertNotIn("conclaved ready", self.n2.output() + self.n3.output())
        advice = self.doctor()
        self.assertIn(" of n2 ", advice["loses"])
        self.assertIn(" of n1 ", advice["choices"][0]["loses"])
        self.assertIn("n2 has set its data aside", self.group.recover())
        self.await_healthy("new")

    def test_one_member_that_was_restored_by_mistake_stops_and_the_operator_chooses(self):
        self.start(self.members)
        snapshot = self.save_snapshot()
        self.group.hand_over("n2")
        self.wipe(self.n1)
        self.group.ctl("put", "k", "real")
        self.n1.flags = ["--members", self.group.member_list([self.n1])]
        subprocess.run([self.group.program("conclave-restore"), "--from", snapshot, "--data-dir", self.n1.directory, "--name", "n1", *self.n1.flags],
                       check=True, capture_output=True, timeout=TIMEOUT)
        self.n1.launch()
        self.await_waiting(CLOSED, self.n1)
        self.group.kill(self.n2, self.n3)
        self.group.start(self.n2, self.n3)
        advice = self.doctor()
        self.assertEqual((advice["next"], len(advice["choices"])), (None, 2))
        self.assertIn("choose which one", self.group.ctl("recover", "--yes", code=1).stderr)
        self.group.recover("--keep", "n2")
        self.n1.await_caught_up()
        self.assertEqual(self.group.ctl("get", "k", "--print-value-only", endpoints=self.n1.endpoint).stdout.strip(), "real")

    def test_members_whose_disks_were_rolled_back_wait_for_a_recovery(self):
        self.start(self.members, "--backup-to", self.backup)
        self.put("early", self.n1)
        self.await_healthy("early")
        self.group.kill()
        for member in self.members:
            shutil.copytree(member.directory, f"{member.directory}.image")
        self.group.start()
        last = self.put("late", self.n1)
        self.await_healthy("late")
        self.group.kill()
        for member in self.members:
            self.wipe(member)
            shutil.move(f"{member.directory}.image", member.directory)
        self.group.launch()
        self.await_waiting("`conclavectl recover`", *self.members)
        self.assertIn("as after a rollback", self.group.recover())
        self.await_healthy("late")
        self.assertGreater(self.put("next", self.n2), last)

    def test_a_rolled_back_quorum_elects_the_running_follower_that_has_the_writes(self):
        self.start(self.members)
        self.group.kill(self.n3)
        self.n3.flags += ["--election-timeout", "8s"]  # or it may win the election by being first
        self.group.start(self.n3)
        self.put("early", self.n1)
        self.await_healthy("early")
        self.group.kill(self.n1, self.n2)
        for member in self.n1, self.n2:
            shutil.copytree(member.directory, f"{member.directory}.image")
        self.group.start(self.n1, self.n2)
        self.await_healthy("early")
        self.group.hand_over("n1")
        self.put("late", self.n1)
        self.await_healthy("late")
        self.group.kill(self.n1, self.n2)
        for member in self.n1, self.n2:
            self.wipe(member)
            shutil.move(f"{member.directory}.image", member.directory)
        self.group.start(self.n1, self.n2)
        self.await_healthy("late")
        self.assertFalse((self.n3.directory / "set-aside").exists())

    def test_the_writes_that_a_rolled_back_quorum_has_lost_can_be_copied_from_the_member_that_had_them(self):
        self.start(self.members)
        self.put("early", self.n1)
        self.await_healthy("early")
        self.group.kill(self.n1, self.n2)
        for member in self.n1, self.n2:
            shutil.copytree(member.directory, f"{member.directory}.image")
        self.group.start(self.n1, self.n2)
        self.put("late", self.n1)
        self.await_healthy("late")
        self.group.kill()
        for member in self.n1, self.n2:
            self.wipe(member)
            shutil.move(f"{member.directory}.image", member.directory)
        self.group.start(self.n1, self.n2)
        self.n1.await_caught_up()
        subprocess.run([self.group.program("conclave-restore"), "--from", self.n3.directory, "--prefix", "k", "--apply", "--endpoints", self.n1.endpoint],
                       timeout=TIMEOUT, check=True)
        self.assertEqual(self.group.ctl("get", "k", "--print-value-only", endpoints=self.n1.endpoint).stdout.strip(), "late")


class KubeadmMember(EtcdMember):
    """Its list has the members that were there when it was added."""

    def command(self):
        members = list(self.group.nodes.values())
        present = members[:members.index(self) + 1]
        command = super().command()
        command[command.index("--initial-cluster") + 1] = self.group.member_list(present).replace("=", "=http://")
        return [*command, "--initial-cluster-state", "existing" if present[1:] else "new"]


class Grown(Site):
    kind = KubeadmMember

    def grow(self):
        self.n1.start()
        for count, member in enumerate(self.members[1:], 2):
            self.group.ctl("member", "add", self.group.member_list([member]), endpoints=self.n1.endpoint)
            member.start()
            wait_for("it votes", lambda: list(self.group.roles(endpoints=self.n1.endpoint).values()) == ["voter"] * count)
        self.put("real", self.n1)
        self.await_healthy("real")

    def test_an_emptied_founder_stops_when_its_peers_return(self):
        self.grow()
        self.group.kill()
        self.wipe(self.n1)
        self.n1.start()
        self.put("accident", self.n1)
        self.group.start(self.n2, self.n3)
        self.await_waiting(CLOSED, self.n1)
        self.assertIn("Done: ", self.group.recover())
        self.await_healthy("real")

    def test_an_emptied_founder_of_an_imported_cluster_hears_its_peers_and_rejoins(self):
        for member in self.members:  # an import has this token, and kubeadm's flags name none
            member.flags = ["--initial-cluster-token", "conclave"]
        self.grow()
        self.wipe(self.n1)
        self.n1.flags = []
        self.n1.start()
        self.assertEqual(self.group.ctl("get", "k", "--print-value-only", endpoints=self.n1.endpoint).stdout.strip(), "real")
        self.await_healthy("real")

    def test_an_emptied_founder_founds_nothing_over_its_backup(self):
        self.group.flags += ["--backup-to", self.backup]
        self.grow()
        self.group.kill()
        self.wipe(self.n1)
        self.n1.launch()
        self.await_waiting("holds the backup of a cluster", self.n1)
        self.group.start(self.n2, self.n3)
        self.await_healthy("real")

    def test_a_sole_member_recovers_although_its_list_names_a_removed_one(self):
        self.group.flags += ["--backup-to", self.backup]
        self.grow()
        self.group.hand_over("n3")
        for member in self.n1, self.n2:
            self.group.ctl("member", "remove", member.name, endpoints=self.n3.endpoint)
            self.group.kill(member)
        self.put("early", self.n3)
        self.await_healthy("early")
        self.group.kill()
        shutil.copytree(self.n3.directory, self.folder / "image")
        self.n3.start()
        self.put("late", self.n3)
        self.await_healthy("late")
        self.wipe(self.n3)
        shutil.move(self.folder / "image", self.n3.directory)
        self.n3.launch()
        self.await_waiting("`conclavectl recover`", self.n3)
        self.group.recover(endpoints=self.n3.endpoint)
        self.await_healthy("late")

    def test_a_copy_with_force_new_cluster_does_not_speak_for_its_original(self):
        self.grow()
        self.group.kill(self.n3)
        self.n3.move()
        self.n3.flags = ["--force-new-cluster"]
        for _ in range(2):
            self.n3.launch()
            self.assertEqual(self.n3.process.wait(TIMEOUT), 1)
            self.assertIn("this data belongs to n3 at", self.n3.output())
        self.assertNotIn(self.n3.endpoint, self.group.ctl("member", "list").stdout)


if __name__ == "__main__":
    main()
