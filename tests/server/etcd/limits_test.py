#!/usr/bin/env python3
"""limits_test.py BIN_DIR: the size of a request and of a transaction are settings of the cluster."""
import json
import urllib.error

from harness import TIMEOUT, Cluster, Stream, TestCase, decode, encode, main, processes, wait_for

LARGE = 10 * 2**20 - 100


def puts(count):
    return {"success": [{"request_put": {"key": encode(f"t/{number}"), "value": encode("v")}} for number in range(count)]}


class LimitsTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs))
        self.cluster.start()
        self.cluster.await_ready()

    def apply(self, text, code=0):
        (self.folder / "cluster.toml").write_text(text)
        ran = self.cluster.ctl("cluster", "apply", self.folder / "cluster.toml", code=code)
        self.cluster.settle()
        return ran

    def call(self, member, path, body):
        return self.cluster.call(member, f"/v3/kv/{path}", body, TIMEOUT)

    def refusal(self, member, path, body):
        with self.assertRaises(urllib.error.HTTPError) as raised:
            self.call(member, path, body)
        return json.load(raised.exception)["message"]

    def ctl_txn(self, count, code):
        return self.cluster.ctl("txn", input="\n" + "".join(f"put t/{number} v\n" for number in range(count)) + "\n\n", code=code)

    def test_operations(self):
        self.assertIn("too many operations", self.refusal(0, "txn", puts(129)))
        self.assertIn("limit of 128", self.ctl_txn(129, None).stderr)
        self.assertIn("between 128 and 10000", self.apply("max-txn-ops = 10001", code=2).stderr)
        self.apply("max-txn-ops = 10000")
        for member in range(3):
            self.assertEqual(len(self.call(member, "txn", puts(10_000))["responses"]), 10_000)
        self.assertIn("too many operations", self.refusal(1, "txn", puts(10_001)))
        self.ctl_txn(5000, 0)
        self.apply("voters = 0")
        for member in range(3):
            self.refusal(member, "txn", puts(129))

    def test_an_item_of_a_queue_may_be_as_large_as_a_value(self):
        body = "i" * 5_000_000  # more than a page of a range
        self.assertIn("the limit is", self.cluster.ctl("queue", "push", "q", input=body, code=1).stderr)
        self.apply('max-request-bytes = "10MiB"')
        self.cluster.ctl("queue", "push", "q", "--id", "large", input=body)
        self.assertIn("large", self.cluster.ctl("queue", "list", "q").stdout)
        self.assertEqual(self.cluster.ctl("queue", "pop", "q", "--", "wc", "-c").stdout, f"{len(body)}\n")

    def test_values_are_written_read_watched_and_kept(self):
        self.assertIn("request is too large", self.refusal(0, "put", {"key": encode("big"), "value": encode("x" * 1_900_000)}))
        self.apply('max-request-bytes = "10MiB"')
        for member in range(3):
            self.call(member, "put", {"key": encode("big"), "value": encode("x" * 1_900_000)})
        self.cluster.ctl("put", "big", input="a" * LARGE)
        answer = self.call(1, "put", {"key": encode("big"), "value": encode("b" * LARGE), "prev_kv": True})
        self.assertTrue(decode(answer["prev_kv"]["value"]) == "a" * LARGE)
        revision = int(answer["header"]["revision"])
        self.assertIn("request is too large", self.refusal(2, "put", {"key": encode("big"), "value": encode("x" * (10 * 2**20 + 1))}))
        stream = Stream(self.cluster[1].http, "/v3/watch")
        self.addCleanup(stream.socket.close)
        stream.send(json.dumps({"create_request": {"key": encode("big"), "start_revision": revision, "prev_kv": True}}).encode())
        event, = json.loads(stream.read(2).splitlines()[-1])["result"]["events"]
        self.assertEqual((len(decode(event["kv"]["value"])), len(decode(event["prev_kv"]["value"]))), (LARGE, LARGE))
        self.apply("voters = 0")
        self.cluster.kill()
        self.cluster.start()
        self.cluster.await_ready()
        self.assertTrue(self.cluster.ctl("get", "big", "--print-value-only").stdout == "b" * LARGE + "\n")
        self.assertTrue(self.cluster.ctl("get", "big", "--print-value-only", "--rev", revision - 1).stdout == "a" * LARGE + "\n")
        output = self.folder / "events"
        with output.open("w") as file:
            watch = processes.start([self.cluster.program("conclavectl"), "--endpoints", self.cluster.endpoints(), "watch", "big", "--rev", revision, "--prev-kv"],
                                    stdout=file)
        self.addCleanup(processes.kill_all, [watch])
        wait_for("the event with both values", lambda: output.stat().st_size > 2 * LARGE)
        self.cluster.settle()
        self.assertEqual(len({self.cluster.call(member, "/v3/maintenance/hashkv", {}, TIMEOUT)["hash"] for member in range(3)}), 1)


if __name__ == "__main__":
    main()
