"""Elections and the leader loop."""
import contextlib
from collections.abc import Awaitable, Callable
from typing import TypeVar

from .. import _native as N
from .. import _recipe_convert as convert
from .._checks import flag, wrong_type
from .._connection import logger
from .._convert import Data, Duration, GuardLike, c_bytes, c_guard, request_timeout, to_bytes
from .._handles import Handle
from .._recipe_convert import Completion
from .._recipe_types import Leader, LeadershipLostError
from ..errors import (DeadlineExceededError, Error, FencedError, LeaseNotFoundError, LostError, NotSentError, SessionExpiredError,
                      UnavailableError, UnknownOutcomeError, check, error_for)
from ._acquirable import Acquirable
from ._base import RecipeBase
from ._feed import Feed
from ._held import SingleHeld, WarnedHeld
from ._runtime import Event, Runtime, Stream, resolve, sleep

T = TypeVar("T")

_Step = Handle | bool  # of the leader loop: the leadership of a new term, or whether the loop has ended

_OUTAGE_ERRORS = (NotSentError, UnavailableError, UnknownOutcomeError, SessionExpiredError)
# These are the work's own errors if the program still leads, and effects of the loss otherwise.
_LOSS_ERRORS = (FencedError, LostError, LeaseNotFoundError, DeadlineExceededError)
_CAMPAIGN_PAUSE_SECONDS = 0.1


class Leadership(WarnedHeld, SingleHeld):
    """The leadership that this program holds. Its loss raises LeadershipLostError from its block."""

    _lost_error = LeadershipLostError
    _get_guard = N.conclave_leadership_guard
    _get_is_held = N.conclave_leadership_is_leader
    _get_certain_for = N.conclave_leadership_certain_for_ms
    _notifications = ((N.conclave_leadership_on_lost, N.conclave_complete_lost),
                      (N.conclave_leadership_on_jeopardy, N.conclave_complete_jeopardy))

    async def proclaim(self, value: Data, *, timeout: Duration | None = None) -> None:
        """Changes the value that others see. Raises FencedError if this program no longer leads."""
        arguments = (self._handles[0], c_bytes(value, "value"), request_timeout(timeout))
        if self._ended:
            raise error_for(N.CONCLAVE_FENCED, str(self._loss()))
        await self._runtime.call(N.conclave_leadership_proclaim_async, arguments, None)

    async def resign(self, *, timeout: Duration | None = None) -> None:
        """The same as `release`."""
        await self.release(timeout=timeout)

    async def _give_back(self, timeout: int) -> None:
        await self._runtime.call(N.conclave_leadership_resign_async, (self._handles[0], timeout), None)


class _Term(Leadership):
    """A leadership of the library's leader loop, which confirms it and resigns after the block."""

    has_resigned = False
    _watches_jeopardy = False

    def __init__(self, runtime: Runtime, handle: Handle, what: str, stop_in_jeopardy: bool) -> None:
        self._stop_in_jeopardy = stop_in_jeopardy
        super().__init__(runtime, [handle], what)

    @property
    def jeopardy(self) -> Event:
        self._watches_jeopardy = True
        return self._jeopardy

    @property
    def is_held(self) -> bool:
        return not self._lost.is_set() and super().is_held

    @property
    def has_stepped_down(self) -> bool:
        """The event stays set after the cluster has recovered. Work that never asked for it has not returned because of it."""
        return self._jeopardy.is_set() and (self._watches_jeopardy or self._stop_in_jeopardy)

    def _on_notification(self, completion: Completion) -> None:
        super()._on_notification(completion)
        if self._stop_in_jeopardy:
            self._on_lost()

    async def release(self, *, timeout: Duration | None = None) -> None:
        try:
            await super().release(timeout=timeout)
        finally:
            self.has_resigned = self._ended and not self._lost.is_set()

    async def _after_block(self, error: BaseException | None) -> None:
        await self._end(confirm=False)


def _consists_of(error: BaseException, kinds: tuple[type[Error], ...]) -> bool:
    """Also looks into the group of exceptions that a TaskGroup raises."""
    if isinstance(error, BaseExceptionGroup):
        return all(_consists_of(member, kinds) for member in error.exceptions)
    return isinstance(error, kinds)


async def _stop_loop(steps: Stream[_Step]) -> None:
    """Ends the leader loop after its work has returned, and waits until it has resigned."""
    steps.cancel()
    with contextlib.suppress(Error):
        while True:
            N.conclave_tag_answer(steps.tag, None)
            await steps.next()


class Campaign(Acquirable[Leadership]):
    """A candidacy, which begins with its `with` block or with `acquire`. The end of the block resigns."""

    def __init__(self, runtime: Runtime, handle: Handle, what: str, timeout: Duration | None, value: Data) -> None:
        super().__init__(runtime, handle, what, timeout)
        self._value = to_bytes(value, "value")

    async def _wait(self, timeout: int) -> Leadership:
        runtime = self._runtime
        handle = await runtime.call(N.conclave_election_campaign_async, (self._handle, c_bytes(self._value, "value"), timeout, None),
                                    lambda completion: runtime.adopt(completion, N.conclave_leadership_free))
        return Leadership(runtime, [handle], self._what)


class Observation(Feed[Leader | None]):
    """The present leader, and then each new leader and each proclamation. None means that nobody leads."""

    def __init__(self, runtime: Runtime, election: Handle) -> None:
        super().__init__(runtime, None)
        self._subscription = runtime.listen(self._on_leader, on_close=self._wake)
        self._handle = runtime.create(N.conclave_election_observe, (election, N.conclave_complete_leader, self._subscription.tag),
                                      N.conclave_observation_free)

    def close(self) -> None:
        """Ends the iteration, also in another thread or task."""
        super().close()
        self._handle.close()
        self._subscription.close()

    def _on_leader(self, completion: Completion) -> None:
        if completion.code:
            self._end(error_for(completion.code, completion.message))
        else:
            self._push(convert.leader(completion))


class Election(RecipeBase):
    """Programs of which one leads. Candidates lead in the order of their arrival."""

    def __init__(self, runtime: Runtime, handle: Handle, name: str) -> None:
        super().__init__(runtime, handle)
        self._what = f"the leadership of {name!r}"

    def campaign(self, value: Data = "", *, timeout: Duration | None = None) -> Campaign:
        """`with election.campaign(value) as leadership:` waits until this program leads. Others then see `value`."""
        return Campaign(self._runtime, self._handle, self._what, timeout, value)

    async def run(self, work: Callable[[Leadership], Awaitable[T]], value: Data = "", *, stop_in_jeopardy: bool = False) -> T:
        """Campaigns and calls `work(leadership)`, again after each loss of the leadership. Outages do not end the loop.

        In asyncio the loss cancels `work`; a blocking `work` must watch `leadership.lost` and return. With `stop_in_jeopardy` the
        leadership counts as lost from `jeopardy` on, which leaves `work` half a TTL to end before another program can lead.

        The loop also campaigns again if `work` returns on `leadership.jeopardy`, raises the error of an outage (NotSentError,
        UnavailableError, UnknownOutcomeError, SessionExpiredError), or raises a FencedError or LostError after the loss. Otherwise
        it resigns, and returns the result of `work` or raises its exception.
        """
        if not callable(work):
            raise wrong_type("work", "a function", work)
        runtime = self._runtime  # a child that the work forks must not campaign
        arguments = (self._handle, c_bytes(value, "value"), flag(stop_in_jeopardy, "stop_in_jeopardy"))
        while True:
            with runtime.stream(self._read_step) as steps:
                steps.begin(N.conclave_election_run_begin, arguments)
                if (finished := await self._serve_terms(steps, work, stop_in_jeopardy)) is not None:
                    return finished[0]
                await _stop_loop(steps)
            await sleep(_CAMPAIGN_PAUSE_SECONDS)

    async def leader(self, *, timeout: Duration | None = None) -> Leader | None:
        """Reads the leader. Returns None if nobody leads."""
        return await self._runtime.call(N.conclave_election_leader_async, (self._handle, request_timeout(timeout)), convert.leader)

    def observe(self) -> Observation:
        """Follows the leaders from now on."""
        return Observation(self._runtime, self._handle)

    async def proclaim(self, guard: GuardLike, value: Data, *, timeout: Duration | None = None) -> None:
        """`Leadership.proclaim` for any program that has the leader's guard."""
        arguments = (self._handle, c_guard(guard), c_bytes(value, "value"), request_timeout(timeout))
        await self._runtime.call(N.conclave_election_proclaim_async, arguments, None)

    def _read_step(self, completion: Completion) -> _Step:
        if completion.code:
            raise error_for(completion.code, completion.message)
        if completion.kind == N.CONCLAVE_COMPLETION_TERM:
            return self._runtime.adopt(completion, N.conclave_leadership_free)
        return bool(completion.last)

    async def _serve_terms(self, steps: Stream[_Step], work: Callable[[Leadership], Awaitable[T]], stop_in_jeopardy: bool) -> tuple[T] | None:
        """Returns None if the work ended unfinished, which the library's loop would take for success if the leadership survived."""
        result: T
        handle = await self._next_term(steps)
        while handle is not None:
            term = _Term(self._runtime, handle, self._what, stop_in_jeopardy)
            try:
                async with term:
                    result = await resolve(work(term))
            except GeneratorExit:
                raise
            except BaseException as error:
                if not _consists_of(error, _OUTAGE_ERRORS + _LOSS_ERRORS):
                    await _stop_loop(steps)
                    raise
                if term.has_stepped_down or not _consists_of(error, _LOSS_ERRORS):
                    logger.warning("%s ended in an outage; campaigning again: %r", self._what, error)
                    return None
                if (handle := await self._after_term(steps, term)) is None:
                    raise
            else:
                if term.has_stepped_down:
                    logger.warning("%s ended in jeopardy; campaigning again", self._what)
                    return None
                handle = await self._after_term(steps, term)
        return (result,)

    async def _next_term(self, steps: Stream[_Step]) -> Handle | None:
        """Returns None when the loop has ended."""
        while (step := await steps.next()) is False:  # the work learns of a loss through its leadership
            pass
        return step if isinstance(step, Handle) else None

    async def _after_term(self, steps: Stream[_Step], term: _Term) -> Handle | None:
        """The library campaigns again if the leadership was lost, and otherwise resigns."""
        if term.has_resigned:
            await _stop_loop(steps)
            return None
        check(N.conclave_tag_answer(steps.tag, None))
        return await self._next_term(steps)
