#!/usr/bin/env python3
"""timelines_test.py BIN_DIR [TEST...]: a backup location leads to its newest history after any restore, but never to a drill."""
import datetime
import os
import pathlib
import re
import shutil
import subprocess

from bucket import CREDENTIALS
from harness import TIMEOUT, Cluster, Member, TestCase, main, wait_for
from scripted_aws import ScriptedAws


class Timelines(TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.location = str(self.folder / "backup")
        self.endpoint: list[str] = []
        self.environment = {**os.environ, **CREDENTIALS}
        self.key = self.folder / "key"
        self.key.write_text("1" * 64)

    def cluster(self, *names: str) -> Cluster:
        flags = ["--preallocate-bytes", "1MiB", "--backup-key-file", self.key, *self.endpoint, "--backup-to", self.location]
        return self.own(Cluster(self.programs, names, flags, environment=self.environment))

    def tool(self, *words: object, programs: pathlib.Path | None = None) -> subprocess.CompletedProcess[str]:
        command = [(programs or self.programs) / "conclave-restore", "--key-file", self.key, *self.endpoint, *words]
        return subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=TIMEOUT, env=self.environment)

    def write(self, cluster: Cluster, value: str) -> int:
        """Returns the revision, once the backup has it."""
        revision = int(cluster.json("put", "k", value)["header"]["revision"])
        source = ["--from", cluster.flags[-1]]
        wait_for("the backup has the write", lambda: f"of revision {revision}." in self.tool(*source).stdout, details=lambda: self.tool(*source))
        return revision

    def restore(self, member: Member, *words: object) -> str:
        """Replaces the member's data as the manual says. Returns the new cluster id."""
        self.wipe(member)
        config = self.folder / "conclaved.toml"
        config.write_text(f'name = "{member.name}"\ndata-dir = "{member.directory}"\nmembers = "{member.group.member_list()}"\n'
                          f'backup-to = "{member.group.flags[-1]}"')
        ran = self.tool("--config", config, *words, programs=member.programs)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return str(re.findall("The new cluster ([0-9]+)", ran.stdout)[0])

    def wipe(self, member: Member) -> None:
        member.group.kill(member)
        if member.directory.exists():
            shutil.rmtree(member.directory)

    def value(self, cluster: Cluster) -> str:
        return str(cluster.ctl("get", "k", "--print-value-only").stdout.strip())

    def await_doctor(self, cluster: Cluster, text: str) -> None:
        wait_for(f"the doctor says '{text}'", lambda: text in cluster.ctl("doctor", code=None).stdout, details=lambda: cluster.ctl("doctor", code=None))

    def lose_all(self, cluster: Cluster) -> None:
        """The machines come back empty, with the settings of their first day."""
        cluster.kill()
        cluster.flags[-1] = self.location
        for member in cluster.members:
            self.wipe(member)
            member.programs = self.programs
            member.launch()
        for member in cluster.members:
            member.await_output(self.location)

    def recovered_value(self, cluster: Cluster) -> str:
        self.await_doctor(cluster, " recover")
        cluster.recover()
        self.await_doctor(cluster, "Healthy")
        return self.value(cluster)

    def test_restores_from_a_backup_and_from_a_snapshot_continue_in_place(self) -> None:
        cluster = self.cluster("n1")
        cluster.start()
        first = self.write(cluster, "first")
        cluster.ctl("snapshot", "save", self.folder / "snapshot", "--key-file", self.key)
        second = self.write(cluster, "second")
        last = self.write(cluster, "mistake")
        cluster.kill()
        outage = datetime.datetime.now(datetime.timezone.utc).isoformat()
        for words, value in ((["--to-revision", second], "second"), (["--to-revision", first], "first"),
                             (["--from", self.folder / "snapshot"], "first"), ([], "after first")):
            self.restore(cluster["n1"], *words)
            cluster.start()
            self.assertEqual(self.value(cluster), value)
            before, last = last, self.write(cluster, f"after {value}")
            self.assertGreater(last, before)
            self.await_doctor(cluster, "Healthy")
        self.assertIn("no timeline covers", self.tool("--from", self.location, "--to-time", outage).stderr)
        self.lose_all(cluster)
        self.assertEqual(self.recovered_value(cluster), "after after first")

    def test_a_restore_from_a_survivor_continues_in_place(self) -> None:
        old, new = self.cluster("n1", "n2"), self.cluster("n1")
        old.start()
        self.write(old, "old")
        old.kill()
        self.restore(new["n1"], "--from", old["n1"].directory)
        new.start()
        self.write(new, "new")
        self.lose_all(new)
        self.assertEqual(self.recovered_value(new), "new")

    def test_a_member_that_is_restored_after_the_others_have_started_gets_their_cluster(self) -> None:
        cluster = self.cluster("n1", "n2", "n3")
        cluster.start()
        revision = self.write(cluster, "old")
        cluster.kill()
        restored, = {self.restore(cluster[name], "--to-revision", revision) for name in ("n1", "n2")}
        cluster.start("n1", "n2")
        self.write(cluster, "new")
        self.assertEqual(self.restore(cluster["n3"], "--to-revision", revision), restored)
        cluster.start("n3")
        self.await_doctor(cluster, "Healthy")
        self.write(cluster, "newer")
        cluster.kill()
        again, = {self.restore(member, "--to-revision", revision) for member in cluster.members}
        self.assertNotEqual(again, restored)

    def test_a_drill_that_outlives_production_is_not_recovered(self) -> None:
        cluster, drill = self.cluster("n1"), self.cluster("d1")
        cluster.start()
        self.write(cluster, "old")
        self.restore(drill["d1"])
        drill.start()
        self.await_doctor(drill, "/timeline-")
        cluster.kill()
        cluster.start()
        revision = cluster.json("put", "k", "real")["header"]["revision"]
        wait_for("production's backup goes on", lambda: f"of revision {revision}." in self.tool("--from", self.location, "--skip", "successor-").stdout)
        self.lose_all(cluster)
        drill.ctl("put", "k", "test")
        self.await_doctor(cluster, "does not show which history counts")
        self.assertIn("side by side", cluster.ctl("recover", "--yes", code=1).stderr)
        drill.kill()
        successor, = pathlib.Path(self.location).glob("successor-*")
        successor.unlink()
        self.assertEqual(self.recovered_value(cluster), "real")

    def restore_to_folder(self, cluster: Cluster, value: str) -> None:
        """Follows the steps of version 0.4."""
        cluster.flags[-1] = f"{cluster.flags[-1]}/cluster-{self.restore(cluster.members[0])}"
        cluster.start()
        self.write(cluster, value)

    def check_nested_folders(self) -> None:
        cluster = self.cluster("n1")
        cluster.start()
        self.write(cluster, "abandoned")
        self.restore_to_folder(cluster, "restored")
        self.restore_to_folder(cluster, "restored twice")
        folder = cluster.flags[-1]
        self.lose_all(cluster)
        self.assertEqual(self.recovered_value(cluster), "restored twice")
        self.assertIn(f"of revision {self.write(cluster, 'recovered')}.", self.tool("--from", folder).stdout)

    def test_cluster_folders_are_found_in_a_directory(self) -> None:
        self.check_nested_folders()

    def test_cluster_folders_are_found_in_a_bucket(self) -> None:
        server = ScriptedAws()
        self.addCleanup(server.close)
        self.location, self.endpoint = "s3://backups/production", ["--backup-endpoint", server.url]
        self.check_nested_folders()

    def test_a_drill_in_a_cluster_folder_does_not_count(self) -> None:
        cluster, drill = self.cluster("n1"), self.cluster("d1")
        cluster.start()
        self.write(cluster, "old")
        self.restore_to_folder(drill, "test")
        self.write(cluster, "beside the drill")
        cluster.kill()
        self.write(drill, "later test")
        drill.kill()
        self.assertIn("side by side", self.tool("--from", self.location).stderr)
        cluster.start()
        self.write(cluster, "real")
        self.lose_all(cluster)
        self.assertEqual(self.recovered_value(cluster), "real")


if __name__ == "__main__":
    main()
