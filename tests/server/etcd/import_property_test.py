#!/usr/bin/env python3
"""Random histories on a real etcd are imported, and everything that a client can read is compared.

    import_property_test.py BIN_DIR        SEEDS=1,2,3 in the environment selects other histories
"""
import contextlib
import os
import random

from harness import main
from transfer import Refused, Store, TransferCase

SEEDS = [int(seed) for seed in os.environ.get("SEEDS", "0,1,2").split(",")]
STEPS = 150


class History:
    """Sends random requests, some of which fail."""

    def __init__(self, store, seed):
        self.store, self.random = store, random.Random(seed)
        self.names = sorted({self.random.choice([b"a/", b"b/", b"\xff", b"\0"]) + self.random.randbytes(self.random.choice([0, 1, 2, 300]))
                             for _ in range(40)})
        self.leases, self.passwords, self.roles, self.compacted = [0], {}, [], 0

    def put_request(self, key):
        size = self.random.choice([0, 1, 10, 100, 100, 1500, 20000])
        return {"key": key, "value": self.random.randbytes(size), "lease": self.random.choice([0, *self.leases[-3:]])}

    def key_range(self):
        first = self.random.randrange(len(self.names) - 4)
        return {"key": self.names[first], "range_end": self.random.choice([b"", self.names[first + 4]])}

    def put(self):
        self.store.call("kv/put", **self.put_request(self.random.choice(self.names)))

    def delete(self):
        self.store.call("kv/deleterange", **self.key_range())

    def txn(self):
        operations = [{"request_put": self.put_request(key)} if self.random.random() < 0.7 else {"request_delete_range": {"key": key}}
                      for key in self.random.sample(self.names, 8)]
        compare = {"key": self.random.choice(self.names), "target": "VERSION", "result": "GREATER", "version": 1}
        self.store.call("kv/txn", compare=[compare], success=operations[:3], failure=operations[3:self.random.choice([3, 8])])

    def grant(self):
        wanted = self.random.choice([0, self.random.randrange(1, 2**63)])
        self.leases.append(int(self.store.call("lease/grant", ID=wanted, TTL=self.random.choice([900, 86401, 9 * 10**9]))["ID"]))

    def revoke(self):
        self.store.call("lease/revoke", ID=self.random.choice(self.leases))

    def compact(self):
        revision = self.random.randint(self.compacted + 1, max(self.compacted + 1, self.store.revision()))
        self.store.call("kv/compaction", revision=revision, physical=True)
        self.compacted = revision

    def role(self):
        name = f"role{self.random.randrange(3)}"
        if name not in self.roles:
            self.store.call("auth/role/add", name=name)
            self.roles.append(name)
        self.store.call("auth/role/grant", name=name, perm={"permType": self.random.randrange(3), **self.key_range()})

    def user(self):
        name, password = f"user{len(self.passwords)}", self.random.choice([None, "pässword ÿ", f"{self.random.random()}"])
        self.store.add_user(name, password, *self.random.sample(self.roles, min(2, len(self.roles))))
        self.passwords[name] = password

    def run(self, compacts):
        weights = {self.put: 50, self.delete: 12, self.txn: 20, self.grant: 6, self.revoke: 3, self.role: 4, self.user: 2, self.compact: 2 * compacts}
        for step in self.random.choices(list(weights), list(weights.values()), k=STEPS):
            with contextlib.suppress(Refused):
                step()
        self.store.put(b"last")
        self.store.call("kv/deleterange", key=b"last")


class Import(TransferCase):
    def check(self, seed):
        etcd, old = self.etcd("--bcrypt-cost", 4)
        history = History(old, seed)
        history.run(compacts=seed % 4 != 0)
        has_auth = seed % 2 == 1
        if has_auth:
            old = old.enable_auth()
        last, first = old.revision(), max(history.compacted, 1)
        revisions = {first, last - 1, last, *(history.random.randint(first, last) for _ in range(12))}
        starts = {first, history.random.randint(first, last), last}

        def view(store):
            return {"keys": store.keys(), "leases": store.leases(), "rules": store.rules(),
                    **{f"keys at {revision}": store.keys(revision) for revision in revisions if revision >= first},
                    **{f"events from {start}": store.events(start, last) for start in starts}}

        expected = view(old)
        source = etcd.directory / "n1" if seed % 4 >= 2 else old.save(self.folder / f"{seed}.db")
        etcd.stop()
        cluster, new = self.imported(source, login=(old.user, old.password))
        for what, found in view(new).items():
            self.assertTrue(found == expected[what], f"{what} differs")
        if first > 2:
            self.assert_refused("compacted", new.keys, first - 1)
            self.assertEqual(new.events(first - 1, last), "compacted")
        written = new.put(b"next")
        self.assertGreater(written, last + 10**9)
        self.assertEqual(new.events(first, written)[:-1], expected[f"events from {first}"])
        if has_auth:
            self.assert_refused("user name is empty", Store(new.address).keys)
            self.assert_refused("authentication failed", Store, new.address, "root", "wrong")
            for name, password in history.passwords.items():
                if password is None:
                    self.assert_refused("authentication failed", Store, new.address, name, "")
                else:
                    Store(new.address, name, password)
        cluster.kill()

    def test_an_imported_history_reads_as_in_etcd(self):
        for seed in SEEDS:
            with self.subTest(seed=seed):
                self.check(seed)


if __name__ == "__main__":
    main()
