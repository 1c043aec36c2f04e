#!/usr/bin/env python3
"""The dashboard of members with IPv6 addresses, in a real browser: the page of one shows what all three say.

    ipv6.py CONCLAVED
"""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "server/gateway"))
from cluster import Cluster, free_ports  # noqa: E402
from webdriver import Browser  # noqa: E402


def main(conclaved):
    with Cluster(conclaved, http_host="[::1]") as cluster, Browser(free_ports(1)[0]) as browser:
        browser.open(f"http://[::1]:{cluster.http_ports[0]}/ui")
        browser.until("every member's role", lambda: browser.text("#members").count("follower") == 2)
        assert "not reached" not in browser.text("#members") and browser.text("#hint") == "", browser.text("body")
        assert not browser.complaints()


if __name__ == "__main__":
    main(sys.argv[1])
