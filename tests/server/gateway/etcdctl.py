#!/usr/bin/env python3
"""etcd's own command line (Debian's etcd-client), unchanged, against three members: every subcommand, each output format, and while a member dies.

    etcdctl.py CONCLAVED
"""
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys

from harness import ETCDCTL, Cluster, processes, require, wait_for

PATIENCE = 60
FORMATS = ["simple", "json", "fields", "protobuf"]
SNAPSHOT_PAGE, CHECKSUM = 512, 32


class Etcdctl:
    def __init__(self, cluster):
        require("etcdctl")
        self.endpoints = cluster.http_endpoints()
        self.environment = {**os.environ, **ETCDCTL}
        self.failures = 0

    def command(self, arguments, endpoints=None):
        return ["etcdctl", "--endpoints", endpoints or self.endpoints, *arguments]

    def run(self, *arguments, given="", endpoints=None):
        """Exit code, and what it printed, errors included."""
        done = subprocess.run(self.command(arguments, endpoints), input=given.encode(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=PATIENCE, env=self.environment, check=False)
        return done.returncode, done.stdout.decode(errors="replace")

    def open(self, *arguments, stdout=subprocess.PIPE):
        return processes.start(self.command(arguments), stdin=subprocess.PIPE, stdout=stdout, stderr=subprocess.STDOUT,
                               env=self.environment, text=True, bufsize=1)

    def expect(self, arguments, pattern, code=0, given=""):
        """The whole output fits the pattern; gives its match."""
        got, text = self.run(*arguments, given=given)
        match = re.fullmatch(pattern, text, re.DOTALL)
        if got != code or match is None:
            self.failures += 1
            print(f"etcdctl {' '.join(arguments)}\n-- expected {code}: {pattern}\n-- got {got}: {text}")
        return match


def keys(ctl):
    ctl.expect(["put", "a", "1"], "OK\n")
    ctl.expect(["put", "a", "2", "--prev-kv"], "OK\na\n1\n")
    ctl.expect(["put", "b"], "OK\n", given="from standard input")
    ctl.expect(["get", "a"], "a\n2\n")
    ctl.expect(["get", "", "--prefix", "--keys-only"], "a\n\nb\n\n")
    ctl.expect(["get", "a", "z", "--limit", "1", "--order", "DESCEND", "--sort-by", "KEY", "--print-value-only"], "from standard input\n")
    ctl.expect(["get", "a", "--rev", "999999"], ".*required revision is a future revision.*", code=1)
    ctl.expect(["get", "nothing"], "")
    for form in FORMATS:
        ctl.expect(["put", "f", form, "-w", form], ".+")
        ctl.expect(["get", "f", "-w", form], ".+")
        ctl.expect(["del", "f", "-w", form], ".+")
    read = json.loads(ctl.expect(["get", "a", "-w", "json"], "(.*)").group(1))
    assert read["count"] == 1 and read["kvs"][0]["version"] == 2, read
    ctl.expect(["put", "n", "1", "--lease", "7b"], ".*requested lease not found.*", code=1)
    ctl.expect(["put", "n", "--ignore-value"], ".*key not found.*", code=1)
    ctl.expect(["del", "b", "--prev-kv"], "1\nb\nfrom standard input\n")
    ctl.expect(["del", "b"], "0\n")


def transactions(ctl):
    ctl.expect(["txn"], "SUCCESS\n\nOK\n\na\n3\n", given='value("a") = "2"\nmod("a") > "0"\n\nput a 3\nget a\n\nput a 4\n\n')
    ctl.expect(["txn", "-w", "json"], r'\{"header".*"responses".*\}\n', given='create("a") = "0"\n\nput a 5\n\nget a\ndel a\n\n')
    ctl.expect(["txn"], ".*duplicate key given in txn request.*", code=1, given="\nput d 1\nput d 2\n\n\n")
    revision = json.loads(ctl.expect(["get", "a", "-w", "json"], "(.*)").group(1))["header"]["revision"]
    ctl.expect(["compaction", str(revision)], f"compacted revision {revision}\n")
    ctl.expect(["compaction", str(revision), "--physical"], ".*required revision has been compacted.*", code=1)
    ctl.expect(["get", "a", "--rev", "1"], ".*required revision has been compacted.*", code=1)


def leases(ctl, cluster):
    lease = ctl.expect(["lease", "grant", "60"], r"lease (\w+) granted with TTL\(60s\)\n").group(1)
    ctl.expect(["put", "leased", "x", "--lease", lease], "OK\n")
    cluster.settle()
    ctl.expect(["lease", "timetolive", lease, "--keys"], rf"lease {lease} granted with TTL\(60s\), remaining\(\d+s\), attached keys\(\[leased\]\)\n")
    ctl.expect(["lease", "keep-alive", "--once", lease], rf"lease {lease} keepalived with TTL\(60\)\n")
    ctl.expect(["lease", "list"], rf"found 1 leases\n{lease}\n")
    for form in FORMATS[1:]:
        ctl.expect(["lease", "timetolive", lease, "-w", form], ".+")
        ctl.expect(["lease", "list", "-w", form], ".+")
    ctl.expect(["lease", "revoke", lease], f"lease {lease} revoked\n")
    cluster.settle()
    ctl.expect(["get", "leased"], "")
    ctl.expect(["lease", "timetolive", lease], f"lease {lease} already expired\n")
    ctl.expect(["lease", "revoke", lease], ".*requested lease not found.*", code=1)


def members(ctl, cluster):
    row = r"\w+, started, n\d, http://127.0.0.1:\d+, http://127.0.0.1:\d+, false\n"
    ctl.expect(["member", "list"], row * 3)
    ctl.expect(["member", "list", "-w", "table"], r"\+-.*\|\s+n1 \|.*")
    listed = json.loads(ctl.expect(["member", "list", "-w", "json"], "(.*)").group(1))["members"]
    assert sorted(member["name"] for member in listed) == cluster.names, listed
    ctl.expect(["member", "remove", "77"], ".*member not found.*", code=1)
    ctl.expect(["member", "update", "77", "--peer-urls", "http://127.0.0.1:1"], ".*member not found.*", code=1)
    ctl.expect(["member", "update", format(listed[0]["ID"], "x"), "--peer-urls", listed[1]["peerURLs"][0]], ".*Peer URLs already exists.*", code=1)
    leader = f"127.0.0.1:{cluster.http_ports[cluster.await_leader()]}"
    code, text = ctl.run("member", "update", format(listed[0]["ID"], "x"), "--peer-urls", listed[0]["peerURLs"][0], endpoints=leader)
    assert code == 0 and "updated in cluster" in text, text
    ctl.expect(["member", "add", "n4", "--peer-urls", listed[0]["peerURLs"][0]], ".*Peer URLs already exists.*", code=1)
    code, text = ctl.run("member", "add", "n4", "--peer-urls", "http://127.0.0.1:1", endpoints=leader)
    added = re.search(r"Member +(\w+) added to cluster", text)
    assert code == 0 and added and 'ETCD_INITIAL_CLUSTER="' in text, text
    cluster.settle()
    ctl.expect(["member", "list"], rf"(.*\n)?{added[1]}, unstarted, , http://127.0.0.1:1, , (true|false)\n.*")
    code, text = ctl.run("member", "remove", added[1], endpoints=leader)
    assert code == 0 and "removed from cluster" in text, text
    cluster.settle()
    ctl.expect(["endpoint", "health"], r"(127.0.0.1:\d+ is healthy: successfully committed proposal: took = [^\n]+\n){3}")
    for form in ["simple", "table", "json", "fields"]:
        ctl.expect(["endpoint", "status", "-w", form], ".+")
        ctl.expect(["endpoint", "health", "--cluster", "-w", form], ".+")

    def agreed_status():
        found = json.loads(ctl.expect(["endpoint", "status", "--cluster", "-w", "json"], "(.*)").group(1))
        leaders = {member["Status"].get("leader") for member in found}
        return len(leaders) == 1 and None not in leaders and found

    status = wait_for("all members name one leader", agreed_status)
    assert len(status) == 3, status
    assert all(member["Status"]["dbSize"] > 0 for member in status), status
    ctl.expect(["put", "a", "6"], "OK\n")
    cluster.settle()
    hashes = json.loads(ctl.expect(["endpoint", "hashkv", "--cluster", "-w", "json"], "(.*)").group(1))
    assert len({member["HashKV"]["hash"] for member in hashes}) == 1, hashes
    ctl.expect(["alarm", "list"], "")
    ctl.expect(["alarm", "disarm"], "")
    ctl.expect(["defrag"], r"(Finished defragmenting etcd member\[127.0.0.1:\d+\]\n){3}")
    to = format(int(cluster.status((cluster.await_leader() + 1) % 3)["header"]["member_id"]), "x")
    ctl.expect(["move-leader", to], r"Leadership transferred from \w+ to \w+\n")
    cluster.await_leader()


def authentication(ctl):
    ctl.expect(["user", "list"], "")
    ctl.expect(["role", "list"], "")
    ctl.expect(["auth", "enable"], ".*root user does not exist.*", code=1)
    ctl.expect(["auth", "disable"], "Authentication Disabled\n")
    ctl.expect(["user", "get", "u"], ".*user name not found.*", code=1)
    ctl.expect(["role", "get", "r"], ".*role name not found.*", code=1)
    ctl.expect(["--user", "u:p", "get", "a"], ".*a\n6\n")  # authentication is off: clients go on without a token


def snapshots(ctl, cluster):
    """Goes to a file whose length is right, from which the checksum is that of the rest."""
    path = os.path.join(cluster.directory, "snapshot")
    one = f"127.0.0.1:{cluster.http_ports[0]}"
    code, text = ctl.run("snapshot", "save", path, endpoints=one)
    assert code == 0, text
    with open(path, "rb") as file:
        saved = file.read()
    assert len(saved) % SNAPSHOT_PAGE == CHECKSUM, len(saved)
    assert hashlib.sha256(saved[:-CHECKSUM]).digest() == saved[-CHECKSUM:]
    assert b"\x0a\x01a" in saved, "the key that is there"


def queues(ctl):
    """Who waits gets the lock when the one before is gone."""
    first = ctl.open("lock", "door")
    held = first.stdout.readline().strip()
    assert held.startswith("door/"), held
    second = ctl.open("lock", "door", "echo", "mine")
    first.terminate()
    assert second.communicate(timeout=PATIENCE)[0] == "mine\n"
    first.communicate(timeout=PATIENCE)
    leader = ctl.open("elect", "boss", "me")
    assert leader.stdout.readline().startswith("boss/")
    listener = ctl.open("elect", "--listen", "boss")
    assert listener.stdout.readline().startswith("boss/") and listener.stdout.readline() == "me\n"
    for process in (listener, leader):
        process.terminate()
        process.communicate(timeout=PATIENCE)


def watches(ctl, cluster):
    """A watch hears of each change once and in order, though members die one after the other."""
    output = pathlib.Path(cluster.directory, "watch")
    with output.open("w") as file:
        watch = ctl.open("watch", "--prefix", "w/", stdout=file)
    mirror = ctl.open("watch", "--rev", "1", "never")  # from the past: it was compacted
    assert "compacted" in mirror.communicate(timeout=PATIENCE)[0]
    written = []

    def put(key):
        written.append(key)
        wait_for(f"a put of {key}", lambda: ctl.run("put", key, "x")[0] == 0)

    def heard_so_far():
        text = output.read_text()
        assert watch.poll() is None, f"the watch has ended:\n{text}"
        return re.findall(r"^(w/\d+)\n", text, re.MULTILINE)

    # The first change may come before the watch; it is there when one was heard of.
    wait_for("the first event", lambda: put(f"w/{len(written)}") or heard_so_far())
    for victim in (cluster.await_leader(), 0):
        cluster.kill(victim)
        for _ in range(3):
            put(f"w/{len(written)}")
        cluster.start(victim)
        cluster.await_leader()
    wait_for("the last event", lambda: heard_so_far()[-1] == written[-1], details=output.read_text)
    heard = heard_so_far()
    watch.terminate()
    watch.communicate(timeout=PATIENCE)
    # A put that was tried again may have happened twice.
    once = [key for i, key in enumerate(heard) if i == 0 or heard[i - 1] != key]
    assert once == written[-len(once):], (heard, written)


def moving(ctl, cluster):
    """make-mirror copies what is there and what comes."""
    with Cluster(cluster.programs, members=1) as other:
        mirror = ctl.open("make-mirror", f"127.0.0.1:{other.http_ports[0]}")
        target = Etcdctl(other)
        ctl.expect(["put", "late", "comer"], "OK\n")
        wait_for("the mirror catches up", lambda: target.run("get", "late")[1] == "late\ncomer\n" and target.run("get", "a")[1] == ctl.run("get", "a")[1])
        mirror.terminate()
        mirror.communicate(timeout=PATIENCE)


def main(arguments):
    with Cluster(arguments[0]) as cluster:
        ctl = Etcdctl(cluster)
        ctl.expect(["version"], "etcdctl version: .*")
        keys(ctl)
        transactions(ctl)
        leases(ctl, cluster)
        members(ctl, cluster)
        authentication(ctl)
        snapshots(ctl, cluster)
        queues(ctl)
        moving(ctl, cluster)
        watches(ctl, cluster)
        print(f"{ctl.failures} commands of etcdctl went otherwise")
        return 1 if ctl.failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
