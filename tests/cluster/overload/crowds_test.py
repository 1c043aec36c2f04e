#!/usr/bin/env python3
"""crowds_test.py BIN_DIR [TEST...]: crowds of watchers and readers at members in control groups of 256 or 128 MiB. Needs root.

TIMES=3 in the environment makes the crowds three times as large. etcd's client repeats a refused watch forever, so its crowds get more
watches instead of more connections.
"""
import collections
import contextlib
import resource
import signal
import socket
import urllib.request

import conclave
from crowds import MIB, TIMES, Call, CrowdTest, http_call, native_call, value
from harness import TIMEOUT, cannot_run, encode, main, resident, wait_for
from slow_readers_test import field

DESCRIPTORS = 16384  # a member with too few lowers its limits
JSON_KEYS = {"key": encode("k/"), "range_end": encode("k0")}
GRPC_KEYS = field(1, b"k/") + field(2, b"k0")
NATIVE_KEYS = {"kind": "prefix", "begin": list(b"k/")}
ETCD_WATCH = Call("etcd", "k/")
GRPC_WATCH = Call("grpc", "/etcdserverpb.Watch/Watch", field(1, GRPC_KEYS))
GRPC_RANGE = Call("grpc", "/etcdserverpb.KV/Range", GRPC_KEYS)
JSON_RANGE = http_call("/v3/kv/range", JSON_KEYS)
V2_LISTING = http_call("/v2/keys/k?recursive=true")


def native_watch():
    return native_call("Ask", {"body_type": "WatchCreate", "body": {"watch": 1, "keys": NATIVE_KEYS}})


def native_range():
    return native_call("ReadRequest", {"query_type": "RangeOp", "query": {"keys": NATIVE_KEYS}})


class Writes(CrowdTest):
    def start(self, members=1, tls=False):
        super().start(members, tls)
        self.client = self.enterContext(conclave.Client(self.member.endpoint, timeout=TIMEOUT / 3, ca_file=self.ca))

    def put(self, text, key=0):
        self.client.put(f"k/{key}", text)

    def put_v2(self, text, key=0):
        request = urllib.request.Request(f"{self.member.url}/v2/keys/k/{key}?noValueOnSuccess=true", f"value={text}".encode(), method="PUT")
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            response.read()

    def grant(self):
        return self.post("/v3/lease/grant", {"TTL": 3600})["ID"]


class EtcdClients(Writes):
    def test_200_watches_of_one_client_get_a_put_of_100_kb(self):
        self.start()
        crowd = self.crowd(ETCD_WATCH, calls=200 * TIMES)
        self.put(value(0, 100_000))
        self.assertEqual(self.outcomes(crowd), {"served": 200 * TIMES})

    def test_100_watches_of_one_client_get_a_delete_of_5000_keys(self):
        self.start()
        for first in range(0, 5000, 100):
            self.post("/v3/kv/txn", {"success": [{"request_put": {"key": encode(f"k/{key:040}")}} for key in range(first, first + 100)]})
        crowd = self.crowd(ETCD_WATCH, calls=100 * TIMES, count=5000)
        self.post("/v3/kv/deleterange", JSON_KEYS)
        self.assertEqual(self.outcomes(crowd), {"served": 100 * TIMES})

    def test_250_watchers_that_pause_get_everything(self):
        self.start()
        crowd, prompt = self.crowd(ETCD_WATCH, connections=250, calls=TIMES, count=80), self.crowd(ETCD_WATCH, count=80)
        crowd.pause()
        for number in range(80):
            self.put(value(number, 20_000))
        self.assertEqual(self.outcomes(prompt), {"served": 1})
        crowd.resume()
        self.assertEqual(self.outcomes(crowd), {"served": 250 * TIMES})

    def test_900_watchers_on_three_members_get_a_put_of_1_mb(self):
        self.start(3)
        crowd = self.crowd(ETCD_WATCH, connections=900, calls=TIMES)
        self.put(value(0, 1_000_000))
        self.assertEqual(self.outcomes(crowd), {"served": 900 * TIMES})


class Connections(Writes):
    def await_renewal(self, lease):
        remaining = []

        def has_risen():
            self.assertFalse(lease.lost.is_set())
            remaining.append(int(self.post("/v3/lease/timetolive", {"ID": str(lease.id)})["TTL"]))
            return remaining[-1] > min(remaining)

        wait_for("a renewal", has_risen)

    def check_crowd(self, call, connections, tls, at_least):
        descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        if descriptors < DESCRIPTORS:
            cannot_run(f"the test needs {DESCRIPTORS} file descriptors: raise `ulimit -Hn`")
        self.start(tls=tls)
        lease = self.lease = self.client.lease(15)  # kept until the client closes
        crowd = self.crowd(call, connections=min(connections * TIMES, descriptors - 100), paused=True)

        self.put(value(0, 300_000))
        self.cluster.ctl(*self.tls_flags, "status")
        self.assertEqual(self.member.get("/readyz")[0], 200)
        self.await_renewal(lease)
        self.assertEqual(self.post("/v3/lease/keepalive", {"ID": str(lease.id)})["result"]["TTL"], "15")

        crowd.process.send_signal(signal.SIGUSR1)
        outcomes = self.outcomes(crowd)
        print(outcomes, flush=True)
        # A gRPC connection that finds the reserve full is closed without a reason, since only that makes its client back off.
        closed = [text for text in outcomes if call is GRPC_WATCH and text.startswith("rpc error: code = Unavailable")]
        self.check_served({text: count for text, count in outcomes.items() if text not in closed}, at_least)
        self.assertTrue(any(text.startswith("refused") for text in outcomes))
        wait_for("a new watcher gets a free place", lambda: not self.outcomes(self.crowd(call), "open"))
        return outcomes

    def test_2400_grpc_connections_with_tls_are_served_or_refused(self):
        self.check_crowd(GRPC_WATCH, 2400, tls=True, at_least=1950)

    def test_1900_etcd_clients_keep_their_leases_and_watches_through_a_restart(self):
        self.start(tls=True)
        crowd = self.crowd(ETCD_WATCH, connections=1900, lease_ttl=60)
        self.member.stop()
        self.member.launch()
        self.member.await_caught_up()
        self.put(value(0, 30_000))
        self.assertEqual(self.outcomes(crowd), {"served": 1900})
        self.assertGreaterEqual(len(self.post("/v3/lease/leases", {})["leases"]), 1900)  # the writer's session is one too
        self.assertNotIn("limit reached", self.member.log())

    def test_a_member_that_is_full_of_data_admits_what_it_can_hold(self):
        self.start(tls=True)
        with self.assertRaises(conclave.NoSpaceError):
            for key in range(10_000):
                self.client.put(f"{'k' if key == 0 else 'data'}/{key}", value(0, 100_000))
        call = Call("grpc", "/etcdserverpb.KV/Range", field(1, b"k/0"))
        crowd = self.crowd(call, connections=2400, paused=True, may_queue=True)
        self.cluster.ctl(*self.tls_flags, "status")
        crowd.process.send_signal(signal.SIGUSR1)
        outcomes = self.outcomes(crowd)
        broken_off = sum(calls for text, calls in outcomes.items() if "unexpected EOF" in text)  # they paused while the member grew
        self.assertGreaterEqual(outcomes.get("served", 0) + broken_off, 200, outcomes)
        wait_for("a new reader gets a free place", lambda: self.outcomes(self.crowd(call, may_queue=True)) == {"served": 1})

    def test_4500_native_connections_with_tls_are_served_or_refused(self):
        self.memory_mib = 128  # it takes half as many handshakes to fill
        self.check_crowd(native_watch(), 4500, tls=True, at_least=1300)

    def test_native_connections_beyond_the_limit_are_refused(self):
        self.assertLessEqual(self.check_crowd(native_watch(), 10_500, tls=False, at_least=4000)["served"], 10_000)

    def test_native_clients_keep_no_buffer_after_a_large_request(self):
        self.memory_mib = 128
        self.start()
        request = native_call("ReadRequest", {"query_type": "RangeOp", "query": {"keys": {"kind": "prefix", "begin": [0] * 120_000}}})
        host, port = self.member.endpoint.split(":")
        with contextlib.ExitStack() as clients:
            for _ in range(1500):
                client = clients.enter_context(socket.create_connection((host, int(port)), TIMEOUT))
                client.sendall(request.request)
                with client.makefile("rb") as frames:
                    for _ in ("the hello", "the refusal of so long a key"):
                        frames.read(int.from_bytes(frames.read(16)[:4], "little"))
            self.assertLess(resident(self.member.pid, peak=True), 96 * MIB)

    def test_large_requests_that_arrive_slowly_leave_room_for_small_ones(self):
        self.start()
        host, port = self.member.url.removeprefix("http://").split(":")
        with contextlib.ExitStack() as uploads:
            for _ in range(400):
                upload = uploads.enter_context(socket.create_connection((host, int(port)), TIMEOUT))
                with contextlib.suppress(ConnectionError):  # it was refused
                    upload.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n" + b" " * 900_000)
            wait_for("a refusal", lambda: any("no_memory" in name and count for name, count in self.member.metrics().items()))
            self.put("small")
        self.put(value(0, 1_000_000))


class PausedStreams(Writes):
    memory_mib = 128

    def setUp(self):
        super().setUp()
        self.start()

    def check_paused(self, call, write, sizes=(400_000,) * 4, connections=150, calls=1, only_last=False):
        """`only_last` is for a stream of states, which may skip those that are out of date."""
        expected = {"first": len(sizes) - 1} if only_last else {"count": len(sizes)}
        prompt = self.crowd(call, **expected)
        crowd = self.crowd(call, connections=connections * TIMES, calls=calls, paused=True, **expected)
        for number, size in enumerate(sizes):
            write(value(number, size))
        self.assertEqual(self.outcomes(prompt), {"served": 1})
        self.assertEqual(self.member.get("/readyz")[0], 200)
        crowd.process.send_signal(signal.SIGUSR1)
        self.check_served(self.outcomes(crowd), at_least=connections * calls)

    def check_etcd_election(self, call):
        leader = self.post("/v3/election/campaign", {"name": encode("e"), "lease": self.grant()})["leader"]
        self.check_paused(call, lambda text: self.post("/v3/election/proclaim", {"leader": leader, "value": encode(text)}), only_last=True)

    def check_served_election(self, call):
        guard = self.post("/recipes/v1/election/acquire", {"name": "e", "lease": self.grant(), "request_id": "leader"})["guard"]
        self.check_paused(call, lambda text: self.post("/recipes/v1/election/proclaim", {"name": "e", "guard": guard, "value": encode(text)}),
                          only_last=True)

    def check_served_service(self, call):
        lease = self.grant()

        def register(text):
            instance = {"id": "one", "address": "127.0.0.1", "port": 1, "meta": {"text": text}}
            self.post("/recipes/v1/service/register", {"name": "s", "lease": lease, "instance": instance})

        self.check_paused(call, register, only_last=True)

    def test_many_grpc_watch_streams_on_few_connections(self):
        self.check_paused(GRPC_WATCH, self.put, sizes=[100_000] * 5, connections=2, calls=250)

    def test_json_watches(self):
        # The response may begin before the watch exists.
        revision = int(self.post("/v3/kv/range", JSON_KEYS)["header"].get("revision", 0))
        self.check_paused(http_call("/v3/watch", {"create_request": {**JSON_KEYS, "start_revision": revision + 1}}), self.put)

    def test_native_watches(self):
        self.check_paused(native_watch(), self.put, sizes=[400_000] * 10)

    def test_v2_waits(self):
        self.put_v2("v" * 500_000)  # the event has the previous value too
        self.check_paused(http_call("/v2/keys/k/0?wait=true"), self.put_v2, sizes=[500_000])

    def test_v2_streams(self):
        self.check_paused(http_call("/v2/keys/k?wait=true&recursive=true&stream=true"), self.put_v2)

    def test_grpc_observers_of_an_etcd_election(self):
        self.check_etcd_election(Call("grpc", "/v3electionpb.Election/Observe", field(1, b"e")))

    def test_json_observers_of_an_etcd_election(self):
        self.check_etcd_election(http_call("/v3/election/observe", {"name": encode("e")}))

    def test_grpc_observers_of_a_served_election(self):
        self.check_served_election(Call("grpc", "/conclave.recipes.v1.Recipes/Observe", field(1, b"e")))

    def test_json_watchers_of_a_served_service(self):
        self.check_served_service(http_call("/recipes/v1/service/watch", {"name": "s"}))


class SlowRanges(Writes):
    """Reads of the present, which the member may serve, queue or refuse. slow_readers_test.py has those of the past."""

    KEYS, VALUE_BYTES = 12, 300_000  # just below the 4 MiB of a native page and of a v2 listing

    def check_readers(self, call, write, rounds, readers):
        """Each round writes all keys and adds readers. The values of 30 rounds do not fit into a member of 128 MiB."""
        self.start()
        crowds = []
        for _ in range(rounds):
            for key in range(self.KEYS):
                write(value(key, self.VALUE_BYTES), key)
            crowds.append(self.crowd(call, "sent", connections=readers * TIMES, count=self.KEYS, paused=True, may_queue=True))
        for crowd in crowds:
            self.outcomes(crowd, "open")
        self.cluster.ctl("put", "alive", "yes")
        self.cluster.ctl("get", "alive")
        for crowd in crowds:
            crowd.process.send_signal(signal.SIGUSR1)
        outcomes = dict(sum((collections.Counter(self.outcomes(crowd)) for crowd in crowds), collections.Counter()))
        print(f"{outcomes!s:.500}", flush=True)
        self.assertEqual(self.outcomes(self.crowd(call, count=self.KEYS, may_queue=True)), {"served": 1})
        return outcomes

    def check_unchanged(self, call, write):
        self.check_served(self.check_readers(call, write, 1, 200), at_least=1, refusal="")

    def check_overwritten(self, call, write):
        """Readers may lose their connections here: on a busy machine the first ones pause for longer than a member allows."""
        self.memory_mib = 128
        self.check_readers(call, write, 30, 7)

    def test_grpc_readers(self):
        self.check_unchanged(GRPC_RANGE, self.put)

    def test_grpc_readers_of_keys_that_are_overwritten(self):
        self.check_overwritten(GRPC_RANGE, self.put)

    def test_json_readers(self):
        self.check_unchanged(JSON_RANGE, self.put)

    def test_json_readers_of_keys_that_are_overwritten(self):
        self.check_overwritten(JSON_RANGE, self.put)

    def test_v2_readers(self):
        self.check_unchanged(V2_LISTING, self.put_v2)

    def test_v2_readers_of_keys_that_are_overwritten(self):
        self.check_overwritten(V2_LISTING, self.put_v2)

    def test_native_readers(self):
        self.check_unchanged(native_range(), self.put)

    def test_native_readers_of_keys_that_are_overwritten(self):
        self.check_overwritten(native_range(), self.put)


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    main()
