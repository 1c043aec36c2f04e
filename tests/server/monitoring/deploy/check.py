#!/usr/bin/env python3
"""Checks what operators load into other programs: the rules and the dashboard name only metrics that the sources make, each alert has a test
in which it is raised and one in which it is not, and promtool finds the rules right and the tests passed
(deploy/prometheus/NAME.rules_test.yml for each NAME.rules.yml). live.py asks real members.

    check.py ROOT
"""
import json
import pathlib
import re
import subprocess
import sys

import yaml

from harness import require

METRIC = re.compile(r"\b(?:conclave|locksmith|process)_[a-z_]+\b")


def metrics_of(root):
    """Every name that the sources give to a metric; those of the HTTP server are put together from a prefix."""
    names = set()
    for path in ("server/monitoring/src/metrics.cpp", "common/http/src/metrics_process.cpp"):
        names |= set(re.findall(r'"((?:conclave|process)_[a-z_]+)"', (root / path).read_text()))
    for rest in re.findall(r'http \+ "([a-z_]+)"', (root / "common/http/src/metrics.cpp").read_text()):
        names.add("conclave_http_" + rest)
    return names


def base_of(name, known):
    for end in ("_bucket", "_sum", "_count"):
        if name.endswith(end) and name[: -len(end)] in known:
            return name[: -len(end)]
    return name


def expressions(root, rules=True):
    """Of the rules and the dashboard."""
    for group in yaml.safe_load((root / "deploy/prometheus/conclave.rules.yml").read_text())["groups"] if rules else ():
        yield from (rule["expr"] for rule in group["rules"])
    dashboard = json.loads((root / "deploy/grafana/conclave.json").read_text())
    ids = [panel["id"] for panel in dashboard["panels"]]
    assert len(ids) == len(set(ids)), "two panels have one id"
    for panel in dashboard["panels"]:
        assert panel["targets"], panel["title"] + " shows nothing"
        for target in panel["targets"]:
            yield target["expr"]


def check_tests(root, rules):
    alerts = set(re.findall(r"- alert: (\w+)", rules.read_text()))
    tests = rules.with_name(rules.stem + "_test.yml")
    assert len(alerts) > (10 if rules.name == "conclave.rules.yml" else 0), alerts
    for kind, pattern in (("raised", r"alertname: (\w+)\n +exp_alerts:\n"), ("quiet", r"alertname: (\w+)\n +exp_alerts: \[\]\n")):
        missing = alerts - set(re.findall(pattern, tests.read_text()))
        assert not missing, f"no test sees these {kind}: " + ", ".join(sorted(missing))
    manual = "".join(page.read_text() for pattern in ("docs/*/*.md", "examples/*/*.md") for page in root.glob(pattern))
    missing = {alert for alert in alerts if f"`{alert}`" not in manual}
    assert not missing, "the manual does not name " + ", ".join(sorted(missing))
    subprocess.run(["promtool", "test", "rules", tests.name], cwd=rules.parent, check=True)


def check_example(root, rules):
    """The rules of examples/NAME use only metrics that its sources name."""
    sources = (root / "examples" / rules.name.removesuffix(".rules.yml")).rglob("*.cpp")
    known = {name for source in sources for name in METRIC.findall(source.read_text())}
    used = {base_of(name, known) for name in METRIC.findall(rules.read_text()) if not name.startswith("process_")}
    assert used and used <= known, f"{rules.name} uses metrics that the program lacks: {sorted(used - known)}"


def main(root):
    known = metrics_of(root)
    assert len(known) > 50, f"only {len(known)} metrics found in the sources"
    used = {base_of(name, known) for text in expressions(root) for name in METRIC.findall(text)}
    unknown = sorted(used - known)
    assert not unknown, "no member has these: " + ", ".join(unknown)
    require("promtool")
    folder = root / "deploy/prometheus"
    subprocess.run(["promtool", "check", "config", "prometheus.yml"], cwd=folder, check=True)
    for rules in sorted(folder.glob("*.rules.yml")):
        check_tests(root, rules)
        if rules.name != "conclave.rules.yml":
            check_example(root, rules)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
