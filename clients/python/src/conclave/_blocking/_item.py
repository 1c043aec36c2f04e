# Generated from aio/_item.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""An item that a work queue has handed out."""
import functools
import traceback
from typing import Any

from .. import _native as N
from .._checks import millis, several
from .._connection import logger
from .._convert import Duration, c_text, from_bytes, from_text, guard_of, request_timeout
from .._handles import Handle
from .._recipe_convert import delay_millis, time_of
from .._recipe_types import ItemLostError, Pushed
from .._transactions import Compare, Delete, Push, Put, Txn, c_txn
from .._types import Guard
from ..errors import DefiniteError, Error, FencedError, LostError, error_for
from ._held import RenewedHeld, SingleHeld
from ._runtime import Runtime

_REASON_MAX = 500
_CANCELLED_ITEMS_MAX = 10_000
_NOT_ACKNOWLEDGED = "%s was not acknowledged and returns to the queue; use `with item:` or item.acknowledge()"


def _reason_of(error: BaseException) -> bytes:
    text = "".join(traceback.format_exception_only(type(error), error)).strip()
    return text[:_REASON_MAX].replace("\0", "\\0").encode(errors="backslashreplace")


def _on_drop(runtime: Runtime, handle: Handle, what: str, retry_delay: int) -> None:
    if runtime.closed:
        return
    handle.free_with(N.conclave_item_free)
    runtime.close_after(N.conclave_item_reject_async, handle, (b"the consumer did not acknowledge it", retry_delay, N.CONCLAVE_DEFAULT_TIMEOUT))
    logger.warning(_NOT_ACKNOWLEDGED, what)


class Item(RenewedHeld, SingleHeld):
    """An item that this program, and no other, works on. It stays in the queue until it is acknowledged.

    `with item:` acknowledges it at the end of the block. An Exception rejects it, which counts as an attempt; Ctrl-C or SystemExit
    releases it, which does not. A cancellation counts unless it is this client's first of the item. Its loss raises ItemLostError from
    the block. `attempt` counts from 1.

    Any thread or task may use it. Without a block it stays held as long as the program refers to it.
    """

    _lost_error = ItemLostError
    _get_guard = N.conclave_item_guard
    _get_is_held = N.conclave_item_is_held
    _get_certain_for = N.conclave_item_certain_for_ms
    _notifications = ((N.conclave_item_on_lost, N.conclave_complete_lost),)

    _had_block = False
    _is_in_doubt = False  # an acknowledgement had an unknown outcome
    _unconfirmed: Any = None  # the C function whose outcome was unknown
    _is_left_behind = False
    _operations: tuple[Compare | Put | Delete | Push, ...] = ()  # the last that an acknowledgement was given

    def __init__(self, runtime: Runtime, handle: Handle, queue: str, retry_delay: int) -> None:
        with runtime.borrow(handle):
            self.id = from_text(N.conclave_item_id(handle))
            self.attempt: int = N.conclave_item_attempt(handle)
            self.max_attempts: int = N.conclave_item_attempts_max(handle)
            self.priority: int = N.conclave_item_priority(handle)
            self.pushed_at = time_of(N.conclave_item_pushed_unix_ms(handle))
            self.pushed_by = from_text(N.conclave_item_pushed_by(handle))
            self._body = from_bytes(N.conclave_item_body(handle))
        self._handle = handle
        self._retry_delay = retry_delay
        super().__init__(runtime, [handle], f"item {self.id!r} of queue {queue!r}")

    def __reduce__(self) -> Any:
        raise TypeError(f"cannot copy or pickle {self._what}; send item.body to the other process, and acknowledge the item in this one")

    @property
    def body(self) -> bytes:
        """What was pushed."""
        self._count_drop_as_attempt()
        return self._body

    @property
    def text(self) -> str:
        """The body, decoded as UTF-8."""
        return self.body.decode()

    def extend(self, duration: Duration) -> None:
        """Holds an item that was taken with `hold_for` for `duration` from now on. Raises ItemLostError if it is too late."""
        if (milliseconds := millis(duration, "duration")) == 0:
            raise ValueError("duration must be more than zero")
        self.check()
        N.conclave_item_extend(self._handle, milliseconds)

    def acknowledge(self, *operations: Compare | Put | Delete | Push, timeout: Duration | None = None) -> list[Pushed]:
        """Removes the item from the queue, and applies `operations` in the same write: all of them, once, or nothing.

        From then on the item leaves only with these operations. A call without any uses them, as the end of its block does, and a
        call with others replaces them. Returns the result of each Push.

        Raises ItemLostError if it is no longer held. After another conclave error it is still held: call again. That includes
        ConditionFailedError, if a Compare does not hold.
        """
        try:
            self._operations = operations or self._operations
            given: tuple[Compare | Put | Delete | Push, ...] = several(self._operations, "operations", (Compare, Put, Delete, Push))
            ids = [str(each.id) for each in given if isinstance(each, Push)]
            conditions = [each for each in given if isinstance(each, Compare)]
            txn = c_txn(Txn(conditions, [each for each in given if not isinstance(each, Compare)])) if given else None
            pushed: list[Pushed] = self._settle(
                N.conclave_item_acknowledge_async, txn, request_timeout(timeout),
                decode=lambda _: [Pushed(id, N.conclave_item_push_was_new(self._handle, at)) for at, id in enumerate(ids)])
            return pushed
        except Error as error:
            self._is_in_doubt |= not error.definite and not isinstance(error, LostError)
            raise
        except BaseException as error:
            self._is_in_doubt |= not isinstance(error, Exception)  # it was cancelled, perhaps after it was sent
            raise

    def reject(self, reason: str = "", *, delay: Duration | None = None, timeout: Duration | None = None) -> None:
        """Returns the item after `delay` (2 s to a day; default: the queue's `retry_delay`). It is dead if this was its last attempt."""
        milliseconds = self._retry_delay if delay is None else delay_millis(delay, "delay")
        self._settle(N.conclave_item_reject_async, c_text(reason, "reason"), milliseconds, request_timeout(timeout))

    def release(self, *, timeout: Duration | None = None) -> None:
        """Returns the item at once, and this attempt does not count. Does nothing if it was acknowledged or returned before."""
        if not self._ended and self._unconfirmed is not N.conclave_item_release_async:
            self._settle(N.conclave_item_release_async, request_timeout(timeout))

    def detach(self, ttl: Duration, *, timeout: Duration | None = None) -> Guard:
        """Keeps the item out of the queue for `ttl`, whatever becomes of this program.

        Any program can pass the guard to `Queue.acknowledge`, `reject` or `release`, or renew its lease.
        """
        if self._operations:
            raise ValueError(f"{self._what} cannot be detached, because it would be acknowledged without its operations")
        guard: Guard = self._settle(N.conclave_item_detach_async, millis(ttl, "ttl"), request_timeout(timeout),
                                          decode=lambda completion: guard_of(N.conclave_guard.from_address(completion.object)))
        return guard

    def _settle(self, function: Any, *arguments: object, decode: Any = None) -> Any:
        """Calls a function that ends the hold on the item, unless it fails."""
        self._runtime.check()
        if self._ended:
            raise self._loss()
        try:
            if not self._handle:
                raise error_for(N.CONCLAVE_FENCED)
            self._ended = True
            return self._runtime.call(function, (self._handle, *arguments), decode)
        except FencedError as error:
            self._ended = False
            self._lost.set()
            if self._is_in_doubt:
                raise error_for(N.CONCLAVE_UNKNOWN_OUTCOME, str(self._loss())) from error
            if function is self._unconfirmed:
                raise error_for(N.CONCLAVE_UNKNOWN_OUTCOME, f"{self._what} is no longer held; the earlier call may have succeeded") from error
            raise self._loss() from None
        except Error as error:
            self._ended = False
            if not error.definite:
                self._unconfirmed = function
            raise
        except BaseException as error:
            self._drop()
            self._ended = False
            if not isinstance(error, Exception):  # it was cancelled, perhaps after it was sent
                self._unconfirmed = function
            raise
        finally:
            if not self.is_held:
                self._drop()

    def _loss(self) -> LostError:
        if self._ended and not self._lost.is_set():
            return ItemLostError(f"{self._what} has already been acknowledged or returned")
        if self._is_in_doubt:
            return ItemLostError(f"{self._what} is no longer held; an earlier acknowledgement may have succeeded")
        return ItemLostError(f"{self._what} was lost and will be handed out again")

    def _on_lost(self) -> None:
        if self._is_left_behind and self._is_unattended and self._runtime.closed and not self._runtime.forked:
            logger.warning(_NOT_ACKNOWLEDGED, self._what)
        self._count_loss_as_attempt()
        super()._on_lost()

    def _drop(self) -> None:
        self._count_loss_as_attempt()
        super()._drop()

    def _count_loss_as_attempt(self) -> None:
        """Freeing an item as unseen would refund the attempt even after its loss, and one that always overruns would never be dead."""
        if not self._runtime.closed and not N.conclave_item_is_held(self._handle):
            self._handle.free_with(N.conclave_item_free)

    def _count_drop_as_attempt(self) -> None:
        """Otherwise an item that makes its worker fail every time would never be dead."""
        if self._handle and not self._had_block:
            self._finalise = functools.partial(_on_drop, self._runtime, self._handle, self._what, self._retry_delay)

    def _begin_block(self) -> None:
        self._had_block, self._finalise = True, int
        super()._begin_block()

    def _after_block(self, error: BaseException | None) -> None:
        if error is None:
            try:
                self.acknowledge()
            except (DefiniteError, TypeError, ValueError) as refusal:
                self._after_block(refusal)  # as an attempt, or operations that always fail would be tried for ever
                raise
            return
        try:
            if self._counts_as_attempt(error):
                self._settle(N.conclave_item_reject_async, _reason_of(error), self._retry_delay, N.CONCLAVE_DEFAULT_TIMEOUT)
            else:
                self.release()
        except Error as failure:
            logger.info("%s returns to the queue in the background: %s", self._what, failure)

    def _counts_as_attempt(self, error: BaseException) -> bool:
        """A timeout around the block and a shutdown raise the same cancellation. But a client that shuts down does not take the item again."""
        if isinstance(error, (Exception, KeyboardInterrupt, SystemExit)):
            return isinstance(error, Exception)
        cancelled, key = self._runtime.cancelled_items, (self._what, self.pushed_at)
        if key in cancelled:
            return True
        cancelled[key] = None
        if len(cancelled) > _CANCELLED_ITEMS_MAX:
            cancelled.popitem(last=False)
        return False

    @property
    def _is_unattended(self) -> bool:
        return not (self._had_block or self._ended or self._lost.is_set())

    def _leave_behind(self) -> None:
        """The loop that gave this item asks for the next one. The item stays held, since the loop may have passed it on."""
        self._is_left_behind = True
        self._count_drop_as_attempt()
