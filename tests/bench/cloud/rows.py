"""What is measured, and the table of the results."""
import dataclasses
import statistics

from .. import common
from ..common import Figures

Round = dict[str, Figures]  # of one system, by the names of the rows and FLOORS
FLOORS = "floors"
ROLES = {"leader": "L", "follower": "F", "all": "LFG"}


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    load: str
    client: str  # native or grpc
    at: str  # a key of ROLES
    callers: int = 1
    rate: int = 0  # of an open loop
    pause_ms: int = 0  # how long a lock is held, or a worker waits

    @property
    def name(self) -> str:
        return f"{self.label} {self.client} {self.at}"

    def runs_on(self, system: str) -> bool:
        return system == "conclave" or (self.client == "grpc" and self.load != "queue")

    def floor_ms(self, floors: Figures) -> float:
        return (0 if self.load == "get" else floors["flush"]) + (2 if self.at == "follower" else 1) * floors["round_trip"]


CLIENTS = ("native", "grpc")
ROWS = [
    *(Row(f"put x{callers}", "put", client, at, callers) for callers in (1, 4, 64) for client in CLIENTS for at in ROLES if at != "all" or callers == 64),
    *(Row("put 500/s", "put", client, "leader", 64, rate=500) for client in CLIENTS),
    *(Row("get x64", "get", "grpc", at, 64) for at in ROLES),
    *(Row(f"lock held {ms} ms", "lock", client, "leader", pause_ms=ms) for ms in (0, 20, 100) for client in CLIENTS),
    *(Row("queue", "queue", client, "leader", pause_ms=30) for client in CLIENTS),
    *(Row("new process", "first-lock", client, at) for client in CLIENTS for at in ("leader", "follower")),
]
COLUMNS = {"rate": ("per second", ",.0f"), "p50": ("p50, ms", ".2f"), "p99": ("p99, ms", ".2f"), "floor": ("floor, ms", ".2f"),
           "floors": ("p50 / floor", ".2f"), "share": ("rate / floor's", ".2f"), "to_etcd": ("speed / etcd's", ".2f"), "entries": ("log entries", "g"),
           "processor": ("processor, µs", ",.0f")}


def with_ratios(row: Row, own: Round, etcd: Round) -> Figures:
    """A native row is compared with the same row over gRPC on etcd."""
    figures, floor = own[row.name], row.floor_ms(own[FLOORS])
    ratios = {"floor": floor, "floors": figures["p50"] / floor}
    by_rate = "rate" in figures and not row.rate
    if by_rate:
        ratios["share"] = figures["rate"] * floor / 1e3 / row.callers
    if own is not etcd and (theirs := etcd.get(dataclasses.replace(row, client="grpc").name)):
        ratios["to_etcd"] = figures["rate"] / theirs["rate"] if by_rate else theirs["p50"] / figures["p50"]
    return figures | ratios


def table(found: dict[str, list[Round]]) -> str:
    """Medians over the rounds of each system. Ratios are taken within a round."""
    lines = []
    for row in ROWS:
        for system, rounds in found.items():
            if row.name in rounds[0]:
                runs = [with_ratios(row, own, etcd) for own, etcd in zip(rounds, found.get("etcd", rounds))]
                lines.append([row.name, system, *(common.spread(common.column(runs, key), form) for key, (_, form) in COLUMNS.items())])
    flush, round_trip = (statistics.median(one[FLOORS][key] for rounds in found.values() for one in rounds) for key in ("flush", "round_trip"))
    header = ["row", "system", *(title for title, _ in COLUMNS.values())]
    return common.table(header, lines, labels=2) + f"\nA flush took {flush:.2f} ms, and a round trip {round_trip:.2f} ms."
