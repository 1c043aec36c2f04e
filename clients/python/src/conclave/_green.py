"""Waiting under gevent and eventlet, where a wait inside the C library would stop all greenlets of the thread."""
import contextlib
import importlib
import sys
from collections.abc import Callable

WaitReadable = Callable[[int, float | None], None]


class _Elapsed(Exception):
    """Differs from any timeout that the program has set around the call, which must pass through."""


def _gevent_wait(descriptor: int, seconds: float | None) -> None:
    with contextlib.suppress(_Elapsed):
        importlib.import_module("gevent.socket").wait_read(descriptor, seconds, _Elapsed())


def _eventlet_wait(descriptor: int, seconds: float | None) -> None:
    with contextlib.suppress(_Elapsed):
        importlib.import_module("eventlet.hubs").trampoline(descriptor, read=True, timeout=seconds, timeout_exc=_Elapsed)


def cooperative_wait() -> WaitReadable | None:
    """Returns None unless the process is monkey-patched. Do not cache it: gunicorn patches after it has imported the program."""
    if "greenlet" not in sys.modules:
        return None
    # Another thread may still be importing these modules.
    if (is_patched := getattr(sys.modules.get("gevent.monkey"), "is_module_patched", None)) and (is_patched("socket") or is_patched("threading")):
        return _gevent_wait
    if (is_patched := getattr(sys.modules.get("eventlet.patcher"), "is_monkey_patched", None)) and (is_patched("socket") or is_patched("thread")):
        return _eventlet_wait
    return None
