"""Sorts findings into those that the manual excuses, those of a known fault, and failures."""
import pathlib
import re
import tomllib
from typing import Any, NamedTuple


class Finding(NamedTuple):
    """Something that a user does not expect. `facts` are its circumstances, by which excuses and expected faults recognise it."""

    rule: str
    who: str
    text: str
    at: float
    facts: frozenset[str]


class Entry(NamedTuple):
    """An excuse or a known fault. The patterns are regular expressions; only `text` may match in part.

    `page` and `sentence` quote the manual. Journal.facts says which facts there are.
    """

    name: str
    rule: str
    who: str = ".*"
    text: str = ""
    when: list[str] = []  # each must match one of the finding's facts
    page: str = ""
    sentence: str = ""

    def covers(self, finding: Finding) -> bool:
        return bool(re.fullmatch(self.rule, finding.rule) and re.fullmatch(self.who, finding.who) and re.search(self.text, finding.text)
                    and all(any(re.fullmatch(pattern, fact) for fact in finding.facts) for pattern in self.when))


def _read(name: str) -> list[Entry]:
    tables: dict[str, Any] = tomllib.loads(pathlib.Path(__file__).with_name(name).read_text(encoding="utf-8"))
    return [Entry(name, **table) for name, table in tables.items()]


EXCUSES, EXPECTED = _read("excuses.toml"), _read("expected.toml")


def excuse_for(finding: Finding) -> Entry | None:
    return next((entry for entry in EXCUSES if entry.covers(finding)), None)


def judge(finding: Finding) -> tuple[str, str]:
    """Returns excused, expected or failed, and the name of the entry or else of the rule."""
    for verdict, entries in ("excused", EXCUSES), ("expected", EXPECTED):
        for entry in entries:
            if entry.covers(finding):
                return verdict, entry.name
    return "failed", finding.rule
