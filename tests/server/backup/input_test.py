#!/usr/bin/env python3
"""input_test.py BIN_DIR: files, times and settings are read as people have them, or refused; never taken for something else."""
import datetime
import os
import stat
import subprocess

from harness import main, wait_for
from real import BackupTest


class InputTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.members("one", names=["n1"], flags=["--backup-to", self.folder / "backup"]).serve()

    def shell(self, line, code=0):
        environment = {**os.environ, "PATH": f"{self.programs}:{os.environ['PATH']}", "CONCLAVECTL_ENDPOINTS": self.cluster.endpoints(),
                       "CONCLAVECTL_TIMEOUT": "20s"}
        ran = subprocess.run(["bash", "-c", line], capture_output=True, timeout=120, text=True, env=environment, cwd=self.folder)
        self.assertEqual(ran.returncode, code, f"{line}: {ran.stderr}")
        return ran

    def test_secrets_may_come_from_pipes(self):
        key = f"--key-file <(echo {'5a' * 32})"
        login = "--user root --password-file <(printf 'long enough\\r\\n\\r\\n')"
        self.shell("conclavectl user add root --password-file <(echo long enough) && conclavectl user grant root root && conclavectl auth enable")
        self.shell(f"conclavectl {login} put k secret && conclavectl {login} snapshot save copy {key} && conclavectl {login} del k")
        self.assertNotIn(b"secret", (self.folder / "copy").read_bytes())
        self.shell(f"conclavectl snapshot verify copy {key}")
        self.shell(f"conclave-restore --from copy {key} --prefix k --apply --endpoints $CONCLAVECTL_ENDPOINTS {login}")
        self.assertEqual(self.shell("echo long enough | conclavectl --user root --password-file /dev/stdin log k").stdout.count("by root"), 3)

    def test_an_unset_variable_is_not_an_absent_option(self):
        for words in ("snapshot save copy --key-file ''", "snapshot save ''", "snapshot verify copy --key-file=", "get k --at ''", "get k --rev ''",
                      "log --since ''", "log --until ''", "check ''", "cluster apply ''", "user add ann --password-file ''", "--cacert '' get k",
                      "--user ann --password-file '' get k", "upgrade check --program ''", "lock l --wait '' -- true"):
            self.assertRegex(self.shell(f"conclavectl {words}", code=2).stderr, "the value is empty|invalid value ''")
        self.assertFalse((self.folder / "copy").exists())

    def test_a_snapshot_replaces_nothing_but_a_regular_file(self):
        os.mkfifo(self.folder / "pipe")
        for place in ("-", "pipe", "one", "/dev/stdout"):
            self.assertIn("name a regular file", self.shell(f"conclavectl snapshot save {place}", code=2).stderr)
        self.assertFalse((self.folder / "-").exists())
        self.assertTrue(stat.S_ISFIFO((self.folder / "pipe").lstat().st_mode))
        for command in ("conclavectl snapshot verify", "conclavectl snapshot status", "conclave-restore --from"):
            self.assertIn("save it to a file first", self.shell(f"{command} pipe", code=2).stderr)
        self.shell("touch target && ln -s target latest && conclavectl snapshot save latest && conclavectl snapshot verify target")
        self.assertTrue((self.folder / "latest").is_symlink())

    def test_a_dry_run_of_settings_gives_the_answer_of_the_real_run(self):
        before = self.cluster.ctl("cluster", "show").stdout
        file = self.folder / "settings.toml"
        for line in ('voters = 99', 'backup-to = "backups"', 'backup-to = ""', 'backup-to = ["/a", "/b"]', 'backup-key-file = ""', 'backup-keep = "never"',
                     'backup-keep = 0', 'backup-copy-every = "never"', 'history-retention = "never"', 'history-retention = "0s"', 'quota-bytes = 0',
                     'history-bytes = 5', 'backup-endpoint = "minio:9000"', 'replace-after = "500ms"'):
            file.write_text(f"spares = 1\n{line}\n")
            dry, real = (self.cluster.ctl("cluster", "apply", file, *flags, code=2).stderr for flags in (["--dry-run"], []))
            self.assertEqual(dry, real)
            self.assertIn(f"settings.toml:2: {line.split()[0]}", dry)
        self.assertEqual(self.cluster.ctl("cluster", "show").stdout, before)

        file.write_text('replace-after = "never"\n')
        self.shell("echo long enough > pw && conclavectl user add root --password-file pw && conclavectl user add ann --password-file pw")
        self.shell("conclavectl user grant root root && conclavectl auth enable")
        for flags in ("--dry-run", ""):
            self.assertIn("permission denied", self.shell(f"conclavectl --user ann --password-file pw cluster apply {file} {flags}", code=1).stderr)
            self.shell(f"conclavectl --user root --password-file pw cluster apply {file} {flags}")

    def test_times_are_taken_as_date_and_the_log_print_them(self):
        self.cluster.ctl("put", "k", "x")
        revision = self.cluster.revision()
        self.await_shipped(self.folder / "backup", revision)
        wait_for("a note of the revision", lambda: self.cluster.ctl("get", "k", "--at", "1s", code=None).stdout == "k\nx\n")
        as_logged = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        for time in ("$(TZ=EST+5 date -Is)", "$(date -Ins)", "$(LC_ALL=C date)", as_logged, "0s"):
            self.assertEqual(self.shell(f'conclavectl get k --at "{time}"').stdout, "k\nx\n")
            self.assertIn(f"revision {revision}.", self.shell(f'conclave-restore --from backup --to-time "{time}"').stdout)
        self.assertIn("invalid time", self.shell(f"conclave-restore --from backup --to-time {revision}", code=2).stderr)


if __name__ == "__main__":
    main()
