#!/usr/bin/env python3
"""The dashboard of members with IPv6 addresses, in a real browser: the page of one shows what all three say.

    ipv6.py CONCLAVED
"""
import sys

from harness import Browser, Cluster


def main(conclaved):
    with Cluster(conclaved, http_host="[::1]") as cluster, Browser() as browser:
        browser.open(f"http://[::1]:{cluster.http_ports[0]}/ui")
        browser.until("every member's role", lambda: browser.text("#members").count("follower") == 2)
        browser.until("that every member is reached", lambda: "unreachable" not in browser.text("#members") and browser.text("#hint") == "")
        assert not browser.complaints()


if __name__ == "__main__":
    main(sys.argv[1])
