"""What the members do while their flushes are recorded, and what each phase demands after a cut."""
import re

from harness import retry, wait_for
from harness.refusals import TRANSFER_ABORTED
from stage import THREE, encode


def writes(stage):
    """One member: its first start, checkpoints, new segments, a compaction with its purge, and a start after kill -9."""
    stage.names = ("n1",)
    stage.new_volume("n1")
    stage.expect("first start", ("n1",))
    stage.up("n1")
    stage.write(1)
    stage.expect("writes", ("n1",))
    stage.write(250)
    stage.expect("purging", ("n1",))
    stage.ctl("compact", str(int(stage.revision) - 100))
    wait_for("the purge cuts the log", lambda: not (stage.data / "n1/log/0000000000000001.segment").exists())
    stage.expect("compacted", ("n1",))
    stage.write(180)
    stage.kill("n1")
    stage.expect("restart", ("n1",))
    stage.up("n1")
    stage.write(120)


def long_log(stage):
    """One member cuts its log, and uses the old segments again."""
    stage.names = ("n1",)
    stage.start("n1")  # without the recorder, until the log is as long as it is kept
    for _ in range(10_000):
        stage.call("n1", "put", key=encode(b"filler"), value="")
    stage.kill("n1")
    stage.recorder.scan_member("n1")
    stage.recorder.flushed.update(stage.recorder.written)
    stage.up("n1")
    stage.write(100)
    stage.expect("cutting", ("n1",))
    stage.write(700)
    wait_for("a cut of the log", lambda: not (stage.data / "n1/log/0000000000000001.segment").exists())


def new_directory(stage):
    """One member creates its data directory itself."""
    stage.names = ("n1",)
    stage.up("n1")
    stage.write(5)
    stage.expect("writes", ("n1",))
    stage.write(5)


def snapshot(stage):
    """n3 receives a snapshot over its old state. The leader does not return, so only n3 has the last writes."""
    stage.found(*THREE)
    stage.write(120)
    stage.kill("n3")
    stage.write(150)
    for name in ("n1", "n2"):  # the quickest way to have their logs cut
        stage.damage(name, "log/*.segment", [4096 + 30])
    stage.ctl("scrub", code=None)
    stage.kill("n1", "n2")  # they still have the entries in memory
    stage.up("n1", "n2")
    stage.write(1)
    stage.expect("receiving", ("n2", "n3"))
    stage.up("n3")
    stage.await_log("n3", "snapshot installed")
    stage.kill("n2")
    stage.expect("installed", ("n2", "n3"))
    stage.write(120)


def repair(stage):
    """n3 mends each kind of file. Once the scrub has returned, the damage must not come back."""
    stage.found(*THREE)
    stage.write(130)
    for pattern, offset in (("db/values/*", 500), ("db/history/*", 60), ("db/runs/*", 40), ("log/*.segment", 4096 + 30),
                            ("IDENTITY", 30)):
        wait_for(pattern, lambda: list((stage.data / "n3").glob(pattern)))
        before = len(stage.log("n3"))
        stage.expect(f"mending {pattern}", THREE, damaged=True)
        stage.damage("n3", pattern, [offset])
        stage.ctl("scrub")
        wait_for(f"the repair of {pattern}", lambda: re.search("mended=[1-9]", stage.log("n3")[before:]))
        stage.expect(f"mended {pattern}", ("n2", "n3"))
        stage.write(3)


def rejoin(stage):
    """n3 finds WiredTiger's table damaged, sets its data aside, and joins again."""
    stage.found(*THREE)
    stage.write(130)
    stage.ctl("scrub")
    stage.expect("setting aside", THREE, damaged=True)
    stage.damage("n3", "db/state_*.wt", range(4096 + 100, 1 << 20, 4096))
    stage.ctl("scrub")
    stage.await_log("n3", "aside")
    retry("move-leader", lambda: stage.ctl("move-leader", "n3"), f"to another voter only|{TRANSFER_ABORTED}")  # so it votes again
    stage.write(3)
    stage.kill("n2")
    stage.expect("rejoined", ("n2", "n3"))
    stage.write(10)


def recovery(stage):
    """n2 and n3 lose their disks, and the cluster is recovered from the only copy, on n1."""
    stage.found(*THREE)
    stage.kill("n3")  # so every write needs the disk of n1
    stage.write(130)
    stage.kill("n2")
    stage.new_volume("n2", "n3")
    stage.up("n2", "n3")
    stage.expect("recovering", ("n3", "n2", "n1"), recover=True)
    stage.await_log("n2", "no leader to admit")  # n1 takes an election timeout to notice that it has lost its quorum
    stage.recover()
    stage.await_log("n1", "recovered the cluster")
    stage.expect("recovered", ("n3", "n2", "n1"))
    stage.write(20)


def restore(stage):
    """An empty member starts with --restore-from."""
    stage.found("n1")
    stage.write(130)
    stage.ctl("snapshot", "save", stage.directory / "saved")
    stage.kill("n1")
    stage.new_volume("n1")
    stage.flags = ("--restore-from", stage.directory / "saved")
    stage.expect("restoring", ("n1",))
    stage.up("n1")
    stage.write(10)


def backup(stage):
    """One member creates a continuous backup on a share that loses its power too."""
    stage.new_volume("share")
    stage.found("n1")
    for _ in range(3):
        stage.write(10)
        wait_for("the backup has the last write", lambda: stage.backed_up() >= int(stage.revision))
        stage.expect("backed up", ("n1",), backed_up=int(stage.revision))


STORIES = {story.__name__: story for story in (writes, long_log, new_directory, snapshot, repair, rejoin, recovery, restore, backup)}
