#!/usr/bin/python3
"""drill_test.py BIN_DIR [TEST...]: every client goes through the same events, once knowing a single member and once knowing all.

No call may fail, and no lock, wait or watch may end. Each exception is an argument of `finish`, with its reason beside it.
"""
import concurrent.futures
import os
import time
import unittest

import conclave
from drivers import NATIVE
from harness import TIMEOUT, hanging, main, wait_for
from participant import Participant
from stage import ETCD, LONG_TTL, THIN, Scenario, report_missing_etcd_client

# ./dev asan and ./dev tsan both set this variable.
needs_full_speed = unittest.skipIf("TSAN_OPTIONS" in os.environ, "it writes hundreds of megabytes within its timeouts, and a sanitizer is too slow for that")
# It sends a put without an id, so it cannot repeat one whose outcome the member does not learn or cannot deliver.
WITHOUT_WRITE_IDS = ("etcd",)
SLOW_FLUSH = 3  # seconds
MEGABYTE = b"x" * 2**20


class Drill(Scenario):
    languages = (*ETCD, *NATIVE, *THIN)

    def begin(self, at_leader=False, knowing=("one", "all"), ttl=LONG_TTL):
        """Each client knows `self.member`, alone or as the first of its list."""
        report_missing_etcd_client()
        self.start_cluster()
        self.member = self.cluster[(self.cluster.await_leader() + (not at_leader)) % 3]
        self.others = [member for member in self.cluster.members if member is not self.member]
        known = {"one": [self.member], "all": [self.member, *self.others]}
        drivers = [self.connect(self.start_driver(language, f"knows-{which}"), ttl, members=known[which], timeout=TIMEOUT, follow_leader=False)
                   for language in self.languages for which in knowing]
        rivals = {rival.language: rival for rival in self.drivers(*ETCD, "cpp", ttl=ttl, members=self.others)}  # etcd's Mutex has keys of its own
        self.participants = []
        for driver in [connect.wait().driver for connect in drivers]:
            self.participants.append(Participant(driver, rivals.get(driver.language, rivals["cpp"])))
            self.addCleanup(self.participants[-1].load.stop)
        wait_for("every client waits", lambda: len(self.read("wanted/") | self.read("/conclave/lock/wanted/")) == 2 * len(drivers))
        self.advance()

    def read(self, prefix):
        return self.cluster.read(prefix, self.others[0])

    def advance(self):
        """Waits until each client has made a few more writes."""
        for one, before in [(one, len(one.acknowledged)) for one in self.participants]:
            wait_for(f"{one.driver.name} writes on", lambda: one.check_running() and len(one.acknowledged) >= before + 4)

    def finish(self, unknown_at=(), unknown_max=1):
        self.advance()
        for one in self.participants:
            with self.subTest(one.driver.name):
                one.finish(self.read, unknown_max if one.driver.language in unknown_at else 0)

    def bystander(self, member):
        return self.enterContext(conclave.Client(member.endpoint, follow_leader=False, timeout=TIMEOUT))

    def leave_member_behind(self):
        """The leader stops sending to a follower that has not acknowledged some dozens of entries."""
        client = self.bystander(self.others[0])
        wait_for("the member falls behind", lambda: [client.put("traffic", "") for _ in range(20)] and "sending clients on" in self.member.output())

    def run_until(self, moment):
        wait_for("the fault has lasted", lambda: all(one.check_running() for one in self.participants) and time.monotonic() > moment)

    def test_slow_flush_at_a_follower(self):
        self.begin()
        with hanging(self.member.disk):
            self.leave_member_behind()
            self.run_until(time.monotonic() + SLOW_FLUSH)
        self.finish()

    def test_slow_flush_at_the_leader(self):
        self.begin(at_leader=True)
        with hanging(self.member.disk):
            wait_for("a flush waits", self.member.disk.delayed_threads)
            self.run_until(time.monotonic() + SLOW_FLUSH)
        self.finish()

    def test_clients_leave_a_member_whose_disk_hangs_for_good(self):
        ttl = 12
        self.begin(knowing=["all"], ttl=ttl)
        with hanging(self.member.disk):
            self.leave_member_behind()
            self.run_until(time.monotonic() + ttl)
            self.finish(unknown_at=WITHOUT_WRITE_IDS)  # the member never sees the entry of a write that it had forwarded

    def test_holders_outlast_their_ttl_while_all_disks_hang(self):
        ttl = 10
        self.start_cluster()
        holds = [driver.send("lock", name=driver.name).wait() for driver in self.drivers(*NATIVE, *THIN, ttl=ttl)]
        with hanging(*(member.disk for member in self.cluster.members)):
            end = time.monotonic() + 1.5 * ttl
            wait_for("the fault has lasted", lambda: time.monotonic() > end)
        for hold in holds:
            self.assertTrue(hold.send("held")["held"], hold.driver.name)

    @needs_full_speed
    def test_snapshot_that_loads(self):
        def has_dropped_entry(member):
            metrics = member.metrics()
            return metrics["conclave_raft_last_index"] - metrics["conclave_raft_log_entries"] > needed

        # A state above 64 MiB is dropped before the next one loads, and the member serves nobody meanwhile.
        self.begin(ttl=90)
        client = self.bystander(self.others[0])
        for number in range(70):
            client.put(f"large/{number}", MEGABYTE)
        self.cluster.settle()
        self.member.pause()
        self.addCleanup(self.member.resume)
        for _ in range(100):  # more than the leader sends without an acknowledgement
            client.put("traffic", "")
        needed = self.others[0].metrics()["conclave_raft_last_index"]
        # The condition is false, so these writes fill the log but not the state.
        padding = [conclave.Compare.mod_revision("absent", "==", 1)], [conclave.Put("absent", MEGABYTE)]
        wait_for("the others cut their logs", lambda: [client.txn(*padding) for _ in range(10)] and all(map(has_dropped_entry, self.others)))
        self.member.resume()
        self.member.await_output("snapshot installed")
        self.finish(unknown_at=WITHOUT_WRITE_IDS)  # a snapshot does not have the results of the entries that it replaces

    @needs_full_speed
    def test_overload(self):
        self.begin()
        # Each connection sends 4 MiB ahead, and the member queues 64 MiB.
        greedy = [self.bystander(self.member) for _ in range(24)]
        with concurrent.futures.ThreadPoolExecutor(4 * len(greedy)) as pool:
            def flood():
                list(pool.map(lambda client: client.put("flood", MEGABYTE[:1_000_000]), 4 * greedy))
                return "limit reached" in self.member.output()

            for member in self.cluster.members:
                member.disk.delay(0.03)
            wait_for("the member refuses the greedy clients", flood)
        self.finish()

    def test_handovers(self):
        self.begin(at_leader=True)
        for member in *self.others, self.member:
            self.cluster.hand_over(member.name)
            self.advance()
        self.finish()

    def test_rolling_restart(self):
        self.begin()
        for member in self.member, *self.others:
            self.assertEqual(member.stop(), 0)
            member.start()
            self.advance()
        self.finish()

    def test_killed_members(self):
        self.begin()
        for member in self.member, *self.others:
            self.cluster.kill(member)
            member.start()
            self.advance()
        self.finish(unknown_at=WITHOUT_WRITE_IDS, unknown_max=3)  # a response dies with its member


if __name__ == "__main__":
    main()
