"""Work queues."""
import builtins
import contextlib
import ctypes
import itertools
import weakref
from collections.abc import AsyncIterator, Iterable
from typing import Any

from .. import _native as N
from .. import _recipe_convert as convert
from .._checks import choice, flag, integer, option_millis, required_text, seconds_or_none, several, wrong_type
from .._connection import logger
from .._convert import Data, Duration, GuardLike, c_bytes, c_guard, c_text, request_timeout, wait_timeout
from .._handles import Handle
from .._recipe_convert import Completion
from .._recipe_types import ItemLostError, ItemState, NewItem, Pushed, QueueCounts, QueuedItem
from ..errors import DeadlineExceededError, Error, HeldError, NoSpaceError, error_for
from ._base import RecipeBase
from ._item import Item
from ._runtime import Runtime, sleep

_STATE_NUMBERS = {state.value: number for number, state in convert.ITEM_STATES.items()}
_BATCH_MAX = 10_000
_BATCH_SECONDS = 30
_REMINDER_SECONDS = 10.0
_PAUSE_WHILE_FULL_SECONDS = 1.0


class Queue(RecipeBase):
    """A work queue. An item is handed out until it is acknowledged or dead: by priority, then in the order of the pushes.

        for item in queue:
            with item:
                send(item.body)

    Threads or tasks may share one object.
    """

    def __init__(self, runtime: Runtime, handle: Handle, name: str, retry_delay: int) -> None:
        super().__init__(runtime, handle)
        self._name = name
        self._retry_delay = retry_delay

    def __repr__(self) -> str:
        return f"<Queue {self._name!r}>"

    async def push(self, body: Data, *, id: str | None = None, priority: int = 0, max_attempts: int | None = None,
                   delay: Duration | None = None, timeout: Duration | None = None) -> Pushed:
        """Adds an item, unless one with this `id` is in the queue. After an unknown outcome, push again with the same id.

        A greater `priority` (0 to 99) comes first. The item is dead after `max_attempts` (5). `delay` is between 2 s and a day.
        """
        options = convert.push_options(NewItem(body, id=id, priority=priority, max_attempts=max_attempts, delay=delay))
        arguments = (self._handle, c_bytes(body, "body"), options, request_timeout(timeout))
        return await self._runtime.call(N.conclave_queue_push_async, arguments, convert.pushed)

    async def push_batch(self, items: Iterable[Data | NewItem], *, timeout: Duration = _BATCH_SECONDS) -> int:
        """Adds items in order, up to 64 in one write, and returns how many were new.

        It is not atomic: give the items ids, so that the batch can be pushed again after an error.
        """
        if isinstance(items, (str, bytes, bytearray, memoryview)) or not isinstance(items, Iterable):
            raise wrong_type("items", "a list of bodies or of NewItem", items)
        entries = (item if isinstance(item, NewItem) else NewItem(item) for item in items)
        rows = [N.conclave_new_item(c_bytes(item.body, "body"), ctypes.pointer(convert.push_options(item))) for item in entries]
        arguments = (self._handle, (N.conclave_new_item * len(rows))(*rows), len(rows), request_timeout(timeout))
        return await self._runtime.call(N.conclave_queue_push_batch_async, arguments, convert.number)

    async def take(self, *, timeout: Duration | None = None, hold_for: Duration | None = None) -> Item:
        """Waits for an item, or raises DeadlineExceededError. It is lost after `hold_for` unless it is extended."""
        return await self._take(N.conclave_queue_take_async, option_millis(hold_for, "hold_for"), wait_timeout(timeout), None)

    async def try_take(self, *, hold_for: Duration | None = None, timeout: Duration | None = None) -> Item | None:
        """Takes an item if one is ready, and returns None otherwise. `timeout` limits the request."""
        try:
            return await self._take(N.conclave_queue_try_take_async, option_millis(hold_for, "hold_for"), request_timeout(timeout))
        except HeldError:
            return None

    async def take_batch(self, count: int, *, timeout: Duration | None = None, hold_for: Duration | None = None) -> builtins.list[Item]:
        """Waits for an item, and takes with it those that are ready, up to `count` in all."""
        def adopt(completion: Completion) -> builtins.list[Handle]:
            return [self._runtime.adopt(completion, N.conclave_item_free_unseen, index) for index in range(completion.value)]

        arguments = (self._handle, integer(count, "count", 1, _BATCH_MAX), option_millis(hold_for, "hold_for"), wait_timeout(timeout), None)
        return [self._item(handle) for handle in await self._runtime.call(N.conclave_queue_take_batch_async, arguments, adopt)]

    async def acknowledge_batch(self, items: Iterable[Item], *, timeout: Duration = _BATCH_SECONDS) -> None:
        """Acknowledges items of this queue with few writes. If some were lost, it acknowledges the others and raises ItemLostError.

        Items that were acknowledged or returned before are skipped.
        """
        batch = [item for item in dict.fromkeys(several(items, "items", (Item,))) if not item._ended]
        milliseconds = request_timeout(timeout)
        for item in batch:
            if item._operations and item.is_held:
                await item.acknowledge(timeout=timeout)
        batch = [item for item in batch if not item._ended]
        held = [item for item in batch if item.is_held]
        lost = len(batch) - len(held)
        try:
            for item in held:
                item._ended = True
            with contextlib.ExitStack() as borrows:
                for item in held:
                    borrows.enter_context(self._runtime.borrow(item._handle))
                handles = (ctypes.c_void_p * len(held))(*(item._handle.value for item in held))
                lost += await self._runtime.call(N.conclave_queue_acknowledge_batch_async, (self._handle, handles, len(held), milliseconds),
                                                 convert.number)
        except BaseException as error:
            for item in held:
                item._ended = False
                item._is_in_doubt |= not (isinstance(error, Error) and error.definite)
                if not isinstance(error, Error):
                    item._drop()
            raise
        finally:
            for item in batch:
                if not item.is_held:
                    item._drop()
        if lost and any(item._is_in_doubt for item in batch):
            raise error_for(N.CONCLAVE_UNKNOWN_OUTCOME, f"{lost} of {len(batch)} items of queue {self._name!r} were no longer held; "
                                                        "an earlier acknowledgement may have succeeded, and the others are acknowledged")
        if lost:
            raise ItemLostError(f"{lost} of {len(batch)} items of queue {self._name!r} were no longer held; the others are acknowledged")

    def items(self, *, idle_timeout: Duration | None = None, hold_for: Duration | None = None) -> "Items":
        """Takes one item after the other, until none has come for `idle_timeout`; 0 drains the queue.

        Iterating neither acknowledges nor rejects, so the loop may pass items to other threads or tasks. An item that is not
        acknowledged is rejected when the program no longer refers to it; the loop's variable does until the next item comes.
        """
        wait_timeout(idle_timeout)
        option_millis(hold_for, "hold_for")
        return Items(self, idle_timeout, hold_for)

    def __aiter__(self) -> "Items":
        return self.items()

    async def acknowledge(self, guard: GuardLike, *, timeout: Duration | None = None) -> None:
        """Acknowledges a detached item. Raises FencedError if it has come back meanwhile."""
        await self._runtime.call(N.conclave_queue_acknowledge_async, (self._handle, c_guard(guard), request_timeout(timeout)), None)

    async def reject(self, guard: GuardLike, reason: str = "", *, delay: Duration | None = None, timeout: Duration | None = None) -> None:
        """`Item.reject` for a detached item."""
        milliseconds = self._retry_delay if delay is None else convert.delay_millis(delay, "delay")
        arguments = (self._handle, c_guard(guard), c_text(reason, "reason"), milliseconds, request_timeout(timeout))
        await self._runtime.call(N.conclave_queue_reject_async, arguments, None)

    async def release(self, guard: GuardLike, *, timeout: Duration | None = None) -> None:
        """`Item.release` for a detached item."""
        await self._runtime.call(N.conclave_queue_release_async, (self._handle, c_guard(guard), request_timeout(timeout)), None)

    async def counts(self, *, timeout: Duration | None = None) -> QueueCounts:
        """Counts the items with one read, whose cost does not grow with the queue."""
        return await self._runtime.call(N.conclave_queue_count_async, (self._handle, request_timeout(timeout)), convert.queue_counts)

    async def list(self, state: ItemState | str = ItemState.READY, *, timeout: Duration | None = None) -> AsyncIterator[QueuedItem]:
        """Lists the items of one state, in order. `timeout` applies to each page, and pages may be of different revisions."""
        number, start = choice(state, "state", _STATE_NUMBERS), None
        while True:
            page, start = await self._runtime.call(N.conclave_queue_list_async, (self._handle, number, start, request_timeout(timeout)),
                                                   convert.queue_page)
            for item in page:
                if item.state == state:  # the library lists taken, delayed and returning items together
                    yield item
            if not start:
                return

    async def revive(self, id: str, *, timeout: Duration | None = None) -> None:
        """Makes a dead item ready, with all its attempts. Raises KeyNotFoundError if no item with this id is dead."""
        await self._runtime.call(N.conclave_queue_revive_async, (self._handle, required_text(id, "id"), request_timeout(timeout)), None)

    async def discard(self, id: str, *, timeout: Duration | None = None) -> None:
        """Deletes a dead item. Raises KeyNotFoundError if no item with this id is dead."""
        await self._runtime.call(N.conclave_queue_discard_async, (self._handle, required_text(id, "id"), request_timeout(timeout)), None)

    async def purge(self, *, dead: bool = False, timeout: Duration | None = None) -> int:
        """Deletes the waiting items, or the `dead` ones, and returns how many. Taken items stay. Without `timeout` there is no limit."""
        return await self._runtime.call(N.conclave_queue_purge_async, (self._handle, flag(dead, "dead"), wait_timeout(timeout)), convert.number)

    async def _take(self, function: Any, *arguments: object) -> Item:
        runtime = self._runtime
        return self._item(await runtime.call(function, (self._handle, *arguments),
                                             lambda completion: runtime.adopt(completion, N.conclave_item_free_unseen)))

    def _item(self, handle: Handle) -> Item:
        return Item(self._runtime, handle, self._name, self._retry_delay)


class Items:
    """The iterator of `Queue.items`. It survives a cancellation and a full cluster, and raises ClosedError when the client is closed."""

    def __init__(self, queue: Queue, idle_timeout: Duration | None, hold_for: Duration | None) -> None:
        self._queue = queue
        self._idle_timeout = idle_timeout
        self._hold_for = hold_for
        self._previous: weakref.ref[Item] | None = None
        self._has_reminded = False

    def __aiter__(self) -> "Items":
        return self

    async def __anext__(self) -> Item:
        for tries in itertools.count():
            try:
                item = await self._take()
                break
            except DeadlineExceededError:
                raise StopAsyncIteration from None
            except NoSpaceError as error:
                if tries == 0:
                    logger.warning("cannot take an item until there is room: %s", error)
            await sleep(_PAUSE_WHILE_FULL_SECONDS)
        self._previous = weakref.ref(item)
        return item

    async def _take(self) -> Item:
        """A loop that forgot to settle its last item would keep it in silence for as long as the queue is empty."""
        seconds = seconds_or_none(self._idle_timeout)
        if self._leave_previous() and not self._has_reminded and (seconds is None or seconds > _REMINDER_SECONDS):
            with contextlib.suppress(DeadlineExceededError):
                return await self._queue.take(timeout=_REMINDER_SECONDS, hold_for=self._hold_for)
            seconds = None if seconds is None else seconds - _REMINDER_SECONDS
            if what := self._leave_previous():
                self._has_reminded = True
                logger.warning("%s is still held while its loop waits; unless it was passed on, acknowledge or reject it", what)
        return await self._queue.take(timeout=seconds, hold_for=self._hold_for)

    def _leave_previous(self) -> str | None:
        """Names the previous item if it is neither settled nor in a block. Returning the item would keep it held during the wait."""
        if self._previous is None or (item := self._previous()) is None or not item._is_unattended:
            return None
        item._leave_behind()
        return item._what
