"""What `async with` blocks need from asyncio. The blocking form has a file of the same name."""
import asyncio
from collections.abc import Callable
from typing import TypeVar

Function = TypeVar("Function", bound=Callable[..., object])


def current_owner() -> object:
    """Tells the users of a shared object apart."""
    try:
        return asyncio.current_task()
    except RuntimeError:  # a thread without an event loop
        return None


def guarded_exit(function: Function) -> Function:
    """A cancellation arrives only at an await, so `__aexit__` always begins and needs no guard."""
    return function


def after_block(manager: object, cleanup: Callable[[], object]) -> None:
    """Does nothing, for the same reason."""
