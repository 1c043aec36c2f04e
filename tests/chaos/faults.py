"""The steps that happen to a site. Each public method is a verb of a script, and returns at once."""
import shutil
import signal
import time

from clients import Client
from harness.disk import ALL_FILES
from journal import DISTURBED
from machines import Machine
from start_modes import FromSetup
from world import NotPossible, World


class Faults:
    def __init__(self, world: World) -> None:
        self.world, self.journal, self.cluster = world, world.journal, world.cluster
        self._imaged: dict[Machine, float] = {}

    def kill(self, members: str) -> None:
        for machine in self._strike("down", members):
            self.world.kill(machine)

    def power_off(self, members: str) -> None:
        for machine in self._strike("power-off", members):
            self._cut_power(machine)

    def pause(self, hosts: str) -> None:
        self.journal.begin(DISTURBED)
        for target in self.world.select_hosts(hosts):
            process = target.driver if isinstance(target, Client) else target
            if process.runs():
                self.journal.begin("pause", target.name)
                if self.world.has(target, "hang"):  # a thread that waits for its flush stops only after that
                    process.process.send_signal(signal.SIGSTOP)
                else:
                    process.pause()

    def cut(self, hosts: str, others: str) -> None:
        """A client that knows only the balancer loses its link to that, and so to all members."""
        far = self.world.select_hosts(others)
        links = [(one, other) for one in self.world.select_hosts(hosts) for other in far if one is not other]
        if not links:
            raise NotPossible("there is no link between these hosts")
        self.journal.begin(DISTURBED)
        for one, other in links:
            self.journal.begin("cut", one.name)
            one.host.cut_off(other.host)
            for client in one, other:
                if isinstance(client, Client) and self.world.site.knows == "balancer":
                    for host in self.world.balancer, *(machine.host for machine in self.cluster.members):
                        client.host.cut_off(host)

    def slow(self, hosts: str, megabits: str) -> None:
        """A client's link of 100 Mbit/s is no fault."""
        for target in self.world.select_hosts(hosts):
            if isinstance(target, Machine) or int(megabits) < 100:
                self.journal.begin(DISTURBED)
            self.journal.begin("slow", target.name)
            target.host.slow_down(int(megabits))

    def hang(self, members: str) -> None:
        for machine in self._strike("hang", members):
            machine.disk.hang(ALL_FILES)

    def fill(self, members: str) -> None:
        for machine in self._strike("fill", members):
            machine.fill_disk()

    def wipe(self, members: str) -> None:
        for machine in self.erase(members):
            self.world.boot(machine)

    def reinstall(self, members: str) -> None:
        assert isinstance(self.cluster, FromSetup)
        machines = self.erase(members)
        for machine in machines:
            shutil.rmtree(machine.root / "etc")
            self.cluster.install(machine)
        for machine in machines:
            self.world.boot(machine)

    def lose(self, members: str) -> None:
        if self.world.select(members) == self.world.select("all"):
            raise NotPossible("no machine would be left")
        self._require_a_copy_without(members)
        for machine in self._strike("lose", members):
            machine.members_at_loss = list(self.cluster.members)
            self._cut_power(machine)

    def return_(self) -> None:
        for machine in self.cluster.nodes.values():
            if self.world.has(machine, "lose"):
                self.journal.begin(DISTURBED)
                self.journal.end("lose", "power-off", host=machine.name)
                self.journal.begin("return", machine.name)
                self.world.boot(machine)

    def image(self) -> None:
        self.journal.begin(DISTURBED)
        for machine in self.world.select("all"):
            if machine.runs() and machine.data.exists() and not self.world.has(machine, "pause", "hang"):
                self._imaged[machine] = time.monotonic()
                machine.pause()
                machine.save_image()
                machine.resume()

    def rollback(self, members: str) -> None:
        chosen = self.world.select(members)
        if not chosen or not self._imaged.keys() >= set(chosen):
            raise NotPossible("a machine has no image")
        for machine in self._strike("rollback", ",".join(f"m{self.cluster.members.index(one) + 1}" for one in chosen)):
            self.world.kill(machine)
        for machine in chosen:
            machine.repair_disk()
            machine.roll_back()
        # A member's image can lack writes that the others had acknowledged a moment before.
        self.world.note_rollback(since=min(self._imaged[machine] for machine in chosen) - 1)
        for machine in chosen:
            self.world.boot(machine)

    def heal(self) -> None:
        """Repairs all links and disks, and starts the members that were killed or have crashed."""
        for client in self.world.clients.values():
            client.host.repair()
            client.driver.resume()
        for fleet_host in self.world.fleet_hosts.values():
            fleet_host.host.repair()
            fleet_host.resume()
        if self.world.site.knows == "balancer":
            self.world.balancer.repair()
        for machine in self.cluster.nodes.values():
            machine.host.repair()
            machine.repair_disk()
            if machine.runs():
                machine.resume()
            elif machine in self.cluster.members and not self.world.has(machine, "lose", "wipe"):
                self.world.boot(machine)
        self.journal.end("power-off", "pause", "cut", "slow", "hang", "fill")

    def _strike(self, fault: str, members: str) -> list[Machine]:
        machines = self.world.select(members)
        self.journal.begin(DISTURBED)
        for machine in machines:
            self.journal.begin(fault, machine.name)
        self.world.note_unserved()
        return machines

    def _cut_power(self, machine: Machine) -> None:
        machine.lose_power()
        self.world.kill(machine)

    def erase(self, members: str) -> list[Machine]:
        """No verb: the machines stay down."""
        self._require_a_copy_without(members)
        machines = self._strike("wipe", members)
        for machine in machines:
            self.world.kill(machine)
        for machine in machines:
            machine.wipe()
        return machines

    def _require_a_copy_without(self, members: str) -> None:
        left = set(self.world.select("all")) - set(self.world.select(members))
        if not self.cluster.backup and all(self.world.has(machine, "wipe") for machine in left):
            raise NotPossible("no copy of the data would be left")
