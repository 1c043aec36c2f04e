"""The ownership of the C library's handles.

Two facts make this safe without locks. Calls that do not wait keep the interpreter's lock, so no thread frees a handle during
another's call. And finalisers consist of C functions only, so Ctrl-C can neither interrupt one nor get lost in it.
"""
import ctypes
import functools
import operator
import weakref
from collections.abc import Callable
from typing import Any

from . import _native as N
from .errors import ClosedError

CFunction = Any

finaliser: Any = property(operator.attrgetter("_finalise"))
"""As a class's `__del__`, calls the instance's `_finalise` without running any bytecode."""


class Handle(ctypes.c_void_p):
    """Owns one handle. It is made empty, before the call that fills it, and is NULL again once it is closed."""

    __del__ = finaliser
    __hash__ = object.__hash__
    _finalise: Callable[[], object] = int
    _is_closing = False
    made_by: tuple[CFunction, tuple[object, ...], CFunction]  # of a recipe: the arguments of `create_recipe`

    def __init__(self, free: CFunction) -> None:
        self._borrows: set[weakref.ref[Borrow]] = set()
        self.free_with(free)

    def free_with(self, free: CFunction) -> None:
        # An alias of the same memory, since a reference to self would be a cycle.
        self._finalise = functools.partial(N.conclave_free_and_clear, ctypes.c_void_p.from_address(ctypes.addressof(self)), free)

    def fill(self, new: CFunction) -> None:
        """Stores what `new()` returns, with no bytecode between the two."""
        any(map(setattr, [self], ["value"], map(operator.call, [new])))

    def close(self) -> None:
        """Frees the handle; while it is borrowed, as soon as that ends."""
        self._is_closing = True
        if not self._borrows:
            self._finalise()

    def __enter__(self) -> "Handle":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __reduce__(self) -> Any:
        raise TypeError("conclave's clients and their objects cannot be copied or pickled; open a client in each process")


class Borrow:
    """Keeps what a handle points to valid during a `with` block."""

    def __init__(self, handle: Handle) -> None:
        self._handle = handle

    def __enter__(self) -> None:
        handle = self._handle
        handle._borrows.add(weakref.ref(self, handle._borrows.discard))
        if handle._is_closing or not handle:
            self.__exit__()
            raise ClosedError("the object is closed")

    def __exit__(self, *_: object) -> None:
        self._handle._borrows.discard(weakref.ref(self))
        if self._handle._is_closing:
            self._handle.close()
