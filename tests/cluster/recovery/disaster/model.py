"""Fills a cluster with every kind of state, changes it, and records what it must hold after each acknowledged change."""
import copy
import dataclasses
import json
import subprocess
import time

from harness import decode, encode, wait_for

ALL_KEYS = {"key": "AA==", "range_end": "AA=="}
LEASE_SECONDS = 3600  # no lease expires during a test
SESSION_SECONDS = 15  # the client's default
DEFAULT_SETTINGS = {"voters": 0, "spares": 0, "replace-after": "10m", "replace-after-start": "1h"}
SETTING_VALUES = {"quota-bytes": ["64MiB", "96MiB", "1GiB"], "history-retention": ["2h", "3h"], "history-bytes": ["512MiB", "1GiB"],
                  "replace-after": ["20m", "never"], "backup-keep": ["2d", "3d"]}


@dataclasses.dataclass
class State:
    """What clients can read of a cluster."""
    keys: dict = dataclasses.field(default_factory=dict)  # key: value, lease, version and revisions
    leases: dict = dataclasses.field(default_factory=dict)  # id: granted seconds
    access_control: bool = False
    users: dict = dataclasses.field(default_factory=dict)  # name: roles, home and rate
    roles: dict = dataclasses.field(default_factory=dict)  # name: the prefixes that it grants
    quotas: dict = dataclasses.field(default_factory=dict)  # prefix: limit of keys
    settings: dict = dataclasses.field(default_factory=lambda: dict(DEFAULT_SETTINGS))


@dataclasses.dataclass
class Moment:
    """The cluster right after one acknowledged change."""
    change: str = "founded"
    revision: int = 1
    time: float = 0
    state: State = dataclasses.field(default_factory=State)
    tenant_password: str = ""
    sessions: list = dataclasses.field(default_factory=list)  # for each, the cluster time before which it cannot expire
    locks: list = dataclasses.field(default_factory=list)
    queue_items: list = dataclasses.field(default_factory=list)
    jobs: list = dataclasses.field(default_factory=list)

    def __str__(self):
        return f"revision {self.revision} ({self.change})"


def keys_in(response):
    return {decode(kv["key"]): kv for kv in response.get("kvs", [])}


class Model:
    """`moments` is the current life of the cluster, oldest first. Each method makes acknowledged changes and appends to it."""

    def __init__(self, site, rng):
        self.site, self.rng = site, rng
        self.moments = [Moment()]
        self.next = Moment()  # the newest moment, with the change that is under way
        self.values = {}  # key: value and lease, of the keys that are written directly
        self.token = None
        self.serial = 0

    @property
    def newest(self):
        return self.moments[-1]

    def since(self, moment):
        return self.moments[self.moments.index(moment):]

    def begin_life(self, moment):
        """Continues from the first moment of a restored cluster."""
        self.moments, self.next = [moment], copy.deepcopy(moment)
        self.values = {key: (kv["value"], kv.get("lease", "0")) for key, kv in moment.state.keys.items() if not key.startswith("/conclave/")}
        self.token = None

    def fill(self):
        self.add_user("root", "--password-file", self.site.root_password)
        self.grant_user("root", "root")
        self.next.tenant_password = "first"
        self.add_user("tenant", "--password-file", self.site.write_file("tenant.password", "first"))
        self.add_role("blue")
        self.grant_role("blue", "blue/")
        self.grant_user("tenant", "blue")
        self.set_home("tenant", "blue/")
        self.write("blue/greeting", "hello")
        for change in (self.put, self.put, self.put, self.lease_key, self.set_quota, self.limit_rate, self.change_settings, self.hold_lock,
                       self.push_item, self.submit_job):
            change()
        self.next.state.access_control = self.site.has_root = True
        self.ctl("auth", "enable")
        self.put()

    def change(self, count=4):
        """Ends with a put, so that the newest moment is the first of its revision."""
        changes = [self.put, self.put, self.delete, self.delete, self.lease_key, self.revoke_lease, self.new_user, self.delete_user,
                   self.new_role, self.change_password, self.set_quota, self.limit_rate, self.change_settings, self.hold_lock,
                   self.push_item, self.submit_job]
        for change in self.rng.choices(changes, k=count):
            change()
        self.put()

    def name(self, kind):
        self.serial += 1
        return f"{kind}{self.serial}"

    def call(self, path, body):
        member = self.site.running()[self.serial % len(self.site.running())]
        if self.site.has_root and not self.token:
            self.token = member.login()
        return member.call(path, body, self.token)

    def ctl(self, *words):
        self.site.ctl(*words)
        self.record(" ".join(map(str, words[:3])))

    def record(self, change):
        """The cluster chooses revisions and the keys of recipes, so those are read back; all else is predicted."""
        response = self.call("/v3/kv/range", ALL_KEYS)
        keys = keys_in(response)
        found = {key: (kv["value"], kv.get("lease", "0")) for key, kv in keys.items() if not key.startswith("/conclave/")}
        assert found == self.values, f"after '{change}' the keys are {found} instead of {self.values}"
        self.next.state.keys, self.next.revision = keys, int(response["header"]["revision"])
        self.append(change)

    def append(self, change):
        self.next.change, self.next.time = change, time.time()
        self.moments.append(copy.deepcopy(self.next))

    def write(self, key, value, lease="0"):
        self.values[key] = (encode(value), lease)
        self.call("/v3/kv/put", {"key": encode(key), "value": encode(value), "lease": lease})
        self.record(f"put {key}")

    def put(self):
        self.write(f"data/{self.rng.randrange(6)}", self.name("value") + "." * self.rng.choice([0, 10, 300]))

    def delete(self):
        key = f"data/{self.rng.randrange(6)}"
        self.values.pop(key, None)
        self.call("/v3/kv/deleterange", {"key": encode(key)})
        self.record(f"del {key}")

    def lease_key(self):
        key = self.name("leased/")
        lease = str(1000 + self.serial)
        self.next.state.leases[lease] = LEASE_SECONDS + self.serial
        self.ctl("lease", "grant", self.next.state.leases[lease], "--id", lease)
        self.write(key, "alive", lease)

    def revoke_lease(self):
        for key, (_, lease) in self.values.items():
            if lease != "0":
                del self.values[key], self.next.state.leases[lease]
                return self.ctl("lease", "revoke", lease)

    def add_user(self, user, *password):
        self.next.state.users[user] = {"roles": [], "home": "", "rate": 0}
        self.ctl("user", "add", user, *password)

    def grant_user(self, user, role):
        self.next.state.users[user]["roles"].append(role)
        self.ctl("user", "grant", user, role)

    def set_home(self, user, home):
        self.next.state.users[user]["home"] = home
        self.ctl("user", "home", user, home)

    def new_user(self):
        user = self.name("user")
        self.add_user(user, "--no-password")
        self.set_home(user, f"{user}/")

    def delete_user(self):
        for user in sorted(self.next.state.users.keys() - {"root", "tenant"})[:1]:
            del self.next.state.users[user]
            self.ctl("user", "remove", user)

    def change_password(self):
        self.next.tenant_password = self.name("password")
        self.ctl("user", "password", "tenant", "--password-file", self.site.write_file("tenant.password", self.next.tenant_password))

    def limit_rate(self):
        self.next.state.users["tenant"]["rate"] = rate = self.rng.randrange(1000, 9000)
        self.ctl("user", "limit", "tenant", "--rate", rate)

    def add_role(self, role):
        self.next.state.roles[role] = []
        self.ctl("role", "add", role)

    def grant_role(self, role, prefix):
        self.next.state.roles[role].append(prefix)
        self.ctl("role", "grant", role, "readwrite", "--prefix", prefix)

    def new_role(self):
        role = self.name("role")
        self.add_role(role)
        self.grant_role(role, f"{role}/")

    def set_quota(self):
        prefix = self.rng.choice(["blue/", "data/"])
        self.next.state.quotas[prefix] = limit = self.rng.randrange(100, 1000)
        self.ctl("quota", "set", prefix, "--keys", limit)

    def change_settings(self):
        self.apply_settings({name: self.rng.choice(SETTING_VALUES[name]) for name in self.rng.sample(sorted(SETTING_VALUES), 2)})

    def apply_settings(self, changed):
        self.next.state.settings.update(changed)
        text = "\n".join(f"{name} = {json.dumps(value)}" for name, value in self.next.state.settings.items())
        self.ctl("cluster", "apply", self.site.write_file("cluster.toml", text))

    def hold_lock(self):
        """The holder is killed, which leaves its lock, the lock's lease and its session behind."""
        name = self.name("lock")
        prefix = f"/conclave/lock/{name}/"
        opened = self.site.running()[0].metrics()["conclave_cluster_time_seconds"]
        command = self.site.ctl_command("lock", name, "--ttl", f"{LEASE_SECONDS}s", "--owner", f"holder-of-{name}")
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as holder:
            try:
                held = wait_for(f"{name} is held", lambda: [
                    kv for key, kv in keys_in(self.call("/v3/kv/range", ALL_KEYS)).items() if key.startswith(prefix)])
            finally:
                holder.kill()
        self.next.sessions.append(opened + SESSION_SECONDS)
        self.next.state.leases[held[0]["lease"]] = LEASE_SECONDS
        self.append(f"lease of {name}")
        self.next.locks.append(name)
        self.record(f"lock {name}")

    def push_item(self):
        self.next.queue_items.append(item := self.name("item"))
        self.ctl("queue", "push", "work", f"body of {item}", "--id", item)

    def submit_job(self):
        self.next.jobs.append(job := self.name("job"))
        self.site.scheduler_ctl("submit", "--id", job, "--", "true")
        self.record(f"submit {job}")
