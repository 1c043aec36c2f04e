#!/usr/bin/env python3
"""damage_test.py BIN_DIR [TEST...]: damaged files of running and stopped members. EVERY=1 in the environment tries every kind of damage
on every file, instead of one kind on each."""
import base64
import json
import os
import random
import subprocess

from harness import TIMEOUT, Cluster, TestCase, main, retry, wait_for
from harness.refusals import ELECTION

FILES = ["db/values/*", "db/history/*", "db/runs/*", "log/*.segment", "db/state_*.wt", "db/WiredTiger.wt", "db/WiredTiger.turtle", "IDENTITY",
         "MARK", "db/WiredTiger", "PEERS", "TIMES", "BALLAST", "LOCK", "db/WiredTiger.lock", "db/WiredTigerLAS.wt"]


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def flip_at(path, offset, bit=1):
    with path.open("r+b") as file:
        file.seek(offset)
        byte, = file.read(1)
        file.seek(offset)
        file.write(bytes([byte ^ bit]))


def flip(path, dice):
    """Most of some files is zeros that nothing refers to."""
    used = [offset for offset, byte in enumerate(path.read_bytes()) if byte]
    if used:
        flip_at(path, dice.choice(used), 1 << dice.randrange(8))


def cut(path, dice):
    os.truncate(path, dice.randrange(len(path.read_bytes().rstrip(b"\0")) // 2 + 1))


def delete(path, _dice):
    path.unlink()


class Damage(TestCase):
    def deploy(self, members=3, *flags):
        self.cluster = self.own(Cluster(self.programs, members, ["--preallocate-bytes", "1MiB", *flags]))
        self.values = {}
        self.start()
        self.write("old")
        self.past, self.past_values = self.revision, dict(self.values)
        self.write("new")
        self.cluster.settle()
        self.cluster.stop()  # writes the state
        self.start()

    def start(self):
        self.cluster.start()
        self.cluster.await_ready()

    def put(self, key, value):
        body = {"key": encoded(key), "value": encoded(value)}
        self.revision = int(retry("a put", lambda: self.cluster.call(0, "/v3/kv/put", body), ELECTION)["header"]["revision"])
        self.values[key] = value

    def write(self, word):
        for number in range(12):
            self.put(f"k/{number}", f"<{word}-{number}>" + "x" * (3000 if number % 2 else 30))

    def forget_history(self):
        """Pushes it out of every member's memory."""
        for _ in range(10):
            self.cluster.call(0, "/v3/kv/put", {"key": encoded("filler"), "value": encoded("f" * 1_000_000)}, TIMEOUT)
        self.cluster.settle()

    def read(self, member, revision=0):
        found = self.cluster.call(member, "/v3/kv/range", {"key": encoded("k/"), "range_end": encoded("k0"), "revision": revision})
        return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv["value"]).decode() for kv in found["kvs"]}

    def spoil(self, member, text, pattern="**/*"):
        hits = [(path, path.read_bytes().find(text.encode())) for path in member.directory.glob(pattern) if path.is_file()]
        self.assertTrue([flip_at(path, offset + 1) for path, offset in hits if offset >= 0])

    def scrub(self, code=0):
        return {member["member"]: member for member in json.loads(self.cluster.ctl("-w", "json", "scrub", code=code).stdout)["members"]}

    def await_whole(self):
        for member in self.cluster.members:
            member.await_caught_up()
            self.assertEqual(self.read(member), self.values)
        wait_for("all vote", lambda: list(self.cluster.roles().values()) == ["voter"] * len(self.cluster.members))

    def check_files(self, *members):
        self.cluster.kill(*members)
        for member in members:
            self.cluster.ctl("check", member.directory)
        self.cluster.start(*members)
        self.await_whole()
        for member in members:
            self.assertEqual(self.read(member, self.past), self.past_values)

    def damage_each_file(self, stopped):
        self.deploy()
        dice = random.Random(int(os.environ.get("SEED", 1)))
        for number, pattern in enumerate(FILES if "EVERY" in os.environ else FILES[:9]):
            kinds = [flip, cut, delete]
            for kind in kinds if "EVERY" in os.environ else [kinds[(number + stopped) % 3]]:
                member = self.cluster[self.cluster.await_leader() if number % 2 else dice.randrange(3)]
                self.put("k/count", f"{number} {kind.__name__}")
                if stopped:
                    self.assertEqual(member.stop(), 0)
                (member.directory / "SCRUB").unlink(missing_ok=True)  # else this disk would count as failing
                path = max(member.directory.glob(pattern), key=lambda path: (path.stat().st_size, path.name))
                print(f"{kind.__name__} {path}", flush=True)
                kind(path, dice)
                if stopped:
                    member.start()
                    self.await_whole()
                print(self.scrub()[member.name], flush=True)
                self.await_whole()
                self.check_files(member)

    def test_any_file_of_a_running_member(self):
        self.damage_each_file(stopped=False)

    def test_any_file_of_a_stopped_member(self):
        self.damage_each_file(stopped=True)

    def test_a_damaged_byte_that_the_storage_engine_quotes_stays_out_of_the_messages(self):
        self.deploy()
        member = self.cluster[0]
        path = member.directory / "db/WiredTiger.turtle"
        flip_at(path, path.read_bytes().index(b"commit_timestamp") + 1, 0x80)
        self.assertEqual(self.scrub()[member.name]["result"], "mended")
        self.await_whole()
        self.assertIn("c?mmit_timestamp", member.output())

    def test_another_current_value_on_each_member_in_every_file_that_has_it(self):
        self.deploy()
        for number, member in enumerate(self.cluster.members):
            for key in (2 * number, 2 * number + 1):
                self.spoil(member, f"<new-{key}>")
        self.assertEqual({member["result"] for member in self.scrub().values()}, {"mended"})
        self.assertGreater(self.cluster[0].metrics()["conclave_scrub_mended_total"], 0)
        self.check_files(*self.cluster.members)
        self.assertFalse(any((member.directory / "set-aside").exists() for member in self.cluster.members))

    def test_a_leader_gets_old_versions_from_its_only_peer_for_a_member_that_has_lost_its_disk(self):
        self.deploy()
        self.forget_history()
        # The first compaction is purged at once, with the log. The second waits for its purge, and so stays within the oldest row.
        self.cluster.ctl("compact", 3)
        wait_for("the purge", lambda: not any((member.directory / f"log/{1:016x}.segment").exists() for member in self.cluster.members))
        self.cluster.ctl("compact", 5)
        self.cluster.move_leader(0)
        for path in [*self.cluster[0].directory.glob("db/history/*"), *self.cluster[0].directory.glob("db/values/*")]:
            path.unlink()
        self.cluster.kill(2)
        subprocess.run(["rm", "-r", self.cluster[2].directory], check=True)
        self.cluster.start(2)
        self.await_whole()
        self.cluster[0].await_output("scrub done")
        self.check_files(*self.cluster.members)

    def test_an_old_version_without_a_good_copy_costs_only_its_read(self):
        self.deploy(1)
        self.forget_history()
        member = self.cluster[0]
        self.spoil(member, "<old-1>", "db/values/*")
        self.assertIn("is damaged on n1", self.cluster.ctl("get", "k/1", "--rev", self.past, code=1).stderr)
        wait_for("the alarm", lambda: "disk-damaged" in self.cluster.statuses()[0]["alarms"])
        advice = self.scrub(code=1)["n1"]["problem"].split("`")[1].split()
        self.assertIn("wrong checksum", self.cluster.ctl("doctor", code=1).stdout)
        self.assertIn("<old-3>", self.cluster.ctl("get", "k/3", "--rev", self.past).stdout)
        self.cluster.ctl(*advice[1:])
        # The scrub during which the compaction drops the damaged version still names it, as mended.
        self.assertEqual(self.scrub()["n1"]["damaged"], 0)
        self.assertEqual(self.cluster.statuses()[0]["alarms"], [])
        self.assertEqual(self.scrub()["n1"]["problem"], "")

    def test_the_background_scrub_needs_nobody(self):
        self.deploy(1, "--scrub-interval", "1s")
        self.spoil(self.cluster[0], "<new-1>")
        wait_for("the repair", lambda: self.cluster[0].metrics()["conclave_scrub_mended_total"])
        self.check_files(self.cluster[0])
        subprocess.run(["rm", "-r", self.cluster[0].directory / "log"], check=True)
        self.scrub()
        self.check_files(self.cluster[0])

    def test_without_a_majority_the_files_stay_and_a_failing_disk_ends_the_rejoins(self):
        self.deploy()
        member = self.cluster[0]
        self.cluster.kill(0, 1)
        self.spoil(member, "<new-1>", "db/values/*")
        member.launch()
        self.assertEqual(member.process.wait(TIMEOUT), 1)
        self.assertFalse((member.directory / "set-aside").exists())
        self.cluster.start(0, 1)
        for rejoins in (1, 2, 3):
            self.await_whole()
            self.assertEqual("disk-failing" in self.cluster.statuses()[0]["alarms"], rejoins == 3)
            self.assertEqual(member.stop(), 0)
            self.spoil(member, "<new-1>", "db/values/*")
            member.launch()
        member.await_output("its disk is failing")
        (member.directory / "SCRUB").unlink()
        self.await_whole()


if __name__ == "__main__":
    main()
