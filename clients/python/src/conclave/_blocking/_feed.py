# Generated from aio/_feed.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Iterators over notifications."""
import collections
import copy
import time
import weakref
from collections.abc import Callable
from types import TracebackType
from typing import Any, Generic, TypeVar

from .. import _native as N
from .._checks import seconds_or_none
from .._convert import Duration
from ..errors import ClosedError, Error, error_for
from ._runtime import Event, Runtime

T = TypeVar("T")
FeedType = TypeVar("FeedType", bound="Feed[Any]")

_BACKLOG_MAX = 1024


def _newer(older: T, newer: T) -> T:
    return newer


class Feed(Generic[T]):
    """An iterator over changes, which ends when it or its source is closed. It raises ClosedError when the client is closed,
    and WrongClusterError when the cluster was replaced.

    Up to 1,024 values wait for a slow reader. Beyond that the newest one absorbs those that follow.
    """

    def __init__(self, runtime: Runtime, source: object, merge: Callable[[T, T], T] = _newer) -> None:
        self._runtime = runtime
        self._source = source  # stays alive as long as it is followed
        self._merge = merge
        self._backlog: collections.deque[T] = collections.deque()
        self._changed = Event()
        self._ended = False
        self._error: Error | None = None

    def next(self, timeout: Duration | None = None) -> T:
        """Waits for the next value. Raises DeadlineExceededError at the timeout, and ClosedError after the last value."""
        seconds = seconds_or_none(timeout)
        deadline = None if seconds is None else time.monotonic() + seconds
        while True:
            # Read before the backlog, so that neither a value nor the end that arrives in between is missed.
            changed, ended = self._changed, self._ended
            if (found := self._pop()) is not None:
                return found[0]
            if ended:
                raise copy.copy(self._error) if self._error else ClosedError("the iterator is closed")
            self._runtime.check_cluster()
            if not changed.wait(None if deadline is None else max(deadline - time.monotonic(), 0)):
                raise error_for(N.CONCLAVE_DEADLINE_EXCEEDED, f"nothing changed within {seconds} s")

    def close(self) -> None:
        """Ends the iteration, also in another thread or task."""
        self._end()
        self._backlog.clear()
        self._source = None

    def __iter__(self: FeedType) -> FeedType:
        return self

    def __next__(self) -> T:
        try:
            return self.next()
        except ClosedError:
            if self._ended and self._error is None:
                raise StopIteration from None
            raise

    def __enter__(self: FeedType) -> FeedType:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()

    def _pop(self) -> tuple[T] | None:
        try:
            return (self._backlog.popleft(),)
        except IndexError:
            return None

    def _push(self, value: T) -> None:
        if not self._ended:
            self._backlog.append(self._merge(self._backlog.pop(), value) if len(self._backlog) >= _BACKLOG_MAX else value)
            self._wake()

    def _end(self, error: Error | None = None) -> None:
        if not self._ended:
            self._error = error
            self._ended = True
        self._wake()

    def _wake(self) -> None:
        changed, self._changed = self._changed, Event()
        changed.set()


class Latest(Feed[T]):
    """Gives the source's present value whenever that differs from the last one. `read` returns None while there is none."""

    def __init__(self, runtime: Runtime, source: object, read: Callable[[], T | None]) -> None:
        super().__init__(runtime, source)
        self._read: Callable[[], T | None] | None = read
        self._last: T | None = None

    def close(self) -> None:
        self._read = None
        super().close()

    def _pop(self) -> tuple[T] | None:
        read = self._read
        if read is None or (value := read()) is None or value == self._last:
            return None
        self._last = copy.copy(value)
        return (value,)


class Feeds(Generic[T]):
    """The open iterators of one source. One that nobody refers to any more costs nothing."""

    def __init__(self) -> None:
        self._feeds: set[weakref.ref[Feed[T]]] = set()

    def add(self, feed: Feed[T]) -> None:
        self._feeds.add(weakref.ref(feed, self._feeds.discard))

    def open(self) -> list[Feed[T]]:
        return [feed for reference in self._feeds.copy() if (feed := reference()) is not None and not feed._ended]

    def end(self) -> None:
        for feed in self.open():
            feed._end()

    def wake(self) -> None:
        for feed in self.open():
            feed._wake()
