#!/usr/bin/python3
"""A v2 value that is too large gets status 400 and an error that names the limit, and changes nothing.

    v2_limits_test.py BIN_DIRECTORY
"""
import json
import re
import sys
import urllib.error
import urllib.request

from harness import TIMEOUT, Cluster


def send(member, method, value=None):
    request = urllib.request.Request(f"{member.url}/v2/keys/large", value and f"value={value}".encode(), method=method)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as refused:
        return refused.code, json.load(refused)


def main(programs):
    with Cluster(programs, 1) as cluster:
        member = cluster[0]
        assert send(member, "PUT", "a" * 500_000)[0] == 201
        assert send(member, "PUT", "b" * 500_000)[0] == 200
        for size in (700_000, 900_000, 2_000_000):
            status, error = send(member, "PUT", "c" * size)
            assert (status, error.get("errorCode")) == (400, 209), (size, status, str(error)[:300])
            assert re.search(r"the limit is \d+", error["cause"]), error
        assert send(member, "GET")[1]["node"]["value"] == "b" * 500_000


if __name__ == "__main__":
    main(sys.argv[1])
