#!/usr/bin/env python3
"""history_test.py BIN_DIR: what was when, who changed it, and how it is taken back."""
import base64
import json
import subprocess
import time
import urllib.request

from harness import main, wait_for
from real import BackupTest


class HistoryTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.members("one", names=["n1"]).serve()

    def value(self, key, *how):
        return self.cluster.ctl("get", key, "--print-value-only", *how).stdout

    def put_and_note(self, key, value):
        """The time at which the member has noted the revision of the put."""
        self.cluster.ctl("put", key, value)
        revision = self.cluster.revision()
        wait_for(f"a note of revision {revision}", lambda: self.cluster.ctl("get", key, "--at", "0s", code=None).stdout.endswith(f"{value}\n"))
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))

    def test_a_key_as_it_was_then_also_after_a_restart(self):
        first = self.put_and_note("k", "one")
        wait_for("the next second", lambda: time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()) > first)
        self.put_and_note("k", "two")
        self.assertEqual(self.value("k", "--at", first), "one\n")
        self.assertEqual(self.value("k", "--at", "0s"), "two\n")
        self.cluster.kill()
        self.cluster.serve()
        self.assertEqual(self.value("k", "--at", first), "one\n")
        self.assertIn("no revision is recorded for", self.cluster.ctl("get", "k", "--at", "2001-01-01 00:00", code=2).stderr)
        self.assertIn("invalid time", self.cluster.ctl("get", "k", "--at", "yesterday", code=2).stderr)

    def test_the_log_tells_all_changes_of_a_prefix_in_order(self):
        lease = self.cluster.json("lease", "grant", "600", "--owner", "ann")["ID"]
        self.cluster.ctl("put", "a/1", "x")
        self.cluster.ctl("put", "b", "other")
        self.cluster.ctl("put", "a/1", "y", "--lease", lease)
        self.cluster.ctl("del", "a/1")
        self.cluster.ctl("put", "c", "last")
        lines = [line.split("  ") for line in self.cluster.ctl("log", "a/").stdout.splitlines()]
        self.assertEqual([line[2:] for line in lines], [["CREATE", "a/1"], ["PUT", "a/1", "lease of ann"], ["DELETE", "a/1", "lease of ann"]])
        revisions = [int(line[1]) for line in lines]
        self.assertEqual(revisions, sorted(revisions))
        self.assertEqual(len(self.cluster.ctl("log").stdout.splitlines()), 5)
        self.assertEqual(self.cluster.ctl("log", "nothing/").stdout, "")
        self.assertIn("\ny\n", self.cluster.ctl("log", "a/", "--values").stdout)

    def test_a_long_log_names_the_owners_of_leases(self):
        lease = self.cluster.json("lease", "grant", "600", "--owner", "ann")["ID"]
        self.cluster.ctl("put", "first", "x", "--lease", lease)
        puts = [self.programs / "conclave-bench", "put", "--no-fill", "--duration", "0.2", "--warm-up", "0", "--endpoints", self.cluster.endpoints()]
        wait_for("more revisions than conclavectl queues", lambda: subprocess.check_output(puts, timeout=60) and self.cluster.revision() > 10000)
        lines = self.cluster.ctl("log", timeout=30).stdout.splitlines()
        self.assertTrue(lines[0].endswith("first  lease of ann"), lines[0])
        self.assertGreaterEqual(len(lines), 10000)

    def changes(self, *words):
        return [line.split("  ", 2)[2] for line in self.cluster.ctl(*words).stdout.splitlines()]

    def with_users(self):
        """Ann has a/, Bo has the home b/. Gives the flags of root and of both."""
        password = self.folder / "password"
        password.write_text("long enough\n")
        password.chmod(0o600)
        for name in ("root", "ann", "bo"):
            self.cluster.ctl("user", "add", name, "--password-file", password)
            if name != "root":
                self.cluster.ctl("role", "add", name)
                self.cluster.ctl("role", "grant", name, "readwrite", "--prefix", f"{name[0]}/")
            self.cluster.ctl("user", "grant", name, name)
        self.cluster.ctl("user", "home", "bo", "b/")
        return [("--user", name, "--password-file", password) for name in ("root", "ann", "bo")]

    def test_the_log_names_the_user_of_each_change_also_after_a_restart(self):
        root, ann, bo = self.with_users()
        self.cluster.ctl("put", "a/1", "x")
        self.cluster.ctl("auth", "enable")
        self.cluster.ctl(*ann, "put", "a/1", "y")
        self.cluster.ctl(*root, "del", "a/1")
        self.cluster.ctl(*bo, "put", "k", "x")
        put = urllib.request.Request(f"http://127.0.0.1:{self.cluster['n1'].http}/v3/kv/put", b'{"key": "%s"}' % base64.b64encode(b"a/2"),
                                     {"Authorization": "Basic " + base64.b64encode(b"ann:long enough").decode()})
        urllib.request.urlopen(put, timeout=20).close()
        self.cluster.ctl(*root, "put", "last", "x")
        wanted = ["CREATE  a/1", "PUT  a/1  by ann", "DELETE  a/1  by root", "CREATE  a/2  by ann"]
        self.assertEqual(self.changes(*root, "log", "a/"), wanted)
        self.assertEqual(json.loads(self.cluster.ctl(*root, "-w", "json", "log", "b/").stdout)["user"], "bo")
        self.cluster.ctl(*root, "auth", "disable")
        self.cluster["n1"].stop()  # so that history is read from its files, and not made again from the log
        self.cluster.serve()
        self.assertEqual(self.changes("log", "a/"), wanted)

    def test_a_user_sees_the_log_of_the_keys_that_she_may_read(self):
        root, ann, bo = self.with_users()
        self.cluster.ctl("auth", "enable")
        for key in ("a/1", "b/1", "c/1"):
            self.cluster.ctl(*root, "put", key, "x")
        self.assertEqual(self.changes(*ann, "log", "a/"), ["CREATE  a/1  by root"])
        self.assertEqual(self.changes(*bo, "log"), ["CREATE  1  by root"])
        self.assertIn("permission denied", self.cluster.ctl(*ann, "log", "b/", code=1).stderr)

    def test_nobody_can_put_the_blame_on_another(self):
        _, ann, _ = self.with_users()
        (self.folder / "password").write_text("a wrong guess\n")
        self.cluster.ctl(*ann, "put", "k", "x")  # let in, for access control is off
        self.cluster.ctl("put", "k  by root", "x")
        self.cluster.ctl("put", "k\n\x1b[A", "x")
        self.assertEqual(self.changes("log"), ["CREATE  k", 'CREATE  "k  by root"', 'CREATE  "k\\n\\u001b[A"'])

    def test_the_log_begins_where_history_does(self):
        for key in ("oldest", "old", "kept", "new"):
            self.cluster.ctl("put", key, "x")
        kept = self.cluster.revision() - 1
        self.cluster.ctl("compact", kept)
        self.assertEqual(self.changes("log")[-1:], ["CREATE  new"])
        self.assertRegex(self.cluster.ctl("log").stderr, "are compacted|reaches back only")
        self.assertIn(f"history begins at revision {kept}", self.cluster.ctl("undo", kept - 1, code=1).stderr)

    def test_a_revision_is_taken_back_whole_or_not_at_all(self):
        self.cluster.ctl("put", "a", "1")
        self.cluster.ctl("put", "b", "1")
        self.cluster.ctl("txn", input="\nput a 2\ndel b\nput new x\n\n")
        wrong = self.cluster.revision()
        self.assertEqual(self.cluster.ctl("undo", wrong).stdout, "restored a\nrestored b\ndeleted new\n")
        self.assertEqual((self.value("a"), self.value("b"), self.value("new")), ("1\n", "1\n", ""))
        self.assertIn("changed since", self.cluster.ctl("undo", wrong, code=3).stderr)
        self.assertEqual(self.cluster.ctl("undo", self.cluster.revision()).returncode, 0)
        self.assertEqual((self.value("a"), self.value("b"), self.value("new")), ("2\n", "", "x\n"))
        self.assertIn("no revision", self.cluster.ctl("undo", 999, code=2).stderr)


if __name__ == "__main__":
    main()
