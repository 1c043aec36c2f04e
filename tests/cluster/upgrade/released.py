#!/usr/bin/env python3
"""released.py OLD_BIN NEW_BIN [TEST...]: a cluster of the second build of 0.1.0, with every kind of state, is upgraded or restored.

The state and its checks are those of the disaster test, so tests/cluster/recovery/disaster must be on PYTHONPATH, too.
"""
import copy
import functools
import json
import pathlib
import random
import shutil
import sys

import reactions
import rule
from deployment import Deployment, succeeded
from harness import Failure, TestCase, main, wait_for
from model import ALL_KEYS, DEFAULT_SETTINGS
from round import INITIAL_CLUSTER, MEMBERS, Round

OLD, NEW = (str(pathlib.Path(folder).resolve()) for folder in sys.argv[1:3])
OLD_MACHINE_VERSION, NEW_MACHINE_VERSION = 4, 7


def repeat_after_old_hole(case):
    """A leader of the release takes an entry that it has applied but not yet flushed for a compacted one, and leaves a hole in its backup.
    Such a backup cannot show that the upgrade keeps it whole."""
    @functools.wraps(case)
    def repeated(self):
        for _ in range(2):
            try:
                return case(self)
            except (AssertionError, Failure):
                runs = [run for member in self.site.all for run in member.log().split("starting version=")]
                if {run.split()[0] for run in runs if "backup begins anew" in run} != {"0.1.0"}:
                    raise
                print(f"repeating {case.__name__}: the old release made a hole in its backup", flush=True)
                self.site.kill(*self.site.all)
        return case(self)

    return repeated


class ReleasedTest(TestCase):
    def old_cluster(self, count=3, tls=False, encrypted=False):
        """Members and tools of the release, after they have made a snapshot file and a continuous backup."""
        self.site = site = self.own(Deployment(OLD, count, tls, scheduler=f"{NEW}/conclave-scheduler"))
        self.round = Round(site, random.Random(self.id()), INITIAL_CLUSTER, encrypted, local_backups=False)
        self.model = self.round.model
        self.round.live(logs_everything=True)  # a copy of the release lacks the settings
        self.round.await_backup()
        return self.round

    def install(self):
        """From now on every program that starts is the new one."""
        self.site.programs = NEW
        for member in self.site.all:
            member.programs = NEW

    def restart(self, member, programs):
        self.assertEqual(member.stop(), 0)
        member.programs = programs
        self.round.start([member])
        rule.await_serving(self.site.all)

    def await_new_rules(self):
        """The machine version and the timeline come without a step by the operator."""
        def upgraded():
            found = {(status["machine_version"], status["timeline_id"]) for status in self.site.statuses()}
            return len(found) == 1 and min(found)[0] == NEW_MACHINE_VERSION and min(found)[1]

        self.round.timeline = wait_for(f"machine version {NEW_MACHINE_VERSION} and a timeline", upgraded)
        self.model.token = None  # tokens are bound to the timeline from here on

    def use_with_leader(self, leader):
        """Tools of both builds change the cluster; every member and both conclave-restore have all of it."""
        self.site.move_leader(leader)
        for self.site.programs in (OLD, NEW):
            self.model.change(2)
            self.round.await_backup()
        self.round.expect([self.model.newest], self.site.all)
        for issuer in self.site.all:
            token = issuer.login()
            for member in self.site.all:
                member.call("/v3/kv/range", ALL_KEYS, token)

    def check_backup_continues(self):
        """The backup is healthy, and still reaches back to the time of the release."""
        ran = wait_for("a healthy backup", lambda: (ran := self.site.run("-w", "json", "backup", "status")).returncode == 0 and ran)
        status = json.loads(ran.stdout)
        self.assertLessEqual(status["first_revision"], self.round.first_shipped.revision)
        self.assertEqual(status["warning"], "")
        wait_for("no alarms", lambda: [status["alarms"] for status in self.site.statuses()] == [[]] * len(self.site.all), details=self.site.statuses)
        for member in self.site.all:
            self.assertNotRegex(member.log(), "backup fails|backup begins anew")

    @repeat_after_old_hole
    def test_old_and_new_members_take_turns_as_leader_and_keep_one_backup(self):
        r = self.old_cluster(tls=True, encrypted=True)
        n1, n2, n3 = r.all
        cluster = n1.status()["cluster_id"]
        self.restart(n1, NEW)
        for leader in (n1, n2):
            self.use_with_leader(leader)
        self.restart(n1, OLD)  # a member may go back until the last one is upgraded
        self.restart(n2, NEW)
        self.restart(n1, NEW)
        for leader in (n2, n3, n1):
            self.use_with_leader(leader)
        self.assertEqual({status["machine_version"] for status in self.site.statuses()}, {OLD_MACHINE_VERSION})
        self.restart(n3, NEW)
        self.await_new_rules()
        self.assertEqual(n1.status()["cluster_id"], cluster)

        self.site.programs = OLD
        self.model.change(6)
        rule.check_recipes(self.site, self.model.newest)
        self.site.programs = NEW
        self.site.move_leader(n3)
        r.expect_unharmed()
        self.check_backup_continues()
        self.assertEqual(self.site.restorable_revision(r.backup, *r.key_flags, "--to-revision", r.saved.revision), r.saved.revision)
        reactions.restore_from_backup(r)

    def upgrade_after_power_failure(self):
        r = self.old_cluster()
        self.site.kill(*r.all)
        self.install()
        r.start(r.all)
        rule.await_serving(r.all)
        self.await_new_rules()
        r.expect_unharmed()
        return r

    @repeat_after_old_hole
    def test_the_backup_keeps_its_span_when_all_members_are_upgraded_at_once(self):
        self.upgrade_after_power_failure()
        self.check_backup_continues()

    def test_directories_open_and_a_lost_member_rejoins_with_members(self):
        r = self.upgrade_after_power_failure()
        r.option = MEMBERS
        for member in r.all:
            self.restart(member, NEW)
        lost = [self.site.await_leader()]
        self.site.wipe(lost)
        self.model.change(2)
        r.start(lost)
        r.expect_unharmed()

    def test_a_surviving_directory_restores_whole(self):
        r = self.old_cluster()
        r.survivors, r.survivor_moment = [self.site.await_leader()], self.model.newest
        self.site.kill(*r.all)
        self.install()
        reactions.restore_survivor(r)

    def restore_whole(self, source, moment, has_settings):
        """With conclave-restore, and with --restore-from. If the settings are missing, conclave-restore must say so."""
        r = self.round
        self.site.wipe(r.all)
        self.install()
        if not has_settings:
            self.assertIn("not in this backup", succeeded(self.site.restore(source, *r.key_flags)).stdout)
            moment = copy.deepcopy(moment)
            moment.state.settings = dict(DEFAULT_SETTINGS)
        r.option = INITIAL_CLUSTER
        r.use_new_location()
        r.restore_all(source)
        r.expect_restored([moment])
        reactions.start_from(r, source, [moment])

    def restore_files(self, r):
        backup, newest = shutil.copytree(r.backup, self.site.folder / "old-backup"), self.model.newest
        self.restore_whole(r.snapshot, r.saved, has_settings=False)
        self.restore_whole(backup, newest, has_settings=True)

    @repeat_after_old_hole
    def test_plain_snapshot_and_backup_restore_whole(self):
        self.restore_files(self.old_cluster(count=1))

    @repeat_after_old_hole
    def test_encrypted_snapshot_and_backup_restore_whole(self):
        self.restore_files(self.old_cluster(count=1, encrypted=True))

    def test_a_backup_that_began_after_the_users_restores_whole(self):
        """Its users are in the copy of the state, not in the log."""
        r = self.old_cluster(count=1)
        r.use_new_location()
        self.model.apply_settings({"backup-to": str(r.location)})
        self.model.put()
        r.await_backup()
        self.restore_whole(r.backup, self.model.newest, has_settings=False)


if __name__ == "__main__":
    del sys.argv[1]  # OLD_BIN
    main()
