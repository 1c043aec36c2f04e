#!/usr/bin/env python3
"""health_test.py BIN_DIR [NAMES OF TESTS]: the leader says truthfully whether its continuous backup can be restored."""
import json
import os
import re
import shutil
import socket
import subprocess
import time

from harness import main, wait_for
from real import BackupTest

NOTICED_WITHIN = 30  # seconds, as for the alarm backup-behind
UNHEALTHY = 3


def backup_status(cluster, **how):
    """Empty while no member leads."""
    ran = cluster.ctl("-w", "json", "backup", "status", code=None, **how)
    status = json.loads(ran.stdout or "{}")
    assert ran.returncode == {True: 0, False: UNHEALTHY, None: 1}[status.get("healthy")], ran
    return status


def await_status(cluster, holds, what, **how):
    return wait_for(what, lambda: holds(status := backup_status(cluster, **how)) and status)


def await_healthy(cluster):
    revision = cluster.revision()
    return await_status(cluster, lambda status: status.get("healthy") and status["last_revision"] >= revision, "a healthy backup")


def content_of(place):
    return {file.name: file.read_bytes() for file in place.iterdir()}


class HealthTest(BackupTest):
    def look(self, place, *flags):
        return subprocess.run([self.programs / "conclave-restore", "--from", place, *flags], capture_output=True, timeout=120, text=True)

    def restored_revision(self, place):
        ran = self.look(place)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return int(re.search("state is that of revision ([0-9]+)", ran.stdout)[1])

    def test_a_vanished_backup_is_written_again(self):
        place = self.folder / "backup"
        cluster = self.members("cluster", names=["n1"], flags=["--backup-to", place]).serve()
        cluster.ctl("put", "a", 1)
        status = await_healthy(cluster)
        self.assertEqual((status["place"], status["last_error"], status["warning"]), (str(place), "", ""))
        self.assertGreater(status["bytes"], 0)
        self.assertRegex(cluster.ctl("backup", "status").stdout, r"(?s)health: +ok.*restorable: .* to .*\(revision 2\)")

        place.rename(self.folder / "gone")
        began = time.monotonic()
        cluster.ctl("put", "a", 2)
        await_status(cluster, lambda status: status["warning"], "a warning")
        self.assertLess(time.monotonic() - began, NOTICED_WITHIN)
        self.assertIn("no snapshot", await_healthy(cluster)["last_error"])
        self.assertEqual(self.restored_revision(place), cluster.revision())
        wait_for("the status shows it", lambda: "backup warning" in cluster.ctl("status").stdout)

    def test_a_rebuilt_cluster_leaves_the_old_backup_alone(self):
        place = self.folder / "backup"
        cluster = self.members("cluster", names=["n1"], flags=["--backup-to", place]).serve()
        for number in range(5):
            cluster.ctl("put", f"old/{number}", "x")
        last = await_healthy(cluster)["last_revision"]
        cluster.kill()
        shutil.rmtree(cluster.folder / "n1")
        before = content_of(place)

        # No cluster is founded over a backup, so this one gets the location at its second start.
        flags, cluster.flags = cluster.flags, []
        cluster.serve().ctl("put", "new/first", "x")
        cluster.kill()
        cluster.flags = flags
        cluster.serve()
        problem = await_status(cluster, lambda status: status.get("last_error"), "a refusal")["problem"]
        self.assertEqual(len(set(re.findall("timeline ([0-9]+)", problem))), 2, problem)
        wait_for("the alarm", lambda: cluster.json("status")[0]["alarms"] == ["backup-behind"])
        wait_for("the status shows it", lambda: problem in cluster.ctl("status").stdout)
        cluster["n1"].await_output("has the backup of another cluster")
        for number in range(15):
            cluster.ctl("put", f"new/{number}", "x")
        self.assertEqual(cluster["n1"].stop(), 0)
        self.assertEqual(content_of(place), before)
        self.assertEqual(self.restored_revision(place), last)

    def test_a_directory_on_each_members_own_disk_is_noticed(self):
        cluster = self.members("cluster")
        for name in cluster.names:
            cluster.flags = ["--backup-to", self.folder / f"backup-{name}"]
            cluster.launch(name)
        cluster.ctl("put", "a", 1)
        first = await_healthy(cluster)["leader"]
        cluster.hand_over(next(name for name in cluster.names if name != first))
        # The command finds the leader also if it is not among the endpoints.
        status = await_status(cluster, lambda status: status.get("leader", first) != first and status.get("warning"), "a warning",
                              endpoints=cluster[first].endpoint)
        self.assertIn("all members see the same files", status["warning"])
        cluster[status["leader"]].await_output("backup needs attention")
        late = self.look(self.folder / f"backup-{first}", "--to-time", "2099-01-01T00:00:00Z")
        self.assertIn("after the end of the backup", late.stderr)

    def test_of_backups_on_each_members_own_disk_a_stale_one_founds_no_cluster(self):
        old, new = self.members("old"), self.members("new")
        for name in old.names:
            old.flags = ["--backup-to", self.folder / f"backup-{name}"]
            old.launch(name)
        old.await_ready()
        for name in "n1", "n2":
            old.hand_over(name)
            old.ctl("put", "leader", name)
            self.await_shipped(self.folder / f"backup-{name}", old.revision())
        old.kill()
        (self.folder / "backup-n1/discontinued").unlink(missing_ok=True)  # a leader that crashes leaves no such note
        for name in new.names:
            new.member_flags = lambda: ["--members", new.member_list(), "--restore-from", self.folder / f"backup-{name}"]
            new.launch(name)
        new["n1"].await_output("replace this one with that of n2")
        self.assertIn("not sent", new.ctl("--timeout", "200ms", "get", "leader", code=1).stderr)

    def test_a_drill_with_copied_options_raises_the_alarm_until_its_files_are_removed(self):
        place = self.folder / "backup"
        cluster = self.members("cluster", names=["n1"], flags=["--backup-to", place]).serve()
        cluster.ctl("put", "a", 1)
        await_healthy(cluster)
        drill = self.members("drill", names=["d1"])
        drill.member_flags = lambda: ["--members", drill.member_list(), "--backup-to", place, "--restore-from", place]
        await_healthy(drill.serve())
        drill.kill()
        cluster.ctl("put", "a", 2)
        problem = await_status(cluster, lambda status: "successor-" in status["problem"], "the successor")["problem"]
        self.assertEqual(cluster.json("status")[0]["alarms"], ["backup-behind"])
        cluster["n1"].await_output("a restore would not give this backup")
        for path in re.findall(r"/[^ ]*/(?:successor|restored-as-cluster)-[0-9-]+", problem):
            os.remove(path)
        await_healthy(cluster)
        self.assertEqual(self.restored_revision(place), cluster.revision())

    def test_only_off_stops_a_backup_without_an_alarm(self):
        place, key, settings = self.folder / "backup", self.folder / "key", self.folder / "cluster.toml"
        key.write_text("1" * 64)
        cluster = self.members("cluster", names=["n1"]).serve()

        def apply(text, *flags, code=0):
            settings.write_text(text)
            return cluster.ctl("cluster", "apply", settings, *flags, code=code)

        apply(f'backup-to = "{place}"\nbackup-key-file = "{key}"\nbackup-keep = "30d"')
        await_healthy(cluster)
        before = cluster.ctl("cluster", "show").stdout
        for text in ("", "# a comment\n"):
            for flags in ([], ["--dry-run"], ["--wait"]):
                self.assertIn("has no settings", apply(text, *flags, code=2).stderr)
        self.assertIn("goes on", apply('quota-bytes = "64MiB"').stderr)
        self.assertIn("applied", apply("voters = 0", "--wait").stdout)
        self.assertEqual(cluster.ctl("cluster", "show").stdout, before)

        apply('backup-to = "default"')
        wait_for("the alarm", lambda: cluster.json("status")[0]["alarms"] == ["backup-missing"])
        self.assertIn(f"had a backup in {place}", backup_status(cluster)["problem"])
        cluster["n1"].await_output("the cluster has lost its backup")
        cluster.ctl("user", "add", "root", "--password-file", key)
        cluster.ctl("user", "grant", "root", "root")
        cluster.ctl("auth", "enable")
        shown = cluster.ctl("status").stdout + cluster.ctl("-w", "json", "status").stdout
        self.assertIn("backup-missing: ", shown)
        self.assertNotIn(str(place), shown)
        apply('backup-to = "off"', "--user", "root", "--password-file", key)
        self.assertEqual(cluster.json("status")[0]["alarms"], [])

    def test_an_unwritable_place_shows_with_its_reason(self):
        cluster = self.members("cluster", names=["n1"]).serve()
        self.assertIn("no backup", backup_status(cluster)["problem"])
        settings = self.folder / "cluster.toml"
        settings.write_text(f'backup-to = "{settings}/backup"')
        cluster.ctl("cluster", "apply", settings)
        began = time.monotonic()
        wait_for("the alarm and its reason", lambda: re.search("(?s)backup-behind.*Not a directory", cluster.ctl("status").stdout))
        self.assertLess(time.monotonic() - began, 10)

    def test_the_lag_grows_while_a_request_hangs(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            flags = ["--backup-to", "s3://backups/hang", "--backup-endpoint", f"http://127.0.0.1:{silent.getsockname()[1]}"]
            login = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_REGION": "us-east-1"}
            cluster = self.members("cluster", names=["n1"], flags=flags, environment=login).serve()
            cluster.ctl("put", "a", 1)
            written = time.monotonic()

            def lag_after_two_seconds():
                age = time.monotonic() - written
                return age > 2 and (age, cluster[0].metrics()["conclave_backup_behind_seconds"])

            age, lag = wait_for("a reading", lag_after_two_seconds)
            self.assertGreater(lag, age - 0.5)
            await_status(cluster, lambda status: "s3://backups/hang" in status["problem"], "a reason")
            self.assertLess(time.monotonic() - written, 15)
            cluster["n1"].process.terminate()
            self.assertEqual(cluster["n1"].process.wait(20), 0)
            cluster["n1"].await_output("stopping before the backup has the last writes")

    def test_sigterm_ships_the_last_writes(self):
        for names in (["n1"], ["n1", "n2", "n3"]):
            with self.subTest(members=len(names)):
                place = self.folder / f"backup{len(names)}"
                cluster = self.members(f"cluster{len(names)}", names=names, flags=["--backup-to", place]).serve()
                await_healthy(cluster)
                for number in range(10):
                    last = cluster.json("put", "a", number)["header"]["revision"]
                cluster.stop()
                self.assertEqual([member.process.returncode for member in cluster.members], [0] * len(names))
                self.assertEqual(self.restored_revision(place), last)
                shutil.rmtree(cluster.folder)

    def test_a_key_accepts_no_file_that_is_not_encrypted(self):
        place, key, copy = self.folder / "backup", self.folder / "key", self.folder / "copy"
        key.write_text("1" * 64)
        cluster = self.members("cluster", names=["n1"], flags=["--backup-to", place]).serve()
        await_healthy(cluster)
        cluster.ctl("snapshot", "save", copy)
        self.assertIn("not encrypted", cluster.ctl("snapshot", "verify", copy, "--key-file", key, code=1).stderr)
        refused = self.look(place, "--key-file", key)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("not encrypted", refused.stderr)


if __name__ == "__main__":
    main()
