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
QUEUES = 30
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
    ("waiting", "drain", "timed out", False), ("waiting", "operator", "in maintenance", False), ("idle", "", "", True), ("acting", "", "", True),
    ("queueing", "queue", "", False), ("verifying", "", "", True),
]
AWAITED = ("x is rebooting", "x holds a reboot slot")
POLICIES: list[object] = [{}] * 3 + [{"trial": "0s"}, {"trial": "1m"}, {"unhealthy_max": "0"}, {"unhealthy_max": "1"}, {"unhealthy_max": "50%"}, {"paused": True}, "no JSON"]
FAILURES: list[dict[str, object]] = [{}] * 4 + [{"failing": "legacy"}, {"failing": "web", "regressed": True}]
ACTIONS: list[dict[str, object]] = [{}] * 4 + [{"action": "deploy 1.4"}, {"action": "revert of deploy 1.4", "reverts": True}]
TAKERS: list[dict[str, object]] = [{}, {"by": "locksmithd", "boot": "1"}, {"by": "locksmithd", "run": 7, "reason": "deploy 1.4"}, {"by": "conclavectl", "boot": "1"},
                                   {"by": "ann", "by_hand": True, "reason": "disk swap", "boot": "1"}, {"by_hand": True}]
SILENCE = {"failing": "stopped reporting", "regressed": True, "on_probation": True}

CONCLUSIONS = """
const module = (name) => import(new URL(name, document.querySelector("script[type=module]").src));
return Promise.all([module("feed.js"), module("reboot_state.js"), module("rollout.js"), module("machine_status.js")])
  .then(([{feed}, {groupsOf}, {rolloutOf}, {presentFailure}]) =>
  Object.fromEntries(groupsOf(feed.source.model).map((group) => [group.name, {
    frozen: group.frozen && !group.paused && !group.broken, stuck: group.isStuck,
    queue: group.frozen || group.paused || group.broken ? [] : group.queued.map(({id}) => id),
    commands: [...rolloutOf(group).querySelectorAll(".remedies .command")].map((each) => each.textContent),
    machines: Object.fromEntries(group.all.map((each) => [each.id, [each.cause, presentFailure(each), each.regressed, each.needsReboot,
      each.repair, each.action, each.isOnTrial, each.trialEnds > 0, each.awaited?.host ?? "", each.detail]])),
  }])));"""
STATUSES = """
const module = (name) => import(new URL(name, document.querySelector("script[type=module]").src));
return Promise.all([module("feed.js"), module("reboot_state.js")]).then(([{feed}, {groupsOf}]) => Object.fromEntries(
  groupsOf(feed.source.model).flatMap(({name, all}) => all.filter(({id}) => id === "a")
    .map((first) => [name, [first.stage, first.cause, first.outlook, first.remedies.join(" "), first.repair]]))));"""


def row_keys(state: str, cause: str, words: str) -> Iterator[tuple[str, object]]:
    """The group that a row of STATUS_TABLE describes."""
    facts = words.split()
    report = {"state": state, "blocked_by": cause, "awaits_reboot": "awaits" in facts, "healthy": "unhealthy" not in facts, "regressed": "regressed" in facts,
              "needs_person": "operator" in facts, "suspect": "web fails" if "suspect" in facts else "", "since_ms": ago(-60 if "recent" in facts else 60),
              "recovered": "recovered" in facts, "needed_since_ms": ago(5) if "need" in facts else 0, "reverts": "revert" in facts,
              "action": "deploy" if {"action", "revert"} & {*facts} else "", "version": int("older" not in facts), "boot": "2" if "rebooted" in facts else "1"}
    yield "", {"unhealthy_max": "0"} if "strict" in facts else {"paused": "paused" in facts}
    yield "//known/a", {}
    yield "//alive/a" if state else "//unhealthy/a", report
    if "slot" in facts:
        yield "//slot/000", {"machine": "a", "deadline_ms": ago(60 if "overdue" in facts else -60), "boot": "1", "by_hand": "hand" in facts,
                             "by": "ann" if "hand" in facts else "locksmithd", "regressed": "claimed" in facts}
    if "wish" in facts:
        yield "//wish/a", {"overrides_hold": "override" in facts}
    if "queued" in facts:
        yield "//queue/p5/1-1", {"machine": "a", "changed_ms": ago(5) if "untried" in facts else 0}
        yield "//known/b", {}
        yield "//alive/b", {"state": "idle", "healthy": True, "version": 1}
        yield "//trial/b", {"began_ms": ago(1), "ends_ms": ago(-60)}


def load_groups(page: Page) -> None:
    page.go("#/reboot")
    page.reload()
    page.until("the groups", page.is_live)


def check_status_table(page: Page, store: Store) -> None:
    rows = [[cell.strip().removeprefix("-") for cell in line.split("|")] for line in STATUS_TABLE.read_text().splitlines() if line and not line.startswith("#")]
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


def queue_keys(name: str) -> Iterator[tuple[str, object]]:
    """Healthy machines queue for reboots and a run, some of which have a trial."""
    draw, group = random.Random(name), f"/conclave/reboot/{name}"
    yield group, draw.choice([{}, {}, {"order": "priority"}, {"trial": "0s"}])
    for number in range(6):
        claim = {"machine": f"id{number}", "host": f"h{number}", "by": "locksmithd", "at_ms": ago(draw.choice([5, 50, 500])), "run": draw.choice([0, 0, 7]),
                 "reason": "deploy", "needed_since_ms": draw.choice([0, ago(10 + number), ago(100 - number)]), "priority": draw.choice([0, 0, 1]),
                 "changed_ms": draw.choice([0, ago(10), ago(100), ago(100)]), "overrides_hold": draw.random() < 0.1}
        stage = draw.choice(["queueing"] * 5 + ["idle", "draining", ""])
        yield f"{group}//known/id{number}", {"host": f"h{number}"}
        if stage:
            yield f"{group}//alive/id{number}", {"state": stage, "healthy": True, "blocked_by": "queue" * (stage == "queueing"), "version": int(draw.random() < 0.9)}
        if stage == "queueing":
            yield f"{group}//queue/p5/1-{number}", claim
        if stage == "draining":
            yield f"{group}//slot/{number:03}", {**claim, "first": draw.random() < 0.5}
        if draw.random() < 0.3:
            yield f"{group}//trial/id{number}", {"run": draw.choice([0, 7]), "began_ms": ago(draw.choice([55, 55, -60])), "ends_ms": draw.choice([0, ago(60), ago(-60)]),
                                                 "passed": draw.random() < 0.4}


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
                                   "awaits_reboot": detail in AWAITED, "needed_since_ms": ago(5) if stage in STAGES_WITH_NEED else 0,
                                   "recovered": draw.random() < 0.2, "version": draw.choice([0, 1, 1]), "boot": draw.choice("112"), **draw.choice(ACTIONS)}
    if holds_slot:
        yield f"slot/{number:03}", {**claim, **draw.choice(TAKERS), "deadline_ms": ago(draw.choice([60, -60, -60])), **draw.choice(FAILURES)}
    if stage == "queueing":
        yield f"queue/p5/1-{number}", claim
    if draw.random() < 0.2:
        yield f"wish/{machine}", {"at_ms": ago(5)}


def group_keys(name: str) -> Iterator[tuple[str, object]]:
    if name.startswith("shared"):
        yield from shared_cause_keys(name)
        return
    if name.startswith("queue"):
        yield from queue_keys(name)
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
    assert ("Stuck:" in status.stdout) == (status.returncode == 3) == (f"group {group}: " in status.stderr), status
    summary = json.loads(run("status", "-o", "json").stdout)
    return {"frozen": summary["state"] == "frozen", "stuck": status.returncode == 3,
            "queue": [] if summary["state"] in ("frozen", "paused", "broken") else [waiter["machine"] for waiter in summary["queue"]],
            "commands": [line.split("#")[0].strip() for line in status.stdout.splitlines() if line.startswith("  locksmithctl ")],
            "machines": {each["machine"]: [each["blocked_by"] or "", each["failing"] or "", each["regressed"], each["reboot_needed"], each["repair"] or "",
                                           each["action"] or "", each["on_trial"], bool(each["trial_ends"]), each["awaits_trial_of"] or "", each["detail"] or ""]
                         for each in machines}}


def check_agreement(page: Page, cluster: Cluster, store: Store) -> None:
    names = [f"drawn-{number}" for number in range(GROUPS)] + [f"shared-{number}" for number in range(12)] + [f"queue-{number}" for number in range(QUEUES)]
    pairs = [pair for name in names for pair in group_keys(name)]
    store.put_all([pair for pair in pairs if "//queue/" not in pair[0]])
    store.put_all([pair for pair in pairs if "//queue/" in pair[0]], batch=1)  # each waiter arrives at a revision of its own
    load_groups(page)
    shown = page.run(CONCLUSIONS)
    for name in names:
        expected = conclusions_of_locksmithctl(cluster, name)
        assert shown[name] == expected, f"page: {shown[name]}\nlocksmithctl: {expected}\nkeys: {list(group_keys(name))}"
    words = {word for name in names for machine in shown[name]["machines"].values() for word in machine}
    assert words >= {"trial", "operator", "under-way", "verifying", "deploy 1.4"}, words
    assert any(shown[name]["queue"] != sorted(shown[name]["queue"]) for name in names), "no queue differs from the order of its keys"
    verbs = {command.split()[3] for name in names for command in shown[name]["commands"]}
    assert verbs == {"accept", "need-reboot", "evict", "forget", "resume", "group"}, verbs
    assert any(shown[name]["commands"] and not shown[name]["stuck"] for name in names), "no group waits for a health check"
    assert any(command.endswith("accept --all") for name in names for command in shown[name]["commands"]), "no group shares one cause"
