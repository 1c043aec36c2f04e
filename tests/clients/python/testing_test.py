#!/usr/bin/env python3
"""testing_test.py BIN_DIR: conclave.testing, the throw-away cluster for users' tests."""
import os
import socket
import subprocess
import sys
import unittest.mock

import conclave
from conclave.testing import Cluster
from harness import unit
from harness.checks import TIMEOUT

FORKS_AND_EXITS = """
import os, sys, conclave, conclave.testing
cluster = conclave.testing.Cluster()
if (child := os.fork()) == 0:
    try:
        cluster.kill(0)
    except conclave.ClosedError as error:
        print(error)
    cluster.close()
    sys.exit(0)
assert os.waitpid(child, 0)[1] == 0
print(cluster.leader(), len(os.listdir(os.environ["TMPDIR"])))
"""


def listens(endpoint):
    host, port = endpoint.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


class Testing(unit.TestCase):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.dict(os.environ, TMPDIR=str(self.folder), CONCLAVED=str(self.programs / "conclaved")))

    def test_members_are_killed_restarted_and_paused(self):
        with Cluster(3) as cluster:
            client, endpoints = cluster.client(timeout=TIMEOUT), cluster.endpoints.split(",")
            client.put("a", "1")
            killed = cluster.kill_leader()
            self.assertEqual([listens(each) for each in endpoints], [member != killed for member in range(3)])
            self.assertRaisesRegex(conclave.InvalidArgumentError, "not running", cluster.kill, killed)
            cluster.restart(killed)
            self.assertTrue(listens(endpoints[killed]))
            paused = cluster.leader()
            cluster.pause(paused)
            self.assertNotEqual(cluster.leader(), paused)
            cluster.resume(paused)
            cluster.kill((paused + 1) % 3)  # a majority now needs the member that was paused
            self.assertEqual(client.get("a").value, b"1")
        self.assertTrue(client.closed)
        self.assertRaises(ChildProcessError, os.waitpid, -1, os.WNOHANG)  # no member is left
        self.assertEqual(list(self.folder.iterdir()), [])
        self.assertRaises(conclave.ClosedError, cluster.leader)
        self.assertRaises(conclave.ClosedError, cluster.client)
        cluster.close()

    def test_an_expired_lease_fences_its_lock(self):
        with Cluster() as cluster:
            client = cluster.client(timeout=TIMEOUT)
            held = client.lock("a").acquire()
            guard = held.guard
            cluster.expire_lease(guard.lease)
            self.assertRaises(conclave.FencedError, client.put, "a", "1", guard=guard)
            self.assertRaises(conclave.LeaseNotFoundError, cluster.expire_lease, guard.lease)
            for member in (-1, 1, 2**64):
                self.assertRaisesRegex(ValueError, "member must be between 0 and 0", cluster.kill, member)

    def test_it_says_why_it_cannot_start(self):
        for members in (0, 10, 2**64 + 1):
            self.assertRaisesRegex(ValueError, "members must be between 1 and 9", Cluster, members)
        self.assertRaisesRegex(FileNotFoundError, "is not an executable file", Cluster, program=self.folder)
        os.environ["CONCLAVED"] = str(self.folder / "missing")
        self.assertRaisesRegex(FileNotFoundError, r"missing' \(from the variable CONCLAVED\)", Cluster)
        self.assertRaisesRegex(conclave.Error, "member 0 did not start", Cluster, program="false")
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_a_forked_child_leaves_it_alone_and_the_exit_removes_it(self):
        ran = subprocess.run([sys.executable, "-W", "ignore::DeprecationWarning", "-c", FORKS_AND_EXITS], capture_output=True, text=True, timeout=2 * TIMEOUT)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))
        self.assertRegex(ran.stdout, "belongs to the parent of this forked process.*\n0 1\n")
        self.assertEqual(list(self.folder.iterdir()), [])


if __name__ == "__main__":
    unit.main()
