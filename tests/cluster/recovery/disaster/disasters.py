"""What can happen to a cluster. Each function leaves the round's `lost` members without data."""
import shutil

from harness import wait_for


def one_disk(r):
    r.lost = [r.rng.choice([r.site.await_leader(), *r.all])]
    r.survivors = [member for member in r.all if member not in r.lost]
    r.site.wipe(r.lost)
    r.model.change(2)


def majority(r):
    """The survivors may have been down for the last changes."""
    r.lost = r.rng.sample(r.all, len(r.all) // 2 + 1)
    r.survivors = [member for member in r.all if member not in r.lost]
    for member in r.survivors:
        member.call("/v3/kv/range", {"key": "AA=="}, r.model.token)  # linearizable, so it has everything afterwards
        applied = member.metrics()["conclave_raft_applied_index"]  # a member may apply an entry before it has written it
        wait_for(f"{member.name} has everything on its disk", lambda: member.metrics()["conclave_raft_durable_index"] >= applied)
    r.survivor_moment = r.model.newest
    if r.rng.random() < 0.5:
        r.site.kill(*r.survivors)
        r.model.change(2)
    r.await_backup()
    r.site.kill(*r.all)
    r.site.wipe(r.lost)


def all_disks(r):
    """The last changes may not have reached the backup."""
    r.await_backup()
    if r.rng.random() < 0.5:
        r.model.change(2)
    r.lost = r.all
    r.site.wipe(r.all)


def power_failure(r):
    r.survivors = r.all
    r.site.kill(*r.all)


def damage_backup(r, how):
    """Returns whether the damage may look like a backup that merely ends earlier."""
    files = sorted(path for path in r.backup.iterdir() if path.name.startswith(("copy-", "log-")))
    kind, draw = r.rng.choice(["copy-", "log-", "log-"]), r.rng.random()
    candidates = [path for path in files if path.name.startswith(kind)]
    path = candidates[int(draw * len(candidates))]
    r.site.journal.append(f"{how}: {path.name} of {[path.name for path in files]}")
    if how == "delete everything":
        shutil.rmtree(r.backup)
    elif how == "delete":
        path.unlink()
    else:
        content = bytearray(path.read_bytes())
        position = int(r.rng.random() * len(content))
        content[position] ^= 0x10
        path.write_bytes(content[:position] if how == "truncate" else content)
    return how == "delete" and path == files[-1]


def damaged_backup(r):
    """All disks are lost, and the backup is damaged before a leader could notice."""
    r.await_backup()
    r.lost = r.all
    r.site.wipe(r.all)
    if damage_backup(r, r.rng.choice(["delete everything", "delete", "delete", "truncate", "flip a bit", "flip a bit"])):
        r.shipped = r.model.moments[0]


def backup_deleted_then_all_disks(r):
    """Files vanish under a running cluster, which must write them again before the disks are lost."""
    r.await_backup()
    damage_backup(r, r.rng.choice(["delete everything", "delete", "truncate"]))
    r.model.change(2)
    if r.rng.random() < 0.7:  # a new leader looks at once, the old one within 10 s
        r.site.move_leader(r.rng.choice([member for member in r.all if member is not r.site.await_leader()]))
    r.await_backup()
    r.lost = r.all
    r.site.wipe(r.all)


def local_backups(r):
    """Each member backs up to its own machine, the leader changes, and then all data directories are lost."""
    r.await_backup()
    r.stale_backup = r.backup
    fresh = [member for member in r.all if not any(r.local_backups[member].glob("*"))]
    successor = r.rng.choice(fresh or [member for member in r.all if r.local_backups[member] != r.backup])
    r.site.move_leader(successor)
    r.model.change(2)
    r.await_backup()
    if fresh:
        wait_for("the new leader warns of the empty location", lambda: "all members see the same files" in successor.output())
    r.lost = r.all
    r.site.wipe(r.all)
