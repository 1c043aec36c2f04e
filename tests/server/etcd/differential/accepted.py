"""The differences that are accepted. Each has a phrase that must be in the table of docs/reference/etcd-differences.md.

A rule gets a case (see pair.py) whose results differ. If it recognizes the difference, it changes that part of conclave's result to etcd's,
and no more, so that the rest is still compared.
"""
import re

from .api import INVALID_ARGUMENT, PERMISSION_DENIED, ROOT, UNIMPLEMENTED, UNKNOWN
from .generate import UNKNOWN_ENUM, has_empty_range, may_change_a_key_twice, operations

RULES = []
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
FUTURE = "etcdserver: mvcc: required revision is a future revision"
DENIED = "etcdserver: permission denied"
QUEUE_METHODS = ("Lock", "Unlock", "Campaign", "Proclaim", "Resign", "Leader")


def documented_as(phrase):
    return lambda rule: RULES.append((phrase, rule))


def undocumented():
    section = (ROOT / "docs/reference/etcd-differences.md").read_text()
    rows = [line for line in section.splitlines() if line.startswith("|")]
    return [phrase for phrase, _ in RULES if not any(phrase in row for row in rows)]


def adopt(etcd, conclave, *fields):
    for field in fields:
        conclave.pop(field, None)
        if field in etcd:
            conclave[field] = etcd[field]


def accept(case):
    case.conclave = case.etcd


def succeeded(*results):
    return all("code" not in result for result in results)


def only_conclave_fails(case, text):
    return succeeded(case.etcd) and text in case.conclave.get("error", "")


def only_etcd_fails(case, text):
    return succeeded(case.conclave) and text in case.etcd.get("error", "")


def ranges(request, etcd, conclave):
    """(request, etcd's response, conclave's response) of each range that a transaction ran."""
    branch = request.get("success" if etcd.get("succeeded") else "failure", [])
    for operation, theirs, ours in zip(branch, etcd.get("responses", []), conclave.get("responses", [])):
        if "response_range" in theirs.keys() & ours.keys():
            yield operation["request_range"], theirs["response_range"], ours["response_range"]
        if "response_txn" in theirs.keys() & ours.keys():
            yield from ranges(operation["request_txn"], theirs["response_txn"], ours["response_txn"])


def revisions_read(case):
    return [request.get("revision", 0) for kind, request, _ in operations(case.request) if kind == "request_range"]


def watch_entries(case):
    """(create request, etcd's entry, conclave's entry) in the logs of watches."""
    for watch, log in case.etcd.get("logs", {}).items():
        for theirs, ours in zip(log, case.conclave.get("logs", {}).get(watch, [])):
            yield case.request["watches"].get(watch, {}), theirs, ours


def watch_requests(case, kind):
    return [request[kind] for request in case.request.get("requests", []) if kind in request]


# --- Keys

@documented_as("sorts all keys of the range")
def sort_without_order(case):
    found = [(case.request, case.etcd, case.conclave)] if case.method == "Range" else ranges(case.request, case.etcd, case.conclave)
    for request, etcd, conclave in found:
        has_filter = any(value for name, value in request.items() if name.startswith(("min_", "max_")))
        if request.get("sort_target") and not request.get("sort_order") and not has_filter and etcd.get("count", 0) > request.get("limit", 0) + 1 > 1:
            if len(etcd.get("kvs", [])) == len(conclave.get("kvs", [])):
                adopt(etcd, conclave, "kvs")


@documented_as("missing key and a missing lease")
def missing_key_and_lease(case):
    if case.method == "Put" and case.request.get("ignore_value") and "lease not found" in case.etcd.get("error", ""):
        if case.conclave.get("error") == "etcdserver: key not found":
            accept(case)


@documented_as("negative revision in a transaction")
def negative_revision(case):
    if case.method == "Txn" and only_etcd_fails(case, COMPACTED) and min(revisions_read(case), default=0) < 0:
        accept(case)


@documented_as("even in a branch that does not run")
def past_range_in_write(case):
    writes = any(kind in ("request_put", "request_delete_range") for kind, _, _ in operations(case.request))
    if writes and only_conclave_fails(case, FUTURE) and max(revisions_read(case), default=0) > case.revision:
        accept(case)


@documented_as("no key changes twice")
def key_changed_twice(case):
    if only_conclave_fails(case, "duplicate key given") and may_change_a_key_twice(case.request):
        accept(case)


@documented_as("four levels")
def deep_nesting(case):
    if only_conclave_fails(case, "nested more than 4") and any(kind == "request_txn" and depth >= 4 for kind, _, depth in operations(case.request)):
        accept(case)


@documented_as("nested transactions count together")
def wide_nesting(case):
    inner = [request for kind, request, _ in operations(case.request) if kind == "request_txn"]
    if only_conclave_fails(case, "too many operations") and inner and len(list(operations(case.request))) > 128:
        accept(case)
    if only_conclave_fails(case, "the limit is 128") and sum(len(txn.get("compare", [])) for txn in inner) > 128:
        accept(case)


@documented_as("32 KiB")
def long_key(case):
    requests = [case.request, case.request.get("perm", {}), *watch_requests(case, "create_request")]
    if only_conclave_fails(case, "32768") and any(len(request.get(field, b"")) > 32768 for request in requests for field in ("key", "range_end")):
        accept(case)


@documented_as("up to 64 KiB more")
def largest_request(case):
    if case.method == "Put" and only_etcd_fails(case, "request is too large") and len(case.request["value"]) <= 1536 * 1024:
        accept(case)


@documented_as("Compaction at revision 0")
def first_compaction(case):
    if case.method == "Compact" and not case.request["revision"] and not case.compacted and only_conclave_fails(case, COMPACTED):
        accept(case)


@documented_as("unknown number of an enumeration in JSON")
def unknown_enum_in_json(case):
    if case.in_json and case.request.get("sort_order") == UNKNOWN_ENUM and only_conclave_fails(case, "invalid value for field sort_order"):
        accept(case)


@documented_as("negative lease ID")
def order_of_negative_leases(case):
    compares = case.request.get("compare", [])
    if len(compares) == 1 and compares[0].get("target") == "LEASE" and compares[0]["result"] in (1, 2) and case.scenario.startswith("lease_edges"):
        adopt(case.etcd, case.conclave, "succeeded")


# --- Watches

@documented_as("also has `cancel_reason`")
def compacted_watch(case):
    for _, etcd, conclave in watch_entries(case):
        if "compact_revision" in etcd and conclave.get("cancel_reason") == COMPACTED:
            adopt(etcd, conclave, "cancel_reason")
            adopt(etcd["header"], conclave["header"], "revision")


@documented_as("its ID is free at once")
def cancel_after_compaction(case):
    cancels = watch_requests(case, "cancel_request")
    if cancels and cancels[0]["watch_id"] in case.request["compacted"] and case.conclave == {"responses": []}:
        accept(case)


@documented_as("`prev_kv` at the compacted revision")
def previous_value_at_compaction(case):
    for request, etcd, conclave in watch_entries(case):
        if request.get("prev_kv") and etcd.get("revision") == case.compacted:
            for theirs, ours in zip(etcd["events"], conclave.get("events", [])):
                adopt(theirs, ours, "prev_kv")


@documented_as("`watch_id` -1")
def reserved_watch_id(case):
    if only_conclave_fails(case, "-1 is reserved") and [request.get("watch_id") for request in watch_requests(case, "create_request")] == [-1]:
        accept(case)


@documented_as("stream without watches")
def progress_without_watches(case):
    if case.request.get("watches") == {} and case.etcd == {"logs": {}} and list(case.conclave.get("logs", {})) == [-1]:
        accept(case)


@documented_as("loses the permission")
def watch_without_permission(case):
    for watch, log in case.conclave.get("logs", {}).items():
        if case.scenario.startswith("access_edges") and len(log) == 1 and log[0].get("cancel_reason", "").endswith(DENIED):
            adopt(case.etcd["logs"], case.conclave["logs"], watch)
            return


@documented_as("permission for all of its keys")
def open_watch_without_permission(case):
    if case.user == "ann" and [request.get("range_end") for request in watch_requests(case, "create_request")] == [b"\0"]:
        if "canceled" not in case.etcd["responses"][0] and case.conclave["responses"][0].get("cancel_reason", "").endswith(DENIED):
            accept(case)


@documented_as("both invalid and not permitted")
def invalid_watch_without_permission(case):
    if case.user != "root" and any(b"\0" < request.get("range_end", b"") <= request.get("key", b"") for request in watch_requests(case, "create_request")):
        for etcd, conclave in zip(case.etcd.get("responses", []), case.conclave.get("responses", [])):
            if etcd.get("cancel_reason", "").startswith("rpc error") and conclave.get("cancel_reason") == "mvcc: watcher range is empty":
                adopt(etcd, conclave, "cancel_reason")


# --- Locks and elections

@documented_as("`NAME/LEASE/NUMBER`")
def lock_keys(case):
    holders = [case.conclave] if case.method == "Lock" else case.conclave.get("kvs", []) if case.scenario.startswith("random_locks") else []
    for holder in holders:
        if "key" in holder:
            holder["key"] = re.sub(rb"/\d{20}-000\Z", b"", holder["key"])


@documented_as("code of the underlying error")
def queue_error_codes(case):
    if case.method in QUEUE_METHODS and case.etcd.get("code") == UNKNOWN and "code" in case.conclave:
        adopt(case.etcd, case.conclave, "code", "status")


@documented_as("revision at which it won")
def header_of_campaign(case):
    if case.method == "Campaign" and "leader" in case.etcd.keys() & case.conclave.keys():
        if case.etcd["header"]["revision"] < case.conclave["header"]["revision"] <= case.revision + 1:
            adopt(case.etcd["header"], case.conclave["header"], "revision")


@documented_as("`election: session is expired`")
def candidate_without_lease(case):
    if case.scenario.startswith("queue_edges") and only_conclave_fails(case, "election: session is expired"):
        accept(case)


# --- Users

@documented_as("gives a token while access control is off")
def login_while_off(case):
    if case.method == "Authenticate" and only_etcd_fails(case, "authentication is not enabled") and case.request["password"].endswith("'s password"):
        accept(case)


@documented_as("outlives `auth disable`")
def token_after_disable(case):
    if case.user == "root, before" and only_etcd_fails(case, "invalid auth token"):
        accept(case)


@documented_as("empty password")
def empty_password(case):
    if only_conclave_fails(case, "a password is required") and not case.request.get("password"):
        accept(case)


@documented_as("`hashedPassword`")
def hashed_password(case):
    if only_conclave_fails(case, "hashedPassword is not supported") and not case.request.get("password"):
        accept(case)


@documented_as("user without a password")
def user_without_password(case):
    if "password was given for no password user" in case.etcd.get("error", ""):
        if succeeded(case.conclave) or "authentication failed" in case.conclave["error"]:
            accept(case)


@documented_as("256 bytes")
def long_name(case):
    if case.method in ("UserAdd", "RoleAdd") and len(case.request["name"]) > 256 and only_conclave_fails(case, "256"):
        accept(case)


@documented_as("Grants that start at the same key")
def order_of_grants(case):
    if case.method == "RoleGet" and sorted(case.etcd.get("perm", []), key=lambda grant: (grant["key"], grant.get("range_end", b""))) == case.conclave.get("perm"):
        adopt(case.etcd, case.conclave, "perm")


@documented_as("unknown permission type")
def unknown_permission(case):
    if case.request.get("perm", {}).get("permType") == UNKNOWN_ENUM and only_conclave_fails(case, "permission not given"):
        accept(case)


@documented_as("range that starts at the empty key")
def grant_from_empty_key(case):
    grant = case.request.get("perm", {})
    if grant.get("range_end") and not grant["key"] and only_etcd_fails(case, "invalid auth management"):
        accept(case)


@documented_as("empty or inverted range needs")
def empty_range_with_permission(case):
    if case.user in ("ann", "bo") and case.etcd.get("error") == DENIED and has_empty_range(case.request):
        accept(case)


@documented_as("`authRevision`")
def auth_revision(case):
    if "authRevision" in case.etcd.keys() & case.conclave.keys():
        adopt(case.etcd, case.conclave, "authRevision")


@documented_as("belongs to the user who obtained it")
def lease_without_keys(case):
    if case.method == "LeaseRevoke" and case.scenario.startswith("access_edges") and case.user == "bo" and only_conclave_fails(case, DENIED):
        accept(case)


@documented_as("a renewal gets TTL 0")
def renewal_without_permission(case):
    if case.method == "LeaseKeepAlive" and case.etcd["responses"] == [{"code": PERMISSION_DENIED, "error": DENIED}]:
        if case.conclave["responses"][0].keys() <= {"header", "ID"}:
            accept(case)


@documented_as("`timetolive` is refused")
def time_to_live_without_permission(case):
    if case.method == "LeaseTimeToLive" and case.user in ("ann", "bo") and not case.request.get("keys") and only_conclave_fails(case, DENIED):
        accept(case)


@documented_as("the list leaves it out")
def list_without_permission(case):
    if case.method == "LeaseLeases" and case.user in ("ann", "bo") and only_etcd_fails(case, DENIED):
        accept(case)


# --- Maintenance and members

@documented_as("errors of etcd 3.6")
def maintenance_errors(case):
    if case.method in ("Hash", "HashKV", "Defragment", "Snapshot") and case.etcd.get("code") == UNKNOWN:
        codes = {"permission denied": PERMISSION_DENIED, "user name is empty": INVALID_ARGUMENT, "invalid auth token": 16}
        text = case.etcd["error"].removeprefix("auth: ")
        if case.conclave == {"code": codes.get(text), "error": "etcdserver: " + text}:
            accept(case)


@documented_as("any user who is logged in")
def status_for_users(case):
    if case.method == "Status" and case.user == "ann" and only_etcd_fails(case, DENIED):
        accept(case)


@documented_as("fields of etcd 3.6")
def newer_fields(case):
    if case.method in ("Status", "HashKV") and succeeded(case.etcd, case.conclave):
        adopt(case.etcd, case.conclave, "version", "storageVersion", "dbSizeQuota", "downgradeInfo", "hash_revision")


@documented_as("other numbers than etcd's")
def hashes(case):
    if "hash" in case.etcd.keys() & case.conclave.keys():
        adopt(case.etcd, case.conclave, "hash")


@documented_as("always have a full header")
def full_headers(case):
    if case.method in ("Defragment", "MoveLeader") and succeeded(case.etcd) and "header" not in case.etcd:
        adopt(case.etcd, case.conclave, "header")
    if case.method.startswith("Member") and succeeded(case.etcd, case.conclave) and "revision" not in case.etcd.get("header", {}):
        adopt(case.etcd.get("header", {}), case.conclave.get("header", {}), "revision")


@documented_as("Raising an alarm")
def raised_alarm(case):
    if case.method == "Alarm" and case.request.get("action") == "ACTIVATE" and case.conclave.get("code") == UNIMPLEMENTED:
        accept(case)


@documented_as("rejects every target version")
def downgrade(case):
    if case.method == "Downgrade" and only_conclave_fails(case, "invalid downgrade target version"):
        accept(case)


@documented_as("one peer URL")
def several_peer_urls(case):
    if case.method == "MemberAdd" and len(case.request["peerURLs"]) == 2 and only_conclave_fails(case, "member URLs are invalid"):
        accept(case)
