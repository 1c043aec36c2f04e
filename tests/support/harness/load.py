"""Calls that go on in the background while a test does something else."""
import itertools
import threading
import time
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")


class Load(Generic[T]):
    """Calls `action` with 0, 1, 2, ... on a thread, with a pause after each call. It never repeats a call that has failed."""

    def __init__(self, action: Callable[[int], T], pause_seconds: float) -> None:
        self.results: list[tuple[float, T]] = []  # with the time.monotonic of their end
        self.failures: list[str] = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(action, pause_seconds), daemon=True)
        self._thread.start()

    def _run(self, action: Callable[[int], T], pause_seconds: float) -> None:
        for number in itertools.count():
            try:
                result = action(number)
                self.results.append((time.monotonic(), result))
            except Exception as error:  # the test reports it
                self.failures.append(f"{time.strftime('%X')} call {number}: {error}")
            if self._stop.wait(pause_seconds):
                return

    def values(self) -> list[T]:
        return [value for _, value in list(self.results)]

    def stop(self) -> None:
        self._stop.set()
        self._thread.join()
