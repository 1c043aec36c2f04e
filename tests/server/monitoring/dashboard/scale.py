#!/usr/bin/env python3
"""The dashboard with a rollout on 1,000 machines, and then with 10,000 instances and 100,000 other keys:
each view is drawn within a second, and an open page reads nothing twice.

    scale.py CONCLAVED

A busy machine stretches elapsed time, so the bound is on processor time: that of the page's main thread plus that of the member. The page's
timers are off meanwhile, so a view cannot spend its second on waiting either. Elapsed times are printed.
"""
import itertools
import sys

from harness import Cluster, processor_seconds, wait_for
from page import Page, Store

BATCH = 2000
REQUESTS_MAX = 60
LOADS = itertools.count()
VIEWS = [  # address, element, text in it
    ("#/", "#members", "leader"),
    ("#/services", "#summary", "500 services with 10,000 instances"),
    ("#/services?name=service-7&state=up", "#instances", "host-"),
    ("#/machines", "#summary", "2,000 machines"),
    ("#/locks", "#view", "1 to 50 of 500"),
    ("#/queues", "#queues", "10,000"),
    ("#/queues?name=q00", "#view", "The first 20 of 10,000"),
    ("#/reboot", "#idle", "299 idle groups"),
    ("#/keys", "#key-list", "folder, 60,000 keys"),
    ("#/keys?prefix=tenants/", "#key-list", "t049/folder, 300 keys"),
    ("#/keys?prefix=flat/&from=flat/30000", "#key-list", "30049"),
    ("#/key?key=flat/00007", "#history", "created"),
    ("#/leases", "#summary", "lease"),
]
FLEET_VIEWS = [
    ("#/", "#fleet", "500 of 1,000 machines done"),
    ("#/machines", "#machines", "job-549"),
    ("#/machines?name=host-999", "#view", "waits, 500th in line"),
    ("#/reboot?name=fleet", "#view", "1 to 50 of 500"),
]
NO_TIMERS = "window.setTimeout = () => 1; AbortSignal.timeout = () => new AbortController().signal;"
AWAIT_DRAWN = """
const [selector, text] = arguments;
return new Promise((done) => {
  const look = () => document.querySelector(selector)?.textContent.includes(text) && requestAnimationFrame(() => done(document.body.offsetHeight && performance.now()));
  new MutationObserver(look).observe(document.body, {subtree: true, childList: true, characterData: true});
  look();
});"""
COUNT_CALLS = "return performance.getEntriesByType('resource').filter((entry) => entry.name.includes('/v3/')).length"


def instance(n, **fields):
    return f"/conclave/service/service-{n % 500}//i{n}", {
        "address": f"10.1.{n // 250}.{n % 250}", "port": 8080, "weight": 1, "state": "up", "tags": ["http", f"rack-{n % 7}"], "owner": f"host-{n // 5}:812/1",
        "meta": {"checks": "http://127.0.0.1:8080/health"}, "incarnation": f"{n:032x}", "at_ms": 1700000000000, **fields}


def machine(n):
    """The keys of a machine with two services and a job. The first 500 have rebooted."""
    host, group, scheduler = f"host-{n}", "/conclave/reboot/fleet//", "/conclave/scheduler/default//"
    claim = {"machine": host, "host": host, "at_ms": 1700000000000}
    yield f"{group}known/{host}", {"host": host}
    yield f"{group}alive/{host}", {"host": host, "healthy": True, "state": "idle" if n < 500 else "queueing"}
    yield from [(f"{group}history/{n:04}{i}", {**claim, "deed": deed}) for i, deed in enumerate(("took", "released"))] if n < 500 else [(f"{group}queue/{n}", claim)]
    for i in (5 * n, 5 * n + 1):
        yield instance(i)
        yield f"/conclave/service-roster/service-{i % 500}//{host}", {"ids": [f"i{i}"]}
    yield f"{scheduler}agent/{host}", {"host": host}
    yield f"{scheduler}assign/{host}/job-{n}", {"job": {"phase": "assigned"}}


def fill(store):
    store.put_all([instance(n) for n in range(10000)]
                  + [(f"tenants/t{n // 300:03}/setting-{n % 300}", "value") for n in range(60000)]
                  + [(f"flat/{n:05}", "value") for n in range(40000)]
                  + [(f"/conclave/lock/l{n % 500}//{n}", {"owner": f"host-{n}:1", "at_ms": 1700000000000}) for n in range(2000)]
                  + [(f"/conclave/queue/q{max(0, n - 9999):02}//ready/99-{n:06}", {"item": f"i{n}"}) for n in range(10040)]
                  + [(f"/conclave/reboot/g{n}", {"slots": 1}) for n in range(300)] + [("/conclave/reboot/g7//slot/000", {"host": "host-7"})], BATCH)
    for n in range(30):
        store.put(f"leased/{n}", lease=store.lease())


def load_cost(page, member, address, selector, text):
    """Loads the view into a new document, as a link from elsewhere does, and returns the processor time."""
    page.command("Performance.disable")
    page.command("Performance.enable", timeDomain="threadTicks")
    before = processor_seconds(member.pid)
    page.open(f"{member.url}/ui?{next(LOADS)}{address}")
    elapsed = page.run(AWAIT_DRAWN, selector, text) / 1000
    in_page = next(metric["value"] for metric in page.command("Performance.getMetrics")["metrics"] if metric["name"] == "TaskDuration")
    in_member, requests = processor_seconds(member.pid) - before, page.run(COUNT_CALLS)
    print(f"{address:40} page {in_page:.2f} s, member {in_member:.2f} s, {requests:2} requests, elapsed {elapsed:.2f} s")
    assert in_page > 0 and requests <= REQUESTS_MAX, address
    return in_page + in_member


def measure(page, member, views):
    """The best of several loads counts, because the member's own upkeep, such as a checkpoint, may fall into one."""
    no_timers = page.command("Page.addScriptToEvaluateOnNewDocument", source=NO_TIMERS)
    for view in views:
        assert any(load_cost(page, member, *view) < 1 for _ in range(5)), f"{view[0]} takes more than a second"
    page.command("Page.removeScriptToEvaluateOnNewDocument", **no_timers)


def check_no_rereads(page, cluster, store):
    """Changes, filters, other views and a restart of the member do not make the page read the registry again."""
    page.open(f"{cluster[0].url}/ui#/")
    page.shows("#fleet", "2,000 machines")
    page.go("#/services")
    page.until("the services", page.is_live)
    page.run("""const real = window.fetch;
                window.calls = [];
                window.fetch = (url, options) => (url.startsWith("v3/") && calls.push(url), real(url, options));""")
    store.put_all([instance(n, state="unhealthy") for n in range(100)])
    page.shows("#summary", "100 unhealthy")
    page.set_filter(q="service-49")
    page.go("#/machines?page=3")
    page.shows("#view", "101 to 150 of 2,000")
    page.go("#/")
    store.put(*instance(10000))
    page.go("#/services")
    page.shows("#summary", "10,001 instances")
    cluster.kill(0)
    page.shows("#notices", "Out of date")
    assert "10,001 instances" in page.text("#summary")
    cluster.start(0)
    cluster.await_ready()
    store.put(*instance(10001))
    page.shows("#summary", "10,002 instances")
    assert set(page.run("return calls")) == {"v3/watch"}, page.run("return calls")
    # Only when the history that it needs is gone does it read again.
    page.go("#/clients")
    store.put(*instance(10002))
    store.call("kv/compaction", revision=store.put("flat/00000"))
    page.go("#/services")
    page.shows("#summary", "10,003 instances")


def check_backlog_is_not_read(page, store):
    def loaded_bytes():
        page.reload()
        page.until("the fleet", page.is_live)
        return page.run("return performance.getEntriesByType('resource').filter(({name}) => name.endsWith('/range')).reduce((sum, each) => sum + each.decodedBodySize, 0)")

    page.go("#/machines")
    before = loaded_bytes()
    store.put_all([(f"/conclave/scheduler/default//{folder}/large", "x" * 100000) for folder in ("history", "job", "key", "schedule", "spec")])
    assert 0 < loaded_bytes() < before + 100000


def check_limits(page, store):
    page.go("#/keys")
    page.until("the keys", page.is_live)

    def stops_watching():
        store.put("flat/large", "x" * 1000000)
        return page.text("#freshness") == "refreshed every 10 s"

    wait_for("the page stops watching a busy folder", stops_watching)
    page.go("#/")
    store.put_all([(f"/conclave/election/huge//{n}", "") for n in range(50001)], BATCH)
    page.go("#/locks?kind=election")
    page.shows("#notices", "cut short")
    assert page.rows("holders")[0][2].startswith("unknown"), page.rows("holders")


def main(conclaved):
    with Cluster(conclaved, members=1, flags=["--max-txn-ops", BATCH]) as cluster, Page() as page:
        store = Store(cluster)
        store.put_all([pair for n in range(1000) for pair in machine(n)], BATCH)
        page.open(f"{cluster[0].url}/ui")
        measure(page, cluster[0], FLEET_VIEWS)
        check_backlog_is_not_read(page, store)
        page.go("#/clients")
        store.delete_prefix("/conclave/")
        fill(store)
        measure(page, cluster[0], VIEWS)
        check_no_rereads(page, cluster, store)
        check_limits(page, store)


if __name__ == "__main__":
    main(sys.argv[1])
