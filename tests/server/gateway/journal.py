#!/usr/bin/env python3
"""The audit log in systemd's journal. It runs with an empty /run of its own, where a socket stands in for the journal.

    journal.py CONCLAVED
"""
import contextlib
import json
import os
import socket
import subprocess
import sys

from harness import Cluster, encode, skip

OWN_RUN = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", 'mount -t tmpfs none /run && exec "$@"', "sh"]
FLAGS = ["--audit-log", "journald"]


def a_member_does_not_start_without_it(conclaved):
    with contextlib.closing(Cluster(conclaved, members=1, flags=FLAGS)) as cluster:
        cluster.launch()
        assert cluster[0].process.wait(timeout=30) != 0
        assert "cannot write the audit log to the journal" in cluster[0].log()


def a_change_is_one_entry(conclaved):
    os.makedirs("/run/systemd/journal")
    key = "a\nPRIORITY=0 %s"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind("/run/systemd/journal/socket")
        journal.settimeout(30)
        with Cluster(conclaved, members=1, flags=FLAGS) as cluster:
            cluster.call(0, "/v3/kv/put", {"key": encode(key)})
            fields = dict(line.split("=", 1) for line in journal.recv(65536).decode().splitlines())
    assert (fields["SYSLOG_IDENTIFIER"], fields["PRIORITY"]) == ("conclave-audit", "5"), fields
    assert json.loads(fields["MESSAGE"])["keys"] == [key], fields


if __name__ == "__main__":
    if sys.argv[2:] != ["inside"]:
        if subprocess.run([*OWN_RUN, "true"], check=False).returncode != 0:
            skip("this system forbids user namespaces")
        sys.exit(subprocess.run([*OWN_RUN, sys.executable, *sys.argv, "inside"], check=False).returncode)
    a_member_does_not_start_without_it(sys.argv[1])
    a_change_is_one_entry(sys.argv[1])
