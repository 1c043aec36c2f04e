#!/usr/bin/env python3
"""Importing etcd's snapshot files and data directories: clusters, refusals and damage.

    import_test.py BIN_DIR [TEST...]
"""
import shutil
import signal
import struct
import urllib.request

from harness import ETCDCTL, TIMEOUT, Cluster, Group, decode, main, wait_for
from transfer import TransferCase, clock_revision


def content_of(directory):
    return {path: path.stat().st_mtime_ns for path in directory.rglob("*")}


class Snapshots(TransferCase):
    def edited(self, store, old, new):
        """A snapshot in which some bytes are replaced, without a checksum."""
        path = store.save(self.folder / "edited.db")
        data = path.read_bytes()[:-32]
        self.assertIn(old, data)
        path.write_bytes(data.replace(old, new))
        return path

    def test_a_permission_for_the_empty_key_grants_nothing(self):
        _, old = self.etcd()
        old.call("auth/role/add", name="r")
        old.call("auth/role/grant", name="r", perm={"key": b"K", "range_end": b"ZZZ"})
        # Older versions of etcd store such a permission; newer ones refuse to grant it.
        source = self.edited(old, b"\x12\x01K\x1a\x03ZZZ", b"\x12\x00\x1a\x04ZZZZ")
        self.assertIn("the role 'r' has a permission for the empty key", self.restore(source))
        self.assertEqual(self.imported(source)[1].rules(), ({}, {"r": []}))

    def test_members_that_import_one_file_form_one_cluster_in_which_leases_expire(self):
        _, old = self.etcd()
        old.call("lease/grant", ID=7, TTL=900)
        old.put(b"held", lease=7)
        for key in (b"large/1", b"large/2", b"large/3"):
            old.put(key, key * 100_000)
        last = int(old.call("kv/deleterange", key=b"large/", range_end=b"large0")["header"]["revision"])  # takes several rows
        events = old.events(1, last)
        old.call("lease/grant", ID=8, TTL=900)
        old.put(b"brief", lease=8)
        # A lease that is short already in etcd could expire before the snapshot. The new TTL is 2, in as many bytes.
        source = self.edited(old, b"\x08\x08\x10\x84\x07", b"\x08\x08\x10\x82\x00")
        cluster, new = self.imported(source, members=3)
        self.assertTrue(new.events(1, last)[:len(events)] == events)
        wait_for("the lease expires", lambda: len(new.keys()) == 1)
        self.assertEqual([(event.get("type"), decode(event["kv"]["key"])) for event in new.events(last + 1, new.revision())],
                         [(None, "brief"), ("DELETE", "brief")])
        self.assertEqual([decode(kv["key"]) for kv in new.keys()], ["held"])
        wait_for("equal hashes", lambda: len({cluster.call(member, "/v3/maintenance/hash")["hash"] for member in cluster.members}) == 1)

    def test_conclaved_imports_and_passes_the_history_on(self):
        _, old = self.etcd()
        for value in (b"1", b"2", b"3"):
            last = old.put(b"k", value)
        source = old.save(self.folder / "etcd.db")
        cluster = self.own(Cluster(self.programs))
        cluster.member_flags = lambda: ["--members", cluster.member_list(), "--restore-from", source]
        began = clock_revision()
        cluster.start()
        new = self.client_of(cluster)
        self.assertGreaterEqual(first := new.revision(), began)
        for port in cluster.http_ports:
            new.address = f"127.0.0.1:{port}"
            self.assertEqual((new.revision(), new.keys(2), new.events(2, last)), (first, old.keys(2), old.events(2, last)))

    def test_a_root_password_closes_an_import_without_users(self):
        _, old = self.etcd()
        old.put(b"k")
        (self.folder / "password").write_text("secret\n")
        cluster = self.own(Cluster(self.programs, 1, ["--root-password-file", self.folder / "password"]))
        self.restore(old.save(self.folder / "etcd.db"), "--data-dir", cluster[0].directory, "--name", "n1", "--members", cluster.member_list())
        cluster.start()
        self.assert_refused("user name is empty", self.client_of(cluster).keys)
        root = self.client_of(cluster, ("root", "secret"))
        self.assertEqual(root.keys(), old.keys())

    def test_no_import_or_restore_of_an_old_file_repeats_a_revision(self):
        _, old = self.etcd()
        old.put(b"k")
        of_etcd = old.save(self.folder / "etcd.db")
        cluster, store = self.imported(of_etcd)
        exported, own = store.save(self.folder / "export.db"), self.folder / "own.snapshot"
        used = store.put(b"lost")
        cluster.kill()
        for members in (3, 1):
            cluster, store = self.imported(of_etcd, members=members)
            self.assertGreater(store.revision(), used)
            self.assertEqual(store.events(used + 1, 0), "compacted")
            used = store.put(b"lost")
            cluster.kill()
        cluster = self.started(self.own(Cluster(self.programs, 1)))
        self.client_of(cluster).put(b"k")
        cluster.ctl("snapshot", "save", own)
        for source in (own, own, exported):
            cluster.kill()
            cluster, store = self.imported(source, members=3)
            self.assertGreater(store.revision(), used)
            used = store.put(b"lost")

    def test_a_watch_resumes_unless_it_has_seen_a_lost_write(self):
        _, old = self.etcd()
        quiet = old.put(b"quiet")
        last = old.put(b"k")
        source = old.save(self.folder / "etcd.db")
        lost = old.put(b"lost")
        cluster, new = self.imported(source, members=3)
        first, written = new.revision(), new.put(b"new")
        for _ in ("before a restart", "after it"):
            for start, keys in ((quiet + 1, ["k", "new"]), (last + 1, ["new"]), (first, ["new"])):
                self.assertEqual([decode(event["kv"]["key"]) for event in new.events(start, written)], keys)
            self.assertEqual((new.events(lost + 1, 0), new.events(first - 1, 0)), ("compacted", "compacted"))
            self.assert_refused("compacted", new.keys, lost)
            self.assertEqual((new.keys(quiet), new.keys(first)), (old.keys(quiet), old.keys(last)))
            cluster.stop()
            new = self.client_of(self.started(cluster))
        new.call("kv/compaction", revision=lost + 5)
        self.assertEqual((new.events(last + 1, 0), len(new.events(first, written))), ("compacted", 1))

    def test_a_watch_of_etcdctl_outlasts_the_wait_of_the_first_member_for_the_others(self):
        _, old = self.etcd()
        last = old.put(b"k", b"before the move")
        source = old.save(self.folder / "etcd.db")
        cluster = self.own(Cluster(self.programs))
        for member in cluster.members:
            self.restore(source, "--data-dir", member.directory, "--name", member.name, "--members", cluster.member_list())
        first, *others = cluster.members
        first.launch()
        # This watch requires a leader, as those of Kubernetes do, and so `etcdserver: no leader` would end it.
        watcher = self.own(Group(environment=ETCDCTL)).spawn("watcher", ["etcdctl", "--endpoints", first.url, "watch", "--rev", last, "k"])
        wait_for("the member warns that it has no leader", lambda: watcher.check_runs() and "no quorum has elected one" in first.output())
        cluster.start(*others)
        self.client_of(cluster).put(b"k", b"after the move")
        wait_for("the watch has the new write", lambda: watcher.check_runs() and "after the move" in watcher.output())
        self.assertEqual(watcher.output().splitlines(), ["PUT", "k", "before the move", "PUT", "k", "after the move"])

    def test_the_margin_is_a_lower_bound(self):
        _, old = self.etcd()
        last = old.put(b"k")
        source, began = old.save(self.folder / "etcd.db"), clock_revision()
        self.assertGreaterEqual(self.imported(source, "--revision-margin", 0)[1].revision(), began)
        _, new = self.imported(source, "--revision-margin", 10**15)
        self.assertEqual((new.revision(), new.events(last, last)), (last + 10**15, old.events(last, last)))

    def test_a_key_that_one_transaction_changed_twice_has_its_net_change(self):
        _, old = self.etcd()
        old.put(b"k", b"before")
        twice = [{"request_delete_range": {"key": b"a", "range_end": b"\0"}}, {"request_put": {"key": b"k", "value": b"after"}}]
        last = int(old.call("kv/txn", success=twice)["header"]["revision"])
        source = old.save(self.folder / "etcd.db")
        self.assertIn(f"changed a key twice, last at revision {last}", self.restore(source))
        _, new = self.imported(source)
        self.assertEqual((new.keys(), new.keys(last - 1)), (old.keys(), old.keys(last - 1)))
        self.assertEqual([event["kv"] for event in new.events(last, last)], old.keys())

    def test_what_exceeds_a_limit_is_refused_by_name(self):
        _, old = self.etcd()
        target = self.folder / "new"
        old.put(b"long" * 9000)
        old.call("kv/deleterange", key=b"long" * 9000)
        self.assertRegex(self.restore(old.save(self.folder / "1.db"), "--to", target, code=1), "'longlong.* has 36000 bytes at revision 2.*compact")
        old.call("kv/compaction", revision=old.put(b"a", bytes(600_000)))
        old.put(b"b", bytes(600_000))
        source = old.save(self.folder / "2.db")
        self.assertIn("more than the quota of 1MiB", self.restore(source, "--to", target, "--quota-bytes", "1MiB", code=1))
        self.assertIn("not a size", self.restore(source, "--quota-bytes", "much", code=2))
        self.assertIn("quota-bytes = 8GiB", self.restore(source, "--quota-bytes", "8GiB"))
        old.call("auth/role/add", name="r" * 300)
        self.assertRegex(self.restore(old.save(self.folder / "3.db"), "--to", target, code=1), "the role 'rrr.* has 300 bytes")
        self.assertFalse(target.exists())

    def test_values_above_the_default_request_size_are_imported_up_to_the_limit(self):
        _, old = self.etcd("--max-request-bytes", 12 << 20)
        old.put(b"large", bytes(2 << 20))
        source = old.save(self.folder / "1.db")
        self.assertRegex(self.restore(source), "'large' has a value of 2097152 bytes.*max-request-bytes")
        self.assertTrue(self.imported(source)[1].keys() == old.keys())
        old.put(b"huge", bytes((10 << 20) + 1))
        self.assertIn("'huge' has a value of 10485761 bytes", self.restore(old.save(self.folder / "2.db"), code=1))

    def test_a_damaged_file_is_refused_and_a_sound_one_is_not_called_corrupt(self):
        _, old = self.etcd()
        for i in range(12):
            old.put(b"k%d" % i, bytes(1500))
        source = old.save(self.folder / "etcd.db")
        for verb in ("verify", "status"):
            said = self.run_program("conclavectl", "snapshot", verb, source, code=1)
            self.assertRegex(said, "in etcd's format.*conclave-restore --from")
            self.assertNotIn("corruption", said)
        key = self.folder / "key"
        key.write_text("ab" * 32)
        self.assertIn("--allow-unencrypted", self.restore(source, "--key-file", key, code=1))
        self.assertIn("12 keys", self.restore(source, "--key-file", key, "--allow-unencrypted"))

        def verdict(data, code=1):
            (self.folder / "changed.db").write_bytes(data)
            return self.restore(self.folder / "changed.db", code=code)

        def with_branches(change):
            """Branch pages that are no longer in use get the change too."""
            data = bytearray(bare)
            for page in range(2, len(data) // page_bytes):
                if struct.unpack_from("<QH", data, page * page_bytes) == (page, 1):
                    change(data, page, page * page_bytes + 16)
            return data

        whole = source.read_bytes()
        bare, page_bytes = whole[:-32], struct.unpack_from("<I", whole, 24)[0]
        self.assertRegex(verdict(bare, code=0), "(?s)12 keys.*the file has no checksum")
        self.assertIn("checksum at the end of the file does not match", verdict(whole[:9000] + bytes([whole[9000] ^ 1]) + whole[9001:]))
        self.assertIn("truncated", verdict(whole[:-1]))
        self.assertIn("truncated", verdict(bare[:3 * page_bytes]))
        self.assertIn("page 1 is not a valid meta page", verdict(bare[:page_bytes] + bytes(page_bytes) + bare[2 * page_bytes:]))
        self.assertIn("part of a cycle", verdict(with_branches(lambda data, page, at: struct.pack_into("<Q", data, at + 8, page))))
        self.assertIn("outside of the database", verdict(with_branches(lambda data, page, at: struct.pack_into("<Q", data, at + 8, 2**60))))
        self.assertIn("revision 2 is missing", verdict(with_branches(lambda data, page, at: (
            struct.pack_into("<H", data, at - 6, 1), struct.pack_into("<Q", data, at + 8, struct.unpack_from("<Q", data, at + 24)[0])))))


class Directories(TransferCase):
    def test_a_clean_stop_is_imported_whatever_requests_came_last(self):
        etcd, old = self.etcd()
        directory = etcd.directory / "n1"
        old.call("lease/grant", ID=1, TTL=900)
        old.call("kv/compaction", revision=old.put(b"k"))
        old.call("lease/grant", ID=2, TTL=900)
        old.call("lease/revoke", ID=1)
        old.call("kv/deleterange", key=b"none")
        old.call("kv/txn", compare=[{"key": b"k", "target": "CREATE", "create_revision": 0}], success=[{"request_put": {"key": b"k"}}])
        self.assert_refused("lease not found", old.put, b"k", lease=3)
        last, expected = old.revision(), (old.keys(), old.leases())
        self.assertIn("is in use; stop etcd", self.restore(directory, code=1))
        etcd.stop()
        before = content_of(directory)
        self.assertIn("must not be modified", self.restore(directory, "--data-dir", directory / "new", code=2))
        for way in ([], ["--members", "default=127.0.0.1:1"]):
            said = self.run_program("conclaved", "--data-dir", directory, *way, code=1)
            self.assertRegex(said, "is a data directory of etcd.*conclave-restore --from")
        _, new = self.imported(directory)
        self.assertEqual((new.keys(last), new.leases()), expected)
        self.assertEqual(content_of(directory), before)

    def test_writes_that_only_the_log_has_are_not_lost(self):
        etcd, old = self.etcd()
        directory = etcd.directory / "n1"
        database = directory / "member/snap/db"
        old.put(b"k")
        etcd.stop()
        shutil.copy(database, self.folder / "lagging")
        self.started(etcd)
        old.call("lease/grant", ID=5, TTL=900)
        etcd[0].stop(signal.SIGKILL)
        shutil.copy(self.folder / "lagging", database)
        self.assertIn("1 key, 1 lease", self.restore(directory))

        self.started(etcd)
        old.call("kv/txn", compare=[{"key": b"k", "target": "VALUE", "value": b"v"}], success=[{"request_put": {"key": b"late"}}])
        etcd[0].stop(signal.SIGKILL)
        shutil.copy(self.folder / "lagging", database)
        for source in (directory, directory / "member", database):
            self.assertRegex(self.restore(source, code=1), "has a write that the database may lack.*start etcd")
        self.started(etcd)
        # An etcd that is stopped just after its start may not have applied the write, or not committed it to its database.
        old.call("kv/range", key=b"late")
        old.call("maintenance/defragment")
        etcd.stop()
        self.assertIn("2 keys, 1 lease", self.restore(directory))

        log, = (directory / "member/wal").glob("*.wal")
        with log.open("r+b") as file:
            file.seek(file.read(1 << 16).index(b"late"))
            file.write(b"LATE")
        self.assertIn("the record is damaged", self.restore(directory, code=1))
        log.unlink()
        self.assertIn("--wal-dir", self.restore(directory, code=1))

    def test_v2_data_is_refused_by_name(self):
        etcd, old = self.etcd("--enable-v2")
        urllib.request.urlopen(urllib.request.Request(f"http://{old.address}/v2/keys/legacy", b"value=1", method="PUT"), timeout=TIMEOUT).close()
        etcd.stop()
        self.assertRegex(self.restore(etcd.directory / "n1", code=1), "wal: .*v2 API, such as '/legacy'")
        etcd.flags += ["--snapshot-count", 1]
        self.started(etcd)
        wait_for("a snapshot of the v2 store", lambda: old.put(b"k") and list(etcd.directory.glob("n1/member/snap/*.snap")))
        etcd.stop()
        self.assertRegex(self.restore(etcd.directory / "n1", code=1), r"\.snap: .*v2 API, such as '/legacy'")


if __name__ == "__main__":
    main()
