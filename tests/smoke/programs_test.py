#!/usr/bin/env python3
"""programs_test.py BIN_DIR [STORY...]: the main use of each program, on three members. No story depends on how fast the machine is."""
import json
import shutil
import socket
import struct
import subprocess

from harness import Cluster, TestCase, free_ports, main, wait_for
from standin import FleetTest, Machine


class Story(FleetTest):
    members = 3

    def spawn(self, name, program, *words):
        return self.others.spawn(name, [self.cluster.program(program), "--endpoints", self.endpoints, *words])

    def kill_leader(self):
        leader = self.cluster[self.cluster.await_leader()]
        self.cluster.kill(leader)
        return leader


class Keys(Story):
    def test_no_write_and_no_event_is_lost_or_repeated_when_leaders_are_killed(self):
        watch = self.spawn("watch", "conclavectl", "--timeout", "30s", "watch", "count", "--rev", 1)
        self.cluster.ctl("put", "count", 0)
        watch.await_output("count")
        for number in range(1, 4):
            killed = self.kill_leader()
            self.cluster.ctl("put", "count", number, "--if-value", number - 1)
            self.cluster.ctl("put", "count", "stale", "--if-value", number - 1, code=3)
            killed.start()
            self.cluster.await_ready()
            self.assertEqual(self.cluster.ctl("get", "count", endpoints=killed.endpoint).stdout.split(), ["count", str(number)])
        watch.await_output("count\n3\n")
        self.assertEqual([line for line in watch.output().splitlines() if line.isdigit() or line == "stale"], ["0", "1", "2", "3"])


class Backup(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, flags=["--backup-to", self.folder / "backup"]))
        self.cluster.start()
        self.cluster.await_ready()
        self.cluster.ctl("put", "config/colour", "blue")

    def config(self):
        return self.cluster.ctl("get", "config/", "--prefix").stdout.split()

    def test_a_snapshot_brings_back_a_deleted_key(self):
        self.cluster.ctl("snapshot", "save", self.folder / "snapshot")
        self.cluster.ctl("del", "config/colour")
        restored = self.restore("--from", self.folder / "snapshot", "--prefix", "config/", "--apply", "--endpoints", self.cluster.endpoints())
        self.assertEqual((restored.returncode, self.config()), (0, ["config/colour", "blue"]), restored)

    def test_the_continuous_backup_brings_back_a_cluster_that_lost_every_disk(self):
        wait_for("the backup has the key", lambda: " 1 key," in self.restore("--from", self.folder / "backup").stdout)
        self.cluster.kill()
        for member in self.cluster.members:
            shutil.rmtree(member.directory)
        self.cluster.launch()
        self.assertIn(" recover\n", self.cluster.ctl("doctor", code=1).stdout)
        self.cluster.recover()
        self.cluster.await_ready()
        self.assertEqual(self.config(), ["config/colour", "blue"])

    def restore(self, *words):
        return subprocess.run([self.cluster.program("conclave-restore"), *words], capture_output=True, text=True, timeout=120, check=False)


class Locksmith(Story):
    def test_machines_reboot_one_at_a_time(self):
        self.locksmithctl("group", "set", "trial=1s")
        first, second = (Machine(self, name).start_daemon() for name in ("m1", "m2"))
        first.touch("need")
        first.await_reboot_request()
        second.touch("need")
        wait_for("m2 waits", lambda: json.loads(self.locksmithctl("-o", "json", "status").stdout)["queue"], details=second.state)
        self.kill_leader()
        self.assertEqual((self.holders(), second.has("reboot")), (["m1"], False))
        first.reboot()
        second.reboot()
        wait_for("both have released the slot", lambda: self.holders() == [])


class Discovery(Story):
    def resolves_to(self, address):
        query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + b"\3web\7service\10conclave\0" + struct.pack("!2H", 1, 1)
        with socket.socket(type=socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(1)
            resolver.sendto(query, ("127.0.0.1", self.dns_port))
            return socket.inet_aton(address) in resolver.recv(512)

    def await_addresses(self, *expected):
        wait_for(f"DNS has {expected}", lambda: tuple(filter(self.resolves_to, ("127.0.0.2", "127.0.0.3"))) == expected, ignore=OSError)

    def test_dns_has_the_healthy_instances(self):
        self.dns_port, = free_ports(1)
        self.spawn("dns", "conclave-discovery", "dns", "--listen", f"127.0.0.1:{self.dns_port}")
        for number in (2, 3):
            services = self.folder / f"m{number}"
            services.mkdir()
            (services / "web.toml").write_text(f'name = "web"\naddress = "127.0.0.{number}"\nport = 80\n'
                                               f'[check]\ncommand = ["/usr/bin/test", "!", "-e", "{services}.sick"]\ninterval = 0.2\ntimeout = 20\n')
            self.spawn(services.name, "conclave-discovery", "agent", "--host", services.name, "--services", services)
        self.await_addresses("127.0.0.2", "127.0.0.3")
        self.kill_leader()
        (self.folder / "m2.sick").touch()
        self.await_addresses("127.0.0.3")


class Scheduler(Story):
    def test_a_job_runs_once_through_a_killed_leader(self):
        self.spawn("scheduler", "conclave-scheduler", "scheduler")
        self.spawn("agent", "conclave-scheduler", "agent", "--agent", "m1", "--state", self.folder / "agent")
        job = f'cd "{self.folder}"; echo started >>runs; timeout 120 sh -c "until [ -e finish ]; do sleep 0.05; done"; echo 1204 rows'
        submit = self.spawn("submit", "conclave-scheduler", "--timeout", "30s", "submit", "--wait", "--id", "report", "--", "sh", "-c", job)
        wait_for("the job runs", (self.folder / "runs").exists)
        self.kill_leader()
        (self.folder / "finish").touch()
        self.assertEqual(submit.process.wait(120), 0)
        self.assertEqual((self.call("conclave-scheduler", "logs", "report").stdout, (self.folder / "runs").read_text()), ("1204 rows\n", "started\n"))
        self.call("conclave-scheduler", "submit", "--wait", "--attempts", 1, "--", "sh", "-c", "exit 4", code=4)


if __name__ == "__main__":
    main()
