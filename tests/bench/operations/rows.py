"""What a row of the benchmark is."""
import dataclasses
from collections.abc import Callable
from typing import Any

TIMES = (1, 10)  # the usual size, and ten times that
LINGER = 0.12  # both systems store changes in batches; etcd commits every 100 ms
END = b"the-last-one"  # starts the last value of a list; a multiple of three bytes, so that its base64 does not depend on what follows


@dataclasses.dataclass(frozen=True)
class Row:
    """One way to call one operation. A number in `variant` is the usual size."""

    interface: str
    operation: str  # as the protocol's own list names it
    variant: str
    # Gets the World, prepares one call, and returns its request, or a function that makes the calls of a longer operation.
    prepare: Callable[[Any], Any]
    calls: int = 5  # in a round
    grows: bool = False  # whether the job is ten times as large at the larger size; otherwise only the store is
    marker: bytes = b""  # must be in the response; a stream is read up to it
    refused: bool = False
    linger: float = 0  # seconds for which the server works on after the response
    members: int = 1
    late: int = 0  # rows run in this order, because some change the store for good
    peer: "Row | None" = None  # the same job at etcd

    @property
    def name(self) -> str:
        return f"{self.interface} {self.operation}" + (f": {self.variant}" if self.variant else "")

    def at_both(self) -> "Row":
        return dataclasses.replace(self, peer=self)


# Options of rows whose job has a size.
LARGE: dict[str, Any] = {"grows": True, "calls": 2}
HUGE: dict[str, Any] = {"grows": True, "calls": 1}
ONCE: dict[str, Any] = {"calls": 1}
