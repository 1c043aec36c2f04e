#!/usr/bin/env python3
"""A watch that requires a leader is served during an election, and ends only when its member has had no leader for an election timeout.

    watch_needs_leader.py CONCLAVED
"""
import json
import sys
import urllib.error
import urllib.request

from harness import Cluster, wait_for

PATIENCE = 30
CREATE = {"create_request": {"key": "YQ=="}}


def watch(cluster, member, *requests):
    """The messages of a new stream, as they come."""
    body = "".join(json.dumps(request) for request in requests).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{cluster.http_ports[member]}/v3/watch", body, {"Grpc-Metadata-hasleader": "true"})
    try:
        return map(json.loads, urllib.request.urlopen(request, timeout=PATIENCE))
    except urllib.error.HTTPError as refusal:
        return map(json.loads, refusal)


def expect(stream, field):
    message = next(stream)
    assert field in message.get("result", {}), message


def expect_end(stream):
    rest = list(stream)
    assert len(rest) == 1 and "etcdserver: no leader" in json.dumps(rest), rest


def main(conclaved):
    with Cluster(conclaved, flags=["--election-timeout", "4s"]) as cluster:
        leader = cluster.await_leader()
        survivor = (leader + 1) % 3
        before = watch(cluster, survivor, CREATE)
        expect(before, "created")

        # Without a majority the election, which otherwise takes milliseconds, lasts as long as the test needs.
        cluster.kill((leader + 2) % 3)
        cluster.kill(leader)
        wait_for("the member gives up the dead leader", lambda: "leader" not in cluster.status(survivor))
        during = watch(cluster, survivor, CREATE, {"cancel_request": {"watch_id": 0}}, CREATE, {"progress_request": {}})
        for field in ("created", "canceled", "created", "header"):
            expect(during, field)

        expect_end(before)
        expect_end(during)
        expect_end(watch(cluster, survivor, CREATE))

        cluster.start(leader)
        cluster.await_leader(PATIENCE)
        expect(watch(cluster, survivor, CREATE), "created")


if __name__ == "__main__":
    main(sys.argv[1])
