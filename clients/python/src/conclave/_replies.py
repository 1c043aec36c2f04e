"""Copies what the C library lends into Python values."""
import itertools
from collections.abc import Callable, Iterator
from typing import Any

from . import _native as N
from ._convert import PERMISSIONS, from_bytes, from_text, keys_of
from ._types import (AccessRules, DeleteResult, EventKind, Grant, KeyValue, LeaseInfo, Member, MemberStatus, PutResult, Quota,
                     RangeResult, StateHash, User, WatchEvent)

Reply = Any  # a `const conclave_reply*`


def rows(accessor: Callable[[Any, int], Any], owner: Any) -> Iterator[Any]:
    """The structs of an accessor that returns NULL beyond the end."""
    for position in itertools.count():
        row = accessor(owner, position)
        if not row:
            return
        yield row[0]


def key_value(kv: N.conclave_kv) -> KeyValue:
    return KeyValue(from_bytes(kv.key), from_bytes(kv.value), kv.create_revision, kv.mod_revision, kv.version, kv.lease)


def first_key_value(reply: Reply) -> KeyValue | None:
    kv = N.conclave_reply_kv(reply, 0)
    return key_value(kv[0]) if kv else None


def key_values(reply: Reply) -> tuple[KeyValue, ...]:
    return tuple(map(key_value, rows(N.conclave_reply_kv, reply)))


def revision(reply: Reply) -> int:
    number: int = N.conclave_reply_header(reply)[0].revision
    return number


def count(reply: Reply) -> int:
    number: int = N.conclave_reply_count(reply)
    return number


def put_result(reply: Reply, key: bytes) -> PutResult:
    return PutResult(revision(reply), from_bytes(N.conclave_reply_key(reply)) or key, first_key_value(reply))


def range_result(reply: Reply) -> RangeResult:
    return RangeResult(revision(reply), key_values(reply), count(reply), N.conclave_reply_more(reply),
                       from_bytes(N.conclave_reply_next_key(reply)))


def delete_result(reply: Reply) -> DeleteResult:
    return DeleteResult(revision(reply), count(reply), key_values(reply))


def leases(reply: Reply) -> list[LeaseInfo]:
    return [LeaseInfo(lease.id, lease.granted_ms / 1000, lease.remaining_ms / 1000, from_text(lease.owner), from_text(lease.note),
                      lease.session, lease.key_count, tuple(from_bytes(lease.keys[i]) for i in range(lease.keys_size)))
            for lease in rows(N.conclave_reply_lease, reply)]


def lease_page(reply: Reply) -> tuple[list[LeaseInfo], int | None]:
    """The leases, and the id at which the next page starts."""
    return leases(reply), N.conclave_reply_next_lease(reply) if N.conclave_reply_more(reply) else None


def watch_events(notice: Any) -> list[WatchEvent]:
    return [WatchEvent(EventKind(event.kind), key_value(event.kv[0]), key_value(event.previous[0]) if event.previous else None,
                       event.create, from_text(event.user))
            for event in rows(N.conclave_notice_event, notice)]


def members(reply: Reply) -> list[Member]:
    return [Member(member.id, from_text(member.name), from_text(member.peer_address), from_text(member.client_address), member.voter)
            for member in rows(N.conclave_reply_member, reply)]


def status(reply: Reply) -> MemberStatus:
    row = N.conclave_reply_status(reply)[0]
    return MemberStatus(
        from_text(row.name), from_text(row.role), from_text(row.version), row.member, row.leader, row.cluster, row.term, row.index,
        row.committed, row.applied, row.durable, row.revision, row.compacted, row.db_size, row.data_bytes, row.key_count,
        row.lease_count, row.watch_count, row.connection_count, row.cluster_time_ms / 1000, row.machine_version,
        tuple(from_text(row.alarms[i]) for i in range(row.alarms_size)))


def state_hash(reply: Reply) -> StateHash:
    row = N.conclave_reply_hash(reply)[0]
    return StateHash(row.applied, row.revision, row.hash)


def access_rules(reply: Reply) -> AccessRules:
    permissions = {number: name for name, number in PERMISSIONS.items()}
    users = (User(from_text(user.name), tuple(from_text(user.roles[i]) for i in range(user.roles_size)), from_bytes(user.home),
                  user.rate, user.has_password) for user in rows(N.conclave_reply_access_user, reply))
    roles = itertools.takewhile(bool, (N.conclave_reply_access_role(reply, i) for i in itertools.count()))
    grants = (Grant(from_text(grant.role), keys_of(grant.keys), permissions[grant.permission])
              for grant in rows(N.conclave_reply_access_grant, reply))
    quotas = (Quota(from_bytes(quota.prefix), quota.bytes_max, quota.keys_max, quota.leases_max, quota.watches_max, quota.bytes_used,
                    quota.keys_used, quota.leases_used, quota.watches_used) for quota in rows(N.conclave_reply_access_quota, reply))
    return AccessRules(N.conclave_reply_access_enabled(reply), tuple(users), tuple(map(from_text, roles)), tuple(grants), tuple(quotas))
