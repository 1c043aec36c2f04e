# Generated from aio/_admin.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Users and roles, and the cluster itself."""
from typing import Any

from .. import _native as N
from .. import _replies
from .._checks import choice, positive_or_none, required_text, unsigned
from .._convert import PERMISSIONS, Data, Duration, KeysLike, c_bytes, c_keys, new_options, request_timeout
from .._types import AccessRules, Member, MemberStatus, Permission, StateHash
from ._base import ClientBase


class Access(ClientBase):
    """`client.access`: users have roles, and roles grant keys. A change applies from the next request on."""

    def _change(self, verb: int, timeout: Duration | None, **fields: Any) -> None:
        for name in fields.keys() & {"user", "role", "password"}:
            fields[name] = required_text(fields[name], name)
        change = new_options(N.conclave_access, verb=verb, **fields)
        self._runtime.call(N.conclave_access_change_async, (self._runtime.client, change, request_timeout(timeout)))

    def rules(self, *, timeout: Duration | None = None) -> AccessRules:
        """The users, roles, grants and quotas that this client's user may see."""
        return self._runtime.request(N.conclave_access_list_async, (self._runtime.client, request_timeout(timeout)), _replies.access_rules)

    def enable(self, *, timeout: Duration | None = None) -> None:
        """Turns access control on. That needs a user root with a password and the role root."""
        self._change(N.CONCLAVE_ACCESS_ENABLE, timeout)

    def disable(self, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_DISABLE, timeout)

    def add_user(self, user: str, password: str | None = None, *, timeout: Duration | None = None) -> None:
        """Without a password, only a certificate with that name identifies the user."""
        self._change(N.CONCLAVE_ACCESS_USER_ADD, timeout, user=user, **({} if password is None else {"password": password}))

    def remove_user(self, user: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_USER_REMOVE, timeout, user=user)

    def set_password(self, user: str, password: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_USER_PASSWORD, timeout, user=user, password=password)

    def grant_role(self, user: str, role: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_USER_GRANT, timeout, user=user, role=role)

    def revoke_role(self, user: str, role: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_USER_REVOKE, timeout, user=user, role=role)

    def set_home(self, user: str, prefix: Data, *, timeout: Duration | None = None) -> None:
        """The user's clients put `prefix` before all keys, and do not show it. An empty prefix ends that."""
        self._change(N.CONCLAVE_ACCESS_USER_HOME, timeout, user=user, prefix=c_bytes(prefix, "prefix"))

    def set_rate(self, user: str, rate: int | None, *, timeout: Duration | None = None) -> None:
        """Limits the user's requests a second at each member; None lifts the limit."""
        self._change(N.CONCLAVE_ACCESS_USER_RATE, timeout, user=user, rate=positive_or_none(rate, "rate"))

    def add_role(self, role: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_ROLE_ADD, timeout, role=role)

    def remove_role(self, role: str, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_ROLE_REMOVE, timeout, role=role)

    def grant(self, role: str, keys: KeysLike, permission: Permission, *, timeout: Duration | None = None) -> None:
        """`keys` are as the store has them, so they include a user's home."""
        self._change(N.CONCLAVE_ACCESS_ROLE_GRANT, timeout, role=role, keys=c_keys(keys),
                           permission=choice(permission, "permission", {str(name): number for name, number in PERMISSIONS.items()}))

    def revoke(self, role: str, keys: KeysLike, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_ROLE_REVOKE, timeout, role=role, keys=c_keys(keys))

    def set_quota(self, prefix: Data, *, max_bytes: int | None = None, max_keys: int | None = None, max_leases: int | None = None,
                        max_watches: int | None = None, timeout: Duration | None = None) -> None:
        """Replaces the quota of a prefix; None means no limit."""
        self._change(N.CONCLAVE_ACCESS_QUOTA_SET, timeout, prefix=c_bytes(prefix, "prefix"),
                           bytes_max=positive_or_none(max_bytes, "max_bytes"), keys_max=positive_or_none(max_keys, "max_keys"),
                           leases_max=positive_or_none(max_leases, "max_leases"), watches_max=positive_or_none(max_watches, "max_watches"))

    def remove_quota(self, prefix: Data, *, timeout: Duration | None = None) -> None:
        self._change(N.CONCLAVE_ACCESS_QUOTA_REMOVE, timeout, prefix=c_bytes(prefix, "prefix"))


class ClusterAdmin(ClientBase):
    """`client.cluster`: the state of the cluster, and an operator's requests."""

    def status(self, *, timeout: Duration | None = None) -> MemberStatus:
        """The state of the member that this client is connected to."""
        return self._runtime.request(N.conclave_cluster_status_async, (self._runtime.client, request_timeout(timeout)), _replies.status)

    def members(self, *, timeout: Duration | None = None) -> list[Member]:
        return self._runtime.request(N.conclave_cluster_members_async, (self._runtime.client, request_timeout(timeout)), _replies.members)

    def hash(self, *, timeout: Duration | None = None) -> StateHash:
        """A checksum of the state of the member that this client is connected to."""
        return self._runtime.request(N.conclave_cluster_hash_async, (self._runtime.client, request_timeout(timeout)), _replies.state_hash)

    def compact(self, revision: int, *, timeout: Duration | None = None) -> None:
        """Drops the history up to `revision`. Keys that exist stay."""
        self._runtime.call(N.conclave_cluster_compact_async, (self._runtime.client, unsigned(revision, "revision"), request_timeout(timeout)))

    def move_leader(self, to: Member | int | None = None, *, timeout: Duration | None = None) -> None:
        """Hands the leadership to a member; by default to the voter that is most up to date."""
        member = to.id if isinstance(to, Member) else positive_or_none(to, "to")
        self._runtime.call(N.conclave_cluster_move_leader_async, (self._runtime.client, member, request_timeout(timeout)))

    def add_member(self, name: str, peer_address: str, *, timeout: Duration | None = None) -> None:
        """Adds a member that the others reach at HOST:PORT. It votes once it has caught up."""
        arguments = (self._runtime.client, required_text(name, "name"), required_text(peer_address, "peer_address"), request_timeout(timeout))
        self._runtime.call(N.conclave_cluster_member_add_async, arguments)

    def update_member(self, name: str, peer_address: str, *, timeout: Duration | None = None) -> None:
        """Changes the HOST:PORT at which the others reach a member."""
        arguments = (self._runtime.client, required_text(name, "name"), required_text(peer_address, "peer_address"), request_timeout(timeout))
        self._runtime.call(N.conclave_cluster_member_update_async, arguments)

    def remove_member(self, name: str, *, timeout: Duration | None = None) -> None:
        self._runtime.call(N.conclave_cluster_member_remove_async, (self._runtime.client, required_text(name, "name"), request_timeout(timeout)))
