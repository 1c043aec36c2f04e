#!/usr/bin/env python3
"""An error that is answered while the write can still happen is in the manual's table of unknown outcomes.

    unknown_outcomes.py CONCLAVED
"""
import json
import pathlib
import sys
import urllib.error
import urllib.request

from harness import Cluster, retry, wait_for
from harness.refusals import ELECTION

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/use/etcd-api.md"
PROPOSED = "conclave_commands_proposed_total"


def documented():
    """The cells of each row."""
    section = MANUAL.read_text().partition("**Unknown outcomes.**")[2].partition("After every other error")[0]
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in section.splitlines() if line.startswith("|")]


def put_without_quorum(cluster, headers):
    """The leader takes the write into its log, and cannot commit it before it answers. None if it lost the leadership before the write."""
    leader = cluster.await_leader()
    followers = [member for i, member in enumerate(cluster.members) if i != leader]
    request = urllib.request.Request(f"http://127.0.0.1:{cluster.http_ports[leader]}/v3/kv/put", b'{"key":"YQ=="}', headers)
    for member in followers:
        member.pause()
    try:
        before = cluster[leader].metrics()[PROPOSED]
        urllib.request.urlopen(request, timeout=60)
    except urllib.error.HTTPError as refused:
        return (refused.code, json.load(refused)) if cluster[leader].metrics()[PROPOSED] > before else None
    finally:
        for member in followers:
            member.resume()
    raise AssertionError("a write succeeded without a quorum")


def main(conclaved):
    with Cluster(conclaved) as cluster:
        for headers in ({"Grpc-Timeout": "300m"}, {}):
            retry("a write with a quorum", lambda: cluster.call(0, "/v3/kv/put", {"key": "Yg=="}), ELECTION)
            status, answer = wait_for("a write in the leader's log", lambda: put_without_quorum(cluster, headers))
            row = (str(answer["code"]), str(status), f"`{answer['message']}`")
            assert row in [(cells[0].split()[0], cells[1], cells[2]) for cells in documented()], row


if __name__ == "__main__":
    main(sys.argv[1])
