"""Sorts findings into those that guarantees.md excuses, those of a known fault, and failures."""
import pathlib
import re
import tomllib
from typing import Any, NamedTuple

# These findings are interruptions. Every other rule is one of safety, which only an unavoidable limit can excuse.
INTERRUPTIONS = {"stalled", "failed-call", "lost-lease", "ended-watch", "ended-client"}


class Finding(NamedTuple):
    """Something that a user does not expect. `facts` are its circumstances, by which excuses and expected faults recognise it."""

    rule: str
    who: str
    text: str
    at: float
    facts: frozenset[str]


class Entry(NamedTuple):
    """An excuse or a known fault. The patterns are regular expressions; only `text` may match in part. Journal.facts says which facts there are."""

    name: str
    rules: list[str]
    who: str  # the hosts that it covers
    during: str  # the time that it covers: a period of the site, or own:PERIOD for one of that host
    when: list[str] = []  # further facts
    text: str = ""
    quotes: list[str] = []  # from guarantees.md

    def covers(self, finding: Finding) -> bool:
        return bool(finding.rule in self.rules and re.fullmatch(self.who, finding.who) and re.search(self.text, finding.text)
                    and all(any(re.fullmatch(pattern, fact) for fact in finding.facts) for pattern in (self.during, *self.when)))


def _read(name: str) -> list[Entry]:
    tables: dict[str, Any] = tomllib.loads(pathlib.Path(__file__).with_name(name).read_text(encoding="utf-8"))
    return [Entry(name, **table) for name, table in tables.items()]


EXCUSES, EXPECTED = _read("excuses.toml"), _read("expected.toml")


def excuse_for(finding: Finding) -> Entry | None:
    return next((entry for entry in EXCUSES if entry.covers(finding)), None)


def judge(finding: Finding) -> tuple[str, str]:
    """Returns excused, limit (an excused violation of safety), expected or failed, and the name of the entry or else of the rule."""
    for verdict, entries in ("excused" if finding.rule in INTERRUPTIONS else "limit", EXCUSES), ("expected", EXPECTED):
        for entry in entries:
            if entry.covers(finding):
                return verdict, entry.name
    return "failed", finding.rule
