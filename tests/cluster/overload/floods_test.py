#!/usr/bin/env python3
"""floods_test.py BIN_DIR [TEST...]: every method of every protocol floods a member in a control group. Needs root.

The member must live, and never report low memory. Meanwhile another client writes and renews a lease.
"""
import contextlib
import http.client
import itertools
import json
import re
import resource

from crowds import MIB, CrowdTest
from flood_links import Http1Link, Http2Link, NativeLink
from flood_requests import FLOOD_LEASE, LARGE_LEASE, LARGE_PREFIX, Request, grpc_request, grpc_requests, http_requests, native_requests
from harness import TIMEOUT, decode, encode, main, processor_seconds, resident, wait_for

RECIPES = "/conclave.recipes.v1.Recipes/"


class Flood:
    """The calls of one request, on connections of their own."""

    serials = itertools.count(1)

    def __init__(self, request, connect, connections):
        self.request, self.connect, self.sent = request, connect, 0
        self.links = [connect() for _ in range(connections)]

    def held(self):
        return sum(len(link.held) for link in self.links)

    def send(self, calls):
        if self.connect.link is Http1Link:
            self.links = [link for link in self.links if not link.is_closed] + [self.connect() for _ in range(min(calls, 500))]
        for link in itertools.islice(itertools.cycle(self.links), max(calls, len(self.links))):
            if link.has_room():
                link.call(self.request, self.request.numbered(next(self.serials)))
        self.sent += calls


class FloodTest(CrowdTest):
    memory_mib = 128
    log_checked = 0

    def setUp(self):
        super().setUp()
        self.start()
        self.bystander = self.enterContext(contextlib.closing(http.client.HTTPConnection(self.cluster.http_endpoints(), timeout=TIMEOUT)))
        self.lease = self.call("/v3/lease/grant", TTL=60)["ID"]

    def call(self, path, **body):
        self.bystander.request("POST", path, json.dumps(body))
        response = self.bystander.getresponse()
        text = response.read()
        self.assertEqual(response.status, 200, f"{path}: {text[:300]}")
        return json.loads(text)

    def watches(self):
        """None if the member has no memory for the page."""
        self.bystander.request("GET", "/metrics")
        found = re.search(rb"^conclave_watches (\d+)", self.bystander.getresponse().read(), re.M)
        return int(found[1]) if found else None

    def put_all(self, keys, **fields):
        for first in range(0, len(keys), 100):
            self.call("/v3/kv/txn", success=[{"request_put": {"key": encode(key), **fields}} for key in keys[first:first + 100]])

    def check_bystander(self):
        self.call("/v3/kv/put", key=encode("bystander"), value=encode("alive"))
        self.assertGreater(int(self.call("/v3/lease/keepalive", ID=self.lease)["result"].get("TTL", 0)), 0)

    def connector(self, link, cleanups):
        def connect():
            made = link(self.member.endpoint if link is NativeLink else self.cluster.http_endpoints())
            cleanups.callback(made.close)
            return made

        connect.link = link
        return connect

    def settle(self, floods):
        """Returns when no call is held, or when nothing has moved during three writes of the bystander."""
        still = 0
        for _ in range(100_000):
            links = [link for flood in floods for link in flood.links if link.held]
            if not links or still == 3:
                return
            moved = [link.pump() for _ in range(4) for link in links]
            still = 0 if any(moved) else still + 1
            self.check_bystander()
        self.fail("the calls never came to rest")

    def check_member(self, what):
        self.check_bystander()
        log = self.member.log()[self.log_checked:]
        self.log_checked += len(log)
        self.assertNotIn("low=yes", log, f"memory was low during {what}")


class Floods(FloodTest):
    def setUp(self):
        super().setUp()
        self.call("/v3/lease/grant", TTL=3600, ID=LARGE_LEASE)
        self.put_all([f"{LARGE_PREFIX}{number:025}" for number in range(10_000)], lease=LARGE_LEASE)
        # The flood's calls wait behind these.
        self.put_all(["turn/first"])
        self.put_all(["turn/second"])
        self.call("/v3/lock/lock", name=encode("flood"), lease=LARGE_LEASE)

    def flood(self, link, requests, calls, connections):
        """Adds calls of each request, as many as the range `calls` allows, while the member holds them. Returns how many it held at most, by name."""
        self.call("/v3/lease/grant", TTL=3600, ID=FLOOD_LEASE)
        what = requests[0].name if len(requests) == 1 else f"{len(requests)} requests"
        with self.subTest(what), contextlib.ExitStack() as cleanups:
            floods = [Flood(request, self.connector(link, cleanups), 0 if link is Http1Link else connections) for request in requests]
            growing, most = floods, dict.fromkeys((request.name for request in requests), 0)
            while growing:
                waves = {flood: min(max(calls.start, flood.sent), 4000, 64 * MIB // (len(flood.request.body) + 1)) for flood in growing}
                before = {flood: flood.held() for flood in growing}
                for flood, wave in waves.items():
                    flood.send(wave)
                self.settle(floods)
                most.update({flood.request.name: max(most[flood.request.name], flood.held()) for flood in floods})
                growing = [flood for flood in growing if flood.held() - before[flood] > waves[flood] // 2 and flood.sent < calls.stop]
            self.check_member(what)
            print(f"{link.__name__}: {what}: {sum(most.values())} calls held, {resident(self.member.pid) // MIB} MiB resident", flush=True)
        self.call("/v3/lease/revoke", ID=FLOOD_LEASE)
        wait_for("the flood's calls end", lambda: self.watches() in (0, 1))  # v2 waits share one that stays
        return most

    def test_all_methods_at_once(self):
        for link, requests in ((Http2Link, grpc_requests()), (Http2Link, http_requests()), (NativeLink, native_requests())):
            for is_large in (False, True):
                most = self.flood(link, [request for request in requests if request.is_large == is_large], range(2, 64) if is_large else range(8, 256), 1)
                self.assertGreater(sum(most.values()), 50)
        self.assertEqual(len(self.call("/v3/cluster/member/list")["members"]), 1)

    def held_alone(self, link, name, calls):
        request, = (request for request in (native_requests() if link is NativeLink else grpc_requests()) if request.name == name)
        return self.flood(link, [request], calls, 32)[name]

    def test_takes_that_do_not_fit_are_refused(self):
        self.assertIn(self.held_alone(Http2Link, RECIPES + "Take", range(512, 8000)), range(512, 3000))

    def test_watches_of_long_prefixes_that_do_not_fit_are_refused(self):
        self.assertIn(self.held_alone(NativeLink, "Ask.WatchCreate with a large begin", range(1024, 8000)), range(1500, 3000))

    def test_reads_of_the_keys_of_a_lease_that_do_not_fit_wait(self):
        self.assertEqual(self.held_alone(Http2Link, "/etcdserverpb.Lease/LeaseTimeToLive", range(256, 256)), 256)

    def test_pages_that_are_not_read_are_refused(self):
        self.flood(Http2Link, [Request("GET /metrics", path="/metrics", verb="GET")], range(4000, 4000), 32)

    def test_v2_listings_of_many_pages_that_do_not_fit_are_refused(self):
        def listing():
            self.check_bystander()
            self.bystander.request("GET", "/v2/keys/many")
            return json.load(self.bystander.getresponse()).get("node", {}).get("nodes")

        self.bystander.request("PUT", "/v2/keys/many?dir=true")
        self.bystander.getresponse().read()
        self.put_all([f"_conclave/v2/n/many/{number:05}" for number in range(30_000)], value=encode("v"))
        self.flood(Http2Link, [Request("GET /v2/keys/many", path="/v2/keys/many", verb="GET")], range(500, 500), 32)
        self.assertEqual(len(wait_for("a listing fits again", listing)), 30_000)
        self.check_member("the listings")

    def test_each_method_alone(self):
        for link, requests in ((Http2Link, grpc_requests() + http_requests()), (Http1Link, http_requests()), (NativeLink, native_requests())):
            for request in requests:
                self.flood(link, [request], range(64, 8000), 32)


class SharedViews(FloodTest):
    """With a view for each stream, these crowds would not fit."""

    def report(self, before):
        print(f"grew by {(resident(self.member.pid, peak=True) - before) // MIB} MiB, {processor_seconds(self.member.pid):.1f} s", flush=True)

    def test_1000_observers_of_1000_candidates_learn_who_leads(self):
        self.put_all([f"election/{number:016x}" for number in range(1000)], value=encode("candidate"))
        before = resident(self.member.pid)
        with contextlib.ExitStack() as cleanups:
            observe = grpc_request("observe", "/v3electionpb.Election/Observe", b"\x0a\x08election")
            flood = Flood(observe, self.connector(Http2Link, cleanups), 10)
            flood.send(1000)
            wait_for("each has a message or has ended", lambda: self.settle([flood]) or all(link.held <= link.answered for link in flood.links))
            self.assertEqual(flood.held(), 1000)
            self.check_member("the observers")
            self.report(before)

    def test_an_observer_that_falls_behind_misses_no_change_and_holds_up_nobody(self):
        self.put_all(["election/leader"], value=encode("first"))
        slow, prompt = (self.enterContext(contextlib.closing(http.client.HTTPConnection(self.cluster.http_endpoints(), timeout=TIMEOUT))) for _ in "sp")
        for observer in (slow, prompt):
            observer.request("POST", "/v3/election/observe", json.dumps({"name": encode("election")}))
        slow, prompt = slow.getresponse(), prompt.getresponse()

        def next_value(observer):
            return decode(json.loads(observer.readline())["result"]["kv"]["value"]).strip()

        values = ["first", *map(str, range(60))]
        for value in values:
            if value != "first":
                self.put_all(["election/leader"], value=encode(value.ljust(200_000)))
            self.assertEqual(next_value(prompt), value)
        self.assertEqual(self.watches(), 1)
        self.assertEqual([next_value(slow) for _ in values], values)

    def join_all(self, leases):
        """Returns how many streams are open once all 2,048 parts have owners."""
        parts = [f"part-{number}" for number in range(2048)]
        owners = {"key": encode("/conclave/partition/g//part/"), "range_end": encode("/conclave/partition/g//part0"), "count_only": True}
        before = resident(self.member.pid)
        with contextlib.ExitStack() as cleanups:
            connect, floods = self.connector(Http1Link, cleanups), []
            for lease in leases:
                body = json.dumps({"name": "g", "lease": lease, "parts": parts}).encode()
                floods.append(Flood(Request("join", body, "/recipes/v1/partition/join"), connect, 0))
                floods[-1].send(1)
                self.settle(floods[-1:])
            wait_for("all parts are owned", lambda: self.settle(floods) or self.call("/v3/kv/range", **owners).get("count") == "2048")
            wait_for("each has a message", lambda: self.settle(floods) or all(flood.links[0].input for flood in floods))
            self.check_member("the partition streams")
            self.report(before)
            return sum(flood.held() for flood in floods)

    def test_144_members_share_2048_parts(self):
        self.assertEqual(self.join_all([self.call("/v3/lease/grant", TTL=3600)["ID"] for _ in range(144)]), 144)

    def test_streams_of_one_lease_are_charged_for_its_parts(self):
        self.assertGreater(self.join_all([self.call("/v3/lease/grant", TTL=3600)["ID"]] * 48), 0)


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    main()
