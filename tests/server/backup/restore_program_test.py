#!/usr/bin/env python3
"""restore_program_test.py BIN_DIR: what conclave-restore tells, where it writes, whom the files belong to, and what it leaves alone."""
import calendar
import os
import re
import shlex
import shutil
import socket
import subprocess
import threading
import time

from harness import encode, main, wait_for
from real import BackupTest

SERVICE = 12345  # a user and group id that needs no account


def fingerprint(directory):
    """Any write, rename, new link, or change of owner or mode moves the change time of a file or of its directory."""
    found = {path: path.lstat() for path in [directory, *directory.rglob("*")]}
    return {path: (it.st_ino, it.st_size, it.st_mode, it.st_uid, it.st_gid, it.st_mtime_ns, it.st_ctime_ns) for path, it in found.items()}


def owners(directory):
    return {(path.lstat().st_uid, path.lstat().st_gid) for path in [directory, *directory.rglob("*")]}


class RestoreProgramTest(BackupTest):
    def run_restore(self, *words, code=0, **how):
        ran = subprocess.run([self.programs / "conclave-restore", *map(str, words)], capture_output=True, timeout=120, text=True, **how)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran

    def survivor(self):
        """A cluster of two, which needs both for a write, after both were killed."""
        old = self.members("old", names=["n1", "n2"]).serve()
        old.ctl("put", "k", "kept")
        wait_for("client addresses", lambda: all(member["clientURLs"][0] for member in old.json("member", "list")["members"]))
        old.ctl("put", "last", "x")
        old.kill()
        return old, old.folder / "n1"

    def snapshot(self):
        old = self.members("old", names=["n1"]).serve()
        old.ctl("put", "k", "kept")
        old.ctl("snapshot", "save", self.folder / "copy")
        old.kill()
        return self.folder / "copy"

    def test_a_repeated_restore_has_the_same_cluster_id_only_for_several_members(self):
        copy = self.snapshot()
        for members, distinct in ("n1=127.0.0.1:1", 2), ("n1=127.0.0.1:1,n2=127.0.0.1:2", 1):
            said = [self.run_restore("--from", copy, "--members", members, "--to", self.folder / f"{distinct}-{attempt}").stdout for attempt in (1, 2)]
            self.assertEqual(len({re.search("The new cluster ([0-9]+)", text)[1] for text in said}), distinct)

    def test_a_forgotten_member_neither_mixes_with_a_repeated_restore_nor_stops_it(self):
        copy, new = self.snapshot(), self.members("new")
        self.restore(copy, new, "--only", "n1", "--only", "n3")
        new.start("n1", "n3")
        new.ctl("put", "first", "x")
        first_term = int(new.status("n1")["raftTerm"])
        new.kill()
        shutil.rmtree(new["n1"].directory)
        self.restore(copy, new, "--only", "n1", "--only", "n2")
        new.start("n1", "n2")
        self.assertGreater(int(new.status("n1")["raftTerm"]), first_term)
        new["n3"].launch()
        wait_for("the forgotten member gives way", lambda: "belongs to a cluster that was restored in its place" in new["n3"].log())
        restored = ",".join(new[name].endpoint for name in ("n1", "n2"))
        new.ctl("put", "second", "x", endpoints=restored)
        self.assertEqual(set(new.keys(endpoints=restored)), {encode("k"), encode("second")})
        self.assertTrue(new["n1"].runs() and new["n2"].runs())

    def test_a_members_config_file_says_what_to_restore_and_where(self):
        place, key, config = self.folder / "backup", self.folder / "key", self.folder / "n1.toml"
        key.write_text("1" * 64)
        old = self.members("old", names=["n1"], flags=["--backup-to", place, "--backup-key-file", key]).serve()
        old.ctl("put", "k", "kept")
        self.await_shipped(place, old.revision(), "--key-file", key)
        old.kill()
        new = self.members("new", names=["one"], token="after")
        member = f'name = "one"\nDATA_DIR = "{new.folder}/one"\ncluster-token = "after"\nnever-lead = false\n'
        backup = f'backup-to = "{place}"\nbackup-key-file = "{key}"\n'
        for text, flags, why in ((member, [], "has no backup-to"), (backup, [], "has no data-dir"), ("name = one", [], "n1.toml:1"),
                                 (member + backup + 'join = "127.0.0.1:1"', [], "add --members"),
                                 (member + backup, ["--data-dir", new.folder], "would start empty")):
            config.write_text(text)
            self.assertIn(why, self.run_restore("--config", config, *flags, code=2).stderr)
        self.assertIn("--from is required", self.run_restore(code=2).stderr)
        self.assertEqual(list(new.folder.iterdir()), [])

        config.write_text(f'{member}{backup}members = "{new.member_list()}"')
        self.run_restore("--config", config, "--data-dir", new.folder / "one-more")
        advice = self.run_restore("--config", config).stdout
        self.assertIn(f"conclaved --config {config}\n", advice)
        new.flags += ["--backup-key-file", key, "--backup-to", place]
        self.assertEqual(new.serve().ctl("get", "k", "--print-value-only").stdout, "kept\n")
        self.await_shipped(place, new.revision(), "--key-file", key)

    def test_reading_a_data_directory_changes_nothing_in_it(self):
        old, source = self.survivor()
        (source / "LOCK").unlink()
        scratch = self.folder / "scratch"
        scratch.mkdir()
        environment = {**os.environ, "TMPDIR": str(scratch)}
        before = fingerprint(source)
        self.assertIn("2 keys", self.run_restore("--from", source, env=environment).stdout)
        self.assertTrue(old.ctl("check", source, env=environment).stdout.endswith("whole\n"))
        self.run_restore("--from", source, "--to", self.folder / "new", env=environment)
        self.assertIn("must not be modified", self.run_restore("--from", source, "--to", source / "inside", code=2).stderr)
        self.assertEqual(fingerprint(source), before)
        self.assertEqual(list(scratch.iterdir()), [])

        read_only = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", 'mount --bind -o ro "$0" "$0" && exec "$@"', source]
        for command in ([self.programs / "conclave-restore", "--from", source], [self.programs / "conclavectl", "check", source]):
            ran = subprocess.run([*read_only, *command], capture_output=True, timeout=120, text=True)
            self.assertEqual(ran.returncode, 0, ran.stderr)

        segment = min((source / "log").glob("*.segment"))
        segment.unlink()
        segment.symlink_to(self.folder / "lost")
        self.assertIn(str(segment), self.run_restore("--from", source, code=1).stderr)

    def test_restored_files_belong_to_the_user_of_the_place_or_of_the_source(self):
        _, source = self.survivor()
        if os.geteuid() != 0:  # nobody else can give files away: they stay the caller's, and no chown is needed
            self.assertNotIn("chown", self.run_restore("--from", source, "--to", self.folder / "new").stderr)
            self.assertEqual({user for user, _ in owners(self.folder / "new")}, {os.geteuid()})
            self.skipTest("only root may change the owner of a file; run the tests as root")
        advised = self.run_restore("--from", source, "--data-dir", self.folder / "plain")
        self.assertIn(f"chown -R conclave: {self.folder / 'plain'}", advised.stderr)
        shutil.rmtree(self.folder / "plain")

        state = self.folder / "state"
        (state / "mounted").mkdir(parents=True)
        os.chown(state, SERVICE, SERVICE)
        for flags in (("--data-dir", state / "mounted"), ("--to", state / "a/b", "--members", "n1=127.0.0.1:1,n2=127.0.0.1:2")):
            self.assertNotIn("chown", self.run_restore("--from", source, *flags).stderr)
        self.assertEqual(owners(state), {(SERVICE, SERVICE)})
        shutil.rmtree(state)

        os.chown(source, SERVICE + 1, SERVICE + 2)
        self.run_restore("--from", source, "--to", self.folder / "new/deep")
        self.assertEqual(owners(self.folder / "new"), {(SERVICE + 1, SERVICE + 2)})
        self.assertEqual(self.folder.stat().st_uid, 0)

    def test_a_survivor_keeps_its_name_and_token_in_the_directory_that_is_named(self):
        old, source = self.survivor()
        new = self.members("new", names=["n1"], token=old.token)
        (new.folder / "n1").mkdir()
        flags = ("--from", source, "--data-dir", new.folder / "n1", "--members", new.member_list())
        command = shlex.split(self.run_restore(*flags).stdout.splitlines()[-1])
        self.assertEqual(command, ["conclaved", "--name", "n1", "--data-dir", str(new.folder / "n1"), "--cluster-token", old.token,
                                   "--members", new.member_list()])
        self.assertIn("is already a data directory", self.run_restore(*flags, code=1).stderr)
        self.assertEqual(new.serve().ctl("get", "k").stdout, "k\nkept\n")

    def test_a_member_that_cannot_be_asked_is_not_taken_for_lost(self):
        old, source = self.survivor()
        self.assertIn(f"does not respond at 127.0.0.1:{old['n2'].client} or 127.0.0.1:{old['n2'].peer}",
                      self.run_restore("--from", source).stdout)

        def assert_refused():
            refused = self.run_restore("--from", source, "--to", self.folder / "new", code=1)
            self.assertIn("n2 (could not be queried", refused.stderr)
            self.assertNotIn("does not respond", refused.stdout)
            self.assertFalse((self.folder / "new").exists())

        with socket.create_server(("127.0.0.1", old["n2"].client)) as listener:  # hangs up, as a port does that wants TLS
            hang_up = threading.Thread(target=lambda: listener.accept()[0].close(), daemon=True)
            hang_up.start()
            assert_refused()
            hang_up.join()
            assert_refused()  # now it accepts and stays silent, as a paused member does
        old["n2"].client = old["n1"].client  # n2 comes back at a client address that n1 never learned
        old.launch("n2")
        old["n2"].await_output("conclaved ready")
        assert_refused()

    def test_it_tells_what_the_state_holds(self):
        cluster = self.members("old", names=["n1"]).serve()
        (self.folder / "password").write_text("long enough\n")
        (self.folder / "settings").write_text(f'quota-bytes = "64MiB"\nreplace-after = "never"\nbackup-to = "{self.folder}/backup"\n')
        cluster.ctl("cluster", "apply", self.folder / "settings")
        cluster.ctl("put", "k", "x")
        revision = cluster.revision()
        cluster.ctl("user", "add", "root", "--password-file", self.folder / "password")
        cluster.ctl("user", "grant", "root", "root")
        cluster.ctl("auth", "enable")
        began = time.time()
        saved = cluster.json("--user", "root", "--password-file", self.folder / "password", "snapshot", "save", self.folder / "copy")
        said = self.run_restore("--from", self.folder / "copy").stdout
        self.assertTrue(said.startswith(f"The state is that of revision {revision}.\n"), said)
        made = calendar.timegm(time.strptime(re.search(r"time: +([-0-9]+T[0-9:]+)", said)[1], "%Y-%m-%dT%H:%M:%S"))
        self.assertTrue(int(began) <= made <= time.time(), said)
        self.assertRegex(said, f"cluster {saved['cluster_id']}, timeline [0-9]+\n")
        self.assertRegex(said, "access control is on; 1 user, ")
        self.assertIn("replace-after = never, quota-bytes = 64MiB; the backup location is not restored", said)

    def test_a_continuous_backup_tells_its_span_and_warns_of_a_time_beyond_it(self):
        place = self.folder / "backup"
        cluster = self.members("old", names=["n1"], flags=["--backup-to", place]).serve()
        cluster.ctl("put", "k", "x")
        self.await_shipped(place, cluster.revision())
        cluster.kill()
        self.assertRegex(self.run_restore("--from", place).stdout, r"time: +2.*\n  backup: +covers 2\S+ \(revision \d+\) to 2\S+\n")
        self.assertIn("conclave-restore: warning: ", self.run_restore("--from", place, "--to-time", "2999-01-01T00:00:00Z").stderr)

    def test_with_a_key_a_plain_snapshot_is_taken_only_on_request(self):
        (self.folder / "key").write_text("5a" * 32)
        flags = ("--from", self.snapshot(), "--key-file", self.folder / "key", "--to", self.folder / "new")
        self.assertRegex(self.run_restore(*flags, code=1).stderr, "not encrypted.*--allow-unencrypted")
        self.assertFalse((self.folder / "new").exists())
        self.run_restore(*flags, "--allow-unencrypted")
        self.assertTrue((self.folder / "new/default/IDENTITY").exists())

    def test_wrong_options_are_refused_and_nothing_is_written(self):
        copy, to = self.snapshot(), self.folder / "new"
        two = "n1=127.0.0.1:1,n2=127.0.0.1:2"
        wrong = [(("--only", "node1", "--initial-cluster", two), "not a member"), (("--only", "n1"), "not a member"),
                 (("--name", "n3", "--members", two), "not a member"), (("--initial-cluster", "n1=ftp://127.0.0.1:7401"), "ftp://"),
                 (("--members", two.replace(",", ", ")), " n2"), (("--members", "n1=127.0.0.1:1,n1=127.0.0.1:2"), "n1"),
                 (("--cluster-token", "my token"), "my token"), (("--name", "a/b"), "a/b"), (("--name", ".."), "--data-dir"),
                 (("--to-revision", "0"), "no revision 0"), (("--to-revision", ""), "--to-revision"), (("--prefix", "a/"), "excludes"),
                 (("--data-dir", to), "excludes")]
        wrong += [((flag, ""), "is empty") for flag in ("--to-time", "--key-file", "--skip", "--only", "--members", "--cluster-token", "--name",
                                                        "--backup-endpoint", "--password-file", "--cacert")]
        for flags, hint in wrong:
            with self.subTest(flags):
                self.assertIn(hint, self.run_restore("--from", copy, "--to", to, *flags, code=2).stderr)
        for flag in ("--to", "--data-dir"):
            self.assertIn("is empty", self.run_restore("--from", copy, flag, "", code=2).stderr)
        self.assertIn("needs --name", self.run_restore("--from", copy, "--data-dir", to, "--members", two, code=2).stderr)
        self.assertIn("No such file", self.run_restore("--from", self.folder / "typo", code=1).stderr)
        self.assertFalse(to.exists())


if __name__ == "__main__":
    main()
