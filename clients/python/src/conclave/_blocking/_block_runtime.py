"""What `with` blocks need from threads. The asyncio form has a file of the same name."""
import sys
import threading
from collections.abc import Callable

from .._statements import entering


def current_owner() -> object:
    """The caller of `acquire` or `release`."""
    return threading.current_thread()


def after_block(manager: object, cleanup: Callable[[], object], exit: Callable[..., object] | None = None) -> bool:
    """For `__enter__`: makes the entering statement call `exit` in place of `__exit__`. Returns False if there is no statement.

    Ctrl-C can arrive after the last line of `__enter__` or before the first line of `__exit__`, where no `try` covers it. So the
    statement calls `cleanup` if it ends and its `__exit__` has not returned.
    """
    if (statement := entering(manager, sys._getframe(1).f_back)) is None:
        return False
    statement.exit = exit
    if statement.is_scoped:
        statement._finalise = cleanup
    return True
