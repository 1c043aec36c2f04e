#!/usr/bin/env python3
"""transfers_test.py BIN_DIR [TEST...]: snapshots at members whose state takes half of their memory."""
import base64
import os
import urllib.request

from harness import TIMEOUT, Cluster, TestCase, main, wait_for
from harness.processes import resident

MIB = 1 << 20
VALUES = 320
MEMORY_MIB = 2 * VALUES


class Transfers(TestCase):
    def start(self, members):
        self.cluster = self.own(Cluster(self.programs, members, ["--memory-max", f"{MEMORY_MIB}MiB", "--snapshot-entries", 100]))
        self.cluster.start()
        self.cluster.await_ready()
        self.cluster.move_leader(0)
        self.write_all()

    def write_all(self, after_each=lambda: None):
        value = base64.b64encode(os.urandom(MIB * 3 // 4))
        for number in range(VALUES):
            self.cluster.ctl("--timeout", f"{TIMEOUT}s", "put", number, input=value.decode(), endpoints=self.cluster[0].endpoint)
            after_each()
        return base64.b64encode(value).decode()

    def test_a_member_that_fell_behind_needs_no_memory_for_two_states(self):
        self.start(3)
        cluster, behind = self.cluster, self.cluster[2]
        cluster.ctl("put", "leased", "x", "--lease", cluster.json("lease", "grant", "600")["ID"])
        cluster.settle()
        behind.stop()
        value = self.write_all()
        cluster.ctl("compact", cluster.status(0)["header"]["revision"])
        cluster.launch(behind)
        wait_for("the catch-up", lambda: behind.check_runs() and behind.get("/readyz")[0] == 200, 3 * TIMEOUT, OSError)
        self.assertIn("snapshot installed", behind.log())
        self.assertTrue(cluster.call(2, "/v3/kv/range", {"key": "MA==", "serializable": True})["kvs"][0]["value"] == value)
        print(f"peak: {resident(behind.pid, peak=True) // MIB} MiB", flush=True)
        self.assertLess(resident(behind.pid, peak=True) // MIB, MEMORY_MIB * 7 // 8)

    def test_an_export_that_is_read_slowly_gives_way_to_the_writers(self):
        self.start(1)
        with urllib.request.urlopen(self.cluster[0].url + "/v3/maintenance/snapshot", b"{}", TIMEOUT) as export:
            parts = [export.readline()]
            # A member closes a connection that is not read at all, and on a slow machine before the writes are done.
            self.write_all(lambda: parts.append(export.read(MIB // 16)))
            self.assertIn(b"overwritten during this snapshot", b"".join([*parts, export.read()])[-1000:])


if __name__ == "__main__":
    main()
