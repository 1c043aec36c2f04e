#!/usr/bin/env python3
"""Users who are known by their certificates, at every door, and what the audit log says of them.

    certificates.py CONCLAVED
"""
import json
import os
import socket
import subprocess
import sys
import urllib.error
import urllib.request

from access import NO_RIGHT
from harness import ETCDCTL, Certificates, Cluster, encode, free_ports, require, wait_for

PATIENCE = 60


class Site(Cluster):
    """One member that demands certificates, of clients and of peers."""

    def __init__(self, conclaved):
        super().__init__(conclaved, members=1, flags=["--http-threads", "3"])
        self.folder = self.directory
        self.certificates = Certificates(self.folder, "n1", "root", "ann", "bo", "stranger")
        self.tls = self.certificates.client_context("root")
        self.flags += [*self.certificates.member_flags("n1"), "--client-cert-auth", "--audit-log", self.folder / "audit"]

    def run(self, *words, code=0):
        ran = subprocess.run(words, cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE, env={**os.environ, **ETCDCTL})
        assert ran.returncode == code, ran
        return ran.stderr if code else ran.stdout

    @staticmethod
    def shown(name):
        return "--cacert", "ca.pem", "--cert", f"{name}.pem", "--key", f"{name}.key"

    def ctl(self, name, *words, code=0):
        return self.run(self.program("conclavectl"), "--endpoints", self.endpoints(), "--timeout", "30s", *self.shown(name), *words, code=code)

    def etcdctl(self, name, *words, code=0):
        return self.run("etcdctl", "--endpoints", f"https://127.0.0.1:{self.http_ports[0]}", *self.shown(name), *words, code=code)

    def http(self, name, method, path, body=None):
        request = urllib.request.Request(f"https://127.0.0.1:{self.http_ports[0]}{path}", body and json.dumps(body).encode(), method=method)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE, context=self.certificates.client_context(name)) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as refused:
            return refused.code, json.load(refused)


def add_users(site):
    (site.folder / "password").write_text("never in the log\n")
    site.ctl("root", "put", "secret", "never in the log")
    for words in ("user add root --password-file password", "user grant root root", "role add team", "role grant team readwrite --prefix team/",
                  "user add ann --no-password", "user grant ann team", "user add bo --no-password", "user grant bo team", "user home bo team/bo/",
                  "auth enable"):
        site.ctl("root", *words.split())


def a_certificate_is_its_user(site):
    for door in (site.ctl, site.etcdctl):
        door("ann", "put", "team/a", "1")
        assert "permission denied" in door("ann", "get", "secret", code=1)
        door("stranger", "get", "team/a", code=1)
    assert site.http("ann", "POST", "/v3/kv/put", {"key": encode("team/a")})[0] == 200
    assert site.http("ann", "POST", "/v3/kv/range", {"key": encode("secret")})[1]["message"] == NO_RIGHT
    assert "kvs" not in site.http("stranger", "POST", "/v3/kv/range", {"key": encode("team/a")})[1]
    assert site.http("ann", "PUT", "/v2/keys/a?value=1")[0] == 401
    assert site.http("ann", "GET", "/ui/state")[0] == 200
    assert site.http("stranger", "GET", "/ui/state")[0] >= 400


def a_certificate_is_nobody_else(site):
    for other in ("root", "bo"):
        assert "unauthenticated" in site.ctl("ann", "--user", other, "get", "team/a", code=1)
        assert "token" not in site.http("ann", "POST", "/v3/auth/authenticate", {"name": other})[1]


def a_certificate_leads_home(site):
    site.ctl("bo", "--user", "bo", "put", "binary", "1")
    site.etcdctl("bo", "put", "grpc", "1")
    site.http("bo", "POST", "/v3/kv/put", {"key": encode("json")})
    site.http("bo", "PUT", "/v2/keys/old?value=1")
    stored = site.ctl("root", "get", "--prefix", "--keys-only", "team/bo/").split()
    assert {f"team/bo/{key}" for key in ("binary", "grpc", "json", "_conclave/v2/n/old")} <= set(stored), stored


def etcd_3_6_12_member_update_promotes_no_learner(site):
    first, *places = (f"127.0.0.1:{port}" for port in free_ports(4))
    site.ctl("root", "member", "add", f"n2={first}")

    def learner(place):
        found, = (member for member in site.call(0, "/v3/cluster/member/list")["members"] if member["name"] == "n2")
        assert found.get("isLearner") and found["peerURLs"] == [f"https://{place}"], found
        return int(found["ID"])

    number = learner(first)
    for name, code in (("ann", 1), ("root", 0)):
        site.ctl(name, "member", "update", "n2", "--peer", places[0], code=code)
        learner(first if code else places[0])
        site.etcdctl(name, "member", "update", f"{number:x}", "--peer-urls", f"https://{places[1]}", code=code)
        learner(first if code else places[1])
        site.http(name, "POST", "/v3/cluster/member/update", {"ID": str(number), "peerURLs": [f"https://{places[2]}"]})
        learner(first if code else places[2])


def ghsa_6vch_a_handshake_has_a_time_limit(site):
    links = []
    for port in (site[0].client, site[0].peer, site[0].http):
        for begun in (b"", b"\x16\x03\x01\x02\x00\x01"):
            links.append(socket.create_connection(("127.0.0.1", port), timeout=20))
            links[-1].sendall(begun)
    site.ctl("ann", "get", "team/a")
    for link in links:
        with link:
            link.makefile("rb").read()  # raises if the member keeps it open


def the_audit_log_names_everybody(site):
    site.ctl("root", "put", "last", "1")
    wait_for("the last record", lambda: '"last"' in (site.folder / "audit").read_text())
    text = (site.folder / "audit").read_text()
    assert "never in the log" not in text
    records = [json.loads(line) for line in text.split("\n")[:-1]]
    assert all(record["address"].startswith("127.0.0.1") for record in records), records
    of_ann = [(record["operation"], record["keys"], record["result"]) for record in records if record["user"] == "ann"]
    assert of_ann.count(("put", ["team/a"], "done")) == 3, of_ann
    assert of_ann.count(("get", ["secret"], "refused")) == 3, of_ann
    assert ("login", [], "done") not in of_ann, of_ann


def main(conclaved):
    require("etcdctl")
    with Site(conclaved) as site:
        add_users(site)
        a_certificate_is_its_user(site)
        a_certificate_is_nobody_else(site)
        a_certificate_leads_home(site)
        etcd_3_6_12_member_update_promotes_no_learner(site)
        ghsa_6vch_a_handshake_has_a_time_limit(site)
        the_audit_log_names_everybody(site)


if __name__ == "__main__":
    main(sys.argv[1])
