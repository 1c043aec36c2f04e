#!/usr/bin/env python3
"""One view of the fleet: each machine's reboot, services and jobs, on three members of which the page's own reboots.

    fleet.py CONCLAVED [PICTURE_DIRECTORY]
"""
import itertools
import json
import shlex
import sys
import time

from browser import get
from harness import Cluster, wait_for
from page import NASTY, Page, Store, prefix_range
from reboot import add_claim, add_daemon, take_picture
from sample import ago

GROUP = "/conclave/reboot/default"
SCHEDULER = "/conclave/scheduler/default//"
CALM = "No member raises an alarm."
EVENTS = itertools.count(1000)


def report(store, host, state, **fields):
    add_daemon(store, "default", host, state, **fields)


def register(store, host, **fields):
    store.put(f"/conclave/service/web//{host}:web", {"address": "127.0.0.1", "port": 80, "owner": f"{host}:7/1", **fields}, lease=store.lease())


def add_event(store, deed, host, minutes):
    store.put(f"{GROUP}//history/{next(EVENTS)}", {"deed": deed, "machine": f"id-{host}", "host": host, "at_ms": ago(minutes)})


def take_slot(store, **fields):
    add_claim(store, "default", "slot/000", "a", **{"members": ["n1"], "deadline_ms": ago(-20), **fields})


def fill(store):
    """c has rebooted, a waits for a job, and b for its turn."""
    for host in "abc":
        register(store, host)
        store.put(f"/conclave/service-roster/web//{host}", {"ids": [f"{host}:web"]})
        store.put(f"{SCHEDULER}agent/agent-{host}", {"host": host, "reboots": host == "a"})
    store.put(f"{SCHEDULER}reboot/agent-a", {"host": "a", "reboots": True})
    store.put(f"{SCHEDULER}assign/agent-a/backup", {"job": {"changed_ms": ago(30)}})
    store.put(f"{SCHEDULER}page/c:7480", {"host": "c", "url": "http://127.0.0.1:7480/"})
    report(store, "a", "draining", detail="step 10-scheduler: waiting for jobs to end: backup")
    report(store, "b", "queueing", blocked_by="queue")
    report(store, "c", "idle")
    take_slot(store)
    add_claim(store, "default", "queue/p5/1-1", "b")
    for event in (("took", "c", 25), ("released", "c", 21), ("took", "a", 20)):
        add_event(store, *event)


def row_shows(page, host, *cells):
    """The reboot, wait, services and jobs of the machine begin with these texts."""
    page.until(f"{host} shows {cells}", lambda: any(row[0] == host and all(map(str.startswith, row[1:], cells)) for row in page.rows("machines")))


def warnings(page, within="#view"):
    return page.run("return [...document.querySelectorAll(`:is(${arguments[0]}) :is(.alarm, .caution)`)].map((each) => each.textContent)", within)


def check_rollout(page, picture):
    row_shows(page, "a", "drainingdeadline", "step 10-scheduler: waiting for jobs to end: backup", "web up", "draining, 1 jobbackup")
    row_shows(page, "b", "waits, 1st in line", "its turn, after a", "web up", "ready")
    row_shows(page, "c", "no reboot neededfinished ", "", "web up", "ready")
    progress = ("1 of 3 machines done, 1 in progress, 1 waiting", "locksmithctl --group default pause")
    page.shows("#rollouts", *progress)
    assert warnings(page) == []
    picture("rollout")
    page.set_filter(q="backup")
    page.lists("machines", ["a"])
    page.click("a")
    page.lists("jobs", ["backup"])
    page.shows("#view", "Reason: kernel update", "Deadline: ", "waiting for jobs to end", "a:web")
    page.lists("reboot-history", ["took a slot"], 2)
    picture("machine")
    page.click("default")
    page.shows(".rollout", *progress)
    page.lists("reboot-history", ["took a slot", "finished", "took a slot"], 2)
    assert "deadline" in page.rows("places")[0][3], page.rows("places")
    picture("group")


def check_ordinary_waits(page, store):
    soon = ago(-10)  # stays recent, however slowly the test runs
    register(store, "a", state="draining", meta={"reboot_reason": "", "never_passed": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(soon / 1000))})
    for host, state, cause, detail, shown in (
            ("b", "waiting", "service", "service web needs 1 instance taking traffic, and would have 0: a:web is rebooting", "a:web is rebooting"),
            ("b", "waiting", "cluster", "this machine runs conclave member n2, and a (member n1) holds a reboot slot", "holds a reboot slot"),
            ("b", "waiting", "window", "the window opens in 2h", "opens in 2h"),
            ("a", "checking", "", "", "checking health"),
            ("a", "verifying", "health", "the scheduler's agent is still drained", "still drained")):
        page.go("#/machines")
        report(store, host, state, blocked_by=cause, detail=detail, healthy=state != "checking", since_ms=soon, awaits_reboot=cause in ("service", "cluster"))
        page.shows("#machines", shown, "web draining")
        assert warnings(page) == [], (cause, warnings(page))
        page.go("#/")
        page.shows("#fleet", "in progress")
        page.shows("#alarms", CALM)


def check_trouble(page, store, picture):
    report(store, "a", "verifying", blocked_by="health", detail="a:web fails its checks")
    page.shows("#fleet", "stuck", "a: a health check fails: a:web fails its checks")
    store.delete(f"{GROUP}//slot/000")
    report(store, "a", "idle")
    report(store, "b", "waiting", blocked_by="service", detail="service web needs 2 instances")
    page.shows("#fleet", "stuck", "b: a service cannot spare it: service web needs 2")
    report(store, "b", "waiting", blocked_by="restore", needs_person=True)
    page.shows("#fleet", "stuck", "stopped after a restore", "--group default resume")
    report(store, "b", "queueing", blocked_by="queue")
    store.put(GROUP, {"paused": True, "paused_by": "ann"})
    page.shows("#fleet", "default: paused by ann", "--group default resume")
    page.shows("#alarms", CALM)
    store.put(GROUP, {})

    report(store, "a", "idle", failing="a:web: status 500", regressed=True)
    register(store, "a", state="unhealthy", meta={"failing": "status 500", "never_passed": "2020-01-01T00:00:00Z"})
    page.go("#/machines")
    row_shows(page, "a", "regressed", "see above", "web unhealthy")
    page.shows(".finding", "--group default need-reboot a", "--group default accept a")
    assert page.text("#view").count("status 500") == 1 and "never" not in page.text("#view"), page.text("#view")
    picture("stuck")
    page.go("#/")
    register(store, "b", state="draining")
    register(store, "c", weight=0)
    page.shows("#fleet", "Service web is down", "a has regressed: a:web: status 500", "1 of 3 machines done")
    page.shows("#alarms", "1 service is down. 1 rollout is stuck.")
    assert CALM not in page.text("#alarms")
    picture("trouble")
    page.go("#/machines")
    add_claim(store, "default", "queue/p5/1-2", "a")
    row_shows(page, "a", "waiting for its fix", "its turn")
    row_shows(page, "b", "waits, 2nd in line", "the group is frozen")
    store.delete(f"{GROUP}//queue/p5/1-2")
    store.delete_prefix("/conclave/service/")
    page.shows("#outages", "Service web is down, or its agents are cut off: 3 absent")
    fill(store)


def check_actions(page, store):
    page.go("#/machines")
    report(store, "a", "acting", action="deploy 1.4", detail="unpacking")
    report(store, "b", "queueing", action="deploy 1.4", blocked_by="queue")
    add_claim(store, "default", "queue/p5/1-1", "b", run=7, reason="deploy 1.4")
    report(store, "c", "waiting", action=NASTY, blocked_by="window")
    row_shows(page, "a", "running deploy 1.4", "unpacking")
    row_shows(page, "b", "waits for deploy 1.4, 1st in line", "its turn")
    row_shows(page, "c", f"waits for {NASTY}", "outside")
    assert "needs a reboot" not in page.text("#view") and warnings(page) == [], page.text("#view")
    fill(store)


def check_schedules(page, store):
    failed = {"result": "failed", "reason": NASTY, "ended_ms": ago(5)}
    page.go("#/")
    for record, runs in (({"paused": True}, [failed]), ({}, [failed, {"result": "succeeded"}]), ({}, 7)):
        store.put_all([(f"{SCHEDULER}schedule/report", {}), (f"{SCHEDULER}history/report", {"runs": [failed]})])
        page.shows("#alarms", "1 schedule has failed.")
        page.shows("#schedules", "Schedule report failed", NASTY)
        store.put_all([(f"{SCHEDULER}schedule/report", record), (f"{SCHEDULER}history/report", {"runs": runs})])
        page.shows("#alarms", CALM)


def check_roles(page, store):
    """The idle role of a server is no problem while its other role passes."""
    page.go("#/machines")
    role = {"address": "127.0.0.1", "port": 80, "owner": "c:7/1", "state": "unhealthy", "meta": {"failing": "status 503", "never_passed": ""}}
    store.put("/conclave/service/web//c:primary", role)
    row_shows(page, "c", "", "", "web 1 up, 1 in an idle role")
    assert warnings(page) == []
    store.put("/conclave/service/web//c:primary", {**role, "port": 81})
    row_shows(page, "c", "", "", "web 1 up, 1 unhealthy")
    store.delete("/conclave/service/web//c:primary")


def check_missed_poll(page):
    """One failed poll of the member's state does not interrupt the view."""
    page.run("""const real = window.fetch;
                Object.assign(window, {polls: 0, watches: 0});
                window.fetch = (url, options) => {
                  watches += url === "v3/watch";
                  return url === "ui/state" && ++polls === 1 ? Promise.reject(new Error("timeout")) : real(url, options);
                };""")
    page.until("the next polls", lambda: page.run("return polls >= 3"))
    assert page.run("return watches") == 0


def check_stored_text(page, store):
    """Neither a link nor a command to copy can carry code. The second scheduler appears after the page was loaded."""
    name = "it's; true"
    add_daemon(store, name, NASTY, "draining", detail=NASTY)
    store.put_all([("/conclave/scheduler/odd//page/1", {"url": "javascript:document.title='taken'"}), ("/conclave/scheduler/odd//page/2", {"url": "http://["}),
                   ("/conclave/service-roster/odd//a", {"ids": 7}), ("/conclave/scheduler/odd//agent/x", {"host": NASTY}),
                   ("/conclave/scheduler/odd//assign/x/<img>", "no JSON")])
    row_shows(page, NASTY, "draining", NASTY, "–", "ready, 1 job<img>")
    assert page.run("return [...document.querySelectorAll('#schedulers a')].map((each) => each.href)") == ["http://127.0.0.1:7480/"]
    assert shlex.split(page.text(".rollout:last-child .command")) == ["locksmithctl", "--group", name, "pause"]
    assert page.run("return document.images.length") == 0
    store.delete_prefix(f"/conclave/reboot/{name}")
    store.delete_prefix("/conclave/scheduler/odd/")


def reboot_own_member(page, cluster, store, picture):
    """The others admit pages of n1, so the page stays where it is."""
    cluster.move_leader(1)
    cluster.kill(0)
    store.put("/conclave/service-reboot/a", {})
    for key in (f"{GROUP}//alive/id-a", "/conclave/service/web//a:web", f"{SCHEDULER}agent/agent-a", f"{SCHEDULER}assign/agent-a/backup"):
        store.delete(key)
    row_shows(page, "a", "rebootingdeadline", "", "web rebooting", "rebooting")
    page.shows("#whose", "served by n1", "reading from n")
    page.lists("machines", ["a", "b", "c"])
    page.until("no warning", lambda: warnings(page) == [])
    picture("rebooting")
    page.go("#/clients")
    page.shows("#clients", "n2")
    picture("clients")

    page.go("#/")
    wait_for("the alarm", lambda: "member-down" in json.loads(get(cluster, cluster.await_leader(), "/ui/state")[2])["alarms"])
    for no_excuse in ({"members": ["n3"]}, {"members": cluster.names}, {"deadline_ms": 0, "at_ms": ago(31)}):
        take_slot(store, **no_excuse)
        page.shows("#alarms", "Start that member")
        take_slot(store)
        page.until("a planned absence", lambda: "Member n1 is rebooting" in page.text("#alarms") and warnings(page, "#alarms, #fleet") == [])
    page.shows("#members [data-member=n1] .role", "rebooting")
    picture("overview")
    take_slot(store, deadline_ms=ago(1))
    page.shows("#alarms", "Start that member", "1 rollout is stuck")
    cluster.start(0)
    page.until("the page's own member", lambda: "reading from" not in page.text("#whose"))
    fill(store)


def check_move(page, cluster):
    """No member admits pages of n3, so the same view opens on another member."""
    page.open(f"{cluster[2].url}/ui#/machines?q=c")
    page.shows("#whose", "served by n3")
    cluster.move_leader(1)
    cluster.kill(2)
    page.until("another member", lambda: page.url() in [f"{cluster[i].url}/ui#/machines?q=c" for i in (0, 1)])
    row_shows(page, "c", "no reboot needed")


def check_grants(page, cluster, store):
    roles = {"reboots": "/conclave/reboot/", "services": "/conclave/service", "jobs": "/conclave/scheduler/default/"}
    for user in ("root", "ann"):
        store.call("auth/user/add", name=user, password="secret")
    store.call("auth/user/grant", user="root", role="root")
    for role, prefix in roles.items():
        store.call("auth/role/add", name=role)
        store.call("auth/role/grant", name=role, perm={"permType": "READ", **prefix_range(prefix)})
    cluster.headers["Authorization"] = store.call("auth/authenticate", name="root", password="secret")["token"]
    store.call("auth/enable")
    page.open(f"{cluster[store.member].url}/ui?login#/")
    page.log_in("ann", "secret")
    page.shows("#fleet", "your roles cannot read reboots, services or jobs")
    page.lists("members", ["voter"] * 3, 2)
    page.go("#/machines")
    page.shows("#notices", "Permission denied")
    for role, cells in (("reboots", ("waits", "its turn", "unknown", "unknown")), ("services", ("unknown", "", "web up", "unknown")),
                        ("jobs", ("unknown", "", "unknown", "ready"))):
        store.call("auth/user/grant", user="ann", role=role)
        page.reload()
        row_shows(page, "b", *cells)
        page.shows("#notices", *(f"No {other} are shown" for other in roles if other != role))
        store.call("auth/user/revoke", name="ann", role=role)
    page.until("that the jobs are withdrawn", lambda: "Permission denied" in page.text("#notices") and page.text("#view") == "")


def main(conclaved, directory=None):
    cluster = Cluster(conclaved)
    for member in cluster.members[1:]:
        member.flags += ["--cors", cluster[0].url]
    with cluster, Page() as page:
        def picture(name):
            take_picture(page, directory, name, 1200)

        store = Store(cluster, 1)
        fill(store)
        page.open(cluster[0].url + "/ui#/machines")
        check_rollout(page, picture)
        check_ordinary_waits(page, store)
        check_trouble(page, store, picture)
        check_actions(page, store)
        check_schedules(page, store)
        check_roles(page, store)
        check_stored_text(page, store)
        check_missed_poll(page)
        reboot_own_member(page, cluster, store, picture)
        check_move(page, cluster)
        check_grants(page, cluster, store)
        errors = [text for text in page.complaints() if "Failed to load resource" not in text and "CORS policy" not in text]
        assert not errors, json.dumps(errors)


if __name__ == "__main__":
    main(*sys.argv[1:])
