"""The service Auth, and all other services with access control on."""
from . import maintenance
from .generate import KEYS, LEASES, TTL, UNKNOWN_ENUM, Requests, has_empty_range, operations
from .keys import put
from .pair import ALL_KEYS
from .watches import Watches

READ, WRITE, READWRITE = 0, 1, 2
# Passwords are few, because conclave takes a quarter of a second to hash one.
USERS = ["root", "ann", "bo"]
ROLES = ["r1", "r2", "r3"]
# No two start at the same key: etcd keeps such grants in the order of their creation, and can hold one twice.
GRANTS = [(b"\0", b"\0"), (b"a", b"b"), (b"a\0", b""), (b"a/", b"a0"), (b"a0", b"c"), (b"b", b"\0"), (b"b/1", b""), (b"c", b"\xff\xff")]
INVALID_GRANTS = [(b"", b""), (b"b", b"a"), (b"c", b"c")]
NO_PASSWORD = {"no_password": True}
NEWER_CHECKS = "the permissions for leases, compaction, empty ranges, and what transactions nest or return"


def log_in(pair, user):
    request = {"name": user, "password": user + "'s password"}
    results = pair.send("Authenticate", request)
    pair.compare("Authenticate", request, *results)
    for side, result in zip(pair.sides, results):
        side.tokens[user] = result["token"]


def remove_accounts(pair):
    for user in pair.call("UserList").get("users", []):
        if user not in USERS:
            pair.call("UserDelete", name=user)
    for role in pair.call("RoleList").get("roles", []):
        pair.call("RoleDelete", role=role)


def enable(pair):
    """Turns access control on, with USERS logged in and ROLES that grant nothing. The user "forged" has a token that is not valid."""
    remove_accounts(pair)
    pair.use(0)  # it remembers the passwords that it has checked
    existing = pair.call("UserList").get("users", [])
    for user in USERS:
        if user not in existing:
            pair.call("UserAdd", name=user, password=user + "'s password")
        pair.call("UserRevokeRole", name=user, role="root")
    for role in ROLES:
        pair.call("RoleAdd", name=role)
    pair.call("UserGrantRole", request={"user": "root", "role": "root"})
    pair.call("AuthEnable")
    for user in USERS:
        log_in(pair, user)
    for side in pair.sides:
        side.tokens["forged"] = "forged.1"


def grant(pair, role, permission, key, range_end=b"", user="root"):
    pair.call("RoleGrantPermission", user, name=role, perm={"permType": permission, "key": key, "range_end": range_end})


def account_request(pair):
    """The name of a method of Auth and its request. The users who are logged in stay."""
    random = pair.random
    user, passing_user = random.choice(USERS + ["ann", "bo", "cy", "", "none"]), random.choice(["cy", "cy", "dö", ""])
    role = random.choice(ROLES * 4 + ["", "none"])
    is_invalid = random.random() < 0.1 and pair.peer_has("grants of an empty or inverted range")
    key, range_end = random.choice(INVALID_GRANTS if is_invalid else GRANTS)
    weighted = [
        (12, "RoleGrantPermission", {"name": role, "perm": {"permType": random.randrange(3), "key": key, "range_end": range_end}}),
        (8, "RoleRevokePermission", {"role": role, "key": key, "range_end": range_end}),
        (7, "UserGrantRole", {"user": user, "role": role}), (3, "UserRevokeRole", {"name": user, "role": role}),
        (3, "RoleAdd", {"name": role}), (1, "RoleDelete", {"role": random.choice([role, "root"])}), (4, "RoleGet", {"role": role}), (1, "RoleList", {}),
        (2, "UserAdd", {"name": passing_user, "options": NO_PASSWORD}), (1, "UserDelete", {"name": passing_user}),
        (4, "UserGet", {"name": user}), (1, "UserList", {}), (1, "AuthEnable", {})]
    return random.choices(weighted, [weight for weight, _, _ in weighted])[0][1:]


def random_access(pair):
    requests, random = Requests(pair), pair.random
    requests.unknown_enums = False
    for _ in range(60):
        pair.wander()
        method, request = account_request(pair)
        if method != "AuthEnable":
            pair.call(method, request=request, in_json=requests.chance(0.2))
    # Nobody is logged in, so these leases have no owner. access_edges has the others.
    for lease in LEASES:
        pair.call("LeaseGrant", ID=lease, TTL=TTL)
    enable(pair)
    for user, role in [("ann", "r1"), ("ann", "r2"), ("bo", "r2"), ("bo", "r3")]:
        pair.call("UserGrantRole", "root", request={"user": user, "role": role})
        grant(pair, role, READWRITE, *random.choice(GRANTS))
    checks_all = pair.peer_has(NEWER_CHECKS)
    requests.nested = checks_all
    for _ in range(600):
        pair.wander()
        user = random.choice(["ann"] * 5 + ["bo"] * 5 + ["root", "root", None, "forged"])
        kind = random.choices(["account", "write", "read", "watch", "renew", "compact"], [22, 40, 30, 4, 2, 2])[0]
        if kind == "watch":
            with Watches(pair, user) as watches:
                for _ in range(3):
                    watches.create(key=random.choice(KEYS), range_end=random.choice([b"", b"\xff\xff\xff"]))
                watches.flush()
        elif kind == "renew":
            pair.compare_stream("LeaseKeepAlive", [{"ID": requests.lease()}], user if checks_all else "root")
        elif kind == "compact":
            pair.call("Compact", user if checks_all else "root", **requests.compaction())
        elif kind == "account":
            method, request = account_request(pair)
            pair.call(method, user if requests.chance(0.4) else "root", requests.chance(0.15), request)
        else:
            method, request = requests.write() if kind == "write" else requests.read()
            if method == "LeaseGrant" or (method == "LeaseRevoke" and requests.chance(0.6)):
                continue
            pair.call(method, user if checks_all or is_checked_by_every_etcd(method, request) else "root", requests.chance(0.15), request)
    pair.call("Range", "root", **ALL_KEYS)


def is_checked_by_every_etcd(method, request):
    has_put_options = any(kind == "request_put" and part.keys() & {"prev_kv", "lease"} for kind, part, _ in operations(request))
    return method in ("Range", "Put", "DeleteRange", "Txn") and not has_empty_range(request) and not has_put_options


def account_edges(pair):
    """With access control off."""
    pair.call("AuthDisable")
    pair.call("AuthEnable")
    for name in ("", "none"):
        pair.call("Authenticate", name=name, password="x")
    pair.call("UserAdd", name="root", password="root's password")
    pair.call("AuthEnable")
    pair.call("Authenticate", name="root", password="root's password")
    pair.call("UserAdd", name="empty")
    pair.call("UserChangePassword", name="empty")
    pair.call("UserAdd", name="u" * 256, options=NO_PASSWORD)
    pair.call("UserAdd", name="u" * 257, options=NO_PASSWORD)
    pair.call("RoleAdd", name="r" * 257)
    for method, request in [("UserDelete", {"name": "empty"}), ("UserDelete", {"name": "u" * 257}), ("RoleDelete", {"role": "r" * 257})]:
        pair.send(method, request)
    if pair.peer_has("hashedPassword", since=(3, 5, 0)):
        pair.call("UserAdd", name="hashed", hashedPassword="eA==", options=NO_PASSWORD)
        pair.call("UserChangePassword", name="hashed", hashedPassword="eA==")

    pair.call("RoleAdd", name="r")
    for range_end in (b"c", b"b"):
        grant(pair, "r", READ, b"a", range_end)
    pair.call("RoleGet", role="r")
    pair.call("RoleRevokePermission", role="r", key=b"a", range_end=b"c")
    grant(pair, "r", READ, b"x", b"x\0")
    pair.call("RoleRevokePermission", role="r", key=b"x", range_end=b"a")
    pair.call("RoleGet", role="r")
    grant(pair, "r", UNKNOWN_ENUM, b"y")
    grant(pair, "r", READ, b"k" * 32769)
    if pair.peer_has("grants of an empty or inverted range"):
        pair.call("RoleGrantPermission", name="r")
        grant(pair, "r", READ, b"", b"b")
        for key, range_end in INVALID_GRANTS:
            grant(pair, "r", READ, key, range_end)
            grant(pair, "none", READ, key, range_end)


def access_edges(pair):
    enable(pair)
    pair.call("UserGrantRole", "root", request={"user": "ann", "role": "r1"})
    grant(pair, "r1", READWRITE, b"a", b"b")
    pair.call("UserAdd", "root", name="cy", options=NO_PASSWORD)
    for name in ("", "none", "ann"):
        pair.call("Authenticate", name=name, password="wrong")
    if pair.peer_has("the login of a user without a password"):
        pair.call("Authenticate", name="cy", password="x")
    for method, request in [("UserDelete", {"name": "root"}), ("UserRevokeRole", {"name": "root", "role": "root"}), ("RoleDelete", {"role": "root"}),
                            ("RoleGet", {"role": "root"}), ("UserChangePassword", {"name": "none", "password": "x"})]:
        pair.call(method, "root", request=request)

    for user in ("root", "ann", None, "forged"):
        pair.wander()
        if pair.peer_has("AuthStatus", since=(3, 5, 0)):
            pair.call("AuthStatus", user)
        pair.call("Hash", user)
        pair.call("Defragment", user)
        maintenance.snapshot(pair, user)
        pair.call("MemberRemove", user, ID=12345)
        pair.call("MemberPromote", user, ID=12345)
        pair.call("Unlock", user, key=b"b")
        pair.call("Leader", user, name=b"b")
        pair.call("Lock", user, name=b"b", lease=99)
        pair.call("Campaign", user, name=b"b", lease=99)
        if pair.peer_has("the permissions for status, alarms, downgrades and the member list"):
            maintenance.status(pair, user)
            pair.call("MemberUpdate", user, ID=12345, peerURLs=["http://127.0.0.1:1"])
            pair.call("Alarm", user)
            pair.call("Alarm", user, action="DEACTIVATE", alarm="NOSPACE")
            pair.call("Downgrade", user, action="CANCEL")
            pair.call("LeaseGrant", user, ID=50, TTL=TTL)
            pair.compare("MemberList", {}, *({"error": result.get("error")} for result in pair.send("MemberList", {}, user)), user)
        if user != "root":
            pair.call("HashKV", user)
            pair.call("AuthDisable", user)
            pair.call("UserChangePassword", user, name="ann", password="x")
            with Watches(pair, user) as watches:
                watches.create(key=b"c", range_end=b"b")
    newer_checks(pair)
    loss_of_permissions(pair)


def newer_checks(pair):
    if not pair.peer_has(NEWER_CHECKS):
        return
    grant(pair, "r1", READ, b"x")
    for key in (b"a1", b"x"):
        pair.call("Range", "ann", key=key, range_end=b"\1")
    pair.call("LeaseGrant", "root", ID=60, TTL=TTL)
    pair.call("Put", "root", key=b"c", lease=60)
    for keys in (False, True):
        pair.call("LeaseTimeToLive", "ann", ID=60, keys=keys)
    pair.call("LeaseLeases", "ann")
    pair.compare_stream("LeaseKeepAlive", [{"ID": 60}], "ann")
    pair.call("Txn", "ann", success=[put(b"a", lease=60)])
    pair.call("LeaseRevoke", "ann", ID=60)
    pair.call("LeaseGrant", "ann", ID=61, TTL=TTL)
    pair.call("LeaseRevoke", "bo", ID=61)


def loss_of_permissions(pair):
    with Watches(pair, "ann") as watches:
        watches.create(key=b"a", range_end=b"\0")
    with Watches(pair, "ann") as watches:
        watches.create(key=b"a")
        pair.call("UserRevokeRole", "root", name="ann", role="r1")
        watches.flush()
    pair.use(0)
    pair.call("UserChangePassword", "root", name="bo", password="bo's password")
    pair.call("UserGet", "bo", name="bo")
    pair.call("UserChangePassword", "root", name="cy", password="x")
    if pair.peer_has("the login of a user without a password"):
        pair.call("Authenticate", name="cy", password="x")
    pair.call("AuthDisable", "root")
    if pair.peer_has("tokens while access control is off"):
        pair.call("Range", "forged", key=b"a")
    pair.call("AuthEnable")
    old_tokens = [side.tokens["root"] for side in pair.sides]
    log_in(pair, "root")
    for side, token in zip(pair.sides, old_tokens):
        side.tokens["root, before"] = token
    pair.call("Range", "root, before", key=b"a")
