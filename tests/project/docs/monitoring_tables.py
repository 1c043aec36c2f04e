"""The manual's metrics, from running members; its log events and alarms, from the sources; and its alerts, from the rules."""
import collections
import json
import pathlib
import re
import subprocess
import tempfile

import yaml

from harness import TIMEOUT, Certificates, Cluster, wait_for
from options import cell

TREE = pathlib.Path(__file__).resolve().parents[3]
RUNBOOK = "docs/operate/alarms.md"
# The page that says more, by the alarm's name.
DETAILS = {"capacity.md": "disk-low disk-full memory-low quota", "backup.md#check-the-backup": "backup-behind",
           "backup.md#move-or-stop-the-backup": "backup-missing", "members.md#replace-a-member": "member-down", "members.md#spares": "spare-missing",
           "overload.md": "disk-stalled commit-stalled",
           "disasters.md": "split-cluster data-lost", "repair.md": "disk-damaged disk-failing log-lost", "../concepts/members.md#zones": "zone-at-risk"}


def read(path):
    return (TREE / path).read_text(encoding="utf-8")


def table(head, rows):
    return ["", f"| {' | '.join(head)} |", "|" + "---|" * len(head), *(f"| {' | '.join(row)} |" for row in rows), ""]


def scrape(programs):
    """Of a leader with peers, certificates, a backup, a gRPC call and a refused request, since some metrics appear only then."""
    named = set(re.findall(r'"(conclave_[a-z_]+[a-z])",\s+"', read("server/monitoring/src/metrics.cpp")))
    named |= {"grpc_server_handling_seconds", "etcd_network_peer_round_trip_time_seconds", "conclave_http_refused_total"}
    with tempfile.TemporaryDirectory(prefix="conclave-") as folder:
        flags = [flag for flag in Certificates(folder, "member").member_flags("member") if flag.startswith("--peer-")]
        with Cluster(programs, flags=[*flags, f"--backup-to={folder}/backup"]) as cluster:
            def complete_page():
                leader = cluster[cluster.await_leader()]
                subprocess.run(["etcdctl", "--endpoints", leader.url, "put", "k", "v"], capture_output=True, timeout=TIMEOUT, check=False)
                leader.get("/" + 10_000 * "x")
                page = leader.get("/metrics")[1]
                return page if named <= set(re.findall(r"^# TYPE (\w+)", page, re.M)) else None

            return wait_for("the leader has every metric", complete_page)


def metrics(programs):
    rows = []
    for name, meaning, kind, sample in sorted(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n([^#\n]*)", scrape(programs), re.M)):
        labels = [f"`{label}`" for label in re.findall(r'(\w+)="[^"]*"', sample) if label != "le"]
        rows.append((f"`{name}`", cell(meaning) + (" (histogram)" if kind == "histogram" else "") + (f"; by {', '.join(labels)}" if labels else "")))
    return [table(("metric", "meaning"), [row for row in rows if row[0].startswith(("`etcd", "`grpc")) == of_etcd]) for of_etcd in (False, True)]


def log_events():
    """The last column is written by hand, and kept."""
    levels = collections.defaultdict(set)
    for source in [*TREE.glob("server/**/*.?pp"), *TREE.glob("common/http/**/*.?pp")]:
        for level, event in re.findall(r'(?:\.|->)(info|warning|error)\(\s*"([^"]+)"', read(source)):
            levels[event].add(level)
        for level, event in re.findall(r'LogLevel::(warning), member,\s+"([^"]+)"', read(source)):
            levels[event].add(level)
        for failure, recovery in re.findall(r'failure\w*\([\w.]*log, "([^"]+)", "([^"]+)"\)', read(source)):
            levels[failure].add("warning")
            levels[recovery].add("info")
    meanings = dict(re.findall(r"^\| `([^`]+)` \| [a-z, ]+ \| (.*) \|$", read("docs/reference/log-events.md"), re.M))
    return table(("event", "level", "meaning and remedy"),
                 [(f"`{event}`", ", ".join(sorted(levels[event])), meanings.get(event, "?")) for event in sorted(levels, key=str.lower)])


def rules():
    return yaml.safe_load(read("deploy/prometheus/conclave.rules.yml"))["groups"][0]["rules"]


def alarms_of(rule):
    return [name for names in re.findall(r'alarm=~?"([^"]+)"', rule["expr"]) for name in names.split("|")]


def alarms():
    texts = dict(json.loads(re.search(r"const ALARMS = new Map\((.*?),\n\]\);", read("server/monitoring/page/overview.js"), re.S)[1] + "]"))
    raised = re.findall(r'^    \{"([a-z-]+)"', read("common/base/include/conclave/base/alarms.hpp"), re.M)
    assert set(texts) == set(raised), f"the dashboard and the engine differ in {set(texts) ^ set(raised)}"
    for name, (meaning, remedy) in texts.items():
        alerts = ", ".join(f"`{rule['alert']}`" for rule in rules() if name in alarms_of(rule))
        assert alerts, f"no alert covers {name}"
        details = "".join(f" [More]({page})." for page, names in DETAILS.items() if name in names.split())
        yield from ["", f"## {name}", "", f"{meaning} Alert: {alerts}.", "", f"**Remedy:** {remedy}{details}"]
    yield ""


def alerts():
    for rule in rules():
        texts, section = rule["annotations"], [*alarms_of(rule), rule["alert"].lower()][0]
        assert texts.get("runbook") == f"{RUNBOOK}#{section}", f"{rule['alert']} needs the annotation runbook: {RUNBOOK}#{section}"
        if not alarms_of(rule):
            summary = re.sub(r"\{\{.*?\}\}", lambda field: "N" if "$value" in field[0] else "…", texts["summary"])
            condition = f"Condition{', for ' + rule['for'] if 'for' in rule else ''}: `{rule['expr']}`"
            yield from ["", f"### `{rule['alert']}`", "", f"{summary}. {texts['description']}", "", condition]
    yield ""
