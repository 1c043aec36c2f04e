"""All that runs in one test: the cluster, the balancer, the clients and the observer."""
import contextlib
import itertools
import pathlib
import time
from typing import Any, NamedTuple

from clients import TTL_SECONDS, Client, Shared
from drivers import Call
from harness import Group, Process, wait_for
from hosts import BALANCER_ADDRESS, Host
from journal import QUORUM_ROLLED_BACK, REPLACING, UNSERVED, Journal
from machines import MACHINES_MAX, METRICS_PORT, Machine, address_of
from observer import Connection, Observer, Row
from program import Program
from script import LANGUAGES, WORKERS, Site
from start_modes import START_MODES
from workers import FleetHost

# A machine with one of these periods is no part of a sound quorum. The last three last until the doctor finds the cluster healthy.
UNSOUND = {"down", "pause", "hang", "fill", "wipe", "rollback", "joining"}


class Programs(NamedTuple):
    new: pathlib.Path  # the folder with the programs under test
    old: pathlib.Path  # the folder with conclaved of the last release
    tools: pathlib.Path  # the folder with check_history, conclave-slow-disk and the fleet's programs
    drivers: dict[str, list[str]]  # a command for each language


class NotPossible(Exception):
    """The site is in no state for this step, which is left out with a note."""


class World:
    def __init__(self, site: Site, programs: Programs, folder: pathlib.Path, is_busy: bool) -> None:
        self.ttl, self.timeout = (seconds * (2 if is_busy else 1) for seconds in (TTL_SECONDS, int(site.timeout)))
        self.site, self.programs, self.journal, self.shared = site, programs, Journal(site), Shared()
        self.cluster = START_MODES[site.start](site, programs.new, programs.tools, folder)
        self.others = Group[Process](folder)
        self.observer = Observer(self.cluster, self.journal, self.shared.stopping)
        self.clients: dict[str, Client] = {}
        self.fleet_hosts: dict[str, FleetHost] = {}  # the machines of the fleet
        self.first_members: set[Machine] = set()  # whose addresses the clients were last started with

    def start(self) -> None:
        self.cluster.members = [self.cluster.new_machine() for _ in range(int(self.site.members))]
        self.first_members = set(self.cluster.members)
        if self.site.release == "mixed":
            for machine in self.cluster.members[::2]:
                machine.programs = self.programs.old
        self.cluster.found()
        for machine in self.cluster.members:
            self.observer.observe(machine)
        if self.site.knows == "balancer":
            self._start_balancer()
        for language in self.programs.drivers:
            self._add_client(language)
        for client in self.clients.values():
            wait_for(f"{client.name} connects", lambda: client.driver.check_runs() and client.driver.is_connected, details=client.calls)
            client.start()

    def restart_program(self, client: Client) -> None:
        self.journal.note(f"restarting {client.name}")
        self.journal.begin(UNSERVED, client.name)
        client.driver.end()
        client.restart(self._start_program(client.name, client.host))
        self._connect(client)

    def note_rollback(self, since: float) -> None:
        """Fewer than a quorum of the disks must do no harm, and a backup or a peer must keep even a quorum from serving old data."""
        members = self.cluster.members
        rolled_back = [machine for machine in members if self.has(machine, "rollback")]
        if 2 * len(rolled_back) <= len(members):
            return
        self.journal.begin(QUORUM_ROLLED_BACK)
        if self.cluster.backup:
            return
        if not any(peer.host.reaches(machine.host) for peer in members if not self.has(peer, *UNSOUND) for machine in rolled_back):
            self.journal.give_up(since, time.monotonic())
            self.journal.begin("no-evidence")

    def new_machine(self) -> Machine:
        machine = self.cluster.new_machine()
        self.observer.observe(machine)
        self.journal.begin("joining", machine.name)
        return machine

    def boot(self, machine: Machine) -> None:
        machine.boot()
        self.journal.end("down", host=machine.name)

    def kill(self, machine: Machine) -> None:
        self.journal.begin("down", machine.name)
        self.journal.end("pause", host=machine.name)
        machine.kill()

    def has(self, host: Machine | Client | FleetHost, *periods: str) -> bool:
        return not self.journal.current(host.name).isdisjoint(periods)

    def select(self, names: str) -> list[Machine]:
        """The members that an argument of a step names, except those that are lost. m2 is the second of the present members."""
        members, chosen = self.cluster.members, []
        for name in names.split(","):
            if name not in LANGUAGES + WORKERS:
                chosen += members if name == "all" else [self._leader()] if name == "leader" else [members[(int(name[1:]) - 1) % len(members)]]
        return [machine for machine in members if machine in chosen and not self.has(machine, "lose")]

    def select_hosts(self, names: str) -> list[Machine | Client | FleetHost]:
        return [*self.select(names), *(other for name, other in (self.clients | self.fleet_hosts).items() if name in names.split(","))]

    def sound_quorums(self) -> list[set[Machine]]:
        """For each majority of sound members that all reach each other: the sound members that reach all of it."""
        sound = [machine for machine in self.cluster.members if machine.runs() and not self.has(machine, *UNSOUND)]
        majorities = itertools.combinations(sound, len(self.cluster.members) // 2 + 1)
        around = {majority: {one for one in sound if all(one.host.reaches(other.host) for other in majority)} for majority in majorities}
        return [members for majority, members in around.items() if members.issuperset(majority)]

    def is_served(self, client: Client) -> bool:
        """Whether a sound quorum is within the client's reach, whichever of them has the leader."""
        reached = {machine for machine in client.endpoints or self.cluster.members if client.host.reaches(machine.host)}
        quorums = self.sound_quorums()
        return bool(quorums) and all(reached & quorum for quorum in quorums) and not self.has(client, "pause") and REPLACING not in self.journal.current()

    def note_unserved(self) -> None:
        """Such a period lasts until the client has made progress again."""
        for client in self.clients.values():
            if not self.is_served(client):
                self.journal.begin(UNSERVED, client.name)
            if client.name == "etcd":  # conclave's own clients must cope with all of these
                self.note_endpoints(client)

    def note_endpoints(self, client: Client) -> None:
        """Gives the client a period for each trouble of a machine that it calls."""
        members = self.cluster.members
        called = client.endpoints or members
        present = [machine for machine in called if machine in members]
        is_cut = any(not machine.host.reaches(other.host) for machine in present for other in members)
        troubles = {
            "silent": is_cut or any(self.has(machine, "power-off", "lose", "pause") or not machine.host.reaches(client.host) for machine in present),
            "stuck": is_cut or any(self.has(machine, "hang", "fill") for machine in present),
            "stopped": any(self.has(machine, "down", "restart") for machine in present),
            # A machine whose key was revoked cannot learn that it was removed, so it keeps running.
            "former": any(self.has(machine, "replace") or self.site.start == "setup" and machine not in members and self.has(machine, "return")
                          for machine in client.endpoints or self.cluster.nodes.values())}
        for trouble, lasts in troubles.items():
            self.journal.mark(f"{trouble}-endpoint", lasts, client.name)

    def calls(self) -> list[Call]:
        return [call for client in self.clients.values() for call in client.calls()]

    def read(self, prefix: str) -> dict[str, Row]:
        connection = Connection(self.cluster, self.cluster.members[0], 30)
        return wait_for(f"a read of {prefix}", lambda: [connection.read(prefix)], ignore=OSError)[0]

    def _leader(self) -> Machine:
        """Without a leader, the first member."""
        for machine in self.cluster.members:
            with contextlib.suppress(OSError):
                status = Connection(self.cluster, machine, 1).call("maintenance/status")
                if status.get("leader") == status["header"]["member_id"]:
                    return machine
        return self.cluster.members[0]

    def _start_balancer(self) -> None:
        """It has the address of every possible machine, and uses those that are ready."""
        port, settings = self.cluster.etcd_port, self.others.directory / "haproxy.cfg"
        servers = "\n".join(f"server n{number} {address_of(number)}:{port}" for number in range(1, MACHINES_MAX + 1))
        settings.write_text(f"""
            global
                maxconn 4000
                nbthread 1
            listen members
                mode tcp
                bind {BALANCER_ADDRESS}:{port}
                timeout connect 2s
                timeout client 1h
                timeout server 1h
                option redispatch 1
                option httpchk GET /readyz
                default-server check port {METRICS_PORT} inter 1s fall 2 rise 1
                {servers}\n""")
        self.balancer = Host("balancer", BALANCER_ADDRESS)
        haproxy = self.others.spawn("haproxy", self.balancer.wrap("haproxy", "-db", "-f", settings))
        absent = MACHINES_MAX - len(self.cluster.members)
        wait_for("HAProxy has checked all addresses", lambda: haproxy.check_runs() and haproxy.log().count("is DOWN") >= absent)

    def _add_client(self, language: str) -> None:
        number, members = LANGUAGES.index(language), self.cluster.members
        host = Host(language, f"10.0.0.{201 + number}")
        client = self.clients[language] = Client(self._start_program(language, host), host, self.shared)
        if self.site.knows == "one":
            client.endpoints = [members[number % len(members)]]
        elif self.site.knows == "all" and language == "etcd":  # it reads no connection file
            client.endpoints = list(members)
        self._connect(client)

    def _start_program(self, language: str, host: Host) -> Program:
        driver = Program(self.others, language, host.wrap(*self.programs.drivers[language]))
        driver.start()
        return driver

    def _connect(self, client: Client) -> None:
        language, driver = client.name, client.driver
        options: dict[str, Any] = {**self.cluster.login} if language == "etcd" else {"connection": f"{self.cluster.application}/connection.toml"}
        if client.endpoints:
            options["endpoints"] = self.cluster.endpoints(client.endpoints, driver.is_native)
        elif self.site.knows == "balancer":
            options["endpoints"] = f"{BALANCER_ADDRESS}:{self.cluster.etcd_port}"
        driver.connect(owner=language, ttl_ms=1000 * self.ttl, timeout_ms=1000 * self.timeout, keepalive_ms=10000,
                       follow_leader=self.site.knows == "all", **options)
