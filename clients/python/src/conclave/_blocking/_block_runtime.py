"""What `with` blocks need from threads. The asyncio form has a file of the same name.

Ctrl-C can arrive after the last line of `__enter__` or before the first line of `__exit__`, where no `try` covers it. A lock object
that lives on would then stay held. But the `with` statement looks up `__exit__` before it calls `__enter__`, and keeps the result
exactly as long as the statement runs. `guarded_exit` makes that result an object with a finaliser.
"""
import functools
import threading
import weakref
from collections.abc import Callable
from typing import Any, TypeVar, cast

from .._handles import finaliser

Function = TypeVar("Function", bound=Callable[..., object])

_thread = threading.local()


def current_owner() -> object:
    """Tells the users of a shared object apart."""
    return threading.current_thread()


class _Statement:
    __del__ = finaliser
    _finalise: Callable[[], object] = int


def _run_exit(function: Callable[..., object], manager: object, statement: weakref.ref[_Statement], *exception: object) -> object:
    result = function(manager, *exception)
    # A finaliser that runs bytecode would swallow a Ctrl-C.
    setattr(statement(), "_finalise", int)
    return result


class _Exit:
    def __init__(self, function: Callable[..., object]) -> None:
        self._function = function

    def __get__(self, manager: object, kind: object = None) -> object:
        if manager is None:
            return self._function
        # Only the partial refers to the statement strongly. It has no frame, so no traceback keeps the statement alive.
        statement = _Statement()
        bound: Any = functools.partial(_run_exit, self._function, manager, weakref.ref(statement))
        bound.statement = statement
        _thread.latest = (id(manager), weakref.ref(statement))
        return bound


def guarded_exit(function: Function) -> Function:
    """Decorates the `__exit__` of a class whose `__enter__` calls `after_block`."""
    return cast(Function, _Exit(function))


def after_block(manager: object, cleanup: Callable[[], object]) -> None:
    """Calls `cleanup` when the `with` statement that is entering `manager` ends and its `__exit__` has not returned."""
    looked_up, reference = _thread.__dict__.pop("latest", (None, None))
    if looked_up == id(manager) and (statement := reference()) is not None:
        statement._finalise = cleanup
