"""Conversions between the recipes' values and the C library's."""
import ctypes
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta, timezone
from typing import Any

from . import _native as N
from ._checks import c_text, integer, millis, option_millis, positive_or_none, required_text, unsigned, wrong_type
from ._convert import from_bytes, from_text, guard_of, new_options
from ._recipe_types import (Holder, Instance, InstanceState, ItemState, Leader, Line, NewItem, Pushed, QueueCounts, QueuedItem, RebootSlot,
                            RebootStatus, RegistrationState, ViewChange, ViewStep)
from ._replies import key_value, rows

Completion = Any
Address = Any  # of a handle or struct that the library lends

ITEM_STATES = {N.CONCLAVE_ITEM_READY: ItemState.READY, N.CONCLAVE_ITEM_TAKEN: ItemState.TAKEN, N.CONCLAVE_ITEM_DELAYED: ItemState.DELAYED,
               N.CONCLAVE_ITEM_RETURNING: ItemState.RETURNING, N.CONCLAVE_ITEM_DEAD: ItemState.DEAD}
REGISTRATION_STATES = {
    N.CONCLAVE_REGISTRATION_WAITING: RegistrationState.WAITING, N.CONCLAVE_REGISTRATION_REGISTERED: RegistrationState.REGISTERED,
    N.CONCLAVE_REGISTRATION_REPLACED: RegistrationState.REPLACED, N.CONCLAVE_REGISTRATION_ENDED: RegistrationState.ENDED}
_INSTANCE_STATES = {N.CONCLAVE_INSTANCE_UP: InstanceState.UP, N.CONCLAVE_INSTANCE_DRAINING: InstanceState.DRAINING}
_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_LATEST_MILLIS = (datetime.max.replace(tzinfo=timezone.utc) - _EPOCH) // timedelta(milliseconds=1)
# The library counts nanoseconds since 1970 in 64 bits.
_DEADLINE_MAX = datetime(2262, 1, 1, tzinfo=timezone.utc)


def time_of(unix_millis: int) -> datetime:
    """Other programs write these times, so one that is out of range is clamped instead of failing the call."""
    return _EPOCH + timedelta(milliseconds=min(max(unix_millis, 0), _LATEST_MILLIS))


def deadline_millis(deadline: object) -> int:
    if deadline is None:
        return 0
    if not isinstance(deadline, datetime):
        duration = timedelta(milliseconds=millis(deadline, "deadline"))
        if duration > timedelta(days=3650):
            raise ValueError(f"deadline is {duration.days // 365} years from now; a number is a duration, so pass a time as a datetime")
        deadline = datetime.now(timezone.utc) + duration
    if not _EPOCH.timestamp() < deadline.timestamp() < _DEADLINE_MAX.timestamp():
        raise ValueError(f"deadline must be between the years 1970 and 2261, not {deadline}")
    return round(deadline.timestamp() * 1000)


def delay_millis(delay: object, name: str) -> int:
    result = 0 if delay is None else millis(delay, name)
    if result > 24 * 3600 * 1000:
        raise ValueError(f"{name} must be at most 24 hours")
    return result


def texts(values: object, name: str) -> list[bytes]:
    """A str is refused: it would count as a list of its characters."""
    if isinstance(values, (str, bytes)) or not isinstance(values, Iterable):
        raise wrong_type(name, "a list of str", values)
    return [required_text(value, f"each entry of {name}") for value in values]


def c_texts(values: list[bytes]) -> Any:
    return (ctypes.c_char_p * len(values))(*values)


def lock_options(ttl: object, owner: object, note: object = None, lock_delay: object = None) -> N.conclave_lock_options:
    return new_options(N.conclave_lock_options, ttl_ms=option_millis(ttl, "ttl"), owner=c_text(owner, "owner"), note=c_text(note, "note"),
                       lock_delay_ms=0 if lock_delay is None else millis(lock_delay, "lock_delay"))


def push_options(item: NewItem) -> N.conclave_push_options:
    return new_options(N.conclave_push_options, id=None if item.id is None else required_text(item.id, "id"),
                       priority=integer(item.priority, "priority", 0, 99), attempts_max=positive_or_none(item.max_attempts, "max_attempts"),
                       delay_ms=delay_millis(item.delay, "delay"))


def instance_options(*, id: object, address: object, port: object, weight: object, version: object, tags: object,
                     meta: object) -> N.conclave_instance_options:
    if not isinstance(meta, Mapping):
        raise wrong_type("meta", "a dict of str", meta)
    labels = [N.conclave_label(required_text(name, "each name in meta"), c_text(value, "each value in meta")) for name, value in meta.items()]
    tag_texts = texts(tags, "tags")
    return new_options(
        N.conclave_instance_options, id=None if id is None else required_text(id, "id"), address=c_text(address, "address"),
        port=integer(port, "port", 0, 65535), weight=unsigned(weight, "weight"), not_chosen=weight == 0, version=c_text(version, "version"),
        tags=c_texts(tag_texts), tags_size=len(tag_texts), meta=(N.conclave_label * len(labels))(*labels), meta_size=len(labels))


def number(completion: Completion) -> int:
    value: int = completion.value
    return value


def revision(completion: Completion) -> int:
    value: int = completion.revision
    return value


def _holders(line: Address) -> tuple[Holder, ...]:
    return tuple(Holder(from_bytes(row.key), row.token, row.lease, from_text(row.owner), from_text(row.note), time_of(row.since_unix_ms), row.weight)
                 for row in rows(N.conclave_line_at, line))


def line(completion: Completion) -> Line:
    source = completion.object
    everybody, holding = _holders(source), N.conclave_line_holders(source)
    return Line(everybody[:holding], everybody[holding:], N.conclave_line_slots(source), N.conclave_line_held(source),
                N.conclave_line_over_committed(source))


def leader(completion: Completion) -> Leader | None:
    if not completion.object:
        return None
    row = N.conclave_leader.from_address(completion.object)
    return Leader(from_bytes(row.key), from_bytes(row.value), row.token, row.lease, from_text(row.owner))


def pushed(completion: Completion) -> Pushed:
    row = N.conclave_pushed.from_address(completion.object)
    return Pushed(from_text(row.id), row.is_new)


def queue_counts(completion: Completion) -> QueueCounts:
    row = N.conclave_queue_counts.from_address(completion.object)
    first = time_of(row.first_pushed_unix_ms) if row.first_pushed_unix_ms else None
    return QueueCounts(row.ready, row.delayed, row.taken, row.returning, row.dead, first)


def queue_page(completion: Completion) -> tuple[list[QueuedItem], bytes | None]:
    """The items, and where the next page begins."""
    items = [QueuedItem(from_text(row.id), ITEM_STATES[row.state], row.priority, row.attempts, row.attempts_max, time_of(row.pushed_unix_ms),
                        from_text(row.pushed_by), from_text(row.taken_by), from_text(row.error))
             for row in rows(N.conclave_queue_page_at, completion.object)]
    return items, N.conclave_queue_page_next(completion.object)


def _slot(row: N.conclave_reboot_slot) -> RebootSlot:
    deadline = time_of(row.deadline_unix_ms) if row.deadline_unix_ms else None
    return RebootSlot(from_text(row.machine), from_text(row.boot), from_text(row.host), from_text(row.reason), time_of(row.since_unix_ms),
                      deadline, row.is_overdue, row.has_rebooted, guard_of(row.guard))


def reboot_slot(completion: Completion) -> RebootSlot:
    return _slot(N.conclave_reboot_slot.from_address(completion.object))


def reboot_status(completion: Completion) -> RebootStatus:
    source = completion.object
    return RebootStatus(N.conclave_reboot_status_slots(source), N.conclave_reboot_status_paused(source),
                        N.conclave_reboot_status_over_committed(source), tuple(map(_slot, rows(N.conclave_reboot_status_holder, source))),
                        _holders(N.conclave_reboot_status_waiters(source)))


def instance(row: N.conclave_instance) -> Instance:
    tags = tuple(from_text(row.tags[position]) for position in range(row.tags_size))
    meta = {from_text(row.meta[position].name): from_text(row.meta[position].value) for position in range(row.meta_size)}
    return Instance(from_text(row.id), from_text(row.address), row.port, row.weight, from_text(row.version), tags, meta,
                    _INSTANCE_STATES.get(row.state, InstanceState.UNHEALTHY))


def instances(source: Address) -> list[Instance]:
    return list(map(instance, rows(N.conclave_instances_at, source)))


def view_step(completion: Completion) -> ViewStep:
    changes = (ViewChange(from_bytes(row.key), key_value(row.before[0]) if row.before else None, key_value(row.after[0]) if row.after else None)
               for row in rows(N.conclave_view_step_at, completion.object))
    return ViewStep(completion.revision, tuple(changes))
