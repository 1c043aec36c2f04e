#!/usr/bin/python3
"""Each call of the served recipes, in JSON, on three members."""
import json
import socket
import urllib.error
import urllib.parse
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, TestCase, decode, encode, main, wait_for


class Served(TestCase):
    def setUp(self):
        super().setUp()
        self.pool = ThreadPoolExecutor(4)
        self.addCleanup(self.pool.shutdown)
        self.cluster = self.own(Cluster(self.programs))
        self.cluster[0].flags += ["--audit-log", self.folder / "audit"]
        self.cluster.start()
        self.cluster.await_ready()
        self.headers = {}
        self.lease = self.grant()

    def open(self, path, at=0, headers=(), **body):
        if not path.startswith("/"):
            path, body = "/recipes/v1/" + path, {"name": "a", **body}
        request = urllib.request.Request(self.cluster[at].url + path, json.dumps(body).encode(), {**self.headers, **dict(headers)})
        try:
            response = urllib.request.urlopen(request, timeout=60)
        except urllib.error.HTTPError as error:
            response = error
        self.addCleanup(response.close)
        return response

    def call(self, path, status=200, **body):
        response = self.open(path, **body)
        answer = json.load(response)
        self.assertEqual(response.status, status, answer)
        return answer

    def ask(self, path, status=200, **body):
        return self.call(path, status, **{"lease": self.lease, "request_id": str(uuid.uuid4()), **body})

    def grant(self, ttl=600):
        return self.call("/v3/lease/grant", TTL=ttl)["ID"]

    def until(self, stream, holds):
        return next(result for result in (json.loads(line)["result"] for line in stream) if holds(result))

    def await_waiters(self, kind, count):
        wait_for("the waiters", lambda: len(self.call(f"{kind}/show")["waiters"]) == count)

    def put(self, guard, status=200):
        return self.call("/v3/kv/put", status, key=encode("k"), headers={"Conclave-Guard": guard})

    def register(self, lease, port, status=200, state="UP", **more):
        return self.call("service/register", status, lease=lease, instance={"id": "one", "address": "127.0.0.1", "port": port, "state": state}, **more)

    def rows(self, key, **more):
        return self.call("/v3/kv/range", key=encode(key), **more).get("kvs", [])

    def test_a_lock_is_taken_again_with_the_guard_of_its_previous_hold(self):
        for kind, more, status in (("lock", {}, 200), ("election", {}, 200), ("semaphore", {"slots": 2}, 400)):
            guard = self.ask(f"{kind}/acquire", name="a/b", **more)["guard"]
            self.call(f"{kind}/release", name="a/b", guard=guard)
            self.ask(f"{kind}/acquire", status, name="a/b", headers={"Conclave-Guard": guard}, **more)
            self.ask(f"{kind}/acquire", 400, name="a", headers={"Conclave-Guard": guard}, **more)
            self.put(guard, 400)

    def test_a_guard_is_never_ignored_by_a_write(self):
        lost, held = (self.ask("lock/acquire", name=name)["guard"] for name in ("lost", "held"))
        self.call("lock/release", name="lost", guard=lost)
        put, query = {"key": encode("k")}, urllib.parse.urlencode({"guard": lost})
        for path, request in (("put", {**put, "guard": lost}), ("txn", {"success": [{"request_put": {**put, "guard": ""}}]}),
                              (f"put?{query}", put), ("deleterange", {**put, "headers": {"X-Conclave-Guard": lost}})):
            self.assertIn("cannot carry a guard", self.call(f"/v3/kv/{path}", 400, **request)["message"])
        self.assertEqual(self.rows("k"), [])
        for path, form in ((f"k?{query}", "value=v"), ("k", f"value=v&{query}")):
            with self.assertRaises(urllib.error.HTTPError) as refused:
                urllib.request.urlopen(f"{self.cluster[0].url}/v2/keys/{path}", form.encode(), 60)
            with refused.exception as response:
                self.assertIn(b"takes no guards", response.read())

        self.call("queue/push", request_id="p", items=[{}])
        wait = {"lease": self.lease, "request_id": "r"}
        results = {}
        for path, request in (("lock/acquire", wait), ("queue/take", wait), ("reboot/acquire", {**wait, "machine": "m", "boot": "1"}),
                              ("service/register", {"lease": self.lease, "instance": {"id": "one", "address": "127.0.0.1"}})):
            for guard, cause in ((f"{held}, {lost}", "fenced"), ("", "the guard is empty")):
                self.assertIn(cause, self.call(path, 400, headers={"Conclave-Guard": guard}, **request)["message"])
            response = self.open(path, headers={"Conclave-Guard": held}, **request)
            results[path] = json.loads(response.readline())
            self.assertEqual(response.status, 200, results[path])
        for path, request in (("partition/join", {"lease": self.lease, "parts": ["x"]}), ("/v3/auth/role/add", {"name": "r"})):
            self.assertIn("cannot check a guard", self.call(path, 400, headers={"Conclave-Guard": held}, **request)["message"])
            self.assertEqual(self.open(path, **request).status, 200)

        item = [results["queue/take"]["items"][0]["guard"]]
        for guard in (lost, ""):
            self.headers = {"Conclave-Guard": guard}
            self.assertEqual(self.rows("k"), [])
            self.assertEqual(self.call("/v3/lease/keepalive", ID=self.lease)["result"]["TTL"], "600")
            self.until(self.open("service/watch"), bool)
            self.call("queue/reject", guards=item)
            self.call("lock/release", guard=results["lock/acquire"]["guard"])

    def test_guards_survive_headers_whatever_the_name(self):
        guards = {name: self.ask("lock/acquire", name=name)["guard"] for name in ("Zürich 5%", "東京", "a, 1:2:b", "%41, b")}
        self.assertRegex("".join(guards.values()), r"\A[ -~]+\Z")
        self.put(", ".join(guards.values()))
        released_form = urllib.parse.unquote(guards["Zürich 5%"].removeprefix("pct:"))
        self.put(released_form.encode())
        self.cluster.ctl("put", "k", "v", "--guard", released_form, "--guard", guards["東京"])
        for name, guard in guards.items():
            self.call("lock/release", name=name, guard=guard)
            self.assertIn("fenced", self.put(guard, 400)["message"])
        printed = self.cluster.ctl("lock", "ü", "--", "printenv", "CONCLAVE_GUARD").stdout
        self.assertRegex(printed, r"^pct:\d+:\d+:/conclave/lock/%c3%bc//")

    def test_an_instance_never_displaces_its_successor(self):
        key, old, new = "/conclave/service/a//one", self.grant(), self.grant()
        self.register(old, 1)
        self.register(new, 2, at=1)
        successor = self.rows(key)
        self.assertEqual(successor[0]["lease"], new)
        for state in ("DRAINING", "UNHEALTHY", "UP"):
            self.assertIn("replaced", self.register(old, 1, 409, state, at=2)["message"])
        self.call("/v3/lease/revoke", ID=old)
        self.register(old, 1, 404, resume=True)
        self.register(self.lease, 1, 409, resume=True)
        self.register(self.lease, 1, 409, "DRAINING")
        self.register(new, 2, resume=True)
        self.assertEqual(self.rows(key), successor)

        self.call("/v3/kv/deleterange", key=encode(key))
        self.register(new, 2, 409, "DRAINING")
        self.register(new, 2, resume=True)
        self.register(new, 2, state="DRAINING", resume=True)
        self.assertEqual(json.loads(decode(self.rows(key)[0]["value"]))["state"], "draining")
        self.call("/v3/lease/revoke", ID=new)
        self.register(self.lease, 2, resume=True)

        self.cluster.spawn("native", [self.cluster.program("conclavectl"), "--endpoints", self.cluster.endpoints(), "register", "a", "one",
                                      "--address", "127.0.0.1:3", "--ttl", "600s"])
        wait_for("the native successor", lambda: self.rows(key)[0]["lease"] != self.lease)
        self.register(self.lease, 2, 409)
        self.call("/v3/lease/revoke", ID=self.lease)
        self.assertEqual(json.loads(decode(self.rows(key)[0]["value"]))["port"], 3)
        self.assertEqual(self.rows("/conclave/gone/", range_end=encode("/conclave/gone0")), [])

    def test_a_caller_that_hangs_up_on_etcds_lock_leaves_no_place_and_no_error(self):
        self.ask("lock/acquire")
        guard = self.ask("lock/acquire", name="outer")["guard"]
        body = json.dumps({"name": encode("/conclave/lock/a/"), "lease": self.lease})
        with socket.create_connection(("127.0.0.1", self.cluster[0].http), 60) as caller:
            caller.sendall(f"POST /v3/lock/lock HTTP/1.1\r\nHost: x\r\nConclave-Guard: {guard}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            self.await_waiters("lock", 1)
            self.call("lock/release", name="outer", guard=guard)
            caller.shutdown(socket.SHUT_WR)
            self.assertIn(b"HTTP/1.1 499", caller.recv(4096))
        self.await_waiters("lock", 0)
        self.assertNotIn("handler did not answer", self.cluster[0].log())

    def test_holds_repeat_time_out_and_fence(self):
        for kind, more in (("lock", {}), ("rwlock", {}), ("election", {}), ("semaphore", {"slots": 3, "weight": 2})):
            held = self.ask(f"{kind}/acquire", request_id="one", **more)
            for again in ({}, {"timeout_ms": 0}, {"timeout_ms": 1}):
                self.assertEqual(self.ask(f"{kind}/acquire", request_id="one", at=1, **again, **more), held)
            for timeout in (0, 50):
                self.ask(f"{kind}/acquire", 409, timeout_ms=timeout, **more)
            self.assertEqual(self.call(f"{kind}/show")["waiters"], [])
            waiting = self.pool.submit(self.ask, f"{kind}/acquire", 409, request_id="two", **more)
            self.await_waiters(kind, 1)
            self.assertTrue(self.ask(f"{kind}/release", request_id="two", at=2)["found"])
            waiting.result()
            self.put(held["guard"])
            self.cluster.ctl("put", "k", "v", "--guard", held["guard"])
            for at in (0, 1):
                self.call(f"{kind}/release", guard=held["guard"], at=at)
            self.assertIn("fenced", self.put(held["guard"], 400)["message"])
            self.assertIn("use a new one", self.ask(f"{kind}/acquire", 409, request_id="one", **more)["message"])
        for _ in range(2):
            self.ask("rwlock/acquire", shared=True, timeout_ms=0)
        self.assertEqual([holder["shared"] for holder in self.call("rwlock/show")["holders"]], [True, True])
        self.assertIn("3 slots", self.ask("semaphore/acquire", slots=9)["warning"])

    def test_a_dead_member_loses_no_place_and_no_member_renews(self):
        held = self.ask("lock/acquire")
        first = self.pool.submit(self.ask, "lock/acquire", request_id="first", at=2)
        self.await_waiters("lock", 1)
        token = self.call("lock/show")["waiters"][0]["token"]
        self.ask("lock/acquire", 409, lease=self.grant(2))
        self.cluster.move_leader(0)
        self.cluster.kill(2)
        self.assertRaises(OSError, first.result)
        self.call("lock/release", guard=held["guard"])
        self.cluster.ctl("lock", "a", "--wait", "2s", "--", "true", code=3)
        held = self.ask("lock/acquire", request_id="first", at=1)
        self.assertEqual(held["token"], token)
        self.call("/v3/lease/revoke", ID=self.lease)
        self.assertIn("lost", self.call("lock/release", 400, guard=held["guard"])["message"])
        self.lease = self.grant()
        self.ask("lock/acquire")
        cut_off = self.pool.submit(self.ask, "lock/acquire", 503)
        self.await_waiters("lock", 1)
        self.cluster.kill(1)
        cut_off.result()

    def test_queues(self):
        items = [{"body": encode(str(number))} for number in range(200)]
        waiting = self.pool.submit(self.ask, "queue/take", request_id="t", at=1)
        pushed = self.call("queue/push", request_id="p", items=items)["items"]
        [item] = waiting.result()["items"]
        self.assertEqual((item["id"], decode(item["body"]), item["attempt"]), (pushed[0]["id"], "0", 1))
        self.assertEqual(self.ask("queue/take", request_id="t")["items"], [item])
        for at in (0, 1):
            self.call("queue/acknowledge", guards=[item["guard"]], puts=[{"key": encode("done")}], at=at)
        self.assertEqual(self.call("/v3/kv/range", key=encode("done"))["kvs"][0]["version"], "1")
        self.call("queue/reject", 400, guards=[item["guard"]])
        self.ask("queue/take", 409, request_id="t")
        self.assertEqual(self.call("queue/push", request_id="p", items=items, at=2)["items"], pushed)
        self.assertFalse(self.call("queue/push", request_id="p", items=items[:1])["items"][0]["duplicate"])
        batch = self.ask("queue/take", request_id="b", max_items=100)["items"]
        self.assertEqual(self.ask("queue/take", request_id="b", max_items=100, at=2)["items"], batch)
        self.call("queue/reject", guards=[one["guard"] for one in batch[:10]], delay_ms=600_000)
        self.assertEqual(self.call("queue/count"), {"ready": 140, "taken": 50, "delayed": 10, "returning": 0, "dead": 0})

        self.assertEqual(self.ask("queue/take", name="b", timeout_ms=20)["items"], [])
        self.call("queue/push", name="b", request_id="p", items=items[:2])
        guards = [one["guard"] for one in self.ask("queue/take", name="b", max_items=2, hold_for_ms=3000)["items"]]
        self.call("queue/extend", name="b", guards=guards)
        self.assertEqual([one["attempt"] for one in self.ask("queue/take", name="b", max_items=2)["items"]], [2])
        for verb in ("extend", "acknowledge"):
            self.assertIn("no longer held", self.call(f"queue/{verb}", 400, name="b", guards=guards)["message"])

    def test_a_guard_that_is_lost_during_the_wait_gets_nothing(self):
        self.call("reboot/release", machine="none", evict=True)
        for path, more, free in (("lock/acquire", {}, "lock/release"), ("semaphore/acquire", {"slots": 1}, "semaphore/release"), ("queue/take", {}, None),
                                 ("reboot/acquire", {"machine": "second", "boot": "1"}, None)):
            kind = path.partition("/")[0]
            first = {} if kind == "queue" else self.ask(path, **more | ({"machine": "first"} if kind == "reboot" else {}))
            guard = self.ask("lock/acquire", name="outer")["guard"]
            waiting = self.pool.submit(self.ask, path, 400, headers={"Conclave-Guard": guard}, **more)
            line = f"/conclave/{kind}/a//" + {"queue": "line/", "reboot": "queue/"}.get(kind, "")

            def places(prefix=line):
                return len(self.rows(prefix, range_end=encode(prefix[:-1] + "0")))

            wait_for("the waiter", lambda: places() == (2 if free else 1))  # noqa: B023
            self.call("lock/release", name="outer", guard=guard)
            if free:
                self.call(free, guard=first["guard"])
            elif kind == "queue":
                self.call("queue/push", request_id="push", items=[{}])
            else:
                self.call("reboot/release", machine="first", evict=True)
            self.assertEqual(waiting.result()["cause"], "fenced")
            self.assertEqual(places(), 0)
        self.assertEqual(self.call("queue/count")["ready"], 1)
        self.assertEqual(self.call("reboot/show")["holders"], [])

    def test_a_reboot_slot_obeys_the_spacing_of_its_group(self):
        self.call("/v3/kv/put", key=encode("/conclave/reboot/a"), value=encode('{"slots": 2, "spacing": "10m"}'))
        self.ask("reboot/acquire", machine="first", boot="1")
        self.assertIn("spacing", self.ask("reboot/acquire", 409, machine="second", boot="1", timeout_ms=300)["message"])

    def test_a_repeated_acknowledgement_tells_the_same_of_its_pushes(self):
        push = {"request_id": "push", "items": [{"id": "known"}, {"id": "known"}]}
        for _ in range(2):
            self.assertEqual([item["duplicate"] for item in self.call("queue/push", **push)["items"]], [False, True])
        self.call("queue/push", name="next", **push)
        guards = [self.ask("queue/take")["items"][0]["guard"]]
        pushes = [{"queue": "next", "item": {"id": "known"}}, {"queue": "next", "item": {}}]
        refused = self.call("queue/acknowledge", 409, guards=guards, transaction={"conditions": [{"key": encode("k"), "revision": 1}], "pushes": pushes})
        self.assertEqual(refused["cause"], "condition_failed")
        first, repeat = (self.call("queue/acknowledge", at=at, guards=guards, transaction={"pushes": pushes}) for at in (0, 1))
        self.assertEqual([item["duplicate"] for item in first["pushed"]], [True, False])
        self.assertEqual(repeat, first)
        self.assertEqual(self.call("queue/count", name="next")["ready"], 2)

    def test_queues_with_lost_guards_ended_leases_and_large_items(self):
        guards = [self.ask("lock/acquire", name=name)["guard"] for name in ("a", "b, c")]
        guarded = {"Conclave-Guard": ", ".join(guards)}
        self.call("queue/push", request_id="1", items=[{"id": "x"}], headers=guarded)
        self.call("queue/push", request_id="2", items=[{"id": "x"}])
        self.call("lock/release", guard=guards[0], headers=guarded)
        self.call("queue/push", request_id="1", items=[{"id": "x"}], headers=guarded)
        self.call("queue/push", 400, request_id="3", items=[{}], headers=guarded)
        taken = [self.ask("queue/take")["items"][0]["guard"]]
        self.call("queue/acknowledge", 400, guards=taken, headers=guarded)
        self.call("queue/acknowledge", guards=taken)
        self.call("queue/acknowledge", 400, guards=taken, puts=[{"key": encode("late")}])
        self.assertTrue(self.call("queue/push", request_id="2", items=[{"id": "x"}])["items"][0]["duplicate"])
        self.ask("queue/take", 404, lease=12345, timeout_ms=0)
        self.ask("queue/take", 409, lease=self.grant(2))
        for number in range(5):
            self.call("queue/push", request_id=str(number), items=[{"body": encode("x" * 10**6)}])
        self.assertEqual(len(self.ask("queue/take", max_items=5)["items"]), 3)

    def test_a_restored_cluster_does_not_grant_the_leases_that_it_lost(self):
        self.cluster.ctl("snapshot", "save", self.folder / "saved")
        lost = {self.grant() for _ in range(30)}
        self.cluster = self.own(Cluster(self.programs, 3, ["--restore-from", self.folder / "saved"]))
        self.cluster.start()
        self.cluster.await_ready()
        self.assertEqual(lost & {self.grant() for _ in range(30)}, set())

    def test_etcds_lock_and_election_meet_conclaves(self):
        self.call("/v3/lock/lock", name=encode("/conclave/lock/a/"), lease=self.lease)
        self.ask("lock/acquire", 409, timeout_ms=0)
        self.assertEqual(len(self.call("lock/show")["holders"]), 1)
        name, leaders = encode("/conclave/election/a/"), self.open("election/observe")
        leader = self.call("/v3/election/campaign", name=name, lease=self.lease, value=encode("etcd"))["leader"]
        self.assertEqual(decode(self.until(leaders, lambda seen: "leader" in seen)["leader"]["value"]), "etcd")
        self.call("/v3/election/resign", leader=leader)
        self.call("election/proclaim", guard=self.ask("election/acquire", value=encode("one"))["guard"], value=encode("two"))
        self.until(leaders, lambda seen: seen.get("leader", {}).get("value") == encode("two"))
        self.assertEqual(decode(self.call("/v3/election/leader", name=name)["kv"]["value"]), "two")
        self.assertEqual(decode(self.until(self.open("/v3/election/observe", name=name), bool)["kv"]["value"]), "two")

    def test_reboot_slots_services_and_partitions(self):
        slot = self.ask("reboot/acquire", machine="m", boot="1")
        self.assertEqual(self.ask("reboot/acquire", machine="m", boot="2", at=1), slot)
        for timeout in (0, 50):
            self.ask("reboot/acquire", 409, machine="n", boot="1", timeout_ms=timeout)
        self.assertEqual(self.call("reboot/show"), {"holders": [slot], "waiters": [], "slots": 1, "paused": False})
        self.call("reboot/release", 400, machine="m", boot="1")
        self.call("reboot/release", machine="m", boot="2")
        self.ask("reboot/acquire", machine="n", boot="1", timeout_ms=0)

        watch = self.open("service/watch")
        self.call("service/register", lease=self.lease, instance={"id": "one", "address": "10.0.0.1", "port": 80, "meta": {"rack_id": "7"}})
        self.cluster.ctl("put", "/conclave/service/a//other", '{"Op":0,"Addr":"10.0.0.9:80"}')
        self.cluster.ctl("put", "/conclave/service/a//text", '{"address":"10.0.0.9","port":"80"}')
        seen = self.until(watch, lambda seen: len(seen["instances"]) == 3)["instances"]
        self.assertEqual([(one["state"], one["meta"]) for one in seen], [("UP", {"rack_id": "7"}), ("UNHEALTHY", {}), ("UNHEALTHY", {})])

        first = self.open("partition/join", lease=self.lease, parts=["x", "y"])
        owned = self.until(first, lambda seen: len(seen["parts"]) == 2)
        first.close()
        first = self.open("partition/join", lease=self.lease, parts=["y", "x"], at=1)
        self.assertEqual(self.until(first, bool), owned)
        self.call("partition/join", 400, lease=self.grant(), parts=["z"])
        second = self.open("partition/join", lease=self.grant(), parts=["x", "y"], at=2)
        [moving] = [part for part in self.until(first, lambda seen: seen != owned)["parts"] if part["must_release"]]
        self.call("partition/release", guard=moving["guard"])
        self.assertEqual([part["name"] for part in self.until(second, lambda seen: seen["parts"])["parts"]], [moving["name"]])
        self.call("/v3/lease/revoke", ID=self.lease)
        self.until(second, lambda seen: len(seen["parts"]) == 2)
        self.assertEqual(json.loads(first.readlines()[-1])["error"]["http_code"], 409)

    def write(self, verb, session, sequence, status=200, first=1, **body):
        write_id = {"session": session, "sequence": sequence, "first_outstanding": first}
        return self.call("/recipes/v1/key/" + verb, status, **{"write_id": write_id, "key": encode("k"), **body})

    def test_a_write_with_an_id_takes_effect_once(self):
        session = self.call("/recipes/v1/session/open", ttl_ms=600_000)["session"]
        verbs = list(enumerate(("swap", "swap", "put", "delete", "delete"), 1))
        results = [self.write(verb, session, sequence) for sequence, verb in verbs]
        self.assertEqual([result.get("changed", False) for result in results], [True, False, True, True, False])
        self.write("put", session, 6, value=encode("last"))
        for member in 1, 2:
            self.assertEqual([self.write(verb, session, sequence, at=member) for sequence, verb in verbs], results)
        self.write("swap", session, 7, first=7)
        self.assertEqual(self.write("put", session, 3, 400)["code"], 11)
        number, _, timeline = session.partition("@")
        for ended in f"{number}@1.2", f"{int(number) + 1000}@{timeline}":
            self.assertEqual(self.write("put", ended, 8, 404)["cause"], "session_expired")
        for wrong in ("", 8), (number, 8), (session, 0):
            self.assertIn("write_id", self.write("put", *wrong, 400)["message"])
        guard = self.ask("lock/acquire")["guard"]
        self.call("lock/release", guard=guard)
        self.assertEqual(self.write("put", session, 8, 400, headers={"Conclave-Guard": guard})["code"], 9)
        self.assertEqual(self.cluster.ctl("get", "k", "--print-value-only").stdout, "last\n")

    def test_mistakes_rights_namespaces_and_the_audit_log(self):
        for wrong, cause in (({"timeout": 1}, "timeout_ms"), ({"lease": 0}, "lease"), ({"request_id": ""}, "request_id"), ({"name": "a//b"}, "slashes"),
                             ({"slots": 2}, "semaphore"), ({"shared": True}, "read-write")):
            self.assertIn(cause, self.ask("lock/acquire", 400, **wrong)["message"])
        self.ask("lock/acquire", 404, lease=12345)
        for guard in ("", "null", "1:2:"):
            self.put(guard, 400)
        self.call("lock/release", 400, guard=self.ask("lock/acquire", name="b")["guard"])
        (self.folder / "password").write_text("secret")
        for words in ("user add root --password-file password", "user grant root root", "user add ann --password-file password", "role add r",
                      "role grant r readwrite --prefix blue//conclave/lock/a", "role grant r readwrite --prefix blue//conclave/gone/conclave/lock/a",
                      "role grant r readwrite --prefix blue//conclave/service/a", "role grant r readwrite --prefix blue//conclave/gone/conclave/service/a",
                      "role grant r readwrite blue/k", "user grant ann r", "user home ann blue/", "auth enable"):
            self.cluster.ctl(*words.split(), cwd=self.folder)
        self.assertNotEqual(self.open("lock/show").status, 200)
        self.headers = {"Authorization": "Basic " + encode("ann:secret")}
        self.lease = self.grant()
        self.ask("lock/acquire", 403, name="b")
        session = self.call("/recipes/v1/session/open", ttl_ms=600_000)["session"]
        self.write("delete", session, 1)
        self.write("put", session, 2, 403, key=encode("other"))
        guard = self.ask("lock/acquire")["guard"]
        self.register(self.lease, 1)
        self.register(self.grant(), 2)
        self.register(self.lease, 1, 409, "DRAINING")
        self.register(self.lease, 1, 403, name="b")
        waiting = self.pool.submit(self.ask, "lock/acquire", headers={"Conclave-Guard": guard})
        self.await_waiters("lock", 1)
        self.put(guard)
        self.call("lock/release", guard=guard)
        self.put(guard, 400)
        self.put(waiting.result()["guard"])
        wait_for("the audit log", lambda: any('"ann"' in line and "/conclave/lock/a/" in line for line in (self.folder / "audit").read_text().splitlines()))


if __name__ == "__main__":
    main()
