#!/usr/bin/env python3
"""accidents_test.py BIN_DIR: undo and the partial restore take back accidents of any size."""
import base64
import http.client
import json
import re
import shlex
import signal
import subprocess

from harness import main
from real import BackupTest


class Accident(BackupTest):
    member_flags = ()

    def setUp(self):
        super().setUp()
        self.cluster = self.members("one", names=["n1"], flags=self.member_flags).serve()
        self.copy = self.folder / "copy"

    def fill(self, prefix, count, size=0, per_request=128):
        link = http.client.HTTPConnection("127.0.0.1", self.cluster["n1"].http, timeout=60)
        for first in range(0, count, per_request):
            puts = [{"request_put": {"key": base64.b64encode(f"{prefix}{number:06}".encode()).decode(),
                                     "value": base64.b64encode(f"value {number}".ljust(size, ".").encode()).decode()}}
                    for number in range(first, min(count, first + per_request))]
            link.request("POST", "/v3/kv/txn", json.dumps({"success": puts}))
            response = link.getresponse()
            self.assertEqual(response.status, 200, response.read())
        link.close()

    def content(self, prefix="", *login):
        return self.cluster.ctl(*login, "get", prefix, "--prefix").stdout

    def assert_content(self, wanted, *login):
        self.assertTrue(self.content("", *login) == wanted, "the keys are not as they were")  # a diff of megabytes takes minutes

    def delete(self, prefix, *login):
        """The revision of the deletion, or of its last page."""
        return self.cluster.json(*login, "del", prefix, "--prefix")["header"]["revision"]

    def part_command(self, prefix, *flags):
        return [self.programs / "conclave-restore", "--from", self.copy, "--prefix", prefix, "--endpoints", self.cluster.endpoints(), "--timeout", "20s", *flags]

    def part(self, prefix, *flags, code=0):
        ran = subprocess.run(self.part_command(prefix, *flags), capture_output=True, timeout=300, text=True)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran

    def undo_command(self, *words):
        return [self.programs / "conclavectl", "--endpoints", self.cluster.endpoints(), "--timeout", "20s", "undo", *map(str, words)]

    def disturbed(self, command, first_word, disturb):
        """Runs `command`, whose output is more than a pipe holds, and calls `disturb` while it waits for its reader."""
        with open(self.folder / "errors", "w+") as errors:
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, text=True) as process:
                self.assertTrue(any(line.startswith(first_word) for line in process.stdout))
                disturb(process)
                process.stdout.read()
            errors.seek(0)
            return process.returncode, errors.read()


class SizesTest(Accident):
    def test_a_hundred_thousand_deleted_keys_come_back_both_ways(self):
        self.fill("cfg/", 100_000)
        self.cluster.ctl("put", "other", "stays")
        before = self.content()
        self.cluster.ctl("snapshot", "save", self.copy)
        for batch in range(100):  # as `del` deletes before machine version 6
            last = self.delete(f"cfg/{batch:03}")
        advice = f"undo {last - 99}..{last} --prefix cfg/"
        self.assertEqual(len(self.cluster.ctl(*shlex.split(advice), "--dry-run").stdout.splitlines()), 100_000)
        self.assertEqual(self.cluster.revision(), last)

        one_page = self.cluster.ctl("undo", last)
        self.assertIn(f"only one batch of a deletion of 100000 keys; to undo all of it, run: conclavectl undo {last - 99}..{last}", one_page.stderr)
        whole = self.cluster.ctl(*shlex.split(advice))
        self.assertIn("not atomic", whole.stderr)
        self.assertEqual(len(whole.stdout.splitlines()), 99_000)
        self.assert_content(before)
        self.assertEqual(self.cluster.json(*shlex.split(advice))["already_undone"], 100_000)

        told = self.cluster.ctl("del", "cfg/", "--prefix", "--prev-kv")  # more than one frame holds
        self.assertEqual((told.stdout.partition("\n")[0], len(told.stdout.splitlines())), ("100000", 1 + 200_000))
        self.assertIn(f"to undo this, run: conclavectl undo {self.cluster.revision()} --prefix cfg/", told.stderr)
        self.assertEqual(len(self.cluster.ctl("undo", self.cluster.revision(), "--dry-run").stdout.splitlines()), 100_000)
        self.assertEqual(len(self.part("cfg/").stdout.splitlines()), 1 + 100_000)
        self.assertIn("wrote 100000 keys in 782 transactions", self.part("cfg/", "--apply").stderr)
        self.assert_content(before)
        self.assertIn("Nothing differs.", self.part("cfg/").stdout)

    def test_large_values_come_back_both_ways(self):
        self.fill("big/", 24, 1_000_000, per_request=1)
        self.cluster.ctl("put", "big/largest", input="x" * 1536 * 1024)
        before = self.content()
        self.cluster.ctl("snapshot", "save", self.copy)
        wrong = self.delete("big/")
        self.assertNotIn("only one batch", self.cluster.ctl("undo", wrong).stderr)
        self.assert_content(before)
        self.assertIn("already have their earlier values", self.cluster.ctl("undo", wrong, code=3).stderr)
        self.delete("big/")
        self.part("big/", "--apply")
        self.assert_content(before)


class SmallRequestsTest(Accident):
    member_flags = ("--max-request-bytes", "16KiB")

    def test_batches_shrink_to_the_limit_of_the_member(self):
        self.fill("k/", 200, 4000, per_request=2)
        before = self.content()
        self.cluster.ctl("undo", self.delete("k/"))
        self.assert_content(before)


class UndoTest(Accident):
    def test_a_range_returns_each_key_to_what_it_was_before_the_first_revision(self):
        self.cluster.ctl("put", "a/changed", "good")
        self.cluster.ctl("put", "a/deleted", "good")
        first = self.cluster.revision() + 1
        for words in (("put", "a/changed", "1"), ("put", "a/passing", "x"), ("put", "b", "of somebody else"), ("put", "a/changed", "2"),
                      ("del", "a/passing"), ("del", "a/deleted"), ("put", "a/new", "x")):
            self.cluster.ctl(*words)
        last = self.cluster.revision()
        done = self.cluster.ctl("undo", f"{first}..{last}", "--prefix", "a/")
        self.assertEqual(done.stdout, "restored a/changed\nrestored a/deleted\ndeleted a/new\n")
        self.assertNotIn("not atomic", done.stderr)
        self.assertEqual(self.content(), "a/changed\ngood\na/deleted\ngood\nb\nof somebody else\n")
        for wrong in ("", "0", f"{last}..{first}", f"{first}..", f"..{last}", f"{first}-{last}", f"{first}..999"):
            self.cluster.ctl("undo", wrong, code=2)

    def test_a_key_that_was_changed_since_stops_it_before_any_write(self):
        self.fill("k/", 300)
        wrong = self.delete("k/")
        self.cluster.ctl("put", "k/000299", "newer")
        refused = self.cluster.ctl("undo", wrong, code=3).stderr
        self.assertIn(f"'k/000299' was changed at revision {wrong + 1}", refused)
        self.assertEqual(self.content(), "k/000299\nnewer\n")
        done = self.cluster.json("undo", wrong, "--skip-changed")
        self.assertEqual((done["keys"], done["skipped"], done["transactions"]), (299, 1, 3))
        self.assertEqual(self.content("k/000299"), "k/000299\nnewer\n")

    def test_a_second_run_finishes_after_a_signal_or_a_concurrent_write(self):
        self.fill("some/long/prefix/", 10_000)
        before = self.content()
        wrong = self.delete("some/")
        code, errors = self.disturbed(self.undo_command(wrong), "restored", lambda process: process.send_signal(signal.SIGTERM))
        self.assertEqual(code, 1, errors)
        written = int(re.search(r"interrupted by a signal; only part of the work is done: (\d+) keys", errors)[1])
        self.assertEqual(self.cluster.ctl("get", "some/", "--prefix", "--count-only").stdout, f"{written}\n")

        late = "some/long/prefix/009999"
        code, errors = self.disturbed(self.undo_command(wrong), "restored", lambda _: self.cluster.ctl("put", late, "newer"))
        self.assertEqual(code, 1, errors)
        self.assertRegex(errors, "was modified concurrently; only part of the work is done.*16 of .* left; run the same command again")
        self.assertEqual(self.content(late), f"{late}\nnewer\n")
        self.cluster.ctl("del", late)
        self.assertEqual(self.cluster.json("undo", wrong)["keys"], 16)
        self.assert_content(before)

    def test_keys_return_to_their_lease_unless_it_has_ended(self):
        alive, ended = (self.cluster.json("lease", "grant", "600")["ID"] for _ in range(2))
        self.fill("k/", 200)
        self.cluster.ctl("put", "k/alive", "x", "--lease", alive)
        self.cluster.ctl("put", "k/ended", "x", "--lease", ended)
        wrong = self.delete("k/")
        self.cluster.ctl("lease", "revoke", ended)
        self.assertIn(f"skipped: 'k/ended' was attached to lease {ended}, which has expired or was revoked", self.cluster.ctl("undo", wrong).stderr)
        self.assertEqual(len(self.cluster.keys()), 201)
        self.cluster.ctl("lease", "revoke", alive)
        self.assertEqual(len(self.cluster.keys()), 200)
        self.assertIn("leases that no longer exist", self.cluster.ctl("undo", self.cluster.revision(), code=1).stderr)


class PartTest(Accident):
    def test_a_concurrent_write_is_never_overwritten(self):
        self.fill("some/long/prefix/", 10_000)
        before = self.content()
        self.cluster.ctl("snapshot", "save", self.copy)
        self.delete("some/")
        early, late = "some/long/prefix/000200", "some/long/prefix/009000"
        code, errors = self.disturbed(self.part_command("some/", "--apply"), "put", lambda _: self.cluster.ctl("put", early, "newer"))
        self.assertEqual(code, 1, errors)
        self.assertRegex(errors, "only part of the work is done: 128 keys in 1 transaction.*9872 of 10000 keys left")
        code, errors = self.disturbed(self.part_command("some/", "--apply", "--skip-changed"), "put", lambda _: self.cluster.ctl("put", late, "newer"))
        self.assertEqual(code, 0, errors)
        self.assertIn(f"skipped: '{late}' was modified concurrently", errors)
        self.assertEqual(self.part("some/", "--apply").stdout.splitlines()[1:], [f"put {late}", "Done."])
        self.assert_content(before)

    def test_keys_with_a_lease_come_back_only_on_request_and_while_it_lives(self):
        alive, ended = (self.cluster.json("lease", "grant", "600")["ID"] for _ in range(2))
        for key, lease in (("k/alive", alive), ("k/ended", ended), ("k/detached", ended), ("k/same", alive), ("k/attached", 0)):
            self.cluster.ctl("put", key, "x", "--lease", lease)
        self.cluster.ctl("snapshot", "save", self.copy)
        self.cluster.ctl("del", "k/alive")
        for key, lease in (("k/detached", 0), ("k/attached", alive), ("k/held", alive)):
            self.cluster.ctl("put", key, "x", "--lease", lease)
        self.cluster.ctl("lease", "revoke", ended)
        self.assertEqual(self.part("k/").stdout.splitlines()[1:],
                         [f"leave out k/{name}, which was attached to a lease" for name in ("alive", "detached", "ended")] + ["put k/attached"])
        self.assertEqual(self.part("k/", "--with-leases", "--apply").stdout.splitlines()[3:], ["put k/attached", "put k/alive", "Done."])
        self.cluster.ctl("lease", "revoke", alive)
        self.assertEqual(self.content(), "k/attached\nx\nk/detached\nx\n")

    def test_a_partial_restore_repeats_no_finished_work_unless_its_prefix_names_the_queue(self):
        self.cluster.ctl("queue", "push", "mail", "once")
        self.cluster.ctl("put", "/config", "good")
        self.cluster.ctl("snapshot", "save", self.copy)
        self.cluster.ctl("queue", "pop", "mail")
        self.cluster.ctl("put", "/config", "bad")
        done = self.content("/conclave/")
        self.assertIn("left the keys under '/conclave/' alone", self.part("/", "--apply").stderr)
        self.assertEqual((self.content("/conclave/"), self.content("/config")), (done, "/config\ngood\n"))
        self.part("/conclave/", "--apply")
        self.assertIn("once", self.cluster.ctl("queue", "pop", "mail").stdout)


class TenantsTest(Accident):
    def test_a_user_needs_only_the_own_prefix_and_stays_in_the_own_home(self):
        password = self.folder / "password"
        password.write_text("long enough\n")
        for name in ("root", "ann", "bo"):
            self.cluster.ctl("user", "add", name, "--password-file", password)
            if name != "root":
                self.cluster.ctl("role", "add", name)
                self.cluster.ctl("role", "grant", name, "readwrite", "--prefix", f"{name[0]}/")
            self.cluster.ctl("user", "grant", name, name)
        self.cluster.ctl("user", "home", "bo", "b/")
        root, ann, bo = (("--user", name, "--password-file", password) for name in ("root", "ann", "bo"))
        for prefix in ("a/", "b/cfg/"):
            self.fill(prefix, 1000, 6000)  # more than one response holds
        self.fill("cfg/", 3)
        before = self.content()
        self.cluster.ctl("snapshot", "save", self.copy)
        self.cluster.ctl("auth", "enable")
        for login, prefix in ((ann, "a/"), (bo, "cfg/")):
            self.cluster.ctl(*login, "undo", self.delete(prefix, *login), "--prefix", prefix)
            self.assert_content(before, *root)
            self.delete(prefix, *login)
            self.part(prefix, "--apply", *login)
            self.assert_content(before, *root)
            self.assertIn("Nothing differs.", self.part(prefix, *login).stdout)
        self.assertIn("permission denied", self.part("cfg/", "--apply", *ann, code=1).stderr)


if __name__ == "__main__":
    main()
