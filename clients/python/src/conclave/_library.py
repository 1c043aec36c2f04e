"""Finds and loads libconclave."""
import ctypes
import os
from typing import Any

_PATH = os.environ.get("CONCLAVE_LIBRARY") or os.path.join(os.path.dirname(os.path.abspath(__file__)), "libconclave.so")
try:
    _releasing = ctypes.CDLL(_PATH)
except OSError as error:
    raise ImportError(f"cannot load conclave's C library (CONCLAVE_LIBRARY names another one): {error}") from error
# A call that does not wait keeps the interpreter's lock. That is faster with many threads, and no other thread can free a handle
# during the call. It cannot deadlock, since the library's thread never runs Python.
_keeping = ctypes.PyDLL(_PATH)


def function(name: str, result: Any, *parameters: Any, waits: bool = False) -> Any:
    """A function of the library. One that `waits` releases the interpreter's lock."""
    try:
        found = (_releasing if waits else _keeping)[name]
    except AttributeError:
        raise ImportError(f"{_PATH} is older than this package: it has no {name}") from None
    found.restype = result
    found.argtypes = parameters
    return found


def address(name: str) -> int:
    return ctypes.cast(function(name, None), ctypes.c_void_p).value or 0
