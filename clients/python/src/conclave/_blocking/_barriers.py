# Generated from aio/_barriers.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Barriers, latches and counters."""
from .. import _native as N
from .. import _recipe_convert as convert
from .._checks import integer, signed
from .._convert import Duration, request_timeout, wait_timeout
from .._handles import Handle
from ._acquirable import Acquirable
from ._base import RecipeBase
from ._locks import Hold, take_hold
from ._runtime import Runtime

COUNT_MAX = 2**32 - 1


class Barrier(RecipeBase):
    """A gate that is open until a program closes it. It stays closed when that program ends."""

    def close(self, *, timeout: Duration | None = None) -> None:
        """Closes the gate for all programs."""
        self._runtime.call(N.conclave_barrier_close_async, (self._handle, request_timeout(timeout)), None)

    def open(self, *, timeout: Duration | None = None) -> None:
        """Opens the gate for all programs."""
        self._runtime.call(N.conclave_barrier_open_async, (self._handle, request_timeout(timeout)), None)

    def wait(self, *, timeout: Duration | None = None) -> None:
        """Waits until the gate is open, or raises DeadlineExceededError."""
        self._runtime.call(N.conclave_barrier_wait_async, (self._handle, wait_timeout(timeout), None), None)


class Latch(RecipeBase):
    """A gate that opens when it has been counted down to zero, and stays open until it is reset."""

    def count_down(self, by: int = 1, *, timeout: Duration | None = None) -> int:
        """Counts down, exactly once, and returns what is left."""
        arguments = (self._handle, integer(by, "by", 0, COUNT_MAX), request_timeout(timeout))
        return self._runtime.call(N.conclave_latch_count_down_async, arguments, convert.number)

    def wait(self, *, timeout: Duration | None = None) -> None:
        """Waits until the gate is open, or raises DeadlineExceededError."""
        self._runtime.call(N.conclave_latch_wait_async, (self._handle, wait_timeout(timeout), None), None)

    def reset(self, count: int, *, timeout: Duration | None = None) -> None:
        """Begins again at `count`."""
        self._runtime.call(N.conclave_latch_reset_async, (self._handle, integer(count, "count", 0, COUNT_MAX), request_timeout(timeout)), None)


class Counter(RecipeBase):
    """A signed 64-bit number that programs add to."""

    def get(self, *, timeout: Duration | None = None) -> int:
        """Reads the number."""
        return self._runtime.call(N.conclave_counter_get_async, (self._handle, request_timeout(timeout)), convert.number)

    def add(self, delta: int = 1, *, timeout: Duration | None = None) -> int:
        """Adds `delta`, exactly once, and returns the sum."""
        return self._runtime.call(N.conclave_counter_add_async, (self._handle, signed(delta, "delta"), request_timeout(timeout)), convert.number)

    def set(self, value: int, *, timeout: Duration | None = None) -> None:
        """Replaces the number."""
        self._runtime.call(N.conclave_counter_set_async, (self._handle, signed(value, "value"), request_timeout(timeout)), None)


class _Presence(Hold):
    """A place in a double barrier. Giving it back waits for the other parties."""

    def __init__(self, runtime: Runtime, handle: Handle, what: str, barrier: Handle, timeout: Duration | None) -> None:
        self._barrier = barrier
        self._timeout = timeout
        super().__init__(runtime, [handle], what)

    def release(self, *, timeout: Duration | None = None) -> None:
        milliseconds = wait_timeout(self._timeout if timeout is None else timeout)
        try:
            if self._ended:
                return
            if not self._end():
                raise self._loss()
            self._runtime.call(N.conclave_double_barrier_leave_async, (self._barrier, self._handles[0], milliseconds, None), None)
        finally:
            self._drop()

    def _after_block(self, error: BaseException | None) -> None:
        if error is None:
            self.release()
        else:
            super()._after_block(error)


class DoubleBarrier(Acquirable[Hold]):
    """Lets a number of parties begin and end together: `with barrier:` waits for all of them at both ends of the block.

    A party that dies or raises an exception counts as having left, and waits for nobody.
    """

    def enter(self, *, timeout: Duration | None = None) -> Hold:
        """Waits until all parties are inside."""
        return self.acquire(timeout=timeout)

    def leave(self, *, timeout: Duration | None = None) -> None:
        """Leaves, and waits until all parties have left."""
        self.release(timeout=timeout)

    def _wait(self, timeout: int) -> Hold:
        handle = take_hold(self._runtime, N.conclave_double_barrier_enter_async, (self._handle, timeout, None))
        return _Presence(self._runtime, handle, self._what, self._handle, self._timeout)
