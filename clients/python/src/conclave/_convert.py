"""Conversions between Python's values and the C library's. A struct made here keeps alive the memory that it points to."""
import ctypes
from collections.abc import Iterable, Sequence
from typing import Any, Literal, Protocol, TypeVar

from . import _native as N
from ._checks import (Data, Duration, c_text, flag, millis, option_millis, positive_or_none, required_text, signed, to_bytes, unsigned,
                      wrong_type)
from ._types import UNGUARDED, Guard, Keys, Permission

__all__ = ["Data", "Duration", "GuardLike", "KeysLike", "LeaseLike", "PERMISSIONS", "c_bytes", "c_guard", "c_keys", "c_text", "flag",
           "from_bytes", "from_text", "guard_of", "guards_in", "keys_of", "lease_id", "millis", "new_options", "option_millis",
           "request_timeout", "required_text", "set_consistency", "set_guards", "signed", "to_bytes", "to_keys", "unsigned", "wait_timeout"]


class HasGuard(Protocol):
    @property
    def guard(self) -> Guard: ...


class HasGuards(Protocol):
    @property
    def guards(self) -> Iterable[Guard]: ...


class HasLeaseId(Protocol):
    @property
    def id(self) -> int: ...

    @property
    def ttl(self) -> float: ...


_Guarded = Guard | HasGuard | HasGuards
GuardLike = _Guarded | Sequence[_Guarded]
KeysLike = Data | Keys
LeaseLike = int | HasLeaseId
Struct = TypeVar("Struct", bound=ctypes.Structure)

PERMISSIONS: dict[Permission, int] = {
    "read": N.CONCLAVE_PERMISSION_READ, "write": N.CONCLAVE_PERMISSION_WRITE, "readwrite": N.CONCLAVE_PERMISSION_READ_WRITE}
_KEYS_KINDS: dict[Literal["one", "between", "prefix", "starting_at"], int] = {
    "one": N.CONCLAVE_KEYS_SINGLE, "between": N.CONCLAVE_KEYS_RANGE, "prefix": N.CONCLAVE_KEYS_PREFIX, "starting_at": N.CONCLAVE_KEYS_FROM}


def new_options(kind: type[Struct], **fields: object) -> Struct:
    """An options struct with its size set."""
    return kind(struct_size=ctypes.sizeof(kind), **fields)


def c_bytes(value: object, name: str) -> N.conclave_bytes:
    data = to_bytes(value, name)
    return N.conclave_bytes(data, len(data))


def from_bytes(value: N.conclave_bytes) -> bytes:
    return value.read() if value.size else b""


def from_text(value: bytes | None) -> str:
    return value.decode(errors="replace") if value else ""


def request_timeout(timeout: object) -> int:
    return N.CONCLAVE_DEFAULT_TIMEOUT if timeout is None else millis(timeout, "timeout")


def wait_timeout(timeout: object) -> int:
    return N.CONCLAVE_FOREVER if timeout is None else millis(timeout, "timeout")


def to_keys(keys: object) -> Keys:
    if isinstance(keys, Keys):
        return keys
    if not isinstance(keys, (str, bytes, bytearray, memoryview)):
        raise wrong_type("keys", "str, bytes or Keys", keys)
    return Keys("one", to_bytes(keys, "keys"))


def c_keys(keys: object) -> N.conclave_keys:
    wanted = to_keys(keys)
    return N.conclave_keys(_KEYS_KINDS[wanted.kind], c_bytes(wanted.begin, "begin"), c_bytes(wanted.end, "end"))


def keys_of(keys: N.conclave_keys) -> Keys:
    kind = next(name for name, number in _KEYS_KINDS.items() if number == keys.kind)
    return Keys(kind, from_bytes(keys.begin), from_bytes(keys.end))


def lease_id(lease: object) -> int:
    if not isinstance(lease, int):
        if not hasattr(lease, "ttl") or not hasattr(lease, "id"):
            raise wrong_type("lease", "a Lease, a LeaseInfo or a lease id", lease)
        lease = getattr(lease, "id")
    return unsigned(lease, "lease")


def guards_in(guard: object) -> list[Guard]:
    """The guards that a `guard` argument stands for."""
    if isinstance(guard, Guard):
        return [guard]
    inner = getattr(guard, "guards", None) or getattr(guard, "guard", None)
    if inner is not None:
        return guards_in(inner)
    # Only plain collections: iterating over a queue, passed by mistake, would take its items.
    if not isinstance(guard, (list, tuple, set, frozenset)):
        raise wrong_type("guard", "a Guard, something that is held, or a list of these", guard)
    if not guard:
        raise ValueError("guard is an empty list; pass UNGUARDED for a request without a guard")
    return [one for each in guard for one in guards_in(each)]


def _c_guard(guard: Guard) -> N.conclave_guard:
    return N.conclave_guard(guard.lease, guard.create_revision, c_bytes(guard.key, "guard"))


def c_guard(guard: object) -> N.conclave_guard:
    guards = guards_in(guard)
    if len(guards) != 1:
        raise ValueError(f"guard must be exactly one guard, not {len(guards)}")
    return _c_guard(guards[0])


def guard_of(guard: N.conclave_guard) -> Guard:
    return Guard(from_bytes(guard.key), guard.create_revision, guard.lease)


def set_guards(options: Any, guard: object) -> None:
    if guard is None:
        raise TypeError("guard is None, as from a try that got nothing; for a request without a guard, leave it out or pass UNGUARDED")
    if guard is not UNGUARDED:
        guards = [_c_guard(one) for one in guards_in(guard)]
        options.guards = (N.conclave_guard * len(guards))(*guards)
        options.guards_size = len(guards)


def set_consistency(options: Any, serializable: object, at_least: object, max_age: object) -> None:
    if flag(serializable, "serializable") + (at_least is not None) + (max_age is not None) > 1:
        raise ValueError("only one of serializable, at_least and max_age may be given")
    if serializable:
        options.consistency = N.CONCLAVE_SERIALIZABLE
    elif at_least is not None:
        options.consistency, options.at_least = N.CONCLAVE_AT_LEAST_REVISION, positive_or_none(at_least, "at_least")
    elif max_age is not None:
        options.consistency, options.age_ms = N.CONCLAVE_AT_MOST_OLD, millis(max_age, "max_age")
