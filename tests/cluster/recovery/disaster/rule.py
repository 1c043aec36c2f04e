"""The one rule: all members that serve equal the model at one acknowledged moment; any other member has refused and named the cause."""
import copy
import dataclasses
import json
import re
import time

from deployment import ROOT_PASSWORD
from harness import decode, encode, wait_for
from model import ALL_KEYS, SESSION_SECONDS, State, keys_in

REVISION_MARGIN = 1_000_000_000
PROBE_SECONDS = 1.2  # more than an election timeout


def await_serving(members):
    for member in members:
        def ready():
            assert member.runs(), f"{member.name} has exited instead of serving: {member.output().splitlines()[-1:]}"
            return member.is_ready()

        wait_for(f"{member.name} serves", ready)


def serves(member):
    """Whether a member answers a linearizable read, whatever it says about its readiness."""
    if not member.runs():
        return False
    status, text = member.request("/v3/auth/authenticate", {"name": "root", "password": ROOT_PASSWORD}, timeout=PROBE_SECONDS)
    token = json.loads(text)["token"] if status == 200 else None
    return member.request("/v3/kv/range", ALL_KEYS, token, timeout=PROBE_SECONDS)[0] == 200


def await_refusals(members, cause):
    """Waits until each member serves, or has logged the pattern `cause`. Returns those that serve."""
    for member in members:
        def decided():
            has_exited = not member.runs()
            if re.search(cause, member.output()):
                assert not has_exited or member.process.returncode != 0, f"{member.name} refused with exit code 0"
                return True
            assert not has_exited, f"{member.name} has exited without naming '{cause}': {member.output().splitlines()[-1:]}"
            return member.is_ready()

        wait_for(f"{member.name} serves or names '{cause}'", decided)
    return [member for member in members if serves(member)]


def check_refusal(ran, cause):
    assert ran.returncode in (1, 2), f"{' '.join(ran.args)} exited with {ran.returncode} instead of refusing: {ran.stdout}{ran.stderr}"
    assert re.search(cause, ran.stderr), f"{' '.join(ran.args)} refused without naming '{cause}': {ran.stderr}"


def read_state(site, members, token):
    """The revision and the state of each member. What only conclavectl shows is read once, because it may move to the leader."""
    def listed(kind):
        return site.json(kind, "list", at=members, login=bool(token))[kind + "s"]

    shown = site.ctl("cluster", "show", at=members, login=bool(token)).stdout
    shared = State(
        users={row["user"]: {"roles": row["roles"], "home": decode(row["home"]), "rate": row["rate"]} for row in listed("user")},
        roles={row["role"]: [decode(grant["key"]) for grant in row["grants"] if grant["permission"] == "readwrite"] for row in listed("role")},
        quotas={decode(row["prefix"]): row["keys"]["limit"] for row in listed("quota")},
        settings={name: json.loads(value) for name, value in re.findall(r"(?m)^([a-z-]+) = (.*)$", shown)})
    found = {}
    for member in members:
        response = member.call("/v3/kv/range", ALL_KEYS, token)
        leases = [member.call("/v3/lease/timetolive", lease, token) for lease in member.call("/v3/lease/leases", {}, token).get("leases", [])]
        found[member] = int(response["header"]["revision"]), dataclasses.replace(
            shared, keys=keys_in(response), access_control=member.answer("/v3/kv/range", ALL_KEYS)[0] != 200,
            leases={lease["ID"]: int(lease["grantedTTL"]) for lease in leases if int(lease.get("grantedTTL", 0)) > SESSION_SECONDS})
    return found


def revision_by_clock(member):
    """Its revision, if that is the count of microseconds from 2026 to a recent moment, as after a restore; otherwise zero."""
    revision = int(member.status()["revision"])
    return revision if revision % 1000 == 0 and 0 <= time.time() - 1_767_225_600 - revision / 1e6 < 600 else 0


def as_restored(moment, by_clock=0):
    restored = copy.deepcopy(moment)
    restored.revision = max(restored.revision + REVISION_MARGIN, by_clock)
    restored.state.settings.pop("backup-to", None)
    return restored


def differences(found, moment):
    revision, state = found
    lines = [] if revision == moment.revision else [f"revision: {revision} instead of {moment.revision}"]
    for kind, expected in vars(moment.state).items():
        actual = getattr(state, kind)
        if actual != expected and kind == "keys":
            lines.append(f"keys that differ: {sorted(key for key in actual.keys() | expected.keys() if actual.get(key) != expected.get(key))}")
        elif actual != expected:
            lines.append(f"{kind}: {actual} instead of {expected}")
    return lines


def check_moment(site, members, allowed, earlier=()):
    """Returns the one moment of `allowed` that all `members` hold. `earlier` are the moments that their history must still show."""
    metrics = {member: member.metrics() for member in members}  # before conclavectl opens sessions
    timelines = {member.name: (status["cluster_id"], status.get("timeline_id")) for member in members for status in [member.status()]}
    assert len(set(timelines.values())) == 1, f"two histories serve at once: {timelines}"
    token = members[0].login()
    found = read_state(site, members, token)
    for member in members:
        closest = min(reversed(allowed), key=lambda moment: len(differences(found[member], moment)))
        wrong = differences(found[member], closest)
        assert not wrong, f"{member.name} holds no moment from {allowed[0]} to {allowed[-1]}; against {closest}:\n  " + "\n  ".join(wrong)
        allowed = [moment for moment in allowed if not differences(found[member], moment)]
    # Moments that differ only in the tenant's password look alike so far.
    moment = next((one for one in reversed(allowed) if tenant_logs_in(members[0], one)), None)
    assert moment, f"the tenant cannot log in and read its home with the password of {allowed[-1]}"
    for member in members:
        alive = [end for end in moment.sessions if end > metrics[member]["conclave_cluster_time_seconds"]]
        assert metrics[member]["conclave_sessions"] >= len(alive), f"{member.name} has lost sessions of {moment}"
        check_history(member, token, moment, earlier)
    await_equal_hashes(site, members, bool(token))
    return moment


def tenant_logs_in(member, moment):
    if not moment.state.access_control:
        return True
    token = member.login("tenant", moment.tenant_password)
    return token and [kv["value"] for kv in member.call("/v3/kv/range", {"key": encode("greeting")}, token).get("kvs", [])] == [encode("hello")]


def check_history(member, token, moment, earlier):
    for revision, keys in {one.revision: one.state.keys for one in earlier}.items():
        found = keys_in(member.call("/v3/kv/range", {**ALL_KEYS, "revision": revision}, token))
        assert found == keys, f"the history of {member.name} differs at revision {revision}"
    if moment.revision > REVISION_MARGIN:
        status, text = member.answer("/v3/kv/range", {**ALL_KEYS, "revision": moment.revision - REVISION_MARGIN}, token)
        assert status != 200 and "compacted" in text, f"{member.name} answers for a revision before the restore: {text[:200]}"


def await_equal_hashes(site, members, login):
    """The hash covers what clients cannot read, too."""
    def rows_at_one_entry():
        rows = site.json("hash", at=members, login=login)
        return len({row["applied"] for row in rows}) == 1 and rows

    if len(members) > 1:
        rows = wait_for("all members are at the same log entry", rows_at_one_entry)
        assert len({row["hash"] for row in rows}) == 1, f"the members' hashes differ: {rows}"


def check_recipes(site, moment):
    """Locks, queue items and jobs, as their own programs see them."""
    for lock in moment.locks[-1:]:
        shown = site.ctl("lock", lock, "--show").stdout
        assert f"holder-of-{lock}" in shown, f"{lock} is not held: {shown}"
    items = [item["id"] for item in site.json("queue", "list", "work")["items"]]
    assert items == moment.queue_items, f"the queue has {items} instead of {moment.queue_items}"
    jobs = re.findall(r"(?m)^job\d+\b", site.scheduler_ctl("list"))
    assert sorted(jobs) == sorted(moment.jobs), f"the scheduler has {jobs} instead of {moment.jobs}"


def await_all_voting(site):
    wait_for("all members vote", lambda: site.roles() == {member.name: "voter" for member in site.all})
