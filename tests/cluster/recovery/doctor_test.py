#!/usr/bin/env python3
"""doctor_test.py BIN_DIR [TEST...]: disasters of a cluster with TLS, users and an encrypted backup. After each, a script runs only
what `conclavectl doctor` says."""
import json
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import TIMEOUT, Certificates, MemberGroup, TestCase, main, retry, wait_for

COMMANDS_MAX = 2


class Disasters(TestCase):
    def setUp(self):
        super().setUp()
        self.group = group = self.own(MemberGroup(self.programs, http_host=None))
        self.certificates = Certificates(self.folder, "member")
        self.password, self.key, self.backup = self.folder / "password", self.folder / "key", self.folder / "share/backup"
        self.password.write_text("secret\n")
        self.key.write_text("ab" * 32 + "\n")
        self.backup.parent.mkdir()
        self.members = self.n1, self.n2, self.n3 = [group.add(name) for name in ("n1", "n2", "n3")]
        self.trust = ["--cacert", self.certificates.ca]
        self.login = [*self.trust, "--user", "root", "--password-file", self.password]
        self.joining = ["--join-user", "root", "--join-password-file", self.password]
        self.common = ["--preallocate-bytes", "1MiB", *self.certificates.member_flags("member"), "--backup-key-file", self.key]
        group.flags = ["--members", group.member_list(), "--backup-to", self.backup, *self.common, *self.joining]
        self.keys = set()

    def found(self, *flags):
        """The users are not in the members' options, so that only the state knows them."""
        self.group.flags += flags
        self.group.start(*self.members)
        for words in (["user", "add", "root", "--password-file", self.password], ["user", "grant", "root", "root"], ["auth", "enable"]):
            self.group.ctl(*self.certificates.client_flags("member"), *words)
        self.write("early")
        self.await_healthy()

    def ctl(self, *words, **how):
        return self.group.ctl(*self.login, *words, **how).stdout

    def recover(self):
        return self.group.recover(*self.login)

    def write(self, key, **how):
        self.revision = int(json.loads(self.ctl("-w", "json", "put", f"k/{key}", "x", **how))["header"]["revision"])
        self.keys.add(f"k/{key}")

    def await_backup(self):
        command = [self.programs / "conclave-restore", "--from", self.backup, "--key-file", self.key]
        wait_for("the backup has the last write", lambda: f"of revision {self.revision}." in subprocess.run(
            command, capture_output=True, text=True, timeout=TIMEOUT).stdout)

    def doctor(self, *words):
        ran = self.group.ctl(*self.login, "--timeout", "10s", "-w", "json", "doctor", *words, code=None)
        report = json.loads(ran.stdout) if ran.stdout else {"healthy": False, "next": None, "problems": [ran.stderr], "members": []}
        self.assertEqual(ran.returncode == 0, report["healthy"])
        return report

    def await_healthy(self):
        wait_for("the doctor is content", lambda: self.doctor()["healthy"], details=self.doctor)

    def await_problem(self, text):
        return wait_for(f"the doctor says '{text}'", lambda: text in str((report := self.doctor())["problems"]) and report, details=self.doctor)

    def wipe(self, *members):
        self.group.kill(*members)
        for member in members:
            shutil.rmtree(member.directory)

    def run_advice(self, command):
        environment = {**os.environ, "PATH": f"{self.programs}:{os.environ['PATH']}"}
        ran = subprocess.run(command, shell=True, env=environment, capture_output=True, text=True, timeout=2 * TIMEOUT)
        self.assertEqual(ran.returncode, 0, ran)

    def follow_the_doctor(self):
        """Returns the reports whose commands it has run."""
        def decided():
            report = self.doctor()
            return (report["healthy"] or report["next"]) and report

        obeyed = []
        while not (report := wait_for("the doctor's advice", decided, details=self.doctor))["healthy"]:
            obeyed.append(report)
            self.assertLessEqual(len(obeyed), COMMANDS_MAX, obeyed)
            if report["next_on"]:
                self.assertEqual(report["next"], "systemctl start conclaved")
                self.group.launch(*(self.group[name] for name in report["next_on"]))
            else:
                self.run_advice(report["next"])
        for member in self.members:
            self.assertEqual(set(self.ctl("get", "k/", "--prefix", "--keys-only", endpoints=member.endpoint).split()), self.keys)
        self.assertNotEqual(self.group.ctl(*self.trust, "get", "k/early", code=None).returncode, 0)
        return obeyed

    def assert_newest(self, report, kind, member=None):
        newest, = [copy for copy in report["copies"] if copy["newest"]]
        self.assertEqual((newest["kind"], newest["member"]), (kind, member or newest["member"]), report)

    def leave_behind(self, member):
        """Writes a key that only the others and the backup get."""
        self.group.kill(member)
        self.write("late")
        self.await_backup()


class LostQuorum(Disasters):
    def test_a_majority_of_disks_twice_and_then_all(self):
        self.found()
        for lost in ((self.n1, self.n2), (self.n1, self.n3), self.members):
            self.write(f"before {len(self.keys)}".replace(" ", "-"))
            self.await_healthy()
            self.wipe(*lost)
            self.group.launch(*lost)
            report, = self.follow_the_doctor()
        self.assert_newest(report, "backup")

    def test_the_backup_is_newer_than_the_survivor(self):
        self.found()
        self.leave_behind(self.n1)
        self.wipe(self.n2, self.n3)
        self.group.launch(*self.members)
        report, = self.follow_the_doctor()
        self.assert_newest(report, "backup")
        self.assertRegex(next(copy["lacks"] for copy in report["copies"] if copy["kind"] == "member"), f"revisions .* to {self.revision}")

    def test_recover_from_uses_a_newer_backup(self):
        self.found()
        self.leave_behind(self.n1)
        self.wipe(self.n2, self.n3)
        self.n1.flags += ["--recover-from", "n1", "--recovery-id", "1"]
        self.group.launch(*self.members)
        self.n1.await_output("recovered the cluster from this member")
        self.assertEqual(self.follow_the_doctor(), [])

    def recover_alone_and_stop(self):
        self.found()
        self.group.kill(self.n2, self.n3)
        with self.n1.short_elections():
            self.assertIn("Next, on n2, n3: systemctl start conclaved", self.recover())
            self.write("after")
            self.await_backup()

    def test_the_backup_keeps_a_replaced_quorum_from_serving(self):
        self.recover_alone_and_stop()
        self.group.launch(self.n2, self.n3)
        for member in (self.n2, self.n3):
            member.await_output("another history has replaced the timeline")
        self.await_problem("if you can start n1 with the old data, do that first")
        self.n1.launch()
        self.follow_the_doctor()

    def test_a_replaced_quorum_starts_without_the_backup_and_later_writes_to_it(self):
        self.recover_alone_and_stop()
        self.backup.parent.rename(self.folder / "away")
        self.backup.parent.touch()
        self.group.start(self.n2, self.n3)
        self.ctl("put", "k/given-up", "x")
        self.backup.parent.unlink()
        (self.folder / "away").rename(self.backup.parent)
        self.await_problem("as its successor")
        self.n1.launch()
        for member in (self.n2, self.n3):
            member.await_output("another history has replaced the timeline")
        self.assertRegex(self.follow_the_doctor()[0]["loses"], "the writes after revision .* of n2")

    def test_all_disks_and_a_file_of_the_backup(self):
        self.found()
        self.await_backup()
        intact, keys = set(self.backup.glob("log-*")), set(self.keys)
        for key in ("lost", "beyond"):
            self.write(key)
            self.await_backup()
        self.wipe(*self.members)
        min(set(self.backup.glob("log-*")) - intact).unlink()
        self.keys = keys
        self.group.launch(*self.members)
        report, = self.follow_the_doctor()
        self.assertRegex(report["loses"], r"the last \d+ log entries of .* are missing before this file")

    def test_all_disks_and_the_end_of_the_backup(self):
        self.found()
        self.await_backup()
        intact, keys = set(self.backup.glob("log-*")), set(self.keys)
        self.write("lost")
        self.await_backup()
        self.wipe(*self.members)
        for file in set(self.backup.glob("log-*")) - intact:
            file.write_bytes(file.read_bytes()[:-20])
        self.keys = keys
        self.group.launch(*self.members)
        report, = self.follow_the_doctor()
        self.assertIn("any later write in the backup", report["loses"])

    def test_a_spare_has_the_newest_copy(self):
        self.found()
        spare = self.group.add("s1", "--standby")
        spare.start()
        self.members = [*self.members, spare]
        wait_for("the spare has joined", lambda: len(self.doctor()["members"]) == 4 and self.doctor()["healthy"])
        self.wipe(self.n1, self.n2, self.n3)
        self.group.launch(self.n1, self.n2, self.n3)
        self.assert_newest(self.follow_the_doctor()[0], "member", "s1")

    def drill_with_copied_options(self):
        self.found()
        drill = self.own(MemberGroup(self.programs, http_host=None))
        member = drill.add("d1")
        drill.flags = ["--members", drill.member_list(), "--backup-to", self.backup, "--restore-from", self.backup, *self.common]
        member.start()
        self.ctl("del", "k/early", endpoints=member.endpoint)
        retry("backup status", lambda: self.ctl("backup", "status", endpoints=member.endpoint), "still writing a snapshot or checking the backup")
        return member

    def test_the_backup_is_taken_back_from_a_drill_that_still_runs(self):
        self.drill_with_copied_options()
        self.await_problem("as this one's successor")
        report, = self.follow_the_doctor()
        self.assertIn("/timeline-", report["loses"])
        self.wipe(*self.members)
        self.group.flags += ["--restore-from", self.backup]
        self.group.start(*self.members)
        self.n1.await_output("founding the cluster from a backup")
        self.await_healthy()
        self.assertEqual(self.follow_the_doctor(), [])

    def test_an_idle_cluster_is_lost_after_a_drill_with_copied_options(self):
        self.assertEqual(self.drill_with_copied_options().stop(), 0)
        last = max(self.backup.glob("log-*"))
        self.await_problem("as this one's successor")
        wait_for("the backup shows that the cluster lives on", lambda: max(self.backup.glob("log-*")) > last)
        self.wipe(*self.members)
        self.group.flags += ["--restore-from", self.backup]
        self.group.launch(*self.members)
        self.n1.await_output("side by side")
        report, = self.follow_the_doctor()
        self.assertIn("/timeline-", report["loses"])

    def test_the_backup_is_not_mounted(self):
        self.found()
        self.wipe(self.n1, self.n2)
        self.backup.rename(self.folder / "away")
        self.group.launch(self.n1, self.n2)
        self.assertIn("holds no backup", self.follow_the_doctor()[0]["loses"])

    def test_a_recovery_writes_no_backup_beneath_the_mount_point(self):
        self.found()
        self.wipe(self.n1, self.n2)
        self.assertEqual(self.n3.stop(), 0)
        self.backup.parent.rename(self.folder / "away")
        self.group.launch(*self.members)
        self.assertIn("look at it first", self.recover())
        self.await_problem(f"backup-behind: {self.backup}: its parent directory is missing")
        (self.folder / "away").rename(self.backup.parent)
        self.assertEqual(self.follow_the_doctor(), [])

    def test_only_root_recovers_and_an_interrupted_recovery_is_repeated(self):
        self.found()
        self.wipe(*self.members)
        self.group.launch(*self.members)
        wrong = self.folder / "wrong"
        wrong.write_text("guess\n")
        for login in (self.trust, [*self.trust, "--user", "root", "--password-file", wrong]):
            self.assertIn("only from a user with the role root", self.group.ctl(*login, "recover", "--yes", code=1).stderr)
        self.assertIn("pass --yes", self.group.ctl(*self.login, "recover", code=3, stdin=subprocess.DEVNULL).stderr)
        others = self.own(MemberGroup(self.programs))
        others.spawn("recover", [self.programs / "conclavectl", "--endpoints", self.group.endpoints(), *self.login, "recover", "--yes"])
        self.n1.await_output("unless one forms within")
        others.kill("recover")
        self.group.kill(self.n1)
        self.n1.launch()
        self.follow_the_doctor()
        self.assertIn("Nothing was changed", self.recover())

    def test_recover_after_waits_for_silent_members_and_leaves_an_alarm(self):
        self.found("--recover-after", "1s")
        self.wipe(self.n1, self.n2)
        self.n1.launch()
        self.assertIn("n2", self.await_problem("if you can start n2")["loses"])
        self.assertNotIn("no quorum can return", self.n3.log_file.read_text())
        self.n2.launch()
        self.await_problem("alarm data-lost: the recovery at")
        wait_for("status shows the alarm", lambda: "data-lost" in self.group.ctl(*self.login, "status", code=None).stdout)
        report, = self.follow_the_doctor()
        self.assertTrue(report["next"].endswith("recover --clear-alarm"))

    def test_the_doctor_reads_a_stopped_member(self):
        self.found()
        config = self.folder / "n1.toml"
        words = [part for word in map(str, self.n1.command()[1:]) for part in (word.split("=", 1) if word.startswith("--") else [word])]
        config.write_text("".join(f"{flag[2:]} = {json.dumps(value)}\n" for flag, value in zip(words[::2], words[1::2])))
        self.assertTrue(self.doctor("--config", config)["healthy"])
        self.group.kill(self.n1)
        self.wipe(self.n2, self.n3)
        report = self.doctor("--config", config)
        self.assert_newest(report, "member", "n1")
        self.assertEqual(report["next_on"], ["n1"])
        self.group.launch(*self.members)
        self.follow_the_doctor()


class QuorumServes(Disasters):
    def test_the_doctor_waits_for_a_cluster_that_is_forming(self):
        self.group.flags[-len(self.joining):] = ["--root-password-file", self.password]
        with ThreadPoolExecutor() as pool:
            doctor = pool.submit(self.group.ctl, *self.login, "--timeout", f"{TIMEOUT}s", "-w", "json", "doctor", code=None)
            self.n1.launch()
            self.await_problem("no response from n2, n3")
            self.group.launch(self.n2, self.n3)
            report = json.loads(doctor.result().stdout)
        self.assertEqual([member["state"] for member in report["members"]], ["running"] * 3, report)

    def test_one_member_is_restored_from_an_old_snapshot(self):
        self.found()
        self.ctl("snapshot", "save", self.folder / "night", "--key-file", self.key)
        self.write("day")
        self.wipe(self.n3)
        usual = self.group.flags
        self.group.flags = [*self.common, "--members", self.group.member_list([self.n3]), "--restore-from", self.folder / "night"]
        self.n3.launch()
        self.n3.await_output("to replace the lost data directory of n3")
        # Now it cannot see the others.
        self.group.kill(*self.members)
        self.n3.start()
        self.n3.await_output("founding the cluster from a backup")
        self.write("mistake", endpoints=self.n3.endpoint)
        self.keys.remove("k/mistake")
        self.group.flags = usual
        for member in self.n1, self.n2:
            member.launch()
            member.await_output("keeps its data but does not serve it")
        # Nothing shows that the restore was a mistake, so only the operator may undo it.
        report = self.await_problem("n3 leads the cluster, but another history is on")
        self.assertIn("the writes after revision 2 of n1", report["loses"])
        self.assertIn("the writes of n3", report["choices"][0]["loses"])
        self.assertIn("Done:", self.ctl("recover", "--keep", "n1", "--yes"))
        self.assertIn("k/day", self.ctl("get", "k/day", endpoints=self.n1.endpoint))
        self.assertEqual(self.n3.stop(), 0)
        self.n3.start()
        self.assertEqual(self.follow_the_doctor(), [])

    def test_a_member_cannot_log_in_to_rejoin(self):
        self.found()
        self.group.kill(self.n3)
        self.group.flags = self.group.flags[:-len(self.joining)]
        self.n3.start()
        self.await_problem("n3 could not rejoin by itself")
        self.wipe(self.n3)
        self.n3.launch()
        report = wait_for("the advice", lambda: "member replace n3" in str((seen := self.doctor())["next"]) and seen, details=self.doctor)
        subprocess.run(f"{self.programs}/{report['next']}", shell=True, check=True, capture_output=True, timeout=TIMEOUT)
        self.assertNotIn("member replace", str(self.doctor()["next"]))
        self.assertIn("k/early", self.ctl("get", "k/early", endpoints=self.n3.endpoint))

    def test_a_member_is_stopped_or_loses_its_disk(self):
        self.found()
        self.group.kill(self.n2)
        self.assertEqual([report["next_on"] for report in self.follow_the_doctor()], [["n2"]])
        self.wipe(self.n2)
        self.assertEqual([report["next_on"] for report in self.follow_the_doctor()], [["n2"]])

    def test_a_disk_is_rolled_back(self):
        self.found()
        follower = next(member for member in self.members if member.name != self.doctor()["leader"])
        self.assertEqual(follower.stop(), 0)
        shutil.copytree(follower.directory, self.folder / "image")
        follower.start()
        self.write("later")
        self.await_healthy()
        self.wipe(follower)
        shutil.copytree(self.folder / "image", follower.directory)
        follower.launch()
        self.assertEqual(self.follow_the_doctor(), [])

    def test_the_rehearsal_finds_a_wrong_key_after_the_leader_has_mended_a_file(self):
        self.found()
        self.assertIn("only from a user with the role root", self.group.ctl(*self.trust, "doctor", code=1).stderr)
        snapshot = max(self.backup.glob("copy-*"))
        intact = snapshot.read_bytes()
        snapshot.write_bytes(intact[:-20] + bytes(20))
        wait_for("the leader replaces the snapshot", lambda: any("so a new snapshot is uploaded" in member.output() for member in self.members))
        self.await_healthy()
        self.await_backup()
        self.key.write_text("cd" * 32 + "\n")
        self.await_problem("n2 could not restore the current revision")


if __name__ == "__main__":
    main()
