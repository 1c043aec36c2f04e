"""Which pairs of features have met in one run. A feature is a setting of the site, or a step that was taken."""
import itertools
from collections.abc import Iterable

from script import CHOICES, IMPLIED, VERBS, Site

EVERYWHERE = {"wait", "heal", "doctor", "image"}  # these only accompany other steps
SCRIPTED_ONLY = {"bank"}  # its books allow no lost write, and drawn disasters lose some by design
DRAWN = [verb for verb in VERBS if verb not in SCRIPTED_ONLY]
Pair = tuple[str, str]


def pairs_of(site: Site, verbs: Iterable[str]) -> set[Pair]:
    return set(itertools.combinations(sorted({*site.features(), *verbs} - EVERYWHERE), 2))


def possible_pairs() -> set[Pair]:
    choices = (dict(zip(CHOICES, values)) for values in itertools.product(*CHOICES.values()))
    sites = {Site.of(**chosen | IMPLIED[chosen["start"]]) for chosen in choices}
    pairs: set[Pair] = set()
    for site in sites:
        pairs |= pairs_of(site, filter(site.allows, DRAWN))
    return pairs


def table(covered: set[Pair]) -> str:
    possible = possible_pairs()
    features = [*(f"{name}={value}" for name, values in CHOICES.items() for value in values), *(verb for verb in DRAWN if verb not in EVERYWHERE)]
    lines = [f"Covered {len(covered)} of {len(possible)} pairs of features (#: covered, .: not yet). A feature's column begins below its name."]
    for row, feature in enumerate(features):
        pairs = [(min(feature, other), max(feature, other)) for other in features[:row]]
        lines.append("".join("#" if pair in covered else "." if pair in possible else " " for pair in pairs) + feature)
    return "\n".join(lines)
