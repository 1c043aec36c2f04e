"""The operator's planned steps, as the manual describes them. Each method down to `restore` is a verb of a script."""
import itertools
import time

from doctor import Doctor
from harness import CommandFailed, retry, wait_for
from harness.refusals import TRANSFER_ABORTED
from journal import DISTURBED, REPLACING
from liveness import Liveness
from machines import Machine
from start_modes import FromSetup
from world import World


class Operations:
    def __init__(self, world: World, liveness: Liveness, doctor: Doctor) -> None:
        self.world, self.journal, self.cluster, self._liveness, self._doctor = world, world.journal, world.cluster, liveness, doctor
        self._numbers = itertools.count(2)

    def restart(self, members: str) -> None:
        for machine in self.world.select(members):
            self._doctor.restart_member(machine)

    def upgrade(self, members: str) -> None:
        for machine in self.world.select(members):
            machine.programs = self.world.programs.new
            self._doctor.restart_member(machine)

    def hand_over(self, members: str) -> None:
        self._doctor.ensure_healthy()
        for machine in self.world.select(members):
            self._move_leader(machine)
            self._liveness.await_progress()

    def replace(self, members: str) -> None:
        """Adds a new machine before it removes each old one."""
        self._doctor.ensure_healthy()
        for old in self.world.select(members):
            with self.journal.period("replace", old.name):
                self._replace(old, self.world.new_machine())
            self._liveness.await_progress()

    def renew(self) -> None:
        try:
            self.cluster.renew()
        except CommandFailed as error:
            if "repeat the command" not in str(error) or DISTURBED not in self.journal.current():
                raise
            self._doctor.doctor()
            self.cluster.renew()

    def revoke(self) -> None:
        assert isinstance(self.cluster, FromSetup)
        self._doctor.ensure_healthy()
        self._doctor.revoked.append(self.cluster.revoke_a_user(f"guest{next(self._numbers)}"))
        self._doctor.check_revocations()

    def move_backup(self) -> None:
        self._doctor.ensure_healthy()
        self._doctor.use_new_backup_location()
        self._doctor.doctor()

    def use_safe_copy(self) -> None:
        assert isinstance(self.cluster, FromSetup)
        self._doctor.ensure_healthy()
        with self.journal.period("use-safe-copy"):
            self.cluster.use_safe_copy()

    def restore(self, how: str) -> None:
        """Restores the backup, or else the last snapshot, on the members' machines. New machines take the place of the lost ones."""
        cluster = self.cluster
        self._doctor.faults.heal()
        for period in DISTURBED, REPLACING, "restore":
            self.journal.begin(period)
        self._liveness.look()
        gone = [machine for machine in cluster.members if self.world.has(machine, "lose")]
        for machine in self.world.select("all"):
            self.world.kill(machine)
        source = self._doctor.source()
        self._doctor.accept_loss(cluster.restorable(source), time.monotonic(), "restore" if cluster.backup else "snapshot")
        cluster.members = self.world.select("all") + [self.world.new_machine() for _ in gone]
        if 2 * len(gone) >= len(cluster.members):
            self.journal.begin("half-restored")
        if 2 * len(self.world.first_members.intersection(cluster.members)) <= len(self.world.first_members):
            self.journal.begin("new-addresses")
        for machine in cluster.members:
            machine.wipe()
        cluster.prepare_restore(gone)
        self.boot_restored(cluster.members, source, self.uses_tool(how))
        self.journal.end("restore", "wipe", "rollback")

    def uses_tool(self, how: str) -> bool:
        return how == "by-tool" or self.world.site.start == "kubeadm"  # --restore-from needs --members

    def boot_restored(self, machines: list[Machine], source: object, by_tool: bool) -> None:
        for machine in machines:
            if by_tool:
                self.write_directory(machine, source)
                machine.programs = self.world.programs.new  # restore.md: conclaved must be as new as conclave-restore
            else:
                machine.options["restore-from"] = source
        for machine in machines:
            self.world.boot(machine)
            machine.options.pop("restore-from", None)

    def write_directory(self, machine: Machine, source: object) -> None:
        member = ["--data-dir", machine.data, "--name", machine.name, "--members", self.cluster.member_list()]
        self.cluster.run("conclave-restore", "--from", source, *(["--config", machine.options["config"]] if "config" in machine.options else member))

    def _move_leader(self, to: Machine) -> None:
        retry(f"move-leader {to.name}", lambda: self.cluster.ctl("move-leader", to.name, at=self.cluster.members), TRANSFER_ABORTED)

    def _replace(self, old: Machine, new: Machine) -> None:
        cluster = self.cluster
        cluster.members.append(new)
        cluster.add(new)
        cluster.await_voting(cluster.members)
        self.journal.end("joining", host=new.name)
        cluster.distribute()
        if self.world.select("leader") == [old]:
            self._move_leader(new)
        cluster.members.remove(old)
        old.should_run = False
        self._liveness.look()
        cluster.ctl("member", "remove", old.name, at=cluster.members)
        wait_for(f"{old.name} exits after its removal", lambda: not old.runs())
        self.world.kill(old)
        old.wipe()
        cluster.retire(old)
        cluster.distribute()
