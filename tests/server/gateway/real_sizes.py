#!/usr/bin/env python3
"""real_sizes.py BIN_DIR [CLASS]: requests that etcd answers whatever their size, and history that is read back from disk."""
import base64
import json
import os
import random
import socket
import subprocess

from harness import TIMEOUT, Cluster, TestCase, encode, main, processes, require, wait_for

MB = 1_000_000
SANITIZER_FACTOR = 5 if "ASAN_OPTIONS" in os.environ or "TSAN_OPTIONS" in os.environ else 1
PATIENCE = SANITIZER_FACTOR * TIMEOUT


def blob(seed, size):
    return base64.b64encode(random.Random(seed).randbytes(size)).decode()


class RealSizes(TestCase):
    def start(self, members, *flags):
        require("etcdctl")
        self.cluster = self.enterContext(Cluster(self.programs, members, flags))

    def call(self, path, member=0, **body):
        return self.cluster.call(member, f"/v3/{path}", body, PATIENCE)

    def prefix(self, text):
        return {"key": encode(text), "range_end": encode(text[:-1] + chr(ord(text[-1]) + 1))}

    def etcdctl_command(self, *words):
        return ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", self.cluster[0].url, "--command-timeout", f"{PATIENCE:.0f}s", *words]

    def etcdctl(self, *words, given=""):
        ran = subprocess.run(self.etcdctl_command("-w", "json", *words), input=given, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return json.loads(ran.stdout)

    def put_large(self, count, seed=0):
        values = {encode(f"big/{number:03}"): blob(seed + number, MB) for number in range(count)}
        for key, value in values.items():
            self.revision = int(self.call("kv/put", key=key, value=value)["header"]["revision"])
        return values

    def fill(self, name, count, **fields):
        for first in range(0, count, 125):
            puts = [{"request_put": {"key": encode(f"{name}{number:07}"), "value": "dg==", **fields}} for number in range(first, first + 125)]
            self.revision = int(self.call("kv/txn", success=puts)["header"]["revision"])

    def assert_rows(self, rows, values):
        self.assertTrue([(row["key"], row["value"]) for row in rows] == list(values), "other rows than expected")


class Answers(RealSizes):
    def test_answers_of_70_mb_in_every_form(self):
        self.start(1)
        values = list(self.put_large(70).items())
        self.assert_rows(self.etcdctl("get", "big/", "--prefix", "--limit", "500")["kvs"], values)
        self.assert_rows(self.call("kv/range", **self.prefix("big/"))["kvs"], values)
        self.assert_rows(self.etcdctl("get", "big/", "--prefix", "--order", "DESCEND", "--limit", "5")["kvs"], values[:-6:-1])
        for given in ("\nget big/01 --prefix\n\n\n", "\nget big/01 --prefix\nput other 1\n\n\n"):
            self.assert_rows(self.etcdctl("txn", given=given)["responses"][0]["Response"]["ResponseRange"]["kvs"], values[10:20])

        events = self.folder / "events"
        with events.open("w") as output:
            watch = processes.start(self.etcdctl_command("-w", "json", "watch", "big/", "--prefix", "--prev-kv", "--rev", str(self.revision)), stdout=output)
        self.addCleanup(processes.kill_all, [watch])
        wait_for("the watch", lambda: events.stat().st_size > MB)
        self.assert_rows(self.etcdctl("del", "big/", "--prefix", "--prev-kv")["prev_kvs"], values)
        self.call("kv/put", key=encode("big/after"))
        wait_for("three revisions", lambda: events.read_bytes().count(b"\n") == 3)
        self.assert_rows([event["prev_kv"] for event in json.loads(events.read_text().splitlines()[1])["Events"]], values)
        self.assert_rows(self.etcdctl("get", "big/", "--prefix", "--rev", str(self.revision))["kvs"], values)

    def test_clients_that_do_not_read_cost_no_copies(self):
        self.start(1)
        self.put_large(100)
        member = self.cluster[0]
        before = processes.resident(member.pid)
        body = json.dumps(self.prefix("big/")).encode()
        for _ in range(10):
            reader = self.enterContext(socket.create_connection(("127.0.0.1", member.http), PATIENCE))
            reader.sendall(b"POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
            self.assertEqual(reader.recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.call("kv/range", **self.prefix("big/"), count_only=True)["count"], "100")
        self.assertLess(processes.resident(member.pid) - before, SANITIZER_FACTOR * 150 * MB)


class Loads(RealSizes):
    """These must cause no election, or take all processors, and run alone."""

    def test_more_than_100000_keys_in_one_request(self):
        self.start(3)
        lease = self.call("lease/grant", TTL=600)["ID"]
        self.fill("held/", 110_000, lease=lease)
        self.fill("many/", 110_000)
        many, full = self.prefix("many/"), self.revision
        term = self.cluster.status(0)["raftTerm"]
        newest = self.call("kv/range", **many, sort_target="MOD", sort_order="DESCEND", limit=1)
        self.assertEqual((newest["kvs"][0]["key"], newest["count"]), (encode("many/0109875"), "110000"))
        self.assertEqual(len(self.call("kv/range", **many, min_mod_revision=full)["kvs"]), 125)
        unchanged = [{**many, "target": "VERSION", "result": "EQUAL", "version": 1}]
        self.assertTrue(self.call("kv/txn", compare=unchanged, success=[{"request_range": {"key": "YQ=="}}])["succeeded"])

        deleted = self.call("kv/txn", 1, compare=unchanged, success=[{"request_delete_range": many}])
        self.assertEqual(deleted["responses"][0]["response_delete_range"]["deleted"], "110000")
        self.assertEqual(int(self.call("lease/revoke", 2, ID=lease)["header"]["revision"]), full + 2)
        self.assertEqual(self.cluster.status(0)["raftTerm"], term)
        self.cluster.kill()
        self.cluster.start()
        self.cluster.await_ready(PATIENCE)
        self.assertNotIn("count", self.call("kv/range", key="AA==", range_end="AA==", count_only=True))
        last = self.call("kv/range", **many, revision=full, sort_order="DESCEND", limit=1)
        self.assertEqual((last["kvs"][0]["key"], last["count"]), (encode("many/0109999"), "110000"))

    def test_a_member_gets_large_values_and_their_history_in_a_snapshot(self):
        self.start(3, "--snapshot-entries", "100")
        self.cluster.move_leader(0)
        self.cluster[2].stop()
        old, then = self.put_large(20), self.revision
        self.call("kv/deleterange", **self.prefix("big/"))
        new = self.put_large(10, seed=100)

        def log_is_long():  # members that lag get the last 10,000 entries from the log
            subprocess.run([self.cluster.program("conclave-bench"), "put", "--clients", "2", "--keys", "10", "--duration", "1", "--warm-up", "0",
                            "--endpoints", self.cluster[0].endpoint], check=True, capture_output=True, timeout=PATIENCE)
            return int(self.cluster.status(0)["raftIndex"]) > 12_000

        wait_for("a long log", log_is_long, 5 * PATIENCE)
        self.cluster[2].start()
        wait_for("the snapshot", lambda: "snapshot installed" in self.cluster[2].output(), PATIENCE)
        for _ in range(2):
            self.cluster.await_ready()
            self.assertGreater(self.cluster.statuses()[2]["db_size"], 10 * MB)
            self.assert_rows(self.call("kv/range", 2, **self.prefix("big/"), revision=then)["kvs"], old.items())
            self.assert_rows(self.call("kv/range", 2, **self.prefix("big/"))["kvs"], new.items())
            self.cluster.kill(2)
            self.cluster.start(2)

    def test_watchers_of_one_large_revision_take_turns(self):
        self.start(1, "--http-threads", "12")
        self.put_large(60)
        self.call("kv/deleterange", **self.prefix("big/"))
        self.cluster.kill()
        self.cluster.start()
        self.cluster.await_ready()
        before = processes.resident(self.cluster[0].pid)
        command = self.etcdctl_command("-w", "protobuf", "watch", "big/", "--prefix", "--prev-kv", "--rev", str(self.revision + 1))
        outputs = [self.folder / f"events{number}" for number in range(12)]
        for path in outputs:
            with path.open("w") as output:
                self.addCleanup(processes.kill_all, [processes.start(command, stdout=output)])
        wait_for("all events", lambda: all(path.stat().st_size > 60 * MB for path in outputs), 3 * PATIENCE)
        self.assertLess(processes.resident(self.cluster[0].pid, peak=True) - before, SANITIZER_FACTOR * 600 * MB)


if __name__ == "__main__":
    main()
