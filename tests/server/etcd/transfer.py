"""What the tests of the import and the export share: one client for etcd and conclave, and the commands of a move."""
import base64
import http.client
import json
import os
import subprocess
import time

from harness import TIMEOUT, Cluster, Etcd, TestCase, require, wait_for

EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def clock_revision():
    """The microseconds since 2026, in whole milliseconds."""
    return int((time.time() - 1_767_225_600) * 1000) * 1000


class Refused(Exception):
    pass


class Store:
    """The JSON API at one address. Bytes in requests are encoded on the way."""

    def __init__(self, address, user=None, password=None):
        self.address, self.user, self.password, self.headers = address, user, password, {}
        if user is not None:
            self.headers = {"Authorization": self.call("auth/authenticate", name=user, password=password)["token"]}

    def lines(self, path, body):
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        try:
            connection.request("POST", f"/v3/{path}", json.dumps(body, default=lambda raw: base64.b64encode(raw).decode()), self.headers)
            response = connection.getresponse()
            if response.status != 200:
                raise Refused(response.read().decode())
            yield from map(json.loads, response)
        finally:
            connection.close()

    def call(self, path, **body):
        return list(self.lines(path, body))[0]

    def put(self, key, value=b"v", **more):
        return int(self.call("kv/put", key=key, value=value, **more)["header"]["revision"])

    def revision(self):
        return int(self.call("kv/range", key=b"none")["header"]["revision"])

    def keys(self, revision=0):
        return self.call("kv/range", **EVERYTHING, revision=revision).get("kvs", [])

    def leases(self):
        """The granted TTL and the keys, by id."""
        found = [self.call("lease/timetolive", ID=lease["ID"], keys=True) for lease in self.call("lease/leases").get("leases", [])]
        return {int(lease["ID"]): (int(lease["grantedTTL"]), sorted(lease.get("keys", []))) for lease in found}

    def rules(self):
        users = {name: self.call("auth/user/get", name=name).get("roles", []) for name in self.call("auth/user/list").get("users", [])}
        roles = {name: sorted(sorted(perm.items()) for perm in self.call("auth/role/get", role=name).get("perm", []))
                 for name in self.call("auth/role/list").get("roles", [])}
        return users, roles

    def events(self, first, last):
        """All events from revision `first` on, until one of revision `last` has come; or "compacted"."""
        events = []
        for line in self.lines("watch", {"create_request": {**EVERYTHING, "start_revision": first, "prev_kv": True}}):
            if "compact_revision" in line["result"]:
                return "compacted"
            events += line["result"].get("events", [])
            if events and int(events[-1]["kv"]["mod_revision"]) >= last:
                return events
        raise AssertionError("the watch ended")

    def add_user(self, name, password, *roles):
        self.call("auth/user/add", name=name, password=password or "", options={"no_password": password is None})
        for role in roles:
            self.call("auth/user/grant", user=name, role=role)

    def enable_auth(self, password="root secret"):
        """Returns a client that is logged in as root."""
        self.call("auth/role/add", name="root")
        self.add_user("root", password, "root")
        self.call("auth/enable")
        return Store(self.address, "root", password)

    def save(self, path):
        login = ["--user", self.user, "--password", self.password] if self.user else []
        subprocess.run(["etcdctl", "--endpoints", self.address, "--dial-timeout", "30s", *login, "snapshot", "save", path], check=True,
                       env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, timeout=TIMEOUT)
        return path


class TransferCase(TestCase):
    def setUp(self):
        super().setUp()
        require("etcd", "etcdctl")

    def started(self, group):
        group.start()
        group.await_ready()
        return group

    def etcd(self, *flags, snapshot=""):
        etcd = self.started(self.own(Etcd(flags=["--heartbeat-interval", 10, "--election-timeout", 100, *flags], snapshot=str(snapshot))))
        return etcd, Store(etcd.endpoints())

    def run_program(self, name, *words, code=0):
        ran = subprocess.run([self.programs / name, *map(str, words)], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran.stdout + ran.stderr

    def restore(self, source, *words, code=0):
        return self.run_program("conclave-restore", "--from", source, *words, code=code)

    def imported(self, source, *words, members=1, login=()):
        """A running cluster, for whose members the import ran one by one, and a client of its last member."""
        cluster = self.own(Cluster(self.programs, members))
        for member in cluster.members:
            self.restore(source, "--data-dir", member.directory, "--name", member.name, "--members", cluster.member_list(), *words)
        cluster.start()
        return cluster, self.client_of(cluster, login)

    def client_of(self, cluster, login=()):
        for member in cluster.members:
            wait_for(f"{member.name} is healthy", lambda: member.check_runs() and '"true"' in member.get("/health")[1])
        return Store(f"127.0.0.1:{cluster.http_ports[-1]}", *login)

    def assert_refused(self, text, call, *arguments, **body):
        with self.assertRaisesRegex(Refused, text):
            call(*arguments, **body)
