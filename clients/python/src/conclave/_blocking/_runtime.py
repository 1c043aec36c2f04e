"""How the blocking API waits. It has the same interface as aio/_runtime.py.

A thread waits in the C library for its own tag, so no other thread stands between it and its result. One more thread for each
client runs the handlers of notifications, and frees the client in the end.

A greenlet must not wait in the library. It borrows a completion queue for itself, and waits for that queue's descriptor.
"""
import contextlib
import ctypes
import inspect
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any, TypeVar, overload

from .. import _native as N
from .._checks import Duration, not_a_generator, seconds_or_none
from .._connection import BATCH, FORKED, POLL_MS, Arguments, Completion, Connection, Queue, Reader, RuntimeBase, closed_error, interrupted_by_close, weakly
from .._green import WaitReadable, cooperative_wait
from .._handles import CFunction
from ..errors import error_for

T = TypeVar("T")

# A signal ends a wait at once, unless it arrives just before the wait or at another thread. This bounds the delay in those cases.
_SLICE_MS = 200


def _take_cooperatively(queue: Queue, into: Any, room: int, timeout_ms: int, wait: WaitReadable) -> int:
    """conclave_completions_take for a greenlet."""
    if (descriptor := N.conclave_completions_fd(queue.handle)) >= 0:
        wait(descriptor, None if timeout_ms == N.CONCLAVE_FOREVER else timeout_ms / 1000)
    return int(N.conclave_completions_take(queue.handle, into, room, 0))


def _complete_cooperatively(queue: Queue, tag: int, completion: Completion, wait: WaitReadable) -> bool:
    """Waits for the completion of a call. Returns False if the queue is closed first."""
    other = Completion()  # an interrupted call may have left one in the queue
    while _take_cooperatively(queue, other, 1, N.CONCLAVE_FOREVER, wait) >= 0:
        if other.tag == tag:
            ctypes.pointer(completion)[0] = other
            return True
    return False


class _ThreadedConnection(Connection):
    def __init__(self, options: N.conclave_client_options) -> None:
        super().__init__(options, Queue(), Queue())
        self.thread = threading.Thread(target=self._run, name="conclave", daemon=True)
        self.polls: list[Callable[[], None]] = []
        self.idle_queues: list[Queue] = []

    def borrow_queue(self) -> Queue:
        """The borrower appends it to `idle_queues` afterwards."""
        self.check()
        try:
            return self.idle_queues.pop()
        except IndexError:
            self.queues.append(queue := Queue())
            return queue

    def _take(self, batch: Any) -> int:
        timeout_ms = POLL_MS if self.polls else N.CONCLAVE_FOREVER
        if wait := cooperative_wait():
            return _take_cooperatively(self.notifications, batch, BATCH, timeout_ms, wait)
        return int(N.conclave_completions_take(self.notifications.handle, batch, BATCH, timeout_ms))

    def _run(self) -> None:
        batch = (Completion * BATCH)()
        while (count := self._take(batch)) >= 0:
            polls, self.polls = self.polls, []
            for poll in polls:
                poll()
            for position in range(count):
                self.notify(batch[position].tag)
        if self.closed == FORKED:  # a greenlet, unlike a thread, survives a fork
            return
        self.notify_of_close()
        self.free()
        self.calls.handle.close()
        self.notifications.handle.close()
        # A borrowed queue is freed with its last reference, since a greenlet may still be waiting for its descriptor.
        self.queues, self.idle_queues = [], []

    def close(self) -> None:
        if self.close_queues():
            if self.thread.is_alive():
                self.thread.join()  # Ctrl-C can interrupt this, unlike the freeing itself
            self.free()

    def abandon(self) -> None:
        """Closes without waiting for the thread, which may need a lock that the garbage collector's caller holds."""
        self.close_queues()

    def on_fork(self) -> None:
        super().on_fork()
        self.notify_of_close()


class Stream(Reader[T]):
    """The completions of one tag, decoded when they are asked for."""

    def next(self, timeout: float | None = None) -> T:
        deadline = None if timeout is None else time.monotonic() + timeout
        while (found := self._poll()) is None:
            left_ms = _SLICE_MS if deadline is None else (deadline - time.monotonic()) * 1000
            if left_ms <= 0:
                raise error_for(N.CONCLAVE_DEADLINE_EXCEEDED, "nothing arrived before the timeout")
            self._wait(min(int(left_ms) + 1, _SLICE_MS))
        return found[0]

    def _wait(self, timeout_ms: int) -> None:
        N.conclave_tag_wait(self.tag, self._seen, timeout_ms, Completion())


class _CooperativeStream(Stream[T]):
    def __init__(self, connection: _ThreadedConnection, decode: Callable[[Completion], T], owner: object, wait: WaitReadable) -> None:
        self._queue, self._wait_readable = connection.borrow_queue(), wait
        self._has_waiter = False
        super().__init__(connection, self._queue, decode, owner)
        weakref.finalize(self, connection.idle_queues.append, self._queue).atexit = False

    def _wait(self, timeout_ms: int) -> None:
        if self._has_waiter:  # eventlet allows one waiter for a descriptor
            return time.sleep(min(timeout_ms, POLL_MS) / 1000)
        try:
            self._has_waiter = True
            _take_cooperatively(self._queue, Completion(), 1, timeout_ms, self._wait_readable)
        finally:
            self._has_waiter = False


class Runtime(RuntimeBase):
    _connection: _ThreadedConnection

    def __init__(self, options: N.conclave_client_options) -> None:
        connection = _ThreadedConnection(options)
        super().__init__(connection, options)
        self._finishing: set[int] = set()
        weakref.finalize(self, connection.abandon).atexit = False
        connection.thread.start()

    @overload
    def call(self, function: CFunction, arguments: Arguments, decode: None = None, *, callback: int = 0, finish: bool = False) -> None: ...

    @overload
    def call(self, function: CFunction, arguments: Arguments, decode: Callable[[Completion], T], *, callback: int = 0,
             finish: bool = False) -> T: ...

    def call(self, function: CFunction, arguments: Arguments, decode: Callable[[Completion], T] | None = None, *, callback: int = 0,
             finish: bool = False) -> T | None:
        """Runs an ..._async function and decodes its completion. An interruption cancels the operation, unless `finish` is set."""
        connection, wait = self._connection, cooperative_wait()
        queue = connection.borrow_queue() if wait else connection.calls
        tag, completion = next(queue.tags), Completion()
        try:
            connection.readers[tag] = threading.get_ident()
            if connection.closed:
                raise closed_error(connection.closed)
            if finish:
                self._keep_until_finished(tag)
            if code := function(*arguments, callback or N.CALLBACK[function.__name__], tag):
                raise connection.refusal(code, arguments)
            if wait:
                code = N.CONCLAVE_OK if _complete_cooperatively(queue, tag, completion, wait) else N.CONCLAVE_SHUTTING_DOWN
            else:
                while (code := N.conclave_tag_wait(tag, 0, _SLICE_MS, completion)) == N.CONCLAVE_TIMEOUT:
                    pass
            if code:
                raise interrupted_by_close()
            if completion.code:
                raise connection.failure(completion)
            return decode(completion) if decode else None
        finally:
            try:
                if not completion.closed and (completion.last or not finish):
                    N.conclave_tag_abandon(tag)
            finally:
                connection.readers.pop(tag, None)
            if connection.closed:
                connection.resume_close()
            elif wait:
                connection.idle_queues.append(queue)

    def _keep_until_finished(self, tag: int) -> None:
        """Also closes the tags of earlier calls that were interrupted and have finished since."""
        for earlier in self._finishing.copy():
            if earlier not in self._connection.readers and N.conclave_tag_wait(earlier, 0, 0, Completion()) != N.CONCLAVE_TIMEOUT:
                N.conclave_tag_abandon(earlier)
                self._finishing.discard(earlier)
        self._finishing.add(tag)

    def request(self, function: CFunction, arguments: Arguments, read: Callable[[Any], T]) -> T:
        """`call` for a function that gives a reply."""
        return self.call(function, arguments, lambda completion: read(completion.object))

    def stream(self, decode: Callable[[Completion], T]) -> Stream[T]:
        self.check()
        if wait := cooperative_wait():
            return _CooperativeStream(self._connection, decode, self, wait)
        return Stream(self._connection, self._connection.calls, decode, self)

    def poll_later(self, method: Callable[[], None]) -> None:
        """For the handler of a notification: calls `method`, which is held weakly, once after a short time."""
        self._connection.polls.append(weakly(method))

    def close(self) -> None:
        self._connection.close()


class Event:
    """A flag that threads can wait for. Unlike threading.Event, it has no lock that Ctrl-C could leave locked."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiters: set[threading.Lock] = set()

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        self._is_set = True
        for waiter in self._waiters.copy():
            with contextlib.suppress(RuntimeError):  # released already
                waiter.release()

    def clear(self) -> None:
        self._is_set = False

    def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the flag is set. Returns False if the timeout passes first."""
        seconds, waiter = seconds_or_none(timeout), threading.Lock()
        waiter.acquire()
        try:
            self._waiters.add(waiter)
            deadline = time.monotonic() + (float("inf") if seconds is None else seconds)
            while not self._is_set:
                left = deadline - time.monotonic()
                if left <= 0:
                    return False
                if waiter.acquire(timeout=min(left, _SLICE_MS / 1000)):
                    break
            return True
        finally:
            self._waiters.discard(waiter)


class BlockGuard:
    """A thread cannot be cancelled, so its block runs to the end."""

    def enter(self) -> None:
        pass

    def interrupt(self) -> None:
        pass

    def exit(self, error: BaseException | None) -> bool:
        return False


def opening(function: T) -> T:
    return function


def sleep(seconds: float) -> None:
    time.sleep(seconds)


def resolve(value: T) -> T:
    if inspect.iscoroutine(value):
        value.close()
        raise TypeError("the blocking client cannot run an `async def` function; use conclave.aio")
    return not_a_generator(value)
