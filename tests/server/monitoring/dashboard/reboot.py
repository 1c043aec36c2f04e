#!/usr/bin/env python3
"""Reboot groups on the dashboard show why a rollout does not go on.

    reboot.py CONCLAVED [PICTURE_DIRECTORY]
"""
import json
import os
import sys

from agreement import check_agreement, check_status_table
from harness import Cluster
from page import NASTY, Page, Store
from sample import STAGES_WITH_NEED, ago


def add_daemon(store, group, host, state=None, **fields):
    """Without a state the daemon is not reporting."""
    store.put(f"/conclave/reboot/{group}//known/id-{host}", {"host": host})
    if state in STAGES_WITH_NEED:
        fields.setdefault("needed_since_ms", ago(5))
    if state:
        store.put(f"/conclave/reboot/{group}//alive/id-{host}", {"host": host, "state": state, "healthy": True, "since_ms": ago(5), **fields})


def add_claim(store, group, key, host, **fields):
    store.put(f"/conclave/reboot/{group}//{key}", {"machine": f"id-{host}", "host": host, "reason": "kernel update", "at_ms": ago(20), **fields})


def fill(store):
    store.put("/conclave/reboot/db", {"slots": 1})
    add_daemon(store, "db", "db1", "checking", healthy=False, blocked_by="cluster", detail="member n1 is down")
    add_claim(store, "db", "slot/000", "db1")
    add_daemon(store, "db", "db2", "waiting", needed_since_ms=ago(3 * 1440), blocked_by="gate", detail="2 alerts are firing")
    store.put("/conclave/reboot/web", {"unhealthy_max": "10%"})
    add_daemon(store, "web", "web1")
    add_daemon(store, "web", "web2", "queueing", needed_since_ms=ago(180), blocked_by="queue")
    add_claim(store, "web", "queue/1-1", "web2")
    add_daemon(store, "batch", "batch1", "waiting", needed_since_ms=ago(600), blocked_by="window", needs_person=True, detail="the windows never meet")
    store.put("/conclave/reboot/mail", {"slots": 1, "paused": True, "paused_by": "ann: incident"})
    add_daemon(store, "mail", "mail1", "checking", healthy=False, blocked_by="health", detail="exit code 1: systemctl is-system-running")
    add_claim(store, "mail", "slot/000", "mail1")
    add_daemon(store, "mail", "mail2", "waiting", blocked_by="window", detail="the window opens in 2h")
    add_daemon(store, "calm", "calm1", "idle")


def take_picture(page, directory, name, width):
    if directory:
        page.set_width(width)
        page.set_width(width, page.run("return document.body.offsetHeight"))
        page.picture(os.path.join(directory, name + ".png"))


def main(conclaved, directory=None):
    with Cluster(conclaved, members=1) as cluster, Page() as page:
        store = Store(cluster)
        fill(store)
        page.open(cluster[0].url + "/ui#/reboot")
        page.lists("groups", ["db", "mail", "batch", "web"])
        db, mail, batch, web = page.rows("groups")
        assert "a conclave member is down or cannot be spared: member n1 is down" in db[2], db
        assert "(3 days ago)" in db[3] and "a gate command fails: 2 alerts are firing" in db[3], db
        assert "paused by ann: incident" in mail[1] and "a health check fails: exit code 1" in mail[2] and "the window opens in 2h" in mail[3], mail
        assert "batch1" in batch[3] and "the windows never meet" in batch[4], batch
        assert "frozen1 machine is unhealthy, and the policy allows 10%" in web[1] and "web1 is not reporting" in web[1], web
        assert "the group is frozen" in web[3], web
        page.shows("#idle summary", "1 idle group")
        take_picture(page, directory, "groups", 1200)

        page.click("web")
        page.lists("places", ["waits, 1st in line", "not reporting"], 1)
        page.shows("#places", "the group is frozen")
        take_picture(page, directory, "group", 1200)
        add_daemon(store, "web", "web1", "idle")
        page.until("the end of the freeze", lambda: "frozen" not in page.text("#view"))
        add_daemon(store, "web", "web1", "idle", suspect="the disk is full")
        page.shows("#places", "not yet a regression: the disk is full")

        add_daemon(store, "web", "web1", "waiting", blocked_by=NASTY, detail=NASTY, needed_since_ms=NASTY, suspect=NASTY)
        page.shows("#places", f"{NASTY}: {NASTY}")
        assert page.run("return document.images.length") == 0
        check_status_table(page, store)
        check_agreement(page, cluster, store)
        assert not page.complaints(), json.dumps(page.complaints())


if __name__ == "__main__":
    main(*sys.argv[1:])
