#!/usr/bin/env python3
"""continuous_test.py BIN_DIR [NAMES OF TESTS]: a backup that is never more than a second behind, and every moment of it.

CONCLAVE_ROUNDS=20 repeats the loss of everything so often, CONCLAVE_SEED=N begins with another seed. CONCLAVE_AWAY=600 keeps the bucket away
for so many seconds.
"""
import json
import os
import random
import re
import shutil
import subprocess
import time

from bucket import CREDENTIALS, Bucket, installed
from harness import Writer, decode, main, resident, wait_for
from real import BackupTest

ROUNDS = int(os.environ.get("CONCLAVE_ROUNDS", "1"))
SEED = int(os.environ.get("CONCLAVE_SEED", "26"))
BEHIND = "conclave_backup_behind_seconds"
AWAY_SECONDS = os.environ.get("CONCLAVE_AWAY", "3")


def text_of(moment):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment)) + f".{int(moment * 1000) % 1000:03}Z"


class Continuous(BackupTest):
    def bucket(self):
        bucket = Bucket(installed(), self.folder / "bucket")
        self.addCleanup(bucket.close)
        return bucket

    def restored(self, place, name, *flags, **how):
        """(revision, keys) of a cluster of one that is made of the backup, and gone again."""
        new = self.members(name, names=["one"], token=name, **how)
        said = self.restore(place, new, *flags).stdout
        revision = int(re.search("state is that of revision ([0-9]+)", said)[1])
        new.serve()
        keys = new.keys("w")
        new.kill()
        shutil.rmtree(new.folder)
        return revision, keys


def random_write(seed, thread, number):
    chance = random.Random(f"{seed} {thread} {number}")
    value = None if chance.random() < 0.1 else f"{thread}-{number}" + "x" * chance.choice([0, 10, 3000])
    return f"w{thread}/{chance.randrange(40)}", value


def plain(keys, unsure):
    """Converts the result of Members.keys to the form of Writer.state_at."""
    found = {decode(key): decode(row.get("value", "")) for key, row in keys.items()}
    return {key: value for key, value in found.items() if key.startswith("w") and key not in unsure}


class Moments(Continuous):
    """These bound times to a second, and run alone."""

    def lose_everything(self, place, seed, flags=(), **how):
        chance = random.Random(seed)
        old = self.members(f"old{seed}", token=f"old{seed}",
                           flags=["--backup-to", place, "--backup-copy-every", "2s", *flags], **how).serve()
        self.await_shipped(place, 0, *flags, **how)  # it reaches back to its first copy, and no further
        writers = Writer(old, 4, lambda thread, number: random_write(seed, thread, number), timeout=3)
        self.addCleanup(writers.stop)
        killed = chance.choice(old.names)
        end = time.monotonic() + 4 + 4 * chance.random()
        while time.monotonic() < end:
            time.sleep(1)  # load takes time
            if killed and chance.random() < 0.4:
                old.kill(killed)
                old.launch(killed)
                killed = None
        lost_at = time.time()
        old.kill()
        writers.stop()
        shutil.rmtree(old.folder)
        unsure = writers.uncertain

        revision, keys = self.restored(place, f"new{seed}", *flags[-2:], **how)
        self.assertEqual(plain(keys, unsure), writers.state_at(revision))
        written = writers.writes
        missing = [row for row in written if row.revision > revision and row.acknowledged < lost_at - 1]
        self.assertEqual(missing, [], "acknowledged more than a second before")
        self.assertGreater(len(written), 50)
        self.assertLess(len(unsure), len({row.key for row in written}) / 2, "too few keys are left to compare")
        for number in range(3):
            at = chance.choice([row.revision for row in written if row.revision <= revision])
            reached, then = self.restored(place, f"at{seed}-{number}", "--to-revision", at, *flags[-2:], **how)
            self.assertEqual(reached, at)
            self.assertEqual(plain(then, unsure), writers.state_at(at))
            moment = chance.uniform(written[0].acknowledged, lost_at - 1)
            reached, then = self.restored(place, f"then{seed}-{number}", "--to-time", text_of(moment), *flags[-2:], **how)
            self.assertEqual(plain(then, unsure), writers.state_at(reached))
            wrong = [row for row in written if (row.acknowledged < moment - 1 if row.revision > reached else row.sent > moment + 1)]
            self.assertEqual(wrong, [], f"more than a second away from {moment}")

    def test_everything_is_lost_at_a_random_moment(self):
        for seed in range(SEED, SEED + ROUNDS):
            with self.subTest(seed=seed):
                self.lose_everything(self.folder / f"backup{seed}", seed)

    def test_everything_is_lost_but_a_bucket(self):
        bucket = self.bucket()
        for seed in range(SEED, SEED + ROUNDS):
            with self.subTest(seed=seed):
                self.lose_everything(f"s3://backups/of/{seed}", seed, ("--backup-endpoint", bucket.endpoint), environment=CREDENTIALS)

    def test_a_time_is_that_of_the_writes(self):
        place = self.folder / "backup"
        cluster = self.members("timed", names=["n1"], flags=["--backup-to", place]).serve()
        wait_for("a copy", lambda: any("end" in file.name for file in place.glob("copy-*")))
        times = []
        for number in range(4):
            cluster.ctl("put", "w", number)
            time.sleep(0.6)  # so that there is a moment between two writes
            times.append(time.time())
            time.sleep(0.6)
        self.await_shipped(place, cluster.revision())
        cluster.kill()
        for number, at in enumerate(times):
            _, keys = self.restored(place, f"then{number}", "--to-time", text_of(at))
            self.assertEqual(plain(keys, set()), {"w": str(number)})


class Faults(Continuous):
    def behind(self, cluster):
        """Infinite while the member keeps no backup."""
        return cluster[0].metrics().get(BEHIND, float("inf"))

    def test_a_bucket_that_fails_in_every_way_holds_up_nothing(self):
        bucket = self.bucket()
        place = "s3://backups/faults"
        flags = ["--backup-to", place, "--backup-endpoint", bucket.endpoint]
        login = self.folder / "credentials"

        def write_login(secret):
            login.write_text(f"[default]\naws_access_key_id = nobody\n\n[backup]\naws_access_key_id = S3RVER\naws_secret_access_key = {secret}\n")

        write_login("S3RVER")
        found = {"AWS_SHARED_CREDENTIALS_FILE": str(login), "AWS_PROFILE": "backup", "AWS_REGION": "eu-north-1"}
        cluster = self.members("faults", names=["n1"], flags=flags, environment=found).serve()
        wait_for("a backup that is up to date", lambda: self.behind(cluster) < 1)
        for number, mode in enumerate(["late", "500", "503", "half", "refusing", "away"]):
            with self.subTest(mode):
                bucket.mode = "well" if mode == "refusing" else mode
                write_login("WRONG" if mode == "refusing" else "S3RVER")
                asked = bucket.requests
                began = time.monotonic()
                cluster.ctl("put", f"w/{mode}", number)
                self.assertLess(time.monotonic() - began, 5)
                wait_for("a request that meets it", lambda before=asked: bucket.requests > before)
                if mode not in ("late", "half"):
                    wait_for("a line that says so", lambda: cluster["n1"].log().count("backup fails") > cluster["n1"].log().count("backup goes on"))
                bucket.mode = "well"
                write_login("S3RVER")
                wait_for("a backup that has caught up", lambda: self.behind(cluster) < 1)
        last = cluster.revision()
        cluster["n1"].await_output("backup goes on")
        self.await_shipped(place, last, "--backup-endpoint", bucket.endpoint, environment=CREDENTIALS)
        cluster.kill()
        revision, keys = self.restored(place, "after", "--backup-endpoint", bucket.endpoint, environment=CREDENTIALS)
        self.assertEqual(revision, last)
        self.assertEqual(len(keys), 6)

    def test_nothing_piles_up_in_memory_while_the_bucket_is_away(self):
        bucket = self.bucket()
        place, flags = "s3://backups/away", ("--backup-endpoint", bucket.endpoint)
        cluster = self.members("away", names=["n1"], flags=["--backup-to", place, *flags], environment=CREDENTIALS).serve()
        self.await_shipped(place, 0, *flags, environment=CREDENTIALS)

        def peak_mib():
            return resident(cluster[0].pid, peak=True) >> 20

        before = peak_mib()
        bucket.mode = "away"
        load = [self.programs / "conclave-bench", "put", "--endpoints", cluster.endpoints(), "--prefix", "w/", "--keys", "100", "--value-size", "4000",
                "--rate", "200", "--duration", AWAY_SECONDS, "--json"]
        self.assertEqual(json.loads(subprocess.check_output(load))["errors"], 0)
        self.assertGreater(cluster[0].metrics()[BEHIND], float(AWAY_SECONDS) - 2)
        wait_for("a request that has used up its retries", lambda: "backup fails" in cluster["n1"].log())
        bucket.mode = "well"
        wait_for("a backup that has caught up and says so", lambda: self.behind(cluster) < 1 and "backup goes on" in cluster["n1"].log())
        print(f"the member had {before} MiB, and at most {peak_mib()}")
        self.assertLess(peak_mib() - before, 256)
        keys = cluster.keys("w")
        cluster.kill()
        self.assertEqual(self.restored(place, "after", *flags, environment=CREDENTIALS)[1], keys)

    def test_it_is_declared_encrypted_moved_and_stopped_while_the_cluster_runs(self):
        cluster = self.members("declared").serve()
        keys = {name: self.folder / f"{name}.key" for name in ("right", "wrong")}
        for name, file in keys.items():
            file.write_text(name.encode().hex().ljust(64, "0") + "\r\n")

        def declare(place, **more):
            lines = [f'backup-to = "{place}"', *(f'{key.replace("_", "-")} = "{value}"' for key, value in more.items())]
            (self.folder / "cluster.toml").write_text("\n".join(lines))
            return cluster.ctl("cluster", "apply", self.folder / "cluster.toml", code=None)

        self.assertIn("absolute path", declare("relative").stderr)
        first, second = self.folder / "first", self.folder / "second"
        declare(first)
        cluster.ctl("put", "w", "one")
        self.await_shipped(first, cluster.revision())
        declare(second, backup_key_file=keys["right"])
        cluster.ctl("put", "w", "nobody may read this")
        last = cluster.revision()
        self.await_shipped(second, last, "--key-file", keys["right"])
        self.assertEqual([file.name for file in second.iterdir() if b"nobody" in file.read_bytes()], [])
        declare("off")
        wait_for("a member that keeps none any more", lambda: not any(BEHIND in member.metrics() for member in cluster.members))
        cluster.ctl("put", "w", "after")
        cluster.kill()
        for flags, why in (((), "no key file"), (("--key-file", keys["wrong"]), "the key file has the key")):
            refused = self.restore(second, self.members("refused", names=["one"], token="refused"), *flags, code=1)
            self.assertIn(why, refused.stderr)
        revision, found = self.restored(second, "after", "--key-file", keys["right"])
        self.assertEqual((revision, plain(found, set())), (last, {"w": "nobody may read this"}))

    def test_damage_is_found_and_what_is_before_it_can_be_restored(self):
        place = self.folder / "backup"
        cluster = self.members("damaged", names=["n1"], flags=["--backup-to", place]).serve()
        wait_for("a copy", lambda: any("end" in file.name for file in place.glob("copy-*")))
        cluster.ctl("put", "w1", "before")
        before = cluster.revision()
        self.await_shipped(place, before)
        cluster.kill()
        cluster.serve()  # a new leader begins a new segment
        cluster.ctl("put", "w2", "after")
        self.await_shipped(place, cluster.revision())
        self.assertGreater(len(list(place.glob("log-*"))), 1)
        cluster.kill()
        damaged = max(place.glob("log-*"))
        good = damaged.read_bytes()
        damaged.write_bytes(good[:60] + bytes([good[60] ^ 1]) + good[61:])
        new = self.members("new", names=["one"], token="new")
        refused = self.restore(place, new, code=1).stderr
        self.assertRegex(refused, f"{damaged}: at byte [0-9]+: .*--to-revision {before}")
        self.assertEqual(list(new.folder.iterdir()), [])
        revision, keys = self.restored(place, "rest", "--to-revision", before)
        self.assertEqual((revision, len(keys)), (before, 1))


if __name__ == "__main__":
    main()
