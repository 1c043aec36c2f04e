#!/usr/bin/env python3
"""A file of `etcdctl snapshot save` from conclave, restored into etcd and into conclave.

    export_test.py BIN_DIR [TEST...]
"""
import base64
import os

from harness import Cluster, decode, main
from transfer import Store, TransferCase

LONG_PASSWORD = "x" * 80  # more than bcrypt holds


class Export(TransferCase):
    def test_users_keep_their_passwords_and_rights(self):
        _, old = self.etcd("--bcrypt-cost", 4)
        old.call("auth/role/add", name="reader")
        old.call("auth/role/grant", name="reader", perm={"permType": "READ", "key": b"a/", "range_end": b"a0"})
        old.add_user("imported", "from etcd", "reader")
        cluster, store = self.imported(old.save(self.folder / "etcd.db"))
        for i in range(40):  # several pages of long names
            store.call("auth/role/add", name=f"{i:0256}")
        store.add_user("long", LONG_PASSWORD, "reader")
        store.add_user("tenant", "blue", "reader")
        store.add_user("certificate", None)
        store.put(b"a/k")
        cluster.ctl("user", "home", "tenant", "a/")
        cluster.ctl("quota", "set", "a/", "--keys", 5)
        root = store.enable_auth()
        source = root.save(self.folder / "conclave.db")
        said = self.restore(source)
        self.assertRegex(said, "password of the user 'long', but etcd cannot")
        self.assertEqual(said.count("but etcd cannot"), 1)
        self.assertRegex(said, "(?s)access control is on; 5 users, 42 roles, 1 quota.*etcd ignores them")

        _, in_etcd = self.etcd(snapshot=source)
        _, in_conclave = self.imported(source)
        for anonymous in (in_etcd, in_conclave):
            self.assert_refused("user name is empty", anonymous.keys)
            self.assertEqual(Store(anonymous.address, "root", root.password).rules(), root.rules())
            reader = Store(anonymous.address, "imported", "from etcd")
            self.assertEqual(reader.call("kv/range", key=b"a/k")["count"], "1")
            self.assert_refused("permission denied", reader.put, b"a/k")
            for name, password in (("imported", "wrong"), ("certificate", ""), ("long", LONG_PASSWORD[:72])):
                self.assert_refused("authentication failed|no password", Store, anonymous.address, name, password)
        Store(in_conclave.address, "long", LONG_PASSWORD)
        self.assertEqual(Store(in_conclave.address, "tenant", "blue").call("kv/range", key=b"k")["count"], "1")
        again = Store(in_etcd.address, "root", root.password).save(self.folder / "again.db")
        self.assertRegex(self.restore(again), "(?s)0 quotas.*of an earlier conclave cluster are not restored")

    def test_etcd_writes_deletes_compacts_and_restarts_on_every_shape_of_file(self):
        """Each value fills a leaf, and a branch of keys has up to 51 children. LEAVES names other counts."""
        store = self.client_of(self.started(self.own(Cluster(self.programs, 1))))
        have = 0
        for leaves in map(int, os.environ.get("LEAVES", "0 1 51 52 103 2602 3000").split()):
            for have in range(have + 1, leaves + 1):
                store.call("lease/grant", ID=have, TTL=3600)
                store.put(b"k%d" % have, b"x" * 3000)
                store.call("auth/role/add", name=f"{have:0256}")
                store.add_user(f"{have:0256}", None)
            etcd, back = self.etcd(snapshot=store.save(self.folder / f"{leaves}.db"))
            back.call("kv/compaction", revision=back.put(b"k%d" % have), physical=True)
            for last in range(have, max(have - 20, 0), -1):
                back.call("lease/revoke", ID=last)
                back.call("auth/user/delete", name=f"{last:0256}")
                back.call("auth/role/delete", role=f"{last:0256}")
            self.assertEqual(int(back.call("kv/deleterange", key=b"k", range_end=b"l")["deleted"]), max(leaves, 1))
            back.call("kv/compaction", revision=back.put(b"last"), physical=True)
            etcd.stop()
            self.started(etcd)
            self.assertEqual((len(back.keys()), len(back.call("auth/user/list").get("users", []))), (1, max(leaves - 20, 0)))
            etcd.stop()

    def test_a_watch_resumes_or_is_compacted_and_the_revision_does_not_go_back(self):
        store = self.client_of(self.started(self.own(Cluster(self.programs, 1))))
        store.call("lease/grant", ID=7, TTL=900)
        store.put(b"held", lease=7)
        store.put(b"gone")
        endings = {"mixed": [{"request_delete_range": {"key": b"gone"}}, {"request_put": {"key": b"new"}}],
                   "delete": [{"request_delete_range": {"key": b"new"}}]}
        for name, operations in endings.items():
            last = int(store.call("kv/txn", success=operations)["header"]["revision"])
            source = store.save(self.folder / f"{name}.db")
            in_etcd, in_conclave = self.etcd(snapshot=source)[1], self.imported(source)[1]
            self.assertEqual(in_etcd.revision(), last + 1)
            for restored in (in_etcd, in_conclave):
                self.assertEqual((restored.keys(), restored.leases()), (store.keys(), store.leases()))
                written = restored.put(b"next")
                self.assertEqual(restored.events(last, last), "compacted")
                self.assertEqual([decode(event["kv"]["key"]) for event in restored.events(last + 1, written)], ["next"])
            self.assertEqual(in_conclave.events(last + 2, 0), "compacted")  # its client has seen one write that the file lacks

    def test_a_lease_id_is_not_issued_again(self):
        def grant(cluster):
            return int(cluster.ctl("lease", "grant", "900s").stdout.split()[1])  # etcd's API draws its ids at random

        cluster = self.started(self.own(Cluster(self.programs, 1)))
        store = self.client_of(cluster)
        issued = [grant(cluster) for _ in range(20)]
        for lease in issued:
            store.call("lease/revoke", ID=lease)
        restored, _ = self.imported(store.save(self.folder / "conclave.db"))
        self.assertEqual(set(issued) & {grant(restored) for _ in range(40)}, set())

    def test_downloads_that_are_abandoned_leave_room_for_others(self):
        store = self.client_of(self.started(self.own(Cluster(self.programs, 1))))
        for i in range(4):
            store.put(b"k%d" % i, bytes(500_000))
        for _ in range(6):
            self.assertIn("blob", next(store.lines("maintenance/snapshot", {}))["result"])
        parts = [line["result"] for line in store.lines("maintenance/snapshot", {})][:-1]  # the last is the checksum
        sizes = [len(base64.b64decode(part["blob"])) for part in parts]
        self.assertGreater(len(parts), 1)
        self.assertEqual([int(part.get("remaining_bytes", 0)) for part in parts], [sum(sizes[i + 1:]) for i in range(len(parts))])
        self.assertIn("4 keys", self.restore(store.save(self.folder / "conclave.db")))


if __name__ == "__main__":
    main()
