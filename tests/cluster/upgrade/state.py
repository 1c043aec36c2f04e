"""Gives a cluster every kind of state, reads it back as a client, and compares two readings.

Recorded archives hold readings of `read_state` and `read_history`. Add parts to a reading freely, but keep the form of the existing parts.
"""
import json
import re
import subprocess
import urllib.error
from typing import Any

from harness import TIMEOUT, Cluster, Member, encode, processes, wait_for

ALL_KEYS = {"key": "AA==", "range_end": "AA=="}
LEASE_SECONDS = 86000  # of cluster time, which stands still in an archive
SESSION_SECONDS_MAX = 60  # shorter leases belong to the sessions of conclavectl, and come and go
Reading = dict[str, Any]


def password_of(user: str) -> str:
    return f"password of {user}"


class LoginCluster(Cluster):
    """After `log_in`, all requests are those of the user root."""

    def password_flags(self, user: str) -> list[object]:
        file = self.directory / f"{user}.password"
        if not file.exists():
            file.write_text(password_of(user) + "\n")
        return ["--password-file", file]

    def login_flags(self, user: str = "root") -> list[object]:
        return ["--user", user, *self.password_flags(user)] if self.headers else []

    def ctl(self, *words: object, user: str = "root", **options: Any) -> subprocess.CompletedProcess[Any]:
        return super().ctl(*self.login_flags(user), *words, **options)

    def log_in(self) -> None:
        self.headers = {"Authorization": self.call(0, "/v3/auth/authenticate", {"name": "root", "password": password_of("root")})["token"]}

    def await_ready(self, *_: object) -> None:
        """Uses /readyz, which needs no login."""
        wait_for("all members are ready", lambda: all(member.check_runs() and member.get("/readyz")[0] == 200 for member in self.members))


def put(cluster: Cluster, key: str, value: str, lease: int = 0) -> int:
    """Returns the revision of the write."""
    return int(cluster.call(0, "/v3/kv/put", {"key": encode(key), "value": encode(value), "lease": str(lease)})["header"]["revision"])


def fill(cluster: LoginCluster) -> int:
    """Fills a new cluster and turns access control on. Returns the oldest revision that it has not compacted."""
    cluster.ctl("user", "add", "root", *cluster.password_flags("root"))
    cluster.ctl("user", "grant", "root", "root")
    cluster.ctl("auth", "enable")
    cluster.log_in()
    revisions = [put(cluster, f"k{number % 60:03}", "v" * (number * number % 1300)) for number in range(100)]
    cluster.call(0, "/v3/kv/compaction", {"revision": revisions[30]})
    change(cluster, 1)
    return revisions[30]


def change(cluster: LoginCluster, step: int) -> None:
    """Changes every kind of state. Each call needs a new `step`, from 2 to 5. It ends with a put, so a revision names the result."""
    tenant = f"tenant{step}"
    cluster.ctl("role", "add", tenant)
    cluster.ctl("role", "grant", tenant, "readwrite", "--prefix", f"{tenant}/")
    cluster.ctl("user", "add", tenant, *cluster.password_flags(tenant))
    cluster.ctl("user", "grant", tenant, tenant)
    cluster.ctl("user", "home", tenant, f"{tenant}/")
    cluster.ctl("user", "limit", tenant, "--rate", 1000 + step)
    cluster.ctl("quota", "set", f"{tenant}/", "--keys", 100 + step)
    cluster.ctl("put", "greeting", f"hello from {tenant}", user=tenant)

    settings = cluster.directory / "settings.toml"
    settings.write_text(f'history-retention = "{step + 1}h"\nquota-bytes = "{500 + step}MiB"\n')
    cluster.ctl("cluster", "apply", settings)

    for lease in (100 + step, 200 + step):
        cluster.call(0, "/v3/lease/grant", {"TTL": LEASE_SECONDS, "ID": lease})
        put(cluster, f"leased/{lease}", "x", lease)
    cluster.call(0, "/v3/lease/revoke", {"ID": 200 + step})
    cluster.call(0, "/v3/kv/deleterange", {"key": encode(f"k0{step}0"), "range_end": encode(f"k0{step}5")})
    # A session remembers only the revision of so large a result, and all of a smaller one.
    for count in (60, 1):
        cluster.ctl("txn", input="\n" + "".join(f'put "many/{number}" "v{step}"\n' for number in range(count)) + "\n")
    cluster.ctl("queue", "push", "mails", f"body {step}", "--id", f"item{step}")
    cluster.ctl("counter", "add", "steps", 1)
    abandon_lock(cluster, f"lock{step}")
    put(cluster, "large", str(step) * 5000)  # a value of 1 KiB or more is stored apart from its row


def abandon_lock(cluster: LoginCluster, name: str) -> None:
    """Kills a holder, which leaves its lock, the lock's lease and its session behind."""
    holder = processes.start([cluster.program("conclavectl"), "--endpoints", cluster.endpoints(), *cluster.login_flags(),
                              "lock", name, "--ttl", f"{LEASE_SECONDS}s", "--owner", "holder"], stdout=subprocess.DEVNULL)
    keys = {"key": encode(f"/conclave/lock/{name}/"), "range_end": encode(f"/conclave/lock/{name}0")}
    try:
        wait_for(f"{name} is held", lambda: cluster.call(0, "/v3/kv/range", keys).get("kvs"))
    finally:
        processes.kill_all([holder])


def read_state(cluster: LoginCluster, member: int = 0) -> Reading:
    """The current state, which is what a backup restores."""
    def ctl(*words: object, **how: Any) -> str:
        return cluster.ctl(*words, endpoints=cluster[member].endpoint, **how).stdout

    now = cluster.call(member, "/v3/kv/range", ALL_KEYS)
    leases = [cluster.call(member, "/v3/lease/timetolive", {**lease, "keys": True})
              for lease in cluster.call(member, "/v3/lease/leases").get("leases", [])]
    access = {f"{kind}s": json.loads(ctl("-w", "json", kind, "list"))[f"{kind}s"] for kind in ("user", "role", "quota")}
    return {
        "revision": now["header"]["revision"],
        "kvs": now["kvs"],
        "leases": {row["ID"]: [row["grantedTTL"], row.get("keys", [])] for row in leases if int(row.get("grantedTTL", 0)) > SESSION_SECONDS_MAX},
        "access_control": cluster.call(member, "/v3/auth/status").get("enabled", False),
        "users": [[row["user"], row["roles"], row["home"], row["rate"]] for row in access["users"]],
        "roles": [[row["role"], [[grant["permission"], grant["key"]] for grant in row["grants"]]] for row in access["roles"]],
        "quotas": [[row["prefix"], row["keys"]] for row in access["quotas"]],
        # This read needs the user's password, role and home. Only the newest tenant logs in, because a password check is slow.
        "greeting": [ctl("get", "--print-value-only", "greeting", user=row["user"]) for row in access["users"][-1:]],
        "settings": sorted(line for line in ctl("cluster", "show").splitlines() if line.startswith(("history-retention", "quota-bytes"))),
        "queue": [item["id"] for item in json.loads(ctl("-w", "json", "queue", "list", "mails"))["items"]],
    }


def read_changes(cluster: LoginCluster, first: int, member: int) -> list[object]:
    """The events from the revision `first` on, with their users."""
    last = int(cluster.call(member, "/v3/kv/range", {"key": "AA=="})["header"]["revision"])
    output = cluster.directory / "events"

    def complete_events() -> list[Any]:
        events = [event for line in output.read_text().split("\n")[:-1] for event in json.loads(line)["events"]]
        return events if events and events[-1]["kv"]["mod_revision"] == last else []

    with output.open("w") as file:
        watch = processes.start([cluster.program("conclavectl"), "--endpoints", cluster[member].endpoint, *cluster.login_flags(),
                                 "-w", "json", "watch", "", "--prefix", "--rev", first], stdout=file)
    try:
        events = wait_for(f"a watch from revision {first} reaches revision {last}", complete_events)
    finally:
        processes.kill_all([watch])
    return [[event["kv"]["mod_revision"], event["type"], event.get("user"), event["kv"]["key"], event["kv"].get("value")] for event in events]


def is_compacted(cluster: LoginCluster, revision: int, member: int = 0) -> bool:
    try:
        cluster.call(member, "/v3/kv/range", {**ALL_KEYS, "revision": revision})
        return False
    except urllib.error.HTTPError as error:
        return "compacted" in error.read().decode()


def read_history(cluster: LoginCluster, old_revision: int, member: int = 0) -> Reading:
    """The keys at `old_revision`, whether the revision before is compacted, and each later change."""
    return {"old_revision": old_revision, "then": cluster.call(member, "/v3/kv/range", {**ALL_KEYS, "revision": old_revision})["kvs"],
            "compacted": is_compacted(cluster, old_revision - 1, member), "changes": read_changes(cluster, old_revision + 1, member)}


def compare(found: Reading, expected: Reading, what: str) -> None:
    """Compares the parts that `expected` has; an older archive has fewer."""
    for part, wanted in expected.items():
        actual = found[part]
        if actual != wanted and isinstance(wanted, list):  # show only the rows that differ
            actual, wanted = [row for row in actual if row not in wanted], [row for row in wanted if row not in actual]
        assert found[part] == expected[part], f"{what}: '{part}' has {actual!s:.1000} instead of {wanted!s:.1000}"


def check_sessions(member: Member, end: float) -> None:
    """The session that `abandon_lock` has left lasts until the cluster time `end` at least. Call it before conclavectl opens another."""
    metrics = member.metrics()
    assert metrics["conclave_sessions"] > 0 or metrics["conclave_cluster_time_seconds"] >= end, f"{member.name} has lost its sessions"


def await_backup(cluster: Cluster, revision: object, source: object, *flags: object) -> None:
    """Waits until conclave-restore finds this revision at the end of a backup. Relative paths begin at the cluster's folder."""
    def summary() -> str:
        command = [cluster.program("conclave-restore"), "--from", str(source), *map(str, flags)]
        ran = subprocess.run(command, cwd=cluster.directory, capture_output=True, text=True, timeout=TIMEOUT)
        return ran.stdout + ran.stderr

    wait_for(f"{source} has revision {revision}", lambda: f"that of revision {revision}." in summary(), details=summary)


def check_backup_continues(cluster: Cluster, revision: int) -> None:
    """The backup is healthy, and reaches back to this revision without a gap."""
    def status() -> subprocess.CompletedProcess[str]:
        return cluster.ctl("-w", "json", "backup", "status", code=None)

    found = json.loads(wait_for("a healthy backup", lambda: ran if (ran := status()).returncode == 0 else None, details=status).stdout)
    assert found["first_revision"] <= revision and not found["warning"], found
    wait_for("no alarms", lambda: [row["alarms"] for row in cluster.statuses()] == [[]] * len(cluster.members), details=cluster.statuses)
    for member in cluster.members:
        assert not re.search("backup fails|backup begins anew", member.log()), member.log()


def await_equal_hashes(cluster: Cluster) -> None:
    """The hash also covers what clients cannot read, such as sessions."""
    def states() -> set[tuple[int, int]]:
        rows = [cluster.json("hash", endpoints=member.endpoint)[0] for member in cluster.members]
        return {(row["applied"], row["hash"]) for row in rows}

    wait_for("all members hold the same state", lambda: len(states()) == 1, details=states)
