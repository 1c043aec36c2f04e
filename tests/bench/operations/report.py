"""The table: a line for each row and measured process, the worst first."""
import dataclasses

from .. import common
from .meter import Cost
from .rows import TIMES, Row

GROWTH_MARGIN = 2  # over the job's own growth: for caches, deeper trees and noise
MIB = 1 << 20


@dataclasses.dataclass(frozen=True)
class Line:
    row: Row
    process: str  # server or tool
    ours: list[Cost]  # at each size
    theirs: list[Cost]  # empty if etcd does not have the operation

    @property
    def ratios(self) -> list[float]:
        return common.ratios((cost.seconds for cost in self.ours), (cost.seconds for cost in self.theirs))

    @property
    def growth(self) -> float:
        return self.ours[-1].seconds / self.ours[0].seconds

    @property
    def job_growth(self) -> int:
        return TIMES[-1] if self.row.grows else 1

    @property
    def outgrowth(self) -> float:
        return self.growth / self.job_growth / GROWTH_MARGIN

    @property
    def worst(self) -> float:
        """Above 1 if the row is behind etcd, or outgrows its job."""
        return max([*self.ratios, self.outgrowth])

    @property
    def is_larger(self) -> bool:
        return any(ours.peak_bytes > theirs.peak_bytes for ours, theirs in zip(self.ours, self.theirs))

    def cells(self) -> list[str]:
        def pair(values: list[float], form: str = "") -> str:
            return " / ".join(common.spread([value], form) for value in values)

        return [self.row.name, self.process, *(pair([cost.seconds * 1000 for cost in costs]) for costs in (self.ours, self.theirs)), pair(self.ratios),
                f"{self.growth:.1f} ({self.job_growth})", *(pair([cost.peak_bytes / MIB for cost in costs], ",.0f") for costs in (self.ours, self.theirs))]


def table(lines: list[Line]) -> str:
    lines = sorted(lines, key=lambda line: (line.worst if line.worst > 1 else max(line.ratios, default=0), line.outgrowth), reverse=True)
    header = ["usual size / ten times that", "process", "conclave, ms", "etcd, ms", "ratio", "growth (of the job)", "conclave, MiB", "etcd, MiB"]
    return common.table(header, [line.cells() for line in lines], labels=2)


def summary(lines: list[Line]) -> str:
    groups: dict[str, list[Line]] = {}
    for line in lines:
        groups.setdefault(f"{line.row.interface}, {line.process}", []).append(line)
    rows = []
    for name, group in sorted(groups.items()):
        ratios = [max(line.ratios) for line in group if line.ratios]
        counts = (sum(ratio > 1 for ratio in ratios), sum(line.is_larger for line in group), sum(line.outgrowth > 1 for line in group))
        rows.append([name, str(len(group)), str(len(ratios)), common.spread(ratios, ".2f"), *map(str, counts)])
    return common.table(["", "rows", "beside etcd", "ratio", "slower", "larger", "outgrow their job"], rows)
