#!/usr/bin/env python3
"""Who may do what, over JSON, v2, etcdctl and Go's client: each advisory of etcd as a test of that name, then users that go on while members end.

    access.py CONCLAVED BUILD_DIRECTORY
"""
import base64
import json
import subprocess
import sys
import urllib.error
import urllib.request

from client_programs import go_program
from etcdctl import Etcdctl
from harness import Cluster, encode

PATIENCE = 120
TREE = "_conclave/v2/"
NO_NAME, NO_RIGHT = "etcdserver: user name is empty", "etcdserver: permission denied"


def prefix(text):
    return {"key": encode(text), "range_end": encode(text[:-1] + chr(ord(text[-1]) + 1))}


class Door:
    """HTTP to the members in turn, as one user or as nobody."""

    asked = 0

    def __init__(self, cluster, user=None, basic=False):
        self.cluster = cluster
        self.headers = {}
        if user and basic:
            self.headers = {"Authorization": "Basic " + encode(f"{user}:{user}-secret")}
        elif user:
            status, answer = self.v3("auth/authenticate", name=user, password=f"{user}-secret")
            assert status == 200, answer
            self.headers = {"Authorization": answer["token"]}

    def ask(self, method, path, body=None):
        Door.asked += 1
        port = self.cluster.http_ports[Door.asked % len(self.cluster.http_ports)]
        request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, self.headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return answer.status, json.loads(answer.readline() or "{}")  # of a stream the first line
        except urllib.error.HTTPError as refused:
            return refused.code, json.loads(refused.read())

    def v3(self, call, **body):
        return self.ask("POST", f"/v3/{call}", json.dumps(body).encode())

    def done(self, call, **body):
        status, answer = self.v3(call, **body)
        assert status == 200, (call, body, answer)
        return answer

    def refused(self, text, call, **body):
        status, answer = self.v3(call, **body)
        assert status >= 400 and answer["message"] == text, (call, body, answer)

    def watch_refused(self, text, **create):
        """The stream's first line says so, and nothing of the keys."""
        _, answer = self.v3("watch", create_request=create)
        result = answer["result"]
        assert result["canceled"] and text in result["cancel_reason"] and "events" not in result, answer


def add_users(cluster):
    anybody = Door(cluster)
    anybody.refused("etcdserver: root user does not exist", "auth/enable")
    for user in ("root", "ann", "eve"):
        anybody.done("auth/user/add", name=user, password=f"{user}-secret")
    anybody.refused("etcdserver: user name already exists", "auth/user/add", name="ann", password="x")
    status, told = anybody.v3("auth/user/add", name="bcrypt", hashedPassword="JDJh")
    assert status == 400 and "hashedPassword" in told["message"], told
    anybody.refused("etcdserver: root user does not have root role", "auth/enable")
    anybody.done("auth/user/grant", user="root", role="root")
    grants = {"ann": [("READWRITE", "team/"), ("READWRITE", TREE + "n/team"), ("WRITE", TREE + "e"), ("WRITE", TREE + "t")], "eve": [("WRITE", "box/")]}
    for user, granted in grants.items():
        anybody.done("auth/role/add", name=f"role-{user}")
        anybody.done("auth/user/grant", user=user, role=f"role-{user}")
        for kind, keys in granted:
            anybody.done("auth/role/grant", name=f"role-{user}", perm={"permType": kind, **prefix(keys)})
    for key in ("secret/a", "box/a"):
        anybody.done("kv/put", key=encode(key), value=encode("hidden"))
    assert anybody.ask("PUT", "/v2/keys/secret", b"")[0] == 201
    anybody.done("auth/enable")
    root = Door(cluster, "root")
    cluster.headers = root.headers
    cluster.settle()
    return root, Door(cluster, "ann"), Door(cluster, "eve")


def cve_2026_33343_nested_transactions(ann):
    secret = {"key": encode("secret/a")}
    for asked in ({"request_range": secret}, {"request_put": secret}, {"request_delete_range": secret}):
        inner = {"request_txn": {"success": [asked]}}
        ann.refused(NO_RIGHT, "kv/txn", success=[{"request_put": {"key": encode("team/a")}}, inner])
        ann.refused(NO_RIGHT, "kv/txn", failure=[{"request_txn": {"failure": [inner]}}])
    ann.refused(NO_RIGHT, "kv/txn", compare=[{"key": encode("secret/a"), "target": "VALUE", "value": encode("hidden")}])


def cve_2026_44283_previous_values_and_leases(root, eve):
    box = {"key": encode("box/a"), "value": encode("x")}
    eve.done("kv/put", **box)
    eve.refused(NO_RIGHT, "kv/put", **box, prev_kv=True)
    eve.refused(NO_RIGHT, "kv/txn", success=[{"request_put": {**box, "prev_kv": True}}])
    eve.refused(NO_RIGHT, "kv/deleterange", key=encode("box/a"), prev_kv=True)
    lease = root.done("lease/grant", TTL=600)["ID"]
    root.done("kv/put", key=encode("secret/leased"), lease=lease)
    eve.refused(NO_RIGHT, "kv/txn", success=[{"request_put": {**box, "lease": lease}}])
    eve.refused(NO_RIGHT, "lease/revoke", ID=lease)


def cve_2026_33413_without_login(cluster):
    nobody = Door(cluster)
    calls = ("cluster/member/list", "maintenance/alarm", "maintenance/status", "lease/grant", "lease/leases", "auth/user/list", "auth/disable")
    for call in calls:
        nobody.refused(NO_NAME, call)
    nobody.watch_refused(NO_NAME, key=encode("team/a"))
    for path in ("/v2/keys/team", "/v2/members", "/v2/auth/enable", "/v2/stats/leader", "/v2/keys/team?wait=true"):
        assert nobody.ask("GET", path)[0] == 401, path
    assert nobody.ask("GET", "/ui/state")[0] == 400
    nobody.headers = {"Authorization": "nonsense"}
    nobody.refused("etcdserver: invalid auth token", "kv/range", key=encode("team/a"))


def ghsa_xg4h_6gfc_h4m8_open_ended_watches(ann):
    ann.watch_refused(NO_RIGHT, key=encode("team/a"), range_end=encode("\0"))
    ann.watch_refused(NO_RIGHT, key=encode("team/a"), range_end=encode("z"))
    ann.watch_refused(NO_RIGHT, key=encode("secret/a"), start_revision=1)
    ann.refused(NO_RIGHT, "kv/range", key=encode("team/a"), range_end=encode("\0"))


def cve_2023_32082_keys_of_leases(root, ann):
    lease = root.done("lease/grant", TTL=600)["ID"]
    root.done("kv/put", key=encode("secret/b"), lease=lease)
    ann.refused(NO_RIGHT, "lease/timetolive", ID=lease, keys=True)


def v2_goes_by_the_same_rules(cluster):
    ann, eve = Door(cluster, "ann", basic=True), Door(cluster, "eve", basic=True)
    assert ann.ask("PUT", "/v2/keys/team/a?value=1", b"")[0] == 201
    cluster.settle()
    assert ann.ask("GET", "/v2/keys/team/a")[1]["node"]["value"] == "1"
    for door, method, path in ((ann, "GET", "/secret"), (ann, "PUT", "/secret?value=x"), (ann, "GET", "/?recursive=true"), (ann, "GET", "/team?wait=true"),
                               (eve, "GET", "/team/a"), (eve, "PUT", "/team/a?value=x"), (eve, "DELETE", "/team/a")):
        status, told = door.ask(method, "/v2/keys" + path, b"" if method == "PUT" else None)
        assert status == 401 and told["errorCode"] == 110 and told["cause"] == "Insufficient credentials", (method, path, told)
    wrong = Door(cluster)
    wrong.headers = {"Authorization": "Basic " + encode("ann:wrong")}
    assert wrong.ask("GET", "/v2/keys/team/a")[0] == 401


def a_home_is_not_seen(cluster, root):
    """It needs the fields that etcd does not have, so conclavectl gives it."""
    root.done("auth/user/add", name="bo", password="bo-secret")
    root.done("auth/user/grant", user="bo", role="role-ann")
    secret = cluster.directory / "root.password"
    secret.write_text("root-secret\n")
    secret.chmod(0o600)
    cluster.ctl("--user", "root", "--password-file", secret, "user", "home", "bo", "team/")
    cluster.settle()
    bo = Door(cluster, "bo")
    bo.done("kv/put", key=encode("k"), value=encode("v"))
    assert root.done("kv/range", key=encode("team/k"))["count"] == "1"
    kvs = bo.done("kv/range", key=encode("\0"), range_end=encode("\0"))["kvs"]
    assert encode("k") in [kv["key"] for kv in kvs] and all(not base64.b64decode(kv["key"]).startswith(b"team/") for kv in kvs), kvs
    txn = bo.done("kv/txn", compare=[{"key": encode("k"), "target": "VALUE", "value": encode("v")}], success=[{"request_put": {"key": encode("k"), "prev_kv": True}}])
    assert txn["responses"][0]["response_put"]["prev_kv"]["key"] == encode("k"), txn
    lock = bo.done("lock/lock", name=encode("door"))["key"]
    assert base64.b64decode(lock).startswith(b"door/"), lock


def a_home_has_a_tree_of_v2(cluster, root):
    bo = Door(cluster, "bo", basic=True)
    assert bo.ask("GET", "/v2/keys/secret?quorum=true")[0] == 404
    status, made = bo.ask("PUT", "/v2/keys/brief?value=1&ttl=1", b"")
    assert status == 201, made
    index = made["node"]["modifiedIndex"]
    assert root.done("kv/range", key=encode(f"team/{TREE}n/brief"), revision=index)["count"] == "1"
    assert root.ask("PUT", "/v2/keys/brief?value=shared&prevExist=false", b"")[0] == 201
    _, told = bo.ask("GET", f"/v2/keys/?wait=true&recursive=true&waitIndex={index + 1}")
    assert (told["action"], told["node"]["key"]) == ("expire", "/brief"), told
    assert root.ask("GET", "/v2/keys/brief?quorum=true")[1]["node"]["value"] == "shared"


def maintenance_is_for_root(root, ann):
    for call, body in (("defragment", {}), ("alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}), ("hash", {}), ("hashkv", {})):
        ann.refused(NO_RIGHT, f"maintenance/{call}", **body)
        root.done(f"maintenance/{call}", **body)
    ann.refused(NO_RIGHT, "maintenance/transfer-leadership", targetID=1)
    ann.done("maintenance/alarm")


def the_whole_state_is_for_root(cluster, root):
    """Reading all keys, or all in one's home, is not enough. With the role root the home does not count."""
    root.done("auth/role/add", name="reader")
    root.done("auth/role/grant", name="reader", perm={"permType": "READ", "key": encode("\0"), "range_end": encode("\0")})
    root.done("auth/user/add", name="auditor", password="auditor-secret")
    root.done("auth/user/grant", user="auditor", role="reader")
    cluster.settle()
    bo = Door(cluster, "bo")
    for door in (Door(cluster, "auditor"), bo):
        for call in ("hash", "hashkv", "snapshot"):
            door.refused(NO_RIGHT, f"maintenance/{call}")
    root.done("auth/user/grant", user="bo", role="root")
    revision = root.done("kv/put", key=encode("outside"))["header"]["revision"]
    cluster.settle()
    assert bo.done("maintenance/hashkv", revision=revision)["hash"] == root.done("maintenance/hashkv", revision=revision)["hash"]
    request = urllib.request.Request(f"http://127.0.0.1:{cluster.http_ports[0]}/v3/maintenance/snapshot", b"{}", bo.headers)
    with urllib.request.urlopen(request, timeout=30) as stream:
        assert b"secret/a" in b"".join(base64.b64decode(json.loads(line)["result"]["blob"]) for line in stream)
    root.done("auth/user/delete", name="auditor")


def etcdctl_manages_users(cluster):
    ctl = Etcdctl(cluster)
    # A password takes long to check on purpose, and a busy machine longer.
    ctl.environment.update(ETCDCTL_DIAL_TIMEOUT="60s", ETCDCTL_COMMAND_TIMEOUT="60s")

    def root(*arguments):
        return ["--user", "root:root-secret", *arguments]

    ctl.expect(["get", "team/a"], f".*{NO_NAME}.*", code=1)
    ctl.expect(["--user", "ann:wrong", "get", "team/a"], ".*authentication failed, invalid user ID or password.*", code=2)
    ctl.expect(["--user", "ann:ann-secret", "put", "team/a", "1"], "OK\n")
    ctl.expect(["--user", "ann:ann-secret", "get", "secret/a"], f".*{NO_RIGHT}.*", code=1)
    ctl.expect(["--user", "ann:ann-secret", "watch", "secret/a"], ".*permission denied.*", code=5)
    ctl.expect(root("user", "add", "new:pass word"), "User new created\n")
    ctl.expect(root("user", "add", "bare", "--no-password"), "User bare created\n")
    ctl.expect(root("role", "add", "one"), "Role one created\n")
    ctl.expect(root("role", "grant-permission", "one", "read", "a", "b"), "Role one updated\n")
    ctl.expect(root("role", "grant-permission", "one", "readwrite", "--prefix", "p/"), "Role one updated\n")
    ctl.expect(root("role", "get", "one"), r"Role one\nKV Read:\n\t\[a, b\).*\n\t\[p/, p0\) \(prefix p/\)\nKV Write:\n\t\[p/, p0\) \(prefix p/\)\n")
    ctl.expect(root("user", "grant-role", "new", "one"), "Role one is granted to user new\n")
    ctl.expect(root("user", "get", "new", "--detail"), "User: new\n.*Role one.*")
    ctl.expect(["--user", "new:pass word", "put", "p/a", "1"], "OK\n")
    ctl.expect(root("user", "passwd", "new", "--interactive=false"), "Password updated\n", given="other\n")
    ctl.expect(["--user", "new:pass word", "get", "p/a"], ".*authentication failed.*", code=2)
    ctl.expect(["--user", "new:other", "get", "p/a"], "p/a\n1\n")
    ctl.expect(root("role", "revoke-permission", "one", "--prefix", "p/"), "Permission of range .* is revoked from role one\n")
    ctl.expect(["--user", "new:other", "get", "p/a"], f".*{NO_RIGHT}.*", code=1)
    ctl.expect(root("user", "revoke-role", "new", "one"), "Role one is revoked from user new\n")
    ctl.expect(root("role", "delete", "one"), "Role one deleted\n")
    ctl.expect(root("user", "delete", "new"), "User new deleted\n")
    ctl.expect(root("user", "delete", "root"), ".*invalid auth management.*", code=1)
    ctl.expect(root("user", "list"), "ann\nbare\n.*root\n")
    ctl.expect(root("auth", "disable"), "Authentication Disabled\n")
    ctl.expect(["get", "team/a"], "team/a\n1\n")
    assert ctl.failures == 0


def clients_go_on(cluster, command):
    """Go's client makes its users, tries the same, and goes on as one of them while a leader is killed and then all members are."""
    endpoints = cluster.http_endpoints()
    with subprocess.Popen([*command, endpoints, "access"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        try:
            assert program.stdout.readline() == "going on\n", "the program has ended"
            cluster.headers = Door(cluster, "root").headers
            leader = cluster.await_leader()
            cluster.kill(leader)
            cluster.start(leader)
            cluster.await_leader(PATIENCE)
            cluster.kill()
            cluster.start()
            cluster.await_leader(PATIENCE)
            program.communicate("\n", timeout=PATIENCE)
            assert program.returncode == 0
        finally:
            program.kill()


def main(arguments):
    with Cluster(arguments[0], flags=["--http-threads", "3"]) as cluster:
        root, ann, eve = add_users(cluster)
        cve_2026_33343_nested_transactions(ann)
        cve_2026_44283_previous_values_and_leases(root, eve)
        cve_2026_33413_without_login(cluster)
        ghsa_xg4h_6gfc_h4m8_open_ended_watches(ann)
        cve_2023_32082_keys_of_leases(root, ann)
        v2_goes_by_the_same_rules(cluster)
        a_home_is_not_seen(cluster, root)
        a_home_has_a_tree_of_v2(cluster, root)
        maintenance_is_for_root(root, ann)
        the_whole_state_is_for_root(cluster, root)
        etcdctl_manages_users(cluster)
    command = go_program(arguments[1])
    with Cluster(arguments[0], flags=["--http-threads", "3"]) as cluster:
        clients_go_on(cluster, command)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
