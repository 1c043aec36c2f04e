"""Keys, ranges, transactions and updates."""
import ctypes
import functools
import operator
from collections.abc import AsyncIterator, Callable, Sequence
from typing import overload

from .. import _native as N
from .. import _replies
from .._checks import flag, several, wrong_type
from .._connection import completion_error, interrupted_by_close
from .._convert import (Data, Duration, GuardLike, KeysLike, LeaseLike, c_bytes, c_keys, new_options, request_timeout, set_consistency,
                        set_guards, to_bytes)
from .._transactions import (Conditions, Delete, Get, Operations, Put, Sort, Txn, c_txn, only_reads, put_arguments,
                             range_options, txn_result)
from .._types import KEEP, UNGUARDED, DeleteResult, Keep, KeyValue, PutResult, RangeResult, TxnResult, Unguarded
from ..errors import ClosedError, check
from ._base import ClientBase
from ._runtime import MaybeAwaitable, resolve

Changes = Data | Put | Delete | Sequence[Put | Delete] | None

_PAGE_BYTES = 1 << 20
_UPDATE_KEYS_MAX = 128
_revision: Callable[[N.conclave_completion], int] = operator.attrgetter("revision")


class KeyCalls(ClientBase):
    async def put(self, key: Data, value: Data | Keep, *, lease: LeaseLike | None = None, previous: bool = False, sequence: bool = False,
                  keep_lease: bool = False, guard: GuardLike | Unguarded = UNGUARDED, timeout: Duration | None = None) -> PutResult:
        """Stores a value, exactly once.

        The key is deleted when `lease` ends. `previous` returns the key as it was before, and `sequence` completes the key with a
        suffix that grows. With `guard`, the server refuses the write with FencedError once that is no longer held.
        """
        runtime, name = self._runtime, to_bytes(key, "key")
        if lease is None and guard is UNGUARDED and previous is sequence is keep_lease is False and value is not KEEP:
            # The most frequent call needs neither options nor a reply to decode.
            data = value if type(value) is bytes else to_bytes(value, "value")
            arguments = (runtime.client, N.conclave_bytes(name, len(name)), N.conclave_bytes(data, len(data)), None, request_timeout(timeout))
            return PutResult(await runtime.call(N.conclave_put_async, arguments, _revision, callback=N.conclave_complete_reply_revision), name, None)
        c_key, c_value, options = put_arguments(Put(name, value, lease=lease, previous=previous, sequence=sequence, keep_lease=keep_lease))
        set_guards(options, guard)
        return await runtime.request(N.conclave_put_async, (runtime.client, c_key, c_value, options, request_timeout(timeout)),
                                     lambda reply: _replies.put_result(reply, name))

    async def get(self, key: Data, *, revision: int | None = None, serializable: bool = False, at_least: int | None = None,
                  max_age: Duration | None = None, guard: GuardLike | Unguarded = UNGUARDED, timeout: Duration | None = None) -> KeyValue | None:
        """Reads one key, now or at an old `revision`. Returns None if it does not exist.

        Reads are linearizable. A cheaper one accepts any state of the member (`serializable`), one that has reached the revision
        `at_least`, or one that is at most `max_age` old.
        """
        c_key = c_bytes(key, "key")
        options = new_options(N.conclave_range_options) if revision is None else range_options(Get(key, revision=revision))
        set_consistency(options, serializable, at_least, max_age)
        set_guards(options, guard)
        return await self._runtime.request(N.conclave_get_async, (self._runtime.client, c_key, options, request_timeout(timeout)),
                                           _replies.first_key_value)

    async def range(self, keys: KeysLike, *, revision: int | None = None, limit: int | None = None, limit_bytes: int | None = None,
                    keys_only: bool = False, sort: Sort = "key", descending: bool = False, min_mod_revision: int | None = None,
                    max_mod_revision: int | None = None, min_create_revision: int | None = None, max_create_revision: int | None = None,
                    serializable: bool = False, at_least: int | None = None, max_age: Duration | None = None,
                    guard: GuardLike | Unguarded = UNGUARDED, timeout: Duration | None = None) -> RangeResult:
        """Reads one page of keys. The server has a limit of its own, so check `more`, or use `scan` to get all of them."""
        options = range_options(Get(
            keys, revision=revision, limit=limit, limit_bytes=limit_bytes, keys_only=keys_only, sort=sort, descending=descending,
            min_mod_revision=min_mod_revision, max_mod_revision=max_mod_revision, min_create_revision=min_create_revision,
            max_create_revision=max_create_revision))
        set_consistency(options, serializable, at_least, max_age)
        return await self._range(keys, options, guard, timeout)

    async def count(self, keys: KeysLike, *, revision: int | None = None, serializable: bool = False, at_least: int | None = None,
                    max_age: Duration | None = None, guard: GuardLike | Unguarded = UNGUARDED, timeout: Duration | None = None) -> int:
        """Counts keys without reading them."""
        options = range_options(Get(keys, revision=revision, count_only=True))
        set_consistency(options, serializable, at_least, max_age)
        return (await self._range(keys, options, guard, timeout)).count

    async def _range(self, keys: KeysLike, options: N.conclave_range_options, guard: GuardLike | Unguarded, timeout: Duration | None) -> RangeResult:
        set_guards(options, guard)
        return await self._runtime.request(N.conclave_range_async, (self._runtime.client, c_keys(keys), options, request_timeout(timeout)),
                                           _replies.range_result)

    async def scan(self, keys: KeysLike, *, revision: int | None = None, keys_only: bool = False, guard: GuardLike | Unguarded = UNGUARDED,
                   timeout: Duration | None = None) -> AsyncIterator[KeyValue]:
        """Iterates over any number of keys in order, all at one revision, with one page in memory.

        `timeout` applies to each page. A scan that outlasts the history raises CompactedError.
        """
        options = range_options(Get(keys, revision=revision, limit_bytes=_PAGE_BYTES, keys_only=keys_only))
        set_guards(options, guard)
        with self._runtime.stream(_page) as pages:
            pages.begin(N.conclave_scan_begin, (self._runtime.client, c_keys(keys), options, request_timeout(timeout)))
            is_last = False
            while not is_last:
                kvs, is_last = await pages.next()
                for kv in kvs:
                    yield kv

    async def delete(self, keys: KeysLike, *, previous: bool = False, guard: GuardLike | Unguarded = UNGUARDED,
                     timeout: Duration | None = None) -> DeleteResult:
        """Deletes keys, all at one revision. Deleting nothing is not an error."""
        options = new_options(N.conclave_delete_options, want_previous=flag(previous, "previous"))
        set_guards(options, guard)
        return await self._runtime.request(N.conclave_delete_async, (self._runtime.client, c_keys(keys), options, request_timeout(timeout)),
                                           _replies.delete_result)

    async def txn(self, when: Conditions = (), then: Operations = (), otherwise: Operations = (), *, serializable: bool = False,
                  at_least: int | None = None, max_age: Duration | None = None, guard: GuardLike | Unguarded = UNGUARDED,
                  timeout: Duration | None = None) -> TxnResult:
        """Runs `then` if all conditions of `when` hold, else `otherwise`; atomically and exactly once.

        A transaction that only reads costs no write, and takes the consistency arguments of `get`. OutcomeForgottenError means that
        one of the two branches ran.
        """
        txn = Txn(when, then, otherwise)
        options = new_options(N.conclave_txn_options, read_only=only_reads(txn))
        set_consistency(options, serializable, at_least, max_age)
        if options.consistency != N.CONCLAVE_LINEARIZABLE and not options.read_only:
            raise ValueError("serializable, at_least and max_age need a transaction that only reads")
        set_guards(options, guard)
        with c_txn(txn) as built:
            return await self._runtime.request(N.conclave_txn_commit_async, (self._runtime.client, built, options, request_timeout(timeout)),
                                               functools.partial(txn_result, txn=txn))

    @overload
    async def update(self, keys: Data, compute: Callable[[KeyValue | None], MaybeAwaitable[Changes]], *, guard: GuardLike | Unguarded = UNGUARDED,
                     timeout: Duration | None = None) -> int: ...

    @overload
    async def update(self, keys: Sequence[Data], compute: Callable[..., MaybeAwaitable[Changes]], *, guard: GuardLike | Unguarded = UNGUARDED,
                     timeout: Duration | None = None) -> int: ...

    async def update(self, keys: Data | Sequence[Data], compute: Callable[..., MaybeAwaitable[Changes]], *, guard: GuardLike | Unguarded = UNGUARDED,
                     timeout: Duration | None = None) -> int:
        """Reads keys, calls `compute`, and writes if none of them has changed; after a conflict it starts again.

        `compute` gets one argument for each key: a KeyValue, or None if the key does not exist. It returns Put and Delete operations,
        the new value if there is only one key (which keeps its lease), or None to write nothing. It may run several times, so it
        should have no other effect. The result is the revision of the write, or of the read if nothing was written.
        """
        names = _keys_to_update(keys)
        if not callable(compute):
            raise wrong_type("compute", "callable", compute)
        c_names = (N.conclave_bytes * len(names))(*(c_bytes(name, "keys") for name in names))
        options = new_options(N.conclave_update_options)
        set_guards(options, guard)
        with self._runtime.stream(_update_step) as steps:
            steps.begin(N.conclave_update_begin, (self._runtime.client, c_names, len(names), options, request_timeout(timeout)))
            step = await steps.next()
            while not isinstance(step, int):
                with c_txn(Txn(then=_operations_of(await resolve(compute(*step)), names, step))) as changes:
                    self._runtime.check()
                    check(N.conclave_tag_answer(steps.tag, changes))
                try:
                    step = await steps.next()
                except ClosedError as error:
                    raise interrupted_by_close() from error
            return step


def _page(completion: N.conclave_completion) -> tuple[tuple[KeyValue, ...], bool]:
    if completion.code:
        raise completion_error(completion)
    return _replies.key_values(completion.object), completion.last


def _update_step(completion: N.conclave_completion) -> list[KeyValue | None] | int:
    """The values to compute from, or the revision at the end."""
    if completion.code:
        raise completion_error(completion)
    if completion.kind != N.CONCLAVE_COMPLETION_COMPUTE:
        return int(completion.revision)
    values = (ctypes.POINTER(N.conclave_kv) * completion.value).from_address(completion.object)
    return [_replies.key_value(value[0]) if value else None for value in values]


def _keys_to_update(keys: object) -> list[bytes]:
    is_list = isinstance(keys, Sequence) and not isinstance(keys, (str, bytes, bytearray, memoryview))
    names = [to_bytes(key, "keys") for key in (keys if isinstance(keys, Sequence) and is_list else [keys])]
    if not 1 <= len(names) <= _UPDATE_KEYS_MAX:
        raise ValueError(f"keys must have 1 to {_UPDATE_KEYS_MAX} entries, not {len(names)}")
    return names


def _operations_of(changes: object, names: list[bytes], values: list[KeyValue | None]) -> Sequence[Put | Delete]:
    if changes is None:
        return ()
    if isinstance(changes, (str, bytes, bytearray, memoryview)) and len(names) == 1:
        return (Put(names[0], changes, keep_lease=values[0] is not None),)
    if not isinstance(changes, (Put, Delete, list, tuple)):
        raise wrong_type("the result of compute", ("str, bytes, " if len(names) == 1 else "") + "None, or Put and Delete operations", changes)
    kinds: tuple[type[Put | Delete], ...] = (Put, Delete)
    return several(changes, "the result of compute", kinds)
