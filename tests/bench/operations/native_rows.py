"""The rows of the native protocol. Most are rows of etcd's API, with translated requests. `w` is the World."""
import dataclasses
from collections.abc import Callable, Iterator
from typing import Any

from .etcd_rows import after
from .rows import LARGE, ONCE, Row
from .world import PASSWORD, World

Fields = dict[str, Any]
NOT_TIMED = {f"WriteRequest.{name}": "only members propose it" for name in ("ExpireLeases", "SetMachineVersion", "AccessChange")}


def keys(request: Fields) -> Fields:
    return {"kind": "range", "begin": request["key"], "end": request["range_end"]} if "range_end" in request else {"begin": request["key"]}


def range_op(request: Fields) -> Fields:
    order = {"sort_target": request["sort_target"].lower(), "sort_order": "descending"} if "sort_target" in request else {}
    return {"keys": keys(request), **order, **{name: request[name] for name in ("limit", "keys_only", "count_only") if name in request}}


def txn_op(request: Fields) -> Fields:
    return {"compares": [{"keys": keys(compare), "target": "mod", "number": compare["mod_revision"]} for compare in request.get("compare", [])],
            "success": [{"body_type": "PutOp", "body": op["request_put"]} if "request_put" in op else {"body_type": "RangeOp", "body": range_op(op["request_range"])}
                        for op in request["success"]]}


def access(verb: str, **names: str) -> tuple[str, Callable[[Fields], Fields]]:
    return "Ask.AccessChange", lambda request: {"verb": verb, **{ours: request[theirs] for ours, theirs in names.items()}}


# By the name of a gRPC row, or else by its operation.
TRANSLATIONS: dict[str, tuple[str, Callable[[Fields], Fields]]] = {
    "KV/Range": ("ReadRequest.RangeOp", range_op),
    "KV/Put": ("WriteRequest.PutOp", dict),
    "KV/DeleteRange": ("WriteRequest.DeleteOp", lambda request: {"keys": keys(request)}),
    "KV/Txn: 12 gets": ("ReadRequest.TxnOp", txn_op),
    "KV/Txn": ("WriteRequest.TxnOp", txn_op),
    "KV/Compact": ("WriteRequest.Compact", lambda request: {"revision": request["revision"]}),
    "Watch/Watch: 500 past events": ("Ask.WatchCreate", lambda request: {"watch": 1, "keys": keys(request["create_request"]), "from": request["create_request"]["start_revision"]}),
    "Lease/LeaseGrant": ("WriteRequest.LeaseGrant", lambda request: {"lease": request["ID"], "ttl_millis": request["TTL"] * 1000}),
    "Lease/LeaseRevoke": ("WriteRequest.LeaseRevoke", lambda request: {"lease": request["ID"]}),
    "Lease/LeaseKeepAlive": ("WriteRequest.LeaseRenew", lambda request: {"leases": [request["ID"]]}),
    "Lease/LeaseTimeToLive": ("ReadRequest.LeaseTimeToLive", lambda request: {"lease": request["ID"], "with_keys": "keys" in request}),
    "Lease/LeaseLeases": ("ReadRequest.LeaseList", lambda request: {"count_max": 1000}),
    "Maintenance/Status": ("Ask.StatusAsk", dict),
    "Maintenance/Hash": ("Ask.HashAsk", dict),
    "Maintenance/MoveLeader": ("Ask.MoveLeaderAsk", lambda request: {"to": request["targetID"]}),
    "Cluster/MemberList": ("Ask.MemberListAsk", dict),
    "Cluster/MemberAdd": ("Ask.MemberAddAsk", lambda request: {"name": "added", "peer_address": request["peerURLs"][0].removeprefix("http://")}),
    "Auth/Authenticate": ("Ask.LoginAsk", lambda request: {"user": request["name"], "password": PASSWORD}),
    "Auth/UserList": ("ReadRequest.AccessListAsk", dict),
    "Auth/UserAdd": access("user_add", user="name", password="password"),
    "Auth/UserGrantRole": access("user_grant", user="user", role="role"),
}


def translated(row: Row) -> Row | None:
    for name in (f"{row.operation}: {row.variant}", row.operation):
        if name in TRANSLATIONS:
            operation, translate = TRANSLATIONS[name]
            variant = row.operation.partition("/")[2] if operation == "Ask.AccessChange" else row.variant
            return dataclasses.replace(row, interface="native", operation=operation, variant=variant, prepare=lambda w: translate(row.prepare(w)))
    return None


def watch(w: World) -> Fields:
    return {"watch": next(w.serials), "keys": {"begin": w.stored_key()}}


def created_watch(w: World) -> Fields:
    w.native().call("Ask.WatchCreate", **(request := watch(w)))
    return {"watch": request["watch"]}


def turn(w: World) -> Fields:
    start, _ = w.changes(20 * w.times)
    return {"watch": next(w.serials), "prefix": start, "own_key": start + b"%019d" % (20 * w.times - 1)}


def session(w: World) -> Fields:
    return {"nonce": next(w.serials), "ttl_millis": 2000}


def new_member(w: World) -> Fields:
    w.native().call("Ask.MemberAddAsk", name="added", peer_address=w.unused_address())
    w.reconnect()  # a member refuses a removal from a client that connected before the last change
    return {"name": "added"}


def rows(etcd: dict[str, Row]) -> Iterator[Row]:
    # The rows that the JSON gateway has too are single requests.
    singles = (row for row in etcd.values() if row.interface == "grpc" and row.name.replace("grpc", "json", 1) in etcd)
    yield from filter(None, map(translated, singles))
    yield Row("native", "WriteRequest.LeaseRenew", "100 leases", lambda w: {"leases": w.stored_leases()}, **LARGE)
    yield Row("native", "WriteRequest.SessionOpen", "", session)
    yield Row("native", "WriteRequest.SessionClose", "", lambda w: {"session": w.native().number("WriteRequest.SessionOpen", **session(w))}, calls=3)
    yield Row("native", "Ask.WatchCreate", "", watch)
    yield Row("native", "Ask.WatchCancel", "", created_watch, calls=3)
    yield Row("native", "Ask.TurnWatch", "behind 20 keys", turn)
    yield Row("native", "Ask.TimesAsk", "", after)
    yield Row("native", "Ask.CopyAsk", "the first piece of 20,000 keys", lambda w: {"copy": next(w.serials)}, late=-1, grows=True, **ONCE)
    yield Row("native", "Ask.ClusterApplyAsk", "refused", lambda w: {"settings": {"version": 1 << 40}}, refused=True)
    yield Row("native", "Ask.MemberUpdateAsk", "", lambda w: {**new_member(w), "peer_address": w.unused_address()}, peer=etcd["grpc Cluster/MemberUpdate"].peer, **ONCE)
    yield Row("native", "Ask.MemberRemoveAsk", "", new_member, peer=etcd["grpc Cluster/MemberRemove"].peer, **ONCE)
