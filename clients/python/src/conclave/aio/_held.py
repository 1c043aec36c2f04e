"""What holds, leaderships, queue items and parts have in common: a guard, the event of their loss, and the rules of their block."""
import functools
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any, ClassVar, TypeVar

from .. import _native as N
from .._connection import logger
from .._convert import Duration, c_bytes, guard_of, new_options, request_timeout, set_guards
from .._handles import Handle, finaliser
from .._recipe_convert import Completion
from .._statements import guarded_exit
from .._types import Guard
from ..errors import Error, FencedError, LostError, check
from ._block_runtime import after_block
from ._runtime import BlockGuard, Event, Runtime

HeldType = TypeVar("HeldType", bound="Held")

_CONFIRM_SECONDS = 2.0
_GUARDS_PER_READ = 16


def warn_of_drop(runtime: Runtime, what: str) -> None:
    if not runtime.closed:
        logger.warning("%s is given up because the program no longer refers to it; keep it, or use a `with` block", what)


class Held:
    """Something that this program holds. Pass it as `guard=`, and the server refuses the request once it is lost.

    As a context manager it is given back at the end of the block. If it was lost, the block raises a LostError; in asyncio the loss
    also cancels the block.
    """

    _lost_error: ClassVar[type[LostError]]
    _get_guard: ClassVar[Any]
    _get_is_held: ClassVar[Any]
    _notifications: ClassVar[tuple[tuple[Any, int], ...]]

    # A finaliser that runs bytecode would swallow a Ctrl-C, so it is set only while dropping the object would be a mistake.
    __del__ = finaliser
    _finalise: Callable[[], object] = int

    def __init__(self, runtime: Runtime, handles: Sequence[Handle], what: str) -> None:
        self._runtime = runtime
        self._handles = handles
        self._what = what
        self._lost, self._jeopardy = Event(), Event()
        self._block: BlockGuard | None = None
        self._ended = False  # the program has given it back on purpose, which is no loss
        self._guards = tuple(map(self._copy_guard, handles))
        self._subscription = runtime.listen(self._on_notification, on_close=self._on_lost)
        self._subscribe()

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self._what}, {'held' if self.is_held else 'not held'}>"

    @property
    def guards(self) -> tuple[Guard, ...]:
        """The guards that stand for it in a request."""
        return self._guards

    @property
    def is_held(self) -> bool:
        """Whether it is held, by this machine's clock. Only a guard protects against a pause right after this check."""
        return not self._ended and not self._runtime.closed and all(map(self._get_is_held, self._handles))

    @property
    def lost(self) -> Event:
        """Set when it is lost or the client is closed, but not when it is given back."""
        if not self.is_held and not self._ended:
            self._lost.set()
        return self._lost

    def check(self) -> None:
        """Raises a LostError unless it is held."""
        if not self.is_held:
            raise self._loss()

    async def release(self, *, timeout: Duration | None = None) -> None:
        """Gives it back; a second call does nothing. Raises a LostError if it had been lost.

        It is not held from the call on. After an error or a cancellation it is given back in the background.
        """
        milliseconds = request_timeout(timeout)
        if self._runtime.forked:
            self._runtime.check()
        try:
            if not self._ended and not await self._finish(milliseconds, confirm=True, quietly=False):
                raise self._loss()
        finally:
            self._drop()

    async def __aenter__(self: HeldType) -> HeldType:
        if self._block is not None:
            raise RuntimeError(f"{self._what} is already in use by a `with` block")
        after_block(self, self._drop)
        self._begin_block()
        return self

    @guarded_exit
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> bool | None:
        return await self._end_block(error)

    def _copy_guard(self, handle: Handle) -> Guard:
        with self._runtime.borrow(handle):
            return guard_of(self._get_guard(handle)[0])

    def _warn_if_dropped(self) -> None:
        self._finalise = functools.partial(warn_of_drop, self._runtime, self._what)

    def _subscribe(self) -> None:
        for handle in self._handles:
            with self._runtime.borrow(handle):
                for subscribe, callback in self._notifications:
                    check(subscribe(handle, callback, self._subscription.tag))

    def _on_notification(self, completion: Completion) -> None:
        if completion.kind == N.CONCLAVE_COMPLETION_JEOPARDY:
            self._jeopardy.set()
        elif not self._ended:
            logger.warning("%s was lost", self._what)
            self._on_lost()

    def _on_lost(self) -> None:
        self._finalise = int
        if not self._ended:
            self._lost.set()
            self._interrupt()

    def _interrupt(self) -> None:
        if (block := self._block) is not None:
            block.interrupt()

    def _loss(self) -> LostError:
        if self._ended and not self._lost.is_set():
            return self._lost_error(f"{self._what} has already been given back")
        if self._runtime.closed:
            return self._lost_error(f"{self._what} is no longer held, because the client is closed")
        return self._lost_error(f"{self._what} was lost; another program may have it now")

    def _begin_block(self) -> None:
        if not self.is_held:
            self._drop()
            raise self._loss()
        self._block = BlockGuard()
        self._block.enter()

    async def _end_block(self, error: BaseException | None) -> bool | None:
        """The block's own exception takes precedence over the loss, and so does a cancellation from outside."""
        try:
            block, self._block = self._block, None
            interrupted = block is not None and block.exit(error)
            # A coroutine that is being closed must not wait, and a forked child has nothing to give back.
            if isinstance(error, GeneratorExit) or self._runtime.forked or (self._ended and not interrupted):
                return None
            if interrupted:
                return await self._after_interruption()
            await self._after_block(error)
            return None
        finally:
            self._drop()

    async def _after_interruption(self) -> bool | None:
        await self._after_block(self._loss())
        raise self._loss()

    async def _after_block(self, error: BaseException | None) -> None:
        kept = await self._finish(N.CONCLAVE_DEFAULT_TIMEOUT, confirm=error is None or isinstance(error, Exception), quietly=True)
        if not kept and error is None:
            raise self._loss()

    async def _finish(self, timeout: int, confirm: bool, quietly: bool) -> bool:
        """Gives it back, and returns whether it was held until now."""
        kept = await self._end(confirm)
        await self._give_back_or_log(timeout, quietly or not kept)
        return kept

    async def _end(self, confirm: bool = True) -> bool:
        """Stops reporting a loss, and returns whether it was held until now."""
        kept = self.is_held
        self._ended = True
        if kept and confirm:
            kept = await self._confirm()
        if not kept:
            self._lost.set()
        return kept

    async def _confirm(self) -> bool:
        """Asks the server, since the news of a deleted key or a revoked lease may still be on its way.

        The read ends before the lease can expire, so a refusal is never the effect of its own delay. Without an answer, the clock's
        verdict stands.
        """
        runtime = self._runtime
        for first in range(0, len(self._guards), _GUARDS_PER_READ):
            options = new_options(N.conclave_range_options, count_only=True)
            set_guards(options, self._guards[first:first + _GUARDS_PER_READ])
            timeout = request_timeout(min(self._certain_for(), _CONFIRM_SECONDS))
            try:
                await runtime.request(N.conclave_get_async, (runtime.client, c_bytes(self._guards[first].key, "key"), options, timeout), bool)
            except Error as error:
                return not isinstance(error, FencedError)
        return True

    def _certain_for(self) -> float:
        return _CONFIRM_SECONDS

    async def _give_back_or_log(self, timeout: int, quietly: bool) -> None:
        try:
            await self._give_back(timeout)
        except Error as error:
            if not quietly:
                raise
            self._log_failed_release(error)

    def _log_failed_release(self, error: Error) -> None:
        if not self._lost.is_set():
            logger.warning("%s is being given back in the background: %s", self._what, error)

    async def _give_back(self, timeout: int) -> None:
        """Waits for what `_drop` would do in the background."""

    def _drop(self) -> None:
        """Gives it back without waiting. May be repeated."""
        self._finalise = int
        for handle in self._handles:
            handle.close()
        self._subscription.close()


class SingleHeld(Held):
    """Something held that has exactly one guard."""

    @property
    def guard(self) -> Guard:
        """Stands for it in a request, also in one of another program."""
        return self._guards[0]

    @property
    def token(self) -> int:
        """The fencing token, which grows from holder to holder."""
        return self._guards[0].create_revision


class RenewedHeld(Held):
    """Something held whose remaining time is known."""

    _get_certain_for: ClassVar[Any]

    @property
    def certain_for(self) -> float:
        """The seconds for which it is certainly held if nothing more is heard from the cluster; 0 once it is not held."""
        return self._certain_for() if self.is_held else 0.0

    def _certain_for(self) -> float:
        milliseconds: int = min(map(self._get_certain_for, self._handles))
        return milliseconds / 1000


class WarnedHeld(RenewedHeld):
    """Something held that warns before it is lost."""

    @property
    def jeopardy(self) -> Event:
        """Set, for good, once no renewal was acknowledged for half a TTL: the time to step down."""
        return self._jeopardy
