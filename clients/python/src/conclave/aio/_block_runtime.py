"""What `async with` blocks need from asyncio. The blocking form has a file of the same name."""
import asyncio
import functools
import sys
from collections.abc import Callable
from typing import Any, TypeVar, cast

from .._statements import entering

Function = TypeVar("Function", bound=Callable[..., object])


def current_owner() -> object:
    """The caller of `acquire` or `release`."""
    try:
        return asyncio.current_task()
    except RuntimeError:  # a thread without an event loop
        return None


def must_be_awaited(method: Function) -> Function:
    """Keeps the method's name in `self._unawaited` from its call until it begins to run."""
    async def run(self: Any, *arguments: object, **keywords: object) -> object:
        self._unawaited = None
        return await cast(Any, method)(self, *arguments, **keywords)

    @functools.wraps(method)
    def call(self: Any, *arguments: object, **keywords: object) -> object:
        self._unawaited = method.__name__
        return run(self, *arguments, **keywords)

    run.__qualname__ = method.__qualname__  # for Python's own warning
    return cast(Function, call)


def after_block(manager: object, cleanup: Callable[[], object], exit: Callable[..., object] | None = None) -> bool:
    """For `__aenter__`: makes the entering statement call `exit` in place of `__aexit__`. Returns False if there is no statement.

    A cancellation arrives only at an await, so `__aexit__` always begins and `cleanup` is not needed.
    """
    if (statement := entering(manager, sys._getframe(1).f_back)) is None:
        return False
    statement.exit = exit
    return True
