# Generated from aio/_mirrors.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Cached views and service discovery: copies of keys that the library keeps up to date in memory."""
import ctypes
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


class _MergedSteps:
    """The steps that a slow reader's backlog has no room for. A further step costs only its own changes."""

    def __init__(self, first: ViewStep) -> None:
        self._revision = first.revision
        self._changes = {change.key: change for change in first.changes}

    def add(self, step: ViewStep) -> None:
        self._revision = step.revision
        for change in step.changes:
            merged = ViewChange(change.key, self._changes.get(change.key, change).before, change.after)
            self._changes[change.key] = merged
            if merged.before == merged.after:
                del self._changes[change.key]

    def step(self) -> ViewStep:
        return ViewStep(self._revision, tuple(self._changes.values()))


def _merge_steps(older: ViewStep | _MergedSteps, newer: ViewStep) -> _MergedSteps:
    merged = older if isinstance(older, _MergedSteps) else _MergedSteps(older)
    merged.add(newer)
    return merged


class _Steps(Feed[Any]):
    """Drops the steps that the first one, a snapshot, already contains."""

    _revision = -1

    def _pop(self) -> tuple[ViewStep] | None:
        while (found := super()._pop()) is not None:
            step = found[0].step() if isinstance(found[0], _MergedSteps) else found[0]
            if step.revision > self._revision:
                self._revision = step.revision
                return (step,)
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


class _InstanceLists:
    """Converts the successive lists of a service. The library gives an unchanged instance the same row, which is converted once."""

    def __init__(self, runtime: Runtime, discovery: Handle) -> None:
        self._runtime = runtime
        self._discovery = discovery
        # The instances by the address of their row, and the list that keeps those addresses from being used again.
        self._latest: tuple[dict[int, Instance], Handle | None] = ({}, None)

    def read(self) -> list[Instance]:
        earlier = self._latest
        listing = self._runtime.create(N.conclave_discovery_instances, (self._discovery,), N.conclave_instances_free)
        instances: dict[int, Instance] = {}
        with self._runtime.borrow(listing):
            for row in rows(N.conclave_instances_at, listing):
                address = ctypes.addressof(row)
                instances[address] = earlier[0].get(address) or convert.instance(row)
        self._latest = instances, listing
        return list(instances.values())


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
        """The present instances, and then all instances after each change. A slow reader gets only the newest list.

        An instance that has not changed is the same object as in the list before.
        """
        lists = _InstanceLists(self._runtime, self._handle)
        feed = Latest(self._runtime, self, lambda: None if self.age is None else lists.read())
        self._feeds.add(feed)
        return feed

    def _on_change(self, completion: Completion) -> None:
        self._feeds.wake()
