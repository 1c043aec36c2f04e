"""The dashboard and locksmithctl draw the same conclusions from the same keys, and offer the same commands. reboot.py runs this."""
import json
import pathlib
import random
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import Cluster
from page import Page, Store
from sample import STAGES_WITH_NEED, ago

GROUPS = 120
STATUS_TABLE = pathlib.Path(__file__).resolve().parents[3] / "examples/locksmith/core/machine_statuses.txt"
# Each is a stage, a cause, a detail, and whether the machine holds a slot. A machine without a stage is not reporting.
SITUATIONS = [
    ("", "", "", False), ("", "", "", True), ("idle", "", "", False), ("off", "", "", False),
    ("queueing", "queue", "", False), ("queueing", "frozen", "", False), ("queueing", "", "", False),
    ("waiting", "", "checking", False), ("waiting", "gate", "busy", False), ("waiting", "window", "closed", False), ("waiting", "restore", "", False),
    ("waiting", "need", "persists", False), ("waiting", "service", "x is rebooting", False), ("waiting", "service", "x is absent", False),
    ("waiting", "cluster", "x holds a reboot slot", False), ("admitting", "queue", "waiting for a fresh report from x", True),
    ("draining", "", "jobs", True), ("rebooting", "reboot", "no reply", True), ("checking", "", "", True), ("checking", "health", "fails", True),
    ("restoring", "undrain", "fails", True), ("verifying", "cluster", "n1 is down", True), ("verifying", "health", "fails", False),
    ("waiting", "drain", "timed out", False),
]
AWAITED = ("x is rebooting", "x holds a reboot slot")
POLICIES: list[object] = [{}] * 4 + [{"unhealthy_max": "0"}, {"unhealthy_max": "1"}, {"unhealthy_max": "50%"}, {"paused": True}, "no JSON"]
FAILURES: list[dict[str, object]] = [{}] * 4 + [{"failing": "legacy"}, {"failing": "web", "regressed": True}]
SILENCE = {"failing": "stopped reporting", "regressed": True, "on_probation": True}

CONCLUSIONS = """
const module = (name) => import(new URL(name, document.querySelector("script[type=module]").src));
return Promise.all([module("feed.js"), module("reboot_state.js"), module("rollout.js")]).then(([{feed}, {groupsOf}, {rolloutOf}]) =>
  Object.fromEntries(groupsOf(feed.source.model).map((group) => [group.name, {
    frozen: group.frozen, stuck: group.isStuck,
    commands: [...rolloutOf(group).querySelectorAll(".remedies .command")].map((each) => each.textContent),
    machines: Object.fromEntries(group.all.map((each) => [each.id, [each.cause, each.failure, each.regressed, each.needsReboot]])),
  }])));"""
STATUSES = """
const module = (name) => import(new URL(name, document.querySelector("script[type=module]").src));
return Promise.all([module("feed.js"), module("reboot_state.js")]).then(([{feed}, {groupsOf}]) => Object.fromEntries(
  groupsOf(feed.source.model).map(({name, all: [first]}) => [name, [first.stage, first.cause, first.outlook, first.remedies.join(" ")]])));"""


def row_keys(state: str, cause: str, facts: str) -> Iterator[tuple[str, object]]:
    """The group that a row of STATUS_TABLE describes."""
    report = {"state": state, "blocked_by": cause, "awaits_reboot": "awaits" in facts, "healthy": "unhealthy" not in facts, "regressed": "regressed" in facts,
              "needs_person": "operator" in facts, "suspect": "web fails" if "suspect" in facts else "", "since_ms": ago(-60 if "recent" in facts else 60)}
    yield "", {"unhealthy_max": "0"} if "strict" in facts else {"paused": "paused" in facts}
    yield "//known/a", {}
    yield "//alive/a" if state else "//unhealthy/a", report
    if "slot" in facts:
        yield "//slot/000", {"machine": "a", "deadline_ms": ago(60 if "overdue" in facts else -60)}
    if "wish" in facts:
        yield "//wish/a", {}


def load_groups(page: Page) -> None:
    page.go("#/reboot")
    page.reload()
    page.until("the groups", page.is_live)


def check_status_table(page: Page, store: Store) -> None:
    rows = [[cell.strip(" -") for cell in line.split("|")] for line in STATUS_TABLE.read_text().splitlines() if line and not line.startswith("#")]
    store.put_all([(f"/conclave/reboot/row-{number}{part}", value) for number, row in enumerate(rows) for part, value in row_keys(*row[:3])])
    load_groups(page)
    shown = page.run(STATUSES)
    for number, row in enumerate(rows):
        assert shown[f"row-{number}"] == [row[0] or "away", *row[3:]], (row, shown[f"row-{number}"])


def shared_cause_keys(name: str) -> Iterator[tuple[str, object]]:
    """Several machines fail alike, each under its own name."""
    draw = random.Random(name)
    for number in range(draw.randint(2, 6)):
        failure = {"failing": f"h{number}:ssh1 is missing", "regressed": True} if draw.random() < 0.8 else {"suspect": "web"}
        for part in "known", "alive":
            yield f"/conclave/reboot/{name}//{part}/id{number}", {"host": f"h{number}.example", "state": "idle", **failure}


def machine_keys(draw: random.Random, number: int) -> Iterator[tuple[str, object]]:
    """Times lie far from every threshold, so that a slow run sees the same."""
    machine, host = draw.choice(["id", "id", "-it's "]) + str(number), draw.choice([f"h{number}", f"h{number}", "twin", "--all"])
    stage, cause, detail, holds_slot = draw.choice(SITUATIONS + SITUATIONS[:2] * 2)
    claim = {"machine": machine, "host": host, "at_ms": ago(5)}
    yield f"known/{machine}", {"host": host}
    yield f"unhealthy/{machine}", draw.choice([*FAILURES[3:], SILENCE])
    if stage:
        yield f"alive/{machine}", {"host": host, "state": stage, "blocked_by": cause, "detail": detail, "healthy": draw.random() < 0.7,
                                   "needs_person": draw.random() < 0.15, "since_ms": ago(draw.choice([60, -60])), **draw.choice(FAILURES),
                                   "awaits_reboot": detail in AWAITED, "needed_since_ms": ago(5) if stage in STAGES_WITH_NEED else 0}
    if holds_slot:
        yield f"slot/{number:03}", {**claim, "deadline_ms": ago(draw.choice([60, -60, -60])), **draw.choice(FAILURES)}
    if stage == "queueing":
        yield f"queue/p5/1-{number}", claim
    if draw.random() < 0.2:
        yield f"wish/{machine}", {"at_ms": ago(5)}


def group_keys(name: str) -> Iterator[tuple[str, object]]:
    if name.startswith("shared"):
        yield from shared_cause_keys(name)
        return
    draw = random.Random(name)
    yield f"/conclave/reboot/{name}", draw.choice(POLICIES)
    for number in range(draw.randint(1, 4)):
        yield from ((f"/conclave/reboot/{name}//{part}", value) for part, value in machine_keys(draw, number))


def conclusions_of_locksmithctl(cluster: Cluster, group: str) -> dict[str, Any]:
    def run(*words: str) -> subprocess.CompletedProcess[str]:
        ran = subprocess.run([cluster.program("locksmithctl"), "--endpoints", cluster.endpoints(), "--timeout", "60s", "--group", group, *words],
                             capture_output=True, text=True, timeout=120, check=False)
        assert ran.returncode in (0, 3), ran
        return ran

    status = run("status", "--check")
    machines = json.loads(run("machines", "-o", "json").stdout)["machines"]
    return {"frozen": "the group is frozen" in status.stderr, "stuck": "Stuck:" in status.stdout,
            "commands": [line.split("#")[0].strip() for line in status.stdout.splitlines() if line.startswith("  locksmithctl ")],
            "machines": {each["machine"]: [each["blocked_by"] or "", each["failing"] or "", each["regressed"], each["reboot_needed"]] for each in machines}}


def check_agreement(page: Page, cluster: Cluster, store: Store) -> None:
    names = [f"drawn-{number}" for number in range(GROUPS)] + [f"shared-{number}" for number in range(12)]
    store.put_all([pair for name in names for pair in group_keys(name)])
    load_groups(page)
    shown = page.run(CONCLUSIONS)
    for name in names:
        expected = conclusions_of_locksmithctl(cluster, name)
        assert shown[name] == expected, f"page: {shown[name]}\nlocksmithctl: {expected}\nkeys: {list(group_keys(name))}"
    verbs = {command.split()[3] for name in names for command in shown[name]["commands"]}
    assert verbs == {"accept", "need-reboot", "evict", "forget", "resume", "group"}, verbs
    assert any(shown[name]["commands"] and not shown[name]["stuck"] for name in names), "no group waits for a health check"
    assert any(command.endswith("accept --all") for name in names for command in shown[name]["commands"]), "no group shares one cause"
