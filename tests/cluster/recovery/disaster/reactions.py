"""What an operator does after a disaster. A mistake is followed by a right reaction, so every round ends with a whole cluster."""
import datetime
import os

from deployment import fingerprint, succeeded
from harness import wait_for
from round import INITIAL_CLUSTER, MEMBERS

TIME_ACCURACY = 1  # seconds, of --to-time
OTHER_HISTORY = r"link refused.*(cluster|timeline)|wrong cluster|older history"
DAMAGE = r"(copy|log)-[0-9a-f]{16}|no backup|no (complete )?snapshot|are missing|gap|No such file"
WRONG_KEY = r"key"


# Right reactions

def replace_member(r):
    r.site.wipe(r.lost)
    if r.option == INITIAL_CLUSTER or r.rng.random() < 0.3:
        r.site.ctl("member", "replace", r.lost[0].name)
    r.start(r.lost)
    r.expect_unharmed()


def start_again(r):
    r.start(r.rng.sample(r.all, len(r.all)))
    r.expect_unharmed()


def restore_survivor(r):
    """One survivor becomes a cluster of one, which the others join."""
    survivor = r.rng.choice(r.survivors)
    r.site.kill(*r.all)
    r.site.wipe([member for member in r.all if member is not survivor])
    os.rename(survivor.directory, f"{survivor.directory}.old")
    succeeded(r.restore(f"{survivor.directory}.old", [survivor], cluster=[survivor], key=None))
    r.option = MEMBERS
    r.use_new_location()
    r.start(r.all)
    r.expect_restored([r.survivor_moment])


def restore_backup(r):
    """conclave-restore on each machine in turn, with a new token or the old one."""
    r.site.wipe(r.all)
    r.token = r.rng.choice([r.token, "second"])
    for member in r.all:
        succeeded(r.restore(r.backup, [member]))
    r.use_new_location()
    r.start(r.all)
    r.expect_restored(r.backed_up())


def start_from(r, source, allowed):
    r.site.wipe(r.all)
    r.option = MEMBERS
    r.use_new_location()
    r.start(r.rng.sample(r.all, len(r.all)), "--restore-from", source)
    r.expect_restored(allowed)


def restore_from_backup(r):
    start_from(r, r.backup, r.backed_up())


def restore_from_snapshot(r):
    start_from(r, r.snapshot, [r.saved])


def restore_snapshot(r):
    r.site.wipe(r.all)
    r.use_new_location()
    r.restore_all(r.snapshot)
    r.expect_restored([r.saved])


def earlier_moment(r):
    """A moment that the backup has, before its end."""
    return r.rng.choice([moment for moment in r.model.since(r.first_shipped) if moment.revision < r.shipped.revision])


def at_revision(r, revision):
    """Changes of users, leases and settings have no revision of their own, so a revision names several moments."""
    return [moment for moment in r.model.moments if moment.revision == revision]


def restore_to_revision(r):
    revision = earlier_moment(r).revision
    r.site.wipe(r.all)
    r.use_new_location()
    r.restore_all(r.backup, "--to-revision", revision)
    r.expect_restored(at_revision(r, revision))


def time_text(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).isoformat()


def restore_to_time(r):
    time = r.shipped.time
    oldest = [moment for moment in r.model.moments if moment.time <= time - TIME_ACCURACY][-1]
    r.use_new_location()
    r.restore_all(r.backup, "--to-time", time_text(time))
    r.expect_restored(r.model.since(oldest))


def recover(r):
    """Any right reaction to the loss of a majority."""
    r.rng.choice([restore_backup, restore_from_backup, *[restore_survivor] * (2 if r.survivors else 0)])(r)


# Mistakes after the loss of one disk

def expect_lost_member_refused(r, cause):
    r.expect([r.model.newest], r.survivors, r.lost, cause)
    replace_member(r)


def start_without_admission(r):
    r.start(r.lost, login=False)
    expect_lost_member_refused(r, "--join-user" if r.option == MEMBERS else "another data directory")


def start_with_initial_cluster(r):
    r.start(r.lost, option=INITIAL_CLUSTER)
    expect_lost_member_refused(r, f"another data directory|{OTHER_HISTORY}")


def restore_only_the_lost_member(r):
    succeeded(r.restore(r.rng.choice([r.backup, r.snapshot]), r.lost))
    r.start(r.lost)
    expect_lost_member_refused(r, OTHER_HISTORY)


def restore_a_running_member(r):
    r.expect_restore_refused(r.restore(r.rng.choice(r.survivors).directory, r.lost, key=None), "is in use by another process", unwritten=r.lost)
    replace_member(r)


def needless_restore_from(r):
    """--restore-from must not roll back a cluster that still has its data."""
    r.option = MEMBERS
    r.start([member for member in r.all if not member.runs()], "--restore-from", r.rng.choice([r.backup, r.snapshot]))
    r.expect_unharmed()


def restore_over_the_data(r):
    r.expect_restore_refused(r.restore(r.snapshot, r.all), "exists|not empty")
    start_again(r)


# Mistakes after the loss of a majority or of all disks

def old_configuration(r):
    """The machines come up before anybody has restored; the survivors first, or last."""
    survivors_first = r.survivors and r.rng.random() < 0.5
    if r.option == INITIAL_CLUSTER and not survivors_first:
        return use_initial_cluster(r)
    if r.survivors and not survivors_first:
        r.start(r.lost)
        r.expect([r.survivor_moment], refusing=r.lost, cause="no response from")
    r.start(r.survivors)
    r.site.await_listening(r.survivors)
    r.start([member for member in r.lost if not member.runs()])
    cause = "no leader to admit|another data directory" if r.survivors else "holds the backup of a cluster"
    r.expect([r.survivor_moment], refusing=r.lost, cause=cause)
    recover(r)


def use_initial_cluster(r):
    r.found_empty_cluster()
    recover(r)


def restore_from_beside_a_survivor(r):
    r.start(r.survivors)
    r.start(r.lost, "--restore-from", r.backup, option=MEMBERS)
    r.expect([r.survivor_moment], refusing=r.lost, cause="no leader to admit")
    recover(r)


def restore_beside_a_survivor(r):
    """The lost members are restored, and the survivors start with their old directories."""
    succeeded(r.restore(r.backup, r.lost))
    r.use_new_location()
    r.start(r.all)
    r.expect(r.backed_up(), r.lost, r.survivors, OTHER_HISTORY, restored=True)
    recover(r)


def keep_the_old_location(r):
    before, place = fingerprint(r.backup), r.backup
    if r.option == MEMBERS and r.rng.random() < 0.5:
        r.start(r.all, "--restore-from", place)
    else:
        r.restore_all(place)
    r.expect_restored(r.backed_up(), has_backup=False)
    wait_for("the backup goes on below its location", lambda: f"{place}/timeline-" in (ran := r.site.run("backup", "status")).stdout and ran.returncode == 0)
    assert fingerprint(place) == before, f"the cluster has changed the older backup in {place}"
    r.use_new_location()
    r.model.apply_settings({"backup-to": str(r.location)})
    r.model.put()
    r.await_backup()


def second_try(r):
    """The first restore was to the wrong moment. The second keeps its token and backup location, and must not be spliced in."""
    original, revision = r.backup, earlier_moment(r).revision
    allowed = at_revision(r, revision)
    restore_backup(r)
    first_try, place = r.model.newest, r.backup
    r.site.kill(*r.all)
    r.expect_restore_refused(r.restore(original, r.all, "--to-revision", revision), "exists|not empty")
    r.site.wipe(r.all)
    before = fingerprint(place)
    r.restore_all(original, "--to-revision", revision)
    r.expect_restored(allowed, has_backup=False)
    r.model.change()
    r.expect_backup_alarm(place, before)
    r.site.wipe(r.all)
    # That backup lacks the writes of the second try, and says so. The operator goes back to it all the same.
    [mark] = place.glob("restored-as-cluster-*")
    mark.unlink()
    start_from(r, place, [first_try])


def wrong_moment(r):
    for flags in (("--to-revision", r.model.newest.revision + r.rng.randint(1, 100)), ("--to-time", time_text(r.model.moments[1].time - 3600))):
        r.expect_restore_refused(r.restore(r.backup, r.all, *flags), "ends at|old enough|begins|covers|no snapshot", unwritten=r.all)
    r.use_new_location()
    warnings = r.restore_all(r.backup, "--to-time", time_text(r.model.newest.time + 3600))
    assert "after the end of the backup" in warnings, f"no warning for a time after the end of the backup: {warnings}"
    r.expect_restored(r.backed_up())


def mix(r, minority_source, *minority_flags):
    """A majority is restored from the end of the backup, and the others from something else."""
    minority = r.rng.sample(r.all, len(r.all) // 2)
    majority = [member for member in r.all if member not in minority]
    succeeded(r.restore(r.backup, majority))
    succeeded(r.restore(minority_source, minority, *minority_flags))
    r.use_new_location()
    r.start(r.all)
    r.expect(r.backed_up(), majority, minority, OTHER_HISTORY, restored=True)
    r.site.wipe(minority)
    r.start(minority, option=MEMBERS)
    r.expect_restored(r.backed_up())


def different_moments(r):
    mix(r, r.backup, "--to-revision", earlier_moment(r).revision)


def different_sources(r):
    mix(r, r.snapshot)


def restore_from_on_some(r):
    some = r.rng.sample(r.all, r.rng.randrange(1, len(r.all)))
    r.use_new_location()
    r.start(some, "--restore-from", r.backup, option=MEMBERS)
    r.start([member for member in r.all if member not in some], option=MEMBERS)
    r.expect(r.backed_up(), refusing=r.all, cause="different --members or --restore-from", restored=True)
    recover(r)


def wrong_key(r):
    key = r.rng.choice([None, r.site.write_file("other.key", r.rng.randbytes(32).hex())])
    source = r.rng.choice([r.backup, r.snapshot])
    r.expect_restore_refused(r.restore(source, r.all, key=key), WRONG_KEY, unwritten=r.all)
    r.use_new_location()
    r.start(r.all, "--restore-from", source, option=MEMBERS, key=key)
    assert not r.founder_serves(WRONG_KEY), "a cluster was founded without the key of its backup"
    recover(r)


# Reactions when the backup itself is not in order

def restore_damaged_backup(r):
    ran = r.restore(r.backup, r.all)
    if ran.returncode != 0:
        r.expect_restore_refused(ran, DAMAGE, unwritten=r.all)
        return restore_snapshot(r)
    r.use_new_location()
    r.start(r.all)
    r.expect_restored(r.backed_up())


def restore_from_damaged_backup(r):
    r.option = MEMBERS
    r.use_new_location()
    r.start(r.all, "--restore-from", r.backup)
    if r.founder_serves(DAMAGE):
        return r.expect_restored(r.backed_up())
    restore_from_snapshot(r)


def restore_from_each_local_backup(r):
    """Only the newest of them may found the cluster."""
    r.option = MEMBERS
    r.use_new_location()
    for member in r.all:
        r.start([member], "--restore-from", r.local_backups[member])
    if r.founder_serves(f"but reaches entry|its backup was moved|{DAMAGE}"):
        return r.expect_restored(r.backed_up())
    restore_from_backup(r)


def restore_each_local_backup(r):
    """No two machines get the same state, so those that get one must refuse each other."""
    restored = []
    for member in r.all:
        ran = r.restore(r.local_backups[member], [member])
        if ran.returncode == 0:
            restored.append(member)
        else:
            r.expect_restore_refused(ran, DAMAGE, unwritten=[member])
    r.use_new_location()
    r.start(restored)
    r.expect(r.model.moments, refusing=restored, cause=OTHER_HISTORY, restored=True)
    recover(r)


def restore_stale_backup(r):
    """The operator asks the first leader's backup for the present, and must be told that it ends earlier."""
    revision = r.site.restorable_revision(r.stale_backup, *r.key_flags)
    r.use_new_location()
    warnings = r.restore_all(r.stale_backup, "--to-time", time_text(r.model.newest.time + 2 * TIME_ACCURACY))
    assert "after the end of the backup" in warnings, f"no warning for a stale backup: {warnings}"
    r.expect_restored(at_revision(r, revision))
