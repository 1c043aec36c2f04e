"""One life of a client's process. The activities of its Client outlast it."""
import threading
import time
from collections.abc import Iterable
from typing import Any

from drivers import Call, Driver
from harness import Group, Process

EXITED, REPLACED = "the driver exited", "replaced"  # errors of calls
RECONNECT_SECONDS = 0.5


class Program(Driver):
    """A call before it has connected, or after its end, fails at once and is not recorded."""

    def __init__(self, group: Group[Process], language: str, command: Iterable[object]) -> None:
        super().__init__(group, language, command, language)
        self.is_connected = self.has_ended = False
        self._ending = threading.Lock()

    def connect(self, **options: Any) -> None:
        """Returns at once, and tries until it succeeds."""
        def keep_trying() -> None:
            while not self.has_ended:
                call = self.send("connect", **options)
                call.done.wait()
                self.is_connected = not call.error
                if self.is_connected:
                    return
                time.sleep(RECONNECT_SECONDS)

        threading.Thread(target=keep_trying, daemon=True).start()

    def send(self, op: str, **fields: Any) -> Call:
        with self._ending:
            if not self.has_ended and self.runs() and (self.is_connected or op == "connect"):
                return super().send(op, **fields)
        call = Call(self, {"id": 0, "op": op, **fields})
        call.response, call.completed = {"error": EXITED}, time.monotonic()
        call.done.set()
        return call

    @property
    def replaced(self) -> Call | None:
        """A call with which a client for C++ or Python has refused a cluster that replaced its own. It makes no further calls."""
        return next((call for call in self.calls() if call.error == REPLACED), None) if self.is_native else None

    def end(self) -> None:
        with self._ending:
            self.has_ended = True
        self.group.kill(self)
