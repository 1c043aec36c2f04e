"""Mutexes, read-write locks, semaphores, and several mutexes at once."""
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from .. import _native as N
from .. import _recipe_convert as convert
from .._convert import Duration, request_timeout, unsigned
from .._handles import Handle
from .._recipe_convert import Completion
from .._recipe_types import Line, LockLostError
from ..errors import Error, FencedError, HeldError
from ._acquirable import Acquirable, _Use
from ._base import RecipeBase
from ._held import SingleHeld, WarnedHeld
from ._runtime import Runtime


class _Holds(WarnedHeld):
    _lost_error = LockLostError
    _get_guard = N.conclave_hold_guard
    _get_is_held = N.conclave_hold_is_held
    _get_certain_for = N.conclave_hold_certain_for_ms
    _notifications = ((N.conclave_hold_on_lost, N.conclave_complete_lost), (N.conclave_hold_on_jeopardy, N.conclave_complete_jeopardy))

    async def _give_back(self, timeout: int) -> None:
        for handle in self._handles:
            await self._runtime.call(N.conclave_hold_release_async, (handle, timeout), None)


class Hold(_Holds, SingleHeld):
    """A lock, or slots of a semaphore, that this program holds. Its loss raises LockLostError from its block."""

    async def _finish(self, timeout: int, confirm: bool, quietly: bool) -> bool:
        """A guarded release saves the read that confirms the hold."""
        if not confirm or not self.is_held:
            return await super()._finish(timeout, confirm, quietly)
        certain_until = time.monotonic() + self._certain_for()
        self._ended = True
        try:
            await self._runtime.call(N.conclave_hold_release_guarded_async, (self._handles[0], timeout), None)
        except FencedError:
            if time.monotonic() < certain_until:  # later, the lease may have expired while the release was on its way
                self._lost.set()
                return False
        except Error as error:
            if not quietly:
                raise
            self._log_failed_release(error)
        return True


class MultiHold(_Holds):
    """The locks of a MultiLock. The loss of one is the loss of all.

    A request takes at most 16 guards: with more locks, pass those of `guards` that matter. They are in the order of the names.
    """


class LockCalls(NamedTuple):
    """The C functions of one kind of lock, and what the first two take after the handle."""

    acquire: Any
    try_acquire: Any
    line: Any
    arguments: tuple[int, ...] = ()


MUTEX = LockCalls(N.conclave_mutex_lock_async, N.conclave_mutex_try_lock_async, N.conclave_mutex_line_async)
SEMAPHORE = LockCalls(N.conclave_semaphore_acquire_async, N.conclave_semaphore_try_acquire_async, N.conclave_semaphore_line_async)
_READ = LockCalls(N.conclave_rw_lock_take_async, N.conclave_rw_lock_try_take_async, N.conclave_rw_lock_line_async, (N.CONCLAVE_RW_READ,))
_WRITE = _READ._replace(arguments=(N.CONCLAVE_RW_WRITE,))


async def take_hold(runtime: Runtime, function: Any, arguments: tuple[object, ...]) -> Handle:
    return await runtime.call(function, arguments, lambda completion: runtime.adopt(completion, N.conclave_hold_free))


class Lock(Acquirable[Hold]):
    """A lock that is granted in the order of arrival. `with lock as held:` waits for it, and releases it at the end of the block.

    Threads or tasks may share one object: each of them waits for its own turn. It is not reentrant.
    """

    def __init__(self, runtime: Runtime, handle: Handle, what: str, timeout: Duration | None, calls: LockCalls) -> None:
        super().__init__(runtime, handle, what, timeout)
        self._calls = calls

    async def try_acquire(self, *, timeout: Duration | None = None) -> Hold | None:
        """Acquires it if that needs no waiting, and returns None otherwise. `timeout` limits the request."""
        use: _Use[Hold] = _Use(in_block=False)
        try:
            use.held = await self._hold(self._calls.try_acquire, request_timeout(timeout))
            self._keep(use)
            return use.held
        except HeldError:
            return None
        except BaseException:
            self._forget(use)
            raise

    async def line(self, *, timeout: Duration | None = None) -> Line:
        """Reads the holders and the waiters."""
        return await self._runtime.call(self._calls.line, (self._handle, request_timeout(timeout)), convert.line)

    async def _wait(self, timeout: int) -> Hold:
        return await self._hold(self._calls.acquire, timeout, None)

    async def _hold(self, function: Any, *last: object) -> Hold:
        return Hold(self._runtime, [await take_hold(self._runtime, function, (self._handle, *self._calls.arguments, *last))], self._what)


class Semaphore(Lock):
    """Slots that programs share. It is used as a Lock, and each acquisition takes as many slots as its `weight`."""

    async def resize(self, slots: int, *, timeout: Duration | None = None) -> None:
        """Changes the number of slots for all programs. Holders keep theirs; 0 admits nobody."""
        await self._runtime.call(N.conclave_semaphore_resize_async, (self._handle, unsigned(slots, "slots"), request_timeout(timeout)), None)

    async def remove(self, *, timeout: Duration | None = None) -> None:
        """Deletes the semaphore, so that its next user sets the number of slots. Raises HeldError while it is in use."""
        await self._runtime.call(N.conclave_semaphore_remove_async, (self._handle, request_timeout(timeout)), None)


class ReadWriteLock(RecipeBase):
    """A lock for many readers or one writer: `with lock.read():`, `with lock.write():`. A reader waits for an earlier writer."""

    def __init__(self, runtime: Runtime, handle: Handle, what: str, timeout: Duration | None) -> None:
        super().__init__(runtime, handle)
        self._what = what
        self._reader = Lock(runtime, handle, what, timeout, _READ)
        self._writer = Lock(runtime, handle, what, timeout, _WRITE)

    def read(self, *, timeout: Duration | None = None) -> Lock:
        """The lock that readers share."""
        return self._reader if timeout is None else Lock(self._runtime, self._handle, self._what, timeout, _READ)

    def write(self, *, timeout: Duration | None = None) -> Lock:
        """The lock that a writer has alone."""
        return self._writer if timeout is None else Lock(self._runtime, self._handle, self._what, timeout, _WRITE)

    async def line(self, *, timeout: Duration | None = None) -> Line:
        """Reads the holders and the waiters."""
        return await self._reader.line(timeout=timeout)


class MultiLock(Acquirable[MultiHold]):
    """Several locks, acquired all at once or not at all. Callers cannot deadlock, in whatever order they name them."""

    async def _wait(self, timeout: int) -> MultiHold:
        def adopt(completion: Completion) -> Sequence[Handle]:
            return [self._runtime.adopt(completion, N.conclave_hold_free, index) for index in range(completion.value)]

        return MultiHold(self._runtime, await self._runtime.call(N.conclave_multi_lock_take_async, (self._handle, timeout, None), adopt), self._what)
