"""How the asyncio API waits. It has the same interface as _blocking/_runtime.py.

The event loop polls the descriptor of the client's completion queue, and takes completions in batches.
"""
import asyncio
import contextlib
import ctypes
import functools
import inspect
import time
import weakref
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Coroutine, Generator
from threading import get_ident
from types import TracebackType
from typing import Any, ParamSpec, TypeVar, Union, cast, overload

from .. import _native as N
from .._checks import Duration, not_a_generator, seconds_or_none
from .._connection import BATCH, CLOSED, POLL_MS, Arguments, Completion, Connection, Queue, Reader, RuntimeBase, interrupted_by_close, weakly
from .._handles import CFunction
from ..errors import error_for

T = TypeVar("T")
U = TypeVar("U")
T_co = TypeVar("T_co", covariant=True)
P = ParamSpec("P")
MaybeAwaitable = Union[T, Awaitable[T]]

_COMPLETION_SIZE = ctypes.sizeof(Completion)


class _LoopConnection(Connection):
    def __init__(self, options: N.conclave_client_options) -> None:
        queue = Queue()
        super().__init__(options, queue, queue)
        self.loop: asyncio.AbstractEventLoop | None = None
        self.pending: dict[int, asyncio.Future[Completion | None]] = {}  # of calls; None: the client was closed first
        self.arrivals: dict[int, set[asyncio.Future[None]]] = {}  # of the tasks that wait for a stream
        self.is_draining = False  # closed for new calls, while those under way still get their completions
        self._descriptor: int = N.conclave_completions_fd(queue.handle)
        self._batch = (Completion * BATCH)()
        self._is_batch_delivered = True

    def attach(self) -> asyncio.AbstractEventLoop:
        """The running loop, which becomes the client's if that has none or its loop is closed."""
        self.check()
        loop = asyncio.get_running_loop()
        if loop is not self.loop:
            if self.loop is not None and not self.loop.is_closed():
                raise RuntimeError("the client belongs to another event loop; open a client for each loop")
            self.loop = loop
            self.pending.clear()
            self.arrivals.clear()
            loop.add_reader(self._descriptor, self._on_readable)
        return loop

    def _on_readable(self) -> None:
        try:
            if self._is_batch_delivered:
                self._is_batch_delivered = False
                if N.conclave_completions_take(self.calls.handle, self._batch, BATCH, 0) < 0:
                    return self.detach()
            self._deliver()
            self._is_batch_delivered = True
        except (KeyboardInterrupt, SystemExit):
            # The program may run the loop again, and delivering twice does no harm.
            asyncio.get_running_loop().call_soon(self._on_readable)
            raise

    def _deliver(self) -> None:
        batch, pending = self._batch, self.pending
        for offset in range(0, BATCH * _COMPLETION_SIZE, _COMPLETION_SIZE):
            completion = Completion.from_buffer_copy(batch, offset)
            tag = completion.tag
            if not tag:
                return
            if (future := pending.get(tag)) is None:
                self.wake(tag)
                self.notify(tag)
            elif not future.done():
                future.set_result(completion)

    def wake(self, tag: int) -> None:
        for arrival in self.arrivals.get(tag, ()):
            _wake(arrival)

    def detach(self) -> None:
        """Wakes everything that waits, and leaves the loop. The queue is closed."""
        loop, self.loop = self.loop, None
        if loop is not None and not loop.is_closed():
            loop.remove_reader(self._descriptor)
            for future in self.pending.values():
                if not future.done():
                    future.set_result(None)
            for tag in self.arrivals:
                self.wake(tag)
        self.notify_of_close()
        self.calls.handle.close()

    def close_queues(self) -> bool:
        self.is_draining = False
        return super().close_queues()

    def abandon(self) -> None:
        """Closes from any thread. A running loop notices that through the descriptor."""
        if not self.closed:
            self.close()


class Stream(Reader[T]):
    """The completions of one tag, decoded when they are asked for."""

    _connection: _LoopConnection

    async def next(self, timeout: float | None = None) -> T:
        deadline = None if timeout is None else time.monotonic() + timeout
        self._connection.attach()
        arrivals = self._connection.arrivals
        while (found := self._poll()) is None:
            left = None if deadline is None else deadline - time.monotonic()
            if left is not None and left <= 0:
                raise error_for(N.CONCLAVE_DEADLINE_EXCEEDED, "nothing arrived before the timeout")
            waiters = arrivals.setdefault(self.tag, set())
            try:
                await _wait_among(waiters, left, lambda: self._is_closed)
            finally:
                if not waiters and arrivals.get(self.tag) is waiters:
                    del arrivals[self.tag]
        return found[0]

    def close(self) -> None:
        super().close()
        connection = self._connection
        if not connection.closed and self.tag in connection.arrivals and connection.loop and not connection.loop.is_closed():
            connection.loop.call_soon_threadsafe(connection.wake, self.tag)


class Runtime(RuntimeBase):
    _connection: _LoopConnection

    def __init__(self, options: N.conclave_client_options) -> None:
        connection = _LoopConnection(options)
        super().__init__(connection, options)
        self._tags = connection.calls.tags
        weakref.finalize(self, connection.abandon).atexit = False

    def attach(self) -> None:
        self._connection.attach()

    @overload
    async def call(self, function: CFunction, arguments: Arguments, decode: None = None, *, callback: int = 0, finish: bool = False) -> None: ...

    @overload
    async def call(self, function: CFunction, arguments: Arguments, decode: Callable[[Completion], T], *, callback: int = 0,
                   finish: bool = False) -> T: ...

    async def call(self, function: CFunction, arguments: Arguments, decode: Callable[[Completion], T] | None = None, *, callback: int = 0,
                   finish: bool = False) -> T | None:
        """Runs an ..._async function and decodes its completion. Cancellation cancels the operation, unless `finish` is set."""
        connection, tag, completion = self._connection, next(self._tags), None
        future: asyncio.Future[Completion | None] = connection.attach().create_future()
        try:
            connection.pending[tag] = future
            if code := function(*arguments, callback or N.CALLBACK[function.__name__], tag):
                raise connection.refusal(code, arguments)
            completion = await future
            if completion is not None and completion.closed and not completion.code:
                return decode(completion) if decode else None
            return self._read(completion, decode)
        except asyncio.CancelledError:
            if finish and future.cancelled():
                self._abandon_when_finished(tag)
                tag = 0
            raise
        finally:
            if completion is None or not completion.closed:
                N.conclave_tag_abandon(tag)
            connection.pending.pop(tag, None)

    def _read(self, completion: Completion | None, decode: Callable[[Completion], T] | None) -> T | None:
        """Decodes a completion that points to memory of the queue."""
        connection, reader = self._connection, object()
        try:
            connection.readers[reader] = get_ident()
            if completion is None or connection.closed and not connection.is_draining:
                raise interrupted_by_close()
            if completion.code:
                raise connection.failure(completion)
            return decode(completion) if decode else None
        finally:
            connection.readers.pop(reader, None)
            if connection.closed:
                connection.resume_close()

    def _abandon_when_finished(self, tag: int) -> None:
        pending = self._connection.pending

        def abandon(_: object) -> None:
            N.conclave_tag_abandon(tag)
            pending.pop(tag, None)

        # The completion may have been taken already, between the cancellation and now.
        if N.conclave_tag_wait(tag, 0, 0, Completion()) != N.CONCLAVE_TIMEOUT:
            return abandon(None)
        pending[tag] = asyncio.get_running_loop().create_future()
        pending[tag].add_done_callback(abandon)

    def request(self, function: CFunction, arguments: Arguments, read: Callable[[Any], T]) -> Awaitable[T]:
        """`call` for a function that gives a reply."""
        return self.call(function, arguments, lambda completion: read(completion.object))

    def stream(self, decode: Callable[[Completion], T]) -> Stream[T]:
        self.check()
        return Stream(self._connection, self._connection.calls, decode, self)

    def poll_later(self, method: Callable[[], None]) -> None:
        """For the handler of a notification: calls `method`, which is held weakly, once after a short time."""
        asyncio.get_running_loop().call_later(POLL_MS / 1000, weakly(method))

    async def close(self) -> None:
        connection = self._connection
        if self.forked:
            return
        if not connection.closed:
            connection.attach()
            try:
                connection.is_draining, connection.closed = True, CLOSED
                for tag in connection.pending:
                    N.conclave_tag_cancel(tag)
                while connection.pending:  # the tasks learn whether their requests took effect
                    await asyncio.sleep(0.001)
            finally:
                connection.close_queues()
                connection.detach()
                freeing = self._free_in_thread()
            await freeing
        else:
            while connection.is_draining:
                await asyncio.sleep(0.001)
            await self._free_in_thread()

    def _free_in_thread(self) -> Awaitable[None]:
        try:
            return asyncio.shield(asyncio.get_running_loop().run_in_executor(None, self._connection.free))
        except RuntimeError:  # the executor was shut down
            self._connection.free()
            return asyncio.sleep(0)


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


async def _wait_among(waiters: set[asyncio.Future[None]], timeout: float | None, is_ready: Callable[[], bool]) -> bool:
    """Returns False if the timeout passes before the future that this adds to `waiters` gets a result."""
    future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    try:
        waiters.add(future)
        if not is_ready():  # asked only now, since another thread may change it
            await (future if timeout is None else asyncio.wait([future], timeout=timeout))
        return future.done() or is_ready()
    finally:
        waiters.discard(future)


class Event:
    """A flag that tasks can wait for."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiters: set[asyncio.Future[None]] = set()

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        """May be called from any thread."""
        self._is_set = True
        for waiter in self._waiters.copy():
            with contextlib.suppress(RuntimeError):  # its loop is closed
                waiter.get_loop().call_soon_threadsafe(_wake, waiter)

    def clear(self) -> None:
        self._is_set = False

    async def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the flag is set. Returns False if the timeout passes first."""
        return await _wait_among(self._waiters, seconds_or_none(timeout), self.is_set)


class BlockGuard:
    """Cancels the body of an `async with`, as asyncio.timeout does."""

    def __init__(self) -> None:
        self._task: asyncio.Task[Any] | None = None
        self._earlier_cancellations = 0
        self._has_cancelled = False

    def enter(self) -> None:
        self._task, self._has_cancelled = asyncio.current_task(), False
        self._earlier_cancellations = self._task.cancelling() if self._task else 0

    def interrupt(self) -> None:
        task = self._task
        if task is None or self._has_cancelled or task.get_loop().is_closed():
            return
        if task is asyncio.current_task(task.get_loop()):
            # A block that ends without awaiting anything would leave the cancellation to the code after it.
            task.get_loop().call_soon(self.interrupt)
        else:
            self._has_cancelled = task.cancel()

    def exit(self, error: BaseException | None) -> bool:
        """Returns True if `error` is this guard's cancellation and nobody else has cancelled the task."""
        task, self._task = self._task, None
        if task is None or not self._has_cancelled:
            return False
        return task.uncancel() <= self._earlier_cancellations and isinstance(error, asyncio.CancelledError)


class Opening(Coroutine[Any, Any, T_co]):
    """A coroutine whose result can also be used directly in `async with` and `async for`."""

    def __init__(self, coroutine: Coroutine[Any, Any, T_co]) -> None:
        self._coroutine = coroutine
        self._opened: Any = None

    def __await__(self) -> Generator[Any, None, T_co]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> T_co:
        opened: Any = await self._coroutine
        self._opened = opened
        return cast(T_co, await opened.__aenter__())

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        await self._opened.__aexit__(kind, error, traceback)

    async def __aiter__(self: "Opening[AsyncIterable[U]]") -> AsyncIterator[U]:
        async with self as opened:
            async for value in opened:
                yield value


def opening(function: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, Opening[T]]:
    @functools.wraps(function)
    def begin(*arguments: P.args, **keywords: P.kwargs) -> Opening[T]:
        return Opening(function(*arguments, **keywords))

    return begin


async def sleep(seconds: float) -> None:
    await asyncio.sleep(seconds)


async def resolve(value: MaybeAwaitable[T]) -> T:
    """The result of a user's function, which may be a coroutine function."""
    return not_a_generator(cast(T, await value if inspect.isawaitable(value) else value))
