#!/usr/bin/env python3
"""program_flags.py BIN_DIR: every client program takes CONCLAVE_ENDPOINTS, --timeout 1m and --user.

The member listens on a random port and requires authentication, so a program that ignores the variable or the user fails.
"""
import json
import os
import subprocess
import urllib.request

from harness import TIMEOUT, Cluster, Process, TestCase, free_ports, main, wait_for


class ProgramFlagsTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        password = self.folder / "password"
        password.write_text("long enough\n")
        self.cluster.ctl("snapshot", "save", self.folder / "snapshot")
        self.cluster.ctl("user", "add", "root", "--password-file", password)
        self.cluster.ctl("user", "grant", "root", "root")
        self.cluster.ctl("auth", "enable")
        self.cluster.environment["CONCLAVE_ENDPOINTS"] = self.cluster.endpoints()
        self.flags = ["--timeout", "1m", "--user", "root", "--password-file", password]

    def run_program(self, name, *words):
        environment = {"PATH": os.environ["PATH"], **self.cluster.environment}
        return subprocess.run([self.programs / name, *words], env=environment, capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def start_daemon(self, name, *words):
        daemon = Process(self.cluster, name, [self.programs / name, *self.flags, *words])
        daemon.start()
        return daemon

    def test_commands(self):
        for name, *words in (["conclavectl", "get", "k"], ["conclave-restore", "--from", self.folder / "snapshot", "--prefix", "k"],
                             ["conclave-scheduler", "list"], ["conclave-discovery", "ls"], ["locksmithctl", "status"]):
            with self.subTest(name):
                ran = self.run_program(name, *self.flags, *words)
                self.assertEqual(ran.returncode, 0, ran.stderr)
                anonymous = self.run_program(name, *words)
                self.assertNotEqual(anonymous.returncode, 0)
                self.assertIn("unauthenticated", anonymous.stderr)

    def test_locksmithd(self):
        (self.folder / "machine-id").write_text("0123456789abcdef0123456789abcdef\n")
        daemon = self.start_daemon("locksmithd", "--host", "web7", "--machine-id-file", self.folder / "machine-id",
                                   "--state-dir", self.folder / "state", "--show-file", self.folder / "state.json",
                                   "--sentinel-file", self.folder / "never", "--reboot-command", "false")
        wait_for("locksmithd registers its machine",
                 lambda: daemon.check_runs() and "web7" in self.run_program("locksmithctl", *self.flags, "machines").stdout)

    def test_locksmith_fleetlock(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        daemon = self.start_daemon("locksmith-fleetlock", "--listen", address)
        body = json.dumps({"client_params": {"id": "web8", "group": "default"}}).encode()
        request = urllib.request.Request(f"http://{address}/v1/pre-reboot", body, {"fleet-lock-protocol": "true"})

        def takes_slot():
            daemon.check_runs()
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return response.status == 200

        wait_for("locksmith-fleetlock grants a reboot slot", takes_slot, ignore=OSError)


if __name__ == "__main__":
    main()
