"""Partitions: named parts that the live members of a group share evenly."""
import weakref
from types import TracebackType

from .. import _native as N
from .._connection import logger
from .._convert import Duration, from_text, request_timeout, wait_timeout
from .._handles import Handle
from .._recipe_convert import Completion
from .._recipe_types import PartLostError
from .._statements import guarded_exit
from ..errors import ClosedError, Error
from ._block_runtime import after_block
from ._held import SingleHeld
from ._runtime import Event, Runtime

# Leaving may take this much longer than the release timeout.
_LEAVE_MARGIN_SECONDS = 5


class Part(SingleHeld):
    """A part that this member owns. Work on it until `stopping` is set, and then release it, within `release_timeout`, for its next owner.

    `with part:` releases it at the end of the block, and raises PartLostError if it was lost. In asyncio `stopping` cancels the block,
    which then ends without an exception unless the part was lost.
    """

    _lost_error = PartLostError
    _get_guard = N.conclave_part_guard
    _get_is_held = N.conclave_part_is_held
    _notifications = ((N.conclave_part_on_stop, N.conclave_complete_stop),)

    def __init__(self, runtime: Runtime, handle: Handle, group: "Partitions") -> None:
        with runtime.borrow(handle):
            self.name = from_text(N.conclave_part_name(handle))
        self._group = group  # a group that is freed gives up its parts
        self._stopping = Event()
        self._is_watched = False
        super().__init__(runtime, [handle], f"part {self.name!r} of {group._name!r}")

    @property
    def stopping(self) -> Event:
        """Set when the part is to move to another member, or is lost."""
        self._is_watched = True
        return self._stopping

    def _on_notification(self, completion: Completion) -> None:
        self._watch_for_loss()
        self._on_lost()

    def _watch_for_loss(self) -> None:
        """The library reports only the stop of a part, and not a loss that follows it."""
        if self.is_held:
            self._runtime.poll_later(self._watch_for_loss)
        elif not self._ended and not self._runtime.closed and any(self._handles):
            hint = " before the program released it; release a part soon after `stopping` is set" if self._stopping.is_set() else ""
            logger.warning("%s was lost%s", self._what, hint)
            self._on_lost()

    def _on_lost(self) -> None:
        if not self.is_held and not self._ended:
            self._lost.set()
        self._stopping.set()
        if not self._ended:
            self._interrupt()

    def _begin_block(self) -> None:
        self._is_watched = True
        super()._begin_block()
        if self._stopping.is_set():
            self._interrupt()

    async def _after_interruption(self) -> bool | None:
        if not self._ended:
            await self._after_block(None)
        return True

    def _drop(self) -> None:
        super()._drop()
        self._stopping.set()


class Partitions:
    """A member of a group, which it joins by asking for its first part. Keep iterating: its share changes with the group.

        with client.partitions("index", shards) as group:
            for part in group:
                threading.Thread(target=work, args=[part]).start()

    The end of the block leaves the group, and `leave` ends the iteration.
    """

    def __init__(self, runtime: Runtime, handle: Handle, name: str, release_seconds: float) -> None:
        self._leave_seconds = release_seconds + _LEAVE_MARGIN_SECONDS
        self._runtime = runtime
        self._handle = handle
        self._name = name
        self._has_left = False
        self._parts: set[weakref.ref[Part]] = set()

    async def next(self, *, timeout: Duration | None = None) -> Part:
        """Waits until this member gets one more part. Raises DeadlineExceededError at the timeout, and ClosedError after `leave`."""
        runtime = self._runtime
        try:
            handle = await runtime.call(N.conclave_partitions_next_async, (self._handle, wait_timeout(timeout), None),
                                        lambda completion: runtime.adopt(completion, N.conclave_part_free))
        except Error:
            if not self._has_left:
                raise
            raise ClosedError(f"this member has left the group {self._name!r}") from None
        part = Part(runtime, handle, self)
        self._parts.add(weakref.ref(part, self._parts.discard))
        return part

    async def leave(self, *, timeout: Duration | None = None) -> None:
        """Leaves for good: sets `stopping` of all parts, and waits until they are released. After an error that goes on in the background."""
        milliseconds = request_timeout(self._leave_seconds if timeout is None else timeout)
        try:
            self._has_left = True
            if self._handle:
                await self._runtime.call(N.conclave_partitions_leave_async, (self._handle, milliseconds), None)
        finally:
            self._handle.close()

    def __aiter__(self) -> "Partitions":
        return self

    async def __anext__(self) -> Part:
        try:
            return await self.next()
        except ClosedError:
            if self._has_left:
                raise StopAsyncIteration from None
            raise

    async def __aenter__(self) -> "Partitions":
        after_block(self, self._handle.close)
        return self

    @guarded_exit
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        try:
            # Nobody would notice that these are to stop, so leaving would wait for their release timeout.
            for reference in self._parts.copy():
                if (part := reference()) is not None and not part._is_watched:
                    part._drop()
                    part._on_lost()
            if not isinstance(error, GeneratorExit) and not self._runtime.closed:
                await self.leave()
        except Error as failure:
            logger.warning("this member is leaving the group %r in the background: %s", self._name, failure)
        finally:
            self._handle.close()
