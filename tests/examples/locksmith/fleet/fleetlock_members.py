#!/usr/bin/env python3
"""Machines that speak FleetLock and run the cluster's members. fleetlock_members.py BIN_DIRECTORY"""
import contextlib
import http.client
import json
import shutil
import subprocess

from harness import Cluster, Group, MemberGroup, TestCase, free_ports, main, wait_for
from harness.cluster import Member


class MemberAt(Member):
    """Its peer address is a loopback address of its own, which stands for its machine."""

    def __init__(self, group, number):
        super().__init__(group, f"n{number}")
        self.address = f"127.0.0.{number + 1}"

    def command(self):
        members = ",".join(f"{one.name}={one.address}:{one.peer}" for one in self.group.nodes.values())
        return [f"{self.address}:{self.peer}" if word == f"127.0.0.1:{self.peer}" else word for word in super().command()] + ["--members", members]


class FleetLockMembersTest(TestCase):
    def request(self, verb, address):
        """Each machine has a group of its own. Returns the kind of the refusal, or ok."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60, source_address=(address, 0))) as connection:
            connection.request("POST", f"/v1/{verb}", json.dumps({"client_params": {"id": f"machine-{address}", "group": "g" + address[-1]}}),
                               {"fleet-lock-protocol": "true"})
            response = connection.getresponse()
            body = response.read().decode()
            self.assertNotIn("machine-", body.replace(f"machine-{address}", ""), "it names another machine")
            return "ok" if response.status == 200 else json.loads(body)["kind"]

    def await_answer(self, verb, address, expected):
        wait_for(f"{verb} of {address} gets {expected}", lambda: self.request(verb, address) == expected, ignore=OSError,
                 details=lambda: self.request(verb, address))

    def test_voters_go_down_one_at_a_time_and_keep_their_slot_until_their_member_is_back(self):
        cluster = self.own(MemberGroup(self.programs))
        first, second, _ = (MemberAt(cluster, number) for number in (1, 2, 3))
        cluster.start()
        cluster.await_ready()
        self.port, = free_ports(1)
        self.own(Group()).spawn("fleetlock", [cluster.program("locksmith-fleetlock"), "--endpoints", cluster.endpoints(), "--listen", f"127.0.0.1:{self.port}"])
        self.await_answer("pre-reboot", first.address, "ok")
        self.assertEqual(self.request("pre-reboot", second.address), "failed_lock_cluster")
        self.assertEqual(self.request("pre-reboot", "127.0.0.9"), "ok")
        cluster.kill(first)
        self.await_answer("steady-state", first.address, "failed_unlock_cluster")
        first.start()
        self.await_answer("steady-state", first.address, "ok")
        cluster.kill(first)
        self.await_answer("pre-reboot", second.address, "failed_lock_cluster")
        first.start()
        self.await_answer("pre-reboot", second.address, "ok")

    def start_server(self):
        """Beside a cluster of one member, on none of the machines."""
        self.port, = free_ports(1)
        self.servers = self.own(Group())
        self.servers.spawn("fleetlock", [self.cluster.program("locksmith-fleetlock"), "--endpoints", self.cluster.endpoints(), "--listen", f"127.0.0.1:{self.port}"])

    def assert_paused_until_a_resume(self):
        self.await_answer("pre-reboot", "127.0.0.19", "failed_lock_group_paused")
        subprocess.run([self.cluster.program("locksmithctl"), "--endpoints", self.cluster.endpoints(), "--group", "g9", "resume"], check=True)
        self.assertEqual(self.request("pre-reboot", "127.0.0.19"), "ok")

    def test_a_restore_that_forgets_a_slot_pauses_the_group_even_if_the_server_was_down(self):
        cluster = self.cluster = self.own(Cluster(self.programs, 1))
        cluster.start()
        cluster.await_ready()
        self.start_server()
        self.await_answer("pre-reboot", "127.0.0.9", "ok")
        self.assertEqual(self.request("steady-state", "127.0.0.9"), "ok")
        cluster.ctl("snapshot", "save", cluster.directory / "snapshot")
        self.assertEqual(self.request("pre-reboot", "127.0.0.9"), "ok")
        self.servers.kill()
        cluster.kill()
        shutil.rmtree(cluster[0].directory)
        cluster[0].flags += ["--restore-from", cluster.directory / "snapshot"]
        cluster.start()
        cluster.await_ready()
        self.start_server()
        self.assert_paused_until_a_resume()

    def test_a_rollback_that_forgets_a_slot_pauses_the_group(self):
        cluster = self.cluster = self.own(Cluster(self.programs, 1))
        cluster.start()
        cluster.await_ready()
        self.start_server()
        self.await_answer("pre-reboot", "127.0.0.9", "ok")
        self.assertEqual(self.request("steady-state", "127.0.0.9"), "ok")
        cluster.kill()
        shutil.copytree(cluster[0].directory, cluster.directory / "image")
        cluster.start()
        self.await_answer("pre-reboot", "127.0.0.9", "ok")
        self.servers.kill()
        self.start_server()
        self.await_answer("pre-reboot", "127.0.0.8", "ok")  # this process knows only another group
        cluster.kill()
        shutil.rmtree(cluster[0].directory)
        shutil.move(cluster.directory / "image", cluster[0].directory)
        cluster.start()
        self.assert_paused_until_a_resume()


if __name__ == "__main__":
    main()
