#!/usr/bin/env python3
"""Pictures of the dashboard for the documentation: three members in three zones under a little load, after their leader was killed.

    pictures.py CONCLAVED DIRECTORY [--all]

--all takes every view, wide and narrow, light and dark.
"""
import itertools
import math
import os
import sys
import time

import sample
from harness import Cluster
from page import Page, Store

SECONDS = 60
WIDE, NARROW = 1200, 390
IN_DOCS = {"dashboard-light": ("overview", WIDE, "light"), "dashboard-dark": ("services", WIDE, "dark"), "dashboard-locks": ("locks", WIDE, "light")}


def load(store, until):
    """Writes in waves."""
    number = 0
    while time.monotonic() < until:
        number += 1
        store.put(f"app/jobs/{number % 12:02}", f"done {number}")
        time.sleep(0.01 + 0.02 * (1 + math.sin(time.monotonic() / 4)))


def take(page, path, view, width, scheme):
    address, drawn = sample.VIEWS[view]
    page.go(address)
    page.until(view, lambda: page.text(drawn) and not page.text("#freshness").endswith("…"))
    page.set_scheme(scheme)
    page.set_width(width)
    page.set_width(width, page.run("return document.body.offsetHeight"))
    page.picture(path)


def main(conclaved, directory, *options):
    cluster = Cluster(conclaved)
    cluster.flags += ["--backup-to", cluster.directory / "backup"]
    for member, zone in zip(cluster.members, ("fra-a", "fra-b", "fra-c")):
        member.flags += ["--zone", zone]
    every = {"-".join(map(str, picture)): picture for picture in itertools.product(sample.VIEWS, (WIDE, NARROW), ("light", "dark"))}
    with cluster, Page() as page:
        leader = cluster.await_leader()
        store = Store(cluster, (leader + 2) % 3)
        sample.fill(store)
        page.open(cluster[(leader + 1) % 3].url + "/ui")
        load(store, time.monotonic() + SECONDS / 2)
        cluster.kill(leader)
        cluster.await_leader()
        load(store, time.monotonic() + SECONDS / 2)
        for name, picture in (every if "--all" in options else IN_DOCS).items():
            take(page, os.path.join(directory, name + ".png"), *picture)


if __name__ == "__main__":
    main(*sys.argv[1:])
