"""One round: a cluster with a past, what the operator can do to it, and the checks that follow each attempt."""
import os

import rule
from deployment import fingerprint, succeeded
from harness import wait_for
from model import Model, Moment

MEMBERS, INITIAL_CLUSTER = "--members", "--initial-cluster"


class Round:
    def __init__(self, site, rng, option, encrypted, local_backups):
        self.site, self.rng = site, rng
        self.all = site.all
        self.model = Model(site, rng)
        self.option = option  # how the configuration lists the members
        self.token = "conclave"
        self.key = site.write_file("backup.key", rng.randbytes(32).hex()) if encrypted else None
        self.key_flags = ["--key-file", self.key] if encrypted else []
        self.backup = site.folder / "backup"  # where the cluster's backup was when the disaster struck
        self.local_backups = {member: site.folder / f"backup-on-{member.name}" for member in self.all} if local_backups else {}
        self.stale_backup = None  # the local backup of an earlier leader
        self.location = None  # of the backup in the configuration, once the operator has changed it
        self.snapshot = site.folder / "snapshot"
        self.lost, self.survivors = [], []
        self.first_shipped = self.shipped = self.saved = self.survivor_moment = Moment()
        self.timeline = None
        self.outcomes = []

    # The cluster's past

    def live(self, logs_everything=False):
        """With `logs_everything` the backup's first copy is of the empty cluster, and all changes are in its log."""
        self.start(self.all)
        rule.await_serving(self.all)
        if logs_everything:
            self.await_backup()
        self.model.fill()
        self.timeline = self.all[0].status().get("timeline_id")
        if not self.local_backups and self.rng.random() < 0.5:
            self.model.apply_settings({"backup-to": str(self.backup)})
            self.model.put()
        self.await_backup()
        self.first_shipped = self.shipped
        self.model.change(3)
        self.site.ctl("snapshot", "save", self.snapshot, *self.key_flags)
        self.saved = self.model.newest
        if self.rng.random() < 0.3:
            self.site.move_leader(self.rng.choice(self.all))
        self.model.change(3)

    def await_backup(self):
        """Waits until the backup, or one of the local ones, restores the newest moment."""
        places = [self.location] if self.location else list(self.local_backups.values()) or [self.backup]
        self.backup = wait_for(f"the backup has {self.model.newest}", lambda: next(
            (place for place in places if self.site.restorable_revision(place, *self.key_flags) == self.model.newest.revision), None))
        self.shipped = self.model.newest

    def backed_up(self):
        """The moments that the end of the backup may have."""
        return self.model.since(self.shipped)

    # What the operator can do

    def start(self, members, *flags, option=None, login=True, key=True):
        """Starts members with the current configuration. `key` is a file, None, or True for the right one."""
        option = option or self.option
        key = self.key if key is True else key
        for member in members:
            self.site.start_with(member, option, self.site.member_list(), "--cluster-token", self.token,
                                 "--backup-to", self.location or self.local_backups.get(member, self.backup), *(["--backup-key-file", key] if key else []),
                                 *(self.site.join_login if login and option == MEMBERS else []), *flags)

    def use_new_location(self):
        self.location = self.site.folder / self.model.name("backup-")

    def restore(self, source, members, *flags, cluster=None, key=True):
        """Runs conclave-restore for the data directories of `members`."""
        key = self.key if key is True else key
        flags = ["--to", self.site.folder, "--cluster-token", self.token, "--initial-cluster", self.site.member_list(cluster),
                 *(f"--only={member.name}" for member in members), *(["--key-file", key] if key else []), *self.site.tls_flags, *flags]
        ran = self.site.restore(source, *flags)
        self.site.journal.append(f"{' '.join(ran.args)}: exit code {ran.returncode}\n{ran.stdout}{ran.stderr}")
        return ran

    def restore_all(self, source, *flags):
        """Restores every member with conclave-restore and starts it. Returns the warnings."""
        ran = succeeded(self.restore(source, self.all, *flags))
        self.start(self.all)
        return ran.stderr

    # What must follow

    def expect_restore_refused(self, ran, cause, unwritten=()):
        rule.check_refusal(ran, cause)
        written = [member.name for member in unwritten if os.path.exists(member.directory)]
        assert not written, f"conclave-restore refused, but left directories for {written}"
        self.outcomes.append("conclave-restore refused")

    def expect(self, allowed, serving=(), refusing=(), cause=None, restored=False):
        """Checks the rule. `serving` must serve; `refusing` may name `cause` instead. Returns the moment that is served, if any."""
        rule.await_serving(serving)
        members = [*serving, *rule.await_refusals(refusing, cause)]
        if len(members) < len(serving) + len(refusing):
            self.outcomes.append("some members refused" if members else "all members refused")
        if not members:
            return None
        if not restored:
            return rule.check_moment(self.site, members, allowed, self.model.moments[1::3])
        by_clock = rule.revision_by_clock(members[0])
        return rule.check_moment(self.site, members, [rule.as_restored(moment, by_clock) for moment in allowed])

    def founder_serves(self, cause):
        """With --restore-from the first listed member reads the backup. If it names `cause` instead, nobody may serve."""
        if rule.await_refusals(self.all[:1], f"cannot restore from .*({cause})") or self.all[0].is_ready():
            return True
        serving = [member.name for member in self.all if rule.serves(member)]
        assert not serving, f"{serving} serve although the founder has refused"
        self.outcomes.append("all members refused")
        return False

    def expect_unharmed(self):
        """The whole cluster continues its history from the newest moment."""
        self.expect([self.model.newest], self.all)
        assert self.all[0].status().get("timeline_id") == self.timeline, "the timeline has changed"
        self.check_whole("whole, nothing lost")

    def expect_restored(self, allowed, has_backup=True):
        """The whole cluster begins a new life at one of the moments `allowed`."""
        moment = self.expect(allowed, self.all, restored=True)
        timeline = self.all[0].status()["timeline_id"]
        assert timeline not in (0, self.timeline), f"the restored cluster has the timeline {timeline}"
        if self.model.token:
            status, _ = self.all[0].answer("/v3/kv/range", {"key": "AA=="}, self.model.token)
            assert status != 200 or not moment.state.access_control, "the restored cluster accepts a token of the old one"
        is_newest = moment.state == rule.as_restored(self.model.newest).state
        self.timeline = timeline
        self.model.begin_life(moment)
        self.check_whole(f"whole, restored to {'the newest' if is_newest else 'an earlier'} moment", has_backup)

    def check_whole(self, outcome, has_backup=True):
        rule.await_all_voting(self.site)
        rule.check_recipes(self.site, self.model.newest)
        self.model.put()
        if has_backup:
            self.await_backup()
        self.outcomes.append(outcome)

    def expect_backup_alarm(self, place, before):
        """The running cluster has found another's backup at `place`, of which `before` is the fingerprint."""
        wait_for("the alarm backup-behind", lambda: self.site.await_leader().metrics().get('conclave_alarm{alarm="backup-behind"}'))
        ran = self.site.run("backup", "status")
        assert ran.returncode == 3 and "another cluster" in ran.stdout, f"backup status exits with {ran.returncode}: {ran.stdout}{ran.stderr}"
        assert fingerprint(place) == before, f"the cluster has changed the other one's backup in {place}"
        self.outcomes.append("backup refused, alarm")

    def found_empty_cluster(self):
        """The exception to the rule: with --initial-cluster a majority of empty members founds a cluster, unless it sees the backup. It must do no harm."""
        before = fingerprint(self.backup)
        self.site.has_root = False
        self.start(self.lost, option=INITIAL_CLUSTER)
        assert not rule.await_refusals(self.lost, "holds the backup of a cluster"), "a cluster was founded over the backup"
        self.site.wipe(self.lost)
        location = self.location
        self.use_new_location()
        self.start(self.lost, option=INITIAL_CLUSTER)
        self.location = location
        rule.await_serving(self.lost)
        empty = Model(self.site, self.rng)
        empty.put()
        rule.check_moment(self.site, self.lost, [empty.newest])
        timeline = self.site.await_leader().status()["timeline_id"]
        assert timeline not in (0, self.timeline), f"the empty cluster has the timeline {timeline}"
        self.outcomes.append("empty cluster (--initial-cluster)")
        self.site.has_root = True
        if self.survivors:
            self.start(self.survivors)
            wait_for("the empty cluster stops", lambda: not any(member.runs() for member in self.lost))
            rule.await_refusals(self.lost, "older history")
            self.outcomes.append("stopped by a survivor")
        self.site.wipe(self.lost)
        assert fingerprint(self.backup) == before, "the empty cluster has changed the old backup"
