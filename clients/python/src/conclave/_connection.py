"""What both runtimes share: the C client, its completion queues, and the order in which they end."""
import atexit
import functools
import inspect
import itertools
import logging
import os
import sys
import threading
import time
import weakref
from collections import OrderedDict
from collections.abc import Callable, Iterator
from typing import Any, Generic, Self, TypeVar, cast

from . import _native as N
from ._convert import from_text
from ._handles import Borrow, CFunction, Handle, finaliser
from .errors import ClosedError, Error, UnknownOutcomeError, check, error_for

T = TypeVar("T")
Completion = N.conclave_completion
Arguments = tuple[object, ...]

BATCH = 256
POLL_MS = 50
CLOSED = "the client is closed"
FORKED = "the object belongs to the parent of this forked process; create it after the fork"

logger = logging.getLogger("conclave")
_NEWS = {
    N.CONCLAVE_NEWS_UNREACHABLE: (logging.WARNING, "no member is reachable"),
    N.CONCLAVE_NEWS_REACHABLE: (logging.INFO, "the cluster is reachable again"),
    N.CONCLAVE_NEWS_FILES_NOT_READ: (logging.WARNING, "the changed TLS files cannot be used"),
    N.CONCLAVE_NEWS_REPLACED: (logging.ERROR, "the cluster was replaced, and everything held is lost"),
    N.CONCLAVE_NEWS_LOGIN_REFUSED: (logging.ERROR, "the login was refused"),
}
_open_connections: set["Connection"] = set()


def closed_error(reason: str) -> Error:
    return error_for(N.CONCLAVE_SHUTTING_DOWN, reason)


def interrupted_by_close() -> Error:
    error = UnknownOutcomeError("the client was closed while the request was under way")
    error.code = N.CONCLAVE_UNKNOWN_OUTCOME
    return error


def completion_error(completion: Completion) -> Error:
    return error_for(completion.code, completion.message)


def weakly(function: Callable[..., None]) -> Callable[..., None]:
    """A bound method does not keep its object alive. weakref.WeakMethod would run bytecode in a finaliser."""
    if not inspect.ismethod(function):
        return function
    owner, method = weakref.ref(function.__self__), function.__func__

    def call(*arguments: object) -> None:
        if (alive := owner()) is not None:
            method(alive, *arguments)

    return call


class Queue:
    """A completion queue and its tags."""

    def __init__(self) -> None:
        self.handle = Handle(N.conclave_completions_free)
        error = N.conclave_error()
        check(N.conclave_completions_new(self.handle, error), error)
        # They outlast a million calls a second for 100 days. The chain begins again without running bytecode, so threads can share it.
        first = N.conclave_completions_first_tag(self.handle)
        self.tags: Iterator[int] = itertools.chain.from_iterable(itertools.repeat(range(first, first + N.CONCLAVE_TAG_COUNT)))


class Connection:
    """A C client. It does not refer to its runtime, so that a client that nobody uses any more is closed.

    Closing frees the memory of completions. Code that reads that memory first enters itself in `readers`, and then checks `closed`.
    """

    def __init__(self, options: N.conclave_client_options, calls: Queue, notifications: Queue) -> None:
        if not getattr(sys, "_is_gil_enabled", lambda: True)():
            raise RuntimeError("conclave needs the global interpreter lock; run Python with PYTHON_GIL=1")
        self.calls, self.notifications = calls, notifications
        self.queues = [calls, notifications]
        self.closed: str | None = None
        self.readers: dict[object, int] = {}  # the thread of each; a blocking call is listed under its tag
        self.subscriptions: dict[int, weakref.ref[Subscription]] = {}
        self.closing: dict[int, Handle] = {}  # by the tag of each one's last operation
        self._handles: set[weakref.ref[Handle]] = set()
        self.is_replaced = False  # the endpoints belong to another cluster, which this client does not follow
        self._follows_restore = bool(options.follow_restore)
        self._is_close_postponed = False
        self._freeing = threading.RLock()
        self._news: Subscription | None = Subscription(self, self._on_news, None, None)
        options.on_news, options.news_user = N.conclave_complete_news, self._news.tag
        self.client = Handle(N.conclave_client_free)
        error = N.conclave_error()
        try:
            check(N.conclave_client_open(options, self.client, error), error)
        except BaseException:
            self._news = None
            raise

    def check(self) -> None:
        if self.closed:
            raise closed_error(self.closed)

    def _on_news(self, completion: Completion) -> None:
        level, text = _NEWS.get(completion.value, (logging.WARNING, ""))
        logger.log(level, "%s", ": ".join(filter(None, (text, from_text(completion.message)))))
        if completion.value == N.CONCLAVE_NEWS_REACHABLE:
            self.is_replaced = False
        elif completion.value == N.CONCLAVE_NEWS_REPLACED and not self._follows_restore:
            self.is_replaced = True
            for reference in self.subscriptions.copy().values():
                if subscription := reference():
                    subscription.deliver_replacement()

    def new_handle(self, free: CFunction) -> Handle:
        handle = Handle(free)
        self._handles.add(weakref.ref(handle, self._handles.discard))
        return handle

    def refusal(self, code: int, arguments: Arguments, error: N.conclave_error | None = None) -> Error:
        """The exception for an operation that the library did not start."""
        if error is None:
            error = N.conclave_error()
            N.conclave_last_error(code, error)
        if self.closed or any(isinstance(argument, Handle) and not argument for argument in arguments):
            return closed_error(self.closed or "the object is closed")
        return error_for(code, error.message)

    def failure(self, completion: Completion) -> Error:
        """The exception for an operation that has failed."""
        if self.closed and completion.code == N.CONCLAVE_CANCELLED:
            return closed_error(self.closed)
        return completion_error(completion)

    def notify(self, tag: int) -> None:
        reference = self.subscriptions.get(tag)
        if reference and (subscription := reference()):
            subscription.deliver()
        elif (handle := self.closing.pop(tag, None)) is not None:
            N.conclave_tag_abandon(tag)
            handle.close()

    def notify_of_close(self) -> None:
        self._news = None
        for reference in self.subscriptions.copy().values():
            if subscription := reference():
                subscription.deliver_close()

    def close_queues(self) -> bool:
        """Cancels the calls of other threads, lets them read their outcomes, and closes the queues.

        Returns False if a signal handler or a finaliser has interrupted a reader on this very thread, which then does it later.
        """
        self.closed = self.closed or CLOSED
        if self.closed == FORKED:
            return False
        this_thread = threading.get_ident()
        while readers := self.readers.copy():
            for reader in readers:
                if isinstance(reader, int):
                    N.conclave_tag_cancel(reader)
            if this_thread in readers.values():
                self._is_close_postponed = True
                return False
            time.sleep(0.001)
        self._is_close_postponed = False
        for queue in self.queues:
            N.conclave_completions_close(queue.handle)
        return True

    def resume_close(self) -> None:
        """For a reader that has left and finds the client closed."""
        if self._is_close_postponed:
            self.close_queues()

    def free(self) -> None:
        """Gives back what is held and frees the client, after `close_queues`. It takes seconds if no member responds."""
        with self._freeing:
            for reference in self._handles.copy():
                if (handle := reference()) is not None:
                    handle.close()
            # Handle.close would keep the interpreter's lock while it waits.
            address, self.client.value = self.client.value, None
            N.conclave_client_free(address)
            _open_connections.discard(self)

    def close(self) -> None:
        if self.close_queues():
            self.free()

    def close_at_exit(self) -> None:
        _open_connections.add(self)

    def on_fork(self) -> None:
        self.closed = FORKED


class Reader(Generic[T]):
    """Reads the completions of one tag in order. Each counts as seen only after `decode` has finished with it."""

    __del__ = finaliser
    _finalise: Callable[[], object] = int

    def __init__(self, connection: Connection, queue: Queue, decode: Callable[[Completion], T], owner: object) -> None:
        self.tag = next(queue.tags)
        self._finalise = functools.partial(N.conclave_tag_abandon, self.tag)
        self._connection, self._decode, self._owner = connection, decode, owner
        self._seen = 0
        self._lock = threading.RLock()
        self._is_reading = self._is_closed = False

    def begin(self, function: CFunction, arguments: Arguments) -> None:
        """Starts an operation that reports to this tag."""
        self._connection.check()
        if code := function(*arguments, self.tag):
            raise self._connection.refusal(code, arguments)

    def cancel(self) -> None:
        """Cancels the operation; its last completion still comes."""
        N.conclave_tag_cancel(self.tag)

    def close(self) -> None:
        self._is_closed = True
        if not self._is_reading:
            self._finalise()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _poll(self) -> tuple[T] | None:
        """Decodes the next completion if there is one."""
        connection, completion = self._connection, Completion()
        connection.check()  # before the lock, which a thread of the parent process may hold
        with self._lock:
            if self._is_reading:
                raise RuntimeError("a signal handler cannot read from an iterator that it has interrupted")
            try:
                self._is_reading = True
                connection.readers[self] = threading.get_ident()
                connection.check()
                code = N.CONCLAVE_SHUTTING_DOWN if self._is_closed else N.conclave_tag_wait(self.tag, self._seen, 0, completion)
                if code == N.CONCLAVE_TIMEOUT:
                    return None
                if code:
                    raise closed_error("the object is closed")
                try:
                    value = (self._decode(completion),)
                except Error:
                    self._seen = completion.index
                    raise
                self._seen = completion.index
                return value
            finally:
                self._is_reading = False
                connection.readers.pop(self, None)
                if self._is_closed:
                    self._finalise()
                if connection.closed:
                    connection.resume_close()


class Subscription(Reader[None]):
    """Calls a handler for each completion of its tag, until it is closed or dropped."""

    def __init__(self, connection: Connection, handler: Callable[[Completion], None], on_close: Callable[[], None] | None, owner: object) -> None:
        super().__init__(connection, connection.notifications, functools.partial(self._run, weakly(handler)), owner)
        self._on_close = weakly(on_close) if on_close else None
        connection.subscriptions[self.tag] = weakref.ref(self, functools.partial(connection.subscriptions.pop, self.tag))

    @staticmethod
    def _run(handler: Callable[..., None], *arguments: object) -> None:
        try:
            handler(*arguments)
        except Exception:
            logger.exception("the handler of a notification failed")

    def deliver(self) -> None:
        try:
            while self._poll():
                pass
        except ClosedError:
            pass

    def deliver_replacement(self) -> None:
        if self._on_close and not self._is_closed:
            self._run(self._on_close)

    def deliver_close(self) -> None:
        on_close, self._on_close = self._on_close, None
        if on_close and not self._is_closed:
            self._run(on_close)


class RuntimeBase:
    """The calls of a runtime that do not wait."""

    def __init__(self, connection: Connection, options: N.conclave_client_options) -> None:
        self._connection = connection
        self._options = options
        self._successor: Any = None  # the runtime that replaces this one in a forked child
        self._reopening: dict[int, threading.RLock] = {}
        self.may_reopen = True
        self.cancelled_items: OrderedDict[object, None] = OrderedDict()
        self.client = connection.client
        connection.close_at_exit()

    def newest(self) -> Self:
        return self if self._successor is None else cast(Self, self._successor.newest())

    def in_this_process(self) -> Self:
        """This runtime, or its replacement in a forked child. That opens on first use, since most children never need it."""
        if self._connection.closed != FORKED:
            return self
        if self._successor is None:
            if not self.may_reopen:
                raise closed_error(CLOSED)
            # A lock from the parent could have been copied while held, or made before gevent patched the child.
            with self._reopening.setdefault(os.getpid(), threading.RLock()):
                if self._successor is None:
                    self._successor = cast(Any, type(self))(self._options)
        return cast(Self, self._successor.in_this_process())

    @property
    def is_closed_for_good(self) -> bool:
        return self.closed and not (self.forked and self.may_reopen)

    @property
    def closed(self) -> bool:
        return self._connection.closed is not None

    @property
    def forked(self) -> bool:
        return self._connection.closed == FORKED

    def check(self) -> None:
        self._connection.check()

    def check_cluster(self) -> None:
        """For waits that the library does not end when the cluster is replaced."""
        self.check()
        if self._connection.is_replaced:
            raise error_for(N.CONCLAVE_WRONG_CLUSTER, "the cluster was replaced; open a new client, or use follow_restore=True")

    def create(self, function: CFunction, arguments: Arguments, free: CFunction) -> Handle:
        """Calls a function whose last parameters are a new handle and an error."""
        self.check()
        handle, error = self._connection.new_handle(free), N.conclave_error()
        if code := function(*arguments, handle, error):
            raise self._connection.refusal(code, arguments, error)
        return handle

    def create_recipe(self, new: CFunction, arguments: Arguments, free: CFunction) -> Handle:
        """`create` with the client as the first argument. The handle keeps the others, so that a forked child can make its own."""
        handle = self.create(new, (self.client, *arguments), free)
        handle.made_by = new, arguments, free
        return handle

    def close_after(self, function: CFunction, handle: Handle, arguments: Arguments) -> None:
        """For a finaliser, which cannot wait: starts an ..._async function, and closes the handle when that has ended."""
        connection = self._connection
        tag = next(connection.notifications.tags)
        connection.closing[tag] = handle
        if function(handle, *arguments, N.CALLBACK[function.__name__], tag):
            connection.notify(tag)

    def adopt(self, completion: Completion, free: CFunction, index: int = 0) -> Handle:
        """Takes a handle out of a completion."""
        handle = self._connection.new_handle(free)
        check(N.conclave_tag_claim(completion.tag, index, handle))
        return handle

    def borrow(self, handle: Handle) -> Borrow:
        self.check()
        return Borrow(handle)

    def listen(self, handler: Callable[[Completion], None], on_close: Callable[[], None] | None = None) -> Subscription:
        """`on_close` runs when the client closes or loses its cluster. Neither function may block, and a bound method is held weakly."""
        self.check()
        return Subscription(self._connection, handler, on_close, self)


def _close_all() -> None:
    for connection in _open_connections.copy():
        connection.close()


def _disown_all() -> None:
    while _open_connections:
        _open_connections.pop().on_fork()


atexit.register(_close_all)
os.register_at_fork(after_in_child=_disown_all)
