#!/usr/bin/env python3
"""slow_readers_test.py BIN_DIR [TEST...]: crowds of clients that read the past slowly, at a member with 1 GiB. TIMES=10 in the environment
makes them ten times as large."""
import base64
import collections
import io
import json
import os
import queue
import resource
import socket

from harness import TIMEOUT, Cluster, TestCase, main, require_modules, wait_for
from harness.processes import resident

MIB = 1 << 20
TIMES = int(os.environ.get("TIMES", 1))


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def fields_of(message):
    """The values of a protobuf message, in a list for each field number."""
    stream, found = io.BytesIO(message), collections.defaultdict(list)

    def number():
        byte = stream.read(1)[0]
        return byte if byte < 128 else byte - 128 + (number() << 7)

    while stream.tell() < len(message):
        tag = number()
        found[tag >> 3].append(stream.read(number()) if tag & 7 == 2 else number())
    return found


class SlowReaders(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1, ["--memory-max", "1GiB"]))
        self.cluster.start()
        self.cluster.await_ready()
        self.member = self.cluster[0]
        self.address = self.member.url.removeprefix("http://")

    def fill(self, count, size):
        self.value, batch = base64.b64encode(os.urandom(size)).decode(), min(100, MIB // size)
        for first in range(0, count, batch):
            puts = [{"request_put": {"key": encoded(f"o/{number:05}"), "value": self.value}} for number in range(first, min(count, first + batch))]
            revision = int(self.cluster.call(0, "/v3/kv/txn", {"success": puts}, TIMEOUT)["header"]["revision"])
        return revision

    def page(self, revision, first, limit):
        return {"key": encoded(f"o/{first:05}"), "range_end": encoded("o0"), "revision": revision, "limit": limit}

    def ask_and_never_read(self, path, body):
        client, text = socket.socket(), json.dumps(body)
        self.addCleanup(client.close)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.settimeout(TIMEOUT)
        client.connect(("127.0.0.1", int(self.address.split(":")[1])))
        client.sendall(f"POST {path} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        return client

    def check_serves(self, revision):
        self.cluster.ctl("put", "alive", "yes")
        self.cluster.ctl("get", "o/00007", "--rev", revision, text=False)
        print(f"peak: {resident(self.member.pid, peak=True) // MIB} MiB", flush=True)
        self.assertLess(resident(self.member.pid, peak=True), 896 * MIB)

    def read_pages_slowly(self, revision, keys, limit, others=0):
        # The port takes 2,000 connections.
        clients = [self.ask_and_never_read("/v3/kv/range", self.page(revision, number * limit % (keys - limit), limit))
                   for number in range(min(200 * TIMES, 1990 - others))]
        self.check_serves(revision)
        heads = [client.recv(1000) for client in clients]
        print(f"{sum(b' 200 ' in head for head in heads)} of {len(heads)} are served", flush=True)
        self.assertEqual([head for head in heads if b" 200 " not in head and b"needs at least" not in head], [])
        self.check_serves(revision)
        for client in clients:
            client.close()

    def test_pages_of_large_values(self):
        revision, value = self.fill(320, 1_000_000), self.value
        self.fill(320, 1_000_000)
        whole = self.ask_and_never_read("/v3/kv/range", self.page(revision, 0, 0))
        self.assertIn(b" 200 ", whole.recv(100))
        self.assertEqual([kv["value"] == value for kv in self.cluster.call(0, "/v3/kv/range", self.page(revision, 0, 20))["kvs"]], [True] * 20)
        whole.close()
        self.read_pages_slowly(revision, 320, 6)
        wait_for("the memory is back", lambda: self.member.metrics()["conclave_reader_memory_bytes"] == 0, ignore=OSError)

    def test_waiting_revisions_share_messages_and_progress_does_not_overtake_them(self):
        import grpc
        channel = grpc.insecure_channel(self.address, [("grpc.http2.bdp_probe", 0), ("grpc.enable_http_proxy", 0)])
        requests = queue.SimpleQueue()
        self.addCleanup(channel.close)
        self.addCleanup(requests.put, None)
        messages = map(fields_of, channel.stream_stream("/etcdserverpb.Watch/Watch")(iter(requests.get, None), timeout=2 * TIMEOUT))
        seen = {1: [], 2: []}
        for watch in seen:
            requests.put(field(1, field(1, b"o/00000") + field(7, watch)))
            next(messages)
        written = [self.fill(1, 20_000) for _ in range(400)]
        requests.put(field(3, b""))
        sizes = []
        while (message := next(messages))[11]:
            revisions = [fields_of(fields_of(event)[2][0])[3][0] for event in message[11]]
            self.assertEqual(fields_of(message[1][0])[3], revisions[-1:], "a client resumes after the revision in the header")
            seen[message[2][0]] += revisions
            sizes.append(len(revisions))
        self.assertEqual(seen, {1: written, 2: written})
        self.assertIn(max(sizes), range(2, 27))

    def test_watches_and_pages_from_before_a_large_delete(self):
        import grpc
        revision = self.fill(30_000, 10_240)
        self.cluster.ctl("del", "--prefix", "o/")
        self.cluster.ctl("put", "alive", "yes")

        def watch(first, fragment):
            channel = grpc.insecure_channel(self.address, [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1),
                                                           ("grpc.http2.bdp_probe", 0), ("grpc.enable_http_proxy", 0)])
            self.addCleanup(channel.close)
            create = field(1, b"o/%05d" % first) + field(2, b"o0") + field(3, revision + 1) + field(6, 1) + field(8, fragment)
            messages = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([field(1, create)]), timeout=2 * TIMEOUT)
            next(messages)
            return messages

        def deleted_values(messages, expected):
            count, start = 0, base64.b64decode(self.value)[:32]
            while count < expected:
                count += next(messages).count(start)
            return count

        watches = [watch(number, number % 2) for number in range(50 * TIMES)]
        self.assertEqual(deleted_values(watch(0, 1), 30_000), 30_000)
        self.assertEqual(deleted_values(watches[0], 30_000), 30_000)
        self.read_pages_slowly(revision, 30_000, 500, len(watches))


if __name__ == "__main__":
    require_modules(grpc="python3-grpcio")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    main()
