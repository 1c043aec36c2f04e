"""The rows of etcd's v3 API, through gRPC and the JSON gateway. `w` is the World."""
import queue
from collections.abc import Callable, Iterator
from typing import Any

from harness import TIMEOUT, wait_for

from .rows import END, HUGE, LARGE, LINGER, ONCE, Row
from .world import LIST, PASSWORD, PAST, VALUE_BYTES, World, per_round, prefix, text

PAST_SIZE = "6,000 keys of 2 KiB, 2,000 changes back"


def put(w: World, size: int = VALUE_BYTES) -> dict[str, Any]:
    return {"key": w.new_key(), "value": text(size)}


def swap(w: World) -> dict[str, Any]:
    key = w.new_key()
    return {"compare": [{"key": key, "target": "MOD", "mod_revision": 0}], "success": [{"request_put": {"key": key, "value": text(VALUE_BYTES)}}]}


def put_as_user(w: World) -> dict[str, Any]:
    request = put(w)  # first, so that its key is removed when authentication is off again
    w.enable_auth(w.writer)
    return request


def read_pages(w: World, start: bytes, revision: int) -> Callable[[], None]:
    def read() -> None:
        request, more = {**prefix(start), "limit": 500, "revision": revision}, True
        while more:
            page = w.rpc.call("KV/Range", **request)
            request["key"], more = page.kvs[-1].key + b"\0", page.more

    return read


def watch_history(w: World) -> dict[str, Any]:
    start, first = w.changes(500 * w.times)
    return {"create_request": {**prefix(start), "start_revision": first}}


@per_round
def watchers(w: World) -> tuple[bytes, Any]:
    key = w.new_key()
    stream = w.start("Watch/Watch", *[{"create_request": {"key": key}}] * (20 * w.times))
    for _ in range(20 * w.times):
        next(stream)
    return key, stream


def notify_watchers(w: World) -> Callable[[], None]:
    key, stream = watchers(w)

    def notify() -> None:
        w.rpc.call("KV/Put", key=key, value=text(VALUE_BYTES))
        for _ in range(20 * w.times):
            next(stream)

    return notify


def compaction(w: World) -> dict[str, Any]:
    start = w.new_list(500 * w.times)
    w.put_list(start, 500 * w.times)
    return {"revision": w.revision(), "physical": True}


def lock(w: World) -> dict[str, Any]:
    return {"name": w.new_key(), "lease": w.lease()}


def line_up(w: World, operation: str, requests: list[dict[str, Any]]) -> queue.SimpleQueue[Any]:
    """Starts calls that wait for each other. Each enters the queue when it holds."""
    holders: queue.SimpleQueue[Any] = queue.SimpleQueue()
    for request in requests:
        w.start(operation, request).add_done_callback(holders.put)
    return holders


def hand_over(holders: queue.SimpleQueue[Any], release: Callable[[Any], object]) -> Callable[[], None]:
    def hand() -> None:
        release(holders.get(timeout=TIMEOUT).result())
        holders.put(holders.get(timeout=TIMEOUT))

    return hand


@per_round
def contended_lock(w: World) -> Callable[[], None]:
    name = w.new_key()
    holders = line_up(w, "Lock/Lock", [{"name": name, "lease": lease} for lease in w.stored_leases()[:20 * w.times]])
    wait_for("all wait", lambda: w.rpc.call("KV/Range", **prefix(name + b"/"), count_only=True).count == 20 * w.times)
    return hand_over(holders, lambda hold: w.rpc.call("Lock/Unlock", key=hold.key))


def campaign(w: World) -> dict[str, Any]:
    return {**lock(w), "value": END}


def leader(w: World) -> dict[str, Any]:
    return {"leader": w.rpc.call("Election/Campaign", **campaign(w)).leader}


@per_round
def election(w: World) -> dict[str, Any]:
    name = leader(w)["leader"].name
    w.put_list(name + b"/", 20 * w.times)  # a candidate is a key
    return {"name": name}


def user_with_role(w: World) -> dict[str, Any]:
    return {"name": w.new_user(w.role()), "role": w.role()}


def after(_prepared: object, request: dict[str, Any] | None = None) -> dict[str, Any]:
    """The request, by default an empty one, for a row that only has to prepare something."""
    return request or {}


def key_rows(row: Callable[..., Row]) -> Iterator[Row]:
    yield row("KV/Range", "", lambda w: {"key": w.stored_key()})
    yield row("KV/Range", "1,000 keys", lambda w: prefix(LIST), marker=END, **LARGE)
    yield row("KV/Range", "1,000 keys without values", lambda w: {**prefix(LIST), "keys_only": True}, **LARGE)
    yield row("KV/Range", "1,000 keys, sorted by change", lambda w: {**prefix(LIST), "sort_target": "MOD", "sort_order": "DESCEND"}, marker=END, **LARGE)
    yield row("KV/Range", "the newest of 1,000 keys", lambda w: {**prefix(LIST), "sort_target": "CREATE", "sort_order": "DESCEND", "limit": 1}, marker=END, **LARGE)
    yield row("KV/Range", "a page of the store", lambda w: {**prefix(b"store/"), "limit": 100}, calls=3)
    yield row("KV/Range", "count the store", lambda w: {**prefix(b"store/"), "count_only": True}, **LARGE)
    yield row("KV/RangeStream", "1,000 keys", lambda w: prefix(LIST), marker=END, **LARGE)
    yield row("KV/Put", "", put)
    yield row("KV/Put", "10 KiB", lambda w: put(w, 10_240 * w.times), linger=LINGER, grows=True)
    yield row("KV/Put", "as a user with 10 permissions", put_as_user)
    yield row("KV/DeleteRange", "", lambda w: {"key": w.new_list(1) + b"%019d" % 0})
    yield row("KV/DeleteRange", "500 keys", lambda w: prefix(w.new_list(500 * w.times)), linger=LINGER, **HUGE)
    yield row("KV/Txn", "compare and swap", swap)
    yield row("KV/Txn", "12 puts", lambda w: {"success": [{"request_put": put(w)} for _ in range(12 * w.times)]}, linger=LINGER, grows=True)
    yield row("KV/Txn", "12 gets", lambda w: {"success": [{"request_range": {"key": w.stored_key()}} for _ in range(12 * w.times)]}, grows=True)
    yield row("KV/Compact", "500 changes", compaction, linger=LINGER, late=2, **HUGE)
    yield row("Watch/Watch", "create and cancel", lambda w: {"create_request": {"key": w.stored_key()}})
    yield row("Watch/Watch", "500 past events", watch_history, marker=END, **HUGE)


def lease_rows(row: Callable[..., Row]) -> Iterator[Row]:
    yield row("Lease/LeaseGrant", "", lambda w: {"ID": w.lease_id(), "TTL": 3600})
    yield row("Lease/LeaseRevoke", "", lambda w: {"ID": w.new_lease()})
    yield row("Lease/LeaseRevoke", "500 keys", lambda w: {"ID": w.new_lease(500 * w.times)}, linger=LINGER, **HUGE)
    yield row("Lease/LeaseKeepAlive", "", lambda w: {"ID": w.lease()})
    yield row("Lease/LeaseTimeToLive", "", lambda w: {"ID": w.lease()})
    yield row("Lease/LeaseTimeToLive", "500 keys", lambda w: {"ID": w.lease(500 * w.times), "keys": True}, **LARGE)
    yield row("Lease/LeaseLeases", "100 leases", after, grows=True)
    yield row("Lock/Lock", "", lock)
    yield row("Lock/Unlock", "", lambda w: {"key": w.rpc.call("Lock/Lock", **lock(w)).key})
    yield row("Election/Campaign", "", campaign)
    yield row("Election/Proclaim", "", lambda w: {**leader(w), "value": b"new"})
    yield row("Election/Leader", "20 candidates", election, marker=END, grows=True)
    yield row("Election/Observe", "20 candidates", election, marker=END, grows=True)
    yield row("Election/Resign", "", leader)


def cluster_rows(row: Callable[..., Row]) -> Iterator[Row]:
    yield row("Maintenance/Hash", "20,000 keys", after, late=-1, **HUGE)
    yield row("Maintenance/HashKV", "20,000 keys", after, late=-1, **HUGE)
    yield row("Maintenance/Snapshot", "20,000 keys", after, late=-1, **HUGE)
    yield row("Maintenance/Defragment", "20,000 keys", after, late=3, **HUGE)
    yield row("Maintenance/Status", "", after)
    yield row("Maintenance/Alarm", "", after)
    yield row("Maintenance/Downgrade", "refused", lambda w: {"action": "VALIDATE", "version": "3.0"}, refused=True)
    yield row("Maintenance/MoveLeader", "", lambda w: {"targetID": w.next_leader()}, members=3, late=4, **ONCE)
    yield row("Cluster/MemberList", "", after)
    yield row("Cluster/MemberAdd", "", lambda w: {"peerURLs": [f"http://{w.unused_address()}"], "isLearner": True}, **ONCE)
    yield row("Cluster/MemberUpdate", "", lambda w: {"ID": w.new_learner(), "peerURLs": [f"http://{w.unused_address()}"]}, **ONCE)
    yield row("Cluster/MemberPromote", "refused", lambda w: {"ID": w.new_learner()}, refused=True, **ONCE)
    yield row("Cluster/MemberRemove", "", lambda w: {"ID": w.new_learner()}, **ONCE)


def auth_rows(row: Callable[..., Row]) -> Iterator[Row]:
    yield row("Auth/AuthStatus", "", after)
    yield row("Auth/AuthEnable", "", lambda w: after(w.allow_auth()), **ONCE)
    yield row("Auth/AuthDisable", "", lambda w: after(w.enable_auth()), **ONCE)
    yield row("Auth/Authenticate", "not the first", lambda w: after(w.enable_auth(), {"name": "root", "password": PASSWORD}), **ONCE)
    yield row("Auth/UserAdd", "", lambda w: {"name": w.user_name(), "password": PASSWORD}, **ONCE)
    yield row("Auth/UserChangePassword", "", lambda w: {"name": w.root, "password": PASSWORD}, **ONCE)
    yield row("Auth/UserGet", "among 20 users", lambda w: {"name": "stored0"})
    yield row("Auth/UserList", "20 users", after, grows=True)
    yield row("Auth/UserDelete", "", lambda w: {"name": w.new_user()})
    yield row("Auth/UserGrantRole", "", lambda w: {"user": w.new_user(), "role": w.role()})
    yield row("Auth/UserRevokeRole", "", user_with_role)
    yield row("Auth/RoleAdd", "", lambda w: {"name": w.role_name()})
    yield row("Auth/RoleGet", "among 20 roles", lambda w: {"role": "stored0"})
    yield row("Auth/RoleList", "20 roles", after, grows=True)
    yield row("Auth/RoleDelete", "", lambda w: {"role": w.new_role()})
    yield row("Auth/RoleGrantPermission", "", lambda w: {"name": w.role(), "perm": {"key": w.name().encode()}})
    yield row("Auth/RoleRevokePermission", "", lambda w: {"role": w.new_role(1), "key": b"key0"})


def rows() -> Iterator[Row]:
    for interface in ("grpc", "json"):
        def row(*fields: Any, interface: str = interface, **options: Any) -> Row:
            return Row(interface, *fields, **options).at_both()

        for group in (key_rows, lease_rows, cluster_rows, auth_rows):
            yield from group(row)
    yield from (row.at_both() for row in (
        Row("grpc", "KV/RangeStream", PAST_SIZE, lambda w: {**prefix(PAST), "revision": w.past}, marker=END, late=1, **HUGE),
        Row("grpc", "KV/Range", f"pages of {PAST_SIZE}", lambda w: read_pages(w, PAST, w.past), late=1, **HUGE),
        Row("grpc", "Watch/Watch", "a put reaches 20 watchers", notify_watchers, grows=True),
        Row("grpc", "Lock/Unlock", "to the next of 20 waiters", contended_lock),
        Row("grpc", "grpc.health.v1.Health/Check", "", after),
        Row("grpc", "grpc.health.v1.Health/Watch", "", after)))
    for version in ("v1", "v1alpha"):
        yield Row("grpc", f"grpc.reflection.{version}.ServerReflection/ServerReflectionInfo", "", lambda w: {"file_containing_symbol": "etcdserverpb.KV"})
