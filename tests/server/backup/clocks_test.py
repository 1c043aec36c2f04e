#!/usr/bin/env python3
"""clocks_test.py BIN_DIR [NAMES OF TESTS]: one member's time of day is wrong for a while."""
import json
import os
import re
import subprocess
import time
import urllib.request

from harness import TIMEOUT, main, wait_for
from real import BackupTest

HOUR = 3600


class ClocksTest(BackupTest):
    def serve(self, count, *flags):
        library = self.programs.parent / "tests/server/libwrong_clock.so"
        self.assertTrue(library.exists(), f"{library} is missing: build the target wrong_clock")
        environment = {"LD_PRELOAD": str(library), "CONCLAVE_TEST_CLOCKS": str(self.folder),
                       "ASAN_OPTIONS": "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")}
        return self.members("cluster", names=count, flags=flags, environment=environment).serve()

    def set_ahead(self, member, seconds):
        (self.folder / "next").symlink_to(str(seconds))
        (self.folder / "next").replace(self.folder / str(member.process.pid))

    def test_a_member_whose_clock_differs_has_an_alarm_and_its_times_are_not_used(self):
        cluster = self.serve(3)
        wrong = cluster[cluster.await_leader()]
        right = next(member for member in cluster.members if member is not wrong)

        def await_alarm_at(*names):
            expected = {name: name in names for name in cluster.names}
            wait_for(f"clock-skew at {names}", lambda: expected == {
                row.get("name"): "clock-skew" in row.get("alarms", []) for row in cluster.statuses()}, details=cluster.statuses)

        def put_v2(member, key, ttl):
            request = urllib.request.Request(f"{member.url}/v2/keys/{key}", f"value=1&ttl={ttl}".encode(), method="PUT")
            json.load(urllib.request.urlopen(request, timeout=TIMEOUT))

        def has_v2(key):
            return wait_for("a v2 read", lambda: {200: [True], 404: [False]}.get(right.get(f"/v2/keys/{key}?quorum=true")[0]))[0]

        self.set_ahead(wrong, -HOUR)
        await_alarm_at(wrong.name)
        wait_for("the doctor's report", lambda: f"{wrong.name} has the alarm clock-skew" in cluster.ctl("doctor", code=None).stdout)
        wait_for("a TTL by the others' clocks", lambda: put_v2(wrong, "long", 1800) or has_v2("long") and json.loads(
            right.get("/v2/keys/long?quorum=true")[1]).get("node", {}).get("ttl", 0) > 1000)
        self.assertIn("times may be wrong", cluster.ctl("log", "k", endpoints=wrong.endpoint).stderr)
        self.assertNotIn("times may be wrong", cluster.ctl("log", "k").stderr)

        put_v2(right, "short", 1)
        wait_for("the expiry", lambda: not has_v2("short"))
        self.set_ahead(wrong, HOUR)
        put_v2(right, "short", 1)
        wait_for("the expiry", lambda: not has_v2("short"))
        self.assertTrue(has_v2("long"))
        self.set_ahead(wrong, 0)
        await_alarm_at()

    def test_a_timed_wait_does_not_follow_the_time_of_day(self):
        """The kernel's clock is not ahead, so a deadline by the time of day would be an hour away, as after a step back."""
        environment = {"LD_PRELOAD": str(self.programs.parent / "tests/server/libwrong_clock.so"), "CONCLAVE_TEST_CLOCKS": str(self.folder),
                       "ASAN_OPTIONS": "verify_asan_link_order=0"}
        ran = subprocess.run([self.programs / "timed_wait"], env=environment, capture_output=True, text=True, timeout=TIMEOUT, check=True,
                             preexec_fn=lambda: (self.folder / str(os.getpid())).symlink_to(str(HOUR)))
        self.assertGreater(int(ran.stdout), time.time() + HOUR / 2)

    def test_a_scrub_reads_the_files_again_after_the_clock_was_ahead(self):
        cluster = self.serve(1)
        self.set_ahead(cluster[0], HOUR)
        self.assertIn("n1: sound", cluster.ctl("scrub").stdout)
        self.set_ahead(cluster[0], 0)
        (cluster[0].directory / "IDENTITY").write_text("damaged")
        self.assertIn("n1: mended", cluster.ctl("scrub").stdout)

    def test_a_restore_by_time_deletes_no_good_key_after_the_clock_was_ahead(self):
        place = self.folder / "backup"
        cluster = self.serve(1, "--backup-to", place)
        for key, ahead in (("before", 0), ("during", HOUR), ("after", 0)):
            self.set_ahead(cluster[0], ahead)
            cluster.ctl("put", f"cfg/{key}", "1")
            self.await_shipped(place, cluster.revision())
        ran = subprocess.run([self.programs / "conclave-restore", "--from", place, "--to-time", f"@{int(time.time()) + 1}", "--prefix",
                              "cfg/", "--apply", "--endpoints", cluster.endpoints()], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(len(cluster.keys("cfg/")), 3)
        self.assertNotEqual(ran.returncode, 0)
        self.assertEqual(re.findall(r"ahead until then, use --to-revision (\d+)", ran.stderr), [str(cluster.revision())], ran.stderr)


if __name__ == "__main__":
    main()
