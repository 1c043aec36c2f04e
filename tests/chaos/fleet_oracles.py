"""What the users of locksmith, the scheduler and discovery rely on. These oracles see only what happens on the machines."""
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from history import Violation
from workers import FIRST_STEP, LAST_STEP


class Event(NamedTuple):
    """`what` is `drain` or `undrain` with a step, `reboot`, `start` with a job, `lookup`, or `traffic` with the program that has named `who`."""

    at: float
    who: str
    what: str
    detail: str = ""


def check_slots(events: Iterable[Event], slots: int) -> Iterator[Violation]:
    """A machine is down from the beginning of its drain, or from a reboot without one, until the drain is undone."""
    down: dict[str, float] = {}
    for at, who, what, step in events:
        if (what, step) == ("undrain", FIRST_STEP):
            down.pop(who, None)
        elif what in ("drain", "reboot") and who not in down:
            down[who] = at
            if len(down) > slots:
                yield Violation("too-many-down", who, f"{', '.join(down)} are down at once, in a group with {slots} slot(s)", at, min(down.values()))


def check_jobs(events: Iterable[Event]) -> Iterator[Violation]:
    """Each job has the default of one attempt."""
    first: dict[str, Event] = {}
    for event in events:
        if event.what == "start" and (earlier := first.setdefault(event.detail, event)) is not event:
            yield Violation("repeated-job", event.who, f"{event.detail} has started again, after its start on {earlier.who}", event.at, earlier.at)


def check_traffic(events: Iterable[Event]) -> Iterator[Violation]:
    """A lookup may name a machine unless that was drained from before the lookup began until after it ended. Each drain counts once."""
    began: dict[str, float] = {}
    drained, drained_at_lookup = set[str](), set[str]()
    for at, who, what, detail in events:
        if (what, detail) == ("drain", FIRST_STEP):
            began[who] = at
        elif (what, detail) == ("drain", LAST_STEP) or what == "reboot":
            drained.add(who)
        elif what == "lookup":
            drained_at_lookup = set(drained)
        elif what == "undrain" or what == "traffic" and who in drained_at_lookup:
            drained.discard(who)
            drained_at_lookup.discard(who)
            if what == "traffic":
                yield Violation("drained-traffic", who, f"{detail} sends traffic to it after its drain", at, began.get(who, at))
