#!/usr/bin/env python3
"""renewals_test.py BIN_DIR [TEST...]: renewals share log entries, and other requests do not crowd them out."""
import concurrent.futures
import json

from harness import encode, main, wait_for
from harness.fixtures import LONG_TTL, ClusterTest, status_of


class Renewals(ClusterTest):
    def test_the_renewals_of_a_stream_share_log_entries_and_are_answered_in_order(self):
        self.start(3)
        client = self.client()
        # The ids are not sorted, and neighbours differ in their TTL. Every tenth lease does not exist, which shows as TTL 0.
        ttls = {1 + i * 7919 % 5000: LONG_TTL + i if i % 10 else 0 for i in range(5000)}
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(32))
        list(pool.map(lambda lease: client.grant_lease(ttls[lease], id=lease), filter(ttls.get, ttls)))
        requests = "".join(json.dumps({"ID": lease}) + "\n" for lease in ttls).encode()
        for member in self.leader, self.followers[0]:
            before = int(self.cluster.status(self.leader)["raftIndex"])
            stream = self.stream(member, "/v3/lease/keepalive")
            sending = pool.submit(stream.send, requests)
            for lease, ttl in ttls.items():
                result = stream.result()
                self.assertEqual(int(result["ID"]), lease)
                # A renewal that commits slowly may be answered with the time that is left.
                self.assertIn(int(result.get("TTL", 0)), range(1, ttl + 1) if ttl else [0])
            sending.result()
            self.assertLess(int(self.cluster.status(self.leader)["raftIndex"]) - before, len(ttls) / 10, f"entries through {member.name}")

    def test_reads_that_use_up_a_rate_limit_leave_room_for_renewals(self):
        self.start(1)
        self.enable_access_control()
        ann = self.cluster.headers = self.login_headers("ann")
        lease = self.cluster.call(self.leader, "/v3/lease/grant", {"TTL": LONG_TTL})["ID"]
        self.cluster.ctl(*self.login_flags("root"), "user", "limit", "ann", "--rate", 4)
        # One renewal could pass by luck, just as the limit refills. Three are still within the rate.
        for _ in range(3):
            wait_for("a read is refused", lambda: status_of(self.leader, "/v3/kv/range", {"key": encode("k")}, ann) == 429)
            response = self.cluster.call(self.leader, "/v3/lease/keepalive", {"ID": lease})
            self.assertEqual(response.get("result", {}).get("TTL"), str(LONG_TTL), response)


if __name__ == "__main__":
    main()
