"""The oracles that watch a run as it goes: clients make progress, no process dies, and two sides do not both go on serving."""
import time
from collections.abc import Callable

import verdicts
from clients import SHARED_ACTIVITIES, Client
from journal import DISTURBED, UNSERVED
from machines import Machine
from world import World

SPLIT_SECONDS = 10
POLL_SECONDS = 0.1
# A member must stop instead of serving after these steps: the cause that it must then name, and the facts that it needs. Only a member without
# --members cannot rejoin after a wipe, and only an old release lacks a machine version.
REFUSALS = {"No space left": {"own:fill"}, "this member was removed": {"own:return"}, "needs machine version": {"own:return", "release=mixed"},
            "wrong member": {"own:wipe", "start=kubeadm"}}


def is_refusal(facts: frozenset[str], code: int, last_lines: str) -> bool:
    return code == 1 and any(cause in last_lines and needed <= facts for cause, needed in REFUSALS.items())


class CannotGoOn(Exception):
    """After the last finding, nobody can say what is right. The run ends."""


class Liveness:
    """Only the main thread may use it."""

    def __init__(self, world: World) -> None:
        self.world, self.journal = world, world.journal
        # A call may time out at the broken member, and a dead holder's lease must end. The rest is for an election and a busy machine.
        self.limit = world.timeout + 3 * world.ttl
        self._stalled: dict[Client, float] = {}  # since when; these are reported, and not waited for again
        self._excused: set[Client] = set()
        self._split_since: float | None = None

    def look(self) -> None:
        for machine in self.world.cluster.nodes.values():
            if machine.should_run and not machine.runs():
                now, code, last_lines = time.monotonic(), machine.process.returncode, " | ".join(machine.output().splitlines()[-2:])
                if is_refusal(self.journal.facts(machine.name, now - self.world.ttl, now), code, last_lines):
                    self.journal.note(f"{machine.name} has refused to serve: {last_lines}")
                else:
                    self.journal.report("died", machine.name, f"exit code {code}: {last_lines}", now, self.world.ttl)
                self.journal.begin(DISTURBED)
                self.world.kill(machine)
        for client in self.world.clients.values():
            if not client.driver.runs():
                self.journal.report("died", client.name, f"exit code {client.driver.process.returncode}: {client.driver.log()[-500:]}")
                raise CannotGoOn
            if (call := client.driver.replaced) and not self.world.has(client, "pause"):
                since = self.journal.unserved_since(client.name, call.completed - self.world.ttl - self.world.timeout)
                self.journal.report("ended-client", client.name, f"{call.error}: {call.response['message']}", call.completed, call.completed - since)
                self.world.restart_program(client)  # as its supervisor would
        for fleet_host in self.world.fleet_hosts.values():
            if dead := next((daemon for daemon in fleet_host.daemons if not daemon.runs()), None):
                self.journal.report("died", fleet_host.name, f"exit code {dead.process.returncode} of {dead.name}: {dead.output()[-500:]}")
                raise CannotGoOn
            if not self.world.has(fleet_host, "pause"):
                fleet_host.tend()
        self.world.note_unserved()
        self._note_witnesses()
        sides = self.world.observer.split()
        self._split_since = (self._split_since or time.monotonic()) if sides else None
        if self._split_since and time.monotonic() > self._split_since + SPLIT_SECONDS:
            if all(self._never_knew(one, other) or self._never_knew(other, one) for one, other in sides):
                self.journal.begin("no-witness")
            self.journal.report("two-sides", "cluster", f"{sides[0][0].name} and {sides[0][1].name} reach each other, but have served different data for {SPLIT_SECONDS} s")
            raise CannotGoOn

    def _note_witnesses(self) -> None:
        cluster = self.world.cluster
        returned = [machine for machine in cluster.nodes.values() if machine not in cluster.members and self.world.has(machine, "return") and machine.runs()]
        quorums = [known for machine in returned if 2 * len(set(known := machine.members_at_loss).intersection(returned)) > len(known)]
        awake = [machine for machine in cluster.members if not self.world.has(machine, "down", "power-off", "pause")]
        self.journal.mark("old-quorum-alone", bool(quorums) and not awake)
        self.journal.mark("witnesses-down", any(set(known).intersection(cluster.members) and set(known).isdisjoint(awake) for known in quorums))

    def _never_knew(self, old: Machine, new: Machine) -> bool:
        """Whether the cluster has left `old` behind, and `new` has joined it since."""
        return bool(old.members_at_loss) and old not in self.world.cluster.members and new not in old.members_at_loss

    def wait(self, seconds: float, until: Callable[[], object] = bool) -> bool:
        """Returns whether the condition came true in that time."""
        deadline = time.monotonic() + seconds
        while True:
            self.look()
            if until():
                return True
            if time.monotonic() > deadline:
                return False
            time.sleep(POLL_SECONDS)

    def expect_recovery(self) -> None:
        """A client that stalled during a fault must work again in a healthy cluster."""
        for client, since in list(self._stalled.items()):
            facts = self.journal.facts(client.name, since, since)
            if DISTURBED in facts and "healthy" not in facts:
                del self._stalled[client]
                self.journal.end("stalled", host=client.name)

    def await_one_side(self) -> None:
        self.wait(2 * SPLIT_SECONDS, lambda: not self._split_since)

    def working(self) -> list[Client]:
        return [client for client in self.world.clients.values() if self.world.is_served(client) and not self.world.has(client, UNSERVED, "stalled")]

    def find_overdue(self, late: Callable[[], dict[Client, list[str]]]) -> dict[Client, list[str]]:
        # A second look can find other clients late, so only a wait that has run out is a finding.
        if self.wait(self.world.ttl, lambda: not late()):
            return {}
        self.journal.note(f"waiting for progress of {', '.join(client.name for client in late())}")
        if self.wait(self.limit - self.world.ttl, lambda: not late()):
            return {}
        # etcd's client goes on sending calls to a sick member, so one round can meet several timeouts.
        self.wait(self.limit, lambda: [client.name for client in late()] != ["etcd"])
        return late()

    def await_progress(self) -> None:
        """Each client that has a sound quorum within reach must begin and finish a round of each activity."""
        began, clients = self.world.shared.ask_for_rounds(), list(self.world.clients.values())

        def own_behind(client: Client) -> list[str]:
            return [name for name in client.behind(began) if name not in SHARED_ACTIVITIES]

        def is_excused(client: Client) -> bool:
            return verdicts.excuse_for(self.journal.finding("stalled", client.name, "")) is not None

        def is_due(client: Client) -> bool:
            return self.world.is_served(client) and client not in self._stalled and not is_excused(client)

        def late() -> dict[Client, list[str]]:
            due = list(filter(is_due, clients))
            own = {client: names for client in due if (names := own_behind(client))}
            # A client that cannot work may keep what it holds.
            if own or any(own_behind(client) for client in clients if SHARED_ACTIVITIES[0] in client.successes):
                return own
            return {client: names for client in due if (names := client.behind(began))}

        for client, names in self.find_overdue(late).items():
            errors = [call.response.get("message") for call in client.calls() if call.error not in (None, "cancelled") and call.completed > began]
            self.journal.report("stalled", client.name, f"no progress for {time.monotonic() - began:.0f} s with: {', '.join(names)}; last error: {errors[-1] if errors else 'none'}",
                                time.monotonic())
            self.journal.begin("stalled", client.name)
            self._stalled[client] = time.monotonic()
        for client in clients:
            if client not in self._excused and is_excused(client) and own_behind(client):  # so that the summary counts the excuse
                self._excused.add(client)
                self.journal.report("stalled", client.name, "it has made no progress, and was not waited for")
            if client in self._stalled and not client.behind(self._stalled[client]):
                del self._stalled[client]
                self.journal.end("stalled", host=client.name)
            if self.world.is_served(client) and not own_behind(client):
                self.journal.end(UNSERVED, host=client.name)
        self.await_one_side()
