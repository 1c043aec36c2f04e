#!/usr/bin/env python3
"""snapshot_test.py BIN_DIR: copies in files, what damages them, and clusters that are made of them."""
import random
import shutil
import subprocess
import time

from harness import Load, Network, main, wait_for
from real import BackupTest


class SnapshotTest(BackupTest):
    def fill(self, cluster, count=60, size=100_000):
        """Some megabytes, so that a copy takes many pieces."""
        for number in range(count):
            cluster.ctl("put", f"k{number:03}", input=chr(97 + number % 26) * size)

    def test_two_snapshots_of_the_same_state_verify(self):
        cluster = self.members("old", names=["n1"]).serve()
        self.fill(cluster, 8, 1_000_000)
        for name in ("first", "second"):  # of the same state, while the image of the first may still be going
            self.assertEqual(cluster.json("snapshot", "save", self.folder / name), cluster.json("snapshot", "verify", self.folder / name))

    def test_a_copy_makes_a_new_cluster_that_goes_on(self):
        old = self.members("old").serve()
        self.fill(old, 5, 1000)
        old.ctl("put", "k000", "changed")
        old.ctl("del", "k001")
        lease = old.json("lease", "grant", "600")["ID"]
        old.ctl("put", "leased", "x", "--lease", lease)
        granted = time.monotonic()
        left = old.json("lease", "timetolive", lease)["TTL"]  # before the copy, which keeps the time that was left at its moment
        copy = self.folder / "copy"
        shown = old.json("snapshot", "save", copy)
        self.assertEqual(shown["revision"], old.revision())
        self.assertEqual(shown["keys"], 5)
        self.assertEqual(copy.stat().st_mode & 0o777, 0o600)
        self.assertEqual(old.json("snapshot", "status", copy), shown)
        self.assertEqual(old.json("snapshot", "verify", copy), shown)
        before = old.keys()
        old.kill()

        new = self.members("new", token="after")
        self.restore(copy, new)
        new.serve()
        self.assertEqual(new.keys(), before)
        self.assertGreaterEqual(new.revision(), shown["revision"] + 1_000_000_000)
        now = new.json("lease", "timetolive", lease)["TTL"]
        self.assertLessEqual(now, left + 1)
        self.assertGreater(now, left - (time.monotonic() - granted) - 30)
        # A watch from a revision that only the old cluster had is told so.
        told = new.ctl("watch", "k000", "--rev", shown["revision"] + 5, code=None)
        self.assertIn("compacted", told.stderr)
        new.ctl("put", "k000", "and on")
        self.assertEqual(new.ctl("get", "k000", "--print-value-only").stdout, "and on\n")
        for name in new.names:
            self.assertNotIn("error", new[name].log())

    def test_a_new_cluster_has_another_number(self):
        old = self.members("old", names=["n1"]).serve()
        copy = self.folder / "copy"
        old.ctl("snapshot", "save", copy)
        before = old.json("get", "k")["header"]["cluster_id"]
        old.kill()
        self.assertIn("is already a data directory", self.restore(copy, old, code=1).stderr)
        shutil.rmtree(old.folder / "n1")
        self.restore(copy, old)  # the same token, names and addresses
        self.assertNotEqual(old.serve().json("get", "k")["header"]["cluster_id"], before)

    def test_a_copy_goes_on_after_broken_connections(self):
        cluster = self.members("one", names=["n1"]).serve()
        self.fill(cluster)
        network = self.enterContext(Network(break_after=1_500_000))
        copy = self.folder / "copy"
        cluster.ctl("snapshot", "save", copy, endpoints=network.relay("n1", cluster["n1"].client))
        self.assertGreater(len(network.connections), 4)
        self.assertEqual(cluster.json("snapshot", "verify", copy)["keys"], 60)

    def test_there_is_no_half_copy_when_the_member_dies(self):
        cluster = self.members("one", names=["n1"]).serve()
        self.fill(cluster)
        copy = self.folder / "copy"
        saving = subprocess.Popen([self.programs / "conclavectl", "--endpoints", cluster.endpoints(), "--timeout", "1s", "snapshot", "save", copy],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        part = self.folder / "copy.part"
        wait_for("a copy that is being made", lambda: part.exists() or saving.poll() is not None)
        cluster.kill()
        _, errors = saving.communicate(timeout=60)
        self.assertFalse(part.exists())
        self.assertEqual(copy.exists(), saving.returncode == 0, errors)

    def test_each_changed_byte_is_found_and_nothing_is_written(self):
        cluster = self.members("one", names=["n1"]).serve()
        self.fill(cluster, 20)
        copy = self.folder / "copy"
        cluster.ctl("snapshot", "save", copy)
        good = copy.read_bytes()
        chance = random.Random(26)
        new = self.members("new", token="after")
        for _ in range(20):
            at = chance.randrange(len(good))
            copy.write_bytes(good[:at] + bytes([good[at] ^ 1 << chance.randrange(8)]) + good[at + 1:])
            with self.subTest(at=at):
                found = cluster.ctl("snapshot", "verify", copy, code=1).stderr
                self.assertRegex(found, f"{copy}: at byte [0-9]+: ")
                self.assertIn("at byte", self.restore(copy, new, code=1).stderr)
                self.assertEqual(list(new.folder.iterdir()), [])

    def test_a_part_is_brought_back_into_a_running_cluster(self):
        cluster = self.members("one", names=["n1"]).serve()
        for key in ("a/1", "a/2", "b"):
            cluster.ctl("put", key, "good")
        copy = self.folder / "copy"
        cluster.ctl("snapshot", "save", copy)
        cluster.ctl("put", "a/1", "wrong")
        cluster.ctl("del", "a/2")
        cluster.ctl("put", "a/3", "wrong")
        cluster.ctl("put", "b", "newer")
        before = cluster.revision()

        def part(*flags):
            command = [self.programs / "conclave-restore", "--from", copy, "--prefix", "a/", "--endpoints", cluster.endpoints(), *flags]
            return subprocess.run(command, capture_output=True, timeout=60, text=True, check=True).stdout.splitlines()[1:]

        steps = ["put a/1", "delete a/3", "put a/2"]
        self.assertEqual(part(), steps)
        self.assertEqual(cluster.revision(), before)
        self.assertEqual(part("--apply"), [*steps, "Done."])
        self.assertEqual(cluster.revision(), before + 1)
        self.assertEqual(cluster.ctl("get", "", "--prefix").stdout, "a/1\ngood\na/2\ngood\nb\nnewer\n")
        self.assertEqual(part(), ["Nothing differs."])

    def test_writes_go_on_while_a_copy_is_made_and_it_is_of_one_revision(self):
        cluster = self.members("three").serve()
        self.fill(cluster, 20)
        writes = Load(lambda number: cluster.ctl("txn", input=f"\nput a {number}\nput z {number}\n\n"), 0)  # both keys always have the same value
        self.addCleanup(writes.stop)
        copy = self.folder / "copy"
        wait_for("the first write", lambda: "a" in cluster.ctl("get", "a").stdout)
        cluster.ctl("snapshot", "save", copy)
        writes.stop()
        self.assertEqual(writes.failures, [])
        new = self.members("new", names=["n1"], token="after")
        self.restore(copy, new)
        new.serve()
        keys = new.keys()
        self.assertEqual(keys["YQ=="]["value"], keys["eg=="]["value"])
        self.assertEqual(keys["YQ=="]["mod_revision"], keys["eg=="]["mod_revision"])


if __name__ == "__main__":
    main()
