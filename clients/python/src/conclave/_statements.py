"""Pairs the two ends of a `with` statement, also if they run on different threads or tasks.

Python passes nothing from `__enter__` to `__exit__`. But a `with` statement looks up `__exit__` just before it calls `__enter__`, and
keeps the result exactly as long as it runs; so does contextlib.ExitStack. `guarded_exit` gives each lookup its own Statement, which
`__enter__` then finds.
"""
import functools
import inspect
import sys
import threading
import weakref
from collections.abc import Callable
from types import FrameType
from typing import Any, TypeVar, cast

from ._handles import finaliser

Function = TypeVar("Function", bound=Callable[..., object])

_thread = threading.local()


class Statement:
    """One execution of a `with` statement."""

    __del__ = finaliser
    _finalise: Callable[[], object] = int
    exit: Callable[..., object] | None = None
    """Is called once in place of `__exit__`, with the same arguments."""
    is_scoped = False
    """False for an ExitStack, which a program may drop after `pop_all` in order to keep what it holds."""


def _identity(frame: FrameType) -> object:
    """A reference to the frame would keep its variables alive."""
    return id(frame), id(frame.f_code)


def _run_exit(function: Callable[..., object], reference: weakref.ref[Statement], *arguments: object) -> object:
    # No variable refers to the statement, so no traceback keeps it alive.
    result = (vars(reference()).pop("exit", None) or function)(*arguments)
    # A finaliser that runs bytecode would swallow a Ctrl-C.
    setattr(reference(), "_finalise", int)
    return result


class _Exit:
    def __init__(self, function: Callable[..., object]) -> None:
        self._function = function

    def __get__(self, manager: object, kind: object = None) -> object:
        statement = Statement()
        reference, function = weakref.ref(statement), self._function
        found: Any
        if manager is None:
            found = functools.wraps(function)(lambda *arguments: _run_exit(function, reference, *arguments))
        else:
            found = functools.partial(_run_exit, function, reference, manager)
            statement.is_scoped = True
        found.statement = statement
        _thread.latest = (id(kind if manager is None else manager), _identity(sys._getframe(1)), reference)
        return found


def guarded_exit(function: Function) -> Function:
    """Decorates the `__exit__` of a class whose `__enter__` calls `entering`."""
    return cast(Function, _Exit(function))


def entering(manager: object, caller: FrameType | None) -> Statement | None:
    """The statement for which `caller` calls `manager.__enter__`; None if it calls that by hand."""
    target, frame, reference = _thread.__dict__.pop("latest", (None, None, None))
    if caller is None or target not in (id(manager), id(type(manager))) or frame != _identity(caller):
        return None
    return cast(Statement | None, reference())


def current_generator() -> object:
    """Identifies the innermost running generator, if there is one. Unlike a function, it can continue on another thread or task."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and not frame.f_code.co_flags & (inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR):
        frame = frame.f_back
    return frame and _identity(frame)
