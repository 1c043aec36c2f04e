#!/usr/bin/env python3
"""small_machine_test.py BIN_DIR [TEST...]: members with little memory, and the locks of others beside very large requests."""
import concurrent.futures
import itertools
import pathlib
import re
import time

import conclave

from harness import TIMEOUT, Cluster, Group, Load, TestCase, main, retry, wait_for

MIB = 1 << 20


def anonymous_memory(member):
    return 1024 * int(re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{member.pid}/status").read_text())[1])


class SmallMachine(TestCase):
    def start(self, *flags):
        self.cluster = self.own(Cluster(self.programs, 1, ["--preallocate-bytes", "4MiB", *flags]))
        self.member = self.cluster[0]
        self.cluster.start()
        self.client = self.enterContext(conclave.Client(self.member.endpoint, timeout=TIMEOUT))
        self.numbers = itertools.count()

    def put_keys(self, count, key_bytes=16):
        for _ in range(count // 100):
            self.client.txn([], [conclave.Put(f"big/{next(self.numbers)}/".ljust(key_bytes, "k"), "v" * 40) for _ in range(100)])

    def check_deletion_fits(self, key_bytes):
        def fill():
            with self.assertRaises(conclave.NoSpaceError):
                self.put_keys(2_000_000, key_bytes)
            return int(self.cluster.call(0, "/v3/kv/range", {"key": "YmlnLw==", "range_end": "YmlnMA==", "count_only": True})["count"])

        limit = 96 * MIB
        self.start("--memory-max", limit)
        # A fast writer's buffers count too, so the first refusal may pass.
        wait_for("the member is full", lambda: fill() * (key_bytes + 200) > limit // 8)
        watchers = self.own(Group())
        for prefix in "b", "bi", "big", "big/", "big/1", "big/2":  # each different watch could take a copy of the events
            watchers.spawn(f"watch-{prefix.replace('/', '-')}", [self.cluster.program("conclavectl"), "--endpoints", self.member.endpoint, "watch", "--prefix", prefix])
        wait_for("the watches begin", lambda: self.member.metrics()["conclave_watches"] == 6)
        samples = Load(lambda _: anonymous_memory(self.member), 0.005)
        self.addCleanup(samples.stop)
        deleted = self.cluster.json("del", "--prefix", "big/")["deleted"]
        self.assertGreater(deleted * (key_bytes + 200), limit // 8)
        watchers.kill()
        self.cluster.kill()  # the next start applies the delete again
        self.cluster.start()
        retry("a put", lambda: self.cluster.ctl("put", "more", "1"), "no space")
        self.assertLess(max(samples.values()), limit)

    def test_a_member_can_delete_all_the_short_keys_that_it_has_accepted(self):
        self.check_deletion_fits(16)

    def test_a_member_can_delete_all_the_long_keys_that_it_has_accepted(self):
        self.check_deletion_fits(1000)

    def test_transactions_over_many_keys_neither_keep_a_dead_lease_nor_end_a_live_one(self):
        self.start()
        self.put_keys(60_000)
        live = self.client.lease(10)
        self.client.put("dead", "x", lease=self.client.grant_lease(5))
        granted = time.monotonic()
        unchanged = {"key": "YmlnLw==", "range_end": "YmlnMA==", "target": "MOD", "result": "LESS", "mod_revision": 1 << 40}
        request = {"compare": [unchanged], "success": [{"request_put": {"key": "eA=="}}]}
        callers = [Load(lambda _: self.cluster.call(0, "/v3/kv/txn", request, TIMEOUT)["succeeded"], 0) for _ in range(8)]
        with concurrent.futures.ThreadPoolExecutor(len(callers)) as pool:
            try:
                wait_for("the dead lease ends", lambda: self.client.get("dead") is None)
                lived = time.monotonic() - granted
            finally:
                pool.map(Load.stop, callers)
        self.assertLess(lived, 10)
        self.assertEqual([(caller.failures, set(caller.values())) for caller in callers], [([], {True})] * len(callers))
        self.assertFalse(live.lost.is_set())


if __name__ == "__main__":
    main()
