"""Sends each request to etcd and to conclave, and compares the results."""
import collections
import copy
import dataclasses
import json
import re

from harness import http_get, wait_for

from . import accepted
from .api import BUSY, JSON_PATHS, Client, Disturbed

REFERENCE = (3, 5, 30)
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
DIFFERENCES_PER_METHOD = 3


class Diverged(Exception):
    """The two stores no longer have the same revision."""


@dataclasses.dataclass
class Report:
    version: str = ""
    differences: list = dataclasses.field(default_factory=list)
    compared: collections.Counter = dataclasses.field(default_factory=collections.Counter)  # by method
    accepted: set = dataclasses.field(default_factory=set)
    left_out: set = dataclasses.field(default_factory=set)

    def add(self, other):
        self.version = other.version
        self.differences += other.differences
        self.compared += other.compared
        self.accepted |= other.accepted
        self.left_out |= other.left_out


@dataclasses.dataclass
class Case:
    """One comparison, with the state before the request."""
    scenario: str
    method: str
    request: dict
    user: str | None
    in_json: bool
    revision: int
    compacted: int
    etcd: dict
    conclave: dict


def normalized(value):
    """Replaces what differs even between two etcd clusters: identities, terms, tokens, the time left, and the order of sets."""
    if isinstance(value, list):
        return [normalized(item) for item in value]
    if not isinstance(value, dict):
        return value
    fields = {name: normalized(item) for name, item in value.items()}
    for name in fields.keys() & {"cluster_id", "member_id", "raft_term", "token"}:
        fields[name] = "set"
    if "grantedTTL" in fields and 0 <= fields["grantedTTL"] - fields.get("TTL", 0) < 3000:
        fields["TTL"] = "most of it"
    for name in fields.keys() & {"keys", "leases"}:
        fields[name].sort(key=repr)
    return fields


def shown(value):
    return re.sub(r"(.)\1{40,}", lambda run: f"{run[1]}...{len(run[0])} times", repr(value))[:2500]


class Side:
    """One of the two clusters."""

    def __init__(self, name, addresses):
        self.name = name
        self.clients = [Client(address) for address in addresses]
        self.client = self.clients[0]
        self.tokens = {}  # by user

    def result_of(self, method, request, user=None, in_json=False):
        def attempt():
            try:
                result = (self.client.call_in_json if in_json else self.client.call)(method, request, self.tokens.get(user))
            except Disturbed as why:
                raise Disturbed(f"{why}, from {self.name} for {method} {shown(request)}") from None
            return result.get("error") != BUSY and [result]

        return wait_for("the previous change of the membership is complete", attempt)[0]

    def call(self, method, **request):
        """A request of root that is not compared. It must succeed."""
        response = self.result_of(method, request, "root")
        assert "code" not in response, f"{method} {request} at {self.client.address}: {response}"
        return response

    def revision(self):
        """The read is linearizable, so the member has applied every acknowledged write afterwards."""
        return self.call("Range", key=b"\0")["header"].get("revision", 0)

    def use(self, member):
        client = self.clients[member % len(self.clients)]
        if client is not self.client:
            self.client = client
            self.revision()


class Pair:
    def __init__(self, etcd, cluster, report):
        self.report = report
        self.etcd, self.conclave = self.sides = [Side("etcd", etcd.client_addresses()), Side("conclave", cluster.http_endpoints().split(","))]
        report.version = json.loads(http_get(f"http://{self.etcd.client.address}/version")[1])["etcdserver"]
        self.version = tuple(int(number) for number in re.findall(r"\d+", report.version)[:3])
        self.scenario, self.random, self.member = "the start", None, 0
        self.revision, self.compacted = 1, 0
        self.reported = collections.Counter()

    def __enter__(self):
        # conclave is at revision 0 until its first leader has put the newest machine version in force.
        wait_for("conclave is at revision 1", lambda: self.conclave.revision() == 1, ignore=Exception)
        return self

    def __exit__(self, *_):
        for side in self.sides:
            for client in side.clients:
                client.channel.close()

    def peer_has(self, what, since=REFERENCE):
        """Whether this etcd behaves like the reference in `what`. If not, the report lists it as left out."""
        if self.version < since:
            self.report.left_out.add(what)
        return self.version >= since

    def begin(self, scenario, random):
        """Gives a scenario two equal stores without keys, leases or access control."""
        self.scenario, self.random = scenario, random
        for side in self.sides:
            if side.tokens:
                side.call("AuthDisable")
                side.tokens.clear()
            for lease in side.call("LeaseLeases").get("leases", []):
                side.client.call("LeaseRevoke", lease)  # a short one may have expired
        if any(side.revision() > 1 for side in self.sides):
            self.realign()

    def realign(self):
        """Deletes all keys and history, and brings both to one revision. For use after a write that only one of them accepted."""
        self.revision = self.compacted = max(side.revision() for side in self.sides) + 3
        for side in self.sides:
            for _ in range(self.revision - 1 - side.revision()):
                side.call("Put", key=b"filler")
            side.call("DeleteRange", **ALL_KEYS)
            side.call("Compact", revision=self.revision, physical=True)

    def use(self, member):
        """Sends further requests to this member, once it has caught up."""
        self.member = member
        for side in self.sides:
            side.use(member)

    def wander(self):
        """Now and then moves to another member, so that the leader and both followers get requests."""
        if self.random.random() < 0.2:
            self.use(self.random.randrange(3))

    def send(self, method, request, user=None, in_json=False):
        """The results of etcd and of conclave, not compared."""
        return [side.result_of(method, request, user, in_json) for side in self.sides]

    def call(self, method, user=None, in_json=False, request=None, **fields):
        """Compares a unary call, and returns etcd's result. The request is given whole or as its fields."""
        request = request or fields
        in_json = in_json and method in JSON_PATHS
        etcd, conclave = self.send(method, request, user, in_json)
        if etcd.get("status") == 412 and not self.peer_has("the HTTP status of code 9", since=(3, 5, 0)):
            etcd["status"] = 400
        self.compare(method, request, etcd, conclave, user, in_json)
        if method == "Compact" and "code" not in etcd:
            self.compacted = request.get("revision", 0)
        self.revision = max(self.revision, etcd.get("header", {}).get("revision", 0))
        if ("code" in etcd) != ("code" in conclave) and method in ("Put", "DeleteRange", "Txn", "LeaseRevoke"):
            if self.etcd.revision() != self.conclave.revision():
                self.realign()
        return etcd

    def compare_stream(self, method, requests, user=None, summary=lambda responses: {"responses": responses}):
        """Compares a streaming call that ends once its requests have ended."""
        streams = [side.client.open(method, side.tokens.get(user)) for side in self.sides]
        for stream in streams:
            for request in requests:
                stream.send(request)
        self.compare(method, {"requests": requests}, *(summary(stream.receive_all()) for stream in streams), user)

    def compare(self, method, request, etcd, conclave, user=None, in_json=False):
        self.report.compared[method] += 1
        case = Case(self.scenario, method, request, user, in_json, self.revision, self.compacted, normalized(etcd), normalized(conclave))
        for phrase, rule in accepted.RULES:
            if case.etcd == case.conclave:
                return
            before = copy.deepcopy(case.conclave)
            rule(case)
            if case.conclave != before:
                self.report.accepted.add(phrase)
        if case.etcd == case.conclave:
            return
        self.reported[self.scenario, method] += 1
        if self.reported[self.scenario, method] <= DIFFERENCES_PER_METHOD:
            self.report.differences.append(
                f"{self.scenario}: {method}{' in JSON' if in_json else ''} as {user} at n{self.member + 1}, at revision {self.revision}, "
                f"compacted to {self.compacted}\n  request:  {shown(request)}\n  etcd:     {shown(case.etcd)}\n  conclave: {shown(case.conclave)}")
        if method in ("Put", "DeleteRange", "Txn", "LeaseRevoke") and self.etcd.revision() != self.conclave.revision():
            raise Diverged
