#!/usr/bin/env python3
"""newer_api_test.py BIN_DIR: what etcd 3.6 and 3.7 have added, and the progress answers that their version promises."""
import json
import urllib.error
import urllib.request

from harness import TIMEOUT, Cluster, Stream, TestCase, encode, main

PREFIX = {"key": encode("k/"), "range_end": encode("k0")}


class NewerApiTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1, ["--quota-bytes", "1GiB"]))
        self.cluster.start()
        self.cluster.await_ready()

    def call(self, path, body=None):
        return self.cluster.call(0, f"/v3/{path}", body, TIMEOUT)

    def put(self, key, value="v"):
        return int(self.call("kv/put", {"key": encode(key), "value": encode(value)})["header"]["revision"])

    def open_range(self, request):
        return urllib.request.urlopen(urllib.request.Request(self.cluster[0].url + "/v3/kv/rangestream", json.dumps(request).encode(), self.cluster.headers), None, TIMEOUT)

    def test_the_parts_of_a_range_stream_add_up_to_the_range(self):
        revisions = [self.put(f"k/{number:02}", "x" * 400_000) for number in range(12)]
        for more in ({}, {"limit": 1}, {"limit": 3}, {"limit": 7}, {"limit": 12}, {"limit": -1}, {"revision": revisions[8]}, {"keys_only": True},
                     {"count_only": True}, {"count_only": True, "limit": 2}, {"sort_order": "ASCEND"}, {"range_end": ""}, {"range_end": "AA=="}):
            with self.subTest(more), self.open_range({**PREFIX, **more}) as response:
                parts = [json.loads(line)["result"]["range_response"] for line in response]
                self.assertTrue(all(list(part) == ["kvs"] and len(part["kvs"]) <= 3 for part in parts[:-1]))
                merged = {**parts[-1], "kvs": [kv for part in parts for kv in part.get("kvs", [])]}
                self.assertTrue(merged == {"kvs": [], **self.call("kv/range", {**PREFIX, **more})})

    def test_the_parts_of_a_range_stream_stay_in_the_namespace(self):
        keys = [f"k/{number}" for number in range(8)]
        for key in ("k/outside", *(f"home/{key}" for key in keys)):
            self.put(key, "x" * 400_000)
        self.call("auth/user/add", {"name": "root", "options": {"no_password": True}})
        self.call("auth/user/add", {"name": "app", "password": "a long enough password"})
        for words in ("user grant root root", "role add app", "role grant app read --prefix home/", "user grant app app", "user home app home/"):
            self.cluster.ctl(*words.split())
        self.call("auth/enable")
        self.cluster.headers["Authorization"] = self.call("auth/authenticate", {"name": "app", "password": "a long enough password"})["token"]
        with self.open_range(PREFIX) as response:
            parts = [json.loads(line)["result"]["range_response"] for line in response]
        self.assertGreater(len(parts), 1)
        self.assertEqual([kv["key"] for part in parts for kv in part["kvs"]], list(map(encode, keys)))

    def test_a_range_stream_stays_at_its_revision(self):
        for number in range(80):
            self.put(f"k/{number:02}", "x" * 400_000)
        with self.open_range(PREFIX) as response:
            parts = [json.loads(response.readline())["result"]["range_response"]]
            changed = int(self.call("kv/deleterange", PREFIX)["header"]["revision"])
            parts += [json.loads(line)["result"]["range_response"] for line in response]
        self.assertEqual(sum(len(part["kvs"]) for part in parts), 80)
        self.assertEqual((parts[-1]["count"], int(parts[-1]["header"]["revision"])), ("80", changed - 1))

    def test_a_range_stream_refuses_other_orders_and_filters(self):
        for more in ({"sort_order": "DESCEND"}, {"sort_target": "MOD"}, {"min_mod_revision": 2}):
            with self.subTest(more), self.assertRaises(urllib.error.HTTPError) as raised:
                self.open_range({**PREFIX, **more})
            self.assertEqual(raised.exception.code, 501)

    def test_no_progress_answer_lies_before_the_start_of_a_watch(self):
        revision = self.put("a")
        stream = Stream(self.cluster[0].http, "/v3/watch")
        self.addCleanup(stream.socket.close)

        def exchange(*requests):
            for request in requests:
                stream.send(json.dumps(request).encode())
            return json.loads(stream.read(1).splitlines()[-1])["result"]

        self.assertTrue(exchange({"create_request": {"key": encode("w"), "start_revision": revision + 2}})["created"])
        for number in (1, 2):  # an answer to the first request would come before the second creation at the latest
            self.assertEqual(exchange({"progress_request": {}}, {"create_request": {"key": encode("w")}}).get("watch_id"), str(number))
        self.assertEqual(exchange({"cancel_request": {"watch_id": 0}}).get("canceled"), True)
        exchange({"create_request": {"key": encode("w"), "start_revision": revision + 1}})
        progress = exchange({"progress_request": {}})
        self.assertEqual((progress["watch_id"], int(progress["header"]["revision"])), ("-1", revision))

    def test_status_and_hash_have_the_fields_of_3_6(self):
        status = self.call("maintenance/status")
        self.assertEqual((status["version"][:4], status["storageVersion"], status["dbSizeQuota"], status["downgradeInfo"]), ("3.6.", "3.6.0", str(2**30), {}))
        revision = self.put("a")
        self.assertEqual(self.call("maintenance/hashkv")["compact_revision"], "-1")
        self.put("a")
        self.call("kv/compaction", {"revision": revision})
        answer = self.call("maintenance/hashkv")
        self.assertEqual((int(answer["compact_revision"]), int(answer["hash_revision"])), (revision, revision + 1))


if __name__ == "__main__":
    main()
