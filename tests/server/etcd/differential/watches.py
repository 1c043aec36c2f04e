"""The service Watch. No comparison waits for silence: a later message always shows that nothing else is coming."""
import collections
import contextlib

from harness import Failure

from .generate import INT64_MAX, INT64_MIN, Requests
from .keys import KIB, delete, put
from .pair import ALL_KEYS

NOPUT, NODELETE = 0, 1
# A request that is always declined. Its response follows those to all earlier requests.
BARRIER = {"create_request": {"key": b"z", "range_end": b"a"}}


class Reader:
    """Sorts the messages of one stream, because their order is defined only within a watch."""

    def __init__(self, stream):
        self.stream = stream
        self.control = []  # responses to requests
        self.logs = collections.defaultdict(list)  # by watch: a list of events for each revision, progress, or the cancellation
        self.fragments = []
        self.error = None

    def read_until(self, holds):
        while not self.error and not holds():
            self.sort(self.stream.receive())

    def sort(self, message):
        log = self.logs[message.get("watch_id", 0)]
        if "code" in message or "end" in message:
            self.error = message
        elif message.get("fragment"):
            self.fragments += message["events"]
        elif "events" in message:
            # Either server may put several revisions into a message, but never one revision into two.
            revisions = collections.defaultdict(list)
            for event in self.fragments + message["events"]:
                revisions[event["kv"]["mod_revision"]].append(event)
            self.fragments = []
            covered = message["header"]["revision"] >= max(revisions)
            log += [{"revision": revision, "header_covers_it": covered, "events": events} for revision, events in revisions.items()]
        elif "compact_revision" in message or (message.get("canceled") and not message.get("created") and "cancel_reason" in message):
            log.append(message)
        elif message.get("created") or message.get("canceled"):
            self.control.append(message)
        elif message.get("watch_id") == -1:  # progress_notify depends on the time, so only requested progress counts
            log.append(message)

    def exchange(self, requests):
        """The responses to creations and cancellations."""
        for request in [*requests, BARRIER]:
            self.stream.send(request)
        creations = 1 + sum("create_request" in request for request in requests)
        self.read_until(lambda: sum("created" in message for message in self.control) == creations)
        responses, self.control = self.control, []
        return self.error or {"responses": responses[:-1]}

    def has_reached(self, watch, revision):
        return any("canceled" in entry or entry.get("revision", 0) >= revision for entry in self.logs[watch])

    def take_logs(self):
        logs, self.logs = self.logs, collections.defaultdict(list)
        return self.error or {"logs": {watch: log for watch, log in sorted(logs.items()) if log}}


class Watches(contextlib.AbstractContextManager):
    """One stream to each side, at the member in use."""

    def __init__(self, pair, user=None):
        self.pair, self.user, self.member = pair, user, pair.member
        self.readers = [Reader(side.client.open("Watch", side.tokens.get(user))) for side in pair.sides]
        self.open = {}  # create requests by watch
        self.ended = []  # the watches that the last comparison of events found compacted

    def __exit__(self, *_):
        for reader in self.readers:
            reader.stream.close()

    def exchange(self, *requests):
        self.pair.use(self.member)
        etcd, conclave = (reader.exchange(requests) for reader in self.readers)
        self.pair.compare("Watch", {"requests": list(requests), "compacted": self.ended}, etcd, conclave, self.user)
        creations = (request["create_request"] for request in requests if "create_request" in request)
        created_in_conclave = [response.get("watch_id", 0) for response in conclave.get("responses", []) if "canceled" not in response]
        for response in etcd.get("responses", []):
            request = next(creations) if "created" in response else None
            if "canceled" not in response and response.get("watch_id", 0) in created_in_conclave:
                self.open[response.get("watch_id", 0)] = request
            elif not request:
                self.open.pop(response.get("watch_id", 0), None)

    def create(self, **request):
        self.exchange({"create_request": request})

    def cancel(self, watch):
        self.exchange({"cancel_request": {"watch_id": watch}})

    def compare_logs(self, last_revisions):
        """Waits until each of these watches has an event at its revision or has ended."""
        for name, reader in zip(("etcd", "conclave"), self.readers):
            try:
                reader.read_until(lambda: all(reader.has_reached(*item) for item in last_revisions.items()))
            except Failure as silence:
                raise Failure(f"{self.pair.scenario}: {name} did not reach {last_revisions} for {self.open}: {dict(reader.logs)}") from silence
        etcd, conclave = (reader.take_logs() for reader in self.readers)
        self.pair.compare("Watch", {"watches": dict(self.open)}, etcd, conclave, self.user)
        self.ended = [watch for watch, log in etcd.get("logs", {}).items() if "canceled" in log[-1]]

    def flush(self):
        """Puts and deletes the first key of each watch, and compares all events up to those."""
        keys = sorted({request.get("key") or b"\0" for request in self.open.values()})
        self.pair.call("Txn", "root", success=[put(key) for key in keys])
        self.pair.call("Txn", "root", success=[delete(key) for key in keys])
        last_revisions = {}
        for watch, request in self.open.items():
            filters = request.get("filters", [])
            last = self.pair.revision - (NODELETE in filters)
            if request.get("start_revision", 0) <= last and not (NOPUT in filters and NODELETE in filters):
                last_revisions[watch] = last
        self.compare_logs(last_revisions)

    def release_ended(self):
        """etcd keeps the ID of a compacted watch until the client cancels it."""
        while self.ended:
            watch = self.ended.pop()
            self.readers[0].exchange([{"cancel_request": {"watch_id": watch}}])
            del self.open[watch]


def watch_request(requests):
    pair, random = requests.pair, requests.random
    request = {**requests.keys(), **requests.flags(prev_kv=0.5, fragment=0.2, progress_notify=0.1)}
    if requests.chance(0.4):
        request["filters"] = [requests.enum(2) for _ in range(random.choice([1, 1, 1, 2, 3]))]
    if requests.chance(0.3):
        request["watch_id"] = random.choice([1, 2, 5, 30, INT64_MAX, -2, INT64_MIN])
    # A watch that drops all events does not show when it has caught up.
    if requests.chance(0.6) and not {NOPUT, NODELETE} <= set(request.get("filters", [])):
        start = pair.revision + random.randint(1, 12) if requests.chance(0.2) else requests.revision()
        if start < 0 and not pair.peer_has("watches from a negative revision"):
            start = 0
        if start == pair.compacted and not pair.peer_has("watches from the revision of the last compaction"):
            start += 1
        if 0 < start < pair.compacted:  # conclave frees its ID earlier than etcd, so no other watch may ask for it
            request["watch_id"] = random.randrange(1000, INT64_MAX)
        request["start_revision"] = start
    return request


def random_watches(pair):
    requests = Requests(pair)
    for member in range(3):
        pair.use(member)
        with Watches(pair) as watches:
            for _ in range(6):
                watches.exchange(*({"create_request": watch_request(requests)} for _ in range(pair.random.randint(2, 7))))
                for _ in range(15):
                    pair.wander()
                    method, request = requests.write()
                    pair.call(method, **request)
                watches.flush()
                watches.release_ended()
                for watch in [*watches.open, 77, -1]:
                    if requests.chance(0.3):
                        watches.cancel(watch)
                if requests.chance(0.4):
                    pair.call("Compact", revision=requests.readable_revision(), physical=True)


def watch_edges(pair):
    pair.call("Put", key=b"a", value=b"1")
    pair.call("Put", key=b"a", value=b"2")
    pair.call("Compact", revision=pair.revision, physical=True)
    with Watches(pair) as watches:
        watches.exchange({})
        watches.create(key=b"a", start_revision=pair.compacted, prev_kv=True)
        watches.create(key=b"a", start_revision=pair.compacted - 1, watch_id=5)
        watches.flush()
        watches.cancel(5)
        if pair.peer_has("watches from a negative revision"):
            watches.create(key=b"a", start_revision=-1)
        watches.create(key=b"a", watch_id=-3)
        watches.create(key=b"a")
        watches.flush()
    with Watches(pair) as watches:
        watches.create(key=b"a", watch_id=-1)
    with Watches(pair) as watches:
        watches.create(key=b"k" * (32 * KIB))
        watches.create(key=b"k" * (32 * KIB + 1))
    with Watches(pair) as watches:
        for fragment in (False, True):
            watches.create(fragment=fragment, prev_kv=True, **ALL_KEYS)
        for key in (b"a", b"b", b"c"):
            pair.call("Put", key=key, value=b"v" * (700 * KIB))
        pair.call("DeleteRange", **ALL_KEYS)
        watches.flush()


def watch_progress(pair):
    progress = {"progress_request": {}}
    for member in range(3):
        pair.use(member)
        with Watches(pair) as watches:
            watches.create(key=b"a")
            watches.flush()
            pair.call("Put", key=b"b")
            watches.exchange(progress)
            for reader in watches.readers:
                reader.read_until(lambda: reader.logs[-1])
            watches.compare_logs({})
        if not pair.peer_has("progress of a stream without watches, or with a watch that has not started"):
            continue
        with Watches(pair) as watches:
            watches.exchange(progress)
            for reader in watches.readers[1:]:
                reader.read_until(lambda: reader.logs[-1])
            watches.compare_logs({})
        with Watches(pair) as watches:
            start = pair.revision + 4
            watches.create(key=b"a", start_revision=start)
            watches.exchange(progress)
            for _ in range(4):
                pair.call("Put", key=b"a")
            for reader in watches.readers:
                reader.read_until(lambda: reader.has_reached(0, start))
            early = ({"progress_before_the_start": [m for m in reader.logs[-1] if m["header"]["revision"] < start - 1]} for reader in watches.readers)
            pair.compare("Watch", {"start_revision": start, **progress}, *early)
