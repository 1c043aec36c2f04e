"""A small site with something for each view of the dashboard, in the layouts of docs/internals/recipes.md."""
import itertools
import time

STAGES_WITH_NEED = ("waiting", "queueing", "admitting", "draining", "rebooting")  # in which a daemon reports `needed_since_ms`
VIEWS = {  # address, and an element that the view has once it is drawn
    "overview": ("#/", "#members tr"),
    "services": ("#/services", "#services tr"),
    "service": ("#/services?name=shop", "#instances tr"),
    "machines": ("#/machines", "#machines tr"),
    "machine": ("#/machines?name=web2", "#instances tr"),
    "locks": ("#/locks", "#holders tr"),
    "lock": ("#/locks?kind=lock&name=reports/nightly", "#places tr"),
    "queues": ("#/queues", "#queues tr"),
    "queue": ("#/queues?name=mail", "#ready tr"),
    "reboot": ("#/reboot", "#groups tr"),
    "group": ("#/reboot?name=web", "#places tr"),
    "keys": ("#/keys?prefix=app/", "#key-list tr"),
    "key": ("#/key?key=app/log.level", ".version"),
    "leases": ("#/leases", "#leases tr"),
    "clients": ("#/clients", "#clients tr"),
}


def ago(minutes):
    return int((time.time() - 60 * minutes) * 1000)


def fill_services(store):
    leases = {host: store.lease() for host in ("web1", "web2", "web3", "db1")}

    def register(service, instance, host, port, kind="service", **fields):
        record = {"address": f"10.0.0.{list(leases).index(host) + 1}", "port": port, "state": "up", "owner": f"{host}:812/1", **fields}
        store.put(f"/conclave/{kind}/{service}//{instance}", record, lease=leases[host])

    checks = {"checks": "http://127.0.0.1:8080/health"}
    register("shop", "shop-1", "web1", 8080, tags=["http", "stable"], meta=checks)
    register("shop", "shop-2", "web2", 8080, tags=["http", "canary"], state="unhealthy",
             meta={**checks, "failing": "http://127.0.0.1:8080/health: status 503: cart store is down"})
    register("shop", "shop-3", "web3", 8080, tags=["http", "stable"], state="draining", meta=checks, restarting=True)
    register("api", "api-1", "web1", 9000, tags=["grpc"])
    register("api", "api-1/7f", "web2", 9000, kind="service-clash")
    register("metrics", "metrics-2", "web2", 9100)
    register("postgres", "replica", "db1", 5432, tags=["sql"], state="unhealthy",
             meta={"failing": "command sh: exited with code 2: 900 s behind", "never_passed": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(ago(14) / 1000))})
    store.put("/conclave/service/billing//b1", {"address": "fd00::7", "port": 443, "owner": "batch1:4410"}, lease=store.lease())


def fill_locks(store):
    numbers = itertools.count(90, -1)  # so that names sort against the order of arrival
    lease = store.lease()

    def enter(directory, owner, minutes, **fields):
        key = f"/conclave/{directory}{int(lease):016x}-{next(numbers):08x}"
        store.put(key, {"owner": owner, "at_ms": ago(minutes), **fields}, lease=lease)
        return key

    enter("lock/reports/nightly//", "web1:4711", 12, note="the nightly report")
    enter("lock/reports/nightly//", "web2:17", 9, waiting_ttl_ms=10000)
    enter("lock/reports/nightly//", "web3:5", 3, waiting_ttl_ms=10000)
    enter("election/scheduler//", "web3:90", 300, value="10.0.0.3:8080")
    enter("election/scheduler//", "web1:91", 290, value="10.0.0.1:8080", waiting_ttl_ms=10000)
    store.put("/conclave/semaphore/uploads", {"slots": 3})
    store.put(enter("semaphore/uploads//", "web1:200", 5, weight=2) + "+001", lease=lease)
    enter("semaphore/uploads//", "web2:201", 4)
    enter("semaphore/uploads//", "web3:202", 3, waiting_ttl_ms=10000)
    for mode, owner in (("r", "web1:300"), ("r", "web2:301"), ("w", "db1:302"), ("r", "web3:303")):
        enter(f"rwlock/schema//{mode}/", owner, 7)


def fill_queues(store):
    def item(name, **fields):
        return {"item": name, "attempts": 0, "attempts_max": 5, "at_ms": ago(6), "owner": "web1:77", "priority": 0, **fields}

    lease, mail = store.lease(), "/conclave/queue/mail//"
    store.put_all([(f"{mail}item/m{n}", f"mail {n}") for n in range(6)] + [(f"{mail}ready/99-{n:04}", item(f"m{n}")) for n in range(3)] + [
        (f"{mail}held/item/m3", item("m3")), (f"{mail}held/item/m4", item("m4")),
        (f"{mail}dead/m5", item("m5", attempts=5, error="mailbox is full")),
        ("/conclave/queue/mail/bulk//item/b1", "x"), ("/conclave/queue/mail/bulk//ready/99-0001", item("b1"))])
    for key in ("held/claim/m3/1-1", "sweep/1-2"):
        store.put(mail + key, {"owner": "web2:640", "at_ms": ago(2)}, lease=lease)
    store.put(f"{mail}held/delay/m4", lease=store.lease())


def fill_reboot(store):
    lease, web = store.lease(), "/conclave/reboot/web"
    store.put_all([(f"/conclave/reboot/{name}", {"slots": 1}) for name in ("batch", "cache", "default", "web")] + [
        ("/conclave/reboot/db", {"slots": 1, "paused": True, "paused_by": "ann"}),
        (f"{web}//slot/000", {"machine": "1" * 32, "host": "web1", "reason": "kernel update", "at_ms": ago(41), "deadline_ms": ago(11)})])
    store.put(f"{web}//queue/1-1", {"machine": "2" * 32, "host": "web2", "reason": "kernel update", "at_ms": ago(35)}, lease=lease)
    store.put(f"{web}//alive/m3", {"host": "web3", "needs_person": True, "detail": "the last reboot did not remove the need", "since_ms": ago(90)}, lease=lease)


def fill(store):
    for part in (fill_services, fill_locks, fill_queues, fill_reboot):
        part(store)
    store.put_all([(f"app/jobs/{n:02}", "done") for n in range(12)] + [("app/db/host", "db1"), ("app/db/port", "5432"), ("app/motd", "Welcome")])
    for level in ("info", "debug", "warning"):
        store.put("app/log.level", level)
    store.put("app/build", "41", lease=store.lease())
    store.lease()
