"""Watches: every change of some keys, once and in order, across reconnections."""
import collections
import contextlib
import copy
import time
from types import TracebackType

from .. import _native as N
from .. import _replies
from .._checks import flag, integer, positive_or_none, seconds_or_none
from .._connection import completion_error
from .._convert import Data, Duration, KeysLike, c_bytes, c_keys, new_options, request_timeout, to_keys
from .._types import Keys, WatchEvent
from ..errors import ClosedError, CompactedError, Error
from ._keys import KeyCalls
from ._runtime import Runtime, opening


class _Backlog:
    """The events of one revision that have not been read yet."""

    def __init__(self, revision: int) -> None:
        self.events: collections.deque[WatchEvent] = collections.deque()
        self.revision = revision
        self.error: Error | None = None

    def add(self, completion: N.conclave_completion) -> None:
        """After Ctrl-C the same completion may come again."""
        if completion.code:
            self.error = _error_of(completion)
        elif completion.revision > self.revision:
            events = _replies.watch_events(completion.object)
            self.revision = completion.revision
            self.events += events

    def take(self, limit: int | None) -> list[WatchEvent]:
        taken: list[WatchEvent] = []
        with contextlib.suppress(IndexError):  # another thread may take the last one at any time
            while len(taken) != limit:
                taken.append(self.events.popleft())
        return taken


def _error_of(completion: N.conclave_completion) -> Error:
    error = completion_error(completion)
    if isinstance(error, CompactedError):
        error.oldest_revision = N.conclave_notice_oldest(completion.object)
    return error


class Watch:
    """An iterator of WatchEvent. It ends when the watch is closed, and raises ClosedError when the client is.

    A slow reader loses nothing, because the changes wait in the servers' history. If that is compacted first, the watch raises
    CompactedError.
    """

    def __init__(self, runtime: Runtime, keys: Keys, options: N.conclave_watch_options) -> None:
        self._runtime = runtime
        self._is_closed = False
        self._backlog = _Backlog(options.from_ - 1)
        self._stream = runtime.stream(self._backlog.add)
        options.on_notice, options.user = N.conclave_complete_notice, self._stream.tag
        self._handle = runtime.create(N.conclave_watch_open, (runtime.client, c_keys(keys), options), N.conclave_watch_free)

    @property
    def revision(self) -> int:
        """All events up to this revision have been read. A new watch continues at the next one."""
        return self._backlog.revision - bool(self._backlog.events)

    async def next(self, timeout: Duration | None = None) -> WatchEvent:
        """The next event. Raises DeadlineExceededError at the timeout; the watch goes on."""
        return (await self._read(1, timeout))[0]

    async def next_batch(self, timeout: Duration | None = None) -> list[WatchEvent]:
        """The unread events of the next revision, such as all changes of one transaction."""
        return await self._read(None, timeout)

    async def _read(self, limit: int | None, timeout: Duration | None) -> list[WatchEvent]:
        seconds, backlog = seconds_or_none(timeout), self._backlog
        deadline = None if seconds is None else time.monotonic() + seconds
        while True:
            self._runtime.check()
            if self._is_closed:
                raise ClosedError("the watch is closed")
            if events := backlog.take(limit):
                return events
            if backlog.error:
                raise copy.copy(backlog.error)
            await self._stream.next(None if deadline is None else deadline - time.monotonic())

    async def close(self) -> None:
        """Stops the watch, and ends the iterations that wait for it."""
        self._is_closed = True
        self._stream.close()
        self._handle.close()

    def __aiter__(self) -> "Watch":
        return self

    async def __anext__(self) -> WatchEvent:
        try:
            return await self.next()
        except ClosedError:
            if self._is_closed:
                raise StopAsyncIteration from None
            raise

    async def __aenter__(self) -> "Watch":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        await self.close()


def _turn(completion: N.conclave_completion) -> bool | None:
    if completion.code:
        raise _error_of(completion)
    if N.conclave_notice_kind_of(completion.object) != N.CONCLAVE_NOTICE_TURN:
        return None
    return not N.conclave_notice_gone(completion.object)


class WatchCalls(KeyCalls):
    @opening
    async def watch(self, keys: KeysLike, *, start_revision: int | None = None, previous: bool = False, keys_only: bool = False,
                    puts: bool = True, deletes: bool = True, timeout: Duration | None = None) -> Watch:
        """Watches keys from `start_revision` on, or else reports every change that is made after this call.

        `previous` adds to each event the key as it was before. `timeout` limits only the start.
        """
        wanted = to_keys(keys)
        options = new_options(N.conclave_watch_options, from_=positive_or_none(start_revision, "start_revision"),
                              want_previous=flag(previous, "previous"), keys_only=flag(keys_only, "keys_only"),
                              no_put=not flag(puts, "puts"), no_delete=not flag(deletes, "deletes"))
        if not puts and not deletes:
            raise ValueError("at least one of puts and deletes must be True")
        request_timeout(timeout)
        if start_revision is None:
            # The library starts a watch in the background, which would miss a change made right after this call.
            first = wanted.begin if wanted.kind == "one" else wanted.begin or b"\0"
            options.from_ = (await self.range(first, keys_only=True, timeout=timeout)).revision + 1
        return Watch(self._runtime, wanted, options)

    async def wait_for_turn(self, prefix: Data, key: Data, places: int = 1, *, timeout: Duration | None = None) -> bool:
        """Waits until fewer than `places` keys under `prefix` are older than `key`. Returns False if `key` is gone.

        This is the primitive behind fair locks. Without a timeout it waits as long as it takes.
        """
        arguments = (self._runtime.client, c_bytes(prefix, "prefix"), c_bytes(key, "key"), integer(places, "places", 1, 2**64 - 1))
        seconds = seconds_or_none(timeout)
        deadline = None if seconds is None else time.monotonic() + seconds
        with self._runtime.stream(_turn) as stream:
            options = new_options(N.conclave_watch_options, on_notice=N.conclave_complete_notice, user=stream.tag)
            with self._runtime.create(N.conclave_watch_turn, (*arguments, options), N.conclave_watch_free):
                while True:
                    turn = await stream.next(None if deadline is None else deadline - time.monotonic())
                    if turn is not None:
                        return turn
