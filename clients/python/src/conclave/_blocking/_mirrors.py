# Generated from aio/_mirrors.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Cached views and service discovery: copies of keys that the library keeps up to date in memory."""
from collections.abc import Callable, Iterator
from types import TracebackType
from typing import Any, ClassVar, Generic, TypeVar

from .. import _native as N
from .. import _recipe_convert as convert
from .._connection import logger
from .._convert import Data, Duration, c_bytes, to_bytes, wait_timeout
from .._handles import Handle
from .._recipe_convert import Completion
from .._recipe_types import Instance, ViewChange, ViewSnapshot, ViewStep
from .._replies import first_key_value, key_value, rows
from .._types import KeyValue
from ..errors import Error, KeyNotFoundError, UnavailableError, error_for
from ._feed import Feed, Feeds, Latest
from ._runtime import Runtime

T = TypeVar("T")
Result = TypeVar("Result")
MirrorType = TypeVar("MirrorType", bound="Mirror[Any]")


class Mirror(Generic[T]):
    """`with mirror:` waits for the first listing, and closes it at the end of the block. It keeps its data during an outage."""

    _ready: ClassVar[Any]
    _sync: ClassVar[Any]
    _get_age: ClassVar[Any]
    _handle: Handle

    def __init__(self, runtime: Runtime, what: str, timeout: Duration | None) -> None:
        wait_timeout(timeout)
        self._runtime = runtime
        self._what = what
        self._timeout = timeout
        self._error: Error | None = None
        self._feeds: Feeds[T] = Feeds()
        self._subscription = runtime.listen(self._on_notification, on_close=self._feeds.wake)

    @property
    def age(self) -> float | None:
        """An upper bound, in seconds, on how old the data is; None before the first listing. `confirm_every` keeps it low."""
        with self._runtime.borrow(self._handle):
            milliseconds: int = self._get_age(self._handle)
        return None if milliseconds < 0 else milliseconds / 1000

    @property
    def error(self) -> Error | None:
        """Why the server refuses to update the data, which then goes stale. The next change or `sync` clears it."""
        return self._error

    def ready(self, *, timeout: Duration | None = None) -> None:
        """Waits for the first listing. Reading before that raises UnavailableError."""
        self._runtime.call(self._ready, (self._handle, wait_timeout(self._timeout if timeout is None else timeout), None), None)

    def sync(self, *, timeout: Duration | None = None) -> int:
        """Waits until every write that completed before this call is visible, and returns the revision."""
        arguments = (self._handle, wait_timeout(self._timeout if timeout is None else timeout), None)
        revision: int = self._runtime.call(self._sync, arguments, convert.revision)
        self._error = None
        return revision

    def close(self) -> None:
        """Stops the updates and ends the iterators."""
        self._feeds.end()
        self._handle.close()
        self._subscription.close()

    def __enter__(self: MirrorType) -> MirrorType:
        try:
            self.ready()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()

    def _on_notification(self, completion: Completion) -> None:
        if completion.code:
            self._error = error_for(completion.code, completion.message)
            logger.warning("%s is no longer updated: %s", self._what, self._error)
        else:
            self._error = None
            self._on_change(completion)

    def _on_change(self, completion: Completion) -> None:
        raise NotImplementedError

    def _check_listed(self) -> None:
        """An empty answer would look like the truth."""
        if self.age is None:
            raise UnavailableError(f"{self._what} has not been loaded yet; call ready() or use a `with` block")

    def _read(self, function: Any, arguments: tuple[object, ...], free: Any, decode: Callable[[Handle], Result]) -> Result:
        self._check_listed()
        with self._runtime.create(function, (self._handle, *arguments), free) as answer, self._runtime.borrow(answer):
            return decode(answer)


def _merge_steps(older: ViewStep, newer: ViewStep) -> ViewStep:
    changes = {change.key: change for change in older.changes}
    for change in newer.changes:
        changes[change.key] = ViewChange(change.key, changes.get(change.key, change).before, change.after)
    return ViewStep(newer.revision, tuple(change for change in changes.values() if change.before != change.after))


class _Steps(Feed[ViewStep]):
    """Drops the steps that the first one, a snapshot, already contains."""

    _revision = -1

    def _pop(self) -> tuple[ViewStep] | None:
        while (found := super()._pop()) is not None:
            if found[0].revision > self._revision:
                self._revision = found[0].revision
                return found
        return None


class View(Mirror[ViewStep]):
    """The keys of a prefix, exactly as they were at one revision. Reading asks no server: `view[key]`, `key in view`, `len(view)`."""

    _ready = N.conclave_view_ready_async
    _sync = N.conclave_view_sync_async
    _get_age = N.conclave_view_age_ms

    def __init__(self, runtime: Runtime, prefix: Data, options: N.conclave_view_options, timeout: Duration | None) -> None:
        self._prefix = to_bytes(prefix, "prefix")
        super().__init__(runtime, f"the view of {prefix!r}", timeout)
        options.on_change, options.on_error, options.user = N.conclave_complete_view_step, N.conclave_complete_done, self._subscription.tag
        self._handle = runtime.create(N.conclave_view_new, (runtime.client, c_bytes(prefix, "prefix"), options), N.conclave_view_free)

    @property
    def revision(self) -> int:
        """The revision that it shows; 0 before the first listing."""
        with self._runtime.borrow(self._handle):
            revision: int = N.conclave_view_revision(self._handle)
        return revision

    def get(self, key: Data) -> KeyValue | None:
        """Reads a key by its full name. Returns None if it does not exist."""
        if not to_bytes(key, "key").startswith(self._prefix):
            raise ValueError(f"key {key!r} is outside {self._what}; give its full name")
        return self._read(N.conclave_view_get, (c_bytes(key, "key"),), N.conclave_reply_free, first_key_value)

    def snapshot(self) -> ViewSnapshot:
        """Copies all keys at one revision."""
        def decode(snapshot: Handle) -> ViewSnapshot:
            kvs = map(key_value, rows(N.conclave_view_snapshot_at, snapshot))
            return ViewSnapshot(N.conclave_view_snapshot_revision(snapshot), {kv.key: kv for kv in kvs})

        return self._read(N.conclave_view_snapshot_of, (), N.conclave_view_snapshot_free, decode)

    def changes(self) -> Feed[ViewStep]:
        """First a step that adds all present keys, and then one for each revision. Steps are merged for a slow reader."""
        feed = _Steps(self._runtime, self, _merge_steps)
        self._feeds.add(feed)  # before the snapshot, so that no step is missed
        if self.age is not None:
            keys = self.snapshot()
            feed._backlog.appendleft(ViewStep(keys.revision, tuple(ViewChange(key, None, kv) for key, kv in keys.items())))
        return feed

    def __getitem__(self, key: Data) -> bytes:
        if (kv := self.get(key)) is None:
            raise KeyError(key)
        return kv.value

    def __contains__(self, key: Data) -> bool:
        return self.get(key) is not None

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        self._check_listed()
        size: int = N.conclave_view_size(self._handle)
        return size

    def _on_change(self, completion: Completion) -> None:
        for feed in self._feeds.open():
            feed._push(convert.view_step(completion))


class Discovery(Mirror[list[Instance]]):
    """The instances of a service. Reading asks no server."""

    _ready = N.conclave_discovery_ready_async
    _sync = N.conclave_discovery_sync_async
    _get_age = N.conclave_discovery_age_ms

    def __init__(self, runtime: Runtime, service: bytes, options: N.conclave_discovery_options, timeout: Duration | None) -> None:
        super().__init__(runtime, f"the list of service {service.decode(errors='replace')!r}", timeout)
        options.on_change, options.on_error, options.user = N.conclave_complete_instances, N.conclave_complete_done, self._subscription.tag
        self._handle = runtime.create(N.conclave_discovery_new, (runtime.client, service, options), N.conclave_discovery_free)

    def instances(self) -> list[Instance]:
        """All instances, in any state, in the order of their ids."""
        return self._read(N.conclave_discovery_instances, (), N.conclave_instances_free, convert.instances)

    def pick(self) -> Instance | None:
        """The next instance to send work to. Returns None if none is up."""
        try:
            return self._read(N.conclave_discovery_pick, (), N.conclave_instance_free,
                              lambda picked: convert.instance(N.conclave_instance.from_address(picked.value or 0)))
        except KeyNotFoundError:
            return None

    def changes(self) -> Feed[list[Instance]]:
        """The present instances, and then all instances after each change. A slow reader gets only the newest list."""
        feed = Latest(self._runtime, self, lambda: None if self.age is None else self.instances())
        self._feeds.add(feed)
        return feed

    def _on_change(self, completion: Completion) -> None:
        self._feeds.wake()
