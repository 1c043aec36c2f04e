#!/usr/bin/env python3
"""small_volume_test.py BIN_DIR [TEST...]: members on small file systems of their own. SEEDS=N in the environment runs more walks."""
import base64
import os
import random
import shutil
import stat
import subprocess
import urllib.error

from harness import TIMEOUT, Cluster, TestCase, main, wait_for
from volumes import MIB, enter_mount_namespace, mount_volume


class SmallVolume(TestCase):
    def deploy(self, mebibytes, members=1, *flags, defaults=False):
        self.cluster = cluster = Cluster(self.programs, members, [] if defaults else ["--preallocate-bytes", "8MiB", *flags])
        for member in cluster.members:
            member.directory = mount_volume(self, str(member.peer), mebibytes) / "data"
        self.own(cluster)
        self.keys = set()

    def restart(self):
        self.cluster.kill()
        self.cluster.start()
        self.cluster.await_ready()

    def free(self):
        return min(shutil.disk_usage(member.directory).free for member in self.cluster.members) // MIB

    def fill(self, size, mebibytes=10_000, overwrite=False):
        """Returns False if a write was refused for lack of space."""
        value, batch = base64.b64encode(os.urandom(size)).decode(), min(128, 1_000_000 // size)
        for _ in range(mebibytes * MIB // (size * batch)):
            keys = [f"o/{number + (0 if overwrite else len(self.keys))}" for number in range(batch)]
            puts = [{"request_put": {"key": base64.b64encode(key.encode()).decode(), "value": value}} for key in keys]
            try:
                self.cluster.call(0, "/v3/kv/txn", {"success": puts}, TIMEOUT)
            except urllib.error.HTTPError as error:
                self.assertIn("space", error.read().decode())
                return False
            self.keys.update(keys)
        return True

    def delete_all(self):
        self.cluster.ctl("del", "--prefix", "o/")
        self.keys.clear()

    def compact(self):
        ran = self.cluster.ctl("compact", self.cluster.json("get", "none")["header"]["revision"], code=None)
        self.assertTrue(ran.returncode == 0 or "compacted" in ran.stderr, ran)

    def save(self):
        snapshot = self.folder / "snapshot"
        snapshot.unlink(missing_ok=True)
        self.cluster.ctl("snapshot", "save", snapshot)
        return snapshot

    def restore(self):
        snapshot = self.save()
        self.cluster.kill()
        shutil.rmtree(self.folder / "share/backup", ignore_errors=True)
        for member in self.cluster.members:
            shutil.rmtree(member.directory)
            subprocess.run([self.programs / "conclave-restore", "--from", snapshot, "--data-dir", member.directory, "--name", member.name,
                            "--members", self.cluster.member_list()], check=True, capture_output=True, timeout=TIMEOUT)
        self.restart()

    def check_state(self):
        self.assertTrue(all(member.check_runs() for member in self.cluster.members))
        self.assertEqual(int(self.cluster.ctl("get", "--prefix", "", "--count-only").stdout), len(self.keys))

    def await_room(self):
        def alarms():
            return [alarm for status in self.cluster.statuses() for alarm in status["alarms"] if alarm in ("disk-low", "disk-full")]

        wait_for("all members have room", lambda: not alarms(), details=lambda: (alarms(), self.free()))
        self.assertTrue(self.fill(1000, 1))
        self.check_state()

    def test_deleting_restored_values_frees_their_space(self):
        """A copy of the deleted values would not fit."""
        for size in (1_000_000, 900):
            self.deploy(1500)
            self.restart()
            self.assertTrue(self.fill(size, 150))
            self.restore()
            reserved = [self.cluster[0].directory / name for name in ("BALLAST", "log/spare")]
            wait_for("the member has reserved its space", lambda files=reserved: sum(file.stat().st_size for file in files) >= 24 * MIB, ignore=OSError)
            with (self.cluster[0].directory.parent / "other").open("w") as other:
                os.posix_fallocate(other.fileno(), 0, (self.free() - 130) * MIB)
            wait_for("the alarm", lambda: "disk-low" in self.cluster.statuses()[0]["alarms"])
            self.delete_all()
            self.restart()
            self.compact()
            wait_for("the space is free", lambda: self.free() > 270, details=self.free)
            self.restart()
            self.check_state()
            self.cluster.kill()

    def test_overwrites_never_fill_a_small_volume_and_the_member_says_that_it_keeps_less_history(self):
        self.deploy(256, defaults=True)
        self.restart()
        self.assertGreater(self.free(), 230)
        self.assertTrue(self.fill(200_000, 300, overwrite=True))
        self.restore()
        self.assertTrue(self.fill(900, 100, overwrite=True))
        self.assertIn("the history is limited by its size", self.cluster[0].output())

    def test_a_snapshot_needs_no_space_and_has_no_history(self):
        self.deploy(500, 1, "--history-bytes", "2GiB")
        self.restart()
        self.assertFalse(self.fill(1_000_000, overwrite=True))
        self.assertLess(self.save().stat().st_size, MIB)
        self.compact()
        self.await_room()

    def test_the_log_for_an_unreachable_backup_leaves_room_for_writes(self):
        share = self.folder / "share"
        share.mkdir()
        self.deploy(1000, 1, "--backup-to", share / "backup", "--history-bytes", "32MiB")
        self.restart()
        wait_for("the backup", lambda: self.cluster.ctl("backup", "status", code=None).returncode == 0)
        self.toggle_backup()
        self.assertTrue(self.fill(1_000_000, 900, overwrite=True))
        self.toggle_backup()
        wait_for("the backup is back", lambda: self.cluster.ctl("backup", "status", code=None).returncode == 0)

    def test_the_size_of_the_history_is_known_after_a_restart(self):
        self.deploy(1000, 1, "--history-bytes", "16MiB")
        for _ in range(5):
            self.restart()
            self.assertTrue(self.fill(1_000_000, 6, overwrite=True))
        wait_for("the compaction", lambda: "compacted" in self.cluster.ctl("get", "o/0", "--rev", 2, "--keys-only", code=None).stderr)
        self.assertEqual(stat.S_IMODE(self.cluster[0].directory.stat().st_mode), 0o700)

    def toggle_backup(self):
        share, away = self.folder / "share", self.folder / "away"
        if share.is_dir():
            share.rename(away)
            share.touch()
        else:
            share.unlink()
            away.rename(share)

    def test_no_member_stops_in_a_random_walk(self):
        (self.folder / "share").mkdir()
        self.deploy(330, 3, "--history-bytes", "2GiB", "--backup-to", self.folder / "share/backup")
        self.restart()
        for seed in range(int(os.environ.get("SEEDS", 1))):
            dice = random.Random(seed)

            def put():
                self.fill(dice.choice((900, 20_000, 1_000_000)), dice.choice((20, 400)), overwrite=dice.random() < 0.3)

            steps = [put, put, put, self.delete_all, self.compact, self.save, self.restore, self.restart, self.toggle_backup]
            for step in dice.sample(steps, len(steps)) + [self.delete_all, self.compact, self.await_room]:
                print(f"seed {seed}: {step.__name__}, with {self.free()} MiB free", flush=True)
                step()
                self.check_state()


if __name__ == "__main__":
    enter_mount_namespace()
    main()
