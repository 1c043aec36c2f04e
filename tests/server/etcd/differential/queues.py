"""The services Lock and Election."""
import contextlib

from harness import Failure, wait_for

from .api import Client, Disturbed
from .generate import INT64_MAX, TTL
from .pair import ALL_KEYS, Diverged

NAMES = [b"q", b"", b"\0\xff", b"a/b"]
LEASES = [1, 2, 0xabc, INT64_MAX, -5]


class Waiter:
    """A call of Lock or Campaign on both sides. It has its place in the queue when the constructor returns."""

    def __init__(self, pair, method, **request):
        self.pair, self.method, self.request = pair, method, request
        self.futures = [side.client.start(method, request) for side in pair.sides]
        self.results = None
        await_revision(pair, pair.revision + 1, self.futures)
        if any(future.done() and "code" in Client.finish(future) for future in self.futures):
            self.check_waits()
            raise Diverged

    def finish(self):
        self.results = [Client.finish(future) for future in self.futures]
        self.pair.compare(self.method, self.request, *self.results)

    def check_waits(self):
        self.pair.compare(self.method, self.request, *({"returned": future.done() and Client.finish(future)} for future in self.futures))

    def give_up(self):
        for future in self.futures:
            future.cancel()
        try:
            wait_for("etcd removes the key", lambda: self.pair.etcd.revision() > self.pair.revision, timeout=10)
        except Failure:
            raise Disturbed("etcd keeps the key if a call is cancelled just as the key is created") from None
        await_revision(self.pair, self.pair.revision + 1)


def await_revision(pair, revision, futures=(None, None)):
    for side, future in zip(pair.sides, futures):
        wait_for(f"{pair.scenario}: revision {revision} at {side.client.address}",
                 lambda: side.revision() >= revision or (future and future.done() and "code" in Client.finish(future)))
    pair.revision = revision


def unlock(pair, holder):
    """Each side gets the key that it gave."""
    results = [side.client.call("Unlock", {"key": result.get("key", b"")}) for side, result in zip(pair.sides, holder.results)]
    pair.compare("Unlock", holder.request, *results)
    pair.revision = pair.etcd.revision()


def run_queue(pair, enter, act_as_holder, release, on_new_holder=lambda: None):
    """Lets random clients queue, give up and take their turns, and ends with an empty queue."""
    random, queue = pair.random, []
    for lease in LEASES:
        pair.call("LeaseGrant", ID=lease, TTL=TTL)
    for step in range(40 + len(LEASES)):
        pair.wander()
        idle = [lease for lease in LEASES if lease not in [waiter.request["lease"] for waiter in queue]]
        action = random.choice(["enter", "enter", "enter", "act", "release", "revoke", "give up"]) if step < 40 else "release"
        if action == "enter" and idle:
            queue.append(enter(random.choice(idle)))
        elif action == "act" and queue:
            act_as_holder(queue[0])
        elif action == "release" and queue:
            release(queue.pop(0))
        elif action == "revoke" and queue:
            lease = queue.pop(0).request["lease"]
            pair.call("LeaseRevoke", ID=lease)
            pair.call("LeaseGrant", ID=lease, TTL=TTL)
        elif action == "give up" and len(queue) > 1:
            queue.pop(random.randrange(1, len(queue))).give_up()
        if queue and queue[0].results is None:
            queue[0].finish()
            on_new_holder()
        for waiter in queue[1:]:
            waiter.check_waits()
    pair.call("Range", **ALL_KEYS)


def random_locks(pair):
    name = pair.random.choice(NAMES)

    def lock_again(holder):
        pair.call("Lock", **holder.request)
        pair.call("Range", **ALL_KEYS)

    def release(holder):
        unlock(pair, holder)
        unlock(pair, holder)

    run_queue(pair, lambda lease: Waiter(pair, "Lock", name=name, lease=lease), lock_again, release)


def random_elections(pair):
    random = pair.random
    name = random.choice(NAMES)

    def observe():
        pair.compare("Observe", {"name": name}, *(stream.receive() for stream in streams))
        pair.call("Leader", name=name, in_json=random.random() < 0.3)

    def proclaim(holder):
        leader = holder.results[0]["leader"]
        value = b"%d" % pair.revision
        pair.call("Proclaim", leader={**leader, "rev": random.choice([0, -1, leader["rev"] + 1])}, value=value)
        pair.call("Resign", leader={**leader, "rev": random.choice([0, -1, leader["rev"] - 1])})
        if random.random() < 0.5:
            pair.call("Proclaim", leader=leader, value=value)
        else:
            pair.call("Campaign", **{**holder.request, "value": value})
            pair.revision += 1  # etcd's header has the revision before the new value
        observe()

    def resign(holder):
        pair.call("Resign", leader=holder.results[0]["leader"])
        pair.call("Proclaim", leader=holder.results[0]["leader"])
        pair.call("Leader", name=name)

    with contextlib.ExitStack() as cleanup:
        streams = [cleanup.enter_context(contextlib.closing(side.client.open("Observe"))) for side in pair.sides]
        for stream in streams:
            stream.send({"name": name})
            stream.send(None)
        run_queue(pair, lambda lease: Waiter(pair, "Campaign", name=name, lease=lease, value=random.choice([b"", b"v"])), proclaim, resign, observe)


def queue_edges(pair):
    for lease in (1, 2):
        pair.call("LeaseGrant", ID=lease, TTL=TTL)
    for method in ("Lock", "Campaign"):
        pair.call(method, name=b"q", lease=99)
    for key in (b"", b"none"):
        pair.call("Unlock", key=key)
    pair.call("Leader", name=b"q")
    for method in ("Proclaim", "Resign"):
        pair.call(method)
        for leader in ({"lease": 1}, {"key": b"q/1", "rev": -1, "lease": 1}, {"key": b"q/1", "rev": 1, "lease": 99}, {"key": b"q/1", "lease": 99}):
            pair.call(method, leader=leader)

    # A waiter whose lease ends.
    for method in ("Lock", "Campaign") if pair.peer_has("a lock whose lease ends while it waits", since=(3, 5, 0)) else ("Campaign",):
        holder = Waiter(pair, method, name=b"q", lease=1)
        holder.finish()
        waiter = Waiter(pair, method, name=b"q", lease=2)
        for lease in (2, 1):
            pair.call("LeaseRevoke", ID=lease)
            pair.call("LeaseGrant", ID=lease, TTL=TTL)
        waiter.finish()

    # A leader that had to wait.
    holder = Waiter(pair, "Campaign", name=b"q", lease=1)
    holder.finish()
    waiter = Waiter(pair, "Campaign", name=b"q", lease=2)
    pair.call("Resign", leader=holder.results[0]["leader"])
    waiter.finish()

    # Without a lease each side grants one, with an ID of its own.
    def granted_ttl(side, prefix):
        kv = side.call("Range", key=prefix, range_end=prefix + b"\xff")["kvs"][0]
        return {"ttl": side.call("LeaseTimeToLive", ID=kv.get("lease", 0)).get("grantedTTL")}

    for method, request, prefix in [("Lock", {"name": b"l"}, b"l/"), ("Campaign", {"name": b"e"}, b"e/"),
                                    ("Proclaim", {"leader": {**waiter.results[0]["leader"], "lease": 0}}, b"q/")]:
        pair.send(method, request)
        pair.compare(method, request, *(granted_ttl(side, prefix) for side in pair.sides))
