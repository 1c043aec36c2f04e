#!/usr/bin/env python3
"""hung_disks_test.py BIN_DIR [TEST...]: leases, health checks and clients while flushes hang."""
import concurrent.futures
import threading
import time
import urllib.error

from harness import Cluster, Network, TestCase, encode, hanging, main, wait_for
from harness.fixtures import ClusterTest

TTL = 8  # seconds


class HungDisks(ClusterTest):
    def setUp(self):
        super().setUp()
        self.start(3, slow_disks=True)


class NothingCommits(HungDisks):
    def renew_on_stream(self, member, lease):
        """Renews each second until the test ends. The returned future is done before that only if a renewal failed."""
        stream, ended = self.stream(member, "/v3/lease/keepalive"), threading.Event()

        def renew():
            stream.request({"ID": str(lease.id)})
            self.assertIn(int(stream.result().get("TTL", 0)), range(1, TTL + 1), f"the TTL from {member.name}")

        def keep_renewing():
            while not ended.wait(1):
                renew()

        # Only its second request tells a long-lived stream from a single renewal.
        renew()
        renew()
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        self.addCleanup(ended.set)
        return pool.submit(keep_renewing)

    def hold_leases(self):
        """One native lease and one on a stream, at the leader and at a follower. Each has a key."""
        self.leases, self.renewers, self.keys = [], [], []
        for member in self.leader, self.followers[0]:
            client = self.client(member)
            native, streamed = client.lease(TTL), client.grant_lease(TTL)
            self.leases.append(native)
            self.renewers.append(self.renew_on_stream(member, streamed))
            for key, lease in (f"native/{member.name}", native), (f"stream/{member.name}", streamed):
                client.put(key, "held", lease=lease)
                self.keys.append(key)

    def check_held(self):
        for renewer in self.renewers:
            if renewer.done():
                renewer.result()
        self.assertEqual([lease.lost.is_set() for lease in self.leases], [False, False], "native leases lost at [leader, follower]")
        return True

    def await_alarm(self, value):
        for member in self.cluster.members:
            wait_for(f"commit-stalled is {value} at {member.name}",
                     lambda: self.check_held() and member.metrics().get('conclave_alarm{alarm="commit-stalled"}', 0) == value)

    def check_stall_is_reported(self):
        self.await_alarm(1)
        wait_for("a leader logs the stall", lambda: any("nothing commits" in member.output() for member in self.cluster.members))
        for member in self.cluster.members:
            self.assertEqual(member.get("/health")[0], 503, member.name)
            for path in "/readyz", "/livez", "/health?serializable=true":
                wait_for(f"{path} passes at {member.name}", lambda: member.get(path)[0] == 200, details=lambda: member.get(path))
        for words in ["health"], ["doctor", "--accept", "no-backup"]:
            ran = self.cluster.ctl("--timeout", "3s", *words, code=None)
            self.assertNotEqual(ran.returncode, 0, ran.stdout)

    def check_leases_survive(self, members):
        client = self.client()
        self.hold_leases()
        client.put("abandoned", "", lease=client.grant_lease(TTL))
        with hanging(*(member.disk for member in members)):
            overdue = time.monotonic() + 1.5 * TTL
            self.check_stall_is_reported()
            wait_for("the disks have hung for longer than the TTL", lambda: self.check_held() and time.monotonic() > overdue)
        self.await_alarm(0)
        wait_for("the lease that nobody renews ends", lambda: client.get("abandoned") is None)
        self.check_held()
        self.assertEqual([key for key in self.keys if client.get(key) is None], [])
        wait_for("health passes", lambda: self.cluster.ctl("health", code=None).returncode == 0)

    def test_renewed_leases_survive_while_all_disks_hang(self):
        self.check_leases_survive(self.cluster.members)

    def test_renewed_leases_survive_while_the_disks_of_both_followers_hang(self):
        self.check_leases_survive(self.followers)


class OneFollower(HungDisks):
    def check_refusal(self, member, path, body, text):
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.cluster.call(member, path, body)
        with refusal.exception as response:
            self.assertIn(text, response.read().decode())

    def test_it_sends_its_clients_away_until_its_disk_is_back(self):
        follower, client = self.followers[0], self.client(self.leader)
        watch = self.stream(follower, "/v3/watch")
        watch.request({"create_request": {"key": encode("quiet")}})
        self.assertTrue(watch.result()["created"])
        lease = str(client.grant_lease(600).id)
        with hanging(follower.disk):
            for number in range(100):
                client.put("k", str(number))
            wait_for("the follower refuses reads", lambda: "disk hangs" in str(follower.get("/readyz")[1]))
            self.assertGreater(int(self.cluster.call(follower, "/v3/lease/keepalive", {"ID": lease})["result"]["TTL"]), 590)
            self.check_refusal(follower, "/recipes/v1/lock/acquire", {"name": "a", "lease": lease, "request_id": "a"}, "server stopped")
            # conclavectl learns of the other members from this one.
            self.cluster.ctl("put", "elsewhere", "v", endpoints=follower.endpoint)
            self.assertEqual(follower.get("/readyz")[0], 503)
            self.assertIn("disk-stalled", str(self.cluster.ctl("--timeout", "5s", "health", code=1)))
            self.assertIn("(end)", watch.read(-1))
            self.check_refusal(follower, "/v3/kv/put", {"key": encode("k")}, "server stopped")
            self.check_refusal(follower, "/v3/kv/range", {"key": encode("k")}, "disk hangs")
        wait_for("the follower is ready", lambda: follower.get("/readyz")[0] == 200)
        self.assertEqual(self.cluster.ctl("get", "k", endpoints=follower.endpoint).stdout, "k\n99\n")
        self.cluster.ctl("put", "k", "back", endpoints=follower.endpoint)


class SlowDisks(HungDisks):
    def test_a_slow_request_is_logged(self):
        for member in self.cluster.members:
            member.disk.delay(0.6)
        self.cluster.ctl("put", "k", "v")
        wait_for("the line", lambda: any("slow request" in member.output() for member in self.cluster.members))


class LeaderWithCutLink(TestCase):
    def test_the_sound_quorum_elects_another_leader(self):
        network = self.enterContext(Network())
        cluster = self.own(Cluster(self.programs, ("first-member", "second-member", "third-member"), ["--preallocate-bytes", "4MiB"], slow_disks=True))
        relays = ",".join(f"{member.name}={network.relay(member.name, member.peer)}" for member in cluster.members)
        cluster.member_list = lambda: relays
        cluster.start()
        cluster.await_ready()
        cluster.move_leader(0)
        leader, linked, cut = cluster.members

        def is_cut(connection, _):
            return any(connection.member == callee.name and caller.name.encode() in connection.hello for caller, callee in ((leader, cut), (cut, leader)))

        network.delay(is_cut)
        wait_for("a follower loses its leader", lambda: not cluster.status(cut).get("leader"))
        with hanging(leader.disk):
            cluster.ctl("put", "k", "v", endpoints=linked.endpoint)
            self.assertIn("the leader commits nothing", linked.output())
            self.assertEqual(cluster.ctl("get", "k", endpoints=cut.endpoint).stdout, "k\nv\n")
        network.heal(deliver=False)
        wait_for("health passes", lambda: cluster.ctl("health", code=None).returncode == 0)


if __name__ == "__main__":
    main()
