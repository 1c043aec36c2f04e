"""Turns the clients' records into figures. The help text in __main__.py explains each."""
import collections
import itertools
from typing import Any, NamedTuple

Figures = dict[str, Any]


class Record(NamedTuple):
    kind: str  # write, read, event, lease (granted) or lost
    client: str
    start: float
    end: float
    error: str
    key: str


class Times(NamedTuple):
    failed: float
    healed: float
    ended: float


def of_requests(requests: list[Record]) -> Figures:
    latencies = sorted((request.end - request.start) * 1e3 for request in requests if not request.error)
    percentiles = {f"p{rank}": round(latencies[len(latencies) * rank // 100], 1) if latencies else None for rank in (50, 99)}
    return {"count": len(requests), "failed": round(100 - 100 * len(latencies) / len(requests), 1), **percentiles}


def of_client(records: list[Record], times: Times) -> Figures:
    by_kind = collections.defaultdict(list)
    for record in records:
        by_kind[record.kind].append(record)
    figures: Figures = {}
    written = [write for write in by_kind["write"] if not write.error]
    if by_kind["write"]:
        during = sorted(write.end for write in written if times.failed < write.end < times.healed)
        figures["gap"] = round(max(later - earlier for earlier, later in itertools.pairwise([times.failed, *during, times.healed])), 2)
        figures["back"] = round(min((write.end for write in written if write.end > times.healed), default=times.ended) - times.healed, 1)
    for kind in "write", "read":
        if requests := [request for request in by_kind[kind] if times.failed <= request.start < times.healed]:
            figures[kind] = of_requests(requests)
    if by_kind["lease"]:
        figures["lost"] = f"{len(by_kind['lost'])}/{len(by_kind['lease'])}"
    if seen := [event.key for event in by_kind["event"]]:
        missed = {write.key for write in written if write.end < times.healed} - set(seen)
        figures["watch_wrong"] = len(missed) + len(seen) - len(set(seen))
    figures["errors"] = dict(collections.Counter(record.error[-80:] for record in records if record.error).most_common(3))
    return figures


def by_client(records: list[Record], roles: str, times: Times) -> dict[str, Figures]:
    groups = {name: [record for record in records if record.client == name] for name in (*roles, "any", "rotating", "native", "many", "greedy")}
    groups["api"] = [record for role in roles for record in groups[role]]
    return {name: of_client(group, times) for name, group in groups.items() if group}
