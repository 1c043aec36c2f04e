#!/usr/bin/env python3
"""succession_test.py BIN_DIR [TEST...]: what becomes of a timeline that a recovery has replaced."""
import json
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import TIMEOUT, MemberGroup, TestCase, main, wait_for


class Timelines(TestCase):
    def setUp(self):
        super().setUp()
        self.group = self.own(MemberGroup(self.programs, http_host=None))
        self.members = self.n1, self.n2, self.n3 = [self.group.add(name) for name in ("n1", "n2", "n3")]
        self.group.flags = ["--members", self.group.member_list(), "--preallocate-bytes", "1MiB"]

    def found(self, *flags):
        self.group.flags += flags
        self.group.start(*self.members)
        self.put("shared", self.n1)
        self.await_keys({"shared"})

    def put(self, key, member):
        """Returns the revision, which is what a fencing token is."""
        member.await_caught_up()
        return int(json.loads(self.group.ctl("--timeout", "20s", "-w", "json", "put", f"k/{key}", "x", endpoints=member.endpoint).stdout)["header"]["revision"])

    def read(self, member):
        return self.group.ctl("--timeout", "1s", "get", "k/", "--prefix", "--keys-only", endpoints=member.endpoint, code=None)

    def await_keys(self, keys):
        wait_for("the doctor is content", lambda: self.doctor().get("healthy"), details=self.doctor)
        for member in self.members:
            wait_for(f"{member.name} has {keys}", lambda: set(self.read(member).stdout.split()) == {f"k/{key}" for key in keys})

    def doctor(self):
        return json.loads(self.group.ctl("-w", "json", "doctor", "--accept", "no-backup", code=None).stdout or "{}")

    def await_advice(self, holds):
        def advice():
            report = self.doctor()
            return report and holds(report) and report

        return wait_for("the doctor's advice", advice, details=self.doctor)

    def recover(self, *words):
        return self.group.recover(*words, timeout=3 * TIMEOUT)

    def unmount(self, *members):
        self.group.kill(*members)
        for member in members:
            member.directory.rename(f"{member.directory}.old")
        self.group.launch(*members)

    def remount(self, *members):
        for member in members:
            shutil.rmtree(member.directory)
            os.rename(f"{member.directory}.old", member.directory)

    def await_replaced(self, *members):
        for member in members:
            wait_for(f"{member.name} refuses", lambda: "another history has replaced the timeline" in self.read(member).stderr)


class Split(Timelines):
    def setUp(self):
        """n3 has recovered and taken one write, and then n1 and n2 have taken three without knowing."""
        super().setUp()
        self.found()
        self.group.kill(self.n1, self.n2)
        with self.n3.short_elections():
            self.recover()
            self.token = self.put("new", self.n3)
            self.group.kill(self.n3)
        self.group.start(self.n1, self.n2)
        for key in "abc":
            self.put(key, self.n1)
        self.n3.launch()
        self.await_replaced(self.n1, self.n2)

    def test_restarts_decide_nothing_and_the_operator_keeps_the_majority(self):
        def has_alarm():
            return "split-cluster" in self.group.ctl("status", endpoints=self.n3.endpoint, code=None).stdout

        wait_for("the alarm", has_alarm)
        self.group.kill()
        self.n3.launch()
        wait_for("the alarm without a peer", has_alarm)
        self.group.kill(self.n3)
        self.group.launch(self.n1, self.n2)
        self.await_replaced(self.n1, self.n2)
        self.assertEqual(self.await_advice(lambda report: report["next"])["next_on"], ["n3"])
        self.n3.launch()
        report = self.await_advice(lambda report: report["leader"] == "n3")
        self.assertRegex(report["loses"], r"of n1 \(.*\), 3 in all")
        choice, = report["choices"]
        self.assertRegex(choice["loses"], r"of n3 \(.*\), 1 in all")
        self.assertIn("no member named n9", self.group.ctl("recover", "--yes", "--keep", "n9", code=2).stderr)
        self.assertIn("Done:", self.recover("--keep", choice["keep"]))
        self.await_keys({"shared", *"abc"})
        self.assertGreater(self.put("later", self.n1), self.token)

    def test_the_operator_gives_up_a_successor_that_is_lost(self):
        self.group.kill(self.n3)
        self.assertIn("any write of the timeline that had replaced it", self.recover("--keep", "n2"))
        self.assertGreater(self.put("later", self.n1), self.token)
        self.n3.launch()
        self.await_replaced(self.n3)
        self.recover()
        self.await_keys({"shared", "later", *"abc"})


class ReturningDisks(Timelines):
    def test_the_founder_tells_the_outcome_although_it_is_no_endpoint(self):
        self.found()
        self.group.kill(self.n2)
        self.put("old", self.n1)
        # n2 returns as a spare. As a voter it would take the new cluster's quorum with it, if it joined before it is killed.
        self.group.ctl("member", "remove", "n2")
        self.group.kill(self.n1, self.n3)
        self.n2.launch()
        with self.n2.short_elections():
            self.recover()
            self.put("new", self.n2)
            self.group.kill(self.n2)
        self.group.flags[1] = self.group.member_list([self.n2])
        self.group.start(self.n2)
        self.group.flags[1] = self.group.member_list([self.n1, self.n3])
        self.n1.flags = ["--standby-members", self.group.member_list([self.n2])]
        self.n1.launch()
        wait_for("n2 knows of n1", lambda: '"keep":"n1"' in self.group.ctl("-w", "json", "doctor", endpoints=self.n2.endpoint, code=None).stdout)
        with ThreadPoolExecutor() as pool:
            done = pool.submit(self.group.ctl, "recover", "--yes", "--keep", "n1", endpoints=self.n2.endpoint, timeout=4 * TIMEOUT)
            self.n1.await_output("recovered the cluster from this member")
            self.group.kill(self.n2)
        self.assertIn("Done: n1 leads", done.result().stdout)
        self.assertEqual(self.read(self.n1).stdout.split(), ["k/old", "k/shared"])

    def test_a_successor_counts_without_a_quorum(self):
        self.found()
        self.unmount(self.n2, self.n3)
        self.recover()
        token = self.put("new", self.n1)
        wait_for("all vote", lambda: list(self.group.roles().values()) == ["voter"] * 3)
        self.await_keys({"shared", "new"})
        self.group.kill(self.n2, self.n3)
        self.remount(self.n2, self.n3)
        self.await_advice(lambda report: not report["leader"])
        self.group.launch(self.n2, self.n3)
        self.await_replaced(self.n2, self.n3)
        self.assertIn("Done:", self.recover())
        self.await_keys({"shared", "new"})
        self.assertGreater(self.put("later", self.n1), token)

    def test_tokens_rise_even_if_nothing_is_left_of_the_first_recovery(self):
        self.found("--recover-after", "1s")
        self.unmount(self.n2, self.n3)
        self.n1.await_output("recovered the cluster")
        token = self.put("new", self.n1)
        self.group.kill()
        self.remount(self.n2)
        for member in (self.n1, self.n3):
            shutil.rmtree(member.directory)
        self.group.launch(*self.members)
        self.assertTrue(token < self.put("later", self.n2) < 2 ** 53)


class Backups(Timelines):
    def test_copied_options_recover_nothing_beside_an_idle_cluster_that_is_silent(self):
        flags = ["--backup-to", self.folder / "backup", "--recover-after", "1s"]
        self.found(*flags)
        self.group.kill()
        other = self.own(MemberGroup(self.programs, http_host=None))
        namesake = other.add("n1")
        other.flags = ["--members", other.member_list(), *flags]
        namesake.launch()
        namesake.await_output(f"any later write on n1 at 127.0.0.1:{self.n1.peer}, n2, n3, which did not respond")
        self.assertNotIn("no quorum can return", namesake.output())

    def test_nothing_waits_for_a_share_that_hangs(self):
        if os.geteuid() != 0 or not os.access("/dev/fuse", os.W_OK):
            self.skipTest("a FUSE mount needs root and /dev/fuse")
        files, share = self.folder / "files", self.folder / "share"
        files.mkdir()
        share.mkdir()
        daemon = self.own(MemberGroup(self.programs)).spawn("bindfs", ["bindfs", "-f", files, share])
        wait_for("the mount", lambda: daemon.check_runs() and share.is_mount())
        self.addCleanup(subprocess.run, ["umount", "--lazy", share], check=True, timeout=TIMEOUT)
        self.addCleanup(os.kill, daemon.pid, signal.SIGCONT)
        self.found("--backup-to", share / "backup")
        self.group.hand_over("n1")
        os.kill(daemon.pid, signal.SIGSTOP)
        self.put("late", self.n1)
        self.await_advice(lambda report: "no response from" in str(report["problems"]))
        self.assertIn("n3: sound", self.group.ctl("scrub").stdout)
        self.unmount(self.n2, self.n3)
        self.assertRegex(self.recover(), "any later write in the backup: .*no response from")
        self.put("after", self.n1)
        os.kill(daemon.pid, signal.SIGCONT)
        self.await_keys({"shared", "late", "after"})


if __name__ == "__main__":
    main()
