"""The oracles for keys that are overwritten and deleted. Each put has a value of its own, so a read or an event names its write."""
import bisect
import collections
import itertools
import math
from collections.abc import Iterable, Iterator

from history import Operation, Violation, Watch, may_be_lost
from journal import Loss


def check_reads(operations: Iterable[Operation], losses: list[Loss]) -> Iterator[Violation]:
    """No read may return what a later write had certainly replaced before the read began. A delete is a write of None."""
    by_key = collections.defaultdict(list)
    for one in operations:
        if one.outcome == "ok" or one.outcome == "unknown" and one.op != "get":
            by_key[one.key].append(one)
    for key, calls in by_key.items():
        reads = [one for one in calls if one.op == "get"]
        # A write with an unknown outcome may happen at any later time, unless a read has seen it.
        writes = [one._replace(completed=min([math.inf if one.error else one.completed, *(read.completed for read in reads if one.value and read.value == one.value)]))
                  for one in calls if one.op != "get"]
        lasting = [one for one in writes if not may_be_lost(losses, one.invoked, one.completed)]
        absent_at_first = Operation("", "delete", key, None, -math.inf, -math.inf)
        for read in reads:
            sources = [one for one in (absent_at_first, *writes) if one.value == read.value and one.invoked < read.completed]
            replaced = max((one.invoked for one in lasting if one.value != read.value and one.completed < read.invoked), default=-math.inf)
            if not any(source.completed >= replaced for source in sources):
                text = f"a read of {key} gave {read.value or 'nothing'}, which {'a later write had replaced' if sources else 'nobody had written'}"
                yield Violation("wrong-history", read.who, text, read.completed, read.invoked)


def check_events(watch: Watch, operations: list[Operation], losses: list[Loss]) -> Iterator[Violation]:
    if why := next(_wrong_events(watch.events, operations, losses), None):
        yield Violation("wrong-watch", watch.who, f"the watch of {watch.prefix} from revision {watch.start}: {why}", watch.ended, watch.opened)


def _wrong_events(events: list[tuple[str, int, str]], operations: list[Operation], losses: list[Loss]) -> Iterator[str]:
    """The event of a delete has an empty value. A write must show between the events of the puts that preceded and followed it."""
    puts = {one.value: one for one in operations if one.op == "put" and one.outcome != "failed"}
    deleted = {one.key for one in operations if one.op == "delete" and one.outcome != "failed"}
    places: dict[str, list[int]] = collections.defaultdict(list)  # by key
    seen: dict[str, int] = {}  # by value
    for place, (key, revision, value) in enumerate(events):
        if value in seen or place and revision <= events[place - 1][1]:
            yield f"revision {revision} is repeated or out of order"
        if not (value in puts and puts[value].key == key and puts[value].revision in (0, revision) if value else key in deleted):
            yield f"nobody has made revision {revision} of {key}"
        places[key].append(place)
        if value:
            seen[value] = place
    ends = sorted((math.inf if puts[value].error else puts[value].completed, place) for value, place in seen.items())
    starts = sorted((puts[value].invoked, place) for value, place in seen.items())
    latest = [-1, *itertools.accumulate((place for _, place in ends), max)]
    earliest = [*reversed(list(itertools.accumulate((place for _, place in reversed(starts)), min))), len(events)]
    for write in operations:
        if write.op == "get" or write.error or may_be_lost(losses, write.invoked, write.completed):
            continue
        before, after = latest[bisect.bisect(ends, (write.invoked,))], earliest[bisect.bisect(starts, (write.completed, math.inf))]
        if before < 0 or after == len(events):
            continue  # the watch need not reach that far
        if write.op == "put":
            is_shown = before < seen.get(str(write.value), -1) < after
        else:  # deleting an absent key makes no event
            earlier = [place for place in places[write.key] if place <= before][-1:]
            is_shown = not earlier or any(not events[place][2] for place in (*earlier, *(place for place in places[write.key] if before < place < after)))
        if not is_shown:
            yield f"the {write.op} of {write.key} by {write.who} is missing between the revisions {events[before][1]} and {events[after][1]}"
