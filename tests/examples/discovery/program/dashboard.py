#!/usr/bin/env python3
"""The dashboard's view of services in Chromium: maintenance, and the versions, weights and metadata of instances.

    dashboard.py CONCLAVED
"""
import json
import sys

from harness import Browser, Cluster, encode

MARKUP = "<img src=x onerror=\"document.title='taken'\">"
INSTANCES = {
    "a": {"owner": "web1:7/1", "state": "draining", "version": "1.4", "weight": 3,
          "meta": {"dc": "fra", "checks": "tcp", "maintenance_reason": MARKUP, "reboot_reason": "kernel"}},
    "b": {"owner": "web2:7/1", "version": MARKUP, "weight": 0, "meta": {MARKUP: MARKUP}},
    "c": {"owner": "web3:7/1", "weight": "heavy", "meta": 7},
}


def await_rows(browser, table, expected):
    script = "return [...document.querySelectorAll(`#${arguments[0]} tr`)].map((row) => [...row.cells].map((cell) => cell.textContent))"
    browser.until(f"#{table} is {expected}", lambda: browser.run(script, table) == expected)


def main(conclaved):
    with Cluster(conclaved, members=1) as cluster, Browser() as browser:
        for name, record in INSTANCES.items():
            cluster.call(0, "/v3/kv/put", {"key": encode(f"/conclave/service/shop//{name}"), "value": encode(json.dumps(record))}, timeout=60)
        for address in ("#/services", "#/services?name=shop"):
            browser.open(f"{cluster[0].url}/ui{address}")
            await_rows(browser, "maintenance", [["web1", f"{MARKUP}; rollout: kernel", "1"]])
        await_rows(browser, "instance-details", [["a", "1.4", "3", "dc: fra"], ["b", MARKUP, "0: no traffic", f"{MARKUP}: {MARKUP}"], ["c", "", "1", ""]])
        assert browser.run("return document.querySelector('#view img')") is None


if __name__ == "__main__":
    main(sys.argv[1])
