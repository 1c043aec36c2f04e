"""What happened during a run, and when. Times are those of time.monotonic."""
import contextlib
import dataclasses
import math
import time
from collections.abc import Iterator
from typing import NamedTuple

from script import Site
from verdicts import Finding, judge

# The other periods have the name of the fault that began them.
DISTURBED = "disturbed"  # from a fault until the doctor finds the cluster healthy
UNSERVED = "unserved"  # a client has no sound quorum within its reach
REPLACING = "replacing"  # a recovery or restore is under way
GIVEN_UP = "given-up"  # the writes of this time may be lost
QUORUM_ROLLED_BACK = "quorum-rolled-back"  # from the rollback of a majority of the disks until the programs have been restarted
FORGOT = "forgot"  # from a probe that a machine has lost without a recovery or restore, until the cluster is healthy

NOTES_MAX = 3  # for the findings of one rule and host; result.json has all


@dataclasses.dataclass
class Period:
    name: str
    host: str  # empty: the whole site
    begin: float
    end: float = math.inf


class Loss(NamedTuple):
    """Writes between these times may be lost."""

    since: float
    until: float


class Journal:
    def __init__(self, site: Site) -> None:
        self.site, self.began = site, time.monotonic()
        self.periods: list[Period] = []
        self.steps: list[tuple[float, str]] = []
        self.healthy: list[float] = []  # when each examination began that ended with "Healthy"
        self._found: list[tuple[Finding, float]] = []  # each with its lookback
        self._reported: set[tuple[str, str, str, float | None]] = set()

    def note(self, text: str) -> None:
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic() - self.began:6.1f}  {text}", flush=True)

    def begin(self, name: str, host: str = "") -> None:
        if name not in self.current(host):
            self.periods.append(Period(name, host, time.monotonic()))

    def end(self, *names: str, host: str | None = None) -> None:
        for period in self.periods:
            if period.name in names and host in (None, period.host) and period.end == math.inf:
                period.end = time.monotonic()

    def mark(self, name: str, lasts: bool, host: str = "") -> None:
        if lasts:
            self.begin(name, host)
        else:
            self.end(name, host=host)

    @contextlib.contextmanager
    def period(self, name: str, host: str = "") -> Iterator[None]:
        self.begin(name, host)
        try:
            yield
        finally:
            self.end(name, host=host)

    def give_up(self, since: float, until: float) -> None:
        self.periods.append(Period(GIVEN_UP, "", since, until))

    @property
    def losses(self) -> list[Loss]:
        return [Loss(period.begin, period.end) for period in self.periods if period.name == GIVEN_UP]

    def current(self, host: str = "") -> set[str]:
        return {period.name for period in self.periods if period.host == host and period.end == math.inf}

    def facts(self, who: str, since: float, until: float) -> frozenset[str]:
        """The site's features, its periods in that time, and own:NAME for those of `who`. Another host's period excuses nothing."""
        during = [period for period in self.periods if period.begin <= until and period.end >= since and period.host in ("", who)]
        return frozenset([*self.site.features(), *(f"own:{period.name}" if period.host else period.name for period in during)])

    def unserved_since(self, who: str, at: float) -> float:
        """The beginning of the client's outage at that time, or that time if it had none."""
        return min([at, *(one.begin for one in self.periods if one.name in (UNSERVED, "stalled") and one.host == who and one.end >= at)])

    def finding(self, rule: str, who: str, text: str, at: float | None = None, lookback: float = 0) -> Finding:
        at = at or time.monotonic()
        return Finding(rule, who, text, at, self.facts(who, at - lookback, at))

    def report(self, rule: str, who: str, text: str, at: float | None = None, lookback: float = 0) -> None:
        """`lookback` is for how long before `at` the cause may lie. The history is checked repeatedly, so a finding counts only once."""
        if (rule, who, text, at) in self._reported:
            return
        self._reported.add((rule, who, text, at))
        finding = self.finding(rule, who, text, at, lookback)
        self._found.append((finding, lookback))
        if sum((old.rule, old.who) == (rule, who) for old, _ in self._found) <= NOTES_MAX:
            self.note(f"{': '.join(judge(finding))} at {finding.at - self.began:.1f} s: {who}: {text}")

    @property
    def findings(self) -> list[Finding]:
        """With the facts as they are known now. The observer learns only afterwards that a machine has forgotten a write."""
        return [self.finding(one.rule, one.who, one.text, one.at, lookback) for one, lookback in self._found]
