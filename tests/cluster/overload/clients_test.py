#!/usr/bin/env python3
"""clients_test.py BIN_DIR [TEST...]: `conclavectl clients` and /ui/clients show who causes the load."""
import json

from harness import encode, eventually, main
from harness.fixtures import LONG_TTL, PASSWORD, ClusterTest, status_of

FIELDS = ["member", "protocol", "address", "user", "requests", "bytes_in", "bytes_out", "watches", "leases"]


class Clients(ClusterTest):
    def test_the_clients_of_all_members_are_listed_heaviest_first(self):
        self.start(3)
        follower, heavy = self.followers[0], self.client(self.leader)
        self.enterContext(heavy.watch("quiet"))
        lease = heavy.grant_lease(LONG_TTL)
        heavy.renew_lease(lease)
        watch, renewals = self.stream(follower, "/v3/watch"), self.stream(follower, "/v3/lease/keepalive")
        for stream, body in (watch, {"create_request": {"key": encode("quiet")}}), (renewals, {"ID": str(lease.id)}):
            stream.request(body)
            stream.result()
        for _ in range(10):
            heavy.put("k", "x" * 100_000)

        def check_json():
            report = self.cluster.json("clients")
            self.assertEqual(report["unreachable"], [])
            first, rows = report["clients"][0], {(row["member"], row["protocol"]): row for row in report["clients"]}
            self.assertLessEqual(set(FIELDS), set(first))
            self.assertEqual((first["protocol"], first["watches"]), ("native", 1))
            for field, least in ("requests", 10), ("bytes_in", 1_000_000), ("bytes_out", 1), ("leases", 1):
                self.assertGreaterEqual(first[field], least, field)
            self.assertEqual([rows[follower.name, "http"][field] for field in ("address", "watches", "leases")], ["127.0.0.1", 1, 1])
            return first

        self.cluster.ctl("clients")
        first = eventually("the list has both clients", check_json)
        table = [line.split() for line in self.cluster.ctl("clients").stdout.splitlines()]
        self.assertEqual(table[0], [field.upper().replace("_", "-") for field in FIELDS])
        self.assertEqual(table[1][:3], [first["member"], "native", first["address"]])
        page = json.loads(follower.get("/ui/clients")[1])
        self.assertIn("http", {row["protocol"] for row in page["clients"]})
        self.assertEqual(page["total"], len(page["clients"]))

        self.cluster.kill(self.followers[1])
        eventually("the dead member is listed as unreachable",
                   lambda: self.assertEqual(len(self.cluster.json("--timeout", "2s", "clients", code=None)["unreachable"]), 1))

    def test_the_list_names_users_and_needs_the_role_root(self):
        self.start(1)
        self.enable_access_control()
        self.client(user="ann", password=PASSWORD).put("k", "v")
        self.assertIn("ann", [row["user"] for row in self.cluster.json(*self.login_flags("root"), "clients")["clients"]])
        refused = self.cluster.ctl(*self.login_flags("ann"), "clients", code=None)
        self.assertNotEqual(refused.returncode, 0)
        self.assertRegex(refused.stderr, "permission denied|root")
        self.assertEqual(status_of(self.leader, "/ui/clients", headers=self.login_headers("root")), 200)
        self.assertEqual(status_of(self.leader, "/ui/clients", headers=self.login_headers("ann")), 403)
        self.assertIn(status_of(self.leader, "/ui/clients"), (400, 401, 403))


if __name__ == "__main__":
    main()
