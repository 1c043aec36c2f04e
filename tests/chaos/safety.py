"""The oracles that judge all that the clients have been told so far. They need a cluster that serves."""
import collections
import itertools
import math
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from changes import check_events, check_reads
from clients import CHANGING, CHECKED, DONE, SHARED
from drivers import UNKNOWN, Call
from history import History, Operation, Violation, Watch
from journal import DISTURBED
from program import EXITED, REPLACED
from world import World

REVISION_JUMP = 10**9  # the least by which a recovery or restore raises the revision
KEY_OPS = ("get", "put", "swap", "delete")
SETTLE_SECONDS = 3  # for which a fault can still fail a call after the cluster is healthy and every client has made progress


class Hold(NamedTuple):
    who: str
    token: int
    acquired: float
    held_until: float  # its client said after this time that it still held it
    revisions: list[int]  # of the stored writes under its guard


def check_holds(name: str, holds: list[Hold]) -> Iterator[Violation]:
    """A hold that was lost before its program heard of it may arrive out of order, and counts only for its writes."""
    confirmed = sorted((hold for hold in holds if hold.held_until > hold.acquired), key=lambda hold: hold.acquired)
    for earlier, later in itertools.pairwise(confirmed):
        both = f"{name}: {later.who} got token {later.token}, and {earlier.who} had token {earlier.token}"
        if later.acquired < earlier.held_until:
            jump = " before the revisions jumped" if later.token - earlier.token >= REVISION_JUMP else ""
            yield Violation("two-holders", later.who, both + jump, later.acquired, earlier.acquired)
        # etcd's recipes take up a key again that a failed release has left.
        elif later.token < earlier.token or later.token == earlier.token and later.who != "etcd":
            yield Violation("falling-token", later.who, both, later.acquired, earlier.acquired)
    for (_, earlier), (revision, later) in itertools.pairwise(sorted((revision, hold) for hold in holds for revision in hold.revisions)):
        if later.token < earlier.token:
            yield Violation("not-fenced", later.who, f"{name}: token {later.token} wrote revision {revision} after token {earlier.token}", later.acquired)


def check_items(pushes: list[Operation], queued: str, done: Iterable[str]) -> Iterator[Violation]:
    """`queued` has the values in the queue, and was read before `done`, which has the body of each acknowledged item."""
    times = collections.Counter(done)
    for push in pushes:
        body = str(push.value)
        exists = times[body] or body in queued
        if times[body] > 1:
            yield Violation("repeated-write", push.who, f"{body} was acknowledged {times[body]} times", push.invoked)
        elif exists and push.outcome == "failed":
            yield Violation("denied-write", push.who, f"push of {body} ended with '{push.error}', but has happened", push.completed)
        elif not exists and not push.error:
            yield Violation("lost-item", push.who, f"{body} is neither in the queue nor done", push.completed, push.invoked)


class Safety:
    """The clients go on working, so a call counts as unknown unless it had completed before the store was read."""

    def __init__(self, world: World) -> None:
        self.world, self.journal = world, world.journal
        self._now = time.monotonic()
        self._watches = [Watch(call.driver.name, call.request["key"], int(call.request["revision"]), list(call.updates), call.invoked,
                               min(call.completed, self._now))
                         for call in world.calls() if call.request["op"] == "follow"]
        self._queued = " ".join(row.value for row in world.read(f"/conclave/queue/{SHARED}//").values())
        self._store = world.read(CHECKED)
        self._changing, self._read_by = world.read(CHANGING), time.monotonic()
        self._calls = world.calls()

    def check(self) -> None:
        operations = [self._operation(call) for call in self._of(*KEY_OPS) if call.request["key"].startswith(CHECKED)]
        operations += self._acknowledgements()
        done = [row.value for key, row in self._store.items() if key.startswith(DONE)]
        watches = [watch for watch in self._watches if watch.prefix != CHANGING]
        violations = [*History(self.world.programs.tools / "check_history", self._store, operations, watches, self.journal.losses).violations(),
                      *self._check_changes(),
                      *check_items([self._operation(call) for call in self._of("push") if call.request["name"] == SHARED], self._queued, done),
                      *(violation for name, holds in self._holds().items() for violation in check_holds(name, holds))]
        for rule, who, text, at, since in violations:
            self.journal.report(rule, who, text, at, self.world.ttl if at is None or since is None else at - since)
        self.journal.note(f"checked {len(operations)} calls on keys, {sum(len(watch.events) for watch in self._watches)} events and {len(done)} items")

    def _check_changes(self) -> Iterator[Violation]:
        operations = [self._operation(call) for call in self._of(*KEY_OPS) if call.request["key"].startswith(CHANGING)]
        values = {one.key: None for one in operations} | {key: row.value for key, row in self._changing.items()}
        reads = [Operation("cluster", "get", key, value, self._now, self._read_by) for key, value in values.items()]
        yield from check_reads([*operations, *reads], self.journal.losses)
        for watch in self._watches:
            if watch.prefix == CHANGING:
                yield from check_events(watch, operations, self.journal.losses)

    def _of(self, *ops: str) -> list[Call]:
        return [call for call in self._calls if call.request["op"] in ops]

    def _operation(self, call: Call) -> Operation:
        request = call.request
        response, completed = (call.response, call.completed) if call.completed < self._now and call.error != EXITED else ({"error": UNKNOWN}, math.inf)
        value = (response if request["op"] == "get" else request).get("value", request.get("body"))
        return Operation(call.driver.name, request["op"], request.get("key", ""), value and value.rstrip(), call.invoked, completed, response.get("error"),
                         int(response.get("revision", 0)), response.get("swapped", True))

    def _acknowledgements(self) -> Iterable[Operation]:
        """A repeat settles an unknown outcome if it succeeds, or says that the item is another's and nothing has happened."""
        by_key: dict[str, Operation] = {}
        for call in map(self._operation, self._of("acknowledge")):
            first = by_key.setdefault(call.key, call)
            if call.error in (None, "lost"):
                by_key[call.key] = call._replace(invoked=first.invoked, op=call.op if call is first else "a repeated acknowledge")
        return by_key.values()

    def _holds(self) -> dict[str, list[Hold]]:
        under = collections.defaultdict(list)
        for call in self._of("held", "put"):
            under[call.driver, call.request.get("hold")].append(call)
        holds = collections.defaultdict(list)
        for hold in self._of("lock", "campaign"):
            if hold.completed < self._now and not hold.error:
                calls = under[hold.driver, hold.request["id"]]
                held_until = max((call.invoked for call in calls if call.response.get("held")), default=0)
                revisions = [self._store[key].created for call in calls if (key := call.request.get("key")) in self._store]
                holds[f"{hold.request['op']} {hold.request['name']}"].append(Hold(hold.driver.name, int(hold["token"]), hold.completed, held_until, revisions))
        return holds


def check_interruptions(world: World) -> None:
    """No watch ends, no lock is lost, and no call on a key fails without a fault. The excuses name the exceptions."""
    journal, lookback = world.journal, world.ttl + world.timeout
    for call in world.calls():
        op, who, text = call.request["op"], call.driver.name, f"{call.error}: {call.response.get('message')}"
        if call.error == EXITED or call.error == REPLACED and call.driver.is_native:  # Liveness.look reports the end of a client
            continue
        if op in ("follow", "watch", "observe") and call.done.is_set():
            journal.report("ended-watch", who, f"{op} {call.request.get('key') or call.request['name']}: {text}", call.completed,
                           call.completed - journal.unserved_since(who, call.completed - lookback))
        elif op in KEY_OPS and call.error and "hold" not in call.request:
            if journal.facts(who, call.invoked - SETTLE_SECONDS, call.completed).isdisjoint({DISTURBED, "own:unserved", "own:stalled"}):
                journal.report("failed-call", who, f"{op} {call.request['key']}: {text}", call.completed, call.completed - call.invoked)
    for client in world.clients.values():
        for at in client.lost_holds:
            if journal.facts(client.name, at - lookback, at).isdisjoint({"own:unserved", "own:stalled"}):
                journal.report("lost-lease", client.name, "it lost a lock although a sound quorum was within its reach", at, lookback)
