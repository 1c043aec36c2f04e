#!/usr/bin/env python3
"""http_waiters_test.py BIN_DIR [TEST...]: HTTP/1.1 connections that wait for a long time."""
import json
import pathlib
import resource
import socket

import conclave
from harness import TIMEOUT, cannot_run, encode, main, wait_for
from harness.fixtures import LONG_TTL, ClusterTest, status_of

WAITERS_MAX = 2000
DESCRIPTORS = 16384  # a member with too few lowers its limits
KEEPALIVE_TIMER = "02"  # in the column `tr` of /proc/net/tcp
ACQUIRE = "/recipes/v1/lock/acquire"


class Waiters(ClusterTest):
    def connect(self):
        return self.enterContext(socket.create_connection(("127.0.0.1", self.leader.http), TIMEOUT))

    def test_at_the_limit_further_waiters_are_refused_and_short_calls_pass(self):
        _, allowed = resource.getrlimit(resource.RLIMIT_NOFILE)
        if allowed < DESCRIPTORS:
            cannot_run(f"the test needs {DESCRIPTORS} file descriptors: raise `ulimit -Hn`")
        resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, allowed))
        self.start(1)
        member, client = self.leader, self.client()
        lease = str(client.grant_lease(LONG_TTL).id)

        def acquire(request_id):
            return {"name": "busy", "lease": lease, "request_id": request_id}

        self.cluster.call(member, ACQUIRE, acquire("holder"))
        waiters = []
        while len(waiters) < WAITERS_MAX:
            for _ in range(100):  # few enough for the listen backlog
                waiters.append(self.connect())
                body = json.dumps(acquire(f"waiter-{len(waiters)}"))
                waiters[-1].sendall(f"POST {ACQUIRE} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            wait_for(f"{len(waiters)} calls wait", lambda: client.count(conclave.prefix("/conclave/lock/busy")) > len(waiters))

        self.assertEqual(status_of(member, "/health"), 200)
        self.assertEqual(status_of(member, "/v3/kv/put", {"key": encode("k")}), 200)
        self.assertEqual(self.cluster.call(member, "/v3/lease/keepalive", {"ID": lease})["result"]["TTL"], str(LONG_TTL))

        watch = {"create_request": {"key": encode("k")}}
        self.assertEqual(status_of(member, ACQUIRE, acquire("refused")), 429)
        self.assertEqual(status_of(member, "/v3/watch", watch), 503)
        self.assertEqual(status_of(member, "/v3/lock/lock", {"name": encode("other"), "lease": lease}), 503)
        self.assertEqual(status_of(member, "/v2/keys/k?wait=true"), 503)
        member.await_output("limit reached")
        self.assertIn("limit of HTTP connections", self.cluster.ctl("doctor", "--accept", "no-backup", code=1).stdout)

        waiters.pop().close()
        wait_for("a new waiter gets the free place", lambda: status_of(member, "/v3/watch", watch) == 200)

    def test_accepted_connections_have_a_tcp_keepalive_timer(self):
        self.start(1)
        watch = self.stream(self.leader, "/v3/watch")
        watch.request({"create_request": {"key": encode("k")}})
        watch.result()
        ports = [self.leader.http, watch.socket.getsockname()[1]]

        def timers():
            rows = map(str.split, pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:])
            return [row[5][:2] for row in rows if [int(address[-4:], 16) for address in row[1:3]] == ports]

        wait_for("the member's socket has the timer", lambda: KEEPALIVE_TIMER in timers(), details=timers)


if __name__ == "__main__":
    main()
