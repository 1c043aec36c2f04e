#!/usr/bin/env python3
"""A real Patroni pair goes through a good update with the service files of the manual. patroni_pair.py BIN_DIRECTORY [TEST...]

Patroni keeps its own state in conclave too. Needs the Debian packages patroni, python3-etcd, postgresql and bind9-dnsutils.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

from harness import TIMEOUT, Load, eventually, http_get, require, require_modules, wait_for
from recipe import FleetTest, main_isolated
from service_host import TREE, ServiceHost

MANUAL = TREE / "examples/discovery/reboots.md"
DNS_PORT = 5353
# PostgreSQL refuses to run as root. It also leaves Patroni's process group, so only a process namespace is sure to end it.
CONTAINED = ["unshare", "--map-user=65534", "--map-group=65534", "--ipc", "--pid", "--kill-child", "--mount-proc"]


def postgres_programs():
    found = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"))
    return found[-1].parent if found else sys.exit("initdb is missing: install the Debian package postgresql")


def output_of(*command):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout.split()


def resolve(role):
    return output_of("dig", "+short", "@127.0.0.1", "-p", DNS_PORT, f"{role}.db.service.conclave")


def sql(address, statement):
    return output_of(postgres_programs() / "psql", "-XAt", f"host={address} port=5432 user=postgres dbname=postgres", "-c", statement)


class Database(ServiceHost):
    def __init__(self, test, number):
        # PostgreSQL needs longer to start than the stand-in's usual waits allow.
        super().__init__(test, number, "--health-hold=5s", "--failure-pause=5m", "--presence-ttl=15s")
        blocks = re.findall(r"```toml\n(.*?)```", MANUAL.read_text(), re.S)
        for role in ("primary", "replica"):
            text, = (block for block in blocks if f'tags = ["{role}"]' in block)
            (self.services / f"db-{role}.toml").write_text(text.replace("127.0.0.1", self.address))
        (self.folder / "patroni.yml").write_text(json.dumps({
            "scope": "db", "name": self.name, "etcd3": {"hosts": [f"127.0.0.1:{port}" for port in test.cluster.http_ports]},
            "restapi": self.listener(8008), "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"loop_wait": 2, "synchronous_mode": True}, "initdb": ["no-sync", {"locale": "C"}]},
            "postgresql": {**self.listener(5432), "data_dir": f"{self.folder}/data", "bin_dir": str(postgres_programs()),
                           "pgpass": f"{self.folder}/pgpass", "basebackup": {"checkpoint": "fast"},
                           "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                           "pg_hba": [f"host {database} all 127.0.0.0/8 trust" for database in ("all", "replication")],
                           "parameters": {"unix_socket_directories": "", "dynamic_shared_memory_type": "mmap"}}}))

    def add_switchover_step(self):
        script, = (block for block in re.findall(r"```sh\n#!/bin/sh\n(.*?)```", MANUAL.read_text(), re.S) if "switchover" in block)
        self.add_step("15-patroni", script.replace("127.0.0.1", self.address).replace("/etc/patroni/config.yml", f"{self.folder}/patroni.yml"))

    def listener(self, port):
        return {"listen": f"{self.address}:{port}", "connect_address": f"{self.address}:{port}"}

    def boot(self):
        self.patroni = self.spawn("patroni", *CONTAINED, "patroni", self.folder / "patroni.yml")
        return super().boot()

    def go_down(self):
        """Patroni stops in order, as under systemd, and so gives up its leader key."""
        os.killpg(self.patroni.pid, signal.SIGTERM)
        self.patroni.process.wait(TIMEOUT)
        super().go_down()

    def await_role(self, role):
        wait_for(f"{self.name} is the {role}", lambda: self.patroni.check_runs() and http_get(f"http://{self.address}:8008/{role}")[0] == 200,
                 3 * TIMEOUT, ignore=OSError)
        wait_for(f"DNS has only {self.name} as the {role}", lambda: resolve(role) == [self.address], details=lambda: resolve(role))


class PatroniPair(FleetTest):
    def write(self, number):
        """Returns the number if the write was acknowledged. Writes fail while the pair has no primary."""
        addresses = resolve("primary")
        self.assertLessEqual(len(addresses), 1)
        with contextlib.suppress(subprocess.CalledProcessError):
            return str(number) if addresses and sql(addresses[0], f"insert into numbers values ({number})") else None
        return None

    def start_pair(self):
        require("patroni", "dig")
        require_modules(etcd="python3-etcd")
        self.others.spawn("dns", [self.cluster.program("conclave-discovery"), "--endpoints", self.endpoints, "dns", "--listen", f"127.0.0.1:{DNS_PORT}"])
        first, second = Database(self, 1), Database(self, 2)
        first.boot().await_role("primary")
        second.boot().await_role("replica")
        sql(first.address, "create table numbers (number int)")
        return first, second

    def test_the_step_of_the_manual_moves_the_primary_before_the_drain(self):
        first, second = self.start_pair()
        for machine in (first, second):
            machine.add_switchover_step()
        # The second reboot is that of a replica, which must leave the primary alone.
        for number in (1, 2):
            first.touch("need")
            wait_for("the old primary requests its reboot", lambda: first.has("reboot"), 3 * TIMEOUT, details=first.state)
            self.assertEqual(resolve("primary"), [second.address])
            self.assertEqual(len(json.loads((first.folder / "discovery/reboot.json").read_text())["passing"]), 2)
            self.assertEqual(self.write(number), str(number))
            first.reboot()
            first.await_role("replica")
            wait_for("it has returned", lambda: self.events().count((first.name, "return")) == number, details=first.state)
        self.assertEqual([event for _, event in self.events()], ["drain", "reboot", "return"] * 2)

    def test_a_good_update_reaches_both_machines_without_an_operator(self):
        first, second = self.start_pair()
        writes = Load(self.write, 0.5)
        self.addCleanup(writes.stop)

        # With the primary first, both machines return in another role, and the first one changes again during its probation.
        first.touch("need")
        first.await_reboot_request()
        second.touch("need")
        for primary, replica in ((first, second), (second, first)):
            primary.reboot(lambda: replica.await_role("primary"))
            self.await_event(primary, "return")
        second.await_role("replica")
        writes.stop()

        for machine in (first, second):
            self.assertEqual([event for host, event in self.events() if host == machine.name], ["drain", "reboot", "return"])
        self.locksmithctl("status", "--check")
        self.assertEqual(writes.failures, [])
        self.assertIsNotNone(writes.values()[-1])
        acknowledged = set(writes.values()) - {None}
        for machine in (first, second):
            eventually("no write is lost", lambda: self.assertLessEqual(acknowledged, set(sql(machine.address, "select * from numbers"))))
        print(f"{self.locksmithctl('machines').stdout}{len(acknowledged)} of {len(writes.results)} writes were acknowledged", flush=True)


if __name__ == "__main__":
    main_isolated()
